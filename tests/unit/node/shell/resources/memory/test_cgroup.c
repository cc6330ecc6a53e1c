/* test_cgroup.c - limits read from mock /proc and /sys trees. */
#include <stdio.h>
#include <sys/stat.h>

#include "node/shell/resources/memory/cgroup.h"
#include "tests/unit/node/shell/scratch.h"

static void put(const char *root, const char *name, const char *text)
{
    char path[2 * SCRATCH_PATH];

    snprintf(path, sizeof path, "%s/%s", root, name);
    for (char *at = path + strlen(root); (at = strchr(at + 1, '/'));) {
        *at = 0;
        mkdir(path, 0700);
        *at = '/';
    }
    file_put(path, slice_str(text));
}

#define FIXTURE_TEST(f) TEST_WITH(f, scratch_setup, scratch_teardown)

FIXTURE_TEST(v2_takes_the_lowest_limit_of_all_ancestors)
{
    put(*state, "proc/self/cgroup", "0::/pod/a:b\n");
    put(*state, "proc/self/mountinfo",
        "9 1 0:2 / /c\\040g rw shared:4 - cgroup2 none rw\n");
    put(*state, "memory.max", "1\n");
    put(*state, "c g/other/memory.max", "1\n");
    put(*state, "c g/pod/a:b/memory.max", "max\n");
    assert_int_equal(cgroup_memory_limit(*state), CGROUP_UNLIMITED);
    put(*state, "c g/pod/a:b/memory.max", "9000000000\n");
    assert_int_equal(cgroup_memory_limit(*state), 9000000000);
    put(*state, "c g/pod/memory.max", "800\n");
    assert_int_equal(cgroup_memory_limit(*state), 800);
    put(*state, "c g/pod/a:b/memory.high", "700\n");
    assert_int_equal(cgroup_memory_limit(*state), 700);
}

FIXTURE_TEST(a_namespace_has_its_limit_at_the_root)
{
    put(*state, "proc/self/cgroup", "0::/\n");
    put(*state, "sys/fs/cgroup/memory.max", "500\n");
    assert_int_equal(cgroup_memory_limit(*state), 500);
    put(*state, "proc/self/cgroup", "0::/../outside\n");
    assert_int_equal(cgroup_memory_limit(*state), CGROUP_UNLIMITED);
}

FIXTURE_TEST(a_hybrid_system_uses_the_v1_mount_of_the_container)
{
    put(*state, "proc/self/cgroup",
        "5:cpu:/x\n4:blkio,memory:/docker/ab/sub\n0::/\n");
    put(*state, "proc/self/mountinfo",
        "7 1 0:1 / /unified rw - cgroup2 none rw\n"
        "8 1 0:2 / /cpu rw - cgroup none rw,cpu\n"
        "9 1 0:3 /docker/a /other rw - cgroup none rw,blkio,memory\n"
        "10 1 0:3 /docker/ab /mem rw - cgroup none rw,blkio,memory\n");
    put(*state, "unified/memory.max", "1\n");
    put(*state, "cpu/memory.limit_in_bytes", "1\n");
    put(*state, "otherb/memory.limit_in_bytes", "1\n");
    put(*state, "mem/sub/memory.limit_in_bytes", "9223372036854771712\n");
    put(*state, "mem/memory.limit_in_bytes", "600\n");
    assert_int_equal(cgroup_memory_limit(*state), 600);
    put(*state, "mem/sub/memory.stat",
        "rss 1\nhierarchical_memory_limit 400\nhierarchical_memsw_limit 2\n");
    assert_int_equal(cgroup_memory_limit(*state), 400);
}

FIXTURE_TEST(missing_and_malformed_files_set_no_limit)
{
    static const char *const bad[] = {"", "\n", "-5\n", "12x\n",
                                      "99999999999999999999999\n"};

    assert_int_equal(cgroup_memory_limit(*state), CGROUP_UNLIMITED);
    put(*state, "proc/self/cgroup", "\nx\n1:\n0::/\n");
    put(*state, "proc/self/mountinfo", "\n1 2\n1 2 3 / /\\0 -\n");
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        put(*state, "sys/fs/cgroup/memory.max", bad[i]);
        assert_int_equal(cgroup_memory_limit(*state), CGROUP_UNLIMITED);
    }
}

FIXTURE_TEST(v2_takes_the_lowest_cpu_quota_of_all_ancestors)
{
    static const char *const none[] = {"max 100000\n", "", "5\n", "5 0\n",
                                       "5x 1\n", "-5 1\n"};

    put(*state, "proc/self/cgroup", "0::/pod/a\n");
    for (size_t i = 0; i < sizeof none / sizeof *none; i++) {
        put(*state, "sys/fs/cgroup/pod/a/cpu.max", none[i]);
        assert_int_equal(cgroup_cpu_limit(*state), CGROUP_UNLIMITED);
    }
    put(*state, "sys/fs/cgroup/pod/a/cpu.max", "80000 10000\n");
    assert_int_equal(cgroup_cpu_limit(*state), 8);
    put(*state, "sys/fs/cgroup/pod/cpu.max", "390000 100000\n");
    assert_int_equal(cgroup_cpu_limit(*state), 3);
    put(*state, "sys/fs/cgroup/cpu.max", "50000 100000\n");
    assert_int_equal(cgroup_cpu_limit(*state), 1);
}

FIXTURE_TEST(v1_has_the_cpu_quota_in_two_files)
{
    put(*state, "proc/self/cgroup", "6:cpuset:/x\n5:cpu,cpuacct:/a/b\n0::/\n");
    put(*state, "proc/self/mountinfo",
        "8 1 0:2 / /cpu rw - cgroup none rw,cpu,cpuacct\n");
    put(*state, "cpu/a/b/cpu.cfs_quota_us", "-1\n");
    put(*state, "cpu/a/b/cpu.cfs_period_us", "100000\n");
    put(*state, "cpu/a/cpu.cfs_quota_us", "300000\n");
    assert_int_equal(cgroup_cpu_limit(*state), CGROUP_UNLIMITED);
    put(*state, "cpu/a/cpu.cfs_period_us", "50000\n");
    assert_int_equal(cgroup_cpu_limit(*state), 6);
}
