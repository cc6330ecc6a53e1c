/* replayer.h - applies recorded entries, and describes what came of them.
 *
 * The recorder used this file too, so a description must keep its form. */
#ifndef TESTS_UNIT_NODE_MACHINE_OLD_LOGS_REPLAYER_H
#define TESTS_UNIT_NODE_MACHINE_OLD_LOGS_REPLAYER_H

#include <stdio.h>

#include "proto/base/crc.h"
#include "tests/unit/node/core/machine_rig.h"

/* Loads the machine from its store, as a node does when it starts. */
static inline void replayer_load(struct rig *r)
{
    struct write_set kept = {0};
    const uint32_t group = r->m.group;

    machine_release(&r->m);
    machine_init(&r->m, group);
    mem_table_kept(&r->store, &kept);
    assert_int_equal(machine_load(&r->m,
                                  mem_table_single(&r->store, LAYOUT_SLOTS),
                                  mem_table_single(&r->store, LAYOUT_MAP)),
                     STATUS_OK);
    assert_int_equal(machine_load_kept(&r->m, &kept), STATUS_OK);
    write_set_release(&kept);
}

static inline uint32_t sum_number(uint32_t sum, uint64_t number)
{
    uint8_t bytes[sizeof number];

    put_u64(bytes, number);
    return crc32c(sum, bytes, sizeof bytes);
}

static inline uint32_t sum_bytes(uint32_t sum, struct slice bytes)
{
    sum = sum_number(sum, bytes.size);
    return bytes.size ? crc32c(sum, bytes.data, bytes.size) : sum;
}

static inline uint32_t sum_replies(const struct rig *r, unsigned n)
{
    uint32_t sum = 0;

    for (unsigned i = 0; i < n; i++) {
        const struct operation_reply m =
            machine_reply(&r->step, &r->results[i]);
        const uint64_t fields[] = {m.status,    m.has_value, m.version,
                                   m.expire_at, m.clock,     m.argument};

        for (unsigned f = 0; f < ARRAY_LEN(fields); f++)
            sum = sum_number(sum, fields[f]);
        sum = sum_bytes(sum, m.value);
    }
    return sum;
}

static inline uint32_t sum_changes(const struct change *c, unsigned n)
{
    uint32_t sum = 0;

    for (; n--; c++) {
        const uint64_t fields[] = {c->kind,    c->flags,     c->keyspace,
                                   c->version, c->key_event, c->then,
                                   c->type,    c->notes};

        for (unsigned f = 0; f < ARRAY_LEN(fields); f++)
            sum = sum_number(sum, fields[f]);
        sum = sum_bytes(sum_bytes(sum, c->key), c->value);
        sum = sum_bytes(sum, c->previous);
    }
    return sum;
}

static inline uint32_t sum_store(const struct mem_table *t)
{
    uint32_t sum = 0;

    for (unsigned i = 0; i < t->n; i++)
        sum = sum_bytes(sum_bytes(sum, mem_row_key(&t->v[i])),
                        mem_row_value(&t->v[i]));
    return sum;
}

struct outcome {
    char text[160];
};

/* Applies the rig's closed entries as one step. The outcome has the status and
 * the printable start of the last reply, and checksums of the last entry's
 * replies, the step's changes and the whole store. */
static inline struct outcome replayer_step(struct rig *r)
{
    const unsigned n = entry_reader_of(buf_slice(&r->entries[r->n - 1])).left;
    const struct change *changes;
    struct outcome out;
    struct slice value;
    char start[41] = "";
    unsigned n_changes;

    assert_true(n && n <= RIG_RESULTS);
    rig_apply(r);
    changes = machine_changes(&r->step, &n_changes);
    value = rig_value(r, n - 1);
    for (size_t i = 0; i < MIN_OF(value.size, sizeof start - 1); i++)
        start[i] = value.data[i] >= ' ' && value.data[i] <= '~'
                       ? (char)value.data[i]
                       : '.';
    snprintf(out.text, sizeof out.text,
             "%s '%s' replies %08x changes %u %08x store %u %08x",
             status_name(r->results[n - 1].status), start, sum_replies(r, n),
             n_changes, sum_changes(changes, n_changes), r->store.n,
             sum_store(&r->store));
    return out;
}

#endif
