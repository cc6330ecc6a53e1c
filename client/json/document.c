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
    o.fence = d->with.fence;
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

/* ---- with a position ----
 *
 * The position's read has no content, but the key's version. It also fits the
 * content that is read next, if that has the same version. */

struct positioned_get {
    struct coat_client *client;
    struct document_request request;
    struct coat_call how;
    instant deadline;
    coat_on_position *on_position;
    void *user;
    uint64_t version;
    char *position;
    uint8_t bytes[]; /* the key and the path */
};

static coat_on_position on_position_read;

static void finish(struct positioned_get *g, const struct coat_reply *r,
                   const char *position)
{
    g->on_position(r, position, g->user);
    free(g->position);
    free(g);
}

static void finish_if_refused(struct positioned_get *g, enum coat_status st)
{
    if (st)
        finish(g, &(struct coat_reply){.status = st, .detail = ""}, NULL);
}

static enum coat_status read_position(struct positioned_get *g)
{
    const struct slice key = g->request.key;

    return coat_get_with_position(g->client, COAT_BYTES(key.data, key.size),
                                  &g->how, on_position_read, g);
}

static void on_content(const struct coat_reply *r, void *user)
{
    struct positioned_get *g = user;
    const bool deleted = r->status == COAT_NOT_FOUND && !r->detail[0];

    if (r->status ? !deleted : r->version == g->version)
        finish(g, r, r->status ? NULL : g->position);
    else if (instant_reached(engine_now(g->client), g->deadline) &&
             instant_reached(engine_now(g->client), g->client->extended_until))
        finish_if_refused(g, COAT_TIMEOUT);
    else
        finish_if_refused(g, read_position(g));
}

static void on_position_read(const struct coat_reply *r, const char *position,
                             void *user)
{
    struct positioned_get *g = user;

    if (!r->version) {
        finish(g, r, position);
        return;
    }
    free(g->position);
    g->position = xstrdup(position);
    g->version = r->version;
    g->how.consistency = COAT_LINEARIZABLE;
    finish_if_refused(
        g, document_submit(g->client, &g->request, &g->how, on_content, g));
}

enum coat_status document_get_with_position(struct coat_client *c,
                                            const struct document_request *d,
                                            const struct coat_call *how,
                                            coat_on_position *on_position,
                                            void *user)
{
    struct positioned_get *g = xmalloc(sizeof *g + d->key.size + d->path.size);
    enum coat_status st;

    *g = (struct positioned_get){c, *d, *how, .on_position = on_position,
                                 .user = user};
    g->request.key.data = g->bytes;
    g->request.path.data = g->bytes + d->key.size;
    if (d->key.size)
        memcpy(g->bytes, d->key.data, d->key.size);
    if (d->path.size)
        memcpy(g->bytes + d->key.size, d->path.data, d->path.size);
    st = read_position(g);
    g->deadline = instant_add(
        engine_now(c), how->timeout ? MS(how->timeout) : c->settings.timeout);
    if (st)
        free(g);
    return st;
}
