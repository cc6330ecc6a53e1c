/* mirror_scan.c - COAT.SCAN. Each page is a scan of the library.
 *
 * A cursor is the first page's position, a dot, and the library's cursor. So
 * every page reports that position, at any node. */
#include <stdlib.h>

#include "node/front/redis/coat/changes.h"

enum { PAGE_BYTES_MIN = 4096, MEMORY_POLL_MS = 100 };

struct mirror_scan {
    struct redis_waiter waiter;
    struct changes_query query; /* its cursor is cut down to the position */
    const char *after;          /* the rest of that cursor, or NULL */
    struct kv_client *client;
    struct coat_scan *scan;
    struct changes_list list;
    struct buf last; /* the key of its last entry */
};

static void ended(struct redis_waiter *w)
{
    struct mirror_scan *s = CONTAINER_OF(w, struct mirror_scan, waiter);

    if (s->scan)
        coat_scan_cancel(s->scan);
    if (s->client)
        pool_release(s->client);
    buf_release(&s->list.bytes);
    buf_release(&s->last);
    free(s->query.cursor);
    free(s);
}

/* `more` is the scan if it has further keys. Frees `s`. */
static void reply(struct mirror_scan *s, const struct coat_scan *more)
{
    struct redis_cmd *cmd = s->waiter.cmd;
    const char *position =
        s->query.cursor ? s->query.cursor : CHANGES_NO_DATABASE;
    struct buf *out = redis_begin(cmd);

    resp_array(out, 3);
    if (more) {
        char *rest =
            embedded_scan_cursor(more, COAT_BYTES(s->last.data, s->last.size));
        buf_clear(&s->last);
        buf_append(&s->last, position, strlen(position));
        buf_u8(&s->last, '.');
        buf_append(&s->last, rest, strlen(rest));
        resp_bulk(out, buf_slice(&s->last));
        free(rest);
    } else {
        resp_null(out, cmd->protocol);
    }
    resp_bulk_text(out, position);
    resp_array(out, s->list.count);
    buf_append(out, s->list.bytes.data, s->list.bytes.size);
    redis_end(cmd);
}

static void on_entry(const struct coat_entry *e, void *user)
{
    struct mirror_scan *s = user;
    const struct redis_cmd *cmd = s->waiter.cmd;
    const char *type = coat_scan_type(s->scan);
    const bool values = !(s->query.flags & COAT_WATCH_KEYS_ONLY);
    const bool string = !strcmp(type, "string");
    const size_t size = s->list.bytes.size;
    const bool fits = changes_fit(cmd->client->door, 0, size + e->value.size);

    if (!s->query.cursor)
        s->query.cursor = coat_scan_position(s->scan);
    if (!s->query.cursor || (!fits && !size)) {
        coat_scan_cancel(s->scan);
        s->scan = NULL;
        redis_waiter_wake(&s->waiter, MS(MEMORY_POLL_MS));
    } else if (!fits || size >= CHANGES_REPLY_BYTES ||
               s->list.count == (uint64_t)s->query.count) {
        reply(s, s->scan);
    } else {
        changes_add(&s->list, cmd->protocol,
                    &(struct coat_event){.key = e->key, .value = e->value,
                                         .version = e->version},
                    type, (string && values) || e->value.size,
                    values && e->value.size < e->value_size
                        ? COAT_CHANGE_OMITTED
                        : 0,
                    0);
        buf_clear(&s->last);
        buf_append(&s->last, e->key.data, e->key.size);
    }
}

static void on_end(enum coat_status st, const char *detail, void *user)
{
    struct mirror_scan *s = user;

    if (!st && !s->query.cursor)
        s->query.cursor = coat_scan_position(s->scan);
    s->scan = NULL;
    if (s->query.cursor ? !st : st == COAT_NO_KEYSPACE)
        reply(s, NULL);
    else
        changes_fail(s->waiter.cmd, st ? st : COAT_BUSY, detail);
}

static void step(struct redis_waiter *w)
{
    struct mirror_scan *s = CONTAINER_OF(w, struct mirror_scan, waiter);
    const struct slice prefix = redis_kept_arg(w->cmd, 1);
    const unsigned groups = shard_map(w->cmd->client->door->l->shard)->n_groups;
    struct coat_scan_options o = COAT_SCAN_OPTIONS;
    char name[REDIS_KEYSPACE_SIZE];
    enum coat_status st;

    if (s->scan || !changes_may_start(w))
        return;
    if (!s->client)
        s->client = redis_library(w->cmd, true);
    o.keyspace = changes_keyspace(w->cmd, name);
    o.prefix = COAT_BYTES(prefix.data, prefix.size);
    o.cursor = s->after;
    o.limit = (uint64_t)s->query.count + 1; /* to learn whether more exist */
    o.page_bytes =
        MAX_OF(CHANGES_REPLY_BYTES / groups, (unsigned)PAGE_BYTES_MIN);
    /* On later pages, this flag keeps the groups recording documents. */
    o.flags = COAT_POSITION;
    o.flags |= s->query.flags & COAT_WATCH_KEYS_ONLY ? COAT_KEYS_ONLY : 0;
    o.flags |= s->query.flags & COAT_WATCH_DOCUMENTS ? COAT_DOCUMENTS : 0;
    st = coat_scan_start(s->client->library, &o, on_entry, on_end, s, &s->scan);
    if (st)
        changes_fail(w->cmd, st, coat_client_refusal(s->client->library));
}

void redis_mirror_scan(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct changes_query q;
    struct mirror_scan *s;
    char *dot;

    if (!changes_parse(cmd, a, &q))
        return;
    s = xmalloc(sizeof *s);
    *s = (struct mirror_scan){{.step = step, .ended = ended}, q};
    if (q.cursor) {
        dot = strchr(q.cursor, '.');
        s->after = dot ? dot + 1 : "?"; /* which the library refuses */
        if (dot)
            *dot = 0;
    }
    redis_waiter_start(&s->waiter, cmd, a);
}
