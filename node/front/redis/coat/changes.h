/* changes.h - what COAT.CHANGES (changes.c) and COAT.SCAN (mirror_scan.c)
 * share. */
#ifndef NODE_FRONT_REDIS_COAT_CHANGES_H
#define NODE_FRONT_REDIS_COAT_CHANGES_H

#include "node/front/redis/coat/library.h"

/* The position in a database that does not exist, for a user who may not create
 * it. No watch can continue from there. */
#define CHANGES_NO_DATABASE "none"

enum { CHANGES_REPLY_BYTES = 1 << 20 }; /* a reply ends soon after this */

struct changes_query {
    char *cursor;   /* owned; NULL if a scan has none */
    unsigned flags; /* enum coat_watch_flag */
    int64_t count;
    int64_t block_ms; /* negative without BLOCK */
};

/* The elements of a reply, before their number is known. */
struct changes_list {
    struct buf bytes;
    size_t count;
};

/* Returns false after replying with an error. */
bool changes_parse(struct redis_cmd *cmd, const struct redis_args *a,
                   struct changes_query *q);
/* Returns true if the command can go to the library. Otherwise it has ended, or
 * gets another step. Creates the database if the user may write there. */
bool changes_may_start(struct redis_waiter *w);
/* Returns the keyspace's name, which may be in `text`. */
const char *changes_keyspace(const struct redis_cmd *cmd, char *text);
void changes_fail(struct redis_cmd *cmd, enum coat_status st,
                  const char *detail);
/* Appends a change, or with the kind 0 a scan's entry. `flags` are enum
 * coat_change_flag, and `type` is NULL for a key that is gone. */
void changes_add(struct changes_list *list, unsigned protocol,
                 const struct coat_event *e, const char *type, bool has_value,
                 unsigned flags, uint32_t index);
/* Returns true if the loop has memory for a list of this size. */
bool changes_fit(const struct redis *d, size_t others, size_t bytes);

/* Closes the watches of connections that are gone or idle. */
void redis_changes_tick(struct redis *d);

#endif
