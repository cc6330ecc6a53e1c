/* follower_rig.h - followers between an archive that is 80 ms away and a model
 * of a standby with two groups.
 *
 * Cut N of timeline T has the ID 100000 T + N. Each part of a file has ITEMS
 * items for each group. They must arrive once, and in order. */
#ifndef TESTS_UNIT_CLIENT_AGENT_FOLLOWER_RIG_H
#define TESTS_UNIT_CLIENT_AGENT_FOLLOWER_RIG_H

#include "tests/unit/test.h"

#include "client/agent/follower.h"
#include "proto/backup/copy_item.h"
#include "proto/backup/restore.h"
#include "proto/base/crc.h"
#include "proto/levels.h"
#include "proto/standby/replay.h"

enum { TICK_MS = 20, DISTANCE_MS = 80, FILES_MAX = 400, ITEMS = 3, BASE = 10 };
enum { PRIMARY = 1, STANDBY, RIVAL }; /* the first byte of a cluster's ID */

struct folder {
    struct archive_name names[FILES_MAX];
    struct buf files[FILES_MAX];
    unsigned count;
};

struct agent {
    struct follower *follower;
    struct folder spool;
    struct follower_transfer transfers[FOLLOWER_TRANSFERS_MAX];
    uint64_t due_ms[FOLLOWER_TRANSFERS_MAX];
    bool paused;
};

static struct {
    instant now;
    struct folder archive;
    bool near, unreachable, silent, spool_full, sync_fails;
    unsigned syncs;
    unsigned transfers[FOLLOWER_CREATE + 1], runs, requests;
    unsigned timeline, last, written; /* the primary's */
    struct standby_status status;
    struct replay_position positions[2];
    unsigned received[2];
    bool held[2], mute[2];
    instant shown;
    uint64_t least_pause_ms; /* from then to the next page */
    unsigned pages_left; /* until the groups stop answering */
    bool lossy;
    struct agent agents[2];
} w;

static struct standby_state *const role = &w.status.state;

/* ---- files ---- */

static struct buf *find(struct folder *f, const char *name)
{
    for (unsigned i = 0; i < f->count; i++)
        if (!strcmp(f->names[i].text, name))
            return &f->files[i];
    return NULL;
}

static struct buf *create(struct folder *f, const char *name)
{
    struct buf *file = find(f, name);

    if (!file) {
        assert_true(f->count < FILES_MAX);
        snprintf(f->names[f->count].text, sizeof f->names[0].text, "%s", name);
        file = &f->files[f->count++];
    }
    buf_clear(file);
    return file;
}

static const char *put(void *folder, const char *name, struct slice bytes)
{
    if (w.spool_full)
        return "no space";
    buf_append(create(folder, name), bytes.data, bytes.size);
    return NULL;
}

static bool get(void *folder, const char *name, struct buf *out)
{
    const struct buf *file = find(folder, name);

    if (file)
        buf_append(out, file->data, file->size);
    return file && file->size;
}

static void clear(void *folder)
{
    for (struct folder *f = folder; f->count;)
        buf_release(&f->files[--f->count]);
}

static const char *sync_all(void *folder UNUSED)
{
    w.syncs++;
    return w.sync_fails ? "cannot sync" : NULL;
}

static void list(const char *folder, struct buf *out)
{
    size_t size = strlen(folder);

    for (unsigned i = 0; i < w.archive.count; i++) {
        const char *name = w.archive.names[i].text;

        if (size ? strncmp(name, folder, size) != 0 : !strstr(name, "timeline"))
            continue;
        name += size + (size > 0);
        buf_append(out, name, strcspn(name, "/"));
        buf_u8(out, 0);
    }
}

/* ---- the primary ---- */

#define TIMELINE(number) archive_timeline_name(number, 0).text

static struct archive_point cut(unsigned timeline, unsigned sequence)
{
    return (struct archive_point){sequence, 100000 * timeline + sequence, 1};
}

static struct buf *archived(struct archive_name name)
{
    return create(&w.archive, name.text);
}

static struct buf *log_file(unsigned sequence)
{
    return find(&w.archive, archive_log_name(TIMELINE(1), sequence).text);
}

static void label(uint8_t cluster)
{
    archive_label_encode(&(struct archive_label){.cluster = {cluster}},
                         create(&w.archive, ARCHIVE_LABEL_NAME));
}

static void mark(uint64_t generation, uint8_t cluster)
{
    const struct archive_marker marker = {generation, {cluster}};

    archived(archive_marker_name(&marker));
}

/* It is a child of the last timeline unless `generation` is 0. */
static void start_timeline(uint64_t generation)
{
    struct archive_timeline t = {.start = cut(w.timeline + 1, w.last),
                                 .primary = {generation, {RIVAL}}};

    if (generation) {
        memcpy(t.parent, TIMELINE(w.timeline), sizeof t.parent);
        t.parent_cut = cut(w.timeline, w.last);
    }
    archive_timeline_encode(
        &t, archived(archive_name_in(TIMELINE(++w.timeline), "timeline")));
}

static void ship_file(unsigned parts)
{
    const struct archive_name timeline = archive_timeline_name(w.timeline, 0);
    const struct archive_point at = cut(w.timeline, ++w.last);
    const struct archive_log log = {
        .sequence = at.sequence, .number = at.id, .id = at.id, .time_ms = 1,
        .previous_id = at.id - 1, .catalog_sequence = 1, .parts = parts};

    for (unsigned part = 0; part <= parts; part++, w.written += ITEMS) {
        struct buf items = {0};

        for (unsigned i = 0; i < 2 * ITEMS; i++) {
            uint8_t key[9] = {'d'};
            put_u32(key + 5, w.written + i % ITEMS);
            copy_item_append(
                &(struct copy_item){COPY_GONE, 2 * part + i / ITEMS,
                                    slice_of(key, sizeof key), slice_str("")},
                &items);
        }
        if (part < parts)
            archive_part_encode(
                &log, part, buf_slice(&items),
                archived(archive_part_name(timeline.text, w.last, part)));
        else
            archive_log_encode(
                &log, slice_str(""), buf_slice(&items),
                archived(archive_log_name(timeline.text, w.last)));
        buf_release(&items);
    }
    archive_point_encode(&at, archived(archive_name_in(timeline.text, "head")));
}

static void ship(unsigned files)
{
    while (files--)
        ship_file(0);
}

/* ---- the standby ---- */

static enum status serve_meta(struct slice value, struct buf *out)
{
    struct standby_request r;

    assert_int_equal(standby_request_decode(value, &r), STATUS_OK);
    if (w.now.ms > w.status.archive.reported_ms + ARCHIVE_LEASE_MS)
        w.status.archive.agent = 0;
    if (standby_refusal(&w.status, &r))
        return STATUS_NOT_MET;
    if (standby_kind_takes_lease(r.kind)) {
        w.status.archive.agent = r.agent;
        w.status.archive.reported_ms = w.now.ms;
        role->trouble = r.trouble;
        role->can_write = r.can_write;
        memcpy(role->text, r.text, sizeof r.text);
        role->known_generation = MAX_OF(role->known_generation, r.generation);
    }
    for (unsigned i = 0; r.kind == STANDBY_END && i < 2; i++) {
        assert_int_equal(w.positions[i].sequence, r.position.cut.sequence + 1);
        assert_false(w.held[i]);
    }
    if (r.kind == STANDBY_BEGIN) {
        role->file = r.position;
        w.runs++;
    } else if (r.kind == STANDBY_END || r.kind == STANDBY_JUMP) {
        role->position = r.position;
        role->file = (struct standby_position){0};
    } else if (r.kind == STANDBY_DRAINED) {
        w.status.role.kind = CLUSTER_PROMOTING;
        w.status.role.generation = r.generation;
    } else if (r.kind == STANDBY_OBSERVE) {
        role->observer = r.agent;
    } else if (r.kind == STANDBY_RESUME) {
        role->draining = false;
    }
    standby_status_encode(&w.status, out);
    return STATUS_OK;
}

static enum status serve_group(unsigned g, struct slice value, struct buf *out)
{
    struct restore_request request;
    struct replay_span span;
    struct copy_item i;
    struct reader in;

    assert_int_equal(restore_request_decode(value, &request), STATUS_OK);
    replay_position_encode(w.positions[g], out);
    if (w.mute[g])
        return STATUS_UNAVAILABLE;
    if (request.what == RESTORE_POSITION)
        return STATUS_OK;
    if (!w.pages_left)
        return STATUS_UNAVAILABLE;
    w.pages_left--;
    in = reader_of(request.items);
    assert_int_equal(copy_item_read(&in, &i), STATUS_OK);
    assert_int_equal(replay_span_decode(i.key, &span), STATUS_OK);
    assert_int_equal(!span.hold, w.status.level < LEVEL_OF_STANDBY_CUTS);
    if (span.hold == REPLAY_SHOW) {
        assert_true(replay_position_compare(span.to, w.positions[!g]) <= 0);
        w.held[g] &= replay_position_compare(span.to, w.positions[g]) != 0;
        w.shown = w.now;
    }
    if (replay_position_compare(span.to, w.positions[g]) <= 0)
        return STATUS_OK;
    if (replay_position_compare(span.from, w.positions[g]))
        return STATUS_NOT_MET;
    assert_true(span.to.sequence <= role->file.cut.sequence + 1);
    while (reader_left(&in) && copy_item_read(&in, &i) == STATUS_OK)
        assert_int_equal(get_u32(i.key.data + 5), w.received[g]++);
    w.positions[g] = span.to;
    w.held[g] = span.hold;
    w.least_pause_ms = MIN_OF(w.least_pause_ms, w.now.ms - w.shown.ms);
    return STATUS_OK;
}

/* ---- agents ---- */

/* Their page sizes differ. The spool survives. */
static void restart_agent(unsigned number)
{
    static struct cluster_map map = {.n_groups = 2, .cluster = {STANDBY},
                                     .role.epoch = 1};
    struct agent *a = &w.agents[number];
    const struct follower_options options = {
        1 + number, MS(100), 50 + 50 * number,
        {put, get, clear, sync_all, &a->spool}, false};

    for (unsigned i = 0; i < SLOT_COUNT; i++)
        map.owner[i] = 1 + i % 2;
    follower_free(a->follower);
    memset(a->due_ms, 0, sizeof a->due_ms);
    a->follower = follower_new(&map, &options);
}

static void finish_transfer(struct agent *a, const struct follower_transfer *t)
{
    enum status status = STATUS_OK;
    struct buf bytes = {0};

    if (w.unreachable)
        status = STATUS_UNAVAILABLE;
    else if (t->kind == FOLLOWER_LIST)
        list(t->name.text, &bytes);
    else if (t->kind == FOLLOWER_CREATE)
        archived(t->name);
    else if (t->kind == FOLLOWER_GET && !get(&w.archive, t->name.text, &bytes))
        status = STATUS_NOT_FOUND;
    a->due_ms[t->ticket] = 0;
    follower_transferred(a->follower, t->ticket, status, buf_slice(&bytes));
    buf_release(&bytes);
}

/* Replies in reverse order. If lossy, loses some requests and some replies. */
static void serve_requests(struct follower *f)
{
    enum status status = STATUS_UNAVAILABLE;
    struct follower_request r;
    struct buf out = {0};
    unsigned fate;

    if (!follower_next_request(f, &r))
        return;
    fate = w.lossy ? (++w.requests * 2654435761U) >> 29 : 2;
    if (fate)
        status = r.group ? serve_group(r.group - 1, r.value, &out)
                         : serve_meta(r.value, &out);
    if (fate == 1)
        status = STATUS_UNAVAILABLE;
    serve_requests(f);
    follower_reply(f, r.ticket, status,
                   status ? slice_str("") : buf_slice(&out));
    buf_release(&out);
}

static void turn(struct agent *a)
{
    struct follower_transfer t;

    for (unsigned i = 0; !w.silent && i < FOLLOWER_TRANSFERS_MAX; i++)
        if (a->due_ms[i] && a->due_ms[i] <= w.now.ms)
            finish_transfer(a, &a->transfers[i]);
    follower_advance(a->follower, w.now);
    while (follower_next_transfer(a->follower, &t)) {
        a->transfers[t.ticket] = t;
        a->due_ms[t.ticket] = w.now.ms + (w.near ? 1 : DISTANCE_MS);
        w.transfers[t.kind]++;
    }
    serve_requests(a->follower);
}

static void run(unsigned ms)
{
    for (uint64_t end = w.now.ms + ms; w.now.ms < end; w.now.ms += TICK_MS)
        for (unsigned i = 0; i < 2; i++)
            if (w.agents[i].follower && !w.agents[i].paused)
                turn(&w.agents[i]);
}

static void must_catch_up(unsigned ms)
{
    w.pages_left = UINT32_MAX;
    run(ms);
    assert_int_equal(role->position.cut.id, cut(w.timeline, w.last).id);
    assert_int_equal(w.received[0], w.written);
    assert_int_equal(w.received[1], w.written);
}

static void must_stop(unsigned sequence, enum standby_trouble trouble,
                      const char *text)
{
    run(15000);
    assert_int_equal(role->position.cut.sequence, sequence);
    assert_false(role->file.cut.id);
    assert_int_equal(role->trouble, trouble);
    assert_non_null(strstr(role->text, text));
}

static void must_recover(void)
{
    must_catch_up(20000);
    assert_int_equal(role->trouble, STANDBY_TROUBLE_NONE);
}

static void begin_large_file(void)
{
    ship_file(6);
    w.pages_left = 5;
    run(1000);
    assert_int_equal(role->file.cut.sequence, w.last);
}

static int set_up(void **unused UNUSED)
{
    memset(&w, 0, sizeof w);
    w.last = BASE;
    w.status = (struct standby_status){
        .cluster = {STANDBY}, .level = FEATURE_LEVEL,
        .role = {.kind = CLUSTER_STANDBY, .epoch = 1, .lineage = {PRIMARY}},
        .state = {.interval_ms = 1000, .position.cut = cut(1, BASE)}};
    memcpy(role->position.timeline, TIMELINE(1), STANDBY_TIMELINE_BYTES);
    label(PRIMARY);
    start_timeline(0);
    restart_agent(0);
    must_catch_up(500);
    return 0;
}

static int tear_down(void **unused UNUSED)
{
    for (unsigned i = 0; i < 2; i++) {
        follower_free(w.agents[i].follower);
        clear(&w.agents[i].spool);
    }
    clear(&w.archive);
    return 0;
}

#endif
