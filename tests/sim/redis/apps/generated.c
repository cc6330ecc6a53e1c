/* generated.c - every command on keys, generated from its syntax in the command
 * table, and sent alone, in MULTI or from a script.
 *
 * Nothing predicts the replies. The invariants require equal replicas, although
 * their caches differ, they replay logs, and slots move. A new command needs
 * nothing here, but succeeds more often if `samples` knows its arguments. */
#include "tests/sim/redis/apps/generated.h"

#include <stdio.h>

#include "proto/call/table/syntax.h"
#include "tests/sim/redis/app.h"

enum { KEYS_PER_TYPE = 3, BURST_MAX = 8 };

static const char *const calls[] = {
#define CALL(constant, number, name, ...) name,
#include "proto/call/table/commands.def"
};

/* The first row applies that has the argument's name, and whose `command` is
 * part of the command's name. */
static const struct {
    const char *command, *names, *values;
} samples[] = {
    {"json.", " value patch ", "1 0.1 \"s\" \"t\" null [1,[2]] {\"a\":[3]}"},
    {"json.", " path ", "$ $ $.a $.a $.n $.s $.b $..a $.* $.a[0] .a .o"},
    {"lex", " min max ", "- + [a (c"},
    {"zrange", " start stop ", "0 1 -1"},
    {"increx", " min max ", "0 5 100"},
    {"xread", " id ", "0 > $"},
    {"x", " id last-id start end ", "0 1-1 2-1 3-1 9999999999999-0"},
    {"", " group ", "g g g h"},
    {"", " timeout ", "0.01 0.05"},
    {"", " milliseconds ", "1 30 300"},
    {"", " seconds count threshold capacity factor ", "1 2 3 20"},
    {"", " offset ", "0 1 7 100 9000"},
    {"", " bit cursor iterator database ", "0 0 1"},
    {"", " encoding ", "u4 i8 i64"},
    {"", " error-rate ", "0.1 0.001"},
    {"", " radius width height ", "1 500 20000"},
    {"", " digest ", "0123456789abcdef"},
};

/* Commands that give a key of each group something to work on. */
static const struct {
    const char *group, *command, *arguments;
} fillers[] = {
    {"generic", "RPUSH", "3 1 2"},
    {"generic",
     "EVAL local\tv=redis.call('dump',KEYS[1])return\tv\tand\t"
     "redis.call('restore',KEYS[1],0,v,'replace') 1", NULL},
    {"string", "SET", "10"},
    {"hash", "HSET", "a 1 b 0.5 c x"},
    {"list", "RPUSH", "a b c 1"},
    {"set", "SADD", "a b 1"},
    {"sorted-set", "ZADD", "1 a 2 b 2 c"},
    {"geo", "GEOADD", "13.4 52.5 a 2.35 48.85 b 0.1 1 c"},
    {"stream", "XADD", "1-1 a 1"},
    {"stream", "XGROUP CREATE", "g 0 MKSTREAM"},
    {"json", "JSON.SET",
     "$ {\"a\":[1,2],\"n\":1.5,\"s\":\"x\",\"b\":true,\"o\":{\"a\":[]}}"},
    /* Makes some documents large enough for several chunks. */
    {"json",
     "EVAL return\tKEYS[1]:byte(-1)%2==1\tand\tredis.call('json.merge',"
     "KEYS[1],'$','{\"a\":['..('[1,2],'):rep(1500)..'3],\"s\":\"'.."
     "('x'):rep(5000)..'\"}') 1", NULL},
};

struct generator {
    const struct command_doc *doc;
    const char *group;
    unsigned repeats; /* of every list, so that counts and pairs match */
    const char *const *keys; /* NULL: random ones */
    unsigned n_keys;
    struct buf *text;
};

static void add_word(struct generator *g, struct slice word)
{
    buf_u8(g->text, ' ');
    buf_append(g->text, word.data, word.size);
}

static void add_one_of(struct generator *g, const char *words)
{
    unsigned n = 1;

    for (const char *at = words; *at; at++)
        n += *at == ' ';
    for (n = app_draw(n); n; n--)
        words += strcspn(words, " ") + 1;
    add_word(g, slice_of(words, strcspn(words, " ")));
}

static const char *values_of(const struct generator *g,
                             const struct syntax_arg *arg)
{
    char name[64];

    snprintf(name, sizeof name, " %.*s ", (int)arg->name.size, arg->name.data);
    for (size_t i = 0; i < ARRAY_LEN(samples); i++)
        if (strstr(g->doc->name, samples[i].command) &&
            strstr(samples[i].names, name))
            return samples[i].values;
    return arg->type == SYNTAX_INTEGER   ? "0 1 1 2 5 -1 -2"
           : arg->type == SYNTAX_DOUBLE  ? "0.1 1 2.5 -3.3 48.85 1e-7"
           : arg->type == SYNTAX_PATTERN ? "* a* any:string:*"
                                         : "a a b b c 1 2 0.3";
}

static void add_value(struct generator *g, const struct syntax_arg *arg)
{
    struct cluster *c = &apps.trial->c;
    char text[64];

    if (arg->type == SYNTAX_KEY && g->keys) {
        snprintf(text, sizeof text, "%s",
                 g->keys[g->n_keys++ % GENERATED_KEYS]);
    } else if (arg->type == SYNTAX_KEY) {
        /* Commands such as RENAME and EXPIRE must meet every type. */
        const char *group = app_draw(strcmp(g->group, "generic") ? 40 : 2)
                                ? g->group
                                : fillers[app_draw(ARRAY_LEN(fillers))].group;
        snprintf(text, sizeof text, "any:%s:%u", group,
                 app_draw(KEYS_PER_TYPE));
    } else if (arg->type == SYNTAX_TIME) {
        unsigned long long ms = cluster_wall(c, c->nodes) + app_draw(3000);
        snprintf(text, sizeof text, "%llu",
                 slice_equal(arg->name, slice_str("unix-seconds")) ? ms / 1000
                                                                   : ms);
    } else if (arg->type == SYNTAX_INTEGER &&
               !strncmp((const char *)arg->name.data, "num", 3)) {
        bool polygon = slice_equal(arg->name, slice_str("numvertices"));
        snprintf(text, sizeof text, "%u", g->repeats + (polygon ? 2 : 0));
    } else {
        add_one_of(g, values_of(g, arg));
        return;
    }
    add_word(g, slice_str(text));
}

static void add_argument(struct generator *g, const struct syntax_arg *arg)
{
    unsigned children = 0;

    if (arg->optional && app_draw(5) < 3)
        return;
    for (const struct syntax_arg *x = arg->children; x; x = x->next)
        children++;
    for (unsigned i = 0; i < (arg->multiple ? g->repeats : 1); i++) {
        unsigned chosen = children ? app_draw(children) : 0, at = 0;
        if (arg->token.size && (!i || arg->multiple_token))
            add_word(g, arg->token);
        if (arg->type < SYNTAX_TOKEN)
            add_value(g, arg);
        for (const struct syntax_arg *x = arg->children; x; x = x->next)
            if (arg->type == SYNTAX_BLOCK || at++ == chosen)
                add_argument(g, x);
    }
}

static const struct command_doc *any_call(void)
{
    return command_doc_find(slice_str(calls[app_draw(ARRAY_LEN(calls))]));
}

/* Subcommands follow their command in the table. */
static const struct command_doc *any_subcommand(const struct command_doc *doc)
{
    unsigned n = 0;

    while (doc + n + 1 < command_docs + command_docs_count && !doc[n + 1].group)
        n++;
    return n ? doc + 1 + app_draw(n) : doc;
}

static void add_command(struct generator *g)
{
    struct syntax syntax;

    if (!syntax_parse(g->doc->syntax, &syntax))
        app_fail("%s has no valid syntax", g->doc->name);
    for (const char *at = g->doc->name; *at; at++)
        buf_u8(g->text, *at == '|' ? ' ' : (uint8_t)*at);
    for (const struct syntax_arg *x = syntax.first; x; x = x->next)
        add_argument(g, x);
    buf_u8(g->text, 0);
}

unsigned generated_command(const struct command_doc *doc,
                           const char *const keys[GENERATED_KEYS],
                           struct buf *out)
{
    struct generator g = {.doc = doc, .repeats = 2, .keys = keys, .text = out};

    add_command(&g);
    return g.n_keys;
}

static void send_command(struct app *a, const struct command_doc *call,
                         const char *prefix)
{
    struct buf text = {0};
    struct generator g = {any_subcommand(call), call->group, .text = &text};

    g.repeats = 1 + app_draw(3);
    add_command(&g);
    app_send(a, NULL, 0, "%s%s", prefix, (const char *)text.data);
    buf_release(&text);
}

static void fill(struct app *a, const char *group, unsigned key)
{
    for (size_t i = 0; i < ARRAY_LEN(fillers); i++) {
        const char *arguments = fillers[i].arguments;
        if (!strcmp(fillers[i].group, group))
            app_send(a, NULL, 0, "%s any:%s:%u%s%s", fillers[i].command, group,
                     key, arguments ? " " : "", arguments ? arguments : "");
    }
}

static void step(struct app *a)
{
    const char *group = any_call()->group;
    bool multi = !app_draw(5);

    for (unsigned key = 0; key < KEYS_PER_TYPE; key++)
        if (!app_draw(3))
            fill(a, group, key);
    if (multi)
        app_send(a, NULL, 0, "MULTI");
    for (unsigned n = 1 + app_draw(BURST_MAX); n; n--) {
        const struct command_doc *call = any_call();
        while (strcmp(call->group, group))
            call = any_call();
        send_command(a, call,
                     app_draw(8) ? ""
                                 : "EVAL return\tredis.pcall(unpack(ARGV)) 0 ");
    }
    if (multi)
        app_send(a, NULL, 0, "EXEC");
}

const struct app_workload generated_workload = {
    .apps = 4, .pause_ms = 150, .sends_nonsense = true, .step = step};
