/* event.h - what happens to a shard, and what it wants done.
 *
 * A node has one shard per loop thread; group G belongs to shard G mod their
 * number. A shard talks to shards: those of other nodes, and its siblings in
 * the same node, in the same items.
 *
 * A shard is a pure function: shard_step(shard, event, effects). Everything it
 * knows of the world is in events; everything it does to the world is in
 * effects. The shell (node/shell in the daemon, the simulator in tests) turns
 * sockets, disks, clocks and threads into the one and the other into them:
 *
 *     struct shard *s = shard_new(&options, map);
 *     struct effects fx = {0};
 *     for (;;) {
 *         struct event e = what_happened(); // or TURN at shard_wake_at(s)
 *         shard_step(s, &e, &fx);
 *         for (unsigned i = 0; i < fx.n; i++)
 *             carry_out(&fx.v[i]);
 *         fx.n = 0;
 *     }
 *
 * THE CONTRACT OF ORDER
 *  1. The shell carries effects out in the order in which they were appended.
 *     Each of PERSIST, FETCH, APPLY, READ, SCAN, COPY, DUE, DIGEST, SET_ASIDE,
 *     EVALUATE, WATCH, FLUSH, LOG_READ, CHECKPOINT and INSTALL_* is answered by
 *     exactly one later event, in any order between them; the answer may be
 *     stepped while effects are being carried out.
 *  2. Two PERSISTs of one replica become durable in their order.
 *  3. SENDs to one node on one channel arrive in order or not at all (a broken
 *     connection loses the rest). What must not leave before something is
 *     durable is not emitted before.
 *  4. EVENT_TURN ends each burst of events: only there batches are submitted,
 *     ReadIndex rounds are started and frames to peers are emitted.
 *  5. Bytes that an event points to are borrowed until shard_step returns,
 *     those of an effect until it has been carried out, except where a field
 *     says otherwise.
 *
 * One thing a shard learns without an event: calls that are being applied peek
 * into their store's memory (shard_options.peek). That only saves FETCHes.
 *
 * Times: `now` is this node's monotonic clock; wall clocks are named so. */
#ifndef NODE_CORE_EVENT_H
#define NODE_CORE_EVENT_H

#include <stdint.h>

#include "node/machine/fetched.h"
#include "node/store/write_set.h"
#include "proto/base/blob.h"
#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/base/time.h"
#include "proto/map/map.h"
#include "proto/op/handover.h"
#include "proto/op/operation.h"
#include "raft/group.h"

/* Who asked: the door's connection, and its own number for the request.
 *
 * The low half of `conn` is a small number, at any time unique among the live
 * connections of all doors of this shard (it indexes an array); the high half
 * tells those apart that had it one after the other (30 bits: the highest two
 * are the core's). `tag` is the door's own: it comes back in the reply. So does
 * `at`, which is the shell's (shell/resources/meter.h). */
struct origin {
    uint64_t conn;
    uint64_t id;
    uint32_t tag;
    uint32_t at;
};

enum read_mode { READ_LINEARIZABLE = 0, READ_STALE = 1 };

/* Everything borrowed; but a reference may be taken to `memory`. The door has
 * checked it: operation_check(), and the keyspace's name; internal operations
 * never come by a door. */
struct request {
    struct origin from;
    struct slice keyspace;      /* name; empty is the default keyspace */
    struct operation operation; /* proto/op/operation.h; of OP_SCAN `value` is
                                   the whole request (proto/op/scan.h), whose
                                   key is `key`; of OP_WATCH too
                                   (proto/op/watch.h) */
    struct session session;     /* of a write; zero: none */
    instant deadline;           /* monotonic */
    struct blob *memory;        /* of a large operation: if all its slices lie
                                   here they need not be copied; or NULL */
    bool internal_keyspace;     /* the shell's own read in
                                   EVAL_STORE_KEYSPACE, which has no name */
    bool stationary;            /* its client uses this node, whichever leads */
    bool expires;               /* its client gives up at `deadline` */
};

static inline enum read_mode read_mode_of(const struct operation *o)
{
    return o->flags & OPERATION_STALE ? READ_STALE : READ_LINEARIZABLE;
}

/* What came of it, and a hint. */
struct reply {
    union {
        struct operation_reply operation;
        struct {
            OPERATION_REPLY_FIELDS /* the same ones, by their names */
        };
    };
    uint32_t hint_group;     /* with NOT_LEADER, MOVED, UNAVAILABLE */
    uint32_t hint_node;      /* 0: unknown */
    const char *detail;      /* NULL or what exactly, static text */
    bool behind;             /* a stale read's replica lags or is cut off */
};

/* The two connections to a peer. CONTROL is for what is small and urgent. */
enum channel { CHANNEL_CONTROL, CHANNEL_BULK };

/* One file of a checkpoint; names have no slash. Files may be equal only where
 * both have an identity: names say nothing (snapshot_file_same()). */
enum { SNAPSHOT_IDENTITY_BYTES = 16 };
struct snapshot_file {
    char name[64];
    uint64_t size;
    uint8_t identity[SNAPSHOT_IDENTITY_BYTES]; /* zero: it has none */
    bool here; /* its receiver has it already */
};

/* One piece of a checkpoint that its receiver asks for. */
struct snapshot_ask {
    uint32_t group;
    uint64_t replica; /* who asks */
    uint64_t index;   /* the snapshot's */
    uint64_t ask;     /* echoed */
    uint32_t file;    /* SNAPSHOT_MANIFEST: the list of files */
    uint64_t offset;
    uint32_t size_max;
};
enum {
    SNAPSHOT_MANIFEST = 0x7fffffff,
    SNAPSHOT_WITH_IDENTITIES = 1, /* the manifest's offset; 0.5.0 tests it */
};

/* What of the flushed entries stays in a log that has to become shorter. Who
 * needs what is gone gets a snapshot. */
enum log_keep {
    KEEP_TRAILING,  /* what it always keeps for slow followers */
    KEEP_SNAPSHOTS, /* only what who gets a snapshot will need */
    KEEP_NOTHING,   /* they cannot be read, or the log is about to stop */
};

/* How a damaged block of a store that still serves was found; bits. */
enum damage_found { DAMAGE_IN_CHECKPOINT = 1, DAMAGE_IN_DIGEST = 2 };

enum event_type {
    EVENT_TURN = 1,      /* the burst is over */
    EVENT_REQUEST,       /* a door decoded a request */
    EVENT_PEER_UP,       /* a channel to a node works */
    EVENT_PEER_DOWN,
    EVENT_PEER_TRIED,    /* an attempt to connect to a node has failed, and it
                            has not said that we were removed (rejoin.h) */
    EVENT_PEER_FULL,     /* much waits to be sent to a node, or no longer; told
                            again while no more waits than then */
    EVENT_PEER_FRAME,    /* a frame of items from a node */
    EVENT_PERSISTED,     /* a replica's persists up to `seq` are durable */
    EVENT_FETCHED,       /* answers FETCH */
    EVENT_APPLIED,       /* answers APPLY */
    EVENT_READ,          /* answers READ */
    EVENT_SCANNED,       /* answers SCAN */
    EVENT_COPIED,        /* answers COPY */
    EVENT_DUE,           /* answers DUE */
    EVENT_DIGEST,        /* answers DIGEST */
    EVENT_EVALUATED,     /* answers EVALUATE */
    EVENT_SET_ASIDE,     /* answers SET_ASIDE */
    EVENT_WATCH_TAKEN,   /* answers WATCH: there is room for more */
    EVENT_WATCH_CANCEL,  /* a client wants no more of a watch, or has gone */
    EVENT_FLUSHED,       /* answers FLUSH */
    EVENT_LOG_READ,      /* answers LOG_READ */
    EVENT_CHECKPOINT,    /* answers CHECKPOINT */
    EVENT_INSTALL,       /* answers INSTALL_* */
    EVENT_MAP,           /* the cluster map was made durable or loaded */
    EVENT_FLUSH_WANTED,  /* a store's memory or the log's length asks for it */
    EVENT_DISK,          /* how the disk is doing, at least every 100 ms */
    EVENT_STOP,          /* hand leaderships over, then flush */
    EVENT_REFUSED,       /* our data directory is an older copy (lineage.h),
                            or the node was removed or declared lost:
                            no replica may take part any more */
    EVENT_INSPECT,       /* an operator wants stores to be read through */
    EVENT_ADDRESS_CONFIRMED, /* our addresses may enter the map: discovery.h */
};

struct event {
    enum event_type type;
    instant now;
    uint64_t wall_ms;        /* this node's wall clock; of TURN */
    union {
        const struct request *request;
        struct {
            uint32_t node;
            enum channel channel;
            unsigned shards; /* of PEER_UP: how many that node has; 0: one */
            uint64_t number; /* of this connection; never used again */
            unsigned shard;  /* of PEER_FULL and this node's own id: which */
            bool full;       /* of PEER_FULL, of the bulk channel */
            uint8_t value_steps_max; /* of PEER_UP: see shard_options */
            unsigned level;  /* of PEER_UP: hello_level() */
            instant since;   /* of PEER_TRIED: when the attempt began */
        } peer;
        struct {
            uint32_t node;  /* this node's own id: a sibling shard */
            unsigned shard; /* whose it is */
            struct slice items;
        } frame;
        struct {
            uint32_t group;
            uint64_t seq;
        } persisted;
        struct {
            uint32_t group;
            enum status status; /* STALLED: ask again; so of all reads */
            const struct fetched *records; /* per key, in FETCH's order */
        } fetched;
        struct {
            uint32_t group;
            enum status status; /* OK; ask again: STALLED, DISK_FULL;
                                   CORRUPT, IO_ERROR */
        } applied;
        struct {
            uint64_t token;
            enum status status; /* OK, NOT_FOUND, IO_ERROR; CANCELLED: who
                                   asked has gone */
            struct slice record; /* the stored data record; of one that is
                                    larger than READ wants its beginning */
            size_t size;         /* ... and that of the whole one; 0: it is */
            /* Of a look: `record` is its answer, `size` as in call/lookups.h,
             * `status` as of shard_look() and read_call_run(), or IO_ERROR. */
            uint64_t asked, next; /* of a piece of it: cursors
                                     (proto/call/pieces.h) */
        } read;
        struct {
            uint64_t token;
        } watch_taken;
        struct {
            struct origin from;
            bool whole; /* the connection has gone: all its watches */
        } watch_cancel;
        struct {
            uint64_t token;
            enum status status; /* OK, MOVED, or as of scan_run_begin();
                                   CORRUPT, WRONG_VERSION, IO_ERROR; of a backup
                                   also NOT_FOUND, BUSY */
            struct slice page;  /* proto/op/scan.h, backup.h */
            uint64_t first_end_ms; /* as in struct scan_run; 0: unknown */
        } scanned;
        struct {
            uint64_t token;
            enum status status; /* OK, or as of copy_run(), move_cleanup_run();
                                   IO_ERROR */
            struct slice bytes; /* the page; the value of an OP_DISCARD */
            struct slice next;  /* of waste: where to go on; empty: that was
                                   all */
        } copied;
        struct {
            uint32_t group;
            enum status status;
            struct slice keys; /* n times: u32 size, a key of the index */
            const uint64_t *held; /* of each: its record's deadline in the same
                                     view; 0: none, or no record;
                                     SWEEP_UNKNOWN (expiry.h) */
            unsigned n;
            struct slice next; /* the key behind them; empty: none */
        } due;
        struct {
            struct script_run *script_run; /* EVALUATE's, with its result */
        } evaluated;
        struct {
            uint32_t group;
        } set_aside;
        struct {
            bool removed; /* or declared lost; else: an older copy */
        } refused;
        struct {
            const uint32_t *groups; /* any, also those of other shards */
            unsigned n;
        } inspect;
        struct {
            uint32_t group;
            enum status status;    /* OK, CORRUPT, IO_ERROR */
            uint64_t records, sum; /* node/machine/digest.h */
            struct slice next;
        } digest;
        struct {
            uint32_t group;
            enum status status;
            uint64_t index; /* the flushed group record's applied index, also
                               if this flush failed; 0: unknown */
            uint64_t bytes; /* of the store by now; 0: unknown */
        } flushed;
        struct {
            uint32_t group;
            uint64_t token;
            const struct group_entry *entries; /* with payloads */
            unsigned n;                        /* 0: cannot be read */
        } log_read;
        struct {
            uint32_t group;
            uint64_t token;
            enum status status;
            uint64_t index, term, members_index;
            struct slice members;
            const struct snapshot_file *files;
            unsigned n_files;
            bool halted; /* it has failed, as will all until the store is opened
                            anew */
            bool served; /* no answer, but later: a piece is CORRUPT, or cannot
                            be verified by itself (WRONG_VERSION) */
        } checkpoint;
        struct {
            uint32_t group;
            uint64_t token;
            enum status status;
            unsigned file;   /* of CHUNK: which one was written */
            uint64_t offset;
            const bool *here; /* of BEGIN: which files are there already */
            struct slice slots, map; /* of COMMIT: the new store's records */
            const struct write_set *kept; /* the same: see replica_restore */
            uint64_t clock_ms;
        } install;
        struct {
            const struct cluster_map *map; /* copied */
        } map;
        struct {
            uint32_t group;
            bool pinned; /* it is about the log, not about memory: */
            uint64_t index; /* ... about this entry, which has to go */
            enum log_keep keep;
            bool unreadable; /* however often it was tried */
            bool deletes;    /* so that a compaction can free their space */
        } flush_wanted;
        struct {
            duration write_age;  /* the oldest wal write not durable yet */
            uint32_t sync_us;    /* the last small sync; 0: none yet */
            duration sync_age;   /* the small sync that is in flight */
            duration loop_cpu;   /* used by this loop since the last one; the
                                    first also counts the main loop */
            bool nearly_full;    /* refuse what adds data */
            bool short_of_space; /* soon it will: copy nothing more here */
            bool log_full;       /* refuse deletes, too: the log's last space
                                    is for votes */
            uint64_t free_bytes; /* that may still be filled; 0: unknown */
            uint64_t history_bytes; /* `history-mib`; 0: unknown */
            uint64_t spare_bytes;   /* until `nearly_full` */
            bool no_replicas;    /* too few files may be open for one more */
            uint16_t pressure;   /* on the stores: store/rocks/pressure.h */
        } disk;
    };
};

enum effect_type {
    EFFECT_PERSIST_VOTE = 1,
    EFFECT_PERSIST_TRUNCATE,
    EFFECT_PERSIST_ENTRIES,
    EFFECT_RELEASE,      /* entries below `index` are not needed any more */
    EFFECT_SEND,
    EFFECT_BREAK,        /* end the connections with a node: it is broken */
    EFFECT_FETCH,
    EFFECT_APPLY,
    EFFECT_READ,
    EFFECT_SCAN,         /* make a page (scan_run.h) of the state as of now; or
                            answer a question of a backup
                            (proto/backup/backup.h) */
    EFFECT_VIEW_PIN,     /* keep the state as of now, as `scan.view` */
    EFFECT_VIEW_SCAN,    /* make a page of that state */
    EFFECT_VIEW_UNPIN,   /* release it; a page that has begun is finished */
    EFFECT_COPY,         /* make a page of what a move copies (copy_run.h), or
                            look for its waste (move_cleanup.h) or for keys to
                            evict (eviction.h), in the state as of now */
    EFFECT_DUE,          /* look into the index of deadlines */
    EFFECT_DIGEST,       /* digest records of the store as of now: no APPLY
                            behind it may be in it */
    EFFECT_EVALUATE,     /* run scripts on the state as of now */
    EFFECT_PUBLISH,      /* the messages of a script that was executed */
    EFFECT_SET_ASIDE,    /* this replica's data differs from its group's: at a
                            later start it is `broken` */
    EFFECT_NOTE_DAMAGE,  /* keep `damage` for a later start, as
                            replica_restore.damage; no answer */
    EFFECT_WATCH,        /* a part for a watch; its REPLY comes when it ends */
    EFFECT_REPLY,
    EFFECT_FLUSH,
    EFFECT_LOG_READ,
    EFFECT_CHECKPOINT,
    EFFECT_CHECKPOINT_DROP,
    EFFECT_INSTALL_BEGIN,  /* make an install directory, with the files that an
                              earlier one had in it */
    EFFECT_INSTALL_CHUNK,  /* write bytes of one of its files; several may be
                              under way, and come in any order */
    EFFECT_INSTALL_COMMIT, /* sync, check, switch over, RESET the log;
                              none comes while an APPLY is under way */
    EFFECT_SERVE_CHUNK,    /* read a checkpoint's bytes and send them */
    EFFECT_MAP_SAVE,       /* make a newer map durable, answer EVENT_MAP */
    EFFECT_REWRITE,        /* the log keeps old entries of this replica that
                              are flushed: write them again at its end */
    EFFECT_RESTART,        /* start this replica again from what is on disk,
                              once its persists are: shard_replica_restart() */
    EFFECT_STOPPED,        /* nothing is led here any more */
    EFFECT_DROPPED,        /* answers shard_replica_drop(): no more of this
                              group comes, until a replica is added again */
    EFFECT_ACCESS_SAVE,    /* shard_access() is a younger one: make it durable,
                              and let the doors go by it */
};

struct effect {
    enum effect_type type;
    uint32_t group;
    union {
        struct {
            uint64_t seq, term, vote;
        } persist_vote;
        struct {
            uint64_t seq, from;
        } persist_truncate;
        struct {
            uint64_t seq, first;
            unsigned n;
            const struct group *raft; /* read through group_entry_at(), as
                                         its GROUP_PERSIST_ENTRIES says */
        } persist_entries;
        struct {
            uint64_t index;
        } release;
        struct {
            uint64_t replica;
            unsigned found; /* enum damage_found */
        } damage;
        struct {
            bool reopen; /* close its store and open it anew first; it may lose
                            what was not flushed */
        } restart;
        struct {
            uint32_t node;  /* this node's own id: a sibling shard */
            unsigned shard;
            enum channel channel;
            uint64_t number; /* of the connection it is meant for: PEER_UP's;
                                it must not leave by a later one */
            struct slice items;
        } send;
        struct {
            uint32_t node;
            uint64_t number[2]; /* by channel; later ones stay */
        } cut;
        struct {
            const struct slice *keys; /* these two: valid until FETCHED */
            const uint32_t *want;     /* per key: fetch_wanted() */
            unsigned n;
            size_t bytes_max; /* of what is wanted over all answers; what
                                 exceeds it is cut: see struct fetched */
            bool some;        /* ... or, with this, is not read at all */
        } fetch;
        struct {
            const struct write_set *set; /* valid until EVENT_APPLIED */
        } apply;
        struct {
            uint64_t token;
            struct slice key; /* store key, valid until EVENT_READ */
            size_t want;      /* so many first bytes will do; 0: all */
            struct origin from; /* who will get the value: it may be read
                                   later, when there is room for it */
            bool look;        /* instead of a key: run shard_look() of the
                                 token on the state as of then */
            uint32_t keyspace; /* of a look, whose operation is in `key` */
            uint64_t view;     /* read that of an EFFECT_VIEW_PIN, or answer
                                  COMPACTED if it is gone; 0: the store */
        } read;
        struct {
            uint64_t token;
            uint32_t keyspace;
            struct slice request; /* proto/op/scan.h, or of a backup; until
                                     EVENT_SCANNED */
            bool backup;
            bool archive;         /* `request` is an archive_request */
            uint64_t gone_ms;     /* what has a deadline up to here has expired,
                                     whatever clock the state has */
            uint64_t due_ms;      /* request/overdue.h */
            uint64_t view;        /* only of EFFECT_VIEW_*; unique in a shard */
        } scan;
        struct {
            uint64_t token;
            bool events;        /* `at` is a struct event_query; else: */
            bool evict;         /* `at` is a struct eviction_query; else: */
            bool waste;         /* look for that, */
            uint64_t move;      /* ... of this move (0: dead trees); else: */
            uint32_t pass, bytes; /* as struct copy_request */
            struct slice at;    /* where it goes on; until EVENT_COPIED */
        } copy;
        struct {
            struct slice from; /* a key of the index: begin there */
            uint64_t until;    /* give lines with a deadline up to this, ... */
            unsigned max;      /* ... at most so many ... */
            size_t bytes_max;  /* ... until they have so many bytes */
            bool keep;         /* their records will have to be fetched, too:
                                  better from memory */
            bool lines_only;   /* read no records, and give no `held` */
        } due;
        struct {
            struct slice from; /* a store key, or empty; until EVENT_DIGEST */
            size_t bytes_max;
        } digest;
        struct {
            /* script_run.h; the shell's until its event */
            struct script_run *script_run;
        } evaluate;
        struct {
            uint32_t keyspace;
            struct slice messages; /* as in struct script_task */
            /* This shard's position after them, and another shard's messages
             * that must be delivered first. Either may be zeroed. */
            struct message_mark mark, after;
        } publish;
        struct {
            uint64_t token;
            struct origin to;
            struct slice part; /* proto/op/watch.h; until EVENT_WATCH_TAKEN */
        } watch;
        struct {
            struct origin to;
            enum op op;
            struct reply reply;
        } reply;
        struct {
            uint64_t token, from;
            unsigned n;
        } log_read;
        struct {
            uint64_t token;
            bool as_it_is; /* else it is read through first, and is CORRUPT if
                              a block is damaged */
        } checkpoint;
        struct {
            uint64_t token;
            uint64_t index, term;
            unsigned file;
            uint64_t offset;
            struct slice bytes;
            const struct snapshot_file *files; /* of BEGIN, until its answer:
                                                  all that will come */
            unsigned n_files;
        } install;
        struct {
            uint64_t token; /* the checkpoint's */
            uint32_t node;  /* send it a SNAPSHOT_CHUNK item, bulk channel */
            unsigned shard;
            struct snapshot_ask ask;
            bool verify;    /* a damaged piece is reported, and not sent */
        } serve;
        struct {
            struct cluster_map *map; /* borrowed until carried out ... */
            bool give;               /* ... or the shell's to free */
        } map_save;
    };
};

/* A reusable vector; zero-initialised is empty. */
struct effects {
    struct effect *v;
    unsigned n, cap;
};

/* Append an empty effect; the pointer is valid until the next one. */
struct effect *effects_add(struct effects *fx, enum effect_type type,
                           uint32_t group);
void effects_release(struct effects *fx);

#endif
