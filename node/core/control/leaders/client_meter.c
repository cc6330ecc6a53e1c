/* client_meter.c - see client_meter.h. */
#include "node/core/control/leaders/client_meter.h"

#include <string.h>

enum { INTERVAL_MS = 2000 };

void client_meter_count(struct client_meter *m, enum op op, uint32_t entry_node)
{
    struct client_interval *x = &m->current;

    if (op == OP_ARCHIVE || op == OP_BACKUP || op == OP_WATCH)
        return; /* these would outvote a light load */
    x->all++;
    x->costly += op == OP_SCAN || op == OP_EVAL;
    if (!entry_node)
        return;
    if (x->node == entry_node) {
        x->votes++;
        x->at_node++;
    } else if (x->votes) {
        x->votes--;
    } else {
        x->node = entry_node;
        x->votes = x->at_node = 1;
    }
}

static struct group_clients sum_for(const struct client_meter *m, uint32_t node)
{
    struct group_clients sum = {.known = true, .node = node};

    for (unsigned i = 0; i < CLIENT_INTERVALS; i++) {
        const struct client_interval *x = &m->past[i];

        sum.all += x->all;
        sum.costly += x->costly;
        sum.at_node += x->node == node ? x->at_node : 0;
        if (3 * x->at_node < 2 * x->all)
            sum.spread |= (uint16_t)(1 << i);
        else if (x->all && x->node == node)
            sum.gathered |= (uint16_t)(1 << i);
    }
    return sum;
}

struct group_clients client_meter_read(struct client_meter *m, uint64_t term,
                                       uint64_t now_ms)
{
    struct group_clients best;

    if (m->term != term)
        *m = (struct client_meter){.term = term, .began_ms = now_ms};
    if (now_ms >= m->began_ms + INTERVAL_MS) {
        memmove(m->past + 1, m->past, sizeof m->past - sizeof *m->past);
        m->past[0] = m->current;
        m->current = (struct client_interval){0};
        m->began_ms = now_ms;
    }
    best = sum_for(m, 0);
    for (unsigned i = 0; i < CLIENT_INTERVALS; i++)
        if (m->past[i].node != best.node &&
            sum_for(m, m->past[i].node).at_node > best.at_node)
            best = sum_for(m, m->past[i].node);
    return best;
}
