/* library_rows.c - see library_rows.h. */
#include "client/cli/dump/library_rows.h"

#include <inttypes.h>
#include <stdlib.h>

#include "client/cli/file/columns.h"
#include "client/engine/engine.h"
#include "client/session.h"
#include "proto/call/function.h"

/* Runs a Redis command, and returns an exit code. `*answer` is NULL after an
 * error; otherwise the caller frees it. */
static int run(struct keys *k, const struct coat_bytes *words, size_t n,
               const char *what, struct coat_answer **answer)
{
    enum coat_status rv = coat_run_wait(k->session, words, n, NULL, answer);
    int code;

    if (rv)
        return cli_fail(k->cli, what, rv, coat_session_detail(k->session));
    if ((*answer)->kind != COAT_ANSWER_ERROR)
        return EXIT_DONE;
    code = cli_error(k->cli, EXIT_REFUSED, "%s: %s", what,
                     (const char *)(*answer)->bytes.data);
    coat_answer_free(*answer);
    *answer = NULL;
    return code;
}

/* A field of a library in FUNCTION LIST; empty if it is missing. */
static struct slice field_of(const struct coat_answer *library,
                             const char *name)
{
    for (size_t i = 0; i + 1 < library->n; i += 2) {
        struct coat_bytes key = library->items[i].bytes;
        struct coat_bytes value = library->items[i + 1].bytes;
        if (slice_equal(slice_of(key.data, key.size), slice_str(name)))
            return slice_of(value.data, value.size);
    }
    return slice_str("");
}

static void add_row(void *rows, struct slice name, struct slice code)
{
    json_t *j = json_object();
    char *text;

    json_set_bytes(j, "library", name);
    json_set_bytes(j, "code", code);
    text = json_dumps(j, JSON_COMPACT | JSON_ENSURE_ASCII);
    if (!text)
        abort(); /* out of memory */
    buf_append(rows, text, strlen(text));
    buf_u8(rows, '\n');
    free(text);
    json_decref(j);
}

int library_visit_all(struct keys *k, library_visit *visit, void *arg)
{
    const struct coat_bytes words[] = {COAT_STR("FUNCTION"), COAT_STR("LIST"),
                                       COAT_STR("WITHCODE")};
    struct coat_answer *all;
    int code;

    code = run(k, words, ARRAY_LEN(words), "dump: function libraries", &all);
    for (size_t i = 0; !code && i < all->n; i++)
        visit(arg, field_of(&all->items[i], "library_name"),
              field_of(&all->items[i], "library_code"));
    coat_answer_free(all);
    return code;
}

int library_rows_fetch(struct keys *k, struct buf *rows)
{
    return library_visit_all(k, add_row, rows);
}

bool library_row_is(const struct fields *f)
{
    return fields_find(f, "library") >= 0 && fields_find(f, "key") < 0 &&
           fields_find(f, "key_base64") < 0 &&
           (fields_find(f, "code") >= 0 || fields_find(f, "code_base64") >= 0);
}

int library_row_load(struct cli *cli, const struct fields *f, uint64_t line)
{
    int text = fields_find(f, "code"), base64 = fields_find(f, "code_base64");
    struct buf bytes = {0};
    char what[64];
    int code;

    snprintf(what, sizeof what, "load: line %" PRIu64, line);
    if (text >= 0)
        code = library_install(cli, field_value(f, (unsigned)text), what);
    else if (columns_base64(field_value(f, (unsigned)base64), &bytes))
        code = library_install(cli, buf_slice(&bytes), what);
    else
        code = cli_error(cli, EXIT_USAGE,
                         "%s: \"code_base64\" is not valid base64", what);
    buf_release(&bytes);
    return code;
}

int library_install(struct cli *cli, struct slice code, const char *what)
{
    const struct coat_bytes words[] = {COAT_STR("FUNCTION"), COAT_STR("LOAD"),
                                       COAT_STR("REPLACE"),
                                       COAT_BYTES(code.data, code.size)};
    struct cli whole_cluster = *cli;
    struct coat_answer *name;
    struct keys k;
    int exit_code;

    whole_cluster.keyspace = NULL;
    if (!keys_open_lasting_pinned(&k, &whole_cluster))
        return EXIT_USAGE;
    exit_code = run(&k, words, ARRAY_LEN(words), what, &name);
    coat_answer_free(name);
    keys_close(&k);
    return exit_code;
}
