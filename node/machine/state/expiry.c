/* expiry.c - see expiry.h. */
#include "node/machine/state/expiry.h"

#include <assert.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "proto/limits.h"

enum { STALE_SAMPLES = 64 }; /* that add up to `stale_min` */

/* ---- the command ---- */

uint64_t sweep_held(struct slice record)
{
    struct layout_value v;

    if (layout_value_parse(record, &v) != STATUS_OK ||
        (v.type != LAYOUT_TYPE_BYTES && v.expire_at_ms))
        return SWEEP_UNKNOWN;
    return v.expire_at_ms;
}

uint64_t sweep_fields_held(struct slice record)
{
    struct layout_value v;

    return layout_value_parse(record, &v) == STATUS_OK
               ? layout_fields_due(v.flags, v.bytes)
               : SWEEP_UNKNOWN;
}

void sweep_begin(struct buf *out)
{
    buf_clear(out);
    buf_u32(out, 0);
}

/* Kinds of lines about data records that claim something. */
enum { LINE_TRUE = 'D', LINE_NONE = 'N', LINE_OTHER = 'O' };

static uint8_t line_kind(const struct sweep_line *l)
{
    if (l->held == SWEEP_UNKNOWN || l->of.kind == LAYOUT_FIELDS)
        return l->of.kind;
    assert(l->of.kind == LAYOUT_DATA);
    if (!l->held)
        return LINE_NONE;
    return l->held == l->of.deadline ? LINE_TRUE : LINE_OTHER;
}

void sweep_add(struct buf *out, const struct sweep_line *l)
{
    const struct layout_deadline *d = &l->of;
    uint8_t kind = line_kind(l);

    put_u32(out->data, get_u32(out->data) + 1);
    buf_u64(out, d->deadline);
    buf_u8(out, kind);
    buf_u32(out, d->keyspace);
    buf_u16(out, (uint16_t)d->user_key.size);
    buf_append(out, d->user_key.data, d->user_key.size);
    if (kind == LINE_OTHER)
        buf_u64(out, l->held);
}

struct sweep_reader sweep_reader_of(struct slice value)
{
    struct sweep_reader r = {.bytes = reader_of(value)};

    if (slice_equal(value, SWEEP_CLEANED))
        return (struct sweep_reader){0};
    r.left = reader_u32(&r.bytes);
    r.status = r.bytes.failed ? STATUS_CORRUPT : STATUS_OK;
    return r;
}

/* What the line's kind says, `out->of.kind`, which becomes the record's. */
static enum status read_claim(struct reader *in, struct sweep_line *out)
{
    uint8_t kind = out->of.kind;

    out->held = SWEEP_UNKNOWN;
    if (kind == LAYOUT_DATA || kind == LAYOUT_FENCE || kind == LAYOUT_FIELDS)
        return STATUS_OK;
    out->of.kind = LAYOUT_DATA;
    switch (kind) {
    case LINE_TRUE:
        out->held = out->of.deadline;
        break;
    case LINE_NONE:
        out->held = 0;
        return STATUS_OK;
    case LINE_OTHER:
        out->held = reader_u64(in);
        if (out->held == out->of.deadline)
            return STATUS_CORRUPT;
        break;
    default:
        return STATUS_WRONG_VERSION;
    }
    return out->held && out->held != SWEEP_UNKNOWN ? STATUS_OK
                                                   : STATUS_CORRUPT;
}

static enum status read_line(struct reader *in, struct sweep_line *out)
{
    enum status st;

    out->of.deadline = reader_u64(in);
    out->of.kind = reader_u8(in);
    out->of.keyspace = reader_u32(in);
    out->of.user_key = reader_bytes(in, reader_u16(in));
    if (in->failed || !out->of.user_key.size)
        return STATUS_CORRUPT;
    st = read_claim(in, out);
    return in->failed ? STATUS_CORRUPT : st;
}

bool sweep_next(struct sweep_reader *r, struct sweep_line *out)
{
    if (r->status == STATUS_OK)
        r->status = r->left                 ? read_line(&r->bytes, out)
                    : reader_left(&r->bytes) ? STATUS_CORRUPT
                                             : STATUS_OK;
    if (r->status != STATUS_OK || !r->left)
        return false;
    r->left--;
    return true;
}

/* ---- the bound ---- */

static void copy(struct buf *to, struct slice key)
{
    buf_clear(to);
    buf_append(to, key.data, key.size);
}

/* The place before all lines of this deadline. */
static void place(struct buf *to, uint64_t deadline)
{
    buf_clear(to);
    buf_u8(to, LAYOUT_DEADLINE);
    put_be64(buf_grow(to, 8), deadline);
}

static uint64_t deadline_at(struct slice key)
{
    return key.size >= 9 ? get_be64(key.data + 1) : 0;
}

void expiry_init(struct expiry *x)
{
    *x = (struct expiry){.stale_min = STALE_LINES_MIN};
    expiry_forget(x);
}

void expiry_release(struct expiry *x)
{
    buf_release(&x->floor);
    buf_release(&x->position);
    buf_release(&x->walk);
    buf_release(&x->ahead);
    due_filter_release(&x->soon);
}

void expiry_forget(struct expiry *x)
{
    x->next_due = 0;
    x->at_floor = false; /* what a look that is out says is not believed */
    x->back = true;
    place(&x->floor, 0);
    place(&x->position, 0);
    due_filter_release(&x->soon);
    buf_clear(&x->walk);
    x->began = 0;
}

void expiry_empty(struct expiry *x)
{
    expiry_forget(x);
    x->next_due = UINT64_MAX;
}

void expiry_add(struct expiry *x, uint64_t deadline)
{
    x->next_due = MIN_OF(x->next_due, deadline);
    x->added = MIN_OF(x->added, deadline);
    if (deadline <= deadline_at(buf_slice(&x->floor)))
        place(&x->floor, deadline);
    if (deadline <= deadline_at(buf_slice(&x->position)))
        place(&x->position, deadline);
}

struct slice expiry_from(const struct expiry *x, bool sweeping)
{
    return buf_slice(sweeping ? &x->position : &x->floor);
}

void expiry_look(struct expiry *x, bool sweeping, uint64_t pending,
                 uint64_t applied)
{
    assert(!x->looking);
    x->looking = true;
    x->at_floor = !sweeping || slice_equal(buf_slice(&x->position),
                                           buf_slice(&x->floor));
    x->added = pending;
    x->back = false;
    x->looked_at = applied;
}

void expiry_looked(struct expiry *x, unsigned n, struct slice next)
{
    assert(x->looking);
    x->looking = false;
    if (n || !x->at_floor)
        return; /* it is not over, or lines before it may still be there */
    /* Up to `next` there is nothing but what was written meanwhile. */
    if (next.size) {
        copy(&x->floor, next);
        x->next_due = deadline_at(next);
    } else {
        place(&x->floor, UINT64_MAX);
        x->next_due = UINT64_MAX;
    }
    if (slice_compare(buf_slice(&x->position), buf_slice(&x->floor)) < 0)
        copy(&x->position, buf_slice(&x->floor));
    if (x->added < UINT64_MAX)
        expiry_add(x, x->added);
}

/* ---- the filter ---- */

void expiry_look_ahead(struct expiry *x, uint64_t from, uint64_t horizon,
                       uint64_t seed)
{
    assert(!x->looking);
    x->looking = true;
    x->sets = 0;
    place(&x->ahead, from);
    due_filter_begin_scan(&x->soon, from, horizon, seed);
}

void expiry_looked_ahead(struct expiry *x, struct slice lines,
                         struct slice next)
{
    struct reader in = reader_of(lines);
    struct layout_deadline line;

    assert(x->looking);
    x->looking = false;
    while (reader_left(&in)) {
        if (layout_deadline_key_parse(reader_bytes(&in, reader_u32(&in)),
                                      &line) != STATUS_OK)
            return;
        due_filter_add(&x->soon, &line);
    }
    due_filter_end_scan(&x->soon, next.size ? deadline_at(next) : UINT64_MAX);
}

/* ---- stale lines ---- */

uint64_t expiry_sample(const struct expiry *x, struct slice key, uint64_t seed)
{
    uint32_t every = (uint32_t)MAX_OF(x->stale_min / STALE_SAMPLES, 1ul);

    if (x->next_due == UINT64_MAX ||
        (uint32_t)XXH3_64bits_withSeed(key.data, key.size, seed) % every)
        return 0;
    return every;
}

bool expiry_wants_walk(const struct expiry *x)
{
    if (!x->walk.size)
        return x->stale >= MAX_OF(x->stale_min, 2 * x->alive);
    /* After a restart or much growth, `alive` was too low. */
    return x->sought + x->stale >= 2 * x->met;
}

bool expiry_is_cleaned(const struct expiry *x)
{
    return !x->walk.size && !x->in_flight && x->began >= x->removed;
}

void expiry_walk(struct expiry *x, uint64_t applied)
{
    assert(!x->looking);
    if (!x->walk.size) {
        copy(&x->walk, buf_slice(&x->floor));
        x->sought = x->stale;
        x->stale = x->met = 0;
        x->began = applied;
    }
    x->looking = true;
    x->at_floor = false; /* it tells nothing of what is due */
    x->looked_at = applied;
}

void expiry_walked(struct expiry *x, unsigned alive, const struct slice *next)
{
    assert(x->looking);
    x->looking = false;
    if (!next || !x->walk.size)
        return; /* once more, or it was forgotten meanwhile */
    x->met += alive;
    copy(&x->walk, *next);
    if (!next->size)
        x->alive = x->met;
}

/* ---- sweeps ---- */

void expiry_proposed(struct expiry *x, struct slice last)
{
    x->in_flight++;
    /* A line that was written meanwhile may have put the position back. */
    if (x->back || x->added <= deadline_at(last))
        return;
    copy(&x->position, last);
    buf_u8(&x->position, 0); /* the next key that is possible */
}

void expiry_proposed_all(struct expiry *x, uint64_t until)
{
    if (!x->back && x->added > until)
        place(&x->position, until + 1);
}

void expiry_swept(struct expiry *x, bool ok)
{
    assert(x->in_flight > 0);
    x->in_flight--;
    if (!ok) {
        expiry_deposed(x);
    } else if (!x->in_flight) {
        copy(&x->floor, buf_slice(&x->position));
        x->next_due = MAX_OF(x->next_due, deadline_at(buf_slice(&x->floor)));
    }
}

void expiry_deposed(struct expiry *x)
{
    buf_clear(&x->walk);
    x->began = 0;
    copy(&x->position, buf_slice(&x->floor));
    x->back = true;
}
