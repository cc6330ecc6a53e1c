/* client_list.c - collects data from every event loop of the node: the clients
 * for CLIENT LIST, and the key counts for INFO.
 *
 * As with a status request, a message visits each loop and returns to the one
 * that received the command. The client may have disconnected by then. */
#include "node/front/redis/redis.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/shell/post.h"
#include "node/shell/store/stores.h"
#include "node/store/store.h"

struct tour {
    struct post post;
    struct loop *asked;
    uint64_t id;           /* of the command */
    unsigned next;         /* the loop to ask */
    bool clients, clustered;
    bool typed, listeners; /* CLIENT LIST TYPE: NORMAL, or PUBSUB */
    int64_t *ids;          /* of CLIENT LIST ID; NULL: all */
    uint32_t n_ids;
    uint64_t keys[REDIS_DATABASES];
    struct buf text;
};

static bool is_listed(const struct tour *t, const struct redis_client *c)
{
    bool listed = !t->ids;

    for (uint32_t i = 0; i < t->n_ids && !listed; i++)
        listed = (uint64_t)t->ids[i] == c->id;
    if (t->typed && t->listeners != (c->subscriber.all != 0))
        return false;
    return listed && c->conn && !conn_closing(c->conn);
}

static void list_clients(struct redis *d, struct tour *t)
{
    for (uint32_t i = 0; i < d->n_clients; i++)
        if (is_listed(t, d->clients[i]))
            redis_client_line(d->clients[i], &t->text);
}

/* Of the estimate that `status` has, what each database holds. */
static void add_keys(const struct cluster_map *map, struct store *store,
                     struct tour *t)
{
    char name[REDIS_KEYSPACE_SIZE];

    for (unsigned n = 0; n < REDIS_DATABASES; n++) {
        const struct map_keyspace *k =
            map_keyspace_named(map, redis_keyspace(n, name));
        if (k)
            t->keys[n] += store_keys(store, k->id);
    }
}

static void count_keys(struct loop *l, struct tour *t)
{
    const struct cluster_map *map = l->shard ? shard_map(l->shard) : NULL;

    for (unsigned i = 0; map && i < map->n_groups; i++) {
        uint32_t group = map->groups[i].id;
        struct store *store = group ? stores_find(l, group) : NULL;
        if (!store || (t->clustered &&
                       shard_leader_node(l->shard, group) != l->node->id))
            continue;
        add_keys(map, store, t);
    }
}

static void finish(struct loop *l, struct tour *t)
{
    struct redis_cmd *cmd = redis_cmd_of(redis_of(l), t->id);

    if (cmd && t->clients) {
        resp_verbatim(redis_begin(cmd), cmd->protocol, buf_slice(&t->text));
        redis_end(cmd);
    } else if (cmd) {
        redis_info_keys(cmd, t->keys);
    }
    buf_release(&t->text);
    free(t->ids);
    free(t);
}

static void run(struct loop *to, struct post *p)
{
    struct tour *t = CONTAINER_OF(p, struct tour, post);
    const struct node *n = to->node;

    if (t->next == n->n_loops) {
        finish(to, t);
        return;
    }
    if (t->clients)
        list_clients(redis_of(to), t);
    else
        count_keys(to, t);
    t->next++;
    post_to(to, t->next == n->n_loops ? t->asked : &to->node->loops[t->next],
            p);
}

static void set_out(struct redis_cmd *cmd, struct tour *t)
{
    struct loop *l = cmd->client->door->l;

    t->post.run = run;
    t->post.bytes = sizeof *t;
    t->asked = l;
    t->id = redis_cmd_id(cmd);
    post_to(l, &l->node->loops[0], &t->post);
}

void redis_count_keys(struct redis_cmd *cmd)
{
    struct tour *t = xcalloc(1, sizeof *t);

    t->clustered = redis_is_clustered(cmd->client);
    set_out(cmd, t);
}

/* ---- CLIENT LIST ---- */

/* ID id ...; an error text or NULL. */
static const char *take_ids(struct tour *t, const struct redis_args *a)
{
    t->ids = xcalloc(a->n, sizeof *t->ids);
    for (uint32_t i = 3; i < a->n; i++)
        if (!resp_to_integer(redis_arg(a, i), &t->ids[t->n_ids++]) ||
            t->ids[t->n_ids - 1] < 1)
            return "ERR Invalid client ID";
    return NULL;
}

static bool is_type(struct slice s)
{
    return redis_is(s, "NORMAL") || redis_is(s, "MASTER") ||
           redis_is(s, "REPLICA") || redis_is(s, "SLAVE") ||
           redis_is(s, "PUBSUB");
}

void redis_client_list(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct tour *t = xcalloc(1, sizeof *t);
    const char *error = NULL;
    char text[120];

    t->clients = true;
    if (a->n == 4 && redis_arg_is(a, 2, "TYPE")) {
        struct slice type = redis_arg(a, 3);
        snprintf(text, sizeof text, "ERR Unknown client type '%.*s'",
                 (int)MIN_OF(type.size, (size_t)64), (const char *)type.data);
        t->listeners = redis_is(type, "PUBSUB");
        t->typed = t->listeners || redis_is(type, "NORMAL");
        if (!is_type(type))
            error = text;
        else if (!t->typed) /* there are no others */
            t->ids = xcalloc(1, sizeof *t->ids);
    } else if (a->n > 3 && redis_arg_is(a, 2, "ID")) {
        error = take_ids(t, a);
    } else if (a->n != 2) {
        error = "ERR syntax error";
    }
    if (!error) {
        set_out(cmd, t);
        return;
    }
    free(t->ids);
    free(t);
    redis_fail(cmd, error);
}
