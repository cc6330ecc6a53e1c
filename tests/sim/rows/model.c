/* model.c - see model.h. */
#include "tests/sim/rows/model.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

#include "proto/call/answer.h"

enum { TEXT_MAX = 512, VALUES = 997, LONG_NAMES = 2, LONG_BYTES = 4100 };

/* ---- arguments ---- */

void arg_list_release(struct arg_list *w)
{
    buf_release(&w->text);
}

static void add_word(struct arg_list *w, struct slice word)
{
    assert(w->n < ARRAY_LEN(w->ends));
    buf_append(&w->text, word.data, word.size);
    w->ends[w->n++] = w->text.size;
}

void arg_list_begin(struct arg_list *w, const char *name, struct slice key)
{
    buf_clear(&w->text);
    w->n = 0;
    add_word(w, slice_str(name));
    add_word(w, key);
}

void arg_list_add(struct arg_list *w, const char *format, ...)
{
    char text[TEXT_MAX];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    add_word(w, slice_str(text));
}

struct call_words arg_list_end(struct arg_list *w)
{
    for (unsigned i = 0; i < w->n; i++) {
        size_t begin = i ? w->ends[i - 1] : 0;
        w->words[i] = slice_of(w->text.data + begin, w->ends[i] - begin);
    }
    return (struct call_words){call_kind_named(w->words[0]), w->words, w->n};
}

/* ---- elements ---- */

static unsigned name_at(const struct model_step *s, unsigned i)
{
    return (s->first + i) % MODEL_NAMES;
}

static bool is_long(uint8_t type, unsigned name)
{
    return type == LAYOUT_TYPE_ZSET && name >= MODEL_NAMES - LONG_NAMES;
}

/* Returns a nonzero value. Scores have a small range, so that many are
 * equal. */
static uint16_t value_at(const struct model_step *s, unsigned i)
{
    unsigned v = (s->salt + i * 31) % VALUES;

    if (is_long(s->type, name_at(s, i)))
        v %= 2;
    return (uint16_t)(1 + (s->type == LAYOUT_TYPE_ZSET ? v % 50 : v));
}

/* Formats a value. One in 64 is too large to be stored in a leaf page. */
static struct slice value_text(unsigned value, char text[TEXT_MAX])
{
    snprintf(text, TEXT_MAX, "%0*u", value % 64 ? (int)(value % 24) : 300,
             value);
    return slice_str(text);
}

/* Formats a name so that names sort in numeric order. */
static struct slice name_text(unsigned name, char text[TEXT_MAX])
{
    snprintf(text, TEXT_MAX, "%03u%0*d", name, (int)(name % 40), 0);
    return slice_str(text);
}

/* Appends an element's name. The last members of a sorted set are long, and
 * differ only at their ends. There are few of those, because a MULTI has to fit
 * into a simulated log segment. */
static void add_name(struct arg_list *w, uint8_t type, unsigned name)
{
    char text[LONG_BYTES + 2];

    if (is_long(type, name))
        snprintf(text, sizeof text, "9%0*u", LONG_BYTES, name);
    else
        name_text(name, text);
    add_word(w, slice_str(text));
}

static void add_elements(const struct model_step *s, struct arg_list *w)
{
    char text[TEXT_MAX];

    for (unsigned i = 0; i < s->n; i++) {
        if (s->type == LAYOUT_TYPE_ZSET)
            arg_list_add(w, "%u", value_at(s, i));
        if (s->type != LAYOUT_TYPE_LIST)
            add_name(w, s->type, name_at(s, i));
        if (s->type == LAYOUT_TYPE_HASH || s->type == LAYOUT_TYPE_LIST)
            add_word(w, value_text(value_at(s, i), text));
    }
}

static unsigned bit_offset(unsigned name)
{
    enum { STRIDE_BITS = 585 }; /* field 56 lies in two pages */
    /* Across 16 MiB, across two directories, and at the very end. */
    static const uint32_t far[] = {(1u << 27) - 7, (1u << 31) - 9,
                                   (1u << 31) + 50000, UINT32_MAX - 15};
    const unsigned i = MODEL_NAMES - 1 - name;

    return i % 8 == 0 && i / 8 < ARRAY_LEN(far) ? far[i / 8]
                                                : name * STRIDE_BITS;
}

static struct call_words bitmap_words(const struct model_step *s,
                                      struct slice key, struct arg_list *w)
{
    static const char *const names[] = {"bitfield", "bitfield", "bitcount",
                                        "bitfield_ro"};
    const bool writes = s->verb <= MODEL_REMOVE;

    arg_list_begin(w, names[s->verb], key);
    for (unsigned i = 0; i < (writes ? s->n : s->verb == MODEL_FIND); i++) {
        add_word(w, slice_str(writes ? "set" : "get"));
        add_word(w, slice_str("u16"));
        arg_list_add(w, "%u", bit_offset(name_at(s, i)));
        if (writes)
            arg_list_add(w, "%u", s->verb == MODEL_ADD ? value_at(s, i) : 0u);
    }
    return arg_list_end(w);
}

struct call_words model_words(const struct model_step *s, struct slice key,
                              struct arg_list *w)
{
    static const char *const names[][4] = {
        [LAYOUT_TYPE_HASH] = {"hset", "hdel", "hlen", "hget"},
        [LAYOUT_TYPE_SET] = {"sadd", "srem", "scard", "sismember"},
        [LAYOUT_TYPE_ZSET] = {"zadd", "zrem", "zcard", "zrank"},
        [LAYOUT_TYPE_LIST] = {"rpush", "rpop", "llen", "lindex"},
    };
    bool list = s->type == LAYOUT_TYPE_LIST;
    const char *name;

    if (s->type == MODEL_BITMAP)
        return bitmap_words(s, key, w);
    name = names[s->type][s->verb];
    if (list && s->verb <= MODEL_REMOVE && s->salt % 2)
        name = s->verb == MODEL_ADD ? "lpush" : "lpop";
    arg_list_begin(w, name, key);
    if (s->verb == MODEL_ADD)
        add_elements(s, w);
    else if (s->verb != MODEL_COUNT && list)
        arg_list_add(w, "%u", s->verb == MODEL_FIND ? s->first : s->n);
    else if (s->verb == MODEL_FIND)
        add_name(w, s->type, s->first);
    for (unsigned i = 0; s->verb == MODEL_REMOVE && !list && i < s->n; i++)
        add_name(w, s->type, name_at(s, i));
    return arg_list_end(w);
}

/* ---- applying commands to the model ---- */

static void push(struct model *m, const struct model_step *s, struct buf *out)
{
    for (unsigned i = 0; i < s->n; i++) {
        assert(m->count < MODEL_LIST_MAX);
        if (s->salt % 2)
            memmove(m->v + 1, m->v, m->count * sizeof *m->v);
        m->v[s->salt % 2 ? 0 : m->count] = value_at(s, i);
        m->count++;
    }
    answer_integer(out, m->count);
}

static void pop(struct model *m, const struct model_step *s, struct buf *out)
{
    unsigned n = MIN_OF(s->n, m->count);
    char text[TEXT_MAX];

    if (!n)
        answer_no_array(out);
    else
        answer_begin(out, ANSWER_ARRAY, n);
    while (n--) {
        m->count--;
        answer_bytes(out, value_text(m->v[s->salt % 2 ? 0 : m->count], text));
        if (s->salt % 2)
            memmove(m->v, m->v + 1, m->count * sizeof *m->v);
        m->v[m->count] = 0;
    }
}

static void change(struct model *m, const struct model_step *s, struct buf *out)
{
    bool adds = s->verb == MODEL_ADD;
    unsigned changed = 0;

    for (unsigned i = 0; i < s->n; i++) {
        uint16_t *v = &m->v[name_at(s, i)];
        changed += adds == !*v;
        *v = adds ? value_at(s, i) : 0;
    }
    m->count = adds ? m->count + changed : m->count - changed;
    answer_integer(out, changed);
}

static void find(const struct model *m, const struct model_step *s,
                 struct buf *out)
{
    unsigned value = m->v[s->first], rank = 0;
    char text[TEXT_MAX];

    if (s->type == LAYOUT_TYPE_SET) {
        answer_integer(out, value != 0);
    } else if (!value) {
        answer_null(out);
    } else if (s->type != LAYOUT_TYPE_ZSET) {
        answer_bytes(out, value_text(value, text));
    } else {
        for (unsigned i = 0; i < MODEL_NAMES; i++)
            rank += m->v[i] &&
                    (m->v[i] < value || (m->v[i] == value && i < s->first));
        answer_integer(out, rank);
    }
}

static void settle(struct model *m, uint8_t type)
{
    m->type = type;
    m->present = m->count;
    if (!m->present)
        m->deadline = 0;
}

static void bitmap_do(struct model *m, const struct model_step *s,
                      struct buf *out)
{
    int ones = 0;

    if (s->verb == MODEL_COUNT) {
        for (unsigned i = 0; i < MODEL_NAMES; i++)
            ones += __builtin_popcount(m->v[i]);
        answer_integer(out, ones);
    } else if (s->verb == MODEL_FIND) {
        answer_begin(out, ANSWER_ARRAY, 1);
        answer_integer(out, m->v[s->first]);
    } else {
        answer_begin(out, ANSWER_ARRAY, s->n);
        for (unsigned i = 0; i < s->n; i++) {
            answer_integer(out, m->v[name_at(s, i)]);
            m->v[name_at(s, i)] = s->verb == MODEL_ADD ? value_at(s, i) : 0;
        }
        m->type = MODEL_BITMAP;
        m->present = true;
    }
}

void model_do(struct model *m, const struct model_step *s, struct buf *answer)
{
    if (m->present && m->type != s->type) {
        answer_text(answer, ANSWER_ERROR,
                    slice_str("WRONGTYPE Operation against a key holding the "
                              "wrong kind of value"));
        return;
    }
    if (s->type == MODEL_BITMAP) {
        bitmap_do(m, s, answer);
        return;
    }
    if (s->verb == MODEL_COUNT)
        answer_integer(answer, m->count);
    else if (s->verb == MODEL_FIND)
        find(m, s, answer);
    else if (s->type != LAYOUT_TYPE_LIST)
        change(m, s, answer);
    else if (s->verb == MODEL_ADD)
        push(m, s, answer);
    else
        pop(m, s, answer);
    settle(m, s->type);
}

/* ---- calls on two keys ---- */

bool model_pair_fits(enum model_pair verb, const struct model *from,
                     const struct model *to)
{
    if (verb <= MODEL_COPY)
        return true;
    return from->present && (!to->present || to->type == from->type) &&
           (from->type == LAYOUT_TYPE_SET ||
            (from->type == LAYOUT_TYPE_LIST && verb == MODEL_MOVE));
}

struct call_words model_pair_words(enum model_pair verb, uint8_t type,
                                   unsigned name, const struct slice keys[2],
                                   struct arg_list *w)
{
    static const char *const names[] = {"rename", "copy", "smove",
                                        "sunionstore"};
    bool list = verb == MODEL_MOVE && type == LAYOUT_TYPE_LIST;

    arg_list_begin(w, list ? "lmove" : names[verb], keys[verb == MODEL_UNION]);
    if (verb == MODEL_UNION)
        add_word(w, keys[0]);
    add_word(w, keys[1]);
    if (verb == MODEL_COPY) {
        add_word(w, slice_str("replace"));
    } else if (list) {
        add_word(w, slice_str("left"));
        add_word(w, slice_str("right"));
    } else if (verb == MODEL_MOVE) {
        add_name(w, type, name);
    }
    return arg_list_end(w);
}

static void move(struct model *from, struct model *to, unsigned name,
                 struct buf *answer)
{
    char text[TEXT_MAX];

    if (from->type == LAYOUT_TYPE_LIST) {
        answer_bytes(answer, value_text(from->v[0], text));
        to->v[to->count++] = from->v[0];
        memmove(from->v, from->v + 1, from->count-- * sizeof *from->v);
    } else {
        answer_integer(answer, from->v[name] != 0);
        to->count += from->v[name] && !to->v[name];
        to->v[name] |= from->v[name];
        from->count -= from->v[name] != 0;
        from->v[name] = 0;
    }
    settle(to, from->type);
    settle(from, from->type);
}

void model_pair_do(enum model_pair verb, unsigned name, struct model *from,
                   struct model *to, struct buf *answer)
{
    if (verb == MODEL_MOVE) {
        move(from, to, name, answer);
    } else if (verb == MODEL_UNION) {
        for (unsigned i = 0; i < MODEL_NAMES; i++) {
            to->count += from->v[i] && !to->v[i];
            to->v[i] |= from->v[i];
        }
        settle(to, LAYOUT_TYPE_SET);
        answer_integer(answer, to->count);
    } else if (verb == MODEL_COPY) {
        answer_integer(answer, from->present);
        if (from->present)
            *to = *from;
    } else if (from->present) {
        *to = *from;
        *from = (struct model){0};
        answer_ok(answer);
    } else {
        answer_text(answer, ANSWER_ERROR, slice_str("ERR no such key"));
    }
}

void model_popped(struct model *m, struct slice told, struct buf *answer)
{
    char text[TEXT_MAX];

    for (unsigned i = 0; i < MODEL_NAMES; i++) {
        size_t at = answer->size;
        if (!m->v[i])
            continue;
        answer_bytes(answer, name_text(i, text));
        if (slice_equal(told, buf_slice(answer))) {
            m->v[i] = 0;
            m->count--;
            settle(m, LAYOUT_TYPE_SET);
            return;
        }
        answer->size = at;
    }
    answer_null(answer);
}
