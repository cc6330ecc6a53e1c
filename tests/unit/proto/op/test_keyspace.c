/* test_keyspace.c - keyspaces come, change and go in the map. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/unit/test.h"

#include "proto/archive/archive.h"
#include "proto/map/map_change.h"
#include "proto/old_levels.h"
#include "proto/op/keyspace.h"
#include "proto/op/round.h"
#include "proto/slot.h"
#include "tests/unit/proto/map_sample.h"

static struct cluster_map *m;

static int begin(void **state)
{
    (void)state;
    m = sample_map(3, 4, 3);
    return 0;
}

static int end(void **state)
{
    (void)state;
    /* Whatever happened: the map is a legal one and survives its codec. */
    struct buf a = {0}, b = {0};
    struct cluster_map *copy;
    assert_int_equal(map_check(m, NULL), STATUS_OK);
    map_encode(m, &a);
    assert_int_equal(map_decode(buf_slice(&a), &copy), STATUS_OK);
    map_encode(copy, &b);
    assert_int_equal(a.size, b.size);
    assert_memory_equal(a.data, b.data, a.size);
    assert_int_equal(copy->n_keyspaces, m->n_keyspaces);
    assert_memory_equal(copy->keyspaces, m->keyspaces,
                        m->n_keyspaces * sizeof *m->keyspaces);
    assert_int_equal(copy->n_purged, m->n_purged);
    assert_int_equal(copy->next_keyspace, m->next_keyspace);
    assert_int_equal(copy->next_together, m->next_together);
    buf_release(&a);
    buf_release(&b);
    map_free(copy);
    map_free(m);
    return 0;
}

static uint32_t id;

static enum status change(const char *name, enum keyspace_action action,
                          uint32_t set, uint64_t keys, uint64_t bytes,
                          uint64_t ttl)
{
    struct keyspace_change c = {action, set, keys, bytes, ttl, 0, 0};

    return keyspace_apply(m, slice_str(name), &c, &id);
}

static enum status purged(uint32_t keyspace, uint32_t group)
{
    struct keyspace_change c = {.action = KEYSPACE_PURGED,
                                .keyspace = keyspace, .group = group};

    return keyspace_apply(m, slice_str("x"), &c, &id);
}

#define FIXTURE_TEST(f) TEST_WITH(f, begin, end)

FIXTURE_TEST(creating_twice_changes_nothing)
{
    uint64_t epoch = m->epoch;

    assert_int_equal(change("carts", KEYSPACE_CREATE, 7, 100, 0, 5000),
                     STATUS_OK);
    assert_int_equal(id, 1);
    assert_int_equal(m->epoch, epoch + 1);
    assert_int_equal(change("carts", KEYSPACE_CREATE, 7, 100, 0, 5000),
                     STATUS_OK);
    assert_int_equal(id, 1);
    assert_int_equal(m->epoch, epoch + 1);
    assert_int_equal(change("carts", KEYSPACE_CREATE, 0, 0, 0, 0),
                     STATUS_EXISTS);
    assert_int_equal(map_keyspace_named(m, slice_str("carts"))->keys_max, 100);
    assert_int_equal(map_keyspace_find(m, 1)->default_ttl_ms, 5000);
    assert_int_equal(map_keyspace_find(m, 1)->changed, m->epoch);
    assert_null(map_keyspace_find(m, 2));
}

FIXTURE_TEST(bad_names_and_too_many_are_refused)
{
    char name[KEYSPACE_NAME_MAX + 2];

    assert_int_equal(change("a b", KEYSPACE_CREATE, 0, 0, 0, 0),
                     STATUS_INVALID);
    assert_int_equal(change("", KEYSPACE_CREATE, 0, 0, 0, 0), STATUS_INVALID);
    memset(name, 'n', sizeof name);
    name[sizeof name - 1] = 0;
    assert_int_equal(change(name, KEYSPACE_CREATE, 0, 0, 0, 0),
                     STATUS_INVALID);
    name[KEYSPACE_NAME_MAX] = 0;
    assert_int_equal(change(name, KEYSPACE_CREATE, 0, 0, 0, 0), STATUS_OK);
    for (unsigned i = m->n_keyspaces; i < KEYSPACE_COUNT_MAX; i++) {
        snprintf(name, sizeof name, "k%u", i);
        assert_int_equal(change(name, KEYSPACE_CREATE, 0, 0, 0, 0),
                         STATUS_OK);
    }
    assert_int_equal(change("more", KEYSPACE_CREATE, 0, 0, 0, 0),
                     STATUS_TOO_LARGE);
}

/* Nobody has counted the keys of a keyspace that was created without limits. */
FIXTURE_TEST(limits_change_only_where_keys_are_counted)
{
    m->level = LEVEL_OF_EVICTION - 1;
    assert_int_equal(change("free", KEYSPACE_CREATE, 0, 0, 0, 0), STATUS_OK);
    assert_int_equal(change("free", KEYSPACE_ALTER, KEYSPACE_SET_KEYS, 5, 0,
                            0), STATUS_INVALID);
    assert_int_equal(map_keyspace_named(m, slice_str("free"))->keys_max, 0);
    assert_int_equal(change("free", KEYSPACE_ALTER, KEYSPACE_SET_TTL, 5, 0,
                            9), STATUS_OK);
    assert_int_equal(map_keyspace_named(m, slice_str("free"))->default_ttl_ms,
                     9);
    assert_int_equal(change("full", KEYSPACE_CREATE, KEYSPACE_SET_BYTES, 0, 5,
                            0), STATUS_OK);
    assert_int_equal(change("full", KEYSPACE_ALTER, KEYSPACE_SET_BYTES, 0, 0,
                            0), STATUS_OK); /* none for a while */
    assert_int_equal(change("full", KEYSPACE_ALTER, KEYSPACE_SET_KEYS, 7, 0,
                            0), STATUS_OK);
    assert_int_equal(map_keyspace_named(m, slice_str("full"))->keys_max, 7);
    assert_int_equal(change("none", KEYSPACE_ALTER, 0, 0, 0, 0),
                     STATUS_NO_KEYSPACE);
}

FIXTURE_TEST(eviction_needs_its_level_and_a_limit)
{
    const uint32_t set = KEYSPACE_SET_KEYS | KEYSPACE_SET_EVICT_OLDEST;

    m->level = LEVEL_OF_EVICTION - 1;
    assert_int_equal(change("c", KEYSPACE_CREATE, set, 5, 0, 0),
                     STATUS_WRONG_VERSION);
    m->level = LEVEL_OF_EVICTION;
    assert_int_equal(change("c", KEYSPACE_CREATE, set, 0, 0, 0),
                     STATUS_INVALID);
    assert_int_equal(change("default", KEYSPACE_ALTER, set, 5, 0, 0),
                     STATUS_OK);
    assert_int_equal(change("default", KEYSPACE_ALTER, KEYSPACE_SET_KEYS, 0, 0,
                            0), STATUS_INVALID);
    assert_true(m->keyspaces[0].counted && m->keyspaces[0].counted_late);
    assert_int_equal(m->keyspaces[0].evict, EVICT_OLDEST);
    assert_int_equal(m->keyspaces[0].keys_max, 5);
}

/* Its name is free at once; its id is never given again; the map remembers it
 * until every group has removed the data. */
FIXTURE_TEST(a_dropped_keyspace_is_forgotten_when_all_have_purged)
{
    assert_int_equal(change("a", KEYSPACE_CREATE, 0, 0, 0, 0), STATUS_OK);
    assert_int_equal(change("a", KEYSPACE_DROP, 0, 0, 0, 0), STATUS_OK);
    assert_null(map_keyspace_named(m, slice_str("a")));
    assert_int_equal(map_keyspace_find(m, 1)->state, KEYSPACE_DROPPING);
    assert_int_equal(change("a", KEYSPACE_DROP, 0, 0, 0, 0),
                     STATUS_NO_KEYSPACE);
    assert_int_equal(change("a", KEYSPACE_CREATE, 0, 0, 0, 0), STATUS_OK);
    assert_int_equal(id, 2);
    assert_int_equal(map_check(m, NULL), STATUS_OK);
    assert_int_equal(purged(2, 1), STATUS_OK); /* is not being dropped */
    assert_int_equal(m->n_purged, 0);
    for (uint32_t g = 1; g <= 4; g++) {
        assert_non_null(map_keyspace_find(m, 1));
        assert_int_equal(purged(1, g), STATUS_OK);
        assert_int_equal(purged(1, g), STATUS_OK);
        assert_int_equal(map_check(m, NULL), STATUS_OK);
    }
    assert_null(map_keyspace_find(m, 1));
    assert_int_equal(m->n_purged, 0);
    assert_non_null(map_keyspace_find(m, 2));
}

static uint32_t together(const char *name)
{
    assert_int_equal(change(name, KEYSPACE_CREATE, KEYSPACE_SET_TOGETHER, 0,
                            0, 0), STATUS_OK);
    assert_true(keyspace_is_together(id));
    return id;
}

/* Several nodes make a database at once; somebody had made one by hand. */
FIXTURE_TEST(keys_live_together_or_not_for_ever)
{
    uint32_t first = together("db1");

    assert_int_equal(together("db1"), first);
    assert_int_equal(change("db1", KEYSPACE_CREATE, 0, 0, 0, 0),
                     STATUS_EXISTS);
    assert_int_equal(change("db2", KEYSPACE_CREATE, 0, 0, 0, 0), STATUS_OK);
    assert_int_equal(id, 1); /* numbers of its own */
    assert_int_equal(change("db2", KEYSPACE_CREATE, KEYSPACE_SET_TOGETHER, 0,
                            0, 0), STATUS_EXISTS);
    assert_int_equal(id, 1);
    assert_false(map_keyspace_given(m, 2));
    assert_true(map_keyspace_given(m, first));
    assert_false(map_keyspace_given(m, first + KEYSPACE_CHOICES));
}

/* Broken: one group would have all databases, and the others nothing to do. */
FIXTURE_TEST(those_that_live_together_are_in_different_groups)
{
    unsigned nodes[4] = {0}, have[17] = {0};
    char name[16];

    map_free(m);
    m = sample_map(3, 16, 3);
    for (unsigned i = 1; i < 16; i++) {
        const struct map_group *g;
        snprintf(name, sizeof name, "db%u", i);
        g = map_group_find(m, m->owner[slot_in(together(name),
                                               slice_str("k"))]);
        assert_int_equal(have[g->id]++, 0);
        nodes[g->replicas[0].node]++;
        if (i == 3) /* and their leaders are on different nodes */
            assert_true(nodes[1] == 1 && nodes[2] == 1 && nodes[3] == 1);
    }
}

FIXTURE_TEST(the_default_keyspace_stays)
{
    assert_int_equal(change("default", KEYSPACE_DROP, 0, 0, 0, 0),
                     STATUS_INVALID);
    assert_int_equal(change("nobody", KEYSPACE_DROP, 0, 0, 0, 0),
                     STATUS_NO_KEYSPACE);
    assert_int_equal(change("default", KEYSPACE_ALTER, KEYSPACE_SET_TTL, 0, 0,
                            60000), STATUS_OK);
}

FIXTURE_TEST(a_stream_needs_its_level_and_a_valid_retention)
{
    struct keyspace_change c = {.action = KEYSPACE_CREATE,
                                .set = KEYSPACE_SET_STREAM, .stream_ms = 1000};
    const struct slice name = slice_str("orders");
    struct buf bytes = {0};

    m->level = LEVEL_OF_CHANGE_STREAMS - 1;
    assert_int_equal(keyspace_apply(m, name, &c, &id), STATUS_WRONG_VERSION);
    m->level++;
    assert_int_equal(keyspace_apply(m, name, &c, &id), STATUS_OK);
    assert_int_equal(map_keyspace_find(m, id)->altered, m->epoch);
    assert_int_equal(change("orders", KEYSPACE_CREATE, 0, 0, 0, 0), STATUS_OK);
    c.stream_ms = 0;
    assert_int_equal(keyspace_apply(m, name, &c, &id), STATUS_EXISTS);
    c.stream_ms = 999;
    keyspace_change_encode(&c, &bytes);
    assert_int_equal(keyspace_change_decode(buf_slice(&bytes), true, &c),
                     STATUS_INVALID);
    buf_release(&bytes);
}

static bool is_atomic(const char *name)
{
    return map_keyspace_named(m, slice_str(name))->atomic;
}

static enum status with(const char *name, enum keyspace_action action,
                        uint32_t set)
{
    return change(name, action, set, 0, 0, 0);
}

/* Broken: a script that creates its keyspace at every start fails, or resets
 * the operator's choice. */
FIXTURE_TEST(new_keyspaces_are_atomic_until_altered)
{
    uint64_t epoch;

    assert_int_equal(with("a", KEYSPACE_CREATE, 0), STATUS_OK);
    assert_int_equal(with("b", KEYSPACE_CREATE, KEYSPACE_SET_PER_KEY),
                     STATUS_OK);
    assert_true(is_atomic("default") && is_atomic("a") && !is_atomic("b"));
    epoch = m->epoch;
    assert_int_equal(with("b", KEYSPACE_CREATE, 0), STATUS_OK);
    assert_int_equal(with("b", KEYSPACE_CREATE, KEYSPACE_SET_ATOMIC),
                     STATUS_EXISTS);
    assert_int_equal(with("a", KEYSPACE_ALTER, KEYSPACE_SET_TTL), STATUS_OK);
    assert_int_equal(m->epoch, epoch);
    assert_int_equal(with("default", KEYSPACE_ALTER, KEYSPACE_SET_PER_KEY),
                     STATUS_OK);
    assert_int_equal(m->epoch, epoch + 1);
    assert_true(!is_atomic("default") && is_atomic("a") && !is_atomic("b"));

    assert_int_equal(with("t", KEYSPACE_CREATE,
                          KEYSPACE_SET_TOGETHER | KEYSPACE_SET_ATOMIC),
                     STATUS_INVALID);
    assert_int_equal(with("t", KEYSPACE_CREATE, KEYSPACE_SET_TOGETHER),
                     STATUS_OK);
    assert_int_equal(with("t", KEYSPACE_ALTER, KEYSPACE_SET_ATOMIC),
                     STATUS_INVALID);
    assert_false(is_atomic("t"));
}

/* Broken: replicas of two releases have different maps, or an upgrade slows a
 * running program down. */
FIXTURE_TEST(below_its_level_nothing_is_atomic)
{
    const struct map_keyspace saved = {.id = 7, .name = "r", .atomic = true};
    bool same;

    m->level = LEVEL_OF_ATOMIC_KEYSPACES - 1;
    assert_int_equal(with("old", KEYSPACE_CREATE, KEYSPACE_SET_PER_KEY),
                     STATUS_WRONG_VERSION);
    assert_int_equal(with("old", KEYSPACE_CREATE, 0), STATUS_OK);
    assert_int_equal(with("old", KEYSPACE_ALTER, KEYSPACE_SET_ATOMIC),
                     STATUS_WRONG_VERSION);
    for (unsigned again = 0; again < 2; again++) {
        assert_int_equal(keyspace_restore(m, &saved, &same), STATUS_OK);
        assert_int_equal(same, again);
    }
    m->level++;
    assert_int_equal(with("old", KEYSPACE_CREATE, 0), STATUS_OK);
    assert_true(!is_atomic("old") && !is_atomic("r"));
    assert_int_equal(with("old", KEYSPACE_ALTER, KEYSPACE_SET_ATOMIC),
                     STATUS_OK);
    assert_int_equal(keyspace_restore(m, &saved, &same), STATUS_OK);
    assert_true(is_atomic("old") && is_atomic("r") && !same);
}

FIXTURE_TEST(only_some_are_dropped_at_the_same_time)
{
    char name[16];

    for (unsigned i = 0; i <= KEYSPACE_DROPPING_MAX; i++) {
        snprintf(name, sizeof name, "k%u", i);
        assert_int_equal(change(name, KEYSPACE_CREATE, 0, 0, 0, 0),
                         STATUS_OK);
        assert_int_equal(change(name, KEYSPACE_DROP, 0, 0, 0, 0),
                         i < KEYSPACE_DROPPING_MAX ? STATUS_OK : STATUS_BUSY);
    }
}

/* Broken: a keyspace is being dropped for ever, as all others have purged it
 * and the group that has not is no more. */
FIXTURE_TEST(who_leaves_the_map_holds_up_no_drop)
{
    struct map_change add = {.kind = MAP_GROUP_ADD}, leave = {
        .kind = MAP_GROUP_LEAVE};
    uint64_t group;
    uint32_t keyspace;

    assert_int_equal(map_change_apply(m, &add, &group, NULL), STATUS_OK);
    leave.group = (uint32_t)group;
    assert_int_equal(change("k", KEYSPACE_CREATE, 0, 0, 0, 0), STATUS_OK);
    keyspace = id;
    assert_int_equal(change("k", KEYSPACE_DROP, 0, 0, 0, 0), STATUS_OK);
    for (unsigned i = 1; i < m->n_groups - 1; i++)
        assert_int_equal(purged(keyspace, m->groups[i].id), STATUS_OK);
    assert_non_null(map_keyspace_find(m, keyspace));
    assert_int_equal(map_change_apply(m, &leave, NULL, NULL), STATUS_OK);
    assert_null(map_keyspace_find(m, keyspace));
    assert_int_equal(m->n_purged, 0);
}

FIXTURE_TEST(changes_read_back_as_written)
{
    struct keyspace_change c = {KEYSPACE_PURGED, 7, 1, 2, 3, 4, 5}, got;
    struct buf b = {0};

    keyspace_change_encode(&c, &b);
    assert_int_equal(keyspace_change_decode(buf_slice(&b), false, &got),
                     STATUS_OK);
    assert_memory_equal(&c, &got, sizeof c);
    b.data[2] |= KEYSPACE_SET_TOGETHER; /* it is too late for that */
    assert_int_equal(keyspace_change_decode(buf_slice(&b), false, &got),
                     STATUS_INVALID);
    b.data[2] = KEYSPACE_SET_ATOMIC | KEYSPACE_SET_PER_KEY;
    assert_int_equal(keyspace_change_decode(buf_slice(&b), false, &got),
                     STATUS_INVALID);
    b.data[2] = KEYSPACE_SET_ATOMIC;
    assert_int_equal(keyspace_change_decode(buf_slice(&b), true, &got),
                     STATUS_INVALID); /* no client says so */
    for (size_t n = 0; n < b.size; n++)
        assert_int_not_equal(keyspace_change_decode(slice_of(b.data, n),
                                                    false, &got),
                             STATUS_OK);
    b.data[0] = 9;
    b.size -= 8;
    assert_int_equal(keyspace_change_decode(buf_slice(&b), false, &got),
                     STATUS_INVALID);
    buf_release(&b);
}

/* Would break: replicas of 0.2.0 diverge, or it cannot read an archive. */
static void expect_fallback(uint8_t policy, const char *name, uint8_t base,
                            unsigned level)
{
    const struct map_keyspace saved = {.id = 7, .name = "r", .counted = true,
                                       .keys_max = 9, .evict = policy};
    const uint32_t lru = keyspace_evict_bit(slice_str(name));
    struct backup_manifest read;
    struct buf catalog = {0};
    uint32_t format;
    bool same;

    m->level = level - 1;
    assert_int_equal(keyspace_restore(m, &saved, &same), STATUS_OK);
    assert_int_equal(with("r", KEYSPACE_ALTER, lru), STATUS_WRONG_VERSION);
    assert_int_equal(map_keyspace_find(m, 7)->evict, base);
    m->level++;
    assert_int_equal(keyspace_restore(m, &saved, &same), STATUS_OK);
    archive_catalog_encode(m, slice_of("", 0), &catalog);
    assert_false(backup_manifest_decode(buf_slice(&catalog), &read, &format));
    assert_int_equal(read.keyspaces[1].evict, base);
    backup_manifest_release(&read);
    assert_false(archive_catalog_decode(buf_slice(&catalog), &read));
    assert_int_equal(read.keyspaces[1].evict, policy);
    backup_manifest_release(&read);
    buf_release(&catalog);
}

FIXTURE_TEST(unused_is_oldest_below_its_level)
{
    expect_fallback(EVICT_UNUSED, "lru", EVICT_OLDEST, 8);
}

FIXTURE_TEST(volatile_lru_is_ttl_below_its_level)
{
    expect_fallback(EVICT_VOLATILE_LRU, "volatile-lru", EVICT_TTL, 9);
}

/* Breaks if a few groups coordinate all keyspaces, or if a replica picks other
 * ids than release 0.2.0 before the upgrade. */
TEST(coordinators_are_in_different_groups)
{
    for (unsigned level = LEVEL_OF_ARCS - 1; level <= LEVEL_OF_ARCS; level++) {
        unsigned have[13] = {0};

        m = sample_map(3, 12, 3);
        m->level = level;
        have[m->owner[round_slot(0)]]++;
        for (unsigned i = 1; i < 8; i++) {
            const char name[] = {(char)('a' + i), 0};

            assert_int_equal(change(name, KEYSPACE_CREATE, 0, 0, 0, 0), 0);
            if (level < LEVEL_OF_ARCS)
                assert_int_equal(id, i);
            else
                assert_int_equal(have[m->owner[round_slot(id)]]++, 0);
        }
        end(NULL);
    }
}
