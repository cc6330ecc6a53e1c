/* round.c - see round.h. */
#include "proto/op/round.h"

#include <assert.h>

#include "proto/call/call_check.h"
#include "proto/call/calls.h"
#include "proto/call/eval.h"
#include "proto/op/flushdb.h"
#include "proto/op/guard.h"
#include "proto/slot.h"

/* The store key format, repeated from node/store/layout.h. */
enum {
    DATA = 'd',
    FENCE = 'f',
    PAGE = 't',
    PREFIX_BYTES = 5,
    PAGE_BYTES = 17,
    TOKEN_BYTES = 8,
};

void round_id_encode(struct round_id id, struct buf *out)
{
    buf_u64(out, id.number);
    buf_u64(out, id.random);
}

struct round_id round_id_read(struct reader *r)
{
    struct round_id id;

    id.number = reader_u64(r);
    id.random = reader_u64(r);
    return id;
}

static struct slice rest_of(struct reader *r)
{
    return reader_bytes(r, reader_left(r));
}

static void sized(struct slice bytes, struct buf *out)
{
    buf_u32(out, (uint32_t)bytes.size);
    buf_append(out, bytes.data, bytes.size);
}

/* ---- routing ---- */

uint16_t round_slot(uint32_t keyspace)
{
    return slot_in(keyspace | KEYSPACE_TOGETHER, slice_str(""));
}

struct spread {
    const uint32_t *owner;
    uint32_t keyspace, group;
};

static bool is_with_others(void *arg, struct slice key)
{
    struct spread *x = arg;
    uint32_t group = x->owner[slot_in(x->keyspace, key)];

    if (!x->group)
        x->group = group;
    return group == x->group;
}

bool round_is_needed(const uint32_t *owner, uint32_t keyspace,
                     const struct operation *o)
{
    struct spread x = {owner, keyspace, 0};

    return transaction_has_calls(o) ||
           (!keyspace_is_together(keyspace) &&
            !operation_keys(o, is_with_others, &x));
}

bool round_supports(const struct operation *o)
{
    return operation_kind(o->op)->flags & OPERATION_ANY_GROUP &&
           o->op != OP_DELETE && !(o->flags & OPERATION_STALE) &&
           !eval_is_for_store(o);
}

/* ---- LOCK ---- */

void lock_request_begin(struct round_id round, enum lock_mode mode,
                        struct buf *out)
{
    round_id_encode(round, out);
    buf_u8(out, (uint8_t)mode);
}

void lock_item_encode(const struct lock_item *item, struct buf *out)
{
    buf_u32(out, item->want);
    buf_u32(out, (uint32_t)item->name.size);
    buf_append(out, item->name.data, item->name.size);
}

static bool has_number(enum lock_name kind)
{
    return kind == LOCK_RANGE || kind == LOCK_COUNT;
}

void lock_list_encode(const struct lock_list *list, struct buf *name)
{
    buf_u8(name, (uint8_t)list->kind);
    buf_u32(name, list->group);
    sized(list->prefix, name);
    if (list->kind == LOCK_MATCHES || has_number(list->kind))
        sized(list->pattern, name);
    if (has_number(list->kind))
        buf_u64(name, list->number);
    buf_append(name, list->from.data, list->from.size);
}

struct lock_list lock_list_of(struct slice name)
{
    struct reader r = reader_of(name);
    struct lock_list list = {.kind = reader_u8(&r)};

    list.group = reader_u32(&r);
    list.prefix = reader_bytes(&r, reader_u32(&r));
    if (list.kind == LOCK_MATCHES || has_number(list.kind))
        list.pattern = reader_bytes(&r, reader_u32(&r));
    if (has_number(list.kind))
        list.number = reader_u64(&r);
    list.from = rest_of(&r);
    return r.failed ? (struct lock_list){0} : list;
}

static bool name_fits(struct slice name)
{
    struct reader r = reader_of(name);

    switch (reader_u8(&r)) {
    case DATA:
    case FENCE:
        return name.size >= PREFIX_BYTES &&
               name.size <= PREFIX_BYTES + KEY_BYTES_MAX;
    case PAGE:
        return name.size == PAGE_BYTES;
    case LOCK_ABSENCE:
    case LOCK_ABSENCE_BROKEN:
        return name.size > 1 + TOKEN_BYTES + PREFIX_BYTES &&
               name.size <= 1 + TOKEN_BYTES + PREFIX_BYTES + KEY_BYTES_MAX &&
               name.data[1 + TOKEN_BYTES] == DATA;
    case LOCK_LIST:
    case LOCK_HINTS:
    case LOCK_MATCHES:
    case LOCK_RANGE:
    case LOCK_COUNT:
        name = lock_list_of(name).prefix;
        return name.size >= PREFIX_BYTES && name.data[0] == DATA;
    default:
        return false;
    }
}

bool lock_item_read(struct reader *r, struct lock_item *out)
{
    if (!reader_left(r))
        return false;
    out->want = reader_u32(r);
    out->name = reader_bytes(r, reader_u32(r));
    r->failed |= !name_fits(out->name);
    return !r->failed;
}

enum status lock_request_decode(struct slice value, struct lock_request *out)
{
    struct reader r = reader_of(value);
    struct lock_item item;

    out->round = round_id_read(&r);
    out->mode = reader_u8(&r);
    r.failed |= out->mode > LOCK_PEEK;
    out->items = slice_of(r.at, reader_left(&r));
    while (!r.failed && lock_item_read(&r, &item))
        continue;
    return r.failed || !out->round.number ? STATUS_BAD_MESSAGE : STATUS_OK;
}

bool lock_item_key(const struct lock_item *item, struct slice *key)
{
    uint8_t kind = item->name.data[0];
    size_t at = PREFIX_BYTES;

    if (kind == PAGE || lock_name_is_list(item->name))
        return false;
    if (kind != DATA && kind != FENCE)
        at += 1 + TOKEN_BYTES;
    *key = slice_of(item->name.data + at, item->name.size - at);
    return true;
}

void lock_record_encode(const struct lock_record *record, struct buf *out)
{
    buf_u8(out, (uint8_t)record->state);
    if (record->state != LOCK_PRESENT)
        return;
    buf_u32(out, record->size);
    buf_u32(out, (uint32_t)record->bytes.size);
    buf_append(out, record->bytes.data, record->bytes.size);
}

bool lock_record_read(struct reader *r, struct lock_record *out)
{
    *out = (struct lock_record){.state = reader_u8(r)};
    if (out->state == LOCK_PRESENT) {
        out->size = reader_u32(r);
        out->bytes = reader_bytes(r, reader_u32(r));
    }
    r->failed |= out->state > LOCK_ELSEWHERE || out->bytes.size > out->size;
    return !r->failed;
}

enum { LOCK_CUT = 'C', LOCK_CUT_BYTES = 9 }; /* in place of a record */

void lock_cut_encode(uint64_t cut, struct buf *out)
{
    if (!cut)
        return;
    buf_u8(out, LOCK_CUT);
    buf_u64(out, cut);
}

uint64_t lock_cut_take(struct slice *records)
{
    const uint8_t *at = records->data;

    if (records->size < LOCK_CUT_BYTES || at[0] != LOCK_CUT)
        return 0;
    *records = slice_of(at + LOCK_CUT_BYTES, records->size - LOCK_CUT_BYTES);
    return get_u64(at + 1);
}

void lock_grant_encode(const struct lock_grant *g, struct operation_reply *out)
{
    out->clock = g->clock_ms;
    out->version = g->keys_left;
    out->expire_at = g->bytes_left;
    out->argument = g->slots | (uint64_t)g->disk_full << 32 |
                    (uint64_t)g->overdrawn << 33;
}

struct lock_grant lock_grant_of(const struct operation_reply *r)
{
    return (struct lock_grant){.clock_ms = r->clock,
                               .slots = (uint32_t)r->argument,
                               .disk_full = r->argument >> 32 & 1,
                               .overdrawn = r->argument >> 33 & 1,
                               .keys_left = r->version,
                               .bytes_left = r->expire_at};
}

/* ---- PREPARE, COMMIT, DECIDE ---- */

void prepare_encode(struct round_id round, const struct slot_set *slots,
                    struct buf *out)
{
    round_id_encode(round, out);
    slot_set_encode(slots, out);
}

enum status prepare_decode(struct slice value, struct round_id *round,
                           struct slot_set *slots)
{
    struct reader r = reader_of(value);

    *round = round_id_read(&r);
    return r.failed || !round->number ? STATUS_BAD_MESSAGE
                                      : slot_set_decode(rest_of(&r), slots);
}

#define COMMIT_HAS_CUT (UINT64_C(1) << 63)
#define COMMIT_LEVEL_9 (UINT64_C(1) << 62)
#define COMMIT_LEVEL_11 (UINT64_C(1) << 61)

void commit_encode(const struct commit *c, struct buf *out)
{
    round_id_encode(c->round, out);
    buf_u64(out, c->clock_ms | (c->cut ? COMMIT_HAS_CUT : 0) |
                     (c->level_9 ? COMMIT_LEVEL_9 : 0) |
                     (c->level_11 ? COMMIT_LEVEL_11 : 0));
    buf_u32(out, c->chunk);
    buf_u32(out, c->chunks);
    if (c->cut)
        buf_u64(out, c->cut);
    buf_append(out, c->operations.data, c->operations.size);
}

enum status commit_decode(struct slice value, struct commit *out)
{
    struct reader r = reader_of(value);

    out->round = round_id_read(&r);
    out->clock_ms = reader_u64(&r);
    out->chunk = reader_u32(&r);
    out->chunks = reader_u32(&r);
    out->cut = out->clock_ms & COMMIT_HAS_CUT ? reader_u64(&r) : 0;
    out->level_9 = out->clock_ms & COMMIT_LEVEL_9;
    out->level_11 = out->clock_ms & COMMIT_LEVEL_11;
    out->clock_ms &= ~(COMMIT_HAS_CUT | COMMIT_LEVEL_9 | COMMIT_LEVEL_11);
    out->operations = rest_of(&r);
    return r.failed || !out->round.number ||
                   out->chunk >= MAX_OF(out->chunks, 1u) ||
                   out->clock_ms > OPERATION_EXPIRE_MAX
               ? STATUS_BAD_MESSAGE
               : STATUS_OK;
}

static bool keeps_reply(const struct operation *o)
{
    struct operation_reply reply;

    return o->op == OP_GET && o->flags == OPERATION_ONCE && once_of(o) &&
           slice_equal(o->key, once_name(once_of(o))) &&
           operation_reply_decode(o->value, &reply) == STATUS_OK;
}

enum status commit_check(const struct operation *o, const char **why)
{
    struct operation inside;
    struct commit c;
    enum status st = commit_decode(o->value, &c);
    struct reader r = reader_of(c.operations);

    *why = "a malformed commit";
    while (st == STATUS_OK && reader_left(&r)) {
        st = operation_decode(&r, &inside);
        if (st == STATUS_OK && inside.op == OP_CALL && !inside.flags)
            st = call_check_logged(&inside, why);
        else if (st == STATUS_OK &&
                 (flushdb_kind_of(&inside) || commit_mark_of(&inside) ||
                  commit_has_step(&inside) ||
                  (c.level_11 && keeps_reply(&inside))))
            continue;
        else if (inside.op != OP_GET || inside.flags != OPERATION_IF_FENCE ||
                 !inside.key.size)
            st = STATUS_BAD_MESSAGE;
    }
    return st;
}

void decision_encode(const struct decision *d, struct buf *out)
{
    assert(d->header.size == COMMIT_HEADER_BYTES);
    buf_u16(out, (uint16_t)d->key.size);
    buf_append(out, d->key.data, d->key.size);
    buf_append(out, d->header.data, d->header.size);
    sized(d->segments, out);
}

bool decision_read(struct reader *r, struct decision *out)
{
    if (!reader_left(r))
        return false;
    out->key = reader_bytes(r, reader_u16(r));
    out->header = reader_bytes(r, COMMIT_HEADER_BYTES);
    out->segments = reader_bytes(r, reader_u32(r));
    r->failed |= !out->key.size;
    return !r->failed;
}

bool segment_read(struct reader *r, uint16_t *place, struct slice *operations)
{
    if (!reader_left(r))
        return false;
    *place = reader_u16(r);
    *operations = reader_bytes(r, reader_u32(r));
    return !r->failed;
}

void segments_join(struct slice segments, unsigned count, struct buf *out)
{
    struct reader r = reader_of(segments);
    struct slice operations;
    uint16_t place;

    while (segment_read(&r, &place, &operations) && place < count)
        buf_append(out, operations.data, operations.size);
}

/* ---- marks and receipts ---- */

uint64_t commit_last_mark(struct slice operations)
{
    struct reader r = reader_of(operations);
    struct operation o;
    uint64_t last = 0;

    while (reader_left(&r) && operation_decode(&r, &o) == STATUS_OK)
        if (commit_mark_of(&o))
            last = o.argument;
    return last;
}

struct slice receipt_key(uint64_t random, uint64_t mark,
                         uint8_t room[RECEIPT_KEY_BYTES])
{
    const struct version_mark m = version_mark_decode(mark);

    room[0] = '{';
    slot_tag(m.slot, room + 1);
    room[3] = '}';
    room[4] = 'v';
    put_u64(room + 5, random);
    put_u16(room + 13, m.segment);
    return slice_of(room, RECEIPT_KEY_BYTES);
}

bool receipt_is_key(struct slice key)
{
    return key.size == RECEIPT_KEY_BYTES && !memcmp(key.data + 3, "}v", 2);
}
