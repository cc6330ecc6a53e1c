/* job_load.c - the closed-loop load of jobs.py and guards.py.
 *
 *   job_load PORT[:CA_FILE] CONNECTIONS WARM_UP SECONDS ROUNDS KEYS < STEPS
 *
 * Each connection to 127.0.0.1 repeats a round of steps: for WARM_UP seconds,
 * and then until SECONDS or ROUNDS are over. Each part prints a line with its
 * rounds, seconds, p99 in ms, errors, and longest pause between rounds in ms.
 * The last rounds are not awaited: Valkey can take a second to answer a WAITAOF
 * that no other request follows.
 *
 * A step is "KIND COUNT SIZE\n", followed by SIZE bytes to send. Its kind is
 *   r  Redis commands, with COUNT replies
 *   ?  the same, but the round ends here unless the last reply was nil
 *   k  the same as r, and the first string in the replies is kept
 *   h  an HTTP scan, with COUNT records
 *   w  any other HTTP request
 *   =  before the steps, with COUNT 0: the string that is kept at first
 *
 * In the bytes, '@', a letter, any character and ten dots form a field, which
 * is replaced by a number. Equal fields of a round get equal numbers.
 *   R  one of KEYS    K  the same, but a tenth of them get half of the draws
 *   U  unique         T  now, in ms    W  a second ago    S  now, in seconds
 * "@@" is replaced by the kept string, with its RESP framing. */
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>

#include "tests/bench/loopback.h"

enum { FIELD = 13, STEPS_MAX = 8, BYTES_MAX = 1 << 19, BUCKETS = 100000 };
enum { KEPT_MAX = 1 << 14 };

struct step {
    char kind;
    long count;
    size_t size;
    char bytes[BYTES_MAX];
};

struct connection {
    struct loopback socket;
    const struct step *step;
    long due; /* replies and array elements */
    bool nil, keeps;
    char kept[KEPT_MAX];
    uint64_t seed;
    double began;
    size_t size;
    char in[BYTES_MAX];
};

static struct step steps[STEPS_MAX + 1]; /* ends with a zeroed one */
static char first_kept[KEPT_MAX];
static uint64_t keys;
static long errors, tenths_of_ms[BUCKETS];

static void require(bool condition, const char *otherwise)
{
    if (condition)
        return;
    fprintf(stderr, "job_load: %s\n", otherwise);
    exit(1);
}

static void count_error(const char *text)
{
    if (!errors++)
        fprintf(stderr, "job_load: %.*s\n", (int)strcspn(text, "\r"), text);
}

static double now(void)
{
    struct timespec t;

    clock_gettime(CLOCK_REALTIME, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static uint64_t mix(uint64_t x)
{
    for (int i = 0; i < 3; i++)
        x = (x ^ x >> 31) * 0x9e3779b97f4a7c15u + 1;
    return x ^ x >> 32;
}

static uint64_t number(const struct connection *c, const char *field)
{
    uint64_t h = mix(c->seed + (uint64_t)field[1] * 256 + (uint64_t)field[2]);
    double u = (double)(h >> 11) / 0x1p53;

    switch (field[1]) {
    case 'K':
        return (uint64_t)(u * u * u * (double)keys) * 1000003 % keys;
    case 'R':
        return h % keys;
    case 'T':
        return (uint64_t)(c->began * 1000);
    case 'W':
        return (uint64_t)(c->began * 1000) - 1000;
    case 'S':
        return (uint64_t)c->began;
    default:
        return h;
    }
}

static void send_step(struct connection *c)
{
    static char out[BYTES_MAX + KEPT_MAX];
    const struct step *s = c->step;
    size_t size = s->size;

    if (s == steps) {
        c->seed = mix(c->seed);
        c->began = now();
    }
    memcpy(out, s->bytes, s->size + 1);
    for (char *p = strchr(out, '@'); p; p = strchr(p, '@')) {
        if (p[1] == '@') {
            const size_t kept = strlen(c->kept);
            memmove(p + kept, p + 2, strlen(p + 2) + 1);
            p = mempcpy(p, c->kept, kept);
            size += kept - 2;
            continue;
        }
        uint64_t n = number(c, p);
        for (int i = FIELD; i--; n /= 10)
            p[i] = (char)('0' + n % 10);
    }
    c->due = s->count;
    c->keeps = s->kind == 'k';
    require(loopback_write(c->socket, out, size) == (ssize_t)size,
            "cannot send");
}

static bool parse_scan(struct connection *c)
{
    static const char done[] = "\"done\":true,\"count\":";
    const char *last;

    require(c->size < 12 || !memcmp(c->in + 9, "200", 3), c->in);
    if (c->size < 7 || strcmp(c->in + c->size - 7, "\r\n0\r\n\r\n") != 0)
        return false;
    last = strstr(c->in, done);
    if (!last || atol(last + strlen(done)) != c->due)
        count_error("a scan returned the wrong number of records");
    c->size = 0;
    return true;
}

static bool parse_response(struct connection *c)
{
    static const char field[] = "\r\nContent-Length:";
    const char *end = strstr(c->in, "\r\n\r\n");
    const char *length = strcasestr(c->in, field);

    if (!end || (length && c->size < (size_t)(end + 4 - c->in) +
                                         (size_t)atol(length + strlen(field))))
        return false;
    if (c->in[9] != '2')
        count_error(end + 4);
    c->size = 0;
    return true;
}

static bool parse_replies(struct connection *c)
{
    const char *p = c->in, *eol;

    while (c->due && (eol = memchr(p, '\n', c->size))) {
        long n = atol(p + 1);
        size_t size = (size_t)(eol + 1 - p + (*p == '$' && n >= 0 ? n + 2 : 0));
        if (size > c->size)
            break;
        if (*p == '-')
            count_error(p);
        c->nil = *p == '$' && n < 0;
        if (*p == '$' && c->keeps) {
            require(size < KEPT_MAX, "a string is too long to keep");
            *(char *)mempcpy(c->kept, p, size) = 0;
            c->keeps = false;
        }
        c->due += (*p == '*' && n > 0 ? n : 0) - 1;
        c->size -= size;
        p += size;
    }
    memmove(c->in, p, c->size);
    return !c->due;
}

/* Reads replies and sends the next step. Returns true at the end of a round. */
static bool receive(struct connection *c)
{
    ssize_t got =
        loopback_read(c->socket, c->in + c->size, BYTES_MAX - 1 - c->size);

    if (got < 0 && errno == EAGAIN)
        return false;
    require(got > 0, "the connection was closed");
    c->size += (size_t)got;
    c->in[c->size] = 0;
    if (!(c->step->kind == 'h'   ? parse_scan(c)
          : c->step->kind == 'w' ? parse_response(c)
                                 : parse_replies(c)))
        return false;
    c->step++;
    if (!c->step->kind || (c->step->kind == '?' && !c->nil))
        return true;
    send_step(c);
    return false;
}

static void read_steps(void)
{
    size_t size;

    if (scanf("= 0 %zu%*c", &size) == 1)
        require(size < KEPT_MAX && fread(first_kept, size, 1, stdin),
                "the kept string is incomplete or too long");
    for (struct step *s = steps;
         scanf("%c %ld %zu%*c", &s->kind, &s->count, &s->size) == 3; s++)
        require(s < steps + STEPS_MAX && s->size < BYTES_MAX &&
                    fread(s->bytes, s->size, 1, stdin),
                "a step is incomplete or too long, or there are too many");
    require(steps->size, "there is no step");
}

static void connect_to(struct connection *c, const char *target, int poll)
{
    c->socket = loopback_connect(target);
    c->seed = mix((uint64_t)(now() * 1e6)) + (uint64_t)c->socket.fd;
    c->step = steps;
    memcpy(c->kept, first_kept, KEPT_MAX);
    epoll_ctl(poll, EPOLL_CTL_ADD, c->socket.fd,
              &(struct epoll_event){EPOLLIN, {c}});
}

static void report(long rounds, double seconds, double pause)
{
    int p99 = 0;

    for (long sum = tenths_of_ms[0]; sum * 100 < rounds * 99;)
        sum += tenths_of_ms[++p99];
    printf("%ld %.4f %.1f %ld %.1f\n", rounds, seconds, p99 / 10.0, errors,
           pause * 1e3);
    fflush(stdout);
    memset(tenths_of_ms, 0, sizeof tenths_of_ms);
    errors = 0;
}

/* Returns with the first round that ends after `seconds`. */
static void run(int poll, double seconds, long rounds_max)
{
    struct epoll_event events[64];
    const double began = now();
    double last = began, pause = 0;
    long rounds = 0;

    while (!rounds || (last < began + seconds && rounds < rounds_max)) {
        int n = epoll_wait(poll, events, 64, 30000);
        require(n, "no reply for 30 s");
        for (int i = 0; i < n; i++) {
            struct connection *c = events[i].data.ptr;
            double t;
            size_t took;
            if (!receive(c))
                continue;
            t = now();
            took = t > c->began ? (size_t)((t - c->began) * 1e4) : 0;
            tenths_of_ms[took < BUCKETS ? took : BUCKETS - 1]++;
            pause = t - last > pause ? t - last : pause;
            last = t;
            rounds++;
            c->step = steps;
            send_step(c);
        }
    }
    report(rounds, last - began, pause);
}

int main(int argc, char **argv)
{
    int n, poll = epoll_create1(0);
    struct connection *all;

    require(argc == 7 && atoi(argv[2]) > 0 && atol(argv[6]) > 0,
            "usage: PORT[:CA_FILE] CONNECTIONS WARM_UP SECONDS ROUNDS KEYS "
            "< STEPS");
    n = atoi(argv[2]);
    keys = (uint64_t)atol(argv[6]);
    all = calloc((size_t)n, sizeof *all);
    require(all, "out of memory");
    read_steps();
    for (int i = 0; i < n; i++)
        connect_to(&all[i], argv[1], poll);
    for (int i = 0; i < n; i++)
        send_step(&all[i]);
    run(poll, atof(argv[3]), LONG_MAX);
    run(poll, atof(argv[4]), atol(argv[5]));
    free(all);
    return 0;
}
