/* claim.c - see claim.h. */
#include "node/front/http/claim.h"

#include <stdio.h>
#include <xxhash.h>

#include "node/front/http/server.h"
#include "proto/call/answer.h"
#include "proto/call/exec.h"
#include "proto/levels.h"
#include "proto/op/keyed_session.h"
#include "rpc/tls/secret.h"

enum { RECORD_CLIENT_AT = 16, RECORD_TIME_AT = 32, RECORD_BYTES = 40 };
/* A key's lifetime, and as much again for nodes that learn the level late. */
enum { CROSSING_MS = 600000 };

static const uint8_t mark[KEYED_NAME_BYTES];

static bool has_guards(const struct shard *shard)
{
    return shard && shard_map(shard)->level >= LEVEL_OF_GUARDS;
}

bool claim_is_needed(struct exchange *x)
{
    const struct shard *shard = exchange_loop(x)->shard;

    return !has_guards(shard) ||
           shard_clock(shard) < shard_map(shard)->guards_since_ms + CROSSING_MS;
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

static void refuse(struct claim *c, enum status st, const char *why)
{
    struct exchange *x = c->submission.x;
    char text[256];

    snprintf(text, sizeof text, "%sthis attempt was not executed: %s",
             x->route->kind == ROUTE_REDIS ? "TRYAGAIN " : "", why);
    exchange_error(x, 503, status_name(st), text, false);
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

    q->session.not_after = clock_of(c) + ONCE_MS;
    memcpy(record, c->print.fingerprint, ONCE_DIGEST_BYTES);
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
    const bool marked = !memcmp(client + KEYED_NAME_AT, mark, sizeof mark);

    c->session.not_after = get_u64(record + RECORD_TIME_AT);
    if (c->session.not_after < clock_of(c)) {
        /* The key's record has expired, but groups drop expired sessions only
         * after applying an entry. Submit again to get a new record. */
        submit(c);
    } else if (memcmp(record, c->print.fingerprint, ONCE_DIGEST_BYTES) != 0) {
        exchange_fail(c->submission.x, STATUS_REUSED, NULL);
        c->done(c, false);
    } else if (marked && !has_guards(exchange_loop(c->submission.x)->shard)) {
        refuse(c, STATUS_UNAVAILABLE, "this node has yet to see the upgrade");
    } else {
        c->guarded = marked;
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
        refuse(c, r->status, r->detail ? r->detail : status_text(r->status));
    } else {
        refuse(c, STATUS_UNAVAILABLE,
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
        refuse(c, STATUS_NOT_INITIALISED, status_text(STATUS_NOT_INITIALISED));
    } else {
        secret_random(c->session.client + KEYED_NAME_AT, KEYED_NAME_BYTES);
        if (has_guards(shard))
            memcpy(c->session.client + KEYED_NAME_AT, mark, sizeof mark);
        c->clock_offset = shard_clock(shard) - node_now().ms;
        submit(c);
    }
}

void claim_release(struct claim *c)
{
    submission_cancel(&c->submission);
    buf_release(&c->value);
}
