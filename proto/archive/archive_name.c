/* archive_name.c - the names in an archive; see archive_file.h. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "proto/archive/archive_file.h"

#define BASE_FORMAT "%s/base-%012" PRIu64 "-%08" PRIx32
#define FOLDER_FORMAT "%s/log/%09" PRIu64
#define LOG_FORMAT FOLDER_FORMAT "/%012" PRIu64

enum {
    GENERATION_DIGITS = 6,
    TAG_DIGITS = 8,
    SEQUENCE_DIGITS = 12,
    FOLDER_DIGITS = 9,
    PART_DIGITS = 9,
    DAY_MS = 86400000,
};

PRINTF(1, 2) static struct archive_name format(const char *pattern, ...)
{
    struct archive_name name;
    va_list args;

    va_start(args, pattern);
    vsnprintf(name.text, sizeof name.text, pattern, args);
    va_end(args);
    return name;
}

struct archive_name archive_timeline_name(uint32_t generation, uint32_t tag)
{
    return format("%06" PRIu32 "-%08" PRIx32, generation, tag);
}

struct archive_name archive_name_in(const char *timeline, const char *entry)
{
    return format("%s/%s", timeline, entry);
}

struct archive_name archive_base_name(const char *timeline, uint64_t first,
                                      uint32_t tag)
{
    return format(BASE_FORMAT, timeline, first, tag);
}

struct archive_name archive_base_record_name(const char *timeline,
                                             uint64_t first, uint32_t tag)
{
    return format(BASE_FORMAT ".ok", timeline, first, tag);
}

struct archive_name archive_folder_name(const char *timeline, uint64_t sequence)
{
    return format(FOLDER_FORMAT, timeline, sequence / ARCHIVE_FOLDER_CUTS);
}

struct archive_name archive_log_name(const char *timeline, uint64_t sequence)
{
    return format(LOG_FORMAT, timeline, sequence / ARCHIVE_FOLDER_CUTS,
                  sequence);
}

struct archive_name archive_part_name(const char *timeline, uint64_t sequence,
                                      uint64_t part)
{
    return format(LOG_FORMAT ".%" PRIu64, timeline,
                  sequence / ARCHIVE_FOLDER_CUTS, sequence, part);
}

/* Consumes exactly `count` digits. */
static bool take_digits(const char **text, size_t count, unsigned radix,
                        uint64_t *out)
{
    static const char digits[] = "0123456789abcdef";

    for (*out = 0; count; count--, ++*text) {
        const char *digit = memchr(digits, **text, radix);
        if (!digit)
            return false;
        *out = *out * radix + (uint64_t)(digit - digits);
    }
    return true;
}

static bool take_text(const char **text, const char *expected)
{
    if (strncmp(*text, expected, strlen(expected)) != 0)
        return false;
    *text += strlen(expected);
    return true;
}

bool archive_parse_timeline(const char *entry, uint32_t *generation)
{
    uint64_t number, tag;

    if (!take_digits(&entry, GENERATION_DIGITS, 10, &number) ||
        !take_text(&entry, "-") || !take_digits(&entry, TAG_DIGITS, 16, &tag))
        return false;
    *generation = (uint32_t)number;
    return !*entry;
}

static bool parse_base(const char *entry, const char *suffix, uint64_t *first,
                       uint32_t *tag)
{
    uint64_t number;

    if (!take_text(&entry, "base-") ||
        !take_digits(&entry, SEQUENCE_DIGITS, 10, first) ||
        !take_text(&entry, "-") ||
        !take_digits(&entry, TAG_DIGITS, 16, &number))
        return false;
    *tag = (uint32_t)number;
    return !strcmp(entry, suffix);
}

bool archive_parse_base(const char *entry, uint64_t *first, uint32_t *tag)
{
    return parse_base(entry, "", first, tag);
}

bool archive_parse_base_record(const char *entry, uint64_t *first,
                               uint32_t *tag)
{
    return parse_base(entry, ".ok", first, tag);
}

bool archive_parse_folder(const char *entry, uint64_t *sequence)
{
    if (!take_digits(&entry, FOLDER_DIGITS, 10, sequence))
        return false;
    *sequence *= ARCHIVE_FOLDER_CUTS;
    return !*entry;
}

bool archive_parse_log(const char *entry, uint64_t *sequence)
{
    return take_digits(&entry, SEQUENCE_DIGITS, 10, sequence) && !*entry;
}

bool archive_parse_part(const char *entry, uint64_t *sequence, uint64_t *part)
{
    return take_digits(&entry, SEQUENCE_DIGITS, 10, sequence) &&
           take_text(&entry, ".") && *entry && strlen(entry) <= PART_DIGITS &&
           take_digits(&entry, strlen(entry), 10, part);
}

static struct archive_name format_marker(const char *prefix, uint64_t number,
                                         const uint8_t *cluster)
{
    char id[2 * ID_BYTES + 1];

    for (size_t i = 0; i < ID_BYTES; i++)
        snprintf(id + 2 * i, 3, "%02x", cluster[i]);
    return format(ARCHIVE_MARKER_FOLDER "/%s%06" PRIu64 "-%s", prefix, number,
                  id);
}

struct archive_name archive_marker_name(const struct archive_marker *m)
{
    return format_marker("", m->generation, m->cluster);
}

bool archive_parse_marker(const char *entry, struct archive_marker *out)
{
    uint64_t byte;

    if (!take_digits(&entry, GENERATION_DIGITS, 10, &out->generation) ||
        !take_text(&entry, "-"))
        return false;
    for (unsigned i = 0; i < ID_BYTES; i++) {
        if (!take_digits(&entry, 2, 16, &byte))
            return false;
        out->cluster[i] = (uint8_t)byte;
    }
    return !*entry;
}

struct archive_name archive_heartbeat_name(uint64_t generation)
{
    return format(".alive-%06" PRIu64, generation);
}

struct archive_name archive_announcement_name(const uint8_t cluster[ID_BYTES],
                                              uint64_t time_ms)
{
    return format_marker("standby-", time_ms / DAY_MS, cluster);
}

bool archive_parse_announcement(const char *entry, uint8_t cluster[ID_BYTES],
                                uint64_t *time_ms)
{
    struct archive_marker m;

    if (!take_text(&entry, "standby-") || !archive_parse_marker(entry, &m))
        return false;
    memcpy(cluster, m.cluster, ID_BYTES);
    *time_ms = m.generation * DAY_MS;
    return true;
}
