/* cmd_keyspace.c - the command keyspace: create, alter, drop and list. */
#include <argp.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/admin/current_map.h"
#include "client/cli/kv/keys.h"
#include "client/cli/parse.h"
#include "client/engine/engine.h"
#include "client/operate.h"
#include "client/session.h"
#include "proto/codec/codec.h"
#include "proto/op/keyspace.h"
#include "proto/slot.h"

enum {
    KEY_KEYS = 300, KEY_BYTES, KEY_TTL, KEY_TOGETHER, KEY_MULTI_KEY, KEY_EVICT,
    KEY_STREAM, KEY_CONTENT,
};

struct keyspace_args {
    const char *verb, *name;
    struct coat_keyspace settings;
    uint64_t stream_ms;
};

static const struct argp_option options[] = {
    {"keys-max", KEY_KEYS, "N", 0, "Maximum number of keys (0: no limit)", 0},
    {"bytes-max", KEY_BYTES, "SIZE", 0,
     "Maximum total size of keys and values, such as 1500000, 64K, 20M, 3G (0: "
     "no limit)", 0},
    {"evict", KEY_EVICT, "POLICY", 0,
     "What happens at a limit: none refuses writes (the default), unused (or "
     "lru) evicts keys that were not used recently and is best for most "
     "caches, volatile-lru does so only with keys that have a TTL, ttl evicts "
     "those that expire soonest, oldest those written longest ago", 0},
    {"default-ttl", KEY_TTL, "TIME", 0,
     "Time to live of keys that are set without one: 1500ms, 90s, 30m, 12h, "
     "7d (0: none)", 0},
    {"stream", KEY_STREAM, "TIME", 0,
     "Keep changes on disk for this long, so that watches can resume after "
     "restarts: 30m, 24h, 7d (off: delete them)", 0},
    {"stream-with", KEY_CONTENT, "WHAT", 0,
     "What the stream keeps besides keys and strings: documents, previous "
     "(values), documents,previous or none (the default)", 0},
    {"together", KEY_TOGETHER, 0, 0,
     "With create: keep all keys in one group, which makes transactions "
     "faster", 0},
    {"multi-key", KEY_MULTI_KEY, "HOW", 0,
     "How the Redis commands MSET, MGET, DEL, UNLINK, EXISTS and TOUCH treat "
     "keys in several groups: atomic (the default for a new keyspace), or "
     "per-key, which is faster", 0},
    {0},
};

static void take_multi_key(const char *arg, struct argp_state *state,
                           struct coat_keyspace *k)
{
    k->set &= ~(unsigned)KEYSPACE_SET_MULTI_KEY;
    if (!strcmp(arg, "atomic"))
        k->set |= COAT_KEYSPACE_ATOMIC;
    else if (!strcmp(arg, "per-key"))
        k->set |= COAT_KEYSPACE_PER_KEY;
    else
        argp_error(state, "--multi-key must be atomic or per-key, not '%s'",
                   arg);
}

static void take_policy(const char *arg, struct argp_state *state,
                        struct coat_keyspace *k)
{
    unsigned bit = keyspace_evict_bit(slice_str(arg));

    if (!bit)
        argp_error(state, "--evict must be unused, lru, volatile-lru, ttl, "
                   "oldest or none, not '%s'", arg);
    k->set = (k->set & ~(unsigned)KEYSPACE_SET_EVICT) | bit;
}

static void take_stream(const char *arg, struct argp_state *state,
                        struct keyspace_args *a)
{
    a->settings.set |= KEYSPACE_SET_STREAM;
    a->stream_ms = 0;
    if (!strcmp(arg, "off") || !strcmp(arg, "0"))
        return;
    if (!parse_lifetime(arg, &a->stream_ms) ||
        !keyspace_stream_is_valid(a->stream_ms))
        argp_error(state, "--stream must be a time from 1s to 365d, with a "
                          "unit, or off, not '%s'", arg);
}

static void take_content(const char *arg, struct argp_state *state,
                         struct coat_keyspace *k)
{
    unsigned bits = keyspace_content_bits(slice_str(arg));

    if (!bits)
        argp_error(state, "--stream-with must be documents, previous, "
                          "documents,previous or none, not '%s'", arg);
    k->set = (k->set & ~(unsigned)KEYSPACE_SET_CONTENT) | bits;
}

static void check_args(const struct keyspace_args *a, struct argp_state *state)
{
    const struct coat_keyspace *k = &a->settings;
    bool list;

    if (!a->verb)
        argp_error(state, "expected create, alter, drop or list");
    list = !strcmp(a->verb, "list");
    if (!list && strcmp(a->verb, "create") != 0 &&
        strcmp(a->verb, "alter") != 0 && strcmp(a->verb, "drop") != 0)
        argp_error(state, "expected create, alter, drop or list, not '%s'",
                   a->verb);
    if (list == (a->name != NULL))
        argp_error(state, list ? "list takes no name"
                               : "missing keyspace name");
    if (a->name && keyspace_check(slice_str(a->name)))
        argp_error(state, "a keyspace name must be 1 to 64 characters from "
                          "A-Z a-z 0-9 . _ -, not '%.100s'", a->name);
    if (k->set && (list || !strcmp(a->verb, "drop")))
        argp_error(state, "%s takes no settings", a->verb);
    if (!k->set && !strcmp(a->verb, "alter"))
        argp_error(state, "alter needs at least one setting to change");
    if (k->set & KEYSPACE_SET_CONTENT && !a->stream_ms &&
        !strcmp(a->verb, "create"))
        argp_error(state, "--stream-with needs --stream");
    if (k->set & COAT_KEYSPACE_TOGETHER && !strcmp(a->verb, "alter"))
        argp_error(state, "--together can only be set when a keyspace is "
                          "created");
    if (k->set & COAT_KEYSPACE_TOGETHER && k->set & KEYSPACE_SET_MULTI_KEY)
        argp_error(state, "--multi-key does not apply with --together, "
                          "which keeps all keys in one group");
}

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct keyspace_args *a = state->input;
    struct coat_keyspace *k = &a->settings;

    switch (key) {
    case KEY_STREAM:
        take_stream(arg, state, a);
        return 0;
    case KEY_CONTENT:
        take_content(arg, state, k);
        return 0;
    case KEY_KEYS:
        k->set |= COAT_KEYSPACE_KEYS;
        if (!parse_u64(arg, &k->keys_max))
            argp_error(state, "--keys-max must be a number, not '%s'", arg);
        return 0;
    case KEY_BYTES:
        k->set |= COAT_KEYSPACE_BYTES;
        if (!parse_size(arg, &k->bytes_max))
            argp_error(state,
                       "--bytes-max must be a size such as 20M, not '%s'",
                       arg);
        return 0;
    case KEY_TTL:
        k->set |= COAT_KEYSPACE_TTL;
        if (strcmp(arg, "0") != 0 && !parse_lifetime(arg, &k->default_ttl))
            argp_error(state, "--default-ttl must be a time with a unit, such "
                              "as 90s, not '%s'", arg);
        return 0;
    case KEY_TOGETHER:
        k->set |= COAT_KEYSPACE_TOGETHER;
        return 0;
    case KEY_MULTI_KEY:
        take_multi_key(arg, state, k);
        return 0;
    case KEY_EVICT:
        take_policy(arg, state, k);
        return 0;
    case ARGP_KEY_ARG:
        if (state->arg_num > 1)
            argp_error(state, "expected only one keyspace");
        *(state->arg_num ? &a->name : &a->verb) = arg;
        return 0;
    case ARGP_KEY_END:
        check_args(a, state);
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp argp = {
    options, take, "create|alter|drop NAME\nlist",
    "A keyspace is a separate namespace of keys; -k NAME selects one for a "
    "command on keys. create adds a keyspace, alter changes its settings, drop "
    "removes it with all its data, and list shows all keyspaces.\v"
    "--evict needs --keys-max or --bytes-max, and may remove locks, queues and "
    "sessions too. Keys are spread over all groups; with --together "
    "they always share one group, which makes transactions faster, but "
    "throughput is limited to that of one group.",
    cli_common, NULL, NULL};

/* What the cluster means by its refusal. */
static const char *meaning(const struct keys *k, const struct keyspace_args *a,
                           enum coat_status rv)
{
    const struct cluster_map *map = session_client(k->session)->routes.map;
    const struct map_keyspace *known;

    if (rv != COAT_INVALID || !map)
        return coat_session_detail(k->session);
    if (!strcmp(a->verb, "drop"))
        return "this keyspace cannot be dropped";
    known = map_keyspace_named(map, slice_str(a->name));
    if (a->settings.set & KEYSPACE_SET_MULTI_KEY && known &&
        keyspace_is_together(known->id))
        return "--multi-key does not apply to this keyspace, which keeps all "
               "keys in one group";
    return "eviction needs a limit: give --keys-max or --bytes-max, or "
           "--evict none";
}

static int change(struct keys *k, const struct keyspace_args *a)
{
    struct coat_client *c = coat_session_client(k->session);
    struct keyspace_change request =
        keyspace_change_of(!strcmp(a->verb, "create")  ? KEYSPACE_CREATE
                           : !strcmp(a->verb, "alter") ? KEYSPACE_ALTER
                                                       : KEYSPACE_DROP,
                           &a->settings);
    enum coat_status rv;
    char what[128];

    request.stream_ms = a->stream_ms;
    rv = keyspace_submit(c, a->name, request, NULL, coat_session_reply,
                         k->session);
    rv = keys_wait(k, rv, NULL);
    snprintf(what, sizeof what, "keyspace %s %.100s", a->verb, a->name);
    if (rv)
        return cli_fail(k->cli, what, rv, meaning(k, a, rv));
    if (k->cli->output == OUTPUT_JSON) {
        json_t *j = json_object();
        json_object_set_new(j, "keyspace", json_string(a->name));
        json_object_set_new(j, "status", json_string("OK"));
        json_print(j, k->cli->out);
    } else if (k->cli->output == OUTPUT_TABLE) {
        fprintf(k->cli->out, "ok\n");
    }
    return EXIT_DONE;
}

/* ---- list ---- */

struct listing {
    const struct coat_client *client;
    struct report report;
};

static void list_one(const char *name, const struct coat_keyspace *k,
                     void *user)
{
    struct listing *l = user;
    struct report *r = &l->report;
    char keys[24] = "", bytes[24] = "", ttl[32] = "", stream[32] = "";
    const uint64_t stream_ms =
        k->dropping ? 0 : coat_keyspace_stream(l->client, name);
    bool together = k->set & COAT_KEYSPACE_TOGETHER;
    const char *multi = k->set & COAT_KEYSPACE_ATOMIC ? "atomic" : "per-key";

    if (k->keys_max)
        snprintf(keys, sizeof keys, "%" PRIu64, k->keys_max);
    if (k->bytes_max)
        size_format(k->bytes_max, bytes);
    if (k->default_ttl)
        duration_format(k->default_ttl, ttl);
    if (stream_ms)
        duration_format(stream_ms, stream);
    report_row(r, NULL);
    report_text(r, "name", "KEYSPACE", name);
    report_number(r, "id", NULL, k->id);
    report_put(r, "keys_max", json_u64(k->keys_max), "KEYS MAX", "%s", keys);
    report_put(r, "bytes_max", json_u64(k->bytes_max), "BYTES MAX", "%s",
               bytes);
    report_put(r, "default_ttl_ms", json_u64(k->default_ttl), "DEFAULT TTL",
               "%s", ttl);
    report_text(r, "evict", k->set & KEYSPACE_SET_EVICT ? "EVICT" : NULL,
                keyspace_evict_name(k->set));
    report_put(r, "stream_ms", json_u64(stream_ms), "STREAM", "%s", stream);
    report_text(r, "stream_with",
                k->set & KEYSPACE_SET_CONTENT ? "STREAM WITH" : NULL,
                keyspace_content_name(k->set));
    report_put(r, "dropping", json_boolean(k->dropping), "", "%s",
               k->dropping ? "being removed" : together ? "together" : "");
    json_object_set_new(r->row, "together", json_boolean(together));
    report_put(r, "multi_key", together ? json_null() : json_string(multi),
               "MULTI-KEY", "%s", together ? "" : multi);
}

/* The node that is asked may be cut off. An old list is of more use than none
 * to who has to repair something. */
static enum coat_status renew_map(struct keys *k)
{
    struct coat_client *c = session_client(k->session);
    enum coat_status rv = coat_keyspaces_wait(k->session, NULL, NULL);
    struct cluster_map *map;

    if (rv)
        return rv;
    map = current_map_await(k->cli, c->routes.map);
    if (map)
        map_fetch_offer(c, map);
    else if (current_map_is_supported(c->routes.map))
        current_map_warn(k->cli, "keyspace list");
    return COAT_OK;
}

static int list(struct keys *k)
{
    static const struct report_column columns[] = {{"KEYSPACE", false},
                                                   {"KEYS MAX", true},
                                                   {"BYTES MAX", true},
                                                   {"DEFAULT TTL", true},
                                                   {"MULTI-KEY", false},
                                                   {"EVICT", false},
                                                   {"STREAM", true},
                                                   {"STREAM WITH", false},
                                                   {"", false}};
    struct listing l = {.client = session_client(k->session)};
    enum coat_status rv;
    int code = EXIT_DONE;

    report_init(&l.report, columns, ARRAY_LEN(columns));
    rv = renew_map(k);
    if (!rv)
        rv = coat_keyspaces_wait(k->session, list_one, &l);
    if (rv)
        code = cli_fail(k->cli, "keyspace list", rv,
                        coat_session_detail(k->session));
    else
        report_print_as(&l.report, k->cli->output == OUTPUT_JSON, k->cli->out);
    report_release(&l.report);
    return code;
}

int cmd_keyspace(struct cli *cli, int argc, char **argv)
{
    struct keyspace_args a = {0};
    struct keys k;
    int code;

    if (cli_parse(cli, &argp, argc, argv, &a))
        return EXIT_USAGE;
    cli->keyspace = NULL; /* the one of -k need not exist */
    if (!keys_open_pinned(&k, cli))
        return EXIT_USAGE;
    code = strcmp(a.verb, "list") ? change(&k, &a) : list(&k);
    keys_close(&k);
    return code;
}
