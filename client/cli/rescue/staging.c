/* staging.c - see staging.h. */
#include "client/cli/rescue/staging.h"

#include <stdlib.h>
#include <time.h>

#include "proto/slot.h"

#define ROWS "staged.jsonl"

enum { KEEP_SECONDS = 86400 };

struct staged {
    char name[64];
    bool persist, written;
};

/* RENAME takes a value of any size only within one group. */
static void choose_name(const struct staging *s, struct slice key,
                        struct staged *out)
{
    const uint16_t slot = slot_of(key);
    unsigned tag = 0;

    do
        snprintf(out->name, sizeof out->name, "%.40s{%u}",
                 strrchr(s->workspace->path, '/') + 1, tag++);
    while (slot_of(slice_str(out->name)) != slot);
}

/* Copies the rows of the key at line `first`, under the temporary name. */
static bool copy_rows(struct staging *s, uint64_t first, struct staged *t)
{
    const uint64_t deadline = ((uint64_t)time(NULL) + KEEP_SECONDS) * 1000;
    FILE *out = fopen(workspace_path(s->workspace, ROWS).text, "we");
    char *line = NULL;
    size_t size = 0;
    bool more = true, ok;

    if (!out)
        return false;
    while (more && getline(&line, &size, s->dump) > 0) {
        json_t *row;

        if (++s->line < first)
            continue;
        row = json_loads(line, JSON_ALLOW_NUL, NULL);
        if (!row)
            break;
        more = json_is_true(json_object_get(row, "more"));
        json_object_del(row, "key_base64");
        json_object_set_new(row, "key", json_string(t->name));
        t->persist = !json_object_get(row, "deadline_ms");
        if (t->persist)
            json_object_set_new(row, "deadline_ms", json_u64(deadline));
        json_print_line(row, out);
    }
    free(line);
    ok = !more && !ferror(out);
    return !fclose(out) && ok;
}

static void on_key(const struct loaded_key *k, void *user)
{
    ((struct staged *)user)->written = !k->status;
}

/* Runs a command on the temporary key. `argument` may be empty. */
static bool run(struct staging *s, const char *command, const struct staged *t,
                struct slice argument)
{
    const struct coat_bytes words[] = {COAT_STR(command), COAT_STR(t->name),
                                       {argument.data, argument.size}};
    struct coat_answer *a = NULL;
    const bool ok = !coat_run_wait(s->keys->session, words,
                                   argument.size ? 3 : 2, NULL, &a) &&
                    a->kind != COAT_ANSWER_ERROR;

    coat_answer_free(a);
    return ok;
}

static void delete_staged(struct staging *s, const struct staged *t)
{
    if (!run(s, "DEL", t, (struct slice){0}))
        fprintf(s->keys->cli->err, "coatcheck: restore: warning: the temporary "
                "key %s may remain: delete it\n", t->name);
}

void staging_clean(struct staging *s)
{
    json_t *row = json_load_file(workspace_path(s->workspace, ROWS).text,
                                 JSON_ALLOW_NUL | JSON_DISABLE_EOF_CHECK, NULL);
    const char *name = json_string_value(json_object_get(row, "key"));
    struct staged t = {0};

    if (name) {
        snprintf(t.name, sizeof t.name, "%s", name);
        delete_staged(s, &t);
    }
    json_decref(row);
}

int staging_replace(struct staging *s, struct loaded_key *k)
{
    const struct slice none = {0};
    struct load_step step = s->step;
    struct cli *cli = s->keys->cli;
    struct staged t = {0};
    int code;

    choose_name(s, k->key, &t);
    if (!copy_rows(s, k->line, &t))
        return workspace_report_unwritten(cli);
    step.on_key = on_key;
    step.user = &t;
    code = load_keyspace(cli, workspace_path(s->workspace, ROWS).text, &step);
    if (!code && t.written && (!t.persist || run(s, "PERSIST", &t, none)) &&
        run(s, "RENAME", &t, k->key))
        k->status = COAT_OK;
    else
        delete_staged(s, &t);
    return code;
}
