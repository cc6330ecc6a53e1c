/* document.h - reads and writes JSON documents with the conditions, versions
 * and statuses of strings. For the CLI and the HTTP frontend; not exported. */
#ifndef CLIENT_JSON_DOCUMENT_H
#define CLIENT_JSON_DOCUMENT_H

#include "client/coatcheck.h"
#include "proto/call/calls.h"

enum { DOCUMENT_INDENT_MAX = 8, DOCUMENT_DETAIL_SIZE = 320 };

struct document_request {
    enum call_number call; /* JSON_GET, JSON_SET, JSON_MERGE or JSON_DEL */
    struct slice key, value;
    struct slice path; /* empty: the whole document */
    unsigned indent;   /* spaces per level; 0: compact */
    /* The conditions of proto/call/call_flags.h, a fence, `ttl` and KEEP_TTL.
     * By default, only a SET without a path resets the expiry. */
    struct coat_write with;
};

/* Returns an operation that borrows from `room` and the key. */
struct operation document_encode(const struct document_request *d,
                                 struct buf *room);

/* Converts that operation's reply to the form of coat_get() and coat_set(). The
 * result borrows from `raw` and `detail`.
 *
 *   COAT_NOT_FOUND        no such key, or nothing at the path
 *   COAT_WRONG_TYPE       the key is not a document
 *   COAT_INVALID          bad JSON or a bad path
 *   COAT_VALUE_TOO_LARGE  the result would be too large or too deep */
struct coat_reply document_decode(const struct coat_reply *raw,
                                  char detail[DOCUMENT_DETAIL_SIZE]);

/* Submits the request like coat_set(), and delivers the converted reply. */
enum coat_status document_submit(struct coat_client *c,
                                 const struct document_request *d,
                                 const struct coat_call *how,
                                 coat_on_reply *on_reply, void *user);

/* Submits a JSON_GET like coat_get_with_position(). A path that matches nothing
 * and a key of another type get no position. */
enum coat_status document_get_with_position(struct coat_client *c,
                                            const struct document_request *d,
                                            const struct coat_call *how,
                                            coat_on_position *on_position,
                                            void *user);

#endif
