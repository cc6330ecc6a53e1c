/* json.c - see json.h. */
#include "client/view/json.h"

#include <inttypes.h>
#include <stdlib.h>

#include "proto/codec/message.h"
#include "proto/text/base64.h"

static json_t *must(json_t *j)
{
    if (!j)
        abort();
    return j;
}

json_t *json_u64(uint64_t v)
{
    char text[24];

    snprintf(text, sizeof text, "%" PRIu64, v);
    return must(json_string(text));
}

json_t *json_base64(struct slice bytes)
{
    struct buf encoded = {0};
    json_t *text;

    base64_encode(bytes, 0, &encoded);
    buf_u8(&encoded, 0);
    text = must(json_string((const char *)encoded.data));
    buf_release(&encoded);
    return text;
}

void json_set_bytes(json_t *object, const char *name, struct slice bytes)
{
    json_t *text = json_stringn(bytes.size ? (const char *)bytes.data : "",
                                bytes.size);
    char long_name[64];

    if (text) {
        json_object_set_new(object, name, text);
        return;
    }
    snprintf(long_name, sizeof long_name, "%s_base64", name);
    json_object_set_new(object, long_name, json_base64(bytes));
}

void id_format(const uint8_t *id, char *text)
{
    for (size_t i = 0; i < ID_BYTES; i++)
        snprintf(text + 2 * i, 3, "%02x", id[i]);
}

void size_format(uint64_t bytes, char *text)
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB",
                                        "PiB"};
    double v = (double)bytes;
    unsigned u = 0;

    while (v >= 1024 && u < ARRAY_LEN(units) - 1) {
        v /= 1024;
        u++;
    }
    snprintf(text, 16, u && v < 100 ? "%.1f %s" : "%.0f %s", v, units[u]);
}

void time_format(uint64_t ms, char *text)
{
    uint64_t s = ms / 1000;

    if (s < 60)
        snprintf(text, 32, "%" PRIu64 " s", s);
    else if (s < 3600)
        snprintf(text, 32, "%" PRIu64 " min %" PRIu64 " s", s / 60, s % 60);
    else if (s < 86400)
        snprintf(text, 32, "%" PRIu64 " h %" PRIu64 " min", s / 3600,
                 s % 3600 / 60);
    else
        snprintf(text, 32, "%" PRIu64 " d %" PRIu64 " h", s / 86400,
                 s % 86400 / 3600);
}
