/* coatcheck.h - the client library of Coatcheck, a replicated key-value store.
 *
 *     cc app.c $(pkg-config --cflags --libs coatcheck)
 *
 * BLOCKING API (coatcheck_wait.h), for programs that do one thing at a time:
 *
 *     char error[COAT_ERROR_MAX];
 *     struct coat_options options = COAT_OPTIONS;
 *     struct coat_session *s = coat_connect(&options, error, sizeof error);
 *     if (!s)
 *         errx(1, "%s", error);
 *     enum coat_status rv = coat_set_wait(s, COAT_STR("ticket 7"),
 *                                         COAT_STR("blue coat"), NULL, NULL);
 *     if (rv)
 *         warnx("%s: %s", coat_status_text(rv), coat_session_detail(s));
 *     coat_disconnect(s);
 *
 * ASYNCHRONOUS API (this file), for programs with a libuv loop: make a client
 * with coat_client_new(), submit any number of requests, each with a callback,
 * and end with coat_client_close(). What a request does is described here, for
 * the blocking API too.
 *
 * Scans and watches are in coatcheck_stream.h, Redis' data types in
 * coatcheck_run.h, other event loops in coatcheck_loop.h. All are included.
 *
 * WHAT IS PROMISED
 *  - A write that ended COAT_OK is on the disks of a majority of its replicas.
 *  - Any get that is submitted after that sees it, from any client, unless the
 *    get asked for COAT_STALE.
 *  - A request ends exactly once, with one status.
 *  - The library retries a request until its timeout expires. A write has an
 *    id, so however often it is sent, it is executed at most once. If time runs
 *    out before an answer came the write ends COAT_UNKNOWN: it may have been
 *    executed, or may still be after a read has missed it. Repeat it only with
 *    a condition such as COAT_IF_VERSION. With the option at_most_once, writes
 *    carry no id, and are resent only if they were certainly not executed.
 *  - A write that TAKES something is awaited for up to 4 minutes once it may
 *    have been executed, unless its struct coat_call has a timeout. These are
 *    sets and deletes with COAT_PREVIOUS, transactions that get and delete,
 *    and the pops, moves and claims of coatcheck_run.h. Scripts count too,
 *    unless the options have a timeout or fail_fast.
 *  - Writes to one key on one lane (see struct coat_call) are executed in the
 *    order in which they were submitted; there is no need to wait between them.
 *    If an earlier write was refused, and a later one has been executed, the
 *    earlier one is not repeated: it ends with the status of its refusal, or
 *    COAT_TIMEOUT if that was lost. The same if the later one has ended
 *    COAT_UNKNOWN. A transaction is ordered by one key only: that of its fence,
 *    or else the first one that it names.
 *  - A get that is not COAT_STALE sees the writes to its key that were
 *    submitted before it on its lane, ended or not, except those that are
 *    refused.
 *  - A write that ended COAT_UNKNOWN is never executed after a later write of
 *    the same client to its key: the later write is held back until the cluster
 *    has said what became of the first. If that takes too long the later write
 *    ends COAT_TIMEOUT and is not executed. (Not with at_most_once.)
 *
 * SIZES. Keys are 1 to 65,535 bytes, values 0 to 16 MiB, of any content.
 * `coatcheck value-limit` raises the limit for values, up to 128 MiB.
 *
 * TIMES are in milliseconds, accurate to about 10 ms.
 *
 * MEMORY. Pointers that a function takes need to be valid only until it
 * returns, unless it says otherwise: keys and values are copied. The memory of
 * a client is bounded by its options. A request that does not fit in the
 * process's memory gives COAT_NO_MEMORY. So does a reply, but a write then ends
 * with COAT_UNKNOWN. As in libuv, a failed allocation of a few bytes calls
 * abort(), so the library leaves 2 MiB free for those.
 *
 * THREADS. Use a client only on the thread of its loop, and a session on one
 * thread at a time. Different clients and sessions can be used in different
 * threads at once (example_pool.c). coat_session_cancel(), and functions that
 * take neither, are safe on any thread. The library starts threads only to look
 * up host names.
 *
 * STACK. All calls run on a stack of 48 KiB, plus what your callbacks need.
 *
 * FORK. A child process cannot use its parent's clients and sessions: requests
 * give COAT_CLOSED, and closing does nothing. It can make its own, and it can
 * exit(). It must not run the parent's loop.
 *
 * DESCRIPTORS. If you have closed descriptors 0 to 2, the library occupies them
 * with placeholders, on which I/O fails as before. Replace those with dup2().
 * You may close all descriptors and reuse their numbers while the process has
 * no client or session of its own, unless you use libuv's signals.
 *
 * SIGNALS. The library handles no signals, and its sockets raise no SIGPIPE.
 *
 * OPENSSL is called only by clients that use TLS. They change none of its
 * global settings, but may empty the thread's queue of errors.
 *
 * C++ from C++11 on can include this file; write `= {}` for a struct of zeros.
 */
#ifndef COATCHECK_H
#define COATCHECK_H

#include <stddef.h>
#include <stdint.h>

#include "coatcheck_status.h" /* enum coat_status */

#ifdef __cplusplus
extern "C" {
#endif

struct uv_loop_s; /* uv_loop_t, from <uv.h> */
struct coat_client;
struct coat_session;

#define COAT_VERSION_MAJOR 0
#define COAT_VERSION_MINOR 6
#define COAT_VERSION_PATCH 0

/* The version of the library that the program runs with, as "0.6.0". */
const char *coat_version(void);

/* ---- statuses ---- */

/* May a write that ended with a status be sent again? Reads always may. */
enum coat_retry {
    COAT_RETRY_NO,     /* it was executed, or would be refused again */
    COAT_RETRY_SAFE,   /* yes: it was not executed */
    COAT_RETRY_UNSAFE, /* it may have been executed, or may still be */
};

/* The name of a status ("NOT_FOUND"), a phrase for people ("not found"), and
 * whether a write may be sent again. Texts are static. `status` may be one that
 * only newer versions know: "UNLISTED", COAT_RETRY_UNSAFE. */
const char *coat_status_name(enum coat_status status);
const char *coat_status_text(enum coat_status status);
enum coat_retry coat_status_retry(enum coat_status status);

/* ---- keys and values ---- */

struct coat_bytes {
    const void *data;
    size_t size;
};

/* COAT_STR(text): the bytes of a C string, without its NUL.
 * COAT_BYTES(data, size): any bytes. Neither copies. */
#define COAT_STR(text) coat_bytes_str(text)

struct coat_bytes coat_bytes_str(const char *text);

#ifdef __cplusplus
#define COAT_BYTES(data, size) coat_bytes_of((data), (size))
static inline struct coat_bytes coat_bytes_of(const void *data, size_t size)
{
    struct coat_bytes bytes = {data, size};
    return bytes;
}
#else
#define COAT_BYTES(data, size) ((struct coat_bytes){(data), (size)})
#endif

/* ---- options ---- */

enum coat_consistency {
    COAT_DEFAULT = 0,  /* the client's option; by default linearizable */
    COAT_LINEARIZABLE, /* sees every write that ended before the read began */
    COAT_STALE,        /* from the nearest replica; may be out of date */
    COAT_PER_KEY,      /* linearizable for each key alone: calls on several
                          keys, scans and counts are faster, but not atomic */
};

/* Begin with COAT_OPTIONS and set what you need; 0 means the default. */
struct coat_options {
    size_t size; /* set by COAT_OPTIONS */

    /* Nodes to contact first, as "host:port,[v6]:port", at most 64. The others
     * are learned from them, and reached through them if need be. Default
     * "127.0.0.1:7410". With "unix:/PATH", all goes through an admin socket. */
    const char *endpoints;
    const char *keyspace; /* default "default" */
    enum coat_consistency consistency;

    unsigned timeout;         /* from submission, with all retries; 5000 */
    unsigned attempt_timeout; /* without a reply or a report of progress, then
                                 the request is sent again; 1000 */
    unsigned connect_timeout; /* to look a host up, then to connect to any of
                                 its addresses; 2000, or half of `timeout` */
    unsigned attempts_max;    /* most attempts of one request; 64 */

    unsigned connections_per_node; /* 1..1024, opened when first used; 1 */
    unsigned requests_max;         /* outstanding, then COAT_BUSY; 65536 */
    size_t bytes_max; /* of outstanding requests, then COAT_BUSY; 256 MiB */

    uint64_t seed; /* of the random pauses between retries; for tests */

    unsigned at_most_once; /* 1: writes carry no ids, see above */
    unsigned not_used;     /* reserved; leave 0 */

    /* 1: a request ends COAT_CONNECTION as soon as every known node has refused
     * a connection or did not answer since it was submitted, and coat_connect()
     * gives up likewise. 0: they wait for their whole timeout, because a node
     * may come back. (Endpoints at which something else answers, such as an
     * HTTP server, are never waited for.) */
    unsigned fail_fast;

    /* TLS: on if one of these four is set; then nothing is ever sent without.
     * A node's certificate has to be for the host that is dialled. The files
     * are PEM, and are read again after they have changed. Nodes that are
     * refused, or refuse, are not waited for: COAT_CONNECTION says why. */
    const char *tls_ca;   /* authorities and their CRLs; default the system's */
    const char *tls_cert; /* a certificate to show to the nodes; default none */
    const char *tls_key;  /* its key, without a password */
    unsigned tls;         /* 0 or 1 */
    unsigned tls_not_used; /* reserved; leave 0 */

    /* Log in as `user`, on each connection: with `password`, which may be a
     * token, or with the first line of `password_file`, read each time unless a
     * pipe. A cluster without users takes any login. In one with users requests
     * end COAT_UNAUTHENTICATED if it is missing or wrong, and COAT_DENIED if
     * the user may not do that; so does a watch whose right is withdrawn. */
    const char *user;
    const char *password;
    const char *password_file;
};

#ifdef __cplusplus
#define COAT_OPTIONS coat_options_make()
static inline struct coat_options coat_options_make(void)
{
    struct coat_options options = coat_options();
    options.size = sizeof options;
    return options;
}
#else
#define COAT_OPTIONS {.size = sizeof(struct coat_options)}
#endif

enum {
    COAT_ERROR_MAX = 256, /* bytes that every error text fits in, with NUL */
    COAT_TIMEOUT_MAX = 24 * 3600 * 1000, /* of every timeout */
};

/* Take options from the environment, as the command line does:
 *
 *     COATCHECK_ENDPOINTS             endpoints
 *     COATCHECK_CA                    tls_ca
 *     COATCHECK_CERT, COATCHECK_KEY   tls_cert and tls_key, both or neither
 *     COATCHECK_TLS                   tls: 0 or 1
 *     COATCHECK_USER                  user
 *     COATCHECK_PASSWORD, or else     password
 *     COATCHECK_PASSWORD_FILE         password_file; both only for that user
 *
 * What the program has set stays as it is.
 *
 *     struct coat_options options = COAT_OPTIONS;
 *     if (coat_options_from_env(&options, error, sizeof error))
 *         errx(1, "%s", error);
 *
 * The text stays in the environment: do not change that before you connect.
 * Programs that run with more rights than their user (setuid) get nothing.
 *
 *   COAT_INVALID  a variable is malformed, asks for TLS of a program built
 *                 with a header that has none, or `options` did not begin with
 *                 COAT_OPTIONS; `error` says which */
enum coat_status coat_options_from_env(struct coat_options *options,
                                       char *error, size_t error_size);

/* ---- clients ---- */

/* Make a client on `loop`, which has to outlive it. Nothing is sent before the
 * loop runs; connections are made when requests need them. `options` may be
 * NULL. Returns NULL if an option is wrong, or a file of TLS cannot be used:
 * `error` says which. */
struct coat_client *coat_client_new(struct uv_loop_s *loop,
                                    const struct coat_options *options,
                                    char *error, size_t error_size);

/* Called when a client, an election, or a request for many keys has ended. */
typedef void coat_on_close(void *user);

/* Close a client, once. Returns at once; run the loop until `on_close` (may be
 * NULL) is called: then the loop has no handle of the client any more. Before
 * that every outstanding request ends: COAT_UNKNOWN if it is a write that may
 * have been executed, else COAT_CANCELLED. End elections before you close their
 * client. */
void coat_client_close(struct coat_client *client, coat_on_close *on_close,
                       void *user);

/* Why the last submission on this client was refused, for COAT_INVALID; "" if
 * the status says it all. Static text. */
const char *coat_client_refusal(const struct coat_client *client);

/* How many requests have not ended. Watches count, once for each group. */
unsigned coat_outstanding(const struct coat_client *client);

/* Totals since the client was created. */
struct coat_counters {
    uint64_t requests;      /* submitted */
    uint64_t replies;       /* ended, with whatever status */
    uint64_t retries;       /* sent again */
    uint64_t redirects;     /* refused by a node that did not lead the group */
    uint64_t connects;      /* connections made */
    uint64_t disconnects;   /* connections lost */
    uint64_t map_fetches;   /* cluster maps received */
};
void coat_client_counters(const struct coat_client *client,
                          struct coat_counters *out);

/* ---- requests ----
 *
 * Every function from here on that takes `on_reply` submits one request:
 *
 *   client    not closed; on the thread of its loop
 *   how       timeout, consistency and lane of this request; NULL: defaults
 *   on_reply  called once, when the request has ended: from the loop, never
 *             from inside the submitting function. NULL: no callback
 *   user      passed on to on_reply
 *
 * All requests submitted during one loop iteration are sent in one write per
 * connection, so submit as many as you have.
 *
 * The function returns COAT_OK if the request was accepted. On any other status
 * nothing is sent, and on_reply is not called:
 *
 *   COAT_KEY_EMPTY, COAT_KEY_TOO_LARGE, COAT_VALUE_TOO_LARGE, COAT_NO_MEMORY
 *   COAT_INVALID  arguments that are out of range or exclude each other: see
 *                 coat_client_refusal()
 *   COAT_BUSY     requests_max or bytes_max is reached, by outstanding requests
 *                 or, for a write, by writes that recently ended COAT_UNKNOWN
 *   COAT_CLOSED   the client is being closed, or belongs to the parent process
 *
 * The reply has the request's outcome: COAT_OK, a status that is listed with
 * the function, or one of these:
 *
 *   COAT_TIMEOUT          no answer in time; a write was not executed. If a
 *                         node has refused the request, the status is its last
 *                         reason: COAT_BUSY, COAT_UNAVAILABLE, ...
 *   COAT_UNKNOWN          a write may have been executed, or may still be
 *   COAT_NO_KEYSPACE      the client's keyspace does not exist
 *   COAT_QUOTA            the write would exceed the keyspace's limits
 *   COAT_DISK_FULL        a disk is nearly full; deletes still work
 *   COAT_CONNECTION       no node can be reached: see the option fail_fast
 *   COAT_NOT_INITIALISED  the cluster has not been initialised
 *   COAT_WRONG_VERSION    the cluster must be upgraded: see `detail`
 *   COAT_CANCELLED        the client was closed
 *
 * coat_status_retry() tells for every status whether a write may be sent
 * again. */

/* How to do one request; all zero is the default. */
struct coat_call {
    unsigned timeout;                  /* 0: as in the options; see TAKES */
    enum coat_consistency consistency; /* of reads, and of several keys */
    /* Requests on one lane share a connection to each node: the one numbered
     * `lane` modulo connections_per_node. 0: the library chooses by the key.
     * Use lanes when several independent users share a client. */
    unsigned lane;
};

/* A reply, and everything it points to, is valid until on_reply returns. */
struct coat_reply {
    enum coat_status status;
    struct coat_bytes value;
    uint64_t version;        /* of what was read or written; 0: none. It grows
                                with every change of the value */
    const char *detail;      /* human-readable details; may be "" */
    unsigned attempts;       /* how often the request was sent */
    int has_value;           /* there is a value, maybe an empty one */
    int64_t number;          /* see coat_incr, coat_append, coat_set_range,
                                coat_look and coat_transact */
    uint64_t deadline;       /* when the key expires, ms since 1970; 0: never.
                                Set by get, look and expire */
    uint64_t clock;          /* the group's clock at the read, ms since 1970;
                                0: unknown. Set by get and look */
};

/* May submit more requests, and close the client. */
typedef void coat_on_reply(const struct coat_reply *reply, void *user);

/* Read a key: its value, version and deadline.
 *
 *   COAT_NOT_FOUND   there is no such key
 *   COAT_WRONG_TYPE  it holds a collection: see coatcheck_run.h */
enum coat_status coat_get(struct coat_client *client, struct coat_bytes key,
                          const struct coat_call *how, coat_on_reply *on_reply,
                          void *user);

/* Read only metadata: version, deadline, and the value's size in `number`. Of a
 * collection `value` is a byte: 1 hash, 2 set, 3 sorted set, 4 list, 5 stream,
 * 6 JSON document, 7 Bloom filter.
 *
 *   COAT_NOT_FOUND  there is no such key */
enum coat_status coat_look(struct coat_client *client, struct coat_bytes key,
                           const struct coat_call *how,
                           coat_on_reply *on_reply, void *user);

/* Store a value, whether the key exists or not. It will not expire, unless the
 * keyspace has a default ttl: see coat_set_with(). */
enum coat_status coat_set(struct coat_client *client, struct coat_bytes key,
                          struct coat_bytes value, const struct coat_call *how,
                          coat_on_reply *on_reply, void *user);

/* Delete a key.
 *
 *   COAT_NOT_FOUND  there was no such key */
enum coat_status coat_delete(struct coat_client *client, struct coat_bytes key,
                             const struct coat_call *how,
                             coat_on_reply *on_reply, void *user);

/* ---- conditions, deadlines, and changes of a value ---- */

/* The first five are conditions. All that are given have to hold; else the
 * write ends COAT_NOT_MET, and the reply has the key's current version. */
enum coat_flag {
    COAT_IF_ABSENT = 1 << 0,
    COAT_IF_PRESENT = 1 << 1,
    COAT_IF_VERSION = 1 << 2,  /* the version is `if_version`; 0: absent */
    COAT_IF_VALUE = 1 << 3,    /* the value is `if_value`, byte by byte */
    COAT_IF_FENCE = 1 << 4,    /* nobody has presented a higher token than
                                  `fence` for this key: else COAT_FENCED. See
                                  locks, in coatcheck_wait.h */
    COAT_PREVIOUS = 1 << 5,    /* return the previous value, also when a
                                  condition failed. Not with coat_incr */
    COAT_KEEP_TTL = 1 << 6,    /* coat_set_with: keep the key's deadline */
    COAT_PERSIST = 1 << 9,     /* coat_expire: remove the deadline */
    COAT_EXPIRE_NX = 1 << 10,  /* coat_expire: only if the key has no deadline
                                  (coat_incr: see there), */
    COAT_EXPIRE_XX = 1 << 11,  /* ... only if it has one, */
    COAT_EXPIRE_GT = 1 << 12,  /* ... only if the new one is later, */
    COAT_EXPIRE_LT = 1 << 13,  /* ... or earlier; none counts as infinite */
};

/* How to do a write; all zero, or NULL, is without conditions and deadline. */
struct coat_write {
    unsigned flags;        /* enum coat_flag */
    uint64_t ttl;          /* the key expires after this many ms, */
    uint64_t deadline;     /* ... or at this time, ms since 1970; 0: not set */
    uint64_t if_version;
    struct coat_bytes if_value;
    uint64_t fence;
};

/* As coat_set() and coat_delete(), with conditions. A set removes the key's
 * deadline unless it has a ttl, a deadline or COAT_KEEP_TTL; a delete
 * accepts none of these. A deadline that has passed removes the key.
 *
 *   COAT_NOT_MET, COAT_FENCED  nothing was changed
 *   COAT_NOT_FOUND             coat_delete_with: there was no such key */
enum coat_status coat_set_with(struct coat_client *client,
                               struct coat_bytes key, struct coat_bytes value,
                               const struct coat_write *with,
                               const struct coat_call *how,
                               coat_on_reply *on_reply, void *user);
enum coat_status coat_delete_with(struct coat_client *client,
                                  struct coat_bytes key,
                                  const struct coat_write *with,
                                  const struct coat_call *how,
                                  coat_on_reply *on_reply, void *user);

/* Add `delta` to a value that is a decimal integer; a missing key counts as 0.
 * The reply has the new number, in `number` and as text in `value`. The key's
 * deadline stays, unless `with` gives another one; with COAT_EXPIRE_NX it is
 * given only to a key that has none. To count hits per minute:
 *
 *     struct coat_write minute = {.flags = COAT_EXPIRE_NX, .ttl = 60000};
 *     coat_incr(client, COAT_STR("hits:10.0.0.7"), 1, &minute, NULL, on_reply,
 *               user);
 *
 *   COAT_NOT_A_NUMBER  the value is not a decimal integer of up to 64 bits, or
 *                      has a plus sign, blanks or leading zeros
 *   COAT_OVERFLOW      the result does not fit into 64 bits
 *   COAT_NOT_MET, COAT_FENCED */
enum coat_status coat_incr(struct coat_client *client, struct coat_bytes key,
                           int64_t delta, const struct coat_write *with,
                           const struct coat_call *how,
                           coat_on_reply *on_reply, void *user);

/* The same for floating-point numbers. The result is only in `value`.
 *
 *   COAT_OVERFLOW  the result would be infinite */
enum coat_status coat_incr_float(struct coat_client *client,
                                 struct coat_bytes key, double delta,
                                 const struct coat_write *with,
                                 const struct coat_call *how,
                                 coat_on_reply *on_reply, void *user);

/* Append to the value, or overwrite it from `offset`, which may lie after its
 * end: the gap is filled with zeros. A missing key counts as empty. The
 * deadline stays, unless `with` gives another one. The reply's `number` is the
 * new size.
 *
 *   COAT_VALUE_TOO_LARGE  the result would exceed the value limit
 *   COAT_NOT_MET, COAT_FENCED */
enum coat_status coat_append(struct coat_client *client, struct coat_bytes key,
                             struct coat_bytes value,
                             const struct coat_write *with,
                             const struct coat_call *how,
                             coat_on_reply *on_reply, void *user);
enum coat_status coat_set_range(struct coat_client *client,
                                struct coat_bytes key, uint64_t offset,
                                struct coat_bytes value,
                                const struct coat_write *with,
                                const struct coat_call *how,
                                coat_on_reply *on_reply, void *user);

/* Change only when a key expires: `with` has a ttl, a deadline or COAT_PERSIST.
 * The version stays. A deadline that has passed removes the key.
 *
 *   COAT_NOT_FOUND  there is no such key
 *   COAT_NOT_MET, COAT_FENCED */
enum coat_status coat_expire(struct coat_client *client, struct coat_bytes key,
                             const struct coat_write *with,
                             const struct coat_call *how,
                             coat_on_reply *on_reply, void *user);

/* ---- transactions ---- */

/* If all conditions hold, the first list of operations is executed, else the
 * second one (which may be empty): completely, or not at all. To make one:
 *
 *     struct coat_transaction *t = coat_transaction_new();
 *     coat_transaction_if_version(t, key, COAT_EQUAL, 17);
 *     coat_transaction_set(t, key, value, NULL);
 *     coat_transaction_else(t);
 *     coat_transaction_get(t, key);
 *     coat_transact(client, t, NULL, on_reply, user);
 *     coat_transaction_free(t);
 *
 * It may use any keys, and is faster if they are in one group: if they share a
 * hash tag, as "{cart7}a" and "{cart7}b" do. Each result has its key's version,
 * and the reply has that of the first key written. Across groups, both are 0
 * until the cluster has been upgraded to 0.6.0.
 *
 * The functions that add conditions and operations copy their arguments and
 * report no errors: coat_transact() returns the first one. */
struct coat_transaction;
enum coat_relation {
    COAT_EQUAL = 1, COAT_NOT_EQUAL, COAT_LESS, COAT_GREATER, COAT_AT_MOST,
    COAT_AT_LEAST,
};

struct coat_transaction *coat_transaction_new(void);
void coat_transaction_free(struct coat_transaction *t); /* may be NULL */

/* Condition: the key's version is equal to, less than, ... `version`. A missing
 * key has version 0. */
void coat_transaction_if_version(struct coat_transaction *t,
                                 struct coat_bytes key,
                                 enum coat_relation relation,
                                 uint64_t version);

/* Condition on the value, byte by byte as in memcmp(): "10" is less than "9".
 * For a missing key only COAT_NOT_EQUAL holds, here and in the next two. */
void coat_transaction_if_value(struct coat_transaction *t,
                               struct coat_bytes key,
                               enum coat_relation relation,
                               struct coat_bytes value);

/* Conditions on the value as a number: 10 is greater than 9, and "2.50" equal
 * to "2.5". `decimal` is a text of at most 64 bytes such as "2.5" or "-1e6".
 * Comparisons are exact. If the key's value is not a number the transaction
 * ends COAT_NOT_A_NUMBER. */
void coat_transaction_if_number(struct coat_transaction *t,
                                struct coat_bytes key,
                                enum coat_relation relation, int64_t number);
void coat_transaction_if_decimal(struct coat_transaction *t,
                                 struct coat_bytes key,
                                 enum coat_relation relation,
                                 struct coat_bytes decimal);

/* Present a fencing token for `key`, at most one in a transaction; its
 * operations cannot have COAT_IF_FENCE. If a higher token was presented before,
 * the transaction ends COAT_FENCED, and neither list is executed. */
void coat_transaction_if_fence(struct coat_transaction *t,
                               struct coat_bytes key, uint64_t fence);

/* Operations that are added after this belong to the second list. */
void coat_transaction_else(struct coat_transaction *t);

/* Operations, like coat_get(), coat_set() and so on. Each sees the effects of
 * the earlier ones. */
void coat_transaction_get(struct coat_transaction *t, struct coat_bytes key);
void coat_transaction_set(struct coat_transaction *t, struct coat_bytes key,
                          struct coat_bytes value,
                          const struct coat_write *with);
void coat_transaction_delete(struct coat_transaction *t, struct coat_bytes key,
                             const struct coat_write *with);
void coat_transaction_incr(struct coat_transaction *t, struct coat_bytes key,
                           int64_t delta, const struct coat_write *with);
void coat_transaction_append(struct coat_transaction *t, struct coat_bytes key,
                             struct coat_bytes value,
                             const struct coat_write *with);
void coat_transaction_expire(struct coat_transaction *t, struct coat_bytes key,
                             const struct coat_write *with);

/* Execute a transaction. `t` can be used again, or freed at once. If an
 * operation fails the transaction ends with its status, and `number` is the
 * operation's index in its list: 0, 1, ... (COAT_NOT_FOUND is not a failure.)
 * If a condition caused the error, `number` is -1 for the first, -2 for the
 * second, ...
 *
 *   COAT_TOO_LARGE    more than 128 conditions and operations, 4 MiB in all, 32
 *                     MiB of values to look at, or 16 MiB of results; returned
 *                     at once or in the reply
 *   COAT_FENCED, COAT_NOT_A_NUMBER, and what its operations can end with */
enum coat_status coat_transact(struct coat_client *client,
                               const struct coat_transaction *t,
                               const struct coat_call *how,
                               coat_on_reply *on_reply, void *user);

/* Read the results from the `value` of a reply to coat_transact() that ended
 * COAT_OK. Returns how many operations were executed, or a negative number if
 * `value` is something else. *first becomes 1 if it was the first list, else 0;
 * `out` gets the results of the first `n` operations, whose values point into
 * `value`. Both may be NULL. */
int coat_transaction_results(struct coat_bytes value, int *first,
                             struct coat_reply *out, unsigned n);

/* From the same `value`: the index of the first condition that did not hold: 0,
 * 1, ..., not counting a fence. Returns -1 if the first list was executed. */
int coat_transaction_failed_condition(struct coat_bytes value);

/* ---- several keys at once ---- */

/* Called once for each key, in any order; `place` is the key's index. */
typedef void coat_on_each(size_t place, const struct coat_reply *reply,
                          void *user);

/* Get, set or delete `n` keys, of any groups. `on_done` (may be NULL) is called
 * after the last on_each, also if n is 0.
 *
 * The call is ATOMIC: all keys are read or written at one moment. A key whose
 * condition fails, that has the wrong type, or that the user may not read gets
 * its own status, and is left out. Any other error of a write is that of all
 * keys. On each key, a write keeps its order with the other requests of its
 * lane: it waits until earlier writes have ended, and later requests wait for
 * it. A read sees earlier writes, and may see later ones.
 *
 * The call is SPLIT into a request for each key if it exceeds a transaction
 * (128 keys, 4 MiB of arguments, 16 MiB of results), or has COAT_PER_KEY,
 * COAT_STALE (a read) or COAT_IF_FENCE. coat_split_reason() tells you.
 *
 * Returns the status of the submission. If that is not COAT_OK, on_each is
 * called only for the first `*submitted` keys (`submitted` may be NULL), then
 * on_done. An atomic call submits all keys or none. */
enum coat_status coat_mget(struct coat_client *client,
                           const struct coat_bytes *keys, size_t n,
                           const struct coat_call *how, coat_on_each *on_each,
                           coat_on_close *on_done, void *user,
                           size_t *submitted);
enum coat_status coat_mset(struct coat_client *client,
                           const struct coat_bytes *keys,
                           const struct coat_bytes *values, size_t n,
                           const struct coat_write *with,
                           const struct coat_call *how, coat_on_each *on_each,
                           coat_on_close *on_done, void *user,
                           size_t *submitted);
enum coat_status coat_mdelete(struct coat_client *client,
                              const struct coat_bytes *keys, size_t n,
                              const struct coat_call *how,
                              coat_on_each *on_each, coat_on_close *on_done,
                              void *user, size_t *submitted);

/* Returns NULL if the call on several keys, or the count, that has just ended
 * was atomic. Otherwise returns why it was not, as a static text. Call it from
 * on_done or on_count, or after a blocking form on coat_session_client().
 *
 * Besides the cases above, a read is split if a group fails it. A write is
 * split until the cluster has been upgraded to 0.6.0, and if its conditions
 * keep failing, or fail for a user who may not read the keys. */
const char *coat_split_reason(const struct coat_client *client);

/* ---- keyspaces ---- */

/* A keyspace is a namespace of keys. A client's options select one. */
enum coat_keyspace_set {
    COAT_KEYSPACE_KEYS = 1 << 0,  /* keys_max is given, */
    COAT_KEYSPACE_BYTES = 1 << 1, /* ... bytes_max, */
    COAT_KEYSPACE_TTL = 1 << 2,   /* ... default_ttl */
    /* Only to create one: keep all keys in one group. Transactions are fast,
     * but speed and size are those of one group. */
    COAT_KEYSPACE_TOGETHER = 1 << 3,
    /* Redis' MSET, MGET, DEL, UNLINK, EXISTS and TOUCH across groups are: */
    COAT_KEYSPACE_ATOMIC = 1 << 4,  /* atomic (the default for a new one), */
    COAT_KEYSPACE_PER_KEY = 1 << 5, /* ... or executed key by key */
    COAT_KEYSPACE_EVICT_NONE = 1 << 6,   /* at a limit, writes end COAT_QUOTA */
    COAT_KEYSPACE_EVICT_TTL = 1 << 7,    /* ... keys that expire soonest go */
    COAT_KEYSPACE_EVICT_OLDEST = 1 << 8, /* ... keys written longest ago go */
    COAT_KEYSPACE_EVICT_UNUSED = 1 << 10, /* ... keys not used recently go */
    COAT_KEYSPACE_EVICT_VOLATILE_LRU = 1 << 11, /* ... only those with a ttl */
    /* What a change stream keeps besides keys and strings: nothing, or one or
     * both of the others. Setting any replaces all. */
    COAT_KEYSPACE_STREAM_PLAIN = 1 << 12,
    COAT_KEYSPACE_STREAM_PREVIOUS = 1 << 13,  /* previous values */
    COAT_KEYSPACE_STREAM_DOCUMENTS = 1 << 14, /* the text of JSON documents */
};

/* Limits are keyspace-wide, within a margin: docs/reference/keyspaces.md. */
struct coat_keyspace {
    unsigned set;         /* coat_keyspace_set; output: TOGETHER, ATOMIC, any
                             eviction, and KEYS and BYTES if it is counted */
    uint64_t keys_max;    /* 0: no limit */
    uint64_t bytes_max;   /* of keys and values; 0: no limit */
    uint64_t default_ttl; /* for sets without a ttl, ms; 0: none */
    uint32_t id;          /* output only */
    int dropping;         /* output only: its data is being deleted */
};

/* Create a keyspace. `settings` may be NULL: no limits and no eviction.
 * This and the next two functions can be repeated without harm. After COAT_OK
 * the change holds at every node, after COAT_UNKNOWN maybe at some.
 *
 *   COAT_EXISTS         it exists with other settings (with the same: COAT_OK)
 *   COAT_INVALID        a name is at most 64 of A-Z a-z 0-9 . _ -; or eviction
 *                       without a limit
 *   COAT_TOO_LARGE      there are already 1,024 keyspaces */
enum coat_status coat_keyspace_create(struct coat_client *client,
                                      const char *name,
                                      const struct coat_keyspace *settings,
                                      const struct coat_call *how,
                                      coat_on_reply *on_reply, void *user);

/* Change the settings that `set` names. COAT_NO_KEYSPACE: there is none of this
 * name. COAT_INVALID: it would evict without a limit; ATOMIC or PER_KEY, but it
 * was created with TOGETHER. */
enum coat_status coat_keyspace_alter(struct coat_client *client,
                                     const char *name,
                                     const struct coat_keyspace *settings,
                                     const struct coat_call *how,
                                     coat_on_reply *on_reply, void *user);

/* Drop a keyspace with all its keys. Takes effect at once; data is deleted in
 * the background. Its watches end with COAT_NO_KEYSPACE.
 *
 *   COAT_NO_KEYSPACE  there is none of this name
 *   COAT_INVALID      "default" cannot be dropped
 *   COAT_BUSY         64 keyspaces are already being deleted */
enum coat_status coat_keyspace_drop(struct coat_client *client,
                                    const char *name,
                                    const struct coat_call *how,
                                    coat_on_reply *on_reply, void *user);

#ifdef __cplusplus
}
#endif

#include "coatcheck_wait.h"   /* the blocking API; locks, elections */
#include "coatcheck_stream.h" /* scans, watches */
#include "coatcheck_run.h"    /* hashes, sets, sorted sets, lists */
#include "coatcheck_loop.h"   /* event loops other than libuv */
#endif
