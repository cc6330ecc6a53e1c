/* fake_watch.c - a fake node's watches; see fake_cluster.h. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "proto/op/watch.h"
#include "proto/slot.h"
#include "tests/unit/client/fake_cluster.h"

static void end_watch(struct fake_cluster *f, struct fake_watch *w,
                      enum status why)
{
    struct error_reply m = {.status = why, .hint = fake_hint(f, w->group)};
    struct frame_header h = {.id = w->id};
    struct buf b = {0};

    if (why == STATUS_UNAUTHENTICATED) /* a stranger is told nothing */
        m.hint = (struct hint){0};
    error_reply_encode(&m, &b);
    if (!conn_closing(w->conn))
        fake_send(w->conn, &h, MESSAGE_ERROR, &b);
    buf_release(&b);
    w->conn = NULL;
}

static bool wants(const struct fake_watch *w, const char *key)
{
    return w->whole ? !strcmp(key, w->begin)
                    : !strncmp(key, w->begin, strlen(w->begin));
}

/* The version that `group` has come to before change number `at` of the log;
 * `rest` further changes have the next one. */
static uint64_t version_of(const struct fake_cluster *f, unsigned group,
                           unsigned at, unsigned *rest)
{
    unsigned per = f->changes_per_version ? f->changes_per_version : 1, n = 0;
    uint64_t begun = 0;

    for (unsigned i = 0; i < at; i++) {
        const struct fake_change *c = &f->changes[i];
        if (c->group != group)
            continue;
        if (c->mark.kind) {
            begun = c->version;
            n = 0;
        } else {
            n++;
        }
    }
    *rest = n % per;
    return begun + n / per;
}

/* What is complete before change number `at` of the log? */
static uint64_t through_of(const struct fake_cluster *f, unsigned group,
                           unsigned at)
{
    unsigned rest;

    return version_of(f, group, at, &rest);
}

static uint32_t owned_by(const struct fake_cluster *f, unsigned group)
{
    uint8_t slots[SLOT_COUNT / 8] = {0};

    for (unsigned i = 0; i < SLOT_COUNT; i++)
        if (f->map->owner[i] == f->map->groups[group].id)
            slots[i / 8] |= (uint8_t)(1u << i % 8);
    return watch_owned(slots);
}

static uint32_t history_id(const struct fake_cluster *f,
                           const struct fake_watch *w)
{
    return f->rollbacks * 100 + w->group;
}

static void send_part(struct fake_cluster *f, struct fake_watch *w,
                      struct buf *b, unsigned at, uint32_t events)
{
    struct frame_header h = {.id = w->id, .type = MESSAGE_WATCH_PART,
                             .kind = FRAME_PART};
    struct slice s;

    watch_part_end(b, 0, through_of(f, w->group, at), 1, events);
    if (w->follows)
        watch_part_owned(b, 0, owned_by(f, w->group));
    if (w->anchored) {
        uint64_t head = through_of(f, w->group, f->n_changes);
        watch_part_anchor(b, (struct watch_anchor){head, history_id(f, w)});
    }
    s = buf_slice(b);
    if (!conn_closing(w->conn))
        assert_int_equal(conn_send(w->conn, &h, &s, 1, CONN_NORMAL),
                         STATUS_OK);
    buf_clear(b);
    watch_part_begin(b);
}

/* What change number `at` has found there. */
static void add_previous(const struct fake_cluster *f, unsigned at,
                         struct watch_event *e)
{
    const char *before = "";

    for (unsigned i = 0; i < at; i++)
        if (!strcmp(f->changes[i].key, f->changes[at].key))
            before = f->changes[i].value;
    e->flags = !*before                  ? WATCH_HAD_NOTHING
               : strcmp(before, "LARGE") ? WATCH_HAD_PREVIOUS
                                         : WATCH_HAD_LARGE;
    if (e->flags == WATCH_HAD_PREVIOUS)
        e->previous = slice_str(before);
}

static bool is_for(const struct fake_watch *w, const struct fake_change *c)
{
    if (c->group != w->group || c->version <= w->after)
        return false;
    return c->mark.kind ? w->slot == WATCH_ANY_SLOT || w->slot == c->slot
                        : wants(w, c->key);
}

static void add_mark(const struct fake_change *c, struct watch_event *e,
                     struct buf *value)
{
    buf_clear(value);
    watch_mark_encode(&c->mark, value);
    e->kind = c->mark.kind;
    e->value = buf_slice(value);
}

/* Tell all that is new to it, in parts as small as the node likes. */
static void tell(struct fake_cluster *f, struct fake_watch *w, bool first)
{
    unsigned most = w->node->part_events ? w->node->part_events : 1000;
    struct buf b = {0}, value = {0};
    uint32_t n = 0;

    watch_part_begin(&b);
    if (first) /* says from where, and nothing else */
        send_part(f, w, &b, w->at, 0);
    for (; w->at < f->n_changes; w->at++) {
        const struct fake_change *c = &f->changes[w->at];
        struct watch_event e = {.kind = c->value[0] ? CHANGE_PUT
                                                    : CHANGE_DELETE,
                                .key = slice_str(c->key),
                                .value = slice_str(c->value),
                                .version = c->version};
        if (!is_for(w, c))
            continue;
        if (n == most) {
            send_part(f, w, &b, w->at, n);
            n = 0;
        }
        if (c->mark.kind)
            add_mark(c, &e, &value);
        else if (w->previous)
            add_previous(f, w->at, &e);
        watch_event_encode(&e, &b);
        n++;
    }
    if (n || (f->marks && !first))
        send_part(f, w, &b, w->at, n);
    buf_release(&b);
    buf_release(&value);
}

static void tell_all(struct fake_cluster *f)
{
    for (unsigned i = 0; i < FAKE_WATCHES_MAX; i++)
        if (f->watches[i].conn && !f->watches[i].node->frozen)
            tell(f, &f->watches[i], false);
}

static void add(struct fake_cluster *f, const char *key, const char *value)
{
    struct fake_change *c = &f->changes[f->n_changes++];
    unsigned rest;

    assert_true(f->n_changes <= FAKE_LOG_MAX);
    *c = (struct fake_change){.group = fake_group(f, key)};
    c->version = version_of(f, c->group, f->n_changes - 1, &rest) + 1;
    snprintf(c->key, sizeof c->key, "%s", key);
    snprintf(c->value, sizeof c->value, "%s", value ? value : "");
}

void fake_change(struct fake_cluster *f, const char *key, const char *value)
{
    add(f, key, value);
    tell_all(f);
}

/* A mark is a version of its own, behind a version that is not complete. */
static void add_mark_to_log(struct fake_cluster *f, struct fake_change c)
{
    unsigned rest;
    uint64_t next = version_of(f, c.group, f->n_changes, &rest) + 2;

    assert_true(f->n_changes < FAKE_LOG_MAX);
    c.version = MAX_OF(next, c.version);
    f->changes[f->n_changes++] = c;
    tell_all(f);
}

void fake_take(struct fake_cluster *f, const char *key, unsigned to)
{
    unsigned from = fake_group(f, key), rest;
    uint64_t last = version_of(f, from, f->n_changes, &rest) + 1;
    uint64_t first =
        MAX_OF(version_of(f, to, f->n_changes, &rest) + 1, last + 1);
    uint32_t slot = slot_in(f->keyspace, slice_str(key)), left = 0;
    struct fake_change c = {.slot = slot};

    f->map->owner[slot] = f->map->groups[to].id;
    f->map->epoch++;
    for (unsigned i = 0; i < SLOT_COUNT; i++)
        left += f->map->owner[i] == f->map->groups[from].id;
    f->given = c;
    f->given.group = from;
    f->given.mark = (struct watch_mark){.kind = CHANGE_GIVEN, .last = last,
                                        .first = first, .left = left,
                                        .other = f->map->groups[to].id};
    c.group = to;
    c.version = first + 1;
    c.mark = f->given.mark;
    c.mark.kind = CHANGE_TAKEN;
    c.mark.left = 1;
    c.mark.other = f->map->groups[from].id;
    add_mark_to_log(f, c);
}

void fake_give(struct fake_cluster *f)
{
    add_mark_to_log(f, f->given);
}

void fake_sync(struct fake_cluster *f)
{
    if (f->n_synced == f->n_log)
        return;
    for (; f->n_synced < f->n_log; f->n_synced++) {
        const struct fake_write *w = &f->log[f->n_synced];
        add(f, w->key, w->is_delete ? NULL : w->value);
    }
    tell_all(f);
}

void fake_watch(struct fake_node *n, struct conn *c,
                const struct frame_header *h, struct slice payload)
{
    struct fake_cluster *f = n->cluster;
    struct stream_request m;
    struct watch_request r;
    struct fake_watch *w = f->watches;

    n->watches++;
    assert_int_equal(stream_request_decode(payload, &m), STATUS_OK);
    assert_int_equal(watch_decode(m.body, &r), STATUS_OK);
    while (w->conn)
        w++;
    assert_true(w < f->watches + FAKE_WATCHES_MAX);
    *w = (struct fake_watch){.node = n, .conn = c, .id = h->id,
                             .after = r.after, .whole = r.kind == WATCH_KEY,
                             .progress_ms = r.progress_ms,
                             .previous = r.flags & WATCH_PREVIOUS,
                             .follows = r.flags & WATCH_FOLLOWS,
                             .anchored = r.flags & WATCH_ANCHORED,
                             .slot = r.slot};
    if (!map_group_find(f->map, r.group)) {
        end_watch(f, w, STATUS_INVALID);
        return;
    }
    while (f->map->groups[w->group].id != r.group)
        w->group++;
    assert_true(r.begin.size < sizeof w->begin);
    if (r.begin.size)
        memcpy(w->begin, r.begin.data, r.begin.size);
    if (n->frozen)
        return;
    if (n->strangers) {
        n->strangers--;
        end_watch(f, w, STATUS_UNAUTHENTICATED);
        return;
    }
    if (f->leaders[w->group] != n->id || n->no_more_watches) {
        end_watch(f, w,
                  n->no_more_watches ? STATUS_TOO_MANY : STATUS_NOT_LEADER);
        return;
    }
    if (r.flags & WATCH_OWNER &&
        f->map->owner[r.slot] != f->map->groups[w->group].id) {
        end_watch(f, w, STATUS_MOVED);
        return;
    }
    if (r.anchor.id && r.anchor.id != history_id(f, w)) {
        end_watch(f, w, STATUS_COMPACTED);
        return;
    }
    if (r.flags & WATCH_FROM_NOW) {
        w->at = f->n_changes;
        w->after = 0;
    }
    tell(f, w, true);
}

void fake_watch_cancel(struct fake_node *n, struct conn *c, uint64_t id)
{
    struct fake_cluster *f = n->cluster;

    n->cancels++;
    for (unsigned i = 0; i < FAKE_WATCHES_MAX; i++)
        if (f->watches[i].conn == c && (!id || f->watches[i].id == id))
            f->watches[i].conn = NULL;
}

void fake_end_watches(struct fake_cluster *f, unsigned group, enum status why)
{
    for (unsigned i = 0; i < FAKE_WATCHES_MAX; i++)
        if (f->watches[i].conn && f->watches[i].group == group)
            end_watch(f, &f->watches[i], why);
}
