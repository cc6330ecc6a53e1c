/* report.c - see report.h. */
#include "client/cli/report.h"

#include <assert.h>
#include <inttypes.h>
#include <libsmartcols.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"

static void *must(void *p)
{
    if (!p)
        abort();
    return p;
}

void report_init(struct report *r, const struct report_column *columns,
                 unsigned n)
{
    *r = (struct report){must(scols_new_table()), columns, n,
                         .rows = must(json_array())};
    scols_table_enable_noheadings(r->table, 0);
    for (unsigned i = 0; i < n; i++)
        must(scols_table_new_column(r->table, columns[i].name, 0,
                                    columns[i].right ? SCOLS_FL_RIGHT : 0));
}

void report_row(struct report *r, const char *const *cells)
{
    r->line = must(scols_table_new_line(r->table, NULL));
    r->row = must(json_object());
    if (json_array_append_new(r->rows, r->row))
        abort();
    for (unsigned i = 0; cells && i < r->n; i++)
        if (cells[i] && scols_line_set_data(r->line, i, cells[i]))
            abort();
}

void report_put(struct report *r, const char *member, json_t *value,
                const char *column, const char *format, ...)
{
    unsigned i = 0;
    char *text;
    va_list ap;

    if (member)
        json_object_set(r->row, member, value);
    json_decref(value);
    if (!column)
        return;
    while (i < r->n && strcmp(r->columns[i].name, column) != 0)
        i++;
    assert(i < r->n);
    va_start(ap, format);
    if (vasprintf(&text, format, ap) < 0 ||
        scols_line_refer_data(r->line, i, text))
        abort();
    va_end(ap);
}

void report_number(struct report *r, const char *member, const char *column,
                   uint32_t value)
{
    report_put(r, member, json_integer(value), column, "%" PRIu32, value);
}

void report_text(struct report *r, const char *member, const char *column,
                 const char *value)
{
    report_put(r, member, json_string(value), column, "%s", value);
}

void report_print(struct report *r, FILE *out)
{
    char *text = NULL;

    if (scols_print_table_to_string(r->table, &text))
        abort();
    if (text && *text)
        fprintf(out, "%s%s", text, text[strlen(text) - 1] == '\n' ? "" : "\n");
    free(text);
}

void report_print_as(struct report *r, bool json, FILE *out)
{
    if (json)
        json_print(json_incref(r->rows), out);
    else
        report_print(r, out);
}

void report_release(struct report *r)
{
    scols_unref_table(r->table);
    json_decref(r->rows);
    *r = (struct report){0};
}

/* ---- JSON ---- */

/* Also escapes DEL and the C1 controls, which JSON allows and terminals obey.
 * Jansson never splits a character between two calls. */
static int json_write(const char *text, size_t size, void *out)
{
    const uint8_t *bytes = (const uint8_t *)text;
    size_t start = 0;

    for (size_t i = 0; i < size; i++) {
        const bool c1 = bytes[i] == 0xc2 && i + 1 < size && bytes[i + 1] < 0xa0;
        if (!c1 && bytes[i] != 0x7f)
            continue;
        fwrite(text + start, 1, i - start, out);
        i += c1;
        fprintf(out, "\\u%04X", bytes[i]);
        start = i + 1;
    }
    return fwrite(text + start, 1, size - start, out) == size - start ? 0 : -1;
}

void json_print(json_t *j, FILE *out)
{
    json_dump_callback(j, json_write, out, JSON_INDENT(2));
    fputc('\n', out);
    json_decref(j);
}

void json_print_line(json_t *j, FILE *out)
{
    json_dump_callback(j, json_write, out, JSON_COMPACT);
    fputc('\n', out);
    json_decref(j);
}

/* ---- texts ---- */

void duration_format(uint64_t ms, char *text)
{
    static const struct {
        const char *name;
        uint64_t ms;
    } units[] = {{"d", 86400000}, {"h", 3600000}, {"m", 60000}, {"s", 1000},
                 {"ms", 1}};
    unsigned u = 0;

    while (ms % units[u].ms)
        u++;
    snprintf(text, 32, "%" PRIu64 "%s", ms / units[u].ms, units[u].name);
}
