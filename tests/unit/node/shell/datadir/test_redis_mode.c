/* test_redis_mode.c - the mode that `redis-mode: keep` selects. */
#include "tests/unit/node/shell/bare.h"

#include "node/shell/datadir/redis_mode.h"

#define FIXTURE_TEST(f) TEST_WITH(f, setup, bare_teardown)

static struct cluster_map map;
static char error[DATADIR_ERROR_SIZE];

static int setup(void **state)
{
    bare_setup(state);
    return 0;
}

/* A level of 0 stands for a node without a cluster. */
static bool is_standalone(const struct bare *b, unsigned level)
{
    struct datadir d = b->n.dir;
    bool standalone;

    map.level = level;
    d.map = level ? &map : NULL;
    assert_int_equal(redis_mode_recall(&d, &standalone, error), STATUS_OK);
    return standalone;
}

/* Breaks if a Compose cluster of 0.3.0 or of 0.4.0 changes its mode. */
FIXTURE_TEST(without_a_record_the_level_decides)
{
    assert_true(is_standalone(*state, 0));
    assert_false(is_standalone(*state, 8));
    assert_true(is_standalone(*state, 9));
}

/* Breaks if the mode changes with `coatcheck upgrade`. */
FIXTURE_TEST(the_last_record_holds_at_any_level)
{
    struct bare *b = *state;

    redis_mode_record(&b->n.dir, false);
    assert_false(is_standalone(b, FEATURE_LEVEL));
    redis_mode_record(&b->n.dir, true);
    assert_true(is_standalone(b, 8));
}

/* Breaks if a damaged record selects a mode, or cannot be replaced. */
FIXTURE_TEST(a_damaged_record_is_reported)
{
    struct bare *b = *state;
    bool standalone;

    assert_false(file_replace(b->n.dir.path, "redis-mode", slice_str("clus")));
    assert_int_equal(redis_mode_recall(&b->n.dir, &standalone, error),
                     STATUS_CORRUPT);
    assert_non_null(strstr(error, "set redis-mode to cluster or standalone"));
    redis_mode_record(&b->n.dir, false);
    assert_false(is_standalone(b, FEATURE_LEVEL));
}
