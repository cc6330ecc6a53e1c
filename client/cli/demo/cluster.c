/* cluster.c - forms, resizes and supervises a local cluster. */
#include <errno.h>
#include <inttypes.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/demo/demo.h"

enum { POLL_MS = 200, RESTART_SECONDS = 10 };

/* ---- forming ---- */

static bool ensure_secrets(const struct demo *d)
{
    struct demo_string ca = demo_path(d, "ca");
    struct demo_string file = demo_path(d, "admin.password"), password;
    uint64_t bits[2];
    struct stat st;
    mode_t mask;
    bool ok;

    if (access(demo_path(d, "ca/ca.crt").text, F_OK) &&
        !demo_run(d, NULL,
                  DEMO_WORDS("cert", "ca", "--dir", ca.text, "--force")))
        return false;
    if (!stat(file.text, &st) && st.st_size)
        return true;
    if (getentropy(bits, sizeof bits))
        return demo_fail(d, "cannot generate a password: %s", strerror(errno));
    password = demo_format("%016" PRIx64 "%016" PRIx64 "\n", bits[0], bits[1]);
    mask = umask(077);
    ok = demo_write_file(d, file.text, password.text);
    umask(mask);
    return ok;
}

static bool has_string(const json_t *object, const char *key, const char *text)
{
    const char *value = json_string_value(json_object_get(object, key));

    return value && !strcmp(value, text);
}

/* Creates the user "admin" if it is missing. Checks the name that `whoami`
 * returns, because a cluster accepts any login until it has a user. */
static bool ensure_admin(const struct demo *d)
{
    struct demo_string file = demo_path(d, "admin.password");
    json_t *me = demo_query(d, DEMO_WORDS("user", "whoami"));
    bool exists = has_string(me, "user", "admin");

    json_decref(me);
    return exists || demo_run(d, NULL,
                              DEMO_WORDS("--timeout", "60000", "user", "add",
                                         "admin", "--role", "admin",
                                         "--new-password-file", file.text));
}

static bool initialise(struct demo *d)
{
    struct demo_string groups = demo_format("%u", d->config.groups);

    demo_say(d, "creating the cluster: %s group%s, %u replicas each",
             groups.text, d->config.groups == 1 ? "" : "s",
             d->config.nodes < 3 ? d->config.nodes : 3);
    if (!demo_run(d, d->cli->out,
                  DEMO_WORDS("--timeout", "60000", "cluster", "init",
                             "--groups", groups.text)))
        return false;
    if (d->config.auto_groups &&
        !demo_run(d, NULL,
                  DEMO_WORDS("--timeout", "60000", "auto-groups",
                             d->config.standalone ? "on-demand" : "on")))
        return false;
    d->config.initialised = true;
    return demo_write_config(d);
}

static bool is_healthy(const struct demo *d)
{
    json_t *status = demo_query(d, DEMO_WORDS("status"));
    bool healthy = json_is_true(json_object_get(status, "healthy"));

    json_decref(status);
    return healthy;
}

static bool wait_healthy(const struct demo *d)
{
    uint64_t deadline = demo_now_seconds() + demo_timeout_seconds(d);

    for (bool first = true; !is_healthy(d); first = false) {
        if (!demo_sleep(POLL_MS))
            return false;
        if (first)
            demo_say(d, "waiting until every group has a leader");
        if (demo_now_seconds() >= deadline) {
            bool answers = demo_run(d, d->cli->err, DEMO_WORDS("status"));

            return demo_fail(d, "not %s after %u s: see above, and %s/nN/log",
                             answers ? "healthy" : "available",
                             demo_timeout_seconds(d), d->dir.text);
        }
    }
    return true;
}

/* ---- resizing ---- */

/* The node's ID in the cluster: 0 if it is no member, -1 if that is unknown. */
static long long member_id(const struct demo *d, unsigned node)
{
    struct demo_string address =
        demo_format("127.0.0.1:%u", demo_port(d, node, DEMO_PORT_CLIENT));
    json_t *list = demo_query(d, DEMO_WORDS("node", "list"));
    long long id = json_is_array(list) ? 0 : -1;

    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *member = json_array_get(list, i);

        if (has_string(member, "client_address", address.text))
            id = json_integer_value(json_object_get(member, "node"));
    }
    json_decref(list);
    return id;
}

/* Returns true if the node has logged its removal from the cluster and has
 * exited. The log alone is no reason to delete a running node. */
static bool was_removed(struct demo *d, unsigned node)
{
    return !demo_node_pid(d, node) && demo_node_state(d, node) == DEMO_REMOVED;
}

static bool delete_node(struct demo *d, unsigned node)
{
    return demo_stop_nodes(d, node, node) &&
           demo_remove_tree(d, demo_node_path(d, node, "").text);
}

static bool add_node(struct demo *d, unsigned node)
{
    uint64_t deadline;

    if ((was_removed(d, node) && !delete_node(d, node)) ||
        !demo_start_node(d, node, true))
        return false;
    deadline = demo_now_seconds() + demo_timeout_seconds(d);
    /* Wait until both the node and the cluster report the join: a node that is
     * removed while still uninitialized would join again. */
    while (demo_node_state(d, node) != DEMO_MEMBER || member_id(d, node) <= 0) {
        if (!demo_sleep(POLL_MS))
            return false;
        if (demo_now_seconds() >= deadline)
            return demo_fail(d, "node %u did not join: see %s", node,
                             demo_node_path(d, node, "log").text);
    }
    if (node > d->config.nodes)
        d->config.nodes = node;
    demo_say(d, "node %u has joined; 'coatcheck plan' shows what moves to it",
             node);
    return demo_write_config(d);
}

static bool remove_last_node(struct demo *d)
{
    unsigned node = d->config.nodes;
    long long id = member_id(d, node);
    struct demo_string operand = demo_format("%lld", id);

    if (id < 0)
        return demo_fail(d, "node %u was not removed: cannot list the nodes",
                         node);
    if (id) {
        demo_say(d, "removing node %u: its replicas move to the others", node);
        if (!demo_run(d, d->cli->out,
                      DEMO_WORDS("node", "remove", operand.text, "--wait")))
            return demo_fail(d, "node %u was not removed", node);
    }
    d->config.nodes--;
    if (!demo_write_config(d) || !delete_node(d, node))
        return false;
    demo_say(d, "node %u is gone", node);
    return true;
}

/* Resizes the cluster to `wanted` nodes, unless that is 0. Nodes that the
 * cluster has removed since the last run are deleted if they have the highest
 * numbers. Any other removed node leaves a gap in the numbering, which only an
 * explicit --nodes fills. */
static bool resize(struct demo *d, unsigned wanted)
{
    const struct demo_config *c = &d->config;

    while (c->nodes > 1 && was_removed(d, c->nodes))
        if (!remove_last_node(d))
            return false;
    for (unsigned n = 1; !wanted && n <= c->nodes; n++)
        if (was_removed(d, n))
            demo_say(d, "node %u was removed; --nodes %u adds a new one there",
                     n, c->nodes);
    for (unsigned n = 1; n <= wanted; n++)
        if ((n > c->nodes || was_removed(d, n)) && !add_node(d, n))
            return false;
    while (wanted && c->nodes > wanted)
        if (!remove_last_node(d))
            return false;
    return true;
}

bool demo_start(struct demo *d, unsigned nodes)
{
    const struct demo_config *c = &d->config;

    demo_isolate_environment(d);
    if (!demo_write_config(d) || (c->secure && !ensure_secrets(d)))
        return false;
    /* No request is sent until our own nodes have bound the ports: another
     * cluster may be listening there. */
    for (unsigned n = 1; n <= c->nodes; n++)
        if (!demo_start_node(d, n, false))
            return false;
    if ((!c->initialised && !initialise(d)) || !wait_healthy(d) ||
        (c->secure && !ensure_admin(d)))
        return false;
    if (!resize(d, nodes) || !demo_write_env(d) || !wait_healthy(d))
        return false;
    demo_say(d, "healthy: every group has a leader and all of its replicas");
    return true;
}

void demo_supervise(struct demo *d)
{
    uint64_t restart_at[DEMO_NODES_MAX + 1] = {0};

    while (demo_sleep(POLL_MS)) {
        for (unsigned n = 1; n <= d->config.nodes; n++) {
            if (d->children[n] && !demo_node_pid(d, n) && !was_removed(d, n)) {
                demo_say(d, "node %u has exited; restarting it in %d s", n,
                         RESTART_SECONDS);
                restart_at[n] = demo_now_seconds() + RESTART_SECONDS;
            }
            if (!restart_at[n] || demo_now_seconds() < restart_at[n])
                continue;
            restart_at[n] = 0;
            /* Without a pid file, deploy/down has stopped the node on purpose,
             * so do not restart it. */
            if (access(demo_node_path(d, n, "pid").text, F_OK) ||
                !demo_start_node(d, n, false))
                demo_say(d, "node %u stays down", n);
        }
    }
}
