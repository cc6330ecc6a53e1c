/* catch_up.h - after a late event loop, reads replies before requests expire.
 *
 * libuv may run the tick before it polls. A late tick would then time out or
 * resend requests whose replies have long been in the socket. So a bounded
 * number of ticks is skipped while there is unread input. */
#ifndef CLIENT_ENGINE_TIMING_CATCH_UP_H
#define CLIENT_ENGINE_TIMING_CATCH_UP_H

#include "proto/base/time.h"

struct coat_client;

struct catch_up {
    instant ticked_at;
    instant horizon;  /* deadlines up to this time may expire */
    unsigned skipped; /* ticks since then */
};

/* Call first in each tick. Returns true if the tick must be skipped. */
bool catch_up_skips(struct coat_client *c);

#endif
