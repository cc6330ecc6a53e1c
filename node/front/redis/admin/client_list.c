/* client_list.c - client IDs, queries about clients, and CLIENT LIST; see
 * clients.h. */
#include "node/front/redis/admin/clients.h"

#include "node/front/redis/admin/cluster.h"
#include "node/front/redis/commands/block.h"

/* ---- IDs ---- */

/* A client ID holds the node's ID above LOCAL_ID_BITS. With node IDs up to
 * 8,191 it is below 2^53, and so exact in JavaScript and Lua. */
enum { LOCAL_ID_BITS = 40, BOOT_SHIFT = 32 };

/* Returns a new client's node-local ID. Event loops take interleaved numbers,
 * so they need no lock. Each start of the node uses its own range, so that an
 * ID from before a restart does not name a new client. */
uint64_t redis_client_next_id(struct redis *d)
{
    uint64_t count = ++d->accepted * d->l->node->n_loops + d->l->index;

    return ((d->boot << BOOT_SHIFT) + count) &
           ((UINT64_C(1) << LOCAL_ID_BITS) - 1);
}

static uint64_t node_of(const struct redis *d)
{
    return d->l->shard ? d->l->node->id : 0;
}

uint64_t redis_client_id(const struct redis_client *c)
{
    return node_of(c->door) << LOCAL_ID_BITS | c->id;
}

bool redis_client_is_remote(const struct redis *d, uint64_t id)
{
    uint64_t node = id >> LOCAL_ID_BITS;

    return node != node_of(d) && d->l->shard &&
           map_node_find(shard_map(d->l->shard), (uint32_t)node);
}

/* ---- queries ---- */

static bool may_match_elsewhere(const struct redis *d,
                                const struct client_filter *f)
{
    const struct slice ids = f->terms[CLIENT_ID][0].text;

    for (size_t at = 0; at < ids.size; at += sizeof(uint64_t))
        if (get_u64(ids.data + at) >> LOCAL_ID_BITS != node_of(d))
            return true;
    return !ids.size;
}

bool redis_clients_may_be_at(const struct client_filter *f, uint32_t node)
{
    const struct slice ids = f->terms[CLIENT_ID][0].text;

    for (size_t at = 0; at < ids.size; at += sizeof(uint64_t))
        if (get_u64(ids.data + at) >> LOCAL_ID_BITS == node)
            return true;
    return !ids.size;
}

void redis_clients_ask(struct redis_cmd *cmd, struct client_filter *f,
                       redis_broadcast_done *heard)
{
    const struct redis_client *c = cmd->client;
    bool others = redis_sees_all_nodes(c) && may_match_elsewhere(c->door, f);
    struct buf text = {0};

    if (others && redis_broadcast_is_full(c->door)) {
        redis_fail(cmd, "TRYAGAIN not executed: too many queries to other "
                        "nodes are waiting");
        return;
    }
    f->asker = redis_client_id(c);
    client_filter_encode(f, &text);
    redis_broadcast_text(cmd, f->action == CLIENT_ACTION_LIST
                                  ? BROADCAST_MESSAGE_CLIENT_LIST
                                  : BROADCAST_MESSAGE_CLIENT_END,
                         buf_slice(&text), !others, heard);
    buf_release(&text);
}

void redis_clients_ask_by(struct redis_cmd *cmd, const struct redis_args *a,
                          struct client_filter *f, redis_broadcast_done *heard)
{
    struct buf ids[2] = {0};
    char text[160];
    const char *error = client_filter_parse(f, a, ids, text, sizeof text);

    if (error)
        redis_fail(cmd, error);
    else
        redis_clients_ask(cmd, f, heard);
    buf_release(&ids[0]);
    buf_release(&ids[1]);
}

void redis_clients_list(struct redis *d, struct slice filter, struct buf *tally)
{
    struct client_filter f;
    struct buf line = {0};

    if (!client_filter_decode(filter, &f))
        return;
    for (uint32_t i = 0; i < d->n_clients; i++) {
        if (!client_filter_matches(&f, d->clients[i]))
            continue;
        buf_clear(&line);
        redis_client_line(d->clients[i], &line);
        tally_name(tally, buf_slice(&line));
    }
    buf_release(&line);
}

/* Kills or unblocks the client. Returns false if nothing was done. */
static bool act_on(const struct client_filter *f, struct redis_client *c)
{
    if (f->action != CLIENT_ACTION_KILL)
        return redis_block_end(c, f->action == CLIENT_ACTION_ERROR);
    if (redis_client_id(c) == f->asker)
        redis_farewell(c, NULL); /* send the reply before closing */
    else
        conn_close(c->conn, STATUS_CLOSED, "CLIENT KILL");
    return true;
}

uint32_t redis_clients_end(struct redis *d, struct slice filter)
{
    struct client_filter f;
    uint32_t count = 0;

    if (!client_filter_decode(filter, &f))
        return 0;
    for (uint32_t i = 0; i < d->n_clients; i++)
        count += client_filter_matches(&f, d->clients[i]) &&
                 act_on(&f, d->clients[i]);
    return count;
}

/* ---- CLIENT LIST ---- */

static void on_listed(struct redis *d,
                      const struct broadcast_message *asked UNUSED,
                      const struct broadcast_message *answer, struct slice ids)
{
    struct redis_cmd *cmd = redis_cmd_of(d, get_u64(ids.data));
    struct reader r = reader_of(answer->body);
    struct broadcast_message_row row;
    struct buf text = {0};

    if (!cmd)
        return;
    if (answer->cut) {
        redis_fail(cmd, "ERR the list exceeds 8 MiB: select clients with TYPE "
                        "or ID, or ask each node at its cluster port");
        return;
    }
    while (broadcast_message_next(&r, &row))
        buf_append(&text, row.name.data, row.name.size);
    resp_verbatim(redis_begin(cmd), cmd->protocol, buf_slice(&text));
    redis_end(cmd);
    buf_release(&text);
}

void redis_client_list(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct client_filter f = {.action = CLIENT_ACTION_LIST};

    redis_clients_ask_by(cmd, a, &f, on_listed);
}
