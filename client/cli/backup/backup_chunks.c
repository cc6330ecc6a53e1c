/* backup_chunks.c - see backup_chunks.h. */
#include "client/cli/backup/backup_chunks.h"

#include <stdlib.h>

enum {
    UPLOADS = 4,
    /* The others take the pages that were requested while there was room. */
    TRANSFERS_MAX = 12,
    FILE_BYTES_MAX = BACKUP_CHUNK_HEAD_BYTES + BACKUP_CHUNK_BYTES_MAX,
};

struct backup_chunks {
    struct storage *storage;
    struct storage_transfer transfers[TRANSFERS_MAX];
};

struct backup_chunk_name backup_chunk_name(const struct backup_manifest *m,
                                           uint32_t group, uint32_t number)
{
    struct backup_chunk_name name;

    snprintf(name.text, sizeof name.text, "group-%u.%08x.%08u", group,
             get_be32(m->id), number);
    return name;
}

bool backup_chunk_is_suffix(const char *suffix)
{
    return suffix[0] == '.' && strspn(suffix + 1, "0123456789abcdef") == 8 &&
           suffix[9] == '.' && strspn(suffix + 10, "0123456789") == 8 &&
           !suffix[18];
}

struct backup_chunks *backup_chunks_new(struct storage *storage)
{
    struct backup_chunks *c = xcalloc(1, sizeof *c);

    c->storage = storage;
    return c;
}

void backup_chunks_free(struct backup_chunks *c)
{
    for (unsigned i = 0; c && i < TRANSFERS_MAX; i++) {
        storage_wait(&c->transfers[i]);
        buf_release(&c->transfers[i].bytes);
    }
    free(c);
}

/* Returns the transfer of `name`, or else an unused one, or else NULL. */
static struct storage_transfer *find(struct backup_chunks *c, const char *name)
{
    struct storage_transfer *unused = NULL;

    for (unsigned i = 0; i < TRANSFERS_MAX; i++) {
        struct storage_transfer *t = &c->transfers[i];
        if (!t->active)
            unused = t;
        else if (!strcmp(t->name, name))
            return t;
    }
    return unused;
}

static enum storage_result finish(struct storage_transfer *t,
                                  struct storage_error *error)
{
    enum storage_result result = storage_wait(t);

    if (result != STORAGE_OK)
        *error = t->error;
    return result;
}

bool backup_chunks_have_room(const struct backup_chunks *c)
{
    unsigned running = 0;

    for (unsigned i = 0; i < TRANSFERS_MAX; i++)
        running += !storage_is_done(&c->transfers[i]);
    return running < UPLOADS;
}

bool backup_chunks_put(struct backup_chunks *c, const char *name,
                       struct buf *bytes, struct storage_error *error)
{
    struct storage_transfer *t;
    bool good = true;

    for (t = c->transfers; t < c->transfers + TRANSFERS_MAX; t++)
        good &= !storage_is_done(t) || finish(t, error) == STORAGE_OK;
    /* A group that starts over reuses its names, and the new file must win. */
    t = find(c, name);
    if (!t)
        t = c->transfers;
    good = good && finish(t, error) == STORAGE_OK;
    if (good)
        storage_start_put(t, c->storage, name, bytes);
    buf_release(bytes);
    return good;
}

bool backup_chunks_flush(struct backup_chunks *c, struct storage_error *error)
{
    for (unsigned i = 0; i < TRANSFERS_MAX; i++)
        if (finish(&c->transfers[i], error) != STORAGE_OK)
            return false;
    return true;
}

void backup_chunks_prefetch(struct backup_chunks *c, const char *name)
{
    struct storage_transfer *t = find(c, name);

    if (t && !t->active)
        storage_start_get(t, c->storage, name, FILE_BYTES_MAX);
}

enum storage_result backup_chunks_get(struct backup_chunks *c, const char *name,
                                      struct buf *out,
                                      struct storage_error *error)
{
    struct storage_transfer *t = find(c, name);
    enum storage_result result;

    buf_release(out);
    if (!t || !t->active)
        return storage_get(c->storage, name, FILE_BYTES_MAX, out, error);
    result = finish(t, error);
    *out = t->bytes;
    t->bytes = (struct buf){0};
    return result;
}
