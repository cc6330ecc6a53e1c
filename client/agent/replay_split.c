/* replay_split.c - see replay_split.h.
 *
 * Items arrive in slot order, so only the current slot can be incomplete. A
 * full page is sent before the next item is added, never after it: only the
 * next item shows whether the slot continues. */
#include "client/agent/replay_split.h"

#include <stdlib.h>

#include "proto/backup/restore_split.h"
#include "proto/base/planted.h"

void replay_split_init(struct replay_split *s, const struct cluster_map *map)
{
    struct restore_split groups;

    restore_split_init(&groups, map);
    s->n_targets = groups.n_targets;
    s->targets = xcalloc(s->n_targets, sizeof *s->targets);
    for (unsigned i = 0; i < s->n_targets; i++) {
        s->targets[i].group = groups.targets[i].group;
        s->targets[i].slot = groups.targets[i].slot;
    }
    memcpy(s->target_of, groups.target_of, sizeof s->target_of);
    s->slot = REPLAY_NO_SLOT;
    restore_split_release(&groups);
}

void replay_split_release(struct replay_split *s)
{
    for (unsigned i = 0; i < s->n_targets; i++)
        buf_release(&s->targets[i].items);
    free(s->targets);
    s->targets = NULL;
    s->n_targets = 0;
}

void replay_split_resume(struct replay_split *s, unsigned target,
                         struct replay_position position)
{
    s->targets[target].from = position;
}

/* ---- pages ---- */

static bool is_before(struct replay_position a, struct replay_position b)
{
    return replay_position_compare(a, b) < 0;
}

/* Sends the first `size` bytes of the target's items, which end at `to`. */
static void emit(struct replay_split *s, unsigned target, size_t size,
                 struct replay_position to, uint16_t open_slot)
{
    struct replay_target *t = &s->targets[target];
    const struct replay_span span = {s->epoch, t->from, to, open_slot,
                                     s->holds ? REPLAY_HOLD : REPLAY_PLAIN};
    struct buf request = {0}, rest = {0};

    replay_request_encode(t->group, s->version, &span,
                          slice_of(t->items.data, size), &request);
    if (size < t->items.size)
        buf_append(&rest, t->items.data + size, t->items.size - size);
    buf_release(&t->items);
    t->items = rest;
    t->from = to;
    s->on_page(s->user, target, request);
}

static bool overflows(const struct replay_split *s, unsigned target,
                      const struct copy_item *i)
{
    const size_t size = s->targets[target].items.size;

    return size &&
           size + COPY_ITEM_BYTES + i->key.size + i->value.size > s->page_bytes;
}

/* Sends the rest of an open slot at once, because its readers are waiting. Also
 * avoids holding a large record. */
static void end_slot(struct replay_split *s)
{
    const struct replay_target *t;
    unsigned target;

    if (s->slot == REPLAY_NO_SLOT)
        return;
    target = s->target_of[s->slot];
    t = &s->targets[target];
    if (t->items.size &&
        (is_before(s->slot_start, t->from) || t->items.size > s->page_bytes))
        emit(s, target, t->items.size, s->next, REPLAY_NO_SLOT);
    s->slot = REPLAY_NO_SLOT;
}

static void add(struct replay_split *s, unsigned target,
                const struct copy_item *i)
{
    struct replay_target *t = &s->targets[target];

    if (is_before(s->next, t->from))
        return;
    if (overflows(s, target, i))
        emit(s, target, t->items.size, s->next,
             PLANTED(OPEN_SLOT_UNMARKED) ? REPLAY_NO_SLOT : s->slot);
    copy_item_append(i, &t->items);
    if (s->slot == REPLAY_NO_SLOT && t->items.size > s->page_bytes) {
        struct replay_position after = s->next;
        after.item++;
        emit(s, target, t->items.size, after, REPLAY_NO_SLOT);
    }
}

static void add_to_slot(struct replay_split *s, const struct copy_item *i)
{
    const unsigned target = s->target_of[i->mark];

    if (s->slot != i->mark) {
        end_slot(s);
        s->slot = (uint16_t)i->mark;
        s->slot_start = s->next;
        s->slot_offset = s->targets[target].items.size;
    }
    if (s->slot_offset && overflows(s, target, i)) {
        emit(s, target, s->slot_offset, s->slot_start, REPLAY_NO_SLOT);
        s->slot_offset = 0;
    }
    add(s, target, i);
}

static void add_to_all(struct replay_split *s, const struct copy_item *i)
{
    end_slot(s);
    if (i->kind != COPY_RECORD && PLANTED(REPLIES_NOT_REPLAYED))
        return;
    for (unsigned target = 0; target < s->n_targets; target++)
        add(s, target, i);
}

/* ---- files ---- */

void replay_split_file(struct replay_split *s, uint32_t generation,
                       const struct archive_log *log)
{
    end_slot(s);
    s->next = (struct replay_position){generation, log->sequence, 0, 0};
    s->version = MAX_OF(s->version, log->version);
}

enum status replay_split_part(struct replay_split *s, struct slice items)
{
    for (struct reader in = reader_of(items); reader_left(&in);
         s->next.item++) {
        struct copy_item i;
        enum status st = copy_item_read(&in, &i);

        if (st != STATUS_OK)
            return st;
        if (i.mark == SLOT_COUNT)
            add_to_all(s, &i);
        else if (i.mark > SLOT_COUNT || i.key.size <= 1 + sizeof(uint32_t))
            return STATUS_CORRUPT;
        else if (!s->catalog ||
                 restore_split_wants(s->catalog, get_be32(i.key.data + 1)))
            add_to_slot(s, &i);
    }
    s->next.part++;
    s->next.item = 0;
    return STATUS_OK;
}

static struct replay_position end_of_file(const struct replay_split *s)
{
    return (struct replay_position){s->next.generation, s->next.sequence + 1};
}

void replay_split_flush(struct replay_split *s)
{
    const struct replay_position end = end_of_file(s);

    s->slot = REPLAY_NO_SLOT;
    for (unsigned i = 0; i < s->n_targets; i++)
        if (is_before(s->targets[i].from, end))
            emit(s, i, s->targets[i].items.size, end, REPLAY_NO_SLOT);
}

void replay_split_show(struct replay_split *s)
{
    const struct replay_span span = {s->epoch, end_of_file(s), end_of_file(s),
                                     REPLAY_NO_SLOT, REPLAY_SHOW};

    for (unsigned i = 0; i < s->n_targets; i++) {
        struct buf request = {0};

        replay_request_encode(s->targets[i].group, s->version, &span,
                              slice_str(""), &request);
        s->on_page(s->user, i, request);
    }
}
