/* overlay.h - the records that calls work on during one step.
 *
 * What a call reads depends on what it has read so far, so its keys cannot be
 * listed in advance as they are for view.h. A row has two layers:
 *
 *   below  the record in the step's write set or in the store, as far as it is
 *          known from a peek into the store's memory or from a fetch. Never
 *          rolled back
 *   edit   the changes that calls have made. It can be rolled back, and enters
 *          the write set once, however often it changed
 *
 * Both layers keep their bytes in blobs. A page is therefore shared with the
 * store when it is read and again when it is written. It is copied only to be
 * changed.
 *
 * What the overlay knows differs between replicas and must not affect results:
 * a read returns the true record or INCOMPLETE, never a reduced result. Pure,
 * except for the peek. */
#ifndef NODE_MACHINE_HOST_OVERLAY_H
#define NODE_MACHINE_HOST_OVERLAY_H

#include "node/machine/view.h"
#include "node/store/layout.h"
#include "node/store/write_set.h"

struct overlay;

/* As `want`: only the head of a user key's record (calls/head_calls.h). */
enum { OVERLAY_HEAD = 1 };

struct overlay_edit {
    enum { OVERLAY_UNCHANGED, OVERLAY_WRITTEN, OVERLAY_REMOVED } kind;
    bool moved;        /* `deadline` overrides the one in the record */
    bool only_patches; /* made by overlay_patch() alone */
    uint64_t deadline;
    uint64_t at;       /* savepoint counter when the edit was made */
    uint8_t *data;     /* the record, if WRITTEN */
    uint32_t size, room;
};

struct overlay_row {
    struct slice key;      /* store key; valid until overlay_clear() */
    struct {
        enum { OVERLAY_UNKNOWN, OVERLAY_ABSENT, OVERLAY_PRESENT } state;
        bool moved;        /* `deadline` overrides the record's */
        bool was_patched;  /* see overlay_before_patches() */
        uint64_t deadline;
        uint8_t *data;
        uint32_t have, size; /* bytes loaded, and full size */
        struct piece in_set; /* the record, if it is in the write set */
    } below;
    struct overlay_edit edit;
    uint64_t saved;        /* savepoint counter when last saved for undo */
    uint32_t missing;      /* bytes to fetch; 0: none */
    bool listed;           /* the row is in a list of edited rows */
    struct {               /* private to the calls' host; initially zero */
        uint64_t call, command, changed, born;
        uint32_t held, change, old_value;
    } note;
};

/* A record's current state, including edits. */
struct overlay_record {
    bool present;
    struct slice bytes;    /* a prefix of the record */
    uint32_t size;         /* full size of the record */
    bool moved;            /* `deadline` overrides the one in `bytes` */
    uint64_t deadline;
};

/* Creates an empty overlay. `peek` is copied. */
struct overlay *overlay_new(uint64_t seed, const struct peek *peek);
void overlay_free(struct overlay *d);
/* Empties the overlay for the next step. */
void overlay_clear(struct overlay *d);
/* Frees the records. The keys stay valid until overlay_clear(). */
void overlay_free_records(struct overlay *d);
/* Returns the approximate bytes of memory in use. */
size_t overlay_bytes(const struct overlay *d);

/* ---- commands ---- */

/* Starts a command, which sees what other commands have added to the step's
 * `set`. `set` is borrowed until overlay_clear(). Range deletions are ignored,
 * because purged keyspaces and dead trees are never read. */
void overlay_begin(struct overlay *d, const struct write_set *set);
/* Returns a savepoint. */
size_t overlay_mark(struct overlay *d);
/* These undo the edits since `mark`, or merge them into the command. Both
 * invalidate borrowed records. */
void overlay_rollback(struct overlay *d, size_t mark);
void overlay_keep(struct overlay *d, size_t mark);
/* Ends the command and makes its remaining edits final. */
void overlay_end(struct overlay *d);

/* Flushes the edits of user keys, and of pages if `all`, to `set`, and updates
 * `view`. Call it only between commands. */
void overlay_write_out(struct overlay *d, struct write_set *set,
                       struct view *view, bool all);

/* Returns the earlier bytes of a page that overlay_write_out() has just
 * written, if only overlay_patch() changed it, and otherwise NULL. A patch
 * needs those bytes, so all replicas have them. */
const uint8_t *overlay_before_patches(struct overlay *d, struct slice key);

/* ---- records ---- */

/* Finds or adds the row of a store key. Copies the key. */
struct overlay_row *overlay_row(struct overlay *d, struct slice key);
/* A faster overlay_row() for the key of a page. */
struct overlay_row *overlay_page_row(struct overlay *d, uint32_t keyspace,
                                     uint64_t tree, uint32_t page);
/* Gets at least `want` bytes of a string's record, or all of any other, valid
 * until the row is written. Returns INCOMPLETE if it must be fetched. */
enum status overlay_read(struct overlay *d, struct overlay_row *row,
                         uint32_t want, struct overlay_record *out);
/* Resizes the record to `size` bytes, preserving the first `kept`, and returns
 * it for writing. Returns NULL if fewer than `kept` bytes are loaded. Slices
 * borrowed from the row may be overwritten, but are not freed. */
uint8_t *overlay_write(struct overlay *d, struct overlay_row *row, size_t size,
                       size_t kept);
/* Like overlay_write(), but the caller changes only the four bytes at `offset`.
 * This avoids copying a page that an earlier call has written. */
uint8_t *overlay_patch(struct overlay *d, struct overlay_row *row, size_t size,
                       size_t offset);
void overlay_remove(struct overlay *d, struct overlay_row *row);
/* Drops the edit of a record that is not stored, so that nothing is written. */
void overlay_discard(struct overlay *d, struct overlay_row *row);
/* Frees the unedited copy of an edited page; a rollback will read it again.
 * Must not be used while a Redis command is running. */
void overlay_free_original(struct overlay *d, struct overlay_row *row);
/* Changes only the deadline of a user key, which must exist and have been
 * read. */
void overlay_move_deadline(struct overlay *d, struct overlay_row *row,
                           uint64_t deadline);
/* Returns true if the current command has written the row or set its
 * deadline. */
bool overlay_is_fresh(const struct overlay *d, const struct overlay_row *row);

/* ---- missing records ---- */

/* Lists the records to fetch for INCOMPLETE reads, at least for the first. The
 * arrays are valid until overlay_fill(). */
unsigned overlay_missing(struct overlay *d, const struct slice **keys,
                         const uint32_t **wants);
/* Copies the fetched records into the overlay. Returns CORRUPT or WRONG_VERSION
 * if one is unreadable. */
enum status overlay_fill(struct overlay *d, const struct fetched *records);

#endif
