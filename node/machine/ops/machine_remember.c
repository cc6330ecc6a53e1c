/* machine_remember.c - REMEMBER: for a while changes are listed with what was
 * before, for watches that ask (proto/op/watch.h, PREVIOUS). See
 * machine_state.h.
 *
 * From level 7 on, its `value` is a u64 mask of the key buckets whose paged
 * strings are wanted (node/core/watch/remember.c). Without one, all are. The
 * mask is only a hint, and a replica that loads its state assumes all.
 *
 * From level 10 on, a u8 enum change_content may follow. Without it, that is
 * CONTENT_PREVIOUS.
 *
 * Its record: u8 format | 7 x 0 | u64 until, on the group clock. Format 2
 * (level 10) adds the same for documents. */
#include "node/machine/machine_state.h"

enum { FORMAT_1 = 1, FORMAT_2 = 2, MASK_BYTES = 8 };

static size_t record_bytes(unsigned format)
{
    return 8 + 8 * (size_t)format;
}

static unsigned content_of(const struct operation *o)
{
    return o->value.size > MASK_BYTES ? o->value.data[MASK_BYTES]
                                      : CONTENT_PREVIOUS;
}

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
    if (content_of(o) & CONTENT_PREVIOUS)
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

void machine_remember_until(struct doing *d, unsigned content, uint64_t until)
{
    struct machine *m = d->m;
    const bool previous =
        content & CONTENT_PREVIOUS && until > m->remember_until;
    const bool documents =
        content & CONTENT_DOCUMENTS && until > m->documents_until;
    const uint8_t format =
        documents || m->documents_until ? FORMAT_2 : FORMAT_1;
    uint8_t *at;

    if (!previous && !documents)
        return;
    m->remember_until = previous ? until : m->remember_until;
    m->documents_until = documents ? until : m->documents_until;
    at = write_set_put_reserve(&d->s->set, layout_single_key(LAYOUT_REMEMBER),
                               record_bytes(format));
    put_u64(at, format);
    put_u64(at + 8, m->remember_until);
    if (format == FORMAT_2)
        put_u64(at + 16, m->documents_until);
}

void machine_remember(struct doing *d, const struct operation *o,
                      struct result *r)
{
    uint64_t until = d->s->clock_ms + o->argument;

    (void)r;
    extend_buckets(
        d->m, o->value.size >= MASK_BYTES ? get_u64(o->value.data) : UINT64_MAX,
        until);
    machine_remember_until(d, content_of(o), until);
}

enum status machine_remember_load(struct machine *m, struct slice value)
{
    if (!value.size)
        return STATUS_CORRUPT;
    if (value.data[0] != FORMAT_1 && value.data[0] != FORMAT_2)
        return STATUS_WRONG_VERSION;
    if (value.size != record_bytes(value.data[0]))
        return STATUS_CORRUPT;
    m->remember_until = get_u64(value.data + 8);
    if (value.data[0] == FORMAT_2)
        m->documents_until = get_u64(value.data + 16);
    extend_buckets(m, UINT64_MAX, m->remember_until);
    return STATUS_OK;
}

unsigned machine_remember_content(struct slice value, uint64_t clock_ms)
{
    struct reader r = reader_of(value);
    const uint64_t format = reader_u64(&r), previous = reader_u64(&r);
    const uint64_t documents = format == FORMAT_2 ? reader_u64(&r) : 0;

    return (previous > clock_ms ? CONTENT_PREVIOUS : 0) |
           (documents > clock_ms ? CONTENT_DOCUMENTS : 0);
}

void machine_remember_need(struct machine_step *s, struct slice key)
{
    const uint32_t size = LAYOUT_VALUE_HEADER_BYTES + WATCH_PREVIOUS_BYTES_MAX;

    /* A stream's rows are state, and replicas may cut wishes differently. */
    if (event_logs_content(s->needs_events, get_be32(key.data + 1)) &
        CONTENT_PREVIOUS)
        view_need(&s->view, key, size);
    else if (s->needs_previous)
        view_wish(&s->view, key, size);
}
