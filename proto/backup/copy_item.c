/* copy_item.c - see copy_item.h. */
#include "proto/backup/copy_item.h"

#include "proto/backup/page_bits.h"
#include "proto/call/eval.h"
#include "proto/limits.h"
#include "proto/op/round.h"
#include "proto/op/sparse_string.h"
#include "proto/op/value_type.h"
#include "proto/rdb/bloom.h"
#include "proto/slot.h"
#include "proto/value_limit.h"

enum { DATA = 'd', FENCE = 'f', KEYSPACE = 'k', NEXT_TREE = 'n', TREE = 't' };
enum { USER_KEY_AT = 5 };

void copy_item_append(const struct copy_item *i, struct buf *out)
{
    buf_u32(out, (uint32_t)i->kind);
    buf_u32(out, i->mark);
    buf_u32(out, (uint32_t)i->key.size);
    buf_u32(out, (uint32_t)i->value.size);
    buf_append(out, i->key.data, i->key.size);
    buf_append(out, i->value.data, i->value.size);
}

enum status copy_item_read(struct reader *r, struct copy_item *out)
{
    uint32_t kind = reader_u32(r), key, value;

    out->mark = reader_u32(r);
    key = reader_u32(r);
    value = reader_u32(r);
    out->key = reader_bytes(r, key);
    out->value = reader_bytes(r, value);
    if (r->failed || !out->key.size)
        return STATUS_CORRUPT;
    if (!kind || kind > COPY_KIND_LAST)
        return STATUS_WRONG_VERSION;
    out->kind = kind;
    if (kind == COPY_BITS &&
        (key != COPY_PAGE_KEY_BYTES || out->key.data[0] != TREE ||
         value < COPY_PAGE_SLOT_BYTES || !page_bits_end(copy_item_page(out))))
        return STATUS_CORRUPT;
    return kind != COPY_FLUSH || key == COPY_FLUSH_KEY_BYTES ? STATUS_OK
                                                             : STATUS_CORRUPT;
}

void copy_position_after(const struct copy_item *i, struct buf *at)
{
    buf_clear(at);
    put_be32(buf_grow(at, 4), i->mark);
    buf_append(at, i->key.data, i->key.size);
}

static bool is_record(const struct copy_item *i)
{
    return i->kind == COPY_RECORD || i->kind == COPY_GONE ||
           i->kind == COPY_SAME || i->kind == COPY_BITS;
}

static bool has_slot(const struct copy_item *i)
{
    return is_record(i) && (i->key.data[0] == DATA || i->key.data[0] == FENCE);
}

bool copy_item_is_tree(const struct copy_item *i)
{
    return is_record(i) && i->key.data[0] == TREE;
}

static enum status owner_of_tree(const struct copy_item *i, uint16_t *slot,
                                 uint32_t *keyspace)
{
    struct slice v = i->value;

    if ((i->key.size != COPY_TREE_KEY_BYTES &&
         i->key.size != COPY_PAGE_KEY_BYTES) || v.size < COPY_PAGE_SLOT_BYTES)
        return STATUS_CORRUPT;
    *keyspace = get_be32(i->key.data + 1);
    if (i->key.size == COPY_TREE_KEY_BYTES) {
        *slot = slot_in(*keyspace, slice_of(v.data + 1, v.size - 1));
        return STATUS_OK;
    }
    if ((i->kind != COPY_RECORD && i->kind != COPY_BITS) ||
        get_u16(v.data) >= SLOT_COUNT)
        return STATUS_CORRUPT;
    *slot = get_u16(v.data);
    return STATUS_OK;
}

bool copy_item_is_data(const struct copy_item *i)
{
    return has_slot(i) && i->key.data[0] == DATA;
}

bool copy_item_is_counted(const struct copy_item *i)
{
    return copy_item_is_data(i) &&
           !(i->key.size > USER_KEY_AT &&
             get_be32(i->key.data + 1) == EVAL_STORE_KEYSPACE &&
             receipt_is_key(slice_of(i->key.data + USER_KEY_AT,
                                     i->key.size - USER_KEY_AT)));
}

enum status copy_item_owner(const struct copy_item *i, enum copy_owner *owner,
                            uint16_t *slot, uint32_t *keyspace)
{
    *owner = COPY_OF_ALL;
    *slot = 0;
    *keyspace = 0;
    if (copy_item_is_tree(i)) {
        *owner = COPY_OF_SLOT;
        return owner_of_tree(i, slot, keyspace);
    }
    if (!has_slot(i))
        return STATUS_OK;
    if (i->key.size <= USER_KEY_AT)
        return STATUS_CORRUPT;
    *owner = COPY_OF_SLOT;
    *keyspace = get_be32(i->key.data + 1);
    *slot = slot_in(*keyspace, slice_of(i->key.data + USER_KEY_AT,
                                        i->key.size - USER_KEY_AT));
    return STATUS_OK;
}

/* ---- feature levels ----
 *
 * These functions list the forms that releases have written. Any other form
 * gets UNRELEASED, so a new one is kept from the last release without a change
 * here, provided that it shows in a kind, format, type, flag or note. */

enum { UNRELEASED = 11 };
_Static_assert((int)UNRELEASED == (int)FEATURE_LEVEL,
               "list the released forms, and update COPY_NEEDS_UPGRADE");

/* `body` is that of a collection (node/machine/collection/collection.h). */
static bool is_released_collection(enum layout_type type, unsigned flags,
                                   struct reader body)
{
    enum { TREE_FLAG = 1, DEADLINES_FLAG = 2, FORMAT = 1 };
    static const uint8_t note_max[LAYOUT_TYPES] = {
        [LAYOUT_TYPE_STREAM] = 48, [LAYOUT_TYPE_BLOOM] = 16};
    unsigned format, note;

    reader_bytes(&body, flags & DEADLINES_FLAG ? 16 : 0);
    reader_bytes(&body, flags & TREE_FLAG ? 28 : 4);
    format = reader_u8(&body);
    note = reader_u8(&body);
    if (body.failed) /* only a header, as in COPY_SAME */
        return true;
    if (format != FORMAT)
        return false;
    if (type == LAYOUT_TYPE_JSON) /* see node/machine/types/json/json_index.h */
        return note == 12 || note == 8;
    return note <= note_max[type];
}

/* `record` is that of a user key (node/store/layout.h). */
static bool is_released_data(struct slice record)
{
    enum { PAGED = 128, FLAGS = 7 | SPARSE_RECORD_FLAG | BLOOM_MANY_LAYERS };
    struct reader r = reader_of(record);
    const unsigned format = reader_u8(&r), type = reader_u8(&r);
    const unsigned flags = reader_u16(&r);

    reader_bytes(&r, COPY_VALUE_HEADER_BYTES - 4);
    if (format > 3 || flags & ~(unsigned)FLAGS)
        return false;
    if (type == LAYOUT_TYPE_BYTES || type == PAGED)
        return true;
    return type <= LAYOUT_TYPE_BLOOM && is_released_collection(type, flags, r);
}

static bool is_released_record(const struct copy_item *i)
{
    const unsigned format = i->value.size ? i->value.data[0] : 0;

    switch (i->key.data[0]) {
    case DATA:
        return is_released_data(i->value);
    case TREE:
        return true;
    case KEYSPACE:
        return format <= 6;
    case FENCE:
    case NEXT_TREE:
        return format <= 1;
    default:
        return false;
    }
}

unsigned copy_item_level(const struct copy_item *i)
{
    const bool released = is_record(i) && i->kind != COPY_BITS
                              ? is_released_record(i)
                              : i->kind <= COPY_BITS;

    return released ? 0 : UNRELEASED;
}

unsigned copy_items_level(struct slice items)
{
    struct reader r = reader_of(items);
    struct copy_item i;
    unsigned level = 0;

    while (reader_left(&r) && copy_item_read(&r, &i) == STATUS_OK) {
        const unsigned its = copy_item_level(&i);
        level = MAX_OF(level, its);
    }
    return level;
}

unsigned copy_item_steps(const struct copy_item *i)
{
    const size_t size = i->value.size;
    unsigned steps = 0;

    if (size <= COPY_VALUE_HEADER_BYTES + VALUE_BYTES_MAX)
        return 0;
    if (copy_item_is_data(i) && i->value.data[1] == LAYOUT_TYPE_BYTES)
        steps = (size - COPY_VALUE_HEADER_BYTES - 1) / VALUE_BYTES_MAX;
    while (size > OPERATION_PAGE_BYTES_MAX + value_limit_room(steps))
        steps++;
    return MIN_OF(steps, (unsigned)VALUE_LIMIT_STEPS_MAX);
}
