/* role_table.c - see role_table.h. docs/internals/standbys.md names the
 * commands. */
#include "proto/standby/role_table.h"

#include "proto/old_levels.h"

#define TO(state) (1U << ROLE_STATE_##state)

const struct role_row role_table[ROLE_STATES] = {
    {"primary", TO(DEMOTING) | TO(DEPOSED), 0},
    {"demoting", TO(PRIMARY) | TO(FOLLOWING) | TO(DEPOSED), STANDBY_RESUME},
    {"loading", TO(FOLLOWING), 0},
    {"following", TO(APPLYING) | TO(DRAINING) | TO(PROMOTING),
     STANDBY_FORCE_NOW},
    {"applying", TO(FOLLOWING) | TO(DRAINING) | TO(TORN), STANDBY_ABANDON},
    {"draining", TO(FOLLOWING) | TO(APPLYING) | TO(PROMOTING),
     STANDBY_FORCE_NOW},
    {"torn", TO(PROMOTING), STANDBY_FORCE_TORN},
    {"promoting", TO(PRIMARY) | TO(DEPOSED), 0},
    {"deposed", TO(RETURNING) | TO(PROMOTING), STANDBY_RETURN},
    {"returning", TO(DEPOSED) | TO(PROMOTING), STANDBY_RETURN},
};

enum role_state role_state_of(const struct standby_status *s)
{
    switch (s->role.kind) {
    case CLUSTER_PRIMARY:
        return ROLE_STATE_PRIMARY;
    case CLUSTER_DEMOTING:
        return ROLE_STATE_DEMOTING;
    case CLUSTER_PROMOTING:
        return ROLE_STATE_PROMOTING;
    case CLUSTER_DEPOSED:
        return s->state.draining ? ROLE_STATE_RETURNING : ROLE_STATE_DEPOSED;
    case CLUSTER_STANDBY:
        break;
    }
    if (s->loading)
        return ROLE_STATE_LOADING;
    if (s->state.file.cut.id)
        return s->state.abandoned ? ROLE_STATE_TORN : ROLE_STATE_APPLYING;
    return s->state.draining ? ROLE_STATE_DRAINING : ROLE_STATE_FOLLOWING;
}

static const char *check_state(const struct standby_status *s)
{
    const struct standby_state *state = &s->state;
    const struct standby_request way_out = {
        .kind = role_table[role_state_of(s)].way_out, .epoch = s->role.epoch};
    const bool standby = s->role.kind == CLUSTER_STANDBY;

    if (way_out.kind && s->level >= LEVEL_OF_ROLE_RECOVERY &&
        standby_refusal(s, &way_out))
        return "the way out is refused";
    if (s->role.kind == CLUSTER_PROMOTING && !s->archive.interval_ms)
        return "a promotion can take no first cut";
    if ((standby && !s->loading) != (state->position.cut.id != 0))
        return "only a loaded standby has a position";
    if (state->file.cut.id &&
        (!standby || state->file.cut.sequence <= state->position.cut.sequence))
        return "the file in progress does not follow the position";
    if (state->draining && state->prepared_until_ms)
        return "a promotion whose marker may exist can be cancelled";
    return NULL;
}

const char *role_table_check(const struct standby_status *before,
                             const struct standby_status *after)
{
    const enum role_state from = role_state_of(before);
    const enum role_state to = role_state_of(after);

    if (from != to && !(role_table[from].next & 1U << to))
        return "the table lacks this transition";
    if ((before->role.kind != after->role.kind) !=
        (before->role.epoch < after->role.epoch))
        return "the role and its epoch do not change together";
    if (after->role.generation < before->role.generation ||
        after->state.known_generation < before->state.known_generation)
        return "a generation has gone back";
    if (from != to && to == ROLE_STATE_PROMOTING &&
        (after->role.generation <= before->state.successor.generation ||
         after->role.version < before->state.rival_version))
        return "a promotion does not outrank its rival";
    if (after->state.position.cut.id &&
        after->state.position.cut.sequence <
            before->state.position.cut.sequence)
        return "the position has gone back";
    return check_state(after);
}
