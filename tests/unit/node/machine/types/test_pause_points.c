/* test_pause_points.c - commands that compute much on few records pause as
 * they go. The scratch host has no pause points of its own. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "node/machine/pause.h"
#include "tests/unit/node/machine/calls/caller.h"

enum { INTERVAL = 1000, MANY = 20000, PAUSES_LEAST = 15 };

struct running {
    struct caller *c;
    struct buf line;
    const char *reply;
};

static void say(void *arg)
{
    struct running *x = arg;

    x->reply = caller_says(x->c, "%s", (const char *)x->line.data);
}

/* Runs `head`, `n` times `each` and `tail`, and returns how often it paused. A
 * # in `each` stands for the repetition's number. */
static unsigned pauses(struct caller *c, const char *head, const char *each,
                       unsigned n, const char *tail)
{
    struct pause p = {.interval = INTERVAL};
    struct running x = {c};
    unsigned count = 0;

    buf_append(&x.line, head, strlen(head));
    for (unsigned i = 0; i < n; i++)
        for (const char *at = each; *at; at++) {
            char *room = (char *)buf_reserve(&x.line, 12);

            *room = *at;
            x.line.size += *at == '#' ? snprintf(room, 12, "%u", i) : 1;
        }
    buf_append(&x.line, tail, strlen(tail) + 1);
    while (!pause_run(&p, say, &x))
        count++;
    if (strchr("!-", *x.reply))
        fail_msg("%s: %s", head, x.reply);
    buf_release(&x.line);
    return count;
}

CALLER_TEST(long_computations_pause)
{
    static const struct {
        const char *head, *each, *tail;
    } commands[] = {
        {"sadd s", " #"}, {"zadd z", " # #"}, {"hset h", " # #"},
        {"rpush l", " #"}, {"geoadd g", " 1 2 #"}, {"pfadd p", " #"},
        {"pfmerge q", " p"}, {"sunion s s"}, {"sdiff s none"},
        {"sintercard 2 s s"}, {"zunion 2 s z"}, {"sort l"}, {"lrem l 0 x"},
        {"geosearch g fromlonlat 1 2 byradius 9 km asc"}, {"spop s 9000"},
        {"srem few", " x#"}, {"srandmember few -20000"},
        {"sscan long 0 match *aaab"}, {"bitop xor out big big"},
        {"lcs a a len"},
        {"bitfield a", " incrby u8 0 1"}, {"xadd x 1", " f #"},
        {"xdel x", " 2-#"}, {"json.set j $ [", "#,", "0]"},
        {"json.numincrby j $[*] 1"}};

    caller_says(*state, "sadd few 1 2");
    caller_says(*state, "setrange a 900 x");
    caller_says(*state, "setrange big 2000000 x");
    pauses(*state, "sadd long ", "aaaaaaaaaa", MANY, "");
    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        const char *head = commands[i].head, *tail = commands[i].tail;
        const char *each = commands[i].each;
        const unsigned n =
            pauses(*state, head, each, each ? MANY : 0, tail ? tail : "");

        if (n < PAUSES_LEAST)
            fail_msg("%s pauses %u times", head, n);
    }
}
