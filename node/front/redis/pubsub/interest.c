/* interest.c - see interest.h. */
#include "node/front/redis/pubsub/interest.h"

#include <assert.h>
#include <stdlib.h>

enum frame_type { REPORT, ACK, REQUEST, LEASE };
enum {
    RENEW_MS = 300,
    LINGER_MS = 5000, /* leases are renewed for so long after a message */
};

struct leases {
    unsigned n;
    struct lease_row {
        uint32_t node;
        instant until;
    } v[NODE_COUNT_MAX];
};

struct last_report {
    uint64_t number;
    bool exists, empty, pending;
    struct leases awaited;
};

struct interest {
    struct interest_options o;
    struct leases held, granted;
    instant renew_at, wanted_until;
    instant connected;
    struct last_report loops[];
};

struct interest *interest_new(const struct interest_options *o)
{
    struct interest *x = xcalloc(1, sizeof *x + o->n_loops * sizeof *x->loops);

    x->o = *o;
    x->connected = o->started;
    return x;
}

void interest_connected(struct interest *x, instant now)
{
    x->connected = now;
}

void interest_free(struct interest *x)
{
    free(x);
}

static struct lease_row *find(struct leases *l, uint32_t node)
{
    for (unsigned i = 0; i < l->n; i++)
        if (l->v[i].node == node)
            return &l->v[i];
    return NULL;
}

/* Returns false if the table is full. */
static bool extend(struct leases *l, uint32_t node, instant until)
{
    struct lease_row *row = find(l, node);

    if (row)
        row->until.ms = MAX_OF(row->until.ms, until.ms);
    else if (l->n < NODE_COUNT_MAX)
        l->v[l->n++] = (struct lease_row){node, until};
    else
        return false;
    return true;
}

static void expire(struct leases *l, instant now)
{
    for (unsigned i = l->n; i-- > 0;)
        if (instant_reached(now, l->v[i].until))
            l->v[i] = l->v[--l->n];
}

static void send_frame(const struct interest *x, uint32_t node,
                       enum frame_type type, uint64_t token, struct slice body)
{
    struct buf frame = {0};

    if (node == x->o.node)
        return;
    buf_u8(&frame, INTEREST_KIND);
    buf_u8(&frame, (uint8_t)type);
    buf_u64(&frame, token);
    buf_append(&frame, body.data, body.size);
    x->o.send(x->o.arg, node, buf_slice(&frame));
    buf_release(&frame);
}

/* ---- the subscriber's node ---- */

static void confirm_if_due(struct interest *x, unsigned loop, instant now)
{
    struct last_report *last = &x->loops[loop];

    expire(&last->awaited, now);
    if (!last->pending || last->awaited.n)
        return;
    last->pending = false;
    x->o.confirmed(x->o.arg, loop);
}

void interest_report(struct interest *x, const struct cluster_map *map,
                     const struct interest_report *r, instant now)
{
    const instant inherited = instant_add(x->connected, MS(INTEREST_GRANT_MS));
    struct last_report *last = &x->loops[r->loop];

    assert(!last->pending);
    last->number = r->number;
    last->empty = r->empty;
    last->exists = last->pending = true;
    if (r->adds)
        last->awaited = x->granted;
    for (unsigned i = 0; i < map->n_nodes; i++) {
        const uint32_t node = map->nodes[i].id;
        if (r->adds && node != x->o.node && !instant_reached(now, inherited))
            (void)extend(&last->awaited, node, inherited);
        send_frame(x, node, REPORT, find(&last->awaited, node) ? r->number : 0,
                   buf_slice(&r->changes));
        if (r->snapshot.size)
            send_frame(x, node, REPORT, 0, buf_slice(&r->snapshot));
    }
    confirm_if_due(x, r->loop, now);
}

static void on_ack(struct interest *x, uint32_t node, uint64_t number,
                   const uint8_t body[2], instant now)
{
    const unsigned loop = body[0];
    struct lease_row *row;

    if (loop >= x->o.n_loops || !x->loops[loop].exists)
        return; /* for this node's previous run */
    if (body[1])
        x->o.snapshot_wanted(x->o.arg, loop);
    row = find(&x->loops[loop].awaited, node);
    if (row && number == x->loops[loop].number)
        row->until = now;
    confirm_if_due(x, loop, now);
}

static void on_request(struct interest *x, uint32_t node, uint64_t token,
                       instant now)
{
    struct buf body = {0};

    for (unsigned i = 0; i < x->o.n_loops; i++)
        if (!x->loops[i].exists)
            return; /* its subscribers are not known yet */
    if (!extend(&x->granted, node, instant_add(now, MS(INTEREST_GRANT_MS))))
        return;
    for (unsigned i = 0; i < x->o.n_loops; i++)
        if (!x->loops[i].empty) {
            buf_u8(&body, (uint8_t)i);
            buf_u64(&body, x->loops[i].number);
        }
    send_frame(x, node, LEASE, token, buf_slice(&body));
    buf_release(&body);
}

/* ---- the publisher's node ---- */

/* A report after a gap is acknowledged too, because subscribers_route() then
 * selects its node for every message. */
static void on_report(struct interest *x, uint32_t node, uint64_t token,
                      struct slice report)
{
    const bool current = subscribers_apply(x->o.table, node, report);
    const uint8_t body[] = {report.data[0], !current};

    if (token || !current)
        send_frame(x, node, ACK, token, slice_of(body, sizeof body));
}

static void on_lease(struct interest *x, uint32_t node, instant asked,
                     struct slice body, instant now)
{
    for (struct reader r = reader_of(body); reader_left(&r);) {
        const uint8_t loop = reader_u8(&r);
        if (!subscribers_verify(x->o.table, node, loop, reader_u64(&r)))
            return;
    }
    if (instant_reached(now, asked) && instant_reached(asked, x->o.started))
        (void)extend(&x->held, node, instant_add(asked, MS(INTEREST_LEASE_MS)));
}

static void renew(struct interest *x, const struct cluster_map *map,
                  instant now)
{
    expire(&x->held, now);
    if (!instant_reached(now, x->renew_at) ||
        instant_reached(now, x->wanted_until))
        return;
    x->renew_at = instant_add(now, MS(RENEW_MS));
    for (unsigned i = 0; i < map->n_nodes; i++)
        send_frame(x, map->nodes[i].id, REQUEST, now.ms, slice_str(""));
}

void interest_publish(struct interest *x, const struct cluster_map *map,
                      instant now, bool *unknown)
{
    x->wanted_until = instant_add(now, MS(LINGER_MS));
    renew(x, map, now);
    for (unsigned i = 0; i < map->n_nodes; i++)
        unknown[i] = true;
    for (unsigned i = 0; i < x->held.n; i++) {
        const struct map_node *n = map_node_find(map, x->held.v[i].node);
        if (n)
            unknown[n - map->nodes] = false;
    }
}

/* ---- both ---- */

bool interest_receive(struct interest *x, uint32_t node, struct slice frame,
                      instant now)
{
    struct reader r = reader_of(frame);
    const uint8_t kind = reader_u8(&r), type = reader_u8(&r);
    const uint64_t token = reader_u64(&r);
    const struct slice body = reader_bytes(&r, reader_left(&r));

    if (r.failed || kind != INTEREST_KIND)
        return false;
    if (type == REPORT && body.size)
        on_report(x, node, token, body);
    else if (type == ACK && body.size == 2)
        on_ack(x, node, token, body.data, now);
    else if (type == REQUEST && !body.size)
        on_request(x, node, token, now);
    else if (type == LEASE && body.size % (1 + sizeof(uint64_t)) == 0)
        on_lease(x, node, (instant){token}, body, now);
    else
        return false;
    return true;
}

void interest_tick(struct interest *x, const struct cluster_map *map,
                   instant now)
{
    subscribers_tick(x->o.table);
    expire(&x->granted, now);
    renew(x, map, now);
    for (unsigned i = 0; i < x->o.n_loops; i++)
        confirm_if_due(x, i, now);
}
