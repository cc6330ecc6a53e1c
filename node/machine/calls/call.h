/* call.h - a running Redis command (a call), and the host that it runs on.
 *
 * The same command functions (type_*.c) apply entries, serve reads and run
 * inside scripts. They access records only through their host, time only
 * through `clock_ms`, and randomness only through `rng`. Equal arguments on
 * equal records thus produce equal replies and equal bytes.
 *
 * A host can stop a call. It may lack a record (INCOMPLETE: it fetches the
 * record and runs the call again) or refuse (TOO_LARGE, QUOTA, BUSY,
 * CROSS_GROUP, CORRUPT). The first such status is kept in `stop`. From then on,
 * unreadable records appear absent and writes are ignored, so a function need
 * not check every step; it only has to terminate. Its reply and writes are
 * discarded. It should still visit its other keys and elements, so that the
 * host finds all missing records in one attempt.
 *
 * A call that replies with an error (call_error) is rolled back too. */
#ifndef NODE_MACHINE_CALLS_CALL_H
#define NODE_MACHINE_CALLS_CALL_H

#include "node/machine/paged_string.h"
#include "node/machine/pause.h"
#include "node/store/layout.h"
#include "proto/base/arena.h"
#include "proto/base/rng.h"
#include "proto/call/answer.h"
#include "proto/call/calls.h"
#include "proto/call/key_event.h"
#include "proto/value_limit.h"

struct assembled;
struct call;
struct call_piece;
struct collection;
struct removal;

enum {
    HELD_WHOLE = INT32_MAX,        /* as `want`: read the whole string */
    CALL_MEMORY_MAX = 256 << 20,   /* total for call_alloc() */
    CALL_PAUSE_BYTES = 64 << 10,   /* of a string, between pause points */
    CALL_PAGES_MAX = 65536,        /* pages that a writing call may touch */
    CALL_SCAN_MAX = 128 << 20,     /* see call_scans() */
    CALL_SCAN_PAGE = CALL_SCAN_MAX / CALL_PAGES_MAX, /* counts as one page */
    CALL_ANSWER_MAX = VALUE_BYTES_MAX + 1024, /* the largest string fits */
};

/* A key's value and metadata. All zero if the key is absent or expired. */
struct held {
    bool present;
    uint8_t type;      /* enum layout_type */
    uint16_t flags;    /* enum layout_flag */
    uint64_t version;
    uint64_t deadline; /* 0: none */
    uint32_t size;     /* size of the whole body */
    /* A collection's whole body, or at least the requested prefix of a
     * string. */
    struct slice body;
};

/* Each callback returns OK or the status that stops the call. Returned slices
 * are valid until the call ends or that key or page is written. Inputs are
 * copied. A read-only host leaves the writing callbacks NULL. */
struct call_host {
    enum status (*read)(struct call *c, struct slice key, uint32_t want,
                        struct held *out);
    /* Sets the type, flags, deadline and body of a key that the call has read,
     * and gives it the command's version. The key's old tree is deleted unless
     * the new body refers to it. `remove` deletes the tree too, and `rename`
     * deletes the destination's. */
    enum status (*write)(struct call *c, struct slice key,
                         const struct held *h);
    enum status (*remove)(struct call *c, struct slice key);
    /* Changes only the deadline, which must be in the future or 0. */
    enum status (*expire)(struct call *c, struct slice key, uint64_t deadline);
    /* Renames a key. The keys must differ and have been read in full, and
     * `from` must exist. */
    enum status (*rename)(struct call *c, struct slice from, struct slice to);

    /* Allocates the ID of a new tree, which the call must store under `key`. */
    enum status (*new_tree)(struct call *c, struct slice key, uint64_t *tree);
    /* Reads a page. Returns CORRUPT if it does not exist. */
    enum status (*page)(struct call *c, uint64_t tree, uint32_t page,
                        struct slice *out);
    /* Resizes a page to `size` bytes, preserving the first `kept`, which must
     * have been read. The caller fills in the rest through `*at`. */
    enum status (*page_write)(struct call *c, uint64_t tree, uint32_t page,
                              size_t size, size_t kept, uint8_t **at);
    enum status (*page_remove)(struct call *c, uint64_t tree, uint32_t page);

    /* Reports a key event after the key has been written. May be NULL. */
    void (*key_event)(struct call *c, struct slice key,
                      enum key_event key_event);
    /* Like page_write, but only the four bytes at `offset` change. May be
     * NULL. */
    enum status (*page_patch)(struct call *c, uint64_t tree, uint32_t page,
                              size_t size, size_t offset, uint8_t **at);

    /* Reports that the call saw a hash field that expires at `deadline`. May be
     * NULL. */
    void (*relies)(struct call *c, uint64_t deadline);
    /* Returns true if the call may store data that needs this feature level (7
     * or later). Otherwise the call fails as it did in older releases, unless
     * the host stops it. NULL allows everything. */
    bool (*allows)(struct call *c, unsigned level);
    /* Returns true if the host will perform the removal after the call
     * (removal.h). NULL means never. */
    bool (*defer)(struct call *c, const struct removal *r);
    /* Returns true if values may be divided into pages as this feature level
     * does it. No reply depends on this. NULL means never. */
    bool (*may_page)(struct call *c, unsigned level);
    /* Gets `size` bytes at offset `at` of a string that is not split into pages
     * and that the command has read. The range must exist, and is valid until
     * the host is used again. May be NULL. */
    enum status (*read_range)(struct call *c, struct slice key, size_t at,
                              size_t size, struct slice *out);
    /* Reports that the call joins `size` bytes of a string that is stored in
     * pages. They count toward the limits like an ordinary string's, holes
     * included. May be NULL. */
    enum status (*assembles)(struct call *c, size_t size);
    /* Counts `size` bytes for call_scans(), and returns how many are left. NULL
     * means CALL_SCAN_MAX. */
    size_t (*scans)(struct call *c, size_t size);

    /* Called before COPY reads a collection's pages. May set `*copy` to a new
     * tree that already has the same pages. May be NULL. */
    enum status (*clone_tree)(struct call *c,
                              const struct layout_collection *head,
                              uint64_t *copy);
    /* Makes `key` the owner of a staged tree (assign.h). May be NULL. */
    void (*adopt_tree)(struct call *c, struct slice key, uint64_t tree);
    /* Returns true if written pages are noted for the archive or a slot move.
     * NULL means never. */
    bool (*tracks_pages)(struct call *c);

    bool applies;      /* every replica runs the call on its event loop */
    struct value_limit limit;
    size_t answer_max; /* 0: CALL_ANSWER_MAX, plus room for the limit's peak */
    /* If nonzero, replicas do not run the command but receive the values that
     * it wrote (assign.h), in at most this many bytes. If 0, they run it, in
     * one step of their event loops. */
    size_t assign_max;
};

struct call {
    const struct call_host *host;
    void *on;                  /* the host's private state */
    const struct call_kind *kind;
    const struct slice *words; /* arguments, name first; arity is valid */
    uint32_t n;
    uint64_t clock_ms;
    struct rng rng;
    struct buf *out;           /* the reply is appended here */
    size_t begins;             /* offset of the reply in `out` */
    enum status stop;          /* OK unless the call has stopped */
    struct arena memory;
    /* The reply is an error. Kept away from `stop`, because a combined load of
     * both would stall on a store to `stop`. */
    bool failed;
    uint32_t expired_fields;   /* fields expired since the last key event */
    struct collection *opened; /* open collections (collection.c) */
    struct call_piece *piece;  /* part of the reply to produce; NULL: all */
    struct assembled *assembled; /* call_read()'s list of paged strings */
};

typedef void call_function(struct call *c);

/* ---- for hosts: dispatch.c ---- */

/* Executes a call and appends its reply to `out`. Returns:
 *   OK       success; the writes are kept
 *   NOT_MET  the reply is an error; the host must roll back
 *   other    the call stopped without a reply; the host must roll back */
enum status call_run(const struct call_host *host, void *on,
                     const struct call_words *w, uint32_t chance,
                     uint64_t clock_ms, struct buf *out);
/* Like call_run(), but a read-only call produces only `piece` of its reply,
 * unless `piece` is NULL. */
enum status call_run_piece(const struct call_host *host, void *on,
                           const struct call_words *w, uint32_t chance,
                           uint64_t clock_ms, struct call_piece *piece,
                           struct buf *out);

/* ---- for command functions: call.c ---- */

void call_stop(struct call *c, enum status why);

/* Returns true if the command has been aborted or has failed, and aborts it if
 * its reply is too large. Loops that are not bounded by stored data must check
 * this. It is also a pause point. */
bool call_over(struct call *c);
/* Like answer_bytes(), for what may be large. It may pause. */
void call_answer_bytes(struct buf *out, struct slice bytes);
/* Like call_over(), but returns false if the command only lacks records.
 * Continuing then finds the other missing ones, so that one fetch gets all. */
bool call_aborted(struct call *c);

/* Replaces the reply with an error such as "ERR syntax error". The first error
 * wins. */
void call_error(struct call *c, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void call_syntax_error(struct call *c);
void call_wrong_type(struct call *c);
/* Fails the command with Redis' "wrong number of arguments" error. */
void call_arity_error(struct call *c);

/* A pause point for hashing, copying or comparing a string of `size` bytes. */
static inline void call_pause_bytes(size_t size)
{
    pause_point(1 + size / 64);
}

static inline bool call_is(const struct call *c, uint32_t i, const char *word)
{
    pause_point(1);
    return i < c->n && call_word_is(c->words[i], word);
}

/* Returns true if the command may store data that needs this feature level.
 * Asking can stop the command, so ask only when the feature is actually
 * used. */
static inline bool call_allows(struct call *c, unsigned level)
{
    return !c->host->allows || c->host->allows(c, level);
}

/* Like call_allows(), but never stops the call: for a result that differs
 * between levels. */
static inline bool call_runs_at(struct call *c, unsigned level)
{
    const enum status stop = c->stop;
    const bool allowed = call_allows(c, level);

    c->stop = stop;
    return allowed;
}

static inline bool call_may_page(struct call *c, unsigned level)
{
    return c->host->may_page && c->host->may_page(c, level);
}

/* Returns true if a hash field with this deadline (0: none) has not expired. */
static inline bool call_is_live(struct call *c, uint64_t deadline)
{
    if (deadline > c->clock_ms && c->host->relies)
        c->host->relies(c, deadline);
    return !deadline || deadline > c->clock_ms;
}

/* Parses argument `i` as an integer. If it is invalid, returns false and fails
 * the call with `error`, or with Redis' usual error if that is NULL. */
bool call_integer(struct call *c, uint32_t i, const char *error, int64_t *out);
/* Like call_integer(), but requires a value from `least` to `most`. */
bool call_integer_in(struct call *c, uint32_t i, int64_t least, int64_t most,
                     const char *error, int64_t *out);
/* Like call_integer(), for a double. Accepts infinity but not NaN. */
bool call_double(struct call *c, uint32_t i, const char *error, double *out);
/* Parses `text` like call_double(), without failing a call. */
bool call_text_double(struct slice text, double *out);
/* Validates argument `i` as a blocking timeout in seconds. Returns false if the
 * call has failed. */
bool call_timeout(struct call *c, uint32_t i);

/* The arguments of LMPOP, ZMPOP and their blocking forms: a key count, the
 * keys, the end to pop from, and an optional COUNT. The parser returns false if
 * the call has failed. */
struct multi_pop {
    uint32_t keys;
    bool last; /* pop from the end (RIGHT or MAX) */
    uint64_t count;
};
bool call_parse_multi_pop(struct call *c, const char *first, const char *last,
                          struct multi_pop *out);

/* Counts computation that pages do not bound, in bytes of text scanned. A
 * command, script or transaction may do up to CALL_SCAN_MAX. Returns how much
 * is left; at 0, the call stops with TOO_LARGE. */
size_t call_scans(struct call *c, size_t size);

/* Allocates memory that is freed when the call ends. At the limit, stops the
 * call with TOO_LARGE and returns NULL. */
void *call_alloc(struct call *c, size_t size);
/* Like memset(), with pause points. */
void *call_fill(void *at, uint8_t byte, size_t size);
/* Copies `bytes` with call_alloc(). Returns an empty slice on failure. */
struct slice call_keep(struct call *c, struct slice bytes);

/* These wrappers of the host's callbacks stop the call on failure. A read
 * returns false if the key is absent. */
bool call_read_record(struct call *c, struct slice key, uint32_t want,
                      struct held *out);
/* Like call_read_record(), but joins a string that is stored in pages into one
 * contiguous value. */
bool call_read(struct call *c, struct slice key, uint32_t want,
               struct held *out);
void call_write(struct call *c, struct slice key, const struct held *h);
void call_remove(struct call *c, struct slice key);
void call_expire(struct call *c, struct slice key, uint64_t deadline);
void call_rename(struct call *c, struct slice from, struct slice to);
void call_key_event(struct call *c, struct slice key, enum key_event key_event);

/* Returns true if the record is a paged string. Corruption stops the call. */
bool call_is_paged(struct call *c, const struct held *record,
                   struct paged_string *out);
/* Copies `size` bytes at offset `at` of a paged string to `out`. Returns false
 * if the call has stopped; `out` is then undefined. */
bool call_assemble(struct call *c, const struct paged_string *s, size_t at,
                   size_t size, uint8_t *out);

#endif
