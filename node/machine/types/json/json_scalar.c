/* json_scalar.c - the JSON commands on booleans, numbers and strings. */
#include <math.h>
#include <stdckdint.h>

#include "node/machine/types/json/json_call.h"
#include "proto/base/decimal.h"
#include "proto/call/score_text.h"

/* Parses argument `i`, which must have this type. */
static bool parse_operand(struct json_call *j, uint32_t i, enum doc_type type)
{
    if (json_call_value(j, i) && doc_type_of(j->value) != type)
        call_error(j->c, "ERR expected a JSON %s but got %s",
                   type == DOC_NUMBER ? "number" : "string",
                   json_call_type_name(j->value));
    return !call_over(j->c);
}

static void toggle(struct json_call *j, const struct jsonpath_match *m)
{
    bool now = m->value.data[0] == 'f';
    struct slice text = slice_str(now ? "true" : "false");

    json_call_splice(j, m->value, text);
    if (j->path.legacy)
        answer_bytes(j->c->out, text);
    else
        answer_integer(j->c->out, now);
}

JSON_COMMAND(toggle)
{
    if (json_call_ends_at(j, 3) && json_call_open(j) && json_call_select(j))
        json_call_each(j, DOC_BOOLEAN, toggle);
    json_call_save(j, KEY_EVENT_JSON_TOGGLE);
}

static void append(struct json_call *j, const struct jsonpath_match *m)
{
    int64_t size = json_call_length(j, m);

    if (j->value.size > 2)
        json_call_splice(j, json_call_end_of(m->value),
                         slice_of(j->value.data + 1, j->value.size - 2));
    answer_integer(j->c->out, size + j->integers[0]);
}

JSON_COMMAND(strappend)
{
    uint32_t n = j->c->n;

    j->shallow = true;
    if (!json_call_ends_at(j, 4) || !json_call_path(j, n == 4 ? 2 : n) ||
        !json_call_read(j, 1) || !parse_operand(j, n - 1, DOC_STRING) ||
        !json_call_select(j))
        return;
    j->integers[0] =
        (int64_t)doc_unquote(&j->budget, j->value, &j->scratch).size;
    json_call_each(j, DOC_STRING, append);
    json_call_save(j, KEY_EVENT_JSON_STRAPPEND);
}

/* ---- arithmetic ---- */

/* Formats a result so that it stays a float. `text` needs two more bytes. */
static size_t float_text(struct doc_budget *b, double result, char *text)
{
    enum { COST = 128, EXTREME_COST = 4096 }; /* of score_text() */
    size_t size = score_text(result, text);

    doc_spend(b, result && (fabs(result) > 0x1p62 || fabs(result) <= 0x1p-64)
                     ? EXTREME_COST
                     : COST);
    if (doc_is_integer(slice_of(text, size))) {
        text[size++] = '.';
        text[size++] = '0';
    }
    return size;
}

static bool parse_integer(struct slice text, int64_t *out)
{
    return call_word_integer(
        slice_equal(text, slice_str("-0")) ? slice_str("0") : text, out);
}

/* Returns the text of the result, and appends its reply in RESP3. */
static struct slice calculate(struct json_call *j, struct slice old, bool adds)
{
    char text[ANSWER_DOUBLE_SIZE + 2];
    int64_t x = 0, y = 0;
    size_t size;

    if (doc_is_integer(old) && doc_is_integer(j->value)) {
        if (!parse_integer(old, &x) || !parse_integer(j->value, &y) ||
            (adds ? ckd_add(&x, x, y) : ckd_mul(&x, x, y)))
            call_error(j->c, "ERR overflow of a signed 64-bit integer");
        size = decimal_write(text, x);
        answer_integer(j->c->out, x);
    } else {
        double a = doc_double(&j->budget, old);
        double b = doc_double(&j->budget, j->value);
        double result = adds ? a + b : a * b;

        if (!isfinite(result))
            call_error(j->c, "ERR the result would not be a finite number");
        size = float_text(&j->budget, result, text);
        answer_double(j->c->out, result);
    }
    return call_keep(j->c, slice_of(text, size));
}

/* RESP2 gets JSON text. RESP3 gets an array, even for a legacy path. */
JSON_COMMAND(arithmetic)
{
    struct call *c = j->c;
    bool adds = c->kind->number == CALL_JSON_NUMINCRBY;
    struct slice last = {0};
    size_t begun;

    if (!json_call_open(j) || !parse_operand(j, 3, DOC_NUMBER) ||
        !json_call_select(j))
        return;
    begun = answer_resp3_begin(c->out);
    answer_begin(c->out, ANSWER_ARRAY, (uint32_t)j->n);
    buf_u8(&j->scratch, '[');
    for (size_t i = 0; i < j->n && !call_over(c); i++) {
        struct slice old = j->matches[i].value, result = slice_str("null");

        if (doc_type_of(old) == DOC_NUMBER) {
            last = result = calculate(j, old, adds);
            json_call_splice(j, old, result);
        } else {
            answer_null(c->out);
        }
        buf_append(&j->scratch, ",", i > 0);
        buf_append(&j->scratch, result.data, result.size);
    }
    buf_u8(&j->scratch, ']');
    if (j->path.legacy && !last.size)
        json_call_no_match(j, DOC_NUMBER);
    if (call_over(c))
        return;
    answer_resp3_end(c->out, begun);
    answer_bytes(c->out, j->path.legacy ? last : buf_slice(&j->scratch));
    json_call_save(j, adds ? KEY_EVENT_JSON_NUMINCRBY
                           : KEY_EVENT_JSON_NUMMULTBY);
}
