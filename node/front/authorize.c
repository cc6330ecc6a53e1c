/* authorize.c - see authorize.h. */
#include "node/front/authorize.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/front/audit.h"
#include "node/front/doors.h"
#include "node/front/limits/limiter.h"
#include "node/front/logins.h"
#include "node/shell/frontends.h"
#include "node/shell/post.h"
#include "node/shell/resources/threads.h"
#include "node/shell/security/credential_watch.h"
#include "node/shell/security/users.h"
#include "proto/auth/access_change.h"
#include "proto/auth/channel_rules.h"
#include "proto/auth/denials.h"
#include "proto/base/crc.h"
#include "proto/base/log.h"
#include "proto/call/calls.h"
#include "proto/call/eval.h"
#include "proto/op/keyspace.h"
#include "proto/op/scan.h"
#include "proto/op/snapshot.h"
#include "rpc/conn.h"
#include "rpc/tls/secret.h"

/* An unauthenticated connection is not evicted before this age, so that a burst
 * of new connections has time to log in. */
enum { STRANGER_GRACE_TICKS = 20 };
/* How often the credentials of open connections are noted as being in use. */
enum { CREDENTIAL_TICKS = 100 };

const char authorize_default_stays[] =
    "the user default cannot be removed, because a requirepass would then be "
    "valid again: disable it instead";

struct authorizer *authorize_new(struct loop *l)
{
    struct authorizer *g = xcalloc(1, sizeof *g);

    g->l = l;
    g->audit = l->index ? l->node->loops[0].guard->audit : audit_new();
    g->accounts =
        l->index ? l->node->loops[0].guard->accounts : limiter_accounts_new();
    TAILQ_INIT(&g->all);
    TAILQ_INIT(&g->strangers);
    return g;
}

/* ---- login contexts ---- */

static bool has_token(struct authorizer *g, const struct access_user *u,
                      const uint8_t *digest)
{
    for (unsigned i = 0; i < u->n_secrets; i++) {
        const struct access_secret *s = &u->secrets[i];
        if (s->kind != SECRET_TOKEN || !secret_same(s->hash.data, digest))
            continue;
        if (s->expires && s->expires <= node_wall_ms())
            return false;
        if (s->expires && (!g->expires || s->expires < g->expires))
            g->expires = s->expires;
        return true;
    }
    return false;
}

static const struct holder *enabled(const struct loop *l, const char *name)
{
    const struct holder *h = rights_holder(l->rights, slice_str(name));

    return h && !h->user->disabled ? h : NULL;
}

static const struct holder *holder_of(const struct login_context *p)
{
    const struct loop *l = p->guard->l;
    const struct holder *h;

    if (p->user[0]) {
        h = enabled(l, p->user);
        /* A login by `requirepass` outlasts the storing of its user. */
        return h && (h->user->created == p->created ||
                     p->created == RIGHTS_NOT_STORED) &&
                       (!p->by_token || has_token(p->guard, h->user, p->token))
                   ? h
                   : NULL;
    }
    switch (login_entry(&p->arrival,
                        authorize_has_users(p->guard) || l->rights_unknown)) {
    case ENTRY_ALL:
        return &rights_unrestricted;
    case ENTRY_CERTIFIED:
        return enabled(l, p->certified);
    case ENTRY_ANONYMOUS:
        break;
    }
    return NULL;
}

static void set_stranger(struct login_context *p, bool stranger)
{
    struct authorizer *g = p->guard;

    if (stranger == p->stranger)
        return;
    p->stranger = stranger;
    p->since = g->l->ticks;
    if (stranger) {
        TAILQ_INSERT_TAIL(&g->strangers, p, in_strangers);
        g->n_strangers++;
    } else {
        TAILQ_REMOVE(&g->strangers, p, in_strangers);
        g->n_strangers--;
    }
}

static void note_token(const struct login_context *p)
{
    if (p->who && p->by_token)
        credential_watch_use_token(p->guard->l->node->credentials, p->token,
                                   node_wall_ms());
}

static void note_certificate(const struct login_context *p)
{
    if (p->who && p->certified_until)
        credential_watch_use_certificate(p->guard->l->node->credentials,
                                         p->certified, p->certified_from,
                                         p->certified_until, node_wall_ms());
}

void login_context_become(struct login_context *p, const struct access_user *u,
                          const struct access_secret *token)
{
    memset(p->user, 0, sizeof p->user);
    if (u) {
        memcpy(p->user, u->name.data, u->name.size);
        p->created = u->created;
    }
    p->by_token = token;
    if (token)
        memcpy(p->token, token->hash.data, sizeof p->token);
    p->unchecked = false;
    p->who = holder_of(p);
    limiter_follow(p);
    set_stranger(p, !p->who);
    note_token(p);
    note_certificate(p);
}

static void take_login(struct login_context *p,
                       const struct login_context *from)
{
    p->arrival = from->arrival;
    memcpy(p->from, from->from, sizeof p->from);
    memcpy(p->certified, from->certified, sizeof p->certified);
    memcpy(p->user, from->user, sizeof p->user);
    p->created = from->created;
    p->by_token = from->by_token;
    memcpy(p->token, from->token, sizeof p->token);
    p->unchecked = from->unchecked;
    p->inherited = true;
    p->rules_applied = from->rules_applied;
    p->who = holder_of(p);
}

void login_context_inherit(struct login_context *p,
                           const struct login_context *from)
{
    take_login(p, from);
    limiter_follow(p);
    set_stranger(p, !p->who);
    p->events->news(p, LOGIN_CHANGED);
}

void login_context_copy(struct login_context *p,
                        const struct login_context *from)
{
    *p = (struct login_context){.guard = from->guard};
    take_login(p, from);
    TAILQ_INSERT_TAIL(&p->guard->all, p, in_all);
}

static void take_identity(struct login_context *p, struct stream *s)
{
    const struct stream_identity *who =
        s->ops->identity ? s->ops->identity(s) : NULL;

    p->arrival.encrypted = who;
    if (who && who->party == STREAM_NODE)
        p->arrival.certified = CERTIFIED_NODE;
    if (!who || who->party != STREAM_USER ||
        !access_name_fits(slice_str(who->name)))
        return;
    snprintf(p->certified, sizeof p->certified, "%s", who->name);
    p->certified_from = (uint64_t)MAX_OF(who->not_before, (int64_t)0) * 1000;
    p->certified_until = (uint64_t)who->not_after * 1000;
    p->arrival.certified =
        strcmp(who->name, "admin") != 0 ? CERTIFIED_USER : CERTIFIED_ADMIN;
}

void login_context_begin(struct login_context *p, struct loop *l,
                         struct conn *c, enum login_transport way,
                         const struct login_context_events *events)
{
    char peer[ADDRESS_MAX + 1] = "admin-socket";

    if (way == LOGIN_BY_NETWORK)
        conn_peer(c, peer);
    *p = (struct login_context){
        .conn = c,
        .guard = l->guard,
        .events = events,
        .arrival = {.owner = way == LOGIN_BY_SOCKET_AS_OWNER,
                    .loopback = way != LOGIN_BY_NETWORK ||
                                address_is_loopback(peer),
                    .insecure = l->node->o.security.insecure},
    };
    take_identity(p, conn_stream(c));
    snprintf(p->from, sizeof p->from, "%s", peer[0] ? peer : "-");
    TAILQ_INSERT_TAIL(&l->guard->all, p, in_all);
    login_context_become(p, NULL, NULL);
    if (!p->who || !p->who->user)
        return;
    l->meter.logins[METER_LET_IN]++;
    audit_login(login_context_name(p), p->from, "certificate");
}

void login_context_end(struct login_context *p)
{
    logins_cancel(p);
    set_stranger(p, false);
    TAILQ_REMOVE(&p->guard->all, p, in_all);
    p->who = NULL;
    limiter_follow(p);
}

struct slice login_context_name(const struct login_context *p)
{
    return p->who && p->who->user ? p->who->user->name : slice_str(p->user);
}

/* Recomputes every connection's rights, and notifies its frontend. A callback
 * may close its connection. That is safe during the iteration, because the
 * connection is freed later. */
void authorize_rights_changed(struct loop *l)
{
    struct authorizer *g = l->guard;
    struct login_context *p;

    g->expires = 0;
    TAILQ_FOREACH(p, &g->all, in_all) {
        const struct holder *before = p->who;
        enum login_change news = LOGIN_CHANGED;
        p->who = holder_of(p);
        if (before && before != p->who &&
            (!p->who || !rights_keep_all(before, p->who)))
            news = LOGIN_NARROWED;
        if ((before && before->user && !p->who) ||
            (p->unchecked && authorize_has_users(g))) {
            news = LOGIN_ENDED;
            p->unchecked = false;
            p->created = 0; /* re-enabling the user must not revive the login */
        }
        if (!p->events)
            continue;
        limiter_follow(p);
        /* While this node has not loaded the user list, do not subject a
         * logged-in connection to the limits for unauthenticated ones. */
        if (p->who || !l->rights_unknown)
            set_stranger(p, !p->who);
        p->events->news(p, news);
    }
}

static void evict_strangers(struct authorizer *g)
{
    const struct node *n = g->l->node;
    unsigned all = __atomic_load_n(&n->files.native, __ATOMIC_RELAXED);
    unsigned most = MIN_OF((unsigned)STRANGERS_MAX, all / 2);
    struct login_context *p, *next;

    most = MAX_OF(most / threads_for_clients(n->n_loops), 1u);
    for (p = TAILQ_FIRST(&g->strangers); p && g->n_strangers > most; p = next) {
        next = TAILQ_NEXT(p, in_strangers);
        if (g->l->ticks - p->since < STRANGER_GRACE_TICKS)
            return;
        if (p->attempt)
            continue; /* keep it open until its password check finishes */
        set_stranger(p, false); /* no longer counts toward the limit */
        p->events->news(p, LOGIN_CROWDED);
    }
}

static void log_expiring(struct authorizer *g)
{
    struct credential_report r;

    credential_watch_report(g->l->node->credentials,
                            rights_access(g->l->rights), node_wall_ms(), &r);
    if (r.n_expiring && r.first.expires_ms != g->logged_expiry)
        log_warn("credential_expiring", "user=%s token=%s expires=%" PRIu64,
                 r.first.user, r.first.token[0] ? r.first.token : "-",
                 r.first.expires_ms / 1000);
    g->logged_expiry = r.first.expires_ms;
}

static void watch_credentials(struct authorizer *g)
{
    const struct loop *l = g->l;
    const struct login_context *p;

    if (!l->index && !l->rights_unknown)
        credential_watch_set_users(l->node->credentials,
                                   rights_access(l->rights), node_wall_ms());
    if (l->ticks % CREDENTIAL_TICKS != 1)
        return;
    TAILQ_FOREACH(p, &g->all, in_all) {
        note_token(p);
        note_certificate(p);
    }
    if (!l->index)
        log_expiring(g);
}

void authorize_tick(struct loop *l)
{
    struct authorizer *g = l->guard;

    if (g->expires && g->expires <= node_wall_ms())
        authorize_rights_changed(l);
    logins_tick(g);
    limiter_tick(g);
    watch_credentials(g);
    if (g->n_strangers)
        evict_strangers(g);
    if (!l->index)
        audit_tick(g->audit, node_now());
}

/* ---- checks ---- */

static void note_denial(const struct login_context *p, enum lack lack,
                        const char *what)
{
    const struct refusal r = {
        .kind = !p->who ? REFUSAL_STRANGER
                : lack == LACK_CHANNEL ? REFUSAL_CHANNEL
                : lack <= LACK_RANGE ? REFUSAL_KEY : REFUSAL_COMMAND,
        .user = login_context_name(p), .from = p->from, .what = what,
        .lacks = p->who ? lack_name(lack) : "login"};

    p->guard->l->meter.denied++;
    audit_refused(p->guard->audit, &r, node_now());
}

enum status authorize_deny(struct login_context *p, enum lack lack,
                           const char *what, const char **why)
{
    const struct authorizer *g = p->guard;

    if (!p->who && g->l->rights_unknown) {
        *why = "this node has not received the cluster's users yet";
        return STATUS_UNAVAILABLE;
    }
    note_denial(p, lack, what);
    *why = p->who ? lack_text(lack)
           : !authorize_has_users(g)
               ? "a cluster without users serves only its own machines and "
                 "clients with the admin certificate"
           : !rights_access(g->l->rights)->n_users ? USERS_NO_LOGIN
           : p->user[0]      ? "the user or its token no longer exists"
           : p->certified[0] ? "the certificate's user does not exist or is "
                               "disabled"
                             : "this cluster has users";
    return p->who ? STATUS_DENIED : STATUS_UNAUTHENTICATED;
}

enum status authorize_allows(struct login_context *p, unsigned right,
                             const char *what, const char **why)
{
    enum lack lack =
        p->who && right ? rights_lack(p->who, (enum right)right) : LACK_NOTHING;

    return p->who && !lack ? STATUS_OK : authorize_deny(p, lack, what, why);
}

enum status authorize_allows_join(struct login_context *p,
                                  const struct join_ticket *ticket,
                                  const char **why)
{
    const struct access *a = rights_access(p->guard->l->rights);
    uint8_t digest[ACCESS_DIGEST_BYTES];
    enum status st;

    if (ticket->given)
        secret_digest(slice_of(ticket->bytes, sizeof ticket->bytes), digest);
    for (unsigned i = 0; ticket->given && i < a->n_tickets; i++)
        if (secret_same(a->tickets[i].hash.data, digest) &&
            a->tickets[i].expires > node_wall_ms())
            return STATUS_OK;
    st = authorize_allows(p, RIGHT_ADMIN, "JOIN", why);
    if (st != STATUS_UNAUTHENTICATED)
        return st;
    /* Report an unknown ticket as UNAVAILABLE, which makes the invited node
     * retry: the ticket may not have been replicated to this node yet. */
    *why = ticket->given ? "the invitation is unknown or has expired"
           : a->guarded && !rights_has_users(p->guard->l->rights)
               ? "this cluster has a password: set requirepass on the new node"
               : "this cluster has users: add the node with "
                 "`coatcheck node add`, or give it a certificate";
    return ticket->given ? STATUS_UNAVAILABLE : st;
}

uint64_t authorize_keyspace(const struct loop *l, struct slice name)
{
    const struct map_keyspace *k =
        l->shard ? map_keyspace_named(shard_map(l->shard), name) : NULL;

    return k ? k->id : RIGHTS_NO_KEYSPACE;
}

/* ---- requests ---- */

/* Returns true unless `h` may read and write all keys in all keyspaces. */
static bool has_key_limits(const struct holder *h)
{
    return (h->rights & RIGHTS_OF_KEYS) != RIGHTS_OF_KEYS;
}

/* Returns the operation's name for the audit log, as a static string. */
static const char *name_of(const struct operation *o)
{
    const struct call_kind *call =
        o->op == OP_CALL || o->op == OP_LOOK ? call_kind_of(o) : NULL;

    return call ? call->name : operation_kind(o->op)->name;
}

static enum status check(struct login_context *p, const struct request *q,
                         const char **why)
{
    const struct holder *h = p->who;
    enum lack lack = LACK_ADMIN;

    /* The Redis frontend applies the command rules itself: its operations need
     * not resemble the command that the client sent. */
    if (h && h->denied && !p->rules_applied &&
        q->from.conn % FRONTENDS_MAX != FRONTEND_REDIS) {
        const char *name = denials_operation(h, &q->operation);
        if (name)
            return authorize_deny(
                p, !strcmp(name, "flushdb") ? LACK_FLUSH : LACK_COMMAND, name,
                why);
    }
    if (h && h->has_channel_rules &&
        !channel_rules_allow_operation(h, &q->operation))
        return authorize_deny(p, LACK_CHANNEL, "publish", why);
    if (h && h->rights & RIGHT_ADMIN)
        return STATUS_OK;
    if (h)
        lack = rights_lack_for(
            h,
            has_key_limits(h) ? authorize_keyspace(p->guard->l, q->keyspace)
                             : RIGHTS_NO_KEYSPACE,
            &q->operation);
    return lack ? authorize_deny(p, lack, name_of(&q->operation), why)
                : STATUS_OK;
}

void authorize_internal(struct loop *l, const struct request *q, instant now)
{
    const struct event e = {.type = EVENT_REQUEST, .now = now, .request = q};

    loop_step(l, &e);
}

/* Audits a SCAN or KEYSPACE if it is a request to delete a whole keyspace. */
static void note_flush(const struct login_context *p, const struct request *q,
                       bool allowed)
{
    const struct operation *o = &q->operation;
    struct keyspace_change change;
    struct scan scan;

    if (o->op == OP_KEYSPACE &&
        keyspace_change_decode(o->value, false, &change) == STATUS_OK &&
        change.action == KEYSPACE_DROP)
        audit_flush(login_context_name(p), p->from, "keyspace_drop", o->key,
                    allowed);
    /* Log any refused page: the client stops at the first refusal, and may then
     * never send the page that begins the flush. */
    if (o->op != OP_SCAN || scan_decode(o->value, &scan) != STATUS_OK ||
        !scan.flush || (allowed && scan.flush != SCAN_FLUSH_BEGINS))
        return;
    allowed = allowed && rights_cover(
        p->who, RIGHT_WRITE, authorize_keyspace(p->guard->l, q->keyspace),
        slice_of("", 0));
    if (allowed && p->who->denied)
        allowed = !denials_command(p->who, slice_str("del"), slice_of("", 0));
    audit_flush(login_context_name(p), p->from, "delete_all",
                q->keyspace.size ? q->keyspace : slice_str("default"), allowed);
}

/* Submits a script together with its sender's key rights and rules, because its
 * keys, commands and channels are not known until it runs. */
static enum status send_limited(struct login_context *p,
                                const struct request *q, instant now,
                                const char **why)
{
    struct buf grants = {0}, value = {0};
    struct request limited = *q;
    enum status st;

    rights_grants(p->who, authorize_keyspace(p->guard->l, q->keyspace),
                  &grants);
    if (p->who->denied)
        denials_encode(rights_access(p->guard->l->rights), p->who, &grants);
    channel_rules_encode(p->who, &grants);
    eval_encode_limited(&q->operation, buf_slice(&grants), &value,
                        &limited.operation);
    if (p->who->denied || p->who->has_channel_rules || p->who->channel_rights)
        limited.operation.argument |= EVAL_RULES;
    if (!has_key_limits(p->who))
        limited.operation.argument &= ~(uint64_t)EVAL_LIMITED;
    st = operation_check(&limited.operation, why);
    if (st == STATUS_OK)
        authorize_internal(p->guard->l, &limited, now);
    buf_release(&grants);
    buf_release(&value);
    return st;
}

/* Submits a request for a snapshot in its user's name. A view belongs to one
 * user, and counts toward that user's share. */
static void send_as_user(struct login_context *p, const struct request *q,
                         instant now)
{
    const struct slice name = login_context_name(p);
    struct snapshot_ref ref = snapshot_of(&q->operation);
    uint8_t room[SNAPSHOT_REF_BYTES];
    struct request named = *q;

    ref.user = p->who->user ? p->who->user->created << 32 |
                                  crc32c(0, name.data, name.size)
                            : 0;
    snapshot_attach(&named.operation, &ref, room);
    named.memory = NULL;
    authorize_internal(p->guard->l, &named, now);
}

/* Returns why a change of users is refused even to an admin, or NULL. */
static const char *access_fault(const struct login_context *p,
                                struct slice value)
{
    struct access_change c;

    /* The client that adds the first user must be able to log in afterwards. */
    if (!authorize_has_users(p->guard) && !login_takes_secret(&p->arrival))
        return logins_need_tls;
    return access_change_decode(value, &c) == STATUS_OK &&
                   c.kind == ACCESS_USER_REMOVE &&
                   slice_equal(c.body, slice_str(RIGHTS_DEFAULT_USER))
               ? authorize_default_stays
               : NULL;
}

enum status authorize_request(struct login_context *p, const struct request *q,
                              instant now, const char **why)
{
    enum status st = check(p, q, why);

    if (q->operation.op == OP_SCAN || q->operation.op == OP_KEYSPACE)
        note_flush(p, q, st == STATUS_OK);
    if (st != STATUS_OK)
        return st;
    if (q->operation.op == OP_EVAL && !eval_is_for_store(&q->operation) &&
        (has_key_limits(p->who) || p->who->denied || p->who->has_channel_rules))
        return send_limited(p, q, now, why);
    if (q->operation.op == OP_ACCESS &&
        (*why = access_fault(p, q->operation.value)))
        return STATUS_DENIED;
    if (operation_is(q->operation.op, KIND_ALONE))
        audit_request(login_context_name(p), p->from, q->from.id,
                      &q->operation);
    if (q->operation.flags & OPERATION_SNAPSHOT &&
        q->from.conn % FRONTENDS_MAX != FRONTEND_REDIS) /* LISTING_USER */
        send_as_user(p, q, now);
    else
        authorize_internal(p->guard->l, q, now);
    return STATUS_OK;
}

void authorize_audit_script(struct login_context *p,
                            const struct operation_reply *r)
{
    if (r->status == STATUS_OK && r->argument & (USE_READ | USE_WRITE) &&
        p->who)
        note_denial(p, r->argument & USE_WRITE ? LACK_WRITE : LACK_READ,
                    "script");
    if (r->status == STATUS_OK && r->argument & EVAL_DENIED && p->who)
        note_denial(p, LACK_COMMAND, "script");
}

void authorize_audit_change(const struct login_context *p,
                            const struct effect *e)
{
    audit_reply(login_context_name(p), p->from, e->reply.to.id, e->reply.op,
                &e->reply.reply.operation);
}

/* The scope of a watch whose user may read all keyspaces. It differs from every
 * keyspace ID and from RIGHTS_NO_KEYSPACE. */
#define ANY_KEYSPACE (UINT64_C(1) << 48)

struct watch_post {
    struct post post;
    struct request request;
    uint64_t scope;    /* the keyspace whose rights were checked */
    uint8_t bytes[];   /* the keyspace's name, then the operation's value */
};

static void run_watch(struct loop *to, struct post *p)
{
    struct watch_post *x = CONTAINER_OF(p, struct watch_post, post);
    const struct effect again = {
        .type = EFFECT_REPLY,
        .reply = {.to = x->request.from, .op = OP_WATCH,
                  .reply = {.status = STATUS_UNAVAILABLE}}};

    /* Make the client retry if the name denotes another keyspace here than
     * where its rights were checked. This can happen because event loops
     * receive a new cluster map at different times. */
    if (x->scope != ANY_KEYSPACE &&
        authorize_keyspace(to, x->request.keyspace) != x->scope)
        frontends_reply(to, &again);
    else
        authorize_internal(to, &x->request, node_now());
    free(x);
}

enum status authorize_watch(struct login_context *p, const struct request *q,
                            uint64_t *scope, const char **why)
{
    *scope = p->who && p->who->rights & RIGHT_READ
                 ? ANY_KEYSPACE
                 : authorize_keyspace(p->guard->l, q->keyspace);
    return check(p, q, why);
}

void authorize_begin_watch(struct loop *l, const struct request *q,
                           uint64_t scope, struct loop *to)
{
    struct slice name = q->keyspace, value = q->operation.value;
    struct watch_post *x = xcalloc(1, sizeof *x + name.size + value.size);

    x->post = (struct post){.run = run_watch, .bytes = name.size + value.size};
    x->request = *q;
    x->scope = scope;
    if (name.size)
        memcpy(x->bytes, name.data, name.size);
    memcpy(x->bytes + name.size, value.data, value.size);
    x->request.keyspace = slice_of(x->bytes, name.size);
    x->request.operation.value = slice_of(x->bytes + name.size, value.size);
    post_to(l, to, &x->post);
}
