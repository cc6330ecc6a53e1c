/* test_digest.c - equal records give equal digests, and any difference
 * shows. */
#include "tests/unit/node/core/core_test.h"

#include "node/machine/digest.h"
#include "node/store/layout.h"

enum { ROWS = 9 };

struct row {
    const char *key, *value;
};

static const struct row rows[ROWS] = {
    {"da", "1"}, {"db", "2"}, {"dbb", ""}, {"dc", "33"}, {"dd", "4"},
    {"de", "5"}, {"df", "6"}, {"dg", "7"}, {"x", ""},
};

/* Digests the rows in pieces of about `bytes_max`, and returns the digests
 * combined in order. */
static uint64_t all_of(const struct row *v, unsigned n, size_t bytes_max,
                       unsigned *pieces)
{
    uint64_t sum = 0;
    unsigned i = 0;

    for (*pieces = 0; i < n; ++*pieces) {
        struct digest d;
        digest_begin(&d, bytes_max);
        while (i < n && digest_add(&d, slice_str(v[i].key),
                                   slice_str(v[i].value)))
            i++;
        if (i < n)
            assert_slice(buf_slice(&d.next), v[i].key);
        else
            assert_int_equal(d.next.size, 0);
        sum = sum * 31 + d.sum + d.records;
        digest_release(&d);
    }
    return sum;
}

/* Would break: a missing, extra or altered record goes unnoticed, for example
 * at the boundary between two digested ranges. */
TEST(every_difference_is_seen)
{
    static const size_t sizes[] = {1, 100, 150, 1000};
    unsigned pieces;

    for (unsigned s = 0; s < ARRAY_LEN(sizes); s++) {
        uint64_t want = all_of(rows, ROWS, sizes[s], &pieces);
        assert_int_equal(pieces == 1, sizes[s] == 1000);
        assert_int_equal(all_of(rows, ROWS, sizes[s], &pieces), want);
        for (unsigned i = 0; i < ROWS; i++) {
            struct row other[ROWS + 1];
            memcpy(other, rows, sizeof rows);
            other[i].value = "?";
            assert_int_not_equal(all_of(other, ROWS, sizes[s], &pieces), want);
            memmove(other + i, rows + i + 1, (ROWS - 1 - i) * sizeof *rows);
            assert_int_not_equal(all_of(other, ROWS - 1, sizes[s], &pieces),
                                 want);
            memcpy(other + i + 1, rows + i, (ROWS - i) * sizeof *rows);
            assert_int_not_equal(all_of(other, ROWS + 1, sizes[s], &pieces),
                                 want);
        }
    }
}

static uint64_t of_record(struct group_record record)
{
    struct buf b = {0};
    struct digest d;

    record.members = slice_str("list");
    group_record_encode(&record, &b);
    digest_begin(&d, 1000);
    assert_true(digest_add(&d, layout_single_key(LAYOUT_GROUP),
                           buf_slice(&b)));
    buf_release(&b);
    digest_release(&d);
    return d.sum;
}

/* Would break: the digest covers the release's own format level, so healthy
 * replicas quarantine each other during an upgrade. */
TEST(a_programs_own_level_is_no_difference)
{
    struct group_record r = {.applied_index = 7, .applied_term = 2,
                             .clock_ms = 5, .format_level = 1};
    struct group_record newer = r, later = r;

    newer.format_level = 2;
    later.clock_ms = 6;
    assert_int_equal(of_record(r), of_record(newer));
    assert_int_not_equal(of_record(r), of_record(later));
}
