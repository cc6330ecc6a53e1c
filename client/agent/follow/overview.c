/* overview.c - see overview.h. */
#include "client/agent/follow/overview.h"

void overview_cancel(struct overview *o)
{
    transfer_drop(&o->top);
    transfer_drop(&o->markers);
    transfer_drop(&o->label_file);
    transfer_drop(&o->head_file);
    for (unsigned i = 0; i < OVERVIEW_READS_MAX; i++)
        transfer_drop(&o->timelines[i]);
    o->offset = 0;
}

void overview_release(struct overview *o)
{
    overview_cancel(o);
    lineage_release(&o->lineage);
    *o = (struct overview){0};
}

static enum overview_result finish(struct overview *o, bool ok)
{
    overview_cancel(o);
    return ok ? OVERVIEW_DONE : OVERVIEW_FAILED;
}

/* Returns the listing's entry at `*offset` and moves on, or returns NULL. */
static const char *next_entry(const struct transfer *list, size_t *offset)
{
    const char *entry;

    if (*offset >= list->bytes.size)
        return NULL;
    entry = (const char *)list->bytes.data + *offset;
    *offset += strlen(entry) + 1;
    return entry;
}

static bool is_listed(const struct transfer *list, const char *name)
{
    size_t offset = 0;

    for (const char *entry; (entry = next_entry(list, &offset));)
        if (!strcmp(entry, name))
            return true;
    return false;
}

enum overview_result overview_read_markers(struct overview *o,
                                           struct transfers *t,
                                           struct follow_trouble *trouble)
{
    size_t offset = 0;

    if (!transfers_poll(t, &o->markers, FOLLOWER_LIST, ARCHIVE_MARKER_FOLDER))
        return OVERVIEW_PENDING;
    if (!transfer_check(o->markers, trouble))
        return finish(o, false);
    for (const char *entry; (entry = next_entry(o->markers, &offset));)
        lineage_add_marker(&o->lineage, entry);
    return finish(o, true);
}

/* Starts to read the next unknown timeline, if there is one and room for it. */
static void start_timeline(struct overview *o, struct transfers *t,
                           struct transfer **handle)
{
    size_t after = o->offset;
    uint32_t generation;

    for (const char *name; !*handle && (name = next_entry(o->top, &after));
         o->offset = after) {
        if (!archive_parse_timeline(name, &generation) ||
            lineage_find(&o->lineage, name))
            continue;
        transfers_poll(t, handle, FOLLOWER_GET,
                       archive_name_in(name, "timeline").text);
        if (!*handle)
            return;
    }
}

static void add_timeline(struct overview *o, const struct transfer *file)
{
    struct archive_name name = file->call.name;
    struct archive_timeline timeline;
    enum status rv =
        archive_timeline_decode(buf_slice(&file->bytes), &timeline);

    name.text[strlen(name.text) - strlen("/timeline")] = 0;
    if (rv == STATUS_OK)
        lineage_add_timeline(&o->lineage, name.text, &timeline);
    else if (file->status == STATUS_OK)
        follow_bad_file(&o->damage, file->call.name.text, rv);
}

static enum overview_result read_timelines(struct overview *o,
                                           struct transfers *t,
                                           struct follow_trouble *trouble)
{
    struct archive_lineage *l = &o->lineage;
    bool pending = false;

    if (!o->offset)
        o->damage.kind = STANDBY_TROUBLE_NONE;
    for (unsigned i = 0; i < OVERVIEW_READS_MAX; i++) {
        struct transfer **file = &o->timelines[i];

        if (*file && (*file)->state == TRANSFER_DONE) {
            if (!transfer_check(*file, trouble))
                return finish(o, false);
            add_timeline(o, *file);
            transfer_drop(file);
        }
        start_timeline(o, t, file);
        pending |= *file != NULL;
    }
    if (pending || o->offset < o->top->bytes.size)
        return OVERVIEW_PENDING;
    for (unsigned i = l->count; i--;)
        if (!is_listed(o->top, l->timelines[i].name.text))
            l->timelines[i] = l->timelines[--l->count];
    return overview_read_markers(o, t, trouble);
}

enum overview_result overview_read(struct overview *o, struct transfers *t,
                                   const char *timeline,
                                   struct follow_trouble *trouble)
{
    bool done = transfers_poll(t, &o->top, FOLLOWER_LIST, "");
    struct archive_point head;

    done &=
        transfers_poll(t, &o->markers, FOLLOWER_LIST, ARCHIVE_MARKER_FOLDER);
    done &= transfers_poll(t, &o->label_file, FOLLOWER_GET, ARCHIVE_LABEL_NAME);
    done &= transfers_poll(t, &o->head_file, FOLLOWER_GET,
                           archive_name_in(timeline, "head").text);
    if (!done)
        return OVERVIEW_PENDING;
    if (!transfer_check(o->top, trouble) ||
        !transfer_check(o->label_file, trouble) ||
        !transfer_check(o->head_file, trouble))
        return finish(o, false);
    o->has_label = archive_label_decode(buf_slice(&o->label_file->bytes),
                                        &o->label) == STATUS_OK;
    o->head = 0;
    if (archive_point_decode(buf_slice(&o->head_file->bytes), &head) ==
        STATUS_OK)
        o->head = head.sequence;
    return read_timelines(o, t, trouble);
}
