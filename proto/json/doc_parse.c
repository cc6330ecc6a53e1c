/* doc_parse.c - see doc_parse.h. */
#include "proto/json/doc_parse.h"

#include <math.h>

#include "proto/base/decimal.h"
#include "proto/text/json_scan.h"

/* Input that is already compact is copied to the output in long runs. */
struct parser {
    struct doc_budget *budget;
    struct slice text;
    size_t at;
    size_t copied;      /* the input before this offset is in the output */
    uint8_t *to;        /* the end of the output */
    struct buf members; /* struct doc_node, of all open objects */
    struct buf decoded, scratch;
    struct doc_parsed result;
};

static bool fail(struct parser *p, const char *error)
{
    p->result.error = error;
    p->result.at = p->at;
    return false;
}

/* Returns where the next byte of input belongs in the output. */
static uint8_t *position(const struct parser *p)
{
    return p->to + (p->at - p->copied);
}

static void flush(struct parser *p)
{
    if (p->at > p->copied)
        memcpy(p->to, p->text.data + p->copied, p->at - p->copied);
    p->to = position(p);
    p->copied = p->at;
}

/* Drops whitespace, and returns the next byte. */
static inline uint8_t peek(struct parser *p)
{
    if (doc_byte(p->text, p->at) <= ' ') {
        flush(p);
        p->copied = p->at = json_blanks(p->text, p->at);
    }
    return doc_byte(p->text, p->at);
}

static inline bool take(struct parser *p, uint8_t c)
{
    bool found = peek(p) == c;

    p->at += found;
    return found;
}

/* Replaces the output from `start` on with `scratch`, which is never longer
 * than the input that it stands for. */
static void rewrite(struct parser *p, uint8_t *start)
{
    memcpy(start, p->scratch.data, p->scratch.size);
    p->to = start + p->scratch.size;
    p->copied = p->at;
    buf_clear(&p->scratch);
}

static bool parse_escaped(struct parser *p)
{
    size_t start = p->at;
    enum json_scan_result result;

    flush(p);
    p->at++;
    buf_clear(&p->decoded);
    result = json_scan_string(p->text, &p->at, &p->decoded);
    if (result == JSON_SCAN_REPLACED || result == JSON_SCAN_NOT_UTF8)
        p->at = start;
    if (result != JSON_SCAN_OK)
        return fail(p, json_scan_error(result));
    doc_quote(buf_slice(&p->decoded), &p->scratch);
    rewrite(p, p->to);
    return true;
}

static inline bool parse_string(struct parser *p)
{
    size_t end = json_plain_end(p->text, p->at + 1, true);

    if (doc_byte(p->text, end) != '"')
        return parse_escaped(p);
    p->at = end + 1;
    return true;
}

/* Returns false if the number is short, and its exponent is below 100. */
static bool may_overflow(struct slice number)
{
    size_t at = number.size;

    while (at && number.data[at - 1] >= '0' && number.data[at - 1] <= '9')
        at--;
    return number.size > 200 ||
           (number.size - at > 2 && at && number.data[at - 1] != '.' &&
            number.data[at - 1] != '-');
}

/* Costs no budget, so that every stored document can be parsed again. */
static bool overflows(struct slice number)
{
    bool minus = number.data[0] == '-';
    struct slice magnitude = slice_of(number.data + minus, number.size - minus);

    if (decimal_is(magnitude) &&
        decimal_compare(magnitude, slice_str("1.7976931348623158e308")) <= 0)
        return false;
    return isinf(doc_double(&(struct doc_budget){0}, magnitude));
}

static bool parse_number(struct parser *p)
{
    size_t end = p->at;
    bool valid = json_scan_number(p->text, &end);
    struct slice number = slice_of(p->text.data + p->at, end - p->at);

    if (!valid)
        return fail(p, number.size ? "invalid number" : "expected a value");
    if (number.size > DOC_NUMBER_MAX)
        return fail(p, "a number has at most 1024 characters");
    if (may_overflow(number) && overflows(number))
        return fail(p, "number out of range");
    p->at = end;
    return true;
}

static inline bool parse_word(struct parser *p, const char *word)
{
    size_t size = strlen(word);

    if (p->text.size - p->at < size ||
        memcmp(p->text.data + p->at, word, size) != 0)
        return fail(p, "expected a value");
    p->at += size;
    return true;
}

static bool parse_value(struct parser *p, unsigned depth);

static bool parse_elements(struct parser *p, unsigned depth)
{
    do {
        if (!parse_value(p, depth))
            return false;
    } while (take(p, ','));
    return take(p, ']') || fail(p, "expected ',' or ']'");
}

/* Rewrites the `n` members that begin at `start`, if any name is repeated. */
static void merge_duplicates(struct parser *p, uint8_t *start, size_t n)
{
    struct doc_node *members = (void *)(p->members.data + p->members.size);
    struct doc_index index;

    flush(p);
    if (doc_index_init(p->budget, &index, members, n) &&
        doc_spend(p->budget, (size_t)(p->to - start))) {
        for (size_t i = 0; i < n; i++) {
            if (!members[i].text.size)
                continue;
            buf_append(&p->scratch, members[i].name.data, members[i].name.size);
            buf_u8(&p->scratch, ':');
            buf_append(&p->scratch, members[i].text.data, members[i].text.size);
            buf_u8(&p->scratch, ',');
        }
        p->scratch.size--;
        rewrite(p, start);
    }
    doc_index_release(&index);
}

static bool parse_members(struct parser *p, unsigned depth)
{
    uint8_t *start = position(p);
    size_t n = 0;

    do {
        const uint8_t *name = position(p), *value;
        struct doc_node *m;

        if (peek(p) != '"')
            return fail(p, "expected a name in double quotes");
        if (!parse_string(p))
            return false;
        if (!take(p, ':'))
            return fail(p, "expected ':'");
        value = position(p);
        if (!parse_value(p, depth))
            return false;
        m = (void *)buf_grow(&p->members, sizeof *m);
        m->name = slice_of(name, (size_t)(value - name) - 1);
        m->text = slice_of(value, (size_t)(position(p) - value));
        n++;
    } while (take(p, ','));
    p->members.size -= n * sizeof(struct doc_node);
    if (n > 1)
        merge_duplicates(p, start, n);
    return take(p, '}') || fail(p, "expected ',' or '}'");
}

static bool parse_value(struct parser *p, unsigned depth)
{
    uint8_t c = peek(p);

    if (!doc_spend(p->budget, 0)) /* doc_parse() has paid in advance */
        return false;
    switch (c) {
    case '[':
    case '{':
        if (++depth > DOC_DEPTH_MAX)
            return fail(p, "nested more than 128 levels deep");
        p->result.depth = MAX_OF(p->result.depth, depth);
        p->at++;
        return c == '[' ? take(p, ']') || parse_elements(p, depth)
                        : take(p, '}') || parse_members(p, depth);
    case '"':
        return parse_string(p);
    case 't':
        return parse_word(p, "true");
    case 'f':
        return parse_word(p, "false");
    case 'n':
        return parse_word(p, "null");
    default:
        return parse_number(p);
    }
}

struct doc_parsed doc_parse(struct doc_budget *b, struct slice text,
                            uint8_t *room)
{
    struct parser p = {.budget = b, .text = text, .to = room};

    doc_spend(b, 3 * text.size);
    if (parse_value(&p, 0) && (peek(&p) || p.at < text.size))
        fail(&p, "unexpected text after the value");
    if (!b->left)
        fail(&p, "too much work");
    p.result.value = slice_of(room, (size_t)(p.to - room));
    buf_release(&p.members);
    buf_release(&p.decoded);
    buf_release(&p.scratch);
    return p.result;
}

/* ---- formatting ---- */

static void break_line(struct doc_budget *b, const struct doc_style *style,
                       int depth, size_t limit, struct buf *out)
{
    buf_append(out, style->newline.data, style->newline.size);
    while (style->indent.size && depth-- > 0 && out->size <= limit &&
           doc_spend(b, 2))
        buf_append(out, style->indent.data, style->indent.size);
}

bool doc_format(struct doc_budget *b, struct slice value,
                const struct doc_style *style, size_t most, struct buf *out)
{
    const size_t limit = out->size + MIN_OF(most, SIZE_MAX - out->size);
    int depth = 0;

    while (value.size && out->size <= limit && doc_spend(b, 4)) {
        uint8_t c = value.data[0], next = doc_byte(value, 1);
        bool opens = c == '[' || c == '{';
        size_t size = 1;

        if (c == ']' || c == '}')
            break_line(b, style, --depth, limit, out);
        else if (opens)
            size += next == ']' || next == '}';
        else if (c != ',' && c != ':')
            size = doc_value(b, value).size;
        buf_append(out, value.data, size);
        value = slice_of(value.data + size, value.size - size);
        if (c == ':')
            buf_append(out, style->space.data, style->space.size);
        else if (c == ',' || (opens && size == 1))
            break_line(b, style, depth += opens, limit, out);
    }
    return out->size <= limit && b->left;
}
