/* test_checks.c - the findings of `doctor` for given facts. */
#include "tests/unit/test.h"

#include <stdlib.h>
#include <string.h>

#include "client/view/doctor/checks.h"
#include "proto/auth/access.h"

enum { NODES = 4, GROUPS = 4, HOUR_MS = 3600000 };
#define NOW UINT64_C(1800000000000)
#define GIB (UINT64_C(1) << 30)

static struct doctor_facts f;
static struct doctor_policy policy;
static struct cluster_map *map;
static struct survey_node nodes[NODES];
static struct node_activity loads[NODES];
static struct replica_status replicas[NODES][GROUPS + 1];
static char *output;

/* Sets the users: an admin, and `web` with the role `writer`. */
static void set_users(const char *web_commands, bool web_disabled)
{
    struct access_user users[] = {
        {.name = slice_str("root"), .n_roles = 1, .created = 1,
         .roles = {slice_str("admin")}},
        {.name = slice_str("web"), .n_roles = 1, .created = 1,
         .roles = {slice_str("writer")}, .disabled = web_disabled,
         .commands = slice_str(web_commands)}};
    struct buf bytes = {0};

    access_encode(&(struct access){.epoch = 1, .guarded = true, .n_users = 2,
                                   .users = users}, &bytes);
    rights_free(f.users);
    assert_int_equal(rights_new(buf_slice(&bytes), &f.users), STATUS_OK);
    buf_release(&bytes);
}

static void set_group_bytes(uint64_t bytes)
{
    for (unsigned i = 0; i < NODES; i++)
        for (unsigned k = 0; k < nodes[i].status.n_replicas; k++)
            replicas[i][k].store_bytes = replicas[i][k].group ? bytes : 0;
}

/* A cluster without findings: four nodes, each in its own zone. */
static int sound(void **state UNUSED)
{
    struct map_node rows[NODES] = {0};

    for (unsigned i = 0; i < NODES; i++) {
        rows[i].id = i + 1;
        rows[i].directory[0] = (uint8_t)(i + 1);
        snprintf(rows[i].client_address, ADDRESS_MAX, "n%u:7410", i + 1);
        snprintf(rows[i].peer_address, ADDRESS_MAX, "p%u:7411", i + 1);
        snprintf(rows[i].zone, sizeof rows[i].zone, "z%u", i + 1);
    }
    assert_int_equal(map_initial(&(struct map_plan){
        .cluster = {1}, .nodes = rows, .n_nodes = NODES, .data_groups = GROUPS,
        .auto_groups = true}, &map, NULL), STATUS_OK);
    map_activate(map);
    map->last_backup_ms = NOW - HOUR_MS;
    for (unsigned i = 0; i < NODES; i++) {
        struct node_status *s = &nodes[i].status;
        nodes[i] = (struct survey_node){
            .in_map = &map->nodes[i], .answered = true,
            .status = {.node = i + 1, .level = FEATURE_LEVEL,
                       .version = slice_str("1.0"), .replicas = replicas[i],
                       .directory = slice_of(map->nodes[i].directory,
                                             ID_BYTES)}};
        memcpy(nodes[i].text, rows[i].client_address, sizeof nodes[i].text);
        snprintf(nodes[i].address.host, ADDRESS_MAX, "n%u", i + 1);
        for (unsigned g = 0; g <= GROUPS; g++)
            if (map_replica_on(&map->groups[g], i + 1))
                replicas[i][s->n_replicas++] = (struct replica_status){
                    .group = g, .role = slice_str("follower")};
        loads[i] = (struct node_activity){
            .node = i + 1,
            .activity = {.wall_ms = NOW, .uptime_us = 1000, .leaders = 1,
                         .disk_free_bytes = 1000 * GIB,
                         .certificate_expires_ms = 2 * NOW}};
    }
    f = (struct doctor_facts){
        .survey = {.map = map, .nodes = nodes, .n_nodes = NODES},
        .activity = {.nodes = loads, .n_nodes = NODES},
        .asked_ms = NOW, .now_ms = NOW};
    policy = (struct doctor_policy){UINT64_C(36) * HOUR_MS, ""};
    set_users("-flushall -flushdb", false);
    return 0;
}

static int release(void **state UNUSED)
{
    map_free(map);
    rights_free(f.users);
    free(output);
    output = NULL;
    return 0;
}
#define CASE(name) TEST_WITH(name, sound, release)

/* Expects the findings `expected`: "severity check" for each, in order. */
static void finds(const char *expected)
{
    json_t *report = doctor_examine(&f, &policy), *one;
    char list[512] = "";
    size_t i;

    json_array_foreach(json_object_get(report, "findings"), i, one)
        snprintf(list + strlen(list), sizeof list - strlen(list), "%s%s %s",
                 i ? ", " : "",
                 json_string_value(json_object_get(one, "severity")),
                 json_string_value(json_object_get(one, "check")));
    assert_string_equal(list, expected);
    assert_int_equal(json_is_true(json_object_get(report, "ok")),
                     !strstr(list, "warning") && !strstr(list, "critical") &&
                         !f.denied);
    free(output);
    output = json_dumps(report, JSON_COMPACT);
    json_decref(report);
}

#define says(text) assert_non_null(strstr(output, text))
#define omits(text) assert_null(strstr(output, text))

/* The last `n` nodes do not answer. */
static void silence(unsigned n)
{
    for (unsigned i = NODES - n; i < NODES; i++) {
        nodes[i].answered = false;
        nodes[i].status = (struct node_status){0};
    }
    f.activity.n_nodes = NODES - n;
}

CASE(a_sound_cluster_has_no_findings_and_no_gaps)
{
    finds("");
    says("\"skipped\":[]");
}

CASE(silent_nodes_are_findings_and_gaps)
{
    silence(1);
    finds("warning availability");
    says("coatcheck node replace 4");
    says("node 4 does not answer");
    silence(3);
    finds("critical availability, warning availability, warning availability, "
          "warning availability");
    says("in 5 of 5 groups");
}

/* Breaks if a user without rights is told that the cluster is down, open or
 * sound. */
CASE(missing_rights_are_gaps_and_not_findings)
{
    silence(NODES);
    f.denied = true;
    rights_free(f.users);
    f.users = NULL;
    snprintf(f.users_error, sizeof f.users_error, "denied");
    finds("");
    says("\"ok\":false");
    says("lacks the right");
    says("{\"checks\":\"logins,flush\",\"reason\":\"denied\"}");
}

CASE(an_older_release_is_not_judged_by_what_it_omits)
{
    loads[1].activity = (struct activity){0};
    nodes[1].status.level = SERVING_LEVEL_MIN - 1;
    finds("warning upgrade");
    says("node 2 runs an older release");
    omits("coatcheck upgrade");
}

CASE(the_level_is_raised_only_when_all_nodes_are_known)
{
    map->level = FEATURE_LEVEL - 1;
    finds("warning upgrade");
    says("[\"coatcheck upgrade --dry-run\",\"coatcheck upgrade\"]");
    nodes[2].status.version = slice_str("1.1");
    finds("warning upgrade");
    omits("coatcheck upgrade");
    nodes[2].status.version = slice_str("1.0");
    silence(1);
    finds("warning availability");
}

CASE(forgotten_maintenance_is_found)
{
    map->paused = true;
    map->nodes[1].state = NODE_DRAINING;
    finds("warning availability, warning availability");
    says("coatcheck resume");
    says("coatcheck node undrain 2");
}

CASE(replicas_and_spare_nodes_are_counted)
{
    map->groups[2].wanted = 1;
    finds("critical replicas");
    says("[\"coatcheck group replicas 2 3 --wait\"]");
    map->groups[2].wanted = 3;
    map->nodes[3].state = NODE_LEAVING;
    finds("note spare_node");
    map->nodes[2].state = NODE_LEAVING;
    finds("critical replicas");
}

CASE(zones_must_be_set_and_number_three)
{
    map->nodes[3].zone[0] = 0;
    finds("warning zones");
    says("[\"coatcheck pause\",\"coatcheck node add 'n4:7410' --zone "
         "\\\"${ZONE_4:?}\\\"\",\"coatcheck resume\"]");
    memcpy(map->nodes[3].zone, "z1", 3);
    finds("");
    memcpy(map->nodes[2].zone, "z2", 3);
    finds("warning zones");
    says("ZONE_1");
}

/* Node 1 lacks one of the four groups, so it may have to take that one. */
CASE(a_disk_needs_room_for_a_failed_nodes_replicas)
{
    set_group_bytes(10 * GIB);
    loads[0].activity.disk_free_bytes = 20 * GIB;
    finds("");
    loads[0].activity.disk_free_bytes--;
    finds("warning disk_space");
    /* Without replicas, it gets all four of a failed node in its zone. */
    for (unsigned g = 1; g <= GROUPS; g++)
        for (unsigned k = 0; k < 3; k++)
            map->groups[g].replicas[k].node = k + 2;
    memcpy(map->nodes[0].zone, "z2", 3);
    for (unsigned i = 1; i < NODES; i++) {
        nodes[i].status.n_replicas = GROUPS + 1;
        for (unsigned g = 0; g <= GROUPS; g++)
            replicas[i][g] = (struct replica_status){
                .group = g, .role = slice_str("follower")};
    }
    set_group_bytes(10 * GIB);
    finds("warning disk_space");
    says("needs about 50");
}

CASE(slow_syncs_count_once_there_are_enough)
{
    for (unsigned i = 0; i < 99; i++)
        latency_buckets_add(&loads[1].activity.syncs, 30000);
    finds("");
    latency_buckets_add(&loads[1].activity.syncs, 30000);
    finds("warning sync_time");
    for (unsigned i = 0; i < 1000; i++)
        latency_buckets_add(&loads[1].activity.syncs, 500);
    finds("");
    for (unsigned i = 0; i < 50; i++)
        latency_buckets_add(&loads[1].activity.syncs, 300000);
    finds("warning sync_time");
}

CASE(a_slow_reply_is_not_a_wrong_clock)
{
    f.asked_ms = NOW - 5000;
    loads[0].activity.wall_ms = NOW - 5900;
    loads[1].activity.wall_ms = NOW + 900;
    finds("");
    loads[0].activity.wall_ms = NOW - 8000;
    loads[1].activity.wall_ms = NOW + 2000;
    finds("warning clock, warning clock");
    says("3 s behind");
    says("2 s ahead");
}

CASE(the_odd_setting_gets_the_usual_value)
{
    const struct shared_setting odd = {slice_str("a"), slice_str("1")},
                                usual = {slice_str("a"), slice_str("2")};

    for (unsigned i = 0; i < 3; i++) {
        nodes[i].status.settings = i ? &usual : &odd;
        nodes[i].status.n_settings = 1;
    }
    finds("warning settings");
    says("\"settings\":[{\"node\":1,\"name\":\"a\",\"value\":\"2\"}]");
}

CASE(tls_is_added_and_then_required)
{
    loads[1].activity.certificate_expires_ms = 0;
    snprintf(map->nodes[1].redis_address, ADDRESS_MAX, "r2:7412");
    snprintf(map->nodes[1].redis_cluster_address, ADDRESS_MAX, "r2:7414");
    finds("warning tls");
    says("[\"coatcheck cert node 'p2' 'n2' 'r2'\"]");
    says("{\"node\":2,\"command\":\"install -g coatcheck -m 640 certs/ca.crt "
         "'certs/node-p2.crt' 'certs/node-p2.key' /etc/coatcheck/\"}");
    loads[1].activity.certificate_expires_ms = NOW;
    loads[1].activity.accepts_plain = 1;
    finds("warning tls");
    says("\"value\":\"require\"");
}

/* Breaks if a node or a client would be locked out. */
CASE(tls_is_not_required_before_all_can_follow)
{
    loads[1].activity.accepts_plain = 1;
    loads[2].activity.certificate_expires_ms = 0;
    finds("warning tls, warning tls");
    omits("\"value\":\"require\"");
    loads[2].activity.certificate_expires_ms = NOW;
    rights_free(f.users);
    f.users = NULL;
    finds("warning logins, warning tls");
    omits("\"value\":\"require\"");
    snprintf(f.users_error, sizeof f.users_error, "denied");
    finds("warning tls");
    omits("\"value\":\"require\"");
}

CASE(settings_that_can_lose_writes_fail)
{
    loads[1].activity.waivers = slice_str("unsafe-disk,refused-data");
    finds("warning durability, warning durability");
    says("{\"node\":2,\"name\":\"unsafe-disk\",\"value\":\"false\"}");
    loads[1].activity.unsafe_filesystem = slice_str("tmpfs");
    finds("critical durability, warning durability");
    says("the data is on tmpfs");
    omits("\"name\":\"unsafe-disk\""); /* the node would not start */
}

CASE(other_waivers_are_notes)
{
    static const char *const names[] = {
        "skip-entry", "disk-reserve-mib", "auto-replace", "redis-ordered",
        "redis-sentinel-open", "metrics-open", "slow-keys"};

    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        loads[0].activity.waivers = slice_str(names[i]);
        finds("note waivers");
        says(names[i]);
    }
    loads[0].activity.waivers = slice_str("");
    map->startup_wait_ms = STARTUP_WAIT_OFF;
    finds("");
    map->has_standby = map->read_leases = true;
    map->replace_after_ms = UINT64_C(25) * HOUR_MS;
    map->keyspaces[0].atomic = false;
    finds("note waivers, note waivers, note waivers, note waivers");
    says("read-leases");
    says("replace-after");
    says("startup-wait");
    says("alter default --multi-key atomic");
}

CASE(a_cluster_below_the_serving_level_is_told_its_way)
{
    map->level = SERVING_LEVEL_MIN - 1;
    finds("critical upgrade");
    says("still raising");
    for (unsigned i = 0; i < NODES; i++)
        nodes[i].status.level = map->level;
    finds("critical upgrade");
    says("stop all nodes");
    says("node 4 runs an older release");
}

CASE(secrets_that_every_user_can_read_are_reported)
{
    static const char *const names[] = {"config", "requirepass-file", "tls-key",
                                        "initial-admin-password-file",
                                        "http-key"};

    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        loads[0].activity.waivers = slice_str(names[i]);
        finds("warning secrets");
        says(names[i]);
    }
    f.public_login = true;
    finds("warning secrets, warning secrets");
}

CASE(applications_need_logins_and_must_not_flush)
{
    set_users("-flushall", false);
    finds("warning flush");
    says("coatcheck user grant web no-flush");
    omits("grant root");
    set_users("-flushdb", false);
    finds("warning flush");
    set_users("-@dangerous", false);
    finds("");
    set_users("", true);
    finds("warning logins");
    says("all users are admins");
    rights_free(f.users);
    f.users = NULL;
    finds("warning logins");
    says("user add admin");
}

CASE(a_backup_or_a_restore_point_must_be_recent)
{
    map->last_backup_ms = NOW - UINT64_C(37) * HOUR_MS;
    finds("warning backup");
    says("1 d 13 h old");
    map->archive_interval_ms = 1000;
    finds("");
    says("the archive's state is unknown");
    nodes[0].status.health.archive.known = true;
    finds("warning backup");
    says("archive run");
    nodes[0].status.health.archive.newest_ms = NOW - 1000;
    finds("");
    says("\"skipped\":[]");
    nodes[0].status.health.archive.known = false;
    map->archive_interval_ms = 0;
    map->role.kind = CLUSTER_STANDBY;
    finds("");
}

CASE(groups_are_merged_only_if_the_data_fits)
{
    loads[0].activity.transactions = 1000;
    loads[1].activity.requests = 10000;
    finds("");
    loads[1].activity.requests = 9000;
    finds("warning layout");
    says("group merge");
    set_group_bytes(6 * GIB);
    finds("note layout");
    omits("group merge");
    map->n_groups = 2; /* merged, so automatic groups are off */
    map->group_bytes = 0;
    snprintf(f.plan.advice, sizeof f.plan.advice, "too few");
    finds("");
}

CASE(a_fixed_layout_matters_when_a_leader_is_busy)
{
    map->group_bytes = 0;
    finds("");
    snprintf(f.plan.advice, sizeof f.plan.advice, "too few: run something");
    finds("note layout");
    omits("something");
    loads[2].activity.cpu_us = 900;
    finds("warning layout");
    says("auto-groups on-demand");
}

static void raise_alarm(unsigned node, const char *name, const char *severity,
                        const char *detail)
{
    static struct alarm_status alarms[NODES];

    alarms[node] = (struct alarm_status){slice_str(name), slice_str(severity),
                                         slice_str(detail), slice_str("act")};
    nodes[node].status.health.alarms = &alarms[node];
    nodes[node].status.health.n_alarms = 1;
}

CASE(every_alarm_is_a_finding_unless_it_is_ignored)
{
    raise_alarm(0, "future", "warning", "cut \xc3");
    raise_alarm(1, "lost", "critical", "group 2");
    raise_alarm(2, "future", "warning", "cut \xc3");
    finds("critical lost, warning future");
    says("\"reason\":\"cut ?\",\"advice\":\"act\",\"nodes\":[1,3]");
    policy.ignored = "los,future";
    finds("critical lost");
    policy.ignored = "lost,future";
    finds("");
    says("\"ignored\":[{\"check\":\"lost\"");
}

CASE(alarms_get_commands_that_a_shell_takes_literally)
{
    raise_alarm(0, "setting_ignored", "warning",
                "weight is ignored: run `coatcheck node add '[::1]:1' --weight "
                "5` (also: x)");
    raise_alarm(1, "setting_ignored", "warning",
                "a is ignored: run `coatcheck $(x)`");
    raise_alarm(2, "credential_expiring", "warning",
                "token ci of user web expires within 3 days");
    raise_alarm(3, "certificate_expiring", "warning",
                "the authority's certificate expires within 3 days");
    finds("warning setting_ignored, warning setting_ignored, "
          "warning credential_expiring, warning certificate_expiring");
    says("[\"coatcheck node add '[::1]:1' --weight 5\"]");
    says("\"nodes\":[2],\"commands\":[]");
    says("coatcheck token create web ");
    says("[\"coatcheck cert renew certs/ca.crt\"]");
}

/* Breaks if doctor passes on what a node of release 0.5.0 advises. */
CASE(no_fix_revives_a_retired_password)
{
    raise_alarm(0, "setting_ignored", "warning",
                "requirepass is ignored: the cluster has its own user default; "
                "remove the setting, or run `coatcheck user remove default`");
    finds("warning setting_ignored");
    says("remove the setting");
    omits("user remove");
}

/* Breaks if the fix undoes that of the check `zones`. */
CASE(a_zone_setting_yields_to_the_map)
{
    raise_alarm(1, "setting_ignored", "warning",
                "zone is ignored: run `coatcheck node add n2:7410 --zone z1`");
    finds("warning setting_ignored");
    says("[{\"node\":2,\"name\":\"zone\",\"value\":\"z2\"}]");
    omits("--zone z1");
}

CASE(a_cause_comes_before_its_symptoms)
{
    raise_alarm(0, "under_replicated", "critical", "group 1");
    raise_alarm(1, "no_leader", "critical", "group 2");
    raise_alarm(2, "disk_low", "critical", "0 MiB are left");
    map->paused = true;
    finds("warning availability, critical disk_low, critical no_leader, "
          "critical under_replicated");
    says("first run `coatcheck resume`");
}
