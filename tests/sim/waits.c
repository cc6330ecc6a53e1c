/* waits.c - see waits.h. */
#include "tests/sim/waits.h"

#include <inttypes.h>
#include <string.h>

static const char *const kind_names[WAIT_KINDS] = {
    "read", "write", "transaction", "blocking pop", "watch"};
static const char *const phase_names[PHASES] = {
    "before the fault", "while the cluster adapts", "once it has adapted",
    "after healing"};

struct sim_node *waits_node(const struct waits *w, unsigned client)
{
    return w->healthy[client % w->n_healthy];
}

void waits_enter(struct waits *w, struct cluster *c, enum wait_phase phase,
                 uint64_t bound_ms)
{
    cluster_say(c, "the bound %s is %" PRIu64 " ms", phase_names[phase],
                bound_ms);
    w->current = phase;
    w->phase[phase].began = c->now;
    w->phase[phase].bound_ms = bound_ms;
    memset(w->count, 0, sizeof w->count);
}

void waits_note(struct waits *w, struct cluster *c, enum wait_kind kind,
                unsigned client, uint64_t began)
{
    uint64_t ms = c->now - MAX_OF(began, w->resumed);
    unsigned p = w->current;

    if (!waits_are_bounded(w))
        return;
    for (unsigned i = p; i && began < w->phase[i].began; i--)
        if (w->phase[i - 1].bound_ms >= w->phase[p].bound_ms)
            p = i - 1;
    w->count[kind]++;
    w->phase[p].longest_ms = MAX_OF(w->phase[p].longest_ms, ms);
    if (ms > w->phase[p].bound_ms)
        cluster_fail(c, "a %s of client %u at node %u waited %" PRIu64
                     " ms; the bound %s is %" PRIu64 " ms",
                     kind_names[kind], client, waits_node(w, client)->id, ms,
                     phase_names[p], w->phase[p].bound_ms);
}

void waits_require(const struct waits *w, struct cluster *c,
                   enum wait_kind kind)
{
    if (!w->count[kind])
        cluster_fail(c, "no %s was served %s", kind_names[kind],
                     phase_names[w->current]);
}
