/* json_text.c - see json_text.h. */
#include "node/front/http/json_text.h"

#include <resolv.h>
#include <stdlib.h>

/* The size of the character at `at`, or 0 if it is malformed (RFC 3629). */
static size_t character_size(const uint8_t *at, size_t left)
{
    uint8_t c = at[0];
    size_t n = c < 0xe0 ? 2 : c < 0xf0 ? 3 : 4;

    if (c < 0x80)
        return 1;
    if (c < 0xc2 || c > 0xf4 || n > left)
        return 0;
    for (size_t i = 1; i < n; i++)
        if ((at[i] & 0xc0) != 0x80)
            return 0;
    if ((c == 0xe0 && at[1] < 0xa0) || (c == 0xed && at[1] > 0x9f) ||
        (c == 0xf0 && at[1] < 0x90) || (c == 0xf4 && at[1] > 0x8f))
        return 0;
    return n;
}

bool json_text_is_utf8(struct slice bytes)
{
    for (size_t i = 0, n; i < bytes.size; i += n) {
        n = character_size(bytes.data + i, bytes.size - i);
        if (!n)
            return false;
    }
    return true;
}

static void put_escaped(struct buf *out, uint8_t c)
{
    static const char special[] = "\"\\\n\r\t", letters[] = "\"\\nrt";
    const char *at = c ? strchr(special, c) : NULL;

    if (c >= 0x80) {
        json_text_raw(out, "\xef\xbf\xbd");
    } else if (at) {
        buf_u8(out, '\\');
        buf_u8(out, (uint8_t)letters[at - special]);
    } else {
        json_text_raw(out, c < 16 ? "\\u000" : "\\u001");
        buf_u8(out, (uint8_t)"0123456789abcdef"[c & 15]);
    }
}

void json_text_string(struct buf *out, struct slice bytes)
{
    size_t done = 0;

    buf_u8(out, '"');
    for (size_t i = 0; i < bytes.size;) {
        uint8_t c = bytes.data[i];
        size_t n = character_size(bytes.data + i, bytes.size - i);
        if (n && c >= ' ' && c != '"' && c != '\\') {
            i += n;
            continue;
        }
        buf_append(out, bytes.data + done, i - done);
        put_escaped(out, c);
        done = ++i;
    }
    if (done < bytes.size)
        buf_append(out, bytes.data + done, bytes.size - done);
    buf_u8(out, '"');
}

void json_text_base64(struct buf *out, struct slice bytes)
{
    size_t size = (bytes.size + 2) / 3 * 4;

    buf_u8(out, '"');
    b64_ntop(bytes.data, bytes.size, (char *)buf_reserve(out, size + 1),
             size + 1);
    out->size += size;
    buf_u8(out, '"');
}

bool json_text_from_base64(struct buf *out, struct slice text)
{
    size_t room = text.size / 4 * 3 + 3;
    char *terminated;
    int n;

    if (!text.size)
        return true;
    if (memchr(text.data, 0, text.size))
        return false;
    terminated = xcalloc(1, text.size + 1);
    memcpy(terminated, text.data, text.size);
    n = b64_pton(terminated, buf_reserve(out, room), room);
    free(terminated);
    if (n > 0)
        out->size += (size_t)n;
    return n >= 0;
}
