/* backlog.c - see backlog.h. */
#include "node/core/order/backlog.h"

#include <stdlib.h>
#include <xxhash.h>

#include "node/core/request/requests.h"
#include "node/core/shard_state.h"

struct refusal {
    struct hash_table_item by_key; /* hashed by client and key */
    TAILQ_ENTRY(refusal) by_age;
    uint64_t sequence;
    instant until;
    enum status why;
};

static uint64_t hash_of(const struct shard *s, const struct routed *q)
{
    struct slice key = q->operation->key;
    uint64_t client = XXH3_64bits_withSeed(
        q->session->client, sizeof q->session->client, s->o.seed + q->keyspace);

    return XXH3_64bits_withSeed(key.data, key.size, client);
}

static void forget(struct backlog *b, struct refusal *r)
{
    hash_table_remove(&b->by_key, &r->by_key);
    TAILQ_REMOVE(&b->by_age, r, by_age);
    free(r);
}

void backlog_expire(struct backlog *b, instant now)
{
    for (struct refusal *r = TAILQ_FIRST(&b->by_age), *next;
         r && instant_reached(now, r->until); r = next) {
        next = TAILQ_NEXT(r, by_age);
        forget(b, r);
    }
}

static struct refusal *find(const struct shard *s, const struct routed *q)
{
    const struct hash_table *t = &s->backlog.by_key;
    struct hash_table_item *found =
        t->count ? hash_table_first(t, hash_of(s, q)) : NULL;

    return found ? CONTAINER_OF(found, struct refusal, by_key) : NULL;
}

static enum status begin(struct shard *s, const struct routed *q, bool waited)
{
    const struct session *id = q->session;
    struct refusal *r;

    if (!id->sequence || id->chained)
        return STATUS_OK;
    r = find(s, q);
    if (r && id->sequence > r->sequence && id->acknowledged <= r->sequence &&
        !instant_reached(s->now, r->until))
        return r->why;
    /* A write that has waited here is no sign that the client is resending. */
    if (r && !(waited && id->sequence < r->sequence))
        forget(&s->backlog, r);
    s->backlog.routing = q;
    return STATUS_OK;
}

enum status backlog_begin(struct shard *s, const struct routed *q)
{
    return begin(s, q, false);
}

enum status backlog_resume(struct shard *s, const struct routed *q)
{
    return begin(s, q, true);
}

void backlog_end(struct shard *s)
{
    s->backlog.routing = NULL;
}

void backlog_answered(struct shard *s, struct origin to, enum status status)
{
    struct backlog *b = &s->backlog;
    const struct routed *q = b->routing;
    struct refusal *r;

    if (!q || (status != STATUS_BUSY && status != STATUS_UNAVAILABLE) ||
        q->from.conn != to.conn || q->from.id != to.id ||
        b->by_key.count >= BACKLOG_MAX)
        return;
    if ((r = find(s, q))) /* that of a later write */
        forget(b, r);
    if (!b->by_key.count)
        TAILQ_INIT(&b->by_age);
    r = xmalloc(sizeof *r);
    r->sequence = q->session->sequence;
    r->why = status;
    r->until = instant_add(s->now, MS(BACKLOG_MS));
    hash_table_add(&b->by_key, &r->by_key, hash_of(s, q));
    TAILQ_INSERT_TAIL(&b->by_age, r, by_age);
    b->routing = NULL;
}
