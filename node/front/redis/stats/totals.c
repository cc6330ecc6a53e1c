/* totals.c - see totals.h. */
#include "node/front/redis/stats/totals.h"

#include <stdlib.h>

#include "node/core/vitals.h"
#include "node/front/redis/listen.h"
#include "node/shell/loop_tour.h"
#include "proto/call/calls.h"

struct totalling {
    struct loop_tour tour;
    uint64_t cmd; /* redis_cmd_id() */
    redis_totalled *done;
    struct redis_totals totals;
};

/* ---- on each loop ---- */

/* Reads this loop's counters, which run from the start of the process. */
static void read_counters(const struct redis *d, uint64_t out[REDIS_COUNTERS])
{
    const struct conn_traffic *t =
        &d->l->meter.frontends[FRONTEND_REDIS].traffic;
    struct frontend_usage look = {0};

    redis_listen_usage(d->l, &look);
    memcpy(out, d->stats.counters, sizeof d->stats.counters);
    out[REDIS_COUNT_INPUT] = t->received;
    out[REDIS_COUNT_OUTPUT] = t->sent;
    out[REDIS_COUNT_ACCEPTED] = d->accepted;
    out[REDIS_COUNT_TURNED_AWAY] = look.turned_away;
    out[REDIS_COUNT_EXPIRED] = d->l->shard ? vitals_expired(d->l->shard) : 0;
    out[REDIS_COUNT_EXPIRED_FIELDS] =
        d->l->shard ? vitals_expired_fields(d->l->shard) : 0;
    out[REDIS_COUNT_EVICTED] = d->l->shard ? vitals_evicted(d->l->shard) : 0;
}

/* Adds this loop's rates, measured between its oldest and newest sample. */
static void add_rates(const struct redis *d, struct redis_totals *t)
{
    const struct redis_sample *samples = d->stats.samples;
    const struct redis_sample *to = &samples[d->l->ticks % REDIS_STATS_SAMPLES];
    const struct redis_sample *from = to;
    double seconds;

    for (unsigned i = 0; i < REDIS_STATS_SAMPLES; i++)
        if (samples[i].ms && samples[i].ms < from->ms)
            from = &samples[i];
    if (from == to)
        return;
    seconds = (double)(to->ms - from->ms) / 1000;
    t->commands_per_s += (double)(to->commands - from->commands) / seconds;
    t->input_per_s += (double)(to->input - from->input) / seconds;
    t->output_per_s += (double)(to->output - from->output) / seconds;
}

static void add_clients(const struct redis *d, struct redis_totals *t)
{
    t->clients += d->open;
    t->client_bytes += d->kept + d->queued + d->gathered + d->early +
                       conn_set_pending(d->l->conns);
    for (unsigned space = 0; space < SPACES; space++)
        t->channels[space] += d->channels.count[space];
    for (uint32_t i = 0; d->channels.bytes && i < d->n_clients; i++)
        t->subscribers += d->clients[i]->subscriber.all != 0;
}

static void add_commands(const struct redis_command_table *from,
                         struct redis_command_table *to)
{
    for (const struct redis_command_stats *s = from->v; s < from->v + from->n;
         s++) {
        struct redis_command_stats *sum;
        if (!s->calls && !s->rejected)
            continue;
        sum = redis_command_table_row(to, s->name);
        sum->calls += s->calls;
        sum->rejected += s->rejected;
        sum->failed += s->failed;
        latency_buckets_merge(&sum->durations, &s->durations);
    }
}

static void add_loop(struct loop *l, struct loop_tour *tour)
{
    struct redis_totals *t =
        &CONTAINER_OF(tour, struct totalling, tour)->totals;
    const struct redis *d = redis_of(l);
    const struct redis_stats *s = &d->stats;
    uint64_t now[REDIS_COUNTERS];

    read_counters(d, now);
    /* Add the counts since CONFIG RESETSTAT. MIN_OF prevents an underflow,
     * because some counters drop to 0 at shutdown. */
    for (unsigned i = 0; i < REDIS_COUNTERS; i++)
        t->counters[i] += now[i] - MIN_OF(now[i], s->at_reset[i]);
    add_rates(d, t);
    add_clients(d, t);
    for (unsigned i = 0; i < s->errors.n; i++)
        redis_error_table_add(&t->errors, s->errors.v[i].code,
                              s->errors.v[i].count);
    if (t->commands.v)
        add_commands(&s->commands, &t->commands);
}

static void add_log(struct loop *main, struct loop_tour *tour)
{
    struct totalling *x = CONTAINER_OF(tour, struct totalling, tour);

    if (main->node->journal.wal)
        x->totals.log_bytes = wal_bytes(main->node->journal.wal);
}

/* Resets this loop's statistics. Rows are zeroed rather than removed, because
 * running commands point to them. */
static void reset_loop(struct loop *l, struct loop_tour *tour UNUSED)
{
    struct redis_stats *s = &redis_of(l)->stats;

    read_counters(redis_of(l), s->at_reset);
    s->errors.n = 0;
    for (unsigned i = 0; i < s->commands.n; i++) {
        struct redis_command_stats *row = &s->commands.v[i];
        row->calls = row->rejected = row->failed = 0;
        row->durations = (struct latency_buckets){0};
    }
}

/* ---- visiting all loops ---- */

static void finish(struct loop *l, struct loop_tour *tour)
{
    struct totalling *x = CONTAINER_OF(tour, struct totalling, tour);
    struct redis_cmd *cmd = redis_cmd_of(redis_of(l), x->cmd);

    if (cmd)
        x->done(cmd, &x->totals);
    free(x->totals.commands.v);
    free(x);
}

static void start(struct redis_cmd *cmd, loop_tour_step *visit, bool commands,
                  redis_totalled *done)
{
    struct totalling *x = xcalloc(1, sizeof *x);
    struct redis_command_table *table = &x->totals.commands;

    if (commands)
        redis_command_table_init(table);
    x->tour = (struct loop_tour){
        .post.bytes = sizeof *x + table->n * sizeof *table->v,
        .visit_main = add_log, .visit = visit, .done = finish};
    x->cmd = redis_cmd_id(cmd);
    x->done = done;
    /* Charge the memory to the client, which limits its pipelining. */
    if (!cmd->counted.kept)
        redis_count_kept(cmd, x->tour.post.bytes);
    loop_tour_start(cmd->client->door->l, &x->tour);
}

void redis_totals_ask(struct redis_cmd *cmd, bool commands,
                      redis_totalled *done)
{
    start(cmd, add_loop, commands, done);
}

/* ---- CONFIG RESETSTAT ---- */

static void on_reset(struct redis_cmd *cmd, const struct redis_totals *t UNUSED)
{
    resp_simple(redis_begin(cmd), "OK");
    redis_end(cmd);
}

void redis_config_resetstat(struct redis_cmd *cmd,
                            const struct redis_args *a UNUSED)
{
    start(cmd, reset_loop, false, on_reset);
}

/* ---- LATENCY ---- */

/* Returns true if the arguments of LATENCY HISTOGRAM select `name`. Naming a
 * command includes its subcommands. */
static bool is_named(const struct redis_cmd *cmd, const char *name)
{
    char command[REDIS_STATS_NAME_SIZE] = "";

    memcpy(command, name, strcspn(name, "|"));
    for (uint32_t i = 2; i < cmd->n_args; i++)
        if (call_word_is(redis_kept_arg(cmd, i), name) ||
            call_word_is(redis_kept_arg(cmd, i), command))
            return true;
    return cmd->n_args == 2;
}

/* Writes a latency histogram: the upper bound and cumulative count of each
 * nonempty bucket. */
static void write_histogram(const struct latency_buckets *h, unsigned protocol,
                            struct buf *out)
{
    uint64_t sum = 0;
    unsigned n = 0;

    for (unsigned i = 0; i < LATENCY_BUCKETS_ENDS; i++)
        n += h->buckets[i] != 0;
    resp_map(out, protocol, 2);
    resp_bulk_text(out, "calls");
    resp_integer(out, (int64_t)latency_buckets_count(h));
    resp_bulk_text(out, "histogram_usec");
    resp_map(out, protocol, n);
    for (unsigned i = 0; i < LATENCY_BUCKETS_ENDS; i++) {
        if (!h->buckets[i])
            continue;
        sum += h->buckets[i];
        resp_integer(out, (int64_t)(latency_buckets_end_ns(i) / 1000));
        resp_integer(out, (int64_t)sum);
    }
}

static void on_histograms(struct redis_cmd *cmd, const struct redis_totals *t)
{
    struct buf *out, *rows = &cmd->gathered;
    unsigned n = 0;

    for (unsigned i = 0; i < t->commands.n; i++) {
        const struct redis_command_stats *s = &t->commands.v[i];
        if (!latency_buckets_count(&s->durations) || !is_named(cmd, s->name))
            continue;
        resp_bulk_text(rows, s->name);
        write_histogram(&s->durations, cmd->protocol, rows);
        n++;
    }
    out = redis_begin(cmd);
    resp_map(out, cmd->protocol, n);
    buf_append(out, rows->data, rows->size);
    redis_end(cmd);
}

/* Replies to LATENCY LATEST, HISTORY and RESET with no events, as Redis does
 * with its latency monitor off. */
static void no_events(struct redis_client *c UNUSED, const struct redis_args *a,
                      struct buf *out)
{
    if (redis_arg_is(a, 1, "RESET"))
        resp_integer(out, 0);
    else
        resp_array(out, 0);
}

void redis_latency(struct redis_cmd *cmd, const struct redis_args *a)
{
    static const struct redis_sub subs[] = {
        {"histogram", NULL},
        {"history", no_events},
        {"latest", no_events},
        {"reset", no_events},
    };

    if (redis_arg_is(a, 1, "HISTOGRAM")) {
        redis_keep(cmd, a);
        redis_totals_ask(cmd, true, on_histograms);
        return;
    }
    redis_sub(subs, ARRAY_LEN(subs), "latency", cmd->client, a,
              redis_begin(cmd));
    redis_end(cmd);
}
