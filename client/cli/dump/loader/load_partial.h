/* load_partial.h - reports the keys that a stopped load has left incomplete.
 *
 * Replacing a collection takes several commands. If one of them fails, or if
 * the input or the load ends before the last one, the key has neither its old
 * content nor its new content. */
#ifndef CLIENT_CLI_DUMP_LOADER_LOAD_PARTIAL_H
#define CLIENT_CLI_DUMP_LOADER_LOAD_PARTIAL_H

#include "client/cli/cli.h"

/* A set of keys, bounded by the rows in flight. Zero-initialize it. */
struct load_partial {
    struct buf keys; /* u32 size | bytes, each */
    unsigned n;
};

/* Adds a copy of `key`, unless it is empty or already present. */
void load_partial_add(struct load_partial *p, struct slice key);
/* These print one error line per key. */
void load_partial_name(struct cli *cli, enum exit_code code, struct slice key);
void load_partial_report(const struct load_partial *p, struct cli *cli,
                         enum exit_code code);
void load_partial_release(struct load_partial *p);

/* Prints why `key` was not written, after `what`. */
void load_report_key(struct cli *cli, const char *what, struct slice key,
                     enum coat_status status, const char *detail,
                     const char *advice);

/* After load_catch_signals(), SIGINT and SIGTERM only make load_interrupted()
 * true; a repeated signal ends the program. load_release_signals() restores the
 * handlers and raises any signal that was caught. */
void load_catch_signals(void);
void load_release_signals(void);
bool load_interrupted(void);

#endif
