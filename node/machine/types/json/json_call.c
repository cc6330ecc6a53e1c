/* json_call.c - see json_call.h. */
#include "node/machine/types/json/json_call.h"

#include "node/machine/calls/merge_sort.h"
#include "proto/json/doc_parse.h"

/* Costs, in bytes of the budget. */
enum { PATH_BYTE_COST = 16, SPLICE_COST = 128, DOCUMENT_COST = 128 };
enum { QUOTED_PATH_MAX = 200 };

static const char *const type_names[] = {
    [DOC_NULL] = "null",     [DOC_BOOLEAN] = "boolean", [DOC_NUMBER] = "number",
    [DOC_STRING] = "string", [DOC_ARRAY] = "array", [DOC_OBJECT] = "object"};

void json_call_run(struct call *c, void (*run)(struct json_call *j))
{
    const size_t granted = call_scans(c, 0);
    struct json_call j = {.c = c, .budget = json_value_budget(granted)};

    if (granted)
        run(&j);
    call_scans(c, granted - j.budget.left);
    if (!j.budget.left)
        call_stop(c, STATUS_TOO_LARGE);
    jsonpath_release(&j.path);
    buf_release(&j.found);
    buf_release(&j.splices);
    buf_release(&j.scratch);
    buf_release(&j.edits);
}

static bool spend(struct json_call *j, size_t bytes)
{
    if (!doc_spend(&j->budget, bytes))
        call_stop(j->c, STATUS_TOO_LARGE);
    return !call_over(j->c);
}

/* ---- arguments ---- */

bool json_call_ends_at(struct json_call *j, uint32_t n)
{
    if (call_is(j->c, n, "FORMAT"))
        call_error(j->c, "ERR the FORMAT option is not supported");
    else if (call_is(j->c, n, "FPHA"))
        call_error(j->c, "ERR the FPHA option is not supported");
    else if (j->c->n > n)
        call_syntax_error(j->c);
    return j->c->n <= n;
}

bool json_call_path(struct json_call *j, uint32_t i)
{
    const char *error;
    size_t at;

    j->path_text = i < j->c->n ? j->c->words[i] : slice_str(".");
    error = jsonpath_parse(j->path_text, &j->path, &at);
    if (error)
        call_error(j->c, "ERR invalid path at offset %zu: %s", at, error);
    return !error && spend(j, PATH_BYTE_COST * at);
}

bool json_call_value(struct json_call *j, uint32_t i)
{
    struct slice text = j->c->words[i];
    uint8_t *room = call_alloc(j->c, text.size);
    struct doc_parsed parsed;

    if (!room)
        return false;
    parsed = doc_parse(&j->budget, text, room);
    if (parsed.error)
        call_error(j->c, "ERR invalid JSON at offset %zu: %s", parsed.at,
                   parsed.error);
    j->value = parsed.value;
    j->value_depth = parsed.depth;
    return !parsed.error;
}

bool json_call_integers(struct json_call *j, uint32_t i, uint32_t n)
{
    for (uint32_t k = 0; k < n && i + k < j->c->n; k++)
        if (!call_integer(j->c, i + k, NULL, &j->integers[k]))
            return false;
    return true;
}

/* ---- reading ---- */

bool json_call_read(struct json_call *j, uint32_t i)
{
    struct json_value *v = &j->document;

    /* Read even if another key is missing, so that one fetch gets all. */
    json_value_open(j->c, j->c->words[i], v);
    if (v->exists && !call_aborted(j->c) && j->budget.left)
        json_value_load(j->c, v, &j->budget);
    return spend(j, DOCUMENT_COST + v->text.size / 2);
}

/* A replica sends no heartbeats during a call, so paths get only a part of the
 * budget there, and little for a small document. A write has this limit on
 * every host, because replicas will repeat it. */
static void search(struct json_call *j)
{
    enum { LEAST = 4 << 20, PER_BYTE = 64, MOST = 48 << 20 };
    size_t most = MIN_OF(LEAST + PER_BYTE * j->document.text.size,
                         MOST - j->searched);
    bool limited = j->c->host->applies || j->c->kind->traits & CALL_WRITES;
    size_t granted = limited ? MIN_OF(most, j->budget.left) : j->budget.left;
    struct doc_budget part = json_value_budget(granted);

    jsonpath_select(&part, &j->path, j->document.text, &j->found);
    j->searched += granted - part.left;
    doc_spend(&j->budget, granted - part.left);
    if (!part.left)
        call_stop(j->c, STATUS_TOO_LARGE);
}

/* Reads a node into `excerpt`, and returns it as a match. */
static struct jsonpath_match read_excerpt(struct json_call *j,
                                          struct json_node node, bool shallow)
{
    enum { KEPT = 3 }; /* at each end, so that no splice touches the gap */
    struct json_index *x = &j->document.index;
    struct json_excerpt *e = &j->excerpt;
    const size_t margin = node.depth > 0;
    const uint8_t *name;

    json_seek_end(x, &node);
    *e = (struct json_excerpt){.node = node, .start = node.name - margin};
    if (shallow && node.length && node.end - node.start > 2 * (size_t)KEPT) {
        struct buf text = {0};

        e->gap_at = node.start + KEPT - e->start;
        e->gap = node.end - node.start - 2 * (size_t)KEPT;
        json_index_render(x, e->start, node.end + margin,
                          &(struct json_edit){node.start + KEPT, e->gap}, 1,
                          &text);
        e->text = call_keep(j->c, buf_slice(&text));
        buf_release(&text);
    } else {
        e->text = json_index_read(x, e->start, node.end + margin - e->start);
    }
    if (!spend(j, 0))
        return (struct jsonpath_match){slice_str(""), slice_str("")};
    name = e->text.data + margin;
    return (struct jsonpath_match){
        slice_of(name, node.start - node.name - (node.start > node.name)),
        slice_of(name + (node.start - node.name),
                 node.end - node.start - e->gap),
        node.depth};
}

/* Follows a singular path through the index, up to the segment `until`. */
static void seek(struct json_call *j, unsigned until)
{
    struct json_node node = {0};

    if (json_seek_path(&j->document.index, &j->path, until, &node)) {
        const struct jsonpath_match m = read_excerpt(j, node, j->shallow);

        buf_append(&j->found, &m, spend(j, 0) ? sizeof m : 0);
    }
}

bool json_call_select(struct json_call *j)
{
    struct json_value *v = &j->document;

    buf_clear(&j->found);
    j->excerpt = (struct json_excerpt){0};
    if (!v->exists) {
        call_error(j->c, "ERR could not perform this operation on a key that "
                         "doesn't exist");
    } else if (v->index.k && j->path.singular &&
               (j->path.first || j->shallow)) {
        seek(j, 0);
    } else {
        if (v->index.k && !v->text.size)
            v->text = json_index_read(&v->index, 0, v->index.size);
        search(j);
    }
    j->matches = (const void *)j->found.data;
    j->n = j->found.size / sizeof *j->matches;
    return spend(j, 0);
}

struct slice json_call_select_parent(struct json_call *j)
{
    if (!j->document.index.k)
        return jsonpath_select_parent(&j->budget, &j->path, j->document.text,
                                      &j->found);
    seek(j, j->path.last);
    return jsonpath_step_at(&j->path, j->path.last).name;
}

int64_t json_call_length(struct json_call *j, const struct jsonpath_match *m)
{
    if (j->excerpt.text.size)
        return j->excerpt.node.length;
    return doc_type_of(m->value) == DOC_STRING
               ? (int64_t)doc_unquote(&j->budget, m->value, &j->scratch).size
               : doc_count(&j->budget, m->value);
}

bool json_call_element(struct json_call *j, const struct jsonpath_match *m,
                       int64_t index, struct doc_node *out)
{
    struct json_node node = j->excerpt.node;

    if (!j->excerpt.text.size)
        return doc_element(&j->budget, m->value, index, out);
    if (!json_seek_element(&j->document.index, index, &node))
        return false;
    *out = (struct doc_node){.text = read_excerpt(j, node, false).value};
    return true;
}

bool json_call_open(struct json_call *j)
{
    return json_call_path(j, 2) && json_call_read(j, 1);
}

const char *json_call_type_name(struct slice value)
{
    return doc_is_integer(value) ? "integer" : type_names[doc_type_of(value)];
}

void json_call_no_match(struct json_call *j, int type)
{
    struct slice path = j->path_text;
    size_t size = MIN_OF(path.size, (size_t)QUOTED_PATH_MAX);

    while ((doc_byte(path, size) & 0xc0) == 0x80) /* keep characters whole */
        size--;
    if (j->n && type != JSON_ANY_TYPE)
        call_error(j->c, "WRONGTYPE expected %s but found %s at path '%.*s'",
                   type_names[type], json_call_type_name(j->matches->value),
                   (int)size, path.data);
    else
        call_error(j->c, "ERR Path '%.*s' does not exist", (int)size,
                   path.data);
}

void json_call_each(struct json_call *j, int type, json_call_step *step)
{
    const bool legacy = j->path.legacy;
    struct buf *out = j->c->out;
    size_t start = out->size, n = j->n;

    if (!legacy)
        answer_begin(out, ANSWER_ARRAY, (uint32_t)n);
    else if (n && !(j->c->kind->traits & CALL_WRITES))
        n = 1;
    for (size_t i = 0; i < n && spend(j, 0); i++) {
        const struct jsonpath_match *m = &j->matches[i];

        if (type == JSON_ANY_TYPE || (int)doc_type_of(m->value) == type) {
            out->size = legacy ? start : out->size;
            step(j, m);
        } else if (!legacy) {
            answer_null(out);
        }
    }
    if (out->size == start)
        json_call_no_match(j, type);
}

/* ---- writing ---- */

bool json_call_fits_at(struct json_call *j, unsigned depth)
{
    if (depth + j->value_depth > DOC_DEPTH_MAX)
        call_error(j->c, "ERR a JSON document has at most 128 levels");
    return spend(j, 0);
}

void json_call_splice(struct json_call *j, struct slice range,
                      struct slice with)
{
    const struct doc_splice s = {range, with};

    if (spend(j, SPLICE_COST))
        buf_append(&j->splices, &s, sizeof s);
}

static int by_position(const void *a, const void *b)
{
    pause_point(1);
    return doc_splice_compare(a, b);
}

struct slice json_call_apply(struct json_call *j, struct slice text,
                             struct doc_splice *splices, size_t *n)
{
    size_t size = text.size;
    uint8_t *room = NULL;

    if (*n > 1)
        merge_sort(splices, *n, sizeof *splices, by_position);
    *n = doc_splices_prune(&j->budget, splices, *n, &size);
    if (json_value_fits(j->c, size) && spend(j, size / 2))
        room = call_alloc(j->c, size);
    return room ? doc_splices_apply(&j->budget, splices, *n, text, room)
                : slice_str("");
}

void json_call_edit(struct json_call *j, size_t start, size_t end,
                    struct slice with)
{
    const struct json_edit e = {start, end - start, with};

    buf_append(&j->edits, &e, sizeof e);
}

static size_t offset_of(const struct json_excerpt *e, const uint8_t *p)
{
    const size_t at = (size_t)(p - e->text.data);

    return e->start + at + (at > e->gap_at ? e->gap : 0);
}

/* Turns splices into edits, with the commas that doc_splices_apply() drops. */
static void add_edits(struct json_call *j, struct doc_splice *splices, size_t n)
{
    const struct json_excerpt whole = {j->document.text};
    const struct json_excerpt *e = j->excerpt.text.size ? &j->excerpt : &whole;
    const uint8_t *end = e->text.data;

    if (n > 1)
        merge_sort(splices, n, sizeof *splices, by_position);
    n = doc_splices_prune(&j->budget, splices, n, &(size_t){0});
    for (size_t i = 0; i < n; i++) {
        const struct doc_splice *s = &splices[i];
        const uint8_t *start = s->range.data;
        const bool follows_comma = start > end && start[-1] == ',';

        end = start + s->range.size;
        if (!s->with.size && follows_comma)
            start--;
        else if (!s->with.size)
            end += *end == ',';
        pause_point(1);
        json_call_edit(j, offset_of(e, start), offset_of(e, end), s->with);
    }
}

size_t json_call_save(struct json_call *j, enum key_event event)
{
    struct doc_splice *splices = (void *)j->splices.data;
    size_t n = j->splices.size / sizeof *splices;

    if (j->document.index.k && spend(j, 0)) {
        add_edits(j, splices, n);
        n = j->edits.size / sizeof(struct json_edit);
        if (n)
            json_value_edit(j->c, &j->document, (void *)j->edits.data, n,
                            event);
    } else if (n && spend(j, 0)) {
        json_value_write(j->c, &j->document,
                         json_call_apply(j, j->document.text, splices, &n),
                         event);
    }
    buf_clear(&j->splices);
    buf_clear(&j->edits);
    return n;
}
