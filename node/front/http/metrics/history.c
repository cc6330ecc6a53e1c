/* history.c - see history.h. */
#include "node/front/http/metrics/history.h"

#include "node/core/history/history_vitals.h"
#include "node/front/http/exposition.h"

static void write_archive(struct exposition *x, const struct archive_vitals *a)
{
    expose_begin(x, "coatcheck_archive_lag_seconds", "gauge",
                 "Age of the archive's newest restore point.");
    if (a->interval_ms)
        expose_us(x, NULL, a->lag_ms * 1000);
    expose_begin(x, "coatcheck_archive_restorable_timestamp_seconds", "gauge",
                 "Time of the archive's oldest and newest restore point.");
    if (a->interval_ms && a->newest_ms) {
        expose_us(x, LABELS("point", "oldest"), a->oldest_ms * 1000);
        expose_us(x, LABELS("point", "newest"), a->newest_ms * 1000);
    }
    expose_begin(x, "coatcheck_archive_base_timestamp_seconds", "gauge",
                 "Time of the archive's newest base.");
    if (a->base_ms)
        expose_us(x, NULL, a->base_ms * 1000);
    expose_begin(x, "coatcheck_archive_cuts_total", "counter",
                 "Attempts to create a restore point: valid or void.");
    if (a->interval_ms) {
        expose(x, LABELS("result", "valid"), a->valid_cuts);
        expose(x, LABELS("result", "void"), a->void_cuts);
    }
}

static void write_standby(struct exposition *x, const struct standby_vitals *v)
{
    expose_begin(x, "coatcheck_cluster_role", "gauge",
                 "1 for the cluster's role, as this node knows it.");
    for (enum cluster_role r = 0; v->has_role && r <= CLUSTER_ROLE_LAST; r++)
        expose(x, LABELS("role", cluster_role_name(r)), r == v->role);
    expose_begin(x, "coatcheck_standby_lag_seconds", "gauge",
                 "Age of a standby's data; 0 in other roles.");
    if (v->has_lag)
        expose_us(x, NULL, v->lag_ms * 1000);
}

void history_metrics_write(const struct history_vitals *v, struct buf *out)
{
    struct exposition x = {.out = out};

    expose_begin(&x, "coatcheck_history_bytes", "gauge",
                 "Size of the changes that this node stores: streams, "
                 "unarchived, or trimmed and awaiting a compaction.");
    expose(&x, LABELS("kind", "streams"), v->event_bytes);
    expose(&x, LABELS("kind", "unarchived"), v->image_bytes);
    expose(&x, LABELS("kind", "trimmed"), v->trimmed_bytes);
    expose_begin(&x, "coatcheck_history_limit_bytes", "gauge",
                 "Limit for streams and unarchived changes together "
                 "(history-mib).");
    expose(&x, NULL, v->bytes_max);
    write_archive(&x, &v->archive);
    write_standby(&x, &v->standby);
}
