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
#define ARGS_TOO_LONG_TO_READ                                                 \
    "ERR the string is too long to be read at once: read parts with GETRANGE"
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

/* A buffer for a formatted error message. */
struct args_error {
    char text[120];
};

/* Each parser takes a call with a valid arity and returns an error message or
 * NULL. The resulting operation borrows from the arguments. */

/* Parses SET, SETEX, PSETEX, SETNX or GETSET into an OP_SET. OP_SET cannot
 * express a condition such as IFEQ: `op` is then OP_CALL (a generic Redis
 * command), and `argument` is the index of the value to compare with. */
const char *args_set(const struct call_words *w, struct operation *o,
                     struct args_error *room);
/* Parses the options of MSETEX into an OP_SET without key and value. `*end` is
 * the index after the last value. */
const char *args_msetex(const struct call_words *w, struct operation *o,
                        uint32_t *end, struct args_error *room);
/* Parses EX, PX, EXAT or PXAT at index `i`, and its number, into `o`. */
const char *args_time(const struct call_words *w, uint32_t i,
                      struct operation *o, struct args_error *room);
/* Parses PERSIST or a variant of EXPIRE into an OP_EXPIRE. */
const char *args_expire(const struct call_words *w, struct operation *o,
                        struct args_error *room);
/* Parses NX, XX, GT and LT from argument 3 on, and adds them to `*flags`. */
const char *args_expire_options(const struct call_words *w, uint32_t *flags,
                                struct args_error *room);
/* Parses GETEX into an OP_GET or OP_EXPIRE. An error stored in `room` means an
 * invalid time, which Redis reports only if the key holds a string. */
const char *args_getex(const struct call_words *w, struct operation *o,
                       struct args_error *room);
/* Parses the amount that INCR, DECR, INCRBY or DECRBY adds. */
const char *args_increment(const struct call_words *w, int64_t *by);
/* Parses the options of COPY. Without DB, `*database` is unchanged. */
const char *args_copy(const struct call_words *w, bool *replace,
                      int64_t *database);
/* Parses the offset of SETRANGE. */
const char *args_offset(const struct call_words *w, int64_t *at);
/* Parses the bit offset of GETBIT or SETBIT, which must lie within the maximum
 * value size, and SETBIT's new bit. */
const char *args_bit(const struct call_words *w, size_t bytes_max, int64_t *at,
                     bool *bit);

/* An inclusive range. Negative offsets count from the end. */
struct args_range {
    int64_t from, to;
    bool bits; /* offsets are in bits, not bytes */
};
/* Parses the range of GETRANGE, SUBSTR or BITCOUNT. */
const char *args_range(const struct call_words *w, struct args_range *out);
/* Clips the range to `all` bytes or bits. Returns false if it is empty. */
bool args_clip(const struct args_range *range, int64_t all, int64_t *from,
               int64_t *to);

/* ---- evaluation ---- */

/* Returns the range's bytes of a string of `size` bytes. `value` is a prefix of
 * the string that covers the range. */
struct slice args_range_of(const struct args_range *range, struct slice value,
                           size_t size);
/* Counts the set bits in the range. Bit 0 is the first byte's highest bit. */
int64_t args_bits_in(const struct args_range *range, struct slice value);
bool args_bit_of(struct slice value, int64_t at);
/* Returns the reply of TTL, PTTL, EXPIRETIME or PEXPIRETIME for an existing
 * key. */
int64_t args_time_left(const struct call_kind *kind, uint64_t deadline,
                       uint64_t clock_ms);
/* Returns the name that TYPE reports for an enum layout_type. */
const char *args_type(unsigned type);

#endif
