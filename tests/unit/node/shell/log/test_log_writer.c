/* test_log_writer.c - logging to a stalled reader. */
#include "tests/unit/test.h"

#include <fcntl.h>
#include <jansson.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/shell/log/log_writer.h"
#include "proto/base/bytes.h"

enum { LINE = 1000 };

/* Reads into `text` until the log's queue is empty, and appends a NUL. */
static void read_all(int fd, struct buf *text)
{
    char part[65536];
    ssize_t n;

    assert_int_equal(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
    while ((n = read(fd, part, sizeof part)) > 0) {
        buf_append(text, part, (size_t)n);
        log_writer_flush(0);
    }
    buf_append(text, "", 1);
}

static void stall_and_resume(const int ends[2])
{
    struct log_drops before = log_writer_drops(), after;
    char line[LINE + 1] = {0};
    struct buf text = {0};

    memset(line, 'x', LINE - 1);
    line[LINE - 1] = '\n';
    log_writer_open(ends[1]);
    for (unsigned i = 0; i < 2 * LOG_QUEUE_BYTES / LINE; i++)
        log_writer_text(line);
    log_writer_line(LOG_LEVEL_INFO, "audit_login user=anna");
    after = log_writer_drops();
    assert_true(after.lines > before.lines && after.lately);
    assert_int_equal(after.audit_lines, 0);
    read_all(ends[0], &text);
    assert_non_null(strstr((char *)text.data, "audit_login user=anna\n"));
    assert_non_null(strstr((char *)text.data, "log_dropped lines="));
    assert_int_equal(strspn((char *)text.data, "x\n") / LINE + after.lines -
                         before.lines, 2 * LOG_QUEUE_BYTES / LINE);
    buf_release(&text);
}

/* Breaks if logging blocks (the test hangs), or dropped lines are not
 * counted. */
TEST(a_full_pipe_blocks_nobody)
{
    int ends[2];

    assert_int_equal(pipe(ends), 0);
    stall_and_resume(ends);
    /* The pipe must stay blocking, because other processes share it. */
    assert_false(fcntl(ends[1], F_GETFL) & O_NONBLOCK);
}

/* Logging must not block on a full socket either, such as that of the systemd
 * journal. */
TEST(a_full_socket_blocks_nobody)
{
    int ends[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    stall_and_resume(ends);
}

static void *no_memory(size_t size UNUSED)
{
    return NULL;
}

/* Breaks if the out-of-memory report deadlocks on the log's own lock. */
TEST(running_out_of_memory_in_the_log_aborts)
{
    struct buf text = {0};
    int ends[2], status;

    assert_int_equal(pipe(ends), 0);
    if (!fork()) {
        alarm(60);
        signal(SIGABRT, _exit);
        log_writer_open(ends[1]);
        log_writer_use_json(true);
        log_set(log_writer_line, LOG_LEVEL_INFO);
        json_set_alloc_funcs(no_memory, free);
        log_info("e", "n=1");
        _exit(0);
    }
    assert_true(wait(&status) > 0 && WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), SIGABRT);
    read_all(ends[0], &text);
    assert_non_null(strstr((char *)text.data, "out_of_memory"));
    buf_release(&text);
}
