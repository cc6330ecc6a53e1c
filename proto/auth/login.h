/* login.h - login messages, and the access that a connection has before login.
 *
 * A login is local to its connection; other nodes are not informed.
 *
 * Pure. Decoded messages point into the input. */
#ifndef PROTO_AUTH_LOGIN_H
#define PROTO_AUTH_LOGIN_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"

/* See client.proto, AuthRequest. An empty request queries the current user. */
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
/* Both decoders fail with BAD_MESSAGE. */
enum status auth_request_decode(struct slice bytes, struct auth_request *m);
enum status auth_reply_decode(struct slice bytes, struct auth_reply *m);

/* ---- access before login ---- */

enum certified {
    CERTIFIED_NOT,
    CERTIFIED_USER,  /* user certificate signed by the cluster's CA */
    CERTIFIED_ADMIN, /* user certificate with the name "admin" */
    CERTIFIED_NODE,
};

/* The properties of a newly accepted connection. */
struct arrival {
    bool owner;     /* root or the daemon's user, on the admin socket */
    bool loopback;  /* the client is on this machine */
    bool encrypted;
    bool insecure;  /* the node is configured to trust its network */
    enum certified certified;
};

enum entry {
    ENTRY_ALL,       /* unrestricted access */
    ENTRY_CERTIFIED, /* logged in as the certificate's user, if any */
    ENTRY_ANONYMOUS,  /* no access until login */
};

/* Returns the initial access of a connection. `guarded` means that the cluster
 * has or had users. A node certificate grants full access, because it opens the
 * peer port anyway. */
enum entry login_entry(const struct arrival *a, bool guarded);
/* Returns true if the connection is private enough for a password or token. */
bool login_takes_secret(const struct arrival *a);

#endif
