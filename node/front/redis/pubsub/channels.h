/* channels.h - who on this loop listens to what.
 *
 * Channels, patterns and shard channels are three SPACES of names. A name is
 * there while somebody listens to it. Pure; bounded by the limits below. */
#ifndef NODE_FRONT_REDIS_PUBSUB_CHANNELS_H
#define NODE_FRONT_REDIS_PUBSUB_CHANNELS_H

#include <sys/queue.h>

#include "proto/base/bytes.h"
#include "proto/base/glob.h"
#include "proto/base/hash_table.h"
#include "proto/limits.h"

/* Numbers on the wire: broadcast_message.h. */
enum space { SPACE_CHANNELS = 0, SPACE_PATTERNS = 1, SPACE_SHARDS = 2, SPACES };

enum {
    CHANNEL_BYTES_MAX = KEY_BYTES_MAX + 16, /* "__keyspace@15__:" and a key */
    PATTERN_BYTES_MAX = 1024,      /* a match may cost that times the other */
    PATTERNS_MAX = 65536,          /* each is tried for each message */
};

struct subscription {
    struct hash_table_item by_pair;
    TAILQ_ENTRY(subscription) in_channel;
    LIST_ENTRY(subscription) in_subscriber;
    struct topic *channel;
    struct subscriber *subscriber;
    uint64_t number; /* later ones have higher ones */
};

/* A name that somebody listens to. */
struct topic {
    struct hash_table_item by_name;
    TAILQ_ENTRY(topic) in_space;
    TAILQ_HEAD(, subscription) listeners; /* oldest first */
    uint32_t count;                       /* of them */
    enum space space;
    bool of_keys;                         /* channels_are_of_keys() */
    uint64_t number;                      /* of its first subscription */
    size_t size;
    uint8_t name[];
};

/* Part of a client. Zero-initialised it listens to nothing. */
struct subscriber {
    LIST_HEAD(, subscription) to[SPACES];
    uint32_t count[SPACES];
    uint32_t all;
};

/* Where the one walk is that may be under way. */
struct channels_walk {
    const struct subscription *listener; /* NULL: it goes on with ... */
    const struct topic *topic;           /* NULL: there are no more */
    struct glob glob;                    /* of that */
    uint64_t last;                       /* later numbers are left out */
};

struct channels {
    struct hash_table names, pairs;
    TAILQ_HEAD(, topic) in[SPACES];   /* oldest first */
    uint32_t count[SPACES];
    uint32_t of_keys;                 /* names that are */
    size_t bytes;
    uint64_t seed;
    uint64_t joined;                  /* the last subscription's number */
    struct channels_walk walk;
};

void channels_init(struct channels *t, uint64_t seed);

static inline struct slice channel_name(const struct topic *ch)
{
    return slice_of(ch->name, ch->size);
}

/* May who listens to this name get keyspace notifications by it? */
bool channels_are_of_keys(enum space space, struct slice name);

/* Is there room for `n` more subscriptions with names of so many bytes? */
bool channels_have_room(const struct channels *t, enum space space, uint32_t n,
                        size_t bytes);
/* Copies the name; once more changes nothing. `who` does not move until he has
 * left all. */
void channels_join(struct channels *t, struct subscriber *who, enum space space,
                   struct slice name);
/* The name may be that channel's own; it goes with its last listener. */
void channels_leave(struct channels *t, struct subscriber *who,
                    enum space space, struct slice name);
void channels_leave_all(struct channels *t, struct subscriber *who);

/* NULL: nobody listens to it. */
struct topic *channels_find(const struct channels *t, enum space space,
                              struct slice name);

/* ---- a walk, in pieces ----
 *
 * Between two calls anybody may join and leave: it comes once to all that was
 * there at its beginning and still is. Its `steps` are those of glob.h, and a
 * few for each name; NULL is given at its end, and when they are used up. To
 * begin one ends the one before. */

/* Over the subscriptions by which a message to this channel comes. */
void channels_walk_listeners(struct channels *t, enum space space,
                             struct slice name);
/* The one that it is at, until channels_pass_listener(). */
const struct subscription *channels_listener(struct channels *t,
                                             struct slice name, int64_t *steps);
void channels_pass_listener(struct channels *t);

/* Over the names of a space; the next one that matches. */
void channels_walk_names(struct channels *t, enum space space);
const struct topic *channels_next_name(struct channels *t, struct slice pattern,
                                       int64_t *steps);

static inline bool channels_walk_is_over(const struct channels *t)
{
    return !t->walk.listener && !t->walk.topic;
}

#endif
