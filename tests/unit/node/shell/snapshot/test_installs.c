/* test_installs.c - writing the pieces of a received snapshot to disk.
 * test_checkpoints.c tests how the store is replaced. */
#include "tests/unit/node/shell/bare.h"

#include <dirent.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <utime.h>

#include "node/shell/snapshot/checkpoints.h"
#include "node/shell/snapshot/installs.h"
#include "node/store/store_files.h"

enum { GROUP = 1, FILES = 2 };

static struct snapshot_file files[FILES];
static char group[SCRATCH_PATH + 16];
static struct installs *kept; /* never freed, like its event loop */

static int setup(void **state)
{
    struct bare *b = bare_setup(state);

    snprintf(group, sizeof group, "%s/groups", b->n.dir.path);
    assert_true(!mkdir(group, 0700) || file_exists(group));
    snprintf(group, sizeof group, "%s/groups/%u", b->n.dir.path, GROUP);
    assert_int_equal(mkdir(group, 0700), 0);
    kept = b->n.loops[0].installs = installs_new(&b->n.loops[0]);
    memset(files, 0, sizeof files);
    snprintf(files[0].name, sizeof files[0].name, "000001.sst");
    files[0].size = 5;
    snprintf(files[1].name, sizeof files[1].name, "000002.sst");
    files[1].size = 3;
    return 0;
}

/* Returns the directory of the only snapshot being installed. */
static const char *half(void)
{
    static char path[SCRATCH_PATH + 300];
    DIR *d = opendir(group);
    struct dirent *e;

    path[0] = 0;
    while ((e = readdir(d)))
        if (!strncmp(e->d_name, "half-", 5))
            snprintf(path, sizeof path, "%s/%s", group, e->d_name);
    closedir(d);
    return path;
}

static void begin(struct bare *b, uint64_t token)
{
    struct effect e = {.type = EFFECT_INSTALL_BEGIN, .group = GROUP};

    e.install.token = token;
    e.install.files = files;
    e.install.n_files = FILES;
    installs_carry_out(&b->n.loops[0], &e);
}

static void piece(struct bare *b, uint64_t token, unsigned file,
                  uint64_t offset, const char *text)
{
    struct effect e = {.type = EFFECT_INSTALL_CHUNK, .group = GROUP};

    e.install.token = token;
    e.install.file = file;
    e.install.offset = offset;
    e.install.bytes = slice_str(text);
    installs_carry_out(&b->n.loops[0], &e);
}

static void wait_for(struct bare *b, const char *dir, const char *file)
{
    while (!dir[0] || !file_exists(path_of(dir, file))) {
        uv_run(b->n.loops[0].uv, UV_RUN_ONCE);
        if (!dir[0])
            dir = half();
    }
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, bare_teardown)

/* Breaks if a file counts as complete when its last piece arrives first, and
 * the next install reuses it. */
FIXTURE_TEST(a_file_has_its_name_when_all_of_it_is_there)
{
    struct bare *b = *state;
    struct buf got = {0};

    begin(b, 7);
    while (!half()[0])
        uv_run(b->n.loops[0].uv, UV_RUN_ONCE);
    piece(b, 7, 0, 3, "lo");
    piece(b, 7, 1, 0, "all");
    wait_for(b, half(), "000002.sst");
    assert_false(file_exists(path_of(half(), "000001.sst")));
    piece(b, 7, 0, 0, "hel");
    wait_for(b, half(), "000001.sst");
    file_get(path_of(half(), "000001.sst"), &got);
    assert_true(slice_equal(buf_slice(&got), slice_str("hello")));
    buf_release(&got);
}

/* Breaks if a new install gets an outdated file from before the sender's
 * restart, or a piece still being written for the previous install. */
FIXTURE_TEST(the_next_install_takes_over_what_is_the_same)
{
    struct bare *b = *state;
    char before[SCRATCH_PATH + 300];

    begin(b, 7);
    while (!half()[0])
        uv_run(b->n.loops[0].uv, UV_RUN_ONCE);
    piece(b, 7, 0, 0, "hello");
    piece(b, 7, 1, 0, "all");
    wait_for(b, half(), "000001.sst");
    wait_for(b, half(), "000002.sst");
    snprintf(before, sizeof before, "%s", half());
    assert_int_equal(store_file_identity(path_of(before, "000001.sst"),
                                         files[0].identity), STATUS_OK);
    files[1].identity[0] = 1; /* another file of that name */
    begin(b, 8);
    piece(b, 7, 1, 0, "old");
    while (file_exists(before))
        uv_run(b->n.loops[0].uv, UV_RUN_ONCE);
    assert_true(file_exists(path_of(half(), "000001.sst")));
    assert_false(file_exists(path_of(half(), "000002.sst")));
    piece(b, 8, 1, 0, "new");
    wait_for(b, half(), "000002.sst");
}

/* Breaks if the directory of a slow install, for example on a link that many
 * groups share, is deleted as unused. */
FIXTURE_TEST(what_is_written_to_is_in_use)
{
    const struct utimbuf old = {1, 1};
    struct bare *b = *state;
    char dir[SCRATCH_PATH + 300];
    struct stat st;

    begin(b, 7);
    while (!half()[0])
        uv_run(b->n.loops[0].uv, UV_RUN_ONCE);
    snprintf(dir, sizeof dir, "%s", half());
    piece(b, 7, 0, 0, "hel");
    piece(b, 7, 1, 0, "all");
    wait_for(b, dir, "000002.sst");
    assert_int_equal(utime(dir, &old), 0);
    piece(b, 7, 0, 3, "l"); /* the file is still incomplete */
    do {
        uv_run(b->n.loops[0].uv, UV_RUN_ONCE);
        assert_int_equal(stat(dir, &st), 0);
    } while (st.st_mtime == 1);
}

/* Breaks if a discarded store stays until the next restart because its removal
 * ran out of file descriptors. */
FIXTURE_TEST(a_store_that_cannot_go_now_goes_later)
{
    static struct checkpoints *never_freed;
    struct loop *l = &((struct bare *)*state)->n.loops[0];
    const char *dir = path_of(group, "store-7");

    never_freed = checkpoints_new(l);
    l->checkpoints = never_freed;
    assert_int_equal(mkdir(dir, 0700), 0);
    file_put(path_of(dir, "000001.sst"), slice_str("table"));
    no_files(true);
    checkpoints_discard(l, NULL, dir);
    while (l->uv->active_reqs.count)
        uv_run(l->uv, UV_RUN_ONCE);
    no_files(false);
    assert_true(file_exists(dir));
    l->ticks = 0;
    checkpoints_tick(l);
    while (l->uv->active_reqs.count)
        uv_run(l->uv, UV_RUN_ONCE);
    assert_false(file_exists(dir));
}
