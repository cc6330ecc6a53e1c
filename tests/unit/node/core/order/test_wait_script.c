/* test_wait_script.c - ordering of a connection's scripts and other
 * requests. */
#include "tests/unit/node/core/scripting.h"

/* Would break: in a pipeline, a GET misses an earlier EVAL, or an EVAL misses
 * an earlier INCR. */
SCRIPTING_TEST(a_pipeline_keeps_its_order)
{
    static const char steps[] = "iwwgirwgsiwsgwii";
    int64_t n = 0;

    for (unsigned round = 0; round < 2; round++) {
        struct sim_node *door = round ? follower : leader;
        unsigned first = n_asked;
        for (const char *at = steps; *at; at++)
            if (*at == 'i' || *at == 'g')
                plain(door, 0, *at == 'i' ? OP_INCR : OP_GET);
            else
                script(door, 0, *at == 'r' ? "r" : *at == 'w' ? "rw" : "srw");
        for (unsigned i = 0; steps[i]; i++) {
            int64_t got = number_of(&told[first + i]);
            n += steps[i] != 'g' && steps[i] != 'r';
            /* A GET may also see up to two writes that were sent after it.
             * Preventing that is left to the protocol frontends. */
            assert_in_range(got, n, n + (steps[i] == 'g' ? 2 : 0));
        }
    }
}

/* Would break: a write executes although the script before it on the connection
 * was refused, so the script's retry runs out of order. */
SCRIPTING_TEST(behind_a_refused_script_nothing_is_executed)
{
    gives_up = true;
    script(follower, 0, "ssssssssssssssssssssrw");
    trial_run(&t, 1000);
    plain(follower, 0, OP_INCR);
    wait_for_all();
    assert_int_not_equal(told[0].status, STATUS_OK);
    assert_int_equal(told[1].status, STATUS_NOT_LEADER);
    assert_int_equal(number_of(plain(follower, 0, OP_INCR)), 1);
}
