/* archive.h - the requests of an archive's agent and of `coatcheck archive`.
 *
 * While archiving is on, the cluster regularly takes a cut: a consistent point
 * in the logs of all groups (docs/internals/history.md). The meta group lists
 * the valid cuts under consecutive sequence numbers until they are archived.
 *
 * OP_ARCHIVE is routed by the group in its value, like OP_BACKUP, and its key
 * is "-". It needs an administrator. Every request may be repeated, and
 * replies from the meta group are linearizable.
 *
 *   request  u32 kind | u32 group | the u64 fields in order | u32 bytes | at
 *   status   the fields in order
 *   cut      the u64 fields in order | u32 size, groups | u32 size, catalog
 *
 * Times are in ms since 1970, on the meta group's clock. Little-endian.
 * Pure. */
#ifndef PROTO_ARCHIVE_ARCHIVE_H
#define PROTO_ARCHIVE_ARCHIVE_H

#include "proto/backup/backup_file.h"

enum {
    ARCHIVE_INTERVAL_MIN_MS = 50,
    ARCHIVE_INTERVAL_MAX_MS = 3600000,
    ARCHIVE_FENCE_OFF = 1,
    ARCHIVE_FENCE_MIN_MS = 5000,
    ARCHIVE_FENCE_MAX_MS = 3600000,
    ARCHIVE_LEASE_MS = 10000, /* from the agent's last REPORT */
    ARCHIVE_PAGE_BYTES = 1 << 20,
    ARCHIVE_STANDBY_BYTES_MAX = 2 << 20, /* fits the largest catalog */
    /* So many archived cuts stay listed, unless their catalogs are large. The
     * last archived cut always does. */
    ARCHIVE_CUTS_KEPT = 64,
};

enum archive_kind {
    /* ---- to group 0 ---- */

    /* Turns archiving on, or sets `interval_ms`. 0 keeps the current interval,
     * or else selects 1 s per 100 groups. The reply's argument is the
     * interval. Also sets `fence_ms`, unless it is 0. */
    ARCHIVE_START = 1,
    /* Turns it off and forgets all cuts, the progress and the lease. Sequence
     * numbers continue after the next START. */
    ARCHIVE_STOP,
    /* Returns an archive_status. `at` may have an agent's notice
     * (notice.h). */
    ARCHIVE_STATUS,
    /* Returns about ARCHIVE_PAGE_BYTES (or `bytes`) of consecutive cuts from
     * `sequence` + 1 on, or none if there are none yet. COMPACTED: that cut is
     * no longer listed. NOT_FOUND: archiving is off. */
    ARCHIVE_CUTS,
    /* Takes or renews the lease for `agent`, a nonzero random number. Records
     * that the cuts up to `sequence` are no longer needed, if that is progress
     * and the listed cut has the ID `id`. Records the window unless `newest_ms`
     * is 0. NOT_MET: another agent has the lease. NOT_FOUND: archiving is
     * off. */
    ARCHIVE_REPORT,
    ARCHIVE_RESIGN, /* ends the lease if `agent` has it */

    /* ---- to a data group; see images.h ---- */

    ARCHIVE_SEAL,   /* of the cut with the number `to` */
    /* Between the cut numbers `from` and `to`, after `at`. `sequence` is the
     * agent's feature level. */
    ARCHIVE_IMAGES,

    /* To group 0. `at` has the rest of a request of proto/standby/standby.h. */
    ARCHIVE_STANDBY,
    /* To a data group: the archive had no later marker after the group's clock
     * showed `from`. The reply's argument is its clock now. A
     * nonzero `to` closes the group instead: the archive has a later marker
     * than the primary with the role epoch `to` - 1. */
    ARCHIVE_RENEW,
    ARCHIVE_TORN, /* to a data group; see proto/standby/replay_torn.h */
    ARCHIVE_KIND_LAST = ARCHIVE_TORN,
};

struct archive_request {
    enum archive_kind kind;
    uint32_t group;
    uint64_t interval_ms;
    uint64_t agent;
    uint64_t sequence, id;
    uint64_t oldest_ms, newest_ms; /* the restorable window */
    uint64_t from, to;
    uint64_t fence_ms; /* or ARCHIVE_FENCE_OFF */
    uint32_t bytes;  /* approximate page size; 0: ARCHIVE_PAGE_BYTES */
    struct slice at; /* borrowed */
};
void archive_request_encode(const struct archive_request *a, struct buf *out);
/* Fails with BAD_MESSAGE, or with INVALID if a field is out of range. */
enum status archive_request_decode(struct slice bytes,
                                   struct archive_request *out);

/* ---- status ---- */

/* Why the latest attempt at a cut failed or could not start. */
enum archive_blocker {
    BLOCKER_NONE,
    BLOCKER_NO_LEADER,
    BLOCKER_SILENT,      /* the leader does not answer */
    BLOCKER_SLOW,        /* it answered so late that a hold expired */
    BLOCKER_REFUSED,     /* its log accepts no entry now */
    BLOCKER_UNCONFIRMED, /* it did not commit the cut, or lost its term */
    BLOCKER_RECOVERING,
    BLOCKER_BACKLOG,     /* too many cuts await the agent */
    BLOCKER_ROLE,        /* it has yet to apply the cluster's new role */
    BLOCKER_LAST = BLOCKER_ROLE,
};

struct archive_status {
    uint64_t interval_ms; /* 0: archiving is off */
    uint64_t now_ms, started_ms;
    /* The sequence numbers of the listed cuts; first > last if there are none.
     * Cut `last` + 1 may be under way, but `last` + 2 begins after this status
     * was requested. */
    uint64_t first, last;
    uint64_t last_ms;               /* the time of cut `last`, or 0 */
    uint64_t archived, archived_ms; /* the last archived cut, or 0 */
    uint64_t agent;                 /* holds the lease; 0: none does */
    uint64_t reported_ms;           /* the last REPORT, or 0 */
    uint64_t oldest_ms, newest_ms;  /* as reported, or 0 */
    uint64_t fence_ms;              /* 0: none */

    /* The rest is local to the node that leads the meta group. */
    uint64_t valid_cuts, void_cuts; /* since the node started */
    uint64_t hold_ms;               /* the current bound of a hold */
    enum archive_blocker blocker;
    uint32_t blocker_group;
    uint32_t blocker_node;          /* that group's leader; 0: unknown */
};
void archive_status_encode(const struct archive_status *s, struct buf *out);
void archive_status_read(struct reader *in, struct archive_status *out);
/* Ignores bytes after the known fields. Fails with BAD_MESSAGE. */
enum status archive_status_decode(struct slice bytes,
                                  struct archive_status *out);
/* Describes the blocker, such as "group 3 has no leader"; empty if none. */
void archive_blocker_text(const struct archive_status *s, char *text,
                          size_t size);

/* ---- cuts ---- */

enum { ARCHIVE_IDLE_FACTOR = 4, ARCHIVE_IDLE_MAX_MS = 4000 };
/* Returns the time between the listed cuts of a cluster without changes. */
static inline uint64_t archive_idle_interval(uint64_t interval_ms)
{
    const uint64_t ms = MIN_OF(ARCHIVE_IDLE_FACTOR * interval_ms,
                               (uint64_t)ARCHIVE_IDLE_MAX_MS);

    return MAX_OF(interval_ms, ms);
}

struct archive_cut {
    uint64_t sequence;   /* from 1 */
    uint64_t number, id; /* as in the groups' seals; neither is 0 */
    uint64_t time_ms;    /* never decreases */
    /* Of cut `sequence` - 1; 0 for the first cut after a START. */
    uint64_t previous_number, previous_id;
    /* The latest cut, up to this one, at which the catalog or the list of
     * groups changed. */
    uint64_t catalog_sequence;
    /* The data groups that took part, as ascending u32. A group that is being
     * added joins before it gets slots, and has no seal of earlier cuts. */
    struct slice groups;
    /* Present in a reply's first cut, and if catalog_sequence == sequence.
     * Otherwise it is unchanged, and this is empty. */
    struct slice catalog;
};
void archive_cut_encode(const struct archive_cut *c, struct buf *out);
/* Decodes the next cut of a reply, borrowing from it. Fails with
 * BAD_MESSAGE. */
enum status archive_cut_decode(struct reader *in, struct archive_cut *out);

static inline unsigned archive_cut_group_count(const struct archive_cut *c)
{
    return (unsigned)(c->groups.size / 4);
}

static inline uint32_t archive_cut_group(const struct archive_cut *c,
                                         unsigned i)
{
    return get_u32(c->groups.data + (size_t)i * 4);
}

/* ---- catalogs ---- */

/* Appends the catalog of a cluster with this map and these users (access.h).
 * It is encoded as a backup manifest in which only these fields count: cluster,
 * recovered, keyspaces, next_keyspace, next_together, notify, policies and
 * access. Its only group is a placeholder that carries the archive_settings. */
void archive_catalog_encode(const struct cluster_map *map, struct slice access,
                            struct buf *out);
/* `out` has no groups; free it with backup_manifest_release(). Fails like
 * backup_manifest_decode(). */
enum status archive_catalog_decode(struct slice bytes,
                                   struct backup_manifest *out);

/* What a standby inherits from the primary's map. */
struct archive_settings {
    uint64_t interval_ms, fence_ms, startup_wait_ms;
    uint64_t forced; /* as in struct map_role */
};
struct archive_settings
archive_catalog_settings(const struct backup_manifest *catalog);

#endif
