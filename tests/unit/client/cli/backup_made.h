/* backup_made.h - helpers that write small backups without a cluster. */
#ifndef TESTS_UNIT_CLIENT_CLI_BACKUP_MADE_H
#define TESTS_UNIT_CLIENT_CLI_BACKUP_MADE_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/backup/backup_dir.h"
#include "proto/backup/copy_item.h"
#include "proto/slot.h"
#include "tests/unit/node/shell/scratch.h"

/* Appends the record of `key`. If `value` is NULL, appends a marker that the
 * key is unchanged since the base backup. */
static inline void made_item(struct buf *out, const char *key, uint64_t version,
                             const char *value)
{
    uint8_t store_key[64] = {'d'}, record[1024] = {1};
    size_t size = value ? strlen(value) : 0;
    struct copy_item i = {.kind = value ? COPY_RECORD : COPY_SAME};

    memcpy(store_key + 5, key, strlen(key) + 1);
    put_u64(record + COPY_VALUE_VERSION_AT, version);
    if (size)
        memcpy(record + COPY_VALUE_HEADER_BYTES, value, size + 1);
    i.key = slice_of(store_key, 5 + strlen(key));
    i.value = slice_of(record, COPY_VALUE_HEADER_BYTES + size);
    copy_item_append(&i, out);
}

/* Returns the index of the group that owns `key`. */
static inline unsigned made_group(const char *key, unsigned groups)
{
    return slot_of(slice_str(key)) % groups;
}

/* Writes one file per group from items[group]. If `apart` is set, each item
 * gets its own chunk. */
static inline void made_groups(struct backup_dir *d, const struct buf *items,
                               unsigned groups, bool apart)
{
    d->m.groups = xcalloc(groups, sizeof *d->m.groups);
    d->m.n_groups = groups;
    for (unsigned g = 0; g < groups; g++) {
        struct backup_writer w = {.dir = d, .fd = -1, .row.group = g + 1};
        struct reader r = reader_of(buf_slice(&items[g]));
        for (unsigned s = g; s < SLOT_COUNT; s += groups)
            slot_set_add(&w.row.slots, s);
        assert_true(backup_writer_begin(&w));
        while (reader_left(&r)) {
            struct copy_item i;
            const uint8_t *from = r.at;
            assert_int_equal(copy_item_read(&r, &i), STATUS_OK);
            assert_true(backup_writer_add(
                &w, slice_of(from, (size_t)(r.at - from)), 1));
            if (apart && reader_left(&r))
                assert_true(backup_writer_cut(&w));
        }
        assert_true(backup_writer_end(&w));
        d->m.groups[g] = w.row;
        backup_writer_release(&w);
    }
}

/* Adds the keyspace "default", which every backup has, to the manifest. */
static inline void made_keyspaces(struct backup_dir *d)
{
    d->m.keyspaces = xcalloc(1, sizeof *d->m.keyspaces);
    memcpy(d->m.keyspaces[0].name, "default", 8);
    d->m.n_keyspaces = 1;
    d->m.next_keyspace = 1;
}

#endif
