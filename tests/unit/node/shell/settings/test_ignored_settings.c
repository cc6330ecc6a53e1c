/* test_ignored_settings.c - which settings count as ignored, and which not. */
#include "tests/unit/test.h"

#include "node/shell/node.h"
#include "node/shell/settings/ignored_settings.h"

static struct node_options o;
static struct map_node row;
static struct cluster_map map;
static struct setting_facts facts;

static void be_a_member(void)
{
    o = (struct node_options){.client_listen.host = "h",
                              .client_advertise = "h:1"};
    row = (struct map_node){.id = 2, .zone = "a", .weight = 50};
    map = (struct cluster_map){.level = FEATURE_LEVEL, .nodes = &row,
                               .n_nodes = 1};
    facts = (struct setting_facts){.map = &map, .node = 2, .settled = true};
}

static void must_say(const char *expected)
{
    char text[IGNORED_TEXT_SIZE];

    ignored_settings_describe(&o, &facts, text);
    assert_string_equal(text, expected);
}

TEST(settings_that_have_done_their_job_are_not_reported)
{
    be_a_member();
    must_say(""); /* a command has set the zone and the weight */
    strcpy(o.founders, "h:1");
    strcpy(o.initial_admin_password_file, "/password");
    o.initial_groups = o.initial_replicas = o.value_steps = 3;
    o.auto_replace = o.redis_standalone = o.slow_keys = true;
    map.value_limit.peak_steps = 1; /* a command has lowered it since */
    must_say("");
}

TEST(zone_and_weight_are_compared_with_the_map)
{
    be_a_member();
    strcpy(o.zone, "b");
    o.weight = 100;
    must_say("zone is ignored: the node has joined, and has zone a; run "
             "`coatcheck node add h:1 --zone b` (also: weight)");
    strcpy(row.zone, "b");
    must_say("weight is ignored: the node has joined, and has weight 50; run "
             "`coatcheck node add h:1 --weight 100`");
    strcpy(o.client_advertise, "[::1]:1");
    must_say("weight is ignored: the node has joined, and has weight 50; run "
             "`coatcheck node add '[::1]:1' --weight 100`");
    o.client_listen.host[0] = 0;
    must_say("weight is ignored: the node has joined, and has weight 50; "
             "remove it, as this is a single node");
    facts.map = NULL;
    must_say("");
}

TEST(initial_settings_that_were_never_applied_are_reported)
{
    be_a_member();
    o.value_steps = 3;
    must_say("initial-value-mib is ignored: the limit is still 16 MiB; "
             "`coatcheck value-limit 64M` raises it, or names the node that "
             "lacks memory");
    facts.settled = false;
    must_say("");
    strcpy(o.initial_admin_password_file, "/password");
    facts.without_users = true;
    o.value_steps = 0;
    must_say("initial-admin-password-file is ignored: the cluster was formed "
             "without users; run `coatcheck user add admin --role admin`");
}

TEST(settings_that_need_another_one_are_reported)
{
    be_a_member();
    o.redis_ordered = o.redis_loading = o.slow_keys = true;
    o.slow_us = -1;
    must_say("redis-ordered is ignored: set redis-listen, or remove it (also: "
             "redis-outage-error, slow-keys)");
    strcpy(o.redis_listen.host, "h");
    must_say("slow-keys is ignored: slow-ms is off; remove one of the two");
}
