/* position.c - see position.h. */
#include "client/stream/position.h"

#include <stdlib.h>

#include "client/operate.h"
#include "client/stream/scan.h"
#include "client/stream/watch.h"
#include "proto/base/glob.h"
#include "proto/base/planted.h"
#include "proto/codec/codec.h"
#include "proto/op/sparse_string.h"
#include "proto/slot.h"

static struct cursor_row row_of(const struct scan_position *p)
{
    return (struct cursor_row){.group = p->group,
                               .version = p->version,
                               .anchor = {p->version, p->anchor_id}};
}

/* ---- one key ---- */

enum status position_submit(struct coat_client *c, const char *keyspace,
                            struct slice key, bool documents, unsigned timeout,
                            coat_on_reply *on_page, void *user, uint64_t *id)
{
    struct scan scan = {.flags = SCAN_POSITION, .keys_max = 1, .key = key,
                        .begin = key, .documents = documents};
    struct stream_request m = {.keyspace = slice_str(keyspace)};
    struct buf end = {0}, body = {0}, payload = {0};
    enum status rv;

    buf_append(&end, key.data, key.size);
    buf_u8(&end, 0);
    scan.end = buf_slice(&end);
    scan_encode(&scan, &body);
    m.body = buf_slice(&body);
    stream_request_encode(&m, &payload);
    rv = flow_submit(c, REQUEST_SCAN, 0,
                     c->routes.map ? routes_slot(&c->routes, m.keyspace, key)
                                   : slot_of(key),
                     CONSISTENCY_LINEARIZABLE, buf_slice(&payload), timeout, 0,
                     on_page, user, id);
    buf_release(&end);
    buf_release(&body);
    buf_release(&payload);
    return rv;
}

struct coat_reply position_decode(const struct coat_reply *page,
                                  struct cursor_row *row, bool *is_document)
{
    struct coat_reply r = {.detail = "", .attempts = page->attempts};
    struct scan_record record = {0};
    struct scan_page p;

    *row = (struct cursor_row){0};
    if (page->status)
        return *page;
    if (scan_page_decode(slice_of(page->value.data, page->value.size), &p) ||
        !p.position.group || (p.records && !scan_page_record(&p, &record))) {
        r.status = COAT_BAD_MESSAGE;
        return r;
    }
    *row = row_of(&p.position);
    r.status = !p.records                          ? COAT_NOT_FOUND
               : record.type == SPARSE_LISTED_TYPE ? COAT_VALUE_TOO_LARGE
               : record.type                       ? COAT_WRONG_TYPE
                                                   : COAT_OK;
    r.has_value = !r.status;
    *is_document = record.type == LAYOUT_TYPE_JSON;
    r.value = COAT_BYTES(record.value.data, r.status ? 0 : record.value.size);
    r.version = record.version;
    r.deadline = record.expire_at;
    r.clock = p.clock_ms;
    return r;
}

struct getter {
    struct coat_client *client;
    instant deadline;
    bool documents;
    uint32_t identity;
    coat_on_position *on_position;
    void *user;
    size_t key_size;
    uint8_t key[];
};

static coat_on_reply on_key_page;

static enum status ask_for_key(struct getter *g)
{
    struct coat_client *c = g->client;
    const duration left = instant_since(g->deadline, engine_now(c));
    uint64_t id;

    return position_submit(c, c->settings.keyspace,
                           slice_of(g->key, g->key_size), g->documents,
                           (unsigned)MAX_OF(left.ms, 1u), on_key_page, g, &id);
}

/* A watch of documents may follow, unless the key has another type. Recording
 * them slows their writes, so only a second read asks for that. */
static void on_key_page(const struct coat_reply *page, void *user)
{
    struct getter *g = user;
    struct cursor_row row;
    bool is_document = false;
    struct coat_reply reply = position_decode(page, &row, &is_document);
    const struct buf rows = {(uint8_t *)&row, sizeof row, sizeof row};
    char *position = NULL;

    if (!g->documents && (is_document || reply.status == COAT_NOT_FOUND)) {
        g->documents = true;
        reply = (struct coat_reply){.status = (enum coat_status)ask_for_key(g),
                                    .detail = ""};
        if (!reply.status)
            return;
    } else if (row.group) {
        position = cursor_write(g->identity, &rows, false);
    }
    if (g->on_position)
        g->on_position(&reply, position, g->user);
    free(position);
    free(g);
}

enum coat_status coat_get_with_position(struct coat_client *c,
                                        struct coat_bytes key,
                                        const struct coat_call *how,
                                        coat_on_position *on_position,
                                        void *user)
{
    const struct operation o = {.op = OP_GET,
                                .key = slice_of(key.data, key.size)};
    const struct coat_call call = how ? *how : (struct coat_call){0};
    const struct slice none = slice_str("");
    enum status rv = operate_admit(c, operation_bytes(&o), &call);
    struct getter *g;

    if (rv || (rv = operation_check(&o, &c->why)))
        return (enum coat_status)rv;
    if (call.consistency == COAT_STALE) {
        c->why = POSITION_NOT_STALE;
        return COAT_INVALID;
    }
    g = xmalloc(sizeof *g + key.size);
    *g = (struct getter){c, .on_position = on_position, .user = user,
                         .key_size = key.size};
    memcpy(g->key, key.data, key.size);
    engine_read_clock(c);
    g->deadline = instant_add(
        engine_now(c), call.timeout ? MS(call.timeout) : c->settings.timeout);
    g->identity = cursor_watch_identity(c->settings.keyspace, WATCH_KEY, o.key,
                                        none, none);
    rv = ask_for_key(g);
    if (rv)
        free(g);
    return (enum coat_status)rv;
}

void position_keep(const struct coat_reply *reply, const char *position,
                   void *user)
{
    struct position_waiter *w = user;

    free(*w->position);
    *w->position = position ? xstrdup(position) : NULL;
    coat_session_reply(reply, w->session);
}

enum coat_status coat_get_with_position_wait(struct coat_session *s,
                                             struct coat_bytes key,
                                             const struct coat_call *how,
                                             const struct coat_reply **reply,
                                             char **position)
{
    struct position_waiter w = {s, position};

    *position = NULL;
    return coat_session_wait(s,
                             coat_get_with_position(coat_session_client(s), key,
                                                    how, position_keep, &w),
                             reply);
}

/* ---- scans ---- */

void position_configure(struct coat_scan *s, const struct coat_scan_options *o)
{
    const bool range = !o->prefix.size && (o->begin.size || o->end.size);
    const struct coat_bytes first = range ? o->begin : o->prefix;
    struct buf begin = {0};

    s->flags |= SCAN_POSITION;
    s->consistency = CONSISTENCY_LINEARIZABLE;
    buf_append(&begin, first.data, first.size);
    if (!range && !begin.size)
        glob_prefix(slice_of(o->pattern.data, o->pattern.size), &begin);
    s->position.identity = cursor_watch_identity(
        s->keyspace, range ? WATCH_RANGE : WATCH_PREFIX, buf_slice(&begin),
        slice_of(o->end.data, range ? o->end.size : 0),
        slice_of(o->tag.data, o->tag.size));
    buf_release(&begin);
}

/* Entries that were delivered need the position of their own first pages. */
void position_restart(struct coat_scan *s)
{
    struct position *p = &s->position;

    if (s->delivered)
        return;
    buf_clear(&p->rows);
    p->ownership = 0;
    p->complete = false;
}

static int by_group(const void *a, const void *b)
{
    const struct cursor_row *x = a, *y = b;

    return (x->group > y->group) - (x->group < y->group);
}

void position_add_page(struct source *x, const struct scan_page *page)
{
    const struct coat_scan *s = x->scan;
    struct position *p = &x->scan->position;
    struct cursor_row row = row_of(&page->position);

    for (size_t i = 0;
         PLANTED(POSITION_OF_LAST_PAGE) && i < cursor_count(&p->rows); i++)
        if (row.group && cursor_row_at(&p->rows, i).group == row.group)
            memcpy(p->rows.data + i * sizeof row, &row, sizeof row);
    if (!row.group || x->answered || p->complete)
        return;
    /* A slot may pass through a group between two pages. BEGAN lets the watch
     * notice that. */
    if (!s->tag.size)
        row.count = WATCH_ROW_BEGAN | (page->ownership ? 0 : WATCH_ROW_EMPTY);
    cursor_add(&p->rows, row);
    p->ownership ^= page->ownership;
    p->complete = s->tag.size || (cursor_count(&p->rows) == s->n_sources &&
                                  p->ownership == scan_ownership_all());
    if (!p->complete || s->tag.size)
        return;
    /* A snapshot has one position, in whichever order its pages arrive. */
    qsort(p->rows.data, cursor_count(&p->rows), sizeof row, by_group);
    /* No group starts at the present. */
    cursor_add(&p->rows, (struct cursor_row){0});
}

char *coat_scan_position(const struct coat_scan *s)
{
    const struct position *p = &s->position;

    return p->complete ? cursor_write(p->identity, &p->rows, false) : NULL;
}
