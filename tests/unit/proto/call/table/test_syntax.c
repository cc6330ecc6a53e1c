/* test_syntax.c - the syntax of commands, and its agreement with their rows. */
#include "tests/unit/test.h"

#include "proto/auth/command_rules.h"
#include "proto/base/rng.h"
#include "proto/call/calls.h"
#include "proto/call/table/command_docs.h"
#include "proto/call/table/syntax.h"

static struct syntax syntax;

TEST(tokens_attach_to_what_follows)
{
    const struct syntax_arg *a;

    assert_true(syntax_parse("[GET pattern]... (W w:float...) [A | B [c]]",
                             &syntax));
    a = syntax.first;
    assert_true(a->type == SYNTAX_PATTERN && call_word_is(a->token, "GET"));
    assert_true(a->optional && a->multiple && a->multiple_token);
    a = a->next;
    assert_true(a->type == SYNTAX_DOUBLE && call_word_is(a->name, "w"));
    assert_true(!a->optional && a->multiple && !a->multiple_token);
    a = a->next;
    assert_true(a->type == SYNTAX_ONE_OF && a->optional && !a->next);
    assert_int_equal(a->children->type, SYNTAX_TOKEN);
    a = a->children->next;
    assert_true(a->type == SYNTAX_BLOCK && call_word_is(a->token, "B"));
    assert_true(!a->optional && a->children->optional);
}

TEST(malformed_syntax_is_refused)
{
    static const char *const bad[] = {"[a",  "a]",     "(a]", "[]",  "a | b",
                                      "a..", "[a | ]", "a ",  "a:b", "A:int"};
    char many[2 * SYNTAX_ARGS_MAX + 2] = "";

    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        assert_false(syntax_parse(bad[i], &syntax));
    for (size_t i = 0; i + 1 < sizeof many; i++)
        many[i] = i % 2 ? ' ' : 'a';
    assert_false(syntax_parse(many, &syntax));
}

/* A random command that follows a syntax. */
struct sample {
    struct rng rng;
    unsigned repeats; /* of every list, and the value of every argument */
    bool options;
    struct slice words[128];
    bool is_key[128], found[128];
    uint32_t n;
};

static void put(struct sample *s, struct slice word, bool is_key)
{
    assert_true(s->n < ARRAY_LEN(s->words));
    s->is_key[s->n] = is_key;
    s->words[s->n++] = word;
}

static void expand(struct sample *s, const struct syntax_arg *a)
{
    if (a->optional && (!s->options || rng_next(&s->rng) % 2))
        return;
    for (unsigned i = 0; i < (a->multiple ? s->repeats : 1); i++) {
        const struct syntax_arg *chosen = NULL;
        unsigned seen = 0;
        if (a->token.size && (!i || a->multiple_token))
            put(s, a->token, false);
        if (a->name.size)
            put(s, slice_of(&"0123"[s->repeats], 1), a->type == SYNTAX_KEY);
        for (const struct syntax_arg *c = a->children; c; c = c->next)
            if (a->type == SYNTAX_BLOCK)
                expand(s, c);
            else if (rng_next(&s->rng) % ++seen == 0)
                chosen = c;
        if (chosen)
            expand(s, chosen);
    }
}

static bool note_key(void *arg, uint32_t place, unsigned use UNUSED)
{
    ((struct sample *)arg)->found[place] = true;
    return true;
}

/* Checks the keys of a sample of a call. Returns the number of its words. */
static int check_sample(const char *name, unsigned seed)
{
    struct sample s = {{seed}, 1 + seed % 3, seed % 2};
    size_t size = strcspn(name, "|");
    const struct call_kind *k = call_kind_named(slice_of(name, size));

    put(&s, slice_of(name, size), false);
    if (name[size])
        put(&s, slice_str(name + size + 1), false);
    for (const struct syntax_arg *a = syntax.first; a; a = a->next)
        expand(&s, a);
    if (k && call_arity_fits(k, s.n))
        call_keys(&(struct call_words){k, s.words, s.n}, note_key, &s);
    if (k && memcmp(s.is_key, s.found, sizeof s.found))
        fail_msg("%s: the syntax has other keys than the row", name);
    return (int)s.n;
}

static bool has_subcommands(const char *name)
{
    for (unsigned i = 0; i < command_docs_count; i++)
        if (!strncmp(command_docs[i].name, name, strlen(name)) &&
            command_docs[i].name[strlen(name)] == '|')
            return true;
    return false;
}

/* test_redis_docs.py checks the keys of the commands that are not calls. */
TEST(every_syntax_agrees_with_its_row)
{
    for (unsigned i = 0; i < command_docs_count; i++) {
        const struct command_doc *d = &command_docs[i];
        int arity = command_row_find(slice_str(d->name), slice_str(""))->arity;
        int least = INT32_MAX, most = 0;
        if (!syntax_parse(d->syntax, &syntax))
            fail_msg("%s: malformed syntax", d->name);
        /* QUIT ignores its arguments. */
        if (has_subcommands(d->name) || !strcmp(d->name, "quit")) {
            assert_null(syntax.first);
            continue;
        }
        for (unsigned seed = 0; seed < 300; seed++) {
            int n = check_sample(d->name, seed);
            least = MIN_OF(least, n);
            most = MAX_OF(most, n);
        }
        if (arity != (least == most ? least : -least))
            fail_msg("%s: arity %d, but %d to %d words", d->name, arity, least,
                     most);
    }
}
