/* open_load.c - the load of overload.py and percentiles.py.
 *
 *   open_load [OPTION...] PORT[:CA_FILE] CONNECTIONS DEPTH KEYS REPLIES
 *             RATE SECONDS... < REQUEST
 *
 *   --alone       no bystanders
 *   --http        REQUEST is HTTP instead of RESP
 *   --library     each connection is a client of the C library, without TLS
 *   --patience S  a connection whose oldest request is that late closes, gives
 *                 up all its requests, and connects again
 *   --slow MS     report how long most requests took more than that; phases
 *                 follow each other without a pause
 *
 * Sends REQUEST, which has REPLIES replies, to 127.0.0.1. Each run of twelve
 * '#' in it becomes a random number below KEYS. Each pair of RATE and SECONDS
 * is a phase, which begins a second after the last reply of the one before.
 *
 * Requests are due at fixed times, whether or not earlier ones were answered,
 * and their latency counts from then. At high rates, several are due together.
 * With a RATE of 0, each connection instead keeps DEPTH requests in flight.
 * Two more connections, the bystanders, send one GET or SET at a time. They
 * have their own process, so that they do not wait for this one's work.
 *
 * A phase prints a line with the fields of overload.py's Phase. If its replies
 * are still missing at the time limit, it is the last. SIGUSR1 ends a phase
 * early. */
#include <fcntl.h>
#include <getopt.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <time.h>

#include "client/coatcheck_loop.h"
#include "client/coatcheck_run.h"
#include "tests/bench/loopback.h"

enum {
    FIELD = 12,
    REQUEST_MAX = 1024,
    RING = 16384, /* requests, prepared before the clock starts */
    INPUT_MAX = 1 << 16,
    WRITES_PER_SECOND = 10000,
    FINE_BUCKETS = 10000,             /* of 1 us */
    BUCKETS = FINE_BUCKETS + 1000000, /* the others are of 100 us */
    BYSTANDERS = 2,
    WORDS_MAX = 16,
    /* Further requests wait here, as for a full socket. With many more, the
     * library's own work on them would take the nodes' CPU time. */
    LIBRARY_DEPTH = 256,
    WINDOWS_PER_SECOND = 10,
    WINDOWS = 1000,
    PATIENCE = 40, /* the time limit: 10 s and this many times SECONDS */
};

/* A client of the library, which outlives its connection until it is closed. */
struct library {
    struct coat_client *client;
    struct connection *connection; /* NULL once that has given up */
};

struct connection {
    struct library *library;
    struct loopback socket; /* its fd is -1 once it is closed */
    const char *ring;
    long size, ring_size, first; /* bytes: of a request; of all; the offset */
    long replies;                /* to a request */
    _Atomic long due, answered;  /* requests of this phase */
    long sent;                   /* bytes, likewise */
    long missing; /* replies and array elements of the oldest request */
    bool failed;  /* one of its replies was an error */
    bool full;    /* it waits for EPOLLOUT */
    double asked; /* of a bystander */
    _Atomic double longest;
    size_t in_size;
    char in[INPUT_MAX];
};

static struct phase {
    double rate, began, end;
    long batch, batches; /* requests that are due together; such so far */
    long pending, done, errors, closed, given_up;
    long slow[WINDOWS]; /* by due time: slow requests, less the others */
} phase;
/* The two processes share these. The bystanders are last. */
static struct connection *all;
static struct {
    _Atomic long errors, closed;
} *faults; /* of the bystanders */
static long n, depth, histogram[BUCKETS];
static int poller;
static bool alone, http, library;
static struct coat_loop *loop; /* with --library */
static const char *target;
static double patience, slow_ms;
static volatile sig_atomic_t ends_early;

static void end_early(int signal_number)
{
    ends_early = signal_number;
}

static void require(bool condition, const char *otherwise)
{
    if (condition)
        return;
    fprintf(stderr, "open_load: %s\n", otherwise);
    exit(1);
}

static double now(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static void watch(struct connection *c, int op)
{
    epoll_ctl(poller, op, c->socket.fd,
              &(struct epoll_event){EPOLLIN | (c->full ? EPOLLOUT : 0), {c}});
}

static void on_reply(const struct coat_reply *reply, void *user);

/* Submits a command in RESP. */
static void submit(struct library *l, const char *request)
{
    struct coat_bytes words[WORDS_MAX] = {};
    char *p;
    const size_t count = strtoul(request + 1, &p, 10);
    enum coat_status status;

    require(count >= 2 && count <= WORDS_MAX, "the library cannot run this");
    for (size_t i = 0; i < count; i++) {
        const size_t size = strtoul(p + strlen("\r\n$"), &p, 10);
        words[i] = COAT_BYTES(p + 2, size);
        p += 2 + size;
    }
    if (!memcmp(words[0].data, "GET\r", 4))
        status = coat_get(l->client, words[1], NULL, on_reply, l);
    else if (!memcmp(words[0].data, "SET\r", 4))
        status = coat_set(l->client, words[1], words[2], NULL, on_reply, l);
    else
        status = coat_run(l->client, words, count, NULL, on_reply, l);
    require(!status, coat_status_text(status));
}

static void flush(struct connection *c)
{
    long left, took = 1;

    if (c->library) {
        const long most = depth > LIBRARY_DEPTH ? depth : LIBRARY_DEPTH;
        for (; c->sent < c->due * c->size &&
               c->sent < (c->answered + most) * c->size;
             c->sent += c->size)
            submit(c->library, c->ring + (c->first + c->sent) % c->ring_size);
        return;
    }
    while (took > 0 && (left = c->due * c->size - c->sent)) {
        long at = (c->first + c->sent) % c->ring_size;
        long size = left < c->ring_size - at ? left : c->ring_size - at;
        took = loopback_write(c->socket, c->ring + at, (size_t)size);
        c->sent += took > 0 ? took : 0;
    }
    if (c->full != (took <= 0)) {
        c->full = took <= 0;
        watch(c, EPOLL_CTL_MOD);
    }
}

static void ask(struct connection *c, long count)
{
    if (c->socket.fd < 0 || !count)
        return;
    c->due += count;
    phase.pending += count;
    if (!c->full)
        flush(c);
}

/* When its oldest request was due, in seconds since the phase began. */
static double due_at(const struct connection *c)
{
    const long batch = c->answered / phase.batch * n + (c - all);

    return phase.rate > 0 ? (double)(batch * phase.batch) / phase.rate : 0;
}

static bool is_late(const struct connection *c, double t)
{
    return patience > 0 && phase.rate > 0 &&
           t - phase.began - due_at(c) >= patience;
}

static void count_speed(const struct connection *c, double t)
{
    const long window = (long)(due_at(c) * WINDOWS_PER_SECOND);

    if (slow_ms > 0 && window < WINDOWS)
        phase.slow[window] +=
            (t - phase.began - due_at(c)) * 1e3 > slow_ms ? 1 : -1;
}

static void count_answer(struct connection *c, double t)
{
    if (c >= all + n) {
        c->longest = t - c->asked > c->longest ? t - c->asked : c->longest;
    } else if (is_late(c, t)) {
        count_speed(c, t + patience);
        phase.given_up++;
        c->failed = false;
    } else if (!c->failed) {
        long bucket = (long)((t - phase.began - due_at(c)) * 1e6);
        count_speed(c, t);
        if (bucket > FINE_BUCKETS)
            bucket = FINE_BUCKETS + (bucket - FINE_BUCKETS) / 100;
        histogram[bucket < BUCKETS ? bucket : BUCKETS - 1]++;
        phase.done++;
    }
    phase.errors += c->failed;
    phase.pending--;
    c->answered++;
    c->missing = c->replies;
    c->failed = false;
}

static void refill(struct connection *c, double t)
{
    if (phase.rate <= 0 && c < all + n && t < phase.end)
        ask(c, depth - (c->due - c->answered));
}

static void note_failure(struct connection *c, const char *text, size_t size)
{
    if (!c->failed && !phase.errors)
        fprintf(stderr, "open_load: %.*s\n", (int)size, text);
    c->failed = true;
}

/* Replies may come in any order, but each counts for the oldest request. */
static void on_reply(const struct coat_reply *reply, void *user)
{
    struct connection *c = ((struct library *)user)->connection;
    const char *text = coat_status_text(reply->status);
    const double t = now();

    if (!c)
        return;
    if (reply->status && reply->status != COAT_NOT_FOUND)
        note_failure(c, text, strlen(text));
    count_answer(c, t);
    refill(c, t);
    flush(c);
}

/* These take one item from the input at `p`, and return its size, or 0 if it is
 * incomplete. */
static size_t take_resp(struct connection *c, const char *p)
{
    const char *eol = memchr(p, '\n', c->in_size);
    long k;
    size_t size;

    if (!eol)
        return 0;
    k = *p == '$' || *p == '*' ? atol(p + 1) : -1;
    size = (size_t)(eol + 1 - p + (*p == '$' && k >= 0 ? k + 2 : 0));
    if (size > c->in_size)
        return 0;
    if (*p == '-')
        note_failure(c, p, (size_t)(eol - p - 1));
    c->missing += (*p == '*' && k > 0 ? k : 0) - 1;
    return size;
}

static size_t take_http(struct connection *c, const char *p)
{
    static const char field[] = "Content-Length:";
    const char *end = memmem(p, c->in_size, "\r\n\r\n", 4), *length;
    size_t body;

    if (!end)
        return 0;
    length = memmem(p, (size_t)(end - p), field, strlen(field));
    body = length ? strtoul(length + strlen(field), NULL, 10) : 0;
    if ((size_t)(end + 4 - p) + body > c->in_size)
        return 0;
    if (p[strlen("HTTP/1.1 ")] != '2')
        note_failure(c, end + 4, body);
    c->missing = 0;
    return (size_t)(end + 4 - p) + body;
}

static void receive(struct connection *c)
{
    ssize_t got =
        loopback_read(c->socket, c->in + c->in_size, INPUT_MAX - c->in_size);
    const char *p = c->in;
    const double t = now();

    if (got < 0 && errno == EAGAIN)
        return;
    if (got <= 0) {
        loopback_close(&c->socket);
        phase.closed++;
        phase.pending -= c->due - c->answered;
        return;
    }
    c->in_size += (size_t)got;
    for (size_t size; (size = (http ? take_http : take_resp)(c, p));) {
        if (!c->missing)
            count_answer(c, t);
        c->in_size -= size;
        p += size;
    }
    memmove(c->in, p, c->in_size);
    refill(c, t);
}

static void open_library(struct connection *c)
{
    struct coat_options options = COAT_OPTIONS;
    char endpoint[32], error[COAT_ERROR_MAX];

    snprintf(endpoint, sizeof endpoint, "127.0.0.1:%d", atoi(target));
    options.endpoints = endpoint;
    /* The node learns the timeout, but only give_up_if_late() acts on it. */
    options.timeout =
        patience > 0 && c < all + n ? (unsigned)(patience * 2000) : 3600000;
    c->library = malloc(sizeof *c->library);
    require(c->library, "out of memory");
    *c->library = (struct library){
        coat_loop_client_new(loop, &options, error, sizeof error), c};
    require(c->library->client, error);
}

static void open_connection(struct connection *c)
{
    c->missing = c->replies;
    c->in_size = 0;
    c->failed = c->full = false;
    if (loop) {
        open_library(c);
        return;
    }
    c->socket = loopback_connect(target);
    fcntl(c->socket.fd, F_SETFL, O_NONBLOCK);
    watch(c, EPOLL_CTL_ADD);
}

static void give_up_if_late(struct connection *c, double t)
{
    if (c->socket.fd < 0 || c->answered == c->due || !is_late(c, t))
        return;
    for (; c->answered < c->due; c->answered++) {
        count_speed(c, t + patience);
        phase.given_up++;
        phase.pending--;
    }
    c->sent = c->due * c->size;
    if (c->library) {
        c->library->connection = NULL;
        coat_client_close(c->library->client, free, c->library);
    } else {
        loopback_close(&c->socket);
    }
    open_connection(c);
}

/* Sends what is due at `t`. */
static void offer(double t)
{
    const double until = (t < phase.end ? t : phase.end) - phase.began;

    for (long i = 0; patience > 0 && i < n; i++)
        give_up_if_late(&all[i], t);
    while ((double)(phase.batches * phase.batch) < until * phase.rate)
        ask(&all[phase.batches++ % n], phase.batch);
}

/* Nanoseconds until the next request is due, and at most a millisecond. */
static long pause_ns(void)
{
    const double t = now();
    double left = 1e-3;

    if (loop && !coat_loop_timeout(loop))
        return 0;
    if (phase.rate > 0 && t < phase.end)
        left = phase.began - t +
               (double)(phase.batches * phase.batch) / phase.rate;
    return left < 0 ? 0 : left < 1e-3 ? (long)(left * 1e9) : 1000000;
}

static void serve(void)
{
    struct epoll_event events[16];
    const struct timespec pause = {0, pause_ns()};
    int ready = epoll_pwait2(poller, events, 16, &pause, NULL);

    require(ready >= 0 || errno != ENOSYS, "this needs Linux 5.11 or later");
    for (int i = 0; i < ready; i++) {
        struct connection *c = events[i].data.ptr;
        if (c && events[i].events & EPOLLOUT)
            flush(c);
        if (c && events[i].events != EPOLLOUT)
            receive(c);
    }
    require(!loop || !coat_loop_process(loop), "the library's loop failed");
}

[[noreturn]] static void stand_by(void)
{
    for (;; serve()) {
        for (struct connection *c = all + n; c < all + n + BYSTANDERS; c++)
            if (c->due == c->answered && now() > c->asked + 0.02) {
                c->asked = now();
                ask(c, 1);
            }
        faults->errors += phase.errors;
        faults->closed += phase.closed;
        phase.errors = phase.closed = 0;
    }
}

/* Waits for the bystanders' current requests, and adds their faults. */
static void join_bystanders(double limit)
{
    for (struct connection *c = all + n; c < all + n + BYSTANDERS; c++) {
        const long due = c->due;
        while (c->answered < due && c->socket.fd >= 0 && now() < limit)
            serve();
        phase.pending += c->answered < due && c->socket.fd >= 0;
    }
    phase.errors += atomic_exchange(&faults->errors, 0);
    phase.closed += atomic_exchange(&faults->closed, 0);
}

static double percentile_ms(long thousandths)
{
    long i = 0;

    for (long sum = histogram[0]; sum * 1000 < phase.done * thousandths;)
        sum += histogram[++i];
    if (i > FINE_BUCKETS)
        i = FINE_BUCKETS + (i - FINE_BUCKETS) * 100;
    return (double)i / 1e3;
}

/* Returns the end of the last window in which most requests were slow. */
static double slow_until(void)
{
    long windows = WINDOWS;

    while (windows && phase.slow[windows - 1] <= 0)
        windows--;
    return (double)windows / WINDOWS_PER_SECOND;
}

/* Returns false if replies are missing at the time limit. */
static bool run(double rate, double seconds)
{
    double t, limit, offered = 0;

    memset(histogram, 0, sizeof histogram);
    for (struct connection *c = all; c < all + n; c++)
        c->due = c->answered = c->sent = 0;
    all[n].longest = all[n + 1].longest = 0;
    t = now();
    phase = (struct phase){rate, t, t + seconds,
                           1 + (long)((rate - 1) / WRITES_PER_SECOND)};
    for (long i = 0; rate <= 0 && i < n; i++)
        ask(&all[i], depth);
    for (; t < phase.end && !ends_early; serve())
        offer(t = now());
    phase.end = t < phase.end ? t : phase.end;
    ends_early = 0;
    for (long i = 0; i < n; i++) /* what the kernel has taken in time */
        offered += (double)all[i].sent / (double)all[i].size;
    offered /= (t = now()) - phase.began;
    limit = phase.end + 10 + PATIENCE * seconds;
    for (; phase.pending && t < limit; serve())
        offer(t = now());
    t = now();
    join_bystanders(limit);
    printf("%.0f %.1f %ld %ld %ld %.3f %.3f %.3f %.1f %.1f %ld %.1f\n", offered,
           (double)phase.done / (t - phase.began), phase.errors,
           phase.closed, phase.pending, percentile_ms(500), percentile_ms(990),
           percentile_ms(999), all[n].longest * 1e3, all[n + 1].longest * 1e3,
           phase.given_up, slow_until());
    return !phase.pending;
}

static char *make_ring(const char *request, long size, long keys)
{
    char *ring = calloc(RING * (size_t)size + 1, 1);

    require(ring, "out of memory");
    for (long i = 0; i < RING; i++)
        memcpy(ring + i * size, request, (size_t)size);
    for (char *p = ring; (p = strstr(p, "############")); p += FIELD)
        for (long i = FIELD, k = random() % keys; i--; k /= 10)
            p[i] = (char)('0' + k % 10);
    return ring;
}

static void parse_options(int argc, char **argv)
{
    static const struct option options[] = {
        {"alone", no_argument, NULL, 'a'},
        {"http", no_argument, NULL, 'h'},
        {"library", no_argument, NULL, 'l'},
        {"patience", required_argument, NULL, 'p'},
        {"slow", required_argument, NULL, 's'},
        {}};

    for (int o; (o = getopt_long(argc, argv, "+", options, NULL)) != -1;) {
        require(o != '?', "see the options in open_load.c");
        alone |= o == 'a';
        http |= o == 'h';
        library |= o == 'l';
        if (o == 'p')
            patience = atof(optarg);
        if (o == 's')
            slow_ms = atof(optarg);
    }
}

static void *shared_memory(size_t size)
{
    void *p = mmap(NULL, size, PROT_READ | PROT_WRITE,
                   MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    require(p != MAP_FAILED, "out of memory");
    return p;
}

/* Returns true in the bystanders' process, which ends with this one. */
static bool fork_bystanders(void)
{
    const pid_t parent = getpid(), child = fork();

    require(child >= 0, "cannot fork");
    if (!child && (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent))
        exit(1);
    return !child;
}

static void open_poller(void)
{
    char error[COAT_ERROR_MAX];

    poller = epoll_create1(0);
    if (!library)
        return;
    require((loop = coat_loop_new(error, sizeof error)), error);
    epoll_ctl(poller, EPOLL_CTL_ADD, coat_loop_fd(loop),
              &(struct epoll_event){EPOLLIN});
}

int main(int argc, char **argv)
{
    static const char *const others[][BYSTANDERS] = {
        {"*2\r\n$3\r\nGET\r\n$5\r\nother\r\n",
         "*3\r\n$3\r\nSET\r\n$7\r\nanother\r\n$1\r\n1\r\n"},
        {"GET /v1/kv/other HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n",
         "PUT /v1/kv/another HTTP/1.1\r\nHost: 127.0.0.1\r\n"
         "Content-Length: 1\r\n\r\n1"}};
    char request[REQUEST_MAX], *ring;
    const long size = (long)fread(request, 1, sizeof request, stdin);
    bool stands_by;

    parse_options(argc, argv);
    argc -= optind - 1;
    argv += optind - 1;
    require(argc >= 8 && argc % 2 == 0 && (n = atol(argv[2])) > 0 &&
                (depth = atol(argv[3])) > 0 && atol(argv[4]) > 0 &&
                atol(argv[5]) > 0 && size && size < REQUEST_MAX,
            "usage: [OPTION...] PORT[:CA_FILE] CONNECTIONS DEPTH KEYS REPLIES "
            "RATE SECONDS... < REQUEST");
    prctl(PR_SET_TIMERSLACK, 1); /* the default would add 50 us */
    signal(SIGUSR1, end_early);
    target = argv[1];
    ring = make_ring(request, size, atol(argv[4]));
    all = shared_memory(((size_t)n + BYSTANDERS) * sizeof *all);
    faults = shared_memory(sizeof *faults);
    stands_by = !alone && fork_bystanders();
    open_poller();
    for (long i = stands_by ? n : 0; i < n + (stands_by ? BYSTANDERS : 0);
         i++) {
        struct connection *c = &all[i];
        c->ring = i < n ? ring : others[http][i - n];
        c->size = i < n ? size : (long)strlen(c->ring);
        c->ring_size = i < n ? RING * size : c->size;
        c->first = i < n ? i * RING / n * size : 0;
        c->replies = i < n ? atol(argv[5]) : 1;
        open_connection(c);
    }
    if (stands_by)
        stand_by();
    for (double end = now() + 0.05; now() < end;)
        serve(); /* the server is still accepting, or ending handshakes */
    for (int i = 6; run(atof(argv[i]), atof(argv[i + 1])) && (i += 2) < argc;)
        sleep(slow_ms > 0 ? 0 : 1);
    free(ring);
    return 0;
}
