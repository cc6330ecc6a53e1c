/* admin_request.h - one request from a node that is not a member yet to another
 * node's client port, optionally after a login as the initial admin.
 *
 * The password is sent only over a connection on which this node would accept
 * one. The request follows even if the login fails, because a certificate may
 * authorize it. Runs on the main loop. */
#ifndef NODE_SHELL_BOOTSTRAP_ADMIN_REQUEST_H
#define NODE_SHELL_BOOTSTRAP_ADMIN_REQUEST_H

#include "rpc/oneshot.h"

struct node;

/* Sends a login as the initial admin. Call from oneshot_options.say, with
 * oneshot_options.skip set. Reads initial-admin-password-file again each time.
 * Without it, logs in as `default` if the node has `requirepass`. */
void admin_request_login(const struct node *n, struct conn *c);
/* Call from oneshot_options.skip. Returns true if the frame is the reply to the
 * login, and then sets `*rejected` if the password was rejected. */
bool admin_request_is_login(const struct frame_header *h, struct slice payload,
                            bool *rejected);
/* Send a request, and release `payload`. */
void admin_request_send(struct conn *c, uint16_t type, duration timeout,
                        struct buf *payload);

#endif
