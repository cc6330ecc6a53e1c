/* staging.h - copies the pages of a round's large collections to the groups
 * that get them, before the round is decided (node/machine/txn/transfer.h).
 *
 * One batch is under way at a time, which bounds memory and keeps pace with the
 * target's store. A failed request is repeated, so a transfer survives new
 * leaders in both groups. */
#ifndef NODE_CORE_TXN_STAGING_H
#define NODE_CORE_TXN_STAGING_H

#include "proto/base/time.h"
#include "proto/op/operation.h"

struct coordinator;
struct effects;
struct reply;
struct shard;

/* Part of a round. Zero-initialized. */
struct staging {
    uint64_t first_ticket; /* the requests of a step have consecutive IDs */
    unsigned sent, waiting;
    enum status failure;   /* of one of those requests, or OK */
    instant progress;      /* when it began or last advanced; 0: not begun */
    instant again;
    bool unanswered;       /* at the start, the session was valid and unused */
};

/* Returns OK once all pages are staged, INCOMPLETE until then, or the status
 * with which the round must fail. */
enum status staging_advance(struct shard *s, struct coordinator *c,
                            struct effects *fx);
/* Handles the reply to a request of `c`'s round, and ignores other tickets. */
void staging_on_reply(struct shard *s, struct coordinator *c, uint64_t ticket,
                      const struct reply *r);

/* Extends the session under which the round is about to be decided, if staging
 * has used up its time. Otherwise a long transfer could never commit. */
void staging_extend_session(const struct shard *s, const struct coordinator *c,
                            struct session *session);

#endif
