/* doc.h - reads a JSON document in compact form, without building a tree.
 *
 * Compact text has no whitespace and no duplicate names. Members keep their
 * order, and numbers their digits. Strings are UTF-8, and escape only quotes,
 * backslashes and control characters, so equal strings have equal bytes.
 *
 * A `text` argument begins with a value, and may continue past it, because
 * finding a value's end means scanning it. Damaged text gives arbitrary
 * results, but is never read out of bounds.
 *
 * Replicas must agree on results and on the work counted, so neither may change
 * without a feature level. Pure; any thread. */
#ifndef PROTO_JSON_DOC_H
#define PROTO_JSON_DOC_H

#include "proto/base/bytes.h"

enum {
    DOC_BYTES_MAX = 16 << 20,
    DOC_DEPTH_MAX = 128,
    DOC_NUMBER_MAX = 1024, /* characters */
};

/* The work that remains, in bytes scanned. Other steps count as the bytes that
 * take about as long. At 0, loops end early, and all results are arbitrary. */
struct doc_budget {
    size_t left;
    /* If set, is called as the work proceeds, so that it can be paused. */
    void (*on_work)(size_t bytes);
};

static inline bool doc_spend(struct doc_budget *b, size_t bytes)
{
    if (b->on_work)
        b->on_work(bytes);
    b->left -= MIN_OF(bytes, b->left);
    return b->left;
}

/* Returns the byte at offset `at`, or 0 past the end. */
static inline uint8_t doc_byte(struct slice text, size_t at)
{
    return at < text.size ? text.data[at] : 0;
}

enum doc_type {
    DOC_NULL, DOC_BOOLEAN, DOC_NUMBER, DOC_STRING, DOC_ARRAY, DOC_OBJECT,
};
enum doc_type doc_type_of(struct slice text);

/* Returns exactly the value with which `text` begins. */
struct slice doc_value(struct doc_budget *b, struct slice text);

/* An element of an array, or a member of an object. */
struct doc_node {
    struct slice name; /* with its quotes; empty for an element */
    struct slice text;
};

/* Both return false if there is no such node. A scalar has none. */
bool doc_first(struct slice text, struct doc_node *out);
bool doc_next(struct doc_budget *b, struct doc_node *node);
#define DOC_EACH(b, text, node)                                                \
    for (bool more = doc_first(text, node); more; more = doc_next(b, node))

int64_t doc_count(struct doc_budget *b, struct slice text);
/* Gets the element at an index from 0, or returns false. */
bool doc_element(struct doc_budget *b, struct slice text, int64_t index,
                 struct doc_node *out);
/* Appends all nodes, with their exact values, and returns their number. */
size_t doc_children(struct doc_budget *b, struct slice text, struct buf *out);

/* ---- scalars: each takes exactly one value ---- */

/* Returns true if the number has neither a fraction nor an exponent. */
bool doc_is_integer(struct slice number);
double doc_double(struct doc_budget *b, struct slice number);
/* Returns a string's content, which borrows from `string` or from `room`. */
struct slice doc_unquote(struct doc_budget *b, struct slice string,
                         struct buf *room);
/* Appends UTF-8 text as a string in compact form. */
void doc_quote(struct slice content, struct buf *out);
/* Orders two numbers or two strings, with a result like that of strcmp(). */
int doc_order(struct doc_budget *b, struct slice x, struct slice y);

/* Compares values. The order of members does not matter. With `strict`, 3
 * differs from 3.0. */
bool doc_equal(struct doc_budget *b, struct slice x, struct slice y,
               bool strict);

/* ---- a hash index over an array of members ---- */

struct doc_index {
    struct doc_node *members;
    uint32_t *slots; /* a member's position plus one, or 0 */
    size_t mask;
    uint32_t small[64];
};

/* Indexes `n` members. Of those with equal names, the first gets the last
 * value, and the others get an empty text. Returns true if there were any. */
bool doc_index_init(struct doc_budget *b, struct doc_index *x,
                    struct doc_node *members, size_t n);
/* Returns the member with this name, or NULL. */
struct doc_node *doc_index_find(struct doc_budget *b, struct doc_index *x,
                                struct slice name);
void doc_index_release(struct doc_index *x);

#endif
