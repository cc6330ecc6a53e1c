/* health.c - see health.h. */
#include "node/front/health.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

enum {
    SLOW_SYNCS_MIN = 3,  /* fewer slow syncs raise no alarm */
    SLOW_SYNCS_PART = 10, /* the alarm needs 1 in this many syncs to be slow */
    UNSYNCED_MS = 2000,
    BUSY_CLIENTS_NAMED = 3,
    BUSY_PERCENT_MIN = 5,
    DAY_SECONDS = 24 * 3600,
};

static PRINTF(2, 3) void set_text(char *to, const char *format, ...)
{
    va_list ap;

    va_start(ap, format);
    vsnprintf(to, HEALTH_TEXT_SIZE, format, ap);
    va_end(ap);
}

static PRINTF(2, 3) void add_text(char *to, const char *format, ...)
{
    const size_t used = strlen(to);
    va_list ap;

    va_start(ap, format);
    vsnprintf(to + used, HEALTH_TEXT_SIZE - used, format, ap);
    va_end(ap);
}

/* Writes a text like "group 3 is lost (and 2 more)" if any group is
 * affected. */
static void report_groups(char *to, struct troubled t, const char *what)
{
    if (t.n == 1)
        set_text(to, "group %" PRIu32 " %s", t.group, what);
    else if (t.n)
        set_text(to, "group %" PRIu32 " %s (and %u more)", t.group, what,
                 t.n - 1);
}

static const struct {
    const char *name, *text;
} not_leading[NOT_LEADING_REASONS] = {
    [NOT_LEADING_NONE] = {"", ""},
    [NOT_LEADING_DISK_HUNG] = {"disk_hung", "its disk hangs"},
    [NOT_LEADING_DRAINED] = {"drained", "it is drained"},
    [NOT_LEADING_LEAVING] = {"leaving", "it is being removed"},
    [NOT_LEADING_DISK_LOW] = {"disk_low", "its disk is nearly full"},
    [NOT_LEADING_SLOW_DISK] = {"slow_disk", "slow disk syncs"},
    [NOT_LEADING_SLOW_NETWORK] = {"slow_network", "slow network round trips"},
    [NOT_LEADING_PAUSES] = {"pauses", "repeated pauses"},
    [NOT_LEADING_NOT_PREFERRED] = {"not_preferred",
                                   "it is no group's preferred leader"},
};

const char *health_not_leading_name(enum not_leading reason)
{
    return not_leading[reason].name;
}

static void check_leading(const struct leading_vitals *v, struct health *h)
{
    const char *text = not_leading[v->reason].text;

    h->not_leading = v->reason;
    if (v->returns_in_ms)
        set_text(h->not_leading_detail,
                 "it had %s, and may lead again in %" PRIu64 " s", text,
                 (v->returns_in_ms + 999) / 1000);
    else if (v->own_us)
        set_text(h->not_leading_detail,
                 "it has %s (%.0f ms; other nodes: %.1f ms)", text,
                 v->own_us / 1e3, v->peers_us / 1e3);
    else
        set_text(h->not_leading_detail, "%s", text);
}

static bool is_hung(const struct vitals *v)
{
    return v->shards.leading.reason == NOT_LEADING_DISK_HUNG;
}

static void check_ready(const struct vitals *v, struct health *h)
{
    static const char *const why[CONDITIONS] = {
        [CONDITION_UNINITIALIZED] = "it does not belong to a cluster yet",
        [CONDITION_INITIALISING] = "it is being initialized",
        [CONDITION_STOPPING] = "it is stopping",
        [CONDITION_REFUSED] = "its data directory is refused",
        [CONDITION_WITHOUT_MAP] = "its cluster map is lost",
    };

    if (why[v->condition])
        set_text(h->unready, "%s", why[v->condition]);
    else if (is_hung(v))
        set_text(h->unready, "its disk hangs");
    else if (v->shards.raise_waits)
        set_text(h->unready,
                 "the cluster has feature level %u, and to raise that it waits "
                 "for %s", v->map_level, v->shards.raise_waits);
    else
        report_groups(h->unready, v->shards.unready, v->shards.unready_why);
}

/* Decides whether load balancers should avoid this node. The state of its own
 * replicas does not matter, because it forwards what it cannot answer. */
static void check_serving(const struct vitals *v, struct health *h)
{
    if (v->condition != CONDITION_SERVING || is_hung(v) ||
        v->shards.raise_waits)
        memcpy(h->not_serving, h->unready, sizeof h->not_serving);
    else if (v->cut_off)
        set_text(h->not_serving,
                 "it cannot reach a majority of any data group");
    else if (v->restoring && v->shards.history.standby.role == CLUSTER_STANDBY)
        set_text(h->not_serving, "the standby is still loading");
    else if (v->restoring)
        set_text(h->not_serving, "the cluster is waiting for a restore");
    else if (v->users_unknown)
        set_text(h->not_serving, "it has not received the cluster's users yet");
}

static void check_zones(const struct shard_vitals *s, struct health *h)
{
    char what[ZONE_NAME_MAX + 64];

    snprintf(what, sizeof what, "would stop if %s%s failed",
             s->risky_zone[0] ? "zone " : "the nodes without a zone",
             s->risky_zone);
    report_groups(h->alarms[ALARM_ZONE_RISK], s->zone_risk, what);
}

static void check_replicas(const struct shard_vitals *s, struct health *h)
{
    report_groups(h->alarms[ALARM_NO_LEADER], s->leaderless, "has no leader");
    report_groups(h->alarms[ALARM_GROUP_LARGE], s->large, "is too large");
    set_text(h->alarms[ALARM_CHANGE_STALLED], "%s", s->stall);
    report_groups(h->alarms[ALARM_LAGGING], s->lagging,
                  "has a replica that is behind");
    report_groups(h->alarms[ALARM_QUARANTINED], s->quarantined,
                  "is out of service here");
    report_groups(h->alarms[ALARM_LOST], s->lost, "has lost its data here");
    if (s->unflushed.n)
        report_groups(h->alarms[ALARM_STORE_DAMAGED], s->unflushed,
                      "cannot flush its store here");
    else
        report_groups(h->alarms[ALARM_STORE_DAMAGED], s->bad_block,
                      "has a damaged block here, or cannot read one");
    report_groups(h->alarms[ALARM_REPLICAS_DIFFER], s->disputed,
                  "has no majority that agrees");
    report_groups(h->alarms[ALARM_UNDER_REPLICATED], s->thin,
                  "has too few replicas");
}

static void check_locks(const struct shard_vitals *s, struct health *h)
{
    const struct lock_vitals *k = &s->oldest_lock;
    char more[32] = "";

    if (!s->stuck_locks)
        return;
    if (s->stuck_locks > 1)
        snprintf(more, sizeof more, " (and %u more)", s->stuck_locks - 1);
    set_text(h->alarms[ALARM_SLOTS_LOCKED],
             "group %" PRIu32 ": round %" PRIu64
             " has locked %u slot%s of keyspace "
             "%s for %" PRIu64 " s; group %" PRIu32 " coordinates it%s",
             k->group, k->round, k->slots, k->slots == 1 ? "" : "s",
             k->keyspace, k->age_ms / 1000, k->coordinator, more);
}

static void check_coordinator(const struct coordinator_vitals *v,
                              struct health *h)
{
    if (v->busy_percent >= VITALS_BUSY_PERCENT)
        set_text(h->alarms[ALARM_COORDINATOR_BUSY],
                 "keyspace %s: rounds were full %u%% of the time", v->keyspace,
                 v->busy_percent);
}

static void check_overload(const struct overload *o, struct health *h)
{
    static const char *const what[WAIT_CAUSES][2] = {
        [WAIT_FOR_TURN] = {"reads", "their turn"},
        [WAIT_FOR_LOG] = {"writes", "room in the log"},
        [WAIT_FOR_SCRIPTS] = {"scripts", "other scripts"}};
    char *to = h->alarms[ALARM_OVERLOADED];
    struct queue_waits all = {0};

    for (unsigned i = 0; i < WAIT_CAUSES; i++) {
        if (o->waits[i].longest_ms)
            add_text(to, "%s%s wait up to %.1f s for %s", to[0] ? ", " : "",
                     what[i][0], (double)o->waits[i].longest_ms / 1e3,
                     what[i][1]);
        queue_waits_add(&all, o->waits[i]);
    }
    if (all.longest_node)
        add_text(to, "; the oldest came through node %" PRIu32,
                 all.longest_node);
    for (unsigned i = 0; to[0] && o->total_us && i < BUSY_CLIENTS_NAMED; i++) {
        const struct busy_client *c = &o->clients[i];
        const uint64_t percent = (c->us * 100 + o->total_us / 2) / o->total_us;
        if (percent >= BUSY_PERCENT_MIN)
            add_text(to, "%s %s %.*s (%" PRIu64 "%%)",
                     i ? "," : "; busiest on this node:",
                     c->is_user ? "user" : "host", c->size, c->name, percent);
    }
}

static void check_agents(const struct archive_vitals *v, struct health *h)
{
    static const struct {
        enum alarm alarm;
        const char *text;
    } kinds[AGENT_CONDITIONS] = {
        [AGENT_MISPLACED] = {ALARM_ARCHIVE_MISPLACED,
                             "finds no archive, or only a stale copy"},
        [AGENT_CONTESTED] = {ALARM_ARCHIVE_CONTESTED,
                             "finds a timeline of a copy of this cluster"},
        [AGENT_BASE_FAILING] = {ALARM_ARCHIVE_BASE_FAILING,
                                "fails to take a base"},
        [AGENT_PRUNE_FAILING] = {ALARM_ARCHIVE_PRUNE_FAILING,
                                 "fails to delete what has expired"},
        [AGENT_KEEP_PENDING] = {ALARM_ARCHIVE_KEEP_PENDING,
                                "will shorten the retention"},
    };

    for (unsigned i = 0; i < AGENT_CONDITIONS; i++)
        if (v->hosts[i][0])
            set_text(h->alarms[kinds[i].alarm], "the agent on %s %s",
                     v->hosts[i], kinds[i].text);
}

static void check_history(const struct history_vitals *v, struct health *h)
{
    const struct shortened_stream *s = &v->shortened;

    if (v->archive.blocker[0])
        set_text(h->alarms[ALARM_ARCHIVE_BEHIND],
                 "the last %" PRIu64 " s cannot be restored: %s",
                 v->archive.lag_ms / 1000, v->archive.blocker);
    check_agents(&v->archive, h);
    if (v->standby.detail[0])
        set_text(h->alarms[v->standby.alarm], "%s", v->standby.detail);
    report_groups(h->alarms[ALARM_ARCHIVE_GAP],
                  (struct troubled){v->gaps, v->gap_group},
                  "has discarded changes that were not archived");
    report_groups(h->alarms[ALARM_WRITES_FENCED],
                  (struct troubled){v->fenced, v->fenced_group},
                  v->has_fence || v->startup_wait
                      ? "refuses writes until the agent reaches the archive"
                      : "refuses writes, as another cluster was promoted");
    if (s->group)
        set_text(h->alarms[ALARM_STREAM_SHORTENED],
                 "for lack of space, the stream of keyspace %s covers %" PRIu64
                 " s instead of %" PRIu64 " s in group %" PRIu32,
                 s->keyspace, s->kept_ms / 1000, s->retention_ms / 1000,
                 s->group);
}

static void check_clocks(const struct vitals *v, struct health *h)
{
    int64_t skew_ms = v->clock_skew_ms < 0 ? -v->clock_skew_ms
                                           : v->clock_skew_ms;
    char what[64];

    if (v->clock_note)
        set_text(h->alarms[ALARM_CLOCK_JUMP], "%s", v->clock_note);
    if (skew_ms > VITALS_CLOCK_MS)
        set_text(h->alarms[ALARM_CLOCK_SKEW],
                 "its clock is %" PRId64 " s %s the other nodes'",
                 skew_ms / 1000, v->clock_skew_ms > 0 ? "ahead of" : "behind");
    snprintf(what, sizeof what, "has a clock that is up to %" PRIu64 " s ahead",
             v->shards.ahead_ms / 1000);
    report_groups(h->alarms[ALARM_GROUP_CLOCK_AHEAD], v->shards.ahead, what);
}

static void check_peers(const struct vitals *v, struct health *h)
{
    const struct peer_vitals *down = NULL, *other = NULL;
    unsigned n_down = 0;

    for (unsigned i = v->n_peers; i-- > 0;) {
        const struct peer_vitals *p = &v->peers[i];
        n_down += !p->up;
        if (!p->up)
            down = p;
        else if (p->level != FEATURE_LEVEL)
            other = p;
    }
    if (v->expected_by[0])
        set_text(h->alarms[ALARM_NOT_A_MEMBER],
                 "it is uninitialized, but a running cluster knows it (via %s)",
                 v->expected_by);
    if (v->address_problem[0])
        set_text(h->alarms[ALARM_ADDRESS_UNCONFIRMED], "%s",
                 v->address_problem);
    if (v->disputed_by)
        set_text(h->alarms[ALARM_DATA_DISPUTED],
                 "node %" PRIu32 " or a copy of it disputes this node's data",
                 v->disputed_by);
    if (down && n_down == 1)
        set_text(h->alarms[ALARM_NODE_DOWN], "node %" PRIu32 " is unreachable",
                 down->node);
    else if (down)
        set_text(h->alarms[ALARM_NODE_DOWN],
                 "node %" PRIu32 " is unreachable (and %u more)", down->node,
                 n_down - 1);
    if (other)
        set_text(h->alarms[ALARM_MIXED_VERSIONS],
                 "node %" PRIu32 " supports feature level %u, but this node "
                                 "supports %d",
                 other->node, other->level, FEATURE_LEVEL);
    else if (v->map_level && v->map_level < FEATURE_LEVEL)
        set_text(h->alarms[ALARM_MIXED_VERSIONS],
                 "the cluster uses feature level %u, but this node supports %d",
                 v->map_level, FEATURE_LEVEL);
}

static void check_links(const struct vitals *v, struct health *h)
{
    unsigned first = 0, count = 0;
    char more[32] = "";

    for (unsigned i = 0; i < v->n_peers; i++)
        if (v->tunnels[i].count && !count++)
            first = i;
    if (count > 1)
        snprintf(more, sizeof more, " (and %u more)", count - 1);
    if (count)
        set_text(h->alarms[ALARM_LINK_DOWN],
                 "the link to node %" PRIu32 " is down%s; node %" PRIu32
                 " relays",
                 v->peers[first].node, more, v->tunnels[first].via);
}

static void check_resources(const struct vitals *v, struct health *h)
{
    if (v->disk_low)
        set_text(h->alarms[ALARM_DISK_LOW],
                 "%" PRIu64 " MiB are left, the reserve is %" PRIu64 " MiB",
                 v->disk_free >> 20, v->disk_reserve >> 20);
    set_text(h->alarms[ALARM_LOG_DAMAGED], "%s", v->log_damage);
    if (v->log_drops.lately)
        set_text(h->alarms[ALARM_LOG_DROPPED],
                 "%" PRIu64 " lines were dropped, %" PRIu64
                 " of them audit lines",
                 v->log_drops.lines, v->log_drops.audit_lines);
    if (v->unsynced_ms >= UNSYNCED_MS)
        set_text(h->alarms[ALARM_SYNC_SLOW],
                 "a write to the log has been waiting for %" PRIu64 " s",
                 v->unsynced_ms / 1000);
    else if (is_hung(v))
        set_text(h->alarms[ALARM_SYNC_SLOW], "its disk hangs");
    else if (v->slow_syncs >= SLOW_SYNCS_MIN &&
             v->slow_syncs >= v->syncs / SLOW_SYNCS_PART)
        set_text(h->alarms[ALARM_SYNC_SLOW],
                 "%u of the last %u syncs took longer than 100 ms",
                 v->slow_syncs, v->syncs);
    for (unsigned i = FRONTENDS_MAX; i-- > 0;)
        if (v->frontends[i].usage.full)
            set_text(h->alarms[ALARM_CONNECTIONS_FULL],
                     "the %s listener is rejecting new clients",
                     v->frontends[i].name);
}

static void check_security(const struct vitals *v, struct health *h)
{
    const struct certificates_state *s = &v->security;
    bool own = s->expiry.own <= s->expiry.authority;
    int64_t first = own ? s->expiry.own : s->expiry.authority;
    bool http = s->http_expiry && s->http_expiry < first;
    int64_t left =
        (http ? s->http_expiry : first) - (int64_t)(v->wall_ms / 1000);
    const char *whose = http ? "HTTP port" : own ? "node" : "authority";

    /* Raise both alarms, so that alert rules for the warning keep firing after
     * expiry. */
    if (s->tls && left <= 0) {
        set_text(h->alarms[ALARM_CERTIFICATE_EXPIRED],
                 "the %s's certificate has expired", whose);
        set_text(h->alarms[ALARM_CERTIFICATE_EXPIRING], "%s",
                 h->alarms[ALARM_CERTIFICATE_EXPIRED]);
    } else if (s->tls && left / DAY_SECONDS < CERTIFICATES_WARN_DAYS) {
        set_text(h->alarms[ALARM_CERTIFICATE_EXPIRING],
                 "the %s's certificate expires within %" PRId64 " days", whose,
                 left / DAY_SECONDS + 1);
    }
    set_text(h->alarms[ALARM_CERTIFICATE_FLAWED], "%s", s->flaw);
    if (s->reload_failed)
        set_text(h->alarms[ALARM_CERTIFICATE_BAD], "%s", s->why);
    if (s->exposed)
        set_text(h->alarms[ALARM_INSECURE],
                 "an address beyond loopback accepts plain connections");
    else if (s->tls && v->insecure)
        set_text(h->alarms[ALARM_INSECURE],
                 "the setting `insecure` is enabled");
}

static void check_credentials(const struct vitals *v, struct health *h)
{
    const struct expiring_credential *c = &v->credentials.first;
    const uint64_t hours = (c->expires_ms - v->wall_ms) / 3600000 + 1;
    const bool days = hours > 48;
    char more[32] = "";

    if (!v->credentials.n_expiring)
        return;
    if (v->credentials.n_expiring > 1)
        snprintf(more, sizeof more, " (and %u more)",
                 v->credentials.n_expiring - 1);
    set_text(h->alarms[ALARM_CREDENTIAL_EXPIRING],
             "%s%s of user %s expires within %" PRIu64 " %s%s%s",
             c->token[0] ? "token " : "a certificate", c->token, c->user,
             days ? (hours + 23) / 24 : hours,
             days ? "days" : hours == 1 ? "hour" : "hours",
             c->replaced ? ", and is still in use beside a newer one" : "",
             more);
}

static void check_settings(const struct vitals *v, struct health *h)
{
    set_text(h->alarms[ALARM_SETTING_IGNORED], "%s", v->ignored_settings);
    if (v->value_bytes > v->value_bytes_max)
        set_text(h->alarms[ALARM_VALUE_LIMIT_HIGH],
                 "the limit is %zu MiB, but it has memory for only %zu MiB",
                 v->value_bytes >> 20, v->value_bytes_max >> 20);
}

void health_evaluate(const struct vitals *v, struct health *out)
{
    *out = (struct health){0};
    check_ready(v, out);
    check_serving(v, out);
    check_leading(&v->shards.leading, out);
    check_zones(&v->shards, out);
    check_replicas(&v->shards, out);
    check_locks(&v->shards, out);
    check_coordinator(&v->shards.coordinator, out);
    check_overload(&v->overload, out);
    check_history(&v->shards.history, out);
    check_peers(v, out);
    check_links(v, out);
    check_clocks(v, out);
    check_resources(v, out);
    check_security(v, out);
    check_credentials(v, out);
    check_settings(v, out);
}

unsigned health_alarms(const struct health *h, struct alarm_status *out)
{
    unsigned n = 0;

    for (unsigned i = 0; i < ALARMS; i++)
        if (h->alarms[i][0])
            out[n++] = (struct alarm_status){
                .name = slice_str(alarm_kinds[i].name),
                .severity = slice_str(alarm_kinds[i].severity),
                .detail = slice_str(h->alarms[i]),
                .advice = slice_str(alarm_kinds[i].advice),
            };
    return n;
}
