/* test_channel_rules.c - a user's channel patterns and exact keys. */
#include "tests/unit/test.h"

#include "proto/auth/channel_rules.h"
#include "proto/auth/denials.h"
#include "proto/call/eval.h"
#include "proto/op/watch.h"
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

/* Breaks if a pattern allows other channels, or needs a new format. */
TEST(patterns_deny_other_channels)
{
    assert_true(channel_rules_allow(user, slice_str("news:a"), false));
    assert_false(channel_rules_allow(user, slice_str("news"), false));
    assert_true(channel_rules_allow(user, slice_str("news:*"), true));
    assert_false(channel_rules_allow(user, slice_str("news:a*"), true));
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

static bool script_may_publish(const char *channel)
{
    const struct slice script[] = {slice_str("return"), slice_str("0")};
    const struct slice words[] = {slice_str("publish"), slice_str(channel)};
    struct buf grants = {0}, plain = {0}, value = {0};
    struct operation o, limited;
    struct slice name;
    struct eval e;
    bool may;

    channel_rules_encode(user, &grants);
    assert_null(eval_encode(script, 2, false, &plain, &o));
    eval_encode_limited(&o, buf_slice(&grants), &value, &limited);
    limited.argument |= EVAL_RULES;
    assert_false(eval_decode(&limited, &e));
    assert_false(eval_may(&e, USE_READ, slice_str("news:*")));
    may = channel_rules_allow_script(&e, words[1]) &&
          !denials_in_script(&e, words, 2, &name);
    buf_release(&grants);
    buf_release(&plain);
    buf_release(&value);
    return may;
}

/* Breaks if a script can publish anywhere. */
TEST(scripts_carry_patterns)
{
    assert_true(script_may_publish("news:a"));
    assert_false(script_may_publish("payroll"));
}

/* A user with one rule, and a script that it has sent. */
static struct {
    struct rights *table;
    const struct holder *h;
    struct buf value;
    struct eval script;
} one;

static void forget(void)
{
    rights_free(one.table);
    buf_release(&one.value);
    one.table = NULL;
}

static void become(struct access_user u, struct access_rule rule)
{
    const struct slice script[] = {slice_str("return"), slice_str("0")};
    struct buf document = {0}, bytes = {0}, plain = {0};
    struct operation o, limited;

    forget();
    access_rule_encode(&rule, &bytes);
    u.name = slice_str("u");
    u.rules = (struct access_rules){1, buf_slice(&bytes)};
    assert_false(sample_put_user(&document, sample_user("root", "admin")));
    assert_false(sample_put_user(&document, u));
    assert_false(rights_new(buf_slice(&document), &one.table));
    one.h = rights_holder(one.table, u.name);
    buf_clear(&bytes);
    rights_grants(one.h, 0, &bytes);
    channel_rules_encode(one.h, &bytes);
    assert_null(eval_encode(script, 2, false, &plain, &o));
    eval_encode_limited(&o, buf_slice(&bytes), &one.value, &limited);
    limited.argument |= EVAL_RULES;
    assert_false(eval_decode(&limited, &one.script));
    buf_release(&document);
    buf_release(&bytes);
    buf_release(&plain);
}

static struct access_rule channels(const char *pattern)
{
    return (struct access_rule){RIGHT_READ, .keyspace = ACCESS_CHANNELS,
                                .prefix = slice_str(pattern)};
}

/* Returns the granted rights, which must be the same in a script. */
static unsigned granted(const char *channel)
{
    const struct slice name = slice_str(channel);
    const bool reads = channel_rules_grant(one.h, RIGHT_READ, name, false);
    const bool writes = channel_rules_grant(one.h, RIGHT_WRITE, name, false);

    assert_int_equal(
        channel_rules_grant_script(&one.script, USE_READ, name, false), reads);
    assert_int_equal(
        channel_rules_grant_script(&one.script, USE_WRITE, name, false),
        writes);
    return (reads ? RIGHT_READ : 0) | (writes ? RIGHT_WRITE : 0);
}

static const struct access_user writer = {.own = RIGHTS_OF_KEYS};

/* Breaks if a pattern reveals keys, or lets a user forge news about them. */
TEST(a_pattern_grants_its_channels_and_no_key)
{
    become(writer, channels("news"));
    assert_int_equal(granted("news"), RIGHTS_OF_KEYS);
    assert_int_equal(granted("news2"), 0);
    assert_int_equal(rights_lack_for_first_script(one.h), LACK_NOTHING);
    assert_false(rights_cover_key(one.h, RIGHT_READ, 0, slice_str("news")));
    assert_false(eval_may(&one.script, USE_READ, slice_str("news")));
    become(writer, channels("*"));
    assert_false(one.h->has_channel_rules);
    assert_int_equal(granted(""), RIGHTS_OF_KEYS);
    assert_true(channel_rules_grant(one.h, RIGHT_READ, slice_str("a*"), true));
    assert_int_equal(granted("__keyspace@0__:k") | granted("__keyevent@0__:") |
                         granted("__redis__:invalidate"), 0);
    forget();
}

/* Breaks if a user with -@all, or a mere reader, can publish. */
TEST(commands_and_roles_decide_what_a_pattern_grants)
{
    struct access_user u = sample_user("u", "reader");

    become((struct access_user){0}, channels("news"));
    assert_int_equal(granted("news"), 0);
    assert_int_equal(rights_lack_for_scripts(one.h), LACK_READ);
    become(u, channels("news"));
    assert_int_equal(granted("news"), RIGHT_READ);
    u.commands = slice_str("+@pubsub");
    become(u, channels("news"));
    assert_int_equal(granted("news"), RIGHTS_OF_KEYS);
    forget();
}

static enum lack lack_for_watch(enum watch_kind kind)
{
    const struct watch_request w = {.kind = kind, .begin = slice_str("config"),
                                    .group = 1,
                                    .progress_ms = WATCH_PROGRESS_MAX_MS};
    struct buf value = {0};
    enum lack lack;

    watch_encode(&w, &value);
    lack = rights_lack_for(one.h, 0, &(struct operation){
                               .op = OP_WATCH, .value = buf_slice(&value)});
    buf_release(&value);
    return lack;
}

/* Breaks if an exact key counts as a prefix. */
TEST(an_exact_key_grants_no_other)
{
    const struct slice key = slice_str("config"), other = slice_str("config2");
    struct access_rule rule = {RIGHT_READ, true, 0, key, true};
    struct reader stored;

    become(writer, rule);
    assert_true(rights_cover_key(one.h, RIGHT_READ, 5, key));
    assert_false(rights_cover_key(one.h, RIGHT_WRITE, 5, key));
    assert_false(rights_cover_key(one.h, RIGHT_READ, 5, other));
    assert_false(rights_cover(one.h, RIGHT_READ, 5, key));
    assert_true(eval_may(&one.script, USE_READ, key));
    assert_false(eval_may(&one.script, USE_WRITE, key));
    assert_false(eval_may(&one.script, USE_READ, other));
    assert_false(eval_may_scan(&one.script, key));
    assert_int_equal(lack_for_watch(WATCH_KEY), LACK_NOTHING);
    assert_int_equal(lack_for_watch(WATCH_PREFIX), LACK_RANGE);
    assert_true(rights_keep_all(one.h, one.h));
    assert_false(rights_keep_all(one.h, user));
    /* The stored rule is for one keyspace, whose ID is never given. */
    stored = reader_of(one.h->user->rules.bytes);
    assert_true(reader_u32(&stored) > UINT32_MAX - 64);
    assert_int_equal(reader_u16(&stored), RIGHT_READ);
    rule = (struct access_rule){RIGHTS_OF_KEYS, true, 0, slice_str(""), true};
    become((struct access_user){.own = RIGHTS_OF_KEYS | RIGHT_ADMIN}, rule);
    assert_int_equal(one.h->rights, 0);
    assert_false(rights_cover_key(one.h, RIGHT_READ, 0, rule.prefix));
    forget();
}

TEST_GROUP(set_up, tear_down)
