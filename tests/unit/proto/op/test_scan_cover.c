/* test_scan_cover.c - checking that scan pages cover every slot once. */
#include "tests/unit/test.h"

#include "proto/op/scan.h"
#include "proto/op/scan_cover.h"

/* Breaks if a scan misses a slot that moved between groups. */
TEST(every_slot_has_one_owner)
{
    uint64_t one = scan_ownership_of(5), rest = scan_ownership_all() ^ one;
    struct scan_cover c = {0};
    struct scan_owner a = {0}, b = {0};

    scan_cover_page(&c, &a, one);
    assert_false(scan_cover_whole(&c));
    scan_cover_page(&c, &b, rest);
    assert_true(scan_cover_whole(&c));
    scan_cover_page(&c, &b, rest);
    assert_true(scan_cover_whole(&c));
    scan_cover_page(&c, &a, 0); /* the group has given its slot away */
    assert_false(scan_cover_whole(&c));
    c = (struct scan_cover){0};
    a = b = (struct scan_owner){0};
    scan_cover_page(&c, &a, one);
    scan_cover_page(&c, &b, rest ^ one); /* both groups report slot 5 */
    assert_false(scan_cover_whole(&c));
}
