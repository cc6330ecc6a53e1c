/* time_gap.c - see time_gap.h. */
#include "client/cli/archive/time_gap.h"

#include <stdio.h>

#include "client/cli/archive/archive_reader.h"
#include "client/cli/archive/moment.h"
#include "proto/backup/backup_file.h"

enum { LATE_MS = 5000 }; /* a cut may be this late, as during a failover */

struct search {
    struct archive_index *index;
    const struct indexed_timeline *timeline;
    uint64_t ms;
    bool failed;
    uint64_t from_ms, to_ms; /* the gap */
};

/* Damage is left for the verification to report. */
static bool was_read(struct search *s, enum archive_read result)
{
    s->failed |= result == ARCHIVE_READ_FAILED;
    return result == ARCHIVE_READ_OK;
}

static bool read_cut(struct search *s, uint64_t sequence,
                     struct archive_log *out)
{
    return was_read(s,
                    archive_index_header(s->index, s->timeline, sequence, out));
}

/* Returns the setting --every as of `cut`; 0 if unknown. */
static uint64_t interval_at(struct search *s, const struct archive_log *cut)
{
    const struct indexed_base *base = s->timeline->bases;
    const uint64_t at = cut->catalog_sequence;
    struct archive_reader *r =
        archive_reader_new(s->index, s->timeline, at, at, 0);
    struct backup_manifest catalog = {0};
    struct archive_base record;
    enum archive_read result;
    uint64_t ms = 0;

    if (at < base->record.first)
        result = archive_index_base(s->index, base->record_name.text, &record,
                                    &r->catalog);
    else
        result = archive_reader_next(r) ? ARCHIVE_READ_OK : r->result;
    if (was_read(s, result) &&
        archive_catalog_decode(buf_slice(&r->catalog), &catalog) == STATUS_OK)
        ms = archive_catalog_settings(&catalog).interval_ms;
    backup_manifest_release(&catalog);
    archive_reader_free(r);
    return ms;
}

/* Returns true if a gap of this extent would affect the requested time. */
static bool would_matter(const struct search *s, uint64_t from_ms,
                         uint64_t to_ms)
{
    return to_ms > from_ms + LATE_MS && s->ms < to_ms + (to_ms - from_ms);
}

/* `b` is the cut after `a`. */
static bool is_gap(struct search *s, const struct archive_log *a,
                   const struct archive_log *b)
{
    const struct indexed_timeline *t =
        archive_timeline_at(s->timeline, b->sequence);
    uint64_t interval_ms;

    s->from_ms = a->time_ms;
    s->to_ms = b->time_ms;
    /* A promotion begins with the state of the parent cut. */
    if (t->file.start.sequence == a->sequence && t->file.start.time_ms <= s->ms)
        s->from_ms = MAX_OF(s->from_ms, t->file.start.time_ms);
    if (!would_matter(s, s->from_ms, s->to_ms))
        return false;
    interval_ms = interval_at(s, a);
    if (b->catalog_sequence != a->catalog_sequence) {
        const uint64_t new_ms = interval_at(s, b);
        interval_ms = MAX_OF(interval_ms, new_ms);
    }
    return s->ms > s->from_ms + interval_ms &&
           s->to_ms > s->from_ms + archive_idle_interval(interval_ms) + LATE_MS;
}

/* Walks back from the cut `b`. Only longer and longer gaps matter, so the steps
 * grow, and the number of files read is logarithmic. */
static bool find_before(struct search *s, struct archive_log b)
{
    const uint64_t first = s->timeline->bases->record.first;
    uint64_t step = 1;
    struct archive_log a;

    while (b.sequence > first && !s->failed) {
        step = MIN_OF(step, b.sequence - first);
        if (!read_cut(s, b.sequence - step, &a))
            return false;
        if (step > 1 && would_matter(s, a.time_ms, b.time_ms)) {
            step /= 2;
            continue;
        }
        if (step == 1 && is_gap(s, &a, &b))
            return true;
        b = a;
        step *= 2;
    }
    return false;
}

enum speed { SPEED_UNKNOWN, SPEED_NORMAL, SPEED_HALF };

/* Cuts are paced by a monotonic clock, so their spacing shows the speed of the
 * cluster's. Double speed proves nothing: load and a backlog look the same. */
static enum speed speed_between(const struct archive_log *a,
                                const struct archive_log *b,
                                uint64_t interval_ms)
{
    const uint64_t ms = b->time_ms - a->time_ms;
    const uint64_t idle_ms = archive_idle_interval(interval_ms);

    if (ms > interval_ms * 3 / 8 && ms < interval_ms * 5 / 8)
        return SPEED_HALF;
    if (ms < interval_ms * 3 / 2 || (!b->items && ms + interval_ms > idle_ms &&
                                     ms < idle_ms + interval_ms))
        return SPEED_NORMAL;
    return SPEED_UNKNOWN;
}

/* Returns true if, from cut `first` on, the clock runs at half speed before it
 * runs normally; `to_ms` says when. Distant cuts are only sampled. */
static bool find_half_speed(struct search *s, uint64_t first)
{
    enum { RUN = 4, SAMPLE = 2 * RUN }; /* one late cut cannot cause a run */
    const uint64_t last = s->timeline->last;
    uint64_t interval_ms = 0;
    enum speed speed = SPEED_UNKNOWN;
    struct archive_log a = {0}, b;
    unsigned run = 0;

    for (uint64_t at = first, n = 1; at <= last; at++, n++) {
        const enum speed before = speed;

        if (!read_cut(s, at, &b))
            return false;
        if (at == first || b.catalog_sequence != a.catalog_sequence)
            interval_ms = interval_at(s, &b);
        if (!interval_ms)
            return false;
        speed = a.sequence + 1 == at ? speed_between(&a, &b, interval_ms)
                                     : SPEED_UNKNOWN;
        run = speed == before ? run + 1 : 1;
        s->to_ms = b.time_ms;
        if (speed != SPEED_UNKNOWN && run == RUN)
            return speed == SPEED_HALF;
        if (speed == SPEED_UNKNOWN && n % SAMPLE == 0 && at + SAMPLE < last)
            at = MIN_OF(at + (at - first) / SAMPLE, last - SAMPLE);
        a = b;
    }
    return false;
}

static void check_speed(struct search *s, uint64_t first, struct time_gap *out)
{
    if (s->failed || !find_half_speed(s, first))
        return;
    out->kind = TIME_GAP_AHEAD;
    snprintf(out->text, sizeof out->text, "the cluster's clock was probably "
             "ahead at %s: it ran at half speed at '%s', as it does after a "
             "jump. The state that you want may bear a later time",
             moment_format(s->ms).text, moment_format(s->to_ms).text);
}

bool time_gap_find(struct archive_index *x, const struct indexed_timeline *t,
                   uint64_t ms, struct time_gap *out)
{
    struct search s = {.index = x, .timeline = t, .ms = ms};
    struct archive_log cut;
    uint64_t at;

    out->kind = TIME_GAP_NONE;
    if (ms < t->oldest_ms || ms >= t->newest_ms)
        return true;
    if (!archive_index_find(x, t, ms, &at))
        return false;
    if (!read_cut(&s, at, &cut) || cut.time_ms == ms ||
        !read_cut(&s, at + 1, &cut))
        return !s.failed;
    if (!find_before(&s, cut)) {
        check_speed(&s, at, out);
        return !s.failed;
    }
    out->kind = ms < s.to_ms ? TIME_GAP_AROUND : TIME_GAP_AHEAD;
    snprintf(out->text, sizeof out->text, "%s is %s a gap: there is no restore "
             "point between '%s' and '%s'. Either the cluster could take none, "
             "or its clock jumped ahead, and the state that you want bears a "
             "later time, up to '%s'", moment_format(ms).text,
             ms < s.to_ms ? "in" : "soon after", moment_format(s.from_ms).text,
             moment_format(s.to_ms).text,
             moment_format(s.to_ms + (ms - s.from_ms)).text);
    return !s.failed;
}
