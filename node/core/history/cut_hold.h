/* cut_hold.h - a data group's part in a cut (SAFETY, Cuts).
 *
 * On HOLD, the leader appends a CUT entry and answers at once. It replicates
 * and commits later entries as usual, but does not apply them (apply_hold()).
 * On RELEASE it resumes. It confirms the cut if
 *
 * - it had not begun to apply any later entry,
 * - the CUT was committed and raised the group's cut number, and
 * - a ReadIndex round after the RELEASE shows that its term still stands.
 *
 * A group has one hold at a time. A cut with a higher number replaces it. */
#ifndef NODE_CORE_HISTORY_CUT_HOLD_H
#define NODE_CORE_HISTORY_CUT_HOLD_H

#include "node/core/event.h"
#include "node/core/history/cut_message.h"

struct replica;

struct cut_hold {
    uint64_t id;     /* of the latest cut; 0 once it is confirmed */
    uint64_t number; /* the highest that this replica has proposed */
    uint64_t term;
    uint32_t driver; /* its node */
    bool applied, term_confirmed;
};

/* Handles a request from the driver on `node`. */
void cut_hold_on_message(struct shard *s, uint32_t node,
                         const struct cut_message *m, struct effects *fx);
/* Handles the result of the CUT entry or of the ReadIndex round. */
void cut_hold_on_reply(struct shard *s, struct origin to, enum op op,
                       enum status status);

#endif
