/* pinned_views.c - see pinned_views.h. */
#include "node/core/pinned_views.h"

#include <assert.h>
#include <limits.h>
#include <stdlib.h>

#include "proto/backup/backup.h"
#include "proto/base/macros.h"
#include "proto/base/memory.h"

static const struct pin_rule {
    unsigned max; /* on the loop, or in each of its groups */
    bool per_group, yields;
    uint64_t idle_ms, life_ms; /* the owner alone ends it if these are 0 */
} rules[PIN_KINDS] = {
    [PIN_SHARD] = {.max = UINT_MAX},
    [PIN_REPLY] = {.max = PINNED_REPLIES_MAX, .yields = true,
                   .idle_ms = PINNED_REPLY_IDLE_MS,
                   .life_ms = PINNED_REPLY_LIFE_MS},
    [PIN_BACKUP] = {.max = PINNED_BACKUPS_MAX, .per_group = true,
                    .idle_ms = BACKUP_IDLE_MS, .life_ms = UINT64_MAX},
};

struct pinned_view *pinned_views_find(const struct pinned_views *b,
                                      struct pin_key key)
{
    struct pinned_view *m = b->first[key.kind];

    while (m && (m->key.id != key.id || m->key.number != key.number))
        m = m->next;
    return m;
}

static void unpin(const struct pinned_views *b, struct pinned_view **at)
{
    struct pinned_view *m = *at;

    *at = m->next;
    b->release(m);
    free(m);
}

void pinned_views_remove(struct pinned_views *b, enum pin_kind kind,
                         uint64_t id)
{
    for (struct pinned_view **at = &b->first[kind]; *at;)
        if ((*at)->key.id == id)
            unpin(b, at);
        else
            at = &(*at)->next;
}

void pinned_views_clear(struct pinned_views *b)
{
    for (unsigned kind = 0; kind < PIN_KINDS; kind++)
        while (b->first[kind])
            unpin(b, &b->first[kind]);
}

static instant slow_at(const struct pinned_view *m)
{
    return m->making ? INSTANT_NEVER : instant_add(m->since, m->credit);
}

/* If the share is full, evicts the view whose reader is most overdue. */
static bool make_room(struct pinned_views *b, enum pin_kind kind,
                      uint32_t group, instant now)
{
    const struct pin_rule *rule = &rules[kind];
    struct pinned_view **slowest = NULL;
    unsigned n = 0;

    for (struct pinned_view **at = &b->first[kind]; *at; at = &(*at)->next) {
        if (rule->per_group && (*at)->group != group)
            continue;
        n++;
        if (!slowest || slow_at(*at).ms <= slow_at(*slowest).ms)
            slowest = at;
    }
    if (n < rule->max)
        return true;
    if (!rule->yields || !slowest || !instant_reached(now, slow_at(*slowest)))
        return false;
    unpin(b, slowest);
    return true;
}

struct pinned_view *pinned_views_add(struct pinned_views *b, struct pin_key key,
                                     uint32_t group, instant now)
{
    struct pinned_view *m;

    assert(!pinned_views_find(b, key));
    if (!make_room(b, key.kind, group, now))
        return NULL;
    m = xmalloc(sizeof *m);
    *m = (struct pinned_view){.next = b->first[key.kind], .key = key,
                              .group = group, .born = now, .since = now,
                              .credit = MS(PINNED_VIEW_CREDIT_MS)};
    b->first[key.kind] = m;
    return m;
}

static bool is_expired(const struct pinned_view *m, instant now)
{
    const struct pin_rule *rule = &rules[m->key.kind];
    uint64_t idle_ms = m->making ? 0 : instant_since(now, m->since).ms;

    return idle_ms >= (m->ended ? PINNED_VIEW_CREDIT_MS : rule->idle_ms) ||
           instant_since(now, m->born).ms >= rule->life_ms;
}

void pinned_views_expire(struct pinned_views *b, instant now,
                         bool (*is_gone)(void *arg,
                                         const struct pinned_view *m),
                         void *arg)
{
    for (unsigned kind = 0; kind < PIN_KINDS; kind++) {
        struct pinned_view **at = &b->first[kind];

        while (rules[kind].idle_ms && *at)
            if (is_expired(*at, now) || is_gone(arg, *at))
                unpin(b, at);
            else
                at = &(*at)->next;
    }
}

void pinned_view_asked(struct pinned_view *m, instant now)
{
    if (!m->making)
        m->credit = instant_since(slow_at(m), now);
    m->making++;
}

void pinned_view_answered(struct pinned_view *m, bool last, instant now)
{
    uint64_t left_ms = last ? 0 : m->credit.ms;

    assert(m->making);
    m->making--;
    m->ended |= last;
    m->since = now;
    m->credit = MS(MIN_OF(left_ms + PINNED_VIEW_PIECE_MS,
                          (uint64_t)PINNED_VIEW_CREDIT_MS));
}
