/* test_cmd_dump.c - dumping keys, and loading them again. */
#include "tests/unit/test.h"

#include <jansson.h>
#include <signal.h>
#include <sys/inotify.h>
#include <sys/resource.h>

#include "client/cli/file/atomic_file.h"
#include "tests/unit/client/cli/run_cli.h"

static const char *e; /* the endpoints */

static char path[] = "test_cmd_dump.XXXXXX", dumped[64];

static void assert_file(const char *text)
{
    char got[512];
    FILE *f = fopen(path, "r");
    size_t n = fread(got, 1, sizeof got - 1, f);

    got[n] = 0;
    fclose(f);
    assert_string_equal(got, text);
}

/* Broken: a backup would not be one. */
TEST(what_is_dumped_can_be_loaded)
{
    struct nodes *t = nodes_start(3);
    struct run *r;

    e = t->f.endpoints;
    assert_true(mkstemp(path) >= 0);
    EXPECT(0, "3 written\n", "mset", "a", "1", "b", "2", "c", "3");
    r = RUN("-e", e, "dump", path);
    assert_int_equal(r->code, 0);
    assert_has(r->err, "3 keys in");
    free(r);
    assert_file("{\"key\":\"a\",\"value\":\"1\"}\n"
                "{\"key\":\"b\",\"value\":\"2\"}\n"
                "{\"key\":\"c\",\"value\":\"3\"}\n");
    EXPECT(0, "3 deleted\n", "del", "a", "b", "c");
    RUN_CODE(0, "-e", e, "load", path);
    EXPECT(0, "b\t2\n", "scan", "b");
    EXPECT(0, "{\"key\":\"b\",\"value\":\"2\"}\n", "dump", "--prefix", "b",
           "-");
    unlink(path);
    nodes_stop(t);
}

/* Broken: a dump that was interrupted would have lines twice, or gaps. */
TEST(a_dump_goes_on_where_it_ended)
{
    struct nodes *t = nodes_start(3);
    struct run *r;
    char cursor[256];
    FILE *f;

    e = t->f.endpoints;
    snprintf(dumped, sizeof dumped, "%s.dumped", path);
    EXPECT(0, "2 written\n", "mset", "a", "1", "b", "2");
    r = RUN("-e", e, "scan", "--limit", "1", "--show-cursor", "--per-key");
    assert_int_equal(sscanf(r->err, "cursor: %255s", cursor), 1);
    free(r);
    f = fopen(path, "w");
    fputs("{\"key\":\"a\",\"value\":\"1\"}\n{\"key\":\"half", f);
    fclose(f);
    f = fopen(dumped, "w");
    fprintf(f, "24 1 %s\n", cursor);
    fclose(f);
    r = RUN("-e", e, "dump", path, "--resume");
    assert_int_equal(r->code, 0);
    free(r);
    assert_file("{\"key\":\"a\",\"value\":\"1\"}\n"
                "{\"key\":\"b\",\"value\":\"2\"}\n");
    assert_int_not_equal(access(dumped, F_OK), 0);
    f = fopen(dumped, "w");
    fputs("9999 1 x\n", f);
    fclose(f);
    EXPECT(2, "", "dump", path, "--resume");
    unlink(dumped);
    unlink(path);
    EXPECT(2, "", "dump");
    EXPECT(2, "", "dump", "-", "--resume");
    EXPECT(2, "", "dump", "/no/such/folder/file");
    nodes_stop(t);
}

/* Of 64 bytes each, but for the first one: so the first byte that a buffer of
 * 4096 has no place for is an end of line. */
static size_t rows_of_64(char *to, size_t size, unsigned n)
{
    size_t used = 0;

    for (unsigned i = 0; i < n; i++)
        used += (size_t)snprintf(to + used, size - used,
                                 "{\"key\":\"k%02u\",\"value\":\"%0*u\"}\n", i,
                                 i ? 39 : 40, i);
    return used;
}

/* Broken: what a full disk has not taken is left out of the resumed dump. */
TEST(a_dump_goes_on_before_what_was_not_written)
{
    struct nodes *t = nodes_start(1);
    struct rlimit before, small;
    char rows[8192], got[8192] = "";
    size_t size = rows_of_64(rows, sizeof rows, 100);
    struct run *r;
    FILE *f;

    e = t->f.endpoints;
    r = run_cli_input(rows, size, false,
                      (const char *const[]){"-e", e, "load", "-", NULL});
    assert_int_equal(r->code, 0);
    free(r);
    signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    small = (struct rlimit){2048, before.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &small), 0);
    EXPECT(4, "", "dump", path);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    EXPECT(0, "", "dump", path, "--resume");
    f = fopen(path, "r");
    assert_int_equal(fread(got, 1, sizeof got - 1, f), size);
    fclose(f);
    assert_string_equal(got, rows);
    unlink(path);
    nodes_stop(t);
}

/* Broken: the only copy of what was dropped would be emptied. */
TEST(a_dump_of_nothing_leaves_the_file_alone)
{
    struct nodes *t = nodes_start(1);
    struct run *r;
    FILE *f = fopen(path, "w");

    fputs("kept", f);
    fclose(f);
    e = t->f.endpoints;
    r = RUN("-e", e, "dump", path);
    assert_int_equal(r->code, 1);
    assert_has(r->err, "is unchanged");
    free(r);
    assert_file("kept");
    unlink(path);
    EXPECT(0, "", "dump", path); /* a new one is made, and empty */
    assert_file("");
    unlink(path);
    nodes_stop(t);
}

/* Broken: a backup would be gone because the cluster is not there. */
TEST(a_dump_that_cannot_begin_leaves_the_file_alone)
{
    FILE *f = fopen(path, "w");

    fputs("kept", f);
    fclose(f);
    e = closed_port();
    EXPECT(3, "", "--timeout", "200", "dump", path);
    assert_file("kept");
    unlink(path);
}

/* Broken: a dump that is late for its turn would damage the next one's file, or
 * take away the place where that can go on. */
TEST(a_second_dump_to_a_file_is_refused)
{
    struct nodes *t = nodes_start(1);
    struct atomic_file first;
    char cursor[256];
    struct run *r;
    FILE *f;

    e = t->f.endpoints;
    EXPECT(0, "2 written\n", "mset", "a", "1", "b", "2");
    r = RUN("-e", e, "scan", "--limit", "1", "--show-cursor", "--per-key");
    assert_int_equal(sscanf(r->err, "cursor: %255s", cursor), 1);
    free(r);
    assert_true(atomic_file_new(&first, path));
    fputs("first", first.f);
    fflush(first.f);
    snprintf(dumped, sizeof dumped, "%s.dumped", path);
    f = fopen(dumped, "w");
    fprintf(f, "part 2 1 %s\n", cursor);
    fclose(f);
    for (unsigned resume = 0; resume < 2; resume++) {
        r = resume ? RUN("-e", e, "dump", path, "--resume")
                   : RUN("-e", e, "dump", path);
        assert_int_equal(r->code, 4);
        assert_has(r->err, "another dump is being written to");
        free(r);
    }
    assert_true(atomic_file_end(&first));
    assert_file("first");
    assert_int_equal(unlink(dumped), 0);
    unlink(path);
    nodes_stop(t);
}

static void write_file(const char *name, const char *text)
{
    FILE *f = fopen(name, "w");

    fputs(text, f);
    fclose(f);
}

struct meanwhile {
    struct nodes *t;
    int events; /* of FILE.dumped */
    char part[64];
};

/* When the position has been read another dump begins, and fails. Only then the
 * nodes answer. */
static void *dump_meanwhile(void *arg)
{
    struct meanwhile *m = arg;
    char event[256];

    if (read(m->events, event, sizeof event) <= 0)
        abort();
    write_file(m->part, "other keys\n");
    write_file(dumped, "part 11 1 other\n");
    fake_thread_start(&m->t->f);
    return NULL;
}

/* Broken: it goes on in the middle of another dump's lines, and ends well. */
TEST(a_position_that_is_outdated_is_not_used)
{
    struct meanwhile m = {nodes_start(1), inotify_init1(IN_CLOEXEC), ""};
    char cursor[256], position[300];
    pthread_t other;
    struct run *r;

    e = m.t->f.endpoints;
    EXPECT(0, "2 written\n", "mset", "a", "1", "b", "2");
    r = RUN("-e", e, "scan", "--limit", "1", "--show-cursor", "--per-key");
    assert_int_equal(sscanf(r->err, "cursor: %255s", cursor), 1);
    free(r);
    snprintf(m.part, sizeof m.part, "%s.part", path);
    snprintf(dumped, sizeof dumped, "%s.dumped", path);
    snprintf(position, sizeof position, "part 2 1 %s\n", cursor);
    write_file(m.part, "a\n");
    write_file(dumped, position);
    assert_true(inotify_add_watch(m.events, dumped, IN_CLOSE_NOWRITE) >= 0);
    fake_thread_pause(&m.t->f);
    assert_int_equal(pthread_create(&other, NULL, dump_meanwhile, &m), 0);
    r = RUN("-e", e, "--timeout=30000", "dump", path, "--resume");
    pthread_join(other, NULL);
    close(m.events);
    nodes_stop(m.t);
    assert_int_equal(r->code, 4);
    assert_has(r->err, "another dump has written to");
    free(r);
    assert_int_equal(rename(m.part, path), 0);
    assert_file("other keys\n");
    assert_int_equal(unlink(dumped), 0);
    unlink(path);
}

/* Broken: a log would be replaced by what was to be added to it. */
TEST(a_dump_to_an_open_stream_is_added_to_it)
{
    struct nodes *t = nodes_start(1);

    e = t->f.endpoints;
    RUN_CODE(0, "-e", e, "set", "k", "v");
    EXPECT_SCRIPT(0, "old\n{\"key\":\"k\",\"value\":\"v\"}\n",
                  "f=$(mktemp test_dump.XXXXXX); trap 'rm $f' EXIT; "
                  "echo old >$f; \"$0\" -e $1 dump /dev/stdout >>$f && "
                  "\"$0\" -e $1 dump --prefix none /dev/stdout >>$f && cat $f");
    nodes_stop(t);
}

/* Breaks if a pipeline takes the output of a failed dump for a whole one. */
TEST(a_failed_dump_makes_its_reader_fail)
{
    struct nodes *t = nodes_start(1);

    e = t->f.endpoints;
    EXPECT_SCRIPT(2, "", "\"$0\" -e $1 dump --backup /no/such/backup - | "
                         "\"$0\" -e $1 load -");
    nodes_stop(t);
}

/* Breaks if a resumed dump misreads the state that 0.5.0 has left. */
TEST(a_state_with_a_level_is_resumed)
{
    struct nodes *t = nodes_start(1);
    char cursor[256], part[64];
    struct run *r;
    FILE *f;

    e = t->f.endpoints;
    snprintf(dumped, sizeof dumped, "%s.dumped", path);
    snprintf(part, sizeof part, "%s.part", path);
    EXPECT(0, "2 written\n", "mset", "a", "1", "b", "2");
    r = RUN("-e", e, "scan", "--limit", "1", "--show-cursor", "--per-key");
    assert_int_equal(sscanf(r->err, "cursor: %255s", cursor), 1);
    free(r);
    f = fopen(part, "w");
    fputs("{\"key\":\"a\",\"value\":\"1\"}\n", f);
    fclose(f);
    f = fopen(dumped, "w");
    fprintf(f, "part 24 1 %s\nof  \nlevel 9\n", cursor);
    fclose(f);
    RUN_CODE(0, "-e", e, "dump", path, "--resume");
    assert_file("{\"key\":\"a\",\"value\":\"1\"}\n"
                "{\"key\":\"b\",\"value\":\"2\"}\n");
    unlink(path);
    nodes_stop(t);
}
