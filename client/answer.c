/* answer.c - decodes a command's reply into a struct coat_answer: one block of
 * memory, with all items first and their strings after them. */
#include "proto/call/answer.h"

#include <errno.h>
#include <stdlib.h>

#include "client/coatcheck.h"
#include "proto/base/headroom.h"

static enum coat_answer_kind kind_of(enum answer_kind kind)
{
    static const uint8_t kinds[ANSWER_LAST + 1] = {
        [ANSWER_NULL] = COAT_ANSWER_NULL,
        [ANSWER_NO_ARRAY] = COAT_ANSWER_NULL,
        [ANSWER_INTEGER] = COAT_ANSWER_INTEGER,
        [ANSWER_BOOLEAN] = COAT_ANSWER_INTEGER,
        [ANSWER_DOUBLE] = COAT_ANSWER_DOUBLE,
        [ANSWER_BYTES] = COAT_ANSWER_BYTES,
        [ANSWER_STATUS] = COAT_ANSWER_BYTES,
        [ANSWER_BIG] = COAT_ANSWER_BYTES,
        [ANSWER_VERBATIM] = COAT_ANSWER_BYTES,
        [ANSWER_DECIMAL] = COAT_ANSWER_BYTES,
        [ANSWER_ERROR] = COAT_ANSWER_ERROR,
        [ANSWER_ARRAY] = COAT_ANSWER_ARRAY,
        [ANSWER_SET] = COAT_ANSWER_ARRAY,
        [ANSWER_MAP] = COAT_ANSWER_MAP,
        [ANSWER_PAIRS] = COAT_ANSWER_MAP,
        [ANSWER_KEYED] = COAT_ANSWER_MAP,
    };

    return kinds[kind];
}

/* Copies the item's string, if any, to `text`. Returns the next free byte. */
static uint8_t *fill(struct coat_answer *a, const struct answer_item *item,
                     uint8_t *text)
{
    *a = (struct coat_answer){.kind = kind_of(item->kind), .n = item->n,
                              .integer = item->integer, .number = item->number};
    if (a->kind != COAT_ANSWER_BYTES && a->kind != COAT_ANSWER_ERROR)
        return text;
    a->bytes = COAT_BYTES(text, item->bytes.size);
    if (item->bytes.size)
        memcpy(text, item->bytes.data, item->bytes.size);
    text[item->bytes.size] = 0;
    return text + item->bytes.size + 1;
}

struct coat_answer *coat_answer_of(struct coat_bytes value)
{
    struct slice bytes = slice_of(value.data, value.size);
    struct reader r = reader_of(bytes);
    /* At each depth the next item to be filled, and the end of its list. */
    size_t next[ANSWER_DEPTH_MAX + 1] = {0}, end[ANSWER_DEPTH_MAX + 1] = {1};
    size_t n = 0, used = 1, text_bytes = 0;
    struct answer_item item;
    struct coat_answer *all;
    unsigned depth = 0;
    uint8_t *text;

    if (!answer_is_whole(bytes))
        return NULL;
    for (; answer_read(&r, &item) == STATUS_OK; n++)
        text_bytes += item.bytes.size + 1;
    if (!headroom_for(n * sizeof *all + text_bytes)) {
        errno = ENOMEM;
        return NULL;
    }
    all = xmalloc(n * sizeof *all + text_bytes);
    text = (uint8_t *)(all + n);
    for (r = reader_of(bytes); answer_read(&r, &item) == STATUS_OK;) {
        struct coat_answer *a;
        while (depth && next[depth] == end[depth])
            depth--;
        a = &all[next[depth]++];
        text = fill(a, &item, text);
        if (item.n) {
            a->items = all + used;
            next[++depth] = used;
            end[depth] = used += item.n;
        }
    }
    return all;
}

void coat_answer_free(struct coat_answer *answer)
{
    free(answer);
}
