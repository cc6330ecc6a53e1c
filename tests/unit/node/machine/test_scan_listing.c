/* test_scan_listing.c - pages with a delimiter, and the seeks they need. */
#include "tests/unit/test.h"

#include "node/machine/scan_run.h"
#include "proto/slot.h"

enum { KEYSPACE = 7, CLOCK = 1000, KEY_BYTES = 9 };

/* A computed store. Key i is i / width, a slash and i. Each number has four
 * digits from 0x80 to 0xff. */
struct table {
    int keys, width;
    int expired;    /* so many first keys */
    bool foreign;   /* the group owns no slot */
    int stop_after; /* keys until a page runs out of time; 0: never */
    unsigned visits, seeks, listed;
};

static struct slice key_at(const struct table *t, int i)
{
    static uint8_t stored[LAYOUT_DATA_PREFIX_BYTES + KEY_BYTES];
    uint8_t key[KEY_BYTES] = {[4] = '/'};

    for (int k = 0; k < 4; k++) {
        key[3 - k] = (uint8_t)(0x80 | i / t->width >> 7 * k);
        key[8 - k] = (uint8_t)(0x80 | i >> 7 * k);
    }
    return slice_of(stored, layout_data_key(stored, KEYSPACE,
                                            slice_of(key, sizeof key)));
}

static int keys_below(const struct table *t, struct slice bound)
{
    int low = 0, high = t->keys;

    while (low < high) {
        int middle = (low + high) / 2;
        if (slice_compare(key_at(t, middle), bound) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void walk(struct table *t, struct scan_run *run)
{
    bool reverse = run->scan.flags & SCAN_REVERSE;
    int low = keys_below(t, buf_slice(&run->lower));
    int high = keys_below(t, buf_slice(&run->upper));
    uint8_t value[LAYOUT_VALUE_HEADER_BYTES];

    for (int i = reverse ? high - 1 : low, n = 1; i >= low && i < high; n++) {
        struct layout_value v = {.expire_at_ms = i < t->expired ? CLOCK : 0};
        layout_value_header(value, &v);
        t->visits++;
        assert_false(scan_run_needs_value(run, key_at(t, i), sizeof value));
        if (!scan_run_take(run, key_at(t, i), slice_of(value, sizeof value)))
            return;
        if (n == t->stop_after) {
            scan_run_stop(run, key_at(t, i));
            return;
        }
        i += reverse ? -1 : 1;
        if (scan_run_seek(run).size) {
            t->seeks++;
            i = keys_below(t, scan_run_seek(run)) - reverse;
        }
    }
}

static struct table list(struct table t, unsigned flags)
{
    struct scan s = {.group = 1, .flags = SCAN_LISTING | flags,
                     .listing.delimiter = slice_str("/")};
    struct group_record record = {.clock_ms = CLOCK};
    uint8_t slots[16 + SLOT_TABLE_BYTES] = {1};
    struct buf request = {0}, out = {0};
    struct scan_page page;
    struct scan_run run;

    memset(slots + 16, t.foreign ? 0 : 0xff, SLOT_TABLE_BYTES);
    do {
        buf_clear(&request);
        scan_encode(&s, &request);
        buf_clear(&out);
        assert_false(
            scan_run_begin(&run, 1, KEYSPACE, buf_slice(&request), &out));
        assert_false(
            scan_run_state(&run, &record, slice_of(slots, sizeof slots)));
        walk(&t, &run);
        assert_false(scan_run_end(&run));
        assert_false(scan_page_decode(buf_slice(&out), &page));
        t.listed += page.records;
        *(flags & SCAN_REVERSE ? &s.end : &s.begin) = page.next;
    } while (page.flags & SCAN_PAGE_MORE);
    buf_release(&request);
    buf_release(&out);
    return t;
}

TEST(a_large_prefix_costs_one_seek)
{
    for (unsigned flags = 0; flags <= SCAN_REVERSE; flags++) {
        struct table t =
            list((struct table){.keys = 1000000, .width = 100000}, flags);
        assert_int_equal(t.listed, 10);
        assert_int_equal(t.seeks, 10);
        assert_int_equal(t.visits, 90);
    }
}

TEST(a_small_prefix_costs_no_seek)
{
    for (unsigned flags = 0; flags <= SCAN_REVERSE; flags++) {
        struct table t = list((struct table){.keys = 60000, .width = 3}, flags);
        assert_int_equal(t.listed, 20000);
        assert_int_equal(t.seeks, 0);
    }
}

TEST(a_page_never_ends_inside_a_listed_prefix)
{
    for (int n = 1; n < 20; n++) {
        struct table t = {.keys = 1000, .width = 100, .stop_after = n};
        assert_int_equal(list(t, 0).listed, 10);
        assert_int_equal(list(t, SCAN_REVERSE).listed, 10);
    }
}

/* Keys stay in the store for a while after they expire or their slot moves. */
TEST(only_a_live_owned_key_makes_a_prefix)
{
    for (unsigned flags = 0; flags <= SCAN_REVERSE; flags++) {
        struct table t = {.keys = 1000, .width = 100, .expired = 299};
        assert_int_equal(list(t, flags).listed, 8);
        t.foreign = true;
        assert_int_equal(list(t, flags).listed, 0);
    }
}

TEST(malformed_listings_are_refused)
{
    uint8_t delimiter[SCAN_DELIMITER_BYTES_MAX + 1] = {0};
    struct scan s = {.group = 1, .flags = SCAN_LISTING}, out;
    struct buf b = {0};

    s.listing.delimiter = slice_of(delimiter, sizeof delimiter);
    scan_encode(&s, &b);
    assert_int_equal(scan_decode(buf_slice(&b), &out), STATUS_INVALID);
    while (--b.size)
        assert_int_equal(scan_decode(buf_slice(&b), &out), STATUS_BAD_MESSAGE);
    s.listing.delimiter.size--;
    scan_encode(&s, &b);
    assert_int_equal(scan_decode(buf_slice(&b), &out), STATUS_OK);
    b.data[0] |= SCAN_COUNT_ONLY;
    assert_int_equal(scan_decode(buf_slice(&b), &out), STATUS_INVALID);
    buf_release(&b);
}
