/* test_disk_probe.c - the disk latency probe, with a sync that the test
 * blocks. */
#include "node/shell/wal/disk_probe.h"

#include <stdlib.h>
#include <unistd.h>
#include <uv.h>

#include "tests/unit/node/shell/scratch.h"

static uv_sem_t entered, released;

int fdatasync(int fd)
{
    (void)fd;
    uv_sem_post(&entered);
    uv_sem_wait(&released);
    uv_sem_post(&released); /* later syncs pass */
    return 0;
}

TEST(an_idle_disk_is_probed)
{
    char dir[] = "disk_probe.XXXXXX";
    struct disk_probe *p;

    assert_non_null(mkdtemp(dir));
    assert_false(uv_sem_init(&entered, 0) || uv_sem_init(&released, 0));
    p = disk_probe_new(dir);
    uv_sem_wait(&entered);
    uv_sleep(2);
    assert_true(disk_probe_age_us(p) >= 2000);
    disk_probe_record(p, 500, DISK_PROBE_SMALL_BYTES);
    disk_probe_record(p, 9000, DISK_PROBE_SMALL_BYTES + 1);
    assert_in_range(disk_probe_last_us(p), 500, 501);
    uv_sem_post(&released);
    while (disk_probe_age_us(p))
        uv_sleep(1);
    assert_true(disk_probe_last_us(p) >= 2000);
    assert_int_equal(rmdir(dir), 0); /* the probe leaves no file */
    disk_probe_free(p);
    uv_sem_destroy(&entered);
    uv_sem_destroy(&released);
}
