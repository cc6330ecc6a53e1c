/* test_upgrade_changes.c - what `upgrade --dry-run` lists. */
#include "tests/unit/test.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/admin/upgrade_changes.h"
#include "tests/unit/proto/access_sample.h"

static struct cluster_map map;

static bool lists(struct rights *rights, const char *words)
{
    json_t *list = upgrade_changes(&map, rights);
    char *text = json_dumps(list, 0);
    const bool found = strstr(text, words);

    free(text);
    json_decref(list);
    return found;
}

/* Returns true if the list has these words for a user with keys below "shop:"
 * and one more rule. */
static bool lists_for(unsigned own, struct access_rule rule, const char *words)
{
    const struct access_rule keys = {.rights = RIGHTS_OF_KEYS,
                                     .all_keyspaces = true,
                                     .prefix = slice_str("shop:")};
    struct access_user u = sample_user("shop", "operator");
    struct buf document = {0}, rules = {0};
    struct rights *rights;
    bool found;

    access_rule_encode(&keys, &rules);
    access_rule_encode(&rule, &rules);
    u.own = own;
    u.rules = (struct access_rules){2, buf_slice(&rules)};
    assert_false(sample_put_user(&document, sample_user("root", "admin")));
    assert_false(sample_put_user(&document, u));
    assert_false(rights_new(buf_slice(&document), &rights));
    found = lists(rights, words);
    rights_free(rights);
    buf_release(&document);
    buf_release(&rules);
    return found;
}

static struct access_rule channels(const char *pattern)
{
    return (struct access_rule){.rights = RIGHT_READ,
                                .keyspace = ACCESS_CHANNELS,
                                .prefix = slice_str(pattern)};
}

/* Breaks if a user gains a channel or a key unannounced, or is listed for one
 * that it has already. */
TEST(users_are_listed_with_what_they_gain)
{
    const struct access_rule exact = {.rights = RIGHT_READ, .exact = true,
                                      .all_keyspaces = true,
                                      .prefix = slice_str("motd")};

    map = (struct cluster_map){.level = 8, .n_nodes = 1};
    assert_true(lists_for(RIGHTS_OF_KEYS, channels("billing:*"),
                          "user shop gains the right to subscribe to and "
                          "publish on billing:*\", \"user\": \"shop\""));
    assert_true(lists_for(RIGHT_READ, channels("sho*"), "subscribe to sho*"));
    assert_true(lists_for(RIGHT_WRITE, channels("\xff\x1b"),
                          "publish on \\\\xff\\\\x1b"));
    assert_true(lists_for(RIGHTS_OF_KEYS, exact, "read the key motd"));
    assert_false(lists_for(RIGHTS_OF_KEYS, channels("shop:new:*"), "gains"));
    assert_false(lists_for(0, channels("billing:*"), "gains"));
    map.level = 9;
    assert_false(lists_for(RIGHTS_OF_KEYS, channels("billing:*"), "gains"));
    assert_false(lists_for(RIGHTS_OF_KEYS, exact, "gains"));
}

/* Breaks if the list has changes of past levels, or of other clusters. */
TEST(only_this_clusters_changes_are_listed)
{
    map = (struct cluster_map){.level = 8, .n_nodes = 1};
    assert_true(lists(NULL, "INCRBYFLOAT"));
    assert_false(lists(NULL, "MODULE LIST"));
    assert_false(lists(NULL, "standbys"));
    assert_false(lists(NULL, "follow-clients"));
    map.archive_interval_ms = 1000;
    map.n_nodes = 3;
    assert_true(lists(NULL, "standbys"));
    assert_true(lists(NULL, "follow-clients"));
    map.n_groups = 2;
    map.group_bytes = 1 << 30;
    assert_false(lists(NULL, "group add"));
    map.value_limit.peak_steps = 1;
    assert_true(lists(NULL, "group add"));
    map.level = FEATURE_LEVEL - 1;
    assert_false(lists(NULL, "group add"));
    assert_true(lists(NULL, "data directories"));
    assert_true(lists(NULL, "cannot restore"));
    assert_true(lists(NULL, "requirepass"));
    assert_false(lists(NULL, "default TTL"));
    map.keyspaces = &(struct map_keyspace){.default_ttl_ms = 1};
    map.n_keyspaces = 1;
    assert_true(lists(NULL, "default TTL"));
    map.level = FEATURE_LEVEL;
    assert_false(lists(NULL, "subject"));
}
