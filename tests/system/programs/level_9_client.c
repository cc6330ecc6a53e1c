/* level_9_client.c - a program written against the C library of release 5,
 * which meets what feature level 9 has changed.
 *
 * usage: level_9_client ENDPOINTS
 *
 * Needs a value above 16 MiB in the key "large", and a longer bitmap in "bits".
 * Empties the default keyspace. See test_abi.py. */
#include <coatcheck.h>
#include <err.h>
#include <stdio.h>
#include <string.h>

enum { TIMEOUT_MS = 60000, WORDS_MAX = 4, KEYS = 5 };

#define CHECK(condition)                                                       \
    ((condition) ? (void)0 : errx(1, "line %d: %s", __LINE__, #condition))
#define RUN(s, want, ...) run(s, want, (const char *[WORDS_MAX]){__VA_ARGS__})

/* Runs a command, whose answer must be `want` unless that is NULL. */
static void run(struct coat_session *s, const char *want,
                const char *const text[WORDS_MAX])
{
    struct coat_bytes words[WORDS_MAX];
    struct coat_answer *a;
    size_t n = 0;

    for (; n < WORDS_MAX && text[n]; n++)
        words[n] = (struct coat_bytes){text[n], strlen(text[n])};
    CHECK(!coat_run_wait(s, words, n, NULL, &a));
    CHECK(a->kind != COAT_ANSWER_ERROR);
    CHECK(!want || (a->bytes.data && !strcmp(a->bytes.data, want)));
    coat_answer_free(a);
}

static void write_keys(struct coat_session *s)
{
    char document[9000];

    snprintf(document, sizeof document, "[1,\"%*s\"]", 8000, "");
    RUN(s, "OK", "JSON.SET", "document", "$", document);
    RUN(s, "[3]", "JSON.NUMINCRBY", "document", "$[0]", "2");
    RUN(s, NULL, "BF.ADD", "filter", "item");
    CHECK(!coat_incr_float_wait(s, COAT_STR("sum"), 0.1, NULL, NULL, NULL));
    CHECK(!coat_incr_float_wait(s, COAT_STR("sum"), 0.2, NULL, NULL, NULL));
    RUN(s, "0.3", "GET", "sum");
}

static void read_large_values(struct coat_session *s, int is_release_5)
{
    struct coat_scan_options range = COAT_SCAN_OPTIONS;
    struct coat_value value = {0};
    struct coat_entry entry;
    struct coat_scan *scan;

    CHECK(coat_get_wait(s, COAT_STR("large"), NULL, &value) ==
          (is_release_5 ? COAT_VALUE_TOO_LARGE : COAT_OK));
    coat_value_release(&value);
    CHECK(coat_get_wait(s, COAT_STR("bits"), NULL, &value) ==
          COAT_VALUE_TOO_LARGE);
    range.flags = COAT_KEYS_ONLY;
    CHECK(!coat_scan_open(s, &range, &scan));
    for (int i = 0; i < KEYS; i++)
        CHECK(!coat_scan_next(scan, &entry) && coat_scan_type(scan));
    CHECK(coat_scan_next(scan, &entry) == COAT_NOT_FOUND);
    coat_scan_close(scan);
}

static void watch_a_flush(struct coat_session *s)
{
    struct coat_watch_options changes = COAT_WATCH_OPTIONS;
    struct coat_event event;
    struct coat_watch *watch;

    CHECK(!coat_watch_open(s, &changes, &watch));
    RUN(s, "OK", "EVAL", "return redis.call('flushdb')", "0");
    for (int i = 0; i < KEYS; i++) {
        CHECK(!coat_watch_next(watch, TIMEOUT_MS, &event));
        CHECK(event.kind == COAT_EVENT_DELETE && event.key.size);
    }
    coat_watch_close(watch);
}

int main(int argc, char **argv)
{
    char error[COAT_ERROR_MAX];
    struct coat_options options = COAT_OPTIONS;
    struct coat_session *s;

    CHECK(argc == 2);
    options.endpoints = argv[1];
    options.timeout = TIMEOUT_MS;
    s = coat_connect(&options, error, sizeof error);
    if (!s)
        errx(1, "%s", error);
    write_keys(s);
    read_large_values(s, !strcmp(coat_version(), "0.3.0"));
    watch_a_flush(s);
    coat_disconnect(s);
    return 0;
}
