/* answer.c - see answer.h. */
#include "node/front/redis/reply/answer.h"

#include "proto/call/score_text.h"
#include "rpc/text/resp.h"

enum { FORMAT_BYTES = 4 }; /* a verbatim string's prefix, such as "txt:" */

void redis_no_array(struct buf *out, unsigned protocol)
{
    if (protocol < 3)
        buf_append(out, "*-1\r\n", 5);
    else
        resp_null(out, protocol);
}

/* Writes a single-line RESP item with the type byte `mark`. */
static void line(struct buf *out, uint8_t mark, struct slice text)
{
    size_t at = out->size;

    resp_error(out, text); /* replaces line breaks with spaces */
    out->data[at] = mark;
}

static void line_or_bulk(struct buf *out, unsigned protocol, uint8_t mark,
                         struct slice text)
{
    if (protocol < 3)
        resp_bulk(out, text);
    else
        line(out, mark, text);
}

static void verbatim(struct buf *out, unsigned protocol, struct slice text)
{
    size_t at = out->size;

    if (text.size < FORMAT_BYTES) {
        resp_verbatim(out, protocol, text);
    } else if (protocol < 3) {
        resp_bulk(out,
                  slice_of(text.data + FORMAT_BYTES, text.size - FORMAT_BYTES));
    } else {
        resp_bulk(out, text);
        out->data[at] = '=';
    }
}

/* Writes one item, or only the header of an aggregate. */
static void write_item(struct buf *out, unsigned protocol,
                       const struct answer_item *item)
{
    char text[ANSWER_DOUBLE_SIZE];

    switch (item->kind) {
    case ANSWER_NULL:
        resp_null(out, protocol);
        break;
    case ANSWER_NO_ARRAY:
        redis_no_array(out, protocol);
        break;
    case ANSWER_INTEGER:
        resp_integer(out, item->integer);
        break;
    case ANSWER_BOOLEAN:
        resp_boolean(out, protocol, item->integer);
        break;
    case ANSWER_DOUBLE:
        line_or_bulk(out, protocol, ',',
                     slice_of(text, score_text(item->number, text)));
        break;
    case ANSWER_DECIMAL:
        line_or_bulk(out, protocol, ',', item->bytes);
        break;
    case ANSWER_BYTES:
        resp_bulk(out, item->bytes);
        break;
    case ANSWER_STATUS:
        line(out, '+', item->bytes);
        break;
    case ANSWER_ERROR:
        resp_error(out, item->bytes);
        break;
    case ANSWER_BIG:
        line_or_bulk(out, protocol, '(', item->bytes);
        break;
    case ANSWER_VERBATIM:
        verbatim(out, protocol, item->bytes);
        break;
    case ANSWER_ARRAY:
        resp_array(out, item->n);
        break;
    case ANSWER_SET:
        resp_set(out, protocol, item->n);
        break;
    case ANSWER_MAP:
        resp_map(out, protocol, item->n / 2);
        break;
    case ANSWER_PAIRS:
        resp_array(out, protocol < 3 ? item->n : item->n / 2);
        break;
    case ANSWER_KEYED:
        if (protocol < 3)
            resp_array(out, item->n / 2);
        else
            resp_map(out, protocol, item->n / 2);
        break;
    }
}

/* Writes the RESP3 form of an item instead of it and its children. */
static bool write_resp3_form(struct buf *out, const struct answer_item *item,
                             struct reader *r)
{
    struct reader form = reader_of(item->resp3);
    struct answer_item part;

    if (!answer_is_whole(item->resp3))
        return false;
    while (answer_read(&form, &part) == STATUS_OK) {
        if (part.kind == ANSWER_PAIRS) /* no command needs this nesting */
            return false;
        write_item(out, 3, &part);
    }
    return answer_skip_children(r, item) == STATUS_OK;
}

/* Writes at least one item, and continues until the reply or the input ends. */
static bool write_items(struct buf *out, unsigned protocol,
                        struct redis_writing *w, struct reader *r)
{
    struct answer_item item;
    unsigned depth = w->depth;

    do {
        if (answer_read_in_piece(r, &item) != STATUS_OK ||
            (item.n && depth == ANSWER_DEPTH_MAX))
            return false;
        if (depth && w->open[depth].left-- % 2 == 0 && w->open[depth].pairs)
            resp_array(out, 2);
        if (protocol < 3 || !item.resp3.size)
            write_item(out, protocol, &item);
        else if (write_resp3_form(out, &item, r))
            item.n = 0;
        else
            return false;
        if (item.n) {
            w->open[++depth].left = item.n;
            w->open[depth].pairs =
                item.kind == (protocol < 3 ? ANSWER_KEYED : ANSWER_PAIRS);
        }
        while (depth && !w->open[depth].left)
            depth--;
    } while (depth && reader_left(r));
    w->depth = depth;
    return true;
}

bool redis_write_piece(struct buf *out, unsigned protocol,
                       struct redis_writing *w, struct slice piece, bool last)
{
    struct reader r = reader_of(piece);
    size_t before = out->size;

    if (write_items(out, protocol, w, &r) && !reader_left(&r) &&
        last == !w->depth)
        return true;
    out->size = before;
    return false;
}

void redis_write_next_answer(struct buf *out, unsigned protocol,
                             struct reader *r)
{
    size_t before = out->size;
    struct redis_writing w;

    w.depth = 0;
    if (write_items(out, protocol, &w, r) && !w.depth)
        return;
    out->size = before;
    r->failed = true;
    resp_error(out, slice_str("UNKNOWN the reply cannot be read: the command "
                              "may or may not have been executed"));
}
