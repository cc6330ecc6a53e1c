/* test_salvage_files.c - a salvage outlives the segments of the log. */
#include "tests/unit/node/shell/bare.h"

#include "node/shell/datadir/replica_id.h"
#include "node/shell/datadir/salvage_files.h"

/* Saves a salvage with this term, and returns the term after the merge. */
static uint64_t save(const struct bare *b, uint64_t replica, uint64_t term)
{
    static const uint8_t none[WAL_INSTALL_ID_BYTES];
    struct wal_damage damage = {.kind = WAL_DAMAGE_BODY, .segment = 1};
    const struct wal_recovered log = {.damage = &damage, .n_damage = 1,
                                      .last_segment = 1};
    struct wal_salvage *s = wal_salvage_new(1, 1, 1, none);

    s->term = term;
    assert_int_equal(salvage_files_save(&b->n, &log, replica, s), STATUS_OK);
    term = s->term;
    wal_salvage_free(s);
    return term;
}

/* Breaks if a restart forgets the salvage, if another replica inherits it, or
 * if it remains after its replica. */
TEST_WITH(a_salvage_belongs_to_its_replica, bare_log_setup, bare_teardown)
{
    struct bare *b = *state;

    bare_reset(b, 1, 1);
    bare_settle(b);
    assert_int_equal(replica_id_write(&b->n, 1, 7, 1), STATUS_OK);
    assert_int_equal(save(b, 7, 5), 5);
    assert_int_equal(save(b, 7, 1), 5);
    assert_int_equal(save(b, 8, 1), 1);
    assert_true(file_exists(
        path_of(b->n.dir.path, "groups/1/salvage/0000000000000001.seg")));
    assert_int_equal(replica_id_remove(&b->n, 1), STATUS_OK);
    assert_false(file_exists(path_of(b->n.dir.path, "groups/1")));
}
