/* test_process.c - process statistics from the kernel. */
#include "tests/unit/test.h"

#include <unistd.h>

#include "node/front/http/process.h"

/* Samples twice, because a file count that needs a directory listing lags by
 * one sample. */
static struct process_figures look(struct process *p, uv_loop_t *loop)
{
    struct process_figures f = {0};

    for (unsigned i = 0; i < 2; i++) {
        f = process_sample(p, loop);
        uv_run(loop, UV_RUN_DEFAULT);
    }
    return f;
}

/* Breaks if a descriptor leak is invisible on old or on new kernels. */
TEST(open_files_are_counted_on_old_and_new_kernels)
{
    struct process_figures before;
    struct process p;
    uv_loop_t loop;
    int ends[2];

    assert_int_equal(uv_loop_init(&loop), 0);
    process_init(&p, 7);
    for (unsigned i = 0; i < 2; i++, p.lists = true) {
        before = look(&p, &loop);
        assert_int_equal(pipe(ends), 0);
        assert_int_equal(look(&p, &loop).open_files, before.open_files + 2);
        close(ends[0]);
        close(ends[1]);
    }
    assert_int_equal(before.started_us, 7);
    assert_in_range(before.open_files, 3, before.files_max);
    assert_in_range(before.resident_bytes, 100000, before.virtual_bytes);
    assert_int_equal(uv_loop_close(&loop), 0);
}
