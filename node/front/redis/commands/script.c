/* script.c - see script.h. */
#include "node/front/redis/commands/script.h"

#include "node/front/redis/call.h"
#include "node/front/redis/commands/cursor.h"
#include "node/front/redis/commands/function.h"
#include "node/front/redis/pubsub/pubsub_private.h"
#include "node/front/redis/reply/outage.h"
#include "node/front/redis/retry_private.h"
#include "node/script/sources.h"
#include "node/shell/scripts/scripts.h"
#include "proto/call/call_names.h"
#include "proto/call/function.h"

static struct sources *sources_of(const struct redis *d)
{
    return scripts_sources(d->l->node->scripts);
}

/* Returns a reader over the arguments encoded in the script operation. */
static struct reader words_of(const struct redis_cmd *cmd)
{
    struct eval e;

    return reader_of(eval_decode(&cmd->op, &e) == STATUS_OK ? e.words
                                                            : slice_str(""));
}

/* Returns the first item of the reply, or a null item if there is none. */
static struct answer_item item_of(const struct operation_reply *r)
{
    struct reader in = reader_of(r->value);
    struct answer_item item;

    return r->status == STATUS_OK && answer_read(&in, &item) == STATUS_OK
               ? item
               : (struct answer_item){0};
}

static void submit(struct redis_cmd *cmd, redis_answer *answer)
{
    struct redis *d = cmd->client->door;
    const char *error = redis_cmd_too_large(cmd);

    if (error)
        redis_fail(cmd, error);
    else
        redis_go(cmd, answer);
    redis_call_made(d);
}

static void send_to_store(struct redis_cmd *cmd, enum eval_kind kind,
                          const struct slice *words, uint32_t n,
                          redis_answer *answer)
{
    struct buf *value = &cmd->client->door->value;

    buf_clear(value);
    eval_encode_store(kind, words, n, value, &cmd->op);
    cmd->database = 0;
    submit(cmd, answer);
}

/* ---- fetching the source for EVALSHA ---- */

static bool is_by_sha(const struct redis_command *what)
{
    return !strncmp(what->name, "evalsha", strlen("evalsha"));
}

bool redis_eval_has_source(struct redis *d, const struct redis_command *what,
                           const struct redis_args *a)
{
    char sha[EVAL_SHA_BYTES];

    return !is_by_sha(what) || (sha_normalize(redis_arg(a, 1), sha) &&
                                sources_find(sources_of(d), sha, NULL));
}

/* Caches a fetched source. Writes no reply to the client. */
static bool fetched(struct redis_cmd *cmd, const struct operation_reply *r,
                    struct buf *out)
{
    struct answer_item source = item_of(r);
    char sha[EVAL_SHA_BYTES];

    (void)out;
    if (source.kind == ANSWER_BYTES)
        sources_add(sources_of(cmd->client->door), source.bytes, sha);
    cmd->client->script.found = status_retry(r->status) == RETRY_UNSAFE
                                    ? STATUS_UNAVAILABLE
                                    : r->status;
    return true;
}

bool redis_eval_first(struct redis_client *c, const struct redis_command *what,
                      const struct redis_args *a)
{
    static const struct redis_command fetching = {.name = "evalsha",
                                                  .flags = REDIS_WRITE};
    char sha[EVAL_SHA_BYTES] = "";
    const struct slice word = slice_of(sha, sizeof sha);
    struct redis_cmd *cmd;

    if (c->script.looked != c->ends) {
        c->script.found = STATUS_OK;
        if (!is_by_sha(what) || !sha_normalize(redis_arg(a, 1), sha) ||
            sources_find(sources_of(c->door), sha, NULL))
            return true;
        if (!c->count) {
            c->script.looked = c->ends;
            c->script.found = STATUS_BUSY;
            cmd = redis_cmd_new(c, &fetching);
            if (cmd)
                send_to_store(cmd, EVAL_SOURCE, &word, 1, fetched);
        }
    }
    if (!c->count)
        return true;
    redis_stall(c, REDIS_STALL_EMPTY);
    return false;
}

/* ---- EVAL ---- */

/* Builds the operation, and returns an error or NULL. Sets EVAL_UNKNOWN if the
 * source is not cached, and leaves the SHA in its place. */
static const char *operation_of(struct redis *d,
                                const struct redis_command *what,
                                const struct redis_args *a, struct operation *o)
{
    bool read_only = what->flags & REDIS_SCRIPT_RO;
    struct buf source = {0};
    char sha[EVAL_SHA_BYTES];
    struct slice *words;
    const char *error;
    bool known = true;

    (void)redis_call_words(NULL, a, &d->words);
    words = (void *)d->words.data;
    buf_clear(&d->value);
    if (redis_is_fcall(what))
        return function_encode_call(words + 1, a->n - 1,
                                    read_only, &d->value, o);
    if (is_by_sha(what)) {
        known = sha_normalize(words[1], sha) &&
                sources_find(sources_of(d), sha, &source);
        words[1] = known ? buf_slice(&source) : words[1];
    } else {
        sources_add(sources_of(d), words[1], sha);
    }
    error = eval_encode(words + 1, a->n - 1, read_only, &d->value, o);
    if (!known)
        o->argument |= EVAL_UNKNOWN;
    buf_release(&source);
    return error;
}

/* Replies, and evicts a source that failed to compile or load. It was cached
 * when the command started, for the sake of a pipelined EVALSHA. */
bool redis_answer_script(struct redis_cmd *cmd, const struct operation_reply *r,
                         struct buf *out)
{
    static const char no_script[] = "ERR Error compiling";
    struct answer_item item = item_of(r);
    char sha[EVAL_SHA_BYTES];

    if (item.kind == ANSWER_ERROR &&
        (eval_is_for_store(&cmd->op) ||
         (item.bytes.size > strlen(no_script) &&
          !memcmp(item.bytes.data, no_script, strlen(no_script))))) {
        struct reader words = words_of(cmd);
        sha_of(eval_word(&words), sha);
        sources_remove(sources_of(cmd->client->door), sha);
    }
    return redis_answer_call(cmd, r, out);
}

void redis_eval(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct redis *d = cmd->client->door;
    enum status found = cmd->client->script.found;
    const char *error = operation_of(d, cmd->what, a, &cmd->op);
    struct buf *out;

    /* An unknown script may have a first reply. */
    if (!error && (!(cmd->op.argument & EVAL_UNKNOWN) ||
                   (cmd->guard && found == STATUS_OK))) {
        submit(cmd, redis_answer_script);
        return;
    }
    redis_call_made(d);
    out = redis_begin(cmd);
    if (error || found == STATUS_OK)
        redis_error(out, error ? error : eval_no_script);
    else
        redis_command_error(cmd, out, found);
    redis_end(cmd);
}

bool redis_eval_step(struct redis_client *c, const struct redis_command *what,
                     const struct redis_args *a, struct operation *o,
                     struct buf *out)
{
    const char *error;

    *o = (struct operation){0};
    error = operation_of(c->door, what, a, o);
    if (!error)
        error = redis_call_too_large(c, o);
    if (error) {
        redis_error(out, error);
        return false;
    }
    if (!(o->argument & EVAL_UNKNOWN) || c->script.found == STATUS_OK ||
        redis_batch_covers(c))
        return true;
    redis_order_failed(c, what, c->script.found);
    redis_outage_error(c, what, out, c->script.found);
    return false;
}

static bool is_empty(void *arg, uint32_t place, unsigned use)
{
    (void)use;
    return !name_is_key(redis_arg(arg, place));
}

/* Returns true for a script without keys in a database that spans groups. Such
 * a script may be resent to another group, so no other command of its client
 * may be in flight. */
bool redis_eval_is_alone(const struct redis_client *c,
                         const struct redis_args *a)
{
    static const struct redis_command any = {.flags = REDIS_SCRIPT};
    struct redis_args words = *a;

    return redis_each_key(&any, a, NULL, is_empty, &words) &&
           !redis_home(c->door->l, c->database);
}

static unsigned database_of(struct loop *l, uint32_t keyspace)
{
    const struct map_keyspace *k =
        map_keyspace_find(shard_map(l->shard), keyspace);
    unsigned database;

    /* This node's map may lag behind the group and lack the keyspace. Its ID is
     * enough to reach the subscribers of a named keyspace. */
    if (!k || k->state != KEYSPACE_ACTIVE ||
        !redis_database_named(l, slice_str(k->name), &database))
        return REDIS_DATABASES + keyspace;
    return database;
}

uint32_t redis_eval_message_scope(struct loop *l, uint32_t keyspace)
{
    return redis_message_scope(database_of(l, keyspace));
}

void redis_eval_cursors(struct loop *l, uint32_t keyspace,
                        struct script_cursors *out)
{
    redis_cursors_lend(l->node->redis_cursors, database_of(l, keyspace), out);
}

void redis_eval_publish(struct loop *l, const struct effect *e)
{
    const unsigned database = database_of(l, e->publish.keyspace);
    struct reader r = reader_of(e->publish.messages);

    redis_publish_lend_window(redis_of(l));
    redis_publish_begin(redis_of(l), e);
    while (reader_left(&r)) {
        bool sharded = reader_u8(&r);
        struct slice channel = eval_word(&r);
        redis_publish(redis_of(l), database, sharded, channel, eval_word(&r));
    }
    redis_publish_end(redis_of(l), e);
}

/* ---- broadcasts to all nodes ---- */

uint32_t redis_script_asked(struct redis *d, enum broadcast_message_kind kind)
{
    if (d->l->index)
        return 0; /* only the first loop acts for the node */
    if (kind == BROADCAST_MESSAGE_KILL)
        return scripts_kill(d->l->node->scripts);
    sources_clear(sources_of(d));
    return 0;
}

static void on_broadcast_done(struct redis *d,
                              const struct broadcast_message *asked,
                              const struct broadcast_message *answer,
                              struct slice ids)
{
    struct redis_cmd *cmd = redis_cmd_of(d, get_u64(ids.data));

    if (!cmd)
        return;
    if (asked->kind == BROADCAST_MESSAGE_KILL &&
        !broadcast_message_count(answer, 0)) {
        redis_fail(cmd, "NOTBUSY No scripts in execution right now.");
        return;
    }
    resp_simple(redis_begin(cmd), "OK");
    redis_end(cmd);
}

static void ask_all(struct redis_cmd *cmd, enum broadcast_message_kind kind)
{
    struct buf question = {0}, ids = {0};

    broadcast_message_begin(&question, kind);
    broadcast_message_add(&question, &(struct broadcast_message_row){0});
    buf_u64(&ids, redis_cmd_id(cmd));
    redis_broadcast_ask(cmd->client->door, &question, &ids, false,
                        on_broadcast_done);
}

bool redis_eval_continues(struct redis_cmd *cmd,
                          const struct operation_reply *r)
{
    if ((uint8_t)cmd->op.argument == EVAL_FLUSH && r->status == STATUS_OK) {
        redis_write_end(&cmd->write);
        ask_all(cmd, BROADCAST_MESSAGE_FORGET);
        return true;
    }
    if (r->status != STATUS_CROSS_GROUP || cmd->write.lost ||
        !(cmd->op.argument & EVAL_ANYWHERE) || cmd->crosses || !r->value.size)
        return false;
    buf_append(&cmd->gathered, r->value.data, r->value.size);
    cmd->op.key = buf_slice(&cmd->gathered);
    cmd->op.argument &= ~(uint64_t)EVAL_ANYWHERE;
    redis_write_end(&cmd->write);
    redis_submit(cmd, 0, &cmd->op);
    return true;
}

/* ---- SCRIPT ---- */

/* A standby cannot store the script, but this node has cached it. */
static bool answer_load(struct redis_cmd *cmd, const struct operation_reply *r,
                        struct buf *out)
{
    struct reader words = words_of(cmd);
    char sha[EVAL_SHA_BYTES];

    if (r->status != STATUS_READONLY)
        return redis_answer_script(cmd, r, out);
    sha_of(eval_word(&words), sha);
    resp_bulk(out, slice_of(sha, sizeof sha));
    return true;
}

void redis_script_load(struct redis_cmd *cmd, const struct redis_args *a)
{
    const struct slice source = redis_arg(a, 2);
    char sha[EVAL_SHA_BYTES];

    sources_add(sources_of(cmd->client->door), source, sha);
    send_to_store(cmd, EVAL_LOAD, &source, 1, answer_load);
}

void redis_script_queued(struct redis *d, const struct redis_command *what,
                         const struct redis_args *a)
{
    char sha[EVAL_SHA_BYTES];

    if (what->start == redis_script_load)
        sources_add(sources_of(d), redis_arg(a, 2), sha);
}

/* Writes the reply to SCRIPT EXISTS. A script exists if the cluster's script
 * store or this node's cache has it. */
static bool answer_exists(struct redis_cmd *cmd,
                          const struct operation_reply *r, struct buf *out)
{
    struct reader words = words_of(cmd), in = reader_of(r->value);
    struct answer_item item;

    if (r->status != STATUS_OK || answer_read(&in, &item) != STATUS_OK ||
        item.kind != ANSWER_ARRAY)
        return redis_answer_call(cmd, r, out);
    resp_array(out, item.n);
    for (uint32_t n = item.n; n; n--) {
        char sha[EVAL_SHA_BYTES];
        bool here = sha_normalize(eval_word(&words), sha) &&
                    sources_find(sources_of(cmd->client->door), sha, NULL);
        resp_integer(out, (answer_read(&in, &item) == STATUS_OK &&
                           item.integer) || here);
    }
    return true;
}

void redis_script_exists(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct buf *room = &cmd->client->door->words;
    uint32_t n = a->n - 2;
    struct slice *words;
    char *sha;

    buf_clear(room);
    words = (void *)buf_grow(room, n * (sizeof *words + EVAL_SHA_BYTES));
    sha = (char *)(words + n);
    for (uint32_t i = 0; i < n; i++, sha += EVAL_SHA_BYTES)
        words[i] = slice_of(sha, sha_normalize(redis_arg(a, i + 2), sha)
                                     ? EVAL_SHA_BYTES
                                     : 0);
    send_to_store(cmd, EVAL_EXISTS, words, n, answer_exists);
}

bool redis_script_may_run_late(struct redis *d,
                               const struct redis_command *what,
                               const struct redis_args *a)
{
    char sha[EVAL_SHA_BYTES];

    if (what->start != redis_script_exists)
        return what->start == redis_script_load;
    for (uint32_t i = 2; i < a->n; i++)
        if (sha_normalize(redis_arg(a, i), sha) &&
            !sources_find(sources_of(d), sha, NULL))
            return false;
    return true;
}

static const char not_shown[] = "NOSCRIPT No matching script.";

static bool answer_source(struct redis_cmd *cmd,
                          const struct operation_reply *r, struct buf *out)
{
    if (r->status != STATUS_OK || item_of(r).kind != ANSWER_NULL)
        return redis_answer_call(cmd, r, out);
    redis_error(out, not_shown);
    return true;
}

void redis_script_show(struct redis_cmd *cmd, const struct redis_args *a)
{
    char sha[EVAL_SHA_BYTES] = "";
    const struct slice word = slice_of(sha, sizeof sha);
    struct buf source = {0};

    if (!sha_normalize(redis_arg(a, 2), sha)) {
        redis_fail(cmd, not_shown);
    } else if (sources_find(sources_of(cmd->client->door), sha, &source)) {
        resp_bulk(redis_begin(cmd), buf_slice(&source));
        redis_end(cmd);
    } else {
        send_to_store(cmd, EVAL_SOURCE, &word, 1, answer_source);
    }
    buf_release(&source);
}

void redis_script_flush(struct redis_cmd *cmd, const struct redis_args *a)
{
    if (a->n > 3 || (a->n == 3 && !redis_arg_is(a, 2, "SYNC") &&
                     !redis_arg_is(a, 2, "ASYNC")))
        redis_fail(cmd, "ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    else
        send_to_store(cmd, EVAL_FLUSH, NULL, 0, redis_answer_call);
}

void redis_script_kill(struct redis_cmd *cmd, const struct redis_args *a)
{
    (void)a;
    if (!redis_fail_without_messages(cmd))
        ask_all(cmd, BROADCAST_MESSAGE_KILL);
}

/* Handles HELP and unknown subcommands. */
void redis_script(struct redis_cmd *cmd, const struct redis_args *a)
{
    static const struct redis_sub subs[] = {
        {"exists"}, {"flush"}, {"kill"}, {"load"}, {"show"},
    };

    redis_sub(subs, ARRAY_LEN(subs), "script", cmd->client, a,
              redis_begin(cmd));
    redis_end(cmd);
}
