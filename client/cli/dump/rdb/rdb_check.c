/* rdb_check.c - see rdb_check.h. */
#include "client/cli/dump/rdb/rdb_check.h"

#include <inttypes.h>
#include <stdlib.h>

#include "client/cli/progress.h"
#include "client/cli/report.h"
#include "client/cli/words.h"

enum {
    DATABASES_LISTED = 1024, /* higher databases share one report row */
    PROBLEMS_LISTED = 20,    /* maximum shown when a load is refused */
};

enum count { KEYS, ELEMENTS, BYTES, EXPIRED, UNSUPPORTED, COUNTS };

struct check {
    struct rdb_input *in;
    struct progress progress;
    uint64_t keys, libraries, problems;
    uint64_t elements, bytes; /* totals for the current key */
    struct rdb_summary *summary;
    uint64_t counts[DATABASES_LISTED + 1][RDB_TYPES][COUNTS];
};

static bool count_item(void *arg, const struct rdb_item *item)
{
    struct check *c = arg;
    const struct rdb_file *f = &c->in->file;
    struct rdb_summary *s = c->summary;

    if (item->kind == RDB_ITEM_FILTER && c->bytes > RDB_SMALL_FILTER_BYTES) {
        buf_u64(&s->filters, f->offset);
        buf_u32(&s->filters, (uint32_t)item->value.size);
        buf_append(&s->filters, item->value.data, item->value.size);
    }
    if (!item->length || !item->count)
        c->elements += item->kind == (f->type == RDB_BLOOM ? RDB_ITEM_FILTER
                                                           : RDB_ITEM_ELEMENT);
    c->bytes += item->name.size + item->value.size;
    s->steps = MAX_OF(s->steps, rdb_item_steps(f, item));
    return true;
}

static bool count_key(struct check *c)
{
    const struct rdb_file *f = &c->in->file;
    uint64_t row = MIN_OF(f->database, (uint64_t)DATABASES_LISTED);
    uint64_t *counts = c->counts[row][f->type];

    c->elements = c->bytes = 0;
    if (!rdb_input_value(c->in, count_item, c))
        return false;
    if (c->in->expired || f->unsupported) {
        counts[c->in->expired ? EXPIRED : UNSUPPORTED]++;
    } else {
        counts[KEYS]++;
        counts[ELEMENTS] += c->elements;
        counts[BYTES] += f->text.size + c->bytes;
    }
    if (++c->keys % 256 == 0)
        progress_at(&c->progress, c->keys, c->in->text->offset, c->in->size);
    return true;
}

static void read_all(struct check *c)
{
    struct rdb_input *in = c->in;
    const struct rdb_file *f = &in->file;
    bool lists_all = in->args->dry_run || in->args->skip_unsupported;

    while (rdb_input_next(in) && (f->kind != RDB_RECORD_KEY || count_key(c))) {
        c->libraries += f->kind == RDB_RECORD_LIBRARY && !f->unsupported;
        if (f->unsupported && !in->expired &&
            (c->problems++ < PROBLEMS_LISTED || lists_all))
            (void)rdb_input_report(in, EXIT_REFUSED, f->unsupported);
    }
}

/* ---- the report ---- */

static const struct report_column columns[] = {
    {"DATABASE", true}, {"KEYSPACE", false}, {"TYPE", false},
    {"KEYS", true},     {"ELEMENTS", true},  {"BYTES", true},
    {"EXPIRED", true},  {"UNSUPPORTED", true}};
static const char *const json_names[] = {
    "database", "keyspace", "type",    "keys",
    "elements", "bytes",    "expired", "unsupported"};

static void add_row(const struct check *c, unsigned database,
                    enum rdb_type type, struct report *table, json_t *rows)
{
    const uint64_t *counts = c->counts[database][type];
    char name[KEYSPACE_NAME_MAX + 1], number[24], texts[COUNTS][24];
    const char *cells[ARRAY_LEN(columns)] = {
        number, rdb_input_keyspace(c->in, database, name), rdb_type_name(type)};
    json_t *row;

    if (!counts[KEYS] && !counts[EXPIRED] && !counts[UNSUPPORTED])
        return;
    snprintf(number, sizeof number, "%u%s", database,
             database == DATABASES_LISTED ? "+" : "");
    for (unsigned i = 0; i < COUNTS; i++) {
        snprintf(texts[i], sizeof texts[i], "%" PRIu64, counts[i]);
        cells[ARRAY_LEN(columns) - COUNTS + i] = texts[i];
    }
    report_row(table, cells);
    row = json_object();
    for (unsigned i = 0; i < ARRAY_LEN(columns); i++)
        json_object_set_new(row, json_names[i],
                            cells[i] ? json_string(cells[i]) : json_null());
    json_array_append_new(rows, row);
}

static void report(const struct check *c)
{
    const struct rdb_file *f = &c->in->file;
    const struct cli *cli = c->in->cli;
    json_t *all = json_object(), *rows = json_array();
    struct report table;

    report_init(&table, columns, ARRAY_LEN(columns));
    for (unsigned database = 0; database <= DATABASES_LISTED; database++)
        for (unsigned type = 0; type < RDB_TYPES; type++)
            add_row(c, database, type, &table, rows);
    json_object_set_new(all, "version", json_integer(f->parser.version));
    json_set_bytes(all, "written_by", slice_str(f->producer));
    json_object_set_new(all, "has_checksum", json_boolean(f->has_checksum));
    json_object_set_new(all, "libraries", json_u64(c->libraries));
    json_object_set_new(all, "unsupported", json_u64(c->problems));
    json_object_set_new(all, "contents", rows);
    if (cli->output == OUTPUT_JSON) {
        json_print(all, cli->out);
    } else {
        json_decref(all);
        fprintf(cli->out, "RDB version %u%s", f->parser.version,
                f->producer[0] ? ", written by " : "");
        text_escape(slice_str(f->producer), cli->out);
        fprintf(cli->out, "; %s; function libraries: %" PRIu64 "\n",
                f->has_checksum ? "checksum verified" : "no checksum",
                c->libraries);
        report_print(&table, cli->out);
    }
    report_release(&table);
}

/* ---- the verdict ---- */

static int judge(const struct check *c, struct rdb_summary *out)
{
    const struct rdb_input *in = c->in;
    unsigned databases = 0;

    out->checksum = in->file.checksum;
    for (unsigned database = 0; database <= DATABASES_LISTED; database++) {
        uint64_t keys = 0;

        for (unsigned type = 0; type < RDB_TYPES; type++)
            keys += c->counts[database][type][KEYS];
        databases += keys != 0;
        if (keys && database < RDB_INPUT_DATABASES)
            out->databases |= 1u << database;
    }
    if (in->file.is_aof_base && !in->args->skip_unsupported)
        return cli_error(in->cli, EXIT_REFUSED,
                         "load: %s is the base of an append-only file, and "
                         "lacks the later writes in the .incr.aof files; "
                         "nothing was written (run SAVE on the server and load "
                         "its dump.rdb; --skip-unsupported loads only the "
                         "base)", in->args->path);
    if (in->file.is_aof_base)
        fputs("coatcheck: load: warning: leaving out the writes in the "
              ".incr.aof files\n", in->cli->err);
    if (out->steps && (in->args->dry_run || c->problems))
        fprintf(in->cli->err, "coatcheck: load: the largest value or element "
                "needs `coatcheck value-limit %uM`\n",
                (out->steps + 1) * (VALUE_BYTES_MAX >> 20));
    if (in->args->one_database && !c->keys)
        return cli_error(in->cli, EXIT_USAGE,
                         "load: %s has no keys in database %" PRIu64 "; "
                         "nothing was written (--dry-run without --database "
                         "lists its databases)",
                         in->args->path, in->args->database);
    if (in->cli->keyspace && databases > 1)
        return cli_error(in->cli, EXIT_USAGE,
                         "load: %s has keys in %u databases: omit -k, or "
                         "choose one with --database; nothing was written",
                         in->args->path, databases);
    if (c->problems && !in->args->skip_unsupported)
        return cli_error(in->cli, EXIT_REFUSED,
                         "load: %s: %" PRIu64 " of its records cannot be "
                         "loaded; nothing was written (--dry-run lists them "
                         "all, --skip-unsupported loads the rest)",
                         in->args->path, c->problems);
    if (!in->file.has_checksum && !in->args->dry_run)
        fprintf(in->cli->err, "coatcheck: load: the file has no checksum, so "
                              "only its structure was verified\n");
    return EXIT_DONE;
}

int rdb_check(struct rdb_input *in, struct rdb_summary *out)
{
    struct check *c = xcalloc(1, sizeof *c);
    int code;

    c->in = in;
    c->summary = out;
    buf_release(&out->filters);
    *out = (struct rdb_summary){0};
    progress_begin(&c->progress, in->cli->err, in->cli->err_is_terminal,
                   "keys verified");
    read_all(c);
    if (c->progress.last)
        progress_end(&c->progress, c->keys);
    code = rdb_input_result(in, "nothing was written");
    if (!code && in->args->dry_run)
        report(c);
    if (!code)
        code = judge(c, out);
    free(c);
    return code;
}
