/* archiving.h - test fixture: cuts and rounds on a test state machine. */
#ifndef TESTS_UNIT_NODE_MACHINE_HISTORY_ARCHIVING_H
#define TESTS_UNIT_NODE_MACHINE_HISTORY_ARCHIVING_H

#include "tests/unit/node/machine/calling.h"
#include "tests/unit/node/machine/two_groups.h"

#include "node/machine/history/image_row.h"

/* Adds a command to the open entry, and frees `value`. */
static inline void add_encoded(struct side *g, enum op op, uint64_t argument,
                               struct buf *value)
{
    rig_add(&g->r, &(struct operation){.op = op, .argument = argument,
                                       .key = slice_str(""),
                                       .value = buf_slice(value)});
    buf_release(value);
}

/* The cut's ID is its number plus 100. */
static inline void add_cut(struct side *g, uint64_t number)
{
    uint8_t value[IMAGES_CUT_BYTES];
    struct operation o = images_cut_operation(value, number, number + 100, 0);

    rig_add(&g->r, &o);
}

static inline void add_prepare(struct side *g, uint64_t round, const char *key)
{
    struct slot_set slots = {0};
    struct buf value = {0};

    slot_set_add(&slots, slot_of(slice_str(key)));
    prepare_encode((struct round_id){round, 1}, &slots, &value);
    add_encoded(g, OP_PREPARE, 0, &value);
}

/* Adds a COMMIT of the command `line`, or of none if that is NULL. */
static inline void add_commit(struct side *g, const struct commit *c,
                              const char *line)
{
    struct buf value = {0}, room = {0};

    commit_encode(c, &value);
    if (line) {
        struct operation o = typed_call(line, &room);
        operation_encode(&o, &value);
    }
    add_encoded(g, OP_COMMIT, 0, &value);
    buf_release(&room);
}

#endif
