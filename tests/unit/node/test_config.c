/* test_config.c - settings: command line over file over defaults, and whatever
 * cannot be used is named. */
#include "tests/unit/node/shell/scratch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/config.h"
#include "node/settings.h"
#include "tests/unit/node/read_config.h"

/* A file in the test's directory with this content. */
static char *file_with(const char *dir, const char *text)
{
    char *path = (char *)(uintptr_t)path_of(dir, "settings.yaml");

    file_put(path, slice_str(text));
    return path;
}

static void must_be(const struct address *a, const char *text)
{
    char is[ADDRESS_MAX + 1];

    address_format(a, is);
    assert_string_equal(is, text);
}

#define FIXTURE_TEST(f) TEST_WITH(f, scratch_setup, scratch_teardown)

/* Would break: -h would be a mistake, as of a program without help. */
FIXTURE_TEST(help_is_asked_for_by_name_or_letter)
{
    static char name[] = "coatcheckd", option[] = "--help", letter[] = "-h";
    char by_name[32768], by_letter[32768];

    assert_int_equal(read_in_child((struct args){{name, option}, 2},
                                   STDOUT_FILENO, by_name, sizeof by_name), 0);
    assert_int_equal(read_in_child((struct args){{name, letter}, 2},
                                   STDOUT_FILENO, by_letter, sizeof by_letter),
                     0);
    must_say(by_name, "--data=DIR");
    assert_string_equal(by_letter, by_name);
}

/* Would break: what the manual says of a daemon started with --data alone. */
FIXTURE_TEST(defaults_are_those_of_the_help)
{
    struct config c = read_good("", "--data", *state, NULL);

    assert_string_equal(c.node.data, *state);
    must_be(&c.node.client_listen, "127.0.0.1:7410");
    must_be(&c.node.peer_listen, "127.0.0.1:7411");
    assert_string_equal(c.node.client_advertise, "127.0.0.1:7410");
    assert_string_equal(c.node.peer_advertise, "127.0.0.1:7411");
    assert_false(c.node.unsafe_disk);
    assert_false(c.check_only);
    assert_int_equal(c.log_level, LOG_LEVEL_INFO);
    assert_int_equal(c.node.slow_us, 100000);
    assert_false(c.node.slow_keys);
    assert_int_equal(c.node.disk_reserve_bytes, 256u << 20);
    assert_int_equal(c.node.snapshot_rate, 128u << 20);
    /* 0: the node's own defaults */
    assert_int_equal(c.node.segment_bytes, 0);
    assert_int_equal(c.node.cache_bytes, 0);
    assert_int_equal(c.node.conns_max, 0);
    assert_int_equal(c.node.election_ms, 0);
}

/* Would break: a setting of the file without effect, or in another unit. */
FIXTURE_TEST(file_sets_everything_it_names)
{
    char *file = file_with(*state, "# a comment\n"
                                   "data: /var/lib/x\n"
                                   "listen: 10.0.0.1:1\n"
                                   "peer-listen: '[::1]:2'\n"
                                   "redis-listen: 10.0.0.1:3\n"
                                   "http-listen: 10.0.0.1:4\n"
                                   "advertise-client: a.example:5\n"
                                   "advertise-peer: b.example:6\n"
                                   "log-level: warn\n"
                                   "unsafe-disk: true\n"
                                   "segment-mib: 128\n"
                                   "segment-fill-mib: 3\n"
                                   "memory-mib: 20000\n"
                                   "cache-mib: 5000\n"
                                   "connections-max: 77\n"
                                   "election-ms: 900\n"
                                   "disk-reserve-mib: 10\n"
                                   "disk-quota-mib: 5000000\n"
                                   "snapshot-mib: 30\n"
                                   "slow-ms: off\n"
                                   "slow-keys: true\n"
                                   "threads: 3\n");
    struct config c = read_good("", "--config", file, NULL);

    assert_string_equal(c.node.data, "/var/lib/x");
    must_be(&c.node.client_listen, "10.0.0.1:1");
    must_be(&c.node.peer_listen, "[::1]:2");
    assert_string_equal(c.node.client_advertise, "a.example:5");
    assert_string_equal(c.node.peer_advertise, "b.example:6");
    assert_int_equal(c.log_level, LOG_LEVEL_WARN);
    assert_true(c.node.unsafe_disk);
    assert_int_equal(c.node.segment_bytes, 128u << 20);
    assert_int_equal(c.node.segment_fill_bytes, 3u << 20);
    assert_int_equal(c.node.memory_bytes, (uint64_t)20000 << 20);
    assert_int_equal(c.node.cache_bytes, (uint64_t)5000 << 20);
    assert_int_equal(c.node.conns_max, 77);
    assert_int_equal(c.node.disk_quota_bytes, UINT64_C(5000000) << 20);
    assert_int_equal(c.node.election_ms, 900);
    assert_int_equal(c.node.disk_reserve_bytes, 10u << 20);
    assert_int_equal(c.node.snapshot_rate, 30u << 20);
    assert_int_equal(c.node.threads, 3);
    assert_true(c.node.slow_us < 0 && c.node.slow_keys);
}

/* Would break: a trial on the command line that the file overrules. */
FIXTURE_TEST(command_line_wins_over_the_file)
{
    char *file = file_with(*state, "data: /from/file\n"
                                   "listen: 10.0.0.1:1\n"
                                   "log-level: warn\n"
                                   "segment-mib: 128\n"
                                   "election-ms: 900\n");
    struct config c =
        read_good("", "--data", "/from/line", "-c", file, "--log-level",
                  "debug", "--segment-mib", "64", NULL);

    assert_string_equal(c.node.data, "/from/line");
    assert_int_equal(c.log_level, LOG_LEVEL_DEBUG);
    assert_int_equal(c.node.segment_bytes, 64u << 20);
    must_be(&c.node.client_listen, "10.0.0.1:1"); /* the rest is the file's */
    assert_int_equal(c.node.election_ms, 900);
}

/* Would break: a packaged file in which all is still commented out. */
FIXTURE_TEST(file_without_any_setting_is_good)
{
    static const char *const texts[] = {"", "\n", "# data: /x\n", "---\n"};

    for (unsigned i = 0; i < 3; i++) {
        struct config c = read_good("", "-c", file_with(*state, texts[i]),
                                    "--data", "/x", NULL);
        assert_string_equal(c.node.data, "/x");
    }
    read_bad("data directory is needed", "--data", "-c",
             file_with(*state, ""), NULL);
}

/* Would break: Python writes True, and people write Warn. */
FIXTURE_TEST(letters_may_be_large)
{
    struct config c = read_good(
        "", "-c",
        file_with(*state, "Data: /x\nunsafe-disk: True\nlog-level: WARN\n"),
        NULL);

    assert_string_equal(c.node.data, "/x");
    assert_true(c.node.unsafe_disk);
    assert_int_equal(c.log_level, LOG_LEVEL_WARN);
}

/* Would break: a misspelt setting would silently be the default. */
FIXTURE_TEST(unknown_settings_are_named)
{
    read_bad("lisen", "settings.yaml", "-c",
             file_with(*state, "data: /x\nlisen: 10.0.0.1:1\n"), NULL);
    read_bad("--lisen", "unrecognized", "--data", "/x", "--lisen=a:1", NULL);
    read_bad("unexpected argument 'extra'", "", "--data", "/x", "extra",
             NULL);
    read_bad("data", "already", "-c",
             file_with(*state, "data: /x\ndata: /y\n"), NULL);
}

/* Would break: half of a file, or none of it, would be used. */
FIXTURE_TEST(unreadable_files_are_named)
{
    read_bad("/no/such.yaml", "cannot be read", "-c", "/no/such.yaml", NULL);
    read_bad("settings.yaml", "line 1: data takes one value", "-c",
             file_with(*state, "data: [a, b]\n"), NULL);
    read_bad("settings.yaml", "line ", "-c",
             file_with(*state, "data: 'open end\n"), NULL);
    read_bad("settings.yaml", "line ", "-c",
             file_with(*state, "- a\n- list\n"), NULL);
    read_bad("settings.yaml", "line ", "-c",
             file_with(*state, "data: \x01\xff\n"), NULL);
    read_bad("cannot be read", "", "-c", *state, NULL); /* a folder */
    read_bad("line 2", "second", "-c",
             file_with(*state, "data: /x\n---\nthreads: 2\n"), NULL);
    read_bad("line 3", "thread", "-c",
             file_with(*state, "data: /x\n\nthread: 2\n"), NULL);
}

/* Would break: a number that means something else than what was written: cut,
 * negative, or in another unit. */
FIXTURE_TEST(numbers_out_of_range_are_named)
{
    static const struct {
        const char *name, *value, *range;
    } cases[] = {
        {"segment-mib", "31", "32..1024"},
        {"segment-mib", "1025", "32..1024"},
        {"segment-fill-mib", "1025", "1..1024"},
        {"election-ms", "199", "200..60000"},
        {"election-ms", "60001", "200..60000"},
        {"slow-ms", "-1", "0..3600000"},
        {"threads", "65", "1..64"},
        {"compaction-threads", "65", "1..64"},
        {"compaction-mib", "1000001", "1..1000000"},
        {"memory-mib", "63", "64..10000000"},
        {"disk-quota-mib", "100000001", "1..100000000"},
        {"disk-quota-mib", "767", "at least 768"},
    };
    static const char *const words[] = {"cache-mib", "connections-max",
                                        "disk-reserve-mib", "segment-mib",
                                        "election-ms", "snapshot-mib",
                                        "threads"};
    static const char *const bad[] = {"", "-1", "1x", "x", "0x10", "1.5",
                                      "1000001", "4294967297",
                                      "18446744073709551617"};
    char text[100], option[100];

    for (unsigned i = 0; i < ARRAY_LEN(cases); i++) {
        snprintf(text, sizeof text, "data: /x\n%s: %s\n", cases[i].name,
                 cases[i].value);
        snprintf(option, sizeof option, "--%s=%s", cases[i].name,
                 cases[i].value);
        read_bad(cases[i].name, cases[i].range, "-c",
                 file_with(*state, text), NULL);
        read_bad(cases[i].name, cases[i].range, "--data", "/x", option,
                 NULL);
    }
    for (unsigned w = 0; w < ARRAY_LEN(words); w++)
        for (unsigned i = 0; i < ARRAY_LEN(bad); i++) {
            snprintf(option, sizeof option, "--%s=%s", words[w], bad[i]);
            read_bad(words[w], bad[i], "--data", "/x", option, NULL);
            snprintf(text, sizeof text, "data: /x\n%s: %s\n", words[w],
                     bad[i]);
            read_bad(words[w], bad[i], "-c", file_with(*state, text), NULL);
        }
}

/* Would break: the limits themselves. */
FIXTURE_TEST(numbers_at_their_limits_are_good)
{
    struct config c = read_good("", "--data", *state, "--segment-mib=1024",
                                "--election-ms=200", "--cache-mib=1000000",
                                "--connections-max=1", "--threads=64", NULL);

    assert_int_equal(c.node.segment_bytes, 1u << 30);
    assert_int_equal(c.node.election_ms, 200);
    assert_int_equal(c.node.cache_bytes, (uint64_t)1000000 << 20);
    assert_int_equal(c.node.conns_max, 1);
    assert_int_equal(c.node.threads, LOOPS_MAX);
    c = read_good("", "--data", *state, "--segment-mib=32",
                  "--election-ms=60000", NULL);
    assert_int_equal(c.node.segment_bytes, 32u << 20);
}

/* Would break: "unsafe-disk: off", or any misspelt word, would allow it. */
FIXTURE_TEST(flags_are_true_or_false_and_nothing_else)
{
    static const struct {
        const char *word;
        bool value;
    } good[] = {{"true", true},   {"yes", true}, {"on", true},
                {"false", false}, {"no", false}, {"off", false}};
    static const char *const bad[] = {"maybe", "1", "disabled", "''"};
    char text[100];

    for (unsigned i = 0; i < ARRAY_LEN(good); i++) {
        struct config c;
        snprintf(text, sizeof text, "data: /x\nunsafe-disk: %s\n",
                 good[i].word);
        c = read_good("", "-c", file_with(*state, text), NULL);
        assert_int_equal(c.node.unsafe_disk, good[i].value);
        c = read_good("", "-c", file_with(*state, text), "--unsafe-disk",
                      NULL);
        assert_true(c.node.unsafe_disk);
    }
    for (unsigned i = 0; i < ARRAY_LEN(bad); i++) {
        snprintf(text, sizeof text, "data: /x\nunsafe-disk: %s\n", bad[i]);
        read_bad("unsafe-disk", "true or false", "-c",
                 file_with(*state, text), NULL);
    }
}

FIXTURE_TEST(refused_data_stays_out_unless_the_word_is_known)
{
    struct config c = read_good("", "--data", *state, NULL);

    assert_int_equal(c.node.refused_data, REFUSED_DATA_STAYS);
    c = read_good("", "--data", *state, "--refused-data=catch-up", NULL);
    assert_int_equal(c.node.refused_data, REFUSED_DATA_CATCHES_UP);
    c = read_good("", "-c",
                  file_with(*state, "data: /x\nrefused-data: lose-writes\n"),
                  NULL);
    assert_int_equal(c.node.refused_data, REFUSED_DATA_LOSES);
    read_bad("refused-data", "lose-writes", "--data", *state,
             "--refused-data=yes", NULL);
}

/* Would break: a misspelt word would let an older copy vote. */
FIXTURE_TEST(listen_off_is_for_one_node_with_a_socket)
{
    struct config c = read_good("", "--data", *state, "--listen=off",
                                "--admin-socket=/s", NULL);

    assert_string_equal(c.node.client_listen.host, "");
    assert_string_equal(c.node.peer_listen.host, "");
    read_bad("listen", "admin-socket", "--data", *state, "--listen=off", NULL);
    read_bad("listen", "single node", "--data", *state, "--listen=off",
             "--admin-socket=/s", "--join=a:1", NULL);
}

/* Would break: another entry than the one that was meant would be given up. */
FIXTURE_TEST(entries_to_skip_are_named_by_group_and_index)
{
    static const char *const bad[] = {"", "3", "3:", "3:0", ":4", "3:4,",
                                      "3:4 5", "a:1", "-1:4"};
    struct config c = read_good("", "--data", *state, NULL);

    assert_int_equal(c.node.skipped[0].index, 0);
    c = read_good("", "--data", *state, "--skip-entry=3:15021,0:7", NULL);
    assert_int_equal(c.node.skipped[0].group, 3);
    assert_int_equal(c.node.skipped[0].index, 15021);
    assert_int_equal(c.node.skipped[1].group, 0);
    assert_int_equal(c.node.skipped[1].index, 7);
    assert_int_equal(c.node.skipped[2].index, 0);
    for (unsigned i = 0; i < ARRAY_LEN(bad); i++)
        read_bad("skip-entry", "GROUP:INDEX", "--data", *state,
                 "--skip-entry", bad[i], NULL);
}

/* Would break: an address that no one can connect to, found much later. */
FIXTURE_TEST(bad_addresses_and_levels_are_named)
{
    static const char *const names[] = {"listen", "peer-listen",
                                        "redis-listen", "http-listen",
                                        "advertise-client",
                                        "advertise-peer"};
    static const char *const bad[] = {"host", ":7410", "host:", "host:x",
                                      "host:65536", "host:-1", "", "a b:1"};
    char option[300];

    for (unsigned n = 0; n < ARRAY_LEN(names); n++)
        for (unsigned i = 0; i < ARRAY_LEN(bad); i++) {
            snprintf(option, sizeof option, "--%s=%s", names[n], bad[i]);
            read_bad(names[n], bad[i], "--data", "/x", option, NULL);
        }
    read_bad("log-level", "debug, info, warn or error", "--data", "/x",
             "--log-level", "loud", NULL);
}

/* Would break: a port that nobody asked for; a name that never matches, or a
 * setting without effect, and nobody is told. */
FIXTURE_TEST(http_is_off_unless_it_is_given_an_address)
{
    struct config c = read_good("", "--data", *state, NULL);
    char many[1100] = "--http-names=";

    assert_string_equal(c.node.http_listen.host, "");
    assert_false(c.node.metrics_open);
    c = read_good("", "-c", file_with(*state, "data: /x\n"
                                              "http-listen: 127.0.0.1:4\n"
                                              "http-names: A.example , b\n"
                                              "metrics-open: true\n"), NULL);
    must_be(&c.node.http_listen, "127.0.0.1:4");
    assert_string_equal(c.node.http_names, "a.example,b");
    assert_true(c.node.metrics_open);
    assert_false(c.node.http_api || c.node.http_console);
    read_bad("http-api", "http-listen", "--data=/x", "--http-api", NULL);
    read_bad("http-console", "http-api", "--data=/x", "--http-console", NULL);
    read_bad("metrics-open", "http-listen", "--data=/x", "--metrics-open",
             NULL);
    read_bad("http-names", "http-listen", "--data=/x", "--http-names=a", NULL);
    read_bad("http-names", "ports", "--data=/x", "--http-names=a:80", NULL);
    read_bad("http-names", "commas", "--data=/x", "--http-names=a,", NULL);
    memset(many + strlen(many), 'a', sizeof c.node.http_names);
    read_bad("http-names", "too long", "--data=/x", many, NULL);
}

/* Would break: other nodes and clients would be told "any address", or a port
 * that the node does not have. */
FIXTURE_TEST(advertised_address_must_be_one_that_others_can_use)
{
    struct config c;

    read_bad("advertise-client", "every address", "--data", *state,
             "--listen", "0.0.0.0:7410", NULL);
    read_bad("advertise-peer", "every address", "--data", *state,
             "--peer-listen", "[::]:7411", NULL);
    read_bad("advertise-client", "every address", "--data", *state,
             "--advertise-client", "0.0.0.0:7410", NULL);
    read_bad("advertise-client", "any free port", "--data", *state,
             "--listen", "127.0.0.1:0", NULL);
    c = read_good("", "--data", *state, "--listen", "0.0.0.0:7410",
                  "--advertise-client", "db1.example:7410", "--peer-listen",
                  "[::]:7411", "--advertise-peer", "[fd00::1]:7411", NULL);
    must_be(&c.node.client_listen, "0.0.0.0:7410");
    assert_string_equal(c.node.client_advertise, "db1.example:7410");
    assert_string_equal(c.node.peer_advertise, "[fd00::1]:7411");
    c = read_good("", "--data", *state, "--listen", "10.1.2.3:99", NULL);
    assert_string_equal(c.node.client_advertise, "10.1.2.3:99");
}

/* Would break: Redis Cluster clients would be sent to no port, or to the one
 * that reports all keys. */
FIXTURE_TEST(the_cluster_port_is_a_second_redis_address)
{
    static const char redis[] = "--redis-listen=127.0.0.1:2";
    struct config c = read_good("", "--data", *state, redis,
                                "--redis-cluster-listen=127.0.0.1:4", NULL);

    assert_string_equal(c.node.redis_cluster_advertise, "127.0.0.1:4");
    c = read_good("", "--data", *state, redis, "--redis-cluster-listen=[::]:4",
                  "--advertise-redis-cluster=a.example:5", NULL);
    must_be(&c.node.redis_cluster_listen, "[::]:4");
    assert_string_equal(c.node.redis_cluster_advertise, "a.example:5");
    read_bad("advertise-redis-cluster", "every address", "--data", *state,
             redis, "--redis-cluster-listen=[::]:4", NULL);
    read_bad("redis-cluster-listen", "must differ", "--data", *state, redis,
             "--redis-cluster-listen=127.0.0.1:2", NULL);
    read_bad("redis-cluster-listen", "requires redis-listen", "--data", *state,
             "--redis-cluster-listen=127.0.0.1:4", NULL);
    read_bad("advertise-redis-cluster", "requires redis-cluster-listen",
             "--data", *state, redis, "--advertise-redis-cluster=a:5", NULL);
}

/* Would break: pipelines would lose their order, or Celery would exit in an
 * outage, unless the operator knows a setting. */
FIXTURE_TEST(the_ordinary_port_is_ordered_and_sends_loading_in_every_mode)
{
    static const char redis[] = "--redis-listen=127.0.0.1:2";
    static const char *const modes[] = {
        "--defaults=0.3", "--defaults=0.4", "--redis-mode=cluster",
        "--redis-mode=standalone", "--redis-mode=keep"};
    struct config c;

    for (unsigned i = 0; i < ARRAY_LEN(modes); i++) {
        c = read_good("", "--data", *state, redis, modes[i], NULL);
        assert_true(c.node.redis_ordered && c.node.redis_loading);
        assert_int_equal(c.node.redis_standalone, i % 2);
    }
    c = read_good("", "--data", *state, redis, "--redis-ordered", "off",
                  "--redis-outage-error=clusterdown", NULL);
    assert_true(!c.node.redis_ordered && !c.node.redis_loading);
    c = read_good("", "--data", *state, NULL); /* none is reported as ignored */
    assert_true(!c.node.redis_ordered && !c.node.redis_loading);
    read_bad("redis-outage-error", "use clusterdown or loading", "--data",
             *state, "--redis-outage-error=on", NULL);
    read_bad("redis-mode", "use cluster, standalone or keep", "--data", *state,
             "--redis-mode=single", NULL);
    read_bad("redis-ordered", "use true or false", "--data", *state,
             "--redis-ordered=always", NULL);
}

static unsigned replica_port_with(void **state, const char *a, const char *b)
{
    return read_good("", "--data", *state, "--defaults=0.4", a, b, NULL)
        .node.redis_replica_port;
}

/* Would break: after an upgrade, a node would not start, serve plaintext at a
 * new public port, or send clients to one that is not forwarded. */
FIXTURE_TEST(the_replica_ports_open_by_default_only_where_that_is_safe)
{
    static const char *const closing[] = {
        "--redis-replica-port=off",       "--redis-listen=off",
        "--redis-listen=127.0.0.2:7412",  "--http-listen=127.0.0.1:7417",
        "--advertise-redis=a.example:1",  "--listen=127.0.0.1:65529",
        "--advertise-redis-cluster=a:1",  "--defaults=0.3",
        "--redis-cluster-listen=192.0.2.1:7414"};
    struct config c = read_good("", "--data", *state, "--defaults=0.4", NULL);

    assert_true(c.node.redis_replica_port == 7416 &&
                c.node.redis_replica_optional);
    for (unsigned i = 0; i < ARRAY_LEN(closing); i++)
        assert_int_equal(replica_port_with(state, closing[i], NULL), 0);
    assert_int_equal(replica_port_with(state, "--listen=192.0.2.1:7410",
                                       "--peer-listen=192.0.2.1:7411"), 0);
    c = read_good("", "--data", *state, "--defaults=0.4",
                  "--redis-replica-port=9", NULL);
    assert_true(c.node.redis_replica_port == 9 &&
                !c.node.redis_replica_optional);
    read_bad("redis-replica-port", "1..65534", "--data", *state,
             "--defaults=0.4", "--redis-replica-port=65535", NULL);
    read_bad("redis-replica-port", "requires redis-listen", "--data", *state,
             "--redis-replica-port=9", NULL);
}

/* Would break: --check-config would pass settings that no node can start. */
FIXTURE_TEST(two_listeners_cannot_share_a_port)
{
    static const char *const cases[][3] = {
        {"redis-replica-port", "7410, which listen has",
         "--redis-replica-port=7410"},
        {"redis-replica-port", "7415, which redis-sentinel-listen has",
         "--redis-replica-port=7415"},
        {"redis-replica-port", "7410, which listen has",
         "--redis-replica-port=7409"},
        {"http-listen", "7410, which listen has", "--http-listen=0.0.0.0:7410"},
    };

    for (unsigned i = 0; i < ARRAY_LEN(cases); i++)
        read_bad(cases[i][0], cases[i][1], "--data", *state, "--defaults=0.4",
                 cases[i][2], NULL);
    assert_int_equal(replica_port_with(state, "--redis-replica-port=7409",
                                       "--redis-cluster-listen=off"), 7409);
    assert_int_equal(replica_port_with(state, "--redis-replica-port=9",
                                       "--http-listen=127.0.0.2:9"), 9);
}

/* Would break: Sentinel clients would get an address that is of no use, or
 * settings would be ignored silently. */
FIXTURE_TEST(the_sentinel_port_is_a_third_redis_address)
{
    static const char redis[] = "--redis-listen=127.0.0.1:2";
    static const char sentinel[] = "--redis-sentinel-listen=127.0.0.1:5";
    struct config c = read_good("", "--data", *state, redis, sentinel, NULL);

    assert_string_equal(c.node.redis_sentinel_advertise, "127.0.0.1:5");
    assert_string_equal(c.node.redis_sentinel_names, "mymaster");
    c = read_good("", "--data", *state, redis, sentinel,
                  "--redis-sentinel-names=a, B",
                  "--advertise-redis-sentinel=a.example:6", NULL);
    assert_string_equal(c.node.redis_sentinel_advertise, "a.example:6");
    assert_string_equal(c.node.redis_sentinel_names, "a,B");
    read_bad("redis-sentinel-names", "without spaces", "--data", *state, redis,
             sentinel, "--redis-sentinel-names=a b", NULL);
    read_bad("advertise-redis-sentinel", "every address", "--data", *state,
             redis, "--redis-sentinel-listen=[::]:5", NULL);
    read_bad("redis-sentinel-listen", "must differ", "--data", *state, redis,
             "--redis-sentinel-listen=127.0.0.1:2", NULL);
    read_bad("redis-sentinel-listen", "requires redis-listen", "--data", *state,
             sentinel, NULL);
    read_bad("redis-sentinel-spread", "requires redis-sentinel-listen",
             "--data", *state, redis, "--redis-sentinel-spread", NULL);
    read_bad("redis-cluster-redirect", "requires redis-cluster-listen",
             "--data", *state, redis, "--redis-cluster-redirect", NULL);
    read_bad("redis-sentinel-open", "requires redis-sentinel-listen", "--data",
             *state, redis, "--redis-sentinel-open", NULL);
}

/* Would break: a node that was meant to have TLS would start without. */
FIXTURE_TEST(settings_of_tls_are_whole_or_named)
{
    struct config c = read_good("", "-c", file_with(*state,
        "data: /x\ntls-cert: c\ntls-key: k\ntls-ca: a\ntls-peer-ca: p\n"
        "tls-mode: allow\nname: db1\ninsecure: true\n"), NULL);
    const struct certificates_options *s = &c.node.security;

    assert_string_equal(s->cert, "c");
    assert_string_equal(s->key, "k");
    assert_string_equal(s->ca, "a");
    assert_string_equal(s->peer_ca, "p");
    assert_string_equal(s->name, "db1");
    assert_true(s->plain_too && s->insecure);
    c = read_good("", "--data", "/x", "--advertise-peer", "[fd00::1]:1", NULL);
    assert_string_equal(s->name, "fd00::1");
    assert_false(s->cert[0] || s->plain_too || s->insecure);
    read_bad("tls-cert: missing", "", "--data=/x", "--tls-mode=require",
             NULL);
    read_bad("tls-key: missing", "", "--data=/x", "--tls-cert=c", NULL);
    read_bad("tls-ca: missing", "", "--data=/x", "--tls-cert=c",
             "--tls-key=k", NULL);
    read_bad("tls-cert", "not a valid file name", "--data=/x", "--tls-cert=",
             "--tls-key=k", "--tls-ca=a", NULL);
    read_bad("tls-mode", "require or allow", "--data=/x", "--tls-cert=c",
             "--tls-key=k", "--tls-ca=a", "--tls-mode=on", NULL);
    read_bad("name", "without a port", "--data=/x", "--name=db1:7411", NULL);
}

/* Would break: a certificate that was meant for browsers is not shown. */
FIXTURE_TEST(http_cert_is_used_or_named)
{
    struct config c = read_good("", "--http-key=hk", "-c", file_with(*state,
        "data: /x\ntls-cert: c\ntls-key: k\ntls-ca: a\nhttp-cert: hc\n"
        "http-listen: 127.0.0.1:1\n"), NULL);

    assert_string_equal(c.node.security.http_cert, "hc");
    assert_string_equal(c.node.security.http_key, "hk");
    read_bad("http-cert: missing", "", "--data=/x", "--http-key=k", NULL);
    read_bad("tls-cert: missing", "", "--data=/x", "--http-cert=c",
             "--http-key=k", "--http-listen=127.0.0.1:1", NULL);
    read_bad("http-cert", "requires http-listen", "-c", file_with(*state,
        "data: /x\ntls-cert: c\ntls-key: k\ntls-ca: a\nhttp-cert: hc\n"
        "http-key: hk\n"), NULL);
}

FIXTURE_TEST(bootstrap_settings_must_fit_together)
{
    struct config c = read_good("", "-c", file_with(*state,
        "data: /x\nfounders: [a, b]\ninitial-groups: 5\ninitial-replicas: 2\n"
        "initial-admin-password-file: /p\nauto-replace: yes\n"), NULL);

    assert_int_equal(c.node.initial_groups, 5);
    assert_int_equal(c.node.initial_replicas, 2);
    assert_string_equal(c.node.initial_admin_password_file, "/p");
    assert_true(c.node.auto_replace);
    read_bad("founders", "twice", "--data=/x", "--founders=a,a:7410", NULL);
    read_bad("initial-groups", "requires founders", "--data=/x", "--join=a",
             "--initial-groups=1", NULL);
    read_bad("initial-replicas", "requires founders", "--data=/x",
             "--initial-replicas=1", NULL);
    read_bad("initial-groups", "1..1024", "--data=/x", "--founders=a",
             "--initial-groups=1025", NULL);
    read_bad("initial-replicas", "number of founders", "--data=/x",
             "--founders=a,b", "--initial-replicas=3", NULL);
    read_bad("auto-replace", "founders or join", "--data=/x", "--auto-replace",
             NULL);
    read_bad("initial-admin-password-file", "file name", "--data=/x",
             "--initial-admin-password-file=", NULL);
}

FIXTURE_TEST(join_includes_the_founders)
{
    struct config c = read_good("", "--data=/x", "--founders=a,b:1", NULL);
    char full[512] = "--join=a";

    assert_string_equal(c.node.join, "a:7410,b:1");
    c = read_good("", "--data=/x", "--founders=a:7410,b:1", "--join=c,a", NULL);
    assert_string_equal(c.node.join, "c,a,b:1");
    for (unsigned i = 1; i < 64; i++)
        snprintf(full + strlen(full), sizeof full - strlen(full), ",n%u", i);
    read_good("", "--data=/x", "--founders=a", full, NULL);
    read_bad("founders", "too long", "--data=/x", "--founders=b", full, NULL);
}

FIXTURE_TEST(variables_rank_between_options_and_file)
{
    static char zone[] = "COATCHECKD_ZONE=variable",
                name[] = "COATCHECKD_NAME=variable",
                weight[] = "COATCHECKD_WEIGHT=",
                insecure[] = "COATCHECKD_INSECURE=false",
                json[] = "COATCHECKD_LOG_FORMAT=JSON",
                xml[] = "COATCHECKD_LOG_FORMAT=xml", config[4096];
    static char *variables[] = {json, zone, name, weight, insecure, config,
                                NULL};
    char **before = environ;
    struct config c;

    snprintf(config, sizeof config, "COATCHECKD_CONFIG=%s", file_with(*state,
             "data: /x\nzone: file\nname: file\nweight: 7\ninsecure: true\n"));
    environ = variables;
    c = read_good("", "--name=option", NULL);
    assert_string_equal(c.node.security.name, "option");
    assert_string_equal(c.node.zone, "variable");
    assert_int_equal(c.node.weight, 7); /* an empty variable is not set */
    assert_false(c.node.security.insecure);
    assert_true(c.log_json);
    variables[0] = xml;
    read_bad("COATCHECKD_LOG_FORMAT: log-format", "text or json", NULL);
    read_bad("coatcheckd: log-format", "text or json", "--log-format=x", NULL);
    assert_false(read_good("", "--log-format=text", NULL).log_json);
    environ = before;
}

static bool is_password_or_path(const char *name)
{
    static const char *const endings[] = {"data", "pass", "-file", "-socket",
                                          "-key", "-cert", "-ca"};
    const size_t n = strlen(name);

    for (unsigned i = 0; i < ARRAY_LEN(endings); i++)
        if (n >= strlen(endings[i]) &&
            !strcmp(name + n - strlen(endings[i]), endings[i]))
            return strcmp(name, "refused-data") != 0;
    return false;
}

/* Would break: a template's missing value, or an attempt to switch a setting
 * off, becomes an administrator's password or the name of a file. */
FIXTURE_TEST(null_and_off_are_never_a_password_or_a_path)
{
    static const char *const names[] = {
#define X(option, member, name, list) name,
        SETTINGS(X)
#undef X
    };
    static const char *const words[] = {"null", "~",     "NULL", "off",
                                        "No",   "false", "None", "true"};
    char text[100];

    for (unsigned i = 0; i < ARRAY_LEN(names); i++)
        for (unsigned k = 0; k < ARRAY_LEN(words); k++) {
            const bool strict = is_password_or_path(names[i]);
            snprintf(text, sizeof text, "%s: %s\n", names[i], words[k]);
            if (k < 2 || strict)
                read_bad(names[i], k < 3 ? "is null" : "not accepted as",
                         "--config", file_with(*state, text), NULL);
            snprintf(text, sizeof text, "--%s=%s", names[i], words[k]);
            if (strict)
                read_bad(names[i], "not accepted as", text, NULL);
        }
    read_bad("line 1", "join is null", "--config",
             file_with(*state, "join: [a:1, null]\n"), NULL);
    assert_string_equal(
        read_good("", "--config",
                  file_with(*state, "data: /x\nrequirepass: 'null'\n"), NULL)
            .node.requirepass, "null");
}

/* Breaks if a mistyped password leaves the node open, or if a node cannot start
 * beside a Kubernetes Service whose name begins with coatcheckd. */
FIXTURE_TEST(an_unknown_variable_is_refused)
{
    static char typos[][40] = {"COATCHECKD_REQUIRE_PASS=sesame",
                               "COATCHECKD_REDIS_PORT=6380",
                               "COATCHECKD_requirepass=sesame"};
    static char harmless[][60] = {
        "COATCHECKD_REQUIRE_PASS=", "COATCHECK_PASSWORD=sesame",
        "COATCHECKD_SERVICE_HOST=10.0.0.1", "COATCHECKD_SERVICE_PORT=7410",
        "COATCHECKD_SERVICE_PORT_REDIS=7412",
        "COATCHECKD_PORT=tcp://10.0.0.1:7410",
        "COATCHECKD_PORT_7410_TCP=tcp://10.0.0.1:7410",
        "COATCHECKD_PORT_7410_TCP_ADDR=10.0.0.1",
        "COATCHECKD_REDIS_PORT=tcp://10.0.0.1:7412",
        "COATCHECKD_REDIS_PORT_7412_TCP_PROTO=tcp",
        "COATCHECKD_REDIS_SERVICE_HOST=10.0.0.1"};
    static char *variables[2];
    char **before = environ;

    environ = variables;
    for (unsigned i = 0; i < ARRAY_LEN(typos); i++) {
        variables[0] = typos[i];
        read_bad("COATCHECKD_", "no such setting", "--data=/x", NULL);
    }
    for (unsigned i = 0; i < ARRAY_LEN(harmless); i++) {
        variables[0] = harmless[i];
        read_good("", "--data=/x", NULL);
    }
    environ = before;
}

/* Would break: data in a place nobody chose; a name cut to another one. */
FIXTURE_TEST(data_directory_has_to_be_given)
{
    char name[5000];

    memset(name, 'x', sizeof name - 1);
    name[sizeof name - 1] = 0;
    read_bad("a data directory is needed", "--data", "--log-level", "info",
             NULL);
    read_bad("a data directory is needed", "--data", "--data", "", NULL);
    read_bad("data", "", "--data", name, NULL);
}

/* Would break: --check-config would start a node, or not look at the file. */
FIXTURE_TEST(check_config_reads_all_and_starts_nothing)
{
    struct config c = read_good("", "--data", *state, "--check-config", NULL);

    assert_true(c.check_only);
    read_bad("log-level", "", "--check-config", "-c",
             file_with(*state, "data: /x\nlog-level: loud\n"), NULL);
}
