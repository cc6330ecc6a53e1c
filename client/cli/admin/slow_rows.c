/* slow_rows.c - see slow_rows.h. */
#include "client/cli/admin/slow_rows.h"

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

enum { REQUEST_BYTES_SHOWN = 80, NARROW_COLUMNS = 5 };

void micros_format(double us, char text[MICROS_TEXT_SIZE])
{
    if (us <= 0)
        snprintf(text, MICROS_TEXT_SIZE, "-");
    else if (us < 999.5)
        snprintf(text, MICROS_TEXT_SIZE, "%.0f us", us);
    else if (us < 999950)
        snprintf(text, MICROS_TEXT_SIZE, "%.1f ms", us / 1e3);
    else
        snprintf(text, MICROS_TEXT_SIZE, "%.2f s", us / 1e6);
}

/* ---- the table ---- */

/* The words, shortened; "-" if they are empty. The table escapes what is not
 * printable, but takes no NUL. The caller frees. */
static char *cell(const struct slice *words, unsigned n)
{
    size_t size, room = REQUEST_BYTES_SHOWN;
    char *text = NULL;
    FILE *f = open_memstream(&text, &size);

    if (!f)
        abort();
    for (unsigned i = 0; i < n; i++) {
        size_t shown = MIN_OF(words[i].size, room);
        fputs(i ? " " : "", f);
        for (size_t k = 0; k < shown; k++)
            if (words[i].data[k])
                fputc(words[i].data[k], f);
            else
                fputs("\\0", f);
        room -= shown;
        if (shown < words[i].size) {
            fputs("...", f);
            break;
        }
    }
    fputs(ftell(f) ? "" : "-", f);
    if (fclose(f))
        abort();
    return text;
}

static void add_row(struct report *table, const struct slow_row *row)
{
    const struct slow_request *r = &row->request;
    char *texts[] = {cell(&r->protocol, 1), cell(&r->user, 1),
                     cell(&r->address, 1),  cell(&r->keyspace, 1),
                     cell(&r->retried, 1),  cell(&r->error, 1),
                     cell(r->arguments, r->n_arguments)};
    char when[32] = "", node[16], took[MICROS_TEXT_SIZE];
    char sync[MICROS_TEXT_SIZE];
    time_t seconds = (time_t)(r->ended_ms / 1000);
    struct tm tm;

    if (gmtime_r(&seconds, &tm))
        strftime(when, sizeof when, "%Y-%m-%dT%H:%M:%SZ", &tm);
    snprintf(node, sizeof node, "%" PRIu32, row->node);
    micros_format((double)r->duration_us, took);
    micros_format((double)r->sync_us, sync);
    report_row(table, (const char *const[]){
                          when, node, took, sync,
                          texts[table->n == NARROW_COLUMNS ? 6 : 0], texts[1],
                          texts[2], texts[3], texts[4], texts[5], texts[6]});
    for (unsigned i = 0; i < ARRAY_LEN(texts); i++)
        free(texts[i]);
}

void slow_rows_print(const struct cluster_activity *a, bool narrow, FILE *out)
{
    struct report_column columns[] = {
        {"ENDED", false},    {"NODE", true},     {"TOOK", true},
        {"SYNC", true},      {"PROTOCOL", false}, {"USER", false},
        {"CLIENT", false},   {"KEYSPACE", false}, {"RETRIED", false},
        {"ERROR", false},    {"REQUEST", false}};
    struct report table;

    if (!a->n_slow) {
        fputs("no slow requests\n", out);
        return;
    }
    if (narrow)
        columns[NARROW_COLUMNS - 1] = columns[ARRAY_LEN(columns) - 1];
    report_init(&table, columns, narrow ? NARROW_COLUMNS : ARRAY_LEN(columns));
    for (unsigned i = 0; i < a->n_slow; i++)
        add_row(&table, &a->slow[i]);
    report_print(&table, out);
    report_release(&table);
}

/* ---- JSON ---- */

static void set_text(json_t *j, const char *name, struct slice text)
{
    if (text.size)
        json_set_bytes(j, name, text);
}

static void set_number(json_t *j, const char *name, uint64_t n)
{
    json_object_set_new(j, name, json_integer((json_int_t)n));
}

/* All in base64 if one is not UTF-8. */
static void set_arguments(json_t *j, const struct slow_request *r)
{
    json_t *texts = json_array(), *encoded = json_array();
    bool utf8 = true;

    for (unsigned i = 0; i < r->n_arguments; i++) {
        struct slice a = r->arguments[i];
        utf8 &= !json_array_append_new(
            texts, json_stringn((const char *)a.data, a.size));
        json_array_append_new(encoded, json_base64(a));
    }
    json_object_set(j, utf8 ? "arguments" : "arguments_base64",
                    utf8 ? texts : encoded);
    json_decref(texts);
    json_decref(encoded);
}

static json_t *row_json(const struct slow_row *row)
{
    const struct slow_request *r = &row->request;
    json_t *j = json_object();

    set_number(j, "node", row->node);
    json_object_set_new(j, "id", json_u64(r->id));
    json_object_set_new(j, "ended_ms", json_u64(r->ended_ms));
    set_number(j, "duration_us", r->duration_us);
    set_number(j, "sync_us", r->sync_us);
    set_text(j, "protocol", r->protocol);
    set_text(j, "command", r->command);
    set_arguments(j, r);
    set_text(j, "keyspace", r->keyspace);
    if (r->has_slot)
        set_number(j, "slot", r->slot);
    set_text(j, "user", r->user);
    set_text(j, "client", r->address);
    set_text(j, "client_name", r->client_name);
    if (r->request_bytes)
        set_number(j, "request_bytes", r->request_bytes);
    set_number(j, "reply_bytes", r->reply_bytes);
    set_text(j, "retried", r->retried);
    set_text(j, "error", r->error);
    return j;
}

json_t *slow_rows_json(const struct cluster_activity *a)
{
    json_t *rows = json_array();

    for (unsigned i = 0; i < a->n_slow; i++)
        json_array_append_new(rows, row_json(&a->slow[i]));
    return rows;
}
