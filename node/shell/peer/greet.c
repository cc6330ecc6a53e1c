/* greet.c - who we are, and who the others are: what HELLO says and teaches.
 *
 * node/core/peer/trust.h and lineage.h decide; here their memory is kept
 * durably, and a refusal carried out. */
#include "node/shell/peer/lanes.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/core/peer/rejoin.h"
#include "node/core/vitals.h"
#include "node/shell/datadir/removed.h"
#include "node/shell/failpoint.h"
#include "node/shell/resources/memory/memory_limit.h"
#include "node/shell/threads/main_loop.h"
#include "node/shell/wal/disk.h"
#include "proto/base/log.h"

/* ---- boots of others ---- */

/* Boots that were met have to outlive us: an older copy of a directory must not
 * be taken for the node again. */
static void save_boots(struct links *l)
{
    struct buf b = {0};

    if (!l->boots.changed)
        return;
    boots_encode(&l->boots, &b);
    l->boots.changed =
        file_keep(l->n->dir.path, "boots", buf_slice(&b)) != STATUS_OK;
    if (l->boots.changed)
        log_warn("boots_not_saved", "path=%s/boots", l->n->dir.path);
    buf_release(&b);
}

static enum status check_boots(const void *arg, const struct buf *b)
{
    struct boots boots = {0};
    bool good = boots_decode(&boots, buf_slice(b));

    (void)arg;
    boots_release(&boots);
    return good ? STATUS_OK : STATUS_CORRUPT;
}

enum status greet_load(struct links *l, char *error)
{
    struct buf b = {0};
    enum status st =
        file_recall(l->n->dir.path, "boots", check_boots, NULL, &b);

    if (st == STATUS_OK && !boots_decode(&l->boots, buf_slice(&b)))
        st = STATUS_CORRUPT;
    buf_release(&b);
    if (st == STATUS_CORRUPT)
        log_warn("boots_not_read", "path=%s/boots status=%s", l->n->dir.path,
                 status_name(st));
    if (st == STATUS_OK || st == STATUS_NOT_FOUND || st == STATUS_CORRUPT)
        return STATUS_OK;
    datadir_explain(&l->n->dir, st, "boots", error);
    return st;
}

/* ---- hello ---- */

const struct cluster_map *greet_map(const struct links *l)
{
    return l->n->loops[0].shard ? l->n->dir.map : NULL;
}

static void close_lanes(struct link *link, const char *why)
{
    for (unsigned c = 0; c < 2; c++)
        if (link->lanes[c].conn)
            conn_close(link->lanes[c].conn, STATUS_WRONG_NODE, why);
}

/* Another node has met a boot that our directory does not know: it is an older
 * copy, or has one beside it. What it says of the log cannot be trusted. */
static void refuse_ourselves(struct links *l, uint32_t told_by)
{
    struct node *n = l->n;
    struct event e = {.type = EVENT_REFUSED, .now = node_now()};

    /* Save first: `refused-data` acts only on a saved refusal. */
    if (datadir_save_lineage(&n->dir) != STATUS_OK)
        log_error("refusal_not_saved", "path=%s/lineage", n->dir.path);
    log_error("data_refused",
              "path=%s boot=%" PRIu64 " met_by_node=%u met_boot=%" PRIu64
              " why=\"it is an older copy, or another copy is running\" "
              "help=\"docs/how-to/troubleshoot.md, A refused directory\"",
              n->dir.path, n->dir.lineage.count, told_by,
              n->dir.lineage.met.count);
    for (unsigned i = 0; i < n->n_loops; i++)
        loop_post_event(main_loop(n), &n->loops[i], &e);
    for (unsigned i = 0; i < l->count; i++)
        close_lanes(l->v[i], "this node's data directory is refused");
}

/* A suspension has begun or ended, on a HELLO from `node`. */
static void follow_suspension(struct links *l, uint32_t node)
{
    struct datadir *dir = &l->n->dir;

    if (datadir_save_lineage(dir) != STATUS_OK)
        log_error("suspension_not_saved", "path=%s/lineage", dir->path);
    if (!dir->lineage.suspended) {
        log_info("data_confirmed", "path=%s by_node=%u", dir->path, node);
        return;
    }
    log_warn("data_disputed", "path=%s by_node=%u", dir->path, node);
    l->accuser = node;
    l->suspended_at = node_now();
    for (unsigned i = 0; i < l->count; i++)
        close_lanes(l->v[i], "this node's data directory is disputed");
}

static void ask_shard(struct loop *first, void *trust)
{
    const struct shard *s = first->shard;
    struct trust *t = trust;

    t->settled = s && rejoin_is_over(s, node_now());
    t->majority = s && vitals_reaches_majority(s);
}

struct trust greet_trust(struct links *l, uint32_t sender)
{
    instant now = node_now();
    struct trust t = {.map = greet_map(l), .self = l->n->id,
                      .own = &l->n->dir.lineage, .boots = &l->boots};

    main_loop_call(l->n, ask_shard, &t);
    for (unsigned i = 0; i < l->count && t.n_connected < NODE_COUNT_MAX; i++) {
        const struct lane *lane = &l->v[i]->lanes[CHANNEL_CONTROL];
        if (lane->conn && !conn_closing(lane->conn))
            t.connected[t.n_connected++] = l->v[i]->node;
        else if (l->v[i]->node == sender)
            t.searching =
                instant_since(now, lane->since).ms < TRUST_SEARCH_MS &&
                discovery_is_untried(l->discovery, sender, lane->since);
    }
    return t;
}

static void note_dispute(struct links *l, const struct trust *t,
                         const struct hello *h)
{
    if (t->own->refused || !trust_is_disputed(t, h))
        return;
    if (!l->disputed_by)
        log_warn("peer_disputes_us", "node=%u address=%s claim=%s", h->node,
                 h->peer_address,
                 h->status == STATUS_NOT_FOUND ? "removed" : "outdated");
    l->disputed_by = h->node;
    l->disputed_at = node_now();
}

static enum status learn(struct links *l, const struct hello *h,
                         const char **why)
{
    const struct trust t = greet_trust(l, h->node);
    bool refused = t.own->refused, suspended = t.own->suspended;
    enum status st = trust_check(&t, h, why);

    save_boots(l);
    if (st != STATUS_OK)
        note_dispute(l, &t, h);
    else if (h->node == l->disputed_by && !trust_is_disputed(&t, h))
        l->disputed_by = 0;
    if (!refused && t.own->refused)
        refuse_ourselves(l, h->node);
    else if (suspended != t.own->suspended)
        follow_suspension(l, h->node);
    /* Its original has called: who is connected is a copy beside it. */
    if (boots_last(&l->boots, h->node).refused && link_of(l, h->node))
        close_lanes(link_of(l, h->node),
                    "two copies of it are running at the same time");
    return st;
}

/* Is it a node of this cluster, with its data directory? Learns nothing. */
static bool is_member(const struct links *l, const struct hello *h)
{
    const char *why;

    return !h->lineage.refused &&
           hello_check(h, greet_map(l), l->n->id, &why) == STATUS_OK;
}

/* Where a HELLO reaches the node soonest; NULL: it is not connected. One
 * channel may be up without the other. */
static struct lane *first_lane(struct link *link)
{
    for (unsigned c = 0; link && c < 2; c++)
        if (link->lanes[c].conn && !conn_closing(link->lanes[c].conn))
            return &link->lanes[c];
    return NULL;
}

/* `h` says to be a later start of a node that is still connected. Has that one
 * ended without our noticing, or is this a copy made of it while it runs? Ask:
 * who lives begins a new boot, which the other does not know. */
static bool still_lives(struct links *l, const struct hello *h)
{
    enum { ANSWER_MS = 2000 };
    struct boot last = boots_last(&l->boots, h->node);
    struct link *link = link_of(l, h->node);
    struct lane *lane = first_lane(link);

    if (!lane || boots_same_process(&l->boots, h->node, &h->lineage) ||
        h->lineage.decisions != last.decisions ||
        !lineage_knows(&h->lineage, &last) || !is_member(l, h)) {
        if (link && !lane)
            link->asked_at = INSTANT_NEVER;
        return false;
    }
    if (link->asked_at.ms == INSTANT_NEVER.ms) {
        link->asked_at = node_now();
        greet_say(l, lane->conn, MESSAGE_HELLO, 1, h->node, lane->channel,
                  STATUS_EXISTS, "");
    } else if (instant_since(node_now(), link->asked_at).ms > ANSWER_MS) {
        close_lanes(link, "another process of this node is connecting");
    }
    return true;
}

enum status greet_check(struct links *l, const struct hello *h,
                        const char **why)
{
    if (still_lives(l, h)) {
        *why = "another process of the peer is connected, and may still be "
               "running";
        return STATUS_BUSY;
    }
    return learn(l, h, why);
}

void greet_say(struct links *l, struct conn *c, uint16_t type, uint64_t id,
               uint32_t to, enum channel channel, enum status status,
               const char *why)
{
    struct node *n = l->n;
    struct buf out = {0};
    struct hello hello = {
        .level = HELLO_LEVEL,
        .channel = channel,
        .node = n->id,
        .to = to,
        .status = status,
        .map_epoch = n->dir.map ? n->dir.map->epoch : 0,
        .shards = (uint16_t)n->n_loops,
        .detail = slice_str(why),
        .lineage = n->dir.lineage,
        .knows = HELLO_KNOWS | (uint32_t)memory_limit_value_steps()
                                   << HELLO_VALUE_STEPS_SHIFT,
    };
    struct frame_header h = {.type = type, .id = id,
                             .kind = type == MESSAGE_HELLO ? FRAME_REQUEST
                                                           : FRAME_REPLY};
    struct slice part;

    memcpy(hello.cluster, n->dir.cluster, ID_BYTES);
    memcpy(hello.directory, n->dir.directory, ID_BYTES);
    memcpy(hello.client_address, n->o.client_advertise, ADDRESS_MAX + 1);
    memcpy(hello.peer_address, n->o.peer_advertise, ADDRESS_MAX + 1);
    trust_report(&l->boots, &hello);
    hello_encode(&hello, &out);
    part = buf_slice(&out);
    if (conn_send(c, &h, &part, 1, CONN_CONTROL) != STATUS_OK)
        conn_close(c, STATUS_BUSY, "the send queue is full");
    buf_release(&out);
}

void greet_end_if_removed(struct links *l, const struct hello *h)
{
    struct node *n = l->n;
    const struct trust t = greet_trust(l, h->node);

    if (trust_removal(&t, h)) {
        /* It must not serve while it stops. */
        const struct event e = {.type = EVENT_REFUSED, .now = node_now(),
                                .refused.removed = true};
        for (unsigned i = 0; i < n->n_loops; i++)
            loop_post_event(main_loop(n), &n->loops[i], &e);
        removed_end(n);
    } else {
        note_dispute(l, &t, h);
    }
}

void greet_outgrown(struct link *link, const struct cluster_map *map)
{
    const char *why = hello_is_outgrown(link->knows, map);

    if (why)
        close_lanes(link, why);
}

/* ---- as time goes by ---- */

/* Begin a new boot, and tell it to all who are connected. Who has `asked` (may
 * be NULL) hears it by that lane: its other one may be dead unnoticed. */
static void mark(struct links *l, struct lane *asked)
{
    struct node *n = l->n;

    l->marked_at = node_now();
    l->marked_syncs = disk_syncs(n->disk);
    if (datadir_mark(&n->dir) != STATUS_OK) {
        log_warn("mark_not_kept", "path=%s/lineage", n->dir.path);
        return; /* the others know the one before: good for a restart */
    }
    for (unsigned i = 0; i < l->count; i++) {
        struct lane *lane =
            asked && asked->link == l->v[i] ? asked : first_lane(l->v[i]);
        if (lane)
            greet_say(l, lane->conn, MESSAGE_HELLO, 1, l->v[i]->node,
                      lane->channel, STATUS_OK, "");
    }
}

void greet_tick(struct links *l)
{
    enum { MARK_MS = FAILPOINT_SCALE > 1 ? 1000 : 3600 * 1000 };
    enum { DISPUTE_MS = 60000 }; /* outlasts the pauses between dials */
    struct lineage *own = &l->n->dir.lineage;

    save_boots(l); /* if that has failed */
    if (own->refused ||
        instant_since(node_now(), l->disputed_at).ms >= DISPUTE_MS)
        l->disputed_by = 0;
    if (own->suspended &&
        instant_since(node_now(), l->suspended_at).ms >= TRUST_SUSPEND_MS) {
        lineage_refuse(own, &own->met);
        refuse_ourselves(l, l->accuser);
    }
    if (instant_since(node_now(), l->marked_at).ms >= MARK_MS &&
        disk_syncs(l->n->disk) != l->marked_syncs &&
        !own->refused && !l->stopping)
        mark(l, NULL);
}

void greet_again(struct lane *lane, struct slice payload)
{
    struct links *l = lane->link->links;
    struct hello hello;
    const char *why = "";
    enum status st = hello_decode(payload, &hello);

    /* The other channel may have been quicker with a later one. */
    if (st == STATUS_OK &&
        !boots_overtaken(&l->boots, lane->link->node, &hello.lineage))
        st = learn(l, &hello, &why);
    if (st == STATUS_OK && hello.node == lane->link->node) {
        lane->link->asked_at = INSTANT_NEVER;
        if (hello.status != STATUS_OK && hello.status != STATUS_EXISTS)
            lane_refused(lane, lane->conn, &hello);
        else if (hello.status == STATUS_EXISTS && !l->stopping)
            mark(l, lane); /* we live */
        return;
    }
    log_warn("peer_refused", "node=%u status=%s why=\"%s\"",
             lane->link->node, status_name(st), why);
    if (lane->conn)
        conn_close(lane->conn, STATUS_WRONG_NODE, why);
}
