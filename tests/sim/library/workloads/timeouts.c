/* timeouts.c - a program whose loop runs only when there is work, and whose
 * handlers are slow. It alternates between two kinds of write.
 *
 * A timeout counts from the submission, even after a long quiet period. A reply
 * that has arrived in time is delivered, even if the loop runs too late. */
#include "tests/sim/library/program.h"

enum { PROGRAMS = 2, TIMEOUT_MS = 700, AWAY_MS = 900 };

static struct writer_state {
    struct program *program;
    uint64_t began, quiet_until;
    bool is_late;
} states[PROGRAMS];

static void on_reply(const struct coat_reply *r, void *user)
{
    struct writer_state *s = user;

    s->program->pending--;
    /* A late loop cannot repeat a write in time, nor can any loop during a
     * planned change. The outcome is still known. */
    if (apps.stable && (s->is_late ? is_unknown(r->status) : r->status))
        app_fail("a write %s ends %s: %s",
                 s->is_late ? "of a late loop" : "after a quiet period",
                 coat_status_name(r->status), r->detail);
    if (!r->status)
        program_outcome(s->program, s->began, r->status, r->detail);
    s->is_late = !s->is_late;
    s->quiet_until = app_now() + (s->is_late ? 0 : AWAY_MS);
}

static void step(struct program *p)
{
    const struct coat_call how = {.timeout = TIMEOUT_MS};
    struct writer_state *s = &states[p->index];

    if (p->pending || app_now() < s->quiet_until)
        return;
    s->program = p;
    s->began = app_now();
    p->pending++;
    program_submitted(coat_set(p->client, text_of("timed%u", p->index),
                               COAT_STR("value"), &how, on_reply, s));
    if (s->is_late)
        program_pause_after_sending(p, AWAY_MS);
}

const struct workload library_timeouts = {
    .programs = PROGRAMS, .pause_ms = 50, .step = step};
