/* test_denials.c - command rules of users and roles, applied to operations. */
#include "tests/unit/test.h"

#include "proto/auth/denials.h"
#include "proto/call/eval.h"
#include "proto/given_up.h"
#include "proto/op/guard.h"
#include "proto/op/scan.h"
#include "proto/op/watch.h"
#include "tests/unit/proto/access_sample.h"
#include "tests/unit/proto/typed_call.h"

/* Returns a table in which the user "u" and its role have these rules. */
static struct rights *table_of(const char *own, const char *of_role)
{
    const struct access_role role = {.name = slice_str("r"),
                                     .commands = slice_str(of_role)};
    struct access_user u = sample_user("u", "r");
    struct access_change c = {.kind = ACCESS_ROLE_PUT};
    struct buf document = {0}, row = {0};
    struct rights *t;

    u.commands = slice_str(own);
    access_role_encode(&role, &row);
    c.body = buf_slice(&row);
    assert_int_equal(access_change_check_level(&c, 6), STATUS_INVALID);
    assert_false(sample_change(&document, c.kind, c.body));
    assert_int_equal(document.data[0], ACCESS_FORMAT_EXTENDED);
    assert_false(sample_put_user(&document, sample_user("root", "admin")));
    assert_false(sample_put_user(&document, u));
    assert_false(rights_new(buf_slice(&document), &t));
    buf_release(&document);
    buf_release(&row);
    return t;
}

/* Breaks if one list lifts a denial of another, in or outside a script. */
TEST(any_list_can_deny)
{
    static const char *const names[] = {"keys", "get", "info", "set"};
    struct rights *t = table_of("+keys -get", "-@dangerous +info +get");
    const struct holder *h = rights_holder(t, slice_str("u"));
    struct holder before = *h;
    struct buf grants = {0};

    denials_encode(rights_access(t), h, &grants);
    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        const struct eval e = {.grants = buf_slice(&grants)};
        struct slice name = slice_str(names[i]), user;
        assert_int_equal(denials_command(h, name, name) != NULL, i < 2);
        assert_int_equal(denials_in_script(&e, &name, 1, &user) != NULL, i < 2);
    }
    assert_null(rights_holder(t, slice_str("root"))->denied);
    assert_true(rights_keep_all(&before, h));
    before.denied = NULL;
    assert_false(rights_keep_all(&before, h)); /* ends the user's watches */
    buf_release(&grants);
    rights_free(t);
}

/* Breaks if a scan or watch reveals documents that JSON.GET may not. */
TEST(documents_need_json_get)
{
    struct rights *t = table_of("", "-json.get");
    const struct holder *h = rights_holder(t, slice_str("u"));

    for (unsigned asks = 0; asks < 2; asks++) {
        struct buf scan = {0}, watch = {0};
        struct operation o = {.op = OP_SCAN};

        scan_encode(&(struct scan){.group = 1, .documents = asks}, &scan);
        o.value = buf_slice(&scan);
        assert_int_equal(denials_operation(h, &o) != NULL, asks);
        buf_clear(&scan); /* as a get with a position */
        scan_encode(&(struct scan){.flags = SCAN_POSITION, .documents = asks,
                                   .key = slice_str("k"),
                                   .begin = slice_str("k"),
                                   .end = slice_of("k", 2)},
                    &scan);
        o.value = buf_slice(&scan);
        assert_int_equal(denials_operation(h, &o) != NULL, asks);
        watch_encode(&(struct watch_request){.group = 1, .kind = WATCH_PREFIX,
                                             .flags = asks * WATCH_DOCUMENTS},
                     &watch);
        o = (struct operation){.op = OP_WATCH, .value = buf_slice(&watch)};
        assert_int_equal(denials_operation(h, &o) != NULL, asks);
        buf_release(&scan);
        buf_release(&watch);
    }
    rights_free(t);
}

/* Breaks if a transaction hides a denied operation, or if a user cannot cancel
 * an abandoned write, which would block its later writes. */
TEST(transactions_are_checked_but_voids_pass)
{
    struct rights *t = table_of("", "-@all +set");
    const struct holder *h = rights_holder(t, slice_str("u"));
    struct operation o, set = {.op = OP_SET, .key = slice_str("k"),
                               .flags = OPERATION_IF_ABSENT};
    struct buf room = {0};

    assert_null(denials_operation(h, &set));
    o = given_up_void(set.key);
    assert_null(denials_operation(h, &o));
    o = given_up_void_of(&set, &room);
    assert_null(denials_operation(h, &o));
    buf_clear(&room);
    transaction_begin(&room, 0, 1, 1);
    operation_encode(&set, &room);
    operation_encode(&(struct operation){.op = OP_DELETE, .key = set.key},
                     &room);
    o.value = buf_slice(&room);
    assert_string_equal(denials_operation(h, &o), "del");
    buf_clear(&room);
    transaction_begin(&room, 0, 0, 1);
    operation_encode(&(struct operation){.op = OP_CALL, .argument = CALL_RPUSH},
                     &room);
    o.value = buf_slice(&room);
    assert_string_equal(denials_operation(h, &o), "rpush");
    set.flags = OPERATION_PREVIOUS;
    assert_string_equal(denials_operation(h, &set), "get");
    buf_release(&room);
    rights_free(t);
}

/* Breaks if a guard step counts as a command, or its MULTI as a script. */
TEST(a_guard_step_needs_no_command)
{
    struct rights *t = table_of("", "-@all +set");
    const struct holder *h = rights_holder(t, slice_str("u"));
    struct buf steps = {0}, room = {0};

    for (unsigned i = 0; i < 2; i++) {
        struct operation o = guard_step(NULL, 5, 1);
        buf_clear(&steps);
        operation_encode(&o, &steps);
        o = typed_call(i ? "incr k" : "set k v", &room);
        operation_encode(&o, &steps);
        buf_clear(&room);
        eval_encode_multi(
            &(struct exec){.n_calls = 2, .calls = buf_slice(&steps)}, &room);
        o = eval_of_multi(slice_str("k"), buf_slice(&room));
        assert_int_equal(denials_operation(h, &o) != NULL, i);
    }
    buf_release(&steps);
    buf_release(&room);
    rights_free(t);
}
