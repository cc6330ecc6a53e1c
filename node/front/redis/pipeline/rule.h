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
    uint32_t group;   /* the keys' group, or 0 without keys */
    bool several;     /* the keys are in several groups */
    bool crosses;     /* needs the coordinator even without a batch */
    bool alone;       /* runs with no other command in flight */
    bool multi;
    uint64_t buckets;
    uint64_t key;     /* hash of the only key, or 0 */
    size_t bytes;     /* request size */
};

/* The state for deciding whether to batch one run of commands. Zero it, and set
 * `ordered`. */
struct rule {
    bool ordered;
    unsigned steps, members; /* all steps, and steps that access data */
    unsigned waits;
    size_t written;          /* the bytes of all writes */
    uint32_t group;
    bool several;            /* the batch needs the coordinator */

    /* What would still be in flight if the commands were sent one by one: the
     * latest command, and the reads since a command last had to wait. */
    struct rule_step last;
    /* Bit masks of the key hashes (redis_bucket()) of all reads in flight, of
     * those that do not have exactly one key, and of those outside MULTI. */
    uint64_t read_buckets, wide_buckets, plain_buckets;
    struct redis_keys read_keys;
};

/* Returns true if adding `s` would make the batch need the coordinator. */
bool rule_would_cross(const struct rule *r, const struct rule_step *s);
void rule_add(struct rule *r, const struct rule_step *s);
bool rule_wants_batch(const struct rule *r);
void rule_release(struct rule *r);

#endif
