/* document.c - see document.h. */
#include "client/json/document.h"

#include <stdio.h>
#include <stdlib.h>

#include "client/operate.h"
#include "proto/call/answer.h"

static uint32_t flags_of(const struct document_request *d)
{
    uint32_t flags = d->with.flags & ~(uint32_t)COAT_KEEP_TTL;
    bool resets = d->call == CALL_JSON_SET && !d->path.size &&
                  !(d->with.flags & COAT_KEEP_TTL);

    if (d->call == CALL_JSON_GET)
        return OPERATION_META;
    return flags | (d->with.ttl ? OPERATION_TTL : resets * OPERATION_PERSIST);
}

struct operation document_encode(const struct document_request *d,
                                 struct buf *room)
{
    static const char spaces[DOCUMENT_INDENT_MAX + 1] = "        ";
    const struct call_kind *kind = call_kind(d->call);
    struct slice words[9] = {slice_str(kind->name), d->key};
    uint32_t n = 2;
    struct operation o;

    assert(d->indent <= DOCUMENT_INDENT_MAX);
    if (d->indent) {
        words[n++] = slice_str("INDENT");
        words[n++] = slice_of(spaces, d->indent);
        words[n++] = slice_str("NEWLINE");
        words[n++] = slice_str("\n");
        words[n++] = slice_str("SPACE");
        words[n++] = slice_str(" ");
    }
    words[n++] = d->path.size ? d->path : slice_str(".");
    if (d->call == CALL_JSON_SET || d->call == CALL_JSON_MERGE) {
        assert(!d->indent);
        words[n++] = d->value;
    }
    call_encode(&(struct call_words){kind, words, n}, 0, room, &o);
    o.key = d->key;
    o.flags = flags_of(d);
    o.expire = d->with.ttl;
    o.if_version = d->with.if_version;
    return o;
}

/* Classifies a command's error. The first matching row wins. */
static void take_error(struct coat_reply *r, const char *text)
{
    static const struct {
        const char *prefix;
        enum coat_status status;
        const char *detail; /* NULL: the command's own */
    } errors[] = {
        {"WRONGTYPE", COAT_WRONG_TYPE, "the key does not hold a JSON document"},
        {"ERR new objects", COAT_NOT_FOUND,
         "no such key; create the document without a path"},
        {"ERR Path", COAT_NOT_FOUND, NULL},
        {"ERR the path matches nothing", COAT_NOT_FOUND, NULL},
        {"ERR array index", COAT_NOT_FOUND, NULL},
        {"ERR a JSON document has at most", COAT_VALUE_TOO_LARGE, NULL},
        {"", COAT_INVALID, NULL},
    };
    const char *space = strchr(text, ' ');
    unsigned i = 0;

    while (strncmp(text, errors[i].prefix, strlen(errors[i].prefix)) != 0)
        i++;
    r->status = errors[i].status;
    r->detail = errors[i].detail ? errors[i].detail : space ? space + 1 : text;
}

struct coat_reply document_decode(const struct coat_reply *raw,
                                  char detail[DOCUMENT_DETAIL_SIZE])
{
    struct reader in = reader_of(slice_of(raw->value.data, raw->value.size));
    struct coat_reply r = {.version = raw->version, .detail = ""};
    struct answer_item item;

    if (raw->status)
        return *raw;
    if (answer_read(&in, &item) != STATUS_OK) {
        r.status = COAT_UNKNOWN;
    } else if (item.kind == ANSWER_ERROR) {
        snprintf(detail, DOCUMENT_DETAIL_SIZE, "%.*s", (int)item.bytes.size,
                 (const char *)item.bytes.data);
        take_error(&r, detail);
    } else if (item.kind == ANSWER_BYTES) {
        r.has_value = true;
        r.value = COAT_BYTES(item.bytes.data, item.bytes.size);
        r.version = reader_u64(&in);
        r.deadline = reader_u64(&in);
        r.clock = reader_u64(&in);
    } else if (item.kind == ANSWER_NULL) {
        r.status = COAT_NOT_FOUND;
        if (!reader_left(&in)) /* a write */
            r.detail = "the path's parent is missing, or is not an object";
    } else if (item.kind == ANSWER_INTEGER && !item.integer) {
        r.status = COAT_NOT_FOUND;
        r.detail = "no such key, or the path matches nothing";
    }
    return r;
}

struct document_caller {
    coat_on_reply *on_reply;
    void *user;
};

static void on_raw_reply(const struct coat_reply *raw, void *user)
{
    char detail[DOCUMENT_DETAIL_SIZE];
    const struct coat_reply r = document_decode(raw, detail);
    struct document_caller *caller = user;

    caller->on_reply(&r, caller->user);
    free(caller);
}

enum coat_status document_submit(struct coat_client *c,
                                 const struct document_request *d,
                                 const struct coat_call *how,
                                 coat_on_reply *on_reply, void *user)
{
    struct document_caller *caller = xmalloc(sizeof *caller);
    struct buf room = {0};
    const struct operation o = document_encode(d, &room);
    enum coat_status st;

    *caller = (struct document_caller){on_reply, user};
    st = operate_submit(c, &o, how, on_raw_reply, caller);
    if (st)
        free(caller);
    buf_release(&room);
    return st;
}
