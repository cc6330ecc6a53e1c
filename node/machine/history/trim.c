/* trim.c - see trim.h. */
#include "node/machine/history/trim.h"

#include "node/machine/machine_state.h"

enum { BELOW_AT = 8, STOP_AT = 16 };

struct operation trim_operation(uint8_t value[TRIM_BYTES], struct trim t)
{
    put_u64(value, t.event_bytes_max);
    put_u64(value + BELOW_AT, t.images_below);
    value[STOP_AT] = t.stop;
    return (struct operation){.op = OP_TRIM,
                              .value = slice_of(value, TRIM_BYTES)};
}

enum status trim_known(const struct machine *m UNUSED,
                       const struct operation *o)
{
    return o->value.size == TRIM_BYTES && o->value.data[STOP_AT] <= 1
               ? STATUS_OK
               : STATUS_WRONG_VERSION;
}

void trim_apply(struct doing *d, const struct operation *o,
                struct result *r UNUSED)
{
    const uint64_t below = get_u64(o->value.data + BELOW_AT);

    event_logs_trim(d->m, &d->s->set, d->s->clock_ms, get_u64(o->value.data));
    if (o->value.data[STOP_AT] && d->m->images.cut < below)
        images_stop(d);
    else
        images_trim(d, below);
}
