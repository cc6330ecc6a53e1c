/* rdb_dump.c - see rdb_dump.h.
 *
 * A scan returns whole strings. So the first pass, which scans only keys, notes
 * the long ones, and the second scans the ranges between them. */
#include "client/cli/dump/rdb/rdb_dump.h"

#include <inttypes.h>
#include <stdlib.h>

#include "client/cli/dump/collection_types.h"
#include "client/cli/dump/dump_scan.h"
#include "client/cli/dump/library_rows.h"
#include "client/cli/dump/rdb/rdb_input.h"
#include "client/cli/file/temp_file.h"
#include "proto/op/keyspace.h"

enum { RANGE_BYTES = 1 << 20, PROBLEMS_LISTED = 20 };

struct pass {
    struct rdb_dump *d;
    struct cli *cli;
    FILE *file; /* NULL in the first pass */
    struct progress *progress;
    struct rdb_output out;
    struct report report;
    uint64_t problems, long_keys_read;

    /* The current keyspace, and key. */
    struct dump_scan *scan;
    uint32_t space;
    unsigned database;
    uint64_t counts[RDB_TYPES], unsupported[RDB_TYPES];
    uint64_t deadline;
};

static const struct report_column columns[] = {
    {"DATABASE", true}, {"KEYSPACE", false},  {"TYPE", false},
    {"KEYS", true},     {"UNSUPPORTED", true}};

/* ---- what the target cannot represent ---- */

/* The second pass stops at a problem that has appeared since the first. */
static int problem(struct pass *p, const char *what, const char *why)
{
    const struct rdb_dump_options *o = p->d->options;

    p->problems++;
    if (p->file && !o->skip_unsupported)
        return cli_error(p->cli, EXIT_REFUSED, "dump: %s has changed since the "
                         "check: %s (see --skip-unsupported)", what, why);
    if (!p->file &&
        (p->problems <= PROBLEMS_LISTED || o->dry_run || o->skip_unsupported))
        (void)cli_error(p->cli, EXIT_REFUSED, "dump: %s: %s", what, why);
    return EXIT_DONE;
}

static int key_problem(struct pass *p, struct slice key, enum rdb_type type)
{
    char name[RDB_NAME_SIZE], why[128];

    rdb_key_name(key, p->database, name);
    snprintf(why, sizeof why, "%.40s %s", p->d->options->server,
             type == RDB_HASH   ? "has no field TTLs, so no field would expire"
             : type == RDB_JSON ? "has no JSON documents"
                                : "cannot read this Bloom filter");
    p->unsupported[type]++;
    return problem(p, name, why);
}

static int space_problem(struct pass *p, const char *why)
{
    char name[KEYSPACE_NAME_MAX + 16];

    snprintf(name, sizeof name, "keyspace %s", p->d->spaces[p->space].name);
    return problem(p, name, why);
}

static void check_settings(struct pass *p, const struct coat_keyspace *k)
{
    if (k->default_ttl)
        (void)space_problem(p, "an RDB file cannot hold its default TTL, so "
                               "new keys would not expire");
    if (k->keys_max || k->bytes_max)
        (void)space_problem(p, k->set & KEYSPACE_SET_EVICT
                                   ? "an RDB file cannot hold its limits and "
                                     "eviction policy: set maxmemory instead"
                                   : "an RDB file cannot hold its limits");
}

static bool is_supported(const struct pass *p, enum rdb_type type)
{
    const struct rdb_target *t = &p->d->options->target;

    return type == RDB_JSON ? t->documents : type != RDB_BLOOM || t->filters;
}

/* ---- keys ---- */

static enum rdb_type type_named(const char *name)
{
    enum rdb_type type = RDB_STRING;

    while (type < RDB_OTHER && strcmp(rdb_type_name(type), name) != 0)
        type++;
    return type;
}

static bool has_expired(const struct pass *p, uint64_t deadline)
{
    return deadline && deadline <= p->d->now_ms;
}

static void on_start(void *arg, const char *type, uint64_t deadline)
{
    struct pass *p = arg;

    p->deadline = deadline;
    rdb_output_start(&p->out, type ? type_named(type) : RDB_OTHER);
}

static void on_page(void *arg, const struct coat_answer *page, bool state)
{
    rdb_output_add(&((struct pass *)arg)->out, page, state);
}

static void count_key(struct pass *p, enum rdb_type type)
{
    p->counts[type]++;
    progress_at(p->progress, ++p->d->count, 0, 0);
}

/* Reads a key whose value the scan has not returned. */
static int read_key(struct pass *p, struct slice key, const char *type,
                    uint64_t deadline, uint64_t version)
{
    const struct collection_sink sink = {on_start, on_page, p};
    struct rdb_output *o = &p->out;
    int code = dump_scan_read(
        p->scan, (struct collection_dump){.type = type, .key = key,
                                          .deadline = deadline,
                                          .version = version, .sink = &sink},
        NULL);

    if (code || has_expired(p, p->deadline))
        return code;
    if (!is_supported(p, o->type))
        return key_problem(p, key, o->type);
    if (o->earliest && !rdb_target_has_field_ttls(&p->d->options->target))
        code = key_problem(p, key, RDB_HASH);
    if (!code && rdb_output_finish(o, key, p->deadline))
        count_key(p, o->type);
    return o->malformed ? keys_fail(p->d->keys, "dump", key, COAT_BAD_MESSAGE)
                        : code;
}

static bool checks_fields(const struct pass *p)
{
    return !rdb_target_has_field_ttls(&p->d->options->target);
}

static int take_entry(struct pass *p, const struct coat_entry *e,
                      const char *type_name)
{
    const struct slice key = slice_of(e->key.data, e->key.size);
    const enum rdb_type type = type_named(type_name);
    const uint64_t head[] = {p->space, key.size, e->deadline, e->version};

    if (has_expired(p, e->deadline))
        return EXIT_DONE;
    if (!is_supported(p, type))
        return key_problem(p, key, type);
    if (type == RDB_OTHER || /* such as a sparse bitmap */
        (p->file ? type != RDB_STRING || e->value.size < e->value_size
                 : type == RDB_HASH && checks_fields(p)))
        return read_key(p, key, type_name, e->deadline, e->version);
    if (p->file) {
        rdb_output_string(&p->out, key, e->deadline,
                          slice_of(e->value.data, e->value.size));
    } else if (type == RDB_STRING && e->value_size > RANGE_BYTES) {
        spool_add(&p->d->long_keys, slice_of(head, sizeof head));
        spool_add(&p->d->long_keys, key);
    }
    count_key(p, type);
    return EXIT_DONE;
}

/* Returns `code`, or reports the failure of a temporary file. */
static int check_files(const struct pass *p, int code)
{
    const int error = p->out.error ? p->out.error : p->d->error;

    if (code || !error)
        return code;
    return cli_error(p->cli, EXIT_REFUSED, "dump: cannot use a temporary file "
                     "in %s (%s): set TMPDIR to a larger disk",
                     temp_file_folder(), strerror(error));
}

static int scan_range(struct pass *p, const struct coat_scan_options *o)
{
    const unsigned wanted = p->database >= RDB_INPUT_DATABASES ? 0
                            : p->file                          ? ~0u
                                      : (unsigned)checks_fields(p) << HASH;
    enum coat_status rv = dump_scan_range(p->scan, *o, wanted);
    const char *type;
    struct coat_entry e;
    int code = EXIT_DONE;

    while (!code && !rv && !(p->file && ferror(p->file)) &&
           !(rv = dump_scan_next(p->scan, &e, &type))) {
        if (p->database < RDB_INPUT_DATABASES) {
            code = check_files(p, take_entry(p, &e, type));
            continue;
        }
        code = space_problem(p, "it has no database number: dump it to a file "
                                "of its own with -k");
        break;
    }
    return rv && rv != COAT_NOT_FOUND ? dump_scan_fail(p->scan, rv) : code;
}

/* ---- keyspaces ---- */

static bool next_long_key(struct pass *p, struct buf *key, uint64_t head[4])
{
    struct spool *all = &p->d->long_keys;
    const size_t size = 4 * sizeof *head;

    if (!p->file || p->long_keys_read == all->size)
        return false;
    spool_read(all, p->long_keys_read, head, size);
    if (head[0] != p->space || !head[1])
        return false;
    buf_clear(key);
    spool_read(all, p->long_keys_read + size, buf_grow(key, head[1]), head[1]);
    p->long_keys_read += size + head[1];
    return true;
}

static int scan_space(struct pass *p)
{
    struct coat_scan_options o = range_scan(p->d->range);
    const struct coat_bytes end = o.end;
    struct buf key = {0}, after = {0};
    int code = EXIT_DONE;
    bool more = true;

    o.flags = p->file && p->database < RDB_INPUT_DATABASES ? 0 : COAT_KEYS_ONLY;
    while (!code && more) {
        const struct slice begin = slice_of(o.begin.data, o.begin.size);
        uint64_t head[4];

        more = next_long_key(p, &key, head);
        o.end = more ? COAT_BYTES(key.data, key.size) : end;
        if (!o.end.size ||
            slice_compare(begin, slice_of(o.end.data, o.end.size)) < 0)
            code = scan_range(p, &o);
        if (code || !more)
            break;
        code = check_files(
            p, read_key(p, buf_slice(&key), "string", head[2], head[3]));
        buf_clear(&after);
        buf_append(&after, key.data, key.size);
        /* The next possible key. */
        if (after.size < KEY_BYTES_MAX) {
            buf_u8(&after, 0);
        } else {
            while (after.size && !++after.data[after.size - 1])
                after.size--;
        }
        more = after.size;
        o.begin = COAT_BYTES(after.data, after.size);
    }
    buf_release(&key);
    buf_release(&after);
    return code;
}

/* Returns RDB_INPUT_DATABASES if the keyspace has no number. */
static unsigned database_of(const struct pass *p, const char *keyspace)
{
    char name[16] = "default";
    unsigned n = 0;

    if (p->d->options->database != RDB_DUMP_ANY_DATABASE)
        return p->d->options->database;
    while (n < RDB_INPUT_DATABASES && strcmp(name, keyspace) != 0)
        snprintf(name, sizeof name, "db%u", ++n);
    return n == RDB_INPUT_DATABASES && p->cli->keyspace ? 0 : n;
}

static void add_rows(struct pass *p, const char *keyspace)
{
    struct report *r = &p->report;

    for (enum rdb_type t = RDB_STRING; t < RDB_OTHER; t++) {
        if (!p->counts[t] && !p->unsupported[t])
            continue;
        report_row(r, NULL);
        report_number(r, "database", "DATABASE", p->database);
        report_text(r, "keyspace", "KEYSPACE", keyspace);
        report_text(r, "type", "TYPE", rdb_type_name(t));
        report_put(r, "keys", json_u64(p->counts[t]), "KEYS", "%" PRIu64,
                   p->counts[t]);
        report_put(r, "unsupported", json_u64(p->unsupported[t]), "UNSUPPORTED",
                   "%" PRIu64, p->unsupported[t]);
        p->counts[t] = p->unsupported[t] = 0;
    }
}

static int read_space(struct pass *p, const struct dump_space *s)
{
    int code;

    p->database = database_of(p, s->name);
    p->scan = dump_scan_new(p->d->keys, p->d->snapshot, s->name);
    if (p->database < RDB_INPUT_DATABASES) {
        if (!p->file)
            check_settings(p, &s->settings);
        rdb_output_database(&p->out, p->database);
    }
    code = scan_space(p);
    dump_scan_free(p->scan);
    add_rows(p, s->name);
    return code;
}

/* ---- passes ---- */

static void on_library(void *arg, struct slice name UNUSED, struct slice code)
{
    struct pass *p = arg;

    p->d->libraries++;
    rdb_output_library(&p->out, code);
}

static int run_pass(struct pass *p)
{
    struct rdb_dump *d = p->d;
    const char *only = p->cli->keyspace;
    bool found = !only;
    int code = EXIT_DONE;

    d->count = d->libraries = 0;
    report_init(&p->report, columns, ARRAY_LEN(columns));
    rdb_output_open(&p->out, p->file, &d->options->target);
    p->out.now_ms = d->now_ms;
    p->out.distinct = d->snapshot->views || d->snapshot->unneeded;
    if (!only)
        code = library_visit_all(d->keys, on_library, p);
    for (; !code && p->space < d->n_spaces; p->space++) {
        if (only && strcmp(only, d->spaces[p->space].name) != 0)
            continue;
        found = true;
        code = read_space(p, &d->spaces[p->space]);
    }
    if (!found)
        code = cli_fail(p->cli, "dump", COAT_NO_KEYSPACE, only);
    code = check_files(p, code);
    rdb_output_close(&p->out, !code);
    return code;
}

static void print_report(struct pass *p)
{
    const struct rdb_dump *d = p->d;
    const unsigned version = d->options->target.version;

    if (p->cli->output == OUTPUT_JSON) {
        json_print(json_pack("{s:i, s:o, s:o, s:O}", "version", version,
                             "libraries", json_u64(d->libraries), "unsupported",
                             json_u64(p->problems), "contents", p->report.rows),
                   p->cli->out);
        return;
    }
    fprintf(p->cli->out, "RDB version %u; function libraries: %" PRIu64 "\n",
            version, d->libraries);
    report_print(&p->report, p->cli->out);
}

int rdb_dump_check(struct rdb_dump *d)
{
    struct progress progress;
    struct pass p = {.d = d, .cli = d->keys->cli, .progress = &progress};
    int code;

    d->long_keys.error = &d->error;
    progress_begin(&progress, p.cli->err, p.cli->err_is_terminal,
                   "keys checked");
    progress_log_as(&progress, "dump");
    code = run_pass(&p);
    if (progress.last)
        progress_end(&progress, d->count);
    if (!code && d->options->dry_run)
        print_report(&p);
    report_release(&p.report);
    if (code || !p.problems || d->options->skip_unsupported)
        return code;
    return cli_error(p.cli, EXIT_REFUSED, "dump: %" PRIu64 " of the keys and "
                     "settings cannot be exported to %s; nothing was written "
                     "(--dry-run lists them all, --skip-unsupported writes the "
                     "rest)", p.problems, d->options->server);
}

int rdb_dump_write(struct rdb_dump *d, FILE *out, struct progress *progress)
{
    struct pass p = {
        .d = d, .cli = d->keys->cli, .file = out, .progress = progress};
    int code;

    progress_log_as(progress, "dump");
    code = run_pass(&p);
    report_release(&p.report);
    if (!code && p.problems)
        fprintf(p.cli->err, "coatcheck: dump: warning: %" PRIu64 " keys or "
                "keyspaces were left out, or lost their field TTLs\n",
                p.problems);
    return code;
}

void rdb_dump_release(struct rdb_dump *d)
{
    spool_clear(&d->long_keys);
}
