/* test_cmd_scan.c - scan and count. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <fcntl.h>
#include <signal.h>
#include <sys/ioctl.h>

#include <jansson.h>

#include "tests/unit/client/cli/run_cli.h"

static const char *e; /* the endpoints */

static void keys_come_in_order_and_within_the_range(void **state)
{
    struct nodes *t = nodes_start(3);
    struct run *r;

    (void)state;
    e = t->f.endpoints;
    EXPECT(0, "4 written\n", "mset", "u:2", "b", "u:1", "a", "x", "c", "u:3",
           "d\te");
    EXPECT(0, "u:1\ta\nu:2\tb\nu:3\td\\te\nx\tc\n", "scan");
    EXPECT(0, "u:1\ta\nu:2\tb\nu:3\td\te\n", "-o", "raw", "scan", "u:");
    EXPECT(0, "u:3\nu:2\n", "scan", "u:*", "--keys", "--reverse", "--limit",
           "2");
    EXPECT(0, "4\n", "count");
    EXPECT(0, "3\n", "count", "u:");
    EXPECT(0, "1\n", "count", "*2");
    r = RUN("-e", e, "-o", "json", "scan", "--limit", "1");
    assert_has(r->out, "{\"key\":\"u:1\",\"value\":\"a\",\"version\":\"");
    assert_one_line(r->out);
    free(r);
    EXPECT(0, "u:1\ta\nu:2\tb\n", "scan", "--limit-bytes", "5");
    EXPECT(0, "u:1\nu:2\n", "scan", "--limit-bytes", "6", "--keys");
    EXPECT(0, "u:1\ta\n", "scan", "--limit-bytes", "1");
    EXPECT(2, "", "scan", "--limit-bytes", "0");
    EXPECT(2, "", "scan", "u:", "--prefix", "u:1");
    EXPECT(2, "", "count", "--match", "*1", "u:");
    EXPECT(2, "", "scan", "--limit", "0");
    EXPECT(2, "", "scan", "a", "b");
    nodes_stop(t);
}

/* Broken: whoever was interrupted would have to begin anew. */
static void a_cursor_goes_on_where_a_scan_ended(void **state)
{
    struct nodes *t = nodes_start(3);
    struct run *r;
    char cursor[256];

    (void)state;
    e = t->f.endpoints;
    EXPECT(0, "3 written\n", "mset", "a", "1", "b", "2", "c", "3");
    r = RUN("-e", e, "scan", "--limit", "2", "--show-cursor", "--per-key");
    assert_string_equal(r->out, "a\t1\nb\t2\n");
    assert_int_equal(sscanf(r->err, "cursor: %255s", cursor), 1);
    free(r);
    EXPECT(0, "c\t3\n", "scan", "--cursor", cursor);
    EXPECT(4, "", "scan", "c", "--cursor", cursor);
    EXPECT(4, "", "scan", "--cursor", "nonsense");
    nodes_stop(t);
}

/* Does it wait for something, as for a full pipe? */
static bool sleeps(pid_t process)
{
    char path[64], state = 0;
    FILE *f;

    snprintf(path, sizeof path, "/proc/%d/stat", (int)process);
    f = fopen(path, "r");
    assert_non_null(f);
    assert_int_equal(fscanf(f, "%*d (%*[^)]) %c", &state), 1);
    fclose(f);
    return state == 'S';
}

/* It has not ended, as of an error. */
static void must_run(pid_t child, FILE *err)
{
    char text[500] = "";
    int status;

    if (!waitpid(child, &status, WNOHANG))
        return;
    rewind(err);
    (void)!fread(text, 1, sizeof text - 1, err);
    fail_msg("it has ended with status %d: %s", status, text);
}

/* `coatcheck scan` into a pipe that is full, interrupted there, and then read
 * to the end; what it printed. */
static size_t scan_interrupted(char *out, size_t size, FILE *err)
{
    int ends[2], status, waits = 0;
    size_t n = 0;
    ssize_t got;
    pid_t child;

    assert_int_equal(pipe(ends), 0);
    assert_int_equal(fcntl(ends[1], F_SETPIPE_SZ, 4096), 4096);
    child = fork();
    assert_true(child >= 0);
    if (!child) {
        dup2(ends[1], 1);
        dup2(fileno(err), 2);
        close(ends[0]);
        execl(COATCHECK, COATCHECK, "-e", e, "scan", (char *)NULL);
        _exit(127);
    }
    close(ends[1]);
    while (waits < 4096 || !sleeps(child)) {
        must_run(child, err);
        assert_int_equal(ioctl(ends[0], FIONREAD, &waits), 0);
        usleep(1000); /* the nodes are threads of this process */
    }
    assert_int_equal(kill(child, SIGINT), 0);
    while ((got = read(ends[0], out + n, size - n)) > 0)
        n += (size_t)got;
    close(ends[0]);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 0);
    return n;
}

/* Broken: keys that were being written would be lost, as the cursor is behind
 * them. */
static void an_interrupt_loses_nothing_that_waits_for_its_reader(void **state)
{
    /* Four pipes full. Few keys, as the nodes look through all for each. */
    enum { KEYS = 140, LINE = 122 };
    static char all[KEYS * LINE + 1], out[sizeof all];
    struct nodes *t = nodes_start(3);
    struct buf input = {0};
    char line[256], cursor[256];
    FILE *err = tmpfile();
    struct run *r;
    size_t n;

    (void)state;
    e = t->f.endpoints;
    for (unsigned i = 0; i < KEYS; i++) {
        snprintf(all + (size_t)i * LINE, LINE + 1, "%060u\t%060u\n",
                 i, i);
        snprintf(line, sizeof line,
                 "{\"key\":\"%060u\",\"value\":\"%060u\"}\n", i, i);
        buf_append(&input, line, strlen(line));
    }
    r = run_cli_input((const char *)input.data, input.size, false,
                      (const char *const[]){"-e", e, "load", "-", NULL});
    assert_int_equal(r->code, 0);
    free(r);
    n = scan_interrupted(out, sizeof out, err);
    rewind(err);
    assert_int_equal(fscanf(err, "cursor: %255s", cursor), 1);
    fclose(err);
    assert_true(n > 0 && n % LINE == 0 && n < sizeof all);
    assert_memory_equal(out, all, n);
    EXPECT(0, all + n, "scan", "--cursor", cursor);
    buf_release(&input);
    nodes_stop(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_come_in_order_and_within_the_range),
        cmocka_unit_test(a_cursor_goes_on_where_a_scan_ended),
        cmocka_unit_test(an_interrupt_loses_nothing_that_waits_for_its_reader),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
