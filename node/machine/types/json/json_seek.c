/* json_seek.c - see json_seek.h. */
#include "node/machine/types/json/json_seek.h"

#include "proto/json/doc_edit.h"

static enum doc_type type_at(struct json_index *x, size_t at)
{
    return doc_type_of(json_index_read(x, at, 1));
}

/* Returns a cursor after the node's opening bracket. */
static struct json_cursor inside(const struct json_node *node)
{
    return (struct json_cursor){node->start + 1, (int)node->depth + 1};
}

static bool is_empty(struct json_index *x, const struct json_node *node)
{
    const uint8_t second = doc_byte(json_index_read(x, node->start + 1, 1), 0);

    return !second || second == ']' || second == '}';
}

void json_seek_end(struct json_index *x, struct json_node *node)
{
    const enum doc_type type = type_at(x, node->start);
    struct json_cursor c = inside(node);

    if (type < DOC_STRING) { /* ends before a comma or bracket */
        c.depth--;
        json_index_advance(x, &c, 1, NULL);
        node->end = c.at - 1;
        node->length = 0;
        return;
    }
    c.in_string = type == DOC_STRING;
    json_index_advance(x, &c, UINT32_MAX, NULL);
    node->end = c.at;
    node->length = c.units + (type != DOC_STRING && c.at > node->start + 2);
}

bool json_seek_element(struct json_index *x, int64_t index,
                       struct json_node *node)
{
    struct json_cursor c = inside(node);

    if (index < 0 || index > DOC_BYTES_MAX || is_empty(x, node) ||
        (index && !json_index_advance(x, &c, (uint32_t)index, NULL)))
        return false;
    *node = (struct json_node){c.at, c.at, node->depth + 1};
    return true;
}

/* Returns the name of the member at the cursor, and sets `*out` to it. */
static struct slice read_member(struct json_index *x, struct json_cursor *c,
                                struct json_node *out)
{
    struct json_cursor name = {c->at + 1, c->depth + 1, true};

    json_index_advance(x, &name, UINT32_MAX, NULL);
    *out = (struct json_node){c->at, name.at + 1, (unsigned)c->depth};
    c->at = out->start;
    return json_index_read(x, out->name, name.at - out->name);
}

static bool seek_member(struct json_index *x, struct slice name,
                        struct json_node *node)
{
    const struct json_names names = {1, {json_summary_hash(name)}};
    struct json_cursor c = inside(node);

    for (bool more = !is_empty(x, node); more;
         more = json_index_advance(x, &c, 1, &names)) {
        /* With its closing quote, no name is the start of another. */
        if (c.at + name.size < x->size &&
            slice_equal(json_index_read(x, c.at, name.size), name)) {
            *node = (struct json_node){c.at, c.at + name.size + 1,
                                       node->depth + 1};
            return true;
        }
    }
    return false;
}

bool json_seek_path(struct json_index *x, const struct jsonpath *path,
                    unsigned until, struct json_node *node)
{
    for (unsigned segment = path->first; segment != until;) {
        struct jsonpath_step step = jsonpath_step_at(path, segment);

        if (type_at(x, node->start) !=
            (step.name.size ? DOC_OBJECT : DOC_ARRAY))
            return false;
        if (step.index < 0) {
            json_seek_end(x, node);
            step.index += node->length;
        }
        if (step.name.size ? !seek_member(x, step.name, node)
                           : !json_seek_element(x, step.index, node))
            return false;
        segment = step.next;
    }
    return true;
}

/* ---- merge patches ---- */

struct merge {
    struct json_index *x;
    struct buf *edits;
    struct buf text; /* what the next edit inserts */
    size_t first;    /* offset of the first member that has not been removed */
};

static void add_edit(struct merge *m, size_t start, size_t end)
{
    const struct json_edit e = {start, end - start,
                                call_keep(m->x->c, buf_slice(&m->text))};

    buf_append(m->edits, &e, sizeof e);
    buf_clear(&m->text);
}

/* `end` is the offset of the comma, if `more`, or of the closing bracket. */
static void change_member(struct merge *m, const struct json_node *member,
                          size_t end, bool more, struct slice patch)
{
    if (doc_type_of(patch) == DOC_NULL && member->name == m->first) {
        m->first = end + more;
        add_edit(m, member->name, m->first);
    } else if (doc_type_of(patch) == DOC_NULL) {
        add_edit(m, member->name - 1, end);
    } else if (doc_type_of(patch) == DOC_OBJECT &&
               type_at(m->x, member->start) == DOC_OBJECT) {
        json_seek_merge(m->x, member, patch, m->edits);
    } else {
        doc_merge(m->x->budget, slice_str(""), patch, &m->text);
        add_edit(m, member->start, end);
    }
}

/* Inserts the unused changes before the closing bracket at offset `end`. */
static void add_members(struct merge *m, const struct doc_node *changes,
                        size_t n, size_t end)
{
    for (size_t i = 0; i < n; i++) {
        if (doc_type_of(changes[i].text) == DOC_NULL) /* or used, and empty */
            continue;
        buf_append(&m->text, ",", m->text.size || m->first < end);
        buf_append(&m->text, changes[i].name.data, changes[i].name.size);
        buf_u8(&m->text, ':');
        doc_merge(m->x->budget, slice_str(""), changes[i].text, &m->text);
    }
    if (m->text.size)
        add_edit(m, end, end);
}

void json_seek_merge(struct json_index *x, const struct json_node *node,
                     struct slice patch, struct buf *edits)
{
    struct merge m = {x, edits, .first = node->start + 1};
    struct json_cursor c = inside(node);
    struct json_names names = {0};
    struct doc_index index;
    struct buf all = {0};
    const size_t n = doc_children(x->budget, patch, &all);
    struct doc_node *changes = (void *)all.data;
    bool more = !is_empty(x, node);

    doc_index_init(x->budget, &index, changes, n);
    for (; n <= ARRAY_LEN(names.hashes) && names.n < n; names.n++)
        names.hashes[names.n] = json_summary_hash(changes[names.n].name);
    c.at += !more;
    for (size_t left = n; more && left;) {
        struct json_node member;
        struct doc_node *change =
            doc_index_find(x->budget, &index, read_member(x, &c, &member));

        more = json_index_advance(x, &c, 1, change ? NULL : &names);
        if (change && !call_over(x->c)) {
            change_member(&m, &member, c.at - 1, more, change->text);
            change->text.size = 0;
            left--;
        }
    }
    add_members(&m, changes, n, c.at - 1);
    doc_index_release(&index);
    buf_release(&all);
    buf_release(&m.text);
}
