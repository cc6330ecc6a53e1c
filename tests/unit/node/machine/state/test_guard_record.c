/* test_guard_record.c - the record of an ID, as bytes. */
#include "node/machine/state/guard_record.h"

#include "tests/unit/test.h"

TEST(a_record_gives_back_its_reply_until_it_expires)
{
    const struct operation_reply reply = {.has_value = true, .version = 7,
                                          .value = slice_str("first")};
    const struct once once = {.fingerprint = {1}}, other = {.fingerprint = {2}};
    struct operation_reply read;
    struct buf record = {0};

    assert_int_equal(once_verdict(buf_slice(&record), &once, 5), GUARD_RAN);
    once_record_write(buf_grow(&record, once_record_bytes(&reply)), &once,
                      &reply, 5);
    const struct slice head = slice_of(record.data, ONCE_HEAD_BYTES);

    assert_int_equal(once_verdict(head, &once, 5), GUARD_REPEATED);
    assert_int_equal(once_verdict(head, &other, 5), GUARD_REUSED);
    assert_int_equal(once_verdict(head, &other, 5 + ONCE_RECORD_MS), GUARD_RAN);
    assert_true(fence_refuses(head, UINT64_MAX, 5));
    assert_int_equal(once_record_reply(buf_slice(&record), &read), STATUS_OK);
    assert_true(read.repeated && read.version == 7);
    assert_true(slice_equal(read.value, reply.value));
    while (record.size--)
        assert_int_equal(once_record_reply(buf_slice(&record), &read),
                         STATUS_BAD_MESSAGE);
    buf_release(&record);
}

TEST(results_are_kept_and_refusals_that_may_pass_are_not)
{
    const enum status kept[] = {STATUS_OK, STATUS_NOT_MET, STATUS_NOT_FOUND,
                                STATUS_WRONG_TYPE, STATUS_FENCED};
    const enum status passing[] = {STATUS_BUSY, STATUS_QUOTA, STATUS_TOO_LARGE,
                                   STATUS_CROSS_GROUP, STATUS_READONLY};
    const struct once always = {0}, if_changed = {ONCE_IF_CHANGED};

    for (unsigned i = 0; i < ARRAY_LEN(kept); i++) {
        assert_true(once_keeps(&always, kept[i], false));
        assert_false(once_keeps(&if_changed, kept[i], false));
        assert_false(once_keeps(&always, passing[i], false));
    }
    assert_true(once_keeps(&if_changed, STATUS_OK, true));
}
