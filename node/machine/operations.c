/* operations.c - the state machine's table of operations. */
#include "node/machine/operations.h"

#include "node/machine/history/trim.h"
#include "node/machine/machine_state.h"

/* An operation on a key. Its flags determine what it reads beyond `want`. */
#define KEY(want, run)                                                         \
    {OF_KEY, LOG_DATA, want, machine_asked, machine_need, run}

const struct machine_operation machine_operations[OP_LAST + 1] = {
    /* GET is logged only inside transactions. */
    [OP_GET] = {OF_KEY, 0, VIEW_WHOLE, NULL, machine_need, machine_get},
    [OP_SET] = KEY(0, machine_set),
    [OP_DELETE] = KEY(0, machine_delete),
    [OP_INCR] = KEY(NUMBER_TEXT_MAX, machine_incr),
    [OP_INCR_FLOAT] = KEY(NUMBER_TEXT_MAX, machine_incr_float),
    [OP_APPEND] = KEY(VIEW_WHOLE, machine_append),
    [OP_SET_RANGE] = KEY(VIEW_WHOLE, machine_set_range),
    [OP_SET_BIT] = KEY(VIEW_WHOLE, machine_set_bit),
    [OP_COPY] = KEY(VIEW_WHOLE, machine_copy),
    [OP_RENAME] = KEY(VIEW_WHOLE, machine_copy),
    [OP_EXPIRE] = KEY(FETCH_SMALL, machine_expire),
    [OP_TRANSACT] = {OF_KEY, LOG_DATA, 0, machine_asked,
                     machine_transact_need, machine_transact},

    [OP_CALL] = {OF_KEY, LOG_DATA, 0, machine_asked, machine_call_need,
                 machine_call},
    [OP_EXEC] = {OF_KEY, LOG_DATA, 0, machine_asked, machine_call_need,
                 machine_exec},

    /* Transactions across groups. */
    [OP_PREPARE] = {OF_GROUP, LOG_DATA, 0, machine_round_known, NULL,
                    machine_prepare},
    [OP_COMMIT] = {OF_GROUP, LOG_DATA, 0, machine_round_known,
                   machine_call_need, machine_commit},
    [OP_OUTCOME] = {OF_SLOT, LOG_DATA, 0, machine_round_known, NULL,
                    machine_outcome},
    [OP_DECIDE] = {OF_SLOT, LOG_DATA, 0, machine_round_known, NULL,
                   machine_decide},

    /* Large commands, sent in parts. The reassembled operation uses its own row
     * of this table. */
    [OP_PART] = {OF_SLOT, LOG_DATA, 0, NULL, NULL, machine_part},
    [OP_JOIN] = {OF_SLOT, LOG_DATA, 0, NULL, NULL, machine_join},

    [OP_NODE_UPDATE] = {OF_GROUP, LOG_META, 0, NULL, NULL,
                        machine_node_update},
    [OP_MAP] = {OF_GROUP, LOG_META, 0, machine_map_known, NULL, machine_map},
    [OP_ACCESS] = {OF_GROUP, LOG_META, 0, machine_access_known, NULL,
                   machine_access},
    [OP_MEMBERS] = {OF_GROUP, LOG_META | LOG_DATA, 0, NULL, NULL,
                    machine_members},
    [OP_VERIFY] = {OF_GROUP, LOG_META | LOG_DATA, 0, machine_verify_known, NULL,
                   machine_verify},
    [OP_KEYSPACE] = {OF_GROUP, LOG_META | LOG_DATA, 0, machine_keyspace_known,
                     machine_keyspace_need, machine_keyspace},
    [OP_PURGE] = {OF_GROUP, LOG_DATA, 0, machine_keyspace_known,
                  machine_purge_need, machine_keyspace},
    [OP_SWEEP] = {OF_GROUP, LOG_DATA, 0, NULL, machine_sweep_need,
                  machine_sweep},
    [OP_EVICT] = {OF_GROUP, LOG_DATA, 0, machine_evict_known,
                  machine_evict_need, machine_evict},
    [OP_RECLAIM] = {OF_GROUP, LOG_DATA, 0, machine_reclaim_known, NULL,
                    machine_reclaim},
    [OP_REMEMBER] = {OF_GROUP, LOG_DATA, 0, machine_remember_known,
                     machine_remember_next, machine_remember},
    [OP_MOVE] = {OF_GROUP, LOG_DATA, 0, machine_move_known, NULL, machine_move},
    [OP_IMPORT] = {OF_GROUP, LOG_DATA, 0, machine_import_known,
                   machine_import_need, machine_import},
    [OP_DISCARD] = {OF_GROUP, LOG_DATA, 0, machine_discard_known,
                    machine_discard_need, machine_discard},
    [OP_RECOVER] = {OF_GROUP, LOG_META | LOG_DATA, 0, machine_recover_known,
                    NULL, machine_recover},
    [OP_CUT] = {OF_GROUP, LOG_DATA, 0, images_cut_known, NULL, images_cut},
    [OP_CUT_LOG] = {OF_GROUP, LOG_META, 0, cut_log_known, NULL, cut_log_apply},
    [OP_TRIM] = {OF_GROUP, LOG_DATA, 0, trim_known, NULL, trim_apply},
    [OP_GATE] = {OF_GROUP, LOG_DATA, 0, gate_known, NULL, gate_apply},
    [OP_LEAVE] = {OF_GROUP, LOG_DATA, 0, machine_leave_known, NULL,
                  machine_leave},
};
