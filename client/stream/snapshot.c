/* snapshot.c - see snapshot.h. */
#include "client/stream/snapshot.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/base/headroom.h"
#include "proto/codec/codec.h"
#include "proto/slot_set.h"

enum {
    GENTLE_ATTEMPTS = 2, /* before writers are paused */
    QUICK_ATTEMPTS = 16, /* that follow each other without a delay */
    DELAY_MS = 10,
    DELAY_DOUBLINGS = 7,
    KEEP_MS = SNAPSHOT_SPARE_MS / 3,
    IDLE_TICKS = 100,
    PART_BYTES = 16, /* in a cursor */
};

/* ---- requests ---- */

static enum status submit(struct snapshot_part *p, struct snapshot_ref ref,
                          const char *keyspace, const struct operation *o,
                          coat_on_reply *on_reply, void *user, uint64_t *id)
{
    const struct snapshot *s = p->snapshot;
    struct coat_client *c = s->flow.client;
    struct operate_request m = {.keyspace = slice_str(keyspace),
                                .operation = *o};
    const unsigned timeout = ref.step == SNAPSHOT_USE && s->o.patience
                                 ? s->o.patience
                                 : s->o.timeout;
    uint8_t room[SNAPSHOT_REF_BYTES];
    struct buf payload = {0};
    enum status rv;
    int slot;

    if (!c || !c->routes.map)
        return STATUS_CLOSED;
    slot = p->group ? flow_slot_of(c, p->group)
                    : routes_slot(&c->routes, m.keyspace, buf_slice(&s->tag));
    slot = MAX_OF(slot, 0);
    ref.group = p->group;
    ref.id = s->id;
    ref.clock = s->clock_ms;
    snapshot_attach(&m.operation, &ref, room);
    operate_request_encode(&m, &payload);
    rv = flow_submit(c, REQUEST_OPERATE, p->group, (uint16_t)slot,
                     CONSISTENCY_LINEARIZABLE, buf_slice(&payload),
                     timeout, 0, on_reply, user, id);
    if (ref.step == SNAPSHOT_DROP && c->closing)
        (void)leave_send(c, (uint16_t)slot, buf_slice(&payload));
    c->drops_views |= ref.step == SNAPSHOT_DROP;
    buf_release(&payload);
    return rv;
}

enum status snapshot_submit(struct snapshot_part *p, const char *keyspace,
                            const struct operation *o, coat_on_reply *on_reply,
                            void *user, uint64_t *id)
{
    const struct snapshot_ref ref = {SNAPSHOT_USE, .node = p->node,
                                     .version = p->version};

    return submit(p, ref, keyspace, o, on_reply, user, id);
}

/* Returns true if the part has no view, and a page that is not its last. */
static bool is_cut_off(const struct snapshot_part *p, struct scan_page *page)
{
    return !p->node && !scan_page_decode(buf_slice(&p->bytes), page) &&
           page->flags & SCAN_PAGE_MORE;
}

static enum status send_step(struct snapshot_part *p, struct snapshot_ref ref,
                             coat_on_reply *on_reply, uint64_t *id)
{
    struct operation o = {OP_SCAN, .key = slice_str("-"),
                          .value = buf_slice(&p->snapshot->scan)};
    struct buf narrow = {0};
    struct scan_page page;
    struct scan scan;
    enum status rv;

    /* Changes beyond the page that was read do not matter. */
    if (is_cut_off(p, &page) && !scan_decode(o.value, &scan)) {
        *(scan.flags & SCAN_REVERSE ? &scan.begin : &scan.end) = page.next;
        scan_encode(&scan, &narrow);
        o.value = buf_slice(&narrow);
    }
    rv = submit(p, ref, p->snapshot->keyspace, &o, on_reply, p, id);
    buf_release(&narrow);
    return rv;
}

/* Sends a KEEP or DROP for every view. If it is lost, the view expires. */
static void tell_all(struct snapshot *s, enum snapshot_step step, bool resume)
{
    for (unsigned i = 0; s->has_views && i < s->n; i++) {
        struct snapshot_part *p = &s->parts[i];
        const struct snapshot_ref ref = {
            step, .node = p->node,
            .version = step == SNAPSHOT_KEEP ? p->version : resume};
        uint64_t id;

        (void)send_step(p, ref, NULL, &id);
    }
    s->has_views &= step != SNAPSHOT_DROP;
}

static void forget_parts(struct snapshot *s)
{
    for (unsigned i = 0; i < s->n; i++) {
        if (s->flow.client)
            flow_end(s->flow.client, s->parts[i].asked);
        buf_release(&s->parts[i].bytes);
    }
    free(s->parts);
    s->parts = NULL;
    s->n = s->pending = 0;
}

/* ---- attempts ---- */

static coat_on_reply on_step;

/* The caller must not use `s` afterwards. */
static void finish(struct snapshot *s, enum status why, const char *detail)
{
    s->taken = !why;
    s->failed = why;
    snprintf(s->detail, sizeof s->detail, "%s", detail);
    s->next = instant_add(engine_now(s->flow.client), MS(KEEP_MS));
    if (why) {
        tell_all(s, SNAPSHOT_DROP, true);
        forget_parts(s);
    }
    if (s->o.on_taken)
        s->o.on_taken(s->o.user);
}

/* Fails the attempt for a reason that pausing writers does not remove. */
static void delay(struct snapshot *s, uint64_t ms, const char *why)
{
    s->conflict = true;
    s->wait_ms = MAX_OF(s->wait_ms, ms);
    snprintf(s->detail, sizeof s->detail, "no snapshot was taken: %s", why);
}

static void begin_round(struct snapshot *s, enum snapshot_step step)
{
    s->step = step;
    for (unsigned i = 0; i < s->n; i++) {
        struct snapshot_part *p = &s->parts[i];
        const struct snapshot_ref ref = {step, .version = p->version};

        if (send_step(p, ref, on_step, &p->asked) == STATUS_OK)
            s->pending++;
        else
            delay(s, DELAY_MS, "the client has too many requests");
    }
}

static void begin_attempt(struct snapshot *s)
{
    struct coat_client *c = s->flow.client;
    const struct cluster_map *map = c->routes.map;
    bool gentle = s->conflicts < GENTLE_ATTEMPTS;

    forget_parts(s);
    s->parts = xcalloc(map->n_groups, sizeof *s->parts);
    for (unsigned i = 0; i < map->n_groups; i++)
        if (s->tag.size ? !i : flow_slot_of(c, map->groups[i].id) >= 0)
            s->parts[s->n++] = (struct snapshot_part){
                s, .group = s->tag.size ? 0 : map->groups[i].id};
    gentle |= s->n == 1 && !s->o.everything;
    s->id = rng_next(&c->rng);
    s->conflict = s->is_throttled = false;
    s->clock_ms = s->entries = s->bytes = s->wait_ms = 0;
    s->keyspace_id = s->first_end_ms = UINT64_MAX;
    s->has_views = !gentle || !s->o.small_entries;
    begin_round(s, !gentle        ? SNAPSHOT_HOLD
                   : s->has_views ? SNAPSHOT_PIN
                                  : SNAPSHOT_READ);
}

/* Delays double, so that a group has saved enough pause time for a slow
 * attempt. A conflict is retried at once, because transactions stay paused. */
static void retry(struct snapshot *s)
{
    struct coat_client *c = s->flow.client;
    instant now = engine_now(c);

    if (!s->wait_ms)
        delay(s, ++s->conflicts % QUICK_ATTEMPTS ? 0 : 1,
              "the groups could not all be paused at the same time");
    tell_all(s, SNAPSHOT_DROP, s->wait_ms > 1);
    if (s->wait_ms > 1) {
        unsigned doublings = MIN_OF(s->delays, (unsigned)DELAY_DOUBLINGS);

        s->wait_ms += rng_below(&c->rng, (uint64_t)DELAY_MS << doublings);
        s->delays++;
    }
    /* Only its attempts count, so one that can never succeed still ends. */
    if (s->is_throttled && !s->o.timeout && !s->o.patience)
        s->deadline = instant_add(s->deadline, MS(s->wait_ms));
    if (s->wait_ms)
        map_fetch_want(c);
    s->conflict = false;
    s->next = instant_add(now, MS(s->wait_ms));
    if (!s->wait_ms && !instant_reached(engine_active_now(c), s->deadline))
        begin_attempt(s);
}

/* Returns true if `a` precedes the place at which a page ends. */
static bool precedes(const struct snapshot *s, struct slice a, struct slice end)
{
    return (slice_compare(a, end) < 0) != !!(s->o.scan.flags & SCAN_REVERSE);
}

/* Returns true if the pages of a READ have all the entries that are wanted: the
 * whole range, or enough of them before the first place where a page ends. */
static bool has_enough(const struct snapshot *s)
{
    struct slice end = {0};
    struct scan_record record;
    struct scan_page page;
    uint64_t entries = 0;

    if (!s->o.patience)
        return s->entries < s->o.small_entries && s->bytes < s->o.small_bytes;
    for (unsigned i = 0; i < s->n; i++)
        if (is_cut_off(&s->parts[i], &page) &&
            (!end.data || precedes(s, page.next, end)))
            end = page.next;
    for (unsigned i = 0; end.data && i < s->n; i++) {
        if (s->o.scan.listing.delimiter.size && entries < s->o.small_entries)
            entries = 0; /* all groups may have the same prefixes */
        if (!scan_page_decode(buf_slice(&s->parts[i].bytes), &page))
            while (scan_page_record(&page, &record))
                entries += precedes(s, record.key, end);
    }
    return !end.data || entries >= s->o.small_entries;
}

static void end_round(struct snapshot *s)
{
    const bool first = s->step < SNAPSHOT_CHECK;
    const bool alone = s->n == 1 && !s->o.everything;
    uint64_t ownership = 0;

    for (unsigned i = 0; i < s->n; i++)
        ownership ^= s->parts[i].ownership;
    if (!s->conflict && !s->tag.size && ownership != scan_ownership_all())
        delay(s, DELAY_MS, "a slot move is taking too long");
    /* Only views can expire a key that is due by another group's time. */
    if (!s->conflict && s->step == SNAPSHOT_READ &&
        (!has_enough(s) || (!alone && s->first_end_ms <= s->clock_ms))) {
        s->o.small_entries = 0;
        begin_attempt(s);
    } else if (s->conflict) {
        retry(s);
    } else if (!first || alone) {
        finish(s, STATUS_OK, "");
    } else {
        begin_round(s, s->step == SNAPSHOT_HOLD || s->o.everything
                           ? SNAPSHOT_RELEASE
                           : SNAPSHOT_CHECK);
    }
}

/* Returns false if the reply is malformed. */
static bool take_state(struct snapshot_part *p, const struct coat_reply *reply)
{
    struct snapshot *s = p->snapshot;
    struct slice value = slice_of(reply->value.data, reply->value.size);
    struct scan_page page = {.clock_ms = reply->clock,
                             .ownership = reply->deadline};
    struct reader r = reader_of(value);

    if (s->step == SNAPSHOT_READ) {
        if (scan_page_decode(value, &page) != STATUS_OK)
            return false;
        s->entries +=
            page.flags & SCAN_PAGE_MORE ? s->o.small_entries : page.records;
        s->bytes += value.size;
        s->first_end_ms = MIN_OF(s->first_end_ms, reply->deadline);
    } else if (!(p->node = reader_u32(&r)) ||
               reader_left(&r) != SLOT_SET_BYTES) {
        return false;
    }
    buf_append(&p->bytes, r.at, reader_left(&r));
    p->group = (uint32_t)((uint64_t)reply->number >> 32);
    p->version = reply->version;
    p->ownership = page.ownership;
    s->clock_ms = MAX_OF(s->clock_ms, page.clock_ms);
    return true;
}

static void fail_by(struct snapshot *s, const struct coat_reply *reply)
{
    if (reply->status == COAT_READONLY)
        finish(s, STATUS_READONLY, "a standby takes no snapshots");
    else if (reply->status)
        finish(s, (enum status)reply->status, reply->detail);
    else
        finish(s, STATUS_BAD_MESSAGE, "unreadable reply");
}

/* Other snapshots may take hours. Meanwhile, attempts pause no writer. */
static void await_room(struct snapshot *s)
{
    const struct coat_client *c = s->flow.client;

    delay(s, SNAPSHOT_ROOM_WAIT_MS, "too many others are open");
    s->is_waiting = true;
    s->conflicts = 0;
    if (s->o.patience)
        s->deadline = engine_active_now(c);
    else if (!s->o.timeout)
        s->deadline =
            instant_add(engine_active_now(c),
                        MS(c->settings.timeout.ms + SNAPSHOT_ROOM_WAIT_MS +
                           (DELAY_MS << DELAY_DOUBLINGS)));
}

static void on_step(const struct coat_reply *reply, void *user)
{
    struct snapshot_part *p = user;
    struct snapshot *s = p->snapshot;
    const uint32_t keyspace_id = (uint32_t)reply->number;

    p->asked = 0;
    if (reply->status == COAT_NOT_MET &&
        reply->deadline == SNAPSHOT_ROOM_WAIT_MS) {
        await_room(s);
    } else if (reply->status == COAT_NOT_MET && reply->deadline) {
        delay(s, 1 + reply->deadline, "others have paused writes too often");
        s->is_throttled = true;
    } else if (reply->status == COAT_NOT_MET && s->step < SNAPSHOT_HOLD) {
        delay(s, DELAY_MS, "groups or slots keep moving");
    } else if (reply->status == COAT_NOT_MET) {
        s->conflict = true;
    } else if (!headroom_for(2 * reply->value.size)) {
        finish(s, STATUS_NO_MEMORY, "no memory is left for a page");
        return;
    } else if (reply->status ||
               (s->step < SNAPSHOT_CHECK && !take_state(p, reply))) {
        fail_by(s, reply);
        return;
    } else if (s->step != SNAPSHOT_RELEASE) {
        /* The keyspace may have been dropped and created again meanwhile. */
        s->conflict |=
            (s->keyspace_id != UINT64_MAX && s->keyspace_id != keyspace_id) ||
            (s->step == SNAPSHOT_CHECK && reply->deadline != p->ownership);
        s->keyspace_id = keyspace_id;
    }
    if (!--s->pending)
        end_round(s);
}

/* ---- life ---- */

static void on_tick(struct flow *flow)
{
    struct snapshot *s = CONTAINER_OF(flow, struct snapshot, flow);
    struct coat_client *c = flow->client;
    char detail[COAT_ERROR_MAX];

    if (s->failed || s->pending)
        return;
    if (!s->taken && s->conflict) {
        retry(s); /* no request of the round could be submitted */
    } else if (!s->taken &&
               instant_reached(engine_active_now(c), s->deadline)) {
        snprintf(detail, sizeof detail, "%s", s->n ? s->detail : c->trouble);
        finish(s, s->o.patience ? STATUS_COMPACTED : STATUS_TIMEOUT, detail);
    } else if (!c->routes.map) {
        map_fetch_want(c);
    } else if (instant_reached(engine_now(c), s->next) && s->taken) {
        s->next = instant_add(engine_now(c), MS(KEEP_MS));
        if (!s->o.patience)
            tell_all(s, SNAPSHOT_KEEP, false);
    } else if (instant_reached(engine_now(c), s->next)) {
        begin_attempt(s);
    }
}

static uint64_t next_tick(struct flow *flow)
{
    const struct snapshot *s = CONTAINER_OF(flow, struct snapshot, flow);

    return s->taken || s->failed
               ? engine_next_multiple(flow->client->ticks, IDLE_TICKS)
               : 0;
}

static void on_close(struct flow *flow)
{
    struct snapshot *s = CONTAINER_OF(flow, struct snapshot, flow);

    if (!s->keep)
        tell_all(s, SNAPSHOT_DROP, true);
    flow_detach(flow);
    if (s->taken || s->failed)
        return;
    s->failed = STATUS_CANCELLED;
    snprintf(s->detail, sizeof s->detail, "the client was closed");
    if (s->o.on_taken)
        s->o.on_taken(s->o.user);
}

static struct snapshot *snapshot_new(struct coat_client *c,
                                     const struct snapshot_options *o)
{
    struct snapshot *s = xcalloc(1, sizeof *s);
    struct scan scan = o->scan;

    if (flow_open(&s->flow, c) != STATUS_OK) {
        free(s);
        return NULL;
    }
    s->flow.on_tick = on_tick;
    s->flow.next_tick = next_tick;
    s->flow.on_close = on_close;
    s->o = *o;
    snprintf(s->keyspace, sizeof s->keyspace, "%s",
             o->keyspace ? o->keyspace : c->settings.keyspace);
    scan.group = UINT32_MAX; /* the reference routes it */
    scan_encode(&scan, &s->scan);
    buf_append(&s->tag, scan.key.data, scan.key.size);
    s->deadline =
        instant_add(engine_active_now(c),
                    o->patience  ? MS(o->patience)
                    : o->timeout ? MS(o->timeout)
                                 : c->settings.timeout);
    return s;
}

enum status snapshot_take(struct coat_client *c,
                          const struct snapshot_options *o,
                          struct snapshot **out)
{
    if (!(*out = snapshot_new(c, o)))
        return STATUS_CLOSED;
    if (c->routes.map)
        begin_attempt(*out);
    return STATUS_OK;
}

void snapshot_write(const struct snapshot *s, struct buf *out)
{
    buf_u64(out, s->id);
    buf_u64(out, s->clock_ms);
    for (unsigned i = 0; i < s->n && s->parts[i].node; i++) {
        buf_u32(out, s->parts[i].group);
        buf_u32(out, s->parts[i].node);
        buf_u64(out, s->parts[i].version);
    }
}

enum status snapshot_resume(struct coat_client *c,
                            const struct snapshot_options *o,
                            struct slice views, struct snapshot **out)
{
    struct reader r = reader_of(views);
    const uint64_t id = reader_u64(&r), clock_ms = reader_u64(&r);
    const size_t n = reader_left(&r) / PART_BYTES;
    struct snapshot *s;

    if (r.failed || reader_left(&r) % PART_BYTES || n > GROUP_COUNT_MAX)
        return STATUS_BAD_CURSOR;
    if (!(*out = s = snapshot_new(c, o)))
        return STATUS_CLOSED;
    s->id = id;
    s->clock_ms = clock_ms;
    s->parts = xcalloc(n + 1, sizeof *s->parts);
    s->taken = s->has_views = s->keep = true;
    for (; s->n < n; s->n++) {
        struct snapshot_part *p = &s->parts[s->n];

        p->snapshot = s;
        p->group = reader_u32(&r);
        p->node = reader_u32(&r);
        p->version = reader_u64(&r);
        s->taken &= p->group && p->node;
    }
    s->taken &= n > 0;
    s->failed = s->taken ? STATUS_OK : STATUS_COMPACTED;
    snprintf(s->detail, sizeof s->detail, "%s", SNAPSHOT_LOST);
    s->next = instant_add(engine_now(c), MS(KEEP_MS));
    if (s->taken) /* undoes snapshot_leave() */
        tell_all(s, SNAPSHOT_KEEP, false);
    return STATUS_OK;
}

void snapshot_leave(struct snapshot *s)
{
    s->clock_ms = 0;
    tell_all(s, SNAPSHOT_KEEP, false);
}

void snapshot_release(struct snapshot *s)
{
    if (!s)
        return;
    if (!s->keep)
        tell_all(s, SNAPSHOT_DROP, true);
    forget_parts(s);
    if (s->flow.client)
        flow_close(&s->flow);
    buf_release(&s->scan);
    buf_release(&s->tag);
    free(s);
}

struct snapshot_part *snapshot_part_of(struct snapshot *s, const char *keyspace,
                                       struct slice key)
{
    uint16_t slot;

    if (!s->taken || !s->flow.client)
        return NULL;
    slot = routes_slot(&s->flow.client->routes, slice_str(keyspace), key);
    for (struct snapshot_part *p = s->parts; p < s->parts + s->n; p++)
        if (p->node && p->bytes.size && p->bytes.data[slot / 8] >> slot % 8 & 1)
            return p;
    return NULL;
}
