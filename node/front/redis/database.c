/* database.c - SELECT, and the creation of databases; see database.h.
 *
 * Database 0 is the keyspace "default", and database N is "dbN". To clients,
 * all databases always exist. The first write to a database creates its
 * keyspace with all keys in one group (proto/slot.h), unless an operator has
 * created it differently. Reads do not create it, because tools inspect every
 * database. WATCH does, because only a leader can later confirm that a key has
 * stayed absent.
 *
 * Each event loop has at most one creation request per database in flight.
 * Concurrent requests from other loops and nodes create only one keyspace. A
 * write waits for the keyspace as it would for a leader (retry.c), and is never
 * executed in another database.
 *
 * A failed request is repeated ten times a second. The audit log records one
 * request a minute, and always the one that succeeded. */
#include "node/front/redis/redis.h"

#include <stdckdint.h>
#include <stdio.h>

#include "node/front/audit.h"
#include "node/front/redis/admin/cluster.h"
#include "proto/base/log.h"
#include "proto/map/map_group.h"
#include "proto/op/keyspace.h"
#include "proto/op/round.h"
#include "proto/slot.h"

enum {
    CREATE_MS = 5000,
    PAUSE_MS = 100, /* delay between a reply and the next request */
    REFUSAL_MS = 1000, /* how long a refusal is cached */
};

struct slice redis_keyspace_in(const struct loop *l, unsigned database,
                               char *text)
{
    const struct map_keyspace *k;

    if (database < REDIS_DATABASES)
        return redis_keyspace(database, text);
    k = map_keyspace_find(shard_map(l->shard), database - REDIS_DATABASES);
    snprintf(text, REDIS_KEYSPACE_SIZE, "%s",
             k && k->state == KEYSPACE_ACTIVE ? k->name : "(dropped)");
    return slice_str(text);
}

bool redis_database_named(const struct loop *l, struct slice name,
                          unsigned *database)
{
    char text[REDIS_KEYSPACE_SIZE];
    const struct map_keyspace *k;

    if (slice_equal(name, slice_str("default")))
        name.size = 0;
    for (*database = 0; *database < REDIS_DATABASES; ++*database)
        if (slice_equal(name, redis_keyspace(*database, text)))
            return true;
    k = l->shard ? map_keyspace_named(shard_map(l->shard), name) : NULL;
    return k && !ckd_add(database, k->id, *database);
}

static const struct map_keyspace *keyspace_of(const struct loop *l,
                                              unsigned database)
{
    char name[REDIS_KEYSPACE_SIZE];

    return l->shard ? map_keyspace_named(shard_map(l->shard),
                                         redis_keyspace_in(l, database, name))
                    : NULL;
}

uint16_t redis_slot(const struct loop *l, unsigned database, struct slice key)
{
    const struct map_keyspace *k = database ? keyspace_of(l, database) : NULL;

    return k ? slot_in(k->id, key) : slot_of(key);
}

uint32_t redis_home(const struct loop *l, unsigned database)
{
    const struct map_keyspace *k = database ? keyspace_of(l, database) : NULL;

    return k && keyspace_is_together(k->id)
               ? shard_map(l->shard)->owner[slot_in(k->id, slice_of("", 0))]
               : 0;
}

bool redis_is_spread(const struct loop *l, unsigned database)
{
    const struct map_keyspace *k = database ? keyspace_of(l, database) : NULL;

    return !database || (k && !keyspace_is_together(k->id));
}

bool redis_has_quota(const struct loop *l, unsigned database)
{
    const struct map_keyspace *k = keyspace_of(l, database);

    return k && (k->keys_max || k->bytes_max) && !k->evict;
}

bool redis_is_atomic(const struct loop *l, unsigned database)
{
    return l->shard &&
           (!redis_is_spread(l, database) || keyspace_of(l, database)->atomic);
}

const char *redis_maxmemory(const struct redis_client *c, uint64_t *bytes)
{
    static const char *const names[] = {[EVICT_NONE] = "noeviction",
                                        [EVICT_TTL] = "volatile-ttl",
                                        [EVICT_OLDEST] = "allkeys-lrm",
                                        [EVICT_UNUSED] = "allkeys-lru",
                                        [EVICT_VOLATILE_LRU] = "volatile-lru"};
    const struct map_keyspace *k = keyspace_of(c->door->l, c->database);

    *bytes = k ? k->bytes_max : 0;
    return names[k ? k->evict : EVICT_NONE];
}

uint16_t redis_route(const struct loop *l, unsigned database,
                     const struct operation *o)
{
    const struct map_keyspace *k;

    if (!(o->flags & OPERATION_ANY_GROUP))
        return redis_slot(l, database, o->key);
    k = keyspace_of(l, database);
    return round_slot(k ? k->id : 0);
}

bool redis_has(const struct redis_client *c, unsigned database,
               const struct map_group *g, bool visible)
{
    uint32_t home = redis_home(c->door->l, database);

    /* A database that lives in one group (`home`) has keys only there. The meta
     * group (ID 0) and a group that is being created have none. */
    if (home ? g->id != home : !g->id || !map_group_is_created(g))
        return false;
    return !visible || redis_sees_group(c, g);
}

/* ---- creating a database ---- */

/* Builds the creating operation, which borrows from `name` and `value`. */
static struct operation create_operation(unsigned database,
                                         char name[REDIS_KEYSPACE_SIZE],
                                         struct buf *value)
{
    const struct keyspace_change change = {.action = KEYSPACE_CREATE,
                                           .set = KEYSPACE_SET_TOGETHER};

    keyspace_change_encode(&change, value);
    return (struct operation){.op = OP_KEYSPACE,
                              .key = redis_keyspace(database, name),
                              .value = buf_slice(value)};
}

static void audit_question(struct redis_database *b, unsigned database)
{
    char name[REDIS_KEYSPACE_SIZE];
    struct buf value = {0};
    const struct operation o = create_operation(database, name, &value);

    audit_request(slice_str(b->user), b->from, database, &o);
    b->audited = true;
    b->audited_at = node_now();
    buf_release(&value);
}

static void request_creation(struct redis_client *c, unsigned database)
{
    struct redis *d = c->door;
    struct redis_database *b = &d->databases[database];
    struct slice user = login_context_name(&c->pass);
    instant now = node_now();
    char name[REDIS_KEYSPACE_SIZE];
    struct buf value = {0};
    struct request q = {
        .from = {.conn = origin_conn(c->generation, c->place, FRONTEND_REDIS),
                 .id = database, .tag = REDIS_TAG_DATABASE},
        .operation = create_operation(database, name, &value),
        .deadline = instant_add(now, MS(CREATE_MS)),
    };

    b->asked = true;
    b->audited = false;
    snprintf(b->user, sizeof b->user, "%.*s", (int)user.size,
             (const char *)user.data);
    memcpy(b->from, c->pass.from, sizeof b->from);
    if (!b->audited_at.ms ||
        instant_since(now, b->audited_at).ms >= AUDIT_EVERY_MS)
        audit_question(b, database);
    authorize_internal(d->l, &q, now); /* may reply synchronously */
    buf_release(&value);
}

enum status redis_database_ready(struct redis_client *c, unsigned database)
{
    struct redis_database *b;

    if (!database || keyspace_of(c->door->l, database))
        return STATUS_OK;
    if (database >= REDIS_DATABASES)
        return STATUS_NO_KEYSPACE;
    b = &c->door->databases[database];
    if (b->refused && instant_since(node_now(), b->at).ms < REFUSAL_MS)
        return b->refused;
    if (!b->asked && instant_since(node_now(), b->at).ms >= PAUSE_MS)
        request_creation(c, database);
    return STATUS_UNAVAILABLE;
}

/* Creates a missing database for the write `o`, if the user has the rights.
 * They are checked here because the usual authorization sees a write only once
 * its keyspace exists. The check made when the command arrived (admin/rights.h)
 * is not enough: the keyspace may have been dropped or a right revoked since
 * then. */
enum status redis_database_for(struct redis_cmd *cmd, const struct operation *o)
{
    struct redis_client *c = cmd->client;
    const char *why;
    enum lack lack;

    if (!cmd->database || keyspace_of(c->door->l, cmd->database))
        return STATUS_OK;
    lack = o->op == OP_EVAL
               ? rights_lack_for_first_script(c->pass.who)
               : rights_lack_for(c->pass.who, RIGHTS_NO_KEYSPACE, o);
    return lack ? authorize_deny(&c->pass, lack, cmd->what->name, &why)
                : redis_database_ready(c, cmd->database);
}

void redis_database_created(struct redis *d, uint64_t database,
                            const struct operation_reply *r)
{
    struct redis_database *b = &d->databases[database];

    if (r->status == STATUS_OK && !b->audited)
        audit_question(b, (unsigned)database);
    if (b->audited)
        audit_reply(slice_str(b->user), b->from, database, OP_KEYSPACE, r);
    b->asked = false;
    b->at = node_now();
    b->refused = r->status == STATUS_READONLY ? r->status : STATUS_OK;
    if (r->status == STATUS_OK || r->status == STATUS_EXISTS)
        redis_retry_soon(d);
    else if (r->status != b->told) /* log a repeated failure only once */
        log_warn("database_not_made", "database=%u status=%s",
                 (unsigned)database, status_name(r->status));
    b->told = r->status;
}

/* ---- commands ---- */

void redis_select(struct redis_client *c, const struct redis_args *a,
                  struct buf *out)
{
    int64_t n;

    if (!resp_to_integer(redis_arg(a, 1), &n)) {
        redis_error(out, "ERR value is not an integer or out of range");
    } else if (n < INT32_MIN || n > INT32_MAX) {
        redis_error(out, "ERR value is out of range, value must between "
                         "-2147483648 and 2147483647");
    } else if (n < 0 || n >= REDIS_DATABASES) {
        redis_error(out, "ERR DB index is out of range");
    } else {
        c->database = (unsigned)n;
        resp_simple(out, "OK");
    }
}

/* Refuses MOVE and SWAPDB, because no operation spans two databases. */
void redis_no_move(struct redis_client *c, const struct redis_args *a,
                   struct buf *out)
{
    (void)c;
    (void)a;
    redis_error(out, "ERR keys cannot be moved or swapped between databases in "
                     "one step; use DUMP and RESTORE");
}
