/* due_filter.c - see due_filter.h. */
#include "node/machine/state/due_filter.h"

#include <assert.h>

void due_filter_release(struct due_filter *f)
{
    written_release(&f->keys);
    *f = (struct due_filter){0};
}

void due_filter_add(struct due_filter *f, const struct layout_deadline *line)
{
    if (line->deadline >= f->horizon || line->kind == LAYOUT_FENCE)
        return;
    written_note(&f->keys, line->user_key, line->deadline);
    if (line->kind == LAYOUT_FIELDS)
        f->last_field = MAX_OF(f->last_field, line->deadline);
}

void due_filter_begin_scan(struct due_filter *f, uint64_t from,
                           uint64_t horizon, uint64_t seed)
{
    assert(from && from >= f->covered);
    assert(from < horizon);
    written_begin(&f->keys, from - 1, seed);
    if (from > f->covered)
        written_note_all(&f->keys, from - 1);
    f->covered = from;
    f->horizon = horizon;
}

void due_filter_end_scan(struct due_filter *f, uint64_t reached)
{
    f->covered = f->horizon = MIN_OF(f->horizon, reached);
}

static bool covers(const struct due_filter *f, uint64_t first, uint64_t last)
{
    return f->keys.slots && first > f->keys.from && last < f->covered;
}

bool due_filter_matches(const struct due_filter *f, struct slice key,
                        uint64_t next_due, uint64_t clock_ms)
{
    return next_due <= clock_ms &&
           (!covers(f, next_due, clock_ms) ||
            written_behind(&f->keys, key, next_due - 1));
}

bool due_filter_has_fields(const struct due_filter *f, uint64_t next_due,
                           uint64_t clock_ms)
{
    return !covers(f, next_due, clock_ms) || f->last_field >= next_due;
}
