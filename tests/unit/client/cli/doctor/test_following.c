/* test_following.c - follows `doctor` from random careless states.
 *
 * A model turns a cluster's state into facts, and carries out each fix as it is
 * printed. A remote Redis client changes only when the advice says so. */
#include "tests/unit/test.h"

#include <stdlib.h>
#include <string.h>

#include "client/view/doctor/checks.h"
#include "proto/alarm.h"
#include "proto/auth/login.h"
#include "proto/base/rng.h"

enum { NODES_MAX = 5, STATES = 2000, FIXES_MAX = 40, ZONE_SIZE = 8 };
#define NOW UINT64_C(1800000000000)

enum tls { PLAIN, ALLOW, REQUIRE };
enum users { NO_USERS, ONLY_ADMIN, APP_FLUSHES, APP_RESTRICTED };
enum login { NO_LOGIN, ADMIN_CERTIFICATE, ADMIN_PASSWORD, APP_TOKEN };

struct machine {
    enum tls tls;
    bool down, drained, old, insecure, has_certificate, has_files;
    bool inherited; /* it may serve plain connections without `insecure` */
    bool in_ram, unsafe_disk, refused_data, metrics_open, initial_admin, slow;
    char zone[ZONE_SIZE], zone_setting[ZONE_SIZE];
};

static struct world {
    struct machine nodes[NODES_MAX];
    unsigned n, wanted, replicas, level;
    enum users users;
    bool paused, backed_up, dry_run, has_authority, has_role;
    bool merged, crossing, fixed_groups;
    bool client_tls;
    enum login client_login;
} w;

static struct rng rng;
static uint64_t seed;
static bool in_order; /* the operator takes the first fix */
static char story[FIXES_MAX * 32];
static struct cluster_map *map;
static struct rights *rights[APP_RESTRICTED + 1];

#define EACH(m)                                                                \
    for (struct machine *(m) = w.nodes; (m) < w.nodes + w.n; (m)++)

static void must(bool holds, const char *what)
{
    if (!holds)
        fail_msg("seed %lu, after%s: %s", (unsigned long)seed, story, what);
}

static bool one_in(unsigned n)
{
    return !rng_below(&rng, n);
}

/* ---- what must hold throughout ---- */

static bool lets_client_in(const struct machine *m)
{
    const bool certified = w.client_login == ADMIN_CERTIFICATE;
    const struct arrival a = {.encrypted = w.client_tls,
                              .insecure = m->insecure,
                              .certified = certified ? CERTIFIED_ADMIN : 0};

    if (m->tls == (w.client_tls ? PLAIN : REQUIRE))
        return false;
    if (w.client_login < ADMIN_PASSWORD)
        return login_entry(&a, w.users != NO_USERS) != ENTRY_ANONYMOUS;
    return login_takes_secret(&a) &&
           w.users >= (w.client_login == APP_TOKEN ? APP_FLUSHES : ONLY_ADMIN);
}

/* Returns NULL if all nodes start, reach each other and serve the client. */
static const char *harm(void)
{
    EACH(m) {
        if (m->in_ram && !m->unsafe_disk)
            return "a node refuses its file system";
        if (m->tls != PLAIN && !m->has_files)
            return "a node cannot read its key";
        if (m->tls != REQUIRE && !m->insecure && !m->inherited)
            return "a node refuses its public address";
        if (!lets_client_in(m))
            return "the client is locked out";
        EACH(other)
            if (m->tls == REQUIRE && other->tls == PLAIN)
                return "two nodes cannot connect";
    }
    return NULL;
}

static void must_be_unharmed(void)
{
    must(!harm(), harm());
}

static void restart(struct machine *m)
{
    EACH(other)
        must(!in_order || !other->down, "a restart while a node is down");
    must(!in_order || w.replicas == 3, "a restart stops a group");
    m->drained = false;
    must_be_unharmed();
}

/* ---- careless states ---- */

static void draw_machine(struct machine *m, enum tls tls)
{
    static const char zones[][ZONE_SIZE] = {"", "", "a", "a", "b", "c"};

    *m = (struct machine){
        .tls = tls, .has_certificate = tls != PLAIN, .has_files = tls != PLAIN,
        .down = one_in(8), .drained = one_in(8), .slow = one_in(6),
        .old = w.level < FEATURE_LEVEL && one_in(2), .insecure = !one_in(4),
        .inherited = tls != REQUIRE && one_in(2), .in_ram = one_in(8),
        .refused_data = one_in(8), .metrics_open = one_in(8),
        .initial_admin = one_in(8)};
    m->unsafe_disk = m->in_ram || one_in(8);
    memcpy(m->zone, zones[rng_below(&rng, ARRAY_LEN(zones))], ZONE_SIZE);
    memcpy(m->zone_setting, one_in(2) ? m->zone : zones[rng_below(&rng, 6)],
           ZONE_SIZE);
}

static void draw_world(void)
{
    rng_init(&rng, seed);
    story[0] = 0;
    do {
        const unsigned lower = (unsigned)rng_below(&rng, 2);
        w = (struct world){
            .n = 1 + (unsigned)rng_below(&rng, NODES_MAX),
            .level = FEATURE_LEVEL - one_in(3), .paused = one_in(3),
            .users = one_in(2) ? NO_USERS : rng_below(&rng, 4),
            .backed_up = one_in(2), .crossing = one_in(3),
            .fixed_groups = one_in(2), .client_tls = one_in(2)};
        w.wanted = one_in(2) && w.n >= 3 ? 3 : 1;
        w.replicas = one_in(2) ? w.wanted : 1;
        w.client_login = rng_below(&rng, 4);
        EACH(m) {
            draw_machine(m, lower + one_in(3));
            w.has_authority |= m->has_certificate;
        }
        w.nodes[0].down = false;
        w.client_tls |= w.client_login == ADMIN_CERTIFICATE;
    } while (harm());
}

/* ---- the facts that a state gives ---- */

static struct report {
    struct replica_status replicas[3];
    struct alarm_status alarms[8];
    struct shared_setting setting;
    char ignored[200], waivers[100];
} reports[NODES_MAX];
static struct survey_node nodes[NODES_MAX];
static struct node_activity loads[NODES_MAX];

static void alarm_if(bool on, unsigned i, enum alarm which, const char *detail)
{
    const struct alarm_kind *k = &alarm_kinds[which];

    if (on)
        reports[i].alarms[nodes[i].status.health.n_alarms++] =
            (struct alarm_status){slice_str(k->name), slice_str(k->severity),
                                  slice_str(detail), slice_str(k->advice)};
}

static void raise_alarms(unsigned i)
{
    const struct machine *m = &w.nodes[i];
    char *ignored = reports[i].ignored;
    bool down = false, newer = false;

    EACH(other) {
        down |= other->down;
        newer |= !other->old && !other->down;
    }
    ignored[0] = 0;
    if (m->zone_setting[0] && strcmp(m->zone_setting, m->zone) != 0)
        snprintf(ignored, sizeof reports->ignored, "zone is ignored: the node "
                 "has joined; run `coatcheck node add n%u:7410 --zone %s`",
                 i + 1, m->zone_setting);
    else if (m->initial_admin && !w.users)
        snprintf(ignored, sizeof reports->ignored, "initial-admin-password-file"
                 " is ignored: run `coatcheck user add admin --role admin`");
    alarm_if(down, i, ALARM_NODE_DOWN, "a node is unreachable");
    alarm_if(m->insecure || m->tls != REQUIRE, i, ALARM_INSECURE, "open");
    alarm_if(newer && w.level < FEATURE_LEVEL, i, ALARM_MIXED_VERSIONS, "old");
    alarm_if(w.replicas < w.wanted, i, ALARM_UNDER_REPLICATED, "too few");
    alarm_if(ignored[0], i, ALARM_SETTING_IGNORED, ignored);
}

static void describe_node(unsigned i, struct doctor_facts *f)
{
    const struct machine *m = &w.nodes[i];
    struct map_node *row = &map->nodes[i];
    struct report *r = &reports[i];

    row->state = m->drained ? NODE_DRAINING : NODE_SERVING;
    memcpy(row->zone, m->zone, ZONE_SIZE);
    nodes[i] = (struct survey_node){.in_map = row, .answered = !m->down};
    memcpy(nodes[i].text, row->client_address, sizeof nodes[i].text);
    snprintf(nodes[i].address.host, ADDRESS_MAX, "n%u", i + 1);
    if (m->down)
        return;
    for (unsigned g = 0; g < ARRAY_LEN(r->replicas); g++)
        r->replicas[g] = (struct replica_status){
            .group = g, .role = slice_str("follower")};
    r->setting = (struct shared_setting){slice_str("election-ms"),
                                         slice_str(m->slow ? "900" : "500")};
    nodes[i].status = (struct node_status){
        .node = i + 1, .level = FEATURE_LEVEL - m->old,
        .version = slice_str(m->old ? "1" : "2"),
        .directory = slice_of(row->directory, ID_BYTES),
        .replicas = r->replicas, .n_replicas = i < w.replicas ? 3 : 0,
        .settings = &r->setting, .n_settings = 1, .health.alarms = r->alarms};
    raise_alarms(i);
    snprintf(r->waivers, sizeof r->waivers, "%s%s%s",
             m->unsafe_disk ? "unsafe-disk," : "",
             m->refused_data ? "refused-data," : "",
             m->metrics_open ? "metrics-open" : "");
    loads[f->activity.n_nodes++] = (struct node_activity){
        .node = i + 1,
        .activity = {
            .wall_ms = NOW, .uptime_us = 1, .cpu_us = 1, .leaders = 1,
            .requests = 2000, .transactions = w.crossing ? 1000 : 0,
            .certificate_expires_ms = m->tls == PLAIN ? 0 : 2 * NOW,
            .accepts_plain = m->tls == ALLOW,
            .waivers = slice_str(m->old ? "" : r->waivers),
            .unsafe_filesystem =
                slice_str(m->in_ram && !m->old ? "tmpfs" : "")}};
}

static json_t *examine(void)
{
    struct doctor_facts f = {
        .survey = {.map = map, .nodes = nodes, .n_nodes = w.n},
        .activity.nodes = loads, .asked_ms = NOW, .now_ms = NOW,
        .users = rights[w.users], .plan.advice = "a leader is saturated"};

    map->n_nodes = w.n;
    map->n_groups = w.merged ? 2 : 3;
    map->level = w.level;
    map->paused = w.paused;
    map->last_backup_ms = w.backed_up ? NOW : 0;
    map->group_bytes = !w.fixed_groups;
    for (unsigned g = 0; g < map->n_groups; g++) {
        map->groups[g].wanted = w.wanted;
        map->groups[g].n_replicas = w.replicas;
        for (unsigned i = 0; i < 3; i++)
            map->groups[g].replicas[i].node = i + 1;
    }
    for (unsigned i = 0; i < w.n; i++)
        describe_node(i, &f);
    return doctor_examine(&f, &(struct doctor_policy){1000, ""});
}

/* ---- the operator ---- */

static const char *text_of(const json_t *object, const char *name)
{
    return json_string_value(json_object_get(object, name));
}

static struct machine *machine_of(const json_t *object)
{
    return &w.nodes[json_integer_value(json_object_get(object, "node")) - 1];
}

static bool begins(const char *text, const char *start)
{
    return !strncmp(text, start, strlen(start));
}

static void add_machine(bool with_zone)
{
    struct machine *m = &w.nodes[w.n++];

    *m = w.nodes[0];
    m->drained = false;
    m->zone_setting[0] = 0;
    snprintf(m->zone, ZONE_SIZE, "%s", with_zone ? "new" : "");
}

static bool run_security(const char *c)
{
    unsigned id;

    if (!strcmp(c, "cert ca")) {
        w.has_authority = true;
    } else if (sscanf(c, "cert node 'n%u", &id) == 1) {
        must(w.has_authority, "there is no authority");
        w.nodes[id - 1].has_certificate = true;
    } else if (begins(c, "user add admin --role admin --new-password-file")) {
        w.users = ONLY_ADMIN;
    } else if (begins(c, "user add \"${APP:?}\" --role writer")) {
        w.users = APP_FLUSHES;
    } else if (!strcmp(c, "user grant web no-flush")) {
        must(w.has_role, "there is no such role");
        w.users = APP_RESTRICTED;
    } else if (begins(c, "role add no-flush")) {
        w.has_role = true;
    } else {
        return !strcmp(c, "cert user admin") || begins(c, "token create");
    }
    return true;
}

static void run(const char *line)
{
    const char *c = line + strlen("coatcheck ");
    char zone[ZONE_SIZE];
    unsigned id;

    if (!strcmp(c, "pause") || !strcmp(c, "resume")) {
        w.paused = !strcmp(c, "pause");
    } else if (sscanf(c, "node undrain %u", &id) == 1) {
        w.nodes[id - 1].drained = false;
    } else if (begins(c, "node add \"${NEW_NODE:?}\"")) {
        must(w.n < 3, "a needless node");
        add_machine(strstr(c, "--zone"));
    } else if (sscanf(c, "node add 'n%u:7410' --zone \"${ZONE_", &id) == 1) {
        snprintf(w.nodes[id - 1].zone, ZONE_SIZE, "%c", "abc"[id % 3]);
    } else if (sscanf(c, "node add n%u:7410 --zone %7s", &id, zone) == 2) {
        memcpy(w.nodes[id - 1].zone, zone, ZONE_SIZE);
    } else if (begins(c, "group replicas")) {
        must(!w.paused || !strstr(c, "--wait"), "it waits in a paused cluster");
        w.wanted = 3;
    } else if (!strcmp(c, "upgrade --dry-run")) {
        w.dry_run = true;
    } else if (!strcmp(c, "upgrade")) {
        must(w.dry_run, "an upgrade without a dry run");
        EACH(m)
            must(!m->old && !m->down, "the upgrade is refused");
        w.level = FEATURE_LEVEL;
    } else if (begins(c, "backup ")) {
        w.backed_up = true;
    } else if (begins(c, "group merge")) {
        w.merged = w.fixed_groups = true;
    } else if (begins(c, "auto-groups on")) {
        w.merged = w.fixed_groups = false;
    } else {
        must(run_security(c), line);
    }
    must_be_unharmed();
}

static void set(struct machine *m, const char *name, const char *value)
{
    if (!strcmp(name, "tls-mode"))
        m->tls = !strcmp(value, "allow") ? ALLOW : REQUIRE;
    else if (!strcmp(name, "insecure"))
        m->insecure = strcmp(value, "false") != 0;
    else if (!strcmp(name, "unsafe-disk"))
        m->unsafe_disk = strcmp(value, "false") != 0;
    else if (!strcmp(name, "refused-data"))
        m->refused_data = strcmp(value, "refuse") != 0;
    else if (!strcmp(name, "election-ms"))
        m->slow = !strcmp(value, "900");
    else if (!strcmp(name, "zone"))
        snprintf(m->zone_setting, ZONE_SIZE, "%s", value);
    else
        must(begins(name, "tls-"), name);
}

/* Does what the advice asks for in words, before the commands. */
static void prepare(const json_t *finding)
{
    const char *advice = text_of(finding, "advice");
    const json_t *id;
    size_t i;

    w.client_tls |= strstr(advice, "TLS with ca.crt") != NULL;
    if (strstr(advice, "the certificate user-admin.crt"))
        w.client_login = ADMIN_CERTIFICATE;
    must_be_unharmed();
    if (strstr(advice, "start the stopped nodes"))
        EACH(m)
            m->down = false;
    if (strstr(advice, "wait while") && !w.paused)
        w.replicas = w.wanted;
    json_array_foreach(json_object_get(finding, "nodes"), i, id) {
        struct machine *m = &w.nodes[json_integer_value(id) - 1];
        m->down &= !strstr(advice, "systemctl start");
        if (strstr(advice, "install one release"))
            m->old = false;
        else if (strstr(advice, "move its data directory"))
            m->in_ram = m->unsafe_disk = false;
        else
            continue;
        restart(m);
    }
}

static void follow(const json_t *finding)
{
    const json_t *settings = json_object_get(finding, "settings"), *v;
    size_t i;

    snprintf(story + strlen(story), sizeof story - strlen(story), " %s",
             text_of(finding, "check"));
    prepare(finding);
    json_array_foreach(json_object_get(finding, "commands"), i, v)
        run(json_string_value(v));
    json_array_foreach(json_object_get(finding, "node_commands"), i, v)
        machine_of(v)->has_files =
            machine_of(v)->has_certificate &&
            begins(text_of(v, "command"), "install -g coatcheck -m 640 ");
    json_array_foreach(settings, i, v) {
        const json_t *next = json_array_get(settings, i + 1);
        set(machine_of(v), text_of(v, "name"), text_of(v, "value"));
        if (!next || machine_of(next) != machine_of(v))
            restart(machine_of(v));
    }
    if (strstr(text_of(finding, "advice"), "give it that user's token"))
        w.client_login = APP_TOKEN;
    must_be_unharmed();
}

/* ---- the tests ---- */

static int setup(void **state UNUSED)
{
    struct map_node rows[NODES_MAX] = {0};

    for (unsigned i = 0; i < NODES_MAX; i++) {
        rows[i].id = i + 1;
        rows[i].directory[0] = (uint8_t)(i + 1);
        snprintf(rows[i].client_address, ADDRESS_MAX, "n%u:7410", i + 1);
        snprintf(rows[i].peer_address, ADDRESS_MAX, "n%u:7411", i + 1);
    }
    assert_int_equal(map_initial(&(struct map_plan){
        .cluster = {1}, .nodes = rows, .n_nodes = NODES_MAX, .data_groups = 2},
        &map, NULL), STATUS_OK);
    map_activate(map);
    for (unsigned u = ONLY_ADMIN; u <= APP_RESTRICTED; u++) {
        struct access_user users[] = {
            {.name = slice_str("admin"), .n_roles = 1, .created = 1,
             .roles = {slice_str("admin")}},
            {.name = slice_str("web"), .n_roles = 1, .created = 1,
             .roles = {slice_str("writer")},
             .commands = slice_str(u == APP_FLUSHES ? "" : "-@dangerous")}};
        struct buf bytes = {0};
        access_encode(&(struct access){.epoch = 1, .guarded = true,
                                       .n_users = u == ONLY_ADMIN ? 1 : 2,
                                       .users = users}, &bytes);
        assert_int_equal(rights_new(buf_slice(&bytes), &rights[u]), STATUS_OK);
        buf_release(&bytes);
    }
    return 0;
}

static int teardown(void **state UNUSED)
{
    for (unsigned u = 0; u < ARRAY_LEN(rights); u++)
        rights_free(rights[u]);
    map_free(map);
    return 0;
}
TEST_GROUP(setup, teardown)

static void must_be_sound(void)
{
    must(w.replicas == 3 && !w.paused && w.backed_up &&
         w.users == APP_RESTRICTED, "the cluster passes too early");
    EACH(m) {
        must(!m->down && !m->drained && m->tls == REQUIRE && !m->insecure &&
             m->zone[0] && m->slow == w.nodes[0].slow &&
             (m->old || w.level == FEATURE_LEVEL), "a node passes too early");
        /* An older release does not report these. */
        must(m->old || (!m->unsafe_disk && !m->refused_data),
             "a setting that waives safety passes");
    }
}

/* Breaks if a fix needs a later one, undoes another, or stops a node or the
 * client. */
TEST(following_the_first_fix_ends_and_does_no_harm)
{
    in_order = true;
    for (seed = 1; seed <= STATES; seed++) {
        json_t *report;
        draw_world();
        report = examine();
        for (unsigned fixes = 0; !json_is_true(json_object_get(report, "ok"));
             fixes++) {
            must(fixes < FIXES_MAX, "it does not end");
            follow(json_array_get(json_object_get(report, "findings"), 0));
            json_decref(report);
            report = examine();
        }
        json_decref(report);
        must_be_sound();
    }
}

/* With --ignore, any finding can come first. Breaks if its fix then locks the
 * client out without saying so. */
TEST(no_fix_locks_the_client_out_when_taken_out_of_order)
{
    in_order = false;
    for (seed = 1; seed <= STATES / 2; seed++) {
        json_t *report, *finding;
        struct world before;
        size_t i;
        draw_world();
        before = w;
        report = examine();
        json_array_foreach(json_object_get(report, "findings"), i, finding) {
            if (strcmp(text_of(finding, "severity"), "note") != 0 &&
                !strstr(text_of(finding, "advice"), "fail until they do"))
                follow(finding);
            w = before;
            story[0] = 0;
        }
        json_decref(report);
    }
}
