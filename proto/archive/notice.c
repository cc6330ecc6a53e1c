/* notice.c - see notice.h. */
#include "proto/archive/notice.h"

void notice_encode(const struct agent_notice *n, struct buf *out)
{
    buf_u64(out, n->agent);
    buf_u64(out, n->base_ms);
    buf_u32(out, n->conditions);
    buf_append(out, n->host, sizeof n->host);
}

bool notice_board_post(struct notice_board *b, struct slice bytes, instant now)
{
    struct reader in = reader_of(bytes);
    struct notice_entry entry = {reader_u64(&in),
                                 instant_add(now, MS(NOTICE_LIFE_MS)), "?"};
    const uint64_t base_ms = reader_u64(&in);
    const uint32_t conditions = reader_u32(&in);
    const struct slice host = reader_bytes(&in, NOTICE_HOST_BYTES);

    if (in.failed)
        return false;
    for (size_t i = 0; i + 1 < host.size && host.data[i]; i++) {
        const uint8_t c = host.data[i];
        entry.host[i] = (char)(c > ' ' && c <= '~' ? c : '?');
    }
    if (base_ms)
        b->base_ms = base_ms;
    for (unsigned i = 0; i < AGENT_CONDITIONS; i++) {
        if (conditions >> i & 1)
            b->entries[i] = entry;
        else if (b->entries[i].agent == entry.agent)
            b->entries[i] = (struct notice_entry){0};
    }
    return true;
}

const char *notice_board_host(const struct notice_board *b,
                              enum agent_condition condition, instant now)
{
    const struct notice_entry *entry = &b->entries[condition];

    return instant_reached(now, entry->expires) ? "" : entry->host;
}
