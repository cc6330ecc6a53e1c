/* deposed.c - see deposed.h. */
#include "client/agent/deposed.h"

#include "proto/backup/restore.h"

/* A forced promotion derives its versions from its clock, which may be ahead of
 * ours. */
uint64_t deposed_rival_version(uint64_t logged, uint64_t alive_ms)
{
    return logged || !alive_ms ? logged
                               : restore_version(0, alive_ms, alive_ms);
}

struct deposed_step deposed_next(const struct standby_status *s,
                                 const struct archive_lineage *l, bool stalled)
{
    const struct standby_state *state = &s->state;
    const struct archive_marker own =
        lineage_next_marker(&(struct archive_lineage){0}, s->cluster,
                            state->known_generation);
    /* Its next timeline then continues the last one, and needs no base. */
    const bool archived = state->final_cut.id &&
                          s->archive.archived >= state->final_cut.sequence;
    struct deposed_step step = {
        .request = {.epoch = s->role.epoch, .cancels = state->cancels}};

    if (state->draining && lineage_deposes(l, &own)) {
        step.request.kind = STANDBY_RESUME;
    } else if (state->draining && archive_marker_compare(&own, &l->last) > 0) {
        step.marker = own;
    } else if (state->draining) {
        step.request.kind = STANDBY_RETURN;
        step.request.generation = l->last.generation;
        if (archived)
            step.request.position.cut = state->final_cut;
    } else if (standby_id_is_known(state->successor.cluster) &&
               archive_marker_compare(&state->successor, &l->last) > 0) {
        step.marker = state->successor;
    } else if (standby_is_prepared(s) && (archived || stalled)) {
        step.request.kind = STANDBY_CONFIRM;
    }
    return step;
}
