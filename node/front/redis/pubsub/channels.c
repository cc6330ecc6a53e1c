/* channels.c - see channels.h. */
#include "node/front/redis/pubsub/channels.h"

#include <stdlib.h>
#include <xxhash.h>

#include "node/core/budget.h"

/* The matching steps charged for each name visited, which is likely to miss the
 * CPU cache. */
enum { NAME_STEPS = 16 };

void channels_init(struct channels *t, uint64_t seed)
{
    *t = (struct channels){.seed = seed};
    for (unsigned i = 0; i < SPACES; i++)
        TAILQ_INIT(&t->in[i]);
}

/* Returns true if `name` starts with `prefix` or, with `open`, could be
 * extended to do so. */
static bool begins(struct slice name, const char *prefix, bool open)
{
    size_t size = strlen(prefix);

    if (name.size < size && !open)
        return false;
    return !name.size || !memcmp(name.data, prefix, MIN_OF(size, name.size));
}

bool channels_may_notify(enum space space, struct slice name)
{
    bool open = space == SPACE_PATTERNS, may;
    struct buf fixed = {0};

    if (open) {
        glob_prefix(name, &fixed);
        name = buf_slice(&fixed);
    }
    may = space != SPACE_SHARDS && (begins(name, "__keyspace@", open) ||
                                    begins(name, "__keyevent@", open));
    buf_release(&fixed);
    return may;
}

bool channels_have_room(const struct channels *t, enum space space, uint32_t n,
                        size_t bytes)
{
    size_t each = sizeof(struct topic) + sizeof(struct subscription);

    return t->bytes + n * each + bytes <= budget(BUDGET_SUBSCRIPTIONS) &&
           (space != SPACE_PATTERNS || t->count[space] + n <= PATTERNS_MAX);
}

/* ---- the walk ---- */

static void walk_to_topic(struct channels_walk *w, const struct topic *ch)
{
    w->topic = ch && ch->number <= w->last ? ch : NULL;
    w->glob = (struct glob){0};
}

static void walk_to_listener(struct channels_walk *w,
                             const struct subscription *s)
{
    w->listener = s && s->number <= w->last ? s : NULL;
}

void channels_walk_names(struct channels *t, enum space space)
{
    t->walk = (struct channels_walk){.topic = TAILQ_FIRST(&t->in[space]),
                                     .last = t->joined};
}

/* Returns the next matching topic. With `is_pattern`, `other` is the pattern;
 * otherwise the topics are patterns and `other` is the channel. */
static const struct topic *next_match(struct channels_walk *w,
                                      struct slice other, bool is_pattern,
                                      int64_t *steps)
{
    while (w->topic && *steps > 0) {
        const struct topic *ch = w->topic;
        struct slice own = channel_name(ch);
        enum glob_verdict v = glob_go_on(&w->glob, is_pattern ? other : own,
                                         is_pattern ? own : other, steps);
        *steps -= NAME_STEPS;
        if (v != GLOB_OPEN)
            walk_to_topic(w, TAILQ_NEXT(ch, in_space));
        if (v == GLOB_YES)
            return ch;
    }
    return NULL;
}

const struct topic *channels_next_name(struct channels *t, struct slice pattern,
                                       int64_t *steps)
{
    return next_match(&t->walk, pattern, true, steps);
}

void channels_walk_listeners(struct channels *t, enum space space,
                             struct slice name)
{
    const struct topic *ch = channels_find(t, space, name);

    channels_walk_names(t, SPACE_PATTERNS);
    if (space == SPACE_SHARDS)
        t->walk.topic = NULL;
    if (ch)
        t->walk.listener = TAILQ_FIRST(&ch->listeners);
}

const struct subscription *channels_listener(struct channels *t,
                                             struct slice name, int64_t *steps)
{
    struct channels_walk *w = &t->walk;
    const struct topic *ch;

    while (!w->listener && (ch = next_match(w, name, false, steps)))
        walk_to_listener(w, TAILQ_FIRST(&ch->listeners));
    return *steps > 0 ? w->listener : NULL;
}

void channels_pass_listener(struct channels *t)
{
    walk_to_listener(&t->walk, TAILQ_NEXT(t->walk.listener, in_channel));
}

/* ---- names ---- */

static uint64_t name_hash(const struct channels *t, enum space space,
                          struct slice name)
{
    return XXH3_64bits_withSeed(name.data, name.size, t->seed + space);
}

struct topic *channels_find(const struct channels *t, enum space space,
                              struct slice name)
{
    struct hash_table_item *x =
        t->count[space] ? hash_table_first(&t->names, name_hash(t, space, name))
                        : NULL;

    for (; x; x = hash_table_next(x)) {
        struct topic *ch = CONTAINER_OF(x, struct topic, by_name);
        if (ch->space == space && slice_equal(channel_name(ch), name))
            return ch;
    }
    return NULL;
}

static struct topic *channel_new(struct channels *t, enum space space,
                                   struct slice name)
{
    struct topic *ch = xcalloc(1, sizeof *ch + name.size);

    TAILQ_INIT(&ch->listeners);
    ch->space = space;
    ch->of_keys = channels_may_notify(space, name);
    ch->number = t->joined + 1;
    ch->size = name.size;
    if (name.size)
        memcpy(ch->name, name.data, name.size);
    hash_table_add(&t->names, &ch->by_name, name_hash(t, space, name));
    TAILQ_INSERT_TAIL(&t->in[space], ch, in_space);
    t->count[space]++;
    t->of_keys += ch->of_keys;
    t->bytes += sizeof *ch + ch->size;
    return ch;
}

static void channel_free(struct channels *t, struct topic *ch)
{
    if (t->walk.topic == ch)
        walk_to_topic(&t->walk, TAILQ_NEXT(ch, in_space));
    hash_table_remove(&t->names, &ch->by_name);
    TAILQ_REMOVE(&t->in[ch->space], ch, in_space);
    t->count[ch->space]--;
    t->of_keys -= ch->of_keys;
    t->bytes -= sizeof *ch + ch->size;
    free(ch);
}

/* ---- subscriptions ---- */

static uint64_t pair_hash(const struct topic *ch,
                          const struct subscriber *who)
{
    uintptr_t at = (uintptr_t)who;

    return XXH3_64bits_withSeed(&at, sizeof at, ch->by_name.hash);
}

static struct subscription *pair_find(const struct channels *t,
                                      const struct topic *ch,
                                      const struct subscriber *who)
{
    struct hash_table_item *x = hash_table_first(&t->pairs, pair_hash(ch, who));

    for (; x; x = hash_table_next(x)) {
        struct subscription *s = CONTAINER_OF(x, struct subscription, by_pair);
        if (s->channel == ch && s->subscriber == who)
            return s;
    }
    return NULL;
}

void channels_join(struct channels *t, struct subscriber *who, enum space space,
                   struct slice name)
{
    struct topic *ch = channels_find(t, space, name);
    struct subscription *s;

    if (!ch)
        ch = channel_new(t, space, name);
    else if (pair_find(t, ch, who))
        return;
    s = xcalloc(1, sizeof *s);
    s->channel = ch;
    s->subscriber = who;
    s->number = ++t->joined;
    hash_table_add(&t->pairs, &s->by_pair, pair_hash(ch, who));
    TAILQ_INSERT_TAIL(&ch->listeners, s, in_channel);
    LIST_INSERT_HEAD(&who->to[space], s, in_subscriber);
    ch->count++;
    who->count[space]++;
    who->all++;
    t->bytes += sizeof *s;
    if (t->on_change)
        t->on_change(t->arg, s, 1);
}

static void cancel(struct channels *t, struct subscription *s)
{
    struct topic *ch = s->channel;

    if (t->walk.listener == s)
        channels_pass_listener(t);
    hash_table_remove(&t->pairs, &s->by_pair);
    TAILQ_REMOVE(&ch->listeners, s, in_channel);
    LIST_REMOVE(s, in_subscriber);
    s->subscriber->count[ch->space]--;
    s->subscriber->all--;
    t->bytes -= sizeof *s;
    if (t->on_change)
        t->on_change(t->arg, s, -1);
    free(s);
    if (!--ch->count)
        channel_free(t, ch);
}

void channels_leave(struct channels *t, struct subscriber *who,
                    enum space space, struct slice name)
{
    const struct topic *ch = channels_find(t, space, name);
    struct subscription *s = ch ? pair_find(t, ch, who) : NULL;

    if (s)
        cancel(t, s);
}

void channels_leave_all(struct channels *t, struct subscriber *who)
{
    for (unsigned i = 0; i < SPACES; i++)
        for (struct subscription *s = LIST_FIRST(&who->to[i]), *next; s;
             s = next) {
            next = LIST_NEXT(s, in_subscriber);
            cancel(t, s);
        }
}
