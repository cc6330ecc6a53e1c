/* map_role.c - see map_role.h. */
#include "proto/map/map_role.h"

#include "proto/map/map.h"

const char *cluster_role_name(enum cluster_role role)
{
    static const char *const names[] = {"primary", "demoting", "standby",
                                        "promoting", "deposed"};

    return (size_t)role < ARRAY_LEN(names) ? names[role] : "unknown";
}

const uint8_t *map_lineage(const struct cluster_map *map)
{
    return map->role.epoch ? map->role.lineage : map->cluster;
}

uint64_t map_startup_wait(const struct cluster_map *map)
{
    if (!map->archive_interval_ms || map->role.kind == CLUSTER_DEPOSED ||
        map->startup_wait_ms == STARTUP_WAIT_OFF)
        return 0;
    if (map->startup_wait_ms == STARTUP_WAIT_AUTO)
        return map->has_standby ? STARTUP_WAIT_DEFAULT_MS : 0;
    return map->startup_wait_ms;
}

void map_role_encode(const struct map_role *role, struct buf *out)
{
    buf_u32(out, (uint32_t)role->kind);
    buf_u64(out, role->epoch);
    buf_u64(out, role->generation);
    buf_u64(out, role->forced);
    buf_u64(out, role->version);
    buf_u64(out, role->clock_ms);
    buf_append(out, role->lineage, ID_BYTES);
    buf_u8(out, role->catching_up);
}

void map_role_read(struct reader *in, struct map_role *out)
{
    uint32_t kind = reader_u32(in);
    struct slice lineage;

    *out = (struct map_role){0};
    out->epoch = reader_u64(in);
    out->generation = reader_u64(in);
    out->forced = reader_u64(in);
    out->version = reader_u64(in);
    out->clock_ms = reader_u64(in);
    lineage = reader_bytes(in, ID_BYTES);
    out->catching_up = reader_u8(in);
    in->failed |= kind > CLUSTER_ROLE_LAST || (kind && !out->epoch);
    if (in->failed)
        return;
    out->kind = (enum cluster_role)kind;
    memcpy(out->lineage, lineage.data, ID_BYTES);
}
