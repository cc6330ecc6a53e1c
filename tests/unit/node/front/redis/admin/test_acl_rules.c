/* test_acl_rules.c - the arguments of ACL SETUSER, and the permissions that
 * commands need. */
#include "tests/unit/test.h"

#include "node/front/redis/admin/acl_rules.h"
#include "node/front/redis/admin/rights.h"
#include "proto/auth/channel_rules.h"
#include "proto/auth/command_rules.h"

/* Applies space-separated rules. Returns the first error, or NULL. */
static const char *words(struct acl_edit *e, const char *text)
{
    const char *fault = NULL;

    while (*text && !fault) {
        size_t n = strcspn(text, " ");
        fault = acl_edit_word(e, slice_of(text, n));
        text += n + (text[n] != 0);
    }
    return fault;
}

static void becomes(const char *text, const char *listed, bool admin)
{
    const struct access none = {0};
    struct buf out = {0};
    struct acl_edit e;

    acl_edit_init(&e, slice_str("u"), NULL);
    assert_null(words(&e, text));
    acl_keys_text(&e.user, &out);
    acl_channels_text(&e.user, &out);
    buf_u8(&out, '|');
    acl_commands_text(&e.user, &out);
    buf_u8(&out, 0);
    assert_string_equal((const char *)out.data, listed);
    assert_int_equal(access_user_rights(&none, &e.user) == RIGHT_ADMIN, admin);
    buf_release(&out);
    acl_edit_release(&e);
}

/* Breaks if a user gets more permissions than the rules grant, especially admin
 * rights. */
TEST(rules_mean_what_they_do_in_redis)
{
    becomes("on", "|-@all", false);
    becomes("~a:* %R~b* %w~c* %RW~d* ~a:* +@READ",
            "~a:* %R~b* %W~c* ~d*|-@all +@read", false);
    becomes("~a\\*\\[* &* resetchannels +@connection", "~a\\*\\[*|-@all",
            false);
    becomes("~a ~a* ~a %R~b\\* +@all", "~a ~a* %R~b\\*|+@all", false);
    becomes("allkeys allcommands", "~*|+@all", true);
    becomes("~a* +@all", "~a*|+@all", false);
    becomes("%R~* +@all", "%R~*|+@all", false);
    becomes("~* +@all -@admin", "~*|-@all +@read +@write", false);
    becomes("~* +@all -@write +@write", "~*|-@all +@read +@write", false);
    becomes("~* +@all resetkeys ~b* nocommands +@write", "~b*|-@all +@write",
            false);
    becomes("~* +@all reset", "|-@all", false);
}

/* Breaks if a reset of keys lifts channel rules, or the other way round. */
TEST(channels_and_keys_are_reset_separately)
{
    becomes("&a ~k* &b? &a", "~k*&a &b?|-@all", false);
    becomes("&a ~k* resetkeys", "&a|-@all", false);
    becomes("&a ~k* resetchannels &b", "~k*&b|-@all", false);
    becomes("&a ~k* allchannels", "~k*&*|-@all", false);
    becomes("&* &a", "&*|-@all", false);
    becomes("allchannels resetkeys &a", "&*|-@all", false);
    becomes("~k &a resetchannels", "~k|-@all", false);
    becomes("~k &a resetkeys", "&a|-@all", false);
    becomes("&* resetchannels &a", "&a|-@all", false);
    becomes("&* reset &a", "&a|-@all", false);
    becomes("&a ~k* reset", "|-@all", false);
}

#define MARKER "&" CHANNEL_RULES_RESTRICT

/* Breaks if replaying ACL LIST drops the marker, or if nothing removes it. */
TEST(patterns_that_only_restrict_stay_so)
{
    becomes("resetchannels &a " MARKER, "&a " MARKER "|-@all", false);
    becomes(MARKER " &a", MARKER " &a|-@all", false);
    becomes("&a " MARKER " resetchannels &a", "&a|-@all", false);
    becomes("&a " MARKER " allchannels", "&*|-@all", false);
}

/* Breaks if a pattern cannot narrow the &* of an earlier command. */
TEST(a_later_pattern_replaces_all_channels)
{
    struct acl_edit first, e;

    acl_edit_init(&first, slice_str("u"), NULL);
    assert_null(words(&first, "&*"));
    assert_true(access_user_has_all_channels(&first.user));
    acl_edit_init(&e, first.user.name, &first.user);
    assert_null(words(&e, "&a"));
    assert_true(access_user_has_channel_rules(&e.user));
    acl_edit_release(&e);
    acl_edit_release(&first);
}

/* Returns true if `word` gets a warning for a user with the rules `before`. */
static bool warns(const char *before, const char *word)
{
    struct acl_edit first, e;
    bool warned;

    acl_edit_init(&first, slice_str("u"), NULL);
    assert_null(words(&first, before));
    acl_edit_init(&e, first.user.name, &first.user);
    assert_null(words(&e, word));
    warned = acl_edit_warning(&e, &(struct access){0}, slice_str(word));
    acl_edit_release(&e);
    acl_edit_release(&first);
    return warned;
}

/* Breaks if a rule silently does less than it says. */
TEST(ineffective_rules_get_a_warning)
{
    assert_false(warns("&a", "resetchannels"));
    assert_true(warns("on", "&* &a"));
    assert_false(warns("&*", "&a"));
    assert_true(warns("~*", "%R~a*"));
    assert_false(warns("%R~*", "~a*"));
    assert_false(warns("~a*", "~*"));
    assert_true(warns("+@all", "-AUTH"));
    assert_true(warns("~*", "+@admin"));
    assert_false(warns("~* +@all", "+monitor"));
}

/* Breaks if an unsupported restriction is accepted and ignored. */
TEST(what_is_finer_is_refused)
{
    static const char *const refused[] = {
        "~key?", "~a*b*", "~a?*", "~[ab]*", "~a\\", "~", "%~a*", "%X~a*", "%R",
        "-flushal", "+get|x", "-@danger", "-config|x", "+", "nopass", "#00",
        "(~a*)", ">", "enabled", "&a\nb"};
    const struct access_user with_role = {.name = slice_str("u"), .n_roles = 1};
    struct acl_edit e;
    char pattern[8] = "~..*";

    acl_edit_init(&e, slice_str("u"), &with_role);
    for (unsigned i = 0; i < ARRAY_LEN(refused); i++)
        assert_non_null(words(&e, refused[i]));
    assert_non_null(acl_edit_word(&e, slice_of("", 0)));
    assert_non_null(strstr(words(&e, "-@all"), "roles"));
    assert_non_null(strstr(words(&e, "resetkeys"), "roles"));
    assert_null(words(&e, "reset -@all"));
    for (unsigned i = 0; i <= ACCESS_RULES_MAX; i++) {
        pattern[1] = (char)('a' + i / 10);
        pattern[2] = (char)('0' + i % 10);
        assert_int_equal(words(&e, pattern) != NULL, i == ACCESS_RULES_MAX);
    }
    acl_edit_release(&e);
}

/* Breaks if a new command escapes -@all, because it has no categories. */
TEST(every_command_can_be_denied)
{
    redis_table_init();
    for (unsigned i = 0; i < redis_commands_count; i++)
        if (!command_row_find(slice_str(redis_commands[i].name), slice_str("")))
            fail_msg("%s is not in command_table.c", redis_commands[i].name);
}

/* Breaks if -@dangerous leaves an admin, or if one denial takes more from an
 * existing user than it names. */
TEST(command_rules_are_kept_in_order)
{
    const struct access_user reader = {.name = slice_str("u"),
                                       .own = RIGHT_READ};
    struct acl_edit e;

    becomes("~* +@all -@dangerous +INFO", "~*|+@all -@dangerous +info", false);
    becomes("~* +@all -flushall", "~*|+@all -flushall", true);
    becomes("~* +@all -acl", "~*|+@all -acl", false);
    becomes("~* +@all -keys allcommands", "~*|+@all", true);
    becomes("~* +get +set -get", "~*|-@all +set -get", false);
    becomes("~* +@all -keys reset +get", "|-@all +get", false);
    acl_edit_init(&e, reader.name, &reader);
    assert_null(words(&e, "-keys"));
    assert_true(slice_equal(e.user.commands, slice_str("-keys")));
    assert_int_equal(e.user.own, RIGHT_READ);
    assert_non_null(words(&e, "+set"));
    acl_edit_release(&e);
}
