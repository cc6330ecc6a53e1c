/* spool.c - see spool.h. */
#include "client/cli/dump/rdb/spool.h"

#include <errno.h>
#include <stdlib.h>

#include "client/cli/file/temp_file.h"

static void fail(const struct spool *s)
{
    if (!*s->error)
        *s->error = errno ? errno : EIO;
}

static void write_file(struct spool *s, struct slice bytes)
{
    if (!s->file || (bytes.size && !fwrite(bytes.data, bytes.size, 1, s->file)))
        fail(s);
    s->position = UINT64_MAX; /* a read must seek first */
}

void spool_add(struct spool *s, struct slice bytes)
{
    s->size += bytes.size;
    if (*s->error)
        return;
    if (s->size <= SPOOL_MEMORY_BYTES) {
        buf_append(&s->memory, bytes.data, bytes.size);
        return;
    }
    if (!s->file) {
        s->file = temp_file_stream();
        write_file(s, buf_slice(&s->memory));
        buf_release(&s->memory);
    }
    write_file(s, bytes);
}

void spool_read(struct spool *s, uint64_t at, void *to, size_t size)
{
    if (!size)
        return;
    if (!*s->error && !s->file)
        memcpy(to, s->memory.data + at, size);
    else if (!*s->error &&
             ((at != s->position && fseeko(s->file, (off_t)at, SEEK_SET)) ||
              !fread(to, size, 1, s->file)))
        fail(s);
    s->position = at + size;
    if (*s->error)
        memset(to, 0, size);
}

void spool_clear(struct spool *s)
{
    if (s->file)
        fclose(s->file);
    buf_release(&s->memory);
    *s = (struct spool){.error = s->error};
}

/* ---- sorting ---- */

static int compare(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct sorter_entry));
}

/* Moves the entries of `other` into `run`. */
static void merge(struct spool *run, struct spool *other)
{
    struct spool *from[2] = {run, other}, all = {.error = run->error};
    struct sorter_entry next[2] = {0};
    uint64_t at[2] = {0, 0};

    for (unsigned i = 0; i < 2; i++)
        if (from[i]->size)
            spool_read(from[i], 0, &next[i], sizeof *next);
    while (all.size < run->size + other->size) {
        const bool i = at[0] == run->size ||
                       (at[1] < other->size && compare(next + 1, next) < 0);

        spool_add(&all, slice_of(&next[i], sizeof *next));
        at[i] += sizeof *next;
        if (at[i] < from[i]->size)
            spool_read(from[i], at[i], &next[i], sizeof *next);
    }
    spool_clear(run);
    spool_clear(other);
    *run = all;
}

static struct spool sort_batch(struct sorter *s)
{
    struct spool run = {.error = s->error};

    if (s->unsorted.size)
        qsort(s->unsorted.data, s->unsorted.size / sizeof(struct sorter_entry),
              sizeof(struct sorter_entry), compare);
    spool_add(&run, buf_slice(&s->unsorted));
    buf_release(&s->unsorted);
    return run;
}

void sorter_add(struct sorter *s, const struct sorter_entry *e)
{
    struct spool run, *place = s->runs;

    buf_append(&s->unsorted, e, sizeof *e);
    if (++s->count % SORTER_ENTRIES)
        return;
    for (run = sort_batch(s); place->size; place++)
        merge(&run, place);
    *place = run;
}

void sorter_sort(struct sorter *s)
{
    s->sorted = sort_batch(s);
    for (size_t i = 0; i < ARRAY_LEN(s->runs); i++)
        if (s->runs[i].size)
            merge(&s->sorted, &s->runs[i]);
}

struct sorter_entry sorter_get(struct sorter *s, uint64_t i)
{
    struct sorter_entry e;

    spool_read(&s->sorted, i * sizeof e, &e, sizeof e);
    return e;
}

void sorter_clear(struct sorter *s)
{
    for (size_t i = 0; i < ARRAY_LEN(s->runs); i++)
        if (s->runs[i].size)
            spool_clear(&s->runs[i]);
    spool_clear(&s->sorted);
    buf_release(&s->unsorted);
    s->count = 0;
}
