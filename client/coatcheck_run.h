/* coatcheck_run.h - Redis commands for hashes, sets, sorted sets, lists,
 * streams, JSON documents and Bloom filters. Included by coatcheck.h.
 *
 * A COMMAND is an array of its name and arguments, as in the Redis manual:
 *
 *     struct coat_bytes words[] = {COAT_STR("ZRANGE"), COAT_STR("board"),
 *                                  COAT_STR("0"), COAT_STR("9")};
 *     struct coat_answer *top;
 *     rv = coat_run_wait(s, words, 4, NULL, &top);
 *     for (size_t i = 0; rv == COAT_OK && i < top->n; i++)
 *         printf("%s\n", (const char *)top->items[i].bytes.data);
 *     coat_answer_free(top);
 *
 * You can run every key command of the Redis frontend, including string
 * commands, scripts (EVAL, EVAL_RO) and functions (FCALL, FCALL_RO). Each
 * command is atomic and is executed once, like any write. It may use keys of
 * any groups, like a transaction. Reads are linearizable. A command is ordered
 * by its first key. MULTI, EVALSHA and pub/sub are available only through the
 * Redis frontend. A client of the default keyspace can also run FUNCTION,
 * except for KILL and HELP.
 *
 * BLOCKING commands, such as BLPOP or XREAD with BLOCK, wait for up to 256 keys
 * until their own timeout. They then answer null, or fail like any request if
 * they cannot read the keys. They wait through failovers, and hold up no other
 * request. See example_worker.c. A pop that is under way is awaited even after
 * the timeout: see TAKES in coatcheck.h. If the cluster stays down for 4
 * minutes, or you cancel at that moment, it ends COAT_UNKNOWN; BLMOVE then
 * still loses no element.
 *
 * Commands that are NEWER than the library work, too. For these and for
 * blocking ones, the library first asks a node about the arguments, so requests
 * that you submit later may overtake them. If a newer write ends COAT_UNKNOWN,
 * only writes to its first key are held back.
 *
 * A command that reads a collection, or a range of one, can return up to 1 GiB
 * from a single point in time. An element counts as its size plus 5 bytes, and
 * a score as 9 bytes. The struct coat_answer needs about 60 more bytes for
 * each. An answer above 4 MiB is fetched in pieces, each with the full timeout.
 * A leader change restarts the read; the third interruption ends it with
 * COAT_UNAVAILABLE. Other answers, and those across groups, are limited to 16
 * MiB.
 *
 * The other functions treat a collection as one key, which they can delete,
 * expire, list and watch. Functions that need its value fail with
 * COAT_WRONG_TYPE. */
#ifndef CLIENT_COATCHECK_RUN_H
#define CLIENT_COATCHECK_RUN_H

#include "coatcheck.h"

#ifdef __cplusplus
extern "C" {
#endif

/* ---- answers ---- */

enum coat_answer_kind {
    COAT_ANSWER_NULL,    /* there is no such element, or key */
    COAT_ANSWER_INTEGER, /* in `integer` */
    COAT_ANSWER_DOUBLE,  /* in `number`: a score */
    COAT_ANSWER_BYTES,   /* in `bytes`; also "OK" */
    /* In `bytes`: a Redis error such as "WRONGTYPE ...". A failed command has
     * changed nothing, unless it is a script. */
    COAT_ANSWER_ERROR,
    COAT_ANSWER_ARRAY,   /* in `items` */
    COAT_ANSWER_MAP,     /* in `items`, in pairs: field and value, member and
                            score */
};

/* The result of a command. Fields that its kind does not use are zero. */
struct coat_answer {
    enum coat_answer_kind kind;
    int64_t integer;
    double number;
    struct coat_bytes bytes;         /* followed by a NUL */
    /* Number of `items`; a pair counts as two. */
    size_t n;
    const struct coat_answer *items;
};

/* Decode the `value` of a COAT_OK reply to coat_run(). Returns a copy, or NULL
 * if `value` is not an answer or memory is short (errno is then ENOMEM). Free
 * it with coat_answer_free(), which accepts NULL. */
struct coat_answer *coat_answer_of(struct coat_bytes value);
void coat_answer_free(struct coat_answer *answer);

/* ---- commands ---- */

/* Run a command. `words` holds its name and arguments, `n` in total. COAT_OK
 * means that it was executed; its answer may still be an error. The reply's
 * version is the version of the change, if any.
 *
 *   COAT_INVALID      unknown command or wrong arguments: see the reply's
 *                     `detail`, or coat_client_refusal() if there is no reply
 *   COAT_TOO_LARGE    the command would read, write or return too much */
enum coat_status coat_run(struct coat_client *client,
                          const struct coat_bytes *words, size_t n,
                          const struct coat_call *how, coat_on_reply *on_reply,
                          void *user);

/* The blocking form of coat_run(). Sets *answer to the answer, which the caller
 * frees, or to NULL if the status is not COAT_OK. `answer` may be NULL. */
enum coat_status coat_run_wait(struct coat_session *session,
                               const struct coat_bytes *words, size_t n,
                               const struct coat_call *how,
                               struct coat_answer **answer);

/* The same, but present a fencing token for each key that the command or script
 * writes. If one of them has seen a higher token, nothing is written, and the
 * status is COAT_FENCED. A read ignores the token. A write is refused until
 * the cluster has been upgraded to 0.6.0. */
enum coat_status coat_run_fenced(struct coat_client *client,
                                 const struct coat_bytes *words, size_t n,
                                 uint64_t fence, const struct coat_call *how,
                                 coat_on_reply *on_reply, void *user);
enum coat_status coat_run_fenced_wait(struct coat_session *session,
                                      const struct coat_bytes *words, size_t n,
                                      uint64_t fence,
                                      const struct coat_call *how,
                                      struct coat_answer **answer);

/* Add a command on keys to the transaction's current list. Read the `value` of
 * its result with coat_answer_of(). It does not block, and cannot be a script.
 *
 * A command's error undoes the transaction, which ends COAT_WRONG_TYPE or else
 * COAT_INVALID. The reply's `value` is then that error, as an answer.
 *
 * Such a transaction costs as much as one across groups, and is refused until
 * the cluster has been upgraded to 0.6.0. If it writes over 128 KiB, it may end
 * COAT_TOO_LARGE where a native operation, such as a get or expire, reports the
 * version of a key that was written by or before an earlier command. */
void coat_transaction_run(struct coat_transaction *t,
                          const struct coat_bytes *words, size_t n);

#ifdef __cplusplus
}
#endif

#endif
