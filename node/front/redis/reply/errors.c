/* errors.c - compares arguments with keywords, and builds error replies. */
#include "node/front/redis/redis.h"

#include <stdio.h>

#include "node/front/redis/role.h"
#include "proto/base/glob.h"
#include "proto/op/operation_limit.h"

enum { WORDS_SHOWN = 128 };

const char redis_no_permission[] = "NOPERM this user has no permissions to "
                                   "access one of the keys used as arguments";
const char redis_needs_upgrade[] =
    "ERR not executed: this command is available only after all nodes of the "
    "cluster have been upgraded: run `coatcheck upgrade`";

bool redis_is(struct slice text, const char *word)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i];
        if (c >= 'a' && c <= 'z')
            c -= 'a' - 'A';
        if (!word[i] || c != (uint8_t)word[i])
            return false;
    }
    return !word[text.size];
}

bool redis_glob(struct slice pattern, const char *name)
{
    uint8_t small[64];

    if (pattern.size > sizeof small)
        return false;
    for (size_t i = 0; i < pattern.size; i++) {
        uint8_t c = pattern.data[i];
        small[i] = c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c;
    }
    return glob_match(slice_of(small, pattern.size), slice_str(name));
}

struct slice redis_keyspace(unsigned database, char *text)
{
    int n = database ? snprintf(text, REDIS_KEYSPACE_SIZE, "db%u", database)
                     : 0;

    return slice_of(text, (size_t)n);
}

void redis_error(struct buf *out, const char *text)
{
    resp_error(out, slice_str(text));
}

void redis_arity_error(struct buf *out, const char *name)
{
    char text[100];

    snprintf(text, sizeof text,
             "ERR wrong number of arguments for '%s' command", name);
    redis_error(out, text);
}

void redis_status_error(struct buf *out, enum status why)
{
    char text[200];

    switch (why) {
    case STATUS_WRONG_TYPE:
        redis_error(out, "WRONGTYPE Operation against a key holding the wrong "
                         "kind of value");
        return;
    case STATUS_NOT_A_NUMBER:
        redis_error(out, "ERR value is not an integer or out of range");
        return;
    case STATUS_OVERFLOW:
        redis_error(out, "ERR increment or decrement would overflow");
        return;
    case STATUS_VALUE_TOO_LARGE:
        redis_error(out, "ERR string exceeds maximum allowed size "
                         "(proto-max-bulk-len); " VALUE_LIMIT_ADVICE);
        return;
    case STATUS_DENIED:
        redis_error(out, redis_no_permission);
        return;
    case STATUS_READONLY:
        redis_error(out, redis_read_only);
        return;
    case STATUS_UNAUTHENTICATED:
        redis_error(out, "NOAUTH Authentication required.");
        return;
    case STATUS_NO_KEYSPACE:
        redis_error(out, "ERR DB index is out of range");
        return;
    case STATUS_WRONG_VERSION:
        redis_error(out, redis_needs_upgrade);
        return;
    case STATUS_REUSED:
    case STATUS_FENCED:
        snprintf(text, sizeof text, "%s %s", status_name(why),
                 status_text(why));
        break;
    case STATUS_CROSS_GROUP:
        redis_error(out,
                    "CROSSSLOT Keys in request don't hash to the same slot");
        return;
    case STATUS_NOT_INITIALISED:
    case STATUS_NOT_LEADER:
    case STATUS_MOVED:
    case STATUS_UNAVAILABLE:
    case STATUS_QUARANTINED:
        snprintf(text, sizeof text, "CLUSTERDOWN Hash slot not served: %s",
                 status_text(why));
        break;
    case STATUS_BUSY:
    case STATUS_STALLED:
    case STATUS_TIMEOUT:
    case STATUS_CLOSED:
        snprintf(text, sizeof text, "TRYAGAIN %s", status_text(why));
        break;
    case STATUS_CANCELLED: /* CLUSTERDOWN sends clients to another node */
        redis_error(out, "CLUSTERDOWN this node is stopping: not executed");
        return;
    case STATUS_DISK_FULL:
    case STATUS_QUOTA:
        snprintf(text, sizeof text,
                 "OOM command not allowed: %s; deletes and reads still work",
                 status_text(why));
        break;
    default:
        snprintf(text, sizeof text,
                 status_retry(why) == RETRY_UNSAFE
                     ? "UNKNOWN %s: it may or may not have been executed, and "
                       "may still be"
                     : "ERR %s",
                 status_text(why));
    }
    redis_error(out, text);
}

/* Appends an argument as Redis quotes it: up to a NUL, at most `max` bytes. */
static void show(struct buf *text, struct slice s, size_t max)
{
    buf_append(text, s.data, strnlen((const char *)s.data,
                                     MIN_OF(s.size, max)));
}

/* Names the feature that an unknown command belongs to, or returns "". */
static const char *unsupported_note(struct slice name)
{
    static const char *const notes[][2] = {
        {"BGREWRITEAOF", "(a node has no AOF: use `coatcheck backup DIR`)"},
        {"FT.", "(search and secondary indexes are not supported)"},
        {"CF.", "(cuckoo filters are not supported)"},
        {"CMS.", "(count-min sketches are not supported)"},
        {"TOPK.", "(top-k sketches are not supported)"},
        {"TDIGEST.", "(t-digest sketches are not supported)"},
        {"TS.", "(time series are not supported)"}};

    for (size_t i = 0; i < ARRAY_LEN(notes); i++) {
        size_t size = MIN_OF(name.size, strlen(notes[i][0]));
        if (redis_is(slice_of(name.data, size), notes[i][0]))
            return notes[i][1];
    }
    return "";
}

void redis_unknown_command(struct buf *out, const struct redis_args *a)
{
    struct buf text = {0};
    struct slice name = redis_arg(a, 0);
    const char *note = unsupported_note(name);
    size_t shown = 0;

    buf_append(&text, "ERR unknown command '", 21);
    show(&text, name, WORDS_SHOWN);
    buf_append(&text, "', with args beginning with: ", 29);
    for (uint32_t i = 1; i < a->n && shown < WORDS_SHOWN; i++) {
        size_t before = text.size;
        buf_u8(&text, '\'');
        show(&text, redis_arg(a, i), WORDS_SHOWN - shown);
        buf_append(&text, "' ", 2);
        shown += text.size - before;
    }
    buf_append(&text, note, strlen(note));
    resp_error(out, buf_slice(&text));
    buf_release(&text);
}
