/* heal.c - a node gets its cluster map from one that it does not know.
 *
 * It may have lost the map. Its identity says which cluster it belongs to, its
 * log and stores are whole, but it knows nobody's address. The others know its
 * own, and call: it answers under the name that they use, asks for their map,
 * and begins as after any start when that map has its data directory in it.
 * Until then it has no shard, and whatever else they say is not listened to.
 *
 * So it is with a map that has grown old while the node was away: maps travel
 * between nodes that know each other, and those that it knows may be gone. */
#include "node/shell/peer/lanes.h"

#include <inttypes.h>
#include <stdlib.h>

#include "node/core/peer/peer_item.h"
#include "node/shell/start.h"
#include "node/shell/threads/main_loop.h"
#include "proto/base/log.h"

static bool has_lost_map(const struct node *n)
{
    return n->dir.init == INIT_STATE_ACTIVE && !n->dir.map && !n->stopping;
}

/* Who is connected with the meta group's leader has each map soon. */
static void check_cut_off(struct loop *first, void *cut_off)
{
    const struct shard *s = first->shard;
    const struct link *link =
        link_of(first->node->links, shard_leader_node(s, 0));

    *(bool *)cut_off =
        !shard_leads(s, 0) && !(link && link->lanes[CHANNEL_CONTROL].conn);
}

bool heal_is_cut_off(const struct links *l)
{
    bool cut_off = false;

    main_loop_call(l->n, check_cut_off, &cut_off);
    return cut_off;
}

bool heal_wants(struct links *l, const struct hello *h)
{
    const struct cluster_map *map = greet_map(l);
    const struct trust t = greet_trust(l, h->node);

    if (!h->node || !hello_level(h->knows) ||
        memcmp(h->cluster, l->n->dir.cluster, ID_BYTES))
        return false;
    if (has_lost_map(l->n))
        return true;
    return map && !l->stopping && trust_map(&t, h) &&
           h->to == l->n->id && h->node >= map->next_node &&
           h->map_epoch > map->epoch && heal_is_cut_off(l);
}

void heal_ask(struct accepted *a, uint32_t node)
{
    struct frame_header h = {.type = MESSAGE_ITEMS, .kind = FRAME_ONEWAY};
    struct buf items = {0};
    struct slice part;

    a->heals = node;
    conn_limit(a->conn, FRAME_PAYLOAD_MAX);
    item_end(&items, item_begin(&items, ITEM_MAP_ASK));
    part = buf_slice(&items);
    if (conn_send(a->conn, &h, &part, 1, CONN_CONTROL) != STATUS_OK)
        conn_close(a->conn, STATUS_BUSY, "the send queue is full");
    buf_release(&items);
}

void heal_follow_map(struct links *l, const struct cluster_map *map)
{
    for (struct accepted *a = l->accepted; a; a = a->next)
        if (a->heals && a->heals < map->next_node)
            conn_close(a->conn, STATUS_CANCELLED, "the map has arrived");
}

static void take_map(struct links *l, const struct cluster_map *map)
{
    struct node *n = l->n;
    char error[DATADIR_ERROR_SIZE];

    if (memcmp(map->cluster, n->dir.cluster, ID_BYTES) ||
        !map_node_of_directory(map, n->dir.directory)) {
        log_error("map_refused", "epoch=%" PRIu64
                  " why=\"this data directory is not in it\"", map->epoch);
        return;
    }
    if (!has_lost_map(n)) {
        node_save_map(n, map);
        return;
    }
    if (datadir_save_map(&n->dir, map) != STATUS_OK)
        return; /* told; they are asked again when they call again */
    log_info("map_healed", "epoch=%" PRIu64, map->epoch);
    if (start_replicas(n, error) != STATUS_OK)
        node_die("start_replicas", error);
    start_begin(n);
    heal_follow_map(l, map);
}

void heal_frame(struct accepted *a, const struct frame_header *h,
                struct slice payload)
{
    struct reader in = reader_of(payload);
    struct links *l = a->links;
    struct cluster_map *map = NULL;
    enum item_type type;
    struct slice body;

    if (h->type != MESSAGE_ITEMS || l->n->stopping)
        return;
    while (!map && item_next(&in, &type, &body))
        if (type == ITEM_MAP_DATA && map_decode(body, &map) != STATUS_OK)
            map = NULL;
    if (map)
        take_map(l, map);
    map_free(map);
}
