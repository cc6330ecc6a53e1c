/* type_string.c - string commands such as GET, SET, INCR, APPEND and SETBIT.
 *
 * Outside transactions, the Redis frontend sends these as native operations
 * (proto/op/operation.h). Both must behave the same. */
#include "node/machine/calls/functions.h"

#include <math.h>
#include <stdckdint.h>
#include <stdio.h>
#include <xxhash.h>

#include "node/machine/calls/args.h"
#include "node/machine/calls/size_error.h"
#include "node/machine/types/float80.h"
#include "node/machine/types/number.h"
#include "node/machine/types/string/string_value.h"
#include "node/machine/types/type_key.h"
#include "node/machine/types/type_string.h"
#include "proto/old_levels.h"

bool string_read(struct call *c, struct slice key, uint32_t want,
                 struct held *h)
{
    call_read(c, key, want, h);
    if (h->type != LAYOUT_TYPE_BYTES)
        call_wrong_type(c);
    return h->type == LAYOUT_TYPE_BYTES;
}

static bool read_string(struct call *c, uint32_t want, struct held *h)
{
    return string_read(c, c->words[1], want, h);
}

void string_write(struct call *c, struct slice key, struct slice value,
                  uint64_t deadline, enum key_event key_event)
{
    call_write(c, key, &(struct held){.present = true, .deadline = deadline,
                                      .size = (uint32_t)value.size,
                                      .body = value});
    if (key_event != KEY_EVENT_NONE)
        call_key_event(c, key, key_event);
}

static void answer_value(struct call *c, const struct held *h)
{
    if (h->present && h->type == LAYOUT_TYPE_BYTES)
        call_answer_bytes(c->out, h->body);
    else
        answer_null(c->out);
}

/* ---- digests and conditions ---- */

enum { DIGEST_DIGITS = 16 };

static const char *digest_of(struct slice value, char text[DIGEST_DIGITS + 1])
{
    snprintf(text, DIGEST_DIGITS + 1, "%016llx",
             (unsigned long long)XXH3_64bits(value.data, value.size));
    return text;
}

void call_string_digest(struct call *c)
{
    char text[DIGEST_DIGITS + 1];
    struct held h;

    if (!read_string(c, HELD_WHOLE, &h))
        return;
    if (h.present)
        answer_bytes(c->out, slice_str(digest_of(h.body, text)));
    else
        answer_null(c->out);
}

/* Returns true if the string, read in full, meets the condition. An absent key
 * differs from everything. A digest of the wrong length fails the call. */
static bool meets(struct call *c, const struct held *h, enum call_condition how,
                  struct slice operand)
{
    bool equal = how == IF_EQ || how == IF_DIGEST_EQ;
    char text[DIGEST_DIGITS + 1];

    if (!h->present)
        return !equal;
    if (how == IF_EQ || how == IF_NE)
        return slice_equal(h->body, operand) == equal;
    if (operand.size == DIGEST_DIGITS)
        return call_word_is(operand, digest_of(h->body, text)) == equal;
    call_error(c, "ERR must be exactly 16 hexadecimal characters");
    return false;
}

/* ---- whole values ---- */

void call_string_get(struct call *c)
{
    struct held h;

    if (!read_string(c, HELD_WHOLE, &h))
        return;
    answer_value(c, &h);
    if (h.present && c->kind->number == CALL_GETDEL) {
        call_remove(c, c->words[1]);
        call_key_event(c, c->words[1], KEY_EVENT_DEL);
    }
}

void call_string_getex(struct call *c)
{
    const struct call_words w = call_words_of(c);
    struct args_error room;
    struct operation o;
    const char *error = args_getex(&w, &o, &room);
    struct held h;

    if ((error != room.text && call_fails(c, error)) ||
        !read_string(c, HELD_WHOLE, &h) || (h.present && call_fails(c, error)))
        return;
    answer_value(c, &h);
    if (h.present && o.op == OP_EXPIRE)
        key_give_deadline(c, &o, &h);
}

static void store(struct call *c, const struct operation *o,
                  const struct held *h)
{
    uint64_t deadline = key_deadline_of(c, o);

    if (!deadline || deadline > c->clock_ms) {
        string_write(c, o->key, o->value,
                     o->flags & OPERATION_KEEP_TTL ? h->deadline : deadline,
                     KEY_EVENT_SET);
        if (deadline)
            call_key_event(c, o->key, KEY_EVENT_EXPIRE);
    } else if (h->present) {
        call_remove(c, o->key);
        call_key_event(c, o->key, KEY_EVENT_EXPIRED);
    }
}

void call_string_set(struct call *c)
{
    const struct call_words w = call_words_of(c);
    enum call_condition how =
        c->kind->number == CALL_SET ? call_set_condition(&w) : IF_NONE;
    /* Earlier releases logged the newer conditions, and then rejected them. */
    bool known = how <= IF_EQ || call_allows(c, LEVEL_OF_VALUE_CONDITIONS);
    struct args_error room;
    struct operation o;
    const char *error = args_set(&w, &o, &room);
    struct held h;
    bool sets;

    if (call_fails(c, known ? error : ARGS_SYNTAX))
        return;
    if (!(o.flags & OPERATION_PREVIOUS) && o.op == OP_SET)
        call_read(c, o.key, 0, &h);
    else if (!read_string(c, HELD_WHOLE, &h))
        return;
    sets = !(o.flags &
             (h.present ? OPERATION_IF_ABSENT : OPERATION_IF_PRESENT));
    if (o.op == OP_CALL)
        sets = meets(c, &h, how, c->words[o.argument]);
    if (o.flags & OPERATION_PREVIOUS)
        answer_value(c, &h);
    else if (c->kind->number == CALL_SETNX)
        answer_integer(c->out, sets);
    else if (sets)
        answer_ok(c->out);
    else
        answer_null(c->out);
    if (sets)
        store(c, &o, &h);
}

static void delete_if(struct call *c, bool met)
{
    if (met) {
        call_remove(c, c->words[1]);
        call_key_event(c, c->words[1], KEY_EVENT_DEL);
    }
    answer_integer(c->out, met);
}

void call_string_delifeq(struct call *c)
{
    struct held h;

    if (read_string(c, HELD_WHOLE, &h))
        delete_if(c, meets(c, &h, IF_EQ, c->words[2]));
}

/* As in Redis, the condition is validated only if the key holds a string. */
void call_string_delex(struct call *c)
{
    struct held h;

    if (c->n == 2)
        call_key_del(c);
    else if (c->n != 4)
        call_arity_error(c);
    else if (!call_read(c, c->words[1], HELD_WHOLE, &h))
        answer_integer(c->out, 0);
    else if (h.type != LAYOUT_TYPE_BYTES)
        call_error(c, "ERR Key should be of string type if conditions are "
                      "specified");
    else if (!call_word_condition(c->words[2]))
        call_error(c, "ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
    else
        delete_if(c,
                  meets(c, &h, call_word_condition(c->words[2]), c->words[3]));
}

void call_string_mget(struct call *c)
{
    struct held h;

    answer_begin(c->out, ANSWER_ARRAY, c->n - 1);
    for (uint32_t i = 1; i < c->n; i++) {
        if (call_read(c, c->words[i], 0, &h) && h.type == LAYOUT_TYPE_BYTES)
            call_read(c, c->words[i], HELD_WHOLE, &h);
        if (!call_over(c))
            answer_value(c, &h);
    }
}

void call_string_mset(struct call *c)
{
    bool only_new = c->kind->number == CALL_MSETNX, sets = true;
    struct held h;

    if (c->n % 2 == 0) {
        call_arity_error(c);
        return;
    }
    for (uint32_t i = 1; i < c->n; i += 2)
        if (call_read(c, c->words[i], 0, &h) && only_new)
            sets = false;
    for (uint32_t i = 1; sets && i < c->n; i += 2)
        string_write(c, c->words[i], c->words[i + 1], 0, KEY_EVENT_SET);
    if (only_new)
        answer_integer(c->out, sets);
    else
        answer_ok(c->out);
}

void call_string_msetex(struct call *c)
{
    const struct call_words w = call_words_of(c);
    struct args_error room;
    struct operation o;
    bool sets = true;
    struct held h;
    uint32_t end;

    if (call_fails(c, args_msetex(&w, &o, &end, &room)))
        return;
    for (uint32_t i = 2; i < end; i += 2)
        if (o.flags & (call_read(c, c->words[i], 0, &h) ? OPERATION_IF_ABSENT
                                                        : OPERATION_IF_PRESENT))
            sets = false;
    for (uint32_t i = 2; sets && i < end && !call_over(c); i += 2) {
        o.key = c->words[i];
        o.value = c->words[i + 1];
        call_read(c, o.key, 0, &h);
        store(c, &o, &h);
    }
    answer_integer(c->out, sets);
}

/* ---- numbers ---- */

void call_string_incr(struct call *c)
{
    const struct call_words w = call_words_of(c);
    char text[NUMBER_TEXT_MAX];
    int64_t by, n = 0;
    struct held h;

    if (call_fails(c, args_increment(&w, &by)) ||
        !read_string(c, NUMBER_TEXT_MAX, &h))
        return;
    if (h.present && !call_word_integer(h.body, &n)) {
        call_error(c, ARGS_NOT_AN_INTEGER);
    } else if (ckd_add(&n, n, by)) {
        call_error(c, "ERR increment or decrement would overflow");
    } else {
        text[decimal_write(text, n)] = 0;
        string_write(c, c->words[1], slice_str(text), h.deadline,
                     KEY_EVENT_INCRBY);
        answer_integer(c->out, n);
    }
}

void call_string_incrbyfloat80(struct call *c)
{
    char room[FLOAT80_TEXT_SIZE];
    struct float80 by, n = {0};
    struct slice sum;
    struct held h;

    /* A prefix of this size is too long to be parsed as a number. */
    if (!read_string(c, FLOAT80_TEXT_SIZE, &h))
        return;
    if (!float80_parse(c->words[2], &by) ||
        (h.present && !float80_parse(h.body, &n))) {
        call_error(c, ARGS_NOT_A_FLOAT);
        return;
    }
    n = float80_sum(n, by);
    if (n.infinite) {
        call_error(c, ARGS_NOT_FINITE);
        return;
    }
    sum = float80_text(n, room);
    string_write(c, c->words[1], sum, h.deadline, KEY_EVENT_INCRBYFLOAT);
    answer_bytes(c->out, sum);
}

/* Below LEVEL_OF_DECIMAL_FLOATS; see call_at_level(). */
void call_string_incrbyfloat(struct call *c)
{
    char text[NUMBER_TEXT_MAX];
    double by, n = 0;
    struct slice sum;
    struct held h;

    if (!read_string(c, NUMBER_TEXT_MAX, &h) || !call_double(c, 2, NULL, &by))
        return;
    if (h.present &&
        (h.size > NUMBER_TEXT_MAX || !(isinf(by) ? call_text_double(h.body, &n)
                                                 : number_parse(h.body, &n)))) {
        call_error(c, ARGS_NOT_A_FLOAT);
    } else if (!isfinite(n + by)) {
        call_error(c, ARGS_NOT_FINITE);
    } else {
        sum = slice_of(text, number_print(n + by, text));
        string_write(c, c->words[1], sum, h.deadline, KEY_EVENT_INCRBYFLOAT);
        answer_bytes(c->out, sum);
    }
}

/* ---- parts of a value ---- */

/* Writes `bytes` at offset `at`, padding the string with zeroes if
 * necessary. */
static void patch(struct string_value *s, int64_t at, struct slice bytes,
                  enum key_event key_event)
{
    /* Only bit commands extend a string beyond the limit of values. */
    const size_t most =
        MAX_OF(s->size, value_limit_bytes(s->call->host->limit));

    if (at > (int64_t)most - (int64_t)bytes.size) {
        size_error(s->call, ARGS_TOO_LONG);
    } else if (string_edit(s, (size_t)at + bytes.size)) {
        string_put(s, (size_t)at, bytes);
        string_save(s, key_event);
    }
}

void call_string_append(struct call *c)
{
    struct string_value s;

    if (!string_open(c, c->words[1], HELD_WHOLE, &s))
        return;
    patch(&s, (int64_t)s.size, c->words[2], KEY_EVENT_APPEND);
    answer_integer(c->out, (int64_t)s.size);
}

void call_string_setrange(struct call *c)
{
    const struct call_words w = call_words_of(c);
    struct slice bytes = c->words[3];
    struct string_value s;
    int64_t at;

    if (call_fails(c, args_offset(&w, &at)) ||
        !string_open(c, c->words[1], bytes.size ? HELD_WHOLE : 0, &s))
        return;
    if (bytes.size)
        patch(&s, at, bytes, KEY_EVENT_SETRANGE);
    answer_integer(c->out, (int64_t)s.size);
}

void call_string_strlen(struct call *c)
{
    struct held h;

    if (read_string(c, 0, &h))
        answer_integer(c->out, h.size);
}

static void answer_range(struct string_value *s, size_t at, size_t size)
{
    struct call *c = s->call;
    uint8_t *bytes;

    if (!s->is_paged) {
        string_select(s, at, at + size);
        if (!call_over(c))
            answer_bytes(c->out, string_span(s, at, at + size));
    } else if (size > value_limit_peak(c->host->limit)) {
        size_error(c, ARGS_TOO_LONG_TO_READ);
    } else if ((bytes = call_alloc(c, size)) &&
               call_assemble(c, &s->paged, at, size, bytes)) {
        answer_bytes(c->out, slice_of(bytes, size));
    }
}

void call_string_getrange(struct call *c)
{
    const struct call_words w = call_words_of(c);
    struct args_range range;
    struct string_value s;
    int64_t from, to;

    if (call_fails(c, args_range(&w, &range)) ||
        !string_open(c, c->words[1],
                     range.to < 0 || range.to >= VALUE_BYTES_MAX
                         ? HELD_WHOLE
                         : (uint32_t)range.to + 1, &s))
        return;
    if (args_clip(&range, (int64_t)s.size, &from, &to))
        answer_range(&s, (size_t)from, (size_t)(to - from + 1));
    else
        answer_bytes(c->out, slice_str(""));
}

/* ---- bits ---- */

void call_string_getbit(struct call *c)
{
    const struct call_words w = call_words_of(c);
    struct string_value s;
    uint8_t byte;
    int64_t at;
    bool unused;

    if (call_fails(c, args_bit(&w, string_bit_bytes_max(c), &at, &unused)) ||
        !string_open(c, c->words[1], (uint32_t)(at / 8 + 1), &s))
        return;
    string_select(&s, (size_t)at / 8, (size_t)at / 8 + 1);
    string_get(&s, (size_t)at / 8, 1, &byte);
    answer_integer(c->out, args_bit_of(slice_of(&byte, 1), at % 8));
}

void call_string_setbit(struct call *c)
{
    const struct call_words w = call_words_of(c);
    struct string_value s;
    uint8_t byte, mask;
    int64_t at;
    bool bit;

    if (call_fails(c, args_bit(&w, string_bit_bytes_max(c), &at, &bit)) ||
        !string_open(c, c->words[1], HELD_WHOLE, &s) ||
        !string_edit(&s, (size_t)at / 8 + 1))
        return;
    string_get(&s, (size_t)at / 8, 1, &byte);
    mask = (uint8_t)(0x80 >> at % 8);
    answer_integer(c->out, (byte & mask) != 0);
    byte = (uint8_t)(bit ? byte | mask : byte & ~mask);
    string_put(&s, (size_t)at / 8, slice_of(&byte, 1));
    string_save(&s, KEY_EVENT_SETBIT);
}

static int64_t count_bits(struct string_value *s, const struct args_range *r)
{
    const int64_t per_byte = r->bits ? 8 : 1;
    int64_t from, to, n = 0;
    struct slice span;
    size_t at, end;

    if (!args_clip(r, (int64_t)s->size * per_byte, &from, &to))
        return 0;
    at = (size_t)(from / per_byte);
    end = (size_t)(to / per_byte) + 1;
    string_select(s, at, end);
    for (; at < end; at += span.size) {
        const int64_t base = (int64_t)at * per_byte;
        const struct args_range part = {
            .from = MAX_OF(from - base, 0), .to = to - base, .bits = r->bits};

        span = string_span(s, at, end);
        if (span.data)
            n += args_bits_in(&part, span);
    }
    return n;
}

/* As in Redis, the arguments are validated only if the key exists. */
void call_string_bitcount(struct call *c)
{
    const struct call_words w = call_words_of(c);
    struct args_range range;
    struct string_value s;

    if (!string_open(c, c->words[1], HELD_WHOLE, &s))
        return;
    if (!s.present)
        answer_integer(c->out, 0);
    else if (!call_fails(c, args_range(&w, &range)))
        answer_integer(c->out, count_bits(&s, &range));
}
