/* test_key_batches.c - batches of the keys of a blocking command. */
#include "tests/unit/test.h"

#include "node/front/redis/blocking/key_batches.h"

enum { KEYS = 16384, GROUPS = 4, BATCH = 64 };

static struct key_batches x;
static bool filled[KEYS];
static uint32_t listed[KEYS], probed;

static void begin(size_t key_size, bool ordered)
{
    static struct slice keys[KEYS];
    static uint32_t groups[KEYS];

    for (uint32_t i = 0; i < KEYS; i++) {
        keys[i].size = key_size;
        groups[i] = 1 + i % GROUPS;
        filled[i] = false;
    }
    probed = 0;
    key_batches_init(&x, keys, groups, KEYS, BATCH);
    key_batches_search(&x, ordered);
}

static bool step(void)
{
    uint32_t batches[KEY_BATCHES_STEP], n = key_batches_step(&x, batches);

    for (uint32_t i = 0; i < n; i++) {
        uint32_t keys = key_batches_keys(&x, batches[i], listed);
        bool found = false;
        for (uint32_t k = 0; k < keys; k++) {
            assert_int_equal(listed[k] % GROUPS, listed[0] % GROUPS);
            found |= filled[listed[k]];
        }
        probed += keys;
        key_batches_report(&x, batches[i], found);
    }
    return n;
}

/* Runs the search to its end. Stores the keys that may have an element in
 * `listed`, and returns their number. */
static uint32_t finish(void)
{
    uint32_t n;

    while (step())
        continue;
    n = key_batches_candidates(&x, listed);
    key_batches_release(&x);
    return n;
}

/* Breaks if a client that waits on empty keys locks slots or stalls the event
 * loop. */
TEST(an_empty_search_reads_each_key_once)
{
    begin(8, true);
    assert_int_equal(x.n, KEYS / BATCH);
    step();
    assert_int_equal(probed, KEY_BATCHES_STEP_KEYS);
    assert_int_equal(finish(), 0);
    assert_int_equal(probed, KEYS);
    begin(KEY_BATCH_BYTES / 2, true);
    assert_int_equal(x.n, KEYS / 2);
    assert_int_equal(finish(), 0);
}

/* Breaks if a blocking pop takes from a later key although an earlier key,
 * already searched, got an element first. */
TEST(a_find_makes_earlier_keys_due_again)
{
    begin(8, true);
    step();
    filled[1] = filled[KEYS - 1] = true;
    assert_int_equal(finish(), BATCH);
    assert_int_equal(listed[0], 1);
}

/* Breaks if a pop from many non-empty lists locks them all, or XREAD stops at
 * the first stream with entries. */
TEST(only_an_ordered_search_ends_early)
{
    begin(8, true);
    memset(filled, true, sizeof filled);
    assert_in_range(finish(), BATCH, GROUPS * BATCH);
    assert_int_equal(probed, KEY_BATCHES_STEP_KEYS);
    begin(8, false);
    filled[0] = filled[KEYS - 1] = true;
    assert_int_equal(finish(), 2 * BATCH);
    assert_int_equal(probed, KEYS);
}
