/* collection_rows.h - hashes, sets, sorted sets, lists and streams in a dump.
 *
 *   {"key":"k","type":"hash","elements":[["field","value"]]}
 *
 * An element of a set or list is a text; of a hash [field, value], of a sorted
 * set [member, score], of a stream [id, field, value, ...], all texts. If one
 * of a row is no UTF-8, all are base64, under elements_base64. A large
 * collection has several rows, one behind the other: all but the last say
 * "more":true, all but the first "from", how many elements came before. Each
 * has keyspace and deadline_ms as a string's row has (jsonl.h).
 *
 * A hash's field may have a deadline, too: hash_rows.h.
 *
 * A stream's metadata and consumer groups follow its entries, in rows without
 * elements: "state" or state_base64 holds records of XINFO EXPORT.
 *
 * Both ways go by commands (coatcheck_run.h), which the caller runs. */
#ifndef CLIENT_CLI_DUMP_COLLECTION_ROWS_H
#define CLIENT_CLI_DUMP_COLLECTION_ROWS_H

#include <stdio.h>

#include "client/cli/dump/hash_order.h"
#include "client/cli/file/columns.h"
#include "client/coatcheck.h"

enum {
    COLLECTION_ROW_ELEMENTS = 1000, /* about */
    COLLECTION_ROW_BYTES = 1 << 20, /* of its texts, or it has one element: load
                                       takes no line of any length */
};

/* Run a command. `answer` as of coat_run_wait(); NULL: nobody waits for it. */
typedef enum coat_status collection_run(void *arg,
                                        const struct coat_bytes *words,
                                        size_t n, struct coat_answer **answer);

/* ---- dump ---- */

struct collection_dump {
    const char *keyspace; /* NULL: not said */
    const char *type;     /* coat_scan_type() */
    struct slice key;
    uint64_t deadline;
    collection_run *run;
    /* The key's version now; 0: it is not there. */
    enum coat_status (*version)(void *arg, struct slice key, uint64_t *out);
    void *arg;
    /* As coat_look(), or with `value` coat_get(). *out is valid until the next
     * call of one of these functions. */
    enum coat_status (*look)(void *arg, struct slice key, bool value,
                             const struct coat_reply **out);
    bool persist; /* of jsonl_write(), should it be a string by now */
};

/* Write its rows, none if it has gone. Elements that are there all the time are
 * in them; a list is as it was at one moment. A key that has another type by
 * now is written as that, a string too; if some of its rows were written before
 * they are ended, and load replaces them by what follows.
 * COAT_BUSY: a long list that changes all the time. COAT_WRONG_TYPE: a type
 * that does. COAT_WRONG_VERSION: no type that is known. COAT_IO_ERROR: no
 * temporary file. Those of `run` and `look`. */
enum coat_status collection_rows_write(const struct collection_dump *d,
                                       FILE *out);

/* ---- load ---- */

/* The rows of a file, as far as they are read. Zero-initialised. */
struct collection_load {
    bool first, more;    /* of the last row */
    uint64_t elements;   /* so many has its collection had */
    uint64_t states;     /* ... and so many rows with a stream's state */
    bool state;          /* the last row is one: `texts` are its records */
    unsigned type;
    struct buf key;
    struct buf texts;    /* its words: u32 size | bytes, each; UINT32_MAX ends
                            an element, or one less begins a field with a
                            deadline, which is three words */
    /* With a client, large hashes and sets are reordered: most of their
     * elements are then written with their last row. */
    struct coat_client *client;
    uv_loop_t *loop;
    const enum coat_status *failed; /* of any earlier command */
    struct hash_order order;
};
void collection_load_release(struct collection_load *l);

/* Is this a row of a collection? */
bool collection_row_is(const struct fields *f);
/* Read one, whose key is `key`. NULL, or a static text: what is wrong. */
const char *collection_row_read(struct collection_load *l,
                                const struct fields *f, struct slice key);
/* The commands that write the row that was read, in their order, until one is
 * not COAT_OK. The first row replaces the key; a ttl counts from the last one.
 *
 * If `r` has a deadline, what adds elements goes by `run_until`, which gives
 * the key that deadline at the same moment: wherever the load ends, and however
 * late a row is, nothing outlives it. Where that is COAT_VALUE_TOO_LARGE they
 * are two commands.
 *
 * COAT_IO_ERROR: HASH_ORDER_READ_ERROR. COAT_CANCELLED: the load has failed or
 * was interrupted. */
enum coat_status collection_row_run(struct collection_load *l,
                                    const struct record *r,
                                    collection_run *run,
                                    collection_run *run_until, void *arg);

#endif
