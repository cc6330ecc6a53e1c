/* collection_rows.h - all types but strings in a dump.
 *
 *   {"key":"k","type":"hash","elements":[["field","value"]]}
 *
 * An element is a string in a set or list, [field, value] in a hash, [member,
 * score] in a sorted set, and [id, field, value, ...] in a stream. All of these
 * are JSON strings. If any string of a row is not UTF-8, all are encoded as
 * base64, under elements_base64. A large collection takes several consecutive
 * rows. All but the last have "more":true, and all but the first have "from",
 * the number of earlier elements. Every row has keyspace and deadline_ms, like
 * a string's row (jsonl.h).
 *
 * A document has one element: its text, as a string, so that no JSON library
 * alters its numbers. A filter's elements are BF.SCANDUMP's [iterator, chunk].
 *
 * For the deadlines of hash fields, see hash_rows.h. For sparse strings, see
 * bitmap_rows.h.
 *
 * A stream's metadata and consumer groups follow its entries, in rows without
 * elements: "state" or state_base64 holds records of XINFO EXPORT.
 *
 * Both dump and load use Redis commands (coatcheck_run.h), which the caller
 * runs. */
#ifndef CLIENT_CLI_DUMP_COLLECTION_ROWS_H
#define CLIENT_CLI_DUMP_COLLECTION_ROWS_H

#include <stdio.h>

#include "client/cli/dump/document.h"
#include "client/cli/dump/hash_order.h"
#include "client/cli/file/columns.h"
#include "client/coatcheck.h"

enum {
    COLLECTION_ROW_ELEMENTS = 1000, /* approximate limit per row */
    /* Limit for a row with several elements, because `load` limits the line
     * length. */
    COLLECTION_ROW_BYTES = 1 << 20,
    COLLECTION_READS_AHEAD = 2, /* requests; see collection_rows_ahead() */
};

/* Runs a command, like coat_run_wait(). If `answer` is NULL, it need not
 * wait. */
typedef enum coat_status collection_run(void *arg,
                                        const struct coat_bytes *words,
                                        size_t n, struct coat_answer **answer);

/* ---- dump ---- */

/* Receives a key in pages, instead of its rows. */
struct collection_sink {
    /* Starts the key anew. `type` is NULL if the key is gone. */
    void (*start)(void *arg, const char *type, uint64_t deadline);
    /* `page` has a row's elements or `state`, as the commands return them; a
     * hash's are those of hash_rows.h. A string comes in ranges. */
    void (*page)(void *arg, const struct coat_answer *page, bool state);
    void *arg;
};

struct collection_dump {
    const char *keyspace; /* NULL: omit the field */
    const char *type;     /* from coat_scan_type() */
    struct slice key;
    uint64_t deadline;
    bool may_change;  /* the callbacks do not read a snapshot */
    uint64_t version; /* with `may_change`: the scan's, or 0 */
    collection_run *run;
    void *arg;
    /* Reads the key's value if `value`, and otherwise only its type, version
     * and expiry time. *out is valid until the next call of any of these
     * callbacks. */
    enum coat_status (*look)(void *arg, struct slice key, bool value,
                             const struct coat_reply **out);
    bool persist; /* for jsonl_write(), if the key has become a string */
    /* If set, `out` is not used, and `type` may be "string". */
    const struct collection_sink *sink;
    uint8_t *steps; /* if set, is raised to the rows' value limit */
};

/* Writes the key's rows, or none if it was deleted.
 *
 * With `may_change`, a key that was replaced during the call is read again. A
 * list, a document and a string other than a sparse one show one moment. Other
 * types have every element that exists throughout the call.
 *
 *   COAT_BUSY           the key keeps changing
 *   COAT_WRONG_VERSION  the type is unknown
 *   COAT_IO_ERROR       the temporary file has failed
 *
 * Errors of `run` and `look` are passed on. */
enum coat_status collection_rows_write(const struct collection_dump *d,
                                       FILE *out);
/* Runs the same commands as collection_rows_write() would, up to the one with
 * the index `last`, and writes nothing. Uses `type`, `key`, `run` and `arg`. */
void collection_rows_ahead(const struct collection_dump *d, unsigned last);

/* ---- load ---- */

/* How to treat the deadlines of one key. All zero: keep them as they are. */
struct load_deadlines {
    uint64_t source_ms; /* deadlines up to here had passed in the source */
    uint64_t shift_ms;  /* is added to the others */
    uint64_t now_ms;
    uint64_t expired;   /* deadlines that have passed since `source_ms` */
};
/* Shifts a deadline. Returns false if it has passed. */
bool load_deadline_keep(struct load_deadlines *d, uint64_t *deadline);

/* Parser state across the rows of a file. Zero-initialize it. */
struct collection_load {
    bool first, more;    /* the current row starts its key; more rows follow */
    uint64_t elements;   /* elements of this collection so far */
    uint64_t states;     /* stream state rows of this collection so far */
    bool state;          /* the current row holds stream state */
    bool takes_default;  /* its keyspace's default TTL applies */
    unsigned type;
    int64_t length;      /* of a bitmap */
    struct load_deadlines deadlines; /* expired hash fields are left out */
    bool kept; /* load_step.h has passed a row of this key */
    struct buf key;
    /* The row's strings, each as u32 size | bytes. The size UINT32_MAX ends an
     * element; UINT32_MAX - 1 precedes the three strings of a field with a
     * deadline. */
    struct buf texts;
    /* The client that asks for a large hash's or set's hash seed, by which its
     * remaining elements are buffered and sorted for faster loading
     * (hash_order.h). They are written with the key's last row, or earlier if
     * the buffer is full. NULL disables this. */
    struct coat_client *client;
    uv_loop_t *loop;
    const enum coat_status *failed; /* nonzero once a command has failed */
    struct hash_order order;
    char error[DOCUMENT_ERROR_SIZE];
};
void collection_load_release(struct collection_load *l);

/* Returns true if the row belongs to a collection. */
bool collection_row_is(const struct fields *f);
/* Parses a row of the collection `key`. Returns NULL, or an error message that
 * is valid until the next call. */
const char *collection_row_read(struct collection_load *l,
                                const struct fields *f, struct slice key);
/* Likewise for a row whose value is to become a document. */
const char *collection_row_document(struct collection_load *l,
                                    const struct record *r);
/* Runs the commands that write the parsed row, and stops at the first error.
 * The first row replaces the key; a TTL counts from the last row.
 *
 * If `r` has a deadline, elements are added through `run_until`, which sets the
 * deadline atomically. No element then outlives it, even if the load stops or a
 * row is late. If `run_until` returns COAT_VALUE_TOO_LARGE, two commands are
 * used instead.
 *
 *   COAT_IO_ERROR   see HASH_ORDER_READ_ERROR
 *   COAT_CANCELLED  the load has failed or was interrupted */
enum coat_status collection_row_run(struct collection_load *l,
                                    const struct record *r,
                                    collection_run *run,
                                    collection_run *run_until, void *arg);

#endif
