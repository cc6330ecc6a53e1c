/* referrals.h - the hosts that a sentinel has just sent here for a replica.
 *
 * Every node accepts writes, and therefore calls itself a master. But ioredis
 * and Ruby's client reject a replica that does. So a sentinel that lists
 * replicas tells them the client's host, and each reports the role of a replica
 * once, to a new connection from there. A client that gets the wrong role asks
 * the sentinels again.
 *
 * The message is a MAIL frame:
 *
 *   u8 SENTINEL_REFERRAL_KIND | u32 sentinel_view_hash_host()
 *
 * Pure: `now` is always an argument. The oldest referral makes room. */
#ifndef NODE_FRONT_REDIS_SENTINEL_REFERRALS_H
#define NODE_FRONT_REDIS_SENTINEL_REFERRALS_H

#include "proto/base/time.h"

enum {
    SENTINEL_REFERRAL_KIND = 130, /* distinct from all other kinds of mail */
    SENTINEL_REFERRAL_BYTES = 5,
    SENTINEL_REFERRAL_MS = 1000,  /* its lifetime */
    SENTINEL_REFERRALS_MAX = 256,
};

/* Zeroed, it is empty. */
struct sentinel_referrals {
    unsigned oldest;
    struct sentinel_referral {
        uint32_t host;
        instant until;
    } v[SENTINEL_REFERRALS_MAX];
};

static inline void sentinel_referrals_add(struct sentinel_referrals *r,
                                          uint32_t host, instant now)
{
    r->v[r->oldest] = (struct sentinel_referral){
        host, instant_add(now, MS(SENTINEL_REFERRAL_MS))};
    r->oldest = (r->oldest + 1) % SENTINEL_REFERRALS_MAX;
}

/* Removes a referral of `host`. Returns false if it has none. */
static inline bool sentinel_referrals_take(struct sentinel_referrals *r,
                                           uint32_t host, instant now)
{
    for (unsigned i = 0; i < SENTINEL_REFERRALS_MAX; i++)
        if (r->v[i].host == host && !instant_reached(now, r->v[i].until)) {
            r->v[i].until = now;
            return true;
        }
    return false;
}

#endif
