/* machine_remember.c - REMEMBER: for a while changes are listed with what was
 * before, for watches that ask (proto/op/watch.h, PREVIOUS). See
 * machine_state.h.
 *
 * From level 7 on, its `value` is a u64 mask of the key buckets whose paged
 * strings are wanted (node/core/watch/remember.c). Without one, all are. The
 * mask is only a hint, and a replica that loads its state assumes all.
 *
 * Its record: u8 format | 7 x 0 | u64 until, on the group clock. */
#include "node/machine/machine_state.h"

enum { RECORD_FORMAT = 1, RECORD_BYTES = 16 };

enum status machine_remember_known(const struct machine *m,
                                   const struct operation *o)
{
    (void)m;
    return o->argument && o->argument <= REMEMBER_MAX_MS
               ? STATUS_OK
               : STATUS_WRONG_VERSION;
}

enum status machine_remember_next(struct machine *m, struct machine_step *s,
                                  uint32_t keyspace, const struct operation *o)
{
    (void)m;
    (void)keyspace;
    s->needs_remember = MAX_OF(s->needs_remember,
                               s->needs_clock_ms + o->argument);
    return STATUS_OK;
}

static void extend_buckets(struct machine *m, uint64_t mask, uint64_t until)
{
    for (unsigned i = 0; i < ARRAY_LEN(m->bucket_until); i++)
        if (mask >> i & 1)
            m->bucket_until[i] = MAX_OF(m->bucket_until[i], until);
}

void machine_remember(struct doing *d, const struct operation *o,
                      struct result *r)
{
    uint64_t until = d->s->clock_ms + o->argument;
    uint8_t *at;

    (void)r;
    extend_buckets(
        d->m, o->value.size == 8 ? get_u64(o->value.data) : UINT64_MAX, until);
    if (until <= d->m->remember_until)
        return;
    d->m->remember_until = until;
    at = write_set_put_reserve(&d->s->set, layout_single_key(LAYOUT_REMEMBER),
                               RECORD_BYTES);
    memset(at, 0, 8);
    at[0] = RECORD_FORMAT;
    put_u64(at + 8, until);
}

enum status machine_remember_load(struct machine *m, struct slice value)
{
    if (!value.size)
        return STATUS_CORRUPT;
    if (value.data[0] != RECORD_FORMAT)
        return STATUS_WRONG_VERSION;
    if (value.size != RECORD_BYTES)
        return STATUS_CORRUPT;
    m->remember_until = get_u64(value.data + 8);
    extend_buckets(m, UINT64_MAX, m->remember_until);
    return STATUS_OK;
}

uint64_t machine_remember_until(struct slice value)
{
    return value.size == RECORD_BYTES && value.data[0] == RECORD_FORMAT
               ? get_u64(value.data + 8)
               : 0;
}

void machine_remember_need(struct machine_step *s, struct slice key)
{
    if (s->needs_previous)
        view_wish(&s->view, key,
                  LAYOUT_VALUE_HEADER_BYTES + WATCH_PREVIOUS_BYTES_MAX);
}
