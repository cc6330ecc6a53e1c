/* jsonpath_select.c - evaluates a path; see jsonpath.h.
 *
 * The search is depth-first, so it keeps no intermediate lists. Its functions
 * return false to end it. */
#include "proto/json/jsonpath_terms.h"

/* Costs, in bytes of the budget. A match includes what a command does with
 * it. */
enum { TERM_COST = 8, MATCH_COST = 96 };

struct search {
    struct doc_budget *budget;
    const struct jsonpath *path;
    unsigned until;      /* the segment at which a node matches */
    struct buf *matches; /* NULL: end at the first match, and set `found` */
    struct slice found;
};

static bool visit(struct search *s, unsigned segment,
                  const struct doc_node *node, unsigned depth);

static struct slice literal_of(const struct jsonpath *path,
                               const struct term *t)
{
    return slice_of(path->literals.data + t->at, t->size);
}

/* ---- filters ---- */

/* Returns the first value that a query in a filter selects, or nothing. */
static struct slice first_value(const struct search *s, const struct term *t,
                                struct slice text, unsigned depth)
{
    struct search inner = {.budget = s->budget, .path = s->path};

    visit(&inner, t->child, &(struct doc_node){.text = text}, depth);
    return inner.found;
}

static struct slice operand(const struct search *s, const struct term *t,
                            struct slice current, unsigned depth)
{
    return t->kind == TERM_LITERAL ? literal_of(s->path, t)
           : t->kind == TERM_ROOT  ? t->found
                                   : first_value(s, t, current, depth);
}

static unsigned compare(struct doc_budget *b, struct slice x, struct slice y)
{
    enum doc_type type = doc_type_of(x);
    int order;

    if (type != doc_type_of(y) || (type != DOC_NUMBER && type != DOC_STRING))
        return doc_equal(b, x, y, false) ? IS_EQUAL : IS_UNORDERED;
    order = doc_order(b, x, y);
    return order < 0 ? IS_LESS : order ? IS_GREATER : IS_EQUAL;
}

static bool holds(const struct search *s, unsigned expression,
                  struct slice current, unsigned depth)
{
    const struct term *t = term_at(s->path, expression), *left;

    if (!doc_spend(s->budget, TERM_COST))
        return false;
    switch (t->kind) {
    case TERM_OR:
    case TERM_AND:
        for (unsigned i = t->child; i; i = term_at(s->path, i)->next)
            if (holds(s, i, current, depth) == (t->kind == TERM_OR))
                return t->kind == TERM_OR;
        return t->kind == TERM_AND;
    case TERM_NOT:
        return !holds(s, t->child, current, depth);
    case TERM_COMPARE:
        left = term_at(s->path, t->child);
        return t->accepts &
               compare(s->budget, operand(s, left, current, depth),
                       operand(s, term_at(s->path, left->next), current,
                               depth));
    default:
        return operand(s, t, current, depth).size;
    }
}

/* ---- selectors ---- */

/* Converts a slice's bound to a position from `least` to `least` + `n`. */
static int64_t bound(int64_t index, int64_t n, int64_t least)
{
    index += index < 0 ? n : 0;
    return index < least ? least : MIN_OF(index, least + n);
}

static bool select_slice(struct search *s, const struct term *t, unsigned next,
                         struct slice array, unsigned depth)
{
    const bool back = t->step < 0, counted = back || t->start < 0 || t->end < 0;
    int64_t n = counted ? doc_count(s->budget, array) : INT32_MAX, i = 0;
    int64_t start = bound(t->start, n, -back), end = bound(t->end, n, -back);
    struct buf reversed = {0};
    struct doc_node node;
    bool going = true;

    DOC_EACH(s->budget, array, &node) {
        if (!going || (back ? i > start : i >= end))
            break;
        if ((back ? i > end : i >= start) && (i - start) % t->step == 0) {
            if (!back)
                going = visit(s, next, &node, depth);
            else if (doc_spend(s->budget, MATCH_COST))
                buf_append(&reversed, &node, sizeof node);
        }
        i++;
    }
    while (going && reversed.size) {
        reversed.size -= sizeof node;
        going = visit(s, next, (void *)(reversed.data + reversed.size), depth);
    }
    buf_release(&reversed);
    return going;
}

/* Continues at the segment `next` with each child of `text` that `t` selects.
 * `depth` is that of the children. */
static bool select_children(struct search *s, const struct term *t,
                            unsigned next, struct slice text, unsigned depth)
{
    struct doc_budget *b = s->budget;
    bool array = doc_type_of(text) == DOC_ARRAY;
    struct doc_node node;

    switch (t->kind) {
    case TERM_NAME:
        if (array)
            return true;
        DOC_EACH(b, text, &node)
            if (slice_equal(node.name, literal_of(s->path, t)))
                return visit(s, next, &node, depth);
        return true;
    case TERM_INDEX:
        return !array ||
               !doc_element(b, text,
                            t->start + (t->start < 0 ? doc_count(b, text) : 0),
                            &node) ||
               visit(s, next, &node, depth);
    case TERM_SLICE:
        return !array || !t->step || select_slice(s, t, next, text, depth);
    default:
        DOC_EACH(b, text, &node)
            if ((!t->child || holds(s, t->child, node.text, depth)) &&
                !visit(s, next, &node, depth))
                return false;
        return true;
    }
}

/* ---- segments ---- */

static bool add_match(struct search *s, const struct doc_node *node,
                      unsigned depth)
{
    const struct jsonpath_match m = {
        node->name, depth ? doc_value(s->budget, node->text) : node->text,
        depth};

    s->found = m.value;
    if (!s->matches || !doc_spend(s->budget, MATCH_COST))
        return false;
    buf_append(s->matches, &m, sizeof m);
    return true;
}

static bool visit(struct search *s, unsigned segment,
                  const struct doc_node *node, unsigned depth)
{
    const struct term *t;
    struct doc_node child;

    if (!doc_spend(s->budget, TERM_COST + node->name.size))
        return false;
    if (segment == s->until)
        return add_match(s, node, depth);
    if (doc_type_of(node->text) < DOC_ARRAY || depth == DOC_DEPTH_MAX)
        return true;
    t = term_at(s->path, segment);
    for (unsigned i = t->child; i; i = term_at(s->path, i)->next)
        if (!doc_spend(s->budget, TERM_COST) ||
            !select_children(s, term_at(s->path, i), t->next, node->text,
                             depth + 1))
            return false;
    if (t->kind == TERM_DESCENDANT)
        DOC_EACH(s->budget, node->text, &child)
            if (!visit(s, segment, &child, depth + 1))
                return false;
    return true;
}

void jsonpath_select(struct doc_budget *b, struct jsonpath *path,
                     struct slice document, struct buf *matches)
{
    struct search s = {.budget = b, .path = path, .matches = matches};

    /* A query from `$` has the same result for every filtered node. */
    for (unsigned i = 1; i <= term_count(path) && doc_spend(b, 1); i++) {
        struct term *t = term_at(path, i);

        if (t->kind == TERM_ROOT)
            t->found = first_value(&s, t, document, 0);
    }
    visit(&s, path->first, &(struct doc_node){.text = document}, 0);
}

struct slice jsonpath_select_parent(struct doc_budget *b, struct jsonpath *path,
                                    struct slice document, struct buf *matches)
{
    const struct term *t = term_at(path, term_at(path, path->last)->child);
    struct search s = {b, path, .until = path->last, .matches = matches};

    visit(&s, path->first, &(struct doc_node){.text = document}, 0);
    return t->kind == TERM_NAME ? literal_of(path, t) : slice_str("");
}

struct jsonpath_step jsonpath_step_at(const struct jsonpath *path,
                                      unsigned segment)
{
    const struct term *s = term_at(path, segment), *t = term_at(path, s->child);

    return (struct jsonpath_step){
        t->kind == TERM_NAME ? literal_of(path, t) : slice_str(""), t->start,
        s->next};
}
