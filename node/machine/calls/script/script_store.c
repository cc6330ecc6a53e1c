/* script_store.c - see script_store.h. */
#include "node/machine/calls/script/script_store.h"

#include <inttypes.h>
#include <stdio.h>

static const char sum_field[] = "bytes";

/* Run a call on the script store, with up to two more arguments. Returns the
 * first item of its reply, which borrows from `room`; NULL if the context has
 * stopped. */
static struct answer_item run_call(struct script_context *c, struct buf *room,
                                   unsigned number, const struct slice *field,
                                   const struct slice *value)
{
    const struct call_kind *kind = call_kind(number);
    struct slice words[4] = {slice_str(kind->name),
                             slice_str(EVAL_SCRIPTS_KEY)};
    struct call_words w = {kind, words, 2};
    struct answer_item item = {0};
    struct reader r;

    if (field)
        words[w.n++] = *field;
    if (value)
        words[w.n++] = *value;
    buf_clear(room);
    if (c->stop ||
        !script_context_call(c, &w, (uint32_t)rng_next(&c->rng), room))
        return item;
    r = reader_of(buf_slice(room));
    if (answer_read(&r, &item) != STATUS_OK || item.kind == ANSWER_ERROR)
        script_context_stop(c, STATUS_INVALID,
                            "ERR the loaded scripts cannot be read: "
                            "SCRIPT FLUSH mends that");
    return item;
}

static bool has(struct script_context *c, struct buf *room, struct slice sha)
{
    return sha.size == EVAL_SHA_BYTES &&
           run_call(c, room, CALL_HEXISTS, &sha, NULL).integer;
}

static int64_t weight_of(int64_t size)
{
    return MAX_OF(size, (int64_t)SCRIPT_STORE_LEAST_BYTES);
}

/* Adds `more` to the stored total size and returns the new total. */
static int64_t count(struct script_context *c, struct buf *room, int64_t more)
{
    const struct slice field = slice_str(sum_field);
    struct slice number;
    char text[24];

    snprintf(text, sizeof text, "%" PRId64, more);
    number = slice_str(text);
    return run_call(c, room, CALL_HINCRBY, &field, &number).integer;
}

static void make_room(struct script_context *c, struct buf *room, int64_t bytes)
{
    int64_t sum = count(c, room, bytes);

    while (sum > SCRIPT_STORE_BYTES_MAX && script_context_may_continue(c)) {
        struct slice sha = run_call(c, room, CALL_HRANDFIELD, NULL, NULL).bytes;
        uint8_t copy[EVAL_SHA_BYTES];
        if (sha.size != EVAL_SHA_BYTES)
            continue;
        sha.data = memcpy(copy, sha.data, sizeof copy);
        bytes = weight_of(run_call(c, room, CALL_HSTRLEN, &sha, NULL).integer);
        run_call(c, room, CALL_HDEL, &sha, NULL);
        sum = count(c, room, -bytes);
    }
}

static void load(struct script_context *c, struct buf *room,
                 struct slice source, struct buf *answer)
{
    size_t at = answer->size;
    struct slice sha;

    if (source.size > SCRIPT_STORE_SOURCE_MAX) {
        answer_text(answer, ANSWER_ERROR,
                    slice_str("ERR a script that is loaded has at most 1 MiB"));
        return;
    }
    c->tools->compile(c->tools->interpreter, c, source, answer);
    if (c->stop || answer->data[at] != ANSWER_BYTES)
        return;
    sha = slice_of(answer->data + answer->size - EVAL_SHA_BYTES,
                   EVAL_SHA_BYTES);
    if (has(c, room, sha))
        return;
    make_room(c, room, weight_of((int64_t)source.size));
    run_call(c, room, CALL_HSET, &sha, &source);
}

void script_store_serve(struct script_context *c, struct buf *answer)
{
    const struct eval *e = c->eval;
    struct reader r = reader_of(e->words);
    struct slice word = eval_word(&r);
    struct buf room = {0};

    if (e->kind == EVAL_LOAD) {
        load(c, &room, word, answer);
    } else if (e->kind == EVAL_FLUSH) {
        run_call(c, &room, CALL_DEL, NULL, NULL);
        answer_ok(answer);
    } else if (e->kind == EVAL_EXISTS) {
        answer_begin(answer, ANSWER_ARRAY, e->n_words);
        for (uint32_t i = 0; i < e->n_words; i++, word = eval_word(&r))
            answer_integer(answer, has(c, &room, word));
    } else if (word.size == EVAL_SHA_BYTES) {
        run_call(c, &room, CALL_HGET, &word, NULL);
        buf_append(answer, room.data, room.size);
    } else {
        answer_null(answer);
    }
    buf_release(&room);
}
