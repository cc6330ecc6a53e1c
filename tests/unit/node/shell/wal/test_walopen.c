/* test_walopen.c - what a start makes of the log's folder: it reads only its
 * own files, and takes no error of the disk for an answer. */
#include "tests/unit/node/shell/bare.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proto/base/crc.h"
#include "raft/wal/format.h"

/* ---- a disk that fails ---- */

static struct {
    const char *name; /* of the file whose bytes from .. to cannot be read */
    off_t from, to;
    bool whole_reads; /* a read that meets them gives nothing at all */
    int cause;        /* its errno; 0: EIO */
    bool passes;      /* with the next pause */
    bool id_short;    /* reading the ID meets a want of memory */
    int names;        /* listing a folder ends after so many; -1: never */
} bad = {.names = -1};

/* As Linux does it: what comes before the bad block is given. */
ssize_t pread(int fd, void *to, size_t n, off_t at)
{
    char link[64], path[SCRATCH_PATH] = "";

    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (bad.name && readlink(link, path, sizeof path - 1) > 0 &&
        strstr(path, bad.name) && at < bad.to && at + (off_t)n > bad.from) {
        if (at >= bad.from || bad.whole_reads) {
            errno = bad.cause ? bad.cause : EIO;
            return -1;
        }
        n = (size_t)(bad.from - at);
    }
    return syscall(SYS_pread64, fd, to, n, at);
}

ssize_t read(int fd, void *to, size_t n)
{
    if (!bad.id_short)
        return syscall(SYS_read, fd, to, n);
    errno = ENOMEM;
    return -1;
}

unsigned sleep(unsigned seconds UNUSED)
{
    if (bad.passes)
        bad.name = NULL;
    return 0;
}

struct dirent *readdir(DIR *d)
{
    if (bad.names > 0)
        bad.names--;
    if (!bad.names) {
        errno = EIO;
        return NULL;
    }
    return (struct dirent *)readdir64(d);
}

/* Some arm64 kernels have such pages, and cannot replace a part of one. */
enum { LARGE_PAGE = 64 * 1024 };
static bool large_pages;

int getpagesize(void)
{
    return large_pages ? LARGE_PAGE : (int)sysconf(_SC_PAGESIZE);
}

void *mmap(void *at, size_t n, int protection, int flags, int fd, off_t offset)
{
    if (large_pages && flags & MAP_FIXED && n % LARGE_PAGE) {
        errno = EINVAL;
        return MAP_FAILED;
    }
    return mmap64(at, n, protection, flags, fd, offset);
}

static void disk_is_good(void)
{
    bad.name = NULL;
    bad.cause = 0;
    bad.passes = bad.id_short = false;
    bad.names = -1;
}

/* ---- a log ---- */

/* Would break: the first start of all. */
static void first_open_makes_an_empty_log_with_an_id(void **state)
{
    struct bare b;

    bare_init(&b, *state);
    bare_must_open_log(&b);
    assert_int_equal(b.n_groups, 0);
    assert_false(b.lost_unnamed);
    assert_int_equal(file_size(path_of(b.wal, "ID")), 20);
    assert_int_equal(dir_count(b.wal, ".seg"), 0);
    assert_int_equal(b.n.wal_options.segment_bytes, BARE_SEGMENT_BYTES);
    bare_release(&b);
}

/* A log of two groups with entries, closed. */
static void write_some(struct bare *b)
{
    bare_must_open_log(b);
    bare_reset(b, 1, 1);
    bare_reset(b, 4, 10);
    bare_append(b, 1, "one ");
    bare_append(b, 4, "four");
    bare_settle(b);
    bare_append(b, 1, "two ");
    bare_append(b, 1, "three");
    bare_settle(b);
    bare_close_log(b);
}

static void must_have_some(const struct bare *b)
{
    const struct bare_group *one = bare_group(b, 1), *four = bare_group(b, 4);

    assert_int_equal(b->n_groups, 2);
    assert_non_null(one);
    assert_non_null(four);
    assert_false(one->g.quarantined);
    assert_int_equal(one->g.first, 2);
    assert_int_equal(one->g.last, 4);
    assert_int_equal(one->g.term, 1);
    assert_true(slice_equal(buf_slice(&one->text),
                            slice_str("one two three")));
    assert_int_equal(four->g.first, 11);
    assert_int_equal(four->g.last, 11);
    assert_true(slice_equal(buf_slice(&four->text), slice_str("four")));
}

/* Would break: everything acknowledged, at every restart. */
static void synced_records_come_back_after_each_open(void **state)
{
    struct bare b;

    bare_init(&b, *state);
    write_some(&b);
    for (unsigned i = 0; i < 3; i++) {
        bare_must_open_log(&b);
        must_have_some(&b);
        bare_close_log(&b);
    }
    bare_release(&b);
}

/* Would break: each restart opens a segment, and the disk fills with them
 * although what they hold has been released. */
static void restarts_do_not_pile_up_segments(void **state)
{
    unsigned count = 0;
    struct bare b;

    bare_init(&b, *state);
    write_some(&b);
    for (unsigned i = 0; i < 12; i++) {
        uint64_t last;
        bare_must_open_log(&b);
        last = wal_last(b.n.journal.wal, 1);
        wal_release(b.n.journal.wal, 1, last);
        wal_release(b.n.journal.wal, 4, wal_last(b.n.journal.wal, 4));
        bare_append(&b, 1, "more");
        bare_append(&b, 4, "more");
        bare_settle(&b);
        bare_close_log(&b);
        if (i == 5)
            count = dir_count(b.wal, ".seg");
    }
    assert_true(dir_count(b.wal, ".seg") <= count);
    bare_release(&b);
}

/* Would break: half-made files would be taken for segments, or stay for
 * ever; files of others would be deleted. */
static void leftovers_go_and_strange_names_stay(void **state)
{
    struct bare b;

    bare_init(&b, *state);
    write_some(&b);
    file_put(path_of(b.wal, "00000000000000ff.seg.new"), slice_str("half"));
    file_put(path_of(b.wal, "ID.new"), slice_str("half"));
    file_put(path_of(b.wal, "notes.new"), slice_str("mine"));
    file_put(path_of(b.wal, "1.seg.new.kept"), slice_str("mine"));
    file_put(path_of(b.wal, "12.seg"), slice_str("not a name of ours"));
    file_put(path_of(b.wal, "00000000000000ff.segment"), slice_str(""));
    bare_must_open_log(&b);
    must_have_some(&b);
    assert_int_equal(dir_count(b.wal, ".new"), 2);
    assert_true(file_exists(path_of(b.wal, "notes.new")));
    assert_true(file_exists(path_of(b.wal, "1.seg.new.kept")));
    assert_true(file_exists(path_of(b.wal, "12.seg")));
    assert_true(file_exists(path_of(b.wal, "00000000000000ff.segment")));
    bare_release(&b);
}

/* Would break: a segment restored from another node's backup would be read as
 * this node's votes and entries. */
static void foreign_segment_is_refused_by_name(void **state)
{
    struct bare b, other;

    bare_init(&b, path_of(*state, "b"));
    bare_init(&other, path_of(*state, "other"));
    write_some(&b);
    write_some(&other);
    file_copy(bare_segment(&other, 1), bare_segment(&b, 77));
    assert_int_equal(bare_open_log(&b), STATUS_WRONG_NODE);
    must_say(b.error, bare_segment(&b, 77));
    must_say(b.error, "belongs to another data directory");
    assert_true(file_exists(bare_segment(&b, 77)));
    assert_int_equal(unlink(bare_segment(&b, 77)), 0);
    bare_must_open_log(&b); /* nothing was changed by the refusal */
    must_have_some(&b);
    bare_release(&b);
    bare_release(&other);
}

/* Would break: an older program would cut what a newer one wrote as damage. */
static void segment_of_a_newer_version_is_refused_by_name(void **state)
{
    struct bare b;
    struct buf s;

    bare_init(&b, *state);
    write_some(&b);
    file_get(bare_segment(&b, 1), &s);
    put_u32(s.data + 4, WAL_FORMAT_LEVEL + 1);
    put_u32(s.data, crc32c(0, s.data + 4, WAL_HEADER_BYTES - 4));
    file_put(bare_segment(&b, 2), buf_slice(&s));
    assert_int_equal(bare_open_log(&b), STATUS_WRONG_VERSION);
    must_say(b.error, bare_segment(&b, 2));
    must_say(b.error, "newer version");
    buf_release(&s);
    bare_release(&b);
}

/* Would break: a number that no segment of ours has would be an assertion. */
static void impossible_segment_number_is_refused_by_name(void **state)
{
    struct bare b;

    bare_init(&b, *state);
    write_some(&b);
    file_copy(bare_segment(&b, 1), bare_segment(&b, UINT64_MAX));
    assert_int_equal(bare_open_log(&b), STATUS_INVALID);
    must_say(b.error, "ffffffffffffffff.seg");
    bare_release(&b);
}

/* Would break: one bad byte of 20 would cost all replicas of the node; a new id
 * would declare all of the log foreign. */
static void a_lost_log_id_is_found_in_the_segments(void **state)
{
    const char *id;
    struct bare b;
    struct buf kept, now;

    bare_init(&b, *state);
    write_some(&b);
    id = path_of(b.wal, "ID");
    file_get(id, &kept);
    for (unsigned how = 0; how < 3; how++) {
        if (how == 0)
            file_flip(id, 3);
        else if (how == 1)
            file_put(id, slice_of(kept.data, 19));
        else
            assert_int_equal(unlink(id), 0);
        b.n.dir.init = how == 2 ? INIT_STATE_ACTIVE : INIT_STATE_BLANK;
        bare_must_open_log(&b);
        must_have_some(&b);
        bare_close_log(&b);
        file_get(id, &now);
        assert_true(slice_equal(buf_slice(&now), buf_slice(&kept)));
        buf_release(&now);
    }
    buf_release(&kept);
    bare_release(&b);
}

/* Would break: a log that nobody can read would be a new one. */
static void without_any_log_id_the_start_is_refused(void **state)
{
    struct bare b, other;
    const char *id;

    bare_init(&b, path_of(*state, "b"));
    bare_init(&other, path_of(*state, "other"));
    bare_must_open_log(&b); /* no segment is written yet */
    bare_close_log(&b);
    id = path_of(b.wal, "ID");
    file_flip(id, 3);
    assert_int_equal(bare_open_log(&b), STATUS_CORRUPT);
    must_say(b.error, id);
    must_say(b.error, "damaged or missing");
    assert_int_equal(unlink(id), 0);
    for (int s = INIT_STATE_CREATED; s <= INIT_STATE_ACTIVE; s++) {
        b.n.dir.init = (enum init_state)s;
        assert_int_equal(bare_open_log(&b), STATUS_CORRUPT);
        assert_false(file_exists(id));
    }
    /* Two logs' segments: which of them is it? */
    write_some(&other);
    b.n.dir.init = INIT_STATE_BLANK;
    write_some(&b);
    file_copy(bare_segment(&other, 1), bare_segment(&b, 77));
    file_flip(id, 3);
    assert_int_equal(bare_open_log(&b), STATUS_CORRUPT);
    bare_release(&b);
    bare_release(&other);
}

/* Would break: a replica whose vote or entry is damaged on disk would go on
 * as if it never was. The other group is untouched. */
static void damaged_entry_quarantines_its_group_alone(void **state)
{
    struct bare b;
    struct buf s;
    size_t at = 0;

    bare_init(&b, *state);
    bare_must_open_log(&b);
    bare_reset(&b, 1, 1);
    bare_reset(&b, 4, 10);
    bare_append(&b, 4, "four");
    bare_settle(&b);
    bare_append(&b, 1, "needle in the log");
    bare_settle(&b);
    bare_append(&b, 4, "behind"); /* so that it is not a torn tail */
    bare_settle(&b);
    bare_close_log(&b);
    file_get(bare_segment(&b, 1), &s);
    while (memcmp(s.data + at, "needle", 6))
        assert_true(++at < s.size - 6);
    buf_release(&s);
    file_flip(bare_segment(&b, 1), at);
    bare_must_open_log(&b);
    assert_true(bare_group(&b, 1)->g.quarantined);
    assert_non_null(bare_group(&b, 1)->g.reason);
    assert_false(bare_group(&b, 4)->g.quarantined);
    assert_true(slice_equal(buf_slice(&bare_group(&b, 4)->text),
                            slice_str("fourbehind")));
    bare_release(&b);
}

/* Would break: a log that lost its only file would look like a new one. */
static void emptied_segment_never_looks_like_a_whole_log(void **state)
{
    struct bare b;

    bare_init(&b, *state);
    write_some(&b);
    file_put(bare_segment(&b, 1), slice_of("", 0));
    bare_must_open_log(&b);
    assert_true(!bare_group(&b, 1) || bare_group(&b, 1)->g.quarantined);
    assert_true(!bare_group(&b, 4) || bare_group(&b, 4)->g.quarantined);
    bare_release(&b);
}

/* Would break: the segments that were not listed would be gone, and the next
 * ones made in their place. */
static void a_folder_that_cannot_be_listed_ends_the_start(void **state)
{
    unsigned files;
    struct bare b;

    bare_init(&b, *state);
    write_some(&b);
    files = dir_count(b.wal, "");
    for (bad.names = 1; bad.names <= (int)files + 2;) {
        int after = bad.names;
        assert_int_equal(bare_open_log(&b), STATUS_IO_ERROR);
        must_say(b.error, "cannot list");
        must_say(b.error, b.wal);
        bad.names = after + 1;
    }
    disk_is_good();
    assert_int_equal(dir_count(b.wal, ""), files);
    bare_must_open_log(&b);
    must_have_some(&b);
    bare_release(&b);
}

/* Two groups, each with an entry in a place of its own: that of group 1 begins
 * at *at. */
static void write_apart(struct bare *b, size_t size, off_t *at)
{
    static char text[2 * LARGE_PAGE];
    struct buf s;

    memset(text, 'x', size - 1);
    text[size - 1] = 0;
    bare_must_open_log(b);
    bare_reset(b, 1, 1);
    bare_reset(b, 4, 10);
    bare_append(b, 4, "four");
    bare_settle(b);
    bare_append(b, 1, text);
    bare_settle(b);
    bare_append(b, 4, "behind");
    bare_settle(b);
    bare_close_log(b);
    file_get(bare_segment(b, 1), &s);
    *at = 0;
    while (memcmp(s.data + *at, text, 100))
        assert_true(++*at < (off_t)s.size - 100);
    buf_release(&s);
}

static void skip_unreadable(const struct bare *b)
{
    file_put(path_of(b->wal, "SKIP_UNREADABLE"), slice_str(""));
}

/* Would break: a block in the middle of a larger read would pass for a good
 * one, and end the process at every start (SIGBUS). */
static void an_unreadable_block_quarantines_its_group_alone(void **state)
{
    struct bare b;
    off_t at;

    bare_init(&b, *state);
    write_apart(&b, (size_t)2 * LARGE_PAGE, &at);
    bad.name = "0001.seg";
    bad.from = (at / LARGE_PAGE + 2) * LARGE_PAGE - WAL_BLOCK;
    bad.to = bad.from + WAL_BLOCK;
    for (int way = 0; way < 4; way++) {
        bad.whole_reads = way & 1;
        large_pages = way < 2;
        assert_int_equal(bare_open_log(&b), STATUS_IO_ERROR); /* no replica */
        must_say(b.error, "SKIP_UNREADABLE");
        skip_unreadable(&b);
        bare_must_open_log(&b);
        assert_true(bare_group(&b, 1)->g.quarantined);
        assert_false(bare_group(&b, 4)->g.quarantined);
        assert_true(slice_equal(buf_slice(&bare_group(&b, 4)->text),
                                slice_str("fourbehind")));
        bare_close_log(&b);
    }
    disk_is_good();
    bare_must_open_log(&b); /* nothing was written meanwhile */
    assert_false(bare_group(&b, 1)->g.quarantined);
    bare_release(&b);
}

/* Would break: the newest segment would be one made in advance, its groups
 * shorter, and the next write in its place. */
static void an_unreadable_newest_segment_is_not_a_blank_one(void **state)
{
    struct bare b;
    struct buf was, is;

    bare_init(&b, *state);
    write_some(&b);
    file_get(bare_segment(&b, 1), &was);
    bad.name = "0001.seg";
    bad.from = 0;
    bad.to = BARE_SEGMENT_BYTES;
    skip_unreadable(&b);
    bare_must_open_log(&b);
    assert_null(bare_group(&b, 1));
    assert_true(b.lost_unnamed);
    bare_reset(&b, 7, 1);
    bare_settle(&b);
    bare_close_log(&b);
    disk_is_good();
    file_get(bare_segment(&b, 1), &is);
    assert_true(slice_equal(buf_slice(&was), buf_slice(&is)));
    buf_release(&was);
    buf_release(&is);
    bare_release(&b);
}

static void no_read_of_the_first_segment_works(struct bare *b, const char *dir)
{
    bare_init(b, dir);
    write_some(b);
    bad.name = "0001.seg";
    bad.from = 0;
    bad.to = BARE_SEGMENT_BYTES;
}

/* Broken: the segment counted as damaged, and went with what was acknowledged
 * in it. */
static void want_of_memory_ends_the_start_and_costs_nothing(void **state)
{
    struct bare b;

    no_read_of_the_first_segment_works(&b, *state);
    bad.cause = ENOMEM;
    assert_int_equal(bare_open_log(&b), STATUS_IO_ERROR);
    must_say(b.error, "0001.seg: Cannot allocate memory");
    disk_is_good();
    bad.id_short = true;
    assert_int_equal(bare_open_log(&b), STATUS_IO_ERROR);
    disk_is_good();
    must_say(b.error, "too little memory");
    bare_must_open_log(&b);
    must_have_some(&b);
    bare_release(&b);
}

/* Would break: a bad sector keeps a node down although others have the data; or
 * a disk that is away costs every node its log. */
static void only_bad_sectors_are_given_up_unasked(void **state)
{
    struct map_group group = {.n_replicas = 3};
    struct cluster_map map = {.n_groups = 1, .groups = &group};
    struct bare b;

    no_read_of_the_first_segment_works(&b, *state);
    b.n.dir.map = &map;
    assert_int_equal(bare_open_log(&b), STATUS_IO_ERROR);
    bad.to = WAL_BLOCK;
    bare_must_open_log(&b);
    disk_is_good();
    b.n.dir.map = NULL;
    bare_release(&b);
}

/* Broken: as above, for a disk that was away for a moment. */
static void blocks_are_read_again_after_a_pause(void **state)
{
    struct bare b;

    no_read_of_the_first_segment_works(&b, *state);
    bad.passes = true;
    bare_must_open_log(&b);
    disk_is_good();
    must_have_some(&b);
    bare_release(&b);
}

/* Would break: a file that lost its end would be a short log whose replicas
 * vote. */
static void a_segment_without_its_end_quarantines_its_groups(void **state)
{
    struct bare b;
    struct buf s;
    off_t at;

    bare_init(&b, *state);
    write_apart(&b, 30000, &at);
    file_get(bare_segment(&b, 1), &s);
    for (off_t size = at; size <= at + 8 * WAL_BLOCK; size += WAL_BLOCK / 2) {
        assert_int_equal(truncate(bare_segment(&b, 1), size), 0);
        bare_must_open_log(&b);
        assert_true(bare_group(&b, 1)->g.quarantined);
        assert_true(bare_group(&b, 4)->g.quarantined);
        bare_close_log(&b);
        file_put(bare_segment(&b, 1), buf_slice(&s));
    }
    bare_must_open_log(&b);
    assert_false(bare_group(&b, 1)->g.quarantined);
    buf_release(&s);
    bare_release(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(name)                                                                \
    cmocka_unit_test_setup_teardown(name, scratch_setup, scratch_teardown)
        T(first_open_makes_an_empty_log_with_an_id),
        T(synced_records_come_back_after_each_open),
        T(restarts_do_not_pile_up_segments),
        T(leftovers_go_and_strange_names_stay),
        T(foreign_segment_is_refused_by_name),
        T(segment_of_a_newer_version_is_refused_by_name),
        T(impossible_segment_number_is_refused_by_name),
        T(damaged_entry_quarantines_its_group_alone),
        T(emptied_segment_never_looks_like_a_whole_log),
        T(a_lost_log_id_is_found_in_the_segments),
        T(without_any_log_id_the_start_is_refused),
        T(a_folder_that_cannot_be_listed_ends_the_start),
        T(an_unreadable_block_quarantines_its_group_alone),
        T(an_unreadable_newest_segment_is_not_a_blank_one),
        T(only_bad_sectors_are_given_up_unasked),
        T(want_of_memory_ends_the_start_and_costs_nothing),
        T(blocks_are_read_again_after_a_pause),
        T(a_segment_without_its_end_quarantines_its_groups),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
