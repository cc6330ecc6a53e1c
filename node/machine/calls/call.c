/* call.c - helpers shared by the command functions; see call.h. */
#include "node/machine/calls/call.h"
#include "proto/call/call_names.h"

#include <ctype.h>
#include <errno.h>
#include <float.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/machine/calls/args.h"
#include "node/machine/calls/size_error.h"

void call_stop(struct call *c, enum status why)
{
    if (c->stop == STATUS_OK)
        c->stop = why;
}

static bool reply_is_too_large(const struct call *c)
{
    size_t size = c->out->size - c->begins;

    return size > CALL_ANSWER_MAX && size > c->host->answer_max &&
           size > CALL_ANSWER_MAX + value_limit_room(c->host->limit.peak_steps);
}

bool call_over(struct call *c)
{
    pause_point(2);
    if (reply_is_too_large(c))
        call_stop(c, STATUS_TOO_LARGE);
    return c->stop != STATUS_OK || c->failed;
}

bool call_aborted(struct call *c)
{
    return call_over(c) && (c->failed || c->stop != STATUS_INCOMPLETE ||
                            reply_is_too_large(c));
}

void call_answer_bytes(struct buf *out, struct slice bytes)
{
    answer_begin(out, ANSWER_BYTES, (uint32_t)bytes.size);
    pause_append(out, bytes);
}

size_t call_scans(struct call *c, size_t size)
{
    size_t left = c->host->scans ? c->host->scans(c, size) : CALL_SCAN_MAX;

    if (!left)
        call_stop(c, STATUS_TOO_LARGE);
    return left;
}

/* ---- errors ---- */

void call_error(struct call *c, const char *format, ...)
{
    char text[512];
    va_list list;

    if (c->failed)
        return;
    va_start(list, format);
    vsnprintf(text, sizeof text, format, list);
    va_end(list);
    for (char *at = text; *at; at++)
        if (*at == '\r' || *at == '\n')
            *at = ' ';
    c->failed = true;
    c->out->size = c->begins;
    answer_text(c->out, ANSWER_ERROR, slice_str(text));
}

void call_syntax_error(struct call *c)
{
    call_error(c, "ERR syntax error");
}

void call_wrong_type(struct call *c)
{
    call_error(c, "WRONGTYPE Operation against a key holding the wrong kind of "
                  "value");
}

void call_arity_error(struct call *c)
{
    call_error(c, "ERR wrong number of arguments for '%s' command",
               c->kind->name);
}

/* ---- numbers ---- */

bool call_integer(struct call *c, uint32_t i, const char *error, int64_t *out)
{
    pause_point(1);
    if (call_word_integer(c->words[i], out))
        return true;
    call_error(c, "%s",
               error ? error : "ERR value is not an integer or out of range");
    return false;
}

bool call_integer_in(struct call *c, uint32_t i, int64_t least, int64_t most,
                     const char *error, int64_t *out)
{
    if (!call_integer(c, i, error, out))
        return false;
    if (*out >= least && *out <= most)
        return true;
    if (error)
        call_error(c, "%s", error);
    else
        call_error(c, "ERR value is out of range, value must between %lld and "
                      "%lld", (long long)least, (long long)most);
    return false;
}

/* Fast path for up to 15 digits with an optional minus and point. The digits
 * and the power of ten are exact doubles, so one division rounds like
 * strtod(). */
static bool is_short_decimal(struct slice text, double *out)
{
    enum { EXACT_DIGITS = 15 };
    bool minus = text.size && text.data[0] == '-', point = false;
    int64_t whole = 0, power = 1;
    unsigned digits = 0;

    for (size_t i = minus; i < text.size; i++) {
        unsigned digit = text.data[i] - (unsigned)'0';
        if (digit < 10 && ++digits <= EXACT_DIGITS) {
            whole = whole * 10 + digit;
            power *= point ? 10 : 1;
        } else if (text.data[i] == '.' && !point && FLT_EVAL_METHOD == 0) {
            point = true;
        } else {
            return false;
        }
    }
    *out = (double)whole / (double)(minus ? -power : power);
    return digits;
}

bool call_text_double(struct slice text, double *out)
{
    enum { TEXT_MAX = 5 * 1024 };
    char copy[TEXT_MAX + 1], *end;

    pause_point(1 + text.size / 4);
    if (is_short_decimal(text, out))
        return true;
    if (!text.size || text.size > TEXT_MAX || isspace(text.data[0]))
        return false;
    memcpy(copy, text.data, text.size);
    copy[text.size] = '\0';
    errno = 0;
    *out = strtod(copy, &end);
    return end == copy + text.size && !isnan(*out) &&
           !(errno == ERANGE && (isinf(*out) || *out == 0));
}

bool call_double(struct call *c, uint32_t i, const char *error, double *out)
{
    if (call_text_double(c->words[i], out))
        return true;
    call_error(c, "%s", error ? error : "ERR value is not a valid float");
    return false;
}

bool call_timeout(struct call *c, uint32_t i)
{
    double seconds;

    if (!call_double(c, i, "ERR timeout is not a float or out of range",
                     &seconds))
        return false;
    if (seconds < 0)
        call_error(c, "ERR timeout is negative");
    else if (seconds * 1000 >= (double)INT64_MAX - (double)c->clock_ms)
        call_error(c, "ERR timeout is out of range");
    return !c->failed;
}

bool call_parse_multi_pop(struct call *c, const char *first, const char *last,
                          struct multi_pop *out)
{
    uint32_t i = (uint32_t)c->kind->counted;
    int64_t keys, count = 1;

    if (!call_integer_in(c, i++, 1, INT64_MAX,
                         "ERR numkeys should be greater than 0", &keys))
        return false;
    i += (uint32_t)MIN_OF(keys, (int64_t)c->n);
    if (!call_is(c, i, first) && !call_is(c, i, last))
        call_syntax_error(c);
    if (i + 2 < c->n && call_is(c, i + 1, "COUNT"))
        call_integer_in(c, i + 2, 1, INT64_MAX,
                        "ERR count should be greater than 0", &count);
    if (c->n != i + 1 && (c->n != i + 3 || !call_is(c, i + 1, "COUNT")))
        call_syntax_error(c);
    *out = (struct multi_pop){(uint32_t)keys, call_is(c, i, last),
                              (uint64_t)count};
    return !c->failed &&
           (!(c->kind->traits & CALL_BLOCKS) || call_timeout(c, 1));
}

/* ---- memory ---- */

void *call_alloc(struct call *c, size_t size)
{
    void *at = arena_alloc(&c->memory, size);

    if (!at)
        call_stop(c, STATUS_TOO_LARGE);
    return at;
}

void *call_fill(void *at, uint8_t byte, size_t size)
{
    for (size_t done = 0, n; done < size; done += n) {
        n = MIN_OF(size - done, (size_t)CALL_PAUSE_BYTES);
        memset((uint8_t *)at + done, byte, n);
        call_pause_bytes(n);
    }
    return at;
}

struct slice call_keep(struct call *c, struct slice bytes)
{
    void *at = bytes.size ? call_alloc(c, bytes.size) : NULL;

    call_pause_bytes(bytes.size);
    if (at)
        pause_copy(at, bytes.data, bytes.size);
    return at ? slice_of(at, bytes.size) : slice_str("");
}

/* ---- the host ---- */

bool call_read_record(struct call *c, struct slice key, uint32_t want,
                      struct held *out)
{
    enum status st = STATUS_OK;

    *out = (struct held){0};
    /* Treat an empty or overlong key, which SORT can generate, as absent. */
    if (key.size && key.size <= KEY_BYTES_MAX)
        st = c->host->read(c, key, want, out);
    if (st != STATUS_OK) {
        call_stop(c, st);
        *out = (struct held){0};
    }
    return out->present;
}

void call_write(struct call *c, struct slice key, const struct held *h)
{
    if (!call_over(c))
        call_stop(c, c->host->write(c, key, h));
}

void call_remove(struct call *c, struct slice key)
{
    if (!call_over(c) && name_is_key(key))
        call_stop(c, c->host->remove(c, key));
}

void call_expire(struct call *c, struct slice key, uint64_t deadline)
{
    if (!call_over(c))
        call_stop(c, c->host->expire(c, key, deadline));
}

void call_rename(struct call *c, struct slice from, struct slice to)
{
    if (!call_over(c))
        call_stop(c, c->host->rename(c, from, to));
}

void call_key_event(struct call *c, struct slice key, enum key_event key_event)
{
    if (c->host->key_event && !call_over(c))
        c->host->key_event(c, key, key_event);
}

/* ---- paged strings ---- */

/* A cached copy of a string, joined from its pages. SORT may read the same
 * strings for each element, so a call keeps them in a trie keyed by tree ID.
 * Calls that edit pages do not use the cache. */
struct assembled {
    struct assembled *children[2];
    uint64_t tree;
    size_t size;
    uint8_t bytes[];
};

bool call_is_paged(struct call *c, const struct held *record,
                   struct paged_string *out)
{
    enum status st;

    if (record->type != LAYOUT_TYPE_PAGED)
        return false;
    st = paged_string_parse(record->body, out);
    call_stop(c, st);
    return st == STATUS_OK;
}

static enum status read_page(void *arg, uint64_t tree, uint32_t page,
                             struct slice *out)
{
    struct call *c = arg;

    return c->host->page(c, tree, page, out);
}

static enum status count_assembled(struct call *c, size_t size)
{
    return c->host->assembles ? c->host->assembles(c, size) : STATUS_OK;
}

bool call_assemble(struct call *c, const struct paged_string *s, size_t at,
                   size_t size, uint8_t *out)
{
    enum status st = count_assembled(c, size);

    if (st == STATUS_OK)
        st = paged_string_read(s, at, size, out, read_page, c);
    call_stop(c, st);
    return c->stop == STATUS_OK;
}

/* Returns the string's first `size` bytes, or NULL if the command has
 * failed. */
static const uint8_t *prefix_of(struct call *c, const struct paged_string *s,
                                size_t size)
{
    struct assembled **link = &c->assembled;

    for (uint64_t bits = s->tree;
         *link && ((*link)->tree != s->tree || (*link)->size < size); bits /= 2)
        link = &(*link)->children[bits % 2];
    if (*link) {
        call_stop(c, count_assembled(c, size));
    } else if (!call_aborted(c) &&
               (*link = call_alloc(c, sizeof **link + size))) {
        **link = (struct assembled){.tree = s->tree, .size = size};
        call_assemble(c, s, 0, size, (*link)->bytes);
    }
    return *link && !call_over(c) ? (*link)->bytes : NULL;
}

bool call_read(struct call *c, struct slice key, uint32_t want,
               struct held *out)
{
    const uint8_t *bytes = NULL;
    struct paged_string s;

    if (!call_read_record(c, key, want, out) || out->type != LAYOUT_TYPE_PAGED)
        return out->present;
    if (call_is_paged(c, out, &s)) {
        want = MIN_OF(want, s.size);
        if (want <= value_limit_peak(c->host->limit))
            bytes = want ? prefix_of(c, &s, want) : out->body.data;
        else
            size_error(c, ARGS_TOO_LONG_TO_READ);
    }
    *out = !bytes ? (struct held){0}
                  : (struct held){.present = true, .version = out->version,
                                  .deadline = out->deadline, .size = s.size,
                                  .body = slice_of(bytes, want)};
    return out->present;
}
