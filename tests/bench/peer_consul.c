/* peer_consul.c - peer_load's requests to Consul, in HTTP with keep-alive. */
#include <inttypes.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#include "tests/bench/peer_load.h"

static void send_request(struct client *c, const char *method, const char *path,
                         const char *query, const char *body)
{
    char out[MESSAGE_MAX];
    const int size = snprintf(out, sizeof out,
                              "%s%s%s HTTP/1.1\r\nHost: 127.0.0.1\r\n"
                              "Content-Length: %zu\r\n\r\n%s",
                              method, path, query, strlen(body), body);

    client_send(c, out, (size_t)size);
}

/* A transaction returns the new index. PUT with ?cas would need another GET. */
static void send_cas(struct client *c)
{
    char body[MESSAGE_MAX / 2];
    uint8_t base64[VALUE_SIZE * 2];

    EVP_EncodeBlock(base64, (const uint8_t *)c->value, VALUE_SIZE);
    snprintf(body, sizeof body,
             "[{\"KV\":{\"Verb\":\"cas\",\"Key\":\"%s\",\"Index\":%" PRIu64
             ",\"Value\":\"%s\"}}]",
             c->key, c->version, base64);
    send_request(c, "PUT ", "/v1/txn", "", body);
}

static void ask(struct client *c)
{
    if (c->op == OP_CAS)
        send_cas(c);
    else if (c->op == OP_GET)
        send_request(c, "GET /v1/kv/", c->key, "?raw&consistent", "");
    else if (c->op == OP_STALE_GET)
        send_request(c, "GET /v1/kv/", c->key, "?raw&stale", "");
    else if (c->op == OP_LIST)
        send_request(c, "GET /v1/kv/", c->key, "?keys&consistent", "");
    else
        send_request(c, "PUT /v1/kv/", c->key, "", c->value);
}

/* The number after `label`, or 0. */
static uint64_t number_after(const char *text, const char *label)
{
    const char *at = strstr(text, label);

    return at ? strtoull(at + strlen(label), NULL, 10) : 0;
}

static bool check(struct client *c, const char *body, size_t size)
{
    const char *end;

    switch (c->op) {
    case OP_GET:
    case OP_STALE_GET:
        return client_has_value(c, body, size);
    case OP_LIST:
        for (; (body = strchr(body, '"')); body = end + 1) {
            end = strchr(++body, '"');
            if (!end || !client_note_key(c, body, (size_t)(end - body)))
                return false;
        }
        return true;
    case OP_CAS:
        return client_note_version(c, number_after(body, "\"ModifyIndex\":"));
    default:
        return !strncmp(body, "true", 4);
    }
}

/* These replies are too small for Consul to send them in chunks. */
static size_t parse(struct client *c)
{
    const char *blank = strstr(c->in, "\r\n\r\n");
    size_t head, size;

    if (!blank)
        return 0;
    head = (size_t)(blank + 4 - c->in);
    size = number_after(c->in, "Content-Length:");
    if (c->in_size < head + size)
        return 0;
    client_end(c, number_after(c->in, "HTTP/1.1") == 200 &&
                      check(c, c->in + head, size));
    return head + size;
}

const struct system system_consul = {"consul", ask, parse};
