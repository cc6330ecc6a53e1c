/* cmd_load.c - the command load: a file's rows into the cluster, many at once.
 *
 * Rows are written in any order, so what is remembered for --resume is the
 * first row that is not known to be written. Loading one twice is harmless; of
 * a collection that has several rows all are loaded again. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#include "client/cli/cli.h"
#include "client/cli/dump/beside.h"
#include "client/cli/dump/cmd_load_args.h"
#include "client/cli/dump/collection_rows.h"
#include "client/cli/dump/keyspace_rows.h"
#include "client/cli/dump/level_row.h"
#include "client/cli/dump/library_rows.h"
#include "client/cli/dump/loader/load_expiry.h"
#include "client/cli/dump/loader/load_partial.h"
#include "client/cli/dump/loader/load_repeats.h"
#include "client/cli/dump/loader/load_step.h"
#include "client/cli/dump/loader/loader.h"
#include "client/cli/dump/rdb/rdb_load.h"
#include "client/cli/dump/transfer.h"
#include "client/cli/file/columns.h"
#include "client/cli/file/rows.h"
#include "client/cli/words.h"
#include "client/engine/engine.h"
#include "proto/op/keyspace.h"

/* A deadline before 1973 is seconds, taken for milliseconds. */
#define DEADLINE_IS_SECONDS UINT64_C(100000000000)

enum { ATOMIC_BYTES = 1 << 20, ATOMIC_ELEMENTS = 2000 };

struct load {
    struct cli *cli;
    const struct load_args *args;
    struct loader *out;
    struct rows rows;
    struct columns columns;
    struct record record;   /* of the last row */
    char keyspace[KEYSPACE_NAME_MAX + 1]; /* where rows go; "": the default */
    bool fades;             /* ... and its keys expire if nobody says that they
                               do not */
    uint64_t stream_ms;     /* of the last row that makes a keyspace */
    bool open;              /* the file */
    bool spaces;            /* it begins with a row that makes a keyspace */
    struct collection_load collection;
    struct buf begun;       /* the key of one whose last row is still to come */
    bool passed;            /* ... whose deadline was over */
    uint64_t further;       /* rows that are not their collection's first */
    uint64_t over;          /* rows whose deadline was over */
    uint64_t made;          /* rows that make keyspaces or libraries */
    uint64_t first_line;    /* of the last row's key */
    uint64_t failed_row, failed_line;
    struct load_partial partial;
    struct load_repeats repeats;
};

/* ---- keyspaces ---- */

/* Where each row says itself what it is. */
static bool is_space(const struct load *l)
{
    return !l->columns.key && !l->columns.value &&
           keyspace_row_is(&l->rows.fields);
}

/* All that is under way has ended. */
static void keyspace_enter(struct load *l, const char *name)
{
    if (!strcmp(name, "default"))
        name = "";
    if (!strcmp(name, l->keyspace))
        return;
    snprintf(l->keyspace, sizeof l->keyspace, "%s", name);
    l->fades = false;
    if (l->out->client)
        map_fetch_keyspace(l->out->client, l->keyspace);
}

/* ---- what is remembered ---- */

static void state_drop(const struct load *l)
{
    if (strcmp(l->args->path, "-") != 0)
        beside_drop(l->args->path, "loaded");
}

/* The row makes a keyspace, and behind it stand its keys. */
static const char *space_enter(struct load *l, struct coat_keyspace *k,
                               char name[KEYSPACE_NAME_MAX + 1])
{
    const char *why =
        keyspace_row_read(&l->rows.fields, name, k, &l->stream_ms);

    if (why)
        return why;
    keyspace_enter(l, name);
    l->fades = k->default_ttl != 0;
    return NULL;
}

/* Go over a row that was written before. */
static bool row_pass(struct load *l)
{
    char name[KEYSPACE_NAME_MAX + 1];
    struct coat_keyspace k;

    if (l->out->count > 1 && !l->spaces) /* the first may be a level row */
        return rows_skip(&l->rows);
    if (!rows_next(&l->rows))
        return false;
    if (!is_space(l))
        return true;
    l->spaces = true;
    return !space_enter(l, &k, name);
}

static int state_load(struct load *l)
{
    struct load_checkpoint was;
    const char *why;

    if (!load_checkpoint_read(l->args->path, &was))
        return loader_mismatch(l->out, "it cannot be read");
    while (l->out->count < was.rows && row_pass(l))
        l->out->count++;
    l->out->done = l->out->checkpoint.rows = l->out->saved = l->out->count;
    l->out->checkpoint.sum = l->rows.sum;
    if (was.rows)
        memcpy(l->out->checkpoint.cluster, was.cluster, sizeof was.cluster);
    why = load_checkpoint_mismatch(&was, &l->out->checkpoint);
    return why ? loader_mismatch(l->out, why) : EXIT_DONE;
}

/* Is this the cluster that has the rows which were passed over? */
static int state_check_cluster(struct load *l)
{
    struct loader *out = l->out;
    int code = loader_await_map(out);

    if (code || load_checkpoint_claim(&out->checkpoint,
                                      out->client->routes.map->cluster))
        return code;
    return loader_mismatch(out, "its rows were loaded into another cluster");
}

/* ---- rows ---- */

static struct load_write *row_begin(struct load *l)
{
    struct load_write *s = loader_begin(l->out);

    s->row.line = l->rows.line;
    s->row.first_line = l->first_line;
    s->sum = l->rows.sum;
    s->more = l->collection.more;
    return s;
}

/* Of several failed rows, the earliest in the file is reported. */
static bool row_failed(const struct load_write *s)
{
    struct load *l = s->loader->reader;

    if (s->row.collection)
        load_partial_add(&l->partial, buf_slice(&s->key));
    if (l->out->failed && s->number > l->failed_row)
        return false;
    l->failed_row = s->number;
    l->failed_line = s->row.line;
    return true;
}

static void on_key(const struct load_write *s, const struct load_refusal *r)
{
    const struct load_step *step = s->loader->args->step;
    const struct loaded_key k = {buf_slice(&s->key), s->row.first_line,
                                 s->row.collection, r->status,
                                 r->status ? r->detail : ""};
    char what[48];

    if (step && k.key.size) {
        step->on_key(&k, step->user);
    } else if (k.status) {
        snprintf(what, sizeof what, "load: line %" PRIu64, r->line);
        load_report_key(s->loader->cli, what, k.key, k.status, k.detail, "");
        if (k.collection)
            load_partial_name(s->loader->cli, exit_code_of(k.status), k.key);
    }
}

static void on_written(const struct coat_reply *r, void *user)
{
    const struct coat_write never = {.flags = COAT_PERSIST | COAT_IF_VERSION,
                                     .if_version = r->version};
    struct load_write *s = user;
    /* NOT_MET: a later write has its own deadline */
    enum coat_status rv = r->status == COAT_NOT_MET ? COAT_OK : r->status;
    bool persist = s->row.persist;

    loader_on_reply(s->loader, r->status);
    s->row.persist = false;
    if (!rv && persist)
        rv = coat_expire(s->loader->client,
                         COAT_BYTES(s->key.data, s->key.size), &never, NULL,
                         on_written, s);
    else if (!rv)
        load_write_unref(s);
    if (rv)
        load_write_fail(s, rv, r->detail);
}

static uint64_t wall_ms(void)
{
    struct timespec t;

    clock_gettime(CLOCK_REALTIME, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

static int row_error(struct load *l, const char *why)
{
    return cli_error(l->cli, EXIT_USAGE, "load: line %" PRIu64 ": %s",
                     l->rows.line, why);
}

static void on_run(const struct coat_reply *r, void *user)
{
    load_write_reply(user, r, LOAD_FILTER_IS_GONE);
}

/* The library keeps the order of one key's commands. */
static enum coat_status run(void *arg, const struct coat_bytes *words, size_t n,
                            struct coat_answer **answer UNUSED)
{
    struct load_write *s = arg;
    enum coat_status rv;

    do
        rv = coat_run(s->loader->client, words, n, NULL, on_run, s);
    while (loader_retry(s->loader, rv));
    s->refs += !rv;
    return rv;
}

/* The same, and at that moment the key gets the row's deadline. */
static enum coat_status run_until(void *arg, const struct coat_bytes *words,
                                  size_t n, struct coat_answer **answer UNUSED)
{
    struct load_write *s = arg;
    struct load *l = s->loader->reader;
    struct buf value = {0};
    struct operation o;
    enum coat_status rv = COAT_VALUE_TOO_LARGE;

    if (load_expiry_encode(words, n, l->record.deadline, &value, &o))
        rv = load_write_submit(s, &o, on_run);
    buf_release(&value);
    return rv;
}

static enum coat_status collect(void *arg, const struct coat_bytes *words,
                                size_t n, struct coat_answer **answer UNUSED)
{
    struct load_exec *x = arg;

    return load_exec_add(x, words, n) && x->calls.size <= ATOMIC_BYTES
               ? COAT_OK : COAT_TOO_LARGE;
}

/* A load that keeps going would delete one key after another while the cluster
 * refuses their elements. So it replaces a small collection atomically. So does
 * --type json, or readers would miss each document for a moment. */
static enum coat_status collection_submit(struct load *l, struct load_write *s)
{
    struct collection_load *c = &l->collection;
    struct load_exec x = {0};
    struct buf value = {0};
    struct operation o;
    enum coat_status rv;

    if (!(l->args->keep_going || l->args->documents) || !c->first || c->more ||
        c->elements > ATOMIC_ELEMENTS ||
        collection_row_run(c, &l->record, collect, collect, &x)) {
        buf_release(&x.calls);
        return collection_row_run(c, &l->record, run, run_until, s);
    }
    o = load_exec_finish(&x, l->record.deadline, &value);
    rv = load_write_submit(s, &o, on_run);
    buf_release(&value);
    return rv;
}

static void collection_write(struct load *l, struct load_write *s)
{
    enum coat_status rv;

    s->row.collection = true;
    buf_append(&s->key, l->record.key.data, l->record.key.size);
    buf_clear(&l->begun);
    if (s->more)
        buf_append(&l->begun, s->key.data, s->key.size);
    rv = collection_submit(l, s);
    if (rv) /* the next key must not get its buffered elements */
        hash_order_release(&l->collection.order);
    if (rv == COAT_CANCELLED)
        load_partial_add(&l->partial, buf_slice(&s->key));
    else if (rv)
        load_write_fail(s, rv,
                        rv == COAT_IO_ERROR ? HASH_ORDER_READ_ERROR : "");
    else
        load_write_unref(s);
}

static int row_write(struct load *l, bool collection)
{
    struct record *r = &l->record;
    struct coat_write with = {.ttl = r->ttl};
    struct load_write *s = row_begin(l);
    bool first = !collection || l->collection.first;
    enum coat_status rv;

    l->further += !first;
    if (first && !l->args->step)
        load_repeats_add(&l->repeats, l->keyspace, buf_slice(&r->key),
                         l->rows.line);
    if (l->args->step)
        l->passed = !load_step_keeps(l->args->step, &l->collection, collection,
                                     &r->deadline);
    else if (first)
        l->passed = r->deadline && !l->args->past && r->deadline <= wall_ms();
    if (l->passed) {
        if (!l->args->step && r->deadline < DEADLINE_IS_SECONDS)
            return row_error(l, "deadline_ms is a time in 1970: it must be in "
                                "milliseconds, not seconds (--past accepts it "
                                "as it is)");
        l->over += first;
        load_write_unref(s);
        return EXIT_DONE;
    }
    if (collection) {
        collection_write(l, s);
        return EXIT_DONE;
    }
    s->row.persist = r->persist || (l->fades && !r->deadline && !r->ttl);
    with.deadline = r->deadline;
    buf_append(&s->key, r->key.data, r->key.size);
    do /* the request takes over this function's reference to `s` */
        rv = coat_set_with(l->out->client, COAT_BYTES(r->key.data, r->key.size),
                           COAT_BYTES(r->value.data, r->value.size), &with,
                           NULL, on_written, s);
    while (loader_retry(l->out, rv));
    if (rv)
        load_write_fail(s, rv, "");
    return EXIT_DONE;
}

struct made {
    struct load *load;
    const char *name;
    enum coat_status status;
    bool done;
    char detail[COAT_ERROR_MAX];
};

static void on_made(const struct coat_reply *r, void *user)
{
    struct made *m = user;

    loader_on_reply(m->load->out, r->status);
    m->status = r->status;
    m->done = true;
    snprintf(m->detail, sizeof m->detail, "%s", r->detail);
}

static enum coat_status space_send(void *user, bool alter,
                                   const struct coat_keyspace *k)
{
    struct made *m = user;
    struct load *l = m->load;

    *m = (struct made){.load = l, .name = m->name};
    m->status = (alter ? coat_keyspace_alter : coat_keyspace_create)(
        l->out->client, m->name, k, NULL, on_made, m);
    while (!m->status && !m->done)
        uv_run(&l->out->loop, UV_RUN_ONCE);
    return m->status;
}

/* Starts the row's change stream, unless the keyspace has its own. */
static enum coat_status stream_send(struct made *m)
{
    struct load *l = m->load;
    const struct cluster_map *map = l->out->client->routes.map;
    const struct map_keyspace *k = map_keyspace_named(map, slice_str(m->name));

    if (!l->stream_ms || (k && k->stream_ms))
        return COAT_OK;
    m->done = false;
    m->status = coat_keyspace_set_stream(l->out->client, m->name, l->stream_ms,
                                         NULL, on_made, m);
    while (!m->status && !m->done)
        uv_run(&l->out->loop, UV_RUN_ONCE);
    return m->status;
}

/* A row without a key has been written, after all earlier rows. */
static int row_made(struct load *l)
{
    load_write_unref(row_begin(l));
    l->made++;
    return EXIT_DONE;
}

static int library_write(struct load *l)
{
    int code;

    loader_drain(l->out);
    if (l->out->failed)
        return EXIT_DONE;
    code = library_row_load(l->cli, &l->rows.fields, l->rows.line);
    return code ? code : row_made(l);
}

/* The row makes a keyspace. */
static int space_write(struct load *l)
{
    char name[KEYSPACE_NAME_MAX + 1], what[160];
    struct made m = {.load = l, .name = name};
    struct coat_keyspace k;
    const char *why, *note;

    loader_drain(l->out);
    if (l->out->failed)
        return EXIT_DONE;
    why = l->columns.one_keyspace
              ? "this row creates a keyspace: omit -k, because the rows name "
                "their own keyspaces"
              : space_enter(l, &k, name);
    if (why)
        return row_error(l, why);
    if (keyspace_row_apply(name, k, space_send, &m, &note) == COAT_OK &&
        stream_send(&m) == COAT_OK) {
        if (note)
            fprintf(l->cli->err, "coatcheck: load: keyspace %s: %s\n", name,
                    note);
        return row_made(l);
    }
    snprintf(what, sizeof what, "load: line %" PRIu64 ": keyspace %s",
             l->rows.line, name);
    return cli_fail(l->cli, what, m.status,
                    m.status == COAT_EXISTS
                        ? "its settings differ from those in the file: alter "
                          "or drop the keyspace first"
                        : m.detail);
}

static void name_unused(struct load *l)
{
    const char *name;

    while ((name = columns_unused(&l->columns, &l->rows.fields))) {
        fprintf(l->cli->err, "coatcheck: load: ignoring the field \"");
        text_escape(slice_str(name), l->cli->err);
        fprintf(l->cli->err, "\"\n");
    }
}

static const char unfinished[] = "the last rows of a collection are missing";

/* One row, whatever it is. */
static int row_take(struct load *l)
{
    const struct fields *f = &l->rows.fields;
    bool collection =
        !l->columns.key && !l->columns.value && collection_row_is(f);
    const bool document = l->args->documents && !collection;
    const char *why = NULL;
    int code;

    if (l->collection.more && !collection)
        return row_error(l, unfinished);
    if (collection && !l->collection.more && level_row_read(f)) {
        code = loader_check_level(l->out, level_row_read(f), l->rows.line);
        return code ? code : row_made(l);
    }
    if (is_space(l))
        return space_write(l);
    if (!l->columns.key && !l->columns.value && library_row_is(f))
        return library_write(l);
    if (!l->collection.more)
        l->first_line = l->rows.line;
    if (!l->collection.more && l->args->step)
        load_step_begin_key(l->args->step, &l->collection, wall_ms());
    if (!(collection ? columns_read_key
                     : columns_read)(&l->columns, f, &l->record))
        why = l->columns.why;
    else if (collection)
        why = collection_row_read(&l->collection, f, buf_slice(&l->record.key));
    else if (document)
        why = collection_row_document(&l->collection, &l->record);
    if (why)
        return row_error(l, why);
    if (!l->columns.one_keyspace &&
        strcmp(l->record.keyspace, l->keyspace) != 0) {
        loader_drain(l->out);
        keyspace_enter(l, l->record.keyspace);
    }
    l->collection.takes_default = document && !l->record.persist && !l->fades;
    code = l->out->failed ? EXIT_DONE : row_write(l, collection || document);
    if (!code && !collection && !columns_origin(&l->columns, f))
        name_unused(l);
    return code;
}

/* A pipe's writer may take its time: what it has given is written meanwhile,
 * and the time of the next rows counts from when they come. */
static bool await_input(void *arg, int fd)
{
    struct pollfd input = {.fd = fd, .events = POLLIN};
    struct load *l = arg;
    int wait = 0;

    while (loader_running(l->out) && poll(&input, 1, wait) <= 0) {
        uv_run(&l->out->loop, UV_RUN_NOWAIT);
        wait = coat_outstanding(l->out->client) ? 1 : 100;
    }
    return loader_running(l->out);
}

static const char *partly_loaded(const struct load *l)
{
    if (l->args->step)
        return "some keys were written";
    return strcmp(l->args->path, "-") != 0
               ? "some rows were written: continue with --resume"
               : "some rows were written: load the input again";
}

static int rows_write(struct load *l)
{
    char why[300];
    int code = EXIT_DONE;

    l->rows.in.await = await_input;
    l->rows.in.arg = l;
    while (!code && loader_running(l->out) && rows_next(&l->rows)) {
        if (!loader_await_room(l->out))
            break;
        code = row_take(l);
        if (l->out->count % 256 == 0) /* replies come while rows are read */
            uv_run(&l->out->loop, UV_RUN_NOWAIT);
        progress_at(&l->out->progress, l->out->done, l->rows.in.offset,
                    l->out->checkpoint.size);
        loader_save_if_due(l->out);
    }
    if (!code && !l->out->failed && load_interrupted())
        code = cli_error(l->cli, EXIT_UNKNOWN, "load: interrupted; %s",
                         partly_loaded(l));
    if (!code && !l->out->failed && rows_failed(&l->rows, why, sizeof why))
        code = cli_error(l->cli, EXIT_USAGE, "load: %s: %s", l->args->path,
                         why);
    if (!code && !l->out->failed && l->collection.more)
        code = row_error(l, unfinished);
    loader_drain(l->out);
    return code;
}

/* ---- the whole ---- */

/* Looks for a row that would be misread. Other errors stop the load where they
 * are, so that it can be resumed. */
static int rows_check(struct load *l, struct rows *r)
{
    const struct fields *f = &r->fields;
    const char *origin = NULL;
    bool good = true;
    char why[400];

    while (good && rows_next(r)) {
        if (keyspace_row_is(f) || library_row_is(f))
            continue;
        origin = columns_origin(&l->columns, f);
        good = origin || r->kind >= ROWS_ETCD
                   ? columns_read(&l->columns, f, &l->record)
                   : columns_check(&l->columns, f);
    }
    if (!good)
        snprintf(why, sizeof why, "line %" PRIu64 ": %s", r->line,
                 l->columns.why);
    if (!good || (r->kind >= ROWS_ETCD && rows_failed(r, why, sizeof why)))
        return cli_error(l->cli, EXIT_USAGE, "load: %s; nothing was written",
                         why);
    if (origin)
        fprintf(l->cli->err, "coatcheck: load: decoding the base64 of an "
                "export of %s; if it is none, load it with --key key --value "
                "value\n", origin);
    return EXIT_DONE;
}

/* Reads a regular file once more, or else the part that memory holds. */
static int file_check(struct load *l, bool regular)
{
    const int fd = regular ? open(l->args->path, O_RDONLY | O_CLOEXEC) : -1;
    struct rows first;
    int code;

    if (fd < 0) {
        rows_preview(&l->rows, &first);
        code = rows_check(l, &first);
        rows_preview_release(&first);
        return code;
    }
    rows_open(&first, fd, l->args->encoding);
    first.unpacks = true;
    code = rows_check(l, &first);
    rows_close(&first);
    return code;
}

static int file_open(struct load *l)
{
    const struct load_args *a = l->args;
    bool is_input = !strcmp(l->args->path, "-");
    int fd = is_input ? dup(STDIN_FILENO)
                      : open(l->args->path, O_RDONLY | O_CLOEXEC);
    struct stat st;
    int code;

    if (fd < 0 || fstat(fd, &st))
        return cli_error(l->cli, EXIT_USAGE, "load: cannot open %s: %s",
                         l->args->path, strerror(errno));
    rows_open(&l->rows, fd, l->args->encoding);
    l->open = true;
    (void)text_in_more(&l->rows.in); /* finds out what the file is */
    if (l->rows.in.why[0] && !l->rows.in.text.size)
        return cli_error(l->cli, EXIT_USAGE, "load: %s: %s", a->path,
                         l->rows.in.why);
    l->rows.in.is_rdb |= rdb_is_cut_short(a->path, &l->rows.in);
    if (l->rows.in.is_rdb && (a->documents || a->key || a->value || a->ignored))
        return cli_error(l->cli, EXIT_USAGE, "load: --key, --value, --ignore "
                         "or --type does not apply to an RDB file");
    if (l->rows.in.is_rdb)
        return EXIT_DONE;
    if (a->dry_run || a->one_database || a->skip_unsupported)
        return cli_error(l->cli, EXIT_USAGE,
                         "load: --dry-run, --database and --skip-unsupported "
                         "need an RDB file, and %s is not one", a->path);
    l->rows.unpacks = !a->key && !a->value && !a->step;
    code = l->rows.unpacks ? file_check(l, !is_input && S_ISREG(st.st_mode))
                           : EXIT_DONE;
    if (code || is_input || a->step)
        return code;
    l->out->checkpoint.size = (uint64_t)st.st_size;
    l->out->resumable = st.st_size != 0;
    /* Other fields of the same rows are other keys. */
    rows_sum(&l->rows, slice_str(a->key ? a->key : "key"));
    rows_sum(&l->rows, slice_str(a->value ? a->value : a->key ? "" : "value"));
    if (a->documents)
        rows_sum(&l->rows, slice_str("json"));
    if (l->args->resume)
        return state_load(l);
    state_drop(l); /* of another load: --resume shall not go on there */
    return EXIT_DONE;
}

static int client_open(struct load *l)
{
    int code = loader_connect(l->out, l->args->window);

    if (code)
        return code;
    l->out->reader = l;
    l->out->on_failure = row_failed;
    l->out->on_key = on_key;
    l->collection.client = l->out->client;
    l->collection.loop = &l->out->loop;
    l->collection.failed = &l->out->failed;
    if (!l->columns.one_keyspace) /* where it goes on */
        map_fetch_keyspace(l->out->client, l->keyspace);
    return l->out->checkpoint.cluster[0] ? state_check_cluster(l) : EXIT_DONE;
}

static void load_close(struct load *l)
{
    loader_close(l->out);
    if (l->open)
        rows_close(&l->rows);
    columns_release(&l->columns);
    record_release(&l->record);
    collection_load_release(&l->collection);
    load_partial_release(&l->partial);
    load_repeats_release(&l->repeats);
    buf_release(&l->begun);
}

static int finish(struct load *l, int code)
{
    const struct load_step *step = l->args->step;
    const uint64_t others = l->over + l->made + l->further + l->out->refused;
    char what[64];

    if (step) /* its caller reports the result */
        progress_clear(&l->out->progress);
    else
        progress_end(&l->out->progress,
                     l->out->done - MIN_OF(l->out->done, others));
    if (l->over && !step)
        fprintf(l->cli->err, "coatcheck: load: %" PRIu64 " keys had expired "
                "and were not written (with --past, such rows delete their "
                "keys)\n", l->over);
    load_repeats_report(&l->repeats, l->cli->err);
    if (!code && !l->out->failed && !l->out->refused) {
        state_drop(l);
        return EXIT_DONE;
    }
    loader_save(l->out);
    load_partial_add(&l->partial, buf_slice(&l->begun));
    if (l->out->failed) {
        snprintf(what, sizeof what, "load: line %" PRIu64, l->failed_line);
        code = cli_fail_advising(l->cli, what, l->out->failed, l->out->detail,
                                 l->out->done || l->partial.n
                                     ? partly_loaded(l) : NULL);
    }
    load_partial_report(&l->partial, l->cli, (enum exit_code)code);
    return step ? code : loader_report_refused(l->out, code);
}

static int load_file(struct cli *cli, struct load_args a)
{
    struct loader out = {.cli = cli, .args = &a};
    struct load l = {.cli = cli, .args = &a, .out = &out,
                     .fades = a.step && a.step->has_ttl};
    int code;

    l.columns.key = a.key;
    l.columns.value = a.value;
    l.columns.ignored = a.ignored;
    l.columns.documents = a.documents;
    l.columns.one_keyspace = cli->keyspace != NULL;
    out.input = &l.rows.in;
    snprintf(out.checkpoint.keyspace, sizeof out.checkpoint.keyspace, "%s",
             cli->keyspace ? cli->keyspace : "");
    code = file_open(&l);
    if (!code && l.rows.in.is_rdb) {
        code = rdb_load(&out);
    } else if (!code && !(code = client_open(&l))) {
        loader_start(&out);
        code = finish(&l, rows_write(&l));
    }
    load_close(&l);
    load_release_signals();
    return code;
}

int load_keyspace(struct cli *cli, const char *path, struct load_step *step)
{
    const struct load_args a = {.path = path, .keep_going = true, .step = step,
                                .window = LOAD_WINDOW_DEFAULT};

    return load_file(cli, a);
}

int cmd_load(struct cli *cli, int argc, char **argv)
{
    struct load_args a;

    return load_args_parse(cli, argc, argv, &a) ? load_file(cli, a)
                                                : EXIT_USAGE;
}
