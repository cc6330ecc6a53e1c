/* hello.h - how two nodes make sure of each other before they talk.
 *
 * Who dials sends HELLO as the first frame of a connection, the other answers
 * HELLO_REPLY; only then items flow, both ways. Who refuses that answer says so
 * in another HELLO. Both check: same cluster, the node is in the map with
 * exactly this data directory, and that is no older copy of the one that was
 * there last (trust.h). A node whose directory was wiped has a new directory
 * id, so nobody takes it for the voter that it was (SAFETY, Identity). Pure.
 *
 * Wire: u16 level | u8 channel | u8 0 | u32 node | u32 to node | u32 status |
 * cluster[16] | directory[16] | u64 boot count | u64 map epoch |
 * u16 shards | u16 detail size | detail | lineage | boot known | u32 knows |
 * u8 size | client address | u8 size | peer address |
 * u8 n | n x {u32 node, boot}.
 *
 * A peer below SERVING_LEVEL_MIN is refused. Its HELLO may end at any field
 * behind the detail, and is still decoded, so that the refusal can say why. Who
 * does not know the cluster's level is not let in either: it would apply
 * entries otherwise than the others. */
#ifndef NODE_CORE_PEER_HELLO_H
#define NODE_CORE_PEER_HELLO_H

#include "node/core/event.h"
#include "node/core/peer/lineage.h"
#include "proto/codec/message.h"

enum { HELLO_LEVEL = 1, HELLO_SHARDS_MAX = 64, HELLO_SIGHTINGS_MAX = 32 };

/* Bit N of `knows` says that a release knows feature level N. Bits 0 and 1
 * stand for level 1. Peers test all of them. */
enum { HELLO_KNOWS = (2 << FEATURE_LEVEL) - 1 };

/* The top bits of `knows` are the node's shard_options.value_steps_max. */
enum { HELLO_VALUE_STEPS_SHIFT = 29 };

/* The feature level (proto/limits.h) of a program that knows this, up to
 * FEATURE_LEVEL; 0 if it is below SERVING_LEVEL_MIN. */
unsigned hello_level(uint32_t knows);

/* Why a node of such a low level is refused. Both sides log it. */
#define HELLO_TOO_OLD                                                          \
    "a release older than 0.5.0 cannot run beside 0.6.0: stop all nodes and "  \
    "start them with 0.6.0, or upgrade to 0.5.0 first"

struct hello {
    uint16_t level;
    enum channel channel;
    uint32_t node;            /* who speaks */
    uint32_t to;              /* whom it believes to speak to */
    enum status status;       /* of a reply; of a HELLO to who is connected,
                                 EXISTS asks: do you live? (greet.c), and any
                                 other but OK refuses its reply */
    uint8_t cluster[ID_BYTES];
    uint8_t directory[ID_BYTES];
    uint64_t map_epoch;
    uint16_t shards;          /* how many the speaker's node has, above 0 */
    struct slice detail;      /* of a refusal */
    struct lineage lineage;   /* of the speaker's directory */
    struct boot known;        /* what it remembers of who hears it */
    uint32_t knows;
    /* As advertised. */
    char client_address[ADDRESS_MAX + 1], peer_address[ADDRESS_MAX + 1];
    /* The last boots that the sender saw of third nodes. */
    unsigned n_sightings;
    struct sighting {
        uint32_t node;
        struct boot boot;
    } sightings[HELLO_SIGHTINGS_MAX];
};

void hello_encode(const struct hello *h, struct buf *out);
/* BAD_MESSAGE, WRONG_VERSION */
enum status hello_decode(struct slice bytes, struct hello *out);

/* Is `h` from a member of the cluster, and meant for node `self`? A copy of a
 * member passes too: see trust_check(). `*why` is static text.
 *
 * NOT_INITIALISED  we belong to no cluster
 * WRONG_CLUSTER    it belongs to another one
 * NOT_FOUND        it was removed: its id was given, and is not in the map;
 *                  or it was given up as lost
 * WRONG_VERSION    see hello_is_outgrown()
 * WRONG_NODE       wrong address, unknown node, or another data directory */
enum status hello_check(const struct hello *h, const struct cluster_map *map,
                        uint32_t self, const char **why);
/* Returns why a release that `knows` this is too old for any cluster or for
 * that of `map`, as static text, or NULL. */
const char *hello_is_outgrown(uint32_t knows, const struct cluster_map *map);

#endif
