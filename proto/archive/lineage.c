/* lineage.c - see lineage.h. */
#include "proto/archive/lineage.h"

#include <stdio.h>
#include <stdlib.h>

int archive_marker_compare(const struct archive_marker *a,
                           const struct archive_marker *b)
{
    if (a->generation != b->generation)
        return a->generation < b->generation ? -1 : 1;
    /* Generation 0 has no marker, and no rivals. */
    return a->generation ? memcmp(a->cluster, b->cluster, ID_BYTES) : 0;
}

void lineage_release(struct lineage *l)
{
    free(l->timelines);
    *l = (struct lineage){0};
}

static void note_marker(struct lineage *l, const struct archive_marker *m)
{
    if (archive_marker_compare(m, &l->last) > 0)
        l->last = *m;
}

void lineage_add_marker(struct lineage *l, const char *entry)
{
    struct archive_marker marker;

    if (archive_parse_marker(entry, &marker))
        note_marker(l, &marker);
}

void lineage_add_timeline(struct lineage *l, const char *name,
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

const struct lineage_timeline *lineage_find(const struct lineage *l,
                                            const char *name)
{
    for (unsigned i = 0; i < l->count; i++)
        if (!strcmp(l->timelines[i].name.text, name))
            return &l->timelines[i];
    return NULL;
}

const struct lineage_timeline *lineage_parent(const struct lineage *l,
                                              const struct lineage_timeline *t)
{
    /* A parent sorts first, which rules out cycles. */
    return strcmp(t->file.parent, t->name.text) < 0
               ? lineage_find(l, t->file.parent)
               : NULL;
}

static bool is_newer(const struct lineage_timeline *a,
                     const struct lineage_timeline *b)
{
    int order = archive_marker_compare(&a->file.primary, &b->file.primary);

    return (order ? order : strcmp(a->name.text, b->name.text)) > 0;
}

const struct lineage_timeline *lineage_newest(const struct lineage *l)
{
    const struct lineage_timeline *newest = NULL;

    for (unsigned i = 0; i < l->count; i++)
        if (!newest || is_newer(&l->timelines[i], newest))
            newest = &l->timelines[i];
    return newest;
}

bool lineage_deposes(const struct lineage *l, const struct archive_marker *own)
{
    return archive_marker_compare(&l->last, own) > 0 &&
           memcmp(l->last.cluster, own->cluster, ID_BYTES) != 0;
}

uint64_t lineage_next_generation(const struct lineage *l, uint64_t known)
{
    return MAX_OF(l->last.generation, known) + 1;
}

/* Returns the oldest ID of a cut: the start of a child is its parent cut. */
static uint64_t original_id(const struct lineage *l,
                            const struct lineage_timeline *t, uint64_t id)
{
    for (; t && t->file.parent[0] && id == t->file.start.id;
         t = lineage_parent(l, t))
        id = t->file.parent_cut.id;
    return id;
}

struct lineage_step lineage_next(const struct lineage *l,
                                 const uint8_t cluster[ID_BYTES],
                                 const char *timeline, struct archive_point at)
{
    const struct lineage_timeline *own = lineage_find(l, timeline);
    const struct lineage_timeline *newest = lineage_newest(l);
    uint64_t id = original_id(l, own, at.id), last = UINT64_MAX;

    if (own && archive_marker_compare(&l->last, &newest->file.primary) > 0 &&
        memcmp(l->last.cluster, cluster, ID_BYTES) != 0)
        return (struct lineage_step){LINEAGE_WAIT, at.sequence, NULL};
    for (const struct lineage_timeline *t = newest; t;
         t = lineage_parent(l, t)) {
        if (t == own && at.sequence < last)
            return (struct lineage_step){LINEAGE_APPLY, last, own};
        if (t == own)
            return (struct lineage_step){LINEAGE_FORK, at.sequence, newest};
        if (t->file.parent[0] && original_id(l, t, t->file.start.id) == id)
            return (struct lineage_step){LINEAGE_JUMP, at.sequence, t};
        last = t->file.parent_cut.sequence;
    }
    if (!own)
        return (struct lineage_step){LINEAGE_UNKNOWN, at.sequence, NULL};
    /* Stop before changes that any promotion has abandoned. */
    last = UINT64_MAX;
    for (unsigned i = 0; i < l->count; i++)
        if (lineage_parent(l, &l->timelines[i]) == own)
            last = MIN_OF(last, l->timelines[i].file.parent_cut.sequence);
    return (struct lineage_step){LINEAGE_FORK, last, newest};
}
