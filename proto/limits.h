/* limits.h - every bound that both ends of a connection have to agree on. */
#ifndef PROTO_LIMITS_H
#define PROTO_LIMITS_H

enum {
    KEY_BYTES_MAX = 65535,
    VALUE_BYTES_MAX = 16 * 1024 * 1024, /* unless raised: value_limit.h */
    KEYSPACE_NAME_MAX = 64,
    KEYSPACE_COUNT_MAX = 1024,
    KEYSPACE_DROPPING_MAX = 64, /* being dropped at the same time */

    SLOT_COUNT = 16384,
    GROUP_COUNT_MAX = 1024,  /* data groups; group 0 is the meta group */
    NODE_COUNT_MAX = 256,
    REPLICA_COUNT_MAX = 7,   /* voters of one group */
    REPLICA_ROWS_MAX = 9,    /* ... in the map, while some come and go */
    ZONE_NAME_MAX = 32,
    ADDRESS_MAX = 255,       /* "host:port", bytes without the NUL */

    /* One frame's payload: the largest value, its key, the key at which a scan
     * goes on, and an envelope. */
    FRAME_PAYLOAD_MAX = VALUE_BYTES_MAX + 2 * KEY_BYTES_MAX + 4096,
    PEER_REDIAL_MS = 500, /* the longest pause between calls to a peer */

    /* A transaction that its coordinator runs (proto/op/round.h): its commands
     * and watched keys; its request, and its writes as they are logged. */
    TRANSACTION_ITEMS_MAX = 1 << 20,
    TRANSACTION_BYTES_MAX = 192 * 1024 * 1024,

    /* One Raft entry holds at most this much, or one larger command. */
    ENTRY_BYTES_MAX = 256 * 1024,
    ENTRY_COMMANDS_MAX = 512,
};

/* The protocol's version in every frame. */
enum { PROTOCOL_VERSION = 1 };

/* What this program knows of a cluster's features. Commands and fields that
 * came with a level are used when the cluster map says so (cluster_map.level),
 * which is when all its nodes know them.
 *   1  the first release
 *   2  nodes, replicas and their settings change in a running cluster
 *   3  slots move from group to group
 *   4  nodes have names, which their certificates prove; users and roles
 *   5  values have types: calls (calls.h), scripts, messages
 *   6  transactions across groups (round.h); atomic and evicting keyspaces,
 *      and limits for any keyspace; the calls after CALL_MEMORY, such as those
 *      of consumer groups and field expiry; new options (call_level.h);
 *      functions (function.h); client tracking; backup marks (backup.h);
 *      replies that tell what a script was denied; the cluster port
 *   7  version 0.2: docs/reference/lower-levels.md lists what it adds
 *   8  version 0.3: likewise
 *   9  version 0.4: likewise
 *  10  version 0.5: likewise
 *  11  version 0.6: likewise */
enum { FEATURE_LEVEL = 11 };

#endif
