/* bucket.c - named files in memory; see world.h. */
#include <stdio.h>

#include "tests/sim/standby/world.h"

void bucket_put(struct mem_table *bucket, const char *name, struct slice bytes)
{
    struct write_set set = {0};

    write_set_put(&set, slice_str(name), bytes);
    mem_table_apply(bucket, &set);
    write_set_release(&set);
}

bool bucket_get(const struct mem_table *bucket, const char *name,
                struct slice *bytes)
{
    size_t size;

    return mem_table_value(bucket, slice_str(name), bytes, &size);
}

void bucket_list(const struct mem_table *bucket, const char *folder,
                 struct buf *out)
{
    char prefix[sizeof(struct archive_name) + 1];
    size_t size = (size_t)snprintf(prefix, sizeof prefix, "%s%s", folder,
                                   *folder ? "/" : "");
    struct slice last = slice_str("");

    for (unsigned i = mem_table_lower(bucket, slice_str(prefix)); i < bucket->n;
         i++) {
        struct slice entry = mem_row_key(&bucket->v[i]);
        const uint8_t *slash;
        if (entry.size < size || memcmp(entry.data, prefix, size))
            break;
        entry = slice_of(entry.data + size, entry.size - size);
        slash = memchr(entry.data, '/', entry.size);
        if (slash)
            entry.size = (size_t)(slash - entry.data);
        if (slice_equal(entry, last))
            continue;
        buf_append(out, entry.data, entry.size);
        buf_u8(out, 0);
        last = entry;
    }
}

void bucket_put_marker(struct world *w, struct archive_name name)
{
    bucket_put(&w->bucket, name.text, slice_str(""));
    lineage_add_marker(&w->lineage, name.text + sizeof ARCHIVE_MARKER_FOLDER);
}
