/* parked.c - requests for a keyspace that this node's map does not have.
 *
 * The keyspace may be younger than the map, and who asked may know that: before
 * such a request is refused the meta group is asked which epoch its map has, as
 * a linearizable read. Only who has a map of that epoch knows that there is no
 * such keyspace. One question is out at a time, for all requests that came
 * before it. Who gets no answer in a while is told that, not that there is
 * nothing; he can ask again. */
#include "node/core/order/parked.h"

#include <stdlib.h>

#include "node/core/shard_state.h"

enum {
    PARKED_MAX = 1024,
    PARKED_BYTES_MAX = 1 << 20,
    PARKED_MS = 300,    /* then they are refused */
    ASK_AGAIN_MS = 10,  /* what had no answer, or an older map as one */
};

struct parked_request {
    struct parked_request *next;
    struct request q;
    struct buf bytes;   /* of q */
    instant until;
    bool asked;         /* the question under way is for it, too */
    bool told;          /* ... and was answered: */
    uint64_t epoch;     /* with a map of this epoch it is decided */
};

struct parked {
    struct parked_request *head, **tail;
    struct parked_request *spent; /* answered in this turn */
    unsigned n;
    size_t bytes;
    instant next;
    bool asking;                  /* a question is out */
    struct parked_request **at;   /* where parked_next() goes on; NULL: begin */
};

struct parked *parked_new(void)
{
    struct parked *k = xcalloc(1, sizeof *k);

    k->next = INSTANT_NEVER;
    return k;
}

static struct parked_request *copy(const struct request *q)
{
    struct parked_request *x = xcalloc(1, sizeof *x);
    struct reader in;

    x->q = *q;
    x->q.memory = NULL; /* may go before it is taken up again */
    buf_append(&x->bytes, q->keyspace.data, q->keyspace.size);
    operation_encode(&q->operation, &x->bytes);
    in = reader_of(buf_slice(&x->bytes));
    x->q.keyspace = reader_bytes(&in, q->keyspace.size);
    if (operation_decode(&in, &x->q.operation) != STATUS_OK)
        abort(); /* it was encoded just now */
    return x;
}

enum status parked_take(struct shard *s, const struct request *q)
{
    struct parked *k = s->parked;
    struct parked_request *x;

    if (k->n >= PARKED_MAX || k->bytes >= PARKED_BYTES_MAX)
        return STATUS_BUSY;
    x = copy(q);
    x->until = instant_min(q->deadline, instant_add(s->now, MS(PARKED_MS)));
    *(k->head ? k->tail : &k->head) = x;
    k->tail = &x->next;
    k->n++;
    k->bytes += x->bytes.cap;
    shard_wake_by(&k->next, s->now);
    return STATUS_OK;
}

/* Is it decided what becomes of it, and what? */
static bool is_settled(const struct shard *s, const struct parked_request *x,
                       enum status *why)
{
    bool known = map_keyspace_named(s->map, x->q.keyspace);

    *why = STATUS_OK;
    if (known || (x->told && x->epoch <= s->map->epoch))
        return true;
    *why = STATUS_UNAVAILABLE;
    return instant_reached(s->now, x->until);
}

const struct request *parked_next(struct shard *s, enum status *why)
{
    struct parked *k = s->parked;
    struct parked_request **at = k->at ? k->at : &k->head, *x;

    while ((x = *at) && !is_settled(s, x, why))
        at = &x->next;
    if (!x) {
        k->tail = at;
        k->at = NULL;
        return NULL;
    }
    k->at = at;
    *at = x->next;
    k->n--;
    k->bytes -= x->bytes.cap;
    x->next = k->spent;
    k->spent = x;
    return &x->q;
}

bool parked_asks(struct shard *s)
{
    struct parked *k = s->parked;
    bool ask = false, younger = false;

    for (struct parked_request *x = k->head; x; x = x->next) {
        ask |= !x->told;
        younger |= x->told;
    }
    ask &= !k->asking;
    for (struct parked_request *x = k->head; ask && x; x = x->next)
        x->asked = !x->told;
    k->asking |= ask;
    if (younger)
        peers_ask_map(s); /* we were told of one */
    if (k->n)
        shard_wake_by(&k->next, instant_add(s->now, MS(ASK_AGAIN_MS)));
    return ask;
}

void parked_told(struct shard *s, const struct reply *r)
{
    struct parked *k = s->parked;
    bool ok = r->status == STATUS_OK;

    k->asking = false;
    for (struct parked_request *x = k->head; x; x = x->next) {
        x->told |= x->asked && ok;
        if (x->asked)
            x->epoch = r->version;
        x->asked = false;
    }
    shard_wake_by(&k->next,
                  ok ? s->now : instant_add(s->now, MS(ASK_AGAIN_MS)));
}

static void list_free(struct parked_request *x)
{
    while (x) {
        struct parked_request *next = x->next;
        buf_release(&x->bytes);
        free(x);
        x = next;
    }
}

bool parked_turn(struct shard *s)
{
    struct parked *k = s->parked;

    list_free(k->spent); /* of earlier turns */
    k->spent = NULL;
    if (!k->n || !instant_reached(s->now, k->next))
        return false;
    k->next = INSTANT_NEVER;
    return true;
}

instant parked_wake_at(const struct shard *s)
{
    return s->parked->next;
}

void parked_free(struct parked *k)
{
    if (!k)
        return;
    list_free(k->head);
    list_free(k->spent);
    free(k);
}
