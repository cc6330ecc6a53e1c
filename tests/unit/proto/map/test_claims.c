/* test_claims.c - slot ownership after groups have been rolled back. */
#include <stdlib.h>

#include "tests/unit/test.h"

#include "proto/base/rng.h"
#include "proto/map/claims.h"
#include "tests/unit/proto/map_sample.h"

enum { GROUPS = 4, SLOTS = 6, MOVES = 12 };

/* `group` owned a slot during its versions [from, until). */
struct time_of {
    unsigned group;
    uint64_t from, until;
};

static struct claim v[GROUPS];
static uint32_t owner[SLOT_COUNT];
static struct claims_summary said;

/* Breaks if a former owner regains a slot, losing later writes, or two groups
 * get it. Uses random move histories and rollback points. */
TEST(the_later_owner_has_it)
{
    struct cluster_map *map = sample_map(3, GROUPS, 3);
    struct rng rng;

    rng_init(&rng, 5);
    for (unsigned round = 0; round < 2000; round++) {
        uint64_t at[GROUPS];
        struct time_of had[SLOTS][MOVES + 1];
        unsigned n[SLOTS];
        memset(v, 0, sizeof v);
        for (unsigned g = 0; g < GROUPS; g++)
            at[g] = 1 + rng_below(&rng, 100);
        for (unsigned s = 0; s < SLOTS; s++) {
            unsigned g = (unsigned)rng_below(&rng, GROUPS);
            had[s][0] = (struct time_of){g, 1, UINT64_MAX};
            n[s] = 1;
        }
        for (unsigned i = 0; i < MOVES; i++) {
            unsigned s = (unsigned)rng_below(&rng, SLOTS);
            struct time_of *from = &had[s][n[s] - 1];
            unsigned to = (unsigned)rng_below(&rng, GROUPS);
            if (to == from->group)
                continue;
            from->until = at[from->group] += 1 + rng_below(&rng, 9);
            at[to] = MAX_OF(at[to], from->until) + 1;
            had[s][n[s]++] = (struct time_of){to, at[to], UINT64_MAX};
        }
        for (unsigned g = 0; g < GROUPS; g++) {
            v[g].group = g + 1;
            v[g].version = 1 + rng_below(&rng, at[g] + 1);
        }
        for (unsigned s = 0; s < SLOTS; s++)
            for (unsigned i = 0; i < n[s]; i++) {
                struct claim *c = &v[had[s][i].group];
                if (c->version >= had[s][i].from &&
                    c->version < had[s][i].until)
                    slot_set_add(&c->owned, s);
            }
        claims_settle(map, v, GROUPS, owner, &said);
        for (unsigned s = 0; s < SLOTS; s++) {
            uint32_t last = 0;
            for (unsigned i = 0; i < n[s]; i++) {
                const struct claim *c = &v[had[s][i].group];
                if (c->version >= had[s][i].from &&
                    c->version < had[s][i].until)
                    last = c->group;
            }
            assert_int_equal(owner[s], last ? last : map->owner[s]);
        }
    }
    map_free(map);
}

TEST(an_unclaimed_slot_goes_to_the_move_target)
{
    struct cluster_map *map = sample_map(3, GROUPS, 3);

    memset(v, 0, sizeof v);
    for (unsigned g = 0; g < GROUPS; g++)
        v[g] = (struct claim){.group = g + 1, .version = 10};
    v[2].move = 7;
    v[2].sent = true;
    slot_set_add(&v[2].moving, 5);
    assert_int_equal(claims_settle(map, v, GROUPS, owner, &said), 10);
    assert_int_equal(owner[5], 3);
    assert_int_equal(said.partly, 1);
    assert_int_equal(said.empty, SLOT_COUNT - 1);
    /* The source froze the slot and still has all its data, so it keeps the
     * slot. */
    v[1].frozen = 4;
    slot_set_add(&v[1].moving, 5);
    claims_settle(map, v, GROUPS, owner, &said);
    assert_int_equal(owner[5], 2);
    assert_int_equal(said.partly, 0);
    map_free(map);
}

/* Breaks if slots stay with a group that is gone, or intact slots change
 * owner. */
TEST(slots_of_a_lost_group_are_reassigned)
{
    struct cluster_map *map = sample_map(3, GROUPS, 3);

    for (unsigned g = 0; g < GROUPS; g++)
        v[g] = (struct claim){.group = g + 1, .version = 10};
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        slot_set_add(&v[map->owner[s] - 1].owned, s);
    map->groups[1].state = GROUP_LEAVING;
    claims_settle(map, v, GROUPS - 1, owner, &said);
    assert_int_equal(said.empty, map_slots_of(map, GROUPS));
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (map->owner[s] == GROUPS)
            assert_in_range(owner[s], 2, GROUPS - 1);
        else
            assert_int_equal(owner[s], map->owner[s]);
    map_free(map);
}

TEST(a_claim_reads_back)
{
    struct claim c = {.group = 3, .version = 1, .move = 2, .other = 4,
                      .frozen = 5, .sent = true}, out;
    struct buf b = {0};

    slot_set_add(&c.owned, 17);
    slot_set_add(&c.moving, 16383);
    claim_encode(&c, &b);
    assert_int_equal(claim_decode(buf_slice(&b), &out), STATUS_OK);
    assert_true(out.group == 3 && out.version == 1 && out.move == 2 &&
                out.other == 4 && out.frozen == 5 && out.sent);
    assert_memory_equal(&out.owned, &c.owned, sizeof c.owned);
    assert_memory_equal(&out.moving, &c.moving, sizeof c.moving);
    for (size_t n = 0; n < b.size; n++)
        assert_int_equal(claim_decode(slice_of(b.data, n), &out),
                         STATUS_BAD_MESSAGE);
    buf_release(&b);
}
