/* presence.c - see presence.h. */
#include "client/cli/archive/agent/presence.h"

struct announcements presence_find(const struct storage_list *markers,
                                   const uint8_t primary[ID_BYTES],
                                   uint64_t now_ms)
{
    struct announcements found = {0};
    uint8_t cluster[ID_BYTES];
    uint64_t day_ms;

    for (size_t i = 0; i < markers->count; i++) {
        if (!archive_parse_announcement(markers->entries[i].name, cluster,
                                        &day_ms))
            continue;
        if (now_ms > day_ms + PRESENCE_SILENCE_MS)
            found.expired = archive_announcement_name(cluster, day_ms);
        else
            found.has_standby |= memcmp(cluster, primary, ID_BYTES) != 0;
    }
    return found;
}

void presence_start_heartbeat(struct storage_transfer *t, struct storage *s,
                              uint64_t generation, uint64_t time_ms)
{
    struct buf file = {0};

    archive_point_encode(&(struct archive_point){1, 1, time_ms}, &file);
    storage_start_put(t, s, archive_heartbeat_name(generation).text, &file);
}

enum storage_result presence_read_heartbeat(struct location *l,
                                            uint64_t generation,
                                            uint64_t *time_ms)
{
    struct archive_point beat;
    struct buf file = {0};
    const enum storage_result rv =
        storage_get_range(l->storage, archive_heartbeat_name(generation).text,
                          0, ARCHIVE_HEADER_BYTES, &file, &l->error);

    *time_ms = archive_point_decode(buf_slice(&file), &beat) ? 0 : beat.time_ms;
    buf_release(&file);
    return rv;
}
