/* demand_meter.c - see demand_meter.h. */
#include "node/core/control/demand_meter.h"

#include "proto/op/scan.h"
#include "proto/slot.h"

enum {
    KEYS_MAX = 1024,  /* bounds the time for one sample */
    BATCH_KEYS = 16,  /* the weight of a scan's page, or of a round's locks */
    RATE_MIN = 1000,  /* fewer keys a second do not explain a busy loop */
};

struct sample {
    uint32_t keyspace;
    unsigned keys, slot;
    bool multi_slot;
};

static bool add_key(void *arg, struct slice key)
{
    struct sample *x = arg;
    const unsigned slot = slot_in(x->keyspace, key);

    x->multi_slot |= x->keys && slot != x->slot;
    x->slot = slot;
    return ++x->keys < KEYS_MAX;
}

void demand_meter_sample(struct demand_meter *m, uint32_t keyspace,
                         const struct operation *o)
{
    struct sample x = {.keyspace = keyspace,
                       .multi_slot = o->flags & OPERATION_ANY_GROUP};
    struct scan scan;

    if (o->op == OP_LOCK) {
        x = (struct sample){.keys = BATCH_KEYS, .multi_slot = true};
    } else if (o->op == OP_SCAN && scan_decode(o->value, &scan) == STATUS_OK) {
        x.keys = BATCH_KEYS;
        x.multi_slot = scan.group;
        x.slot = scan.group ? 0 : slot_in(keyspace, scan.key);
    } else if (operation_is(o->op, KIND_CLIENT) &&
               (o->op != OP_EVAL || x.multi_slot)) {
        operation_keys(o, add_key, &x);
    }
    m->window.all += x.keys;
    if (x.multi_slot)
        m->window.multi_slot += x.keys;
    else
        m->window.by_slot[x.slot % DEMAND_BUCKETS] += x.keys;
}

static uint8_t percent(uint64_t part, uint64_t whole)
{
    return (uint8_t)(100 * MIN_OF(part, whole) / whole);
}

static struct demand evaluate(const struct demand_meter *m, uint64_t ms)
{
    const struct demand_window *w = &m->window;
    struct demand d = {.groups = (uint16_t)m->groups,
                       .cpu_percent = percent(w->cpu_ms, ms)};
    uint64_t hottest = 0;

    if (w->all * DEMAND_STRIDE * 1000 / ms < RATE_MIN)
        return d;
    for (unsigned i = 0; i < DEMAND_BUCKETS; i++)
        hottest = MAX_OF(hottest, w->by_slot[i]);
    d.multi_slot_percent = percent(w->multi_slot, w->all);
    d.hot_slot_percent = percent(hottest, w->all);
    if (d.cpu_percent >= DEMAND_CPU_PERCENT &&
        d.multi_slot_percent <= DEMAND_MULTI_SLOT_PERCENT &&
        d.hot_slot_percent <= DEMAND_HOT_SLOT_PERCENT)
        d.seconds = (uint16_t)MIN_OF(m->result.seconds + ms / 1000,
                                     (uint64_t)DEMAND_SECONDS);
    return d;
}

void demand_meter_tick(struct demand_meter *m, const struct cluster_map *map,
                       uint64_t cpu_ms, uint64_t now_ms)
{
    const bool runs = map->on_demand && !map->n_moves;
    unsigned groups = 0;

    for (unsigned i = 1; runs && i < map->n_groups; i++)
        groups += map->groups[i].state == GROUP_SERVING;
    m->window.cpu_ms += cpu_ms;
    if (groups != m->groups)
        *m = (struct demand_meter){.groups = groups, .window.began_ms = now_ms};
    if (!groups || now_ms < m->window.began_ms + DEMAND_WINDOW_MS)
        return;
    m->result = evaluate(m, now_ms - m->window.began_ms);
    m->window = (struct demand_window){.began_ms = now_ms};
}
