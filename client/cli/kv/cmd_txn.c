/* cmd_txn.c - the command txn: compare, then, else, over any keys. */
#include <argp.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/file/text_in.h"
#include "client/cli/kv/keys.h"
#include "client/cli/parse.h"
#include "client/cli/words.h"
#include "proto/base/decimal.h"

struct txn_args {
    char **clauses;
    unsigned n;
};

static error_t take(int key, char *arg UNUSED, struct argp_state *state)
{
    struct txn_args *a = state->input;

    switch (key) {
    case ARGP_KEY_ARGS:
        a->clauses = state->argv + state->next;
        a->n = (unsigned)(state->argc - state->next);
        return 0;
    case ARGP_KEY_NO_ARGS:
        argp_error(state, "missing clauses");
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp argp = {
    NULL, take, "CLAUSE...|-",
    "Execute a transaction atomically: if all conditions hold, the `then` "
    "operations run, otherwise the `else` operations. It may use any keys, "
    "and is faster if they share a hash tag, as {cart7}a and {cart7}b do. "
    "Each CLAUSE is one argument, or, with -, one line of standard input.\v"
    "Clauses:\n"
    "  if [value] KEY =|!= VALUE        byte by byte\n"
    "  if [value] KEY <|>|<=|>= VALUE   as numbers if VALUE is one, else as "
    "text\n"
    "  if number KEY RELATION NUMBER    as numbers: 2.50 = 2.5\n"
    "  if text KEY RELATION VALUE       byte by byte: 10 < 9\n"
    "  if version KEY RELATION NUMBER\n"
    "  if absent KEY\n"
    "  if present KEY\n"
    "  if fence KEY TOKEN\n"
    "  then|else get KEY\n"
    "  then|else set KEY VALUE [ttl TIME]\n"
    "  then|else del KEY\n"
    "  then|else incr KEY [DELTA]\n"
    "  then|else append KEY VALUE\n"
    "  then|else expire KEY TIME\n"
    "Quote words that contain spaces with \"...\" or '...'. `then` clauses "
    "come before `else` clauses. Exits with 0 if `then` ran, with 1 if `else` "
    "did, and then names the first condition that failed. "
    "A RELATION is one of = != < > <= >=. Comparing a non-numeric value "
    "as a number is an error, and nothing is done. `if fence` presents a "
    "lock's TOKEN for KEY: if a newer token was presented before, nothing is "
    "done and the command exits with 4.\n"
    "Example:\n"
    "  coatcheck txn 'if value {a}x = 5' 'then incr {a}x -1' 'then incr {a}y' "
    "'else get {a}x'",
    cli_common, NULL, NULL};

/* ---- building ---- */

struct building {
    struct coat_transaction *t;
    struct words words;
    bool in_else;
    unsigned n_compares;
    struct buf compares[128]; /* the clauses, to name one that fails */
    unsigned n;            /* operations so far */
    struct verb {
        char text[8];
        struct buf key;
        bool in_else;
    } verbs[128];          /* what each operation was, to name its result */
};

static struct coat_bytes bytes_at(const struct words *w, unsigned i)
{
    struct slice s = word(w, i);

    return COAT_BYTES(s.data, s.size);
}

static bool relation_of(const struct words *w, unsigned i,
                        enum coat_relation *out)
{
    static const char *const names[] = {"=", "!=", "<", ">", "<=", ">="};

    for (unsigned k = 0; k < ARRAY_LEN(names); k++)
        if (word_is(w, i, names[k])) {
            *out = (enum coat_relation)(COAT_EQUAL + k);
            return true;
        }
    return false;
}

static const char *add_fence(struct building *b)
{
    const struct words *w = &b->words;
    uint64_t token;

    if (!parse_u64(word_text(w, 3), &token) || !token)
        return "if fence KEY TOKEN: TOKEN must be a number printed by "
               "`coatcheck lock`";
    coat_transaction_if_fence(b->t, bytes_at(w, 2), token);
    return NULL;
}

/* The words from `at` on are KEY RELATION WHAT. Who asks whether 10 > 9 means
 * numbers; who asks for a value means just that one. */
static const char *add_value(struct building *b, const char *kind, unsigned at,
                             enum coat_relation relation)
{
    struct coat_bytes key = bytes_at(&b->words, at);
    struct coat_bytes what = bytes_at(&b->words, at + 2);
    bool is_number = decimal_is(word(&b->words, at + 2));
    bool by_order = relation != COAT_EQUAL && relation != COAT_NOT_EQUAL;

    if (!strcmp(kind, "number") && !is_number)
        return "if number KEY RELATION NUMBER: NUMBER must be a number such as "
               "-5, 2.5 or 1e6";
    if (!strcmp(kind, "number") ||
        (!strcmp(kind, "value") && by_order && is_number))
        coat_transaction_if_decimal(b->t, key, relation, what);
    else
        coat_transaction_if_value(b->t, key, relation, what);
    return NULL;
}

static const char *add_condition(struct building *b)
{
    const struct words *w = &b->words;
    enum coat_relation relation;
    uint64_t version;

    if (b->n)
        return "conditions must come before then and else";
    if (w->n == 3 && word_is(w, 1, "absent")) {
        coat_transaction_if_version(b->t, bytes_at(w, 2), COAT_EQUAL, 0);
        return NULL;
    }
    if (w->n == 3 && word_is(w, 1, "present")) {
        coat_transaction_if_version(b->t, bytes_at(w, 2), COAT_GREATER, 0);
        return NULL;
    }
    if (w->n == 4 && word_is(w, 1, "fence"))
        return add_fence(b);
    if (w->n == 4 && relation_of(w, 2, &relation))
        return add_value(b, "value", 1, relation);
    if (w->n != 5 || !relation_of(w, 3, &relation))
        return "expected if [value|number|text|version] KEY =|!=|<|>|<=|>= "
               "VALUE, if absent KEY, if present KEY, or if fence KEY TOKEN";
    if (word_is(w, 1, "value") || word_is(w, 1, "number") ||
        word_is(w, 1, "text"))
        return add_value(b, word_text(w, 1), 2, relation);
    if (!word_is(w, 1, "version") || !parse_u64(word_text(w, 4), &version))
        return "a version must be a number";
    coat_transaction_if_version(b->t, bytes_at(w, 2), relation, version);
    return NULL;
}

static const char *add_set(struct building *b)
{
    const struct words *w = &b->words;
    struct coat_write with = {0};

    if (w->n == 6 && word_is(w, 4, "ttl")) {
        if (!parse_lifetime(word_text(w, 5), &with.ttl))
            return "a ttl must be a time with a unit, such as 90s";
    } else if (w->n != 4) {
        return "expected set KEY VALUE [ttl TIME]";
    }
    coat_transaction_set(b->t, bytes_at(w, 2), bytes_at(w, 3), &with);
    return NULL;
}

static const char *add_operation(struct building *b)
{
    const struct words *w = &b->words;
    struct coat_write with = {0};
    int64_t delta = 1;

    if (w->n < 3)
        return "expected then|else get|set|del|incr|append|expire KEY ...";
    if (word_is(w, 1, "set"))
        return add_set(b);
    if (word_is(w, 1, "get") && w->n == 3) {
        coat_transaction_get(b->t, bytes_at(w, 2));
    } else if (word_is(w, 1, "del") && w->n == 3) {
        coat_transaction_delete(b->t, bytes_at(w, 2), NULL);
    } else if (word_is(w, 1, "incr") && w->n <= 4) {
        if (w->n == 4 && !parse_i64(word_text(w, 3), &delta))
            return "the DELTA of incr must be an integer";
        coat_transaction_incr(b->t, bytes_at(w, 2), delta, NULL);
    } else if (word_is(w, 1, "append") && w->n == 4) {
        coat_transaction_append(b->t, bytes_at(w, 2), bytes_at(w, 3), NULL);
    } else if (word_is(w, 1, "expire") && w->n == 4) {
        if (!parse_lifetime(word_text(w, 3), &with.ttl))
            return "TIME must be a time with a unit, such as 90s";
        coat_transaction_expire(b->t, bytes_at(w, 2), &with);
    } else {
        return "expected get KEY, set KEY VALUE, del KEY, incr KEY [DELTA], "
               "append KEY VALUE or expire KEY TIME";
    }
    return NULL;
}

static const char *add_clause(struct building *b, struct slice clause)
{
    const char *why = words_split(&b->words, clause);
    struct verb *v;

    if (why || !b->words.n || word_text(&b->words, 0)[0] == '#')
        return why; /* an empty line or a comment */
    if (word_is(&b->words, 0, "if")) {
        why = add_condition(b);
        if (!why && !word_is(&b->words, 1, "fence") &&
            b->n_compares < ARRAY_LEN(b->compares))
            buf_append(&b->compares[b->n_compares++], clause.data,
                       clause.size);
        return why;
    }
    if (word_is(&b->words, 0, "else") && !b->in_else) {
        b->in_else = true;
        coat_transaction_else(b->t);
    } else if (!word_is(&b->words, 0, b->in_else ? "else" : "then")) {
        return "clauses must begin with if, then or else, in that order";
    }
    why = add_operation(b);
    if (why || b->n >= ARRAY_LEN(b->verbs))
        return why; /* too many: coat_transact says so */
    v = &b->verbs[b->n++];
    snprintf(v->text, sizeof v->text, "%s", word_text(&b->words, 1));
    buf_append(&v->key, word(&b->words, 2).data, word(&b->words, 2).size);
    v->in_else = b->in_else;
    return NULL;
}

/* A line without its end. */
static struct slice clause_of(struct slice line)
{
    while (line.size && (line.data[line.size - 1] == '\n' ||
                         line.data[line.size - 1] == '\r'))
        line.size--;
    return line;
}

static int bad_clause(struct cli *cli, struct slice clause, const char *why)
{
    return cli_error(cli, EXIT_USAGE, "txn: '%.*s': %s",
                     (int)MIN_OF(clause.size, (size_t)100),
                     (const char *)clause.data, why);
}

static int build_lines(struct cli *cli, struct building *b)
{
    struct text_in in;
    struct slice line;
    const char *why = NULL;
    int code = EXIT_DONE;

    text_in_open(&in, dup(STDIN_FILENO), NULL);
    in.as_is = true; /* values are any bytes */
    while (!code && text_in_line(&in, &line)) {
        struct slice clause = clause_of(line);
        why = add_clause(b, clause);
        if (why)
            code = bad_clause(cli, clause, why);
        text_in_take(&in, line.size);
    }
    if (!code && in.why[0])
        code = cli_error(cli, EXIT_USAGE, "txn: standard input: %s", in.why);
    text_in_close(&in);
    return code;
}

static int build(struct cli *cli, struct building *b, const struct txn_args *a)
{
    const char *why;

    if (a->n == 1 && !strcmp(a->clauses[0], "-"))
        return build_lines(cli, b);
    for (unsigned i = 0; i < a->n; i++) {
        why = add_clause(b, slice_str(a->clauses[i]));
        if (why)
            return bad_clause(cli, slice_str(a->clauses[i]), why);
    }
    return EXIT_DONE;
}

/* ---- results ---- */

static void print_results(struct cli *cli, const struct building *b,
                          const struct coat_reply *results, unsigned n,
                          bool first, int condition)
{
    json_t *list = json_array(), *j;
    unsigned at = 0;

    for (unsigned i = 0; i < b->n && at < n; i++) {
        const struct coat_reply *r = &results[at];
        struct slice value = slice_of(r->value.data, r->value.size);
        if (b->verbs[i].in_else == first)
            continue;
        at++;
        if (cli->output == OUTPUT_JSON) {
            j = key_object(buf_slice(&b->verbs[i].key), r->status, r->version);
            json_object_set_new(j, "op", json_string(b->verbs[i].text));
            if (r->has_value)
                json_set_bytes(j, "value", value);
            json_array_append_new(list, j);
            continue;
        }
        text_print(cli, buf_slice(&b->verbs[i].key));
        fprintf(cli->out, "\t%s", b->verbs[i].text);
        if (r->status)
            fprintf(cli->out, "\t(%s)", coat_status_text(r->status));
        if (r->has_value) {
            fputc('\t', cli->out);
            text_print(cli, value);
        }
        fputc('\n', cli->out);
    }
    if (cli->output == OUTPUT_JSON) {
        j = json_object();
        json_object_set_new(j, "ran", json_string(first ? "then" : "else"));
        if (condition >= 0) {
            json_object_set_new(j, "failed_condition", json_integer(condition));
            json_set_bytes(j, "failed_clause",
                           buf_slice(&b->compares[condition]));
        }
        json_object_set(j, "results", list);
        json_print(j, cli->out);
    } else if (condition >= 0 && cli->output == OUTPUT_TABLE) {
        fprintf(cli->err, "coatcheck: txn: '%.*s' does not hold\n",
                (int)MIN_OF(b->compares[condition].size, (size_t)100),
                (const char *)b->compares[condition].data);
    }
    json_decref(list);
}

/* With the condition that could not be looked at, if it was one. */
static int failed(struct cli *cli, const struct building *b,
                  enum coat_status status, int64_t place, const char *detail)
{
    struct slice clause = {0};
    char what[160] = "txn";

    if ((status == COAT_NOT_A_NUMBER || status == COAT_WRONG_TYPE) &&
        place < 0 && place >= -(int64_t)b->n_compares)
        clause = buf_slice(&b->compares[-1 - place]);
    if (clause.size) {
        snprintf(what, sizeof what, "txn: '%.*s'",
                 (int)MIN_OF(clause.size, (size_t)100),
                 (const char *)clause.data);
        if (status == COAT_NOT_A_NUMBER)
            detail = "use 'if text' to compare as text";
    }
    return cli_fail(cli, what, status, detail);
}

static int transact(struct cli *cli, const struct building *b)
{
    static struct coat_reply results[128];
    const struct coat_reply *reply;
    struct keys k;
    enum coat_status rv;
    int first = 0, n, code, condition;

    if (!keys_open(&k, cli))
        return EXIT_USAGE;
    rv = coat_transact(coat_session_client(k.session), b->t, NULL,
                       coat_session_reply, k.session);
    rv = keys_wait(&k, rv, &reply);
    if (rv) {
        code = failed(cli, b, rv, reply->number,
                      coat_session_detail(k.session));
    } else {
        n = coat_transaction_results(reply->value, &first, results,
                                     ARRAY_LEN(results));
        condition = coat_transaction_failed_condition(reply->value);
        print_results(cli, b, results, n > 0 ? (unsigned)n : 0, first,
                      condition < (int)b->n_compares ? condition : -1);
        code = first ? EXIT_DONE : EXIT_NOT_FOUND;
    }
    keys_close(&k);
    return code;
}

int cmd_txn(struct cli *cli, int argc, char **argv)
{
    struct txn_args a = {0};
    struct building *b;
    int code;

    if (cli_parse(cli, &argp, argc, argv, &a))
        return EXIT_USAGE;
    b = xcalloc(1, sizeof *b);
    b->t = coat_transaction_new();
    code = build(cli, b, &a);
    if (!code)
        code = transact(cli, b);
    for (unsigned i = 0; i < b->n; i++)
        buf_release(&b->verbs[i].key);
    for (unsigned i = 0; i < b->n_compares; i++)
        buf_release(&b->compares[i]);
    words_release(&b->words);
    coat_transaction_free(b->t);
    free(b);
    return code;
}
