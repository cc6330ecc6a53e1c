/* plan.c - see plan.h. */
#include "client/cli/admin/plan.h"

#include "client/cli/admin/meta_request.h"
#include "client/cli/report.h"

enum { TRY_MS = 2000, PAUSE_MS = 100, MEASURE_MS = 1000 };

/* Requests the plan once and decodes it into `out`. Leaves the raw reply in
 * `a`, for error messages. */
static enum status ask(const struct survey *s, unsigned turn, uint64_t ms,
                       struct meta_request_answer *a, struct plan_reply *out)
{
    plan_reply_release(out);
    meta_request_ask(s, turn, OP_PLAN, slice_of("", 0), ms, a);
    if (!a->status && plan_reply_decode(buf_slice(&a->value), out))
        a->status = STATUS_BAD_MESSAGE;
    return a->status;
}

enum status plan_of(const struct survey *s, unsigned turn, uint64_t ms,
                    struct plan_reply *out)
{
    struct meta_request_answer a = {0};
    enum status rv = ask(s, turn, ms, &a, out);

    buf_release(&a.value);
    return rv;
}

int plan_ask(struct cli *cli, const char *what, struct plan_reply *out)
{
    uint64_t end = meta_request_now() + cli->timeout;
    struct meta_request_answer a = {0};
    int code = 0;

    *out = (struct plan_reply){0};
    for (unsigned turn = 0;; turn++) {
        struct survey s;
        code = survey_map(cli, &s);
        if (!code && !s.map)
            code = cli_fail(cli, what, COAT_NOT_INITIALISED, "");
        if (!code)
            (void)ask(&s, turn, MIN_OF(cli->timeout, (unsigned)TRY_MS), &a,
                      out);
        survey_release(&s);
        if (code || !meta_request_may_retry(&a) || meta_request_now() >= end)
            break;
        meta_request_pause(PAUSE_MS);
    }
    if (!code && a.status)
        code = meta_request_fail(cli, what, &a);
    buf_release(&a.value);
    return code;
}

void plan_measure(struct cli *cli, struct plan_reply *m)
{
    struct cli quiet = *cli;
    struct survey s;
    FILE *nowhere;
    unsigned copied = 0;

    for (unsigned i = 0; i < m->n; i++)
        copied += plan_is_copying(&m->lines[i]) || m->lines[i].bytes;
    nowhere = copied ? fopen("/dev/null", "w") : NULL;
    if (!nowhere)
        return;
    quiet.err = nowhere;
    quiet.timeout = MIN_OF(cli->timeout, (unsigned)MEASURE_MS);
    if (!survey_map(&quiet, &s) && s.map) {
        survey_nodes(&quiet, &s);
        for (unsigned i = 0; i < m->n; i++)
            plan_measure_line(&s, &m->lines[i]);
    }
    survey_release(&s);
    fclose(nowhere);
}

/* ---- output ---- */

void plan_progress(const struct plan_line *l, char text[PLAN_PROGRESS_SIZE])
{
    char bytes[16];

    text[0] = 0;
    size_format(l->copied, bytes);
    if (l->pass)
        snprintf(text, PLAN_PROGRESS_SIZE, ", pass %u, %s copied", l->pass,
                 bytes);
}

static void print_line(struct cli *cli, const struct plan_line *l)
{
    char of[16], progress[PLAN_PROGRESS_SIZE];

    plan_progress(l, progress);
    fprintf(cli->out, "%-8s %s%s", plan_when(l->kind), l->text, progress);
    if (l->bytes && plan_is_copying(l)) {
        size_format(l->bytes, of);
        fprintf(cli->out, " (%.0f%% of %s)",
                (double)l->come * 100 / (double)l->bytes, of);
    }
    fputc('\n', cli->out);
}

static void print_sum(struct cli *cli, const struct plan_reply *m)
{
    char bytes[16];

    size_format(plan_bytes_ahead(m), bytes);
    fprintf(cli->out, "%s%u step%s", m->cut ? "more than " : "", m->n,
            m->n == 1 ? "" : "s");
    if (plan_bytes_ahead(m))
        fprintf(cli->out, ", %s to copy", bytes);
    fprintf(cli->out, "; nothing was changed\n");
}

void plan_print_advice(struct cli *cli, const struct plan_reply *m)
{
    fflush(cli->out);
    if (m->advice[0] && cli->output != OUTPUT_JSON)
        fprintf(cli->err, "advice: %s\n", m->advice);
}

void plan_print(struct cli *cli, const struct plan_reply *m, bool dry_run)
{
    if (cli->output == OUTPUT_JSON) {
        json_print(plan_json(m), cli->out);
        return;
    }
    for (unsigned i = 0; i < m->n; i++)
        if (dry_run)
            fprintf(cli->out, "%-3u %s\n", i + 1, m->lines[i].text);
        else
            print_line(cli, &m->lines[i]);
    if (m->cut)
        fprintf(cli->out, "... and more\n");
    if (dry_run)
        print_sum(cli, m);
    else if (!m->n)
        fprintf(cli->out, "no changes are running or planned\n");
    plan_print_advice(cli, m);
    if (m->leaders[0])
        fprintf(cli->err, "note: %s\n", m->leaders);
}

int plan_show(struct cli *cli, const char *what, struct slice reply)
{
    struct plan_reply m;

    if (plan_reply_decode(reply, &m))
        return cli_error(cli, EXIT_REFUSED, "%s: cannot read the plan; the "
                         "cluster may run a different release", what);
    plan_measure(cli, &m);
    plan_print(cli, &m, true);
    plan_reply_release(&m);
    return 0;
}
