/* cmd_run.c - the `run` command: executes one Redis command. */
#include <argp.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

#include "client/cli/kv/keys.h"
#include "client/cli/options.h"
#include "proto/call/answer.h"
#include "proto/call/score_text.h"

struct run_args {
    char **words;
    unsigned n;
    uint64_t fence;
};

static const struct option_row rows[] = {
    {"if-fence", "TOKEN",
     OPTION_NUMBER(run_args, fence, parse_u64, 1, UINT64_MAX),
     "Only if no key that it writes has seen a higher fencing token (see "
     "coatcheck lock)",
     .error = "--if-fence must be a lock's token, not '%s'"},
    {0},
};
OPTIONS_FOR_ARGP(options, rows)

/* Options end at the command's name, so a later "-inf" is an argument. */
static error_t take(int key, char *arg, struct argp_state *state)
{
    struct run_args *a = state->input;

    switch (key) {
    case ARGP_KEY_ARG:
        a->words = state->argv + state->next - 1;
        a->n = (unsigned)(state->argc - state->next + 1);
        state->next = state->argc;
        return 0;
    case ARGP_KEY_NO_ARGS:
        argp_error(state, "missing Redis command");
        return 0;
    default:
        return options_take(rows, a, key, arg, state);
    }
}

static const struct argp argp = {
    options, take, "COMMAND [ARGUMENT...]",
    "Run a Redis command on hashes, sets, sorted sets, lists, streams, JSON "
    "documents, Bloom filters, strings or keys, a script (EVAL) or a function "
    "(FCALL). The command is atomic, "
    "and may use any keys. Without -k, FUNCTION manages function libraries. "
    "Options must precede COMMAND. Everything after COMMAND is passed as its "
    "arguments.\v"
    "Prints one element per line, or one pair separated by a tab. Exits with 1 "
    "if the reply is null, and with 4 if it is an error. Without --timeout, a "
    "pop that may have been executed is awaited for 4 minutes.\n"
    "Examples:\n"
    "  coatcheck run ZADD board 10 ann\n"
    "  coatcheck run -o json ZRANGE board 0 9 REV WITHSCORES",
    cli_common, NULL, NULL};

static struct slice bytes_of(const struct coat_answer *a)
{
    return slice_of(a->bytes.data, a->bytes.size);
}

static bool has_items(const struct coat_answer *a)
{
    return a->kind == COAT_ANSWER_ARRAY || a->kind == COAT_ANSWER_MAP;
}

/* ---- as JSON ---- */

/* Returns a JSON string, {"base64": ...} for binary data, or {"error": ...}. */
static json_t *json_text(const struct coat_answer *a)
{
    json_t *object = json_object(), *j;

    json_set_bytes(object, "error", bytes_of(a));
    if (a->kind == COAT_ANSWER_ERROR)
        return object;
    j = json_incref(json_object_get(object, "error"));
    if (!j)
        j = json_pack("{sO}", "base64",
                      json_object_get(object, "error_base64"));
    json_decref(object);
    return j;
}

/* NOLINTNEXTLINE(misc-no-recursion): ANSWER_DEPTH_MAX deep at most */
static json_t *json_of(const struct coat_answer *a)
{
    json_t *list, *pair = NULL;

    if (a->kind == COAT_ANSWER_NULL)
        return json_null();
    if (a->kind == COAT_ANSWER_INTEGER)
        return json_integer(a->integer);
    if (a->kind == COAT_ANSWER_DOUBLE)
        return isfinite(a->number) ? json_real(a->number)
               : a->number > 0     ? json_string("inf")
               : a->number < 0     ? json_string("-inf")
                                   : json_string("nan");
    if (!has_items(a))
        return json_text(a);
    list = json_array();
    for (size_t i = 0; i < a->n; i++) {
        if (a->kind == COAT_ANSWER_MAP && i % 2 == 0) {
            pair = json_array();
            json_array_append_new(list, pair);
        }
        json_array_append_new(pair ? pair : list, json_of(&a->items[i]));
    }
    return list;
}

/* ---- as lines ---- */

/* Prints a value on one line, with nested items separated by tabs. */
/* NOLINTNEXTLINE(misc-no-recursion): ANSWER_DEPTH_MAX deep at most */
static void print_flat(struct cli *cli, const struct coat_answer *a)
{
    char text[ANSWER_DOUBLE_SIZE];

    if (a->kind == COAT_ANSWER_NULL && cli->output != OUTPUT_RAW)
        fputs("(null)", cli->out);
    if (a->kind == COAT_ANSWER_INTEGER)
        fprintf(cli->out, "%" PRId64, a->integer);
    if (a->kind == COAT_ANSWER_DOUBLE)
        fwrite(text, 1, score_text(a->number, text), cli->out);
    text_print(cli, bytes_of(a));
    for (size_t i = 0; i < a->n; i++) {
        if (i)
            fputc('\t', cli->out);
        print_flat(cli, &a->items[i]);
    }
}

static void print_lines(struct cli *cli, const struct coat_answer *a)
{
    if (!has_items(a)) {
        print_flat(cli, a);
        if (cli->output != OUTPUT_RAW)
            fputc('\n', cli->out);
    }
    for (size_t i = 0; i < a->n; i++) {
        print_flat(cli, &a->items[i]);
        fputc(a->kind == COAT_ANSWER_MAP && i % 2 == 0 ? '\t' : '\n', cli->out);
    }
}

static int print(struct cli *cli, const char *name, const struct coat_answer *a)
{
    if (a->kind == COAT_ANSWER_ERROR)
        return cli_error(cli, EXIT_REFUSED, "run %s: %s", name,
                         (const char *)a->bytes.data);
    if (cli->output == OUTPUT_JSON)
        json_print(json_pack("{so}", "answer", json_of(a)), cli->out);
    else
        print_lines(cli, a);
    return a->kind == COAT_ANSWER_NULL ? EXIT_NOT_FOUND : EXIT_DONE;
}

int cmd_run(struct cli *cli, int argc, char **argv)
{
    struct run_args a = {0};
    struct coat_answer *answer;
    struct coat_bytes *words;
    enum coat_status rv;
    struct keys k;
    int code;

    if (cli_parse_in(&argp, argc, argv, ARGP_IN_ORDER, &a) ||
        !keys_open(&k, cli))
        return EXIT_USAGE;
    words = xcalloc(a.n, sizeof *words);
    for (unsigned i = 0; i < a.n; i++)
        words[i] = COAT_STR(a.words[i]);
    rv = a.fence ? coat_run_fenced_wait(k.session, words, a.n, a.fence, NULL,
                                        &answer)
                 : coat_run_wait(k.session, words, a.n, NULL, &answer);
    code = rv ? keys_fail(&k, "run", slice_str(a.words[0]), rv)
              : print(cli, a.words[0], answer);
    coat_answer_free(answer);
    free(words);
    keys_close(&k);
    return code;
}
