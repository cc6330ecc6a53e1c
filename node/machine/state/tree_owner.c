/* tree_owner.c - see tree_owner.h. */
#include "node/machine/state/tree_owner.h"

#include "node/machine/machine.h"
#include "proto/slot.h"

void tree_owner_release(struct tree_owner *o)
{
    buf_release(&o->value);
}

enum status tree_owner_parse(struct tree_owner *o, struct slice key,
                             struct slice value)
{
    if (key.size != LAYOUT_OWNER_KEY_BYTES || value.size < 2 ||
        value.size - 1 > KEY_BYTES_MAX)
        return STATUS_CORRUPT;
    if (value.data[0])
        return STATUS_WRONG_VERSION;
    o->keyspace = get_be32(key.data + 1);
    o->tree = get_be64(key.data + 5);
    o->slot = slot_in(o->keyspace, slice_of(value.data + 1, value.size - 1));
    buf_clear(&o->value);
    buf_append(&o->value, value.data, value.size);
    return o->tree ? STATUS_OK : STATUS_CORRUPT;
}

enum status tree_named_by(struct slice record, uint64_t *tree)
{
    struct layout_collection c = {0};
    struct layout_value v;
    enum status st = layout_value_parse(record, &v);

    if (st == STATUS_OK && v.type != LAYOUT_TYPE_BYTES)
        st = layout_collection_parse(v.flags, v.bytes, &c);
    *tree = st == STATUS_OK ? c.tree : 0;
    return st;
}

enum status tree_owner_lives(const struct tree_owner *o,
                             const struct copy_source *in, uint64_t *version)
{
    enum status st = STATUS_NOT_FOUND;
    struct buf key = {0};
    struct slice record;
    uint64_t named = 0;
    size_t size;

    layout_data_key_append(&key, o->keyspace,
                           slice_of(o->value.data + 1, o->value.size - 1));
    if (in->get(in->of, buf_slice(&key), &record, &size))
        st = tree_named_by(record, &named);
    buf_release(&key);
    if (st != STATUS_OK)
        return st;
    *version = get_u64(record.data + COPY_VALUE_VERSION_AT);
    return named == o->tree ? STATUS_OK : STATUS_NOT_FOUND;
}

uint64_t tree_number(uint64_t tree)
{
    return tree & ((UINT64_C(1) << MACHINE_TREE_BITS) - 1);
}

enum status tree_last_parse(struct slice value, uint64_t *out)
{
    if (value.size && value.data[0] != TREE_LAST_FORMAT)
        return STATUS_WRONG_VERSION;
    if (value.size != TREE_LAST_BYTES)
        return STATUS_CORRUPT;
    *out = get_u64(value.data + 8);
    return STATUS_OK;
}

bool tree_page_here(const struct copy_source *in, uint32_t keyspace,
                    uint64_t tree, uint32_t *page)
{
    struct slice key;

    if (!in->key(in->of, &key) || key.size != LAYOUT_PAGE_KEY_BYTES ||
        key.data[0] != LAYOUT_PAGE || get_be32(key.data + 1) != keyspace ||
        get_be64(key.data + 5) != tree)
        return false;
    *page = get_be32(key.data + 13);
    return true;
}
