/* planner.c - see planner.h. */
#include "node/front/native/planner.h"

#include <xxhash.h>

#include "node/front/block_args.h"

/* Splits `value` into arguments, whose array is stored in `room`. */
static bool split(struct slice value, struct buf *room, struct call_words *w)
{
    struct reader r = reader_of(value);

    for (; reader_left(&r) && !r.failed && w->n < CALL_WORDS_MAX; w->n++) {
        struct slice word = reader_bytes(&r, reader_u32(&r));
        buf_append(room, &word, sizeof word);
    }
    w->words = (const void *)room->data;
    return w->n && !r.failed && !reader_left(&r);
}

static void plan_wait(const struct call_words *w, struct call_plan *p)
{
    struct block_args b;

    if (!(w->kind->traits & CALL_BLOCKS) || !block_args_parse(w, &b))
        return;
    p->wait = b.takes ? AWAIT_ELEMENTS : b.group ? AWAIT_GROUP : AWAIT_CHANGE;
    p->type = b.type;
    p->first = b.first;
    p->n = b.n;
    p->takes = b.takes;
    p->consumer_group =
        XXH3_64bits(w->words[b.group].data, w->words[b.group].size);
    p->timeout_ms = b.timeout_ms;
}

/* Returns NULL, or an error message. */
static const char *plan(struct call_words *w, struct buf *out)
{
    struct buf value = {0};
    struct operation o;
    struct call_plan p;

    w->kind = call_kind_named(w->words[0]);
    if (!w->kind)
        return "unknown command, or not a command on keys";
    if (!call_arity_fits(w->kind, w->n))
        return "wrong number of arguments for this command";
    call_encode(w, 0, &value, &o);
    buf_release(&value);
    p = (struct call_plan){.op = o.op, .call = (uint32_t)o.argument};
    for (uint32_t i = 1; i < w->n && !p.key; i++)
        p.key = w->words[i].data == o.key.data ? i : 0;
    plan_wait(w, &p);
    call_plan_encode(&p, out);
    return NULL;
}

enum status planner_answer(const struct operation *request, struct buf *out,
                           const char **why)
{
    struct call_words w = {0};
    struct buf room = {0};
    bool whole = split(request->value, &room, &w);

    *why = whole ? plan(&w, out) : "a malformed command";
    buf_release(&room);
    return !whole ? STATUS_BAD_MESSAGE : *why ? STATUS_INVALID : STATUS_OK;
}
