/* json_summary.c - see json_summary.h. */
#include "node/machine/types/json/json_summary.h"

#include <xxhash.h>

#include "proto/text/json_scan.h"

bool json_cursor_scan(struct json_cursor *c, struct slice text, size_t end,
                      int level, uint32_t most)
{
    static const int8_t nesting[256] = {
        ['['] = 1, ['{'] = 1, ['"'] = 1, [']'] = -1, ['}'] = -1};
    const struct slice part = slice_of(text.data, end);
    struct json_cursor s = *c;
    bool found = false;

    while (s.at < end && !found) {
        if (s.in_string) {
            size_t plain = json_plain_end(part, s.at, false);
            bool escape = plain < end && text.data[plain] != '"';

            if (s.depth == level)
                s.units += (uint32_t)(plain - s.at) + escape;
            s.at = plain;
            if (escape) {
                s.at += doc_byte(text, plain + 1) == 'u' ? 6 : 2;
            } else if (plain < end) {
                s.at++;
                s.in_string = false;
                found = --s.depth < level;
            }
        } else {
            uint8_t byte = text.data[s.at++];

            s.depth += nesting[byte];
            s.in_string = byte == '"';
            found = s.depth < level ||
                    (s.depth == level && byte == ',' && ++s.units == most);
        }
    }
    s.at = MIN_OF(s.at, text.size);
    *c = s;
    return found;
}

uint32_t json_summary_checksum(struct slice bytes)
{
    return (uint32_t)XXH3_64bits(bytes.data, bytes.size);
}

uint16_t json_summary_hash(struct slice name)
{
    return (uint16_t)json_summary_checksum(name);
}

/* Appends the hash of the name with which `rest` begins, if there is one. */
static void add_name(struct slice rest, struct buf *out)
{
    struct slice name = slice_of(rest.data, 0);

    if (doc_type_of(rest) == DOC_STRING)
        name = doc_value(&(struct doc_budget){rest.size}, rest);
    if (name.size >= rest.size)
        buf_u16(out, 0);
    else if (rest.data[name.size] == ':')
        buf_u16(out, json_summary_hash(name));
}

void json_summary_of_chunk(struct json_cursor *c, struct slice text, size_t end,
                           struct buf *out)
{
    struct json_summary s = {.depth = (uint8_t)c->depth,
                             .in_string = c->in_string};
    const size_t start = c->at, names = out->size + sizeof s;
    int low = c->depth;

    buf_grow(out, sizeof s);
    c->units = 0;
    while (json_cursor_scan(c, text, end, low, c->units + 1)) {
        if (c->depth < low) {
            low = c->depth;
            c->units = 0;
            out->size = names;
        } else {
            add_name(slice_of(text.data + c->at, end - c->at), out);
        }
    }
    s.size = (uint32_t)(c->at - start);
    s.units = c->units;
    s.checksum = json_summary_checksum(slice_of(text.data + start, s.size));
    s.low = (uint8_t)low;
    s.n_names = (uint16_t)((out->size - names) / sizeof *s.names);
    memcpy(out->data + names - sizeof s, &s, sizeof s);
}

void json_summary_of_group(struct slice summaries, struct json_summary *out)
{
    const struct json_summary *s = (const void *)summaries.data;

    *out = (struct json_summary){.checksum = json_summary_checksum(summaries),
                                 .depth = s->depth, .in_string = s->in_string,
                                 .low = s->low};
    for (size_t at = 0; at < summaries.size; at += json_summary_size(s)) {
        s = (const void *)(summaries.data + at);
        if (s->low < out->low) {
            out->low = s->low;
            out->units = 0;
        }
        out->units += s->low == out->low ? s->units : 0;
        out->size += s->size;
        out->chunks++;
    }
}

bool json_summary_may_have(const struct json_summary *s, uint16_t hash)
{
    const uint64_t ones = UINT64_MAX / UINT16_MAX;
    size_t i = 0;

    /* Test four at once. Subtracting 1 sets a clear top bit only for 0. */
    for (; i + 4 <= s->n_names; i += 4) {
        uint64_t x = get_u64((const uint8_t *)(s + 1) + 2 * i);
        uint64_t y = x ^ ones * hash;

        if ((((x - ones) & ~x) | ((y - ones) & ~y)) & ones << 15)
            return true;
    }
    for (; i < s->n_names; i++)
        if (s->names[i] == hash || !s->names[i])
            return true;
    return false;
}
