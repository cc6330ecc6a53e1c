/* remote_peek.c - rows that a transaction round reads before it locks them. See
 * remote.h. */
#include "node/machine/txn/remote_private.h"

#include "proto/base/planted.h"
#include "proto/slot.h"

enum { ROW = sizeof(struct remote_row *) };

bool remote_wants_other_slots(const struct remote *t, struct slot_set *slots)
{
    bool other = false;
    struct slice key;

    for (size_t at = t->taken; at < t->wanted.size; at += ROW) {
        const struct lock_item item = {0, row_at(&t->wanted, at)->name};
        uint16_t slot;
        if (!lock_item_key(&item, &key))
            continue;
        slot = slot_in(t->keyspace, key);
        other |= !slot_set_has(slots, slot);
        slot_set_add(slots, slot);
    }
    return other;
}

bool remote_peek(struct remote *t)
{
    for (size_t at = t->taken; at < t->wanted.size; at += ROW)
        if (lock_name_is_list(row_at(&t->wanted, at)->name))
            return false;
    for (size_t at = t->taken; at < t->wanted.size; at += ROW) {
        struct remote_row *row = row_at(&t->wanted, at);
        row->peeked = true;
        if (layout_is_page_key(row->name) && !PLANTED(PEEK_TORN))
            remote_want_row(t, remote_tree_of(t, row->name)->tree.key, 0);
    }
    return true;
}

bool remote_is_torn(const struct remote *t)
{
    return t->torn;
}

/* Rows are queued again in the order in which they were added, so a key is
 * requested, and locked, before the pages of its tree. */
void remote_drop_peeked(struct remote *t)
{
    struct buf others = t->wanted;

    t->wanted = (struct buf){0};
    for (size_t at = 0; at < t->all.size; at += ROW) {
        struct remote_row *row = row_at(&t->all, at);
        if (row->is_tree && row->tree.key && row->tree.key->peeked)
            row->tree.key = NULL;
        if (!row->peeked)
            continue;
        if (!PLANTED(PEEK_KEPT)) {
            row->state = UNKNOWN;
            row->have = row->size = 0;
        }
        row->wanted = false;
        remote_want_row(t, row, 0);
    }
    for (size_t at = t->taken; at < others.size; at += ROW)
        if (!row_at(&others, at)->peeked)
            buf_append(&t->wanted, others.data + at, ROW);
    for (size_t at = 0; at < t->wanted.size; at += ROW)
        row_at(&t->wanted, at)->peeked = false;
    t->taken = 0;
    t->torn = false;
    buf_release(&others);
}

uint64_t remote_peeked_keys(const struct remote *t, struct buf *out)
{
    uint64_t due = UINT64_MAX;

    for (size_t at = 0; at < t->all.size; at += ROW) {
        const struct remote_row *row = row_at(&t->all, at);
        struct layout_value v = {0};
        struct remote_key k;
        if (row->name.data[0] != LAYOUT_DATA)
            continue;
        if (!lock_item_key(&(struct lock_item){0, row->name}, &k.key) ||
            (row->state != ABSENT &&
             layout_value_parse(slice_of(row->data, row->have), &v)) ||
            v.flags & LAYOUT_FIELD_DEADLINES)
            return 0;
        k.version = v.version;
        k.deadline = v.expire_at_ms;
        due = k.deadline ? MIN_OF(due, k.deadline) : due;
        buf_append(out, &k, sizeof k);
    }
    return due;
}
