/* history.c - see history.h. */
#include "node/machine/history/history.h"

#include <stdlib.h>

#include "node/machine/history/image_row.h"
#include "node/machine/history/leader_ids.h"
#include "node/machine/standby/role_log.h"
#include "proto/base/planted.h"

void history_clear(struct machine *m)
{
    m->images = (struct images){0};
    m->gate = (struct gate){0};
    m->replay = (struct replay_state){0};
    cut_log_release(&m->cuts);
    free(m->standby);
    m->standby = NULL;
    event_logs_release(&m->events);
    leader_ids_free(m->leader_ids);
    m->leader_ids = NULL;
}

enum status history_load(struct machine *m, struct slice key,
                         struct slice value)
{
    if (key.size < 3)
        return STATUS_CORRUPT;
    switch (key.data[2]) {
    case HISTORY_EVENT:
        return event_logs_load(&m->events, key, value);
    case HISTORY_CUT:
        return cut_log_load(&m->cuts, key, value);
    case HISTORY_GATE:
        return PLANTED(GATE_FORGOTTEN) ? STATUS_OK : gate_load(&m->gate, value);
    case HISTORY_IMAGE:
        return image_state_decode(value, &m->images);
    case HISTORY_REPLAY:
        return replay_state_load(&m->replay, value);
    case HISTORY_LEADER:
        return leader_ids_load(&m->leader_ids, key, value);
    case HISTORY_ROLE:
        return role_log_load(m, value);
    default:
        return STATUS_WRONG_VERSION;
    }
}
