/* meta.c - COMMAND: what the table says, for clients that route by it. */
#include "node/front/redis/redis.h"

#include <stdio.h>

#include "node/front/redis/call.h"
#include "node/front/redis/coat/guards.h"
#include "node/front/redis/reply/docs.h"
#include "node/front/redis/reply/tips.h"
#include "proto/auth/command_rules.h"
#include "proto/call/call_names.h"

static bool keys_move(const struct redis_command *w)
{
    return redis_keys_move(w) || redis_is_wrapper(w);
}

static void reply_flags(struct redis_client *c, const struct redis_command *w,
                        struct buf *out)
{
    static const struct {
        unsigned flag;
        const char *name;
    } names[] = {
        {REDIS_WRITE, "write"},       {REDIS_READONLY, "readonly"},
        {REDIS_DENYOOM, "denyoom"},   {REDIS_ADMIN, "admin"},
        {REDIS_NOSCRIPT, "noscript"}, {REDIS_LOADING, "loading"},
        {REDIS_STALE, "stale"},       {REDIS_FAST, "fast"},
        {REDIS_BLOCKING, "blocking"}, {REDIS_NO_MULTI, "no_multi"},
        {REDIS_PUBSUB, "pubsub"},
    };
    unsigned n = keys_move(w);

    for (unsigned i = 0; i < ARRAY_LEN(names); i++)
        n += (w->flags & names[i].flag) != 0;
    resp_set(out, c->protocol, n);
    for (unsigned i = 0; i < ARRAY_LEN(names); i++)
        if (w->flags & names[i].flag)
            resp_simple(out, names[i].name);
    if (keys_move(w))
        resp_simple(out, "movablekeys");
}

static uint32_t categories_of(const char *name)
{
    const struct command_row *row =
        command_row_find(slice_str(name), slice_of("", 0));

    return row ? row->categories : 0;
}

static void reply_categories(unsigned protocol, uint32_t categories,
                             struct buf *out)
{
    char name[COMMAND_RULE_BYTES_MAX];

    resp_set(out, protocol, (size_t)__builtin_popcount(categories));
    for (unsigned i = 0; i < COMMAND_CATEGORIES; i++)
        if (categories >> i & 1) {
            snprintf(name, sizeof name, "@%s", command_categories[i]);
            resp_simple(out, name);
        }
}

/* ---- where the keys are, once more: as the newer clients want it told ---- */

/* `n` pairs of a name and a number follow. */
static void spec_half(unsigned protocol, const char *half, const char *type,
                      unsigned n, struct buf *out)
{
    resp_bulk_text(out, half);
    resp_map(out, protocol, 2);
    resp_bulk_text(out, "type");
    resp_bulk_text(out, type);
    resp_bulk_text(out, "spec");
    resp_map(out, protocol, n);
}

static void spec_number(const char *name, int number, struct buf *out)
{
    resp_bulk_text(out, name);
    resp_integer(out, number);
}

static void spec_begin(unsigned protocol, bool writes, struct buf *out)
{
    resp_map(out, protocol, 3);
    resp_bulk_text(out, "flags");
    resp_set(out, protocol, 1);
    resp_simple(out, writes ? "RW" : "RO");
}

static void spec_index(unsigned protocol, int index, struct buf *out)
{
    spec_half(protocol, "begin_search", "index", 1, out);
    spec_number("index", index, out);
}

static void spec_range(unsigned protocol, int last, int step, int limit,
                       struct buf *out)
{
    spec_half(protocol, "find_keys", "range", 3, out);
    spec_number("lastkey", last, out);
    spec_number("keystep", step, out);
    spec_number("limit", limit, out);
}

/* Those that first, last and step do not tell. */
static void spec_moving(unsigned p, const struct redis_command *w,
                        struct buf *out)
{
    int counted = w->call ? w->call->counted : redis_is_wrapper(w) ? 0 : 2;
    bool stores = w->call && w->call->traits & CALL_STORES;

    spec_begin(p, !(w->flags & REDIS_READONLY) && !stores, out);
    if (counted) {
        spec_index(p, counted, out);
        spec_half(p, "find_keys", "keynum", 3, out);
        spec_number("keynumidx", 0, out);
        spec_number("firstkey", 1, out);
        spec_number("keystep", w->call ? (int)call_counted_step(w->call) : 1,
                    out);
    } else if (w->call && w->call->family == FAMILY_STREAM) {
        spec_half(p, "begin_search", "keyword", 2, out);
        resp_bulk_text(out, "keyword");
        resp_bulk_text(out, "STREAMS");
        spec_number("startfrom", w->call->number == CALL_XREAD ? 1 : 4, out);
        spec_range(p, -1, 1, 2, out);
    } else {
        spec_half(p, "begin_search", "unknown", 0, out);
        spec_half(p, "find_keys", "unknown", 0, out);
    }
}

static void reply_key_specs(struct redis_client *c,
                            const struct redis_command *w, struct buf *out)
{
    unsigned p = c->protocol;

    resp_set(out, p, (size_t)(w->first != 0) + keys_move(w));
    if (w->first) {
        spec_begin(p, w->flags & REDIS_WRITE, out);
        spec_index(p, w->first, out);
        spec_range(p, w->last < 0 ? w->last : w->last - w->first, w->step, 0,
                   out);
    }
    if (keys_move(w))
        spec_moving(p, w, out);
}

/* ---- the subcommands ---- */

/* Returns true if `row` is a supported subcommand of `w`. */
static bool is_sub(const struct command_row *row, const struct redis_command *w)
{
    size_t size = strlen(w->name);

    return row->arity && !strncmp(row->name, w->name, size) &&
           row->name[size] == '|';
}

/* Describes a subcommand of `w`. Only those that read or write have keys. */
static struct redis_command sub_of(const struct command_row *row,
                                   const struct redis_command *w)
{
    const uint32_t is = row->categories;
    const bool has_keys = is & (CATEGORY_READ | CATEGORY_WRITE);

    return (struct redis_command){
        .name = row->name, .arity = row->arity,
        .flags = (w->flags & (REDIS_NOSCRIPT | REDIS_LOADING | REDIS_STALE)) |
                 (is & CATEGORY_READ ? REDIS_READONLY : 0) |
                 (is & CATEGORY_WRITE ? REDIS_WRITE : 0) |
                 (is & CATEGORY_ADMIN ? REDIS_ADMIN : 0) |
                 (is & CATEGORY_PUBSUB ? REDIS_PUBSUB : 0),
        .first = has_keys ? w->first : 0, .last = has_keys ? w->last : 0,
        .step = has_keys ? w->step : 0};
}

/* Writes all of a command's entry but its subcommands. */
static void reply_fields(struct redis_client *c, const struct redis_command *w,
                         uint32_t categories, struct buf *out)
{
    resp_array(out, 10);
    resp_bulk_text(out, w->name);
    resp_integer(out, w->arity);
    reply_flags(c, w, out);
    resp_integer(out, w->first);
    resp_integer(out, w->last);
    resp_integer(out, w->step);
    reply_categories(c->protocol, categories, out);
    redis_reply_tips(w->name, c->protocol, out);
    reply_key_specs(c, w, out);
}

static void reply_sub(struct redis_client *c, const struct command_row *row,
                      const struct redis_command *w, struct buf *out)
{
    const struct redis_command sub = sub_of(row, w);

    reply_fields(c, &sub, row->categories, out);
    resp_array(out, 0);
}

static void reply_info(struct redis_client *c, const struct redis_command *w,
                       struct buf *out)
{
    const struct command_row *row =
        command_row_find(slice_str(w->name), slice_of("", 0));
    const struct command_row *end = row + 1;
    struct redis_command shown = *w;
    size_t n = 0;

    /* The table is sorted, so the subcommands are among the names that begin
     * with the command's. */
    for (; end < command_table + command_table_rows &&
           !strncmp(end->name, w->name, strlen(w->name)); end++)
        n += is_sub(end, w);
    /* Some clients refuse a command without a key, so a prefix counts. */
    if (w->start == redis_changes || w->start == redis_mirror_scan)
        shown.first = shown.last = shown.step = 1;
    reply_fields(c, &shown, row->categories, out);
    resp_array(out, n);
    for (; row < end; row++)
        if (is_sub(row, w))
            reply_sub(c, row, w, out);
}

/* `name` is "command" or "command|subcommand". */
static void reply_named(struct redis_client *c, struct slice name,
                        struct buf *out)
{
    const uint8_t *bar = name.size ? memchr(name.data, '|', name.size) : NULL;
    const struct slice head =
        bar ? slice_of(name.data, (size_t)(bar - name.data)) : name;
    const struct redis_command *w = redis_command_find(head);
    const struct command_row *row =
        bar ? command_row_find(head,
                               slice_of(bar + 1, name.size - head.size - 1))
            : NULL;

    if (w && row && is_sub(row, w))
        reply_sub(c, row, w, out);
    else if (w && !bar && !(w->flags & REDIS_HIDDEN))
        reply_info(c, w, out);
    else
        redis_no_array(out, c->protocol);
}

static void command_info(struct redis_client *c, const struct redis_args *a,
                         struct buf *out)
{
    if (a->n < 3) {
        resp_array(out, redis_commands_count);
        for (unsigned i = 0; i < redis_commands_count; i++)
            reply_info(c, &redis_commands[i], out);
        return;
    }
    resp_array(out, a->n - 2);
    for (uint32_t i = 2; i < a->n; i++)
        reply_named(c, redis_arg(a, i), out);
}

static void command_count(struct redis_client *c, const struct redis_args *a,
                          struct buf *out)
{
    (void)c;
    (void)a;
    resp_integer(out, redis_commands_count);
}

struct listing {
    const struct redis_args *a;
    struct buf keys;
    size_t n;
    const struct redis_command *what;
    unsigned protocol; /* of the flags; 0: none are wanted */
};

/* They follow from the rights that the key requires. */
static void list_flags(struct listing *x, unsigned use)
{
    const struct call_kind *k = x->what->call;
    bool moves = k && k->last == 2 && k->traits & CALL_REVEALS;

    if (x->what->flags & REDIS_SCRIPT)
        use = USE_READ | (x->what->flags & REDIS_SCRIPT_RO ? 0 : USE_WRITE);
    resp_set(&x->keys, x->protocol, use == (USE_READ | USE_WRITE) ? 3 : 2);
    resp_simple(&x->keys, use & USE_WRITE ? "RW" : "RO");
    if (use & USE_READ)
        resp_simple(&x->keys, "access");
    if (use & USE_WRITE)
        resp_simple(&x->keys, !moves ? "update" : x->n ? "insert" : "delete");
}

static bool list_key(void *arg, uint32_t place, unsigned use)
{
    struct listing *x = arg;

    if (x->protocol)
        resp_array(&x->keys, 2);
    resp_bulk(&x->keys, redis_arg(x->a, place));
    if (x->protocol)
        list_flags(x, use);
    x->n++;
    return true;
}

static void reply_keys(struct redis_client *c, const struct redis_command *w,
                       const struct redis_args *asked, bool flags,
                       struct buf *out)
{
    struct listing x = {.a = asked, .what = w,
                        .protocol = flags ? c->protocol : 0};
    struct call_words words = redis_call_words(w->call, asked, &c->door->words);

    if (w->call)
        call_names(&words, list_key, &x);
    else
        redis_each_key(w, asked, &c->door->words, list_key, &x);
    if (x.n || w->flags & REDIS_SCRIPT) {
        resp_array(out, x.n);
        buf_append(out, x.keys.data, x.keys.size);
    } else if (w->first) { /* OBJECT HELP */
        redis_error(out, "ERR The command has no key arguments");
    } else {
        redis_error(out, "ERR Invalid arguments specified for command");
    }
    buf_release(&x.keys);
}

static bool is_no_key(void *arg UNUSED, uint32_t place UNUSED,
                      unsigned use UNUSED)
{
    return false;
}

/* A wrapped command without keys is routed by its ID. */
static void command_getkeys(struct redis_client *c, const struct redis_args *a,
                            struct buf *out)
{
    static const struct redis_command by_id = {
        .arity = 2, .flags = REDIS_WRITE, .first = 1, .last = 1, .step = 1};
    struct resp_parser rest = *a->parser;
    struct redis_args asked = {&rest, a->n - 2};
    const struct redis_command *w;
    struct redis_guard guard;
    uint32_t at;

    rest.args += 2;
    if (!redis_guard_parse(&asked, &guard, &at) && at < asked.n) {
        rest.args += at;
        asked.n -= at;
    }
    w = redis_command_find(redis_arg(&asked, 0));
    if (w && guard.id.size && redis_arity_fits(w, asked.n) &&
        redis_each_key(w, &asked, &c->door->words, is_no_key, NULL)) {
        rest.args = a->parser->args + (redis_arg_is(a, 2, "COAT.ONCE") ? 2 : 4);
        asked.n = 2;
        w = &by_id;
    }
    if (!w || w->flags & REDIS_HIDDEN)
        redis_error(out, "ERR Invalid command specified");
    else if (!w->first && !redis_keys_move(w))
        redis_error(out, "ERR The command has no key arguments");
    else if (!redis_arity_fits(w, asked.n))
        redis_error(out,
                    "ERR Invalid number of arguments specified for command");
    else
        reply_keys(c, w, &asked, !redis_arg_is(a, 1, "GETKEYS"), out);
}

/* COMMAND LIST [FILTERBY PATTERN pattern | FILTERBY ACLCAT category] */
static void command_list(struct redis_client *c, const struct redis_args *a,
                         struct buf *out)
{
    bool filters = a->n == 5 && redis_arg_is(a, 2, "FILTERBY");
    bool by_pattern = filters && redis_arg_is(a, 3, "PATTERN");
    bool by_category = filters && redis_arg_is(a, 3, "ACLCAT");
    uint32_t wanted = by_category ? command_category_find(redis_arg(a, 4)) : 0;
    unsigned n = 0;

    (void)c;
    if (a->n != 2 && !by_pattern && !by_category) {
        redis_error(out, "ERR syntax error");
        return;
    }
    for (unsigned write = 0; write < 2; write++) {
        if (write)
            resp_array(out, n);
        for (unsigned i = 0; i < redis_commands_count; i++) {
            const char *name = redis_commands[i].name;
            if ((by_pattern && !redis_glob(redis_arg(a, 4), name)) ||
                (by_category && !(categories_of(name) & wanted)))
                continue;
            n++;
            if (write)
                resp_bulk_text(out, name);
        }
    }
}

void redis_command(struct redis_client *c, const struct redis_args *a,
                   struct buf *out)
{
    static const struct redis_sub subs[] = {
        {"count", command_count},
        {"docs", redis_command_docs},
        {"info", command_info},
        {"list", command_list},
        {"getkeys", command_getkeys},
        {"getkeysandflags", command_getkeys},
    };

    if (a->n == 1)
        command_info(c, a, out);
    else
        redis_sub(subs, ARRAY_LEN(subs), "command", c, a, out);
}
