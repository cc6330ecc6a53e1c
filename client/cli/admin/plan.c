/* plan.c - see plan.h. */
#include "client/cli/admin/plan.h"

#include "client/cli/admin/meta_request.h"
#include "client/cli/report.h"

enum { TRY_MS = 2000, PAUSE_MS = 100, MEASURE_MS = 1000 };

/* Keeps `a` for who wants to say what went wrong. */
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
        if (code || !meta_request_is_open(&a) || meta_request_now() >= end)
            break;
        meta_request_pause(PAUSE_MS);
    }
    if (!code && a.status)
        code = meta_request_fail(cli, what, &a);
    buf_release(&a.value);
    return code;
}

static bool is_made(const struct plan_line *l)
{
    return l->kind == PLAN_LINE_NOW && l->replica;
}

/* How much has come of a replica that is made; or how much a coming one will
 * copy: nodes know that better than the plan, which goes by what is flushed. */
static void measure(const struct survey *s, struct plan_line *l)
{
    const struct map_group *g = map_group_find(s->map, l->group);
    const struct replica_status *r =
        is_made(l) ? survey_replica(s, l->node, l->group) : NULL;

    if (r && r->replica == l->replica && r->install_of) {
        l->bytes = r->install_of;
        l->come = r->install_bytes;
    } else if (g && l->kind == PLAN_LINE_NEXT && l->bytes) {
        l->bytes = MAX_OF(
            l->bytes,
            survey_group(s, (unsigned)(g - s->map->groups)).bytes);
    }
}

void plan_measure(struct cli *cli, struct plan_reply *m)
{
    struct cli quiet = *cli;
    struct survey s;
    FILE *nowhere;
    unsigned copied = 0;

    for (unsigned i = 0; i < m->n; i++)
        copied += is_made(&m->lines[i]) || m->lines[i].bytes;
    nowhere = copied ? fopen("/dev/null", "w") : NULL;
    if (!nowhere)
        return;
    quiet.err = nowhere;
    quiet.timeout = MIN_OF(cli->timeout, (unsigned)MEASURE_MS);
    if (!survey_map(&quiet, &s) && s.map) {
        survey_nodes(&quiet, &s);
        for (unsigned i = 0; i < m->n; i++)
            measure(&s, &m->lines[i]);
    }
    survey_release(&s);
    fclose(nowhere);
}

/* ---- showing ---- */

static const char *when(enum plan_line_kind kind)
{
    return kind == PLAN_LINE_NOW       ? "now"
           : kind == PLAN_LINE_WAITING ? "waiting"
                                       : "next";
}

void plan_progress(const struct plan_line *l, char text[PLAN_PROGRESS_SIZE])
{
    char bytes[16];

    text[0] = 0;
    size_format(l->copied, bytes);
    if (l->pass)
        snprintf(text, PLAN_PROGRESS_SIZE, ", pass %u, %s copied", l->pass,
                 bytes);
}

void plan_progress_json(const struct plan_line *l, json_t *row)
{
    if (!l->pass)
        return;
    json_object_set_new(row, "pass", json_integer(l->pass));
    json_object_set_new(row, "bytes_copied", json_u64(l->copied));
}

/* What is still to be copied. */
static uint64_t bytes_ahead(const struct plan_reply *m)
{
    uint64_t bytes = 0;

    for (unsigned i = 0; i < m->n; i++)
        if (m->lines[i].kind == PLAN_LINE_NEXT)
            bytes += m->lines[i].bytes;
    return bytes;
}

static void print_json(struct cli *cli, const struct plan_reply *m)
{
    json_t *j = json_object(), *lines = json_array();

    for (unsigned i = 0; i < m->n; i++) {
        const struct plan_line *l = &m->lines[i];
        json_t *row = json_object();
        json_object_set_new(row, "when", json_string(when(l->kind)));
        json_object_set_new(row, "text", json_string(l->text));
        if (l->node)
            json_object_set_new(row, "node", json_integer(l->node));
        if (l->group || l->replica)
            json_object_set_new(row, "group", json_integer(l->group));
        if (l->replica)
            json_object_set_new(row, "replica", json_u64(l->replica));
        if (l->in_ms)
            json_object_set_new(row, "in_ms",
                                json_integer((json_int_t)l->in_ms));
        if (l->bytes)
            json_object_set_new(row, "bytes", json_u64(l->bytes));
        if (l->bytes && is_made(l))
            json_object_set_new(row, "bytes_come", json_u64(l->come));
        if (l->move)
            json_object_set_new(row, "move", json_integer((json_int_t)l->move));
        plan_progress_json(l, row);
        json_array_append_new(lines, row);
    }
    json_object_set_new(j, "epoch", json_u64(m->epoch));
    json_object_set_new(j, "paused", json_boolean(m->paused));
    json_object_set_new(j, "complete", json_boolean(!m->cut));
    json_object_set_new(j, "bytes_to_copy", json_u64(bytes_ahead(m)));
    json_object_set_new(j, "lines", lines);
    json_print(j, cli->out);
}

static void print_line(struct cli *cli, const struct plan_line *l)
{
    char of[16], progress[PLAN_PROGRESS_SIZE];

    plan_progress(l, progress);
    fprintf(cli->out, "%-8s %s%s", when(l->kind), l->text, progress);
    if (l->bytes && is_made(l)) {
        size_format(l->bytes, of);
        fprintf(cli->out, " (%.0f%% of %s)",
                (double)l->come * 100 / (double)l->bytes, of);
    }
    fputc('\n', cli->out);
}

static void print_sum(struct cli *cli, const struct plan_reply *m)
{
    char bytes[16];

    size_format(bytes_ahead(m), bytes);
    fprintf(cli->out, "%s%u step%s", m->cut ? "more than " : "", m->n,
            m->n == 1 ? "" : "s");
    if (bytes_ahead(m))
        fprintf(cli->out, ", %s to copy", bytes);
    fprintf(cli->out, "; nothing was changed\n");
}

void plan_print(struct cli *cli, const struct plan_reply *m, bool dry_run)
{
    if (cli->output == OUTPUT_JSON) {
        print_json(cli, m);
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
