/* lineage.c - see lineage.h. */
#include "node/core/peer/lineage.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/crc.h"
#include "proto/base/planted.h"

enum { MARK = -1, BOOT_BYTES = 24, EARLIER_ROW_BYTES = 12 };

void lineage_boot(struct lineage *l, uint64_t count, uint64_t number)
{
    uint64_t gap = count - l->count;
    unsigned kept;

    assert(count > l->count && number);
    /* Of a directory that an earlier release began nothing is known. */
    kept = gap < LINEAGE_BOOTS_MAX && l->n
               ? MIN_OF(l->n, LINEAGE_BOOTS_MAX - (unsigned)gap)
               : 0;
    if (kept) {
        memmove(l->numbers + gap, l->numbers, kept * sizeof l->numbers[0]);
        memset(l->numbers, 0, gap * sizeof l->numbers[0]);
        kept += (unsigned)gap - 1;
    }
    l->numbers[0] = number;
    l->n = kept + 1;
    l->count = count;
}

uint64_t lineage_decide(struct lineage *l)
{
    uint64_t above = MAX_OF(l->count, l->met.count);

    l->decisions = MAX_OF(l->decisions, l->met.decisions) + 1;
    l->refused = false;
    l->met = (struct boot){0};
    return above;
}

bool lineage_knows(const struct lineage *l, const struct boot *b)
{
    uint64_t back;

    if (!b->count)
        return true;
    if (b->count > l->count)
        return false;
    back = l->count - b->count;
    if (!b->number || (l->n && back >= l->n) || PLANTED(COPY_BY_COUNT) ||
        (PLANTED(COPY_BESIDE) && !back))
        return true;
    /* An earlier release: a next boot may be its, but not the same one. */
    if (!l->n)
        return back != 0;
    return l->numbers[back] == b->number;
}

struct boot lineage_present(const struct lineage *l)
{
    return (struct boot){.count = l->count,
                         .number = l->n ? l->numbers[0] : 0,
                         .decisions = l->decisions,
                         .refused = l->refused};
}

bool lineage_lacks(const struct lineage *l, const struct boot *known)
{
    if (known->decisions != l->decisions)
        return known->decisions > l->decisions;
    return known->refused || !lineage_knows(l, known);
}

void lineage_refuse(struct lineage *own, const struct boot *known)
{
    own->refused = true;
    own->suspended = false;
    own->met = *known;
}

/* ---- as bytes ---- */

void boot_encode(const struct boot *b, struct buf *out)
{
    buf_u32(out, b->decisions);
    buf_u32(out, b->refused);
    buf_u64(out, b->count);
    buf_u64(out, b->number);
}

struct boot boot_decode(struct reader *r)
{
    struct boot b;

    b.decisions = reader_u32(r);
    b.refused = reader_u32(r) != 0;
    b.count = reader_u64(r);
    b.number = reader_u64(r);
    return b;
}

void lineage_encode(const struct lineage *l, struct buf *out)
{
    buf_u32(out, l->decisions);
    buf_u8(out, l->refused);
    buf_u8(out, l->doubtful);
    buf_u16(out, (uint16_t)l->n);
    buf_u64(out, l->count);
    buf_u64(out, l->starts);
    for (unsigned i = 0; i < l->n; i++)
        buf_u64(out, l->numbers[i]);
    boot_encode(&l->met, out);
}

bool lineage_decode(struct reader *r, struct lineage *out)
{
    *out = (struct lineage){.decisions = reader_u32(r)};
    out->refused = reader_u8(r) != 0;
    out->doubtful = reader_u8(r) != 0;
    out->n = reader_u16(r);
    out->count = reader_u64(r);
    out->starts = reader_u64(r);
    if (r->failed || out->n > LINEAGE_BOOTS_MAX || out->n > out->count)
        return false;
    for (unsigned i = 0; i < out->n; i++)
        out->numbers[i] = reader_u64(r);
    out->met = boot_decode(r);
    return !r->failed;
}

/* ---- of others ---- */

void boots_release(struct boots *b)
{
    for (unsigned i = 0; i < b->n; i++)
        free(b->v[i].told);
    free(b->v);
    *b = (struct boots){0};
}

static struct met *find(const struct boots *b, uint32_t node)
{
    for (unsigned i = 0; i < b->n; i++)
        if (b->v[i].node == node)
            return &b->v[i];
    return NULL;
}

static struct met *add(struct boots *b, uint32_t node)
{
    if (b->n == b->cap) {
        b->cap = b->cap ? b->cap * 2 : 8;
        b->v = xrealloc(b->v, b->cap * sizeof *b->v);
    }
    b->v[b->n] = (struct met){.node = node};
    return &b->v[b->n++];
}

void boots_forget(struct boots *b, uint32_t node)
{
    struct met *m = find(b, node);

    if (!m)
        return;
    free(m->told);
    *m = b->v[--b->n];
    b->changed = true;
}

void boots_encode(const struct boots *b, struct buf *out)
{
    size_t begun = out->size;

    buf_u32(out, (uint32_t)MARK);
    buf_u32(out, b->n);
    for (unsigned i = 0; i < b->n; i++) {
        buf_u32(out, b->v[i].node);
        boot_encode(&b->v[i].last, out);
    }
    buf_u32(out, crc32c(0, out->data + begun, out->size - begun));
}

bool boots_decode(struct boots *b, struct slice bytes)
{
    struct reader r = reader_of(bytes);
    uint32_t n = reader_u32(&r);
    size_t row = EARLIER_ROW_BYTES, head = 4;

    if (n == (uint32_t)MARK) {
        n = reader_u32(&r);
        row = 4 + BOOT_BYTES;
        head = 8;
    }
    if (r.failed || bytes.size != head + 4 + (size_t)n * row ||
        get_u32(bytes.data + bytes.size - 4) !=
            crc32c(0, bytes.data, bytes.size - 4))
        return false;
    for (uint32_t i = 0; i < n; i++) {
        struct met *m = add(b, reader_u32(&r));
        if (row == EARLIER_ROW_BYTES)
            m->last.count = reader_u64(&r);
        else
            m->last = boot_decode(&r);
    }
    b->changed = false;
    return true;
}

struct boot boots_last(const struct boots *b, uint32_t node)
{
    const struct met *m = find(b, node);

    return m ? m->last : (struct boot){0};
}

bool boots_is_successor(const struct boots *b, uint32_t node,
                        const struct lineage *l)
{
    struct boot last = boots_last(b, node);

    return !lineage_lacks(l, &last);
}

const struct lineage *boots_lineage(const struct boots *b, uint32_t node)
{
    const struct met *m = find(b, node);

    return m ? m->told : NULL;
}

void boots_note_accuser(struct boots *b, uint32_t node)
{
    struct met *m = find(b, node);

    if (!m)
        m = add(b, node);
    m->accuses = true;
}

bool boots_has_accuser(const struct boots *b)
{
    for (unsigned i = 0; i < b->n; i++)
        if (b->v[i].accuses)
            return true;
    return false;
}

/* Does `l` know the boot by its number, not just by a count that is old? */
static bool descends(const struct lineage *l, const struct boot *b)
{
    return b->number && lineage_knows(l, b) && l->count - b->count < l->n;
}

bool boots_same_process(const struct boots *b, uint32_t node,
                        const struct lineage *l)
{
    const struct met *m = find(b, node);

    return m && m->told && m->told->starts == l->starts &&
           descends(l, &m->last);
}

bool boots_overtaken(const struct boots *b, uint32_t node,
                     const struct lineage *l)
{
    const struct met *m = find(b, node);
    struct boot then = lineage_present(l);

    return m && m->told && m->told->starts == l->starts && !l->refused &&
           then.count < m->last.count && descends(m->told, &then);
}

static void remember(struct boots *b, struct met *m, const struct lineage *l)
{
    struct boot now = lineage_present(l);

    b->changed |= now.count != m->last.count ||
                  now.number != m->last.number ||
                  now.decisions != m->last.decisions || m->last.refused;
    m->last = now;
    m->accuses = false;
    if (!m->told)
        m->told = xmalloc(sizeof *m->told);
    *m->told = *l;
}

/* It has refused itself, so it lives: if what we let in later was made from it,
 * two run side by side. */
static void beside(struct boots *b, struct met *m, const struct lineage *l)
{
    struct boot now = lineage_present(l);

    if (m->last.refused || !m->told || m->last.count <= now.count ||
        !descends(m->told, &now))
        return;
    m->last.refused = true;
    b->changed = true;
}

bool boots_meet(struct boots *b, uint32_t node, const struct lineage *l,
                const char **why)
{
    struct met *m = find(b, node);

    if (!m)
        m = add(b, node);
    if (l->decisions < m->last.decisions) {
        *why =
            "an operator has chosen another copy of the peer's data directory";
        return false;
    }
    if (l->refused) {
        beside(b, m, l);
        *why = "the peer's data directory is refused: it is an older copy, or "
               "another copy is running";
        return false;
    }
    if (lineage_lacks(l, &m->last)) {
        *why = m->last.refused
                   ? "two copies of the peer's data directory are running at "
                     "the same time"
                   : "the peer's data directory is an older copy, or runs "
                     "beside its original: it has no record of its last start";
        return false;
    }
    remember(b, m, l);
    return true;
}
