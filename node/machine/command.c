/* command.c - see command.h. */
#include "node/machine/command.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/blob.h"
#include "proto/limits.h"

enum {
    PLACES = 1024, /* at least twice ENTRY_COMMANDS_MAX, a power of two */
    CLIENT_ID_BYTES = 16,
    KEEP_BYTES = 1 << 20,
    LIMIT_SHIFT = 2, /* in an entry's flags */
    PEAK_SHIFT = 5,
};
_Static_assert(PLACES >= 2 * ENTRY_COMMANDS_MAX, "a table half empty");

static size_t session_bytes(const struct session *s)
{
    return COMMAND_SESSION_BYTES + (s->after ? sizeof s->after : 0);
}

size_t command_bytes(const struct command *c)
{
    size_t n = COMMAND_HEADER_BYTES + operation_bytes(&c->operation);

    return c->session.sequence
               ? n + session_bytes(&c->session) + ENTRY_CLIENT_BYTES
               : n;
}

void entry_writer_release(struct entry_writer *w)
{
    buf_release(&w->bytes);
    buf_release(&w->clients);
    free(w->places);
    *w = (struct entry_writer){0};
}

void entry_writer_clear(struct entry_writer *w)
{
    if (w->clients.size > ENTRY_CLIENT_BYTES)
        memset(w->places, 0, PLACES * sizeof *w->places);
    buf_clear(&w->bytes);
    if (w->bytes.cap > KEEP_BYTES)
        buf_release(&w->bytes);
    buf_clear(&w->clients);
    w->count = 0;
    w->joins = false;
}

static uint8_t *row_at(const struct entry_writer *w, unsigned row)
{
    return w->clients.data + (size_t)row * ENTRY_CLIENT_BYTES;
}

/* The row of a session's client, made if it is new. Ids are random: their own
 * bits are the hash; who chooses them badly finds his own table slow. */
static uint16_t client_row(struct entry_writer *w, const struct session *s)
{
    unsigned rows = (unsigned)(w->clients.size / ENTRY_CLIENT_BYTES);
    unsigned at = (unsigned)get_u64(s->client) & (PLACES - 1);
    uint8_t *row;

    if (w->last < rows &&
        !memcmp(row_at(w, w->last), s->client, CLIENT_ID_BYTES))
        return w->last;
    /* A lone client needs no table, which is dear to clear. */
    if (rows && !w->places)
        w->places = xcalloc(PLACES, sizeof *w->places);
    if (rows == 1)
        w->places[get_u64(row_at(w, 0)) & (PLACES - 1)] = 1;
    for (; rows && w->places[at]; at = (at + 1) & (PLACES - 1))
        if (!memcmp(row_at(w, w->places[at] - 1u), s->client,
                    CLIENT_ID_BYTES))
            return w->last = (uint16_t)(w->places[at] - 1u);
    row = buf_grow(&w->clients, ENTRY_CLIENT_BYTES);
    memcpy(row, s->client, CLIENT_ID_BYTES);
    put_u64(row + CLIENT_ID_BYTES, 0);
    if (rows)
        w->places[at] = (uint16_t)(rows + 1);
    return w->last = (uint16_t)rows;
}

bool entry_writer_add(struct entry_writer *w, const struct command *c)
{
    bool session = c->session.sequence != 0;
    uint16_t row = session ? client_row(w, &c->session) : COMMAND_NO_CLIENT;
    size_t bytes = COMMAND_HEADER_BYTES + operation_bytes(&c->operation) +
                   (session ? session_bytes(&c->session) : 0);
    uint8_t *at;

    assert(w->count < ENTRY_COMMANDS_MAX && bytes <= UINT32_MAX);
    if (session &&
        c->session.sequence < get_u64(row_at(w, row) + CLIENT_ID_BYTES))
        return false;
    if (!w->bytes.size)
        memset(buf_grow(&w->bytes, ENTRY_HEADER_BYTES), 0,
               ENTRY_HEADER_BYTES);
    at = buf_grow(&w->bytes, bytes);
    put_u32(at, (uint32_t)bytes);
    put_u16(at + 4, c->slot);
    put_u16(at + 6, c->session.after ? row | COMMAND_HAS_AFTER : row);
    put_u32(at + 8, c->keyspace);
    at += COMMAND_HEADER_BYTES;
    if (session) {
        uint8_t *known = row_at(w, row) + CLIENT_ID_BYTES;
        put_u64(at, c->session.sequence);
        put_u64(at + 8, c->session.not_after);
        if (c->session.after)
            put_u64(at + COMMAND_SESSION_BYTES, c->session.after);
        at += session_bytes(&c->session);
        if (c->session.acknowledged > get_u64(known))
            put_u64(known, c->session.acknowledged);
    }
    operation_write(&c->operation, at);
    w->joins |= c->operation.op == OP_JOIN;
    w->count++;
    return true;
}

void entry_writer_write(struct entry_writer *w, uint64_t clock_ms, uint8_t *at)
{
    uint8_t *header = w->bytes.data;

    assert(w->count);
    header[0] = COMMAND_LEVEL;
    header[1] = w->joins;
    put_u16(header + 2, (uint16_t)(w->clients.size / ENTRY_CLIENT_BYTES));
    put_u32(header + 4, w->count);
    put_u64(header + 8, clock_ms);
    memcpy(at, w->bytes.data, w->bytes.size);
    if (w->clients.size)
        memcpy(at + w->bytes.size, w->clients.data, w->clients.size);
}

void entry_mark_level(uint8_t *entry, unsigned level)
{
    if (level >= LEVEL_OF_MARKED_ENTRIES)
        entry[0] = (uint8_t)MIN_OF(level, (unsigned)FEATURE_LEVEL);
}

void entry_mark_limit(uint8_t *entry, struct value_limit limit)
{
    entry[1] |= (uint8_t)(limit.steps << LIMIT_SHIFT |
                          limit.peak_steps << PEAK_SHIFT);
}

struct blob *entry_with_leader(struct blob *entry, uint32_t id)
{
    struct blob *copy = blob_new(entry->size + ENTRY_LEADER_BYTES);

    memcpy(copy->data, entry->data, entry->size);
    copy->data[1] |= ENTRY_HAS_LEADER;
    put_u32(copy->data + entry->size, id);
    blob_unref(entry);
    return copy;
}

/* ---- reading ---- */

uint32_t entry_leader(struct slice entry)
{
    return entry.size > ENTRY_HEADER_BYTES && entry.data[1] & ENTRY_HAS_LEADER
               ? get_u32(entry.data + entry.size - ENTRY_LEADER_BYTES)
               : 0;
}

struct entry_reader entry_reader_of(struct slice entry)
{
    struct entry_reader r = {.bytes = reader_of(entry)};
    size_t table, trailer;
    uint8_t flags;

    r.level = reader_u8(&r.bytes);
    r.joins = entry_joins(entry);
    flags = reader_u8(&r.bytes);
    r.limit = (struct value_limit){flags >> LIMIT_SHIFT & VALUE_LIMIT_STEPS_MAX,
                                   flags >> PEAK_SHIFT};
    trailer = flags & ENTRY_HAS_LEADER ? ENTRY_LEADER_BYTES : 0;
    table = (size_t)reader_u16(&r.bytes) * ENTRY_CLIENT_BYTES;
    r.left = reader_u32(&r.bytes);
    r.clock_ms = reader_u64(&r.bytes);
    r.position = UINT32_MAX;
    if (r.bytes.failed)
        r.status = STATUS_CORRUPT;
    else if (r.level != COMMAND_LEVEL &&
             (r.level < LEVEL_OF_MARKED_ENTRIES || r.level > FEATURE_LEVEL))
        r.status = STATUS_WRONG_VERSION;
    else if (table + trailer > reader_left(&r.bytes) ||
             r.left > ENTRY_COMMANDS_MAX)
        r.status = STATUS_CORRUPT;
    if (r.status) {
        r.left = 0;
        return r;
    }
    r.bytes.end -= table + trailer;
    r.clients = slice_of(r.bytes.end, table);
    return r;
}

unsigned entry_clients(const struct entry_reader *r)
{
    return (unsigned)(r->clients.size / ENTRY_CLIENT_BYTES);
}

struct slice entry_client(const struct entry_reader *r, unsigned row,
                          uint64_t *acknowledged)
{
    const uint8_t *at =
        r->clients.data + (size_t)row * ENTRY_CLIENT_BYTES;

    assert(row < entry_clients(r));
    *acknowledged = get_u64(at + CLIENT_ID_BYTES);
    return slice_of(at, CLIENT_ID_BYTES);
}

static bool session_of(struct entry_reader *r, struct reader *in, unsigned row,
                       struct session *out)
{
    const bool has_after = row & COMMAND_HAS_AFTER;

    *out = (struct session){0};
    if (row == COMMAND_NO_CLIENT)
        return true;
    row &= COMMAND_HAS_AFTER - 1;
    if (row >= entry_clients(r))
        return false;
    memcpy(out->client, entry_client(r, row, &out->acknowledged).data,
           CLIENT_ID_BYTES);
    out->sequence = reader_u64(in);
    out->not_after = reader_u64(in);
    out->after = has_after ? reader_u64(in) : 0;
    return out->sequence && (out->after || !has_after);
}

/* Was this written by a program that knows more than this one? */
static bool newer(const struct reader *in)
{
    return reader_left(in) >= OPERATION_HEADER_BYTES &&
           (in->at[0] > OP_LAST ||
            get_u32(in->at + 4) & ~(uint32_t)OPERATION_FLAGS_ALL);
}

bool entry_next(struct entry_reader *r, struct command *out)
{
    uint32_t size;
    uint16_t row;
    struct reader in;

    if (!r->left) {
        if (r->status == STATUS_OK && reader_left(&r->bytes))
            r->status = STATUS_CORRUPT;
        return false;
    }
    size = reader_u32(&r->bytes);
    in = reader_of(reader_bytes(&r->bytes, size < 4 ? 0 : size - 4));
    out->slot = reader_u16(&in);
    row = reader_u16(&in);
    out->keyspace = reader_u32(&in);
    if (r->bytes.failed || !session_of(r, &in, row, &out->session)) {
        r->status = STATUS_CORRUPT;
    } else if (newer(&in)) {
        r->status = STATUS_WRONG_VERSION;
    } else if (operation_decode(&in, &out->operation) != STATUS_OK ||
               reader_left(&in) || out->slot >= SLOT_COUNT ||
               (out->operation.op == OP_JOIN && !r->joins)) {
        r->status = STATUS_CORRUPT;
    }
    if (r->status != STATUS_OK) {
        r->left = 0;
        return false;
    }
    r->left--;
    r->position++;
    return true;
}
