/* test_void.c - what was given up does not come behind a later write.
 * That a void goes out: tests/system/test_redis_once.py. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "node/front/redis/again.h"
#include "proto/slot.h"

static struct redis door;
static struct redis_client client = {.door = &door};
static struct identity by;

static const struct operation set = {.op = OP_SET,
                                     .key = {(const uint8_t *)"k", 1}};

static unsigned n_refused;

void refuse(struct loop *l, const struct request *q, instant now)
    __asm__("__wrap_guard_own");

/* As a shard does that reaches no leader. */
void refuse(struct loop *l UNUSED, const struct request *q, instant now UNUSED)
{
    const struct operation_reply r = {.status = STATUS_UNAVAILABLE};

    assert_true(++n_refused < 100);
    redis_void_answered(&door, q->from.id, &r);
}

/* It is given up. */
static void give_up(void)
{
    struct redis_cmd cmd = {.client = &client};
    struct redis_write w = {.by = &by, .lost = true};
    struct session unused;

    cmd.op = (struct operation){.op = OP_SET, .key = slice_str("k")};
    redis_gave_up(&cmd, 0, &w); /* it never left */
    assert_int_equal(door.given_ups[0].count, 0);
    identity_add(&by, &w.id);
    identity_session(&by, &w.id, node_now(), MS(1000), &unused);
    redis_gave_up(&cmd, 0, &w);
    identity_forget(&by, &w.id);
}

/* Broken: the next write would wait for ever, or not at all. */
static void an_answer_to_the_void_settles_it(void **state)
{
    struct given_up *e;
    struct operation_reply r = {.status = STATUS_NOT_LEADER};

    (void)state;
    identity_init(&by, (const uint8_t *)"sixteen bytes id");
    assert_false(redis_settle_first(&client, 0, &set));
    give_up();
    for (unsigned i = 0; i < 2; i++) {
        e = given_up_find(&door.given_ups[0], slot_of(slice_str("k")),
                          node_now());
        assert_non_null(e);
        assert_int_equal(given_up_ask(e, &door.voids[7].id), 1);
        door.voids[7].of = e;
        redis_void_answered(&door, 7, &r);
        assert_null(door.voids[7].of);
        r = (struct operation_reply){.status = STATUS_NOT_MET, .clock = 900};
    }
    assert_int_equal(door.given_ups[0].count, 0);
    assert_false(redis_settle_first(&client, 0, &set));
    given_ups_release(&door.given_ups[0]);
}

/* Broken: a node without a leader asks again and again within one turn, and so
 * never hears of one. */
static void a_void_that_is_refused_at_once_waits(void **state)
{
    (void)state;
    door.given_ups[0] = (struct given_ups){0};
    identity_init(&by, (const uint8_t *)"sixteen bytes id");
    give_up();
    for (unsigned turn = 1; turn < 3; turn++) {
        assert_true(redis_settle_first(&client, 0, &set));
        assert_int_equal(n_refused, turn);
    }
    given_ups_release(&door.given_ups[0]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_answer_to_the_void_settles_it),
        cmocka_unit_test(a_void_that_is_refused_at_once_waits),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
