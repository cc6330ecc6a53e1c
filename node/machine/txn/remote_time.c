/* remote_time.c - checks whether the records that a cross-group transaction has
 * read may have expired since an earlier time. See remote.h. */
#include "node/machine/txn/remote_private.h"

static bool is_locked_key(const struct remote *t, const struct remote_row *row)
{
    return row->state == PRESENT && row->name.data[0] == LAYOUT_DATA &&
           !is_lost(t, row);
}

/* Returns true if the key or a field may expire in (from, to]. A record has
 * only its earliest field deadline, which may hide later ones. */
static bool expires_in(const struct remote_row *row, uint64_t from, uint64_t to)
{
    struct layout_value v;
    uint64_t due;

    if (to <= from ||
        layout_value_parse(slice_of(row->data, row->have), &v) != STATUS_OK ||
        layout_value_expired(&v, from))
        return false;
    due = layout_fields_due(v.flags, v.bytes);
    return layout_value_expired(&v, to) || (due && due <= to);
}

bool remote_may_revive(const struct remote *t, uint64_t time_ms)
{
    for (size_t at = 0; at < t->all.size; at += sizeof(struct remote_row *)) {
        const struct remote_row *row = row_at(&t->all, at);
        if (is_locked_key(t, row) && expires_in(row, time_ms, row->locked_ms))
            return true;
    }
    return false;
}

bool remote_is_same_at(const struct remote *t, uint64_t time_ms)
{
    uint64_t last = 0;

    for (unsigned i = 0; i < t->n_groups; i++)
        if (!t->groups[i].lost)
            last = MAX_OF(last, t->groups[i].grant.clock_ms);
    for (size_t at = 0; at < t->all.size; at += sizeof(struct remote_row *)) {
        const struct remote_row *row = row_at(&t->all, at);
        if (is_locked_key(t, row) &&
            (row->locked_ms > time_ms || expires_in(row, time_ms, last)))
            return false;
    }
    return true;
}

bool remote_has_later_time(const struct remote *t, uint64_t time_us)
{
    for (size_t at = 0; at < t->all.size; at += sizeof(struct remote_row *)) {
        const struct remote_row *row = row_at(&t->all, at);
        if (is_locked_key(t, row) && row->locked_us > time_us)
            return true;
    }
    return false;
}
