/* facts.c - see facts.h. */
#include "client/cli/doctor/facts.h"

#include <stdlib.h>
#include <time.h>

#include "client/cli/admin/activity.h"
#include "client/cli/admin/meta_request.h"
#include "client/view/status.h"
#include "rpc/tls/secret.h"

enum { TRY_MS = 2000, PAUSE_MS = 50 };

static uint64_t wall_ms(void)
{
    struct timespec t;

    clock_gettime(CLOCK_REALTIME, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

/* Leaves out silent nodes, which would cost another timeout. */
static void gather_activity(const struct cli *cli, struct doctor_facts *f)
{
    struct survey up = f->survey;

    up.nodes = xcalloc(up.n_nodes + 1, sizeof *up.nodes);
    up.n_nodes = 0;
    for (unsigned i = 0; i < f->survey.n_nodes; i++) {
        const struct survey_node *n = &f->survey.nodes[i];
        if (n->answered && !status_is_foreign(n))
            up.nodes[up.n_nodes++] = *n;
    }
    f->asked_ms = wall_ms();
    if (up.n_nodes)
        cluster_activity_ask(&up, (struct activity_request){0},
                             MS(cli->timeout), &f->activity);
    f->now_ms = wall_ms();
    free(up.nodes);
}

/* Returns NULL, or the reason why `a` has no value. */
static const char *read_meta(const struct cli *cli, const struct survey *s,
                             enum op op, struct meta_request_answer *a)
{
    const uint64_t end = meta_request_now() + cli->timeout;

    if (!cli->denied && !survey_group(s, 0).leader)
        return "the meta group has no leader";
    for (unsigned turn = 0;; turn++) {
        meta_request_ask(s, turn, op, slice_of("", 0),
                         MIN_OF(cli->timeout, (unsigned)TRY_MS), a);
        if (!a->status)
            return NULL;
        if (!meta_request_may_retry(a) || meta_request_now() >= end)
            return a->why[0] ? a->why : status_text(a->status);
        meta_request_pause(PAUSE_MS);
    }
}

static void gather_meta(const struct cli *cli, struct doctor_facts *f)
{
    struct meta_request_answer a = {0};
    const char *why = read_meta(cli, &f->survey, OP_PLAN, &a);

    if (!why && plan_reply_decode(buf_slice(&a.value), &f->plan))
        why = "this release cannot read the plan";
    snprintf(f->plan_error, sizeof f->plan_error, "%.255s", why ?: "");
    if (f->survey.map->access_epoch) {
        why = read_meta(cli, &f->survey, OP_ACCESS_READ, &a);
        if (!why && rights_new(buf_slice(&a.value), &f->users))
            why = "this release cannot read the users";
        snprintf(f->users_error, sizeof f->users_error, "%.255s", why ?: "");
    }
    buf_release(&a.value);
}

int doctor_facts_gather(struct cli *cli, struct doctor_facts *f)
{
    int code = survey_map(cli, &f->survey);

    if (code)
        return code;
    if (!f->survey.map)
        return cli_fail(cli, "doctor", COAT_NOT_INITIALISED, "");
    survey_nodes_promptly(cli, &f->survey);
    status_ignore_foreign(&f->survey);
    f->denied = cli->denied;
    f->public_login = secret_file_is_public(cli->login.file);
    gather_activity(cli, f);
    gather_meta(cli, f);
    return 0;
}

void doctor_facts_release(struct doctor_facts *f)
{
    survey_release(&f->survey);
    cluster_activity_release(&f->activity);
    rights_free(f->users);
    plan_reply_release(&f->plan);
}
