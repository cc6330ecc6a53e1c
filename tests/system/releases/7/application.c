/* application.c - a program written against the C library of release 3.
 *
 * usage: application ENDPOINTS NEW-KEYSPACE
 *
 * Prints the library's version if every call has worked. See test_abi.py. */
#include <coatcheck.h>
#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#include <uv.h>

enum { TIMEOUT_MS = 60000, WRITES = 200 };

#define CHECK(condition)                                                       \
    ((condition) ? (void)0 : errx(1, "line %d: %s", __LINE__, #condition))

/* A struct that ends at an inaccessible page, so that the library crashes if it
 * assumes a larger one. */
#define GUARDED(type, ...)                                                     \
    ((struct type *)guarded(&(struct type)__VA_ARGS__, sizeof(struct type)))

static void *guarded(const void *initial, size_t size)
{
    size_t page = (size_t)getpagesize();
    char *p = mmap(NULL, 2 * page, PROT_READ | PROT_WRITE,
                   MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    CHECK(p != MAP_FAILED && !mprotect(p + page, page, PROT_NONE));
    return memcpy(p + page - size, initial, size);
}

static int equals(struct coat_bytes b, const char *text)
{
    return b.size == strlen(text) && !memcmp(b.data, text, b.size);
}

/* ---- blocking ---- */

static void use_keys(struct coat_session *s)
{
    struct coat_call *how = GUARDED(coat_call, {.lane = 3});
    struct coat_write *once =
        GUARDED(coat_write, {.flags = COAT_IF_ABSENT, .ttl = 3600000});
    struct coat_value *value = GUARDED(coat_value, {0});
    struct coat_bytes a = COAT_STR("a"), one = COAT_STR("1");
    struct coat_bytes push[] = {COAT_STR("RPUSH"), COAT_STR("list"), a, one};
    struct coat_bytes pop[] = {COAT_STR("LPOP"), push[1], COAT_STR("2")};
    const struct coat_reply *r;
    struct coat_answer *list;
    uint64_t token;

    CHECK(coat_get_wait(s, a, how, value) == COAT_NOT_FOUND);
    CHECK(!coat_set_with_wait(s, a, one, once, how, NULL));
    CHECK(!coat_get_wait(s, a, how, value) && !strcmp(value->data, "1"));
    CHECK(coat_set_with_wait(s, a, a, once, how, &r) == COAT_NOT_MET);
    CHECK(r->version == value->version);
    CHECK(!coat_look_wait(s, a, how, &r) && r->number == 1 && r->deadline);
    coat_value_release(value);
    CHECK(!coat_run_wait(s, push, 4, how, NULL));
    CHECK(!coat_run_wait(s, pop, 3, how, &list));
    CHECK(list->n == 2 && equals(list->items[1].bytes, "1"));
    coat_answer_free(list);
    CHECK(!coat_lock_wait(s, COAT_STR("lock"), a, TIMEOUT_MS, 0, &token));
    CHECK(!coat_unlock(s, COAT_STR("lock"), token));
}

static void use_transaction(struct coat_session *s)
{
    struct coat_transaction *t = coat_transaction_new();
    const struct coat_reply *r;
    struct coat_reply results[2];
    int first;

    coat_transaction_if_number(t, COAT_STR("a"), COAT_LESS, 2);
    coat_transaction_set(t, COAT_STR("b"), COAT_STR("blue"), NULL);
    coat_transaction_incr(t, COAT_STR("a"), 41, NULL);
    coat_transaction_else(t);
    coat_transaction_get(t, COAT_STR("b"));
    CHECK(!coat_transact_wait(s, t, NULL, &r));
    CHECK(coat_transaction_results(r->value, &first, results, 2) == 2);
    CHECK(first && results[1].number == 42);
    CHECK(!coat_transact_wait(s, t, NULL, &r));
    CHECK(coat_transaction_results(r->value, &first, results, 2) == 1);
    CHECK(!first && equals(results[0].value, "blue"));
    coat_transaction_free(t);
}

static void use_streams(struct coat_session *s)
{
    struct coat_scan_options *range =
        GUARDED(coat_scan_options, COAT_SCAN_OPTIONS);
    struct coat_watch_options *changes =
        GUARDED(coat_watch_options, COAT_WATCH_OPTIONS);
    struct coat_entry *entry = GUARDED(coat_entry, {.version = 0});
    struct coat_event *event = GUARDED(coat_event, {0});
    struct coat_scan *scan;
    struct coat_watch *watch;
    char *cursor;

    range->flags = COAT_REVERSE;
    CHECK(!coat_scan_open(s, range, &scan));
    CHECK(!coat_scan_next(scan, entry) && equals(entry->value, "blue"));
    CHECK(!coat_scan_next(scan, entry) && equals(entry->value, "42"));
    CHECK(coat_scan_next(scan, entry) == COAT_NOT_FOUND);
    coat_scan_close(scan);

    changes->flags = COAT_WATCH_PREVIOUS;
    CHECK(!coat_watch_open(s, changes, &watch));
    CHECK(coat_watch_next(watch, 20, event) == COAT_TIMEOUT);
    changes->cursor = cursor = coat_watch_cursor(watch);
    coat_watch_close(watch);
    CHECK(!coat_delete_wait(s, COAT_STR("b"), NULL, NULL));
    CHECK(!coat_watch_open(s, changes, &watch));
    CHECK(!coat_watch_next(watch, TIMEOUT_MS, event));
    CHECK(event->kind == COAT_EVENT_DELETE && equals(event->previous, "blue"));
    coat_watch_close(watch);
    free(cursor);
}

/* ---- asynchronous ---- */

struct progress {
    struct coat_scan *scan;
    int ready, replies, events, entries, ends;
    enum coat_status status;
};

static void on_reply(const struct coat_reply *reply, void *user)
{
    struct progress *p = user;

    CHECK(!reply->status && reply->number > 0 && reply->attempts);
    p->replies++;
}

static void on_event(const struct coat_event *event, void *user)
{
    struct progress *p = user;
    char text[16];

    p->ready += event->kind == COAT_EVENT_READY;
    if (event->kind != COAT_EVENT_PUT)
        return;
    snprintf(text, sizeof text, "%d", ++p->events);
    CHECK(equals(event->key, "n") && equals(event->value, text));
}

static void on_entry(const struct coat_entry *entry, void *user)
{
    struct progress *p = user;

    CHECK(equals(entry->key, p->entries ? "n" : "a"));
    if (!p->entries++)
        coat_scan_pause(p->scan);
}

static void on_end(enum coat_status status, const char *detail, void *user)
{
    struct progress *p = user;

    CHECK(detail);
    p->status = status;
    p->ends++;
}

/* Runs the loop until `*count` reaches `wanted`. Fails if the client lets the
 * loop end while it still has work. */
static void run_until(uv_loop_t *loop, const int *count, int wanted)
{
    while (*count < wanted && uv_run(loop, UV_RUN_ONCE))
        ;
    CHECK(*count == wanted);
}

static void use_loop(const struct coat_options *options)
{
    char error[COAT_ERROR_MAX];
    uv_loop_t *loop = uv_default_loop();
    struct coat_client *c = coat_client_new(loop, options, error, sizeof error);
    struct coat_counters *counters = GUARDED(coat_counters, {0});
    struct progress p = {0};

    CHECK(c && !coat_watch_start(c, NULL, on_event, on_end, &p, NULL));
    run_until(loop, &p.ready, 1);
    for (int i = 0; i < WRITES; i++)
        CHECK(!coat_incr(c, COAT_STR("n"), 1, NULL, NULL, on_reply, &p));
    CHECK(coat_get(c, COAT_STR("n"), NULL, NULL, NULL) == COAT_BUSY);
    run_until(loop, &p.replies, WRITES);
    run_until(loop, &p.events, WRITES);
    CHECK(!coat_scan_start(c, NULL, on_entry, on_end, &p, &p.scan));
    run_until(loop, &p.entries, 1);
    coat_scan_resume(p.scan);
    run_until(loop, &p.ends, 1);
    CHECK(p.entries == 2 && !p.status);
    coat_client_counters(c, counters);
    CHECK(counters->replies >= WRITES && counters->map_fetches);
    coat_client_close(c, NULL, NULL);
    CHECK(!uv_run(loop, UV_RUN_DEFAULT) && !uv_loop_close(loop));
    CHECK(p.ends == 2 && p.status == COAT_CANCELLED);
}

int main(int argc, char **argv)
{
    char error[COAT_ERROR_MAX];
    struct coat_options *options = GUARDED(coat_options, COAT_OPTIONS);
    struct coat_session *s;

    CHECK(argc == 3);
    options->endpoints = argv[1];
    options->keyspace = argv[2];
    options->timeout = TIMEOUT_MS;
    options->connections_per_node = 2;
    options->requests_max = WRITES;
    CHECK(!coat_options_from_env(options, error, sizeof error));
    s = coat_connect(options, error, sizeof error);
    if (!s)
        errx(1, "%s", error);
    CHECK(!coat_keyspace_create_wait(s, argv[2], GUARDED(coat_keyspace, {0}),
                                     NULL, NULL));
    use_keys(s);
    use_transaction(s);
    use_streams(s);
    coat_disconnect(s);
    use_loop(options);
    puts(coat_version());
    return 0;
}
