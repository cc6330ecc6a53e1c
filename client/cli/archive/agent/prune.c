/* prune.c - see prune.h. */
#include "client/cli/archive/agent/prune.h"

#include <assert.h>

#include "proto/base/log.h"

struct timeline {
    const char *name;
    struct storage_list list;
    bool is_oldest;   /* of those that are not protected */
    bool has_parent;  /* whose bases need all of this log */
    uint64_t kept;    /* see lineage_walk_back() */
    bool anchored;    /* has the verified anchor */
    size_t keep_from; /* base records before this entry are deleted */
    uint64_t oldest_ms;
};

static bool is_protected(struct prune *p, const char *timeline)
{
    int order = strcmp(timeline, p->timeline);

    return order > 0 || (order < 0 && p->protects(p, timeline));
}

static bool delete_folder(struct prune *p, const char *name)
{
    struct location *l = p->location;

    if (storage_delete_folder(l->storage, name, &l->error))
        return false;
    log_info("pruned", "folder=%s", name);
    p->deleted = true;
    return true;
}

static bool find_anchor(struct prune *p, struct timeline *t)
{
    bool has_earlier = !t->is_oldest;
    struct archive_name anchor = {""};
    uint64_t anchor_ms = 0, first;
    size_t anchor_at = 0;
    uint32_t tag;

    for (size_t i = 0; i < t->list.count; i++) {
        const char *entry = t->list.entries[i].name;
        struct archive_base base;
        enum storage_result rv;

        if (!archive_parse_base_record(entry, &first, &tag))
            continue;
        rv = location_read_base(
            p->location, archive_name_in(t->name, entry).text, &base, NULL);
        if (rv == STORAGE_FAILED)
            return false;
        if (!rv && base.exact > t->kept)
            break;
        if (!rv && !t->oldest_ms)
            t->oldest_ms = base.exact_ms;
        if (!rv && is_protected(p, t->name))
            break;
        if (!rv && base.exact_ms > p->cutoff_ms) {
            p->next_ms = MIN_OF(p->next_ms, base.exact_ms);
            break;
        }
        if (!rv && has_earlier) { /* otherwise there is nothing to delete */
            anchor = archive_base_name(t->name, first, tag);
            anchor_ms = base.exact_ms;
            anchor_at = i;
        }
        has_earlier = true;
    }
    if (anchor.text[0] && p->verify(p, anchor.text) && p->has_lease(p) &&
        !is_protected(p, t->name)) {
        t->anchored = true;
        t->keep_from = anchor_at;
        t->oldest_ms = anchor_ms;
    }
    return true;
}

static bool delete_records(struct prune *p, const struct timeline *t)
{
    struct location *l = p->location;
    uint64_t first;
    uint32_t tag;

    assert(!is_protected(p, t->name));
    for (size_t i = 0; i < t->keep_from; i++) {
        const char *entry = t->list.entries[i].name;
        if (!archive_parse_base_record(entry, &first, &tag))
            continue;
        if (storage_delete(l->storage, archive_name_in(t->name, entry).text,
                           &l->error))
            return false;
        p->expired = true;
    }
    return true;
}

/* A record sorts after its base, which is the entry `at`. */
static bool keeps_record(const struct timeline *t, size_t at, uint64_t first,
                         uint32_t tag)
{
    uint64_t other_first;
    uint32_t other_tag;

    for (size_t i = MAX_OF(at, t->keep_from); i < t->list.count; i++)
        if (archive_parse_base_record(t->list.entries[i].name, &other_first,
                                      &other_tag) &&
            other_first == first && other_tag == tag)
            return true;
    return false;
}

/* Asks for the record by name, in case the listing has omitted it. */
static bool delete_unrecorded(struct prune *p, const char *timeline,
                              uint64_t first, uint32_t tag)
{
    struct location *l = p->location;
    struct buf byte = {0};
    enum storage_result rv = storage_get_range(
        l->storage, archive_base_record_name(timeline, first, tag).text, 0, 1,
        &byte, &l->error);

    buf_release(&byte);
    if (rv != STORAGE_MISSING)
        return rv == STORAGE_OK;
    return delete_folder(p, archive_base_name(timeline, first, tag).text);
}

static bool delete_bases(struct prune *p, const struct timeline *t)
{
    uint64_t first;
    uint32_t tag;

    for (size_t i = 0; i < t->list.count; i++)
        if (archive_parse_base(t->list.entries[i].name, &first, &tag) &&
            !keeps_record(t, i, first, tag) &&
            !delete_unrecorded(p, t->name, first, tag))
            return false;
    return true;
}

static bool delete_log(struct prune *p, const struct timeline *t)
{
    struct location *l = p->location;
    struct storage_list folders;
    uint64_t first, sequence;
    bool found = false, ok;
    uint32_t tag;

    for (size_t i = t->keep_from; !found && i < t->list.count; i++)
        found =
            archive_parse_base_record(t->list.entries[i].name, &first, &tag);
    if (!found)
        return true;
    ok = !storage_list(l->storage, archive_name_in(t->name, "log").text,
                       &folders, &l->error);
    for (size_t i = 0; ok && i < folders.count; i++)
        if (archive_parse_folder(folders.entries[i].name, &sequence) &&
            sequence + ARCHIVE_FOLDER_CUTS <= first)
            ok = delete_folder(p, archive_folder_name(t->name, sequence).text);
    storage_list_release(&folders);
    return ok;
}

/* `expired`: a later timeline has the anchor. */
static bool prune_timeline(struct prune *p, struct timeline *t, bool expired)
{
    struct location *l = p->location;

    if (storage_list(l->storage, t->name, &t->list, &l->error))
        return false;
    if (!p->has_lease(p))
        return true;
    if (expired) {
        assert(strcmp(t->name, p->timeline) < 0);
        p->expired = true;
        t->keep_from = t->list.count;
        return delete_records(p, t) && delete_folder(p, t->name);
    }
    if (!find_anchor(p, t))
        return false;
    if (is_protected(p, t->name))
        return true;
    /* Bases give way only to a verified one that covers the retention. */
    assert(t->anchored || !t->keep_from);
    assert(!t->anchored || t->keep_from < t->list.count);
    assert(!t->anchored || t->oldest_ms <= p->cutoff_ms);
    if (!delete_records(p, t) || !delete_bases(p, t))
        return false;
    /* A log within the retention stays, even if no base is listed for it. */
    return !t->oldest_ms || t->oldest_ms > p->cutoff_ms || t->has_parent ||
           delete_log(p, t);
}

static bool is_timeline(const struct storage_entry *entry)
{
    uint32_t generation;

    return entry->is_folder && archive_parse_timeline(entry->name, &generation);
}

static bool may_prune(struct prune *p, const struct storage_entry *entry)
{
    return is_timeline(entry) && !is_protected(p, entry->name);
}

/* Prunes within the timelines, back to the one with the anchor. Sets `*expired`
 * to the number of entries before that one. */
static bool prune_retained(struct prune *p, const struct storage_list *top,
                           size_t *expired)
{
    struct lineage_walk walk = {0};
    bool ok = true, unbroken = false;
    size_t oldest = 0;

    while (oldest < top->count && !may_prune(p, &top->entries[oldest]))
        oldest++;
    for (size_t i = top->count; ok && !*expired && i--;) {
        struct timeline t = {.name = top->entries[i].name,
                             .is_oldest = i == oldest};
        int order = strcmp(t.name, p->timeline);
        struct archive_timeline file;

        if (order > 0 || !is_timeline(&top->entries[i]))
            continue;
        if (location_read_timeline(p->location, t.name, &file) ==
            STORAGE_FAILED)
            return false;
        t.kept = lineage_walk_back(&walk, t.name, &file);
        t.has_parent = storage_list_has(top, file.parent);
        ok = prune_timeline(p, &t, false);
        *expired = t.anchored ? i : 0;
        unbroken = order == 0 || (unbroken && t.kept != UINT64_MAX);
        if (unbroken && t.oldest_ms) {
            p->oldest_ms = t.oldest_ms;
            p->inherits = order < 0;
        }
        storage_list_release(&t.list);
    }
    return ok;
}

bool prune_run(struct prune *p)
{
    struct location *l = p->location;
    struct storage_list top;
    size_t expired = 0;
    bool ok = !storage_list(l->storage, "", &top, &l->error);

    p->deleted = p->expired = false;
    p->next_ms = UINT64_MAX;
    ok = ok && prune_retained(p, &top, &expired);
    /* Oldest first, because a base needs the logs of its descendants. */
    for (size_t i = 0; ok && i < expired; i++) {
        struct timeline t = {.name = top.entries[i].name};

        if (may_prune(p, &top.entries[i]))
            ok = prune_timeline(p, &t, true);
        storage_list_release(&t.list);
    }
    storage_list_release(&top);
    return ok;
}

bool prune_oldest(struct prune *p, uint64_t limit_ms)
{
    bool ok = true;

    while (ok && !p->expired && p->next_ms <= limit_ms) {
        assert(p->next_ms > p->cutoff_ms);
        p->cutoff_ms = p->next_ms;
        ok = prune_run(p);
    }
    return ok;
}
