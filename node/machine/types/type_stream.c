/* type_stream.c - calls on a stream's entries; stream.h has the format. */
#include "node/machine/types/type_stream.h"

#include "node/machine/calls/functions.h"
#include "node/machine/calls/piece.h"
#include "node/machine/collection/removal.h"
#include "proto/levels.h"

bool stream_parse_id(struct call *c, struct slice text, uint64_t missing,
                     stream_id *out)
{
    if (stream_id_parse(text, missing, out))
        return true;
    call_error(c, "ERR Invalid stream ID specified as stream command argument");
    return false;
}

/* ---- XADD, XTRIM ---- */

struct trim {
    enum { TRIM_NONE, TRIM_LENGTH, TRIM_ID } by;
    bool approximate, limited, only_existing;
    int64_t length, limit; /* MAXLEN, and LIMIT (0: none) */
    stream_id least;
    enum stream_policy policy;
};

/* Parses MAXLEN or MINID at `i`. Returns the index of its last argument. */
static uint32_t parse_threshold(struct call *c, uint32_t i, struct trim *t)
{
    if (t->by != TRIM_NONE)
        call_error(c, "ERR syntax error, MAXLEN and MINID options at the same "
                      "time are not compatible");
    t->by = call_is(c, i++, "MAXLEN") ? TRIM_LENGTH : TRIM_ID;
    t->approximate = i + 1 < c->n && call_is(c, i, "~");
    i += t->approximate || (i + 1 < c->n && call_is(c, i, "="));
    if (t->by == TRIM_ID)
        stream_parse_id(c, c->words[i], 0, &t->least);
    else if (call_integer(c, i, NULL, &t->length) && t->length < 0)
        call_error(c, "ERR The MAXLEN argument must be >= 0.");
    return i;
}

/* Parses the options of XADD or XTRIM. Returns the index of the first argument
 * that is not one. */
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
        } else if (!t->policy && stream_policy_at(c, i) &&
                   call_allows(c, SINCE_7)) {
            t->policy = stream_policy_at(c, i);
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
    if (t->limited && !t->approximate)
        call_error(c, "ERR syntax error, LIMIT cannot be used without the "
                      "special ~ option");
}

enum { BATCH_ENTRIES = 100, BATCH_BYTES = 8 << 10 };

/* Returns how many entries "~" removes at once. Redis' batches are limited in
 * both ways too. Going by the average size needs no page. */
static uint64_t batch_of(struct stream_state *s)
{
    const uint64_t average = collection_bytes(s->k) / s->length;

    if (average <= BATCH_BYTES / BATCH_ENTRIES ||
        !call_runs_at(s->call, LEVEL_OF_TRIM_BY_SIZE))
        return BATCH_ENTRIES;
    return MAX_OF(BATCH_BYTES / average, UINT64_C(1));
}

/* Trims the stream and returns the number of entries removed. With "~", they
 * are removed in whole batches, except with DELREF or ACKED. */
static uint64_t trim(struct stream_state *s, const struct trim *t)
{
    enum { LIMIT_USUAL = 100 * BATCH_ENTRIES };
    uint64_t count = s->length, among = count, n = 0;
    uint64_t limit = t->limited ? (uint64_t)t->limit : LIMIT_USUAL;

    if (t->by == TRIM_ID)
        n = among = stream_entries(s, t->least, STREAM_ID_MAX).at;
    else if (t->by == TRIM_LENGTH && count > (uint64_t)t->length)
        n = count - (uint64_t)t->length;
    if (t->approximate && limit)
        n = MIN_OF(n, limit);
    if (t->approximate && n < count && t->policy <= STREAM_KEEPREF)
        n -= n % batch_of(s);
    if (n && t->policy == STREAM_DELREF)
        stream_drop_references(s, n);
    if (n && t->policy == STREAM_ACKED) {
        n = stream_trim_acked(s, among, n);
    } else if (n) {
        const struct removal oldest = {.key = 1, .type = LAYOUT_TYPE_STREAM,
                                       .n = n};
        if (!removal_defer(s->call, s->k, oldest)) {
            collection_cut(s->k, 0, n);
            s->length -= n;
        }
    }
    if (n)
        stream_end(s, KEY_EVENT_XTRIM);
    return n;
}

void call_xtrim(struct call *c)
{
    struct trim t = {0};
    struct stream_state s;

    if (parse_trim(c, &t) < c->n)
        call_syntax_error(c);
    check_trim(c, &t);
    if (!c->failed && stream_open(c, c->words[1], &s))
        answer_integer(c->out, (int64_t)trim(&s, &t));
}

/* The ID argument of XADD: "*", "ms-*" or an exact ID. */
struct id_spec {
    enum { ID_AUTO, ID_AUTO_SEQUENCE, ID_EXACT } kind;
    stream_id id;
};

static void parse_id_spec(struct call *c, struct slice text, struct id_spec *w)
{
    if (call_word_is(text, "*")) {
        *w = (struct id_spec){ID_AUTO, stream_id_of(c->clock_ms, 0)};
        return;
    }
    w->kind = ID_EXACT;
    if (text.size > 2 && !memcmp(text.data + text.size - 2, "-*", 2) &&
        !memchr(text.data, '-', text.size - 2)) {
        w->kind = ID_AUTO_SEQUENCE;
        text.size -= 2;
    }
    stream_parse_id(c, text, 0, &w->id);
}

/* Advances `*last` to the new entry's ID. Returns false if the call has
 * failed. */
static bool next_id(struct call *c, const struct id_spec *w, stream_id *last)
{
    if (*last == STREAM_ID_MAX)
        call_error(c, "ERR The stream has exhausted the last possible ID, "
                      "unable to add more items");
    else if (w->id > *last)
        *last = w->id;
    else if (w->kind == ID_AUTO ||
             (w->kind == ID_AUTO_SEQUENCE && (*last + 1) >> 64 == w->id >> 64))
        ++*last;
    else
        call_error(c, "ERR The ID specified in XADD is equal or smaller than "
                      "the target stream top item");
    return !c->failed;
}

/* Encodes the arguments from `from` on as an entry's value. */
static struct slice fields_of(struct call *c, uint32_t from)
{
    size_t size = 0;
    uint8_t *begin, *at;

    for (uint32_t i = from; i < c->n; i++)
        size += 4 + c->words[i].size;
    begin = at = call_alloc(c, size);
    for (uint32_t i = from; begin && i < c->n; i++) {
        call_pause_bytes(c->words[i].size);
        put_u32(at, (uint32_t)c->words[i].size);
        if (c->words[i].size)
            pause_copy(at + 4, c->words[i].data, c->words[i].size);
        at += 4 + c->words[i].size;
    }
    return begin ? slice_of(begin, size) : slice_str("");
}

void call_xadd(struct call *c)
{
    struct trim t = {0};
    uint32_t i = parse_trim(c, &t);
    struct id_spec w = {0};
    struct stream_state s;

    if (i < c->n)
        parse_id_spec(c, c->words[i], &w);
    check_trim(c, &t);
    if (i + 3 > c->n || (c->n - i) % 2 == 0)
        call_arity_error(c);
    if (w.kind == ID_EXACT && !w.id)
        call_error(c, "ERR The ID specified in XADD must be greater than 0-0");
    if (c->failed || !stream_open(c, c->words[1], &s))
        return;
    if (t.only_existing && !collection_exists(s.k)) {
        answer_null(c->out);
        return;
    }
    if (!next_id(c, &w, &s.last))
        return;
    stream_append(&s, &(struct stream_entry){s.last, fields_of(c, i + 1)});
    stream_end(&s, KEY_EVENT_XADD);
    trim(&s, &t);
    stream_id_answer(c->out, s.last);
}

/* ---- XDEL, XLEN, XSETID ---- */

void call_xdel(struct call *c)
{
    struct stream_state s;
    int64_t gone = 0;
    stream_id id;

    if (!stream_open(c, c->words[1], &s))
        return;
    for (uint32_t i = 2; i < c->n && collection_exists(s.k); i++) {
        if (!stream_parse_id(c, c->words[i], 0, &id))
            return;
        gone += stream_remove_entry(&s, id);
    }
    if (gone)
        stream_end(&s, KEY_EVENT_XDEL);
    answer_integer(c->out, gone);
}

void call_xlen(struct call *c)
{
    struct stream_state s;

    if (stream_open(c, c->words[1], &s))
        answer_integer(c->out, (int64_t)s.length);
}

static bool parse_setid(struct call *c, stream_id *last, stream_id *deleted,
                        int64_t *added)
{
    stream_parse_id(c, c->words[2], 0, last);
    for (uint32_t i = 3; i < c->n && !c->failed; i += 2) {
        if (i + 1 < c->n && call_is(c, i, "ENTRIESADDED")) {
            if (call_integer(c, i + 1, NULL, added) && *added < 0)
                call_error(c, "ERR entries_added must be positive");
        } else if (i + 1 == c->n || !call_is(c, i, "MAXDELETEDID")) {
            call_syntax_error(c);
        } else if (stream_parse_id(c, c->words[i + 1], 0, deleted) &&
                   *last < *deleted) {
            call_error(c, "ERR The ID specified in XSETID is smaller than the "
                          "provided max_deleted_entry_id");
        }
    }
    return !c->failed;
}

void call_xsetid(struct call *c)
{
    stream_id last = 0, deleted = 0;
    int64_t added = STREAM_UNKNOWN;
    struct stream_state s;

    if (!parse_setid(c, &last, &deleted, &added) ||
        !stream_open(c, c->words[1], &s))
        return;
    if (!collection_exists(s.k))
        call_error(c, "ERR no such key");
    else if (last < s.deleted)
        call_error(c, "ERR The ID specified in XSETID is smaller than current "
                      "max_deleted_entry_id");
    else if (last < stream_id_at(&s, s.length - 1))
        call_error(c, "ERR The ID specified in XSETID is smaller than the "
                      "target stream top item");
    else if (added != STREAM_UNKNOWN && (uint64_t)added < s.length)
        call_error(c, "ERR The entries_added specified in XSETID is smaller "
                      "than the target stream length");
    s.last = last;
    s.deleted = deleted ? deleted : s.deleted;
    s.added = added == STREAM_UNKNOWN ? s.added : (uint64_t)added;
    stream_end(&s, KEY_EVENT_XSETID);
    answer_ok(c->out);
}

/* ---- XRANGE, XREVRANGE, XREAD ---- */

void stream_answer_entry(struct call *c, const struct stream_entry *e)
{
    struct reader r = reader_of(e->fields);
    uint32_t n = 0;
    size_t fields;

    answer_begin(c->out, ANSWER_ARRAY, 2);
    stream_id_answer(c->out, e->id);
    fields = answer_begin(c->out, ANSWER_ARRAY, 0);
    for (; reader_left(&r) && !r.failed; n++)
        call_answer_bytes(c->out, reader_bytes(&r, reader_u32(&r)));
    answer_count(c->out, fields, n);
    if (r.failed)
        call_stop(c, STATUS_CORRUPT);
}

static bool answer_entry(void *arg, const struct element *e)
{
    stream_answer_entry(
        arg, &(struct stream_entry){stream_id_named(e->name), e->value});
    return !call_over(arg);
}

/* Replies with up to `most` (0: all) of the cursor's entries. */
static void answer_entries(struct call *c, struct stream_cursor r,
                           uint64_t most)
{
    bool backwards = c->kind->number == CALL_XREVRANGE;
    uint64_t n = stream_left(stream_limit(r, most));

    answer_begin(c->out, ANSWER_ARRAY, (uint32_t)n);
    if (c->stop == STATUS_OK)
        piece_walk(c, r.s->k, backwards ? r.end - n : r.at, n, backwards,
                   answer_entry, c);
}

bool stream_parse_end(struct call *c, struct slice text, bool is_last,
                      stream_id *out)
{
    bool open = text.size > 1 && text.data[0] == '(';

    if (call_word_is(text, "-") || call_word_is(text, "+")) {
        *out = text.data[0] == '+' ? STREAM_ID_MAX : 0;
        return true;
    }
    if (open)
        text = slice_of(text.data + 1, text.size - 1);
    if (!stream_parse_id(c, text, is_last ? UINT64_MAX : 0, out))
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
    struct stream_state s;
    stream_id first, last;
    int64_t most = INT64_MAX;

    if (!stream_parse_end(c, c->words[2 + backwards], false, &first) ||
        !stream_parse_end(c, c->words[3 - backwards], true, &last))
        return;
    for (uint32_t i = 4; i < c->n; i += 2) {
        if (i + 1 < c->n && call_is(c, i, "COUNT"))
            call_integer(c, i + 1, NULL, &most);
        else
            call_syntax_error(c);
    }
    if (c->failed || !stream_open(c, c->words[1], &s))
        return;
    if (most <= 0 && collection_exists(s.k))
        answer_no_array(c->out);
    else
        answer_entries(c, stream_entries(&s, first, last), (uint64_t)most);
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

/* Checks the keys and IDs after STREAMS, which begin at argument `first`. */
static void parse_streams(struct call *c, uint32_t first, struct stream_read *o)
{
    bool grouped = c->kind->number == CALL_XREADGROUP;

    o->first = first;
    o->n = (c->n - first) / 2;
    if ((c->n - first) % 2)
        call_error(c, "ERR Unbalanced %s list of streams: for each stream key "
                      "an ID or '%c' must be specified.",
                   grouped ? "'xreadgroup'" : "XREAD", grouped ? '>' : '$');
    else if (grouped && !o->group)
        call_error(c, "ERR Missing GROUP option for XREADGROUP");
}

bool stream_parse_read(struct call *c, struct stream_read *out)
{
    int64_t most = 0;

    *out = (struct stream_read){0};
    for (uint32_t i = 1; !c->failed && !out->first; i++) {
        bool more = i + 1 < c->n;
        bool group = i + 2 < c->n && call_is(c, i, "GROUP");
        if (more && call_is(c, i, "STREAMS")) {
            parse_streams(c, i + 1, out);
        } else if (more && call_is(c, i, "BLOCK")) {
            parse_block(c, ++i);
        } else if (more && call_is(c, i, "COUNT")) {
            call_integer(c, ++i, NULL, &most);
        } else if (!group && !call_is(c, i, "NOACK")) {
            call_syntax_error(c);
        } else if (c->kind->number == CALL_XREAD) {
            call_error(c, "ERR The %s option is only supported by XREADGROUP. "
                          "You called XREAD instead.",
                       group ? "GROUP" : "NOACK");
        } else if (group) {
            out->group = i + 1;
            i += 2;
        } else {
            out->no_ack = true;
        }
    }
    out->count = (uint64_t)MAX_OF(most, 0);
    return !c->failed;
}

/* Parses argument `i` as the ID after which XREAD starts. */
static bool parse_seen(struct stream_state *s, uint32_t i, stream_id *out)
{
    struct call *c = s->call;

    *out = STREAM_ID_MAX;
    if (call_is(c, i, ">"))
        call_error(c, "ERR The > ID can be specified only when calling "
                      "XREADGROUP using the GROUP <group> <consumer> option.");
    else if (call_is(c, i, "+")) /* start just before the last ID */
        *out = s->last - 1;
    else if (!call_is(c, i, "$"))
        stream_parse_id(c, c->words[i], 0, out);
    return !c->failed;
}

void call_xread(struct call *c)
{
    struct stream_read o;
    size_t streams = 0;
    uint32_t n_streams = 0;

    if (!stream_parse_read(c, &o))
        return;
    for (uint32_t i = o.first; i < o.first + o.n; i++) {
        struct stream_cursor r;
        struct stream_state s;
        stream_id seen;
        if (!stream_open(c, c->words[i], &s) || !parse_seen(&s, i + o.n, &seen))
            return;
        if (seen == STREAM_ID_MAX)
            continue;
        r = stream_entries(&s, seen + 1, STREAM_ID_MAX);
        if (!stream_left(r))
            continue;
        if (!n_streams++)
            streams = answer_begin(c->out, ANSWER_KEYED, 0);
        answer_bytes(c->out, c->words[i]);
        answer_entries(c, r, o.count);
    }
    if (n_streams)
        answer_count(c->out, streams, n_streams);
    else
        answer_no_array(c->out);
}
