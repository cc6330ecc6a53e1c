/* type_list.c - the list commands. Blocking commands reply immediately, as they
 * do inside MULTI. */
#include "node/machine/calls/functions.h"
#include "node/machine/calls/piece.h"
#include "node/machine/collection/bulk.h"
#include "node/machine/collection/removal.h"

static struct collection *open_list(struct call *c, uint32_t i)
{
    return collection_open(c, c->words[i], LAYOUT_TYPE_LIST);
}

static int64_t length(const struct collection *k)
{
    return (int64_t)collection_count(k);
}

static bool answer_value(void *arg, const struct element *e)
{
    call_answer_bytes(arg, e->value);
    return true;
}

/* Parses argument `i` as LEFT or RIGHT. Returns false if the call has
 * failed. */
static bool read_side(struct call *c, uint32_t i, bool *left)
{
    *left = call_is(c, i, "LEFT");
    if (!*left && !call_is(c, i, "RIGHT"))
        call_syntax_error(c);
    return !c->failed;
}

/* ---- at the ends ---- */

static void push(struct collection *k, bool left, struct slice value)
{
    collection_insert(k, left ? 0 : collection_count(k), value);
}

void call_push(struct call *c)
{
    unsigned number = c->kind->number;
    bool left = number == CALL_LPUSH || number == CALL_LPUSHX;
    struct collection *k = open_list(c, 1);
    struct bulk b = {k, left ? BULK_AT_HEAD : BULK_AT_TAIL};

    if (!k)
        return;
    if (length(k) || number == CALL_LPUSH || number == CALL_RPUSH)
        for (uint32_t i = 2; i < c->n && !call_over(c); i++)
            bulk_add(&b, &(struct element){.value = c->words[i]});
    bulk_end(&b);
    collection_end(k, left ? KEY_EVENT_LPUSH : KEY_EVENT_RPUSH);
    answer_integer(c->out, length(k));
}

/* Pops up to `n` elements into the reply, outermost first; in an array if
 * `array`. */
static void pop(struct call *c, struct collection *k, bool left, int64_t n,
                bool array)
{
    uint64_t taken = (uint64_t)MIN_OF(n, length(k));
    uint64_t from = left ? 0 : collection_count(k) - taken;
    struct element e;

    if (array) {
        answer_begin(c->out, ANSWER_ARRAY, (uint32_t)taken);
        collection_walk(k, from, taken, !left, answer_value, c->out);
    } else if (collection_at(k, from, &e)) {
        call_answer_bytes(c->out, e.value);
    }
    collection_cut(k, from, taken);
    collection_end(k, left ? KEY_EVENT_LPOP : KEY_EVENT_RPOP);
}

void call_pop(struct call *c)
{
    struct collection *k = NULL;
    int64_t n = 1;

    if (c->n > 3)
        call_arity_error(c);
    else if (c->n == 2 ||
             call_integer_in(c, 2, 0, INT64_MAX,
                             "ERR value is out of range, must be positive", &n))
        k = open_list(c, 1);
    if (k && length(k))
        pop(c, k, c->kind->number == CALL_LPOP, n, c->n == 3);
    else if (c->n == 3)
        answer_no_array(c->out);
    else
        answer_null(c->out);
}

/* Pops from the first non-empty list among the arguments [i, end). */
static void pop_first(struct call *c, uint32_t i, uint32_t end, bool left,
                      int64_t n, bool array)
{
    for (; i < end; i++) {
        struct collection *k = open_list(c, i);
        if (!k)
            return;
        if (length(k)) {
            answer_begin(c->out, ANSWER_ARRAY, 2);
            answer_bytes(c->out, c->words[i]);
            pop(c, k, left, n, array);
            return;
        }
    }
    answer_no_array(c->out);
}

void call_blocking_pop(struct call *c)
{
    if (call_timeout(c, c->n - 1))
        pop_first(c, 1, c->n - 1, c->kind->number == CALL_BLPOP, 1, false);
}

void call_lmpop(struct call *c)
{
    uint32_t first = (uint32_t)c->kind->counted + 1;
    struct multi_pop p;

    if (call_parse_multi_pop(c, "LEFT", "RIGHT", &p))
        pop_first(c, first, first + p.keys, !p.last, (int64_t)p.count, true);
}

static void move(struct call *c, struct collection *from, bool from_left,
                 struct collection *to, bool to_left)
{
    uint64_t place = from_left ? 0 : collection_count(from) - 1;
    struct element e = {0};

    /* Copy the value if the push could overwrite it. If its page is not fetched
     * yet, push anyway, so that the same fetch gets the target's pages. */
    if (collection_at(from, place, &e) && from == to)
        e.value = call_keep(c, e.value);
    call_answer_bytes(c->out, e.value);
    push(to, to_left, e.value);
    collection_cut(from, place + (from == to && to_left), 1);
    collection_end(to, to_left ? KEY_EVENT_LPUSH : KEY_EVENT_RPUSH);
    collection_touch(from);
    collection_end(from, from_left ? KEY_EVENT_LPOP : KEY_EVENT_RPOP);
}

void call_lmove(struct call *c)
{
    bool from_left = false, to_left = true;
    struct collection *from, *to;

    if (c->n > 4 &&
        !(read_side(c, 3, &from_left) && read_side(c, 4, &to_left)))
        return;
    if (c->kind->traits & CALL_BLOCKS && !call_timeout(c, c->n - 1))
        return;
    from = open_list(c, 1);
    /* The destination's type is checked only if the source exists. */
    to = from && (length(from) || call_over(c)) ? open_list(c, 2) : NULL;
    if (to && length(from))
        move(c, from, from_left, to, to_left);
    else
        answer_null(c->out);
}

/* ---- by position ---- */

/* Parses argument 2 as a position; UINT64_MAX if it is out of range. */
static bool read_place(struct call *c, const struct collection *k,
                       uint64_t *out)
{
    int64_t index;

    if (!call_integer(c, 2, NULL, &index))
        return false;
    index += index < 0 ? length(k) : 0;
    *out = index >= 0 && index < length(k) ? (uint64_t)index : UINT64_MAX;
    return true;
}

void call_lindex(struct call *c)
{
    struct collection *k = open_list(c, 1);
    struct element e;
    uint64_t place;

    if (k && length(k) && read_place(c, k, &place) &&
        collection_at(k, place, &e))
        call_answer_bytes(c->out, e.value);
    else
        answer_null(c->out);
}

void call_lset(struct call *c)
{
    struct collection *k = open_list(c, 1);
    uint64_t place;

    if (k && !length(k))
        call_error(c, "ERR no such key");
    if (!k || c->failed || !read_place(c, k, &place))
        return;
    if (place == UINT64_MAX) {
        call_error(c, "ERR index out of range");
        return;
    }
    collection_replace(k, place, c->words[3]);
    collection_end(k, KEY_EVENT_LSET);
    answer_ok(c->out);
}

/* Opens the list and resolves the range in arguments 2 and 3. Returns NULL on
 * failure. */
static struct collection *open_range(struct call *c, uint64_t *from,
                                     uint64_t *n)
{
    struct collection *k;
    int64_t first, last;

    if (!call_integer(c, 2, NULL, &first) || !call_integer(c, 3, NULL, &last))
        return NULL;
    k = open_list(c, 1);
    if (!k)
        return NULL;
    first = first < 0 ? MAX_OF(first + length(k), 0) : first;
    last = last < 0 ? last + length(k) : MIN_OF(last, length(k) - 1);
    *from = first <= last ? (uint64_t)first : 0;
    *n = first <= last ? (uint64_t)(last - first) + 1 : 0;
    return k;
}

void call_lrange(struct call *c)
{
    uint64_t from, n;
    struct collection *k = open_range(c, &from, &n);

    if (!k)
        return;
    answer_begin(c->out, ANSWER_ARRAY, (uint32_t)n);
    piece_walk(c, k, from, n, false, answer_value, c->out);
}

void call_ltrim(struct call *c)
{
    uint64_t from, n;
    struct collection *k = open_range(c, &from, &n);

    if (k && length(k)) {
        const struct removal ends = {.key = 1, .type = LAYOUT_TYPE_LIST,
                                     .n = from,
                                     .tail = collection_count(k) - from - n};
        collection_touch(k); /* Redis notifies even if nothing is removed */
        if (!n || !removal_defer(c, k, ends))
            collection_keep(k, from, n);
        collection_end(k, KEY_EVENT_LTRIM);
    }
    answer_ok(c->out);
}

/* ---- by value ---- */

/* A run of adjacent matches, counted from the end where the search began. */
struct run {
    uint32_t from, n;
};

struct search {
    struct call *c;
    struct slice value;
    uint64_t skip;   /* matches left to skip */
    uint64_t wanted; /* matches to find; 0: all */
    uint64_t found;
    uint32_t place;  /* position of the next element */
    struct run *runs;
    size_t n_runs, room;
};

static bool add_run(struct search *s, uint32_t place)
{
    if (s->n_runs == s->room) {
        size_t room = s->room ? 4 * s->room : 8;
        struct run *runs = call_alloc(s->c, room * sizeof *runs);
        if (!runs)
            return false;
        if (s->n_runs)
            memcpy(runs, s->runs, s->n_runs * sizeof *runs);
        s->runs = runs;
        s->room = room;
    }
    s->runs[s->n_runs++] = (struct run){place, 1};
    return true;
}

static bool compare_value(void *arg, const struct element *e)
{
    struct search *s = arg;
    struct run *last = s->n_runs ? &s->runs[s->n_runs - 1] : NULL;
    uint32_t place = s->place++;

    if (!slice_equal(e->value, s->value))
        return true;
    if (s->skip) {
        s->skip--;
        return true;
    }
    if (last && last->from + last->n == place)
        last->n++;
    else if (!add_run(s, place))
        return false;
    return ++s->found != s->wanted;
}

/* Searches up to `n` elements from one end. Returns false if the command has
 * failed or is aborted. */
static bool search(struct search *s, struct collection *k, uint64_t n,
                   bool backwards)
{
    n = MIN_OF(n, collection_count(k));
    collection_want_only(k, s->value.size);
    (s->wanted ? collection_walk_lazy : collection_walk)(
        k, backwards ? collection_count(k) - n : 0, n, backwards, compare_value,
        s);
    return !call_over(s->c);
}

static uint64_t magnitude(int64_t n)
{
    return n < 0 ? 0 - (uint64_t)n : (uint64_t)n;
}

void call_linsert(struct call *c)
{
    struct search s = {.c = c, .value = c->words[3], .wanted = 1};
    bool after = call_is(c, 2, "AFTER");
    struct collection *k = NULL;

    if (after || call_is(c, 2, "BEFORE"))
        k = open_list(c, 1);
    else
        call_syntax_error(c);
    if (!k || !search(&s, k, UINT64_MAX, false))
        return;
    if (s.found)
        collection_insert(k, s.runs[0].from + after, c->words[4]);
    collection_end(k, KEY_EVENT_LINSERT);
    answer_integer(c->out, s.found || !length(k) ? length(k) : -1);
}

void call_lrem(struct call *c)
{
    struct search s = {.c = c, .value = c->words[3]};
    int64_t n = 0;
    struct collection *k =
        call_integer(c, 2, NULL, &n) ? open_list(c, 1) : NULL;

    s.wanted = magnitude(n);
    if (!k || !search(&s, k, UINT64_MAX, n < 0))
        return;
    /* Remove the last run first, so that the other positions stay valid. */
    while (s.n_runs && !call_over(c)) {
        struct run r = s.runs[--s.n_runs];
        collection_cut(k, n < 0 ? collection_count(k) - r.from - r.n : r.from,
                       r.n);
    }
    collection_end(k, KEY_EVENT_LREM);
    answer_integer(c->out, (int64_t)s.found);
}

static bool lpos_options(struct call *c, int64_t *rank, int64_t *count,
                         int64_t *most)
{
    for (uint32_t i = 3; i < c->n && !c->failed; i += 2) {
        bool more = i + 1 < c->n;
        if (more && call_is(c, i, "COUNT"))
            call_integer_in(c, i + 1, 0, INT64_MAX,
                            "ERR COUNT can't be negative", count);
        else if (more && call_is(c, i, "MAXLEN"))
            call_integer_in(c, i + 1, 0, INT64_MAX,
                            "ERR MAXLEN can't be negative", most);
        else if (!more || !call_is(c, i, "RANK"))
            call_syntax_error(c);
        else if (call_integer(c, i + 1, NULL, rank) && !*rank)
            call_error(c, "ERR RANK can't be zero: use 1 to start from the "
                          "first match, 2 from the second ... or use negative "
                          "to start from the end of the list");
    }
    return !c->failed;
}

void call_lpos(struct call *c)
{
    struct search s = {.c = c, .value = c->words[2]};
    int64_t rank = 1, count = -1, most = 0;
    struct collection *k =
        lpos_options(c, &rank, &count, &most) ? open_list(c, 1) : NULL;

    s.skip = magnitude(rank) - 1;
    s.wanted = magnitude(count);
    if (!k || !search(&s, k, most ? (uint64_t)most : UINT64_MAX, rank < 0))
        return;
    if (count >= 0)
        answer_begin(c->out, ANSWER_ARRAY, (uint32_t)s.found);
    else if (!s.found)
        answer_null(c->out);
    for (size_t i = 0; i < s.n_runs; i++)
        for (int64_t at = s.runs[i].from;
             at < s.runs[i].from + s.runs[i].n && !call_over(c); at++)
            answer_integer(c->out, rank < 0 ? length(k) - 1 - at : at);
}
