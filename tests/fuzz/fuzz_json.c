/* fuzz_json.c - fuzzes the parsers of JSON and of paths, and the JSON commands.
 *
 * The input's lines are a document, a path, a value and two indexes. Every
 * command runs on the document, which must stay valid and compact. An invalid
 * document is stored as it is, like text that was damaged before it got its
 * checksum. */
#include <assert.h>
#include <stdlib.h>

#include "node/machine/calls/functions.h"
#include "node/machine/types/json/json_value.h"
#include "proto/json/doc_parse.h"
#include "tests/unit/node/machine/calls/mock_host.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { DOCUMENT, PATH, VALUE, START, END, LINES };

struct trial {
    struct slice lines[LINES];
    unsigned number;
    bool valid;
};

/* Returns the compact form in an allocation of its own, or nothing. */
static struct slice compact(struct slice text)
{
    uint8_t *room = xmalloc(MAX_OF(text.size, (size_t)1));
    struct doc_parsed p = doc_parse(&(struct doc_budget){1 << 30}, text, room);

    assert(p.at <= text.size);
    return slice_of(room, p.error ? 0 : p.value.size);
}

static void store(struct call *c, void *arg)
{
    const struct trial *t = arg;

    json_value_write(c, &(struct json_value){slice_str("k")},
                     t->lines[DOCUMENT], KEY_EVENT_NONE);
}

static void check(struct call *c, void *arg UNUSED)
{
    const struct doc_style style = {slice_str(""), slice_str("\n"),
                                    slice_str(" ")};
    struct buf formatted = {0};
    struct json_value v;
    struct slice again;

    if (!json_value_open(c, slice_str("k"), &v) || !v.exists)
        return;
    if (!json_value_read(c, &v) ||
        !doc_format(&(struct doc_budget){1 << 30}, v.text, &style, SIZE_MAX,
                    &formatted))
        abort();
    again = compact(buf_slice(&formatted));
    assert(slice_equal(again, v.text));
    free((void *)again.data);
    buf_release(&formatted);
}

/* A small budget keeps inputs fast, and is exhausted more often. */
static size_t scans(struct call *c UNUSED, size_t size UNUSED)
{
    return 100000;
}

static void run(struct call *c, void *arg)
{
    const struct trial *t = arg;
    const struct slice *l = t->lines;
    struct slice words[] = {{0},      slice_str("k"), l[PATH],
                            l[VALUE], l[START],       l[END]};
    const struct call_host *mock = c->host;
    struct call_host host = *mock;

    host.scans = scans;
    c->host = &host;
    c->kind = call_kind(t->number);
    c->words = words;
    c->n = (uint32_t)MAX_OF(abs(c->kind->arity), 3);
    if (t->number == CALL_JSON_ARRINSERT || t->number == CALL_JSON_ARRTRIM ||
        t->number == CALL_JSON_ARRPOP) {
        words[3] = l[START];
        words[4] = l[t->number == CALL_JSON_ARRTRIM ? END : VALUE];
    }
    c->n += t->number == CALL_JSON_ARRPOP || t->number == CALL_JSON_STRAPPEND;
    c->n += t->number == CALL_JSON_ARRINDEX ? 2 : 0;
    call_function_of(t->number)(c);
    assert(call_over(c) || answer_is_whole(buf_slice(c->out)));
    c->host = mock;
    c->words = NULL;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct mock_host *s = mock_new();
    struct slice document;
    struct trial t = {0};

    for (size_t i = 0, at = 0; i < LINES; i++, at += at < size) {
        size_t start = at;

        while (at < size && data[at] != '\n')
            at++;
        t.lines[i] = size ? slice_of(data + start, at - start) : slice_str("");
    }
    document = compact(t.lines[DOCUMENT]);
    t.valid = document.size;
    if (t.valid)
        t.lines[DOCUMENT] = document;
    for (t.number = CALL_JSON_SET; t.number <= CALL_JSON_RESP; t.number++) {
        (void)mock_do(s, store, &t);
        if (mock_do(s, run, &t) == STATUS_OK && t.valid &&
            call_kind(t.number)->traits & CALL_WRITES)
            (void)mock_do(s, check, NULL);
    }
    mock_check(s);
    mock_free(s);
    free((void *)document.data);
    return 0;
}
