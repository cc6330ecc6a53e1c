/* coatcheck_run.h - hashes, sets, sorted sets, lists and streams, by Redis'
 * commands; a part of coatcheck.h, which includes it.
 *
 * A COMMAND is given as its words, as Redis' manual has them:
 *
 *     struct coat_bytes words[] = {COAT_STR("ZRANGE"), COAT_STR("board"),
 *                                  COAT_STR("0"), COAT_STR("9")};
 *     struct coat_answer *top;
 *     rv = coat_run_wait(s, words, 4, NULL, &top);
 *     for (size_t i = 0; rv == COAT_OK && i < top->n; i++)
 *         printf("%s\n", (const char *)top->items[i].bytes.data);
 *     coat_answer_free(top);
 *
 * All commands about keys that the Redis listener has can be run, those of
 * strings too, and scripts by EVAL and EVAL_RO. Each is atomic and is executed
 * once, like any write; it may use keys of any groups, as a transaction
 * may. Reads are linearizable. A command is ordered by its first key.
 * Commands that wait (BLPOP and its kin), MULTI, EVALSHA and messages are the
 * Redis listener's alone. FCALL and FCALL_RO work like EVAL. A client of the
 * default keyspace can also run FUNCTION, except for KILL and HELP.
 *
 * A command that reads a collection, or a range of one, may answer up to 1 GiB,
 * all of one moment; an element counts 5 bytes more than it has, a score 9. The
 * struct coat_answer takes about 60 bytes more for each. Above 4 MiB the answer
 * is fetched in pieces, and the timeout is that of each. If the leader changes
 * meanwhile it is read anew; the third time that is COAT_UNAVAILABLE. Other
 * answers, and those across groups, have at most 16 MiB.
 *
 * Other functions see such a key as one: they delete it, let it expire, list it
 * and watch it. Those that want its value end COAT_WRONG_TYPE. */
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
    COAT_ANSWER_ERROR,   /* in `bytes`, in Redis' words: "WRONGTYPE ...". Unless
                            it is a script, it has changed nothing */
    COAT_ANSWER_ARRAY,   /* in `items` */
    COAT_ANSWER_MAP,     /* in `items`, in pairs: field and value, member and
                            score */
};

/* What a command answers. Fields that its kind does not use are zero. */
struct coat_answer {
    enum coat_answer_kind kind;
    int64_t integer;
    double number;
    struct coat_bytes bytes;         /* a NUL follows them */
    size_t n;                        /* of `items`; two for each pair */
    const struct coat_answer *items;
};

/* Read the `value` of a reply to coat_run() that ended COAT_OK. The answer is a
 * copy: free it with coat_answer_free(), which takes NULL too. Returns NULL if
 * `value` is something else. */
struct coat_answer *coat_answer_of(struct coat_bytes value);
void coat_answer_free(struct coat_answer *answer);

/* ---- commands ---- */

/* Run the command of these `n` words. COAT_OK means that it was executed; its
 * answer may still be an error. The reply's version is that of what it changed.
 *
 *   COAT_INVALID      there is no such command, or it takes other words: see
 *                     coat_client_refusal()
 *   COAT_CROSS_GROUP  keys of several groups, before `coatcheck upgrade`
 *   COAT_TOO_LARGE    it would read, write or answer too much at once */
enum coat_status coat_run(struct coat_client *client,
                          const struct coat_bytes *words, size_t n,
                          const struct coat_call *how, coat_on_reply *on_reply,
                          void *user);

/* The same, and wait. *answer becomes the answer, which the caller frees, or
 * NULL if the status is not COAT_OK. `answer` may be NULL. */
enum coat_status coat_run_wait(struct coat_session *session,
                               const struct coat_bytes *words, size_t n,
                               const struct coat_call *how,
                               struct coat_answer **answer);

#ifdef __cplusplus
}
#endif

#endif
