/* caller.c - see caller.h. */
#include "tests/unit/node/machine/calls/caller.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

static void add(struct buf *b, const char *text)
{
    buf_append(b, text, strlen(text));
}

static enum status nothing(void *arg, struct slice key, uint32_t want,
                           struct slice *record, size_t *size)
{
    (void)arg, (void)key, (void)want;
    *record = slice_str("");
    *size = 0;
    return STATUS_NOT_FOUND;
}

static void note(void *arg, struct slice key, enum key_event key_event)
{
    static const char *const names[] = {
#define X(name, number, text, family) [number] = (text),
        KEY_EVENT_TABLE(X)
#undef X
    };
    struct caller *c = arg;

    add(&c->key_events, names[key_event]);
    add(&c->key_events, ":");
    buf_append(&c->key_events, key.data, key.size);
    add(&c->key_events, " ");
}

int caller_setup(void **state)
{
    struct caller *c = xcalloc(1, sizeof *c);

    c->clock_ms = 1000000;
    c->scratch = scratch_host_new(&(struct scratch_host_setup){
        .read = nothing, .key_event = note, .arg = c, .bytes_max = 2UL << 30,
        .pages_max = 8192});
    *state = c;
    return 0;
}

int caller_teardown(void **state)
{
    struct caller *c = *state;

    scratch_host_free(c->scratch);
    buf_release(&c->answer);
    buf_release(&c->text);
    buf_release(&c->key_events);
    free(c);
    return 0;
}

/* Appends the item as text. Returns true if nested items follow. */
static bool item_text(const struct answer_item *item, struct buf *out)
{
    static const char *const begins[ANSWER_LAST + 1] = {
        "null", "noarray", "", "", "'", "+", "-", "[", "set[", "map[",
        "pairs[", "#", "(", "=", "keyed[", ","};
    char text[ANSWER_DOUBLE_SIZE + 1] = "";

    add(out, begins[item->kind]);
    if (item->kind == ANSWER_INTEGER || item->kind == ANSWER_BOOLEAN)
        snprintf(text, sizeof text, "%lld", (long long)item->integer);
    if (item->kind == ANSWER_DOUBLE)
        text[answer_double_text(item->number, text)] = 'd';
    add(out, text);
    buf_append(out, item->bytes.data, item->bytes.size);
    add(out, item->kind == ANSWER_BYTES ? "'" : "");
    return strchr(begins[item->kind], '[');
}

void caller_text(struct slice answer, struct buf *out)
{
    uint32_t left[ANSWER_DEPTH_MAX + 2] = {1};
    struct reader r = reader_of(answer);
    struct answer_item item;
    unsigned depth = 0;

    if (!answer_is_whole(answer)) {
        add(out, "no whole answer");
        return;
    }
    while (answer_read(&r, &item) == STATUS_OK) {
        left[depth]--;
        if (item_text(&item, out)) {
            left[++depth] = item.n;
            if (item.n)
                continue;
        }
        for (; depth && !left[depth]; depth--)
            add(out, "]");
        add(out, depth ? " " : "");
    }
}

static void run(struct caller *c, const struct buf *words)
{
    struct call_words w = {.words = (const void *)words->data,
                           .n = (uint32_t)(words->size / sizeof *w.words)};
    enum status st;

    assert(w.n);
    w.kind = call_kind_named(w.words[0]);
    assert(w.kind && call_arity_fits(w.kind, w.n));
    st = scratch_host_run(c->scratch, &w, c->chance++, c->clock_ms, &c->answer);
    if (st == STATUS_OK || st == STATUS_NOT_MET) {
        caller_text(buf_slice(&c->answer), &c->text);
    } else {
        add(&c->text, "!");
        add(&c->text, status_name(st));
    }
}

const char *caller_says(struct caller *c, const char *format, ...)
{
    struct buf words = {0};
    char *line, *rest;
    va_list list;

    va_start(list, format);
    if (vasprintf(&line, format, list) < 0)
        abort();
    va_end(list);
    for (char *at = strtok_r(line, " ", &rest); at;
         at = strtok_r(NULL, " ", &rest)) {
        struct slice word = slice_str(strcmp(at, "\"\"") ? at : "");
        buf_append(&words, &word, sizeof word);
    }
    buf_clear(&c->answer);
    buf_clear(&c->text);
    buf_clear(&c->key_events);
    run(c, &words);
    buf_release(&words);
    free(line);
    buf_u8(&c->text, 0);
    return (const char *)c->text.data;
}

const char *caller_key_events(struct caller *c)
{
    *buf_reserve(&c->key_events, 1) = 0;
    return (const char *)c->key_events.data;
}
