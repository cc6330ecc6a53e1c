/* report.h - results as a table, or as JSON.
 *
 * Over libsmartcols and jansson. Running out of memory aborts, as everywhere.*/
#ifndef CLIENT_CLI_REPORT_H
#define CLIENT_CLI_REPORT_H

#include <jansson.h>
#include <stdint.h>
#include <stdio.h>

#include "client/view/json.h"
#include "proto/base/macros.h"

struct libscols_table;

struct report_column {
    const char *name;
    bool right; /* aligned */
};

/* A table of these columns, `n` of them, and the same rows as JSON. */
struct report {
    struct libscols_table *table;
    const struct report_column *columns; /* borrowed */
    unsigned n;
    struct libscols_line *line; /* the last row */
    json_t *rows, *row;         /* an array, and its last object */
};
void report_init(struct report *r, const struct report_column *columns,
                 unsigned n);
/* Add a row of r->n texts; NULL is an empty cell. Copies. With NULL for
 * `cells`, the row is empty. */
void report_row(struct report *r, const char *const *cells);
/* These set a JSON member and a cell of the last row; NULL omits either. The
 * column must exist. report_put() takes `value`. */
void report_put(struct report *r, const char *member, json_t *value,
                const char *column, const char *format, ...) PRINTF(5, 6);
void report_number(struct report *r, const char *member, const char *column,
                   uint32_t value);
void report_text(struct report *r, const char *member, const char *column,
                 const char *value);
void report_print(struct report *r, FILE *out); /* the table */
void report_print_as(struct report *r, bool json, FILE *out);
void report_release(struct report *r);

/* Prints with an end of line and gives the reference back. */
void json_print(json_t *j, FILE *out);

/* The same on one line. */
void json_print_line(json_t *j, FILE *out);

/* "7d", "90m", "1500ms" into text[32]: exactly, as options take it. */
void duration_format(uint64_t ms, char *text);

#endif
