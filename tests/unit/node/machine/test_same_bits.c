/* test_same_bits.c - logged commands with floating point give the same bits on
 * every processor. The checksums were taken on x86-64; tests/arm64 runs this on
 * arm64. A changed checksum means that replicas would diverge. */
#include "tests/unit/test.h"

#include <inttypes.h>
#include <stdio.h>

#include "proto/base/crc.h"
#include "proto/base/rng.h"
#include "tests/unit/node/machine/calls/caller.h"

enum { ROUNDS = 300 };

/* '#' is a number between -80 and 80, '?' is such a number or an extreme one,
 * '@' is one of 16 names with bytes on both sides of 0x80, '$' a new name. */
static void expand(char letter, struct rng *r, struct buf *line)
{
    static const char *const extremes[] = {
        "0", "-0", "inf", "-inf", "nan", "-nan", "5e-324", "2.3e-308", "1e-30",
        "1.7e308", "-1.7e308", "1e400", "9223372036854775808", "-1e19", "2e19",
        "4294967296", "9007199254740993", "0x1.8p-3"};
    uint64_t n = rng_next(r);
    char text[40] = {letter};

    if (letter == '?' && !rng_below(r, 4))
        snprintf(text, sizeof text, "%s", extremes[n % ARRAY_LEN(extremes)]);
    else if (letter == '?' || letter == '#')
        snprintf(text, sizeof text, "%d.%" PRIu64, (int)(n % 159) - 79,
                 n >> rng_below(r, 64));
    else if (letter == '@')
        text[0] = (char)(0x78 + n % 16);
    else if (letter == '$')
        snprintf(text, sizeof text, "\xe9%" PRIx64 "\xff", n >> n % 32);
    buf_append(line, text, strlen(text));
}

/* The checksum of the binary replies to commands that each end with ';'. */
static uint32_t checksum(struct caller *c, const char *commands)
{
    struct buf line = {0}, replies = {0};
    struct rng r = {1};
    uint32_t sum, all = 0, succeeded = 0;

    for (int round = 0; round < ROUNDS; round++) {
        uint32_t command = 1;
        for (const char *at = commands; *at; at++) {
            if (*at != ';') {
                expand(*at, &r, &line);
                continue;
            }
            if (*caller_says(c, "%.*s", (int)line.size, line.data) != '-')
                succeeded |= command;
            all |= command;
            command <<= 1;
            buf_append(&replies, c->answer.data, c->answer.size);
            buf_clear(&line);
        }
    }
    assert_int_equal(succeeded, all); /* no command is mistyped */
    sum = crc32c(0, replies.data, replies.size);
    buf_release(&line);
    buf_release(&replies);
    return sum;
}

/* Would break with long double, which has 113 bits on arm64. */
CALLER_TEST(increments_have_fixed_bits)
{
    const char *commands = "set s ?;incrbyfloat s ?;incrbyfloat s #;"
                           "hset h f ?;hincrbyfloat h f ?;hincrbyfloat h f #;";

    assert_int_equal(checksum(*state, commands), 0x59b14ed7);
}

/* Would break if a NaN were stored, or if names were compared as char. */
CALLER_TEST(scores_have_fixed_bits)
{
    const char *commands =
        "zadd a ? @;zadd b ? @;zincrby a ? @;zcount a ? (?;"
        "zunionstore u 2 a b weights ? ?;zrange u 0 -1 withscores;zscan u 0;"
        "zinterstore u 2 a b weights ? ? aggregate min;dump u;"
        "zunion 2 a b weights ? ? aggregate max withscores;"
        "rpush l ? ? ? ?;sort l;del l;sort a alpha;";

    assert_int_equal(checksum(*state, commands), 0x3c1c68ff);
}

/* Would break with a fused multiply-add, or with a cast out of range. */
CALLER_TEST(positions_and_distances_have_fixed_bits)
{
    const char *commands =
        "geoadd g ? ? @ # # @;zadd g ? odd;geopos g @ odd;geohash g @ odd;"
        "geodist g @ odd;"
        "geosearchstore d g fromlonlat # # byradius 9000 km storedist;dump d;"
        "geosearchstore d g frommember odd bybox 9000 ? mi storedist;dump d;"
        "geosearch g frommember @ byradius ? km withhash withcoord;"
        "geosearchstore d g bypolygon 3 # # # # ? ? storedist;dump d;";

    assert_int_equal(checksum(*state, commands), 0xa4d0ad50);
}

CALLER_TEST(documents_have_fixed_bits)
{
    const char *commands = "json.set j . [#,?,7];json.numincrby j * ?;"
                           "json.nummultby j * ?;json.get j;";

    assert_int_equal(checksum(*state, commands), 0xa779eafc);
}

CALLER_TEST(hyperloglogs_have_fixed_bits)
{
    const char *commands = "pfadd p $ $ $ $ $ $ $ $;pfcount p;get p;";

    assert_int_equal(checksum(*state, commands), 0x1fc74e70);
}
