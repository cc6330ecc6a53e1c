/* logins.c - see logins.h. */
#include "node/front/logins.h"

#include <assert.h>
#include <stdlib.h>

#include "node/front/audit.h"
#include "node/front/throttle.h"
#include "node/shell/security/password_worker.h"
#include "node/shell/security/users.h"
#include "rpc/tls/secret.h"

enum { WAYS = 4, MAC_BYTES = ACCESS_DIGEST_BYTES };

const char logins_wrong[] = "wrong user or password, or the user is disabled";
const char logins_need_tls[] =
    "this node accepts passwords from other machines only over TLS, unless "
    "`insecure` is set";
static const char too_many[] = "too many logins are waiting on this node";

/* A pending check of one user and password, and the connections that await
 * it. */
struct attempt {
    TAILQ_ENTRY(attempt) next;
    struct login_contexts waiting;
    uint8_t id[MAC_BYTES];
    char user[ACCESS_NAME_MAX + 1], password[ACCESS_PASSWORD_MAX + 1];
    char from[LOGIN_FROM_SIZE]; /* address of the first connection */
    /* Throttle keys of `from`, without and with the user. */
    uint64_t address, pair;
    instant not_before; /* earliest time to check; 0 if not throttled */
};

struct logins {
    struct authorizer *guard;
    uint8_t key[MAC_BYTES];
    TAILQ_HEAD(, attempt) attempts;
    unsigned n_attempts;
    struct attempt *hashed; /* the attempt being hashed, or NULL */
    struct hashing hashing;
    uint64_t epoch;         /* version of the user list when hashing began */
    /* Cache evictions so far; selects the next victim. */
    unsigned replaced;
    uint8_t cache[LOGINS_CACHE_SIZE][MAC_BYTES];
    struct throttle throttle;
};

static struct logins *logins_of(struct authorizer *g)
{
    if (g->logins)
        return g->logins;
    g->logins = xcalloc(1, sizeof *g->logins);
    g->logins->guard = g;
    secret_random(g->logins->key, MAC_BYTES);
    TAILQ_INIT(&g->logins->attempts);
    return g->logins;
}

/* Returns the user, or NULL if it is unknown or disabled. */
static const struct access_user *user_of(const struct authorizer *g,
                                         struct slice name)
{
    const struct access_user *u =
        access_user_find(rights_access(g->l->rights), name);

    return u && !u->disabled ? u : NULL;
}

/* ---- cache of verified passwords ---- */

static size_t first_way(const uint8_t *mac)
{
    return (size_t)(get_u32(mac) % (LOGINS_CACHE_SIZE / WAYS)) * WAYS;
}

static void cache_password(struct logins *d, struct slice hash,
                           struct slice password)
{
    static const uint8_t none[MAC_BYTES];
    uint8_t mac[MAC_BYTES];
    size_t first, way = 0;

    secret_mac(d->key, hash, password, mac);
    first = first_way(mac);
    while (way < WAYS && !secret_same(d->cache[first + way], none))
        way++;
    if (way == WAYS)
        way = d->replaced++ % WAYS;
    memcpy(d->cache[first + way], mac, MAC_BYTES);
}

static bool is_cached(const struct logins *d, const struct access_user *u,
                      struct slice password)
{
    uint8_t mac[MAC_BYTES];

    for (unsigned i = 0; u && i < u->n_secrets; i++) {
        if (u->secrets[i].kind != SECRET_PASSWORD)
            continue;
        secret_mac(d->key, u->secrets[i].hash, password, mac);
        for (size_t way = 0; way < WAYS; way++)
            if (secret_same(d->cache[first_way(mac) + way], mac))
                return true;
    }
    return false;
}

/* ---- completing logins ---- */

static enum status accept_login(struct login_context *p,
                                const struct access_user *u,
                                const struct access_secret *token)
{
    login_context_become(p, u, token);
    p->guard->l->meter.logins[METER_LET_IN]++;
    audit_login(u->name, p->from, token ? "token" : "password");
    return STATUS_OK;
}

/* Audits a failed login. An unknown user name is not logged, because it may be
 * a password typed into the wrong field. */
static enum status refuse(struct authorizer *g, const char *from,
                          struct slice user, const char *lacks)
{
    const struct refusal r = {
        .kind = REFUSAL_LOGIN, .from = from, .what = "AUTH", .lacks = lacks,
        .user = access_user_find(rights_access(g->l->rights), user)
                    ? user
                    : slice_str("?")};

    g->l->meter.logins[METER_WRONG]++;
    audit_refused(g->audit, &r, node_now());
    return STATUS_UNAUTHENTICATED;
}

static void finish_attempt(struct logins *d, struct attempt *a, enum status st)
{
    struct slice name = slice_str(a->user);
    struct login_context *p;

    TAILQ_REMOVE(&d->attempts, a, next);
    d->n_attempts--;
    if (st == STATUS_OK)
        throttle_undo_failure(&d->throttle, a->pair);
    if (st == STATUS_UNAUTHENTICATED) {
        throttle_add_failure(&d->throttle, a->address, node_now());
        (void)refuse(d->guard, a->from, name, "secret");
    }
    while ((p = TAILQ_FIRST(&a->waiting))) {
        logins_cancel(p);
        d->guard->l->meter.logins[METER_BUSY] += st == STATUS_BUSY;
        if (st == STATUS_OK)
            (void)accept_login(p, user_of(d->guard, name), NULL);
        p->events->decided(p, st, st == STATUS_BUSY ? too_many
                                  : st              ? logins_wrong
                                                    : "");
    }
    explicit_bzero(a, sizeof *a);
    free(a);
}

void logins_cancel(struct login_context *p)
{
    if (p->attempt)
        TAILQ_REMOVE(&p->attempt->waiting, p, in_attempt);
    p->attempt = NULL;
}

/* ---- hashing, one password at a time ---- */

static void process_attempts(struct logins *d);

static void run_hashed(struct loop *l, struct post *post)
{
    struct logins *d = l->guard->logins;
    struct hashing *h = CONTAINER_OF(post, struct hashing, post);
    struct attempt *a = d->hashed;
    bool same = d->epoch == rights_access(l->rights)->epoch;

    d->hashed = NULL;
    if (h->match != HASHING_NO_MATCH)
        cache_password(d, slice_str(h->hashes[h->match]),
                       slice_str(a->password));
    else if (h->status != STATUS_OK)
        finish_attempt(d, a, STATUS_BUSY);
    else if (same) /* if the users changed meanwhile, hash again */
        finish_attempt(d, a, STATUS_UNAUTHENTICATED);
    process_attempts(d);
}

static bool hash(struct logins *d, struct attempt *a)
{
    struct loop *l = d->guard->l;

    hashing_init(&d->hashing, slice_str(a->password),
                 user_of(d->guard, slice_str(a->user)));
    d->hashing.post.run = run_hashed;
    d->epoch = rights_access(l->rights)->epoch;
    if (password_worker_submit(l, &d->hashing) == STATUS_OK)
        d->hashed = a;
    return d->hashed;
}

static void process_attempts(struct logins *d)
{
    instant now = node_now();
    struct attempt *a, *next;

    for (a = TAILQ_FIRST(&d->attempts); a; a = next) {
        const struct access_user *u = user_of(d->guard, slice_str(a->user));
        next = TAILQ_NEXT(a, next);
        if (d->hashed)
            return;
        if (!instant_reached(now, a->not_before))
            continue;
        if (is_cached(d, u, slice_str(a->password)))
            finish_attempt(d, a, STATUS_OK);
        else if (!hash(d, a))
            finish_attempt(d, a, STATUS_BUSY);
    }
}

void logins_tick(struct authorizer *g)
{
    if (g->logins)
        process_attempts(g->logins);
}

/* ---- starting logins ---- */

static uint64_t key_of(const struct logins *d, const char *from,
                       struct slice user)
{
    uint8_t address[16], mac[MAC_BYTES];

    secret_mac(d->key, slice_of(address, throttle_address(from, address)), user,
               mac);
    return get_u64(mac);
}

static bool has_room(const struct logins *d, uint64_t address, bool suspect)
{
    const struct attempt *a;
    unsigned its = 0, suspects = 0;

    TAILQ_FOREACH(a, &d->attempts, next) {
        its += a->not_before.ms && a->address == address;
        suspects += a->not_before.ms != 0;
    }
    return d->n_attempts < LOGINS_WAITING_MAX &&
           (!suspect ||
            (its < LOGINS_SUSPECT_MAX && suspects < LOGINS_WAITING_MAX / 2));
}

/* Finds or creates the attempt for these credentials. Returns NULL if too many
 * are pending. The throttle counts a new attempt as failed until it
 * succeeds. */
static struct attempt *attempt_of(struct logins *d,
                                  const struct login_context *p,
                                  struct slice user, struct slice password)
{
    uint64_t pair = key_of(d, p->from, user);
    uint64_t address = key_of(d, p->from, slice_of("", 0));
    instant now = node_now();
    bool suspect = throttle_suspects(&d->throttle, pair, now) ||
                   throttle_suspects(&d->throttle, address, now);
    uint8_t id[MAC_BYTES];
    struct attempt *a;

    secret_mac(d->key, user, password, id);
    TAILQ_FOREACH(a, &d->attempts, next)
        if (secret_same(a->id, id))
            return a;
    throttle_add_failure(&d->throttle, pair, now);
    if (!has_room(d, address, suspect))
        return NULL;
    a = xcalloc(1, sizeof *a);
    *a = (struct attempt){.address = address, .pair = pair};
    TAILQ_INIT(&a->waiting);
    memcpy(a->id, id, sizeof id);
    memcpy(a->user, user.data, user.size);
    memcpy(a->password, password.data, password.size);
    memcpy(a->from, p->from, sizeof a->from);
    if (suspect)
        a->not_before = throttle_schedule(&d->throttle, address, now);
    TAILQ_INSERT_TAIL(&d->attempts, a, next);
    d->n_attempts++;
    return a;
}

static enum status by_password(struct login_context *p, struct slice user,
                               struct slice password, const char **why)
{
    struct logins *d = logins_of(p->guard);
    const struct access_user *u = user_of(p->guard, user);
    instant now = node_now();
    struct attempt *a;

    if ((throttle_is_clear(&d->throttle, now) ||
         !throttle_suspects(&d->throttle, key_of(d, p->from, user), now)) &&
        is_cached(d, u, password))
        return accept_login(p, u, NULL);
    a = attempt_of(d, p, user, password);
    *why = too_many;
    if (!a) {
        p->guard->l->meter.logins[METER_BUSY]++;
        return STATUS_BUSY;
    }
    if (!a->not_before.ms && !d->hashed)
        hash(d, a); /* on failure, the next tick handles the attempt */
    TAILQ_INSERT_TAIL(&a->waiting, p, in_attempt);
    p->attempt = a;
    return STATUS_INCOMPLETE;
}

static const struct access_secret *token_of(const struct access_user *u,
                                            struct slice secret)
{
    uint8_t digest[ACCESS_DIGEST_BYTES];

    if (!u || secret.size != SECRET_TOKEN_SIZE - 1)
        return NULL;
    secret_digest(secret, digest);
    for (unsigned i = 0; i < u->n_secrets; i++)
        if (u->secrets[i].kind == SECRET_TOKEN &&
            secret_same(u->secrets[i].hash.data, digest))
            return &u->secrets[i];
    return NULL;
}

enum status logins_try(struct login_context *p, struct slice user,
                       struct slice secret, const char **why)
{
    struct authorizer *g = p->guard;
    const struct access_user *u = user_of(g, user);
    const struct access_secret *token = token_of(u, secret);

    assert(!p->attempt);
    *why = "";
    if (!authorize_has_users(g)) {
        p->unchecked = p->who;
        return authorize_allows(p, 0, "AUTH", why);
    }
    if (g->l->rights_unknown) { /* they may have replaced `requirepass` */
        *why = "this node has not received the cluster's users yet";
        return STATUS_UNAVAILABLE;
    }
    *why = USERS_NO_LOGIN;
    if (!rights_access(g->l->rights)->n_users)
        return refuse(g, p->from, user, "secret");
    *why = logins_need_tls;
    if (!login_takes_secret(&p->arrival))
        return refuse(g, p->from, user, "tls");
    *why = access_name_fits(user) ? access_password_fault(secret)
                                  : access_name_rule;
    if (*why)
        return refuse(g, p->from, user, "secret");
    *why = "the token has expired";
    if (token && token->expires && token->expires <= node_wall_ms())
        return refuse(g, p->from, user, "time");
    return token ? accept_login(p, u, token)
                 : by_password(p, user, secret, why);
}
