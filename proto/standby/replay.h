/* replay.h - the requests with which a standby's agent applies log files to a
 * group that owns its slots.
 *
 * Both are the value of an OP_RESTORE with the key "-", and name their group.
 * The group logs its position and accepts only the page that starts there, so
 * agents may crash, retry or overlap. It does not check that one file continues
 * another: send only pages of files that the meta group has started.
 *
 * Besides the errors of any request, after which it may be sent again, a page
 * gets one of:
 *
 *   OK       the group has it, now or from an earlier request
 *   NOT_MET  the group is at another position, or is not (or not yet) a standby
 *            in this epoch; read the cluster's status and the position again
 *   CORRUPT, TOO_LARGE  the file has an invalid record
 *
 * The request for the position also gets NOT_MET if the group is no standby,
 * and DISK_FULL if it would take no page.
 *
 *   position  u32 generation | u64 sequence | u32 part | u32 item
 *   span      u64 epoch | from | to | u16 open slot | u8 hold, unless it is 0
 *
 * Little-endian. Pure. */
#ifndef PROTO_STANDBY_REPLAY_H
#define PROTO_STANDBY_REPLAY_H

#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/limits.h"

enum { REPLAY_NO_SLOT = SLOT_COUNT };

/* The first item that a group lacks. Ordered by its fields, from first to last.
 * It is zero after the base is loaded, and in a former primary. */
struct replay_position {
    uint32_t generation; /* in the timeline's name; a child's is higher */
    uint64_t sequence;   /* of the log file */
    uint32_t part, item;
};
int replay_position_compare(struct replay_position a, struct replay_position b);
void replay_position_encode(struct replay_position p, struct buf *out);
struct replay_position replay_position_read(struct reader *in);

/* Appends the request for a group's position. */
void replay_query_encode(uint32_t group, struct buf *out);
/* Decodes the value of its reply. Fails with BAD_MESSAGE. */
enum status replay_position_decode(struct slice bytes,
                                   struct replay_position *out);

/* What a page means for readers. All but the first need level 11. The last two
 * have no records, and the same position as `from` and `to`. */
enum replay_hold {
    REPLAY_PLAIN, /* reads may see it, and all earlier pages */
    REPLAY_HOLD,  /* reads wait for the rest of its run */
    REPLAY_SHOW,  /* all groups have the run that ends here, so reads go on */
    REPLAY_EASE,  /* from the leader: reads of a single slot wait no longer */
};

/* What a page covers. It is the key of the page's first item, a COPY_HERE. */
struct replay_span {
    uint64_t epoch; /* the role epoch that the agent saw */
    struct replay_position from, to;
    uint16_t open_slot; /* the page ends within it; or REPLAY_NO_SLOT */
    enum replay_hold hold;
};
void replay_span_encode(const struct replay_span *s, struct buf *out);
/* Fails with CORRUPT. */
enum status replay_span_decode(struct slice bytes, struct replay_span *out);

/* Appends the request for a page. `version` is the primary's highest. */
void replay_request_encode(uint32_t group, uint64_t version,
                           const struct replay_span *span, struct slice items,
                           struct buf *out);

#endif
