/* call_level.c - see call_level.h. */
#include "proto/call/call_level.h"

#include "proto/rdb/rdb_value.h"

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

/* Returns true if XADD or XTRIM has a KEEPREF, DELREF or ACKED option. The
 * search stops at XADD's ID, where the options end. */
static bool has_trim_policy(const struct call_words *w)
{
    for (uint32_t i = 2; i < w->n; i++) {
        struct slice word = w->words[i];

        if (call_word_is(word, "MAXLEN") || call_word_is(word, "MINID") ||
            call_word_is(word, "LIMIT")) {
            i++;
            i += i < w->n && (call_word_is(w->words[i], "~") ||
                              call_word_is(w->words[i], "="));
        } else if (!call_word_is(word, "NOMKSTREAM")) {
            return call_word_is(word, "KEEPREF") ||
                   call_word_is(word, "DELREF") || call_word_is(word, "ACKED");
        }
    }
    return false;
}

static bool has_new_logic(const struct call_words *w)
{
    struct slice word = w->words[1];

    return call_word_is(word, "DIFF") || call_word_is(word, "DIFF1") ||
           call_word_is(word, "ANDOR") || call_word_is(word, "ONE");
}

static bool has_new_payload(const struct call_words *w)
{
    return rdb_payload_needs_level_7(w->words[3]);
}

const char *call_restores_module(const struct call_words *w)
{
    enum rdb_type type =
        call_is_restore(w->kind) ? rdb_payload_type(w->words[3]) : RDB_OTHER;

    return type == RDB_JSON || type == RDB_BLOOM ? rdb_type_name(type) : NULL;
}

static bool asks_for_seed(const struct call_words *w)
{
    return call_word_is(w->words[1], "SEED");
}

static bool has_new_condition(const struct call_words *w)
{
    return call_set_condition(w) > IF_EQ;
}

/* The arguments that were added to a call from level 7 on. */
static const struct {
    bool (*used)(const struct call_words *w);
    unsigned level;
} additions[CALL_NEXT] = {
    [CALL_OBJECT] = {asks_for_seed, SINCE_7},
    [CALL_XADD] = {has_trim_policy, SINCE_7},
    [CALL_XTRIM] = {has_trim_policy, SINCE_7},
    [CALL_BITOP] = {has_new_logic, SINCE_7},
    [CALL_RESTORE] = {has_new_payload, SINCE_7},
    [CALL_RESTORE_ASKING] = {has_new_payload, SINCE_7},
    [CALL_SET] = {has_new_condition, LEVEL_OF_VALUE_CONDITIONS},
};

static unsigned level_of_addition(const struct call_words *w)
{
    unsigned i = w->kind->number;

    if (call_restores_module(w))
        return LEVEL_OF_DOCUMENTS;
    return additions[i].used && additions[i].used(w) ? additions[i].level : 0;
}

unsigned call_addition_level(const struct operation *o)
{
    const struct call_kind *k = call_kind_of(o);
    struct buf room = {0};
    struct call_words w;
    unsigned level = 0;

    if (k && additions[k->number].used &&
        call_decode(o, &room, &w) == STATUS_OK)
        level = level_of_addition(&w);
    buf_release(&room);
    return level;
}

unsigned call_words_level(const struct call_words *w)
{
    unsigned level = level_of_addition(w);

    if (!level && call_new_option(w))
        level = LEVEL_OF_NEW_OPTIONS;
    return MAX_OF(level, call_kind_level(w->kind));
}

bool call_adds_long_member(const struct operation *o)
{
    const struct call_kind *k = call_kind_of(o);
    struct reader r = reader_of(o->value);

    if (o->value.size <= CALL_SHORT_MEMBER_MAX || !k ||
        (k->number != CALL_ZADD && k->number != CALL_ZINCRBY &&
         k->number != CALL_GEOADD))
        return false;
    reader_bytes(&r, reader_u32(&r)); /* skip the key */
    while (reader_left(&r) && !r.failed) {
        struct slice word = reader_bytes(&r, reader_u32(&r));
        /* With XX, no member is added. If this is really a member named "XX", a
         * long member is still refused when the command is applied. */
        if (call_word_is(word, "XX"))
            return false;
        if (word.size > CALL_SHORT_MEMBER_MAX)
            return true;
    }
    return false;
}

struct slice call_error_explained(struct slice error)
{
    if (!slice_equal(error, slice_str(CALL_LONG_MEMBER_ERROR)))
        return error;
    return slice_str(CALL_LONG_MEMBER_ERROR " below feature level 7: upgrade "
                     "all nodes, then run `coatcheck upgrade`");
}
