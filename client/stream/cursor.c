/* cursor.c - see cursor.h. */
#include "client/stream/cursor.h"

#include "proto/base/crc.h"
#include "proto/text/base64.h"

enum { HEADER = 9, ROWS_MAX = 8 * GROUP_COUNT_MAX };

char *cursor_text(enum cursor_kind kind, uint32_t identity, struct slice body)
{
    struct buf b = {0}, text = {0};

    buf_u8(&b, (uint8_t)kind);
    buf_u32(&b, 0);
    buf_u32(&b, identity);
    buf_append(&b, body.data, body.size);
    put_u32(b.data + 1, crc32c(0, b.data + 5, b.size - 5));
    base64_encode(buf_slice(&b), BASE64_URL, &text);
    buf_u8(&text, 0);
    buf_release(&b);
    return (char *)text.data;
}

enum status cursor_parse(const char *text, enum cursor_kind kind,
                         uint32_t identity, struct buf *out)
{
    struct buf b = {0};
    enum status rv = STATUS_BAD_CURSOR;

    if (base64_decode(slice_str(text), BASE64_URL, &b) &&
        b.size >= HEADER && b.data[0] == kind &&
        get_u32(b.data + 1) == crc32c(0, b.data + 5, b.size - 5) &&
        get_u32(b.data + 5) == identity) {
        buf_append(out, b.data + HEADER, b.size - HEADER);
        rv = STATUS_OK;
    }
    buf_release(&b);
    return rv;
}

uint32_t cursor_identity(uint32_t so_far, struct slice part)
{
    uint8_t size[4];

    put_u32(size, (uint32_t)part.size);
    return crc32c(crc32c(so_far, size, sizeof size), part.data, part.size);
}

const char *cursor_keyspace_alias(const char *keyspace)
{
    if (!keyspace[0])
        return "default";
    return strcmp(keyspace, "default") == 0 ? "" : keyspace;
}

/* ---- cursors of watches ---- */

uint32_t cursor_watch_identity(const char *keyspace, enum watch_kind kind,
                               struct slice begin, struct slice end,
                               struct slice tag)
{
    uint8_t byte = (uint8_t)kind;
    uint32_t id = cursor_identity(2, slice_str(keyspace));

    id = cursor_identity(id, begin);
    id = cursor_identity(id, end);
    id = cursor_identity(id, tag);
    return cursor_identity(id, slice_of(&byte, 1));
}

void cursor_add(struct buf *rows, struct cursor_row row)
{
    buf_append(rows, &row, sizeof row);
}

size_t cursor_count(const struct buf *rows)
{
    return rows->size / sizeof(struct cursor_row);
}

struct cursor_row cursor_row_at(const struct buf *rows, size_t index)
{
    struct cursor_row row;

    memcpy(&row, rows->data + index * sizeof row, sizeof row);
    return row;
}

static void put_varint(struct buf *out, uint64_t v)
{
    for (; v >= 0x80; v >>= 7)
        buf_u8(out, (uint8_t)(v | 0x80));
    buf_u8(out, (uint8_t)v);
}

static uint64_t read_varint(struct reader *r)
{
    uint64_t v = 0;

    for (unsigned shift = 0; shift < 64; shift += 7) {
        uint8_t byte = reader_u8(r);
        v |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80)
            return v;
    }
    r->failed = true;
    return 0;
}

/* A plain row: u32 group | u32 count | u64 version | u64 in progress. */
static void put_plain(struct buf *out, const struct cursor_row *row,
                      uint32_t previous UNUSED)
{
    buf_u32(out, row->group);
    buf_u32(out, row->count);
    buf_u64(out, row->version);
    buf_u64(out, row->in_progress);
}

static void read_plain(struct reader *r, struct cursor_row *row)
{
    row->group = reader_u32(r);
    row->count = reader_u32(r);
    row->version = reader_u64(r);
    row->in_progress = reader_u64(r);
}

/* A packed row is two or four varints: twice the group's distance from the
 * previous one, plus 1 if there are four; the version; the count; the version
 * in progress. */
static void put_packed(struct buf *out, const struct cursor_row *row,
                       uint32_t previous)
{
    bool four = row->count || row->in_progress;

    put_varint(out, (uint64_t)(row->group - previous) << 1 | four);
    put_varint(out, row->version);
    if (four) {
        put_varint(out, row->count);
        put_varint(out, row->in_progress);
    }
}

static void read_packed(struct reader *r, struct cursor_row *row)
{
    uint64_t first = read_varint(r);

    row->group += (uint32_t)(first >> 1);
    row->version = read_varint(r);
    if (first & 1) {
        row->count = (uint32_t)read_varint(r);
        row->in_progress = read_varint(r);
    }
}

/* An anchored row is a byte of these flags, followed by the fields that they
 * select. All but the id are varints, and later versions are relative to the
 * first. */
enum {
    ROW_GROUP = 1 << 0,     /* otherwise it is the previous group + 1 */
    ROW_ENTRY_END = 1 << 1, /* the version's 10 low bits are set, and omitted */
    ROW_COUNT = 1 << 2,
    ROW_IN_PROGRESS = 1 << 3,
    ROW_ID = 1 << 4,
    ROW_ANCHOR = 1 << 5, /* otherwise the anchor is at the row's version */
    ROW_ARRIVAL = 1 << 6,
    ROW_UNKNOWN = 1 << 7,
};

static void put_field(struct buf *out, size_t flags_at, uint8_t flag,
                      uint64_t value)
{
    out->data[flags_at] |= flag;
    put_varint(out, value);
}

static void put_anchored(struct buf *out, const struct cursor_row *row,
                         uint32_t previous)
{
    const size_t at = out->size;

    buf_u8(out, row->anchor.id ? ROW_ID : 0);
    if (row->group != previous + 1)
        put_field(out, at, ROW_GROUP, row->group);
    if ((row->version & WATCH_ENTRY_MASK) == WATCH_ENTRY_MASK)
        put_field(out, at, ROW_ENTRY_END, row->version >> 10);
    else
        put_varint(out, row->version);
    if (row->count)
        put_field(out, at, ROW_COUNT, row->count);
    if (row->in_progress)
        put_field(out, at, ROW_IN_PROGRESS, row->in_progress - row->version);
    if (row->anchor.id)
        buf_u32(out, row->anchor.id);
    if (row->anchor.id && row->anchor.version != row->version)
        put_field(out, at, ROW_ANCHOR, row->anchor.version - row->version);
    if (row->arrival)
        put_field(out, at, ROW_ARRIVAL, row->arrival - row->version);
}

static void read_anchored(struct reader *r, struct cursor_row *row)
{
    const uint8_t flags = reader_u8(r);

    r->failed |= (flags & ROW_UNKNOWN) != 0;
    row->group = flags & ROW_GROUP ? (uint32_t)read_varint(r) : row->group + 1;
    row->version = read_varint(r);
    if (flags & ROW_ENTRY_END)
        row->version = row->version << 10 | WATCH_ENTRY_MASK;
    if (flags & ROW_COUNT)
        row->count = (uint32_t)read_varint(r);
    if (flags & ROW_IN_PROGRESS)
        row->in_progress = row->version + read_varint(r);
    if (flags & ROW_ID)
        row->anchor = (struct watch_anchor){row->version, reader_u32(r)};
    if (flags & ROW_ANCHOR)
        row->anchor.version += read_varint(r);
    if (flags & ROW_ARRIVAL)
        row->arrival = row->version + read_varint(r);
}

enum { PLAIN, PACKED, ANCHORED };

static const struct format {
    enum cursor_kind kind;
    void (*put)(struct buf *out, const struct cursor_row *row,
                uint32_t previous);
    /* `row` arrives zeroed, except for the previous row's group. */
    void (*parse)(struct reader *r, struct cursor_row *row);
} formats[] = {
    [PLAIN] = {CURSOR_WATCH, put_plain, read_plain},
    [PACKED] = {CURSOR_WATCH_PACKED, put_packed, read_packed},
    [ANCHORED] = {CURSOR_WATCH_ANCHORED, put_anchored, read_anchored},
};

static const struct format *format_for(const struct buf *rows, bool packed)
{
    for (size_t i = 0; i < cursor_count(rows); i++) {
        const struct cursor_row row = cursor_row_at(rows, i);
        if (row.anchor.id || row.arrival)
            return &formats[ANCHORED];
    }
    return &formats[packed ? PACKED : PLAIN];
}

char *cursor_write(uint32_t identity, const struct buf *rows, bool packed)
{
    const struct format *format = format_for(rows, packed);
    struct buf body = {0};
    uint32_t previous = 0;
    char *text;

    for (size_t i = 0; i < cursor_count(rows); i++) {
        const struct cursor_row row = cursor_row_at(rows, i);
        format->put(&body, &row, previous);
        previous = row.group;
    }
    text = cursor_text(format->kind, identity, buf_slice(&body));
    buf_release(&body);
    return text;
}

static enum status read_rows(const struct format *format, struct slice body,
                             struct buf *rows)
{
    struct reader r = reader_of(body);
    struct cursor_row row = {0};

    while (reader_left(&r) && !r.failed && cursor_count(rows) < ROWS_MAX) {
        row = (struct cursor_row){.group = row.group};
        format->parse(&r, &row);
        cursor_add(rows, row);
    }
    return r.failed || reader_left(&r) ? STATUS_BAD_CURSOR : STATUS_OK;
}

enum status cursor_read(const char *text, uint32_t identity, struct buf *rows)
{
    struct buf body = {0};
    enum status rv = STATUS_BAD_CURSOR;

    for (size_t i = 0; i < ARRAY_LEN(formats); i++)
        if (cursor_parse(text, formats[i].kind, identity, &body) == STATUS_OK)
            rv = read_rows(&formats[i], buf_slice(&body), rows);
    buf_release(&body);
    return rv;
}
