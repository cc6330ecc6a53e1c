/* row_filter.c - Bloom filters forget no item. See rows.h.
 *
 * Each client adds items to a filter of several pages, and to one with a layer
 * for nearly every item. It does so in one group, or in two at once, and then
 * looks for its last items. A third filter also gets chunks, which clear bits.
 * The checks of archives and standbys compare the pages of all three. */
#include "tests/sim/rows/rows.h"

#include "proto/call/answer.h"
#include "proto/call/exec.h"

enum { DEEP_ITEMS = 16 /* per client */, CHUNK = 100, CHUNKS = 30 };

struct adder {
    unsigned item;          /* the last one that was sent */
    uint32_t group, groups; /* the first, and how many */
    bool added;             /* and not yet looked for */
};

struct filters_row {
    struct adder of[ASKERS_OF_ROW_MAX];
};

static struct adder *adder_of(const struct asker *x)
{
    return &((struct filters_row *)x->row)->of[x->number];
}

/* Adds the calls for one group, and returns how many. */
static uint32_t add_calls(struct asker *x, uint32_t group, struct buf *calls)
{
    static const struct {
        const char *key, *options;
    } filters[] = {{"wide", "capacity 3000"},
                   {"deep", "capacity 1 expansion 1"},
                   {"loaded", "capacity 3000"}};
    const struct adder *a = adder_of(x);
    uint32_t n = 0;

    for (unsigned i = 0; i < ARRAY_LEN(filters) - a->added; i++) {
        const char *key =
            (const char *)rows_key(x->of, group, "%s", filters[i].key).data;
        const unsigned item = i == 1 ? a->item % DEEP_ITEMS : a->item;

        if (a->added)
            asker_add_call(calls, "bf.exists %s %u/%u", key, x->number, item);
        else
            asker_add_call(calls, "bf.insert %s %s items %u/%u", key,
                           filters[i].options, x->number, item);
        n++;
    }
    if (a->added || asker_below(x, 4))
        return n;
    asker_add_call(calls, "bf.loadchunk %s %u %0*u",
                   rows_key(x->of, group, "loaded").data,
                   1 + CHUNK * (1 + (unsigned)asker_below(x, CHUNKS)), CHUNK,
                   a->item);
    return n + 1;
}

static void next(struct asker *x)
{
    struct adder *a = adder_of(x);
    struct buf calls = {0}, value = {0};
    struct exec e = {0};

    if (!a->added)
        *a = (struct adder){a->item + 1, rows_group(x), 1 + !asker_below(x, 4)};
    for (unsigned i = 0; i < a->groups; i++)
        e.n_calls += add_calls(x, rows_group_after(x->of, a->group, i), &calls);
    e.calls = buf_slice(&calls);
    exec_encode(&e, &value);
    asker_ask(x, a->group,
              &(struct operation){.op = OP_EXEC, .value = buf_slice(&value),
                                  .key = rows_key(x->of, a->group, "wide")});
    buf_release(&calls);
    buf_release(&value);
}

static void on_reply(struct asker *x, const struct reply *r)
{
    struct adder *a = adder_of(x);
    struct reader in = reader_of(r->value);
    struct answer_item item;

    if (r->status == STATUS_EXPIRED)
        return;
    if (r->status != STATUS_OK)
        rows_fail(x, "told %s", status_name(r->status));
    while (reader_left(&in))
        if (answer_read(&in, &item) || item.kind == ANSWER_ERROR ||
            (a->added && item.kind != ANSWER_ARRAY && !item.integer))
            rows_fail(x, "a filter refuses or lacks item %u", a->item);
    a->added = !a->added;
}

const struct row_kind row_filters = {
    .asker = {next, on_reply, .crosses = true},
    .bytes = sizeof(struct filters_row),
};
