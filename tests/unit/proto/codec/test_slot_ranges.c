/* test_slot_ranges.c - slot ranges as bytes, compared with protobuf-c. */
#include <stdlib.h>

#include "tests/unit/test.h"

#include "proto/client.pb-c.h"
#include "proto/codec/slot_ranges.h"
#include "tests/unit/proto/map_sample.h"

static void must_match_protobuf_c(const struct cluster_map *m)
{
    struct buf ours = {0}, theirs = {0};
    Coat__Wire__ClusterMap *w;
    unsigned next = 0;

    map_encode(m, &ours);
    w = coat__wire__cluster_map__unpack(NULL, ours.size, ours.data);
    assert_non_null(w);
    for (size_t i = 0; i < w->n_slots; i++) {
        assert_int_equal(w->slots[i]->first, next);
        assert_true(!i || w->slots[i]->group != w->slots[i - 1]->group);
        for (; next <= w->slots[i]->last; next++)
            assert_int_equal(w->slots[i]->group, m->owner[next]);
    }
    assert_int_equal(next, SLOT_COUNT);
    coat__wire__cluster_map__pack(
        w, buf_grow(&theirs, coat__wire__cluster_map__get_packed_size(w)));
    assert_true(slice_equal(buf_slice(&ours), buf_slice(&theirs)));
    coat__wire__cluster_map__free_unpacked(w, NULL);
    buf_release(&ours);
    buf_release(&theirs);
}

/* Would break: replicas of two releases store different bytes for one map. */
TEST(the_bytes_are_those_of_protobuf_c)
{
    for (unsigned groups = 1; groups <= 256; groups *= 4) {
        struct cluster_map *m = sample_map(3, groups, 3);
        must_match_protobuf_c(m);
        m->owner[0] = m->owner[SLOT_COUNT - 1] = UINT32_MAX;
        must_match_protobuf_c(m);
        map_free(m);
    }
}

static bool gives_all_to_7(const char *bytes, size_t size)
{
    uint32_t owner[SLOT_COUNT] = {0};
    struct buf rest = {0};
    bool good = slot_ranges_extract(slice_of(bytes, size), owner, &rest);

    buf_release(&rest);
    assert_true(!good || (owner[0] == 7 && owner[SLOT_COUNT - 1] == 7));
    return good;
}

#define ACCEPTED(bytes) gives_all_to_7(bytes, sizeof(bytes) - 1)
#define FIRST "\x08\x00"
#define LAST "\x10\xff\x7f"
#define GROUP "\x18\x07"

/* Would break: a later release cannot add a field to a range. */
TEST(fields_may_be_unknown_or_in_any_order)
{
    assert_true(ACCEPTED("\x2a\x07" FIRST LAST GROUP));
    assert_true(ACCEPTED("\x2a\x09" GROUP "\x22\x00" LAST FIRST));
}

/* Breaks if a damaged map is accepted, or overruns the owner array. */
TEST(malformed_ranges_are_refused)
{
    assert_false(ACCEPTED(""));
    assert_false(ACCEPTED("\x2a\x05" LAST GROUP));
    /* The range's first slot has the wrong protobuf wire type. */
    assert_false(ACCEPTED("\x2a\x07\x0a\x00" LAST GROUP));
    assert_false(ACCEPTED("\x2a\x08" FIRST "\x10\x80\x80\x01" GROUP));
    assert_false(ACCEPTED("\x2a\x08" FIRST LAST GROUP "\x20"));
    assert_false(ACCEPTED("\x2a\x07" FIRST LAST GROUP "\x30"));
    assert_false(ACCEPTED("\x22\x07" FIRST LAST GROUP "\x28\x00"));
}
