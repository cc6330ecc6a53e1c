/* test_once_id.c - whose record an ID names, and in which slot. */
#include "node/front/once_id.h"

#include "proto/slot.h"
#include "tests/unit/test.h"

TEST(users_do_not_share_ids)
{
    static const struct login_context logins[] = {
        {},
        {.user = "a", .created = 1},
        {.user = "a", .created = 2},
        {.user = "ab", .created = 1}};
    struct once v[2 * ARRAY_LEN(logins)];

    for (unsigned i = 0; i < ARRAY_LEN(v); i++) {
        v[i] = once_of_id(&logins[i / 2], slice_str(i % 2 ? "b{t}" : "{t}"));
        assert_int_equal(slot_of(once_name(&v[i])), slot_of(slice_str("t")));
        for (unsigned k = 0; k < i; k++)
            assert_memory_not_equal(v[i].name, v[k].name, ONCE_NAME_BYTES);
    }
}

TEST(an_id_is_the_same_on_every_connection)
{
    const struct once a = once_of_id(
        &(struct login_context){.user = "a", .from = "x"}, slice_str("id"));
    const struct once b = once_of_id(
        &(struct login_context){.user = "a", .by_token = true},
        slice_str("id"));

    assert_memory_equal(&a, &b, sizeof a);
}
