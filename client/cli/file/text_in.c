/* text_in.c - see text_in.h. */
#include "client/cli/file/text_in.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <zlib.h>

#include "proto/rdb/rdb_file.h"
#include "proto/text/unicode.h"

static bool fail(struct text_in *t, const char *why)
{
    if (!t->why[0])
        snprintf(t->why, sizeof t->why, "%s", why);
    return false;
}

void text_in_open(struct text_in *t, int fd, const char *encoding)
{
    *t = (struct text_in){.fd = fd, .encoding = encoding, .line = 1};
}

void text_in_close(struct text_in *t)
{
    close(t->fd);
    if (t->gzip)
        (void)inflateEnd(t->gzip);
    free(t->gzip);
    if (t->decodes)
        iconv_close(t->decoder);
    buf_release(&t->packed);
    buf_release(&t->raw);
    buf_release(&t->text);
}

/* ---- which encoding ---- */

static bool has_at(struct slice s, size_t at, const char *bytes, size_t n)
{
    return s.size >= at + n && !memcmp(s.data + at, bytes, n);
}

static bool begins_like(struct slice s, const char *pattern)
{
    char start[300] = "";

    if (s.size)
        memcpy(start, s.data, MIN_OF(s.size, sizeof start - 1));
    return !fnmatch(pattern, start, 0);
}

/* Files of servers and backups, which no fixed prefix tells from text. */
static const char *server_kind(struct slice s)
{
    static const char backup[] = "coatcheck backup";
    enum { TAR_MAGIC_AT = 257, NAME = sizeof backup - 1 };

    if (has_at(s, TAR_MAGIC_AT, "ustar", sizeof "ustar") ||
        has_at(s, TAR_MAGIC_AT, "ustar  ", sizeof "ustar  "))
        return "it is a tar archive: unpack it first";
    if (has_at(s, 0, backup, NAME) && memchr(s.data, 0, s.size))
        return "it is the manifest of a backup: give its directory to "
               "`coatcheck restore`";
    if (begins_like(s, "[*][1-9]\r\n$[0-9]*") ||
        begins_like(s, "#TS:[0-9]*\r\n[*]*"))
        return "it is an append-only file of Redis: run SAVE on a server that "
               "has read it, and load its dump.rdb";
    if (begins_like(s, "file * seq [0-9]* type [bhi]*"))
        return "it is the manifest of an append-only file of Redis: run SAVE "
               "on a server that has read it, and load its dump.rdb";
    return NULL;
}

/* How a file begins that is no text at all, and what it is. */
static const char *other_kind(struct slice s)
{
    static const struct {
        const char *begins, *why;
    } kinds[] = {
        {"PK\3\4", "it is a zip archive or a spreadsheet: save it as CSV"},
        {"\x28\xb5\x2f\xfd", "it is compressed with zstd: decompress it first"},
        {"\xfd" "7zX", "it is compressed with xz: decompress it first"},
        {"BZh", "it is compressed with bzip2: decompress it first"},
        {"\xd0\xcf\x11\xe0", "it is a spreadsheet: save it as CSV"},
        {"SQLite format 3", "it is a database: export its table as CSV"},
    };

    for (unsigned i = 0; i < ARRAY_LEN(kinds); i++)
        if (has_at(s, 0, kinds[i].begins, strlen(kinds[i].begins)))
            return kinds[i].why;
    return rdb_file_may_start_with(s) ? NULL : server_kind(s);
}

static bool choose_decoder(struct text_in *t)
{
    size_t mark;
    const char *why = other_kind(buf_slice(&t->raw));
    const struct unicode_form *told = unicode_detect(buf_slice(&t->raw), &mark);

    t->checked = true;
    if (why)
        return fail(t, why);
    t->is_rdb = t->raw.size >= RDB_MAGIC_BYTES &&
                rdb_file_may_start_with(buf_slice(&t->raw));
    if (t->is_rdb)
        return true;
    if (told)
        t->encoding = told->name;
    if (!t->encoding && t->as_is)
        return true;
    t->decoder = iconv_open("UTF-8", t->encoding ? t->encoding : "UTF-8");
    t->decodes = t->decoder != (iconv_t)-1;
    if (!t->decodes) {
        snprintf(t->why, sizeof t->why,
                 "unknown encoding '%.60s' (see iconv --list)",
                 t->encoding);
        return false;
    }
    buf_consume(&t->raw, mark);
    return true;
}

/* ---- reading ---- */

static bool holds_aof(int directory)
{
    struct dirent **names = NULL;
    int n = scandirat(directory, ".", &names, NULL, NULL);
    bool found = false;

    for (int i = 0; i < n; i++) {
        found |= !fnmatch("*.aof", names[i]->d_name, 0) ||
                 !strcmp("appendonlydir", names[i]->d_name);
        free(names[i]);
    }
    free(names);
    return found;
}

/* What there is, at most a piece: a pipe's writer may take its time. */
static bool read_piece(struct text_in *t, struct buf *to)
{
    ssize_t n;

    if (t->await && !t->await(t->arg, t->fd))
        return fail(t, "reading stopped before the end of the input");
    do
        n = read(t->fd, buf_reserve(to, TEXT_IN_PIECE), TEXT_IN_PIECE);
    while (n < 0 && errno == EINTR);
    if (n < 0 && errno == EISDIR && holds_aof(t->fd))
        return fail(t, "it holds append-only files of Redis: run SAVE on a "
                       "server that has read them, and load its dump.rdb");
    if (n <= 0)
        return n < 0 ? fail(t, strerror(errno)) : false;
    to->size += (size_t)n;
    t->offset += (uint64_t)n;
    return true;
}

static bool is_gzip(const struct text_in *t)
{
    return t->raw.size >= 2 && !memcmp(t->raw.data, "\x1f\x8b", 2);
}

static void gzip_begin(struct text_in *t)
{
    enum { GZIP_ONLY = 16 + 15 }; /* as zlib.h has it */

    t->packed = t->raw;
    t->raw = (struct buf){0};
    t->gzip = xcalloc(1, sizeof *t->gzip);
    if (inflateInit2(t->gzip, GZIP_ONLY) != Z_OK)
        out_of_memory(sizeof *t->gzip);
}

/* A file may be several that were packed one by one. */
static bool unpack_piece(struct text_in *t)
{
    int rv;

    while (!t->packed.size)
        if (!read_piece(t, &t->packed))
            return t->member && !t->why[0]
                       ? fail(t, "the compressed file is truncated")
                       : false;
    t->gzip->next_in = t->packed.data;
    t->gzip->avail_in = (unsigned)t->packed.size;
    t->gzip->next_out = buf_reserve(&t->raw, TEXT_IN_PIECE);
    t->gzip->avail_out = TEXT_IN_PIECE;
    rv = inflate(t->gzip, Z_NO_FLUSH);
    t->raw.size += TEXT_IN_PIECE - t->gzip->avail_out;
    buf_consume(&t->packed, t->packed.size - t->gzip->avail_in);
    t->member = rv != Z_STREAM_END;
    if (rv == Z_STREAM_END)
        rv = inflateReset(t->gzip);
    return rv == Z_OK || rv == Z_BUF_ERROR ||
           fail(t, "the compressed file is damaged");
}

/* Read into t->raw; at its beginning as much as tells what it is. */
static void read_on(struct text_in *t)
{
    enum { MARK_MAX = 4 };

    do {
        if (!(t->gzip ? unpack_piece(t) : read_piece(t, &t->raw)))
            t->ended = true;
        else if (!t->checked && !t->gzip && is_gzip(t))
            gzip_begin(t);
    } while (!t->ended && !t->checked &&
             t->raw.size < (rdb_file_may_start_with(buf_slice(&t->raw))
                                ? RDB_MAGIC_BYTES
                                : MARK_MAX));
}

/* Where in lines `t->text` ends. */
static uint64_t last_line(const struct text_in *t)
{
    uint64_t line = t->line;

    for (size_t i = t->at; i < t->text.size; i++)
        line += t->text.data[i] == (uint8_t)(t->end ? t->end : '\n');
    return line;
}

static bool undecodable(struct text_in *t, uint8_t byte)
{
    if (t->encoding)
        snprintf(t->why, sizeof t->why,
                 "line %" PRIu64 ": byte 0x%02x is not valid %.40s",
                 last_line(t),
                 byte, t->encoding);
    else
        snprintf(t->why, sizeof t->why,
                 "line %" PRIu64 ": byte 0x%02x is not valid UTF-8: save the "
                 "file as UTF-8, or give its encoding (--encoding "
                 "windows-1252)",
                 last_line(t), byte);
    return false;
}

static bool decode(struct text_in *t)
{
    char *in = (char *)t->raw.data;
    size_t left = t->raw.size;
    bool good = true;

    if (!t->decodes) { /* as_is */
        if (left)
            buf_append(&t->text, in, left);
        left = 0;
    }
    while (left && good) {
        size_t room = left * 2 + 16;
        char *out = (char *)buf_reserve(&t->text, room);
        size_t n = iconv(t->decoder, &in, &left, &out, &room);
        t->text.size = (size_t)((uint8_t *)out - t->text.data);
        if (n != (size_t)-1 || errno == E2BIG)
            continue;
        if (errno == EINVAL && !t->ended)
            break; /* a character's other half comes with the next piece */
        good = undecodable(t, (uint8_t)*in);
    }
    buf_consume(&t->raw, t->raw.size - left);
    return good;
}

static void see_line_end(struct text_in *t)
{
    const uint8_t *from = t->text.data + t->at;
    size_t n = t->text.size - t->at;
    const uint8_t *lf = n ? memchr(from, '\n', n) : NULL;
    const uint8_t *cr = n ? memchr(from, '\r', n) : NULL;

    if (lf && (!cr || lf <= cr + 1))
        t->end = '\n';
    else if (cr && (cr + 1 < from + n || t->ended))
        t->end = '\r';
}

bool text_in_more(struct text_in *t)
{
    size_t had = t->text.size - t->at;
    bool good = !t->why[0];

    if (t->ended)
        return false;
    if (t->at) {
        buf_consume(&t->text, t->at);
        t->at = 0;
    }
    if (had > TEXT_IN_MAX) {
        snprintf(t->why, sizeof t->why,
                 "line %" PRIu64 ": the row that starts here is longer than "
                 "800 MiB", t->line);
        return false;
    }
    while (good && !t->ended && t->text.size <= had * 2) {
        read_on(t);
        good = !t->why[0] && (t->checked || choose_decoder(t)) && decode(t);
    }
    if (!t->end)
        see_line_end(t);
    return t->text.size > had;
}

void text_in_take(struct text_in *t, size_t size)
{
    const uint8_t *at = t->text.data + t->at, *stop = at + size;

    while (at < stop && (at = memchr(at, t->end ? t->end : '\n',
                                     (size_t)(stop - at)))) {
        t->line++;
        at++;
    }
    t->at += size;
}

bool text_in_line(struct text_in *t, struct slice *line)
{
    for (;;) {
        struct slice s = text_in_text(t);
        const uint8_t *end =
            s.size && t->end ? memchr(s.data, t->end, s.size) : NULL;
        *line = end ? slice_of(s.data, (size_t)(end + 1 - s.data)) : s;
        if (end)
            return true;
        if (!text_in_more(t))
            break;
    }
    *line = text_in_text(t); /* it may have moved */
    return line->size && !t->why[0];
}
