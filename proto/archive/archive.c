/* archive.c - see archive.h. */
#include "proto/archive/archive.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- requests ---- */

void archive_request_encode(const struct archive_request *a, struct buf *out)
{
    buf_u32(out, (uint32_t)a->kind);
    buf_u32(out, a->group);
    buf_u64(out, a->interval_ms);
    buf_u64(out, a->agent);
    buf_u64(out, a->sequence);
    buf_u64(out, a->id);
    buf_u64(out, a->oldest_ms);
    buf_u64(out, a->newest_ms);
    buf_u64(out, a->from);
    buf_u64(out, a->to);
    buf_u64(out, a->fence_ms);
    buf_u32(out, a->bytes);
    buf_append(out, a->at.data, a->at.size);
}

static bool is_valid(const struct archive_request *a)
{
    enum { AT_MAX = 64 + KEY_BYTES_MAX };

    if (a->interval_ms && (a->interval_ms < ARCHIVE_INTERVAL_MIN_MS ||
                           a->interval_ms > ARCHIVE_INTERVAL_MAX_MS))
        return false;
    if (a->fence_ms > ARCHIVE_FENCE_MAX_MS ||
        (a->fence_ms > ARCHIVE_FENCE_OFF && a->fence_ms < ARCHIVE_FENCE_MIN_MS))
        return false;
    if ((a->kind == ARCHIVE_REPORT || a->kind == ARCHIVE_RESIGN) && !a->agent)
        return false;
    if (a->kind == ARCHIVE_STANDBY)
        return !a->group && a->at.size <= ARCHIVE_STANDBY_BYTES_MAX;
    return (a->kind >= ARCHIVE_SEAL) == (a->group != 0) &&
           a->bytes <= ARCHIVE_PAGE_BYTES && a->at.size <= AT_MAX;
}

enum status archive_request_decode(struct slice bytes,
                                   struct archive_request *out)
{
    struct reader in = reader_of(bytes);
    uint32_t kind = reader_u32(&in);

    *out = (struct archive_request){0};
    out->group = reader_u32(&in);
    out->interval_ms = reader_u64(&in);
    out->agent = reader_u64(&in);
    out->sequence = reader_u64(&in);
    out->id = reader_u64(&in);
    out->oldest_ms = reader_u64(&in);
    out->newest_ms = reader_u64(&in);
    out->from = reader_u64(&in);
    out->to = reader_u64(&in);
    out->fence_ms = reader_u64(&in);
    out->bytes = reader_u32(&in);
    out->at = reader_bytes(&in, reader_left(&in));
    if (in.failed)
        return STATUS_BAD_MESSAGE;
    if (!kind || kind > ARCHIVE_KIND_LAST)
        return STATUS_INVALID;
    out->kind = (enum archive_kind)kind;
    return is_valid(out) ? STATUS_OK : STATUS_INVALID;
}

/* ---- status ---- */

void archive_status_encode(const struct archive_status *s, struct buf *out)
{
    buf_u64(out, s->interval_ms);
    buf_u64(out, s->now_ms);
    buf_u64(out, s->started_ms);
    buf_u64(out, s->first);
    buf_u64(out, s->last);
    buf_u64(out, s->last_ms);
    buf_u64(out, s->archived);
    buf_u64(out, s->archived_ms);
    buf_u64(out, s->agent);
    buf_u64(out, s->reported_ms);
    buf_u64(out, s->oldest_ms);
    buf_u64(out, s->newest_ms);
    buf_u64(out, s->fence_ms);
    buf_u64(out, s->valid_cuts);
    buf_u64(out, s->void_cuts);
    buf_u64(out, s->hold_ms);
    buf_u32(out, (uint32_t)s->blocker);
    buf_u32(out, s->blocker_group);
    buf_u32(out, s->blocker_node);
}

void archive_status_read(struct reader *in, struct archive_status *out)
{
    out->interval_ms = reader_u64(in);
    out->now_ms = reader_u64(in);
    out->started_ms = reader_u64(in);
    out->first = reader_u64(in);
    out->last = reader_u64(in);
    out->last_ms = reader_u64(in);
    out->archived = reader_u64(in);
    out->archived_ms = reader_u64(in);
    out->agent = reader_u64(in);
    out->reported_ms = reader_u64(in);
    out->oldest_ms = reader_u64(in);
    out->newest_ms = reader_u64(in);
    out->fence_ms = reader_u64(in);
    out->valid_cuts = reader_u64(in);
    out->void_cuts = reader_u64(in);
    out->hold_ms = reader_u64(in);
    out->blocker = (enum archive_blocker)reader_u32(in);
    out->blocker_group = reader_u32(in);
    out->blocker_node = reader_u32(in);
}

enum status archive_status_decode(struct slice bytes,
                                  struct archive_status *out)
{
    struct reader in = reader_of(bytes);

    archive_status_read(&in, out);
    return in.failed ? STATUS_BAD_MESSAGE : STATUS_OK;
}

static const char *blocker_predicate(enum archive_blocker blocker)
{
    switch (blocker) {
    case BLOCKER_NO_LEADER:
        return "has no leader";
    case BLOCKER_SILENT:
        return "does not answer";
    case BLOCKER_SLOW:
        return "answers too slowly";
    case BLOCKER_REFUSED:
        return "accepts no writes";
    case BLOCKER_UNCONFIRMED:
        return "cannot commit writes";
    case BLOCKER_RECOVERING:
        return "is being recovered";
    case BLOCKER_ROLE:
        return "has not applied the new role yet";
    default:
        return "prevents restore points";
    }
}

void archive_blocker_text(const struct archive_status *s, char *text,
                          size_t size)
{
    if (s->blocker == BLOCKER_NONE)
        text[0] = '\0';
    else if (s->blocker == BLOCKER_BACKLOG)
        snprintf(text, size, "too many restore points await the agent");
    else if (s->blocker_node && s->blocker != BLOCKER_NO_LEADER)
        snprintf(text, size, "group %u (led by node %u) %s", s->blocker_group,
                 s->blocker_node, blocker_predicate(s->blocker));
    else
        snprintf(text, size, "group %u %s", s->blocker_group,
                 blocker_predicate(s->blocker));
}

/* ---- cuts ---- */

void archive_cut_encode(const struct archive_cut *c, struct buf *out)
{
    buf_u64(out, c->sequence);
    buf_u64(out, c->number);
    buf_u64(out, c->id);
    buf_u64(out, c->time_ms);
    buf_u64(out, c->previous_number);
    buf_u64(out, c->previous_id);
    buf_u64(out, c->catalog_sequence);
    buf_u32(out, (uint32_t)c->groups.size);
    buf_append(out, c->groups.data, c->groups.size);
    buf_u32(out, (uint32_t)c->catalog.size);
    buf_append(out, c->catalog.data, c->catalog.size);
}

enum status archive_cut_decode(struct reader *in, struct archive_cut *out)
{
    out->sequence = reader_u64(in);
    out->number = reader_u64(in);
    out->id = reader_u64(in);
    out->time_ms = reader_u64(in);
    out->previous_number = reader_u64(in);
    out->previous_id = reader_u64(in);
    out->catalog_sequence = reader_u64(in);
    out->groups = reader_bytes(in, reader_u32(in));
    out->catalog = reader_bytes(in, reader_u32(in));
    if (in->failed || out->groups.size % 4 ||
        archive_cut_group_count(out) > GROUP_COUNT_MAX)
        return STATUS_BAD_MESSAGE;
    for (unsigned i = 0; i < archive_cut_group_count(out); i++)
        if (archive_cut_group(out, i) <=
            (i ? archive_cut_group(out, i - 1) : 0))
            return STATUS_BAD_MESSAGE;
    return STATUS_OK;
}

/* ---- catalogs ---- */

/* Replicas of all releases store a cut's catalog, so its bytes cannot change.
 * UNUSED is stored as OLDEST, with a 'u' at the keyspace's place in `base`, and
 * VOLATILE_LRU as TTL with a 'v'. */
static void mark_policies(struct backup_manifest *m)
{
    _Static_assert((int)KEYSPACE_COUNT_MAX <= (int)BACKUP_BASE_BYTES_MAX,
                   "a byte for each keyspace");
    for (unsigned i = 0; i < m->n_keyspaces; i++) {
        const uint8_t policy = m->keyspaces[i].evict;
        if (policy == evict_base(policy))
            continue;
        if (!m->base)
            m->base =
                memset(xcalloc(1, m->n_keyspaces + 1), '-', m->n_keyspaces);
        m->base[i] = policy == EVICT_UNUSED ? 'u' : 'v';
        m->keyspaces[i].evict = evict_base(policy);
    }
}

void archive_catalog_encode(const struct cluster_map *map, struct slice access,
                            struct buf *out)
{
    struct backup_manifest m = {
        .recovered = map->recovered,
        .next_keyspace = map->next_keyspace,
        .next_together = map->next_together,
        .notify = map->notify,
        /* Not in `policies`, for the same reason. */
        .version = backup_policies_encode(map),
        .keyspaces = xcalloc(map->n_keyspaces, sizeof(struct map_keyspace)),
        .groups = xcalloc(1, sizeof(struct backup_group)),
        .n_groups = 1,
    };

    memcpy(m.cluster, map->cluster, ID_BYTES);
    for (unsigned i = 0; i < map->n_keyspaces; i++)
        if (map->keyspaces[i].state == KEYSPACE_ACTIVE)
            m.keyspaces[m.n_keyspaces++] = map->keyspaces[i];
    mark_policies(&m);
    /* A manifest is valid only if its groups cover all slots. */
    m.groups->group = m.groups->chunks = 1;
    memset(m.groups->slots.bits, UINT8_MAX, SLOT_SET_BYTES);
    m.groups->keys = map->archive_interval_ms;
    m.groups->bytes = map->archive_fence_ms;
    m.groups->clock = map->startup_wait_ms;
    m.groups->version = map->role.forced;
    buf_append(&m.access, access.data, access.size);
    backup_manifest_encode(&m, out);
    backup_manifest_release(&m);
}

enum status archive_catalog_decode(struct slice bytes,
                                   struct backup_manifest *out)
{
    uint32_t format;
    enum status st = backup_manifest_decode(bytes, out, &format);

    for (unsigned i = 0;
         st == STATUS_OK && out->base && out->base[i] && i < out->n_keyspaces;
         i++)
        if (out->base[i] == 'u' && out->keyspaces[i].evict == EVICT_OLDEST)
            out->keyspaces[i].evict = EVICT_UNUSED;
        else if (out->base[i] == 'v' && out->keyspaces[i].evict == EVICT_TTL)
            out->keyspaces[i].evict = EVICT_VOLATILE_LRU;
    out->policies = out->version;
    out->version = out->n_groups = 0;
    return st;
}

struct archive_settings
archive_catalog_settings(const struct backup_manifest *catalog)
{
    return (struct archive_settings){.interval_ms = catalog->groups->keys,
                                     .fence_ms = catalog->groups->bytes,
                                     .startup_wait_ms = catalog->groups->clock,
                                     .forced = catalog->groups->version};
}
