/* test_collection_rows.c - dumping collections as rows and loading them
 * again. */
#include "tests/unit/test.h"

#include <stdlib.h>

#include "client/cli/dump/collection_rows.h"
#include "tests/unit/node/machine/calls/caller.h"

/* Each lookup advances `version` by `changes`. */
static uint64_t version, changes;

/* A NULL-terminated list of commands from a concurrent client. One runs before
 * each request of a dump; "" skips a request. It replaces the key, unless it
 * begins with "+". */
static const char *const *meanwhile;

static void others_write(struct caller *c)
{
    if (!meanwhile || !*meanwhile)
        return;
    if (**meanwhile) {
        if (**meanwhile != '+')
            caller_says(c, "del k");
        caller_says(c, "%s", *meanwhile + (**meanwhile == '+'));
        version++;
    }
    meanwhile++;
}

static enum coat_status run(void *arg, const struct coat_bytes *words, size_t n,
                            struct coat_answer **answer)
{
    struct slice *list = xcalloc(n, sizeof *list);
    struct call_words w = {.words = list, .n = (uint32_t)n};
    struct caller *c = arg;
    enum status st;

    for (size_t i = 0; i < n; i++)
        list[i] = slice_of(words[i].data, words[i].size);
    w.kind = call_kind_named(list[0]);
    others_write(c);
    buf_clear(&c->answer);
    st = scratch_host_run(c->scratch, &w, 0, c->clock_ms, &c->answer);
    /* A command may fail with NOT_MET only if the caller takes the reply, which
     * then holds the error. */
    if (st != STATUS_NOT_MET || !answer)
        assert_int_equal(st, STATUS_OK);
    if (answer)
        *answer = coat_answer_of(COAT_BYTES(c->answer.data, c->answer.size));
    free(list);
    return COAT_OK;
}

/* Fake key lookup. A string has the value "v", and every type except a stream
 * has the deadline 7. */
static enum coat_status look(void *arg, struct slice key UNUSED, bool value,
                             const struct coat_reply **out)
{
    static const char *const names[] = {"+string",    "+hash",     "+set",
                                        "+zset",      "+list",     "+stream",
                                        "+ReJSON-RL", "+MBbloom--"};
    static struct coat_reply reply;
    static uint8_t type;
    const char *name;

    others_write(arg);
    name = caller_says(arg, "type k");
    for (type = 0; type < ARRAY_LEN(names) && strcmp(name, names[type]) != 0;)
        type++;
    reply = (struct coat_reply){
        .version = 1 + (version += changes), .deadline = type == 5 ? 0 : 7,
        .value = value ? COAT_STR("v") : COAT_BYTES(&type, type != 0)};
    *out = &reply;
    return type == ARRAY_LEN(names) ? COAT_NOT_FOUND
           : value && type          ? COAT_WRONG_TYPE
                                    : COAT_OK;
}

/* Returns the rows of the key "k". The caller frees them. */
static char *dump(struct caller *c, const char *type, enum coat_status status)
{
    const struct collection_dump d = {
        .type = type, .key = slice_str("k"), .may_change = true,
        .version = 1 + version, .run = run, .arg = c, .look = look};
    char *text;
    size_t size;
    FILE *f = open_memstream(&text, &size);
    enum coat_status rv = collection_rows_write(&d, f);

    meanwhile = NULL;
    fclose(f);
    assert_int_equal(rv, status);
    return text;
}

/* Loads `lines`. Returns an error message, or NULL on success. */
static const char *load(struct caller *c, const char *lines)
{
    static struct collection_load l; /* it may hold the message */
    const struct record r = {0};
    struct fields f = {0};
    const char *why = NULL;

    l = (struct collection_load){0};
    for (const char *end; !why && (end = strchr(lines, '\n'));
         lines = end + 1) {
        assert_null(fields_of_object(&f, slice_of(lines,
                                                  (size_t)(end - lines))));
        assert_true(collection_row_is(&f));
        why = collection_row_read(&l, &f, slice_str("k"));
        if (!why)
            assert_int_equal(collection_row_run(&l, &r, run, NULL, c),
                             COAT_OK);
    }
    fields_release(&f);
    collection_load_release(&l);
    return why;
}

static void is_row(struct caller *c, const char *type, const char *elements)
{
    char *text = dump(c, type, COAT_OK), *again, row[256];

    snprintf(row, sizeof row, "{\"key\":\"k\",\"type\":\"%s\",%s}\n", type,
             elements);
    assert_string_equal(text, row);
    caller_says(c, "set k other");
    assert_null(load(c, text));
    again = dump(c, type, COAT_OK);
    assert_string_equal(again, row);
    caller_says(c, "del k");
    free(text);
    free(again);
}

/* Breaks if the row format changes, so that existing dumps cannot be read. */
CALLER_TEST(each_type_has_its_row)
{
    struct caller *c = *state;

    caller_says(c, "hset k f v");
    is_row(c, "hash", "\"elements\":[[\"f\",\"v\"]]");
    caller_says(c, "hset k f v");
    caller_says(c, "hsetex k pxat 5000000 fields 1 g w");
    is_row(c, "hash",
           "\"elements\":[[\"f\",\"v\"],[\"g\",\"w\",\"5000000\"]]");
    caller_says(c, "sadd k \xff");
    is_row(c, "set", "\"elements_base64\":[\"/w==\"]");
    caller_says(c, "zadd k -inf a 0.1 b");
    is_row(c, "zset",
           "\"elements\":[[\"a\",\"-inf\"],[\"b\",\"0.1\"]]");
    caller_says(c, "rpush k b \"\" a");
    is_row(c, "list", "\"elements\":[\"b\",\"\",\"a\"]");
    caller_says(c, "xadd k 5-1 f v g w");
    is_row(c, "stream", "\"elements\":[[\"5-1\",\"f\",\"v\",\"g\",\"w\"]]");
    caller_says(c, "xadd k maxlen 0 5-1 f v");
    is_row(c, "stream",
           "\"elements\":[],\"state\":[[\"stream\",\"5-1\",\"0-0\",\"1\"]]");
    caller_says(c, "xgroup create k \xff 0 mkstream");
    is_row(c, "stream",
           "\"elements\":[],\"state_base64\":"
           "[[\"c3RyZWFt\",\"MC0w\",\"MC0w\",\"MA==\"],"
           "[\"Z3JvdXA=\",\"/w==\",\"MC0w\",\"LTE=\"]]");
}

CALLER_TEST(a_document_is_one_string)
{
    static const char *const wrong[] = {
        "{\"type\":\"ReJSON-RL\",\"elements\":[]}\n",
        "{\"type\":\"ReJSON-RL\",\"elements\":[{}]}\n",
        "{\"type\":\"ReJSON-RL\",\"elements\":[\"[\"]}\n",
        "{\"type\":\"ReJSON-RL\",\"elements\":[\"1\"],\"more\":true}\n",
        "{\"type\":\"MBbloom--\",\"elements\":[]}\n",
        "{\"type\":\"MBbloom--\",\"elements\":[[\"1\",\"header\"]]}\n"};
    struct caller *c = *state;

    caller_says(c, "json.set k $ [1.10,18446744073709551616]");
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++)
        assert_non_null(load(c, wrong[i]));
    is_row(c, "ReJSON-RL", "\"elements\":[\"[1.10,18446744073709551616]\"]");
}

/* Would break: the chunks do not fit the header, so the load fails or the
 * filter forgets items. */
CALLER_TEST(a_filter_may_change_while_it_is_read)
{
    static const char *const cases[][3] = {
        {"+bf.madd k b c d e", "bf.exists k a", "#1"},
        {"bf.insert k capacity 500 items z", "bf.exists k z", "#1"},
        {"bf.insert k capacity 1 items x y z", "bf.card k", "3"},
        {"json.set k $ 7", "json.get k", "'7'"},
        {"del k", "exists k", "0"}};
    struct caller *c = *state;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const char *const commands[] = {"bf.insert k capacity 1 items a",
                                        "", cases[i][0], NULL};
        char *text;

        meanwhile = commands;
        text = dump(c, "MBbloom--", COAT_OK);
        caller_says(c, "del k");
        assert_null(load(c, text));
        free(text);
        assert_string_equal(caller_says(c, "%s", cases[i][1]), cases[i][2]);
    }
}

CALLER_TEST(a_deleted_filter_leaves_no_partial_rows)
{
    const char *const commands[] = {"", "", "", "", "", "", "del k", NULL};
    struct caller *c = *state;
    char *text;

    caller_says(c, "bf.reserve k 0.01 6000000");
    for (unsigned i = 0; i < 1500; i++)
        caller_says(c, "bf.add k %u", i);
    meanwhile = commands;
    text = dump(c, "MBbloom--", COAT_OK);
    assert_int_equal(strlen(text), 0);
    free(text);
}

CALLER_TEST(large_ones_come_back_whole)
{
    static const char *const kinds[][3] = {
        {"hash", "hset k %u v", "hlen k"},  {"set", "sadd k %u", "scard k"},
        {"zset", "zadd k 1 %u", "zcard k"}, {"list", "rpush k %u", "llen k"},
        {"stream", "xadd k %u f v", "xlen k"}};
    struct caller *c = *state;

    for (unsigned k = 0; k < ARRAY_LEN(kinds); k++) {
        char *text;
        for (unsigned i = 1; i <= 2 * COLLECTION_ROW_ELEMENTS; i++) {
            const char *at = strchr(kinds[k][1], '%');
            caller_says(c, "%.*s%u%s", (int)(at - kinds[k][1]), kinds[k][1], i,
                        at + 2);
        }
        text = dump(c, kinds[k][0], COAT_OK);
        assert_null(load(c, text));
        assert_says(c, kinds[k][2], "2000");
        /* Loading fails if the first row is missing. */
        assert_non_null(load(c, strchr(text, '\n') + 1));
        free(text);
        caller_says(c, "del k");
    }
}

/* Breaks if consumers receive old entries again or lose pending entries after a
 * load. Covers several pages of group state, with and without entries. */
CALLER_TEST(consumer_groups_come_back)
{
    struct caller *c = *state;

    for (unsigned i = 1; i <= 1500; i++)
        caller_says(c, "xadd k %u f v", i);
    caller_says(c, "xgroup create k idle 7");
    caller_says(c, "xgroup create k busy 0");
    caller_says(c, "xreadgroup group busy ann count 1200 streams k >");
    caller_says(c, "xreadgroup group busy bob count 9 streams k >");
    caller_says(c, "xdel k 3 1500");
    for (unsigned round = 0; round < 2; round++) {
        char *text = dump(c, "stream", COAT_OK);
        char *was = strdup(caller_says(c, "xinfo stream k full count 0"));
        c->clock_ms += 5;
        assert_null(load(c, text));
        assert_says(c, "xinfo stream k full count 0", was);
        caller_says(c, "xtrim k maxlen 0");
        free(was);
        free(text);
    }
}

/* Breaks if a queue is dumped with duplicate or missing elements. */
CALLER_TEST(a_long_list_that_changes_is_read_with_one_request)
{
    struct caller *c = *state;
    char *text;

    for (unsigned i = 0; i <= COLLECTION_ROW_ELEMENTS; i++)
        caller_says(c, "rpush k %u", i);
    meanwhile = (const char *const[]){"", "+lpop k", "+rpush k new", NULL};
    changes = 1;
    text = dump(c, "list", COAT_OK);
    changes = 0;
    assert_null(load(c, text));
    assert_says(c, "llen k", "1001");
    assert_says(c, "lindex k 0", "'1'");
    assert_says(c, "lindex k -1", "'new'");
    free(text);
}

/* Dumps a key that the scan saw as `type`, while another client runs `lines`.
 * Asserts that the output ends with `end`, or equals it if `whole` is set. */
static void dump_ends(struct caller *c, const char *type,
                      const char *const *lines, const char *end, bool whole)
{
    char *text;

    meanwhile = lines;
    text = dump(c, type, COAT_OK);
    assert_true(strlen(text) >= strlen(end));
    assert_string_equal(whole ? text : text + strlen(text) - strlen(end), end);
    free(text);
}

#define LINES(...) ((const char *const[]){__VA_ARGS__, NULL})
#define STRING_ROW "{\"key\":\"k\",\"value\":\"v\",\"deadline_ms\":\"7\"}\n"

/* Breaks if a load permanently recreates a deleted stream. */
CALLER_TEST(a_stream_that_has_gone_has_no_row)
{
    dump_ends(*state, "stream", LINES("del k"), "", true);
    dump_ends(*state, "stream", LINES("del k", "xadd k 1 f v"),
              "{\"key\":\"k\",\"type\":\"stream\","
              "\"elements\":[[\"1-0\",\"f\",\"v\"]]}\n", true);
}

/* Breaks if a busy, mostly empty queue makes the dump fail. */
CALLER_TEST(an_empty_stream_that_changes_has_its_row)
{
    changes = 1;
    dump_ends(*state, "stream", LINES("xadd k maxlen 0 1 f v"),
              "{\"key\":\"k\",\"type\":\"stream\",\"elements\":[],"
              "\"state\":[[\"stream\",\"1-0\",\"0-0\",\"1\"]]}\n", true);
    changes = 0;
}

/* Breaks if a key that existed throughout the dump is missing from it. */
CALLER_TEST(a_key_is_dumped_as_what_it_has_become)
{
    static const char *const types[] = {"hash", "set", "zset", "list",
                                        "stream"};

    for (unsigned i = 0; i < ARRAY_LEN(types); i++)
        dump_ends(*state, types[i], LINES("set k v"), STRING_ROW, true);
    dump_ends(*state, "hash", LINES("set k v", "del k"), "", true);
    dump_ends(*state, "hash", LINES("set k v", "", "del k"), "", true);
    dump_ends(*state, "hash", LINES("set k v", "", "sadd k m"),
              "{\"key\":\"k\",\"type\":\"set\",\"deadline_ms\":\"7\","
              "\"elements\":[\"m\"]}\n", true);
}

/* Breaks if loading the dump yields only the start of the replaced collection,
 * or no key at all. */
CALLER_TEST(a_large_one_may_be_replaced_while_it_is_read)
{
    struct caller *c = *state;

    for (unsigned i = 1; i <= COLLECTION_ROW_ELEMENTS + 1; i++)
        caller_says(c, "rpush k %u", i);
    dump_ends(c, "list", LINES("", "", "set k v"), STRING_ROW, true);
    caller_says(c, "del k");
    for (unsigned i = 1; i <= COLLECTION_ROW_ELEMENTS + 1; i++)
        caller_says(c, "xadd k %u f v", i);
    dump_ends(c, "stream", LINES("", "set k v"), STRING_ROW, true);
}

/* Breaks if the dump never ends, or silently omits the key. */
CALLER_TEST(a_type_that_changes_all_the_time_is_refused)
{
    const char *lines[200] = {0};
    char *text;

    for (unsigned i = 0; i + 1 < ARRAY_LEN(lines); i++)
        lines[i] = i % 2 ? "hset k f v" : "sadd k m";
    meanwhile = lines;
    text = dump(*state, "hash", COAT_BUSY);
    assert_string_equal(text, "");
    free(text);
}

CALLER_TEST(wrong_rows_are_refused)
{
    static const char *const rows[] = {
        "{\"type\":\"tree\",\"elements\":[]}\n",
        "{\"type\":\"set\",\"elements\":[1]}\n",
        "{\"type\":\"set\",\"elements\":null}\n",
        "{\"type\":\"set\",\"elements_base64\":[\"?\"]}\n",
        "{\"type\":\"set\",\"more\":1,\"elements\":[]}\n",
        "{\"type\":\"hash\",\"elements\":[[\"f\"]]}\n",
        "{\"type\":\"hash\",\"elements\":[[\"f\",\"v\",\"soon\"]]}\n",
        "{\"type\":\"stream\",\"elements\":[[\"1\",\"f\"]]}\n",
        "{\"type\":\"set\",\"elements\":[],\"state\":[]}\n",
        "{\"type\":\"stream\",\"elements\":[],\"state\":[\"group\"]}\n",
        /* ZADD and XADD would parse these elements as options. */
        "{\"type\":\"zset\",\"elements\":[[\"CH\",\"XX\"],[\"a\",\"1\"]]}\n",
        ("{\"type\":\"stream\",\"elements\":"
         "[[\"MAXLEN\",\"0\",\"1\",\"f\",\"v\"]]}\n")};

    for (unsigned i = 0; i < ARRAY_LEN(rows); i++)
        assert_non_null(load(*state, rows[i]));
}

/* Breaks if 1,000 large elements form one line that is too long for `load`. */
CALLER_TEST(rows_are_cut_by_their_bytes)
{
    enum { ELEMENT = 400000, ELEMENTS = 7 };
    static const char *const kinds[][4] = {
        {"list", "RPUSH", NULL, "llen k"},
        {"hash", "HSET", NULL, "hlen k"},
        {"stream", "XADD", "f", "xlen k"}};
    char *large = xcalloc(1, ELEMENT), *text, *again;
    struct caller *c = *state;

    for (unsigned k = 0; k < ARRAY_LEN(kinds); k++) {
        for (unsigned i = 1; i <= ELEMENTS; i++) {
            const char name = (char)('0' + i);
            struct coat_bytes w[5] = {COAT_STR(kinds[k][1]), COAT_STR("k")};
            size_t n = 2;
            if (k)
                w[n++] = COAT_BYTES(&name, 1);
            if (kinds[k][2])
                w[n++] = COAT_STR(kinds[k][2]);
            memset(large, i == 4 ? 0xff : name, ELEMENT);
            w[n++] = COAT_BYTES(large, ELEMENT);
            assert_int_equal(run(c, w, n, NULL), COAT_OK);
        }
        text = dump(c, kinds[k][0], COAT_OK);
        for (const char *at = text; *at; at = strchr(at, '\n') + 1)
            assert_in_range(strcspn(at, "\n"), 1, 3 * ELEMENT);
        assert_null(load(c, text));
        assert_says(c, kinds[k][3], "7");
        again = dump(c, kinds[k][0], COAT_OK);
        assert_true(!strcmp(again, text));
        free(again);
        free(text);
        caller_says(c, "del k");
    }
    free(large);
}

/* Enforces the library's size limit, and counts the elements in *arg. */
static enum coat_status measure(void *arg, const struct coat_bytes *words,
                                size_t n, struct coat_answer **answer UNUSED)
{
    size_t bytes = 0, *elements = arg;

    for (size_t i = 2; i < n; i++)
        bytes += words[i].size;
    *elements += n - 2;
    return bytes > VALUE_BYTES_MAX ? COAT_VALUE_TOO_LARGE : COAT_OK;
}

/* Breaks if a valid list is too large to be loaded. */
TEST(the_largest_element_has_a_command_of_its_own)
{
    struct collection_load l = {0};
    const struct record r = {0};
    struct fields f = {0};
    size_t elements = 0;
    char *row;

    assert_true(asprintf(&row, "{\"type\":\"list\",\"elements\":"
                               "[\"%*s\",\"%*s\",\"\"]}",
                         2000, "", VALUE_BYTES_MAX - 1000, "") > 0);
    assert_null(fields_of_object(&f, slice_str(row)));
    assert_null(collection_row_read(&l, &f, slice_str("k")));
    assert_int_equal(collection_row_run(&l, &r, measure, NULL, &elements),
                     COAT_OK);
    assert_int_equal(elements, 3);
    collection_load_release(&l);
    fields_release(&f);
    free(row);
}

static enum coat_status too_large(void *arg UNUSED,
                                  const struct coat_bytes *words UNUSED,
                                  size_t n UNUSED,
                                  struct coat_answer **answer UNUSED)
{
    return COAT_VALUE_TOO_LARGE;
}

/* Breaks if the largest element can be loaded only without a deadline. */
CALLER_TEST(a_deadline_that_has_no_room_follows)
{
    static const char row[] =
        "{\"type\":\"list\",\"more\":true,\"elements\":[\"a\"]}";
    const struct record r = {.deadline = 2000000};
    struct collection_load l = {0};
    struct fields f = {0};

    assert_null(fields_of_object(&f, slice_str(row)));
    assert_null(collection_row_read(&l, &f, slice_str("k")));
    assert_int_equal(collection_row_run(&l, &r, run, too_large, *state),
                     COAT_OK);
    assert_says(*state, "llen k", "1");
    assert_says(*state, "pexpiretime k", "2000000");
    collection_load_release(&l);
    fields_release(&f);
}
