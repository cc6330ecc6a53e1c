/* redis.h - the Redis door from inside: connections, commands under way.
 *
 * A client's commands are answered strictly in their order, although the shard
 * answers out of order: each command that has to ask the shard is a struct
 * redis_cmd in its client's queue. The first in the queue writes its reply
 * straight into the connection's output; one that is done before its turn keeps
 * its reply until then. cmd.h has its states.
 *
 * ORDER. The shard keeps a connection's writes in order, and a read behind the
 * writes before it. What is left to the door:
 *   - a write waits while a read of one of its keys is under way (several
 *     keys are known by 64 buckets), or the read could see it;
 *   - a GET right behind a plain SET of its key need not read: string.c;
 *   - a command over the whole keyspace waits for all before it, and all behind
 *     wait for it; so does one of more keys than are asked for at once;
 *   - what was certainly not executed (no leader, a limit) is asked again for
 *     some time, in the order of commands, but not if a later command with one
 *     of its keys was executed meanwhile; of one whose answer is lost that is
 *     found out first; retry.c, retry_order.c;
 *   - no later write runs before a refused one: pipeline/chain.h;
 *   - what may have been executed is asked again too, and is executed once all
 *     the same: every write has a session; dedup.c.
 *   - commands for the coordinator and others wait for each other: across.h;
 *   - a read that is sent again takes later ones along: reread.h.
 * A command that has to wait stays unparsed in the connection's input.
 * Commands that would often wait go as a batch, and an ordered connection keeps
 * the order of all keys: pipeline/pipeline.h.
 *
 * BOUNDS per client: CMDS_MAX commands and KEEP_BYTES of their arguments under
 * way; above, nothing is read from it, unless it does not take its replies:
 * then AHEAD_MAX, as it may have to send everything before it reads. For all
 * clients of a loop: pipeline/memory_wait.h. Unsent replies: backpressure.h for
 * one client, admission.h for all together.
 *
 * WAITING. A refused command is retried for 5 s. Once one has failed that way,
 * the commands behind it have waited as long, and get only one attempt.
 *
 * For node/front/redis/ only. */
#ifndef NODE_FRONT_REDIS_REDIS_H
#define NODE_FRONT_REDIS_REDIS_H

#include <sys/queue.h>

#include "node/core/peer/reach.h"
#include "node/front/authorize.h"
#include "node/front/backpressure.h"
#include "node/front/doors.h"
#include "node/front/redis/admin/gateway.h"
#include "node/front/redis/cmd.h"
#include "node/front/redis/commands/admission.h"
#include "node/front/redis/commands/command.h"
#include "node/front/redis/database.h"
#include "node/front/redis/keys.h"
#include "node/front/redis/pipeline/chain.h"
#include "node/front/redis/pipeline/memory_wait.h"
#include "node/front/redis/pipeline/pipeline.h"
#include "node/front/redis/pubsub/channels.h"
#include "node/front/redis/pubsub/deliveries.h"
#include "node/front/redis/retry_order.h"
#include "node/front/redis/stats/stats.h"
#include "node/shell/node.h"
#include "proto/base/rng.h"
#include "proto/given_up.h"
#include "proto/identity.h"
#include "proto/op/operation.h"
#include "rpc/conn.h"
#include "rpc/text/resp.h"

struct acl_job;
struct redis_block;
struct redis_multi;

enum {
    REDIS_NAME_MAX = 4096,  /* of CLIENT SETNAME, SETINFO */
    REDIS_DATABASES = 16,
    REDIS_TICKS = 10,       /* of the loop, in a second */
};

/* Where a client has connected: listen.h. The first two have replica ports,
 * whose listeners follow those of all three. */
enum redis_port {
    REDIS_PORT_ORDINARY, REDIS_PORT_CLUSTER, REDIS_PORT_SENTINEL, REDIS_PORTS
};
enum { REDIS_LISTENERS = REDIS_PORTS + 2 };

/* ---- clients ---- */

TAILQ_HEAD(redis_cmds, redis_cmd);

/* What the next command waits for. */
enum redis_stall {
    REDIS_STALL_NONE,
    REDIS_STALL_ROOM,    /* fewer or smaller commands under way */
    REDIS_STALL_EMPTY,   /* none under way */
    REDIS_STALL_BUCKETS, /* no reads under way in some buckets */
    REDIS_STALL_TURN,    /* others have had theirs: redis_yield() */
    REDIS_STALL_TICK,    /* the next tick: pipeline/order.c */
    REDIS_STALL_MEMORY,  /* its turn in pipeline/memory_wait.h */
};

enum {
    REDIS_CMDS_MAX = 1024,         /* under way, of a client */
    REDIS_KEEP_BYTES = 4 << 20,    /* of their arguments */
    REDIS_AHEAD_MAX = 128 << 20,   /* read of one that takes no replies */
    REDIS_LARGE_BYTES = 240 << 10, /* goes in parts
                                      (node/core/request/large_write.c) */
    REDIS_GIVE_UP_MS = 10000,      /* then its outcome is unknown */
    REDIS_GIVE_UP_ACROSS_MS = 60000,
};

/* An EFFECT_READ whose client has no room for the value. */
struct redis_held {
    STAILQ_ENTRY(redis_held) next;
    struct effect effect;
};

/* What has come of the login in the command that is to run next. */
struct redis_login {
    bool decided;
    enum status status;
    const char *why;
};

struct redis_client {
    struct redis *door;
    struct conn *conn;      /* NULL: the place is free */
    uint32_t place, generation;
    uint32_t next_free;     /* index + 1 */
    struct resp_parser parser;
    struct login_context pass;
    struct redis_login login;
    struct {
        uint64_t looked;    /* `ends` of the last EVALSHA whose source was */
        enum status found;  /* OK: the shelf has answered */
    } script;

    uint64_t id;            /* on this node: redis_client_id() */
    enum redis_port port;
    bool replica;           /* it has come to the replica port of `port` */
    bool over_http;
    struct redis_gateway_options gateway; /* if so */
    unsigned protocol;      /* 2 or 3 */
    unsigned database;
    uint64_t since_ms;
    char *name, *lib_name, *lib_version; /* NULL: none */

    /* Of the bytes it has sent, as a count: done with, read so far, and where
     * the command ends that is being begun. */
    uint64_t taken, seen, ends;
    uint64_t burst_at;      /* `taken` when its input was last empty */
    uint64_t commands;      /* taken from its input so far */
    struct redis_arrival arrivals[2]; /* of input that waits; older first */

    struct redis_cmds cmds; /* oldest first */
    unsigned count;         /* of them */
    unsigned reads;         /* of them: reads not done */
    size_t kept;            /* bytes of their arguments */
    size_t early;           /* bytes of replies before their turn */
    size_t usual;           /* size of values it was sent lately */
    unsigned telling;       /* writes not done whose replies may be large */
    size_t told;            /* size of the replies of such lately */
    bool in_doubt;          /* one to be asked again waits for those behind */
    unsigned fetching;      /* reads on workers */
    STAILQ_HEAD(, redis_held) held; /* reads there is no room for now */
    TAILQ_ENTRY(redis_client) in_holding; /* while `held` is not empty */
    struct room_taking taking;
    bool slows_writes;      /* at its last key event, it read but lagged */
    struct room_ending silence;
    struct admission_client admission;
    struct redis_pipeline pipeline;
    struct write_chains chains;
    bool resumes;           /* they have room for its held writes */
    instant short_since;    /* of its wait for the loop's memory, or 0 */
    struct redis_memory_waiter memory;
    instant progress;       /* its commands last waited only for load */
    uint16_t reading[64];   /* reads under way, by bucket */
    bool alone;             /* one under way wants to be alone */
    bool rerouted;          /* one has changed its route: across.h */
    bool may_flush_all;     /* one may run FLUSHALL, so SELECT must wait */
    struct redis_multi *multi; /* NULL: it has not used one; multi.h */
    struct redis_block *block; /* its command may block: block.h; or NULL */
    bool polls;             /* its last blocking command has timed out */
    struct tracker *tracker; /* NULL: it does not track; tracking.h */
    struct subscriber subscriber; /* pubsub_private.h, as are these two: */
    struct buf pushes;      /* that wait for the end of an EXEC */
    bool listens_soon;      /* paused until notifications are ready */
    bool muted;             /* CLIENT REPLY OFF; */
    uint8_t skips;          /* SKIP: so many commands, the one at hand too */
    bool capa_redirect;     /* CLIENT CAPA */
    struct redis_redirects *redirects; /* pipeline/redirect.h; or NULL */
    unsigned heard;         /* loop->ticks when it last said something */
    struct {                /* for CONFIG SET timeout: backpressure.c */
        uint64_t bytes;     /* received and sent, at the last look */
        uint64_t seconds;   /* looks since they changed */
    } idle;
    const struct redis_command *last; /* NULL: nothing yet */
    unsigned retrying;
    struct redis_keys again; /* of writes to be asked again: how many */
    uint64_t retried;       /* door->round when it was looked at last */
    uint8_t stalled;        /* enum redis_stall */
    uint64_t stalled_for;   /* ... these buckets */
    bool ending;            /* nothing more is taken; close when all is said */
    bool garbled;           /* ... since it does not speak the protocol */
    char farewell[160];     /* ... and this, if it is not empty */
    instant in_vain;        /* a command was given up; 0: none */
};

static inline bool redis_is_muted(const struct redis_client *c)
{
    return c->muted || c->skips;
}

/* Returns true if the current command arrived before the error of a write. */
static inline bool redis_order_is_broken(const struct redis_client *c)
{
    return c->taken < c->pipeline.refuse_until;
}

/* ---- the door ---- */

TAILQ_HEAD(redis_retrying, redis_cmd);

/* By whom writes are sent, by group. */
struct redis_senders {
    struct identity **v;    /* NULL: nothing was sent there yet */
    uint32_t n;
};

/* A void that is under way: void.c. */
struct redis_void {
    unsigned database;
    struct given_up *of;    /* NULL: the place is free */
    struct request_id id;
};
enum { REDIS_VOIDS_MAX = 256 };

/* Whose answer it is that comes to the door: of a command, or ... */
enum redis_tag {
    REDIS_TAG_VOID = 1,
    REDIS_TAG_DATABASE,
    REDIS_TAG_ACL,
    REDIS_TAG_NOTIFY,
    REDIS_TAG_DEEDS, REDIS_TAG_TRACKING,
    REDIS_TAG_DOWNLOAD,
    REDIS_TAG_NOBODY,
    REDIS_TAG_AWAIT = 256, /* and the number of its key */
};

/* A database whose keyspace is being made, or could not be. */
struct redis_database {
    bool asked;
    enum status refused;    /* why, at that time; OK: it was not */
    enum status told;       /* in the log, last */
    instant at;
    char user[ACCESS_NAME_MAX + 1], from[LOGIN_FROM_SIZE]; /* who asked last */
    bool audited;           /* that is in the audit log */
    instant audited_at;     /* the last time that one was; 0: never */
};

struct redis {
    struct loop *l;
    struct listener *listeners[REDIS_LISTENERS]; /* NULL: it is off */
    struct redis_client **clients;
    uint32_t n_clients, cap_clients, free_client; /* index + 1 */
    unsigned open;
    unsigned clients_max;   /* of all loops' */
    uint64_t accepted, boot;

    struct redis_cmd **cmds;
    uint32_t n_cmds, cap_cmds;
    struct redis_cmds free_cmds;
    unsigned n_free;
    struct redis_retrying retrying;
    struct redis_senders senders;
    struct given_ups given_ups[REDIS_DATABASES];
    struct named_given_ups *named_given_ups; /* of other keyspaces: void.c */
    struct redis_void voids[REDIS_VOIDS_MAX];
    struct redis_database databases[REDIS_DATABASES];
    LIST_HEAD(, acl_job) acl_jobs;
    struct channels channels; /* pubsub_private.h, as are these five: */
    struct deliveries deliveries;
    struct publishing *publishing;
    struct reporter *reporter;
    struct broadcasts *everywhere;
    struct notifier *notifier;
    LIST_HEAD(, notify_job) notify_jobs;
    TAILQ_HEAD(, redis_block) blocks; /* that have something to do: block.h */
    unsigned blocked;
    struct pool *pool;      /* coat/library.h; NULL before first use */
    struct followers *followers; /* coat/changes.c; likewise */
    struct reach reach;     /* feed/stranded.h */
    struct redis_shares *shares; /* admin/share.h; NULL before first use */
    struct tracking *tracking; /* NULL: no client has tracked yet */
    struct sentinel *sentinel; /* NULL: there is no Redis port */
    TAILQ_HEAD(, redis_pieces) pieces; /* whose next one waits: pieces.h */
    bool yielded;           /* some client waits for the turn */
    bool awaits_tick;       /* ... or for the tick */
    struct redis_memory memory;
    bool resumes;           /* ... or has `resumes` set */
    unsigned hurry;         /* turns that are wanted at once */
    uint64_t round;         /* of asking again */
    size_t looked;          /* at so many keys in this round */
    uint64_t seed;          /* of hashes of keys */
    instant stopping;       /* since when the node stops; 0: it does not */
    instant last_ran, stale_input_until; /* commands/abandoned.h */
    instant last_primary;   /* role.h; 0: never */
    bool has_served;        /* role.h */
    bool was_primary;       /* ... or demoting, at the last tick */
    uv_timer_t retry;
    TAILQ_HEAD(, redis_client) holding;
    struct admission admission;
    size_t early, kept;     /* of all clients */
    size_t gathered;        /* of all commands */
    size_t queued;          /* for transactions, of all clients */
    struct buf words, value; /* of the call that is being made: call.h */
    struct rng rng;         /* of RANDOMKEY and of calls */
    struct buf sink;        /* replies that nobody will read */
    struct redis_stats stats;
};

static inline struct redis *redis_of(const struct loop *l)
{
    return l->frontends[FRONTEND_REDIS];
}

/* There is something to do for the turn, or for the one behind it if this is
 * inside of one. */
static inline void redis_hurry(struct redis *d)
{
    d->hurry = 2;
}

/* As struct frontend has them: results.c, backpressure.c. */
void redis_reply(struct loop *l, const struct effect *e);
bool redis_hold_read(struct loop *l, const struct effect *e);
void redis_reading(struct loop *l, struct origin from, bool begins);
void redis_turn(struct loop *l);
bool redis_wants_turn(const struct loop *l);
void redis_tick(struct loop *l);

/* ---- redis.c; false: the client is stalled, and nothing was done ---- */

/* Make a client of a connection. */
struct redis_client *redis_accept(struct redis *d, struct stream *stream,
                                  enum redis_port port);
bool redis_run(struct redis_client *c, const struct redis_args *a);
/* Write something when its turn comes; `now` gets no arguments. */
bool redis_say(struct redis_client *c, redis_now *now);
bool redis_say_error(struct redis_client *c, const char *text);
/* Answers a command with an error instead of running it. */
bool redis_refuse(struct redis_client *c, const struct redis_command *what,
                  const struct redis_args *a, const char *text);
void redis_stall(struct redis_client *c, enum redis_stall why);
/* Stall it until the next turn; and as for any command, for as long as its
 * connection has too much to send. */
void redis_yield(struct redis_client *c);
/* The last words to a client whose input is dropped, as it alone (`one`) or all
 * together have sent too much. Static. */
const char *redis_overfull_error(const struct redis_client *c, bool one);

/* ---- pipeline/launch.c; false: likewise ---- */

struct redis_plan {
    uint64_t buckets; /* of its keys */
    bool alone, crosses;
    bool logged;      /* it goes through the log, even if it only reads */
};
struct redis_plan redis_plan_of(const struct redis_client *c,
                                const struct redis_command *what,
                                const struct redis_args *a);
/* Begin a command that asks the shard. */
bool redis_launch(struct redis_client *c, const struct redis_command *what,
                  const struct redis_args *a, struct redis_plan plan);
uint64_t redis_bucket(struct slice key);

/* ---- cmd.c: commands under way ---- */

/* Take one; NULL when there are too many on this loop. Zeroed but for its
 * buffers; last in the client's queue. */
struct redis_cmd *redis_cmd_new(struct redis_client *c,
                                const struct redis_command *what);
/* It reads: a write to its buckets waits until it is done. */
void redis_count_read(struct redis_cmd *cmd);
/* It holds so many bytes until it is done. */
void redis_count_kept(struct redis_cmd *cmd, size_t bytes);
/* The client has gone: forget all of its commands. */
void redis_cmds_drop(struct redis_client *c);
/* A client that is stalled may go on. */
void redis_resume(struct redis_client *c);
/* Take nothing more of it; when all is answered say `text`, an error or NULL,
 * and close. */
void redis_farewell(struct redis_client *c, const char *text);
/* Is it time for that? */
void redis_part(struct redis_client *c);
/* It does not take its replies. */
void redis_cut_off(struct redis_client *c);

/* Its number, for whoever answers later. */
uint64_t redis_cmd_id(const struct redis_cmd *cmd);
/* Of an origin's id; NULL: it has gone. */
struct redis_cmd *redis_cmd_of(struct redis *d, uint64_t id);

uint32_t redis_part_in(uint64_t id);

/* Does this operation of it have a session? */
bool redis_is_write(const struct redis_cmd *cmd, enum op op);
/* What part `part` stands for. */
void redis_part_operation(struct redis_cmd *cmd, uint32_t part,
                          struct operation *o);
/* Ask the shard. May answer at once: `cmd` may be gone on return. */
void redis_submit(struct redis_cmd *cmd, uint32_t part,
                  const struct operation *o);
/* Ask for the parts that it is time for; end the command behind the last. */
void redis_issue(struct redis_cmd *cmd);
void redis_part_answered(struct redis_cmd *cmd, uint32_t part);
/* All are answered: now none has been asked for. */
void redis_parts_anew(struct redis_cmd *cmd);

/* ---- retry.c: what is asked again ---- */

/* The shard's answer to a part. `cmd` may be gone on return. */
void redis_result(struct redis_cmd *cmd, uint32_t part,
                  const struct operation_reply *r);
bool redis_was_not_executed(enum status st);
/* What the client is told of this answer. `w` NULL: it is no write. */
enum status redis_outcome(const struct redis_write *w,
                          const struct operation_reply *r);
/* May this answer be another one the next time? */
bool redis_is_worth_it(const struct redis_write *w,
                       const struct operation_reply *r);
/* Its time begins now. */
void redis_cmd_begins(struct redis_cmd *cmd);
/* When an attempt is over that goes out now; `own`: to a group that is led by
 * this node. */
instant redis_attempt_ends(const struct redis_cmd *cmd,
                           const struct operation *o, bool own, instant now);
/* None of its parts is out: begin with them when others are asked again. */
void redis_issue_later(struct redis_cmd *cmd);
void redis_on_retry(uv_timer_t *t);
void redis_retry_turn(struct redis *d);
/* Send now what this client has to send again, as far as it may. */
void redis_retry_client(struct redis_client *c);
/* What commands waited for is there. */
void redis_retry_soon(struct redis *d);

/* ---- void.c ---- */

/* Has the database writes whose outcome is unknown? */
bool redis_has_given_up(struct redis *d, unsigned database);
void redis_given_ups_release(struct redis *d);

/* ---- for commands: cmd.c ---- */

/* The error reply for a status, "ERR ..." and so on, appended.
 *
 * Clients of Redis Cluster send a command again when its error begins with
 * CLUSTERDOWN or TRYAGAIN (some also with LOADING, READONLY, MASTERDOWN,
 * NOREPLICAS, or "ERR max number of clients"). So these two are only said of
 * what was certainly not executed and may be executed now; whatever may have
 * changed something is UNKNOWN, which nobody repeats. */
void redis_status_error(struct buf *out, enum status why);
/* The same of a whole command: `cmd->effect` and `complaint` count, as do
 * reply/outage.h and redis_order_failed(). */
void redis_command_error(const struct redis_cmd *cmd, struct buf *out,
                         enum status why);
void redis_error(struct buf *out, const char *text);
/* "ERR wrong number of arguments for 'get' command" */
void redis_arity_error(struct buf *out, const char *name);
void redis_unknown_command(struct buf *out, const struct redis_args *a);

/* End a command that has just begun with an error. */
void redis_fail(struct redis_cmd *cmd, const char *text);
/* Where its reply goes; then redis_end(). Nothing else may be done between. */
struct buf *redis_begin(struct redis_cmd *cmd);
void redis_end(struct redis_cmd *cmd);

/* Ask for cmd->op and let `answer` reply. Its slices are copied, unless the
 * caller has put them into cmd->large. */
void redis_go(struct redis_cmd *cmd, redis_answer *answer);
/* Copies those slices, after cmd->op has been replaced. */
void redis_keep_operation(struct redis_cmd *cmd);
/* Keep all arguments; redis_kept_arg() gives them. */
void redis_keep(struct redis_cmd *cmd, const struct redis_args *a);
struct slice redis_kept_arg(const struct redis_cmd *cmd, uint32_t i);
/* Argument `to` becomes what argument `from` is. */
void redis_kept_move(struct redis_cmd *cmd, uint32_t to, uint32_t from);
/* Ask for n_parts parts. */
void redis_go_parts(struct redis_cmd *cmd, uint32_t n_parts,
                    redis_part_of *part_of, redis_gather *gather,
                    redis_joined *joined);

/* ---- auth.c: who may ---- */

extern const char redis_no_permission[]; /* for a key */
extern const char redis_needs_upgrade[];

/* The client has just come. */
void redis_pass_begin(struct redis_client *c);
/* Its user's name; "default" if it needs none. */
struct slice redis_user(const struct redis_client *c);
/* Its database, as proto/auth/rights.h wants it. */
uint64_t redis_keyspace_id(const struct redis_client *c);
/* The last word to a stranger whose next command is so large, or who takes no
 * replies; NULL: all is well. */
const char *redis_stranger_fault(const struct redis_client *c, size_t bytes,
                                 uint32_t words);
/* The error for a command that it may not run, maybe in `text`; or NULL. */
const char *redis_refusal(struct redis_client *c,
                          const struct redis_command *what,
                          const struct redis_args *a, char *text, size_t size);
/* Before a command that is answered at once; false: the client is paused, and
 * the command comes again. */
bool redis_login_first(struct redis_client *c, const struct redis_command *what,
                       const struct redis_args *a);
/* In that command: was its login right? Else an error has been written. */
bool redis_logged_in(struct redis_client *c, struct buf *out);

/* ---- acl_change.c ---- */

void redis_acl_answered(struct redis *d, const struct effect *e);
/* Every 100 ms, and when rights have changed. */
void redis_acl_tick(struct loop *l);

/* ---- stopping.c ---- */

/* The node stops, from now on; repeating changes nothing. */
void redis_stops(struct redis *d);
/* It has for so long that nothing new is begun. */
bool redis_refuses(const struct redis *d);
/* It stops, but still keeps idle connections open. */
bool redis_lingers(const struct redis *d);
/* If it stops: end the connections of those who have all answers. */
void redis_take_leave(struct redis *d);

/* ---- string.c: a GET right behind a SET ---- */

/* Does the SET before this command, which is about to ask, tell its answer? */
bool redis_may_follow(const struct redis_cmd *cmd);
/* `cmd` ends so: whoever follows it is answered, or has to read. */
void redis_tell_follower(struct redis_cmd *cmd, enum status st);

#endif
