/* test_routes.c - HTTP routing and access control (access.c). */
#include "tests/unit/test.h"

#include <stdio.h>

#include "node/front/http/access.h"
#include "node/front/http/routes.h"
#include "node/shell/node.h"

#define NEAR "127.0.0.1:5"
#define FAR "192.0.2.1:5"

static struct node_options o = {
    .http_listen.host = "Bound.example",
    .client_advertise = "db.example:7410",
    .peer_advertise = "peer.example:7411",
    .http_names = "one.example,two.example",
};
static struct http_response refusal;
static const struct arrival loopback = {.loopback = true},
                            insecure = {.insecure = true};

/* Returns the matched page, or the HTTP status of the refusal. `host` may be
 * followed by more header fields. */
static unsigned ask(const char *peer, const char *line, const char *host)
{
    struct http_request r;
    char text[400];
    enum page page;
    size_t size;

    snprintf(text, sizeof text, "%s HTTP/1.1\r\nHost: %s\r\n\r\n", line, host);
    assert_int_equal(http_parse(slice_str(text), false, &r, &size),
                     HTTP_REQUEST);
    page = routes_find(&o, peer, &r, routes_match(&r), &refusal);
    return page ? page : refusal.code;
}

static void must_tell(const char *word)
{
    assert_non_null(
        memmem(refusal.body.data, refusal.body.size, word, strlen(word)));
}

/* Would break: a health probe with a mistyped path would report a healthy
 * node. */
TEST(pages_are_found_by_their_whole_path)
{
    assert_int_equal(ask(FAR, "GET /livez?x", "localhost"), PAGE_LIVE);
    assert_int_equal(ask(FAR, "HEAD /readyz", "localhost"), PAGE_READY);
    assert_int_equal(ask(NEAR, "GET /metrics?groups=0", "[::1]"), PAGE_METRICS);
    assert_int_equal(ask(NEAR, "GET /metrics?groups=1", "[::1]"), PAGE_GROUPS);
    assert_int_equal(ask(NEAR, "GET /metrics?groups=all", "[::1]"), 400);
    assert_int_equal(ask(NEAR, "GET /readyz/", "[::1]"), 404);
    must_tell("/readyz");
    assert_int_equal(ask(NEAR, "POST /livez", "[::1]"), 405);
    assert_string_equal(refusal.fields, "Allow: GET, HEAD\r\n");
}

/* Breaks if DNS rebinding or a cross-origin request gives another site
 * access. */
TEST(only_our_names_and_our_origin_are_served)
{
    static const char *const ours[] = {
        "192.0.2.9:1", "[fd00::1]:1", "LOCALHOST:7413", "bound.example",
        "db.example:1", "peer.example", "ONE.example", "two.example:80",
        "localhost:1\r\nOrigin: http://localhost:1"};
    static const char *const foreign[] = {
        "other.example", "one", "one.example.org", "e.example", "7410",
        "127.0.0.1.example", "localhost.example"};
    static const char *const origins[] = {
        "localhost:1\r\nOrigin: http://other.example",
        "localhost:1\r\nOrigin: http://localhost:2",
        "localhost:1\r\nOrigin: null", "localhost:1\r\nOrigin:"};

    for (unsigned i = 0; i < ARRAY_LEN(ours); i++)
        assert_int_equal(ask(NEAR, "GET /livez", ours[i]), PAGE_LIVE);
    for (unsigned i = 0; i < ARRAY_LEN(foreign); i++)
        assert_int_equal(ask(NEAR, "GET /livez", foreign[i]), 421);
    must_tell("http-names");
    for (unsigned i = 0; i < ARRAY_LEN(origins); i++)
        assert_int_equal(ask(NEAR, "GET /metrics", origins[i]), 403);
    must_tell("origin");
}

static bool logs_in(const char *authorization, struct basic_login *b)
{
    struct http_request r;
    static char text[1200];
    size_t size;

    snprintf(text, sizeof text,
             "GET / HTTP/1.0\r\nAuthorization: %s\r\n\r\n", authorization);
    assert_int_equal(http_parse(slice_str(text), false, &r, &size),
                     HTTP_REQUEST);
    return access_login(&r, b);
}

/* Would break: a password with a colon would be cut, a long one overflow. */
TEST(a_login_is_a_name_and_all_behind_the_first_colon)
{
    static const char *const bad[] = {"", "Basic", "Digest YTpi", "Basic YQ==",
                                      "Basic YTpi!", "Basic YTp"};
    char long_one[1000] = "Basic YTpi";
    struct basic_login b;

    assert_true(logs_in("bAsIc YW5uYTpzZTpzYW1l", &b));
    assert_true(slice_equal(b.user, slice_str("anna")));
    assert_true(slice_equal(b.secret, slice_str("se:same")));
    for (unsigned i = 0; i < ARRAY_LEN(bad); i++)
        assert_false(logs_in(bad[i], &b));
    for (size_t n = 3; n < 740; n += 3) {
        assert_int_equal(logs_in(long_one, &b), n <= sizeof b.bytes);
        memcpy(long_one + strlen(long_one), "YWFh", 5);
    }
}

/* Breaks if a proxy that rewrites Host blocks the console's writes, or admits
 * those of a page whose name was pointed at the proxy. */
TEST(a_browser_can_confirm_the_origin)
{
#define FROM(origin, site)                                                     \
    ask(NEAR, "GET /livez",                                                    \
        "[::1]:1\r\nOrigin: https://" origin "\r\nSec-Fetch-Site: " site)
    assert_int_equal(FROM("one.example", "same-origin"), PAGE_LIVE);
    assert_int_equal(FROM("[::1]:8443", "same-origin"), PAGE_LIVE);
    assert_int_equal(FROM("one.example", "same-site"), 403);
    assert_int_equal(FROM("other.example", "same-origin"), 403);
}

/* Breaks if the redirect leaves a proxy's prefix, or its host. */
TEST(the_redirect_keeps_a_path_prefix)
{
    static const char *const cases[][2] = {
        {"/a/b", "/a/b/"}, {"/a/", "/a/"}, {"/", ""},    {"", ""},
        {"//a", ""},       {"/\\a", ""},   {"/a;b", ""}, {"http:a", ""}};
    char text[64];

    for (unsigned i = 0; i < ARRAY_LEN(cases); i++) {
        snprintf(text, sizeof text, "[::1]\r\nX-Forwarded-Prefix: %s",
                 cases[i][0]);
        assert_int_equal(ask(NEAR, "GET /console", text), 302);
        snprintf(text, sizeof text, "Location: %sconsole/\r\n", cases[i][1]);
        assert_string_equal(refusal.fields, text);
    }
}

/* Would break: everybody in the network would learn the keyspaces' names. */
TEST(metrics_are_for_loopback_unless_they_are_open)
{
    static const char *const near[] = {NEAR, "127.9.9.9:5", "[::1]:5",
                                       "[::ffff:127.0.0.1]:5"};
    static const char *const far[] = {FAR, "[fd00::127]:5", "[::127.0.0.1]:5",
                                      "[::ffff:192.0.2.1]:5", ""};

    for (unsigned i = 0; i < ARRAY_LEN(near); i++)
        assert_int_equal(ask(near[i], "GET /metrics", "[::1]"), PAGE_METRICS);
    for (unsigned i = 0; i < ARRAY_LEN(far); i++)
        assert_int_equal(ask(far[i], "GET /metrics?groups=1", "[::1]"), 403);
    must_tell("metrics-open");
    assert_int_equal(ask(NULL, "GET /metrics", "[::1]"), PAGE_METRICS);
    o.metrics_open = true;
    assert_int_equal(ask(FAR, "GET /metrics", "[::1]"), PAGE_METRICS);
    o.metrics_open = false;
}

/* Breaks if an upgrade enables the API, or another site can use it. */
TEST(the_api_is_off_by_default_and_closed_to_other_sites)
{
    static const char session[] = "GET /console/api/session";

    assert_int_equal(ask(NEAR, "GET /v1/kv/a", "[::1]"), 404);
    must_tell("http-api");
    o.http_api = true;
    assert_int_equal(ask(NEAR, session, "[::1]"), 404);
    must_tell("http-console");
    assert_int_equal(ask(NEAR, "GET /", "[::1]"), 404);
    o.http_console = true;
    assert_int_equal(ask(NEAR, "GET /", "[::1]"), 302);
    assert_int_equal(ask(NEAR, session, "[::1]"), PAGE_ROUTE);
    assert_int_equal(ask(NEAR, session, "[::1]\r\nSec-Fetch-Site: same-site"),
                     403);
    assert_int_equal(ask(NEAR, "GET /console/%2e./a", "[::1]"), 400);
    assert_int_equal(ask(NEAR, "PUT /console/api/session", "[::1]"), 405);
    assert_string_equal(refusal.fields, "Allow: GET, HEAD, POST, DELETE\r\n");
    o.http_api = o.http_console = false;
}

static const struct route *route_of(const char *path)
{
    return routes_match(&(struct http_request){.raw_path = slice_str(path)});
}

/* Breaks if a keyspace's URL has other methods or body limits than /redis. */
TEST(a_keyspace_has_the_routes_of_redis)
{
    assert_ptr_equal(route_of("/redis/keyspace/a"), route_of("/redis"));
    assert_ptr_equal(route_of("/redis/db/1/pipeline"),
                     route_of("/redis/pipeline"));
    assert_ptr_equal(route_of("/redis/db/1/v1/kv"), route_of("/redis/get/a"));
}

/* Would break: a cluster without users would be open to its network. */
TEST(without_users_only_loopback_is_served)
{
    static const struct http_request r;

    assert_null(access_denies_anonymous(&loopback, &r));
    assert_null(access_denies_anonymous(&insecure, &r));
    assert_non_null(access_denies_anonymous(&(struct arrival){0}, &r));
    assert_non_null(
        access_denies_anonymous(&(struct arrival){.encrypted = true}, &r));
}

/* Breaks if a proxy on the node's machine makes all of its clients local. */
TEST(a_request_through_a_proxy_is_not_local)
{
    static const char *const names[] = {"Forwarded", "X-Forwarded-For", "Via",
                                        "x-forwarded-prefix", "X-Real-IP"};
    char text[64];

    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        const struct http_request r = {.fields = {{slice_str(names[i])}},
                                       .n_fields = 1};
        assert_non_null(access_denies_anonymous(&loopback, &r));
        assert_null(access_denies_anonymous(&insecure, &r));
        snprintf(text, sizeof text, "[::1]\r\n%s: 127.0.0.1", names[i]);
        assert_int_equal(ask(NEAR, "GET /metrics", text), 403);
        assert_int_equal(ask(NEAR, "GET /servingz", text),
                         ask(NEAR, "GET /servingz", "[::1]"));
    }
}
