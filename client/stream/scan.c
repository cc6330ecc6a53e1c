/* scan.c - see scan.h. */
#include "client/stream/scan.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/stream/cursor.h"
#include "client/stream/listing.h"
#include "client/stream/scan_snapshot.h"
#include "proto/base/glob.h"
#include "proto/base/headroom.h"
#include "proto/codec/codec.h"

enum {
    MEMORY_MAX = 64 << 20, /* of all pages of a scan */
    PAGE_MIN = 64 << 10,
    SHARE_MARGIN = 4,      /* entries */
    ANEW_MS = 50,          /* slots on their way are nobody's for a moment */
    IN_VAIN_MAX = 400,
    MISPLACED_MAX = 20,
    STALE_ANEW_MAX = 2,
    STALE_MAP_MS = 2000,   /* a node that is silent, and the next one */
};

/* ---- options ---- */

static struct slice slice_from(struct coat_bytes b)
{
    return slice_of(b.data, b.size);
}

/* A prefix is a range; both together are what they have in common. */
void scan_bounds_of(const struct coat_scan_options *o, struct buf *from,
                    struct buf *to)
{
    struct slice prefix = slice_from(o->prefix);
    struct slice begin = slice_from(o->begin), end = slice_from(o->end);
    struct buf above = {0};

    scan_prefix_end(prefix, &above);
    if (slice_compare(prefix, begin) > 0)
        begin = prefix;
    if (above.size &&
        (!end.size || slice_compare(buf_slice(&above), end) < 0))
        end = buf_slice(&above);
    buf_append(from, begin.data, begin.size);
    buf_append(to, end.data, end.size);
    buf_release(&above);
}

static void set_identity(struct coat_scan *s, const char *keyspace)
{
    uint8_t reverse = s->flags & SCAN_REVERSE ? 1 : 0;
    uint32_t id = cursor_identity(1, slice_str(keyspace));

    id = cursor_identity(id, buf_slice(&s->begin));
    id = cursor_identity(id, buf_slice(&s->end));
    id = cursor_identity(id, buf_slice(&s->pattern));
    id = cursor_identity(id, buf_slice(&s->tag));
    id = listing_identity(s, id);
    if (s->is_snapshot && s->flags & SCAN_POSITION) /* it holds for all pages */
        id = cursor_identity(id, slice_str("position"));
    s->identity = cursor_identity(id, slice_of(&reverse, 1));
}

/* What is wrong with them, or NULL. */
static const char *check(const struct coat_scan_options *o)
{
    size_t most = SCAN_BOUND_BYTES_MAX;

    if (o->begin.size > most || o->end.size > most ||
        o->prefix.size > KEY_BYTES_MAX || o->tag.size > KEY_BYTES_MAX)
        return "a bound, prefix or tag is longer than a key";
    if (o->pattern.size > SCAN_PATTERN_BYTES_MAX)
        return "a pattern can have at most 256 bytes";
    if (o->flags &
        ~(unsigned)(COAT_REVERSE | COAT_KEYS_ONLY | COAT_LENGTHS |
                    COAT_SNAPSHOT | COAT_POSITION | COAT_DOCUMENTS |
                    COAT_RELEASE))
        return "a flag does not apply to a scan";
    if (o->flags & COAT_RELEASE && !o->cursor)
        return "there is no cursor to release";
    if (o->flags & COAT_POSITION && o->consistency == COAT_STALE)
        return POSITION_NOT_STALE;
    if (o->flags & COAT_SNAPSHOT && o->consistency >= COAT_STALE)
        return o->consistency == COAT_STALE ? "a snapshot cannot be stale"
                                            : "a snapshot cannot be per key";
    if (o->page_bytes > SCAN_PAGE_BYTES_MAX)
        return "a page can have at most 1 MiB";
    if (o->timeout > COAT_TIMEOUT_MAX ||
        (unsigned)o->consistency > COAT_PER_KEY)
        return "the timeout or consistency is out of range";
    if (o->keyspace && keyspace_check(slice_str(o->keyspace)))
        return "a keyspace name must be at most 64 characters from A-Z a-z 0-9 "
               ". _ -";
    return glob_check(slice_from(o->pattern));
}

static enum status set_options(struct coat_scan *s, struct coat_client *c,
                               const struct coat_scan_options *o)
{
    c->why = check(o);
    if (!c->why)
        c->why = listing_configure(s, o, engine_now(c));
    if (c->why)
        return STATUS_INVALID;
    snprintf(s->keyspace, sizeof s->keyspace, "%s",
             o->keyspace ? o->keyspace : c->settings.keyspace);
    s->flags |= (o->flags & COAT_REVERSE ? SCAN_REVERSE : 0) |
                (o->flags & COAT_KEYS_ONLY ? SCAN_KEYS_ONLY : 0);
    s->consistency = c->settings.consistency;
    if (o->consistency != COAT_DEFAULT)
        s->consistency = o->consistency == COAT_STALE
                             ? CONSISTENCY_STALE
                             : CONSISTENCY_LINEARIZABLE;
    if (o->flags & COAT_POSITION)
        position_configure(s, o);
    s->is_snapshot = s->snapshot || o->flags & COAT_SNAPSHOT;
    if (s->consistency == CONSISTENCY_STALE && !s->is_snapshot)
        s->flags |= SCAN_STALE;
    s->documents = o->flags & COAT_DOCUMENTS;
    s->releases = o->flags & COAT_RELEASE;
    s->limit = o->limit;
    s->limit_bytes = o->limit_bytes;
    s->page_keys = o->page_keys;
    s->page_bytes = o->page_bytes;
    s->timeout = o->timeout;
    scan_bounds_of(o, &s->begin, &s->end);
    buf_append(&s->pattern, o->pattern.data, o->pattern.size);
    buf_append(&s->tag, o->tag.data, o->tag.size);
    set_identity(s, s->keyspace);
    if (!o->cursor || listing_parse_cursor(s, o->cursor) == STATUS_OK)
        return STATUS_OK;
    s->last_is_bound = false;
    buf_clear(&s->last);
    buf_clear(&s->views);
    set_identity(s, cursor_keyspace_alias(s->keyspace));
    return listing_parse_cursor(s, o->cursor);
}

/* ---- pages ---- */

static void on_page(const struct coat_reply *reply, void *user);

uint64_t scan_share_of_limit(const struct coat_scan *s, unsigned groups)
{
    uint64_t left = MIN_OF(s->limit - s->delivered, UINT32_MAX);

    return MIN_OF(left, left * 3 / 2 / groups + SHARE_MARGIN);
}

static void ask(struct source *x)
{
    struct coat_scan *s = x->scan;
    bool reverse = s->flags & SCAN_REVERSE;
    struct slice bound = buf_slice(&x->bound);
    struct scan scan = {
        /* Which group a tag is in the node may know better. */
        .group = s->tag.size && !x->part ? 0 : x->group,
        .key = x->part ? slice_of(NULL, 0) : buf_slice(&s->tag),
        .flags = s->flags,
        .listing = s->listing,
        .flush = s->flush,
        .documents = s->documents,
        .keys_max = s->page_keys,
        .bytes_max = s->page_bytes,
        .begin = reverse ? buf_slice(&s->begin) : bound,
        .end = reverse ? bound : buf_slice(&s->end),
        .pattern = buf_slice(&s->pattern),
    };
    struct buf body = {0}, payload = {0};
    struct stream_request m = {.keyspace = slice_str(s->keyspace)};
    enum status rv;

    assert(!x->asked && !x->done && !x->has_next);
    if (s->limit && s->limit - s->delivered < UINT32_MAX / 2) {
        /* A group that has used up its share may have all the rest. */
        uint64_t wanted =
            scan_share_of_limit(s, x->page.records ? 1 : s->n_sources);

        if (!scan.keys_max || scan.keys_max > wanted)
            scan.keys_max = (uint32_t)MAX_OF(wanted, 1);
    }
    scan_encode(&scan, &body);
    m.body = buf_slice(&body);
    if (x->part) {
        const struct operation o = {OP_SCAN, .key = slice_str("-"),
                                    .value = m.body};
        rv = snapshot_submit(x->part, s->keyspace, &o, on_page, x, &x->asked);
    } else {
        stream_request_encode(&m, &payload);
        rv = flow_submit(s->flow.client, REQUEST_SCAN, scan.group, x->slot,
                         s->consistency, buf_slice(&payload), s->timeout, 0,
                         on_page, x, &x->asked);
    }
    x->busy = rv == STATUS_BUSY;
    if (rv == STATUS_OK && s->flush)
        s->flush = SCAN_FLUSH_CONTINUES;
    if (rv == STATUS_CLOSED)
        s->failed = rv;
    buf_release(&body);
    buf_release(&payload);
}

/* Ask for the next page if there is one, room for it, and need. */
static void ask_ahead(struct source *x)
{
    const struct coat_scan *s = x->scan;

    if (x->asked || x->done || x->has_next || s->failed ||
        (x->answered && listing_is_over_budget(s)))
        return;
    if (x->has_entry && s->limit &&
        x->page.records >= scan_share_of_limit(s, s->n_sources))
        return;
    ask(x);
}

/* Stand at the next entry of the pages that are here. */
static void step(struct source *x)
{
    x->has_entry = scan_page_record(&x->page, &x->entry);
    if (x->has_entry)
        return;
    if (x->has_next) {
        x->front ^= 1;
        x->has_next = false;
        if (scan_page_decode(buf_slice(&x->pages[x->front]), &x->page))
            x->page.rows.failed = true;
        x->has_entry = scan_page_record(&x->page, &x->entry);
    }
    ask_ahead(x);
}

static void fail(struct coat_scan *s, enum status why, const char *detail)
{
    if (s->failed)
        return;
    s->failed = why;
    snprintf(s->detail, sizeof s->detail, "%s", detail);
}

static bool is_waiting(const struct source *x)
{
    return !x->has_entry && !(x->done && !x->has_next);
}

/* A page says which slots its group had. Where a tag is the node finds out.
 * Replicas that lag may differ for long: a stale scan does not insist. */
static void look_at_owners(struct source *x, uint64_t owns)
{
    struct coat_scan *s = x->scan;

    if (s->tag.size || s->is_snapshot || s->stale_anew >= STALE_ANEW_MAX)
        return;
    s->n_told += !x->owner.told;
    scan_cover_page(&s->cover, &x->owner, owns);
    if (s->n_told < s->n_sources) {
        s->moved |= s->cover.moved;
        return;
    }
    if (scan_cover_whole(&s->cover)) {
        s->in_vain = 0;
        return;
    }
    s->in_vain += !s->moved;
    s->moved = true;
    if (s->in_vain > IN_VAIN_MAX)
        fail(s, STATUS_UNAVAILABLE, "a slot move is taking too long");
}

static void take_page(struct source *x, struct slice bytes)
{
    struct coat_scan *s = x->scan;
    unsigned back = x->front ^ 1;
    struct scan_page p;
    bool waited = is_waiting(x);

    if (scan_page_decode(bytes, &p)) {
        fail(s, STATUS_BAD_MESSAGE, "unreadable page");
        return;
    }
    if (!headroom_for(2 * bytes.size)) {
        fail(s, STATUS_NO_MEMORY, "no memory is left for a page");
        return;
    }
    look_at_owners(x, p.ownership);
    position_add_page(x, &p);
    s->counted += p.counted;
    /* Without a view, the first pages have all that the limit allows. */
    x->done = !(p.flags & SCAN_PAGE_MORE) || (x->part && !x->part->node);
    buf_clear(&x->bound);
    buf_append(&x->bound, p.next.data, p.next.size);
    x->answered = true;
    buf_clear(&x->pages[back]);
    buf_append(&x->pages[back], bytes.data, bytes.size);
    x->has_next = true;
    if (!waited)
        return;
    step(x);
    if (x->has_entry)
        merge_add(&s->merge, x->entry.key, (uint32_t)(x - s->sources));
    s->waiting -= !is_waiting(x);
    if (x->page.rows.failed)
        fail(s, STATUS_BAD_MESSAGE, "unreadable page");
}

static void pump(struct coat_scan *s);

/* So says a node whose map does not have the group: it has been removed, or is
 * younger. */
static bool is_misplaced(struct coat_scan *s, enum coat_status status)
{
    return status == COAT_INVALID && !s->tag.size && !s->is_snapshot &&
           (s->astray || s->misplaced++ < MISPLACED_MAX); /* once a round */
}

static void on_page(const struct coat_reply *reply, void *user)
{
    struct source *x = user;
    struct coat_scan *s = x->scan;

    x->asked = 0;
    if (s->failed)
        return;
    if (reply->status == COAT_OK)
        take_page(x, slice_from(reply->value));
    else if (s->is_snapshot && s->is_optional &&
             reply->status != COAT_CANCELLED)
        s->moved = true;
    else if (is_misplaced(s, reply->status))
        s->moved = s->astray = true;
    else
        fail(s, (enum status)reply->status, reply->detail);
    pump(s);
}

/* ---- sources ---- */

static void source_add(struct coat_scan *s, uint32_t group, uint16_t slot)
{
    struct source *x = &s->sources[s->n_sources++];

    x->scan = s;
    x->group = group;
    x->slot = slot;
    x->done = !listing_position(s, &x->bound);
    s->waiting += !x->done;
}

/* Returns true if a scan without a snapshot may well succeed. */
static bool is_about_snapshot(enum status failed)
{
    return failed == STATUS_COMPACTED || failed == STATUS_READONLY ||
           failed == STATUS_INVALID || failed == STATUS_WRONG_VERSION;
}

/* Returns true once the scan's snapshot can be read, or was given up. */
static bool has_snapshot(struct coat_scan *s)
{
    enum status rv = s->snapshot ? STATUS_OK : scan_snapshot_open(s);

    if (rv != STATUS_OK)
        fail(s, rv, status_text(rv));
    else if (s->is_optional && is_about_snapshot(s->snapshot->failed))
        scan_snapshot_close(s);
    else if (s->snapshot->failed)
        fail(s, s->snapshot->failed, s->snapshot->detail);
    return !s->failed && (!s->snapshot || s->snapshot->taken);
}

static void add_snapshot_sources(struct coat_scan *s)
{
    struct snapshot *t = s->snapshot;
    const struct snapshot_part *only =
        s->borrows && s->tag.size
            ? snapshot_part_of(t, s->keyspace, buf_slice(&s->tag))
            : NULL;

    for (struct snapshot_part *p = t->parts; p < t->parts + t->n; p++) {
        struct source *x = &s->sources[s->n_sources];
        if (only && p != only)
            continue;
        source_add(s, p->group, 0);
        x->part = p;
        if (p->node)
            continue;
        take_page(x, buf_slice(&p->bytes));
        buf_release(&p->bytes);
    }
}

/* The map is here: who has keys? Of a keyspace whose keys live together all
 * groups are asked as well: it may have been dropped and made anew since, in
 * another group than our map says. (Where a tag is the node finds out.) */
static void open_sources(struct coat_scan *s)
{
    const struct coat_client *c = s->flow.client;
    const struct cluster_map *map = c->routes.map;
    /* A watch without a tag needs a position in every group. */
    bool one = s->flags & SCAN_POSITION ? s->tag.size : listing_infer_tag(s);
    unsigned n = one ? 1 : map->n_groups;

    if (s->releases && !s->exhausted && s->views.size)
        (void)scan_snapshot_open(s); /* an exhausted scan drops its views */
    s->exhausted |= s->releases;
    if (s->exhausted || (s->is_snapshot && !has_snapshot(s)))
        return;
    if (s->is_snapshot)
        n = s->snapshot->n;
    s->sources = xcalloc(n, sizeof *s->sources);
    merge_init(&s->merge, n, s->flags & SCAN_REVERSE);
    position_restart(s);
    if (s->is_snapshot) {
        add_snapshot_sources(s);
    } else if (one) {
        uint16_t slot = routes_slot(&c->routes, slice_str(s->keyspace),
                                    buf_slice(&s->tag));
        source_add(s, map->owner[slot], slot);
    }
    s->cover = (struct scan_cover){0};
    for (unsigned i = 0; !one && !s->is_snapshot && i < n; i++) {
        int slot = map->groups[i].id ? flow_slot_of(c, map->groups[i].id) : -1;
        if (slot >= 0)
            source_add(s, map->groups[i].id, (uint16_t)slot);
    }
    if (!s->page_bytes)
        s->page_bytes = MAX_OF(MIN_OF(SCAN_PAGE_BYTES_MAX,
                                      MEMORY_MAX / 2 / (int)s->n_sources),
                               PAGE_MIN);
    for (unsigned i = 0; i < s->n_sources; i++)
        ask_ahead(&s->sources[i]);
}

static void close_sources(struct coat_scan *s)
{
    for (unsigned i = 0; i < s->n_sources; i++) {
        struct source *x = &s->sources[i];
        if (s->flow.client)
            flow_forget(s->flow.client, x->asked);
        buf_release(&x->pages[0]);
        buf_release(&x->pages[1]);
        buf_release(&x->bound);
    }
    free(s->sources);
    s->sources = NULL;
    s->n_sources = s->n_told = s->waiting = 0;
    merge_release(&s->merge);
}

/* Slots have moved: go on behind the last key, by a newer map if there is one.
 * What was handed out may lie in a page: only when the next one is wanted. */
static void begin_anew(struct coat_scan *s)
{
    struct coat_client *c = s->flow.client;
    bool is_try = s->flags & SCAN_STALE && !s->astray;

    close_sources(s);
    if (s->is_optional)
        scan_snapshot_close(s);
    s->moved = s->astray = s->taken = false;
    s->counted = 0;
    /* Together long enough for a map whose first node is silent. */
    s->anew_at = instant_add(engine_now(c),
                             MS((uint64_t)ANEW_MS * (1 + s->misplaced / 6)));
    map_fetch_want(c);
    if (!is_try)
        return;
    s->stale_anew++;
    s->fetches = c->counters.map_fetches + 1;
    s->deadline = instant_add(engine_active_now(c), MS(STALE_MAP_MS));
}

/* A stale scan has few tries: each waits for the map, if that comes soon. */
static bool is_due(const struct coat_scan *s)
{
    const struct coat_client *c = s->flow.client;

    return instant_reached(engine_now(c), s->anew_at) &&
           (c->counters.map_fetches >= s->fetches ||
            instant_reached(engine_active_now(c), s->deadline));
}

static bool has_map(struct coat_scan *s)
{
    const char *detail;
    const enum status rv = flow_want_map(&s->flow, s->deadline, &detail);

    if (rv)
        fail(s, rv, detail);
    return s->flow.client->routes.map;
}

/* ---- entries ---- */

/* The entry on top was handed out: its source goes on. */
static void move_on(struct coat_scan *s)
{
    struct source *x = &s->sources[merge_top(&s->merge)];

    s->taken = false;
    step(x);
    if (x->has_entry)
        merge_move(&s->merge, x->entry.key);
    else
        merge_pop(&s->merge);
    s->waiting += is_waiting(x);
    if (x->page.rows.failed)
        fail(s, STATUS_BAD_MESSAGE, "unreadable page");
}

static void remember(struct coat_scan *s, struct slice key)
{
    buf_clear(&s->last);
    buf_append(&s->last, key.data, key.size);
    s->has_last = true;
    s->last_is_bound = false;
}

/* Was this key handed out already? A slot on its way between groups may be seen
 * in both, and a common prefix in any number of groups. */
static bool repeated(const struct coat_scan *s, struct slice key)
{
    return s->delivered && slice_equal(key, buf_slice(&s->last));
}

static bool limit_reached(const struct coat_scan *s)
{
    return (s->limit && s->delivered >= s->limit) ||
           (s->limit_bytes && s->delivered_bytes >= s->limit_bytes);
}

enum pulled scan_pull(struct coat_scan *s, struct coat_entry *entry)
{
    const struct scan_record *r;
    enum pulled pulled;

    for (;;) {
        if (s->failed || s->unfinished || s->exhausted)
            return PULL_END;
        if (!s->sources)
            return PULL_WAIT;
        if (limit_reached(s))
            return PULL_END;
        if (s->moved) {
            begin_anew(s);
            return PULL_WAIT;
        }
        if (s->taken) {
            move_on(s);
            continue;
        }
        if (s->waiting && (pulled = listing_drain(s)) != PULL_ENTRY)
            return pulled;
        s->exhausted = !s->merge.n;
        if (s->exhausted)
            return PULL_END;
        r = &s->sources[merge_top(&s->merge)].entry;
        s->taken = true;
        if (!repeated(s, r->key))
            break;
    }
    remember(s, r->key);
    s->type = r->type;
    s->is_prefix = scan_common_prefix(&s->listing, r->key).size > 0;
    s->length = r->length;
    s->delivered++;
    s->delivered_bytes += r->key.size + r->value.size;
    *entry = (struct coat_entry){
        .key = {r->key.data, r->key.size},
        .value = {r->value.data, r->value.size},
        .value_size = r->value_size,
        .version = r->version,
        .deadline = r->expire_at,
    };
    return PULL_ENTRY;
}

static void pump(struct coat_scan *s)
{
    enum pulled pulled = PULL_WAIT;
    struct coat_entry entry;

    if (!s->on_end || s->pumping)
        return;
    s->pumping = true;
    while (!s->paused && !s->gone &&
           (pulled = scan_pull(s, &entry)) == PULL_ENTRY)
        s->on_entry(&entry, s->user);
    if (s->on_wait && !s->gone && pulled == PULL_WAIT)
        s->on_wait(s->user);
    s->pumping = false;
    if (!s->gone && !s->paused && pulled == PULL_END) {
        s->pumping = true; /* cancelling inside only marks it */
        s->on_end((enum coat_status)s->failed, s->detail, s->user);
        s->gone = true;
        s->pumping = false;
    }
    if (s->gone)
        scan_free(s);
}

/* ---- life ---- */

static void on_tick(struct flow *flow)
{
    struct coat_scan *s = CONTAINER_OF(flow, struct coat_scan, flow);

    if (!s->sources && !s->failed && is_due(s) && has_map(s))
        open_sources(s);
    for (unsigned i = 0; i < s->n_sources; i++)
        if (s->sources[i].busy)
            ask_ahead(&s->sources[i]);
    pump(s);
}

static uint64_t next_tick(struct flow *flow)
{
    const struct coat_scan *s = CONTAINER_OF(flow, struct coat_scan, flow);

    return s->paused && s->sources ? UINT64_MAX : 0;
}

static void on_other_cluster(struct flow *flow)
{
    struct coat_scan *s = CONTAINER_OF(flow, struct coat_scan, flow);

    if (s->delivered || (s->is_snapshot && !s->is_optional && s->sources))
        fail(s, STATUS_WRONG_CLUSTER,
             "the endpoints now belong to another cluster");
    else if (s->sources)
        s->moved = s->astray = true;
}

static void on_close(struct flow *flow)
{
    struct coat_scan *s = CONTAINER_OF(flow, struct coat_scan, flow);

    s->paused = false;
    fail(s, STATUS_CANCELLED, "the client was closed");
    if (s->on_end)
        pump(s);
    else
        flow_detach(flow); /* a session's; its owner frees it */
}

static bool covers_all_keys(const struct coat_scan *s)
{
    for (size_t i = 0; i < s->pattern.size; i++)
        if (s->pattern.data[i] != '*')
            return false;
    return !s->begin.size && !s->end.size && !s->tag.size && !s->limit;
}

static enum status create(struct coat_client *c, struct snapshot *snapshot,
                          const struct coat_scan_options *options,
                          unsigned flags, struct coat_scan **out)
{
    struct coat_scan_options o = {0};
    struct coat_scan *s = xcalloc(1, sizeof *s);
    enum status rv;

    if (options)
        memcpy(&o, options, MIN_OF(options->size, sizeof o));
    s->flags = flags & ~(unsigned)SCAN_TO_DELETE;
    s->snapshot = snapshot;
    s->borrows = snapshot;
    rv = set_options(s, c, &o);
    /* The entries before a cursor were of another moment anyway. */
    s->is_optional = !s->is_snapshot && !s->has_last &&
                     !engine_is_per_key(c, o.consistency, true) &&
                     !(flags & SCAN_TO_DELETE);
    s->is_snapshot |= s->is_optional;
    if (flags & SCAN_TO_DELETE && covers_all_keys(s))
        s->flush = SCAN_FLUSH_BEGINS;
    if (rv == STATUS_OK)
        rv = flow_open(&s->flow, c);
    if (rv != STATUS_OK) {
        s->flow.client = NULL;
        scan_free(s);
        return rv;
    }
    s->flow.on_tick = on_tick;
    s->flow.next_tick = next_tick;
    s->flow.on_other_cluster = on_other_cluster;
    s->flow.on_close = on_close;
    s->deadline = instant_add(engine_active_now(c),
                              s->timeout ? MS(s->timeout)
                                         : c->settings.timeout);
    if (c->routes.map)
        open_sources(s);
    *out = s;
    return STATUS_OK;
}

enum status scan_new(struct coat_client *c,
                     const struct coat_scan_options *options, unsigned flags,
                     struct coat_scan **out)
{
    return create(c, NULL, options, flags, out);
}

enum status scan_new_in(struct snapshot *snapshot,
                        const struct coat_scan_options *options, unsigned flags,
                        struct coat_scan **out)
{
    return snapshot->flow.client
               ? create(snapshot->flow.client, snapshot, options, flags, out)
               : STATUS_CLOSED;
}

void scan_free(struct coat_scan *s)
{
    close_sources(s);
    scan_snapshot_close(s);
    if (s->flow.client)
        flow_close(&s->flow);
    buf_release(&s->begin);
    buf_release(&s->end);
    buf_release(&s->pattern);
    buf_release(&s->tag);
    buf_release(&s->last);
    buf_release(&s->position.rows);
    free(s);
}

/* ---- the public functions ---- */

/* For who does not want to be told. */
static void on_no_entry(const struct coat_entry *entry UNUSED,
                        void *user UNUSED)
{
}

static void on_no_end(enum coat_status status UNUSED,
                      const char *detail UNUSED, void *user UNUSED)
{
}

enum coat_status coat_scan_start(struct coat_client *client,
                                 const struct coat_scan_options *options,
                                 coat_on_entry *on_entry, coat_on_end *on_end,
                                 void *user, struct coat_scan **scan)
{
    struct coat_scan *s;
    enum status rv = scan_new(client, options, 0, &s);

    if (rv == STATUS_OK) {
        s->on_entry = on_entry ? on_entry : on_no_entry;
        s->on_end = on_end ? on_end : on_no_end;
        s->user = user;
        if (scan)
            *scan = s;
    }
    return (enum coat_status)rv;
}

void coat_scan_pause(struct coat_scan *scan)
{
    scan->paused = true;
}

void coat_scan_resume(struct coat_scan *scan)
{
    if (scan->paused)
        flow_resume(&scan->flow);
    scan->paused = false;
}

void coat_scan_cancel(struct coat_scan *scan)
{
    if (scan->pumping)
        scan->gone = true;
    else
        scan_free(scan);
}

const char *coat_scan_type(const struct coat_scan *s)
{
    return s->is_prefix ? "prefix" : value_type_name(s->type);
}

uint64_t coat_scan_length(const struct coat_scan *s)
{
    return s->length;
}

int coat_scan_is_snapshot(const struct coat_scan *s)
{
    return s->is_snapshot;
}

int coat_scan_unfinished(const struct coat_scan *s)
{
    return s->unfinished;
}
