/* checks.c - see checks.h. */
#include "client/view/doctor/checks.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/view/doctor/findings.h"
#include "client/view/history.h"
#include "client/view/status.h"
#include "proto/auth/denials.h"
#include "proto/map/map_group.h"
#include "proto/map/map_zones.h"
#include "proto/outdated.h"
#include "proto/slot.h"

#define TEXT(s) (int)(s).size, (s).size ? (const char *)(s).data : ""
#define EACH_NODE(n, f)                                                        \
    for (const struct survey_node *(n) = (f)->survey.nodes;                    \
         (n) < (f)->survey.nodes + (f)->survey.n_nodes; (n)++)
/* Each node `n` whose activity `a` is known. */
#define EACH_ACTIVITY(n, a, f)                                                 \
    EACH_NODE(n, f)                                                            \
        for (const struct activity *(a) = activity_of(f, n); (a); (a) = NULL)
#define ETC "/etc/coatcheck/"
#define RENEW "coatcheck cert renew certs/"
#define WORD "A-Za-z0-9._@-"
#define WAIVERS "durability,waivers"
#define MEASURED \
    "disk_space,sync_time,clock,tls,settings,layout,secrets," WAIVERS
#define STAYS(n) ((n)->in_map->state != NODE_LEAVING)
#define EACH_GROUP(g, map)                                                     \
    for (const struct map_group *(g) = (map)->groups;                          \
         (g) < (map)->groups + (map)->n_groups; (g)++)                         \
        if ((g)->state != GROUP_BORN && !map_group_is_emptied(g))

enum {
    LEVEL_OF_SECRETS = 11, /* its waivers name the files that all can read */
    REPLACE_AFTER_LONG_MS = 24 * 3600 * 1000,
    SYNCS_MIN = 100, SYNC_MEDIAN_MS = 10, SYNC_P99_MS = 100, CLOCK_MS = 1000,
    CROSS_GROUP_MIN = 1000, CROSS_GROUP_PERCENT = 10, BUSY_PERCENT = 80,
};
static const uint64_t MERGED_GROUP_BYTES = UINT64_C(20) << 30;

static bool is_up(const struct survey_node *n)
{
    return n->answered && !status_is_foreign(n);
}

static const struct node_activity *reply_of(const struct doctor_facts *f,
                                            const struct survey_node *n)
{
    for (unsigned i = 0; i < f->activity.n_nodes; i++)
        if (f->activity.nodes[i].node == n->in_map->id)
            return &f->activity.nodes[i];
    return NULL;
}

/* NULL if it is unknown; list_gaps() says why. */
static const struct activity *activity_of(const struct doctor_facts *f,
                                          const struct survey_node *n)
{
    const struct node_activity *a = reply_of(f, n);

    return a && !a->status && n->status.level >= SERVING_LEVEL_MIN
               ? &a->activity : NULL;
}

/* Returns `text` if a shell takes it literally within single quotes. */
static const char *quotable(const char *text)
{
    return strchr(text, '\'') ? "" : text;
}

static void list_gaps(const struct doctor_facts *f, struct findings *out)
{
    if (f->denied) {
        findings_skip(out, "alarms,availability,upgrade," MEASURED,
                      say("the user lacks the right `operate`"));
        return;
    }
    EACH_NODE(n, f) {
        const struct node_activity *a = reply_of(f, n);
        const uint32_t id = n->in_map->id;
        if (!a || !is_up(n))
            findings_skip(out, "alarms,upgrade," MEASURED,
                          say("node %u does not answer", id));
        else if (a->status)
            findings_skip(out, MEASURED, say("node %u: %s", id, a->trouble));
        else if (n->status.level < SERVING_LEVEL_MIN)
            findings_skip(out, "alarms," MEASURED,
                          say("node %u runs an older release, which reports "
                              "only part of this", id));
        else if (n->status.level < LEVEL_OF_SECRETS)
            findings_skip(out, "secrets",
                          say("node %u runs an older release, which does not "
                              "report the modes of its files", id));
    }
}

/* ---- nodes and replicas ---- */

static void check_availability(const struct doctor_facts *f,
                               struct findings *out)
{
    const struct survey *s = &f->survey;
    unsigned stopped = 0;

    EACH_GROUP(g, s->map) {
        unsigned voters = 0, index = (unsigned)(g - s->map->groups);
        for (unsigned i = 0; i < g->n_replicas; i++)
            voters += g->replicas[i].state != REPLICA_CREATING;
        stopped += 2 * survey_group(s, index).replicas_up <= voters;
    }
    if (stopped && !f->denied)
        finding(out, "critical", "availability", 0,
                say("in %u of %u groups, no majority of the replicas answers",
                    stopped, s->map->n_groups),
                say("start the stopped nodes; only if their data is lost, see "
                    "`coatcheck recover`"));
    if (s->map->restoring && s->map->role.kind == CLUSTER_PRIMARY)
        finding(out, "critical", "availability", 0,
                say("the cluster serves no clients until it is restored"),
                say("run `coatcheck restore`: see docs/how-to/restore.md"));
    if (s->map->paused) {
        finding(out, "warning", "availability", 0,
                say("the cluster is paused, so it replaces no failed replica"),
                say("resume after maintenance"));
        finding_command(out, say("coatcheck resume"));
    }
    EACH_NODE(n, f) {
        const uint32_t id = n->in_map->id;
        if (!is_up(n) && !f->denied) {
            finding(out, "warning", "availability", id,
                    say("%s does not answer: %s", n->text, n->answered
                        ? "another node has its address" : n->trouble),
                    STAYS(n)
                    ? say("run `systemctl start coatcheckd` there or, if its "
                          "data is lost, `coatcheck node replace %u`", id)
                    : say("it is being removed; `coatcheck plan` shows what "
                          "that waits for"));
        } else if (n->in_map->state == NODE_DRAINING) {
            finding(out, "warning", "availability", id,
                    say("a drained node leads no group"),
                    say("restart it, or undrain it"));
            finding_command(out, say("coatcheck node undrain %u", id));
        }
    }
}

static void check_upgrade(const struct doctor_facts *f, struct findings *out)
{
    const struct node_status *top = NULL;
    bool all = true;

    EACH_NODE(n, f)
        if (is_up(n) && (!top || n->status.level > top->level))
            top = &n->status;
    EACH_NODE(n, f) {
        bool same = top && is_up(n) && n->status.level == top->level &&
                    slice_equal(n->status.version, top->version);
        all &= same;
        if (top && is_up(n) && !same)
            finding(out, "warning", "upgrade", n->in_map->id,
                    say("release %.*s (feature level %u) runs beside %.*s (%u)",
                        TEXT(n->status.version), n->status.level,
                        TEXT(top->version), top->level),
                    say("install one release everywhere, and restart the nodes "
                        "in turn: see docs/how-to/upgrade.md"));
    }
    if (top && f->survey.map->level < SERVING_LEVEL_MIN) {
        const bool raises = top->level > SERVING_LEVEL_MIN;
        finding(out, "critical", "upgrade", 0,
                say("the cluster has feature level %u, at which this release "
                    "serves no clients", f->survey.map->level),
                say("%s", raises ? DETAIL_RAISING ": see /readyz for what it "
                                   "waits for" : DETAIL_OUTDATED));
    } else if (top && all && f->survey.map->level < top->level) {
        finding(out, "warning", "upgrade", 0,
                say("all nodes support feature level %u, but the cluster uses "
                    "%u", top->level, f->survey.map->level),
                say("read what the dry run lists, and only then finish the "
                    "upgrade%s; you cannot downgrade afterward",
                    top->level > FEATURE_LEVEL
                        ? ", with the nodes' release of `coatcheck`" : ""));
        finding_command(out, say("coatcheck upgrade --dry-run"));
        finding_command(out, say("coatcheck upgrade"));
    }
}

static void check_replicas(const struct doctor_facts *f, struct findings *out)
{
    unsigned nodes = 0, most = 0;

    EACH_NODE(n, f)
        nodes += STAYS(n);
    EACH_GROUP(g, f->survey.map) {
        most = MAX_OF(most, g->id ? g->wanted : 0);
        if (!g->id || g->wanted >= 3 || nodes < 3)
            continue;
        finding(out, "critical", "replicas", 0,
                say("a group with one or two replicas stops if a node fails"),
                say("give each group three replicas"));
        finding_command(out, say("coatcheck group replicas %u 3%s", g->id,
                                 f->survey.map->paused ? "" : " --wait"));
    }
    if (nodes >= 3 && nodes > most)
        return;
    finding(out, nodes < 3 ? "critical" : "note",
            nodes < 3 ? "replicas" : "spare_node", 0,
            nodes < 3 ? say("a cluster of one or two nodes stops if one fails")
                      : say("no node can take over a failed node's replicas"),
            say("start a node with the others' settings and an empty data "
                "directory, and add it"));
    finding_command(out, say("coatcheck node add \"${NEW_NODE:?}\"%s",
                             map_has_zones(f->survey.map)
                                 ? " --zone \"${NEW_ZONE:?}\"" : ""));
}

/* Raises each node's `most` to the bytes that it can expect if `lost` fails. A
 * replica stays in its zone if it can; otherwise the nodes without one share it
 * by weight. */
static void inherit(const struct cluster_map *map, const uint64_t *bytes,
                    const struct map_node *lost, uint64_t *most)
{
    const struct map_node *const nodes = map->nodes;
    uint64_t sums[NODE_COUNT_MAX] = {0};

    EACH_GROUP(g, map) {
        uint64_t weights[2] = {0}; /* in other zones, and in that of `lost` */
        if (!map_replica_on(g, lost->id))
            continue;
        for (const struct map_node *n = nodes; n < nodes + map->n_nodes; n++)
            if (n->state != NODE_LEAVING && !map_replica_on(g, n->id))
                weights[!strcmp(n->zone, lost->zone)] += n->weight;
        for (unsigned i = 0; i < map->n_nodes; i++) {
            const bool near = !strcmp(nodes[i].zone, lost->zone);
            if (weights[near] && (near || !weights[true]) &&
                !map_replica_on(g, nodes[i].id))
                sums[i] +=
                    bytes[g - map->groups] * nodes[i].weight / weights[near];
            most[i] = MAX_OF(most[i], sums[i]);
        }
    }
}

static void check_disks(const struct doctor_facts *f, struct findings *out)
{
    const struct cluster_map *map = f->survey.map;
    uint64_t *bytes = xcalloc(map->n_groups, sizeof *bytes), largest = 0;
    uint64_t most[NODE_COUNT_MAX] = {0};

    for (unsigned i = 0; i < map->n_groups; i++) {
        bytes[i] = survey_group(&f->survey, i).bytes;
        largest = MAX_OF(largest, bytes[i]);
    }
    EACH_NODE(lost, f)
        inherit(map, bytes, lost->in_map, most);
    EACH_ACTIVITY(n, a, f) {
        uint64_t need = MAX_OF(largest, most[n->in_map - map->nodes]);
        char has[16], needs[16];
        if (!a->disk_free_bytes || !STAYS(n))
            continue;
        need += largest; /* a copy needs twice its size */
        if (a->disk_free_bytes >= need)
            continue;
        size_format(a->disk_free_bytes, has);
        size_format(need, needs);
        finding(out, "warning", "disk_space", n->in_map->id,
                say("%s are free, but rebuilding replicas after a failure "
                    "needs about %s", has, needs),
                say("enlarge the disk, raise disk-quota-mib, or add nodes"));
    }
    free(bytes);
}

static void check_zones(const struct doctor_facts *f, struct findings *out)
{
    unsigned nodes = 0, unset = 0, zones = 0;

    EACH_NODE(n, f) {
        bool first = STAYS(n);
        for (const struct survey_node *o = f->survey.nodes; o < n; o++)
            first &= !STAYS(o) || strcmp(o->in_map->zone, n->in_map->zone) != 0;
        nodes += STAYS(n);
        unset += STAYS(n) && !n->in_map->zone[0];
        zones += first;
    }
    if (nodes < 3 || (!unset && zones >= 3))
        return;
    finding(out, "warning", "zones", 0,
            unset ? say("without zones, a group's replicas may fail together")
                  : say("with one or two zones, losing one can stop a group"),
            say("put the nodes in three racks or data centers, and name each "
                "node's"));
    if (!f->survey.map->paused)
        finding_command(out, say("coatcheck pause"));
    EACH_NODE(n, f)
        if (STAYS(n) && (!unset || !n->in_map->zone[0]))
            finding_command(out, say("coatcheck node add '%s' --zone "
                                     "\"${ZONE_%u:?}\"", quotable(n->text),
                                     n->in_map->id));
    if (!f->survey.map->paused)
        finding_command(out, say("coatcheck resume"));
}

/* ---- each node ---- */

static void check_syncs(const struct doctor_facts *f, struct findings *out)
{
    EACH_ACTIVITY(n, a, f) {
        const double median = latency_buckets_quantile(&a->syncs, 0.5) / 1000,
                     p99 = latency_buckets_quantile(&a->syncs, 0.99) / 1000;
        if (latency_buckets_count(&a->syncs) >= SYNCS_MIN &&
            (median > SYNC_MEDIAN_MS || p99 > SYNC_P99_MS))
            finding(out, "warning", "sync_time", n->in_map->id,
                    say("writes wait for syncs, which have taken %.0f ms "
                        "(median) and %.0f ms (p99) since the node started",
                        median, p99),
                    say("give the node a faster disk, or one of its own"));
    }
}

static void check_clocks(const struct doctor_facts *f, struct findings *out)
{
    EACH_ACTIVITY(n, a, f) {
        const bool ahead = a->wall_ms > f->now_ms + CLOCK_MS;
        const uint64_t off =
            ahead ? a->wall_ms - f->now_ms
                  : f->asked_ms - MIN_OF(f->asked_ms, a->wall_ms);
        if (a->wall_ms && off > CLOCK_MS)
            finding(out, "warning", "clock", n->in_map->id,
                    say("the clock, on which TTLs depend, is %" PRIu64 " s %s "
                        "this machine's", off / 1000,
                        ahead ? "ahead of" : "behind"),
                    say("run `timedatectl set-ntp true` on both machines"));
    }
}

static struct slice setting_of(const struct survey_node *n, struct slice name)
{
    for (unsigned i = 0; is_up(n) && i < n->status.n_settings; i++)
        if (slice_equal(n->status.settings[i].name, name))
            return n->status.settings[i].value;
    return slice_str("");
}

/* Advises the value that most nodes have; in a tie, the first node's. */
static void check_setting(const struct doctor_facts *f,
                          const struct survey_node *n,
                          const struct shared_setting *own,
                          struct findings *out)
{
    struct slice usual = own->value;
    unsigned most = 0;
    char name[64];

    EACH_NODE(a, f) {
        const struct slice value = setting_of(a, own->name);
        unsigned count = 0;
        EACH_NODE(b, f)
            count += value.size && slice_equal(setting_of(b, own->name), value);
        usual = count > most ? value : usual;
        most = MAX_OF(most, count);
        if (2 * most >= f->survey.n_nodes)
            break;
    }
    if (slice_equal(own->value, usual))
        return;
    snprintf(name, sizeof name, "%.*s", TEXT(own->name));
    finding(out, "warning", "settings", n->in_map->id,
            say("%s is %.*s, but %.*s on other nodes", name, TEXT(own->value),
                TEXT(usual)),
            say("give all nodes the same value%s", strstr(name, "redis-")
                ? "; first check that this node's Redis clients work with it"
                : ""));
    if (strcmp(name, "skip-entry") != 0) /* a majority proves nothing there */
        finding_setting(out, n->in_map->id, name, say("%.*s", TEXT(usual)));
}

/* ---- access ---- */

static unsigned nodes_with_tls(const struct doctor_facts *f)
{
    unsigned count = 0;

    EACH_ACTIVITY(n, a, f)
        count += a->certificate_expires_ms != 0;
    return count;
}

static bool has_users(const struct doctor_facts *f)
{
    return f->users && rights_has_users(f->users);
}

/* Appends the host of `address` to `list` as a shell word, unless it is
 * there. */
static void add_host(const char *address, char *list)
{
    char error[ADDRESS_ERROR_SIZE], word[ADDRESS_MAX + 4];
    struct address a;

    if (address_parse(slice_str(address), 0, &a, error))
        return;
    snprintf(word, sizeof word, " '%s'", quotable(a.host));
    if (!strstr(list, word))
        memcpy(list + strlen(list), word, strlen(word) + 1);
}

static void allow_tls(const struct doctor_facts *f, const struct survey_node *n,
                      struct findings *out)
{
    const struct map_node *m = n->in_map;
    const char *const served[] = {m->client_address, m->redis_address,
                                  m->redis_cluster_address};
    char error[ADDRESS_ERROR_SIZE], hosts[4 * (ADDRESS_MAX + 4)];
    struct address peer;
    const char *name = m->name;

    if (!*name && !address_parse(slice_str(m->peer_address), 0, &peer, error))
        name = peer.host;
    name = quotable(name);
    snprintf(hosts, sizeof hosts, " '%s'", name);
    for (unsigned i = 0; i < ARRAY_LEN(served); i++)
        add_host(served[i], hosts);
    finding(out, "warning", "tls", m->id,
            say("without TLS, data and passwords travel in the clear"),
            say("create certificates, and install them so that the user "
                "coatcheck can read them; plain clients keep working: see "
                "docs/how-to/tls.md"));
    if (!nodes_with_tls(f)) {
        finding_command(out, say("coatcheck cert ca"));
        finding_command(out, say("coatcheck cert user admin"));
    }
    finding_command(out, say("coatcheck cert node%s", hosts));
    finding_node_command(out, m->id, say(
        "install -g coatcheck -m 640 certs/ca.crt 'certs/node-%s.crt' "
        "'certs/node-%s.key' " ETC, name, name));
    finding_setting(out, m->id, "tls-ca", say(ETC "ca.crt"));
    finding_setting(out, m->id, "tls-cert", say(ETC "node-%s.crt", name));
    finding_setting(out, m->id, "tls-key", say(ETC "node-%s.key", name));
    finding_setting(out, m->id, "tls-mode", say("allow"));
}

/* The fix has settings only once they lock out no node or client. */
static void require_tls(const struct doctor_facts *f,
                        const struct survey_node *n, const char *check,
                        json_t *reason, struct findings *out)
{
    const char *obstacle =
        nodes_with_tls(f) < f->survey.n_nodes
            ? "every node must run with a certificate (the check `tls`)"
        : f->users_error[0] ? "doctor must be able to read the users"
        : !has_users(f)     ? "the cluster needs users (the check `logins`)"
                            : NULL;

    finding(out, "warning", check, n->in_map->id, reason,
            obstacle ? say("before you can safely require TLS, %s", obstacle)
                     : say("first make every client use TLS with ca.crt, also "
                           "probes, agents and this command; then require it"));
    if (obstacle)
        return;
    finding_setting(out, n->in_map->id, "tls-mode", say("require"));
    finding_setting(out, n->in_map->id, "insecure", say("false"));
}

static bool may_flush(const struct cluster_map *map, const struct holder *h)
{
    const struct slice all = slice_str("");

    for (unsigned i = 0; i <= map->n_keyspaces; i++) {
        const bool every = i == map->n_keyspaces;
        const uint64_t id = every ? RIGHTS_NO_KEYSPACE : map->keyspaces[i].id;
        if (rights_cover(h, RIGHT_READ, id, all) &&
            rights_cover(h, RIGHT_WRITE, id, all) &&
            (!h->denied || !denials_command(
                 h, slice_str(every ? "flushall" : "flushdb"), all)))
            return true;
    }
    return false;
}

/* Only a certificate lets a Redis client in both before and after this. */
static void add_admin(const struct doctor_facts *f, const char *where,
                      struct findings *out)
{
    finding(out, "warning", "logins", 0,
            f->users && rights_is_guarded(f->users)
            ? say("all clients share the user default, which may do anything")
            : say("without logins, any client may read, write and flush, "
                  "except at nodes with requirepass"),
            say("%sfirst give every client, including this command, admin's "
                "login until it has its own: %s; then add that user: see "
                "docs/how-to/users.md", where,
                nodes_with_tls(f) == f->survey.n_nodes
                    ? "TLS with ca.crt and the certificate user-admin.crt, or "
                      "the password for HTTP"
                    : "without TLS, Redis clients can log in only afterward, "
                      "and fail until they do"));
    finding_command(out, say("coatcheck user add admin --role admin "
                             "--new-password-file \"${PASSWORD_FILE:?}\""));
}

static void check_users(const struct doctor_facts *f, struct findings *out)
{
    const struct access *a = has_users(f) ? rights_access(f->users) : NULL;
    const char *where = f->survey.map->role.kind == CLUSTER_STANDBY
                            ? "in the primary cluster, " : "";
    unsigned applications = 0;

    if (!a) {
        add_admin(f, where, out);
        return;
    }
    for (unsigned i = 0; i < a->n_users; i++) {
        const struct holder *h = rights_holder(f->users, a->users[i].name);
        if (a->users[i].disabled || h->rights & RIGHT_ADMIN)
            continue;
        applications++;
        if (!may_flush(f->survey.map, h))
            continue;
        finding(out, "warning", "flush", 0,
                say("users other than admins may empty a whole keyspace"),
                say("%sdeny them FLUSHALL and FLUSHDB, once their applications "
                    "need neither", where));
        finding_command(out, say(
            "coatcheck role %s no-flush --commands '-flushall -flushdb'",
            access_role_find(a, slice_str("no-flush")) ? "grant" : "add"));
        finding_command(out, say("coatcheck user grant %.*s no-flush",
                                 TEXT(a->users[i].name)));
    }
    if (applications)
        return;
    finding(out, "warning", "logins", 0,
            say("all users are admins, so applications may do anything"),
            say("%sadd a user for each application; then give it that user's "
                "token, and take admin's login away from it", where));
    finding_command(out, say("coatcheck user add \"${APP:?}\" --role writer "
                             "--no-password"));
    finding_command(out, say("coatcheck token create \"${APP:?}\" production"));
}

/* Each fix leaves the clients' old way in open until they have a new one. */
static void check_access(const struct doctor_facts *f, struct findings *out)
{
    EACH_ACTIVITY(n, a, f)
        if (!a->certificate_expires_ms)
            allow_tls(f, n, out);
    if (f->users_error[0])
        findings_skip(out, "logins,flush", say("%s", f->users_error));
    else
        check_users(f, out);
    EACH_ACTIVITY(n, a, f)
        if (a->accepts_plain)
            require_tls(f, n, "tls", say("tls-mode is allow, so plain "
                                         "connections still work"), out);
}

static void check_secrets(const struct doctor_facts *f, struct findings *out)
{
    static const char *const settings[] = {
        "config", "requirepass-file", "initial-admin-password-file", "tls-key",
        "http-key"};
    static const char advice[] =
        "make sure that its reader owns it or is in its group, and run `chmod "
        "o-r` on it; then replace the secret if others may have seen it";
    char names[1024];

    EACH_ACTIVITY(n, a, f) {
        snprintf(names, sizeof names, "%.*s", TEXT(a->waivers));
        for (unsigned i = 0; i < ARRAY_LEN(settings); i++)
            if (findings_list_has(names, settings[i]))
                finding(out, "warning", "secrets", n->in_map->id,
                        say("every user of the machine can read the secret in "
                            "the file of --%s", settings[i]),
                        say("%s", advice));
    }
    if (f->public_login)
        finding(out, "warning", "secrets", 0,
                say("every user of this machine can read this command's "
                    "password file"), say("%s", advice));
}

/* ---- settings that waive safety ---- */

/* Those that can lose acknowledged writes fail; the others have their uses. */
static const struct waiver {
    const char *setting, *effect, *advice;
    const char *safe; /* the value that the fix sets; NULL for a note */
} waivers[] = {
    {"unsafe-disk", "lets the node start on a file system that loses data",
     "remove it", "false"},
    {"refused-data", "lets the node start from an outdated copy of its data",
     "remove it: it is meant for one start", "refuse"},
    {"skip-entry", "may drop log entries",
     "remove it, but only once no node can replay those entries"},
    {"disk-reserve-mib", "is below its default, so the disk may fill up",
     "remove it, unless the disk is tiny"},
    {"auto-replace", "takes an empty data directory for a lost one",
     "make sure that the node cannot start before its disk is mounted"},
    {"redis-ordered", "is off, so pipelines may take effect out of order",
     "remove it, unless no application relies on that order"},
    {"redis-sentinel-open", "shows the nodes' addresses without a login",
     "first give Sentinel clients a login, then remove it"},
    {"metrics-open", "shows the metrics to all hosts without a login",
     "limit the HTTP port to trusted networks"},
    {"slow-keys", "shows keys and values to users with the right `operate`",
     "remove it after debugging"},
};

static void check_node_waivers(uint32_t node, const struct activity *a,
                               struct findings *out)
{
    char names[1024];

    snprintf(names, sizeof names, "%.*s", TEXT(a->waivers));
    if (a->unsafe_filesystem.size)
        finding(out, "critical", "durability", node,
                say("the data is on %.*s, where a power cut or crash can lose "
                    "acknowledged writes", TEXT(a->unsafe_filesystem)),
                say("one node at a time: stop it, move its data directory to a "
                    "local disk, and start it there without unsafe-disk"));
    /* On such a file system, the node would not start without the first. */
    for (const struct waiver *w = waivers + (a->unsafe_filesystem.size != 0);
         w < waivers + ARRAY_LEN(waivers); w++) {
        if (!findings_list_has(names, w->setting))
            continue;
        finding(out, w->safe ? "warning" : "note",
                w->safe ? "durability" : "waivers", node,
                say("%s %s", w->setting, w->effect), say("%s", w->advice));
        if (w->safe)
            finding_setting(out, node, w->setting, say("%s", w->safe));
    }
}

static void check_waivers(const struct doctor_facts *f, struct findings *out)
{
    const struct cluster_map *map = f->survey.map;

    EACH_ACTIVITY(n, a, f)
        check_node_waivers(n->in_map->id, a, out);
    if (map->read_leases)
        finding(out, "note", "waivers", 0,
                say("read-leases allows stale reads if a node's clock stops"),
                say("if machines may be paused or migrated, run `coatcheck "
                    "read-leases off`"));
    if (map->replace_after_ms > REPLACE_AFTER_LONG_MS)
        finding(out, "note", "waivers", 0,
                say("replace-after leaves a failed node's groups short of a "
                    "replica for over a day"),
                say("shorten it with `coatcheck replace-after 10m`"));
    if (map->has_standby && map->startup_wait_ms == STARTUP_WAIT_OFF)
        finding(out, "note", "waivers", 0,
                say("startup-wait is off, so after an outage this cluster may "
                    "write beside a promoted standby"),
                say("repeat `coatcheck archive start` with `--startup-wait "
                    "auto`"));
    for (const struct map_keyspace *k = map->keyspaces;
         k < map->keyspaces + map->n_keyspaces; k++)
        if (!k->atomic && k->state == KEYSPACE_ACTIVE &&
            !keyspace_is_together(k->id))
            finding(out, "note", "waivers", 0,
                    say("multi-key is per-key in keyspace %s, so MSET and DEL "
                        "are not atomic across groups", k->name),
                    say("if applications need that, run `coatcheck keyspace "
                        "alter %s --multi-key atomic`", k->name));
}

/* ---- alarms ---- */

/* When an alarm is treated, relative to the other checks. */
enum stage {
    FAULT,   /* it breaks other fixes, or makes a restart dangerous */
    OUTAGE,  /* a fault may cause it */
    REBUILD, /* it ends when the groups have their replicas */
    REST,
};

static enum stage stage_of(const char *name, bool critical)
{
    if (findings_list_has("no_leader,node_down,slots_locked", name))
        return OUTAGE;
    if (findings_list_has("under_replicated,lagging,change_stalled", name))
        return REBUILD;
    return critical || findings_list_has(
        "link_down,log_damaged,address_unconfirmed,certificate_bad,"
        "certificate_flawed", name) ? FAULT : REST;
}

/* A node knows only the symptom, so its advice may miss the obstacle. */
static json_t *advice_for(const struct cluster_map *map, const char *name,
                          const struct alarm_status *a)
{
    if (map->paused && findings_list_has(
            "under_replicated,change_stalled,zone_risk,group_large", name))
        return say("first run `coatcheck resume`: a paused cluster does not "
                   "repair this");
    if (!strcmp(name, "under_replicated"))
        return say("wait while `coatcheck plan` shows progress; otherwise, add "
                   "the nodes or disk space that it lacks");
    if (!strcmp(name, "mixed_versions"))
        return say("apply the fix of the check `upgrade`");
    return say("%.*s", TEXT(a->advice));
}

/* check_zones() judges the map's zones, so here the setting must yield. */
static bool keeps_zone(const struct survey_node *n, const char *detail,
                       struct findings *out)
{
    if (strstr(detail, "zone is ignored") != detail || !n->in_map->zone[0])
        return false;
    finding(out, "warning", "setting_ignored", n->in_map->id,
            say("zone is ignored, because it differs from the cluster map"),
            say("correct the setting or, if the node has moved, the map with "
                "`coatcheck node add --zone`"));
    finding_setting(out, n->in_map->id, "zone", say("%s", n->in_map->zone));
    return true;
}

/* An alarm's detail names what its command needs. An upgrade and the first user
 * need preparation, and so are left to their own checks. */
static void add_command(const struct survey_node *n, const char *detail,
                        struct findings *out)
{
    const char *run = strchr(detail, '`');
    char word[400], end;

    if (run && strstr(detail, " is ignored: ") &&
        sscanf(run, "`coatcheck %399[] '[:" WORD "]%c", word, &end) == 2 &&
        end == '`' && strcmp(word, "upgrade") != 0 && !strstr(word, "user add"))
        finding_command(out, say("coatcheck %s", word));
    else if (sscanf(detail, "token %*s of user %64[" WORD "]", word) == 1 &&
             !strstr(detail, "beside a newer"))
        finding_command(out, say("coatcheck token create %s \"${LABEL:?}\" "
                                 "--ttl 90d", word));
    else if (sscanf(detail, "a certificate of user %64[" WORD "]", word) == 1)
        finding_command(out, say(RENEW "user-%s.crt", word));
    else if (strstr(detail, "the authority's certificate"))
        finding_command(out, say(RENEW "ca.crt"));
    else if (strstr(detail, "the node's certificate"))
        finding_command(out, say(RENEW "'node-%s.crt'",
                                 quotable(n->in_map->name)));
}

static void check_alarms(const struct doctor_facts *f, enum stage stage,
                         struct findings *out)
{
    char name[64], detail[1024], *retired;

    EACH_NODE(n, f)
        for (unsigned i = 0; i < n->status.health.n_alarms; i++) {
            const struct alarm_status *a = &n->status.health.alarms[i];
            const bool critical =
                slice_equal(a->severity, slice_str("critical"));
            snprintf(name, sizeof name, "%.*s", TEXT(a->name));
            snprintf(detail, sizeof detail, "%.*s", TEXT(a->detail));
            /* This advice of 0.5.0 would revive a retired requirepass. */
            if ((retired = strstr(detail, ", or run `coatcheck user remove")))
                *retired = 0;
            if (stage_of(name, critical) != stage || keeps_zone(n, detail, out))
                continue;
            if (!strcmp(name, "insecure")) {
                require_tls(f, n, name, say("%s", detail), out);
                continue;
            }
            finding(out, critical ? "critical" : "warning", name, n->in_map->id,
                    say("%s", detail), advice_for(f->survey.map, name, a));
            add_command(n, detail, out);
        }
}

/* ---- data ---- */

static void check_backup(const struct doctor_facts *f, uint64_t limit_ms,
                         struct findings *out)
{
    const struct cluster_map *map = f->survey.map;
    const struct archive_health *archive = history_archive(&f->survey);
    const bool archives = map->archive_interval_ms;
    const uint64_t newest =
        MAX_OF(map->last_backup_ms, archive ? archive->newest_ms : 0);
    const char *unknown =
        map->role.kind != CLUSTER_PRIMARY ? "the cluster is not a primary"
        : archives && !archive            ? "the archive's state is unknown"
                                          : NULL;
    char age[32];

    if (newest && newest + limit_ms >= f->now_ms)
        return;
    if (unknown) {
        findings_skip(out, "backup", say("%s", unknown));
        return;
    }
    time_format(f->now_ms - newest, age);
    finding(out, "warning", "backup", 0,
            newest ? say("the newest backup or restore point is %s old", age)
                   : say("there is no backup or restore point"),
            say("%s: see docs/how-to/backup.md", archives
                ? "keep the archive's agent running"
                : "back up to storage outside the cluster, and schedule that"));
    finding_command(out, archives
                    ? say("coatcheck archive run \"${ARCHIVE:?}\"")
                    : say("coatcheck backup \"${BACKUPS:?}\" --keep 7"));
}

static void check_layout(const struct doctor_facts *f, struct findings *out)
{
    const struct cluster_map *map = f->survey.map;
    uint64_t requests = 0, crossing = 0, bytes = 0;
    bool busy = false;

    for (unsigned i = 0; i < f->activity.n_nodes; i++) {
        const struct activity *a = &f->activity.nodes[i].activity;
        requests += a->requests;
        crossing += a->transactions;
        busy |= a->leaders && a->cpu_us * 100 > a->uptime_us * BUSY_PERCENT;
    }
    for (unsigned i = 1; i < map->n_groups; i++)
        bytes += survey_group(&f->survey, i).bytes;
    if (crossing >= CROSS_GROUP_MIN &&
        crossing * 100 > requests * CROSS_GROUP_PERCENT) {
        const bool fits = bytes <= MERGED_GROUP_BYTES;
        if (map_groups_staying(map) <= 1) /* more groups would undo a merge */
            return;
        finding(out, fits ? "warning" : "note", "layout", 0,
                say("%" PRIu64 " of %" PRIu64 " requests were transactions "
                    "across groups, which cost five commits instead of one",
                    crossing, requests),
                say("give related keys one hash tag%s",
                    fits ? ", or merge the groups" : ""));
        if (fits)
            finding_command(out, say("coatcheck group merge --wait"));
    } else if (!map->group_bytes && f->plan_error[0]) {
        findings_skip(out, "layout", say("%s", f->plan_error));
    } else if (!map->group_bytes && f->plan.advice[0]) {
        finding(out, busy ? "warning" : "note", "layout", 0,
                say("automatic groups are off%s: %.*s",
                    busy ? ", and a leader is busy" : "",
                    (int)strcspn(f->plan.advice, ":"), f->plan.advice),
                say("let the cluster add groups when they help"));
        finding_command(out, say("coatcheck auto-groups on-demand"));
    }
}

/* The order of the checks is that of their fixes. */
json_t *doctor_examine(const struct doctor_facts *f,
                       const struct doctor_policy *policy)
{
    struct findings out = {.list = json_array(), .skipped = json_array()};
    json_t *report;

    list_gaps(f, &out);
    /* Every change needs a running cluster, and new replicas need space. */
    check_availability(f, &out);
    check_alarms(f, FAULT, &out);
    check_alarms(f, OUTAGE, &out);
    check_disks(f, &out);
    check_replicas(f, &out);
    check_alarms(f, REBUILD, &out);
    /* From here on, a node can restart without an outage. */
    check_waivers(f, &out);
    /* Certificates need the time, and most other fixes a feature level. */
    check_clocks(f, &out);
    check_upgrade(f, &out);
    check_backup(f, policy->backup_age_ms, &out);
    check_zones(f, &out);
    EACH_NODE(n, f)
        for (unsigned i = 0; is_up(n) && i < n->status.n_settings; i++)
            check_setting(f, n, &n->status.settings[i], &out);
    check_secrets(f, &out);
    check_access(f, &out);
    /* The fixes above end many of these alarms. */
    check_alarms(f, REST, &out);
    check_syncs(f, &out);
    check_layout(f, &out);
    report = findings_finish(&out, policy->ignored);
    if (f->denied) /* the cluster may even be down */
        json_object_set_new(report, "ok", json_false());
    return report;
}
