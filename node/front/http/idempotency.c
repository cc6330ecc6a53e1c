/* idempotency.c - see idempotency.h. */
#include "node/front/http/idempotency.h"

#include <stdio.h>
#include <xxhash.h>

#include "node/front/http/server.h"
#include "proto/call/answer.h"
#include "proto/call/exec.h"
#include "proto/op/keyed_session.h"
#include "rpc/tls/secret.h"

enum { RECORD_CLIENT_AT = 16, RECORD_TIME_AT = 32, RECORD_BYTES = 40 };

const char *idempotency_key_parse(const struct http_request *r,
                                  struct slice *key)
{
    static const char malformed[] =
        "Idempotency-Key takes 1 to 255 visible ASCII characters, without "
        "commas, backslashes or inner quotes";
    unsigned count = 0;

    *key = slice_str("");
    for (unsigned i = 0; i < r->n_fields; i++)
        if (http_is(r->fields[i].name, "idempotency-key")) {
            *key = r->fields[i].value;
            count++;
        }
    if (count != 1)
        return count ? "a request takes only one Idempotency-Key" : NULL;
    if (key->size > 1 && key->data[0] == '"' && key->data[key->size - 1] == '"')
        *key = slice_of(key->data + 1, key->size - 2);
    for (size_t i = 0; i < key->size; i++) {
        uint8_t c = key->data[i];
        if (c <= ' ' || c > '~' || strchr(",\\\"", c))
            return malformed;
    }
    return key->size && key->size <= IDEMPOTENCY_KEY_MAX ? NULL : malformed;
}

/* Mixes `part` into the request's fingerprint. A non-cryptographic hash
 * suffices, because a user's requests can collide only with each other. */
void claim_add(struct claim *c, struct slice part)
{
    XXH128_hash_t h =
        XXH3_128bits_withSeed(part.data, part.size, get_u64(c->fingerprint));

    put_u64(c->fingerprint, h.low64);
    put_u64(c->fingerprint + 8, h.high64 ^ get_u64(c->fingerprint + 8));
}

/* Derives the session under which an idempotency key is recorded, from the user
 * and the key. It includes the user's creation stamp, so a recreated user does
 * not inherit the former user's keys. */
static struct session session_of(const struct login_context *login,
                                 struct slice key)
{
    struct session s = {.client = KEYED_PREFIX, .sequence = 1};
    struct slice user = slice_str(login->user);
    uint8_t digest[ACCESS_DIGEST_BYTES];
    struct buf name = {0};

    buf_u64(&name, user.size ? login->created : 0);
    buf_append(&name, user.data, user.size + 1);
    buf_append(&name, key.data, key.size);
    secret_digest(buf_slice(&name), digest);
    buf_release(&name);
    s.client[KEYED_USER_AT] = (uint8_t)XXH3_64bits(user.data, user.size);
    memcpy(s.client + KEYED_NAME_AT, digest, KEYED_NAME_BYTES);
    return s;
}

static void refuse(struct claim *c, unsigned code, const char *name,
                   const char *why)
{
    struct exchange *x = c->submission.x;
    const char *prefix = code == 503 ? "TRYAGAIN " : "ERR ";
    char text[256];

    snprintf(text, sizeof text, "%sthis attempt was not executed: %s",
             x->route->kind == ROUTE_REDIS ? prefix : "", why);
    exchange_error(x, code, name, text, false);
    c->done(c, false);
}

static uint64_t clock_of(const struct claim *c)
{
    return node_now().ms + c->clock_offset;
}

static void submit(struct claim *c)
{
    struct request *q = &c->submission.request;
    uint8_t record[RECORD_BYTES];
    struct buf answer = {0};

    q->session.not_after = clock_of(c) + IDEMPOTENCY_MS;
    memcpy(record, c->fingerprint, sizeof c->fingerprint);
    memcpy(record + RECORD_CLIENT_AT, c->session.client, ID_BYTES);
    put_u64(record + RECORD_TIME_AT, q->session.not_after);
    answer_bytes(&answer, slice_of(record, sizeof record));
    buf_clear(&c->value);
    exec_encode(&(struct exec){.answer = buf_slice(&answer)}, &c->value);
    buf_release(&answer);
    q->operation = (struct operation){
        .op = OP_EXEC, .key = slice_of(q->session.client, ID_BYTES),
        .value = buf_slice(&c->value)};
    submission_start(&c->submission);
}

static void take_record(struct claim *c, const uint8_t *record)
{
    const uint8_t *client = record + RECORD_CLIENT_AT;

    c->session.not_after = get_u64(record + RECORD_TIME_AT);
    if (c->session.not_after < clock_of(c)) {
        /* The key's record has expired, but groups drop expired sessions only
         * after applying an entry. Submit again to get a new record. */
        submit(c);
    } else if (memcmp(record, c->fingerprint, sizeof c->fingerprint) != 0) {
        refuse(c, 422, "IDEMPOTENCY_KEY_REUSED",
               "its Idempotency-Key was used for a different request");
    } else {
        c->repeated = memcmp(client, c->session.client, ID_BYTES) != 0;
        memcpy(c->session.client, client, ID_BYTES);
        c->done(c, true);
    }
}

static void on_reply(struct submission *s, const struct reply *r)
{
    struct claim *c = CONTAINER_OF(s, struct claim, submission);
    struct reader in = reader_of(r->value);
    struct answer_item item = {0};

    if (r->status == STATUS_OK && answer_read(&in, &item) == STATUS_OK &&
        item.bytes.size == RECORD_BYTES) {
        take_record(c, item.bytes.data);
    } else if (r->clock &&
               (r->status == STATUS_EXPIRED || r->status == STATUS_INVALID)) {
        c->clock_offset = r->clock - node_now().ms;
        submit(c);
    } else if (status_retry(r->status) == RETRY_SAFE) {
        refuse(c, 503, status_name(r->status),
               r->detail ? r->detail : status_text(r->status));
    } else {
        refuse(c, 503, status_name(STATUS_UNAVAILABLE),
               "its Idempotency-Key could not be recorded");
    }
}

void claim_start(struct claim *c, struct exchange *x, struct slice key,
                 duration timeout, bool patient,
                 void (*done)(struct claim *c, bool granted))
{
    const struct shard *shard = exchange_loop(x)->shard;

    c->done = done;
    c->session = session_of(exchange_login(x), key);
    c->submission = (struct submission){
        .x = x, .done = on_reply, .patience = patient ? timeout : MS(0),
        .request = {.session = c->session, .internal_keyspace = true,
                    .deadline = instant_add(node_now(), timeout)}};
    if (!shard) {
        refuse(c, 503, status_name(STATUS_NOT_INITIALISED),
               status_text(STATUS_NOT_INITIALISED));
    } else {
        secret_random(c->session.client + KEYED_NAME_AT, KEYED_NAME_BYTES);
        c->clock_offset = shard_clock(shard) - node_now().ms;
        submit(c);
    }
}

void claim_release(struct claim *c)
{
    submission_cancel(&c->submission);
    buf_release(&c->value);
}
