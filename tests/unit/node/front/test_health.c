/* test_health.c - each problem in a node's vitals raises exactly one alarm. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "node/front/health.h"

static struct vitals v;
static struct health h;

static void be_well(void)
{
    v = (struct vitals){
        .condition = CONDITION_SERVING,
        .map_level = FEATURE_LEVEL,
        .peers = {{2, true, FEATURE_LEVEL}, {3, true, FEATURE_LEVEL}},
        .n_peers = 2,
        .frontends = {{"native"}, {"redis"}},
        .syncs = 100,
        .slow_syncs = 9,
    };
}

/* Asserts that only `alarm` is raised, and that it clears once the vitals are
 * healthy. */
static void must_raise(enum alarm alarm, const char *detail)
{
    struct alarm_status on[ALARMS];

    health_evaluate(&v, &h);
    assert_string_equal(h.alarms[alarm], detail);
    assert_int_equal(health_alarms(&h, on), 1);
    assert_true(slice_equal(on->name, slice_str(alarm_kinds[alarm].name)));
    assert_true(slice_equal(on->advice, slice_str(alarm_kinds[alarm].advice)));
    assert_string_equal(h.unready, "");
    be_well();
    health_evaluate(&v, &h);
    assert_int_equal(health_alarms(&h, on), 0);
}

static bool serves(void)
{
    health_evaluate(&v, &h);
    be_well();
    return !h.not_serving[0];
}

TEST(a_hung_disk_fails_both_probes_but_a_slow_one_neither)
{
    be_well();
    v.shards.leading.reason = NOT_LEADING_DISK_HUNG;
    assert_false(serves());
    assert_string_equal(h.unready, "its disk hangs");
    v.shards.leading =
        (struct leading_vitals){NOT_LEADING_SLOW_DISK, 20000, 500, 0};
    assert_true(serves());
    assert_string_equal(h.unready, "");
    assert_string_equal(h.not_leading_detail,
                        "it has slow disk syncs (20 ms; other nodes: 0.5 ms)");
}

TEST(overload_names_its_queues_and_the_busiest_clients)
{
    const struct overload busy = {
        .clients = {{700, true, 3, "app"}, {260, false, 8, "10.0.0.7"},
                    {40, true, 5, "small"}},
        .total_us = 1000};

    be_well();
    v.overload = busy;
    health_evaluate(&v, &h);
    assert_string_equal(h.alarms[ALARM_OVERLOADED], "");
    v.overload.waits[WAIT_FOR_TURN].longest_ms = 2100;
    must_raise(ALARM_OVERLOADED,
               "reads wait up to 2.1 s for their turn; busiest on this node: "
               "user app (70%), host 10.0.0.7 (26%)");
    v.overload.waits[WAIT_FOR_LOG] =
        (struct queue_waits){.longest_ms = 4000, .longest_node = 2};
    v.overload.waits[WAIT_FOR_SCRIPTS].longest_ms = 500;
    must_raise(ALARM_OVERLOADED,
               "writes wait up to 4.0 s for room in the log, scripts wait up "
               "to 0.5 s for other scripts; the oldest came through node 2");
}

/* Would break: an operator would be sent to the wrong group or node. */
TEST(alarms_of_the_cluster_name_what_is_wrong)
{
    be_well();
    v.shards.leaderless = (struct troubled){3, 5};
    must_raise(ALARM_NO_LEADER, "group 5 has no leader (and 2 more)");
    v.shards.lagging = (struct troubled){1, 0};
    must_raise(ALARM_LAGGING, "group 0 has a replica that is behind");
    v.shards.quarantined = (struct troubled){1, 4};
    must_raise(ALARM_QUARANTINED, "group 4 is out of service here");
    v.shards.lost = (struct troubled){1, 4};
    must_raise(ALARM_LOST, "group 4 has lost its data here");
    v.shards.bad_block = (struct troubled){1, 4};
    must_raise(ALARM_STORE_DAMAGED,
               "group 4 has a damaged block here, or cannot read one");
    v.shards.unflushed = (struct troubled){1, 4};
    must_raise(ALARM_STORE_DAMAGED, "group 4 cannot flush its store here");
    v.shards.coordinator = (struct coordinator_vitals){80, "jobs"};
    must_raise(ALARM_COORDINATOR_BUSY,
               "keyspace jobs: rounds were full 80% of the time");
    v.shards.large = (struct troubled){1, 4};
    must_raise(ALARM_GROUP_LARGE, "group 4 is too large");
    strcpy(v.shards.stall, "move 3 has made no progress for 61 s");
    must_raise(ALARM_CHANGE_STALLED, "move 3 has made no progress for 61 s");
    v.shards.disputed = (struct troubled){1, 4};
    must_raise(ALARM_REPLICAS_DIFFER, "group 4 has no majority that agrees");
    v.shards.zone_risk = (struct troubled){2, 0};
    v.shards.risky_zone[0] = 'a';
    must_raise(ALARM_ZONE_RISK,
               "group 0 would stop if zone a failed (and 1 more)");
    v.shards.zone_risk = (struct troubled){1, 4};
    must_raise(ALARM_ZONE_RISK,
               "group 4 would stop if the nodes without a zone failed");
    v.shards.history.archive =
        (struct archive_vitals){.lag_ms = 45000, .blocker = "why"};
    must_raise(ALARM_ARCHIVE_BEHIND, "the last 45 s cannot be restored: why");
    v.shards.history = (struct history_vitals){.gaps = 1, .gap_group = 4};
    must_raise(ALARM_ARCHIVE_GAP,
               "group 4 has discarded changes that were not archived");
    v.shards.history = (struct history_vitals){.fenced = 1, .fenced_group = 4};
    must_raise(ALARM_WRITES_FENCED,
               "group 4 refuses writes, as another cluster was promoted");
    v.shards.history = (struct history_vitals){.fenced = 1, .fenced_group = 4,
                                               .has_fence = true};
    must_raise(ALARM_WRITES_FENCED,
               "group 4 refuses writes until the agent reaches the archive");
    v.shards.history.standby = (struct standby_vitals){
        .alarm = ALARM_STANDBY_STOPPED, .detail = "why"};
    must_raise(ALARM_STANDBY_STOPPED, "why");
    v.shards.stuck_locks = 3;
    v.shards.oldest_lock = (struct lock_vitals){2, 5, "carts", 7, 4711, 31900};
    must_raise(ALARM_SLOTS_LOCKED,
               "group 2: round 4711 has locked 7 slots of keyspace carts for "
               "31 s; group 5 coordinates it (and 2 more)");
    v.tunnels[1].via = 2;
    v.tunnels[1].count = 1;
    must_raise(ALARM_LINK_DOWN, "the link to node 3 is down; node 2 relays");
    v.peers[1] = (struct peer_vitals){.node = 3};
    must_raise(ALARM_NODE_DOWN, "node 3 is unreachable");
    v.peers[0].up = v.peers[1].up = false;
    must_raise(ALARM_NODE_DOWN, "node 2 is unreachable (and 1 more)");
}

TEST(each_condition_of_an_agent_has_an_alarm)
{
    be_well();
    v.shards.history.archive.hosts[AGENT_MISPLACED][0] = 'h';
    must_raise(ALARM_ARCHIVE_MISPLACED,
               "the agent on h finds no archive, or only a stale copy");
    v.shards.history.archive.hosts[AGENT_CONTESTED][0] = 'h';
    must_raise(ALARM_ARCHIVE_CONTESTED,
               "the agent on h finds a timeline of a copy of this cluster");
    v.shards.history.archive.hosts[AGENT_BASE_FAILING][0] = 'h';
    must_raise(ALARM_ARCHIVE_BASE_FAILING,
               "the agent on h fails to take a base");
    v.shards.history.archive.hosts[AGENT_PRUNE_FAILING][0] = 'h';
    must_raise(ALARM_ARCHIVE_PRUNE_FAILING,
               "the agent on h fails to delete what has expired");
    v.shards.history.archive.hosts[AGENT_KEEP_PENDING][0] = 'h';
    must_raise(ALARM_ARCHIVE_KEEP_PENDING,
               "the agent on h will shorten the retention");
}

TEST(an_expiring_credential_is_named)
{
    be_well();
    v.credentials = (struct credential_report){
        .n_expiring = 3, .first = {"web", "production", 360000000, true}};
    must_raise(ALARM_CREDENTIAL_EXPIRING,
               "token production of user web expires within 5 days, and is "
               "still in use beside a newer one (and 2 more)");
    v.credentials =
        (struct credential_report){.n_expiring = 1, .first = {"web", "", 9}};
    must_raise(ALARM_CREDENTIAL_EXPIRING,
               "a certificate of user web expires within 1 hour");
}

TEST(a_value_limit_beyond_the_memory_raises_an_alarm)
{
    be_well();
    v.value_bytes = 64 << 20;
    v.value_bytes_max = 48 << 20;
    must_raise(ALARM_VALUE_LIMIT_HIGH,
               "the limit is 64 MiB, but it has memory for only 48 MiB");
}

/* Would break: half an upgrade would go unnoticed. */
TEST(versions_are_mixed_by_a_node_or_by_the_map)
{
    char text[HEALTH_TEXT_SIZE];

    be_well();
    v.peers[1].level = SERVING_LEVEL_MIN;
    snprintf(text, sizeof text,
             "node 3 supports feature level %d, but this node supports %d",
             SERVING_LEVEL_MIN, FEATURE_LEVEL);
    must_raise(ALARM_MIXED_VERSIONS, text);
    v.map_level = SERVING_LEVEL_MIN;
    snprintf(text, sizeof text,
             "the cluster uses feature level %d, but this node supports %d",
             SERVING_LEVEL_MIN, FEATURE_LEVEL);
    must_raise(ALARM_MIXED_VERSIONS, text);
}

/* Breaks if a host problem raises no alarm, or makes the node unready although
 * a restart would not help. */
TEST(alarms_of_the_machine_leave_the_node_ready)
{
    be_well();
    v.disk_low = true;
    v.disk_free = 3 << 20;
    v.disk_reserve = 256 << 20;
    must_raise(ALARM_DISK_LOW, "3 MiB are left, the reserve is 256 MiB");
    snprintf(v.log_damage, sizeof v.log_damage, "segment 1 is missing");
    must_raise(ALARM_LOG_DAMAGED, "segment 1 is missing");
    v.clock_note = "it jumped";
    must_raise(ALARM_CLOCK_JUMP, "it jumped");
    v.slow_syncs = 10;
    must_raise(ALARM_SYNC_SLOW,
               "10 of the last 100 syncs took longer than 100 ms");
    v.unsynced_ms = 4000;
    must_raise(ALARM_SYNC_SLOW, "a write to the log has been waiting for 4 s");
    v.frontends[1].usage.full = true;
    must_raise(ALARM_CONNECTIONS_FULL,
               "the redis listener is rejecting new clients");
    v.syncs = v.slow_syncs = 2;
    health_evaluate(&v, &h);
    assert_string_equal(h.alarms[ALARM_SYNC_SLOW], "");
}

static void with_certificates(int64_t own_days, int64_t authority_days)
{
    v.wall_ms = 1000;
    v.security.tls = true;
    v.security.expiry =
        (struct tls_expiry){own_days * 86400, authority_days * 86400};
}

/* Breaks if certificates expire without advance warning. */
TEST(alarms_of_security_come_in_time)
{
    be_well();
    with_certificates(21, 3650);
    must_raise(ALARM_CERTIFICATE_EXPIRING,
               "the node's certificate expires within 21 days");
    with_certificates(365, 0);
    health_evaluate(&v, &h);
    assert_string_equal(h.alarms[ALARM_CERTIFICATE_EXPIRED],
                        "the authority's certificate has expired");
    assert_string_not_equal(h.alarms[ALARM_CERTIFICATE_EXPIRING], "");
    with_certificates(22, 22);
    snprintf(v.security.flaw, sizeof v.security.flaw, "tls-ca: no issuer");
    must_raise(ALARM_CERTIFICATE_FLAWED, "tls-ca: no issuer");
    with_certificates(22, 22);
    v.security.http_expiry = (int64_t)2 * 86400;
    must_raise(ALARM_CERTIFICATE_EXPIRING,
               "the HTTP port's certificate expires within 2 days");
    with_certificates(22, 22);
    v.security.reload_failed = true;
    snprintf(v.security.why, sizeof v.security.why, "tls-key: not its key");
    must_raise(ALARM_CERTIFICATE_BAD, "tls-key: not its key");
    v.security.exposed = true;
    must_raise(ALARM_INSECURE,
               "an address beyond loopback accepts plain connections");
    with_certificates(22, 22);
    v.insecure = true;
    must_raise(ALARM_INSECURE, "the setting `insecure` is enabled");
}

/* Breaks if an uninitialized or stopping node reports ready. */
TEST(only_who_serves_and_follows_is_ready)
{
    be_well();
    for (unsigned i = 0; i < CONDITIONS; i++) {
        v.condition = (enum node_condition)i;
        health_evaluate(&v, &h);
        assert_int_equal(!h.unready[0], i == CONDITION_SERVING);
    }
    be_well();
    v.shards.unready = (struct troubled){2, 7};
    v.shards.unready_why = "is lost";
    health_evaluate(&v, &h);
    assert_string_equal(h.unready, "group 7 is lost (and 1 more)");
}

/* Would break: a cluster one failure away from a loss, or one whose keys expire
 * early, would look healthy. */
TEST(dangerous_states_raise_alarms)
{
    be_well();
    v.shards.thin = (struct troubled){1, 4};
    must_raise(ALARM_UNDER_REPLICATED, "group 4 has too few replicas");
    v.clock_skew_ms = -6000;
    must_raise(ALARM_CLOCK_SKEW, "its clock is 6 s behind the other nodes'");
    v.shards.ahead = (struct troubled){1, 2};
    v.shards.ahead_ms = 3600000;
    must_raise(ALARM_GROUP_CLOCK_AHEAD,
               "group 2 has a clock that is up to 3600 s ahead");
    strcpy(v.address_problem, "advertise-peer: refused");
    must_raise(ALARM_ADDRESS_UNCONFIRMED, "advertise-peer: refused");
    v.disputed_by = 2;
    must_raise(ALARM_DATA_DISPUTED,
               "node 2 or a copy of it disputes this node's data");
    v.log_drops = (struct log_drops){9, 2, true};
    must_raise(ALARM_LOG_DROPPED,
               "9 lines were dropped, 2 of them audit lines");
    v.clock_skew_ms = VITALS_CLOCK_MS;
    v.log_drops.lines = 9;
    health_evaluate(&v, &h);
    assert_string_equal(h.alarms[ALARM_CLOCK_SKEW], "");
    assert_string_equal(h.alarms[ALARM_LOG_DROPPED], "");
}

/* Would break: an election would take all nodes out of a load balancer, or a
 * node that can answer nothing would stay in. */
TEST(serving_does_not_depend_on_local_replicas)
{
    be_well();
    v.shards.unready = v.shards.leaderless = (struct troubled){3, 0};
    v.shards.unready_why = "has no leader";
    v.peers[0].up = false;
    assert_true(serves());
    for (enum node_condition c = 0; c < CONDITIONS; c++) {
        v.condition = c;
        assert_int_equal(serves(), c == CONDITION_SERVING);
    }
    v.cut_off = true;
    assert_false(serves());
    v.restoring = true;
    assert_false(serves());
    v.users_unknown = true;
    assert_false(serves());
}
