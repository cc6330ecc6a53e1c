/* test_resends.c - which copies of an old library's requests are dropped. */
#include "tests/unit/test.h"

#include "node/core/txn/progress.h"
#include "node/front/native/native.h"

static bool is_busy;

__typeof__(progress_reported) fake_report __asm__("__wrap_progress_reported");
instant fake_report(const struct shard *s UNUSED, struct slice keyspace UNUSED)
{
    return is_busy ? INSTANT_NEVER : (instant){0};
}

static struct client *old_library(void)
{
    static struct loop l;
    static struct native d;
    static struct client c;

    l.shard = (struct shard *)&d; /* only passed on */
    memset(&d, 0, sizeof d);
    d.l = &l;
    c = (struct client){.native = &d, .reports = true};
    is_busy = true;
    return &c;
}

static bool is_dropped(struct client *c, enum op op, uint64_t id)
{
    const struct request q = {.from = {native_number(c), id},
                              .operation.op = op};

    return native_is_copy(c, &q);
}

TEST(a_copy_is_dropped_until_its_request_is_answered)
{
    struct client *c = old_library();

    assert_false(is_dropped(c, OP_LOOK, 1));
    assert_false(is_dropped(c, OP_EVAL, 2));
    assert_true(is_dropped(c, OP_LOOK, 1));
    native_answered(c, 1);
    assert_false(is_dropped(c, OP_LOOK, 1));
    assert_true(is_dropped(c, OP_EVAL, 2));
}

/* Breaks if a request that is stuck cannot be tried again. */
TEST(a_copy_runs_if_nothing_makes_progress)
{
    struct client *c = old_library();

    is_busy = false;
    assert_false(is_dropped(c, OP_GET, 1));
    assert_false(is_dropped(c, OP_GET, 1));
}

TEST(a_later_connection_may_use_the_same_id)
{
    struct client *c = old_library();

    assert_false(is_dropped(c, OP_GET, 1));
    c->generation++;
    assert_false(is_dropped(c, OP_GET, 1));
}
