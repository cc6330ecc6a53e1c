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

/* The highest feature level that this program knows. Commands and fields that
 * came with a level are used when the cluster map says so (cluster_map.level),
 * which is when all its nodes know them. See levels.h. */
enum { FEATURE_LEVEL = 11 };

/* The lowest level at which a cluster serves, and that a peer must know: that
 * of the last release. Data of lower levels is still read (old_levels.h), and
 * such a cluster raises its own level (node/core/control/raise.h). */
enum { SERVING_LEVEL_MIN = 10 };

#endif
