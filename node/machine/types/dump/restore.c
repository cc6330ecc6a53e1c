/* restore.c - RESTORE: a key's value from the format of Redis (proto/rdb/).
 *
 * The option APPEND is our own. It adds the payload's elements to the key, so
 * that a value of any size can arrive in several commands. The key must exist,
 * except from the time EMPTYAT on, when all of its fields have expired. For a
 * document, the key is a string with the start of its text, so that no client
 * sees a part of a document. Large filters use BF.LOADCHUNK instead.
 *
 * Replicas run a call on their event loops, which send no heartbeats meanwhile,
 * and a small payload can stand for a large value. A RESTORE therefore stops
 * with CROSS_GROUP when it outgrows one step: an element takes about 1.5 us,
 * and a MiB 7 ms. The coordinator then runs it on a script thread, and commits
 * the value in chunks (txn/split.c). */
#include "node/machine/calls/assign.h"
#include "node/machine/calls/functions.h"
#include "node/machine/calls/size_error.h"
#include "node/machine/collection/bulk.h"
#include "node/machine/types/bloom/bloom_value.h"
#include "node/machine/types/hash_fields.h"
#include "node/machine/types/json/json_value.h"
#include "node/machine/types/stream/stream.h"
#include "proto/json/doc_parse.h"
#include "proto/old_levels.h"
#include "proto/rdb/rdb_value.h"

struct restoring {
    struct call *c;
    bool replace, absolute, append;
    uint64_t deadline;
    int64_t empty_at; /* time of the EMPTYAT option; 0: never */
    enum rdb_type type;
    uint64_t items, bytes;
    uint64_t largest; /* item; 0 unless the value limit is raised */

    struct collection *k; /* NULL: the payload is only verified */
    struct bulk elements; /* of a hash, set, sorted set or list */
    struct stream_state stream;
    struct slice group, consumer;
    struct buf gathered; /* a document's text, or a filter's bytes */
};

static void too_large(struct call *c)
{
    call_stop(c, c->host->assign_max ? STATUS_TOO_LARGE : STATUS_CROSS_GROUP);
}

static void bad_data(struct call *c, const char *why)
{
    call_error(c, "ERR Bad data format: %s", why);
}

static void unsupported(struct call *c, const char *why)
{
    call_error(c, "ERR the value cannot be restored: %s", why);
}

/* Rejects the payload unless `condition` holds. Does nothing once the command
 * is aborted, for example by a missing record, because reads are then
 * unreliable. */
static void require(struct restoring *r, bool condition, const char *why)
{
    if (!condition && r->c->stop == STATUS_OK)
        bad_data(r->c, why);
}

/* ---- arguments ---- */

/* Parses RESTORE's options. IDLETIME and FREQ are validated, but ignored. */
static bool parse_options(struct restoring *r)
{
    struct call *c = r->c;
    int64_t idle = -1, freq = -1;

    for (uint32_t i = 4; i < c->n && !c->failed; i++) {
        bool more = i + 1 < c->n;

        if (call_is(c, i, "REPLACE") && !r->append) {
            r->replace = true;
        } else if (call_is(c, i, "APPEND") && !r->replace) {
            r->append = true;
        } else if (call_is(c, i, "EMPTYAT") && more && r->append) {
            (void)call_integer_in(c, ++i, 1, INT64_MAX,
                                  "ERR Invalid EMPTYAT value, must be > 0",
                                  &r->empty_at);
        } else if (call_is(c, i, "ABSTTL")) {
            r->absolute = true;
        } else if (call_is(c, i, "IDLETIME") && more && freq < 0) {
            if (call_integer(c, ++i, NULL, &idle) && idle < 0)
                call_error(c, "ERR Invalid IDLETIME value, must be >= 0");
        } else if (call_is(c, i, "FREQ") && more && idle < 0) {
            if (call_integer(c, ++i, NULL, &freq) && (freq < 0 || freq > 255))
                call_error(c, "ERR Invalid FREQ value, must be >= 0 and <= "
                              "255");
        } else {
            call_syntax_error(c);
        }
    }
    return !c->failed;
}

static bool parse_ttl(struct restoring *r)
{
    struct call *c = r->c;
    int64_t ttl;

    if (!call_integer(c, 2, NULL, &ttl))
        return false;
    if (ttl < 0)
        call_error(c, "ERR Invalid TTL value, must be >= 0");
    else if ((uint64_t)ttl > OPERATION_EXPIRE_MAX)
        call_error(c, "ERR invalid expire time in 'restore' command");
    r->deadline = (uint64_t)ttl + (ttl && !r->absolute ? c->clock_ms : 0);
    return !c->failed;
}

/* ---- items ---- */

/* Returns `n`, or `otherwise` if it is out of range: Redis writes -1 for
 * "unknown". */
static int64_t known(uint64_t n, int64_t otherwise)
{
    return n <= OPERATION_EXPIRE_MAX ? (int64_t)n : otherwise;
}

static void put_counters(struct restoring *r, const struct rdb_item *item)
{
    struct stream_state *s = &r->stream;
    stream_id last = MAX_OF(item->id, item->max_deleted);

    require(r, last >= s->last, "the last ID of the stream would decrease");
    s->deleted = MAX_OF(s->deleted, item->max_deleted);
    s->last = last;
    s->added = MAX_OF(s->added, MIN_OF(item->count, (uint64_t)INT64_MAX));
}

/* Restores one item of a stream. With the APPEND option, a group or consumer of
 * an earlier payload may be repeated. */
static void put_stream_item(struct restoring *r, const struct rdb_item *item)
{
    struct stream_state *s = &r->stream;
    bool added;

    switch (item->kind) {
    case RDB_ITEM_ELEMENT:
        require(r, item->id > s->last, "the IDs of a stream are not in order");
        stream_append(s, &(struct stream_entry){item->id, item->value});
        break;
    case RDB_ITEM_STREAM:
        put_counters(r, item);
        break;
    case RDB_ITEM_GROUP:
        r->group = call_keep(r->c, item->name);
        added = stream_put_group(
            s, &(struct stream_group){r->group, item->id,
                                      known(item->count, STREAM_UNKNOWN)});
        require(r, added || r->append, "a consumer group occurs twice");
        break;
    case RDB_ITEM_CONSUMER:
        r->consumer = call_keep(r->c, item->name);
        added = stream_put_consumer(
            s, r->group,
            &(struct stream_consumer){
                r->consumer, known(item->time, 0),
                known(item->active_time, STREAM_UNKNOWN)});
        require(r, added || r->append, "a consumer occurs twice");
        break;
    case RDB_ITEM_PENDING:
        added = stream_put_pending(
            s, r->group,
            &(struct stream_pending){
                item->id, r->consumer, known(item->time, 0),
                MIN_OF(item->count, (uint64_t)INT64_MAX)});
        require(r, added && item->id, "a pending ID is 0-0 or occurs twice");
        break;
    case RDB_ITEM_FILTER:
        break;
    }
}

static void put_string(struct restoring *r, struct slice value)
{
    call_write(r->c, r->c->words[1],
               &(struct held){.present = true, .deadline = r->deadline,
                              .size = (uint32_t)value.size, .body = value});
    call_key_event(r->c, r->c->words[1], KEY_EVENT_RESTORE);
}

static void put_document(struct restoring *r, struct slice text)
{
    struct call *c = r->c;
    const struct json_value v = {.key = c->words[1], .deadline = r->deadline};
    const size_t granted = call_scans(c, 0);
    struct doc_budget budget = json_value_budget(granted);
    struct doc_parsed parsed;
    uint8_t *room;
    struct held h;

    if (r->append && call_read(c, v.key, HELD_WHOLE, &h)) {
        if (h.type != LAYOUT_TYPE_BYTES)
            call_wrong_type(c);
        buf_append(&r->gathered, h.body.data, h.body.size);
        buf_append(&r->gathered, text.data, text.size);
        text = buf_slice(&r->gathered);
    }
    if (call_over(c) || !json_value_fits(c, text.size) ||
        !(room = call_alloc(c, text.size)))
        return;
    parsed = doc_parse(&budget, text, room);
    call_scans(c, granted - budget.left);
    if (!parsed.error)
        json_value_write(c, &v, parsed.value, KEY_EVENT_RESTORE);
    else if (r->append) /* the caller may lack the right to read the string */
        bad_data(c, "invalid JSON");
    else
        call_error(c, "ERR Bad data format: invalid JSON at offset %zu: %s",
                   parsed.at, parsed.error);
}

static void put_filter_item(struct restoring *r, const struct rdb_item *item)
{
    struct bloom_value v;
    struct bloom b;

    if (item->kind != RDB_ITEM_ELEMENT &&
        (bloom_decode(item->value, &b) ||
         bloom_value_refusal(r->c, b.n_layers)))
        return; /* read_value() reports it */
    call_scans(r->c, item->value.size); /* zeros cost no pages */
    if (item->kind == RDB_ITEM_ELEMENT) {
        buf_append(&r->gathered, item->value.data, item->value.size);
    } else if (bloom_value_create(r->c, r->c->words[1], &b, &v)) {
        bloom_value_write(&v, 0, buf_slice(&r->gathered));
        r->k = v.k;
    }
}

static bool has_expired(const struct restoring *r)
{
    return r->deadline && r->deadline <= r->c->clock_ms;
}

/* Counts an item. Returns false if the value now exceeds the size limit. */
static bool count_item(struct restoring *r, const struct rdb_item *item)
{
    const size_t size = item->name.size + item->value.size;
    size_t assign_max = r->c->host->assign_max;

    r->bytes += size;
    r->items++;
    if (assign_max)
        return r->bytes + r->items * ASSIGN_ELEMENT_BYTES <= assign_max;
    /* Count sorted set members, pending IDs and expiring fields twice, because
     * each is also stored in a second index. */
    r->items += r->type == RDB_ZSET || item->kind == RDB_ITEM_PENDING ||
                (r->type == RDB_HASH && item->time);
    if (r->c->host->limit.steps)
        r->largest = MAX_OF(r->largest, (uint64_t)size);
    return r->items <= CALL_RESTORE_STEP_ITEMS &&
           r->bytes - r->largest <= VALUE_BYTES_MAX;
}

static bool put_named(void *arg, const struct element *e)
{
    struct restoring *r = arg;

    require(r, hash_fields_put(r->c, r->k, e), /* for sets, too */
            "a member or field occurs twice");
    return true;
}

static bool put_item(void *arg, const struct rdb_item *item)
{
    struct restoring *r = arg;
    const struct element e = {.name = item->name, .value = item->value,
                              .score = item->score, .deadline = item->time};

    if (!count_item(r, item))
        too_large(r->c);
    else if (has_expired(r))
        return true;
    else if (r->type == RDB_STRING)
        put_string(r, item->value);
    else if (r->type == RDB_STREAM)
        put_stream_item(r, item);
    else if (r->type == RDB_JSON)
        put_document(r, item->value);
    else if (r->type == RDB_BLOOM)
        put_filter_item(r, item);
    else
        bulk_add(&r->elements, &e);
    return !call_aborted(r->c);
}

/* ---- the value ---- */

static bool open_collection(struct restoring *r)
{
    struct call *c = r->c;

    if (r->type != RDB_STREAM)
        r->k = (r->append ? collection_open : collection_create)(
            c, c->words[1], rdb_layout_types[r->type]);
    else if ((r->append ? stream_open : stream_create)(c, c->words[1],
                                                       &r->stream))
        r->k = r->stream.k;
    return r->k;
}

static void read_value(struct restoring *r, struct rdb_parser *p, uint8_t code)
{
    bool ok;

    r->elements =
        (struct bulk){r->k, r->type == RDB_LIST ? BULK_AT_TAIL : BULK_BY_NAME,
                      put_named, r, .copies = true};
    ok = rdb_value_read(p, code, put_item, r);
    bulk_end(&r->elements);
    if (p->work)
        call_scans(r->c, p->work);
    if (p->in.error == rdb_too_large)
        too_large(r->c);
    else if (!ok && p->in.error != rdb_cancelled)
        bad_data(r->c, p->in.error);
    else if (bloom_value_refusal(r->c, p->layers))
        unsupported(r->c, bloom_value_refusal(r->c, p->layers));
    else if (p->unsupported)
        unsupported(r->c, p->unsupported);
    else if (ok && !rdb_at_end(&p->in))
        bad_data(r->c, "more data follows the value");
    else if (ok && !r->items)
        bad_data(r->c, "the collection is empty");
}

static void restore(struct restoring *r, struct rdb_parser *p, bool exists)
{
    struct call *c = r->c;
    uint8_t code = rdb_read_u8(&p->in);
    bool is_collection;

    if (!rdb_code_is_known(code, p->version) && call_allows(c, SINCE_7))
        call_error(c, "ERR Bad data format: value type %u is unknown in RDB "
                      "version %u", code, p->version);
    /* Replicas below feature level 7 know no code above RDB_CODE_ARRAY. Unless
     * the payload's RDB version defines such a code, treat it as unknown, so
     * that it fails here as it does there. */
    r->type = code <= RDB_CODE_ARRAY || rdb_code_is_known(code, p->version)
                  ? rdb_value_type(p, code)
                  : RDB_OTHER;
    if (code == RDB_CODE_MODULE && r->type != RDB_OTHER &&
        !call_allows(c, LEVEL_OF_DOCUMENTS)) {
        p->no_modules = true;
        r->type = RDB_OTHER;
    }
    if (r->type == RDB_JSON && !(p->work_max = call_scans(c, 0)))
        return;
    is_collection = r->type != RDB_STRING && r->type != RDB_OTHER &&
                    code != RDB_CODE_MODULE;
    if (r->append && r->type == RDB_BLOOM)
        call_error(c, "ERR RESTORE APPEND cannot extend a Bloom filter: use "
                      "BF.LOADCHUNK");
    if (r->append && r->type == RDB_STRING)
        call_error(c, "ERR RESTORE APPEND needs the payload of a collection");
    if (r->append && !exists && !has_expired(r) &&
        (!r->empty_at || (uint64_t)r->empty_at > c->clock_ms))
        call_error(c, "ERR no such key");
    if (c->failed || (is_collection && !has_expired(r) && !open_collection(r)))
        return;
    read_value(r, p, code);
    if (call_over(c))
        return;
    if (r->k)
        collection_set_deadline(r->k, r->deadline);
    if (r->stream.k) {
        stream_end(&r->stream, KEY_EVENT_RESTORE);
    } else if (r->k) {
        collection_end(r->k, KEY_EVENT_RESTORE);
    } else if (has_expired(r) && exists) {
        call_remove(c, c->words[1]);
        call_key_event(c, c->words[1], KEY_EVENT_DEL);
    }
    answer_ok(c->out);
}

#define WRONG_FOOTER "ERR DUMP payload version or checksum are wrong"

static bool open_payload(struct call *c, struct slice *body, unsigned *version)
{
    struct slice payload = c->words[3];

    if (rdb_payload_open(payload, body, version) &&
        (!rdb_payload_needs_level_7(payload) || call_allows(c, SINCE_7)))
        return true;
    if (rdb_payload_is_too_new(payload) && call_allows(c, SINCE_7))
        call_error(c, WRONG_FOOTER ": RDB version %u is unknown", *version);
    else
        call_error(c, WRONG_FOOTER);
    return false;
}

void call_key_restore(struct call *c)
{
    struct restoring r = {.c = c};
    struct rdb_parser p = {0};
    struct slice body;
    struct held h;

    if (!parse_options(&r))
        return;
    if (call_read(c, c->words[1], 0, &h) && !r.replace && !r.append)
        call_error(c, "BUSYKEY Target key name already exists.");
    if (call_over(c) || !parse_ttl(&r) || !open_payload(c, &body, &p.version))
        return;
    p.in = rdb_in_of(body);
    if (size_error_advises(c))
        p.value_max = value_limit_bytes(c->host->limit);
    /* Limit decompression to the largest value plus room for RDB's framing. */
    p.in.expand_budget =
        value_limit_bytes(c->host->limit) +
        MAX_OF(c->host->assign_max, (size_t)VALUE_BYTES_MAX);
    restore(&r, &p, h.present);
    rdb_parser_release(&p);
    buf_release(&r.gathered);
}
