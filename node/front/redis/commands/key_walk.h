/* key_walk.h - reads the keys of several groups page by page. Private to scan.c
 * and scan_page.c (SCAN). A page is one part of a command, which is sent again
 * with the next position.
 *
 * While slots move, a walk may find a key in two groups or in none. All pages
 * of a walk must therefore agree on the owners of the slots
 * (proto/op/scan_cover.h). Otherwise the walk restarts, with a newer map if
 * there is one. This does not apply to Redis Cluster clients, which see only
 * some of the groups (redis_tells()). If a database keeps all its keys in one
 * group, each page is requested from their current owner, so no key can be
 * missed between two pages. */
#ifndef NODE_FRONT_REDIS_COMMANDS_KEY_WALK_H
#define NODE_FRONT_REDIS_COMMANDS_KEY_WALK_H

#include "node/front/redis/redis.h"
#include "proto/op/scan.h"
#include "proto/op/scan_cover.h"

/* How one group is walked. */
struct key_walk_part {
    uint32_t group;     /* 0: who has the database's keys */
    unsigned database;
    bool deleting;
    bool more;
    struct scan_owner owner;
    struct buf next;    /* the key to go on with; empty: from the start */
    struct buf begun;   /* of FLUSHDB: where the page before that began */
    struct buf ask;     /* the encoded scan or transaction */
    struct buf first;   /* a key that the transaction goes to */
    struct buf page;    /* of SCAN: what has come */
};

struct key_walk {
    unsigned flags;     /* of scan.h */
    uint32_t keys_max;
    struct buf pattern;
    struct buf within, beyond; /* a prefix that it keeps to, and its end */
    uint32_t n;
    unsigned databases; /* 1: the command's; else all */
    bool told;          /* only groups that the client is told of */
    struct scan_cover covers[REDIS_DATABASES];
    uint32_t there;     /* databases of which a group has made a page: a bit
                           each */
    bool unknown;       /* a group was not known to who was asked: it has just
                           gone, or come */
    unsigned in_vain;   /* so often had some slot moved */
    uint32_t group;     /* of RANDOMKEY: its place in `v`, or in the map */
    uint32_t steps;     /* of RANDOMKEY: keys left to skip */
    unsigned tries;     /* of RANDOMKEY: groups left to look at */
    uint8_t stage;      /* of RANDOMKEY; others: the pattern is matched here */
    struct buf low, high; /* ... the first and the last key */
    /* Of SCAN. */
    uint32_t only;      /* the one group that this page is of; 0: of all */
    uint64_t cursor;    /* the next one */
    uint64_t sought;    /* the one whose place is being looked for; or 0 */
    unsigned guess;     /* ... near so many places that are remembered */
    bool guessing;
    uint32_t type;      /* which argument names the wanted one; 0: all are */
    struct key_walk_part *v;
};

/* The node's map, or NULL: the command has been ended. */
const struct cluster_map *redis_walk_map(struct redis_cmd *cmd);
/* Becomes the command's state; zeroed. */
struct key_walk *redis_walk_new(struct redis_cmd *cmd, uint32_t n);
/* The same with one part for every group that has keys of the command's
 * database, or of all `databases`; with `told` for those of them that this
 * client is told of. */
struct key_walk *redis_walk_all(struct redis_cmd *cmd,
                                const struct cluster_map *map,
                                unsigned databases, bool told);
/* A redis_part_of: the next page, from v[i].next on. */
void redis_walk_ask(struct redis_cmd *cmd, uint32_t i, struct operation *o);
/* A page has come; an empty one of a group that is not known. False: it has
 * not, or is none. */
bool redis_walk_page(struct redis_cmd *cmd, uint32_t part,
                     const struct operation_reply *r, struct scan_page *page);
/* ... go on behind it. */
void redis_walk_on(struct redis_cmd *cmd, uint32_t part,
                   const struct scan_page *page);
/* Has it to begin anew, as its pages do not have every key once? Then they are
 * forgotten. If that was so too often the command has failed instead. */
bool redis_walk_is_in_vain(struct redis_cmd *cmd);
/* A redis_whole: unless the pages have every key once all begins anew. */
void redis_walk_whole(struct redis_cmd *cmd, enum redis_more *more);
/* Where the pattern is matched: by the groups, unless it is too long for them
 * or they would refuse it; then here (`stage`). Who may not read all keys walks
 * only over those with the pattern's prefix. */
void redis_walk_pattern(struct redis_cmd *cmd, struct slice pattern);
/* Keep a page to that. */
void redis_walk_bound(const struct key_walk *w, struct scan *s);
/* A redis_joined: the keys that were gathered, cmd->sum of them. */
void redis_keys_joined(struct redis_cmd *cmd, struct buf *out);
/* random_key.c: leave a random key, if there is any, in cmd->gathered. */
void redis_draw_key(struct redis_cmd *cmd, const struct cluster_map *map,
                    redis_joined *joined);

#endif
