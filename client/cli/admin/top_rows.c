/* top_rows.c - see top_rows.h. */
#include "client/cli/admin/top_rows.h"

#include <inttypes.h>
#include <stdlib.h>

#include "client/cli/admin/slow_rows.h"
#include "client/cli/report.h"
#include "client/cli/words.h"
#include "proto/auth/rights.h"

enum { REQUESTS, IN, OUT, GROUP, KEYSPACE, USER, KEY, COLUMNS };
enum { CELL_SIZE = 4 * TOP_NAME_BYTES + 64 };

/* The nodes have already hidden what this user may not see. */
static struct top_report rows_of(const struct cluster_activity *a,
                                 enum top_order order)
{
    struct top_report t = top_of_cluster(a, &rights_unrestricted);

    top_sort(&t, order);
    return t;
}

static bool has_column(enum top_kind kind, unsigned column)
{
    static const unsigned own[] = {
        [TOP_USER] = USER, [TOP_KEYSPACE] = KEYSPACE, [TOP_GROUP] = GROUP};

    return kind == TOP_KEY || column <= OUT || column == own[kind];
}

/* Escapes only NUL; the table escapes other unprintable bytes. Returns the
 * length. */
static size_t format_name(struct slice name, char text[CELL_SIZE])
{
    size_t n = 0;

    for (size_t i = 0; i < name.size && i < TOP_NAME_BYTES; i++) {
        if (!name.data[i])
            text[n++] = '\\';
        text[n++] = (char)(name.data[i] ? name.data[i] : '0');
    }
    snprintf(text + n, CELL_SIZE - n, "%s", n ? "" : "-");
    return n;
}

static void add_row(struct report *table, const struct top_row *r)
{
    char text[COLUMNS][CELL_SIZE];
    const char *cells[COLUMNS];
    size_t length = format_name(r->name, text[KEY]);

    if (!length)
        snprintf(text[KEY], CELL_SIZE, "(hidden, slot %" PRIu64 ")", r->slot);
    else if (r->size > r->name.size)
        snprintf(text[KEY] + length, CELL_SIZE - length,
                 "... (%" PRIu64 " bytes)", r->size);
    snprintf(text[REQUESTS], CELL_SIZE, "%.*f", r->requests < 10000,
             (double)r->requests / 1000);
    size_format((r->bytes_in + 999) / 1000, text[IN]);
    size_format((r->bytes_out + 999) / 1000, text[OUT]);
    snprintf(text[GROUP], CELL_SIZE, "%" PRIu64, r->group);
    format_name(r->keyspace, text[KEYSPACE]);
    format_name(r->kind == TOP_USER ? r->name : r->user, text[USER]);
    for (unsigned i = 0, n = 0; i < COLUMNS; i++)
        if (has_column(r->kind, i))
            cells[n++] = text[i];
    report_row(table, cells);
}

static void print_missing(const struct cluster_activity *a, FILE *out)
{
    for (unsigned i = 0; i < a->n_nodes; i++) {
        const char *trouble = top_node_trouble(&a->nodes[i]);
        if (!trouble)
            continue;
        fprintf(out, "node %" PRIu32 " has no figures: ", a->nodes[i].node);
        text_escape_controls(slice_str(trouble), out);
        fputc('\n', out);
    }
}

void top_rows_print(const struct cluster_activity *a, struct top_choice choice,
                    FILE *out)
{
    static const struct report_column all[COLUMNS] = {
        {"REQ/S", true},     {"IN/S", true},  {"OUT/S", true}, {"GROUP", true},
        {"KEYSPACE", false}, {"USER", false}, {"KEY", false}};
    struct top_report t = rows_of(a, choice.order);
    struct report_column columns[COLUMNS];
    unsigned n = 0, shown = 0;
    struct report table;

    for (unsigned i = 0; i < COLUMNS; i++)
        if (has_column(choice.kind, i))
            columns[n++] = all[i];
    report_init(&table, columns, n);
    for (unsigned i = 0; i < t.n && shown < choice.limit; i++)
        if (t.rows[i].kind == choice.kind) {
            add_row(&table, &t.rows[i]);
            shown++;
        }
    print_missing(a, out);
    if (shown)
        report_print(&table, out);
    else
        fprintf(out, "no requests for any %s were reported\n",
                top_kind_names[choice.kind]);
    report_release(&table);
    top_release(&t);
}

void top_rows_print_delays(const struct cluster_activity *a, FILE *out)
{
    struct top_report t = rows_of(a, TOP_BY_REQUESTS);
    char mean[MICROS_TEXT_SIZE];

    for (unsigned i = 0; i < t.n; i++) {
        const struct top_row *r = &t.rows[i];
        if (!r->delayed)
            continue;
        micros_format(1000 * (double)r->delay_ms / (double)r->delayed, mean);
        fputs("user ", out);
        text_escape_controls(r->name, out);
        fprintf(out, " is at its limit: %.*f requests/s wait %s on average\n",
                r->delayed < 10000, (double)r->delayed / 1000, mean);
    }
    top_release(&t);
}

json_t *top_rows_json(const struct cluster_activity *a,
                      struct top_choice choice)
{
    struct top_report t = rows_of(a, choice.order);
    json_t *j = top_json(a);

    top_json_add(j, &t, choice.kind, (unsigned)choice.limit);
    top_release(&t);
    return j;
}
