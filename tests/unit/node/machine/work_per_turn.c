/* work_per_turn.c - no command holds the event loop, however large its data.
 *
 * Every call of the command table is generated from its syntax, and applied to
 * large values and with many arguments. The state machine is compiled so that
 * each basic block counts. A loop that lacks a pause_point() then shows as many
 * blocks between two pauses, on any machine and under any load. */
#include "tests/unit/node/machine/calling.h"

#include "proto/call/table/command_docs.h"
#include "proto/call/table/syntax.h"

enum {
    SIZE = 16000, /* elements of a value, and arguments of a command */
    INTERVAL = 1000,
    /* A step should be about 15 blocks. This allows 250, or a loop over all
     * elements that takes 15 blocks for each. */
    BLOCKS_MAX = 250 * INTERVAL,
};

static uint64_t blocks;

/* NOLINTBEGIN: the compiler chooses the name. */
void __sanitizer_cov_trace_pc(void);
void __sanitizer_cov_trace_pc(void)
{
    blocks++;
}
/* NOLINTEND */

static const char *const calls[] = {
#define CALL(constant, number, name, ...) name,
#include "proto/call/table/commands.def"
};

/* The first row applies that has the argument's name, and whose `command` is
 * part of the command's name. Other arguments differ in each repetition. */
static const struct {
    const char *command, *names, *value;
} samples[] = {
    {"json.", " path ", "$..*"},
    {"json.", " value patch ", "1"},
    {"lex", " min ", "-"},
    {"lex", " max ", "+"},
    {"xread", " id ", ">"},
    {"xadd", " id ", "99999-1"},
    {"x", " start ", "0"},
    {"x", " end ", "+"},
    {"", " group ", "g"},
    {"", " start min offset cursor iterator min-idle-time ", "0"},
    {"", " stop end ", "-1"},
    {"", " max count radius width height seconds milliseconds ", "15000"},
    {"", " longitude latitude bit timeout ", "1"},
    {"", " encoding ", "u8"},
    {"", " error-rate ", "0.1"},
};

struct generator {
    const struct command_doc *doc;
    const char *group;
    unsigned keys;   /* in a list of keys; the first two hold large values */
    unsigned option; /* the optional argument to include, and which choice */
    unsigned next_key, repeat;
    struct buf text;
};

static PRINTF(2, 3) void add(struct buf *b, const char *format, ...)
{
    va_list list;

    va_start(list, format);
    b->size += (size_t)vsnprintf((char *)buf_reserve(b, 99), 99, format, list);
    va_end(list);
}

static bool is_named(const struct syntax_arg *arg, const char *names)
{
    char name[64];

    snprintf(name, sizeof name, " %.*s ", (int)arg->name.size, arg->name.data);
    return strstr(names, name);
}

static void add_value(struct generator *g, const struct syntax_arg *arg)
{
    for (size_t i = 0; i < ARRAY_LEN(samples); i++)
        if (strstr(g->doc->name, samples[i].command) &&
            is_named(arg, samples[i].names)) {
            add(&g->text, " %s", samples[i].value);
            return;
        }
    if (arg->type == SYNTAX_KEY)
        add(&g->text, " %s%u",
            is_named(arg, " destination ") ? "new" : g->group,
            g->next_key++ % g->keys);
    else if (is_named(arg, " numkeys "))
        add(&g->text, " %u", g->keys);
    else if (is_named(arg, " numfields numids "))
        add(&g->text, " %u", SIZE);
    else if (arg->type == SYNTAX_PATTERN)
        add(&g->text, " *1*");
    else if (arg->type == SYNTAX_TIME)
        add(&g->text, " 9999999");
    else
        add(&g->text, " %u", 1 + g->repeat * 7919 % (2 * SIZE));
}

static unsigned repeats_of(const struct generator *g,
                           const struct syntax_arg *arg)
{
    if (!arg->multiple)
        return 1;
    if ((arg->children ? arg->children : arg)->type == SYNTAX_KEY ||
        is_named(arg, " weight ") || strstr(g->doc->name, "xread"))
        return g->keys;
    return arg->optional && !strncmp(g->doc->name, "sort", 4) ? 1 : SIZE;
}

static void add_argument(struct generator *g, const struct syntax_arg *arg)
{
    unsigned children = 0;

    for (const struct syntax_arg *x = arg->children; x; x = x->next)
        children++;
    for (unsigned i = 0; i < repeats_of(g, arg); i++) {
        unsigned at = 0;
        g->repeat = arg->multiple ? i : g->repeat;
        if (arg->token.size && (!i || arg->multiple_token))
            add(&g->text, " %.*s", (int)arg->token.size, arg->token.data);
        if (arg->type < SYNTAX_TOKEN)
            add_value(g, arg);
        for (const struct syntax_arg *x = arg->children; x; x = x->next)
            if (arg->type == SYNTAX_BLOCK ? !x->optional
                                          : at++ == g->option % children)
                add_argument(g, x);
    }
}

/* Returns false if the command has fewer optional arguments than `option`. */
static bool generate(struct generator *g)
{
    struct syntax syntax;
    unsigned options = 0;

    assert_true(syntax_parse(g->doc->syntax, &syntax));
    for (const char *at = g->doc->name; *at; at++)
        buf_u8(&g->text, *at == '|' ? ' ' : (uint8_t)*at);
    for (const struct syntax_arg *x = syntax.first; x; x = x->next)
        if (!x->optional || ++options == g->option)
            add_argument(g, x);
    buf_u8(&g->text, 0);
    return g->option <= options;
}

/* Returns the most blocks between two pauses. The store does not change. */
static uint64_t longest_turn(struct rig *r, const char *line)
{
    uint64_t longest = 0;
    struct slice entry;
    bool applied = false, ended = false;

    rig_call(r, line);
    rig_close(r, 1000);
    entry = buf_slice(&r->entries[--r->n]);
    machine_step_begin(&r->step, &r->m, r->clock);
    assert_int_equal(machine_needs(&r->m, &r->step, ++r->index, entry),
                     STATUS_OK);
    rig_fetch(r, VIEW_BYTES_MAX);
    while (!ended) {
        blocks = 0;
        if (applied)
            ended = machine_step_end(&r->step);
        else
            applied = machine_apply(&r->m, &r->step, r->index, entry,
                                    r->results, 1, &r->clock) == STATUS_OK;
        assert_true(applied || machine_is_paused(&r->step));
        longest = MAX_OF(longest, blocks);
    }
    return longest;
}

/* Runs `head` with SIZE times `each`, in which '#' is a number. With `is_json`,
 * those are the elements of an array. */
static void fill(struct rig *r, const char *head, unsigned key,
                 const char *each, bool is_json)
{
    struct buf line = {0};

    add(&line, "%s%u%s", head, key, is_json ? " $ [" : "");
    for (unsigned i = 1; i <= SIZE; i++)
        for (const char *at = each; *at; at++)
            if (*at == '#')
                add(&line, "%u", i * 7919 % SIZE + 1 + key * SIZE / 2);
            else
                buf_u8(&line, (uint8_t)*at);
    add(&line, "%s", is_json ? "0]" : "");
    assert_null(strchr("-!", *rig_says(r, (const char *)line.data)));
    buf_release(&line);
}

static void fill_all(struct rig *r, unsigned key)
{
    char line[64];

    fill(r, "HSET hash", key, " # #", false);
    fill(r, "RPUSH list", key, " #", false);
    fill(r, "RPUSH generic", key, " #", false);
    fill(r, "SADD set", key, " #", false);
    fill(r, "ZADD sorted-set", key, " # #", false);
    fill(r, "GEOADD geo", key, " 1.# 1.# #", false);
    fill(r, "PFADD hyperloglog", key, " #", false);
    fill(r, "BF.MADD bf", key, " #", false);
    fill(r, "JSON.SET json", key, "[#],", true);
    for (unsigned i = 0; i < 2; i++) {
        snprintf(line, sizeof line, "SETRANGE %s%u %u x",
                 i ? "string" : "bitmap", key, 64 * SIZE);
        rig_says(r, line);
    }
    for (unsigned i = 1; i <= SIZE; i++) {
        snprintf(line, sizeof line, "XADD stream%u %u-0 f v", key, i);
        rig_call(r, line);
        if (i % 500 == 0)
            rig_ends(r);
    }
    snprintf(line, sizeof line, "XGROUP CREATE stream%u g 0", key);
    rig_says(r, line);
    snprintf(line, sizeof line,
             "XREADGROUP GROUP g 1 COUNT %u STREAMS stream%u >", SIZE / 2, key);
    rig_says(r, line);
}

struct verdict {
    unsigned commands, succeeded, too_long;
};

static void check(struct rig *r, const struct command_doc *doc,
                  const char *group, struct verdict *v)
{
    bool succeeded = false, more = true;

    for (unsigned i = 0; more; i++) { /* the first has many keys */
        struct generator g = {doc, group, i ? 2 : SIZE, i - !!i};
        more = generate(&g);
        if (more) {
            const uint64_t n = longest_turn(r, (const char *)g.text.data);
            succeeded |= r->results[0].status == STATUS_OK &&
                         strncmp(rig_said(r, 0), "-ERR", 4) != 0;
            v->too_long += n > BLOCKS_MAX;
            if (n > BLOCKS_MAX)
                print_error("%lu blocks: %.70s\n", (unsigned long)n,
                            (const char *)g.text.data);
        }
        buf_release(&g.text);
    }
    v->commands++;
    v->succeeded += succeeded;
    if (!succeeded)
        print_message("only an error from %s\n", doc->name);
}

RIG_TEST(every_command_pauses_often)
{
    const struct command_doc *end = command_docs + command_docs_count;
    struct rig *r = *state;
    struct verdict v = {0};

    r->level = FEATURE_LEVEL;
    r->step.peek = (struct peek){peek_all, r, 1};
    fill_all(r, 0);
    fill_all(r, 1);
    r->step.pause = (struct pause){.interval = INTERVAL};
    for (size_t i = 0; i < ARRAY_LEN(calls); i++) {
        const struct command_doc *call = command_doc_find(slice_str(calls[i]));
        const struct command_doc *doc = call;
        if (!call)
            continue; /* an internal call */
        while (doc + 1 < end && !doc[1].group) /* its subcommands */
            check(r, ++doc, call->group, &v);
        if (doc == call)
            check(r, call, call->group, &v);
    }
    assert_true(v.succeeded * 10 >= v.commands * 9);
    assert_int_equal(v.too_long, 0);
}
