/* cmd_watch.c - the command watch: one line per change until it is stopped. */
#include <argp.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/kv/key_hint.h"
#include "client/cli/kv/range_options.h"
#include "client/cli/options.h"
#include "proto/op/value_type.h"

struct watch_args {
    const char *key, *prefix, *from, *to, *tag, *cursor;
    bool previous, keys, oldest, documents, transactions;
    uint64_t count, after;
};

static const struct option_row rows[] = {
    {"prefix", "PREFIX", OPTION_TEXT(watch_args, prefix),
     "Keys that begin with PREFIX"},
    {"from", "KEY", OPTION_TEXT(watch_args, from),
     "This key and those after it"},
    {"to", "KEY", OPTION_TEXT(watch_args, to), "Keys before this one"},
    {"tag", "KEY", OPTION_TEXT(watch_args, tag),
     "Only in the group of this key, such as {cart7}"},
    {"cursor", "TEXT", OPTION_TEXT(watch_args, cursor),
     "Continue an earlier watch, or from the --position of a get or scan"},
    {"after", "VERSION",
     OPTION_NUMBER(watch_args, after, parse_u64, 1, UINT64_MAX),
     "Start after this version of a write or an event; requires a KEY or --tag",
     .error = "--after must be a version, not '%s'"},
    {"oldest", NULL, OPTION_FLAG(watch_args, oldest),
     "Without --cursor, start at the oldest stored change"},
    {"previous", NULL, OPTION_FLAG(watch_args, previous),
     "Print the previous value, too"},
    {"documents", NULL, OPTION_FLAG(watch_args, documents),
     "Print JSON documents as values; above 1 MiB, \\... stands for the text"},
    {"transactions", NULL, OPTION_FLAG(watch_args, transactions),
     "Print each transaction whole, and mark its last event: with a line "
     "\"commit\" after it, or with \"last\":true in JSON"},
    {"keys", NULL, OPTION_FLAG(watch_args, keys), "Omit values"},
    {"count", "N", OPTION_NUMBER(watch_args, count, parse_u64, 1, UINT64_MAX),
     "Exit after N events",
     .error = "--count must be a number above 0, not '%s'", .letter = 'n'},
    {0},
};
OPTIONS_FOR_ARGP(options, rows)

/* The first * ? or [ that is not escaped; the end, if there is none. */
static const char *wildcard(const char *at)
{
    for (; *at && !strchr("*?[", *at); at++)
        if (*at == '\\' && at[1])
            at++;
    return at;
}

/* As in a scan \* stands for the * itself where there are * ? or [; but of
 * patterns only PREFIX* can be watched. */
static void take_key(struct watch_args *a, char *arg,
                     const struct argp_state *state)
{
    const char *wild = wildcard(arg);
    bool prefix = *wild, escapes = strpbrk(arg, "*?[");
    char *to = arg;

    if (!*arg)
        argp_error(state, "the key is empty; use '*' for all keys");
    if (prefix && strcmp(wild, "*") != 0)
        argp_error(state, "'%s': only a KEY or PREFIX* can be watched, no "
                          "other pattern; write \\%c for a literal %c",
                   arg, *wild, *wild);
    for (const char *at = arg; at < wild; at++) {
        if (escapes && *at == '\\' && at + 1 < wild)
            at++;
        *to++ = *at;
    }
    *to = 0;
    if (prefix)
        a->prefix = arg;
    else
        a->key = arg;
}

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct watch_args *a = state->input;

    range_refuse_empty(options, "'*'", key, arg, state);
    switch (key) {
    case ARGP_KEY_ARG:
        if (state->arg_num)
            argp_error(state, "expected only one KEY or PREFIX*");
        if (a->prefix)
            argp_error(state, "use '%s' or --prefix, not both", arg);
        take_key(a, arg, state);
        return 0;
    case ARGP_KEY_END:
        if ((a->key && (a->prefix || a->from || a->to)) ||
            (a->prefix && (a->from || a->to)))
            argp_error(state, "give only one of a key, a prefix and a range");
        if (a->keys && a->previous)
            argp_error(state, "use --keys or --previous, not both");
        if (a->keys && a->documents)
            argp_error(state, "use --keys or --documents, not both");
        if (a->oldest && (a->after || a->tag))
            argp_error(state, "--oldest cannot be combined with --after or "
                              "--tag");
        if (a->after && a->cursor)
            argp_error(state, "use --after or --cursor, not both");
        if (a->after && !a->key && !a->tag)
            argp_error(state, "--after requires a KEY or --tag, because each "
                              "group has its own versions");
        return 0;
    default:
        return options_take(rows, a, key, arg, state);
    }
}

static const struct argp argp = {
    options, take, "[KEY|PREFIX*]",
    "Print each change of KEY, of the keys that begin with PREFIX, or of all "
    "keys, from now on: EVENT TAB KEY TAB VERSION TAB VALUE, where EVENT is "
    "put, delete, expire or evict. \\* stands for a literal * in a key. With "
    "--previous, the last column is the previous value, if there was one, or "
    "\\... if it is larger than 1 MiB. -o json writes one object per line.\v"
    "When the watch ends, even by Ctrl-C, it prints a cursor on standard "
    "error; pass that to --cursor to continue. A script that reads a pipe may "
    "not have come that far: it must use -o json, and the cursor of the last "
    "event that it has processed. Changes within a group arrive "
    "in order and none is skipped: if they are no longer kept, the watch ends "
    "with an error. `keyspace alter --stream` keeps them on disk. From there, "
    "VALUE is \\... for a string above 16 KiB that was edited in place.",
    cli_common, NULL, NULL};

static volatile sig_atomic_t stopped;
static struct coat_session *_Atomic following; /* a signal ends its wait */

static void on_signal(int signal UNUSED)
{
    struct coat_session *session = following;

    stopped = 1;
    if (session)
        coat_session_cancel(session);
}

static const char *name_of(const struct coat_event *e)
{
    return e->kind == COAT_EVENT_PUT        ? "put"
           : e->kind == COAT_EVENT_EXPIRE   ? "expire"
           : e->type == COAT_DELETE_EVICTED ? "evict"
                                            : "delete";
}

static void event_json(struct cli *cli, const struct coat_watch *watch,
                       const struct coat_event *e, bool keys)
{
    const unsigned flags = coat_watch_change_flags(watch);
    char *cursor = coat_watch_cursor(watch);
    json_t *j = json_object();

    json_object_set_new(j, "event", json_string(name_of(e)));
    json_set_bytes(j, "key", slice_of(e->key.data, e->key.size));
    json_object_set_new(j, "version", json_u64(e->version));
    json_object_set_new(j, "group", json_integer(e->group));
    if (e->kind == COAT_EVENT_PUT && e->type && e->type != COAT_PUT_OMITTED)
        json_object_set_new(j, "type", json_string(value_type_name(e->type)));
    if (flags & COAT_CHANGE_OMITTED)
        json_object_set_new(j, "value_omitted", json_true());
    else if (e->kind == COAT_EVENT_PUT && !keys && (!e->type || e->value.size))
        json_set_bytes(j, "value", slice_of(e->value.data, e->value.size));
    if (e->before == COAT_BEFORE_VALUE)
        json_set_bytes(j, "previous",
                       slice_of(e->previous.data, e->previous.size));
    else if (e->before == COAT_BEFORE_NOTHING)
        json_object_set_new(j, "previous", json_null());
    else if (e->before == COAT_BEFORE_LARGE)
        json_object_set_new(j, "previous_too_large", json_true());
    if (flags & COAT_CHANGE_HAD_DOCUMENT)
        json_object_set_new(j, "previous_type",
                            json_string(value_type_name(LAYOUT_TYPE_JSON)));
    if (flags & COAT_CHANGE_LAST)
        json_object_set_new(j, "last", json_true());
    if (coat_watch_index(watch))
        json_object_set_new(j, "index", json_integer(coat_watch_index(watch)));
    json_object_set_new(j, "cursor", json_string(cursor));
    json_print_line(j, cli->out);
    free(cursor);
}

static void event_print(struct cli *cli, const struct coat_watch *watch,
                        const struct coat_event *e, bool keys)
{
    if (cli->output == OUTPUT_JSON) {
        event_json(cli, watch, e, keys);
    } else {
        fprintf(cli->out, "%s\t", name_of(e));
        text_print(cli, slice_of(e->key.data, e->key.size));
        fprintf(cli->out, "\t%" PRIu64 "%s", e->version, keys ? "" : "\t");
        text_print(cli, slice_of(e->value.data, e->value.size));
        if (coat_watch_change_flags(watch) & COAT_CHANGE_OMITTED)
            fputs("\\...", cli->out);
        if (e->before == COAT_BEFORE_VALUE) {
            fputc('\t', cli->out);
            text_print(cli, slice_of(e->previous.data, e->previous.size));
        } else if (e->before == COAT_BEFORE_LARGE) {
            fputs("\t\\...", cli->out);
        }
        fputc('\n', cli->out);
        if (coat_watch_change_flags(watch) & COAT_CHANGE_LAST)
            fputs("commit\n", cli->out);
    }
    fflush(cli->out);
}

static struct coat_bytes bytes_of(const char *text)
{
    return text ? COAT_STR(text) : COAT_BYTES(NULL, 0);
}

static struct coat_watch_options watch_options(const struct watch_args *a)
{
    struct coat_watch_options o = COAT_WATCH_OPTIONS;

    o.key = bytes_of(a->key);
    o.prefix = bytes_of(a->prefix);
    o.begin = bytes_of(a->from);
    o.end = bytes_of(a->to);
    o.tag = bytes_of(a->tag);
    o.flags = (a->previous ? COAT_WATCH_PREVIOUS : 0u) |
              (a->documents ? COAT_WATCH_DOCUMENTS : 0u) |
              (a->transactions ? COAT_WATCH_TRANSACTIONS : 0u) |
              (a->oldest ? COAT_WATCH_OLDEST : 0u) |
              (a->keys ? COAT_WATCH_KEYS_ONLY : COAT_WATCH_MAY_OMIT);
    o.cursor = a->cursor;
    o.after = a->after;
    return o;
}

static enum coat_status follow(struct cli *cli, struct coat_watch *watch,
                               const struct watch_args *a)
{
    uint64_t told = 0;
    struct coat_event event;
    enum coat_status rv;

    while (!stopped && !ferror(cli->out) && (!a->count || told < a->count)) {
        rv = coat_watch_next(watch, COAT_TIMEOUT_MAX, &event);
        if (rv == COAT_TIMEOUT || (rv == COAT_CANCELLED && stopped))
            continue;
        if (rv)
            return rv;
        event_print(cli, watch, &event, a->keys);
        told++;
    }
    return COAT_OK;
}

/* `watch s:` is about one key. If there is none, but others begin so, they may
 * have been meant. */
static void note_prefix(struct keys *k, const char *key)
{
    bool there;
    unsigned n = key_hint_prefix(k, slice_str(key), &there);

    if (n && !there)
        fprintf(k->cli->err,
                "coatcheck: watch: there is no key '%s' yet, but %s%u key%s "
                "with that prefix: use '%s*' to watch them\n",
                key, n == KEY_HINT_LOOKED_AT ? "at least " : "", n,
                n == 1 ? "" : "s", key);
}

static void cursor_show(struct cli *cli, const struct coat_watch *watch)
{
    char *cursor = coat_watch_cursor(watch);

    fprintf(cli->err, "cursor: %s\n", cursor);
    free(cursor);
}

int cmd_watch(struct cli *cli, int argc, char **argv)
{
    struct watch_args a = {0};
    /* RESTART: an event that is being written is written, as the cursor is
     * behind it. A reader who takes nothing is left by a second Ctrl-C. */
    struct sigaction action = {.sa_handler = on_signal,
                               .sa_flags = (int)SA_RESETHAND | SA_RESTART};
    struct sigaction int_before, term_before;
    struct coat_watch_options o;
    struct coat_watch *watch;
    struct keys k;
    enum coat_status rv;
    int code = EXIT_DONE;

    if (cli_parse(cli, &argp, argc, argv, &a) || !keys_open_lasting(&k, cli))
        return EXIT_USAGE;
    stopped = 0; /* a shell may run many */
    sigaction(SIGINT, &action, &int_before);
    sigaction(SIGTERM, &action, &term_before);
    o = watch_options(&a);
    rv = coat_watch_open(k.session, &o, &watch);
    if (!rv) {
        if (a.key && !a.cursor && !a.after && !a.oldest)
            note_prefix(&k, a.key);
        following = k.session;
        rv = follow(cli, watch, &a);
        following = NULL;
        coat_session_resume(k.session);
        if (!ferror(cli->out)) /* otherwise it is past a lost event */
            cursor_show(cli, watch);
        coat_watch_close(watch);
    }
    if (rv)
        code = cli_fail(cli, "watch", rv, coat_session_detail(k.session));
    sigaction(SIGINT, &int_before, NULL);
    sigaction(SIGTERM, &term_before, NULL);
    keys_close(&k);
    return code;
}
