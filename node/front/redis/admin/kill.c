/* kill.c - CLIENT KILL, CLIENT UNBLOCK: done to clients of this node, on
 * whichever loop. A letter goes round, as in client_list.c. */
#include "node/front/redis/commands/block.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/shell/post.h"

enum order { ORDER_KILL, ORDER_TIMEOUT, ORDER_ERROR };
enum kind { KIND_ANY, KIND_NORMAL, KIND_LISTENER, KIND_NONE };

struct round_of_clients {
    struct post post;
    struct loop *asked;
    uint64_t cmd, asker;  /* ids */
    unsigned next;        /* the loop to ask */
    enum order order;
    bool old_form;        /* CLIENT KILL ADDRESS */

    /* Who is meant; 0 and empty: anybody. */
    uint64_t id;
    enum kind kind;
    char address[ADDRESS_MAX + 1], user[ACCESS_NAME_MAX + 1];
    bool asker_too;

    int64_t count;
    bool has_asker;
};

static bool is_meant(const struct round_of_clients *x,
                     const struct redis_client *c)
{
    char peer[ADDRESS_MAX + 1];

    if (!c->conn || conn_closing(c->conn) || (x->id && c->id != x->id) ||
        (c->id == x->asker && !x->asker_too) ||
        (x->kind && x->kind != (c->subscriber.all ? KIND_LISTENER
                                                  : KIND_NORMAL)) ||
        (x->user[0] && !slice_equal(redis_user(c), slice_str(x->user))))
        return false;
    if (!x->address[0])
        return true;
    conn_peer(c->conn, peer);
    return !strcmp(peer, x->address);
}

static void carry_out(struct round_of_clients *x, struct redis_client *c)
{
    if (x->order != ORDER_KILL) {
        x->count += redis_block_end(c, x->order == ORDER_ERROR);
        return;
    }
    x->count++;
    if (c->id == x->asker)
        x->has_asker = true;
    else
        conn_close(c->conn, STATUS_CLOSED, "CLIENT KILL");
}

static void finish(struct loop *l, const struct round_of_clients *x)
{
    struct redis_cmd *cmd = redis_cmd_of(redis_of(l), x->cmd);
    struct buf *out;

    if (!cmd)
        return;
    if (x->has_asker)
        redis_farewell(cmd->client, NULL);
    out = redis_begin(cmd);
    if (!x->old_form)
        resp_integer(out, x->count);
    else if (x->count)
        resp_simple(out, "OK");
    else
        redis_error(out, "ERR No such client");
    redis_end(cmd);
}

static void run(struct loop *to, struct post *p)
{
    struct round_of_clients *x = CONTAINER_OF(p, struct round_of_clients, post);
    struct node *n = to->node;
    struct redis *d = redis_of(to);

    if (x->next == n->n_loops) {
        finish(to, x);
        free(x);
        return;
    }
    for (uint32_t i = 0; i < d->n_clients; i++)
        if (is_meant(x, d->clients[i]))
            carry_out(x, d->clients[i]);
    x->next++;
    post_to(to, x->next == n->n_loops ? x->asked : &n->loops[x->next], p);
}

static void set_out(struct redis_cmd *cmd, const struct round_of_clients *what)
{
    struct round_of_clients *x = xmalloc(sizeof *x);
    struct loop *l = cmd->client->door->l;

    *x = *what;
    x->post = (struct post){.run = run, .bytes = sizeof *x};
    x->asked = l;
    x->cmd = redis_cmd_id(cmd);
    x->asker = cmd->client->id;
    post_to(l, &l->node->loops[0], &x->post);
}

/* What cannot be a name is nobody's. */
static void take_name(struct round_of_clients *x, struct slice word, char *to,
                      size_t size)
{
    if (!word.size || word.size >= size || memchr(word.data, 0, word.size)) {
        x->id = UINT64_MAX;
        return;
    }
    memcpy(to, word.data, word.size);
    to[word.size] = 0;
}

static const char *take_kind(struct round_of_clients *x, struct slice word,
                             char *text, size_t size)
{
    x->kind = redis_is(word, "NORMAL")   ? KIND_NORMAL
              : redis_is(word, "PUBSUB") ? KIND_LISTENER
                                         : KIND_NONE;
    if (x->kind != KIND_NONE || redis_is(word, "MASTER") ||
        redis_is(word, "REPLICA") || redis_is(word, "SLAVE"))
        return NULL;
    snprintf(text, size, "ERR Unknown client type '%.*s'",
             (int)MIN_OF(word.size, (size_t)64), (const char *)word.data);
    return text;
}

/* NULL, or an error, maybe in `text`. */
static const char *take_filter(struct round_of_clients *x, struct slice name,
                               struct slice word, char *text, size_t size)
{
    int64_t id;

    if (redis_is(name, "TYPE"))
        return take_kind(x, word, text, size);
    if (redis_is(name, "ID")) {
        if (!resp_to_integer(word, &id) || id < 1)
            return "ERR client-id should be greater than 0";
        x->id = MAX_OF(x->id == UINT64_MAX ? x->id : 0, (uint64_t)id);
    } else if (redis_is(name, "ADDR")) {
        take_name(x, word, x->address, sizeof x->address);
    } else if (redis_is(name, "USER")) {
        take_name(x, word, x->user, sizeof x->user);
    } else if (redis_is(name, "SKIPME") &&
               (redis_is(word, "YES") || redis_is(word, "NO"))) {
        x->asker_too = redis_is(word, "NO");
    } else {
        return "ERR syntax error";
    }
    return NULL;
}

void redis_client_kill(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct round_of_clients x = {.old_form = a->n == 3, .asker_too = a->n == 3};
    const char *error = a->n % 2 && !x.old_form ? "ERR syntax error" : NULL;
    char text[120];

    if (x.old_form)
        take_name(&x, redis_arg(a, 2), x.address, sizeof x.address);
    for (uint32_t i = 2; i + 1 < a->n && !error; i += 2)
        error = take_filter(&x, redis_arg(a, i), redis_arg(a, i + 1), text,
                            sizeof text);
    if (error)
        redis_fail(cmd, error);
    else
        set_out(cmd, &x);
}

void redis_client_unblock(struct redis_cmd *cmd, const struct redis_args *a)
{
    bool error = a->n == 4 && redis_arg_is(a, 3, "ERROR");
    int64_t id;

    if (a->n > 4)
        redis_fail(cmd, "ERR unknown subcommand or wrong number of arguments "
                        "for 'unblock'. Try CLIENT HELP.");
    else if (a->n == 4 && !error && !redis_arg_is(a, 3, "TIMEOUT"))
        redis_fail(cmd, "ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
    else if (!resp_to_integer(redis_arg(a, 2), &id))
        redis_fail(cmd, "ERR value is not an integer or out of range");
    else
        set_out(cmd, &(struct round_of_clients){
                         .order = error ? ORDER_ERROR : ORDER_TIMEOUT,
                         .id = id > 0 ? (uint64_t)id : UINT64_MAX});
}
