/* ycsb_client.c - YCSB-like load that checks every record that it reads.
 *
 *   ycsb_client ENDPOINTS STATE KEYS CLIENTS load|a|b|e|u|check
 *
 * `load` writes the keys that are still missing, `check` reads all keys, and
 * the workloads run until SIGTERM. The result is one line of JSON.
 *
 * A value is a function of its key and a revision, which grows with each write
 * of the key. The library keeps those writes in order, so a read must return at
 * least the revision that was acknowledged or read before it started. The file
 * STATE keeps the revisions from one run to the next. */
#include <err.h>
#include <fcntl.h>
#include <inttypes.h>
#include <math.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#include <uv.h>

#include "client/coatcheck.h"

enum {
    KEY_BYTES = 14,
    VALUE_WORDS = 125, /* 1,000 bytes */
    SCAN_KEYS_MAX = 100,
    CLIENTS_MAX = 4096,
    BUCKETS = 2400,   /* latency buckets, each 1% wider than the last */
    REPORTS_MAX = 10, /* errors printed; the same limit for wrong records */
    TIMEOUT_MS = 30000,
};

enum mode { LOAD, UPDATE_HEAVY, READ_HEAVY, SCANS, UNIFORM, CHECK, MODES };

struct revisions {
    uint32_t sent, confirmed;
};

/* A simulated client with one request in flight. */
struct worker {
    struct run *run;
    uint64_t started_ns;
    uint32_t first, next, end; /* keys of the request */
    uint32_t revision;         /* revision being written */
    uint32_t floors[SCAN_KEYS_MAX]; /* revisions confirmed before the read */
};

struct run {
    struct coat_client *client;
    enum mode mode;
    struct revisions *revisions;
    uint32_t keys;
    uint32_t position; /* next key to load or check */
    uint64_t random;
    unsigned active;
    bool stopping;
    uint64_t done, errors, wrong, worst_ns;
    uint64_t latencies[BUCKETS];
    struct worker workers[CLIENTS_MAX];
};

/* ---- records ---- */

/* SplitMix64. */
static uint64_t next_random(uint64_t *state)
{
    uint64_t z = *state += 0x9e3779b97f4a7c15;

    z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9;
    z = (z ^ z >> 27) * 0x94d049bb133111eb;
    return z ^ z >> 31;
}

/* Like YCSB's scrambled Zipf distribution: a rank among 10^10 items, with the
 * exponent 0.99, is hashed to a key. The rank comes from the inverse of the
 * continuous distribution function. */
static uint32_t choose_key(struct run *r)
{
    double low = pow(0.5, 0.01), high = pow(1e10, 0.01);
    double u = (double)(next_random(&r->random) >> 11) * 0x1p-53;
    uint64_t rank = (uint64_t)llround(pow(low + u * (high - low), 100));

    return (uint32_t)(next_random(&rank) % r->keys);
}

static struct coat_bytes make_key(uint32_t key, char out[KEY_BYTES + 1])
{
    snprintf(out, KEY_BYTES + 1, "user%010" PRIu32, key);
    return COAT_BYTES(out, KEY_BYTES);
}

static void make_value(uint32_t key, uint32_t revision,
                       uint64_t out[VALUE_WORDS])
{
    uint64_t state = (uint64_t)key << 32 | revision;

    out[0] = state;
    for (unsigned i = 1; i < VALUE_WORDS; i++)
        out[i] = next_random(&state);
}

static void confirm(struct revisions *known, uint32_t revision)
{
    if (revision > known->confirmed)
        known->confirmed = revision;
}

static void report_wrong(struct run *r, uint32_t key, const char *what)
{
    if (r->wrong++ < REPORTS_MAX)
        warnx("record %" PRIu32 " %s", key, what);
}

/* Check the value of the next key that `w` expects. */
static void check_value(struct worker *w, struct coat_bytes value)
{
    struct run *r = w->run;
    uint32_t key = w->next++, revision;
    struct revisions *known = &r->revisions[key];
    uint64_t expected[VALUE_WORDS];

    if (value.size != sizeof expected) {
        report_wrong(r, key, "is missing or has the wrong size");
        return;
    }
    memcpy(expected, value.data, sizeof expected[0]);
    revision = (uint32_t)expected[0];
    make_value(key, revision, expected);
    if (revision > known->sent || memcmp(expected, value.data, value.size) != 0)
        report_wrong(r, key, "has a value that was never written to it");
    else if (revision <
             (r->mode == CHECK ? known->confirmed : w->floors[key - w->first]))
        report_wrong(r, key, "is stale or has lost a write");
    else
        confirm(known, revision);
}

/* ---- requests ---- */

static void start_next(struct worker *w);

static void on_end(enum coat_status status, const char *detail, void *user)
{
    struct worker *w = user;
    struct run *r = w->run;
    uint64_t ns = uv_hrtime() - w->started_ns;
    double bucket = ceil(100 * log1p((double)ns / 1e3));

    if (status == COAT_OK && w->next != w->end)
        report_wrong(r, w->next, "is missing from a scan");
    if (status == COAT_OK)
        r->done += r->mode == CHECK ? r->keys : 1;
    else if (r->errors++ < REPORTS_MAX)
        warnx("%s: %s", coat_status_name(status), detail);
    r->latencies[(unsigned)fmin(bucket, BUCKETS - 1)]++;
    if (ns > r->worst_ns)
        r->worst_ns = ns;
    start_next(w);
}

static void on_set(const struct coat_reply *reply, void *user)
{
    struct worker *w = user;

    if (reply->status == COAT_OK)
        confirm(&w->run->revisions[w->first], w->revision);
    on_end(reply->status, reply->detail, w);
}

static void on_get(const struct coat_reply *reply, void *user)
{
    bool answered = reply->status == COAT_OK || reply->status == COAT_NOT_FOUND;

    if (answered)
        check_value(user, reply->value);
    on_end(answered ? COAT_OK : reply->status, reply->detail, user);
}

static void on_entry(const struct coat_entry *entry, void *user)
{
    struct worker *w = user;

    if (w->next == w->end)
        report_wrong(w->run, w->next, "exceeds the limit of a scan");
    else
        check_value(w, entry->value);
}

static enum coat_status start_write(struct worker *w, uint32_t key)
{
    uint64_t value[VALUE_WORDS];
    char name[KEY_BYTES + 1];

    w->first = w->next = w->end = key;
    w->revision = ++w->run->revisions[key].sent;
    make_value(key, w->revision, value);
    return coat_set(w->run->client, make_key(key, name),
                    COAT_BYTES(value, sizeof value), NULL, on_set, w);
}

static enum coat_status start_read(struct worker *w, uint32_t key,
                                   uint32_t count)
{
    struct run *r = w->run;
    struct coat_scan_options scan = COAT_SCAN_OPTIONS;
    char name[KEY_BYTES + 1];

    w->first = w->next = key;
    w->end = count < r->keys - key ? key + count : r->keys;
    for (uint32_t i = key; r->mode != CHECK && i < w->end; i++)
        w->floors[i - key] = r->revisions[i].confirmed;
    if (r->mode != SCANS && r->mode != CHECK)
        return coat_get(r->client, make_key(key, name), NULL, on_get, w);
    scan.begin = make_key(key, name);
    scan.limit = count;
    return coat_scan_start(r->client, &scan, on_entry, on_end, w, NULL);
}

static enum coat_status start_request(struct worker *w)
{
    struct run *r = w->run;
    uint32_t count = 1;

    if (r->mode == LOAD)
        return start_write(w, r->position++);
    if (r->mode == CHECK) {
        r->position = r->keys;
        return start_read(w, 0, r->keys);
    }
    if (r->mode == UNIFORM)
        return start_read(w, (uint32_t)(next_random(&r->random) % r->keys), 1);
    if (next_random(&r->random) % 100 < (r->mode == UPDATE_HEAVY ? 50 : 5))
        return start_write(w, choose_key(r));
    if (r->mode == SCANS)
        count += (uint32_t)(next_random(&r->random) % SCAN_KEYS_MAX);
    return start_read(w, choose_key(r), count);
}

static void start_next(struct worker *w)
{
    struct run *r = w->run;
    enum coat_status rv;

    while (r->mode == LOAD && r->position < r->keys &&
           r->revisions[r->position].confirmed)
        r->position++;
    if (r->stopping || r->position == r->keys ||
        (r->mode == LOAD && r->errors)) {
        if (--r->active == 0)
            coat_client_close(r->client, NULL, NULL);
        return;
    }
    w->started_ns = uv_hrtime();
    rv = start_request(w);
    if (rv)
        errx(1, "cannot submit a request: %s", coat_status_name(rv));
}

/* ---- the program ---- */

static double percentile_ms(const struct run *r, double share)
{
    uint64_t total = 0, seen = r->latencies[0];
    unsigned bucket = 0;

    for (unsigned i = 0; i < BUCKETS; i++)
        total += r->latencies[i];
    while ((double)seen < share * (double)total)
        seen += r->latencies[++bucket];
    return fmin(expm1(bucket / 100.0) / 1e3, (double)r->worst_ns / 1e6);
}

static struct revisions *map_state(const char *path, uint32_t keys)
{
    size_t size = keys * sizeof(struct revisions);
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    void *state;

    if (fd < 0 || ftruncate(fd, (off_t)size))
        err(1, "%s", path);
    state = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_POPULATE,
                 fd, 0);
    if (state == MAP_FAILED)
        err(1, "%s", path);
    close(fd);
    return state;
}

static void on_term(uv_signal_t *handle, int number)
{
    struct run *r = handle->data;

    (void)number;
    r->stopping = true;
}

int main(int argc, char **argv)
{
    static const char *const modes[MODES] = {"load", "a", "b", "e", "u",
                                             "check"};
    static struct run r;
    struct coat_options options = COAT_OPTIONS;
    char error[COAT_ERROR_MAX];
    uv_loop_t *loop = uv_default_loop();
    uv_signal_t term = {.data = &r};

    if (argc == 6) {
        r.keys = (uint32_t)strtoul(argv[3], NULL, 10);
        r.active = (unsigned)strtoul(argv[4], NULL, 10);
        while (r.mode < MODES && strcmp(argv[5], modes[r.mode]) != 0)
            r.mode++;
    }
    if (!r.keys || !r.active || r.active > CLIENTS_MAX || r.mode == MODES)
        errx(2, "usage: ENDPOINTS STATE KEYS 1..%d load|a|b|e|u|check",
             CLIENTS_MAX);
    if (uv_signal_init(loop, &term) || uv_signal_start(&term, on_term, SIGTERM))
        errx(1, "cannot handle SIGTERM");
    uv_unref((uv_handle_t *)&term);
    r.revisions = map_state(argv[2], r.keys);
    r.random = uv_hrtime();
    options.endpoints = argv[1];
    options.timeout = TIMEOUT_MS;
    r.client = coat_client_new(loop, &options, error, sizeof error);
    if (!r.client)
        errx(1, "%s", error);
    for (unsigned i = 0, n = r.active; i < n; i++) {
        r.workers[i].run = &r;
        start_next(&r.workers[i]);
    }
    uv_run(loop, UV_RUN_DEFAULT);
    printf("{\"done\": %" PRIu64 ", \"errors\": %" PRIu64
           ", \"wrong\": %" PRIu64 ", \"ms\": [%f, %f, %f, %f]}\n",
           r.done, r.errors, r.wrong, percentile_ms(&r, 0.5),
           percentile_ms(&r, 0.99), percentile_ms(&r, 0.999),
           (double)r.worst_ns / 1e6);
    return 0;
}
