/* rdb_file.c - see rdb_file.h. */
#include "proto/rdb/rdb_file.h"

#include <stdio.h>

#include "proto/limits.h"
#include "proto/rdb/rdb_module.h"
#include "proto/rdb/rdb_template.h"

enum {
    OPCODE_LEAST = 100,   /* lower codes are value types */
    OPCODE_RAM_LRU = 107, /* Redis Enterprise hints, according to librdb */
    OPCODE_SLOT_NUMBER = 121,
    OPCODE_TEMPLATE = 242,
    OPCODE_KEY_META = 243, /* in Valkey: a slot import */
    OPCODE_SLOT_INFO = 244,
    OPCODE_MODULE_AUX = 247,
    OPCODE_IDLE,
    OPCODE_FREQ,
    OPCODE_AUX,
    OPCODE_RESIZE,
    OPCODE_DEADLINE_SECONDS = 253,
    VERSION_OF_CHECKSUMS = 5,
};

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

/* Returns true if `bytes` matches `pattern` up to the end of either; '#' stands
 * for a digit. */
static bool matches(struct slice bytes, const char *pattern)
{
    for (size_t i = 0; i < bytes.size && pattern[i]; i++)
        if (pattern[i] == '#' ? !is_digit(bytes.data[i])
                              : bytes.data[i] != (uint8_t)pattern[i])
            return false;
    return true;
}

bool rdb_file_may_start_with(struct slice bytes)
{
    return matches(bytes, "REDIS0###") || matches(bytes, "VALKEY###");
}

static void read_magic(struct rdb_parser *p)
{
    uint8_t magic[RDB_MAGIC_BYTES];

    rdb_read(&p->in, magic, sizeof magic);
    if (!rdb_file_may_start_with(slice_of(magic, sizeof magic))) {
        rdb_fail(&p->in, "this is not an RDB file");
        return;
    }
    for (size_t i = 6; i < sizeof magic; i++)
        p->version = p->version * 10 + magic[i] - '0';
    if (rdb_version_is_known(p->version))
        return;
    snprintf(p->text, sizeof p->text,
             "version %u of the RDB format is not supported, only 1 to %d "
             "and %d", p->version, RDB_VERSION_REDIS_MAX, RDB_VERSION_VALKEY_9);
    rdb_fail(&p->in, p->text);
}

/* Fails on an unknown record. Records do not state their size, so it cannot be
 * skipped. */
static bool fail_unknown(struct rdb_file *f, const char *what)
{
    struct rdb_parser *p = &f->parser;

    snprintf(p->text, sizeof p->text, "%s %u is unknown in RDB version %u",
             what, f->code, p->version);
    return rdb_fail(&p->in, p->text);
}

/* Returns true if data follows the end of the file, other than the 40
 * hexadecimal digits that `redis-cli --rdb -` leaves there, and zeros. */
static bool has_trailing_data(struct rdb_in *in)
{
    enum { END_MARK_BYTES = 40 };
    bool padded = false;
    unsigned n = 0;

    while (!in->error && !rdb_at_end(in)) {
        uint8_t c = rdb_read_u8(in);

        if (!c)
            padded = true;
        else if (padded || n++ == END_MARK_BYTES ||
                 !(is_digit(c) || (c >= 'a' && c <= 'f')))
            return true;
    }
    return n && n != END_MARK_BYTES;
}

static void read_end(struct rdb_file *f)
{
    struct rdb_in *in = &f->parser.in;
    uint64_t stored;

    f->checksum = rdb_checksum(in);
    stored = f->parser.version >= VERSION_OF_CHECKSUMS ? rdb_read_u64(in) : 0;
    f->has_checksum = stored;
    if (stored && stored != f->checksum)
        rdb_fail(in, "the checksum is wrong");
    if (!in->error && has_trailing_data(in))
        rdb_fail(in, "more data follows the end of the snapshot, as in an "
                     "append-only file; use a file written by SAVE or BGSAVE");
}

static void read_aux(struct rdb_file *f)
{
    struct rdb_parser *p = &f->parser;
    struct slice name = rdb_read_string_or_skip(&p->in, &p->name, 32);
    struct slice value = rdb_read_string_or_skip(&p->in, &p->value, 32);
    bool valkey;

    if (!name.data || !value.data)
        return;
    if (slice_equal(name, slice_str("aof-base")))
        f->is_aof_base = slice_equal(value, slice_str("1"));
    valkey = slice_equal(name, slice_str("valkey-ver"));
    if (valkey ||
        (slice_equal(name, slice_str("redis-ver")) && !f->producer[0]))
        snprintf(f->producer, sizeof f->producer, "%s %.*s",
                 valkey ? "Valkey" : "Redis", (int)value.size, value.data);
}

static void skip_lengths(struct rdb_in *in, unsigned n)
{
    while (n--)
        rdb_read_length(in);
}

static void skip_slot_import(struct rdb_parser *p)
{
    rdb_read_string_or_skip(&p->in, &p->name, 0);
    for (uint64_t n = rdb_read_length(&p->in); n && !p->in.error; n--)
        skip_lengths(&p->in, 2);
}

static void skip_key_meta(struct rdb_file *f)
{
    struct rdb_parser *p = &f->parser;
    uint8_t name[4];

    f->unsupported = "a module has attached data to it";
    for (uint64_t n = rdb_read_length(&p->in); n && !p->in.error; n--) {
        rdb_read(&p->in, name, sizeof name);
        rdb_module_skip(p);
    }
}

static void read_deadline(struct rdb_file *f, bool seconds)
{
    int32_t short_time;
    int64_t ms;

    if (seconds) {
        rdb_read(&f->parser.in, &short_time, sizeof short_time);
        ms = short_time * INT64_C(1000);
    } else {
        ms = (int64_t)rdb_read_u64(&f->parser.in);
    }
    f->deadline = (uint64_t)MAX_OF(ms, 1);
}

static void read_text(struct rdb_file *f, size_t max, const char *too_long)
{
    struct slice text =
        rdb_read_string_or_skip(&f->parser.in, &f->parser.name, max);

    if (text.data)
        buf_append(&f->text, text.data, text.size);
    else
        f->unsupported = too_long;
}

/* Reads the data after f->code. Returns true if it is a record for the
 * caller. */
static bool read_record(struct rdb_file *f)
{
    struct rdb_parser *p = &f->parser;

    switch (f->code) {
    case OPCODE_KEY_META:
        if (p->version >= RDB_VERSION_VALKEY_9)
            skip_slot_import(p);
        else
            skip_key_meta(f);
        return false;
    case OPCODE_SLOT_INFO:
        skip_lengths(&p->in, 3);
        return false;
    case OPCODE_TEMPLATE:
        if (!rdb_code_is_known(RDB_CODE_TEMPLATE_PACK_REF, p->version))
            return fail_unknown(f, "opcode");
        rdb_template_read(p);
        return false;
    case OPCODE_RAM_LRU:
    case OPCODE_SLOT_NUMBER:
    case OPCODE_IDLE:
    case OPCODE_RESIZE:
        skip_lengths(&p->in, f->code == OPCODE_RESIZE ? 2 : 1);
        return false;
    case OPCODE_FREQ:
        rdb_read_u8(&p->in);
        return false;
    case OPCODE_AUX:
        read_aux(f);
        return false;
    case RDB_OPCODE_DEADLINE_MS:
    case OPCODE_DEADLINE_SECONDS:
        read_deadline(f, f->code == OPCODE_DEADLINE_SECONDS);
        return false;
    case RDB_OPCODE_DATABASE:
        f->database = rdb_read_length(&p->in);
        return false;
    case RDB_OPCODE_FUNCTION_PRE_GA:
        return rdb_fail(&p->in, "functions in the format of Redis 7.0's "
                                "release candidates are not supported");
    case RDB_OPCODE_FUNCTION:
        f->kind = RDB_RECORD_LIBRARY;
        read_text(f, VALUE_BYTES_MAX, "it is larger than 16 MiB");
        return true;
    case OPCODE_MODULE_AUX:
        rdb_module_read_aux(p);
        if (!p->unsupported)
            return false;
        f->kind = RDB_RECORD_MODULE;
        f->unsupported = p->unsupported;
        return true;
    default:
        if (f->code >= OPCODE_LEAST)
            return fail_unknown(f, "opcode");
        read_text(f, KEY_BYTES_MAX, "the key is longer than 65,535 bytes");
        f->type = rdb_value_type(p, f->code);
        return true;
    }
}

bool rdb_file_next(struct rdb_file *f)
{
    struct rdb_in *in = &f->parser.in;

    if (!f->parser.version)
        read_magic(&f->parser);
    f->kind = RDB_RECORD_KEY;
    f->deadline = 0;
    f->unsupported = NULL;
    buf_clear(&f->text);
    while (!in->error) {
        f->offset = rdb_offset(in);
        f->code = rdb_read_u8(in);
        if (f->code == RDB_OPCODE_END) {
            read_end(f);
            break;
        }
        if (read_record(f))
            return !in->error;
    }
    return false;
}

bool rdb_file_value(struct rdb_file *f, rdb_visit *visit, void *arg)
{
    bool ok = rdb_code_is_known(f->code, f->parser.version)
                  ? rdb_value_read(&f->parser, f->code,
                                   f->unsupported ? NULL : visit, arg)
                  : fail_unknown(f, "value type");

    if (!f->unsupported)
        f->unsupported = f->parser.unsupported;
    return ok;
}

void rdb_file_release(struct rdb_file *f)
{
    rdb_parser_release(&f->parser);
    buf_release(&f->text);
}
