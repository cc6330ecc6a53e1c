/* broadcast_message.c - see broadcast_message.h. */
#include "node/front/redis/pubsub/broadcast_message.h"

#include <assert.h>

enum { AT_CUT = 1, AT_N = 4, AT_ID = 8 };
enum { NAMED_KEYSPACE = 255 };

static bool is_named(const struct broadcast_message_row *row)
{
    return row->database >= BROADCAST_MESSAGE_DATABASES;
}

size_t broadcast_message_row_size(const struct broadcast_message_row *row)
{
    return BROADCAST_MESSAGE_ROW_BYTES + row->name.size + row->text.size +
           (is_named(row) ? sizeof(uint32_t) : 0);
}

void broadcast_message_begin(struct buf *out, enum broadcast_message_kind kind)
{
    assert(!out->size);
    memset(buf_grow(out, BROADCAST_MESSAGE_HEADER_BYTES), 0,
           BROADCAST_MESSAGE_HEADER_BYTES);
    out->data[0] = (uint8_t)kind;
}

void broadcast_message_add(struct buf *out,
                           const struct broadcast_message_row *row)
{
    buf_u8(out, (uint8_t)row->space);
    buf_u8(out, is_named(row) ? NAMED_KEYSPACE : (uint8_t)row->database);
    buf_u16(out, row->silent);
    buf_u32(out, (uint32_t)row->name.size);
    buf_u32(out, (uint32_t)row->text.size);
    if (is_named(row))
        buf_u32(out, row->database - BROADCAST_MESSAGE_DATABASES);
    buf_append(out, row->name.data, row->name.size);
    buf_append(out, row->text.data, row->text.size);
    put_u32(out->data + AT_N, get_u32(out->data + AT_N) + 1);
}

void broadcast_message_set_id(struct buf *out, uint64_t id)
{
    put_u64(out->data + AT_ID, id);
}

bool broadcast_message_next(struct reader *r, struct broadcast_message_row *out)
{
    uint32_t name_size, text_size;
    uint16_t silent;
    uint8_t space;

    if (r->failed || !reader_left(r))
        return false;
    space = reader_u8(r);
    out->database = reader_u8(r);
    silent = reader_u16(r);
    out->silent = silent;
    if (silent > 1 || space >= SPACES ||
        (is_named(out) && out->database != NAMED_KEYSPACE))
        r->failed = true;
    out->space = (enum space)space;
    name_size = reader_u32(r);
    text_size = reader_u32(r);
    if (is_named(out)) {
        out->database = reader_u32(r) + BROADCAST_MESSAGE_DATABASES;
        r->failed |= !is_named(out); /* the sum has wrapped around */
    }
    out->name = reader_bytes(r, name_size);
    out->text = reader_bytes(r, text_size);
    return !r->failed;
}

static bool row_fits(enum broadcast_message_kind kind,
                     const struct broadcast_message_row *row)
{
    if (kind == BROADCAST_MESSAGE_SETTLED ||
        kind == BROADCAST_MESSAGE_KEY_COUNTS ||
        kind == BROADCAST_MESSAGE_READERS_LAG)
        return row->text.size == sizeof(uint32_t);
    if (kind == BROADCAST_MESSAGE_RIGHTS)
        return row->text.size == sizeof(uint64_t);
    if (kind == BROADCAST_MESSAGE_CHANNELS)
        return row->name.size <= PATTERN_BYTES_MAX;
    return row->name.size <= CHANNEL_BYTES_MAX && row->space != SPACE_PATTERNS;
}

static bool rows_fit(const struct broadcast_message *q)
{
    struct reader r = reader_of(q->body);
    struct broadcast_message_row row;
    uint32_t n = 0;

    for (; broadcast_message_next(&r, &row); n++)
        if (!row_fits(q->kind, &row))
            return false;
    if (q->kind == BROADCAST_MESSAGE_CHANNELS ||
        q->kind == BROADCAST_MESSAGE_SETTLED ||
        q->kind >= BROADCAST_MESSAGE_KILL)
        return !r.failed && n == 1 && q->n == 1;
    return !r.failed && n == q->n;
}

static struct broadcast_message header_of(struct slice bytes)
{
    return (struct broadcast_message){
        .kind = (enum broadcast_message_kind)bytes.data[0],
        .cut = bytes.data[AT_CUT],
        .n = get_u32(bytes.data + AT_N),
        .id = get_u64(bytes.data + AT_ID),
        .body = slice_of(bytes.data + BROADCAST_MESSAGE_HEADER_BYTES,
                         bytes.size - BROADCAST_MESSAGE_HEADER_BYTES)};
}

enum status broadcast_message_decode(struct slice bytes,
                                     struct broadcast_message *out)
{
    bool fits;

    if (bytes.size < BROADCAST_MESSAGE_HEADER_BYTES ||
        bytes.data[0] < BROADCAST_MESSAGE_PUBLISH ||
        bytes.data[0] > BROADCAST_MESSAGE_LAST || bytes.data[AT_CUT] > 1 ||
        get_u16(bytes.data + 2))
        return STATUS_BAD_MESSAGE;
    *out = header_of(bytes);
    fits = out->kind == BROADCAST_MESSAGE_COUNTS
               ? out->body.size == (uint64_t)out->n * sizeof(uint32_t)
               : rows_fit(out);
    return fits ? STATUS_OK : STATUS_BAD_MESSAGE;
}

/* ---- tallies ---- */

struct broadcast_message tally_of(const struct buf *tally)
{
    return header_of(buf_slice(tally));
}

void tally_begin(struct buf *tally, const struct broadcast_message *q)
{
    bool names = broadcast_message_lists(q->kind);
    size_t size = (size_t)q->n * sizeof(uint32_t);

    broadcast_message_begin(tally, names ? BROADCAST_MESSAGE_NAMES
                                         : BROADCAST_MESSAGE_COUNTS);
    broadcast_message_set_id(tally, q->id);
    if (names)
        return;
    put_u32(tally->data + AT_N, q->n);
    memset(buf_grow(tally, size), 0, size);
}

void tally_count(struct buf *tally, uint32_t row, uint32_t more)
{
    uint8_t *at = tally->data + BROADCAST_MESSAGE_HEADER_BYTES +
                  (size_t)row * sizeof more;

    assert(tally->data[0] == BROADCAST_MESSAGE_COUNTS);
    assert(row < get_u32(tally->data + AT_N));
    put_u32(at, get_u32(at) + more);
}

void tally_name(struct buf *tally, struct slice name)
{
    assert(tally->data[0] == BROADCAST_MESSAGE_NAMES);
    if (tally->size + name.size > TALLY_BYTES_MAX)
        tally->data[AT_CUT] = 1;
    else
        broadcast_message_add(tally,
                              &(struct broadcast_message_row){.name = name});
}

bool tally_merge(struct buf *tally, const struct broadcast_message *answer)
{
    const struct broadcast_message own = tally_of(tally);
    struct reader r = reader_of(answer->body);
    struct broadcast_message_row row;

    if (answer->kind != own.kind ||
        (own.kind == BROADCAST_MESSAGE_COUNTS && answer->n != own.n))
        return false;
    tally->data[AT_CUT] |= answer->cut;
    if (own.kind == BROADCAST_MESSAGE_NAMES) {
        while (broadcast_message_next(&r, &row))
            tally_name(tally, row.name);
        return true;
    }
    for (uint32_t i = 0; i < own.n; i++)
        tally_count(tally, i, broadcast_message_count(answer, i));
    return true;
}
