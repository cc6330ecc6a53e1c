/* gate.c - see gate.h. */
#include "node/machine/standby/gate.h"

#include "node/machine/machine_state.h"
#include "node/machine/standby/write_fence.h"
#include "node/machine/standby/replay_page.h"
#include "proto/base/invariant.h"

enum { RECORD_FORMAT = 1, RECORD_BYTES = 18 };

void gate_store(const struct gate *g, struct write_set *set)
{
    static const uint8_t key[] = {LAYOUT_HISTORY, HISTORY_KEPT, HISTORY_GATE};
    uint8_t *at =
        write_set_put_reserve(set, slice_of(key, sizeof key), RECORD_BYTES);

    at[0] = RECORD_FORMAT;
    at[1] = (uint8_t)g->mode;
    put_u64(at + 2, g->epoch);
    put_u64(at + 10, g->writable_until_ms);
}

enum status gate_load(struct gate *g, struct slice record)
{
    if (record.size && record.data[0] != RECORD_FORMAT)
        return STATUS_WRONG_VERSION;
    if (record.size != RECORD_BYTES || record.data[1] > GATE_STANDBY)
        return STATUS_CORRUPT;
    *g = (struct gate){.mode = (enum gate_mode)record.data[1],
                       .epoch = get_u64(record.data + 2),
                       .writable_until_ms = get_u64(record.data + 10)};
    return STATUS_OK;
}

struct operation gate_operation(uint8_t value[GATE_COMMAND_BYTES],
                                struct gate_command c)
{
    value[0] = (uint8_t)c.mode;
    put_u64(value + 1, c.epoch);
    put_u64(value + 9, c.version);
    put_u64(value + 17, c.clock_ms);
    return (struct operation){.op = OP_GATE,
                              .value = slice_of(value, GATE_COMMAND_BYTES)};
}

enum status gate_known(const struct machine *m UNUSED,
                       const struct operation *o)
{
    if (o->argument)
        return write_fence_known(o) ? STATUS_OK : STATUS_WRONG_VERSION;
    return o->value.size == GATE_COMMAND_BYTES &&
                   o->value.data[0] <= GATE_STANDBY
               ? STATUS_OK
               : STATUS_WRONG_VERSION;
}

static struct gate_command command_of(const struct operation *o)
{
    return (struct gate_command){.mode = (enum gate_mode)o->value.data[0],
                                 .epoch = get_u64(o->value.data + 1),
                                 .version = get_u64(o->value.data + 9),
                                 .clock_ms = get_u64(o->value.data + 17)};
}

void gate_raise_versions(struct doing *d, uint64_t version)
{
    const uint64_t above = (version >> 10) + 1;

    if (d->s->index + d->m->version_offset >= above ||
        PLANTED(PROMOTED_VERSIONS_LOW))
        return;
    d->m->version_offset = above - d->s->index;
    machine_put_slots(d->m, &d->s->set);
}

static void change_mode(struct doing *d, enum gate_mode mode)
{
    struct machine *m = d->m;

    INVARIANT(!open_slot_torn(m->open_slot).now); /* it would stay torn */
    replay_page_end_hold(d);
    if (mode == GATE_STANDBY) {
        images_stop(d);
        replay_page_restart(d);
    }
    if (mode == GATE_STANDBY || m->gate.mode == GATE_STANDBY)
        d->s->anew = !PLANTED(STREAM_SPANS_STANDBY);
    if (mode == GATE_OPEN) /* sweep the keys that have expired meanwhile */
        expiry_add(&m->expiry, 1);
    if (mode == GATE_STANDBY)
        m->gate.writable_until_ms = 0;
    m->gate.mode = mode;
}

static void apply_role(struct doing *d, const struct operation *o,
                       struct result *r)
{
    const struct gate_command c = command_of(o);
    struct gate *g = &d->m->gate;

    d->s->ends = true;
    r->argument = MAX_OF(g->epoch, c.epoch);
    if (c.epoch < g->epoch || (c.epoch == g->epoch && c.mode != g->mode)) {
        r->status = STATUS_NOT_MET;
        return;
    }
    if (c.mode != g->mode)
        change_mode(d, c.mode);
    gate_raise_versions(d, c.version);
    d->s->next_clock_ms = MAX_OF(d->s->next_clock_ms, c.clock_ms);
    g->epoch = c.epoch;
    gate_store(g, &d->s->set);
}

void gate_apply(struct doing *d, const struct operation *o, struct result *r)
{
    struct gate *g = &d->m->gate;
    const bool was_open = gate_is_open(g, d->s->clock_ms);

    if (!o->argument) {
        apply_role(d, o, r);
        return;
    }
    write_fence_apply(g, o);
    if (!was_open && gate_is_open(g, d->s->clock_ms))
        expiry_add(&d->m->expiry, 1);
    gate_store(g, &d->s->set);
    r->argument = d->s->clock_ms;
}
