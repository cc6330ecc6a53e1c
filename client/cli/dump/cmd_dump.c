/* cmd_dump.c - the command dump: keys as JSON lines, in key order, or as an RDB
 * file (rdb/rdb_dump.h).
 *
 * A dump takes its file's place when it is whole (atomic_file.h). For --resume
 * a file beside it remembers how many bytes of it are good, a cursor, and which
 * keyspace that is in; what was written behind them is cut off:
 *
 *   part SIZE KEYS CURSOR [KEYSPACE]
 *   of CLUSTER [KEYSPACE-ID]
 *   [level FEATURE-LEVEL]      (only from 0.5.0; ignored)
 *   [snapshot NAME]
 *
 * Earlier releases did not write the later lines. */
#include <argp.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/admin/current_map.h"
#include "client/cli/dump/beside.h"
#include "client/cli/dump/collection_types.h"
#include "client/cli/dump/dump_scan.h"
#include "client/cli/dump/jsonl.h"
#include "client/cli/dump/keyspace_rows.h"
#include "client/cli/dump/library_rows.h"
#include "client/cli/dump/rdb/rdb_dump.h"
#include "client/cli/dump/transfer.h"
#include "client/cli/file/atomic_file.h"
#include "client/cli/kv/keys.h"
#include "client/cli/kv/range_options.h"
#include "client/cli/operands.h"
#include "client/cli/options.h"
#include "client/cli/progress.h"
#include "client/cli/report.h"
#include "client/cli/rescue/rescue.h"
#include "client/cli/storage/storage.h"
#include "client/engine/engine.h"
#include "client/session.h"
#include "proto/op/keyspace.h"

enum { SAVE_EVERY = 50000 };

/* Ends the output of a failed dump, whose exit code a pipeline may hide. It
 * lacks a value and a brace, so every reader of JSON fails, and gets no key. */
#define UNFINISHED_ROW "{\"the dump failed, and is incomplete\"\n"

struct dump_args {
    struct range_options range;
    const char *path;
    bool resume, all;
    struct rdb_dump_options rdb;
    struct restore_options backup;
};

static const struct option_row rows[] = {
    {"resume", NULL, OPTION_FLAG(dump_args, resume),
     "Continue an earlier dump of the same keys to this file (the position is "
     "kept in FILE.dumped)"},
    {"all-keyspaces", NULL, OPTION_FLAG(dump_args, all),
     "Dump all keyspaces with their settings, and the function libraries, so "
     "that load recreates them"},
    {"backup", "LOCATION", OPTION_TEXT(dump_args, backup.location),
     "Read this backup or archive through a temporary node, instead of a "
     "cluster"},
    {"at", "TIME", OPTION_TEXT(dump_args, backup.at),
     "With --backup, read an archive's last restore point at or before TIME "
     "(default: latest)"},
    {"timeline", "NAME", OPTION_TEXT(dump_args, backup.timeline),
     "With --backup, use this timeline of the archive"},
    {"rdb", "SERVER", OPTION_TEXT(dump_args, rdb.server),
     "Write an RDB file for this server: " RDB_TARGET_FORM ". It has databases "
     "0 to 15 and the function libraries, or only the keyspace of -k",
     .group = 1},
    {"database", "N",
     OPTION_NUMBER(dump_args, rdb.database, parse_u64, 0, 15),
     "With --rdb, write the keyspace of -k as database N (default: its own "
     "number, or 0)", .group = 1},
    {"dry-run", NULL, OPTION_FLAG(dump_args, rdb.dry_run),
     "With --rdb, count the keys and list what the server cannot represent. "
     "Needs no FILE", .group = 1},
    {"skip-unsupported", NULL, OPTION_FLAG(dump_args, rdb.skip_unsupported),
     "With --rdb, leave out what the server cannot represent, instead of "
     "writing nothing", .group = 1},
    {0},
};
OPTIONS_FOR_ARGP(options, rows)

static const struct argp_child children[] = {
    {&range_argp, 0, "Which keys:", 5},
    {&cli_common_argp, 0, CLI_COMMON_TITLE, 10},
    {0},
};

static void check_args(struct dump_args *a, struct argp_state *state)
{
    struct rdb_dump_options *o = &a->rdb;

    if (o->server && !rdb_target_parse(o->server, &o->target))
        argp_error(state, "--rdb takes " RDB_TARGET_FORM ", not '%.80s'; add "
                   "+json, or for Redis +bloom, if it has that module",
                   o->server);
    if (!o->server && (o->dry_run || o->skip_unsupported ||
                       o->database != RDB_DUMP_ANY_DATABASE))
        argp_error(state, "--database, --dry-run and --skip-unsupported "
                          "require --rdb SERVER");
    if (a->resume && (o->server || a->backup.location))
        argp_error(state, "--resume does not work with --rdb or --backup");
    if (!a->backup.location && (a->backup.at || a->backup.timeline))
        argp_error(state, "--at and --timeline require --backup LOCATION");
}

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct dump_args *a = state->input;

    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &a->range;
        a->rdb.database = RDB_DUMP_ANY_DATABASE;
        return 0;
    default:
        if (key == ARGP_KEY_END)
            check_args(a, state);
        if (a->rdb.dry_run && !a->path &&
            (key == ARGP_KEY_NO_ARGS || key == ARGP_KEY_END))
            return 0;
        if (options_take(rows, a, key, arg, state) == 0)
            return 0;
        return operands_file(key, arg, state, "output", a->resume, &a->path);
    }
}

static const struct argp argp = {
    options, take, "FILE|-",
    "Write all keys, or some, as JSON lines that load reads: "
    "{\"key\":\"k\",\"value\":\"v\"}, in key order; with deadline_ms if the "
    "key expires. Hashes, lists and the other collections have a type and "
    "elements instead of a value. With --rdb, write a file for Redis or Valkey "
    "instead. FILE is replaced only when the dump is complete.\v"
    "If a keyspace other than default has any of these keys, -k or "
    "--all-keyspaces is required. "
    "A dump shows all keys at one moment, while clients keep writing. It does "
    "not with --stale. After a minute, --resume needs --stale.",
    children, NULL, NULL};

/* Where keys come from. A name does not say that: it may be given again. */
struct source {
    char cluster[2 * ID_BYTES + 1]; /* empty: not known */
    char id[16];                    /* of the keyspace; the same */
};

struct dump {
    struct cli *cli;
    const struct dump_args *args;
    struct keys keys;
    struct dump_snapshot snapshot;
    int code;             /* a collection could not be written */
    struct atomic_file file;
    FILE *out;
    struct dump_space *spaces; /* of --all-keyspaces */
    unsigned n_spaces;
    const char *keyspace; /* the one under way; NULL: not said */
    struct source source; /* ... as its scan began */
    struct source saved;  /* ... as FILE.dumped has it */
    char *state;          /* FILE.dumped, as --resume has read it */
    char *earlier;        /* the name of its snapshot, or NULL */
    char *cursor;         /* where it begins; NULL: at the first key */
    char *begun;          /* ... of this one of all keyspaces; or NULL */
    long long size;       /* of what was written before, */
    bool in_place;        /* ... by an earlier release, which knew no part */
    uint64_t count, began_at;
    uint8_t steps;        /* the value limit that its rows need */
    struct progress progress;
};

/* By the session's map. `space` NULL: the keyspace of -k. */
static struct source source_of(const struct dump *d,
                               const struct dump_space *space)
{
    const struct coat_client *c = session_client(d->keys.session);
    const struct map_keyspace *k;
    struct source s = {0};

    if (!c->routes.map)
        return s;
    id_format(c->routes.map->cluster, s.cluster);
    k = map_keyspace_named(c->routes.map, slice_str(c->settings.keyspace));
    if (space || k)
        snprintf(s.id, sizeof s.id, "%u", space ? space->settings.id : k->id);
    return s;
}

/* Is it what the dump that goes on has read? */
static bool is_as_saved(const struct dump *d, const struct dump_space *space)
{
    const struct source now = source_of(d, space), *was = &d->saved;

    return (!was->cluster[0] || !strcmp(was->cluster, now.cluster)) &&
           (!was->id[0] || !strcmp(was->id, now.id));
}

static void state_save(struct dump *d, const struct dump_scan *scan)
{
    const char *name = d->snapshot.name;
    char *cursor;

    /* fflush() succeeds when there is nothing left to write, also after an
     * error: what it did not take is lost. */
    if (d->out == d->cli->out || ferror(d->out) || fflush(d->out) ||
        atomic_file_is_given(d->args->path) || d->args->backup.location)
        return;
    if (!(cursor = dump_scan_cursor(scan)))
        return;
    if (name)
        d->snapshot.views->keep = true;
    beside_write(d->args->path, "dumped",
                 "part %lld %" PRIu64 " %s%s%s\nof %s %s\n%s%s%s",
                 (long long)ftello(d->out), d->began_at + d->count,
                 cursor, d->keyspace ? " " : "",
                 d->keyspace ? d->keyspace : "", d->source.cluster,
                 d->source.id, name ? "snapshot " : "", name ? name : "",
                 name ? "\n" : "");
    free(cursor);
}

static int misfit(const struct dump *d)
{
    return cli_error(d->cli, EXIT_USAGE,
                     "dump: %s.dumped does not match %s, or is from a dump of "
                     "other keys: delete it to start again",
                     d->args->path, d->args->path);
}

static int unwritten(const struct dump *d, int code)
{
    if (errno == EEXIST)
        return cli_error(d->cli, code, "dump: the .part file of %s exists and "
                         "cannot be written: delete it, or choose another file",
                         d->args->path);
    return cli_error(d->cli, code, "dump: cannot write %s: %s", d->args->path,
                     strerror(errno));
}

static int in_use(const struct dump *d)
{
    return cli_error(d->cli, EXIT_REFUSED, "dump: another dump is being "
                     "written to %s: wait for it, or choose another file",
                     d->args->path);
}

static int outdated(const struct dump *d)
{
    return cli_error(d->cli, EXIT_REFUSED, "dump: another dump has written to "
                     "%s in the meantime: run the command again, or choose "
                     "another file",
                     d->args->path);
}

/* Gives what FILE.dumped says; NULL with ENOENT: there is none. */
static char *state_read(const struct dump *d)
{
    FILE *f = beside_open(d->args->path, "dumped");
    char *line = NULL;
    size_t size = 0;

    if (!f)
        return NULL;
    if (getdelim(&line, &size, 0, f) < 0) {
        free(line);
        line = xstrdup("");
    }
    fclose(f);
    return line;
}

/* Where an earlier dump ended. */
static int state_load(struct dump *d)
{
    char *first, *second, *third;
    int n;

    d->state = state_read(d);
    if (!d->state) /* nothing yet: from the beginning */
        return errno == ENOENT ? EXIT_DONE : misfit(d);
    d->in_place = strncmp(d->state, "part", 4) != 0;
    first = xstrdup(d->state);
    third = strstr(first, "\nsnapshot ");
    if (third) {
        (void)sscanf(third, " snapshot %ms", &d->earlier);
        *third = 0;
    }
    third = strstr(first, "\nlevel ");
    if (third)
        *third = 0;
    second = strchr(first, '\n');
    if (second) {
        *second++ = 0;
        (void)sscanf(second, "of %32s %15s", d->saved.cluster, d->saved.id);
    }
    n = sscanf(first + (d->in_place ? 0 : 4), "%lld %" SCNu64 " %ms %ms",
               &d->size, &d->began_at, &d->cursor, &d->begun);
    free(first);
    return n == 3 + d->args->all ? EXIT_DONE : misfit(d);
}

/* The file is locked only when the cluster has answered: another dump may have
 * been in it until then. */
static bool state_holds(void *user)
{
    const struct dump *d = user;
    char *now = state_read(d);
    bool same = now && !strcmp(now, d->state);

    free(now);
    return same;
}

/* Nothing to write: a file that is there may be the only copy of what was. */
static int nothing(struct dump *d)
{
    struct stat st;

    if (d->cursor || !strcmp(d->args->path, "-") ||
        stat(d->args->path, &st) || !st.st_size ||
        atomic_file_is_given(d->args->path))
        return EXIT_DONE;
    return cli_error(d->cli, EXIT_NOT_FOUND,
                     "dump: there are no keys; %s is unchanged",
                     d->args->path);
}

static int file_open(struct dump *d)
{
    if (!strcmp(d->args->path, "-")) {
        d->out = d->cli->out;
    } else if (d->cursor) {
        const struct part_place at = {d->size, d->in_place, state_holds, d};
        if (!atomic_file_resume(&d->file, d->args->path, at))
            return errno == EWOULDBLOCK ? in_use(d)
                   : errno == ESTALE    ? outdated(d)
                                        : misfit(d);
        d->out = d->file.f;
    } else {
        if (!atomic_file_new(&d->file, d->args->path))
            return errno == EWOULDBLOCK ? in_use(d) : unwritten(d, EXIT_USAGE);
        d->out = d->file.f;
        /* Of another dump: --resume shall not go on there. */
        beside_drop(d->args->path, "dumped");
    }
    progress_begin(&d->progress, d->cli->err, d->cli->err_is_terminal, "keys");
    return EXIT_DONE;
}

/* May keys that are loaded into the keyspace under way get a default ttl? */
static bool fades(const struct dump *d)
{
    const struct cluster_map *map = session_client(d->keys.session)->routes.map;
    const char *name = d->keyspace ? d->keyspace : d->cli->keyspace;
    const struct map_keyspace *k =
        map ? map_keyspace_named(map, slice_str(name ? name : "default"))
            : NULL;

    return !k || k->default_ttl_ms;
}

/* `rv`, `e` and `type`: what the scan gave first. */
static enum coat_status entries_write(struct dump *d, struct dump_scan *scan,
                                      enum coat_status rv, struct coat_entry e,
                                      const char *type)
{
    bool named = d->keyspace && strcmp(d->keyspace, "default") != 0;
    bool persist = fades(d);

    for (; !rv && !ferror(d->out); rv = dump_scan_next(scan, &e, &type)) {
        const struct collection_dump c = {
            named ? d->keyspace : NULL, type, slice_of(e.key.data, e.key.size),
            e.deadline, .version = e.version, .persist = persist,
            .steps = &d->steps};

        d->steps = MAX_OF(d->steps, steps_of_size(e.value.size));
        if (strcmp(type, "string") != 0)
            d->code = dump_scan_read(scan, c, d->out);
        else
            jsonl_write(d->out, c.keyspace, c.key,
                        slice_of(e.value.data, e.value.size), e.deadline,
                        persist);
        if (d->code)
            return COAT_OK; /* the cursor is behind what is not written */
        d->count++;
        if (d->count % SAVE_EVERY == 0)
            state_save(d, scan);
        progress_at(&d->progress, d->count, 0, 0);
    }
    if (rv != COAT_NOT_FOUND)
        state_save(d, scan);
    return rv;
}

static void space_write(struct dump *d, const struct dump_space *s)
{
    keyspace_row_write(d->out, s->name, &s->settings, s->stream_ms);
}

/* Begin the file, with the keyspaces before `end`: nothing was in them. */
static int spaces_begin(struct dump *d, const struct dump_space *end)
{
    bool new = !d->cursor;
    int code = file_open(d);

    for (const struct dump_space *s = d->spaces; !code && new && s < end; s++)
        space_write(d, s);
    return code;
}

/* The keys of one keyspace; `space` NULL: the one of -k, without its settings.
 * Until the first one is there the file is as it was: another dump may be in
 * it, and the cluster not there. */
static int space_dump(struct dump *d, const struct dump_space *space)
{
    struct coat_scan_options o = range_scan(&d->args->range);
    struct dump_scan *scan =
        dump_scan_new(&d->keys, &d->snapshot, space ? space->name : NULL);
    struct coat_entry first = {0};
    const char *type = NULL;
    enum coat_status rv;
    bool goes_on = d->cursor != NULL;
    int code = EXIT_DONE;

    d->keyspace = space ? space->name : NULL;
    o.cursor = d->cursor;
    rv = dump_scan_range(scan, o, ~0u);
    if (!rv)
        rv = dump_scan_next(scan, &first, &type);
    d->source = source_of(d, space);
    if (!d->out && !space && rv == COAT_NOT_FOUND)
        code = nothing(d);
    if (!d->out && !code &&
        (!rv || (rv == COAT_NOT_FOUND && (!space || goes_on))))
        code = spaces_begin(d, space);
    if (!code && d->out) {
        if (space && !goes_on)
            space_write(d, space);
        rv = entries_write(d, scan, rv, first, type);
        code = d->code;
    }
    if (!code && rv == COAT_BAD_CURSOR)
        code = misfit(d);
    else if (!code && rv && rv != COAT_NOT_FOUND)
        code = dump_scan_fail(scan, rv);
    dump_scan_free(scan);
    free(d->cursor);
    d->cursor = NULL;
    return code;
}

static void space_add(const char *name, const struct coat_keyspace *k,
                      void *user)
{
    struct dump *d = user;
    const struct map_keyspace *row =
        map_keyspace_find(session_client(d->keys.session)->routes.map, k->id);

    if (k->dropping)
        return;
    d->spaces = xrealloc(d->spaces, (d->n_spaces + 1) * sizeof *d->spaces);
    snprintf(d->spaces[d->n_spaces].name, sizeof d->spaces->name, "%s", name);
    d->spaces[d->n_spaces].stream_ms = row ? row->stream_ms : 0;
    d->spaces[d->n_spaces++].settings = *k;
}

/* As the session's map has them, after one node has told its own. */
static int spaces_list(struct dump *d)
{
    enum coat_status rv;

    d->n_spaces = 0;
    rv = coat_keyspaces_wait(d->keys.session, space_add, d);
    return rv ? cli_fail(d->cli, "dump", rv,
                         coat_session_detail(d->keys.session))
              : EXIT_DONE;
}

/* That node may be cut off, and not know the last keyspace. */
static int spaces_confirm(struct dump *d)
{
    struct coat_client *c = session_client(d->keys.session);
    struct cluster_map *map = current_map_await(d->cli, c->routes.map);

    if (!map && !current_map_is_supported(c->routes.map))
        return EXIT_DONE;
    if (!map)
        return cli_error(d->cli, EXIT_UNAVAILABLE, "dump: the meta group did "
                         "not confirm the list of keyspaces: see `coatcheck "
                         "status`, or dump a single keyspace with -k");
    return map_fetch_offer(c, map) ? spaces_list(d) : EXIT_DONE;
}

/* `first` is the keyspace where a dump of all begins; NULL: only that of -k. */
static int snapshot_open(struct dump *d, const struct dump_space *first)
{
    struct coat_scan_options o = range_scan(&d->args->range);

    o.keyspace = first ? first->name : NULL;
    o.cursor = d->cursor;
    return dump_snapshot_open(&d->snapshot, &d->keys, &o, first, d->earlier);
}

static int spaces_dump(struct dump *d)
{
    struct buf libraries = {0};
    unsigned i = 0;
    int code = spaces_list(d);

    if (!code)
        code = spaces_confirm(d);
    while (!code && d->begun && i < d->n_spaces &&
           strcmp(d->spaces[i].name, d->begun) != 0)
        i++;
    if (!code && (i == d->n_spaces || !is_as_saved(d, &d->spaces[i])))
        return misfit(d); /* the one that it was in has gone */
    if (!code)
        code = snapshot_open(d, &d->spaces[i]);
    for (; !code && i < d->n_spaces && !(d->out && ferror(d->out)); i++)
        code = space_dump(d, &d->spaces[i]);
    if (!code)
        code = library_rows_fetch(&d->keys, &libraries);
    if (!code && !d->out && !libraries.size)
        code = nothing(d);
    if (!code && !d->out)
        code = spaces_begin(d, d->spaces + d->n_spaces);
    if (!code && libraries.size) /* file_end() reports errors */
        (void)fwrite(libraries.data, 1, libraries.size, d->out);
    buf_release(&libraries);
    return code;
}

/* The keyspace of -k. It goes on also while the meta group has no leader: then
 * by the map that there is. "default" is never dropped. */
static int one_dump(struct dump *d)
{
    struct coat_client *c = session_client(d->keys.session);
    int code = d->saved.cluster[0] ? spaces_list(d) : EXIT_DONE;

    if (code)
        return code;
    d->n_spaces = 0; /* the file gets no settings */
    if (d->saved.id[0] && strcmp(d->saved.id, "0") != 0) {
        struct cluster_map *map = current_map_await(d->cli, c->routes.map);
        if (map)
            (void)map_fetch_offer(c, map);
    }
    code = is_as_saved(d, NULL) ? snapshot_open(d, NULL) : misfit(d);
    return code ? code : space_dump(d, NULL);
}

/* Returns NOT_FOUND if the keyspace has none of the selected keys. */
static enum coat_status space_probe(struct dump *d, const char *name)
{
    struct coat_scan_options o = range_scan(&d->args->range);
    struct coat_scan *scan = NULL;
    struct coat_entry first;
    enum coat_status rv;

    o.keyspace = name;
    o.flags = COAT_KEYS_ONLY;
    o.limit = 1;
    rv = coat_scan_open(d->keys.session, &o, &scan);
    if (!rv)
        rv = coat_scan_next(scan, &first);
    coat_scan_close(scan);
    return rv == COAT_NO_KEYSPACE ? COAT_NOT_FOUND : rv;
}

/* Without -k, a user may take the file for all data. So this dumps "default"
 * only if no other keyspace has any of the selected keys. */
static int default_dump(struct dump *d)
{
    struct coat_client *c = session_client(d->keys.session);
    /* Unlike a listing, a scan fails at once if no node can be reached. */
    const enum coat_status first =
        c->routes.map ? COAT_OK : space_probe(d, "default");
    int code = c->routes.map ? spaces_list(d)
                             : cli_fail(d->cli, "dump", first,
                                        coat_session_detail(d->keys.session));

    if (!code && !d->args->range.stale) {
        struct cluster_map *map =
            current_map(d->cli, c->routes.map, CURRENT_MAP_QUICK_MS);
        if (!map)
            current_map_warn(d->cli, "dump");
        else if (map_fetch_offer(c, map))
            code = spaces_list(d);
    }
    for (unsigned i = 0; !code && i < d->n_spaces; i++) {
        const char *name = d->spaces[i].name;
        const enum coat_status rv =
            d->spaces[i].settings.id ? space_probe(d, name) : COAT_NOT_FOUND;
        if (!rv)
            code = cli_error(d->cli, EXIT_USAGE, "dump: the keyspace %s has "
                             "keys too, so nothing was written: add "
                             "--all-keyspaces, or choose one with -k default "
                             "or -k %s", name, name);
        else if (rv == COAT_DENIED)
            fprintf(d->cli->err, "coatcheck: dump: warning: leaving out the "
                    "keyspace %s, which this user may not read\n", name);
        else if (rv != COAT_NOT_FOUND)
            code = cli_fail(d->cli, "dump", rv,
                            coat_session_detail(d->keys.session));
    }
    return code ? code : one_dump(d);
}

static int rdb_file_dump(struct dump *d, uint64_t now_ms)
{
    struct rdb_dump r = {.keys = &d->keys, .options = &d->args->rdb,
                         .range = &d->args->range, .now_ms = now_ms,
                         .snapshot = &d->snapshot};
    int code = spaces_list(d);

    if (!code && !d->cli->keyspace)
        code = spaces_confirm(d);
    if (!code)
        code = snapshot_open(d, d->cli->keyspace ? NULL : d->spaces);
    r.spaces = d->spaces;
    r.n_spaces = d->n_spaces;
    if (!code)
        code = rdb_dump_check(&r);
    if (!code && !r.options->dry_run) {
        if (!r.count && !r.libraries)
            code = nothing(d);
        if (!code)
            code = file_open(d);
        if (!code)
            code = rdb_dump_write(&r, d->out, &d->progress);
    }
    d->count = r.count;
    rdb_dump_release(&r);
    return code;
}

/* All is there, or it ends here. */
static int file_end(struct dump *d, int code)
{
    bool keeps = d->file.part != NULL;
    bool resumes = !d->args->rdb.server && !d->args->backup.location;

    if (d->out)
        progress_end(&d->progress, d->count);
    /* What standard output lost is told at the end of the program. */
    if (!d->file.f)
        return code;
    if (keeps && !resumes && (code || ferror(d->out))) {
        code = code ? code : unwritten(d, EXIT_REFUSED);
        (void)unlink(d->file.part);
    }
    if (code && !keeps && !d->args->rdb.server)
        fputs(UNFINISHED_ROW, d->out);
    if (!code && !atomic_file_end(&d->file))
        return unwritten(d, EXIT_REFUSED);
    if (!code)
        beside_drop(d->args->path, "dumped");
    else if (keeps)
        fprintf(d->cli->err, "coatcheck: dump: %s is unchanged%s\n",
                d->args->path, resumes ? "; continue with --resume" : "");
    atomic_file_leave(&d->file);
    return code;
}

int dump_keyspace(struct cli *cli, uint64_t *keys, unsigned *steps)
{
    const struct dump_args a = {.path = "-"};
    struct dump d = {.cli = cli, .args = &a, .snapshot.unneeded = true};
    int code;

    if (!keys_open_lasting_pinned(&d.keys, cli))
        return EXIT_USAGE;
    code = file_end(&d, one_dump(&d));
    keys_close(&d.keys);
    *keys = d.count;
    *steps = d.steps;
    return code;
}

static int dump_from(struct cli *cli, uint64_t now_ms, void *args)
{
    const struct dump_args *a = args;
    struct dump d = {
        .cli = cli, .args = a, .snapshot.unneeded = a->backup.location};
    int code = a->resume ? state_load(&d) : EXIT_DONE;

    if (!code && !keys_open_lasting_pinned(&d.keys, cli))
        code = EXIT_USAGE;
    if (!code) {
        code = a->rdb.server   ? rdb_file_dump(&d, now_ms)
               : a->all        ? spaces_dump(&d)
               : cli->keyspace ? one_dump(&d)
                               : default_dump(&d);
        code = file_end(&d, code);
    }
    if (!code && d.snapshot.views)
        d.snapshot.views->keep = false;
    dump_snapshot_close(&d.snapshot);
    if (d.keys.session)
        keys_close(&d.keys);
    free(d.state);
    free(d.earlier);
    free(d.cursor);
    free(d.begun);
    free(d.spaces);
    return code;
}

int cmd_dump(struct cli *cli, int argc, char **argv)
{
    struct dump_args a = {0};
    const char *suffix;
    int code;

    if (cli_parse(cli, &argp, argc, argv, &a))
        return EXIT_USAGE;
    if (a.all && cli->keyspace)
        return cli_error(cli, EXIT_USAGE,
                         "dump: use --all-keyspaces or -k, not both");
    if (a.rdb.database != RDB_DUMP_ANY_DATABASE && !cli->keyspace)
        return cli_error(cli, EXIT_USAGE, "dump: --database requires -k");
    if (a.rdb.server && !a.rdb.dry_run && !strcmp(a.path, "-") &&
        cli->out_is_terminal)
        return cli_error(cli, EXIT_USAGE, "dump: an RDB file is binary: name a "
                         "file, or redirect the output");
    if (a.path && storage_names_remote(a.path))
        return cli_error(cli, EXIT_USAGE, "dump: cannot write to a remote: "
                         "pipe `dump -` into `rclone rcat %s`, or write ./%s "
                         "for a local file", a.path, a.path);
    suffix = a.rdb.server ? NULL : strrchr(a.path, '.');
    if (suffix && !strcmp(suffix, ".rdb"))
        fprintf(cli->err, "coatcheck: dump: warning: %s gets JSON lines, which "
                "Redis cannot load; for an RDB file, add --rdb SERVER\n",
                a.path);
    a.backup.no_consistent = a.range.stale;
    code = a.backup.location ? rescue_read(cli, &a.backup, dump_from, &a)
                             : dump_from(cli, 0, &a);
    if (code && !a.rdb.server && !strcmp(a.path, "-") && !cli->out_is_terminal)
        fputs(UNFINISHED_ROW, cli->out);
    return code;
}
