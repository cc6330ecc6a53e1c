/* acl_change.c - ACL SETUSER and DELUSER.
 *
 * The arguments are applied one by one to this node's copy of the users. The
 * result is sent to the meta group with the copy's epoch
 * (proto/auth/access_change.h). If the copy was outdated or the reply is lost,
 * the change is rebuilt and retried. The client gets its reply when the change
 * is in effect on every node that this one can reach. */
#include "node/front/redis/redis.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/core/vitals.h"
#include "node/front/redis/admin/acl_rules.h"
#include "node/front/redis/admin/cluster.h"
#include "node/front/redis/pubsub/pubsub_private.h"
#include "node/shell/security/password_worker.h"
#include "proto/auth/access_change.h"
#include "proto/base/log.h"

enum { ATTEMPT_MS = 2000, PASSWORDS_MAX = 2 * ACCESS_SECRETS_MAX };

struct acl_job {
    LIST_ENTRY(acl_job) next;
    struct redis_cmd *cmd;
    bool removes;
    struct rights *base;   /* the users that the change is based on */
    struct acl_edit edit;
    uint32_t at;           /* index of the next argument */
    char made[PASSWORDS_MAX][ACCESS_HASH_MAX + 1];
    unsigned n_made;
    bool waits;            /* waits for version `epoch` of the user list */
    uint64_t epoch;        /* 0 means retry on the next tick */
    bool lost;             /* an attempt had an unknown outcome */
    instant stored;        /* when all of the change was stored, or 0 */
    uint64_t newest;       /* the version that all nodes must enforce */
};

struct acl_hashing {
    struct hashing hashing;
    uint64_t cmd;
};

static void begin(struct acl_job *j);
static void apply_arguments(struct acl_job *j);

static void release(struct redis_cmd *cmd)
{
    struct acl_job *j = cmd->data;

    LIST_REMOVE(j, next);
    acl_edit_release(&j->edit);
    rights_free(j->base);
    explicit_bzero(cmd->keep.data, cmd->keep.size); /* wipe the passwords */
}

static void fail_word(struct acl_job *j, const char *why)
{
    struct slice word = redis_kept_arg(j->cmd, j->at);
    bool secret = acl_is_password(word);
    char text[300];

    snprintf(text, sizeof text, "ERR Error in ACL SETUSER modifier '%.*s%s': "
             "%s", secret ? 1 : (int)MIN_OF(word.size, (size_t)64),
             (const char *)word.data, secret ? "..." : "", why);
    redis_fail(j->cmd, text);
}

static void fail(struct acl_job *j, enum status st, const char *why)
{
    char text[200];

    if (why && !j->lost) {
        snprintf(text, sizeof text, "ERR %s", why);
        redis_fail(j->cmd, text);
        return;
    }
    redis_status_error(redis_begin(j->cmd), j->lost ? STATUS_UNKNOWN : st);
    redis_end(j->cmd);
}

/* Logs a rule's position, because its text may be a key prefix. */
static void log_warnings(const struct acl_job *j)
{
    struct slice user = j->edit.user.name;

    for (uint32_t i = 3; i < j->cmd->n_args; i++) {
        const char *why = acl_edit_warning(&j->edit, rights_access(j->base),
                                           redis_kept_arg(j->cmd, i));
        if (why)
            log_warn("acl_rule_ineffective", "user=%.*s rule=%u why=\"%s\"",
                     (int)user.size, (const char *)user.data, i - 2, why);
    }
}

static void succeed(struct acl_job *j)
{
    struct buf *out = redis_begin(j->cmd);

    if (!j->removes)
        log_warnings(j);
    if (j->removes)
        resp_integer(out, j->cmd->sum);
    else
        resp_simple(out, "OK");
    redis_end(j->cmd);
}

static bool is_late(const struct acl_job *j)
{
    return instant_since(node_now(), j->cmd->retry.begun).ms >=
           REDIS_GIVE_UP_MS;
}

static void refused(struct acl_job *j, enum status st)
{
    j->lost |= status_retry(st) == RETRY_UNSAFE;
    j->waits = true;
    j->epoch = 0;
    if (status_retry(st) == RETRY_NO || is_late(j))
        fail(j, st, NULL);
}

/* ---- waiting for the other nodes ---- */

/* A node that is down or cut off does not count: it serves at most stale reads,
 * and fetches the users when it returns. */
static bool lacks_live_node(const struct loop *l,
                            const struct broadcast_message *answer)
{
    struct peer_vitals peers[NODE_COUNT_MAX];
    const unsigned n = l->shard ? vitals_peers(l->shard, peers) : 0;

    for (unsigned i = 0; i < n; i++)
        for (unsigned k = 0; peers[i].up && k < answer->n_silent; k++)
            if (answer->silent[k] == peers[i].node)
                return true;
    return false;
}

static void on_enforced(struct redis *d,
                        const struct broadcast_message *asked UNUSED,
                        const struct broadcast_message *answer,
                        struct slice ids)
{
    struct redis_cmd *cmd = redis_cmd_of(d, get_u64(ids.data));
    struct acl_job *j = cmd ? cmd->data : NULL;

    if (!j)
        return;
    if (!broadcast_message_count(answer, 0) && !lacks_live_node(d->l, answer))
        succeed(j);
    else if (instant_since(node_now(), j->stored).ms < REDIS_GIVE_UP_MS)
        j->waits = true;
    else
        redis_fail(cmd, "UNKNOWN the change is stored, but a node may still "
                        "enforce the old rights: see `coatcheck status`");
}

static void ask_nodes(struct acl_job *j)
{
    const struct shard *shard = j->cmd->client->door->l->shard;
    uint8_t epoch[sizeof j->newest];

    if (!j->stored.ms)
        j->stored = node_now();
    put_u64(epoch, MAX_OF(j->newest, rights_access(j->base)->epoch));
    redis_broadcast_text(
        j->cmd, BROADCAST_MESSAGE_RIGHTS, slice_of(epoch, sizeof epoch),
        !shard || shard_map(shard)->level < LEVEL_OF_RIGHTS_QUERY, on_enforced);
}

/* ---- proposing the change ---- */

static void propose(struct acl_job *j, enum access_change_kind kind,
                    struct slice body)
{
    struct redis_client *c = j->cmd->client;
    const struct access_change change = {kind, rights_access(j->base)->epoch,
                                         body};
    instant now = node_now();
    struct request q = {
        .from = {origin_conn(c->generation, c->place, FRONTEND_REDIS),
                 redis_cmd_id(j->cmd), REDIS_TAG_ACL},
        .operation = {.op = OP_ACCESS, .key = slice_str("-")},
        .deadline = instant_add(now, MS(ATTEMPT_MS))};
    struct buf value = {0};
    const char *why = NULL;
    enum status st = access_change_apply(rights_bytes(j->base), &change,
                                         change.epoch + 1, &value, &why);

    /* Propose the change even if the user was not found: this node's copy may
     * be outdated, so only the meta group can confirm that. */
    if (st != STATUS_OK && st != STATUS_NOT_FOUND) {
        fail(j, st, why);
    } else if (!c->door->l->shard) {
        fail(j, STATUS_NOT_INITIALISED, NULL);
    } else {
        buf_clear(&value);
        access_change_encode(&change, &value);
        q.operation.value = buf_slice(&value);
        st = authorize_request(&c->pass, &q, now, &why);
        if (st == STATUS_DENIED)
            fail(j, st, why);
        else if (st != STATUS_OK)
            refused(j, st);
    }
    buf_release(&value);
}

static bool is_in_effect(const struct acl_job *j)
{
    return rights_access(j->cmd->client->door->l->rights)->epoch >= j->epoch;
}

static void resume(struct acl_job *j)
{
    j->waits = false;
    if (j->epoch && j->removes && !j->stored.ms)
        j->at++;
    if (j->epoch && (!j->removes || j->at == j->cmd->n_args))
        ask_nodes(j);
    else
        begin(j);
}

void redis_acl_answered(struct redis *d, const struct effect *e)
{
    struct redis_cmd *cmd = redis_cmd_of(d, e->reply.to.id);
    const struct reply *r = &e->reply.reply;
    struct acl_job *j = cmd ? cmd->data : NULL;

    if (!j)
        return;
    authorize_audit_change(&cmd->client->pass, e);
    if (r->status != STATUS_OK &&
        !(j->removes && r->status == STATUS_NOT_FOUND)) {
        refused(j, r->status);
        return;
    }
    cmd->sum += r->status == STATUS_OK || j->lost;
    j->lost = false;
    j->waits = true;
    j->epoch = MAX_OF(r->version, UINT64_C(1));
    j->newest = MAX_OF(j->newest, r->version);
    if (is_in_effect(j) || !r->version)
        resume(j);
}

void redis_acl_tick(struct loop *l)
{
    struct acl_job *next;

    for (struct acl_job *j = LIST_FIRST(&redis_of(l)->acl_jobs); j; j = next) {
        next = LIST_NEXT(j, next);
        if (j->waits && (is_in_effect(j) || is_late(j)))
            resume(j);
    }
}

/* ---- applying the arguments ---- */

static void remove_password(struct access_user *u, int which)
{
    unsigned n = 0;

    for (unsigned i = 0; i < u->n_secrets; i++)
        if (u->secrets[i].kind != SECRET_PASSWORD || which-- != 0)
            u->secrets[n++] = u->secrets[i];
    u->n_secrets = n;
}

/* Adds or removes a hashed password. Returns an error or NULL. */
static const char *apply_password(struct acl_job *j, const struct hashing *h)
{
    struct access_user *u = &j->edit.user;

    if (h->status != STATUS_OK)
        return status_text(h->status);
    /* A cluster client may have removed it through another node. */
    if (!h->make && h->match == HASHING_NO_MATCH)
        return redis_is_clustered(j->cmd->client)
                   ? NULL
                   : "The password you are trying to remove from the user does "
                     "not exist";
    if (!h->make)
        remove_password(u, h->match);
    if (h->match != HASHING_NO_MATCH)
        return NULL;
    if (u->n_secrets == ACCESS_SECRETS_MAX || j->n_made == PASSWORDS_MAX)
        return "A user has at most 4 passwords and tokens";
    memcpy(j->made[j->n_made], h->made, sizeof h->made);
    u->secrets[u->n_secrets++] = (struct access_secret){
        .kind = SECRET_PASSWORD, .hash = slice_str(j->made[j->n_made++])};
    return NULL;
}

static void run_hashed(struct loop *l, struct post *p)
{
    struct acl_hashing *x = CONTAINER_OF(p, struct acl_hashing, hashing.post);
    struct redis_cmd *cmd = redis_cmd_of(redis_of(l), x->cmd);
    struct acl_job *j = cmd ? cmd->data : NULL;
    const char *fault = j ? apply_password(j, &x->hashing) : NULL;

    free(x);
    if (fault && j->lost) {
        fail(j, STATUS_UNKNOWN, NULL);
    } else if (fault) {
        fail_word(j, fault);
    } else if (j) {
        j->at++;
        apply_arguments(j);
    }
}

static void hash(struct acl_job *j, struct slice word)
{
    struct acl_hashing *x = xmalloc(sizeof *x);

    hashing_init(&x->hashing, slice_of(word.data + 1, word.size - 1),
                 &j->edit.user);
    x->hashing.make = word.data[0] == '>';
    x->hashing.post.run = run_hashed;
    x->cmd = redis_cmd_id(j->cmd);
    if (password_worker_submit(j->cmd->client->door->l, &x->hashing) ==
        STATUS_OK)
        return;
    explicit_bzero(x, sizeof *x);
    free(x);
    refused(j, STATUS_BUSY);
}

static void apply_arguments(struct acl_job *j)
{
    struct buf row = {0};

    for (; j->at < j->cmd->n_args; j->at++) {
        struct slice word = redis_kept_arg(j->cmd, j->at);
        const char *fault = acl_edit_word(&j->edit, word);
        if (fault) {
            fail_word(j, fault);
            return;
        }
        if (acl_is_password(word)) {
            hash(j, word);
            return;
        }
    }
    if (!rights_access(j->base)->n_users && !j->edit.user.n_secrets) {
        fail(j, STATUS_INVALID, "the first user must be an enabled admin with "
                                "a password: on >password ~* +@all");
        return;
    }
    access_user_encode(&j->edit.user, &row);
    propose(j, ACCESS_USER_PUT, buf_slice(&row));
    buf_release(&row);
}

static void begin(struct acl_job *j)
{
    struct slice name = redis_kept_arg(j->cmd, j->removes ? j->at : 2);

    acl_edit_release(&j->edit);
    rights_free(j->base);
    j->base = rights_ref(j->cmd->client->door->l->rights);
    if (j->removes) {
        propose(j, ACCESS_USER_REMOVE, name);
        return;
    }
    acl_edit_init(&j->edit, name,
                  access_user_find(rights_access(j->base), name));
    j->at = 3;
    j->n_made = 0;
    apply_arguments(j);
}

static void start(struct redis_cmd *cmd, const struct redis_args *a,
                  bool removes)
{
    char text[140];
    struct acl_job *j;

    for (uint32_t i = 2; i < (removes ? a->n : 3); i++) {
        const bool stays = removes && slice_equal(redis_arg(a, i), slice_str(
                                          RIGHTS_DEFAULT_USER));
        if (stays || !access_name_fits(redis_arg(a, i))) {
            snprintf(text, sizeof text, "ERR %s",
                     stays ? authorize_default_stays : access_name_rule);
            redis_fail(cmd, text);
            return;
        }
    }
    j = xcalloc(1, sizeof *j);
    *j = (struct acl_job){.cmd = cmd, .removes = removes, .at = 2};
    LIST_INSERT_HEAD(&cmd->client->door->acl_jobs, j, next);
    redis_keep(cmd, a);
    cmd->data = j;
    cmd->release = release;
    begin(j);
}

void redis_acl_setuser(struct redis_cmd *cmd, const struct redis_args *a)
{
    start(cmd, a, false);
}

void redis_acl_deluser(struct redis_cmd *cmd, const struct redis_args *a)
{
    start(cmd, a, true);
}
