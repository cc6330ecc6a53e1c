/* open_load.c - the load of overload.py and percentiles.py.
 *
 *   open_load [--alone] PORT[:CA_FILE] CONNECTIONS DEPTH KEYS REPLIES
 *             RATE SECONDS... < REQUEST
 *
 * Sends REQUEST, which has REPLIES replies, to 127.0.0.1. Each run of twelve
 * '#' in it becomes a random number below KEYS. Each pair of RATE and SECONDS
 * is a phase, which begins a second after the last reply of the one before.
 *
 * Requests are due at fixed times, whether or not earlier ones were answered,
 * and their latency counts from then. At high rates, several are due together.
 * With a RATE of 0, each connection instead keeps DEPTH requests in flight.
 * Two more connections, the bystanders, send one GET or SET at a time, unless
 * the load runs --alone.
 *
 * A phase prints a line with the fields of overload.py's Phase. If its replies
 * are still missing at the time limit, it is the last. SIGUSR1 ends a phase
 * early. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <time.h>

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
    PATIENCE = 40, /* the time limit: 10 s and this many times SECONDS */
};

struct connection {
    struct loopback socket; /* its fd is -1 once it is closed */
    const char *ring;
    long size, ring_size, first; /* bytes: of a request; of all; the offset */
    long replies;                /* to a request */
    long due, answered;          /* requests of this phase */
    long sent;                   /* bytes, likewise */
    long missing; /* replies and array elements of the oldest request */
    bool failed;  /* one of its replies was an error */
    bool full;    /* it waits for EPOLLOUT */
    double asked, longest; /* of a bystander */
    size_t in_size;
    char in[INPUT_MAX];
};

static struct phase {
    double rate, began, end;
    long batch, batches; /* requests that are due together; such so far */
    long pending, done, errors, closed;
} phase;
static struct connection *all; /* the bystanders are last */
static long n, depth, histogram[BUCKETS];
static int poller;
static bool alone;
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

static void flush(struct connection *c)
{
    long left, took = 1;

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

static void count_answer(struct connection *c, double t)
{
    if (c >= all + n) {
        c->longest = t - c->asked > c->longest ? t - c->asked : c->longest;
    } else if (!c->failed) {
        long batch = c->answered / phase.batch * n + (c - all);
        double due =
            phase.rate > 0 ? (double)(batch * phase.batch) / phase.rate : 0;
        long bucket = (long)((t - phase.began - due) * 1e6);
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

static void receive(struct connection *c)
{
    ssize_t got =
        loopback_read(c->socket, c->in + c->in_size, INPUT_MAX - c->in_size);
    const char *p = c->in, *eol;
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
    while ((eol = memchr(p, '\n', c->in_size))) {
        long k = *p == '$' || *p == '*' ? atol(p + 1) : -1;
        size_t size = (size_t)(eol + 1 - p + (*p == '$' && k >= 0 ? k + 2 : 0));
        if (size > c->in_size)
            break;
        if (*p == '-' && !c->failed && !phase.errors)
            fprintf(stderr, "open_load: %.*s\n", (int)(eol - p - 1), p);
        c->failed |= *p == '-';
        c->missing += (*p == '*' && k > 0 ? k : 0) - 1;
        if (!c->missing)
            count_answer(c, t);
        c->in_size -= size;
        p += size;
    }
    memmove(c->in, p, c->in_size);
    if (phase.rate <= 0 && c < all + n && t < phase.end)
        ask(c, depth - (c->due - c->answered));
}

/* Sends what is due at `t`. */
static void offer(double t)
{
    const double until = (t < phase.end ? t : phase.end) - phase.began;

    while ((double)(phase.batches * phase.batch) < until * phase.rate)
        ask(&all[phase.batches++ % n], phase.batch);
    for (struct connection *c = all + n; c < all + n + BYSTANDERS; c++)
        if (!alone && c->due == c->answered && t > c->asked + 0.02 &&
            (t < phase.end || phase.pending > BYSTANDERS)) {
            c->asked = t;
            ask(c, 1);
        }
}

/* Nanoseconds until the next request is due, and at most a millisecond. */
static long pause_ns(void)
{
    const double t = now();
    double left = 1e-3;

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
        if (events[i].events & EPOLLOUT)
            flush(c);
        if (events[i].events != EPOLLOUT)
            receive(c);
    }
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

/* Returns false if replies are missing at the time limit. */
static bool run(double rate, double seconds)
{
    double t, offered = 0;

    memset(histogram, 0, sizeof histogram);
    for (struct connection *c = all; c < all + n + BYSTANDERS; c++)
        c->longest = (double)(c->due = c->answered = c->sent = 0);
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
    for (; phase.pending && t < phase.end + 10 + PATIENCE * seconds; serve())
        offer(t = now());
    printf("%.0f %.1f %ld %ld %ld %.3f %.3f %.3f %.1f %.1f\n", offered,
           (double)phase.done / (now() - phase.began), phase.errors,
           phase.closed, phase.pending, percentile_ms(500), percentile_ms(990),
           percentile_ms(999), all[n].longest * 1e3, all[n + 1].longest * 1e3);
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

static void connect_to(struct connection *c, const char *target)
{
    c->socket = loopback_connect(target);
    c->missing = c->replies;
    fcntl(c->socket.fd, F_SETFL, O_NONBLOCK);
    watch(c, EPOLL_CTL_ADD);
}

int main(int argc, char **argv)
{
    static const char *const others[] = {"GET other\r\n", "SET another 1\r\n"};
    char request[REQUEST_MAX], *ring;
    const long size = (long)fread(request, 1, sizeof request, stdin);

    alone = argc > 1 && !strcmp(argv[1], "--alone");
    argc -= alone;
    argv += alone;
    require(argc >= 8 && argc % 2 == 0 && (n = atol(argv[2])) > 0 &&
                (depth = atol(argv[3])) > 0 && atol(argv[4]) > 0 &&
                atol(argv[5]) > 0 && size && size < REQUEST_MAX,
            "usage: [--alone] PORT[:CA_FILE] CONNECTIONS DEPTH KEYS REPLIES "
            "RATE SECONDS... < REQUEST");
    prctl(PR_SET_TIMERSLACK, 1); /* the default would add 50 us */
    signal(SIGUSR1, end_early);
    ring = make_ring(request, size, atol(argv[4]));
    all = calloc((size_t)n + BYSTANDERS, sizeof *all);
    require(all, "out of memory");
    poller = epoll_create1(0);
    for (long i = 0; i < n + BYSTANDERS; i++) {
        struct connection *c = &all[i];
        c->ring = i < n ? ring : others[i - n];
        c->size = i < n ? size : (long)strlen(c->ring);
        c->ring_size = i < n ? RING * size : c->size;
        c->first = i < n ? i * RING / n * size : 0;
        c->replies = i < n ? atol(argv[5]) : 1;
        connect_to(c, argv[1]);
    }
    for (double end = now() + 0.05; now() < end;)
        serve(); /* the server is still accepting, or ending handshakes */
    for (int i = 6; run(atof(argv[i]), atof(argv[i + 1])) && (i += 2) < argc;)
        sleep(1);
    free(all);
    free(ring);
    return 0;
}
