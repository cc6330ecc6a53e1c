/* auth.c - AUTH, HELLO AUTH and RESET, and the errors for missing rights.
 *
 * A login waits for the client's earlier commands. While the credentials are
 * checked, the command stays in the input buffer and nothing after it is read.
 * The command then runs and reports the result. */
#include "node/front/redis/redis.h"

#include <stdio.h>

#include "node/front/logins.h"
#include "node/front/redis/admin/rights.h"
#include "node/front/redis/commands/multi.h"
#include "node/front/redis/sentinel/sentinel.h"

enum { ANONYMOUS_ARGS_MAX = 10 };

static struct redis_client *client_of(struct login_context *p)
{
    return CONTAINER_OF(p, struct redis_client, pass);
}

static void on_decided(struct login_context *p, enum status st, const char *why)
{
    struct redis_client *c = client_of(p);

    c->login = (struct redis_login){true, st, why};
    conn_resume(c->conn);
}

static void on_login_change(struct login_context *p, enum login_change news)
{
    struct redis_client *c = client_of(p);

    if (news == LOGIN_CROWDED)
        conn_close(c->conn, STATUS_BUSY,
                   "too many connections have not logged in");
    else if (news == LOGIN_ENDED)
        redis_farewell(c, NULL);
    else if (news == LOGIN_OVER_LIMIT && !redis_multi_is_replying(c))
        redis_pipeline_close(c);
    else if (news == LOGIN_NARROWED || !p->who)
        redis_recheck_client(c);
}

void redis_pass_begin(struct redis_client *c)
{
    static const struct login_context_events events = {.news = on_login_change,
                                                       .decided = on_decided};

    login_context_begin(&c->pass, c->door->l, c->conn, LOGIN_BY_NETWORK,
                        &events);
}

struct slice redis_user(const struct redis_client *c)
{
    struct slice name = login_context_name(&c->pass);

    return name.size ? name : slice_str("default");
}

uint64_t redis_keyspace_id(const struct redis_client *c)
{
    char name[REDIS_KEYSPACE_SIZE];

    return authorize_keyspace(c->door->l,
                              redis_keyspace_in(c->door->l, c->database, name));
}

/* ---- before a command ---- */

const char *redis_stranger_fault(const struct redis_client *c, size_t bytes,
                                 uint32_t words)
{
    if (words > ANONYMOUS_ARGS_MAX)
        return "ERR Protocol error: unauthenticated multibulk length";
    if (bytes > STRANGER_BYTES_MAX)
        return "ERR Protocol error: unauthenticated bulk length";
    return conn_pending(c->conn) > STRANGER_BYTES_MAX
               ? "NOAUTH Authentication required."
               : NULL;
}

static bool has_keys(const struct redis_command *what)
{
    return (what->first && !(what->flags & REDIS_PUBSUB)) || what->call;
}

static const char *login_refusal(struct redis_client *c,
                                 const struct redis_command *what,
                                 char *text, size_t size)
{
    const char *why;

    /* Let a command with keys pass while this node has not loaded the users
     * yet. It is retried until its rights can be checked. */
    if (what->contexts & REDIS_BEFORE_LOGIN ||
        (c->door->l->rights_unknown && !c->pass.stranger && has_keys(what)))
        return NULL;
    redis_audit_flush(c, what, false);
    if (authorize_deny(&c->pass, LACK_ADMIN, what->name, &why) ==
        STATUS_UNAVAILABLE)
        snprintf(text, size, "LOADING %s", why);
    else if (authorize_has_users(c->pass.guard))
        return "NOAUTH Authentication required.";
    else
        snprintf(text, size, "NOAUTH %s", why);
    return text;
}

const char *redis_refusal(struct redis_client *c,
                          const struct redis_command *what,
                          const struct redis_args *a, char *text, size_t size)
{
    const struct holder *h = c->pass.who;
    const char *why;
    enum lack lack;
    uint32_t key;

    if (h ? redis_is_sentinel(c) : redis_sentinel_is_open(c))
        return NULL; /* Sentinel discovery needs no rights */
    if (!h)
        return login_refusal(c, what, text, size);
    if (has_keys(what) && (h->rights & RIGHTS_OF_KEYS) == RIGHTS_OF_KEYS &&
        !(h->denied && redis_denied(h, what, a)))
        return NULL;
    lack = redis_lack(h, redis_keyspace_id(c), what, a, &key);
    if (lack)
        redis_audit_flush(c, what, false);
    if (lack == LACK_COMMAND)
        return redis_deny(c, redis_denied(h, what, a), text, size);
    if (!lack || authorize_deny(&c->pass, lack, what->name, &why) == STATUS_OK)
        return NULL;
    if (key && !has_keys(what) && !(what->flags & REDIS_SCRIPT))
        return "NOPERM this user has no permissions to access one of the "
               "channels used as arguments";
    if (key)
        return redis_no_permission;
    snprintf(text, size, "NOPERM this user has no permissions to run the '%s' "
             "command%s%s", what->name, lack == LACK_RANGE ? ": " : "",
             lack == LACK_RANGE ? why : "");
    return text;
}

/* Returns the index of the password or token argument, or 0. */
static uint32_t secret_at(const struct redis_command *what,
                          const struct redis_args *a)
{
    if (what->now == redis_auth)
        return a->n <= 3 ? a->n - 1 : 0;
    if (what->now != redis_hello || a->n < 2 ||
        (!redis_arg_is(a, 1, "2") && !redis_arg_is(a, 1, "3")))
        return 0;
    for (uint32_t i = 2; i + 2 < a->n; i += 2) {
        if (redis_arg_is(a, i, "AUTH"))
            return i + 2;
        if (!redis_arg_is(a, i, "SETNAME"))
            break;
    }
    return 0;
}

bool redis_login_first(struct redis_client *c, const struct redis_command *what,
                       const struct redis_args *a)
{
    uint32_t at = secret_at(what, a);
    struct slice user = slice_str(RIGHTS_DEFAULT_USER);
    struct redis_login *l = &c->login;

    if (!at && what->now != redis_reset && what->now != redis_acl)
        return true;
    /* Wait for earlier commands: their retries must run as the current user,
     * and they may change users. */
    if (c->count) {
        c->stalled = REDIS_STALL_EMPTY;
        conn_pause(c->conn);
        return false;
    }
    if (!at || l->decided)
        return true;
    /* For redis://:PASSWORD@host, redis-cli sends an empty name. */
    if (at > 1 && redis_arg(a, at - 1).size)
        user = redis_arg(a, at - 1);
    if (c->pass.who && !authorize_has_users(c->pass.guard)) {
        /* As in Redis, `default` has any password, but it must be named. */
        bool known = slice_equal(user, slice_str(RIGHTS_DEFAULT_USER));
        *l = (struct redis_login){
            at > 1, known ? STATUS_OK : STATUS_UNAUTHENTICATED, logins_wrong};
        return true;
    }
    l->status = logins_try(&c->pass, user, redis_arg(a, at), &l->why);
    l->decided = l->status != STATUS_INCOMPLETE;
    if (!l->decided)
        conn_pause(c->conn);
    return l->decided;
}

/* ---- the commands ---- */

bool redis_logged_in(struct redis_client *c, struct buf *out)
{
    const struct redis_login *l = &c->login;
    char text[200];

    if (l->decided && l->status == STATUS_OK)
        return true;
    if (!l->decided)
        snprintf(text, sizeof text, "ERR AUTH <password> called without any "
                 "password configured for the default user. Are you sure your "
                 "configuration is correct?");
    else if (l->status != STATUS_UNAUTHENTICATED)
        snprintf(text, sizeof text, "%s %s",
                 l->status == STATUS_BUSY ? "TRYAGAIN" : "LOADING", l->why);
    else
        snprintf(text, sizeof text, "WRONGPASS %s",
                 l->why == logins_wrong
                     ? "invalid username-password pair or user is disabled."
                     : l->why);
    redis_error(out, text);
    return false;
}

void redis_auth(struct redis_client *c, const struct redis_args *a,
                struct buf *out)
{
    if (a->n > 3)
        redis_error(out, "ERR syntax error");
    else if (redis_logged_in(c, out))
        resp_simple(out, "OK");
}
