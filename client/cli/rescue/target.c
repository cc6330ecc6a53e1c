/* target.c - see target.h. */
#include "client/cli/rescue/target.h"

#include "client/cli/admin/current_map.h"
#include "client/cli/kv/keys.h"
#include "proto/op/keyspace.h"
#include "proto/slot.h"

static int close_with(struct keys *k, const char *verb, enum coat_status rv)
{
    char what[128];
    int code = 0;

    snprintf(what, sizeof what, "restore: %s keyspace %s", verb,
             k->cli->keyspace);
    if (rv)
        code = cli_fail(k->cli, what, rv, coat_session_detail(k->session));
    keys_close(k);
    return code;
}

static int find_key(struct cli *cli, bool *found)
{
    struct coat_scan_options o = COAT_SCAN_OPTIONS;
    struct coat_scan *scan = NULL;
    struct coat_entry entry;
    enum coat_status rv;
    struct keys k;

    if (!keys_open_pinned(&k, cli))
        return EXIT_USAGE;
    o.flags = COAT_KEYS_ONLY;
    o.limit = 1;
    rv = coat_scan_open(k.session, &o, &scan);
    if (!rv)
        rv = coat_scan_next(scan, &entry);
    coat_scan_close(scan);
    *found = !rv;
    return close_with(&k, "read", rv == COAT_NOT_FOUND ? COAT_OK : rv);
}

static int read_map(struct cli *cli, struct survey *s, struct target *out)
{
    const struct map_keyspace *k;
    int code;

    if (!s->map)
        return cli_fail(cli, "restore", COAT_NOT_INITIALISED, "");
    if (s->map->role.kind != CLUSTER_PRIMARY)
        return cli_fail(cli, "restore", COAT_READONLY, "");
    if (s->map->restoring)
        return cli_error(cli, EXIT_REFUSED, "restore: --only needs a running "
                         "cluster, but this one waits for a full restore");
    code = current_map_need(cli, "restore", s);
    k = map_keyspace_named(s->map, slice_str(cli->keyspace));
    memcpy(out->cluster, s->map->cluster, ID_BYTES);
    out->steps = s->map->value_limit.steps;
    out->exists = k != NULL;
    if (k)
        out->keyspace = *k;
    return code;
}

int target_inspect(struct cli *cli, struct target *out)
{
    struct survey s;
    int code = survey_map(cli, &s);

    *out = (struct target){0};
    if (!code)
        code = read_map(cli, &s, out);
    survey_release(&s);
    return code || !out->exists ? code : find_key(cli, &out->has_keys);
}

int target_create(struct cli *cli, struct target *t,
                  const struct map_keyspace *source)
{
    struct coat_keyspace s = {.set = source->counted ? COAT_KEYSPACE_KEYS : 0};
    struct keys k;
    int code;

    if (keyspace_is_together(source->id))
        s.set |= COAT_KEYSPACE_TOGETHER;
    else
        s.set |= source->atomic ? COAT_KEYSPACE_ATOMIC : COAT_KEYSPACE_PER_KEY;
    if (!keys_open_pinned(&k, cli))
        return EXIT_USAGE;
    code = close_with(
        &k, "create",
        coat_keyspace_create_wait(k.session, cli->keyspace, &s, NULL, NULL));
    return code ? code : target_inspect(cli, t);
}

int target_configure(struct cli *cli, const struct map_keyspace *source)
{
    struct coat_keyspace s = {.keys_max = source->keys_max,
                              .bytes_max = source->bytes_max,
                              .default_ttl = source->default_ttl_ms};
    enum coat_status rv = COAT_OK;
    struct keys k;

    s.set = (s.keys_max ? COAT_KEYSPACE_KEYS : 0) |
            (s.bytes_max ? COAT_KEYSPACE_BYTES : 0) |
            (s.default_ttl ? COAT_KEYSPACE_TTL : 0) |
            (source->evict ? keyspace_policy_bit(source->evict) : 0) |
            source->stream_content * (unsigned)KEYSPACE_SET_PREVIOUS;
    if (!keys_open_pinned(&k, cli))
        return EXIT_USAGE;
    if (s.set)
        rv = coat_keyspace_alter_wait(k.session, cli->keyspace, &s, NULL, NULL);
    if (!rv && source->stream_ms)
        rv = coat_keyspace_set_stream_wait(k.session, cli->keyspace,
                                           source->stream_ms, NULL, NULL);
    return close_with(&k, "alter", rv);
}
