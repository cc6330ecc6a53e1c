/* assign.c - the internal calls: ASSIGN and EXTRACT (calls/assign.h), and
 * MESSAGE (proto/call/exec.h). */
#include "node/machine/calls/assign.h"

#include <math.h>

#include "node/machine/calls/functions.h"
#include "node/machine/collection/bulk.h"
#include "node/machine/types/string/string_value.h"

void assign_head_encode(const struct assign_head *h, struct buf *out)
{
    buf_u8(out, h->type);
    buf_u8(out, h->first);
    buf_append(out, h->events, sizeof h->events);
    buf_u64(out, h->deadline);
    buf_append(out, h->note.data, h->note.size);
}

bool assign_head_decode(struct slice bytes, struct assign_head *out)
{
    struct reader r = reader_of(bytes);

    out->type = reader_u8(&r);
    out->first = reader_u8(&r);
    out->events[0] = reader_u8(&r);
    out->events[1] = reader_u8(&r);
    out->deadline = reader_u64(&r);
    out->note = reader_bytes(&r, reader_left(&r));
    return !r.failed &&
           (out->type <= LAYOUT_TYPE_LAST || out->type == LAYOUT_TYPE_PAGED ||
            out->type >= ASSIGN_REWRITE) &&
           MAX_OF(out->events[0], out->events[1]) < KEY_EVENT_NEXT &&
           out->note.size <= COLLECTION_NOTE_MAX;
}

/* ---- ASSIGN ---- */

static void assign_string(struct call *c, const struct assign_head *head)
{
    struct slice key = c->words[1], piece = c->words[3];
    struct held h;
    uint8_t *whole;

    if (call_read(c, key, head->first ? 0 : HELD_WHOLE, &h) && !head->first &&
        (whole = call_alloc(c, h.body.size + piece.size))) {
        memcpy(whole, h.body.data, h.body.size);
        memcpy(whole + h.body.size, piece.data, piece.size);
        piece = slice_of(whole, h.body.size + piece.size);
    }
    call_write(c, key,
               &(struct held){.present = true, .deadline = head->deadline,
                              .size = (uint32_t)piece.size, .body = piece});
}

static void assign_sparse(struct call *c, const struct assign_head *head)
{
    struct reader r = reader_of(c->words[3]);
    const size_t size = reader_u32(&r);
    struct string_value s;
    struct held old;

    if (size <= STRING_DENSE_MAX || size > STRING_SPARSE_MAX) {
        call_syntax_error(c);
        return;
    }
    if (head->first) {
        call_read(c, c->words[1], 0, &old);
        string_create(c, c->words[1], size, &s);
    } else if (!string_open(c, c->words[1], 0, &s) || !string_edit(&s, size)) {
        return;
    }
    while (reader_left(&r) && !call_aborted(c)) {
        const size_t at = reader_u32(&r);
        const struct slice bytes = reader_bytes(&r, reader_u32(&r));
        if (r.failed || at + bytes.size > size)
            call_syntax_error(c);
        else
            string_put(&s, at, bytes);
    }
    s.deadline = head->deadline;
    string_save(&s, KEY_EVENT_NONE);
}

static void assign_elements(struct call *c, const struct assign_head *head)
{
    struct slice key = c->words[1];
    struct reader r = reader_of(c->words[3]);
    struct collection *k = head->first ? collection_create(c, key, head->type)
                                       : collection_open(c, key, head->type);
    struct bulk b = {k, value_types[head->type].shape == LAYOUT_TYPE_LIST
                            ? BULK_AT_TAIL
                            : BULK_BY_NAME};

    while (k && reader_left(&r) && !call_aborted(c)) {
        struct element e = {0};
        uint64_t score;
        e.name = reader_bytes(&r, reader_u32(&r));
        e.value = reader_bytes(&r, reader_u32(&r));
        score = reader_u64(&r);
        if (head->type == LAYOUT_TYPE_HASH)
            e.deadline = score;
        else
            memcpy(&e.score, &score, sizeof score);
        if (r.failed || isnan(e.score))
            call_syntax_error(c);
        else
            bulk_add(&b, &e);
    }
    bulk_end(&b);
    if (!k)
        return;
    if (head->note.size)
        collection_set_note(k, head->note);
    collection_set_deadline(k, head->deadline);
    collection_end(k, KEY_EVENT_NONE);
}

void call_assign(struct call *c)
{
    struct assign_head head;
    struct held h;

    if (!assign_head_decode(c->words[2], &head)) {
        call_syntax_error(c);
        return;
    }
    if (head.type == LAYOUT_TYPE_BYTES)
        assign_string(c, &head);
    else if (head.type == LAYOUT_TYPE_PAGED)
        assign_sparse(c, &head);
    else if (head.type <= LAYOUT_TYPE_LAST)
        assign_elements(c, &head);
    else if (head.type != ASSIGN_ABSENT)
        assign_pages(c, &head);
    else if (call_read(c, c->words[1], 0, &h))
        call_remove(c, c->words[1]);
    else
        head.events[0] = KEY_EVENT_NONE;
    for (unsigned i = 0; i < 2 && head.events[i]; i++)
        call_key_event(c, c->words[1], head.events[i]);
    answer_ok(c->out);
}

/* ---- EXTRACT ---- */

struct extracting {
    struct call *c;
    size_t piece; /* offset of the current item's bytes */
    uint32_t n;   /* items in the reply */
};

static void begin_item(struct extracting *x)
{
    answer_bytes(x->c->out, slice_str(""));
    x->piece = x->c->out->size;
    x->n++;
}

static void end_item(const struct extracting *x)
{
    struct buf *out = x->c->out;

    put_u32(out->data + x->piece - 4, (uint32_t)(out->size - x->piece));
}

static bool extract_element(void *arg, const struct element *e)
{
    struct extracting *x = arg;
    struct buf *out = x->c->out;

    if (!call_is_live(x->c, e->deadline))
        return true;
    if (out->size > x->piece &&
        out->size - x->piece + e->name.size + e->value.size >
            ASSIGN_PIECE_BYTES) {
        end_item(x);
        begin_item(x);
    }
    buf_u32(out, (uint32_t)e->name.size);
    buf_append(out, e->name.data, e->name.size);
    buf_u32(out, (uint32_t)e->value.size);
    buf_append(out, e->value.data, e->value.size);
    if (e->deadline)
        buf_u64(out, e->deadline);
    else
        buf_append(out, &e->score, sizeof e->score);
    return !call_aborted(x->c);
}

static void extract_head(struct extracting *x, const struct assign_head *head)
{
    begin_item(x);
    assign_head_encode(head, x->c->out);
    end_item(x);
}

static void extract_sparse(struct extracting *x)
{
    enum { PIECE_PAGES = ASSIGN_PIECE_BYTES / STRING_PAGE_BYTES };
    struct call *c = x->c;
    struct string_value s;
    struct slice span;

    if (!string_open(c, c->words[1], 0, &s))
        return;
    extract_head(x, &(struct assign_head){.type = LAYOUT_TYPE_PAGED,
                                          .deadline = s.deadline});
    for (size_t at = 0; at < s.size && !call_aborted(c);) {
        begin_item(x);
        buf_u32(c->out, (uint32_t)s.size);
        for (unsigned n = 0; n < PIECE_PAGES && at < s.size; at += span.size) {
            span = string_span(&s, at, s.size);
            if (!span.data)
                continue;
            buf_u32(c->out, (uint32_t)at);
            buf_u32(c->out, (uint32_t)span.size);
            buf_append(c->out, span.data, span.size);
            n++;
        }
        end_item(x);
    }
}

static void extract_value(struct extracting *x)
{
    struct assign_head head = {.type = ASSIGN_ABSENT};
    struct collection *k = NULL;
    struct call *c = x->c;
    struct held h;
    struct reader r;

    if (call_read(c, c->words[1], HELD_WHOLE, &h))
        head = (struct assign_head){.type = h.type, .deadline = h.deadline};
    if (h.type && (k = collection_open(c, c->words[1], h.type)))
        head.note = collection_note(k);
    extract_head(x, &head);
    r = reader_of(h.type ? slice_str("") : h.body);
    do {
        struct slice bytes = reader_bytes(
            &r, MIN_OF(reader_left(&r), (size_t)ASSIGN_STRING_BYTES));
        begin_item(x);
        buf_append(c->out, bytes.data, bytes.size);
        if (k)
            collection_walk(k, 0, collection_count(k), false, extract_element,
                            x);
        end_item(x);
    } while (reader_left(&r));
}

void call_extract(struct call *c)
{
    size_t array = answer_begin(c->out, ANSWER_ARRAY, 0);
    struct extracting x = {.c = c};
    struct held h;

    call_read_record(c, c->words[1], HELD_WHOLE, &h);
    if (h.flags & SPARSE_RECORD_FLAG)
        extract_sparse(&x);
    else
        extract_value(&x);
    answer_count(c->out, array, x.n);
}

/* ---- MESSAGE ---- */

/* A PUBLISH inside MULTI. This only replies 0; the code that runs the MULTI
 * collects the message. */
void call_message(struct call *c)
{
    answer_integer(c->out, 0);
}
