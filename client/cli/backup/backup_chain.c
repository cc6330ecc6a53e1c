/* backup_chain.c - see backup_chain.h. */
#include "client/cli/backup/backup_chain.h"

#include <errno.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>
#include <zlib.h>

/* Sets c->why and returns false. */
static PRINTF(2, 3) bool fail(struct backup_chain *c, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    vsnprintf(c->why, sizeof c->why, fmt, ap);
    va_end(ap);
    return false;
}

/* ---- finding the bases ---- */

static bool is_base(const struct backup_dir *d, const char *path)
{
    struct backup_dir other;
    bool is = backup_dir_open(&other, path) &&
              !memcmp(other.m.id, d->m.base_id, ID_BYTES);

    backup_dir_close(&other);
    return is;
}

/* Returns false if `path` is a missing folder, or a remote without a backup. */
static bool may_exist(const char *path)
{
    struct backup_dir d;
    bool exists = backup_dir_open(&d, path) || !access(path, F_OK) ||
                  (d.storage && !backup_dir_is_unfinished(&d));

    backup_dir_close(&d);
    return exists;
}

/* Returns the offset of the last segment in REMOTE:PATH or an absolute path. */
static int name_offset(const char *path)
{
    int at = *path == '/' || !strchr(path, ':') ? 0
                                                : (int)strcspn(path, ":") + 1;

    for (int i = at; path[i]; i++)
        if (path[i] == '/' && path[i + 1] && path[i + 1] != '/')
            at = i + 1;
    return at;
}

/* Looks for the base next to `d` first, because its original path may have been
 * reused. Also tries "PATH/..", since dirname() cannot find the parent of a
 * path such as ".". */
static void find_base(const struct backup_dir *d, char at[PATH_MAX])
{
    const char *name = d->m.base + name_offset(d->m.base);
    bool remote = storage_is_remote(d->storage);
    char *own = xstrdup(d->path);
    char above[PATH_MAX];

    if (remote)
        snprintf(at, PATH_MAX, "%.*s%s", name_offset(own), own, name);
    else
        snprintf(at, PATH_MAX, "%s/%s", dirname(own), name);
    snprintf(above, sizeof above, "%s/../%s", d->path, name);
    if (!is_base(d, at)) {
        if (!remote && is_base(d, above))
            snprintf(at, PATH_MAX, "%s", above);
        else if (may_exist(d->m.base))
            snprintf(at, PATH_MAX, "%s", d->m.base);
    }
    free(own);
}

static bool open_one(struct backup_chain *c, const char *path)
{
    struct backup_dir *d = &c->dirs[c->n++];

    if (!backup_dir_open(d, path)) {
        c->remote_failed = d->remote_failed;
        return fail(c, "%s", d->why);
    }
    /* Keep `backup --keep` from deleting this backup. Reading works without the
     * lock, so a failure is ignored. */
    if (d->fd >= 0)
        (void)flock(d->fd, LOCK_SH | LOCK_NB);
    return true;
}

bool backup_chain_open(struct backup_chain *c, const char *path)
{
    char at[PATH_MAX];

    *c = (struct backup_chain){
        .dirs = xcalloc(BACKUP_CHAIN_MAX, sizeof *c->dirs),
        .slot_bytes = xcalloc(SLOT_COUNT, sizeof *c->slot_bytes)};
    if (!open_one(c, path))
        return false;
    while (backup_has_base(&c->dirs[c->n - 1].m)) {
        const struct backup_dir *d = &c->dirs[c->n - 1];
        if (!d->m.base)
            return fail(c, "%s does not record the path of its base backup",
                        d->path);
        if (c->n == BACKUP_CHAIN_MAX)
            return fail(c, "%s depends on too many base backups", path);
        find_base(d, at);
        if (!may_exist(at))
            return fail(c, "%s is incremental, and its base backup %s is "
                        "missing: put both in the same parent directory",
                        d->path, d->m.base);
        if (!open_one(c, at))
            return false;
        if (memcmp(c->dirs[c->n - 1].m.id, d->m.base_id, ID_BYTES) != 0)
            return fail(c, "%s is not the base backup of %s", at,
                        d->path);
    }
    return true;
}

void backup_chain_close(struct backup_chain *c)
{
    for (unsigned i = 0; i < c->n; i++)
        backup_dir_close(&c->dirs[i]);
    free(c->dirs);
    free(c->slot_bytes);
    buf_release(&c->large);
    c->dirs = NULL;
    c->slot_bytes = NULL;
    c->n = 0;
}

/* ---- verification ---- */

uint64_t backup_chain_chunks(const struct backup_chain *c)
{
    uint64_t chunks = 0;

    for (unsigned i = 0; i < c->n; i++)
        for (unsigned k = 0; k < c->dirs[i].m.n_groups; k++)
            chunks += c->dirs[i].m.groups[k].chunks;
    return chunks;
}

void backup_note_large(struct buf *large, const struct copy_item *i)
{
    const unsigned steps = copy_item_steps(i);

    if (!steps)
        return;
    buf_u32(large, backup_keyspace_of(i));
    buf_u8(large, (uint8_t)steps);
}

static void measure(struct backup_chain *c, const struct copy_item *i)
{
    enum copy_owner owner;
    uint32_t keyspace;
    uint16_t slot;

    backup_note_large(&c->large, i);
    if (copy_item_owner(i, &owner, &slot, &keyspace) || owner != COPY_OF_SLOT)
        return;
    c->bytes += i->key.size + i->value.size;
    c->slot_bytes[slot] += i->key.size + i->value.size;
}

static void sample(struct backup_chain *c, struct slice items)
{
    uint8_t packed[64 << 10];
    const size_t size = MIN_OF(items.size, sizeof packed);
    uLongf packed_size = size;

    c->sampled += size;
    c->compressed += compress2(packed, &packed_size, items.data, size,
                               Z_BEST_SPEED) == Z_OK ? packed_size : size;
}

static void survey_items(struct backup_chain *c, struct slice items)
{
    struct reader r = reader_of(items);
    struct copy_item i;

    c->level = MAX_OF(c->level, copy_items_level(items));
    while (reader_left(&r) && copy_item_read(&r, &i) == STATUS_OK) {
        if (c->n == 1) /* else backup_chain_fits() does it */
            measure(c, &i);
        if (!backup_is_unlisted(&c->dirs[0].m, backup_keyspace_of(&i)))
            continue;
        c->unlisted_records++;
        c->unlisted_keys += copy_item_is_data(&i);
    }
}

bool backup_chain_lists_all(struct backup_chain *c)
{
    return !c->unlisted_records ||
           fail(c, "%s has %" PRIu64 " key%s in keyspaces that its manifest "
                "does not list; such keys cannot be restored", c->dirs[0].path,
                c->unlisted_keys, c->unlisted_keys == 1 ? "" : "s");
}

unsigned backup_chain_check(struct backup_chain *c,
                            backup_on_progress *on_progress, void *user)
{
    uint64_t chunks = 0;
    unsigned damaged = 0;

    c->unlisted_records = c->unlisted_keys = 0;
    c->level = c->dirs[0].m.level;
    for (unsigned i = 0; i < c->n; i++) {
        struct backup_dir *d = &c->dirs[i];
        for (unsigned k = 0; k < d->m.n_groups; k++) {
            enum backup_read got = BACKUP_READ_CHUNK;
            struct backup_reader r;
            backup_reader_init(&r, d, &d->m.groups[k]);
            while (got == BACKUP_READ_CHUNK || got == BACKUP_READ_DAMAGED) {
                bool bad;
                got = backup_reader_next(&r);
                bad = got == BACKUP_READ_DAMAGED || got == BACKUP_READ_LOST;
                damaged += bad;
                if (got == BACKUP_READ_CHUNK)
                    sample(c, backup_reader_items(&r));
                if (!i && got == BACKUP_READ_CHUNK)
                    survey_items(c, backup_reader_items(&r));
                on_progress(chunks + r.next, bad ? d->why : NULL, user);
            }
            chunks += r.group->chunks;
            backup_reader_suspend(&r);
            c->remote_failed = d->remote_failed;
            if (c->remote_failed)
                return damaged;
        }
    }
    return damaged;
}

/* ---- iteration ---- */

/* Reads one file of a base backup on behalf of a file of the newest backup. */
struct cursor {
    unsigned level, group;  /* indexes into the chain and its manifest */
    struct backup_reader r;
    size_t at;              /* read offset in the chunk's items */
    struct copy_item item;  /* the last item read, if `has` */
    bool has;
};

struct file {
    struct backup_reader r;
    struct cursor *cursors;
    unsigned n;
};

struct backup_walk {
    struct backup_chain *c;
    uint16_t (*owner)[SLOT_COUNT]; /* group index, by backup and slot */
    struct file *files;            /* one per group of the newest backup */
    struct backup_position place;     /* position of the next item */
    struct reader items;
    bool reading;
    struct buf value;              /* a value reassembled from a base */
    /* The cursor that is reading an unchanged B+tree's pages from a base
     * backup, or NULL. */
    struct cursor *tree;
    uint8_t tree_key[COPY_TREE_KEY_BYTES]; /* the key of that tree */
};

struct backup_walk *backup_walk_new(struct backup_chain *c)
{
    const struct backup_manifest *m = &c->dirs[0].m;
    struct backup_walk *w = xcalloc(1, sizeof *w);

    w->c = c;
    w->files = xcalloc(m->n_groups, sizeof *w->files);
    for (unsigned i = 0; i < m->n_groups; i++)
        backup_reader_init(&w->files[i].r, &c->dirs[0], &m->groups[i]);
    w->owner = xcalloc(c->n, sizeof *w->owner);
    for (unsigned i = 0; i < c->n; i++)
        for (unsigned k = 0; k < c->dirs[i].m.n_groups; k++)
            for (unsigned s = 0; s < SLOT_COUNT; s++)
                if (slot_set_has(&c->dirs[i].m.groups[k].slots, s))
                    w->owner[i][s] = (uint16_t)k;
    return w;
}

void backup_walk_free(struct backup_walk *w)
{
    for (unsigned i = 0; i < w->c->dirs[0].m.n_groups; i++) {
        struct file *f = &w->files[i];
        for (unsigned k = 0; k < f->n; k++)
            backup_reader_suspend(&f->cursors[k].r);
        free(f->cursors);
        backup_reader_suspend(&f->r);
    }
    free(w->files);
    free(w->owner);
    buf_release(&w->value);
    free(w);
}

static struct cursor *cursor_of(struct backup_walk *w, struct file *f,
                                unsigned level, unsigned group)
{
    struct backup_dir *d = &w->c->dirs[level];
    struct cursor *k;

    for (unsigned i = 0; i < f->n; i++)
        if (f->cursors[i].level == level && f->cursors[i].group == group)
            return &f->cursors[i];
    f->cursors = xrealloc(f->cursors, (f->n + 1) * sizeof *f->cursors);
    k = &f->cursors[f->n++];
    *k = (struct cursor){.level = level, .group = group};
    backup_reader_init(&k->r, d, &d->m.groups[group]);
    return k;
}

/* Reads the next chunk, or sets `*ended`. On failure, sets w->c->why. */
static bool load(struct backup_walk *w, struct backup_reader *r, bool *ended)
{
    switch (backup_reader_next(r)) {
    case BACKUP_READ_CHUNK:
        *ended = false;
        return true;
    case BACKUP_READ_END:
        *ended = true;
        return true;
    default:
        return fail(w->c, "%s", r->dir->why);
    }
}

/* Reads the next item. Clears k->has at the end of the file. */
static bool cursor_next(struct backup_walk *w, struct cursor *k)
{
    struct slice items;
    struct reader r;
    bool ended = false;

    k->has = false;
    /* Load the first chunk, or reload a freed one; `at` is still valid. */
    if (!k->r.chunk.size && !load(w, &k->r, &ended))
        return false;
    while (!ended && k->at == backup_reader_items(&k->r).size) {
        if (!load(w, &k->r, &ended))
            return false;
        if (!ended)
            k->at = 0;
    }
    if (ended)
        return true;
    items = backup_reader_items(&k->r);
    r = reader_of(slice_of(items.data + k->at, items.size - k->at));
    if (copy_item_read(&r, &k->item) != STATUS_OK)
        return fail(w->c, "%s", "the backup contains an invalid item");
    k->at = (size_t)(r.at - items.data);
    k->has = true;
    return true;
}

static uint64_t version_of(const struct copy_item *i)
{
    return get_u64(i->value.data + COPY_VALUE_VERSION_AT);
}

/* Finds the record that the placeholder `same` refers to, in the base backups
 * from index `level` on. For a B+tree it skips the version check, which was
 * already done for the key that owns the tree. */
static bool look_up(struct backup_walk *w, struct file *f, unsigned level,
                    const struct copy_item *same, uint16_t slot,
                    struct cursor **found)
{
    struct cursor *k;
    int order = -1;

    if (level == w->c->n)
        return fail(w->c,
                    "%s needs a value that none of its base backups contains",
                    w->c->dirs[0].path);
    k = cursor_of(w, f, level, w->owner[level][slot]);
    if (k->has)
        order = slice_compare(k->item.key, same->key);
    while (order < 0) {
        if (!cursor_next(w, k))
            return false;
        order = k->has ? slice_compare(k->item.key, same->key) : 1;
    }
    if (order || (copy_item_is_data(same) &&
                  version_of(&k->item) != version_of(same)))
        return fail(w->c, "%s does not contain a value that %s needs",
                    w->c->dirs[level].path, w->c->dirs[0].path);
    if (k->item.kind == COPY_SAME)
        return look_up(w, f, level + 1, same, slot, found);
    *found = k;
    return true;
}

/* Replaces the placeholder for an unchanged value (COPY_SAME) with the record.
 * The value comes from a base backup, but the header from the newest one,
 * because the expiry time may have changed. */
static bool complete(struct backup_walk *w, struct copy_item *i)
{
    struct file *f = &w->files[w->place.group];
    enum copy_owner owner;
    struct cursor *k = NULL;
    uint32_t keyspace;
    uint16_t slot;

    if (copy_item_owner(i, &owner, &slot, &keyspace) != STATUS_OK ||
        !(copy_item_is_data(i) || copy_item_is_tree(i)))
        return fail(w->c, "%s", "the backup contains an invalid item");
    if (!look_up(w, f, 1, i, slot, &k) || !k)
        return false;
    if (copy_item_is_tree(i)) {
        memcpy(w->tree_key, i->key.data, sizeof w->tree_key);
        w->tree = k;
        *i = k->item;
        return true;
    }
    buf_clear(&w->value);
    buf_append(&w->value, i->value.data, COPY_VALUE_HEADER_BYTES);
    buf_append(&w->value, k->item.value.data + COPY_VALUE_HEADER_BYTES,
               k->item.value.size - COPY_VALUE_HEADER_BYTES);
    i->kind = COPY_RECORD;
    i->value = buf_slice(&w->value);
    return true;
}

/* Frees the buffers of a file and its cursors between chunks, keeping their
 * positions. */
static void suspend_file(struct file *f)
{
    for (unsigned i = 0; i < f->n; i++) {
        struct cursor *k = &f->cursors[i];
        if (k->r.chunk.size)
            backup_reader_back(&k->r);
        /* Rewind over the current item, which points into the chunk being
         * freed, so that it is read again. */
        if (k->has)
            k->at -= COPY_ITEM_BYTES + k->item.key.size + k->item.value.size;
        k->has = false;
        backup_reader_suspend(&k->r);
    }
    backup_reader_suspend(&f->r);
}

/* Advances to the next chunk of any group. Returns false at the end, or on an
 * error, which sets c->why. */
static bool next_chunk(struct backup_walk *w)
{
    const struct backup_manifest *m = &w->c->dirs[0].m;
    bool any = false, ended;

    if (w->reading) {
        suspend_file(&w->files[w->place.group]);
        w->place.group++;
    }
    w->reading = false;
    for (;; w->place.group++) {
        struct file *f;
        if (w->place.group == m->n_groups) {
            for (unsigned i = 0; i < m->n_groups; i++)
                any |= m->groups[i].chunks > w->place.chunk + 1;
            if (!any)
                return false;
            w->place.group = 0;
            w->place.chunk++;
            any = false;
        }
        if (m->groups[w->place.group].chunks <= w->place.chunk)
            continue;
        f = &w->files[w->place.group];
        if (!load(w, &f->r, &ended))
            return false;
        w->place.item = 0;
        w->items = reader_of(backup_reader_items(&f->r));
        w->reading = true;
        return true;
    }
}

/* Advances to the next page of the current tree, or clears w->tree after the
 * last. On failure, sets c->why. */
static bool next_page(struct backup_walk *w)
{
    struct cursor *k = w->tree;

    if (!cursor_next(w, k))
        return false;
    if (!k->has || k->item.key.size != COPY_PAGE_KEY_BYTES ||
        memcmp(k->item.key.data, w->tree_key, sizeof w->tree_key) != 0)
        w->tree = NULL;
    return true;
}

bool backup_walk_next(struct backup_walk *w, struct copy_item *item,
                      struct backup_position *place)
{
    if (w->tree && !next_page(w))
        return false;
    if (w->tree) {
        *item = w->tree->item;
        *place = w->place;
        w->place.item++;
        return true;
    }
    while (!w->reading || !reader_left(&w->items))
        if (!next_chunk(w))
            return false;
    if (copy_item_read(&w->items, item) != STATUS_OK)
        return fail(w->c, "%s", "the backup contains an invalid item");
    *place = w->place;
    w->place.item++;
    return item->kind != COPY_SAME || complete(w, item);
}

bool backup_chain_fits(struct backup_chain *c)
{
    struct backup_walk *w;
    struct backup_position place;
    struct copy_item item;

    if (c->n == 1)
        return true;
    w = backup_walk_new(c);
    while (backup_walk_next(w, &item, &place)) {
        c->level = MAX_OF(c->level, copy_item_level(&item));
        measure(c, &item);
    }
    backup_walk_free(w);
    return !c->why[0];
}
