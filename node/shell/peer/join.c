/* join.c - see join.h. */
#include "node/shell/peer/join.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/core/peer/hello.h"
#include "node/shell/bootstrap/admin_request.h"
#include "node/shell/node.h"
#include "node/shell/peer/join_probe.h"
#include "node/shell/security/users.h"
#include "node/shell/start.h"
#include "proto/base/log.h"
#include "proto/codec/codec.h"
#include "rpc/oneshot.h"
#include "rpc/types.h"

enum {
    /* Timeout of a join request. The member first probes this node's addresses,
     * and then waits for the meta group to commit. */
    ASK_MS = JOIN_PROBE_MS + 10000,
    RETRY_MS = 200,           /* retry delay while the new map is pending */
    /* Delay after a refusal, or once all members were tried. */
    PAUSE_MS = 1000,
    ERROR_SIZE = 600,
};

struct joining {
    struct address members[JOIN_MEMBERS_MAX];
    unsigned n_members, at;
    struct join_request request;
    struct oneshot *oneshot;
    instant next;              /* time of the next attempt */
    enum status last_status;          /* status of the last failure */
    char last_error[ERROR_SIZE]; /* message of the last failure */
    bool persistent;              /* started by --join, so it never gives up */
    bool rejected;             /* this attempt's admin password was rejected */
    /* Addresses that members[at] resolves to, and how many were tried. */
    unsigned addresses, asked;
    /* An address of members[at] refused the request. */
    bool refused;
    /* How many `members` in a row were unreachable or uninitialized. */
    unsigned misses;

    /* Replies to the inviter; NULL if none is waiting. */
    join_done *done;
    void *arg;
    instant until;
};

static void answer(struct node *n, enum status st, const char *detail)
{
    struct joining *j = n->joining;
    join_done *done = j->done;

    j->done = NULL;
    if (done)
        done(n, j->arg, st, detail);
}

static void forget(struct node *n)
{
    struct joining *j = n->joining;

    n->joining = NULL;
    oneshot_free(j->oneshot);
    free(j);
}

/* Abandons a failed invitation and falls back to the `join` setting. */
static void give_up(struct node *n)
{
    if (n->joining->persistent)
        return;
    forget(n);
    join_start(n);
}

/* ---- completing the join ---- */

enum status join_take_map(struct node *n, const struct cluster_map *map,
                          char *error)
{
    enum status st;

    memcpy(n->dir.cluster, map->cluster, ID_BYTES);
    st = users_enter(n, map);
    if (st == STATUS_OK)
        st = datadir_save_map(&n->dir, map);
    if (st == STATUS_OK)
        st = datadir_save_init(&n->dir, INIT_STATE_ACTIVE);
    if (st != STATUS_OK) {
        snprintf(error, DATADIR_ERROR_SIZE, "cannot save the map: %s",
                 status_text(st));
        return st;
    }
    /* Membership is now durable, so a failure is fatal, as it is at startup. */
    if (start_replicas(n, error) != STATUS_OK)
        node_die("start_replicas", error);
    start_begin(n);
    return STATUS_OK;
}

static void joined(struct node *n, const struct cluster_map *map)
{
    char error[DATADIR_ERROR_SIZE] = "";
    enum status st = start_create_log(n, map, error);

    if (st == STATUS_OK)
        st = join_take_map(n, map, error);

    if (st != STATUS_OK) {
        log_error("join_not_kept", "status=%s error=\"%s\"", status_name(st),
                  error);
        answer(n, st, error);
        return; /* the retry will get the same node ID */
    }
    log_info("node_joined", "node=%u epoch=%" PRIu64, n->id, map->epoch);
    answer(n, STATUS_OK, "");
    forget(n);
}

/* ---- requests ---- */

/* Returns true if a retry, or another member, might give a different result. */
static bool is_retryable(enum status st)
{
    switch (st) {
    case STATUS_CONNECTION:
    case STATUS_TIMEOUT:
    case STATUS_CLOSED:
    case STATUS_BUSY:
    case STATUS_NOT_LEADER:
    case STATUS_UNAVAILABLE:
    case STATUS_UNKNOWN:
    case STATUS_CANCELLED:
    case STATUS_NOT_INITIALISED:
        return true;
    default:
        return false;
    }
}

/* Returns true if the reply status `st` proves that its sender is a cluster
 * member. UNAUTHENTICATED does not: an uninitialized node with TLS sends it
 * too. */
static bool is_from_member(enum status st)
{
    return st != STATUS_NOT_INITIALISED && st != STATUS_UNAUTHENTICATED &&
           st != STATUS_BAD_MESSAGE;
}

static bool is_miss(enum status st)
{
    return st == STATUS_CONNECTION || st == STATUS_TIMEOUT ||
           st == STATUS_NOT_INITIALISED;
}

static void record_error(struct node *n, enum status st, const char *detail)
{
    struct joining *j = n->joining;
    char member[ADDRESS_MAX + 1];

    /* Do not let an unreachable address hide a member's refusal or the
     * bootstrap's status, which are more informative. */
    if (is_miss(st) && j->persistent &&
        ((j->last_status && j->misses < j->n_members) ||
         (n->o.founders[0] && !n->expected_by[0] && !j->last_status)))
        return;
    address_format(&j->members[j->at], member);
    if (st != j->last_status ||
        (!is_retryable(st) && strcmp(detail, j->last_error) != 0))
        log_warn("join_refused", "member=%s status=%s why=\"%s\"", member,
                 status_name(st), detail);
    j->last_status = st;
    snprintf(j->last_error, sizeof j->last_error, "%s", detail);
}

static void attempt_failed(struct node *n, enum status st, const char *detail)
{
    struct joining *j = n->joining;
    /* Move to the next member only after trying all addresses of this one. A
     * name in `join` may resolve to many nodes, including this node. */
    bool last = !j->persistent || ++j->asked >= j->addresses;

    j->refused |= !is_miss(st);
    j->misses = j->refused ? 0 : MIN_OF(j->misses + last, j->n_members);
    record_error(n, st, detail);
    if (!last)
        return;
    j->asked = 0;
    j->refused = false;
    j->at = (j->at + 1) % j->n_members;
    j->next = instant_add(node_now(),
                          MS(j->at && is_retryable(st) ? 0 : PAUSE_MS));
    if (!is_retryable(st)) {
        answer(n, st, detail);
        give_up(n);
    }
}

static void on_reply(void *arg, enum status st, const char *detail,
                     const struct frame_header *h, struct slice payload)
{
    struct node *n = arg;
    struct joining *j = n->joining;
    struct cluster_map *map = NULL;
    struct join_reply m = {0};
    struct error_reply e;
    char text[ERROR_SIZE], member[ADDRESS_MAX + 1];

    j->oneshot = NULL;
    if (n->dir.init != INIT_STATE_BLANK || n->stopping)
        return; /* `cluster init` won the race; join_tick() cleans up */
    if (st != STATUS_OK) {
        attempt_failed(n, st, detail);
        return;
    }
    if (h->type == MESSAGE_ERROR && error_reply_decode(payload, &e) == 0)
        m = (struct join_reply){.status = e.status, .detail = e.detail};
    else if (h->type != MESSAGE_JOIN_REPLY || join_reply_decode(payload, &m))
        m = (struct join_reply){.status = STATUS_BAD_MESSAGE};
    snprintf(text, sizeof text, "%.*s", (int)MIN_OF(m.detail.size, 500u),
             m.detail.size ? (const char *)m.detail.data : "");
    address_format(&j->members[j->at], member);
    if (j->persistent && h->type == MESSAGE_JOIN_REPLY &&
        is_from_member(m.status))
        join_note_member(n, member);
    if (m.status == STATUS_UNAUTHENTICATED && j->rejected)
        snprintf(text, sizeof text, "%s",
                 n->o.initial_admin_password_file[0]
                     ? "the password in initial-admin-password-file was "
                       "rejected: put admin's current password there"
                     : "the password in requirepass was rejected: it must be "
                       "the same on all nodes");
    if (m.status == STATUS_BAD_MESSAGE)
        snprintf(text, sizeof text, "%s", HELLO_TOO_OLD);
    if (m.status == STATUS_OK && map_decode(m.map, &map) == STATUS_OK &&
        map_node_of_directory(map, n->dir.directory))
        joined(n, map);
    else if (m.status == STATUS_OK)
        attempt_failed(n, STATUS_WRONG_NODE,
                       "the map that was received does not match this node");
    else if (m.status == STATUS_BUSY && !m.detail.size)
        j->next = instant_add(node_now(), MS(RETRY_MS));
    else
        attempt_failed(n, m.status, text[0] ? text : status_text(m.status));
    map_free(map);
}

static void say(struct conn *c, void *arg)
{
    const struct node *n = arg;
    struct buf payload = {0};

    n->joining->rejected = false;
    /* Log in as admin, unless a certificate or an invitation already authorizes
     * the join. An invitation has no ticket if the cluster stores no users. */
    if ((n->joining->persistent ||
         (n->o.requirepass[0] && !n->joining->request.ticket.given)) &&
        !conn_stream(c)->ops->identity)
        admin_request_login(n, c);
    join_request_encode(&n->joining->request, &payload);
    admin_request_send(c, MESSAGE_JOIN, MS(ASK_MS), &payload);
}

static bool on_login(void *arg, const struct frame_header *h,
                     struct slice payload)
{
    struct node *n = arg;

    return admin_request_is_login(h, payload, &n->joining->rejected);
}

void join_tick(struct node *n)
{
    struct joining *j = n->joining;
    struct oneshot_options how = {.timeout = MS(ASK_MS), .say = say,
                                  .skip = on_login, .done = on_reply, .arg = n};

    if (!j || n->stopping)
        return;
    if (n->dir.init != INIT_STATE_BLANK) { /* `cluster init` won the race */
        answer(n, STATUS_INVALID,
               "it is being initialized as part of a new cluster");
        forget(n);
        return;
    }
    if (j->done && instant_reached(node_now(), j->until)) {
        answer(n, j->last_status ? j->last_status : STATUS_TIMEOUT,
               j->last_error[0] ? j->last_error
                                : "no member has answered in time");
        give_up(n);
        return;
    }
    if (j->oneshot || !instant_reached(node_now(), j->next))
        return;
    how.to = j->members[j->at];
    how.lookup_timeout = MS(j->persistent ? LOOKUP_SLOW_MS : ASK_MS);
    how.rotate = j->persistent ? (uint16_t)(j->asked + 1) : 0;
    how.address_count = &j->addresses;
    how.tls = certificates_dialling(n, ""); /* no map yet: accept any name */
    j->oneshot = oneshot_new(n->peer_conns, &how);
}

/* ---- starting a join ---- */

static struct joining *joining_new(const struct node *n)
{
    struct joining *j = xcalloc(1, sizeof *j);
    struct map_node *row = &j->request.row;

    memcpy(row->directory, n->dir.directory, ID_BYTES);
    memcpy(row->client_address, n->o.client_advertise,
           sizeof row->client_address);
    memcpy(row->peer_address, n->o.peer_advertise, sizeof row->peer_address);
    memcpy(row->redis_address, n->o.redis_advertise,
           sizeof row->redis_address);
    memcpy(row->redis_cluster_address, n->o.redis_cluster_advertise,
           sizeof row->redis_cluster_address);
    snprintf(row->name, sizeof row->name, "%s",
             certificates_name(&n->o.security));
    memcpy(row->zone, n->o.zone, sizeof row->zone);
    row->weight = n->o.weight ? n->o.weight : MAP_WEIGHT_USUAL;
    j->request.knows = HELLO_KNOWS;
    return j;
}

void join_start(struct node *n)
{
    char error[ADDRESS_ERROR_SIZE];
    struct joining *j;

    if (n->joining || !n->o.join[0] || n->dir.init != INIT_STATE_BLANK)
        return;
    j = joining_new(n);
    j->persistent = true;
    j->request.replace = n->o.auto_replace;
    /* Identify the node by its name only with auto-replace or founders. With
     * `join` alone, several nodes may share a name. */
    j->request.by_name =
        n->o.security.name_given && (n->o.auto_replace || n->o.founders[0]);
    if (address_parse_list(slice_str(n->o.join), 7410, j->members,
                           JOIN_MEMBERS_MAX, &j->n_members, error))
        j->n_members = 0; /* unreachable: config.c validated the list */
    n->joining = j;
}

enum status join_invited(struct node *n, const struct invite *i, instant until,
                         join_done *done, void *arg, char *error)
{
    struct joining *j;

    if (n->joining && n->joining->done) {
        snprintf(error, DATADIR_ERROR_SIZE,
                 "it is handling another invitation: try again in a moment");
        return STATUS_BUSY;
    }
    j = joining_new(n);
    if (address_parse_list(i->members, 7410, j->members, JOIN_MEMBERS_MAX,
                           &j->n_members, error)) {
        free(j);
        return STATUS_INVALID;
    }
    if (i->zone[0])
        memcpy(j->request.row.zone, i->zone, sizeof i->zone);
    if (i->weight)
        j->request.row.weight = i->weight;
    j->request.place_of = i->place_of;
    j->request.ticket = i->ticket;
    j->request.only = true;
    memcpy(j->request.cluster, i->cluster, ID_BYTES);
    j->done = done;
    j->arg = arg;
    j->until = until;
    if (n->joining)
        forget(n);
    n->joining = j;
    join_tick(n);
    return STATUS_OK;
}

void join_note_member(struct node *n, const char *who)
{
    if (n->dir.init == INIT_STATE_BLANK && !n->expected_by[0])
        snprintf(n->expected_by, sizeof n->expected_by, "%s", who);
}

bool join_found_no_cluster(const struct node *n)
{
    const struct joining *j = n->joining;

    return j && j->persistent && j->misses >= j->n_members;
}

const char *join_error(const struct node *n)
{
    return n->joining && n->joining->last_error[0] ? n->joining->last_error
                                                   : NULL;
}
