/* test_machine_access.c - users change by commands in the meta group's log. */
#include "tests/unit/node/core/machine_rig.h"

#include "proto/levels.h"
#include "proto/old_levels.h"
#include "tests/unit/proto/access_sample.h"
#include "tests/unit/proto/map_sample.h"

static struct rig r;

static void begin(void)
{
    rig_init(&r, 11);
    r.m.group = 0;
    r.m.map = sample_map(3, 2, 3);
}

static const struct result *apply(struct buf *value)
{
    const struct result *result =
        rig_do(&r, 1000, (struct operation){.op = OP_ACCESS,
                                            .key = slice_str("-"),
                                            .value = buf_slice(value)});

    buf_release(value);
    return result;
}

static const struct result *put(const char *name, uint64_t epoch)
{
    const struct access_user u = sample_user(name, "admin");
    struct buf value = {0};

    sample_put(&u, epoch, &value);
    return apply(&value);
}

/* Would break: a restart or snapshot loses the users; nodes miss a change to
 * them; or password hashes end up in the map, which every client gets. */
TEST(a_change_is_stored_and_the_map_tells_of_it)
{
    struct write_set kept = {0};
    struct buf map = {0};
    struct machine other;
    uint64_t epoch;

    begin();
    epoch = r.m.map->epoch + 1;
    assert_int_equal(put("somebody", 0)->version, epoch);
    assert_int_equal(r.m.map->access_epoch, epoch);
    assert_int_equal(put("late", 0)->status, STATUS_BUSY);
    assert_int_equal(put("somebody", epoch)->status, STATUS_OK);
    assert_int_equal(r.m.map->epoch, epoch);
    map_encode(r.m.map, &map);
    assert_null(memmem(map.data, map.size, "somebody", 8));
    machine_init(&other, 0);
    assert_int_equal(map_decode(mem_table_single(&r.store, LAYOUT_MAP),
                                &other.map), STATUS_OK);
    assert_int_equal(other.map->access_epoch, epoch);
    mem_table_kept(&r.store, &kept);
    assert_int_equal(machine_load_kept(&other, &kept), STATUS_OK);
    assert_true(slice_equal(buf_slice(&other.access), buf_slice(&r.m.access)));
    machine_release(&other);
    write_set_release(&kept);
    buf_release(&map);
    rig_release(&r);
}

/* Would break: users are enabled while nodes of an earlier release still serve
 * without a login. */
TEST(before_its_level_nothing_changes)
{
    begin();
    r.m.map->level = LEVEL_OF_ACCESS - 1;
    assert_int_equal(put("root", 0)->status, STATUS_WRONG_VERSION);
    assert_int_equal(r.m.access.size + r.m.map->access_epoch, 0);
    rig_release(&r);
}

/* Would break: replicas of two releases disagree about a user with limits, or
 * an earlier release cannot read the users after the last limit is removed. */
TEST(limits_wait_for_their_level)
{
    struct access_user u = sample_user("root", "admin");
    struct access a = {.guarded = true, .n_users = 1, .users = &u};
    struct buf value = {0};

    begin();
    u.limits = (struct access_limits){1, ACCESS_LIMIT_MAX, 3};
    r.m.map->level = ACCESS_EXTENDED_LEVEL - 1;
    sample_put(&u, 0, &value);
    assert_int_equal(apply(&value)->status, STATUS_INVALID);
    access_change_encode(&(struct access_change){.kind = ACCESS_REPLACE},
                         &value);
    access_encode(&a, &value);
    assert_int_equal(apply(&value)->status, STATUS_WRONG_VERSION);
    r.m.map->level = ACCESS_EXTENDED_LEVEL;
    sample_put(&u, 0, &value);
    assert_int_equal(apply(&value)->status, STATUS_OK);
    assert_int_equal(r.m.access.data[0], ACCESS_FORMAT_EXTENDED);
    assert_int_equal(access_decode(buf_slice(&r.m.access), &a, NULL),
                     STATUS_OK);
    assert_memory_equal(&a.users[0].limits, &u.limits, sizeof u.limits);
    u.limits.bytes++;
    sample_put(&u, a.epoch, &value);
    assert_int_equal(apply(&value)->status, STATUS_INVALID);
    assert_int_equal(put("root", a.epoch)->status, STATUS_OK);
    assert_int_equal(r.m.access.data[0], ACCESS_FORMAT);
    access_release(&a);
    rig_release(&r);
}

static enum status require_logins(uint8_t required)
{
    const struct access_change c = {ACCESS_LOGINS, r.m.map->access_epoch,
                                    slice_of(&required, 1)};
    struct buf value = {0};

    access_change_encode(&c, &value);
    return apply(&value)->status;
}

static bool is_guarded(void)
{
    struct access a;
    bool guarded;

    assert_int_equal(access_decode(buf_slice(&r.m.access), &a, NULL),
                     STATUS_OK);
    guarded = a.guarded;
    access_release(&a);
    return guarded;
}

/* Would break: replicas of two releases disagree; each node's request changes
 * the users again; or a cluster with users is opened. */
TEST(logins_are_required_until_a_change_ends_that)
{
    uint64_t epoch;

    begin();
    r.m.map->level = LEVEL_OF_REQUIRED_LOGINS - 1;
    assert_int_equal(require_logins(1), STATUS_WRONG_VERSION);
    r.m.map->level = LEVEL_OF_REQUIRED_LOGINS;
    assert_int_equal(require_logins(2), STATUS_INVALID);
    assert_int_equal(require_logins(1), STATUS_OK);
    epoch = r.m.map->access_epoch;
    assert_int_equal(require_logins(1), STATUS_OK);
    assert_true(is_guarded() && r.m.map->access_epoch == epoch);
    assert_int_equal(require_logins(0), STATUS_OK);
    assert_false(is_guarded());
    assert_int_equal(put("root", r.m.map->access_epoch)->status, STATUS_OK);
    assert_int_equal(require_logins(0), STATUS_INVALID);
    assert_true(is_guarded());
    rig_release(&r);
}

static enum status restored(const char *role)
{
    const struct access_change c = {.kind = ACCESS_RESTORED,
                                    .epoch = r.m.map->access_epoch};
    struct access_user u = sample_user("root", role);
    const struct access a = {.guarded = true, .n_users = 1, .users = &u};
    struct buf value = {0};

    access_change_encode(&c, &value);
    buf_u32(&value, 77);
    buf_u32(&value, 0);
    access_encode(&a, &value);
    return apply(&value)->status;
}

/* Would break: a restored cluster serves its keys without a login, even
 * briefly. */
TEST(a_restore_ends_with_its_users_or_not)
{
    begin();
    assert_int_equal(restored("admin"), STATUS_INVALID);
    r.m.map->restoring = true;
    assert_int_equal(restored("reader"), STATUS_INVALID);
    assert_true(r.m.map->restoring && !r.m.access.size);
    assert_int_equal(restored("admin"), STATUS_OK);
    assert_false(r.m.map->restoring);
    assert_int_equal(r.m.map->next_keyspace, 77);
    assert_int_equal(r.m.map->access_epoch, r.m.map->epoch);
    assert_int_equal(access_epoch(buf_slice(&r.m.access)), r.m.map->epoch);
    rig_release(&r);
}
