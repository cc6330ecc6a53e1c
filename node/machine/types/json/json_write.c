/* json_write.c - the JSON commands that set, merge, delete and clear values. */

#include "node/machine/calls/merge_sort.h"
#include "node/machine/types/json/json_call.h"

static void remove_node(struct json_call *j, const struct jsonpath_match *m)
{
    const uint8_t *start = m->name.size ? m->name.data : m->value.data;

    json_call_splice(
        j, slice_of(start, (size_t)(m->value.data - start) + m->value.size),
        slice_str(""));
}

/* ---- SET, MSET and MERGE ---- */

static bool merges(const struct json_call *j)
{
    return j->c->kind->number == CALL_JSON_MERGE;
}

static bool removes(const struct json_call *j)
{
    return merges(j) && doc_type_of(j->value) == DOC_NULL;
}

/* Returns what replaces `old`, which is empty for a new node. */
static struct slice replacement(struct json_call *j, struct slice old)
{
    if (!merges(j) || doc_type_of(j->value) != DOC_OBJECT)
        return j->value;
    buf_clear(&j->scratch);
    doc_merge(&j->budget, old, j->value, &j->scratch);
    return call_keep(j->c, buf_slice(&j->scratch));
}

static int by_position(const void *a, const void *b)
{
    const struct jsonpath_match *x = a, *y = b;

    pause_point(1);
    return (x->value.data > y->value.data) - (x->value.data < y->value.data);
}

/* Merges from the last match to the first, so that a node includes the results
 * for the matches inside it. */
static void merge_matches(struct json_call *j)
{
    struct doc_splice *done = call_alloc(j->c, j->n * sizeof *done);
    size_t first = j->n; /* the results so far are done[first] and later */

    merge_sort(j->found.data, j->n, sizeof *j->matches, by_position);
    for (size_t i = j->n; i-- && json_call_fits_at(j, j->matches[i].depth);) {
        struct slice range = j->matches[i].value, old = range;
        size_t inner = first;

        if (i && range.data == j->matches[i - 1].value.data)
            continue;
        while (first < j->n && done[first].range.data < range.data + range.size)
            first++;
        if (inner < first)
            old = json_call_apply(j, range, done + inner,
                                  &(size_t){first - inner});
        done[--first] = (struct doc_splice){range, replacement(j, old)};
    }
    for (; first < j->n; first++)
        json_call_splice(j, done[first].range, done[first].with);
}

/* Changes only the members that the patch names. */
static void merge_by_index(struct json_call *j)
{
    const struct json_node *node = &j->excerpt.node;

    if (json_call_fits_at(j, node->depth))
        json_seek_merge(&j->document.index, node, j->value, &j->edits);
    if (!j->edits.size) /* it still counts as a write */
        json_call_edit(j, node->start, node->start, slice_str(""));
}

static void replace_matches(struct json_call *j)
{
    for (size_t i = 0; i < j->n; i++) {
        const struct jsonpath_match *m = &j->matches[i];

        if (removes(j) && m->name.size)
            remove_node(j, m);
        else if (json_call_fits_at(j, m->depth))
            json_call_splice(j, m->value, j->value);
    }
}

/* Adds the member that the path names. Returns false if it has no parent. */
static bool add_member(struct json_call *j)
{
    const struct jsonpath_match *parent;
    struct slice name, value;

    if (!j->path.singular) {
        call_error(j->c, "ERR the path matches nothing, and only a path of "
                         "single names and indexes can add a member");
        return false;
    }
    name = json_call_select_parent(j);
    parent = (const void *)j->found.data;
    if (!name.size)
        call_error(j->c, "ERR array index out of range");
    if (!j->found.size || doc_type_of(parent->value) != DOC_OBJECT ||
        !json_call_fits_at(j, parent->depth + 1))
        return false;
    if (removes(j))
        return true;
    value = replacement(j, slice_str(""));
    buf_clear(&j->scratch);
    buf_append(&j->scratch, ",", parent->value.size > 2);
    buf_append(&j->scratch, name.data, name.size);
    buf_u8(&j->scratch, ':');
    buf_append(&j->scratch, value.data, value.size);
    json_call_splice(j, json_call_end_of(parent->value),
                     buf_slice(&j->scratch));
    return true;
}

/* Executes the key, path and value from argument `i` on. Returns false if
 * nothing was set. */
static bool put(struct json_call *j, uint32_t i, bool nx, bool xx,
                enum key_event event)
{
    struct json_value *v = &j->document;
    bool whole;

    j->shallow = true;
    json_call_path(j, i + 1);
    whole = !j->path.first && !merges(j); /* the old text does not matter */
    if (!(whole ? json_value_open(j->c, j->c->words[i], v)
                : json_call_read(j, i)) ||
        !json_call_value(j, i + 2))
        return false;
    if (whole || !v->exists) {
        if (v->exists ? nx : xx)
            return false;
        if (j->path.first)
            call_error(j->c, "ERR new objects must be created at the root");
        json_value_write(j->c, v, replacement(j, slice_str("")), event);
        return true;
    }
    if (!json_call_select(j) || (j->n ? nx : xx || !add_member(j)))
        return false;
    if (!j->n || !merges(j) || doc_type_of(j->value) != DOC_OBJECT)
        replace_matches(j);
    else if (j->excerpt.text.size &&
             doc_type_of(j->matches->value) == DOC_OBJECT)
        merge_by_index(j);
    else
        merge_matches(j);
    json_call_save(j, event);
    return true;
}

static void reply_put(struct call *c, bool done)
{
    if (done)
        answer_ok(c->out);
    else
        answer_null(c->out);
}

JSON_COMMAND(set)
{
    bool nx = call_is(j->c, 4, "NX"), xx = call_is(j->c, 4, "XX");

    if (json_call_ends_at(j, nx || xx ? 5 : 4))
        reply_put(j->c, put(j, 1, nx, xx, KEY_EVENT_JSON_SET));
}

JSON_COMMAND(merge)
{
    reply_put(j->c, put(j, 1, false, false, KEY_EVENT_JSON_MERGE));
}

JSON_COMMAND(mset)
{
    struct call *c = j->c;

    if (c->n % 3 != 1)
        call_arity_error(c);
    for (uint32_t i = 1; i < c->n && !call_aborted(c); i += 3)
        if (!put(j, i, false, false, KEY_EVENT_JSON_MSET) && !call_over(c))
            json_call_no_match(j, JSON_ANY_TYPE);
    answer_ok(c->out);
}

/* ---- DEL and CLEAR ---- */

JSON_COMMAND(del)
{
    struct call *c = j->c;

    j->shallow = true;
    if (!json_call_ends_at(j, 3) || !json_call_path(j, 2) ||
        !json_value_open(c, c->words[1], &j->document))
        return;
    if (!j->document.exists) {
        answer_integer(c->out, 0);
    } else if (!j->path.first) {
        call_remove(c, c->words[1]);
        call_key_event(c, c->words[1], KEY_EVENT_JSON_DEL);
        call_key_event(c, c->words[1], KEY_EVENT_DEL);
        answer_integer(c->out, 1);
    } else if (json_call_read(j, 1) && json_call_select(j)) {
        for (size_t i = 0; i < j->n; i++)
            remove_node(j, &j->matches[i]);
        answer_integer(c->out, (int64_t)json_call_save(j, KEY_EVENT_JSON_DEL));
    }
}

JSON_COMMAND(clear)
{
    static const char *const cleared[DOC_OBJECT + 1] = {
        [DOC_NUMBER] = "0", [DOC_ARRAY] = "[]", [DOC_OBJECT] = "{}"};

    j->shallow = true;
    if (!json_call_ends_at(j, 3) || !json_call_open(j) || !json_call_select(j))
        return;
    for (size_t i = 0; i < j->n; i++) {
        struct slice value = j->matches[i].value;
        const char *with = cleared[doc_type_of(value)];

        pause_point(1);
        if (with && !slice_equal(value, slice_str(with)))
            json_call_splice(j, value, slice_str(with));
    }
    answer_integer(j->c->out, (int64_t)json_call_save(j, KEY_EVENT_JSON_CLEAR));
}
