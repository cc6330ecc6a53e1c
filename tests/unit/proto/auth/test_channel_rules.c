/* test_channel_rules.c - a user's channel patterns. */
#include "tests/unit/test.h"

#include "proto/auth/channel_rules.h"
#include "proto/auth/denials.h"
#include "proto/call/eval.h"
#include "tests/unit/proto/access_sample.h"

static struct rights *table;
static const struct holder *user; /* has &news:* and no keys */

static int set_up(void **state UNUSED)
{
    const struct access_rule rule = {RIGHT_READ, false, ACCESS_CHANNELS,
                                     slice_str("news:*")};
    struct access_user u = sample_user("u", "operator");
    struct buf document = {0}, rules = {0};

    access_rule_encode(&rule, &rules);
    u.own = RIGHTS_OF_KEYS;
    u.rules = (struct access_rules){1, buf_slice(&rules)};
    assert_false(sample_put_user(&document, sample_user("root", "admin")));
    assert_false(sample_put_user(&document, u));
    assert_false(rights_new(buf_slice(&document), &table));
    user = rights_holder(table, u.name);
    buf_release(&document);
    buf_release(&rules);
    return 0;
}

static int tear_down(void **state UNUSED)
{
    rights_free(table);
    return 0;
}

/* Breaks if a pattern counts as a right on keys, or needs a new format. */
TEST(patterns_only_restrict)
{
    assert_true(channel_rules_allow(user, slice_str("news:a"), false));
    assert_false(channel_rules_allow(user, slice_str("news"), false));
    assert_true(channel_rules_allow(user, slice_str("news:*"), true));
    assert_false(channel_rules_allow(user, slice_str("news:a*"), true));
    assert_int_equal(rights_lack_for_scripts(user), LACK_READ);
    assert_int_equal(rights_bytes(table).data[0], ACCESS_FORMAT);
}

/* Breaks if a transaction on the native port can publish anywhere. */
TEST(messages_of_transactions_are_checked)
{
    struct buf calls = {0}, value = {0};

    for (unsigned n = 1; n <= 2; n++) {
        const struct slice words[] = {
            {0}, slice_str("0"), slice_str(n == 1 ? "news:a" : "payroll"),
            slice_str("text")};
        struct exec list = {.n_calls = n};
        struct operation o;
        call_encode(&(struct call_words){call_kind(CALL_MESSAGE), words, 4}, 0,
                    &value, &o);
        operation_encode(&o, &calls);
        list.calls = buf_slice(&calls);
        buf_clear(&value);
        exec_encode(&list, &value);
        o = (struct operation){.op = OP_EXEC, .value = buf_slice(&value)};
        assert_int_equal(channel_rules_allow_operation(user, &o), n == 1);
        buf_clear(&value);
        eval_encode_multi(&list, &value);
        o = eval_of_multi(slice_str("k"), buf_slice(&value));
        assert_int_equal(channel_rules_allow_operation(user, &o), n == 1);
        buf_release(&value);
    }
    buf_release(&calls);
}

static bool script_may_publish(unsigned level, const char *channel)
{
    const struct slice script[] = {slice_str("return"), slice_str("0")};
    const struct slice words[] = {slice_str("publish"), slice_str(channel)};
    struct buf grants = {0}, plain = {0}, value = {0};
    struct operation o, limited;
    struct slice name;
    struct eval e;
    bool may;

    channel_rules_encode(user, level, &grants);
    assert_null(eval_encode(script, 2, false, &plain, &o));
    eval_encode_limited(&o, buf_slice(&grants), &value, &limited);
    limited.argument |= EVAL_RULES;
    assert_int_equal(operation_level(&limited), level);
    assert_false(eval_decode(&limited, &e));
    assert_false(eval_may(&e, USE_READ, slice_str("news:*")));
    may = channel_rules_allow_script(&e, words[1]) &&
          !denials_in_script(&e, words, 2, &name);
    buf_release(&grants);
    buf_release(&plain);
    buf_release(&value);
    return may;
}

/* Breaks if a level 7 leader gets patterns, or lets the script publish. */
TEST(scripts_carry_patterns_from_level_8)
{
    assert_true(script_may_publish(8, "news:a"));
    assert_false(script_may_publish(8, "payroll"));
    assert_false(script_may_publish(7, "payroll"));
}

TEST_GROUP(set_up, tear_down)
