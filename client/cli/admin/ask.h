/* ask.h - ask named nodes one thing each, all at once, and wait.
 *
 * For what is not routed by key: map, status, init. One connection per node,
 * tried once. If its address fails, is slow or leads elsewhere, a second one
 * goes to `via`, which relays the request. Blocking, on a loop of its own. */
#ifndef CLIENT_CLI_ADMIN_ASK_H
#define CLIENT_CLI_ADMIN_ASK_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/base/time.h"
#include "rpc/net/address.h"
#include "rpc/tls/tls_context.h"

struct login;

/* One connection of a question; private. */
struct ask_leg {
    struct ask *ask;
    struct dialer *dialer; /* NULL: not begun */
    uint32_t node;         /* that has identified itself */
    bool identified, over;
    bool held; /* an unknown node: its status is asked if the relay fails */
};

struct ask {
    /* the question */
    struct address address;  /* no host: only through `via` */
    struct tls_context *tls; /* NULL: plain. The same in all of one call */
    uint16_t type;        /* of the message */
    struct slice payload; /* borrowed */
    bool anonymous;       /* without a login */
    /* If there is `goes_on`: this OperateRequest goes before it, on the same
     * connection. Unless the reply to that is liked all ends UNAVAILABLE. */
    struct slice first;   /* borrowed */
    bool (*goes_on)(struct slice reply);
    const void *user;
    /* for an address that the user has not named */
    const uint8_t *cluster; /* borrowed; nothing is sent to another one */
    uint32_t node;          /* who has to answer; 0: any of its nodes */
    struct address via;     /* an endpoint that works; no host: none */
    /* the answer */
    enum status status;   /* OK: `reply` is the answer's payload; CONNECTION,
                             TIMEOUT, or what an ErrorReply said */
    struct buf reply;
    char detail[256];     /* why, if not OK */
    bool sent;            /* the question has left */
    uint32_t answered_by; /* of MESSAGE_MAP: the node's id, if it tells */
    /* private */
    struct asking *asking;
    struct ask_leg direct, fallback;
    bool done;
};

/* From now on each connection of this process logs in first. Copies. */
void ask_login(const struct login *l);

/* Ask all `n`. Returns when each has an answer or `timeout` has passed. */
void ask_all(struct ask *asks, unsigned n, duration timeout);
/* The same; until then `tell` (may be NULL) hears ten times a second how many
 * have ended. */
typedef void ask_tell(unsigned ended, void *user);
void ask_all_telling(struct ask *asks, unsigned n, duration timeout,
                     ask_tell *tell, void *user);
/* The same; but after an answer that `suffices` the others have only `grace`
 * more. */
typedef bool ask_suffices(const struct ask *a);
void ask_any(struct ask *asks, unsigned n, duration timeout,
             ask_suffices *suffices, duration grace);
/* Free the replies. */
void ask_release(struct ask *asks, unsigned n);

#endif
