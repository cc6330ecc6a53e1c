/* wait_options.h - --wait and --dry-run: the options that all commands share
 * which change nodes, replicas and leaders. */
#ifndef CLIENT_CLI_ADMIN_WAIT_OPTIONS_H
#define CLIENT_CLI_ADMIN_WAIT_OPTIONS_H

#include <argp.h>
#include <stdbool.h>
#include <stdint.h>

struct wait_options {
    bool dry_run;  /* show the steps, change nothing */
    bool wait;     /* until it is done */
    uint64_t ms;   /* ... at most; 0: as long as it takes */
};

/* A child parser; its input is a struct wait_options, set at ARGP_KEY_INIT. */
extern const struct argp wait_argp;

/* The children of a command that has no others: these and the common ones. */
extern const struct argp_child wait_children[];

#endif
