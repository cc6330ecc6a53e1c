/* replayed.c - see replayed.h. */
#include "tests/sim/checks/replayed.h"

#include <inttypes.h>

#include "node/machine/state/tree_owner.h"
#include "proto/backup/copy_item.h"
#include "proto/backup/page_bits.h"
#include "proto/call/eval.h"
#include "proto/slot.h"
#include "tests/sim/fail.h"

static void must(const struct replayed *x, enum status st)
{
    if (st != STATUS_OK)
        cluster_fail(x->c, "archive: cannot decode: %s", status_name(st));
}

/* ---- replay ---- */

static void add_flush(uint32_t keyspace, struct write_set *set)
{
    static const uint8_t kinds[] = {LAYOUT_DATA, LAYOUT_PAGE, LAYOUT_OWNER};
    uint8_t begin[LAYOUT_DATA_PREFIX_BYTES];
    struct buf end = {0};

    put_be32(begin + 1, keyspace);
    for (unsigned i = 0; i < ARRAY_LEN(kinds); i++) {
        begin[0] = kinds[i];
        buf_clear(&end);
        layout_prefix_end(&end, slice_of(begin, sizeof begin));
        write_set_delete_range(set, slice_of(begin, sizeof begin),
                               buf_slice(&end));
    }
    buf_release(&end);
}

static void add_write(const struct replayed *x, const struct copy_item *i,
                      struct write_set *set)
{
    const struct mem_row *old = mem_table_get(&x->records, i->key);
    uint8_t key[LAYOUT_OWNER_KEY_BYTES];

    if (i->kind == COPY_FLUSH) {
        add_flush(get_be32(i->key.data + 1), set);
    } else if (i->kind == COPY_GONE) {
        write_set_delete(set, i->key);
    } else if (i->kind == COPY_SAME) {
        if (old && get_u64(mem_row_value(old).data + COPY_VALUE_VERSION_AT) ==
                       get_u64(i->value.data + COPY_VALUE_VERSION_AT))
            write_set_patch(set, i->key, i->value);
    } else if (i->kind == COPY_BITS) {
        struct slice was = old ? mem_row_value(old) : slice_str("");
        if (was.size >= page_bits_end(copy_item_page(i)))
            page_bits_apply(copy_item_page(i),
                            memcpy(write_set_put_reserve(set, i->key, was.size),
                                   was.data, was.size));
    } else if (layout_is_page_key(i->key)) {
        write_set_put(set, i->key, copy_item_page(i));
    } else if (copy_item_is_tree(i)) {
        write_set_put(set, layout_owner_key(key, get_be32(i->key.data + 1),
                                            get_be64(i->key.data + 5)),
                      i->value);
    } else if (i->kind == COPY_RECORD) {
        write_set_put(set, i->key, i->value);
    }
}

static void apply_items(struct replayed *x, struct slice items)
{
    struct write_set set = {0};
    struct copy_item item;

    for (struct reader in = reader_of(items); reader_left(&in);) {
        must(x, copy_item_read(&in, &item));
        add_write(x, &item, &set);
        mem_table_apply(&x->records, &set);
        write_set_clear(&set);
    }
    write_set_release(&set);
}

void replayed_init(struct replayed *x, struct cluster *c, struct slice items,
                   struct slice catalog)
{
    *x = (struct replayed){.c = c};
    must(x, archive_catalog_decode(catalog, &x->catalog));
    apply_items(x, items);
}

void replayed_release(struct replayed *x)
{
    mem_table_release(&x->records);
    backup_manifest_release(&x->catalog);
}

void replayed_apply(struct replayed *x, struct slice file)
{
    struct buf catalog = {0}, items = {0};

    must(x, archive_log_decode(file, &x->log, &catalog, &items));
    if (catalog.size) {
        backup_manifest_release(&x->catalog);
        must(x, archive_catalog_decode(buf_slice(&catalog), &x->catalog));
    }
    apply_items(x, buf_slice(&items));
    buf_release(&catalog);
    buf_release(&items);
}

struct layout_value replayed_value(const struct replayed *x, struct slice name)
{
    uint8_t key[LAYOUT_KEY_BYTES_MAX];
    const struct mem_row *row = mem_table_get(
        &x->records, slice_of(key, layout_data_key(key, 0, name)));
    struct layout_value v = {0};

    if (row)
        must(x, layout_value_parse(mem_row_value(row), &v));
    return v;
}

/* ---- a cluster's stores ---- */

static void must_parse(enum status st)
{
    if (st != STATUS_OK)
        sim_fail("a store has a record that cannot be decoded");
}

struct images stored_images(const struct mem_table *t)
{
    const struct mem_row *row = mem_table_get(t, image_state_key());
    struct images state = {0};

    if (row)
        must_parse(image_state_decode(mem_row_value(row), &state));
    return state;
}

bool stored_seal(const struct mem_table *t, uint64_t number,
                 struct archive_seal *seal)
{
    uint8_t key[IMAGE_CUT_KEY_BYTES];
    const struct mem_row *row =
        mem_table_get(t, image_cut_key(key, HISTORY_SEAL, number));

    if (row)
        must_parse(archive_seal_decode(mem_row_value(row), seal));
    return row;
}

/* A frozen slot counts as its source's until another group owns it. */
void group_stores_add(struct group_stores *stores, uint8_t group,
                      const struct mem_table *t,
                      const struct archive_seal *seal)
{
    struct slot_set owned;

    stores->tables[group] = t;
    must_parse(
        machine_load_slots(owned.bits, mem_table_single(t, LAYOUT_SLOTS)));
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(stores->owner[slot] ? &owned : &seal->slots, slot))
            stores->owner[slot] = group;
    for (unsigned i = 0; i < t->n; i++)
        if (mem_row_key(&t->v[i]).data[0] == LAYOUT_LOCK)
            must_parse(locks_load(&stores->locks[group], mem_row_key(&t->v[i]),
                                  mem_row_value(&t->v[i])));
}

/* ---- comparison ---- */

/* Returns the store that must have this record, or NULL to skip it. */
static const struct mem_table *store_of(const struct replayed *x,
                                        const struct group_stores *s,
                                        struct slice key)
{
    const struct backup_manifest *m = &x->catalog;
    struct slice name;
    uint32_t keyspace;
    uint16_t slot;
    uint8_t kind;

    if (layout_user_key_parse(key, &kind, &keyspace, &name) != STATUS_OK)
        return NULL;
    if (keyspace != EVAL_STORE_KEYSPACE && !keyspace_is_together(keyspace) &&
        keyspace >= m->next_keyspace)
        cluster_fail(x->c, "cut %" PRIu64 ": keyspace %x is newer than the "
                     "catalog", x->log.sequence, keyspace);
    if (keyspace == EVAL_STORE_KEYSPACE
            ? !slice_equal(name, slice_str(EVAL_SCRIPTS_KEY))
            : !SORTED_FIND(m->keyspaces, m->n_keyspaces, id, keyspace))
        return NULL;
    slot = slot_in(keyspace, name);
    return locks_holder(&s->locks[s->owner[slot]], keyspace, slot)
               ? NULL
               : s->tables[s->owner[slot]];
}

static bool has_row(const struct mem_table *t, const struct mem_row *row)
{
    const struct mem_row *found =
        row ? mem_table_get(t, mem_row_key(row)) : NULL;

    return found && found->hash == row->hash;
}

/* Names the part of `from`'s record `row` that `to` lacks, or returns NULL. */
static const char *missing_part(const struct mem_table *from,
                                const struct mem_row *row,
                                const struct mem_table *to)
{
    uint32_t keyspace = get_be32(mem_row_key(row).data + 1);
    uint8_t key[LAYOUT_PAGE_KEY_BYTES];
    unsigned at, end;
    uint64_t tree;

    if (mem_row_key(row).data[0] == LAYOUT_FENCE)
        return has_row(to, row) ? NULL : "the fencing token";
    if (!has_row(to, row))
        return "the record";
    if (tree_named_by(mem_row_value(row), &tree) != STATUS_OK || !tree)
        return NULL;
    at = mem_table_lower(from, layout_page_key(key, keyspace, tree, 0));
    end = mem_table_lower(from, layout_page_key(key, keyspace, tree + 1, 0));
    for (; at < end; at++)
        if (!has_row(to, &from->v[at]))
            return "a page";
    row = mem_table_get(from, layout_owner_key(key, keyspace, tree));
    return has_row(to, row) ? NULL : "the tree's owner";
}

static void compare_from(const struct replayed *x, const struct group_stores *s,
                         const struct mem_table *from)
{
    bool archived = from == &x->records;

    for (unsigned i = 0; i < from->n; i++) {
        struct slice key = mem_row_key(&from->v[i]);
        const struct mem_table *store = store_of(x, s, key);
        const char *part;
        if (!store || (!archived && store != from))
            continue;
        part = missing_part(from, &from->v[i], archived ? store : &x->records);
        if (part)
            cluster_fail(x->c, "cut %" PRIu64 ": %s of %.*s in keyspace %x is "
                         "%s %s", x->log.sequence, part,
                         (int)(key.size - LAYOUT_DATA_PREFIX_BYTES),
                         key.data + LAYOUT_DATA_PREFIX_BYTES,
                         get_be32(key.data + 1),
                         archived ? "not as archived in" : "only in", s->name);
    }
}

void replayed_compare(const struct replayed *x, const struct group_stores *s)
{
    compare_from(x, s, &x->records);
    for (unsigned g = 1; g < CLUSTER_GROUPS_MAX; g++)
        if (s->tables[g])
            compare_from(x, s, s->tables[g]);
}
