/* test_page_prefetch.c - the prefetcher finds the pages that calls will read,
 * one tree level at a time, and tolerates damaged input. */
#include "tests/unit/node/machine/calling.h"

#include "node/machine/collection/tree.h"
#include "node/machine/host/page_prefetch.h"
#include "proto/op/round.h"

enum { MEMBERS = 5000, PAGES_MAX = 8192 };

static struct {
    bool page[PAGES_MAX]; /* whether the page was prefetched */
    unsigned rounds, expected;
    unsigned read, surprises; /* pages that calls read; those not prefetched */
    struct rng *spoils;       /* if set, corrupts the prefetcher's input */
    uint8_t *lent[PEEK_KEYS];
} seen;

static bool *mark_of(struct slice key)
{
    return &seen.page[get_be32(key.data + 13) % PAGES_MAX];
}

static void end_loans(void)
{
    for (unsigned i = 0; i < PEEK_KEYS; i++) {
        free(seen.lent[i]);
        seen.lent[i] = NULL;
    }
}

/* Returns an exact-size copy, so that the sanitizers catch overruns. */
static struct slice lend(unsigned i, struct slice record)
{
    struct rng *g = seen.spoils;

    if (g && !rng_below(g, 8))
        record.size = 1 + rng_below(g, record.size);
    seen.lent[i] = memcpy(xmalloc(record.size), record.data, record.size);
    for (uint64_t n = g ? rng_below(g, 4) : 0; n; n--)
        seen.lent[i][rng_below(g, 1 + rng_below(g, record.size))] ^=
            (uint8_t)(1U << rng_below(g, 8));
    return slice_of(seen.lent[i], record.size);
}

static void expect(void *arg, uint32_t group UNUSED, const struct slice *keys,
                   unsigned n, struct slice *records)
{
    struct rig *r = arg;

    assert_in_range(n, 1, PEEK_KEYS);
    end_loans();
    seen.rounds++;
    for (unsigned i = 0; i < n; i++) {
        const struct mem_row *row = mem_table_get(&r->store, keys[i]);
        records[i] = row ? lend(i, mem_row_value(row)) : (struct slice){0};
        assert_int_equal(layout_is_page_key(keys[i]),
                         layout_is_page_key(keys[0]));
        if (layout_is_page_key(keys[i])) {
            seen.expected += !*mark_of(keys[i]);
            *mark_of(keys[i]) = true;
        }
    }
}

static void ask(void *arg, uint32_t group, struct slice key, uint32_t want,
                peek_found *found, void *with)
{
    if (layout_is_page_key(key)) {
        seen.read++;
        seen.surprises += !*mark_of(key);
    }
    peek_all(arg, group, key, want, found, with);
}

/* Applies one entry of `n` calls, each made of `before`, an optional score, a
 * long name and `behind`. */
static void apply(struct rig *r, const char *before, bool scored,
                  const char *behind, unsigned from, unsigned n)
{
    char line[256], score[16] = "";

    r->step.peek = (struct peek){ask, r, 1, expect};
    memset(seen.page, 0, sizeof seen.page);
    seen.rounds = seen.expected = seen.read = seen.surprises = 0;
    for (unsigned i = from; i < from + n; i++) {
        if (scored)
            snprintf(score, sizeof score, " %u.5", i * 611 % 4999);
        snprintf(line, sizeof line, "%s%s %0100u%s", before, score, i % MEMBERS,
                 behind);
        rig_call(r, line);
    }
    rig_ends(r);
    end_loans();
}

static void fill(struct rig *r, const char *before, bool scored,
                 const char *behind)
{
    for (unsigned i = 0; i < MEMBERS; i += 50)
        apply(r, before, scored, behind, i, 50);
}

/* Would break: the wrong pages are prefetched, or only one at a time. Replies
 * would not reveal this. */
RIG_TEST(prefetch_finds_what_calls_read)
{
    static const struct {
        const char *before, *behind;
        bool scored;
    } calls[] = {{"HSET h", " w"},        {"HGET h", ""},
                 {"HMGET h none", ""},    {"ZSCORE z", ""},
                 {"ZRANK z", ""},         {"ZADD z", "", true},
                 {"ZINCRBY z", "", true}, {"ZADD z XX CH", "", true},
                 {"ZREM z", ""}};
    struct rig *r = *state;

    fill(r, "HSET h", false, " v");
    fill(r, "ZADD z", true, "");
    for (unsigned i = 0; i < ARRAY_LEN(calls); i++) {
        apply(r, calls[i].before, calls[i].scored, calls[i].behind,
              MEMBERS + 100 * i, 2 * PAGE_PREFETCH_CALLS);
        assert_in_range(seen.read, 2 * PAGE_PREFETCH_CALLS, PAGES_MAX);
        assert_int_equal(seen.surprises, 0);
        assert_int_equal(seen.expected, seen.read);
        /* Each tree level and the key's record take one batch of prefetches. */
        assert_in_range(seen.rounds, 2, 2 * (1 + 3 + 3));
    }
}

static void apply_round(struct rig *r, enum op op, struct buf *value)
{
    rig_do(r, 1000, (struct operation){.op = op, .key = slice_str(""),
                                       .value = buf_slice(value)});
    buf_release(value);
}

RIG_TEST(prefetch_covers_the_calls_of_a_commit)
{
    const struct round_id round = {1, 1};
    struct buf value = {0}, room = {0};
    struct slot_set slots = {0};
    struct rig *r = *state;
    char line[256];

    fill(r, "HSET h", false, " v");
    slot_set_add(&slots, slot_of(slice_str("h")));
    prepare_encode(round, &slots, &value);
    apply_round(r, OP_PREPARE, &value);
    commit_encode(&(struct commit){round, 1000, 0, 1}, &value);
    for (unsigned i = 0; i < 2 * PAGE_PREFETCH_CALLS; i++) {
        struct operation o;
        snprintf(line, sizeof line, "HSET h %0100u w", i);
        o = typed_call(line, &room);
        operation_encode(&o, &value);
    }
    memset(&seen, 0, sizeof seen);
    apply_round(r, OP_COMMIT, &value);
    assert_in_range(seen.read, 2 * PAGE_PREFETCH_CALLS, PAGES_MAX);
    assert_int_equal(seen.surprises, 0);
    end_loans();
    buf_release(&room);
}

/* Would break: trees are traversed twice where prefetching gains nothing. */
RIG_TEST(prefetch_skips_small_trees_and_single_calls)
{
    struct rig *r = *state;

    apply(r, "SADD s", false, "", 0, 50);
    apply(r, "SREM s", false, "", 0, PAGE_PREFETCH_CALLS);
    assert_int_not_equal(seen.read, 0);
    assert_int_equal(seen.rounds, 1);
    fill(r, "SADD s", false, "");
    apply(r, "SREM s", false, "", 0, 1);
    assert_int_equal(seen.rounds, 0);
}

/* Would break: a damaged page, which a call would merely report, crashes the
 * prefetcher. */
RIG_TEST(damage_changes_no_answer)
{
    struct rig *r = *state;
    struct rng g = {7};
    unsigned expected = 0;

    fill(r, "ZADD z", true, "");
    seen.spoils = &g;
    for (unsigned i = 0; i < 2000; i++) {
        apply(r, "ZADD z CH", true, "", i, PAGE_PREFETCH_CALLS);
        assert_string_equal(rig_said(r, i % PAGE_PREFETCH_CALLS), "0");
        assert_in_range(seen.rounds, 1, 1 + 2 * TREE_HEIGHT_MAX);
        expected += seen.expected;
    }
    seen.spoils = NULL;
    assert_in_range(expected, 2000, UINT32_MAX);
}

/* The prefetcher keeps only a prefix of the arguments, so they may end
 * anywhere. */
RIG_TEST(arguments_may_be_truncated_or_too_many)
{
    struct rig *r = *state;
    struct page_prefetch s = {0};
    struct buf room = {0};
    struct operation o = typed_call("ZADD z NX 1 a 2 b inf c 4 d x", &room);

    fill(r, "ZADD z", true, "");
    for (; o.value.size; o.value.size--) {
        seen.rounds = 0;
        page_prefetch_clear(&s);
        for (unsigned i = 0; i < PAGE_PREFETCH_CALLS; i++)
            page_prefetch_note(&s, 0, &o);
        for (unsigned i = 0; i < 2 * PAGE_PREFETCH_CALLS; i++)
            page_prefetch_next(&s, &r->step.peek);
        /* "z NX 1 a" takes 21 bytes when encoded. */
        assert_int_equal(seen.rounds > 1, o.value.size >= 21);
    }
    end_loans();
    page_prefetch_release(&s);
    buf_release(&room);
}
