/* scans.c - SCAN and KEYS, at one node, or at the master or one replica of
 * every shard of CLUSTER SLOTS.
 *
 * A listing has every key that exists throughout. In a stable cluster, it has
 * each once. Other keys come and go between them, so cursors lose their key.
 * Every slot map names a second node, and with replica ports a replica for
 * every slot of a stable cluster. */
#include <stdlib.h>

#include "tests/sim/faults/steward.h"
#include "tests/sim/redis/app.h"

enum { APPS = 3, KEYS = 40, PREFIX = sizeof "listed:" - 1 };

static struct listing {
    bool running, clustered, uses_keys, at_replicas;
    bool moved;          /* it has continued on another connection */
    unsigned connection; /* of its last page */
    uint64_t masters;    /* a bit for each node ID that is left */
    struct {
        uint32_t node;
        enum host_port port;
    } at[64];            /* where to list each of those */
    int64_t cursor;
    unsigned seen[KEYS];
} listings[APPS];

/* Cluster clients may miss keys after a node has started. */
static bool any_node_has_restarted(void)
{
    for (unsigned i = 0; i < apps.trial->c.o.nodes; i++)
        if (apps.trial->c.nodes[i].boot > 1)
            return true;
    return false;
}

static void finish(const struct app *a, struct listing *l)
{
    bool once = (apps.stable && !l->moved) || (l->uses_keys && !l->clustered);

    l->running = false;
    if (l->clustered && any_node_has_restarted())
        return;
    for (unsigned key = 0; key < KEYS; key++)
        if (!l->seen[key] || (once && l->seen[key] > 1))
            app_fail("connection %u: a listing%s has key %u %u times",
                     a->connection,
                     l->at_replicas ? " at replicas"
                     : l->clustered ? " of all masters" : "",
                     key, l->seen[key]);
}

static void on_page(struct app *a, const struct resp *r, unsigned tag UNUSED)
{
    struct listing *l = &listings[a->index];
    const struct resp *keys;

    if (!reply_is_ok(r))
        return;
    keys = l->uses_keys ? r : reply_item(r, 1);
    l->cursor = l->uses_keys ? 0 : reply_item(r, 0)->number;
    for (size_t i = 0; i < keys->n; i++) {
        char *end;
        if (!reply_starts(&keys->items[i], "listed:"))
            app_fail("connection %u lists a key that does not match",
                     a->connection);
        unsigned long key =
            strtoul((const char *)keys->items[i].text.data + PREFIX, &end, 10);
        l->seen[key % KEYS] += *end != '+';
    }
    if (l->cursor)
        return;
    l->masters &= l->masters - 1;
    if (!l->masters)
        finish(a, l);
}

/* Returns true if there are several nodes, and the map has their ports. */
static bool has_replica_ports(void)
{
    const struct cluster_map *map = steward_map(&apps.trial->c);

    return map->n_nodes > 1 && map->nodes[0].redis_replica_port;
}

static void on_slots(struct app *a, const struct resp *r, unsigned tag UNUSED)
{
    struct listing *l = &listings[a->index];
    int64_t slots = 0;
    uint64_t named = 0;

    for (size_t i = 0; r && i < r->n; i++) {
        const struct resp *range = &r->items[i];
        slots += reply_item(range, 1)->number - range->items[0].number + 1;
        const uint32_t master = reply_node(reply_item(reply_item(range, 2), 0));
        const unsigned replicas = (unsigned)range->n - 3;
        const struct resp *at = reply_item(
            range, l->at_replicas && replicas ? 3 + app_draw(replicas) : 2);
        l->masters |= UINT64_C(1) << master;
        l->at[master].node = reply_node(reply_item(at, 0));
        l->at[master].port = (enum host_port)reply_item(at, 1)->number;
        if (!replicas && apps.stable && has_replica_ports())
            app_fail("connection %u: a slot has no replica", a->connection);
        for (size_t k = 2; k < range->n; k++)
            named |= UINT64_C(1) << reply_node(reply_item(&range->items[k], 0));
    }
    if (named && apps.trial->c.o.nodes >= 3 && !(named & (named - 1)))
        app_fail("connection %u: the slot map names one node", a->connection);
    l->running = slots == SLOT_COUNT;
}

static void start(struct app *a, struct listing *l)
{
    *l = (struct listing){.running = true, .clustered = a->index > 0,
                          .connection = a->connection};
    l->uses_keys = !app_draw(3);
    l->at_replicas = a->index == APPS - 1;
    if (l->clustered)
        app_send(a, on_slots, 0, "CLUSTER SLOTS");
    else if (!app_draw(4))
        app_send(a, NULL, 0, "READONLY"); /* as valkey-cli --bigkeys does */
}

static bool connect_to_shard(struct app *a, const struct listing *l)
{
    const int master = __builtin_ctzll(l->masters);
    struct sim_node *n = cluster_node(&apps.trial->c, l->at[master].node);

    return (a->node == n && a->connection == l->connection && l->cursor) ||
           app_connect(a, n, l->at[master].port);
}

static void step(struct app *a)
{
    struct listing *l = &listings[a->index];

    if (!l->running) {
        start(a, l);
        return;
    }
    if (l->clustered && !connect_to_shard(a, l)) {
        l->running = false;
        return;
    }
    l->moved |= l->cursor && l->connection != a->connection;
    l->connection = a->connection;
    if (!l->clustered && app_draw(2)) {
        unsigned key = app_draw(KEYS);
        app_send(a, NULL, 0,
                 app_draw(2) ? "INCR listed:%u+" : "DEL listed:%u+", key);
    }
    if (l->uses_keys)
        app_send(a, on_page, 0, "KEYS listed:*");
    else
        app_send(a, on_page, 0, "SCAN %lld MATCH listed:* COUNT %u",
                 (long long)l->cursor, 1 + app_draw(KEYS));
}

static void prepare(struct app *a)
{
    for (unsigned key = 0; key < KEYS; key++)
        app_send(a, NULL, 0, "SET listed:%u 1", key);
}

const struct app_workload scans_workload = {
    .apps = APPS, .pause_ms = 120, .prepare = prepare, .step = step};
