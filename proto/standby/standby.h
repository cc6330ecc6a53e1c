/* standby.h - the requests that change a cluster's role and a standby's
 * position, and the status that describes both.
 *
 * role_table.h lists the states and their transitions. The map has the role
 * (struct map_role). See docs/internals/standbys.md.
 *
 * A request is the value of an OP_ARCHIVE to group 0 (archive.h). It fails with
 * NOT_MET if it does not fit the cluster's state. So may the retry of one that
 * succeeded: read the status, and ask standby_refusal() for the reason.
 *
 * Structs are encoded field by field, little-endian. Times are in ms since
 * 1970. Pure. */
#ifndef PROTO_STANDBY_STANDBY_H
#define PROTO_STANDBY_STANDBY_H

#include "proto/archive/archive_file.h"

/* The primary is quiet after the longest time between its cuts and this margin,
 * within which a stalled one's first heartbeat arrives. So this is the
 * shortest outage that allows a promotion without --even-if-alive. */
enum { STANDBY_QUIET_MARGIN_MS = 4000 };

enum {
    STANDBY_TIMELINE_BYTES = 16, /* both include the NUL */
    STANDBY_TEXT_BYTES = 256,
    STANDBY_TIMEOUT_MAX_MS = 3600000,
};

static inline bool standby_id_is_known(const uint8_t id[ID_BYTES])
{
    return memcmp(id, (const uint8_t[ID_BYTES]){0}, ID_BYTES) != 0;
}

/* A cut in the archive. Zeroed means none. */
struct standby_position {
    char timeline[STANDBY_TIMELINE_BYTES];
    struct archive_point cut;
    uint64_t version, clock; /* as in struct archive_log */
};

/* Compares sequence numbers and IDs. */
static inline bool standby_same_cut(struct archive_point a,
                                    struct archive_point b)
{
    return a.sequence == b.sequence && a.id == b.id;
}

/* Why the agent is not following the archive. Stored: never renumber. */
enum standby_trouble {
    STANDBY_TROUBLE_NONE,
    STANDBY_TROUBLE_WAITING,     /* for a base, or a new primary's timeline */
    STANDBY_TROUBLE_UNREACHABLE, /* the archive cannot be read or written */
    STANDBY_TROUBLE_REFUSED,     /* a group does not accept pages */
    /* These last until an operator acts. */
    STANDBY_TROUBLE_FORK,
    STANDBY_TROUBLE_GAP,
    STANDBY_TROUBLE_DAMAGE,
    STANDBY_TROUBLE_FOREIGN,
    STANDBY_TROUBLE_LEVEL,
    STANDBY_TROUBLE_LAST = STANDBY_TROUBLE_LEVEL,
};

/* ---- requests ---- */

/* All but STATUS need the current role epoch. Logged: never renumber. */
enum standby_kind {
    STANDBY_STATUS = 1, /* returns a standby_status; linearizable */

    /* ---- from a standby's agent ----
     *
     * Each takes or renews the lease for `agent`, and is refused if another
     * agent has it. This is the lease of ARCHIVE_REPORT and ARCHIVE_RESIGN. It
     * outlasts role changes, so an agent must keep its number.
     *
     * Each also records `trouble`, `text` and `can_write`, raises
     * known_generation to `generation`, and sets the cluster's lineage to
     * `cluster` (the label's) unless that is zero. Another lineage than before
     * is refused.
     *
     * A catalog may fail with CORRUPT, WRONG_VERSION or TOO_LARGE, or with BUSY
     * until the groups have purged dropped keyspaces. A BEGIN that gets BUSY
     * has started its file, and must be repeated before any page is sent. */

    STANDBY_REPORT,
    /* Ends the loading at `position`, and applies `catalog`. All groups must
     * have taken their slots. Clients are admitted by the first of the agent's
     * requests, from this one on, that is not `behind`. */
    STANDBY_OPEN,
    /* Starts the file, or run of files, from `previous` to the later `position`
     * on the same timeline. Applies `catalog`, unless it is empty. `previous`
     * is the cluster's position, or the file in progress, which this ends. */
    STANDBY_BEGIN,
    /* All groups have applied the file in progress, `position`. */
    STANDBY_END,
    /* Moves from `previous` to `position`, the start of a child timeline. Its
     * version and clock may be 0. */
    STANDBY_JUMP,
    /* After FORCE: the marker of `generation` is written, and the archive has
     * nothing after `position`. Starts the promotion. */
    STANDBY_DRAINED,

    /* ---- from a primary's agent ---- */

    /* `cluster`, which may be unknown, was promoted later with `generation`. An
     * operator who sees that cluster adds its parent cut as `position`. */
    STANDBY_DEPOSE,

    /* ---- from the operator ---- */

    /* Stops writes for at most `timeout_ms`, to hand over to `cluster`. While
     * demoting for the same successor, sets a new deadline. */
    STANDBY_DEMOTE,
    STANDBY_RESUME, /* cancels a DEMOTE, or a drain that a rival has won */
    /* Commits the switch to `cluster`, which will have `generation`. `position`
     * is the successor's, and must be the final cut. */
    STANDBY_YIELD,
    /* The primary has yielded to this cluster, at the final cut `position.cut`
     * and with `generation`. */
    STANDBY_PROMOTE,
    /* Sets `draining`. The role and its epoch stay until DRAINED. */
    STANDBY_FORCE,
    /* Promotes without the agent, also while draining, unless a file is in
     * progress. Takes the generation after known_generation. */
    STANDBY_FORCE_NOW,

    /* ---- from LEVEL_OF_ROLE_RECOVERY on ---- */

    /* `agent`, which can CONFIRM, has seen that the primary was alive at
     * `alive_ms`. A deposed cluster's also reports that primary's marker,
     * settings and position.version, and `trouble`, `text` and `can_write`. */
    STANDBY_OBSERVE,
    /* Asks the agent to CONFIRM a forced promotion within `timeout_ms`.
     * `cancels` must be the state's, so that no retry undoes a CANCEL. */
    STANDBY_PREPARE,
    /* The agent has just written to the archive. Acts like FORCE. */
    STANDBY_CONFIRM,
    STANDBY_CANCEL, /* withdraws a PREPARE */
    /* Promotes a deposed cluster. After CONFIRM, the agent gives the marker's
     * `generation`, and as `position` the final cut if that is archived.
     * Without a generation, it acts like FORCE_NOW. */
    STANDBY_RETURN,
    /* An `unmarked` primary has written the marker of `generation`. */
    STANDBY_CLAIM,
    /* Gives up the file in progress. The standby then follows no more. */
    STANDBY_ABANDON,
    /* Like FORCE_NOW, after ABANDON, once all groups have ended that file. */
    STANDBY_FORCE_TORN,
    STANDBY_SET_PRESENCE, /* stores `has_standby` in a primary's map */
    STANDBY_SET_WAIT,     /* stores `timeout_ms` as its startup wait */
    /* Cancels the slot moves that a primary has planned itself, and starts none
     * for STANDBY_HOLD_MS, so that a switch can begin. */
    STANDBY_HOLD_MOVES,
    STANDBY_KIND_LAST = STANDBY_HOLD_MOVES,
};

enum { STANDBY_HOLD_MS = 30000 };

static inline bool standby_kind_takes_lease(enum standby_kind kind)
{
    return kind >= STANDBY_REPORT && kind <= STANDBY_DRAINED;
}

struct standby_request {
    enum standby_kind kind;
    uint64_t epoch; /* the role epoch that the sender saw */
    uint64_t agent;
    uint64_t generation;
    uint8_t cluster[ID_BYTES];
    uint64_t timeout_ms;
    struct archive_point previous;
    struct standby_position position;
    enum standby_trouble trouble;
    char text[STANDBY_TEXT_BYTES];
    bool behind;          /* the archive may have more than was applied */
    bool can_write;       /* the agent's last probe of the archive succeeded */
    /* These are encoded only from STANDBY_OBSERVE on. */
    uint64_t alive_ms, interval_ms, fence_ms, cancels;
    bool has_standby;
    struct slice catalog; /* borrowed */
};
/* Appends the whole value of the OP_ARCHIVE. */
void standby_request_encode(const struct standby_request *r, struct buf *out);
/* Fails with BAD_MESSAGE, or with INVALID if a field is out of range. */
enum status standby_request_decode(struct slice value,
                                   struct standby_request *out);

/* ---- status ---- */

/* What the meta group stores besides the map. */
struct standby_state {
    uint64_t changed_ms; /* the last role change or FORCE; 0: none */
    /* The highest that the cluster has had, seen or yielded to. */
    uint64_t known_generation;
    /* The primary's archive settings, which a promotion takes over. */
    uint64_t interval_ms, fence_ms;

    /* Set by DEMOTE (without a generation), YIELD and DEPOSE. Both fields stay
     * until the cluster resumes or is promoted. */
    struct archive_marker successor;
    struct archive_point final_cut; /* zeroed until it is taken */
    /* While demoting. Also the end of a promotion's wait for the fence. */
    uint64_t deadline_ms;
    uint64_t moves_held_until_ms; /* see STANDBY_HOLD_MOVES. Level 8 */

    /* A standby's; zeroed in other roles. */
    struct standby_position position; /* all groups have it; none if loading */
    struct standby_position file;     /* in progress */
    uint64_t advanced_ms;             /* when the position last changed */
    uint64_t users_ms;                /* when a catalog last changed users */
    bool catalog_pending;             /* `file` needs another BEGIN */
    /* A deposed cluster has these too. */
    bool draining, can_write;
    enum standby_trouble trouble;
    char text[STANDBY_TEXT_BYTES];

    /* The last promotion's, until the cluster yields. The first cut has the
     * parent's data and sequence number. The next cut has a catalog. */
    struct standby_position parent;
    struct archive_point first_cut; /* zeroed until it is taken */

    /* The rest is zero below LEVEL_OF_ROLE_RECOVERY. */
    uint64_t observer, observed_ms; /* the last OBSERVE's agent and time */
    uint64_t alive_ms, heard_ms;    /* as observed, and when that changed */
    uint64_t rival_version;         /* the highest observed */
    uint64_t prepared_until_ms, cancels;
    bool unmarked;  /* promoted without the archive, and no CLAIM since */
    bool abandoned; /* after ABANDON */
    struct standby_position fork; /* the successor's parent cut, if given */
};
/* The stored form, for a cluster with this feature level. */
void standby_state_encode(const struct standby_state *s, uint32_t level,
                          struct buf *out);
/* Fails with CORRUPT or WRONG_VERSION. */
enum status standby_state_decode(struct slice bytes, struct standby_state *out);

struct standby_status {
    uint8_t cluster[ID_BYTES];
    struct map_role role; /* its `lineage` is map_lineage() */
    uint32_t level;
    bool loading; /* it does not have its base yet */
    bool moving;  /* slots are moving, or about to */
    /* All data groups are known to have applied the role. If not, the blocker
     * in `archive` names one. */
    bool settled;
    struct standby_state state;
    /* The clock, the agent's lease and the blocker are valid in every role. */
    struct archive_status archive;

    uint64_t startup_wait_ms; /* map_startup_wait() */
    bool needs_hold; /* a switch should send STANDBY_HOLD_MOVES now */
    bool has_standby;
    bool unchecked; /* writes wait for the agent to look at the archive */
    bool idle;      /* nothing changes, so fewer cuts are listed */
};

static inline bool standby_is_prepared(const struct standby_status *s)
{
    return s->archive.now_ms < s->state.prepared_until_ms;
}

void standby_status_encode(const struct standby_status *s, struct buf *out);
/* Ignores bytes after the known fields. Fails with BAD_MESSAGE. */
enum status standby_status_decode(struct slice bytes,
                                  struct standby_status *out);

/* Returns why a cluster with this status refuses `r`, as static text such as
 * "slots are moving", or NULL if it does not. */
const char *standby_refusal(const struct standby_status *s,
                            const struct standby_request *r);

#endif
