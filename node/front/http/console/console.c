/* console.c - see console.h. */
#include "node/front/http/console/console.h"

#include <stdlib.h>

#include "node/front/authorize.h"
#include "node/front/http/console/collector.h"
#include "node/front/http/console/map_json.h"
#include "node/front/http/server.h"
#include "proto/slot.h"

enum { DIGITS_MAX = 18 };

/* Checks for `right`, or just for a login if it is 0. On failure, sends the
 * error response and returns false. */
static bool allows(struct exchange *x, unsigned right, const char *what)
{
    const char *why = NULL;
    enum status st = authorize_allows(exchange_login(x), right, what, &why);

    if (st != STATUS_OK)
        exchange_fail(x, st, why);
    return st == STATUS_OK;
}

/* ---- documents from the collector ---- */

struct pending {
    struct collector_request request;
    struct exchange *x;
};

static void on_cancel(void *user)
{
    struct pending *p = user;

    collector_cancel(&p->request);
    free(p);
}

/* Sends the collected document. Checks the user's right again, because it may
 * have been revoked during the wait. */
static void on_document(struct collector_request *q, const struct blob *text)
{
    struct pending *p = CONTAINER_OF(q, struct pending, request);

    if (!text)
        exchange_fail(p->x, STATUS_UNAVAILABLE, "this node is stopping");
    else if (allows(p->x, RIGHT_OPERATE, "STATUS"))
        exchange_json(p->x, 200, blob_slice(text));
    free(p);
}

static void serve_document(struct exchange *x, struct collector_request q)
{
    static const struct exchange_events events = {.cancel = on_cancel};
    struct pending *p;

    if (!allows(x, RIGHT_OPERATE, "STATUS"))
        return;
    p = xmalloc(sizeof *p);
    p->x = x;
    p->request = q;
    p->request.done = on_document;
    p->request.viewer = exchange_login(x);
    exchange_defer(x, &events, p);
    collector_submit(server_of(exchange_loop(x))->collector, &p->request);
}

void console_status(struct exchange *x, const struct http_request *r UNUSED)
{
    serve_document(x, (struct collector_request){.document = DOCUMENT_STATUS});
}

void console_cluster(struct exchange *x, const struct http_request *r UNUSED)
{
    serve_document(x, (struct collector_request){.document = DOCUMENT_CLUSTER});
}

void console_slow(struct exchange *x, const struct http_request *r UNUSED)
{
    serve_document(x, (struct collector_request){.document = DOCUMENT_SLOW});
}

void console_doctor(struct exchange *x, const struct http_request *r UNUSED)
{
    serve_document(x, (struct collector_request){.document = DOCUMENT_DOCTOR});
}

/* Returns false if the parameter is present, and is not a number. */
static bool read_number(const struct http_request *r, const char *name,
                        uint64_t *n)
{
    struct slice text;

    if (!http_parameter(r, name, &text))
        return true;
    for (size_t i = 0; i < text.size; i++) {
        if (i == DIGITS_MAX || text.data[i] < '0' || text.data[i] > '9')
            return false;
        *n = *n * 10 + (unsigned)(text.data[i] - '0');
    }
    return true;
}

void console_top(struct exchange *x, const struct http_request *r UNUSED)
{
    serve_document(x, (struct collector_request){.document = DOCUMENT_TOP});
}

void console_series(struct exchange *x, const struct http_request *r)
{
    struct slice step;
    bool has_step = http_parameter(r, "step", &step);
    struct collector_request q = {
        .document = has_step ? DOCUMENT_MINUTES : DOCUMENT_SERIES};

    if (!read_number(r, "after", &q.after_ms))
        exchange_fail(x, STATUS_INVALID,
                      "after must be a Unix time in milliseconds");
    else if (!read_number(r, "node", &q.node))
        exchange_fail(x, STATUS_INVALID, "node must be a node's number");
    else if (has_step && !slice_equal(step, slice_str("minute")))
        exchange_fail(x, STATUS_INVALID, "step must be minute, or absent");
    else
        serve_document(x, q);
}

/* ---- from this loop's copies of the map and the users ---- */

static void respond(struct exchange *x, json_t *j)
{
    struct blob *text = document_text(j);

    exchange_json(x, 200, blob_slice(text));
    blob_unref(text);
}

/* Checks `right` and returns the map, or sends an error and returns NULL. */
static const struct cluster_map *map_for(struct exchange *x, unsigned right)
{
    const struct loop *l = exchange_loop(x);

    if (!allows(x, right, "MAP"))
        return NULL;
    if (l->shard)
        return shard_map(l->shard);
    exchange_fail(x, STATUS_NOT_INITIALISED, NULL);
    return NULL;
}

static void locate(struct exchange *x, const struct cluster_map *map,
                   struct slice keyspace, struct slice key)
{
    const struct map_keyspace *k = map_keyspace_named(map, keyspace);
    int slot;

    if (!k) {
        exchange_fail(x, STATUS_NOT_FOUND, "there is no such keyspace");
        return;
    }
    slot = slot_in(k->id, key);
    respond(x,
            json_pack("{si si}", "slot", slot, "group", (int)map->owner[slot]));
}

void console_slots(struct exchange *x, const struct http_request *r)
{
    const struct cluster_map *map = map_for(x, RIGHT_OPERATE);
    struct buf key = {0}, keyspace = {0};
    struct slice text;

    if (!map)
        return;
    if (!http_parameter(r, "key", &text))
        respond(x, map_json_slots(map));
    else if (!http_decode(text, true, &key) ||
             (http_parameter(r, "keyspace", &text) &&
              !http_decode(text, true, &keyspace)))
        exchange_fail(x, STATUS_INVALID, "the query has a malformed % escape");
    else if (!key.size)
        exchange_fail(x, STATUS_INVALID, "the key is empty");
    else
        locate(x, map, buf_slice(&keyspace), buf_slice(&key));
    buf_release(&key);
    buf_release(&keyspace);
}

void console_users(struct exchange *x, const struct http_request *r UNUSED)
{
    const struct operation reading = {.op = OP_ACCESS_READ};
    const struct cluster_map *map = map_for(x, 0);
    const char *why = NULL;
    enum status st;
    enum lack lack;

    if (!map)
        return;
    lack =
        rights_lack_for(exchange_login(x)->who, RIGHTS_NO_KEYSPACE, &reading);
    if (lack) {
        st = authorize_deny(exchange_login(x), lack, "ACCESS_READ", &why);
        exchange_fail(x, st, why);
        return;
    }
    respond(x, map_json_users(map, rights_access(exchange_loop(x)->rights)));
}

void console_keyspaces(struct exchange *x, const struct http_request *r UNUSED)
{
    const struct cluster_map *map = map_for(x, 0);

    if (map)
        respond(x, map_json_keyspaces(map, exchange_login(x)->who));
}
