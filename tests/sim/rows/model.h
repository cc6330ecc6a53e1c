/* model.h - a reference model of hashes, sets, sorted sets, lists and bitmaps.
 *
 * The model uses plain arrays and shares no logic with the daemon. Elements are
 * numbers, from which names and values of varying length are derived. Pure. */
#ifndef TESTS_SIM_ROWS_MODEL_H
#define TESTS_SIM_ROWS_MODEL_H

#include "node/store/layout.h"
#include "proto/call/calls.h"

enum { MODEL_NAMES = 300, MODEL_LIST_MAX = 2000, MODEL_STEP_MAX = 60 };

/* A bitmap is a string of 16-bit fields that spans several pages. It is
 * accessed with BITFIELD, BITCOUNT and BITFIELD_RO. */
enum { MODEL_BITMAP = LAYOUT_TYPE_PAGED };

/* The expected state of a key. A zeroed model is an absent key. */
struct model {
    bool present;
    uint8_t type;      /* enum layout_type, or MODEL_BITMAP */
    uint64_t deadline;
    unsigned count;
    /* For a list, the values in order. For other types, the value or score of
     * each name, or 0 if the name is absent. */
    uint16_t v[MODEL_LIST_MAX];
};

enum model_verb {
    MODEL_ADD,    /* HSET, SADD, ZADD, LPUSH or RPUSH of `n` elements */
    MODEL_REMOVE, /* HDEL, SREM, ZREM, LPOP or RPOP */
    MODEL_COUNT,  /* HLEN, SCARD, ZCARD, LLEN */
    MODEL_FIND,   /* HGET, SISMEMBER, ZRANK, LINDEX of `first` */
};

/* One Redis command on a modeled key. */
struct model_step {
    enum model_verb verb;
    uint8_t type;
    unsigned first, n; /* `n` names from `first`, wrapping around */
    unsigned salt;     /* varies the values; for lists, odd means left */
};

/* A builder for the arguments of a command. */
struct arg_list {
    struct buf text;
    size_t ends[2 * MODEL_NAMES + 2];
    struct slice words[2 * MODEL_NAMES + 2];
    unsigned n;
};
void arg_list_release(struct arg_list *w);
/* Starts a new command with its name and first key. */
void arg_list_begin(struct arg_list *w, const char *name, struct slice key);
void arg_list_add(struct arg_list *w, const char *format, ...) PRINTF(2, 3);
/* Returns the finished command, which points into `w`. */
struct call_words arg_list_end(struct arg_list *w);

/* Returns the command for step `s`. The result points into `w`. */
struct call_words model_words(const struct model_step *s, struct slice key,
                              struct arg_list *w);
/* Applies `s` to `m`, and appends the expected reply (proto/call/answer.h). */
void model_do(struct model *m, const struct model_step *s, struct buf *answer);

/* ---- calls on two keys ---- */

enum model_pair {
    MODEL_RENAME,
    MODEL_COPY,  /* with REPLACE */
    MODEL_MOVE,  /* LMOVE from left to right, or SMOVE of `name` */
    MODEL_UNION, /* SUNIONSTORE of both, to the second */
    MODEL_PAIRS,
};

/* Returns true if the types of `from` and `to` allow `verb`. */
bool model_pair_fits(enum model_pair verb, const struct model *from,
                     const struct model *to);
/* As model_words() and model_do(). */
struct call_words model_pair_words(enum model_pair verb, uint8_t type,
                                   unsigned name, const struct slice keys[2],
                                   struct arg_list *w);
void model_pair_do(enum model_pair verb, unsigned name, struct model *from,
                   struct model *to, struct buf *answer);

/* Applies an SPOP, whose choice the model cannot predict. `told` is the actual
 * reply, which ends with the SPOP's, and `answer` is the expected reply up to
 * the SPOP. Removes the popped member from `m` and appends it to `answer`. */
void model_popped(struct model *m, struct slice told, struct buf *answer);

#endif
