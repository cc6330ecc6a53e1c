/* top.h - the busiest keys, users, keyspaces and groups: the message TopReport
 * of client.proto, and how the reports of loops and nodes are combined.
 *
 * Pure. Rows borrow their texts. */
#ifndef PROTO_CODEC_TOP_H
#define PROTO_CODEC_TOP_H

#include "proto/base/bytes.h"
#include "proto/base/status.h"

struct holder;

enum {
    TOP_NAME_BYTES = 128, /* longer keys are truncated */
    TOP_ROWS = 100,       /* per kind and order */
};

enum top_kind { TOP_KEY, TOP_USER, TOP_KEYSPACE, TOP_GROUP, TOP_KINDS };
enum top_order { TOP_BY_REQUESTS, TOP_BY_BYTES };

/* client.proto describes the fields. */
struct top_row {
    uint64_t kind;
    struct slice name, keyspace, user;
    uint64_t keyspace_id, size, checksum, slot, group;
    uint64_t requests, bytes_in, bytes_out; /* per 1,000 seconds */
    uint64_t delayed, delay_ms;             /* likewise */
};

/* Zeroed is empty. */
struct top_report {
    struct top_row *rows;
    unsigned n, capacity;
};

void top_add(struct top_report *t, const struct top_row *row);
void top_release(struct top_report *t);

/* Adds up the rows of the same subject. A key keeps the user and the group of
 * its largest row. Hidden keys are added up by keyspace and slot. */
void top_merge(struct top_report *t);
/* Sorts by kind, and then the busiest first. */
void top_sort(struct top_report *t, enum top_order order);
/* Keeps the rows that are among the first TOP_ROWS in either order, and those
 * of delayed users. */
void top_trim(struct top_report *t);
/* Hides the keys that `viewer` may not read; all if it is NULL. */
void top_hide(struct top_report *t, const struct holder *viewer);

/* ---- activity.c ---- */

/* Appends the report. Concatenated reports decode as one. */
void top_encode(const struct top_report *t, struct buf *out);
/* Adds the rows to `t`, except those of an unknown kind. Fails with
 * BAD_MESSAGE, and then adds none. */
enum status top_decode(struct slice bytes, struct top_report *t);
/* Appends an encoded ActivityReply, with top_hide() applied to its report. */
void top_copy_reply(struct slice reply, const struct holder *viewer,
                    struct buf *out);

#endif
