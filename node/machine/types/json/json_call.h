/* json_call.h - what the JSON commands share: each opens a document, selects
 * nodes, replies for each of them, and saves its edits.
 *
 * A `$` path gets an array with a reply for each match, or null for a match of
 * the wrong type. A legacy path gets one reply, as in Redis: a read's for the
 * first match, and a write's for the last match of the right type.
 *
 * In an indexed document, a path of single names and indexes reads only an
 * excerpt: its match, and a byte on each side. Other paths read all the text.
 *
 * The functions return false if the command must not continue. */
#ifndef NODE_MACHINE_TYPES_JSON_JSON_CALL_H
#define NODE_MACHINE_TYPES_JSON_JSON_CALL_H

#include "node/machine/calls/functions.h"
#include "node/machine/types/json/json_seek.h"
#include "node/machine/types/json/json_value.h"
#include "proto/json/doc_edit.h"
#include "proto/json/jsonpath.h"

struct json_excerpt {
    struct slice text; /* empty if the matches point into the whole text */
    struct json_node node;
    size_t start;       /* its offset in the document */
    size_t gap_at, gap; /* `gap` bytes are left out at this offset of `text` */
};

struct json_call {
    struct call *c;
    struct doc_budget budget;
    size_t searched; /* the part of the budget that paths have used */
    struct json_value document;
    struct slice path_text;
    struct jsonpath path;
    const struct jsonpath_match *matches;
    size_t n; /* of matches */
    struct slice value; /* the JSON argument, in compact form */
    unsigned value_depth;
    int64_t integers[2]; /* the integer arguments */
    /* The command needs only the ends of a matched array, object or string, and
     * what json_call_length() and json_call_element() tell. */
    bool shallow;
    struct json_excerpt excerpt;
    struct buf found, splices, scratch;
    struct buf edits; /* struct json_edit; only for an indexed document */
};

/* Defines call_json_NAME(), whose body follows and has `j`. */
#define JSON_COMMAND(name)                                                     \
    static void run_##name(struct json_call *j);                               \
    void call_json_##name(struct call *c)                                      \
    {                                                                          \
        json_call_run(c, run_##name);                                          \
    }                                                                          \
    static void run_##name(struct json_call *j)
void json_call_run(struct call *c, void (*run)(struct json_call *j));

/* ---- arguments ---- */

/* Fails the command if it has more than `n` words. */
bool json_call_ends_at(struct json_call *j, uint32_t n);
/* Parses argument `i` as the path. Without it, the path is the legacy root. */
bool json_call_path(struct json_call *j, uint32_t i);
/* Parses argument `i` into `value`. */
bool json_call_value(struct json_call *j, uint32_t i);
/* Parses those of the `n` arguments from `i` on that exist into `integers`. */
bool json_call_integers(struct json_call *j, uint32_t i, uint32_t n);

/* ---- reading ---- */

/* Reads the document whose key is argument `i`. It need not exist. */
bool json_call_read(struct json_call *j, uint32_t i);
/* Sets `matches` and `n`. Fails the command if the document does not exist. */
bool json_call_select(struct json_call *j);
/* Like jsonpath_select_parent(), into `found`. */
struct slice json_call_select_parent(struct json_call *j);
/* Counts a match's elements, members or decoded bytes. Uses `scratch`. */
int64_t json_call_length(struct json_call *j, const struct jsonpath_match *m);
/* Like doc_element(). Afterwards, a splice may refer only to the element. */
bool json_call_element(struct json_call *j, const struct jsonpath_match *m,
                       int64_t index, struct doc_node *out);
/* Parses the path in argument 2, and reads the document in argument 1. */
bool json_call_open(struct json_call *j);
/* Fails the command, because its legacy path has no match of this type. */
enum { JSON_ANY_TYPE = -1 };
void json_call_no_match(struct json_call *j, int type);
const char *json_call_type_name(struct slice value);

/* Replies for one match, and may add splices. */
typedef void json_call_step(struct json_call *j,
                            const struct jsonpath_match *m);
/* Runs `step` for the matches of an enum doc_type, and shapes the reply. */
void json_call_each(struct json_call *j, int type, json_call_step *step);

/* ---- writing ---- */

/* Fails the command if `value` would be nested too deeply at this depth. */
bool json_call_fits_at(struct json_call *j, unsigned depth);
/* See struct doc_splice. `with` must stay valid until the document is saved. */
void json_call_splice(struct json_call *j, struct slice range,
                      struct slice with);
/* Returns `text` with splices applied, and sets `*n` to how many had an effect.
 * The result is empty if the command must not continue. */
struct slice json_call_apply(struct json_call *j, struct slice text,
                             struct doc_splice *splices, size_t *n);
/* Adds an edit by offsets, in place of a splice. */
void json_call_edit(struct json_call *j, size_t start, size_t end,
                    struct slice with);
/* Applies the splices, if any, and returns how many had an effect. */
size_t json_call_save(struct json_call *j, enum key_event event);

/* Returns the empty range before the closing bracket or quote of a value. */
static inline struct slice json_call_end_of(struct slice value)
{
    return slice_of(value.data + value.size - 1, 0);
}

#endif
