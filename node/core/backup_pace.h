/* backup_pace.h - slows a backup down while its event loop serves clients.
 *
 * At full speed, the workers that read pages and the command that writes them
 * keep several cores busy, and the loop waits for one. So while clients are
 * active, pages are small, and a pause follows each. It grows if the loop is
 * late, but only fourfold, so that a busy machine cannot starve a backup.
 *
 * Pure. */
#ifndef NODE_CORE_BACKUP_PACE_H
#define NODE_CORE_BACKUP_PACE_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/time.h"

struct shard;

enum { BACKUP_PACE_PAGE_BYTES = 256 << 10 };

/* Returns true if clients have used the shard since shortly before `asked_at`,
 * the time of the backup's previous request. */
bool backup_pace_applies(const struct shard *s, instant asked_at);

/* Returns the time to allot to a paced page, including its pause. `late_us` is
 * how long the finished page waited for the loop. */
uint64_t backup_pace_period_us(uint64_t cpu_us, uint64_t late_us, size_t bytes);

#endif
