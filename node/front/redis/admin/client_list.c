/* client_list.c - client IDs, filters and CLIENT LIST; see clients.h.
 *
 * A filter between nodes, little-endian:
 *
 *   u8 action | u8 type | u8 skips asker | u64 asker | u8 size, address |
 *   u8 size, user | u64 id ... */
#include "node/front/redis/admin/clients.h"

#include <assert.h>
#include <stdio.h>

#include "node/front/redis/admin/cluster.h"
#include "node/front/redis/commands/block.h"

/* ---- IDs ---- */

/* The node's id is above these bits. With node ids up to 8,191 a client ID is
 * below 2^53, and so exact in JavaScript and Lua. */
enum { LOCAL_ID_BITS = 40, BOOT_SHIFT = 32 };

/* Each loop has its own residue. Each start of the node has its own range, so
 * that an ID from before a restart does not name a new client. */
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

/* ---- filters ---- */

const char *redis_client_type(struct slice word, enum client_type *type,
                              char *text, size_t size)
{
    *type = redis_is(word, "NORMAL")   ? CLIENT_TYPE_NORMAL
            : redis_is(word, "PUBSUB") ? CLIENT_TYPE_PUBSUB
                                       : CLIENT_TYPE_NONE;
    if (*type != CLIENT_TYPE_NONE || redis_is(word, "MASTER") ||
        redis_is(word, "REPLICA") || redis_is(word, "SLAVE"))
        return NULL;
    snprintf(text, size, "ERR Unknown client type '%.*s'",
             (int)MIN_OF(word.size, (size_t)64), (const char *)word.data);
    return text;
}

static void put_name(struct slice name, struct buf *out)
{
    assert(name.size <= UINT8_MAX);
    buf_u8(out, (uint8_t)name.size);
    buf_append(out, name.data, name.size);
}

static struct client_filter filter_decode(struct slice bytes)
{
    struct reader r = reader_of(bytes);
    struct client_filter f;

    f.action = (enum client_action)reader_u8(&r);
    f.type = (enum client_type)reader_u8(&r);
    f.skips_asker = reader_u8(&r);
    f.asker = reader_u64(&r);
    f.address = reader_bytes(&r, reader_u8(&r));
    f.user = reader_bytes(&r, reader_u8(&r));
    f.ids = reader_bytes(&r, reader_left(&r));
    if (r.failed || f.ids.size % sizeof(uint64_t) ||
        f.action > CLIENT_ACTION_ERROR)
        return (struct client_filter){.type = CLIENT_TYPE_NONE};
    return f;
}

static bool may_match_elsewhere(const struct redis *d,
                                const struct client_filter *f)
{
    for (size_t at = 0; at < f->ids.size; at += sizeof(uint64_t))
        if (get_u64(f->ids.data + at) >> LOCAL_ID_BITS != node_of(d))
            return true;
    return !f->ids.size;
}

void redis_clients_ask(struct redis_cmd *cmd, const struct client_filter *f,
                       redis_heard *heard)
{
    const struct redis_client *c = cmd->client;
    bool others = redis_sees_all_nodes(c) && may_match_elsewhere(c->door, f);
    struct buf text = {0};

    if (others && redis_broadcast_is_full(c->door)) {
        redis_fail(cmd, "TRYAGAIN not executed: too many queries to other "
                        "nodes are waiting");
        return;
    }
    buf_u8(&text, (uint8_t)f->action);
    buf_u8(&text, (uint8_t)f->type);
    buf_u8(&text, f->skips_asker);
    buf_u64(&text, redis_client_id(c));
    put_name(f->address, &text);
    put_name(f->user, &text);
    buf_append(&text, f->ids.data, f->ids.size);
    redis_ask_for(cmd, f->action == CLIENT_ACTION_LIST
                           ? BROADCAST_MESSAGE_CLIENT_LIST
                           : BROADCAST_MESSAGE_CLIENT_END,
                  buf_slice(&text), !others, heard);
    buf_release(&text);
}

static bool has_id(struct slice ids, uint64_t id)
{
    for (size_t at = 0; at < ids.size; at += sizeof id)
        if (get_u64(ids.data + at) == id)
            return true;
    return false;
}

static bool matches(const struct client_filter *f, const struct redis_client *c)
{
    enum client_type type =
        c->subscriber.all ? CLIENT_TYPE_PUBSUB : CLIENT_TYPE_NORMAL;
    uint64_t id = redis_client_id(c);
    char peer[ADDRESS_MAX + 1];

    if (!c->conn || conn_closing(c->conn) || (f->type && f->type != type) ||
        (f->skips_asker && id == f->asker) ||
        (f->ids.size && !has_id(f->ids, id)) ||
        (f->user.size && !slice_equal(redis_user(c), f->user)))
        return false;
    if (!f->address.size)
        return true;
    conn_peer(c->conn, peer);
    return slice_equal(slice_str(peer), f->address);
}

void redis_clients_list(struct redis *d, struct slice filter, struct buf *tally)
{
    const struct client_filter f = filter_decode(filter);
    struct buf line = {0};

    for (uint32_t i = 0; i < d->n_clients; i++) {
        if (!matches(&f, d->clients[i]))
            continue;
        buf_clear(&line);
        redis_client_line(d->clients[i], &line);
        tally_name(tally, buf_slice(&line));
    }
    buf_release(&line);
}

/* False: there was nothing to do. */
static bool act_on(const struct client_filter *f, struct redis_client *c)
{
    if (f->action != CLIENT_ACTION_KILL)
        return redis_block_end(c, f->action == CLIENT_ACTION_ERROR);
    if (redis_client_id(c) == f->asker)
        redis_farewell(c, NULL); /* it gets its reply first */
    else
        conn_close(c->conn, STATUS_CLOSED, "CLIENT KILL");
    return true;
}

uint32_t redis_clients_end(struct redis *d, struct slice filter)
{
    const struct client_filter f = filter_decode(filter);
    uint32_t count = 0;

    for (uint32_t i = 0; i < d->n_clients; i++)
        count += matches(&f, d->clients[i]) && act_on(&f, d->clients[i]);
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

/* ID id ...; an error text or NULL. */
static const char *take_ids(const struct redis_args *a, struct buf *ids)
{
    int64_t id;

    for (uint32_t i = 3; i < a->n; i++) {
        if (!resp_to_integer(redis_arg(a, i), &id) || id < 1)
            return "ERR Invalid client ID";
        buf_u64(ids, (uint64_t)id);
    }
    return NULL;
}

void redis_client_list(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct client_filter f = {.action = CLIENT_ACTION_LIST};
    const char *error = NULL;
    struct buf ids = {0};
    char text[120];

    if (a->n == 4 && redis_arg_is(a, 2, "TYPE"))
        error = redis_client_type(redis_arg(a, 3), &f.type, text, sizeof text);
    else if (a->n > 3 && redis_arg_is(a, 2, "ID"))
        error = take_ids(a, &ids);
    else if (a->n != 2)
        error = "ERR syntax error";
    f.ids = buf_slice(&ids);
    if (error)
        redis_fail(cmd, error);
    else
        redis_clients_ask(cmd, &f, on_listed);
    buf_release(&ids);
}
