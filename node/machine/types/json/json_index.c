/* json_index.c - see json_index.h. */
#include "node/machine/types/json/json_index.h"

#include "node/machine/collection/collection.h"

enum {
    GROUP_BYTES = 4096,
    /* A summary counts as at least this much, so that a group without names
     * needs no page of its own. */
    SUMMARY_WEIGHT = 80,
    COMMA_DISTANCE = 128, /* how much a chunk may grow to end before a comma */
    LOADS_WITHOUT_READAHEAD = 6,
    SCAN_COST = 8, /* in bytes of the budget */
};

/* ---- reading ---- */

static bool is_usable(struct json_index *x)
{
    if (!x->budget->left)
        call_stop(x->c, STATUS_TOO_LARGE);
    return x->c->stop == STATUS_OK && !x->c->failed;
}

static bool damaged(struct json_index *x)
{
    if (is_usable(x))
        call_stop(x->c, STATUS_CORRUPT);
    return false;
}

static bool ignore(void *arg UNUSED, const struct element *e UNUSED)
{
    return true;
}

void json_index_prefetch(struct json_index *x)
{
    collection_walk(x->k, 0, UINT64_MAX, false, ignore, NULL);
}

static bool load(struct json_index *x, struct json_piece *p, uint32_t checksum)
{
    struct element e;

    if (!is_usable(x) || !collection_at(x->k, p->place, &e) || !e.value.size ||
        json_summary_checksum(e.value) != checksum)
        return damaged(x);
    p->content = e.value;
    return true;
}

static void reset(struct json_pieces *all, struct slice summaries, size_t start,
                  size_t place)
{
    const struct json_piece first = {.start = start, .place = place};

    *all = (struct json_pieces){summaries, first, first};
}

bool json_index_open(struct json_index *x)
{
    struct reader note = reader_of(collection_note(x->k));
    struct json_piece root = {0};

    x->size = reader_u32(&note);
    if (!x->size || x->size > DOC_BYTES_MAX)
        return damaged(x);
    load(x, &root, reader_u32(&note));
    reset(&x->groups, root.content, 0, 1);
    return is_usable(x);
}

/* Makes the piece with offset `at` the current one, and returns its summary. */
static const struct json_summary *find(struct json_index *x,
                                       struct json_pieces *all, size_t at)
{
    struct json_piece *p = &all->current;

    if (at < p->start)
        *p = all->first;
    while (p->entry + sizeof(struct json_summary) <= all->summaries.size) {
        const struct json_summary *s =
            (const void *)(all->summaries.data + p->entry);
        const size_t next = p->entry + json_summary_size(s);

        if (next > all->summaries.size)
            break;
        if (at - p->start < s->size)
            return s;
        *p = (struct json_piece){next, p->start + s->size,
                                 p->place + 1 + s->chunks};
    }
    damaged(x);
    return NULL;
}

/* Requests the groups after the current one. */
static void prefetch_groups(struct json_index *x)
{
    struct json_pieces later = x->groups;
    const struct json_summary *s;
    struct element e;

    for (size_t at = later.current.start;
         at < x->size && (s = find(x, &later, at)); at += s->size)
        collection_at(x->k, later.current.place, &e);
}

static const struct json_summary *find_chunk(struct json_index *x, size_t at)
{
    const struct json_summary *s = find(x, &x->groups, at);
    struct json_piece *group = &x->groups.current;

    if (!s || !is_usable(x))
        return NULL;
    if (!group->content.size) {
        if (!load(x, group, s->checksum)) {
            if (x->groups_loaded >= LOADS_WITHOUT_READAHEAD)
                prefetch_groups(x);
            return NULL;
        }
        x->groups_loaded++;
        doc_spend(x->budget, group->content.size / 4);
        reset(&x->chunks, group->content, group->start, group->place + 1);
    }
    return find(x, &x->chunks, at);
}

/* If the chunk is not in memory, requests about `ahead` bytes of text with it,
 * or more in a long scan, so that the call need not run once for each. */
static bool load_chunk(struct json_index *x, const struct json_summary *s,
                       size_t ahead)
{
    struct json_piece *p = &x->chunks.current;

    if (!s || p->content.size)
        return s;
    if (load(x, p, s->checksum)) {
        x->chunks_loaded++;
        return p->content.size == s->size || damaged(x);
    }
    ahead /= JSON_CHUNK_MIN;
    if (x->chunks_loaded >= LOADS_WITHOUT_READAHEAD)
        ahead = MAX_OF(ahead, 4 * x->chunks_loaded);
    collection_walk(x->k, p->place, ahead + ahead / 8, false, ignore, NULL);
    return false;
}

/* Returns as much of a range as its first chunk has. */
static struct slice read_some(struct json_index *x, size_t at, size_t size)
{
    const struct json_piece *p = &x->chunks.current;

    if (!load_chunk(x, find_chunk(x, at), size))
        return slice_str("");
    at -= p->start;
    size = MIN_OF(size, p->content.size - at);
    doc_spend(x->budget, size / 2);
    return slice_of(p->content.data + at, size);
}

static bool copy(struct json_index *x, size_t at, size_t size, uint8_t *to)
{
    for (size_t done = 0; done < size && is_usable(x);) {
        struct slice some = read_some(x, at + done, size - done);

        memcpy(to + done, some.data, some.size);
        done += some.size;
    }
    return is_usable(x);
}

struct slice json_index_read(struct json_index *x, size_t at, size_t size)
{
    struct slice some = read_some(x, at, size);
    uint8_t *room;

    if (some.size == size || !is_usable(x))
        return some;
    room = call_alloc(x->c, size);
    return room && copy(x, at, size, room) ? slice_of(room, size)
                                           : slice_str("");
}

/* Passes the piece that starts at the cursor, unless the scan may end in it. */
static bool skip(struct json_cursor *cursor, const struct json_summary *s,
                 int level, uint32_t n, const struct json_names *names)
{
    bool wanted = s->low == level && s->units >= n - cursor->units;

    if (wanted && names && names->n && !s->chunks) {
        for (size_t i = 0; i < names->n; i++)
            if (json_summary_may_have(s, names->hashes[i]))
                return false;
    } else if (wanted || s->low < level) {
        return false;
    } else if (s->low == level) {
        cursor->units += s->units;
    }
    cursor->at += s->size;
    return true;
}

bool json_index_advance(struct json_index *x, struct json_cursor *cursor,
                        uint32_t n, const struct json_names *names)
{
    const struct json_piece *p = &x->chunks.current;
    const int level = cursor->depth;
    bool found = false;

    cursor->units = 0;
    while (!found && is_usable(x)) {
        const struct json_summary *s = find(x, &x->groups, cursor->at);
        size_t from;

        if (!s || (cursor->at == x->groups.current.start &&
                   skip(cursor, s, level, n, names)))
            continue;
        s = find_chunk(x, cursor->at);
        if (s && cursor->at == p->start) {
            cursor->depth = s->depth;
            cursor->in_string = s->in_string;
            if (skip(cursor, s, level, n, names))
                continue;
        }
        if (!load_chunk(x, s, 0))
            break;
        from = cursor->at -= p->start;
        found = json_cursor_scan(cursor, p->content, s->size, level, n);
        /* The chunk's page counts as work too, hence only half. */
        doc_spend(x->budget, SCAN_COST + (cursor->at - from) / 2);
        cursor->at += p->start;
    }
    return found && cursor->depth == level;
}

/* ---- writing ---- */

void json_index_render(struct json_index *x, size_t start, size_t end,
                       const struct json_edit *edits, size_t n, struct buf *out)
{
    for (size_t i = 0; i <= n && is_usable(x); i++) {
        const size_t size = (i < n ? edits[i].at : end) - start;

        if (size)
            copy(x, start, size, buf_grow(out, size));
        if (i < n) {
            buf_append(out, edits[i].with.data, edits[i].with.size);
            start = edits[i].at + edits[i].size;
        }
    }
}

/* A rewrite of consecutive chunks, and of the groups that they touch. */
struct rewrite {
    struct call *c;
    struct collection *k;
    struct buf root;
    struct buf summaries; /* of all chunks in those groups */
    struct buf text;
};

/* Replaces `old` elements from `place` on with chunks of `text`, which begins
 * in the cursor's state. */
static void put_chunks(struct rewrite *w, size_t place, size_t old,
                       struct json_cursor cursor, struct slice text)
{
    const size_t n = (text.size + JSON_CHUNK_MAX - 1) / JSON_CHUNK_MAX;

    if (old > n)
        collection_cut(w->k, place + n, old - n);
    for (size_t i = 0; i < n && !call_over(w->c); i++) {
        const size_t start = cursor.at, end = text.size * (i + 1) / n;
        /* A name that is cut off from its comma has no hash. */
        const uint8_t *comma =
            i + 1 < n ? memchr(text.data + end, ',', COMMA_DISTANCE) : NULL;

        pause_point(JSON_CHUNK_MAX / 16);
        json_summary_of_chunk(&cursor, text,
                              comma ? (size_t)(comma - text.data) : end,
                              &w->summaries);
        (i < old ? collection_replace : collection_insert)(
            w->k, place + i, slice_of(text.data + start, cursor.at - start));
    }
}

/* Returns the weight of the summary at `*at`, and passes it. */
static size_t weigh(const struct buf *summaries, size_t *at)
{
    const size_t size = json_summary_size((void *)(summaries->data + *at));

    *at += size;
    return MAX_OF(size, (size_t)SUMMARY_WEIGHT);
}

/* Divides the chunks that follow the element of `first` into equal groups.
 * Those replace the root's summaries from that of `first` to offset `end`. */
static void put_groups(struct rewrite *w, struct json_piece first, size_t end)
{
    const size_t later = w->root.size - end;
    size_t total = 0, weight = 0, at = 0, n;
    struct json_summary *s;

    while (at < w->summaries.size)
        total += weigh(&w->summaries, &at);
    n = (total + GROUP_BYTES - 1) / GROUP_BYTES;
    buf_reserve(&w->root, n * sizeof *s);
    s = (void *)(w->root.data + first.entry);
    memmove(s + n, w->root.data + end, later);
    w->root.size = first.entry + n * sizeof *s + later;
    at = 0;
    for (size_t i = 0; i < n; i++) {
        const size_t start = at;
        struct slice group;

        while (weight < total * (i + 1) / n)
            weight += weigh(&w->summaries, &at);
        group = slice_of(w->summaries.data + start, at - start);
        json_summary_of_group(group, &s[i]);
        (i ? collection_insert : collection_replace)(w->k, first.place, group);
        first.place += 1 + s[i].chunks;
    }
}

static void finish(struct rewrite *w, size_t size)
{
    uint8_t note[JSON_INDEX_NOTE_BYTES];

    put_u32(note, (uint32_t)size);
    put_u32(note + 4, json_summary_checksum(buf_slice(&w->root)));
    if (!call_over(w->c)) {
        collection_replace(w->k, 0, buf_slice(&w->root));
        collection_set_note(w->k, slice_of(note, sizeof note));
    }
    buf_release(&w->root);
    buf_release(&w->summaries);
    buf_release(&w->text);
}

void json_index_build(struct call *c, struct collection *empty,
                      struct slice text)
{
    struct rewrite w = {c, empty};

    collection_insert(empty, 0, slice_str("root"));
    collection_insert(empty, 1, slice_str("group"));
    put_chunks(&w, 2, 0, (struct json_cursor){0}, text);
    if (!call_over(c))
        put_groups(&w, (struct json_piece){.place = 1}, 0);
    finish(&w, text.size);
}

/* Widens a range to whole chunks. */
static bool widen(struct json_index *x, size_t *start, size_t *end)
{
    const struct json_summary *s = find_chunk(x, *start);

    *start = x->chunks.current.start;
    s = s ? find_chunk(x, *end - 1) : NULL;
    *end = s ? x->chunks.current.start + s->size : 0;
    return s;
}

/* Applies edits by rewriting all chunks from the first to the last. */
static void rewrite(struct json_index *x, struct rewrite *w,
                    const struct json_edit *edits, size_t n)
{
    size_t start = edits->at, size = x->size, tail;
    size_t end = edits[n - 1].at + MAX_OF(edits[n - 1].size, (size_t)1);
    struct json_piece group, chunk;
    const struct json_summary *s;
    struct json_cursor cursor;
    struct slice rest;

    for (size_t i = 0; i < n; i++)
        size += edits[i].with.size - edits[i].size;
    if (!widen(x, &start, &end))
        return;
    if (end - start + size < x->size + JSON_CHUNK_MIN) { /* add a neighbor */
        end += !start && end < x->size;
        start -= start > 0;
        widen(x, &start, &end);
    }
    buf_clear(&w->text);
    json_index_render(x, start, end, edits, n, &w->text);
    s = find_chunk(x, start);
    if (!s)
        return;
    cursor = (struct json_cursor){.depth = s->depth, .in_string = s->in_string};
    group = x->groups.current;
    chunk = x->chunks.current;
    buf_clear(&w->summaries);
    buf_append(&w->summaries, group.content.data, chunk.entry);
    s = find_chunk(x, end - 1);
    if (!s)
        return;
    tail = x->chunks.current.entry + json_summary_size(s);
    rest = call_keep(x->c, slice_of(x->chunks.summaries.data + tail,
                                    x->chunks.summaries.size - tail));
    put_chunks(w, chunk.place, x->chunks.current.place + 1 - chunk.place,
               cursor, buf_slice(&w->text));
    buf_append(&w->summaries, rest.data, rest.size);
    if (is_usable(x))
        put_groups(w, group, x->groups.current.entry + sizeof *s);
    x->size = size;
}

/* Goes backwards, so that the remaining offsets stay valid. */
void json_index_edit(struct json_index *x, const struct json_edit *edits,
                     size_t n)
{
    struct rewrite w = {x->c, x->k};

    buf_append(&w.root, x->groups.summaries.data, x->groups.summaries.size);
    while (n && is_usable(x)) {
        size_t i = n - 1;

        while (i && edits[i].at <
                        edits[i - 1].at + edits[i - 1].size + JSON_CHUNK_MAX)
            i--;
        rewrite(x, &w, edits + i, n - i);
        reset(&x->groups, buf_slice(&w.root), 0, 1);
        n = i;
    }
    finish(&w, x->size);
}
