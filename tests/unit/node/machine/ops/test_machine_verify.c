/* test_machine_verify.c - VERIFY fixes the key range and the log position at
 * which replicas compare their stores. */
#include "tests/unit/node/core/machine_rig.h"

static struct operation verify(uint64_t bytes, const char *from)
{
    return (struct operation){.op = OP_VERIFY, .argument = bytes,
                              .value = slice_str(from)};
}

/* Would break: faster replicas apply later entries before computing their
 * digest. */
TEST(verify_ends_its_step_and_changes_nothing)
{
    struct rig r;
    uint64_t digest;

    rig_init(&r, 3);
    rig_do(&r, 1000, rig_op(OP_SET, "k", "v", 0));
    assert_int_equal(machine_step_full(&r.step), false);
    digest = r.store.digest;
    rig_do(&r, 1000, verify(77, "d123"));
    assert_int_equal(r.results[0].status, STATUS_OK);
    assert_int_equal(machine_step_full(&r.step), true);
    assert_int_equal(r.store.digest, digest);
    assert_int_equal(r.m.verify.index, r.index);
    assert_int_equal(r.m.verify.bytes_max, 77);
    assert_slice(buf_slice(&r.m.verify.from), "d123");
    rig_do(&r, 1000, rig_op(OP_SET, "k", "w", 0));
    assert_int_equal(machine_step_full(&r.step), false);
    assert_int_equal(r.m.verify.index, r.index - 1);
    rig_release(&r);
}

static enum status needs(struct operation o)
{
    struct rig r;
    enum status st;

    rig_init(&r, 3);
    rig_add(&r, &o);
    rig_close(&r, 1000);
    machine_step_begin(&r.step, &r.m, 0);
    st = machine_needs(&r.m, &r.step, 2, buf_slice(&r.entries[0]));
    rig_release(&r);
    return st;
}

/* Would break: a replica accepts a request for a digest of an invalid size,
 * which only a later release can have written. */
TEST(an_invalid_size_stops_the_replica)
{
    assert_int_equal(needs(verify(VERIFY_BYTES_MAX, "")), STATUS_OK);
    assert_int_equal(needs(verify(0, "")), STATUS_WRONG_VERSION);
    assert_int_equal(needs(verify(VERIFY_BYTES_MAX + 1ul, "")),
                     STATUS_WRONG_VERSION);
}
