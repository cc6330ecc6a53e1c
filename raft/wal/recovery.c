/* recovery.c - from segment files to what the log holds. See recovery.h; the
 * argument why each rule is safe is in README.md, "Recovery". */
#include "raft/wal/recovery.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/planted.h"
#include "raft/wal/replay.h"
#include "raft/wal/scan.h"

struct file {
    uint64_t id;
    struct slice bytes;
    bool *unread; /* by block; NULL: the disk gave all of it */
    bool prepared;
};

struct wal_recovery {
    struct wal_options options;
    struct file *files;
    unsigned n;
    unsigned cap;
    unsigned used; /* files[0..used) have content or lie before such */
    struct wal_replay *replay;
    void (*prepare)(void *arg, uint64_t id); /* may be NULL */
    void *prepare_arg;
};

struct wal_recovery *wal_recovery_new(const struct wal_options *o)
{
    struct wal_recovery *r = xcalloc(1, sizeof *r);
    r->options = *o;
    r->replay = xcalloc(1, sizeof *r->replay);
    wal_replay_init(r->replay, o);
    return r;
}

void wal_recovery_free(struct wal_recovery *r)
{
    if (!r)
        return;
    if (r->replay)
        wal_replay_release(r->replay);
    free(r->replay);
    for (unsigned i = 0; i < r->n; i++)
        free(r->files[i].unread);
    free(r->files);
    free(r);
}

enum status wal_recovery_segment(struct wal_recovery *r, uint64_t id,
                                 struct slice bytes)
{
    struct wal_header h;
    enum wal_header_kind kind = wal_header_decode(bytes, &h);

    if (!id || id > WAL_SEGMENT_ID_MAX)
        return STATUS_INVALID;
    for (unsigned i = 0; i < r->n; i++)
        if (r->files[i].id == id)
            return STATUS_EXISTS;
    if (kind == WAL_HEADER_NEWER)
        return STATUS_WRONG_VERSION;
    if (kind == WAL_HEADER_OURS &&
        memcmp(h.log_id, r->options.log_id, WAL_LOG_ID_BYTES))
        return STATUS_WRONG_NODE;
    if (r->n == r->cap) {
        r->cap = r->cap ? r->cap * 2 : 32;
        r->files = xrealloc(r->files, r->cap * sizeof *r->files);
    }
    bytes.size = MIN_OF(bytes.size, (size_t)WAL_SEGMENT_MAX);
    r->files[r->n++] = (struct file){.id = id, .bytes = bytes};
    return STATUS_OK;
}

void wal_recovery_unread(struct wal_recovery *r, uint64_t id, uint64_t offset,
                         uint64_t size)
{
    for (unsigned i = 0; i < r->n; i++) {
        struct file *f = &r->files[i];
        uint64_t end = MIN_OF(offset + size, f->bytes.size);
        if (f->id != id || offset >= end)
            continue;
        if (!f->unread)
            f->unread = xcalloc(f->bytes.size / WAL_BLOCK + 1, 1);
        for (uint64_t b = offset / WAL_BLOCK; b * WAL_BLOCK < end; b++)
            f->unread[b] = true;
    }
}

void wal_recovery_on_use(struct wal_recovery *r,
                         void (*prepare)(void *arg, uint64_t id), void *arg)
{
    r->prepare = prepare;
    r->prepare_arg = arg;
}

static void use(const struct wal_recovery *r, const struct file *f)
{
    if (r->prepare && !f->prepared)
        r->prepare(r->prepare_arg, f->id);
    r->files[f - r->files].prepared = true;
}

static int by_id(const void *a, const void *b)
{
    const struct file *x = a, *y = b;
    return x->id < y->id ? -1 : x->id > y->id;
}

static struct wal_scan scan_of(const struct wal_recovery *r,
                               const struct file *f)
{
    use(r, f);
    return (struct wal_scan){
        .bytes = f->bytes,
        .log_id = r->options.log_id,
        .segment = f->id,
    };
}

/* Does anybody know what stood in these blocks? Not if the disk did not give
 * them; nor behind the end of a file, since all are made whole (W4). */
static bool known(const struct file *f, uint64_t from, uint64_t to)
{
    if (wal_blocks(to) > f->bytes.size)
        return PLANTED(TRUNCATED_IS_SHORT);
    for (uint64_t b = from / WAL_BLOCK; f->unread && b * WAL_BLOCK < to; b++)
        if (f->unread[b] && !PLANTED(UNREADABLE_IS_BLANK))
            return false;
    return true;
}

/* May a batch have been behind those that `s` has seen? `flags` are the last
 * one's. Each segment ends with a footer, and before that there is room for
 * one: so the block behind any other batch is there, and a batch that is
 * durable begins in it. Behind a footer the file may end; if it does not, a log
 * without room for another segment may have gone on there (W6). */
static bool may_follow(const struct file *f, struct wal_scan s, uint32_t flags)
{
    struct wal_header h;
    uint32_t from;

    return wal_scan_next(&s, &h, &from) ||
           (s.cut && !PLANTED(TRUNCATED_IS_SHORT)) ||
           ((!(flags & WAL_BATCH_FOOTER) || s.at < f->bytes.size) &&
            !known(f, s.at, (uint64_t)s.at + WAL_BLOCK));
}

/* The batch `h` is not good. Was it never finished? Then it was the very last
 * write. */
static bool is_torn(const struct file *f, const struct wal_scan *s,
                    const struct wal_header *h)
{
    return known(f, h->offset, (uint64_t)h->offset + h->length) &&
           !may_follow(f, *s, h->flags);
}

enum content {
    BLANK,   /* made in advance, or with an opening that was never finished */
    USED,
    UNKNOWN, /* nothing of its first block is left */
};

static enum content content_of(const struct wal_recovery *r,
                               const struct file *f)
{
    struct wal_scan s = scan_of(r, f);
    struct wal_header h;
    uint32_t from;

    if (wal_scan_next(&s, &h, &from))
        return h.offset > 0 ||
                       wal_body_good(&h, f->bytes.data, r->replay->key) ||
                       !is_torn(f, &s, &h)
                   ? USED
                   : BLANK;
    if (s.cut && !PLANTED(TRUNCATED_IS_SHORT))
        return USED;
    return known(f, 0, WAL_BLOCK) ? BLANK : UNKNOWN;
}

/* Files are used in the order of their ids (W4): those behind a blank one are
 * blank, too. One of which nobody can tell, behind the content, counts as
 * used. */
static unsigned count_used(const struct wal_recovery *r)
{
    unsigned used = r->n;

    while (used && content_of(r, &r->files[used - 1]) != USED)
        used--;
    while (used < r->n && content_of(r, &r->files[used]) == UNKNOWN)
        used++;
    return used;
}

/* The opening of the segment after this one, which says where this one ended.
 * It need not be `whole`: it was begun only after everything before it was
 * durable. */
static bool next_opening(const struct wal_recovery *r, const struct file *f,
                         struct wal_header *h, bool *whole)
{
    const struct file *next = f + 1;
    struct wal_scan s;

    if (next >= r->files + r->n || next->id != f->id + 1)
        return false;
    s = scan_of(r, next);
    if (!wal_scan_at(&s, 0, h) || !(h->flags & WAL_BATCH_OPENING))
        return false;
    *whole = wal_body_good(h, next->bytes.data, r->replay->key);
    return true;
}

/* The batch `h` was found where another was expected, or its number says that
 * some before it are gone. `whole_before`: up to the expected number, all
 * segments are here. */
static void account_gap(struct wal_replay *p, const struct wal_header *h,
                        uint32_t from, bool whole_before)
{
    uint64_t expected = p->last_batch + 1;
    bool first_block = from == 0 && h->offset > 0;

    if (!p->first_seen) {
        if (h->offset > 0 || !(h->flags & WAL_BATCH_OPENING)) {
            wal_replay_note(p, WAL_DAMAGE_OPENING, h->segment, 0, h->offset);
            wal_replay_lost(p, h->number - 1);
        }
        return;
    }
    if (first_block && whole_before && h->number == expected + 1) {
        /* Every segment begins with an opening, which says nothing new: the
         * one batch that is gone is that one. */
        wal_replay_note(p, WAL_DAMAGE_OPENING, h->segment, 0, h->offset);
        return;
    }
    if (h->offset > from)
        wal_replay_note(p, WAL_DAMAGE_HEADER, h->segment, from,
                        h->offset - from);
    if (h->number > expected)
        wal_replay_lost(p, h->number - 1);
}

/* Batches behind the last one are gone, nobody knows whose. `size` 0: nor how
 * many bytes. */
static void lose_end(struct wal_replay *p, uint64_t segment, uint32_t from,
                     uint32_t size, bool cut)
{
    wal_replay_note(p, cut ? WAL_DAMAGE_CUT : WAL_DAMAGE_HEADER, segment, from,
                    size);
    wal_replay_lost(p, p->last_batch + 1);
}

/* Is all that lies behind `s` a torn batch, which the next opening has cut? */
static bool ends_torn(const struct wal_recovery *r, const struct file *f,
                      struct wal_scan s)
{
    struct wal_header h;
    uint32_t from;

    return wal_scan_next(&s, &h, &from) && h.offset == from &&
           !wal_body_good(&h, f->bytes.data + h.offset, r->replay->key) &&
           is_torn(f, &s, &h);
}

/* Replay one segment; gives where its content ends. `last`: no younger one has
 * content, so an unreadable batch at its end was never finished. */
static uint32_t replay_segment(struct wal_recovery *r, const struct file *f,
                               bool whole_before, bool last)
{
    struct wal_replay *p = r->replay;
    struct wal_scan s = scan_of(r, f);
    struct wal_header h, next = {0};
    bool told = false; /* the next opening says who has lost something */
    bool has_end = next_opening(r, f, &next, &told);
    uint32_t from, end = next.prev_end, flags = 0;

    if (has_end)
        s.bytes.size = MIN_OF(s.bytes.size, end);
    s.number = p->last_batch;
    while (wal_scan_next(&s, &h, &from)) {
        const uint8_t *batch = f->bytes.data + h.offset;
        bool good = wal_body_good(&h, batch, p->key);

        account_gap(p, &h, from, whole_before);
        if (!good && last && !has_end && !PLANTED(TORN_IS_DAMAGE) &&
            (is_torn(f, &s, &h) || PLANTED(TORN_IN_THE_MIDDLE))) {
            wal_replay_note(p, WAL_DAMAGE_TORN, f->id, h.offset, h.length);
            return h.offset;
        }
        flags = h.flags;
        if (good)
            wal_replay_batch(p, &h, batch);
        else
            wal_replay_damaged(p, &h, batch);
    }
    s.bytes = f->bytes;
    if (has_end && s.at < end) {
        lose_end(p, f->id, s.at, end - s.at, f->bytes.size < end);
        if (!last || end > f->bytes.size)
            return s.at;
        /* Ours replaces the opening that proves it, and may be torn too: it
         * states the same end, and has no number of what may be read again. */
        p->last_batch = MAX_OF(p->last_batch, next.number - 1);
        return end;
    }
    if (!told && !ends_torn(r, f, s) && may_follow(f, s, flags))
        lose_end(p, f->id, s.at, 0,
                 s.cut || s.at + WAL_BLOCK > f->bytes.size);
    return s.at;
}

/* `f` NULL: there is no file. */
static void push_segment(struct wal_replay *p, const struct file *f)
{
    struct wal_segments *s = &p->segments;
    struct slice bytes = f ? f->bytes : slice_of(NULL, 0);
    struct wal_segment *one = wal_segments_push(s, bytes.size);
    uint32_t i = s->count - 1;

    one->missing = !f;
    one->worn = f && f->unread;
    p->bytes = xrealloc(p->bytes, s->count * sizeof *p->bytes);
    p->bytes[i] = bytes;
}

static void replay_all(struct wal_recovery *r)
{
    struct wal_replay *p = r->replay;
    bool whole_before = true;

    if (r->used) {
        p->segments.first = r->files[0].id;
        p->segments.needed = r->files[0].id;
    }
    for (unsigned i = 0; i < r->used; i++) {
        const struct file *f = &r->files[i];
        uint64_t before = p->last_batch;
        uint32_t end;

        while (p->segments.first + p->segments.count < f->id) {
            uint64_t id = p->segments.first + p->segments.count;
            wal_replay_note(p, WAL_DAMAGE_SEGMENT, id, 0, 0);
            push_segment(p, NULL);
            whole_before = false;
        }
        use(r, f);
        push_segment(p, f);
        end = replay_segment(r, f, whole_before, i + 1 == r->used);
        wal_segments_at(&p->segments, f->id)->end = end;
        if (p->last_batch == before && i + 1 < r->used)
            wal_replay_note(p, WAL_DAMAGE_SEGMENT, f->id, 0,
                            (uint32_t)f->bytes.size);
        whole_before = p->last_batch > before;
        p->last_segment = f->id;
    }
}

/* The files behind the last content: made in advance, never written, or with
 * an opening that did not get whole. They are used in the order of their ids,
 * so they must follow without a gap, have the right size and be readable. */
static void sort_blanks(struct wal_recovery *r, struct wal_recovered *out)
{
    struct wal_replay *p = r->replay;
    uint64_t expected = p->last_segment + 1;
    unsigned keep = r->used;

    if (keep < r->n && r->files[keep].id != expected) {
        /* Files are made in the order of their ids: one that is missing here
         * was there, and nobody knows what was in it. */
        wal_replay_note(p, WAL_DAMAGE_SEGMENT, expected, 0, 0);
        wal_replay_lost(p, p->last_batch + 1);
        p->last_segment = r->files[keep].id - 1;
        expected = r->files[keep].id;
        /* Keep the ids consecutive. */
        if (!p->segments.count)
            p->segments.first = expected;
        while (p->segments.first + p->segments.count < expected)
            push_segment(p, NULL);
    }
    while (keep < r->n && r->files[keep].id == expected &&
           !r->files[keep].unread &&
           r->files[keep].bytes.size == r->options.segment_bytes) {
        expected++;
        keep++;
    }
    p->ready_last = expected - 1;
    out->remove = xcalloc(r->n - keep + 1, sizeof *out->remove);
    /* Highest first: what is left never has a gap. */
    for (unsigned i = r->n; i > keep; i--)
        out->remove[out->n_remove++] = r->files[i - 1].id;
}

static int by_group(const void *a, const void *b)
{
    const struct wal_recovered_group *x = a, *y = b;
    return x->group < y->group ? -1 : x->group > y->group;
}

static void list_groups(struct wal_replay *p, struct wal_recovered *out)
{
    const struct wal_group *g;

    out->groups = xcalloc(p->groups.count + 1, sizeof *out->groups);
    for (uint32_t i = 0; (g = wal_groups_next(&p->groups, &i));) {
        struct wal_recovered_group *o = &out->groups[out->n_groups++];
        *o = (struct wal_recovered_group){
            .group = g->id,
            .quarantined = g->quarantined,
            .reason = g->reason,
            .term = g->term,
            .vote = g->vote,
            .first = g->log.first,
            .last = wal_group_last(g),
            .base_term = g->base_term,
            .reset_index = g->reset_index,
            .reset_term = g->reset_term,
        };
        memcpy(o->install_id, g->install_id, WAL_INSTALL_ID_BYTES);
    }
    qsort(out->groups, out->n_groups, sizeof *out->groups, by_group);
}

struct wal_recovered *wal_recovery_finish(struct wal_recovery *r)
{
    struct wal_recovered *out = xcalloc(1, sizeof *out);
    struct wal_replay *p = r->replay;

    if (r->n)
        qsort(r->files, r->n, sizeof *r->files, by_id);
    r->used = count_used(r);
    replay_all(r);
    sort_blanks(r, out);
    wal_replay_end(p);
    list_groups(p, out);
    out->damage = p->damage;
    out->n_damage = p->n_damage;
    p->damage = NULL;
    out->lost_unnamed = p->lost_to > p->opening;
    out->last_segment = p->last_segment;
    out->last_batch = p->last_batch;
    out->replay = p;
    r->replay = NULL;
    wal_recovery_free(r);
    return out;
}

void wal_recovered_free(struct wal_recovered *found)
{
    if (!found)
        return;
    wal_replay_release(found->replay);
    free(found->replay);
    free(found->groups);
    free(found->damage);
    free(found->remove);
    free(found);
}

struct wal_entry wal_recovered_entry(const struct wal_recovered *found,
                                     uint32_t group, uint64_t index)
{
    const struct wal_replay *p = found->replay;
    const struct wal_group *g = wal_groups_find(&p->groups, group);
    const struct wal_slot *s;
    const uint8_t *at;

    assert(g && wal_index_has(&g->log, index));
    s = wal_index_at(&g->log, index);
    at = p->bytes[s->segment - p->segments.first].data + s->offset;
    return (struct wal_entry){
        .term = s->term,
        .type = s->type,
        .data = slice_of(at + WAL_RECORD_BYTES, s->size),
    };
}

const char *wal_damage_text(enum wal_damage_kind kind)
{
    switch (kind) {
    case WAL_DAMAGE_TORN:
        return "an unfinished write at the end was discarded";
    case WAL_DAMAGE_BODY:
        return "a batch is damaged";
    case WAL_DAMAGE_HEADER:
        return "bytes of the log cannot be read";
    case WAL_DAMAGE_CUT:
        return "a file is too short: the end of its log is cut off";
    case WAL_DAMAGE_OPENING:
        return "the opening batch of a segment is lost";
    case WAL_DAMAGE_SEGMENT:
        return "a segment is missing";
    case WAL_DAMAGE_ORDER:
        return "records contradict each other";
    }
    return "unknown";
}
