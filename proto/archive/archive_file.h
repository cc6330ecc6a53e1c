/* archive_file.h - the names and formats of the files in an archive.
 *
 *   archive                            the label: its cluster and retention
 *   .probe                             a standby's agent tests its write access
 *   .alive-000002                      a stalled primary's heartbeat, a point
 *   primary/000002-CLUSTERID           a marker of a promotion (lineage.h)
 *   primary/standby-020820-CLUSTERID   a standby existed on this day since 1970
 *   000001-5f3a9c01/                   a timeline: an unbroken series of cuts
 *     timeline                         the cut after which its log starts
 *     head                             a cut up to which its log is complete
 *     base-000000004711-9be0c2d4/      a full backup (backup_file.h)
 *     base-000000004711-9be0c2d4.ok    its record; without it, it is unfinished
 *     log/000000004/000000004711       the changes from cut 4710 to cut 4711
 *     log/000000004/000000004711.0     the leading parts of a large log file
 *
 * Names sort by age. Other names are not ours, and are ignored.
 *
 * To restore cut N, load a base with exact <= N, and apply the log files from
 * its `first` to N. Log files are uploaded concurrently, so the log ends at the
 * first missing file. That is damage if the file is not after `head`, or if
 * there is a file at least ARCHIVE_UPLOADS_MAX after it. `head` lags by some
 * seconds, or minutes if nothing changes, and may be missing. Files before the
 * oldest base's `first` may have been pruned. A log file is written after its
 * leading parts.
 *
 *   file    header | body (raw deflate, or empty)
 *   header  "ccarchiv" | u32 crc32c of the rest of the header | u32 level |
 *           u32 kind | u32 body size | u32 its crc32c | u32 inflated size |
 *           ARCHIVE_FIELDS x u64: the struct's fields in order, then zeros
 *
 * `level` is the feature level that the file's items and catalog need, and at
 * least SERVING_LEVEL_MIN. A base's record also has that of its backup. Files
 * without keys keep the first level of archives, so that the primary of any
 * release notices a standby that was upgraded before it, and its promotion.
 *
 * Little-endian. All decoders fail with CORRUPT, or with WRONG_VERSION for a
 * file of a newer feature level. Encoders append. Pure. */
#ifndef PROTO_ARCHIVE_ARCHIVE_FILE_H
#define PROTO_ARCHIVE_ARCHIVE_FILE_H

#include "proto/archive/archive.h"

enum {
    ARCHIVE_FIELDS = 16,
    ARCHIVE_HEADER_BYTES = 32 + 8 * ARCHIVE_FIELDS,
    /* A part ends with the item that reaches this size. All agents must split
     * alike, because they may overwrite each other's parts. */
    ARCHIVE_PART_BYTES = 4 << 20,
    ARCHIVE_FILE_BYTES_MAX = 160 << 20, /* stored or inflated */
    ARCHIVE_FOLDER_CUTS = 1000, /* cut N is in the log folder N / 1000 */
    ARCHIVE_UPLOADS_MAX = 32,
};

/* ---- names ---- */

#define ARCHIVE_LABEL_NAME "archive"
#define ARCHIVE_PROBE_NAME ".probe"
#define ARCHIVE_MARKER_FOLDER "primary"

/* A path relative to the archive. */
struct archive_name {
    char text[96];
};

/* `tag` is random, so that rival agents never choose the same name. */
struct archive_name archive_timeline_name(uint32_t generation, uint32_t tag);
/* `entry` is "timeline", "head", "log" or a listed name. */
struct archive_name archive_name_in(const char *timeline, const char *entry);
struct archive_name archive_base_name(const char *timeline, uint64_t first,
                                      uint32_t tag);
struct archive_name archive_base_record_name(const char *timeline,
                                             uint64_t first, uint32_t tag);
/* The folder that has the log file of the cut `sequence`. */
struct archive_name archive_folder_name(const char *timeline,
                                        uint64_t sequence);
struct archive_name archive_log_name(const char *timeline, uint64_t sequence);
struct archive_name archive_part_name(const char *timeline, uint64_t sequence,
                                      uint64_t part);

/* Each parses one entry of a listing, and returns false for any other name. */
bool archive_parse_timeline(const char *entry, uint32_t *generation);
bool archive_parse_base(const char *entry, uint64_t *first, uint32_t *tag);
bool archive_parse_base_record(const char *entry, uint64_t *first,
                               uint32_t *tag);
/* `*sequence` is the lowest that belongs in the folder. */
bool archive_parse_folder(const char *entry, uint64_t *sequence);
bool archive_parse_log(const char *entry, uint64_t *sequence);
bool archive_parse_part(const char *entry, uint64_t *sequence, uint64_t *part);

/* Only a marker's name decides who owns the archive. Markers are never deleted.
 * One that a deposed primary has written for its successor contains a file
 * `timeline` with the parent cut. */
struct archive_marker {
    uint64_t generation; /* of primaries; timelines count their own */
    uint8_t cluster[ID_BYTES];
};
struct archive_name archive_marker_name(const struct archive_marker *m);
bool archive_parse_marker(const char *entry, struct archive_marker *out);

/* Of the primary with this generation. Only the point's time counts. */
struct archive_name archive_heartbeat_name(uint64_t generation);
/* A standby's announcement. Its time is rounded down to a day. */
struct archive_name archive_announcement_name(const uint8_t cluster[ID_BYTES],
                                              uint64_t time_ms);
bool archive_parse_announcement(const char *entry, uint8_t cluster[ID_BYTES],
                                uint64_t *time_ms);

/* ---- the files `archive`, `timeline` and `head` ---- */

struct archive_label {
    uint8_t cluster[ID_BYTES]; /* the one that began the archive */
    uint64_t keep_ms; /* 0: unknown, so nothing expires */
    /* A shorter retention, and when it replaces `keep_ms`; or zeros. */
    uint64_t pending_ms, due_ms;
};
void archive_label_encode(const struct archive_label *l, struct buf *out);
enum status archive_label_decode(struct slice file, struct archive_label *out);

/* A cut, as `timeline` and `head` name it. */
struct archive_point {
    uint64_t sequence, id, time_ms;
};
void archive_point_encode(const struct archive_point *p, struct buf *out);
enum status archive_point_decode(struct slice file, struct archive_point *out);

/* The file `timeline`. archive_point_decode() reads only its `start`. */
struct archive_timeline {
    struct archive_point start;
    struct archive_marker primary; /* its writer */
    /* The cut that has the same data as `start`; zeroed if there is none. */
    char parent[16];
    struct archive_point parent_cut;
    uint8_t lineage[ID_BYTES]; /* the label's cluster, in case that is lost */
};
void archive_timeline_encode(const struct archive_timeline *t, struct buf *out);
enum status archive_timeline_decode(struct slice file,
                                    struct archive_timeline *out);

/* ---- the record of a base ---- */

/* Written once the backup is verified and the log has reached `exact`. */
struct archive_base {
    uint64_t first;       /* the first log file to apply */
    uint64_t previous_id; /* that file's previous_id */
    uint64_t exact, exact_id, exact_ms; /* the first restorable cut */
    uint64_t keys, bytes;               /* of the backup */
    uint8_t backup_id[ID_BYTES];        /* as in its manifest */
    uint64_t level;                     /* that the backup needs, or 0 */
};
/* `catalog` is the one in force at the cut `first` - 1. */
void archive_base_encode(const struct archive_base *b, struct slice catalog,
                         struct buf *out);
/* Replaces the contents of `catalog`, which may be NULL. */
enum status archive_base_decode(struct slice file, struct archive_base *out,
                                struct buf *catalog);

/* ---- log files ---- */

/* A cut's changes are the items (copy_item.h) of the parts 0 to `parts` - 1,
 * followed by those of the log file itself. An item's `mark` is its slot, as in
 * images.h. Items are ordered by slot, and within a slot as they must be
 * applied: a key may occur more than once. Before them comes one COPY_FLUSH for
 * each keyspace that was emptied. */
struct archive_log {
    uint64_t sequence, number, id, time_ms; /* as in struct archive_cut */
    uint64_t previous_id;
    /* The log file with the catalog in force. If that is before a base's
     * `first`, use the catalog in the base's record. */
    uint64_t catalog_sequence;
    uint64_t version, clock; /* the highest of all groups */
    uint64_t puts, deletes;  /* of user keys */
    uint64_t items, bytes;   /* in all parts and this file, inflated */
    uint64_t parts;
    uint64_t catalog_size;   /* set by archive_log_encode() */
    uint64_t flushes;        /* its COPY_FLUSH items */
    uint64_t bits;           /* its COPY_BITS items */
};
/* `catalog` is empty unless catalog_sequence == sequence. */
void archive_log_encode(const struct archive_log *l, struct slice catalog,
                        struct slice items, struct buf *out);
/* Needs only the file's first ARCHIVE_HEADER_BYTES. */
enum status archive_log_decode_header(struct slice file,
                                      struct archive_log *out);
/* Checks the whole file, and that each item decodes. Replaces the contents of
 * `catalog`, which may be NULL, and of `items`. */
enum status archive_log_decode(struct slice file, struct archive_log *out,
                               struct buf *catalog, struct buf *items);
/* Rewrites the users in the decoded `catalog` of a log file, so that they gain
 * no right if they are old (old_rules.h). Does nothing if the file's level
 * shows that they are not. */
void archive_log_keep_rights(struct slice file, struct buf *catalog);

void archive_part_encode(const struct archive_log *l, uint64_t part,
                         struct slice items, struct buf *out);
/* Like archive_log_decode(). Also checks that it is this part of `l`. */
enum status archive_part_decode(struct slice file, const struct archive_log *l,
                                uint64_t part, struct buf *items);

/* Returns the ID of the cut of a log file or part, or 0 if it is neither. Needs
 * only the file's first ARCHIVE_HEADER_BYTES. */
uint64_t archive_file_cut_id(struct slice file);

#endif
