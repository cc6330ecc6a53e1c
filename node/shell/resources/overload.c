/* overload.c - see overload.h. */
#include "node/shell/resources/overload.h"

#include <stdlib.h>

enum { SAMPLE_MS_MAX = 2000 }; /* a suspended process was not overloaded */

/* Takes a fifth off, and a little more so that the value reaches 0. */
static void decay(uint64_t *us)
{
    *us -= MIN_OF(*us, *us / 5 + 1000);
}

void overload_sample(struct overload_meter *m,
                     const struct queue_waits waits[WAIT_CAUSES], instant now)
{
    const uint64_t ms =
        MIN_OF(instant_since(now, m->sampled).ms, (uint64_t)SAMPLE_MS_MAX);
    struct queue_waits slow[WAIT_CAUSES] = {0};
    bool is_slow = false;

    for (unsigned i = 0; i < WAIT_CAUSES; i++)
        if (waits[i].longest_ms >= OVERLOAD_WAIT_MS) {
            slow[i] = waits[i];
            is_slow = true;
        }
    if (is_slow) {
        memcpy(m->recent.waits, slow, sizeof slow);
        m->level_ms = MIN_OF(m->level_ms + ms, (uint64_t)OVERLOAD_LASTS_MS);
    } else {
        m->level_ms -= MIN_OF(m->level_ms, 2 * ms);
    }
    m->active = m->active ? m->level_ms > 0 : m->level_ms == OVERLOAD_LASTS_MS;
    m->sampled = now;
    decay(&m->recent.total_us);
    for (unsigned i = 0; i < OVERLOAD_CLIENTS; i++)
        decay(&m->recent.clients[i].us);
}

/* The summary of Misra and Gries (1982), with weights: in a full table, a new
 * client and all entries lose the same amount, until one of them is at 0. */
static void add_client(struct overload *o, const struct busy_client *new)
{
    struct busy_client *const end = o->clients + OVERLOAD_CLIENTS;
    struct busy_client *least = o->clients;
    uint64_t lost;

    for (struct busy_client *c = o->clients; c < end; c++) {
        if (c->size == new->size && c->is_user == new->is_user &&
            !memcmp(c->name, new->name, c->size)) {
            c->us += new->us;
            return;
        }
        if (c->us < least->us)
            least = c;
    }
    lost = MIN_OF(least->us, new->us);
    for (struct busy_client *c = o->clients; c < end; c++)
        c->us -= lost;
    if (new->us > lost) {
        *least = *new;
        least->us -= lost;
    }
}

void overload_count(struct overload_meter *m, struct slice user,
                    const char *address, uint32_t us)
{
    struct busy_client c = {.us = us, .is_user = user.size > 0};
    const char *port = c.is_user ? NULL : strrchr(address, ':');
    struct slice name = c.is_user ? user : slice_str(address);

    if (port)
        name.size = (size_t)(port - address);
    c.size = (uint8_t)MIN_OF(name.size, sizeof c.name);
    memcpy(c.name, name.data, c.size);
    add_client(&m->recent, &c);
    m->recent.total_us += us;
}

static int busiest_first(const void *x, const void *y)
{
    const struct busy_client *a = x, *b = y;

    return a->us > b->us ? -1 : a->us < b->us;
}

void overload_add(const struct overload_meter *m, struct overload *sum)
{
    for (unsigned i = 0; m->active && i < WAIT_CAUSES; i++)
        queue_waits_add(&sum->waits[i], m->recent.waits[i]);
    for (unsigned i = 0; i < OVERLOAD_CLIENTS; i++)
        add_client(sum, &m->recent.clients[i]);
    sum->total_us += m->recent.total_us;
    qsort(sum->clients, OVERLOAD_CLIENTS, sizeof *sum->clients, busiest_first);
}
