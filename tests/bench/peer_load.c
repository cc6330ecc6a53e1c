/* peer_load.c - the closed-loop load of peers.py.
 *
 *   peer_load SYSTEM TARGET OPERATION CLIENTS SECONDS
 *
 * TARGET is a port of 127.0.0.1, or the endpoints of Coatcheck. The clock
 * starts when each client has had one reply. Prints the operations, seconds and
 * p99 in ms. A reply that fails its check ends the program with status 1.
 *
 * The OPERATION "resume" writes once, prints a line and waits for one, so that
 * the caller can kill the leader. It exits after the next acknowledged write.
 * The library retries by itself. The other clients reconnect and retry after an
 * error, and after 100 ms of silence. */
#include "tests/bench/peer_load.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum {
    RETRY_PAUSE_MS = 10,
    SILENCE_MAX_MS = 100,
    PATIENCE_MS = 30000, /* beyond SECONDS */
    BUCKETS = 1000000,   /* of 10 us */
};

static const struct system *const systems[] = {
    &system_coatcheck, &system_etcd, &system_consul, &system_zookeeper};
static const char *const operations[] = {
    [OP_PARENTS] = "parents", [OP_CREATE] = "create",   [OP_PUT] = "put",
    [OP_GET] = "get",         [OP_STALE_GET] = "stale", [OP_CAS] = "cas",
    [OP_LIST] = "list",
};

static struct {
    const struct system *system;
    const char *target, *operation;
    struct client *clients;
    long count, waiting; /* clients; those with a request in flight */
    long created, done;
    bool resumes;
    uint64_t length_ns, began_ns, serial;
    uv_timer_t retry;
    uint32_t histogram[BUCKETS];
} load;

bool client_has_value(const struct client *c, const void *value, size_t size)
{
    return size == VALUE_SIZE && !memcmp(value, c->key, strlen(c->key));
}

bool client_note_name(struct client *c, const char *name, size_t size)
{
    const int i = size == 2 ? (name[0] - '0') * 10 + name[1] - '0' : -1;

    if (i < 0 || i >= KEYS_PER_PREFIX || c->listed >> i & 1)
        return false;
    c->listed |= UINT64_C(1) << i;
    return true;
}

bool client_note_key(struct client *c, const char *key, size_t size)
{
    const size_t n = strlen(c->key);

    return size > n && !memcmp(key, c->key, n) &&
           client_note_name(c, key + n, size - n);
}

bool client_note_version(struct client *c, uint64_t version)
{
    const bool grew = version > c->version;

    c->version = version;
    return grew;
}

/* Returns false if the client has nothing more to do. */
static bool choose_key(struct client *c)
{
    const bool creates = c->op == OP_PARENTS || c->op == OP_CREATE;
    const long keys = c->op == OP_PARENTS ? PREFIXES
                                          : PREFIXES * KEYS_PER_PREFIX;
    const long k = creates ? load.created++ : random() % keys;

    if (c->op == OP_CAS)
        snprintf(c->key, KEY_MAX, "c%d-%td", getpid(), c - load.clients);
    else if (c->op == OP_PARENTS)
        snprintf(c->key, KEY_MAX, "k%03ld", k);
    else if (c->op == OP_LIST)
        snprintf(c->key, KEY_MAX, "k%03ld/", k % PREFIXES);
    else
        snprintf(c->key, KEY_MAX, "k%03ld/%02ld", k % PREFIXES, k / PREFIXES);
    if (creates)
        return k < keys;
    return !load.began_ns || c->asked_ns < load.began_ns + load.length_ns;
}

static void ask(struct client *c)
{
    c->asked_ns = uv_hrtime();
    if (!choose_key(c))
        return;
    /* No value repeats, since Consul keeps the index of an equal one. */
    memset(c->value, 'x', VALUE_SIZE);
    c->value[snprintf(c->value, VALUE_SIZE, "%s %020" PRIu64, c->key,
                      load.serial++)] = ' ';
    c->listed = 0;
    load.waiting++;
    load.system->ask(c);
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct client *c = poll->data;
    const ssize_t got =
        loopback_read(c->socket, c->in + c->in_size, INPUT_MAX - c->in_size);
    size_t size;

    (void)events;
    if (status || got <= 0) {
        uv_poll_stop(poll);
        client_end(c, false);
        return;
    }
    c->in_size += (size_t)got;
    c->in[c->in_size] = 0;
    while ((size = load.system->parse(c))) {
        c->in_size -= size;
        memmove(c->in, c->in + size, c->in_size + 1);
    }
}

static void on_closed(uv_handle_t *poll)
{
    free(poll);
}

static void connect_client(struct client *c)
{
    struct coat_options options = COAT_OPTIONS;
    char error[COAT_ERROR_MAX];

    if (!load.system->parse) {
        options.endpoints = load.target;
        c->library =
            coat_client_new(uv_default_loop(), &options, error, sizeof error);
        if (!c->library)
            errx(1, "%s", error);
        return;
    }
    if (c->poll) {
        uv_close((uv_handle_t *)c->poll, on_closed);
        loopback_close(&c->socket);
    }
    c->socket = loopback_connect(load.target);
    c->in_size = c->requests = c->unclaimed = 0;
    c->has_session = false;
    c->poll = malloc(sizeof *c->poll);
    if (!c->poll || uv_poll_init(uv_default_loop(), c->poll, c->socket.fd))
        errx(1, "cannot watch a connection");
    c->poll->data = c;
    uv_poll_start(c->poll, UV_READABLE, on_readable);
}

void client_send(struct client *c, const void *data, size_t size)
{
    if (loopback_write(c->socket, data, size) != (ssize_t)size && !load.resumes)
        err(1, "%s: cannot send", load.system->name);
}

static void on_retry(uv_timer_t *timer)
{
    if (load.system->parse) {
        connect_client(load.clients);
        uv_timer_start(timer, on_retry, SILENCE_MAX_MS, 0);
    }
    ask(load.clients);
}

static void await_kill(void)
{
    puts("ready");
    fflush(stdout);
    if (getchar() == EOF)
        errx(1, "the input ended before the kill");
    uv_update_time(uv_default_loop());
    if (load.system->parse)
        uv_timer_start(&load.retry, on_retry, SILENCE_MAX_MS, 0);
}

static void report(void)
{
    long p99 = 0;

    for (long sum = load.histogram[0]; sum * 100 < load.done * 99;)
        sum += load.histogram[++p99];
    printf("%ld %.4f %.2f\n", load.done,
           (double)(uv_hrtime() - load.began_ns) / 1e9, (double)p99 / 100);
    exit(0);
}

void client_end(struct client *c, bool good)
{
    const uint64_t now = uv_hrtime(), bucket = (now - c->asked_ns) / 10000;

    if (load.resumes && c->started) {
        if (good)
            exit(0);
        uv_timer_start(&load.retry, on_retry, RETRY_PAUSE_MS, 0);
        return;
    }
    if (!good || (c->op == OP_LIST &&
                  c->listed != (UINT64_C(1) << KEYS_PER_PREFIX) - 1))
        errx(1, "%s: %s of %s: an error, a wrong reply or a lost connection",
             load.system->name, load.operation, c->key);
    load.waiting--;
    if (c->started) {
        load.histogram[bucket < BUCKETS ? bucket : BUCKETS - 1]++;
        load.done++;
        ask(c);
        if (!load.waiting)
            report();
        return;
    }
    c->started = true;
    if (load.waiting)
        return;
    if (load.resumes)
        await_kill();
    load.began_ns = uv_hrtime();
    for (long i = 0; i < load.count; i++)
        ask(&load.clients[i]);
}

static void on_time_limit(uv_timer_t *timer)
{
    (void)timer;
    errx(1, "%s: %s: no reply in time", load.system->name, load.operation);
}

int main(int argc, char **argv)
{
    uv_timer_t limit;
    int op = -1;

    if (argc == 6) {
        for (size_t i = 0; i < sizeof systems / sizeof systems[0]; i++)
            if (!strcmp(argv[1], systems[i]->name))
                load.system = systems[i];
        load.resumes = !strcmp(argv[3], "resume");
        for (int i = 0; i <= OP_LIST; i++)
            if (!strcmp(load.resumes ? "put" : argv[3], operations[i]))
                op = i;
        load.count = load.resumes ? 1 : atol(argv[4]);
    }
    if (!load.system || op < 0 || load.count < 1 || !(atof(argv[5]) > 0))
        errx(2, "usage: SYSTEM TARGET OPERATION CLIENTS SECONDS");
    load.target = argv[2];
    load.operation = argv[3];
    load.length_ns = (uint64_t)(atof(argv[5]) * 1e9);
    load.serial = uv_hrtime();
    srandom((unsigned)getpid());
    load.clients = calloc((size_t)load.count, sizeof *load.clients);
    if (!load.clients)
        errx(1, "out of memory");
    uv_timer_init(uv_default_loop(), &load.retry);
    uv_timer_init(uv_default_loop(), &limit);
    uv_timer_start(&limit, on_time_limit,
                   load.length_ns / 1000000 + PATIENCE_MS, 0);
    for (long i = 0; i < load.count; i++) {
        load.clients[i].op = (enum operation)op;
        connect_client(&load.clients[i]);
        ask(&load.clients[i]);
    }
    return uv_run(uv_default_loop(), UV_RUN_DEFAULT);
}
