/* salvage.h - the entries of a damaged log that continue a group's store.
 *
 * Recovery (recovery.h) discards a group's whole log unless it is provably
 * complete. Salvaging asks for less: it uses every record whose own checksum is
 * good, even in a damaged batch. Each entry names the term of the one before,
 * so the entries that chain onto the store's last one are a prefix of some
 * leader's log (Ongaro's thesis, section 3.5). Later entries and votes may be
 * missing, so only a replica with a new ID may run on the result. Pure. */
#ifndef RAFT_WAL_SALVAGE_H
#define RAFT_WAL_SALVAGE_H

#include "raft/wal/wal.h"

struct wal_salvage {
    uint32_t group;
    uint64_t base_index, base_term; /* the store's last entry */
    uint8_t install_id[WAL_INSTALL_ID_BYTES];
    uint64_t last_index, last_term; /* the base, if there is no entry */
    uint64_t lost;      /* at least this many later entries existed */
    uint64_t term;      /* the highest term seen */
    struct buf entries; /* for wal_salvage_next() */
};

/* Returns a salvage without entries, for the store with this last entry and
 * install ID. wal_salvage_free() accepts NULL. */
struct wal_salvage *wal_salvage_new(uint32_t group, uint64_t index,
                                    uint64_t term, const uint8_t *install_id);
void wal_salvage_free(struct wal_salvage *s);

/* Fills in the salvage of `n` distinct groups, in one pass over the segments.
 * Copies the entries. Call before wal_new(). */
void wal_salvage_collect(const struct wal_recovered *found,
                         struct wal_salvage *const *v, unsigned n);

/* Reads the next entry from a reader of `entries`, borrowing its data. Returns
 * false at the end. */
bool wal_salvage_next(struct reader *r, struct wal_entry *out);

void wal_salvage_encode(const struct wal_salvage *s, struct buf *out);
/* Replaces the findings in `s` by encoded ones from an earlier start, if those
 * have the same base and reach at least as far. Ignores any other bytes. */
void wal_salvage_merge(struct wal_salvage *s, struct slice encoded);

/* Replaces the group's log, quarantined or not, by the salvage. Returns the
 * ticket. Not atomic: repeat it after a crash. */
uint64_t wal_salvage_restore(struct wal *w, const struct wal_salvage *s,
                             wal_instant now);

#endif
