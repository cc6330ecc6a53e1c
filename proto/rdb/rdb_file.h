/* rdb_file.h - parses an RDB file, record by record.
 *
 * Pure; any thread. */
#ifndef PROTO_RDB_RDB_FILE_H
#define PROTO_RDB_RDB_FILE_H

#include "proto/rdb/rdb_value.h"

enum { RDB_MAGIC_BYTES = 9 }; /* "REDIS0011", "VALKEY080" */

enum rdb_record_kind {
    RDB_RECORD_KEY,
    RDB_RECORD_LIBRARY, /* a function library */
    RDB_RECORD_MODULE,  /* data of a module that belongs to no key */
};

/* To initialize, zero the struct and set `parser.in`. */
struct rdb_file {
    struct rdb_parser parser;
    char producer[48]; /* "Redis 7.2.4", once known */
    uint64_t checksum; /* computed checksum, set at end of file */
    bool has_checksum; /* the file contains a checksum */
    bool is_aof_base;  /* later writes are in other files */

    /* The current record. */
    enum rdb_record_kind kind;
    uint64_t offset;
    uint64_t database;
    uint64_t deadline; /* 0: none */
    uint8_t code;      /* enum rdb_code */
    enum rdb_type type;
    struct buf text;   /* the key, or the library's source */
    const char *unsupported; /* why the record cannot be loaded, or NULL */
};

/* Returns true if `bytes` starts an RDB file, or is too short to rule that
 * out. */
bool rdb_file_may_start_with(struct slice bytes);

/* Moves to the next record. After a KEY, call rdb_file_value(). Returns false
 * on an error (see `parser.in`), or at the end of a file whose checksum is
 * correct or absent. */
MUST_CHECK bool rdb_file_next(struct rdb_file *f);
/* As rdb_value_read(). Visits nothing if the record is unsupported already. */
MUST_CHECK bool rdb_file_value(struct rdb_file *f, rdb_visit *visit, void *arg);
void rdb_file_release(struct rdb_file *f);

#endif
