/* scripts.h - runs scripts: EFFECT_EVALUATE.
 *
 * The loop tries first (inline_scripts.h). What it cannot run goes to a thread.
 * Quick script runs and slow ones have threads of their own, so that scripts
 * which never end hold up only their like. Threads are made when they are
 * needed; each has an interpreter. How much may wait is bounded by the shards.
 *
 * Any thread, unless it takes a loop. */
#ifndef NODE_SHELL_SCRIPTS_H
#define NODE_SHELL_SCRIPTS_H

#include <stdbool.h>

struct effect;
struct libraries;
struct loop;
struct scripts;
struct sources;

enum { SCRIPTS_THREADS = 4 }; /* of each of the two kinds, at most */

struct scripts *scripts_new(void);
/* End what runs, and wait for that. Nothing more is run. The other loops'
 * threads must have ended. */
void scripts_stop(struct scripts *s);

void scripts_evaluate(struct loop *l, const struct effect *e);
/* Has the loop itself finished a batch since the last call? */
bool scripts_ran_inline(struct loop *l);
/* A loop iteration has ended. */
void scripts_turn(struct loop *l);
/* End the slow ones, also those that wait for a thread; gives how many. */
unsigned scripts_kill(struct scripts *s);

/* The sources that the node's doors have seen. */
struct sources *scripts_sources(const struct scripts *s);
/* The node's copy of the function libraries. */
struct libraries *scripts_libraries(const struct scripts *s);

#endif
