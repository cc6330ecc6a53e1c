/* test_cmd_load.c - loading JSON lines, stopping at a bad one, going on. */
#include "tests/unit/test.h"

#include <jansson.h>

#include "tests/unit/client/cli/run_cli.h"

static const char *e; /* the endpoints */

static char path[] = "test_cmd_load.XXXXXX", loaded[64];

static void file_write(const char *text)
{
    FILE *f = fopen(path, "w");

    assert_non_null(f);
    fputs(text, f);
    fclose(f);
}

/* Broken: an import would lose keys, or end without saying that it did not
 * finish. */
TEST(a_load_goes_on_where_it_stopped)
{
    static const char good[] = "{\"key\":\"a\",\"value\":\"1\"}\n"
                               "{\"key\":\"b\",\"value\":\"2\","
                               "\"ttl_ms\":900}\n";
    static char text[512];
    struct nodes *t = nodes_start(3);
    struct run *r;

    e = t->f.endpoints;
    assert_true(mkstemp(path) >= 0);
    snprintf(loaded, sizeof loaded, "%s.loaded", path);
    snprintf(text, sizeof text, "%snonsense\n", good);
    file_write(text);
    r = RUN("-e", e, "load", path);
    assert_int_equal(r->code, 2);
    assert_has(r->err, "line 3");
    assert_has(r->err, "2 keys in");
    free(r);
    assert_int_equal(access(loaded, F_OK), 0);
    EXPECT(0, "900\n", "ttl", "b");
    snprintf(text, sizeof text, "%s{\"key\":\"c\",\"value\":\"3\"}\n", good);
    file_write(text);
    RUN_CODE(0, "-e", e, "del", "a"); /* shows that it is not loaded again */
    r = RUN("-e", e, "load", path, "--resume");
    assert_int_equal(r->code, 0);
    free(r);
    EXPECT(1, "b\t2\nc\t3\n", "mget", "a", "b", "c");
    assert_int_not_equal(access(loaded, F_OK), 0);
    file_write("");
    FILE *f = fopen(loaded, "w");
    fputs("9 999 999\n", f);
    fclose(f);
    r = RUN("-e", e, "load", path, "--resume");
    assert_int_equal(r->code, 2);
    assert_has(r->err, "does not match");
    free(r);
    unlink(loaded);
    unlink(path);
    nodes_stop(t);
}

TEST(many_lines_come_from_standard_input)
{
    static char text[400000];
    struct nodes *t = nodes_start(3);
    struct run *r;
    size_t n = 0;

    e = t->f.endpoints;
    for (unsigned i = 0; i < 4000; i++)
        n += (size_t)snprintf(text + n, sizeof text - n,
                              "{\"key\":\"k%u\",\"value\":\"v%u\"}\n", i, i);
    r = run_cli_input(text, n, false,
                      (const char *const[]){"-e", e, "load", "--window", "64",
                                            "-", NULL});
    assert_int_equal(r->code, 0);
    assert_has(r->err, "4000 keys in");
    free(r);
    EXPECT(0, "k0\tv0\nk3999\tv3999\n", "mget", "k0", "k3999");
    nodes_stop(t);
}

static struct run *load(const char *text, const char *option,
                        const char *argument)
{
    return run_cli_input(text, strlen(text), false,
                         (const char *const[]){"-e", e, "load", "-", option,
                                               argument, NULL});
}

/* Broken: a table would have to be rewritten by hand, or its rows be lost in
 * silence. */
TEST(tables_are_loaded_by_the_names_of_their_fields)
{
    static const char table[] = "\xef\xbb\xbf" "id;name;city\r\n"
                                "7;Ann;Wien\r\n8;Bob;Graz\r\n";
    struct nodes *t = nodes_start(3);
    struct run *r;

    e = t->f.endpoints;
    r = load(table, "--key=id", "--value=name");
    assert_int_equal(r->code, 0);
    assert_has(r->err, "field \"city\"");
    assert_null(strstr(strstr(r->err, "city") + 1, "city")); /* once */
    free(r);
    EXPECT(0, "7\tAnn\n8\tBob\n", "mget", "7", "8");
    r = load(table, "--key", "id");
    assert_int_equal(r->code, 0);
    free(r);
    EXPECT(0, "{\"id\":\"7\",\"name\":\"Ann\",\"city\":\"Wien\"}",
           "-o", "raw", "get", "7");
    r = load(table, NULL, NULL);
    assert_int_equal(r->code, 2);
    assert_has(r->err, "line 2: there is no field \"key\"; use "
               "--key FIELD");
    free(r);
    nodes_stop(t);
}

static void must_refuse(const char *text, const char *why)
{
    for (unsigned piped = 0; piped < 2; piped++) {
        struct run *r;
        file_write(text);
        r = piped ? load(text, NULL, NULL) : RUN("-e", e, "load", path);
        assert_int_equal(r->code, 2);
        assert_has(r->err, why);
        assert_has(r->err, "nothing was written");
        free(r);
        EXPECT(0, "", "scan");
    }
    unlink(path);
}

#define ETCD "{\"header\":{\"cluster_id\":14841639068965178418,\"revision\":3}"
#define KV "\"create_revision\":2,\"mod_revision\":2,\"version\":1"

/* Breaks if settings arrive in base64, or must be converted by hand. */
TEST(the_exports_of_other_stores_are_decoded)
{
    static const char *const files[] = {
        "[\n\t{\"key\": \"a\", \"flags\": 0, \"value\": \"MjA=\"},\n"
        "\t{\"key\": \"b\", \"flags\": 0, \"value\": \"\"}\n]\n",
        "[{\"value\":\"MjA=\",\"flags\":null,\"key\":\"a\"},"
        "{\"value\":\"\",\"flags\":\"0\",\"key\":\"b\"}]",
        "[{\"LockIndex\":0,\"Key\":\"a\",\"Flags\":0,\"Value\":\"MjA=\"},"
        "{\"LockIndex\":0,\"Key\":\"b\",\"Flags\":0,\"Value\":null}]",
        ETCD ",\"kvs\":[{\"key\":\"YQ==\"," KV ",\"value\":\"MjA=\"},"
             "{\"key\":\"Yg==\"," KV "}],\"count\":2}\n",
        "\xef\xbb\xbf{\r\n  \"a\" : 20,\r\n  \"\\u0062\": \"\"\r\n}\r\n",
        "{\"a\":{\"type\":\"string\",\"value\":\"20\"},\"b\":\"\"}"};
    struct nodes *t = nodes_start(1);

    e = t->f.endpoints;
    for (unsigned i = 0; i < 2 * ARRAY_LEN(files); i++) {
        struct run *r;
        file_write(files[i / 2]);
        r = i % 2 ? load(files[i / 2], NULL, NULL) : RUN("-e", e, "load", path);
        assert_int_equal(r->code, 0);
        free(r);
        EXPECT(0, "a\t20\nb\t\n", "scan");
        EXPECT(0, "2 deleted\n", "del", "a", "b");
    }
    /* These objects are the user's own, and are stored whole. */
    free(load("{\"a\":{\"type\":\"text\",\"value\":1},"
              "\"b\":{\"type\":\"set\",\"value\":1,\"n\":2}}", NULL, NULL));
    EXPECT(0, "a\t{\"type\":\"text\",\"value\":1}\n"
              "b\t{\"type\":\"set\",\"value\":1,\"n\":2}\n", "scan");
    EXPECT(0, "2 deleted\n", "del", "a", "b");
    must_refuse(ETCD ",\"kvs\":[{\"key\":\"YQ==\"," KV "}]}", "--keys-only");
    must_refuse(ETCD ",\"count\":2}", "--count-only");
    must_refuse(ETCD ",\"kvs\":[],\"more\":true}", "--limit");
    must_refuse("{\"a\":1,\n\"b\":null}", "line 2");
    must_refuse("{\"a\":1,\"rows\":[{\"key\":1,\"value\":2}]}", "\"rows\"");
    must_refuse("{\"a\":{\"type\":\"hash\",\"value\":{}}}", "\"type\"");
    must_refuse("[{\"key\":\"a\",\"flags\":0,\"value\":\"MjA=\"},"
                "{\"key\":\"b\",\"flags\":0,\"value\":\"no!\"}]", "base64");
    nodes_stop(t);
}

/* Breaks if a row loses its meaning, or a refusal leaves half of a file. */
TEST(a_field_that_changes_a_row_is_refused_before_any_write)
{
    static const char *const fields[][2] = {
        {"type", "\"hash\""}, {"encoding", "\"base64\""}, {"ttl", "60"},
        {"flags", "42"}, {"lease", "7587"}, {"db", "3"}, {"field", "\"name\""},
        {"compressed", "true"}, {"Session", "\"adf4\""}};
    struct nodes *t = nodes_start(1);
    char text[200], advice[40];

    e = t->f.endpoints;
    for (unsigned i = 0; i < ARRAY_LEN(fields); i++) {
        struct run *r;
        snprintf(text, sizeof text, "[{\"key\":\"a\",\"value\":1,\"db\":0},"
                 "{\"key\":\"b\",\"value\":2,\"%s\":%s}]", fields[i][0],
                 fields[i][1]);
        snprintf(advice, sizeof advice, "--ignore %s;", fields[i][0]);
        must_refuse(text, advice);
        r = load(text, "--ignore", fields[i][0]);
        assert_int_equal(r->code, 0);
        free(r);
        EXPECT(0, "2 deleted\n", "del", "a", "b");
    }
    nodes_stop(t);
}

/* Broken: keys would vanish, and load say that it wrote them. */
TEST(a_deadline_that_is_over_removes_nothing)
{
    struct nodes *t = nodes_start(3);
    struct run *r;

    e = t->f.endpoints;
    RUN_CODE(0, "-e", e, "set", "k", "here");
    r = load("{\"key\":\"k\",\"value\":\"v\",\"deadline_ms\":1700000000}",
             NULL, NULL);
    assert_int_equal(r->code, 2);
    assert_has(r->err, "line 1: deadline_ms is a time in 1970: it must be in "
                       "milliseconds");
    free(r);
    r = load("{\"key\":\"k\",\"value\":\"v\",\"deadline_ms\":1700000000000}\n"
             "{\"key\":\"l\",\"value\":\"w\"}", NULL, NULL);
    assert_int_equal(r->code, 0);
    assert_has(r->err, "1 keys had expired and were not written");
    free(r);
    EXPECT(0, "k\there\nl\tw\n", "mget", "k", "l");
    r = load("{\"key\":\"k\",\"value\":\"v\",\"deadline_ms\":1700000000000}",
             "--past", NULL);
    assert_int_equal(r->code, 0);
    free(r);
    EXPECT(0, "k\tv\n", "mget", "k"); /* these nodes remove nothing */
    nodes_stop(t);
}

TEST(what_cannot_be_loaded_is_named)
{
    struct run *r;

    e = closed_port();
    r = RUN("-e", e, "load", "/no/such/file");
    assert_int_equal(r->code, 2);
    assert_has(r->err, "/no/such/file");
    free(r);
    EXPECT(2, "", "load");
    EXPECT(2, "", "load", "-", "--resume");
    EXPECT(2, "", "load", "x", "--window", "0");
}

/* Broken: a refused write whose time ran out while load waited for its input
 * would end before the loop polls, and the poll never. The rows that are over
 * let the loop turn, and ask nothing. */
TEST(a_write_that_runs_out_of_time_ends_the_load)
{
    struct nodes *t = nodes_prepare(1);
    struct run *r;

    t->f.nodes[0].mode = FAKE_REFUSE;
    t->f.nodes[0].refusal = STATUS_BUSY;
    t->f.nodes[0].refusals = UINT32_MAX;
    fake_thread_start(&t->f);
    r = run_script(t->f.endpoints,
                   "(echo key,value,deadline_ms; echo a,1,; "
                   "yes b,2,1700000000000 | head -n 60000; sleep 1.2) | timeout"
                   " 30 \"$0\" -e $1 --timeout 1000 load --window 65536 -");
    assert_in_range(r->code, 3, 5);
    assert_has(r->err, "load: line 2");
    free(r);
    nodes_stop(t);
}

static void assert_misfit(struct run *r, const char *why)
{
    assert_int_equal(r->code, 2);
    assert_has(r->err, "does not match");
    assert_has(r->err, why);
    free(r);
}

/* Broken: rows would be left out that were never written there, and load say
 * that all is well. */
TEST(a_load_goes_on_only_with_the_same_rows_and_place)
{
    static const char *const files[][3] = {
        {"{\"key\":\"a\",\"value\":1}\nnonsense, and much more of it\n",
         "{\"key\":\"x\",\"value\":1}\n{\"key\":\"b\",\"value\":222222222222}",
         "{\"key\":\"a\",\"value\":1}\r\n{\"key\":\"b\",\"value\":2}\r\n"},
        {"key,value\na,1\nb,2,too much\n", "value,key\na,1\nb,222222222222\n",
         "key,value\r\na,1\r\nb,2\r\n"}};
    struct nodes *t = nodes_start(1), *other = nodes_prepare(1);

    e = t->f.endpoints;
    other->f.map->cluster[0] ^= 1;
    fake_thread_start(&other->f);
    for (unsigned i = 0; i < ARRAY_LEN(files); i++) {
        file_write(files[i][0]);
        EXPECT(2, "", "load", path);
        file_write(files[i][1]);
        assert_misfit(RUN("-e", e, "load", path, "--resume"), "different rows");
        file_write(files[i][2]); /* corrected, and shorter than it was */
        assert_misfit(RUN("-e", e, "load", path, "--resume", "--key=value"),
                      "different rows");
        assert_misfit(RUN("-e", e, "-k", "carts", "load", path, "--resume"),
                      "keyspace");
        assert_misfit(RUN("-e", other->f.endpoints, "load", path, "--resume"),
                      "cluster");
        RUN_CODE(3, "-e", closed_port(), "load", path, "--resume");
        EXPECT(0, "ok\n", "set", "a", "stays");
        EXPECT(0, "", "load", path, "--resume");
        EXPECT(0, "a\tstays\nb\t2\n", "mget", "a", "b");
        RUN_CODE(0, "-e", e, "del", "b");
    }
    unlink(path);
    nodes_stop(other);
    nodes_stop(t);
}

/* Broken: a load could not go on after an upgrade, or a second time, or after
 * one that went to the wrong address. */
TEST(what_an_earlier_release_remembered_holds)
{
    struct nodes *t = nodes_start(1);
    FILE *f = fopen(loaded, "w");

    e = t->f.endpoints;
    fputs("1 20 20\n", f);
    fclose(f);
    file_write("key,value\na,1\nb,2\nc,3,4\n");
    EXPECT(2, "", "load", path, "--resume");
    file_write("key,value\na,1\nb,2\nc,333\n");
    EXPECT(0, "", "load", path, "--resume");
    EXPECT(1, "b\t2\nc\t333\n", "mget", "a", "b", "c");
    RUN_CODE(3, "-e", closed_port(), "-k", "wrong", "load", path);
    EXPECT(0, "", "load", path, "--resume");
    EXPECT(0, "1", "get", "a");
    unlink(path);
    nodes_stop(t);
}

/* Breaks if a write that a later one has overtaken stops the other keys. */
TEST(a_load_keeps_going_after_an_overtaken_write)
{
    struct nodes *t = nodes_start(1);
    struct run *r;

    e = t->f.endpoints;
    fake_thread_pause(&t->f);
    t->f.nodes[0].mode = FAKE_REFUSE;
    t->f.nodes[0].refusal = STATUS_BUSY;
    t->f.nodes[0].refusals = 1;
    fake_thread_start(&t->f);
    file_write("key,value\na,1\na,2\nb,3\n");
    r = RUN("-e", e, "load", path, "--window=2", "--keep-going");
    assert_int_equal(r->code, 4);
    assert_has(r->err, "a later write");
    free(r);
    EXPECT(0, "a\t2\nb\t3\n", "mget", "a", "b");
    unlink(loaded);
    unlink(path);
    nodes_stop(t);
}

/* Breaks if a dump of a later release is loaded in part. */
TEST(the_level_of_a_dump_is_checked_first)
{
    struct nodes *t = nodes_start(1);
    char text[512];
    struct run *r;

    e = t->f.endpoints;
    snprintf(text, sizeof text,
             "{\"feature_level\":%d,\"key\":\"coatcheck:feature-level\","
             "\"type\":\"newer\",\"deadline_ms\":\"100000000000\","
             "\"elements\":[[\"1\",\"\"]]}\n{\"key\":\"a\",\"value\":\"1\"}\n",
             FEATURE_LEVEL + 1);
    file_write(text);
    r = RUN("-e", e, "load", path);
    assert_int_equal(r->code, 4);
    assert_has(r->err, "use a newer coatcheck");
    free(r);
    RUN_CODE(1, "-e", e, "get", "a");
    snprintf(loaded, sizeof loaded, "%s.loaded", path);
    unlink(loaded);
    unlink(path);
    nodes_stop(t);
}
