/* discovery.c - see discovery.h. */
#include "node/core/peer/discovery.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/planted.h"

enum {
    GRACE_MS = 300,    /* time for the first dial before a search begins */
    RETRY_MS = 500,
    SETTLED_MS = 5000, /* interval of probes whose result rarely changes */
};

struct seed {
    char address[ADDRESS_MAX + 1];
    uint64_t token; /* ID of the running probe; 0 if none */
    instant begun;  /* start of the latest probe */
    instant tried;  /* when the latest finished probe began */
    bool answered;
    uint32_t node;  /* the member that answered; 0 if none */
};

struct candidate {
    char address[ADDRESS_MAX + 1]; /* "": unused */
    instant tried;                 /* when the latest failed dial began */
};

/* The probes with which we verify a member's addresses, at its request. */
struct check {
    uint64_t token[DISCOVERY_PORTS];
    uint64_t process;
    unsigned ports;
};

/* A member of the cluster. */
struct remote {
    uint32_t id;
    bool lost, connected;
    /* The addresses from the member's HELLO. */
    char advertised[DISCOVERY_PORTS][ADDRESS_MAX + 1];
    /* The map's peer address, then the hints from newest to oldest. */
    struct candidate candidates[DISCOVERY_CANDIDATES];
    struct seed seed; /* the map's client address */
    instant search_at, ask_at, reported;
    unsigned asked;   /* round-robin index of the last peer queried */
    struct check check;
};

struct discovery {
    struct discovery_self self;
    const struct discovery_io *io;
    void *arg;
    uint8_t cluster[ID_BYTES];
    uint32_t next_node;
    struct remote *members; /* including this node, which is never connected */
    unsigned n_members;
    struct seed *seeds;
    unsigned n_seeds;
    uint64_t last_token;
    unsigned unmapped; /* bit set of our ports whose address the map lacks */
    bool confirmed;
    instant checked_at;
    char problem[2 * ADDRESS_MAX];
};

static const char *const settings[DISCOVERY_PORTS] = {"advertise-client",
                                                      "advertise-peer"};

struct discovery *discovery_new(const struct discovery_self *self,
                                const struct discovery_io *io, void *arg)
{
    struct discovery *d = xcalloc(1, sizeof *d);

    *d = (struct discovery){.self = *self, .io = io, .arg = arg};
    return d;
}

void discovery_free(struct discovery *d)
{
    if (!d)
        return;
    free(d->members);
    free(d->seeds);
    free(d);
}

static void copy_text(char *to, const char *from)
{
    snprintf(to, ADDRESS_MAX + 1, "%s", from);
}

void discovery_add_seed(struct discovery *d, const char *address)
{
    d->seeds = xrealloc(d->seeds, (d->n_seeds + 1) * sizeof *d->seeds);
    d->seeds[d->n_seeds] = (struct seed){0};
    copy_text(d->seeds[d->n_seeds++].address, address);
}

static struct remote *member_of(const struct discovery *d, uint32_t node)
{
    for (unsigned i = 0; i < d->n_members; i++)
        if (d->members[i].id == node)
            return &d->members[i];
    return NULL;
}

static bool is_missing(const struct discovery *d, const struct remote *m)
{
    return m && !m->connected && !m->lost && m->id != d->self.node;
}

static bool has_peer(const struct discovery *d)
{
    for (unsigned i = 0; i < d->n_members; i++)
        if (d->members[i].connected)
            return true;
    return false;
}

/* The next connected peer, or NULL. */
static const struct remote *next_peer(const struct discovery *d, unsigned *at)
{
    for (unsigned i = 0; i < d->n_members; i++) {
        const struct remote *m = &d->members[++*at % d->n_members];
        if (m->connected)
            return m;
    }
    return NULL;
}

static void send_to(struct discovery *d, uint32_t node,
                    const struct discovery_message *m)
{
    struct buf out = {0};

    discovery_message_encode(m, &out);
    d->io->send(d->arg, node, buf_slice(&out));
    buf_release(&out);
}

/* Returns the probe's token, or 0 if the address is malformed. */
static uint64_t probe(struct discovery *d, const char *address, uint32_t node)
{
    struct discovery_message m = {.kind = DISCOVERY_LOCATE};
    struct buf out = {0};
    bool sent;

    memcpy(m.cluster, d->cluster, ID_BYTES);
    discovery_message_encode(&m, &out);
    sent = d->io->probe(d->arg, ++d->last_token, address, node,
                        buf_slice(&out));
    buf_release(&out);
    return sent ? d->last_token : 0;
}

/* ---- candidates ---- */

/* Returns the index of `address`, or DISCOVERY_CANDIDATES if not found. */
static unsigned candidate_at(const struct remote *m, const char *address)
{
    for (unsigned i = 0; address[0] && i < DISCOVERY_CANDIDATES; i++)
        if (!strcmp(m->candidates[i].address, address))
            return i;
    return DISCOVERY_CANDIDATES;
}

const char *discovery_next(const struct discovery *d, uint32_t node,
                           const char *last)
{
    const struct remote *m = member_of(d, node);
    unsigned at = m ? candidate_at(m, last) : 0;

    for (unsigned i = 1; m && i <= DISCOVERY_CANDIDATES; i++) {
        const char *address =
            m->candidates[(at + i) % DISCOVERY_CANDIDATES].address;
        if (address[0])
            return address;
    }
    return NULL;
}

void discovery_hint(struct discovery *d, uint32_t node, const char *address)
{
    struct remote *m = member_of(d, node);

    if (!m || node == d->self.node || !address[0] ||
        candidate_at(m, address) < DISCOVERY_CANDIDATES)
        return;
    memmove(&m->candidates[2], &m->candidates[1],
            (DISCOVERY_CANDIDATES - 2) * sizeof *m->candidates);
    m->candidates[1] = (struct candidate){0};
    copy_text(m->candidates[1].address, address);
    d->io->redirect(d->arg, node, m->candidates[1].address);
}

static void follow_row(struct discovery *d, struct remote *m,
                       const struct map_node *row)
{
    /* A placeholder such as "moved/3" cannot be dialed. */
    const char *peer = strchr(row->peer_address, '/') ? "" : row->peer_address;

    m->lost = row->lost;
    copy_text(m->seed.address, row->client_address);
    if (!strcmp(m->candidates[0].address, peer))
        return;
    /* Drop the hinted addresses too if the map has a new, confirmed one. */
    memset(m->candidates, 0,
           peer[0] ? sizeof m->candidates : sizeof m->candidates[0]);
    copy_text(m->candidates[0].address, peer);
    if (m->id != d->self.node && peer[0])
        d->io->redirect(d->arg, m->id, peer);
    if (m->connected)
        discovery_hint(d, m->id, m->advertised[DISCOVERY_PEER]);
}

/* Returns true if the map lists this node's address for `port` under `m`. */
static bool holds_ours(const struct discovery *d, const struct remote *m,
                       unsigned port)
{
    return !strcmp(d->self.address[port], port == DISCOVERY_CLIENT
                                              ? m->seed.address
                                              : m->candidates[0].address);
}

void discovery_follow_map(struct discovery *d, const struct cluster_map *map,
                          instant now)
{
    const struct remote *self;
    unsigned unmapped = 0;

    memcpy(d->cluster, map->cluster, ID_BYTES);
    d->next_node = map->next_node;
    for (unsigned i = d->n_members; i-- > 0;)
        if (!map_node_find(map, d->members[i].id))
            d->members[i] = d->members[--d->n_members];
    for (unsigned i = 0; i < map->n_nodes; i++) {
        struct remote *m = member_of(d, map->nodes[i].id);
        if (!m) {
            d->members =
                xrealloc(d->members, (d->n_members + 1) * sizeof *d->members);
            m = &d->members[d->n_members++];
            *m = (struct remote){.id = map->nodes[i].id, .asked = d->self.node,
                                 .search_at = instant_add(now, MS(GRACE_MS))};
        }
        follow_row(d, m, &map->nodes[i]);
    }
    self = member_of(d, d->self.node);
    for (unsigned port = 0; self && port < DISCOVERY_PORTS; port++)
        if (!holds_ours(d, self, port))
            unmapped |= 1u << port;
    if (unmapped != d->unmapped) {
        d->unmapped = unmapped;
        d->confirmed = false;
        d->problem[0] = 0;
    }
}

void discovery_up(struct discovery *d, const struct hello *h)
{
    struct remote *m = member_of(d, h->node);

    if (!m)
        return;
    m->connected = true;
    m->check = (struct check){0};
    copy_text(m->advertised[DISCOVERY_CLIENT], h->client_address);
    copy_text(m->advertised[DISCOVERY_PEER], h->peer_address);
    /* Drop the hinted addresses if the peer advertises the one in the map. */
    if (candidate_at(m, h->peer_address) == 0)
        memset(&m->candidates[1], 0,
               (DISCOVERY_CANDIDATES - 1) * sizeof *m->candidates);
    discovery_hint(d, h->node, h->peer_address);
}

void discovery_down(struct discovery *d, uint32_t node, instant now)
{
    struct remote *m = member_of(d, node);

    if (!m)
        return;
    m->connected = m->seed.answered = false;
    m->check = (struct check){0};
    m->search_at = instant_add(now, MS(GRACE_MS));
    for (unsigned i = 0; i < d->n_seeds; i++)
        d->seeds[i].answered = false;
}

/* ---- searching ---- */

/* Returns true if this address answered its probe, and does not belong to a
 * member that we are searching for. */
static bool is_settled(const struct discovery *d, const struct seed *s)
{
    return s->answered && !is_missing(d, member_of(d, s->node));
}

static void ask_seed(struct discovery *d, struct seed *s, instant now)
{
    uint64_t pause = is_settled(d, s) && has_peer(d) ? SETTLED_MS : RETRY_MS;

    if (s->token || (s->begun.ms && instant_since(now, s->begun).ms < pause))
        return;
    s->begun = now;
    s->token = probe(d, s->address, 0);
    if (!s->token)
        s->tried = now;
}

static void search(struct discovery *d, instant now)
{
    bool searching = false;

    for (unsigned i = 0; i < d->n_members; i++) {
        struct remote *m = &d->members[i];
        const struct remote *peer;

        if (!is_missing(d, m) || !instant_reached(now, m->search_at))
            continue;
        searching = true;
        ask_seed(d, &m->seed, now);
        peer = instant_reached(now, m->ask_at) ? next_peer(d, &m->asked) : NULL;
        if (!peer)
            continue;
        m->ask_at = instant_add(now, MS(RETRY_MS));
        send_to(d, peer->id, &(struct discovery_message){
                                 .kind = DISCOVERY_WHERE, .node = m->id});
    }
    for (unsigned i = 0; searching && i < d->n_seeds; i++)
        ask_seed(d, &d->seeds[i], now);
}

static uint64_t seed_tried_ms(const struct discovery *d, const struct seed *s)
{
    return is_settled(d, s) ? UINT64_MAX : s->tried.ms;
}

/* Reports each disconnected member once all its possible addresses and all seed
 * addresses have been tried. A node waits for that before it serves (rejoin.h).
 * A failure at the old address is not enough, because a member that has
 * declared us lost may have moved. */
static void report_tried(struct discovery *d)
{
    uint64_t seeds = UINT64_MAX;

    for (unsigned i = 0; i < d->n_seeds; i++)
        seeds = MIN_OF(seeds, seed_tried_ms(d, &d->seeds[i]));
    for (unsigned i = 0; i < d->n_members; i++) {
        struct remote *m = &d->members[i];
        uint64_t since = UINT64_MAX;

        if (!is_missing(d, m))
            continue;
        for (unsigned k = 0; k < DISCOVERY_CANDIDATES; k++)
            if (m->candidates[k].address[0])
                since = MIN_OF(since, m->candidates[k].tried.ms);
        if (since == UINT64_MAX)
            continue;
        since = MIN_OF(since, seeds);
        since = MIN_OF(since, seed_tried_ms(d, &m->seed));
        if (since <= m->reported.ms)
            continue;
        m->reported.ms = since;
        d->io->tried(d->arg, m->id, m->reported);
    }
}

void discovery_dial_failed(struct discovery *d, uint32_t node,
                           const char *address, instant begun, instant now)
{
    struct remote *m = member_of(d, node);
    unsigned at = m ? candidate_at(m, address) : DISCOVERY_CANDIDATES;

    if (at == DISCOVERY_CANDIDATES)
        return;
    m->candidates[at].tried = begun;
    m->search_at = now;
    search(d, now);
    report_tried(d);
}

bool discovery_is_untried(const struct discovery *d, uint32_t node,
                          instant since)
{
    const struct remote *m = member_of(d, node);

    return m && m->candidates[0].address[0] &&
           m->candidates[0].tried.ms < since.ms;
}

static void seed_probed(struct discovery *d, struct seed *s,
                        const struct discovery_message *here, bool answered)
{
    bool unknown = here->node >= d->next_node;

    s->token = 0;
    s->node = here->node;
    s->answered = answered && !unknown;
    if (unknown) {
        d->io->introduce(d->arg, here->node, here->text);
        return;
    }
    s->tried = s->begun;
    if (is_missing(d, member_of(d, here->node)))
        discovery_hint(d, here->node, here->text);
    report_tried(d);
}

/* ---- confirming ---- */

/* Confirms this node's addresses, unless a connected node also advertises one:
 * the two would keep taking it from each other. */
static void confirm(struct discovery *d)
{
    d->problem[0] = 0;
    for (unsigned i = 0; i < d->n_members; i++) {
        const struct remote *m = &d->members[i];
        for (unsigned port = 0; port < DISCOVERY_PORTS; port++) {
            const char *ours = d->self.address[port];
            if (!m->connected || !holds_ours(d, m, port) ||
                strcmp(m->advertised[port], ours) != 0)
                continue;
            snprintf(d->problem, sizeof d->problem,
                     "%s: node %u also advertises %s", settings[port], m->id,
                     ours);
            return;
        }
    }
    d->confirmed = true;
    d->io->confirmed(d->arg);
}

static void on_checked(struct discovery *d, const struct discovery_message *m)
{
    if (!d->unmapped || m->process != d->self.process)
        return;
    if (!(d->unmapped & ~m->ports) || PLANTED(ADDRESS_UNCHECKED))
        confirm(d);
    else if (!d->confirmed)
        copy_text(d->problem, m->text);
}

/* Reports the result of an address check. `failure` is NULL on success, and
 * otherwise describes the error at `port`. */
static void end_check(struct discovery *d, struct remote *m, unsigned port,
                      const char *failure)
{
    struct discovery_message reply = {.kind = DISCOVERY_CHECKED,
                                      .ports = failure ? 0 : m->check.ports,
                                      .process = m->check.process};

    if (failure)
        snprintf(reply.text, sizeof reply.text, "%s: %.230s", settings[port],
                 failure);
    m->check.ports = 0;
    send_to(d, m->id, &reply);
}

static bool is_running(const struct check *c)
{
    return c->token[DISCOVERY_CLIENT] || c->token[DISCOVERY_PEER];
}

static void begin_check(struct discovery *d, struct remote *m,
                        const struct discovery_message *request)
{
    struct check *c = &m->check;

    if (is_running(c))
        return;
    *c = (struct check){.process = request->process, .ports = request->ports};
    for (unsigned port = 0; port < DISCOVERY_PORTS; port++) {
        if (!(c->ports >> port & 1))
            continue;
        c->token[port] = probe(d, m->advertised[port], m->id);
        if (!c->token[port])
            end_check(d, m, port, "the address is malformed");
    }
}

static void check_probed(struct discovery *d, struct remote *m, unsigned port,
                         const struct discovery_message *here,
                         const char *failure)
{
    const char *found = !here->node           ? "no member of this cluster"
                        : here->node != m->id ? "another node"
                        : here->process != m->check.process
                            ? "another process of this node"
                        : here->ports != 1u << port ? "this node's other port"
                                                    : NULL;
    char text[2 * ADDRESS_MAX];

    m->check.token[port] = 0;
    if (!m->check.ports)
        return; /* the other probe has failed */
    if (!failure && found) {
        snprintf(text, sizeof text, "%s answers at %s", found,
                 m->advertised[port]);
        failure = text;
    }
    if (failure || !is_running(&m->check))
        end_check(d, m, port, failure);
}

static bool is_only_member(const struct discovery *d)
{
    for (unsigned i = 0; i < d->n_members; i++)
        if (d->members[i].id != d->self.node && !d->members[i].lost)
            return false;
    return true;
}

static void ask_for_check(struct discovery *d, instant now)
{
    const struct discovery_message request = {.kind = DISCOVERY_CHECK,
                                              .ports = d->unmapped,
                                              .process = d->self.process};
    struct remote *self = member_of(d, d->self.node);
    const struct remote *peer = next_peer(d, &self->asked);

    if (peer)
        send_to(d, peer->id, &request);
    else if (is_only_member(d))
        confirm(d);
    else
        return;
    d->checked_at = now;
}

const char *discovery_problem(const struct discovery *d)
{
    return d->problem;
}

/* ---- input ---- */

void discovery_tick(struct discovery *d, instant now)
{
    uint64_t pause = d->confirmed ? SETTLED_MS : RETRY_MS;

    search(d, now);
    if (d->unmapped && instant_since(now, d->checked_at).ms >= pause)
        ask_for_check(d, now);
}

bool discovery_receive(struct discovery *d, uint32_t from, struct slice bytes)
{
    struct remote *sender = member_of(d, from);
    const struct remote *subject;
    struct discovery_message m;

    if (!discovery_message_decode(bytes, &m) || m.kind < DISCOVERY_WHERE)
        return false;
    if (!sender || !sender->connected)
        return true;
    subject = member_of(d, m.node);
    if (m.kind == DISCOVERY_WHERE && subject && subject->connected) {
        m.kind = DISCOVERY_SEEN;
        copy_text(m.text, subject->advertised[DISCOVERY_PEER]);
        send_to(d, from, &m);
    } else if (m.kind == DISCOVERY_SEEN && is_missing(d, subject)) {
        discovery_hint(d, m.node, m.text);
    } else if (m.kind == DISCOVERY_CHECK) {
        begin_check(d, sender, &m);
    } else if (m.kind == DISCOVERY_CHECKED) {
        on_checked(d, &m);
    }
    return true;
}

void discovery_probed(struct discovery *d, uint64_t token, struct slice reply,
                      const char *failure)
{
    struct discovery_message here;

    if (failure || !discovery_message_decode(reply, &here) ||
        here.kind != DISCOVERY_HERE ||
        memcmp(here.cluster, d->cluster, ID_BYTES) != 0)
        here = (struct discovery_message){0};
    for (unsigned i = 0; i < d->n_seeds; i++)
        if (d->seeds[i].token == token)
            seed_probed(d, &d->seeds[i], &here, !failure);
    for (unsigned i = 0; i < d->n_members; i++) {
        struct remote *m = &d->members[i];
        if (m->seed.token == token)
            seed_probed(d, &m->seed, &here, !failure);
        else if (m->check.token[DISCOVERY_CLIENT] == token)
            check_probed(d, m, DISCOVERY_CLIENT, &here, failure);
        else if (m->check.token[DISCOVERY_PEER] == token)
            check_probed(d, m, DISCOVERY_PEER, &here, failure);
    }
}

void discovery_answer(const struct discovery_self *self,
                      const struct cluster_map *map, enum discovery_port port,
                      struct slice request, struct buf *reply)
{
    struct discovery_message m;

    if (!map || !discovery_message_decode(request, &m) ||
        m.kind != DISCOVERY_LOCATE ||
        memcmp(m.cluster, map->cluster, ID_BYTES) != 0)
        return;
    m.kind = DISCOVERY_HERE;
    m.ports = 1u << port;
    m.node = self->node;
    m.process = self->process;
    copy_text(m.text, self->address[DISCOVERY_PEER]);
    discovery_message_encode(&m, reply);
}
