/* call.c - see call.h. */
#include "node/front/redis/call.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/machine/calls/args.h"
#include "node/machine/calls/scratch_host.h"
#include "proto/call/call_keys.h"
#include "proto/call/call_names.h"
#include "proto/call/copy_database.h"
#include "proto/call/eval.h"
#include "proto/call/listing.h"
#include "proto/op/operation_limit.h"

static_assert((int)ARGS_DATABASES == REDIS_DATABASES, "COPY knows them");
static_assert((int)COPY_DATABASES == REDIS_DATABASES, "and its senders");

enum {
    ROOM_KEPT = 64 << 10,
    IN_PLACE_BYTES = 1 << 20, /* a larger element is not copied */
    STAND_IN_BYTES = 2 * KEY_BYTES_MAX, /* of it: too long for any name */
    NOTHING_BYTES = 64 << 20, /* memory limit of redis_call_on_empty() */
};

/* ---- arguments and keys ---- */

struct call_words redis_call_words(const struct call_kind *kind,
                                   const struct redis_args *a, struct buf *room)
{
    struct slice *words;

    buf_clear(room);
    words = (void *)buf_grow(room, a->n * sizeof *words);
    for (uint32_t i = 0; i < a->n; i++)
        words[i] = redis_arg(a, i);
    return (struct call_words){kind, words, a->n};
}

bool redis_keys_move(const struct redis_command *what)
{
    const struct call_kind *k = what->call;

    return what->flags & REDIS_SCRIPT ||
           (k && (!k->first || k->counted || call_stores_by_option(k) ||
                  k->number == CALL_SORT_RO));
}

bool redis_each_key(const struct redis_command *what,
                    const struct redis_args *a, struct buf *room,
                    call_key *visit, void *arg)
{
    unsigned use = what->flags & REDIS_WRITE ? USE_WRITE : USE_READ;
    int64_t first = what->first, step = what->step, n;
    int64_t last = what->last < 0 ? (int64_t)a->n + what->last : what->last;

    if (what->call) {
        struct call_words w = redis_call_words(what->call, a, room);
        return call_keys(&w, visit, arg);
    }
    if (what->flags & REDIS_SCRIPT) {
        if (!resp_to_integer(redis_arg(a, 2), &n) || n < 1 || n > a->n - 3)
            return true;
        first = 3;
        last = 2 + n;
        step = 1;
    }
    for (int64_t i = first; i && i <= last && i < a->n; i += step)
        if (!visit(arg, (uint32_t)i, use))
            return false;
    return true;
}

/* ---- the operation ---- */

static bool is_none(void *arg, uint32_t place, unsigned use)
{
    (void)arg, (void)place, (void)use;
    return false;
}

/* Returns the number of the call's read-only variant, or 0 if it has none. */
static unsigned read_only_form(const struct call_kind *kind)
{
    switch (kind->number) {
    case CALL_SORT:
        return CALL_SORT_RO;
    case CALL_BITFIELD:
        return CALL_BITFIELD_RO;
    case CALL_GEORADIUS:
        return CALL_GEORADIUS_RO;
    case CALL_GEORADIUSBYMEMBER:
        return CALL_GEORADIUSBYMEMBER_RO;
    default:
        return 0;
    }
}

bool redis_call_operation(struct redis *d, const struct call_kind *kind,
                          const struct redis_args *a, struct operation *o)
{
    struct call_words w = redis_call_words(kind, a, &d->words);

    /* Use the read-only variant, such as SORT_RO, if the options allow it. A
     * read needs neither the Raft log nor room on the disk. */
    if (read_only_form(kind) && call_only_reads(&w))
        w.kind = call_kind(read_only_form(kind));
    buf_clear(&d->value);
    call_encode(&w, (uint32_t)rng_next(&d->rng), &d->value, o);
    if (kind->first == 1 && !(o->argument & CALL_NEW_OPTION))
        return true;
    return !call_keys(&w, is_none, NULL);
}

bool redis_call_operation_of(struct redis_client *c,
                             const struct redis_command *what,
                             const struct redis_args *a, struct operation *o)
{
    struct redis *d = c->door;
    bool keys = redis_call_operation(d, what->call, a, o);
    struct slice plain[COPY_PLAIN_WORDS];
    struct call_words w;

    if (what->call->number != CALL_COPY)
        return keys;
    w = redis_call_words(what->call, a, &d->words);
    copy_database_drop(&w, c->database, plain);
    if (w.words == plain) {
        buf_clear(&d->value);
        call_encode(&w, 0, &d->value, o);
    }
    return keys;
}

void redis_call_made(struct redis *d)
{
    if (d->words.cap > ROOM_KEPT)
        buf_release(&d->words);
    if (d->value.cap > ROOM_KEPT)
        buf_release(&d->value);
}

const char *redis_call_too_large(const struct redis_client *c,
                                 const struct operation *o)
{
    if (o->value.size <= VALUE_BYTES_MAX)
        return NULL;
    if (o->op != OP_CALL || call_kind_of(o)->number == CALL_MESSAGE)
        return "ERR not executed: the arguments of this command exceed 16 MiB "
               "in total";
    if (operation_fits_limit(o, redis_value_limit(c->door->l)))
        return NULL;
    return call_is_restore(call_kind_of(o))
               ? "ERR not executed: " VALUE_LIMIT_UNLESS CALL_RESTORE_LIMIT
               : "ERR not executed: the arguments of this command exceed the "
                 "limit in total: " VALUE_LIMIT_ADVICE;
}

struct value_limit redis_value_limit(const struct loop *l)
{
    return l->shard ? shard_map(l->shard)->value_limit
                    : (struct value_limit){0};
}

const char *redis_cmd_too_large(const struct redis_cmd *cmd)
{
    return cmd->crosses ? NULL : redis_call_too_large(cmd->client, &cmd->op);
}

/* ---- calls on an empty database ---- */

static enum status read_nothing(void *arg, struct slice key, uint32_t want,
                                struct slice *record, size_t *size)
{
    (void)arg, (void)key, (void)want;
    *record = slice_str("");
    *size = 0;
    return STATUS_NOT_FOUND;
}

static enum status run_on(struct scratch_host *nothing,
                          const struct operation *o, struct buf *answer)
{
    struct buf room = {0};
    struct call_words w;
    enum status st = call_decode(o, &room, &w);

    if (st == STATUS_OK)
        st = scratch_host_run(nothing, &w, call_seed_of(o), node_wall_ms(),
                              answer);
    buf_release(&room);
    return st == STATUS_NOT_MET ? STATUS_OK : st;
}

static void list_nothing(struct slice name, struct buf *answer)
{
    if (redis_is(name, "SCAN")) {
        answer_begin(answer, ANSWER_ARRAY, 2);
        answer_bytes(answer, slice_str("0"));
    }
    if (redis_is(name, "DBSIZE"))
        answer_integer(answer, 0);
    else if (redis_is(name, "RANDOMKEY"))
        answer_null(answer);
    else
        answer_begin(answer, ANSWER_ARRAY, 0);
}

static enum status run_all_on(struct scratch_host *nothing,
                              const struct operation *o, struct buf *answer)
{
    struct operation step;
    struct reader r;
    struct eval e;
    enum status st = eval_decode_multi(o, &e);

    if (st != STATUS_OK)
        return st;
    answer_begin(answer, ANSWER_ARRAY, e.n_steps);
    r = reader_of(e.steps);
    while (st == STATUS_OK && operation_decode(&r, &step) == STATUS_OK)
        if (listing_is_step(&step))
            list_nothing(listing_name(&step), answer);
        else
            st = run_on(nothing, &step, answer);
    return st;
}

enum status redis_call_on_empty(const struct operation *o, struct buf *answer)
{
    struct scratch_host *nothing = scratch_host_new(
        &(struct scratch_host_setup){.read = read_nothing,
                                     .seed = node_now_us().us,
                                     .bytes_max = NOTHING_BYTES,
                                     .pages_max = CALL_PAGES_MAX});
    enum status st = o->op == OP_EXEC || o->op == OP_EVAL
                         ? run_all_on(nothing, o, answer)
                         : run_on(nothing, o, answer);

    scratch_host_free(nothing);
    return st;
}

/* ---- the command ---- */

bool redis_answer_call(struct redis_cmd *cmd, const struct operation_reply *r,
                       struct buf *out)
{
    if (r->status == STATUS_TOO_LARGE)
        cmd->complaint = "not executed: it would read, write or return too "
                         "much at once; split it into smaller commands";
    if (r->status == STATUS_TOO_LARGE && call_is_restore(cmd->what->call))
        cmd->complaint = "not executed: " VALUE_LIMIT_UNLESS CALL_RESTORE_LIMIT;
    if (r->status == STATUS_TOO_LARGE &&
        cmd->what->call == call_kind(CALL_DUMP))
        cmd->complaint = "not executed: " VALUE_LIMIT_UNLESS CALL_DUMP_LIMIT;
    if (r->status == STATUS_TOO_LARGE && cmd->what->call &&
        cmd->what->call->family == FAMILY_JSON)
        cmd->complaint = "not executed: it would scan too much JSON or return "
                         "more than 16 MiB; use a narrower path";
    if (r->status != STATUS_OK)
        return false;
    redis_write_answer(out, cmd->protocol, r->value);
    return true;
}

/* Encodes the XREAD `w` into `value` with a lower COUNT. Returns false if COUNT
 * cannot be lowered. `w` has no BLOCK option, so the argument before STREAMS is
 * the count, if there is one. */
static bool encode_shorter_xread(const struct call_words *w, struct buf *value)
{
    enum { COUNT_MAX = 32768, DIVISOR = 8 };
    uint32_t at = call_stream_option(w, "STREAMS"), rest = w->n - at;
    struct operation unused;
    struct slice *words;
    int64_t count;
    char text[24];

    if (at < 2 || !call_word_integer(w->words[at - 1], &count) || count <= 0 ||
        count > COUNT_MAX)
        count = COUNT_MAX;
    if (!at || count == 1)
        return false;
    snprintf(text, sizeof text, "%d", (int)(count + DIVISOR - 1) / DIVISOR);
    words = xcalloc(3 + rest, sizeof *words);
    words[0] = w->words[0];
    words[1] = slice_str("COUNT");
    words[2] = slice_str(text);
    memcpy(words + 3, w->words + at, rest * sizeof *words);
    call_encode(&(struct call_words){w->kind, words, 3 + rest}, 0, value,
                &unused);
    free(words);
    return true;
}

bool redis_call_shorten(struct redis_cmd *cmd)
{
    struct buf room = {0}, value = {0};
    struct call_words w;
    bool shorter = cmd->crosses && !cmd->part_of && !cmd->large &&
                   cmd->batching != CMD_BATCH && cmd->op.op == OP_LOOK &&
                   call_decode(&cmd->op, &room, &w) == STATUS_OK &&
                   w.kind->number == CALL_XREAD &&
                   encode_shorter_xread(&w, &value);

    buf_release(&room);
    if (shorter) {
        buf_release(&cmd->gathered);
        cmd->gathered = value;
        cmd->op.value = buf_slice(&value);
    }
    return shorter;
}

/* Replies locally to a call without keys, which is either malformed or HELP. */
static void answer_without_keys(struct redis_cmd *cmd)
{
    struct buf answer = {0}, *out;
    enum status st = redis_call_on_empty(&cmd->op, &answer);

    out = redis_begin(cmd);
    if (st == STATUS_OK)
        redis_write_answer(out, cmd->protocol, buf_slice(&answer));
    else
        redis_status_error(out, st);
    buf_release(&answer);
    redis_end(cmd);
}

/* Returns the position of a large element in a collection's command whose input
 * has memory of its own and will not be parsed again, or 0. */
static uint32_t large_element(const struct redis_cmd *cmd,
                              const struct redis_args *a)
{
    const struct redis_client *c = cmd->client;
    const unsigned family = cmd->what->call->family;

    if (family < FAMILY_HASH || family > FAMILY_STREAM ||
        a->parser != &c->parser || c->pipeline.batch)
        return 0;
    for (uint32_t i = 2; i < a->n; i++)
        if (redis_arg(a, i).size > IN_PLACE_BYTES)
            return conn_memory(c->conn, redis_arg(a, i)) ? i : 0;
    return 0;
}

/* Like redis_call_operation_of(), but rewrites the input around argument
 * `large`, which stays where it is. That fits, because RESP has more bytes
 * between two arguments than call_encode(). `a` remains valid. */
static bool encode_in_place(struct redis_cmd *cmd, const struct redis_args *a,
                            uint32_t large)
{
    struct resp_parser *p = &cmd->client->parser;
    uint8_t *const base = (uint8_t *)(uintptr_t)p->base;
    const struct resp_arg whole = p->args[large];
    struct operation *o = &cmd->op;
    uint32_t begin = whole.at - 4, at, key = 0;
    struct reader words;
    bool keys;

    p->args[large].size = STAND_IN_BYTES;
    keys = redis_call_operation_of(cmd->client, cmd->what, a, o);
    p->args[large] = whole;
    for (uint32_t i = 1; i < a->n; i++) {
        key = redis_arg(a, i).data == o->key.data ? i : key;
        begin -= i < large ? 4 + p->args[i].size : 0;
    }
    words = reader_of(o->value);
    at = begin;
    for (uint32_t i = 1; i < a->n; at += p->args[i++].size) {
        const struct slice word = reader_bytes(&words, reader_u32(&words));
        put_u32(base + at, p->args[i].size);
        p->args[i].at = at += 4;
        if (i != large)
            memcpy(base + at, word.data, word.size);
    }
    o->key = key ? redis_arg(a, key) : o->key;
    o->value = slice_of(base + begin, at - begin);
    return keys;
}

void redis_call(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct redis *d = cmd->client->door;
    const uint32_t large = large_element(cmd, a);
    bool keys = large ? encode_in_place(cmd, a, large)
                      : redis_call_operation_of(cmd->client, cmd->what, a,
                                                &cmd->op);
    const char *error = redis_cmd_too_large(cmd);

    if (cmd->op.op == OP_LOOK)
        cmd->op.flags |= OPERATION_PIECES;
    if (error)
        redis_fail(cmd, error);
    else if (keys)
        redis_go(cmd, redis_answer_call);
    else
        answer_without_keys(cmd);
    redis_call_made(d);
}
