/* rdb_writer.h - builds the payload of DUMP from the items of a value.
 *
 * It uses the oldest format that can hold them, so that as many servers as
 * possible accept the payload:
 *
 *   string, list, set, sorted set, hash           Redis 2.6
 *   stream                                        Redis 5
 *   ... whose counters cannot be derived          Redis 7.0
 *   ... with a consumer's own active time         Redis 7.2, Valkey
 *   hash with deadlines                           Redis 7.4; not Valkey
 *   document, filter                              Redis 5 with the module
 *
 * Pure; any thread. */
#ifndef PROTO_RDB_RDB_WRITER_H
#define PROTO_RDB_RDB_WRITER_H

#include "proto/rdb/rdb_stream.h"

/* The latest hash field deadline that Redis accepts. */
#define RDB_FIELD_DEADLINE_MAX ((UINT64_C(1) << 48) - 1)

/* Zero-initialized is valid. */
struct rdb_writer {
    enum rdb_type type;
    uint64_t items; /* added since the last payload */
    size_t bytes;   /* approximate payload size so far */
    bool has_deadlines;
    /* Set this for Redis 8.8, Valkey 9.1 and later, which encode a stream's
     * strings of 16,378 and 2,097,146 bytes in one byte less. */
    bool short_trailers;

    struct buf body;
    uint64_t earliest;
    struct rdb_entries entries;
    uint64_t nodes;
    struct {
        struct buf items, names;
        uint64_t entries, n_items;
        rdb_id base;
    } node;
    struct rdb_item stream;
    struct buf groups; /* GROUP, CONSUMER and PENDING items */
    struct buf names;  /* their names, or a filter's header */
};

void rdb_writer_start(struct rdb_writer *w, enum rdb_type type);
/* Copies an item into the writer. Items must be in the order of rdb_value.h. */
void rdb_writer_add(struct rdb_writer *w, const struct rdb_item *item);
/* Appends the payload to `out`. More items of the same value may follow; they
 * form a further payload for RESTORE APPEND. A filter must be complete. */
void rdb_writer_finish(struct rdb_writer *w, struct buf *out);
void rdb_writer_release(struct rdb_writer *w);

/* An upper bound for what the item adds to a payload. */
size_t rdb_item_bytes_max(enum rdb_type type, const struct rdb_item *item);

/* For a stream of any size: the caller adds only entries, takes the finished
 * nodes out of `body`, and writes the rest itself. */
void rdb_writer_end_node(struct rdb_writer *w);
/* Appends what is between the nodes and the groups. */
void rdb_writer_counters(const struct rdb_writer *w, uint8_t code,
                         struct buf *out);
void rdb_write_id(struct buf *out, rdb_id id);
void rdb_write_raw_id(struct buf *out, rdb_id id);

#endif
