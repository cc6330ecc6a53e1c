/* attempts.c - the calls with which a blocking command tries to get data. See
 * state.h. A function named next_* prepares the next operations of an attempt,
 * or returns false if there are none. */
#include "node/front/redis/blocking/state.h"

#include <stdlib.h>

#include "node/front/redis/across.h"
#include "node/front/redis/call.h"
#include "node/front/redis/reply/outage.h"
#include "node/front/redis/role.h"
#include "proto/base/path_count.h"
#include "proto/base/planted.h"

enum {
    ENDS_AT_ONCE = 64,     /* concurrent reads of streams' last entries */
    SEARCHES_MAX = 3,      /* searches to try if other clients win the race */
    SWEEP_BYTES = 4 << 20, /* XREADGROUP reads no more streams after this */
};

static struct slice *id_of(const struct redis_block *b, uint32_t key)
{
    return &b->words[b->plan.first + b->plan.n + key];
}

static bool is_error(const struct buf *answer)
{
    return answer->size && answer->data[0] == ANSWER_ERROR;
}

/* ---- operations ---- */

static void clear_parts(struct redis_block *b)
{
    while (b->n_parts)
        buf_release(&b->parts[--b->n_parts].value);
    b->cmd->crosses = false;
}

static void add_part(struct redis_block *b, uint32_t of, struct call_words w)
{
    struct redis *d = block_frontend(b);
    struct block_part *p;

    b->parts = xrealloc(b->parts, (b->n_parts + 1) * sizeof *b->parts);
    p = &b->parts[b->n_parts++];
    *p = (struct block_part){.of = of};
    call_encode(&w, (uint32_t)rng_next(&d->rng), &p->value, &p->op);
    redis_call_made(d);
    b->cmd->n_parts = b->n_parts;
    b->status = STATUS_OK;
    buf_clear(&b->answer);
}

static void part_of(struct redis_cmd *cmd, uint32_t i, struct operation *o)
{
    struct redis_block *b = cmd->data;

    *o = b->parts[i].op;
    b->in_steps = o->op == OP_CALL && write_guard_is_set(&b->guard) &&
                  write_guard_apply(&b->guard, cmd->crosses, o, &b->steps);
}

struct spreading {
    const struct redis_client *client;
    struct redis_spread spread;
};

static bool add_key(void *arg, struct slice key)
{
    struct spreading *x = arg;

    redis_spread_add(x->client, &x->spread, key);
    return !x->spread.several;
}

static void prepare(struct redis_block *b, struct call_words w)
{
    struct spreading x = {.client = b->cmd->client};

    clear_parts(b);
    add_part(b, 0, w);
    operation_keys(&b->parts[0].op, add_key, &x);
    if (b->guard.has_id)
        add_key(&x, once_name(&b->guard.once));
    b->cmd->crosses = x.spread.several;
}

static void prepare_keys(struct redis_block *b, const uint32_t *keys,
                         uint32_t n)
{
    prepare(b, block_args_some(&b->call, &b->plan, keys, n,
                               &block_frontend(b)->words));
}

static void prepare_batch(struct redis_block *b, uint32_t batch)
{
    uint32_t keys[AWAIT_KEYS_MAX];

    b->at = batch;
    prepare_keys(b, keys, key_batches_keys(&b->batches, batch, keys));
}

/* ---- resolving the stream ID "$" ---- */

/* Prepares reads of the last entry of each stream with ID "$", from `key`
 * on. */
static bool next_ends(struct redis_block *b, uint32_t key)
{
    if (b->plan.takes || b->plan.group)
        return false;
    clear_parts(b);
    for (; key < b->plan.n && b->n_parts < ENDS_AT_ONCE; key++) {
        const struct slice words[] = {
            slice_str("xrevrange"), block_key(b, key),  slice_str("+"),
            slice_str("-"),         slice_str("COUNT"), slice_str("1")};
        if (slice_equal(*id_of(b, key), slice_str("$")))
            add_part(b, key, (struct call_words){call_kind(CALL_XREVRANGE),
                                                 words, ARRAY_LEN(words)});
    }
    return b->n_parts;
}

/* Replaces "$" with the ID in `answer`. An error becomes the command's
 * reply. */
static void gather_end(struct redis_block *b, uint32_t key, struct slice answer)
{
    struct reader r = reader_of(answer);
    struct answer_item x;

    if (answer_read(&r, &x) != STATUS_OK || x.kind != ANSWER_ARRAY) {
        buf_clear(&b->answer);
        buf_append(&b->answer, answer.data, answer.size);
        return;
    }
    *id_of(b, key) = slice_str("0-0");
    if (x.n && answer_read(&r, &x) == STATUS_OK &&
        answer_read(&r, &x) == STATUS_OK && x.kind == ANSWER_BYTES &&
        x.bytes.size <= BLOCK_ID_SIZE) {
        if (!b->ids)
            b->ids = xcalloc(b->plan.n, sizeof *b->ids);
        memcpy(b->ids[key], x.bytes.data, x.bytes.size);
        *id_of(b, key) = slice_of(b->ids[key], x.bytes.size);
    }
}

/* ---- searches ---- */

static bool next_probes(struct redis_block *b)
{
    uint32_t batches[KEY_BATCHES_STEP], keys[AWAIT_KEYS_MAX];
    uint32_t n = key_batches_step(&b->batches, batches);

    b->method = METHOD_PROBE;
    clear_parts(b);
    for (uint32_t i = 0; i < n; i++) {
        uint32_t n_keys = key_batches_keys(&b->batches, batches[i], keys);
        add_part(b, batches[i],
                 block_args_probe(&b->call, &b->plan, keys, n_keys,
                                  &block_frontend(b)->words));
    }
    return n;
}

static bool next_candidates(struct redis_block *b)
{
    uint32_t *keys = xcalloc(b->plan.n, sizeof *keys);
    uint32_t n = key_batches_candidates(&b->batches, keys);

    b->method = METHOD_CANDIDATES;
    if (n)
        prepare_keys(b, keys, n);
    free(keys);
    return n;
}

static bool next_search(struct redis_block *b)
{
    key_batches_search(&b->batches, b->plan.takes);
    return next_probes(b);
}

/* Starts a new search for data in the blocked command's keys. It covers every
 * batch of keys for which a leader has reported data, or which is being
 * polled. */
static void search_again(struct redis_block *b)
{
    key_batches_search(&b->batches, b->plan.takes);
    for (uint32_t i = 0; i < b->batches.n; i++) {
        struct block_wait *w = &b->waits[i];
        if (w->state == WAIT_WOKEN && b->plan.takes)
            key_batches_report(&b->batches, i, true);
        if (w->state == WAIT_WOKEN || w->state == WAIT_POLLED)
            w->state = WAIT_TRIED;
        else if (!b->plan.takes)
            key_batches_report(&b->batches, i, false);
    }
    if (!next_probes(b))
        next_candidates(b);
}

/* Returns true if a probe, the read that tests keys for data, found any. An
 * inconclusive reply counts as a hit, so that the real command decides. */
static bool probe_has_found(const struct operation_reply *reply)
{
    struct reader r = reader_of(reply->value);
    struct answer_item x;

    if (reply->status != STATUS_OK || answer_read(&r, &x) != STATUS_OK)
        return true;
    return x.kind == ANSWER_INTEGER ? x.integer != 0
                                    : x.kind != ANSWER_NO_ARRAY;
}

/* Lowers XREAD's COUNT, because a backlog too large for one reply would fail
 * every read. Returns false if COUNT cannot be lowered. */
static bool lower_count(struct redis_block *b)
{
    static const char *const counts[] = {"4096", "256", "16", "4", "1"};
    int64_t count = 0, lower;

    if (b->plan.takes || b->plan.group || b->phase == PHASE_ENDS ||
        (b->plan.count && !call_word_integer(b->words[b->plan.count], &count)))
        return false;
    for (unsigned i = 0; i < ARRAY_LEN(counts); i++)
        if (call_word_integer(slice_str(counts[i]), &lower) &&
            (count <= 0 || lower < count)) {
            b->plan.count = b->call.n;
            b->words[b->plan.count] = slice_str(counts[i]);
            return true;
        }
    return false;
}

/* Returns true if the command's options are valid, by running it on an empty
 * database. Otherwise a command whose keys are only probed with reads, and have
 * no data, would block instead of reporting the error. */
static bool has_valid_options(struct redis_block *b)
{
    prepare_keys(b, &(uint32_t){0}, 1);
    return redis_call_on_empty(&b->parts[0].op, &b->answer) == STATUS_OK &&
           !is_error(&b->answer);
}

/* ---- sweeps: XREADGROUP on one batch of streams after another ---- */

/* Returns true for an XREADGROUP with an ID other than ">". The reply must then
 * include that stream. */
static bool reads_history(const struct redis_block *b)
{
    for (uint32_t i = 0; b->plan.group && i < b->plan.n; i++)
        if (!slice_equal(*id_of(b, i), slice_str(">")))
            return true;
    return false;
}

/* Saves the streams of the last reply, which lists them in key order. */
static void keep_streams(struct redis_block *b)
{
    struct reader r = reader_of(buf_slice(&b->answer));
    uint32_t keys[AWAIT_KEYS_MAX];
    uint32_t n = key_batches_keys(&b->batches, b->at, keys);
    struct answer_item x;

    if (answer_read(&r, &x) != STATUS_OK || x.kind != ANSWER_KEYED)
        return;
    if (!b->streams)
        b->streams = xcalloc(b->plan.n, sizeof *b->streams);
    for (uint32_t i = 0; i < n; i++) {
        struct reader after = r;
        struct slice stream;
        if (answer_read(&after, &x) != STATUS_OK ||
            !slice_equal(x.bytes, block_key(b, keys[i])) ||
            answer_skip(&after) != STATUS_OK)
            continue;
        stream = reader_bytes(&r, reader_left(&r) - reader_left(&after));
        b->streams[keys[i]] = (struct redis_part){(uint32_t)b->swept.size,
                                                  (uint32_t)stream.size};
        buf_append(&b->swept, stream.data, stream.size);
    }
}

/* Builds XREADGROUP's reply from the streams read so far. Their entries are
 * delivered even if the read of later streams has failed. */
static void answer_streams(struct redis_block *b)
{
    uint32_t n = 0;

    b->status = STATUS_OK;
    buf_clear(&b->answer);
    answer_begin(&b->answer, ANSWER_KEYED, 0);
    for (uint32_t i = 0; i < b->plan.n; i++) {
        const struct redis_part *p = &b->streams[i];
        buf_append(&b->answer, b->swept.data + p->at, p->size);
        n += p->size != 0;
    }
    answer_count(&b->answer, 0, n);
}

static bool next_in_sweep(struct redis_block *b)
{
    keep_streams(b);
    if (++b->calls < b->batches.n && b->status == STATUS_OK &&
        !is_error(&b->answer) && b->swept.size < SWEEP_BYTES &&
        !redis_block_client_left(b->cmd->client)) {
        prepare_batch(b, (b->at + 1) % b->batches.n);
        return true;
    }
    if (b->swept.size)
        answer_streams(b);
    return false;
}

/* ---- key by key ---- */

static bool may_split(const struct redis_block *b)
{
    return b->plan.takes && b->plan.n > 1 && b->method == METHOD_CALL;
}

/* Returns true if the map places the command's keys in several groups. */
static bool is_spread(const struct redis_block *b)
{
    for (uint32_t i = 1; i < b->plan.n; i++)
        if (block_group_of(b, i) != block_group_of(b, 0))
            return true;
    return false;
}

static bool next_single_key(struct redis_block *b, uint32_t batch)
{
    if (batch == b->batches.n || redis_block_client_left(b->cmd->client))
        return false;
    b->method = METHOD_PER_KEY;
    prepare_batch(b, batch);
    return true;
}

/* ---- replies ---- */

static bool is_overdue(const struct redis_block *b)
{
    return instant_reached(node_now(), b->ends);
}

/* Returns true if the command keeps blocking during an outage. Workers such as
 * Celery's exit on CLUSTERDOWN, so they wait beyond their timeout unless they
 * can get LOADING. Cluster clients and HTTP proxies need the error to switch
 * nodes. */
static bool waits_through_outage(const struct redis_block *b)
{
    const struct redis_client *c = b->cmd->client;

    return c->port == REDIS_PORT_ORDINARY && !c->over_http &&
           !(is_overdue(b) && redis_outage_is_loading(c)) &&
           !reads_history(b) && !PLANTED(POP_FAILS_IN_OUTAGE);
}

/* Returns true if the command continues although its call failed with `why`. */
static bool tolerates(const struct redis_block *b, enum status why)
{
    if (b->swept.size)
        return status_retry(why) != RETRY_UNSAFE;
    if (why == STATUS_READONLY) /* role.h disconnects it if that lasts */
        return redis_role_is_changing(b->cmd->client) &&
               (b->phase == PHASE_TAKING || b->cmd->client->ending);
    if (b->phase == PHASE_TRYING)
        return (why == STATUS_CROSS_GROUP && may_split(b)) ||
               (redis_was_not_executed(why) && waits_through_outage(b));
    return b->phase == PHASE_TAKING &&
           (redis_was_not_executed(why) || why == STATUS_CANCELLED);
}

static void gather_call(struct redis_block *b, const struct operation_reply *r)
{
    struct block_wait *w = &b->waits[b->at];

    buf_append(&b->answer, r->value.data, r->value.size);
    b->kept = b->guard.has_id && (r->repeated || !b->guard.once.flags);
    /* Record when the wait began, which orders the clients blocked on a key.
     * Use the group's clock, so that clients of different nodes are
     * comparable. */
    if (b->phase == PHASE_TRYING && !block_is_wide(b) &&
        (r->clock || !b->in_steps))
        for (uint32_t i = b->at; i < b->batches.n; i++)
            b->waits[i].since = r->clock;
    /* For XREADGROUP, wait only for changes after this reply's version. The
     * command writes even if it finds nothing, and would otherwise wake
     * itself. */
    if (!b->plan.group || b->cmd->crosses || b->in_steps)
        return;
    if (b->phase == PHASE_TAKING)
        w->version = MAX_OF(w->version, r->version);
    else if (b->method == METHOD_SWEEP)
        w->after = r->version;
    else
        for (uint32_t i = 0; i < b->batches.n; i++)
            b->waits[i].after = r->version;
}

static bool gather(struct redis_cmd *cmd, uint32_t part,
                   const struct operation_reply *reply)
{
    struct redis_block *b = cmd->data;
    struct operation_reply own = *reply, *r = &own;

    if (b->in_steps)
        write_guard_result(r);
    if (r->status != reply->status) { /* its guard has refused it */
        cmd->effect = CMD_EXECUTED;
        cmd->failed = r->status;
        return false;
    }
    if (b->phase == PHASE_TAKING)
        cmd->client->in_vain = (instant){0}; /* forget earlier failed retries */
    if (b->method == METHOD_PROBE &&
        (r->status == STATUS_OK || r->status == STATUS_TOO_LARGE ||
         r->status == STATUS_CROSS_GROUP)) {
        key_batches_report(&b->batches, b->parts[part].of, probe_has_found(r));
    } else if (r->status != STATUS_OK) {
        b->status = r->status;
        if (r->status == STATUS_TOO_LARGE && lower_count(b))
            return true;
        /* Other errors are reported as for the nonblocking command. */
        return tolerates(b, r->status) ||
               redis_answer_call(cmd, r, &cmd->gathered);
    } else if (b->phase == PHASE_ENDS) {
        gather_end(b, b->parts[part].of, r->value);
    } else {
        gather_call(b, r);
    }
    return true;
}

/* Returns true if the last reply ends the blocking command: it has data or an
 * error. Once the keys were found empty, WRONGTYPE instead counts as no data,
 * except for XREADGROUP, list moves, and attempts that first searched the keys
 * with reads. */
static bool has_found(const struct redis_block *b)
{
    static const char wrong[] = "WRONGTYPE";
    struct reader r = reader_of(buf_slice(&b->answer));
    struct answer_item x;

    if (!b->answer.size)
        return false;
    if (answer_read(&r, &x) != STATUS_OK)
        return true;
    if (x.kind == ANSWER_ERROR && !b->kept &&
        (b->phase == PHASE_TAKING || b->empty_at.ms) && !b->plan.moves &&
        !b->plan.group && b->method == METHOD_CALL)
        return x.bytes.size < sizeof wrong ||
               memcmp(x.bytes.data, wrong, sizeof wrong - 1) != 0;
    return x.kind != ANSWER_NULL && x.kind != ANSWER_NO_ARRAY;
}

/* ---- attempts ---- */

static void prepare_all_keys(struct redis_block *b)
{
    b->method = METHOD_CALL;
    if (!b->takes_whole && may_split(b) && is_spread(b)) {
        b->method = METHOD_PER_KEY;
        prepare_batch(b, 0);
    } else {
        prepare(b, b->call);
    }
}

static void prepare_first(struct redis_block *b)
{
    struct redis *d = block_frontend(b);
    /* Decide whether to test the keys with reads before popping. A client whose
     * last blocking command timed out does so, because its keys are probably
     * empty, and a write could have an unknown outcome during an outage. */
    bool searches = block_is_wide(b) ? !b->plan.group
                                     : b->plan.takes && b->cmd->client->polls;

    b->phase = PHASE_TRYING;
    b->takes_whole = may_split(b) && is_spread(b) &&
                     redis_is_atomic(d->l, b->cmd->database);
    if (write_guard_is_set(&b->guard)) { /* one call has the whole result */
        b->method = METHOD_CALL;
        prepare(b, b->call);
    } else if (b->plan.group && b->batches.n < b->plan.n && !reads_history(b)) {
        /* Start at a random batch of streams, so that none is starved if the
         * reply fills up before all are read. */
        b->method = METHOD_SWEEP;
        prepare_batch(b, (uint32_t)(rng_next(&d->rng) % b->batches.n));
    } else if (searches && has_valid_options(b)) {
        next_search(b);
    } else {
        prepare_all_keys(b);
    }
}

static bool next_after_probes(struct redis_block *b)
{
    if (b->ending || redis_block_client_left(b->cmd->client))
        return false;
    if (b->phase == PHASE_TRYING && !block_is_wide(b) &&
        b->batches.found_more) {
        prepare_all_keys(b);
        return true;
    }
    return next_probes(b) || next_candidates(b);
}

static bool next_operations(struct redis_block *b)
{
    if (b->method == METHOD_SWEEP)
        return next_in_sweep(b);
    if (has_found(b))
        return false;
    if (b->phase == PHASE_ENDS) {
        if (!next_ends(b, b->parts[b->n_parts - 1].of + 1))
            prepare_first(b);
        return true;
    }
    if (b->status == STATUS_TOO_LARGE)
        return next_search(b);
    if (b->status != STATUS_OK)
        return b->status == STATUS_CROSS_GROUP && next_single_key(b, 0);
    if (b->method == METHOD_PROBE)
        return next_after_probes(b);
    /* Another client emptied the keys that the search found. Later keys may
     * have data, so the first attempt searches again. Later attempts rely on
     * being woken for those keys. */
    if (b->method == METHOD_CANDIDATES)
        return b->phase == PHASE_TRYING && ++b->calls < SEARCHES_MAX &&
               next_search(b);
    return b->method == METHOD_PER_KEY && next_single_key(b, b->at + 1);
}

static void whole(struct redis_cmd *cmd, enum redis_more *more)
{
    struct redis_block *b = cmd->data;
    bool goes_on = next_operations(b), retyped;

    if (!goes_on && has_found(b))
        return;
    if (cmd->effect == CMD_CHANGED_DATA)
        cmd->effect = CMD_EXECUTED;
    redis_hurry(block_frontend(b));
    *more = goes_on ? REDIS_MORE : REDIS_HELD;
    if (goes_on)
        return;
    if (b->status != STATUS_OK)
        b->empty_at = (instant){0};
    else if (b->phase == PHASE_TRYING)
        b->empty_at = node_now();
    /* If a retry on all keys at once (`takes_whole`) returns an error, one of
     * them has changed its type. From now on, try only the key that caused the
     * wakeup. */
    retyped = b->takes_whole && is_error(&b->answer);
    b->takes_whole &= !retyped;
    block_waits_tried(b, b->status == STATUS_OK && !retyped);
    block_suspend(b);
}

static void joined(struct redis_cmd *cmd, struct buf *out)
{
    const struct redis_block *b = cmd->data;

    COUNT_PATH(pop_at_once, b->phase == PHASE_TRYING);
    COUNT_PATH(pop_after_wait, b->phase == PHASE_TAKING);
    redis_write_answer(out, cmd->protocol, buf_slice(&b->answer));
}

void block_attempt_first(struct redis_block *b)
{
    struct redis_cmd *cmd = b->cmd;
    enum status st;

    /* Validate the whole call before trying any of its keys separately. */
    prepare(b, b->call);
    st = operation_check(&b->parts[0].op, NULL);
    if (st != STATUS_OK) {
        redis_status_error(redis_begin(cmd), st);
        redis_end(cmd);
        return;
    }
    if (b->guard.has_id)
        write_guard_sign(&b->guard, &b->parts[0].op);
    b->guard.once.flags = ONCE_IF_CHANGED;
    if (!next_ends(b, 0))
        prepare_first(b);
    cmd->whole = whole;
    redis_go_parts(cmd, b->n_parts, part_of, gather, joined);
}

static void issue_again(struct redis_block *b, bool hurried)
{
    b->cmd->retry.begun = node_now();
    b->cmd->retry.hurried = hurried;
    redis_stats_resume(b->cmd);
    redis_hurry(block_frontend(b));
    redis_issue(b->cmd);
}

/* Runs the blocked command again after a wakeup or poll of `batch`. If the
 * attempt is refused, it is not retried: the command returns to waiting, where
 * it notices a timeout or a disconnected client. */
void block_attempt_again(struct redis_block *b, uint32_t batch)
{
    struct block_wait *w = &b->waits[batch];

    b->phase = PHASE_TAKING;
    b->method = METHOD_CALL;
    if (!b->plan.group && !b->guard.has_id &&
        (block_is_wide(b) || w->state == WAIT_POLLED))
        search_again(b);
    else if (b->takes_whole)
        prepare(b, b->call);
    else
        prepare_batch(b, batch);
    w->state = WAIT_TRIED;
    issue_again(b, true);
}

/* Like a new command, the attempt is retried through an election. */
void block_attempt_last(struct redis_block *b)
{
    b->cmd->client->polls = true;
    b->calls = 0;
    b->guard.once.flags = 0;
    prepare_first(b);
    issue_again(b, false);
}

void block_attempts_release(struct redis_block *b)
{
    clear_parts(b);
    free(b->parts);
    free(b->ids);
    free(b->streams);
    buf_release(&b->answer);
    buf_release(&b->steps);
    buf_release(&b->swept);
}
