/* test_threads.c - the default number of event loops. */
#include "node/shell/resources/threads.h"

#include "node/shell/resources/memory/cgroup.h"
#include "node/shell/resources/openfiles.h"
#include "proto/limits.h"
#include "tests/unit/node/shell/scratch.h"

#define MIB (UINT64_C(1) << 20)

static const struct threads_inputs ample = {
    .affinity = 64, .quota = CGROUP_UNLIMITED, .files = 524288,
    .memory = {.machine = 65536 * MIB, .limit = CGROUP_UNLIMITED}};

static void assert_choice(const struct threads_inputs *in, unsigned loops,
                          const char *reason)
{
    assert_int_equal(threads_choose(in).loops, loops);
    assert_string_equal(threads_choose(in).reason, reason);
}

TEST(the_default_is_half_of_the_cores)
{
    static const unsigned loops[] = {1, 1, 1, 2, 2, 3, 3, 4, 4};

    for (unsigned i = 0; i < ARRAY_LEN(loops); i++) {
        struct threads_inputs in = ample;
        in.quota = i + 1;
        assert_choice(&in, loops[i], "cpu_quota");
        in.quota = 32;
        in.affinity = i + 1;
        assert_choice(&in, loops[i], "cores");
    }
    assert_choice(&ample, 4, "default_max");
}

TEST(shortages_lower_the_default_but_not_a_setting)
{
    struct threads_inputs in = ample;

    in.connections = 3000;
    assert_choice(&in, 3, "connections_max");
    in.memory.machine = 2048 * MIB;
    assert_choice(&in, 2, "memory");
    in.files = openfiles_need(1, GROUP_COUNT_MAX + 1);
    assert_choice(&in, 1, "open_files");
    in.setting = 9;
    assert_choice(&in, 9, "setting");
}

TEST(memory_that_fits_one_loop_fits_the_default)
{
    for (uint64_t limit = 64; limit < 6000; limit += 32) {
        for (uint64_t set = 0; set < 6000; set += 64) {
            struct threads_inputs in = ample;
            struct memory_plan one, chosen;
            in.memory.limit = limit * MIB;
            *(set % 128 ? &in.memory.store : &in.memory.blocks) = set * MIB;
            in.memory.loops = 1;
            one = memory_plan_of(&in.memory);
            in.memory.loops = threads_choose(&in).loops;
            chosen = memory_plan_of(&in.memory);
            assert_true(chosen.needed <= MAX_OF(one.limit, one.needed));
            assert_true(chosen.clients >= MIN_OF(one.clients, UINT64_C(10000)));
            assert_memory_equal(&chosen.store, &one.store, sizeof one.store);
        }
    }
}

TEST(the_first_loop_with_clients_claims_the_port)
{
    assert_int_equal(threads_listener_share(1, 0), LISTENER_ALONE);
    for (unsigned loops = 2; loops <= 64; loops++) {
        unsigned n = 0;
        for (unsigned i = 0; i < loops; i++) {
            if (!threads_accepts_clients(loops, i))
                continue;
            assert_int_equal(threads_listener_share(loops, i),
                             n ? LISTENER_NEXT : LISTENER_FIRST);
            n++;
        }
        assert_int_equal(threads_for_clients(loops), n);
        assert_int_equal(threads_accepts_clients(loops, 0), loops < 4);
    }
}
