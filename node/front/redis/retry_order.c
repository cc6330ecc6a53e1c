/* retry_order.c - decides whether a command may be retried, given what its
 * client's earlier and later commands do with its keys. retry.c performs the
 * retry.
 *
 * Invariant: a write is retried only if no later write from the client to one
 * of its keys has been executed, and no copy of one can still be executed. */
#include "node/front/redis/retry_private.h"

#include "proto/call/call_keys.h"

/* Is it still being asked for, other than what is to be asked again? */
static bool is_out(const struct redis_cmd *cmd)
{
    if (cmd->done || !cmd->part_of)
        return !cmd->done && !cmd->is_retrying && !cmd->follows && !cmd->waits;
    return cmd->issued - cmd->answered > cmd->n_again;
}

/* Of hashes of its keys: equal keys of two databases are two. */
static uint64_t seed_of(const struct redis_cmd *cmd)
{
    return cmd->client->door->seed +
           cmd->database * UINT64_C(0x9e3779b97f4a7c15);
}

/* Of a call also those that it only reads. */
static bool visit_part(struct redis_cmd *cmd, uint32_t part,
                       operation_key *visit, void *arg)
{
    struct operation o;

    redis_part_operation(cmd, part, &o);
    if (operation_has_calls(o.op))
        return operation_named_keys(&o, visit, arg);
    return operation_is_write(o.op) ? operation_written_keys(&o, visit, arg)
                                    : visit(arg, o.key);
}

enum parts { PARTS_ALL, PARTS_OVER, PARTS_OPEN };

static bool is_among(const struct redis_cmd *cmd, uint32_t part,
                     enum parts which)
{
    uint32_t at = part % REDIS_WINDOW;
    bool over = part < cmd->first || (part - cmd->first < REDIS_WINDOW &&
                                      cmd->over[at / 64] >> at % 64 & 1);

    return !cmd->part_of || which == PARTS_ALL || over == (which == PARTS_OVER);
}

/* Visit all keys of these of the first `n` parts: a part may write several. */
static void visit_keys(struct redis_cmd *cmd, uint32_t n, enum parts which,
                       operation_key *visit, void *arg)
{
    for (uint32_t i = 0; i < n; i++)
        if (is_among(cmd, i, which) && !visit_part(cmd, i, visit, arg))
            return;
}

/* What later commands do with a key. */
enum seen {
    READ_DONE = 1,
    READ_OUT = 2,      /* nobody can tell yet */
    WRITE_DONE = 4,
    WRITE_OUT = 8,
    WRITE_LOST = 16,   /* nor will anybody, unless it is asked for */
};

struct behind {
    struct redis_keys keys;
    uint32_t all;       /* seen of every key */
    uint32_t any;       /* seen of some key */
    uint64_t buckets;   /* of those keys: they tell quickly of the others */
};

/* Adds a command to the set of later commands, or looks it up there. */
struct comparing {
    struct behind *b;
    struct redis *door;
    uint64_t seed;
    uint32_t seen;
};

static bool add_key(void *arg, struct slice key)
{
    struct comparing *x = arg;

    *redis_keys_at(&x->b->keys, redis_key_hash(x->seed, key)) |= x->seen;
    x->door->looked++;
    return true;
}

static void behind_add(struct behind *b, struct redis_cmd *cmd, uint32_t n,
                       enum parts which, uint32_t seen)
{
    if (!seen)
        return;
    b->any |= seen;
    b->buckets |= cmd->buckets;
    if (cmd->what->flags & REDIS_ALONE) {
        b->all |= seen;
        return;
    }
    visit_keys(cmd, cmd->part_of ? n : 1, which, add_key,
               &(struct comparing){b, cmd->client->door, seed_of(cmd), seen});
}

static bool find_key(void *arg, struct slice key)
{
    struct comparing *x = arg;

    x->seen |= redis_keys_get(&x->b->keys, redis_key_hash(x->seed, key));
    x->door->looked++;
    return x->seen != x->b->any;
}

static uint32_t behind_find(struct behind *b, struct redis_cmd *cmd)
{
    struct comparing x = {b, cmd->client->door, seed_of(cmd), b->all};

    if (!(cmd->buckets & b->buckets))
        return 0;
    if (cmd->what->flags & REDIS_ALONE)
        return b->any;
    if (x.seen != b->any)
        visit_keys(cmd, cmd->part_of ? cmd->n_parts : 1, PARTS_OPEN, find_key,
                   &x);
    return x.seen;
}

/* May a part of it have been executed? */
static bool is_lost(const struct redis_cmd *cmd)
{
    bool lost = status_retry(cmd->refused) == RETRY_UNSAFE || cmd->write.lost;

    for (uint32_t i = 0; i < cmd->n_writes; i++)
        lost |= cmd->writes[i].lost;
    return lost;
}

static bool is_lost_write(const struct redis_cmd *cmd)
{
    return cmd->is_retrying && !cmd->is_read && is_lost(cmd);
}

bool redis_is_voided(const struct redis_cmd *cmd)
{
    bool voided = cmd->write.voided;

    for (uint32_t i = 0; i < cmd->n_writes; i++)
        voided |= cmd->writes[i].voided;
    return voided;
}

/* A rejected command may be retried unless a later command on the same keys was
 * executed meanwhile, because the retry would run after it. (The core rejects
 * the writes that follow a rejected write, so this is rare.) While such a
 * command is unanswered, this cannot be decided.
 *
 * A command whose reply was lost is retried regardless. A group's log has a
 * connection's writes in order, so if the command was executed, it preceded the
 * later ones, and its cached reply is returned. It may also never have been
 * executed: its group rejected it (a full table of cached replies, a full
 * disk), the rejection was lost, and the later write was accepted. A no-op is
 * therefore sent in its place, under its session (proto/given_up.h). The no-op
 * returns the cached reply if there is one, and otherwise ensures that there
 * never will be.
 *
 * If it is the later write that was lost, that write's no-op goes first and
 * this command waits for it. This is the rule of client/engine/order.h. */
static enum redis_verdict verdict_of(const struct redis_cmd *cmd,
                                     uint32_t seen)
{
    uint32_t done = cmd->is_read ? WRITE_DONE : WRITE_DONE | READ_DONE;
    uint32_t out = cmd->is_read ? WRITE_OUT : WRITE_OUT | READ_OUT;

    if (seen & done && !is_lost(cmd))
        return REDIS_RETRY_NEVER;
    if (seen & out)
        return REDIS_RETRY_WAIT;
    if (cmd->in_the_way)
        return REDIS_RETRY_VOID;
    if (seen & WRITE_LOST && !cmd->is_read)
        return REDIS_RETRY_WAIT;
    return seen & done ? REDIS_RETRY_VOID : REDIS_RETRY_NOW;
}

/* Which lost writes share a key with an earlier write that is to be retried? */
static void look_before(struct redis_client *c)
{
    struct behind before = {0};
    struct redis_cmd *cmd;
    unsigned lost = 0;

    TAILQ_FOREACH(cmd, &c->cmds, next) {
        cmd->in_the_way = false;
        lost += is_lost_write(cmd);
    }
    for (cmd = TAILQ_FIRST(&c->cmds); lost; cmd = TAILQ_NEXT(cmd, next)) {
        if (is_lost_write(cmd)) {
            cmd->in_the_way = behind_find(&before, cmd);
            lost--;
        }
        if (cmd->is_retrying && !cmd->is_read)
            behind_add(&before, cmd, cmd->n_parts, PARTS_OPEN, WRITE_OUT);
    }
    redis_keys_release(&before.keys);
}

/* Once through the queue from its end, so that it costs as much as there are
 * keys. */
void redis_look_behind(struct redis_client *c)
{
    struct behind b = {0};
    struct redis_cmd *cmd;

    look_before(c);
    TAILQ_FOREACH_REVERSE(cmd, &c->cmds, redis_cmds, next) {
        uint32_t done = cmd->is_read ? READ_DONE : WRITE_DONE;
        uint32_t out = cmd->is_read ? READ_OUT : WRITE_OUT;
        if (cmd->is_retrying)
            cmd->verdict = (uint8_t)verdict_of(cmd, behind_find(&b, cmd));
        behind_add(&b, cmd, cmd->issued, PARTS_OVER, cmd->touched ? done : 0);
        behind_add(&b, cmd, cmd->issued, PARTS_OPEN,
                   (is_out(cmd) ? out : 0) |
                       (is_lost_write(cmd) ? WRITE_LOST : 0));
    }
    redis_keys_release(&b.keys);
}

static bool is_unmarked(void *arg, struct slice key)
{
    const struct redis_cmd *cmd = arg;

    return !redis_keys_get(&cmd->client->again,
                           redis_key_hash(seed_of(cmd), key));
}

/* A read that was answered although an earlier write to its key is to be
 * retried, so it may have missed that write. (No later write has begun.) */
bool redis_is_early(struct redis_cmd *cmd, uint32_t part)
{
    const struct redis_client *c = cmd->client;

    return cmd->is_read && c->retrying > cmd->is_retrying &&
           !(cmd->what->flags & REDIS_ALONE) &&
           !visit_part(cmd, part, is_unmarked, cmd);
}

static bool mark_key(void *arg, struct slice key)
{
    struct redis_cmd *cmd = arg;

    ++*redis_keys_at(&cmd->client->again, redis_key_hash(seed_of(cmd), key));
    return true;
}

static bool unmark_key(void *arg, struct slice key)
{
    struct redis_cmd *cmd = arg;

    --*redis_keys_at(&cmd->client->again, redis_key_hash(seed_of(cmd), key));
    return true;
}

/* For redis_is_early(). A single command has no later ones. */
void redis_mark_keys(struct redis_cmd *cmd)
{
    struct redis_client *c = cmd->client;

    cmd->marked = cmd->is_read || c->alone ? 0
                  : cmd->part_of          ? cmd->issued
                                          : 1;
    visit_keys(cmd, cmd->marked, PARTS_ALL, mark_key, cmd);
}

void redis_retry_ends(struct redis_cmd *cmd)
{
    struct redis_client *c = cmd->client;

    TAILQ_REMOVE(&c->door->retrying, cmd, in_retrying);
    cmd->is_retrying = false;
    if (!--c->retrying)
        redis_keys_release(&c->again);
    if (c->retrying)
        visit_keys(cmd, cmd->marked, PARTS_ALL, unmark_key, cmd);
    cmd->marked = 0;
}
