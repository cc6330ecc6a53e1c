/* history.c - see history.h. */
#include "node/machine/history/history.h"

#include "node/machine/history/image_row.h"

void history_clear(struct machine *m)
{
    m->images = (struct images){0};
}

enum status history_load(struct machine *m, struct slice key,
                         struct slice value)
{
    if (key.size < 3)
        return STATUS_CORRUPT;
    switch (key.data[2]) {
    case HISTORY_IMAGE:
        return image_state_decode(value, &m->images);
    default:
        return STATUS_WRONG_VERSION;
    }
}
