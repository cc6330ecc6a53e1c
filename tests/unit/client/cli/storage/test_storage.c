/* test_storage.c - one contract for directories and remotes, and the life of
 * the rclone child.
 *
 * Given an empty location as its argument, it checks only the contract there,
 * which shows whether a kind of remote is suitable. */
#include <linux/securebits.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "client/cli/storage/backend.h"
#include "client/cli/storage/rclone_http.h"
#include "tests/unit/node/shell/scratch.h"

static struct storage_error error;

#define MUST(call)                                                             \
    do {                                                                       \
        if ((call) != STORAGE_OK)                                              \
            fail_msg("%s", error.text);                                        \
    } while (0)

static struct storage *must_open(const char *location, unsigned flags)
{
    struct storage *s = storage_open(location, flags, &error);

    MUST(s ? STORAGE_OK : STORAGE_FAILED);
    return s;
}

static struct rclone_server need_rclone(void)
{
    struct rclone_server server;
    enum storage_result result = rclone_server(&server, 15000, &error);

    if (result == STORAGE_MISSING && !getenv("COAT_STRICT"))
        skip();
    MUST(result);
    return server;
}

static void must_read(struct storage *s, const char *name, uint64_t offset,
                      size_t size, const char *expected)
{
    struct buf got = {0};

    MUST(storage_get_range(s, name, offset, size, &got, &error));
    buf_u8(&got, 0);
    assert_string_equal((const char *)got.data, expected);
    buf_release(&got);
}

static void must_list(struct storage *s, const char *folder,
                      const char *expected)
{
    struct storage_list list;
    char text[256] = "";

    MUST(storage_list(s, folder, &list, &error));
    for (size_t i = 0; i < list.count; i++)
        snprintf(text + strlen(text), sizeof text - strlen(text), "%s%c%u ",
                 list.entries[i].name, list.entries[i].is_folder ? '/' : '=',
                 (unsigned)list.entries[i].size);
    assert_string_equal(text, expected);
    storage_list_release(&list);
}

static void check_transfers(struct storage *s)
{
    static const char *const names[] = {"t/1", "t/2", "t/3", "t/4"};
    struct storage_transfer t[4];

    for (int i = 0; i < 4; i++) {
        struct buf bytes = {0};
        memset(buf_grow(&bytes, 200000), i, 200000);
        storage_start_put(&t[i], s, names[i], &bytes);
    }
    for (int i = 0; i < 4; i++) {
        assert_int_equal(storage_wait(&t[i]), STORAGE_OK);
        storage_start_get(&t[i], s, names[i], SIZE_MAX);
    }
    for (int i = 0; i < 4; i++) {
        assert_int_equal(storage_wait(&t[i]), STORAGE_OK);
        assert_int_equal(t[i].bytes.size, 200000);
        assert_int_equal(t[i].bytes.data[199999], i);
        buf_release(&t[i].bytes);
    }
}

static void check_contract(const char *location)
{
    struct storage *s = must_open(location, STORAGE_CREATE);
    struct buf got = {0};

    must_list(s, "none", "");
    assert_int_equal(storage_get(s, "a/b/c", 9, &got, &error), STORAGE_MISSING);
    must_say(error.text, "a/b/c");
    MUST(storage_put(s, "a/b/c", slice_str("before"), &error));
    MUST(storage_put(s, "a/b/c", slice_str("012345"), &error));
    MUST(storage_put(s, "a/empty", slice_str(""), &error));
    MUST(storage_put(s, "ab [?%20#]", slice_str("odd"), &error));
    must_read(s, "a/b/c", 0, 100, "012345");
    must_read(s, "a/b/c", 2, 3, "234");
    must_read(s, "a/b/c", 6, 3, "");
    must_read(s, "a/b/c", 60, 3, "");
    must_read(s, "a/empty", 0, 3, "");
    must_read(s, "ab [?%20#]", 0, 3, "odd");
    assert_int_equal(storage_get(s, "a/b/c", 5, &got, &error), STORAGE_FAILED);
    assert_int_equal(got.size, 0);
    must_list(s, "a", "b/0 empty=0 ");
    check_transfers(s);
    for (int twice = 0; twice < 2; twice++) {
        MUST(storage_delete(s, "t/2", &error));
        MUST(storage_delete_folder(s, "a", &error));
    }
    must_list(s, "t", "1=200000 3=200000 4=200000 ");
    must_list(s, "a/b", "");
    must_read(s, "ab [?%20#]", 0, 3, "odd");
    buf_release(&got);
    storage_close(s);
}

static void a_directory_keeps_the_contract(void **state UNUSED)
{
    struct stat st;

    check_contract("plain");
    assert_int_equal(stat("plain/t/1", &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
}

static void a_remote_keeps_the_contract(void **state UNUSED)
{
    need_rclone();
    check_contract("disk:remote//./x/");
    assert_true(file_exists("remote/x/t/1"));
}

static void the_given_location_keeps_the_contract(void **state)
{
    check_contract(*state);
}

/* Breaks if leftovers look like files or pile up, or if a put in progress loses
 * its file. */
static void only_writers_delete_old_leftovers(void **state UNUSED)
{
    struct storage *writer = must_open("left", STORAGE_CREATE);
    struct storage *reader = must_open("left", 0);
    char recent[64];

    snprintf(recent, sizeof recent, "left/.coatcheck-put-%lld-1",
             (long long)time(NULL));
    file_put(recent, slice_str("ha"));
    file_put("left/.coatcheck-put-1000-1", slice_str("ha"));
    must_list(reader, "", "");
    assert_int_equal(dir_count("left", "put"), 2);
    must_list(writer, "", "");
    assert_int_equal(dir_count("left", "put"), 1);
    assert_true(file_exists(recent));
    storage_close(reader);
    storage_close(writer);
}

/* Breaks if `backup $(date -Iminutes)` stops working. */
static void a_colon_does_not_always_name_a_remote(void **state UNUSED)
{
    storage_close(must_open("db-2027-01-31_03:15", STORAGE_CREATE));
    storage_close(must_open("./disk:old", STORAGE_CREATE));
    storage_close(must_open("./disk:old/new", STORAGE_CREATE));
    assert_true(file_exists("db-2027-01-31_03:15"));
    assert_true(file_exists("disk:old/new"));
}

/* Breaks if a backup that was meant to leave the machine stays on it, also if
 * an earlier release has already made that directory. */
static void a_missing_remote_is_never_a_directory(void **state UNUSED)
{
    static const char *const names[] = {"vault:nightly", "nas-01:07", "vault:",
                                        "tres\xc3\xb6r:a", ":nightly"};
    const unsigned writes = STORAGE_CREATE;

    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        assert_null(storage_open(names[i], writes, &error));
        must_say(error.text, "remote");
        assert_int_equal(mkdir(names[i], 0700), 0);
        assert_null(storage_open(names[i], writes, &error));
        assert_null(storage_open(names[i], 0, &error));
        assert_int_equal(rmdir(names[i]), 0);
    }
}

/* Breaks if the machine's other users can use our remotes. */
static void rclone_needs_a_password_that_ps_does_not_show(void **state UNUSED)
{
    struct rclone_server server = need_rclone();
    const struct rclone_request request = {.path = "[disk:]/", .size = 1000};
    struct rclone_reply reply = {0};
    char text[1024];
    FILE *f;

    snprintf(text, sizeof text, "/proc/%d/cmdline", (int)server.pid);
    f = fopen(text, "r");
    assert_null(memmem(text, fread(text, 1, sizeof text, f), "rc-pass", 7));
    fclose(f);
    memcpy(server.credentials, "Y29hdGNoZWNrOg==", 17); /* an empty password */
    assert_true(rclone_exchange(&server, &request, &reply, &error));
    assert_int_equal(reply.code, 401);
    buf_release(&reply.bytes);
}

static void a_killed_rclone_is_replaced(void **state UNUSED)
{
    struct rclone_server server = need_rclone();
    struct storage *s = must_open("disk:again", STORAGE_CREATE);
    struct storage_transfer t;
    struct buf bytes = {0};

    kill(server.pid, SIGKILL);
    buf_u8(&bytes, 'x');
    storage_start_put(&t, s, "file", &bytes);
    assert_int_equal(storage_wait(&t), STORAGE_OK);
    /* The new one must outlive the thread that needed it. */
    server = need_rclone();
    must_read(s, "file", 0, 9, "x");
    assert_int_equal(need_rclone().pid, server.pid);
    storage_close(s);
}

/* Each group of statistics would cost rclone 1.73 a goroutine forever. */
static void all_calls_share_one_group_of_statistics(void **state UNUSED)
{
    const struct rclone_request request = {.path = "core/group-list",
                                           .json = RCLONE_NO_INPUT};
    struct rclone_server server = need_rclone();
    struct storage *s = must_open("disk:groups", STORAGE_CREATE);
    struct rclone_reply reply = {0};

    MUST(storage_put(s, "file", slice_str("x"), &error));
    assert_true(rclone_exchange(&server, &request, &reply, &error));
    buf_u8(&reply.bytes, 0);
    must_say((const char *)reply.bytes.data, RCLONE_GROUP);
    assert_null(strstr((const char *)reply.bytes.data, "job/"));
    buf_release(&reply.bytes);
    storage_close(s);
}

/* Retries would keep an agent with a read-only key busy, and this test too. */
static void a_failed_probe_is_not_retried(void **state UNUSED)
{
    struct storage_transfer t;
    struct storage *s;

    need_rclone();
    s = must_open("disk:probed", STORAGE_CREATE);
    s->timeout_ms = 3600000;
    storage_start_probe(&t, s, "file");
    assert_int_equal(storage_wait(&t), STORAGE_OK);
    storage_start_probe(&t, s, "file/below");
    assert_int_equal(storage_wait(&t), STORAGE_FAILED);
    storage_close(s);
}

/* Ends rclone, so that the next one gets this thread's current settings. */
static pid_t end_rclone(void)
{
    struct rclone_server server = need_rclone();

    rclone_kill(&server);
    while (!kill(server.pid, 0))
        usleep(1000);
    return server.pid;
}

static void a_dead_rclones_port_gets_no_request(void **state UNUSED)
{
    const struct rclone_request request = {.path = "rc/noop", .json = "{}"};
    pid_t dead = end_rclone();
    struct rclone_server server = need_rclone();
    struct rclone_reply reply = {0};

    assert_true(rclone_exchange(&server, &request, &reply, &error));
    server.pid = dead;
    assert_false(rclone_exchange(&server, &request, &reply, &error));
    buf_release(&reply.bytes);
}

static void a_name_with_a_time_needs_no_working_remote(void **state UNUSED)
{
    unsigned flags = STORAGE_CREATE;

    setenv("COATCHECK_STORAGE_TIMEOUT", "wrong", 1);
    assert_null(storage_open("s3:2027", flags, &error));
    storage_close(must_open("2027-01-01T03:15:00", flags));
    unsetenv("COATCHECK_STORAGE_TIMEOUT");
}

/* Must run last: later programs do not get the privileges of root. */
static void a_forbidden_folder_is_not_empty_or_missing(void **state UNUSED)
{
    struct storage_list list;
    struct storage *s;

    end_rclone();
    if (!geteuid() && prctl(PR_SET_SECUREBITS, SECBIT_NOROOT))
        skip();
    s = must_open("disk:", 0);
    assert_int_equal(mkdir("empty", 0700), 0);
    must_list(s, "empty", "");
    s->timeout_ms = 300;
    assert_int_equal(mkdir("closed", 0), 0);
    assert_int_equal(storage_list(s, "closed", &list, &error), STORAGE_FAILED);
    assert_int_equal(storage_delete_folder(s, "closed/no such file", &error),
                     STORAGE_FAILED);
    assert_int_equal(storage_list(s, "closed/a", &list, &error),
                     STORAGE_FAILED);
    assert_int_equal(rmdir("closed"), 0);
    storage_close(s);
}

/* Must run first: TSan does not support threads after a multithreaded fork. */
static void rclone_dies_with_its_parent(void **state UNUSED)
{
    struct rclone_server server;
    int status;
    pid_t parent;

    assert_int_equal(prctl(PR_SET_CHILD_SUBREAPER, 1), 0);
    parent = fork();
    if (!parent) {
        if (rclone_server(&server, 15000, &error) == STORAGE_OK)
            raise(SIGKILL);
        _exit(0);
    }
    assert_int_equal(waitpid(parent, &status, 0), parent);
    need_rclone();
    assert_true(WIFSIGNALED(status));
    assert_true(wait(&status) > 0);
    assert_int_equal(WTERMSIG(status), SIGKILL);
}

static int enter_scratch(void **state)
{
    setenv("RCLONE_CONFIG", "/dev/null", 1);
    setenv("RCLONE_CONFIG_DISK_TYPE", "local", 1);
    setenv("RCLONE_DRY_RUN", "true", 1); /* must not reach the child */
    return scratch_setup(state) || chdir(*state);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest given[] = {cmocka_unit_test_prestate(
        the_given_location_keeps_the_contract, argv[1])};
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rclone_dies_with_its_parent),
        cmocka_unit_test(a_directory_keeps_the_contract),
        cmocka_unit_test(a_remote_keeps_the_contract),
        cmocka_unit_test(only_writers_delete_old_leftovers),
        cmocka_unit_test(a_colon_does_not_always_name_a_remote),
        cmocka_unit_test(a_missing_remote_is_never_a_directory),
        cmocka_unit_test(rclone_needs_a_password_that_ps_does_not_show),
        cmocka_unit_test(all_calls_share_one_group_of_statistics),
        cmocka_unit_test(a_killed_rclone_is_replaced),
        cmocka_unit_test(a_failed_probe_is_not_retried),
        cmocka_unit_test(a_dead_rclones_port_gets_no_request),
        cmocka_unit_test(a_name_with_a_time_needs_no_working_remote),
        cmocka_unit_test(a_forbidden_folder_is_not_empty_or_missing),
    };

    if (argc > 1)
        return cmocka_run_group_tests(given, NULL, NULL);
    return cmocka_run_group_tests(tests, enter_scratch, scratch_teardown);
}
