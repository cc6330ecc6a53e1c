/* old_levels.h - the levels up to SERVING_LEVEL_MIN that stored data can have.
 *
 * A logged entry must always give the result that it first gave, and old maps,
 * backups and archives must open. Only the code that reads them may use these
 * names (tests/tidy_rules.py). tests/unit/node/machine/old_logs/ freezes what
 * it does. */
#ifndef PROTO_OLD_LEVELS_H
#define PROTO_OLD_LEVELS_H

enum {
    LEVEL_OF_MEMBERS = 2,

    LEVEL_OF_RECOVERY = 3, /* the lowest level of a recovered map */

    LEVEL_OF_ACCESS = 4, /* users and roles */
    LEVEL_OF_NAMES = 4,

    LEVEL_OF_CALLS = 5,

    LEVEL_OF_ATOMIC_KEYSPACES = 6,
    LEVEL_OF_CLUSTER_PORT = 6,
    LEVEL_OF_EVICTION = 6, /* and of limits for any existing keyspace */
    LEVEL_OF_TAKEOVER = 6, /* of another node's address: map_node_move() */

    LEVEL_OF_ARCHIVE = 7,
    LEVEL_OF_CHANGE_STREAMS = 7,
    LEVEL_OF_LONG_MEMBERS = 7,
    LEVEL_OF_SHORT_SCORES = 7, /* before, scores had 17 digits */

    LEVEL_OF_ARCS = 8, /* groups own ranges of slots; MAP_COMPACT */
    LEVEL_OF_AUTO_GROUPS = 8, /* and `copies` follows the number of nodes */
    LEVEL_OF_DOCUMENTS = 8, /* and Bloom filters */
    LEVEL_OF_EVICT_UNUSED = 8,
    LEVEL_OF_KEYED_SHARES = 8, /* users share the room for idempotency keys */
    LEVEL_OF_ROLE_RECOVERY = 8,
    LEVEL_OF_VALUE_CONDITIONS = 8,

    LEVEL_OF_ATOMIC_FLUSH = 9, /* FLUSHDB is a transaction */
    LEVEL_OF_BULK_BUILD = 9, /* large results are built page by page */
    LEVEL_OF_CHANNEL_GRANTS = 9, /* a channel rule needs no rights on keys */
    LEVEL_OF_DECIMAL_FLOATS = 9, /* INCRBYFLOAT adds as HINCRBYFLOAT does */
    LEVEL_OF_EXACT_KEYS = 9, /* in the rules of users */
    LEVEL_OF_FOLLOWING = 9, /* leaders follow their clients */
    LEVEL_OF_LONG_ENTRIES = 9, /* no page limit per call; progress reports */
    LEVEL_OF_PAGE_TRANSFER = 9, /* RENAME and COPY move pages */
    LEVEL_OF_SHORT_CURSORS = 9, /* of HSCAN, SSCAN and ZSCAN */
    LEVEL_OF_SPARSE_STRINGS = 9,
    LEVEL_OF_STOPPED_PLACING = 9, /* a cancelled move is not planned again */
    LEVEL_OF_VOLATILE_LRU = 9,

    LEVEL_OF_BACKUP_FORMATS = 10, /* a manifest's format is its level */
    LEVEL_OF_CLEANUP = 10, /* stores record the cleanup after a flush */
    LEVEL_OF_DOCUMENT_VALUES = 10, /* in scans, watches and change streams */
    LEVEL_OF_FAILED_CONDITIONS = 10, /* a transaction names the first one */
    LEVEL_OF_NAME_READS = 10, /* DEL and EXPIRE do not fetch values */
    LEVEL_OF_TRANSACTION_ENDS = 10, /* the history shows where they end */
};

#endif
