/* reply.c - see reply.h. */
#include "tests/sim/redis/reply.h"

#include <stdlib.h>
#include <string.h>

#include "tests/sim/fail.h"

static void set_text(struct resp *r, const uint8_t *text, size_t size)
{
    if (memcmp(text + size, "\r\n", 2))
        sim_fail("a reply lacks its line end");
    r->text = slice_of(text, size);
    r->number = *text > ' ' ? strtoll((const char *)text, NULL, 10) : 0;
}

size_t reply_parse(struct slice input, struct resp *out)
{
    const uint8_t *end =
        input.size ? memchr(input.data, '\n', input.size) : NULL;
    size_t at, count;

    *out = (struct resp){0};
    if (!end)
        return 0;
    at = (size_t)(end - input.data) + 1;
    out->type = (char)input.data[0];
    if (at < 3 || !out->type || !strchr("+-:,#(_$=*~>%", out->type))
        sim_fail("a reply has no valid type");
    set_text(out, input.data + 1, at - 3);
    if (strchr("$*", out->type) && out->number == -1)
        *out = (struct resp){.type = '_'};
    count = (size_t)out->number;
    if (strchr("$=", out->type)) {
        if (input.size - at < count + 2)
            return 0;
        set_text(out, input.data + at, count);
        return at + count + 2;
    }
    if (!strchr("*~>%", out->type))
        return at;
    out->n = out->type == '%' ? 2 * count : count;
    out->items = xcalloc(out->n + 1, sizeof *out->items);
    for (size_t i = 0; i < out->n; i++) {
        size_t size = reply_parse(slice_of(input.data + at, input.size - at),
                                  &out->items[i]);
        if (!size)
            return 0;
        at += size;
    }
    return at;
}

void reply_release(struct resp *r)
{
    for (size_t i = 0; i < r->n; i++)
        reply_release(&r->items[i]);
    free(r->items);
}

const struct resp *reply_item(const struct resp *r, size_t i)
{
    if (i >= r->n)
        sim_fail("a reply has too few items");
    return &r->items[i];
}

bool reply_starts(const struct resp *r, const char *prefix)
{
    return r->text.size >= strlen(prefix) &&
           !memcmp(r->text.data, prefix, strlen(prefix));
}

uint32_t reply_node(const struct resp *host)
{
    if (!reply_starts(host, "host"))
        sim_fail("a reply names an unknown host");
    return (uint32_t)strtoul((const char *)host->text.data + 4, NULL, 10);
}

bool reply_is_outage(const struct resp *r)
{
    return r->type == '-' &&
           (reply_starts(r, "CLUSTERDOWN") || reply_starts(r, "TRYAGAIN") ||
            reply_starts(r, "UNKNOWN"));
}
