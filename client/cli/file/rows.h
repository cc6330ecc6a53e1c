/* rows.h - the rows of a file: JSON lines, a JSON array, objects one behind the
 * other, or a table (CSV, TSV) whose first line names its fields. Which of
 * them it is shows at its beginning.
 *
 * With `unpacks`, a file that is one object, and no row, holds the rows: the
 * `kvs` of `etcdctl get -w json`, or else a row for each member. */
#ifndef CLIENT_CLI_FILE_ROWS_H
#define CLIENT_CLI_FILE_ROWS_H

#include "client/cli/file/fields.h"
#include "client/cli/file/text_in.h"

enum rows_kind {
    ROWS_UNKNOWN,
    ROWS_LINES, /* an object in each line */
    ROWS_ARRAY,
    ROWS_STREAM, /* objects over several lines */
    ROWS_TABLE,
    ROWS_ETCD,    /* from here on, the file is in memory and known to be JSON */
    ROWS_MEMBERS, /* of one object */
};

struct rows {
    struct text_in in;
    enum rows_kind kind;
    bool unpacks;            /* set it before the first row */
    struct buf member;       /* the last one, as a row */
    char separator;          /* of a table */
    struct csv_row *header, *row;
    bool closed;             /* the array */
    uint64_t line;           /* where the last row begins, from 1 */
    const char *why;         /* what is wrong with it; or in.why is set */
    char at[40];             /* the text where that shows; maybe "" */
    struct fields fields;    /* of the last row */
    uint32_t sum;            /* CRC-32 of all rows so far, a table's header too,
                                but not of what is between them */
};

/* Takes `fd`; see text_in_open(). */
void rows_open(struct rows *r, int fd, const char *encoding);
void rows_close(struct rows *r);

/* Before the first row of JSON that cannot be read twice: makes `copy` read the
 * rows that have arrived. Waits for all of a file that is one object, and for
 * 256 MiB of an array. Release `copy` before using `r` again. */
void rows_preview(struct rows *r, struct rows *copy);
void rows_preview_release(struct rows *copy);

/* Read the next row into r->fields, valid until the next call. False: there is
 * none, or (rows_failed()) it cannot be read. */
bool rows_next(struct rows *r);
/* The same, without reading its fields. */
bool rows_skip(struct rows *r);

/* Have r->sum depend on this text, too. */
void rows_sum(struct rows *r, struct slice text);

/* What ended it but the file's end: an English text into `text`. */
bool rows_failed(const struct rows *r, char *text, size_t size);

#endif
