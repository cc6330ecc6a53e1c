/* row_evaluation.c - a counter that scripts read and write. See rows.h.
 *
 * A script (cluster_scripts.c) increments the counter with GET and SET, which
 * is correct only if it runs atomically. Plain INCRs compete with it. Some
 * scripts are slow, some do not declare their key, and some only read. With the
 * option `lists`, scripts count keys and add one, and there are no INCRs. */
#include "tests/sim/rows/rows.h"

#include "proto/call/answer.h"
#include "proto/call/eval.h"
#include "tests/sim/checks/homes.h"

struct evaluations_row {
    struct tally counters[CLUSTER_GROUPS_MAX];
    struct {
        uint64_t floor;
        bool adds;
    } of[ASKERS_OF_ROW_MAX];
    struct buf value;
};

static void init(struct rows *r UNUSED, void *row UNUSED)
{
}

static void next(struct asker *x)
{
    static const char *const sources[2][8] = {
        {"rw", "rw", "rw", "rw", "rwp", "rsw", "r", "r"},
        {"ka", "ka", "ka", "kda", "kap", "ksa", "k", "k"}};
    const bool lists = x->of->c->o.lists;
    struct evaluations_row *s = x->row;
    const char *source = sources[lists][asker_below(x, ARRAY_LEN(*sources))];
    uint32_t group = rows_group(x);
    struct slice key = rows_key(x->of, group, "evaluated");
    const struct slice words[] = {
        slice_str(source), slice_str("1"),
        asker_below(x, 2) ? key : rows_key(x->of, group, "declared"), key};
    struct operation o = {.op = OP_INCR, .key = key, .argument = 1};

    buf_clear(&s->value);
    if ((lists || asker_below(x, 4)) &&
        eval_encode(words, ARRAY_LEN(words), false, &s->value, &o))
        rows_fail(x, "its script is refused");
    s->of[x->number].adds = o.op == OP_INCR || strpbrk(source, "wa");
    s->of[x->number].floor = s->counters[group].heard;
    s->counters[group].begun += s->of[x->number].adds;
    asker_ask(x, group, &o);
}

static void on_reply(struct asker *x, const struct reply *r)
{
    struct evaluations_row *s = x->row;
    struct tally *t = &s->counters[x->group];
    struct answer_item item = {.integer = (int64_t)r->argument};
    struct reader in = reader_of(r->value);
    bool adds = s->of[x->number].adds;

    if (r->status == STATUS_EXPIRED)
        t->maybe += adds;
    else if (r->status != STATUS_OK)
        rows_fail(x, "told %s", status_name(r->status));
    else if (x->o.op == OP_EVAL &&
             (answer_read(&in, &item) || item.kind != ANSWER_INTEGER))
        rows_fail(x, "its script has answered no number");
    else
        (adds ? tally_added : tally_read)(t, x, s->of[x->number].floor,
                                          (uint64_t)item.integer);
}

static uint64_t marks_of(struct rows *r, uint32_t group)
{
    struct slice begin = rows_key(r, group, "evaluated{n}");
    const struct mem_table *t = homes_table(r->c, rows_owner(r, 0, begin));
    struct buf lower = {0}, upper = {0};
    uint64_t n;

    layout_data_key_append(&lower, 0, begin);
    layout_prefix_end(&upper, buf_slice(&lower));
    n = mem_table_lower(t, buf_slice(&upper)) -
        mem_table_lower(t, buf_slice(&lower));
    buf_release(&lower);
    buf_release(&upper);
    return n;
}

static void quiet(struct rows *r, void *row)
{
    struct evaluations_row *s = row;
    struct layout_value v;

    for (uint32_t g = 1; g <= r->groups; g++) {
        rows_stored(r, rows_key(r, g, "evaluated"), &v);
        tally_is(&s->counters[g], r, g, "additions by scripts",
                 r->c->o.lists ? marks_of(r, g)
                               : (uint64_t)rows_number(r, v.bytes));
    }
}

static void release(void *row)
{
    struct evaluations_row *s = row;

    for (unsigned g = 0; g < CLUSTER_GROUPS_MAX; g++)
        tally_release(&s->counters[g]);
    buf_release(&s->value);
}

const struct row_kind row_evaluations = {
    .asker = {next, on_reply, .crosses = true},
    .bytes = sizeof(struct evaluations_row), .init = init, .quiet = quiet,
    .release = release,
};
