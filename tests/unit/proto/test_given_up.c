/* test_given_up.c - what has to be asked before a later write may go out. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "proto/call/eval.h"
#include "proto/given_up.h"

enum { SLOT = 77, SECOND = 1000 };
static const instant now = {5000};

struct table {
    struct given_ups g;
    struct identity by;
};

static void begin(struct table *t)
{
    *t = (struct table){0};
    identity_init(&t->by, (const uint8_t *)"sixteen bytes id");
    identity_told(&t->by, now, 100 * SECOND);
}

/* A write is sent. */
static void sent(struct table *t, struct request_id *id)
{
    struct session unused;

    *id = (struct request_id){0};
    identity_add(&t->by, id);
    identity_session(&t->by, id, now, MS(SECOND), &unused);
}

/* ... and nobody knows what became of it. */
static void give_up(struct table *t, struct request_id *id, uint16_t slot)
{
    (void)given_up_add(&t->g, &t->by, id, slot, slice_str("key"), now);
    identity_forget(&t->by, id);
}

/* Broken: the copy that is still on its way would come behind the next write
 * of its key. */
static void a_write_waits_for_what_was_given_up(void **state)
{
    struct table t;
    struct request_id a, asked;
    struct given_up *e;

    (void)state;
    begin(&t);
    assert_null(given_up_find(&t.g, SLOT, now));
    sent(&t, &a);
    give_up(&t, &a, SLOT);
    assert_null(given_up_find(&t.g, SLOT + 1, now));
    e = given_up_find(&t.g, SLOT, now);
    assert_non_null(e);
    assert_int_equal(given_up_ask(e, &asked), 1);
    assert_int_equal(asked.acknowledged, 1);
    assert_int_equal(given_up_ask(e, &asked), 0); /* once */
    assert_ptr_equal(given_up_find(&t.g, SLOT, now), e);
    assert_false(given_up_answered(&t.g, e, 1, false, now));
    assert_int_equal(given_up_ask(e, &asked), 1);
    assert_true(given_up_answered(&t.g, e, 1, true, now));
    given_up_drop(&t.g, e);
    assert_null(given_up_find(&t.g, SLOT, now));
    assert_int_equal(t.g.count + t.g.bytes, 0);
    given_ups_release(&t.g);
}

/* Broken: each would cost a request of its own; or one would be taken for dead
 * of which the group was not told, as an older write still waits. */
static void an_answer_settles_what_the_group_was_told_of(void **state)
{
    struct table t;
    struct request_id older, x[10], next, asked;
    struct given_up *e;
    unsigned n = 0;

    (void)state;
    begin(&t);
    for (unsigned i = 0; i < 10; i++) {
        if (i == 6)
            sent(&t, &older); /* number 7 */
        sent(&t, &x[i]);
    }
    for (unsigned i = 0; i < 10; i++)
        give_up(&t, &x[i], SLOT);
    e = given_up_find(&t.g, SLOT, now);
    assert_int_equal(given_up_ask(e, &asked), 11);
    assert_int_equal(asked.acknowledged, 7);
    identity_answered(&t.by, &asked, STATUS_NOT_MET);
    assert_false(given_up_answered(&t.g, e, 11, true, now));
    assert_int_equal(t.g.count, 3); /* 8, 9 and 10 */
    while (given_up_ask(e, &asked))
        n++;
    assert_int_equal(n, 3); /* at once */
    identity_forget(&t.by, &older);
    sent(&t, &next);
    identity_answered(&t.by, &next, STATUS_OK); /* of whichever group */
    assert_ptr_equal(given_up_find(&t.g, SLOT, now), e);
    for (uint64_t i = 8; i < 11; i++)
        assert_int_equal(given_up_answered(&t.g, e, i, true, now), i == 10);
    given_up_drop(&t.g, e);
    identity_forget(&t.by, &next);
    given_ups_release(&t.g);
}

/* Broken: an answer that said nothing of the others would settle them. */
static void a_late_answer_settles_nothing(void **state)
{
    struct table t;
    struct request_id id;
    struct given_up *e;

    (void)state;
    for (unsigned late = 0; late < 2; late++) {
        begin(&t);
        for (unsigned i = 0; i < 2; i++) {
            sent(&t, &id);
            give_up(&t, &id, SLOT);
        }
        e = given_up_find(&t.g, SLOT, now);
        assert_int_equal(given_up_ask(e, &id), 2);
        identity_answered(&t.by, &id, late ? STATUS_EXPIRED : STATUS_NOT_MET);
        assert_int_equal(given_up_answered(&t.g, e, 2, true, now), !late);
        given_ups_release(&t.g);
    }
}

/* Broken: a client would remember for ever what nobody writes any more; or
 * forget it while it can still come. */
static void what_is_too_old_to_come_is_forgotten(void **state)
{
    struct table t;
    struct request_id a;
    instant later = instant_add(now, MS(31 * SECOND));

    (void)state;
    begin(&t);
    sent(&t, &a); /* may be executed for 31 seconds */
    give_up(&t, &a, SLOT);
    assert_non_null(given_up_find(&t.g, SLOT, later));
    given_ups_walk(&t.g, instant_add(later, MS(40 * SECOND)), NULL, NULL);
    assert_int_equal(t.g.count + t.g.bytes, 0);
    given_ups_release(&t.g);
}

/* Broken: the late copy of a rename would undo a later write of its new name.
 */
static void all_keys_of_an_operation_are_remembered(void **state)
{
    struct operation rename = {.op = OP_RENAME, .key = slice_str("a"),
                               .value = slice_str("b")};
    struct operation set = {.op = OP_SET, .key = slice_str("b")};
    struct operation all = {.op = OP_TRANSACT, .key = slice_str("c")};
    struct request_id id;
    struct buf t = {0};
    struct table x;

    (void)state;
    transaction_begin(&t, 0, 1, 1);
    operation_encode(&set, &t);
    operation_encode(&rename, &t);
    all.value = buf_slice(&t);
    for (unsigned i = 0; i < 2; i++) {
        begin(&x);
        sent(&x, &id);
        given_up_add_operation(&x.g, &x.by, &id, i ? &all : &rename, now);
        assert_non_null(given_up_find_operation(&x.g, &set, now));
        assert_non_null(given_up_find_operation(&x.g, &rename, now));
        assert_non_null(given_up_find_operation(&x.g, &all, now));
        set.key = slice_str("other");
        assert_null(given_up_find_operation(&x.g, &set, now));
        set.key = slice_str("b");
        given_ups_release(&x.g);
    }
    buf_release(&t);
}

/* Broken: a node would refuse the void of a large transaction as malformed. */
static void the_void_of_any_transaction_is_within_the_limits(void **state)
{
    static const uint8_t key[KEY_BYTES_MAX] = {'k'};
    const struct operation one = {.op = OP_DELETE, .key = slice_str("k")};
    struct buf t = {0}, room = {0};

    (void)state;
    for (unsigned n = 1; n <= TRANSACT_OPERATIONS_MAX; n++) {
        struct operation o = {.op = OP_TRANSACT, .key = slice_of(key, 1)}, v;
        buf_clear(&t);
        transaction_begin(&t, 0, 0, n);
        for (unsigned i = 0; i < n; i++)
            operation_encode(&one, &t);
        o.value = buf_slice(&t);
        v = given_up_void_of(&o, &room);
        assert_int_equal(v.op,
                         n < TRANSACT_OPERATIONS_MAX ? OP_TRANSACT : OP_DELETE);
        assert_int_equal(operation_check(&v, NULL), STATUS_OK);
        o.key.size = sizeof key;
        v = given_up_void_of(&o, &room);
        assert_int_equal(operation_check(&v, NULL), STATUS_OK);
    }
    buf_release(&t);
    buf_release(&room);
}

/* Broken: writes would wait for a void, and a reader be denied one, though
 * nothing could undo them. */
static void what_can_write_no_key_is_not_kept(void **state)
{
    const struct slice k = slice_str("k");
    const struct operation get = {.op = OP_GET, .key = k};
    struct operation ops[] = {
        {.op = OP_TRANSACT, .key = k},
        {.op = OP_EVAL, .key = k, .argument = EVAL_SCRIPT | EVAL_READ_ONLY},
        {.op = OP_MAP, .key = k},
        {.op = OP_TRANSACT, .key = k, .flags = OPERATION_IF_FENCE}};
    struct request_id id;
    struct buf t = {0};
    struct table x;

    (void)state;
    transaction_begin(&t, 0, 1, 0);
    operation_encode(&get, &t);
    ops[0].value = ops[3].value = buf_slice(&t);
    begin(&x);
    sent(&x, &id);
    for (unsigned i = 0; i < ARRAY_LEN(ops); i++) {
        given_up_add_operation(&x.g, &x.by, &id, &ops[i], now);
        assert_int_equal(x.g.count, i == 3);
        assert_int_equal(x.by.gave_up, id.sequence);
    }
    given_ups_release(&x.g);
    buf_release(&t);
}

/* Broken: a write would be executed twice, as its own answer looks like that of
 * its void. */
static void no_write_answers_like_its_modest_void(void **state)
{
    const struct operation set = {.op = OP_SET, .key = slice_str("k")};
    struct operation o = set;
    struct buf t = {0};
    struct table x;

    (void)state;
    begin(&x);
    o.flags = OPERATION_PREVIOUS;
    assert_false(given_up_has_modest(&o));
    o = (struct operation){.op = OP_TRANSACT, .key = set.key};
    for (uint8_t first = 0; first < 2; first++) {
        uint8_t ran[4] = {first};
        const struct operation_reply r = {.has_value = true, .clock = 1,
                                          .value = slice_of(ran, sizeof ran)};
        buf_clear(&t);
        transaction_begin(&t, 0, first, !first);
        operation_encode(&set, &t);
        o.value = buf_slice(&t);
        assert_true(given_up_modest_won(&o, &x.by, &r));
        ran[0] = !first; /* its empty list */
        assert_false(given_up_modest_won(&o, &x.by, &r));
    }
    buf_release(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_write_waits_for_what_was_given_up),
        cmocka_unit_test(an_answer_settles_what_the_group_was_told_of),
        cmocka_unit_test(a_late_answer_settles_nothing),
        cmocka_unit_test(what_is_too_old_to_come_is_forgotten),
        cmocka_unit_test(all_keys_of_an_operation_are_remembered),
        cmocka_unit_test(the_void_of_any_transaction_is_within_the_limits),
        cmocka_unit_test(what_can_write_no_key_is_not_kept),
        cmocka_unit_test(no_write_answers_like_its_modest_void),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
