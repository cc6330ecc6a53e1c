/* run.c - coat_run(): encodes a Redis command as an operation and submits
 * it. */
#include <stdlib.h>

#include "client/engine/pieces.h"
#include "client/stream/command.h"
#include "proto/base/headroom.h"
#include "proto/call/answer.h"
#include "proto/call/copy_database.h"
#include "proto/call/function.h"
#include "proto/op/guard.h"
#include "proto/value_limit.h"

static const char wrong_number[] = "wrong number of arguments for this command";

static bool waits(const struct call_words *w)
{
    return w->kind->family == FAMILY_STREAM ? call_stream_option(w, "BLOCK")
                                            : w->kind->traits & CALL_BLOCKS;
}

/* Returns true if our table does not suffice to run the command. */
static bool needs_plan(const struct call_words *w)
{
    return !w->kind || !call_arity_fits(w->kind, w->n) || waits(w);
}

/* Encodes a FUNCTION command. Returns NULL, or an error message. It needs the
 * default keyspace: the client routes and cancels a request by its slot in the
 * client's keyspace, and another keyspace may not give the slot that stores the
 * libraries. */
static const char *encode_function(const struct coat_client *c,
                                   const struct slice *words, uint32_t n,
                                   struct buf *value, struct operation *o)
{
    const char *keyspace = c->settings.keyspace;

    if (keyspace[0] && strcmp(keyspace, "default") != 0)
        return "FUNCTION applies to all keyspaces: run it in the default one";
    return n < 2 ? wrong_number : function_encode(words + 1, n - 1, value, o);
}

/* Encodes the command as `o`, which borrows from `value`, or sets `*planned` if
 * a node must plan it. Returns NULL, or an error message. */
static const char *encode(struct coat_client *c, const struct slice *words,
                          uint32_t n, struct buf *value, struct operation *o,
                          bool *planned)
{
    uint32_t chance = (uint32_t)rng_next(&c->rng);
    struct call_words w = {call_kind_named(words[0]), words, n};
    bool reads = call_word_is(words[0], "EVAL_RO");
    struct slice plain[COPY_PLAIN_WORDS];

    if (reads || call_word_is(words[0], "EVAL"))
        return n < 3 ? wrong_number
                     : eval_encode(words + 1, n - 1, reads, value, o);
    reads = call_word_is(words[0], "FCALL_RO");
    if (reads || call_word_is(words[0], "FCALL"))
        return n < 3 ? wrong_number
                     : function_encode_call(words + 1, n - 1, reads, value, o);
    if (call_word_is(words[0], "FUNCTION"))
        return encode_function(c, words, n, value, o);
    *planned = needs_plan(&w);
    if (*planned)
        return NULL;
    copy_database_drop(&w, copy_database_of(c->settings.keyspace), plain);
    call_encode(&w, chance, value, o);
    return NULL;
}

/* ---- fenced scripts: a MULTI of a guard step and the script ---- */

struct caller {
    coat_on_reply *on_reply;
    void *user;
};

static void on_guarded(const struct coat_reply *raw, void *user)
{
    const struct caller caller = *(struct caller *)user;
    struct reader in = reader_of(slice_of(raw->value.data, raw->value.size));
    struct coat_reply r = *raw;
    struct answer_item item;

    free(user);
    /* A script that was stopped has only its error. */
    if (!r.status && !answer_read(&in, &item) && item.kind == ANSWER_ARRAY &&
        !answer_read(&in, &item)) {
        r.value = COAT_BYTES(in.at, reader_left(&in));
        if (item.integer == GUARD_FENCED)
            r = (struct coat_reply){.status = COAT_FENCED,
                                    .detail = status_text(STATUS_FENCED),
                                    .attempts = r.attempts};
    }
    if (caller.on_reply)
        caller.on_reply(&r, caller.user);
}

static enum coat_status submit_guarded(struct coat_client *c,
                                       const struct operation *script,
                                       uint64_t fence,
                                       const struct coat_call *how,
                                       struct caller caller)
{
    const struct operation guard = guard_step(NULL, fence, 1);
    struct caller *kept = xmalloc(sizeof *kept);
    struct buf value = {0};
    struct operation o;
    enum coat_status rv;

    *kept = caller;
    eval_encode_multi(&(struct exec){.n_calls = 2}, &value);
    operation_encode(&guard, &value);
    operation_encode(script, &value);
    o = eval_of_multi(script->key, buf_slice(&value));
    o.argument |= script->argument & EVAL_ANYWHERE;
    rv = operate_submit(c, &o, how, on_guarded, kept);
    if (rv)
        free(kept);
    buf_release(&value);
    return rv;
}

/* ---- submitting ---- */

static enum coat_status submit(struct coat_client *c,
                               const struct command_request *q,
                               const struct coat_call *how,
                               coat_on_reply *on_reply, void *user)
{
    struct buf value = {0};
    struct operation o = {0};
    bool planned = false;
    enum coat_status rv;

    c->why = encode(c, q->words, q->n, &value, &o, &planned);
    if (q->fence && eval_is_for_store(&o))
        c->why = "FUNCTION takes no fencing token";
    command_fence(&o, q->fence);
    if (planned)
        rv = command_submit(c, q, how, on_reply, user);
    else if (c->why)
        rv = COAT_INVALID;
    else if (o.op == OP_LOOK)
        rv = pieces_submit(c, &o, how, COMMAND_ANSWER_MAX, on_reply, user);
    else if (o.op == OP_EVAL && q->fence)
        rv = submit_guarded(c, &o, q->fence, how,
                            (struct caller){on_reply, user});
    else
        rv = operate_submit(c, &o, how, on_reply, user);
    buf_release(&value);
    return rv;
}

enum status command_words(const struct coat_bytes *words, size_t n,
                          struct slice **out, const char **why)
{
    size_t bytes = 0;

    *out = NULL;
    if (!n || n > CALL_WORDS_MAX) {
        *why = "a command must have 1 to 1048576 arguments, including its name";
        return STATUS_INVALID;
    }
    for (size_t i = 0; i < n; i++) {
        bytes += MIN_OF(words[i].size, (size_t)LARGE_FRAME_PAYLOAD_MAX + 1);
        if (bytes > LARGE_FRAME_PAYLOAD_MAX) /* reject before copying */
            return STATUS_VALUE_TOO_LARGE;
    }
    /* Enough for every copy that is made before operate_submit() checks. */
    if (!headroom_for(7 * n * sizeof **out + 6 * bytes))
        return STATUS_NO_MEMORY;
    *out = xcalloc(n, sizeof **out);
    for (size_t i = 0; i < n; i++)
        (*out)[i] = slice_of(words[i].data, words[i].size);
    return STATUS_OK;
}

static enum coat_status run(struct coat_client *c,
                            const struct coat_bytes *words, size_t n,
                            uint64_t fence, const struct coat_call *how,
                            coat_on_reply *on_reply, void *user)
{
    struct slice *slices;
    enum coat_status rv;

    c->why = NULL;
    rv = (enum coat_status)command_words(words, n, &slices, &c->why);
    if (!rv)
        rv = submit(c, &(struct command_request){slices, (uint32_t)n, fence},
                    how, on_reply, user);
    free(slices);
    return rv;
}

enum coat_status coat_run(struct coat_client *client,
                          const struct coat_bytes *words, size_t n,
                          const struct coat_call *how, coat_on_reply *on_reply,
                          void *user)
{
    return run(client, words, n, 0, how, on_reply, user);
}

enum coat_status coat_run_fenced(struct coat_client *client,
                                 const struct coat_bytes *words, size_t n,
                                 uint64_t fence, const struct coat_call *how,
                                 coat_on_reply *on_reply, void *user)
{
    if (fence)
        return run(client, words, n, fence, how, on_reply, user);
    client->why = "a fencing token must not be 0";
    return COAT_INVALID;
}
