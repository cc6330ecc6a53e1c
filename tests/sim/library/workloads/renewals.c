/* renewals.c - one program gives keys short deadlines, and removes them again.
 * The others list the keys with COAT_SNAPSHOT, of all groups or of one.
 *
 * A key's life begins with a set. If a snapshot that began during a life lacks
 * the key, that life is over: no later renewal may find it. */
#include "tests/sim/library/program.h"

enum { KEYS = 12, PROGRAMS = 4, BRIEF_MS = 300, LASTING_MS = 5000 };

static struct lease {
    unsigned life;   /* counts from 1 */
    bool alive;      /* the write that began this life was acknowledged */
    bool missed;     /* a snapshot has lacked it */
    bool was_missed; /* before the pending request was submitted */
    bool pending, has_deadline;
} leases[KEYS];

static struct lister {
    struct program *program;
    bool scanning;
    uint64_t began;
    unsigned expected[KEYS]; /* the life that it has yet to list, or 0 */
} listers[PROGRAMS];

static struct coat_bytes key_of(unsigned k)
{
    return text_of("renewed%u", k);
}

static void on_written(struct program *p UNUSED, const struct coat_reply *r,
                       uint64_t k)
{
    struct lease *x = &leases[k];

    if (!r->status && x->was_missed)
        app_fail("a snapshot lacks key %u, which exists before and after it",
                 (unsigned)k);
    x->pending = false;
    if (!r->status || r->status == COAT_NOT_FOUND)
        x->alive = !r->status;
}

/* Even keys have brief deadlines, or none. The others last, unless a clock
 * jumps. */
static void write_key(struct program *p, unsigned k)
{
    struct lease *x = &leases[k];
    struct coat_write with = {.ttl = k % 2 ? LASTING_MS
                                           : 1 + app_draw(BRIEF_MS)};

    if (!x->alive)
        *x = (struct lease){.life = x->life + 1};
    if (x->has_deadline && k % 2 == 0)
        with = (struct coat_write){.flags = COAT_PERSIST};
    x->has_deadline = with.ttl;
    x->was_missed = x->missed;
    x->pending = true;
    program_submitted(x->alive
                          ? coat_expire(p->client, key_of(k), &with, NULL,
                                        THEN(p, on_written, k))
                          : coat_set_with(p->client, key_of(k), COAT_STR("x"),
                                          &with, NULL, THEN(p, on_written, k)));
}

static void on_entry(const struct coat_entry *e, void *user)
{
    struct lister *l = user;

    l->expected[number_in(e->key)] = 0;
}

static void on_end(enum coat_status status, const char *detail, void *user)
{
    struct lister *l = user;

    l->scanning = false;
    if ((status == COAT_COMPACTED && !apps.stable) ||
        !program_outcome(l->program, l->began, status, detail))
        return;
    for (unsigned k = 0; k < KEYS; k++)
        leases[k].missed |= l->expected[k] && l->expected[k] == leases[k].life;
}

static void start(struct lister *l, struct program *p)
{
    struct coat_scan_options o = COAT_SCAN_OPTIONS;
    const unsigned tag = app_draw(3) ? KEYS : app_draw(KEYS);

    *l = (struct lister){p, .scanning = true, .began = app_now()};
    for (unsigned k = 0; k < KEYS; k++)
        if (leases[k].alive && (tag == KEYS || tag == k))
            l->expected[k] = leases[k].life;
    o.prefix = COAT_STR("renewed");
    o.flags = COAT_SNAPSHOT;
    o.page_keys = app_draw(2); /* small pages need views */
    if (tag < KEYS)
        o.tag = key_of(tag);
    program_submitted(
        coat_scan_start(p->client, &o, on_entry, on_end, l, NULL));
}

static void step(struct program *p)
{
    if (p->index && !listers[p->index].scanning)
        start(&listers[p->index], p);
    for (unsigned k = 0; !p->index && k < KEYS; k++)
        if (!leases[k].pending && !app_draw(k % 2 ? 8 : 2))
            write_key(p, k);
}

static bool are_idle(struct trial *t UNUSED, void *arg UNUSED)
{
    for (unsigned i = 0; i < PROGRAMS; i++)
        if (listers[i].scanning)
            return false;
    return true;
}

static void check(struct program *p)
{
    trial_wait(apps.trial, 60000, are_idle, NULL, "the end of a snapshot");
    program_enter(p);
    for (unsigned k = 0; k < KEYS; k++)
        write_key(p, k);
    program_wait(p);
}

const struct workload library_renewals = {
    .programs = PROGRAMS, .pause_ms = 150, .step = step, .check = check};
