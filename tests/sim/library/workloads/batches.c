/* batches.c - programs set, delete and get the same keys with the calls on
 * several keys. So all keys have one value, or none exists, also after a set
 * with a condition, and while the feature level rises. */
#include <stdlib.h>

#include "tests/sim/library/program.h"

enum { KEYS = 5, PROGRAMS = 3 };

struct several {
    struct program *program;
    uint64_t began;
    enum { GET, SET, DELETE, OWN } kind;
    unsigned n, told, failed, values[KEYS];
    enum coat_status statuses[KEYS];
};

/* Writes are split below a feature level. Until a program has seen that they
 * are not, it writes only keys of its own. */
static bool is_atomic[PROGRAMS];
static unsigned stamps;

static void on_each(size_t place, const struct coat_reply *r, void *user)
{
    struct several *c = user;

    c->told++;
    c->failed += !program_outcome(c->program, c->began, r->status, r->detail);
    c->statuses[place] = r->status;
    c->values[place] = r->has_value ? number_in(r->value) : 0;
    if (!r->version && r->status == COAT_NOT_MET)
        app_fail("a key that exists has version 0");
}

static void on_done(void *user)
{
    struct several *c = user;
    struct program *p = c->program;
    const char *split = coat_split_reason(p->client);

    if (c->told != c->n)
        app_fail("%u of %u keys have a reply", c->told, c->n);
    if (c->kind == OWN && !c->failed)
        is_atomic[p->index] = !split;
    else if (split && !c->failed)
        app_fail("a small call is split: %s", split);
    for (unsigned i = 1; c->kind != OWN && i < c->n; i++)
        if ((c->kind != GET || !c->failed) &&
            (c->statuses[i] != c->statuses[0] || c->values[i] != c->values[0]))
            app_fail("a call of kind %u sees half of another", c->kind);
    p->pending--;
    free(c);
}

static void submit(struct program *p, struct several given)
{
    const struct coat_write with = {.flags = app_draw(2) ? COAT_IF_ABSENT : 0};
    const struct coat_call how = {.timeout = program_options().timeout};
    const unsigned first = app_draw(KEYS);
    struct coat_bytes keys[KEYS], values[KEYS];
    struct several *c = xmalloc(sizeof *c);

    *c = given;
    c->program = p;
    c->began = app_now();
    c->n = c->kind == OWN ? 2 : KEYS;
    values[0] = text_of("%u", ++stamps);
    for (unsigned i = 0; i < c->n; i++) {
        keys[i] = c->kind == OWN ? text_of("own%u:%u", p->index, i)
                                 : text_of("batch%u", (first + i) % KEYS);
        values[i] = values[0];
    }
    p->pending++;
    program_submitted(
        c->kind == GET
            ? coat_mget(p->client, keys, c->n, &how, on_each, on_done, c, NULL)
        : c->kind == DELETE
            ? coat_mdelete(p->client, keys, c->n, &how, on_each, on_done, c,
                           NULL)
            : coat_mset(p->client, keys, values, c->n,
                        c->kind == SET ? &with : NULL, &how, on_each, on_done,
                        c, NULL));
}

static void step(struct program *p)
{
    if (p->pending)
        return;
    if (app_draw(2))
        submit(p, (struct several){.kind = GET});
    else if (!is_atomic[p->index])
        submit(p, (struct several){.kind = OWN});
    else
        submit(p, (struct several){.kind = app_draw(3) ? SET : DELETE});
}

static void check(struct program *p)
{
    submit(p, (struct several){.kind = GET});
    program_wait(p);
}

const struct workload library_batches = {
    .programs = PROGRAMS, .pause_ms = 40, .step = step, .check = check};
