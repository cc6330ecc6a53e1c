/* lock.c - locks: keys with a deadline, their versions as fencing tokens. */
#include <string.h>

#include "client/engine/engine.h"
#include "client/lease.h"
#include "client/session.h"
#include "client/stream/acquire.h"

static enum coat_status refuse(struct coat_session *s, const char *why)
{
    session_begin(s);
    session_say(s, why);
    return COAT_INVALID;
}

static enum coat_status check(struct coat_session *s, uint64_t token,
                              uint64_t ttl)
{
    if (ttl < LOCK_TTL_MIN)
        return refuse(s, "a lock's ttl must be at least 10 ms");
    return token ? COAT_OK : refuse(s, "a lock's token must not be 0");
}

/* What a condition on the token not being met means to a holder. */
static enum coat_status not_ours(enum coat_status rv)
{
    return rv == COAT_NOT_FOUND ? COAT_NOT_MET : rv;
}

/* Have its time begin anew until the answer comes before that is over. A
 * process that was stopped meanwhile must not be told that it has the lock. */
static enum coat_status keep_in_time(struct coat_session *s,
                                     struct coat_bytes name, uint64_t token,
                                     uint64_t ttl)
{
    struct coat_write with = {.flags = COAT_IF_VERSION, .if_version = token,
                              .ttl = ttl};

    for (unsigned i = 0; i < LOCK_RENEWALS_MAX; i++) {
        uint64_t end = lease_end(lease_now(), ttl);
        enum coat_status rv =
            coat_expire(coat_session_client(s), name, &with, NULL,
                        coat_session_reply, s);
        rv = coat_session_wait(s, rv, NULL);
        if (rv || lease_now() < end)
            return rv;
    }
    session_say(s, "replies take longer than the lock's ttl");
    return COAT_TIMEOUT;
}

struct lock_wait {
    struct coat_session *session;
    struct acquisition *acquisition; /* NULL once it has ended */
    enum coat_status status;
    uint64_t token;
};

static void on_acquired(const struct acquire_result *r, void *user)
{
    struct lock_wait *w = user;

    w->acquisition = NULL;
    w->status = session_end(w->session, r->status, r->detail);
    w->token = r->token;
}

/* Holds back a cancellation meanwhile. It would end a write that may have taken
 * the lock, and refuse the release. */
static void await_result(struct lock_wait *w, struct coat_client *c)
{
    bool cancelled = false;

    while (w->acquisition) {
        if (atomic_exchange(&c->cancelled, false)) {
            cancelled = true;
            acquire_cancel(w->acquisition);
        }
        session_run(w->session);
    }
    conn_set_flush(c->set); /* the loop may not run again for a long time */
    if (cancelled)
        c->cancelled = true;
}

enum coat_status coat_lock_wait(struct coat_session *s, struct coat_bytes name,
                                struct coat_bytes owner, uint64_t ttl,
                                uint64_t patience, uint64_t *token)
{
    struct lock_wait w = {.session = s};
    const struct acquire_request q = {
        .name = name, .owner = owner, .ttl = ttl, .patience = patience,
        .on_result = on_acquired, .user = &w};
    enum coat_status rv = check(s, 1, ttl);
    struct coat_client *c;

    if (rv)
        return rv;
    c = coat_session_client(s);
    w.status = acquire_start(c, &q, &w.acquisition);
    if (w.status)
        session_end(s, w.status, coat_client_refusal(c));
    else
        await_result(&w, c);
    if (token)
        *token = w.token;
    return w.status;
}

enum coat_status coat_lock_keep(struct coat_session *s, struct coat_bytes name,
                                uint64_t token, uint64_t ttl)
{
    enum coat_status rv = check(s, token, ttl);

    return rv ? rv : not_ours(keep_in_time(s, name, token, ttl));
}

enum coat_status coat_unlock(struct coat_session *s, struct coat_bytes name,
                             uint64_t token)
{
    struct coat_write with = {.flags = COAT_IF_VERSION, .if_version = token};
    enum coat_status rv = check(s, token, LOCK_TTL_MIN);

    if (rv)
        return rv;
    rv = coat_delete_with(coat_session_client(s), name, &with, NULL,
                          coat_session_reply, s);
    return not_ours(coat_session_wait(s, rv, NULL));
}
