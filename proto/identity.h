/* identity.h - who a sender is to a group, so that no write of its is executed
 * twice, nor one that it has given up behind a later one.
 *
 * Each write gets a sequence number of this sender: a client, or a door that
 * writes for clients which have no identity. Groups remember results by
 * it until we say that a reply has arrived: everything below the oldest write
 * that has not ended. A write also says until when it may be executed, in the
 * cluster's time, which nodes tell with the map; so that a copy of it that was
 * delayed somewhere is refused for good.
 *
 * A sender has one identity for each group (struct identities): a group that is
 * stuck must not make the others remember more.
 *
 * Of a write that is given up a copy may still be on its way. It is dead as
 * soon as the group that has its slot has answered a write that said "replies
 * below have arrived" with a higher number, or its time is over. Slots move,
 * and no answer says which group gave it: so that is known only of writes to
 * the same slot (given_up.h). Writes behind it are valid at least as long as it
 * is, so that the group remembers what was said for as long as the copy could
 * come.
 *
 * Pure. See proto/op/operation.h, struct session. */
#ifndef PROTO_IDENTITY_H
#define PROTO_IDENTITY_H

#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/base/time.h"
#include "proto/op/operation.h"

/* A write's part in it; sequence 0: none. */
struct request_id {
    uint64_t sequence;
    uint64_t not_after;    /* 0: not sent yet */
    uint64_t acknowledged; /* as its first try said */
    struct request_id *older, *newer;
};

struct identity {
    uint8_t client[16];
    uint64_t next;              /* sequence to give */
    struct request_id *oldest, *newest;
    uint64_t heard;             /* some group knows that replies below it have
                                   arrived */
    uint64_t gave_up;           /* the highest that was given up */
    uint64_t open_until;        /* until then copies of writes that have ended
                                   may come; cluster time, 0: none */
    int64_t ahead;              /* cluster time minus our monotonic, ms */
    bool told;                  /* `ahead` is known */
};

/* `client`: 16 random bytes. */
void identity_init(struct identity *i, const uint8_t *client);

/* Give `id` the next number. It must be forgotten later. */
void identity_add(struct identity *i, struct request_id *id);
/* Its request has ended. One without a number is legal. */
void identity_forget(struct identity *i, struct request_id *id);

/* Keeps a sequence number unacknowledged. A refused write that takes a new
 * number needs this while later writes are in flight, because an acknowledged
 * number satisfies their `after`. A zeroed struct pins nothing. */
struct identity_pin {
    struct identity *of;
    struct request_id id;
};
/* Pins the number of `id`, unless `pin` holds a lower one of `i`. */
void identity_pin(struct identity *i, struct request_id *id,
                  struct identity_pin *pin);
void identity_unpin(struct identity_pin *pin);

/* Returns false if a request with this answer has neither changed nor revealed
 * any data, so that an earlier write may still be executed after it. */
bool identity_took_effect(enum status answer);

/* A node's idea of the cluster's time. */
void identity_told(struct identity *i, instant now, uint64_t clock_ms);
/* Ours, until one was told; wall clock. */
void identity_guess(struct identity *i, instant now, uint64_t wall_ms);

/* Was it refused for its time, which is not what the group's clock (in the
 * refusal; 0: none) takes? Then what told us the time was wrong: set not_after
 * to 0 and send again, unless a copy of it may still be on its way. */
bool identity_mistimed(const struct request_id *id, enum status why,
                       uint64_t clock_ms);

/* What is sent with it now. `remaining` is how long we shall wait for it; its
 * not_after is that of the first call. */
void identity_session(struct identity *i, struct request_id *id, instant now,
                      duration remaining, struct session *out);
/* The same into `payload`, which ends with a session's SESSION_BYTES. */
void identity_stamp(struct identity *i, struct request_id *id,
                    struct buf *payload, instant now, duration remaining);

/* ---- writes that are given up ---- */

/* Did the group itself say so, which looks for a first result before anything
 * else? Then no copy of the write can change anything any more. `clock_ms`: the
 * group's, in the answer; 0: none. All else is true of the last try only. */
bool identity_is_decided(enum status answer, uint64_t clock_ms);
/* `id` ends, and some try of it had no answer: a copy of it may still come. */
void identity_has_copies(struct identity *i, const struct request_id *id);
/* `id`, sent at least once, is about to be forgotten, undecided. */
void identity_gave_up(struct identity *i, const struct request_id *id);
/* `id` was decided. (What is too late is refused before anything it says of
 * others is looked at.) */
void identity_answered(struct identity *i, const struct request_id *id,
                       enum status answer);
/* Was a write that was given up, number `sequence`, outrun by an answer? Then
 * its void is likely to be answered too. It need not be dead. */
static inline bool identity_is_outrun(const struct identity *i,
                                      uint64_t sequence)
{
    return sequence < i->heard;
}
/* May copies of writes still be on their way? Also while one has not ended. If
 * not the group may forget all of it (OP_LEAVE). */
bool identity_is_open(const struct identity *i, instant now);

/* ---- one for each group ---- */

struct identities {
    uint8_t client[16];
    struct identity **v;        /* by group; NULL: nothing was sent there */
    uint32_t n;
    struct identity time;       /* only its idea of the time, for new ones */
};

/* `client`: 16 random bytes; each group is told others made of them, so that a
 * write may keep its own when its slot has moved. */
void identities_init(struct identities *s, const uint8_t *client);
void identities_release(struct identities *s);
/* The one for `group`, made if need be. It stays where it is. */
struct identity *identities_of(struct identities *s, uint32_t group);

#endif
