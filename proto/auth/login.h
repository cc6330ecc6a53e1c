/* login.h - how a connection comes to be somebody's: the messages, and who is
 * let in without one.
 *
 * A login belongs to its connection; nothing of it is known to other nodes.
 *
 * Pure. What decoders give borrows from the bytes. */
#ifndef PROTO_AUTH_LOGIN_H
#define PROTO_AUTH_LOGIN_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"

/* See client.proto, AuthRequest. Both empty: who am I? */
struct auth_request {
    struct slice user, secret;
};

/* See client.proto, AuthReply. */
struct auth_reply {
    enum status status;
    struct slice detail;
    struct slice user;
    uint64_t epoch;
    struct slice cluster; /* empty: the node does not identify itself */
    uint32_t node;
};

void auth_request_encode(const struct auth_request *m, struct buf *out);
void auth_reply_encode(const struct auth_reply *m, struct buf *out);
/* BAD_MESSAGE */
MUST_CHECK enum status auth_request_decode(struct slice bytes,
                                           struct auth_request *m);
MUST_CHECK enum status auth_reply_decode(struct slice bytes,
                                         struct auth_reply *m);

/* ---- before any message ---- */

enum certified {
    CERTIFIED_NOT,
    CERTIFIED_USER,  /* by a certificate of the cluster's authority, */
    CERTIFIED_ADMIN, /* ... whose user is named "admin" */
    CERTIFIED_NODE,
};

/* What is known of a connection when it has come. */
struct arrival {
    bool owner;     /* root or the daemon's own user, by the admin socket */
    bool loopback;  /* from this machine */
    bool encrypted;
    bool insecure;  /* the node was told to trust its network */
    enum certified certified;
};

enum entry {
    ENTRY_ALL,       /* nothing is denied to it */
    ENTRY_CERTIFIED, /* it is its certificate's user, if there is one */
    ENTRY_STRANGER,  /* nothing is allowed until it has logged in */
};

/* `guarded`: the cluster has users, or had. A node's certificate opens the
 * peer port, and so everything. */
enum entry login_entry(const struct arrival *a, bool guarded);
/* May a password or a token come by this connection? Not where others on the
 * way can read it. */
bool login_takes_secret(const struct arrival *a);

#endif
