/* retry_order.c - see retry_order.h. */
#include "node/front/redis/retry_order.h"

#include "node/front/redis/keys.h"
#include "proto/base/planted.h"

/* What other commands do with a key. */
enum use {
    READ_DONE = 1,
    READ_OUT = 2, /* not answered yet */
    WRITE_DONE = 4,
    WRITE_OUT = 8,
    WRITE_LOST = 16, /* outcome unknown until the write is resent */
};

struct uses {
    retry_keys *keys_of;
    struct redis_keys keys;
    uint32_t all;     /* `enum use` bits that apply to every key */
    uint32_t any;     /* `enum use` bits that apply to some key */
    /* Union of the recorded commands' `buckets`. A command with none of these
     * bits shares no key with them. */
    uint64_t buckets;
    uint32_t current; /* `enum use` bits that add() sets or find() collects */
};

static bool add_key(void *arg, uint64_t hash)
{
    struct uses *u = arg;

    *redis_keys_at(&u->keys, hash) |= u->current;
    return true;
}

static void add(struct uses *u, const struct retry_entry *e,
                enum retry_parts which, uint32_t use)
{
    if (!use)
        return;
    u->any |= use;
    u->buckets |= e->buckets;
    u->current = use;
    if (e->all_keys)
        u->all |= use;
    else
        u->keys_of(e->command, which, add_key, u);
}

static bool find_key(void *arg, uint64_t hash)
{
    struct uses *u = arg;

    u->current |= redis_keys_get(&u->keys, hash);
    return u->current != u->any;
}

static uint32_t find(struct uses *u, const struct retry_entry *e)
{
    if (!(e->buckets & u->buckets))
        return 0;
    u->current = e->all_keys ? u->any : u->all;
    if (u->current != u->any)
        u->keys_of(e->command, PARTS_UNFINISHED, find_key, u);
    return u->current;
}

static bool is_lost_write(const struct retry_entry *e)
{
    return e->retrying && !e->is_read && e->lost;
}

/* Decides whether `e` may be resent, given what `later` commands do with its
 * keys.
 *
 * A refused command may be, unless a later one has been executed; it waits
 * while one is unanswered. This is rare, because the core also refuses the
 * commands after a refused write.
 *
 * If the outcome of `e` is unknown, it must be found out. A group logs a
 * connection's writes in order, so if `e` was executed, it preceded the later
 * ones. But the group may have refused it (a full disk or reply cache) and
 * accepted a later one, and resending would reorder them. A no-op is then sent
 * under the same session: it returns the cached reply, or cancels the write. If
 * a later write's outcome is unknown too, its no-op is sent first. */
static enum redis_verdict verdict_of(const struct retry_entry *e,
                                     uint32_t later)
{
    uint32_t done = e->is_read ? WRITE_DONE : WRITE_DONE | READ_DONE;
    uint32_t out = e->is_read ? WRITE_OUT : WRITE_OUT | READ_OUT;

    if (later & done && !e->lost)
        return REDIS_RETRY_NEVER;
    if (later & out)
        return REDIS_RETRY_WAIT;
    if (e->in_the_way)
        return REDIS_RETRY_VOID;
    if (later & WRITE_LOST && !e->is_read)
        return REDIS_RETRY_WAIT;
    return later & done && !PLANTED(LOST_WRITE_RESENT) ? REDIS_RETRY_VOID
                                                       : REDIS_RETRY_NOW;
}

static bool is_delayed(const struct retry_entry *v, unsigned n)
{
    while (n && !v[n - 1].delayed)
        n--;
    return n;
}

/* Marks the lost writes that need a void whatever later commands have done. A
 * delay does not affect flushes, whose steps are not all writes. */
static void find_those_in_the_way(struct retry_entry *v, unsigned n,
                                  retry_keys *keys)
{
    const bool delayed = is_delayed(v, n);
    struct uses earlier = {.keys_of = keys};
    unsigned lost = 0;

    for (unsigned i = 0; i < n; i++) {
        v[i].in_the_way = false;
        lost += is_lost_write(&v[i]);
    }
    for (struct retry_entry *e = v; lost; e++) {
        if (is_lost_write(e)) {
            e->in_the_way =
                (delayed && e->buckets && !e->all_keys) || find(&earlier, e);
            lost--;
        }
        if (e->retrying && !e->is_read)
            add(&earlier, e, PARTS_UNFINISHED, WRITE_OUT);
    }
    redis_keys_release(&earlier.keys);
}

void retry_order_judge(struct retry_entry *v, unsigned n, retry_keys *keys)
{
    struct uses later = {.keys_of = keys};

    find_those_in_the_way(v, n, keys);
    while (n--) {
        struct retry_entry *e = &v[n];
        uint32_t done = e->is_read ? READ_DONE : WRITE_DONE;
        uint32_t out = e->is_read ? READ_OUT : WRITE_OUT;
        if (e->retrying)
            e->verdict = verdict_of(e, find(&later, e));
        add(&later, e, PARTS_ANSWERED, e->executed ? done : 0);
        add(&later, e, PARTS_SENT,
            (e->in_flight ? out : 0) | (is_lost_write(e) ? WRITE_LOST : 0));
    }
    redis_keys_release(&later.keys);
}

/* Fills `order` with the commands to resend, oldest first, and returns their
 * number. The list stops at a command that must wait, that is being canceled
 * and may start over, or whose route (group or coordinator) differs from the
 * oldest's.
 *
 * Writes to cancel with a no-op come last, newest first, so that no delayed
 * copy of a later write executes after such a no-op. */
unsigned retry_order_schedule(const struct retry_entry *v, unsigned n,
                              unsigned *order)
{
    const bool delayed = is_delayed(v, n);
    unsigned count = 0;
    bool held = false;

    for (const struct retry_entry *e = v; delayed && e < v + n; e++)
        held |= (e->retrying && e->verdict == REDIS_RETRY_VOID) ||
                (e->in_flight && e->voided);
    for (unsigned i = 0; i < n && !held; i++) {
        if ((v[i].retrying || v[i].in_flight) && v[i].crosses != v[0].crosses)
            break;
        if (v[i].retrying && (v[i].verdict == REDIS_RETRY_WAIT ||
                              v[i].verdict == REDIS_RETRY_VOID))
            break;
        if (v[i].retrying)
            order[count++] = i;
        if (v[i].voided)
            break;
    }
    while (n--)
        if (v[n].retrying && v[n].verdict == REDIS_RETRY_VOID)
            order[count++] = n;
    return count;
}
