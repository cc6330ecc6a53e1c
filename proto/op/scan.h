/* scan.h - one page of an ordered scan, as bytes.
 *
 * A scan asks ONE group for the keys of a keyspace in a range, in byte order or
 * backwards, and gets one page: what fits under its limits, and where to go on.
 * The same bytes travel from a client to its node, from node to node (passed
 * on) and to the worker that reads. Little-endian:
 *
 *   request  u8 flags | u8 1 + 2 * enum scan_flush |
 *            u16 key size | u32 group | u32 keys max |
 *            u32 bytes max | u32 begin size | u32 end size | u32 pattern size |
 *            key | begin | end | pattern
 *
 *   page     u8 flags (scan_page_flag) | 3 x 0 | u32 records | u64 counted |
 *            u64 index | u64 clock | u64 ownership | u32 next size | u32 gap |
 *            records | next
 *   record   u16 key size | u8 0 | u8 type | u32 value size | u64 version |
 *            u64 expire at | key | value (unless SCAN_KEYS_ONLY)
 *
 * A collection (hash, set, ...) is a key with its type and no value. Releases
 * that know no types have 0 for the request's second byte, or do not look at
 * it: to them it is an empty string.
 *
 * A page is linearizable as a whole: it shows what the group held at one moment
 * between the request and its reply (`index`: the log index of that moment).
 * Keys that are expired by the group clock of that moment, and keys of slots
 * which the group did not own then, are not in it.
 *
 * A page ends at a limit, at the end of the range, or after a bounded amount of
 * work: it may be empty and still not be the last. SCAN_PAGE_MORE: go on with
 * `next` as the new begin (backwards: as the new end).
 *
 * SCAN_SAMPLE goes with SCAN_COUNT_ONLY and a whole keyspace;
 * `keys_max` is a random number. A few keys are counted exactly. If there are
 * more, `gap` is not 0, `counted` is an estimate, and `next` is empty or the
 * position of a random key out of a sample of one in `gap`.
 *
 * SCAN_LISTING appends to the request
 *
 *   u32 offset | u8 types | u8 delimiter size | delimiter
 *
 * Keys with the same common prefix (scan_common_prefix()) yield one record,
 * which has that prefix as its key and the type of the first matching key. A
 * collection's record has its length in place of the value size.
 *
 * SCAN_POSITION (feature level 10; not with SCAN_STALE) appends to the page
 *
 *   u64 version | u64 expired | u32 group | u32 anchor id
 *
 * A watch (watch.h) after that version gets exactly the changes that the page
 * lacks, and the expiry of keys that it omits but that await their removal.
 * `expired` is the deadline of one such key, or 0.
 *
 * A last byte of 1 (feature level 10) asks for documents. A document's record
 * then has 1 in its third byte, the size of its text, and that text as its
 * value, unless it exceeds LISTED_DOCUMENT_BYTES_MAX.
 *
 * Pure; all decoders check bounds; any thread. */
#ifndef PROTO_OP_SCAN_H
#define PROTO_OP_SCAN_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/macros.h"
#include "proto/base/status.h"
#include "proto/limits.h"
#include "proto/op/value_type.h"

enum scan_flag {
    SCAN_REVERSE = 1u << 0,
    SCAN_KEYS_ONLY = 1u << 1,  /* values are left out, their sizes stay */
    SCAN_COUNT_ONLY = 1u << 2, /* no records at all, only `counted` */
    SCAN_STALE = 1u << 3,      /* any replica's state */
    SCAN_SAMPLE = 1u << 4,
    SCAN_LISTING = 1u << 5,
    SCAN_POSITION = 1u << 7,
};
enum { SCAN_FLAGS_ALL = ((1u << 6) - 1) | SCAN_POSITION };

enum {
    SCAN_HEADER_BYTES = 28,
    SCAN_PAGE_HEADER_BYTES = 48,
    SCAN_POSITION_BYTES = 24,
    SCAN_RECORD_BYTES = 24,             /* before key and value */
    SCAN_BOUND_BYTES_MAX = KEY_BYTES_MAX + 1, /* of begin and end */
    SCAN_PATTERN_BYTES_MAX = 256,
    SCAN_DELIMITER_BYTES_MAX = 64,
    SCAN_PAGE_BYTES_DEFAULT = 256 * 1024,
    SCAN_PAGE_BYTES_MAX = 1 << 20, /* records beyond this only if it is one */
};

struct scan_listing {
    struct slice delimiter; /* empty: keys are not grouped */
    uint32_t offset;        /* where in a key the search for it starts */
    uint8_t types;          /* a bit for each wanted type; 0: all */
};

/* Marks the scan of a client that deletes a whole keyspace, so that its node
 * can deny and audit that as FLUSHDB. */
enum scan_flush { SCAN_NO_FLUSH, SCAN_FLUSH_BEGINS, SCAN_FLUSH_CONTINUES };

struct scan {
    uint32_t group;        /* 0: the group of `key` */
    unsigned flags;
    uint32_t keys_max;     /* in this page; 0: as many as fit */
    uint32_t bytes_max;    /* of this page's records; 0: the default */
    struct slice key;      /* with group 0: routes by its slot */
    struct slice begin;    /* inclusive; empty: the first key */
    struct slice end;      /* exclusive; empty: behind the last key */
    struct slice pattern;  /* glob_check() likes it; empty: all */
    bool documents;        /* wants their text */
    bool typeless;         /* who asks knows no types */
    uint8_t flush;         /* enum scan_flush */
    struct scan_listing listing; /* with SCAN_LISTING */
};

void scan_encode(const struct scan *s, struct buf *out);
/* Slices borrow from `bytes`.
 * BAD_MESSAGE; INVALID: flags or sizes out of range, or a pattern with a set
 * that is not closed; KEY_EMPTY: no group. */
enum status scan_decode(struct slice bytes, struct scan *out);

/* Returns true for a get with a position: a scan of only its routing key. */
bool scan_is_get(const struct scan *s);

/* Append the smallest bound above all keys that begin with `prefix` to `out`;
 * nothing when there is none (only 0xff bytes, or empty). */
void scan_prefix_end(struct slice prefix, struct buf *out);

/* Returns `key` up to and including the first delimiter at or after the offset,
 * or an empty slice if there is none. */
struct slice scan_common_prefix(const struct scan_listing *l, struct slice key);

static inline bool scan_wants_type(const struct scan_listing *l, uint8_t type)
{
    return !l->types || (type < 8 && l->types >> type & 1);
}

/* ---- pages ---- */

enum scan_page_flag {
    SCAN_PAGE_MORE = 1u << 0,    /* `next` says where */
    SCAN_PAGE_VALUES = 1u << 1,  /* records have their values */
    SCAN_PAGE_POSITION = 1u << 7,
};

struct scan_record {
    struct slice key, value; /* value: empty without SCAN_PAGE_VALUES */
    uint32_t value_size;     /* as stored */
    uint64_t version;
    uint64_t expire_at;      /* ms since 1970 on the group clock; 0: never */
    uint8_t type;            /* as stores number them; 0: a string */
    uint32_t length;         /* elements of a collection; 0: unknown */
};

/* Is that its name? Case does not count. */
bool scan_type_is(uint8_t type, struct slice name);

struct scan_position {
    uint64_t version, expired_ms;
    uint32_t group, anchor_id;
};

struct scan_page {
    unsigned flags;
    uint32_t records;      /* in it */
    uint32_t gap;          /* of SCAN_SAMPLE */
    uint64_t counted;      /* keys that matched, also those not in it */
    uint64_t index;        /* the log index it shows */
    uint64_t clock_ms;     /* the group clock there */
    uint64_t ownership;    /* of the slots owned there: the XOR over all groups
                              is the same whenever every slot has one owner */
    struct scan_position position; /* with SCAN_PAGE_POSITION */
    struct slice next;
    struct reader rows;    /* scan_page_record() reads them in turn */
};

/* Look at a whole page: its records are checked by scan_page_record().
 * BAD_MESSAGE */
enum status scan_page_decode(struct slice bytes, struct scan_page *out);
/* The next record (borrowed from the page). False at the end, or with
 * p->rows.failed when it is malformed. */
bool scan_page_record(struct scan_page *p, struct scan_record *out);

/* Writing one: begin, add records, end. Appends to `out`, which may hold other
 * bytes before. */
struct scan_writer {
    struct buf *out;
    size_t begun;
    uint32_t records;
    bool values;
};
void scan_writer_begin(struct scan_writer *w, struct buf *out, bool values);
void scan_writer_add(struct scan_writer *w, const struct scan_record *r);
static inline size_t scan_writer_bytes(const struct scan_writer *w)
{
    return w->out->size - w->begun - SCAN_PAGE_HEADER_BYTES;
}
/* `p`: flags but VALUES, counted, index, clock, ownership, next (copied; must
 * not point into `out`). */
void scan_writer_end(struct scan_writer *w, const struct scan_page *p);

/* Overwrites the position that ends a page with SCAN_PAGE_POSITION. */
void scan_position_write(uint8_t *page_end, const struct scan_position *p);

/* What a slot adds (by XOR) to the ownership; all slots together. */
uint64_t scan_ownership_of(uint16_t slot);
uint64_t scan_ownership_all(void);

#endif
