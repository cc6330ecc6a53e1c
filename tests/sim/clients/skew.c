/* skew.c - see skew.h. */
#include "tests/sim/clients/skew.h"

#include <stdio.h>

#include "proto/op/scan.h"
#include "proto/slot.h"

enum { EVERY_MS = 100, BURST = 40, PATIENCE_MS = 1000 };

/* A connection id that no other simulated client uses. */
#define SKEW_CONN (UINT64_C(1) << 32 | 60)

void skew_add(struct skew *k, const struct cluster_map *map, uint32_t node)
{
    for (unsigned i = 0; i < SLOT_COUNT; i++) {
        char key[sizeof *k->keys] = "";
        uint32_t group;
        snprintf(key, sizeof key, "absent-%u", i);
        group = map->owner[slot_of(slice_str(key))];
        if (!node || map_group_find(map, group)->replicas[0].node == node)
            memcpy(k->keys[group], key, sizeof key);
    }
}

static void burst(struct skew *k, struct trial *t, uint32_t group)
{
    const char *entries = k->entries[group] ? k->entries[group] : "0";
    const int entry = entries[k->turns % strlen(entries)] - '0';
    struct sim_node *n =
        entry ? &t->c.nodes[entry - 1] : trial_leader(t, group);
    const struct slice key = slice_str(k->keys[group]);
    struct buf scan = {0};
    struct request q = workload_request(OP_GET, READ_LINEARIZABLE, key);

    if (k->operation.op)
        q.operation = k->operation;
    q.operation.key = key;
    if (q.operation.op == OP_SCAN) {
        scan_encode(&(struct scan){.group = group, .keys_max = 1}, &scan);
        q.operation.value = buf_slice(&scan);
    }
    q.stationary = entry;
    for (unsigned i = 0; i < (k->burst ? k->burst : BURST); i++) {
        char other[32];

        if (k->spread) {
            snprintf(other, sizeof other, "absent-%u", (unsigned)k->sent);
            q.operation.key = slice_str(other);
        }
        if (!n || !n->up || n->paused_until > t->c.now)
            break;
        q.from = (struct origin){.conn = SKEW_CONN, .id = ++k->sent};
        q.deadline = instant_add(cluster_clock(&t->c, n), MS(PATIENCE_MS));
        loop_request(&t->c, loop_of(n, group), &q);
    }
    buf_release(&scan);
}

void skew_run(struct skew *k, struct trial *t, uint64_t ms)
{
    for (uint64_t done = 0; done < ms; done += EVERY_MS) {
        for (uint32_t g = 1; g < CLUSTER_GROUPS_MAX; g++)
            if (k->keys[g][0] && (!k->entries[g] || *k->entries[g]))
                burst(k, t, g);
        k->turns++;
        trial_run(t, EVERY_MS);
    }
}

bool skew_replied(struct cluster *c, const struct effect *e)
{
    if (e->reply.to.conn != SKEW_CONN)
        return false;
    if (e->reply.op == OP_GET && e->reply.reply.status == STATUS_OK)
        cluster_fail(c, "a key that was never written has a value");
    return true;
}
