/* page_size.h - keeps a slowed backup's pages small, so that frequent requests
 * keep its read views alive. Pure. */
#ifndef CLIENT_CLI_BACKUP_PAGE_SIZE_H
#define CLIENT_CLI_BACKUP_PAGE_SIZE_H

#include "proto/backup/backup.h"
#include "proto/base/time.h"

struct page_size {
    unsigned halvings;
};

/* Notes how long a page took under the user's limits. */
static inline void page_size_adapt(struct page_size *p, duration took)
{
    enum { HALVINGS_MAX = 8 };

    if (took.ms > BACKUP_IDLE_MS / 4)
        p->halvings = HALVINGS_MAX;
    else if (took.ms < BACKUP_IDLE_MS / 60 && p->halvings)
        p->halvings--;
}

/* Returns the bytes to request: at most a second of `rate`, unless it is 0. */
static inline uint32_t page_size_of(const struct page_size *p, uint64_t rate)
{
    const uint64_t min = 4096, max = (uint64_t)BACKUP_PAGE_BYTES >> p->halvings;

    return (uint32_t)(!rate || rate > max ? max : MAX_OF(rate, min));
}

#endif
