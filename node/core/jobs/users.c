/* users.c - see users.h. */
#include "node/core/jobs/users.h"

#include <inttypes.h>

#include "node/core/jobs/jobs.h"
#include "node/core/jobs/recover.h"
#include "node/core/request/propose.h"
#include "node/core/shard_state.h"
#include "proto/auth/access_change.h"
#include "proto/base/log.h"
#include "proto/map/founding.h"
#include "proto/map/map_recover.h"

enum {
    ASK_AGAIN_MS = 200,
    ASK_AGAIN_MAX_MS = 3200,
    /* Time to search for the document of users and roles before it counts as
     * lost. */
    SEARCH_MS = 10000,
    REPAIR_AGAIN_MS = 1000,
};

static uint64_t epoch_of(const struct buf *document)
{
    return access_epoch(buf_slice(document));
}

struct slice shard_access(const struct shard *s)
{
    return buf_slice(&s->jobs->users.document);
}

void shard_access_restore(struct shard *s, struct slice document)
{
    struct users_job *u = &s->jobs->users;

    buf_clear(&u->document);
    buf_append(&u->document, document.data, document.size);
}

static void offer(struct shard *s, struct slice document, struct effects *fx)
{
    uint64_t epoch = access_epoch(document);

    if (epoch <= epoch_of(&s->jobs->users.document) || epoch > s->map->epoch)
        return;
    shard_access_restore(s, document);
    effects_add(fx, EFFECT_ACCESS_SAVE, 0);
}

/* ---- from node to node ---- */

/* Picks the peer for attempt `turn`: the meta leader, then each node in
 * order. */
static struct peer *pick_peer(struct shard *s, unsigned turn)
{
    const struct cluster_map *map = s->map;

    for (unsigned i = 0; i <= map->n_nodes; i++) {
        unsigned at = (turn + i) % (map->n_nodes + 1);
        uint32_t node = at ? map->nodes[at - 1].id : shard_leader_node(s, 0);
        struct peer *p =
            node && node != s->o.node ? peers_with(s, node, 0) : NULL;
        if (p && p->up[CHANNEL_CONTROL])
            return p;
    }
    return NULL;
}

/* Requests the document of users and roles from a peer, with exponential
 * backoff, because each reply may take long on a slow link. `searched` means
 * that a repair needs it; all nodes must then be asked within SEARCH_MS, so
 * there is no backoff. */
static void fetch(struct shard *s, struct users_job *u, bool searched)
{
    uint8_t have[8];
    struct peer *p;
    duration wait;

    if (u->wanted != s->map->access_epoch || (searched && u->waited.ms)) {
        u->wanted = s->map->access_epoch;
        u->since = u->next = s->now;
        u->asked = 0;
        u->waited = MS(0);
    }
    if (!instant_reached(s->now, u->next))
        return;
    p = pick_peer(s, u->asked++);
    wait = MS(p ? MAX_OF(u->waited.ms, (uint64_t)ASK_AGAIN_MS) : ASK_AGAIN_MS);
    u->next = instant_add(s->now, wait);
    u->waited = MS(p && !searched ? MIN_OF(u->waited.ms + wait.ms,
                                           (uint64_t)ASK_AGAIN_MAX_MS)
                                  : 0);
    put_u64(have, epoch_of(&u->document));
    if (p)
        peers_tell(p, ITEM_ACCESS_ASK, slice_of(have, sizeof have));
}

bool users_on_ask(struct shard *s, struct peer *p, struct slice body)
{
    const struct buf *document = &s->jobs->users.document;
    struct buf *out;
    size_t begun;

    if (body.size != 8)
        return false;
    if (epoch_of(document) <= get_u64(body.data) || !p->up[CHANNEL_BULK] ||
        peers_crowded(p))
        return true;
    out = peers_out(p, CHANNEL_BULK);
    begun = item_begin(out, ITEM_ACCESS_DATA);
    buf_append(out, document->data, document->size);
    item_end(out, begun);
    return true;
}

bool users_on_data(struct shard *s, struct slice body, struct effects *fx)
{
    struct access a;

    if (access_decode(body, &a, NULL) != STATUS_OK)
        return false;
    access_release(&a);
    offer(s, body, fx);
    return true;
}

/* ---- the meta group's leader ---- */

bool users_need_repair(const struct replica *r)
{
    const struct cluster_map *map = r->machine.map;
    uint64_t epoch = epoch_of(&r->machine.access);

    return epoch != map->access_epoch ||
           (epoch && map->epoch >= epoch + MAP_LEAP / 2);
}

static void repair(struct shard *s, struct replica *r, struct effects *fx)
{
    struct users_job *u = &s->jobs->users;
    const struct buf *own = &r->machine.access;
    const struct buf *best =
        epoch_of(own) > epoch_of(&u->document) ? own : &u->document;
    bool lost = epoch_of(best) < r->machine.map->access_epoch;
    struct access_change c = {.kind = ACCESS_REPLACE, .epoch = epoch_of(own)};
    struct operation o = {.op = OP_ACCESS, .key = slice_str("-")};
    struct buf body = {0}, value = {0};
    struct access a;

    if (lost && (u->wanted != r->machine.map->access_epoch ||
                 instant_since(s->now, u->since).ms < SEARCH_MS))
        return;
    if (access_decode(buf_slice(best), &a, NULL) != STATUS_OK)
        return; /* cannot fail: the document was validated on arrival */
    a.guarded |= lost;
    access_encode(&a, &body);
    c.body = buf_slice(&body);
    access_change_encode(&c, &value);
    o.value = buf_slice(&value);
    if (propose_own(s, r, &o, RECEIVER_NONE, fx)) {
        u->repair_at = instant_add(s->now, MS(REPAIR_AGAIN_MS));
        if (!lost && a.epoch == INITIAL_ACCESS_EPOCH)
            log_info("initial_admin", "users=%u", a.n_users);
        else
            log_warn("users_recovered",
                     "of_epoch=%" PRIu64 " users=%u lost=%s", a.epoch,
                     a.n_users, lost ? "later_changes" : "nothing_known");
    }
    access_release(&a);
    buf_release(&body);
    buf_release(&value);
}

enum status users_admit(const struct replica *r, struct slice value)
{
    struct access_change c;

    if (access_change_decode(value, &c) != STATUS_OK ||
        (c.kind == ACCESS_LOGINS &&
         access_change_check_level(&c, r->machine.map->level) != STATUS_OK))
        return STATUS_WRONG_VERSION;
    return users_need_repair(r) ? STATUS_BUSY : STATUS_OK;
}

struct reply users_read(struct shard *s, const struct replica *r)
{
    const struct buf *own = &r->machine.access;
    struct users_job *u = &s->jobs->users;
    struct buf *document = &u->told;

    if (epoch_of(document) != epoch_of(own) && !u->lent) {
        buf_clear(document);
        buf_append(document, own->data, own->size);
    }
    if (users_need_repair(r) || epoch_of(document) != epoch_of(own))
        return (struct reply){.status = STATUS_BUSY};
    /* The reply borrows `document`, so leave that unchanged for this loop
     * iteration and the next. */
    u->lent = 2;
    return (struct reply){.has_value = document->size,
                          .value = buf_slice(document),
                          .version = epoch_of(document)};
}

/* ---- periodic work ---- */

void users_turn(struct shard *s, struct effects *fx)
{
    struct users_job *u = &s->jobs->users;
    struct replica *r = s->o.shard ? NULL : shard_find(s, 0);

    if (s->o.shard)
        return;
    u->lent -= u->lent > 0;
    if (r && r->machine.map && r->machine.access.size)
        offer(s, buf_slice(&r->machine.access), fx);
    if (epoch_of(&u->document) < s->map->access_epoch)
        fetch(s, u, r && r->machine.map && users_need_repair(r));
    else
        u->next = INSTANT_NEVER;
    if (r && r->machine.map && users_need_repair(r) && mover_leads(r) &&
        !r->sealed && !recover_waits(s, r) &&
        instant_reached(s->now, u->repair_at))
        repair(s, r, fx);
}
