/* access.c - what the commands of a tracking client read and write; see
 * tracking_private.h.
 *
 * Its own writes invalidate their keys when they start. The invalidation then
 * follows the reply directly, as in Redis, without waiting for the feed. */
#include "node/front/redis/tracking/tracking_private.h"

#include "node/front/redis/call.h"
#include "node/front/redis/commands/multi.h"
#include "node/front/redis/pipeline/batch.h"
#include "proto/call/call_keys.h"
#include "proto/call/eval.h"

static bool tracks_reads(const struct tracker *t)
{
    return t->options & TRACKER_ON && !(t->options & TRACKER_BCAST) &&
           t->caching == !!(t->options & TRACKER_OPTIN);
}

/* Returns the prefix that stands for `key` in the filter: the part before its
 * first colon or digit, which similar keys share. It has at least one byte. */
static struct slice stem_of(struct slice key)
{
    size_t n = 1;

    while (n < key.size && key.data[n] != ':' &&
           (key.data[n] < '0' || key.data[n] > '9'))
        n++;
    return slice_of(key.data, n);
}

static void note_read(struct tracker *t, unsigned database, struct slice key)
{
    const struct invalidation x = {INVALIDATE_UNTRACKED, database, key, 0};
    struct redis *d = t->client->door;

    if (!key.size || key.size > KEY_BYTES_MAX)
        return;
    if (tracking_cover(d, database, stem_of(key)))
        key_table_add(&d->tracking->table, &t->reader, database, key);
    else
        tracker_invalidate(t, &x);
}

/* Tracks a key that was read when the loop had processed `since` changes, or
 * invalidates it if it may have changed since. */
static void note_late_read(struct tracker *t, unsigned database,
                           struct slice key, uint64_t since)
{
    const struct tracking *all = t->client->door->tracking;
    const struct invalidation x = {INVALIDATE_UNTRACKED, database, key, 0};

    if ((t->client->pipeline.batch && t->flushed > since) ||
        all->widened > since ||
        all->changed[key_table_hash(&all->table, database, key) %
                     TRACKING_BUCKETS] > since)
        tracker_invalidate(t, &x);
    else
        note_read(t, database, key);
}

static bool note_write(void *tracker, struct slice key)
{
    struct tracker *t = tracker;
    const struct invalidation x = {INVALIDATE_WRITTEN, t->client->database, key,
                                   0};

    if (key.size && key.size <= KEY_BYTES_MAX &&
        !(t->options & TRACKER_NOLOOP) &&
        (t->options & TRACKER_BCAST ||
         key_table_interest(&t->client->door->tracking->table, &t->reader,
                            x.database, key)))
        tracker_invalidate(t, &x);
    return true;
}

/* ---- when a command starts ---- */

struct visit {
    struct tracker *tracker;
    bool reads;                 /* the command is read-only */
    const struct redis_args *a; /* if NULL, `words` holds the arguments */
    const struct slice *words;
};

static bool visit_key(void *arg, uint32_t place, unsigned use)
{
    const struct visit *v = arg;
    struct slice key = v->a ? redis_arg(v->a, place) : v->words[place];
    const struct redis_client *c = v->tracker->client;
    const struct redis_batch *b = c->pipeline.batch;

    if (v->reads && tracks_reads(v->tracker) && b)
        note_late_read(v->tracker, c->database, key, b->changes);
    else if (v->reads && tracks_reads(v->tracker))
        note_read(v->tracker, c->database, key);
    else if (!v->reads && use & USE_WRITE)
        note_write(v->tracker, key);
    return true;
}

static void visit_transaction(struct redis_client *c)
{
    struct reader r = reader_of(buf_slice(&c->multi->calls));
    struct call_words w;
    struct operation o;

    while (reader_left(&r) && operation_decode(&r, &o) == STATUS_OK)
        if (o.op == OP_EVAL) {
            if (!(o.argument & EVAL_READ_ONLY))
                eval_keys(&o, note_write, c->tracker);
        } else if (call_decode(&o, &c->door->words, &w) == STATUS_OK &&
                   !(w.kind->traits & CALL_INTERNAL)) {
            call_keys(&w, visit_key,
                      &(struct visit){c->tracker, o.op == OP_LOOK, NULL,
                                      w.words});
        }
}

static bool only_reads(struct redis *d, const struct redis_command *what,
                       const struct redis_args *a)
{
    struct call_words w;

    if (!what->call || !(what->call->traits & CALL_OPTIONS))
        return what->flags & REDIS_READONLY;
    w = redis_call_words(what->call, a, &d->words);
    return call_only_reads(&w);
}

void redis_tracking_launched(struct redis_client *c,
                             const struct redis_command *what,
                             const struct redis_args *a)
{
    struct visit v = {c->tracker, only_reads(c->door, what, a), a, NULL};
    bool read_only_script = what->flags & REDIS_SCRIPT_RO;

    if (!(c->tracker->options & TRACKER_ON))
        return;
    if (what->flags & REDIS_FLUSHES)
        tracker_invalidate(c->tracker,
                           &(struct invalidation){.cause = INVALIDATE_ALL});
    else if (!strcmp(what->name, "exec"))
        visit_transaction(c);
    else if (what->flags & (REDIS_READONLY | REDIS_WRITE) && !read_only_script)
        redis_each_key(what, a, &c->door->words, visit_key, &v);
    redis_call_made(c->door);
    tracker_send(c->tracker);
}

/* ---- scripts ---- */

void redis_tracking_prepare(struct redis_cmd *cmd)
{
    if (cmd->op.op != OP_EVAL || eval_is_for_store(&cmd->op) || cmd->is_read ||
        !(cmd->batching == CMD_BATCH || tracks_reads(cmd->client->tracker)))
        return;
    if (cmd->batching == CMD_REPLAYED)
        cmd->client->pipeline.batch->tracks_script = true;
    cmd->op.argument |= EVAL_TRACKED;
    cmd->number = cmd->client->door->tracking->changes;
}

static void note_script_reads(struct tracker *t, unsigned database,
                              struct reader rest, uint64_t since)
{
    struct answer_item keys;

    if (answer_read(&rest, &keys) != STATUS_OK || keys.kind != ANSWER_BYTES) {
        tracker_invalidate(t, &(struct invalidation){.cause = INVALIDATE_ALL});
        return;
    }
    for (rest = reader_of(keys.bytes); reader_left(&rest) && !rest.failed;)
        note_late_read(t, database, eval_word(&rest), since);
}

void redis_tracking_batch_reads(struct redis_client *c, struct slice reads)
{
    note_script_reads(c->tracker, c->database, reader_of(reads),
                      c->pipeline.batch->changes);
    tracker_send(c->tracker);
}

uint64_t redis_tracking_changes(const struct redis *d)
{
    return d->tracking->changes;
}

bool redis_tracking_is_noloop(const struct redis_client *c)
{
    return c->tracker->options & TRACKER_NOLOOP;
}

/* Tracks the keys that a script read, and strips their list from `r`. */
static void unwrap(struct redis_cmd *cmd, struct operation_reply *r)
{
    struct tracker *t = cmd->client->tracker;
    struct reader rest = reader_of(r->value);
    struct answer_item pair;
    const uint8_t *answer;

    if (answer_read(&rest, &pair) != STATUS_OK || pair.kind != ANSWER_ARRAY)
        return; /* the script was aborted */
    answer = rest.at;
    if (answer_skip(&rest) != STATUS_OK)
        return;
    r->value = slice_of(answer, (size_t)(rest.at - answer));
    if (t && t->options & TRACKER_ON && !(t->options & TRACKER_BCAST))
        note_script_reads(t, cmd->database, rest, cmd->number);
}

/* ---- the client's own changes ---- */

/* Returns true if the client must get no invalidation when the group later
 * reports this write: it set NOLOOP, or in BCAST mode already got one when the
 * write started (scripts excepted). The write is recognized by its version, so
 * only operations whose reply carries that version qualify. */
static bool leaves_out(const struct tracker *t, const struct redis_cmd *cmd)
{
    enum op op = cmd->op.op;

    if (cmd->crosses || !(t->options & (TRACKER_NOLOOP | TRACKER_BCAST)))
        return false;
    return op == OP_SET || op == OP_DELETE || op == OP_INCR ||
           op == OP_CALL || op == OP_EXEC ||
           (op == OP_EVAL && t->options & TRACKER_NOLOOP);
}

struct own_write {
    struct tracker *tracker;
    struct invalidation change;
};

static bool note_own(void *arg, struct slice key)
{
    struct own_write *w = arg;

    w->change.key = key;
    tracker_note_own(w->tracker, &w->change);
    return true;
}

void redis_tracking_result(struct redis_cmd *cmd, struct operation_reply *r)
{
    struct own_write w = {cmd->client->tracker,
                          {INVALIDATE_CHANGED, cmd->database, {0}, r->version}};

    if (r->status != STATUS_OK)
        return;
    if (cmd->op.op == OP_EVAL && cmd->op.argument & EVAL_TRACKED &&
        cmd->batching != CMD_BATCH)
        unwrap(cmd, r);
    if (w.tracker && w.tracker->options & TRACKER_ON && cmd->crosses &&
        cmd->op.op == OP_EVAL && r->expire_at) /* it ran FLUSHDB */
        tracker_flush_soon(w.tracker);
    if (w.tracker && r->version && leaves_out(w.tracker, cmd))
        operation_user_keys(&cmd->op, note_own, &w);
}
