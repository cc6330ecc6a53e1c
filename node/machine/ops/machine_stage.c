/* machine_stage.c - see machine_stage.h. */
#include "node/machine/ops/machine_stage.h"

#include "node/machine/state/tree_owner.h"
#include "proto/slot.h"

static uint64_t new_tree(struct doing *d, struct round_id round,
                         struct slice key)
{
    const uint64_t tree = machine_plant(d, key);
    uint8_t name[LAYOUT_OWNER_KEY_BYTES];

    if (!tree)
        return 0;
    buf_clear(&d->s->key);
    tree_owner_encode_staged(round, key, &d->s->key);
    write_set_put(&d->s->set, layout_owner_key(name, d->keyspace, tree),
                  buf_slice(&d->s->key));
    d->m->blind = d->s->index; /* the audit reclaims it after an abort */
    return tree;
}

void machine_stage(struct doing *d, const struct commit *c,
                   const struct lock *k, struct result *r)
{
    struct reader calls = reader_of(c->operations);
    struct operation first;

    if (!gate_is_open(&d->m->gate, d->s->clock_ms)) {
        r->status = STATUS_READONLY; /* the next primary may issue the ID too */
    } else if (!k || k->chunk || operation_decode(&calls, &first) ||
               !slot_set_has(&k->slots, slot_in(d->keyspace, first.key))) {
        r->status = STATUS_NOT_MET;
    } else if (c->chunk == STAGING_NEW_TREE) {
        r->argument = new_tree(d, c->round, first.key);
    } else {
        machine_commit_calls(d, c);
        /* Calls set this only if they write a key. */
        d->s->unwritten |= !d->s->waits;
        r->argument = 1;
    }
}
