/* node.h - the daemon's shell: carries shards' effects out, makes their events.
 *
 * A node has one or more LOOPS: a thread with a libuv loop, one shard, that
 * shard's stores, a door (loop.h). The MAIN loop has the log, the connections
 * to other nodes, the data directory, signals. With one shard it is loop 0;
 * with several, it is one more loop, without a shard or frontends
 * (main_loop.h). Loops share nothing that changes; they post each other letters
 * (post.h).
 *
 * Other threads: one disk thread that writes and syncs the log; libuv's worker
 * pool for whatever may wait for the disk (reads that miss the cache,
 * checkpoints, segment files); RocksDB's own.
 *
 * The headers of this folder are for node/shell, node/front and node/main.c
 * only; the shell itself includes nothing of node/front. Functions that take a
 * struct loop run on its thread, those that take a struct node on the main
 * loop's, unless they say otherwise. This header comes with loop.h, and with
 * what a log needs: disk.h, walfiles.h. */
#ifndef NODE_SHELL_NODE_H
#define NODE_SHELL_NODE_H

#include <stdatomic.h>
#include <uv.h>

#include "node/core/replica/journal.h"
#include "node/core/replica/term_table.h"
#include "node/core/shard.h"
#include "node/shell/datadir/datadir.h"
#include "node/shell/loop.h"
#include "node/shell/resources/openfiles.h"
#include "node/shell/resources/slow_log.h"
#include "node/shell/resources/usage.h"
#include "node/shell/security/certificates.h"
#include "node/shell/snapshot/rate_limit.h"
#include "node/shell/wal/disk.h"
#include "node/shell/wal/walfiles.h"
#include "proto/auth/access.h"
#include "rpc/net/address.h"

struct conn_set;
struct credential_watch;
struct disk;
struct links;
struct redis_cursors;
struct relief;
struct replicas;
struct scripts;
struct password_worker;
struct store_env;

enum { CLIENTS_MAX = 10000 };

enum { DISK_RESERVE_MIB_DEFAULT = 256 };

/* What becomes of a data directory that other nodes have refused as an older
 * copy (node/core/peer/lineage.h). */
enum refused_data {
    REFUSED_DATA_STAYS,      /* out, until somebody decides */
    REFUSED_DATA_CATCHES_UP, /* it takes no part in elections until a leader has
                                brought it everything */
    REFUSED_DATA_LOSES,      /* it votes at once: what only it had acknowledged
                                since the copy was made is lost */
};

struct node_options {
    char data[4000];
    struct address client_listen, peer_listen;
    char client_advertise[ADDRESS_MAX + 1], peer_advertise[ADDRESS_MAX + 1];
    struct address redis_listen;  /* no host: no Redis door */
    char redis_advertise[ADDRESS_MAX + 1];
    bool redis_standalone;        /* the ordinary port looks like one server */
    bool redis_ordered;           /* its pipelines keep their order */
    bool redis_keeps_mode;        /* the data directory sets redis_standalone */
    bool redis_loading;           /* it reports outages as LOADING */
    struct address redis_cluster_listen; /* no host: no cluster port */
    char redis_cluster_advertise[ADDRESS_MAX + 1];
    bool redis_cluster_redirect;  /* that port may send MOVED */
    uint16_t redis_replica_port;  /* as in struct map_node */
    bool redis_replica_optional;  /* it is not set, so it may be in use */
    struct address redis_sentinel_listen; /* no host: no Sentinel port */
    char redis_sentinel_advertise[ADDRESS_MAX + 1];
    char redis_sentinel_names[4000]; /* at least one; with commas */
    bool redis_sentinel_open;     /* that port needs no login */
    bool redis_sentinel_spread;   /* masters depend on the client's address */
    struct address http_listen;   /* no host: no HTTP door */
    char http_names[1024];        /* that requests may name as Host: in small
                                     letters, with commas */
    bool http_api, http_console;
    bool metrics_open;            /* to everybody, not only to loopback */
    struct certificates_options security;
    char admin_socket[108];       /* a path; "": none */
    int64_t slow_us;              /* the slow log's threshold; negative: off */
    bool slow_keys;               /* it keeps arguments */
    bool script_threads_only;     /* no script runs on a loop */
    bool unsafe_disk;
    enum refused_data refused_data;
    struct skipped_entry skipped[SKIPPED_ENTRIES_MAX];
    const struct frontend *const *doors; /* how clients come in */
    unsigned n_doors;
    unsigned threads;             /* loops; 0: 1 */
    uint32_t segment_bytes;       /* of the log; 0: 64 MiB */
    uint32_t segment_fill_bytes;  /* walfiles.h; 0: all of a segment */
    uint64_t memory_bytes;        /* memory_share.h; 0: as usual */
    uint64_t cache_bytes;         /* block cache; 0: its share of it */
    uint32_t compaction_threads;  /* 0: one for each loop */
    uint64_t compaction_rate;     /* bytes per second; 0: no limit */
    unsigned conns_max;           /* of clients; 0: CLIENTS_MAX */
    unsigned election_ms;         /* 0: 500 */
    uint8_t value_steps;          /* see shard_options */
    uint64_t disk_reserve_bytes;  /* free space below which sets are refused */
    uint64_t disk_quota_bytes;    /* of the data directory; 0: the disk's */
    uint64_t history_bytes;       /* 0: a tenth of the disk or quota */
    char join[4000];              /* members to ask while it is blank; "": it
                                     waits for cluster init or an invitation */
    char founders[4000];          /* they form the cluster; "": cluster init */
    uint32_t initial_groups;      /* 0: two per founder */
    uint32_t initial_replicas;    /* 0: min(3, founders) */
    char initial_admin_password_file[CERTIFICATES_PATH_SIZE]; /* "": none */
    char requirepass[ACCESS_PASSWORD_MAX + 4];     /* "": none */
    char requirepass_file[CERTIFICATES_PATH_SIZE]; /* main.c reads it */
    const char *secret_config; /* the settings file, if it has requirepass */
    bool auto_replace;            /* when blank, replace the member that has
                                     this node's name */
    char zone[ZONE_NAME_MAX + 1]; /* of a node that joins ... */
    uint32_t weight;              /* ... too; 0: the usual one */
    uint64_t snapshot_rate;       /* bytes a second, to and from other nodes;
                                     0: no limit */
};

struct node {
    struct node_options o;
    struct datadir dir;
    _Atomic uint32_t id;          /* 0 before cluster init */
    uint64_t started_ms;

    struct loop *loops;           /* the array does not move */
    unsigned n_loops;             /* those with a shard */
    unsigned main_index;          /* 0 or n_loops: the last of `loops` */
    struct rendezvous *rendezvous; /* main_loop.c */
    atomic_bool stopping;
    struct redis_cursors *redis_cursors; /* front/redis/commands/cursor.c */
    atomic_uint redis_blocked;    /* clients; front/redis/commands/block.c */
    atomic_bool redis_has_workers; /* a blocking command has been used */
    struct store_env *env;        /* of all stores; any thread */
    struct password_worker *secrets;      /* hashes passwords; any thread */
    struct scripts *scripts;      /* runs them; any thread */
    struct slow_log slow_log;     /* any thread */
    struct credential_watch *credentials; /* any thread */
    struct term_table terms;      /* any thread */
    uint64_t files_limit;         /* of the process */
    struct openfiles files;       /* changed before loop_begin() only */

    /* Loop 0's. */
    bool users_unsaved;    /* the users in memory are newer than the file */
    bool logins_marked;    /* the file `logins` exists (users.h) */
    bool logins_recorded;  /* this process has seen the cluster require them */
    uint64_t access_epoch; /* of the map */
    unsigned access_level; /* the feature level of the same map */
    bool users_modern;     /* the document cannot have old rules; see users.h */
    char requirepass_hash[ACCESS_HASH_MAX + 1]; /* constant once loops run */
    /* ignored_settings.c: a bit for each that it has logged; time served. */
    unsigned ignored_settings, member_ticks;

    /* The main loop's. */
    struct journal journal;
    struct wal_options wal_options;
    struct disk *disk;
    struct links *links;
    struct relief *relief;
    struct replicas *replicas;
    struct damaged_data *relics;
    struct conn_set *peer_conns;
    struct certificates *security; /* NULL: no TLS. Made before any thread */
    bool exposed;              /* plaintext_check.h */
    uv_signal_t sigterm, sigint, sighup;
    unsigned stopped_loops;
    bool disk_low;
    bool disk_short;         /* no room for background copies */
    bool disk_near;          /* to it: looked at with each tick */
    bool disk_by_quota;      /* which leaves less than the disk has */
    size_t transaction_bytes_max;
    bool map_unsaved;        /* the map in memory is younger than the file */
    uint64_t disk_free;      /* bytes; 0: nobody has looked yet */
    uint64_t history_bytes;  /* the limit in force; set with `disk_free` */
    uint64_t disk_needs;     /* of them for flushes and compactions; 0: there is
                              * enough */
    struct usage usage;
    struct recent_syncs recent_syncs;
    bool doubts_asked;       /* doubt.c: a question is on its way */
    struct bootstrap *bootstrap; /* NULL: no founders, or it is a member */
    struct joining *joining; /* join.c; NULL: it does not */
    char expected_by[ADDRESS_MAX + 8]; /* it is blank, and has heard from this
                                member of a running cluster; "": it has not */
    unsigned meetings;       /* join_probe.c: under way */

    struct rate_limit sending, receiving; /* snapshots; any thread */

    atomic_uint owing; /* loops that clients still wait for: stop_node() */
    atomic_bool hurry; /* somebody waits for workers: they shall not rest */
};

/* Any thread. */
static inline struct loop *main_loop(const struct node *n)
{
    return &n->loops[n->main_index];
}

/* Open everything and serve until stopped; the exit code. Errors on stderr. */
int node_run(const struct node_options *o);
/* Hand over, answer, flush, end with exit code 0; as SIGTERM. Only once. */
void node_stop(struct node *n);
/* A shard has handed over its leaderships. */
void node_loop_stopped(struct node *n);
/* So many stores are about to be opened: give everybody his part of the
 * files. Then the doors have to be told. */
void node_divide_files(struct node *n, unsigned stores);
/* Can the doors have fewer clients than the options say, or than is usual? Then
 * say why, ... */
bool node_has_fewer_clients(const struct node *n, char *text, size_t size);
/* ... in the log, when the files are divided for good. */
void node_tell_limits(const struct node *n);
/* datadir_seal(), on the main loop. The process ends if that fails. */
void node_seal(struct node *n, unsigned level);
/* Make a newer map durable and give it to all shards. Copies. */
void node_save_map(struct node *n, const struct cluster_map *map);

#endif
