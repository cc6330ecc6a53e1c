/* test_lineage.c - owners of an archive, and a standby's way through it. */
#include "tests/unit/test.h"

#include "proto/archive/lineage.h"

enum { EAST = 1, WEST, NORTH };

static struct archive_lineage lineage;

/* Timelines are numbered. Cut N of timeline T has the ID 1000 T + N. */
static struct archive_point cut(unsigned timeline, uint64_t sequence)
{
    return (struct archive_point){sequence, timeline * 1000UL + sequence, 0};
}

static void add(unsigned timeline, unsigned generation, uint8_t cluster,
                unsigned parent, uint64_t start)
{
    struct archive_timeline file = {.start = cut(timeline, start),
                                    .primary = {generation, {cluster}}};
    struct buf bytes = {0};

    if (parent) {
        memcpy(file.parent, archive_timeline_name(parent, 0).text,
               sizeof file.parent);
        file.parent_cut = cut(parent, start);
    }
    archive_timeline_encode(&file, &bytes);
    assert_false(archive_timeline_decode(buf_slice(&bytes), &file));
    buf_release(&bytes);
    lineage_add_timeline(&lineage, archive_timeline_name(timeline, 0).text,
                         &file);
}

static void mark(unsigned generation, uint8_t cluster)
{
    struct archive_name name =
        archive_marker_name(&(struct archive_marker){generation, {cluster}});

    lineage_add_marker(&lineage, strchr(name.text, '/') + 1);
}

static bool is_deposed(unsigned generation, uint8_t cluster)
{
    return lineage_deposes(&lineage,
                           &(struct archive_marker){generation, {cluster}});
}

static struct lineage_step north_at(unsigned timeline, uint64_t sequence,
                                    enum lineage_action expected)
{
    struct lineage_step step = lineage_next(
        &lineage, (uint8_t[ID_BYTES]){NORTH},
        archive_timeline_name(timeline, 0).text, cut(timeline, sequence));

    assert_int_equal(step.action, expected);
    return step;
}

static void must_jump(unsigned from, uint64_t sequence, unsigned to)
{
    assert_string_equal(
        north_at(from, sequence, LINEAGE_JUMP).timeline->name.text,
        archive_timeline_name(to, 0).text);
}

static uint64_t next_generation(uint8_t id, uint64_t known)
{
    const uint8_t cluster[ID_BYTES] = {id};

    return lineage_next_marker(&lineage, cluster, known).generation;
}

static int setup(void **state UNUSED)
{
    add(1, 0, EAST, 0, 1);
    return 0;
}

static int teardown(void **state UNUSED)
{
    lineage_release(&lineage);
    return 0;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

FIXTURE_TEST(rival_promotions_leave_one_primary)
{
    lineage_add_marker(&lineage, "000009-notes");
    assert_false(is_deposed(0, EAST));
    mark(1, NORTH);
    mark(1, WEST);
    assert_true(is_deposed(0, EAST));
    assert_true(is_deposed(1, WEST));
    assert_false(is_deposed(1, NORTH));
    assert_false(is_deposed(0, NORTH)); /* it was rolled back */
    assert_false(is_deposed(2, WEST));  /* its marker is not written yet */
    assert_int_equal(next_generation(WEST, 0), 3);
    assert_int_equal(next_generation(WEST, 5), 7);
    assert_int_equal(next_generation(NORTH, 0), 1); /* it was interrupted */
}

/* North was promoted without the archive, and its ID would win a tie. */
FIXTURE_TEST(the_first_to_reach_the_archive_wins)
{
    const struct archive_marker west = {1, {WEST}};

    assert_int_equal(next_generation(WEST, 0), 2);
    assert_int_equal(lineage_claim(&lineage, west).generation, 2);
    mark(2, WEST);
    assert_int_equal(lineage_claim(&lineage, west).generation, 2);
    assert_true(is_deposed(1, NORTH));
}

FIXTURE_TEST(a_standby_never_passes_a_parent_cut)
{
    assert_int_equal(north_at(1, 5, LINEAGE_APPLY).last, UINT64_MAX);
    mark(1, WEST);
    north_at(1, 5, LINEAGE_WAIT);
    add(2, 1, WEST, 1, 10);
    add(3, 2, EAST, 2, 11);
    assert_int_equal(north_at(1, 5, LINEAGE_APPLY).last, 10);
    must_jump(1, 10, 2);
    assert_int_equal(north_at(2, 10, LINEAGE_APPLY).last, 11);
    must_jump(2, 11, 3);
    north_at(1, 11, LINEAGE_FORK);
    north_at(9, 10, LINEAGE_UNKNOWN);
    mark(3, NORTH);
    north_at(3, 11, LINEAGE_APPLY);
}

FIXTURE_TEST(a_standby_leaves_a_child_without_changes)
{
    add(2, 1, WEST, 1, 10);
    add(3, 2, EAST, 1, 10);
    must_jump(1, 10, 3);
    must_jump(2, 10, 3);
    north_at(2, 11, LINEAGE_FORK);
}

FIXTURE_TEST(an_old_primarys_timeline_is_ignored)
{
    add(3, 0, EAST, 0, 50);
    assert_int_equal(north_at(1, 5, LINEAGE_FORK).last, UINT64_MAX);
    add(2, 1, WEST, 1, 10);
    must_jump(1, 10, 2);
}

/* Otherwise a promotion would lose archived changes from before the gap. */
FIXTURE_TEST(a_standby_follows_switches_up_to_a_gap)
{
    add(2, 1, WEST, 1, 10);
    add(3, 1, WEST, 0, 50);
    assert_int_equal(north_at(1, 5, LINEAGE_APPLY).last, 10);
    must_jump(1, 10, 2);
    assert_int_equal(north_at(2, 10, LINEAGE_FORK).last, UINT64_MAX);
}
