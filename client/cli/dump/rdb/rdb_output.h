/* rdb_output.h - writes an RDB file for one version of Redis or Valkey.
 *
 * The format puts counts before elements, and a server refuses a file with a
 * repeated member. So each value is collected first (spool.h), and then written
 * with the elements that it really has. The caller checks `file` for errors. */
#ifndef CLIENT_CLI_DUMP_RDB_RDB_OUTPUT_H
#define CLIENT_CLI_DUMP_RDB_RDB_OUTPUT_H

#include "client/cli/dump/rdb/spool.h"
#include "client/coatcheck_run.h"
#include "proto/rdb/bloom.h"
#include "proto/rdb/rdb_writer.h"

#define RDB_TARGET_FORM                                                        \
    "redis-X.Y or valkey-X.Y, from 7.0 on, such as redis-8.2 or valkey-9.1"

struct rdb_target {
    unsigned version; /* of the format */
    bool short_trailers; /* see rdb_writer.h */
    bool documents, filters;
};

/* Parses RDB_TARGET_FORM. "+json" and "+bloom" may follow, for modules. */
MUST_CHECK bool rdb_target_parse(const char *text, struct rdb_target *out);

static inline bool rdb_target_has_field_ttls(const struct rdb_target *t)
{
    return t->version >= RDB_VERSION_REDIS_7_4;
}

struct rdb_output {
    int error;       /* errno of a temporary file */
    bool malformed;  /* a page was not as described below */
    uint64_t now_ms; /* fields that have expired by then are left out */
    bool distinct;   /* no member or field is added twice */
    /* Of the current value. */
    enum rdb_type type;
    uint64_t earliest; /* deadline of a field; 0: none has one */

    /* Private. */
    FILE *file;
    struct rdb_target target;
    uint64_t crc, count;
    struct buf bytes;
    struct spool body;
    struct sorter names;
    struct bloom filter;
    struct rdb_writer stream;
    uint64_t n_groups, n_pending;
    struct spool groups, pending, consumers;
};

/* Writes the header. If `file` is NULL, nothing is collected or written. */
void rdb_output_open(struct rdb_output *o, FILE *file,
                     const struct rdb_target *target);
/* Writes the checksum if the file is `complete`, and releases `o`. */
void rdb_output_close(struct rdb_output *o, bool complete);

void rdb_output_library(struct rdb_output *o, struct slice code);
void rdb_output_database(struct rdb_output *o, unsigned number);
void rdb_output_string(struct rdb_output *o, struct slice key,
                       uint64_t deadline, struct slice value);

/* Starts a value, and drops the current one. RDB_OTHER is no value. */
void rdb_output_start(struct rdb_output *o, enum rdb_type type);
/* Adds a page as collection_rows.h describes it, or one range of a string. */
void rdb_output_add(struct rdb_output *o, const struct coat_answer *page,
                    bool state);
/* Writes the value, and returns true. Returns false if it has no elements,
 * unless it is a stream. Omits field TTLs if the target has none. */
bool rdb_output_finish(struct rdb_output *o, struct slice key,
                       uint64_t deadline);

#endif
