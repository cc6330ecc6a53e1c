/* lineage.c - see lineage.h. */
#include "proto/archive/lineage.h"

#include <stdio.h>
#include <stdlib.h>

struct archive_marker archive_marker_of(const struct cluster_map *map)
{
    struct archive_marker marker = {.generation = map->role.generation};

    memcpy(marker.cluster, map->cluster, ID_BYTES);
    return marker;
}

int archive_marker_compare(const struct archive_marker *a,
                           const struct archive_marker *b)
{
    if (a->generation != b->generation)
        return a->generation < b->generation ? -1 : 1;
    /* Generation 0 has no marker, and no rivals. */
    return a->generation ? memcmp(a->cluster, b->cluster, ID_BYTES) : 0;
}

void lineage_release(struct archive_lineage *l)
{
    free(l->timelines);
    *l = (struct archive_lineage){0};
}

static void note_marker(struct archive_lineage *l,
                        const struct archive_marker *m)
{
    if (archive_marker_compare(m, &l->last) > 0)
        l->last = *m;
}

void lineage_add_marker(struct archive_lineage *l, const char *entry)
{
    struct archive_marker marker;

    if (archive_parse_marker(entry, &marker))
        note_marker(l, &marker);
}

void lineage_add_timeline(struct archive_lineage *l, const char *name,
                          const struct archive_timeline *file)
{
    const struct lineage_timeline *known = lineage_find(l, name);
    size_t at = known ? (size_t)(known - l->timelines) : l->count++;
    struct lineage_timeline added = {.file = *file};

    snprintf(added.name.text, sizeof added.name.text, "%s", name);
    l->timelines = xrealloc(l->timelines, l->count * sizeof *l->timelines);
    l->timelines[at] = added;
    note_marker(l, &added.file.primary);
}

const struct lineage_timeline *lineage_find(const struct archive_lineage *l,
                                            const char *name)
{
    for (unsigned i = 0; i < l->count; i++)
        if (!strcmp(l->timelines[i].name.text, name))
            return &l->timelines[i];
    return NULL;
}

static bool is_newer(const struct lineage_timeline *a,
                     const struct lineage_timeline *b)
{
    int order = archive_marker_compare(&a->file.primary, &b->file.primary);

    return (order ? order : strcmp(a->name.text, b->name.text)) > 0;
}

const struct lineage_timeline *lineage_parent(const struct archive_lineage *l,
                                              const struct lineage_timeline *t)
{
    const struct lineage_timeline *parent = lineage_find(l, t->file.parent);

    return parent && is_newer(t, parent) ? parent : NULL; /* no cycles */
}

/* `limit` may be NULL. */
static const struct lineage_timeline *
newest_before(const struct archive_lineage *l,
              const struct lineage_timeline *limit)
{
    const struct lineage_timeline *newest = NULL;

    for (unsigned i = 0; i < l->count; i++) {
        const struct lineage_timeline *t = &l->timelines[i];
        if ((!limit || is_newer(limit, t)) && (!newest || is_newer(t, newest)))
            newest = t;
    }
    return newest;
}

const struct lineage_timeline *lineage_newest(const struct archive_lineage *l)
{
    return newest_before(l, NULL);
}

uint64_t lineage_walk_back(struct lineage_walk *w, const char *name,
                           const struct archive_timeline *file)
{
    int order = w->later.parent[0] ? strcmp(name, w->later.parent) : -1;
    uint64_t kept = order ? UINT64_MAX : w->later.parent_cut.sequence;

    if (order > 0)
        return 0;
    /* A primary that had a gap has an earlier timeline of its own. */
    if (!w->later.parent[0] && file->start.id &&
        archive_marker_compare(&file->primary, &w->later.primary) < 0 &&
        memcmp(file->primary.cluster, w->later.primary.cluster, ID_BYTES) != 0)
        return 0;
    w->later = *file;
    return kept;
}

bool lineage_deposes(const struct archive_lineage *l,
                     const struct archive_marker *own)
{
    return archive_marker_compare(&l->last, own) > 0 &&
           memcmp(l->last.cluster, own->cluster, ID_BYTES) != 0;
}

struct archive_marker lineage_next_marker(const struct archive_lineage *l,
                                          const uint8_t cluster[ID_BYTES],
                                          uint64_t known)
{
    struct archive_marker next = l->last;

    if (memcmp(next.cluster, cluster, ID_BYTES) != 0 ||
        next.generation <= known)
        next.generation = MAX_OF(next.generation, known) + 2;
    memcpy(next.cluster, cluster, ID_BYTES);
    return next;
}

struct archive_marker lineage_claim(const struct archive_lineage *l,
                                    struct archive_marker own)
{
    if (archive_marker_compare(&l->last, &own) >= 0)
        return l->last;
    own.generation++;
    return own;
}

/* Returns the oldest ID of a cut: the start of a child is its parent cut. */
static uint64_t original_id(const struct archive_lineage *l,
                            const struct lineage_timeline *t, uint64_t id)
{
    for (; t && t->file.parent[0] && id == t->file.start.id;
         t = lineage_parent(l, t))
        id = t->file.parent_cut.id;
    return id;
}

struct lineage_step lineage_next(const struct archive_lineage *l,
                                 const uint8_t cluster[ID_BYTES],
                                 const char *timeline, struct archive_point at)
{
    const struct lineage_timeline *own = lineage_find(l, timeline);
    const struct lineage_timeline *newest = lineage_newest(l), *t = newest;
    uint64_t id = original_id(l, own, at.id), last = UINT64_MAX;

    if (own && archive_marker_compare(&l->last, &newest->file.primary) > 0 &&
        memcmp(l->last.cluster, cluster, ID_BYTES) != 0)
        return (struct lineage_step){LINEAGE_WAIT, at.sequence, NULL};
    /* Go back from the newest timeline, also across gaps. */
    while (t && t != own) {
        const struct lineage_timeline *parent = lineage_parent(l, t);

        if (t->file.parent[0] && original_id(l, t, t->file.start.id) == id)
            return (struct lineage_step){LINEAGE_JUMP, at.sequence, t};
        last = parent ? t->file.parent_cut.sequence : UINT64_MAX;
        t = parent ? parent : newest_before(l, t);
    }
    if (!own)
        return (struct lineage_step){LINEAGE_UNKNOWN, at.sequence, NULL};
    if (!t || at.sequence >= last)
        return (struct lineage_step){LINEAGE_FORK, at.sequence, newest};
    if (own != newest && last == UINT64_MAX)
        return (struct lineage_step){LINEAGE_FORK, last, newest};
    return (struct lineage_step){LINEAGE_APPLY, last, own};
}
