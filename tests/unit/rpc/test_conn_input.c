/* test_conn_input.c - a recipient can keep a large message without copying. */
#include "tests/unit/rpc/bench.h"

#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "proto/base/rng.h"
#include "rpc/conn_private.h"

/* A test message is a u32 size followed by one repeated byte. */
enum { BIG = 3000000, SMALL = 5000, MANY = 24 };

/* The messages whose memory was retained instead of copied. */
static struct {
    struct blob *memory;
    struct slice bytes;
} kept[MANY];
static unsigned n_kept;

static uint8_t letter(unsigned message)
{
    return (uint8_t)('a' + message);
}

static size_t take(struct conn *c, struct slice bytes, size_t *wanted)
{
    struct bench *b = conn_user(c);
    size_t size = bytes.size < 4 ? 4 : 4 + get_u32(bytes.data);
    struct slice text;

    if (bytes.size < size) {
        *wanted = size;
        return 0;
    }
    text = slice_of(bytes.data + 4, size - 4);
    assert_int_equal(text.data[0], letter(b->frames));
    assert_int_equal(text.data[text.size - 1], letter(b->frames));
    if (text.size >= BIG) {
        struct blob *memory = conn_memory(c, text);
        assert_non_null(memory);
        kept[n_kept].memory = blob_ref(memory);
        kept[n_kept++].bytes = text;
    }
    assert_null(conn_memory(c, slice_str("elsewhere")));
    b->frames++;
    return size;
}

static void put(struct buf *out, unsigned message, size_t size)
{
    buf_u32(out, (uint32_t)size);
    memset(buf_grow(out, size), letter(message), size);
}

/* Breaks if new input overwrites a retained message, or the bytes after it are
 * lost. */
TEST(a_large_message_stays_as_it_is)
{
    struct buf all = {0};
    struct bench b;
    struct rng rng;
    size_t at = 0;

    rng_init(&rng, 7);
    bench_open_bytes(&b, conn_options_default(), take);
    for (unsigned i = 0; i < MANY; i++)
        put(&all, i, i % 3 ? SMALL : BIG + i);
    while (at < all.size) {
        size_t n = MIN_OF(all.size - at, 1 + rng_below(&rng, 200000));
        ssize_t done = send(b.fd, all.data + at, n,
                            MSG_DONTWAIT | MSG_NOSIGNAL);
        at += done > 0 ? (size_t)done : 0;
        uv_run(&b.loop, UV_RUN_NOWAIT);
    }
    BENCH_UNTIL(&b, b.frames == MANY);
    assert_int_equal(n_kept, MANY / 3);
    assert_null(b.conn->in.data);
    bench_close(&b);
    for (unsigned i = 0; i < n_kept; i++) {
        assert_int_equal(kept[i].bytes.size, BIG + 3 * i);
        for (size_t k = 0; k < kept[i].bytes.size; k++)
            if (kept[i].bytes.data[k] != letter(3 * i))
                fail_msg("message %u was changed at %zu", 3 * i, k);
        assert_int_equal(atomic_load(&kept[i].memory->refs), 1);
        blob_unref(kept[i].memory);
    }
    buf_release(&all);
}

/* Breaks if a 16 MiB value delays small requests by tens of milliseconds. */
TEST(a_large_message_comes_in_pieces_with_turns_between)
{
    struct conn_options o = conn_options_default();
    struct buf all = {0};
    struct bench b;
    size_t at = 0;

    o.reading_ms = 60000;
    n_kept = 0;
    bench_open_bytes(&b, o, take);
    put(&all, 0, BIG);
    while (!b.frames) {
        uint64_t before = conn_set_stats(b.set).bytes_in;
        if (at < all.size) {
            ssize_t n = send(b.fd, all.data + at, all.size - at,
                             MSG_DONTWAIT | MSG_NOSIGNAL);
            at += n > 0 ? (size_t)n : 0;
        }
        conn_set_flush(b.set);
        uv_run(&b.loop, UV_RUN_NOWAIT);
        assert_true(conn_set_stats(b.set).bytes_in - before <=
                    (uint64_t)2 * TURN_SIZE);
    }
    bench_close(&b);
    blob_unref(kept[0].memory);
    buf_release(&all);
}

/* Breaks if merely announcing a large message makes the node allocate for
 * it. */
TEST(allocation_follows_received_bytes)
{
    struct buf first = {0};
    struct bench b;

    bench_open_bytes(&b, conn_options_default(), take);
    put(&first, 0, BIG);
    raw_send(b.fd, slice_of(first.data, BIG / 9));
    BENCH_UNTIL(&b, conn_set_stats(b.set).bytes_in == BIG / 9);
    assert_true(b.conn->in.cap < BIG / 4);
    raw_send(b.fd, slice_of(first.data + BIG / 9, BIG / 8));
    BENCH_UNTIL(&b, conn_set_stats(b.set).bytes_in == BIG / 9 + BIG / 8);
    assert_in_range(b.conn->in.cap, BIG, BIG + 2 * READ_SIZE);
    buf_release(&first);
    bench_close(&b); /* with the message incomplete */
}

static unsigned moves;

/* Like a parser of many small arguments, it only ever wants one more byte. */
static size_t take_blindly(struct conn *c, struct slice bytes, size_t *wanted)
{
    static size_t cap;

    moves += c->in.cap != cap;
    cap = c->in.cap;
    *wanted = bytes.size + 1;
    return 0;
}

/* Breaks if a SADD of a million members takes seconds to arrive. */
TEST(a_message_of_unknown_size_is_rarely_copied)
{
    static const uint8_t piece[10000];
    struct bench b;

    bench_open_bytes(&b, conn_options_default(), take_blindly);
    for (size_t sent = sizeof piece; sent <= 2 * (size_t)BIG;
         sent += sizeof piece) {
        raw_send(b.fd, slice_of(piece, sizeof piece));
        BENCH_UNTIL(&b, conn_set_stats(b.set).bytes_in == sent);
    }
    assert_in_range(moves, 1, 35);
    bench_close(&b);
}
