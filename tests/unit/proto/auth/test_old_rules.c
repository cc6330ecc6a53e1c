/* test_old_rules.c - nobody gains a right when the feature level rises. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "proto/auth/channel_rules.h"
#include "proto/auth/old_rules.h"
#include "proto/base/glob.h"
#include "proto/old_levels.h"
#include "tests/unit/proto/access_sample.h"

constexpr unsigned OLD = LEVEL_OF_CHANNEL_GRANTS - 1;

static void add_rule(struct access_user *u, const char *text, struct buf *rules)
{
    const struct slice name = slice_str(text + 1);
    const struct access_rule rule =
        text[0] == '&'
            ? (struct access_rule){RIGHT_READ, false, ACCESS_CHANNELS, name}
        : text[0] == '1'
            ? (struct access_rule){RIGHTS_OF_KEYS, false, 1, name}
            : (struct access_rule){RIGHTS_OF_KEYS, true, 0, name,
                                   text[0] == '='};

    access_rule_encode(&rule, rules);
    u->rules = (struct access_rules){u->rules.n + 1, buf_slice(rules)};
}

/* A rule is &pattern, =key, ~prefix, or 1prefix for keyspace 1 alone. */
static const struct row {
    bool gains;
    unsigned own;
    const char *role, *commands, *rules[4];
} rows[] = {
    {false, RIGHTS_OF_KEYS, NULL, "", {"~news"}},
    {false, RIGHTS_OF_KEYS, NULL, "", {"~", "&news:*", "=config"}},
    {false, RIGHTS_OF_KEYS, NULL, "", {"~news", "&" CHANNEL_RULES_NONE}},
    {false, 0, NULL, "", {"&news:*", "=config"}},
    {false, 0, "admin", "", {"&news:*"}},
    {false, 0, "reader", "", {"&news:*"}},
    {true, 0, "reader", "+publish", {"&news:*"}},
    {true, 0, "local", "", {"&news:*"}},
    {true, RIGHTS_OF_KEYS, NULL, "", {"&news:*"}},
    {true, RIGHTS_OF_KEYS, NULL, "", {"~news:", "&news:*"}},
    {true, RIGHTS_OF_KEYS, NULL, "", {"1news", "&news:*", "&payroll"}},
    {true, RIGHTS_OF_KEYS, NULL, "", {"~news", "&*"}},
    {true, RIGHTS_OF_KEYS, "reader", "", {"=config", "&config"}},
    {true, RIGHT_READ, NULL, "", {"=config"}},
    {true, RIGHT_WRITE, NULL, "", {"&*", "=config", "&news"}},
};

static void make(const struct row *row, struct buf *document)
{
    const struct access_rule local = {RIGHT_READ, false, 1, slice_str("news")};
    struct access_user u = sample_user("u", row->role);
    struct buf rules = {0};

    u.own = row->own;
    u.commands = slice_str(row->commands);
    for (const char *const *text = row->rules; *text; text++)
        add_rule(&u, *text, &rules);
    assert_false(sample_put_user(document, sample_user("root", "admin")));
    assert_false(sample_put_role(document, "local", 0, &local, 1));
    assert_false(sample_put_user(document, u));
    buf_release(&rules);
}

/* Returns a bit for each thing that `h` may do with `name`. */
static unsigned abilities(const struct holder *h, struct slice name)
{
    unsigned bits = !rights_lack_for_scripts(h) * 2U +
                    !rights_lack_for_first_script(h);

    for (enum right right = RIGHT_READ; right <= RIGHT_WRITE; right++)
        for (unsigned keyspace = 0; keyspace < 2; keyspace++) {
            const bool key = rights_cover_key(h, right, keyspace, name);
            const bool channel =
                channel_rules_allow(h, name, false) &&
                (key || channel_rules_grant(h, right, name, false));

            bits = bits * 4 + key * 2U + channel;
        }
    /* PSUBSCRIBE, which is silent without any right, and PUBSUB CHANNELS */
    return bits * 4 + (bits && channel_rules_allow(h, name, true)) * 2U +
           (h->rights & RIGHT_READ ||
            channel_rules_grant(h, RIGHT_READ, name, true));
}

/* Compares `after` with what `before` gave while these rules granted nothing.
 * Returns false if it gives less. */
static bool compare(struct slice before, struct slice after)
{
    static const char *const names[] = {"news",    "news:a", "news:*", "config",
                                        "payroll", "*",      "a",      ""};
    struct rights *old, *now;
    struct holder was;
    bool same = true;

    assert_false(rights_new(before, &old));
    assert_false(rights_new(after, &now));
    was = *rights_holder(old, slice_str("u"));
    was.exact_rights = was.channel_rights = 0;
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        const struct slice name = slice_str(names[i]);
        const unsigned has =
            abilities(rights_holder(now, slice_str("u")), name);

        assert_int_equal(has & ~abilities(&was, name), 0);
        same &= has == abilities(&was, name);
    }
    rights_free(old);
    rights_free(now);
    return same;
}

/* Rewrites and releases `document`. Returns false if "u" has lost a right. */
static bool keeps_all(struct buf *document)
{
    const struct slice before = buf_slice(document);
    struct buf kept = {0}, again = {0};
    bool same;

    assert_false(old_rules_keep(before, OLD + 1, &kept));
    assert_true(old_rules_keep(before, OLD, &kept));
    assert_false(old_rules_keep(buf_slice(&kept), OLD, &again));
    assert_int_equal(access_epoch(buf_slice(&kept)), access_epoch(before));
    assert_int_equal(kept.data[0], before.data[0]);
    same = compare(before, buf_slice(&kept));
    assert_false(sample_change(document, ACCESS_REPLACE, buf_slice(&kept)));
    buf_release(&kept);
    buf_release(document);
    return same;
}

/* Breaks if a user gains or loses a right, or is rewritten without need. */
TEST(users_keep_their_rights)
{
    struct buf document = {0}, kept = {0};

    assert_false(old_rules_keep(slice_str(""), OLD, &kept));
    assert_false(old_rules_keep(slice_str("\1bad"), OLD, &kept));
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        make(&rows[i], &document);
        if (rows[i].gains) {
            assert_true(keeps_all(&document));
            continue;
        }
        assert_false(old_rules_keep(buf_slice(&document), OLD, &kept));
        assert_true(compare(buf_slice(&document), buf_slice(&document)));
        buf_release(&document);
    }
}

/* Breaks if a node that does not know the marker lets it allow a channel. */
TEST(the_marker_matches_nothing)
{
    const struct slice marker = slice_str(CHANNEL_RULES_RESTRICT);

    assert_false(glob_match(marker, marker));
    assert_false(glob_match(marker, slice_str("")));
    assert_false(glob_match(marker, slice_str("]patterns-only-restrict")));
}

/* Breaks if the marker makes a record invalid, or is left out. */
TEST(a_user_without_room_loses_a_pattern)
{
    for (unsigned patterns = 1; patterns <= 2; patterns++) {
        struct access_user u = sample_user("u", NULL);
        struct buf document = {0}, rules = {0};

        u.own = RIGHTS_OF_KEYS;
        while (u.rules.n < ACCESS_RULES_MAX - patterns)
            add_rule(&u, "~news", &rules);
        if (patterns == 2)
            add_rule(&u, "&payroll", &rules);
        add_rule(&u, "&news:*", &rules);
        assert_false(sample_put_user(&document, sample_user("root", "admin")));
        assert_false(sample_put_user(&document, u));
        assert_false(keeps_all(&document));
        buf_release(&rules);
    }
}

/* Adds roles until the document is `room` bytes short of its limit. */
static void fill(struct buf *document, size_t room)
{
    static const uint8_t zeros[ACCESS_PREFIX_MAX];
    constexpr size_t ROLE_BYTES = 8;
    constexpr size_t RULE_BYTES = 7;
    struct access_rule rules[ACCESS_RULES_MAX];
    size_t left;

    for (unsigned i = 0; (left = ACCESS_BYTES_MAX - room - document->size);
         i++) {
        /* Leaves enough for the next role. */
        const size_t least = ROLE_BYTES + ARRAY_LEN(rules) * RULE_BYTES;
        size_t text = (left > 16000 ? 14000 : left) - least;
        char name[16];

        for (size_t k = 0; k < ARRAY_LEN(rules); k++) {
            const size_t size = MIN_OF(text, sizeof zeros);

            rules[k] = (struct access_rule){RIGHT_READ, true, 0,
                                            slice_of(zeros, size)};
            text -= size;
        }
        snprintf(name, sizeof name, "r%04u", i);
        assert_false(
            sample_put_role(document, name, 0, rules, ARRAY_LEN(rules)));
    }
}

/* Breaks if a full document becomes invalid, or stays as wide as it was. */
TEST(a_full_document_is_narrowed)
{
    static const struct row row = {true, RIGHTS_OF_KEYS, NULL, "",
                                   {"~a", "&a"}};

    for (size_t room = 0; room < 2; room++) {
        struct buf document = {0};

        make(&row, &document);
        fill(&document, room);
        assert_false(keeps_all(&document));
    }
}
