/* codec.c - the checks of requests, and the status through protobuf-c.
 *
 * Status is rare and wide: generated code does it, with the caller's arena as
 * its allocator. See codec.h. */
#include "proto/codec/codec.h"

#include <stdlib.h>
#include <string.h>

#include "proto/client.pb-c.h"
#include "proto/codec/codec_arena.h"
#include "proto/limits.h"
#include "proto/value_limit.h"

enum status key_check(struct slice key)
{
    if (!key.size)
        return STATUS_KEY_EMPTY;
    return key.size > KEY_BYTES_MAX ? STATUS_KEY_TOO_LARGE : STATUS_OK;
}

enum status value_check(struct slice value)
{
    return value.size > LARGE_VALUE_BYTES_MAX ? STATUS_VALUE_TOO_LARGE
                                              : STATUS_OK;
}

static bool is_name_byte(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
           (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-';
}

enum status keyspace_check(struct slice name)
{
    if (name.size > KEYSPACE_NAME_MAX)
        return STATUS_INVALID;
    for (size_t i = 0; i < name.size; i++)
        if (!is_name_byte(name.data[i]))
            return STATUS_INVALID;
    return STATUS_OK;
}

/* ---- status, the question ---- */

void status_request_encode(const struct status_request *m, struct buf *out)
{
    Coat__Wire__StatusRequest q = COAT__WIRE__STATUS_REQUEST__INIT;
    size_t size;

    q.has_claims = q.claims = m->claims;
    q.inspect = (uint32_t *)(uintptr_t)m->inspect;
    q.n_inspect = m->n_inspect;
    q.has_probe = q.probe = m->probe;
    size = coat__wire__status_request__get_packed_size(&q);
    if (size)
        coat__wire__status_request__pack(&q, buf_grow(out, size));
}

enum status status_request_decode(struct slice bytes, struct arena *arena,
                                  struct status_request *m)
{
    ProtobufCAllocator allocator = codec_allocator(arena);
    const Coat__Wire__StatusRequest *q =
        coat__wire__status_request__unpack(&allocator, bytes.size, bytes.data);

    if (!q)
        return STATUS_BAD_MESSAGE;
    if (q->n_inspect > GROUP_COUNT_MAX + 1)
        return STATUS_INVALID;
    *m = (struct status_request){q->claims, q->inspect, (unsigned)q->n_inspect,
                                 q->probe};
    return STATUS_OK;
}

/* ---- status, encoding: generated structs in an arena of their own ---- */

static void *take(struct arena *a, size_t n, size_t size)
{
    void *p = arena_alloc(a, n * size);

    if (!p)
        abort(); /* bounded only by what the caller has in memory already */
    return memset(p, 0, n * size);
}

static char *text(struct arena *a, struct slice s)
{
    char *p = take(a, s.size + 1, 1);

    if (s.size)
        memcpy(p, s.data, s.size);
    return p;
}

static ProtobufCBinaryData binary(struct slice s)
{
    return (ProtobufCBinaryData){s.size, (uint8_t *)(uintptr_t)s.data};
}

static void replica_fill(struct arena *a, const struct replica_status *from,
                         Coat__Wire__ReplicaStatus *to)
{
    coat__wire__replica_status__init(to);
    to->group = from->group;
    to->replica = from->replica;
    to->role = text(a, from->role);
    to->term = from->term;
    to->leader = from->leader;
    to->last_index = from->last_index;
    to->commit_index = from->commit_index;
    to->applied_index = from->applied_index;
    to->durable_index = from->durable_index;
    to->flushed_index = from->flushed_index;
    to->first_index = from->first_index;
    to->store_bytes = from->store_bytes;
    to->has_keys_estimate = 1;
    to->keys_estimate = from->keys_estimate;
    to->has_lag_max = from->lag_known;
    to->lag_max = from->lag_max;
    to->has_install_bytes = to->has_install_of = from->install_of != 0;
    to->install_bytes = from->install_bytes;
    to->install_of = from->install_of;
    to->has_claim = from->claim.size > 0;
    to->claim = binary(from->claim);
    to->has_inspection = from->inspection != INSPECTION_NONE;
    to->inspection = from->inspection;
    to->has_last_clock = (to->last_clock = from->last_clock_ms) != 0;
    to->has_entries_lost = (to->entries_lost = from->entries_lost) != 0;
    to->has_last_term = to->has_clock = from->last_term != 0;
    to->last_term = from->last_term;
    to->clock = from->clock_ms;
    to->n_voters = from->n_voters;
    to->voters = take(a, from->n_voters, sizeof *to->voters);
    for (unsigned i = 0; i < from->n_voters; i++)
        to->voters[i] = from->voters[i];
}

static void node_fill_lists(struct arena *a, const struct node_status *from,
                            Coat__Wire__NodeStatus *to)
{
    Coat__Wire__ReplicaStatus *rows = take(a, from->n_replicas, sizeof *rows);

    to->n_replicas = from->n_replicas;
    to->replicas = take(a, from->n_replicas, sizeof(void *));
    for (unsigned i = 0; i < from->n_replicas; i++) {
        replica_fill(a, &from->replicas[i], &rows[i]);
        to->replicas[i] = &rows[i];
    }
    to->n_peers_up = from->n_peers_up;
    to->peers_up = take(a, from->n_peers_up, sizeof *to->peers_up);
    for (unsigned i = 0; i < from->n_peers_up; i++)
        to->peers_up[i] = from->peers_up[i];
    to->n_notes = from->n_notes;
    to->notes = take(a, from->n_notes, sizeof *to->notes);
    for (unsigned i = 0; i < from->n_notes; i++)
        to->notes[i] = text(a, from->notes[i]);
}

static void locks_fill(struct arena *a, const struct node_status *from,
                       Coat__Wire__NodeStatus *to)
{
    Coat__Wire__SlotLock *rows = take(a, from->n_locks, sizeof *rows);
    struct buf slots = {0};

    to->n_locks = from->n_locks;
    to->locks = take(a, from->n_locks, sizeof(void *));
    for (unsigned i = 0; i < from->n_locks; i++) {
        const struct lock_status *k = &from->locks[i];
        buf_clear(&slots);
        slot_set_encode(&k->slots, &slots);
        coat__wire__slot_lock__init(&rows[i]);
        rows[i].group = k->group;
        rows[i].keyspace = k->keyspace;
        rows[i].round = k->round;
        rows[i].age = k->age_ms;
        rows[i].slots.data = (uint8_t *)text(a, buf_slice(&slots));
        rows[i].slots.len = slots.size;
        to->locks[i] = &rows[i];
    }
    buf_release(&slots);
}

static void settings_fill(struct arena *a, const struct node_status *from,
                          Coat__Wire__NodeStatus *to)
{
    Coat__Wire__SharedSetting *rows = take(a, from->n_settings, sizeof *rows);

    to->n_settings = from->n_settings;
    to->settings = take(a, from->n_settings, sizeof(void *));
    for (unsigned i = 0; i < from->n_settings; i++) {
        coat__wire__shared_setting__init(&rows[i]);
        rows[i].name = text(a, from->settings[i].name);
        rows[i].value = text(a, from->settings[i].value);
        to->settings[i] = &rows[i];
    }
}

static Coat__Wire__NodeMemory *memory_fill(struct arena *a,
                                           const struct node_memory *from)
{
    Coat__Wire__NodeMemory *to = take(a, 1, sizeof *to);

    coat__wire__node_memory__init(to);
    to->has_unflushed = to->has_block_cache = to->has_row_caches = 1;
    to->unflushed = from->unflushed;
    to->block_cache = from->block_cache;
    to->row_caches = from->row_caches;
    to->has_entry_cache = to->has_watches = to->has_sessions = 1;
    to->entry_cache = from->entry_cache;
    to->watches = from->watches;
    to->sessions = from->sessions;
    return to;
}

static Coat__Wire__NodeHealth *health_fill(struct arena *a,
                                           const struct node_health *from)
{
    Coat__Wire__NodeHealth *to = take(a, 1, sizeof *to);
    Coat__Wire__Alarm *rows = take(a, from->n_alarms, sizeof *rows);

    coat__wire__node_health__init(to);
    to->unready = from->unready.size ? text(a, from->unready) : NULL;
    to->not_serving = from->has_serving ? text(a, from->not_serving) : NULL;
    if (from->not_leading.size) {
        to->not_leading = text(a, from->not_leading);
        to->not_leading_detail = text(a, from->not_leading_detail);
    }
    to->has_archive_lag = to->has_archive_oldest = to->has_archive_newest =
        from->archive.known;
    to->archive_lag = from->archive.lag_ms;
    to->archive_oldest = from->archive.oldest_ms;
    to->archive_newest = from->archive.newest_ms;
    to->has_standby_lag = to->has_standby_time = from->standby.time_ms != 0;
    to->standby_lag = from->standby.lag_ms;
    to->standby_time = from->standby.time_ms;
    to->n_alarms = from->n_alarms;
    to->alarms = take(a, from->n_alarms, sizeof(void *));
    for (unsigned i = 0; i < from->n_alarms; i++) {
        coat__wire__alarm__init(&rows[i]);
        rows[i].name = text(a, from->alarms[i].name);
        rows[i].severity = text(a, from->alarms[i].severity);
        rows[i].detail = text(a, from->alarms[i].detail);
        rows[i].advice = text(a, from->alarms[i].advice);
        to->alarms[i] = &rows[i];
    }
    return to;
}

static void node_fill(struct arena *a, const struct node_status *from,
                      Coat__Wire__NodeStatus *to)
{
    coat__wire__node_status__init(to);
    to->node = from->node;
    to->directory = binary(from->directory);
    to->has_cluster = from->cluster.size > 0;
    to->cluster = binary(from->cluster);
    to->version = text(a, from->version);
    to->uptime = from->uptime_ms;
    to->boot_count = from->boot_count;
    to->client_address = text(a, from->client_address);
    to->peer_address = text(a, from->peer_address);
    to->name = from->name.size ? text(a, from->name) : NULL;
    to->map_epoch = from->map_epoch;
    to->redis_address =
        from->redis_address.size ? text(a, from->redis_address) : NULL;
    to->has_founding = from->founding.size != 0;
    to->founding = (ProtobufCBinaryData){
        from->founding.size, (uint8_t *)(uintptr_t)from->founding.data};
    if (from->redis_cluster_address.size)
        to->redis_cluster_address = text(a, from->redis_cluster_address);
    to->has_map_unsaved = to->map_unsaved = from->map_unsaved;
    to->has_wal_bytes = to->has_wal_syncs = 1;
    to->wal_bytes = from->wal_bytes;
    to->wal_syncs = from->wal_syncs;
    to->has_resident = to->has_requests = 1;
    to->resident = from->resident_bytes;
    to->requests = from->requests;
    to->state = from->state.size ? text(a, from->state) : NULL;
    to->has_level = (to->level = from->level) != 0;
    to->memory = from->has_memory ? memory_fill(a, &from->memory) : NULL;
    to->health = from->has_health ? health_fill(a, &from->health) : NULL;
    node_fill_lists(a, from, to);
    locks_fill(a, from, to);
    settings_fill(a, from, to);
}

void status_reply_encode(const struct status_reply *m, struct buf *out)
{
    Coat__Wire__StatusReply reply = COAT__WIRE__STATUS_REPLY__INIT;
    Coat__Wire__NodeStatus node;
    struct arena arena;

    arena_init(&arena, NULL, 0, SIZE_MAX);
    reply.status = m->status;
    if (m->has_node) {
        node_fill(&arena, &m->node, &node);
        reply.node = &node;
    }
    if (m->detail.size)
        reply.detail = text(&arena, m->detail);
    coat__wire__status_reply__pack(
        &reply, buf_grow(out, coat__wire__status_reply__get_packed_size(
                                  &reply)));
    arena_release(&arena);
}

/* ---- status, decoding ---- */

static struct slice of_text(const char *s)
{
    return s ? slice_str(s) : slice_of("", 0);
}

static struct slice of_binary(ProtobufCBinaryData b)
{
    return slice_of(b.data, b.len);
}

static void replica_read(const Coat__Wire__ReplicaStatus *from,
                         struct replica_status *to)
{
    *to = (struct replica_status){
        .group = from->group,
        .replica = from->replica,
        .role = of_text(from->role),
        .term = from->term,
        .leader = from->leader,
        .last_index = from->last_index,
        .commit_index = from->commit_index,
        .applied_index = from->applied_index,
        .durable_index = from->durable_index,
        .flushed_index = from->flushed_index,
        .first_index = from->first_index,
        .store_bytes = from->store_bytes,
        .keys_estimate = from->keys_estimate,
        .lag_known = from->has_lag_max,
        .lag_max = from->lag_max,
        .install_bytes = from->install_bytes,
        .install_of = from->install_of,
        .last_term = from->last_term,
        .clock_ms = from->clock,
        .last_clock_ms = from->last_clock,
        .entries_lost = from->entries_lost,
        .claim = of_binary(from->claim),
        .inspection = from->inspection <= INSPECTION_FAILED
                          ? (enum inspection)from->inspection
                          : INSPECTION_NONE,
    };
    for (size_t i = 0; i < from->n_voters && i < REPLICA_ROWS_MAX; i++)
        to->voters[to->n_voters++] = from->voters[i];
}

/* The counts come from a message of at most FRAME_PAYLOAD_MAX bytes. */
static enum status node_read_lists(const Coat__Wire__NodeStatus *from,
                                   struct arena *arena, struct node_status *to)
{
    struct replica_status *replicas =
        arena_alloc(arena, from->n_replicas * sizeof *replicas);
    struct slice *notes = arena_alloc(arena, from->n_notes * sizeof *notes);

    if (!replicas || !notes)
        return STATUS_BAD_MESSAGE;
    for (size_t i = 0; i < from->n_replicas; i++)
        replica_read(from->replicas[i], &replicas[i]);
    for (size_t i = 0; i < from->n_notes; i++)
        notes[i] = of_text(from->notes[i]);
    to->replicas = replicas;
    to->n_replicas = (unsigned)from->n_replicas;
    to->notes = notes;
    to->n_notes = (unsigned)from->n_notes;
    to->peers_up = from->peers_up;
    to->n_peers_up = (unsigned)from->n_peers_up;
    return STATUS_OK;
}

static struct node_memory memory_read(const Coat__Wire__NodeMemory *from)
{
    return (struct node_memory){
        .unflushed = from->unflushed,
        .block_cache = from->block_cache,
        .row_caches = from->row_caches,
        .entry_cache = from->entry_cache,
        .watches = from->watches,
        .sessions = from->sessions,
    };
}

static bool health_read(const Coat__Wire__NodeHealth *from, struct arena *arena,
                        struct node_health *to)
{
    struct alarm_status *alarms =
        arena_alloc(arena, from->n_alarms * sizeof *alarms);

    if (!alarms)
        return false;
    for (size_t i = 0; i < from->n_alarms; i++) {
        const Coat__Wire__Alarm *a = from->alarms[i];
        alarms[i] = (struct alarm_status){of_text(a->name),
                                          of_text(a->severity),
                                          of_text(a->detail),
                                          of_text(a->advice)};
    }
    *to = (struct node_health){of_text(from->unready), alarms,
                               (unsigned)from->n_alarms,
                               from->not_serving != NULL,
                               of_text(from->not_serving),
                               of_text(from->not_leading),
                               of_text(from->not_leading_detail),
                               {from->has_archive_lag, from->archive_lag,
                                from->archive_oldest, from->archive_newest},
                               {from->standby_lag, from->standby_time}};
    return true;
}

static bool locks_read(const Coat__Wire__NodeStatus *from, struct arena *arena,
                       struct node_status *to)
{
    size_t n = MIN_OF(from->n_locks, (size_t)STATUS_LOCKS_MAX);
    struct lock_status *locks = arena_alloc(arena, n * sizeof *locks);

    if (!locks)
        return false;
    for (size_t i = 0; i < n; i++) {
        const Coat__Wire__SlotLock *k = from->locks[i];
        locks[i] = (struct lock_status){.group = k->group,
                                        .keyspace = k->keyspace,
                                        .round = k->round, .age_ms = k->age};
        if (slot_set_decode(of_binary(k->slots), &locks[i].slots) != STATUS_OK)
            return false;
    }
    to->locks = locks;
    to->n_locks = (unsigned)n;
    return true;
}

static bool shared_settings_read(const Coat__Wire__NodeStatus *from,
                                 struct arena *arena, struct node_status *to)
{
    struct shared_setting *rows =
        arena_alloc(arena, from->n_settings * sizeof *rows);

    if (!rows)
        return false;
    for (size_t i = 0; i < from->n_settings; i++)
        rows[i] = (struct shared_setting){of_text(from->settings[i]->name),
                                          of_text(from->settings[i]->value)};
    to->settings = rows;
    to->n_settings = (unsigned)from->n_settings;
    return true;
}

static enum status node_read(const Coat__Wire__NodeStatus *from,
                             struct arena *arena, struct node_status *to)
{
    if (from->directory.len != ID_BYTES ||
        (from->has_cluster && from->cluster.len != ID_BYTES))
        return STATUS_BAD_MESSAGE;
    *to = (struct node_status){
        .node = from->node,
        .directory = of_binary(from->directory),
        .cluster = of_binary(from->cluster),
        .version = of_text(from->version),
        .uptime_ms = from->uptime,
        .boot_count = from->boot_count,
        .client_address = of_text(from->client_address),
        .peer_address = of_text(from->peer_address),
        .name = of_text(from->name),
        .map_epoch = from->map_epoch,
        .redis_address = of_text(from->redis_address),
        .redis_cluster_address = of_text(from->redis_cluster_address),
        .founding = slice_of(from->founding.data, from->founding.len),
        .map_unsaved = from->map_unsaved,
        .wal_bytes = from->wal_bytes,
        .wal_syncs = from->wal_syncs,
        .resident_bytes = from->resident,
        .requests = from->requests,
        .state = of_text(from->state),
        .level = from->level,
        .has_memory = from->memory != NULL,
    };
    if (from->memory)
        to->memory = memory_read(from->memory);
    to->has_health = from->health != NULL;
    if (from->health && !health_read(from->health, arena, &to->health))
        return STATUS_BAD_MESSAGE;
    if (!locks_read(from, arena, to) || !shared_settings_read(from, arena, to))
        return STATUS_BAD_MESSAGE;
    return node_read_lists(from, arena, to);
}

enum status status_reply_decode(struct slice bytes, struct arena *arena,
                                struct status_reply *m)
{
    ProtobufCAllocator allocator = codec_allocator(arena);
    Coat__Wire__StatusReply *reply =
        coat__wire__status_reply__unpack(&allocator, bytes.size, bytes.data);

    if (!reply)
        return STATUS_BAD_MESSAGE;
    *m = (struct status_reply){
        .status = (enum status)reply->status,
        .has_node = reply->node != NULL,
        .detail = of_text(reply->detail),
    };
    return reply->node ? node_read(reply->node, arena, &m->node) : STATUS_OK;
}
