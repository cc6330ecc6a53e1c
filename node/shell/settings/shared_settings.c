/* shared_settings.c - see shared_settings.h. */
#include "node/shell/settings/shared_settings.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static void add(struct shared_settings *s, const char *name, const char *value)
{
    assert(s->n < ARRAY_LEN(s->rows));
    s->rows[s->n++] =
        (struct shared_setting){slice_str(name), slice_str(value)};
}

static int by_place(const void *x, const void *y)
{
    const struct skipped_entry *a = x, *b = y;

    if (a->group != b->group)
        return a->group < b->group ? -1 : 1;
    return a->index < b->index ? -1 : a->index > b->index;
}

/* Sorts the entries, because their order has no effect. */
static void format_skipped(const struct node_options *o, char *to, size_t size)
{
    struct skipped_entry all[SKIPPED_ENTRIES_MAX];
    size_t at = 0;

    memcpy(all, o->skipped, sizeof all);
    qsort(all, ARRAY_LEN(all), sizeof *all, by_place);
    snprintf(to, size, "unset");
    for (unsigned i = 0; i < ARRAY_LEN(all); i++)
        if (all[i].index)
            at += (size_t)snprintf(to + at, size - at, "%s%" PRIu32 ":%" PRIu64,
                                   at ? "," : "", all[i].group, all[i].index);
}

void shared_settings_list(const struct node_options *o,
                          struct shared_settings *out)
{
    const struct value_limit value = {o->value_steps, 0};

    out->n = 0;
    snprintf(out->election_ms, sizeof out->election_ms, "%u",
             o->election_ms ? o->election_ms : ELECTION_MS_DEFAULT);
    snprintf(out->value_mib, sizeof out->value_mib, "%zu",
             value_limit_bytes(value) >> 20);
    format_skipped(o, out->skipped, sizeof out->skipped);
    add(out, "election-ms", out->election_ms);
    add(out, "initial-value-mib", out->value_mib);
    add(out, "skip-entry", out->skipped);
    if (!o->redis_listen.host[0])
        return;
    add(out, "redis-mode", o->redis_standalone ? "standalone" : "cluster");
    add(out, "redis-ordered", o->redis_ordered ? "on" : "off");
    add(out, "redis-outage-error",
        o->redis_loading ? "loading" : "clusterdown");
    if (o->redis_sentinel_listen.host[0])
        add(out, "redis-sentinel-spread",
            o->redis_sentinel_spread ? "on" : "off");
}
