/* discovery_message.c - see discovery_message.h. */
#include "node/core/peer/discovery_message.h"

#include <assert.h>
#include <string.h>

static_assert(ADDRESS_MAX == UINT8_MAX, "the size of a text is one byte");

void discovery_text_encode(const char *text, struct buf *out)
{
    buf_u8(out, (uint8_t)strlen(text));
    buf_append(out, text, strlen(text));
}

void discovery_text_decode(struct reader *r, char *text)
{
    struct slice s = reader_bytes(r, reader_u8(r));
    size_t size = r->failed ? 0 : s.size;

    for (size_t i = 0; i < size; i++) {
        uint8_t c = s.data[i];
        text[i] = (char)(c < ' ' || c > '~' || c == '"' || c == '\\' ? '?' : c);
    }
    text[size] = 0;
}

void discovery_message_encode(const struct discovery_message *m,
                              struct buf *out)
{
    buf_u8(out, (uint8_t)m->kind);
    buf_u8(out, (uint8_t)m->ports);
    buf_u32(out, m->node);
    buf_u64(out, m->process);
    buf_append(out, m->cluster, ID_BYTES);
    discovery_text_encode(m->text, out);
}

bool discovery_message_decode(struct slice bytes, struct discovery_message *out)
{
    struct reader r = reader_of(bytes);
    uint8_t kind = reader_u8(&r);
    struct slice cluster;

    *out = (struct discovery_message){.ports = reader_u8(&r)};
    out->node = reader_u32(&r);
    out->process = reader_u64(&r);
    cluster = reader_bytes(&r, ID_BYTES);
    discovery_text_decode(&r, out->text);
    if (r.failed || kind < DISCOVERY_LOCATE || kind > DISCOVERY_CHECKED ||
        out->ports >> DISCOVERY_PORTS)
        return false;
    out->kind = (enum discovery_kind)kind;
    memcpy(out->cluster, cluster.data, ID_BYTES);
    return true;
}
