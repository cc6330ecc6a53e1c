/* election.c - leader election among clients: a lock that is tried for, kept
 * and given back by itself.
 *
 *   TRYING --taken in time--> LEADING --lost, or out of time--> TRYING
 *      \                         |
 *       `------- end ------------+--> ENDING --given back--> gone
 *
 * acquire.h takes the lock and gives it back. A coat_lock is an election for
 * one term: it is OVER where an election would try again.
 *
 * One request is under way at most. `until` is when our time is over by this
 * machine's clock, counted from before the request that took or kept the lock
 * was sent, so it is never later than the cluster's idea of it but for the
 * drift of clocks within one ttl, for which a tenth is taken off.
 *
 * A process may be stopped between any two instructions, and its loop's idea of
 * the time is from before that: so the clock is asked whenever something is
 * said, and a good answer that comes too late makes nobody a leader. */
#include <stdio.h>
#include <stdlib.h>

#include "client/lease.h"
#include "client/operate.h"
#include "client/stream/acquire.h"
#include "proto/base/headroom.h"
#include "proto/base/planted.h"

enum { TTL_MIN = 100, TRY_EVERY_MAX = 500 };
enum election_state { TRYING, LEADING, OVER, ENDING };

struct coat_election {
    struct coat_client *client;
    struct buf name, owner;
    uint64_t ttl, patience;
    coat_on_election *on_change;
    coat_on_reply *on_acquired, *on_lost; /* only of a coat_lock */
    void *user;
    coat_on_close *on_end;
    void *end_user;
    enum election_state state;
    bool asked;         /* a request is under way */
    struct acquisition *acquisition; /* set if that is the request */
    uint64_t asked_at;  /* ms */
    uint64_t token, until;
    enum coat_status status; /* of the last request */
    char detail[COAT_ERROR_MAX];
    uv_timer_t timer;
};

struct coat_lock {
    struct coat_election election;
};

static void on_timer(uv_timer_t *timer);

static struct coat_bytes bytes_of(const struct buf *b)
{
    return COAT_BYTES(b->data, b->size);
}

static void wait_for(struct coat_election *e, uint64_t ms)
{
    uv_timer_start(&e->timer, on_timer, ms, 0);
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct coat_election *e = handle->data;
    coat_on_close *on_end = e->on_end;
    void *user = e->end_user;

    buf_release(&e->name);
    buf_release(&e->owner);
    free(e);
    if (on_end)
        on_end(user);
}

static void gone(struct coat_election *e)
{
    uv_close((uv_handle_t *)&e->timer, on_timer_closed);
}

/* Our time is over, or the lock is somebody else's. The token is kept: if it is
 * still good the lock can be kept with it. */
static void step_down(struct coat_election *e)
{
    const struct coat_reply why = {
        .status = e->token ? COAT_TIMEOUT : COAT_NOT_MET,
        .detail = e->token ? "the lock was not renewed in time"
                           : "the lock has expired, or was deleted"};

    e->state = e->on_acquired ? OVER : TRYING;
    if (e->on_lost)
        e->on_lost(&why, e->user);
    else if (e->on_change)
        e->on_change(0, e->user);
}

/* Look again then, but not later than when our time is over. */
static void lead_on(struct coat_election *e, uint64_t ms)
{
    uint64_t now = lease_now(), left = e->until > now ? e->until - now : 0;

    wait_for(e, MIN_OF(ms, left));
}

/* Also of a keep whose time was over here first: if it succeeded the lock is
 * ours again, from when it was sent. */
static void on_tried(struct coat_election *e, const struct coat_reply *reply)
{
    if (reply->status != COAT_OK) {
        bool lost = reply->status == COAT_NOT_MET ||
                    reply->status == COAT_NOT_FOUND;
        bool kept = lost && e->token;
        if (lost)
            e->token = 0;
        wait_for(e, kept ? 0 : MIN_OF(e->ttl / 4, (uint64_t)TRY_EVERY_MAX));
        if (e->on_acquired) {
            e->state = OVER;
            e->on_acquired(&(struct coat_reply){.status = e->status,
                                                .detail = e->detail}, e->user);
        }
        return;
    }
    e->token = reply->version;
    e->until = lease_end(e->asked_at, e->ttl);
    if (lease_now() >= e->until && !PLANTED(ELECTED_TOO_LATE)) {
        wait_for(e, 0); /* it came too late: keep it first */
        return;
    }
    e->state = LEADING;
    lead_on(e, e->ttl / 3);
    if (e->on_acquired)
        e->on_acquired(&(struct coat_reply){.version = e->token, .detail = ""},
                       e->user);
    else if (e->on_change)
        e->on_change(e->token, e->user);
}

static void on_kept(struct coat_election *e, const struct coat_reply *reply)
{
    if (reply->status == COAT_OK)
        e->until = lease_end(e->asked_at, e->ttl);
    else if (reply->status == COAT_NOT_MET || reply->status == COAT_NOT_FOUND)
        e->token = 0;
    if (!e->token || lease_now() >= e->until) {
        wait_for(e, 0);
        step_down(e);
        return;
    }
    lead_on(e, reply->status == COAT_OK
                   ? e->ttl / 3
                   : MIN_OF(e->ttl / 20, (uint64_t)TRY_EVERY_MAX));
}

static void note(struct coat_election *e, enum coat_status status,
                 const char *detail)
{
    e->status = status == COAT_NOT_FOUND ? COAT_NOT_MET : status;
    snprintf(e->detail, sizeof e->detail, "%s", detail);
}

static void give_back(struct coat_election *e);

static void on_reply(const struct coat_reply *reply, void *user)
{
    struct coat_election *e = user;

    e->asked = false;
    note(e, reply->status, reply->detail);
    if (e->state == ENDING) {
        give_back(e);
    } else if (e->state == LEADING) {
        on_kept(e, reply);
    } else if (e->state == TRYING) {
        on_tried(e, reply);
    }
}

static void on_progress(const struct acquire_result *r, void *user)
{
    note(user, r->status, r->detail);
}

static void on_result(const struct acquire_result *r, void *user)
{
    struct coat_election *e = user;

    e->acquisition = NULL;
    e->asked_at = r->asked_at;
    on_reply(&(struct coat_reply){.status = r->status, .version = r->token,
                                  .detail = r->detail}, e);
}

static void on_given_back(const struct acquire_result *r UNUSED, void *user)
{
    gone(user);
}

static void give_back(struct coat_election *e)
{
    const struct acquire_request q = {
        .name = bytes_of(&e->name), .ttl = e->ttl, .release = e->token,
        .on_result = on_given_back, .user = e};

    if (!e->token || acquire_start(e->client, &q, &e->acquisition))
        gone(e);
}

static enum coat_status ask(struct coat_election *e)
{
    const struct coat_write with = {.flags = COAT_IF_VERSION,
                                    .if_version = e->token, .ttl = e->ttl};
    const unsigned soon = (unsigned)MIN_OF(MAX_OF(e->ttl / 2, 50u), 10000u);
    const struct acquire_request q = {
        .name = bytes_of(&e->name), .owner = bytes_of(&e->owner), .ttl = e->ttl,
        .how.timeout = e->on_acquired && !e->token ? 0 : soon,
        .patience = e->patience, .on_result = on_result,
        .on_progress = on_progress, .user = e};

    e->asked_at = lease_now();
    return e->token ? coat_expire(e->client, q.name, &with, &q.how, on_reply, e)
                    : acquire_start(e->client, &q, &e->acquisition);
}

/* Time to try or to keep; and the watch over our own time meanwhile. */
static void on_timer(uv_timer_t *timer)
{
    struct coat_election *e = timer->data;

    if (e->state == LEADING && lease_now() >= e->until)
        step_down(e);
    if (e->state >= OVER)
        return;
    if (!e->asked) {
        enum coat_status refusal = ask(e);
        e->asked = !refusal;
        if (refusal)
            note(e, refusal, coat_client_refusal(e->client));
        if (refusal && e->on_acquired && e->state == TRYING) {
            on_tried(e, &(struct coat_reply){.status = refusal});
            return;
        }
    }
    if (e->state == LEADING)
        lead_on(e, e->ttl / 3);
    else if (!e->asked)
        wait_for(e, MIN_OF(e->ttl / 4, (uint64_t)TRY_EVERY_MAX));
}

/* Returns NULL if an argument is out of range, or does not fit in memory. */
static struct coat_election *make(struct coat_client *client,
                                  struct coat_bytes name,
                                  struct coat_bytes owner, uint64_t ttl,
                                  void *user)
{
    struct coat_election *e;

    if (!name.size || name.size > KEY_BYTES_MAX ||
        owner.size > VALUE_BYTES_MAX || ttl < TTL_MIN ||
        !headroom_for(2 * (name.size + owner.size)))
        return NULL;
    e = xcalloc(1, sizeof(struct coat_lock));
    e->client = client;
    buf_append(&e->name, name.data, name.size);
    if (owner.size)
        buf_append(&e->owner, owner.data, owner.size);
    e->ttl = ttl;
    e->patience = UINT64_MAX;
    e->user = user;
    if (uv_timer_init(client->loop, &e->timer))
        abort(); /* libuv knows no failure here */
    e->timer.data = e;
    return e;
}

struct coat_election *coat_election_new(struct coat_client *client,
                                        struct coat_bytes name,
                                        struct coat_bytes owner, uint64_t ttl,
                                        coat_on_election *on_change,
                                        void *user)
{
    struct coat_election *e = make(client, name, owner, ttl, user);

    if (e) {
        e->on_change = on_change;
        wait_for(e, 0);
    }
    return e;
}

void coat_election_end(struct coat_election *e, coat_on_close *on_end,
                       void *user)
{
    if (e->state == ENDING)
        return;
    e->state = ENDING;
    e->on_end = on_end;
    e->end_user = user;
    uv_timer_stop(&e->timer);
    if (e->acquisition)
        acquire_cancel(e->acquisition);
    else if (!e->asked)
        give_back(e);
}

uint64_t coat_election_token(const struct coat_election *e)
{
    return e->state == LEADING && lease_now() < e->until ? e->token : 0;
}

enum coat_status coat_election_status(const struct coat_election *e)
{
    return e->status;
}

const char *coat_election_detail(const struct coat_election *e)
{
    return e->detail;
}

/* ---- locks ---- */

enum coat_status coat_lock_acquire(struct coat_client *client,
                                   struct coat_bytes name,
                                   struct coat_bytes owner, uint64_t ttl,
                                   uint64_t patience,
                                   coat_on_reply *on_acquired,
                                   coat_on_reply *on_lost, void *user,
                                   struct coat_lock **lock)
{
    const struct acquire_request q = {.name = name, .owner = owner, .ttl = ttl};
    enum coat_status rv = (enum coat_status)acquire_admit(client, &q);
    struct coat_election *e;

    *lock = NULL;
    if (rv)
        return rv;
    if (ttl < TTL_MIN || !on_acquired) {
        client->why = "a lock needs on_acquired, and a ttl of at least 100 ms";
        return COAT_INVALID;
    }
    e = make(client, name, owner, ttl, user);
    if (!e)
        return COAT_NO_MEMORY;
    e->patience = patience;
    e->on_acquired = on_acquired;
    e->on_lost = on_lost;
    wait_for(e, 0);
    *lock = CONTAINER_OF(e, struct coat_lock, election);
    return COAT_OK;
}

uint64_t coat_lock_token(const struct coat_lock *lock)
{
    return coat_election_token(&lock->election);
}

void coat_lock_release(struct coat_lock *lock, coat_on_close *on_released,
                       void *user)
{
    coat_election_end(&lock->election, on_released, user);
}
