/* commands.c - the commands of the Sentinel port.
 *
 * A sentinel that cannot name a master answers as if it did not know the name.
 * Most clients then try the next sentinel; some give up on other errors. See
 * also redis_sentinel_turns_away(). */
#include "node/front/redis/sentinel/sentinel_private.h"

#include <stdio.h>

#include "node/front/audit.h"
#include "node/front/redis/admin/cluster.h"
#include "node/front/redis/admin/info.h"
#include "node/front/redis/pubsub/pubsub_private.h"
#include "proto/call/calls.h"

enum {
    SUBSCRIPTIONS_MAX = 64, /* per client; Redis Sentinel has fewer channels */
    FIELD_SIZE = 12,        /* an unsigned number as text */
};

/* The inputs for a reply about one master name. */
struct lookup {
    const struct sentinel_view *view;
    struct slice name;
    const struct sentinel_node *master;
    unsigned protocol;
    unsigned offset; /* for next_master(): see sentinel_offset() */
};

static unsigned count_others(const struct sentinel_view *v,
                             enum sentinel_state at_least)
{
    unsigned n = 0;

    for (unsigned i = 0; i < v->n; i++)
        n += v->nodes[i].sentinel.host[0] && v->nodes[i].state >= at_least;
    return n;
}

static bool is_replica(const struct lookup *x, unsigned i)
{
    return sentinel_view_is_replica(x->view, x->view->nodes[i].id,
                                    x->master->id);
}

static unsigned count_replicas(const struct lookup *x)
{
    unsigned n = 0;

    for (unsigned i = 0; i < x->view->n; i++)
        n += is_replica(x, i);
    return n;
}

/* ---- replies ---- */

static void write_number(struct buf *out, unsigned number)
{
    char text[FIELD_SIZE];

    snprintf(text, sizeof text, "%u", number);
    resp_bulk_text(out, text);
}

static void text_field(struct buf *out, const char *name, const char *value)
{
    resp_bulk_text(out, name);
    resp_bulk_text(out, value);
}

static void number_field(struct buf *out, const char *name, unsigned value)
{
    resp_bulk_text(out, name);
    write_number(out, value);
}

static void write_master(const struct lookup *x, struct buf *out)
{
    unsigned others = count_others(x->view, SENTINEL_UNREACHABLE);
    char id[REDIS_NODE_ID_SIZE];

    redis_format_node_id(x->master->directory, x->master->id, id);
    resp_map(out, x->protocol, 10);
    resp_bulk_text(out, "name");
    resp_bulk(out, x->name);
    text_field(out, "ip", x->master->redis.host);
    number_field(out, "port", x->master->redis.port);
    text_field(out, "runid", id);
    text_field(out, "flags", "master");
    number_field(out, "down-after-milliseconds", SENTINEL_SILENT_MS);
    text_field(out, "role-reported", "master");
    number_field(out, "num-slaves", count_replicas(x));
    number_field(out, "num-other-sentinels", others);
    number_field(out, "quorum", (others + 1) / 2 + 1);
}

static void write_address(const struct lookup *x, struct buf *out)
{
    resp_array(out, 2);
    resp_bulk_text(out, x->master->redis.host);
    write_number(out, x->master->redis.port);
}

static void write_sentinels(const struct lookup *x, struct buf *out)
{
    char id[REDIS_NODE_ID_SIZE];

    resp_array(out, count_others(x->view, SENTINEL_UNREACHABLE));
    for (unsigned i = 0; i < x->view->n; i++) {
        const struct sentinel_node *node = &x->view->nodes[i];
        if (!node->sentinel.host[0])
            continue;
        redis_format_node_id(node->directory, node->id, id);
        resp_map(out, x->protocol, 5);
        text_field(out, "name", id);
        text_field(out, "ip", node->sentinel.host);
        number_field(out, "port", node->sentinel.port);
        text_field(out, "runid", id);
        text_field(out, "flags", node->state == SENTINEL_UNREACHABLE
                                     ? "s_down,sentinel,disconnected"
                                     : "sentinel");
    }
}

static void write_replicas(const struct lookup *x, struct buf *out)
{
    char id[REDIS_NODE_ID_SIZE], name[ADDRESS_MAX + 1];

    resp_array(out, count_replicas(x));
    for (unsigned i = 0; i < x->view->n; i++) {
        const struct sentinel_node *node = &x->view->nodes[i];
        struct address at = node->redis;
        if (!is_replica(x, i))
            continue;
        at.port = node->replica_port;
        redis_format_node_id(node->directory, node->id | REDIS_REPLICA_ID, id);
        address_format(&at, name);
        resp_map(out, x->protocol, 9);
        text_field(out, "name", name);
        text_field(out, "ip", at.host);
        number_field(out, "port", at.port);
        text_field(out, "runid", id);
        text_field(out, "flags", "slave");
        text_field(out, "role-reported", "slave");
        text_field(out, "master-link-status", "ok");
        text_field(out, "master-host", x->master->redis.host);
        number_field(out, "master-port", x->master->redis.port);
    }
}

static void write_quorum(const struct lookup *x, struct buf *out)
{
    char text[64];

    snprintf(text, sizeof text, "OK %u usable Sentinels",
             count_others(x->view, SENTINEL_DOWN) + 1);
    resp_simple(out, text);
}

/* ---- SENTINEL ---- */

static void look_up(struct redis_client *c, const struct redis_args *a,
                    void (*write)(const struct lookup *, struct buf *),
                    struct buf *out)
{
    struct sentinel *s = c->door->sentinel;
    struct lookup x = {.name = redis_arg(a, 2), .protocol = c->protocol};

    _Static_assert(SENTINEL_NAME_BYTES_MAX == 128, "the error names it");
    if (!sentinel_name_is_valid(x.name)) {
        redis_error(out, "ERR a master name has 1 to 128 bytes, without spaces "
                         "or control characters");
        return;
    }
    sentinel_remember(s, x.name);
    x.view = sentinel_lock(s);
    x.master = sentinel_master(s, x.view, x.name, sentinel_offset(c));
    if (x.master)
        write(&x, out);
    else if (write != write_address)
        redis_error(out, "ERR No such master with that name: this node is "
                         "starting, is cut off, is part of a standby, or sees "
                         "no node that serves");
    else if (c->protocol == 2)
        buf_append(out, "*-1\r\n", 5);
    else
        resp_null(out, c->protocol);
    sentinel_unlock(s);
}

static void get_address(struct redis_client *c, const struct redis_args *a,
                        struct buf *out)
{
    look_up(c, a, write_address, out);
}

static void get_master(struct redis_client *c, const struct redis_args *a,
                       struct buf *out)
{
    look_up(c, a, write_master, out);
}

static void get_sentinels(struct redis_client *c, const struct redis_args *a,
                          struct buf *out)
{
    look_up(c, a, write_sentinels, out);
}

static void get_replicas(struct redis_client *c, const struct redis_args *a,
                         struct buf *out)
{
    look_up(c, a, write_replicas, out);
}

static void check_quorum(struct redis_client *c, const struct redis_args *a,
                         struct buf *out)
{
    look_up(c, a, write_quorum, out);
}

/* Returns the number of master names, or 0 if no node can be a master. The
 * caller must hold the lock. */
static unsigned count_masters(const struct sentinel *s,
                              const struct sentinel_view *view)
{
    unsigned n = 0;

    for (unsigned at = 0; sentinel_next_name(s, &at);)
        n++;
    return sentinel_view_has_master(view) ? n : 0;
}

/* Sets the next name and its master in `x`, or returns false at the end. The
 * caller must hold the lock. */
static bool next_master(const struct sentinel *s, unsigned *at,
                        struct lookup *x)
{
    const char *name = sentinel_next_name(s, at);

    if (!name)
        return false;
    x->name = slice_str(name);
    x->master = sentinel_master(s, x->view, x->name, x->offset);
    return x->master != NULL;
}

static void get_masters(struct redis_client *c,
                        const struct redis_args *a UNUSED, struct buf *out)
{
    struct sentinel *s = c->door->sentinel;
    struct lookup x = {.protocol = c->protocol, .offset = sentinel_offset(c)};

    /* Record the first configured master name as requested, although this
     * command names none. Nodes exchange the requested names, and infer from
     * them that Sentinel clients exist. */
    sentinel_remember(s, slice_str(s->shared->configured.v[0].text));
    x.view = sentinel_lock(s);
    resp_array(out, count_masters(s, x.view));
    for (unsigned at = 0; next_master(s, &at, &x);)
        write_master(&x, out);
    sentinel_unlock(s);
}

static void get_id(struct redis_client *c, const struct redis_args *a UNUSED,
                   struct buf *out)
{
    const struct node *n = c->door->l->node;
    char id[REDIS_NODE_ID_SIZE];

    if (!c->door->l->shard) {
        redis_status_error(out, STATUS_NOT_INITIALISED);
        return;
    }
    redis_format_node_id(n->dir.directory, n->id, id);
    resp_bulk_text(out, id);
}

static const char *rebalance_refusal(struct redis_client *c)
{
    const char *why;

    if (authorize_allows(&c->pass, RIGHT_OPERATE, "sentinel|rebalance", &why) !=
        STATUS_OK)
        return c->pass.who ? "NOPERM this user has no permissions to run the "
                             "'sentinel|rebalance' command"
                           : "NOAUTH Authentication required.";
    return NULL;
}

static void rebalance(struct redis_client *c, const struct redis_args *a UNUSED,
                      struct buf *out)
{
    struct sentinel *s = c->door->sentinel;
    const char *name, *refusal = rebalance_refusal(c);
    const struct sentinel_view *view = sentinel_lock(s);
    unsigned moved = 0;

    if (!refusal && (!view->confirmed || !sentinel_view_has_master(view)))
        refusal = "TRYAGAIN not executed: this node is starting, is cut off, "
                  "is part of a standby, or sees no node that serves";
    for (unsigned at = 0; !refusal && (name = sentinel_next_key(s, &at));)
        moved += sentinel_assignments_rebalance(&s->shared->assignments, view,
                                                slice_str(name));
    sentinel_unlock(s);
    if (refusal) {
        redis_error(out, refusal);
        return;
    }
    audit_node_request(login_context_name(&c->pass), c->pass.from,
                       "SENTINEL_REBALANCE");
    resp_integer(out, moved);
}

static void sentinel(struct redis_client *c, const struct redis_args *a,
                     struct buf *out)
{
    static const struct redis_sub subs[] = {
        {"get-master-addr-by-name", get_address, 3},
        {"master", get_master, 3},
        {"masters", get_masters, 2},
        {"sentinels", get_sentinels, 3},
        {"replicas", get_replicas, 3},
        {"slaves", get_replicas, 3},
        {"ckquorum", check_quorum, 3},
        {"myid", get_id, 2},
        {"rebalance", rebalance, 2},
    };

    if (redis_arg_is(a, 1, "FAILOVER"))
        redis_error(out, "ERR SENTINEL FAILOVER is not supported: use "
                         "`coatcheck node drain` to move clients off a node");
    else
        redis_sub(subs, ARRAY_LEN(subs), "sentinel", c, a, out);
}

/* ---- other commands ---- */

static void role(struct redis_client *c, const struct redis_args *a UNUSED,
                 struct buf *out)
{
    struct sentinel *s = c->door->sentinel;
    struct lookup x = {.view = sentinel_lock(s)};

    resp_array(out, 2);
    resp_bulk_text(out, "sentinel");
    resp_array(out, count_masters(s, x.view));
    for (unsigned at = 0; next_master(s, &at, &x);)
        resp_bulk(out, x.name);
    sentinel_unlock(s);
}

static void append(struct buf *out, const char *text)
{
    buf_append(out, text, strlen(text));
}

static void info_sentinel(const struct redis_client *c, struct buf *out)
{
    struct sentinel *s = c->door->sentinel;
    struct lookup x = {.offset = sentinel_offset(c), .view = sentinel_lock(s)};
    char text[SENTINEL_NAME_BYTES_MAX + ADDRESS_MAX + 100];

    snprintf(text, sizeof text,
             "%s# Sentinel\r\nsentinel_masters:%u\r\nsentinel_tilt:0\r\n",
             out->size ? "\r\n" : "", count_masters(s, x.view));
    append(out, text);
    for (unsigned at = 0, i = 0; next_master(s, &at, &x); i++) {
        char name[SENTINEL_NAME_BYTES_MAX + 1] = "";
        /* Any client can add a name, so it must not add fields or lines. Some
         * parsers also break lines at Unicode's separators. */
        for (size_t k = 0; k < x.name.size; k++) {
            const uint8_t b = x.name.data[k];
            name[k] = (char)(b > '~' || b == ',' || b == '=' ? '_' : b);
        }
        snprintf(text, sizeof text, "master%u:name=%s,status=ok,"
                 "address=%s:%u,slaves=%u,sentinels=%u\r\n", i, name,
                 x.master->redis.host, x.master->redis.port, count_replicas(&x),
                 count_others(x.view, SENTINEL_UNREACHABLE) + 1);
        append(out, text);
    }
    sentinel_unlock(s);
}

static bool wants_section(const struct redis_args *a, const char *section)
{
    for (uint32_t i = 1; i < a->n; i++)
        if (redis_arg_is(a, i, section) || redis_arg_is(a, i, "DEFAULT") ||
            redis_arg_is(a, i, "ALL") || redis_arg_is(a, i, "EVERYTHING"))
            return true;
    return a->n == 1;
}

static void info(struct redis_client *c, const struct redis_args *a,
                 struct buf *out)
{
    struct buf text = {0};

    if (wants_section(a, "SERVER")) {
        append(&text, "# Server\r\n");
        redis_info_server(c, &text);
    }
    if (wants_section(a, "SENTINEL"))
        info_sentinel(c, &text);
    resp_verbatim(out, c->protocol, buf_slice(&text));
    buf_release(&text);
}

/* Handles CLIENT. CLIENT TRACKING is accepted and ignored, because some
 * libraries send it on every connection, and no key can be read on this
 * port. */
static void client(struct redis_client *c, const struct redis_args *a,
                   struct buf *out)
{
    if (a->n > 2 && redis_arg_is(a, 1, "TRACKING"))
        resp_simple(out, "OK");
    else
        redis_client_command(c, a, out);
}

#define OWN(function, words)                                                   \
    {#function, words, .now = (function), .contexts = REDIS_ON_SENTINEL,       \
     .need = NEED_LOGIN}
static const struct redis_command own[] = {
    OWN(sentinel, -2), OWN(role, 1), OWN(info, -1), OWN(client, -2)};

const struct redis_command *redis_sentinel_command(const struct redis_args *a)
{
    const struct redis_command *what = redis_command_of(a);
    struct slice name = what ? slice_str(what->name) : redis_arg(a, 0);

    for (unsigned i = 0; i < ARRAY_LEN(own); i++)
        if (call_word_is(name, own[i].name))
            return &own[i];
    return what;
}

const char *redis_sentinel_refusal(const struct redis_client *c,
                                   const struct redis_command *what,
                                   const struct redis_args *a)
{
    _Static_assert(SUBSCRIPTIONS_MAX == 64, "the error names it");
    if (what->flags & REDIS_ATTACK) /* the caller closes the connection */
        return NULL;
    if (!(what->contexts & REDIS_ON_SENTINEL))
        return "ERR unknown command on the Sentinel port: send it to the "
               "address that SENTINEL GET-MASTER-ADDR-BY-NAME returns";
    if (what->flags & REDIS_SUBSCRIBES &&
        c->subscriber.all + a->n - 1 > SUBSCRIPTIONS_MAX)
        return "ERR not executed: a connection to the Sentinel port has at "
               "most 64 subscriptions";
    return NULL;
}
