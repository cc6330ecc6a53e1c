/* changes_query.c - the arguments, errors and elements of COAT.CHANGES and
 * COAT.SCAN; see changes.h. */
#include "node/front/redis/coat/changes.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/levels.h"
#include "proto/op/value_type.h"

enum { COUNT_DEFAULT = 1000, DATABASE_POLL_MS = 10, SMALL_BYTES = 64 << 10 };

static void set_cursor(struct changes_query *q, struct slice text)
{
    free(q->cursor);
    q->cursor = xcalloc(1, text.size + 1);
    for (size_t i = 0; i < text.size; i++)
        q->cursor[i] = (char)(text.data[i] ? text.data[i] : '?');
}

/* Returns an error, or NULL. */
static const char *parse(const struct redis_args *a, bool scans,
                         struct changes_query *q)
{
    if (!scans)
        set_cursor(q, redis_arg(a, 2));
    for (uint32_t i = scans ? 2 : 3; i < a->n; i++) {
        const bool has_value = i + 1 < a->n;

        if (redis_arg_is(a, i, "KEYSONLY")) {
            q->flags |= COAT_WATCH_KEYS_ONLY;
        } else if (redis_arg_is(a, i, "DOCUMENTS")) {
            q->flags |= COAT_WATCH_DOCUMENTS;
        } else if (!scans && redis_arg_is(a, i, "PREVIOUS")) {
            q->flags |= COAT_WATCH_PREVIOUS;
        } else if (!scans && redis_arg_is(a, i, "TRANSACTIONS")) {
            q->flags |= COAT_WATCH_TRANSACTIONS;
        } else if (scans && has_value && redis_arg_is(a, i, "CURSOR")) {
            set_cursor(q, redis_arg(a, ++i));
        } else if (has_value && redis_arg_is(a, i, "COUNT")) {
            if (!resp_to_integer(redis_arg(a, ++i), &q->count) || q->count < 1)
                return "ERR COUNT must be a positive integer";
        } else if (!scans && has_value && redis_arg_is(a, i, "BLOCK")) {
            if (!resp_to_integer(redis_arg(a, ++i), &q->block_ms) ||
                q->block_ms < 0)
                return "ERR timeout is negative or not an integer";
        } else {
            return "ERR syntax error";
        }
    }
    return q->flags & COAT_WATCH_KEYS_ONLY &&
                   q->flags & (COAT_WATCH_DOCUMENTS | COAT_WATCH_PREVIOUS)
               ? "ERR KEYSONLY excludes DOCUMENTS and PREVIOUS"
               : NULL;
}

bool changes_parse(struct redis_cmd *cmd, const struct redis_args *a,
                   struct changes_query *q)
{
    const char *error;

    *q = (struct changes_query){.count = COUNT_DEFAULT, .block_ms = -1};
    error = parse(a, cmd->what->start == redis_mirror_scan, q);
    if (!error)
        return true;
    free(q->cursor);
    redis_fail(cmd, error);
    return false;
}

bool changes_may_start(struct redis_waiter *w)
{
    struct redis_cmd *cmd = w->cmd;
    struct redis_client *c = cmd->client;
    enum status st = STATUS_OK;

    if (shard_map(c->door->l->shard)->level < LEVEL_OF_WHOLE_TRANSACTIONS)
        st = STATUS_WRONG_VERSION;
    else if (c->pass.who && rights_cover(c->pass.who, RIGHT_WRITE,
                                         RIGHTS_NO_KEYSPACE,
                                         redis_kept_arg(cmd, 1)))
        st = redis_database_ready(c, cmd->database);
    if (st == STATUS_UNAVAILABLE &&
        instant_since(node_now(), cmd->retry.begun).ms < POOL_TIMEOUT_MS)
        redis_waiter_wake(w, MS(DATABASE_POLL_MS));
    else if (st)
        redis_library_fail(cmd, (enum coat_status)st, "");
    return !st;
}

const char *changes_keyspace(const struct redis_cmd *cmd, char *text)
{
    if (!cmd->database)
        return "default";
    redis_keyspace_in(cmd->client->door->l, cmd->database, text);
    return text;
}

void changes_fail(struct redis_cmd *cmd, enum coat_status st,
                  const char *detail)
{
    char text[COAT_ERROR_MAX + 100];

    snprintf(text, sizeof text,
             "COMPACTED read the keys again with COAT.SCAN, and continue from "
             "its position: %s",
             detail[0] && !strstr(detail, "read the keys again")
                 ? detail
                 : "the next changes are no longer kept");
    if (st == COAT_COMPACTED || st == COAT_NO_KEYSPACE)
        redis_fail(cmd, text);
    else if (st == COAT_BAD_CURSOR)
        redis_fail(cmd, "ERR invalid cursor, or one of another prefix, "
                        "database or command");
    else
        redis_library_fail(cmd, st, detail);
}

bool changes_fit(const struct redis *d, size_t others, size_t bytes)
{
    return bytes <= SMALL_BYTES ||
           conn_set_pending(d->l->conns) + others <= ROOM_MANY;
}

static void add_field(struct buf *out, const char *name, struct coat_bytes text)
{
    resp_bulk_text(out, name);
    resp_bulk(out, slice_of(text.data, text.size));
}

static void add_mark(struct buf *out, const char *name, bool is_set)
{
    if (!is_set)
        return;
    resp_bulk_text(out, name);
    resp_integer(out, 1);
}

void changes_add(struct changes_list *list, unsigned protocol,
                 const struct coat_event *e, const char *type, bool has_value,
                 unsigned flags, uint32_t index)
{
    static const char *const events[] = {[COAT_EVENT_PUT] = "put",
                                         [COAT_EVENT_DELETE] = "delete",
                                         [COAT_EVENT_EXPIRE] = "expire"};
    const bool evicted =
        e->kind == COAT_EVENT_DELETE && e->type == COAT_DELETE_EVICTED;
    struct buf *out = &list->bytes;
    char version[24];

    list->count++;
    resp_map(out, protocol,
             2u + !!e->kind + !!type + has_value + evicted + !!e->before +
                 !!index + (unsigned)__builtin_popcount(flags));
    if (e->kind)
        add_field(out, "event", COAT_STR(events[e->kind]));
    add_field(out, "key", e->key);
    snprintf(version, sizeof version, "%" PRIu64, e->version);
    add_field(out, "version", COAT_STR(version));
    if (index) {
        resp_bulk_text(out, "index");
        resp_integer(out, index);
    }
    if (type)
        add_field(out, "type", COAT_STR(type));
    if (has_value)
        add_field(out, "value", e->value);
    add_mark(out, "value_omitted", flags & COAT_CHANGE_OMITTED);
    add_mark(out, "evicted", evicted);
    if (e->before == COAT_BEFORE_VALUE)
        add_field(out, "previous", e->previous);
    if (e->before == COAT_BEFORE_NOTHING) {
        resp_bulk_text(out, "previous");
        resp_null(out, protocol);
    }
    add_mark(out, "previous_too_large", e->before == COAT_BEFORE_LARGE);
    if (flags & COAT_CHANGE_HAD_DOCUMENT)
        add_field(out, "previous_type",
                  COAT_STR(value_type_name(LAYOUT_TYPE_JSON)));
    add_mark(out, "last", flags & COAT_CHANGE_LAST);
}
