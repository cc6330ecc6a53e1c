/* over_limit.h - how a client recognizes a refusal by its user's limits. */
#ifndef PROTO_AUTH_OVER_LIMIT_H
#define PROTO_AUTH_OVER_LIMIT_H

/* The detail of such a BUSY begins with this. It is part of the protocol. */
#define OVER_LIMIT_PREFIX "the user's limit"
/* The same for a rate, which waiting always overcomes. */
#define OVER_RATE_PREFIX OVER_LIMIT_PREFIX " of requests or bytes"

#endif
