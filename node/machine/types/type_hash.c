/* type_hash.c - the hash commands. HSCAN and HRANDFIELD are in type_members.c,
 * and field expiry is in type_hash_expiry.c. */
#include "node/machine/calls/functions.h"

#include <stdckdint.h>

#include "node/machine/calls/piece.h"
#include "node/machine/collection/bulk.h"
#include "node/machine/types/float80.h"
#include "proto/base/decimal.h"

static struct collection *open_hash(struct call *c)
{
    return collection_open(c, c->words[1], LAYOUT_TYPE_HASH);
}

/* ---- writing ---- */

void call_hset(struct call *c)
{
    struct collection *k = c->n % 2 ? NULL : open_hash(c);
    struct bulk b = {k};
    int64_t added;

    if (c->n % 2)
        call_arity_error(c);
    if (!k)
        return;
    for (uint32_t i = 2; i < c->n; i += 2)
        bulk_add(&b, &(struct element){c->words[i], c->words[i + 1]});
    added = (int64_t)bulk_end(&b);
    collection_end(k, KEY_EVENT_HSET);
    if (c->kind->number == CALL_HMSET)
        answer_ok(c->out);
    else
        answer_integer(c->out, added);
}

/* Sets the field in argument 2 to `value`, keeping its deadline. */
static void set_field(struct call *c, struct collection *k, struct slice value,
                      enum key_event key_event)
{
    struct element e = {.name = c->words[2], .value = value};

    if (collection_has_deadlines(k) &&
        !collection_field_deadline(k, e.name, &e.deadline))
        e.deadline = 0;
    collection_put(k, &e);
    collection_end(k, key_event);
}

void call_hsetnx(struct call *c)
{
    struct collection *k = open_hash(c);
    bool there = !k || collection_find(k, c->words[2], NULL);

    if (!there)
        set_field(c, k, c->words[3], KEY_EVENT_HSET);
    answer_integer(c->out, !there);
}

void call_hdel(struct call *c)
{
    struct collection *k = open_hash(c);
    int64_t removed = 0;

    if (!k)
        return;
    for (uint32_t i = 2; i < c->n; i++)
        removed += collection_remove(k, c->words[i]);
    collection_end(k, KEY_EVENT_HDEL);
    answer_integer(c->out, removed);
}

void call_hincrby(struct call *c)
{
    int64_t by, number = 0;
    struct collection *k = call_integer(c, 3, NULL, &by) ? open_hash(c) : NULL;
    struct element e;
    char text[24];

    if (!k)
        return;
    if (collection_find(k, c->words[2], &e) &&
        !call_word_integer(e.value, &number)) {
        call_error(c, "ERR hash value is not an integer");
    } else if (ckd_add(&number, number, by)) {
        call_error(c, "ERR increment or decrement would overflow");
    } else {
        text[decimal_write(text, number)] = 0;
        set_field(c, k, slice_str(text), KEY_EVENT_HINCRBY);
        answer_integer(c->out, number);
    }
}

void call_hincrbyfloat(struct call *c)
{
    struct float80 by, number = {0};
    struct collection *k = NULL;
    char room[FLOAT80_TEXT_SIZE];
    struct element e;

    if (!float80_parse(c->words[3], &by))
        call_error(c, "ERR value is not a valid float");
    else if (by.infinite)
        call_error(c, "ERR value is NaN or Infinity");
    else
        k = open_hash(c);
    if (!k)
        return;
    if (collection_find(k, c->words[2], &e) &&
        !float80_parse(e.value, &number)) {
        call_error(c, "ERR hash value is not a float");
        return;
    }
    number = float80_sum(number, by);
    if (number.infinite) {
        call_error(c, "ERR increment would produce NaN or Infinity");
        return;
    }
    e.value = float80_text(number, room);
    set_field(c, k, e.value, KEY_EVENT_HINCRBYFLOAT);
    call_answer_bytes(c->out, e.value);
}

/* ---- reading ---- */

void call_hget(struct call *c)
{
    struct collection *k = open_hash(c);
    struct element e;

    if (k && c->kind->number == CALL_HMGET)
        answer_begin(c->out, ANSWER_ARRAY, c->n - 2);
    for (uint32_t i = 2; k && i < c->n && !call_aborted(c); i++) {
        if (collection_find(k, c->words[i], &e))
            call_answer_bytes(c->out, e.value);
        else
            answer_null(c->out);
    }
}

void call_hstrlen(struct call *c)
{
    struct collection *k = open_hash(c);
    struct element e;

    if (!k)
        return;
    collection_want_only(k, 0);
    answer_integer(c->out, collection_find(k, c->words[2], &e)
                               ? (int64_t)e.value.size
                               : 0);
}

static bool answer_field(void *arg, const struct element *e)
{
    struct call *c = arg;

    if (!call_is_live(c, e->deadline))
        return true;
    if (c->kind->number != CALL_HVALS)
        call_answer_bytes(c->out, e->name);
    if (c->kind->number != CALL_HKEYS)
        call_answer_bytes(c->out, e->value);
    return true;
}

void call_hgetall(struct call *c)
{
    struct collection *k = open_hash(c);

    if (!k)
        return;
    if (c->kind->number == CALL_HKEYS)
        collection_want_only(k, 0);
    answer_begin(c->out,
                 c->kind->number == CALL_HGETALL ? ANSWER_MAP : ANSWER_ARRAY,
                 (uint32_t)collection_live_count(k));
    piece_walk(c, k, 0, collection_count(k), false, answer_field, c);
}
