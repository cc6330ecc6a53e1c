/* row_id.c - increments under IDs (proto/op/guard.h). See rows.h.
 *
 * The askers share a few IDs, and send each again and again under new sessions.
 * An ID of another group is first claimed, as the HTTP frontend does. */
#include "tests/sim/rows/rows.h"

#include <inttypes.h>

#include "proto/op/guard.h"
#include "proto/slot.h"

enum { IDS = 4 };

struct id {
    uint64_t serial;
    uint32_t group, home; /* of its counter, and of its record */
    uint64_t floor;       /* of the tally, before it was first sent */
    uint64_t born_ms;     /* no group clock was earlier then */
    uint64_t number, version; /* of its first reply, or 0 */
    unsigned users;
};

struct attempt {
    struct id *id;
    enum { DIRECT, CLAIM, CLAIMED } stage;
    bool reuses; /* it is another request, which adds nothing */
};

struct ids {
    struct tally tally[CLUSTER_GROUPS_MAX];
    struct id v[IDS];
    struct attempt of[ASKERS_OF_ROW_MAX];
    uint64_t serial;
};

static struct slice key_of(const struct rows *r, uint32_t group)
{
    return rows_key(r, group, "count-once");
}

static void ask(struct asker *x, const struct attempt *a)
{
    const struct id *id = a->id;
    struct once once = {.fingerprint = {a->reuses}};
    struct operation o = {.op = OP_INCR, .argument = !a->reuses,
                          .key = key_of(x->of, id->group)};

    put_u64(once.name + ONCE_NAME_BYTES - 8, id->serial * 2 +
                                                 (a->stage == CLAIMED));
    once_place(&once, slot_of(key_of(x->of, a->stage == CLAIMED ? id->group
                                                                : id->home)));
    if (a->stage == CLAIM) {
        once.flags = ONCE_CLAIM;
        o = (struct operation){.op = OP_DELETE, .key = once_name(&once)};
    }
    once_attach(&o, &once);
    asker_ask(x, a->stage == CLAIM ? id->home : id->group, &o);
}

static void renew(struct asker *x, struct id *id)
{
    struct ids *s = x->row;
    const uint32_t group = rows_group(x), home = rows_group(x);

    *id = (struct id){++s->serial, group, home, s->tally[group].heard,
                      MIN_OF(x->of->heard[group].clock,
                             x->of->heard[home].clock)};
}

static void next(struct asker *x)
{
    struct ids *s = x->row;
    struct id *id = &s->v[asker_below(x, IDS)];

    if (!id->serial || (!id->users && !asker_below(x, 3)))
        renew(x, id);
    id->users++;
    s->tally[id->group].begun++;
    s->of[x->number] =
        (struct attempt){id, DIRECT, id->number && !asker_below(x, 4)};
    ask(x, &s->of[x->number]);
}

static void judge(struct asker *x, const struct attempt *a,
                  const struct reply *r)
{
    struct id *id = a->id;
    struct tally *t = &((struct ids *)x->row)->tally[id->group];
    const bool may_be_gone =
        MAX_OF(rows_latest(x->of, id->group), rows_latest(x->of, id->home)) >=
        id->born_ms + ONCE_MS;
    const uint64_t n =
        r->status == STATUS_OK ? (uint64_t)rows_number(x->of, r->value) : 0;

    if (may_be_gone || r->status == STATUS_EXPIRED) {
        t->maybe++;
    } else if (r->status != (a->reuses ? STATUS_REUSED : STATUS_OK)) {
        rows_fail(x, "told %s", status_name(r->status));
    } else if (!id->number) {
        tally_added(t, x, id->floor, n);
        id->number = n;
        id->version = r->version;
    } else if (!a->reuses && (n != id->number || r->version != id->version)) {
        rows_fail(x, "an ID got %" PRIu64 ", and before that %" PRIu64, n,
                  id->number);
    }
}

static void told(struct asker *x, const struct reply *r)
{
    struct attempt *a = &((struct ids *)x->row)->of[x->number];

    if (r->status == STATUS_CROSS_GROUP && a->stage != CLAIMED) {
        a->stage++;
        ask(x, a);
        return;
    }
    if (r->status != STATUS_WRONG_VERSION)
        judge(x, a, r);
    a->id->users--;
}

static void quiet(struct rows *r, void *row)
{
    struct layout_value v;

    for (uint32_t g = 1; g <= r->groups; g++) {
        rows_stored(r, key_of(r, g), &v);
        tally_is(&((struct ids *)row)->tally[g], r, g, "additions under IDs",
                 (uint64_t)rows_number(r, v.bytes));
    }
}

static void release(void *row)
{
    for (unsigned g = 0; g < CLUSTER_GROUPS_MAX; g++)
        tally_release(&((struct ids *)row)->tally[g]);
}

const struct row_kind row_ids = {
    .asker = {next, told}, .bytes = sizeof(struct ids), .quiet = quiet,
    .release = release,
};
