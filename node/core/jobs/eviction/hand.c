/* hand.c - see hand.h. */
#include "node/core/jobs/eviction/hand.h"

#include "proto/op/round.h"

static bool note_key(void *hand, struct slice key)
{
    struct hand *h = hand;

    if (key.size) {
        recent_uses_note(&h->uses, key);
        h->cold -= h->cold > 0;
    }
    return true;
}

static void note_locks(struct hand *h, struct slice request)
{
    struct lock_request lock;
    struct lock_item item;
    struct slice key;

    /* The keys of a peek are named again when they are locked. */
    if (lock_request_decode(request, &lock) != STATUS_OK ||
        lock.mode == LOCK_PEEK)
        return;
    for (struct reader r = reader_of(lock.items); lock_item_read(&r, &item);)
        if (lock_item_key(&item, &key))
            note_key(h, key);
}

void hand_note(struct hand *h, const struct operation *o)
{
    /* These are noted later, with their undeclared keys: a request across
     * groups as LOCKs, and a script as the EXEC that it yields. */
    if (o->flags & OPERATION_ANY_GROUP || o->op == OP_EVAL)
        return;
    if (o->op == OP_LOCK)
        note_locks(h, o->value);
    else if (operation_is(o->op, KIND_CLIENT) || o->op == OP_JOIN)
        operation_keys(o, note_key, h);
}

void hand_wrap(struct hand *h)
{
    h->skip = h->cold ? (h->sparse ? h->passed : h->keys) / 2 : 0;
    h->passed = 0;
    /* Between two of these, the hand has seen every row. */
    if (h->sparse && h->barren && ++h->barren_laps > 1)
        h->barren = MAX_OF(h->barren, h->keys);
}

void hand_follow(struct hand *h, uint64_t lowest, uint64_t highest, instant now)
{
    /* A new leader, or a group that could not evict, does not make up laps. */
    if (highest > h->lap + 1 || (h->cold && !h->lap))
        h->lap = highest;
    if (h->lap <= lowest)
        h->wrapped = now;
    else if (instant_since(now, h->wrapped).ms >= HAND_REST_MS)
        h->barren = h->barren_laps = h->debt = 0;
}

static bool must_evict(const struct hand *h)
{
    return h->run == HAND_RUN_MAX &&
           (h->barren >= h->keys || (h->urgent && h->debt == HAND_DEBT_MAX));
}

bool hand_pass(struct hand *h, struct slice key)
{
    h->skip = MIN_OF(h->skip, h->keys / 2);
    if (h->skip) {
        h->skip--;
        h->passed++;
        return true;
    }
    if (must_evict(h) || !recent_uses_spare(&h->uses, key))
        return false;
    /* The table has room for all keys. If only the few in the index are used,
     * most would stay first in their buckets, and be spared forever. */
    if (h->sparse)
        recent_uses_age(&h->uses, key);
    h->passed++;
    h->barren++;
    h->run += h->run < HAND_RUN_MAX;
    h->debt += h->debt < HAND_DEBT_MAX;
    return true;
}

void hand_evict(struct hand *h)
{
    if (!must_evict(h))
        h->barren = h->barren_laps = 0;
    h->run = 0;
    h->debt -= MIN_OF(h->debt, (unsigned)HAND_RUN_MAX);
}
