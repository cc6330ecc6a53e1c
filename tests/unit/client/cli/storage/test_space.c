/* test_space.c - only a full storage counts as full. */
#include "tests/unit/test.h"

#include "client/cli/storage/space.h"

#include <errno.h>

TEST(outages_and_rate_limits_do_not_count)
{
    space_note_errno(EIO);
    space_note_remote("dial tcp: connection refused");
    space_note_remote("EntityTooLarge: status code: 413");
    space_note_remote("Quota exceeded for quota metric 'Queries'");
    space_note_remote("cannot start rclone: No space left on device");
    assert_int_equal(space_refusals(), 0);
    space_note_errno(ENOSPC);
    space_note_errno(EDQUOT);
    space_note_remote("QuotaExceeded: status code: 403");
    assert_int_equal(space_refusals(), 3);
}
