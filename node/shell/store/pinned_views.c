/* pinned_views.c - see pinned_views.h. */
#include "node/shell/store/pinned_views.h"

#include <assert.h>
#include <stddef.h>

#include "proto/base/macros.h"

struct bookmark *bookmarks_find(struct bookmarks *b, uint64_t reader,
                                uint32_t number)
{
    for (struct bookmark *m = b->v; m < b->v + BOOKMARKS_MAX; m++)
        if (m->view && m->reader == reader && m->number == number)
            return m;
    return NULL;
}

void bookmarks_remove(struct bookmarks *b, struct bookmark *m)
{
    if (!m->view)
        return;
    b->let_go(m->view);
    *m = (struct bookmark){0};
}

void bookmarks_remove_reader(struct bookmarks *b, uint64_t reader)
{
    for (struct bookmark *m = b->v; m < b->v + BOOKMARKS_MAX; m++)
        if (m->reader == reader)
            bookmarks_remove(b, m);
}

static instant slow_at(const struct bookmark *m)
{
    return m->making ? INSTANT_NEVER : instant_add(m->since, m->credit);
}

/* A free one, else that of who has been slow for longest; or NULL. */
static struct bookmark *place(struct bookmarks *b, instant now)
{
    struct bookmark *slowest = b->v;

    for (struct bookmark *m = b->v; m < b->v + BOOKMARKS_MAX; m++) {
        if (!m->view)
            return m;
        if (slow_at(m).ms < slow_at(slowest).ms)
            slowest = m;
    }
    return instant_reached(now, slow_at(slowest)) ? slowest : NULL;
}

bool bookmarks_add(struct bookmarks *b, struct bookmark m, instant now)
{
    struct bookmark *at;

    assert(m.view);
    assert(!bookmarks_find(b, m.reader, m.number));
    at = place(b, now);
    if (!at) {
        b->let_go(m.view);
        return false;
    }
    bookmarks_remove(b, at);
    *at = m;
    at->born = at->since = now;
    at->credit = MS(BOOKMARK_CREDIT_MS);
    return true;
}

void bookmarks_expire(struct bookmarks *b, instant now)
{
    for (struct bookmark *m = b->v; m < b->v + BOOKMARKS_MAX; m++) {
        uint64_t idle_ms = m->making ? 0 : instant_since(now, m->since).ms;
        if (idle_ms >= (m->ended ? BOOKMARK_CREDIT_MS : BOOKMARK_IDLE_MS) ||
            instant_since(now, m->born).ms >= BOOKMARK_LIFE_MS)
            bookmarks_remove(b, m);
    }
}

void bookmark_asked(struct bookmark *m, instant now)
{
    if (!m->making)
        m->credit = instant_since(slow_at(m), now);
    m->making++;
}

void bookmark_answered(struct bookmark *m, bool last, instant now)
{
    uint64_t left_ms = last ? 0 : m->credit.ms;

    assert(m->making);
    m->making--;
    m->ended |= last;
    m->since = now;
    m->credit =
        MS(MIN_OF(left_ms + BOOKMARK_PIECE_MS, (uint64_t)BOOKMARK_CREDIT_MS));
}
