/* test_archive_reader.c - reading an archive's log in order. */
#include "client/cli/archive/archive_reader.h"
#include "tests/unit/client/cli/archive/sample_archive.h"

/* Returns the last complete cut. */
static uint64_t read_to(uint64_t last, enum archive_read expected)
{
    struct archive_reader *r =
        archive_reader_new(&sample.index, sample_load(), 1, last, sample.ids);
    uint64_t complete;

    for (unsigned n = 0; archive_reader_next(r); n++) {
        assert_int_equal(r->log.sequence, 1 + n / (sample.parts + 1));
        assert_int_equal(r->part, n % (sample.parts + 1));
        assert_int_equal(!memmem(r->items.data, r->items.size, "gone", 4),
                         r->part < sample.parts);
    }
    assert_int_equal(r->result, expected);
    complete = r->complete;
    archive_reader_free(r);
    return complete;
}

TEST_WITH(parts_precede_their_log_file, sample_begin, sample_end)
{
    sample.parts = ARCHIVE_FETCHES_MAX + 1;
    sample_cuts(1, 3);
    assert_int_equal(read_to(3, ARCHIVE_READ_OK), 3);
    unlink(sample_path(archive_part_name(sample.timeline.text, 2, 7)));
    assert_int_equal(read_to(3, ARCHIVE_READ_MISSING), 1);
    must_say(sample.index.error.text, "002.7 is missing");
}

TEST_WITH(each_kind_of_damage_is_named, sample_begin, sample_end)
{
    sample_cuts(1, 80);
    assert_int_equal(read_to(80, ARCHIVE_READ_OK), 80);
    file_flip(sample_log_path(40), ARCHIVE_HEADER_BYTES + 3);
    assert_int_equal(read_to(80, ARCHIVE_READ_DAMAGED), 39);
    must_say(sample.index.error.text, "040 is damaged");
    assert_int_equal(truncate(sample_log_path(30), 0), 0);
    assert_int_equal(read_to(80, ARCHIVE_READ_DAMAGED), 29);
    file_copy(sample_log_path(21), sample_log_path(20));
    assert_int_equal(read_to(80, ARCHIVE_READ_DAMAGED), 19);
    sample.ids += 100; /* a cut of another timeline */
    sample_cut(10);
    sample.ids -= 100;
    assert_int_equal(read_to(80, ARCHIVE_READ_DAMAGED), 9);
    must_say(sample.index.error.text, "010 does not belong");
}
