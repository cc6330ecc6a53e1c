/* csv.c - see csv.h. */
#include "client/cli/file/csv.h"

void csv_release(struct csv_row *r)
{
    buf_release(&r->bytes);
}

static bool is_end(uint8_t c)
{
    return c == '\n' || c == '\r';
}

/* A field in quotes from *at on, the opening one taken. False: it is not
 * closed. */
static bool quoted(struct csv_row *r, struct slice text, size_t *at)
{
    while (*at < text.size) {
        const uint8_t *from = text.data + *at;
        const uint8_t *quote = memchr(from, '"', text.size - *at);
        if (!quote)
            break;
        buf_append(&r->bytes, from, (size_t)(quote - from));
        *at += (size_t)(quote - from) + 1;
        if (*at == text.size || text.data[*at] != '"')
            return true;
        buf_u8(&r->bytes, '"');
        ++*at;
    }
    return false;
}

static void plain(struct csv_row *r, struct slice text, char separator,
                  size_t *at)
{
    size_t from = *at;

    while (*at < text.size && text.data[*at] != (uint8_t)separator &&
           !is_end(text.data[*at]))
        ++*at;
    buf_append(&r->bytes, text.data + from, *at - from);
}

size_t csv_read(struct csv_row *r, struct slice text, char separator,
                bool last, const char **why)
{
    size_t at = 0;

    *why = NULL;
    buf_clear(&r->bytes);
    for (r->n = 0; r->n < CSV_FIELDS_MAX;) {
        size_t begun = r->bytes.size;
        at += r->spaced && r->n && at < text.size && text.data[at] == ' ';
        if (at < text.size && text.data[at] == '"') {
            at++;
            if (!quoted(r, text, &at)) {
                *why = last ? "a quote is not closed" : NULL;
                return 0;
            }
        } else {
            plain(r, text, separator, &at);
        }
        r->field[r->n].at = begun;
        r->field[r->n++].size = r->bytes.size - begun;
        /* Of a carriage return the line feed may still come. */
        if (at == text.size || (text.data[at] == '\r' && at + 1 == text.size))
            return last ? text.size : 0;
        if (is_end(text.data[at]))
            return at + 1 + (text.data[at] == '\r' &&
                             text.data[at + 1] == '\n');
        if (text.data[at] != (uint8_t)separator) {
            *why = "text follows a closing quote: write a quote inside a field "
                   "twice";
            return 0;
        }
        at++;
    }
    *why = "the row has more than 4096 fields";
    return 0;
}

static bool blank(uint8_t c)
{
    return c == ' ' || c == '\t';
}

bool csv_is_blank(const struct csv_row *r)
{
    for (size_t i = 0; i < r->bytes.size; i++)
        if (!blank(r->bytes.data[i]))
            return false;
    return true;
}

void csv_trim(struct csv_row *r)
{
    for (unsigned i = 0; i < r->n; i++) {
        struct slice s = csv_field(r, i);
        while (s.size && blank(s.data[s.size - 1]))
            s.size--;
        while (s.size && blank(s.data[0])) {
            s.data++;
            s.size--;
            r->field[i].at++;
        }
        r->field[i].size = s.size;
    }
}

char csv_separator(struct slice line)
{
    static const char kinds[] = "\t;,|";
    unsigned count[sizeof kinds] = {0}, best = 2; /* a comma if there is none */
    bool in_quotes = false;

    for (size_t i = 0; i < line.size; i++) {
        const char *kind = line.data[i] ? strchr(kinds, line.data[i]) : NULL;
        in_quotes ^= line.data[i] == '"';
        if (kind && !in_quotes)
            count[kind - kinds]++;
    }
    for (unsigned i = 0; kinds[i]; i++)
        if (count[i] > count[best])
            best = i;
    return kinds[best];
}
