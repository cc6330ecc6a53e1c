/* wait_options.h - the options --wait and --dry-run, shared by all commands
 * that change nodes, replicas or leaders. */
#ifndef CLIENT_CLI_ADMIN_WAIT_OPTIONS_H
#define CLIENT_CLI_ADMIN_WAIT_OPTIONS_H

#include <argp.h>
#include <stdint.h>

struct wait_options {
    bool dry_run;  /* show the steps, change nothing */
    bool wait;     /* wait until the change is complete */
    uint64_t ms;   /* time limit for `wait`; 0: none */
};

/* A child parser; its input is a struct wait_options, set at ARGP_KEY_INIT. */
extern const struct argp wait_argp;

/* Child parsers for a command that needs only these and the common options. */
extern const struct argp_child wait_children[];

#endif
