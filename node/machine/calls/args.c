/* args.c - see args.h. */
#include "node/machine/calls/args.h"

#include <stdio.h>

#include "node/store/layout.h"

static bool is(const struct call_words *w, uint32_t i, const char *word)
{
    return call_word_is(w->words[i], word);
}

static const char *wrong_time(const struct call_words *w,
                              struct args_error *room)
{
    snprintf(room->text, sizeof room->text,
             "ERR invalid expire time in '%s' command", w->kind->name);
    return room->text;
}

/* ---- SET, GETEX ---- */

enum unit { UNIT_EX, UNIT_PX, UNIT_EXAT, UNIT_PXAT, UNIT_NONE };

struct time_given {
    enum unit unit;
    uint32_t place; /* argument index of the number */
};

static bool in_seconds(enum unit unit)
{
    return unit == UNIT_EX || unit == UNIT_EXAT;
}

static uint32_t flag_of(enum unit unit)
{
    return unit >= UNIT_EXAT ? OPERATION_DEADLINE : OPERATION_TTL;
}

/* Returns true if argument `i` is a unit followed by its number. If the same
 * unit appears twice, the last number wins. */
static bool take_unit(const struct call_words *w, uint32_t i,
                      struct time_given *t)
{
    static const char *const names[] = {"EX", "PX", "EXAT", "PXAT"};

    for (enum unit u = UNIT_EX; u < UNIT_NONE && i + 1 < w->n; u++)
        if (is(w, i, names[u]) && (t->unit == UNIT_NONE || t->unit == u)) {
            *t = (struct time_given){u, i + 1};
            return true;
        }
    return false;
}

static const char *take_time(const struct call_words *w, struct time_given t,
                             struct operation *o, struct args_error *room)
{
    int64_t ms = in_seconds(t.unit) ? 1000 : 1, v;

    if (t.unit == UNIT_NONE)
        return NULL;
    if (!call_word_integer(w->words[t.place], &v)) {
        snprintf(room->text, sizeof room->text, ARGS_NOT_AN_INTEGER);
        return room->text;
    }
    if (v <= 0 || v > (int64_t)OPERATION_EXPIRE_MAX / ms)
        return wrong_time(w, room);
    o->flags |= flag_of(t.unit);
    o->expire = (uint64_t)(v * ms);
    return NULL;
}

const char *args_time(const struct call_words *w, uint32_t i,
                      struct operation *o, struct args_error *room)
{
    struct time_given t = {UNIT_NONE, 0};

    return take_unit(w, i, &t) ? take_time(w, t, o, room) : ARGS_SYNTAX;
}

/* Parses the options from argument `i` on. NX, XX and conditions such as IFEQ
 * exclude each other. */
static bool set_options(const struct call_words *w, uint32_t i,
                        struct operation *o, struct time_given *t)
{
    enum { NX = OPERATION_IF_ABSENT, XX = OPERATION_IF_PRESENT };
    bool set = w->kind->number == CALL_SET;
    uint32_t *flags = &o->flags;

    for (; i < w->n; i++) {
        if (is(w, i, "NX") && !(*flags & XX) && !o->argument)
            *flags |= NX;
        else if (is(w, i, "XX") && !(*flags & NX) && !o->argument)
            *flags |= XX;
        else if (set && is(w, i, "GET"))
            *flags |= OPERATION_PREVIOUS;
        else if (set && call_word_condition(w->words[i]) && i + 1 < w->n &&
                 !(*flags & (NX | XX)) && !o->argument)
            o->argument = ++i;
        else if (is(w, i, "KEEPTTL") && t->unit == UNIT_NONE)
            *flags |= OPERATION_KEEP_TTL;
        else if (!(*flags & OPERATION_KEEP_TTL) && take_unit(w, i, t))
            i++;
        else
            return false;
    }
    return true;
}

const char *args_set(const struct call_words *w, struct operation *o,
                     struct args_error *room)
{
    struct time_given t = {UNIT_NONE, 0};
    unsigned call = w->kind->number;

    *o = (struct operation){.op = OP_SET, .key = w->words[1],
                            .value = w->words[2]};
    if (call == CALL_SETEX || call == CALL_PSETEX) {
        t = (struct time_given){call == CALL_SETEX ? UNIT_EX : UNIT_PX, 2};
        o->value = w->words[3];
    } else if (call != CALL_SET) {
        o->flags = call == CALL_SETNX ? OPERATION_IF_ABSENT
                                      : OPERATION_PREVIOUS;
    } else if (!set_options(w, 3, o, &t)) {
        return ARGS_SYNTAX;
    } else if (o->argument) {
        o->op = OP_CALL;
    }
    return take_time(w, t, o, room);
}

const char *args_msetex(const struct call_words *w, struct operation *o,
                        uint32_t *end, struct args_error *room)
{
    struct time_given t = {UNIT_NONE, 0};
    int64_t keys;

    *o = (struct operation){.op = OP_SET};
    *end = 0;
    if (!call_word_integer(w->words[1], &keys) || keys < 1 || keys > INT32_MAX)
        return "ERR invalid numkeys value or out of range";
    if (2 + 2 * keys > w->n)
        return ARGS_SYNTAX;
    *end = (uint32_t)(2 + 2 * keys);
    return set_options(w, *end, o, &t) ? take_time(w, t, o, room) : ARGS_SYNTAX;
}

const char *args_getex(const struct call_words *w, struct operation *o,
                       struct args_error *room)
{
    struct time_given t = {UNIT_NONE, 0};

    *o = (struct operation){.op = w->n > 2 ? OP_EXPIRE : OP_GET,
                            .flags = w->n > 2 ? OPERATION_PREVIOUS : 0,
                            .key = w->words[1]};
    for (uint32_t i = 2; i < w->n; i++) {
        if (is(w, i, "PERSIST") && t.unit == UNIT_NONE)
            o->flags |= OPERATION_PERSIST;
        else if (!(o->flags & OPERATION_PERSIST) && take_unit(w, i, &t))
            i++;
        else
            return ARGS_SYNTAX;
    }
    return take_time(w, t, o, room);
}

/* ---- EXPIRE ---- */

const char *args_expire_options(const struct call_words *w, uint32_t *flags,
                                struct args_error *room)
{
    for (uint32_t i = 3; i < w->n; i++) {
        uint32_t flag = is(w, i, "NX")   ? OPERATION_EXPIRE_NX
                        : is(w, i, "XX") ? OPERATION_EXPIRE_XX
                        : is(w, i, "GT") ? OPERATION_EXPIRE_GT
                        : is(w, i, "LT") ? OPERATION_EXPIRE_LT
                                         : 0;
        if (!flag) {
            snprintf(room->text, sizeof room->text,
                     "ERR Unsupported option %.*s",
                     (int)MIN_OF(w->words[i].size, (size_t)64),
                     (const char *)w->words[i].data);
            return room->text;
        }
        *flags |= flag;
    }
    if (*flags & OPERATION_EXPIRE_NX && *flags != OPERATION_EXPIRE_NX)
        return "ERR NX and XX, GT or LT options at the same time are not "
               "compatible";
    return *flags & OPERATION_EXPIRE_GT && *flags & OPERATION_EXPIRE_LT
               ? "ERR GT and LT options at the same time are not compatible"
               : NULL;
}

const char *args_expire(const struct call_words *w, struct operation *o,
                        struct args_error *room)
{
    unsigned call = w->kind->number;
    enum unit unit = call == CALL_EXPIRE     ? UNIT_EX
                     : call == CALL_PEXPIRE  ? UNIT_PX
                     : call == CALL_EXPIREAT ? UNIT_EXAT
                                             : UNIT_PXAT;
    int64_t ms = in_seconds(unit) ? 1000 : 1, v;
    const char *error;

    *o = (struct operation){.op = OP_EXPIRE, .key = w->words[1]};
    if (call == CALL_PERSIST) {
        o->flags = OPERATION_PERSIST | OPERATION_EXPIRE_XX;
        return NULL;
    }
    error = args_expire_options(w, &o->flags, room);
    if (error)
        return error;
    if (!call_word_integer(w->words[2], &v))
        return ARGS_NOT_AN_INTEGER;
    if (v > (int64_t)OPERATION_EXPIRE_MAX / ms || v < INT64_MIN / ms)
        return wrong_time(w, room);
    /* A time of zero or less becomes a deadline in the distant past. */
    o->flags |= v > 0 ? flag_of(unit) : OPERATION_DEADLINE;
    o->expire = v > 0 ? (uint64_t)(v * ms) : 1;
    return NULL;
}

int64_t args_time_left(const struct call_kind *kind, uint64_t deadline,
                       uint64_t clock_ms)
{
    unsigned call = kind->number;

    if (!deadline)
        return -1;
    if (call == CALL_TTL || call == CALL_PTTL)
        deadline = deadline > clock_ms ? deadline - clock_ms : 0;
    if (call == CALL_TTL || call == CALL_EXPIRETIME)
        /* Round to the nearest second, as Redis does even for EXPIRETIME. */
        deadline = (deadline + 500) / 1000;
    return (int64_t)deadline;
}

/* ---- other commands ---- */

const char *args_increment(const struct call_words *w, int64_t *by)
{
    unsigned call = w->kind->number;

    *by = 1;
    if (w->n > 2 && !call_word_integer(w->words[2], by))
        return ARGS_NOT_AN_INTEGER;
    if (call == CALL_INCR || call == CALL_INCRBY)
        return NULL;
    if (*by == INT64_MIN)
        return "ERR decrement would overflow";
    *by = -*by;
    return NULL;
}

const char *args_copy(const struct call_words *w, bool *replace,
                      int64_t *database)
{
    *replace = false;
    for (uint32_t i = 3; i < w->n; i++) {
        if (is(w, i, "REPLACE")) {
            *replace = true;
            continue;
        }
        if (!is(w, i, "DB") || i + 1 == w->n)
            return ARGS_SYNTAX;
        if (!call_word_integer(w->words[++i], database))
            return ARGS_NOT_AN_INTEGER;
        if (*database < 0 || *database >= ARGS_DATABASES)
            return "ERR DB index is out of range";
    }
    return NULL;
}

const char *args_offset(const struct call_words *w, int64_t *at)
{
    if (!call_word_integer(w->words[2], at))
        return ARGS_NOT_AN_INTEGER;
    return *at < 0 ? "ERR offset is out of range" : NULL;
}

const char *args_bit(const struct call_words *w, size_t bytes_max, int64_t *at,
                     bool *bit)
{
    int64_t v = 0;

    *bit = false;
    if (!call_word_integer(w->words[2], at) || *at < 0 ||
        *at >= (int64_t)bytes_max * 8)
        return "ERR bit offset is not an integer or out of range";
    if (w->n > 3 && (!call_word_integer(w->words[3], &v) || v < 0 || v > 1))
        return "ERR bit is not an integer or out of range";
    *bit = v;
    return NULL;
}

bool args_bit_of(struct slice value, int64_t at)
{
    return (size_t)(at / 8) < value.size && value.data[at / 8] << at % 8 & 0x80;
}

const char *args_type(unsigned type)
{
    return value_type_name(layout_public_type((uint8_t)type));
}

/* ---- ranges ---- */

/* Returns true if both offsets are negative and reversed. Redis treats such a
 * range as empty, and then ignores the remaining arguments. */
static bool is_crossed(const struct args_range *range)
{
    return range->from < 0 && range->to < 0 && range->from > range->to;
}

const char *args_range(const struct call_words *w, struct args_range *out)
{
    *out = (struct args_range){.to = -1};
    if (w->n == 2)
        return NULL;
    if (w->n > 5)
        return ARGS_SYNTAX;
    if (!call_word_integer(w->words[2], &out->from) ||
        (w->n > 3 && !call_word_integer(w->words[3], &out->to)))
        return ARGS_NOT_AN_INTEGER;
    if (w->n < 5 || is_crossed(out))
        return NULL;
    out->bits = is(w, 4, "BIT");
    return out->bits || is(w, 4, "BYTE") ? NULL : ARGS_SYNTAX;
}

bool args_clip(const struct args_range *range, int64_t all, int64_t *from,
               int64_t *to)
{
    *from = range->from < 0 ? MAX_OF(range->from + all, 0) : range->from;
    *to = range->to < 0 ? MAX_OF(range->to + all, 0) : range->to;
    *to = MIN_OF(*to, all - 1);
    return *from <= *to && !is_crossed(range);
}

struct slice args_range_of(const struct args_range *range, struct slice value,
                           size_t size)
{
    int64_t from, to;

    return args_clip(range, (int64_t)size, &from, &to)
               ? slice_of(value.data + from, (size_t)(to - from + 1))
               : slice_str("");
}

static int64_t count(struct slice s)
{
    int64_t n = 0;
    uint64_t word;
    size_t i = 0;

    for (; i + sizeof word <= s.size; i += sizeof word) {
        memcpy(&word, s.data + i, sizeof word);
        n += __builtin_popcountll(word);
    }
    for (; i < s.size; i++)
        n += __builtin_popcount(s.data[i]);
    return n;
}

int64_t args_bits_in(const struct args_range *range, struct slice value)
{
    int64_t from, to, first, last;

    if (!range->bits)
        return count(args_range_of(range, value, value.size));
    if (!args_clip(range, (int64_t)value.size * 8, &from, &to))
        return 0;
    first = from / 8;
    last = to / 8;
    return count(slice_of(value.data + first, (size_t)(last - first + 1))) -
           __builtin_popcount(value.data[first] & ~(0xffu >> from % 8)) -
           __builtin_popcount(value.data[last] & 0x7fu >> to % 8);
}
