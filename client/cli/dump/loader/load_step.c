/* load_step.c - see load_step.h. */
#include "client/cli/dump/loader/load_step.h"

#include "client/cli/dump/collection_types.h"

void load_step_begin_key(const struct load_step *s, struct collection_load *c,
                         uint64_t now_ms)
{
    c->kept = false;
    c->deadlines =
        (struct load_deadlines){.source_ms = s->clock_ms, .now_ms = now_ms};
    if (s->ttl_from_ms && s->ttl_from_ms < now_ms)
        c->deadlines.shift_ms = now_ms - s->ttl_from_ms;
}

bool load_step_keeps(struct load_step *s, struct collection_load *c,
                     bool collection, uint64_t *deadline)
{
    struct load_deadlines of_key = c->deadlines;
    const uint64_t fields = c->more ? 0 : c->deadlines.expired;

    of_key.expired = 0;
    if (*deadline && !load_deadline_keep(&of_key, deadline)) {
        s->expired += c->more ? 0 : of_key.expired;
        return false;
    }
    if (collection && c->type == HASH && !c->kept && !c->texts.size) {
        s->expired += fields != 0;
        return false;
    }
    s->expired_fields += fields;
    c->first = !c->kept;
    c->kept = true;
    return true;
}
