/* watch.c - WATCH and UNWATCH; see multi.h.
 *
 * WATCH runs alone among its client's commands. Otherwise a later GET could
 * execute first, and a write between the two would go unnoticed. */
#include "node/front/redis/commands/multi.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/base/planted.h"
#include "proto/call/call_names.h"
#include "proto/call/exec.h"

enum { TEXT_SIZE = 80 };

static struct slice key_of(const struct redis_watches *w, uint32_t i)
{
    return slice_of(w->keys.data + w->v[i].at, w->v[i].size);
}

void redis_watches_release(struct redis_watches *w)
{
    free(w->v);
    buf_release(&w->keys);
    redis_keys_release(&w->places);
    *w = (struct redis_watches){0};
}

bool redis_watches_encode(const struct redis_watches *w, unsigned database,
                          struct buf *out)
{
    for (uint32_t i = 0; i < w->n; i++) {
        if (w->v[i].database != database)
            return false;
        exec_check_encode(&(struct exec_check){key_of(w, i),
                                               w->v[i].seen.version,
                                               w->v[i].seen.deadline}, out);
    }
    return true;
}

bool redis_watches_spread(const struct redis_client *c, struct redis_spread *s)
{
    const struct redis_watches *w = &c->multi->watches;
    bool tokens = false;

    for (uint32_t i = 0; i < w->n; i++) {
        redis_spread_add(c, s, key_of(w, i));
        tokens |= !w->v[i].seen.version && w->v[i].seen.deadline;
    }
    return tokens;
}

/* Makes WATCH wait while its database is created, if the client has the right
 * to create it. Otherwise WATCH proceeds, but EXEC cannot verify that an absent
 * key stayed absent throughout (proto/op/absence.h). */
enum status redis_watch_ready(struct redis_cmd *cmd, struct slice key)
{
    const struct operation write = {.op = OP_SET, .key = key};
    struct redis_client *c = cmd->client;

    return cmd->what->start == redis_watch && cmd->database &&
                   !rights_lack_for(c->pass.who, RIGHTS_NO_KEYSPACE, &write) &&
                   redis_database_ready(c, cmd->database) == STATUS_UNAVAILABLE
               ? STATUS_UNAVAILABLE
               : STATUS_OK;
}

void redis_watched_read(struct redis_cmd *cmd, uint32_t i, struct operation *o)
{
    const struct redis_watches *w = &cmd->client->multi->watches;

    cmd->database = w->v[i].database;
    *o = (struct operation){.op = OP_GET, .flags = OPERATION_META,
                            .key = key_of(w, i)};
    if (!PLANTED(ABSENCE_UNWATCHED))
        o->flags |= OPERATION_ABSENCE;
}

bool redis_watched_is(const struct redis_watched *w,
                      const struct operation_reply *r)
{
    /* A reply without an absence token (in `expire_at`), as from a flushed
     * database, counts as unchanged if the key was also absent at WATCH. */
    return r->status == STATUS_NOT_FOUND && !r->expire_at
               ? !w->seen.version
               : key_state_holds(w->seen, r);
}

/* ---- WATCH ---- */

/* Adds a watch, and returns an error or NULL. A key that is already watched
 * keeps its original state. */
static const char *add(struct redis_client *c, struct slice key,
                       char text[TEXT_SIZE])
{
    const size_t bytes = c->door->l->node->transaction_bytes_max / 4;
    struct redis_watches *w = &c->multi->watches;
    uint64_t hash = redis_key_hash(c->door->seed + c->database, key);
    uint32_t place = redis_keys_get(&w->places, hash);

    if (place && w->v[place - 1].database == c->database &&
        slice_equal(key_of(w, place - 1), key))
        return NULL;
    if (w->n == TRANSACTION_ITEMS_MAX || w->keys.size + key.size > bytes) {
        snprintf(text, TEXT_SIZE,
                 "ERR at most %d keys, of %zu MiB in total, can be watched",
                 TRANSACTION_ITEMS_MAX, bytes >> 20);
        return text;
    }
    if (w->n == w->cap) {
        w->cap = w->cap ? w->cap * 2 : 4;
        w->v = xrealloc(w->v, w->cap * sizeof *w->v);
    }
    w->v[w->n++] = (struct redis_watched){.at = (uint32_t)w->keys.size,
                                          .size = (uint32_t)key.size,
                                          .database = c->database};
    buf_append(&w->keys, key.data, key.size);
    *redis_keys_at(&w->places, hash) = w->n;
    return NULL;
}

/* Builds the read of the i-th key that this WATCH added. `cmd->number` is the
 * index of the first such key. */
static void watch_part(struct redis_cmd *cmd, uint32_t i, struct operation *o)
{
    redis_watched_read(cmd, (uint32_t)cmd->number + i, o);
}

static bool watch_gather(struct redis_cmd *cmd, uint32_t part,
                         const struct operation_reply *r)
{
    struct redis_watches *all = &cmd->client->multi->watches;
    struct redis_watched *w = &all->v[cmd->number + part];

    if (r->status != STATUS_OK && r->status != STATUS_NOT_FOUND)
        return false;
    w->seen = key_state_of(r);
    return true;
}

static void watch_joined(struct redis_cmd *cmd, struct buf *out)
{
    cmd->client->multi->watches.broken = cmd->flags;
    resp_simple(out, "OK");
}

/* Starts WATCH. Until it succeeds, the watches are marked as broken, so that a
 * failure aborts an EXEC that the client has already pipelined. `cmd->flags`
 * saves the previous value of the mark. */
void redis_watch(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct redis_client *c = cmd->client;
    struct redis_watches *w = &redis_multi_of(c)->watches;
    const char *error = NULL;
    char text[TEXT_SIZE];

    cmd->flags = w->broken;
    w->broken = true;
    cmd->number = w->n;
    for (uint32_t i = 1; i < a->n && !error; i++)
        if (name_is_key(redis_arg(a, i))) /* skip names that cannot exist */
            error = add(c, redis_arg(a, i), text);
    if (!redis_multi_count(c)) {
        error = "TRYAGAIN not executed: the node's limit for the queued "
                "commands and watched keys of all clients is reached";
        redis_multi_end(c);
        w->broken = true;
    }
    if (error)
        redis_fail(cmd, error);
    else
        redis_go_parts(cmd, w->n - (uint32_t)cmd->number, watch_part,
                       watch_gather, watch_joined);
}

void redis_unwatch(struct redis_client *c, const struct redis_args *a,
                   struct buf *out)
{
    (void)a;
    if (c->multi) {
        redis_watches_release(&c->multi->watches);
        (void)redis_multi_count(c);
    }
    resp_simple(out, "OK");
}
