/* envelope.c - the rare messages of envelope.proto, through protobuf-c. They
 * are declared in codec.h, join.h, founding.h and login.h. */
#include <stdlib.h>

#include "proto/auth/login.h"
#include "proto/codec/codec.h"
#include "proto/codec/codec_arena.h"
#include "proto/codec/join.h"
#include "proto/envelope.pb-c.h"
#include "proto/map/founding.h"

#define TYPE(name) Coat__Wire__Envelope__##name
#define INIT(name) COAT__WIRE__ENVELOPE__##name##__INIT
/* An optional field is left out if it is empty, or 0. */
#define SET_BYTES(m, field, s)                                                 \
    ((m).field = binary(s), (m).has_##field = (s).size != 0)
#define SET_NUMBER(m, field, n) ((m).field = (n), (m).has_##field = (n) != 0)

enum { UNPACK_OVERHEAD_MAX = 512 << 10 }; /* enough to decode a leader list */

static ProtobufCBinaryData binary(struct slice s)
{
    return (ProtobufCBinaryData){s.size, (uint8_t *)(uintptr_t)s.data};
}

static void pack(const ProtobufCMessage *m, struct buf *out)
{
    size_t size = protobuf_c_message_get_packed_size(m);

    if (size)
        protobuf_c_message_pack(m, buf_grow(out, size));
}

/* Returns NULL for malformed input. The caller always releases `arena`. */
static const void *unpack(const ProtobufCMessageDescriptor *type,
                          struct slice bytes, struct arena *arena)
{
    ProtobufCAllocator allocator = codec_allocator(arena);

    arena_init(arena, NULL, 0, bytes.size + UNPACK_OVERHEAD_MAX);
    return protobuf_c_message_unpack(type, &allocator, bytes.size, bytes.data);
}

/* Returns a slice of `input` with the same bytes as `field`. protobuf-c copies
 * each field, but our decoded messages must point into their input. */
static struct slice borrow(struct slice input, ProtobufCBinaryData field)
{
    return field.len ? slice_of(memmem(input.data, input.size, field.data,
                                       field.len), field.len)
                     : slice_of("", 0);
}

static bool copy_exactly(ProtobufCBinaryData field, void *to, size_t size)
{
    if (field.len == size)
        memcpy(to, field.data, size);
    return field.len == size;
}

static enum status finish(struct arena *arena, bool well_formed)
{
    arena_release(arena);
    return well_formed ? STATUS_OK : STATUS_BAD_MESSAGE;
}

/* ---- map ---- */

/* A frame starts with its little-endian payload length. The first map request
 * is padded so that this length reads "X\n". A line-based server (Redis, HTTP)
 * then replies immediately instead of waiting for a newline, and the client
 * detects the wrong port. */
enum { LINE_BYTES = 'X' | '\n' << 8, LINE_HEAD = 3 };

void map_request_encode(const struct map_request *m, struct buf *out)
{
    TYPE(MapRequest) q = INIT(MAP_REQUEST);
    uint8_t line[LINE_BYTES - LINE_HEAD];

    memset(line, '\n', sizeof line);
    SET_NUMBER(q, epoch_known, m->epoch_known);
    q.line = (ProtobufCBinaryData){sizeof line, line};
    q.has_line = !m->epoch_known;
    pack(&q.base, out);
}

enum status map_request_decode(struct slice bytes, struct map_request *m)
{
    struct arena a;
    const TYPE(MapRequest) *q =
        unpack(&coat__wire__envelope__map_request__descriptor, bytes, &a);

    *m = (struct map_request){q ? q->epoch_known : 0};
    return finish(&a, q);
}

void map_reply_encode(const struct map_reply *m, struct buf *out)
{
    TYPE(MapReply) r = INIT(MAP_REPLY);
    Coat__Wire__GroupLeader *rows = xcalloc(m->n_leaders + 1, sizeof *rows);

    r.status = m->status;
    SET_BYTES(r, map, m->map);
    SET_BYTES(r, detail, m->detail);
    SET_NUMBER(r, clock_ms, m->clock_ms);
    SET_NUMBER(r, raises, m->raises);
    r.leaders = xcalloc(m->n_leaders + 1, sizeof(Coat__Wire__GroupLeader *));
    r.n_leaders = m->n_leaders;
    for (unsigned i = 0; i < m->n_leaders; i++) {
        coat__wire__group_leader__init(r.leaders[i] = &rows[i]);
        rows[i].group = m->leaders[i].group;
        rows[i].node = m->leaders[i].node;
    }
    pack(&r.base, out);
    free(r.leaders);
    free(rows);
}

enum status map_reply_decode(struct slice bytes, struct arena *arena,
                             struct map_reply *m)
{
    struct arena a;
    const TYPE(MapReply) *r =
        unpack(&coat__wire__envelope__map_reply__descriptor, bytes, &a);
    struct group_leader *leaders =
        r && r->n_leaders <= GROUP_COUNT_MAX + 1
            ? arena_alloc(arena, r->n_leaders * sizeof *leaders)
            : NULL;

    *m = (struct map_reply){0};
    if (!leaders)
        return finish(&a, false);
    for (size_t i = 0; i < r->n_leaders; i++)
        leaders[i] = (struct group_leader){.group = r->leaders[i]->group,
                                           .node = r->leaders[i]->node};
    *m = (struct map_reply){
        .status = (enum status)r->status, .map = borrow(bytes, r->map),
        .leaders = leaders, .n_leaders = (unsigned)r->n_leaders,
        .detail = borrow(bytes, r->detail), .clock_ms = r->clock_ms,
        .raises = r->raises};
    return finish(&a, true);
}

/* ---- a founder's status ---- */

void founding_status_encode(const struct founding_status *m, struct buf *out)
{
    Coat__Wire__Founding f = COAT__WIRE__FOUNDING__INIT;

    SET_BYTES(f, zone, m->zone);
    SET_NUMBER(f, weight, m->weight);
    SET_BYTES(f, map, m->map);
    SET_NUMBER(f, has_admin, m->has_admin);
    SET_BYTES(f, plan, m->plan);
    SET_NUMBER(f, ready, m->ready);
    SET_NUMBER(f, threads, m->threads);
    SET_NUMBER(f, standalone, m->standalone);
    pack(&f.base, out);
}

enum status founding_status_decode(struct slice bytes,
                                   struct founding_status *m)
{
    struct arena a;
    const Coat__Wire__Founding *f =
        unpack(&coat__wire__founding__descriptor, bytes, &a);

    *m = (struct founding_status){0};
    if (f)
        *m = (struct founding_status){
            .zone = borrow(bytes, f->zone), .weight = f->weight,
            .map = borrow(bytes, f->map), .has_admin = f->has_admin,
            .plan = borrow(bytes, f->plan), .ready = f->ready,
            .threads = f->threads, .standalone = f->standalone};
    return finish(&a, f);
}

/* ---- the replies to init, join and login ---- */

struct simple_reply {
    enum status status;
    struct slice detail, body;
    uint64_t number;
    struct slice cluster;
    uint32_t node;
};

static void reply_encode(struct simple_reply m, struct buf *out)
{
    TYPE(Reply) r = INIT(REPLY);

    r.status = m.status;
    SET_BYTES(r, detail, m.detail);
    SET_BYTES(r, body, m.body);
    SET_NUMBER(r, number, m.number);
    SET_BYTES(r, cluster, m.cluster);
    SET_NUMBER(r, node, m.node);
    pack(&r.base, out);
}

static enum status reply_decode(struct slice bytes, struct simple_reply *m)
{
    struct arena a;
    const TYPE(Reply) *r =
        unpack(&coat__wire__envelope__reply__descriptor, bytes, &a);

    *m = (struct simple_reply){.detail = slice_str(""), .body = slice_str("")};
    if (r)
        *m = (struct simple_reply){(enum status)r->status,
                                   borrow(bytes, r->detail),
                                   borrow(bytes, r->body), r->number,
                                   borrow(bytes, r->cluster), r->node};
    return finish(&a, r);
}

void init_reply_encode(const struct init_reply *m, struct buf *out)
{
    reply_encode((struct simple_reply){m->status, m->detail, .body = m->map},
                 out);
}

enum status init_reply_decode(struct slice bytes, struct init_reply *m)
{
    struct simple_reply r;
    enum status st = reply_decode(bytes, &r);

    *m = (struct init_reply){.status = r.status, .detail = r.detail,
                             .map = r.body};
    return st;
}

void join_reply_encode(const struct join_reply *m, struct buf *out)
{
    reply_encode((struct simple_reply){m->status, m->detail, m->map,
                                       .number = m->node}, out);
}

enum status join_reply_decode(struct slice bytes, struct join_reply *m)
{
    struct simple_reply r;
    enum status st = reply_decode(bytes, &r);

    *m = (struct join_reply){.status = r.status, .detail = r.detail,
                             .map = r.body, .node = (uint32_t)r.number};
    return st;
}

void auth_reply_encode(const struct auth_reply *m, struct buf *out)
{
    reply_encode((struct simple_reply){m->status, m->detail, m->user, m->epoch,
                                       m->cluster, m->node}, out);
}

enum status auth_reply_decode(struct slice bytes, struct auth_reply *m)
{
    struct simple_reply r;
    enum status st = reply_decode(bytes, &r);

    *m = (struct auth_reply){.status = r.status, .detail = r.detail,
                             .user = r.body, .epoch = r.number,
                             .cluster = r.cluster, .node = r.node};
    return st;
}

/* ---- init, join and login requests ---- */

void init_request_encode(const struct init_request *m, struct buf *out)
{
    TYPE(InitRequest) q = INIT(INIT_REQUEST);

    q.step = m->step;
    q.map = binary(m->map);
    pack(&q.base, out);
}

enum status init_request_decode(struct slice bytes, struct init_request *m)
{
    struct arena a;
    const TYPE(InitRequest) *q =
        unpack(&coat__wire__envelope__init_request__descriptor, bytes, &a);
    bool unknown = q && q->step > INIT_DISCARD;
    enum status st;

    *m = (struct init_request){0};
    if (q)
        *m = (struct init_request){.step = (enum init_step)q->step,
                                   .map = borrow(bytes, q->map)};
    st = finish(&a, q);
    return unknown ? STATUS_INVALID : st;
}

static struct slice ticket_of(const struct join_ticket *t)
{
    return slice_of(t->bytes, t->given ? sizeof t->bytes : 0);
}

static bool ticket_take(bool given, ProtobufCBinaryData field,
                        struct join_ticket *t)
{
    t->given = given;
    return !given || copy_exactly(field, t->bytes, sizeof t->bytes);
}

void invite_encode(const struct invite *m, struct buf *out)
{
    TYPE(InviteRequest) q = INIT(INVITE_REQUEST);

    q.cluster = binary(slice_of(m->cluster, ID_BYTES));
    q.members = binary(m->members);
    SET_BYTES(q, zone, slice_str(m->zone));
    SET_NUMBER(q, weight, m->weight);
    SET_NUMBER(q, place_of, m->place_of);
    SET_BYTES(q, ticket, ticket_of(&m->ticket));
    pack(&q.base, out);
}

enum status invite_decode(struct slice bytes, struct invite *m)
{
    struct arena a;
    const TYPE(InviteRequest) *q =
        unpack(&coat__wire__envelope__invite_request__descriptor, bytes, &a);
    struct slice zone;

    *m = (struct invite){0};
    if (!q || !copy_exactly(q->cluster, m->cluster, ID_BYTES) ||
        !q->members.len || !ticket_take(q->has_ticket, q->ticket, &m->ticket))
        return finish(&a, false);
    m->members = borrow(bytes, q->members);
    m->weight = q->weight;
    m->place_of = q->place_of;
    zone = borrow(bytes, q->zone);
    arena_release(&a);
    if (!zone_name_fits(zone) || m->weight > MAP_WEIGHT_MAX)
        return STATUS_INVALID;
    memcpy(m->zone, zone.data, zone.size);
    return STATUS_OK;
}

void join_request_encode(const struct join_request *m, struct buf *out)
{
    TYPE(JoinRequest) q = INIT(JOIN_REQUEST);
    struct buf row = {0};

    map_node_encode(&m->row, &row);
    q.node = binary(buf_slice(&row));
    q.knows = m->knows;
    SET_NUMBER(q, by_name, m->by_name);
    SET_NUMBER(q, replace, m->replace);
    SET_NUMBER(q, place_of, m->place_of);
    SET_BYTES(q, cluster, slice_of(m->cluster, m->only ? ID_BYTES : 0));
    SET_BYTES(q, ticket, ticket_of(&m->ticket));
    pack(&q.base, out);
    buf_release(&row);
}

enum status join_request_decode(struct slice bytes, struct join_request *m)
{
    struct arena a;
    const TYPE(JoinRequest) *q =
        unpack(&coat__wire__envelope__join_request__descriptor, bytes, &a);

    *m = (struct join_request){0};
    if (!q || !q->node.len ||
        map_node_decode(slice_of(q->node.data, q->node.len), &m->row) ||
        (q->has_cluster && !copy_exactly(q->cluster, m->cluster, ID_BYTES)) ||
        !ticket_take(q->has_ticket, q->ticket, &m->ticket) ||
        !m->row.client_address[0] || !m->row.peer_address[0])
        return finish(&a, false);
    m->knows = q->knows;
    m->by_name = q->by_name;
    m->replace = q->replace;
    m->place_of = q->place_of;
    m->only = q->has_cluster;
    arena_release(&a);
    return zone_name_fits(slice_str(m->row.zone)) && m->row.weight &&
                   m->row.weight <= MAP_WEIGHT_MAX
               ? STATUS_OK
               : STATUS_INVALID;
}

void auth_request_encode(const struct auth_request *m, struct buf *out)
{
    TYPE(AuthRequest) q = INIT(AUTH_REQUEST);

    SET_BYTES(q, user, m->user);
    SET_BYTES(q, secret, m->secret);
    pack(&q.base, out);
}

enum status auth_request_decode(struct slice bytes, struct auth_request *m)
{
    struct arena a;
    const TYPE(AuthRequest) *q =
        unpack(&coat__wire__envelope__auth_request__descriptor, bytes, &a);

    *m = (struct auth_request){slice_str(""), slice_str("")};
    if (!q)
        return finish(&a, false);
    *m = (struct auth_request){borrow(bytes, q->user),
                               borrow(bytes, q->secret)};
    /* Wipe the password's heap copy. */
    for (size_t i = 0; i < q->secret.len; i++)
        ((volatile uint8_t *)q->secret.data)[i] = 0;
    return finish(&a, true);
}
