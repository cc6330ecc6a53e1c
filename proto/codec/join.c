/* join.c - see join.h. Its messages are in envelope.c. */
#include "proto/codec/join.h"

#include <stdio.h>
#include <string.h>

#include "proto/map/founding.h"

bool zone_name_fits(struct slice name)
{
    for (size_t i = 0; i < name.size; i++) {
        uint8_t c = name.data[i];
        if ((c < '0' || c > '9') && ((c | 0x20) < 'a' || (c | 0x20) > 'z') &&
            c != '.' && c != '_' && c != '-')
            return false;
    }
    return name.size <= ZONE_NAME_MAX;
}

/* Returns true if `n` may have stopped before it saved its first map. */
static bool may_be_joining(const struct cluster_map *map,
                           const struct map_node *n)
{
    for (unsigned i = 0; i < map->n_groups; i++) {
        const struct map_replica *r = map_replica_on(&map->groups[i], n->id);
        if (r && r->state != REPLICA_CREATING)
            return false;
    }
    return !n->lost;
}

const struct map_node *join_known(const struct cluster_map *map,
                                  const struct join_request *q)
{
    const struct map_node *n =
        map_node_of_directory(map, q->row.directory);

    /* A node that stopped while joining may return at new addresses. To keep
     * out a copy of a running node's data directory, the map must list the node
     * as unresponsive. A copy of a node that ran earlier is rejected by the
     * peer handshake. */
    if (n && n->silent_since && may_be_joining(map, n))
        return n;
    return n && !strcmp(n->client_address, q->row.client_address) &&
                   !strcmp(n->peer_address, q->row.peer_address)
               ? n
               : NULL;
}

const struct map_node *join_former_self(const struct cluster_map *map,
                                        const struct join_request *q)
{
    const struct map_node *namesake = NULL;
    unsigned namesakes = 0;

    if (q->place_of || map_node_of_directory(map, q->row.directory))
        return NULL;
    for (unsigned i = 0; i < map->n_nodes; i++) {
        const struct map_node *n = &map->nodes[i];
        if (q->by_name && n->name[0] && !strcmp(n->name, q->row.name) &&
            n->state != NODE_LEAVING && !n->lost) {
            namesake = n;
            namesakes++;
        }
    }
    if (namesakes == 1)
        return namesake;
    for (unsigned i = 0; i < map->n_nodes; i++) {
        const struct map_node *n = &map->nodes[i];
        if (!strcmp(n->peer_address, q->row.peer_address) &&
            (!q->by_name || !n->name[0] || !strcmp(n->name, q->row.name)))
            return n;
    }
    return NULL;
}

/* Reports an address that the map assigns to another data directory, which
 * means lost data or a configuration error. */
static enum status taken(const struct map_node *n, const char *address,
                         char *why)
{
    snprintf(why, JOIN_WHY_SIZE,
             "%s is the address of node %u, which has a different data "
             "directory: if node %u's data is lost, run `coatcheck node "
             "replace %u` to replace it with this node",
             address, n->id, n->id, n->id);
    return STATUS_EXISTS;
}

static enum status needs_operator(const struct map_node *former,
                                  const struct join_request *q, char *why)
{
    bool moved = strcmp(former->client_address, q->row.client_address) != 0;

    snprintf(why, JOIN_WHY_SIZE,
             "it was node %u, but its data directory is empty: if the data is "
             "lost, set auto-replace or run %s`coatcheck node replace %u%s`",
             former->id, moved ? "`coatcheck node add` and " : "", former->id,
             moved ? " --with NEW" : "");
    return STATUS_EXISTS;
}

enum status join_check(const struct cluster_map *map,
                       const struct join_request *q, bool outgrown, char *why)
{
    const struct map_node *known =
        map_node_of_directory(map, q->row.directory);
    const struct map_node *former = join_former_self(map, q);

    *why = 0;
    if (q->only && memcmp(q->cluster, map->cluster, ID_BYTES)) {
        snprintf(why, JOIN_WHY_SIZE, "the node that was contacted belongs to "
                                     "another cluster: check the addresses");
        return STATUS_WRONG_CLUSTER;
    }
    if (outgrown) {
        snprintf(why, JOIN_WHY_SIZE, "the joining node's release is too old "
                                     "for this cluster: upgrade it");
        return STATUS_WRONG_VERSION;
    }
    if (known && !join_known(map, q)) {
        snprintf(why, JOIN_WHY_SIZE,
                 "its data directory is a copy of that of node %u (%.100s), "
                 "made before that node joined: start it with an empty one%s",
                 known->id, known->client_address,
                 may_be_joining(map, known)
                     ? ". If it is that node and has moved while joining, it "
                       "can join once that node is marked as silent"
                     : "");
        return STATUS_EXISTS;
    }
    /* Accept a node that was already admitted. If its addresses have changed,
     * it publishes them itself, like any member. */
    if (known)
        return STATUS_OK;
    if (former && !q->replace && q->by_name)
        return needs_operator(former, q, why);
    for (unsigned i = 0; i < map->n_nodes; i++) {
        const struct map_node *n = &map->nodes[i];
        if (n->id == q->place_of || (q->replace && n == former))
            continue;
        if (!strcmp(n->client_address, q->row.client_address))
            return taken(n, n->client_address, why);
        if (!strcmp(n->peer_address, q->row.peer_address))
            return taken(n, n->peer_address, why);
    }
    return STATUS_OK;
}
