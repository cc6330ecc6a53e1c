/* replay_state.c - see replay_state.h. */
#include "node/machine/standby/replay_state.h"

#include "node/store/layout.h"
#include "proto/call/eval.h"
#include "proto/slot.h"

enum { RECORD_FORMAT = 1, RECORD_FORMAT_TORN };

struct slice replay_state_key(void)
{
    static const uint8_t key[] = {LAYOUT_HISTORY, HISTORY_KEPT, HISTORY_REPLAY};

    return slice_of(key, sizeof key);
}

void replay_state_store(const struct replay_state *state, struct write_set *set)
{
    struct buf record = {0};

    buf_u8(&record, state->torn.version ? RECORD_FORMAT_TORN : RECORD_FORMAT);
    buf_u64(&record, state->first_epoch);
    buf_u64(&record, state->stream_version);
    replay_position_encode(state->position, &record);
    if (state->torn.version) {
        buf_u64(&record, state->torn.version);
        buf_u32(&record, state->torn.keyspace);
        buf_u64(&record, state->torn.tree);
    }
    write_set_put(set, replay_state_key(), buf_slice(&record));
    buf_release(&record);
}

enum status replay_state_load(struct replay_state *state, struct slice record)
{
    struct reader in = reader_of(record);
    const uint8_t format = reader_u8(&in);

    if (format != RECORD_FORMAT && format != RECORD_FORMAT_TORN && !in.failed)
        return STATUS_WRONG_VERSION;
    state->first_epoch = reader_u64(&in);
    state->stream_version = reader_u64(&in);
    state->position = replay_position_read(&in);
    state->torn = (struct torn_trees){0};
    if (format == RECORD_FORMAT_TORN) {
        state->torn.version = reader_u64(&in);
        state->torn.keyspace = reader_u32(&in);
        state->torn.tree = reader_u64(&in);
    }
    return in.failed || reader_left(&in) ? STATUS_CORRUPT : STATUS_OK;
}

bool open_slot_hides(struct open_slot o, uint32_t keyspace, struct slice route,
                     struct slice key)
{
    const struct open_slot torn = open_slot_torn(o);
    const uint32_t flags = o.now | o.before;
    const unsigned slot = slot_in(keyspace, key);

    if (torn.now == slot + 1 || torn.before == slot + 1 || flags & OPEN_FLUSH)
        return true;
    /* A coordinator needs its decisions to release locks. */
    return keyspace != EVAL_STORE_KEYSPACE &&
           (flags & OPEN_HELD ||
            (flags & OPEN_EASED && slot != slot_in(keyspace, route)));
}
