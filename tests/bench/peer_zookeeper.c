/* peer_zookeeper.c - peer_load's requests to ZooKeeper, in its own protocol.
 *
 * The records are those of zookeeper.jute. A get or a listing follows a sync in
 * the same packet, which is the strongest read that does not write. */
#include <stdio.h>
#include <string.h>

#include "tests/bench/peer_load.h"

enum { CREATE = 1, GET_DATA = 4, SET_DATA = 5, GET_CHILDREN = 8, SYNC = 9 };
enum {
    ALL_PERMISSIONS = 31,
    SESSION_TIMEOUT_MS = 10000,
    REPLY_HEAD = 20,   /* length, xid, zxid, error */
    STAT_VERSION = 32, /* the offset of a Stat's version */
};

static char *put_int(char *p, uint32_t n)
{
    return mempcpy(p, &(uint32_t){htonl(n)}, 4);
}

static char *put_text(char *p, const char *text)
{
    return mempcpy(put_int(p, (uint32_t)strlen(text)), text, strlen(text));
}

static uint32_t int_at(const char *p)
{
    uint32_t n;

    memcpy(&n, p, 4);
    return ntohl(n);
}

static uint32_t type_of(const struct client *c)
{
    switch (c->op) {
    case OP_GET:
    case OP_STALE_GET:
        return GET_DATA;
    case OP_LIST:
        return GET_CHILDREN;
    case OP_CAS:
        return c->version ? SET_DATA : CREATE;
    default:
        return c->op == OP_PUT ? SET_DATA : CREATE;
    }
}

/* The client's `version` is one more than the znode's. */
static char *put_request(char *start, struct client *c, uint32_t type)
{
    char path[KEY_MAX + 1];
    char *p = put_int(put_int(start + 4, ++c->requests), type);

    snprintf(path, sizeof path, "/%.*s",
             (int)strlen(c->key) - (c->op == OP_LIST), c->key);
    p = put_text(p, path);
    if (type == CREATE) {
        p = put_int(put_int(put_text(p, c->value), 1), ALL_PERMISSIONS);
        p = put_int(put_text(put_text(p, "world"), "anyone"), 0);
    } else if (type == SET_DATA) {
        p = put_int(put_text(p, c->value),
                    c->op == OP_CAS ? (uint32_t)c->version - 1 : UINT32_MAX);
    } else if (type != SYNC) {
        *p++ = 0; /* no watch */
    }
    put_int(start, (uint32_t)(p - start - 4));
    return p;
}

static void ask(struct client *c)
{
    char out[MESSAGE_MAX] = {0}, *p = out;

    if (!c->has_session) { /* a ConnectRequest; parse() asks again */
        put_int(out + 16, SESSION_TIMEOUT_MS);
        p = put_int(out + 28, 16) + 16 + 1; /* no password, not read-only */
        put_int(out, (uint32_t)(p - out - 4));
    } else {
        if (c->op == OP_GET || c->op == OP_LIST)
            p = put_request(p, c, SYNC);
        p = put_request(p, c, type_of(c));
    }
    client_send(c, out, (size_t)(p - out));
}

static bool check(struct client *c, const char *p, const char *end)
{
    switch (type_of(c)) {
    case GET_DATA:
        return end - p > 4 + VALUE_SIZE &&
               client_has_value(c, p + 4, int_at(p));
    case GET_CHILDREN:
        for (p += 4; p < end; p += 4 + int_at(p))
            if (!client_note_name(c, p + 4, int_at(p)))
                return false;
        return true;
    case SET_DATA:
        return c->op != OP_CAS ||
               client_note_version(c, int_at(p + STAT_VERSION) + 1);
    default:
        c->version = 1;
        return true;
    }
}

static size_t parse(struct client *c)
{
    const size_t size = 4 + (size_t)int_at(c->in);

    if (c->in_size < size)
        return 0;
    if (!c->has_session) {
        c->has_session = true;
        ask(c);
    } else if (size < REPLY_HEAD || int_at(c->in + REPLY_HEAD - 4)) {
        client_end(c, false);
    } else if (int_at(c->in + 4) == c->requests) { /* not the sync's reply */
        client_end(c, check(c, c->in + REPLY_HEAD, c->in + size));
    }
    return size;
}

const struct system system_zookeeper = {"zookeeper", ask, parse};
