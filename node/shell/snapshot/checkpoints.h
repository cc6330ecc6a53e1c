/* checkpoints.h - stores of which another node gets a copy: made, then
 * verified and served in pieces. On the loop's thread. */
#ifndef NODE_SHELL_SNAPSHOT_CHECKPOINTS_H
#define NODE_SHELL_SNAPSHOT_CHECKPOINTS_H

#include <stdint.h>

struct checkpoints;
struct effect;
struct loop;
struct store;

struct checkpoints *checkpoints_new(struct loop *l);
/* Each carries out the effect of its name. */
void checkpoints_make(struct loop *l, const struct effect *e);
void checkpoints_drop(struct loop *l, const struct effect *e);
void checkpoints_serve(struct loop *l, const struct effect *e);

/* Have a worker close `store` (may be NULL) and delete the directory `dir` of
 * one, once nobody reads in it any more. Takes the store. What cannot be
 * removed goes at the next start. */
void checkpoints_discard(struct loop *l, struct store *store,
                         const char *dir);
/* Each 100 ms: delete what is read no more. */
void checkpoints_tick(struct loop *l);

#endif
