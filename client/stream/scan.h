/* scan.h - the inside of a scan; its public face is coatcheck_stream.h.
 *
 * Each group is a SOURCE: it holds at most two pages, the one that is being
 * read and the next. An entry goes out only when every source either stands at
 * one or has no more: then the smallest of them is the next one.
 *
 * Slots may go from group to group meanwhile. So all pages have to be of one
 * division of the slots (scan_cover.h); else the scan begins anew behind the
 * last key that was handed out. Stale ones do so twice at most, then they take
 * what they get. Apart from that, each scan begins anew some times when a node
 * does not know a group, and once if it loses an optional snapshot.
 *
 *   scan.c        pages asked for, merged, handed out
 *   listing.c     common prefixes, the type filter, the budget, cursors
 *   scan_snapshot.c  its snapshot, if it has one
 *   scan_tools.c  counting, deleting, waiting */
#ifndef CLIENT_STREAM_SCAN_H
#define CLIENT_STREAM_SCAN_H

#include "client/stream/flow.h"
#include "client/stream/merge.h"
#include "client/stream/position.h"
#include "client/stream/snapshot.h"
#include "proto/op/scan.h"
#include "proto/op/scan_cover.h"

struct source {
    struct coat_scan *scan;
    struct snapshot_part *part; /* of a snapshot */
    uint32_t group;
    uint16_t slot;          /* of that group: routes the requests */
    struct buf pages[2];
    unsigned front;         /* pages[front] is being read */
    struct scan_page page;  /* of the front */
    bool has_next;          /* the other one is there, unread */
    struct scan_record entry;
    bool has_entry;
    bool answered;          /* the first page has arrived */
    bool done;              /* the last page has arrived */
    uint64_t asked;         /* request under way; 0: none */
    bool busy;              /* one should be; the next tick tries */
    struct scan_owner owner; /* which slots it has */
    struct buf bound;       /* where the next page begins (backwards: ends) */
};

struct coat_scan {
    struct flow flow;
    struct coat_session *session; /* of a blocking one */
    coat_on_entry *on_entry;
    coat_on_end *on_end;
    void (*on_wait)(void *user); /* see embedded.h */
    void *user;

    char keyspace[KEYSPACE_NAME_MAX + 1];
    unsigned flags;         /* enum scan_flag */
    bool documents;
    uint8_t flush;          /* enum scan_flush, for the next request */
    struct buf begin, end, pattern, tag;
    struct scan_listing listing;
    uint8_t delimiter[SCAN_DELIMITER_BYTES_MAX]; /* storage for `listing` */
    instant budget_end;     /* zero: no budget */
    bool unfinished;        /* the budget has ended the scan */
    uint32_t identity;
    uint64_t limit, delivered;
    uint64_t limit_bytes, delivered_bytes;
    unsigned page_keys, page_bytes, timeout;
    enum consistency consistency;
    instant deadline;       /* for the map to come */

    bool is_snapshot;
    bool is_optional;       /* see scan_snapshot.h */
    struct snapshot *snapshot; /* NULL until the map has come */
    bool borrows;           /* `snapshot` is its caller's */
    struct buf views;       /* of its cursor: see snapshot_write() */
    bool releases;          /* COAT_RELEASE */
    bool exhausted;         /* its range has no more entries */

    struct source *sources; /* NULL: no map yet */
    unsigned n_sources, waiting;
    unsigned n_told;        /* sources that have said which slots they have */
    struct scan_cover cover;
    struct position position; /* with SCAN_POSITION */
    bool moved;             /* some slots have moved: begin anew ... */
    instant anew_at;        /* ... not before this */
    unsigned in_vain;       /* so often in a row was some slot nobody's */
    unsigned stale_anew;    /* so often a stale one has begun anew ... */
    uint64_t fetches;       /* ... and waits until so many maps have come */
    unsigned misplaced;     /* so often a node did not know a group */
    bool astray;            /* it begins anew for that, or another cluster */
    struct merge merge;
    bool taken;             /* the top was handed out and has to move on */
    struct buf last;        /* the key handed out last, or the cursor's */
    bool has_last;
    bool last_is_bound;     /* `last` is a position to resume at, not a key */
    uint8_t type;           /* of the entry handed out last */
    bool is_prefix;         /* likewise */
    uint32_t length;        /* likewise */
    uint64_t counted;       /* with SCAN_COUNT_ONLY */

    bool paused, pumping, gone;
    enum status failed;     /* OK: nothing is wrong */
    char detail[COAT_ERROR_MAX];
};

/* A flag for scan_new(), never sent: the caller deletes the keys it gets. */
enum { SCAN_TO_DELETE = 1 << 8 };

/* A scan that hands nothing out by itself while on_entry and on_end are NULL.
 * `flags` (scan_flag) are added. INVALID, BAD_CURSOR, CLOSED... */
enum status scan_new(struct coat_client *c,
                     const struct coat_scan_options *options, unsigned flags,
                     struct coat_scan **out);
/* The same in a snapshot that was taken with `everything`, and outlives the
 * scan. Any keyspace can be scanned. A cursor must be that of a plain scan. */
enum status scan_new_in(struct snapshot *snapshot,
                        const struct coat_scan_options *options, unsigned flags,
                        struct coat_scan **out);
/* Appends the bounds of the range that the options select. */
void scan_bounds_of(const struct coat_scan_options *o, struct buf *from,
                    struct buf *to);
/* How many of the entries that the limit still allows to expect from one of
 * `groups`, with a margin. Keys are hashed, so shares are usually equal. */
uint64_t scan_share_of_limit(const struct coat_scan *s, unsigned groups);
/* Not from inside its own callbacks: coat_scan_cancel() is for these. */
void scan_free(struct coat_scan *s);

enum pulled { PULL_ENTRY, PULL_WAIT, PULL_END };
/* The next entry, valid until the next pull. END: s->failed says how. */
enum pulled scan_pull(struct coat_scan *s, struct coat_entry *entry);

#endif
