/* doc_edit.c - see doc_edit.h. */
#include "proto/json/doc_edit.h"

#include <stdlib.h>

int doc_splice_compare(const struct doc_splice *x, const struct doc_splice *y)
{
    if (x->range.data != y->range.data)
        return x->range.data < y->range.data ? -1 : 1;
    return (x->range.size < y->range.size) - (x->range.size > y->range.size);
}

size_t doc_splices_prune(struct doc_budget *b, struct doc_splice *splices,
                         size_t n, size_t *size)
{
    const uint8_t *next = NULL;
    size_t kept = 0;

    for (size_t i = 0; i < n; i++) {
        const struct doc_splice s = splices[i];

        doc_spend(b, 0);
        if (kept && s.range.data < next)
            continue;
        next = s.range.data + MAX_OF(s.range.size, (size_t)1);
        *size = *size - s.range.size + s.with.size;
        splices[kept++] = s;
    }
    return kept;
}

static uint8_t *copy(uint8_t *to, const uint8_t *from, const uint8_t *end)
{
    size_t size = from < end ? (size_t)(end - from) : 0;

    memcpy(to, from, size);
    return to + size;
}

struct slice doc_splices_apply(struct doc_budget *b,
                               const struct doc_splice *splices, size_t n,
                               struct slice document, uint8_t *room)
{
    const uint8_t *from = document.data, *end = from + document.size;
    uint8_t *to = room;

    for (size_t i = 0; i < n; i++) {
        const struct doc_splice *s = &splices[i];

        doc_spend(b, 0);
        to = copy(to, from, s->range.data);
        from = s->range.data + s->range.size;
        if (s->with.size)
            to = copy(to, s->with.data, s->with.data + s->with.size);
        else if (to > room && to[-1] == ',')
            to--;
        else if (from < end && *from == ',')
            from++;
    }
    return slice_of(room, (size_t)(copy(to, from, end) - room));
}

/* ---- merge patches ---- */

/* Appends a member and a comma. `change` may be NULL, and is marked as used. */
static void merge_member(struct doc_budget *b, const struct doc_node *old,
                         struct doc_node *change, struct buf *out)
{
    if (change && doc_type_of(change->text) == DOC_NULL)
        return;
    buf_append(out, old->name.data, old->name.size);
    buf_u8(out, ':');
    if (change) {
        doc_merge(b, old->text, change->text, out);
        change->text.size = 0;
    } else {
        buf_append(out, old->text.data, old->text.size);
    }
    buf_u8(out, ',');
}

void doc_merge(struct doc_budget *b, struct slice target, struct slice patch,
               struct buf *out)
{
    struct doc_index index;
    struct doc_node *nodes;
    struct buf all = {0};
    size_t changes, members;

    if (doc_type_of(patch) != DOC_OBJECT) {
        if (doc_spend(b, patch.size))
            buf_append(out, patch.data, patch.size);
        return;
    }
    changes = doc_children(b, patch, &all);
    members =
        doc_type_of(target) == DOC_OBJECT ? doc_children(b, target, &all) : 0;
    nodes = (void *)all.data;
    doc_index_init(b, &index, nodes, changes);
    buf_u8(out, '{');
    for (size_t i = changes; i < changes + members && b->left; i++)
        merge_member(b, &nodes[i], doc_index_find(b, &index, nodes[i].name),
                     out);
    for (size_t i = 0; i < changes && b->left; i++)
        if (nodes[i].text.size)
            merge_member(b, &(struct doc_node){.name = nodes[i].name},
                         &nodes[i], out);
    out->size -= out->data[out->size - 1] == ',';
    buf_u8(out, '}');
    doc_index_release(&index);
    buf_release(&all);
}
