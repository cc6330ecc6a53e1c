/* rdb_value.h - parses a value in any encoding of Redis or Valkey into a
 * sequence of items, without holding the value in memory.
 *
 *   string      one ELEMENT, or with `in_pieces` one for each piece
 *   list, set, sorted set, hash
 *               an ELEMENT for each; there may be none
 *   stream      an ELEMENT for each entry, by ID; then STREAM; then each GROUP,
 *               followed by each of its CONSUMERs, followed by its PENDINGs
 *   document    one ELEMENT, with JSON text
 *   filter      an ELEMENT for each piece of each layer's bytes; then FILTER
 *
 * The parser does not detect duplicate members, fields or names, or invalid
 * JSON.
 *
 * Pure; any thread. */
#ifndef PROTO_RDB_RDB_VALUE_H
#define PROTO_RDB_RDB_VALUE_H

#include "proto/op/value_type.h"
#include "proto/rdb/rdb_io.h"

enum rdb_type {
    RDB_STRING,
    RDB_LIST,
    RDB_SET,
    RDB_ZSET,
    RDB_HASH,
    RDB_STREAM,
    RDB_JSON,
    RDB_BLOOM,
    RDB_OTHER, /* not supported */
    RDB_TYPES,
};

/* The byte that precedes a value. */
enum rdb_code {
    RDB_CODE_STRING = 0,
    RDB_CODE_LIST = 1,
    RDB_CODE_SET = 2,
    RDB_CODE_ZSET = 3,
    RDB_CODE_HASH = 4,
    RDB_CODE_ZSET_BINARY = 5,
    RDB_CODE_MODULE = 7,
    RDB_CODE_STREAM = 15,
    RDB_CODE_STREAM_2 = 19,      /* adds counts of entries added and read */
    RDB_CODE_STREAM_3 = 21,      /* adds the consumers' active time */
    RDB_CODE_HASH_VALKEY = 22,   /* Redis 7.4 RCs use 22 for another layout */
    RDB_CODE_HASH_EXPIRING = 24,
    RDB_CODE_STREAM_4 = 26,      /* adds the IDs of XADD IDMP */
    RDB_CODE_STREAM_5 = 27,      /* adds the entries that XNACK released */
    RDB_CODE_ARRAY = 28,
    RDB_CODE_TEMPLATE_PACK = 29, /* hashes: rdb_template.h */
    RDB_CODE_TEMPLATE_PACK_REF = 30,
    RDB_CODE_TEMPLATE_PLAIN = 31,
    RDB_CODE_TEMPLATE_PLAIN_REF = 32,
};

enum {
    RDB_PACK_BYTES_MAX = 128 << 20, /* per listpack */
    RDB_PENDING_MAX = 10000000,     /* per consumer group; 40 bytes each */
};

/* A stream ID: milliseconds << 64 | sequence number. */
typedef unsigned __int128 rdb_id;

enum rdb_item_kind {
    RDB_ITEM_ELEMENT,
    RDB_ITEM_STREAM,
    RDB_ITEM_GROUP,
    RDB_ITEM_CONSUMER,
    RDB_ITEM_PENDING,
    RDB_ITEM_FILTER, /* its value is a valid header (bloom.h) */
};

/* Unused fields are zero. Times are in milliseconds since 1970. */
struct rdb_item {
    enum rdb_item_kind kind;
    struct slice name;  /* a member, field, group or consumer */
    /* The value of a string, list element or hash field. For a stream entry,
     * alternating fields and values, each as u32 size | bytes. */
    struct slice value;
    double score;       /* never NaN */
    /* An entry's ID. STREAM: the last ID. GROUP: the last delivered ID. */
    rdb_id id;
    rdb_id max_deleted; /* STREAM: the highest deleted ID */
    /* A hash field's deadline, or 0. CONSUMER: when it was last seen. PENDING:
     * the last delivery. */
    uint64_t time;
    uint64_t active_time; /* CONSUMER; UINT64_MAX: never */
    /* STREAM: entries ever added. GROUP: entries read; UINT64_MAX: unknown.
     * PENDING: deliveries. A piece of a filter or string: its offset. */
    uint64_t count;
    uint64_t length; /* of the whole string, if this is a piece of one */
};

/* Callback for each item, which is valid only during the call. Returning false
 * stops the parser with rdb_cancelled. */
typedef bool rdb_visit(void *arg, const struct rdb_item *item);
extern const char rdb_cancelled[];

/* Set `in` and `version`, and zero the rest. */
struct rdb_parser {
    struct rdb_in in;
    unsigned version;
    bool no_modules; /* treat documents and filters as RDB_OTHER */
    bool in_pieces;  /* split strings above STRING_DENSE_MAX */
    /* The largest string or element. If 0, it is VALUE_BYTES_MAX, and
     * `unsupported` does not name the setting. */
    size_t value_max;
    /* The cost of converting CBOR, as in a doc_budget. A limit of 0 is none. */
    size_t work, work_max;
    /* Why the last value cannot be used although it is intact; else NULL. It
     * was read to its end, but not all of its items were visited. */
    const char *unsupported;
    uint64_t layers; /* of the last Bloom filter that was checked */

    rdb_visit *visit;
    void *arg;
    struct buf name, value, pack, pending;
    struct buf templates, fields; /* used by rdb_template.c */
    bool templates_sorted;
    bool has_module; /* `module` is the ID of the next value */
    uint64_t module;
    char text[128]; /* `unsupported` or `in.error` may point here */
};

void rdb_parser_release(struct rdb_parser *p);

bool rdb_code_is_known(uint8_t code, unsigned version);
/* Returns RDB_OTHER for all values of modules. */
enum rdb_type rdb_type_of(uint8_t code);
/* Returns the type of the value that follows `code`. This may read the value's
 * first bytes, so rdb_value_read() must follow. */
enum rdb_type rdb_value_type(struct rdb_parser *p, uint8_t code);
enum rdb_type rdb_payload_type(struct slice payload);

/* The cluster's type for each one but RDB_OTHER. */
extern const enum layout_type rdb_layout_types[RDB_OTHER];
/* Returns the name that TYPE reports, or "other". */
const char *rdb_type_name(enum rdb_type type);

/* Reads the value that follows `code`. `visit` may be NULL. On failure, returns
 * false and sets p->in.error. */
MUST_CHECK bool rdb_value_read(struct rdb_parser *p, uint8_t code,
                               rdb_visit *visit, void *arg);

/* ---- private to proto/rdb ---- */

extern const char rdb_damaged_pack[];

void rdb_emit(struct rdb_parser *p, const struct rdb_item *item);
size_t rdb_value_max(const struct rdb_parser *p);
/* Makes the value unsupported, because `what` exceeds rdb_value_max(). */
void rdb_exceeds(struct rdb_parser *p, const char *what);
/* These read a string, and a listpack or the like. One that is too long is
 * unsupported, and reads as empty. */
struct slice rdb_text(struct rdb_parser *p, struct buf *scratch);
struct slice rdb_packed(struct rdb_parser *p);

#endif
