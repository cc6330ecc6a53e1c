/* rule.c - see rule.h. */
#include "node/front/redis/pipeline/rule.h"

/* A pipeline runs as one batch if its commands would otherwise wait for earlier
 * ones this many times. The threshold is higher across groups: such a batch
 * takes several commits, and all connections share the transaction
 * coordinator. */
enum { WAITS_IN_GROUP = 2, WAITS_ACROSS = 4, WAITS_ORDERED = 2 };

/* A batch across groups logs each write twice. From this average size on, that
 * costs more than one commit per write. */
enum { LARGE_WRITE_BYTES = 64 << 10 };

static bool waits_for_read(const struct rule *r, const struct rule_step *s)
{
    if (s->kind == RULE_SCRIPT)
        return r->read_buckets;
    if (s->kind != RULE_WRITE)
        return s->multi && s->buckets & r->plain_buckets;
    if (!s->key)
        return s->buckets & r->read_buckets;
    return s->buckets & r->wide_buckets ||
           redis_keys_get(&r->read_keys, s->key);
}

static bool must_wait(const struct rule *r, const struct rule_step *s)
{
    const struct rule_step *last = &r->last;

    if (s->kind == RULE_MESSAGE)
        return last->kind != RULE_MESSAGE;
    if (r->ordered || s->alone || last->alone || s->crosses != last->crosses)
        return true;
    if (last->kind == RULE_SCRIPT && !last->crosses)
        return s->kind != RULE_SCRIPT || s->group != last->group;
    return waits_for_read(r, s);
}

bool rule_would_cross(const struct rule *r, const struct rule_step *s)
{
    return r->several || s->several ||
           (r->group && s->group && r->group != s->group);
}

void rule_add(struct rule *r, const struct rule_step *s)
{
    r->members += s->kind <= RULE_SCRIPT;
    r->written += s->kind == RULE_WRITE ? s->bytes : 0;
    r->several = rule_would_cross(r, s);
    if (s->group)
        r->group = s->group;
    if (r->steps++ && must_wait(r, s)) {
        r->waits++;
        r->read_buckets = r->wide_buckets = r->plain_buckets = 0;
        redis_keys_release(&r->read_keys);
    }
    r->last = *s;
    if (s->kind != RULE_READ || r->ordered || r->waits >= WAITS_ACROSS)
        return;
    r->read_buckets |= s->buckets;
    r->plain_buckets |= s->multi ? 0 : s->buckets;
    if (s->key)
        *redis_keys_at(&r->read_keys, s->key) = 1;
    else
        r->wide_buckets |= s->buckets;
}

bool rule_wants_batch(const struct rule *r)
{
    unsigned enough = r->ordered   ? WAITS_ORDERED
                      : r->several ? WAITS_ACROSS
                                   : WAITS_IN_GROUP;

    if (r->several && r->written / LARGE_WRITE_BYTES >= r->members)
        return false;
    return r->members > 1 && r->waits >= enough;
}

void rule_release(struct rule *r)
{
    redis_keys_release(&r->read_keys);
}
