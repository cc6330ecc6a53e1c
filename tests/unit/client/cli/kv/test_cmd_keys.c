/* test_cmd_keys.c - set, get and del. */
#include "tests/unit/test.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <jansson.h>

#include "tests/unit/client/cli/run_cli.h"

static const char *e; /* the endpoints */

/* Broken: bytes would be added to a value or lost from it. */
TEST(raw_is_exactly_the_value)
{
    static const char bytes[] = "a\nb\xff\xfe\n";
    struct nodes *t = nodes_start(3);
    struct run *r;

    e = t->f.endpoints;
    r = run_cli_input(bytes, sizeof bytes - 1, false,
                      (const char *const[]){"-e", e, "set", "k", "-", NULL});
    assert_int_equal(r->code, 0);
    assert_string_equal(r->out, "ok\n");
    free(r);
    r = RUN("-e", e, "-o", "raw", "get", "k");
    assert_int_equal(r->code, 0);
    assert_int_equal(r->out_size, sizeof bytes - 1);
    assert_memory_equal(r->out, bytes, sizeof bytes - 1);
    free(r);
    RUN_CODE(0, "-e", e, "set", "empty", "");
    r = RUN("-e", e, "-o", "raw", "get", "empty");
    assert_int_equal(r->code, 0);
    assert_int_equal(r->out_size, 0);
    free(r);
    nodes_stop(t);
}

/* Breaks if a stored value can erase or redraw what a terminal shows. */
TEST(no_stored_control_character_reaches_a_terminal)
{
    static const char *const values[] = {"a\x1b[2K\r\x7f\xc2\x9b\a\tb\nc",
                                         "a\x9b\x1b", "[\"\xc2\x9b\x7f\"]"};
    static const char *const ways[][5] = {
        {"get", "k"}, {"mget", "k"}, {"scan"}, {"dump", "-"},
        {"txn", "then get k"}, {"get", "k", "-o", "json"},
        {"set", "k", "v", "--previous"}, {"del", "k", "--previous"}};
    struct nodes *t = nodes_start(1);

    e = t->f.endpoints;
    for (unsigned v = 0; v < ARRAY_LEN(values); v++) {
        for (unsigned i = 0; i < ARRAY_LEN(ways); i++) {
            const char *const *w = ways[i];
            struct run *r;
            RUN_CODE(0, "-e", e, "set", "k", values[v]);
            EXPECT(0, values[v], "get", "k");
            r = run_cli_input(NULL, 0, true, (const char *const[]){
                "-e", e, w[0], w[1], w[2], w[3], NULL});
            assert_int_equal(r->code, 0);
            assert_true(r->out[0]);
            assert_null(strpbrk(r->out, "\x1b\x7f\x9b\a"));
            if (!v && !i)
                assert_string_equal(
                    r->out, "a\\x1b[2K\\r\\x7f\\xc2\\x9b\\x07\tb\r\nc\r\n");
            free(r);
        }
    }
    nodes_stop(t);
}

/* Breaks if an option that seems to narrow a command is dropped in silence. */
TEST(an_option_without_effect_is_refused)
{
    static const char *const ways[][5] = {
        {"-k", "carts", "user", "add", "bob"}, {"value-limit", "-k", "carts"},
        {"-k", "carts", "slow"}, {"del", "a", "--tag", "{b}"},
        {"expire", "k", "5s", "--ttl", "9h"}, {"bench", "--seed", "x"},
        {"dump", "vault:keys.jsonl"}};

    e = closed_port();
    for (unsigned i = 0; i < ARRAY_LEN(ways); i++) {
        const char *const *w = ways[i];
        RUN_CODE(2, "-e", e, w[0], w[1], w[2], w[3], w[4]);
    }
}

/* Broken: the prompt would stand behind the value; or a pipe would get a byte
 * that is not in it. */
TEST(only_a_terminal_gets_an_end_of_line)
{
    struct nodes *t = nodes_start(1);
    struct run *r;

    e = t->f.endpoints;
    RUN_CODE(0, "-e", e, "set", "k", "v");
    r = run_cli_input(NULL, 0, true,
                      (const char *const[]){"-e", e, "get", "k", NULL});
    assert_string_equal(r->out, "v\r\n"); /* as terminals make it */
    free(r);
    r = RUN("-e", e, "get", "k");
    assert_string_equal(r->out, "v");
    free(r);
    r = run_cli_input(NULL, 0, true,
                      (const char *const[]){"-e", e, "-o", "raw", "get", "k",
                                            NULL});
    assert_string_equal(r->out, "v");
    free(r);
    nodes_stop(t);
}

/* Broken: a script would read other fields than are documented. */
TEST(json_has_key_status_version_and_value)
{
    struct nodes *t = nodes_start(1);
    struct run *r;
    json_t *j;

    e = t->f.endpoints;
    r = RUN("-e", e, "-o", "json", "set", "k", "v");
    j = json_loads(r->out, 0, NULL);
    assert_string_equal(json_string_value(json_object_get(j, "key")), "k");
    assert_string_equal(json_string_value(json_object_get(j, "status")), "OK");
    assert_string_equal(json_string_value(json_object_get(j, "version")), "1");
    json_decref(j);
    free(r);
    r = RUN("-e", e, "-o", "json", "get", "-s", "k");
    j = json_loads(r->out, 0, NULL);
    assert_string_equal(json_string_value(json_object_get(j, "value")), "v");
    json_decref(j);
    free(r);
    r = RUN("-e", e, "-o", "json", "del", "k", "missing");
    assert_int_equal(r->code, 1);
    assert_string_equal(r->out, /* a line each, as of mget and mset */
                        "{\"key\":\"k\",\"status\":\"OK\",\"version\":\"2\"}\n"
                        "{\"key\":\"missing\",\"status\":\"NOT_FOUND\"}\n");
    free(r);
    nodes_stop(t);
}

/* Broken: who wants a value and its deadline would have to ask twice, of what
 * may have changed between. */
TEST(json_tells_when_a_value_expires)
{
    struct nodes *t = nodes_start(1);
    struct run *r;

    e = t->f.endpoints;
    RUN_CODE(0, "-e", e, "set", "k", "v", "--ttl", "90s");
    r = RUN("-e", e, "-o", "json", "get", "k");
    assert_has(r->out, "\"value\": \"v\"");
    assert_has(r->out, "\"ttl_ms\": 90000");
    assert_has(r->out, "\"deadline_ms\": \"");
    free(r);
    RUN_CODE(0, "-e", e, "set", "k", "v");
    r = RUN("-e", e, "-o", "json", "get", "k");
    assert_null(strstr(r->out, "_ms"));
    free(r);
    nodes_stop(t);
}

/* Broken: what is not there would look like a failure, or the other way. */
TEST(missing_keys_exit_with_1)
{
    struct nodes *t = nodes_start(3);
    struct run *r;

    e = t->f.endpoints;
    RUN_CODE(1, "-e", e, "get", "k");
    RUN_CODE(0, "-e", e, "set", "a", "1");
    RUN_CODE(0, "-e", e, "set", "b", "1");
    r = RUN("-e", e, "del", "a", "missing", "b");
    assert_int_equal(r->code, 1);
    assert_string_equal(r->out, "2 deleted\n");
    assert_has(r->err, "del missing: not found");
    assert_one_line(r->err);
    free(r);
    RUN_CODE(1, "-e", e, "get", "b");
    RUN_CODE(2, "-e", e, "get", "");
    nodes_stop(t);
}

/* Broken: a file would hold something else than the value. */
TEST(a_value_can_go_into_a_file)
{
    struct nodes *t = nodes_start(1);
    char path[] = "test_get_file.XXXXXX", got[16] = "";
    int fd = mkstemp(path);

    e = t->f.endpoints;
    assert_true(fd >= 0);
    RUN_CODE(0, "-e", e, "set", "k", "to file");
    RUN_CODE(0, "-e", e, "get", "k", "--file", path);
    close(fd);
    fd = open(path, O_RDONLY);
    assert_int_equal(read(fd, got, sizeof got), 7);
    assert_string_equal(got, "to file");
    close(fd);
    unlink(path);
    RUN_CODE(4, "-e", e, "get", "k", "--file", "/no/such/folder/file");
    nodes_stop(t);
}

/* Broken: `--file /dev/null` would put a plain file in the device's place, and
 * a file behind a link would stay as it was. */
TEST(only_files_are_replaced_and_keep_what_they_are)
{
    struct nodes *t = nodes_start(1);
    char folder[] = "test_get_file.XXXXXX", fifo[64], file[64], link[64],
         got[16] = "";
    struct stat st;
    int fd;

    e = t->f.endpoints;
    assert_non_null(mkdtemp(folder));
    snprintf(fifo, sizeof fifo, "%s/fifo", folder);
    snprintf(file, sizeof file, "%s/file", folder);
    snprintf(link, sizeof link, "%s/link", folder);
    assert_int_equal(mkfifo(fifo, 0600), 0);
    assert_int_equal(symlink("file", link), 0);
    fd = open(file, O_WRONLY | O_CREAT, 0640);
    assert_int_equal(fchmod(fd, 0640), 0);
    close(fd);
    RUN_CODE(0, "-e", e, "set", "k", "value");
    fd = open(fifo, O_RDWR);
    RUN_CODE(0, "-e", e, "get", "k", "--file", fifo);
    assert_int_equal(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
    assert_int_equal(read(fd, got, sizeof got), 5);
    assert_string_equal(got, "value");
    close(fd);
    RUN_CODE(0, "-e", e, "get", "k", "--file", link);
    assert_int_equal(lstat(link, &st), 0);
    assert_true(S_ISLNK(st.st_mode));
    assert_int_equal(lstat(file, &st), 0);
    assert_int_equal(st.st_size, 5);
    assert_int_equal(st.st_mode & 0777, 0640);
    assert_int_equal(unlink(fifo), 0);
    assert_int_equal(unlink(link), 0);
    assert_int_equal(unlink(file), 0);
    assert_int_equal(rmdir(folder), 0);
    nodes_stop(t);
}

/* Broken: files would be cut, or a missing one stored as nothing. */
TEST(a_value_can_come_from_a_file)
{
    struct nodes *t = nodes_start(1);
    char path[] = "test_cmd_keys.XXXXXX";
    int fd = mkstemp(path);
    struct run *r;

    e = t->f.endpoints;
    assert_true(fd >= 0);
    assert_int_equal(write(fd, "from\nfile", 9), 9);
    close(fd);
    RUN_CODE(0, "-e", e, "set", "k", "--file", path);
    assert_int_equal(unlink(path), 0);
    r = RUN("-e", e, "-o", "raw", "get", "k");
    assert_string_equal(r->out, "from\nfile");
    free(r);
    r = RUN("-e", e, "set", "k", "--file", path);
    assert_int_equal(r->code, 2);
    assert_has(r->err, path);
    free(r);
    RUN_CODE(2, "-e", e, "set", "k", "v", "--file", path);
    nodes_stop(t);
}

/* Broken: a write of unknown fate would look like one that failed. */
TEST(an_unknown_outcome_exits_with_5)
{
    struct nodes *t = nodes_prepare(1);
    struct run *r;

    t->f.nodes[0].mode = FAKE_DROP;
    fake_thread_start(&t->f);
    e = t->f.endpoints;
    r = RUN("-e", e, "set", "k", "v");
    assert_int_equal(r->code, 5);
    assert_one_line(r->err);
    assert_has(r->err, "may have been executed, or may still be");
    free(r);
    nodes_stop(t);
}

/* Breaks if a command that has deleted a key says that nothing was done. */
TEST(a_partial_delete_is_not_denied)
{
    struct nodes *t = nodes_prepare(1);
    struct run *r;

    fake_put(&t->f, "a", "v");
    fake_put(&t->f, "b", "v");
    t->f.nodes[0].mode = FAKE_REFUSE;
    t->f.nodes[0].refusal = STATUS_DISK_FULL;
    t->f.nodes[0].refusals = 1;
    fake_thread_start(&t->f);
    r = RUN("-e", t->f.endpoints, "del", "--per-key", "a", "b");
    assert_has(r->out, "1 deleted");
    assert_has(r->err, "; delete keys or add disk space");
    free(r);
    nodes_stop(t);
}

/* Broken: a refusal would look like an absence. */
TEST(a_refusal_exits_with_4_and_an_absence_with_3)
{
    struct nodes *t = nodes_prepare(1);
    static char gone[300];

    t->f.nodes[0].mode = FAKE_REFUSE;
    t->f.nodes[0].refusal = STATUS_DISK_FULL;
    t->f.nodes[0].refusals = 1;
    fake_thread_start(&t->f);
    snprintf(gone, sizeof gone, "%.290s", t->f.endpoints);
    RUN_CODE(4, "-e", gone, "set", "k", "v");
    nodes_stop(t);
    RUN_CODE(3, "-e", gone, "--timeout", "100", "set", "k", "v");
}

/* Broken: somebody's app.conf.new would be lost, or two gets write into one
 * file. */
TEST(no_other_file_is_touched)
{
    struct nodes *t = nodes_start(1);

    e = t->f.endpoints;
    RUN_CODE(0, "-e", e, "set", "k", "value");
    EXPECT_SCRIPT(0, "a\na.new\nvaluemine\n640\n",
                  "cd $(mktemp -d test_get.XXXXXX); echo mine >a.new; "
                  "umask 027; for i in 1 2 3 4; do "
                  "\"$0\" -e $1 get k -f a || echo failed & done; wait; "
                  "ls -A; cat a a.new; stat -c %a a; rm -r \"$PWD\"");
    nodes_stop(t);
}

/* Broken: a log would be replaced by what was to be added to it. */
TEST(an_open_stream_is_written_where_it_stands)
{
    struct nodes *t = nodes_start(1);

    e = t->f.endpoints;
    RUN_CODE(0, "-e", e, "set", "k", "v");
    EXPECT_SCRIPT(0, "old\nvv<v>",
                  "f=$(mktemp test_get.XXXXXX); echo old >$f; "
                  "\"$0\" -e $1 get k -f /dev/stdout >>$f; "
                  "\"$0\" -e $1 get k -f /dev/fd/7 7>>$f; cat $f; rm $f; "
                  "printf '<'; \"$0\" -e $1 get k -f /dev/stdout; printf '>'");
    nodes_stop(t);
}
