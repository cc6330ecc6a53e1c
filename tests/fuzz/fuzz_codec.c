/* fuzz_codec.c - every decoder of proto/codec/codec.h and proto/map/map.h over
 * any bytes.
 *
 * The hot messages are compared with protobuf-c; a map that is accepted has to
 * be valid and to read back as itself. */
#include "proto/codec/activity.h"
#include "proto/codec/join.h"
#include "proto/codec/top.h"
#include "proto/map/founding.h"
#include "proto/map/map.h"
#include "tests/unit/proto/codec_differential.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void map_round_trip(struct slice bytes)
{
    struct cluster_map *map, *again;
    struct buf b = {0};

    if (map_decode(bytes, &map))
        return;
    map_encode(map, &b);
    if (map_decode(buf_slice(&b), &again))
        abort();
    if (memcmp(map->owner, again->owner, sizeof map->owner))
        abort();
    map_free(map);
    map_free(again);
    buf_release(&b);
}

static void rare_messages(struct slice bytes)
{
    struct map_request map_request;
    struct map_reply map_reply;
    struct init_request init_request;
    struct init_reply init_reply;
    struct status_request status_request;
    struct status_reply status_reply;
    struct map_node node;
    struct arena arena;

    arena_init(&arena, NULL, 0, ARENA_STATUS_MAX);
    (void)!map_request_decode(bytes, &map_request);
    if (!map_reply_decode(bytes, &arena, &map_reply))
        map_round_trip(map_reply.map);
    if (!init_request_decode(bytes, &init_request))
        map_round_trip(init_request.map);
    (void)!init_reply_decode(bytes, &init_reply);
    if (!status_request_decode(bytes, &arena, &status_request) &&
        status_request.n_inspect > GROUP_COUNT_MAX + 1)
        abort();
    if (!status_reply_decode(bytes, &arena, &status_reply)) {
        struct buf b = {0};
        status_reply_encode(&status_reply, &b);
        if (status_reply_decode(buf_slice(&b), &arena, &status_reply) &&
            arena.bytes < ARENA_STATUS_MAX / 4)
            abort();
        buf_release(&b);
    }
    (void)!map_node_decode(bytes, &node);
    arena_release(&arena);
}

/* The input is one founder's whole status, and the Founding part of another. */
static void founding_messages(struct slice bytes)
{
    static const uint8_t id[ID_BYTES];
    const struct status_reply wrapped = {
        .has_node = true,
        .node = {.directory = {id, ID_BYTES}, .cluster = {id, ID_BYTES},
                 .client_address = slice_str("a:1"), .level = FEATURE_LEVEL,
                 .peer_address = slice_str("a:2"),
                 .state = slice_str("accepted"), .founding = bytes}};
    struct founder v[2] = {0};
    struct founding_action action;
    struct join_request join;
    struct buf b = {0};

    status_reply_encode(&wrapped, &b);
    (void)!founder_read(&v[0], buf_slice(&b));
    action = founding_next(v, founder_read(&v[1], bytes) ? 1 : 2, true);
    for (unsigned i = 0; i < 2; i++) {
        if (action.targets[i] && action.step != INIT_ACCEPT && !v[i].map)
            abort();
        founder_clear(&v[i]);
    }
    buf_clear(&b);
    if (!join_request_decode(bytes, &join)) {
        join_request_encode(&join, &b);
        if (join_request_decode(buf_slice(&b), &join))
            abort();
    }
    buf_release(&b);
}

static void activity_messages(struct slice bytes)
{
    struct slow_request slow;
    struct activity reply;
    struct activity_request request;
    struct buf copy = {0};

    (void)!activity_request_decode(bytes, &request);
    top_copy_reply(bytes, NULL, &copy);
    buf_release(&copy);
    (void)!slow_request_decode(bytes, &slow);
    (void)!activity_decode(bytes, &reply);
    activity_release(&reply);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice bytes = slice_of(data, size);

    founding_messages(bytes);
    activity_messages(bytes);
    codec_differential(data, size);
    map_round_trip(bytes);
    rare_messages(bytes);
    return 0;
}
