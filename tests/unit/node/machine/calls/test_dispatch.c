/* test_dispatch.c - every command in the table has an implementation. */
#include "tests/unit/test.h"

#include "node/machine/calls/functions.h"
#include "tests/unit/node/machine/calls/caller.h"

/* Would break: a command that frontends accept stops every replica; or a
 * command given its minimum arguments reads past them. */
CALLER_TEST(every_call_answers)
{
    struct caller *c = *state;

    for (unsigned number = 1; number < CALL_NEXT; number++) {
        const struct call_kind *kind = call_kind(number);
        int words = kind->arity < 0 ? -kind->arity : kind->arity;
        assert_non_null(call_function_of(number));
        if (kind->traits & CALL_INTERNAL) /* tested in ../types/test_assign.c */
            continue;
        caller_says(c, "%s%.*s", kind->name, 2 * (words - 1), " 1 1 1 1 1 1 1");
        assert_true(answer_is_whole(buf_slice(&c->answer)));
    }
    assert_null(call_function_of(0));
    assert_null(call_function_of(CALL_NEXT));
}
