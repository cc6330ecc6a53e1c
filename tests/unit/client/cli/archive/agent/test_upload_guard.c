/* test_upload_guard.c - one timeline never gets two histories. */
#include "client/cli/archive/agent/upload_guard.h"
#include "tests/unit/client/cli/archive/agent/sample.h"

/* Takes `file`. */
static bool passes(struct archive_name name, struct buf file)
{
    struct upload_guard guard;

    upload_guard_start(&guard, location.storage, NEW, name.text,
                       buf_slice(&file));
    buf_release(&file);
    return upload_guard_end(&guard) == UPLOAD_ALLOWED;
}

static bool log_passes(uint64_t sequence, uint64_t id, uint64_t previous_id)
{
    const struct archive_log log = {.sequence = sequence, .id = id,
                                    .previous_id = previous_id};
    struct buf file = {0};

    archive_log_encode(&log, slice_str(""), slice_str(""), &file);
    return passes(archive_log_name(NEW, sequence), file);
}

static struct buf part_of(uint64_t id)
{
    struct buf file = {0};

    archive_part_encode(&(struct archive_log){.sequence = 7, .id = id}, 0,
                        slice_str("items"), &file);
    return file;
}

TEST_WITH(a_file_replaces_and_follows_only_its_own, setup, teardown)
{
    const struct archive_name part = archive_part_name(NEW, 7, 0);

    put_log(NEW, 5, 5);
    assert_true(log_passes(5, 500, 400));
    assert_false(log_passes(5, 501, 400));
    assert_true(log_passes(6, 600, 500));
    assert_false(log_passes(6, 601, 501));
    file_flip(path_of(root, archive_log_name(NEW, 5).text), 48);
    assert_true(log_passes(5, 500, 400));
    put(part, part_of(700));
    assert_true(passes(part, part_of(700)));
    assert_false(passes(part, part_of(701)));
    /* A folder in the previous file's place makes the read fail. */
    put(archive_name_in(archive_log_name(NEW, 8).text, "file"), part_of(1));
    assert_false(log_passes(9, 900, 800));
}
