/* resp.c - reading commands; see resp.h. Writing is in resp_reply.c. */
#include "rpc/text/resp.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/call/calls.h"

enum { ARGS_KEPT = 1024, WORDS_KEPT = 4096 };

/* Where the parser stands; always at the first byte of the thing named. */
enum state {
    AT_START,  /* of a command */
    AT_COUNT,  /* "*<n>\r\n" */
    AT_LENGTH, /* "$<n>\r\n" */
    AT_BULK,   /* `bulk` bytes and "\r\n" */
    AT_WORDS,  /* a line of words */
    IN_LENGTH, /* these of a command that is refused: "$<n>\r\n", ... */
    IN_BULK,   /* `bulk` bytes more, */
    IN_END,    /* "\r\n" */
    AT_FAILED,
};

static void forget(struct resp_parser *p)
{
    p->at = 0;
    p->scanned = 0;
    p->n_args = 0;
    p->wanted = 0;
    p->state = AT_START;
}

void resp_parser_release(struct resp_parser *p)
{
    free(p->args);
    buf_release(&p->words);
    *p = (struct resp_parser){0};
}

/* A rare large command must not hold its memory for ever. */
static void trim(struct resp_parser *p)
{
    if (p->cap > ARGS_KEPT) {
        free(p->args);
        p->args = NULL;
        p->cap = 0;
    }
    if (p->words.cap > WORDS_KEPT)
        buf_release(&p->words);
}

static enum resp_result fail(struct resp_parser *p, const char *what)
{
    snprintf(p->error, sizeof p->error, "Protocol error: %s", what);
    p->state = AT_FAILED;
    return RESP_ERROR;
}

/* Over a limit: from now on step over it. */
__attribute__((format(printf, 3, 4))) static enum resp_result
refuse(struct resp_parser *p, enum state state, const char *format, ...)
{
    va_list ap;

    va_start(ap, format);
    vsnprintf(p->error, sizeof p->error, format, ap);
    va_end(ap);
    p->state = (uint8_t)state;
    p->n_args = 0;
    p->at = p->scanned = 0;
    trim(p);
    return RESP_SKIPPED;
}

void resp_refused_told(struct resp_parser *p)
{
    assert(p->state == IN_END);
    forget(p);
}

static inline void add_arg(struct resp_parser *p, size_t at, size_t size)
{
    if (p->n_args == p->cap) {
        p->cap = p->cap ? p->cap * 2 : 8;
        p->args = xrealloc(p->args, p->cap * sizeof *p->args);
    }
    p->args[p->n_args++] = (struct resp_arg){(uint32_t)at, (uint32_t)size};
}

bool resp_to_integer(struct slice s, int64_t *out)
{
    bool minus = s.size && s.data[0] == '-';
    size_t i = minus;
    uint64_t v = 0, max = (uint64_t)INT64_MAX + minus;

    if (s.size == i || s.size - i > 19)
        return false;
    if (s.data[i] == '0' && s.size > 1)
        return false; /* "01" and "-0" are other texts of the same number */
    for (; i < s.size; i++) {
        unsigned digit = (unsigned)s.data[i] - '0';
        if (digit > 9)
            return false;
        v = v * 10 + digit; /* 19 digits fit 64 bits */
    }
    if (v > max)
        return false;
    *out = minus ? (int64_t)(0 - v) : (int64_t)v;
    return true;
}

/* The line at `p->at`, without its end; RESP_COMMAND when it is whole, then
 * `*next` is behind it. A line ends with "\r\n", or "\n" alone if `bare`. */
static enum resp_result take_line(struct resp_parser *p, struct slice bytes,
                                  bool bare, const char *too_long,
                                  struct slice *line, size_t *next)
{
    const uint8_t *start = bytes.data + p->at;
    const uint8_t *from = bytes.data + MAX_OF(p->at, p->scanned);
    size_t left = (size_t)(bytes.data + bytes.size - from);
    const uint8_t *end = left ? memchr(from, '\n', left) : NULL;
    size_t size;

    if (!end) {
        p->scanned = (uint32_t)bytes.size;
        if (bytes.size - p->at > RESP_LINE_MAX)
            return fail(p, too_long);
        return RESP_INCOMPLETE;
    }
    size = (size_t)(end - start);
    *next = (size_t)(end - bytes.data) + 1;
    if (size > RESP_LINE_MAX)
        return fail(p, too_long);
    if (size && start[size - 1] == '\r')
        size--;
    else if (!bare)
        return fail(p, "a line must end with CR LF");
    *line = slice_of(start, size);
    return RESP_COMMAND;
}

/* ---- inline commands ---- */

static bool is_blank(uint8_t c)
{
    return c == ' ' || (c >= '\t' && c <= '\r') || c == '\0';
}

static int hex(uint8_t c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    c |= 0x20;
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* Behind a backslash inside double quotes, at most three bytes are one. Gives
 * the byte and moves `*i` to its last one. */
static uint8_t unescape(struct slice line, size_t *i)
{
    static const char from[] = "nrtba", to[] = "\n\r\t\b\a";
    const uint8_t *s = line.data + *i;
    const char *found;

    if (s[0] == 'x' && line.size - *i >= 3 && hex(s[1]) >= 0 &&
        hex(s[2]) >= 0) {
        *i += 2;
        return (uint8_t)(hex(s[1]) << 4 | hex(s[2]));
    }
    found = s[0] ? strchr(from, s[0]) : NULL;
    return found ? (uint8_t)to[found - from] : s[0];
}

/* One word from `i` on, appended to `words`; gives where it ends, or 0 when its
 * quotes do not. */
static size_t take_word(struct buf *words, struct slice line, size_t i)
{
    uint8_t quote = 0;

    for (; i < line.size; i++) {
        uint8_t c = line.data[i];
        if (!quote && is_blank(c))
            break;
        if (!quote && (c == '"' || c == '\'')) {
            quote = c;
            continue;
        }
        if (quote && c == quote) {
            /* Nothing but a blank may follow the closing quote. */
            if (i + 1 < line.size && !is_blank(line.data[i + 1]))
                return 0;
            return i + 1;
        }
        if (c == '\\' && i + 1 < line.size) {
            if (quote == '"') {
                i++;
                c = unescape(line, &i);
            } else if (quote && line.data[i + 1] == '\'') {
                c = line.data[++i];
            }
        }
        buf_u8(words, c);
    }
    return quote ? 0 : i;
}

static enum resp_result parse_words(struct resp_parser *p, struct slice bytes,
                                    size_t *size)
{
    struct slice line;
    size_t i = 0;
    enum resp_result r = take_line(p, bytes, true, "too big inline request",
                                   &line, size);

    if (r != RESP_COMMAND)
        return r;
    buf_clear(&p->words);
    for (;;) {
        size_t at = p->words.size;
        while (i < line.size && is_blank(line.data[i]))
            i++;
        if (i == line.size)
            break;
        i = take_word(&p->words, line, i);
        if (!i)
            return fail(p, "unbalanced quotes in request");
        add_arg(p, at, p->words.size - at);
    }
    p->base = p->words.data;
    return RESP_COMMAND;
}

/* ---- arrays of bulk strings ---- */

/* A shortcut for the usual line at `*at`: a type byte, a number from 1 to 999,
 * and CR LF. Steps over it, or returns false and changes nothing. */
static inline bool take_small(struct slice bytes, uint32_t *at, uint32_t *n)
{
    const uint8_t *s = bytes.data + *at;
    uint32_t i = 1, value = 0;

    if (bytes.size - *at < sizeof "$999\r\n" - 1)
        return false;
    for (; i <= 3 && s[i] >= '0' && s[i] <= '9'; i++)
        value = value * 10 + (uint32_t)(s[i] - '0');
    if (!value || s[1] == '0' || s[i] != '\r' || s[i + 1] != '\n')
        return false;
    *n = value;
    *at += i + 2;
    return true;
}

/* A shortcut for the leading arguments that are small and have arrived. */
static void take_small_bulks(struct resp_parser *p, struct slice bytes)
{
    uint32_t at = p->at, size;

    while (p->wanted && take_small(bytes, &at, &size) &&
           bytes.data[p->at] == '$' && bytes.size - at >= size + 2 &&
           !memcmp(bytes.data + at + size, "\r\n", 2)) {
        add_arg(p, at, size);
        p->at = at += size + 2;
        p->wanted--;
    }
}

static enum resp_result parse_count(struct resp_parser *p, struct slice bytes,
                                    size_t *size)
{
    struct slice line;
    size_t next;
    int64_t n;
    enum resp_result r;

    if (take_small(bytes, &p->at, &p->wanted)) {
        take_small_bulks(p, bytes);
        p->state = AT_LENGTH;
        return RESP_COMMAND;
    }
    r = take_line(p, bytes, false, "too big mbulk count string", &line, &next);
    if (r != RESP_COMMAND)
        return r;
    line = slice_of(line.data + 1, line.size - 1);
    if (!resp_to_integer(line, &n) || n > INT32_MAX)
        return fail(p, "invalid multibulk length");
    p->wanted = n > 0 ? (uint32_t)n : 0;
    if (n > RESP_ARGS_MAX) {
        *size = next;
        p->refused_payload = false;
        return refuse(p, IN_LENGTH, "a command of %u arguments exceeds the "
                                    "limit of %u", p->wanted, RESP_ARGS_MAX);
    }
    p->at = (uint32_t)next;
    p->state = AT_LENGTH;
    return RESP_COMMAND;
}

/* "$<n>\r\n"; `*next` is behind it. */
static enum resp_result take_length(struct resp_parser *p, struct slice bytes,
                                    uint32_t *n, size_t *next)
{
    struct slice line;
    char what[40];
    int64_t size;
    enum resp_result r;
    uint8_t c = bytes.data[p->at];

    if (c != '$') {
        snprintf(what, sizeof what, "expected '$', got '%c'",
                 c >= ' ' && c < 0x7f ? c : '?');
        return fail(p, what);
    }
    r = take_line(p, bytes, false, "too big bulk count string", &line, next);
    if (r != RESP_COMMAND)
        return r;
    line = slice_of(line.data + 1, line.size - 1);
    if (!resp_to_integer(line, &size) || size < 0 || size > RESP_SKIP_MAX)
        return fail(p, "invalid bulk length");
    *n = (uint32_t)size;
    return RESP_COMMAND;
}

/* RESTORE or RESTORE-ASKING, with its key and TTL. */
static bool is_restore(const struct resp_parser *p, struct slice bytes)
{
    enum { SIZE = sizeof "restore" - 1 };

    return p->n_args == 3 && p->args[0].size >= SIZE &&
           call_word_is(slice_of(bytes.data + p->args[0].at, SIZE), "restore");
}

static enum resp_result parse_length(struct resp_parser *p,
                                     struct slice bytes, size_t *size)
{
    enum { PAYLOAD_FRAMING = 4096 };
    uint32_t most = RESP_BULK_MAX + p->raised;
    size_t next;
    enum resp_result r;

    if (p->at < RESP_COMMAND_MAX / 2 && bytes.data[p->at] == '$' &&
        take_small(bytes, &p->at, &p->bulk)) { /* far below the limits */
        p->state = AT_BULK;
        return RESP_COMMAND;
    }
    r = take_length(p, bytes, &p->bulk, &next);
    if (r != RESP_COMMAND)
        return r;
    *size = next;
    /* A payload is a little longer than the value in it. */
    if (p->raised && p->bulk > most && is_restore(p, bytes))
        most += PAYLOAD_FRAMING;
    p->refused_payload = p->bulk > most && is_restore(p, bytes);
    if (p->bulk > most)
        return refuse(p, IN_BULK, "an argument of %u bytes exceeds the limit "
                                  "of %u: see `coatcheck value-limit`",
                      p->bulk, most);
    if (next + p->bulk > RESP_COMMAND_MAX + p->raised)
        return refuse(p, IN_BULK, "a command of more than %u bytes",
                      RESP_COMMAND_MAX + p->raised);
    p->at = (uint32_t)next;
    p->state = AT_BULK;
    return RESP_COMMAND;
}

static enum resp_result parse_bulk(struct resp_parser *p, struct slice bytes,
                                   size_t *size)
{
    size_t end = (size_t)p->at + p->bulk;

    if (bytes.size < end + 2) {
        *size = end + 2;
        return RESP_INCOMPLETE;
    }
    if (bytes.data[end] != '\r' || bytes.data[end + 1] != '\n')
        return fail(p, "a bulk string must end with CR LF");
    add_arg(p, p->at, p->bulk);
    p->at = (uint32_t)end + 2;
    p->wanted--;
    p->state = AT_LENGTH;
    return RESP_COMMAND;
}

/* ---- what is refused ---- */

/* The next thing of it at `p->at`. RESP_REFUSED: only its end is left. */
static enum resp_result step_over(struct resp_parser *p, struct slice bytes)
{
    const uint8_t *at = bytes.data + p->at;
    size_t left = bytes.size - p->at, next;
    enum resp_result r;

    if (p->state == IN_LENGTH) {
        r = left ? take_length(p, bytes, &p->bulk, &next) : RESP_INCOMPLETE;
        if (r != RESP_COMMAND)
            return r;
        p->at = (uint32_t)next;
        p->state = IN_BULK;
    } else if (p->state == IN_BULK) {
        next = MIN_OF(left, (size_t)p->bulk);
        p->at += (uint32_t)next;
        p->bulk -= (uint32_t)next;
        if (p->bulk)
            return RESP_INCOMPLETE;
        p->state = IN_END;
    } else {
        if (left < 2)
            return RESP_INCOMPLETE;
        if (at[0] != '\r' || at[1] != '\n')
            return fail(p, "a bulk string must end with CR LF");
        if (p->wanted == 1)
            return RESP_REFUSED;
        p->at += 2;
        p->wanted--;
        p->state = IN_LENGTH;
    }
    return RESP_COMMAND;
}

static enum resp_result parse_refused(struct resp_parser *p,
                                      struct slice bytes, size_t *size)
{
    enum resp_result r;

    do
        r = step_over(p, bytes);
    while (r == RESP_COMMAND);
    if (r == RESP_ERROR)
        return r;
    *size = bytes.size + 1;
    if (p->at) { /* what was stepped over goes first */
        *size = p->at;
        p->at = p->scanned = 0;
        return RESP_SKIPPED;
    }
    if (r == RESP_REFUSED)
        *size = 2;
    return r;
}

static enum resp_result step(struct resp_parser *p, struct slice bytes,
                             size_t *size)
{
    switch ((enum state)p->state) {
    case AT_START:
        p->state = bytes.data[0] == '*' ? AT_COUNT : AT_WORDS;
        return RESP_COMMAND;
    case AT_COUNT:
        return parse_count(p, bytes, size);
    case AT_LENGTH:
        return parse_length(p, bytes, size);
    case AT_BULK:
        return parse_bulk(p, bytes, size);
    case AT_WORDS:
    case IN_LENGTH:
    case IN_BULK:
    case IN_END:
    case AT_FAILED:
        break;
    }
    abort();
}

enum resp_result resp_parse(struct resp_parser *p, struct slice bytes,
                            size_t *size)
{
    enum resp_result r;

    if (p->base) { /* the last call gave a command */
        p->base = NULL;
        forget(p);
        trim(p);
    }
    if (p->state == AT_FAILED)
        return RESP_ERROR;
    if (p->state >= IN_LENGTH)
        return parse_refused(p, bytes, size);
    for (;;) {
        *size = bytes.size + 1;
        if (bytes.size <= p->at && p->state != AT_BULK &&
            !(p->state == AT_LENGTH && !p->wanted))
            return RESP_INCOMPLETE;
        if (p->state == AT_WORDS) {
            r = parse_words(p, bytes, size);
            if (r == RESP_COMMAND && !p->base)
                p->base = bytes.data; /* no words at all */
            return r;
        }
        if (p->state == AT_LENGTH && !p->wanted) {
            *size = p->at;
            p->base = bytes.data;
            return RESP_COMMAND;
        }
        r = step(p, bytes, size);
        if (r != RESP_COMMAND)
            return r;
    }
}
