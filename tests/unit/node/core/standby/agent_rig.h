/* agent_rig.h - lets a test play the agent of a simulated primary. */
#ifndef TESTS_UNIT_NODE_CORE_STANDBY_AGENT_RIG_H
#define TESTS_UNIT_NODE_CORE_STANDBY_AGENT_RIG_H

#include "tests/unit/node/core/slot_moves.h"

#include "proto/archive/archive.h"
#include "proto/map/map_group.h"
#include "proto/slot.h"
#include "proto/standby/standby.h"

static struct trial t;

static inline uint64_t ask(struct archive_request a)
{
    struct operation o = {.op = OP_ARCHIVE, .key = slice_str("-")};
    struct buf value = {0};

    archive_request_encode(&a, &value);
    o.value = buf_slice(&value);
    ask_op(trial_other(&t, trial_elect(&t, a.group)), "", o, NULL);
    buf_release(&value);
    assert_int_equal(asking.reply.status, STATUS_OK);
    return asking.reply.argument;
}

/* Returns the group's clock. */
static inline uint64_t renew(uint32_t group, uint64_t from)
{
    return ask((struct archive_request){ARCHIVE_RENEW, group, .from = from});
}

static inline enum status write_to(uint32_t group)
{
    uint32_t key = 0;
    const struct operation o = {.op = OP_SET, .key = slice_of(&key, sizeof key),
                                .value = slice_str("v")};

    while (moves_map()->owner[slot_of(o.key)] != group)
        key++;
    return ask_op(trial_elect(&t, group), "", o, NULL)->status;
}

static inline void ask_standby(struct standby_request r)
{
    struct archive_request outer;
    struct buf value = {0};

    r.epoch = moves_map()->role.epoch;
    standby_request_encode(&r, &value);
    assert_false(archive_request_decode(buf_slice(&value), &outer));
    ask(outer);
    buf_release(&value);
    trial_run(&t, 1500);
}

#endif
