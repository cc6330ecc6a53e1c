/* current_map.c - see current_map.h. */
#include "client/cli/admin/current_map.h"

#include <stdlib.h>
#include <sys/random.h>

#include "client/cli/admin/meta_request.h"
#include "client/cli/report.h"
#include "proto/codec/codec.h"
#include "rpc/types.h"

enum {
    TRY_MS = 2000, /* timeout of the first attempt; doubles on each retry */
    PAUSE_MS = 50,
    LEADERS_BYTES_MAX = 64 * 1024,
};

/* Encodes a request for a keyspace that does not exist, which makes the node
 * bring its map up to date. It ends a made-up client session (OP_LEAVE), the
 * only operation that every user may run in any keyspace. */
static void question_encode(struct buf *out)
{
    uint8_t id[ID_BYTES];
    char name[2 * ID_BYTES + 1];
    struct operate_request q = {
        .operation = {.op = OP_LEAVE, .key = slice_str("-"),
                      .value = slice_of(id, sizeof id)}};

    if (getrandom(id, sizeof id, 0) != sizeof id)
        abort(); /* a request this small is never cut short */
    id_format(id, name);
    q.keyspace = slice_str(name);
    operate_request_encode(&q, out);
}

static bool is_no_keyspace(struct slice payload)
{
    struct operate_reply m;

    return !operate_reply_decode(payload, &m) &&
           m.reply.status == STATUS_NO_KEYSPACE;
}

/* Decodes the map in the reply; the caller frees it. Returns NULL if there is
 * none, or if it belongs to another cluster. */
static struct cluster_map *map_of(const struct ask *a)
{
    const struct cluster_map *known = a->user;
    struct cluster_map *map = NULL;
    struct map_reply m;
    struct arena arena;

    arena_init(&arena, NULL, 0, LEADERS_BYTES_MAX);
    if (a->status || map_reply_decode(buf_slice(&a->reply), &arena, &m) ||
        m.status || map_decode(m.map, &map))
        map = NULL;
    arena_release(&arena);
    if (map && !memcmp(map->cluster, known->cluster, ID_BYTES))
        return map;
    map_free(map);
    return NULL;
}

static bool has_map(const struct ask *a)
{
    struct cluster_map *map = map_of(a);
    bool has = map;

    map_free(map);
    return has;
}

/* Fills in the addresses of the endpoints and the nodes. Returns their
 * count. */
static unsigned fill_addresses(struct cli *cli, const struct cluster_map *known,
                               struct ask *asks)
{
    struct address endpoints[CLI_NODES_MAX];
    char error[ADDRESS_ERROR_SIZE];
    unsigned n;

    if (!cli_endpoints(cli, endpoints, &n))
        return 0;
    for (unsigned i = 0; i < n; i++)
        asks[i].address = endpoints[i];
    if (address_is_path(endpoints))
        /* Add no other nodes: an admin socket grants no rights on them. */
        return n;
    for (unsigned i = 0; i < known->n_nodes; i++) {
        unsigned k = 0;
        if (address_parse(slice_str(known->nodes[i].client_address), 7410,
                          &asks[n].address, error))
            continue;
        while (!address_equal(&asks[k].address, &asks[n].address))
            k++;
        n += k == n;
    }
    return n;
}

struct cluster_map *current_map(struct cli *cli,
                                const struct cluster_map *known, uint64_t ms)
{
    struct ask *asks = xcalloc(known->n_nodes + CLI_NODES_MAX, sizeof *asks);
    uint64_t now = meta_request_now(), end = now + ms, try_ms = TRY_MS;
    unsigned n = fill_addresses(cli, known, asks);
    struct cluster_map *map = NULL;
    struct buf question = {0};

    question_encode(&question);
    for (unsigned i = 0; i < n; i++) {
        asks[i].type = MESSAGE_MAP;
        asks[i].tls = cli->secure;
        asks[i].first = buf_slice(&question);
        asks[i].goes_on = is_no_keyspace;
        asks[i].user = known;
        asks[i].cluster = known->cluster;
    }
    for (; !map && now < end; now = meta_request_now()) {
        ask_any(asks, n, MS(MIN_OF(try_ms, end - now)), has_map, MS(0));
        for (unsigned i = 0; i < n && !map; i++)
            map = map_of(&asks[i]);
        for (unsigned i = 0; i < n && !map; i++)
            if (meta_request_await_rate(cli, asks[i].detail)) {
                end = meta_request_now() + ms;
                break;
            }
        ask_release(asks, n);
        try_ms = MIN_OF(2 * try_ms, ms);
        if (!map)
            meta_request_pause(PAUSE_MS);
    }
    buf_release(&question);
    free(asks);
    return map;
}

bool current_map_is_supported(const struct cluster_map *known)
{
    return !known->restoring;
}

struct cluster_map *current_map_await(struct cli *cli,
                                      const struct cluster_map *known)
{
    return current_map(cli, known,
                       current_map_is_supported(known) ? cli->timeout
                                                 : CURRENT_MAP_QUICK_MS);
}

void current_map_warn(const struct cli *cli, const char *what)
{
    fprintf(cli->err, "coatcheck: %s: the meta group did not confirm the "
            "cluster map: keyspace information may be out of date\n", what);
}

bool current_map_try(struct cli *cli, struct survey *s, uint64_t ms)
{
    struct cluster_map *map =
        current_map(cli, s->map, MIN_OF(ms, (uint64_t)cli->timeout));

    if (!map)
        return false;
    if (map->epoch > s->map->epoch)
        survey_adopt(s, map);
    else
        map_free(map);
    return true;
}

int current_map_need(struct cli *cli, const char *what, struct survey *s)
{
    if (!current_map_is_supported(s->map)) {
        current_map_try(cli, s, CURRENT_MAP_QUICK_MS);
        return 0;
    }
    return current_map_try(cli, s, cli->timeout)
               ? 0
               : cli_error(cli, EXIT_UNAVAILABLE, "%s: the meta group did not "
                           "confirm the cluster map: see `coatcheck status`",
                           what);
}
