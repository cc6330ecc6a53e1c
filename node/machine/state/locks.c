/* locks.c - see locks.h. */
#include "node/machine/state/locks.h"

#include <stdlib.h>

#include "node/store/layout.h"
#include "proto/slot_set.h"

enum { FORMAT = 1, FORMAT_WITH_CUTS = 2, KEY_BYTES_QUICK = 5, KEY_BYTES = 6 };

void locks_release(struct locks *l)
{
    free(l->v);
    *l = (struct locks){.partial = l->partial + 1,
                        .releases = l->releases + 1};
}

static struct lock *find_or_add(struct locks *l, uint32_t keyspace,
                                enum txn_lane lane)
{
    unsigned at = SORTED_PLACE(l->v, l->n, keyspace, keyspace);
    struct lock *k = locks_find(l, keyspace, lane);

    if (k)
        return k;
    at += locks_find(l, keyspace, TXN_LANE_QUICK) != NULL;
    l->v = xrealloc(l->v, (l->n + 1) * sizeof *l->v);
    memmove(l->v + at + 1, l->v + at, (l->n++ - at) * sizeof *l->v);
    l->v[at] = (struct lock){.keyspace = keyspace, .lane = lane};
    return &l->v[at];
}

static struct slice key_of(uint8_t at[KEY_BYTES], const struct lock *k)
{
    at[0] = LAYOUT_LOCK;
    put_be32(at + 1, k->keyspace);
    at[KEY_BYTES_QUICK] = (uint8_t)k->lane;
    return slice_of(at, k->lane ? KEY_BYTES : KEY_BYTES_QUICK);
}

static void store(struct lock *k, uint64_t index, struct write_set *set)
{
    uint8_t key[KEY_BYTES];
    struct buf value = {0};

    k->changed = index;
    buf_u32(&value, k->last_cut ? FORMAT_WITH_CUTS : FORMAT);
    buf_u32(&value, k->chunk);
    buf_u64(&value, k->finished);
    round_id_encode(k->round, &value);
    if (k->last_cut) {
        buf_u64(&value, k->first_cut);
        buf_u64(&value, k->last_cut);
    }
    if (k->round.number)
        slot_set_encode(&k->slots, &value);
    write_set_put(set, key_of(key, k), buf_slice(&value));
    buf_release(&value);
}

const struct lock *locks_holder(const struct locks *l, uint32_t keyspace,
                                unsigned slot)
{
    for (enum txn_lane lane = 0; lane < TXN_LANES; lane++) {
        const struct lock *k = locks_held(l, keyspace, lane);
        if (k && slot_set_has(&k->slots, slot))
            return k;
    }
    return NULL;
}

bool locks_slots(const struct locks *l, uint32_t keyspace, struct slot_set *out)
{
    const struct lock *quick = locks_held(l, keyspace, TXN_LANE_QUICK);
    const struct lock *slow = locks_held(l, keyspace, TXN_LANE_SLOW);

    if (quick || slow)
        *out = (quick ? quick : slow)->slots;
    if (quick && slow)
        slot_set_unite(out, slow->slots.bits);
    return quick || slow;
}

bool locks_overlap(const struct locks *l, const struct slot_set *slots)
{
    for (unsigned i = 0; i < l->n; i++)
        if (l->v[i].round.number &&
            (!slots || slot_set_overlaps(&l->v[i].slots, slots)))
            return true;
    return false;
}

enum status locks_admit(const struct locks *l, uint32_t keyspace,
                        struct round_id round)
{
    const struct lock *k = locks_find(l, keyspace, round_lane(round));

    if (!k)
        return STATUS_OK;
    if (round_id_equal(k->round, round))
        return k->chunk ? STATUS_STALE_REQUEST : STATUS_OK;
    if (round.number <= k->finished && !PLANTED(FINISHED_LOCKS_AGAIN))
        return STATUS_STALE_REQUEST;
    return k->round.number ? STATUS_NOT_MET : STATUS_OK;
}

void locks_acquire(struct locks *l, uint32_t keyspace, struct round_id round,
                   const struct slot_set *slots, uint64_t cut, uint64_t index,
                   struct write_set *set)
{
    struct lock *k = find_or_add(l, keyspace, round_lane(round));
    struct slot_set added = *slots, taken;

    if (!PLANTED(LANES_SHARE_SLOTS) && locks_slots(l, keyspace, &taken))
        slot_set_subtract(&added, taken.bits);
    if (!k->round.number) {
        k->began = index;
        k->first_cut = cut;
    }
    k->last_cut = MAX_OF(k->last_cut, cut);
    k->round = round;
    slot_set_unite(&k->slots, added.bits);
    store(k, index, set);
}

void locks_advance(struct locks *l, struct lock *k, uint64_t index,
                   struct write_set *set)
{
    k->chunk++;
    l->partial++;
    store(k, index, set);
}

void locks_finish(struct locks *l, uint32_t keyspace, struct round_id round,
                  uint64_t index, struct write_set *set)
{
    struct lock *k = find_or_add(l, keyspace, round_lane(round));
    uint64_t finished = MAX_OF(k->finished, round.number);

    if (round_id_equal(k->round, round)) {
        *k = (struct lock){.keyspace = keyspace, .lane = k->lane,
                           .released = index};
        l->releases++;
    } else if (finished == k->finished) {
        return;
    }
    k->finished = finished;
    store(k, index, set);
}

void locks_drop(struct locks *l, uint32_t first, uint32_t last,
                struct write_set *set)
{
    uint8_t key[KEY_BYTES];
    unsigned n = 0;

    for (unsigned i = 0; i < l->n; i++)
        if (l->v[i].keyspace < first || l->v[i].keyspace > last)
            l->v[n++] = l->v[i];
        else
            write_set_delete(set, key_of(key, &l->v[i]));
    l->releases += l->n - n;
    l->n = n;
}

enum status locks_load(struct locks *l, struct slice key, struct slice value)
{
    struct reader r = reader_of(value);
    uint32_t format = reader_u32(&r);
    struct lock k = {0};

    if (!r.failed && format != FORMAT && format != FORMAT_WITH_CUTS)
        return STATUS_WRONG_VERSION;
    k.chunk = reader_u32(&r);
    k.finished = reader_u64(&r);
    k.round = round_id_read(&r);
    if (format == FORMAT_WITH_CUTS) {
        k.first_cut = reader_u64(&r);
        k.last_cut = reader_u64(&r);
    }
    if (key.size == KEY_BYTES && key.data[KEY_BYTES_QUICK] == TXN_LANE_SLOW)
        k.lane = TXN_LANE_SLOW;
    if (r.failed || (!k.lane && key.size != KEY_BYTES_QUICK) ||
        slot_set_decode(reader_bytes(&r, reader_left(&r)), &k.slots))
        return STATUS_CORRUPT;
    k.keyspace = get_be32(key.data + 1);
    if (!PLANTED(LOCKS_FORGOTTEN))
        *find_or_add(l, k.keyspace, k.lane) = k;
    return STATUS_OK;
}
