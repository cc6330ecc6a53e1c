/* test_lanes_model.c - explores every state of a model of the two lanes.
 *
 * Two participants have two slots each. A round reads and writes the same slot
 * of both. Each lane runs up to two rounds; the slow ones use slot 0. A message
 * stays deliverable once it is sent, so it may arrive late, often or never. The
 * coordinator may give a round up, or be replaced, at any time.
 *
 * The model has no claims (lanes.c): safety must not depend on them. */
#include "tests/unit/node/core/core_test.h"

#include <stdlib.h>
#include <xxhash.h>

enum { QUICK, SLOW, LANES, GROUPS = 2, SLOTS = 2, PER_LANE = 2 };
enum { ROUNDS = 1 + LANES * PER_LANE, STATES_MAX = 1 << 20 }; /* 0: none */
enum { TABLE_SIZE = 2 * STATES_MAX };

enum mistake {
    NO_MISTAKE,
    SHARED_DECISION, /* one decision key for both lanes */
    SHARED_SLOTS,    /* a quick round ignores the slow lane's slots */
    QUICK_WAITS,     /* a quick LOCK waits for them */
};

struct state {
    struct {
        uint8_t slot, decided;
        uint8_t answered[GROUPS]; /* its LOCK */
        uint8_t read[GROUPS];     /* 1 + the value; 0: it lacks the slot */
        uint8_t commit[GROUPS], abort[GROUPS]; /* these were sent */
    } round[ROUNDS];
    struct {
        uint8_t holder[LANES], finished[LANES];
        uint8_t locked[LANES]; /* 1 + the slot, or 0 */
        uint8_t value[SLOTS];  /* the round that wrote it */
    } group[GROUPS];
    uint8_t begun[LANES], current[LANES];
    uint8_t decision[LANES][GROUPS];
    uint8_t latest[SLOTS]; /* the last decided writer */
};

static enum mistake mistake;
static const char *violation;

static unsigned lane_of(unsigned round)
{
    return (round - 1) / PER_LANE;
}

static uint8_t *decision_of(struct state *s, unsigned lane, unsigned g)
{
    return &s->decision[mistake == SHARED_DECISION ? QUICK : lane][g];
}

/* ---- the coordinator ---- */

static void begin(struct state *s, unsigned lane, unsigned slot)
{
    if (s->current[lane] || s->begun[lane] == PER_LANE ||
        (lane == SLOW && slot))
        return;
    s->current[lane] = (uint8_t)(lane * PER_LANE + ++s->begun[lane]);
    s->round[s->current[lane]].slot = (uint8_t)slot;
}

static void end_round(struct state *s, unsigned lane)
{
    memset(s->round[s->current[lane]].answered, 0, GROUPS);
    memset(s->round[s->current[lane]].read, 0, GROUPS);
    s->current[lane] = 0;
}

static void give_up(struct state *s, unsigned lane)
{
    if (s->current[lane])
        memset(s->round[s->current[lane]].abort, 1, GROUPS);
    end_round(s, lane);
}

/* Ends the round if both LOCKs are answered. */
static void decide(struct state *s, unsigned lane)
{
    const uint8_t n = s->current[lane], slot = s->round[n].slot;

    if (!s->round[n].answered[0] || !s->round[n].answered[1])
        return;
    if (!s->round[n].read[0] || !s->round[n].read[1]) {
        give_up(s, lane);
        return;
    }
    for (unsigned g = 0; g < GROUPS; g++) {
        if (s->round[n].read[g] != 1 + s->latest[slot])
            violation = "a round missed an earlier write";
        *decision_of(s, lane, g) = n;
        s->round[n].commit[g] = 1;
    }
    s->round[n].decided = 1;
    s->latest[slot] = n;
    end_round(s, lane);
}

static void resolve(struct state *s, unsigned lane, unsigned g)
{
    const uint8_t n = s->group[g].holder[lane];

    if (!n || n == s->current[lane])
        return;
    if (*decision_of(s, lane, g) == n)
        s->round[n].commit[g] = 1;
    else
        s->round[n].abort[g] = 1;
}

/* ---- a participant ---- */

static void on_lock(struct state *s, unsigned n, unsigned g)
{
    const unsigned lane = lane_of(n), slot = s->round[n].slot;
    const uint8_t holder = s->group[g].holder[lane];
    const bool taken = s->group[g].locked[!lane] == 1 + slot &&
                       !(mistake == SHARED_SLOTS && lane == QUICK);

    if (n > lane * PER_LANE + s->begun[lane] ||
        (holder != n && (holder || n <= s->group[g].finished[lane])) ||
        (taken && (lane == SLOW || mistake == QUICK_WAITS)))
        return;
    s->group[g].holder[lane] = (uint8_t)n;
    if (!taken)
        s->group[g].locked[lane] = (uint8_t)(1 + slot);
    if (n != s->current[lane] || s->round[n].answered[g])
        return;
    s->round[n].answered[g] = 1;
    s->round[n].read[g] = taken ? 0 : 1 + s->group[g].value[slot];
}

static void on_commit(struct state *s, unsigned n, unsigned g, bool commits)
{
    const unsigned lane = lane_of(n);
    const bool holds = s->group[g].holder[lane] == n;

    if (commits ? !s->round[n].commit[g] || !holds : !s->round[n].abort[g])
        return;
    s->group[g].finished[lane] = MAX_OF(s->group[g].finished[lane], (uint8_t)n);
    if (!holds)
        return;
    if (commits != s->round[n].decided)
        violation = "a round has two outcomes";
    if (commits)
        s->group[g].value[s->round[n].slot] = (uint8_t)n;
    s->group[g].holder[lane] = s->group[g].locked[lane] = 0;
}

/* ---- the search ---- */

/* Runs one lane without faults or timeouts, relying on no earlier message. */
static void settle(struct state *s, unsigned lane)
{
    for (unsigned step = 0; step < 2; step++) {
        for (unsigned g = 0; g < GROUPS; g++) {
            const uint8_t n = s->group[g].holder[lane];
            resolve(s, lane, g);
            if (n && n != s->current[lane])
                on_commit(s, n, g, *decision_of(s, lane, g) == n);
            if (s->current[lane])
                on_lock(s, s->current[lane], g);
        }
        decide(s, lane);
    }
}

/* The quick lane must finish while the slow one stands still. */
static void check_progress(struct state s)
{
    for (unsigned lane = 0; lane < LANES && !violation; lane++) {
        settle(&s, lane);
        if (s.current[lane] || s.group[0].holder[lane] ||
            s.group[1].holder[lane])
            violation = "a lane is stuck";
    }
    for (unsigned g = 0; g < GROUPS && !violation; g++)
        if (memcmp(s.group[g].value, s.latest, SLOTS))
            violation = "a commit is lost";
}

static struct state *states;
static uint32_t *table, n_states;

static void visit(const struct state *from, struct state *s)
{
    uint64_t at;

    /* Forget the messages that can have no further effect. */
    for (unsigned n = 1; n < ROUNDS; n++)
        for (unsigned g = 0; g < GROUPS; g++)
            if (n <= s->group[g].finished[lane_of(n)] &&
                n != s->group[g].holder[lane_of(n)])
                s->round[n].commit[g] = s->round[n].abort[g] = 0;
    if (from && !memcmp(from, s, sizeof *s))
        return;
    for (at = XXH3_64bits(s, sizeof *s); table[at %= TABLE_SIZE]; at++)
        if (!memcmp(&states[table[at] - 1], s, sizeof *s))
            return;
    assert_true(n_states < STATES_MAX);
    states[n_states] = *s;
    table[at] = ++n_states;
}

static void expand(const struct state *from)
{
    struct state s;

#define STEP(action) (s = *from, action, visit(from, &s))
    STEP((end_round(&s, QUICK), end_round(&s, SLOW))); /* a new coordinator */
    for (unsigned lane = 0; lane < LANES; lane++) {
        STEP(decide(&s, lane));
        STEP(give_up(&s, lane));
        for (unsigned slot = 0; slot < SLOTS; slot++)
            STEP(begin(&s, lane, slot));
    }
    for (unsigned g = 0; g < GROUPS; g++) {
        STEP(resolve(&s, QUICK, g));
        STEP(resolve(&s, SLOW, g));
        for (unsigned n = 1; n < ROUNDS; n++) {
            STEP(on_lock(&s, n, g));
            STEP(on_commit(&s, n, g, true));
            STEP(on_commit(&s, n, g, false));
        }
    }
#undef STEP
}

/* Returns the first violation, or "". */
static const char *explore(enum mistake planted)
{
    states = xmalloc(STATES_MAX * sizeof *states);
    table = xcalloc(TABLE_SIZE, sizeof *table);
    mistake = planted;
    violation = NULL;
    n_states = 0;
    visit(NULL, &(struct state){0});
    for (uint32_t i = 0; i < n_states && !violation; i++) {
        check_progress(states[i]);
        expand(&states[i]);
    }
    free(states);
    free(table);
    return violation ? violation : "";
}

TEST(every_state_is_safe_and_can_finish)
{
    assert_string_equal(explore(NO_MISTAKE), "");
    assert_true(n_states > 10000);
}

TEST(the_search_finds_mistakes)
{
    assert_string_equal(explore(SHARED_DECISION), "a round has two outcomes");
    assert_string_equal(explore(SHARED_SLOTS),
                        "a round missed an earlier write");
    assert_string_equal(explore(QUICK_WAITS), "a lane is stuck");
}
