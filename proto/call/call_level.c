/* call_level.c - see call_level.h. */
#include "proto/call/call_level.h"

static uint32_t find(const struct call_words *w, uint32_t from, uint32_t step,
                     const char *word)
{
    for (uint32_t i = from; i < w->n; i += step)
        if (call_word_is(w->words[i], word))
            return i;
    return 0;
}

/* Returns the index of SET's IFEQ option, or 0. The argument after EX, PX, EXAT
 * or PXAT is a time, and is skipped. */
static uint32_t of_set(const struct call_words *w)
{
    for (uint32_t i = 3; i < w->n; i++) {
        struct slice word = w->words[i];
        if (call_word_is(word, "IFEQ"))
            return i;
        i += call_word_is_time_unit(word);
    }
    return 0;
}

/* Returns the index of a NOVALUES or NOSCORES option, or 0. All older options
 * take one argument each, hence the step of 2. */
static uint32_t of_scan(const struct call_words *w)
{
    for (uint32_t i = 3; i < w->n; i += 2)
        if (call_word_is(w->words[i], "NOVALUES") ||
            call_word_is(w->words[i], "NOSCORES"))
            return i;
    return 0;
}

/* Returns the index of XREAD's special ID "+", or 0. The IDs are the second
 * half of the arguments after STREAMS. */
static uint32_t of_xread(const struct call_words *w)
{
    uint32_t streams = find(w, 1, 2, "STREAMS");

    return streams ? find(w, w->n - (w->n - streams - 1) / 2, 1, "+") : 0;
}

uint32_t call_new_option(const struct call_words *w)
{
    switch (w->kind->number) {
    case CALL_SET:
        return of_set(w);
    case CALL_BITCOUNT: /* level 6 allows a start without an end */
        return w->n == 3 ? 2 : 0;
    case CALL_ZRANK: /* level 6 adds the option WITHSCORE */
    case CALL_ZREVRANK:
        return w->n > 3 ? 3 : 0;
    case CALL_HSCAN:
    case CALL_SSCAN:
    case CALL_ZSCAN:
        return of_scan(w);
    case CALL_XREAD:
        return of_xread(w);
    default:
        return 0;
    }
}

void call_hide_new_option(struct call_words *w, struct buf *room)
{
    enum { BITCOUNT_TOO_MANY = 6 };
    const struct slice unknown = slice_str("?");
    uint32_t place = call_new_option(w);

    if (!place)
        return;
    memcpy(room->data + place * sizeof unknown, &unknown, sizeof unknown);
    for (; w->kind->number == CALL_BITCOUNT && w->n < BITCOUNT_TOO_MANY; w->n++)
        buf_append(room, &unknown, sizeof unknown);
    w->words = (const void *)room->data;
}
