/* watch_filter.c - see watch_filter.h. */
#include "node/core/watch/watch_filter.h"

#include "node/core/watch/move_marks.h"
#include "node/machine/ops/machine_flush.h"
#include "proto/op/sparse_string.h"

struct watch_event watch_filter_of(const struct watch *w,
                                   const struct watch_event *e)
{
    struct watch_event out = *e;

    if (watch_is_mark(e->kind))
        return move_marks_view(e);
    if (e->kind == CHANGE_STEP)
        return (struct watch_event){.kind = e->kind, .value = e->value,
                                    .version = e->version};
    /* Older libraries would fail on a longer value, so it is omitted. */
    if (out.value.size > VALUE_BYTES_MAX || out.type == SPARSE_LISTED_TYPE) {
        out.value = slice_of(NULL, 0);
        out.type = LAYOUT_TYPE_PAGED;
    }
    if (w->keys_only) {
        out.value = slice_of(NULL, 0);
        if (out.type == LAYOUT_TYPE_PAGED)
            out.type = LAYOUT_TYPE_BYTES;
    }
    watch_event_limit(&out, (w->previous ? CONTENT_PREVIOUS : 0) |
                                (w->documents ? CONTENT_DOCUMENTS : 0));
    out.notes &= (w->documents ? WATCH_HAD_DOCUMENT : 0) |
                 (w->ends ? WATCH_CONTINUED : 0);
    if (e->key.size + out.value.size + out.previous.size >
        KEY_BYTES_MAX + (size_t)VALUE_BYTES_MAX) {
        out.flags = WATCH_HAD_LARGE;
        out.previous = slice_of(NULL, 0);
    }
    return out;
}

bool watch_filter_lacks_document(const struct watch *w,
                                 const struct watch_event *e)
{
    return w->documents && !(e->notes & WATCH_LISTED) &&
           ((e->kind == CHANGE_PUT && e->type == LAYOUT_TYPE_JSON) ||
            (w->previous && e->notes & WATCH_HAD_DOCUMENT));
}

bool watch_filter_is_unlisted(const struct watch *w,
                              const struct watch_event *e)
{
    return e->type == LAYOUT_TYPE_PAGED || watch_filter_lacks_document(w, e) ||
           (w->previous && !e->flags && e->kind < CHANGE_DEED);
}

bool watch_filter_concerns(const struct watch *w, uint32_t keyspace,
                           const struct watch_event *e)
{
    if (e->version <= w->after || (e->kind == CHANGE_DEED && !w->key_events))
        return false;
    if (e->kind >= CHANGE_END)
        return (e->kind == CHANGE_END ? w->ends : w->steps) &&
               keyspace == w->range.keyspace &&
               !change_is_bound(e->kind, e->value.size);
    if (change_is_flush(e->kind, e->key))
        return keyspace == w->range.keyspace;
    return watch_is_mark(e->kind)
               ? move_marks_for(w, e) != MARK_OF_OTHERS
               : watch_range_has(&w->range, keyspace, e->key);
}

const char *watch_filter_error(const struct watch *w, enum recent_read kind,
                               const struct watch_event *e)
{
    if (watch_is_mark(e->kind))
        return move_marks_for(w, e) == MARK_ENDS
                   ? "slots have moved, and this client library cannot follow "
                     "them"
                   : NULL;
    if (change_is_flush(e->kind, e->key))
        return "the keyspace was flushed, and its former keys are not known";
    if (w->keys_only || e->kind >= CHANGE_END)
        return NULL;
    if (kind == RECENT_LARGE)
        return "a value was too large for the history";
    if (watch_filter_lacks_document(w, e))
        return "a document was not recorded, or was too large for the history";
    return watch_filter_is_unlisted(w, e)
               ? "previous values are not kept that far back"
               : NULL;
}

const char *watch_filter_stored_error(const struct watch *w,
                                      const struct watch_event *e)
{
    struct watch_event accepted = *e;

    accepted.notes |= w->may_omit ? WATCH_LISTED : 0;
    if (e->type != LAYOUT_TYPE_PAGED || (w->previous && !e->flags))
        return watch_filter_error(w, RECENT_EVENT, &accepted);
    return w->keys_only || w->may_omit
               ? NULL
               : "the stream omits the value of a large string that was "
                 "edited in place";
}
