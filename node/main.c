/* main.c - the coatcheckd program. */
#include <cyaml/cyaml.h>
#include <google/protobuf-c/protobuf-c.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#include "node/config.h"
#include "node/front/doors.h"
#include "node/shell/exposure.h"
#include "node/shell/failpoint.h"
#include "node/shell/lines.h"
#include "node/shell/loop.h"
#include "node/shell/service.h"

/* For jemalloc. Memory of 8 MiB and more would go back to the system at once;
 * large values and RocksDB's blocks take it again and again, and each time its
 * pages cost more than what is done with them. So it stays for some seconds, as
 * all other memory does. */
extern const char *malloc_conf;
const char *malloc_conf = "oversize_threshold:0";

static bool has_room(const char *line, unsigned *left_out)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static struct lines lines;
    bool pass;

    pthread_mutex_lock(&lock);
    pass = lines_pass(&lines, line, node_now(), left_out);
    pthread_mutex_unlock(&lock);
    return pass;
}

static void to_stderr(enum log_level level, const char *line)
{
    static const char *const names[] = {"debug", "info", "warn", "error"};
    struct timeval tv;
    struct tm tm;
    char when[32], others[32] = "";
    unsigned left_out;

    if (!has_room(line, &left_out))
        return;
    if (left_out)
        snprintf(others, sizeof others, " left_out=%u", left_out);
    gettimeofday(&tv, NULL);
    gmtime_r(&tv.tv_sec, &tm);
    strftime(when, sizeof when, "%Y-%m-%dT%H:%M:%S", &tm);
    fprintf(stderr, "%s.%03dZ %-5s %s%s\n", when, (int)(tv.tv_usec / 1000),
            names[level], line, others);
}

static void log_versions(void)
{
    log_info("node_start",
             "version=%s libraft=%s libuv=%s rocksdb=%s protobuf-c=%s",
             COAT_VERSION, COAT_LIBRAFT, uv_version_string(), COAT_ROCKSDB,
             protobuf_c_version());
}

int main(int argc, char **argv)
{
    char error[SECURITY_ERROR_SIZE];
    struct config c;
    int rv;

    failpoints_init();
    rv = config_read(argc, argv, &c);
    if (rv)
        return rv;
    if (!exposure_check(&c.node, error) ||
        !security_check(&c.node.security, error)) {
        fprintf(stderr, "coatcheckd: %s\n", error);
        return 2;
    }
    if (c.check_only) {
        printf("the settings are good\n");
        return 0;
    }
    if (service_lacks_directory(c.node.data, stderr))
        return 2;
#ifdef __SANITIZE_THREAD__
    /* That of gcc 12 loses a signal that comes as a thread first waits. */
    poll(NULL, 0, 0);
#endif
    signal(SIGPIPE, SIG_IGN);
    signal(SIGHUP, SIG_IGN); /* until there is a loop to answer it */
    setvbuf(stderr, NULL, _IOLBF, 0);
    log_set(to_stderr, c.log_level);
    log_versions();
    service_starting(SERVICE_PATIENCE);
    node_clock_shift();
    c.node.doors = doors_all;
    c.node.n_doors = DOORS;
    return node_run(&c.node);
}
