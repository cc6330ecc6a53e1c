/* levels.h - the feature level that introduced each feature.
 *
 * limits.h explains feature levels. The levels of operations are in
 * op/operation_table.h, and those of the map's own fields in map/map.h. */
#ifndef PROTO_LEVELS_H
#define PROTO_LEVELS_H

enum {
    LEVEL_OF_JOINING = 2,
    LEVEL_OF_MEMBERS = 2,
    LEVEL_OF_VERIFY = 2,

    LEVEL_OF_LOG_STATUS = 3, /* a node's status describes its logs */
    LEVEL_OF_RECOVERY = 3, /* the lowest level of a recovered map */
    LEVEL_OF_SCAN_CURSORS = 3, /* a cursor is a position in all groups */
    LEVEL_OF_SLOT_MOVES = 3,

    LEVEL_OF_ACCESS = 4, /* users and roles */

    LEVEL_OF_CALLS = 5,

    LEVEL_OF_BACKUP_MARKS = 6,
    LEVEL_OF_BOOTSTRAP = 6,
    /* Forwarded requests carry the sender's Raft term; checked against the
     * receiver's own level. */
    LEVEL_OF_FORWARD_TERMS = 6,
    LEVEL_OF_FUNCTIONS = 6,
    LEVEL_OF_LOOKUPS = 6,
    /* The meta group may shrink from five voters to three to suit the zones. An
     * earlier release would add the two back whenever it leads. */
    LEVEL_OF_META_ZONES = 6,
    LEVEL_OF_NEW_OPTIONS = 6,
    LEVEL_OF_RELAY = 6, /* AuthReply also identifies the node */
    LEVEL_OF_ROUNDS = 6,

    LEVEL_OF_ABSENT_NAMES = 7,
    LEVEL_OF_FITNESS = 7,
    LEVEL_OF_KEYED = 7,
    LEVEL_OF_LONG_MEMBERS = 7,
    /* Transaction coordinators report progress to peers. */
    LEVEL_OF_PROGRESS = 7,
    LEVEL_OF_REPORTS = 7,
    LEVEL_OF_RETENTION = 7,
    LEVEL_OF_ROUTING = 7,
    LEVEL_OF_SENTINEL = 7,
    LEVEL_OF_SHORT_ROUNDS = 7,
    /* Scores use the shortest exact text. Below this level, scripts and logged
     * commands use 17 digits (answer_double_text()). */
    LEVEL_OF_SHORT_SCORES = 7,
    LEVEL_OF_SIGHTINGS = 7,

    LEVEL_OF_ARCS = 8, /* groups own ranges of slots; MAP_COMPACT */
    LEVEL_OF_AUTO_GROUPS = 8, /* and `copies` follows the number of nodes */
    LEVEL_OF_CHANNEL_FILTERS = 8, /* nodes announce their subscriptions */
    LEVEL_OF_CHANNEL_RULES = 8,
    LEVEL_OF_DOCUMENTS = 8, /* and Bloom filters */
    LEVEL_OF_EVICT_UNUSED = 8,
    LEVEL_OF_FEED_FILTERS = 8, /* leaders filter the keys sent for tracking */
    LEVEL_OF_IDLE_CUTS = 8,
    LEVEL_OF_KEYED_SHARES = 8, /* users share the room for idempotency keys */
    LEVEL_OF_LOAD_REPORTS = 8, /* leaders report their request rates */
    LEVEL_OF_MASTER_NAMES = 8, /* sentinels exchange their assignments */
    LEVEL_OF_NODE_REPORTS = 8, /* one report per node, not per event loop */
    LEVEL_OF_PACING = 8, /* REPORT_DRAINED, and the delays in a TopRow */
    /* The requests of standby/standby.h from STANDBY_OBSERVE on. */
    LEVEL_OF_ROLE_RECOVERY = 8,
    LEVEL_OF_SCRIPT_CONTEXT = 8, /* per-script TIME; subscriber counts */
    /* INCREX, DELEX, DIGEST, and SET with IFNE, IFDEQ or IFDNE. */
    LEVEL_OF_VALUE_CONDITIONS = 8,

    LEVEL_OF_ATOMIC_FLUSH = 9, /* FLUSHDB is a transaction */
    LEVEL_OF_BULK_BUILD = 9, /* large results are built page by page */
    LEVEL_OF_CHANNEL_GRANTS = 9, /* a channel rule needs no rights on keys */
    LEVEL_OF_EXACT_KEYS = 9, /* in the rules of users */
    LEVEL_OF_VOLATILE_LRU = 9,
    LEVEL_OF_KEY_PATTERNS = 9, /* a LOCK carries the pattern of KEYS */
    LEVEL_OF_LONG_ENTRIES = 9, /* no page limit per call; progress reports */
    LEVEL_OF_PAGE_TRANSFER = 9, /* RENAME and COPY move pages */
    LEVEL_OF_SLOW_LANE = 9, /* large rounds run beside the others */
    LEVEL_OF_DECIMAL_FLOATS = 9, /* INCRBYFLOAT adds as HINCRBYFLOAT does */
    LEVEL_OF_CHAINED_WRITES = 9, /* a session names the write before it */
    LEVEL_OF_FOLLOWING = 9, /* leaders follow their clients */
    LEVEL_OF_ON_DEMAND = 9, /* groups on demand, and MAP_GROUP_MERGE */
    LEVEL_OF_UNLOGGED = 9, /* requests that change nothing skip the log */
    LEVEL_OF_SERVING_PEERS = 9, /* peers are asked to end a startup wait */
    LEVEL_OF_SLOT_SIZES = 9, /* leaders report large slots, and progress */
    LEVEL_OF_STOPPED_PLACING = 9, /* a cancelled move is not planned again */

    LEVEL_OF_BACKUP_FORMATS = 10, /* a manifest's format is its level */
    LEVEL_OF_FAILED_CONDITIONS = 10, /* a transaction names the first one */
    LEVEL_OF_CLEANUP = 10, /* stores record the cleanup after a flush */
    LEVEL_OF_LOCK_QUEUES = 10, /* waiters for a lock queue at its leader */
    LEVEL_OF_NAMING_LEADERS = 10, /* sentinels prefer leaders and heavy nodes */
    LEVEL_OF_POSITIONS = 10, /* a page of a scan says where a watch continues */
    LEVEL_OF_READERS_LAG = 10, /* readers of key events slow down all nodes */
    LEVEL_OF_REFERRALS = 10, /* sentinels announce the readers of replicas */
    LEVEL_OF_SLOT_MAP_READS = 10, /* nodes announce cluster clients */
    LEVEL_OF_GROUP_PROGRESS = 10, /* reports of progress name their groups */
    LEVEL_OF_SNAPSHOT_READS = 10, /* scans of all groups at one moment */
    LEVEL_OF_KEY_RANGES = 10, /* scripts list ranges of keys, and use tallies */
    LEVEL_OF_DOCUMENT_VALUES = 10, /* in scans, watches and change streams */
    LEVEL_OF_TRANSACTION_ENDS = 10, /* the history shows where they end */
    LEVEL_OF_FORGOTTEN_READS = 10, /* forwarded reads can be cancelled */
    LEVEL_OF_PAGED_SOURCES = 10, /* large operands cross groups by pages */
    LEVEL_OF_NAME_READS = 10, /* DEL and EXPIRE do not fetch values */
    LEVEL_OF_KEY_LOCKS = 10, /* reads of other keys pass a large write */
    LEVEL_OF_REPEATED_FUNCTIONS = 10, /* each master accepts a FUNCTION */
    /* These describe one node's program, whatever the cluster's level. */
    LEVEL_OF_DISK_RETRIES = 10, /* a disk error does not quarantine a store */
    LEVEL_OF_LAG_REPORTS = 10, /* a leader reads its followers' apply lag */
    LEVEL_OF_WAIVERS = 10, /* it reports the settings that waive safety */

    LEVEL_OF_SEALED_DIRECTORIES = 11, /* a directory states its level */

    LEVEL_OF_DEFAULT_TTL_EVERYWHERE = 11, /* also for INCR, APPEND and SETBIT */
    LEVEL_OF_SCRIPT_COPY_DB = 11, /* COPY may name the script's own database */
    LEVEL_OF_SHORT_LUA_NUMBERS = 11, /* commands get the shortest exact text */
    LEVEL_OF_TRIM_BY_SIZE = 11, /* MAXLEN ~ allows for the entries' sizes */

    LEVEL_OF_REQUIRED_LOGINS = 11, /* the cluster remembers that it has them */
};

#endif
