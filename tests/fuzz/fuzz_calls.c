/* fuzz_calls.c - fuzzes Redis commands on a few keys, and on damaged records.
 *
 * Each step of the input runs a command, fills a key or corrupts a byte. Every
 * command must end with one complete reply or a status. Until data is
 * corrupted, two mock stores must give equal replies, although one simulates
 * cache misses, and all collections must stay valid. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/machine/calls/functions.h"
#include "node/machine/collection/collection.h"
#include "proto/rdb/rdb_io.h"
#include "tests/unit/node/machine/calls/mock_host.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { KEYS = 4, WORDS_MAX = 16, STEPS_MAX = 64, LONG_MAX_BYTES = 5000 };

static const char *const vocabulary[] = {
    "a", "b", "c", "d", /* the keys */
    "0", "1", "2", "3", "-1", "-2", "7", "100", "-100", "129", "1500", "-1500",
    "9223372036854775807", "-9223372036854775808", "1.5", "-0", "1e308", "inf",
    "-inf", "nan", "(1", "[1", "+", "-", "*", "$", "~", "=", "", "#", "1-1",
    "5-*", "*->1", "LEFT", "RIGHT", "BEFORE", "AFTER", "COUNT", "MATCH", "RANK",
    "MAXLEN", "MINID", "LIMIT", "WITHVALUES", "WITHSCORES", "NX", "XX", "GT",
    "LT", "CH", "INCR", "BYSCORE", "BYLEX", "REV", "MIN", "MAX", "SUM",
    "WEIGHTS", "AGGREGATE", "STREAMS", "BLOCK", "NOMKSTREAM", "BY", "GET",
    ">", "GROUP", "NOACK", "CREATE", "MKSTREAM", "SETID", "DESTROY", "IDLE",
    "CREATECONSUMER", "DELCONSUMER", "FORCE", "JUSTID", "STREAM", "FULL",
    "GROUPS", "CONSUMERS", "EXPORT", "IMPORT", "pending", "ENTRIESADDED",
    "STORE", "ALPHA", "DESC", "REPLACE", "EX", "PXAT", "KEEPTTL", "PERSIST",
    "ABSTTL", "IDLETIME", "FREQ", "APPEND", "EMPTYAT",
    "FIELDS", "FNX", "FXX", "PX", "EXAT",
    "IFEQ", "WITHSCORE", "BYTE", "AND", "NOT", "SET", "INCRBY", "OVERFLOW",
    "SAT", "FAIL", "u8", "i64", "#1", "m", "km", "180", "FROMMEMBER",
    "FROMLONLAT", "BYRADIUS", "BYBOX", "BYPOLYGON", "ANY", "STOREDIST",
    "WITHDIST", "WITHHASH", "WITHCOORD",
    "KEEPREF", "DELREF", "ACKED", "IDS", "DIFF", "DIFF1", "ANDOR", "ONE",
    "ENCODING", "IDX", "LEN", "BIT", "IFNE", "IFDEQ", "IFDNE", "BYINT",
    "BYFLOAT", "LBOUND", "UBOUND", "SATURATE", "ENX", "9555e8555c62dcfd"};

static struct slice long_word(size_t size)
{
    static uint8_t ones[LONG_MAX_BYTES];

    if (!ones[0])
        memset(ones, '1', sizeof ones);
    return slice_of(ones, MIN_OF(size, sizeof ones));
}

static struct slice any_word(struct reader *r)
{
    uint8_t how = reader_u8(r);

    if (how >= 248)
        return reader_bytes(r, reader_u8(r) % 16);
    if (how >= 240)
        return long_word((size_t)reader_u8(r) * 20);
    how %= how < 160 ? ARRAY_LEN(vocabulary) : 12;
    return slice_str(vocabulary[how]);
}

/* Returns arbitrary bytes with the checksum that RESTORE requires. */
static struct slice any_payload(struct reader *r)
{
    static struct buf payload;
    struct slice body = reader_bytes(r, reader_u8(r));

    buf_clear(&payload);
    buf_reserve(&payload, 1);
    buf_append(&payload, body.data, body.size);
    rdb_payload_finish(&payload, 0, RDB_VERSION_REDIS_MAX);
    return buf_slice(&payload);
}

static void call(struct mock_host *const s[2], struct reader *r)
{
    struct slice words[WORDS_MAX];
    struct call_words w = {.kind = call_kind(reader_u8(r) % CALL_NEXT),
                           .words = words};
    uint8_t how = reader_u8(r);
    enum status st;

    if (!w.kind || !call_function_of(w.kind->number))
        return;
    w.n = (uint32_t)(w.kind->arity > 0 ? w.kind->arity
                                       : -w.kind->arity + how / KEYS % 6);
    words[0] = slice_str(w.kind->name);
    for (uint32_t i = 1; i < w.n; i++)
        words[i] = (int)i == w.kind->first ? slice_str(vocabulary[how % KEYS])
                                           : any_word(r);
    /* This internal command stores raw elements, which may be invalid, so the
     * store counts as damaged from here on. */
    if (w.kind->number == CALL_ASSIGN) {
        words[2] = reader_bytes(r, reader_u8(r));
        words[3] = reader_bytes(r, reader_u8(r));
        s[0]->damaged = true;
    }
    if (w.kind->number == CALL_RESTORE)
        words[3] = any_payload(r);
    st = mock_run(s[0], &w);
    assert(st == STATUS_OK || st == STATUS_NOT_MET
               ? answer_is_whole(buf_slice(&s[0]->answer))
               : st == STATUS_TOO_LARGE || s[0]->damaged ||
                     (st == STATUS_CROSS_GROUP && call_is_restore(w.kind)));
    if (s[0]->damaged)
        return;
    if (mock_run(s[1], &w) != st)
        abort();
    assert(slice_equal(buf_slice(&s[0]->answer), buf_slice(&s[1]->answer)));
}

/* A prebuilt collection that inputs copy, because building it costs four times
 * as much as the rest of a run. */
struct model {
    enum layout_type type;
    unsigned n, size;
    struct mock_host *mock_host; /* holds the collection under the key "" */
};

enum { MODEL_TYPES = 4, MODEL_COUNTS = 32, TIED_MEMBERS = 24 };
static struct model models[2 * MODEL_TYPES * MODEL_COUNTS];

/* Builds a hash, set, sorted set or list. Streams need IDs, and are left
 * out. */
static void fill(struct call *c, void *arg)
{
    const struct model *f = arg;
    struct collection *k = collection_create(c, slice_str(""), f->type);
    char name[12];

    for (unsigned i = 0; i < f->n; i++) {
        struct element e = {.value = long_word(i % 8 ? i % 5 : f->size),
                            .score = i % 50};
        e.name = slice_of(name, (size_t)snprintf(name, sizeof name, "%u", i));
        /* Add long members with equal scores, which fuzzed commands can also
         * name. */
        if (f->type == LAYOUT_TYPE_ZSET && f->size > CELL_INLINE_MAX &&
            i < TIED_MEMBERS)
            e = (struct element){long_word(4000 + (size_t)20 * i), .score = 1};
        if (f->type == LAYOUT_TYPE_LIST)
            collection_insert(k, i, e.value);
        else
            collection_put(k, &e);
    }
    collection_end(k, KEY_EVENT_NONE);
}

static void make_models(void)
{
    for (unsigned i = 0; i < ARRAY_LEN(models); i++) {
        unsigned kind = i / MODEL_COUNTS, root = 1 + i % MODEL_COUNTS;
        struct model *m = &models[i];
        *m = (struct model){LAYOUT_TYPE_HASH + kind % MODEL_TYPES,
                            (root * root + 1) / 2,
                            kind < MODEL_TYPES ? 20 : 1100, mock_new()};
        m->mock_host->quick = true;
        m->mock_host->chance = i;
        if (mock_do(m->mock_host, fill, m) != STATUS_OK)
            abort();
    }
}

struct copying {
    struct mock_host *from;
    struct slice key;
};

static void copy_pages(struct call *c, const struct copying *x, uint8_t *body)
{
    uint64_t tree;

    if (c->host->new_tree(c, x->key, &tree) != STATUS_OK)
        abort();
    put_u64(body, tree);
    for (size_t i = 0; i < x->from->n; i++) {
        const struct mock_record *r = x->from->all[i];
        uint8_t *at;
        if (!r->tree || !r->now.data)
            continue;
        if (c->host->page_write(c, tree, r->page, r->now.size, 0, &at))
            abort();
        memcpy(at, r->now.data, r->now.size);
    }
}

static void copy(struct call *c, void *arg)
{
    const struct copying *x = arg;
    const struct mock_value *v = &mock_key(x->from, slice_str(""))->now;
    uint8_t body[4096];

    assert(v->size <= sizeof body);
    memcpy(body, v->data, v->size);
    if (v->flags & LAYOUT_TREE)
        copy_pages(c, x, body);
    call_write(c, x->key, &(struct held){.type = v->type, .flags = v->flags,
                                         .body = slice_of(body, v->size)});
}

static void fill_both(struct mock_host *const s[2], struct reader *r)
{
    uint8_t how = reader_u8(r);
    struct copying x = {models[reader_u8(r) % ARRAY_LEN(models)].mock_host,
                        slice_str(vocabulary[how % KEYS])};

    for (int i = 0; i < 2; i++)
        if (mock_do(s[i], copy, &x) != STATUS_OK)
            abort();
}

static void damage(struct mock_host *s, struct reader *r)
{
    uint16_t which = reader_u16(r), at = reader_u16(r);
    uint8_t byte = reader_u8(r);
    struct mock_value *v =
        which & 1 || !s->n
            ? &mock_key(s, slice_str(vocabulary[which / 2 % KEYS]))->now
            : &s->all[which / 4 % s->n]->now;

    if (!s->damaged)
        mock_check(s);
    s->damaged = true;
    s->uncached = which & 2 ? 30 : 0;
    /* Corrupt one byte; half of the time, within the first 64 (the header). */
    if (v->data && v->size)
        v->data[at / 2 % (at & 1 ? MIN_OF(v->size, 64) : v->size)] = byte;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct mock_host *const s[2] = {mock_new(), mock_new()};
    struct reader r = reader_of(slice_of(data, size));

    if (!models[0].mock_host)
        make_models();
    s[1]->uncached = 50;
    for (int i = 0, fills = 0; i < STEPS_MAX && reader_left(&r); i++) {
        uint8_t step = reader_u8(&r);
        if (step < 16 && fills++ < KEYS)
            fill_both(s, &r);
        else if (step >= 248)
            damage(s[0], &r);
        else
            call(s, &r);
    }
    if (!s[0]->damaged)
        mock_check(s[0]);
    mock_check(s[1]);
    mock_free(s[0]);
    mock_free(s[1]);
    return 0;
}
