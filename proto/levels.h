/* levels.h - what a cluster gains when it is upgraded from the last release.
 *
 * limits.h explains feature levels. Once SERVING_LEVEL_MIN reaches one of
 * these, its name moves to old_levels.h, or goes with its checks. */
#ifndef PROTO_LEVELS_H
#define PROTO_LEVELS_H

enum {
    LEVEL_OF_CALLS_IN_TRANSACTIONS = 11, /* Redis commands in a TRANSACT */
    LEVEL_OF_COMMIT_VERSIONS = 11, /* reported by transactions across groups */
    LEVEL_OF_DEFAULT_TTL_EVERYWHERE = 11, /* also for INCR, APPEND and SETBIT */
    LEVEL_OF_DROPPED_WRITES = 11, /* a leader hears that their client left */
    LEVEL_OF_EXPIRING_READS = 11, /* a forward says that its client gives up */
    LEVEL_OF_GUARDS = 11, /* any write takes an ID and a fencing token; named
                           * waiters of locks; COAT.CHANGES */
    LEVEL_OF_LISTING_STEPS = 11, /* KEYS and the like run inside a MULTI */
    LEVEL_OF_REPLICA_PORTS = 11, /* the map has them */
    LEVEL_OF_REQUIRED_LOGINS = 11, /* the cluster remembers that it has them */
    LEVEL_OF_SCRIPT_COPY_DB = 11, /* COPY may name the script's own database */
    LEVEL_OF_SEALED_DIRECTORIES = 11, /* a directory states its level */
    LEVEL_OF_SHARED_LIMITS = 11, /* a keyspace's limits hold for the whole */
    LEVEL_OF_SHORT_LUA_NUMBERS = 11, /* commands get the shortest exact text */
    LEVEL_OF_STANDBY_CUTS = 11, /* a standby's reads see one cut */
    LEVEL_OF_TRIM_BY_SIZE = 11, /* MAXLEN ~ allows for the entries' sizes */
    LEVEL_OF_WHOLE_TRANSACTIONS = 11, /* changes name their transaction */
};

#endif
