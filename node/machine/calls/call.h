/* call.h - a call while it is executed, and what it runs on.
 *
 * The functions of calls (type_*.c) are the same wherever they run: applying an
 * entry, answering a read, inside of a script. They see records only through
 * their HOST, and nothing else: no clock but `clock_ms`, no chance but `rng`.
 * Equal words on equal records give equal answers and equal bytes.
 *
 * STOPPING. A host may not know a record yet (INCOMPLETE: it has noted which,
 * and runs the call again when it does), or refuse (TOO_LARGE, QUOTA, BUSY,
 * CROSS_GROUP, CORRUPT). The first such status stays in `stop`. From then on
 * what cannot be read is absent and nothing is written, so that a function need
 * not check every step: it only has to END, whatever it is told. Its answer and
 * all that it wrote are thrown away. It should go on to its other keys and
 * elements, though: the host learns in one round all that is missing.
 *
 * A call that answers with an error (call_error) is taken back, too. */
#ifndef NODE_MACHINE_CALLS_CALL_H
#define NODE_MACHINE_CALLS_CALL_H

#include "node/machine/paged_string.h"
#include "node/store/layout.h"
#include "proto/base/arena.h"
#include "proto/base/rng.h"
#include "proto/call/answer.h"
#include "proto/call/calls.h"
#include "proto/call/key_event.h"

struct assembled;
struct call;
struct call_piece;
struct collection;
struct removal;

enum {
    HELD_WHOLE = INT32_MAX,        /* wanted: all of a string */
    CALL_MEMORY_MAX = 256 << 20,   /* of call_alloc() */
    CALL_PAGES_MAX = 65536,        /* that a call which writes may touch */
    CALL_ANSWER_MAX = VALUE_BYTES_MAX + 1024, /* the largest string fits */
};

/* What a key holds. Expired is absent, and absent is all zero. */
struct held {
    bool present;
    uint8_t type;      /* enum layout_type */
    uint16_t flags;    /* enum layout_flag */
    uint64_t version;
    uint64_t deadline; /* 0: none */
    uint32_t size;     /* of the whole body */
    struct slice body; /* a collection's is whole; a string's as long as was
                          wanted, at least */
};

/* Each gives OK, or why the call stops. What they lend is good until the call
 * ends, unless that same key or page is written before. All copy what they are
 * given. The writing ones are NULL where only LOOKs run. */
struct call_host {
    enum status (*read)(struct call *c, struct slice key, uint32_t want,
                        struct held *out);
    /* The key, which was read, gets type, flags, deadline and body, and the
     * command's version. The tree that it had is dead unless the new body names
     * it; so it is behind `remove`, and where `rename` goes. */
    enum status (*write)(struct call *c, struct slice key,
                         const struct held *h);
    enum status (*remove)(struct call *c, struct slice key);
    /* Only the deadline changes; it is after the clock, or 0. */
    enum status (*expire)(struct call *c, struct slice key, uint64_t deadline);
    /* Two different keys that were read whole; `from` is there. */
    enum status (*rename)(struct call *c, struct slice from, struct slice to);

    /* An id for a new tree, which `key` gets before the call ends. */
    enum status (*plant)(struct call *c, struct slice key, uint64_t *tree);
    /* CORRUPT: there is none. */
    enum status (*page)(struct call *c, uint64_t tree, uint32_t page,
                        struct slice *out);
    /* The page has `size` bytes from now on, of which the first `kept` are what
     * they were (then it was read); the caller sets all others at `*at`. */
    enum status (*page_write)(struct call *c, uint64_t tree, uint32_t page,
                              size_t size, size_t kept, uint8_t **at);
    enum status (*page_remove)(struct call *c, uint64_t tree, uint32_t page);

    /* This was done to the key, whose record is written already. May be NULL.*/
    void (*key_event)(struct call *c, struct slice key,
                      enum key_event key_event);
    /* As page_write of a page that keeps its size and all its bytes, but for
     * the four at `offset`. May be NULL. */
    enum status (*page_patch)(struct call *c, uint64_t tree, uint32_t page,
                              size_t size, size_t offset, uint8_t **at);

    /* The call has found a hash's field that expires then. May be NULL. */
    void (*relies)(struct call *c, uint64_t deadline);
    /* May the call store what came with this feature level, 7 or later? If not,
     * the call fails as it did before, unless the host stops it. NULL: yes. */
    bool (*allows)(struct call *c, unsigned level);
    /* Will the host do this after the call (removal.h)? NULL: no. */
    bool (*defer)(struct call *c, const struct removal *r);
    /* May a string become paged? No answer depends on it. NULL: no. */
    bool (*may_page)(struct call *c);
    /* Lend `size` bytes from offset `at` of a flat string that was read and has
     * them, until the host is used again. May be NULL. */
    enum status (*read_range)(struct call *c, struct slice key, size_t at,
                              size_t size, struct slice *out);
    /* The call uses `size` bytes of a paged string in one piece. They count
     * towards the limits like a flat string's, holes included. May be NULL. */
    enum status (*assembles)(struct call *c, size_t size);

    size_t answer_max; /* 0: CALL_ANSWER_MAX */
    /* Replicas get the call's result by ASSIGN, in at most so many bytes. 0:
     * they run the call, in one step of their event loops. */
    size_t assign_max;
};

struct call {
    const struct call_host *host;
    void *on;                  /* the host's own */
    const struct call_kind *kind;
    const struct slice *words; /* [0] is its name; the arity fits */
    uint32_t n;
    uint64_t clock_ms;
    struct rng rng;
    struct buf *out;           /* its one answer is appended, ... */
    size_t begins;             /* ... here */
    enum status stop;          /* OK: it goes on */
    struct arena memory;
    bool failed;               /* its answer is an error. Not beside `stop`: one
                                  load of both would wait for a store to that */
    uint32_t expired_fields;   /* removed since the last key event */
    struct collection *opened; /* collection.c's list */
    struct call_piece *piece;  /* of its answer: piece.h; NULL: all of it */
    struct assembled *assembled; /* call_read()'s list of paged strings */
};

typedef void call_function(struct call *c);

/* ---- for hosts: dispatch.c ---- */

/* Execute a call; its answer is appended to `out`.
 *   OK       it stands, with what it wrote
 *   NOT_MET  it is an error; the host takes back what the call wrote
 *   else     why it stopped: nothing was appended, the host takes back */
MUST_CHECK enum status call_run(const struct call_host *host, void *on,
                                const struct call_words *w, uint32_t chance,
                                uint64_t clock_ms, struct buf *out);
/* The same of a LOOK of whose answer only `piece` is wanted, unless NULL. */
MUST_CHECK enum status call_run_piece(const struct call_host *host, void *on,
                                      const struct call_words *w,
                                      uint32_t chance, uint64_t clock_ms,
                                      struct call_piece *piece,
                                      struct buf *out);

/* ---- for the functions of calls: call.c ---- */

void call_stop(struct call *c, enum status why);

/* Has it stopped or failed? Loops that a host's answers do not bound ask this;
 * an answer that is too large stops it here. */
bool call_over(struct call *c);
/* ... and would going on not even name what the host lacks? */
bool call_lost(struct call *c);

/* The answer is this error, whatever it was so far: "ERR syntax error". The
 * first one stays. */
void call_error(struct call *c, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void call_syntax_error(struct call *c);
void call_wrong_type(struct call *c);
/* "ERR wrong number of arguments for 'hset' command" */
void call_arity_error(struct call *c);

static inline bool call_is(const struct call *c, uint32_t i, const char *word)
{
    return i < c->n && call_word_is(c->words[i], word);
}

/* See the host's `allows`. Ask only when the call uses the feature. */
static inline bool call_allows(struct call *c, unsigned level)
{
    return !c->host->allows || c->host->allows(c, level);
}

/* Is a hash's field with this deadline (0: none) still there? */
static inline bool call_is_live(struct call *c, uint64_t deadline)
{
    if (deadline > c->clock_ms && c->host->relies)
        c->host->relies(c, deadline);
    return !deadline || deadline > c->clock_ms;
}

/* Word `i` as a number; false: the call has failed with Redis' usual error, or
 * with `error` unless that is NULL. */
bool call_integer(struct call *c, uint32_t i, const char *error, int64_t *out);
/* ... from `least` to `most` */
bool call_integer_in(struct call *c, uint32_t i, int64_t least, int64_t most,
                     const char *error, int64_t *out);
/* ... a double; infinite may be, NaN not */
bool call_double(struct call *c, uint32_t i, const char *error, double *out);
/* The same of any text, without an error. */
bool call_text_double(struct slice text, double *out);
/* Word `i` as the timeout of a call that blocks, in seconds; false: failed. */
bool call_timeout(struct call *c, uint32_t i);

/* The words of LMPOP, ZMPOP and their blocking forms: a number of keys, those,
 * one of two ends, maybe a COUNT. False: failed. */
struct several_pop {
    uint32_t keys;
    bool last; /* the second of the ends */
    uint64_t count;
};
bool call_several_pop(struct call *c, const char *first, const char *last,
                      struct several_pop *out);

/* Memory until the call ends. NULL: it has stopped, TOO_LARGE. */
void *call_alloc(struct call *c, size_t size);
/* A copy there; empty if it has stopped. */
struct slice call_keep(struct call *c, struct slice bytes);

/* The host's functions, which stop the call if they have to. False: absent. */
bool call_read_record(struct call *c, struct slice key, uint32_t want,
                      struct held *out);
/* The same, but a paged string is assembled and looks like a flat one. */
bool call_read(struct call *c, struct slice key, uint32_t want,
               struct held *out);
void call_write(struct call *c, struct slice key, const struct held *h);
void call_remove(struct call *c, struct slice key);
void call_expire(struct call *c, struct slice key, uint64_t deadline);
void call_rename(struct call *c, struct slice from, struct slice to);
void call_key_event(struct call *c, struct slice key, enum key_event key_event);

/* Is the record that of a paged string? Damage stops the call. */
bool call_is_paged(struct call *c, const struct held *record,
                   struct paged_string *out);
/* Copy `size` of its bytes from `at` on to `out`. False: the call has stopped,
 * and they are unknown. */
bool call_assemble(struct call *c, const struct paged_string *s, size_t at,
                   size_t size, uint8_t *out);

#endif
