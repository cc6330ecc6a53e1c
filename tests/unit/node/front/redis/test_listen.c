/* test_listen.c - the three Redis ports of one node. */
#include "tests/unit/node/front/redis/listening.h"

#include "tests/unit/rpc/own_port.h"

static uint16_t cluster_port, sentinel_port;

static int start(void **state UNUSED)
{
    static char option[60], sentinel[60];

    cluster_port = own_port();
    snprintf(option, sizeof option, "--redis-cluster-listen=127.0.0.1:%u",
             cluster_port);
    sentinel_port = own_port();
    snprintf(sentinel, sizeof sentinel, "--redis-sentinel-listen=127.0.0.1:%u",
             sentinel_port);
    redis_daemon = daemon_new();
    redis_daemon->args[0] = option;
    redis_daemon->args[1] = "--connections-max=8";
    redis_daemon->args[2] = sentinel;
    daemon_start(redis_daemon);
    daemon_init(redis_daemon, "1");
    return 0;
}

static int open_port(uint16_t port)
{
    uint16_t ordinary = redis_daemon->redis_port;
    int fd;

    redis_daemon->redis_port = port;
    fd = talk_open();
    redis_daemon->redis_port = ordinary;
    return fd;
}

static void must_name(int fd, const char *line, const char *before,
                      unsigned port)
{
    char reply[2000], words[40];

    snprintf(words, sizeof words, "%s%u", before, port);
    talk_send(fd, line);
    talk_read_reply(fd, reply, sizeof reply);
    if (!strstr(reply, words))
        fail_msg("no '%s' in: %s", words, reply);
}

/* Breaks if cluster clients are sent to the regular port, which reports the
 * keys of all nodes. */
TEST(both_ports_advertise_the_cluster_port)
{
    int fd = talk_open(), other = open_port(cluster_port);

    must_name(fd, "cluster nodes\r\n", " 127.0.0.1:", cluster_port);
    must_name(other, "cluster nodes\r\n", " 127.0.0.1:", cluster_port);
    must_name(fd, "info server\r\n", "tcp_port:", redis_daemon->redis_port);
    must_name(other, "info server\r\n", "tcp_port:", cluster_port);
    close(other);
    until_it_says(fd, "info clients\r\n", "connected_clients:1\r");
    talk(fd, "quit\r\n", OK);
    talk_expect_end(fd);
    talk_close(fd);
}

/* Breaks if the extra ports use file descriptors that are reserved for the
 * stores. */
TEST(the_ports_share_one_connection_limit)
{
    const uint16_t ports[] = {redis_daemon->redis_port, cluster_port,
                              sentinel_port};
    int fds[8] = {talk_open()}, more;

    until_it_says(fds[0], "info clients\r\n", "connected_clients:1\r");
    for (unsigned i = 1; i < ARRAY_LEN(fds); i++) {
        fds[i] = open_port(ports[i % ARRAY_LEN(ports)]);
        talk(fds[i], "ping\r\n", "+PONG\r\n");
    }
    for (unsigned i = 0; i < ARRAY_LEN(ports); i++) {
        more = open_port(ports[i]);
        talk_expect(more, "-ERR max number of clients reached\r\n");
        close(more);
    }
    close(fds[1]); /* a connection to the cluster port */
    until_it_says(fds[0], "info clients\r\n", "connected_clients:7\r");
    fds[1] = talk_open();
    talk(fds[1], "ping\r\n", "+PONG\r\n");
    for (unsigned i = 0; i < ARRAY_LEN(fds); i++)
        talk_close(fds[i]);
}

TEST_GROUP(start, redis_daemon_stop)
