/* settings.h - the daemon's settings as text, gathered from the command line,
 * the environment and the YAML file, in that order of precedence. */
#ifndef NODE_SETTINGS_H
#define NODE_SETTINGS_H

#include "proto/base/macros.h"

#define LISTEN_DEFAULT "127.0.0.1:7410"

/* Every setting is an option, an environment variable and a key of the file.
 * The columns are the option's constant, the struct member, the name, and
 * whether the file accepts a list. */
#define SETTINGS(X)                                                            \
    X(DEFAULTS, defaults, "defaults", false)                                   \
    X(DATA, data, "data", false)                                               \
    X(LISTEN, listen, "listen", false)                                         \
    X(PEER_LISTEN, peer_listen, "peer-listen", false)                          \
    X(REDIS_LISTEN, redis_listen, "redis-listen", false)                       \
    X(REDIS_MODE, redis_mode, "redis-mode", false)                             \
    X(REDIS_ORDERED, redis_ordered, "redis-ordered", false)                    \
    X(REDIS_OUTAGE_ERROR, redis_outage_error, "redis-outage-error", false)     \
    X(REDIS_CLUSTER_LISTEN, redis_cluster_listen, "redis-cluster-listen",      \
      false)                                                                   \
    X(REDIS_CLUSTER_REDIRECT, redis_cluster_redirect,                          \
      "redis-cluster-redirect", false)                                         \
    X(REDIS_REPLICA_PORT, redis_replica_port, "redis-replica-port", false)     \
    X(REDIS_SENTINEL_LISTEN, redis_sentinel_listen, "redis-sentinel-listen",   \
      false)                                                                   \
    X(REDIS_SENTINEL_NAMES, redis_sentinel_names, "redis-sentinel-names",      \
      true)                                                                    \
    X(REDIS_SENTINEL_OPEN, redis_sentinel_open, "redis-sentinel-open", false)  \
    X(REDIS_SENTINEL_SPREAD, redis_sentinel_spread,                            \
      "redis-sentinel-spread", false)                                          \
    X(HTTP_LISTEN, http_listen, "http-listen", false)                          \
    X(ADMIN_SOCKET, admin_socket, "admin-socket", false)                       \
    X(HTTP_NAMES, http_names, "http-names", true)                              \
    X(HTTP_CERT, http_cert, "http-cert", false)                                \
    X(HTTP_KEY, http_key, "http-key", false)                                   \
    X(HTTP_API, http_api, "http-api", false)                                   \
    X(HTTP_CONSOLE, http_console, "http-console", false)                       \
    X(METRICS_OPEN, metrics_open, "metrics-open", false)                       \
    X(ADVERTISE_HOST, advertise_host, "advertise-host", false)                 \
    X(ADVERTISE_CLIENT, advertise_client, "advertise-client", false)           \
    X(ADVERTISE_PEER, advertise_peer, "advertise-peer", false)                 \
    X(ADVERTISE_REDIS, advertise_redis, "advertise-redis", false)              \
    X(ADVERTISE_REDIS_CLUSTER, advertise_redis_cluster,                        \
      "advertise-redis-cluster", false)                                        \
    X(ADVERTISE_REDIS_SENTINEL, advertise_redis_sentinel,                      \
      "advertise-redis-sentinel", false)                                       \
    X(TLS_CERT, tls_cert, "tls-cert", false)                                   \
    X(TLS_KEY, tls_key, "tls-key", false)                                      \
    X(TLS_CA, tls_ca, "tls-ca", false)                                         \
    X(TLS_PEER_CA, tls_peer_ca, "tls-peer-ca", false)                          \
    X(TLS_MODE, tls_mode, "tls-mode", false)                                   \
    X(NAME, name, "name", false)                                               \
    X(INSECURE, insecure, "insecure", false)                                   \
    X(LOG_LEVEL, log_level, "log-level", false)                                \
    X(LOG_FORMAT, log_format, "log-format", false)                             \
    X(SLOW_MS, slow_ms, "slow-ms", false)                                      \
    X(SLOW_KEYS, slow_keys, "slow-keys", false)                                \
    X(SCRIPT_THREADS_ONLY, script_threads_only, "script-threads-only", false)  \
    X(UNSAFE_DISK, unsafe_disk, "unsafe-disk", false)                          \
    X(REFUSED_DATA, refused_data, "refused-data", false)                       \
    X(SKIP_ENTRY, skip_entry, "skip-entry", true)                              \
    X(SEGMENT_MIB, segment_mib, "segment-mib", false)                          \
    X(SEGMENT_FILL_MIB, segment_fill_mib, "segment-fill-mib", false)           \
    X(MEMORY_MIB, memory_mib, "memory-mib", false)                             \
    X(COMPACTION_THREADS, compaction_threads, "compaction-threads", false)     \
    X(COMPACTION_MIB, compaction_mib, "compaction-mib", false)                 \
    X(CACHE_MIB, cache_mib, "cache-mib", false)                                \
    X(CONNECTIONS_MAX, connections_max, "connections-max", false)              \
    X(ELECTION_MS, election_ms, "election-ms", false)                          \
    X(INITIAL_VALUE_MIB, initial_value_mib, "initial-value-mib", false)        \
    X(DISK_RESERVE_MIB, disk_reserve_mib, "disk-reserve-mib", false)           \
    X(DISK_QUOTA_MIB, disk_quota_mib, "disk-quota-mib", false)                 \
    X(HISTORY_MIB, history_mib, "history-mib", false)                          \
    X(SNAPSHOT_MIB, snapshot_mib, "snapshot-mib", false)                       \
    X(THREADS, threads, "threads", false)                                      \
    X(FOUNDERS, founders, "founders", true)                                    \
    X(INITIAL_GROUPS, initial_groups, "initial-groups", false)                 \
    X(INITIAL_REPLICAS, initial_replicas, "initial-replicas", false)           \
    X(INITIAL_ADMIN_PASSWORD_FILE, initial_admin_password_file,                \
      "initial-admin-password-file", false)                                    \
    X(REQUIREPASS, requirepass, "requirepass", false)                          \
    X(REQUIREPASS_FILE, requirepass_file, "requirepass-file", false)           \
    X(AUTO_REPLACE, auto_replace, "auto-replace", false)                       \
    X(JOIN, join, "join", true)                                                \
    X(ZONE, zone, "zone", false)                                               \
    X(WEIGHT, weight, "weight", false)

/* NULL means "not given". */
struct settings {
#define X(option, member, name, list) const char *member;
    SETTINGS(X)
#undef X
    const char *config; /* path of the YAML file */
    bool config_has_password;
    bool check;         /* --check-config */
    bool past_clock;    /* --temporary-node-clock */
};

/* Reads all settings. The strings are valid until settings_release(), which
 * must also be called after a failure. On failure, writes an error to stderr
 * and returns false. Exits for options such as --help. */
MUST_CHECK bool settings_read(int argc, char **argv, struct settings *s);
void settings_release(void);

/* Writes an error about a setting to stderr, naming the variable or the line of
 * the file that set it. */
void settings_report(const char *name, const char *why);

#endif
