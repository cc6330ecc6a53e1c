/* sentinels.c - clients ask sentinels for the master, and nodes for their role.
 *
 * A node that is cut off is not named, calls itself no master, and turns away
 * Sentinel clients. After healing, all sentinels name one node, which serves,
 * and the name stays there, or goes to the leader of the only group. The listed
 * replicas always report that role. */
#include "node/front/redis/sentinel/watcher.h"
#include "proto/levels.h"
#include "tests/sim/faults/steward.h"
#include "tests/sim/redis/app.h"

enum {
    NOTICED_MS = 4000,
    AGREED_MS = 10000,
    RETURNED_MS = 65000, /* a node that returns is eligible after a minute */
};

#define GET_MASTER "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"

static uint32_t named; /* in the last reply; 0: no node */

/* Returns the ID of a node that has long been the only fault, or 0. */
static uint32_t cut_off(void)
{
    return apps.only_victim && app_now() > apps.outage_from + NOTICED_MS &&
                   app_now() < apps.outage_until
               ? apps.only_victim->id
               : 0;
}

static void on_master(struct app *a, const struct resp *r, unsigned tag UNUSED)
{
    uint32_t before = named;

    named = r && r->n ? reply_node(reply_item(r, 0)) : 0;
    if (apps.stable && (!named || (before && named != before)))
        app_fail("the master changes in a stable cluster");
    if (!r || !cut_off())
        return;
    if (a->node->id == cut_off())
        app_fail("sentinel %u answers while it is cut off", a->node->id);
    if (!named || named == cut_off())
        app_fail("sentinel %u names no node that serves", a->node->id);
}

static void on_role(struct app *a, const struct resp *r, unsigned tag UNUSED)
{
    if (r && (cut_off() || apps.stable) &&
        reply_starts(reply_item(r, 0), "master") == (a->node->id == cut_off()))
        app_fail("node %u reports the wrong role", a->node->id);
}

static void step(struct app *a)
{
    struct cluster *c = &apps.trial->c;

    if (!app_connect(a, &c->nodes[app_draw(c->o.nodes)],
                     a->index ? PORT_SENTINEL : PORT_ORDINARY))
        return;
    if (a->index)
        app_send(a, on_master, 0, GET_MASTER);
    else
        app_send(a, on_role, 0, "ROLE");
}

/* Returns the node that all sentinels name, or 0. */
static uint32_t ask_all(struct app *a)
{
    struct cluster *c = &apps.trial->c;
    uint32_t master = 0;

    for (struct sim_node *n = c->nodes; n < c->nodes + c->o.nodes; n++) {
        if (cluster_is_out(n))
            continue;
        if (!app_connect(a, n, PORT_SENTINEL))
            return 0;
        app_send(a, on_master, 0, GET_MASTER);
        app_wait(a);
        if (!named || (master && named != master))
            return 0;
        master = named;
    }
    return master;
}

static void on_replicas(struct app *a UNUSED, const struct resp *r,
                        unsigned master)
{
    const struct resp *last = r && r->n ? reply_item(r, r->n - 1) : NULL;

    /* These items are the values of "ip" and "port". */
    named = last ? reply_node(reply_item(last, 3)) : 0;
    if (last && reply_item(last, 5)->number != PORT_REPLICA)
        app_fail("a replica is not listed at its replica port");
    if (named == master && steward_map(&apps.trial->c)->level >=
                               LEVEL_OF_REPLICA_PORTS)
        app_fail("the master is its own replica");
}

static void on_replica_role(struct app *a, const struct resp *r,
                            unsigned tag UNUSED)
{
    if (r && !reply_starts(reply_item(r, 0), "slave"))
        app_fail("replica %u reports the wrong role", a->node->id);
}

static void check_replica(struct app *a)
{
    struct cluster *c = &apps.trial->c;
    uint32_t master = ask_all(a);

    app_send(a, on_replicas, master, "SENTINEL REPLICAS mymaster");
    app_wait(a);
    if (!named && c->o.nodes > 1)
        app_fail("a healthy cluster has no replica");
    if (!named)
        return;
    if (!app_connect(a, cluster_node(c, named), PORT_REPLICA))
        app_fail("a listed replica does not run");
    app_send(a, on_replica_role, 0, "ROLE");
    app_send(a, on_replica_role, 0, "ROLE");
    app_wait(a);
}

/* Returns the node that the name must have long after an outage. */
static uint32_t final_master(uint32_t master)
{
    const struct cluster_map *map = steward_map(&apps.trial->c);
    uint32_t group = map->groups[1].id;

    if (map->n_groups > 2)
        return master;
    trial_run(apps.trial, RETURNED_MS);
    return trial_elect(apps.trial, group)->id;
}

static void check(struct app *a)
{
    uint64_t end = app_now() + AGREED_MS;
    uint32_t master;

    while (!(master = ask_all(a)) ||
           !app_connect(a, cluster_node(&apps.trial->c, master),
                        PORT_ORDINARY)) {
        if (app_now() > end)
            app_fail("the sentinels do not agree on a running node");
        trial_run(apps.trial, 200);
    }
    app_send(a, NULL, 0, "INCR served");
    app_wait(a);
    if (apps.stable)
        check_replica(a);
    if (!apps.only_victim)
        return;
    trial_run(apps.trial, RETURNED_MS);
    master = final_master(master);
    if (ask_all(a) != master)
        app_fail("the master is not node %u after the outage", master);
}

static void prepare(struct app *a UNUSED)
{
    trial_run(apps.trial, NOTICED_MS); /* the sentinels find each other */
}

const struct app_workload sentinels_workload = {
    .apps = 2, .pause_ms = 300, .prepare = prepare, .step = step,
    .check = check};
