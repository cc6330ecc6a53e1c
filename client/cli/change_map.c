/* change_map.c - see change_map.h. */
#include "client/cli/change_map.h"

#include "client/cli/meta.h"
#include "client/cli/plan.h"

enum { TRY_MS = 2000, PAUSE_MS = 50 };

/* The newest map that can be found, and the change that it asks for. */
static int prepare(struct cli *cli, struct change_map *m, struct survey *s)
{
    int code = survey_map(cli, s);

    if (!code && !s->map)
        code = cli_fail(cli, m->what, COAT_NOT_INITIALISED, "");
    if (!code && m->plan)
        code = m->plan(s->map, &m->change, m->user);
    if (!code || code == CHANGED_ALREADY)
        m->change.epoch = s->map->epoch;
    return code;
}

/* A blank node may stand at the address of one of the map's: it knows nothing
 * of the cluster, so `a` stays what was heard before. */
static void ask_meta(const struct survey *s, unsigned turn, enum op op,
                     struct slice value, uint64_t ms, struct meta_answer *a)
{
    struct meta_answer before = *a;

    meta_ask(s, turn, op, value, ms, a);
    if (a->status != STATUS_NOT_INITIALISED)
        return;
    before.value = a->value;
    before.in_doubt = false;
    *a = before;
    if (!a->status)
        a->status = STATUS_UNAVAILABLE;
}

int change_map(struct cli *cli, struct change_map *m)
{
    uint64_t end = meta_now() + cli->timeout;
    enum op op = m->dry_run ? OP_PLAN : OP_MAP;
    struct meta_answer a = {0};
    struct buf value = {0};
    int code = 0;

    m->doubted = 0;
    for (unsigned turn = 0;; turn++) {
        struct survey s;
        code = prepare(cli, m, &s);
        if (!code) {
            buf_clear(&value);
            map_change_encode(&m->change, &value);
            ask_meta(&s, turn, op, buf_slice(&value),
                     MIN_OF(cli->timeout, (unsigned)TRY_MS), &a);
            if (a.in_doubt && !m->dry_run)
                m->doubted = MAX_OF(m->doubted, m->change.epoch);
        }
        survey_release(&s);
        if (code || !meta_is_open(&a) || meta_now() >= end)
            break;
        meta_pause(PAUSE_MS);
    }
    if (m->doubted && (code > 0 || (!code && a.status)))
        code = cli_fail(cli, m->what, COAT_UNKNOWN, a.why);
    else if (!code && a.status)
        code = meta_fail(cli, m->what, &a);
    if (!code && m->dry_run && !m->untold)
        code = plan_show(cli, m->what, buf_slice(&a.value));
    m->id = a.argument;
    m->epoch = code == CHANGED_ALREADY ? m->change.epoch : a.version;
    m->same = m->epoch == m->change.epoch;
    buf_release(&a.value);
    buf_release(&value);
    return code;
}
