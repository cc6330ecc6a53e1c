/* key_walk.h - reads the keys of several groups page by page. A page is one
 * part of a command, which is sent again with the next position.
 *
 * While slots move, a walk may find a key in two groups or in none. All pages
 * of a walk must therefore agree on the owners of the slots
 * (proto/op/scan_cover.h). Otherwise the walk restarts, with a newer map if
 * there is one. A walk of a node's share (share.h) must find the slots that the
 * map gives it, or a listing restarts over all. If a database keeps all its
 * keys in one group, each page is requested from their current owner, so no key
 * can be missed between two pages. */
#ifndef NODE_FRONT_REDIS_COMMANDS_KEY_WALK_H
#define NODE_FRONT_REDIS_COMMANDS_KEY_WALK_H

#include "node/front/redis/redis.h"
#include "proto/op/scan.h"
#include "proto/op/scan_cover.h"

/* The state of the walk in one group. */
struct key_walk_part {
    uint32_t group;     /* 0 means the current owner of all the keys */
    struct scan_owner owner;
    struct buf next;    /* key to resume from; empty at the start */
    struct buf ask;     /* the encoded scan */
    struct buf page;    /* the last page received */
};

struct key_walk {
    unsigned flags;     /* SCAN_* flags (scan.h) */
    uint32_t keys_max;
    struct buf pattern;
    struct buf within, beyond; /* prefix that bounds the walk, and its end */
    uint32_t n;
    bool visible;          /* covers only groups visible to the client */
    uint64_t ownership; /* if so, their slots according to the map */
    bool elsewhere;     /* the prefix is in none of those groups */
    bool filters;       /* the groups cannot match the pattern */
    struct scan_cover cover;
    bool there;         /* a page has shown that the database exists */
    bool unknown;       /* a group was unknown: just added or removed */
    unsigned restarts;   /* restarts caused by slot moves */
    struct walk_moment *moment; /* key_walk_moment.c; or NULL */
    /* Used by RANDOMKEY only. */
    uint32_t group;     /* the chosen group's index in `v` */
    uint32_t steps;     /* keys left to skip */
    uint8_t stage;
    /* Used by SCAN only. */
    struct buf low, high; /* bounds of the key range being searched */
    unsigned tag;       /* of the share (share.h), or 0 for all keys */
    uint64_t cursor;    /* the cursor to return */
    uint64_t sought;    /* client's cursor, until its key is found; else 0 */
    unsigned guess;     /* cached cursor positions tried for `sought` */
    bool guessing;
    uint32_t type;      /* argument index of TYPE's value; 0: all types */
    struct key_walk_part *v;
};

/* Returns the cluster map. Without one, fails the command and returns NULL. */
const struct cluster_map *redis_walk_map(struct redis_cmd *cmd);
/* Returns true if `cmd` is a walk. For retry.c. */
bool redis_walk_is_listing(const struct redis_cmd *cmd);
/* Creates a walk with one part per group that holds keys of the command's
 * database. With `visible`, includes only the groups visible to the client. */
struct key_walk *redis_walk_all(struct redis_cmd *cmd,
                                const struct cluster_map *map, bool visible);
/* A redis_part_of callback that requests the page starting at `v[i].next`. */
void redis_walk_ask(struct redis_cmd *cmd, uint32_t i, struct operation *o);
/* Decodes the page in `r`; an unknown group yields an empty page. Returns false
 * if the request failed or the page is malformed. */
bool redis_walk_page(struct redis_cmd *cmd, uint32_t part,
                     const struct operation_reply *r, struct scan_page *page);
/* Notes which slots the group of `part` has reported. */
void redis_walk_cover(struct key_walk *w, uint32_t part, uint64_t ownership);
/* Returns true if the pages cover the share, or else all slots. */
bool redis_walk_is_whole(const struct key_walk *w);
/* Discards what the walk has found. */
void redis_walk_rewind(struct redis_cmd *cmd);
/* Arranges to request the page after `page`, if its group has more keys. */
void redis_walk_advance(struct redis_cmd *cmd, uint32_t part,
                        const struct scan_page *page);
/* A redis_whole callback that restarts the walk unless its pages cover each
 * slot exactly once. After too many restarts, it fails the command. */
void redis_walk_whole(struct redis_cmd *cmd, enum redis_more *more);
/* Sets the pattern that keys must match. Normally the groups filter by it. If
 * it is too long or they would refuse it, `filters` is set and this node must.
 * A user who may not read all keys walks only the pattern's prefix. So does a
 * pattern whose prefix has a hash tag, and only in that tag's group. */
void redis_walk_pattern(struct redis_cmd *cmd, struct slice pattern);
/* Restricts the scan `s` to the walk's prefix, if it has one. */
void redis_walk_bound(const struct key_walk *w, struct scan *s);
/* Returns a listing as a step of a MULTI, which borrows from `value`. */
struct operation redis_walk_step(struct redis_client *c,
                                 const struct redis_command *what,
                                 const struct redis_args *a, struct buf *value);
/* Removes the tag of SCAN's cursor, and returns the tag to continue with. If
 * the shares have changed, the scan starts again over all keys. */
unsigned redis_scan_take_tag(const struct redis_client *c, uint64_t *cursor);
/* A redis_joined callback that replies with the `cmd->sum` gathered keys. */
void redis_keys_joined(struct redis_cmd *cmd, struct buf *out);

/* ---- key_walk_moment.c ---- */

/* Like redis_go_parts() for a walk from the first key, but its pages show one
 * moment. Set `cmd->whole` first. */
void redis_walk_go(struct redis_cmd *cmd, redis_part_of *part_of,
                   redis_gather *take, redis_joined *joined);
void redis_walk_end_moment(struct redis_cmd *cmd);
/* For retry.c, and any command. Returns true if a refused part is not to be
 * sent again, because the walk needs a new snapshot. */
bool redis_walk_is_lost(const struct redis_cmd *cmd, uint32_t part,
                        enum status why);
/* Likewise. Returns how long its next attempt may wait, or UINT64_MAX. */
uint64_t redis_walk_delay_ms(const struct redis_cmd *cmd);

#endif
