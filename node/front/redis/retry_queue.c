/* retry_queue.c - presents a client's commands and keys to retry_order.h, and
 * detects reads that overtook a retrying write. */
#include <stdlib.h>

#include "node/front/redis/commands/flush.h"
#include "node/front/redis/retry_private.h"
#include "proto/call/call_keys.h"

/* Returns true if an operation of `cmd` is in flight, as opposed to waiting for
 * a retry. */
static bool is_in_flight(const struct redis_cmd *cmd)
{
    if (cmd->state == CMD_DONE || !cmd->part_of)
        return cmd->state == CMD_RUNNING;
    return cmd->issued - cmd->answered > cmd->retry.n;
}

/* Returns the seed for key hashes, which differs between databases. */
static uint64_t seed_of(const struct redis_cmd *cmd)
{
    return cmd->client->door->seed +
           cmd->database * UINT64_C(0x9e3779b97f4a7c15);
}

/* Visits the keys of one operation of `cmd`. If the operation carries Redis
 * commands, this includes keys that they only read. */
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

/* Visits the keys of the command's first `n` operations; `which` selects all,
 * the finished or the unfinished ones. */
static void visit_keys(struct redis_cmd *cmd, uint32_t n, enum parts which,
                       operation_key *visit, void *arg)
{
    for (uint32_t i = 0; i < n; i++)
        if (is_among(cmd, i, which) && !visit_part(cmd, i, visit, arg))
            return;
}

struct hashing {
    struct redis_cmd *cmd;
    retry_visit *visit;
    void *arg;
};

static bool visit_hash(void *arg, struct slice key)
{
    struct hashing *x = arg;

    x->cmd->client->door->looked++;
    return x->visit(x->arg, redis_key_hash(seed_of(x->cmd), key));
}

static void keys_of(void *command, enum retry_parts which, retry_visit *visit,
                    void *arg)
{
    struct redis_cmd *cmd = command;
    uint32_t n = which == PARTS_UNFINISHED ? cmd->n_parts : cmd->issued;

    visit_keys(cmd, cmd->part_of ? n : 1,
               which == PARTS_ANSWERED ? PARTS_OVER : PARTS_OPEN, visit_hash,
               &(struct hashing){cmd, visit, arg});
}

/* Returns true if any operation of `cmd` has an unknown outcome. */
static bool is_lost(const struct redis_cmd *cmd)
{
    bool lost =
        status_retry(cmd->retry.refused) == RETRY_UNSAFE || cmd->write.lost;

    for (uint32_t i = 0; i < cmd->n_writes; i++)
        lost |= cmd->writes[i].lost;
    return lost;
}

static bool is_voided(const struct redis_cmd *cmd)
{
    bool voided = cmd->write.voided;

    for (uint32_t i = 0; i < cmd->n_writes; i++)
        voided |= cmd->writes[i].voided;
    return voided;
}

/* Returns an array that describes the client's commands. The caller frees
 * it. */
static struct retry_entry *entries_of(struct redis_client *c, unsigned *n)
{
    struct retry_entry *v;
    struct redis_cmd *cmd;

    *n = 0;
    TAILQ_FOREACH(cmd, &c->cmds, next)
        ++*n;
    v = xcalloc(*n + 1, sizeof *v);
    *n = 0;
    TAILQ_FOREACH(cmd, &c->cmds, next)
        v[(*n)++] = (struct retry_entry){
            .command = cmd, .is_read = cmd->is_read,
            /* What follows a script's FLUSHALL is in other databases than the
             * later commands, which may be waiting for it. */
            .buckets = redis_is_flushing(cmd) ? 0 : cmd->buckets,
            .all_keys = cmd->what && cmd->what->flags & REDIS_ALONE,
            .executed = cmd->effect != CMD_NO_EFFECT,
            .in_flight = is_in_flight(cmd),
            .retrying = cmd->state == CMD_RETRYING, .lost = is_lost(cmd),
            .voided = is_voided(cmd), .crosses = cmd->crosses,
            .delayed = cmd->retry.delayed && cmd->state != CMD_DONE,
            .verdict = (enum redis_verdict)cmd->retry.verdict};
    return v;
}

void redis_retry_judge(struct redis_client *c)
{
    unsigned n;
    struct retry_entry *v = entries_of(c, &n);
    uint64_t late = 0; /* buckets of reads that later writes did not wait for */

    retry_order_judge(v, n, keys_of);
    for (unsigned i = 0; i < n; i++) {
        struct redis_cmd *cmd = v[i].command;
        cmd->retry.verdict = (uint8_t)v[i].verdict;
        if (cmd->read.late && cmd->state != CMD_DONE)
            late |= cmd->buckets;
        else if (cmd->buckets & late && cmd->retry.verdict == REDIS_RETRY_NOW)
            cmd->retry.verdict = REDIS_RETRY_WAIT;
    }
    free(v);
}

unsigned redis_retry_schedule(struct redis_client *c, struct redis_cmd **out)
{
    unsigned n;
    struct retry_entry *v = entries_of(c, &n);
    unsigned *order = xcalloc(n + 1, sizeof *order);

    n = MIN_OF(retry_order_schedule(v, n, order), (unsigned)REDIS_CMDS_MAX);
    for (unsigned i = 0; i < n; i++)
        out[i] = v[order[i]].command;
    free(order);
    free(v);
    return n;
}

static bool is_unmarked(void *arg, struct slice key)
{
    const struct redis_cmd *cmd = arg;

    return !redis_keys_get(&cmd->client->again,
                           redis_key_hash(seed_of(cmd), key));
}

/* Returns true if the read may have overtaken a write: a write to one of its
 * keys awaits a retry. That write must be an earlier one, because later writes
 * wait for the read, unless it was to follow a SET. */
bool redis_is_early(struct redis_cmd *cmd, uint32_t part)
{
    const struct redis_client *c = cmd->client;

    return cmd->is_read && c->retrying > (cmd->state == CMD_RETRYING) &&
           !(cmd->read.late && cmd == TAILQ_FIRST(&c->cmds)) &&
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

/* Records the keys of a write that awaits a retry, so that redis_is_early() can
 * detect reads that overtake it. A command that must run alone needs no
 * record. */
void redis_mark_keys(struct redis_cmd *cmd)
{
    struct redis_client *c = cmd->client;

    cmd->retry.marked = cmd->is_read || c->alone ? 0
                        : cmd->part_of           ? cmd->issued
                                                 : 1;
    visit_keys(cmd, cmd->retry.marked, PARTS_ALL, mark_key, cmd);
}

void redis_retry_ends(struct redis_cmd *cmd)
{
    struct redis_client *c = cmd->client;

    TAILQ_REMOVE(&c->door->retrying, cmd, retry.link);
    redis_cmd_move(cmd, CMD_RUNNING);
    if (!--c->retrying)
        redis_keys_release(&c->again);
    if (c->retrying)
        visit_keys(cmd, cmd->retry.marked, PARTS_ALL, unmark_key, cmd);
    cmd->retry.marked = 0;
}
