/* doc.c - see doc.h. */
#include "proto/json/doc.h"

#include <stdlib.h>
#define XXH_INLINE_ALL /* the client library does not link libxxhash */
#include <xxhash.h>

#include "proto/base/decimal.h"
#include "proto/text/json_scan.h"

/* Costs, in bytes of the budget. */
enum { NODE_COST = 8, CHILD_COST = 32, PROBE_COST = 16, DOUBLE_COST = 128 };

enum doc_type doc_type_of(struct slice text)
{
    switch (doc_byte(text, 0)) {
    case '{':
        return DOC_OBJECT;
    case '[':
        return DOC_ARRAY;
    case '"':
        return DOC_STRING;
    case 't':
    case 'f':
        return DOC_BOOLEAN;
    case 'n':
    case 0:
        return DOC_NULL;
    default:
        return DOC_NUMBER;
    }
}

static struct slice after(struct slice text, size_t at)
{
    at = MIN_OF(at, text.size);
    return slice_of(text.data + at, text.size - at);
}

/* Returns the end of the string whose opening quote precedes `at`. */
static inline size_t string_end(struct slice text, size_t at)
{
    while (at < text.size) {
        uint8_t c;

        at = json_plain_end(text, at, false);
        c = doc_byte(text, at++);
        if (c == '"')
            return at;
        at += c == '\\';
    }
    return text.size;
}

struct slice doc_value(struct doc_budget *b, struct slice text)
{
    static const int8_t nesting[256] = {
        ['['] = 1, ['{'] = 1, [']'] = -1, ['}'] = -1};
    size_t at = 0;
    int depth = 0;

    text.size = MIN_OF(text.size, b->left + 1);
    if (doc_type_of(text) < DOC_STRING) {
        while (at < text.size && text.data[at] != ',' &&
               !nesting[text.data[at]])
            at++;
    } else {
        do {
            uint8_t c = text.data[at++];

            depth += nesting[c];
            if (c == '"')
                at = string_end(text, at);
        } while (depth && at < text.size);
    }
    doc_spend(b, at + NODE_COST);
    return slice_of(text.data, at);
}

/* Reads the node after the bracket or comma with which `text` begins. */
static void read_node(struct slice text, bool named, struct doc_node *out)
{
    text = after(text, 1);
    out->name = slice_of(text.data, named ? string_end(text, 1) : 0);
    out->text = after(text, out->name.size + named);
}

bool doc_first(struct slice text, struct doc_node *out)
{
    enum doc_type type = doc_type_of(text);

    if (type < DOC_ARRAY ||
        doc_byte(text, 1) == (type == DOC_ARRAY ? ']' : '}'))
        return false;
    read_node(text, type == DOC_OBJECT, out);
    return true;
}

static bool advance(struct doc_budget *b, struct doc_node *node, size_t size)
{
    if (!doc_spend(b, node->name.size) || doc_byte(node->text, size) != ',')
        return false;
    read_node(after(node->text, size), node->name.size, node);
    return true;
}

bool doc_next(struct doc_budget *b, struct doc_node *node)
{
    return advance(b, node, doc_value(b, node->text).size);
}

int64_t doc_count(struct doc_budget *b, struct slice text)
{
    struct doc_node node;
    int64_t n = 0;

    DOC_EACH(b, text, &node)
        n++;
    return n;
}

bool doc_element(struct doc_budget *b, struct slice text, int64_t index,
                 struct doc_node *out)
{
    bool found = index >= 0 && doc_first(text, out);

    while (found && index--)
        found = doc_next(b, out);
    return found;
}

size_t doc_children(struct doc_budget *b, struct slice text, struct buf *out)
{
    struct doc_node node;
    size_t n = 0;

    for (bool more = doc_first(text, &node); more; n++) {
        struct doc_node child = {node.name, doc_value(b, node.text)};

        buf_append(out, &child, sizeof child);
        more = doc_spend(b, CHILD_COST) && advance(b, &node, child.text.size);
    }
    return n;
}

/* ---- scalars ---- */

bool doc_is_integer(struct slice number)
{
    size_t at = doc_byte(number, 0) == '-';

    return json_scan_digits(number, &at) && at == number.size;
}

double doc_double(struct doc_budget *b, struct slice number)
{
    size_t size = MIN_OF(number.size, (size_t)DOC_NUMBER_MAX);
    char text[DOC_NUMBER_MAX + 1];

    memcpy(text, number.data, size);
    text[size] = 0;
    doc_spend(b, DOUBLE_COST + 4 * size);
    return strtod(text, NULL);
}

struct slice doc_unquote(struct doc_budget *b, struct slice string,
                         struct buf *room)
{
    size_t at = 1;

    if (string.size >= 2 && !memchr(string.data, '\\', string.size))
        return slice_of(string.data + 1, string.size - 2);
    buf_clear(room);
    return doc_spend(b, 3 * string.size) &&
                   json_scan_string(string, &at, room) == JSON_SCAN_OK
               ? buf_slice(room)
               : slice_str("");
}

void doc_quote(struct slice content, struct buf *out)
{
    static const uint8_t letters[128] = {
        ['"'] = '"',  ['\\'] = '\\', ['\b'] = 'b', ['\f'] = 'f',
        ['\n'] = 'n', ['\r'] = 'r',  ['\t'] = 't'};

    buf_u8(out, '"');
    for (size_t at = 0; at < content.size; at++) {
        size_t end = json_plain_end(content, at, false);
        uint8_t c = doc_byte(content, end);
        const uint8_t escape[] = {'\\', letters[c] ? letters[c] : 'u', '0', '0',
                                  '0' + c / 16, "0123456789abcdef"[c % 16]};

        buf_append(out, content.data + at, end - at);
        at = end;
        if (at < content.size)
            buf_append(out, escape, letters[c] ? 2 : sizeof escape);
    }
    buf_u8(out, '"');
}

int doc_order(struct doc_budget *b, struct slice x, struct slice y)
{
    struct buf rooms[2] = {0};
    int order;

    doc_spend(b, CHILD_COST + x.size + y.size);
    if (doc_type_of(x) == DOC_STRING) {
        order = slice_compare(doc_unquote(b, x, &rooms[0]),
                              doc_unquote(b, y, &rooms[1]));
        buf_release(&rooms[0]);
        buf_release(&rooms[1]);
    } else if (decimal_is(x) && decimal_is(y)) {
        order = decimal_compare(x, y);
    } else {
        double first = doc_double(b, x), second = doc_double(b, y);

        order = (first > second) - (first < second);
    }
    return order;
}

/* ---- equality ---- */

static bool equal(struct doc_budget *b, struct slice x, struct slice y,
                  bool strict, unsigned depth);

static bool children_equal(struct doc_budget *b, struct slice x, struct slice y,
                           bool strict, unsigned depth)
{
    struct buf all = {0};
    size_t n = doc_children(b, x, &all);
    bool same = n == doc_children(b, y, &all);
    bool named = doc_type_of(x) == DOC_OBJECT;
    struct doc_node *nodes = (void *)all.data;
    struct doc_index index;

    doc_index_init(b, &index, nodes, same && named ? n : 0);
    for (size_t i = 0; same && i < n; i++) {
        const struct doc_node *other =
            named ? doc_index_find(b, &index, nodes[n + i].name) : &nodes[i];

        same = other && equal(b, other->text, nodes[n + i].text, strict, depth);
    }
    doc_index_release(&index);
    buf_release(&all);
    return same;
}

static bool equal(struct doc_budget *b, struct slice x, struct slice y,
                  bool strict, unsigned depth)
{
    enum doc_type type = doc_type_of(x);

    if (type != doc_type_of(y) || !doc_spend(b, MIN_OF(x.size, y.size) / 8))
        return false;
    if (slice_equal(x, y))
        return true;
    if (type == DOC_NUMBER)
        return !doc_order(b, x, y) &&
               (!strict || doc_is_integer(x) == doc_is_integer(y));
    return type >= DOC_ARRAY && depth < DOC_DEPTH_MAX &&
           children_equal(b, x, y, strict, depth + 1);
}

bool doc_equal(struct doc_budget *b, struct slice x, struct slice y,
               bool strict)
{
    return equal(b, x, y, strict, 0);
}

/* ---- the index ---- */

/* The hash has no secret seed, so collisions count toward the budget. */
static uint32_t *slot_of(struct doc_budget *b, struct doc_index *x,
                         struct slice name)
{
    for (size_t i = XXH3_64bits(name.data, name.size);; i++) {
        uint32_t *slot = &x->slots[i & x->mask];

        if (!doc_spend(b, PROBE_COST + name.size / 8) || !*slot ||
            slice_equal(x->members[*slot - 1].name, name))
            return slot;
    }
}

bool doc_index_init(struct doc_budget *b, struct doc_index *x,
                    struct doc_node *members, size_t n)
{
    size_t slots = ARRAY_LEN(x->small);
    bool repeated = false;

    while (slots < 2 * n)
        slots *= 2;
    x->members = members;
    x->mask = slots - 1;
    x->slots = slots > ARRAY_LEN(x->small)
                   ? xcalloc(slots, sizeof *x->slots)
                   : memset(x->small, 0, sizeof x->small);
    for (uint32_t i = 0; i < n && b->left; i++) {
        uint32_t *slot = slot_of(b, x, members[i].name);

        if (*slot) {
            members[*slot - 1].text = members[i].text;
            members[i].text.size = 0;
            repeated = true;
        } else {
            *slot = i + 1;
        }
    }
    return repeated;
}

struct doc_node *doc_index_find(struct doc_budget *b, struct doc_index *x,
                                struct slice name)
{
    uint32_t slot = *slot_of(b, x, name);

    return slot ? &x->members[slot - 1] : NULL;
}

void doc_index_release(struct doc_index *x)
{
    if (x->slots != x->small)
        free(x->slots);
}
