/* commands.c - see commands.h. The grammar is RFC 8259's. */
#include "node/front/http/redis/commands.h"

#include "node/front/http/json_text.h"
#include "rpc/text/resp.h"

struct parser {
    struct slice json;
    size_t at;
    struct buf *out;
    uint32_t commands, arguments;
    const char *error;
};

static bool fail(struct parser *p, const char *why)
{
    if (!p->error)
        p->error = why;
    return false;
}

/* 0 at the end. */
static uint8_t peek(const struct parser *p)
{
    return p->at < p->json.size ? p->json.data[p->at] : 0;
}

static bool take(struct parser *p, const char *text)
{
    size_t n = strlen(text);

    if (p->json.size - p->at < n || memcmp(p->json.data + p->at, text, n) != 0)
        return false;
    p->at += n;
    return true;
}

static void skip_space(struct parser *p)
{
    while (peek(p) == ' ' || peek(p) == '\n' || peek(p) == '\r' ||
           peek(p) == '\t')
        p->at++;
}

static bool token(struct parser *p, const char *text)
{
    skip_space(p);
    return take(p, text);
}

/* ---- strings ---- */

/* "\uXXXX" */
static bool code_unit(struct parser *p, uint32_t *out)
{
    *out = 0;
    if (!take(p, "\\u"))
        return false;
    for (unsigned i = 0; i < 4; i++, p->at++) {
        uint32_t digit = (uint32_t)peek(p) - '0';
        uint32_t letter = (peek(p) | 0x20u) - 'a';
        if (digit > 9 && letter > 5)
            return false;
        *out = *out << 4 | (digit <= 9 ? digit : letter + 10);
    }
    return true;
}

static void put_utf8(struct buf *out, uint32_t c)
{
    static const uint8_t lead[] = {0, 0xc0, 0xe0, 0xf0};
    unsigned more = c < 0x80 ? 0 : c < 0x800 ? 1 : c < 0x10000 ? 2 : 3;

    buf_u8(out, (uint8_t)(lead[more] | c >> 6 * more));
    while (more--)
        buf_u8(out, (uint8_t)(0x80 | (c >> 6 * more & 0x3f)));
}

/* An unpaired surrogate becomes U+FFFD, as in JavaScript's Redis clients. */
static bool unicode_escape(struct parser *p, struct buf *out)
{
    uint32_t c, low;
    size_t next;

    if (!code_unit(p, &c))
        return fail(p, "invalid escape in a string");
    next = p->at;
    if ((c & 0xfc00) == 0xd800 && code_unit(p, &low) &&
        (low & 0xfc00) == 0xdc00) {
        put_utf8(out, 0x10000 + ((c & 0x3ff) << 10 | (low & 0x3ff)));
        return true;
    }
    p->at = next;
    put_utf8(out, (c & 0xf800) == 0xd800 ? 0xfffd : c);
    return true;
}

static bool escape(struct parser *p, struct buf *out)
{
    static const char letters[] = "\"\\/bfnrt", bytes[] = "\"\\/\b\f\n\r\t";
    const char *at = p->at + 1 < p->json.size
                         ? strchr(letters, p->json.data[p->at + 1])
                         : NULL;

    if (!at || !*at)
        return unicode_escape(p, out);
    buf_u8(out, (uint8_t)bytes[at - letters]);
    p->at += 2;
    return true;
}

/* After the opening quote. */
static bool string(struct parser *p, struct buf *out)
{
    for (;;) {
        size_t start = p->at;
        struct slice plain;
        while (peek(p) >= ' ' && peek(p) != '"' && peek(p) != '\\')
            p->at++;
        plain = slice_of(p->json.data + start, p->at - start);
        if (!json_text_is_utf8(plain))
            return fail(p, "a string is not UTF-8: use {\"base64\":\"...\"}");
        buf_append(out, plain.data, plain.size);
        if (take(p, "\""))
            return true;
        if (peek(p) != '\\')
            return fail(p, "a string has a control character or does not end");
        if (!escape(p, out))
            return false;
    }
}

/* After the opening brace. */
static bool binary(struct parser *p)
{
    struct buf text = {0};
    bool ok = token(p, "\"base64\"") && token(p, ":") && token(p, "\"") &&
              string(p, &text) && token(p, "}") &&
              (json_text_from_base64(p->out, buf_slice(&text)) ||
               fail(p, "invalid base64"));

    buf_release(&text);
    return ok;
}

/* ---- numbers and booleans ---- */

static bool digits(struct parser *p)
{
    size_t start = p->at;

    while (peek(p) >= '0' && peek(p) <= '9')
        p->at++;
    return p->at > start;
}

static bool number(struct parser *p)
{
    take(p, "-");
    if ((!take(p, "0") && !digits(p)) || (take(p, ".") && !digits(p)))
        return false;
    if (!take(p, "e") && !take(p, "E"))
        return true;
    if (!take(p, "+"))
        take(p, "-");
    return digits(p);
}

static bool literal(struct parser *p)
{
    size_t start = p->at;

    if (!take(p, "true") && !take(p, "false") && !number(p))
        return false;
    buf_append(p->out, p->json.data + start, p->at - start);
    return true;
}

/* ---- commands ---- */

/* RESP puts a length first, but it is known only afterwards. */
static void insert_length(struct buf *out, size_t at, char type, size_t length)
{
    char line[RESP_INTEGER_SIZE + 3] = {type};
    size_t n = 1 + resp_from_integer(line + 1, (int64_t)length);
    size_t moved = out->size - at;

    line[n++] = '\r';
    line[n++] = '\n';
    buf_grow(out, n);
    memmove(out->data + at + n, out->data + at, moved);
    memcpy(out->data + at, line, n);
}

static bool argument(struct parser *p)
{
    size_t start = p->out->size;
    bool ok = token(p, "\"") ? string(p, p->out)
              : take(p, "{") ? binary(p)
                             : literal(p);

    if (!ok)
        return fail(p, "expected a string, a number, a boolean or "
                       "{\"base64\":\"...\"}");
    if (++p->arguments > UPSTASH_ARGUMENTS_MAX)
        return fail(p, "a request has at most 1048576 arguments");
    insert_length(p->out, start, '$', p->out->size - start);
    json_text_raw(p->out, "\r\n");
    return true;
}

static bool array(struct parser *p, bool (*element)(struct parser *p))
{
    if (!token(p, "["))
        return fail(p, "expected a JSON array");
    if (token(p, "]"))
        return fail(p, "the array is empty");
    do {
        if (!element(p))
            return false;
    } while (token(p, ","));
    return token(p, "]") || fail(p, "expected a comma or ]");
}

static bool command(struct parser *p)
{
    size_t start = p->out->size;
    uint32_t before = p->arguments;

    if (++p->commands > UPSTASH_COMMANDS_MAX)
        return fail(p, "a request has at most 65536 commands");
    if (!array(p, argument))
        return false;
    insert_length(p->out, start, '*', p->arguments - before);
    return true;
}

struct upstash_commands upstash_commands_parse(struct slice json, bool many,
                                               struct buf *out)
{
    struct parser p = {.json = json, .out = out};

    if (many ? array(&p, command) : command(&p)) {
        skip_space(&p);
        if (p.at < json.size)
            fail(&p, "unexpected text after the array");
    }
    return (struct upstash_commands){p.commands, p.error, p.at};
}
