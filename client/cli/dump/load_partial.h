/* load_partial.h - reports the keys that a stopped load has left incomplete.
 *
 * Replacing a collection takes several commands. If one of them fails, or if
 * the input or the load ends before the last one, the key has neither its old
 * content nor its new content. */
#ifndef CLIENT_CLI_DUMP_LOAD_PARTIAL_H
#define CLIENT_CLI_DUMP_LOAD_PARTIAL_H

#include "client/cli/cli.h"

/* Zero-initialised is empty. Bounded by the rows that can be under way. */
struct load_partial {
    struct buf keys; /* u32 size | bytes, each */
    unsigned n;
};

/* Copies. An empty key, or one that it has, is left out. */
void load_partial_add(struct load_partial *p, struct slice key);
/* One error line for each. */
void load_partial_report(const struct load_partial *p, struct cli *cli,
                         enum exit_code code);
void load_partial_release(struct load_partial *p);

/* Between these two, SIGINT and SIGTERM only make load_interrupted() true; a
 * second one ends the program. The latter raises the signal that has come. */
void load_catch_signals(void);
void load_release_signals(void);
bool load_interrupted(void);

#endif
