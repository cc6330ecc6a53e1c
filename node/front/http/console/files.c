/* files.c - see files.h. */
#include "node/front/http/console/files.h"

#include <stdio.h>

#define PREFIX "/console/"

static const char policy[] =
    "Content-Security-Policy: default-src 'none'; script-src 'self'; "
    "style-src 'self'; img-src 'self'; connect-src 'self'; "
    "frame-ancestors 'none'; base-uri 'none'; form-action 'none'\r\n"
    "Referrer-Policy: no-referrer\r\n";

static const struct console_file *find(const char *path)
{
    if (strncmp(path, PREFIX, strlen(PREFIX)) != 0)
        return NULL;
    path += strlen(PREFIX);
    for (const struct console_file *f = console_files; f->name; f++)
        if (!strcmp(f->name, *path ? path : "index.html"))
            return f;
    return NULL;
}

/* Returns true if If-None-Match covers `etag`. It searches for a substring,
 * because the header may list several ETags, and a proxy may have added the W/
 * prefix, or a suffix before the closing quote. */
static bool is_cached(const struct http_request *r, const char *etag)
{
    struct slice tags;

    return http_field(r, "if-none-match", &tags) &&
           (http_is(tags, "*") ||
            memmem(tags.data, tags.size, etag, strlen(etag) - 1));
}

void console_serve_file(struct exchange *x, const struct http_request *r)
{
    const struct console_file *f = find(r->path);
    char fields[sizeof policy + 64];
    struct http_response out = {.code = 304, .fields = fields,
                                .cacheable = true};

    if (!f) {
        exchange_fail(x, STATUS_NOT_FOUND, "the console has no such file");
        return;
    }
    snprintf(fields, sizeof fields, "%sETag: %s\r\n", policy, f->etag);
    out.type = f->type;
    if (!is_cached(r, f->etag)) {
        out.code = 200;
        out.body = f->bytes;
    }
    exchange_respond(x, out);
}
