/* notify_flags.h - converts the setting notify-keyspace-events between Redis's
 * flag characters and the bits in the cluster map. Pure. */
#ifndef NODE_FRONT_REDIS_PUBSUB_NOTIFY_FLAGS_H
#define NODE_FRONT_REDIS_PUBSUB_NOTIFY_FLAGS_H

#include "proto/base/bytes.h"
#include "proto/call/key_event.h"

/* Each flag's comment gives its character in notify-keyspace-events. The values
 * are stored in the cluster map, and must not change. */
enum notify_flag {
    NOTIFY_GENERIC = 1 << 0,  /* g */
    NOTIFY_STRING = 1 << 1,   /* $ */
    NOTIFY_LIST = 1 << 2,     /* l */
    NOTIFY_SET = 1 << 3,      /* s */
    NOTIFY_HASH = 1 << 4,     /* h */
    NOTIFY_ZSET = 1 << 5,     /* z */
    NOTIFY_EXPIRED = 1 << 6,  /* x */
    NOTIFY_EVICTED = 1 << 7,  /* e */
    NOTIFY_STREAM = 1 << 8,   /* t */
    NOTIFY_MODULE = 1 << 9,   /* d: JSON and Bloom filters */
    NOTIFY_ALL = (1 << 10) - 1, /* A */
    NOTIFY_KEYSPACE = 1 << 10, /* K */
    NOTIFY_KEYEVENT = 1 << 11, /* E */
};

enum { NOTIFY_FLAGS_SIZE = 16 };

/* Parses flag characters. Returns a static error text or NULL. */
const char *notify_flags_parse(struct slice text, uint32_t *bits);
/* Formats the flags for CONFIG GET, as a NUL-terminated string. */
void notify_flags_write(uint32_t bits, char text[NOTIFY_FLAGS_SIZE]);

/* Returns true if this setting enables any notification. */
static inline bool notify_flags_are_on(uint32_t bits)
{
    return bits & (NOTIFY_KEYSPACE | NOTIFY_KEYEVENT) && bits & NOTIFY_ALL;
}

/* Returns the event's name, or NULL if this setting disables the event. */
const char *notify_flags_event_name(uint32_t bits, enum key_event key_event);

#endif
