/* traffic.c - finds the keys of a sampled command or reply; see traffic.h.
 *
 * The keys of a command share its bytes equally, except where each key has its
 * own value: in MSET, and in the replies of MGET and EXEC. */
#include "node/front/redis/stats/traffic.h"

#include "node/front/redis/call.h"
#include "proto/call/eval.h"

struct visit {
    struct top_meter *meter;
    const struct redis_args *a; /* of a request */
    bool pairs;                 /* a value follows each key */
    const struct slice *words;  /* the kept arguments of a reply's command */
    struct reader values;       /* the rest of an MGET's reply */
    size_t weight;              /* of a key, if there are no `values` */
};

static bool uses_keyspace(const struct redis_command *what)
{
    return what && !(what->flags & REDIS_PUBSUB) &&
           (what->first ||
            what->flags & (REDIS_READONLY | REDIS_WRITE | REDIS_SCRIPT));
}

static void record(const struct redis_client *c,
                   const struct redis_command *what, unsigned database)
{
    char text[REDIS_KEYSPACE_SIZE];
    struct slice keyspace = redis_keyspace_in(c->door->l, database, text);

    traffic_record(c->door->l, &c->pass,
                   uses_keyspace(what) ? &keyspace : NULL);
}

/* ---- requests ---- */

static bool add_argument(void *arg, uint32_t place, unsigned use UNUSED)
{
    const struct visit *v = arg;
    struct slice key = redis_arg(v->a, place);

    top_meter_key(v->meter, key,
                  v->pairs && place + 1 < v->a->n
                      ? key.size + redis_arg(v->a, place + 1).size
                      : 1);
    return true;
}

void redis_traffic_record_request(struct redis_client *c,
                                  const struct redis_args *a)
{
    const struct redis_command *what = redis_command_of(a);
    struct visit v = {.meter = &c->door->l->top, .a = a};
    struct buf room = {0};

    if (uses_keyspace(what) && redis_arity_fits(what, a->n)) {
        v.pairs = what->step == 2;
        redis_each_key(what, a, &room, add_argument, &v);
    }
    record(c, what, c->database);
    buf_release(&room);
}

/* ---- replies ---- */

/* Reads a line of RESP, and returns the number of values nested in it. */
static size_t skip_line(struct reader *r)
{
    uint8_t type = reader_u8(r), c;
    size_t n = 0;

    while ((c = reader_u8(r)) >= '0' && c <= '9')
        n = n * 10 + (c - '0');
    if (c == '-') /* null */
        type = c;
    while (c != '\n' && !r->failed)
        c = reader_u8(r);
    if (type == '$' || type == '=')
        reader_bytes(r, n + 2);
    return type == '%' ? 2 * n : type == '*' || type == '~' ? n : 0;
}

/* Reads a RESP value, and returns its size. */
static size_t skip_value(struct reader *r)
{
    size_t before = reader_left(r);

    for (size_t left = 1; left && !r->failed; left--)
        left += skip_line(r);
    return r->failed ? 1 : before - reader_left(r);
}

static bool add_key(void *arg, struct slice key)
{
    struct visit *v = arg;

    top_meter_key(v->meter, key,
                  reader_left(&v->values) ? skip_value(&v->values) : v->weight);
    return true;
}

static bool add_word(void *arg, uint32_t place, unsigned use UNUSED)
{
    return add_key(arg, ((struct visit *)arg)->words[place]);
}

static void add_kept_keys(struct visit *v, const struct redis_cmd *cmd)
{
    struct buf room = {0};
    struct slice *words = (void *)buf_grow(&room, cmd->n_args * sizeof *words);

    for (uint32_t i = 0; i < cmd->n_args; i++)
        words[i] = redis_kept_arg(cmd, i);
    v->words = words;
    call_keys(&(struct call_words){cmd->what->call, words, cmd->n_args},
              add_word, v);
    buf_release(&room);
}

static void add_exec_keys(struct visit *v, struct slice exec,
                          struct reader results)
{
    /* Visiting more would delay the event loop's heartbeats. Such a reply
     * counts only for its user and keyspace. */
    enum { CALLS_MAX = 65536 };
    const size_t n = skip_line(&results);
    struct operation call;
    struct reader calls;
    struct exec e;

    if (!n || n > CALLS_MAX || exec_decode(exec, &e) != STATUS_OK)
        return;
    calls = reader_of(e.calls);
    while (operation_decode(&calls, &call) == STATUS_OK)
        top_meter_key(v->meter, call.key, skip_value(&results));
}

void redis_traffic_record_reply(const struct redis_cmd *cmd, struct slice reply)
{
    struct visit v = {.meter = &cmd->client->door->l->top,
                      .values = reader_of(slice_str("")), .weight = 1};

    if (cmd->what->start == redis_mget) {
        v.values = reader_of(reply);
        skip_line(&v.values);
    }
    /* cmd->op is valid only if redis_go() has set `answer`. */
    if (cmd->answer && cmd->op.op == OP_EXEC)
        add_exec_keys(&v, cmd->op.value, reader_of(reply));
    else if (cmd->answer)
        operation_user_keys(&cmd->op, add_key, &v);
    else if (cmd->n_args && cmd->what->call)
        add_kept_keys(&v, cmd);
    record(cmd->client, cmd->what, cmd->database);
}
