/* test_backup_create.c - the records of a real daemon's groups come into a
 * folder. */
#include "client/cli/backup/backup_chain.h"
#include "client/cli/backup/backup_create.h"
#include "tests/unit/client/cli/backup_rig.h"

static int take(struct backup_create *t, struct cli *cli, struct backup_dir *d,
                const char *path)
{
    static char endpoint[32];

    snprintf(endpoint, sizeof endpoint, "127.0.0.1:%u", shared->port);
    *cli = (struct cli){.endpoints = endpoint, .timeout = 30000,
                        .out = stdout, .err = stderr};
    assert_true(backup_dir_make(d, path));
    memset(d->m.id, 9, ID_BYTES);
    t->cli = cli;
    t->dir = d;
    return backup_create(t);
}

/* Broken: keys would be missing, or be there twice. */
static void each_key_is_taken_once(void **state)
{
    for (unsigned consistent = 0; consistent < 2; consistent++) {
        struct backup_create t = {.consistent = consistent};
        struct slot_set all = {0};
        struct backup_dir d;
        struct cli cli;
        assert_int_equal(take(&t, &cli, &d,
                              path_of(*state, consistent ? "b" : "a")), 0);
        assert_int_equal(t.keys, RIG_KEYS);
        assert_int_equal(d.m.n_groups, 2);
        assert_int_equal(d.m.groups[0].keys + d.m.groups[1].keys, RIG_KEYS);
        for (unsigned i = 0; i < 2; i++) {
            assert_false(slot_set_meets(&all, &d.m.groups[i].slots));
            for (unsigned k = 0; k < SLOT_SET_BYTES; k++)
                all.bits[k] |= d.m.groups[i].slots.bits[k];
            assert_true(d.m.groups[i].version <= d.m.version);
            assert_true(d.m.groups[i].clock > 0);
        }
        assert_int_equal(slot_set_count(&all), SLOT_COUNT);
        backup_dir_close(&d);
    }
}

/* Broken: a backup could not be made slowly, or views would end meanwhile. */
static void a_rate_is_kept(void **state)
{
    struct backup_create t = {.rate = 100000};
    struct backup_dir d;
    struct cli cli;

    assert_int_equal(take(&t, &cli, &d, path_of(*state, "a")), 0);
    assert_int_equal(t.keys, RIG_KEYS);
    backup_dir_close(&d);
}

static unsigned calls;

static int again_once(struct backup_create *t, bool partly)
{
    struct ask a;

    (void)t;
    assert_false(partly);
    if (calls++)
        return 0;
    ask_open(&a, shared->port);
    ask_must_set(&a, "later", "v");
    ask_close(&a);
    return BACKUP_CREATE_AGAIN;
}

/* Broken: views would be read that do not fit the list of keyspaces. */
static void all_begin_again_if_asked(void **state)
{
    struct backup_create t = {.on_views = again_once};
    struct backup_dir d;
    struct cli cli;

    assert_int_equal(take(&t, &cli, &d, path_of(*state, "a")), 0);
    assert_int_equal(calls, 2);
    assert_int_equal(t.keys, RIG_KEYS + 1);
    backup_dir_close(&d);
    SAYS(shared, 0, NULL, "del", "later");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_key_is_taken_once, scratch_setup,
                                        scratch_teardown),
        cmocka_unit_test_setup_teardown(a_rate_is_kept, scratch_setup,
                                        scratch_teardown),
        cmocka_unit_test_setup_teardown(all_begin_again_if_asked, scratch_setup,
                                        scratch_teardown),
    };

    return cmocka_run_group_tests(tests, rig_start, stop_shared);
}
