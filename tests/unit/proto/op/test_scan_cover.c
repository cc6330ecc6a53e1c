/* test_scan_cover.c - pages of several groups make one whole, or not. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/op/scan.h"
#include "proto/op/scan_cover.h"

/* Would break: a scan that misses what went from one group to another. */
static void every_slot_has_one_owner(void **state)
{
    uint64_t one = scan_ownership_of(5), rest = scan_ownership_all() ^ one;
    struct scan_cover c = {0};
    struct scan_owner a = {0}, b = {0};

    (void)state;
    scan_cover_page(&c, &a, one);
    assert_false(scan_cover_whole(&c));
    scan_cover_page(&c, &b, rest);
    assert_true(scan_cover_whole(&c));
    scan_cover_page(&c, &b, rest);
    assert_true(scan_cover_whole(&c));
    scan_cover_page(&c, &a, 0); /* has just given it */
    assert_false(scan_cover_whole(&c));
    c = (struct scan_cover){0};
    a = b = (struct scan_owner){0};
    scan_cover_page(&c, &a, one);
    scan_cover_page(&c, &b, rest ^ one); /* both had it */
    assert_false(scan_cover_whole(&c));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_slot_has_one_owner),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
