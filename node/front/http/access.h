/* access.h - checks the host, origin and credentials of HTTP requests. Pure. */
#ifndef NODE_FRONT_HTTP_ACCESS_H
#define NODE_FRONT_HTTP_ACCESS_H

#include "proto/auth/access.h"
#include "proto/auth/login.h"
#include "rpc/text/http.h"

struct node_options;

enum { PATH_PREFIX_MAX = 200 };

/* Returns true if the request's host is an IP address, localhost, a configured
 * or advertised name, or in http-names. This prevents DNS rebinding, in which a
 * foreign web page points its own name at this node. */
bool access_host_is_ours(const struct node_options *o,
                         const struct http_request *r);

/* Returns true if the Origin header is absent, or matches the request's host
 * and port. A proxy may have rewritten those, so it also suffices that Origin
 * has one of our names and the browser reports a same-origin request. */
bool access_origin_is_ours(const struct node_options *o,
                           const struct http_request *r);

/* Reads the path under which a proxy publishes this port from
 * X-Forwarded-Prefix, without a final slash. Returns false if the header is not
 * a plain absolute path. `*out` is empty then, and without the header. */
bool access_path_prefix(const struct http_request *r, struct slice *out);

/* Returns true if Sec-Fetch-Site reports a request from another origin. This
 * covers images, scripts and links, which send no Origin header. */
bool access_is_cross_site(const struct http_request *r);
bool access_is_browser(const struct http_request *r);
/* Returns true if Origin, or else X-Forwarded-Proto, indicates HTTPS. Any
 * client can forge these, so the result must never grant access. */
bool access_claims_https(const struct http_request *r);

/* Returns the reason why a cluster without users denies the API to this
 * request, or NULL if access is allowed. Here and for the metrics, a request
 * with a proxy's headers does not count as local. */
const char *access_denies_anonymous(const struct arrival *a,
                                    const struct http_request *r);

/* The name of the session cookie. It includes the port, because a browser
 * shares cookies among all nodes of one host. */
void access_cookie_name(const struct http_request *r, bool encrypted,
                        char *name, size_t size);

/* Returns NULL if `peer` ("host:port") may read the metrics without a login,
 * and otherwise the reason as a static string. */
const char *access_denies_metrics(const struct node_options *o,
                                  const char *peer,
                                  const struct http_request *r);

struct basic_login {
    struct slice user, secret; /* point into `bytes` or into the request */
    uint8_t bytes[ACCESS_NAME_MAX + 1 + ACCESS_PASSWORD_MAX + 3];
};

/* Parses the Authorization header: Basic (RFC 7617), "Bearer USER:SECRET", or
 * "Bearer TOKEN", which leaves `user` empty. Without that header, X-API-Key is
 * read like the text after "Bearer". Returns false if the login is missing,
 * malformed, too long or of another scheme. */
bool access_login(const struct http_request *r, struct basic_login *out);

#endif
