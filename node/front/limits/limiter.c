/* limiter.c - see limiter.h. */
#include "node/front/limits/limiter.h"

#include <pthread.h>
#include <stdlib.h>

#include "proto/auth/over_limit.h"
#include "rpc/conn.h"

enum {
    BUCKETS = 256,
    SWEEP_TICKS = 100,
    ACTIVE_SECONDS = 3,
    /* A connection above the limit stays open this long, so that its first
     * request can be refused with the reason. */
    SURPLUS_TICKS = 30,
    /* Per user: delayed connections whose clients have stopped sending. */
    ENDED_MAX = 16,
    ENDED_TICKS = 10,
};

struct account {
    LIST_ENTRY(account) link;
    char user[ACCESS_NAME_MAX + 1];
    uint64_t created;     /* as in struct access_user */
    unsigned refs;        /* guarded by accounts.lock */
    pthread_mutex_t lock; /* guards the fields below */
    uint64_t epoch;       /* of the document that set the limits */
    struct allowance allowance;
    unsigned ended; /* limiters with that flag */
};

struct accounts {
    pthread_mutex_t lock;
    LIST_HEAD(, account) buckets[BUCKETS]; /* by `created` */
};

struct limiter {
    LIST_ENTRY(limiter) link;
    struct login_context *login;
    struct account *account;
    struct access_limits limits; /* as this loop last saw them */
    struct pacing pacing;
    uv_timer_t timer;       /* active while the connection is paused */
    uint64_t charged;       /* the connection's output so far, in bytes */
    uint64_t active_until;  /* see limiter_is_active() */
    uint64_t output_until;  /* see limiter_delay_output() */
    uint64_t waits_since;   /* of the current request, or 0 */
    unsigned surplus_ticks; /* time spent above the connection limit */
    bool delayed, refused;  /* the current request is in these metrics */
    bool ended;             /* counted toward ENDED_MAX */
};

static uint64_t now_ns(void)
{
    return node_now_us().us * 1000;
}

/* ---- accounts ---- */

struct accounts *limiter_accounts_new(void)
{
    struct accounts *all = xcalloc(1, sizeof *all);

    pthread_mutex_init(&all->lock, NULL);
    return all;
}

static bool is_account_of(const struct account *a, const struct access_user *u)
{
    return u && access_has_limits(&u->limits) && a->created == u->created &&
           slice_equal(slice_str(a->user), u->name);
}

static struct account *account_ref(struct accounts *all,
                                   const struct access_user *u)
{
    struct account *a;

    pthread_mutex_lock(&all->lock);
    LIST_FOREACH(a, &all->buckets[u->created % BUCKETS], link)
        if (is_account_of(a, u))
            break;
    if (!a) {
        a = xcalloc(1, sizeof *a);
        memcpy(a->user, u->name.data, u->name.size);
        a->created = u->created;
        pthread_mutex_init(&a->lock, NULL);
        LIST_INSERT_HEAD(&all->buckets[u->created % BUCKETS], a, link);
    }
    a->refs++;
    pthread_mutex_unlock(&all->lock);
    return a;
}

static void account_unref(struct accounts *all, struct account *a)
{
    pthread_mutex_lock(&all->lock);
    a->refs--;
    pthread_mutex_unlock(&all->lock);
}

/* Frees the accounts of users that are gone or no longer limited. */
static void sweep(struct accounts *all, const struct access *users)
{
    struct account *a, *next;

    pthread_mutex_lock(&all->lock);
    for (unsigned i = 0; i < BUCKETS; i++)
        for (a = LIST_FIRST(&all->buckets[i]); a; a = next) {
            next = LIST_NEXT(a, link);
            if (a->refs ||
                is_account_of(a, access_user_find(users, slice_str(a->user))))
                continue;
            LIST_REMOVE(a, link);
            pthread_mutex_destroy(&a->lock);
            free(a);
        }
    pthread_mutex_unlock(&all->lock);
}

/* Locks the user's allowance, and charges the connection's new output. */
static struct allowance *lock(struct limiter *m)
{
    uint64_t output = conn_accepted(m->login->conn);

    pthread_mutex_lock(&m->account->lock);
    if (output > m->charged && !m->pacing.internal) {
        allowance_charge(&m->account->allowance, output - m->charged, now_ns());
        m->charged = output;
    }
    return &m->account->allowance;
}

static void unlock(struct limiter *m)
{
    pthread_mutex_unlock(&m->account->lock);
}

/* ---- connections ---- */

static void on_timer(uv_timer_t *timer)
{
    struct limiter *m = timer->data;

    pacing_resume(&m->pacing, conn_backlog(m->login->conn), now_ns());
    conn_resume(m->login->conn);
}

static void interrupt_wait(struct limiter *m)
{
    if (now_ns() < m->pacing.until)
        pacing_reconsider(&m->pacing);
    if (!uv_is_active((uv_handle_t *)&m->timer))
        return;
    uv_timer_stop(&m->timer);
    on_timer(&m->timer);
}

static void on_timer_closed(uv_handle_t *timer)
{
    free(timer->data);
}

static void detach(struct limiter *m)
{
    interrupt_wait(m);
    pacing_leave(&m->pacing, lock(m));
    m->account->ended -= m->ended;
    unlock(m);
    account_unref(m->login->guard->accounts, m->account);
    LIST_REMOVE(m, link);
    m->login->limiter = NULL;
    uv_close((uv_handle_t *)&m->timer, on_timer_closed);
}

static struct limiter *attach(struct login_context *p)
{
    struct limiter *m = xcalloc(1, sizeof *m);

    m->login = p;
    m->account = account_ref(p->guard->accounts, p->who->user);
    m->pacing.internal = p->inherited;
    m->charged = conn_accepted(p->conn);
    uv_timer_init(p->guard->l->uv, &m->timer);
    m->timer.data = m;
    LIST_INSERT_HEAD(&p->guard->limiters, m, link);
    return m;
}

static void set_limits(struct limiter *m, struct access_limits limits)
{
    uint64_t epoch = rights_access(m->login->guard->l->rights)->epoch;
    struct allowance *a = lock(m);

    /* Loops receive a document at different times; the newest one counts. */
    if (epoch >= m->account->epoch) {
        m->account->epoch = epoch;
        allowance_set(a, limits);
    }
    if (!m->login->events->per_request)
        (void)pacing_join(&m->pacing, a);
    unlock(m);
    m->limits = limits;
    m->output_until = 0;
    interrupt_wait(m);
}

void limiter_follow(struct login_context *p)
{
    const struct access_user *u = p->who ? p->who->user : NULL;

    if (p->limiter && !is_account_of(p->limiter->account, u))
        detach(p->limiter);
    if (!u || !access_has_limits(&u->limits))
        return;
    if (!p->limiter)
        p->limiter = attach(p);
    if (memcmp(&p->limiter->limits, &u->limits, sizeof u->limits) != 0)
        set_limits(p->limiter, u->limits);
}

/* A client that has timed out and left looks the same as one that has sent its
 * last command and waits for the replies. So a few such connections are served,
 * but no more, or reconnecting clients would pile them up without bound. */
static void close_if_abandoned(struct limiter *m)
{
    struct conn *conn = m->login->conn;
    struct allowance *a;

    if (m->ended || m->pacing.internal || conn_closing(conn) ||
        !uv_is_active((uv_handle_t *)&m->timer) || !conn_peer_has_ended(conn))
        return;
    a = lock(m);
    m->ended = m->account->ended < ENDED_MAX;
    m->account->ended += m->ended;
    if (!m->ended)
        pacing_abandon(&m->pacing, a);
    unlock(m);
    if (!m->ended)
        conn_close(conn, STATUS_CLOSED, "it left while its user was limited");
}

void limiter_tick(struct authorizer *g)
{
    struct limiter *m;

    LIST_FOREACH(m, &g->limiters, link) {
        struct allowance *a = lock(m);
        bool fits = m->login->events->per_request || pacing_join(&m->pacing, a);
        unlock(m);
        m->surplus_ticks = fits ? 0 : m->surplus_ticks + 1;
        if (m->surplus_ticks >= SURPLUS_TICKS)
            m->login->events->news(m->login, LOGIN_OVER_LIMIT);
        else if (g->l->ticks % ENDED_TICKS == 0)
            close_if_abandoned(m);
    }
    if (!g->l->index && g->l->ticks % SWEEP_TICKS == 0)
        sweep(g->accounts, rights_access(g->l->rights));
}

/* ---- requests ---- */

/* A pipelined request has also waited for the delayed ones before it. */
static uint64_t arrival_of(const struct limiter *m, uint64_t now)
{
    const struct pacing *p = &m->pacing;
    bool pipelined = p->backlog && p->bytes && now < m->active_until &&
                     !m->login->events->per_request;

    return pipelined ? p->backlog_since : now;
}

static void record_delay(struct limiter *m, uint64_t now)
{
    struct loop *l = m->login->guard->l;
    uint64_t us = (now - m->waits_since) / 1000;

    l->meter.limit_delay_us += us;
    top_meter_delay(&l->top, slice_str(m->account->user), us);
    m->waits_since = 0;
}

enum pacing_verdict limiter_admit(struct limiter *m, struct pacing_request r)
{
    struct meter *meter = &m->login->guard->l->meter;
    struct allowance *a = lock(m);
    uint64_t now = now_ns();
    enum pacing_verdict verdict = pacing_decide(&m->pacing, a, &r, now);

    unlock(m);
    if (verdict == PACING_WAIT) {
        meter->limit_delayed += !m->delayed && r.kind != PACING_NOTICE;
        if (!m->delayed && r.kind != PACING_NOTICE && r.kind != PACING_CONTROL)
            m->waits_since = arrival_of(m, now);
        m->delayed = true;
        m->active_until = m->pacing.until + ACTIVE_SECONDS * PACING_SECOND;
        conn_postpone(m->login->conn);
        uv_timer_start(&m->timer, on_timer,
                       (m->pacing.until - now) / PACING_MS + 1, 0);
        return verdict;
    }
    uv_timer_stop(&m->timer); /* the frontend may have resumed it first */
    if (m->waits_since)
        record_delay(m, now);
    if (verdict != PACING_START) {
        meter->limit_refused += !m->refused;
        m->refused = true;
    }
    return verdict;
}

void limiter_next(struct limiter *m)
{
    pacing_next(&m->pacing);
    m->delayed = m->refused = false;
    m->output_until = m->waits_since = 0;
    if (!m->login->events->per_request)
        return;
    pacing_leave(&m->pacing, lock(m));
    unlock(m);
}

void limiter_charge(struct limiter *m, uint64_t bytes)
{
    allowance_charge(lock(m), bytes, now_ns());
    unlock(m);
}

void limiter_exempt(struct limiter *m, uint64_t bytes)
{
    m->charged += bytes;
    allowance_charge_exempt(lock(m), bytes, now_ns());
    unlock(m);
}

void limiter_delay_output(struct limiter *m)
{
    m->output_until = lock(m)->bytes_until;
    unlock(m);
}

bool limiter_output_waits(const struct limiter *m)
{
    return now_ns() + PACING_BURST < m->output_until;
}

struct access_limits limiter_spare(struct limiter *m)
{
    struct access_limits spare = allowance_spare(lock(m), now_ns());

    unlock(m);
    return spare;
}

unsigned limiter_retry_after(struct limiter *m)
{
    uint64_t wait = allowance_wait(lock(m), now_ns());

    unlock(m);
    return (unsigned)(wait / PACING_SECOND) + 1;
}

bool limiter_is_active(const struct limiter *m)
{
    return now_ns() < m->active_until;
}

const char *limiter_refusal(enum pacing_verdict verdict)
{
    return verdict == PACING_OVER_CONNECTIONS
               ? OVER_LIMIT_PREFIX " of connections to this node is reached"
               : OVER_RATE_PREFIX " a second is reached";
}
