/* rule.h - decides whether a run of pipelined commands goes as one batch.
 *
 * The rule counts how often a command would wait for an earlier one if each
 * were sent by itself. A batch is chosen when it costs less than those waits.
 * The count mirrors launch.c, but only speed depends on that. Pure. */
#ifndef NODE_FRONT_REDIS_PIPELINE_RULE_H
#define NODE_FRONT_REDIS_PIPELINE_RULE_H

#include "node/front/redis/keys.h"

/* A command, or a whole transaction. */
struct rule_step {
    enum { RULE_READ, RULE_WRITE, RULE_SCRIPT, RULE_MESSAGE, RULE_OTHER } kind;
    uint32_t group;   /* of its keys; 0: it names none */
    bool several;     /* they are in several groups */
    bool crosses;     /* by itself, it would go to the coordinator */
    bool alone;       /* it waits for all others, and they wait for it */
    uint64_t buckets;
    uint64_t key;     /* the hash of its only key, or 0 */
    size_t bytes;     /* of its request */
};

/* Zero-initialise, and set `ordered`. */
struct rule {
    bool ordered;
    unsigned steps, members; /* all; those that use data */
    unsigned waits;
    size_t written;          /* the bytes of all writes */
    uint32_t group;
    bool several;            /* the batch needs the coordinator */

    /* What would be in flight since the last wait. */
    struct rule_step last;
    uint64_t read_buckets, wide_buckets; /* all reads; those without `key` */
    struct redis_keys read_keys;
};

/* Would the batch need the coordinator if `s` were added? */
bool rule_would_cross(const struct rule *r, const struct rule_step *s);
void rule_add(struct rule *r, const struct rule_step *s);
bool rule_wants_batch(const struct rule *r);
void rule_release(struct rule *r);

#endif
