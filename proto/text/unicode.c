/* unicode.c - see unicode.h. */
#include "proto/text/unicode.h"

#include "proto/text/utf8.h"

enum { UTF_8, UTF_32LE, UTF_32BE, UTF_16LE, UTF_16BE };
enum { HIGH_SURROGATE = 0xd800, LOW_SURROGATE = 0xdc00, SURROGATES = 0x400 };

/* The mark of UTF-32LE begins like that of UTF-16LE, so it comes first. */
static const struct unicode_form forms[] = {
    [UTF_8] = {"UTF-8", "\xef\xbb\xbf", 3, 1, false},
    [UTF_32LE] = {"UTF-32LE", "\xff\xfe\0\0", 4, 4, false},
    [UTF_32BE] = {"UTF-32BE", "\0\0\xfe\xff", 4, 4, true},
    [UTF_16LE] = {"UTF-16LE", "\xff\xfe", 2, 2, false},
    [UTF_16BE] = {"UTF-16BE", "\xfe\xff", 2, 2, true},
};

const struct unicode_form *unicode_detect(struct slice text, size_t *mark)
{
    const uint8_t *d = text.data;

    for (unsigned i = 0; i < ARRAY_LEN(forms); i++) {
        *mark = forms[i].mark_bytes;
        if (text.size >= *mark && !memcmp(d, forms[i].mark, *mark))
            return &forms[i];
    }
    *mark = 0;
    if (text.size >= 4 && !d[0] != !d[1] && !d[0] == !d[2] && !d[1] == !d[3])
        return &forms[d[0] ? UTF_16LE : UTF_16BE];
    return NULL;
}

static uint32_t read_unit(const struct unicode_form *f, struct reader *in)
{
    uint32_t unit = 0;

    for (unsigned i = 0; i < f->unit_bytes; i++)
        unit |= (uint32_t)reader_u8(in)
                << 8 * (f->big_endian ? f->unit_bytes - 1 - i : i);
    return unit;
}

const char *unicode_to_utf8(struct slice *text, struct buf *room)
{
    static const char malformed[] = "the text is malformed UTF-16 or UTF-32";
    size_t mark;
    const struct unicode_form *f = unicode_detect(*text, &mark);

    if (!f)
        return NULL;
    *text = slice_of(text->data + mark, text->size - mark);
    if (f->unit_bytes == 1)
        return NULL;
    if (text->size % f->unit_bytes)
        return malformed;
    for (struct reader in = reader_of(*text); reader_left(&in);) {
        uint32_t c = read_unit(f, &in);
        if (f->unit_bytes == 2 && c - HIGH_SURROGATE < SURROGATES) {
            uint32_t low = read_unit(f, &in) - LOW_SURROGATE;
            if (low >= SURROGATES)
                return malformed;
            c = 0x10000 + (c - HIGH_SURROGATE) * SURROGATES + low;
        }
        if (c - HIGH_SURROGATE < 2 * SURROGATES || c > 0x10ffff)
            return malformed;
        utf8_append(room, c);
    }
    *text = buf_slice(room);
    return NULL;
}
