/* test_systemd.c - systemd notifications, received on the test's own socket. */
#include "node/shell/systemd.h"

#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "tests/unit/node/shell/ask.h"
#include "tests/unit/node/shell/daemon.h"

struct manager {
    struct daemon *d;
    int fd;
    char told[256];
};

static int setup(void **state)
{
    struct manager *m = calloc(1, sizeof *m);
    struct sockaddr_un at = {.sun_family = AF_UNIX};

    m->d = daemon_new();
    m->fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    snprintf(at.sun_path, sizeof at.sun_path, "%s/notify", m->d->root);
    *state = m;
    return bind(m->fd, (struct sockaddr *)&at, sizeof at) ||
           setenv("NOTIFY_SOCKET", at.sun_path, 1);
}

static int teardown(void **state)
{
    struct manager *m = *state;

    close(m->fd);
    daemon_free(m->d);
    free(m);
    return 0;
}

static bool more_is_told(struct manager *m, int ms)
{
    struct pollfd p = {.fd = m->fd, .events = POLLIN};

    return poll(&p, 1, ms) == 1;
}

/* Waits for the next notification and returns it. */
static const char *hear(struct manager *m)
{
    ssize_t n;

    assert_true(more_is_told(m, 300000));
    n = recv(m->fd, m->told, sizeof m->told - 1, 0);
    assert_true(n > 0);
    m->told[n] = 0;
    return m->told;
}

static const char *hear_after_the_start(struct manager *m)
{
    while (!strncmp(hear(m), "STATUS=", 7))
        continue;
    return m->told;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Breaks if `systemctl start` or `reload` never gets the notification it waits
 * for, or SIGHUP terminates the node. */
FIXTURE_TEST(a_daemon_tells_its_start_a_reload_and_its_end)
{
    struct manager *m = *state;

    daemon_start(m->d);
    must_say(hear_after_the_start(m), "READY=1");
    assert_int_equal(kill(m->d->pid, SIGHUP), 0);
    must_say(hear(m), "RELOADING=1\nMONOTONIC_USEC=");
    must_say(hear(m), "READY=1");
    daemon_stop(m->d);
    must_say(hear(m), "STOPPING=1");
}

/* Drains the socket in a thread, because the sender blocks once the socket's
 * short queue is full. */
static void *hear_until_ready(void *manager)
{
    hear_after_the_start(manager);
    return NULL;
}

/* Breaks if systemd kills a node during a long replay, the status stays
 * "reading", or a stopping node reports ready. */
FIXTURE_TEST(a_start_asks_for_time_until_it_is_over)
{
    struct manager *m = *state;
    pthread_t hearer;

    systemd_starting(MS(5));
    must_say(hear(m), "STATUS=starting");
    for (unsigned i = 0; i < 3; i++) {
        must_say(hear(m), "STATUS=reading the stores and the log, for ");
        must_say(m->told, "\nEXTEND_TIMEOUT_USEC=30000");
    }
    assert_int_equal(pthread_create(&hearer, NULL, hear_until_ready, m), 0);
    systemd_reloading(); /* ignored during startup */
    systemd_ready();
    pthread_join(hearer, NULL);
    must_say(m->told, "READY=1");
    systemd_stopping();
    must_say(hear(m), "STOPPING=1");
    systemd_reloading();
    systemd_ready();
    systemd_stopping();
    assert_false(more_is_told(m, 0));
}

/* Breaks if bad quoting makes the drop-in name the wrong directory. */
FIXTURE_TEST(a_drop_in_quotes_its_path)
{
    char text[256] = "";
    FILE *f = fmemopen(text, sizeof text, "w");

    systemd_write_drop_in("/a b/5%\"\\", f);
    fclose(f);
    assert_string_equal(text, "[Unit]\n"
                              "RequiresMountsFor=\"/a b/5%%\\\"\\\\\"\n"
                              "[Service]\n"
                              "ReadWritePaths=\"/a b/5%%\\\"\\\\\"\n");
}

/* Breaks if the service refuses to start although its directory is writable.
 * The read-only case needs a real unit; see tests/packages. */
FIXTURE_TEST(a_directory_that_can_be_written_needs_no_drop_in)
{
    struct manager *m = *state;
    char deep[SCRATCH_PATH + 16];

    snprintf(deep, sizeof deep, "%s/not/there/", m->d->root);
    assert_false(systemd_lacks_directory(m->d->root, stderr));
    assert_false(systemd_lacks_directory(deep, stderr));
    assert_false(systemd_lacks_directory("/dev/null/below", stderr));
}
