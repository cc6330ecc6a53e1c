/* config.c - see config.h. */
#include "node/config.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "node/config_defaults.h"
#include "node/front/redis/sentinel/names.h"
#include "node/settings.h"
#include "node/shell/failpoint.h"
#include "node/shell/peer/join.h"
#include "node/shell/resources/memory/memory_share.h"

static bool bad(const char *what, const char *why)
{
    settings_report(what, why);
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

static bool is_wildcard(const struct address *a)
{
    return !strcmp(a->host, "0.0.0.0") || !strcmp(a->host, "::");
}

/* Replaces the host of `a`. An IPv6 address may have brackets. */
static bool take_advertised_host(const char *host, struct address *a)
{
    const bool bare = host[0] != '[' && strchr(host, ':');
    char text[2 * ADDRESS_MAX], error[ADDRESS_ERROR_SIZE];
    int n = snprintf(text, sizeof text, bare ? "[%s]:%u" : "%s:%u", host,
                     (unsigned)a->port);

    if (n >= (int)sizeof text || (bare && !address_is_host(host)) ||
        address_parse(slice_str(text), 0, a, error) != STATUS_OK ||
        is_wildcard(a))
        return bad("advertise-host", "use the host name or IP address at which "
                                     "others reach this node, without a port");
    return true;
}

static bool take_advertised(const struct settings *f, const char *name,
                            const char *text, const struct address *listen,
                            char *out)
{
    struct address a = *listen;

    if ((f->advertise_host && !take_advertised_host(f->advertise_host, &a)) ||
        (text && !take_address(name, text, &a)))
        return false;
    if (is_wildcard(&a))
        return bad(name, "the node listens on every address: set the one to "
                         "advertise, here or in advertise-host");
    if (!a.port)
        return bad(name, "the node listens on any free port: set the one to "
                         "advertise");
    address_format(&a, out);
    return true;
}

/* Leaves both addresses empty. The cluster map needs advertised ones anyway. */
static bool take_no_listeners(const struct settings *f, struct node_options *o)
{
    if (!f->admin_socket)
        return bad("listen", "off requires admin-socket to be set");
    if (f->peer_listen || f->advertise_peer || f->advertise_client ||
        f->advertise_host || f->join || f->founders)
        return bad("listen", "off is for a single node: remove peer-listen, "
                             "join, founders and the advertised addresses");
    snprintf(o->client_advertise, sizeof o->client_advertise, "off.invalid:1");
    snprintf(o->peer_advertise, sizeof o->peer_advertise, "off.invalid:2");
    return true;
}

static bool take_listeners(const struct settings *f, struct node_options *o)
{
    if (f->listen && !strcmp(f->listen, "off"))
        return take_no_listeners(f, o);
    return take_address("listen", f->listen ? f->listen : LISTEN_DEFAULT,
                        &o->client_listen) &&
           take_address("peer-listen",
                        f->peer_listen ? f->peer_listen : "127.0.0.1:7411",
                        &o->peer_listen) &&
           take_advertised(f, "advertise-client", f->advertise_client,
                           &o->client_listen, o->client_advertise) &&
           take_advertised(f, "advertise-peer", f->advertise_peer,
                           &o->peer_listen, o->peer_advertise);
}

static bool take_redis(const struct settings *f, struct node_options *o)
{
    if (!f->redis_listen)
        return !f->advertise_redis ||
               bad("advertise-redis", "requires redis-listen to be set");
    return take_address("redis-listen", f->redis_listen, &o->redis_listen) &&
           take_advertised(f, "advertise-redis", f->advertise_redis,
                           &o->redis_listen, o->redis_advertise);
}

static bool take_redis_cluster(const struct settings *f, struct node_options *o)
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
        !take_advertised(f, advertise, f->advertise_redis_cluster,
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

static bool take_format(const char *text, bool *json)
{
    *json = text && !strcasecmp(text, "json");
    return *json || !text || !strcasecmp(text, "text") ||
           bad("log-format", "use text or json");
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

static bool take_redirect(const struct settings *f, struct node_options *o)
{
    static const char name[] = "redis-cluster-redirect";

    return take_flag(name, f->redis_cluster_redirect,
                     &o->redis_cluster_redirect) &&
           (!o->redis_cluster_redirect || f->redis_cluster_listen ||
            bad(name, "requires redis-cluster-listen to be set"));
}

static bool take_redis_mode(const struct settings *f, struct node_options *o)
{
    const char *mode = f->redis_mode ? f->redis_mode : "cluster";
    const char *error = f->redis_outage_error;

    o->redis_loading = error ? !strcmp(error, "loading") : !!f->redis_listen;
    if (error && !o->redis_loading && strcmp(error, "clusterdown") != 0)
        return bad("redis-outage-error", "use clusterdown or loading");
    o->redis_standalone = !strcmp(mode, "standalone");
    o->redis_keeps_mode = !strcmp(mode, "keep");
    if (!o->redis_standalone && !o->redis_keeps_mode &&
        strcmp(mode, "cluster") != 0)
        return bad("redis-mode", "use cluster, standalone or keep");
    o->redis_ordered = f->redis_listen;
    return !f->redis_ordered ||
           take_flag("redis-ordered", f->redis_ordered, &o->redis_ordered);
}

/* "a, b" becomes "a,b". */
static bool take_master_names(const char *text, char *out, size_t size)
{
    static const char setting[] = "redis-sentinel-names";
    size_t at = 0;

    for (unsigned count = 0; text; count++) {
        const char *name = text + strspn(text, " ");
        size_t n = strcspn(name, " ,");
        const char *end = name + n + strspn(name + n, " ");
        if (!sentinel_name_is_valid(slice_of(name, n)) || (*end && *end != ','))
            return bad(setting, "use names of 1 to 128 bytes without spaces, "
                                "separated by commas");
        if (at + n >= size || count == SENTINEL_NAMES_MAX)
            return bad(setting, "use at most 256 names and 3999 bytes");
        memcpy(out + at, name, n);
        at += n;
        out[at++] = *end;
        text = *end ? end + 1 : NULL;
    }
    return true;
}

static bool take_redis_sentinel(const struct settings *f,
                                struct node_options *o)
{
    static const char listen[] = "redis-sentinel-listen";
    static const char advertise[] = "advertise-redis-sentinel";
    static const char needs[] = "requires redis-sentinel-listen to be set";
    const char *names = f->redis_sentinel_names;
    char *address = o->redis_sentinel_advertise;

    if (!take_flag("redis-sentinel-open", f->redis_sentinel_open,
                   &o->redis_sentinel_open) ||
        !take_flag("redis-sentinel-spread", f->redis_sentinel_spread,
                   &o->redis_sentinel_spread))
        return false;
    if (!f->redis_sentinel_listen)
        return (!f->advertise_redis_sentinel || bad(advertise, needs)) &&
               (!names || bad("redis-sentinel-names", needs)) &&
               (!o->redis_sentinel_spread ||
                bad("redis-sentinel-spread", needs)) &&
               (!o->redis_sentinel_open || bad("redis-sentinel-open", needs));
    if (!f->redis_listen)
        return bad(listen, "requires redis-listen to be set");
    if (!take_address(listen, f->redis_sentinel_listen,
                      &o->redis_sentinel_listen) ||
        !take_advertised(f, advertise, f->advertise_redis_sentinel,
                         &o->redis_sentinel_listen, address))
        return false;
    if (!strcmp(address, o->redis_advertise) ||
        !strcmp(address, o->redis_cluster_advertise))
        return bad(f->advertise_redis_sentinel ? advertise : listen,
                   "must differ from the addresses for other Redis clients");
    return take_master_names(names ? names : "mymaster",
                             o->redis_sentinel_names,
                             sizeof o->redis_sentinel_names);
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

static bool take_http(const struct settings *f, struct node_options *o)
{
    if (!take_flag("metrics-open", f->metrics_open, &o->metrics_open) ||
        !take_flag("http-api", f->http_api, &o->http_api) ||
        !take_flag("http-console", f->http_console, &o->http_console) ||
        !take_http_names(f->http_names, o->http_names, sizeof o->http_names))
        return false;
    if (o->http_console && !o->http_api)
        return bad("http-console", "requires http-api to be set");
    if (o->http_api && !f->http_listen)
        return bad("http-api", "requires http-listen to be set");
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

static bool take_numbers(const struct settings *f, struct node_options *o)
{
    enum { ANY = 1000000 };
    uint32_t segment, fill, memory, cache, reserve, snapshot, quota, compaction;
    uint32_t history, value;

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
        !take_number("initial-value-mib", f->initial_value_mib, 16, 128,
                     &value) ||
        !take_number("disk-reserve-mib", f->disk_reserve_mib, 1, ANY,
                     &reserve) ||
        !take_number("disk-quota-mib", f->disk_quota_mib, 1, ANY * 100,
                     &quota) ||
        !take_number("history-mib", f->history_mib, 1, ANY * 100, &history) ||
        !take_number("snapshot-mib", f->snapshot_mib, 1, ANY, &snapshot) ||
        !take_number("compaction-mib", f->compaction_mib, 1, ANY,
                     &compaction) ||
        !take_number("compaction-threads", f->compaction_threads, 1, LOOPS_MAX,
                     &o->compaction_threads) ||
        !take_number("threads", f->threads, 1, LOOPS_MAX, &o->threads))
        return false;
    if (value % 16)
        return bad("initial-value-mib", "it must be a multiple of 16");
    o->value_steps = (uint8_t)(value ? value / 16 - 1 : 0);
    o->segment_bytes = segment << 20;
    o->segment_fill_bytes = fill << 20;
    o->memory_bytes = (uint64_t)memory << 20;
    o->cache_bytes = (uint64_t)cache << 20;
    o->disk_reserve_bytes =
        (uint64_t)(reserve ? reserve : DISK_RESERVE_MIB_DEFAULT) << 20;
    o->disk_quota_bytes = (uint64_t)quota << 20;
    o->history_bytes = (uint64_t)history << 20;
    o->snapshot_rate = (uint64_t)(snapshot ? snapshot : 128) << 20;
    o->compaction_rate = (uint64_t)compaction << 20;
    return quota_holds(o);
}

static bool take_slow_log(const struct settings *f, struct node_options *o)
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

static bool take_security(const struct settings *f, struct node_options *o)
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
    s->name_given = f->name != NULL;
    snprintf(s->name, sizeof s->name, "%s", f->name ? f->name : peer.host);
    return take_path("tls-cert", f->tls_cert, s->cert) &&
           take_path("tls-key", f->tls_key, s->key) &&
           take_path("tls-ca", f->tls_ca, s->ca) &&
           take_path("tls-peer-ca", f->tls_peer_ca, s->peer_ca) &&
           take_path("http-cert", f->http_cert, s->http_cert) &&
           take_path("http-key", f->http_key, s->http_key) &&
           take_flag("insecure", f->insecure, &s->insecure);
}

static bool take_password(const struct settings *f, struct node_options *o)
{
    const char *text = f->requirepass;
    const char *fault = text ? access_password_fault(slice_str(text)) : NULL;

    if (text && f->requirepass_file)
        fault = "set either this or requirepass-file, not both";
    if (fault)
        return bad("requirepass", fault);
    snprintf(o->requirepass, sizeof o->requirepass, "%s", text ? text : "");
    o->secret_config = f->config_has_password ? f->config : NULL;
    return take_path("requirepass-file", f->requirepass_file,
                     o->requirepass_file);
}

/* A list of client addresses. */
struct address_list {
    struct address v[JOIN_MEMBERS_MAX];
    unsigned n;
};

static bool take_members(const char *name, const char *text, char *out,
                         size_t size, struct address_list *m)
{
    char error[ADDRESS_ERROR_SIZE];

    m->n = 0;
    if (!text)
        return true;
    if (strlen(text) >= size)
        return bad(name, "the value is too long");
    if (address_parse_list(slice_str(text), 7410, m->v, JOIN_MEMBERS_MAX, &m->n,
                           error) != STATUS_OK)
        return bad(name, error);
    snprintf(out, size, "%s", text);
    return true;
}

static bool take_bootstrap(const struct settings *f, struct node_options *o,
                           struct address_list *founders)
{
    if (!take_members("founders", f->founders, o->founders, sizeof o->founders,
                      founders) ||
        !take_number("initial-groups", f->initial_groups, 1, GROUP_COUNT_MAX,
                     &o->initial_groups) ||
        !take_number("initial-replicas", f->initial_replicas, 1,
                     REPLICA_COUNT_MAX, &o->initial_replicas))
        return false;
    if (!founders->n && (o->initial_groups || o->initial_replicas))
        return bad(o->initial_groups ? "initial-groups" : "initial-replicas",
                   "requires founders to be set");
    if (o->initial_replicas > founders->n)
        return bad("initial-replicas", "must not exceed the number of "
                                       "founders");
    return take_path("initial-admin-password-file",
                     f->initial_admin_password_file,
                     o->initial_admin_password_file);
}

/* Extend `join` by the founders that it lacks. */
static bool add_founders(struct node_options *o, struct address_list *join,
                         const struct address_list *founders)
{
    for (unsigned i = 0; i < founders->n; i++) {
        size_t used = strlen(o->join), room = sizeof o->join - used;
        char text[ADDRESS_MAX + 1];
        bool listed = false;

        for (unsigned k = 0; k < join->n; k++)
            listed |= address_equal(&join->v[k], &founders->v[i]);
        if (listed)
            continue;
        address_format(&founders->v[i], text);
        if (join->n == JOIN_MEMBERS_MAX ||
            snprintf(o->join + used, room, "%s%s", used ? "," : "", text) >=
                (int)room)
            return bad("founders", "together with join, the list is too long");
        join->v[join->n++] = founders->v[i];
    }
    return true;
}

/* Whom to join, and as what. */
static bool take_joining(const struct settings *f, struct node_options *o)
{
    struct address_list founders, join;

    if (!take_bootstrap(f, o, &founders) ||
        !take_members("join", f->join, o->join, sizeof o->join, &join) ||
        !add_founders(o, &join, &founders) ||
        !take_flag("auto-replace", f->auto_replace, &o->auto_replace))
        return false;
    if (o->auto_replace && !join.n)
        return bad("auto-replace", "requires founders or join to be set");
    if (f->zone && !zone_name_fits(slice_str(f->zone)))
        return bad("zone", "use up to 32 characters from A-Z a-z 0-9 . _ -");
    snprintf(o->zone, sizeof o->zone, "%s", f->zone ? f->zone : "");
    return take_number("weight", f->weight, 1, MAP_WEIGHT_MAX, &o->weight);
}

static bool take_replica_port(const struct settings *f, struct node_options *o)
{
    static const char name[] = "redis-replica-port";
    uint32_t port;

    if (!take_number(name, f->redis_replica_port, 1, UINT16_MAX - 1, &port))
        return false;
    o->redis_replica_port = (uint16_t)port;
    return !port || f->redis_listen ||
           bad(name, "requires redis-listen to be set");
}

static bool collide(const struct address *a, const struct address *b)
{
    const bool same_family = !strchr(a->host, ':') == !strchr(b->host, ':');

    return a->port && a->port == b->port &&
           (!strcasecmp(a->host, b->host) ||
            (same_family && (is_wildcard(a) || is_wildcard(b))));
}

static struct address replica_of(struct address a, unsigned port, unsigned add)
{
    a.port = (uint16_t)(port && a.host[0] ? port + add : 0);
    return a;
}

static bool check_ports(const struct node_options *o)
{
    const unsigned replica = o->redis_replica_port;
    const struct {
        const char *name;
        struct address at;
    } v[] = {
        {"listen", o->client_listen},
        {"peer-listen", o->peer_listen},
        {"http-listen", o->http_listen},
        {"redis-listen", o->redis_listen},
        {"redis-cluster-listen", o->redis_cluster_listen},
        {"redis-sentinel-listen", o->redis_sentinel_listen},
        {"redis-replica-port", replica_of(o->redis_listen, replica, 0)},
        {"redis-replica-port", replica_of(o->redis_cluster_listen, replica, 1)},
    };
    char why[80];

    for (unsigned i = 1; i < ARRAY_LEN(v); i++)
        for (unsigned k = 0; k < i; k++)
            if (collide(&v[i].at, &v[k].at)) {
                snprintf(why, sizeof why, "it needs port %u, which %s has",
                         (unsigned)v[i].at.port, v[k].name);
                return bad(v[i].name, why);
            }
    return true;
}

static bool take(const struct settings *f, struct config *c)
{
    struct node_options *o = &c->node;

    if (!f->data || !*f->data || strlen(f->data) >= sizeof o->data)
        return bad("data", "a data directory is needed (--data DIR)");
    snprintf(o->data, sizeof o->data, "%s", f->data);
    if (!take_socket(f->admin_socket, o))
        return false;
    if (!take_listeners(f, o) ||
        !take_redis(f, o) ||
        !take_redis_mode(f, o) || !take_redirect(f, o) ||
        !take_redis_cluster(f, o) || !take_replica_port(f, o) ||
        !take_redis_sentinel(f, o) ||
        !take_http(f, o) ||
        !take_security(f, o) || !take_password(f, o) ||
        !take_level(f->log_level, &c->log_level) ||
        !take_format(f->log_format, &c->log_json) ||
        !take_slow_log(f, o) ||
        !take_flag("script-threads-only", f->script_threads_only,
                   &o->script_threads_only) ||
        !take_flag("unsafe-disk", f->unsafe_disk, &o->unsafe_disk) ||
        !take_refused(f->refused_data, &o->refused_data) ||
        !take_skipped(f->skip_entry, o->skipped))
        return false;
    return take_joining(f, o) && take_numbers(f, o) && check_ports(o);
}

int config_read(int argc, char **argv, struct config *c)
{
    struct default_addresses addresses = {0};
    struct settings s;
    bool good;

    *c = (struct config){0};
    good = settings_read(argc, argv, &s) &&
           config_defaults_apply(&s, &addresses) && take(&s, c);
    c->node.redis_replica_optional = good && addresses.replica_port[0];
    settings_release();
    c->check_only = s.check;
    c->past_clock = s.past_clock;
    return good ? 0 : 2;
}
