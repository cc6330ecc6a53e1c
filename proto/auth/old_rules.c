/* old_rules.c - see old_rules.h. */
#include "proto/auth/old_rules.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/auth/channel_rules.h"
#include "proto/old_levels.h"

static_assert(LEVEL_OF_EXACT_KEYS == LEVEL_OF_CHANNEL_GRANTS);

bool old_rules_hold_at(unsigned level)
{
    return level < LEVEL_OF_CHANNEL_GRANTS;
}

/* Only the right on all keys makes a grant redundant. Even a pattern within the
 * user's prefixes grants something: PUBSUB CHANNELS. */
static bool may_gain(const struct holder *h, unsigned granted)
{
    return granted & ~h->rights;
}

static void add_pattern(struct access_user *u, struct slice pattern,
                        struct buf *rules)
{
    access_rule_encode(&(struct access_rule){RIGHT_READ,
                                             .keyspace = ACCESS_CHANNELS,
                                             .prefix = pattern}, rules);
    u->rules.n++;
}

/* Gives `u` the rules of `h` that grant nothing new, with at most `most` of its
 * patterns. They are stored in `rules`. */
static void copy_rules(struct access_user *u, const struct holder *h,
                       unsigned most, struct buf *rules)
{
    const bool marks = may_gain(h, h->channel_rights);
    struct reader r = reader_of(h->user->rules.bytes);
    struct access_rule rule;
    struct slice pattern;

    buf_clear(rules);
    u->rules.n = 0;
    while (access_rule_next(&r, &rule))
        if (!rule.exact || !may_gain(h, h->exact_rights)) {
            access_rule_encode(&rule, rules);
            u->rules.n++;
        }
    /* Without its grant, `&*` is the same as no pattern. */
    r = reader_of(h->user->rules.bytes);
    if (!marks || h->has_channel_rules)
        for (unsigned n = 0; n < most && access_channel_next(&r, &pattern); n++)
            add_pattern(u, pattern, rules);
    if (marks && h->has_channel_rules)
        add_pattern(
            u, slice_str(most ? CHANNEL_RULES_RESTRICT : CHANNEL_RULES_NONE),
            rules);
    u->rules.bytes = buf_slice(rules);
}

/* Rewrites the user `u` of `h`. `*room` is by how much the document may still
 * grow. */
static void rewrite(struct access_user *u, const struct holder *h, size_t *room,
                    struct buf *rules)
{
    const size_t limit = *room + u->rules.bytes.size;

    buf_reserve(rules, 1);
    for (unsigned most = ACCESS_RULES_MAX + 1; most--;) {
        copy_rules(u, h, most, rules);
        if (u->rules.n <= ACCESS_RULES_MAX && rules->size <= limit) {
            *room = limit - rules->size;
            return;
        }
    }
    /* Not even CHANNEL_RULES_NONE fits, and having no pattern allows more. */
    u->rules = (struct access_rules){0, slice_str("")};
    u->n_roles = 0;
    *room = limit;
}

bool old_rules_keep(struct slice document, unsigned level, struct buf *out)
{
    size_t room = ACCESS_BYTES_MAX - document.size;
    bool changed = false;
    struct buf *rules;
    struct rights *t;
    struct access a;

    if (!old_rules_hold_at(level) || rights_new(document, &t) != STATUS_OK)
        return false;
    a = *rights_access(t);
    a.users = xcalloc(a.n_users + 1, sizeof *a.users);
    rules = xcalloc(a.n_users + 1, sizeof *rules);
    for (unsigned i = 0; i < a.n_users; i++) {
        const struct access_user *u = &rights_access(t)->users[i];
        const struct holder *h = rights_holder(t, u->name);

        a.users[i] = *u;
        if (may_gain(h, h->exact_rights | h->channel_rights)) {
            rewrite(&a.users[i], h, &room, &rules[i]);
            changed = true;
        }
    }
    if (changed) {
        buf_clear(out);
        access_encode(&a, out);
        assert(out->size <= ACCESS_BYTES_MAX);
    }
    for (unsigned i = 0; i < a.n_users; i++)
        buf_release(&rules[i]);
    free(rules);
    free(a.users);
    rights_free(t);
    return changed;
}
