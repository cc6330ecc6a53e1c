/* copy_item.c - see copy_item.h. */
#include "proto/backup/copy_item.h"

#include "proto/backup/page_bits.h"
#include "proto/levels.h"
#include "proto/limits.h"
#include "proto/op/operation_table.h"
#include "proto/op/sparse_string.h"
#include "proto/op/value_type.h"
#include "proto/rdb/bloom.h"
#include "proto/slot.h"

enum { DATA = 'd', FENCE = 'f', TREE = 't', USER_KEY_AT = 5 };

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

/* A document's form shows in the size of its collection's note, which follows
 * the header of a tree (node/machine/types/json/json_index.h). */
static uint8_t level_of_record(struct slice record, enum layout_type type)
{
    enum { FLAG_OF_TREE_AT = 2, NOTE_SIZE_AT = COPY_VALUE_HEADER_BYTES + 29 };
    enum { INDEX_NOTE_BYTES = 8 };

    if (type == LAYOUT_TYPE_JSON && record.size > NOTE_SIZE_AT &&
        record.data[FLAG_OF_TREE_AT] & 1 &&
        record.data[NOTE_SIZE_AT] == INDEX_NOTE_BYTES)
        return SINCE_9;
    if (type == LAYOUT_TYPE_BLOOM && record.size > FLAG_OF_TREE_AT &&
        record.data[FLAG_OF_TREE_AT] & BLOOM_MANY_LAYERS)
        return SINCE_9;
    return value_types[type].level;
}

unsigned copy_items_level(struct slice items)
{
    enum { TYPE_AT = 1, FLAGS_AT = 2, FLAGS_END = 4 };
    struct reader r = reader_of(items);
    struct copy_item i;
    uint8_t level = 0;

    while (reader_left(&r) && copy_item_read(&r, &i) == STATUS_OK)
        if (i.kind == COPY_FLUSH || i.kind == COPY_BITS)
            level = MAX_OF(level, (uint8_t)LEVEL_OF_ATOMIC_FLUSH);
        else if (copy_item_is_data(&i) && i.value.size >= FLAGS_END &&
                 get_u16(i.value.data + FLAGS_AT) & SPARSE_RECORD_FLAG)
            level = MAX_OF(level, (uint8_t)LEVEL_OF_SPARSE_STRINGS);
        else if (copy_item_is_data(&i) && i.value.size > TYPE_AT &&
                 i.value.data[TYPE_AT] < LAYOUT_TYPES)
            level = MAX_OF(level,
                           level_of_record(i.value, i.value.data[TYPE_AT]));
    return level < LEVEL_OF_DOCUMENTS ? 0 : level;
}

const char *copy_needs_upgrade(unsigned level)
{
    return level < LEVEL_OF_ATOMIC_FLUSH
               ? COPY_NEEDS_UPGRADE
               : "the backup or archive has data that needs feature level 9: "
                 "upgrade all nodes, then run `coatcheck upgrade`";
}
