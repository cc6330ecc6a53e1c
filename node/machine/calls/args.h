/* args.h - the words of commands about keys and strings, taken apart.
 *
 * The Redis door makes operations of them, calls execute them: so both take the
 * same words and say the same of wrong ones. Pure; any thread. */
#ifndef NODE_MACHINE_CALLS_ARGS_H
#define NODE_MACHINE_CALLS_ARGS_H

#include "proto/call/calls.h"

#define WORDS_SYNTAX "ERR syntax error"
#define WORDS_NOT_AN_INTEGER "ERR value is not an integer or out of range"
#define WORDS_NOT_A_FLOAT "ERR value is not a valid float"
#define WORDS_NOT_FINITE "ERR increment would produce NaN or Infinity"
#define WORDS_NO_SUCH_KEY "ERR no such key"
#define WORDS_TOO_LONG                                                         \
    "ERR string exceeds maximum allowed size (proto-max-bulk-len)"
#define WORDS_OTHER_DATABASE                                                   \
    "ERR COPY to another database is not possible: its keys are decided "      \
    "elsewhere"
#define WORDS_NO_FREQUENCY                                                     \
    "ERR An LFU maxmemory policy is not selected, access frequency not "       \
    "tracked. Please note that when switching between policies at runtime "    \
    "LRU and LFU data will take some time to adjust."
#define WORDS_NO_IDLE_TIME                                                     \
    "ERR idle time is not tracked: nothing is evicted here"
#define WORDS_SAME_KEYS "ERR source and destination objects are the same"

enum { WORDS_DATABASES = 16 };

/* Room for an error that is not static. */
struct words_error {
    char text[120];
};

/* Each takes a call whose arity fits, and gives an error or NULL. Operations
 * borrow from the words. */

/* SET, SETEX, PSETEX, SETNX, GETSET as an OP_SET. */
const char *words_set(const struct call_words *w, struct operation *o,
                      struct words_error *room);
/* EXPIRE and its kin, PERSIST as an OP_EXPIRE. */
const char *words_expire(const struct call_words *w, struct operation *o,
                         struct words_error *room);
/* GETEX as an OP_GET or an OP_EXPIRE. An error that lies in `room` is about its
 * time: Redis tells it only if the key holds a string. */
const char *words_getex(const struct call_words *w, struct operation *o,
                        struct words_error *room);
/* INCR, DECR, INCRBY, DECRBY: what is added. */
const char *words_increment(const struct call_words *w, int64_t *by);
/* COPY. `*database` stays as it is unless one is named. */
const char *words_copy(const struct call_words *w, bool *replace,
                       int64_t *database);
/* SETRANGE: where it begins. */
const char *words_offset(const struct call_words *w, int64_t *at);
/* GETBIT, SETBIT: which bit, within the largest value; and what it becomes. */
const char *words_bit(const struct call_words *w, int64_t *at, bool *bit);

/* Both ends count; negative ones from the end. */
struct words_range {
    int64_t from, to;
    bool bits; /* not bytes */
};
/* GETRANGE, SUBSTR, BITCOUNT. */
const char *words_range(const struct call_words *w, struct words_range *out);

/* ---- what they mean ---- */

/* Those bytes of a value of `size` bytes that begins with `value`; it has all
 * of them. */
struct slice words_range_of(const struct words_range *range, struct slice value,
                            size_t size);
/* How many bits of it are set there. The first is the highest of a byte. */
int64_t words_bits_in(const struct words_range *range, struct slice value);
bool words_bit_of(struct slice value, int64_t at);
/* What TTL, PTTL, EXPIRETIME or PEXPIRETIME says of a key that is there. */
int64_t words_time_left(const struct call_kind *kind, uint64_t deadline,
                        uint64_t clock_ms);
/* As TYPE calls an enum layout_type. */
const char *words_type(unsigned type);

#endif
