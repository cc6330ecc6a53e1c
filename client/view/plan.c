/* plan.c - see plan.h. */
#include "client/view/plan.h"

bool plan_is_copying(const struct plan_line *l)
{
    return l->kind == PLAN_LINE_NOW && l->replica;
}

void plan_measure_line(const struct survey *s, struct plan_line *l)
{
    const struct map_group *g = map_group_find(s->map, l->group);
    const struct replica_status *r =
        plan_is_copying(l) ? survey_replica(s, l->node, l->group) : NULL;

    if (r && r->replica == l->replica && r->install_of) {
        l->bytes = r->install_of;
        l->come = r->install_bytes;
    } else if (g && l->kind == PLAN_LINE_NEXT && l->bytes) {
        l->bytes = MAX_OF(
            l->bytes,
            survey_group(s, (unsigned)(g - s->map->groups)).bytes);
    }
}

const char *plan_when(enum plan_line_kind kind)
{
    return kind == PLAN_LINE_NOW       ? "now"
           : kind == PLAN_LINE_WAITING ? "waiting"
                                       : "next";
}

void plan_progress_json(const struct plan_line *l, json_t *row)
{
    if (!l->pass)
        return;
    json_object_set_new(row, "pass", json_integer(l->pass));
    json_object_set_new(row, "bytes_copied", json_u64(l->copied));
}

uint64_t plan_bytes_ahead(const struct plan_reply *m)
{
    uint64_t bytes = 0;

    for (unsigned i = 0; i < m->n; i++)
        if (m->lines[i].kind == PLAN_LINE_NEXT)
            bytes += m->lines[i].bytes;
    return bytes;
}

json_t *plan_json(const struct plan_reply *m)
{
    json_t *j = json_object(), *lines = json_array();

    for (unsigned i = 0; i < m->n; i++) {
        const struct plan_line *l = &m->lines[i];
        json_t *row = json_object();
        json_object_set_new(row, "when", json_string(plan_when(l->kind)));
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
        if (l->bytes && plan_is_copying(l))
            json_object_set_new(row, "bytes_come", json_u64(l->come));
        if (l->move)
            json_object_set_new(row, "move", json_integer((json_int_t)l->move));
        plan_progress_json(l, row);
        json_array_append_new(lines, row);
    }
    json_object_set_new(j, "epoch", json_u64(m->epoch));
    json_object_set_new(j, "paused", json_boolean(m->paused));
    json_object_set_new(j, "complete", json_boolean(!m->cut));
    json_object_set_new(j, "bytes_to_copy", json_u64(plan_bytes_ahead(m)));
    json_object_set_new(j, "lines", lines);
    if (m->leaders[0])
        json_object_set_new(j, "leaders", json_string(m->leaders));
    if (m->advice[0])
        json_object_set_new(j, "advice", json_string(m->advice));
    return j;
}
