/* map.h - the cluster map: which nodes, groups, replicas and keyspaces there
 * are, and which group owns each slot. Versioned by an epoch that grows with
 * every change.
 *
 * A value: one heap object that owns its arrays. Treat a map that others can
 * see as constant: copy, change the copy, publish. Pure; a map is not shared
 * between threads while it changes.
 *
 * Invariants (map_check): nodes, groups, keyspaces are sorted by id, ids
 * unique, and so are the names of keyspaces that are not being dropped; group 0
 * (the meta group) and a data group exist; a group's replicas are on different
 * nodes of the map, and not all of them are leaving; replica ids are unique in
 * the whole cluster and below next_replica; every slot belongs to a data group
 * of the map that is not just BORN, and is in one move at most; keyspace 0 is
 * "default". */
#ifndef PROTO_MAP_MAP_H
#define PROTO_MAP_MAP_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/codec/message.h"
#include "proto/limits.h"
#include "proto/map/map_role.h"
#include "proto/op/value_type.h"
#include "proto/slot_set.h"
#include "proto/value_limit.h"

enum replica_state {
    REPLICA_CREATING = 0, /* may be created on its node */
    REPLICA_ACTIVE = 1,   /* votes, or did; missing data means lost */
    REPLICA_LEAVING = 2,  /* to go, once the others can do without it */
};

enum node_state {
    NODE_SERVING = 0,
    NODE_DRAINING = 1, /* leads nothing: it is about to be restarted */
    NODE_LEAVING = 2,  /* its replicas go elsewhere, then it goes */
};

struct map_node {
    uint32_t id;                          /* 1..., never reused */
    uint8_t directory[ID_BYTES];
    char client_address[ADDRESS_MAX + 1]; /* "host:port" */
    char peer_address[ADDRESS_MAX + 1];
    char redis_address[ADDRESS_MAX + 1];  /* empty: no Redis door */
    char redis_cluster_address[ADDRESS_MAX + 1]; /* for Redis Cluster clients;
                                     empty: none. From LEVEL_OF_CLUSTER_PORT */
    char name[ADDRESS_MAX + 1];   /* that its certificate has to have; empty: it
                                     has not told one. From LEVEL_OF_NAMES on */
    char zone[ZONE_NAME_MAX + 1]; /* what fails together; empty: none */
    uint32_t weight;              /* share of the replicas; 1..1000 */
    enum node_state state;
    uint64_t silent_since;        /* of the meta group's clock; 0: it answers */
    bool lost;                    /* for ever: map_recover.h */
    uint16_t redis_replica_port;  /* on the host of redis_address; the next port
                                     is on that of redis_cluster_address. 0:
                                     none. From LEVEL_OF_REPLICA_PORTS on */
    uint32_t heir;                /* of a LEAVING one: the node that shall take
                                     over what it can; 0: any */
};

struct map_replica {
    uint64_t id; /* the Raft server id, 1..., never reused */
    uint32_t node;
    uint8_t directory[ID_BYTES];
    enum replica_state state;
    uint64_t was; /* it goes on with the data of the replica that had this id;
                     0: it began anew. See map_recover.h */
};

enum group_state {
    GROUP_SERVING = 0,
    GROUP_BORN = 1,    /* not all of its replicas vote yet: it gets no slots */
    GROUP_LEAVING = 2, /* its slots go to the others, then it goes */
};

/* Why a group has its preferred leader. Stored, from level 9 on. */
enum leader_reason {
    LEADER_ON_REQUEST = 0, /* or since the group's creation */
    LEADER_FOR_BALANCE = 1,
    LEADER_FOR_CLIENTS = 2, /* balancing leaves it there */
};

/* Groups come and go: map_group.h. */
struct map_group {
    uint32_t id;     /* 0 is the meta group; 1..., never reused */
    uint32_t weight; /* share of the slots; 1..1000, 100 is usual */
    uint32_t wanted; /* voters; 1..REPLICA_COUNT_MAX */
    uint64_t changed; /* the epoch in which its rows last changed; 0: never */
    bool sealed;     /* its replicas take no part: map_recover.h, as is this: */
    uint64_t settle; /* it serves when its log has this number; UINT64_MAX: it
                        is not known yet which slots are its own */
    uint64_t floor;  /* ... with versions above this one. While that is not
                        known: the last entry that it had when it was chosen */
    enum group_state state;
    enum leader_reason leader_reason;
    bool placing;        /* slots are still to come to it, or to go from it */
    uint64_t linger_ms;  /* of a LEAVING one: so long it stays without slots, */
    uint64_t empty_since; /* ... from here on; meta group's clock; 0: not yet */
    unsigned n_replicas; /* 1..REPLICA_ROWS_MAX */
    struct map_replica replicas[REPLICA_ROWS_MAX]; /* the first that stays is
                                                      the preferred leader */
};

/* Ids of keyspaces whose keys live together are KEYSPACE_TOGETHER | number *
 * KEYSPACE_CHOICES + choice. A number is given once; the choice among its ids
 * decides in which slot the keyspace is (keyspace.c). */
enum { KEYSPACE_CHOICES = 64, KEYSPACE_TOGETHER_MAX = (1 << 25) - 1 };

enum keyspace_state {
    KEYSPACE_ACTIVE = 0,
    KEYSPACE_DROPPING = 1, /* nobody finds it; its data is being removed */
};

/* Which keys go when a keyspace is over a limit. Stored: never renumber. */
enum evict_policy {
    EVICT_NONE = 0,
    EVICT_TTL = 1,    /* those that expire soonest */
    EVICT_OLDEST = 2, /* those that were written longest ago */
    EVICT_LAST = EVICT_OLDEST, /* the last that is stored without a mark */
    /* Those that were not used recently. It is stored as OLDEST plus a mark,
     * which earlier releases ignore. Data groups know it only as OLDEST. */
    EVICT_UNUSED,
    /* The same, but only keys with a deadline. It is stored as TTL plus a mark,
     * except in data groups, where it has its own index. */
    EVICT_VOLATILE_LRU,
};

/* Returns the policy that a release without `policy` sees in its place. */
static inline uint8_t evict_base(uint8_t policy)
{
    return policy == EVICT_UNUSED         ? EVICT_OLDEST
           : policy == EVICT_VOLATILE_LRU ? EVICT_TTL
                                          : policy;
}

/* See keyspace.h. */
struct map_keyspace {
    uint32_t id; /* 0 is "default"; never reused. See also slot.h */
    char name[KEYSPACE_NAME_MAX + 1];
    enum keyspace_state state;
    bool counted;            /* it has had limits: its keys are counted */
    bool counted_late;       /* ... but not from its creation */
    uint8_t evict;           /* enum evict_policy; only with a limit */
    bool atomic;             /* MSET, DEL, UNLINK, MGET, EXISTS and TOUCH across
                                groups are atomic; false: they work key by key.
                                Never set below LEVEL_OF_ATOMIC_KEYSPACES, or if
                                its keys live together */
    uint64_t keys_max, bytes_max; /* 0: no limit */
    uint64_t default_ttl_ms; /* 0: none */
    uint64_t stream_ms;      /* retention of its change stream; 0: none */
    uint8_t stream_content;  /* enum change_content; kept while that is off */
    uint64_t changed;        /* the epoch of its last change */
    uint64_t altered;        /* the same if it was not its creation; 0 */
};

/* This group has removed the data of a keyspace that is being dropped. */
struct map_purged {
    uint32_t keyspace, group;
};

/* Slots go from one group to another (map_move.h). */
struct map_move {
    uint64_t id;       /* 1..., never reused */
    uint32_t from, to;
    bool cancelled;    /* it shall not take place, unless it is too late */
    bool taken;        /* `to` has the slots, by its log and this map */
    struct slot_set slots;
};
enum { MOVE_COUNT_MAX = GROUP_COUNT_MAX };

struct cluster_map {
    uint8_t cluster[ID_BYTES];
    uint64_t epoch;        /* 1... */
    uint64_t next_replica; /* the next replica id to give */
    uint32_t next_keyspace; /* the next keyspace id to give */
    uint32_t next_together; /* the next number for one whose keys live together:
                               of its KEYSPACE_CHOICES ids one is given */
    uint32_t next_node;     /* the next node id to give */
    uint32_t next_group;    /* the next group id to give */
    uint32_t level;         /* of features that all members know; 1... */
    uint64_t guards_since_ms; /* when it was raised to LEVEL_OF_GUARDS, by the
                                 meta group's clock; 0: it was not */
    bool paused;            /* nothing is moved or replaced unasked */
    bool read_leases;       /* leaders may answer reads under a lease */
    bool restoring;         /* its groups own no slots until they have those of
                               a backup: no client is served */
    uint64_t backup;        /* how the id of that one begins; 0: none yet */
    uint64_t last_backup_ms; /* Unix time at which the last completed backup
                               started; 0: none */
    uint64_t archive_interval_ms; /* between cuts; 0: not archiving. Level 7 */
    uint64_t archive_fence_ms; /* of `archive start --fence`; 0: none */
    uint64_t startup_wait_ms;  /* see map_startup_wait(). Level 8 */
    bool has_standby;          /* one has announced itself. Level 8 */
    bool compacting;           /* see MAP_COMPACT. Level 8 */
    uint64_t group_bytes;      /* see MAP_AUTO_GROUPS; 0: off. Level 8 */
    bool ignores_clients;      /* see MAP_FOLLOW_CLIENTS. Level 9 */
    bool on_demand;            /* see MAP_ON_DEMAND. Level 9 */
    struct value_limit value_limit; /* see MAP_VALUE_LIMIT. Level 9 */
    struct map_role role;
    uint64_t recovered;     /* the epoch at which a group was last sealed
                               (map_recover.h); 0: never */
    uint64_t access_epoch;  /* the epoch at which users and roles last changed
                               (access.h); 0: never */
    uint64_t replace_after_ms; /* a node silent for so long is replaced */
    uint64_t next_move;        /* the next move's id */
    uint32_t copies;           /* see map_copies() */
    bool copies_fixed;         /* an operator has set `copies`. Level 8 */
    uint64_t move_rate;        /* bytes a second that a move of slots copies */
    uint32_t notify;           /* Redis' notify-keyspace-events, as bits: see
                                  node/front/redis/pubsub/notify_flags.h. Level
                                  5 */
    unsigned n_nodes, n_groups, n_keyspaces, n_purged, n_moves;
    struct map_node *nodes;         /* sorted by id; so are the others */
    struct map_group *groups;
    struct map_keyspace *keyspaces;
    struct map_purged *purged;
    struct map_move *moves;
    uint32_t *names;       /* places of those keyspaces that are not being
                              dropped, sorted by name; NULL: nobody did. A copy
                              has them, until its keyspaces are changed */
    unsigned n_names;
    uint32_t owner[SLOT_COUNT]; /* each slot's group, never 0 */
};

enum {
    MAP_WEIGHT_USUAL = 100,
    MAP_WEIGHT_MAX = 1000,
    REPLACE_AFTER_MS = 600000,
    COPIES_USUAL = 2,
    MOVE_RATE_USUAL = 64 << 20,
};

struct cluster_map *map_copy(const struct cluster_map *map);
void map_free(struct cluster_map *map);
/* Its keyspaces are about to change. */
void map_names_forget(struct cluster_map *map);

/* OK, or INVALID with `*why` (may be NULL) a static text that says what. */
enum status map_check(const struct cluster_map *map, const char **why);

/* Append as a ClusterMap message; equal maps give equal bytes. */
void map_encode(const struct cluster_map *map, struct buf *out);
/* The same for clients, of whatever age: an earlier one finds all but keyspaces
 * whose keys live together. It can use them all the same: nodes pass on what it
 * sends to the wrong ones. */
void map_encode_for_clients(const struct cluster_map *map, struct buf *out);
/* Gives a checked map in `*out`, or BAD_MESSAGE (not that message, or beyond
 * the limits of limits.h) or INVALID (map_check says no); then *out is NULL. */
enum status map_decode(struct slice bytes, struct cluster_map **out);

/* Lookups; NULL when there is none. Borrow from the map. By id: O(log n). */
const struct map_node *map_node_find(const struct cluster_map *map,
                                     uint32_t node);
const struct map_node *map_node_of_directory(const struct cluster_map *map,
                                             const uint8_t *directory);
const struct map_group *map_group_find(const struct cluster_map *map,
                                       uint32_t group);
/* The group's replica on `node`. */
const struct map_replica *map_replica_on(const struct map_group *group,
                                         uint32_t node);
/* The group's replica with this Raft server id. */
const struct map_replica *map_replica_find(const struct map_group *group,
                                           uint64_t replica);
/* By name; the empty name is "default". Not one that is being dropped. O(log n)
 * in a copy. */
const struct map_keyspace *map_keyspace_named(const struct cluster_map *map,
                                              struct slice name);
/* By id, also one that is being dropped. O(log n). */
const struct map_keyspace *map_keyspace_find(const struct cluster_map *map,
                                             uint32_t keyspace);
/* Was this id given when the map was made? Then one that is not found has gone;
 * else it is younger than the map. */
bool map_keyspace_given(const struct cluster_map *map, uint32_t keyspace);

/* Slots that `group` owns. O(SLOT_COUNT). */
unsigned map_slots_of(const struct cluster_map *map, uint32_t group);

/* Returns the number of replicas that may be created at a time. */
unsigned map_copies(const struct cluster_map *map);

/* What `cluster init` asks for. */
struct map_plan {
    uint8_t cluster[ID_BYTES];    /* new random id */
    const struct map_node *nodes; /* ids unique and above 0; weight 0: the
                                     usual one; borrowed */
    unsigned n_nodes;             /* 1..NODE_COUNT_MAX */
    unsigned data_groups;         /* 1..GROUP_COUNT_MAX */
    unsigned replicas;            /* 0: 3; never more than there are nodes */
    unsigned level;               /* that all nodes know, at least
                                     SERVING_LEVEL_MIN; 0: FEATURE_LEVEL */
    bool restoring;               /* it gets a backup first */
    bool standby;                 /* implies `restoring` */
    bool auto_groups, on_demand;
};

/* The initial map of a cluster: epoch 1, the keyspace "default", group 0 with
 * up to map_meta_voters() replicas, groups 1..data_groups, replicas and
 * preferred leaders spread over the nodes by zone and weight, slots divided
 * among the groups, all replicas CREATING. Equal plans give equal maps.
 *
 * INVALID  the plan breaks a limit or two nodes share an id, a directory or an
 *          address; `*why` (may be NULL) says what, static text. */
enum status map_initial(const struct map_plan *plan, struct cluster_map **out,
                        const char **why);

/* Count all replicas as ACTIVE; the epoch grows by one. Does nothing (the
 * epoch neither) if they all are. */
void map_activate(struct cluster_map *map);

/* A node has new addresses: change them, and the epoch by one if they differ.
 * So with its name, if it tells one and the map's level has names. The address
 * for Redis Cluster clients also waits for its level.
 *
 * NOT_FOUND   no such node
 * WRONG_NODE  its directory id is another
 * INVALID     an address is empty or another node's */
enum status map_node_update(struct cluster_map *map,
                            const struct map_node *node);
/* The same for addresses at which the node has been reached. From
 * LEVEL_OF_TAKEOVER on, other nodes that have one of them are vacated. */
enum status map_node_move(struct cluster_map *map, const struct map_node *node);
/* Another node with the client or peer address of `node`, or NULL. */
const struct map_node *map_address_holder(const struct cluster_map *map,
                                          const struct map_node *node);
/* Replace its addresses with the placeholder "moved/ID". */
void map_node_vacate(struct map_node *node);
/* Would map_node_update() change `known`? */
bool map_node_is_outdated(const struct cluster_map *map,
                          const struct map_node *known,
                          const struct map_node *told);
/* Clear the fields of a new row that the map's level does not have. */
void map_node_fit_level(const struct cluster_map *map, struct map_node *node);

/* One MapNode message, the payload of a command that updates a node.
 * BAD_MESSAGE as above. */
void map_node_encode(const struct map_node *node, struct buf *out);
enum status map_node_decode(struct slice bytes, struct map_node *node);

#endif
