/* repeats.c - programs act as HTTP frontends, and send copies of the same
 * increments with their callers' IDs. Some are transactions with a second key.
 *
 * All copies get one result, whichever route each takes. An ID counts at most
 * once. */
#include "tests/sim/library/program.h"

#include "client/embedded.h"
#include "proto/op/guard.h"
#include "proto/slot.h"

enum { KEYS = 4, IDS_MAX = 1 << 13, RECENT = 6, LATEST_MS = 60000 };

static struct id {
    uint64_t began;
    int64_t result; /* 0 until a copy has succeeded */
    bool unknown;
} ids[IDS_MAX];
static unsigned n_ids;

static void on_reply(struct program *p UNUSED, const struct coat_reply *r,
                     uint64_t n)
{
    struct coat_reply first = *r;

    ids[n].unknown |= is_unknown(r->status);
    if (r->status)
        return;
    if (n % 3 == 0)
        (void)coat_transaction_results(r->value, NULL, &first, 1);
    if (first.number < 1 || (ids[n].result && ids[n].result != first.number))
        app_fail("ID %u gives %d after %d", (unsigned)n, (int)first.number,
                 (int)ids[n].result);
    ids[n].result = first.number;
}

static void send_copy(struct program *p, unsigned n)
{
    const struct coat_call how = program_options();
    const struct coat_bytes key = text_of("repeated%u", n % KEYS);
    void *call = program_call(p, on_reply, n);
    struct coat_transaction *t = coat_transaction_new();
    struct once once = {0};

    cluster_say(&apps.trial->c, "program %u: ID %u", p->number, n);
    once_place(&once, n % 5 ? n * 7919 % SLOT_COUNT
                            : slot_of(slice_of(key.data, key.size)));
    put_u32(once.name + ONCE_NAME_BYTES - ONCE_DIGEST_BYTES, n);
    coat_transaction_incr(t, key, 1, NULL);
    coat_transaction_incr(t, text_of("repeated-too%u", n % 7), 1, NULL);
    embedded_client_once(p->client, &once);
    program_submitted(
        n % 3 ? coat_incr(p->client, key, 1, NULL, &how, program_replied, call)
              : coat_transact(p->client, t, &how, program_replied, call));
    coat_transaction_free(t);
}

static void step(struct program *p)
{
    unsigned n;

    if (p->pending >= apps.depth || clocks_have_jumped())
        return;
    if (!n_ids || (!app_draw(3) && n_ids < IDS_MAX))
        ids[n_ids++].began = app_now();
    n = n_ids - 1 - app_draw(app_draw(4) ? MIN_OF(n_ids, RECENT) : n_ids);
    if (app_now() - ids[n].began < LATEST_MS)
        send_copy(p, n);
}

static void on_count(struct program *p UNUSED, const struct coat_reply *r,
                     uint64_t k)
{
    const unsigned count = number_in(r->value);
    unsigned done = 0, unknown = 0;

    for (uint64_t n = k; n < n_ids; n += KEYS) {
        done += ids[n].result != 0;
        unknown += !ids[n].result && ids[n].unknown;
    }
    if (count < done || count > done + unknown)
        app_fail("a counter is %u after %u IDs and %u unknown ones", count,
                 done, unknown);
}

static void check(struct program *p)
{
    for (unsigned k = 0; k < KEYS; k++)
        program_submitted(coat_get(p->client, text_of("repeated%u", k), NULL,
                                   THEN(p, on_count, k)));
    program_wait(p);
}

const struct workload library_repeats = {
    .programs = 3, .pause_ms = 60, .step = step, .check = check};
