/* standby_refusal.c - the preconditions of the requests in standby.h.
 *
 * The meta group checks them when it applies a request, so changing one needs a
 * feature level. */
#include "proto/archive/lineage.h"
#include "proto/base/planted.h"
#include "proto/old_levels.h"
#include "proto/standby/standby.h"

static const uint8_t no_id[ID_BYTES];

static bool same_id(const uint8_t *a, const uint8_t *b)
{
    return !memcmp(a, b, ID_BYTES);
}

static const char *check_agent(const struct standby_status *s,
                               const struct standby_request *r)
{
    bool given = !same_id(r->cluster, no_id);
    bool known = !same_id(s->role.lineage, no_id);

    if (s->archive.agent && s->archive.agent != r->agent)
        return "another agent has the lease";
    if (given && known && !same_id(r->cluster, s->role.lineage))
        return "the cluster follows another archive";
    if (r->kind == STANDBY_OPEN && !given && !known)
        return "the agent has not named its archive";
    return NULL;
}

/* Also accepts a repetition of the last request. */
static bool continues(const struct standby_state *s,
                      const struct standby_request *r)
{
    const struct standby_position *last =
        s->file.cut.id ? &s->file : &s->position;
    bool follows = standby_same_cut(r->previous, last->cut);
    bool is_last = standby_same_cut(r->position.cut, last->cut);

    if (r->kind == STANDBY_END)
        return is_last;
    if (r->kind == STANDBY_JUMP)
        return !s->file.cut.id && (follows || is_last);
    return !strcmp(r->position.timeline, last->timeline) &&
           (follows ||
            (is_last && standby_same_cut(r->previous, s->position.cut)));
}

static const char *check_promotion(const struct standby_status *s,
                                   const struct standby_request *r)
{
    if (s->state.file.cut.id && !PLANTED(PROMOTION_WITHIN_FILE))
        return "a log file is only partly applied";
    if (r->kind == STANDBY_FORCE_NOW)
        return NULL;
    if (s->state.draining != (r->kind == STANDBY_DRAINED))
        return s->state.draining ? "a forced promotion is under way"
                                 : "no promotion was requested";
    if (!standby_same_cut(r->position.cut, s->state.position.cut))
        return "the standby is at another position";
    if (r->generation < s->state.known_generation ||
        r->generation <= s->role.generation ||
        r->generation <= s->state.successor.generation)
        return "another cluster was promoted in the meantime";
    return NULL;
}

static const char *check_standby(const struct standby_status *s,
                                 const struct standby_request *r)
{
    const char *why =
        standby_kind_takes_lease(r->kind) ? check_agent(s, r) : NULL;

    if (s->role.kind != CLUSTER_STANDBY)
        return "the cluster is not a standby";
    if (why || r->kind == STANDBY_REPORT)
        return why;
    if (s->state.abandoned)
        return "a log file was abandoned";
    if (s->loading != (r->kind == STANDBY_OPEN))
        return s->loading ? "the standby is still loading"
                          : "the standby is already loaded";
    if (r->kind == STANDBY_OPEN || r->kind == STANDBY_FORCE)
        return NULL;
    if (r->kind >= STANDBY_DRAINED)
        return check_promotion(s, r);
    if (s->state.catalog_pending &&
        (r->kind != STANDBY_BEGIN || !r->catalog.size ||
         !standby_same_cut(r->position.cut, s->state.file.cut)))
        return "a catalog is only partly applied";
    return continues(&s->state, r) ? NULL
                                   : "the standby is at another position";
}

static const char *check_depose(const struct standby_status *s,
                                const struct standby_request *r)
{
    struct archive_marker own = {.generation = s->role.generation};
    struct archive_marker other = {.generation = r->generation};

    memcpy(own.cluster, s->cluster, ID_BYTES);
    memcpy(other.cluster, r->cluster, ID_BYTES);
    if (s->role.kind == CLUSTER_STANDBY || s->role.kind == CLUSTER_DEPOSED ||
        s->loading)
        return "the cluster is not a primary";
    if (same_id(r->cluster, s->cluster) || !r->generation ||
        archive_marker_compare(&other, &own) <= 0)
        return "no other cluster was promoted later";
    return NULL;
}

static const char *check_demote(const struct standby_status *s,
                                const struct standby_request *r)
{
    if (s->role.kind == CLUSTER_DEMOTING)
        return same_id(r->cluster, s->state.successor.cluster)
                   ? NULL
                   : "a switch to another cluster is under way";
    if (s->role.kind != CLUSTER_PRIMARY || s->loading)
        return "the cluster is not a primary";
    if (same_id(r->cluster, s->cluster) || same_id(r->cluster, no_id))
        return "the successor must be another cluster";
    if (!s->archive.interval_ms)
        return "archiving is off";
    return s->moving ? "slots are moving" : NULL;
}

static const char *check_demoting(const struct standby_status *s,
                                  const struct standby_request *r)
{
    if (s->role.kind != CLUSTER_DEMOTING)
        return "no switch is under way";
    if (r->kind == STANDBY_RESUME)
        return NULL;
    if (!same_id(r->cluster, s->state.successor.cluster))
        return "a switch to another cluster is under way";
    if (!standby_same_cut(r->position.cut, s->state.final_cut))
        return "the successor does not have all writes yet";
    return r->generation > s->role.generation
               ? NULL
               : "the successor's generation is too low";
}

static const char *check_return(const struct standby_status *s,
                                const struct standby_request *r)
{
    if (s->role.kind != CLUSTER_DEPOSED)
        return "the cluster is not deposed";
    if (!r->generation)
        return NULL;
    if (!s->state.draining)
        return "no promotion was requested";
    return r->generation > s->state.known_generation
               ? NULL
               : "another cluster was promoted in the meantime";
}

/* For the steps towards a forced promotion. */
static const char *check_candidate(const struct standby_status *s,
                                   const struct standby_request *r)
{
    const struct standby_state *state = &s->state;

    if (s->role.kind != CLUSTER_STANDBY && s->role.kind != CLUSTER_DEPOSED)
        return "the cluster is neither a standby nor deposed";
    if (s->loading)
        return "the standby is still loading";
    if (r->kind == STANDBY_OBSERVE)
        return NULL;
    if (r->kind == STANDBY_ABANDON)
        return state->file.cut.id ? NULL : "no log file is in progress";
    if (r->kind == STANDBY_FORCE_TORN)
        return state->abandoned ? NULL : "no log file was abandoned";
    if (state->draining || state->abandoned)
        return "a forced promotion is under way";
    if (r->cancels != state->cancels)
        return "the promotion was cancelled";
    return r->kind != STANDBY_CONFIRM || standby_is_prepared(s)
               ? NULL
               : "no promotion was requested";
}

static const char *check_recovery(const struct standby_status *s,
                                  const struct standby_request *r)
{
    if (s->level < LEVEL_OF_ROLE_RECOVERY)
        return "this needs feature level 8: run `coatcheck upgrade`";
    switch (r->kind) {
    case STANDBY_RETURN:
        return check_return(s, r);
    case STANDBY_CLAIM:
        return s->state.unmarked && r->generation >= s->role.generation
                   ? NULL
                   : "the cluster has no claim to make";
    case STANDBY_SET_PRESENCE:
    case STANDBY_SET_WAIT:
    case STANDBY_HOLD_MOVES:
        return s->role.kind == CLUSTER_PRIMARY ? NULL
                                               : "the cluster is not a primary";
    default:
        return check_candidate(s, r);
    }
}

const char *standby_refusal(const struct standby_status *s,
                            const struct standby_request *r)
{
    if (r->kind == STANDBY_STATUS)
        return NULL;
    if (r->epoch != s->role.epoch && !PLANTED(ROLE_EPOCH_IGNORED))
        return "the cluster's role has changed in the meantime";
    switch (r->kind) {
    case STANDBY_DEPOSE:
        return check_depose(s, r);
    case STANDBY_DEMOTE:
        return check_demote(s, r);
    case STANDBY_RESUME:
        return s->state.draining ? NULL : check_demoting(s, r);
    case STANDBY_YIELD:
        return check_demoting(s, r);
    default:
        return r->kind >= STANDBY_OBSERVE ? check_recovery(s, r)
                                          : check_standby(s, r);
    }
}
