/* restore_split.c - see restore_split.h.
 *
 *   position  id[16] | u32 chunk | u32 group | u32 item | u64 cut, unless 0
 *
 * Big-endian. */
#include "proto/backup/restore_split.h"

#include <stdlib.h>

#include "proto/base/planted.h"
#include "proto/base/sorted.h"
#include "proto/call/eval.h"

enum {
    MARK_BYTES = 4, /* precede the key in a group's position */
    BACKUP_POSITION_BYTES = ID_BYTES + 12,
    LOG_POSITION_BYTES = BACKUP_POSITION_BYTES + 8,
    /* Cached replies and client records, which deduplicate retried writes, are
     * restored unless they expired more than this long ago. */
    LATE_MS = 60000,
    /* The oldest format of a keyspace's record (keyspaces.h). */
    KEYSPACE_KIND = 'k',
    KEYSPACE_FORMAT = 1,
    KEYSPACE_RECORD_BYTES = 64,
    KEYSPACE_PREFIX_BYTES = 5, /* of a store key: its kind and keyspace */
};

void restore_page_release(struct restore_page *p)
{
    buf_release(&p->items);
    buf_release(&p->before);
    buf_release(&p->after);
}

void restore_split_init(struct restore_split *s, const struct cluster_map *map)
{
    s->targets = xcalloc(map->n_groups, sizeof *s->targets);
    s->n_targets = 0;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        unsigned i = 0;
        while (i < s->n_targets && s->targets[i].group != map->owner[slot])
            i++;
        s->target_of[slot] = (uint16_t)i;
        if (i == s->n_targets)
            s->targets[s->n_targets++] = (struct restore_target){
                .group = map->owner[slot], .slot = (uint16_t)slot};
    }
}

void restore_split_release(struct restore_split *s)
{
    for (unsigned i = 0; i < s->n_targets; i++)
        restore_page_release(&s->targets[i].page);
    free(s->targets);
}

/* ---- positions ---- */

static struct slice position_write(const struct restore_split *s,
                                   struct restore_position p,
                                   uint8_t at[LOG_POSITION_BYTES])
{
    memcpy(at, s->id, ID_BYTES);
    put_be32(at + ID_BYTES, p.chunk);
    put_be32(at + ID_BYTES + 4, p.group);
    put_be32(at + ID_BYTES + 8, p.item);
    put_be64(at + BACKUP_POSITION_BYTES, p.cut);
    return slice_of(at, p.cut ? LOG_POSITION_BYTES : BACKUP_POSITION_BYTES);
}

static bool position_read(const struct restore_split *s, struct slice at,
                          struct restore_position *out)
{
    bool has_cut = at.size == MARK_BYTES + LOG_POSITION_BYTES;
    const uint8_t *key;

    *out = (struct restore_position){0};
    if (!has_cut && at.size != MARK_BYTES + BACKUP_POSITION_BYTES)
        return !at.size;
    key = at.data + MARK_BYTES;
    out->chunk = get_be32(key + ID_BYTES);
    out->group = get_be32(key + ID_BYTES + 4);
    out->item = get_be32(key + ID_BYTES + 8);
    if (has_cut)
        out->cut = get_be64(key + BACKUP_POSITION_BYTES);
    return !memcmp(key, s->id, ID_BYTES);
}

static bool is_before(struct restore_position a, struct restore_position b)
{
    if (a.cut != b.cut)
        return a.cut < b.cut;
    if (a.chunk != b.chunk)
        return a.chunk < b.chunk;
    return a.group != b.group ? a.group < b.group : a.item < b.item;
}

bool restore_split_resume(struct restore_split *s, unsigned target,
                          struct slice at)
{
    struct restore_target *t = &s->targets[target];

    buf_clear(&t->page.before);
    buf_append(&t->page.before, at.data, at.size);
    t->copying = position_read(s, at, &t->from);
    return t->copying;
}

uint64_t restore_split_first_cut(const struct restore_split *s)
{
    uint64_t cut = UINT64_MAX;

    for (unsigned i = 0; i < s->n_targets; i++)
        if (s->targets[i].copying)
            cut = MIN_OF(cut, s->targets[i].from.cut);
    return cut;
}

/* ---- pages ---- */

/* Ends the target's page. `next` is the position of the following item. */
static void emit(struct restore_split *s, unsigned target,
                 struct restore_position next, unsigned flags)
{
    struct restore_target *t = &s->targets[target];
    struct restore_page page = t->page;
    uint8_t key[LOG_POSITION_BYTES];
    const struct copy_item here = {.kind = COPY_HERE,
                                   .key = position_write(s, next, key)};

    copy_item_append(&here, &page.items);
    copy_position_after(&here, &page.after);
    page.flags = flags | (next.cut ? RESTORE_REPLAY : 0);
    t->page = (struct restore_page){0};
    copy_position_after(&here, &t->page.before);
    s->on_page(s->user, target, page);
}

static void add(struct restore_split *s, unsigned target,
                const struct copy_item *i, struct restore_position position)
{
    struct restore_target *t = &s->targets[target];
    size_t size = COPY_ITEM_BYTES + i->key.size + i->value.size;

    if (!t->copying || is_before(position, t->from))
        return;
    if (t->page.items.size && t->page.items.size + size > s->page_bytes)
        emit(s, target, position, 0);
    copy_item_append(i, &t->page.items);
    position.item++;
    if (size > s->page_bytes) /* do not keep a large item buffered */
        emit(s, target, position, 0);
}

static void add_to_all(struct restore_split *s, const struct copy_item *i,
                       struct restore_position position)
{
    for (unsigned target = 0; target < s->n_targets; target++)
        add(s, target, i, position);
}

/* ---- items ---- */

bool restore_split_wants(const struct backup_manifest *m, uint32_t keyspace)
{
    return keyspace == EVAL_STORE_KEYSPACE ||
           SORTED_FIND(m->keyspaces, m->n_keyspaces, id, keyspace);
}

/* Returns true for a cached reply or client record that is so old that groups
 * would refuse a retry (both store their time at the same offset), for
 * keyspace settings that a later catalog replaces, and for the flush of a
 * dropped keyspace. */
static bool is_outdated(const struct restore_split *s,
                        const struct copy_item *i)
{
    if (i->kind == COPY_RESULT || i->kind == COPY_CLIENT)
        return i->value.size >= 16 &&
               get_u64(i->value.data + 8) + LATE_MS < s->now_ms;
    if (i->kind == COPY_FLUSH)
        return !restore_split_wants(s->catalog, get_be32(i->key.data + 1));
    return s->replays && i->key.data[0] == KEYSPACE_KIND;
}

void restore_split_backup(struct restore_split *s, const struct copy_item *item,
                          struct restore_position position)
{
    enum copy_owner owner;
    uint32_t keyspace;
    uint16_t slot;

    if (copy_item_owner(item, &owner, &slot, &keyspace) != STATUS_OK)
        return; /* not expected: the backup was verified */
    if (owner == COPY_OF_ALL) {
        if (!is_outdated(s, item))
            add_to_all(s, item, position);
    } else if (restore_split_wants(s->catalog, keyspace)) {
        s->keys += copy_item_is_counted(item);
        add(s, s->target_of[slot], item, position);
    }
}

enum status restore_split_log(struct restore_split *s, uint64_t cut,
                              uint32_t part, struct slice items)
{
    struct restore_position position = {.cut = cut, .chunk = part};
    struct reader in = reader_of(items);

    for (; reader_left(&in); position.item++) {
        struct copy_item i;
        enum status st = copy_item_read(&in, &i);
        if (st != STATUS_OK)
            return st;
        if (i.key.size && is_outdated(s, &i))
            continue;
        if (i.mark == SLOT_COUNT)
            add_to_all(s, &i, position);
        else if (i.mark > SLOT_COUNT || i.key.size <= KEYSPACE_PREFIX_BYTES)
            return STATUS_CORRUPT;
        else if (restore_split_wants(s->catalog, get_be32(i.key.data + 1)))
            add(s, s->target_of[i.mark], &i, position);
    }
    return STATUS_OK;
}

/* A group keeps the usage of imported keys only for the keyspaces that it knows
 * to be counted. Log files do not tell it, so this adds their records. Each
 * leader fills in the settings before the keyspace's first command. */
static void add_counted_keyspaces(struct restore_split *s)
{
    static const uint8_t record[KEYSPACE_RECORD_BYTES] = {KEYSPACE_FORMAT};
    uint8_t key[KEYSPACE_PREFIX_BYTES] = {KEYSPACE_KIND};
    const struct copy_item item = {COPY_RECORD, 0, slice_of(key, sizeof key),
                                   slice_of(record, sizeof record)};

    for (unsigned i = 0; i < s->catalog->n_keyspaces; i++) {
        put_be32(key + 1, s->catalog->keyspaces[i].id);
        if (s->catalog->keyspaces[i].counted && !PLANTED(REPLAY_UNCOUNTED))
            add_to_all(s, &item,
                       (struct restore_position){.cut = UINT64_MAX, .item = i});
    }
}

void restore_split_end(struct restore_split *s)
{
    const struct restore_position end = {.cut = s->replays ? UINT64_MAX : 0,
                                         .chunk = UINT32_MAX};

    if (s->replays)
        add_counted_keyspaces(s);
    for (unsigned i = 0; i < s->n_targets; i++)
        if (s->targets[i].copying)
            emit(s, i, end, RESTORE_LAST);
}
