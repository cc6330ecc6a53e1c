/* fields.h - a row of a file as names and values, whatever file it was.
 *
 * Pure. */
#ifndef CLIENT_CLI_FILE_FIELDS_H
#define CLIENT_CLI_FILE_FIELDS_H

#include "client/cli/file/csv.h"
#include "proto/base/bytes.h"

enum field_kind {
    FIELD_TEXT,
    FIELD_OTHER, /* a number, true, an object...: as JSON, as it was typed */
    FIELD_NULL,
};

struct field {
    enum field_kind kind;
    size_t name, name_size, value, value_size; /* in `bytes` */
};

/* Zero-initialised is empty. */
struct fields {
    struct buf bytes;
    struct field *v;
    unsigned n, cap;
    struct slice json; /* the whole row, if it was an object; borrowed */
};
void fields_release(struct fields *f);

static inline struct slice field_name(const struct fields *f, unsigned i)
{
    return slice_of(f->bytes.data + f->v[i].name, f->v[i].name_size);
}
static inline struct slice field_value(const struct fields *f, unsigned i)
{
    return slice_of(f->bytes.data + f->v[i].value, f->v[i].value_size);
}

/* Replace what is there by the members of an object that json_skip() found
 * whole. NULL, or a static text: what is wrong with it. */
const char *fields_of_object(struct fields *f, struct slice object);

/* By a row under its header, without what has neither name nor text. NULL, or a
 * static text. */
const char *fields_of_csv(struct fields *f, const struct csv_row *header,
                          const struct csv_row *row);

/* The place of the field called `name`: exactly, else whatever its letters'
 * case; -1: there is none. */
int fields_find(const struct fields *f, const char *name);

/* Append the whole row as one JSON object: as it was typed, if it was one. */
void fields_write(const struct fields *f, struct buf *out);

#endif
