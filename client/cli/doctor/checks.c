/* checks.c - see checks.h. */
#include "client/cli/doctor/checks.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/doctor/findings.h"
#include "client/cli/report.h"
#include "client/view/history.h"
#include "client/view/status.h"
#include "proto/auth/denials.h"
#include "proto/map/map_group.h"
#include "proto/map/map_zones.h"

#define TEXT(s) (int)(s).size, (s).size ? (const char *)(s).data : ""
#define EACH_NODE(n, f)                                                        \
    for (const struct survey_node *(n) = (f)->survey.nodes;                    \
         (n) < (f)->survey.nodes + (f)->survey.n_nodes; (n)++)
#define ETC "/etc/coatcheck/"
#define RENEW "coatcheck cert renew certs/"
#define WORD "A-Za-z0-9._@-"
#define MEASURED "disk_space,sync_time,clock,tls,settings,layout"
#define STAYS(n) ((n)->in_map->state != NODE_LEAVING)
#define EACH_GROUP(g, map)                                                     \
    for (const struct map_group *(g) = (map)->groups;                          \
         (g) < (map)->groups + (map)->n_groups; (g)++)                         \
        if ((g)->state != GROUP_BORN && !map_group_is_emptied(g))

enum {
    LEVEL_OF_ACTIVITY = 8, /* it has the free space and the certificate */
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

    return a && !a->status && n->status.level >= LEVEL_OF_ACTIVITY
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
        if (!a)
            findings_skip(out, "alarms,upgrade," MEASURED,
                          say("node %u does not answer", id));
        else if (a->status)
            findings_skip(out, MEASURED, say("node %u: %s", id, a->trouble));
        else if (!a->activity.wall_ms)
            findings_skip(out, "alarms," MEASURED,
                          say("node %u runs an older release, which reports "
                              "only part of this", id));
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
                    say("run `systemctl start coatcheckd` there or, if its "
                        "data is lost, `coatcheck node replace %u`", id));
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
    if (top && all && f->survey.map->level < top->level) {
        finding(out, "warning", "upgrade", 0,
                say("all nodes support feature level %u, but the cluster uses "
                    "%u", top->level, f->survey.map->level),
                say("finish the upgrade; you cannot downgrade afterward"));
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
            say("start a node with an empty data directory, and add it"));
    finding_command(out, say("coatcheck node add \"${NEW_NODE:?}\"%s",
                             map_has_zones(f->survey.map)
                                 ? " --zone \"${NEW_ZONE:?}\"" : ""));
}

/* Returns the bytes that `heir` can expect if `lost` fails. A replica stays in
 * its zone if it can; otherwise the nodes without one share it by weight. */
static uint64_t inheritance(const struct cluster_map *map,
                            const uint64_t *bytes, const struct map_node *lost,
                            const struct map_node *heir)
{
    const bool near = !strcmp(heir->zone, lost->zone);
    uint64_t sum = 0;

    EACH_GROUP(g, map) {
        uint64_t weights[2] = {0}; /* in other zones, and in that of `lost` */
        if (!map_replica_on(g, lost->id) || map_replica_on(g, heir->id))
            continue;
        for (const struct map_node *n = map->nodes;
             n < map->nodes + map->n_nodes; n++)
            if (n->state != NODE_LEAVING && !map_replica_on(g, n->id))
                weights[!strcmp(n->zone, lost->zone)] += n->weight;
        if (weights[near] && (near || !weights[true]))
            sum += bytes[g - map->groups] * heir->weight / weights[near];
    }
    return sum;
}

static void check_disks(const struct doctor_facts *f, struct findings *out)
{
    const struct cluster_map *map = f->survey.map;
    uint64_t *bytes = xcalloc(map->n_groups, sizeof *bytes), largest = 0;

    for (unsigned i = 0; i < map->n_groups; i++) {
        bytes[i] = survey_group(&f->survey, i).bytes;
        largest = MAX_OF(largest, bytes[i]);
    }
    EACH_NODE(n, f) {
        const struct activity *a = activity_of(f, n);
        uint64_t need = largest;
        char has[16], needs[16];
        if (!a || !a->disk_free_bytes || !STAYS(n))
            continue;
        EACH_NODE(lost, f)
            need = MAX_OF(need,
                          inheritance(map, bytes, lost->in_map, n->in_map));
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
            say("use three racks or data centers, and name each node's"));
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

/* An alarm's detail names what its command needs. */
static void check_alarm(const struct survey_node *n,
                        const struct alarm_status *a, struct findings *out)
{
    const bool critical = slice_equal(a->severity, slice_str("critical"));
    char name[64], detail[1024], word[400], end;
    const char *run;

    snprintf(name, sizeof name, "%.*s", TEXT(a->name));
    snprintf(detail, sizeof detail, "%.*s", TEXT(a->detail));
    finding(out, critical ? "critical" : "warning", name, n->in_map->id,
            say("%s", detail), say("%.*s", TEXT(a->advice)));
    if (!strcmp(name, "setting_ignored") && (run = strchr(detail, '`')) &&
        sscanf(run, "`coatcheck %399[] '[:" WORD "]%c", word, &end) == 2 &&
        end == '`')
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

static void check_timing(const struct doctor_facts *f, uint32_t node,
                         const struct activity *a, struct findings *out)
{
    const double median = latency_buckets_quantile(&a->syncs, 0.5) / 1000,
                 p99 = latency_buckets_quantile(&a->syncs, 0.99) / 1000;
    const bool ahead = a->wall_ms > f->now_ms + CLOCK_MS;
    const uint64_t off = ahead ? a->wall_ms - f->now_ms
                               : f->asked_ms - MIN_OF(f->asked_ms, a->wall_ms);

    if (latency_buckets_count(&a->syncs) >= SYNCS_MIN &&
        (median > SYNC_MEDIAN_MS || p99 > SYNC_P99_MS))
        finding(out, "warning", "sync_time", node,
                say("writes wait for syncs, which have taken %.0f ms (median) "
                    "and %.0f ms (p99) since the node started", median, p99),
                say("give the node a faster disk, or one of its own"));
    if (a->wall_ms && off > CLOCK_MS)
        finding(out, "warning", "clock", node,
                say("the clock, on which TTLs depend, is %" PRIu64 " s %s this "
                    "machine's", off / 1000, ahead ? "ahead of" : "behind"),
                say("run `timedatectl set-ntp true` on both machines"));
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
    }
    if (slice_equal(own->value, usual))
        return;
    snprintf(name, sizeof name, "%.*s", TEXT(own->name));
    finding(out, "warning", "settings", n->in_map->id,
            say("%s is %.*s, but %.*s on other nodes", name, TEXT(own->value),
                TEXT(usual)), say("give all nodes the same value"));
    if (strcmp(name, "skip-entry") != 0) /* a majority proves nothing there */
        finding_setting(out, n->in_map->id, name, say("%.*s", TEXT(usual)));
}

/* ---- access ---- */

static void check_tls(const struct doctor_facts *f, const struct survey_node *n,
                      const struct activity *a, struct findings *out)
{
    const struct map_node *m = n->in_map;
    char error[ADDRESS_ERROR_SIZE];
    bool has_authority = false;
    struct address peer;
    const char *name = m->name;

    if (a->accepts_plain) {
        finding(out, "warning", "tls", m->id,
                say("tls-mode is allow, so plain connections still work"),
                say("first give all nodes TLS, and all clients ca.crt and a "
                    "login; also remove `insecure`"));
        finding_setting(out, m->id, "tls-mode", say("require"));
    }
    if (a->certificate_expires_ms)
        return;
    if (!*name && !address_parse(slice_str(m->peer_address), 0, &peer, error))
        name = peer.host;
    for (unsigned i = 0; i < f->activity.n_nodes; i++)
        has_authority |= f->activity.nodes[i].activity.certificate_expires_ms;
    finding(out, "warning", "tls", m->id,
            say("without TLS, data and passwords travel in the clear"),
            say("create certificates, and copy ca.crt and each node's files to "
                "its /etc/coatcheck: see docs/how-to/tls.md"));
    if (!has_authority) {
        finding_command(out, say("coatcheck cert ca"));
        finding_command(out, say("coatcheck cert user admin"));
    }
    finding_command(out, !strcmp(name, n->address.host)
                    ? say("coatcheck cert node '%s'", quotable(name))
                    : say("coatcheck cert node '%s' '%s'", quotable(name),
                          quotable(n->address.host)));
    finding_setting(out, m->id, "tls-ca", say(ETC "ca.crt"));
    finding_setting(out, m->id, "tls-cert", say(ETC "node-%s.crt", name));
    finding_setting(out, m->id, "tls-key", say(ETC "node-%s.key", name));
    finding_setting(out, m->id, "tls-mode", say("allow"));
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

static void check_users(const struct doctor_facts *f, struct findings *out)
{
    const struct access *a = f->users ? rights_access(f->users) : NULL;
    unsigned applications = 0;

    if (f->users_error[0]) {
        findings_skip(out, "logins,flush", say("%s", f->users_error));
        return;
    }
    if (!a || !a->guarded) {
        finding(out, "warning", "logins", 0,
                say("without logins, any client may read, write and flush"),
                say("prepare the clients' logins, then add the first user: see "
                    "docs/how-to/users.md"));
        finding_command(out, say("coatcheck user add admin --role admin "
                                 "--new-password-file \"${PASSWORD_FILE:?}\""));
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
                say("deny them FLUSHALL and FLUSHDB"));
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
            say("give each application its own user"));
    finding_command(out, say("coatcheck user add \"${APP:?}\" --role writer "
                             "--no-password"));
    finding_command(out, say("coatcheck token create \"${APP:?}\" production"));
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
        map->role.kind != CLUSTER_PRIMARY   ? "the cluster is not a primary"
        : map->level < LEVEL_OF_BACKUP_TIME ? "it needs feature level 7"
        : archives && !archive              ? "the archive's state is unknown"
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
    if (map_groups_staying(map) > 1 && crossing >= CROSS_GROUP_MIN &&
        crossing * 100 > requests * CROSS_GROUP_PERCENT) {
        const bool fits = bytes <= MERGED_GROUP_BYTES;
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
        finding_command(out, say("coatcheck auto-groups on%s",
                        map->level >= LEVEL_OF_ON_DEMAND ? "-demand" : ""));
    }
}

json_t *doctor_examine(const struct doctor_facts *f,
                       const struct doctor_policy *policy)
{
    struct findings out = {.list = json_array(), .skipped = json_array()};

    list_gaps(f, &out);
    check_availability(f, &out);
    check_upgrade(f, &out);
    check_replicas(f, &out);
    check_zones(f, &out);
    check_disks(f, &out);
    check_backup(f, policy->backup_age_ms, &out);
    check_layout(f, &out);
    EACH_NODE(n, f) {
        const struct activity *a = activity_of(f, n);
        for (unsigned i = 0; i < n->status.health.n_alarms; i++)
            check_alarm(n, &n->status.health.alarms[i], &out);
        for (unsigned i = 0; is_up(n) && i < n->status.n_settings; i++)
            check_setting(f, n, &n->status.settings[i], &out);
        if (a) {
            check_timing(f, n->in_map->id, a, &out);
            check_tls(f, n, a, &out);
        }
    }
    check_users(f, &out); /* last, because a remote login needs TLS */
    return findings_finish(&out, policy->ignored);
}
