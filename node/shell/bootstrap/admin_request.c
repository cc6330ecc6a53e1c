/* admin_request.c - see admin_request.h. */
#include "node/shell/bootstrap/admin_request.h"

#include <stdio.h>

#include "node/shell/node.h"
#include "node/shell/security/initial_admin.h"
#include "proto/auth/login.h"
#include "proto/auth/rights.h"
#include "proto/base/log.h"
#include "rpc/types.h"

enum { REQUEST_ID = 1, LOGIN_ID = 2, LOGIN_MS = 10000 };

void admin_request_send(struct conn *c, uint16_t type, duration timeout,
                        struct buf *payload)
{
    struct frame_header h = {.id = type == MESSAGE_AUTH ? LOGIN_ID : REQUEST_ID,
                             .remaining = timeout, .type = type,
                             .kind = FRAME_REQUEST};
    struct slice part = buf_slice(payload);

    if (conn_send(c, &h, &part, 1, CONN_NORMAL) != STATUS_OK)
        conn_close(c, STATUS_BUSY, "the send queue is full");
    if (payload->size)
        explicit_bzero(payload->data, payload->size);
    buf_release(payload);
}

void admin_request_login(const struct node *n, struct conn *c)
{
    const char *path = n->o.initial_admin_password_file, *fault;
    char password[INITIAL_PASSWORD_SIZE], peer[ADDRESS_MAX + 1];
    struct arrival way = {.encrypted = conn_stream(c)->ops->identity != NULL,
                          .insecure = n->o.security.insecure};
    struct buf payload = {0};

    conn_peer(c, peer);
    way.loopback = address_is_loopback(peer);
    if (!(path[0] || n->o.requirepass[0]) || !login_takes_secret(&way))
        return;
    snprintf(password, sizeof password, "%s", n->o.requirepass);
    fault = path[0] ? initial_admin_password(path, password) : NULL;
    if (fault) {
        log_warn("admin_password_not_read", "path=%s why=\"%s\"", path, fault);
        return;
    }
    auth_request_encode(
        &(struct auth_request){
            slice_str(path[0] ? INITIAL_ADMIN : RIGHTS_DEFAULT_USER),
            slice_str(password)},
        &payload);
    explicit_bzero(password, sizeof password);
    admin_request_send(c, MESSAGE_AUTH, MS(LOGIN_MS), &payload);
}

bool admin_request_is_login(const struct frame_header *h, struct slice payload,
                            bool *rejected)
{
    struct auth_reply m;

    if (h->id != LOGIN_ID)
        return false;
    *rejected = h->type == MESSAGE_AUTH_REPLY &&
                auth_reply_decode(payload, &m) == STATUS_OK &&
                m.status == STATUS_UNAUTHENTICATED;
    return true;
}
