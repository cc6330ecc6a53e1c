/* log_json.c - see log_json.h. */
#include "node/shell/log/log_json.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

static void set(json_t *object, struct slice key, struct slice value)
{
    char *text;
    json_t *string;

    if (json_object_getn(object, (const char *)key.data, key.size))
        return;
    text = xcalloc(1, value.size + 1);
    memcpy(text, value.data, value.size);
    string = json_string(text);
    for (char *p = text; !string && *p; p++)
        if (*p & 0x80)
            *p = '?';
    json_object_setn_new(object, (const char *)key.data, key.size,
                         string ? string : json_string(text));
    free(text);
}

/* The size of the key if `p` begins with " key=", else 0. */
static size_t key_size(const char *p)
{
    size_t n = *p == ' '
                   ? strspn(p + 1, "abcdefghijklmnopqrstuvwxyz0123456789_-")
                   : 0;

    return n && p[n + 1] == '=' ? n : 0;
}

/* Remove the quotes and escapes of the value at `*at` in place, and advance to
 * the next field. */
static struct slice take_value(char **at)
{
    char *begin = *at, *to = begin, *p = begin;

    for (bool quoted = false; *p && (quoted || !key_size(p)); p++) {
        if (*p == '"')
            quoted = !quoted;
        else if (*p == '\\' && p[1])
            *to++ = (char)(*++p == 'n' ? '\n' : *p);
        else
            *to++ = *p;
    }
    *at = p;
    return slice_of(begin, (size_t)(to - begin));
}

static int append(const char *bytes, size_t size, void *out)
{
    buf_append(out, bytes, size);
    return 0;
}

void log_json(const char *time, const char *level, const char *line,
              const char *message, struct buf *out)
{
    json_t *object = json_pack("{ssss}", "time", time, "level", level);
    char *copy = xstrdup(line), *p = copy;

    set(object, slice_str("event"), take_value(&p));
    while (*p) {
        struct slice key = slice_of(p + 1, key_size(p));
        p += key.size + 2;
        set(object, key, take_value(&p));
    }
    if (message)
        set(object, slice_str("message"), slice_str(message));
    if (json_dump_callback(object, append, out, JSON_COMPACT))
        out_of_memory(strlen(line));
    json_decref(object);
    free(copy);
}
