/* json.c - see json.h. */
#include "client/view/json.h"

#include <inttypes.h>
#include <stdlib.h>

#include "proto/codec/message.h"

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

static char *base64(struct slice s)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                 "abcdefghijklmnopqrstuvwxyz0123456789+/";
    char *text = xmalloc((s.size + 2) / 3 * 4 + 1), *at = text;

    for (size_t i = 0; i < s.size; i += 3) {
        size_t left = s.size - i;
        uint32_t v = (uint32_t)s.data[i] << 16 |
                     (left > 1 ? (uint32_t)s.data[i + 1] << 8 : 0) |
                     (left > 2 ? s.data[i + 2] : 0);
        *at++ = digits[v >> 18];
        *at++ = digits[v >> 12 & 63];
        *at++ = (char)(left > 1 ? digits[v >> 6 & 63] : '=');
        *at++ = (char)(left > 2 ? digits[v & 63] : '=');
    }
    *at = 0;
    return text;
}

json_t *json_base64(struct slice bytes)
{
    char *encoded = base64(bytes);
    json_t *text = must(json_string(encoded));

    free(encoded);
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
