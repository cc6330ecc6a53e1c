/* broadcast_message.h - what one Redis door asks all others, and what they
 * answer.
 *
 * Between nodes each is a MAIL frame (feature level 5). Little-endian:
 *
 *   u8 kind | u8 cut | u16 0 | u32 n | u64 id | n rows, or n times u32
 *   row:  u8 space | u8 database | u16 0 | u32 name size | u32 text size |
 *         name | text
 *
 *   PUBLISH   give each row's text to who listens to its channel
 *             -> COUNTS: how many that were, for each row
 *   LISTENERS -> COUNTS: how many listen to each row's channel
 *   CHANNELS  one row -> NAMES: a row for each channel of its space that
 *             matches its name; `cut` if that would be too many
 *   SETTLED   one row, whose text is u32 notify-keyspace-events
 *             -> COUNTS: how many loops do not go by that yet
 *   KILL      one empty row: end the slow scripts -> COUNTS: how many
 *   FORGET    one empty row: forget the sources of scripts -> COUNTS: 0
 *
 * An answer has its question's id. Pure; the decoder checks bounds. */
#ifndef NODE_FRONT_REDIS_PUBSUB_BROADCAST_MESSAGE_H
#define NODE_FRONT_REDIS_PUBSUB_BROADCAST_MESSAGE_H

#include "node/front/redis/pubsub/channels.h"
#include "proto/base/status.h"

enum question_kind {
    QUESTION_PUBLISH = 1,
    QUESTION_LISTENERS = 2,
    QUESTION_CHANNELS = 3,
    QUESTION_SETTLED = 4,
    /* Answers: */
    QUESTION_COUNTS = 5,
    QUESTION_NAMES = 6,
    /* About scripts: */
    QUESTION_KILL = 7,
    QUESTION_FORGET = 8,
    QUESTION_LAST = QUESTION_FORGET,
};

enum {
    QUESTION_HEADER_BYTES = 16,
    QUESTION_ROW_BYTES = 12, /* before name and text */
    QUESTION_DATABASES = 16,
    TALLY_BYTES_MAX = 8 << 20, /* of names */
};

struct question_row {
    enum space space;
    unsigned database; /* that who publishes has selected */
    struct slice name, text;
};

struct question {
    enum question_kind kind;
    bool cut;
    uint32_t n;
    uint64_t id;
    struct slice body;
};

static inline bool question_is_answer(enum question_kind kind)
{
    return kind == QUESTION_COUNTS || kind == QUESTION_NAMES;
}

/* `out`, which is empty, is one without rows; then it gets one more. */
void question_begin(struct buf *out, enum question_kind kind);
void question_add(struct buf *out, const struct question_row *row);
void question_set_id(struct buf *out, uint64_t id);

/* All rows are looked at; slices borrow. BAD_MESSAGE */
MUST_CHECK enum status question_decode(struct slice bytes,
                                       struct question *out);
/* The next row of a body. False: that was all. */
bool question_next(struct reader *r, struct question_row *out);

/* ---- a tally: an answer while it is being added up ---- */

/* `tally`, which is empty, answers `q` with nothing. */
void tally_begin(struct buf *tally, const struct question *q);
void tally_count(struct buf *tally, uint32_t row, uint32_t more);
void tally_name(struct buf *tally, struct slice name);
/* Add another one. False: it answers another question. */
MUST_CHECK bool tally_merge(struct buf *tally, const struct question *answer);
/* What it says so far; borrows. */
struct question tally_of(const struct buf *tally);

static inline uint32_t question_count(const struct question *answer, uint32_t i)
{
    return get_u32(answer->body.data + (size_t)i * sizeof(uint32_t));
}

#endif
