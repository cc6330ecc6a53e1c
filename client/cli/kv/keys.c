/* keys.c - see keys.h. */
#include "client/cli/kv/keys.h"

#include <errno.h>
#include <string.h>

#include "client/cli/kv/key_hint.h"
#include "client/cli/words.h"
#include "client/engine/engine.h"
#include "client/session.h"
#include "proto/json/doc_parse.h"
#include "proto/limits.h"
#include "proto/value_limit.h"

static void adjust(struct coat_client *c, const struct cli *cli)
{
    c->settings.per_key = true;
    c->pacer.enabled = cli->bulk;
    c->settings.timeout_is_firm = cli->timeout_given;
}

bool keys_open_pinned(struct keys *k, struct cli *cli)
{
    struct coat_options o = cli_options(cli);
    char error[COAT_ERROR_MAX];

    o.fail_fast = 1;
    *k = (struct keys){.cli = cli};
    k->session = session_new(&o, error, sizeof error);
    if (!k->session)
        (void)cli_error(cli, EXIT_USAGE, "%s", error);
    else
        adjust(session_client(k->session), cli);
    return k->session != NULL;
}

bool keys_open(struct keys *k, struct cli *cli)
{
    if (!keys_open_pinned(k, cli))
        return false;
    session_follow_primary(k->session);
    return true;
}

static bool open_lasting(struct keys *k, struct cli *cli, bool pinned)
{
    struct coat_options o = cli_options(cli);
    char error[COAT_ERROR_MAX];

    o.fail_fast = 1;
    *k = (struct keys){.cli = cli};
    k->session = session_connect(&o, pinned, error, sizeof error);
    if (!k->session) /* the first request says why */
        return pinned ? keys_open_pinned(k, cli) : keys_open(k, cli);
    session_client(k->session)->settings.fail_fast = false;
    adjust(session_client(k->session), cli);
    return true;
}

bool keys_open_lasting(struct keys *k, struct cli *cli)
{
    return open_lasting(k, cli, false);
}

bool keys_open_lasting_pinned(struct keys *k, struct cli *cli)
{
    return open_lasting(k, cli, true);
}

void keys_close(struct keys *k)
{
    coat_disconnect(k->session);
}

void keys_warn_split(struct keys *k, const char *verb,
                     enum coat_consistency asked)
{
    const char *why = coat_split_reason(session_client(k->session));

    if (!why || asked != COAT_LINEARIZABLE || k->told_split)
        return;
    k->told_split = true;
    fprintf(k->cli->err,
            "coatcheck: %s: warning: this was not atomic: %s. Add --per-key "
            "if it need not be\n", verb, why);
}

enum coat_status keys_wait(struct keys *k, enum coat_status submitted,
                           const struct coat_reply **reply)
{
    return coat_session_wait(k->session, submitted, reply);
}

int keys_fail_with(struct keys *k, const char *verb, struct slice key,
                   enum coat_status status, const char *detail)
{
    bool deletes = !strcmp(verb, "del");
    char what[160], near[KEY_HINT_TEXT] = "";

    snprintf(what, sizeof what, "%s %.*s", verb,
             (int)MIN_OF(key.size, (size_t)100), (const char *)key.data);
    if (status == COAT_NOT_FOUND && !k->told_near)
        key_hint_pattern(k, key, deletes ? "del --match" : "coatcheck scan",
                         near, sizeof near);
    k->told_near |= near[0] != 0;
    return cli_fail(k->cli, what, status, near[0] ? near : detail);
}

int keys_fail(struct keys *k, const char *verb, struct slice key,
              enum coat_status status)
{
    return keys_fail_with(k, verb, key, status,
                          coat_session_detail(k->session));
}

/* All of a stream; one byte above the limit is enough to refuse it. */
static bool read_all(FILE *f, struct buf *b)
{
    /* A terminal's end is told once: asked again it waits for another one. */
    while (!feof(f) && !ferror(f) && b->size <= LARGE_VALUE_BYTES_MAX)
        b->size += fread(buf_reserve(b, 65536), 1, 65536, f);
    return !ferror(f);
}

int keys_read_value(struct cli *cli, const char *argument, const char *file,
                    struct buf *out)
{
    FILE *f;
    bool read;

    if (!file && strcmp(argument, "-") != 0) {
        buf_append(out, argument, strlen(argument));
        return 0;
    }
    f = file ? fopen(file, "rb") : stdin;
    if (!f)
        return cli_error(cli, EXIT_USAGE, "cannot open %s: %s", file,
                         strerror(errno));
    read = read_all(f, out);
    if (f != stdin)
        fclose(f);
    if (!read)
        return cli_error(cli, EXIT_USAGE, "cannot read %s: %s",
                         file ? file : "standard input", strerror(errno));
    return 0;
}

json_t *key_object(struct slice key, enum coat_status status, uint64_t version)
{
    json_t *j = json_object();

    json_set_bytes(j, "key", key);
    json_object_set_new(j, "status", json_string(coat_status_name(status)));
    if (version)
        json_object_set_new(j, "version", json_u64(version));
    return j;
}

void keys_print_position(struct cli *cli, const char *position)
{
    if (position && cli->output == OUTPUT_JSON)
        json_print_line(json_pack("{ss}", "position", position), cli->out);
    else if (position)
        fprintf(cli->err, "position: %s\n", position);
}

uint64_t keys_ttl(const struct coat_reply *reply)
{
    return reply->deadline > reply->clock ? reply->deadline - reply->clock : 0;
}

void json_set_expiry(json_t *object, const struct coat_reply *reply)
{
    bool never = !reply->deadline;

    json_object_set_new(object, "ttl_ms",
                        never ? json_null()
                              : json_integer((json_int_t)keys_ttl(reply)));
    json_object_set_new(object, "deadline_ms",
                        never ? json_null() : json_u64(reply->deadline));
}

/* Keeps line feeds and tabs, which hide nothing, and ends the line. */
static void print_visibly(struct slice text, FILE *out)
{
    size_t start = 0;

    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] != '\n' && text.data[i] != '\t')
            continue;
        text_escape_controls(slice_of(text.data + start, i - start), out);
        fputc(text.data[i], out);
        start = i + 1;
    }
    if (start < text.size)
        text_escape_controls(slice_of(text.data + start, text.size - start),
                             out);
    fputc('\n', out);
}

/* Indents a JSON object or array. Jansson would alter its numbers. */
static bool print_json(struct cli *cli, struct slice value)
{
    const struct doc_style style = {slice_str("  "), slice_str("\n"),
                                    slice_str(" ")};
    struct doc_budget budget = {SIZE_MAX};
    struct buf room = {0}, text = {0};
    struct doc_parsed parsed;
    bool ok;

    if (!value.size || (value.data[0] != '{' && value.data[0] != '['))
        return false;
    parsed = doc_parse(&budget, value, buf_reserve(&room, value.size));
    ok = !parsed.error && doc_format(&budget, parsed.value, &style,
                                     8 * (size_t)VALUE_BYTES_MAX, &text);
    if (ok)
        print_visibly(buf_slice(&text), cli->out);
    buf_release(&room);
    buf_release(&text);
    return ok;
}

void keys_print_value(struct cli *cli, struct slice value)
{
    bool person = cli->output == OUTPUT_TABLE && cli->out_is_terminal;

    if (person && !print_json(cli, value))
        print_visibly(value, cli->out);
    else if (!person && value.size)
        fwrite(value.data, 1, value.size, cli->out);
}

void text_print(struct cli *cli, struct slice bytes)
{
    if (cli->output != OUTPUT_RAW)
        text_escape(bytes, cli->out);
    else if (bytes.size)
        fwrite(bytes.data, 1, bytes.size, cli->out);
}
