/* settings.c - see settings.h. */
#include "node/settings.h"

#include <argp.h>
#include <fnmatch.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/config_file.h"
#include "proto/auth/access.h"
#include "proto/auth/password_mark.h"

#define PREFIX "COATCHECKD_"

enum {
    OPT_PAST_CLOCK = 256,
    OPT_CHECK,
#define X(option, member, name, list) OPT_##option,
    SETTINGS(X)
#undef X
};

static const struct argp_option options[] = {
    {"config", 'c', "FILE", 0, "YAML file with settings", 0},
    {"defaults", OPT_DEFAULTS, "VERSION", 0,
     "0.3, or the recommended 0.4, which opens all ports and selects "
     "standalone mode (default: 0.3)", 0},
    {"data", OPT_DATA, "DIR", 0, "data directory (required)", 0},
    {"listen", OPT_LISTEN, "HOST:PORT", 0,
     "address for the command line and the C library, or off for a single node "
     "with only its admin socket (default: " LISTEN_DEFAULT ")", 0},
    {"peer-listen", OPT_PEER_LISTEN, "HOST:PORT", 0,
     "address for other nodes (default: 127.0.0.1:7411)", 0},
    {"redis-listen", OPT_REDIS_LISTEN, "HOST:PORT", 0,
     "address for Redis clients (default: off)", 0},
    {"redis-mode", OPT_REDIS_MODE, "MODE", 0,
     "what clients of --redis-listen see: cluster, standalone for a single "
     "Redis server, or keep for the mode of the node's previous start, and "
     "standalone at its first (default: cluster)", 0},
    {"redis-ordered", OPT_REDIS_ORDERED, "on|off", 0,
     "pipelined commands at --redis-listen take effect in the order sent, "
     "whatever their keys (default: on)", 0},
    {"redis-outage-error", OPT_REDIS_OUTAGE_ERROR, "ERROR", 0,
     "error at --redis-listen for a command that an outage kept from running: "
     "loading, or clusterdown, on which Celery exits (default: loading)", 0},
    {"redis-cluster-listen", OPT_REDIS_CLUSTER_LISTEN, "HOST:PORT", 0,
     "address for Redis Cluster clients; reports only this node's slots "
     "(default: off)", 0},
    {"redis-cluster-redirect", OPT_REDIS_CLUSTER_REDIRECT, "on|off",
     OPTION_ARG_OPTIONAL,
     "send MOVED at the cluster port, so that running clients find new nodes "
     "(default: on)", 0},
    {"redis-replica-port", OPT_REDIS_REPLICA_PORT, "PORT", 0,
     "port at which Sentinel clients read from this node as a replica; cluster "
     "clients use the next one (default: off)", 0},
    {"redis-sentinel-listen", OPT_REDIS_SENTINEL_LISTEN, "HOST:PORT", 0,
     "address at which Redis Sentinel clients find a serving node (default: "
     "off)", 0},
    {"redis-sentinel-names", OPT_REDIS_SENTINEL_NAMES, "NAME,...", 0,
     "master names that SENTINEL MASTERS always lists (default: mymaster)", 0},
    {"redis-sentinel-open", OPT_REDIS_SENTINEL_OPEN, NULL, 0,
     "serve the Sentinel port without a login", 0},
    {"redis-sentinel-spread", OPT_REDIS_SENTINEL_SPREAD, "on|off",
     OPTION_ARG_OPTIONAL,
     "spread the clients of one master name over the nodes, by their IP "
     "addresses (default: on)", 0},
    {"http-listen", OPT_HTTP_LISTEN, "HOST:PORT", 0,
     "address for the probes, /metrics, the HTTP API and the console (default: "
     "off)", 0},
    {"http-api", OPT_HTTP_API, NULL, 0,
     "serve keys and Redis commands on the HTTP port; requires "
     "--http-listen", 0},
    {"http-console", OPT_HTTP_CONSOLE, NULL, 0,
     "serve the web console on the HTTP port; requires --http-api", 0},
    {"http-names", OPT_HTTP_NAMES, "NAME,...", 0,
     "host names that the HTTP port accepts, in addition to IP addresses, "
     "localhost and the advertised hosts", 0},
    {"metrics-open", OPT_METRICS_OPEN, NULL, 0,
     "serve /metrics to all hosts, not only to loopback", 0},
    {"advertise-host", OPT_ADVERTISE_HOST, "HOST", 0,
     "host to advertise with each listener's port (default: the listener's "
     "host)", 0},
    {"advertise-client", OPT_ADVERTISE_CLIENT, "HOST:PORT", 0,
     "address advertised to clients (default: --listen)", 0},
    {"advertise-peer", OPT_ADVERTISE_PEER, "HOST:PORT", 0,
     "address advertised to other nodes (default: --peer-listen)", 0},
    {"advertise-redis", OPT_ADVERTISE_REDIS, "HOST:PORT", 0,
     "address advertised to Redis clients (default: --redis-listen)", 0},
    {"advertise-redis-cluster", OPT_ADVERTISE_REDIS_CLUSTER, "HOST:PORT", 0,
     "address advertised to Redis Cluster clients (default: "
     "--redis-cluster-listen)", 0},
    {"advertise-redis-sentinel", OPT_ADVERTISE_REDIS_SENTINEL, "HOST:PORT", 0,
     "address advertised to Redis Sentinel clients (default: "
     "--redis-sentinel-listen)", 0},
    {"tls-cert", OPT_TLS_CERT, "FILE", 0,
     "this node's certificate (PEM); enables TLS on all ports", 0},
    {"tls-key", OPT_TLS_KEY, "FILE", 0, "private key of --tls-cert", 0},
    {"tls-ca", OPT_TLS_CA, "FILE", 0,
     "trusted certificate authorities, and their CRLs", 0},
    {"tls-peer-ca", OPT_TLS_PEER_CA, "FILE", 0,
     "authorities that sign only node certificates; if set, no other authority "
     "may sign them (default: none)", 0},
    {"http-cert", OPT_HTTP_CERT, "FILE", 0,
     "separate certificate for the HTTP port, from any authority (default: "
     "--tls-cert)", 0},
    {"http-key", OPT_HTTP_KEY, "FILE", 0, "private key of --http-cert", 0},
    {"tls-mode", OPT_TLS_MODE, "HOW", 0,
     "use allow instead of require to also accept plain connections while a "
     "cluster switches to TLS (default: require)", 0},
    {"name", OPT_NAME, "NAME", 0,
     "the name in this node's certificate that other nodes verify (default: "
     "host of --advertise-peer)", 0},
    {"insecure", OPT_INSECURE, NULL, 0,
     "serve addresses beyond loopback without TLS", 0},
    {"admin-socket", OPT_ADMIN_SOCKET, "PATH", 0,
     "Unix socket on which root and the daemon's user have admin rights "
     "(default: off)", 0},
    {"log-level", OPT_LOG_LEVEL, "LEVEL", 0,
     "lowest level that is logged: debug, info, warn or error (default: "
     "info)", 0},
    {"log-format", OPT_LOG_FORMAT, "FORMAT", 0,
     "format of the log: text, or json for one object per line (default: "
     "text)", 0},
    {"slow-ms", OPT_SLOW_MS, "N", 0,
     "add requests that take at least this long to the slow log, in "
     "milliseconds; 0 adds all, and off none (default: 100)", 0},
    {"slow-keys", OPT_SLOW_KEYS, NULL, 0,
     "keep keys and the beginnings of values in the slow log", 0},
    {"script-threads-only", OPT_SCRIPT_THREADS_ONLY, NULL, 0,
     "run even quick scripts on threads, never on an event loop", 0},
    {"unsafe-disk", OPT_UNSAFE_DISK, NULL, 0,
     "accept a file system on which fsync does not make data durable; only for "
     "experiments", 0},
    {"refused-data", OPT_REFUSED_DATA, "HOW", 0,
     "what to do with a data directory that the other nodes have refused as an "
     "older copy: refuse, catch-up (the node votes once it has caught up with "
     "a leader), lose-writes (it votes at once; writes that only it had "
     "acknowledged are lost) (default: refuse)", 0},
    {"skip-entry", OPT_SKIP_ENTRY, "GROUP:INDEX,...", 0,
     "skip up to 16 log entries that no replica of their group can apply, as "
     "reported by status; give the same list to all nodes", 0},
    {"segment-mib", OPT_SEGMENT_MIB, "N", 0,
     "size of a log segment, 32 to 1024 MiB (default: 64)", 0},
    {"segment-fill-mib", OPT_SEGMENT_FILL_MIB, "N", 0,
     "how much of a new segment is filled with zeros in advance, in MiB "
     "(default: all)", 0},
    {"memory-mib", OPT_MEMORY_MIB, "N", 0,
     "memory for caches and unflushed data, in MiB, at least 64 (default: one "
     "eighth of the machine's memory, from 448 to 16384, and at most a quarter "
     "of the container's limit)", 0},
    {"cache-mib", OPT_CACHE_MIB, "N", 0,
     "size of the block cache, in MiB; does not resize the other caches "
     "(default: a share of --memory-mib that grows with the data)", 0},
    {"compaction-threads", OPT_COMPACTION_THREADS, "N", 0,
     "number of compactions that may run at once, 1 to 64 (default: one for "
     "each event loop)", 0},
    {"compaction-mib", OPT_COMPACTION_MIB, "N", 0,
     "maximum rate at which all compactions together write, in MiB/s (default: "
     "no limit)", 0},
    {"connections-max", OPT_CONNECTIONS_MAX, "N", 0,
     "maximum number of native clients, and of Redis clients, 1 to 1000000 "
     "(default: 10000, or fewer under a low memory limit)", 0},
    {"election-ms", OPT_ELECTION_MS, "N", 0,
     "election timeout, 200 to 60000 milliseconds; give the same value to all "
     "nodes (default: 500)", 0},
    {"initial-value-mib", OPT_INITIAL_VALUE_MIB, "N", 0,
     "`coatcheck value-limit` of a cluster that has never raised it, a "
     "multiple of 16 up to 128 MiB; give the same value to all nodes (default: "
     "16)", 0},
    {"disk-reserve-mib", OPT_DISK_RESERVE_MIB, "N", 0,
     "disk space to keep free by rejecting writes that add data, in MiB "
     "(default: 256)", 0},
    {"disk-quota-mib", OPT_DISK_QUOTA_MIB, "N", 0,
     "maximum size of the data directory, in MiB (default: the whole disk)", 0},
    {"history-mib", OPT_HISTORY_MIB, "N", 0,
     "disk space for change streams and unarchived changes, in MiB (default: a "
     "tenth of the disk or of --disk-quota-mib)", 0},
    {"snapshot-mib", OPT_SNAPSHOT_MIB, "N", 0,
     "maximum rate for sending and receiving snapshots, in MiB/s (default: "
     "128)", 0},
    {"threads", OPT_THREADS, "N", 0,
     "number of event loop threads, 1 to 64; each serves a share of the groups "
     "(default: half of the available cores, from 1 to 4)", 0},
    {"founders", OPT_FOUNDERS, "HOST:PORT,...", 0,
     "client addresses of the nodes that form the cluster once all of them are "
     "running and empty; give the same list to all nodes", 0},
    {"initial-groups", OPT_INITIAL_GROUPS, "N", 0,
     "number of data groups that the founders create, 1 to 1024 (default: one "
     "in standalone mode, otherwise one per thread and at least two per "
     "founder; more as the cluster grows)", 0},
    {"initial-replicas", OPT_INITIAL_REPLICAS, "N", 0,
     "replicas of each group that the founders create (default: 3, at most one "
     "per founder)", 0},
    {"initial-admin-password-file", OPT_INITIAL_ADMIN_PASSWORD_FILE, "FILE", 0,
     "create the cluster with the user admin, whose password is in this file",
     0},
    {"requirepass", OPT_REQUIREPASS, "PASSWORD", 0,
     "require a login, and accept the user default with this password and all "
     "rights; give the same value to all nodes", 0},
    {"requirepass-file", OPT_REQUIREPASS_FILE, "FILE", 0,
     "read --requirepass from this file", 0},
    {"auto-replace", OPT_AUTO_REPLACE, NULL, 0,
     "if the data directory is empty, replace the member that has this node's "
     "--name", 0},
    {"join", OPT_JOIN, "HOST:PORT,...", 0,
     "client addresses of other nodes: an empty node joins their cluster, and "
     "a member looks for its peers there; --founders are included", 0},
    {"zone", OPT_ZONE, "NAME", 0,
     "for a new node: its failure domain, such as a rack (default: none)", 0},
    {"weight", OPT_WEIGHT, "N", 0,
     "for a new node: its relative share of the replicas, 1 to 1000 (default: "
     "100)", 0},
    {"check-config", OPT_CHECK, NULL, 0, "check the settings, then exit", 0},
    {"temporary-node-clock", OPT_PAST_CLOCK, NULL, OPTION_HIDDEN, NULL, 0},
    {NULL, 'h', NULL, 0, "same as --help", -1}, /* argp provides only -? */
    {0},
};

static const struct {
    const char *name, *variable;
    bool takes_list;
    size_t offset;
} table[] = {
#define X(option, member, name, list)                                          \
    {name, PREFIX #option, list, offsetof(struct settings, member)},
    SETTINGS(X)
#undef X
};

enum { COUNT = ARRAY_LEN(table) };

/* The origin of each value, for error messages. */
static struct {
    const char *path;
    struct config_key keys[COUNT];
    enum { FROM_OPTION, FROM_VARIABLE, FROM_FILE } from[COUNT];
    char password[ACCESS_PASSWORD_MAX + 2]; /* one too long stays too long */
} source;

static const char **value_of(struct settings *s, unsigned i)
{
    return (const char **)((char *)s + table[i].offset);
}

static error_t parse(int key, char *arg, struct argp_state *state)
{
    struct settings *s = state->input;

    switch (key) {
    case 'c': s->config = arg; break;
    case 'h':
        /* NOLINTNEXTLINE(concurrency-mt-unsafe): before any thread starts */
        argp_state_help(state, state->out_stream, ARGP_HELP_STD_HELP);
        break;
    case OPT_PAST_CLOCK: s->past_clock = true; break;
    case OPT_CHECK: s->check = true; break;
    case OPT_REQUIREPASS: /* hide it from the process list */
        s->requirepass = source.password;
        snprintf(source.password, sizeof source.password, "%s", arg);
        memset(arg, '*', strlen(arg));
        break;
    case ARGP_KEY_ARG:
        /* NOLINTNEXTLINE(concurrency-mt-unsafe): before any thread starts */
        argp_failure(state, 2, 0, "unexpected argument '%s'", arg);
        break;
    default:
        if (key <= OPT_CHECK || key > OPT_CHECK + COUNT)
            return ARGP_ERR_UNKNOWN;
        *value_of(s, (unsigned)(key - OPT_CHECK - 1)) = arg ? arg : "true";
    }
    return 0;
}

/* Treats an empty variable as unset, because deployment templates produce empty
 * variables for missing values. */
static const char *variable(const char *name)
{
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): before any thread starts */
    const char *value = getenv(name);

    return value && *value ? value : NULL;
}

static bool read_file(const char *path)
{
    char error[CONFIG_ERROR_SIZE];

    source.path = path;
    for (unsigned i = 0; i < COUNT; i++)
        source.keys[i] =
            (struct config_key){table[i].name, table[i].takes_list};
    if (config_file_read(path, source.keys, COUNT, error))
        return true;
    fprintf(stderr, "coatcheckd: %s: %s\n", path, error);
    return false;
}

/* Refuses a word such as "null" or "off" for a password or a path. Quotes in
 * the file show that it is meant. */
static bool check_placeholder(unsigned i, const char *value)
{
    const struct argp_option *o = options;
    bool password;

    if (!value || !password_is_placeholder(value) ||
        (source.from[i] == FROM_FILE && source.keys[i].quoted))
        return true;
    while (o->key != (int)(OPT_CHECK + 1 + i))
        o++;
    password = o->key == OPT_REQUIREPASS;
    if (!password && (!o->arg || (strcmp(o->arg, "FILE") != 0 &&
                                  strcmp(o->arg, "DIR") != 0 &&
                                  strcmp(o->arg, "PATH") != 0)))
        return true;
    settings_report(o->name, password ? PASSWORD_PLACEHOLDER_FAULT
                                      : "a word such as null, off or true is "
                                        "not accepted as a path: give a full "
                                        "one, or remove the setting");
    return false;
}

const char *argp_program_version = "coatcheckd " COAT_VERSION;

static bool assigns(const char *entry, const char *name)
{
    return !strncmp(entry, name, strlen(name)) && entry[strlen(name)] == '=';
}

/* Kubernetes describes each Service in variables that begin with its name,
 * which may be coatcheckd or coatcheckd-redis. */
static bool describes_service(const char *entry)
{
    return !fnmatch("*_SERVICE_HOST=*", entry, 0) ||
           !fnmatch("*_SERVICE_PORT[_=]*", entry, 0) ||
           !fnmatch("*_PORT=*://*", entry, 0) ||
           !fnmatch("*_PORT_[0-9]*_*=*", entry, 0);
}

/* A mistyped variable could leave the node without its password. */
static bool knows_all_variables(void)
{
    for (char **entry = environ; *entry; entry++) {
        bool known = fnmatch(PREFIX "*=?*", *entry, 0) ||
                     assigns(*entry, PREFIX "CONFIG") ||
                     describes_service(*entry);
        for (unsigned i = 0; i < COUNT; i++)
            known |= assigns(*entry, table[i].variable);
        if (known)
            continue;
        fprintf(stderr, "coatcheckd: %.*s: no such setting: correct or unset "
                "this variable; `coatcheckd --help` lists the settings\n",
                (int)strcspn(*entry, "=\n"), *entry);
        return false;
    }
    return true;
}

bool settings_read(int argc, char **argv, struct settings *s)
{
    static const struct argp argp = {
        options, parse, NULL,
        "The Coatcheck daemon: one node of a replicated key-value cluster.\v"
        "Each setting is also an environment variable, such as " PREFIX
        "PEER_LISTEN. Options override variables, and variables override the "
        "file.", NULL, NULL, NULL};

    *s = (struct settings){.config = variable(PREFIX "CONFIG")};
    argp_err_exit_status = 2;
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): before any thread starts */
    if (argp_parse(&argp, argc, argv, 0, NULL, s) || !knows_all_variables() ||
        (s->config && !read_file(s->config)))
        return false;
    for (unsigned i = 0; i < COUNT; i++) {
        const char **value = value_of(s, i);
        if (!*value && (*value = variable(table[i].variable)))
            source.from[i] = FROM_VARIABLE;
        else if (!*value && (*value = source.keys[i].value))
            source.from[i] = FROM_FILE;
        if (!check_placeholder(i, *value))
            return false;
        s->config_has_password |= value == &s->requirepass &&
                                  source.keys[i].value;
    }
    return true;
}

void settings_release(void)
{
    for (unsigned i = 0; i < COUNT; i++)
        free(source.keys[i].value);
    memset(&source, 0, sizeof source);
}

void settings_report(const char *name, const char *why)
{
    fputs("coatcheckd: ", stderr);
    for (unsigned i = 0; i < COUNT; i++) {
        if (strcmp(table[i].name, name) != 0)
            continue;
        if (source.from[i] == FROM_VARIABLE)
            fprintf(stderr, "%s: ", table[i].variable);
        else if (source.from[i] == FROM_FILE)
            fprintf(stderr, "%s: line %u: ", source.path, source.keys[i].line);
    }
    fprintf(stderr, "%s: %s\n", name, why);
}
