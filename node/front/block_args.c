/* block_args.c - see block_args.h. */
#include "node/front/block_args.h"

#include <stdio.h>

#include "node/machine/calls/call.h"

enum { OTHER_WORDS_MAX = 8, NUMBER_SIZE = 16 };

/* Parses a timeout in seconds. Rounds up, so that a tiny timeout does not
 * become 0, which means forever. */
static bool seconds(struct slice word, uint64_t *ms)
{
    double s;

    if (!call_text_double(word, &s) || s < 0 || s * 1000 >= (double)INT64_MAX)
        return false;
    *ms = (uint64_t)(s * 1000);
    *ms += (double)*ms < s * 1000;
    return true;
}

/* Parses: timeout numkeys key... SIDE [COUNT n] */
static bool parse_many(const struct call_words *w, struct block_args *out)
{
    int64_t n, count = 1;
    uint32_t options;

    if (!call_word_integer(w->words[2], &n) || n < 1 || n > w->n - 4)
        return false;
    out->first = 3;
    out->n = (uint32_t)n;
    options = out->first + out->n + 1;
    if (options < w->n) {
        out->count = options + 1;
        if (w->n != options + 2 || !call_word_is(w->words[options], "COUNT") ||
            !call_word_integer(w->words[out->count], &count) || count < 1)
            return false;
    }
    out->takes = (uint32_t)MIN_OF(count, (int64_t)UINT32_MAX);
    return seconds(w->words[1], &out->timeout_ms);
}

/* [GROUP group consumer] [NOACK] [COUNT n] [BLOCK ms] STREAMS key... id... */
static bool parse_read(const struct call_words *w, struct block_args *out)
{
    bool grouped = w->kind->number == CALL_XREADGROUP;
    int64_t ms = -1;
    uint32_t i = 1;

    for (; i + 1 < w->n && !call_word_is(w->words[i], "STREAMS"); i++) {
        if (grouped && call_word_is(w->words[i], "GROUP")) {
            out->group = i + 1;
            i += 2;
        } else if (grouped && call_word_is(w->words[i], "NOACK")) {
            out->no_ack = true;
        } else if (call_word_is(w->words[i], "COUNT")) {
            out->count = ++i;
        } else if (!call_word_is(w->words[i], "BLOCK") ||
                   !call_word_integer(w->words[++i], &ms) || ms < 0) {
            return false;
        }
    }
    if (grouped && !out->group)
        return false;
    if (ms < 0 || i + 1 >= w->n || (w->n - i - 1) % 2)
        return false;
    out->first = i + 1;
    out->n = (w->n - out->first) / 2;
    out->timeout_ms = (uint64_t)ms;
    return true;
}

bool block_args_parse(const struct call_words *w, struct block_args *out)
{
    unsigned number = w->kind->number;

    *out = (struct block_args){
        .type = w->kind->family == FAMILY_LIST   ? LAYOUT_TYPE_LIST
                : w->kind->family == FAMILY_ZSET ? LAYOUT_TYPE_ZSET
                                                 : LAYOUT_TYPE_STREAM,
        .moves = number == CALL_BLMOVE || number == CALL_BRPOPLPUSH};
    if (w->kind->family == FAMILY_STREAM)
        return parse_read(w, out);
    if (w->kind->counted)
        return parse_many(w, out);
    out->first = out->takes = 1;
    out->n = out->moves ? 1 : w->n - 2;
    return seconds(w->words[w->n - 1], &out->timeout_ms);
}

/* Allocates the argument array for `n` keys in `room`, after NUMBER_SIZE spare
 * bytes. */
static struct slice *words_in(struct buf *room, uint32_t n)
{
    size_t size = (2 * (size_t)n + OTHER_WORDS_MAX) * sizeof(struct slice);

    buf_clear(room);
    buf_grow(room, NUMBER_SIZE + size);
    return (void *)(room->data + NUMBER_SIZE);
}

/* Appends the keys and, for streams, their IDs. Returns the new end. */
static struct slice *append_keys(const struct call_words *w,
                                 const struct block_args *b,
                                 const uint32_t *keys, uint32_t n,
                                 struct slice *end)
{
    if (!b->takes)
        *end++ = slice_str("STREAMS");
    for (uint32_t i = 0; i < n; i++)
        *end++ = w->words[b->first + keys[i]];
    for (uint32_t i = 0; !b->takes && i < n; i++)
        *end++ = w->words[b->first + b->n + keys[i]];
    return end;
}

struct call_words block_args_some(const struct call_words *w,
                                  const struct block_args *b,
                                  const uint32_t *keys, uint32_t n,
                                  struct buf *room)
{
    struct slice *words, *end;

    if (b->moves)
        return *w;
    end = words = words_in(room, n);
    *end++ = w->words[0];
    if (w->kind->counted) {
        snprintf((char *)room->data, NUMBER_SIZE, "%u", n);
        *end++ = w->words[1];
        *end++ = slice_str((char *)room->data);
    }
    if (b->takes) {
        end = append_keys(w, b, keys, n, end);
        /* The argument after the keys: the timeout, or LEFT, RIGHT, MIN or
         * MAX. */
        *end++ = w->words[b->first + b->n];
    }
    if (b->group) {
        *end++ = slice_str("GROUP");
        *end++ = w->words[b->group];
        *end++ = w->words[b->group + 1];
    }
    if (b->no_ack)
        *end++ = slice_str("NOACK");
    if (b->count) {
        *end++ = slice_str("COUNT");
        *end++ = w->words[b->count];
    }
    if (!b->takes)
        end = append_keys(w, b, keys, n, end);
    return (struct call_words){w->kind, words, (uint32_t)(end - words)};
}

struct call_words block_args_probe(const struct call_words *w,
                                   const struct block_args *b,
                                   const uint32_t *keys, uint32_t n,
                                   struct buf *room)
{
    const struct call_kind *kind = b->takes ? call_kind(CALL_EXISTS) : w->kind;
    struct slice *words = words_in(room, n), *end = words;

    *end++ = slice_str(kind->name);
    if (!b->takes) {
        *end++ = slice_str("COUNT");
        *end++ = slice_str("1");
    }
    end = append_keys(w, b, keys, n, end);
    return (struct call_words){kind, words, (uint32_t)(end - words)};
}
