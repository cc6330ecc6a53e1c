/* mock_host.c - see mock_host.h. */
#include "tests/unit/node/machine/calls/mock_host.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <xxhash.h>

#include "tests/unit/node/machine/calls/caller.h"

struct mock_host *mock_new(void)
{
    struct mock_host *s = xcalloc(1, sizeof *s);

    s->pages_max = 8192;
    return s;
}

void mock_free(struct mock_host *s)
{
    for (size_t i = 0; i < s->n; i++) {
        free(s->all[i]->now.data);
        free(s->all[i]);
    }
    free((void *)s->all);
    free((void *)s->table);
    buf_release(&s->answer);
    buf_release(&s->text);
    buf_release(&s->dead);
    buf_release(&s->graves);
    free(s);
}

int mock_setup(void **state)
{
    *state = mock_new();
    return 0;
}

int mock_teardown(void **state)
{
    mock_free(*state);
    return 0;
}

/* ---- records ---- */

static struct mock_record **chain_of(struct mock_host *s, uint64_t tree,
                                     uint32_t page, struct slice key)
{
    uint64_t hash = XXH3_64bits_withSeed(key.data, key.size, tree << 32 | page);

    return &s->table[hash & (s->slots - 1)];
}

static void link_in(struct mock_host *s, struct mock_record *r)
{
    struct mock_record **chain = chain_of(s, r->tree, r->page, r->key);

    r->next = *chain;
    *chain = r;
}

static struct mock_record *record_of(struct mock_host *s, uint64_t tree,
                                     uint32_t page, struct slice key)
{
    struct mock_record *r;

    if (s->n == s->slots) {
        s->slots = s->slots ? 4 * s->slots : 64;
        free((void *)s->table);
        s->table = (struct mock_record **)xcalloc(s->slots, sizeof(void *));
        s->all = (struct mock_record **)xrealloc((void *)s->all,
                                                 s->slots * sizeof(void *));
        for (size_t i = 0; i < s->n; i++)
            link_in(s, s->all[i]);
    }
    for (r = *chain_of(s, tree, page, key); r; r = r->next)
        if (r->tree == tree && r->page == page && slice_equal(r->key, key))
            return r;
    r = s->all[s->n++] = xcalloc(1, sizeof *r + key.size);
    r->tree = tree;
    r->page = page;
    r->key = slice_of(memcpy(r + 1, key.data, key.size), key.size);
    link_in(s, r);
    return r;
}

struct mock_record *mock_key(struct mock_host *s, struct slice key)
{
    return record_of(s, 0, 0, key);
}

struct mock_record *mock_page(struct mock_host *s, uint64_t tree, uint32_t page)
{
    return record_of(s, tree, page, slice_str(""));
}

/* Returns true if `r` is uncached. Records requested in an earlier attempt of
 * this call count as fetched. */
static bool lacks(struct mock_host *s, struct mock_record *r)
{
    struct rng dice = {s->first_round << 32 ^ r->page ^ r->key.size << 20};

    if (r->changed == s->round || rng_below(&dice, 100) >= s->uncached)
        return false;
    if (r->named < s->first_round) {
        r->named = s->round;
        s->named++;
    }
    return r->named == s->round;
}

static void set(struct mock_host *s, struct mock_record *r, struct mock_value v)
{
    if (r->changed != s->round) {
        r->changed = s->round;
        r->before = r->now;
        r->next_changed = s->changed;
        s->changed = r;
        s->written += r->tree != 0;
    } else if (s->damaged) {
        /* Free the old data later: a damaged tree may refer to this page twice,
         * and still be using it. */
        buf_append(&s->graves, (void *)&r->now.data, sizeof r->now.data);
    } else {
        free(r->now.data);
    }
    r->now = v;
}

/* ---- keys ---- */

static struct layout_collection head_of(const struct mock_value *v)
{
    struct layout_collection head;

    if (!v->data || !v->type ||
        layout_collection_parse(v->flags, slice_of(v->data, v->size), &head))
        return (struct layout_collection){0};
    return head;
}

static void set_key(struct mock_host *s, struct slice key, struct mock_value v)
{
    struct mock_record *r = mock_key(s, key);
    struct layout_collection old = head_of(&r->now);

    if (old.tree && old.tree != head_of(&v).tree)
        buf_append(&s->dead, &old, sizeof old);
    set(s, r, v);
}

static enum status read_key(struct call *c, struct slice key, uint32_t want,
                            struct held *out)
{
    struct mock_host *s = c->on;
    struct mock_record *r = mock_key(s, key);
    const struct mock_value *v = &r->now;

    (void)want;
    if (lacks(s, r))
        return STATUS_INCOMPLETE;
    if (v->data)
        *out = (struct held){.present = true, .type = v->type,
                             .flags = v->flags, .deadline = v->deadline,
                             .version = 1, .size = (uint32_t)v->size,
                             .body = slice_of(v->data, v->size)};
    return STATUS_OK;
}

static struct mock_value copy_of(struct mock_value v)
{
    const uint8_t *from = v.data;

    v.data = xmalloc(MAX_OF(v.size, 1));
    if (v.size)
        memcpy(v.data, from, v.size);
    return v;
}

static enum status write_key(struct call *c, struct slice key,
                             const struct held *h)
{
    const struct mock_value lent = {(uint8_t *)h->body.data, h->body.size,
                                    h->type, h->flags, h->deadline};

    assert(!h->type || h->body.size + LAYOUT_VALUE_HEADER_BYTES <= 4096 ||
           ((struct mock_host *)c->on)->damaged);
    if (lacks(c->on, mock_key(c->on, key)))
        return STATUS_INCOMPLETE;
    set_key(c->on, key, copy_of(lent));
    return STATUS_OK;
}

static enum status remove_key(struct call *c, struct slice key)
{
    if (lacks(c->on, mock_key(c->on, key)))
        return STATUS_INCOMPLETE;
    set_key(c->on, key, (struct mock_value){0});
    return STATUS_OK;
}

static enum status expire_key(struct call *c, struct slice key,
                              uint64_t deadline)
{
    struct mock_record *r = mock_key(c->on, key);

    if (lacks(c->on, r))
        return STATUS_INCOMPLETE;
    if (r->now.data) {
        set(c->on, r, copy_of(r->now));
        r->now.deadline = deadline;
    }
    return STATUS_OK;
}

static enum status rename_key(struct call *c, struct slice from,
                              struct slice to)
{
    struct mock_record *r = mock_key(c->on, from);

    if (lacks(c->on, r) || !r->now.data)
        abort();
    set_key(c->on, to, copy_of(r->now));
    set(c->on, r, (struct mock_value){0});
    return STATUS_OK;
}

/* ---- pages ---- */

static enum status new_tree(struct call *c, struct slice key, uint64_t *tree)
{
    (void)key;
    *tree = ++((struct mock_host *)c->on)->trees;
    return STATUS_OK;
}

/* Counts a page access. Returns NULL if the call exceeds `pages_max`. */
static struct mock_record *touch(struct mock_host *s, uint64_t tree,
                                 uint32_t page)
{
    struct mock_record *r = mock_page(s, tree, page);

    s->touched += r->touched != s->round;
    r->touched = s->round;
    return s->touched > s->pages_max ? NULL : r;
}

static enum status read_page(struct call *c, uint64_t tree, uint32_t page,
                             struct slice *out)
{
    struct mock_record *r = touch(c->on, tree, page);

    if (!r)
        return STATUS_TOO_LARGE;
    if (lacks(c->on, r))
        return STATUS_INCOMPLETE;
    *out = slice_of(r->now.data, r->now.size);
    return r->now.data ? STATUS_OK : STATUS_CORRUPT;
}

static enum status write_page(struct call *c, uint64_t tree, uint32_t page,
                              size_t size, size_t kept, uint8_t **at)
{
    struct mock_host *s = c->on;
    struct mock_record *r = touch(s, tree, page);

    assert(c->stop == STATUS_OK && size && kept <= size);
    if (!r)
        return STATUS_TOO_LARGE;
    assert(kept <= r->now.size || s->damaged);
    if (kept > r->now.size)
        return STATUS_CORRUPT;
    *at = r->now.data;
    if (s->quick && r->changed == s->round && size == r->now.size)
        return STATUS_OK;
    *at = xmalloc(size);
    memset(*at + kept, 0xa5, size - kept);
    if (kept)
        memcpy(*at, r->now.data, kept);
    set(s, r, (struct mock_value){.data = *at, .size = size});
    return STATUS_OK;
}

static enum status remove_page(struct call *c, uint64_t tree, uint32_t page)
{
    struct mock_host *s = c->on;
    struct mock_record *r = touch(s, tree, page);

    if (!r)
        return STATUS_TOO_LARGE;
    assert(c->stop == STATUS_OK && (r->now.data || s->damaged));
    set(s, r, (struct mock_value){0});
    return STATUS_OK;
}

static bool may_page(struct call *c, unsigned level)
{
    return ((struct mock_host *)c->on)->level >= level;
}

static const struct call_host host = {
    .read = read_key, .write = write_key, .remove = remove_key,
    .expire = expire_key, .rename = rename_key, .new_tree = new_tree,
    .page = read_page, .page_write = write_page, .page_remove = remove_page,
    .may_page = may_page};

/* ---- calls ---- */

static void bury(struct mock_host *s, const struct layout_collection *head)
{
    for (size_t i = 0; i < s->n; i++) {
        struct mock_record *r = s->all[i];
        if (r->tree == head->tree && r->page < head->pages && r->now.data) {
            free(r->now.data);
            r->now = (struct mock_value){0};
            s->pages--;
        }
    }
}

static void end_round(struct mock_host *s, bool stands)
{
    for (struct mock_record *r = s->changed; r; r = r->next_changed) {
        if (stands && r->tree)
            s->pages += (size_t)!!r->now.data - !!r->before.data;
        free(stands ? r->before.data : r->now.data);
        if (!stands)
            r->now = r->before;
    }
    for (size_t at = 0; stands && at < s->dead.size;
         at += sizeof(struct layout_collection))
        bury(s, (const void *)(s->dead.data + at));
    for (size_t at = 0; at < s->graves.size; at += sizeof(void *))
        free(*(void **)(s->graves.data + at));
    buf_clear(&s->dead);
    buf_clear(&s->graves);
    s->changed = NULL;
}

static enum status run_function(struct mock_host *s, mock_function *run,
                                void *arg)
{
    struct call c = {.host = &host, .on = s, .rng = {s->chance},
                     .clock_ms = 1000000 + s->later_ms, .out = &s->answer};

    arena_init(&c.memory, NULL, 0, CALL_MEMORY_MAX);
    run(&c, arg);
    arena_release(&c.memory);
    return c.stop == STATUS_OK && c.failed ? STATUS_NOT_MET : c.stop;
}

static enum status in_rounds(struct mock_host *s, const struct call_words *w,
                             mock_function *run, void *arg)
{
    enum status st = STATUS_INCOMPLETE;
    uint64_t trees = s->trees;

    s->first_round = s->round + 1;
    s->named = 0;
    for (s->rounds = 0; st == STATUS_INCOMPLETE; s->rounds++) {
        unsigned named = s->named;
        s->round++;
        s->trees = trees;
        s->touched = s->written = 0;
        buf_clear(&s->answer);
        st = w ? call_run(&host, s, w, s->chance, 1000000 + s->later_ms,
                          &s->answer)
               : run_function(s, run, arg);
        assert((st == STATUS_INCOMPLETE) == (s->named > named) ||
               st == STATUS_TOO_LARGE || s->damaged);
        end_round(s, st == STATUS_OK && !s->rolls_back);
    }
    s->chance++;
    return st;
}

enum status mock_do(struct mock_host *s, mock_function *run, void *arg)
{
    return in_rounds(s, NULL, run, arg);
}

enum status mock_run(struct mock_host *s, const struct call_words *w)
{
    return in_rounds(s, w, NULL, NULL);
}

static void run_line(struct mock_host *s, char *line)
{
    struct buf words = {0};
    struct call_words w;
    enum status st;
    char *rest;

    for (char *at = strtok_r(line, " ", &rest); at;
         at = strtok_r(NULL, " ", &rest)) {
        struct slice word = slice_str(strcmp(at, "\"\"") ? at : "");
        buf_append(&words, &word, sizeof word);
    }
    w = (struct call_words){.words = (const void *)words.data,
                            .n = (uint32_t)(words.size / sizeof *w.words)};
    assert(w.n);
    w.kind = call_kind_named(w.words[0]);
    assert(w.kind && call_arity_fits(w.kind, w.n));
    st = mock_run(s, &w);
    buf_clear(&s->text);
    if (st == STATUS_OK || st == STATUS_NOT_MET) {
        caller_text(buf_slice(&s->answer), &s->text);
    } else {
        buf_u8(&s->text, '!');
        buf_append(&s->text, status_name(st), strlen(status_name(st)));
    }
    buf_u8(&s->text, 0);
    buf_release(&words);
}

const char *mock_reply(struct mock_host *s, const char *format, ...)
{
    va_list list;
    char *line;

    va_start(list, format);
    if (vasprintf(&line, format, list) < 0)
        abort();
    va_end(list);
    run_line(s, line);
    free(line);
    return (const char *)s->text.data;
}

void mock_fill(struct mock_host *s, const char *command, const char *each,
               unsigned from, unsigned to)
{
    struct buf line = {0};

    while (from < to) {
        buf_clear(&line);
        buf_append(&line, command, strlen(command));
        for (unsigned end = MIN_OF(to, from + 500); from < end; from++) {
            buf_u8(&line, ' ');
            for (const char *at = each; *at; at++) {
                char *room = (char *)buf_reserve(&line, 12);
                *room = *at;
                line.size += *at == '#' ? snprintf(room, 12, "%u", from) : 1;
            }
        }
        buf_u8(&line, 0);
        run_line(s, (char *)line.data);
        assert(!strchr("!-", s->text.data[0]));
    }
    buf_release(&line);
}
