/* role_change.c - see role_change.h. */
#include "client/cli/standby/role_change.h"

#include <signal.h>
#include <strings.h>

#include "client/agent/promotion.h"
#include "client/agent/switchover.h"
#include "client/cli/admin/meta_request.h"
#include "client/cli/archive/moment.h"
#include "client/cli/report.h"
#include "client/cli/standby/role_report.h"
#include "client/cli/standby/torn.h"
#include "client/cli/words.h"
#include "proto/standby/diagnosis.h"

enum {
    POLL_MS = 25,
    SHOW_WAIT_MS = 500, /* shorter waits are not mentioned */
    CANCEL_WAIT_MS = 10000,
};

struct change {
    struct cli *cli;
    const struct role_options *options;
    const char *command;
    struct role_link *from, *to;
    const struct standby_status *from_status, *to_status; /* NULL: no answer */
    struct switchover switchover;
    struct role_step step;
    struct role_step obstacle; /* the last wait while writes were paused */
    uint64_t step_ms, phase_ms; /* when they began; monotonic */
    bool shown;                 /* the step was printed */
    uint64_t paused_ms;         /* when this command stopped writes, or 0 */
    bool repaired;
    json_t *torn; /* the report of --accept-torn, or NULL */
};

/* ---- signals ---- */

static const int signals[] = {SIGINT, SIGTERM, SIGHUP};
static volatile sig_atomic_t interrupts;

static void on_signal(int number UNUSED)
{
    interrupts = interrupts + 1;
}

static void catch_signals(struct sigaction *before)
{
    const struct sigaction action = {.sa_handler = on_signal};

    interrupts = 0;
    for (size_t i = 0; i < ARRAY_LEN(signals); i++) {
        sigaction(signals[i], NULL, &before[i]);
        if (before[i].sa_handler != SIG_IGN)
            sigaction(signals[i], &action, NULL);
    }
}

static void restore_signals(const struct sigaction *before)
{
    for (size_t i = 0; i < ARRAY_LEN(signals); i++)
        sigaction(signals[i], &before[i], NULL);
}

/* ---- output ---- */

static void say(const struct change *c, const char *prefix, const char *text)
{
    if (c->cli->output == OUTPUT_JSON)
        return;
    fputs(prefix, c->cli->out);
    text_escape_controls(slice_str(text), c->cli->out);
    fputc('\n', c->cli->out);
    fflush(c->cli->out);
}

static const struct role_link *failed_link(const struct change *c)
{
    return c->from->result ? c->from : c->to->result ? c->to : NULL;
}

static int fail(const struct change *c, enum exit_code code, const char *prefix)
{
    const struct role_link *link =
        c->step.action == ROLE_REFUSED ? NULL : failed_link(c);
    char writer[512];

    switchover_describe_writer(&c->switchover, c->from_status, c->to_status,
                               writer, sizeof writer);
    return cli_error(c->cli, code, "%s: %s%s%s%s%s. Now: %s. Next: %s",
                     c->command, prefix, c->step.text, link ? " (" : "",
                     link ? link->why : "", link ? ")" : "", writer,
                     c->step.advice ? c->step.advice : "run it again");
}

static int succeed(const struct change *c, const char *result)
{
    const uint64_t pause_ms = meta_request_now() - c->paused_ms;
    char text[512];

    if (c->cli->output == OUTPUT_JSON) {
        json_print(json_pack("{ss so so so sO*}", "result", result, "pause_ms",
                             c->paused_ms ? json_u64(pause_ms) : json_null(),
                             "from", role_report_json(c->from_status), "to",
                             role_report_json(c->to_status), "torn", c->torn),
                   c->cli->out);
        return EXIT_DONE;
    }
    say(c, "", c->step.text);
    if (c->paused_ms)
        fprintf(c->cli->out, "writes were paused for %.1f s\n",
                (double)pause_ms / 1000);
    switchover_describe_writer(&c->switchover, c->from_status, c->to_status,
                               text, sizeof text);
    say(c, "now: ", text);
    if (c->step.advice)
        say(c, "next: ", c->step.advice);
    return EXIT_DONE;
}

static int end_dry_run(struct change *c)
{
    role_step_set(&c->step, ROLE_DONE, "run this command without --dry-run",
                  "the checks have passed; nothing was changed");
    return succeed(c, "ready");
}

static int conclude(struct change *c, const char *result)
{
    const struct role_link *link = failed_link(c);

    if (c->step.action == ROLE_DONE || c->step.action == ROLE_CANCELLED)
        return succeed(c,
                       c->step.phase == ROLE_CHECKING ? "unchanged" : result);
    if (c->step.action == ROLE_REFUSED || !link)
        return fail(c, EXIT_REFUSED, "refused: ");
    /* A cluster that answers at all is not lost: do not advise force. */
    if (exit_code_of((enum coat_status)link->result) != EXIT_REFUSED &&
        !strstr(link->why, "TLS"))
        return fail(c, EXIT_UNAVAILABLE, "");
    c->step.advice = link == c->from && c->to->session
                         ? "check --from, and the --from-* options for its TLS "
                           "and login"
                         : "check -e, and the options for its TLS and login";
    return fail(c, EXIT_REFUSED, "");
}

static int give_up(const struct change *c)
{
    return fail(c, c->step.phase == ROLE_CHECKING ? EXIT_UNAVAILABLE
                                                  : EXIT_UNKNOWN,
                interrupts ? "interrupted: " : "timed out: ");
}

/* ---- steps ---- */

static void take_step(struct change *c, struct role_step step)
{
    if (!c->phase_ms || step.phase != c->step.phase)
        c->phase_ms = meta_request_now();
    if (strcmp(step.text, c->step.text) != 0) {
        c->step_ms = meta_request_now();
        c->shown = false;
    }
    c->step = step;
}

static void perform(struct change *c)
{
    const bool waits = c->step.action == ROLE_WAIT;

    if (waits || c->shown)
        meta_request_pause(POLL_MS);
    if (!c->shown &&
        (!waits || meta_request_now() - c->step_ms >= SHOW_WAIT_MS)) {
        say(c, waits ? "waiting: " : "", c->step.text);
        c->shown = true;
    }
    if (!waits)
        role_link_send(c->step.action == ROLE_SEND_FROM ? c->from : c->to,
                       &c->step.request);
}

static bool has_waited(const struct change *c, uint64_t ms)
{
    return meta_request_now() - c->phase_ms > ms;
}

static bool reads_yes(const struct change *c)
{
    char line[16];

    fputs(" Type yes: ", c->cli->err);
    fflush(c->cli->err);
    return fgets(line, sizeof line, stdin) && !strcasecmp(line, "yes\n");
}

/* ---- a switch ---- */

/* The promotion may have been the mistake, with applications still here. */
static bool may_depose(struct change *c)
{
    if (c->shown || !c->cli->in_is_terminal)
        return true;
    fprintf(c->cli->err, "A forced promotion has replaced %s, which may still "
            "take writes. Make it read-only?",
            (c->step.action == ROLE_SEND_FROM ? c->from : c->to)->name);
    c->switchover.dry_run = !reads_yes(c);
    c->phase_ms = meta_request_now();
    return !c->switchover.dry_run;
}

/* A signal cancels a switch that has stopped writes. After the commit, the
 * quickest way back to writes is to finish. */
static void decide_switch(struct change *c)
{
    struct switchover *s = &c->switchover;
    struct role_step step;

    s->cancel =
        c->options->cancel || (interrupts && c->step.phase == ROLE_PAUSED);
    step = switchover_next(s, c->from_status, c->to_status);
    if (s->cancel && !c->options->cancel && step.phase == ROLE_COMMITTED) {
        s->cancel = false;
        step = switchover_next(s, c->from_status, c->to_status);
    }
    take_step(c, step);
}

static int conclude_switch(struct change *c)
{
    char prefix[sizeof c->obstacle.text + 8] = "";

    if (c->step.action != ROLE_CANCELLED || c->options->cancel)
        return conclude(c, c->options->cancel ? "cancelled" : "switched");
    if (interrupts)
        return fail(c, EXIT_UNAVAILABLE, "interrupted: ");
    if (c->obstacle.advice) {
        snprintf(prefix, sizeof prefix, "%s; ", c->obstacle.text);
        c->step.advice = "see `coatcheck standby status` in both clusters, "
                         "then run this command again";
    }
    return fail(c, EXIT_UNAVAILABLE, prefix);
}

static int run_switch(struct change *c)
{
    const struct role_options *o = c->options;
    bool warned = false;

    for (;;) {
        const bool hurry = o->cancel || (interrupts && !warned);
        const bool refused = c->step.action == ROLE_REFUSED;
        bool paused;

        c->to->timeout_ms = hurry ? ROLE_CANCEL_READ_MS : c->cli->timeout;
        c->to_status = role_link_read(c->to);
        c->from_status = role_link_read(c->from);
        if (interrupts && c->step.phase == ROLE_CHECKING) {
            role_step_set(&c->step, ROLE_WAIT, NULL, "nothing was changed");
            return give_up(c);
        }
        decide_switch(c);
        if (c->step.action == ROLE_REFUSED && !refused)
            continue; /* a role may have changed between the two reads */
        paused = c->step.phase == ROLE_PAUSED;
        if (role_step_is_last(&c->step))
            return conclude_switch(c);
        if (o->dry_run && c->step.action != ROLE_WAIT)
            return end_dry_run(c);
        if ((interrupts > 1 && c->step.action == ROLE_WAIT) ||
            has_waited(c, paused ? o->pause_ms + CANCEL_WAIT_MS : o->wait_ms))
            return give_up(c);
        if (interrupts && c->step.phase == ROLE_COMMITTED && !warned) {
            say(c, "", "too late to cancel: finishing the switch (Ctrl-C again "
                       "stops waiting)");
            warned = true;
        }
        if (c->from_status && c->from_status->role.kind == CLUSTER_DEMOTING) {
            if (c->step.action == ROLE_WAIT)
                c->obstacle = c->step;
        } else if (c->step.request.kind == STANDBY_DEMOTE) {
            c->paused_ms = meta_request_now();
        }
        if (c->step.request.kind != STANDBY_DEPOSE || may_depose(c))
            perform(c);
    }
}

/* ---- a promotion ---- */

static bool confirm(const struct change *c)
{
    if (c->options->yes || c->options->cancel || !c->cli->in_is_terminal)
        return true;
    fprintf(c->cli->err, "Promote %s? This cannot be undone.", c->to->name);
    return reads_yes(c);
}

static int conclude_promotion(struct change *c, bool was_deposed)
{
    const uint64_t kept_ms = c->to->status.state.parent.cut.time_ms;

    if (c->step.action == ROLE_DONE && kept_ms && !was_deposed)
        say(c, "kept the old primary's writes up to ",
            moment_format(kept_ms).text);
    return conclude(c, c->options->cancel ? "cancelled" : "promoted");
}

/* A promotion that the command gives up must not happen later. Returns false if
 * it still can. */
static bool withdraw(struct change *c, struct promotion *p)
{
    p->cancel = true;
    for (c->phase_ms = meta_request_now();
         !has_waited(c, CANCEL_WAIT_MS) && interrupts < 2;
         meta_request_pause(POLL_MS)) {
        const struct role_step step = promotion_next(p, role_link_read(c->to));

        if (role_step_is_last(&step))
            return step.phase != ROLE_COMMITTED;
        if (step.action == ROLE_SEND_TO)
            role_link_send(c->to, &step.request);
    }
    return false;
}

/* After a refusal, a timeout or a signal. */
static int stop_promotion(struct change *c, struct promotion *p, bool sent)
{
    const bool refused = c->step.action == ROLE_REFUSED;
    bool may_finish = !refused && (sent || c->step.phase == ROLE_COMMITTED);

    if (c->step.phase == ROLE_PREPARED && !c->options->dry_run &&
        !(sent && p->without_archive))
        may_finish = !withdraw(c, p);
    if (may_finish)
        return fail(c, EXIT_UNKNOWN, "stopped waiting, but the promotion may "
                                     "still finish: ");
    c->step.phase = ROLE_CHECKING;
    return refused ? fail(c, EXIT_REFUSED, "refused: ") : give_up(c);
}

/* Shows what --accept-torn would delete, and deletes it once confirmed. */
static int repair(struct change *c, bool confirmed)
{
    const bool due = c->step.action == ROLE_REPAIR ||
                     (!confirmed && c->step.request.kind == STANDBY_ABANDON);
    struct cli cli = *c->cli;
    int code;

    if (!due || c->repaired)
        return EXIT_DONE;
    if (!confirmed && !c->options->dry_run && cli.output == OUTPUT_JSON &&
        cli.in_is_terminal) { /* the user must see it before the question */
        cli.output = OUTPUT_TABLE;
        cli.out = cli.err;
    }
    code = torn_repair(&cli, c->to, !confirmed, &interrupts, &c->torn);
    c->repaired = confirmed;
    c->phase_ms = meta_request_now();
    return code;
}

static int run_promotion(struct change *c)
{
    const struct role_options *o = c->options;
    const struct standby_status *status = &c->to->status;
    const struct standby_state *state = &status->state;
    struct promotion p = {.name = c->to->name,
                          .even_if_alive = o->even_if_alive,
                          .without_archive = o->without_archive,
                          .accept_torn = o->accept_torn,
                          .prepare_ms = o->wait_ms, .cancel = o->cancel};
    bool told = o->cancel ||
                (c->cli->output == OUTPUT_JSON && !c->cli->in_is_terminal);
    bool confirmed = false, sent = false, was_deposed = false;

    for (;;) {
        const uint64_t sequence = state->position.cut.sequence;
        int code;

        c->to_status = role_link_read(c->to);
        take_step(c, promotion_next(&p, c->to_status));
        was_deposed |= status->role.kind == CLUSTER_DEPOSED;
        if (!told && (state->position.cut.id || was_deposed)) {
            role_report_loss(status, c->to->name, o->without_archive,
                             c->cli->output == OUTPUT_JSON ? c->cli->err
                                                           : c->cli->out);
            told = true;
        }
        if (c->step.action == ROLE_REFUSED)
            return stop_promotion(c, &p, sent);
        if (role_step_is_last(&c->step))
            return conclude_promotion(c, was_deposed);
        if ((state->draining && state->position.cut.sequence != sequence) ||
            (c->to_status && status->archive.now_ms < state->deadline_ms))
            c->phase_ms = meta_request_now();
        if (interrupts || has_waited(c, o->wait_ms))
            return stop_promotion(c, &p, sent);
        code = repair(c, confirmed);
        if (code)
            return code;
        if (c->step.action == ROLE_WAIT || confirmed) {
            sent |= c->step.action != ROLE_WAIT;
            perform(c);
        } else if (o->dry_run) {
            return end_dry_run(c);
        } else if (confirm(c)) { /* that took time, so check again */
            confirmed = true;
            c->phase_ms = meta_request_now();
        } else {
            role_step_set(&c->step, ROLE_REFUSED, "run it again and type yes",
                          "not confirmed, so nothing was changed");
            return fail(c, EXIT_REFUSED, "");
        }
    }
}

static int run(struct change *c, int (*steps)(struct change *c))
{
    struct sigaction before[ARRAY_LEN(signals)];
    int code;

    c->switchover = (struct switchover){.from_name = c->from->name,
                                        .to_name = c->to->name,
                                        .pause_ms = c->options->pause_ms,
                                        .dry_run = c->options->dry_run,
                                        .ignore_clocks =
                                            c->options->ignore_clocks};
    catch_signals(before);
    code = steps(c);
    restore_signals(before);
    json_decref(c->torn);
    return code;
}

int role_change_switch(struct cli *cli, const struct role_options *options,
                       struct role_link *from, struct role_link *to)
{
    struct change c = {.cli = cli, .options = options,
                       .command = "standby switch", .from = from, .to = to};

    return run(&c, run_switch);
}

int role_change_promote(struct cli *cli, const struct role_options *options,
                        struct role_link *to)
{
    struct role_link lost = {0};
    struct change c = {.cli = cli, .options = options,
                       .command = "standby promote", .from = &lost, .to = to};

    return run(&c, run_promotion);
}
