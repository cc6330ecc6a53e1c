/* overdue.h - reads that find a key just after its deadline.
 *
 * Only the log may expire a key: a later leader with a slower clock would bring
 * it back otherwise. A key is OVERDUE for a read if its deadline lies after the
 * applied clock, but not after `due_ms`, the time that the leader would have
 * stamped when the read's round began. Such a read drops its result, waits
 * until an entry of that time is applied, and reads again. Its `due_ms` does
 * not advance, so it waits once, however many keys expire meanwhile. If the log
 * is too full for that entry, the read fails with DISK_FULL.
 *
 * A connection's reads of a key must not go backwards. So its later reads that
 * may share a key are read again too, in order. If one of them was answered
 * while a worker had the overdue read, that read is refused with BUSY.
 *
 * See SAFETY, Time, and docs/decisions/0112. */
#ifndef NODE_CORE_REQUEST_READ_OVERDUE_H
#define NODE_CORE_REQUEST_READ_OVERDUE_H

#include "node/core/event.h"

struct read;
struct replica;
struct shard;

/* Sets `due_ms`, the time by which keys count as expired, in the reads of the
 * next ReadIndex round, whose read index is `index`. Returns false if too few
 * of the voters' clocks are known yet. */
bool overdue_note_time(struct shard *s, struct replica *r, uint64_t index);

/* Call before reading the store. Clears `due_ms` if no key can have expired
 * since the last applied entry. Returns true, and takes `x`, if it must wait
 * for an earlier read. */
bool overdue_before_read(struct shard *s, struct replica *r, struct read *x);

/* Call if a GET finds an expired record. Its later removal would count as a
 * change (proto/op/absence.h), so a read with OPERATION_ABSENCE proposes the
 * removal now, once. Returns true if the read must wait for it as overdue. */
bool overdue_sweep(struct shard *s, struct replica *r, struct read *x,
                   uint64_t deadline, struct effects *fx);

/* Call after reading the store. `found` means that the read met a key that has
 * expired since the last applied entry. Returns true, and takes ownership of
 * `x`, if the result must be dropped. */
bool overdue_after_read(struct shard *s, struct read *x, bool found,
                        struct effects *fx);

/* Repeats the reads that waited for the log to pass a key's deadline. If some
 * must still wait, proposes an entry to advance the group clock. */
void overdue_run(struct shard *s, struct replica *r, struct effects *fx);

#endif
