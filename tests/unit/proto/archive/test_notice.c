/* test_notice.c - an agent's conditions last while it repeats them. */
#include "tests/unit/test.h"

#include "proto/archive/notice.h"

static struct notice_board board;

static void post(struct agent_notice n)
{
    struct buf bytes = {0};

    notice_encode(&n, &bytes);
    assert_false(notice_board_post(&board, slice_of(bytes.data, bytes.size - 1),
                                   (instant){0}));
    assert_true(notice_board_post(&board, buf_slice(&bytes), (instant){0}));
    buf_release(&bytes);
}

static const char *misplaced(uint64_t ms)
{
    return notice_board_host(&board, AGENT_MISPLACED, (instant){ms});
}

TEST(only_its_agent_or_silence_ends_a_condition)
{
    post((struct agent_notice){1, 0, 1 << AGENT_MISPLACED, "spare"});
    post((struct agent_notice){2, 77, 0, "active"});
    assert_string_equal(misplaced(NOTICE_LIFE_MS - 1), "spare");
    assert_string_equal(misplaced(NOTICE_LIFE_MS), "");
    post((struct agent_notice){1, 0, 0, "spare"});
    assert_string_equal(misplaced(0), "");
    assert_int_equal(board.base_ms, 77);
}

TEST(any_host_name_becomes_printable)
{
    struct agent_notice n = {.conditions = UINT32_MAX};

    post(n);
    assert_string_equal(misplaced(0), "?");
    memset(n.host, '\n', sizeof n.host);
    post(n);
    assert_int_equal(strspn(misplaced(0), "?"), NOTICE_HOST_BYTES - 1);
}
