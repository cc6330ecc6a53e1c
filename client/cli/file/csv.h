/* csv.h - one row of a table as text: fields between separators.
 *
 * A field in double quotes holds separators, line ends and, doubled, quotes. A
 * quote elsewhere is a character like others. Source: RFC 4180, and what
 * spreadsheets write beside it. Some put a blank behind each separator
 * (`spaced`), which belongs to no field.
 *
 * Pure. */
#ifndef CLIENT_CLI_FILE_CSV_H
#define CLIENT_CLI_FILE_CSV_H

#include "proto/base/bytes.h"

enum { CSV_FIELDS_MAX = 4096 };

struct csv_row {
    bool spaced; /* set before reading */
    struct buf bytes;
    unsigned n;
    struct {
        size_t at, size;
    } field[CSV_FIELDS_MAX];
};
void csv_release(struct csv_row *r);

static inline struct slice csv_field(const struct csv_row *r, unsigned i)
{
    return slice_of(r->bytes.data + r->field[i].at, r->field[i].size);
}

/* Read the row at the beginning of `text`, which ends at a line end or, if
 * `last`, with the text. Gives its bytes, end of line included; 0: it goes on
 * behind the text. Otherwise *why is set: what is wrong with it. */
size_t csv_read(struct csv_row *r, struct slice text, char separator,
                bool last, const char **why);

/* Has it no text at all, but maybe blanks and separators? */
bool csv_is_blank(const struct csv_row *r);

/* Take the blanks around each field away. */
void csv_trim(struct csv_row *r);

/* What separates the fields of this line, a table's first: of tab, semicolon,
 * comma and bar the one that is most often there. */
char csv_separator(struct slice line);

#endif
