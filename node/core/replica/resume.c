/* resume.c - see resume.h. */
#include "node/core/replica/resume.h"

#include <string.h>

const char *resume_gap(const struct wal_recovered_group *log, uint64_t applied)
{
    return log->first > applied + 1 || log->last < applied
               ? "there is a gap between its store and its log"
               : NULL;
}

static struct resume_verdict compare(const struct group_record *record,
                                     const uint8_t *install_id,
                                     const struct wal_recovered *log,
                                     const struct wal_recovered_group *g)
{
    uint64_t applied = record->applied_index;
    struct resume_verdict v = {.broken = resume_gap(g, applied)};

    if (g->quarantined) {
        v.broken = g->reason;
    } else if (memcmp(install_id, g->install_id, WAL_INSTALL_ID_BYTES)) {
        /* Switched, and not RESET yet; anything else is a restored file. */
        v.finish_install = applied > g->reset_index;
        v.broken = v.finish_install ? NULL : "its store is older than its log";
    } else if (!v.broken && g->first <= applied &&
               wal_recovered_entry(log, g->group, applied).term !=
                   record->applied_term) {
        v.broken = "log and store contradict each other";
    }
    return v;
}

struct resume_verdict resume_check(enum placement what,
                                   const struct placed *have,
                                   const struct group_record *record,
                                   const uint8_t *install_id,
                                   const struct wal_recovered *log)
{
    const struct wal_recovered_group *g = NULL;
    struct resume_verdict v = {0};

    for (unsigned i = 0; i < log->n_groups; i++)
        if (log->groups[i].group == have->group)
            g = &log->groups[i];
    if (g && have->store)
        v = compare(record, install_id, log, g);
    if (v.broken)
        return v;
    if (have->differs) {
        v.broken = "its data differs from the other replicas'";
    } else if (what == PLACEMENT_LOST) {
        v.broken = have->store ? "its store cannot be matched to a replica"
                               : "its store is missing";
        v.lost = !have->store;
    } else if (what == PLACEMENT_READY && !g) {
        v.broken = "its log is missing";
        v.lost = true;
    }
    return v;
}

void resume_raft(struct replica_restore *r, bool empty,
                 const struct wal_recovered_group *log)
{
    bool refused = r->refused, doubtful = r->raft.doubtful;

    if (r->broken)
        return;
    if (empty) {
        placement_restore(r, r->group, r->replica, log->term, log->vote);
        r->refused = refused;
        r->raft.doubtful = doubtful;
        return;
    }
    if (members_decode(r->record.members, &r->raft.snapshot.members))
        r->broken = "its member list is damaged";
    r->raft.term = log->term;
    r->raft.vote = log->vote;
    r->raft.snapshot.index = r->record.applied_index;
    r->raft.snapshot.term = r->record.applied_term;
    r->raft.snapshot.members_index = r->record.change_index;
    r->raft.first_index = r->raft.n ? log->first : r->record.applied_index + 1;
}
