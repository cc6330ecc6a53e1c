/* increx.c - INCREX: an increment with bounds and an expiry, as in Redis 8.8.
 *
 * Floats use float80.h, so that all replicas store the same text. */
#include "node/machine/calls/functions.h"

#include <stdckdint.h>

#include "node/machine/calls/args.h"
#include "node/machine/types/float80.h"
#include "node/machine/types/number.h"
#include "node/machine/types/type_key.h"
#include "node/machine/types/type_string.h"
#include "proto/base/decimal.h"

/* The options up to TIME take an argument. */
enum option { BY, LBOUND, UBOUND, TIME, PERSIST, ENX, SATURATE, OPTIONS };

struct increx {
    uint32_t at[OPTIONS]; /* argument index of each option, or 0 */
    bool is_float;
    int64_t integers[UBOUND + 1];
    struct float80 floats[UBOUND + 1];
    struct operation expiry;
};

/* ---- arguments ---- */

static enum option option_of(struct slice word)
{
    static const char *const names[] = {"BYINT",   "LBOUND", "UBOUND",  "EX",
                                        "PERSIST", "ENX",    "SATURATE"};

    for (enum option o = BY; o < OPTIONS; o++)
        if (call_word_is(word, names[o]))
            return o;
    return call_word_is_time_unit(word)    ? TIME
           : call_word_is(word, "BYFLOAT") ? BY
                                           : OPTIONS;
}

/* Parses the number after option `o`, if given. Returns false if the call has
 * failed. */
static bool parse_number(struct call *c, struct increx *x, enum option o)
{
    static const char *const names[] = {"Increment", "LBOUND", "UBOUND"};
    struct slice text = c->words[x->at[o] + 1];

    if (!x->at[o])
        return true;
    if (!x->is_float && !call_word_integer(text, &x->integers[o]))
        call_error(c, "ERR %s is not an integer or out of range", names[o]);
    else if (x->is_float && !float80_parse(text, &x->floats[o]))
        call_error(c, "ERR %s is not a valid float", names[o]);
    else if (x->floats[BY].infinite)
        call_error(c, "ERR BYFLOAT increment cannot be Infinity");
    return !c->failed;
}

static bool parse_options(struct call *c, struct increx *x)
{
    for (uint32_t i = 2; i < c->n; i++) {
        enum option o = option_of(c->words[i]);

        if (o == OPTIONS || x->at[o] || (o <= TIME && i + 1 == c->n))
            return !call_fails(c, ARGS_SYNTAX);
        x->at[o] = i;
        if (x->at[PERSIST] && (x->at[TIME] || x->at[ENX]))
            return !call_fails(c, ARGS_SYNTAX);
        x->is_float |= call_is(c, i, "BYFLOAT");
        if (o == BY && !parse_number(c, x, BY))
            return false;
        i += o <= TIME;
    }
    return parse_number(c, x, LBOUND) && parse_number(c, x, UBOUND);
}

static bool parse(struct call *c, struct increx *x)
{
    const struct call_words w = call_words_of(c);
    struct args_error room;

    *x = (struct increx){
        .integers = {1, INT64_MIN, INT64_MAX},
        .floats = {{0}, float80_negated(float80_max), float80_max}};
    if (!parse_options(c, x))
        return false;
    if (x->is_float ? float80_less(x->floats[UBOUND], x->floats[LBOUND])
                    : x->integers[UBOUND] < x->integers[LBOUND])
        call_error(c, "ERR LBOUND can't be greater than UBOUND");
    else if (x->at[TIME])
        call_fails(c, args_time(&w, x->at[TIME], &x->expiry, &room));
    else if (x->at[ENX])
        call_error(c, "ERR ENX flag requires an expiration");
    return !c->failed;
}

/* ---- execution ---- */

static void store(struct call *c, const struct increx *x, const struct held *h,
                  struct slice text)
{
    bool expires = x->at[TIME] && !(x->at[ENX] && h->deadline);
    uint64_t deadline = expires          ? key_deadline_of(c, &x->expiry)
                        : x->at[PERSIST] ? 0
                                         : h->deadline;
    struct slice key = c->words[1];

    if (!expires || deadline > c->clock_ms) {
        string_write(c, key, text, deadline,
                     x->is_float ? KEY_EVENT_INCRBYFLOAT : KEY_EVENT_INCRBY);
        if (expires || deadline != h->deadline)
            call_key_event(c, key,
                           expires ? KEY_EVENT_EXPIRE : KEY_EVENT_PERSIST);
    } else if (h->present) {
        call_remove(c, key);
        call_key_event(c, key, KEY_EVENT_DEL);
    }
}

/* This and add_float() append the value and the applied increment to the
 * reply. They return an error message or NULL. */
static const char *add_integer(struct call *c, const struct increx *x,
                               const struct held *h)
{
    const int64_t *n = x->integers;
    int64_t was = 0, sum, applied;
    char text[NUMBER_TEXT_MAX];
    bool overflows, fits;

    if (h->present && !call_word_integer(h->body, &was))
        return ARGS_NOT_AN_INTEGER;
    overflows = ckd_add(&sum, was, n[BY]);
    fits = !overflows && sum >= n[LBOUND] && sum <= n[UBOUND];
    if (!fits) {
        bool below = overflows ? n[BY] < 0 : sum < n[LBOUND];
        sum = x->at[SATURATE] ? n[below ? LBOUND : UBOUND] : was;
    }
    if (ckd_sub(&applied, sum, was))
        return "ERR applied increment would overflow";
    if (fits || x->at[SATURATE]) {
        text[decimal_write(text, sum)] = 0;
        store(c, x, h, slice_str(text));
    }
    answer_integer(c->out, sum);
    answer_integer(c->out, applied);
    return NULL;
}

static const char *add_float(struct call *c, const struct increx *x,
                             const struct held *h)
{
    const struct float80 *n = x->floats;
    struct float80 was = {0}, sum, applied;
    char room[FLOAT80_TEXT_SIZE];
    struct slice text;
    bool below, fits;

    if (h->present && !float80_parse(h->body, &was))
        return ARGS_NOT_A_FLOAT;
    if (was.infinite)
        return "ERR value cannot be Infinity";
    sum = float80_sum(was, n[BY]);
    below = sum.infinite ? sum.minus : float80_less(sum, n[LBOUND]);
    fits = !sum.infinite && !below && !float80_less(n[UBOUND], sum);
    if (!fits)
        sum = x->at[SATURATE] ? n[below ? LBOUND : UBOUND] : was;
    applied = float80_sum(sum, float80_negated(was));
    if (applied.infinite)
        return "ERR applied increment would be Infinity";
    text = float80_text(sum, room);
    if (fits || x->at[SATURATE])
        store(c, x, h, text);
    answer_text(c->out, ANSWER_DECIMAL, text);
    answer_text(c->out, ANSWER_DECIMAL, float80_text(applied, room));
    return NULL;
}

void call_string_increx(struct call *c)
{
    struct increx x;
    struct held h;

    /* A prefix of either size is too long to be parsed as a number. */
    if (!parse(c, &x) ||
        !string_read(c, c->words[1],
                     x.is_float ? FLOAT80_TEXT_SIZE : NUMBER_TEXT_MAX, &h))
        return;
    answer_begin(c->out, ANSWER_ARRAY, 2);
    call_fails(c, x.is_float ? add_float(c, &x, &h) : add_integer(c, &x, &h));
}
