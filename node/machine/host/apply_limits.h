/* apply_limits.h - counts what a command touches against the limits in
 * apply_host.h. Only for apply_host.c. */
#ifndef NODE_MACHINE_HOST_APPLY_LIMITS_H
#define NODE_MACHINE_HOST_APPLY_LIMITS_H

#include "node/machine/host/apply_host.h"
#include "proto/old_levels.h"

enum {
    WORK_BYTES = 4096,
    WORK_LOOKUPS = 256,
    WORK_OF_LCS = 1024,
    ROW_BYTES = 192, /* overhead per key, present or not */
    FREED_PAGE_BYTES = 1024,
    LARGE_COPIES = 3, /* a large value is read, written and reported */
    TRIAL_PAGES = 64,
    TRIAL_BYTES = 256 << 10,
    LOOKUP_STEPS = 12, /* for pause_point(), */
    STEP_COPY_BYTES = 512,
    STEP_SCAN_BYTES = 32,
};

/* Returns the value limit of the current call. A call that has already run must
 * succeed again, although the limit may have been lowered since. A coordinator
 * may also know of a higher limit than this group's leader does. */
static inline struct value_limit limit_of(const struct apply_host *h)
{
    const struct value_limit l = h->doing->s->entry.limit;

    if (h->doing->commit && h->doing->commit->level_9)
        return (struct value_limit){VALUE_LIMIT_STEPS_MAX,
                                    VALUE_LIMIT_STEPS_MAX};
    return h->replays ? (struct value_limit){l.peak_steps, l.peak_steps} : l;
}

static inline bool is_over(const struct apply_host *h)
{
    size_t room;

    if (h->sum.work <= APPLY_HOST_WORK_MAX &&
        h->sum.bytes <= (h->trial ? TRIAL_BYTES : APPLY_HOST_BYTES_MAX))
        return false;
    if (h->trial || h->doing->commit)
        return h->trial;
    room = LARGE_COPIES * value_limit_room(h->doing->s->entry.limit.peak_steps);
    return h->sum.work > APPLY_HOST_WORK_MAX + room / WORK_BYTES ||
           h->sum.bytes > APPLY_HOST_BYTES_MAX + room;
}

/* Returns how many pages one call may touch, besides its command's limits. */
static inline uint32_t pages_max(const struct apply_host *h)
{
    if (h->trial)
        return TRIAL_PAGES;
    return h->doing->commit || h->doing->s->entry.level >= LEVEL_OF_LONG_ENTRIES
               ? UINT32_MAX
               : CALL_PAGES_MAX;
}

/* Counts one access to a key or page. Repeated accesses count too. A cancelled
 * entry stops here, as if it lacked the record. */
static inline enum status count_lookup(struct apply_host *h)
{
    pause_point(LOOKUP_STEPS);
    if (pause_is_cancelled())
        return STATUS_INCOMPLETE;
    h->sum.work += ++h->sum.lookups % WORK_LOOKUPS == 0;
    return is_over(h) ? STATUS_TOO_LARGE : STATUS_OK;
}

/* Accounts for reading or writing `size` bytes of a record. A record's memory
 * counts only once per command. */
static inline enum status charge(struct apply_host *h, struct overlay_row *row,
                                 size_t size)
{
    struct host_charge *was;

    pause_point(size / STEP_COPY_BYTES);
    if (row->note.command != h->command || size > row->note.held) {
        was = (void *)buf_grow(&h->charges, sizeof *was);
        *was = (struct host_charge){row, row->note.command, row->note.held};
        if (row->note.command != h->command)
            row->note.held = 0;
        h->sum.bytes += size - row->note.held;
        row->note.command = h->command;
        row->note.held = (uint32_t)size;
    }
    h->sum.work += size > FETCH_SMALL_BYTES ? size / WORK_BYTES : 0;
    return is_over(h) ? STATUS_TOO_LARGE : STATUS_OK;
}

/* Subtracts a page from the command's byte count, after a large removal has
 * freed it. The page's overlay entry, undo record and tombstone still take
 * about 512 bytes. That is ignored for a command's first APPLY_HOST_WORK_MAX
 * freed pages; each further one counts as FREED_PAGE_BYTES, twice that size. */
static inline void refund(struct apply_host *h, struct overlay_row *row)
{
    const struct host_charge was = {row, row->note.command, row->note.held};

    buf_append(&h->charges, &was, sizeof was);
    h->sum.bytes -= was.command == h->command ? was.held : 0;
    row->note.held = 0;
    if (++h->sum.freed > APPLY_HOST_WORK_MAX)
        h->sum.bytes += FREED_PAGE_BYTES;
}

/* Restores the per-record byte counts that the last Redis command changed, so
 * that a retry counts like a first run. */
static inline void uncharge(struct apply_host *h)
{
    while (h->charges.size) {
        const struct host_charge *was =
            (void *)(h->charges.data + (h->charges.size -= sizeof *was));
        was->row->note.command = was->command;
        was->row->note.held = was->held;
    }
}

/* Returns true if the call has stopped for a reason other than a missing
 * record. It must then read nothing more, or its totals would depend on which
 * records are in memory. */
static inline bool is_refused(const struct call *c)
{
    return c->stop != STATUS_OK && c->stop != STATUS_INCOMPLETE;
}

/* Counts the work of joining a string from its pages, at the rate of an
 * ordinary string of `size` bytes. The pages are not counted again. */
static inline enum status count_assembled(struct call *c, size_t size)
{
    struct apply_host *h = c->on;

    if (is_refused(c))
        return c->stop;
    h->prepaid = (uint32_t)(size / WORK_BYTES);
    h->sum.work += h->prepaid;
    return is_over(h) || (h->trial && size > TRIAL_BYTES) ? STATUS_TOO_LARGE
                                                          : STATUS_OK;
}

static inline size_t count_scanned(struct call *c, size_t size)
{
    struct apply_host *h = c->on;
    size_t most = h->trial ? TRIAL_BYTES : CALL_SCAN_MAX;

    pause_point(size / STEP_SCAN_BYTES);
    h->sum.work += size / CALL_SCAN_PAGE;
    if (h->trial || !h->doing->commit)
        h->sum.scanned += size;
    return is_over(h) ? 0 : most - MIN_OF(h->sum.scanned, most);
}

#endif
