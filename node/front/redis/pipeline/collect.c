/* collect.c - looks ahead in a client's input for the commands of a batch.
 *
 * Nothing is consumed or answered here. MULTI's queue makes the calls, so a
 * command means in a batch what it means in a transaction. */
#include "node/front/redis/pipeline/batch.h"

#include "node/front/limits/limiter.h"
#include "node/front/redis/admin/durability.h"
#include "node/front/redis/admin/rights.h"
#include "node/front/redis/call.h"
#include "node/front/redis/commands/block.h"
#include "node/front/redis/commands/multi.h"
#include "node/front/redis/commands/script.h"
#include "node/front/redis/pipeline/redirect.h"
#include "node/front/redis/pipeline/rule.h"
#include "node/front/redis/pubsub/pubsub_private.h"
#include "node/front/redis/stats/slowlog.h"
#include "rpc/conn_backlog.h"

enum {
    KEYLESS_ARGS_MAX = 64,
    /* A batch is one command, of which a change stream may keep only
     * ASSEMBLY_ENTRY_BYTES: an old and a new MiB for so many keys. */
    STREAMED_KEYS_MAX = 16,
    CROWDED_BYTES = 256 << 10, /* of the commands that a loop has in progress */
    /* Redis reads this much at once, and runs it even if its client is gone. */
    WHOLE_BYTES = 16 << 10,
    SHARE_MIN = 64,
};

enum role {
    ROLE_END,     /* the batch ends before this command */
    ROLE_DATA,
    ROLE_MESSAGE,
    ROLE_KEYLESS,   /* uses no keys, and runs after the batch has executed */
    ROLE_MULTI,
    ROLE_EXEC,
    ROLE_DISCARD,
};

struct scan {
    struct redis_client *c;
    struct slice input;
    size_t at; /* offset after the current command */
    struct resp_parser parser;
    struct redis_args a;
    struct redis_unwrapped unwrapped;
    const struct redis_command *what; /* NULL for an invalid command */
    bool in_multi;
    bool aborts; /* the transaction will fail with EXECABORT */
};

/* ---- one command ---- */

/* Returns true for a keyless command that can be postponed until the batch has
 * executed, because it neither depends on later writes nor affects them. */
static bool is_keyless(const struct scan *s)
{
    const struct redis_command *what = s->what;
    int64_t n;

    if (what->now == redis_select)
        return resp_to_integer(redis_arg(&s->a, 1), &n) && n == s->c->database;
    if (what->now == redis_client_command)
        return !redis_arg_is(&s->a, 1, "TRACKING");
    return what->contexts & REDIS_IN_BATCH ||
           redis_script_may_run_late(s->c->door, what, &s->a);
}

static bool is_allowed(const struct scan *s)
{
    const struct redis_client *c = s->c;
    uint32_t key;

    if (c->over_http && redis_gateway_refusal(c, s->what, &s->a))
        return false;
    if (redis_redirect_covers(c, s->what, &s->a))
        return false;
    return rights_allow_all(c->pass.who) ||
           !redis_lack(c->pass.who, redis_keyspace_id(c), s->what, &s->a, &key);
}

static enum role role_of(const struct scan *s)
{
    const struct redis_command *what = s->what;
    struct redis *d = s->c->door;

    if (what->call)
        return what->flags & REDIS_BLOCKING && !s->in_multi &&
                       redis_would_block(d, what, &s->a)
                   ? ROLE_END
                   : ROLE_DATA;
    if (what->flags & REDIS_SCRIPT)
        return redis_eval_has_source(d, what, &s->a) ? ROLE_DATA : ROLE_END;
    if (what->flags & REDIS_PUBLISHES)
        return s->a.guard ? ROLE_DATA : ROLE_MESSAGE;
    if (redis_is_wrapper(what))
        return s->in_multi ? ROLE_KEYLESS : ROLE_END;
    if (what->now == redis_multi)
        return s->in_multi ? ROLE_END : ROLE_MULTI;
    if (what->now == redis_exec && !s->aborts)
        return s->in_multi ? ROLE_EXEC : ROLE_KEYLESS;
    if (what->now == redis_exec || what->now == redis_discard)
        return s->in_multi ? ROLE_DISCARD : ROLE_KEYLESS;
    return s->a.n <= KEYLESS_ARGS_MAX && is_keyless(s) ? ROLE_KEYLESS
                                                       : ROLE_END;
}

static enum role scan_next(struct scan *s)
{
    struct slice rest = slice_of(s->input.data + s->at, s->input.size - s->at);
    size_t size = 0;
    enum role role;

    if (!rest.size || resp_parse(&s->parser, rest, &size) != RESP_COMMAND ||
        size > REDIS_LARGE_BYTES)
        return ROLE_END;
    s->at += size;
    s->a = (struct redis_args){&s->parser, s->parser.n_args};
    if (redis_may_wrap(&s->a) && redis_unwrap(s->c, &s->a, &s->unwrapped))
        return ROLE_END;
    s->what = s->a.n ? redis_command_of(&s->a) : NULL;
    if (s->what && s->what->flags & REDIS_ATTACK)
        return ROLE_END;
    if (!s->what || !redis_arity_fits(s->what, s->a.n)) {
        s->what = NULL;
        s->aborts |= s->in_multi && s->a.n;
        return ROLE_KEYLESS;
    }
    role = is_allowed(s) ? role_of(s) : ROLE_END;
    if (role >= ROLE_MULTI) {
        s->in_multi = role == ROLE_MULTI;
        s->aborts = false;
    }
    return role;
}

/* ---- choosing the commands of a batch ---- */

/* A command, or the commands of a transaction so far. */
struct unit {
    const struct scan *scan;
    struct rule_step step;
    struct redis_spread spread;
    unsigned calls, keys, hash_calls;
    bool publishes, reads_any;
};

static bool add_key(void *arg, uint32_t place, unsigned use UNUSED)
{
    struct unit *u = arg;
    const struct redis_client *c = u->scan->c;
    struct slice key = redis_arg(&u->scan->a, place);

    u->keys++;
    redis_spread_add(c, &u->spread, key);
    if (c->pipeline.ordered)
        return true;
    u->step.buckets |= redis_bucket(key);
    u->step.key = u->keys == 1 && !u->scan->in_multi
                      ? redis_key_hash(c->door->seed, key)
                      : 0;
    return true;
}

/* Adds the group of an ID, which may be empty, and notes the unit's route. */
static void add_id(struct unit *u, struct slice id)
{
    const struct scan *s = u->scan;

    redis_spread_add(s->c, &u->spread, id);
    u->step.group = u->spread.group;
    u->step.several = u->spread.several;
    u->step.crosses = u->spread.several &&
                      (s->in_multi || !redis_reads_per_key(s->what));
}

static void add_data(struct unit *u)
{
    const struct scan *s = u->scan;
    const struct redis_command *what = s->what;
    struct buf *room = &s->c->door->words;

    u->calls++;
    redis_each_key(what, &s->a, room, add_key, u);
    u->step.multi = s->in_multi;
    add_id(u, s->a.guard ? s->a.guard->id : slice_str(""));
    if (!what->call) { /* a script, or a guarded message */
        u->step.kind = RULE_SCRIPT;
        u->step.alone |= !u->keys;
        return;
    }
    if (what->flags & REDIS_WRITE && u->step.kind == RULE_READ)
        u->step.kind = RULE_WRITE;
    if (redis_keys_move(what)) {
        struct call_words w = redis_call_words(what->call, &s->a, room);
        u->reads_any |= call_reads_any(&w);
    }
    u->step.alone |= u->reads_any || u->keys > REDIS_WINDOW;
    u->hash_calls += what->call->family == FAMILY_HASH;
}

/* Returns true if `u` can be read without locks, by comparing key versions
 * before and after (reads.c). That excludes two hash reads, because a field can
 * expire between them without a new version. */
static bool is_lock_free(const struct unit *u)
{
    return u->step.kind == RULE_READ && !u->step.several && !u->reads_any &&
           u->hash_calls <= 1;
}

/* Returns false if the batch must end before `u` to keep pub/sub messages in
 * order. Each message must be sent from the same node as without a batch, and
 * never while an earlier one is deferred. */
static bool add_messages(const struct unit *u, const struct rule *rule,
                         struct batch_survey *out)
{
    struct batch_survey with = *out;

    if (u->publishes && u->step.kind == RULE_READ) {
        with.defers = true;
    } else if (u->publishes) {
        with.publishes = true;
        with.pinned |= !u->step.several;
    }
    with.silent |= with.defers && u->step.kind == RULE_SCRIPT;
    if ((with.publishes && with.defers) ||
        (with.pinned && rule_would_cross(rule, &u->step)) ||
        (with.silent && !out->silent &&
         !instant_reached(node_now(), u->scan->c->pipeline.publishes_until)))
        return false;
    *out = with;
    return true;
}

/* Adds a complete command or transaction to the estimate of whether a batch
 * pays off. `role` is that of its last command. */
static void add_unit(struct unit *u, enum role role, struct rule *rule,
                     struct batch_survey *out)
{
    const struct redis_command *what = u->scan->what;

    /* A discarded transaction uses no keys, but still waits for scripts. */
    if (role == ROLE_DISCARD) {
        u->step = (struct rule_step){.kind = RULE_OTHER};
    } else if (u->calls) {
        out->lock_free &= is_lock_free(u);
    } else if (u->publishes) {
        u->step.kind = RULE_MESSAGE;
    } else if (role == ROLE_EXEC) {
        u->step.kind = RULE_OTHER;
    } else if (what && what->start) {
        u->step.kind = RULE_OTHER;
        u->step.alone = what->flags & (REDIS_ALONE | REDIS_WRITE);
    } else {
        return;
    }
    rule_add(rule, &u->step);
}

/* Returns what the change stream of the client's keyspace keeps. */
static enum change_content stream_content(const struct redis_client *c)
{
    const struct shard *s = c->door->l->shard;
    const struct map_keyspace *k =
        s ? map_keyspace_find(shard_map(s), (uint32_t)redis_keyspace_id(c))
          : NULL;

    return k && k->stream_ms ? k->stream_content : 0;
}

/* Returns true if a stream with `content` may get a document or a long previous
 * value from the command. */
static bool is_streamed(const struct redis_command *what,
                        enum change_content content)
{
    if (!content || what->flags & REDIS_SCRIPT)
        return content;
    return what->flags & REDIS_WRITE &&
           (what->call->family == FAMILY_JSON ||
            what->call->family == FAMILY_KEY ||
            (what->call->family == FAMILY_STRING &&
             content & CONTENT_PREVIOUS));
}

/* Returns how many commands a batch may have. A batch cannot be recalled, so
 * in a backlog the rest waits in the input, which ends with its connection. */
static unsigned share_of(const struct redis_client *c)
{
    const struct redis *d = c->door;
    unsigned running = d->n_cmds - d->n_free, share = conn_quantum(c->conn);

    if (d->kept >= CROWDED_BYTES && running > d->blocked)
        share = MIN_OF(share, CONN_ROUND_MESSAGES / (running - d->blocked));
    return MAX_OF(share, (unsigned)SHARE_MIN);
}

static bool may_split(const struct redis_client *c)
{
    return !c->over_http && (c->pipeline.input.size > WHOLE_BYTES ||
                             !conn_peer_has_ended(c->conn));
}

struct batch_survey batch_look_ahead(struct redis_client *c)
{
    const struct redis_pipeline *p = &c->pipeline;
    unsigned left = p->commands_max ? p->commands_max : BATCH_COMMANDS_MAX;
    struct scan s = {.c = c, .input = p->input};
    struct batch_survey out = {.lock_free = true};
    struct rule rule = {.ordered = p->ordered};
    struct unit u = {.scan = &s};
    const enum change_content content = stream_content(c);
    unsigned streamed = 0, allowed = conn_batch_max(c->conn);
    unsigned share = share_of(c);
    enum role role;

    s.input.size = MIN_OF(s.input.size, (size_t)BATCH_BYTES);
    /* A batch runs before its commands are charged to their user. */
    if (c->pass.limiter) {
        struct access_limits spare = limiter_spare(c->pass.limiter);
        left = (unsigned)MIN_OF(spare.requests, (uint64_t)left);
        s.input.size = (size_t)MIN_OF(spare.bytes, (uint64_t)s.input.size);
    }
    while (left && (role = scan_next(&s)) != ROLE_END) {
        const unsigned keys = u.keys;

        out.gives_way = !allowed--;
        if (out.gives_way)
            break;
        if (role == ROLE_DATA)
            add_data(&u);
        else if (s.what && redis_is_wrapper(s.what))
            add_id(&u, s.unwrapped.guard.id);
        if (role == ROLE_DATA && is_streamed(s.what, content))
            streamed += MAX_OF(u.keys - keys, 1u);
        if (streamed > STREAMED_KEYS_MAX)
            break;
        u.publishes |= role == ROLE_MESSAGE;
        if (s.in_multi) {
            u.step.alone |= role == ROLE_MESSAGE || role == ROLE_KEYLESS;
            continue;
        }
        if (role != ROLE_DISCARD && !add_messages(&u, &rule, &out))
            break;
        u.step.bytes = s.at - out.bytes;
        add_unit(&u, role, &rule, &out);
        u = (struct unit){.scan = &s};
        out.bytes = s.at;
        left--;
        out.shared = !--share && s.at < s.input.size && may_split(c);
        if (out.shared)
            break;
    }
    out.wanted = rule_wants_batch(&rule);
    out.crosses = rule.several;
    rule_release(&rule);
    resp_parser_release(&s.parser);
    return out;
}

/* ---- the calls ---- */

/* Moves the calls that `m` has queued to the batch. */
static void take_queued(struct redis_multi *m, struct redis_batch *b,
                        uint64_t ends)
{
    struct batch_member member = {b->ends, ends, m->n_calls + m->n_guards,
                                  (uint32_t)b->calls.size};

    if (m->writes && m->n_messages) { /* the leader publishes at commit */
        redis_multi_add_messages(m);
        member.n += m->n_messages;
        b->claim.bytes += m->claim.bytes;
        b->claim.bucket = m->claim.bucket;
    }
    if (m->n_calls)
        buf_append(&b->members, &member, sizeof member);
    if (m->key.size && (!b->key.size || (m->writes && !b->writes))) {
        buf_clear(&b->key);
        buf_append(&b->key, m->key.data, m->key.size);
    }
    buf_append(&b->calls, m->calls.data, m->calls.size);
    b->n_calls += member.n;
    b->writes |= m->writes;
    b->scripts |= m->scripts;
}

void batch_collect(struct redis_client *c, struct redis_batch *b)
{
    struct scan s = {
        .c = c, .input = slice_of(c->pipeline.input.data, b->survey.bytes)};
    struct redis_multi *m = redis_multi_of(c);
    enum role role;

    b->ends = c->taken;
    while ((role = scan_next(&s)) != ROLE_END) {
        buf_clear(&c->door->sink);
        if (role == ROLE_DATA || role == ROLE_MESSAGE ||
            (role == ROLE_KEYLESS && s.in_multi && s.what))
            redis_multi_queue(c, s.what, &s.a, &c->door->sink);
        if (m->spoiled || (role == ROLE_EXEC && redis_multi_guard(c)) ||
            b->calls.size + m->calls.size > BATCH_BYTES)
            break;
        if (s.in_multi)
            continue;
        /* If a transaction writes, the leader publishes its pub/sub messages;
         * otherwise this node does. End the batch if the lookahead
         * predicted the wrong one, by counting a command with a syntax error as
         * a write. */
        if (role == ROLE_EXEC && m->n_messages &&
            m->writes != b->survey.publishes)
            break;
        if (role != ROLE_DISCARD)
            take_queued(m, b, c->taken + s.at);
        b->ends = c->taken + s.at;
        b->commands++;
        redis_multi_end(c);
    }
    redis_multi_end(c);
    resp_parser_release(&s.parser);
}
