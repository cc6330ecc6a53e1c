/* leave.c - groups need not remember a client that has ended.
 *
 * They know it by the results of its writes, for as long as one of these could
 * be sent again: half a minute and more. A program that connects, writes once
 * and ends would fill their memory when it is run again and again. So the
 * client says goodbye (proto/op/operation.h, LEAVE) if no copy of its writes
 * can be on its way, on the connections that it has, and does not wait for an
 * answer. */
#include <stdio.h>

#include "client/engine/engine.h"
#include "proto/codec/codec.h"
#include "proto/slot.h"

enum { KEY_SIZE = 8, KEYS_TRIED = 65536 };

/* Some key of that group: nearly the first will do. False: it has no slots. */
static bool key_of(const struct cluster_map *map, uint32_t group, char *key)
{
    for (unsigned i = 0; i < KEYS_TRIED; i++) {
        snprintf(key, KEY_SIZE, "%u", i);
        if (map->owner[slot_of(slice_str(key))] == group)
            return true;
    }
    return false;
}

/* The connection to the group's leader, if it is known and up. */
static struct conn *conn_to(const struct coat_client *c, uint16_t slot)
{
    uint16_t leader = c->routes.leader[c->routes.group_at[slot]];
    const struct peer *p = leader ? fallback_peer_of(c, leader - 1u) : NULL;
    const struct link *l = p ? peer_up_link(p) : NULL;

    return l ? dialer_conn(l->dialer) : NULL;
}

bool leave_send(const struct coat_client *c, uint16_t slot,
                struct slice payload)
{
    /* No request has this id: the answer is nobody's. */
    const struct frame_header header = {
        .id = UINT64_MAX, .type = MESSAGE_OPERATE, .kind = FRAME_REQUEST};
    struct conn *conn = conn_to(c, slot);

    return conn &&
           conn_send(conn, &header, &payload, 1, CONN_CONTROL) == STATUS_OK;
}

/* False: it could not be said, and is forgotten in time. */
static bool leave(const struct coat_client *c, uint32_t group,
                  const struct identity *i)
{
    char key[KEY_SIZE];
    struct operate_request m = {
        /* In "default", where the key says which group is meant. */
        .operation = {.op = OP_LEAVE,
                      .value = slice_of(i->client, sizeof i->client)},
    };
    struct buf payload = {0};
    bool said;

    if (!key_of(c->routes.map, group, key))
        return false;
    m.operation.key = slice_str(key);
    operate_request_encode(&m, &payload);
    said = leave_send(c, slot_of(m.operation.key), buf_slice(&payload));
    buf_release(&payload);
    return said;
}

void leave_groups(struct coat_client *c)
{
    instant now = engine_now(c);
    bool said = c->drops_views;

    if (!c->routes.map)
        return;
    for (uint32_t group = 0; group < c->identities.n; group++) {
        const struct identity *i = c->identities.v[group];
        if (i && !identity_is_open(i, now))
            said |= leave(c, group, i);
    }
    if (said) /* what waits is dropped with its connection */
        conn_set_flush(c->set);
}
