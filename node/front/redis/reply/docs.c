/* docs.c - see docs.h. */
#include "node/front/redis/reply/docs.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>

#include "node/front/redis/call.h"
#include "proto/auth/command_rules.h"
#include "proto/call/table/command_docs.h"
#include "proto/call/table/syntax.h"

struct writer {
    struct buf *out;
    unsigned protocol;
    /* The next key's index in the key specifications of COMMAND INFO. If there
     * are two, the first describes only the first key. */
    unsigned spec, last_spec;
};

static void write_text(struct writer *w, const char *field, const char *text)
{
    if (!text)
        return;
    resp_bulk_text(w->out, field);
    resp_bulk_text(w->out, text);
}

/* ---- arguments ---- */

static struct slice name_of(const struct syntax_arg *a)
{
    return a->name.size    ? a->name
           : a->token.size ? a->token
                           : name_of(a->children);
}

/* Writes a name for `a`, which is in `list`. Clients show only the names of
 * values. Other names get a number if they would be ambiguous. */
static void write_name(struct writer *w, const struct syntax_arg *list,
                       const struct syntax_arg *a)
{
    struct slice name = name_of(a);
    unsigned number = 1;
    char text[64];

    for (; !a->name.size && list != a; list = list->next)
        number += slice_equal(name_of(list), name);
    snprintf(text, sizeof text, "%.*s%s%.0u", (int)name.size,
             (const char *)name.data,
             a->type == SYNTAX_ONE_OF  ? "-choice"
             : a->type == SYNTAX_BLOCK ? "-block"
                                       : "",
             number > 1 ? number : 0);
    for (char *c = text; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    write_text(w, "name", text);
}

static void write_flags(struct writer *w, const struct syntax_arg *a)
{
    resp_bulk_text(w->out, "flags");
    resp_set(w->out, w->protocol,
             (size_t)a->optional + a->multiple + a->multiple_token);
    if (a->optional)
        resp_simple(w->out, "optional");
    if (a->multiple)
        resp_simple(w->out, "multiple");
    if (a->multiple_token)
        resp_simple(w->out, "multiple_token");
}

static void write_arguments(struct writer *w, const struct syntax_arg *list)
{
    static const char *const types[] = {
        [SYNTAX_STRING] = "string",    [SYNTAX_KEY] = "key",
        [SYNTAX_INTEGER] = "integer",  [SYNTAX_DOUBLE] = "double",
        [SYNTAX_TIME] = "unix-time",   [SYNTAX_PATTERN] = "pattern",
        [SYNTAX_TOKEN] = "pure-token", [SYNTAX_ONE_OF] = "oneof",
        [SYNTAX_BLOCK] = "block"};
    size_t n = 0;

    for (const struct syntax_arg *a = list; a; a = a->next)
        n++;
    resp_bulk_text(w->out, "arguments");
    resp_array(w->out, n);
    for (const struct syntax_arg *a = list; a; a = a->next) {
        bool is_key = a->type == SYNTAX_KEY, flags = a->optional || a->multiple;
        resp_map(w->out, w->protocol,
                 2u + is_key + !!a->token.size + flags + !!a->children);
        write_name(w, list, a);
        write_text(w, "type", types[a->type]);
        if (is_key) {
            resp_bulk_text(w->out, "key_spec_index");
            resp_integer(w->out, w->spec);
            w->spec = w->last_spec;
        }
        if (a->token.size) {
            resp_bulk_text(w->out, "token");
            resp_bulk(w->out, a->token);
        }
        if (flags)
            write_flags(w, a);
        if (a->children)
            write_arguments(w, a->children);
    }
}

/* ---- commands ---- */

/* Returns the name without its subcommand. */
static struct slice command_name(const struct command_doc *d)
{
    return slice_of(d->name, strcspn(d->name, "|"));
}

/* Returns the number of subcommands, which are adjacent, and sets `*first`. */
static unsigned find_subcommands(const struct command_doc *d,
                                 const struct command_doc **first)
{
    const struct command_doc *end = command_docs + command_docs_count;
    size_t size = strlen(d->name);
    unsigned n = 0;

    for (const struct command_doc *s = d + 1;
         s < end && !strncmp(s->name, d->name, size); s++)
        if (s->name[size] == '|' && !n++)
            *first = s;
    return n;
}

static void write_doc(const struct command_doc *d, unsigned protocol,
                      struct buf *out)
{
    const struct redis_command *what = redis_command_find(command_name(d));
    struct writer w = {out, protocol, 0, what->first && redis_keys_move(what)};
    const struct command_doc *subs = NULL;
    unsigned n_subs = find_subcommands(d, &subs);
    struct syntax syntax;
    bool parsed = syntax_parse(d->syntax, &syntax);

    assert(parsed);
    resp_bulk_text(out, d->name);
    resp_map(out, protocol,
             2u + !!d->since + !!d->complexity + !!syntax.first + !!n_subs);
    write_text(&w, "summary", d->summary);
    write_text(&w, "since", d->since);
    write_text(&w, "group", command_doc_find(command_name(d))->group);
    write_text(&w, "complexity", d->complexity);
    if (syntax.first)
        write_arguments(&w, syntax.first);
    if (n_subs) {
        resp_bulk_text(out, "subcommands");
        resp_map(out, protocol, n_subs);
    }
    for (unsigned i = 0; i < n_subs; i++)
        write_doc(&subs[i], protocol, out);
}

/* A repeated name is answered once, which bounds the reply. */
void redis_command_docs(struct redis_client *c, const struct redis_args *a,
                        struct buf *out)
{
    const struct command_doc *list[COMMAND_ROWS_MAX];
    bool listed[COMMAND_ROWS_MAX] = {0}, all = a->n == 2;
    unsigned n = 0;

    for (unsigned i = 0; i < (all ? redis_commands_count : a->n - 2); i++) {
        const struct command_doc *d = command_doc_find(
            all ? slice_str(redis_commands[i].name) : redis_arg(a, i + 2));
        if (!d || listed[d - command_docs] ||
            redis_command_find(command_name(d))->flags & REDIS_HIDDEN)
            continue;
        listed[d - command_docs] = true;
        list[n++] = d;
    }
    resp_map(out, c->protocol, n);
    for (unsigned i = 0; i < n; i++)
        write_doc(list[i], c->protocol, out);
}
