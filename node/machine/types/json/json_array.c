/* json_array.c - the JSON commands that change or search arrays. */
#include "node/machine/types/json/json_call.h"

/* Returns the position nearest to an index, which counts from the end if it is
 * negative. */
static int64_t nearest(int64_t index, int64_t n)
{
    index = index < 0 ? index + n : MIN_OF(index, n - 1);
    return MAX_OF(index, (int64_t)0);
}

/* ---- ARRAPPEND and ARRINSERT ---- */

static bool appends(const struct json_call *j)
{
    return j->c->kind->number == CALL_JSON_ARRAPPEND;
}

static uint32_t first_value(const struct json_call *j)
{
    return appends(j) ? 3 : 4;
}

/* Parses the values into `scratch`, with commas between and around them. */
static bool parse_values(struct json_call *j)
{
    unsigned depth = 0;

    buf_u8(&j->scratch, ',');
    for (uint32_t i = first_value(j); i < j->c->n; i++) {
        if (!json_call_value(j, i))
            return false;
        depth = MAX_OF(depth, j->value_depth);
        buf_append(&j->scratch, j->value.data, j->value.size);
        buf_u8(&j->scratch, ',');
    }
    j->value_depth = depth;
    return true;
}

static void insert(struct json_call *j, const struct jsonpath_match *m)
{
    int64_t n = json_call_length(j, m);
    int64_t index = appends(j) ? n : j->integers[0];
    struct slice all = buf_slice(&j->scratch);
    struct doc_node next;

    index += index < 0 ? n : 0;
    json_call_fits_at(j, m->depth + 1);
    if (index == n)
        json_call_splice(j, json_call_end_of(m->value),
                         slice_of(all.data + !n, all.size - 1 - !n));
    else if (json_call_element(j, m, index, &next))
        json_call_splice(j, slice_of(next.text.data, 0),
                         slice_of(all.data + 1, all.size - 1));
    else
        call_error(j->c, "ERR index out of bounds");
    answer_integer(j->c->out, n + j->c->n - first_value(j));
}

JSON_COMMAND(arrinsert)
{
    j->shallow = true;
    if (json_call_integers(j, 3, !appends(j)) && json_call_open(j) &&
        parse_values(j) && json_call_select(j))
        json_call_each(j, DOC_ARRAY, insert);
    json_call_save(j, appends(j) ? KEY_EVENT_JSON_ARRAPPEND
                                 : KEY_EVENT_JSON_ARRINSERT);
}

/* ---- ARRPOP and ARRTRIM ---- */

static void pop(struct json_call *j, const struct jsonpath_match *m)
{
    int64_t index = j->integers[0];
    struct doc_node node;

    if (index)
        index = nearest(index, json_call_length(j, m));
    if (!json_call_element(j, m, index, &node)) {
        answer_null(j->c->out);
        return;
    }
    node.text = doc_value(&j->budget, node.text);
    json_call_splice(j, node.text, slice_str(""));
    answer_bytes(j->c->out, node.text);
}

JSON_COMMAND(arrpop)
{
    j->shallow = true;
    j->integers[0] = -1;
    if (json_call_ends_at(j, 4) && json_call_integers(j, 3, 1) &&
        json_call_open(j) && json_call_select(j))
        json_call_each(j, DOC_ARRAY, pop);
    json_call_save(j, KEY_EVENT_JSON_ARRPOP);
}

static void remove_between(struct json_call *j, const uint8_t *start,
                           const uint8_t *end)
{
    if (start < end)
        json_call_splice(j, slice_of(start, (size_t)(end - start)),
                         slice_str(""));
}

static void trim_by_index(struct json_call *j, int64_t first, int64_t kept)
{
    const struct json_node array = j->excerpt.node;
    struct json_index *x = &j->document.index;
    struct json_node from = array, to = array;

    if (!kept || !json_seek_element(x, first, &from))
        from.start = array.end - 1;
    if (from.start > array.start + 1)
        json_call_edit(j, array.start + 1, from.start, slice_str(""));
    if (kept && json_seek_element(x, first + kept, &to))
        json_call_edit(j, to.start - 1, array.end - 1, slice_str(""));
    answer_integer(j->c->out, kept);
}

static void trim(struct json_call *j, const struct jsonpath_match *m)
{
    const uint8_t *start = m->value.data + 1;
    const uint8_t *end = json_call_end_of(m->value).data;
    int64_t n = json_call_length(j, m);
    int64_t first = j->integers[0] < n ? nearest(j->integers[0], n) : n;
    int64_t kept = nearest(j->integers[1], n) + 1 - first;
    struct doc_node node;
    bool more;

    if (j->excerpt.text.size) {
        trim_by_index(j, first, n && kept > 0 ? kept : 0);
        return;
    }
    more = kept > 0 && doc_element(&j->budget, m->value, first, &node);
    answer_integer(j->c->out, more ? kept : 0);
    remove_between(j, start, more ? node.text.data - 1 : end);
    while (more && kept--)
        more = doc_next(&j->budget, &node);
    if (more)
        remove_between(j, node.text.data, end);
}

JSON_COMMAND(arrtrim)
{
    j->shallow = true;
    if (json_call_integers(j, 3, 2) && json_call_open(j) && json_call_select(j))
        json_call_each(j, DOC_ARRAY, trim);
    json_call_save(j, KEY_EVENT_JSON_ARRTRIM);
}

/* ---- ARRINDEX ---- */

/* The end of the range is excluded, and 0 stands for the array's end. */
static void search(struct json_call *j, const struct jsonpath_match *m)
{
    struct doc_budget *b = &j->budget;
    int64_t start = j->integers[0], end = j->integers[1];
    int64_t n = start || end < 0 ? doc_count(b, m->value) : INT32_MAX;
    int64_t i = nearest(start, n);
    struct doc_node node;
    bool more = doc_element(b, m->value, i, &node);

    end += end <= 0 ? n : 0;
    while (more && i < end &&
           !doc_equal(b, doc_value(b, node.text), j->value, true)) {
        more = doc_next(b, &node);
        i++;
    }
    answer_integer(j->c->out, more && i < end ? i : -1);
}

JSON_COMMAND(arrindex)
{
    if (json_call_ends_at(j, 6) && json_call_integers(j, 4, 2) &&
        json_call_open(j) && json_call_value(j, 3) && json_call_select(j))
        json_call_each(j, DOC_ARRAY, search);
}
