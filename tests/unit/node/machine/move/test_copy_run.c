/* test_copy_run.c - a slot move copies the records that its target needs, and
 * no others. */
#include "tests/unit/node/machine/two_groups.h"

#include <stdio.h>

enum { NOW = 1000000, KEYS = 200 };

static struct side a;
static uint8_t slots[MOVE_SLOT_BYTES];
static struct buf page;

static struct slice key_of(unsigned i)
{
    static char text[16];

    snprintf(text, sizeof text, "key%u", i);
    return slice_str(text);
}

static enum status step(enum move_step_kind kind, uint32_t pass, uint32_t done)
{
    return side_step(&a, NOW,
                     &(struct move_step){.kind = kind, .id = 3, .other = 2,
                                         .pass = pass, .done = done,
                                         .slots = slots});
}

/* Starts a move of half of all slots. */
static int setup(void **state)
{
    (void)state;
    side_init(&a, 1, 100);
    memset(slots, 0x55, sizeof slots);
    for (unsigned i = 0; i < KEYS; i++) {
        struct operation o = {.op = OP_SET, .key = key_of(i),
                              .value = slice_str("value")};
        side_do(&a, NOW, &o);
    }
    assert_int_equal(step(MOVE_STEP_OUT, 0, 0), STATUS_OK);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    side_release(&a);
    buf_release(&page);
    return 0;
}

/* Reads copy pass `pass` of the slot move in pages of `bytes`, calling `each`
 * per item. Pass 1 has all records, later ones the changes. Returns the number
 * of pages. */
static unsigned read_pass(uint32_t pass, uint32_t bytes,
                          void (*each)(const struct copy_item *),
                          struct copy_head *head)
{
    struct move at = {.id = 3, .pass = pass};
    unsigned n = 0;

    do {
        struct copy_reader r;
        struct copy_item item;
        assert_true(side_page(&a.r.store, &at, bytes, &page));
        r = copy_reader_of(buf_slice(&page));
        assert_int_equal(r.head.after, copy_cursor_hash(buf_slice(&at.at)));
        while (copy_next(&r, &item)) {
            if (item.kind != COPY_HERE)
                each(&item);
            copy_position_after(&item, &at.at);
        }
        *head = r.head;
        assert_in_range(++n, 1, 10 * KEYS);
    } while (!(head->flags & COPY_END));
    move_release(&at);
    return n;
}

static unsigned seen[KEYS], results, gone;
static uint64_t acknowledged;

static void note(const struct copy_item *i)
{
    unsigned n;

    if (i->kind == COPY_RESULT) {
        results++;
    } else if (i->kind == COPY_CLIENT) {
        acknowledged = get_u64(i->value.data);
    } else {
        char text[16] = {0};
        memcpy(text, i->key.data + 8, i->key.size - 8); /* skips "key" */
        n = (unsigned)atoi(text);
        assert_true(move_has(slots, slot_of(key_of(n))));
        seen[n]++;
        gone += i->kind == COPY_GONE;
    }
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

FIXTURE_TEST(copy_run_gives_each_record_of_the_slots_once)
{
    struct copy_head head;
    unsigned pages;

    memset(seen, 0, sizeof seen);
    pages = read_pass(1, 300, note, &head);
    assert_true(pages > 5);
    assert_int_equal(head.flags, COPY_END);
    assert_int_equal(head.clock, NOW);
    assert_int_equal(head.marked_keys, 0);
    for (unsigned i = 0; i < KEYS; i++)
        assert_int_equal(seen[i], move_has(slots, slot_of(key_of(i))));
    /* A page has room for one item, whatever its size. */
    memset(seen, 0, sizeof seen);
    assert_true(read_pass(1, 1, note, &head) >= pages);
}

FIXTURE_TEST(copy_run_gives_what_has_changed)
{
    struct copy_head head;
    unsigned moving = 0, all = 0;

    for (unsigned i = 0; i < 20; i++) {
        side_do(&a, NOW,
                &(struct operation){.op = i % 3 ? OP_DELETE : OP_SET,
                                    .key = key_of(i)});
        moving += move_has(slots, slot_of(key_of(i)));
    }
    read_pass(1, 0, note, &head);
    assert_int_equal(head.marked_keys, moving);
    assert_true(head.marked_bytes > moving * 9);
    assert_int_equal(step(MOVE_STEP_FREEZE, 2, 1), STATUS_OK);
    memset(seen, 0, sizeof seen);
    gone = 0;
    assert_true(read_pass(2, 100, note, &head) > 1);
    assert_int_equal(head.flags, COPY_END | COPY_FROZEN);
    assert_int_equal(head.version, a.r.index << 10);
    for (unsigned i = 0; i < KEYS; i++)
        all += seen[i];
    assert_int_equal(all, moving);
    assert_true(gone > 0 && gone < moving);
}

/* The source serves a slot move's records only from a store that is at the
 * requested move and copy pass. */
FIXTURE_TEST(copy_run_refuses_another_moment)
{
    struct move at = {.id = 3, .pass = 2};

    assert_false(side_page(&a.r.store, &at, 0, &page));
    assert_int_equal(step(MOVE_STEP_PASS, 2, 1), STATUS_OK);
    assert_true(side_page(&a.r.store, &at, 0, &page));
    at.id = 4;
    assert_false(side_page(&a.r.store, &at, 0, &page));
    at = (struct move){.id = 3, .pass = 1};
    assert_false(side_page(&a.r.store, &at, 0, &page));
    assert_int_equal(page.size, 0);
}

static void write_as(uint64_t sequence, uint64_t acked)
{
    const struct session q = {.client = {9}, .sequence = sequence,
                              .acknowledged = acked, .not_after = NOW + 1000};
    unsigned i = 0;

    while (!move_has(slots, slot_of(key_of(i))))
        i++;
    side_add(&a, 0, &(struct operation){.op = OP_SET, .key = key_of(i)}, &q);
    rig_close(&a.r, NOW);
    side_run(&a);
}

/* A slot move also copies which replies each client has acknowledged. Otherwise
 * the target could execute a duplicate of such a write. */
FIXTURE_TEST(copy_run_reports_acknowledged_replies)
{
    struct copy_head head;

    write_as(1, 0);
    write_as(2, 0);
    results = 0;
    read_pass(1, 0, note, &head);
    assert_int_equal(results, 2);
    assert_int_equal(acknowledged, 0);
    assert_int_equal(step(MOVE_STEP_FREEZE, 2, 1), STATUS_OK);
    /* Write to a slot that is not moving. These writes are not marked for
     * copying, but they acknowledge the client's earlier replies, which drops
     * those from the cache. */
    for (unsigned i = 0; i < 4; i++) {
        const struct session q = {.client = {9}, .sequence = 3 + i,
                                  .acknowledged = 3, .not_after = NOW + 1000};
        unsigned k = 0;
        while (move_has(slots, slot_of(key_of(k))))
            k++;
        side_add(&a, 0, &(struct operation){.op = OP_SET, .key = key_of(k)},
                 &q);
        rig_close(&a.r, NOW);
        side_run(&a);
    }
    results = 0;
    read_pass(2, 0, note, &head);
    assert_int_equal(results, 0);
    assert_int_equal(acknowledged, 3);
}

/* Would break: each batch of a slot move repeats the client session that ended
 * the previous batch and has no room for the next item, so the move never
 * ends. */
FIXTURE_TEST(copy_run_goes_on_behind_a_client)
{
    static char large[500];
    struct copy_head head;
    unsigned i = 0;

    write_as(1, 0);
    assert_int_equal(step(MOVE_STEP_PASS, 2, 0), STATUS_OK);
    while (!move_has(slots, slot_of(key_of(i))))
        i++;
    side_do(&a, NOW,
            &(struct operation){.op = OP_SET, .key = key_of(i),
                                .value = slice_of(large, sizeof large)});
    assert_int_equal(step(MOVE_STEP_FREEZE, 3, 0), STATUS_OK);
    memset(seen, 0, sizeof seen);
    read_pass(3, 200, note, &head);
    assert_int_equal(head.flags, COPY_END | COPY_FROZEN);
    /* The key is sent once for each copy pass in which it was written. */
    assert_int_equal(seen[i], 2);
}

static unsigned seeks;

static void counted_seek(void *of, struct slice key)
{
    seeks++;
    table_seek(of, key);
}

/* Would break: a slot move seeks to each deleted key. In RocksDB each such seek
 * scans all tombstones, so a move under load never ends. */
FIXTURE_TEST(copy_run_does_not_seek_what_has_gone)
{
    struct table_walk w = {.t = &a.r.store};
    struct copy_source from = table_source(&w);
    struct copy_reader r;
    struct copy_item item;
    unsigned deleted = 0;

    from.seek = counted_seek;
    for (unsigned i = 0; i < KEYS; i++)
        side_do(&a, NOW, &(struct operation){.op = OP_DELETE,
                                             .key = key_of(i)});
    assert_int_equal(step(MOVE_STEP_PASS, 2, 0), STATUS_OK);
    assert_int_equal(
        copy_run(&from, &(struct copy_request){.move = 3, .pass = 2}, &page),
        STATUS_OK);
    r = copy_reader_of(buf_slice(&page));
    while (copy_next(&r, &item))
        deleted += item.kind == COPY_GONE;
    assert_in_range(deleted, KEYS / 4, KEYS);
    assert_in_range(seeks, 1, 2);
}
