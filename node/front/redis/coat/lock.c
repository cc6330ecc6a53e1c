/* lock.c - COAT.LOCK, COAT.RENEW and COAT.UNLOCK. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/stream/acquire.h"
#include "node/front/once_id.h"
#include "node/front/redis/coat/guards.h"
#include "node/front/redis/coat/library.h"
#include "node/front/redis/redis.h"

struct lock_command {
    struct redis_waiter waiter;
    struct acquire_request request;
    uint32_t owner; /* the index of that argument, or 0 */
    struct kv_client *client;
    struct acquisition *acquisition; /* NULL unless one is in progress */
    unsigned users;                  /* the command, and acquisitions */
};

static void unref(void *user)
{
    struct lock_command *k = user;

    if (--k->users)
        return;
    if (k->client)
        pool_release(k->client);
    free(k);
}

static void on_ended(struct redis_waiter *w)
{
    struct lock_command *k = CONTAINER_OF(w, struct lock_command, waiter);

    if (k->acquisition)
        acquire_cancel(k->acquisition);
    unref(k);
}

static void time_out(struct redis_waiter *w, struct buf *out)
{
    resp_null(out, w->cmd->protocol);
}

static void on_progress(const struct acquire_result *r UNUSED, void *user)
{
    struct lock_command *k = user;

    if (k->waiter.cmd && k->request.patience)
        redis_waiter_block(&k->waiter, MS(0));
}

/* Releases a lock whose token nobody can get any more. */
static void give_back(struct lock_command *k, uint64_t token)
{
    struct acquire_request q = k->request;
    struct acquisition *unused;

    q.release = token;
    q.on_result = q.on_progress = NULL;
    k->users += !acquire_start(k->client->library, &q, &unused);
}

static void on_result(const struct acquire_result *r, void *user)
{
    struct lock_command *k = user;
    struct redis_cmd *cmd = k->waiter.cmd;
    char token[24];

    k->acquisition = NULL;
    if (!cmd)
        return;
    if (r->status && r->status != COAT_NOT_MET) {
        redis_library_fail(cmd, r->status, r->detail);
        return;
    }
    if (k->request.token) {
        resp_integer(redis_begin(cmd), !r->status);
    } else if (r->lost) {
        redis_error(redis_begin(cmd), "LOST " ACQUIRE_LOST);
    } else if (r->status) {
        resp_null(redis_begin(cmd), cmd->protocol);
    } else if (!k->request.id.name[0] && redis_block_client_left(cmd->client)) {
        give_back(k, r->token);
        redis_error(redis_begin(cmd), "ERR the client closed its connection");
    } else {
        snprintf(token, sizeof token, "%" PRIu64, r->token);
        resp_bulk_text(redis_begin(cmd), token);
    }
    redis_end(cmd);
}

static void step(struct redis_waiter *w)
{
    struct lock_command *k = CONTAINER_OF(w, struct lock_command, waiter);
    const struct login_context *login = &w->cmd->client->pass;
    const struct slice name = redis_kept_arg(w->cmd, 1);
    const struct slice owner =
        k->owner ? redis_kept_arg(w->cmd, k->owner) : slice_str(login->from);
    struct acquire_request *q = &k->request;
    enum coat_status st;

    if (k->client)
        return;
    k->client = redis_library(w->cmd, false);
    q->name = COAT_BYTES(name.data, name.size);
    q->owner = COAT_BYTES(owner.data, owner.size);
    if (k->owner)
        q->owner_id = once_of_id(login, owner);
    q->how.lane = ++k->client->last_lane;
    q->on_result = on_result;
    q->on_progress = on_progress;
    q->on_freed = unref;
    q->user = k;
    st = acquire_start(k->client->library, q, &k->acquisition);
    k->users += !st;
    if (st)
        redis_library_fail(w->cmd, st, coat_client_refusal(k->client->library));
}

static void start(struct redis_cmd *cmd, const struct redis_args *a,
                  struct acquire_request q, uint32_t owner)
{
    struct lock_command *k = xmalloc(sizeof *k);

    if (a->guard && a->guard->id.size)
        q.id = once_of_id(&cmd->client->pass, a->guard->id);
    *k = (struct lock_command){
        .waiter = {.step = step, .time_out = time_out, .ended = on_ended},
        .request = q, .owner = owner, .users = 1};
    redis_waiter_start(&k->waiter, cmd, a);
}

/* ---- arguments ---- */

static const char bad_ttl[] =
    "ERR milliseconds must be an integer of at least 10";
static const char bad_token[] = "ERR token must be a positive integer";

/* Fails the command unless argument `i` is an integer of at least `least`. */
static bool parse(struct redis_cmd *cmd, const struct redis_args *a, uint32_t i,
                  int64_t least, const char *error, uint64_t *out)
{
    int64_t n;

    if (!resp_to_integer(redis_arg(a, i), &n) || n < least) {
        redis_fail(cmd, error);
        return false;
    }
    *out = (uint64_t)n;
    return true;
}

void redis_lock(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct acquire_request q = {0};
    uint32_t owner = 0;

    if (!parse(cmd, a, 2, LOCK_TTL_MIN, bad_ttl, &q.ttl))
        return;
    for (uint32_t i = 4; i <= a->n; i += 2) {
        if (i < a->n && redis_arg_is(a, i - 1, "OWNER")) {
            owner = i;
        } else if (i == a->n || !redis_arg_is(a, i - 1, "WAIT")) {
            redis_fail(cmd, "ERR syntax error");
            return;
        } else if (!parse(cmd, a, i, 0,
                          "ERR timeout is not an integer or out of range",
                          &q.patience)) {
            return;
        }
    }
    start(cmd, a, q, owner);
}

void redis_renew(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct acquire_request q = {0};

    if (parse(cmd, a, 2, 1, bad_token, &q.token) &&
        parse(cmd, a, 3, LOCK_TTL_MIN, bad_ttl, &q.ttl))
        start(cmd, a, q, 0);
}

void redis_unlock(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct acquire_request q = {0};

    if (parse(cmd, a, 2, 1, bad_token, &q.token))
        start(cmd, a, q, 0);
}
