/* calls.c - see calls.h. */
#include "proto/call/calls.h"

#include <stdlib.h>

#include "proto/call/call_level.h"
#include "proto/call/call_names.h"
#include "proto/call/table/trait_letters.h"

static const struct call_kind kinds[CALL_NEXT] = {
#define CALL(constant, number, name, function, family, arity, traits, first,   \
             last, step, counted, level, ...)                                  \
    [number] = {name, number, FAMILY_##family, traits, arity, first, last,     \
                step, counted, level},
#define INTERNAL CALL
#include "proto/call/table/commands.def"
};

const struct call_kind *call_kind(unsigned number)
{
    return number < CALL_NEXT && kinds[number].name ? &kinds[number] : NULL;
}

static uint8_t to_lower(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c;
}

bool call_word_is(struct slice text, const char *word)
{
    size_t i = 0;

    for (; i < text.size && word[i]; i++)
        if (to_lower(text.data[i]) != to_lower((uint8_t)word[i]))
            return false;
    return i == text.size && !word[i];
}

int call_word_compare(struct slice text, const char *word)
{
    size_t i = 0;

    for (; i < text.size && word[i]; i++)
        if (to_lower(text.data[i]) != (uint8_t)word[i])
            return to_lower(text.data[i]) - (uint8_t)word[i];
    return (i < text.size) - (word[i] != 0);
}

static int by_name(const void *name, const void *number)
{
    return call_word_compare(*(const struct slice *)name,
                             kinds[*(const uint16_t *)number].name);
}

const struct call_kind *call_kind_named(struct slice name)
{
    static const uint16_t sorted[] = {
#define CALL(constant, number, ...) number,
#include "proto/call/table/commands.def"
    };
    const uint16_t *number =
        bsearch(&name, sorted, ARRAY_LEN(sorted), sizeof *sorted, by_name);

    return number ? &kinds[*number] : NULL;
}

bool call_word_integer(struct slice text, int64_t *out)
{
    bool minus = text.size && text.data[0] == '-';
    uint64_t n = 0;

    if (text.size == minus || text.size > 19u + minus ||
        (text.data[minus] == '0' && text.size > 1))
        return false;
    for (size_t i = minus; i < text.size; i++) {
        if (text.data[i] < '0' || text.data[i] > '9')
            return false;
        n = n * 10 + (text.data[i] - '0');
    }
    if (n > (uint64_t)INT64_MAX + minus)
        return false;
    *out = (int64_t)(minus ? -n : n);
    return true;
}

enum call_condition call_word_condition(struct slice text)
{
    static const char *const names[] = {"", "IFEQ", "IFNE", "IFDEQ", "IFDNE"};

    for (enum call_condition i = IF_EQ; text.size > 3 && i <= IF_DIGEST_NE; i++)
        if (call_word_is(text, names[i]))
            return i;
    return IF_NONE;
}

enum call_condition call_set_condition(const struct call_words *w)
{
    enum call_condition found = IF_NONE;

    for (uint32_t i = 3; i < w->n && !found; i++) {
        found = call_word_condition(w->words[i]);
        i += call_word_is_time_unit(w->words[i]);
    }
    return found;
}

bool call_word_is_time_unit(struct slice text)
{
    return call_word_is(text, "EX") || call_word_is(text, "PX") ||
           call_word_is(text, "EXAT") || call_word_is(text, "PXAT");
}

bool call_arity_fits(const struct call_kind *kind, uint32_t n)
{
    return kind->arity < 0 ? n >= (uint32_t)-kind->arity
                           : n == (uint32_t)kind->arity;
}

/* ---- keys ---- */

static bool has_word(const struct call_words *w, uint32_t from, uint32_t to,
                     const char *word)
{
    for (uint32_t i = from; i < MIN_OF(to, w->n); i++)
        if (call_word_is(w->words[i], word))
            return true;
    return false;
}

/* Returns true if a JSON write's path may have a filter, which can probe the
 * stored values. */
static bool has_filter(const struct call_words *w)
{
    uint32_t step = w->kind->number == CALL_JSON_MSET ? 3 : w->n;

    for (uint32_t i = 2; i < w->n; i += step)
        if (w->words[i].size && memchr(w->words[i].data, '?', w->words[i].size))
            return w->kind->number != CALL_JSON_STRAPPEND || w->n > 3;
    return false;
}

static bool reveals_data(const struct call_words *w)
{
    if (w->kind->family == FAMILY_JSON && has_filter(w))
        return true;
    if (w->kind->number == CALL_SET)
        return has_word(w, 3, w->n, "GET") || call_set_condition(w);
    if (w->kind->number == CALL_DELEX)
        return w->n > 2;
    /* ZADD reveals a score only with INCR. INCR allows just one score and
     * member, so the third-last argument is then an option. Skip the search if
     * that argument is too long to be one. */
    if (w->kind->number == CALL_ZADD)
        return w->n > 4 && w->words[w->n - 3].size <= 4 &&
               has_word(w, 2, w->n - 2, "INCR");
    return w->kind->traits & T;
}

static unsigned use_of(const struct call_words *w, bool first)
{
    unsigned traits = w->kind->traits;

    if (!(traits & W) || traits & (first ? C : S))
        return USE_READ;
    if (w->kind->number == CALL_BITFIELD && !has_word(w, 2, w->n, "SET") &&
        !has_word(w, 2, w->n, "INCRBY"))
        return USE_READ;
    /* The destination of RENAME, LMOVE and the like needs no READ right,
     * because the reply reveals nothing about it. */
    if (!first && w->kind->last == 2)
        return USE_WRITE;
    return reveals_data(w) ? USE_READ | USE_WRITE : USE_WRITE;
}

/* Parses SORT's options. Returns the index of the last STORE key, or 0. */
static uint32_t sort_options(const struct call_words *w, bool *patterns)
{
    uint32_t store = 0;

    for (uint32_t i = 2; i + 1 < w->n; i++) {
        struct slice word = w->words[i], next = w->words[i + 1];
        if (call_word_is(word, "LIMIT")) {
            i += 2;
        } else if (call_word_is(word, "STORE")) {
            store = ++i;
        } else if (call_word_is(word, "BY") || call_word_is(word, "GET")) {
            *patterns |= next.size && memchr(next.data, '*', next.size);
            i++;
        }
    }
    return store;
}

/* Returns the index of the last STORE key of GEORADIUS[BYMEMBER], or 0. */
static uint32_t geo_store(const struct call_words *w)
{
    uint32_t store = 0;

    for (uint32_t i = (uint32_t)-w->kind->arity; i + 1 < w->n; i++)
        if (call_word_is(w->words[i], "STORE") ||
            call_word_is(w->words[i], "STOREDIST"))
            store = ++i;
    return store;
}

bool call_reads_any(const struct call_words *w)
{
    bool patterns = false;

    if (w->kind->number == CALL_SORT || w->kind->number == CALL_SORT_RO)
        sort_options(w, &patterns);
    return patterns;
}

uint32_t call_stream_option(const struct call_words *w, const char *name)
{
    bool grouped = w->kind->number == CALL_XREADGROUP;

    if (!grouped && w->kind->number != CALL_XREAD)
        return 0;
    for (uint32_t i = 1; i < w->n;) {
        struct slice word = w->words[i];
        if (call_word_is(word, name))
            return i;
        if (call_word_is(word, "STREAMS"))
            break;
        i += grouped && call_word_is(word, "GROUP")   ? 3
             : grouped && call_word_is(word, "NOACK") ? 1
                                                      : 2;
    }
    return 0;
}

/* Finds the keys introduced by a count or an option. Returns their number, and
 * sets `*first` to the index of the first. */
static uint32_t later_keys(const struct call_words *w, uint32_t *first)
{
    bool patterns = false;
    int64_t n;

    if (w->kind->counted) {
        *first = (uint32_t)w->kind->counted + 1;
        return call_word_integer(w->words[*first - 1], &n) && n > 0 &&
                       n <= (w->n - *first) / call_counted_step(w->kind)
                   ? (uint32_t)n
                   : 0;
    }
    if (call_stores_by_option(w->kind)) {
        *first = w->kind->number == CALL_SORT ? sort_options(w, &patterns)
                                              : geo_store(w);
        return *first != 0;
    }
    if (w->kind->first)
        return 0;
    *first = call_stream_option(w, "STREAMS") + 1;
    return *first == 1 || (w->n - *first) % 2 ? 0 : (w->n - *first) / 2;
}

static bool may_create(const struct call_words *w, uint32_t place, unsigned use)
{
    switch (w->kind->number) {
    case CALL_LPUSHX:
    case CALL_RPUSHX:
    case CALL_LSET:
    case CALL_LINSERT:
    case CALL_XSETID:
        return false;
    case CALL_XGROUP:
        return has_word(w, 5, w->n, "MKSTREAM");
    default:
        /* Of a source key and a target key, only the target may be created. */
        if (w->kind->last == 2 && !(w->kind->traits & S))
            return use & USE_WRITE && place == 2;
        return use & USE_WRITE && w->kind->traits & A;
    }
}

static bool is_absent(const struct call_words *w, uint32_t place, unsigned use)
{
    return !name_is_key(w->words[place]) && !may_create(w, place, use);
}

/* Visits the command's keys. With `all`, also visits the empty or overlong
 * names that count as missing keys (call_names.h). */
static bool visit_names(const struct call_words *w, bool all, call_key *visit,
                        void *arg)
{
    const struct call_kind *k = w->kind;
    int64_t last = (k->last < 0 ? (int64_t)w->n : 0) + k->last;
    uint32_t from = 0, n = later_keys(w, &from);
    unsigned first = use_of(w, true), other = use_of(w, false);

    for (int64_t i = (uint8_t)k->first; i && i <= last && i < w->n;
         i += k->step) {
        unsigned use = i == k->first ? first : other;
        if ((all || !is_absent(w, (uint32_t)i, use)) &&
            !visit(arg, (uint32_t)i, use))
            return false;
    }
    for (uint32_t i = from; n--; i += call_counted_step(k))
        if ((all || !is_absent(w, i, other)) && !visit(arg, i, other))
            return false;
    return true;
}

bool call_keys(const struct call_words *w, call_key *visit, void *arg)
{
    return visit_names(w, false, visit, arg);
}

bool call_names(const struct call_words *w, call_key *visit, void *arg)
{
    return visit_names(w, true, visit, arg);
}

static bool is_not_absent(void *words, uint32_t place, unsigned use)
{
    return !is_absent(words, place, use);
}

bool call_has_absent_name(const struct call_words *w)
{
    struct call_words copy = *w;

    for (uint32_t i = 1; i < w->n; i++)
        if (!name_is_key(w->words[i]))
            return !call_names(w, is_not_absent, &copy);
    return false;
}

/* ---- encoding ---- */

static bool note_first(void *arg, uint32_t place, unsigned use)
{
    (void)use;
    *(uint32_t *)arg = place;
    return false;
}

void call_encode(const struct call_words *w, uint32_t seed, struct buf *value,
                 struct operation *out)
{
    size_t at = value->size;
    bool absent = call_has_absent_name(w);
    uint32_t first = w->kind->first == 1 && !absent;

    if (!first)
        call_keys(w, note_first, &first);
    for (uint32_t i = 1; i < w->n; i++) {
        buf_u32(value, (uint32_t)w->words[i].size);
        buf_append(value, w->words[i].data, w->words[i].size);
    }
    *out = (struct operation){
        .op = w->kind->traits & W ? OP_CALL : OP_LOOK,
        .argument = w->kind->number | (uint64_t)seed << 32 |
                    (absent || call_new_option(w) ? CALL_NEW_OPTION : 0),
        .key = first ? w->words[first] : slice_str(w->kind->name),
        .value = slice_of(value->data + at, value->size - at)};
}

enum status call_decode(const struct operation *o, struct buf *room,
                        struct call_words *out)
{
    struct reader r = reader_of(o->value);
    struct slice word;

    *out = (struct call_words){.kind = call_kind_of(o), .n = 1};
    if (!out->kind)
        return STATUS_WRONG_VERSION;
    buf_clear(room);
    word = slice_str(out->kind->name);
    buf_append(room, &word, sizeof word);
    while (reader_left(&r)) {
        word = reader_bytes(&r, reader_u32(&r));
        if (r.failed || out->n++ == CALL_WORDS_MAX)
            return STATUS_BAD_MESSAGE;
        buf_append(room, &word, sizeof word);
    }
    out->words = (const void *)room->data;
    if (!call_arity_fits(out->kind, out->n) ||
        (o->op == OP_LOOK && out->kind->traits & W))
        return STATUS_BAD_MESSAGE;
    if (!(o->argument & CALL_NEW_OPTION))
        call_hide_new_option(out, room);
    return STATUS_OK;
}
