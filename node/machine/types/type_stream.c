/* type_stream.c - calls of streams, without groups of consumers.
 *
 * An entry's name is its id (stream_id.h), its value fields and values in turn:
 * {u32 size, the bytes} each. The stream's note:
 *
 *   the last id | the highest id that XDEL removed | u64 entries ever added
 *
 * Groups will need the last two, and cannot find them out later. */
#include "node/machine/calls/functions.h"

#include "node/machine/calls/piece.h"
#include "node/machine/collection/collection.h"
#include "node/machine/types/stream_id.h"

struct note {
    stream_id last, deleted;
    uint64_t added;
};

static struct note note_of(const struct collection *k)
{
    struct reader r = reader_of(collection_note(k));
    struct note n;

    n.last = stream_id_named(reader_bytes(&r, STREAM_ID_BYTES));
    n.deleted = stream_id_named(reader_bytes(&r, STREAM_ID_BYTES));
    n.added = reader_u64(&r);
    return n;
}

static void set_note(struct collection *k, const struct note *n)
{
    uint8_t bytes[2 * STREAM_ID_BYTES + 8];

    stream_id_name(bytes, n->last);
    stream_id_name(bytes + STREAM_ID_BYTES, n->deleted);
    put_u64(bytes + sizeof bytes - 8, n->added);
    collection_set_note(k, slice_of(bytes, sizeof bytes));
}

static struct collection *open_stream(struct call *c, uint32_t i)
{
    return collection_open(c, c->words[i], LAYOUT_TYPE_STREAM);
}

static bool parse_id(struct call *c, struct slice text, uint64_t missing,
                     stream_id *out)
{
    if (stream_id_parse(text, missing, out))
        return true;
    call_error(c, "ERR Invalid stream ID specified as stream command argument");
    return false;
}

static bool is_below(const void *arg, const struct element *e)
{
    return stream_id_named(e->name) < *(const stream_id *)arg;
}

/* How many entries have an id below this one; ... at most this one. */
static uint64_t below(struct collection *k, stream_id id)
{
    return id ? collection_search(k, is_below, &id) : 0;
}

static uint64_t up_to(struct collection *k, stream_id id)
{
    return id == STREAM_ID_MAX ? collection_count(k) : below(k, id + 1);
}

/* ---- XADD, XTRIM ---- */

struct trim {
    enum { TRIM_NONE, TRIM_LENGTH, TRIM_ID } by;
    bool about, limited, only_existing;
    int64_t length, limit; /* limit 0: none */
    stream_id least;
};

/* MAXLEN or MINID stands at `i`; gives the place of its last word. */
static uint32_t parse_threshold(struct call *c, uint32_t i, struct trim *t)
{
    if (t->by != TRIM_NONE)
        call_error(c, "ERR syntax error, MAXLEN and MINID options at the same "
                      "time are not compatible");
    t->by = call_is(c, i++, "MAXLEN") ? TRIM_LENGTH : TRIM_ID;
    t->about = i + 1 < c->n && call_is(c, i, "~");
    i += t->about || (i + 1 < c->n && call_is(c, i, "="));
    if (t->by == TRIM_ID)
        parse_id(c, c->words[i], 0, &t->least);
    else if (call_integer(c, i, NULL, &t->length) && t->length < 0)
        call_error(c, "ERR The MAXLEN argument must be >= 0.");
    return i;
}

/* Gives the place of the first word that is no option. */
static uint32_t parse_trim(struct call *c, struct trim *t)
{
    uint32_t i = 2;

    for (; i < c->n && !c->failed; i++) {
        bool more = i + 1 < c->n;
        if (more && (call_is(c, i, "MAXLEN") || call_is(c, i, "MINID"))) {
            i = parse_threshold(c, i, t);
        } else if (more && call_is(c, i, "LIMIT")) {
            t->limited = true;
            if (call_integer(c, ++i, NULL, &t->limit) && t->limit < 0)
                call_error(c, "ERR The LIMIT argument must be >= 0.");
        } else if (c->kind->number == CALL_XADD &&
                   call_is(c, i, "NOMKSTREAM")) {
            t->only_existing = true;
        } else {
            break;
        }
    }
    return i;
}

static void check_trim(struct call *c, const struct trim *t)
{
    if (t->limit && t->by == TRIM_NONE)
        call_error(c, "ERR syntax error, LIMIT cannot be used without "
                      "specifying a trimming strategy");
    if (c->kind->number == CALL_XTRIM && t->by == TRIM_NONE)
        call_error(c, "ERR syntax error, XTRIM must be called with a trimming "
                      "strategy");
    if (t->limited && !t->about)
        call_error(c, "ERR syntax error, LIMIT cannot be used without the "
                      "special ~ option");
}

/* With ~ entries go by hundreds, as they do in Redis. */
static uint64_t trim(struct collection *k, const struct trim *t)
{
    enum { AT_ONCE = 100, LIMIT_USUAL = 100 * AT_ONCE };
    uint64_t count = collection_count(k), n = 0;
    uint64_t limit = t->limited ? (uint64_t)t->limit : LIMIT_USUAL;

    if (t->by == TRIM_ID)
        n = below(k, t->least);
    else if (t->by == TRIM_LENGTH && count > (uint64_t)t->length)
        n = count - (uint64_t)t->length;
    if (t->about && limit)
        n = MIN_OF(n, limit);
    if (t->about && n < count)
        n -= n % AT_ONCE;
    if (n) {
        collection_cut(k, 0, n);
        collection_end(k, KEY_EVENT_XTRIM);
    }
    return n;
}

void call_xtrim(struct call *c)
{
    struct trim t = {0};
    struct collection *k;

    if (parse_trim(c, &t) < c->n)
        call_syntax_error(c);
    check_trim(c, &t);
    k = c->failed ? NULL : open_stream(c, 1);
    if (k)
        answer_integer(c->out, (int64_t)trim(k, &t));
}

/* The id that XADD is asked for. */
struct wish {
    enum { WISH_ANY, WISH_MS, WISH_EXACT } kind;
    stream_id id;
};

static void parse_wish(struct call *c, struct slice text, struct wish *w)
{
    if (call_word_is(text, "*")) {
        *w = (struct wish){WISH_ANY, stream_id_of(c->clock_ms, 0)};
        return;
    }
    w->kind = WISH_EXACT;
    if (text.size > 2 && !memcmp(text.data + text.size - 2, "-*", 2) &&
        !memchr(text.data, '-', text.size - 2)) {
        w->kind = WISH_MS;
        text.size -= 2;
    }
    parse_id(c, text, 0, &w->id);
}

/* False: there is none, and the call has failed. */
static bool next_id(struct call *c, const struct wish *w, stream_id *last)
{
    if (*last == STREAM_ID_MAX)
        call_error(c, "ERR The stream has exhausted the last possible ID, "
                      "unable to add more items");
    else if (w->id > *last)
        *last = w->id;
    else if (w->kind == WISH_ANY ||
             (w->kind == WISH_MS && (*last + 1) >> 64 == w->id >> 64))
        ++*last;
    else
        call_error(c, "ERR The ID specified in XADD is equal or smaller than "
                      "the target stream top item");
    return !c->failed;
}

/* The words from `from` on as an entry's value. */
static struct slice fields_of(struct call *c, uint32_t from)
{
    size_t size = 0;
    uint8_t *begin, *at;

    for (uint32_t i = from; i < c->n; i++)
        size += 4 + c->words[i].size;
    begin = at = call_alloc(c, size);
    for (uint32_t i = from; begin && i < c->n; i++) {
        put_u32(at, (uint32_t)c->words[i].size);
        if (c->words[i].size)
            memcpy(at + 4, c->words[i].data, c->words[i].size);
        at += 4 + c->words[i].size;
    }
    return begin ? slice_of(begin, size) : slice_str("");
}

void call_xadd(struct call *c)
{
    uint8_t name[STREAM_ID_BYTES];
    struct trim t = {0};
    uint32_t i = parse_trim(c, &t);
    struct wish w = {0};
    struct collection *k;
    struct note note;

    if (i < c->n)
        parse_wish(c, c->words[i], &w);
    check_trim(c, &t);
    if (i + 3 > c->n || (c->n - i) % 2 == 0)
        call_arity_error(c);
    if (w.kind == WISH_EXACT && !w.id)
        call_error(c, "ERR The ID specified in XADD must be greater than 0-0");
    k = c->failed ? NULL : open_stream(c, 1);
    if (!k)
        return;
    if (t.only_existing && !collection_exists(k)) {
        answer_null(c->out);
        return;
    }
    note = note_of(k);
    if (!next_id(c, &w, &note.last))
        return;
    note.added++;
    collection_put(k, &(struct element){.name = stream_id_name(name, note.last),
                                        .value = fields_of(c, i + 1)});
    set_note(k, &note);
    collection_end(k, KEY_EVENT_XADD);
    trim(k, &t);
    stream_id_answer(c->out, note.last);
}

/* ---- XDEL, XLEN ---- */

void call_xdel(struct call *c)
{
    struct collection *k = open_stream(c, 1);
    uint8_t name[STREAM_ID_BYTES];
    int64_t gone = 0;
    struct note note;
    stream_id id;

    if (!k)
        return;
    note = note_of(k);
    for (uint32_t i = 2; i < c->n && collection_exists(k); i++) {
        if (!parse_id(c, c->words[i], 0, &id))
            return;
        if (collection_remove(k, stream_id_name(name, id))) {
            note.deleted = MAX_OF(note.deleted, id);
            gone++;
        }
    }
    if (gone) {
        set_note(k, &note);
        collection_end(k, KEY_EVENT_XDEL);
    }
    answer_integer(c->out, gone);
}

void call_xlen(struct call *c)
{
    const struct collection *k = open_stream(c, 1);

    if (k)
        answer_integer(c->out, (int64_t)collection_count(k));
}

/* ---- XRANGE, XREVRANGE, XREAD ---- */

static bool tell_entry(void *arg, const struct element *e)
{
    struct reader r = reader_of(e->value);
    struct call *c = arg;
    uint32_t n = 0;
    size_t fields;

    answer_begin(c->out, ANSWER_ARRAY, 2);
    stream_id_answer(c->out, stream_id_named(e->name));
    fields = answer_begin(c->out, ANSWER_ARRAY, 0);
    for (; reader_left(&r) && !r.failed; n++)
        answer_bytes(c->out, reader_bytes(&r, reader_u32(&r)));
    answer_count(c->out, fields, n);
    if (r.failed)
        call_stop(c, STATUS_CORRUPT);
    return !call_over(c);
}

/* At most `most` (0: all) of the places from `from` up to before `to`. */
static void tell_entries(struct call *c, struct collection *k, uint64_t from,
                         uint64_t to, uint64_t most)
{
    bool backwards = c->kind->number == CALL_XREVRANGE;
    uint64_t n = from < to ? to - from : 0;

    n = most ? MIN_OF(n, most) : n;
    answer_begin(c->out, ANSWER_ARRAY, (uint32_t)n);
    if (c->stop == STATUS_OK)
        piece_walk(c, k, backwards ? to - n : from, n, backwards, tell_entry,
                   c);
}

static bool parse_end(struct call *c, struct slice text, bool is_last,
                      stream_id *out)
{
    bool open = text.size > 1 && text.data[0] == '(';

    if (call_word_is(text, "-") || call_word_is(text, "+")) {
        *out = text.data[0] == '+' ? STREAM_ID_MAX : 0;
        return true;
    }
    if (open)
        text = slice_of(text.data + 1, text.size - 1);
    if (!parse_id(c, text, is_last ? UINT64_MAX : 0, out))
        return false;
    if (open && *out == (is_last ? 0 : STREAM_ID_MAX))
        call_error(c, "ERR invalid %s ID for the interval",
                   is_last ? "end" : "start");
    else if (open)
        *out = is_last ? *out - 1 : *out + 1;
    return !c->failed;
}

void call_xrange(struct call *c)
{
    bool backwards = c->kind->number == CALL_XREVRANGE;
    struct collection *k;
    stream_id first, last;
    int64_t most = INT64_MAX;
    uint64_t from;

    if (!parse_end(c, c->words[2 + backwards], false, &first) ||
        !parse_end(c, c->words[3 - backwards], true, &last))
        return;
    for (uint32_t i = 4; i < c->n; i += 2) {
        if (i + 1 < c->n && call_is(c, i, "COUNT"))
            call_integer(c, i + 1, NULL, &most);
        else
            call_syntax_error(c);
    }
    k = c->failed ? NULL : open_stream(c, 1);
    if (!k)
        return;
    if (most <= 0 && collection_exists(k)) {
        answer_no_array(c->out);
        return;
    }
    from = below(k, first);
    tell_entries(c, k, from, up_to(k, last), (uint64_t)most);
}

static void parse_block(struct call *c, uint32_t i)
{
    int64_t ms;

    if (!call_integer(c, i, "ERR timeout is not an integer or out of range",
                      &ms))
        return;
    if (ms < 0)
        call_error(c, "ERR timeout is negative");
    else if ((uint64_t)ms > INT64_MAX - c->clock_ms)
        call_error(c, "ERR timeout is out of range");
}

/* Gives the place of XREAD's first key; 0: the call has failed. */
static uint32_t read_options(struct call *c, int64_t *most)
{
    for (uint32_t i = 1; !c->failed; i += 2) {
        bool more = i + 1 < c->n;
        if (more && call_is(c, i, "STREAMS") && (c->n - i) % 2)
            return i + 1;
        if (more && call_is(c, i, "STREAMS"))
            call_error(c, "ERR Unbalanced XREAD list of streams: for each "
                          "stream key an ID or '$' must be specified.");
        else if (more && call_is(c, i, "BLOCK"))
            parse_block(c, i + 1);
        else if (more && call_is(c, i, "COUNT"))
            call_integer(c, i + 1, NULL, most);
        else if ((i + 2 < c->n && call_is(c, i, "GROUP")) ||
                 call_is(c, i, "NOACK"))
            call_error(c, "ERR The %s option is only supported by XREADGROUP. "
                          "You called XREAD instead.",
                       call_is(c, i, "GROUP") ? "GROUP" : "NOACK");
        else
            call_syntax_error(c);
    }
    return 0;
}

/* Word `i` says behind which id is read. */
static bool parse_seen(struct call *c, uint32_t i, stream_id *out)
{
    *out = STREAM_ID_MAX;
    if (call_is(c, i, ">"))
        call_error(c, "ERR The > ID can be specified only when calling "
                      "XREADGROUP using the GROUP <group> <consumer> option.");
    return !c->failed &&
           (call_is(c, i, "$") || parse_id(c, c->words[i], 0, out));
}

void call_xread(struct call *c)
{
    int64_t most = 0;
    uint32_t first = read_options(c, &most), n = (c->n - first) / 2, told = 0;
    size_t streams = 0;

    for (uint32_t i = first; first && i < first + n; i++) {
        struct collection *k = open_stream(c, i);
        uint64_t from;
        stream_id seen;
        if (!k || !parse_seen(c, i + n, &seen))
            return;
        from = up_to(k, seen);
        if (from >= collection_count(k))
            continue;
        if (!told++)
            streams = answer_begin(c->out, ANSWER_KEYED, 0);
        answer_bytes(c->out, c->words[i]);
        tell_entries(c, k, from, collection_count(k),
                     (uint64_t)MAX_OF(most, 0));
    }
    if (told)
        answer_count(c->out, streams, told);
    else
        answer_no_array(c->out);
}
