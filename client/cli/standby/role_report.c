/* role_report.c - see role_report.h. */
#include "client/cli/standby/role_report.h"

#include <inttypes.h>

#include "client/cli/archive/moment.h"
#include "client/cli/report.h"
#include "client/cli/words.h"
#include "client/view/survey.h"
#include "proto/standby/diagnosis.h"

enum { SKEW_WARNING_MS = 60000 };

static bool has_successor(const struct standby_status *s)
{
    return standby_id_is_known(s->state.successor.cluster) &&
           (s->role.kind != CLUSTER_STANDBY || standby_awaits_successor(s));
}

static void print_row(const char *label, const char *text, FILE *out)
{
    fprintf(out, "%-11s ", label);
    text_escape_controls(slice_str(text), out);
    fputc('\n', out);
}

static void print_id(const char *label, const uint8_t *id, FILE *out)
{
    char text[33];

    id_format(id, text);
    print_row(label, text, out);
}

void role_report_print(const struct standby_status *s, FILE *out)
{
    const struct standby_diagnosis d = standby_diagnose(s);
    char text[96];

    print_id("cluster", s->cluster, out);
    print_row("role", cluster_role_name(s->role.kind), out);
    if (s->role.kind == CLUSTER_DEMOTING)
        snprintf(text, sizeof text, "refused; they resume within %" PRIu64
                 " s unless the switch finishes", standby_seconds_to_resume(s));
    else
        snprintf(text, sizeof text, "%s%s",
                 standby_takes_writes(s) ? "accepted" : "refused",
                 standby_fence_caveat(s));
    print_row("writes", text, out);
    if (has_successor(s))
        print_id("successor", s->state.successor.cluster, out);
    if (d.time_ms) {
        print_row("data as of", moment_format(d.time_ms).text, out);
        time_format(d.lag_ms, text);
        print_row("lag", text, out);
    }
    if (s->state.parent.cut.id)
        print_row("took over", moment_format(s->state.parent.cut.time_ms).text,
                  out);
    if (s->role.kind == CLUSTER_PRIMARY && s->has_standby)
        print_row("standby", "announced in the archive", out);
    print_row("state", d.text, out);
    if (d.advice)
        print_row("next", d.advice, out);
}

static json_t *id_json(const uint8_t *id)
{
    char text[33];

    id_format(id, text);
    return json_string(text);
}

static json_t *position_json(const struct standby_position *p)
{
    json_t *j;

    if (!p->cut.id)
        return json_null();
    j = json_pack("{so so}", "sequence", json_u64(p->cut.sequence), "time_ms",
                  json_u64(p->cut.time_ms));
    json_set_bytes(j, "timeline", slice_str(p->timeline));
    return j;
}

json_t *role_report_json(const struct standby_status *s)
{
    struct standby_diagnosis d;
    json_t *j;

    if (!s)
        return json_null();
    d = standby_diagnose(s);
    j = json_pack(
        "{so ss sb sb sb sb so so so so so}", "cluster", id_json(s->cluster),
        "role", cluster_role_name(s->role.kind), "writable",
        standby_takes_writes(s), "loading",
        s->loading || s->role.catching_up, "draining",
        s->state.draining, "agent", s->archive.agent != 0, "generation",
        json_u64(s->role.generation), "successor",
        has_successor(s) ? id_json(s->state.successor.cluster) : json_null(),
        "position", position_json(&s->state.position), "lag_ms",
        d.time_ms ? json_u64(d.lag_ms) : json_null(), "took_over",
        position_json(&s->state.parent));
    json_object_set_new(j, "has_standby", json_boolean(s->has_standby));
    json_object_set_new(j, "startup_wait_ms", json_u64(s->startup_wait_ms));
    json_set_bytes(j, "state", slice_str(d.text));
    json_object_set_new(j, "advice",
                        d.advice ? json_string(d.advice) : json_null());
    return j;
}

static void print_loss(const struct standby_status *s, const char *name,
                       bool without_archive, FILE *out)
{
    const struct standby_diagnosis d = standby_diagnose(s);
    char text[33];

    time_format(d.lag_ms, text);
    fprintf(out, "%s has all writes up to %s (%s ago)\n", name,
            moment_format(d.time_ms).text, text);
    fprintf(out, "a promotion loses later writes, %s they are in the archive\n",
            without_archive ? "even if" : "unless");
    if (standby_awaits_successor(s)) {
        id_format(s->state.successor.cluster, text);
        fprintf(out, "warning: it handed its role to cluster %s, which may be "
                     "taking writes\n", text);
    }
    if (s->state.advanced_ms > d.time_ms + SKEW_WARNING_MS) {
        time_format(s->state.advanced_ms - d.time_ms, text);
        fprintf(out, "warning: its last cut arrived %s late; if its clock is "
                     "that far ahead, keys will expire too early\n", text);
    }
}

void role_report_loss(const struct standby_status *s, const char *name,
                      bool without_archive, FILE *out)
{
    const bool deposed = s->role.kind == CLUSTER_DEPOSED;

    if (deposed)
        fprintf(out, "%s was deposed, and has all its own writes\na promotion "
                "loses those of the cluster that replaced it\n", name);
    else
        print_loss(s, name, without_archive, out);
    if (without_archive && (deposed ? s->archive.fence_ms : s->state.fence_ms))
        fputs("warning: without the archive, --fence does not ensure that the "
              "old primary has stopped; this cluster inherits the fence, so "
              "run `coatcheck archive start --fence off` afterwards\n", out);
    fflush(out);
}
