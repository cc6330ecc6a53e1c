/* footprint.h - the space that a replica's history takes in its store's files.
 *
 * Images overwrite each other, so only the store knows their size. Trimmed rows
 * stay in the files until a compaction, which an idle store never runs by
 * itself. So the shell regularly asks which key ranges to measure, and reports
 * their sizes. The ranges follow from replicated state, and thus also cover
 * what was trimmed before a restart or came with a snapshot. */
#ifndef NODE_CORE_HISTORY_FOOTPRINT_H
#define NODE_CORE_HISTORY_FOOTPRINT_H

#include "proto/base/bytes.h"
#include "proto/base/time.h"

struct replica;
struct shard;

enum { FOOTPRINT_KEY_BYTES = 18 };

struct footprint_range {
    uint8_t begin[FOOTPRINT_KEY_BYTES], end[FOOTPRINT_KEY_BYTES];
    bool trimmed;   /* false: it holds images or seals that are still needed */
    uint64_t bytes; /* set by the shell */
};

struct footprint_query {
    uint32_t group;
    uint64_t cut;                   /* the group's latest */
    struct footprint_range *ranges; /* the shell frees them */
    unsigned n;
    uint64_t store_bytes;           /* of all files; set by the shell */
};

/* Per replica. */
struct footprint {
    /* The replica at the last query. */
    uint64_t applied, store_bytes;
    bool had_history, pending;
    /* The last answer. */
    uint64_t cut, image_bytes, trimmed_bytes;
    bool due; /* the trimmed bytes are worth a compaction */
    instant compacted;
};

/* Appends a struct footprint_query for each replica whose answer may have
 * changed. Each must be answered. Call about once a second. */
void footprint_queries(struct shard *s, struct buf *out);

/* Returns true if the trimmed ranges should be compacted now. */
bool footprint_answer(struct shard *s, const struct footprint_query *q,
                      instant now);
/* Returns true if compactions must not yield to other work. */
bool footprint_is_urgent(const struct shard *s);

/* Returns the last known size of the images and seals that are not trimmed. */
uint64_t footprint_image_bytes(const struct replica *r);

#endif
