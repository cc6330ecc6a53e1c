/* tree_owner.c - see tree_owner.h. */
#include "node/machine/state/tree_owner.h"

#include "node/machine/machine.h"
#include "proto/slot.h"

enum { STAGED = 1 }; /* format of an owner record */

void tree_owner_release(struct tree_owner *o)
{
    buf_release(&o->value);
}

enum status tree_owner_parse(struct tree_owner *o, struct slice key,
                             struct slice value)
{
    struct reader r = reader_of(value);
    const uint8_t format = reader_u8(&r);
    struct slice name;

    o->round = format == STAGED ? round_id_read(&r) : (struct round_id){0};
    name = reader_bytes(&r, reader_left(&r));
    if (format > STAGED)
        return STATUS_WRONG_VERSION;
    if (key.size != LAYOUT_OWNER_KEY_BYTES || r.failed || !name.size ||
        name.size > KEY_BYTES_MAX || (format == STAGED && !o->round.number))
        return STATUS_CORRUPT;
    o->keyspace = get_be32(key.data + 1);
    o->tree = get_be64(key.data + 5);
    o->slot = slot_in(o->keyspace, name);
    buf_clear(&o->value);
    buf_u8(&o->value, 0);
    buf_append(&o->value, name.data, name.size);
    return o->tree ? STATUS_OK : STATUS_CORRUPT;
}

void tree_owner_encode_staged(struct round_id round, struct slice key,
                              struct buf *out)
{
    buf_u8(out, STAGED);
    round_id_encode(round, out);
    buf_append(out, key.data, key.size);
}

enum status tree_owner_is_staging(const struct tree_owner *o,
                                  const struct copy_source *in, bool *out)
{
    const uint8_t kind = LAYOUT_LOCK;
    enum status st = STATUS_OK;
    struct locks locks = {0};
    struct slice key;

    *out = false;
    if (!o->round.number)
        return STATUS_OK;
    for (in->seek(in->of, slice_of(&kind, 1));
         st == STATUS_OK && in->key(in->of, &key) && key.data[0] == kind;
         in->next(in->of))
        st = locks_load(&locks, key, in->value(in->of));
    for (unsigned i = 0; i < locks.n; i++)
        *out |= round_id_equal(locks.v[i].round, o->round);
    locks_release(&locks);
    return st;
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
