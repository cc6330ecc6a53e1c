/* engine.h - the inside of a client: what its files share.
 *
 * link.c       connections to nodes: sending, receiving, up and down
 * handshake.c  identifies the node behind a connection, and logs in
 * fallback.c   routes around advertised addresses that do not work
 * failover.c   notices silent nodes, and follows new leaders
 * nearest.c    chooses the replica for a stale read
 * map_fetch.c  asks for the cluster map, keeps the nodes' peers up to date
 * engine.c     where a request goes next, and how it ends
 * across.c     which requests go to the coordinator
 * once.c       writes with their caller's ID
 * settle.c     what was given up is decided before a later write goes out
 * fail_fast.c  ends what nobody is left to answer
 * leave.c      groups need not remember a client that has ended
 * sleep.c      an idle client skips ticks
 * outcome/     tells nodes how requests ended, for their metrics
 * primary/     follows the primary when clusters change roles
 * timing/      keeps a late loop or a user's limits from failing requests
 * client.c     the public functions
 *
 * Callbacks of the caller run only from loop callbacks, at points where no list
 * is being walked. */
#ifndef CLIENT_ENGINE_ENGINE_H
#define CLIENT_ENGINE_ENGINE_H

#include <stdatomic.h>
#include <sys/queue.h>
#include <uv.h>

#include "client/engine/failover.h"
#include "client/engine/login/cert_reload.h"
#include "client/engine/login/login.h"
#include "client/engine/nearest.h"
#include "client/engine/primary/primary.h"
#include "client/engine/request.h"
#include "client/engine/routes.h"
#include "client/engine/timing/catch_up.h"
#include "client/engine/timing/pacer.h"
#include "client/options.h"
#include "proto/base/crc.h"
#include "proto/base/rng.h"
#include "proto/codec/codec.h"
#include "proto/given_up.h"
#include "proto/identity.h"
#include "proto/op/guard.h"
#include "rpc/calls.h"
#include "rpc/dialer.h"

/* Of one group each: what a program watches is not a request that it waits for,
 * and has a limit of its own. */
enum { CLIENT_WATCHES_MAX = 1 << 20 };
enum { CLIENT_REPEATED = 256, CLIENT_TICK_MS = 10 };
/* How long others are preferred after a failure, in ms. */
enum { SUSPECT_FAILED = 500, SUSPECT_LOST = 200, SUSPECT_SILENT = 1000 };

/* What has moved on a connection since it came up, as links_check() saw it. */
struct link_progress {
    uint64_t delivered, received; /* bytes, at the last look */
    instant drained_at; /* a backlog of ours had become smaller */
    instant large_at;   /* a large frame was arriving */
    instant answered;   /* when the youngest request was sent that has a reply,
                           or the beginning of one */
};

/* One connection to a node, number `index` of those to it. */
struct link {
    struct coat_client *client;
    struct peer *peer;
    struct dialer *dialer;
    bool up;             /* ... and logged in */
    bool shut_out;       /* its last login was wrong */
    bool sent_previous;  /* that login used login.previous */
    bool heard;          /* a frame since it came up */
    bool reports;        /* REPORT_ERRORS was sent */
    instant busy_until;  /* it has recently replied BUSY: reporter.c */
    instant hurried_at;  /* when its pause was cut short */
    enum status refused; /* the node refused the whole connection */
    uint8_t cluster[ID_BYTES]; /* whose it has said to be, or 0 */
    uint32_t node;       /* ... and which node, or 0 */
    bool identifying;    /* nothing else is sent until it has said so */
    instant failing_since; /* it has served nothing since; 0: it has */
    uint64_t probed_ns;    /* when its timed probe was sent, or 0: nearest.h */
    struct link_progress progress;
    struct request_list queue; /* wait for it to be up, or to drain */
    struct request_list sent;  /* by time of sending */
};

/* A node, by its client address. */
struct peer {
    struct peer *next;
    char text[ADDRESS_MAX + 1]; /* "host:port" */
    struct address address;
    bool endpoint;         /* the caller named it */
    bool in_map;
    instant suspect_until; /* others are tried first until then */
    struct liveness liveness;
    struct proximity proximity;
    uint64_t failed; /* which failure of the client's was its last one, since
                        it was heard of; 0: none */
    bool stranger;   /* ... because it is no node of Coatcheck */
    uint64_t shut_out; /* which failure was its last refusal of the login */
    bool in_vain;    /* asked for the map in this round */
    bool mapless;    /* ... and it has a cluster, but no map to give */
    bool ours;       /* a node of our cluster has answered here */
    bool unreachable; /* since a connection failed, none has come up */
    uint32_t node;   /* the id of the node that answered last, or 0 */
    bool left;       /* it was in the map, and is no more */
    bool foreign;    /* its last map was another cluster's */
    /* NULL: not opened. Behind the options' connections_per_node are those that
     * only carry watches. */
    struct link **links;
    unsigned n_links;
    struct dial_queue line; /* of their handshakes */
};

/* The questions for the map since one was given or denied, or one of our nodes
 * first gave another cluster's. */
struct map_round {
    bool blank;       /* a node has said that it has no cluster ... */
    instant blank_at; /* ... first at this time */
    bool closed;      /* ... or may have none, and does not serve us ... */
    char why[128];    /* ... for this reason */
    bool outdated;    /* ... or its cluster is too old for this library */
    bool other;       /* one of ours has given another cluster's map ... */
    uint64_t since;   /* ... first behind this failure of the client's */
};

/* Before the first map is used: do all endpoints belong to its cluster? */
struct first_map {
    struct cluster_map *map; /* owned; NULL: none yet, or decided */
    instant seen_at;
    char from[ADDRESS_MAX + 1];
};

struct map_fetch {
    struct first_map first;
    struct map_round round;
    bool wanted;
    struct request *pending; /* asked, not answered */
    instant next_at;         /* not before */
    unsigned in_a_row;       /* fetches without a pause */
    struct peer *turn;       /* asked last */
    uint64_t asked_tick;
    unsigned hedges;         /* questions abandoned since the last answer */
};

/* Why nobody would give us a map, the last time that it was so. */
struct denial {
    uint64_t failure; /* its number among the client's; 0: never */
    enum status status;
    char text[COAT_ERROR_MAX];
};

struct sleep {
    uint64_t until;   /* the tick that the timer is set to; 0: awake */
    uint64_t limit;   /* the first tick with work other than a probe */
    uint64_t skipped; /* ticks since the last one that ran */
    instant tick_at;  /* when the current tick began */
};

struct coat_client {
    uv_loop_t *loop;
    LIST_ENTRY(coat_client) in_loop; /* zero unless it has a coat_loop */
    struct settings settings;
    struct login login;
    struct conn_set *set;
    struct stream *(*open)(void *user); /* embedded.h; NULL: it dials */
    void *open_user;
    void (*on_served)(void *user, uint32_t group, duration took); /* likewise */
    instant extended_until; /* embedded_client_extend() */
    struct once once;       /* embedded_client_once(); zero: none */
    bool is_repeated;       /* embedded_reply_is_repeated() */
    struct tls_hub *tls; /* NULL: plain */
    struct tls_renewal renewal;
    struct rng rng;
    unsigned forks; /* when it was made */

    struct routes routes;
    unsigned home; /* all keys of our keyspace are in this slot + 1; 0: each has
                      its own */
    struct map_fetch map_fetch;
    struct failover failover;
    struct primary_search primary;
    struct peer *peers;
    bool peers_leaving; /* some are not in the map, but not idle yet */
    struct peer **node_peers; /* by node index of the map */
    uint64_t failures;        /* tries to reach a node that came to nothing */

    struct calls calls; /* all requests, by id and deadline */
    struct order order;
    struct request_pool pool;
    struct identities identities;
    struct given_ups given_ups;
    struct buf void_payload; /* of settle_void_of(), once_claim_of() */
    struct request_list ready, unrouted, parked, delayed;
    struct request_list readers; /* PARKED, too: reads behind a write */
    uint64_t turns;       /* requests sent */
    uint64_t repeated[CLIENT_REPEATED]; /* by hash of the key: the last turn in
                             which a write was sent that had been refused */
    unsigned outstanding; /* the caller's, but for watches */
    size_t bytes;         /* their payloads */
    unsigned watches;     /* of one group each */
    unsigned commands;    /* of stream/command.h; they count in `bytes` */
    struct coat_counters counters;
    char trouble[COAT_ERROR_MAX]; /* the last failure to reach a node */
    struct denial denial;
    const char *why;              /* ... the last submission was refused */
    const char *split;            /* see coat_split_reason() */
    /* Set while batch/atomic_batch.h submits a request: it has reserved room
     * for it, and, for a write, its place in the order of each key. */
    bool is_admitted, has_turn;

    bool drops_views; /* some releases of views may still be unsent */
    struct flow *flows, *flows_at; /* scans and watches; flow.h */
    uv_idle_t resume;              /* see flow_resume() */

    uv_timer_t tick;
    bool ticking;
    struct buf unsent_reports; /* of struct client_report */
    bool reported; /* a request's end was reported since the last tick */
    uint64_t ticks;
    struct sleep sleep;
    struct catch_up catch_up;
    struct pacer pacer;
    instant submitted_at;  /* see engine_read_clock() */
    uint64_t away_ms;      /* in all, that its loop did not run: session.c */
    atomic_bool cancelled; /* coat_session_cancel() */
    bool closing;
    coat_on_close *on_close;
    void *on_close_user;
};

/* How a request ended or was refused; borrows. */
struct outcome {
    enum status status;
    struct slice value;
    uint64_t version;
    struct hint hint;
    struct slice detail;
    bool has_value;
    uint64_t argument, expire_at, clock;
    bool repeated;
};

static inline instant engine_now(const struct coat_client *c)
{
    uint64_t cached = uv_now(c->loop);

    return (instant){MAX_OF(cached, c->submitted_at.ms)};
}

/* Call this before starting a timeout for the application: its loop may not
 * have run for a long time. uv_update_time() would change the loop's own time,
 * which lets a slow repeating timer starve I/O in libuv before 1.45. */
static inline void engine_read_clock(struct coat_client *c)
{
    c->submitted_at.ms = uv_hrtime() / 1000000;
}

/* A clock that stands while a session's caller does something else. */
static inline instant engine_active_now(const struct coat_client *c)
{
    return (instant){engine_now(c).ms - c->away_ms};
}

/* How long the client has been at work since this tick. */
static inline uint64_t engine_ms_since(const struct coat_client *c,
                                       uint64_t tick)
{
    return (c->ticks - tick) * CLIENT_TICK_MS;
}

/* Is this tick, or one that was just skipped, a multiple of `period`? */
static inline bool engine_every(const struct coat_client *c, unsigned period)
{
    return c->ticks % period <= c->sleep.skipped;
}

/* The first multiple of `period` after `tick`. */
static inline uint64_t engine_next_multiple(uint64_t tick, unsigned period)
{
    return tick - tick % period + period;
}

/* Returns true if a call need not show its keys at one moment. */
static inline bool engine_is_per_key(const struct coat_client *c,
                                     enum coat_consistency asked, bool reads)
{
    if (asked == COAT_DEFAULT)
        return c->settings.per_key ||
               (reads && c->settings.consistency == CONSISTENCY_STALE);
    return asked == COAT_PER_KEY || (reads && asked == COAT_STALE);
}

/* A key's place in the order. Requests that have their turn add the top bit. */
static inline uint32_t engine_key_hash(unsigned lane, struct slice key)
{
    return crc32c(lane, key.data, key.size) & INT32_MAX;
}

/* Where it goes. Scans and watches know it themselves. */
static inline uint16_t engine_slot(const struct coat_client *c,
                                   const struct request *r)
{
    bool by_key = r->op != REQUEST_SCAN && r->op != REQUEST_WATCH;

    return c->home && by_key ? (uint16_t)(c->home - 1) : r->slot;
}

/* ---- engine.c ---- */

/* Find the way for a request that is READY or nowhere yet. May complete it only
 * if it was sent before. */
void engine_dispatch(struct coat_client *c, struct request *r);
/* Where `r` would go now, and the id of its leader (0: unknown). Both need a
 * map. */
struct peer *engine_choose_peer(struct coat_client *c, const struct request *r);
uint32_t engine_leader_of(const struct coat_client *c, const struct request *r);
/* The index in the map of the group to which `r` goes. */
unsigned engine_group_of(const struct coat_client *c, const struct request *r);
/* Gives `r` a new ID, which replies to its earlier attempts do not have. */
void engine_ignore_replies(struct coat_client *c, struct request *r);
/* Sets when `r` ends, after a change in request_is_awaited(). */
void engine_review_deadline(struct coat_client *c, const struct request *r);
/* Stop waiting for the reply to the SENT request `r`, and make it READY. */
void engine_resend(struct coat_client *c, struct request *r);
bool engine_may_resend(const struct coat_client *c, const struct request *r);
/* Dispatch all that are ready. Only from loop callbacks. */
void engine_run(struct coat_client *c);
typedef bool engine_reaction(struct coat_client *c, struct request *r,
                             const struct outcome *o);
/* A reply of a node to the request `id`; unknown ids are ignored. */
void engine_reply(struct coat_client *c, struct link *l, uint64_t id,
                  const struct outcome *o);
/* The connection that `r` was sent on is gone. */
void engine_lost(struct coat_client *c, struct request *r, struct slice why);
/* Complete `r`: out of every table, then the callback. */
void engine_finish(struct coat_client *c, struct request *r,
                   const struct outcome *o);
/* A request that was not sent goes its way again a little later. */
void engine_delay(struct coat_client *c, struct request *r);
/* The same, with growing pauses, as its node does not serve us: `o` is what it
 * ends with if no other one does. Only from loop callbacks. */
void engine_put_off(struct coat_client *c, struct request *r,
                    const struct outcome *o);
void engine_ready(struct coat_client *c, struct request *r);
/* Others of its key may have waited for what just happened to the write `r`. */
void engine_wake_key(struct coat_client *c, const struct request *r);
/* Returns the identity that a write has, or would get now. */
struct identity *engine_identity(struct coat_client *c,
                                 const struct request *r);
/* Return `chained` and `after` for the session of a request's next attempt. */
bool engine_is_chained(const struct request *r);
uint64_t engine_after(const struct request *r);
/* Have the tick run while there is something to do. */
void engine_wake(struct coat_client *c);
void engine_on_tick(uv_timer_t *timer);

/* May this request, which is not on its way, go out on `l` now, for what was
 * submitted before it, and for whose node that is? False: it waits somewhere
 * else and comes back by itself. */
bool engine_may_send(struct coat_client *c, struct request *r,
                     const struct link *l);

/* ---- fallback.c; nodes and groups are indexes into the map ---- */

/* Is this an advertised address that was tried, and has never worked? */
static inline bool peer_is_hidden(const struct peer *p)
{
    return p->unreachable && !p->ours && !p->endpoint;
}

/* The peer that leads to this node, or may; NULL: none does. */
struct peer *fallback_peer_of(const struct coat_client *c, unsigned node);
/* The best peer for a request that these nodes can serve, the best one first.
 * `turn` selects among peers that would forward it. */
struct peer *fallback_choose(struct coat_client *c, const uint16_t *nodes,
                             unsigned n, unsigned turn);
/* Does a watch of this group need a relay to reach the leader? */
bool fallback_needs_relay(struct coat_client *c, unsigned group);
/* Connect to this peer in the background, if nothing does yet. */
void fallback_dial(struct coat_client *c, struct peer *p);
/* Should connections to this peer, which is not in the map, stay open? */
bool fallback_keeps(const struct coat_client *c, const struct peer *p);
/* A request on `l` was answered with this status, or met with silence. */
void fallback_note(struct link *l, enum status status);
void fallback_tick(struct coat_client *c);
/* Its next tick with work in an idle client, or UINT64_MAX. */
uint64_t fallback_next_tick(const struct coat_client *c);

/* ---- handshake.c ---- */

void handshake_begin(struct link *l, struct conn *conn);
/* False: this frame is not part of the handshake. */
bool handshake_take(struct link *l, const struct frame_header *header,
                    struct slice payload);
/* Has it said that it belongs to another cluster than our map? */
bool link_is_foreign(const struct link *l);

/* ---- settle.c ---- */

/* The write `r` ends without anybody knowing what became of it. */
void settle_gave_up(struct coat_client *c, const struct request *r);
/* Is there something to settle before the write `r` may go? Then it is asked
 * for, and `r` waits for that. */
bool settle_first(struct coat_client *c, struct request *r);
/* A REQUEST_VOID ended. */
void settle_ended(struct coat_client *c, struct request *r,
                  const struct outcome *o);
/* Decodes the payload of a write that has a session. */
struct operate_request settle_decoded(const struct request *r);
/* What is sent in the place of the write `r`, which has been stamped, when its
 * order wants a void. Borrowed until the next call. */
struct slice settle_void_of(struct coat_client *c, const struct request *r);
/* Returns true, and starts `r` over, if its void was executed instead. */
engine_reaction settle_void_won;
/* Then `r`, which has come back, is as if it had been refused, and has no id.
 * `o` is what ended the id that it had; NULL: each try was refused. */
void settle_renew(struct coat_client *c, struct request *r,
                  const struct outcome *o);
/* Does this answer to `r` deny its void, and is there a modest one? Then that
 * is sent from now on. */
engine_reaction settle_void_denied;
/* So much is unsettled that no more writes are taken. */
bool settle_is_full(const struct coat_client *c);
/* Now and then: forget what is settled, make room. */
void settle_tick(struct coat_client *c);
/* Its next tick with work, or UINT64_MAX. */
uint64_t settle_next_tick(const struct coat_client *c);

/* ---- fail_fast.c ---- */

/* A try to reach `p` came to nothing. Ends the requests that nobody is left to
 * answer. Only from loop callbacks. */
void reach_failed(struct coat_client *c, struct peer *p, bool stranger);
/* Has every node that is known failed since failure number `since`, and is that
 * reason enough not to wait any longer? */
bool reach_is_hopeless(const struct coat_client *c, uint64_t since);
/* Is there another server, or a certificate that is refused, at every node, as
 * found since failure number `since`? */
bool reach_is_refused(const struct coat_client *c, uint64_t since);
/* Have two nodes refused the login since failure number `since`, or the only
 * one? */
bool reach_is_shut_out(const struct coat_client *c, uint64_t since);

/* ---- sleep.c ---- */

/* Sleep if the client is idle. Call at the end of a tick. */
void sleep_begin(struct coat_client *c);

/* The following do nothing while the client is awake. */

/* Bring the tick count up to date. */
void sleep_count_ticks(struct coat_client *c);
/* A node was heard from, so its next probe is due later. */
void sleep_extend(struct coat_client *c);
/* Run every tick again, starting with the next one. */
void sleep_end(struct coat_client *c);

/* ---- leave.c ---- */

/* The client ends: tell the groups that know it, as far as they can be reached
 * at once. Nobody waits for that. */
void leave_groups(struct coat_client *c);
/* Sends an OPERATE to the slot's leader, if it is connected, while the client
 * closes. */
bool leave_send(const struct coat_client *c, uint16_t slot,
                struct slice payload);

/* ---- client.c ---- */

/* How often this process has come out of a fork. */
unsigned client_forks(void);
/* Start counting them, unless that has been done. */
void client_count_forks(void);
/* The loop has not run for so long: that counts against no request. */
void client_was_away(struct coat_client *c, duration time);
/* End the caller's requests, but for watches. Not from a callback. */
void client_cancel(struct coat_client *c);

/* ---- link.c ---- */

/* The peer at this address, made if need be; NULL for an unreadable one. */
struct peer *peer_at(struct coat_client *c, const char *text);
void peer_suspect(struct coat_client *c, struct peer *p, uint64_t ms);
bool peer_is_suspect(const struct coat_client *c, const struct peer *p);
/* A connection of it that is up, or NULL. */
struct link *peer_up_link(const struct peer *p);
/* Connection number `index`, opened if need be; n_links makes one more. */
struct link *peer_link(struct coat_client *c, struct peer *p, unsigned index);
/* The one for another watch: number `index`, or if that has as many as a node
 * serves on one connection, one that is there for watches. */
struct link *peer_watch_link(struct coat_client *c, struct peer *p,
                             unsigned index);
/* Begin to connect unless it does already. */
void link_start(struct link *l);
/* Send `r` now or when the connection is up and has room. */
void link_submit(struct link *l, struct request *r);
/* Send the requests that wait for it. */
void link_flush(struct link *l);
/* Tell the node that no more is wanted of this watch. */
void link_cancel(struct link *l, uint64_t id);
/* Stop connections to a peer without work. */
void peer_rest(struct peer *p);
/* What may be repeated, and has met with silence for too long, goes elsewhere.
 */
void links_check(struct coat_client *c);
/* The last time that bytes moved behind which may stand what the node owed the
 * sent request `r` by the time `due`. */
instant link_moved_at(const struct request *r, instant due);
/* How long the sent request `r` has waited, beyond what its size explains. */
duration link_waited(const struct request *r, instant now);
/* Has a large transfer made progress since `too_old`? */
bool link_is_moving(const struct link *l, instant too_old);
/* Free the peer and its connections; no request is on them any more. */
void peer_free(struct peer *p);

/* ---- map_fetch.c ---- */

void map_fetch_want(struct coat_client *c);
/* The same; the node that would answer is gone: ask the next one at once. */
void map_fetch_hurry(struct coat_client *c);
/* Ask a responsive node who leads, unless one was asked within `interval`. */
void map_fetch_poll(struct coat_client *c, duration interval);
void map_fetch_tick(struct coat_client *c);
/* This connection came up. */
void map_fetch_up(struct coat_client *c, struct link *l);
/* The answer to a map request; `l` is whose. */
void map_fetch_reply(struct coat_client *c, struct link *l, uint64_t id,
                     struct slice payload);
/* Free the peers that are not in the map any more, if they are idle. */
void peers_let_go(struct coat_client *c);
/* There will be no answer. */
void map_fetch_failed(struct coat_client *c, const struct outcome *o);
/* `p` does not serve us (UNAUTHENTICATED), maybe only because it is blank. That
 * is believed when no other node gives a map. */
void map_fetch_turned_away(struct coat_client *c, struct peer *p,
                           const struct outcome *o);
/* Nobody will give us one, for this reason: who waits for it is told. */
void map_fetch_denied(struct coat_client *c, const struct outcome *o);
/* The same, because the cluster is too old for this library. */
void map_fetch_outdated(struct coat_client *c);
/* Was that so since failure number `since`? Then c->denial says why. What was
 * before may have been mended. */
bool map_fetch_is_denied(const struct coat_client *c, uint64_t since);
/* From now on all goes to the keyspace of this name ("": the default one).
 * Nothing may be outstanding. */
void map_fetch_keyspace(struct coat_client *c, const char *name);
/* Takes `map`, and moves the client and its requests to that cluster. */
void map_fetch_adopt(struct coat_client *c, struct cluster_map *map);
/* Takes a map that was got elsewhere. True: it is a younger one of our cluster,
 * and the client goes by it. Not from a callback. */
bool map_fetch_offer(struct coat_client *c, struct cluster_map *map);

#endif
