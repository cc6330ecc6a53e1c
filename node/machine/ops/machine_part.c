/* machine_part.c - PART, JOIN: commands with large values. See parts.h. */
#include "node/machine/machine_state.h"

bool machine_is_part(const struct machine *m, const struct machine_step *s,
                     struct operation *o)
{
    struct operation whole;

    if (o->op == OP_PART)
        return true;
    if (o->op != OP_JOIN)
        return false;
    if (!parts_command(&m->parts, o, s->needs_index, &whole))
        return true;
    *o = whole;
    return false;
}

void machine_part(struct doing *d, const struct operation *o, struct result *r)
{
    struct part x;
    uint32_t have = 0;

    r->status = part_decode(o, &x)
                    ? parts_add(&d->m->parts, &x, d->s->index, d->s->clock_ms,
                                &d->s->set, &have)
                    : STATUS_INVALID;
    r->argument = have;
}

void machine_join(struct doing *d, const struct operation *o, struct result *r)
{
    struct operation whole;

    if (!parts_command(&d->m->parts, o, d->s->index, &whole)) {
        r->status = STATUS_BUSY;
        return;
    }
    if (whole.op == OP_SET)
        d->joined = parts_memory(&d->m->parts, o->argument);
    machine_run(d, &whole, r);
}

void machine_joined(struct machine *m, struct machine_step *s, uint64_t id)
{
    struct gathered *g = parts_take(&m->parts, id, &s->set);

    if (!g)
        return;
    g->next = s->joined;
    s->joined = g;
}
