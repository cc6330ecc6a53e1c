/* test_rights.c - compares the rights table with a linear scan of the rules. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "proto/auth/rights.h"
#include "proto/base/rng.h"
#include "proto/op/scan.h"
#include "tests/unit/proto/access_sample.h"

enum { ROLES = 3, RULES = 8, WORD = 4, TABLES = 2000, QUESTIONS = 250 };

/* A small alphabet makes shared prefixes likely; 0xff has no successor. */
static const uint8_t letters[] = {0, 'a', 'b', 0xfe, 0xff};

/* The first is the highest ID that a keyspace can get. */
static const uint64_t keyspaces[] = {UINT32_MAX - 64, 0, 1,
                                     RIGHTS_NO_KEYSPACE};

static struct slice draw(struct rng *rng, uint8_t *at, unsigned most)
{
    size_t n = rng_below(rng, most + 1);

    for (size_t i = 0; i < n; i++)
        at[i] = letters[rng_below(rng, sizeof letters)];
    return slice_of(at, n);
}

struct drawn {
    uint8_t bytes[ROLES][RULES][WORD];
    struct access_rule rules[ROLES][RULES];
    unsigned n[ROLES];
    struct rights *table;
    const struct holder *holder;
};

static void draw_table(struct rng *rng, struct drawn *d)
{
    static const char *const names[ROLES] = {"x", "y", "z"};
    struct access_user u = sample_user("anna", NULL);
    struct buf document = {0};

    assert_int_equal(sample_put_user(&document, sample_user("root", "admin")),
                     STATUS_OK);
    for (unsigned r = 0; r < ROLES; r++) {
        d->n[r] = (unsigned)rng_below(rng, RULES + 1);
        for (unsigned i = 0; i < d->n[r]; i++) {
            struct access_rule *rule = &d->rules[r][i];
            *rule = (struct access_rule){1 + (unsigned)rng_below(rng, 3)};
            rule->all_keyspaces = !rng_below(rng, 4);
            rule->keyspace = (uint32_t)keyspaces[rng_below(rng, 3)];
            do
                rule->prefix = draw(rng, d->bytes[r][i], 3);
            while (!rule->prefix.size && rng_below(rng, 8));
        }
        assert_int_equal(sample_put_role(&document, names[r], 0, d->rules[r],
                                         d->n[r]), STATUS_OK);
        u.roles[u.n_roles++] = slice_str(names[r]);
    }
    assert_int_equal(sample_put_user(&document, u), STATUS_OK);
    assert_int_equal(rights_new(buf_slice(&document), &d->table), STATUS_OK);
    d->holder = rights_holder(d->table, slice_str("anna"));
    buf_release(&document);
}

static bool within(struct slice prefix, struct slice begin,
                   const struct slice *end)
{
    struct buf beyond = {0};
    bool is = begin.size >= prefix.size &&
              !memcmp(begin.data, prefix.data, prefix.size);

    scan_prefix_end(prefix, &beyond);
    if (end && beyond.size)
        is = is && end->size && slice_compare(*end, buf_slice(&beyond)) <= 0;
    buf_release(&beyond);
    return is;
}

/* Reference check for a key or, with `end`, for a nonempty range. */
static bool naively(const struct drawn *d, unsigned right, uint64_t keyspace,
                    struct slice begin, const struct slice *end)
{
    for (unsigned r = 0; r < ROLES; r++)
        for (unsigned i = 0; i < d->n[r]; i++) {
            const struct access_rule *rule = &d->rules[r][i];
            if (rule->rights & right &&
                (rule->all_keyspaces || rule->keyspace == keyspace) &&
                within(rule->prefix, begin, end))
                return true;
        }
    return false;
}

/* Breaks if the table allows a key that no rule grants, or denies a granted
 * key. */
TEST(the_table_matches_the_rules)
{
    unsigned allowed = 0, ranges = 0;
    struct drawn d;
    struct rng rng;

    rng_init(&rng, 52);
    for (unsigned t = 0; t < TABLES; t++) {
        draw_table(&rng, &d);
        for (unsigned q = 0; q < QUESTIONS; q++) {
            uint8_t x[WORD], y[WORD];
            uint64_t k = keyspaces[rng_below(&rng, 4)];
            struct slice key = draw(&rng, x, WORD), end = draw(&rng, y, 3);
            enum right right = rng_below(&rng, 2) ? RIGHT_READ : RIGHT_WRITE;
            bool may = naively(&d, right, k, key, NULL);
            assert_int_equal(rights_cover(d.holder, right, k, key), may);
            allowed += may;
            may = naively(&d, right, k, key,
                          end.size && slice_compare(key, end) >= 0 ? NULL
                                                                   : &end);
            assert_int_equal(rights_cover(d.holder, right, k,
                                          rights_span(key, end)), may);
            ranges += may;
        }
        rights_free(d.table);
    }
    assert_in_range(allowed, TABLES * QUESTIONS / 10, TABLES * QUESTIONS / 2);
    assert_in_range(ranges, TABLES * QUESTIONS / 20, allowed);
}

/* Breaks if a user limited to some keyspaces can create others with a
 * script. */
TEST(a_first_script_needs_a_rule_for_every_keyspace)
{
    unsigned allowed = 0;
    struct drawn d;
    struct rng rng;

    rng_init(&rng, 56);
    for (unsigned t = 0; t < TABLES; t++) {
        bool may = false;
        draw_table(&rng, &d);
        for (unsigned r = 0; r < ROLES; r++)
            for (unsigned i = 0; i < d.n[r]; i++)
                may |= d.rules[r][i].all_keyspaces;
        assert_int_equal(!rights_lack_for_first_script(d.holder), may);
        allowed += may;
        rights_free(d.table);
    }
    assert_in_range(allowed, 1, TABLES - 1);
    assert_int_equal(rights_lack_for_first_script(&rights_unrestricted),
                     LACK_NOTHING);
}

enum { LONG_SIZE = 40 };

/* Returns one of `n` stems from index `first`, plus at least one random
 * letter. */
static struct slice draw_long(struct rng *rng, uint8_t *at, unsigned first,
                              unsigned n)
{
    static const char *const stems[] = {"all:", "all:a-long-way:",
                                        "all:a-long-way:and-further:", "any:"};
    struct slice stem = slice_str(stems[first + rng_below(rng, n)]);

    memcpy(at, stem.data, stem.size);
    at[stem.size] = letters[rng_below(rng, sizeof letters)];
    return slice_of(at, stem.size + 1 + draw(rng, at + stem.size + 1, 2).size);
}

/* Breaks if prefixes that differ only after the eighth byte are confused, or a
 * key matches without the prefix common to all rules. */
TEST(long_prefixes_are_told_apart)
{
    unsigned allowed = 0;
    struct rng rng;

    rng_init(&rng, 55);
    for (unsigned t = 0; t < TABLES / 4; t++) {
        uint8_t texts[RULES][LONG_SIZE], text[LONG_SIZE];
        struct drawn d = {.n = {RULES}};
        struct buf doc = {0};
        for (unsigned i = 0; i < RULES; i++)
            d.rules[0][i] = (struct access_rule){
                RIGHT_READ, true, 0, draw_long(&rng, texts[i], t % 2, 2)};
        assert_false(sample_put_user(&doc, sample_user("root", "admin")) ||
                     sample_put_role(&doc, "x", 0, d.rules[0], RULES) ||
                     sample_put_user(&doc, sample_user("anna", "x")) ||
                     rights_new(buf_slice(&doc), &d.table));
        d.holder = rights_holder(d.table, slice_str("anna"));
        for (unsigned q = 0; q < QUESTIONS; q++) {
            struct slice key = draw_long(&rng, text, 0, 4);
            bool may;
            key.size = q % 8 ? key.size : rng_below(&rng, key.size);
            may = naively(&d, RIGHT_READ, 0, key, NULL);
            assert_int_equal(rights_cover(d.holder, RIGHT_READ, 0, key), may);
            allowed += may;
        }
        rights_free(d.table);
        buf_release(&doc);
    }
    assert_true(allowed > TABLES);
}

/* Breaks if users with similar roles share rules, or users lose their rules
 * once the table reaches its limit of merged sets. */
TEST(users_keep_their_roles_at_any_scale)
{
    enum { KINDS = 9, USERS = 600 };
    static const char names[] = "abcdefghi";
    struct buf document = {0};
    unsigned sets_max = 0;
    struct rights *t;
    char name[16];

    assert_int_equal(sample_put_user(&document, sample_user("root", "admin")),
                     STATUS_OK);
    for (unsigned r = 0; r < KINDS; r++) {
        const struct access_rule rule = {RIGHT_READ, true, 0,
                                         slice_of(names + r, 1)};
        snprintf(name, sizeof name, "%c", names[r]);
        assert_int_equal(sample_put_role(&document, name, 0, &rule, 1),
                         STATUS_OK);
    }
    for (unsigned i = 0; i < USERS; i++) {
        struct access_user u;
        snprintf(name, sizeof name, "u%u", i);
        u = sample_user(name, NULL);
        for (unsigned r = 0; r < KINDS; r++)
            if (i >> r & 1)
                u.roles[u.n_roles++] = slice_of(names + r, 1);
        assert_int_equal(sample_put_user(&document, u), STATUS_OK);
    }
    assert_int_equal(rights_new(buf_slice(&document), &t), STATUS_OK);
    for (unsigned i = 0; i < USERS; i++) {
        const struct holder *h;
        snprintf(name, sizeof name, "u%u", i);
        h = rights_holder(t, slice_str(name));
        sets_max = MAX_OF(sets_max, h->n_sets);
        for (unsigned r = 0; r < KINDS; r++)
            assert_int_equal(
                rights_cover(h, RIGHT_READ, 0, slice_of(names + r, 1)),
                i >> r & 1);
    }
    assert_int_equal(rights_holder(t, slice_str("u11"))->n_sets, 1);
    assert_true(sets_max > 1);
    rights_free(t);
    buf_release(&document);
}

/* Breaks if a waiting request continues after its user has lost a key. */
TEST(lost_access_is_detected)
{
    unsigned kept = 0;
    struct drawn a, b;
    struct rng rng;

    rng_init(&rng, 53);
    for (unsigned t = 0; t < TABLES; t++) {
        bool all = true;
        draw_table(&rng, &a);
        draw_table(&rng, &b);
        for (unsigned r = 0; r < ROLES; r++)
            for (unsigned i = 0; i < a.n[r]; i++) {
                const struct access_rule *rule = &a.rules[r][i];
                for (enum right k = RIGHT_READ; k <= RIGHT_WRITE; k++)
                    all &= !(rule->rights & k) ||
                           naively(&b, k,
                                   rule->all_keyspaces ? RIGHTS_NO_KEYSPACE
                                                       : rule->keyspace,
                                   rule->prefix, NULL);
            }
        assert_int_equal(rights_keep_all(a.holder, b.holder), all);
        assert_false(rights_keep_all(&rights_unrestricted, b.holder) &&
                     !(b.holder->rights & RIGHT_READ));
        kept += all;
        rights_free(a.table);
        rights_free(b.table);
    }
    assert_in_range(kept, 10, TABLES / 2);
}

/* Would break: `default` hides another user, or reaches the stored document. */
TEST(the_default_user_is_only_in_the_table)
{
    static const char *const names[] = {"admin", "zoe", "default"};
    const struct slice name = slice_str("default"), hash = slice_str("hash");
    struct buf document = {0};
    struct rights *t;

    for (unsigned n = 0; n <= ARRAY_LEN(names); n++) {
        if (n)
            assert_int_equal(
                sample_put_user(&document, sample_user(names[n - 1],
                                                       n > 1 ? NULL : "admin")),
                STATUS_OK);
        assert_int_equal(
            rights_new_with_default(buf_slice(&document), hash, &t), STATUS_OK);
        assert_true(rights_access(t)->guarded);
        assert_int_equal(rights_is_guarded(t), n > 0);
        assert_true(slice_equal(rights_bytes(t), buf_slice(&document)));
        assert_int_equal(rights_allow_all(rights_holder(t, name)), n < 3);
        for (unsigned i = 0; i < n; i++)
            assert_non_null(rights_holder(t, slice_str(names[i])));
        rights_free(t);
    }
    buf_release(&document);
}
