/* authenticate.h - the login of each request, and the console's login form.
 *
 * Every request carries its own login, because a proxy may send the requests of
 * several users on one connection. Credentials that equal the previous ones are
 * not checked or audited again until the users change. */
#ifndef NODE_FRONT_HTTP_AUTHENTICATE_H
#define NODE_FRONT_HTTP_AUTHENTICATE_H

#include "node/front/http/server.h"

/* Logs x->pass in with the request's credentials. Returns the statuses of
 * logins_try(), or DENIED. After INCOMPLETE, the connection resumes when the
 * password has been checked, and the caller must then call again. */
enum status authenticate(struct exchange *x, const struct http_request *r,
                         const char **why);
/* Returns true if the request's login is still valid, or if it needs none. */
bool authenticate_is_valid(const struct exchange *x);
/* The handler of /console/api/session. */
exchange_handler authenticate_session;

#endif
