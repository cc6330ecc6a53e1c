/* broadcast.c - sends a query to all event loops of all nodes, and returns the
 * sum of their replies.
 *
 *   sender ----> loop 0 -+-> loop 0 -> 1 -> ... ----> loop 0 -+-> sender
 *                        +-> each other node: the same path --+
 *
 * All queries from one loop take the same path, so they stay in order. While a
 * query is visiting the loops, loop 0 touches only the fields that are
 * marked as its own.
 *
 * A batch of messages is cut down for each node (recipients.h).
 *
 * The data in flight is limited to what the links have room for. A client that
 * publishes faster than the slowest node receives has to wait, and nothing is
 * lost. The exception is a late node (slow_peers.h): it is not waited for, and
 * messages that it cannot keep are lost.
 *
 * After a start or join, pub/sub waits until the node is CONNECTED: it reaches
 * all other nodes, or has tried for CONNECT_TICKS. */
#include "node/front/redis/pubsub/pubsub_private.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "node/core/budget.h"
#include "node/core/jobs/fitness/slowdown.h"
#include "node/core/peer/detector.h"
#include "node/front/redis/admin/clients.h"
#include "node/front/redis/admin/info.h"
#include "node/front/redis/commands/script.h"
#include "node/front/redis/pubsub/holdback.h"
#include "node/front/redis/pubsub/interest.h"
#include "node/front/redis/pubsub/recipients.h"
#include "node/front/redis/pubsub/slow_peers.h"
#include "node/front/redis/sentinel/report.h"
#include "node/front/redis/sentinel/sentinel.h"
#include "node/shell/peer/links.h"
#include "node/shell/post.h"
#include "node/shell/scripts/scripts.h"
#include "proto/base/log.h"
#include "proto/base/planted.h"

enum {
    /* Limit on all queries in flight; a single one may exceed it. */
    OUT_BYTES = 8 << 20,
    LINK_LATE_BYTES = 16 << 20,
    LOCAL_PATIENCE_MS = 1000,
    PATIENCE_BYTES_PER_MS = 4 << 10, /* a large query gets more time */
    CONNECT_TICKS = 30, /* of 100 ms; enough for both ends to redial */
};

struct broadcast_job {
    struct post post;
    struct buf bytes;
    struct broadcast_message question; /* decoded from `bytes` */
    struct buf tally;         /* combined replies of this node's loops */
    unsigned next;            /* index of the loop being visited */
    struct delivery delivery; /* work item on the visited loop */
    struct reader rows;
    uint32_t row;
    /* The originating node, or 0 for this node. Only local queries use the
     * fields below. */
    uint32_t from;
    struct loop *asker;
    struct buf ids;
    bool near;
    redis_broadcast_done *on_done;

    /* Only loop 0 accesses these fields. */
    TAILQ_ENTRY(broadcast_job) in_open; /* link in `open` or `waiting` */
    struct buf others;        /* combined replies of other nodes */
    struct holdback_item order;
    struct recipients *recipients; /* NULL: all nodes get the whole query */
    bool toured;
    instant asked;
    unsigned n_awaited, n_silent;
    uint32_t *awaited;          /* nodes whose replies are awaited */
    uint32_t *silent; /* nodes that have not replied; allocated with those */
};

struct broadcasts {
    /* The size of this loop's unanswered queries. Only loop 0 uses the
     * other fields. */
    size_t asked_bytes;
    TAILQ_HEAD(, broadcast_job) waiting, open; /* oldest first */
    size_t out_bytes;                   /* size of the queries in `open` */
    /* Memory held for other nodes' queries. */
    size_t kept_bytes;
    bool starting;
    unsigned connect_ticks;
    atomic_bool connected; /* all loops read this */
    uint64_t last_id;
    struct slow_peers lateness;
    struct holdback holdback;
    /* The numbers of each loop's marks: that of its last batch, the last that
     * all nodes were sent, and the last that a batch waits for. */
    struct own_marks {
        uint64_t started, announced, wanted;
    } marks[LOOPS_MAX];
};

struct broadcasts *redis_broadcast_new(uint64_t seed)
{
    struct broadcasts *e = xcalloc(1, sizeof *e);

    TAILQ_INIT(&e->open);
    TAILQ_INIT(&e->waiting);
    /* Seed the IDs, so that replies from before a restart match no query. */
    e->last_id = seed;
    return e;
}

static void job_free(struct broadcast_job *x)
{
    buf_release(&x->bytes);
    buf_release(&x->tally);
    buf_release(&x->ids);
    buf_release(&x->others);
    recipients_free(x->recipients);
    free(x->awaited);
    free(x);
}

/* Returns the memory charged for a query of `size` bytes. Its reply is smaller,
 * and is not counted. */
static size_t cost_of(size_t size)
{
    return sizeof(struct broadcast_job) + size;
}

static void remove_node(uint32_t *nodes, unsigned *n, uint32_t node)
{
    for (unsigned i = 0; i < *n; i++)
        if (nodes[i] == node) {
            nodes[i] = nodes[--*n];
            return;
        }
}

/* ---- one loop's reply ---- */

/* Adds the matching channels to the reply. Returns false if work remains. */
static bool list_channels(struct redis *d, struct broadcast_job *x,
                          const struct broadcast_message_row *row)
{
    const struct topic *ch;

    if (!x->delivery.walks)
        channels_walk_names(&d->channels, row->space);
    while ((ch = channels_next_name(&d->channels, row->name,
                                    &d->deliveries.steps)))
        tally_name(&x->tally, channel_name(ch));
    x->delivery.walks = !channels_walk_is_over(&d->channels);
    return !x->delivery.walks;
}

static uint32_t count_of(struct redis *d, enum broadcast_message_kind kind,
                         const struct broadcast_message_row *row)
{
    const struct topic *ch;

    if (kind == BROADCAST_MESSAGE_KILL || kind == BROADCAST_MESSAGE_FORGET)
        return redis_script_asked(d, kind);
    if (kind == BROADCAST_MESSAGE_SETTLED)
        return redis_notify_setting(d->l) != get_u32(row->text.data) ||
               (d->channels.of_keys && !redis_notify_is_ready(d));
    if (kind == BROADCAST_MESSAGE_RIGHTS)
        return rights_access(d->l->rights)->epoch < get_u64(row->text.data);
    ch = channels_find(&d->channels, row->space, row->name);
    return ch ? ch->count : 0;
}

/* Processes one row of a query. Returns false if work remains. */
static bool answer_row(struct redis *d, struct broadcast_job *x,
                       const struct broadcast_message_row *row)
{
    uint32_t count = 0;
    bool whole = true;

    switch (x->question.kind) {
    case BROADCAST_MESSAGE_CHANNELS:
        return list_channels(d, x, row);
    case BROADCAST_MESSAGE_CLIENT_LIST:
        redis_clients_list(d, row->text, &x->tally);
        return true;
    case BROADCAST_MESSAGE_KEY_COUNTS:
        redis_info_count_keys(d->l, get_u32(row->text.data), &x->tally);
        return true;
    case BROADCAST_MESSAGE_MONITOR_WANTED:
        redis_monitor_wanted(d, x->from != 0);
        return true;
    case BROADCAST_MESSAGE_MONITOR_LINES:
        redis_monitor_deliver(d, row->text, x->from != 0);
        return true;
    case BROADCAST_MESSAGE_READERS_LAG:
        if (d->l->shard)
            slowdown_for_reader(d->l->shard, get_u32(row->text.data),
                                node_now());
        return true;
    case BROADCAST_MESSAGE_CLIENT_END:
        count = redis_clients_end(d, row->text);
        break;
    case BROADCAST_MESSAGE_PUBLISH:
        whole = row_has_marks(row) ||
                redis_push(d, &x->delivery, row, row->name, &count);
        break;
    default:
        count = count_of(d, x->question.kind, row);
    }
    tally_count(&x->tally, x->row, count);
    return whole;
}

static bool answer_here(struct redis *d, struct delivery *delivery)
{
    struct broadcast_job *x =
        CONTAINER_OF(delivery, struct broadcast_job, delivery);
    struct reader r = x->rows;
    struct broadcast_message_row row;

    for (; broadcast_message_next(&r, &row); x->row++) {
        if (!answer_row(d, x, &row))
            return false;
        x->rows = r;
    }
    return true;
}

/* ---- returning the reply ---- */

static void run_done(struct loop *to, struct post *p)
{
    struct broadcast_job *x = CONTAINER_OF(p, struct broadcast_job, post);
    struct broadcast_message answer = tally_of(&x->tally);

    answer.silent = x->silent;
    answer.n_silent = x->n_silent;
    redis_of(to)->everywhere->asked_bytes -= cost_of(x->bytes.size);
    x->on_done(redis_of(to), &x->question, &answer, buf_slice(&x->ids));
    job_free(x);
}

static void start_waiting(struct redis *d);

static void finish_if_whole(struct redis *d, struct broadcast_job *x)
{
    struct broadcast_message others;

    if (!x->toured || x->n_awaited)
        return;
    TAILQ_REMOVE(&d->everywhere->open, x, in_open);
    d->everywhere->out_bytes -= x->bytes.size;
    others = tally_of(&x->others);
    if (!tally_merge(&x->tally, &others))
        assert(!"both answer its question");
    x->post.run = run_done;
    post_to(d->l, x->asker, &x->post);
    start_waiting(d);
}

static void run_toured(struct loop *to, struct post *p)
{
    struct broadcast_job *x = CONTAINER_OF(p, struct broadcast_job, post);

    if (x->from) {
        if (x->question.id || !x->order.mark.node) /* see send_marks() */
            (void)links_send_message(to->node, x->from, FRONTEND_REDIS,
                                     buf_slice(&x->tally), REDIS_LINK_BYTES);
        redis_of(to)->everywhere->kept_bytes -= cost_of(x->bytes.size);
        job_free(x);
        return;
    }
    x->toured = true;
    finish_if_whole(redis_of(to), x);
}

/* ---- distributing the query ---- */

static void visit_next_loop(struct redis *d, struct delivery *delivery)
{
    struct broadcast_job *x =
        CONTAINER_OF(delivery, struct broadcast_job, delivery);
    struct node *n = d->l->node;

    if (++x->next == n->n_loops)
        x->post.run = run_toured;
    post_to(d->l, &n->loops[x->next % n->n_loops], &x->post);
}

static void run_tour(struct loop *to, struct post *p)
{
    struct broadcast_job *x = CONTAINER_OF(p, struct broadcast_job, post);

    x->delivery = (struct delivery){.work = answer_here,
                                    .done = visit_next_loop,
                                    .patience = x->delivery.patience};
    x->rows = reader_of(x->question.body);
    x->row = 0;
    if (x->question.kind < BROADCAST_MESSAGE_KILL) {
        redis_deliver(redis_of(to), &x->delivery);
        return;
    }
    /* Answer queries about scripts and the server immediately, not through the
     * pub/sub delivery queue. If delayed, a kill could hit scripts or clients
     * that started later. */
    (void)answer_here(redis_of(to), &x->delivery);
    visit_next_loop(redis_of(to), &x->delivery);
}

/* Returns how long a query may wait for subscribers to read. That must lose no
 * message for other subscribers: another node waits only until this one is
 * late, and what the others send meanwhile must fit. */
static duration patience_of(const struct loop *l, const struct broadcast_job *x)
{
    const size_t others = l->shard ? shard_map(l->shard)->n_nodes - 1 : 0;

    if (!x->from)
        return MS(LOCAL_PATIENCE_MS + x->bytes.size / PATIENCE_BYTES_PER_MS);
    return MS(others * VALUE_BYTES_MAX > budget(BUDGET_PUBLISHED) * 2
                  ? 0
                  : SLOW_PEERS_ANSWER_MS / 5 * 3);
}

/* Starts passing the query through this node's event loops, one after another.
 * Call on loop 0. */
static void begin_tour(struct loop *l, struct broadcast_job *x)
{
    tally_begin(&x->tally, &x->question);
    x->delivery.patience = instant_add(node_now(), patience_of(l, x));
    x->post.run = run_tour;
    run_tour(l, &x->post);
}

static void tour_released(struct loop *l)
{
    struct holdback_item *item;

    while ((item = holdback_next(&redis_of(l)->everywhere->holdback)))
        begin_tour(l, CONTAINER_OF(item, struct broadcast_job, order));
}

/* Returns false for messages of an unreachable node, or from before this node's
 * start. */
static bool may_arrive(struct node *n, struct message_mark mark)
{
    const uint64_t up_ms = node_now().ms - n->started_ms;

    return mark.number / 1000 + up_ms >= node_wall_ms() &&
           (mark.node == n->id || links_can_send_message(n, mark.node));
}

static bool send_to(struct redis *d, uint32_t node, struct slice query)
{
    bool late = slow_peers_is_late(&d->everywhere->lateness, node);

    redis_hurry(d);
    return links_send_message(d->l->node, node, FRONTEND_REDIS, query,
                              late ? LINK_LATE_BYTES : REDIS_LINK_BYTES);
}

/* ---- commit order ----
 *
 * A node that was skipped lacks the batch's mark, for which a later batch may
 * wait. The marks of a batch that waits therefore go to all nodes. The source
 * of the awaited mark sees them too, and announces its position. */

static void read_marks(struct broadcast_job *x)
{
    struct reader r = reader_of(x->question.body);
    struct broadcast_message_row row;

    if (x->question.kind != BROADCAST_MESSAGE_PUBLISH ||
        !broadcast_message_next(&r, &row) || !row_has_marks(&row))
        return;
    x->order.mark = message_mark_get(row.text.data);
    x->order.after = message_mark_get(row.text.data + MESSAGE_MARK_BYTES);
}

static void send_marks(struct redis *d, uint32_t node,
                       const struct holdback_item *order)
{
    uint8_t marks[2 * MESSAGE_MARK_BYTES] = {0};
    const struct broadcast_message_row row = {
        .text = slice_of(marks, sizeof marks), .silent = true};
    struct buf query = {0};

    message_mark_put(marks, order->mark);
    message_mark_put(marks + MESSAGE_MARK_BYTES, order->after);
    broadcast_message_begin(&query, BROADCAST_MESSAGE_PUBLISH);
    broadcast_message_add(&query, &row);
    (void)send_to(d, node, buf_slice(&query));
    buf_release(&query);
}

/* Sends a loop's position to all nodes, if they may lack the mark `number`.
 * After each batch, call this again for marks that were not yet reached. */
static void announce(struct redis *d, uint32_t loop, uint64_t number)
{
    const struct cluster_map *map = shard_map(d->l->shard);
    struct own_marks *m = &d->everywhere->marks[loop];
    const struct holdback_item order = {{d->l->node->id, loop, m->started}};

    m->wanted = MAX_OF(m->wanted, number);
    if (m->announced >= MIN_OF(m->wanted, m->started))
        return;
    m->announced = m->started;
    for (unsigned i = 0; i < map->n_nodes; i++)
        if (map->nodes[i].id != order.mark.node)
            send_marks(d, map->nodes[i].id, &order);
}

/* Like begin_tour(), but messages wait for those of earlier commits. */
static void tour_in_order(struct loop *l, struct broadcast_job *x)
{
    const struct message_mark after = x->order.after;

    if (!x->order.mark.node) {
        begin_tour(l, x);
        return;
    }
    if (after.number && !may_arrive(l->node, after))
        x->order.after = (struct message_mark){0};
    if (after.node == l->node->id && after.shard < LOOPS_MAX && l->shard) {
        struct own_marks *m = &redis_of(l)->everywhere->marks[after.shard];
        if (!x->order.after.number) /* from before a restart */
            m->started = MAX_OF(m->started, after.number);
        announce(redis_of(l), after.shard, after.number);
    }
    holdback_add(&redis_of(l)->everywhere->holdback, &x->order);
    tour_released(l);
}

/* ---- sending ---- */

bool redis_broadcast_is_connected(struct redis *d)
{
    struct loop *l = d->l;
    struct broadcasts *e = redis_of(&l->node->loops[0])->everywhere;

    if (atomic_load(&e->connected))
        return true;
    if (l->index || !l->shard ||
        (e->connect_ticks < CONNECT_TICKS && !PLANTED(PUBLISH_BEFORE_LINKS) &&
         !links_reach_all(l->node, shard_map(l->shard))))
        return false;
    interest_connected(redis_reporter_interest(d), node_now());
    atomic_store(&e->connected, true);
    return true;
}

void redis_broadcast_steady_tick(struct redis *d)
{
    holdback_tick(&d->everywhere->holdback);
    tour_released(d->l);
    if (d->l->shard && !redis_broadcast_is_connected(d))
        d->everywhere->connect_ticks++;
    start_waiting(d);
}

/* Returns true if the query must wait for this node's reply. No query waits for
 * a node whose replies are long overdue (slow_peers.h). PUBLISH and INFO may
 * also skip a node that the failure detector suspects, unless this node is
 * about to close its connections. */
static bool awaits(struct redis *d, const struct broadcast_job *x,
                   uint32_t node, instant now)
{
    struct slow_peers *l = &d->everywhere->lateness;

    if (slow_peers_owes(l, node, x->question.id, x->asked, now))
        log_warn("messages_not_answered", "node=%u", node);
    if (slow_peers_is_late(l, node))
        return false;
    return (x->question.kind != BROADCAST_MESSAGE_PUBLISH &&
            x->question.kind != BROADCAST_MESSAGE_KEY_COUNTS) ||
           !d->l->shard || d->l->closing ||
           !detector_suspects_node(d->l->shard, node) ||
           !slow_peers_excuse(l, node, cost_of(x->bytes.size), x->asked);
}

/* Returns false if a node was sent nothing of the query. */
static bool send_to_others(struct redis *d, struct broadcast_job *x)
{
    const struct cluster_map *map = shard_map(d->l->shard);
    struct buf room = {0};
    bool all = true;

    x->awaited = xcalloc(map->n_nodes, 2 * sizeof *x->awaited);
    x->silent = x->awaited + map->n_nodes;
    for (unsigned i = 0; i < map->n_nodes; i++) {
        uint32_t node = map->nodes[i].id;
        struct slice query = buf_slice(&x->bytes);
        if (node == d->l->node->id)
            continue;
        if (!x->recipients && !map->nodes[i].lost)
            x->silent[x->n_silent++] = node;
        if (x->recipients)
            query = recipients_query(x->recipients, i, query, &room);
        if (!query.size && x->order.after.number)
            send_marks(d, node, &x->order);
        else if (!query.size)
            all = false;
        else if (send_to(d, node, query) && awaits(d, x, node, x->asked))
            x->awaited[x->n_awaited++] = node;
    }
    buf_release(&room);
    redis_hurry(d);
    return all;
}

static void send_messages(struct redis *d, struct broadcast_job *x)
{
    const struct cluster_map *map = shard_map(d->l->shard);
    const uint32_t loop = x->order.mark.shard;
    struct own_marks *m = &d->everywhere->marks[loop];
    bool unknown[NODE_COUNT_MAX];

    if (map->n_nodes > 1) {
        interest_publish(redis_reporter_interest(d), map, x->asked, unknown);
        x->recipients =
            recipients_new(&x->question, map,
                           scripts_subscribers(d->l->node->scripts), unknown);
    }
    /* A later announcement would be queued after this batch, and the batch that
     * this one waits for may need it. */
    if (x->order.after.number)
        announce(d, loop, m->started);
    m->started = MAX_OF(m->started, x->order.mark.number);
    if (send_to_others(d, x) && x->order.mark.node)
        m->announced = x->order.mark.number;
    announce(d, loop, 0);
}

static void start(struct redis *d, struct broadcast_job *x)
{
    broadcast_message_set_id(&x->bytes, ++d->everywhere->last_id);
    if (broadcast_message_decode(buf_slice(&x->bytes), &x->question) !=
        STATUS_OK)
        assert(!"a question of our own");
    tally_begin(&x->others, &x->question);
    x->asked = node_now();
    TAILQ_INSERT_TAIL(&d->everywhere->open, x, in_open);
    d->everywhere->out_bytes += x->bytes.size;
    read_marks(x);
    if (d->l->shard && x->question.kind == BROADCAST_MESSAGE_PUBLISH)
        send_messages(d, x);
    else if (d->l->shard && !x->near)
        (void)send_to_others(d, x);
    tour_in_order(d->l, x);
}

static void start_waiting(struct redis *d)
{
    struct broadcasts *e = d->everywhere;
    struct broadcast_job *x;

    if (e->starting)
        return; /* reentered by a query that finished synchronously */
    e->starting = true;
    while ((x = TAILQ_FIRST(&e->waiting)) &&
           (!e->out_bytes || e->out_bytes + x->bytes.size <= OUT_BYTES)) {
        if (x->bytes.data[0] < BROADCAST_MESSAGE_KILL && d->l->shard &&
            !redis_broadcast_is_connected(d))
            break;
        TAILQ_REMOVE(&e->waiting, x, in_open);
        start(d, x);
    }
    e->starting = false;
}

static void run_asked(struct loop *to, struct post *p)
{
    struct broadcast_job *x = CONTAINER_OF(p, struct broadcast_job, post);

    /* An INFO or CLIENT query for this node alone skips the queue, which only
     * limits the data sent to other nodes. */
    if (x->near && x->bytes.data[0] >= BROADCAST_MESSAGE_CLIENT_LIST) {
        start(redis_of(to), x);
        return;
    }
    TAILQ_INSERT_TAIL(&redis_of(to)->everywhere->waiting, x, in_open);
    start_waiting(redis_of(to));
}

void redis_broadcast_ask(struct redis *d, struct buf *question, struct buf *ids,
                         bool near, redis_broadcast_done *on_done)
{
    struct broadcast_job *x = xmalloc(sizeof *x);

    *x = (struct broadcast_job){
        .post = {.run = run_asked, .bytes = question->size},
        .bytes = *question,
        .asker = d->l,
        .ids = *ids,
        .near = near,
        .on_done = on_done};
    d->everywhere->asked_bytes += cost_of(question->size);
    *question = *ids = (struct buf){0};
    post_to(d->l, &d->l->node->loops[0], &x->post);
}

void redis_broadcast_text(struct redis_cmd *cmd,
                          enum broadcast_message_kind kind, struct slice text,
                          bool near, redis_broadcast_done *on_done)
{
    struct buf question = {0}, id = {0};

    broadcast_message_begin(&question, kind);
    broadcast_message_add(&question,
                          &(struct broadcast_message_row){.text = text});
    buf_u64(&id, redis_cmd_id(cmd));
    redis_broadcast_ask(cmd->client->door, &question, &id, near, on_done);
}

bool redis_broadcast_is_full(const struct redis *d)
{
    return d->everywhere->asked_bytes > budget(BUDGET_PUBLISHED) * 2;
}

/* ---- other nodes ---- */

static bool take_answer(struct redis *d, uint32_t node,
                        const struct broadcast_message *answer)
{
    struct broadcasts *e = d->everywhere;
    struct broadcast_job *x;

    if (slow_peers_answered(&e->lateness, node, answer->id, node_now()))
        log_info("messages_answered", "node=%u", node);
    TAILQ_FOREACH(x, &e->open, in_open)
        if (x->question.id == answer->id)
            break;
    if (!x)
        return true;
    if (x->recipients
            ? !recipients_merge(x->recipients, node, answer, &x->others)
            : !tally_merge(&x->others, answer))
        return false;
    remove_node(x->awaited, &x->n_awaited, node);
    remove_node(x->silent, &x->n_silent, node);
    finish_if_whole(d, x);
    return true;
}

bool redis_on_peer_message(struct loop *l, uint32_t node, struct slice bytes)
{
    struct broadcasts *e = redis_of(l)->everywhere;
    struct broadcast_message q;
    struct broadcast_job *x;

    if (bytes.size && bytes.data[0] == SENTINEL_REPORT_KIND)
        return redis_sentinel_on_message(redis_of(l)->sentinel, node, bytes);
    if (bytes.size && bytes.data[0] == SENTINEL_REFERRAL_KIND)
        return true;
    if (bytes.size && bytes.data[0] == INTEREST_KIND)
        return !l->shard ||
               interest_receive(redis_reporter_interest(redis_of(l)), node,
                                bytes, node_now());
    if (broadcast_message_decode(bytes, &q) != STATUS_OK)
        return false;
    if (broadcast_message_is_answer(q.kind))
        return take_answer(redis_of(l), node, &q);
    if (post_behind(l->node) ||
        e->kept_bytes + cost_of(bytes.size) > budget(BUDGET_PUBLISHED) * 2) {
        log_warn("messages_lost", "node=%u why=\"an event loop of this node is "
                 "overloaded\"", node);
        return true;
    }
    e->kept_bytes += cost_of(bytes.size);
    x = xcalloc(1, sizeof *x);
    x->post.bytes = bytes.size;
    x->from = node;
    buf_append(&x->bytes, bytes.data, bytes.size);
    x->question = q;
    x->question.body.data = x->bytes.data + BROADCAST_MESSAGE_HEADER_BYTES;
    read_marks(x);
    tour_in_order(l, x);
    return true;
}

void redis_broadcast_tick(struct redis *d)
{
    struct broadcasts *e = d->everywhere;
    struct slow_peers *l = &e->lateness;
    const struct node *n = d->l->node;
    instant now;

    if (!l->n && TAILQ_EMPTY(&e->open))
        return;
    now = node_now();
    for (unsigned i = l->n; i-- > 0;)
        if (!links_can_send_message(n, l->v[i].node))
            slow_peers_forget(l, l->v[i].node);
        else if (l->v[i].excused_bytes &&
                 slow_peers_owes(l, l->v[i].node, e->last_id, now, now))
            log_warn("messages_not_answered", "node=%u", l->v[i].node);
    for (struct broadcast_job *x = TAILQ_FIRST(&e->open), *next; x; x = next) {
        next = TAILQ_NEXT(x, in_open);
        for (unsigned i = x->n_awaited; i-- > 0;) {
            uint32_t node = x->awaited[i];
            if (!links_can_send_message(n, node) || !awaits(d, x, node, now))
                x->awaited[i] = x->awaited[--x->n_awaited];
        }
        finish_if_whole(d, x);
    }
}
