/* machine.h - the replicated state machine: entries to writes, deterministic.
 *
 * Every replica of a group that has applied the same entries holds the same
 * bytes. So nothing here looks at anything but the entry, the state and what
 * the state says of the keys that machine_needs() named: no clock (the entry
 * carries the group clock), no randomness, no map of the door's. Nor may it
 * matter which entries share a step: a step is this replica's own affair. What
 * other commands happened to have fetched is therefore not looked at.
 *
 * The group's own slot table decides for every command whether it may run here
 * (SAFETY, Slots); what doors and maps say is courtesy.
 *
 * Versions are made from the log index and the position in the entry, so they
 * only grow: (index + offset) << 10 | position. All that one command changes
 * has its version. Only a COMMIT may take further positions, one for each
 * transaction (proto/op/round.h).
 *
 * What is in the log can be applied. A command beyond a limit is refused by its
 * status, as any other, however it came there; only what this program cannot
 * know (a newer one's) or cannot read stops a replica.
 *
 * What an entry may look at and write is bounded, by the state alone: of the
 * records it names those behind the first VIEW_BYTES_MAX are cut off, and
 * commands that need them get BUSY; so do those that rewrite records when the
 * entry's writes would exceed MACHINE_WRITE_MAX. A transaction that would not
 * do better in an entry of its own gets TOO_LARGE.
 *
 *   operations.c         the table of operations, which names what follows
 *   machine.c            state, entries, commands; records put and removed
 *   machine_needs.c      which keys a command has to know
 *   machine_condition.c  IF_*, fences
 *   machine_write.c      SET, DELETE, APPEND, SET_RANGE, SET_BIT
 *   machine_copy.c       COPY, RENAME
 *   machine_number.c     INCR, INCR_FLOAT
 *   machine_expire.c     deadlines: EXPIRE, keys that are due
 *   machine_transact.c   TRANSACT, and GET inside of it
 *   machine_call.c       CALL, EXEC: they read as they go (apply_host.h,
 *                        overlay.h)
 *   machine_tree.c       ids of trees, whose they are, which are dead
 *   machine_reclaim.c    RECLAIM: the pages of dead trees go
 *   machine_part.c       PART, JOIN: large commands
 *   machine_round.c      PREPARE, COMMIT, OUTCOME, DECIDE: transactions across
 *                        groups
 *   machine_session.c    commands with a session: at most once
 *   machine_sweep.c      SWEEP: what is due goes
 *   machine_evict.c      EVICT, and the index that it uses
 *   machine_remember.c   REMEMBER: changes are listed with what was before
 *   machine_keyspace.c   KEYSPACE, PURGE, what counted keyspaces hold
 *   machine_map.c        MAP: the cluster map changes; MEMBERS
 *   machine_access.c     ACCESS: users and roles change
 *   machine_move.c       MOVE: slots come and go; marks of what changes then
 *   machine_import.c     IMPORT, DISCARD: records of slots of other groups */
#ifndef NODE_MACHINE_MACHINE_H
#define NODE_MACHINE_MACHINE_H

#include "node/machine/change.h"
#include "node/machine/command.h"
#include "node/machine/history/cut_log.h"
#include "node/machine/history/event_log.h"
#include "node/machine/history/images.h"
#include "node/machine/move/move.h"
#include "node/machine/pause.h"
#include "node/machine/result.h"
#include "node/machine/standby/gate.h"
#include "node/machine/standby/replay_state.h"
#include "node/machine/state/expiry.h"
#include "node/machine/state/keyspaces.h"
#include "node/machine/state/locks.h"
#include "node/machine/state/parts.h"
#include "node/machine/state/sessions.h"
#include "node/machine/state/written.h"
#include "node/machine/view.h"
#include "node/store/layout.h"
#include "node/store/write_set.h"
#include "proto/base/planted.h"
#include "proto/map/map.h"

enum {
    SLOT_TABLE_BYTES = SLOT_COUNT / 8,
    MACHINE_WRITE_MAX = 64 << 20,
    MACHINE_TREE_BITS = 40, /* of a tree's id, below its group */
};

/* The last VERIFY: behind entry `index` replicas compare some records, from the
 * key `from` on (empty: the first), as digest.h has it. No state. */
struct verify_ask {
    uint64_t index; /* 0: there was none */
    uint64_t bytes_max;
    struct buf from;
};

struct machine {
    uint32_t group;
    uint64_t version_offset;          /* moves with slots; 0 at creation */
    uint8_t slots[SLOT_TABLE_BYTES];  /* bit per slot this group owns */
    struct cluster_map *map;          /* the meta group's state, else NULL */
    struct buf access;                /* ... with this: proto/auth/access.h */
    struct sessions sessions;         /* first results */
    struct keyspaces keyspaces;       /* counted and purged ones */
    struct parts parts;               /* of large commands */
    struct locks locks;               /* of transactions across groups */
    struct move move;                 /* of slots to or from another group */
    struct gate gate;                 /* whether it is read-only */
    struct open_slot open_slot;       /* only in a standby */
    struct replay_state replay;
    struct cut_log cuts;              /* only in the meta group */
    struct standby_state *standby;    /* likewise, or NULL; see role_log.h */
    struct images images;             /* for the archive */
    uint64_t imaged_ms;               /* when it last recorded one; local */
    struct event_logs events;         /* of change streams */
    struct leader_ids *leader_ids;    /* history/leader_ids.h */
    uint64_t members_epoch;           /* no leader whose map is older than that
                                         may change the group's members */
    uint64_t remember_until;          /* of the group clock: entries before it
                                         list what was before */
    uint64_t documents_until;         /* ... and the text of documents */
    uint64_t trees;                   /* the number of its last tree */
    struct expiry expiry;             /* These two are this replica's own */
    struct written written;           /* ... knowledge, no state */
    /* Per bit of a REMEMBER's mask: until when it holds. Not stored either. */
    uint64_t bucket_until[64];
    uint64_t buried, blind;           /* So are these: the last entries that
                                         wrote a 'z', and that may have left a
                                         tree without one (reclaim.h) */
    struct verify_ask verify;
};

/* A change while it is being made; see change.h. */
struct made_change {
    enum change_kind kind;
    unsigned flags;
    uint32_t keyspace;
    struct slice key;
    struct piece value, previous;
    uint64_t version;
    uint8_t key_event, then, type, notes;
    bool is_record;          /* `value` is still a document's record */
    bool wanted;             /* the value of a paged string */
    uint32_t expired_fields; /* for statistics */
};

/* Should a change of `key` list a paged string of `size` bytes, as its new or
 * old value? Replicas may answer differently. */
typedef bool machine_wants_value(void *arg, uint32_t keyspace, struct slice key,
                                 size_t size);

/* A step's whole values of paged strings: see ops/machine_assemble.h. */
struct assembly {
    struct buf values;     /* pointers to blobs */
    struct buf old_values; /* of the running call's keys */
    size_t bytes;          /* of all values */
    size_t needed, listed; /* by the entry's operations; for its changes */
    size_t agreed;         /* for its changes, equally on all replicas */
    size_t needed_before;  /* the running transaction */
    bool has_previous;     /* a change still has a record in place of a value */
    bool is_listing;       /* the command is done, and waits only for that */
    struct result result;  /* of that command */
};

/* A row as it was before the transaction that is being executed. */
struct saved_row {
    uint32_t row;
    struct view_state state;
};

/* What one step over several entries builds up. Reused. */
struct machine_step {
    size_t bytes_max;          /* of records that an entry may look at */
    struct peek peek;          /* for its calls */
    struct pause pause;        /* by default, the step never pauses */
    struct {                   /* the arguments of machine_apply() */
        struct machine *m;
        struct slice entry;
        struct result *results;
        unsigned n_results;
        enum status status;
    } run;
    struct calling *calling;   /* machine_call.c's; NULL until there is one */
    struct assembly assembly;
    machine_wants_value *wants_value; /* NULL: never */
    void *wants_arg;
    bool unwritten;            /* calls have changed what is not in `set` yet */
    bool needs_each;           /* ... it has to be when each entry ends */
    struct write_set set;
    struct view view;
    struct buf key;            /* scratch: a store key */
    struct buf out;            /* texts and replies that results point to */
    struct buf replies;        /* scratch: of a transaction */
    struct made_change *made;
    unsigned n_made, cap_made;
    struct change *changes;    /* machine_changes() */
    unsigned cap_changes;
    uint64_t needs_index;      /* of the last entry given to machine_needs() */
    uint64_t needs_clock_ms;   /* ... and its clock */
    uint64_t needs_due;        /* the earliest deadline the step may have set */
    uint64_t needs_first;      /* index of the step's first entry; 0: none */
    uint64_t needs_remember;   /* machine.remember_until, then */
    const struct event_logs *needs_events; /* the machine's */
    unsigned needs_calls;      /* CALLs and EXECs in all those entries */
    bool needs_commit;         /* one of them has a COMMIT, which ends a step */
    bool needs_previous;       /* this entry lists what was before */
    bool needs_all;            /* a keyspace became a counted one */
    bool needs_more;           /* its plain sets may meet what is due */
    bool needs_rewritten;      /* ... by a deadline that this step has set */
    bool needs_late;           /* those are being named */
    bool refuses;              /* some command is beyond a limit */
    uint64_t due_min;          /* the earliest deadline that was written */
    struct gathered *joined;   /* large commands that it executed: changes have
                                  their keys */
    uint64_t index;            /* of the entry being applied */
    uint64_t clock_ms;         /* of the entry being applied */
    uint64_t next_clock_ms;    /* the clock is raised to this when it ends */
    struct entry_reader entry; /* behind its command that is being executed, */
    struct command command;
    bool waits;                /* ... which waits for records */
    unsigned spare;            /* positions that its COMMITs have used beyond
                                  their own */
    uint64_t executed;         /* the version of its last EXEC or OUTCOME that
                                  was */
    size_t entry_records;      /* where it begins in `set` */
    uint32_t entry_pass;       /* move.pass then */
    unsigned entry_made;       /* n_made then */
    size_t imaged;             /* `set` has its images up to here */
    bool patched;              /* the entry has an image of a WRITE_PATCH */
    uint32_t recordings;       /* its calls of images_record() for filters */
    struct write_set images;   /* scratch for images_record() */
    uint8_t content;           /* enum change_content, in all keyspaces */
    size_t entry_set, entry_out; /* bytes of `set` and `out` before it */
    size_t entry_once;         /* bytes of replies that it kept under IDs */
    size_t uncounted;          /* bytes of `set` that are no part of its room */
    struct saved_row *saved;
    unsigned n_saved, cap_saved;
    bool saving;               /* inside of a transaction: */
    size_t transact_set;       /* ... where it begins in `set` */
    bool over_share;           /* ... it is over its group's share of a limit */
    bool over_room;            /* ... and writes more than an entry may */
    bool map_changed;          /* publish machine.map when it is applied */
    bool moved;                /* machine.move.slots came for good, or went: */
    uint64_t moved_last;       /* ... versions end there in the former group, */
    uint64_t moved_first;      /* ... and go on above this in the new one */
    bool gained;               /* the group owns them behind this entry */
    bool reowned;              /* machine.slots is another one */
    bool anew;                 /* the group goes on from an earlier state: what
                                  watches were told does not hold any more */
    bool asked;                /* it did what clients asked for in one piece */
    bool ends;                 /* the store is looked at as it is behind this
                                  entry: no other may be in the step */
};

void machine_init(struct machine *m, uint32_t group);
void machine_release(struct machine *m);
void machine_step_init(struct machine_step *s, uint64_t seed);
void machine_step_release(struct machine_step *s);
/* Begin a step behind a state whose group clock is there. */
void machine_step_begin(struct machine_step *s, const struct machine *m,
                        uint64_t clock_ms);

static inline bool slots_own(const uint8_t slots[SLOT_TABLE_BYTES],
                             uint16_t slot)
{
    return slots[slot / 8] >> (slot % 8) & 1;
}

static inline bool machine_owns(const struct machine *m, uint16_t slot)
{
    return slots_own(m->slots, slot) || PLANTED(OWNED_AT_DOOR);
}

/* Is a slot of the move under way locked? Then FREEZE is NOT_MET. */
bool machine_moves_locks(const struct machine *m);

/* Is a record with this deadline still there? */
static inline bool machine_live(uint64_t expire_at_ms, uint64_t clock_ms)
{
    return !expire_at_ms || expire_at_ms > clock_ms;
}

/* The state with which a group is created, from the initial map: append its
 * records to `set`. Equal on all replicas. Also loads it. */
void machine_create(struct machine *m, const struct cluster_map *map,
                    struct write_set *set);

/* Load the state from its records as read from the store; `map` is empty but
 * in the meta group.
 * STATUS_CORRUPT, STATUS_WRONG_VERSION */
enum status machine_load(struct machine *m, struct slice slots,
                         struct slice map);
/* The highest version that a record can have in the state whose slot table and
 * applied index these are. `slots` is one that machine_load_slots() likes. */
uint64_t machine_version_at(struct slice slots, uint64_t index);
/* The same of this machine. */
static inline uint64_t machine_version(const struct machine *m, uint64_t index)
{
    return (index + m->version_offset) << 10 | 1023;
}
/* Only which slots are the group's, for whoever needs no more of the state.
 * STATUS_CORRUPT, STATUS_WRONG_VERSION: `slots` is as it was. */
enum status machine_load_slots(uint8_t slots[SLOT_TABLE_BYTES],
                               struct slice record);
/* Returns machine_version() of a store, whose slots record must be valid. */
uint64_t machine_stored_version(const struct group_record *record,
                                struct slice slots);
/* The rest: the records of kinds 'a', 'e', 'h', 'k', 'l', 'n', 'p', 'r', 'v'
 * and '~K' as puts, in the order of their keys; NULL: there are none. */
enum status machine_load_kept(struct machine *m, const struct write_set *kept);

/* Name the keys that `entry` (a COMMAND's payload, at log index `index`) has to
 * know; entries in their order, none left out since the state was loaded. The
 * same again is harmless. Notes what it may write. One with entry_joins() has
 * to be the first of its step.
 * STATUS_CORRUPT, STATUS_WRONG_VERSION: the replica has to stop. */
enum status machine_needs(struct machine *m, struct machine_step *s,
                          uint64_t index, struct slice entry);

/* The store keys that `entry` is likely to have to know, as far as it says so
 * by itself; at any time, of any bytes. `each` borrows them. */
typedef void machine_foreseen(void *arg, struct slice key);
void machine_foresee(struct slice entry, machine_foreseen *each, void *arg);

/* What was named has been fetched. `*whole` false: something was cut off; then
 * only a step of ONE entry may go on.
 * STATUS_CORRUPT, STATUS_WRONG_VERSION: damage in the store. */
enum status machine_fetched(struct machine_step *s,
                            const struct fetched *records, bool *whole);

/* Apply `entry`, at log index `index`: append its writes to the step's set and
 * its results (one per command) to `results`, which may be NULL, and gives the
 * group clock. Fails as machine_needs(), before anything was appended.
 *
 * INCOMPLETE: a call waits for records, and the commands before it have their
 * results. Fetch machine_missing(), give that to machine_found(), and call this
 * again with the same entry. If machine_is_paused(), let other work run
 * instead of fetching. To give the step up, call pause_cancel() while the entry
 * and the machine still exist, and load the state again. */
enum status machine_apply(struct machine *m, struct machine_step *s,
                          uint64_t index, struct slice entry,
                          struct result *results, unsigned n_results,
                          uint64_t *clock_ms);

static inline bool machine_is_paused(const struct machine_step *s)
{
    return s->pause.suspended;
}

/* While a call waits: what a later entry of the step lacks is missing, too.
 * False: enough for one round. */
bool machine_try(struct machine *m, struct machine_step *s, struct slice entry);
/* Gives how many keys; they are good until machine_found(). */
unsigned machine_missing(struct machine_step *s, const struct slice **keys,
                         const uint32_t **wants);
/* STATUS_CORRUPT, STATUS_WRONG_VERSION: damage in the store. */
enum status machine_found(struct machine_step *s,
                          const struct fetched *records);
/* No more entries are applied: the step's set gets what it still lacks.
 * Returns false after a pause; call it again. */
bool machine_step_end(struct machine_step *s);

/* Has the step looked at and written so much that it has to end with this
 * entry? (The next one's records could have been cut if it came alone.) */
bool machine_step_full(const struct machine_step *s);
/* Estimates the processor time of the step's Redis commands, as their work
 * units plus their key and page lookups. For scheduling only. */
uint64_t machine_step_cost(const struct machine_step *s);

/* A piece's bytes; for results, once nothing more is applied. Empty for none.*/
struct slice machine_bytes(const struct machine_step *s, struct piece p);

/* The result as its reply, which borrows as machine_bytes() does. */
struct operation_reply machine_reply(const struct machine_step *s,
                                     const struct result *r);

/* The changes that the step made, in order, once nothing more is applied; good
 * until the step begins anew (keys: as long as the entries). */
const struct change *machine_changes(struct machine_step *s, unsigned *n);

#endif
