/* hash_fields.c - see hash_fields.h. */
#include "node/machine/types/hash_fields.h"

struct walking {
    struct call *c;
    collection_visit *visit;
    void *arg;
};

static bool visit_live(void *arg, const struct element *e)
{
    const struct walking *w = arg;

    return !call_is_live(w->c, e->deadline) || w->visit(w->arg, e);
}

void hash_fields_walk(struct call *c, struct collection *k,
                      collection_visit *visit, void *arg)
{
    collection_walk(k, 0, collection_count(k), false, visit_live,
                    &(struct walking){c, visit, arg});
}

bool hash_fields_put(struct call *c, struct collection *k,
                     const struct element *field)
{
    struct element e = *field;

    e.deadline = MIN_OF(e.deadline, OPERATION_EXPIRE_MAX);
    return (e.deadline && e.deadline <= c->clock_ms) || collection_put(k, &e);
}
