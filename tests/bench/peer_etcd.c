/* peer_etcd.c - peer_load's requests to etcd, in gRPC.
 *
 * It has only as much of HTTP/2 (RFC 9113) and protobuf as one small request at
 * a time needs. Headers are not decoded: a failed call has no message. The
 * field numbers are those of etcd's rpc.proto and kv.proto. */
#include <string.h>

#include "tests/bench/peer_load.h"

enum { DATA = 0, HEADERS = 1, RST_STREAM = 3, SETTINGS = 4, PING = 6 };
enum { GOAWAY = 7, WINDOW_UPDATE = 8 };
enum { END_STREAM = 1, ACK = 1, END_HEADERS = 4 };
enum { FRAME_HEAD = 9, GRPC_HEAD = 5, WINDOW = 1 << 24 };

struct bytes {
    size_t size;
    uint8_t data[MESSAGE_MAX];
};

static void add(struct bytes *b, const void *data, size_t size)
{
    memcpy(b->data + b->size, data, size);
    b->size += size;
}

static void add_u32(struct bytes *b, uint32_t n)
{
    add(b, &(uint32_t){htonl(n)}, 4);
}

static void add_varint(struct bytes *b, uint64_t n)
{
    for (; n > 127; n >>= 7)
        b->data[b->size++] = (uint8_t)(n | 128);
    b->data[b->size++] = (uint8_t)n;
}

static void add_number(struct bytes *b, unsigned field, uint64_t n)
{
    add_varint(b, field << 3);
    add_varint(b, n);
}

static void add_field(struct bytes *b, unsigned field, const void *data,
                      size_t size)
{
    add_varint(b, field << 3 | 2);
    add_varint(b, size);
    add(b, data, size);
}

static void add_frame_head(struct bytes *b, uint8_t type, uint8_t flags,
                           uint32_t stream, size_t size)
{
    add_u32(b, (uint32_t)size << 8 | type);
    add(b, &flags, 1);
    add_u32(b, stream);
}

static void add_window(struct bytes *b, uint32_t size)
{
    add_frame_head(b, WINDOW_UPDATE, 0, 0, 4);
    add_u32(b, size);
}

/* Encodes the request, and returns its method. */
static const char *encode(const struct client *c, struct bytes *out)
{
    const size_t n = strlen(c->key);
    struct bytes put = {0}, part = {0};

    if (c->op == OP_GET || c->op == OP_STALE_GET || c->op == OP_LIST) {
        add_field(out, 1, c->key, n);
        if (c->op == OP_STALE_GET)
            add_number(out, 7, 1); /* serializable */
        if (c->op == OP_LIST) {
            add_field(out, 2, c->key, n); /* range_end */
            out->data[out->size - 1]++;
            add_number(out, 8, 1); /* keys_only */
        }
        return "/etcdserverpb.KV/Range";
    }
    add_field(&put, 1, c->key, n);
    add_field(&put, 2, c->value, VALUE_SIZE);
    if (c->op != OP_CAS) {
        add(out, put.data, put.size);
        return "/etcdserverpb.KV/Put";
    }
    add_number(&part, 2, 2); /* target: MOD */
    add_field(&part, 3, c->key, n);
    add_number(&part, 6, c->version);
    add_field(out, 1, part.data, part.size); /* compare */
    part.size = 0;
    add_field(&part, 2, put.data, put.size);
    add_field(out, 2, part.data, part.size); /* success */
    return "/etcdserverpb.KV/Txn";
}

static void add_text(struct bytes *b, const char *text)
{
    add_varint(b, strlen(text));
    add(b, text, strlen(text));
}

/* The first request puts four headers into HPACK's table (RFC 7541), and later
 * ones refer to them. A connection only ever calls one method. */
static void encode_headers(struct bytes *b, const char *method, bool first)
{
    add(b, "\x83\x86", 2); /* POST, http */
    if (!first) {
        add(b, "\xc1\xc0\xbf\xbe", 4);
        return;
    }
    add(b, "\x44", 1); /* :path */
    add_text(b, method);
    add(b, "\x41", 1); /* :authority */
    add_text(b, "127.0.0.1");
    add(b, "\x5f", 1); /* content-type */
    add_text(b, "application/grpc");
    add(b, "\x40", 1);
    add_text(b, "te");
    add_text(b, "trailers");
}

static void ask(struct client *c)
{
    static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    struct bytes out = {0}, headers = {0}, message = {0};
    const uint32_t stream = c->requests++ * 2 + 1;

    encode_headers(&headers, encode(c, &message), stream == 1);
    if (stream == 1) {
        add(&out, preface, sizeof preface - 1);
        add_frame_head(&out, SETTINGS, 0, 0, 0);
        add_window(&out, WINDOW);
    } else if (c->unclaimed > WINDOW / 2) {
        add_window(&out, c->unclaimed);
        c->unclaimed = 0;
    }
    add_frame_head(&out, HEADERS, END_HEADERS, stream, headers.size);
    add(&out, headers.data, headers.size);
    add_frame_head(&out, DATA, END_STREAM, stream, GRPC_HEAD + message.size);
    add(&out, "", 1); /* not compressed */
    add_u32(&out, (uint32_t)message.size);
    add(&out, message.data, message.size);
    c->passed = false;
    client_send(c, out.data, out.size);
}

/* A part of a reply. `number` is the value of a field that is a varint. */
struct span {
    const uint8_t *at, *end;
    uint64_t number;
};

static uint64_t take_varint(struct span *s)
{
    uint64_t n = 0;

    for (int shift = 0; s->at < s->end && shift < 64; shift += 7) {
        n |= (uint64_t)(*s->at & 127) << shift;
        if (*s->at++ < 128)
            break;
    }
    return n;
}

/* Advances to the next such field and returns it; all zero if there is none. */
static struct span take_field(struct span *s, unsigned field)
{
    while (s->at < s->end) {
        const uint64_t tag = take_varint(s), n = take_varint(s);
        const uint64_t size = (tag & 7) == 2 ? n : 0;
        if (size > (uint64_t)(s->end - s->at))
            break;
        s->at += size;
        if (tag >> 3 == field)
            return (struct span){s->at - size, s->at, n};
    }
    return (struct span){0};
}

static bool check(struct client *c, struct span reply)
{
    struct span header = take_field(&reply, 1), pair, part;
    const uint64_t revision = take_field(&header, 3).number;

    switch (c->op) {
    case OP_GET:
    case OP_STALE_GET:
        pair = take_field(&reply, 2);
        part = take_field(&pair, 5);
        return client_has_value(c, part.at, part.number);
    case OP_LIST:
        while ((pair = take_field(&reply, 2)).at) {
            part = take_field(&pair, 1);
            if (!client_note_key(c, (const char *)part.at, part.number))
                return false;
        }
        return true;
    case OP_CAS: /* field 2 is `succeeded` */
        return take_field(&reply, 2).number && client_note_version(c, revision);
    default:
        return client_note_version(c, revision);
    }
}

static size_t parse(struct client *c)
{
    const uint8_t *in = (const uint8_t *)c->in, *body = in + FRAME_HEAD;
    const size_t size = (size_t)(in[0] << 16 | in[1] << 8 | in[2]);
    const uint8_t type = in[3], flags = in[4];

    if (c->in_size < FRAME_HEAD + size)
        return 0;
    if ((type == SETTINGS || type == PING) && !(flags & ACK)) {
        struct bytes out = {0};
        add_frame_head(&out, type, ACK, 0, type == PING ? 8 : 0);
        add(&out, body, type == PING ? 8 : 0);
        client_send(c, out.data, out.size);
    } else if (type == DATA && size > GRPC_HEAD) {
        c->unclaimed += (uint32_t)size;
        c->passed = check(c, (struct span){body + GRPC_HEAD, body + size});
    } else if (type == HEADERS && flags & END_STREAM) {
        client_end(c, c->passed);
    } else if (type == RST_STREAM || type == GOAWAY) {
        client_end(c, false);
    }
    return FRAME_HEAD + size;
}

const struct system system_etcd = {"etcd", ask, parse};
