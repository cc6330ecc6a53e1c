/* join.c - see join.h. */
#include "proto/codec/join.h"

#include <stdio.h>
#include <string.h>

#include "proto/codec/codec_parts.h"

enum { LEVEL_OF_JOINING = 2 };

/* ---- messages ---- */

static void ticket_put(const struct join_ticket *t, struct buf *out)
{
    uint8_t *at = buf_reserve(out, sizeof t->bytes + WIRE_FIELD_MAX);

    if (t->given)
        at = wire_put_bytes(at, 30, slice_of(t->bytes, sizeof t->bytes));
    encode_end(out, at);
}

static void ticket_take(struct reader *r, const struct wire_field *f,
                        struct join_ticket *t)
{
    t->given = f->type == WIRE_BYTES && f->bytes.size == sizeof t->bytes;
    if (t->given)
        memcpy(t->bytes, f->bytes.data, sizeof t->bytes);
    else
        r->failed = true;
}

void invite_encode(const struct invite *m, struct buf *out)
{
    uint8_t *at = buf_reserve(out, ID_BYTES + m->members.size + ZONE_NAME_MAX +
                                       (size_t)5 * WIRE_FIELD_MAX);

    at = wire_put_bytes(at, 1, slice_of(m->cluster, ID_BYTES));
    at = wire_put_bytes(at, 2, m->members);
    at = wire_put_text(at, 3, slice_str(m->zone));
    if (m->weight)
        at = wire_put_number(at, 4, m->weight);
    if (m->place_of)
        at = wire_put_number(at, 5, m->place_of);
    encode_end(out, at);
    ticket_put(&m->ticket, out);
}

static bool id_take(struct slice bytes, uint8_t *to)
{
    if (bytes.size != ID_BYTES)
        return false;
    memcpy(to, bytes.data, ID_BYTES);
    return true;
}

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

enum status invite_decode(struct slice bytes, struct invite *m)
{
    struct reader r = reader_of(bytes);
    struct slice cluster = {0}, zone = {0};
    struct wire_field f;

    *m = (struct invite){0};
    while (wire_next(&r, &f)) {
        switch (f.number) {
        case 1: wire_take_bytes(&r, &f, &cluster); break;
        case 2: wire_take_bytes(&r, &f, &m->members); break;
        case 3: wire_take_bytes(&r, &f, &zone); break;
        case 4: wire_take_u32(&r, &f, &m->weight); break;
        case 5: wire_take_u32(&r, &f, &m->place_of); break;
        case 30: ticket_take(&r, &f, &m->ticket); break;
        }
    }
    if (r.failed || !id_take(cluster, m->cluster) || !m->members.size)
        return STATUS_BAD_MESSAGE;
    if (!zone_name_fits(zone) || m->weight > MAP_WEIGHT_MAX)
        return STATUS_INVALID;
    memcpy(m->zone, zone.data ? zone.data : (const uint8_t *)"", zone.size);
    return STATUS_OK;
}

void join_request_encode(const struct join_request *m, struct buf *out)
{
    struct buf row = {0};
    uint8_t *at;

    map_node_encode(&m->row, &row);
    at = buf_reserve(out, row.size + ID_BYTES + (size_t)4 * WIRE_FIELD_MAX);
    at = wire_put_bytes(at, 1, buf_slice(&row));
    at = wire_put_number(at, 2, m->knows);
    if (m->place_of)
        at = wire_put_number(at, 3, m->place_of);
    if (m->only)
        at = wire_put_bytes(at, 4, slice_of(m->cluster, ID_BYTES));
    encode_end(out, at);
    ticket_put(&m->ticket, out);
    buf_release(&row);
}

enum status join_request_decode(struct slice bytes, struct join_request *m)
{
    struct reader r = reader_of(bytes);
    struct slice row = {0}, cluster = {0};
    bool knows = false;
    struct wire_field f;

    *m = (struct join_request){0};
    while (wire_next(&r, &f)) {
        switch (f.number) {
        case 1: wire_take_bytes(&r, &f, &row); break;
        case 2:
            wire_take_u32(&r, &f, &m->knows);
            knows = true;
            break;
        case 3: wire_take_u32(&r, &f, &m->place_of); break;
        case 4:
            wire_take_bytes(&r, &f, &cluster);
            m->only = true;
            break;
        case 30: ticket_take(&r, &f, &m->ticket); break;
        }
    }
    if (r.failed || !knows || !row.size || map_node_decode(row, &m->row) ||
        (m->only && !id_take(cluster, m->cluster)) ||
        !m->row.client_address[0] || !m->row.peer_address[0])
        return STATUS_BAD_MESSAGE;
    return zone_name_fits(slice_str(m->row.zone)) && m->row.weight &&
                   m->row.weight <= MAP_WEIGHT_MAX
               ? STATUS_OK
               : STATUS_INVALID;
}

void join_reply_encode(const struct join_reply *m, struct buf *out)
{
    uint8_t *at = buf_reserve(out, m->map.size + m->detail.size +
                                       (size_t)4 * WIRE_FIELD_MAX);

    at = wire_put_number(at, 1, m->status);
    at = wire_put_text(at, 2, m->detail);
    at = wire_put_text(at, 3, m->map);
    if (m->node)
        at = wire_put_number(at, 4, m->node);
    encode_end(out, at);
}

enum status join_reply_decode(struct slice bytes, struct join_reply *m)
{
    uint64_t node = 0;
    const struct reply_parts p = {.detail_at = 2, .detail = &m->detail,
                                  .bytes_at = 3, .bytes = &m->map,
                                  .version_at = 4, .version = &node};
    enum status rv;

    *m = (struct join_reply){0};
    rv = reply_take(bytes, &m->status, &p);
    m->node = (uint32_t)node;
    return rv;
}

/* ---- what the map says ---- */

const struct map_node *join_known(const struct cluster_map *map,
                                  const struct join_request *q)
{
    const struct map_node *n =
        map_node_of_directory(map, q->row.directory);

    return n && !strcmp(n->client_address, q->row.client_address) &&
                   !strcmp(n->peer_address, q->row.peer_address)
               ? n
               : NULL;
}

/* An address that the map has for another directory: its data is gone, or
 * somebody has made a mistake. */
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

enum status join_check(const struct cluster_map *map,
                       const struct join_request *q, bool outgrown, char *why)
{
    const struct map_node *known =
        map_node_of_directory(map, q->row.directory);

    *why = 0;
    if (q->only && memcmp(q->cluster, map->cluster, ID_BYTES)) {
        snprintf(why, JOIN_WHY_SIZE, "the node that was contacted belongs to "
                                     "another cluster: check the addresses");
        return STATUS_WRONG_CLUSTER;
    }
    if (map->level < LEVEL_OF_JOINING) {
        snprintf(why, JOIN_WHY_SIZE,
                 "the cluster's feature level is too low for nodes to join: "
                 "run `coatcheck upgrade` first");
        return STATUS_WRONG_VERSION;
    }
    if (outgrown) {
        snprintf(why, JOIN_WHY_SIZE, "the joining node's release is too old "
                                     "for this cluster: upgrade it");
        return STATUS_WRONG_VERSION;
    }
    if (known && !join_known(map, q)) {
        snprintf(why, JOIN_WHY_SIZE,
                 "its data directory is a copy of that of node %u (%.100s), "
                 "made before that node joined: start it with an empty one",
                 known->id, known->client_address);
        return STATUS_EXISTS;
    }
    for (unsigned i = 0; i < map->n_nodes; i++) {
        const struct map_node *n = &map->nodes[i];
        if (n == known || (q->place_of && n->id == q->place_of))
            continue;
        if (!strcmp(n->client_address, q->row.client_address))
            return taken(n, n->client_address, why);
        if (!strcmp(n->peer_address, q->row.peer_address))
            return taken(n, n->peer_address, why);
    }
    return STATUS_OK;
}
