/* remember.c - for watches that ask what was before, the leader of their group
 * has the group list old values with its changes (machine_remember.c).
 *
 * That holds for REMEMBER_MS of the group clock and is renewed while such a
 * watch stands, RENEW_MS before it would be too late for one that begins. So a
 * group that nobody asks any more looks at old values for REMEMBER_MS at most,
 * and a watch that is resumed within REMEMBER_MS - RENEW_MS misses nothing.
 *
 * Listing a paged string costs its whole size. The leader does it for keys that
 * are watched, and names their hash buckets in a REMEMBER, so that all replicas
 * do. For a watch that resumes or starts in the past, they also list other keys
 * within two allowances: one per second for small strings, and a reserve as
 * large as the history, which is refilled each minute and by an election. */
#include "node/core/watch/remember.h"

#include "node/core/request/propose.h"
#include "node/core/shard_state.h"
#include "node/core/watch/watches.h"
#include "proto/base/crc.h"

enum {
    REMEMBER_MS = 300000,
    RENEW_MS = 60000,
    LOOK_MS = 10000,   /* is it to be renewed? */
    RETRY_MS = 200,    /* it was refused */
    SPARE_VALUE_MAX = RECENT_BYTES_MIN / 4,
    SPARE_BYTES_PER_SECOND = 4 << 20,
    RESERVE_MS = 60000,
};

/* How long it still holds, for entries stamped from now on: the group clock
 * runs, though nothing is proposed. */
static uint64_t left(struct shard *s, const struct replica *r, uint64_t until)
{
    uint64_t clock_ms;

    if (!timekeeper_stamp(s, r, &clock_ms))
        return 0; /* whatever it will be */
    return until > clock_ms ? until - clock_ms : 0;
}

bool remember_stands(struct shard *s, const struct replica *r)
{
    return left(s, r, r->watched->listed_until) > RENEW_MS;
}

bool remember_has_documents(struct shard *s, const struct replica *r)
{
    return left(s, r, r->watched->documents_until) > RENEW_MS;
}

void remember_want(struct shard *s)
{
    /* Even if much is left: nobody may have looked after it here. */
    shard_wake_by(&s->watches->next_remember, s->now);
}

static unsigned bucket_of(const struct replica *r, uint32_t keyspace,
                          struct slice key)
{
    return crc32c(keyspace, key.data, key.size) %
           ARRAY_LEN(r->machine.bucket_until);
}

void remember_want_key(struct replica *r, uint32_t keyspace, struct slice key)
{
    r->watched->wanted_buckets |= UINT64_C(1) << bucket_of(r, keyspace, key);
}

static bool take(struct allowance *a, uint64_t period, size_t max, size_t size)
{
    if (period != a->period)
        *a = (struct allowance){.period = period};
    if (a->used >= max)
        return false;
    a->used += size;
    return true;
}

static void note_watched(void *arg, struct watch_range *range)
{
    *(bool *)arg |= !CONTAINER_OF(range, struct watch, range)->keys_only;
}

bool remember_wants_value(void *arg, uint32_t keyspace, struct slice key,
                          size_t size)
{
    struct replica *r = arg;
    struct watched *d = r->watched;
    const uint64_t now = r->apply.steps[r->apply.step].clock_ms;
    const size_t history = d->history_max ? d->history_max : RECENT_BYTES_MAX;
    bool wanted = false;

    if (size <= SPARE_VALUE_MAX &&
        take(&d->spare, now / 1000, SPARE_BYTES_PER_SECOND, size))
        return true;
    watch_index_find(&d->index, keyspace, key, note_watched, &wanted);
    if (wanted && size < RECENT_BYTES_MAX / 4) /* another history may hold it */
        remember_want_key(r, keyspace, key);
    if (!wanted && size < history / 4)
        wanted = r->machine.bucket_until[bucket_of(r, keyspace, key)] > now ||
                 take(&d->reserve, r->term + now / RESERVE_MS, history, size);
    d->skipped_value |= !wanted;
    return wanted;
}

/* The wanted buckets that no recent REMEMBER has named. */
static uint64_t due_buckets(const struct replica *r)
{
    const uint64_t fresh = r->applied_clock_ms + REMEMBER_MS - RENEW_MS;
    uint64_t mask = r->role == GROUP_LEADER ? r->watched->wanted_buckets : 0;

    for (unsigned i = 0; mask && i < ARRAY_LEN(r->machine.bucket_until); i++)
        if (r->machine.bucket_until[i] > fresh)
            mask &= ~(UINT64_C(1) << i);
    return mask;
}

static bool wants_documents(const struct watched *d)
{
    return d->wants_documents || d->scans_documents;
}

/* Returns the enum change_content that is to be started or renewed. */
static unsigned due_content(struct shard *s, const struct replica *r)
{
    const uint64_t fresh = REMEMBER_MS - RENEW_MS;
    const struct watched *d = r->watched;
    unsigned due = 0;

    if (d->wanted_buckets ||
        (d->wants_previous && left(s, r, d->listed_until) <= fresh))
        due |= CONTENT_PREVIOUS;
    if (wants_documents(d) && left(s, r, d->documents_until) <= fresh)
        due |= CONTENT_DOCUMENTS;
    return due;
}

static bool propose(struct shard *s, struct replica *r, unsigned content,
                    struct effects *fx)
{
    struct operation o = {.op = OP_REMEMBER, .argument = REMEMBER_MS};
    uint8_t value[9] = {[8] = (uint8_t)content};

    put_u64(value, r->watched->wanted_buckets);
    o.value = slice_of(value, content == CONTENT_PREVIOUS ? 8 : 9);
    return propose_own(s, r, &o, RECEIVER_REMEMBER, fx);
}

static void renew(struct shard *s, struct replica *r, struct effects *fx)
{
    struct watched *d = r->watched;
    uint64_t again = LOOK_MS;
    unsigned due;

    d->wanted_buckets = due_buckets(r);
    if (!d->wants_previous && !wants_documents(d) && !d->wanted_buckets)
        return;
    if (d->waiting)
        watches_listed(s, r); /* no clock told so before */
    /* One at a time: it may not be applied, or not even stamped, for long. */
    if (!d->remembering && (due = due_content(s, r))) {
        d->remembering = propose(s, r, due, fx);
        if (!d->remembering)
            again = RETRY_MS;
    }
    d->scans_documents = false;
    shard_wake_by(&s->watches->next_remember, instant_add(s->now, MS(again)));
}

void remember_decided(struct shard *s, uint32_t group)
{
    struct replica *r = shard_find(s, group);

    if (!r)
        return;
    r->watched->remembering = false;
    shard_wake_by(&s->watches->next_remember,
                  instant_add(s->now, MS(RETRY_MS)));
}

void remember_turn(struct shard *s, struct effects *fx)
{
    if (!instant_reached(s->now, s->watches->next_remember))
        return;
    s->watches->next_remember = INSTANT_NEVER;
    for (unsigned i = 0; i < s->n_replicas; i++)
        renew(s, s->replicas[i], fx);
}
