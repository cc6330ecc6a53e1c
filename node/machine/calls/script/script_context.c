/* script_context.c - see script_context.h. */
#include "node/machine/calls/script/script_context.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/machine/calls/script/script_flush.h"
#include "node/machine/calls/script/script_guard.h"
#include "node/machine/calls/script/script_scan.h"
#include "proto/auth/channel_rules.h"
#include "proto/auth/denials.h"
#include "proto/call/call_check.h"
#include "proto/call/call_keys.h"
#include "proto/call/call_level.h"
#include "proto/call/copy_database.h"
#include "proto/call/key_event.h"
#include "proto/call/listing.h"
#include "proto/levels.h"

/* ---- limits ---- */

void script_context_stop(struct script_context *c, enum status why,
                         const char *error)
{
    if (c->stop != STATUS_OK)
        return;
    c->stop = why;
    c->error = error;
}

const char script_context_killed[] =
    "ERR Script killed by user with SCRIPT KILL...";
const char script_context_too_slow[] =
    "ERR Script ended after 5 seconds: nothing was written";

/* Stops a script that has exceeded a limit. Under the low initial limits it is
 * retried with the full ones (`slow`); under those it fails with `error`. */
static void exceed(struct script_context *c, const char *error)
{
    script_context_stop(c, c->slow ? STATUS_INVALID : STATUS_INCOMPLETE, error);
}

bool script_context_may_continue(struct script_context *c)
{
    const struct script_context_tools *t = c->tools;

    if (c->slow && c->eval && c->eval->flags & EVAL_BATCH) {
        if (t->spent_ms(t->arg) - c->begun_ms >= SCRIPT_CONTEXT_QUICK_MS)
            exceed(c, script_context_too_slow);
        return c->stop == STATUS_OK;
    }
    if (t->spent_ms(t->arg) - c->begun_ms >=
        (c->limit_ms ? c->limit_ms
         : c->slow   ? SCRIPT_CONTEXT_SLOW_MS
                     : SCRIPT_CONTEXT_QUICK_MS))
        exceed(c, script_context_too_slow);
    if ((c->slow || t->on_loop) && !c->guards.ignores_kill &&
        t->killed(t->arg))
        exceed(c, script_context_killed);
    return c->stop == STATUS_OK;
}

static void exceed_size(struct script_context *c, const char *error)
{
    if (c->slow && c->may_cross)
        script_context_stop(c, STATUS_CROSS_GROUP, NULL);
    exceed(c, error);
}

void script_context_out_of_memory(struct script_context *c)
{
    bool usual = !c->memory_max &&
                 script_context_memory_max(c) == SCRIPT_CONTEXT_SLOW_MEMORY;

    exceed_size(c, usual ? "ERR Script ended at 64 MiB of memory: "
                           "nothing was written"
                         : "ERR Script ended at its limit of memory: "
                           "nothing was written");
}

void script_context_too_large(struct script_context *c)
{
    exceed_size(c, "ERR Script would read, write or answer too much at once: "
                   "nothing was written");
}

/* ---- calls ---- */

static bool fail(struct buf *answer, const char *error)
{
    answer_text(answer, ANSWER_ERROR, slice_str(error));
    return true;
}

struct key_check {
    const struct eval *eval;
    const struct call_words *w;
    const char *fault;
};

const char script_context_no_right[] =
    "ERR The user executing the script can't access "
    "at least one of the keys mentioned in the "
    "command arguments";

static const char key_too_long[] = "ERR the key is longer than 65535 bytes";

/* Checks a key's length and the sender's rights to it. Client libraries pass an
 * empty name for an unused key, so reads accept that. */
static bool check_key(void *arg, uint32_t place, unsigned use)
{
    struct key_check *x = arg;
    struct slice key = x->w->words[place];

    if (key.size > KEY_BYTES_MAX)
        x->fault = key_too_long;
    else if (!key.size && x->w->kind->traits & CALL_WRITES)
        x->fault = "ERR the key is empty";
    else if (key.size && !eval_may(x->eval, use, key))
        x->fault = script_context_no_right;
    return !x->fault;
}

static const char *fault_of(const struct script_context *c,
                            const struct call_words *w)
{
    struct key_check x = {c->eval, w, NULL};

    if (call_keys(w, check_key, &x) && call_reads_any(w) &&
        !eval_may(c->eval, USE_READ, slice_str("")))
        return script_context_no_right;
    return x.fault;
}

/* Returns true if the script's KEYS include an overlong key. Such a script is
 * aborted if a command fails because of a key's length. */
static bool declares_long_key(const struct script_context *c)
{
    const struct eval *e = c->step ? c->step : c->eval;
    struct reader r = reader_of(e->words);

    eval_word(&r);
    for (uint32_t i = 0; i < e->n_keys; i++)
        if (eval_word(&r).size > KEY_BYTES_MAX)
            return true;
    return false;
}

static void record_call(struct script_context *c, const struct call_words *w,
                        uint32_t chance)
{
    struct operation o;

    buf_clear(&c->value);
    call_encode(w, chance, &c->value, &o);
    if (c->n_calls == EXEC_ITEMS_MAX ||
        c->calls.size + operation_bytes(&o) > VALUE_BYTES_MAX) {
        script_context_too_large(c);
        return;
    }
    operation_encode(&o, &c->calls);
    c->n_calls++;
    c->adds |= w->kind->traits & CALL_ADDS;
}

static bool may_be_long(struct script_context *c, const struct call_words *w)
{
    struct operation o;

    buf_clear(&c->value);
    call_encode(w, 0, &c->value, &o);
    return call_may_be_long(&o);
}

static enum status run_and_record(struct script_context *c,
                                  const struct call_words *w, uint32_t chance,
                                  struct buf *answer)
{
    const size_t at = answer->size;
    size_t bytes = 0;
    enum status st;

    for (uint32_t i = 1; i < w->n; i++)
        bytes += w->words[i].size;
    if (c->tools->on_loop &&
        (bytes > SCRIPT_CONTEXT_LOOP_BYTES || may_be_long(c, w)))
        return STATUS_INCOMPLETE;
    if (bytes > VALUE_BYTES_MAX)
        return STATUS_TOO_LARGE;
    st = c->tools->run_command
             ? c->tools->run_command(c->tools->arg, c, w, chance, answer)
             : scratch_host_run(c->scratch, w, chance, c->clock_ms, answer);
    if (st == STATUS_OK && script_guard_wrote(c, w, answer->size - at))
        record_call(c, w, chance);
    return st;
}

enum { READS_BYTES_MAX = 1 << 20 };

struct reading {
    const struct call_words *w;
    struct buf *keys;
};

static bool note_read(void *arg, uint32_t place, unsigned use UNUSED)
{
    const struct reading *x = arg;
    struct slice key = x->w->words[place];

    if (x->keys->size > READS_BYTES_MAX)
        return false;
    buf_u32(x->keys, (uint32_t)key.size);
    buf_append(x->keys, key.data, key.size);
    return true;
}

bool script_context_call(struct script_context *c, const struct call_words *w,
                         uint32_t chance, struct buf *answer)
{
    const char *fault = fault_of(c, w);
    const unsigned level = c->level ? c->level : FEATURE_LEVEL;
    struct slice plain[COPY_PLAIN_WORDS];
    struct call_words run = *w;
    enum status st;

    if (fault == script_context_no_right)
        c->denied |= w->kind->traits & CALL_WRITES ? USE_WRITE : USE_READ;
    if (fault == key_too_long && declares_long_key(c)) {
        script_context_stop(c, STATUS_INVALID, fault);
        return false;
    }
    if (fault)
        return fail(answer, fault);
    if (c->eval->flags & EVAL_TRACKED && call_only_reads(w))
        call_keys(w, note_read, &(struct reading){w, &c->reads});
    if (c->read_only && w->kind->traits & CALL_WRITES) {
        script_context_stop(c, STATUS_READONLY, NULL);
        return false;
    }
    c->tried_write |= !call_only_reads(w);
    if (c->guarded.token && !script_guard_call(c, w))
        return false;
    run.kind = call_at_level(w->kind, level);
    if (level >= LEVEL_OF_SCRIPT_COPY_DB)
        copy_database_drop(&run, c->database, plain);
    st = (c->run_call ? c->run_call : run_and_record)(c, &run, chance, answer);
    if (st == STATUS_TOO_LARGE)
        script_context_too_large(c);
    else if (st != STATUS_OK && st != STATUS_NOT_MET)
        script_context_stop(c, st, NULL);
    return c->stop == STATUS_OK;
}

/* ---- commands without keys ---- */

typedef void other_function(struct script_context *c, const struct slice *words,
                            uint32_t n, struct buf *answer);

static void echo(struct script_context *c, const struct slice *words,
                 uint32_t n, struct buf *answer)
{
    (void)c;
    if (n == 2)
        answer_bytes(answer, words[1]);
    else if (n == 1)
        answer_text(answer, ANSWER_STATUS, slice_str("PONG"));
    else
        fail(answer, "ERR wrong number of arguments for 'ping' command");
}

uint64_t script_context_time(struct script_context *c)
{
    if (!c->time_us)
        return c->clock_ms * 1000;
    c->next_us = c->time_us + 1;
    return c->time_us;
}

static void answer_time(struct script_context *c, const struct slice *words,
                        uint32_t n, struct buf *answer)
{
    const uint64_t us = script_context_time(c);
    char text[24];

    (void)words, (void)n;
    answer_begin(answer, ANSWER_ARRAY, 2);
    snprintf(text, sizeof text, "%" PRIu64, us / 1000000);
    answer_bytes(answer, slice_str(text));
    snprintf(text, sizeof text, "%" PRIu64, us % 1000000);
    answer_bytes(answer, slice_str(text));
}

static bool may_publish(const struct script_context *c, struct slice channel)
{
    if (!channel_rules_allow_script(c->eval, channel))
        return false;
    if (channel_rules_grant_script(c->eval, USE_WRITE, channel, false))
        return true;
    return channel_is_notification(channel)
               ? !(c->eval->flags & EVAL_LIMITED)
               : eval_may(c->eval, USE_WRITE, channel);
}

static int64_t subscribers_of(const struct script_context_tools *t,
                              const struct slice *words)
{
    if (!t->subscribers)
        return 0;
    return (int64_t)t->count_subscribers(
        t->subscribers, t->scope, call_word_is(words[0], "SPUBLISH"), words[1]);
}

/* Queues a PUBLISH or SPUBLISH. The message is sent only after the commit, so a
 * script gets the number of subscribers that are known now. Outside scripts and
 * guards, the client's node counts the receivers. */
static void publish(struct script_context *c, const struct slice *words,
                    uint32_t n, struct buf *answer)
{
    const struct slice message[] = {
        words[0], slice_str(call_word_is(words[0], "SPUBLISH") ? "1" : "0"),
        words[1], words[n - 1]};

    if (!may_publish(c, words[1])) {
        c->denied |= USE_WRITE;
        fail(answer, "ERR The user executing the script can't publish to the "
                     "channel mentioned in the command");
        return;
    }
    if (c->eval->flags & EVAL_SILENT) {
        script_context_stop(c, STATUS_INVALID,
                            "ERR Script would publish: nothing was written");
        return;
    }
    if (c->messages->size + words[1].size + words[2].size > VALUE_BYTES_MAX) {
        script_context_too_large(c);
        return;
    }
    exec_message_append(message, c->messages);
    answer_integer(answer, c->step || c->guarded.runs
                               ? subscribers_of(c->tools, words)
                               : 0);
}

/* Checks the sender's rights for PUBSUB; other commands pass. As outside of
 * scripts, a channel that no rule grants counts as the key of the same name,
 * and the list of channels covers all databases. */
static bool may_query(const struct script_context *c, const struct slice *words,
                      uint32_t n)
{
    if (n < 2 || !call_word_is(words[0], "PUBSUB"))
        return true;
    if (call_word_is(words[1], "CHANNELS") ||
        call_word_is(words[1], "SHARDCHANNELS"))
        return !(c->eval->flags & EVAL_LIMITED) ||
               channel_rules_grant_script(
                   c->eval, USE_READ, n > 2 ? words[2] : slice_str("*"), true);
    for (uint32_t i = 2; i < n; i++)
        if (!eval_may(c->eval, USE_READ, words[i]) &&
            !channel_rules_grant_script(c->eval, USE_READ, words[i], false))
            return false;
    return true;
}

const char script_context_not_allowed[] =
    "ERR This Redis command is not allowed from script";

static void query(struct script_context *c, const struct slice *words,
                  uint32_t n, struct buf *answer)
{
    bool resets = n > 1 && call_word_is(words[1], "RESET");
    size_t bytes = 0;

    for (uint32_t i = 0; i < n; i++)
        bytes += words[i].size;
    if (!may_query(c, words, n)) {
        c->denied |= USE_READ;
        fail(answer, "ERR The user executing the script can't access the "
                     "channels mentioned in the command");
    } else if (c->tools->on_loop) {
        script_context_stop(c, STATUS_INCOMPLETE, NULL);
    } else if (bytes > VALUE_BYTES_MAX) {
        script_context_too_large(c);
    } else if (c->guessed && resets &&
               (call_word_is(words[0], "SLOWLOG") ||
                call_word_is(words[0], "COMMANDLOG"))) {
        answer_ok(answer); /* skip the reset: this run will be repeated */
    } else if (c->tools->query &&
               !(resets && call_word_is(words[0], "CLUSTER"))) {
        c->tools->query(c->tools->arg, c, words, n, answer);
    } else {
        fail(answer, script_context_not_allowed);
    }
}

static void help_only(struct script_context *c, const struct slice *words,
                      uint32_t n, struct buf *answer)
{
    if (n == 2 && call_word_is(words[1], "HELP"))
        query(c, words, n, answer);
    else
        fail(answer, script_context_not_allowed);
}

/* How scripts handle the Redis commands that are not calls. Unlike Valkey, we
 * refuse MOVE and SWAPDB, because a transaction has one database. */
static const struct other {
    const char *name;
    int arity;           /* if negative, `run` checks it */
    other_function *run; /* NULL: not allowed in scripts */
} others[] = {
#define COMMAND(name, arity, first, last, step, handler, categories, need,     \
                flags, contexts, in_script, ...)                               \
    {name, arity, in_script},
#include "proto/call/table/commands.def"
};

static int by_name(const void *name, const void *other)
{
    return call_word_compare(*(const struct slice *)name,
                             ((const struct other *)other)->name);
}

static const struct other *other_named(struct slice name)
{
    return bsearch(&name, others, ARRAY_LEN(others), sizeof *others, by_name);
}

/* ---- commands ---- */

/* Appends an error and returns true if the sender's rules deny the command. */
static bool deny(struct script_context *c, const struct slice *words,
                 uint32_t n, struct buf *answer)
{
    struct slice user;
    const char *name = denials_in_script(c->eval, words, n, &user);
    char text[200];

    if (!name)
        return false;
    c->denied |= EVAL_DENIED;
    return fail(answer, denials_text("ERR ACL failure in script: ", user, name,
                                     text, sizeof text));
}

bool script_context_command(struct script_context *c, const struct slice *words,
                            uint32_t n, bool read_only, struct buf *answer)
{
    const struct call_words w = {call_kind_named(words[0]), words, n};
    const struct other *other = w.kind ? NULL : other_named(words[0]);

    if (c->stop != STATUS_OK)
        return false;
    if (!w.kind && !other)
        return fail(answer, "ERR Unknown Redis command called from script");
    if (other ? other->run && other->arity > 0 && other->arity != (int)n
              : !call_arity_fits(w.kind, n))
        return fail(answer, "ERR Wrong number of args calling Redis command "
                            "from script");
    if (c->eval->flags & EVAL_RULES && deny(c, words, n, answer))
        return true;
    if (other && !other->run)
        return fail(answer, script_context_not_allowed);
    if (read_only &&
        (other ? other->run == publish || other->run == script_flush
               : w.kind->traits & CALL_WRITES))
        return fail(answer, "ERR Write commands are not allowed from read-only "
                            "scripts.");
    if (!other)
        return script_context_call(c, &w, (uint32_t)rng_next(&c->rng), answer);
    other->run(c, words, n, answer);
    return c->stop == STATUS_OK;
}

static bool may_run(const struct script_context *c, other_function *run,
                    const struct slice *words, uint32_t n)
{
    if (run == script_scan_keys || run == script_scan_scan)
        return script_scan_is_allowed(c, words, n);
    if (run == script_scan_dbsize || run == script_scan_randomkey)
        return eval_may(c->eval, USE_READ, slice_str(""));
    if (run == script_flush)
        return script_flush_is_allowed(c);
    if (run == publish)
        return n > 1 && may_publish(c, words[1]);
    /* Allow only HELP of administrative commands, because a script does not
     * know whether its sender has the rights for more. */
    if (run == help_only || call_word_is(words[0], "SLOWLOG"))
        return n == 2 && call_word_is(words[1], "HELP");
    return run && may_query(c, words, n);
}

enum script_context_access script_context_allows(const struct script_context *c,
                                                 const struct slice *words,
                                                 uint32_t n)
{
    const struct call_words w = {call_kind_named(words[0]), words, n};
    const struct other *other = w.kind ? NULL : other_named(words[0]);
    struct slice user;
    bool may;

    if (other)
        may = may_run(c, other->run, words, n);
    else if (w.kind && call_arity_fits(w.kind, n))
        may = fault_of(c, &w) != script_context_no_right;
    else
        return SCRIPT_CONTEXT_NO_COMMAND;
    may = may && !denials_in_script(c->eval, words, n, &user);
    return may ? SCRIPT_CONTEXT_ALLOWED : SCRIPT_CONTEXT_DENIED;
}

/* ---- steps ---- */

static void run_step(struct script_context *c, const struct operation *o,
                     struct buf *room, struct buf *answer)
{
    struct call_words w;
    struct eval script;
    enum status st;

    if (flushdb_is_step(o)) {
        script_flush_step(c, flushdb_kind_of(o), answer);
        return;
    }
    if (listing_is_step(o)) {
        script_scan_step(c, o, room, answer);
        return;
    }
    st = o->op == OP_EVAL ? eval_decode(o, &script) : call_decode(o, room, &w);
    if (st != STATUS_OK) {
        script_context_stop(c, st, NULL);
    } else if (o->op == OP_EVAL && script.flags & EVAL_UNKNOWN) {
        c->guarded.lacks_script = true;
        fail(answer, eval_no_script);
    } else if (o->op == OP_EVAL) {
        c->step = &script;
        scratch_host_speculate(c->scratch, true);
        c->tools->run(c->tools->interpreter, c, &script, answer);
        scratch_host_speculate(c->scratch, false);
        c->step = NULL;
        script_scan_end(c);
        c->time_us += c->time_us != 0;
    } else if (w.kind->number == CALL_MESSAGE) {
        const struct slice words[] = {
            slice_str(call_word_is(w.words[1], "1") ? "SPUBLISH" : "PUBLISH"),
            w.words[2], w.words[3]};
        publish(c, words, ARRAY_LEN(words), answer);
    } else if (w.kind->traits & CALL_INTERNAL) {
        script_context_stop(c, STATUS_BAD_MESSAGE, NULL);
    } else {
        script_context_call(c, &w, call_seed_of(o), answer);
    }
}

static void begin_answer(const struct script_context *c, struct buf *answer)
{
    if (c->eval->flags & EVAL_TRACKED)
        answer_begin(answer, ANSWER_ARRAY, 2);
}

static void end_answer(struct script_context *c, struct buf *answer)
{
    /* Nobody knows any more what a kept answer depends on. */
    if (c->reads.size > READS_BYTES_MAX ||
        (c->guards.repeated && c->eval->flags & EVAL_TRACKED))
        answer_null(answer);
    else if (c->eval->flags & EVAL_TRACKED)
        answer_bytes(answer, buf_slice(&c->reads));
    buf_release(&c->reads);
}

void script_context_step(struct script_context *c, const struct operation *o,
                         struct buf *answer)
{
    struct buf room = {0};

    begin_answer(c, answer);
    run_step(c, o, &room, answer);
    end_answer(c, answer);
    buf_release(&room);
}

void script_context_run_steps(struct script_context *c, struct reader *steps,
                              uint32_t n, struct buf *answer)
{
    struct operation step;
    struct buf room = {0};

    while (n-- && operation_decode(steps, &step) == STATUS_OK &&
           script_context_may_continue(c)) {
        if (guard_is_step(&step))
            script_guard_step(c, &step, steps, answer);
        else
            run_step(c, &step, &room, answer);
        if (answer->size > CALL_ANSWER_MAX)
            script_context_too_large(c);
    }
    buf_release(&room);
}

void script_context_steps(struct script_context *c, const struct eval *multi,
                          struct buf *answer)
{
    const struct rng rng = c->rng;
    const size_t at = answer->size;

    do {
        struct reader steps = reader_of(multi->steps);
        c->rng = rng;
        answer->size = at;
        begin_answer(c, answer);
        answer_begin(answer, ANSWER_ARRAY, multi->n_steps);
        script_context_run_steps(c, &steps, multi->n_steps, answer);
    } while (script_guard_restart(c));
    end_answer(c, answer);
}
