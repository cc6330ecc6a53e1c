/* operator.c - two operators who run the product's switchover.h and
 * promotion.h; see world.h.
 *
 * During storms their commands overlap, pause between any two requests, and are
 * killed, cancelled and repeated. Some name the wrong clusters. */
#include "client/agent/promotion.h"
#include "client/agent/switchover.h"
#include "tests/sim/standby/world.h"

enum {
    POLL_MS = 60,
    ATTEMPTS = 8, /* to read a status */
    START_MS = 500,
    TROUBLE_MS = 4000,
    PAUSE_MS = 10000,
};

struct role_command {
    struct region *to;   /* NULL: no command runs */
    struct region *from; /* NULL: a forced promotion */
    struct switchover switchover;
    struct promotion promotion;

    enum { READ_TO, READ_FROM, SEND } phase;
    struct standby_status statuses[SEND];
    bool answered[SEND];
    unsigned attempts;
    struct role_step step;
    struct exchange x;
    uint64_t wake_at;
};

struct operators {
    struct role_command v[OPERATORS];
};

static void end(struct role_command *k)
{
    exchange_cancel(&k->x);
    *k = (struct role_command){0};
}

static void start_switch(struct role_command *k, struct region *from,
                         struct region *to)
{
    end(k);
    k->from = from;
    k->to = to;
    k->switchover = (struct switchover){"--from", "-e", PAUSE_MS,
                                        .ignore_clocks = true};
}

void operators_switch(struct region *from, struct region *to)
{
    start_switch(from->w->operators->v, from, to);
}

void operators_force(struct region *g, unsigned number, bool drain)
{
    struct role_command *k = &g->w->operators->v[number];

    end(k);
    k->to = g;
    k->promotion = (struct promotion){.name = "-e", .even_if_alive = true,
                                      .without_archive = !drain,
                                      .prepare_ms = TROUBLE_MS};
}

static void start_any(struct world *w, struct role_command *k)
{
    struct region *from = w->promoted;
    struct region *to = &w->regions[world_below(w, w->n)];

    if (!world_below(w, 5))
        from = &w->regions[world_below(w, w->n)];
    else if (to == from)
        return;
    start_switch(k, from, to);
    k->switchover.cancel = !world_below(w, 10);
    if (!world_below(w, 5))
        k->switchover.pause_ms = 100 + world_below(w, 1000);
}

static void force_again(struct role_command *k)
{
    struct world *w = k->to->w;

    operators_force(k->to, (unsigned)(k - w->operators->v),
                    !k->promotion.without_archive);
}

static void decide(struct role_command *k)
{
    const struct standby_status *s[SEND];
    struct role_step step;

    for (unsigned i = 0; i < SEND; i++)
        s[i] = k->answered[i] ? &k->statuses[i] : NULL;
    step = k->from ? switchover_next(&k->switchover, s[READ_FROM], s[READ_TO])
                   : promotion_next(&k->promotion, s[READ_TO]);
    if (strcmp(step.text, k->step.text))
        cluster_say(k->to->c, "command: %s", step.text);
    k->step = step;
    /* A cancellation races with the agent, and with copies of the PREPARE. */
    if (step.request.kind == STANDBY_PREPARE && k->to->w->storm)
        k->promotion.cancel = !world_below(k->to->w, 3);
    if (step.action == ROLE_CANCELLED && !k->from && k->to->w->drained &&
        (k->to->state.draining || k->to->state.prepared_until_ms))
        cluster_fail(k->to->c, "a cancelled promotion goes on");
    k->phase = step.action == ROLE_WAIT ? READ_TO : SEND;
    if (step.action == ROLE_WAIT)
        k->wake_at = k->to->c->now + POLL_MS;
    else if (role_step_is_last(&step) && !k->from &&
             (k->promotion.cancel || !s[READ_TO]))
        force_again(k);
    else if (role_step_is_last(&step))
        end(k);
    else if (k->to->w->storm && !world_below(k->to->w, 5))
        k->wake_at = k->to->c->now + world_below(k->to->w, TROUBLE_MS / 2);
}

static void on_reply(struct role_command *k)
{
    if (k->phase == SEND) {
        k->phase = READ_TO;
        return;
    }
    if (k->x.status != STATUS_OK && ++k->attempts < ATTEMPTS) {
        k->wake_at = k->to->c->now + POLL_MS;
        return;
    }
    k->attempts = 0;
    k->answered[k->phase] = k->x.status == STATUS_OK;
    if (k->answered[k->phase])
        region_must(k->to,
                    standby_status_decode(k->x.value, &k->statuses[k->phase]));
    if (k->phase == READ_TO && k->from)
        k->phase = READ_FROM;
    else
        decide(k);
}

static void send_next(struct role_command *k)
{
    static const struct standby_request status = {.kind = STANDBY_STATUS};

    /* Let a file begin after the status that allowed this request. */
    if (k->phase == SEND && k->step.request.kind == STANDBY_FORCE_NOW &&
        !k->to->state.file.cut.id && world_below(k->to->w, 40))
        return;
    if (k->phase == SEND)
        exchange_standby(&k->x,
                         k->step.action == ROLE_SEND_TO ? k->to : k->from,
                         &k->step.request);
    else
        exchange_standby(&k->x, k->phase == READ_TO ? k->to : k->from, &status);
}

static void disturb(struct world *w, struct role_command *k)
{
    uint64_t how = world_below(w, 4);

    if (how == 0)
        k->wake_at = k->to->c->now + world_below(w, TROUBLE_MS);
    else if (!k->from)
        force_again(k);
    else if (how == 1)
        k->switchover.cancel = true;
    else if (how == 2)
        start_switch(k, k->from, k->to);
    else
        end(k);
}

void operators_tick(struct world *w)
{
    for (unsigned i = 0; i < OPERATORS; i++) {
        struct role_command *k = &w->operators->v[i];
        if (!k->to && !w->forced && world_strikes(w, START_MS))
            start_any(w, k);
        if (!k->to || k->to->c->now < k->wake_at)
            continue;
        if (world_strikes(w, TROUBLE_MS))
            disturb(w, k);
        else if (exchange_done(&k->x, k->to))
            on_reply(k);
        else if (!k->x.id)
            send_next(k);
    }
}

const char *operators_wait(const struct world *w)
{
    for (unsigned i = 0; i < OPERATORS; i++)
        if (w->operators->v[i].to)
            return w->operators->v[i].step.text;
    return NULL;
}

void operators_start(struct world *w)
{
    w->operators = xcalloc(1, sizeof *w->operators);
}

void operators_stop(struct world *w)
{
    for (unsigned i = 0; i < OPERATORS; i++)
        end(&w->operators->v[i]);
}
