/* map_codec.c - the cluster map as a ClusterMap message, through protobuf-c.
 *
 * The map is met on the wire and on disk, so decoding trusts nothing: counts
 * and sizes are held to limits.h, then map_check() has the last word. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "proto/client.pb-c.h"
#include "proto/codec/codec_arena.h"
#include "proto/codec/slot_ranges.h"
#include "proto/map/map.h"
#include "proto/map/map_change.h"
#include "proto/slot.h"

/* What a map of the largest counts takes to decode, and a part of it; with room
 * to spare. */
enum { ARENA_MAP_MAX = 32 << 20, ARENA_ROW_MAX = 64 << 10 };

/* ---- encoding ---- */

static void *take(struct arena *a, size_t n, size_t size)
{
    void *p = arena_alloc(a, n * size);

    assert(p); /* a valid map fits */
    return memset(p, 0, n * size);
}

/* An array for `n` pointers to rows. */
static void *pointers(struct arena *a, size_t n)
{
    return take(a, n, sizeof(void *));
}

static ProtobufCBinaryData id_binary(const uint8_t *id)
{
    return (ProtobufCBinaryData){ID_BYTES, (uint8_t *)(uintptr_t)id};
}

static char *text_of(const char *s)
{
    return (char *)(uintptr_t)s; /* packing reads only */
}

static void node_fill(const struct map_node *from, Coat__Wire__MapNode *to)
{
    coat__wire__map_node__init(to);
    to->id = from->id;
    to->directory = id_binary(from->directory);
    to->client_address = text_of(from->client_address);
    to->peer_address = text_of(from->peer_address);
    if (from->redis_address[0])
        to->redis_address = text_of(from->redis_address);
    if (from->redis_cluster_address[0])
        to->redis_cluster_address = text_of(from->redis_cluster_address);
    to->has_redis_replica_port = from->redis_replica_port != 0;
    to->redis_replica_port = from->redis_replica_port;
    if (from->name[0])
        to->name = text_of(from->name);
    if (from->zone[0])
        to->zone = text_of(from->zone);
    to->has_weight = from->weight != MAP_WEIGHT_USUAL;
    to->weight = from->weight;
    to->has_state = from->state != NODE_SERVING;
    to->state = (Coat__Wire__NodeState)from->state;
    to->has_silent_since = from->silent_since != 0;
    to->silent_since = from->silent_since;
    to->has_heir = (to->heir = from->heir) != 0;
    to->has_lost = to->lost = from->lost;
}

static Coat__Wire__MapGroup *group_fill(struct arena *a,
                                        const struct map_group *from)
{
    Coat__Wire__MapGroup *to = take(a, 1, sizeof *to);
    Coat__Wire__MapReplica *rows = take(a, from->n_replicas, sizeof *rows);

    coat__wire__map_group__init(to);
    to->id = from->id;
    to->has_weight = 1;
    to->weight = from->weight;
    to->has_wanted = from->wanted != from->n_replicas;
    to->wanted = from->wanted;
    to->has_changed = (to->changed = from->changed) != 0;
    to->has_sealed = to->sealed = from->sealed;
    to->has_settle = (to->settle = from->settle) != 0;
    to->has_floor = (to->floor = from->floor) != 0;
    to->has_state = (to->state = from->state) != GROUP_SERVING;
    to->has_leader_reason = (to->leader_reason = from->leader_reason) != 0;
    to->has_placing = to->placing = from->placing;
    to->has_linger = (to->linger = from->linger_ms) != 0;
    to->has_empty_since = (to->empty_since = from->empty_since) != 0;
    to->n_replicas = MIN_OF(from->n_replicas, REPLICA_COUNT_MAX);
    to->replicas = pointers(a, from->n_replicas);
    to->n_more = from->n_replicas - to->n_replicas;
    to->more = to->replicas + to->n_replicas;
    for (unsigned i = 0; i < from->n_replicas; i++) {
        const struct map_replica *r = &from->replicas[i];
        coat__wire__map_replica__init(&rows[i]);
        rows[i].id = r->id;
        rows[i].node = r->node;
        rows[i].directory = id_binary(r->directory);
        rows[i].has_leaving = rows[i].leaving = r->state == REPLICA_LEAVING;
        rows[i].has_was = (rows[i].was = r->was) != 0;
        rows[i].state = r->state == REPLICA_CREATING
                            ? COAT__WIRE__REPLICA_STATE__CREATING
                            : COAT__WIRE__REPLICA_STATE__ACTIVE;
        to->replicas[i] = &rows[i];
    }
    return to;
}

/* Whose keys live together comes last; clients are told of it elsewhere. */
static void keyspaces_split(Coat__Wire__ClusterMap *to)
{
    size_t n = to->n_keyspaces, k = 0;

    while (n && keyspace_is_together(to->keyspaces[n - 1]->id))
        n--;
    to->together = to->keyspaces + n;
    to->n_together = to->n_keyspaces - n;
    to->n_keyspaces = n;
    for (size_t i = 0; i < to->n_purged; i++)
        if (!keyspace_is_together(to->purged[i]->keyspace))
            to->purged[k++] = to->purged[i];
    to->n_purged = k;
}

static void keyspace_fill(const struct map_keyspace *k,
                          Coat__Wire__MapKeyspace *row)
{
    coat__wire__map_keyspace__init(row);
    row->id = k->id;
    row->name = text_of(k->name);
    row->has_dropping = row->dropping = k->state == KEYSPACE_DROPPING;
    row->has_counted = row->counted = k->counted;
    row->has_atomic = row->atomic = k->atomic;
    row->has_counted_late = row->counted_late = k->counted_late;
    row->has_evict = (row->evict = evict_base(k->evict)) != 0;
    row->has_evict_unused = row->evict_unused = k->evict == EVICT_UNUSED;
    row->has_evict_volatile_lru = row->evict_volatile_lru =
        k->evict == EVICT_VOLATILE_LRU;
    row->has_keys_max = (row->keys_max = k->keys_max) != 0;
    row->has_bytes_max = (row->bytes_max = k->bytes_max) != 0;
    row->has_default_ttl = (row->default_ttl = k->default_ttl_ms) != 0;
    row->has_stream = (row->stream = k->stream_ms) != 0;
    row->has_stream_content = (row->stream_content = k->stream_content) != 0;
    row->has_changed = (row->changed = k->changed) != 0;
    row->has_altered = (row->altered = k->altered) != 0;
}

static void keyspaces_fill(struct arena *a, const struct cluster_map *from,
                           Coat__Wire__ClusterMap *to)
{
    Coat__Wire__MapKeyspace *rows = take(a, from->n_keyspaces, sizeof *rows);
    Coat__Wire__MapPurged *purged = take(a, from->n_purged, sizeof *purged);

    to->n_keyspaces = from->n_keyspaces;
    to->keyspaces = pointers(a, from->n_keyspaces);
    for (unsigned i = 0; i < from->n_keyspaces; i++) {
        keyspace_fill(&from->keyspaces[i], &rows[i]);
        to->keyspaces[i] = &rows[i];
    }
    to->has_next_keyspace = 1;
    to->next_keyspace = from->next_keyspace;
    to->has_next_together = from->next_together != 0;
    to->next_together = from->next_together;
    to->n_purged = from->n_purged;
    to->purged = pointers(a, from->n_purged);
    for (unsigned i = 0; i < from->n_purged; i++) {
        coat__wire__map_purged__init(&purged[i]);
        purged[i].keyspace = from->purged[i].keyspace;
        purged[i].group = from->purged[i].group;
        to->purged[i] = &purged[i];
    }
}

static void moves_fill(struct arena *a, const struct cluster_map *from,
                       Coat__Wire__ClusterMap *to)
{
    Coat__Wire__MapMove *rows = take(a, from->n_moves, sizeof *rows);

    to->has_next_move = (to->next_move = from->next_move) != 1;
    to->n_moves = from->n_moves;
    to->moves = pointers(a, from->n_moves);
    for (unsigned i = 0; i < from->n_moves; i++) {
        const struct map_move *m = &from->moves[i];
        struct buf slots = {0};
        coat__wire__map_move__init(&rows[i]);
        rows[i].id = m->id;
        rows[i].from = m->from;
        rows[i].to = m->to;
        slot_set_encode(&m->slots, &slots);
        rows[i].slots = (ProtobufCBinaryData){slots.size,
                                              take(a, 1, slots.size)};
        memcpy(rows[i].slots.data, slots.data, slots.size);
        buf_release(&slots);
        rows[i].has_cancelled = rows[i].cancelled = m->cancelled;
        rows[i].has_taken = rows[i].taken = m->taken;
        to->moves[i] = &rows[i];
    }
}

static void lists_fill(struct arena *a, const struct cluster_map *from,
                       Coat__Wire__ClusterMap *to)
{
    Coat__Wire__MapNode *nodes = take(a, from->n_nodes, sizeof *nodes);

    to->n_nodes = from->n_nodes;
    to->nodes = pointers(a, from->n_nodes);
    for (unsigned i = 0; i < from->n_nodes; i++) {
        node_fill(&from->nodes[i], &nodes[i]);
        to->nodes[i] = &nodes[i];
    }
    to->n_groups = from->n_groups;
    to->groups = pointers(a, from->n_groups);
    for (unsigned i = 0; i < from->n_groups; i++)
        to->groups[i] = group_fill(a, &from->groups[i]);
    keyspaces_fill(a, from, to);
    moves_fill(a, from, to);
}

/* What has its usual value is left out: programs of the first level drop what
 * they do not know, and shall make the same bytes. */
static void settings_fill(const struct cluster_map *from,
                          Coat__Wire__ClusterMap *to)
{
    uint32_t last = from->nodes[from->n_nodes - 1].id;
    uint32_t last_group = from->groups[from->n_groups - 1].id;

    to->has_next_node = (to->next_node = from->next_node) != last + 1;
    to->next_group = from->next_group;
    to->has_next_group = from->next_group != last_group + 1;
    to->has_level = (to->level = from->level) != 1;
    to->has_guards_since = (to->guards_since = from->guards_since_ms) != 0;
    to->has_paused = to->paused = from->paused;
    to->has_ignores_clients = to->ignores_clients = from->ignores_clients;
    to->has_read_leases = to->read_leases = from->read_leases;
    to->has_restoring = to->restoring = from->restoring;
    to->has_last_backup = (to->last_backup = from->last_backup_ms) != 0;
    to->archive_interval = from->archive_interval_ms;
    to->has_archive_interval = to->archive_interval != 0;
    to->has_archive_fence = (to->archive_fence = from->archive_fence_ms) != 0;
    to->has_startup_wait = (to->startup_wait = from->startup_wait_ms) != 0;
    to->has_has_standby = to->has_standby = from->has_standby;
    to->has_compacting = to->compacting = from->compacting;
    to->has_value_steps = (to->value_steps = from->value_limit.steps) != 0;
    to->value_peak_steps = from->value_limit.peak_steps;
    to->has_value_peak_steps = to->value_peak_steps != 0;
    to->has_on_demand = to->on_demand = from->on_demand;
    to->has_group_bytes = (to->group_bytes = from->group_bytes) != 0;
    to->has_copies_fixed = to->copies_fixed = from->copies_fixed;
    to->has_backup = (to->backup = from->backup) != 0;
    to->has_recovered = (to->recovered = from->recovered) != 0;
    to->has_access_epoch = (to->access_epoch = from->access_epoch) != 0;
    to->replace_after = from->replace_after_ms;
    to->has_replace_after = to->replace_after != REPLACE_AFTER_MS;
    to->has_copies = (to->copies = from->copies) != COPIES_USUAL;
    to->has_move_rate = (to->move_rate = from->move_rate) != MOVE_RATE_USUAL;
    to->has_notify = (to->notify = from->notify) != 0;
}

static void encode(const struct cluster_map *map, bool for_clients,
                   struct buf *out)
{
    Coat__Wire__ClusterMap m = COAT__WIRE__CLUSTER_MAP__INIT;
    struct buf rest = {0}, role = {0};
    struct arena arena;
    size_t size;

    arena_init(&arena, NULL, 0, ARENA_MAP_MAX);
    m.cluster = id_binary(map->cluster);
    m.epoch = map->epoch;
    m.next_replica = map->next_replica;
    settings_fill(map, &m);
    if (map->role.epoch) {
        map_role_encode(&map->role, &role);
        m.has_role = true;
        m.role = (ProtobufCBinaryData){role.size, role.data};
    }
    lists_fill(&arena, map, &m);
    if (for_clients)
        keyspaces_split(&m);
    size = coat__wire__cluster_map__get_packed_size(&m);
    coat__wire__cluster_map__pack(&m, buf_grow(&rest, size));
    slot_ranges_insert(buf_slice(&rest), map->owner, out);
    buf_release(&role);
    buf_release(&rest);
    arena_release(&arena);
}

void map_encode(const struct cluster_map *map, struct buf *out)
{
    encode(map, false, out);
}

void map_encode_for_clients(const struct cluster_map *map, struct buf *out)
{
    encode(map, true, out);
}

/* ---- decoding ---- */

static bool id_read(ProtobufCBinaryData from, uint8_t *to)
{
    if (from.len != ID_BYTES)
        return false;
    memcpy(to, from.data, ID_BYTES);
    return true;
}

/* `max` is the longest text without its NUL. */
static bool text_read(const char *from, char *to, size_t max)
{
    size_t n = strlen(from);

    if (n > max)
        return false;
    memcpy(to, from, n + 1);
    return true;
}

static bool node_read(const Coat__Wire__MapNode *from, struct map_node *to)
{
    const char *cluster = from->redis_cluster_address;

    to->id = from->id;
    to->weight = from->weight;
    to->state = (enum node_state)from->state;
    to->silent_since = from->silent_since;
    to->heir = from->heir;
    to->lost = from->lost;
    to->redis_replica_port = (uint16_t)from->redis_replica_port;
    return from->redis_replica_port < UINT16_MAX &&
           id_read(from->directory, to->directory) &&
           text_read(from->zone ? from->zone : "", to->zone, ZONE_NAME_MAX) &&
           text_read(from->name ? from->name : "", to->name, ADDRESS_MAX) &&
           text_read(from->client_address, to->client_address, ADDRESS_MAX) &&
           text_read(from->peer_address, to->peer_address, ADDRESS_MAX) &&
           text_read(from->redis_address ? from->redis_address : "",
                     to->redis_address, ADDRESS_MAX) &&
           text_read(cluster ? cluster : "", to->redis_cluster_address,
                     ADDRESS_MAX);
}

static bool group_read(const Coat__Wire__MapGroup *from, struct map_group *to)
{
    if (from->n_replicas > REPLICA_COUNT_MAX ||
        from->n_more > REPLICA_ROWS_MAX - REPLICA_COUNT_MAX)
        return false;
    to->id = from->id;
    to->weight = from->weight;
    to->n_replicas = (unsigned)(from->n_replicas + from->n_more);
    to->wanted = from->has_wanted ? from->wanted : to->n_replicas;
    to->changed = from->changed;
    to->sealed = from->sealed;
    to->settle = from->settle;
    to->floor = from->floor;
    to->state = (enum group_state)from->state;
    to->leader_reason = (enum leader_reason)from->leader_reason;
    to->placing = from->placing;
    to->linger_ms = from->linger;
    to->empty_since = from->empty_since;
    for (unsigned i = 0; i < to->n_replicas; i++) {
        const Coat__Wire__MapReplica *r =
            i < from->n_replicas ? from->replicas[i]
                                 : from->more[i - from->n_replicas];
        to->replicas[i].id = r->id;
        to->replicas[i].node = r->node;
        to->replicas[i].was = r->was;
        to->replicas[i].state =
            r->leaving ? REPLICA_LEAVING : (enum replica_state)r->state;
        if (!id_read(r->directory, to->replicas[i].directory))
            return false;
    }
    return true;
}

static bool keyspace_read(const Coat__Wire__MapKeyspace *k,
                          struct map_keyspace *out)
{
    *out = (struct map_keyspace){
        .id = k->id,
        .state = k->dropping ? KEYSPACE_DROPPING : KEYSPACE_ACTIVE,
        .counted = k->counted,
        .atomic = k->atomic,
        .counted_late = k->counted_late,
        .evict = k->evict == EVICT_OLDEST && k->evict_unused ? EVICT_UNUSED
                 : k->evict == EVICT_TTL && k->evict_volatile_lru
                     ? EVICT_VOLATILE_LRU
                 : k->evict <= EVICT_LAST ? (uint8_t)k->evict : EVICT_NONE,
        .keys_max = k->keys_max,
        .bytes_max = k->bytes_max,
        .default_ttl_ms = k->default_ttl,
        .stream_ms = k->stream,
        .stream_content = k->stream_content & CONTENT_ALL,
        .changed = k->changed,
        .altered = k->altered,
    };
    return text_read(k->name, out->name, KEYSPACE_NAME_MAX);
}

static bool keyspaces_read(const Coat__Wire__ClusterMap *from,
                           struct cluster_map *to)
{
    if (from->n_keyspaces > KEYSPACE_COUNT_MAX ||
        from->n_together > KEYSPACE_COUNT_MAX ||
        from->n_purged > (size_t)KEYSPACE_DROPPING_MAX * GROUP_COUNT_MAX)
        return false;
    to->n_keyspaces = (unsigned)(from->n_keyspaces + from->n_together);
    to->keyspaces = xcalloc(to->n_keyspaces, sizeof *to->keyspaces);
    for (unsigned i = 0; i < to->n_keyspaces; i++) {
        const Coat__Wire__MapKeyspace *k =
            i < from->n_keyspaces ? from->keyspaces[i]
                                  : from->together[i - from->n_keyspaces];
        if (!keyspace_read(k, &to->keyspaces[i]))
            return false;
        if (!keyspace_is_together(k->id))
            to->next_keyspace = MAX_OF(to->next_keyspace, k->id + 1);
    }
    if (from->has_next_keyspace)
        to->next_keyspace = from->next_keyspace;
    to->next_together = from->next_together;
    to->n_purged = (unsigned)from->n_purged;
    to->purged = xcalloc(to->n_purged, sizeof *to->purged);
    for (unsigned i = 0; i < to->n_purged; i++)
        to->purged[i] = (struct map_purged){from->purged[i]->keyspace,
                                            from->purged[i]->group};
    return true;
}

static bool moves_read(const Coat__Wire__ClusterMap *from,
                       struct cluster_map *to)
{
    if (from->n_moves > MOVE_COUNT_MAX)
        return false;
    to->next_move = from->next_move;
    to->n_moves = (unsigned)from->n_moves;
    to->moves = xcalloc(to->n_moves, sizeof *to->moves);
    for (unsigned i = 0; i < to->n_moves; i++) {
        const Coat__Wire__MapMove *m = from->moves[i];
        to->moves[i] = (struct map_move){.id = m->id, .from = m->from,
                                         .to = m->to, .taken = m->taken,
                                         .cancelled = m->cancelled};
        if (slot_set_decode(slice_of(m->slots.data, m->slots.len),
                            &to->moves[i].slots))
            return false;
    }
    return true;
}

static bool role_read(const Coat__Wire__ClusterMap *from, struct map_role *to)
{
    struct reader in = reader_of(slice_of(from->role.data, from->role.len));

    if (from->has_role)
        map_role_read(&in, to);
    return !in.failed;
}

static bool map_read(const Coat__Wire__ClusterMap *from,
                     struct cluster_map *to)
{
    if (from->n_nodes > NODE_COUNT_MAX ||
        from->n_groups > GROUP_COUNT_MAX + 1 ||
        from->value_steps > from->value_peak_steps ||
        from->value_peak_steps > VALUE_LIMIT_STEPS_MAX)
        return false;
    to->value_limit = (struct value_limit){(uint8_t)from->value_steps,
                                           (uint8_t)from->value_peak_steps};
    to->epoch = from->epoch;
    to->next_replica = from->next_replica;
    to->level = from->level;
    to->guards_since_ms = from->guards_since;
    to->paused = from->paused;
    to->ignores_clients = from->ignores_clients;
    to->read_leases = from->read_leases;
    to->restoring = from->restoring;
    to->backup = from->backup;
    to->last_backup_ms = from->last_backup;
    to->archive_interval_ms = from->archive_interval;
    to->archive_fence_ms = from->archive_fence;
    to->startup_wait_ms = from->startup_wait;
    to->has_standby = from->has_standby;
    to->compacting = from->compacting;
    to->on_demand = from->on_demand;
    to->group_bytes = from->group_bytes;
    to->copies_fixed = from->copies_fixed;
    to->recovered = from->recovered;
    to->access_epoch = from->access_epoch;
    to->replace_after_ms =
        from->has_replace_after ? from->replace_after : REPLACE_AFTER_MS;
    to->copies = from->copies;
    to->move_rate = from->move_rate;
    to->notify = from->notify;
    to->n_nodes = (unsigned)from->n_nodes;
    to->nodes = xcalloc(to->n_nodes, sizeof *to->nodes);
    to->n_groups = (unsigned)from->n_groups;
    to->groups = xcalloc(to->n_groups, sizeof *to->groups);
    for (unsigned i = 0; i < to->n_nodes; i++)
        if (!node_read(from->nodes[i], &to->nodes[i]))
            return false;
    if (to->n_nodes)
        to->next_node = from->has_next_node
                            ? from->next_node
                            : to->nodes[to->n_nodes - 1].id + 1;
    for (unsigned i = 0; i < to->n_groups; i++)
        if (!group_read(from->groups[i], &to->groups[i]))
            return false;
    if (to->n_groups)
        to->next_group = from->has_next_group
                             ? from->next_group
                             : to->groups[to->n_groups - 1].id + 1;
    return keyspaces_read(from, to) && id_read(from->cluster, to->cluster) &&
           moves_read(from, to) && role_read(from, &to->role);
}

enum status map_decode(struct slice bytes, struct cluster_map **out)
{
    struct arena arena;
    ProtobufCAllocator allocator = codec_allocator(&arena);
    Coat__Wire__ClusterMap *from;
    struct cluster_map *to = xcalloc(1, sizeof *to);
    struct buf rest = {0};
    enum status rv = STATUS_BAD_MESSAGE;

    *out = NULL;
    arena_init(&arena, NULL, 0, ARENA_MAP_MAX);
    if (!slot_ranges_extract(bytes, to->owner, &rest))
        goto out;
    from = coat__wire__cluster_map__unpack(&allocator, rest.size, rest.data);
    if (!from || !map_read(from, to))
        goto out;
    rv = map_check(to, NULL);
    if (!rv) {
        *out = to;
        to = NULL;
    }
out:
    map_free(to);
    buf_release(&rest);
    arena_release(&arena);
    return rv;
}

void map_node_encode(const struct map_node *node, struct buf *out)
{
    Coat__Wire__MapNode m;
    size_t size;

    node_fill(node, &m);
    size = coat__wire__map_node__get_packed_size(&m);
    coat__wire__map_node__pack(&m, buf_grow(out, size));
}

enum status map_node_decode(struct slice bytes, struct map_node *node)
{
    struct arena arena;
    ProtobufCAllocator allocator = codec_allocator(&arena);
    Coat__Wire__MapNode *from;
    enum status rv = STATUS_BAD_MESSAGE;

    arena_init(&arena, NULL, 0, ARENA_ROW_MAX);
    *node = (struct map_node){0};
    from = coat__wire__map_node__unpack(&allocator, bytes.size, bytes.data);
    if (from && node_read(from, node))
        rv = STATUS_OK;
    arena_release(&arena);
    return rv;
}

/* ---- one change ---- */

void map_change_encode(const struct map_change *c, struct buf *out)
{
    Coat__Wire__MapChange m = COAT__WIRE__MAP_CHANGE__INIT;
    Coat__Wire__MapKeyspace keyspace;
    Coat__Wire__MapNode row;
    struct buf slots = {0};
    size_t size;

    m.kind = c->kind;
    m.has_epoch = (m.epoch = c->epoch) != 0;
    m.has_node = (m.node = c->node) != 0;
    m.has_group = (m.group = c->group) != 0;
    m.has_replica = (m.replica = c->replica) != 0;
    m.has_value = (m.value = c->value) != 0;
    m.has_heir = (m.heir = c->heir) != 0;
    m.has_forced = m.forced = c->forced;
    if (c->kind == MAP_NODE_ADD || c->kind == MAP_NODE_PLACE) {
        node_fill(&c->row, &row);
        m.row = &row;
    }
    if (c->kind == MAP_MOVE_BEGIN || (unsigned)c->kind == MAP_GROUP_SLOTS) {
        m.has_to = m.has_slots = 1;
        m.to = c->to;
        slot_set_encode(&c->slots, &slots);
        m.slots = (ProtobufCBinaryData){slots.size, slots.data};
    }
    if (c->kind == MAP_RESTORE_KEYSPACE) {
        keyspace_fill(&c->keyspace, &keyspace);
        m.keyspace = &keyspace;
    }
    size = coat__wire__map_change__get_packed_size(&m);
    coat__wire__map_change__pack(&m, buf_grow(out, size));
    buf_release(&slots);
}

enum status map_change_decode(struct slice bytes, struct map_change *out)
{
    struct arena arena;
    ProtobufCAllocator allocator = codec_allocator(&arena);
    Coat__Wire__MapChange *m;
    enum status rv = STATUS_BAD_MESSAGE;

    arena_init(&arena, NULL, 0, ARENA_ROW_MAX);
    *out = (struct map_change){0};
    m = coat__wire__map_change__unpack(&allocator, bytes.size, bytes.data);
    if (m && map_change_is_known(m->kind) &&
        (!m->row || node_read(m->row, &out->row)) &&
        (m->kind != MAP_RESTORE_KEYSPACE ||
         (m->keyspace && keyspace_read(m->keyspace, &out->keyspace) &&
          out->keyspace.name[0])) &&
        !slot_set_decode(slice_of(m->slots.data, m->slots.len),
                         &out->slots)) {
        out->kind = (enum map_change_kind)m->kind;
        out->epoch = m->epoch;
        out->node = m->node;
        out->group = m->group;
        out->replica = m->replica;
        out->value = m->value;
        out->heir = m->heir;
        out->forced = m->forced;
        out->to = m->to;
        rv = STATUS_OK;
    }
    arena_release(&arena);
    return rv;
}
