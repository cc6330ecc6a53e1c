/* table.c - the frontend's view of proto/call/table/, and lookup by name. */
#include "node/front/redis/redis.h"

#include <assert.h>

#include "node/front/redis/admin/clients.h"
#include "node/front/redis/admin/durability.h"
#include "node/front/redis/call.h"
#include "node/front/redis/commands/block.h"
#include "node/front/redis/commands/function.h"
#include "node/front/redis/commands/script.h"
#include "node/front/redis/pubsub/pubsub_private.h"
#include "node/front/redis/stats/slowlog.h"
#include "node/front/redis/stats/totals.h"

/* Flags and contexts, as the table names them. */
enum {
    WRITE = REDIS_WRITE,
    READONLY = REDIS_READONLY,
    ADMIN = REDIS_ADMIN,
    FAST = REDIS_FAST,
    LOADING = REDIS_LOADING,
    STALE = REDIS_STALE,
    NOSCRIPT = REDIS_NOSCRIPT,
    ALONE = REDIS_ALONE,
    HIDDEN = REDIS_HIDDEN,
    ALWAYS = REDIS_ALWAYS,
    NO_MULTI = REDIS_NO_MULTI,
    BLOCKING = REDIS_BLOCKING,
    DENYOOM = REDIS_DENYOOM,
    SCRIPT = REDIS_SCRIPT,
    PUBSUB = REDIS_PUBSUB,
    PUBLISHES = REDIS_PUBLISHES,
    SUBSCRIBES = REDIS_SUBSCRIBES,
    EVENTS = REDIS_EVENTS,
    TRANSACTION = REDIS_TRANSACTION,
    PREPARES = REDIS_PREPARES,
    CHANGES_CONNECTION = REDIS_CHANGES_CONNECTION,
    CHANGES_USERS = REDIS_CHANGES_USERS,
    FLUSHES = REDIS_FLUSHES,
    SCANS = REDIS_SCANS,
    RENAMES = REDIS_RENAMES,
    PER_KEY = REDIS_PER_KEY,
    SCRIPT_RO = REDIS_SCRIPT_RO,
    UNMONITORED = REDIS_UNMONITORED,
    BEFORE_LOGIN = REDIS_BEFORE_LOGIN,
    WHILE_SUBSCRIBED = REDIS_WHILE_SUBSCRIBED,
    ON_SENTINEL = REDIS_ON_SENTINEL,
    IN_HTTP_GET = REDIS_IN_HTTP_GET,
    IN_BATCH = REDIS_IN_BATCH,
};

#define NOW(handler) .now = redis_##handler
#define START(handler) .start = redis_##handler
#define PLAIN .start = NULL
#define OWN(handler, how) START(handler), .flags = (how)
#define INSIDE .start = NULL
#define APART(handler, right, how) OWN(handler, (how) | HIDDEN), .need = (right)

/* complete_call() fills in the rows of calls. */
static const struct redis_command rows[] = {
#define CALL(constant, number, name, function, family, arity, traits, first,   \
             last, step, counted, level, categories, front, ...)               \
    {name, arity, front},
#define COMMAND(name, arity, first, last, step, handler, categories, right,    \
                flags, where, ...)                                             \
    {name, arity, flags, first, last, step, handler, .contexts = (where),      \
     .need = (right)},
#define SUBCOMMAND(name, arity, categories, front, ...) {name, arity, front},
#include "proto/call/table/commands.def"
    /* What a browser that was made to send a request here says: whoever made it
     * must not get commands in by the lines behind. */
    {.name = "post", .flags = REDIS_ATTACK | HIDDEN},
    {.name = "host:", .flags = REDIS_ATTACK | HIDDEN},
};

static struct redis_command all[ARRAY_LEN(rows)];
const struct redis_command *const redis_commands = all;
unsigned redis_commands_count;

enum { NAME_MAX_SIZE = 20, TABLE_SIZE = 1024 };

static unsigned hash(const uint8_t *name, size_t size)
{
    unsigned h = 5381;

    for (size_t i = 0; i < size; i++)
        h = h * 33 ^ (name[i] | 0x20); /* capitals and small alike */
    return (h ^ h >> 8) % TABLE_SIZE;
}

static const struct redis_command *table[TABLE_SIZE];

static void table_add(const struct redis_command *c)
{
    unsigned at = hash((const uint8_t *)c->name, strlen(c->name));

    assert(strlen(c->name) <= NAME_MAX_SIZE);
    while (table[at])
        at = (at + 1) % TABLE_SIZE;
    table[at] = c;
}

static void complete_call(struct redis_command *c, const struct call_kind *k)
{
    c->call = k;
    c->need = NEED_KEYS;
    c->first = (int)k->first;
    c->last = (int)k->last;
    c->step = (int)k->step;
    c->flags |= (k->traits & CALL_WRITES ? WRITE : READONLY) |
                (k->traits & CALL_ADDS ? REDIS_DENYOOM : 0) |
                (k->traits & CALL_FAST ? FAST : 0) |
                (k->traits & CALL_BLOCKS ? REDIS_BLOCKING : 0);
    if (!c->start)
        c->start = k->traits & CALL_BLOCKS ? redis_block : redis_call;
}

/* Sets the range of rows that holds the subcommands with their own handlers. */
static void find_subs(struct redis_command *c)
{
    size_t size = strlen(c->name);

    for (const struct redis_command *s = rows; s < rows + ARRAY_LEN(rows); s++)
        if (s->start && !strncmp(s->name, c->name, size) &&
            s->name[size] == '|') {
            c->subs = c->subs ? c->subs : s;
            c->n_subs = (unsigned)(s - c->subs) + 1;
        }
}

static void add_row(const struct redis_command *row)
{
    const struct call_kind *k = call_kind_named(slice_str(row->name));
    struct redis_command *c = &all[redis_commands_count];

    if (row->flags & HIDDEN) {
        table_add(row);
        return;
    }
    *c = *row;
    if (k)
        complete_call(c, k);
    find_subs(c);
    table_add(c);
    redis_commands_count++;
}

void redis_table_init(void)
{
    static_assert(ARRAY_LEN(all) < TABLE_SIZE / 2, "few names fall together");

    if (redis_commands_count)
        return;
    /* GET, SET and the like go first, so that they win hash collisions. */
    for (unsigned i = 0; i < ARRAY_LEN(rows); i++)
        if (rows[i].start && !strchr(rows[i].name, '|'))
            add_row(&rows[i]);
    for (unsigned i = 0; i < ARRAY_LEN(rows); i++)
        if (!rows[i].start && !strchr(rows[i].name, '|'))
            add_row(&rows[i]);
}

static bool same(struct slice name, const char *small)
{
    for (size_t i = 0; i < name.size; i++) {
        uint8_t c = name.data[i];
        if (c >= 'A' && c <= 'Z')
            c += 'a' - 'A';
        if (!small[i] || c != (uint8_t)small[i])
            return false;
    }
    return !small[name.size];
}

const struct redis_command *redis_command_find(struct slice name)
{
    unsigned at;

    if (name.size > NAME_MAX_SIZE)
        return NULL;
    at = hash(name.data, name.size);
    for (; table[at]; at = (at + 1) % TABLE_SIZE)
        if (same(name, table[at]->name))
            return table[at];
    return NULL;
}

static const struct redis_command *sub_of(const struct redis_command *what,
                                          const struct redis_args *a)
{
    size_t prefix = redis_arg(a, 0).size + 1;

    for (unsigned i = 0; i < what->n_subs; i++) {
        const struct redis_command *s = &what->subs[i];
        if (!s->start || !same(redis_arg(a, 1), s->name + prefix))
            continue;
        /* Only this form of CONFIG SET changes the cluster map. */
        if (s->start != redis_notify_set ||
            (a->n == 4 && redis_arg_is(a, 2, "NOTIFY-KEYSPACE-EVENTS")))
            return s;
    }
    return what;
}

const struct redis_command *redis_command_of(const struct redis_args *a)
{
    const struct redis_command *what = redis_command_find(redis_arg(a, 0));

    return what && what->subs && a->n > 1 ? sub_of(what, a) : what;
}

bool redis_arity_fits(const struct redis_command *what, uint32_t n)
{
    return what->arity < 0 ? n >= (uint32_t)-what->arity
                           : n == (uint32_t)what->arity;
}
