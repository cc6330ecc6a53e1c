/* channels.h - the subscriptions of one event loop.
 *
 * Channels, patterns and shard channels are three separate SPACES of names. A
 * name exists while it has a subscriber. Pure; bounded by the limits below. */
#ifndef NODE_FRONT_REDIS_PUBSUB_CHANNELS_H
#define NODE_FRONT_REDIS_PUBSUB_CHANNELS_H

#include <sys/queue.h>

#include "proto/base/bytes.h"
#include "proto/base/glob.h"
#include "proto/base/hash_table.h"
#include "proto/limits.h"

/* These values are part of the peer protocol (broadcast_message.h). */
enum space { SPACE_CHANNELS = 0, SPACE_PATTERNS = 1, SPACE_SHARDS = 2, SPACES };

enum {
    CHANNEL_BYTES_MAX = KEY_BYTES_MAX + 16, /* "__keyspace@15__:" and a key */
    /* Patterns are kept short, because matching one costs up to its size times
     * the channel's size. */
    PATTERN_BYTES_MAX = 1024,
    /* The number of patterns is limited, because every message is matched
     * against all of them. */
    PATTERNS_MAX = 65536,
};

struct subscription {
    struct hash_table_item by_pair;
    TAILQ_ENTRY(subscription) in_channel;
    LIST_ENTRY(subscription) in_subscriber;
    struct topic *channel;
    struct subscriber *subscriber;
    uint64_t number; /* increases with each new subscription */
    uint32_t scope;  /* for on_change() */
};

/* A channel or pattern that has subscribers. */
struct topic {
    struct hash_table_item by_name;
    TAILQ_ENTRY(topic) in_space;
    TAILQ_HEAD(, subscription) listeners; /* oldest first */
    uint32_t count;                       /* number of subscriptions */
    enum space space;
    /* May receive keyspace notifications. */
    bool of_keys;
    /* The `number` of the subscription that created this topic. */
    uint64_t number;
    size_t size;
    uint8_t name[];
};

/* A client's subscriptions. Zeroed, there are none. */
struct subscriber {
    LIST_HEAD(, subscription) to[SPACES];
    uint32_t count[SPACES];
    uint32_t all;
};

/* The position of the current iteration. Only one can be in progress. */
struct channels_walk {
    const struct subscription *listener; /* if NULL, continue with `topic` */
    const struct topic *topic;           /* next topic to match, or NULL */
    struct glob glob;                    /* progress of matching `topic` */
    /* Skip subscriptions numbered above this. */
    uint64_t last;
};

struct channels {
    struct hash_table names, pairs;
    TAILQ_HEAD(, topic) in[SPACES];   /* oldest first */
    uint32_t count[SPACES];
    uint32_t of_keys;                 /* topics with `of_keys` set */
    size_t bytes;
    uint64_t seed;
    /* Subscriptions ever made; numbers the next one. */
    uint64_t joined;
    struct channels_walk walk;
    /* Called when a subscription begins (1) or ends (-1). May be NULL. */
    void (*on_change)(void *arg, struct subscription *s, int change);
    void *arg;
};

void channels_init(struct channels *t, uint64_t seed);

static inline struct slice channel_name(const struct topic *ch)
{
    return slice_of(ch->name, ch->size);
}

/* Returns true if this channel or pattern can match keyspace notifications. */
bool channels_may_notify(enum space space, struct slice name);

/* Returns true if `n` more subscriptions with `bytes` of names would fit. */
bool channels_have_room(const struct channels *t, enum space space, uint32_t n,
                        size_t bytes);
/* Subscribes `who`, unless it is already subscribed. Copies the name. `who`
 * must not move in memory while it has subscriptions. */
void channels_join(struct channels *t, struct subscriber *who, enum space space,
                   struct slice name);
/* Unsubscribes `who`, and frees the topic with its last subscriber. `name` may
 * point into that topic. */
void channels_leave(struct channels *t, struct subscriber *who,
                    enum space space, struct slice name);
void channels_leave_all(struct channels *t, struct subscriber *who);

/* Returns NULL if the name has no subscribers. */
struct topic *channels_find(const struct channels *t, enum space space,
                              struct slice name);

/* ---- incremental iteration ----
 *
 * Subscriptions may change between calls. A walk visits once each element that
 * existed at its start and still exists. `*steps` is a work budget in the units
 * of glob.h, with a few more charged per name. The functions return NULL at the
 * end, and when the budget is used up. Starting a walk ends the previous
 * one. */

/* Starts iterating over the subscriptions that match this channel. */
void channels_walk_listeners(struct channels *t, enum space space,
                             struct slice name);
/* Returns the current subscription; channels_pass_listener() advances. */
const struct subscription *channels_listener(struct channels *t,
                                             struct slice name, int64_t *steps);
void channels_pass_listener(struct channels *t);

/* The first starts iterating over all channels, patterns or shard channels; the
 * second returns the next one that matches `pattern`. */
void channels_walk_names(struct channels *t, enum space space);
const struct topic *channels_next_name(struct channels *t, struct slice pattern,
                                       int64_t *steps);

static inline bool channels_walk_is_over(const struct channels *t)
{
    return !t->walk.listener && !t->walk.topic;
}

#endif
