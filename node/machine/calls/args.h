/* args.h - parses the arguments of commands on keys and strings.
 *
 * The Redis frontend turns these commands into operations, and calls execute
 * them directly. Both use this parser, so they accept the same arguments and
 * return the same errors. Pure; any thread. */
#ifndef NODE_MACHINE_CALLS_ARGS_H
#define NODE_MACHINE_CALLS_ARGS_H

#include "proto/call/calls.h"

#define ARGS_SYNTAX "ERR syntax error"
#define ARGS_NOT_AN_INTEGER "ERR value is not an integer or out of range"
#define ARGS_NOT_A_FLOAT "ERR value is not a valid float"
#define ARGS_NOT_FINITE "ERR increment would produce NaN or Infinity"
#define ARGS_NO_SUCH_KEY "ERR no such key"
#define ARGS_TOO_LONG                                                         \
    "ERR string exceeds maximum allowed size (proto-max-bulk-len)"
#define ARGS_OTHER_DATABASE                                                   \
    "ERR COPY to another database is not possible: its keys are decided "      \
    "elsewhere"
#define ARGS_NO_FREQUENCY                                                     \
    "ERR An LFU maxmemory policy is not selected, access frequency not "       \
    "tracked. Please note that when switching between policies at runtime "    \
    "LRU and LFU data will take some time to adjust."
#define ARGS_NO_IDLE_TIME                                                     \
    "ERR idle time is not tracked: reads leave no trace"
#define ARGS_SAME_KEYS "ERR source and destination objects are the same"

enum { ARGS_DATABASES = 16 };

/* Room for an error that is not static. */
struct args_error {
    char text[120];
};

/* Each takes a call with a valid arity and returns an error or NULL. Operations
 * borrow from the arguments. */

/* SET, SETEX, PSETEX, SETNX, GETSET as an OP_SET. With IFEQ, only a call can
 * execute it: `op` is OP_CALL, and `argument` the position of the value to
 * compare with. */
const char *args_set(const struct call_words *w, struct operation *o,
                     struct args_error *room);
/* MSETEX: its options as an OP_SET without key and value, and the position
 * after its last value. */
const char *args_msetex(const struct call_words *w, struct operation *o,
                        uint32_t *end, struct args_error *room);
/* EXPIRE and its kin, PERSIST as an OP_EXPIRE. */
const char *args_expire(const struct call_words *w, struct operation *o,
                        struct args_error *room);
/* NX, XX, GT and LT from word 3 on, added to `*flags`. */
const char *args_expire_options(const struct call_words *w, uint32_t *flags,
                                struct args_error *room);
/* GETEX as an OP_GET or an OP_EXPIRE. An error that lies in `room` is about its
 * time: Redis tells it only if the key holds a string. */
const char *args_getex(const struct call_words *w, struct operation *o,
                       struct args_error *room);
/* INCR, DECR, INCRBY, DECRBY: what is added. */
const char *args_increment(const struct call_words *w, int64_t *by);
/* COPY. `*database` stays as it is unless one is named. */
const char *args_copy(const struct call_words *w, bool *replace,
                      int64_t *database);
/* SETRANGE: where it begins. */
const char *args_offset(const struct call_words *w, int64_t *at);
/* GETBIT, SETBIT: which bit, within the largest value; and what it becomes. */
const char *args_bit(const struct call_words *w, int64_t *at, bool *bit);

/* Both ends count; negative ones from the end. */
struct args_range {
    int64_t from, to;
    bool bits; /* not bytes */
};
/* GETRANGE, SUBSTR, BITCOUNT. */
const char *args_range(const struct call_words *w, struct args_range *out);
/* Its first and last among `all` bytes or bits. False: it has none of them. */
bool args_clip(const struct args_range *range, int64_t all, int64_t *from,
               int64_t *to);

/* ---- what they mean ---- */

/* Those bytes of a value of `size` bytes that begins with `value`; it has all
 * of them. */
struct slice args_range_of(const struct args_range *range, struct slice value,
                           size_t size);
/* How many bits of it are set there. The first is the highest of a byte. */
int64_t args_bits_in(const struct args_range *range, struct slice value);
bool args_bit_of(struct slice value, int64_t at);
/* What TTL, PTTL, EXPIRETIME or PEXPIRETIME says of a key that is there. */
int64_t args_time_left(const struct call_kind *kind, uint64_t deadline,
                       uint64_t clock_ms);
/* As TYPE calls an enum layout_type. */
const char *args_type(unsigned type);

#endif
