/* leader_ids.c - see leader_ids.h. */
#include "node/machine/history/leader_ids.h"

#include <stdlib.h>

#include "node/machine/command.h"
#include "node/store/layout.h"
#include "proto/base/planted.h"
#include "proto/base/rng.h"

enum { KEY_BYTES = 11, VALUE_BYTES = 5 };

struct span {
    uint64_t first;
    uint32_t id;
    bool computed;
};

struct leader_ids {
    uint32_t latest;
    unsigned count; /* at least 1 */
    struct span spans[];
};

void leader_ids_free(struct leader_ids *ids)
{
    free(ids);
}

uint32_t leader_ids_mix(uint64_t a, uint64_t b)
{
    struct rng r = {a};

    rng_init(&r, rng_next(&r) ^ b);
    return 1 + (uint32_t)rng_below(&r, UINT32_MAX);
}

static void append(struct leader_ids **list, struct span span)
{
    const uint32_t latest = span.computed ? leader_ids_latest(*list) : span.id;
    const unsigned count = *list ? (*list)->count + 1 : 1;
    struct leader_ids *ids = xrealloc(*list, sizeof *ids + count * sizeof span);

    ids->latest = latest;
    ids->count = count;
    ids->spans[count - 1] = span;
    *list = ids;
}

enum status leader_ids_load(struct leader_ids **ids, struct slice key,
                            struct slice value)
{
    if (key.size != KEY_BYTES || value.size != VALUE_BYTES ||
        value.data[0] > 1 || !get_u32(value.data + 1) ||
        (*ids && (*ids)->count == LEADER_SPANS_MAX))
        return STATUS_CORRUPT;
    append(ids, (struct span){get_be64(key.data + 3), get_u32(value.data + 1),
                              value.data[0]});
    return STATUS_OK;
}

static struct slice key_of(uint8_t key[KEY_BYTES], uint64_t first)
{
    key[0] = LAYOUT_HISTORY;
    key[1] = HISTORY_KEPT;
    key[2] = HISTORY_LEADER;
    put_be64(key + 3, first);
    return slice_of(key, KEY_BYTES);
}

static void begin_span(struct leader_ids **list, struct span span,
                       struct write_set *set)
{
    struct leader_ids *ids = *list;
    uint8_t key[KEY_BYTES], value[VALUE_BYTES] = {span.computed};

    if (ids && ids->count == LEADER_SPANS_MAX) {
        write_set_delete(set, key_of(key, ids->spans[0].first));
        ids->count--;
        memmove(ids->spans, ids->spans + 1, ids->count * sizeof span);
    }
    append(list, span);
    put_u32(value + 1, span.id);
    write_set_put(set, key_of(key, span.first), slice_of(value, sizeof value));
}

void leader_ids_apply(struct leader_ids **ids, uint64_t first,
                      struct slice commands, struct write_set *set)
{
    const uint32_t latest = leader_ids_latest(*ids);
    const uint32_t logged = entry_leader(commands);
    const bool was_computed = *ids && (*ids)->spans[(*ids)->count - 1].computed;
    struct span span = {first, logged ? logged : latest, !commands.size};

    if (!span.id || (span.id == latest && span.computed == was_computed) ||
        (span.computed && PLANTED(BARRIER_EXTENDS_SPAN)))
        return;
    if (span.computed)
        span.id = leader_ids_mix(latest, first);
    begin_span(ids, span, set);
}

uint32_t leader_ids_latest(const struct leader_ids *ids)
{
    return ids ? ids->latest : 0;
}

uint32_t leader_ids_at(const struct leader_ids *ids, uint64_t version,
                       uint32_t initial)
{
    if (!ids)
        return initial;
    for (unsigned i = ids->count; i > 0; i--)
        if (ids->spans[i - 1].first <= version)
            return ids->spans[i - 1].id;
    return ids->count < LEADER_SPANS_MAX ? initial : 0;
}
