/* authenticate.c - see authenticate.h. */
#include "node/front/http/authenticate.h"

#include <jansson.h>
#include <stdio.h>

#include "node/front/http/access.h"
#include "node/front/http/json_text.h"
#include "node/front/logins.h"
#include "rpc/tls/secret.h"

enum { COOKIE_BYTES = 32 };

static void on_news(struct login_context *p, enum login_change news UNUSED)
{
    CONTAINER_OF(p, struct exchange, pass)->login_cached = false;
}

static void on_decided(struct login_context *p, enum status st, const char *why)
{
    struct exchange *x = CONTAINER_OF(p, struct exchange, pass);

    if (x->phase != PHASE_LOGIN)
        return;
    if (x->on_login) {
        x->on_login(x, st, why);
        return;
    }
    x->login_cached = st == STATUS_OK;
    x->login_error = st;
    x->login_why = why;
    server_resume(x, PHASE_HEAD);
}

struct login_context *exchange_login(struct exchange *x)
{
    static const struct login_context_events events = {
        .news = on_news, .decided = on_decided, .per_request = true};

    if (!x->pass.guard)
        login_context_begin(&x->pass, x->server->l, x->conn, LOGIN_BY_NETWORK,
                            &events);
    return &x->pass;
}

static const struct access *users_of(const struct exchange *x)
{
    return rights_access(x->server->l->rights);
}

static void forget_login(struct exchange *x)
{
    login_context_become(exchange_login(x), NULL, NULL);
    x->login_cached = false;
    x->session = NULL;
    x->on_login = NULL;
}

/* ---- Authorization and X-API-Key ---- */

/* The name of the token's user, or an empty name. */
static struct slice owner_of(const struct access *a, struct slice token)
{
    uint8_t digest[ACCESS_DIGEST_BYTES];

    secret_digest(token, digest);
    for (unsigned i = 0; i < a->n_users; i++) {
        const struct access_user *u = &a->users[i];
        for (unsigned k = 0; k < u->n_secrets && !u->disabled; k++)
            if (u->secrets[k].kind == SECRET_TOKEN &&
                secret_same(u->secrets[k].hash.data, digest))
                return u->name;
    }
    return slice_str("");
}

/* Tries to log in. If `user` is empty, `secret` must be a token, which
 * identifies its user. */
static enum status try_secret(struct exchange *x, struct slice user,
                              struct slice secret, const char **why)
{
    enum status st;

    if (!user.size)
        user = owner_of(users_of(x), secret);
    st = logins_try(&x->pass, user, secret, why);
    if (!user.size && *why != logins_need_tls)
        *why = "the token is unknown, or its user is disabled";
    return st;
}

static enum status by_header(struct exchange *x, const struct http_request *r,
                             struct slice header, bool api_key,
                             const char **why)
{
    enum status st = STATUS_UNAUTHENTICATED;
    uint8_t digest[ACCESS_DIGEST_BYTES];
    struct basic_login b;

    secret_digest(header, digest);
    digest[0] ^= api_key; /* the two headers read the same text differently */
    if (x->login_cached && !x->session && secret_same(digest, x->login))
        return STATUS_OK;
    forget_login(x);
    memcpy(x->login, digest, sizeof digest);
    *why = api_key ? "X-API-Key is empty or too long"
                   : "Authorization is not a valid Basic or Bearer login";
    if (access_login(r, &b))
        st = try_secret(x, b.user, b.secret, why);
    explicit_bzero(&b, sizeof b);
    x->login_cached = st == STATUS_OK;
    return st;
}

/* ---- cookies ---- */

/* Returns the session that the request's cookie names, or NULL. Also sets
 * x->cookie_name and x->cookie_secure. The cookie's name does not depend on
 * whether a proxy terminates TLS, because a GET may carry no header that
 * reveals this. */
static struct console_session *session_of(struct exchange *x,
                                          const struct http_request *r)
{
    const struct arrival *arrival = &exchange_login(x)->arrival;
    uint8_t id[ACCESS_DIGEST_BYTES];
    struct slice cookie;

    access_cookie_name(r, arrival->encrypted, x->cookie_name,
                       sizeof x->cookie_name);
    x->cookie_secure = arrival->encrypted || access_claims_https(r);
    if (!login_takes_secret(arrival) ||
        !http_cookie(r, x->cookie_name, &cookie))
        return NULL;
    secret_digest(cookie, id);
    return console_session_find(&x->server->sessions, id, node_now().ms);
}

/* Gives x->pass the rights of the request's console session, or none. */
static void by_cookie(struct exchange *x, const struct http_request *r)
{
    const struct console_session *s = session_of(x, r);
    struct access_secret token = {.kind = SECRET_TOKEN};

    if (s && x->login_cached && x->session == s && secret_same(s->id, x->login))
        return;
    forget_login(x);
    if (!s)
        return;
    token.hash = slice_of(s->token, sizeof s->token);
    login_context_become(&x->pass,
                         access_user_find(users_of(x), slice_str(s->user)),
                         s->by_token ? &token : NULL);
    memcpy(x->login, s->id, sizeof x->login);
    x->session = s;
    x->login_cached = true;
}

/* ---- requests ---- */

static enum status without_users(struct exchange *x,
                                 const struct http_request *r, const char **why)
{
    struct login_context *p = exchange_login(x);

    *why = access_denies_anonymous(&p->arrival, r);
    if (*why && !x->server->l->rights_unknown)
        return STATUS_DENIED;
    return authorize_allows(p, 0, "HTTP", why);
}

enum status authenticate(struct exchange *x, const struct http_request *r,
                         const char **why)
{
    enum status st = x->login_error;
    struct slice value;

    if (st != STATUS_OK) {
        x->login_error = STATUS_OK;
        *why = x->login_why;
        return st;
    }
    if (!users_of(x)->guarded)
        return without_users(x, r, why);
    if (http_field(r, "authorization", &value))
        return by_header(x, r, value, false, why);
    /* X-API-Key ranks last, because an API gateway may pass on its own key. */
    if (http_field(r, "x-api-key", &value) && !(x->route && session_of(x, r)))
        return by_header(x, r, value, true, why);
    if (!x->route) {
        *why = "metrics need a user with the right operate: send its name and "
               "token with HTTP Basic authentication";
        return STATUS_UNAUTHENTICATED;
    }
    by_cookie(x, r);
    st = authorize_allows(&x->pass, 0, "HTTP", why);
    if (st == STATUS_UNAUTHENTICATED)
        *why = "this cluster has users: send a Bearer token or X-API-Key, use "
               "Basic authentication, or log in to the console";
    if (st != STATUS_OK || r->method == HTTP_GET || r->method == HTTP_HEAD ||
        http_field(r, "origin", &value))
        return st;
    *why = "with a session cookie, this method requires an Origin header";
    return STATUS_DENIED;
}

bool authenticate_is_valid(const struct exchange *x)
{
    return !route_needs_login(x->route) ||
           (x->pass.who &&
            (!x->session ||
             console_session_is(x->session, x->login, node_now().ms)));
}

/* ---- /console/api/session ---- */

/* Responds with the user and the rights, and sets the session cookie. A NULL
 * `cookie` leaves the cookie unchanged, and "" deletes it. */
static void describe_session(struct exchange *x, const char *cookie)
{
    /* The names of the rights, in the order of the bits of enum right. */
    static const char *const rights[] = {"read", "write", "operate",
                                         "keyspaces", "admin"};
    const struct holder *who = x->pass.who;
    struct buf out = {0};
    char field[200 + PATH_PREFIX_MAX] = "";

    json_text_raw(&out, users_of(x)->guarded ? "{\"users\":true,\"user\":"
                                             : "{\"users\":false,\"user\":");
    if (who && who->user)
        json_text_string(&out, who->user->name);
    else
        json_text_raw(&out, "null");
    json_text_raw(&out, ",\"rights\":[");
    for (unsigned i = 0, n = 0; who && i < ARRAY_LEN(rights); i++)
        if (who->rights & 1u << i) {
            json_text_raw(&out, n++ ? "," : "");
            json_text_string(&out, slice_str(rights[i]));
        }
    json_text_raw(&out, "]}\n");
    if (cookie)
        snprintf(field, sizeof field,
                 "Set-Cookie: %s=%s; Path=%s; HttpOnly; "
                 "SameSite=Strict%s%s\r\n",
                 x->cookie_name, cookie, x->cookie_path,
                 x->cookie_secure ? "; Secure" : "",
                 cookie[0] ? "" : "; Max-Age=0");
    exchange_respond(x, (struct http_response){
        .code = 200, .type = EXCHANGE_JSON, .fields = field,
        .body = buf_slice(&out)});
    buf_release(&out);
}

static void begin_session(struct exchange *x, enum status st, const char *why)
{
    uint8_t bytes[COOKIE_BYTES], id[ACCESS_DIGEST_BYTES];
    char cookie[2 * COOKIE_BYTES + 1];
    struct console_session *s;

    if (st == STATUS_OK) /* check again: the token may have expired meanwhile */
        st = authorize_allows(&x->pass, 0, "HTTP", &why);
    if (st != STATUS_OK) {
        exchange_fail(x, st, why);
        return;
    }
    secret_random(bytes, sizeof bytes);
    secret_hex(bytes, sizeof bytes, cookie);
    secret_digest(slice_str(cookie), id);
    s = console_session_add(&x->server->sessions, id, x->pass.who->user,
                            node_now().ms);
    s->by_token = x->pass.by_token;
    memcpy(s->token, x->pass.token, sizeof s->token);
    describe_session(x, cookie);
}

static void log_in(struct exchange *x, struct slice body)
{
    json_t *form = json_loadb((const char *)body.data, body.size, 0, NULL);
    const char *user = json_string_value(json_object_get(form, "user"));
    const char *secret = json_string_value(json_object_get(form, "password"));
    const char *why = "the body must be a JSON object with the strings "
                      "\"user\" and \"password\"";
    enum status st = STATUS_INVALID;

    if (user && secret)
        st = try_secret(x, slice_str(user), slice_str(secret), &why);
    json_decref(form);
    if (st != STATUS_INCOMPLETE) {
        begin_session(x, st, why);
        return;
    }
    x->on_login = begin_session;
    server_pause(x, PHASE_LOGIN);
}

void authenticate_session(struct exchange *x, const struct http_request *r)
{
    struct console_session *s;
    struct slice prefix;
    const char *why;

    if (!users_of(x)->guarded) {
        enum status st = without_users(x, r, &why);
        if (st == STATUS_OK)
            describe_session(x, NULL);
        else
            exchange_fail(x, st, why);
        return;
    }
    if (r->method == HTTP_GET || r->method == HTTP_HEAD) {
        by_cookie(x, r);
        describe_session(x, NULL);
        return;
    }
    if (!access_path_prefix(r, &prefix)) {
        exchange_fail(x, STATUS_INVALID,
                      "X-Forwarded-Prefix must be one path of at most 200 "
                      "characters, such as /coatcheck");
        return;
    }
    snprintf(x->cookie_path, sizeof x->cookie_path, "%.*s/", (int)prefix.size,
             (const char *)prefix.data);
    s = session_of(x, r);
    if (s)
        console_session_end(s);
    forget_login(x);
    if (r->method == HTTP_POST)
        log_in(x, r->body);
    else
        describe_session(x, "");
}
