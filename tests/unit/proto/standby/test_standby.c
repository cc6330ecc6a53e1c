/* test_standby.c - the encodings of a standby's requests, status and role. */
#include "tests/unit/test.h"

#include "proto/standby/standby.h"
#include "tests/unit/proto/map_sample.h"

TEST(a_request_survives_encoding)
{
    static const struct standby_request r = {
        .kind = STANDBY_BEGIN, .epoch = 1, .agent = 2, .generation = 3,
        .cluster = {4}, .timeout_ms = 5, .previous = {6, 7, 8},
        .position = {"000001-00000000", {9, 10, 11}, 12, 13},
        .trouble = STANDBY_TROUBLE_GAP, .text = "why"};
    struct standby_request out;
    struct buf b = {0};

    standby_request_encode(&r, &b);
    for (size_t n = 0; n < b.size; n++)
        assert_int_equal(standby_request_decode(slice_of(b.data, n), &out),
                         STATUS_BAD_MESSAGE);
    assert_int_equal(standby_request_decode(buf_slice(&b), &out), STATUS_OK);
    assert_memory_equal(&out.position, &r.position, sizeof r.position);
    assert_int_equal(out.trouble, r.trouble);
    assert_string_equal(out.text, r.text);
    buf_release(&b);
}

TEST(incomplete_requests_are_invalid)
{
    static const struct standby_request bad[] = {
        {.kind = STANDBY_KIND_LAST + 1},
        {.kind = STANDBY_REPORT},
        {.kind = STANDBY_DEMOTE},
        {.kind = STANDBY_YIELD},
        {.kind = STANDBY_OPEN, .agent = 1, .position = {"t", {1, 1, 1}, 1, 1}},
        {.kind = STANDBY_BEGIN, .agent = 1, .previous = {1, 1, 1},
         .position = {"t", {1, 1, 1}, 1, 1}},
    };
    struct standby_request out;

    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        struct buf b = {0};
        standby_request_encode(&bad[i], &b);
        assert_int_equal(standby_request_decode(buf_slice(&b), &out),
                         STATUS_INVALID);
        buf_release(&b);
    }
}

TEST(a_status_survives_encoding)
{
    static const struct standby_status s = {
        .cluster = {1}, .role = {CLUSTER_DEPOSED, 2, 3, 4, 5, 6, {7}},
        .level = FEATURE_LEVEL, .moving = true, .archive.now_ms = 9,
        .state = {.successor = {10, {11}}, .file.timeline = "t", .text = "why",
                  .draining = true, .first_cut = {12, 13, 14}}};
    struct standby_status out;
    struct buf b = {0}, again = {0};

    standby_status_encode(&s, &b);
    for (size_t n = 0; n < b.size; n++)
        assert_int_equal(standby_status_decode(slice_of(b.data, n), &out),
                         STATUS_BAD_MESSAGE);
    assert_int_equal(standby_status_decode(buf_slice(&b), &out), STATUS_OK);
    assert_string_equal(cluster_role_name(out.role.kind), "deposed");
    standby_status_encode(&out, &again);
    assert_true(slice_equal(buf_slice(&b), buf_slice(&again)));
    buf_release(&b);
    buf_release(&again);
}

/* Would break: a client takes a standby for a primary. */
TEST(a_new_standby_has_its_role)
{
    struct cluster_map *sample = sample_map(3, 2, 3), *map, *decoded;
    struct map_plan plan = {.cluster = {1}, .nodes = sample->nodes,
                            .n_nodes = 3, .data_groups = 2, .standby = true};
    struct buf b = {0};

    assert_int_equal(map_initial(&plan, &map, NULL), STATUS_OK);
    map_encode_for_clients(map, &b);
    assert_int_equal(map_decode(buf_slice(&b), &decoded), STATUS_OK);
    assert_int_equal(decoded->role.kind, CLUSTER_STANDBY);
    assert_true(decoded->restoring);
    buf_release(&b);
    map_free(decoded);
    map_free(map);
    map_free(sample);
}
