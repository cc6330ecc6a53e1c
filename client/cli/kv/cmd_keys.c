/* cmd_keys.c - the commands set, get and del. */
#include <argp.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/file/atomic_file.h"
#include "client/cli/kv/keys.h"
#include "client/cli/kv/range_options.h"
#include "client/cli/kv/write_options.h"
#include "client/cli/options.h"
#include "client/json/document.h"
#include "client/operate.h"
#include "client/session.h"
#include "client/stream/position.h"
#include "proto/json/doc.h"
#include "proto/text/unicode.h"
#include "proto/op/value_type.h"

/* ---- set ---- */

struct set_args {
    const char *key, *value, *file;
    bool document;
    struct coat_write with;
};

enum { KEY_TYPE = 300 };

static const struct option_row set_rows[] = {
    {"file", "PATH", OPTION_TEXT(set_args, file),
     "Read the value from this file", .letter = 'f'},
    {"keep-ttl", NULL, OPTION_BITS(set_args, with.flags, COAT_KEEP_TTL),
     "Keep the key's current deadline"},
    {"type", "TYPE", OPTION_CASE(KEY_TYPE),
     "string (the default), or json to store a JSON document"},
    {0},
};
OPTIONS_FOR_ARGP(set_options, set_rows)

static const struct argp_child children_of_set[] = {
    {&write_previous, 0, NULL, 0},
    {&write_conditions, 0, "Conditions:", 5},
    {&write_deadlines, 0, "Expiry:", 6},
    {&cli_common_argp, 0, CLI_COMMON_TITLE, 10},
    {0},
};

static error_t set_take(int key, char *arg, struct argp_state *state)
{
    struct set_args *a = state->input;

    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = state->child_inputs[1] = &a->with;
        state->child_inputs[2] = &a->with;
        return 0;
    case KEY_TYPE:
        a->document = !strcasecmp(arg, "json") ||
                      value_type_named(slice_str(arg)) == LAYOUT_TYPE_JSON;
        if (!a->document && strcasecmp(arg, "string") != 0)
            argp_error(state, "--type must be string or json; use `coatcheck "
                       "run` for other types");
        return 0;
    case ARGP_KEY_ARG:
        if (state->arg_num == 0)
            a->key = arg;
        else if (state->arg_num == 1)
            a->value = arg;
        else
            argp_error(state, "expected one key and one value");
        return 0;
    case ARGP_KEY_END:
        if (!a->key)
            argp_error(state, "missing key");
        if (!a->value == !a->file)
            argp_error(state, "give the value as an argument, as -, or with "
                       "--file, but only once");
        if (a->with.flags & COAT_KEEP_TTL && (a->with.ttl || a->with.deadline))
            argp_error(state, "--keep-ttl cannot be combined with --ttl or "
                       "--deadline");
        if (a->document &&
            (a->with.flags & (COAT_IF_VALUE | COAT_PREVIOUS) ||
             a->with.deadline))
            argp_error(state, "--type json cannot be combined with --deadline, "
                       "--if-value or --previous");
        return 0;
    default:
        return options_take(set_rows, a, key, arg, state);
    }
}

static const struct argp set_argp = {
    set_options, set_take, "KEY VALUE|-",
    "Set KEY to VALUE (or to standard input, with -). Put -- before a VALUE "
    "that begins with - and is not a number.", children_of_set,
    NULL, NULL};

/* What a write answered; with --previous the old value. */
static void write_print(struct keys *k, struct slice key,
                        const struct coat_reply *r, const char *done)
{
    struct slice value = slice_of(r->value.data, r->value.size);
    json_t *j;

    if (k->cli->output == OUTPUT_JSON) {
        j = key_object(key, r->status, r->version);
        if (r->has_value)
            json_set_bytes(j, "previous", value);
        json_print(j, k->cli->out);
    } else if (r->has_value) {
        keys_print_value(k->cli, value);
    } else if (k->cli->output == OUTPUT_TABLE && r->status == COAT_OK) {
        fprintf(k->cli->out, "%s\n", done);
    }
}

static enum coat_status set_submit(struct keys *k, const struct set_args *a,
                                   struct slice value)
{
    const struct document_request d = {CALL_JSON_SET, slice_str(a->key), value,
                                       .with = a->with};
    struct coat_client *c = coat_session_client(k->session);

    if (a->document)
        return document_submit(c, &d, NULL, coat_session_reply, k->session);
    return coat_set_with(c, COAT_STR(a->key),
                         COAT_BYTES(value.data, value.size), &a->with, NULL,
                         coat_session_reply, k->session);
}

int cmd_set(struct cli *cli, int argc, char **argv)
{
    struct set_args a = {0};
    struct keys k = {0};
    struct buf value = {0}, room = {0};
    struct slice text;
    const char *why;
    const struct coat_reply *reply;
    enum coat_status rv;
    int code = EXIT_USAGE;

    if (cli_parse(cli, &set_argp, argc, argv, &a))
        return EXIT_USAGE;
    code = keys_read_value(cli, a.value, a.file, &value);
    text = buf_slice(&value);
    /* A larger file was not read to its end, and is refused as too large. */
    if (!code && a.document && text.size <= DOC_BYTES_MAX &&
        (why = unicode_to_utf8(&text, &room)))
        code = cli_error(cli, EXIT_USAGE, "set: %s", why);
    if (code || !keys_open(&k, cli)) {
        buf_release(&value);
        buf_release(&room);
        return code ? code : EXIT_USAGE;
    }
    rv = keys_wait(&k, set_submit(&k, &a, text), &reply);
    if (rv == COAT_OK || reply->has_value)
        write_print(&k, slice_str(a.key), reply, "ok");
    if (rv)
        code = keys_fail(&k, "set", slice_str(a.key), rv);
    keys_close(&k);
    buf_release(&room);
    buf_release(&value);
    return code;
}

/* ---- get ---- */

struct get_args {
    const char *key, *file;
    bool stale, position;
};

static const struct option_row get_rows[] = {
    {"file", "PATH", OPTION_TEXT(get_args, file),
     "Write the value to this file", .letter = 'f'},
    {"stale", NULL, OPTION_FLAG(get_args, stale),
     "Read from any replica; cheaper, but may be out of date", .letter = 's'},
    {"position", NULL, OPTION_FLAG(get_args, position),
     "Also print where `watch KEY --cursor` continues, even if KEY is missing: "
     "on standard error, or in the output of -o json"},
    {0},
};
OPTIONS_FOR_ARGP(get_options, get_rows)

static error_t get_take(int key, char *arg, struct argp_state *state)
{
    struct get_args *a = state->input;

    switch (key) {
    case ARGP_KEY_ARG:
        if (state->arg_num)
            argp_error(state, "expected only one key");
        a->key = arg;
        return 0;
    case ARGP_KEY_NO_ARGS:
        argp_error(state, "missing key");
        return 0;
    default:
        return options_take(get_rows, a, key, arg, state);
    }
}

static const struct argp get_argp = {
    get_options, get_take, "KEY",
    "Print KEY's value, a string or a JSON document, unchanged. On a terminal, "
    "JSON is indented, control characters and binary bytes are escaped, and a "
    "newline is added, unless you use -o raw.",
    cli_common, NULL, NULL};

static void get_print(struct cli *cli, const char *key, bool document,
                      const struct coat_reply *reply, const char *position)
{
    struct slice value = slice_of(reply->value.data, reply->value.size);
    json_t *j;

    if (cli->output != OUTPUT_JSON) {
        keys_print_value(cli, value);
        return;
    }
    j = key_object(slice_str(key), COAT_OK, reply->version);
    if (position)
        json_object_set_new(j, "position", json_string(position));
    if (document)
        json_object_set_new(j, "type",
                            json_string(value_type_name(LAYOUT_TYPE_JSON)));
    json_set_bytes(j, "value", value);
    if (reply->deadline)
        json_set_expiry(j, reply);
    json_print(j, cli->out);
}

static bool write_all(FILE *f, struct slice value)
{
    return !value.size || fwrite(value.data, 1, value.size, f) == value.size;
}

/* Make a file in the folder of `path`, with a name that nobody else has, which
 * comes into `name`. Not by mkstemp(): umask and the folder's ACL shall have
 * their say. -1: errno. */
static int open_beside(const char *path, mode_t mode, struct buf *name)
{
    const char *slash = strrchr(path, '/');
    uint64_t chance;
    char own[32];

    if (getrandom(&chance, sizeof chance, 0) != (ssize_t)sizeof chance)
        return -1;
    snprintf(own, sizeof own, ".coatcheck.%016" PRIx64, chance);
    buf_append(name, path, slash ? (size_t)(slash + 1 - path) : 0);
    buf_append(name, own, strlen(own) + 1);
    return open((char *)name->data, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                mode);
}

static bool file_replace(const char *path, struct slice value,
                         const struct stat *like)
{
    struct buf other = {0};
    int fd = open_beside(path, like ? 0600 : 0666, &other), error;
    FILE *f = fd < 0 ? NULL : fdopen(fd, "wb");
    bool ok = f && (!like || !fchmod(fd, like->st_mode & 07777)) &&
              write_all(f, value);

    if (fd >= 0)
        ok = !(f ? fclose(f) : close(fd)) && ok;
    ok = ok && !rename((char *)other.data, path);
    error = errno;
    if (!ok && fd >= 0)
        (void)unlink((char *)other.data);
    buf_release(&other);
    errno = error;
    return ok;
}

/* A file becomes the value as a whole or not at all, and keeps its mode. What
 * is no file, or open already (a pipe, /dev/stdout), is written to, never
 * replaced. */
static bool value_write(const char *path, struct slice value)
{
    struct atomic_file there;
    struct stat st;
    char *target;
    bool ok;

    if (stat(path, &st))
        return file_replace(path, value, NULL);
    if (!S_ISREG(st.st_mode) || atomic_file_is_given(path)) {
        if (!atomic_file_new(&there, path))
            return false;
        ok = write_all(there.f, value);
        return atomic_file_end(&there) && ok;
    }
    target = realpath(path, NULL); /* links stay links */
    ok = target && file_replace(target, value, &st);
    free(target);
    return ok;
}

/* Reads a key that is not a string. It checks the type first, because the
 * user's rights may not allow JSON.GET. */
static enum coat_status get_document(struct keys *k, const char *key,
                                     const struct coat_call *how,
                                     const struct coat_reply **reply,
                                     char **position)
{
    const struct document_request d = {CALL_JSON_GET, .key = slice_str(key)};
    struct coat_client *c = coat_session_client(k->session);
    struct position_waiter waiter = {k->session, position};
    enum coat_status rv = coat_look_wait(k->session, COAT_STR(key), how, reply);

    if (rv)
        return rv;
    if (!(*reply)->value.size ||
        *(const uint8_t *)(*reply)->value.data != LAYOUT_TYPE_JSON)
        return COAT_WRONG_TYPE;
    rv = *position
             ? document_get_with_position(c, &d, how, position_keep, &waiter)
             : document_submit(c, &d, how, coat_session_reply, k->session);
    return keys_wait(k, rv, reply);
}

int cmd_get(struct cli *cli, int argc, char **argv)
{
    struct get_args a = {0};
    struct coat_call how = {0};
    const struct coat_reply *reply;
    struct slice bytes;
    char *position = NULL;
    bool document;
    struct keys k;
    enum coat_status rv;
    int code = EXIT_DONE;

    if (cli_parse(cli, &get_argp, argc, argv, &a) || !keys_open(&k, cli))
        return EXIT_USAGE;
    how.consistency = a.stale ? COAT_STALE : COAT_DEFAULT;
    if (a.position) {
        rv = coat_get_with_position_wait(k.session, COAT_STR(a.key), &how,
                                         &reply, &position);
    } else {
        rv = coat_get(coat_session_client(k.session), COAT_STR(a.key), &how,
                      coat_session_reply, k.session);
        rv = keys_wait(&k, rv, &reply);
    }
    document = rv == COAT_WRONG_TYPE;
    if (document)
        rv = get_document(&k, a.key, &how, &reply, &position);
    bytes = slice_of(reply->value.data, reply->value.size);
    if (rv)
        code = keys_fail(&k, "get", slice_str(a.key), rv);
    else if (a.file)
        code = value_write(a.file, bytes)
                   ? EXIT_DONE
                   : cli_error(cli, EXIT_REFUSED, "get: cannot write %s: %s",
                               a.file, strerror(errno));
    else
        get_print(cli, a.key, document, reply, position);
    if (rv || a.file || cli->output != OUTPUT_JSON)
        keys_print_position(cli, position);
    free(position);
    keys_close(&k);
    return code;
}

/* ---- del ---- */

static const struct argp_child del_children[] = {
    {&write_previous, 0, NULL, 0},
    {&write_conditions, 0, "Conditions, for single keys:", 5},
    {&range_argp, 0, "Or all keys in a range:", 6},
    {&cli_common_argp, 0, CLI_COMMON_TITLE, 10},
    {0},
};

struct del_args {
    char **keys;
    size_t n;
    struct coat_write with;
    struct range_options range;
    bool dry_run, per_key;
};

static const struct option_row del_rows[] = {
    {"dry-run", NULL, OPTION_FLAG(del_args, dry_run),
     "Only count what --prefix, --match, --from and --to would delete"},
    KEYS_PER_KEY_ROW(del_args),
    {0},
};
OPTIONS_FOR_ARGP(del_options, del_rows)

static error_t del_take(int key, char *arg, struct argp_state *state)
{
    struct del_args *a = state->input;

    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = state->child_inputs[1] = &a->with;
        state->child_inputs[2] = &a->range;
        a->range.deletes = true;
        return 0;
    case ARGP_KEY_ARGS:
        a->keys = state->argv + state->next;
        a->n = (size_t)(state->argc - state->next);
        return 0;
    case ARGP_KEY_END:
        if (!a->n && !range_given(&a->range))
            argp_error(state, "missing keys");
        if (a->n && (range_given(&a->range) || a->range.tag || a->dry_run))
            argp_error(state, "give keys or a range, not both");
        if (!a->n && a->with.flags)
            argp_error(state, "conditions apply only to single keys");
        return 0;
    default:
        return options_take(del_rows, a, key, arg, state);
    }
}

static const struct argp del_argp = {
    del_options, del_take, "[KEY...]",
    "Delete each KEY; exits with 1 if one of them did not exist. Up to 128 "
    "keys are deleted at one moment; more are deleted key by key, with a "
    "warning. You can also delete all keys that match a prefix, pattern or "
    "range; this is not atomic.", del_children, NULL, NULL};

static int refuse_bound(struct cli *cli, const struct del_args *a)
{
    int code = cli_error(cli, EXIT_USAGE, "del: nothing was deleted: %s. You "
                         "may mean:", RANGE_BOUND_OUTSIDE);

    fputs("    coatcheck", cli->err);
    range_print_option("-e", cli->endpoints, cli->err);
    range_print_option("-k", cli->keyspace, cli->err);
    fputs(a->dry_run ? " del --dry-run" : " del", cli->err);
    range_print_corrected(&a->range, cli->err);
    return code;
}

static int delete_range(struct keys *k, const struct del_args *a)
{
    struct coat_scan_options o = range_scan(&a->range);
    struct cli *cli = k->cli;
    uint64_t count = 0;
    char what[64] = "del";
    enum coat_status rv;

    if (range_has_bound_outside(&a->range))
        return refuse_bound(cli, a);
    rv = coat_delete_range_wait(k->session, &o, a->dry_run, &count);
    if (cli->output == OUTPUT_JSON) {
        json_t *j = json_object();
        json_object_set_new(j, a->dry_run ? "would_delete" : "deleted",
                            json_u64(count));
        json_print(j, cli->out);
    } else if (cli->output == OUTPUT_TABLE) {
        fprintf(cli->out, "%" PRIu64 " %s\n", count,
                a->dry_run ? "would be deleted" : "deleted");
    }
    if (count && !a->dry_run)
        snprintf(what, sizeof what, "del: stopped after %" PRIu64 " keys",
                 count);
    return rv ? cli_fail(cli, what, rv, coat_session_detail(k->session))
              : EXIT_DONE;
}

/* What became of one key. */
struct deleted {
    enum coat_status status;
    uint64_t version;
    struct buf detail, previous;
    bool has_previous;
    bool ends; /* the call that began with this key has ended */
};

static void on_deleted(size_t place, const struct coat_reply *r, void *user)
{
    struct deleted *d = (struct deleted *)user + place;

    d->status = r->status;
    d->version = r->version;
    d->has_previous = r->has_value;
    buf_append(&d->detail, r->detail, strlen(r->detail) + 1);
    if (r->value.size)
        buf_append(&d->previous, r->value.data, r->value.size);
}

static void on_all_deleted(void *first)
{
    ((struct deleted *)first)->ends = true;
}

/* All at once; in pieces, so that the library is never asked too much. */
static void delete_all(struct keys *k, const struct del_args *a,
                       struct deleted *d)
{
    enum { AT_ONCE = 1024 };
    struct coat_bytes keys[AT_ONCE];
    const struct coat_call how = {.consistency = keys_consistency(a->per_key)};

    for (size_t from = 0, sent; from < a->n; from += AT_ONCE) {
        struct coat_client *c = coat_session_client(k->session);
        const struct batch_call q = {
            OP_DELETE, keys, NULL,       MIN_OF(a->n - from, (size_t)AT_ONCE),
            &a->with,  &how, on_deleted, on_all_deleted, d + from};
        struct coat_reply refusal = {0};

        for (size_t i = 0; i < q.n; i++)
            keys[i] = COAT_STR(a->keys[from + i]);
        refusal.status = batch_submit(c, &q, &sent);
        refusal.detail = coat_client_refusal(c);
        while (sent < q.n)
            on_deleted(sent++, &refusal, d + from);
        while (!d[from].ends)
            session_turn(k->session);
        keys_warn_split(k, "del", how.consistency);
    }
}

static void deleted_json(struct cli *cli, const char *key,
                         const struct deleted *d)
{
    json_t *j = key_object(slice_str(key), d->status, d->version);

    if (d->has_previous)
        json_set_bytes(j, "previous", buf_slice(&d->previous));
    json_print_line(j, cli->out);
}

/* One line on stderr for each that was not deleted; the worst exit code. */
static int deleted_print(struct keys *k, const struct del_args *a,
                         struct deleted *d)
{
    struct cli *cli = k->cli;
    unsigned deleted = 0;
    int code = EXIT_DONE;

    for (size_t i = 0; i < a->n; i++) {
        deleted += d[i].status == COAT_OK;
        if (cli->output == OUTPUT_JSON)
            deleted_json(cli, a->keys[i], &d[i]);
        else if (d[i].has_previous)
            keys_print_value(cli, buf_slice(&d[i].previous));
        if (!d[i].status)
            continue;
        code = worse(code,
                     keys_fail_with(k, "del", slice_str(a->keys[i]),
                                    d[i].status,
                                    d[i].detail.size
                                        ? (const char *)d[i].detail.data
                                        : ""));
    }
    if (cli->output == OUTPUT_TABLE && !(a->with.flags & COAT_PREVIOUS))
        fprintf(cli->out, "%u deleted\n", deleted);
    return code;
}

int cmd_del(struct cli *cli, int argc, char **argv)
{
    struct del_args a = {0};
    struct deleted *d;
    struct keys k;
    int code;

    if (cli_parse(cli, &del_argp, argc, argv, &a))
        return EXIT_USAGE;
    cli->bulk = a.n != 1;
    cli->changed = cli->bulk && !a.dry_run;
    if (!keys_open(&k, cli))
        return EXIT_USAGE;
    if (!a.n) {
        code = delete_range(&k, &a);
        keys_close(&k);
        return code;
    }
    d = xcalloc(a.n, sizeof *d);
    delete_all(&k, &a, d);
    code = deleted_print(&k, &a, d);
    for (size_t i = 0; i < a.n; i++) {
        buf_release(&d[i].detail);
        buf_release(&d[i].previous);
    }
    free(d);
    keys_close(&k);
    return code;
}
