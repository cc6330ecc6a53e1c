/* coatcheck_stream.h - ordered scans and watches; a part of coatcheck.h, which
 * includes it.
 *
 * A SCAN reads a range of keys in order:
 *
 *     struct coat_scan_options range = COAT_SCAN_OPTIONS;
 *     struct coat_scan *scan;
 *     struct coat_entry entry;
 *     range.prefix = COAT_STR("ticket ");
 *     rv = coat_scan_open(s, &range, &scan);
 *     while (!rv && !(rv = coat_scan_next(scan, &entry)))
 *         printf("%.*s\n", (int)entry.key.size, (const char *)entry.key.data);
 *     if (rv != COAT_NOT_FOUND)
 *         warnx("%s: %s", coat_status_text(rv), coat_session_detail(s));
 *     coat_scan_close(scan);
 *
 *  - Keys come in order, or backwards, and each at most once; from all groups
 *    of the cluster, or from one (`tag`).
 *  - A scan or count is a SNAPSHOT: it shows one moment between its start and
 *    its first entry, with no half transaction. Rather than fail or wait long
 *    for that, it goes on without one: see coat_scan_is_snapshot().
 *  - Without a snapshot, a key that exists during the whole scan is found. One
 *    that is written or deleted meanwhile is found as it was at some moment of
 *    the scan, or not at all. COAT_PER_KEY asks for this, which is faster. So
 *    does COAT_STALE, with which keys may also be missing whose slots go to
 *    another group meanwhile, or have gone and a replica does not know yet.
 *  - Memory is bounded: two pages for each group, however large the range is.
 *  - COAT_SNAPSHOT insists on the snapshot. The nodes keep that state while
 *    the client's loop runs, and for a minute after its last use, unless they
 *    need its room. If they lose it, the scan ends with COAT_COMPACTED.
 *    Its cursor continues at the same moment, for the same user. Taking the
 *    cursor of an unfinished scan therefore leaves the state on the nodes. A
 *    small scan that fits into its limits leaves none, and cannot be resumed.
 *    The scan waits while others hold too many such states, or pause writes.
 *    Only its own `timeout` limits that wait, not the client's.
 *
 * A WATCH delivers changes of keys as they happen:
 *
 *     struct coat_watch_options changes = COAT_WATCH_OPTIONS;
 *     struct coat_watch *watch;
 *     struct coat_event event;
 *     changes.prefix = COAT_STR("ticket ");
 *     rv = coat_watch_open(s, &changes, &watch);
 *     while (!rv && !(rv = coat_watch_next(watch, 60000, &event)))
 *         printf("%.*s\n", (int)event.key.size, (const char *)event.key.data);
 *     coat_watch_close(watch);
 *
 *  - All changes of one group come in the order of their versions, each exactly
 *    once, even if connections break or leaders change. Keys that share a hash
 *    tag are in one group. There is no order between groups. A key whose slot
 *    goes to another group keeps the order of its changes.
 *  - Each group keeps its latest changes in memory (some MiB). A watch that
 *    asks for older ones, or is read too slowly, ends with COAT_COMPACTED: read
 *    again with a position, and watch from there (see below).
 *    coat_keyspace_set_stream() keeps changes on disk, across restarts.
 *
 * Both can be resumed after the last entry or event delivered, also in another
 * process: keep the text that coat_scan_cursor() or coat_watch_cursor()
 * returns, and pass it as the option `cursor`.
 *
 * TO KEEP A COPY of some keys, read them with coat_get_with_position() or a
 * scan with COAT_SNAPSHOT | COAT_POSITION. Pass the read's POSITION to a watch
 * as its `cursor`, and read again if that ends with COAT_COMPACTED. */
#ifndef CLIENT_COATCHECK_STREAM_H
#define CLIENT_COATCHECK_STREAM_H

#include "coatcheck.h"

#ifdef __cplusplus
extern "C" {
#endif

/* ---- scans ---- */

struct coat_scan;

enum coat_scan_flag {
    COAT_REVERSE = 1 << 0,   /* from the last key to the first */
    COAT_KEYS_ONLY = 1 << 1, /* no values, only their sizes */
    COAT_LENGTHS = 1 << 2,   /* enables coat_scan_length() */
    COAT_SNAPSHOT = 1 << 3,  /* a snapshot or an error; also from a cursor */
    COAT_POSITION = 1 << 4,  /* enables coat_scan_position() */
    /* A JSON document's entry has its text as the value. Above 1 MiB, it has
     * only the `value_size`. */
    COAT_DOCUMENTS = 1 << 8,
    /* Release the snapshot of `cursor` instead of continuing from it. The scan
     * has no entries; the nodes are told when it has ended and is closed. */
    COAT_RELEASE = 1 << 9,
};

/* Which keys. Begin with COAT_SCAN_OPTIONS, which means all; each option that
 * you set narrows the range. Bytes and texts are copied. */
struct coat_scan_options {
    size_t size; /* set by COAT_SCAN_OPTIONS */

    struct coat_bytes begin;   /* no keys before this one */
    struct coat_bytes end;     /* only keys before this one */
    struct coat_bytes prefix;  /* keys begin with this */
    struct coat_bytes pattern; /* keys match this: * ? [a-c] [^a] \x; at most
                                  256 bytes */
    struct coat_bytes tag;     /* only the group of this key: "{cart7}" */
    const char *keyspace;      /* default: the client's */
    unsigned flags;            /* enum coat_scan_flag */

    uint64_t limit;       /* stop after this many entries; 0: no limit */
    unsigned page_keys;   /* entries of a page; 0: as many as fit */
    unsigned page_bytes;  /* at most 1 MiB; 0: the library chooses */
    unsigned timeout;     /* of each page, with retries; 0: the client's */
    enum coat_consistency consistency;

    const char *cursor; /* resume here. The options that choose keys, and
                           COAT_REVERSE, have to be the same as before */

    uint64_t limit_bytes; /* stop once keys and values add up to this many
                             bytes; 0: no limit */

    /* Lists one level of a hierarchy. Keys that contain the delimiter after
     * `prefix` are replaced by one entry for each common prefix, which ends
     * with the delimiter. That entry has only a key, and the type "prefix". The
     * other options select keys before they are grouped. At most 64 bytes. */
    struct coat_bytes delimiter;
    const char *type; /* only keys of this type, such as "hash" */
    uint64_t budget;  /* stop after about this many ms, even if nothing has
                         matched: see coat_scan_unfinished(); 0: no limit */
};

#ifdef __cplusplus
#define COAT_SCAN_OPTIONS coat_scan_options_make()
static inline struct coat_scan_options coat_scan_options_make(void)
{
    struct coat_scan_options options = coat_scan_options();
    options.size = sizeof options;
    return options;
}
#else
#define COAT_SCAN_OPTIONS {.size = sizeof(struct coat_scan_options)}
#endif

struct coat_entry {
    struct coat_bytes key;
    struct coat_bytes value; /* empty with COAT_KEYS_ONLY, and for other types
                                than strings: coat_scan_type() */
    size_t value_size;
    uint64_t version;
    uint64_t deadline; /* when it expires, ms since 1970; 0: never */
};

/* An entry, valid until the callback returns, which may pause or cancel the
 * scan. */
typedef void coat_on_entry(const struct coat_entry *entry, void *user);

/* The scan (or watch) has ended by itself: COAT_OK if all entries, or as many
 * as the limit allows, were delivered. It is freed when this callback returns;
 * until then you can ask for its cursor. */
typedef void coat_on_end(enum coat_status status, const char *detail,
                         void *user);

/* Start a scan: on_entry is called for each entry, then on_end, from the loop.
 * *scan is for the functions below; `scan` may be NULL.
 *
 * On any status but COAT_OK no callback will come:
 *
 *   COAT_INVALID     an option is out of range, or a [ of the pattern has no ]
 *   COAT_BAD_CURSOR  malformed, or of a scan with other options
 *   COAT_CLOSED      the client is being closed
 *
 * on_end gets COAT_OK, or what a request can end with (see coatcheck.h), or
 * COAT_WRONG_CLUSTER: a restored cluster has taken over in the middle of it. */
enum coat_status coat_scan_start(struct coat_client *client,
                                 const struct coat_scan_options *options,
                                 coat_on_entry *on_entry, coat_on_end *on_end,
                                 void *user, struct coat_scan **scan);

/* Deliver no entries until the scan is resumed. They then come from the loop,
 * not from inside coat_scan_resume(). */
void coat_scan_pause(struct coat_scan *scan);
void coat_scan_resume(struct coat_scan *scan);

/* End a scan early. No more callbacks are called, not even on_end. Do not use
 * `scan` after this, or after on_end. */
void coat_scan_cancel(struct coat_scan *scan);

/* The position after the last entry delivered, as a text of letters, digits, -
 * and _ that is a little longer than that entry's key. Free it with
 * free(). */
char *coat_scan_cursor(const struct coat_scan *scan);

/* With COAT_POSITION, returns a cursor from which a watch misses no change that
 * the scan lacks. Without a snapshot, it may repeat changes that later pages
 * showed: skip an event unless its version is above that of the key's entry. It
 * may always report the removal of a key that had expired and was not listed.
 *
 * Give the watch the scan's keyspace and tag, and its `prefix`; without one,
 * its `begin` and `end`; without those, the start of `pattern` before the first
 * wildcard as `prefix`. If you resume a scan, keep its first position. A
 * snapshot needs the flag on every page, and expires keys by each group's time.
 *
 * Returns NULL until the first entry or a successful end. Free it with free().
 * Such a scan is never stale. */
char *coat_scan_position(const struct coat_scan *scan);

/* The type of the last entry delivered, as Redis' TYPE names it: "string",
 * "hash", "set", "zset", "list", "stream", "ReJSON-RL" or "MBbloom--"; or
 * "prefix" with a delimiter; or "bitmap" for a string that is too long to read
 * whole. Only a "string" has a value in its entry, and a document with
 * COAT_DOCUMENTS. The text is static. */
const char *coat_scan_type(const struct coat_scan *scan);

/* With COAT_LENGTHS, the number of elements of the last entry delivered, if it
 * is a hash, set, sorted set or list. Otherwise 0; also for a hash whose
 * expired fields have not been removed yet. */
uint64_t coat_scan_length(const struct coat_scan *scan);

/* Nonzero if the scan has ended because its `budget` ran out. Its cursor is
 * then past the keys that were examined, so resuming always makes progress. */
int coat_scan_unfinished(const struct coat_scan *scan);

/* Nonzero if all entries so far are of one moment; ask at the scan's end. With
 * COAT_SNAPSHOT they always are. By default they are not if the scan resumed
 * from a cursor, if the groups had no room or no quiet moment for a snapshot
 * within 2 s, or if a replica that kept it failed, or was not read for a
 * minute. For a count, see coat_split_reason(). */
int coat_scan_is_snapshot(const struct coat_scan *scan);

/* Blocking: start a scan on a session. Errors as coat_scan_start(). */
enum coat_status coat_scan_open(struct coat_session *session,
                                const struct coat_scan_options *options,
                                struct coat_scan **scan);

/* Wait for the next entry. It is valid until the next call on the session.
 *
 *   COAT_NOT_FOUND  there are no more
 *   others          the scan has failed, as for on_end */
enum coat_status coat_scan_next(struct coat_scan *scan,
                                struct coat_entry *entry);

/* Close a scan that was opened on a session; NULL is legal. */
void coat_scan_close(struct coat_scan *scan);

/* ---- counting and deleting what a scan would find ----
 *
 * The options `delimiter`, `type` and `budget` are refused: COAT_INVALID. */

/* Called once at the end. After an error `count` covers the part done. */
typedef void coat_on_count(enum coat_status status, uint64_t count,
                           const char *detail, void *user);

/* Count keys. The nodes do that, so no keys are sent. limit, COAT_REVERSE and
 * cursor have no effect. Errors as coat_scan_start(). The blocking form sets
 * *count to what on_count would get. */
enum coat_status coat_count(struct coat_client *client,
                            const struct coat_scan_options *options,
                            coat_on_count *on_count, void *user);
enum coat_status coat_count_wait(struct coat_session *session,
                                 const struct coat_scan_options *options,
                                 uint64_t *count);

/* Delete the keys that a scan finds, one after the other: this is not atomic,
 * and a key is deleted even if its value has changed since it was found. With
 * `dry_run` keys are only counted. Keys that somebody else has deleted
 * meanwhile are not counted. It stops at the first error. Errors as
 * coat_scan_start(), and:
 *
 *   COAT_INVALID  `keyspace` differs from the client's */
enum coat_status coat_delete_range(struct coat_client *client,
                                   const struct coat_scan_options *options,
                                   int dry_run, coat_on_count *on_count,
                                   void *user);
enum coat_status coat_delete_range_wait(struct coat_session *session,
                                        const struct coat_scan_options *options,
                                        int dry_run, uint64_t *count);

/* ---- watches ---- */

struct coat_watch;

enum coat_watch_flag {
    /* Every change comes with the previous value: `before` is never
     * COAT_BEFORE_UNKNOWN. This costs the group one more read for each write,
     * and it can keep fewer changes. Previous values are kept while there are
     * such watches, and for four minutes after the last one: resume such a
     * watch within that time. With an older cursor, or one of a watch without
     * this flag, it may end with COAT_COMPACTED. A change stream can keep them
     * for longer: COAT_KEYSPACE_STREAM_PREVIOUS. */
    COAT_WATCH_PREVIOUS = 1 << 0,
    /* coat_watch_next() returns COAT_EVENT_PROGRESS, too. */
    COAT_WATCH_PROGRESS = 1 << 1,
    /* Changes come without values. A value that is too large for the history
     * does not end the watch. Cannot be combined with COAT_WATCH_PREVIOUS. */
    COAT_WATCH_KEYS_ONLY = 1 << 2,
    /* A change stream lacks the values of strings above 16 KiB that were edited
     * in place. Deliver such a change with the type COAT_PUT_OMITTED, instead
     * of ending with COAT_COMPACTED. Above 16 MiB, all watches do so. */
    COAT_WATCH_MAY_OMIT = 1 << 3,
    /* Without a cursor, start at each group's oldest stored change: in the
     * keyspace's change stream, or else in memory. Even a watch of one key then
     * reads all groups. Cannot be combined with `tag` or `after`. */
    COAT_WATCH_OLDEST = 1 << 4,
    /* A JSON document of up to 1 MiB has its text as `value` and `previous`.
     * Groups record that on demand, like previous values. With
     * COAT_WATCH_MAY_OMIT, a stream need not keep documents. Cannot be
     * combined with COAT_WATCH_KEYS_ONLY. */
    COAT_WATCH_DOCUMENTS = 1 << 8,
    /* Delivers each transaction's changes together and in its order, even from
     * several groups, and enables COAT_CHANGE_LAST. */
    COAT_WATCH_TRANSACTIONS = 1 << 9,
};

/* Which changes. Begin with COAT_WATCH_OPTIONS, which means all, and set one of
 * `key`, `prefix` and a range, or none. Bytes and texts are copied. */
struct coat_watch_options {
    size_t size; /* set by COAT_WATCH_OPTIONS */

    struct coat_bytes key;        /* one key */
    struct coat_bytes prefix;     /* keys that begin with this */
    struct coat_bytes begin, end; /* a range, as in a scan */
    struct coat_bytes tag;        /* only the group of this key */
    const char *keyspace;         /* default: the client's */
    unsigned flags;               /* enum coat_watch_flag */
    unsigned progress; /* ms between progress events of a group in which nothing
                          changes, 100..60000; 0: 1000 */

    const char *cursor; /* resume here; NULL: from now on. The options that
                           choose keys have to be the same as before */
    uint64_t after; /* begin after this version, from a reply or event; 0: not
                       used. Only with `key` or `tag`, because each group has
                       its own versions, and without a cursor. A read's position
                       is better: it also detects a rollback */
};

#ifdef __cplusplus
#define COAT_WATCH_OPTIONS coat_watch_options_make()
static inline struct coat_watch_options coat_watch_options_make(void)
{
    struct coat_watch_options options = coat_watch_options();
    options.size = sizeof options;
    return options;
}
#else
#define COAT_WATCH_OPTIONS {.size = sizeof(struct coat_watch_options)}
#endif

enum coat_event_kind {
    COAT_EVENT_PUT = 1,      /* the key has a new value */
    COAT_EVENT_DELETE = 2,
    COAT_EVENT_EXPIRE = 3,
    COAT_EVENT_PROGRESS = 4, /* all changes of `group` up to `version` were
                                delivered. Comes also if nothing changes */
    COAT_EVENT_READY = 5,    /* all groups are being watched: every write from
                                now on will be delivered. Comes once */
};

enum coat_before {
    COAT_BEFORE_UNKNOWN, /* not asked for: see COAT_WATCH_PREVIOUS */
    COAT_BEFORE_NOTHING, /* the key did not exist */
    COAT_BEFORE_VALUE,   /* it had the value `previous` */
    COAT_BEFORE_LARGE,   /* it had a value that is not sent: larger than 1 MiB,
                            or too large to be kept or sent with the new one, or
                            32 MiB of others were changed at the same moment */
};

enum { COAT_DELETE_EVICTED = 1 }; /* by the keyspace's eviction policy */
enum { COAT_PUT_OMITTED = 128 };  /* a string without its value */

struct coat_event {
    enum coat_event_kind kind;
    uint32_t group;
    uint64_t version;         /* equal within a group's part of all but large
                                 transactions */
    struct coat_bytes key;    /* of PUT, DELETE, EXPIRE */
    struct coat_bytes value;  /* of PUT */
    enum coat_before before;
    uint32_t type;            /* of PUT: 0 a string; else as coat_look() tells
                                 it, and only a document may have a value. Of
                                 DELETE: 0, or COAT_DELETE_EVICTED */
    struct coat_bytes previous;
};

/* An event, valid until the callback returns, which may pause or stop the
 * watch. */
typedef void coat_on_event(const struct coat_event *event, void *user);

/* Start a watch: on_event is called for each event, from the loop, until the
 * watch is stopped or fails permanently; then on_end is called. Lost
 * connections do not end it. *watch is for the functions below; `watch` may be
 * NULL.
 *
 * On any status but COAT_OK no callback will come:
 *
 *   COAT_INVALID        options that exclude each other or are out of range
 *   COAT_KEY_TOO_LARGE  a key, prefix or bound is longer than a key
 *   COAT_BAD_CURSOR     malformed, or of a watch with other options
 *   COAT_CLOSED         the client is being closed
 *
 * on_end gets one of these, or another status that says why:
 *
 *   COAT_COMPACTED    the next changes are not kept any more: see above
 *   COAT_NO_KEYSPACE  the keyspace does not exist, or was dropped
 *   COAT_TOO_MANY     over a limit for some seconds. A client can have
 *                     1,048,576 watches, a node 20,000 for each of its threads;
 *                     one without `key` and `tag` counts once for each group
 *   COAT_UNAVAILABLE  for 30 s the client had a connection, but found no leader
 *                     of a group. Resume from the cursor
 *   COAT_CANCELLED    the client was closed
 *   COAT_DENIED, COAT_UNAUTHENTICATED
 *                     the user may not read that, or cannot log in (any more)
 *   COAT_TIMEOUT, COAT_CONNECTION, COAT_NOT_INITIALISED
 *                     no cluster was found. COAT_CONNECTION also if for 30 s
 *                     a certificate is refused, or another server answers, at
 *                     every node; before the watch has begun, for half the
 *                     client's timeout */
enum coat_status coat_watch_start(struct coat_client *client,
                                  const struct coat_watch_options *options,
                                  coat_on_event *on_event, coat_on_end *on_end,
                                  void *user, struct coat_watch **watch);

/* Call no callback until the watch is resumed. The only exception is on_end,
 * when the client is closed. The watch buffers about 256 KiB meanwhile, and
 * then stops receiving.
 *
 * A resumed watch continues after the last event delivered: from the loop, not
 * from inside coat_watch_resume(). It ends with COAT_COMPACTED if a group no
 * longer has the changes that follow the buffered ones.
 *
 * Pauses do not nest, and have no effect on a watch of a session. */
void coat_watch_pause(struct coat_watch *watch);
void coat_watch_resume(struct coat_watch *watch);

/* End a watch. No more callbacks are called, not even on_end. Do not use
 * `watch` after this, or after on_end. */
void coat_watch_stop(struct coat_watch *watch);

/* The position after the last event delivered, as text: a version per group.
 * If the cluster's data is rolled back, it ends a watch with COAT_COMPACTED.
 * Free it with free(). */
char *coat_watch_cursor(const struct coat_watch *watch);

/* The number of changes with the same group and version that precede the change
 * just delivered. It is the same in every watch of the same keys. For each key,
 * the pair (version, index) grows with every change, so it identifies a change
 * that is repeated after you resume from an older cursor. */
uint32_t coat_watch_index(const struct coat_watch *watch);

enum coat_change_flag {
    /* All transactions that the watch has begun to deliver are whole. A single
     * write is a transaction. Several may share a mark, such as a large one and
     * the writes that run between its steps. */
    COAT_CHANGE_LAST = 1 << 0,
    COAT_CHANGE_OMITTED = 1 << 1,      /* the new value is missing */
    COAT_CHANGE_HAD_DOCUMENT = 1 << 2, /* `before` describes a document */
};

/* Returns the enum coat_change_flag of the change just delivered. */
unsigned coat_watch_change_flags(const struct coat_watch *watch);

/* The version up to which all changes in the group of `key` were delivered; 0:
 * none yet. It grows also if nothing changes. A copy that you keep with this
 * watch includes a write of yours when this is at least the write's version. */
uint64_t coat_watch_told(const struct coat_watch *watch,
                         struct coat_bytes key);

/* Blocking: start a watch on a session, and wait until all groups are being
 * watched. Errors as coat_watch_start(), its on_end, and COAT_TIMEOUT. */
enum coat_status coat_watch_open(struct coat_session *session,
                                 const struct coat_watch_options *options,
                                 struct coat_watch **watch);

/* Wait for the next change (or progress event, with COAT_WATCH_PROGRESS). It is
 * valid until the next call on the session.
 *
 *   COAT_TIMEOUT  there was none within `timeout` ms: call again
 *   others        the watch has ended, as for on_end */
enum coat_status coat_watch_next(struct coat_watch *watch, unsigned timeout,
                                 struct coat_event *event);

/* Close a watch that was opened on a session; NULL is legal. */
void coat_watch_close(struct coat_watch *watch);

/* ---- reading a key before watching it ---- */

/* As coat_on_reply. `position` is valid until the callback returns. It is NULL
 * unless the status is COAT_OK, COAT_NOT_FOUND, COAT_WRONG_TYPE or
 * COAT_VALUE_TOO_LARGE. */
typedef void coat_on_position(const struct coat_reply *reply,
                              const char *position, void *user);

/* As coat_get(), and also gives a position. With that as its `cursor`, a watch
 * of this `key` delivers exactly the changes after the read. It always reads
 * from the leader, and ignores the lane. The blocking form sets *position to
 * NULL or to a text that you free with free().
 *
 *   COAT_INVALID        `how` asks for COAT_STALE
 *   COAT_READONLY       the cluster is a standby, which has no watches */
enum coat_status coat_get_with_position(struct coat_client *client,
                                        struct coat_bytes key,
                                        const struct coat_call *how,
                                        coat_on_position *on_position,
                                        void *user);
enum coat_status coat_get_with_position_wait(struct coat_session *session,
                                             struct coat_bytes key,
                                             const struct coat_call *how,
                                             const struct coat_reply **reply,
                                             char **position);

/* ---- change streams ---- */

/* Keep a keyspace's changes on disk for `retention` ms, so that its watches can
 * resume within that time. After COAT_OK, every later write is kept. 0 turns
 * the stream off and deletes it. Errors as coat_keyspace_alter(), and:
 *
 *   COAT_INVALID        `retention` is below one second or above 365 days */
enum coat_status coat_keyspace_set_stream(struct coat_client *client,
                                          const char *name, uint64_t retention,
                                          const struct coat_call *how,
                                          coat_on_reply *on_reply, void *user);
enum coat_status coat_keyspace_set_stream_wait(struct coat_session *session,
                                               const char *name,
                                               uint64_t retention,
                                               const struct coat_call *how,
                                               const struct coat_reply **reply);

/* The retention in ms as the client last heard it; 0: no stream, or no such
 * keyspace. It is current during and after coat_keyspaces_wait(). */
uint64_t coat_keyspace_stream(const struct coat_client *client,
                              const char *name);

#ifdef __cplusplus
}
#endif

#endif
