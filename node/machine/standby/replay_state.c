/* replay_state.c - see replay_state.h. */
#include "node/machine/standby/replay_state.h"

#include "node/store/layout.h"

enum { RECORD_FORMAT = 1 };

void replay_state_store(const struct replay_state *state, struct write_set *set)
{
    static const uint8_t key[] = {LAYOUT_HISTORY, HISTORY_KEPT, HISTORY_REPLAY};
    struct buf record = {0};

    buf_u8(&record, RECORD_FORMAT);
    buf_u64(&record, state->first_epoch);
    buf_u64(&record, state->stream_version);
    replay_position_encode(state->position, &record);
    write_set_put(set, slice_of(key, sizeof key), buf_slice(&record));
    buf_release(&record);
}

enum status replay_state_load(struct replay_state *state, struct slice record)
{
    struct reader in = reader_of(record);

    if (reader_u8(&in) != RECORD_FORMAT && !in.failed)
        return STATUS_WRONG_VERSION;
    state->first_epoch = reader_u64(&in);
    state->stream_version = reader_u64(&in);
    state->position = replay_position_read(&in);
    return in.failed || reader_left(&in) ? STATUS_CORRUPT : STATUS_OK;
}
