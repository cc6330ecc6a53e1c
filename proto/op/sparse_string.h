/* sparse_string.h - strings that bit commands have extended beyond 16 MiB.
 *
 * Only their written pages exist (node/machine/paged_string.h). Watches never
 * carry their value, and scans only up to the value limit's peak. Pure. */
#ifndef PROTO_OP_SPARSE_STRING_H
#define PROTO_OP_SPARSE_STRING_H

enum {
    STRING_DENSE_MAX = 16 << 20, /* a sparse string is longer than this */
    STRING_SPARSE_MAX = 512 << 20,
    SPARSE_RECORD_FLAG = 0x100, /* in a record, beside enum layout_flag */
    /* The type of a scan's record or a logged change that omits the value. */
    SPARSE_LISTED_TYPE = 129,
};
#define SPARSE_LISTED_NAME "bitmap"

#endif
