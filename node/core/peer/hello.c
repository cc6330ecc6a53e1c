/* hello.c - see hello.h. */
#include "node/core/peer/hello.h"

#include <assert.h>

#include "node/core/peer/discovery_message.h"
#include "proto/base/planted.h"

void hello_encode(const struct hello *h, struct buf *out)
{
    buf_u16(out, h->level);
    buf_u8(out, (uint8_t)h->channel);
    buf_u8(out, 0);
    buf_u32(out, h->node);
    buf_u32(out, h->to);
    buf_u32(out, (uint32_t)h->status);
    buf_append(out, h->cluster, ID_BYTES);
    buf_append(out, h->directory, ID_BYTES);
    buf_u64(out, h->lineage.count);
    buf_u64(out, h->map_epoch);
    buf_u16(out, h->shards);
    buf_u16(out, (uint16_t)h->detail.size);
    buf_append(out, h->detail.data, h->detail.size);
    lineage_encode(&h->lineage, out);
    boot_encode(&h->known, out);
    buf_u32(out, h->knows);
    if (!h->client_address[0] && !h->peer_address[0] && !h->n_sightings)
        return;
    discovery_text_encode(h->client_address, out);
    discovery_text_encode(h->peer_address, out);
    if (h->n_sightings)
        buf_u8(out, (uint8_t)h->n_sightings);
    for (unsigned i = 0; i < h->n_sightings; i++) {
        buf_u32(out, h->sightings[i].node);
        boot_encode(&h->sightings[i].boot, out);
    }
}

static void decode_sightings(struct reader *r, struct hello *out)
{
    unsigned n = reader_u8(r);

    if (n > HELLO_SIGHTINGS_MAX) {
        r->failed = true;
        return;
    }
    out->n_sightings = n;
    for (unsigned i = 0; i < n; i++) {
        out->sightings[i].node = reader_u32(r);
        out->sightings[i].boot = boot_decode(r);
    }
}

enum status hello_decode(struct slice bytes, struct hello *out)
{
    struct reader r = reader_of(bytes);
    struct slice cluster, directory;
    uint8_t channel;
    uint32_t status;
    uint64_t boot_count;

    *out = (struct hello){.level = reader_u16(&r)};
    channel = reader_u8(&r);
    reader_u8(&r);
    out->node = reader_u32(&r);
    out->to = reader_u32(&r);
    status = reader_u32(&r);
    cluster = reader_bytes(&r, ID_BYTES);
    directory = reader_bytes(&r, ID_BYTES);
    boot_count = reader_u64(&r);
    out->map_epoch = reader_u64(&r);
    out->shards = reader_u16(&r);
    out->detail = reader_bytes(&r, reader_u16(&r));
    if (r.failed || channel > CHANNEL_BULK || !out->shards ||
        out->shards > HELLO_SHARDS_MAX)
        return STATUS_BAD_MESSAGE;
    if (out->level != HELLO_LEVEL)
        return STATUS_WRONG_VERSION;
    if (!reader_left(&r))
        out->lineage.count = boot_count; /* it will be refused */
    else if (!lineage_decode(&r, &out->lineage))
        return STATUS_BAD_MESSAGE;
    else
        out->known = boot_decode(&r);
    if (!r.failed && reader_left(&r))
        out->knows = reader_u32(&r);
    if (!r.failed && reader_left(&r)) {
        discovery_text_decode(&r, out->client_address);
        discovery_text_decode(&r, out->peer_address);
    }
    if (!r.failed && reader_left(&r))
        decode_sightings(&r, out);
    if (r.failed || out->lineage.count != boot_count)
        return STATUS_BAD_MESSAGE;
    memcpy(out->cluster, cluster.data, ID_BYTES);
    memcpy(out->directory, directory.data, ID_BYTES);
    out->channel = (enum channel)channel;
    out->status = status_known(status) ? (enum status)status : STATUS_INTERNAL;
    return STATUS_OK;
}

unsigned hello_level(uint32_t knows)
{
    for (unsigned level = FEATURE_LEVEL; level >= SERVING_LEVEL_MIN; level--)
        if (knows >> level & 1)
            return level;
    return 0;
}

const char *hello_is_outgrown(uint32_t knows, const struct cluster_map *map)
{
    static_assert(FEATURE_LEVEL == 11 && SERVING_LEVEL_MIN == 10,
                  "the messages name a level and a release");
    if (!hello_level(knows))
        return HELLO_TOO_OLD;
    return hello_level(knows) < MIN_OF(map->level, (unsigned)FEATURE_LEVEL)
               ? "the peer's release is too old for this cluster, which uses "
                 "feature level 11: upgrade it"
               : NULL;
}

enum status hello_check(const struct hello *h, const struct cluster_map *map,
                        uint32_t self, const char **why)
{
    const struct map_node *node;

    /* First, so that no other refusal hides the way forward. */
    if (!hello_level(h->knows)) {
        *why = HELLO_TOO_OLD;
        return STATUS_WRONG_VERSION;
    }
    if (!map) {
        *why = "this node does not belong to a cluster yet";
        return STATUS_NOT_INITIALISED;
    }
    if (memcmp(h->cluster, map->cluster, ID_BYTES)) {
        *why = "the peer belongs to another cluster";
        return STATUS_WRONG_CLUSTER;
    }
    node = map_node_find(map, h->node);
    if (!node && h->node && h->node < map->next_node) {
        *why = "the peer was removed from this cluster";
        return STATUS_NOT_FOUND;
    }
    if (node && node->lost) {
        *why = "the peer was declared lost and the cluster recovered without "
               "it: its data is kept, but is no longer used";
        return STATUS_NOT_FOUND;
    }
    if (h->to != self) {
        *why = "this is not the node that the peer expects: check addresses";
        return STATUS_WRONG_NODE;
    }
    if (!node || h->node == self) {
        *why = "the peer's node id is not in the cluster map";
        return STATUS_WRONG_NODE;
    }
    if (memcmp(node->directory, h->directory, ID_BYTES) &&
        !PLANTED(EMPTY_VOTER)) {
        *why = "the peer's data directory is not the one in the cluster map "
               "(was it wiped?)";
        return STATUS_WRONG_NODE;
    }
    *why = hello_is_outgrown(h->knows, map);
    if (*why)
        return STATUS_WRONG_VERSION;
    *why = "";
    return STATUS_OK;
}
