/* change_map.c - see change_map.h. */
#include "client/cli/admin/change_map.h"

#include <stdlib.h>

#include "client/cli/admin/current_map.h"
#include "client/cli/admin/meta_request.h"
#include "client/cli/admin/plan.h"
#include "proto/auth/over_limit.h"

enum { TRY_MS = 2000, PAUSE_MS = 50 };

/* Calls m->plan and captures its error output in `*said`. The caller frees
 * it. */
static int plan_quietly(struct cli *cli, struct change_map *m,
                        const struct cluster_map *map, char **said)
{
    FILE *err = cli->err;
    size_t size;
    int code;

    cli->err = open_memstream(said, &size);
    if (!cli->err)
        abort();
    code = m->plan(map, &m->change, m->user);
    fclose(cli->err);
    cli->err = err;
    return code;
}

/* Calls m->plan. If that finds nothing to send, checks for a newer map and
 * plans again: the meta group rejects a change planned for a stale map, but
 * without a request the staleness would go unnoticed. */
static int plan(struct cli *cli, struct change_map *m, struct survey *s)
{
    uint64_t epoch = s->map->epoch;
    char *said = NULL;
    int code = plan_quietly(cli, m, s->map, &said), failed = 0;

    if (code == CHANGED_ALREADY && m->undoable)
        failed = current_map_need(cli, m->what, s);
    else if (code > 0)
        current_map_try(cli, s, CURRENT_MAP_QUICK_MS);
    if (failed)
        code = failed;
    else if (s->map->epoch != epoch)
        code = m->plan(s->map, &m->change, m->user);
    else if (said)
        fputs(said, cli->err);
    free(said);
    return code;
}

/* Returns true if the refusal may be due to an outdated map. A refusal by the
 * user's limits is not, and confirming the map would use up the request that
 * the retry needs. */
static bool may_conflict(const struct meta_request_answer *a)
{
    return a->status == STATUS_BUSY &&
           strstr(a->why, OVER_LIMIT_PREFIX) != a->why;
}

/* Returns true if `s` had an outdated map, and now has the current one. Unlike
 * a new survey, this does not wait for silent endpoints, so the retry arrives
 * while the controller still yields to it. */
static bool catch_up(struct cli *cli, struct survey *s)
{
    const uint64_t epoch = s->map->epoch;

    return current_map_is_supported(s->map) &&
           current_map_try(cli, s, CURRENT_MAP_QUICK_MS) &&
           s->map->epoch > epoch;
}

/* Fetches a map unless `s` has one, and plans the change against it. */
static int prepare(struct cli *cli, struct change_map *m, struct survey *s)
{
    int code = s->map ? 0 : survey_map(cli, s);

    if (!code && !s->map)
        code = cli_fail(cli, m->what, COAT_NOT_INITIALISED, "");
    if (!code && m->plan)
        code = plan(cli, m, s);
    if (!code || code == CHANGED_ALREADY)
        m->change.epoch = s->map->epoch;
    return code;
}

/* Sends one request to the meta group and stores the result in `a`. If an
 * uninitialized node replies at a member's address, `a` keeps the previous
 * result, because that reply says nothing about the cluster. */
static void ask_meta(const struct survey *s, unsigned turn, enum op op,
                     struct slice value, uint64_t ms,
                     struct meta_request_answer *a)
{
    struct meta_request_answer before = *a;

    meta_request_ask(s, turn, op, value, ms, a);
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
    uint64_t end = meta_request_now() + cli->timeout;
    enum op op = m->dry_run ? OP_PLAN : OP_MAP;
    struct meta_request_answer a = {0};
    struct buf value = {0};
    struct survey s = {0};
    int code = 0;

    m->unknown_epoch = 0;
    for (unsigned turn = 0;;) {
        code = prepare(cli, m, &s);
        if (!code) {
            buf_clear(&value);
            map_change_encode(&m->change, &value);
            ask_meta(&s, turn, op, buf_slice(&value),
                     MIN_OF(cli->timeout, (unsigned)TRY_MS), &a);
            if (a.in_doubt && !m->dry_run)
                m->unknown_epoch = MAX_OF(m->unknown_epoch, m->change.epoch);
        }
        if (!code && a.status && meta_request_await_rate(cli, a.why))
            end = meta_request_now() + cli->timeout;
        if (code || !meta_request_may_retry(&a) || meta_request_now() >= end)
            break;
        if (may_conflict(&a) && catch_up(cli, &s))
            continue;
        survey_release(&s);
        s = (struct survey){0};
        turn++;
        meta_request_pause(PAUSE_MS);
    }
    survey_release(&s);
    if (m->unknown_epoch && (code > 0 || (!code && a.status)))
        code = cli_fail(cli, m->what, COAT_UNKNOWN, a.why);
    else if (!code && a.status)
        code = meta_request_fail(cli, m->what, &a);
    if (!code && m->dry_run && !m->check_only)
        code = plan_show(cli, m->what, buf_slice(&a.value));
    cli->changed |= !code && !m->dry_run;
    m->id = a.argument;
    m->epoch = code == CHANGED_ALREADY ? m->change.epoch : a.version;
    m->same = m->epoch == m->change.epoch;
    buf_release(&a.value);
    buf_release(&value);
    return code;
}
