/* transfers.h - the follower's calls to the archive, from their start until
 * their result is used. Pure. */
#ifndef CLIENT_AGENT_FOLLOW_TRANSFERS_H
#define CLIENT_AGENT_FOLLOW_TRANSFERS_H

#include "client/agent/follower.h"

enum transfer_state {
    TRANSFER_FREE,
    TRANSFER_QUEUED,
    TRANSFER_ACTIVE,
    TRANSFER_DONE,
    TRANSFER_DROPPED, /* active, but its result is not wanted */
};

struct transfer {
    enum transfer_state state;
    struct follower_transfer call;
    instant started;
    /* When done; see follower_transferred(). A NUL follows the bytes. */
    enum status status;
    struct buf bytes;
};

/* Starts zeroed. */
struct transfers {
    instant now; /* set by the owner */
    instant finished_at;
    struct transfer all[FOLLOWER_TRANSFERS_MAX];
};
void transfers_release(struct transfers *t);

/* Starts a transfer as `*handle` if that is NULL and there is room. Returns
 * true once it is done. */
bool transfers_poll(struct transfers *t, struct transfer **handle,
                    enum follower_transfer_kind kind, const char *name);
/* Gives up `*handle`, in any state, and sets it to NULL. Accepts NULL. */
void transfer_drop(struct transfer **handle);
/* Fails if the storage did. A missing file is not a failure. */
bool transfer_check(const struct transfer *t, struct follow_trouble *trouble);
/* Returns true if one has been active, and none has ended, for `limit`. */
bool transfers_are_stalled(const struct transfers *t, duration limit);

/* See follower_next_transfer() and follower_transferred(). */
bool transfers_next(struct transfers *t, struct follower_transfer *out);
void transfers_finish(struct transfers *t, unsigned ticket, enum status status,
                      struct slice bytes);

#endif
