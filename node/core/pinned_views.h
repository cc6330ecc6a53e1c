/* pinned_views.h - the table of the store views that an event loop keeps
 * between requests.
 *
 * A view holds on to memory and old versions (store_view.h), so their number
 * and age are limited. Each kind of owner has its own share, and never takes
 * room from another kind. `rules` in pinned_views.c has a row for each.
 *
 * If a kind yields and its share is full, a new view evicts that of a SLOW
 * reader: one that has kept the loop waiting for PINNED_VIEW_CREDIT_MS beyond
 * its allowance of PINNED_VIEW_PIECE_MS per piece. The time spent producing its
 * pieces does not count, so a busy loop does not cause evictions.
 *
 * A job holds its own reference to the view, so an entry may end at any time.
 *
 * Pure: `now` is an argument, and views are only held and handed back. The
 * table belongs to the shell, or to the simulator. */
#ifndef NODE_CORE_PINNED_VIEWS_H
#define NODE_CORE_PINNED_VIEWS_H

#include <stdint.h>

#include "proto/base/time.h"

struct store_view;

enum {
    PINNED_BACKUPS_MAX = 4, /* per group */
    PINNED_REPLIES_MAX = 64,
    PINNED_REPLY_IDLE_MS = 30000,
    PINNED_REPLY_LIFE_MS = 600000,
    PINNED_VIEW_CREDIT_MS = 5000,
    PINNED_VIEW_PIECE_MS = 250,
};

enum pin_kind {
    /* An EFFECT_VIEW_PIN. The shard limits and ends these itself, because it
     * must know that they exist (snapshot_reads.h, flush_views.h). */
    PIN_SHARD,
    /* A long reply (proto/call/pieces.h). Its ID is a hash of the reader's
     * first request. */
    PIN_REPLY,
    PIN_BACKUP,
    PIN_KINDS,
};

struct pin_key {
    enum pin_kind kind;
    uint64_t id;
    uint32_t number; /* tells views with the same ID apart */
};

struct pinned_view {
    struct pinned_view *next;
    struct pin_key key;
    uint32_t group;

    /* Set by the owner. */
    struct store_view *view;
    uint64_t clock_ms; /* of a reply: decides which keys have expired */
    instant asked_at;  /* of a backup: when its latest job was requested */

    unsigned making;     /* pieces being produced */
    duration credit;     /* time after `since` until the view may be evicted */
    instant born, since; /* creation time; completion of the latest piece */
    bool ended;          /* the last piece has been produced */
};

/* To initialize, zero the struct and set `release`. */
struct pinned_views {
    void (*release)(const struct pinned_view *m);
    struct pinned_view *first[PIN_KINDS];
};

/* Adds an entry under a new key, or returns NULL if there is no room. The
 * caller then sets its `view`, to a reference that the table takes. */
struct pinned_view *pinned_views_add(struct pinned_views *b, struct pin_key key,
                                     uint32_t group, instant now);
/* Returns the entry, valid until `b` next changes, or NULL. */
struct pinned_view *pinned_views_find(const struct pinned_views *b,
                                      struct pin_key key);
/* Removes the views with this ID, whatever their numbers. */
void pinned_views_remove(struct pinned_views *b, enum pin_kind kind,
                         uint64_t id);
/* Removes the views that are idle, too old, or of a store that is gone. It
 * leaves those of PIN_SHARD. */
void pinned_views_expire(struct pinned_views *b, instant now,
                         bool (*is_gone)(void *arg,
                                         const struct pinned_view *m),
                         void *arg);
void pinned_views_clear(struct pinned_views *b);

/* Call these before and after producing a piece or page. A view is not idle in
 * between. After the `last` piece, it is kept only briefly, for a retry. */
void pinned_view_asked(struct pinned_view *m, instant now);
void pinned_view_answered(struct pinned_view *m, bool last, instant now);

#endif
