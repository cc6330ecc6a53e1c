/* bootstrap.c - see bootstrap.h. */
#include "node/shell/bootstrap/bootstrap.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/core/peer/discovery_message.h"
#include "node/shell/bootstrap/admin_request.h"
#include "node/shell/bootstrap/init_step.h"
#include "node/shell/node.h"
#include "node/shell/peer/join.h"
#include "node/shell/post.h"
#include "proto/auth/login.h"
#include "proto/base/log.h"
#include "proto/codec/codec.h"
#include "proto/map/founding.h"
#include "rpc/tls/secret.h"
#include "rpc/types.h"

enum {
    ASK_MS = 5000,
    PAUSE_MS = 1000,  /* interval between polls of all founders' status */
    /* Before forming a cluster, wait this long in case one exists and a member
     * contacts this node. It exceeds DISCOVERY_PROBE_MS, and the member's
     * connection timeout plus PEER_REDIAL_MS. */
    LISTEN_MS = 3000,
    EAGER_MS = 3 * LISTEN_MS,
    REMIND_MS = 60000,
};

struct query {
    struct node *n;
    struct address to;
    struct founder *answer;
    bool rejected;               /* the founder rejected our admin password */
    char error[2 * ADDRESS_MAX]; /* why the founder did not reply */
};

struct bootstrap {
    struct founder founders[JOIN_MEMBERS_MAX];
    struct query queries[JOIN_MEMBERS_MAX];
    unsigned n, pending;
    instant next;                  /* when to poll the founders next */
    /* The proposed cluster, as text; empty until all founders reply. */
    char plan[FOUNDING_PLAN_SIZE];
    instant plan_since;
    bool ready;                    /* this node would accept a map for `plan` */
    char waiting[FOUNDING_WHY_SIZE];
    instant logged;
};

static PRINTF(2, 3) void report(struct bootstrap *b, const char *fmt, ...)
{
    char why[FOUNDING_WHY_SIZE];
    va_list ap;

    va_start(ap, fmt);
    vsnprintf(why, sizeof why, fmt, ap);
    va_end(ap);
    if (!strcmp(why, b->waiting) &&
        instant_since(node_now(), b->logged).ms < REMIND_MS)
        return;
    snprintf(b->waiting, sizeof b->waiting, "%s", why);
    b->logged = node_now();
    log_info("bootstrap_waiting", "why=\"%s\"", why);
}

/* ---- acting on a survey ---- */

static struct map_plan plan_of(const struct node *n)
{
    return (struct map_plan){.data_groups = n->o.initial_groups,
                             .replicas = n->o.initial_replicas};
}

static bool has_listened(const struct bootstrap *b)
{
    /* Wait long enough for a member of an existing cluster to contact us. It
     * probably uses the same name servers, and may have to finish one lookup
     * and make another before it can connect. */
    return instant_since(node_now(), b->plan_since).ms >=
           LISTEN_MS + 2 * lookup_slowest().ms;
}

static bool take(struct node *n, enum init_step step,
                 const struct cluster_map *map)
{
    char error[DATADIR_ERROR_SIZE] = "";
    enum status st = init_step_run(n, step, map, error);

    if (st != STATUS_OK)
        report(n->bootstrap, "%s", error[0] ? error : status_text(st));
    else if (step != INIT_CHECK)
        n->bootstrap->next = node_now();
    return st == STATUS_OK;
}

/* Proposes the initial cluster map once all founding nodes report that they are
 * uninitialized. Each of them checks the map, but only the one for which
 * `first` is true accepts it. */
static void propose(struct node *n, bool first)
{
    struct bootstrap *b = n->bootstrap;
    struct map_plan plan = plan_of(n);
    char why[FOUNDING_WHY_SIZE];
    struct cluster_map *map;
    const char *fault;

    if (!has_listened(b) || !join_found_no_cluster(n)) {
        report(b, "checking that no cluster exists yet");
        return;
    }
    secret_random(plan.cluster, ID_BYTES);
    if (founding_map(b->founders, b->n, plan, &map, &fault) != STATUS_OK) {
        report(b, "the founders cannot form a cluster: %s", fault);
        return;
    }
    b->ready = take(n, INIT_CHECK, map);
    if (b->ready && !founding_agreed(b->founders, b->n, b->plan, why))
        report(b, "%s", why);
    else if (b->ready && first)
        take(n, INIT_ACCEPT, map);
    map_free(map);
}

static void follow(struct node *n, const struct founding_action *a,
                   const struct founder *self)
{
    struct bootstrap *b = n->bootstrap;
    unsigned first = 0;

    while (!a->targets[first])
        first++;
    if (!a->targets[self - b->founders])
        report(b, "%s has to take the next step", b->founders[first].address);
    else if (a->step == INIT_DISCARD && !has_listened(b))
        report(b, "a founder has lost its data: about to start over");
    else
        take(n, a->step, a->step == INIT_ACCEPT ? a->map : self->map);
}

static void update_plan(struct node *n, bool complete)
{
    struct bootstrap *b = n->bootstrap;
    struct map_plan plan = plan_of(n);
    char text[FOUNDING_PLAN_SIZE] = "";

    if (complete)
        founding_describe(b->founders, b->n, &plan,
                          n->o.initial_admin_password_file[0], text);
    if (strcmp(text, b->plan) != 0)
        b->plan_since = node_now();
    memcpy(b->plan, text, sizeof text);
    b->ready = false;
    /* Progress is likely just after all founders replied, so poll faster. */
    if (complete && instant_since(node_now(), b->plan_since).ms < EAGER_MS)
        b->next = instant_add(node_now(), MS(PAUSE_MS / 5));
}

static bool must_join(const struct node *n)
{
    return n->dir.init == INIT_STATE_BLANK && n->expected_by[0];
}

static void act(struct node *n)
{
    struct bootstrap *b = n->bootstrap;
    struct founding_action a = founding_next(b->founders, b->n, true);
    const struct founder *self = NULL;
    const struct query *failed = NULL;

    for (unsigned i = b->n; i-- > 0;) {
        const struct founder *f = &b->founders[i];
        if (!f->answered || b->queries[i].rejected)
            failed = &b->queries[i];
        if (!memcmp(f->row.directory, n->dir.directory, ID_BYTES))
            self = f;
        if (f->state == INIT_STATE_ACTIVE)
            join_note_member(n, f->address);
    }
    if (must_join(n))
        return;
    b->next = instant_add(node_now(), MS(PAUSE_MS));
    update_plan(n, self && !failed);
    if (self && a.verdict == FOUNDING_STEP)
        follow(n, &a, self);
    else if (failed && failed->rejected)
        report(b, "%s rejects the password in %s: it must be the same on all "
                  "nodes", failed->answer->address,
               n->o.initial_admin_password_file[0]
                   ? "initial-admin-password-file" : "requirepass");
    else if (failed)
        report(b, "no status from founder %s: %s", failed->answer->address,
               failed->error);
    else if (!self)
        report(b, "this node is not one of the founders, and joins when they "
                  "have formed the cluster");
    else if (a.verdict == FOUNDING_NEW)
        propose(n, a.targets[self - b->founders]);
    else
        report(b, "%s", a.why);
}

/* ---- the survey ---- */

static void ask_status(struct conn *c, void *arg)
{
    const struct query *q = arg;
    struct buf payload = {0};

    /* Log in even with a certificate, to detect differing passwords. */
    admin_request_login(q->n, c);
    status_request_encode(&(struct status_request){0}, &payload);
    admin_request_send(c, MESSAGE_STATUS, MS(ASK_MS), &payload);
}

static bool on_login(void *arg, const struct frame_header *h,
                     struct slice payload)
{
    struct query *q = arg;

    return admin_request_is_login(h, payload, &q->rejected);
}

static void on_status(void *arg, enum status st, const char *detail,
                      const struct frame_header *h, struct slice payload)
{
    struct query *q = arg;
    struct node *n = q->n;
    struct slice why = slice_str(detail);
    struct error_reply e;

    if (st == STATUS_OK && h->type == MESSAGE_STATUS_REPLY)
        why = slice_str(status_text(founder_read(q->answer, payload)));
    else if (st == STATUS_OK && h->type == MESSAGE_ERROR &&
             error_reply_decode(payload, &e) == STATUS_OK && e.detail.size)
        why = e.status == STATUS_UNAUTHENTICATED
                  ? slice_str("it requires a login: set requirepass or "
                              "initial-admin-password-file on all nodes")
                  : e.detail;
    else if (st == STATUS_OK)
        why = slice_str("this is not a node's client port");
    snprintf(q->error, sizeof q->error, "%.*s", (int)why.size,
             (const char *)why.data);
    if (!--n->bootstrap->pending && !n->stopping &&
        n->dir.init < INIT_STATE_ACTIVE)
        act(n);
}

static void survey(struct node *n, struct bootstrap *b)
{
    b->pending = b->n;
    for (struct query *q = b->queries; q < b->queries + b->n; q++) {
        const struct oneshot_options how = {
            .to = q->to, .timeout = MS(ASK_MS),
            .lookup_timeout = MS(LOOKUP_SLOW_MS),
            .tls = certificates_dialling(n, ""), .say = ask_status,
            .skip = on_login, .done = on_status, .arg = q};
        founder_clear(q->answer);
        q->rejected = false;
        oneshot_new(n->peer_conns, &how);
    }
}

static struct bootstrap *bootstrap_new(struct node *n)
{
    struct bootstrap *b = xcalloc(1, sizeof *b);
    struct address list[JOIN_MEMBERS_MAX];
    char error[ADDRESS_ERROR_SIZE];

    if (address_parse_list(slice_str(n->o.founders), 7410, list,
                           JOIN_MEMBERS_MAX, &b->n, error))
        node_die("founders", error); /* config.c has checked the list */
    for (unsigned i = 0; i < b->n; i++) {
        b->queries[i] =
            (struct query){.n = n, .to = list[i], .answer = &b->founders[i]};
        address_format(&list[i], b->founders[i].address);
    }
    report(b, "contacting the founders");
    return b;
}

void bootstrap_tick(struct node *n)
{
    bool member = n->dir.init >= INIT_STATE_ACTIVE;
    struct bootstrap *b = n->bootstrap;

    if (!b && !member && n->o.founders[0])
        b = n->bootstrap = bootstrap_new(n);
    if (!b || b->pending || n->stopping)
        return;
    if (member) {
        for (unsigned i = 0; i < b->n; i++)
            founder_clear(&b->founders[i]);
        free(b);
        n->bootstrap = NULL;
    } else if (must_join(n)) {
        update_plan(n, false);
        report(b, "a cluster already exists (heard from %s), so this node "
                  "has to join it (docs/how-to/bootstrap.md)", n->expected_by);
    } else if (instant_reached(node_now(), b->next)) {
        survey(n, b);
    }
}

/* ---- requests from members ---- */

struct caller {
    struct post post;
    char address[ADDRESS_MAX + 1];
};

static void note_caller(struct loop *main, struct post *p)
{
    struct caller *c = CONTAINER_OF(p, struct caller, post);

    join_note_member(main->node, c->address);
    free(c);
}

bool bootstrap_located(struct loop *l, const struct arrival *way,
                       const char *from, struct slice request)
{
    const struct node_options *o = &l->node->o;
    /* As on the peer port, trust a sender with a node certificate, or any
     * sender if TLS is not required. */
    bool trusted = way->certified == CERTIFIED_NODE || !o->security.cert[0] ||
                   o->security.plain_too;
    const char *port = strrchr(from, ':'); /* drop the ephemeral port */
    struct discovery_message m;
    struct caller *c;

    if (l->shard || !o->founders[0] || !trusted ||
        !discovery_message_decode(request, &m) || m.kind != DISCOVERY_LOCATE)
        return false;
    c = xcalloc(1, sizeof *c);
    c->post.run = note_caller;
    snprintf(c->address, sizeof c->address, "%.*s",
             (int)(port ? (size_t)(port - from) : strlen(from)), from);
    post_to(l, main_loop(l->node), &c->post);
    return true;
}

/* ---- status ---- */

const char *bootstrap_waiting(const struct node *n)
{
    return n->bootstrap && n->dir.init < INIT_STATE_ACTIVE
               ? n->bootstrap->waiting
               : NULL;
}

void bootstrap_status(const struct node *n, struct buf *out)
{
    const struct bootstrap *b = n->bootstrap;
    struct buf map = {0};

    if (n->dir.init >= INIT_STATE_ACTIVE)
        return;
    if (n->dir.init != INIT_STATE_BLANK)
        map_encode(n->dir.map, &map);
    founding_status_encode(
        &(struct founding_status){
            .zone = slice_str(n->o.zone), .weight = n->o.weight,
            .threads = n->n_loops, .map = buf_slice(&map),
            .standalone = n->o.redis_standalone,
            .has_admin = n->o.initial_admin_password_file[0],
            .plan = slice_str(b ? b->plan : ""),
            .ready = b && b->ready && !n->expected_by[0]},
        out);
    buf_release(&map);
}
