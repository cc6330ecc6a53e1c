/* access.h - who may ask the HTTP door for what. Pure. */
#ifndef NODE_FRONT_HTTP_ACCESS_H
#define NODE_FRONT_HTTP_ACCESS_H

#include "proto/auth/access.h"
#include "proto/auth/login.h"
#include "rpc/text/http.h"

struct node_options;

/* Does the request name this node as its host: by an address, as localhost, as
 * it is configured or advertised, or by one of http-names? Whoever owns another
 * name can let it point here, and his page in a browser would be let in. */
bool access_host_is_ours(const struct node_options *o,
                         const struct http_request *r);

/* Was it made by no page at all, or by one of this port? */
bool access_origin_is_ours(const struct http_request *r);

/* Does the browser report that a page of another origin made the request?
 * Images, scripts and links send no Origin. */
bool access_is_cross_site(const struct http_request *r);
bool access_is_browser(const struct http_request *r);
/* Does the browser, or else a proxy, say that the page uses TLS? Any client can
 * say so, so this may only restrict. */
bool access_says_https(const struct http_request *r);

/* Why a cluster without users does not serve its API here, or NULL. */
const char *access_denies_anonymous(const struct arrival *a);

/* The name of the session cookie. It includes the port, because a browser
 * shares cookies among all nodes of one host. */
void access_cookie_name(const struct http_request *r, bool encrypted,
                        char *name, size_t size);

/* May who connects from `peer` ("host:port", conn_peer()) have the metrics
 * without a login? NULL: yes; else why not, static text. */
const char *access_denies_metrics(const struct node_options *o,
                                  const char *peer);

struct basic_login {
    struct slice user, secret; /* in `bytes`, or in the request */
    uint8_t bytes[ACCESS_NAME_MAX + 1 + ACCESS_PASSWORD_MAX + 3];
};

/* Read Authorization: Basic (RFC 7617), "Bearer USER:SECRET", or "Bearer
 * TOKEN", which leaves `user` empty. False: it is missing, of another scheme,
 * malformed, or longer than any login. */
bool access_login(const struct http_request *r, struct basic_login *out);

#endif
