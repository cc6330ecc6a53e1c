/* rdb_load.c - see rdb_load.h. */
#include "client/cli/dump/rdb/rdb_load.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <stdlib.h>
#include <uv.h>

#include "client/cli/dump/beside.h"
#include "client/cli/dump/document.h"
#include "client/cli/dump/hash_order.h"
#include "client/cli/dump/library_rows.h"
#include "client/cli/dump/loader/load_partial.h"
#include "client/cli/dump/rdb/rdb_check.h"
#include "client/engine/engine.h"
#include "proto/rdb/bloom.h"
#include "proto/rdb/rdb_writer.h"

enum {
    PART_BYTES = 200 << 10, /* per command, unless one element is larger */
    PART_ITEMS = 2000,
    /* Limit on unacknowledged elements. A node applies this backlog before its
     * next heartbeat, which must not be late. */
    ITEMS_OUTSTANDING = 16 * PART_ITEMS,
};

struct load {
    struct cli *cli;
    const struct load_args *args;
    struct rdb_input in;
    struct rdb_summary summary;
    struct loader *out;
    char keyspace[KEYSPACE_NAME_MAX + 1]; /* the client's current keyspace */
    bool has_default_ttl, evicts;         /* settings of that keyspace */

    struct load_write *current;
    struct rdb_writer writer;
    struct buf payload; /* scratch */
    struct hash_order order;
    unsigned items;    /* elements in all outstanding commands */
    /* The latest deadline among the current key's elements read so far, and
     * among those sent. UINT64_MAX: an element never expires. */
    uint64_t read_until, sent_until;
    struct reader filters; /* the rest of summary.filters */

    uint64_t expired, skipped, libraries;
    uint64_t bitmaps; /* strings above the cluster's value limit */
    int library_code; /* exit code of a failed library installation */
    char what[RDB_NAME_SIZE]; /* the subject of the reported failure */
};

/* Sets up the checkpoint, and reads it for --resume. Its sum covers the whole
 * file and the options that select records. */
static int checkpoint_start(struct load *l)
{
    const struct load_args *a = l->args;
    const uint64_t options[] = {a->one_database, a->database};
    struct load_checkpoint was = {0}, *now = &l->out->checkpoint;
    const char *why = NULL;

    l->out->resumable = strcmp(a->path, "-") != 0 && l->in.copy < 0;
    now->size = l->in.size;
    now->sum =
        (uint32_t)rdb_crc64(l->summary.checksum, options, sizeof options);
    if (a->resume && !load_checkpoint_read(a->path, &was))
        why = "it cannot be read";
    else if (was.rows &&
             (was.sum != now->sum || strcmp(was.keyspace, now->keyspace) != 0))
        why = "the earlier load had another file, --database or -k";
    if (was.rows)
        memcpy(now->cluster, was.cluster, sizeof was.cluster);
    if (!why &&
        !load_checkpoint_claim(now, l->out->client->routes.map->cluster))
        why = "its keys were loaded into another cluster";
    if (why)
        return loader_mismatch(l->out, why);
    l->out->done = now->rows = was.rows;
    return EXIT_DONE;
}

/* ---- commands ---- */

/* Of several failures, the first to occur is reported. */
static bool on_failure(const struct load_write *s)
{
    struct load *l = s->loader->reader;

    if (l->out->failed)
        return false;
    rdb_key_name(buf_slice(&s->key), s->rdb.database, l->what);
    return true;
}

static void on_key(const struct load_write *s, const struct load_refusal *r)
{
    char what[48];

    if (!r->status)
        return;
    snprintf(what, sizeof what, "load: database %" PRIu64, s->rdb.database);
    load_report_key(s->loader->cli, what, buf_slice(&s->key), r->status,
                    r->detail, "");
    if (s->rdb.parts > 1)
        load_partial_name(s->loader->cli, exit_code_of(r->status),
                          buf_slice(&s->key));
}

static void on_set(const struct coat_reply *r, void *user)
{
    struct load_write *s = user;

    loader_on_reply(s->loader, r->status);
    if (r->status)
        load_write_fail(s, r->status, r->detail);
    else
        load_write_unref(s);
}

static void on_run(const struct coat_reply *r, void *user)
{
    struct load_write *s = user;
    struct load *l = s->loader->reader;

    l->items -= s->rdb.items;
    s->rdb.items = 0;
    /* Ignore "no such key" if the keyspace evicts: a large key takes several
     * commands, and may be evicted between them. */
    load_write_reply(s, r,
                     s->rdb.in_chunks ? LOAD_FILTER_IS_GONE
                     : l->evicts      ? "ERR no such key"
                                      : NULL);
}

/* Handles the result of a submission. Returns true if it must be repeated. */
static bool must_retry(struct load *l, enum coat_status status)
{
    if (loader_retry(l->out, status))
        return true;
    l->current->refs++;
    if (status)
        load_write_fail(l->current, status, "");
    return false;
}

static struct coat_bytes current_key(const struct load *l)
{
    return COAT_BYTES(l->current->key.data, l->current->key.size);
}

/* Submits a command for the current key, after the previous one has completed.
 * With two outstanding, the cluster could refuse the first and execute the
 * second, and the first could not be sent again. */
static void run(struct load *l, const struct coat_bytes *words, size_t n,
                unsigned items)
{
    struct load_write *s = l->current;

    while ((s->refs > 1 || l->items + items > ITEMS_OUTSTANDING) &&
           !l->out->failed)
        uv_run(&l->out->loop, UV_RUN_ONCE);
    if (l->out->failed) {
        s->refs++;
        return;
    }
    if (s->refusal.status)
        return;
    s->rdb.items = items;
    l->items += items;
    while (must_retry(l, coat_run(l->out->client, words, n, NULL, on_run, s)))
        ;
}

static void run_on_key(struct load *l, const char *command)
{
    const struct coat_bytes words[] = {COAT_STR(command), current_key(l)};

    run(l, words, ARRAY_LEN(words), 0);
}

static void send_string(struct load *l, struct slice value)
{
    const struct coat_write with = {.deadline = l->in.file.deadline};

    while (must_retry(l, coat_set_with(l->out->client, current_key(l),
                                       COAT_BYTES(value.data, value.size),
                                       &with, NULL, on_set, l->current)))
        ;
    if (l->has_default_ttl && !with.deadline)
        run_on_key(l, "PERSIST");
}

static void send_part(struct load *l)
{
    struct load_write *s = l->current;
    unsigned items = (unsigned)l->writer.items;
    bool may_be_empty = s->rdb.parts && l->sent_until <= OPERATION_EXPIRE_MAX;
    char deadline[24] = "0", empty_at[24] = "";

    if (l->in.file.deadline)
        snprintf(deadline, sizeof deadline, "%" PRIu64, l->in.file.deadline);
    if (may_be_empty)
        snprintf(empty_at, sizeof empty_at, "%" PRIu64, l->sent_until);
    buf_clear(&l->payload);
    rdb_writer_finish(&l->writer, &l->payload);
    run(l,
        (struct coat_bytes[]){COAT_STR("RESTORE"), current_key(l),
                              COAT_STR(deadline),
                              COAT_BYTES(l->payload.data, l->payload.size),
                              COAT_STR("ABSTTL"),
                              s->rdb.parts ? COAT_STR("APPEND")
                                           : COAT_STR("REPLACE"),
                              COAT_STR("EMPTYAT"), COAT_STR(empty_at)},
        may_be_empty ? 8 : 6, items);
    s->rdb.parts++;
    l->sent_until = l->read_until;
}

static bool send_item(void *arg, const struct rdb_item *item)
{
    struct load *l = arg;
    struct rdb_writer *w = &l->writer;

    /* Write a string with SET, which is cheaper than RESTORE. The exception is
     * a small one that would then need a PERSIST to undo the default TTL. */
    if (w->type == RDB_STRING && (!l->has_default_ttl || l->in.file.deadline ||
                                  item->value.size > PART_BYTES)) {
        send_string(l, item->value);
        l->current->is_key = true;
        return true;
    }
    if (w->items == PART_ITEMS ||
        (w->items &&
         w->bytes + item->name.size + item->value.size > PART_BYTES))
        send_part(l);
    rdb_writer_add(w, item);
    l->read_until = w->type == RDB_HASH && item->time
                        ? MAX_OF(l->read_until, item->time)
                        : UINT64_MAX;
    return loader_running(l->out);
}

/* Sends buffered elements, each encoded as u64 time | u32 size | name | u32
 * size | value. */
static bool send_elements(void *arg, struct slice elements)
{
    struct reader in = reader_of(elements);

    while (reader_left(&in)) {
        struct rdb_item item = {.time = reader_u64(&in)};

        item.name = reader_bytes(&in, reader_u32(&in));
        item.value = reader_bytes(&in, reader_u32(&in));
        if (in.failed || !send_item(arg, &item))
            return false;
    }
    return true;
}

static bool send_held(struct load *l)
{
    if (hash_order_drain(&l->order, send_elements, l))
        return true;
    if (loader_running(l->out))
        load_write_fail(l->current, COAT_IO_ERROR, HASH_ORDER_READ_ERROR);
    return false;
}

/* Sends one element, or buffers it if it belongs to a large hash or set, which
 * loads faster in hash order. A sorted set is already in its best order, by
 * score. */
static bool take_item(void *arg, const struct rdb_item *item)
{
    struct load *l = arg;
    struct buf *b = &l->payload;

    if (l->current->rdb.parts &&
        (l->writer.type == RDB_HASH || l->writer.type == RDB_SET))
        hash_order_sent(&l->order, item->name.size + item->value.size,
                        buf_slice(&l->current->key), l->out->client,
                        &l->out->loop);
    if (!hash_order_started(&l->order) ||
        item->name.size + item->value.size > VALUE_BYTES_MAX)
        return send_item(l, item);
    buf_clear(b);
    buf_u64(b, item->time);
    buf_u32(b, (uint32_t)item->name.size);
    buf_append(b, item->name.data, item->name.size);
    buf_u32(b, (uint32_t)item->value.size);
    buf_append(b, item->value.data, item->value.size);
    return hash_order_add(&l->order, item->name, buf_slice(b)) || send_held(l);
}

static bool take_document(void *arg, const struct rdb_item *item)
{
    struct load *l = arg;
    struct rdb_item part = *item;

    if (item->value.size > DOCUMENT_HEAD_BYTES) {
        part.value.size = DOCUMENT_HEAD_BYTES;
        rdb_writer_start(&l->writer, RDB_STRING);
        rdb_writer_add(&l->writer, &part);
        l->read_until = UINT64_MAX;
        send_part(l);
        rdb_writer_start(&l->writer, RDB_JSON);
        part.value = slice_of(item->value.data + DOCUMENT_HEAD_BYTES,
                              item->value.size - DOCUMENT_HEAD_BYTES);
    }
    rdb_writer_add(&l->writer, &part);
    return true;
}

/* Runs "command key number", followed by `bytes` unless that is empty. */
static void run_numbered(struct load *l, const char *command, int64_t number,
                         struct slice bytes)
{
    char text[24];

    snprintf(text, sizeof text, "%" PRId64, number);
    run(l,
        (struct coat_bytes[]){COAT_STR(command), current_key(l), COAT_STR(text),
                              COAT_BYTES(bytes.data, bytes.size)},
        bytes.size ? 4 : 3, 0);
    l->current->rdb.parts++;
}

/* Creates the current filter if the first pass has kept its header. */
static void begin_filter(struct load *l)
{
    const struct rdb_file *f = &l->in.file;
    struct reader *r = &l->filters;
    struct slice header = {0};

    while (reader_left(r) && get_u64(r->at) <= f->offset) {
        l->current->rdb.in_chunks = reader_u64(r) == f->offset;
        header = reader_bytes(r, reader_u32(r));
    }
    if (!l->current->rdb.in_chunks)
        return;
    run_on_key(l, "DEL");
    run_numbered(l, "BF.LOADCHUNK", BLOOM_HEADER_ITERATOR, header);
    if (f->deadline)
        run_numbered(l, "PEXPIREAT", (int64_t)f->deadline, slice_str(""));
    else
        run_on_key(l, "PERSIST");
}

static bool is_zero(struct slice v)
{
    return !v.data[0] && !memcmp(v.data, v.data + 1, v.size - 1);
}

static bool take_filter_item(void *arg, const struct rdb_item *item)
{
    struct load *l = arg;
    struct slice v = item->value;

    if (item->kind == RDB_ITEM_ELEMENT && !item->count)
        begin_filter(l);
    if (!l->current->rdb.in_chunks && l->writer.bytes > RDB_SMALL_FILTER_BYTES)
        l->in.file.parser.unsupported = "the first pass has refused it";
    else if (!l->current->rdb.in_chunks)
        rdb_writer_add(&l->writer, item);
    else if (item->kind == RDB_ITEM_FILTER)
        l->current->is_key = true;
    else if (!is_zero(v))
        run_numbered(l, "BF.LOADCHUNK", bloom_iterator(item->count, v.size), v);
    return loader_running(l->out);
}

/* Writes a long string as a sparse one, which no value limit applies to. Its
 * deadline comes last, or SETRANGE could re-create it after it has expired.
 * Until then it has a later one, as a resumed load skips expired records. */
static bool take_string(void *arg, const struct rdb_item *item)
{
    struct load *l = arg;
    const struct cluster_map *map = l->out->client->routes.map;
    const uint64_t deadline = l->in.file.deadline, margin_ms = 3600000;

    if (!item->length)
        return send_item(l, item);
    if (!item->count) {
        run_on_key(l, "DEL");
        run_numbered(l, "SETBIT", (int64_t)item->length * 8 - 1,
                     slice_str("0"));
        if (deadline && deadline <= INT64_MAX / 2)
            run_numbered(l, "PEXPIREAT", (int64_t)(deadline + margin_ms),
                         slice_str(""));
        else
            run_on_key(l, "PERSIST");
    }
    if (!is_zero(item->value))
        run_numbered(l, "SETRANGE", (int64_t)item->count, item->value);
    if (item->count + item->value.size == item->length) {
        if (deadline)
            run_numbered(l, "PEXPIREAT", (int64_t)deadline, slice_str(""));
        l->current->is_key = true;
        l->bitmaps += item->length > value_limit_peak(map->value_limit);
    }
    return loader_running(l->out);
}

/* ---- keyspaces ---- */

static void on_created(const struct coat_reply *r, void *user)
{
    struct load *l = user;

    loader_on_reply(l->out, r->status);
    if (r->status && r->status != COAT_EXISTS) {
        l->out->failed = r->status;
        snprintf(l->out->detail, sizeof l->out->detail, "%s", r->detail);
    }
}

static const struct map_keyspace *keyspace_named(const struct load *l,
                                                 const char *name)
{
    return map_keyspace_named(l->out->client->routes.map, slice_str(name));
}

/* Creates the missing keyspaces db1 to db15, with the settings that a Redis
 * client's first write would give them. */
static void create_keyspaces(struct load *l)
{
    const struct coat_keyspace settings = {.set = COAT_KEYSPACE_TOGETHER};

    for (unsigned database = 1;
         database < RDB_INPUT_DATABASES && !l->out->failed; database++) {
        char room[KEYSPACE_NAME_MAX + 1];
        const char *name = rdb_input_keyspace(&l->in, database, room);

        if (!(l->summary.databases >> database & 1) || keyspace_named(l, name))
            continue;
        snprintf(l->what, sizeof l->what, "creating the keyspace %s", name);
        l->out->failed = coat_keyspace_create(l->out->client, name, &settings,
                                              NULL, on_created, l);
        loader_drain(l->out);
    }
}

static void enter_database(struct load *l, uint64_t database)
{
    char room[KEYSPACE_NAME_MAX + 1];
    const char *name = rdb_input_keyspace(&l->in, database, room);
    const struct map_keyspace *k;

    if (!strcmp(name, l->keyspace))
        return;
    loader_drain(l->out);
    snprintf(l->keyspace, sizeof l->keyspace, "%s", name);
    map_fetch_keyspace(l->out->client, strcmp(name, "default") ? name : "");
    k = keyspace_named(l, name);
    l->has_default_ttl = k && k->default_ttl_ms;
    l->evicts = k && k->evict;
}

/* ---- records ---- */

/* Returns false if the load must stop; the key may then be incomplete. */
static bool write_key(struct load *l)
{
    const struct rdb_file *f = &l->in.file;
    struct load_write *s = l->current;
    rdb_visit *take = f->type == RDB_JSON     ? take_document
                      : f->type == RDB_BLOOM  ? take_filter_item
                      : f->type == RDB_STRING ? take_string
                                              : take_item;

    if (l->in.expired || f->unsupported) {
        ++*(l->in.expired ? &l->expired : &l->skipped);
        return rdb_input_value(&l->in, NULL, NULL);
    }
    enter_database(l, f->database);
    buf_append(&s->key, f->text.data, f->text.size);
    rdb_writer_start(&l->writer, f->type);
    l->read_until = 0;
    if (!rdb_input_value(&l->in, take, l) || (!f->unsupported && !send_held(l)))
        return false;
    hash_order_release(&l->order);
    if (f->unsupported) {
        l->skipped++;
        if (s->rdb.parts)
            run_on_key(l, "DEL");
    } else if (l->writer.items) {
        send_part(l);
        s->is_key = true;
    }
    return true;
}

static bool write_library(struct load *l)
{
    char what[64];

    snprintf(what, sizeof what, "load: the function library at offset %" PRIu64,
             l->in.file.offset);
    l->library_code =
        library_install(l->cli, buf_slice(&l->in.file.text), what);
    l->libraries += !l->library_code;
    return !l->library_code;
}

static bool write_record(struct load *l)
{
    const struct rdb_file *f = &l->in.file;

    if (!loader_await_room(l->out))
        return false;
    l->current = loader_begin(l->out);
    l->current->rdb.database = f->database;
    if (f->kind != RDB_RECORD_KEY && f->unsupported)
        l->skipped++;
    else if (!(f->kind == RDB_RECORD_KEY ? write_key : write_library)(l))
        return false;
    load_write_unref(l->current);
    return true;
}

/* Processes replies and updates the progress while the file is read. */
static bool before_read(void *arg, int fd UNUSED)
{
    struct load *l = arg;

    uv_run(&l->out->loop, UV_RUN_NOWAIT);
    progress_at(&l->out->progress, l->out->keys, l->in.text->offset,
                l->in.size);
    return loader_running(l->out);
}

static void write_records(struct load *l)
{
    l->filters = reader_of(buf_slice(&l->summary.filters));
    l->in.text->await = before_read;
    l->in.text->arg = l;
    while (loader_running(l->out) && rdb_input_next(&l->in)) {
        if (l->out->count < l->out->done) {
            l->out->count++;
            if (l->in.in_key && !rdb_input_value(&l->in, NULL, NULL))
                break;
        } else if (!write_record(l)) {
            break;
        }
        if (l->out->count % 256 == 0)
            (void)before_read(l, -1);
        loader_save_if_due(l->out);
    }
    l->in.text->await = NULL;
    loader_drain(l->out);
}

/* ---- running a load ---- */

/* Returns true if the load failed because the keyspace of -k does not exist. No
 * key was written then, so there is nothing to resume. */
static bool keyspace_is_missing(const struct load *l)
{
    return l->cli->keyspace && l->out->failed == COAT_NO_KEYSPACE;
}

static void report_incomplete(const struct load *l, enum exit_code code)
{
    char name[RDB_NAME_SIZE];

    for (uint64_t i = l->out->done; i < l->out->count; i++) {
        const struct load_write *s = &l->out->ring[i % l->out->window];

        if (!s->refs || s->rdb.parts <= s->is_key)
            continue;
        rdb_key_name(buf_slice(&s->key), s->rdb.database, name);
        (void)cli_error(l->cli, code, "load: the %s may be incomplete, and its "
                        "old content may be lost: load it again", name);
    }
}

static int report_stop(struct load *l)
{
    const char *advice =
        l->out->resumable ? "some keys may be written: continue with --resume"
                          : "some keys may be written: load the input again";
    char what[RDB_NAME_SIZE + 8];
    int code;

    if (l->library_code)
        return l->library_code;
    if (keyspace_is_missing(l)) {
        snprintf(what, sizeof what, "load: keyspace %s", l->cli->keyspace);
        return cli_fail_advising(l->cli, what, l->out->failed, l->out->detail,
                                 "create it with `coatcheck keyspace create`, "
                                 "or omit -k");
    }
    if (l->out->failed) {
        snprintf(what, sizeof what, "load: %s", l->what);
        return cli_fail_advising(l->cli, what, l->out->failed, l->out->detail,
                                 l->out->count ? advice : NULL);
    }
    if (load_interrupted())
        return cli_error(l->cli, EXIT_UNKNOWN, "load: interrupted; %s", advice);
    code = rdb_input_result(&l->in, "some keys may be written");
    if (!code && l->in.file.checksum != l->summary.checksum)
        code = cli_error(l->cli, EXIT_USAGE, "load: %s changed while it was "
                         "being loaded: load it again", l->args->path);
    return code;
}

static int write_all(struct load *l)
{
    int code;

    loader_start(l->out);
    loader_save(l->out); /* leave a checkpoint even if the load is killed */
    if (!l->cli->keyspace)
        create_keyspaces(l);
    write_records(l);
    progress_end(&l->out->progress, l->out->keys);
    if (l->libraries)
        fprintf(l->cli->err, "coatcheck: load: %" PRIu64 " function %s "
                "loaded\n", l->libraries,
                l->libraries == 1 ? "library was" : "libraries were");
    if (l->expired)
        fprintf(l->cli->err, "coatcheck: load: %" PRIu64 " keys had expired "
                "and were not written\n", l->expired);
    if (l->bitmaps)
        fprintf(l->cli->err, "coatcheck: load: %" PRIu64 " strings are longer "
                "than `coatcheck value-limit`: bit commands and GETRANGE can "
                "read them, but GET cannot\n", l->bitmaps);
    if (l->skipped)
        fprintf(l->cli->err, "coatcheck: load: %" PRIu64 " unsupported records "
                "were skipped\n", l->skipped);
    code = loader_report_refused(l->out, report_stop(l));
    if (code && !keyspace_is_missing(l)) {
        loader_save(l->out);
        report_incomplete(l, (enum exit_code)code);
    } else if (l->out->resumable) {
        beside_drop(l->args->path, "loaded");
    }
    return code;
}

static int connect_client(struct load *l)
{
    struct loader *out = l->out;
    int code = loader_connect(out, l->args->rdb_window);

    if (code)
        return code;
    out->reader = l;
    out->on_failure = on_failure;
    out->on_key = on_key;
    code = loader_await_map(out);
    out->client->settings.fail_fast = false;
    return code;
}

/* Verifies the file again if the cluster's value limit is too low for some
 * keys. The first check ran before connecting, and allowed them. */
static int check_for_cluster(struct load *l)
{
    const struct cluster_map *map = l->out->client->routes.map;
    int code;

    if (map->value_limit.steps >= l->summary.steps)
        return EXIT_DONE;
    l->in.steps = map->value_limit.steps;
    code = rdb_check(&l->in, &l->summary);
    return code ? code : rdb_input_rewind(&l->in);
}

static int second_pass(struct load *l)
{
    int code = rdb_input_rewind(&l->in);

    if (!code)
        code = connect_client(l);
    if (!code)
        code = check_for_cluster(l);
    if (!code)
        code = checkpoint_start(l);
    if (!code)
        code = write_all(l);
    rdb_writer_release(&l->writer);
    buf_release(&l->payload);
    hash_order_release(&l->order);
    return code;
}

bool rdb_is_cut_short(const char *path, const struct text_in *text)
{
    struct slice bytes = text_in_text(text);

    return text->ended && rdb_file_may_start_with(bytes) &&
           (bytes.size >= strlen("REDI") || !fnmatch("*.rdb", path, 0) ||
            !fnmatch("*.rdb.gz", path, 0));
}

int rdb_load(struct loader *out)
{
    struct cli *cli = out->cli;
    const struct load_args *args = out->args;
    struct load l = {.cli = cli, .args = args, .out = out};
    int code;

    if (args->key || args->value || args->encoding)
        return cli_error(cli, EXIT_USAGE, "load: --key, --value and --encoding "
                                          "do not apply to an RDB file");
    code = rdb_input_open(&l.in, cli, args, out->input);
    if (!code)
        code = rdb_check(&l.in, &l.summary);
    if (!code && !args->dry_run)
        code = second_pass(&l);
    rdb_input_close(&l.in);
    buf_release(&l.summary.filters);
    return code;
}
