/* bitmap.c - BITPOS, BITOP and BITFIELD. The first bit of a string is the
 * highest of its first byte. */
#include "node/machine/calls/functions.h"

#include <stdckdint.h>

#include "node/machine/calls/args.h"
#include "node/machine/types/string/string_value.h"
#include "node/machine/types/type_string.h"

enum {
    SOURCE_COST = 64,    /* BITOP: per source and page, for call_scans() */
    FIELD_BYTES_MAX = 9, /* an unaligned 64-bit field spans this many */
    READ_AHEAD = 16,     /* BITPOS: pages prefetched per page searched */
};

/* Returns the index in `names` of the name that argument `i` matches, or `n` if
 * there is none. */
static unsigned choice(const struct call *c, uint32_t i,
                       const char *const *names, unsigned n)
{
    unsigned found = 0;

    while (found < n && !call_is(c, i, names[found]))
        found++;
    return found;
}

/* ---- BITPOS ---- */

/* Returns the first position of `bit` in [from, to], or -1. The range must lie
 * within `value`. */
static int64_t find_bit(struct slice value, bool bit, int64_t from, int64_t to)
{
    const uint64_t others = bit ? 0 : UINT64_MAX;

    while (from <= to) {
        if (from % 4096 == 0)
            call_pause_bytes(4096 / 8);
        if (from % 64 == 0 && from + 63 <= to &&
            get_u64(value.data + from / 8) == others)
            from += 64;
        else if (args_bit_of(value, from) == bit)
            return from;
        else
            from++;
    }
    return -1;
}

/* Like find_bit(), in a flat or paged string. The bit may be found early, so
 * missing pages are requested in growing batches. */
static int64_t search(struct string_value *s, bool bit, int64_t from,
                      int64_t to)
{
    const size_t end = (size_t)to / 8 + 1;
    size_t at = (size_t)from / 8, ahead = READ_AHEAD;

    string_select(s, at, end);
    while (at < end && ahead) {
        const struct slice span = string_span(s, at, end);
        const int64_t base = (int64_t)at * 8, first = MAX_OF(from - base, 0);
        int64_t found = bit ? -1 : first;

        at += span.size;
        if (call_over(s->call)) {
            ahead--;
            continue;
        }
        if (span.data)
            found = find_bit(span, bit, first,
                             MIN_OF(to, (int64_t)at * 8 - 1) - base);
        if (found >= 0)
            return base + found;
        ahead += READ_AHEAD;
    }
    return -1;
}

static bool parse_bitpos(struct call *c, int64_t *bit, struct args_range *r)
{
    *r = (struct args_range){.to = -1, .bits = call_is(c, 5, "BIT")};
    if (call_integer(c, 2, NULL, bit) && *bit != 0 && *bit != 1)
        call_error(c, "ERR The bit argument must be 1 or 0.");
    if (c->n > 6)
        call_syntax_error(c);
    if (c->n > 3)
        call_integer(c, 3, NULL, &r->from);
    if (c->n > 5 && !r->bits && !call_is(c, 5, "BYTE"))
        call_syntax_error(c);
    if (c->n > 4)
        call_integer(c, 4, NULL, &r->to);
    return !c->failed;
}

void call_bitpos(struct call *c)
{
    int64_t bit, unit, all, from, to, found = -1;
    struct args_range r;
    struct string_value s;

    if (!parse_bitpos(c, &bit, &r) ||
        !string_open(c, c->words[1], HELD_WHOLE, &s))
        return;
    unit = r.bits ? 1 : 8;
    all = (int64_t)s.size * 8 / unit;
    from = r.from < 0 ? MAX_OF(r.from + all, 0) : r.from;
    to = r.to < 0 ? MAX_OF(r.to + all, 0) : r.to;
    to = MIN_OF(to, all - 1);
    if (from <= to)
        found = search(&s, bit, from * unit, to * unit + unit - 1);
    /* Without an explicit end, the value counts as followed by zeroes. */
    if (!bit && found < 0 && (!s.present || (from <= to && c->n < 5)))
        found = all * unit;
    answer_integer(c->out, found);
}

/* ---- BITOP ---- */

enum logic { AND, OR, XOR, NOT, DIFF, DIFF1, ANDOR, ONE, LOGICS };

static uint64_t combined(enum logic how, uint64_t a, uint64_t b)
{
    return how == AND ? a & b : how == OR ? a | b : how == XOR ? a ^ b : ~b;
}

static void combine(enum logic how, uint8_t *result, struct slice source)
{
    size_t i = 0;

    while (i + 8 <= source.size) {
        const size_t end = MIN_OF(source.size, i + CALL_PAUSE_BYTES);

        call_pause_bytes(end - i);
        for (; i + 8 <= end; i += 8)
            put_u64(result + i, combined(how, get_u64(result + i),
                                         get_u64(source.data + i)));
    }
    for (; i < source.size; i++)
        result[i] = (uint8_t)combined(how, result[i], source.data[i]);
}

/* The part of the result that is being computed: all of it, or one page. */
struct bitop {
    struct call *call;
    size_t at, size;
    uint8_t *result;
    uint8_t *buffer; /* for one paged source at a time */
    uint8_t *seen;   /* for ONE */
    struct slice *parts; /* of the sources, if `size` is one page */
};

static size_t source_size(struct call *c, uint32_t i)
{
    struct paged_string paged;
    struct held h;

    call_read_record(c, c->words[i], HELD_WHOLE, &h);
    if (layout_public_type(h.type) != LAYOUT_TYPE_BYTES)
        call_wrong_type(c);
    return call_is_paged(c, &h, &paged) ? paged.size : h.size;
}

/* Returns source `i`, valid until the next read; empty if the call has
 * stopped. */
static struct slice read_source(struct bitop *b, uint32_t i)
{
    struct call *c = b->call;
    struct paged_string paged;
    struct held h;

    if (call_aborted(c))
        return slice_str("");
    if (b->parts)
        return b->parts[i];
    call_read_record(c, c->words[i], HELD_WHOLE, &h);
    if (call_is_paged(c, &h, &paged)) {
        if (!b->buffer)
            b->buffer = call_alloc(c, b->size);
        if (b->buffer && call_assemble(c, &paged, 0, paged.size, b->buffer))
            return slice_of(b->buffer, paged.size);
    }
    return call_over(c) ? slice_str("") : h.body;
}

static void combine_from(struct bitop *b, uint32_t first, enum logic how)
{
    for (uint32_t i = first; i < b->call->n; i++)
        combine(how, b->result, read_source(b, i));
}

/* DIFF, DIFF1 and ANDOR compare the first source with the union of the rest. */
static void compare_first(struct bitop *b, enum logic how)
{
    struct slice first;

    combine_from(b, 4, OR);
    first = read_source(b, 3);
    combine(how == DIFF1 ? OR : AND, b->result, first);
    if (how != ANDOR)
        combine(XOR, b->result, first);
    if (how != DIFF1)
        memset(b->result + first.size, 0, b->size - first.size);
}

/* Adds the source's bits to `seen`; `once` keeps those seen only once. */
static void count_bits(uint8_t *once, uint8_t *seen, struct slice source)
{
    size_t i = 0;

    for (; i + 8 <= source.size; i += 8) {
        uint64_t bits = get_u64(source.data + i);

        if (i % 4096 == 0)
            call_pause_bytes(4096);
        put_u64(once + i,
                (get_u64(once + i) & ~bits) | (bits & ~get_u64(seen + i)));
    }
    for (; i < source.size; i++)
        once[i] = (once[i] & ~source.data[i]) | (source.data[i] & ~seen[i]);
    combine(OR, seen, source);
}

static void exactly_one(struct bitop *b)
{
    if (!b->seen && !(b->seen = call_alloc(b->call, b->size)))
        return;
    call_fill(b->seen, 0, b->size);
    for (uint32_t i = 3; i < b->call->n; i++)
        count_bits(b->result, b->seen, read_source(b, i));
}

/* `shortest` is the size of the shortest source, or of its part. */
static void compute(struct bitop *b, enum logic how, size_t shortest)
{
    call_fill(b->result, 0, b->size); /* a short source continues with zeroes */
    if (how == AND || how == NOT)
        call_fill(b->result, UINT8_MAX, how == AND ? shortest : b->size);
    if (how == DIFF || how == DIFF1 || how == ANDOR)
        compare_first(b, how);
    else if (how == ONE)
        exactly_one(b);
    else
        combine_from(b, 3, how);
}

struct source {
    struct string_value value;
    size_t hole_end; /* of the last hole found; SIZE_MAX: no bytes follow */
};

/* Sets b->parts to the sources' bytes in the current page, and `*shortest` to
 * the least size. Returns the offset up to which all sources are zero. */
static size_t read_parts(struct bitop *b, struct source *sources,
                         size_t *shortest)
{
    size_t hole_end = SIZE_MAX;

    *shortest = b->size;
    for (uint32_t i = 3; i < b->call->n; i++) {
        struct source *s = &sources[i];
        struct slice span = {0};

        if (b->at >= s->hole_end) {
            span = string_span(&s->value, b->at, STRING_SPARSE_MAX);
            s->hole_end = b->at + (span.data ? 0 : span.size);
            if (s->hole_end >= s->value.size)
                s->hole_end = SIZE_MAX;
        }
        b->parts[i] = span.data
                          ? slice_of(span.data, MIN_OF(span.size, b->size))
                          : slice_str("");
        *shortest = MIN_OF(*shortest, b->parts[i].size);
        hole_end = MIN_OF(hole_end, s->hole_end);
    }
    return hole_end;
}

/* Writes a sparse result. Except for NOT, it skips the holes that all sources
 * have in common. */
static void bitop_by_pages(struct call *c, enum logic how, size_t size)
{
    struct source *sources = call_alloc(c, c->n * sizeof *sources);
    struct string_value to;
    struct bitop b = {.call = c, .result = call_alloc(c, STRING_PAGE_BYTES),
                      .parts = call_alloc(c, c->n * sizeof *b.parts)};

    if (call_over(c))
        return;
    for (uint32_t i = 3; i < c->n; i++) {
        sources[i].hole_end = 0;
        if (string_open(c, c->words[i], HELD_WHOLE, &sources[i].value))
            string_select_all(&sources[i].value);
    }
    if (call_over(c))
        return;
    string_create(c, c->words[2], size, &to);
    b.seen = call_alloc(c, STRING_PAGE_BYTES);
    while (b.at < size && !call_aborted(c) &&
           call_scans(c, (size_t)c->n * SOURCE_COST)) {
        size_t shortest, hole_end;

        b.size = MIN_OF(size - b.at, (size_t)STRING_PAGE_BYTES);
        hole_end = read_parts(&b, sources, &shortest);
        if (hole_end > b.at && how != NOT) {
            b.at = hole_end;
            continue;
        }
        compute(&b, how, shortest);
        string_put(&to, b.at, slice_of(b.result, b.size));
        b.at += b.size;
    }
    string_save(&to, KEY_EVENT_SET);
}

void call_bitop(struct call *c)
{
    static const char *const names[] = {"AND",  "OR",    "XOR",   "NOT",
                                        "DIFF", "DIFF1", "ANDOR", "ONE"};
    enum logic how = choice(c, 1, names, LOGICS);
    bool compares = how == DIFF || how == DIFF1 || how == ANDOR;
    struct slice key = c->words[2];
    struct held old;
    struct bitop b;
    uint8_t *result;
    size_t size = 0, shortest = SIZE_MAX;

    if (how == LOGICS || (how > NOT && !call_allows(c, SINCE_7)))
        call_syntax_error(c);
    if (compares && c->n < 5)
        call_error(c, "ERR BITOP %s must be called with at least two source "
                      "keys.", names[how]);
    if (how == NOT && c->n != 4)
        call_error(c, "ERR BITOP NOT must be called with a single source key.");
    for (uint32_t i = 3; i < c->n && !c->failed; i++) {
        const size_t n = source_size(c, i);

        size = MAX_OF(size, n);
        shortest = MIN_OF(shortest, n);
    }
    if (c->failed)
        return;
    call_read(c, key, 0, &old);
    answer_integer(c->out, (int64_t)size);
    if (!size && old.present) {
        call_remove(c, key);
        call_key_event(c, key, KEY_EVENT_DEL);
    }
    if (size > STRING_DENSE_MAX) {
        bitop_by_pages(c, how, size);
        return;
    }
    result = size && !call_over(c) ? call_alloc(c, size) : NULL;
    if (!result)
        return;
    b = (struct bitop){.call = c, .size = size, .result = result};
    compute(&b, how, shortest);
    string_write(c, key, slice_of(result, size), 0, KEY_EVENT_SET);
}

/* ---- BITFIELD ---- */

enum action { GET, SET, INCRBY, OVERFLOW, ACTIONS };
enum overflow { WRAP, SAT, FAIL, OVERFLOWS };

struct field {
    enum action action;
    enum overflow overflow;
    bool is_signed;
    int64_t bits, at, operand;
};

struct fields {
    struct field *v;
    uint32_t n;
    size_t first;         /* the lowest byte of any field */
    size_t read, written; /* end offsets of the fields read and written */
};

/* The integer after the first `skip` bytes of `word`. */
static bool integer_after(struct slice word, size_t skip, int64_t *out)
{
    return word.size > skip &&
           call_word_integer(slice_of(word.data + skip, word.size - skip), out);
}

/* Parses a field's type, offset and operand from argument `i` on. */
static bool parse_field(struct call *c, uint32_t i, struct field *f)
{
    struct slice type = c->words[i], offset = c->words[i + 1];
    bool in_fields = offset.size && offset.data[0] == '#';

    f->is_signed = type.size && type.data[0] == 'i';
    if (!integer_after(type, 1, &f->bits) ||
        (!f->is_signed && type.data[0] != 'u') || f->bits < 1 ||
        f->bits > 63 + f->is_signed)
        call_error(c, "ERR Invalid bitfield type. Use something like i16 u8. "
                      "Note that u64 is not supported but i64 is.");
    else if (!integer_after(offset, in_fields, &f->at) || f->at < 0 ||
             ckd_mul(&f->at, f->at, in_fields ? f->bits : 1) ||
             f->at / 8 >= (int64_t)string_bit_bytes_max(c))
        call_error(c, "ERR bit offset is not an integer or out of range");
    else if (f->action != GET)
        call_integer(c, i + 2, NULL, &f->operand);
    return !c->failed;
}

static bool parse_fields(struct call *c, struct fields *all)
{
    static const char *const actions[] = {"GET", "SET", "INCRBY", "OVERFLOW"};
    static const char *const overflows[] = {"WRAP", "SAT", "FAIL"};
    static const uint32_t lengths[] = {3, 4, 4, 2, UINT32_MAX};
    struct field f = {.overflow = WRAP};

    *all = (struct fields){.v = call_alloc(c, (c->n / 3 + 1) * sizeof f),
                           .first = SIZE_MAX};
    for (uint32_t i = 2; i < c->n && !call_over(c); i += lengths[f.action]) {
        f.action = choice(c, i, actions, ACTIONS);
        if (lengths[f.action] > c->n - i) {
            call_syntax_error(c);
        } else if (f.action == OVERFLOW) {
            f.overflow = choice(c, i + 1, overflows, OVERFLOWS);
            if (f.overflow == OVERFLOWS)
                call_error(c, "ERR Invalid OVERFLOW type specified");
        } else if (parse_field(c, i + 1, &f)) {
            size_t *end = f.action == GET ? &all->read : &all->written;
            *end = MAX_OF(*end, (size_t)(f.at + f.bits + 7) / 8);
            all->first = MIN_OF(all->first, (size_t)f.at / 8);
            all->v[all->n++] = f;
        }
    }
    if (all->written && c->kind->number == CALL_BITFIELD_RO)
        call_error(c, "ERR BITFIELD_RO only supports the GET subcommand");
    if (all->written > string_bit_bytes_max(c))
        call_error(c, ARGS_TOO_LONG);
    return !call_over(c);
}

/* Truncates `n` to the field's width, and sign-extends it if the field is
 * signed. */
static int64_t wrapped(const struct field *f, uint64_t n)
{
    uint64_t mask = UINT64_MAX >> (64 - f->bits);

    n &= mask;
    return (int64_t)(f->is_signed && n > mask / 2 ? n | ~mask : n);
}

/* Reads a bit field. Here and in put_field(), `value` starts at the field's
 * first byte. */
static int64_t get_field(struct slice value, const struct field *f)
{
    uint64_t n = 0;

    for (int64_t i = 0; i < f->bits; i++)
        n = n << 1 | args_bit_of(value, f->at % 8 + i);
    return wrapped(f, n);
}

static void put_field(uint8_t *value, const struct field *f, uint64_t n)
{
    const int64_t first = f->at % 8;

    for (int64_t at = first + f->bits - 1; at >= first; at--, n >>= 1) {
        unsigned mask = 0x80 >> at % 8, others = value[at / 8] & ~mask;
        value[at / 8] = (uint8_t)(n & 1 ? others | mask : others);
    }
}

/* Computes the field's new value. Returns false on overflow in FAIL mode. */
static bool next_number(const struct field *f, int64_t old, int64_t *out)
{
    int64_t most = (int64_t)((1ULL << (f->bits - f->is_signed)) - 1);
    int64_t least = f->is_signed ? -most - 1 : 0, sum;
    bool beyond = ckd_add(&sum, f->action == SET ? 0 : old, f->operand);
    /* SET treats a negative operand of an unsigned field as a large number. */
    bool up = f->operand > 0 || (f->action == SET && !f->is_signed);

    *out = wrapped(f, (uint64_t)sum);
    if (!beyond && sum >= least && sum <= most)
        return true;
    if (f->overflow == SAT)
        *out = up ? most : least;
    return f->overflow != FAIL;
}

/* Runs BITFIELD's operations, and returns true if a field changed. `s` must
 * have room for all written fields. */
static bool run_fields(struct string_value *s, const struct fields *all,
                       bool grown)
{
    struct buf *out = s->call->out;
    bool changed = false;

    for (const struct field *f = all->v; f < all->v + all->n; f++) {
        const size_t at = (size_t)f->at / 8;
        const size_t size = (size_t)(f->at + f->bits + 7) / 8 - at;
        uint8_t bytes[FIELD_BYTES_MAX];
        int64_t old, next;

        pause_point(8);
        string_get(s, at, size, bytes);
        old = get_field(slice_of(bytes, size), f);
        if (f->action == GET) {
            answer_integer(out, old);
        } else if (next_number(f, old, &next)) {
            answer_integer(out, f->action == SET ? old : next);
            put_field(bytes, f, (uint64_t)next);
            string_put(s, at, slice_of(bytes, size));
            changed |= grown || next != old;
        } else {
            answer_null(out);
        }
    }
    return changed;
}

void call_bitfield(struct call *c)
{
    struct string_value s;
    struct fields all;
    bool grown;

    if (!parse_fields(c, &all) ||
        !string_open(c, c->words[1],
                     all.written ? HELD_WHOLE : (uint32_t)all.read, &s))
        return;
    answer_begin(c->out, ANSWER_ARRAY, all.n);
    grown = all.written > s.size;
    if (!all.written)
        string_select(&s, all.first, all.read);
    else if (!string_edit(&s, all.written))
        return;
    /* As in Redis, the string also grows for a field that overflows. */
    if (run_fields(&s, &all, grown))
        string_save(&s, KEY_EVENT_SETBIT);
    else if (grown)
        string_save(&s, KEY_EVENT_NONE);
}
