/* growth.c - see growth.h. */
#include "client/cli/archive/growth.h"

enum {
    DAY_MS = 86400000,
    /* A prime, so that the samples of some weeks differ in the time of day. */
    SAMPLES_MAX = 23,
};

struct sample {
    uint64_t first, last; /* the cuts that count */
    double cuts, files, bytes;
};

static void add_folder(struct sample *s, const struct storage_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct storage_entry *e = &list->entries[i];
        uint64_t sequence, part;
        bool is_log = archive_parse_log(e->name, &sequence);

        if ((!is_log && !archive_parse_part(e->name, &sequence, &part)) ||
            sequence < s->first || sequence > s->last)
            continue;
        s->cuts += is_log;
        s->files++;
        s->bytes += (double)e->size;
    }
}

static bool sample_log(struct archive_index *x,
                       const struct indexed_timeline *t, struct sample *s)
{
    const uint64_t lowest = s->first / ARCHIVE_FOLDER_CUTS;
    const uint64_t folders = s->last / ARCHIVE_FOLDER_CUTS - lowest + 1;
    const uint64_t count = MIN_OF(folders, (uint64_t)SAMPLES_MAX);
    struct storage_transfer transfers[SAMPLES_MAX];
    struct storage_list lists[SAMPLES_MAX];
    bool ok = true;

    for (uint64_t i = 0; i < count; i++) {
        uint64_t folder = lowest + (2 * i + 1) * folders / (2 * count);
        uint64_t cut = MAX_OF(folder * ARCHIVE_FOLDER_CUTS, s->first);
        const char *owner = archive_timeline_at(t, cut)->name.text;

        storage_start_list(&transfers[i], x->storage,
                           archive_folder_name(owner, cut).text, &lists[i]);
    }
    for (uint64_t i = 0; i < count; i++) {
        if (storage_wait(&transfers[i]) != STORAGE_OK) {
            x->error = transfers[i].error;
            ok = false;
        }
        add_folder(s, &lists[i]);
        storage_list_release(&lists[i]);
    }
    return ok;
}

/* Returns the time between bases. Assumes the agent's default until there are
 * two, not counting one that a promotion has caused. */
static uint64_t base_interval_ms(const struct indexed_timeline *t,
                                 uint64_t keep_ms)
{
    const unsigned own = t->n_bases - t->n_inherited;
    const uint64_t last_ms = t->bases[t->n_bases - 1].record.exact_ms;
    uint64_t ms = keep_ms ? MIN_OF(keep_ms, (uint64_t)DAY_MS) : DAY_MS;

    if (own > 1 && last_ms > t->bases[t->n_inherited].record.exact_ms + own)
        ms = (last_ms - t->bases[t->n_inherited].record.exact_ms) / (own - 1);
    return MAX_OF(ms, t->newest_ms - MIN_OF(t->newest_ms, last_ms));
}

static uint64_t rounded(double value)
{
    return value < 1e18 ? (uint64_t)(2 * value + 1) / 2 : (uint64_t)1e18;
}

bool archive_growth_estimate(struct archive_index *x,
                             const struct indexed_timeline *t,
                             struct archive_growth *out)
{
    const struct archive_base *oldest = &t->bases[0].record;
    const double base = (double)t->bases[t->n_bases - 1].record.bytes;
    const double base_days =
        (double)base_interval_ms(t, x->label.keep_ms) / DAY_MS;
    struct sample s = {.first = oldest->exact + 1, .last = t->last};
    double scale, kept_days;

    *out = (struct archive_growth){0};
    if (s.first > s.last || t->newest_ms <= oldest->exact_ms)
        return true;
    if (!sample_log(x, t, &s))
        return false;
    if (s.cuts < 1)
        return true;
    scale = (double)(s.last - oldest->exact) / s.cuts * DAY_MS /
            (double)(t->newest_ms - oldest->exact_ms);
    /* A base stays until the next one is older than the retention. */
    kept_days = (double)x->label.keep_ms / DAY_MS + base_days;
    *out = (struct archive_growth){
        .known = true, .log_bytes = rounded(s.bytes * scale),
        .log_files = rounded(s.files * scale),
        .base_bytes = rounded(base / base_days),
        .full_bytes =
            rounded(base + (s.bytes * scale + base / base_days) * kept_days)};
    return true;
}
