/* test_catalog.c - a standby takes over the primary's keyspaces and users. */
#include "tests/unit/node/machine/standby/meta_rig.h"

#include <stdio.h>

#include "proto/old_levels.h"

#define KEYSPACE(name, what, ...)                                              \
    OK(meta_keyspace(&east, name, (struct keyspace_change){                    \
                                      .action = KEYSPACE_##what, __VA_ARGS__}))

static enum status follow(struct slice bytes)
{
    const uint64_t n = state_of(&west)->position.cut.sequence;
    enum status st = ASK(&west, BEGIN, .previous = at(n).cut,
                         .position = at(n + 1), .catalog = bytes);

    return st ? st : ASK(&west, END, .position = at(n + 1));
}

static const struct map_keyspace *named(const struct rig *r, const char *name)
{
    return map_keyspace_named(r->m.map, slice_str(name));
}

static void purge(struct rig *r, uint32_t keyspace)
{
    struct keyspace_change c = {.action = KEYSPACE_PURGED,
                                .keyspace = keyspace};

    for (c.group = 1; c.group <= 2; c.group++)
        OK(meta_keyspace(r, "-", c));
}

/* Returns 0 if there is no such user. */
static uint64_t created(const struct rig *r, const char *name)
{
    const struct access_user *user;
    struct access a;
    uint64_t epoch;

    OK(access_decode(buf_slice(&r->m.access), &a, NULL));
    user = access_user_find(&a, slice_str(name));
    epoch = user ? user->created : 0;
    access_release(&a);
    return epoch;
}

/* Would break: records land in the wrong keyspace, or its quota misses them. */
META_TEST(keyspaces_keep_their_ids)
{
    const struct cluster_map *borrowed; /* as by an EFFECT_MAP_SAVE */
    uint64_t epoch;

    KEYSPACE("a", CREATE);
    open_west();
    borrowed = west.m.map;
    KEYSPACE("a", DROP);
    KEYSPACE("a", CREATE, .set = KEYSPACE_SET_KEYS, .keys_max = 5);
    KEYSPACE("b", CREATE, .set = KEYSPACE_SET_TOGETHER);
    KEYSPACE("gone", CREATE);
    KEYSPACE("gone", DROP);
    KEYSPACE("default", ALTER, .set = KEYSPACE_SET_TTL, .default_ttl_ms = 9);
    east.m.map->notify = 3;
    east.m.map->role.forced = 2;
    east.m.map->archive_fence_ms = 30000;
    OK(follow(catalog_of(&east)));
    assert_ptr_equal(west.m.map, borrowed);
    assert_int_equal(map_keyspace_find(west.m.map, 1)->state,
                     KEYSPACE_DROPPING);
    assert_int_equal(named(&west, "a")->id, named(&east, "a")->id);
    assert_int_equal(named(&west, "a")->keys_max, 5);
    assert_true(named(&west, "a")->counted_late);
    assert_int_equal(named(&west, "b")->id, named(&east, "b")->id);
    assert_int_equal(named(&west, "default")->default_ttl_ms, 9);
    assert_int_equal(west.m.map->next_keyspace, east.m.map->next_keyspace);
    assert_int_equal(west.m.map->notify, 3);
    assert_int_equal(west.m.map->role.forced, 2);
    assert_int_equal(state_of(&west)->fence_ms, 30000);
    epoch = west.m.map->epoch;
    OK(follow(catalog_of(&east)));
    assert_int_equal(west.m.map->epoch, epoch);
}

/* Would break: a standby that catches up over many drops stops for good, or is
 * promoted with only some of them. */
META_TEST(many_drops_take_several_attempts)
{
    enum { COUNT = KEYSPACE_DROPPING_MAX + 1 };
    char names[COUNT][16];

    for (unsigned i = 0; i < COUNT; i++) {
        snprintf(names[i], sizeof names[i], "k%u", i);
        KEYSPACE(names[i], CREATE);
    }
    open_west();
    for (unsigned i = 0; i < COUNT; i++) {
        KEYSPACE(names[i], DROP);
        purge(&east, i + 1);
    }
    assert_int_equal(follow(catalog_of(&east)), STATUS_BUSY);
    REFUSED(ASK(&west, FORCE_NOW));
    REFUSED(ASK(&west, END, .position = at(2)));
    REFUSED(ASK(&west, BEGIN, .previous = at(2).cut, .position = at(3)));
    purge(&west, 1);
    OK(follow(catalog_of(&east)));
    assert_null(named(&west, names[COUNT - 1]));
}

/* Would break: a partly applied catalog blocks the last resort, or the drops
 * that it began. */
META_TEST(a_partial_catalog_can_be_abandoned)
{
    char names[KEYSPACE_DROPPING_MAX + 1][16];

    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        snprintf(names[i], sizeof names[i], "k%u", i);
        KEYSPACE(names[i], CREATE);
    }
    open_west();
    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        KEYSPACE(names[i], DROP);
        purge(&east, i + 1);
    }
    assert_int_equal(follow(catalog_of(&east)), STATUS_BUSY);
    OK(ASK(&west, ABANDON));
    OK(ASK(&west, FORCE_TORN));
    assert_false(state_of(&west)->catalog_pending);
    purge(&west, 1);
    assert_non_null(named(&west, names[KEYSPACE_DROPPING_MAX]));
    OK(map_check(west.m.map, NULL));
}

/* Would break: a protected standby opens up, or a user's retries and logins
 * are taken for those of another user with that name. */
META_TEST(the_primarys_users_replace_the_standbys)
{
    uint64_t epoch;

    OK(meta_add_admin(&west, "local"));
    open_west();
    assert_true(created(&west, "local"));
    east.m.map->epoch += 100;
    OK(meta_add_admin(&east, "ann"));
    OK(follow(catalog_of(&east)));
    assert_false(created(&west, "local"));
    assert_int_equal(created(&west, "ann"), created(&east, "ann"));
    epoch = west.m.map->epoch;
    assert_true(epoch >= created(&east, "ann"));
    OK(follow(catalog_of(&east)));
    assert_int_equal(west.m.map->epoch, epoch);
}

/* Would break: no node can join a standby that requires a login. */
META_TEST(a_standby_keeps_its_join_tokens)
{
    static const uint8_t hash[32];
    const struct access_secret token = {.kind = SECRET_TOKEN, .expires = now,
                                        .label = slice_str("join"),
                                        .hash = slice_of(hash, sizeof hash)};
    struct buf body = {0};
    struct access a;

    OK(meta_add_admin(&east, "ann"));
    open_west();
    access_secret_encode(&token, &body);
    OK(meta_access(&west, ACCESS_TICKET, &body));
    OK(meta_add_admin(&east, "bob"));
    OK(follow(catalog_of(&east)));
    OK(access_decode(buf_slice(&west.m.access), &a, NULL));
    assert_int_equal(a.n_users, 2);
    assert_int_equal(a.n_tickets, 1);
    access_release(&a);
}

META_TEST(a_bad_catalog_changes_nothing)
{
    KEYSPACE("a", CREATE);
    open_west();
    assert_int_equal(follow(slice_str("junk")), STATUS_CORRUPT);
    KEYSPACE("a", DROP);
    buf_u8(&east.m.access, 1);
    assert_int_not_equal(follow(catalog_of(&east)), STATUS_OK);
    assert_non_null(named(&west, "a"));
    assert_int_equal(state_of(&west)->file.cut.id, 0);
}

/* Would break: replicas of 0.4.0, which refuse its format, would differ. */
META_TEST(a_catalog_above_the_level_is_refused)
{
    struct backup_manifest m;
    uint32_t format;

    open_west();
    OK(backup_manifest_decode(catalog_of(&east), &m, &format));
    m.level = LEVEL_OF_BACKUP_FORMATS;
    buf_clear(&catalog);
    backup_manifest_encode(&m, &catalog);
    backup_manifest_release(&m);
    west.m.map->level = LEVEL_OF_BACKUP_FORMATS - 1;
    assert_int_equal(follow(buf_slice(&catalog)), STATUS_WRONG_VERSION);
}
