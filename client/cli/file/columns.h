/* columns.h - which fields of a row are the key, its value and its deadline.
 *
 * Without wishes those of dump: key or key_base64, value or value_base64,
 * deadline_ms, ttl_ms, "persist":true or none of them, and maybe the keyspace.
 * Who names the key's field (`--key id`) gets the whole row as a JSON object,
 * or the field of `--value`.
 *
 * The rows of Consul and etcd are known by their other fields, and are decoded
 * from base64.
 *
 * Nothing is ignored in silence: a field that would change what a row means is
 * refused, as a wrong type or a key that never expires is found out late; of
 * others the caller is told the name, once each.
 *
 * Pure, but for the present time, which is an argument. */
#ifndef CLIENT_CLI_FILE_COLUMNS_H
#define CLIENT_CLI_FILE_COLUMNS_H

#include "client/cli/file/fields.h"
#include "proto/limits.h"

enum { COLUMNS_UNUSED_MAX = 32 };

struct columns {
    const char *key, *value; /* the user's names, or NULL */
    const char *ignored;     /* names that are not refused, between commas */
    bool documents;          /* values become JSON documents */
    bool one_keyspace;       /* the user has said which */
    char *unused[COLUMNS_UNUSED_MAX]; /* names that were told */
    unsigned n_unused;
    char why[300];
};

struct record {
    struct buf key, value;
    uint64_t deadline, ttl; /* 0: none */
    bool persist;           /* none, whatever its keyspace's default ttl */
    char keyspace[KEYSPACE_NAME_MAX + 1]; /* empty: "default", or none */
};
void record_release(struct record *r);

void columns_release(struct columns *c);

/* Returns "Consul" or "etcd" if the row is of their exports, or else NULL. */
const char *columns_origin(const struct columns *c, const struct fields *f);

/* Returns false, and sets c->why, if ignoring a field would change what the row
 * of a key means. Both readers below include this check. */
MUST_CHECK bool columns_check(struct columns *c, const struct fields *f);

/* Read a row. False: c->why says what is wrong with it. */
MUST_CHECK bool columns_read(struct columns *c, const struct fields *f,
                             struct record *out);

/* The same of a row that has no value, where the user has named no fields. */
MUST_CHECK bool columns_read_key(struct columns *c, const struct fields *f,
                                 struct record *out);

/* Append the bytes that a text in base64 stands for; false: it is none. */
bool columns_base64(struct slice s, struct buf *out);

/* The name of a field of this row that nobody takes, and that was not given
 * before; NULL: there is none. */
const char *columns_unused(struct columns *c, const struct fields *f);

#endif
