/* receivers.c - see receivers.h. */
#include "node/core/receivers.h"

#include "node/core/control/controller.h"
#include "node/core/history/cut_driver.h"
#include "node/core/history/cut_hold.h"
#include "node/core/jobs/eviction/evictor.h"
#include "node/core/jobs/reaper.h"
#include "node/core/jobs/reclaimer.h"
#include "node/core/jobs/spread.h"
#include "node/core/move/mover.h"
#include "node/core/order/parked.h"
#include "node/core/order/recount.h"
#include "node/core/request/large_write.h"
#include "node/core/request/script/script_queue.h"
#include "node/core/request/unlogged.h"
#include "node/core/txn/coordinator.h"
#include "node/core/watch/remember.h"
#include "proto/base/log.h"

void receivers_deliver(struct shard *s, struct origin to, enum op op,
                       const struct reply *r, struct effects *fx)
{
    uint32_t group = (uint32_t)to.id; /* valid only for propose_own() replies */
    bool ok = r->status == STATUS_OK;

    switch ((enum receiver)to.tag) {
    /* These three return early to skip the warning below: they act for clients,
     * whose requests may well be invalid. */
    case RECEIVER_COORDINATOR:
        coordinator_on_reply(s, to, r, fx);
        return;
    case RECEIVER_RECOUNT:
        recount_on_reply(s, to, op, r, fx);
        return;
    case RECEIVER_SCRIPT_QUEUE:
        script_queue_on_reply(s, to, r, fx);
        return;

    case RECEIVER_NONE:
        break;
    case RECEIVER_CONTROLLER:
        controller_decided(s, r);
        break;
    case RECEIVER_CUT_DRIVER:
        cut_driver_on_commit(s, to.id, r->status);
        break;
    case RECEIVER_CUT_HOLD:
        cut_hold_on_reply(s, to, op, r->status);
        break;
    case RECEIVER_EVICTOR:
        evictor_decided(s, group, (uint32_t)(to.id >> 32), r);
        break;
    case RECEIVER_FIELD_SWEEP:
        if (ok)
            reaper_fields_swept(s, group, r->value);
        break;
    case RECEIVER_KEY_SWEEP:
        reaper_swept(s, group, ok);
        break;
    case RECEIVER_LARGE_WRITE:
        large_write_on_reply(s, to.id, r);
        break;
    case RECEIVER_MOVER:
        mover_decided(s, group, op, r);
        break;
    case RECEIVER_PARKED:
        parked_told(s, r);
        break;
    case RECEIVER_PURGE:
        spread_again(s);
        coordinator_purged(s, group);
        break;
    case RECEIVER_RECLAIMER:
        reclaimer_decided(s, group, ok);
        break;
    case RECEIVER_REMEMBER:
        remember_decided(s, group);
        break;
    case RECEIVER_SPREAD:
        spread_again(s);
        break;
    case RECEIVER_UNLOGGED:
        unlogged_on_confirmed(s, to.id, r->status, fx);
        break;
    }
    if (r->status == STATUS_INVALID || r->status == STATUS_WRONG_NODE)
        log_warn("address_refused", "status=%s", status_name(r->status));
}
