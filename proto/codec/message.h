/* message.h - the messages of client.proto as plain C structs.
 *
 * Byte strings are slices. A decoded message borrows from the frame it was
 * decoded from (and, where its decoder takes one, from an arena); it owns
 * nothing. Texts are slices without a NUL. proto/codec/codec.h is their
 * codec. */
#ifndef PROTO_CODEC_MESSAGE_H
#define PROTO_CODEC_MESSAGE_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/op/operation.h"
#include "proto/slot_set.h"

/* Cluster ids and data directory ids are 128 random bits. */
enum { ID_BYTES = 16 };

enum consistency {
    CONSISTENCY_LINEARIZABLE = 0, /* confirmed after the request arrived */
    CONSISTENCY_STALE = 1,        /* any replica's applied state */
};

/* Where a request should have gone. All zero is "no hint" and is not sent. */
struct hint {
    uint32_t group;       /* the slot's owner */
    uint32_t node;        /* its leader, 0 when unknown */
    struct slice address; /* that node's client address, "host:port" */
    uint64_t epoch;       /* the answering node's map epoch */
    uint32_t role;        /* of its cluster: enum cluster_role */
    uint32_t read_only;   /* 1: the reply's DENIED stands for READONLY */
    uint32_t behind;      /* 1: a stale read's replica lags or is cut off */
};

struct get_request {
    struct slice keyspace; /* name; empty is the default keyspace */
    struct slice key;
    enum consistency consistency;
};

struct get_reply {
    enum status status;
    struct slice value; /* with OK, may be empty */
    uint64_t version;   /* 0: none */
    struct hint hint;
    struct slice detail; /* for a person; empty: none */
    uint64_t expire_at;  /* the key's deadline; 0: none */
    uint64_t clock;      /* the group's, of a key with a deadline */
};

struct set_request {
    struct slice keyspace;
    struct slice key;
    struct slice value;
};

struct delete_request {
    struct slice keyspace;
    struct slice key;
};

/* Answers set and delete (NOT_FOUND: nothing was deleted). */
struct write_reply {
    enum status status;
    uint64_t version; /* 0: none */
    struct hint hint;
    struct slice detail;
};

/* Any operation; see client.proto. */
struct operate_request {
    struct slice keyspace;
    struct operation operation; /* borrows; checked (operation_check) */
    struct session session;     /* sequence 0: none */
};

struct operate_reply {
    struct operation_reply reply; /* borrows */
    struct hint hint;
    struct slice detail;
};

/* A page of a scan, or a watch: the body is laid out by scan.h and watch.h. */
struct stream_request {
    struct slice keyspace;
    struct slice body;
};

struct scan_reply {
    enum status status;
    struct slice page; /* with OK */
    struct hint hint;
    struct slice detail;
};

/* Answers what could not be read, or has no reply of its own. */
struct error_reply {
    enum status status;
    struct hint hint;
    struct slice detail;
};

struct map_request {
    uint64_t epoch_known; /* no map comes back if it is still this; 0: none */
};

struct group_leader {
    uint32_t group;
    uint32_t node; /* 0: unknown */
};

struct map_reply {
    enum status status;
    struct slice map; /* an encoded cluster map (proto/map/map.h); empty:
                         none */
    const struct group_leader *leaders;
    unsigned n_leaders;
    struct slice detail;
    uint64_t clock_ms; /* the groups' clocks, about; 0: unknown */
    bool raises; /* the map is below SERVING_LEVEL_MIN, which this node mends */
};

/* client.proto, StatusRequest. */
struct status_request {
    bool claims;
    const uint32_t *inspect; /* groups */
    unsigned n_inspect;
    bool probe;
};

/* What has come of reading a store through. These numbers are on the wire. */
enum inspection {
    INSPECTION_NONE, /* nobody has asked, or the replica does not run */
    INSPECTION_PENDING,
    INSPECTION_SOUND,
    INSPECTION_DAMAGED,
    INSPECTION_FAILED, /* for lack of space, files or rights: it says nothing */
};

/* What one replica reports of itself; see client.proto, ReplicaStatus. */
struct replica_status {
    uint32_t group;
    uint64_t replica;
    struct slice role;
    uint64_t term;
    uint32_t leader; /* node, 0: unknown */
    uint64_t last_index;
    uint64_t commit_index;
    uint64_t applied_index;
    uint64_t durable_index;
    uint64_t flushed_index;
    uint64_t first_index;
    uint64_t store_bytes;
    uint64_t keys_estimate;
    bool lag_known;   /* on a leader that has heard of all voters */
    uint64_t lag_max; /* entries */
    /* While it gets its store from another node: bytes that have come, of how
     * many. 0: it gets none, or does not know yet. */
    uint64_t install_bytes, install_of;
    uint64_t last_term; /* of the entry at last_index; 0: none, or not told */
    uint64_t clock_ms;  /* the group's, as of applied_index */
    uint64_t voters[REPLICA_ROWS_MAX]; /* by the latest list that it has */
    unsigned n_voters;
    struct slice claim; /* if it was asked for: claims.h */
    enum inspection inspection;
    uint64_t last_clock_ms, entries_lost; /* of a salvaged log; 0: unknown */
};

/* Bytes of a node's memory, by what holds them; client.proto, NodeMemory. */
struct node_memory {
    uint64_t unflushed;
    uint64_t block_cache;
    uint64_t row_caches;
    uint64_t entry_cache;
    uint64_t watches;
    uint64_t sessions;
};

/* An alarm that is on; client.proto, Alarm. */
struct alarm_status {
    struct slice name, severity, detail, advice;
};

/* client.proto, NodeHealth. */
struct node_health {
    struct slice unready; /* why it is not ready; empty: it is */
    const struct alarm_status *alarms;
    unsigned n_alarms;
    bool has_serving;         /* false: an earlier release */
    struct slice not_serving; /* why it cannot serve clients; empty: it can */
    /* Why it is not meant to lead, as a name and in words; empty: it is. */
    struct slice not_leading, not_leading_detail;
    struct archive_health {
        bool known;
        uint64_t lag_ms, oldest_ms, newest_ms;
    } archive;
    struct standby_health {
        uint64_t lag_ms, time_ms; /* time 0: unknown */
    } standby;
};

enum { STATUS_LOCKS_MAX = 256 };

/* client.proto, SlotLock. */
struct lock_status {
    uint32_t group, keyspace;
    uint64_t round, age_ms;
    struct slot_set slots;
};

/* client.proto, SharedSetting. */
struct shared_setting {
    struct slice name, value;
};

/* What one node reports of itself; see client.proto, NodeStatus. */
struct node_status {
    uint32_t node; /* 0 before cluster init */
    struct slice directory; /* ID_BYTES */
    struct slice cluster;   /* ID_BYTES; empty: none yet */
    struct slice version;
    uint64_t uptime_ms;
    uint64_t boot_count;
    struct slice client_address;
    struct slice peer_address;
    struct slice name; /* that its certificate has; empty: no TLS */
    struct slice redis_address; /* empty: none, or an earlier program */
    struct slice redis_cluster_address; /* the same */
    struct slice founding; /* encoded: proto/map/founding.h; may be empty */
    uint64_t map_epoch;
    bool map_unsaved; /* that map is not on its disk; earlier programs do not
                         tell it */
    const struct replica_status *replicas;
    unsigned n_replicas;
    uint64_t wal_bytes;
    uint64_t wal_syncs;
    uint64_t resident_bytes;
    bool has_memory; /* earlier programs do not tell it */
    struct node_memory memory;
    bool has_health; /* nor this */
    struct node_health health;
    uint64_t requests;
    const uint32_t *peers_up;
    unsigned n_peers_up;
    struct slice state;
    const struct slice *notes;
    unsigned n_notes;
    const struct lock_status *locks;
    unsigned n_locks;
    const struct shared_setting *settings;
    unsigned n_settings;
    unsigned level;         /* of features that its program knows (limits.h) */
};

/* The request has no fields and no struct: an empty payload. */
struct status_reply {
    enum status status;
    bool has_node;
    struct node_status node;
    struct slice detail;
};

/* How far `cluster init` has come on a node. Stored: never renumber. */
enum init_state {
    INIT_STATE_BLANK,     /* belongs to no cluster */
    INIT_STATE_ACCEPTED,  /* cluster id and initial map are durable */
    INIT_STATE_CREATED,   /* its replicas exist, and have never spoken */
    INIT_STATE_ACTIVE,    /* they may vote: never create them again */
    INIT_STATE_REMOVED,   /* the cluster has removed the node */
};

/* The steps of cluster init; see client.proto, InitStep. */
enum init_step {
    INIT_ACCEPT = 0,
    INIT_CREATE = 1,
    INIT_ACTIVATE = 2,
    INIT_CHECK = 3,
    INIT_RECOVER = 4, /* `map` is made of the youngest one that is left of this
                         cluster: map_recover.h */
    INIT_WITHDRAW = 5,
    INIT_DISCARD = 6,
};

struct init_request {
    enum init_step step;
    struct slice map; /* encoded initial map */
};

struct init_reply {
    enum status status;
    struct slice detail;
    struct slice map; /* what the node accepted earlier, if another */
};

#endif
