/* scripts.h - runs scripts for EFFECT_EVALUATE.
 *
 * The event loop tries first (inline_scripts.h), and passes what it cannot run
 * to a thread. Quick and slow runs have separate thread pools, so an endless
 * script delays only other slow scripts. Threads start on demand, each with its
 * own interpreter. The shards bound the number of queued runs.
 *
 * Functions that take a loop run on its thread; the others are thread-safe. */
#ifndef NODE_SHELL_SCRIPTS_SCRIPTS_H
#define NODE_SHELL_SCRIPTS_SCRIPTS_H

struct effect;
struct libraries;
struct loop;
struct scripts;
struct sources;
struct subscribers;

enum { SCRIPTS_THREADS = 4 }; /* maximum per pool (quick and slow) */

struct scripts *scripts_new(void);
/* Kills the running scripts, joins their threads and refuses further runs. The
 * other loops' threads must have exited. */
void scripts_stop(struct scripts *s);

void scripts_evaluate(struct loop *l, const struct effect *e);
/* Returns true if the loop has run scripts on its own thread since the last
 * call. */
bool scripts_ran_inline(struct loop *l);
/* Call at the end of each loop iteration. */
void scripts_turn(struct loop *l);
/* Kills the slow runs, including queued ones, and returns their number. */
unsigned scripts_kill(struct scripts *s);

/* Returns the node's cache of script sources. */
struct sources *scripts_sources(const struct scripts *s);
/* The node's copy of the cluster's subscription counts. */
struct subscribers *scripts_subscribers(const struct scripts *s);
/* The node's copy of the function libraries. */
struct libraries *scripts_libraries(const struct scripts *s);

#endif
