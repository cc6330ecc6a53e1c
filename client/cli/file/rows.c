/* rows.c - see rows.h. */
#include "client/cli/file/rows.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <zlib.h>

#include "client/cli/file/json_parts.h"

enum { PREVIEW_BYTES = 256 << 20 };

void rows_open(struct rows *r, int fd, const char *encoding)
{
    *r = (struct rows){0};
    text_in_open(&r->in, fd, encoding);
}

void rows_preview_release(struct rows *copy)
{
    fields_release(&copy->fields);
    buf_release(&copy->member);
}

void rows_close(struct rows *r)
{
    text_in_close(&r->in);
    rows_preview_release(r);
    if (r->header) {
        csv_release(r->header);
        csv_release(r->row);
    }
    free(r->header);
    free(r->row);
}

bool rows_failed(const struct rows *r, char *text, size_t size)
{
    if (r->why)
        snprintf(text, size, "line %" PRIu64 ": %s%s%s%s", r->line, r->why,
                 r->at[0] ? ": '" : "", r->at, r->at[0] ? "'" : "");
    else if (r->in.why[0])
        snprintf(text, size, "%s", r->in.why);
    return r->why || r->in.why[0];
}

void rows_sum(struct rows *r, struct slice text)
{
    uint8_t size[4];

    put_u32(size, (uint32_t)text.size);
    r->sum = (uint32_t)crc32_z(r->sum, size, sizeof size);
    if (text.size) /* zlib takes NULL for a new beginning */
        r->sum = (uint32_t)crc32_z(r->sum, text.data, text.size);
}

static bool fail(struct rows *r, const char *why)
{
    if (!r->in.why[0])
        r->why = why;
    return false;
}

/* Take blanks and, between an array's parts, commas; the next byte, or -1. */
static int next_byte(struct rows *r, bool commas)
{
    for (;;) {
        struct slice s = text_in_text(&r->in);
        size_t n = json_blanks(s, 0);
        while (commas && n < s.size && s.data[n] == ',')
            n = json_blanks(s, n + 1);
        text_in_take(&r->in, n);
        if (n < s.size)
            return s.data[n];
        if (!text_in_more(&r->in))
            return -1;
    }
}

/* The first byte that is no blank, taking nothing; -1: there is none. */
static int first_byte(struct rows *r)
{
    for (;;) {
        struct slice s = text_in_text(&r->in);
        size_t at = json_blanks(s, 0);
        if (at < s.size)
            return s.data[at];
        if (!text_in_more(&r->in))
            return -1;
    }
}

/* ---- JSON ---- */

/* Keep the beginning of `text`, for people: whole characters of its line. */
static void keep_place(struct rows *r, struct slice text)
{
    size_t n = 0;

    while (n < text.size && n < sizeof r->at - 1 && text.data[n] >= 0x20 &&
           text.data[n] != 0x7f)
        n++;
    while (n && n < text.size && (text.data[n] & 0xc0) == 0x80)
        n--;
    memcpy(r->at, text.data, n);
    r->at[n] = 0;
}

/* `at`: how far `text` is one. */
static bool fail_json(struct rows *r, enum json_end end, struct slice text,
                      size_t at)
{
    if (end == JSON_CUT)
        return fail(r, "the row is incomplete: the file may be truncated");
    keep_place(r, slice_of(text.data + at, text.size - at));
    return fail(r, "the row is not a JSON object");
}

/* The object that begins here, over as many lines as it wants. */
static bool next_object(struct rows *r, struct slice *object)
{
    enum json_end end;
    struct slice text;
    size_t at;

    r->line = r->in.line;
    for (;;) {
        at = 0;
        text = text_in_text(&r->in);
        end = text.data[0] == '{' ? json_skip(text, &at) : JSON_BAD;
        if (end != JSON_CUT || !text_in_more(&r->in))
            break;
    }
    *object = slice_of(text.data, at);
    return end == JSON_WHOLE || fail_json(r, end, text, at);
}

static bool next_of_array(struct rows *r, struct slice *object)
{
    int c = next_byte(r, !r->closed);

    if (r->kind == ROWS_ETCD && c == ']')
        return false; /* the rest is known to be whole */
    if (r->kind == ROWS_ARRAY && !r->closed && c == ']') {
        r->closed = true;
        text_in_take(&r->in, 1);
        c = next_byte(r, false);
    }
    r->line = r->in.line;
    if (c < 0)
        return r->kind == ROWS_STREAM || r->closed
                   ? false
                   : fail(r, "the array is not closed: the file may be "
                             "truncated");
    if (r->closed)
        return fail(r, "unexpected text after the end of the array");
    return next_object(r, object);
}

static bool next_line(struct rows *r, struct slice *object)
{
    enum json_end end;
    struct slice line;
    size_t at;

    if (next_byte(r, false) < 0)
        return false;
    r->line = r->in.line;
    if (!text_in_line(&r->in, &line))
        return false;
    at = 0;
    end = line.data[0] == '{' ? json_skip(line, &at) : JSON_BAD;
    if (end == JSON_WHOLE && json_blanks(line, at) != line.size)
        end = JSON_BAD;
    *object = slice_of(line.data, at);
    return end == JSON_WHOLE || fail_json(r, end, line, at);
}

/* ---- one object that holds the rows ---- */

/* Returns the value of the first member that has one of these names, or an
 * empty slice. `names` are in quotes, and any case matches. */
static struct slice member_of(struct slice object, const char *names)
{
    struct slice name, value;
    char text[24];

    for (size_t at = 0; object.size && object.data[0] == '{' &&
                        json_member(object, &at, &name, &value);) {
        snprintf(text, sizeof text, "%.*s", (int)MIN_OF(name.size, sizeof text),
                 (const char *)name.data);
        if (strcasestr(names, text))
            return value;
    }
    return slice_of(NULL, 0);
}

/* Returns true if the rest of the file is one object that is no row. */
static bool is_holder(struct rows *r, struct slice *object)
{
    static const char of_rows[] = "\"key\" \"key_base64\" \"keyspace\" "
                                  "\"value\" \"value_base64\" \"elements\"";
    size_t size;

    if (!r->unpacks || first_byte(r) != '{' || next_byte(r, false) < 0 ||
        !next_object(r, object) || member_of(*object, of_rows).size ||
        (member_of(*object, "\"library\"").size &&
         member_of(*object, "\"code\" \"code_base64\"").size))
        return false;
    size = object->size;
    do {
        const struct slice text = text_in_text(&r->in);
        if (json_blanks(text, size) < text.size)
            return false;
    } while (text_in_more(&r->in));
    *object = slice_of(text_in_text(&r->in).data, size);
    return !r->in.why[0];
}

static bool holder_begin(struct rows *r, struct slice object)
{
    const struct slice header = member_of(object, "\"header\"");
    struct slice kvs;

    r->kind = ROWS_ETCD;
    if (!member_of(header, "\"revision\"").size) {
        r->kind = ROWS_MEMBERS;
        text_in_take(&r->in, 1);
        return true;
    }
    kvs = member_of(object, "\"kvs\"");
    if (slice_equal(member_of(object, "\"more\""), slice_str("true")))
        return fail(r, "this export of etcd has \"more\", so it lacks keys: "
                       "export again without --limit");
    if (!kvs.size && !member_of(object, "\"count\"").size)
        return false; /* no key has matched */
    if (!kvs.size || kvs.data[0] != '[' ||
        !memmem(kvs.data, kvs.size, "\"value\"", strlen("\"value\"")))
        return fail(r, "this export of etcd has no values: export again "
                       "without --keys-only and --count-only");
    text_in_take(&r->in, (size_t)(kvs.data + 1 - object.data));
    return true;
}

/* Returns true for {"type":"hash","value":...}, as exports of Redis have it. An
 * object with any other member, or another type, is the user's own. */
static bool describes_itself(struct slice object)
{
    static const char types[] = "\"string\"\"hash\"\"list\"\"set\"\"zset\"";
    static const char names[] = "\"type\"\"value\"\"ttl\"\"expireat\"";
    const struct slice type = member_of(object, "\"type\"");
    struct slice name, value;

    if (!member_of(object, "\"value\"").size || type.size < 3 ||
        type.data[0] != '"' ||
        !memmem(types, sizeof types, type.data, type.size))
        return false;
    for (size_t at = 0; json_member(object, &at, &name, &value);)
        if (name.size < 3 || !memmem(names, sizeof names, name.data, name.size))
            return false;
    return true;
}

/* Takes the next member, and gives it as a row. A value that describes itself
 * supplies the row's other fields. */
static bool next_member(struct rows *r, struct slice *object)
{
    struct slice text, name, value;
    size_t at = 0;
    bool described;

    if (next_byte(r, true) == '}')
        return false;
    r->line = r->in.line;
    text = text_in_text(&r->in);
    (void)json_skip(text, &at);
    name = slice_of(text.data, at);
    at = json_blanks(text, json_blanks(text, at) + 1);
    value.data = text.data + at;
    (void)json_skip(text, &at);
    value.size = (size_t)(text.data + at - value.data);
    if (value.data[0] == '[') {
        const size_t first = json_blanks(value, 1);
        const struct slice row =
            slice_of(value.data + first, value.size - first);
        if (member_of(row, "\"key\"").size &&
            member_of(row, "\"value\"").size) {
            keep_place(r, name);
            return fail(r, "a member holds rows: load that array alone");
        }
    }
    described = describes_itself(value);
    buf_clear(&r->member);
    buf_append(&r->member, "{\"key\":", strlen("{\"key\":"));
    buf_append(&r->member, name.data, name.size);
    buf_append(&r->member, ",\"value\":",
               described ? 1 : strlen(",\"value\":"));
    buf_append(&r->member, value.data + described, value.size - described);
    if (!described)
        buf_u8(&r->member, '}');
    *object = buf_slice(&r->member);
    text_in_take(&r->in, at);
    return true;
}

/* ---- tables ---- */

static bool next_csv(struct rows *r, struct csv_row *row)
{
    for (;;) {
        struct slice text = text_in_text(&r->in);
        bool last = false;
        const char *why;
        size_t n;

        r->line = r->in.line;
        n = text.size ? csv_read(row, text, r->separator, false, &why) : 0;
        if (!n && !(text.size && why)) {
            if (text_in_more(&r->in))
                continue;
            text = text_in_text(&r->in);
            if (!text.size || r->in.why[0])
                return false;
            last = true;
            n = csv_read(row, text, r->separator, last, &why);
        }
        if (!n)
            return fail(r, why);
        text_in_take(&r->in, n);
        /* Blanks alone may be a table's only field. */
        if (r->header->n > 1 ? !csv_is_blank(row) : row->field[0].size)
            break;
    }
    for (unsigned i = 0; i < row->n; i++)
        rows_sum(r, csv_field(row, i));
    return true;
}

static bool is_empty(struct slice line)
{
    return line.data[0] == '\n' || line.data[0] == '\r';
}

/* Is there a blank behind each separator? */
static bool is_spaced(struct slice line, char separator)
{
    bool in_quotes = false, spaced = false;

    for (size_t i = 0; i < line.size; i++) {
        in_quotes ^= line.data[i] == '"';
        if (in_quotes || line.data[i] != (uint8_t)separator)
            continue;
        spaced = i + 1 < line.size && line.data[i + 1] == ' ';
        if (!spaced)
            break;
    }
    return spaced;
}

/* Does an object begin here? A field may begin with {, too: {cart7}a. */
static bool begins_json(struct rows *r)
{
    int c = first_byte(r);
    struct slice s = text_in_text(&r->in);
    size_t at = json_blanks(s, json_blanks(s, 0) + 1);

    return (c == '{' || c == '[') && at < s.size &&
           s.data[at] == (c == '{' ? '"' : '{');
}

/* Spreadsheets may begin with a line that names the separator: sep=; */
static bool header_read(struct rows *r)
{
    struct slice line;
    bool spaced;

    while (text_in_line(&r->in, &line) && is_empty(line))
        text_in_take(&r->in, line.size);
    if (r->in.why[0])
        return false;
    r->separator = csv_separator(line);
    spaced = is_spaced(line, r->separator);
    if (line.size > 5 && !memcmp(line.data, "sep=", 4)) {
        r->separator = (char)line.data[4];
        text_in_take(&r->in, line.size);
    }
    r->header = xcalloc(1, sizeof *r->header);
    r->row = xcalloc(1, sizeof *r->row);
    r->header->spaced = r->row->spaced = spaced;
    if (!next_csv(r, r->header))
        return false;
    csv_trim(r->header);
    return !begins_json(r) ||
           fail(r, "the line before the JSON is not JSON: delete it");
}

/* ---- which of them ---- */

static bool is_whole_line(struct slice line)
{
    size_t at = 0;

    return json_skip(line, &at) == JSON_WHOLE &&
           json_blanks(line, at) == line.size;
}

static bool begin(struct rows *r)
{
    struct slice line, object;
    int c = first_byte(r);

    if (c < 0)
        return false;
    if (c != '[' && c != '{') {
        r->kind = ROWS_TABLE;
        return header_read(r);
    }
    if (is_holder(r, &object))
        return holder_begin(r, object);
    r->why = NULL; /* reading the first row reports it again */
    (void)next_byte(r, false);
    r->kind = c == '[' ? ROWS_ARRAY : ROWS_LINES;
    if (c == '[')
        text_in_take(&r->in, 1);
    else if (text_in_line(&r->in, &line) && !is_whole_line(line))
        r->kind = ROWS_STREAM;
    return true;
}

void rows_preview(struct rows *r, struct rows *copy)
{
    const int c = first_byte(r);
    struct slice object;

    (void)is_holder(r, &object);
    while (c == '[' && text_in_text(&r->in).size < PREVIEW_BYTES &&
           text_in_more(&r->in))
        continue;
    *copy = (struct rows){.in = r->in, .unpacks = r->unpacks};
    copy->in.ended = true;
    if (c != '[' && c != '{') /* a table's last line may be incomplete */
        copy->in.at = copy->in.text.size;
}

static bool next(struct rows *r, struct slice *object)
{
    r->why = NULL;
    if (r->kind == ROWS_UNKNOWN && !begin(r))
        return false;
    switch (r->kind) {
    case ROWS_TABLE:
        return next_csv(r, r->row);
    case ROWS_MEMBERS:
        if (!next_member(r, object))
            return false;
        rows_sum(r, *object);
        return true;
    case ROWS_LINES:
        if (!next_line(r, object))
            return false;
        break;
    default:
        if (!next_of_array(r, object))
            return false;
    }
    rows_sum(r, *object);
    text_in_take(&r->in, object->size);
    return true;
}

bool rows_next(struct rows *r)
{
    struct slice object;
    const char *why;

    if (!next(r, &object))
        return false;
    why = r->kind == ROWS_TABLE
              ? fields_of_csv(&r->fields, r->header, r->row)
              : fields_of_object(&r->fields, object);
    return why ? fail(r, why) : true;
}

bool rows_skip(struct rows *r)
{
    struct slice object;

    return next(r, &object);
}
