/* jsonpath.c - parses a path; see jsonpath.h.
 *
 * After an error, the input appears to have ended, so that the functions need
 * not check each step. */
#include "proto/json/jsonpath_terms.h"
#include "proto/text/json_scan.h"
#include "proto/text/utf8.h"

#define INDEX_MAX ((INT64_C(1) << 53) - 1)

struct parser {
    struct jsonpath *path;
    struct slice text;
    size_t at;
    unsigned nesting;
    const char *error;
    struct buf decoded;
};

/* Sibling terms. */
struct list {
    unsigned first, last;
};

static void fail(struct parser *p, const char *error)
{
    if (!p->error)
        p->error = error;
    p->text.size = p->at;
}

static uint8_t peek(const struct parser *p)
{
    return doc_byte(p->text, p->at);
}

static void skip_blanks(struct parser *p)
{
    p->at = json_blanks(p->text, p->at);
}

/* Skips blanks and `token`, if that follows them. */
static bool take(struct parser *p, const char *token)
{
    size_t at = json_blanks(p->text, p->at);

    for (; *token; token++)
        if (doc_byte(p->text, at++) != (uint8_t)*token)
            return false;
    p->at = at;
    return true;
}

static unsigned add(struct parser *p, struct term term)
{
    buf_append(&p->path->terms, &term, sizeof term);
    return term_count(p->path);
}

static unsigned add_parent(struct parser *p, enum term_kind kind,
                           unsigned child)
{
    return add(p, (struct term){.kind = kind, .child = child});
}

static unsigned add_text(struct parser *p, enum term_kind kind,
                         struct slice text, bool quoted)
{
    struct buf *literals = &p->path->literals;
    size_t at = literals->size;

    if (quoted)
        doc_quote(text, literals);
    else
        buf_append(literals, text.data, text.size);
    return add(p, (struct term){kind, .at = at, .size = literals->size - at});
}

static void append(struct parser *p, struct list *list, unsigned term)
{
    *(list->last ? &term_at(p->path, list->last)->next : &list->first) = term;
    list->last = term;
}

/* ---- tokens ---- */

static unsigned parse_string(struct parser *p, enum term_kind kind)
{
    uint8_t quote = p->text.data[p->at++];
    enum json_scan_result result;

    buf_clear(&p->decoded);
    result = json_scan_quoted(p->text, &p->at, quote, &p->decoded);
    if (result != JSON_SCAN_OK)
        fail(p, json_scan_error(result));
    return add_text(p, kind, buf_slice(&p->decoded), true);
}

/* Reads a name without quotes, which may be empty. */
static struct slice parse_word(struct parser *p)
{
    size_t start = p->at;
    struct slice word;

    while (peek(p) > ' ' && !strchr(".[](),'\"\\*?!=<>&|", peek(p))) {
        if (p->nesting && strchr("+/%", peek(p)))
            fail(p, "arithmetic is not supported");
        else
            p->at++;
    }
    word = slice_of(p->text.data + start, p->at - start);
    if (word.size && peek(p) == '(')
        fail(p, "functions are not supported");
    if (!utf8_is_valid(word))
        fail(p, json_scan_error(JSON_SCAN_NOT_UTF8));
    return word;
}

/* Returns false, and leaves `*out` unchanged, if no integer follows. */
static bool parse_integer(struct parser *p, int64_t *out)
{
    bool minus = take(p, "-");
    size_t start = minus ? p->at : json_blanks(p->text, p->at);
    int64_t n = 0;

    for (p->at = start; peek(p) >= '0' && peek(p) <= '9' && n <= INDEX_MAX;)
        n = 10 * n + (p->text.data[p->at++] - '0');
    if (p->at == start && !minus)
        return false;
    if (n > INDEX_MAX || (minus && !n) ||
        (p->at > start + 1 && p->text.data[start] == '0'))
        fail(p, "invalid index");
    *out = minus ? -n : n;
    return true;
}

/* ---- filters ---- */

static void parse_segments(struct parser *p, struct list *segments);
static unsigned parse_expression(struct parser *p);

static bool is_singular(const struct jsonpath *path, unsigned segment)
{
    for (; segment; segment = term_at(path, segment)->next) {
        const struct term *s = term_at(path, segment);
        const struct term *selector = term_at(path, s->child);

        if (s->kind != TERM_CHILD || selector->next ||
            (selector->kind != TERM_NAME && selector->kind != TERM_INDEX))
            return false;
    }
    return true;
}

static unsigned parse_operand(struct parser *p)
{
    bool root = take(p, "$");
    size_t start;

    if (root || take(p, "@")) {
        struct list segments = {0};

        parse_segments(p, &segments);
        return add_parent(p, root ? TERM_ROOT : TERM_CURRENT, segments.first);
    }
    skip_blanks(p);
    if (peek(p) == '"' || peek(p) == '\'')
        return parse_string(p, TERM_LITERAL);
    start = p->at;
    if (!take(p, "true") && !take(p, "false") && !take(p, "null") &&
        !json_scan_number(p->text, &p->at)) {
        parse_word(p); /* detects a function */
        p->at = start;
        fail(p, "expected '@', '$' or a literal");
    } else if (p->at - start > DOC_NUMBER_MAX) {
        fail(p, "a number has at most 1024 characters");
    }
    return add_text(p, TERM_LITERAL,
                    slice_of(p->text.data + start, p->at - start), false);
}

static unsigned parse_operator(struct parser *p)
{
    if (take(p, "=~"))
        fail(p, "regular expressions are not supported");
    return take(p, "==")   ? IS_EQUAL
           : take(p, "!=") ? IS_LESS | IS_GREATER | IS_UNORDERED
           : take(p, "<=") ? IS_LESS | IS_EQUAL
           : take(p, ">=") ? IS_GREATER | IS_EQUAL
           : take(p, "<")  ? IS_LESS
           : take(p, ">")  ? IS_GREATER
                           : 0;
}

/* Parses a comparison, a test for existence, or parentheses. */
static unsigned parse_test(struct parser *p)
{
    bool negated = take(p, "!"), enclosed = take(p, "(");
    unsigned left = enclosed ? parse_expression(p) : parse_operand(p), right;
    unsigned accepts = negated || enclosed ? 0 : parse_operator(p);

    if (enclosed && !take(p, ")"))
        fail(p, "expected ')'");
    if (!accepts) {
        if (term_at(p->path, left)->kind == TERM_LITERAL)
            fail(p, "expected a comparison");
        return negated ? add_parent(p, TERM_NOT, left) : left;
    }
    right = parse_operand(p);
    term_at(p->path, left)->next = right;
    if (!is_singular(p->path, term_at(p->path, left)->child) ||
        !is_singular(p->path, term_at(p->path, right)->child))
        fail(p, "a compared path may have only single names and indexes");
    return add(p, (struct term){TERM_COMPARE, left, .accepts = accepts});
}

static unsigned parse_operands(struct parser *p, enum term_kind kind)
{
    struct list all = {0};

    do {
        append(p, &all,
               kind == TERM_OR ? parse_operands(p, TERM_AND) : parse_test(p));
    } while (take(p, kind == TERM_OR ? "||" : "&&"));
    return all.first == all.last ? all.first : add_parent(p, kind, all.first);
}

static unsigned parse_expression(struct parser *p)
{
    unsigned term;

    if (++p->nesting > JSONPATH_NESTING_MAX)
        fail(p, "nested more than 64 levels deep");
    term = parse_operands(p, TERM_OR);
    p->nesting--;
    return term;
}

/* ---- segments ---- */

static unsigned parse_index_or_slice(struct parser *p)
{
    struct term t = {.kind = TERM_INDEX, .step = 1};
    bool has_start = parse_integer(p, &t.start), has_end;

    if (!take(p, ":")) {
        if (!has_start)
            fail(p, "expected a quoted name, an index, a slice, '*' or '?'");
        return add(p, t);
    }
    t.kind = TERM_SLICE;
    has_end = parse_integer(p, &t.end);
    if (take(p, ":"))
        parse_integer(p, &t.step);
    if (!has_start)
        t.start = t.step < 0 ? -1 : 0;
    if (!has_end)
        t.end = t.step < 0 ? -INDEX_MAX : INDEX_MAX;
    return add(p, t);
}

static unsigned parse_selector(struct parser *p)
{
    skip_blanks(p);
    if (peek(p) == '"' || peek(p) == '\'')
        return parse_string(p, TERM_NAME);
    if (take(p, "*"))
        return add_parent(p, TERM_WILDCARD, 0);
    if (take(p, "?"))
        return add_parent(p, TERM_FILTER, parse_expression(p));
    return parse_index_or_slice(p);
}

/* Parses a segment, without its dots. */
static unsigned parse_segment(struct parser *p, enum term_kind kind)
{
    struct list selectors = {0};
    struct slice name;

    if (peek(p) == '*')
        return add_parent(p, kind, parse_selector(p));
    if (peek(p) != '[') {
        name = parse_word(p);
        if (!name.size)
            fail(p, "expected a name, '*' or '['");
        return add_parent(p, kind, add_text(p, TERM_NAME, name, true));
    }
    p->at++;
    do {
        append(p, &selectors, parse_selector(p));
    } while (take(p, ","));
    if (!take(p, "]"))
        fail(p, "expected ',' or ']'");
    return add_parent(p, kind, selectors.first);
}

static void parse_segments(struct parser *p, struct list *segments)
{
    for (;;) {
        enum term_kind kind = TERM_CHILD;

        if (take(p, "["))
            p->at--;
        else if (take(p, ".."))
            kind = TERM_DESCENDANT;
        else if (!take(p, "."))
            return;
        append(p, segments, parse_segment(p, kind));
    }
}

const char *jsonpath_parse(struct slice text, struct jsonpath *path, size_t *at)
{
    struct parser p = {.path = path, .text = text};
    struct list segments = {0};
    uint8_t second = doc_byte(text, 1);

    buf_clear(&path->terms);
    buf_clear(&path->literals);
    /* In Redis, `$ref` is the legacy path of a member with that name. */
    path->legacy = peek(&p) != '$' ||
                   (second > ' ' && second != '.' && second != '[');
    if (text.size > JSONPATH_BYTES_MAX) {
        p.at = JSONPATH_BYTES_MAX;
        fail(&p, "a path has at most 4096 bytes");
    } else if (!path->legacy || slice_equal(text, slice_str("."))) {
        p.at = 1;
    } else if (peek(&p) != '.') {
        append(&p, &segments, parse_segment(&p, TERM_CHILD));
    }
    parse_segments(&p, &segments);
    if (p.at < text.size)
        fail(&p, "expected '.' or '['");
    path->first = segments.first;
    path->last = segments.last;
    path->singular = is_singular(path, segments.first);
    buf_release(&p.decoded);
    *at = p.at;
    return p.error;
}

void jsonpath_release(struct jsonpath *path)
{
    buf_release(&path->terms);
    buf_release(&path->literals);
}
