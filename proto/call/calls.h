/* calls.h - a call: a Redis command on keys, encoded as an operation.
 *
 * OP_CALL (may write) and OP_LOOK (read-only) have the same layout:
 *
 *   key       the command's first key, used for routing
 *   argument  call number | CALL_NEW_OPTION | random seed << 32; the sender's
 *             seed makes all replicas pick the same elements
 *   value     the arguments after the name, each as u32 size | bytes
 *
 * The reply's status is OK whenever the call was executed. Its value is an
 * answer (answer.h), which may be a Redis error; nothing was changed in that
 * case. If the call changed something, the reply has the command's version.
 * Besides the statuses of any operation, a call can fail with CROSS_GROUP,
 * QUOTA or TOO_LARGE.
 *
 * The answer to a LOOK may be sent in pieces: see pieces.h.
 *
 * A blocking Redis command does not block here: it behaves as inside MULTI.
 *
 * Pure; any thread. */
#ifndef PROTO_CALL_CALLS_H
#define PROTO_CALL_CALLS_H

#include <assert.h>

#include "proto/limits.h"
#include "proto/op/operation.h"

enum {
    CALL_WORDS_MAX = 1 << 20, /* arguments, including the command name */
    /* Flag in `argument`: uses syntax newer than feature level 5. */
    CALL_NEW_OPTION = 1 << 30,
    /* A RESTORE with more elements than this must run through the coordinator
     * of cross-group transactions; see types/dump/restore.c. */
    CALL_RESTORE_STEP_ITEMS = 32768,
};

/* Error messages for a DUMP or RESTORE that exceeds a limit. */
#define CALL_DUMP_LIMIT                                                        \
    "DUMP returns at most 16 MiB; read this key in ranges, or use coatcheck "  \
    "dump"
#define CALL_RESTORE_LIMIT                                                     \
    "RESTORE takes a payload of at most 16 MiB, whose value must fit in a "    \
    "transaction after decompression; write this key with smaller commands, "  \
    "or load an RDB file with coatcheck load"

enum call_family {
    FAMILY_KEY,
    FAMILY_STRING,
    FAMILY_HASH,
    FAMILY_SET,
    FAMILY_ZSET,
    FAMILY_LIST,
    FAMILY_STREAM,
    FAMILY_JSON,
    FAMILY_BLOOM,
};

enum call_trait {
    CALL_WRITES = 1 << 0, /* W: writes all its keys, unless S or C is set */
    CALL_ADDS = 1 << 1,   /* A: may add data; refused on a full disk */
    CALL_REVEALS = 1 << 2,  /* T: a write whose reply reveals stored data */
    CALL_STORES = 1 << 3, /* S: writes its first key, only reads the others */
    CALL_COPIES = 1 << 4, /* C: only reads its first key, writes the others */
    CALL_BLOCKS = 1 << 5, /* B: frontends block until data is available */
    CALL_OPTIONS = 1 << 6, /* O: options add keys or reveal stored data */
    CALL_FAST = 1 << 7,   /* F: COMMAND reports it as "fast" */
    CALL_INTERNAL = 1 << 8, /* I: internal; cannot be called by name */
};

enum call_number {
#define CALL(constant, number, ...) CALL_##constant = (number),
#define INTERNAL CALL
#include "proto/call/table/commands.def"
};

/* Its size is the highest call number. */
union call_numbers {
#define CALL(constant, number, ...) char of_##constant[number];
#define INTERNAL CALL
#include "proto/call/table/commands.def"
};

enum { CALL_NEXT = sizeof(union call_numbers) + 1 }; /* the next unused one */

struct call_kind {
    const char *name; /* lowercase */
    uint16_t number;
    uint8_t family;   /* enum call_family */
    uint16_t traits;  /* enum call_trait */
    int8_t arity;
    int8_t first, last, step, counted;
    uint8_t level;    /* the feature level that introduced it */
};

/* Both return NULL for an unknown call. Names are case-insensitive. */
const struct call_kind *call_kind(unsigned number);
const struct call_kind *call_kind_named(struct slice name);

/* Returns the feature level that introduced the call. */
static inline unsigned call_kind_level(const struct call_kind *k)
{
    return k->level;
}

/* Returns true if a STORE option can name a second key, as in SORT. */
static inline bool call_stores_by_option(const struct call_kind *k)
{
    return k->traits & CALL_COPIES && k->traits & CALL_OPTIONS;
}

static inline bool call_is_restore(const struct call_kind *k)
{
    return k && (k->number == CALL_RESTORE || k->number == CALL_RESTORE_ASKING);
}

/* Returns the distance between the keys that follow the key count argument. */
static inline uint32_t call_counted_step(const struct call_kind *k)
{
    return k->number == CALL_MSETEX ? 2 : 1;
}

/* A call's argument vector; words[0] is the command name. */
struct call_words {
    const struct call_kind *kind;
    const struct slice *words;
    uint32_t n;
};

bool call_arity_fits(const struct call_kind *kind, uint32_t n);
/* Compares `text` with `word`, ignoring ASCII case. */
bool call_word_is(struct slice text, const char *word);
/* Orders `text`, in lowercase, and the lowercase `word`, like strcmp(). */
int call_word_compare(struct slice text, const char *word);
/* Returns true for EX, PX, EXAT and PXAT. */
bool call_word_is_time_unit(struct slice text);
/* Parses an integer as Redis does: no plus sign, spaces or leading zeros. */
bool call_word_integer(struct slice text, int64_t *out);

/* A condition of SET or DELEX on a string's value, or on its digest. */
enum call_condition { IF_NONE, IF_EQ, IF_NE, IF_DIGEST_EQ, IF_DIGEST_NE };
enum call_condition call_word_condition(struct slice text);
/* Returns the first condition among the options of a SET. */
enum call_condition call_set_condition(const struct call_words *w);

/* How a call uses a key, which determines the rights that it requires. */
enum call_use { USE_READ = 1, USE_WRITE = 2 };
/* Callback for the key at argument index `place`. Returns false to stop. */
typedef bool call_key(void *arg, uint32_t place, unsigned use);
/* Visits the keys of a call with valid arity, in order. Returns false if
 * `visit` did. A call with invalid arguments may have no keys; it then fails
 * without accessing any. For SORT patterns, see call_reads_any(). */
bool call_keys(const struct call_words *w, call_key *visit, void *arg);
/* Returns true if the call reads unnamed keys: SORT with a BY or GET
 * pattern. */
bool call_reads_any(const struct call_words *w);
/* Returns the argument index of an XREAD or XREADGROUP option such as BLOCK, or
 * 0 if the option is absent or this is another call. */
uint32_t call_stream_option(const struct call_words *w, const char *name);

/* Encodes a Redis command. Appends its arguments to `value`, and sets `out` to
 * an operation that points into `value` and `w`. A command without keys is
 * routed by its name. */
void call_encode(const struct call_words *w, uint32_t seed, struct buf *value,
                 struct operation *out);
/* Decodes a Redis command. The arguments point into `o`, and their array is
 * stored in `room` (cleared first). Fails with WRONG_VERSION for an unknown
 * command, and with BAD_MESSAGE for truncation, wrong arity or a write in a
 * read-only operation. */
enum status call_decode(const struct operation *o, struct buf *room,
                        struct call_words *out);

static inline const struct call_kind *call_kind_of(const struct operation *o)
{
    return call_kind((uint32_t)o->argument & ~(uint32_t)CALL_NEW_OPTION);
}

static inline uint32_t call_seed_of(const struct operation *o)
{
    return (uint32_t)(o->argument >> 32);
}

#endif
