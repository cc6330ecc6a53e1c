/* fanout.c - see fanout.h. */
#include "node/core/peer/fanout.h"

#include "node/core/shard_state.h"

enum { COLLECT_BYTES_MAX = 64 << 10 };

bool fanout_merges(const struct shard *s)
{
    return s->o.shards > 1;
}

instant fanout_next(const struct shard *s, duration every)
{
    uint64_t past = fanout_merges(s) ? s->now.ms % every.ms : 0;

    return instant_add(s->now, MS(every.ms - past));
}

static void append(const struct shard *s, struct buf *out, unsigned shard,
                   enum item_type type, struct slice body)
{
    if (!out->size)
        buf_u32(out, s->o.node);
    buf_u8(out, (uint8_t)shard);
    buf_u8(out, (uint8_t)type);
    buf_u32(out, (uint32_t)body.size);
    buf_append(out, body.data, body.size);
}

static void send_one(const struct shard *s, struct peer *p, enum item_type type,
                     struct slice body)
{
    struct buf out = {0};

    append(s, &out, s->o.shard, type, body);
    peers_tell(p, ITEM_FANOUT, buf_slice(&out));
    buf_release(&out);
}

static void send_collected(struct shard *s)
{
    struct fanout *b = &s->fanout;

    for (unsigned i = 0; i < s->n_peers; i++)
        if (!s->peers[i].shard || s->peers[i].node == s->o.node)
            peers_tell(&s->peers[i], ITEM_FANOUT, buf_slice(&b->body));
    buf_clear(&b->body);
    b->shards = 0;
}

static void collect(struct shard *s, unsigned shard, enum item_type type,
                    struct slice body)
{
    struct fanout *b = &s->fanout;

    if (!b->body.size)
        b->due = instant_add(s->now, MS(FANOUT_WAIT_MS));
    append(s, &b->body, shard, type, body);
    b->shards |= UINT64_C(1) << shard % 64;
    if ((unsigned)__builtin_popcountll(b->shards) == s->o.shards)
        b->due = s->now;
    if (b->body.size >= COLLECT_BYTES_MAX)
        send_collected(s);
}

void fanout_to(struct shard *s, struct peer *p, enum item_type type,
               struct slice body)
{
    if (p->shards == 1 || p->node == s->o.node)
        peers_tell(p, type, body);
    else if (!p->shard)
        send_one(s, p, type, body);
}

void fanout_to_all(struct shard *s, enum item_type type, struct slice body)
{
    if (!fanout_merges(s))
        for (unsigned i = 0; i < s->n_peers; i++)
            fanout_to(s, &s->peers[i], type, body);
    else if (s->o.shard)
        send_one(s, peers_find(s, s->o.node, 0), type, body);
    else
        collect(s, 0, type, body);
}

bool fanout_receive(struct shard *s, const struct peer *p, struct slice body,
                    fanout_fn *deliver)
{
    struct reader in = reader_of(body);
    const uint32_t node = reader_u32(&in);
    const bool remote = p->node != s->o.node;

    if (in.failed || (remote && (node != p->node || s->o.shard)))
        return false;
    while (reader_left(&in)) {
        unsigned shard = reader_u8(&in);
        enum item_type type = reader_u8(&in);
        struct slice item = reader_bytes(&in, reader_u32(&in));
        struct peer *from = peers_find(s, node, shard);
        bool known = from && from->up[CHANNEL_CONTROL];

        /* Siblings must get only what has been checked here. */
        if (remote && from && !known)
            return true;
        if (in.failed || (known ? !deliver(s, from, type, item) : remote))
            return false;
        if (!remote && !s->o.shard)
            collect(s, shard, type, item);
    }
    for (unsigned k = 1; remote && k < s->o.shards; k++)
        peers_tell(peers_find(s, s->o.node, k), ITEM_FANOUT, body);
    return true;
}

instant fanout_wake_at(const struct shard *s)
{
    return s->fanout.body.size ? s->fanout.due : INSTANT_NEVER;
}

void fanout_turn(struct shard *s)
{
    if (instant_reached(s->now, fanout_wake_at(s)))
        send_collected(s);
}
