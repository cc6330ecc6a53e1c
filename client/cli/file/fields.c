/* fields.c - see fields.h. */
#include "client/cli/file/fields.h"

#include <jansson.h>
#include <stdlib.h>
#include <strings.h>

#include "client/cli/file/json_parts.h"

void fields_release(struct fields *f)
{
    buf_release(&f->bytes);
    free(f->v);
    *f = (struct fields){0};
}

static struct field *field_add(struct fields *f)
{
    if (f->n == f->cap) {
        f->cap = f->cap ? f->cap * 2 : 8;
        f->v = xrealloc(f->v, f->cap * sizeof *f->v);
    }
    return &f->v[f->n++];
}

static void clear(struct fields *f)
{
    buf_clear(&f->bytes);
    buf_reserve(&f->bytes, 1); /* empty fields point there too */
    f->n = 0;
    f->json = slice_of(NULL, 0);
}

static bool is_there(const struct fields *f, struct slice name)
{
    for (unsigned i = 0; i + 1 < f->n; i++)
        if (slice_equal(field_name(f, i), name))
            return true;
    return false;
}

const char *fields_of_object(struct fields *f, struct slice object)
{
    struct slice name, value;

    clear(f);
    f->json = object;
    for (size_t at = 0; json_member(object, &at, &name, &value);) {
        struct field *x = field_add(f);
        x->name = f->bytes.size;
        if (!json_unquote(name, &f->bytes))
            return "a field name is malformed";
        x->name_size = f->bytes.size - x->name;
        x->value = f->bytes.size;
        x->kind = value.data[0] == '"'   ? FIELD_TEXT
                  : value.data[0] == 'n' ? FIELD_NULL
                                         : FIELD_OTHER;
        if (x->kind != FIELD_TEXT)
            buf_append(&f->bytes, value.data, value.size);
        else if (!json_unquote(value, &f->bytes))
            return "a string is malformed";
        x->value_size = f->bytes.size - x->value;
        if (is_there(f, field_name(f, f->n - 1)))
            return "a field appears twice";
    }
    return NULL;
}

const char *fields_of_csv(struct fields *f, const struct csv_row *header,
                          const struct csv_row *row)
{
    clear(f);
    if (row->n > header->n)
        return "the row has more fields than the first line";
    if (row->n < header->n)
        return "the row has fewer fields than the first line";
    for (unsigned i = 0; i < row->n; i++) {
        struct slice name = csv_field(header, i), value = csv_field(row, i);
        if (!name.size && !value.size)
            continue; /* a separator at the end of each line */
        *field_add(f) = (struct field){
            FIELD_TEXT, f->bytes.size, name.size, f->bytes.size + name.size,
            value.size};
        buf_append(&f->bytes, name.data, name.size);
        buf_append(&f->bytes, value.data, value.size);
    }
    return NULL;
}

int fields_find(const struct fields *f, const char *name)
{
    size_t n = strlen(name);
    int alike = -1;

    for (unsigned i = 0; i < f->n; i++) {
        struct slice s = field_name(f, i);
        if (s.size != n || strncasecmp((const char *)s.data, name, n) != 0)
            continue;
        if (!memcmp(s.data, name, n))
            return (int)i;
        if (alike < 0)
            alike = (int)i;
    }
    return alike;
}

static void text_write(struct slice s, struct buf *out)
{
    json_t *j = json_stringn((const char *)s.data, s.size);
    char *text = j ? json_dumps(j, JSON_ENCODE_ANY) : NULL;

    if (!text)
        out_of_memory(s.size); /* it is UTF-8 */
    buf_append(out, text, strlen(text));
    free(text);
    json_decref(j);
}

void fields_write(const struct fields *f, struct buf *out)
{
    if (f->json.size) {
        buf_append(out, f->json.data, f->json.size);
        return;
    }
    buf_u8(out, '{');
    for (unsigned i = 0; i < f->n; i++) {
        if (i)
            buf_u8(out, ',');
        text_write(field_name(f, i), out);
        buf_u8(out, ':');
        text_write(field_value(f, i), out);
    }
    buf_u8(out, '}');
}
