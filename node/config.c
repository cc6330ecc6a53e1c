/* config.c - see config.h. */
#include "node/config.h"

#include <argp.h>
#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "node/config_file.h"
#include "node/shell/failpoint.h"
#include "node/shell/peer/join.h"
#include "node/shell/resources/memory_share.h"

/* Every setting is an option and a key of the file.
 *    option, member, name, whether the file may have a list for it */
#define SETTINGS(X)                                                            \
    X(DATA, data, "data", false)                                               \
    X(LISTEN, listen, "listen", false)                                         \
    X(PEER_LISTEN, peer_listen, "peer-listen", false)                          \
    X(REDIS_LISTEN, redis_listen, "redis-listen", false)                       \
    X(REDIS_CLUSTER_LISTEN, redis_cluster_listen, "redis-cluster-listen",      \
      false)                                                                   \
    X(HTTP_LISTEN, http_listen, "http-listen", false)                          \
    X(ADMIN_SOCKET, admin_socket, "admin-socket", false)                       \
    X(HTTP_NAMES, http_names, "http-names", true)                              \
    X(HTTP_CERT, http_cert, "http-cert", false)                                \
    X(HTTP_KEY, http_key, "http-key", false)                                   \
    X(METRICS_OPEN, metrics_open, "metrics-open", false)                       \
    X(ADVERTISE_CLIENT, advertise_client, "advertise-client", false)           \
    X(ADVERTISE_PEER, advertise_peer, "advertise-peer", false)                 \
    X(ADVERTISE_REDIS, advertise_redis, "advertise-redis", false)              \
    X(ADVERTISE_REDIS_CLUSTER, advertise_redis_cluster,                        \
      "advertise-redis-cluster", false)                                        \
    X(TLS_CERT, tls_cert, "tls-cert", false)                                   \
    X(TLS_KEY, tls_key, "tls-key", false)                                      \
    X(TLS_CA, tls_ca, "tls-ca", false)                                         \
    X(TLS_PEER_CA, tls_peer_ca, "tls-peer-ca", false)                          \
    X(TLS_MODE, tls_mode, "tls-mode", false)                                   \
    X(NAME, name, "name", false)                                               \
    X(INSECURE, insecure, "insecure", false)                                   \
    X(LOG_LEVEL, log_level, "log-level", false)                                \
    X(SLOW_MS, slow_ms, "slow-ms", false)                                      \
    X(SLOW_KEYS, slow_keys, "slow-keys", false)                                \
    X(UNSAFE_DISK, unsafe_disk, "unsafe-disk", false)                          \
    X(REFUSED_DATA, refused_data, "refused-data", false)                       \
    X(SKIP_ENTRY, skip_entry, "skip-entry", true)                              \
    X(SEGMENT_MIB, segment_mib, "segment-mib", false)                          \
    X(SEGMENT_FILL_MIB, segment_fill_mib, "segment-fill-mib", false)           \
    X(MEMORY_MIB, memory_mib, "memory-mib", false)                             \
    X(CACHE_MIB, cache_mib, "cache-mib", false)                                \
    X(CONNECTIONS_MAX, connections_max, "connections-max", false)              \
    X(ELECTION_MS, election_ms, "election-ms", false)                          \
    X(DISK_RESERVE_MIB, disk_reserve_mib, "disk-reserve-mib", false)           \
    X(DISK_QUOTA_MIB, disk_quota_mib, "disk-quota-mib", false)                 \
    X(SNAPSHOT_MIB, snapshot_mib, "snapshot-mib", false)                       \
    X(THREADS, threads, "threads", false)                                      \
    X(JOIN, join, "join", true)                                                \
    X(ZONE, zone, "zone", false)                                               \
    X(WEIGHT, weight, "weight", false)

/* All as text; NULL means "not given". */
struct file {
#define X(option, member, name, list) char *member;
    SETTINGS(X)
#undef X
};

enum {
    OPT_CHECK = 256,
#define X(option, member, name, list) OPT_##option,
    SETTINGS(X)
#undef X
};

static const struct argp_option options[] = {
    {"config", 'c', "FILE", 0, "YAML file with any of the settings below", 0},
    {"data", OPT_DATA, "DIR", 0, "data directory (required)", 0},
    {"listen", OPT_LISTEN, "HOST:PORT", 0,
     "address for clients (default: 127.0.0.1:7410)", 0},
    {"peer-listen", OPT_PEER_LISTEN, "HOST:PORT", 0,
     "address for other nodes (default: 127.0.0.1:7411)", 0},
    {"redis-listen", OPT_REDIS_LISTEN, "HOST:PORT", 0,
     "address for Redis clients (default: off)", 0},
    {"redis-cluster-listen", OPT_REDIS_CLUSTER_LISTEN, "HOST:PORT", 0,
     "address for Redis Cluster clients; reports only this node's slots "
     "(default: off)", 0},
    {"http-listen", OPT_HTTP_LISTEN, "HOST:PORT", 0,
     "address for /livez, /readyz and /metrics (default: off)", 0},
    {"http-names", OPT_HTTP_NAMES, "NAME,...", 0,
     "host names that the HTTP port accepts, in addition to IP addresses, "
     "localhost and the advertised hosts", 0},
    {"metrics-open", OPT_METRICS_OPEN, NULL, 0,
     "serve /metrics to all hosts, not only to loopback", 0},
    {"advertise-client", OPT_ADVERTISE_CLIENT, "HOST:PORT", 0,
     "address advertised to clients (default: --listen)", 0},
    {"advertise-peer", OPT_ADVERTISE_PEER, "HOST:PORT", 0,
     "address advertised to other nodes (default: --peer-listen)", 0},
    {"advertise-redis", OPT_ADVERTISE_REDIS, "HOST:PORT", 0,
     "address advertised to Redis clients (default: --redis-listen)", 0},
    {"advertise-redis-cluster", OPT_ADVERTISE_REDIS_CLUSTER, "HOST:PORT", 0,
     "address advertised to Redis Cluster clients (default: "
     "--redis-cluster-listen)", 0},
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
     "require (the default), or allow: also accept plain connections while a "
     "cluster switches to TLS", 0},
    {"name", OPT_NAME, "NAME", 0,
     "the name in this node's certificate that other nodes verify (default: "
     "host of --advertise-peer)", 0},
    {"insecure", OPT_INSECURE, NULL, 0,
     "serve addresses beyond loopback without TLS", 0},
    {"admin-socket", OPT_ADMIN_SOCKET, "PATH", 0,
     "Unix socket on which root and the daemon's user have admin rights "
     "(default: off)", 0},
    {"log-level", OPT_LOG_LEVEL, "LEVEL", 0, "debug, info, warn or error", 0},
    {"slow-ms", OPT_SLOW_MS, "N", 0,
     "add requests that take at least this long to the slow log, in "
     "milliseconds, or off (default: 100)", 0},
    {"slow-keys", OPT_SLOW_KEYS, NULL, 0,
     "keep keys and the beginnings of values in the slow log", 0},
    {"unsafe-disk", OPT_UNSAFE_DISK, NULL, 0,
     "accept a file system on which fsync does not make data durable", 0},
    {"refused-data", OPT_REFUSED_DATA, "HOW", 0,
     "what to do with a data directory that the other nodes have refused as an "
     "older copy: refuse (the default), catch-up (the node votes once it has "
     "caught up with a leader), lose-writes (it votes at once; writes that "
     "only it had acknowledged are lost)", 0},
    {"skip-entry", OPT_SKIP_ENTRY, "GROUP:INDEX,...", 0,
     "skip log entries that no replica of their group can apply, as reported "
     "by status; give the same list to all nodes", 0},
    {"segment-mib", OPT_SEGMENT_MIB, "N", 0,
     "size of a log segment, in MiB (default: 64)", 0},
    {"segment-fill-mib", OPT_SEGMENT_FILL_MIB, "N", 0,
     "how much of a new segment is filled with zeros in advance, in MiB "
     "(default: all)", 0},
    {"memory-mib", OPT_MEMORY_MIB, "N", 0,
     "memory for caches and unflushed data, in MiB (default: one eighth of the "
     "machine's memory)", 0},
    {"cache-mib", OPT_CACHE_MIB, "N", 0,
     "size of the block cache, in MiB; does not resize the other caches "
     "(default: a share of --memory-mib)", 0},
    {"connections-max", OPT_CONNECTIONS_MAX, "N", 0,
     "maximum number of client connections (default: 10000)", 0},
    {"election-ms", OPT_ELECTION_MS, "N", 0,
     "election timeout, in milliseconds (default: 500)", 0},
    {"disk-reserve-mib", OPT_DISK_RESERVE_MIB, "N", 0,
     "reject writes that add data when less disk space than this is free, in "
     "MiB (default: 256)", 0},
    {"disk-quota-mib", OPT_DISK_QUOTA_MIB, "N", 0,
     "maximum size of the data directory, in MiB (default: the whole disk)", 0},
    {"snapshot-mib", OPT_SNAPSHOT_MIB, "N", 0,
     "maximum rate for sending and receiving snapshots, in MiB/s (default: "
     "128)", 0},
    {"threads", OPT_THREADS, "N", 0,
     "number of event loop threads; each serves a share of the groups "
     "(default: 1)", 0},
    {"join", OPT_JOIN, "HOST:PORT,...", 0,
     "if the data directory is empty, join the running cluster of these nodes; "
     "ignored by a node that already belongs to a cluster", 0},
    {"zone", OPT_ZONE, "NAME", 0,
     "for a joining node: its failure domain, such as a rack (default: none)",
     0},
    {"weight", OPT_WEIGHT, "N", 0,
     "for a joining node: its relative share of the replicas (default: 100)",
     0},
    {"check-config", OPT_CHECK, NULL, 0, "check the settings, then exit", 0},
    {NULL, 'h', NULL, 0, "same as --help", -1}, /* argp's own letter is '?' */
    {0},
};

struct reading {
    struct file file;      /* from the command line */
    const char *config;
    bool check;
};

static error_t parse(int key, char *arg, struct argp_state *state)
{
    static char yes[] = "true";
    struct reading *r = state->input;
    struct file *f = &r->file;

    switch (key) {
    case 'c': r->config = arg; break;
    case 'h':
        argp_state_help(state, state->out_stream, ARGP_HELP_STD_HELP);
        break;
    case OPT_CHECK: r->check = true; break;
#define X(option, member, name, list)                                          \
    case OPT_##option: f->member = arg ? arg : yes; break;
    SETTINGS(X)
#undef X
    case ARGP_KEY_ARG:
        argp_failure(state, 2, 0, "unexpected argument '%s'", arg);
        break;
    default:
        return ARGP_ERR_UNKNOWN;
    }
    return 0;
}

/* The file that is being used: errors name its lines. */
static struct {
    const char *path;
    struct config_key keys[sizeof(struct file) / sizeof(char *)];
} source;

/* Fill in what the command line has not given. Borrows from `source`. */
static bool read_file(const char *path, struct file *f)
{
    static const struct config_key keys[] = {
#define X(option, member, name, list) {name, list},
        SETTINGS(X)
#undef X
    };
    char **const members[] = {
#define X(option, member, name, list) &f->member,
        SETTINGS(X)
#undef X
    };
    char error[CONFIG_ERROR_SIZE];

    source.path = path;
    memcpy(source.keys, keys, sizeof keys);
    if (!config_file_read(path, source.keys, ARRAY_LEN(keys), error)) {
        fprintf(stderr, "coatcheckd: %s: %s\n", path, error);
        return false;
    }
    for (unsigned i = 0; i < ARRAY_LEN(keys); i++)
        if (*members[i])
            source.keys[i].line = 0;
        else
            *members[i] = source.keys[i].value;
    return true;
}

static void forget_file(void)
{
    for (unsigned i = 0; i < ARRAY_LEN(source.keys); i++)
        free(source.keys[i].value);
    memset(&source, 0, sizeof source);
}

/* Begin an error about a setting. */
static void name_origin(const char *name)
{
    fputs("coatcheckd: ", stderr);
    for (unsigned i = 0; i < ARRAY_LEN(source.keys); i++)
        if (source.keys[i].line && !strcmp(source.keys[i].name, name))
            fprintf(stderr, "%s: line %u: ", source.path, source.keys[i].line);
}

static bool bad(const char *what, const char *why)
{
    name_origin(what);
    fprintf(stderr, "%s: %s\n", what, why);
    return false;
}

static bool take_address(const char *name, const char *text,
                         struct address *out)
{
    char error[ADDRESS_ERROR_SIZE];

    if (address_parse(slice_str(text), 0, out, error) != STATUS_OK)
        return bad(name, error);
    return true;
}

static bool take_advertised(const char *name, const char *text,
                            const struct address *listen, char *out)
{
    struct address a = *listen;

    if (text && !take_address(name, text, &a))
        return false;
    if (!strcmp(a.host, "0.0.0.0") || !strcmp(a.host, "::"))
        return bad(name, "the node listens on every address: set the one to "
                         "advertise");
    if (!a.port)
        return bad(name, "the node listens on any free port: set the one to "
                         "advertise");
    address_format(&a, out);
    return true;
}

static bool take_redis(const struct file *f, struct node_options *o)
{
    if (!f->redis_listen)
        return !f->advertise_redis ||
               bad("advertise-redis", "requires redis-listen to be set");
    return take_address("redis-listen", f->redis_listen, &o->redis_listen) &&
           take_advertised("advertise-redis", f->advertise_redis,
                           &o->redis_listen, o->redis_advertise);
}

static bool take_redis_cluster(const struct file *f, struct node_options *o)
{
    static const char listen[] = "redis-cluster-listen";
    static const char advertise[] = "advertise-redis-cluster";

    if (!f->redis_cluster_listen)
        return !f->advertise_redis_cluster ||
               bad(advertise, "requires redis-cluster-listen to be set");
    if (!f->redis_listen)
        return bad(listen, "requires redis-listen to be set");
    if (!take_address(listen, f->redis_cluster_listen,
                      &o->redis_cluster_listen) ||
        !take_advertised(advertise, f->advertise_redis_cluster,
                         &o->redis_cluster_listen, o->redis_cluster_advertise))
        return false;
    return strcmp(o->redis_cluster_advertise, o->redis_advertise) != 0 ||
           bad(f->advertise_redis_cluster ? advertise : listen,
               "must differ from the address for other Redis clients");
}

static bool take_socket(const char *path, struct node_options *o)
{
    if (path && (path[0] != '/' || strlen(path) >= sizeof o->admin_socket ||
                 strchr(path, ',')))
        return bad("admin-socket",
                   "use an absolute path of up to 107 bytes, without a comma");
    snprintf(o->admin_socket, sizeof o->admin_socket, "%s", path ? path : "");
    return true;
}

static bool take_level(const char *text, enum log_level *out)
{
    static const char *const names[] = {"debug", "info", "warn", "error"};

    *out = LOG_LEVEL_INFO;
    if (!text)
        return true;
    for (unsigned i = 0; i < ARRAY_LEN(names); i++)
        if (!strcasecmp(text, names[i])) {
            *out = (enum log_level)i;
            return true;
        }
    return bad("log-level", "use debug, info, warn or error");
}

static bool take_flag(const char *name, const char *text, bool *out)
{
    static const char *const words[] = {"false", "true", "no", "yes",
                                        "off", "on"};

    *out = false;
    for (unsigned i = 0; text && i < ARRAY_LEN(words); i++)
        if (!strcasecmp(text, words[i])) { /* True, as Python writes it */
            *out = i % 2;
            return true;
        }
    return !text || bad(name, "use true or false");
}

/* "a.example, B.example" becomes "a.example,b.example". */
static bool take_http_names(const char *text, char *out, size_t size)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyz"
                                  "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._";
    size_t at = 0;

    while (text) {
        const char *name = text + strspn(text, " ");
        size_t n = strspn(name, letters);
        const char *end = name + n + strspn(name + n, " ");
        if (!n || (*end && *end != ','))
            return bad("http-names", "use host names without ports, separated "
                                     "by commas");
        if (at + n >= size)
            return bad("http-names", "the value is too long");
        for (size_t i = 0; i < n; i++)
            out[at++] = (char)tolower((unsigned char)name[i]);
        out[at++] = *end;
        text = *end ? end + 1 : NULL;
    }
    return true;
}

static bool take_http(const struct file *f, struct node_options *o)
{
    if (!take_flag("metrics-open", f->metrics_open, &o->metrics_open) ||
        !take_http_names(f->http_names, o->http_names, sizeof o->http_names))
        return false;
    if (f->http_listen)
        return take_address("http-listen", f->http_listen, &o->http_listen);
    return (!f->http_names && !f->http_cert && !o->metrics_open) ||
           bad(f->http_names  ? "http-names"
               : f->http_cert ? "http-cert" : "metrics-open",
               "requires http-listen to be set");
}

static bool take_refused(const char *text, enum refused_data *out)
{
    static const char *const words[] = {"refuse", "catch-up", "lose-writes"};

    *out = REFUSED_DATA_STAYS;
    for (unsigned i = 0; text && i < ARRAY_LEN(words); i++)
        if (!strcmp(text, words[i])) {
            *out = (enum refused_data)i;
            return true;
        }
    return !text ||
           bad("refused-data", "use refuse, catch-up or lose-writes");
}

/* "3:15021,4:77" */
static bool take_skipped(const char *text, struct skipped_entry *out)
{
    for (unsigned i = 0; text && i < SKIPPED_ENTRIES_MAX; i++) {
        unsigned group;
        unsigned long index;
        int n = 0;
        if (*text < '0' || *text > '9' ||
            sscanf(text, "%7u:%18lu%n", &group, &index, &n) != 2 || !index ||
            (text[n] && text[n] != ','))
            break;
        out[i] = (struct skipped_entry){group, index};
        text = text[n] ? text + n + 1 : NULL;
    }
    return !text || bad("skip-entry", "use GROUP:INDEX, at most 16 of them, "
                                      "separated by commas");
}

/* Decimal digits, min..max; 0 and nothing at all give 0, the default. */
static bool take_number(const char *name, const char *text, uint32_t min,
                        uint32_t max, uint32_t *out)
{
    char why[80];
    uint64_t v = 0;
    bool good = !text || *text;

    for (const char *p = text; good && p && *p; p++) {
        v = v * 10 + (uint64_t)(*p - '0');
        good = *p >= '0' && *p <= '9' && v <= max;
    }
    *out = (uint32_t)v;
    if (good && (!v || v >= min))
        return true;
    snprintf(why, sizeof why, "'%.20s' is not a number in %u..%u", text, min,
             max);
    return bad(name, why);
}

/* The log alone takes some segments, and the reserve stays free. */
static bool quota_holds(const struct node_options *o)
{
    enum { SEGMENTS = 8, SEGMENT_USUAL = 64 << 20 };
    uint64_t segment = o->segment_bytes ? o->segment_bytes : SEGMENT_USUAL;
    uint64_t least = SEGMENTS * segment + o->disk_reserve_bytes;
    char why[160];

    if (!o->disk_quota_bytes || o->disk_quota_bytes >= least)
        return true;
    snprintf(why, sizeof why, "with the current segment-mib and "
             "disk-reserve-mib, it must be at least %" PRIu64, least >> 20);
    return bad("disk-quota-mib", why);
}

static bool take_numbers(const struct file *f, struct node_options *o)
{
    enum { ANY = 1000000 };
    uint32_t segment, fill, memory, cache, reserve, snapshot, quota;

    /* The largest entry has to fit a segment several times. */
    if (!take_number("segment-mib", f->segment_mib, 32 / FAILPOINT_SCALE,
                     1024, &segment) ||
        !take_number("segment-fill-mib", f->segment_fill_mib, 1, 1024, &fill) ||
        !take_number("memory-mib", f->memory_mib, MEMORY_MIB_MIN, ANY * 10,
                     &memory) ||
        !take_number("cache-mib", f->cache_mib, 1, ANY, &cache) ||
        !take_number("connections-max", f->connections_max, 1, ANY,
                     &o->conns_max) ||
        !take_number("election-ms", f->election_ms, 200, 60000,
                     &o->election_ms) ||
        !take_number("disk-reserve-mib", f->disk_reserve_mib, 1, ANY,
                     &reserve) ||
        !take_number("disk-quota-mib", f->disk_quota_mib, 1, ANY * 100,
                     &quota) ||
        !take_number("snapshot-mib", f->snapshot_mib, 1, ANY, &snapshot) ||
        !take_number("threads", f->threads, 1, LOOPS_MAX, &o->threads))
        return false;
    o->segment_bytes = segment << 20;
    o->segment_fill_bytes = fill << 20;
    o->memory_bytes = (uint64_t)memory << 20;
    o->cache_bytes = (uint64_t)cache << 20;
    o->disk_reserve_bytes = (uint64_t)(reserve ? reserve : 256) << 20;
    o->disk_quota_bytes = (uint64_t)quota << 20;
    o->snapshot_rate = (uint64_t)(snapshot ? snapshot : 128) << 20;
    return quota_holds(o);
}

static bool take_slow_log(const struct file *f, struct node_options *o)
{
    bool off = f->slow_ms && !strcasecmp(f->slow_ms, "off");
    uint32_t ms = SLOW_MS_DEFAULT;

    if (f->slow_ms && !off &&
        !take_number("slow-ms", f->slow_ms, 0, 3600000, &ms))
        return false;
    o->slow_us = off ? -1 : (int64_t)ms * 1000;
    return take_flag("slow-keys", f->slow_keys, &o->slow_keys);
}

static bool take_path(const char *name, const char *text, char *out)
{
    if (text && (!*text || strlen(text) >= CERTIFICATES_PATH_SIZE))
        return bad(name, "not a valid file name");
    snprintf(out, CERTIFICATES_PATH_SIZE, "%s", text ? text : "");
    return true;
}

static bool take_security(const struct file *f, struct node_options *o)
{
    struct certificates_options *s = &o->security;
    bool any = f->tls_cert || f->tls_key || f->tls_ca || f->tls_peer_ca ||
               f->tls_mode || f->http_cert;
    struct address peer;

    if (any && !(f->tls_cert && f->tls_key && f->tls_ca))
        return bad(!f->tls_cert ? "tls-cert"
                   : f->tls_key ? "tls-ca" : "tls-key",
                   "missing: TLS needs tls-cert, tls-key and tls-ca");
    if (!f->http_cert != !f->http_key)
        return bad(f->http_cert ? "http-key" : "http-cert",
                   "missing: http-cert and http-key must be set together");
    s->plain_too = f->tls_mode && !strcmp(f->tls_mode, "allow");
    if (f->tls_mode && !s->plain_too && strcmp(f->tls_mode, "require") != 0)
        return bad("tls-mode", "use require or allow");
    if (f->name && !address_is_host(f->name))
        return bad("name", "use a host name or an IP address, without a port");
    if (!take_address("advertise-peer", o->peer_advertise, &peer))
        return false;
    snprintf(s->name, sizeof s->name, "%s", f->name ? f->name : peer.host);
    return take_path("tls-cert", f->tls_cert, s->cert) &&
           take_path("tls-key", f->tls_key, s->key) &&
           take_path("tls-ca", f->tls_ca, s->ca) &&
           take_path("tls-peer-ca", f->tls_peer_ca, s->peer_ca) &&
           take_path("http-cert", f->http_cert, s->http_cert) &&
           take_path("http-key", f->http_key, s->http_key) &&
           take_flag("insecure", f->insecure, &s->insecure);
}

/* Whom to join, and as what. */
static bool take_joining(const struct file *f, struct node_options *o)
{
    struct address *members = NULL;
    char error[ADDRESS_ERROR_SIZE];
    unsigned n;
    bool good = true;

    if (f->join) {
        members = xcalloc(JOIN_MEMBERS_MAX, sizeof *members);
        good = strlen(f->join) < sizeof o->join &&
               address_parse_list(slice_str(f->join), 7410, members,
                                  JOIN_MEMBERS_MAX, &n, error) == STATUS_OK;
        free(members);
        if (!good)
            return bad("join", strlen(f->join) < sizeof o->join
                                   ? error : "the value is too long");
        snprintf(o->join, sizeof o->join, "%s", f->join);
    }
    if (f->zone && !zone_name_fits(slice_str(f->zone)))
        return bad("zone", "use up to 32 characters from A-Z a-z 0-9 . _ -");
    snprintf(o->zone, sizeof o->zone, "%s", f->zone ? f->zone : "");
    return take_number("weight", f->weight, 1, MAP_WEIGHT_MAX, &o->weight);
}

static bool take(const struct file *f, struct config *c)
{
    struct node_options *o = &c->node;

    if (!f->data || !*f->data || strlen(f->data) >= sizeof o->data)
        return bad("data", "a data directory is needed (--data DIR)");
    snprintf(o->data, sizeof o->data, "%s", f->data);
    if (!take_socket(f->admin_socket, o))
        return false;
    if (!take_address("listen", f->listen ? f->listen : "127.0.0.1:7410",
                      &o->client_listen) ||
        !take_address("peer-listen",
                      f->peer_listen ? f->peer_listen : "127.0.0.1:7411",
                      &o->peer_listen) ||
        !take_redis(f, o) ||
        !take_redis_cluster(f, o) ||
        !take_http(f, o) ||
        !take_advertised("advertise-client", f->advertise_client,
                         &o->client_listen, o->client_advertise) ||
        !take_advertised("advertise-peer", f->advertise_peer,
                         &o->peer_listen, o->peer_advertise) ||
        !take_security(f, o) ||
        !take_level(f->log_level, &c->log_level) ||
        !take_slow_log(f, o) ||
        !take_flag("unsafe-disk", f->unsafe_disk, &o->unsafe_disk) ||
        !take_refused(f->refused_data, &o->refused_data) ||
        !take_skipped(f->skip_entry, o->skipped))
        return false;
    return take_joining(f, o) && take_numbers(f, o);
}

const char *argp_program_version = "coatcheckd " COAT_VERSION;

int config_read(int argc, char **argv, struct config *c)
{
    static const struct argp argp = {
        options, parse, NULL,
        "The Coatcheck daemon: one node of a replicated key-value cluster.",
        NULL, NULL, NULL};
    struct reading r = {0};
    bool good;

    *c = (struct config){0};
    argp_err_exit_status = 2;
    if (argp_parse(&argp, argc, argv, 0, NULL, &r))
        return 2;
    good = (!r.config || read_file(r.config, &r.file)) && take(&r.file, c);
    forget_file();
    c->check_only = r.check;
    return good ? 0 : 2;
}
