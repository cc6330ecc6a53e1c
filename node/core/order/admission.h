/* admission.h - limits the work that a leader has logged but not yet applied.
 *
 * A write's cost is known only when it is applied, so this uses feedback. A
 * write is METERED if its size does not bound its work, as for ZUNIONSTORE.
 * Metered writes with the same such commands are of one KIND. Each pause of an
 * entry (node/machine/pause.h) is a sample, whose time is charged to the write
 * that is running, and to its kind. A metered write is admitted to the log if:
 *
 * - The estimated time of the admitted ones is below ADMISSION_MS, or its kind
 *   has used only a small part of that.
 * - Its kind's window is open. The window starts small, and grows with the
 *   writes that have been applied together, as in TCP's slow start. A burst of
 *   unknown cost therefore cannot fill the log.
 *
 * The others wait in wait_slot.h. Cheap writes, parts of large writes, scripts
 * and a coordinator's requests are not metered. They wait only for the log. */
#ifndef NODE_CORE_ORDER_ADMISSION_H
#define NODE_CORE_ORDER_ADMISSION_H

#include <stdint.h>

enum { ADMISSION_MS = 500 };

struct admission;
struct operation;
struct origin;
struct replica;
struct routed;
struct shard;

void admission_free(struct admission *a);

bool admission_meters(const struct operation *o);
/* Returns true if `q` must wait before the log of a group that is led here.
 * `behind` means that other writes are waiting for that log. */
bool admission_blocks(struct shard *s, const struct routed *q, bool behind);
/* Returns the expected cost of a write that must wait, in microseconds. */
uint64_t admission_estimate(const struct shard *s, const struct routed *q);

/* Call when `q` has joined the open batch of `r`. */
void admission_logged(struct replica *r, const struct routed *q);
/* Call when a batched or logged write has ended without being executed. */
void admission_refused(struct replica *r, const struct origin *from);
/* Call once for each pause of a leader's entry, before it resumes. */
void admission_sample(const struct shard *s, struct replica *r);
/* Call after `r` has applied entries. */
void admission_applied(struct shard *s, struct replica *r);

#endif
