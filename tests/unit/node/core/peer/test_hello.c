/* test_hello.c - the handshake between nodes: each refusal. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/peer/trust.h"
#include "tests/unit/proto/map_sample.h"

static struct hello hello_of(const struct cluster_map *map, uint32_t node,
                             uint32_t to)
{
    struct hello h = {.level = HELLO_LEVEL, .channel = CHANNEL_BULK,
                      .node = node, .to = to, .map_epoch = 3, .shards = 4,
                      .knows = HELLO_KNOWS};

    lineage_boot(&h.lineage, 4, 0x44);
    lineage_boot(&h.lineage, 5, 0x55);
    memcpy(h.cluster, map->cluster, ID_BYTES);
    memcpy(h.directory, map_node_find(map, node)->directory, ID_BYTES);
    return h;
}

TEST(what_is_said_is_heard)
{
    struct cluster_map *map = sample_map(3, 1, 3);
    struct hello h = hello_of(map, 2, 1), got;
    struct buf b = {0};

    h.status = STATUS_WRONG_NODE;
    h.detail = slice_str("why not");
    h.known = (struct boot){.count = 7, .number = 0x77, .decisions = 1};
    hello_encode(&h, &b);
    assert_int_equal(hello_decode(buf_slice(&b), &got), STATUS_OK);
    assert_int_equal(got.node, 2);
    assert_int_equal(got.to, 1);
    assert_int_equal(got.channel, CHANNEL_BULK);
    assert_int_equal(got.status, STATUS_WRONG_NODE);
    assert_int_equal(got.lineage.count, 5);
    assert_int_equal(got.lineage.n, 2);
    assert_int_equal(got.lineage.numbers[1], 0x44);
    assert_int_equal(got.known.number, 0x77);
    assert_int_equal(got.known.decisions, 1);
    assert_int_equal(got.knows, HELLO_KNOWS);
    assert_int_equal(got.map_epoch, 3);
    assert_int_equal(got.shards, 4);
    assert_memory_equal(got.cluster, h.cluster, ID_BYTES);
    assert_memory_equal(got.directory, h.directory, ID_BYTES);
    assert_slice(got.detail, "why not");
    buf_release(&b);
    map_free(map);
}

/* Whoever connects can send anything: nothing is read behind the end. */
TEST(every_truncated_hello_is_refused)
{
    struct cluster_map *map = sample_map(3, 1, 3);
    struct hello h = hello_of(map, 2, 1), got;
    struct buf b = {0};
    size_t earlier = 68 + 4, before_knows;

    h.detail = slice_str("text");
    hello_encode(&h, &b);
    before_knows = b.size - 4;
    for (size_t size = 0; size < b.size; size++) {
        struct slice part = exact_copy(buf_slice(&b), size);
        assert_int_equal(hello_decode(part, &got),
                         size == earlier || size == before_knows
                             ? STATUS_OK
                             : STATUS_BAD_MESSAGE);
        exact_free(part);
    }
    buf_release(&b);
    map_free(map);
}

TEST(other_levels_channels_and_statuses_are_told)
{
    struct cluster_map *map = sample_map(3, 1, 3);
    struct hello h = hello_of(map, 2, 1), got;
    struct buf b = {0};

    hello_encode(&h, &b);
    put_u16(b.data, HELLO_LEVEL + 1);
    assert_int_equal(hello_decode(buf_slice(&b), &got), STATUS_WRONG_VERSION);
    put_u16(b.data, HELLO_LEVEL);
    b.data[2] = CHANNEL_BULK + 1;
    assert_int_equal(hello_decode(buf_slice(&b), &got), STATUS_BAD_MESSAGE);
    b.data[2] = CHANNEL_CONTROL;
    put_u16(b.data + 64, 0); /* no shards at all */
    assert_int_equal(hello_decode(buf_slice(&b), &got), STATUS_BAD_MESSAGE);
    put_u16(b.data + 64, 4);
    put_u32(b.data + 12, 60000); /* a status of a later version */
    assert_int_equal(hello_decode(buf_slice(&b), &got), STATUS_OK);
    assert_int_equal(got.status, STATUS_INTERNAL);
    buf_release(&b);
    map_free(map);
}

struct checking {
    struct cluster_map *map;
    struct lineage own;
    struct boots boots;
    const char *why;
};

static void check(struct checking *c, const struct hello *h,
                  const struct cluster_map *map, enum status want)
{
    const struct trust t = {.map = map, .self = 1, .own = &c->own,
                            .boots = &c->boots};

    c->why = NULL;
    assert_int_equal(trust_check(&t, h, &c->why), want);
    assert_non_null(c->why);
    assert_true((want == STATUS_OK) == !c->why[0]);
}

/* Each of these strangers could vote with a log it does not have. */
TEST(strangers_are_refused)
{
    struct checking c = {.map = sample_map(3, 1, 3)};
    struct hello good = hello_of(c.map, 2, 1), h;

    check(&c, &good, c.map, STATUS_OK);
    check(&c, &good, NULL, STATUS_NOT_INITIALISED);
    h = good;
    h.cluster[3] ^= 1;
    check(&c, &h, c.map, STATUS_WRONG_CLUSTER);
    h = good;
    h.to = 3; /* a wrong address */
    check(&c, &h, c.map, STATUS_WRONG_NODE);
    h = good;
    h.node = 9; /* not in the map */
    check(&c, &h, c.map, STATUS_WRONG_NODE);
    h = hello_of(c.map, 1, 1); /* ourselves */
    check(&c, &h, c.map, STATUS_WRONG_NODE);
    h = good;
    h.directory[0] ^= 1; /* wiped, or another machine */
    check(&c, &h, c.map, STATUS_WRONG_NODE);
    check(&c, &good, c.map, STATUS_OK);
    boots_release(&c.boots);
    map_free(c.map);
}

/* Would break: a node that was away when it was removed would call for ever,
 * and never know why nobody lets it in. */
TEST(who_was_removed_is_told_so_at_every_address)
{
    struct checking c = {.map = sample_map(4, 1, 3)};
    struct hello h = hello_of(c.map, 4, 1);

    check(&c, &h, c.map, STATUS_OK);
    c.map->nodes[3].lost = true;
    check(&c, &h, c.map, STATUS_NOT_FOUND);
    c.map->n_nodes = 3; /* next_node is still 5 */
    check(&c, &h, c.map, STATUS_NOT_FOUND);
    h.to = 2;
    check(&c, &h, c.map, STATUS_NOT_FOUND);
    h.node = 5; /* a younger map has it, maybe */
    h.to = 1;
    check(&c, &h, c.map, STATUS_WRONG_NODE);
    h.node = 0; /* who only asks who we are */
    check(&c, &h, c.map, STATUS_WRONG_NODE);
    boots_release(&c.boots);
    map_free(c.map);
}

/* A directory restored from a backup has forgotten votes. */
TEST(an_older_copy_is_refused)
{
    struct checking c = {.map = sample_map(5, 1, 3)};
    struct hello h = hello_of(c.map, 2, 1), copy = h,
                 other = hello_of(c.map, 3, 1);

    check(&c, &h, c.map, STATUS_OK);
    check(&c, &h, c.map, STATUS_OK); /* the second channel */
    lineage_boot(&h.lineage, 6, 0x66);
    check(&c, &h, c.map, STATUS_OK);
    check(&c, &copy, c.map, STATUS_WRONG_NODE);
    lineage_boot(&copy.lineage, 6, 0x67); /* the same count */
    check(&c, &copy, c.map, STATUS_WRONG_NODE);
    lineage_boot(&copy.lineage, 7, 0x68); /* a higher one */
    check(&c, &copy, c.map, STATUS_WRONG_NODE);
    check(&c, &h, c.map, STATUS_OK);
    other.lineage = (struct lineage){.count = 1}; /* each has its own */
    check(&c, &other, c.map, STATUS_OK);
    boots_release(&c.boots);
    map_free(c.map);
}

/* Who is refused by one only must not vote with the others. */
TEST(who_is_told_of_a_boot_it_does_not_know_refuses_itself)
{
    struct checking c = {.map = sample_map(3, 1, 3)};
    struct hello h = hello_of(c.map, 2, 1);

    lineage_boot(&c.own, 8, 0x88);
    h.known = (struct boot){.count = 8, .number = 0x88};
    check(&c, &h, c.map, STATUS_OK);
    h.known.number = 0x89;
    h.cluster[3] ^= 1; /* a stranger may say what it likes */
    check(&c, &h, c.map, STATUS_WRONG_CLUSTER);
    assert_false(c.own.refused);
    h.cluster[3] ^= 1;
    check(&c, &h, c.map, STATUS_WRONG_NODE);
    assert_true(c.own.refused);
    assert_int_equal(c.own.met.number, 0x89);
    h.known = (struct boot){0}; /* whoever comes next */
    check(&c, &h, c.map, STATUS_WRONG_NODE);
    boots_release(&c.boots);
    map_free(c.map);
}

/* A refused stranger must not move the counter of the node it claims to be. */
TEST(a_refused_hello_leaves_no_trace)
{
    struct checking c = {.map = sample_map(3, 1, 3)};
    struct hello good = hello_of(c.map, 2, 1), h = good;

    h.directory[0] ^= 1;
    lineage_boot(&h.lineage, 1000, 1);
    check(&c, &h, c.map, STATUS_WRONG_NODE);
    check(&c, &good, c.map, STATUS_OK);
    boots_release(&c.boots);
    map_free(c.map);
}

/* Breaks if 0.5.0 is refused before the upgrade or admitted after it, or takes
 * this release for an older one. */
TEST(the_last_release_takes_part_until_the_upgrade)
{
    struct checking c = {.map = sample_map(3, 1, 3)};
    struct hello h = hello_of(c.map, 2, 1);

    h.knows = 0x7ff | 1u << HELLO_VALUE_STEPS_SHIFT; /* as it sends that */
    assert_int_equal(HELLO_KNOWS & 0x7ff, 0x7ff);
    assert_int_equal(hello_level(h.knows), SERVING_LEVEL_MIN);
    assert_int_equal(hello_level(UINT32_MAX), FEATURE_LEVEL);
    for (c.map->level = 1; c.map->level <= FEATURE_LEVEL; c.map->level++)
        check(&c, &h, c.map,
              c.map->level <= SERVING_LEVEL_MIN ? STATUS_OK
                                                : STATUS_WRONG_VERSION);
    boots_release(&c.boots);
    map_free(c.map);
}

/* Breaks if such a node is let in, is not told the way forward, or can make
 * this one stop or distrust its data. */
TEST(an_older_release_is_refused_and_not_believed)
{
    struct checking c = {.map = sample_map(3, 1, 3)};
    const struct trust t = {.map = c.map, .self = 1, .own = &c.own,
                            .boots = &c.boots};
    struct hello h = hello_of(c.map, 2, 1);
    struct buf b = {0};

    h.knows = 0x3ff; /* 0.4.0 */
    h.status = STATUS_NOT_FOUND;
    h.known = (struct boot){.count = 7, .number = 0x77};
    hello_encode(&h, &b);
    /* Releases before that one end before `knows`, or before the lineage. */
    const size_t sizes[] = {b.size, b.size - 4, 68};
    for (unsigned i = 0; i < 2 * ARRAY_LEN(sizes); i++) {
        assert_int_equal(hello_decode(slice_of(b.data, sizes[i / 2]), &h),
                         STATUS_OK);
        c.map->level = i % 2 ? FEATURE_LEVEL : 1;
        check(&c, &h, c.map, STATUS_WRONG_VERSION);
        assert_string_equal(c.why, HELLO_TOO_OLD);
        assert_string_equal(hello_is_outgrown(h.knows, c.map), HELLO_TOO_OLD);
        assert_false(trust_removal(&t, &h) || trust_is_disputed(&t, &h));
        assert_false(c.own.refused || c.own.suspended || c.boots.n);
    }
    buf_release(&b);
    map_free(c.map);
}
