/* stats.c - see stats.h. */
#include "node/front/redis/stats/stats.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/front/redis/commands/multi.h"
#include "node/front/redis/stats/traffic.h"
#include "node/shell/resources/activity.h"

static const struct redis_argument_limits slow_limits = {
    SLOW_ARGUMENTS_MAX, SLOW_ARGUMENT_BYTES, SIZE_MAX};

/* ---- tables ---- */

static struct redis_command_stats *add_row(struct redis_command_table *t,
                                           const char *name)
{
    snprintf(t->v[t->n].name, sizeof t->v->name, "%s", name);
    return &t->v[t->n++];
}

void redis_command_table_init(struct redis_command_table *t)
{
    t->v = xcalloc(redis_commands_count + REDIS_STATS_SUBCOMMANDS + 1,
                   sizeof *t->v);
    t->n = 0;
    for (unsigned i = 0; i < redis_commands_count; i++)
        add_row(t, redis_commands[i].name);
}

/* Returns the row's index in redis_commands, or an out-of-range value for a row
 * defined elsewhere. */
static size_t index_of(const struct redis_command *what)
{
    return ((uintptr_t)what - (uintptr_t)redis_commands) / sizeof *what;
}

struct redis_command_stats *
redis_command_table_row(struct redis_command_table *t, const char *name)
{
    size_t i = index_of(redis_command_find(slice_str(name)));

    if (i < redis_commands_count)
        return &t->v[i];
    for (i = redis_commands_count; i < t->n; i++)
        if (!strcmp(t->v[i].name, name))
            return &t->v[i];
    /* If the table is full, return a spare row that is never reported. */
    return i < redis_commands_count + REDIS_STATS_SUBCOMMANDS ? add_row(t, name)
                                                              : &t->v[i];
}

static struct redis_command_stats *row_of(struct redis *d,
                                          const struct redis_command *what)
{
    return index_of(what) < redis_commands_count
               ? &d->stats.commands.v[index_of(what)]
               : redis_command_table_row(&d->stats.commands, what->name);
}

void redis_error_table_add(struct redis_error_table *t, const char *code,
                           uint64_t count)
{
    unsigned i = 0;

    while (i < t->n && strcmp(t->v[i].code, code) != 0)
        i++;
    if (i == REDIS_STATS_ERRORS)
        return;
    if (i == t->n) {
        snprintf(t->v[t->n++].code, sizeof t->v->code, "%s", code);
        t->v[i].count = 0;
    }
    t->v[i].count += count;
}

void redis_stats_release(struct redis_stats *s)
{
    free(s->commands.v);
    free(s->monitors.v);
    buf_release(&s->monitors.lines);
    s->commands = (struct redis_command_table){0};
    s->monitors = (struct redis_monitors){0};
}

void redis_stats_tick(struct redis *d)
{
    const struct conn_traffic *t =
        &d->l->meter.frontends[FRONTEND_REDIS].traffic;

    d->stats.samples[d->l->ticks % REDIS_STATS_SAMPLES] = (struct redis_sample){
        node_now().ms, d->stats.counters[REDIS_COUNT_COMMANDS], t->received,
        t->sent};
    redis_monitor_tick(d);
}

/* ---- errors ---- */

/* The first word of an error. Scripts choose it freely, so characters that
 * would confuse readers of INFO are replaced. */
static void error_code(struct slice text, char code[REDIS_STATS_NAME_SIZE])
{
    size_t n = 0;

    for (; n < text.size && n < REDIS_STATS_NAME_SIZE && text.data[n] > ' ';
         n++)
        code[n] = (char)(text.data[n] > '~' || strchr("#:,=", text.data[n])
                             ? '_'
                             : text.data[n]);
    if (n && n < REDIS_STATS_NAME_SIZE)
        code[n] = 0;
    else
        memcpy(code, "ERR", sizeof "ERR");
}

void redis_stats_error(struct redis *d, struct slice text)
{
    char code[REDIS_STATS_NAME_SIZE];

    error_code(text, code);
    d->stats.counters[REDIS_COUNT_ERRORS]++;
    redis_error_table_add(&d->stats.errors, code, 1);
}

static bool is_error(struct slice reply)
{
    return reply.size && reply.data[0] == '-';
}

static struct slice error_text(struct slice reply)
{
    return slice_of(reply.data + 1, reply.size - 1);
}

void redis_stats_rejected(struct redis *d, const struct redis_command *what,
                          struct slice reply)
{
    if (what)
        row_of(d, what)->rejected++;
    redis_stats_error(d, error_text(reply));
}

/* ---- commands that have run ---- */

static inline void count(struct redis *d, struct redis_command_stats *row,
                         uint32_t us, struct slice reply)
{
    d->stats.counters[REDIS_COUNT_COMMANDS]++;
    row->calls++;
    latency_buckets_add(&row->durations, us);
    if (is_error(reply)) {
        row->failed++;
        redis_stats_error(d, error_text(reply));
    }
}

/* Completes `r`, and adds it to the slow log. `arguments` has the format of
 * redis_arguments_show(). */
static void note_slow(const struct redis_client *c, unsigned database,
                      struct slow_request *r, struct slice arguments,
                      struct slice reply)
{
    enum { NAME_SHOWN = 256 };
    char keyspace[REDIS_KEYSPACE_SIZE], code[REDIS_STATS_NAME_SIZE] = "";
    struct reader in = reader_of(arguments);

    while (reader_left(&in) && r->n_arguments < SLOW_ARGUMENTS_MAX)
        r->arguments[r->n_arguments++] = reader_bytes(&in, reader_u32(&in));
    if (is_error(reply))
        error_code(error_text(reply), code);
    r->error = slice_str(code);
    r->keyspace =
        database ? redis_keyspace_in(c->door->l, database, keyspace)
                 : slice_str("default");
    r->user = login_context_name(&c->pass);
    r->address = slice_str(c->pass.from);
    r->client_name = slice_str(c->name ? c->name : "");
    r->client_name.size = MIN_OF(r->client_name.size, (size_t)NAME_SHOWN);
    r->reply_bytes = reply.size;
    activity_note_slow(c->door->l, FRONTEND_REDIS, r);
}

/* Reports a command to MONITOR clients, unless it runs inside an EXEC and so
 * was reported when it was queued. */
static inline void feed(struct redis_client *c,
                        const struct redis_command *what,
                        const struct redis_args *a)
{
    if (c->door->stats.monitors.near_ticks && !redis_multi_is_replying(c))
        redis_monitor_feed(c, what, a);
}

/* ---- commands with immediate replies ---- */

static void note_slow_now(const struct redis_client *c,
                          const struct redis_command *what,
                          const struct redis_args *a, struct slow_request *r,
                          struct slice reply)
{
    struct buf arguments = {0};

    if (c->door->l->node->o.slow_keys)
        redis_arguments_show(what, a, slow_limits, &arguments);
    else
        redis_arguments_hide((const char *)r->command.data, a->n, &arguments);
    note_slow(c, c->database, r, buf_slice(&arguments), reply);
    buf_release(&arguments);
}

/* Runs a command that replies immediately, and records its statistics.
 * REDIS_FAST commands are not timed, because reading the clock twice would cost
 * more than they do. */
void redis_stats_run(struct redis_client *c, const struct redis_command *what,
                     const struct redis_args *a, struct buf *out)
{
    struct redis *d = c->door;
    bool timed = !(what->flags & REDIS_FAST);
    uint64_t began = timed ? node_now_us().us : 0;
    char name[REDIS_STATS_NAME_SIZE];
    struct redis_command_stats *row;
    size_t at = out->size;
    uint32_t us;

    d->stats.subcommand = NULL;
    what->now(c, a, out);
    us = timed ? (uint32_t)(node_now_us().us - began) : 0;
    row = row_of(d, what);
    if (d->stats.subcommand) {
        snprintf(name, sizeof name, "%s|%s", what->name, d->stats.subcommand);
        row = redis_command_table_row(&d->stats.commands, name);
    }
    count(d, row, us, redis_written_since(out, at));
    feed(c, what, a);
    if (slow_log_is_slow(&d->l->node->slow_log, us))
        note_slow_now(c, what, a,
                      &(struct slow_request){.duration_us = us,
                                             .command = slice_str(row->name)},
                      redis_written_since(out, at));
}

void redis_stats_queued(struct redis_client *c,
                        const struct redis_command *what,
                        const struct redis_args *a, struct slice reply)
{
    if (is_error(reply))
        redis_stats_rejected(c->door, what, reply);
    else
        feed(c, what, a);
}

void redis_stats_exec(struct redis_client *c, const struct redis_args *a,
                      bool failed)
{
    const struct redis_command *exec = redis_command_of(a);
    struct redis_command_stats *row = row_of(c->door, exec);

    count(c->door, row, 0, slice_of("", 0));
    row->failed += failed;
    if (!failed) /* an error was counted with its reply */
        redis_outcome_now(c, slice_of("", 0));
    feed(c, exec, a);
}

/* ---- commands that send operations ---- */

static struct blob *keep_arguments(const struct redis_command *what,
                                   const struct redis_args *a)
{
    struct buf shown = {0};
    struct blob *kept;

    redis_arguments_show(what, a, slow_limits, &shown);
    kept = blob_new(shown.size);
    memcpy(kept->data, shown.data, shown.size);
    buf_release(&shown);
    return kept;
}

void redis_stats_start(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct redis *d = cmd->client->door;

    cmd->timing.stats = row_of(d, cmd->what);
    cmd->timing.us = node_last_us();
    redis_outcome_begin(cmd);
    cmd->timing.n_arguments = a->n % (1u << 30);
    if (d->l->node->o.slow_keys)
        cmd->timing.arguments = keep_arguments(cmd->what, a);
    feed(cmd->client, cmd->what, a);
}

/* Turns start times into elapsed times, or back. */
static void toggle(struct redis_timing *t)
{
    t->us = node_last_us() - t->us;
    t->client_us = node_last_us() - t->client_us;
}

void redis_stats_pause(struct redis_cmd *cmd)
{
    if (!cmd->timing.paused)
        toggle(&cmd->timing);
    cmd->timing.paused = cmd->timing.blocked = true;
}

void redis_stats_resume(struct redis_cmd *cmd)
{
    if (cmd->timing.paused)
        toggle(&cmd->timing);
    cmd->timing.paused = false;
}

static __attribute__((noinline)) void
note_slow_cmd(const struct redis_cmd *cmd, uint32_t us, struct slice reply)
{
    const struct redis_timing *t = &cmd->timing;
    struct slow_request r = {.duration_us = us,
                             .command = slice_str(t->stats->name)};
    struct buf hidden = {0};

    if (cmd->what->flags & (REDIS_READONLY | REDIS_WRITE))
        r.request_bytes = cmd->counted.kept;
    if (cmd->retry.refused != STATUS_OK)
        r.retried = slice_str(status_name(cmd->retry.refused));
    /* Log the slot only for a single-key command that was sent by redis_go(),
     * which sets `answer`. Otherwise op.key may no longer be valid. */
    r.has_slot = cmd->answer && cmd->what->first == 1 && cmd->what->last == 1;
    if (r.has_slot)
        r.slot = redis_slot(cmd->client->door->l, cmd->database, cmd->op.key);
    if (!t->arguments)
        redis_arguments_hide(t->stats->name, t->n_arguments, &hidden);
    note_slow(cmd->client, cmd->database, &r,
              t->arguments ? blob_slice(t->arguments) : buf_slice(&hidden),
              reply);
    buf_release(&hidden);
}

void redis_stats_end(struct redis_cmd *cmd)
{
    struct redis_timing *t = &cmd->timing;
    struct redis *d = cmd->client->door;
    struct slice reply = redis_written_since(t->out, t->reply_at);
    uint32_t us = t->paused ? t->us : node_last_us() - t->us;

    count(d, t->stats, us, reply);
    if (is_error(reply))
        redis_outcome_error(cmd, reply);
    if (slow_log_is_slow(&d->l->node->slow_log, us))
        note_slow_cmd(cmd, us, reply);
    redis_traffic_reply(cmd, reply);
    t->stats = NULL; /* a repeated read (reread.h) counts only once */
}
