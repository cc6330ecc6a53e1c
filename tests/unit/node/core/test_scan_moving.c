/* test_scan_moving.c - a scan returns each key once while slots move. It scans
 * as the library, KEYS and DBSIZE do (proto/op/scan_cover.h). */
#include "tests/unit/node/core/moving.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/op/scan.h"
#include "proto/op/scan_cover.h"
#include "proto/slot.h"

enum { GROUPS = 3, KEYS = 120, PAGE_KEYS = 7, MOVES = 12 };

static struct trial t;
static unsigned seen[KEYS];

static void name_of(unsigned i, char name[16])
{
    snprintf(name, 16, "s%03u", i);
}

/* Reads a page of `group` from `begin` and advances `begin`. Returns false
 * after the last page. */
static bool page(uint32_t group, struct buf *begin, struct scan_cover *cover,
                 struct scan_owner *owner)
{
    const struct scan scan = {.group = group, .flags = SCAN_KEYS_ONLY,
                              .keys_max = PAGE_KEYS,
                              .begin = buf_slice(begin)};
    struct operation o = {.op = OP_SCAN};
    struct buf ask = {0};
    const struct reply *r;
    struct scan_page p;
    struct scan_record k;

    scan_encode(&scan, &ask);
    o.value = buf_slice(&ask);
    r = ask_op(&t.c.nodes[group % 3], "", o, NULL);
    assert_int_equal(r->status, STATUS_OK);
    assert_int_equal(scan_page_decode(r->value, &p), STATUS_OK);
    scan_cover_page(cover, owner, p.ownership);
    while (scan_page_record(&p, &k)) {
        unsigned i = (unsigned)(k.key.data[1] - '0') * 100 +
                     (unsigned)(k.key.data[2] - '0') * 10 +
                     (unsigned)(k.key.data[3] - '0');
        assert_true(i < KEYS);
        seen[i]++;
    }
    buf_clear(begin);
    buf_append(begin, p.next.data, p.next.size);
    buf_release(&ask);
    return p.flags & SCAN_PAGE_MORE;
}

/* Scans all groups. Returns false if slots moved during the scan. */
static bool read_all(void)
{
    struct scan_cover cover = {0};

    memset(seen, 0, sizeof seen);
    for (uint32_t group = 1; group <= GROUPS; group++) {
        struct scan_owner owner = {0};
        struct buf begin = {0};
        while (page(group, &begin, &cover, &owner))
            ;
        buf_release(&begin);
    }
    return scan_cover_whole(&cover);
}

static void move(uint32_t from, uint32_t to)
{
    struct map_change c = {.kind = MAP_MOVE_BEGIN, .group = from, .to = to};

    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (moving_map(&t)->owner[s] == from && s % 3)
            slot_set_add(&c.slots, s);
    assert_int_equal(moving_change(&t, &c), STATUS_OK);
}

/* Would break: a key is missed in both groups, or read in both. */
TEST(each_key_is_read_once)
{
    struct cluster_options o = trial_three();
    unsigned whole = 0;

    o.groups = GROUPS;
    trial_start(&t, &o);
    asking_begin(&t);
    for (unsigned i = 0; i < KEYS; i++) {
        char name[16];
        name_of(i, name);
        assert_int_equal(ask_op(&t.c.nodes[0], "",
                                (struct operation){.op = OP_SET,
                                                   .key = slice_str(name)},
                                NULL)->status,
                         STATUS_OK);
    }
    for (uint64_t id = 1; id <= MOVES; id++) {
        uint32_t from = 1 + (uint32_t)id % GROUPS;
        move(from, 1 + from % GROUPS);
        for (bool over = false; !over;) {
            over = moving_is_over(&t, &id);
            if (!read_all())
                continue;
            whole++;
            for (unsigned i = 0; i < KEYS; i++)
                assert_int_equal(seen[i], 1);
        }
    }
    assert_true(whole >= MOVES);
    trial_release(&t);
    asking_end();
}
