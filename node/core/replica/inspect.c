/* inspect.c - see inspect.h. */
#include "node/core/replica/inspect.h"

#include "node/core/shard_state.h"
#include "proto/base/log.h"

/* Returns true if `r` has a store to inspect. A joining replica has none before
 * its first snapshot. */
static bool has_store(const struct replica *r)
{
    return r->raft ? r->mode == REPLICA_SERVING && r->applied
                   : r->remains.last_term && r->mode != REPLICA_DROPPED;
}

enum inspection inspect_state(const struct replica *r)
{
    if (r->inspect.reopening)
        return INSPECTION_PENDING;
    if (r->remains.store_damaged)
        return INSPECTION_DAMAGED;
    if (!has_store(r) || r->inspect.era != r->era)
        return INSPECTION_NONE;
    if (r->inspect.state != INSPECTION_PENDING && replica_has_bad_block(r))
        return INSPECTION_DAMAGED;
    return r->inspect.state;
}

bool inspect_is_wanted(const struct shard *s, const struct replica *r)
{
    return inspect_state(r) == INSPECTION_PENDING && !r->inspect.reopening &&
           !s->stopping && !instant_reached(s->now, r->inspect.until);
}

static void begin_next(struct shard *s, struct effects *fx)
{
    struct replica *next = NULL;

    for (unsigned i = 0; i < s->n_replicas; i++) {
        if (s->replicas[i]->inspect.token)
            return;
        if (!next && inspect_is_wanted(s, s->replicas[i]))
            next = s->replicas[i];
    }
    if (!next)
        return;
    next->checkpointing++;
    next->inspect.token = ++s->next_token;
    effects_add(fx, EFFECT_CHECKPOINT, next->group)->checkpoint.token =
        next->inspect.token;
}

static void ask(const struct shard *s, struct replica *r)
{
    struct inspect *x = &r->inspect;

    if (x->state == INSPECTION_PENDING || x->era != r->era ||
        instant_reached(s->now, x->until)) {
        x->state = INSPECTION_PENDING;
        x->until = instant_add(s->now, MS(INSPECT_WANTED_MS));
        /* Mark the inspection as being of the current store (`era`). Skip that
         * while a checkpoint is in flight, because it may be of a store that
         * was since replaced. */
        if (!x->token)
            x->era = r->era;
    } else if (x->state == INSPECTION_FAILED) {
        x->until = s->now;
    }
}

void inspect_on_request(struct shard *s, const struct event *e,
                        struct effects *fx)
{
    for (unsigned i = 0; i < e->inspect.n; i++) {
        struct replica *r = shard_find(s, e->inspect.groups[i]);
        if (r && replica_reopen(s, r))
            r->inspect.reopening = true;
        else if (r)
            ask(s, r);
    }
    begin_next(s, fx);
}

static void learn(const struct shard *s, struct replica *r, enum status st)
{
    bool read = st == STATUS_OK || st == STATUS_CORRUPT;

    log_info("store_inspected", "group=%u status=%s", r->group,
             status_name(st));
    r->inspect.state = read ? INSPECTION_SOUND : INSPECTION_FAILED;
    r->inspect.until =
        instant_add(s->now, MS(read ? INSPECT_KEPT_MS : INSPECT_WANTED_MS));
    if (st == STATUS_OK)
        memset(&r->bad_block, 0, sizeof r->bad_block);
    if (st == STATUS_CORRUPT)
        snapshots_found_damage(s, r);
}

bool inspect_on_checkpoint(struct shard *s, const struct event *e,
                           struct effects *fx)
{
    struct replica *r = shard_find(s, e->checkpoint.group);

    if (!r || !r->inspect.token || r->inspect.token != e->checkpoint.token)
        return false;
    r->inspect.token = 0;
    r->checkpointing--;
    snapshots_drop_checkpoint(e, fx);
    if (e->checkpoint.status != STATUS_CANCELLED &&
        inspect_state(r) == INSPECTION_PENDING)
        learn(s, r, e->checkpoint.status);
    begin_next(s, fx);
    return true;
}

void inspect_recall_damage(const struct shard *s, struct replica *r,
                           unsigned found)
{
    if (found & DAMAGE_IN_CHECKPOINT)
        r->bad_block.in_checkpoint.ms = MAX_OF(s->now.ms, UINT64_C(1));
    r->bad_block.in_digest = found & DAMAGE_IN_DIGEST;
    r->damage_noted = found;
}

void inspect_note_damage(struct replica *r, struct effects *fx)
{
    unsigned found =
        (r->bad_block.in_checkpoint.ms ? DAMAGE_IN_CHECKPOINT : 0) |
        (r->bad_block.in_digest ? DAMAGE_IN_DIGEST : 0);
    struct effect *e;

    if (found == r->damage_noted || !r->raft)
        return;
    r->damage_noted = found;
    e = effects_add(fx, EFFECT_NOTE_DAMAGE, r->group);
    e->damage.replica = r->id;
    e->damage.found = found;
}
