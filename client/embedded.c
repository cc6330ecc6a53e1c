/* embedded.c - see embedded.h. */
#include "client/embedded.h"

#include <assert.h>
#include <stdio.h>

#include "client/operate.h"
#include "client/stream/cursor.h"
#include "client/stream/scan.h"
#include "client/stream/scan_snapshot.h"
#include "client/stream/watch.h"

struct coat_client *embedded_client_new(
    struct uv_loop_s *loop, struct coat_options options,
    struct stream *(*open)(void *user),
    void (*on_served)(void *user, uint32_t group, duration took), void *user)
{
    char error[COAT_ERROR_MAX];
    struct coat_client *c;

    /* Give a dummy socket path, which keeps the client from connecting to the
     * addresses in the map. */
    options.endpoints = "unix:/in-process";
    options.attempts_max = 1000; /* so that only the timeout limits retries */
    c = coat_client_new(loop, &options, error, sizeof error);
    assert(c);
    c->settings.timeout_is_firm = true;
    c->open = open;
    c->on_served = on_served;
    c->open_user = user;
    snprintf(c->peers->text, sizeof c->peers->text, "the cluster");
    return c;
}

enum coat_status embedded_submit(struct coat_client *c,
                                 const struct operation *o,
                                 const struct coat_call *how,
                                 coat_on_reply *on_reply, void *user)
{
    return operate_submit(c, o, how, on_reply, user);
}

/* A node refuses at once for a group without a leader. */
static bool lacks_leader(const struct request *r, instant now)
{
    enum { ACCEPTED_MS = 500 };

    return r->refusal == STATUS_UNAVAILABLE &&
           (r->place != REQUEST_SENT ||
            instant_since(now, r->since).ms < ACCEPTED_MS);
}

/* Even a stuck group refuses an attempt after 3 s, and a write's second one is
 * sent after 1 s. A request that has no answer by then, or a read without room
 * for its reply, waits for the node. */
static bool waits_for_node(const struct request *r, instant now)
{
    enum { ANSWERED_MS = 4500 };

    if (r->refusal)
        return r->refusal == STATUS_BUSY && !request_is_write(r);
    return r->place != REQUEST_PARKED &&
           instant_since(now, r->began).ms >= ANSWERED_MS;
}

struct extension {
    struct coat_client *client;
    embedded_advances *advances;
};

static void extend(void *extension, uint64_t id, void *request)
{
    const struct extension *x = extension;
    struct coat_client *c = x->client;
    const struct cluster_map *map = c->routes.map;
    struct request *r = request;

    if (r->deadline.ms >= c->extended_until.ms || r->abandoned ||
        lacks_leader(r, engine_now(c)))
        return;
    if (map && r->consistency != CONSISTENCY_STALE &&
        !waits_for_node(r, engine_now(c)) &&
        !x->advances(c->open_user, map->groups[engine_group_of(c, r)].id))
        return;
    r->deadline = c->extended_until;
    calls_set_deadline(&c->calls, id, r->deadline);
}

void embedded_client_extend(struct coat_client *c, duration left,
                            embedded_advances *advances)
{
    c->extended_until = instant_add(engine_now(c), left);
    calls_postpone(&c->calls, MS(0), extend, &(struct extension){c, advances});
}

static void abandon(void *lane, uint64_t id UNUSED, void *request)
{
    struct request *r = request;

    r->abandoned |= r->lane == *(const unsigned *)lane;
}

void embedded_client_abandon(struct coat_client *c, unsigned lane)
{
    calls_postpone(&c->calls, MS(0), abandon, &lane);
}

void embedded_watch_resume(struct coat_watch *watch)
{
    coat_watch_resume(watch);
    watch_pump(watch);
}

bool embedded_watch_is_in_doubt(const struct coat_watch *watch)
{
    return watch_is_in_doubt(watch);
}

void embedded_watch_seek_heads(struct coat_watch *watch)
{
    watch->seeks_heads = true;
    for (unsigned i = 0; i < watch->n_strands; i++)
        strand_seek_head(watch->strands[i]);
    flow_resume(&watch->flow);
}

bool embedded_watch_is_at_heads(const struct coat_watch *watch)
{
    for (unsigned i = 0; i < watch->n_strands; i++)
        if (!watch->places[i]->over && !place_is_at_head(watch->places[i]))
            return false;
    return watch->told_ready && !watch->held.event.size;
}

bool embedded_watch_advances(const struct coat_watch *watch,
                             embedded_advances *advances)
{
    for (unsigned i = 0; i < watch->n_strands; i++) {
        const struct strand *x = watch->strands[i];
        if (!x->place.over && (x->failures || !x->heard) &&
            !advances(watch->flow.client->open_user, x->place.group))
            return false;
    }
    return true;
}

void embedded_scan_resume(struct coat_scan *scan)
{
    coat_scan_resume(scan);
    scan->flow.on_tick(&scan->flow);
}

void embedded_scan_on_wait(struct coat_scan *scan, void (*on_wait)(void *user))
{
    scan->on_wait = on_wait;
}

char *embedded_scan_cursor(const struct coat_scan *scan, struct coat_bytes key)
{
    /* Without a key, a snapshot stays where it resumed. */
    if (scan->is_snapshot && !scan->is_optional)
        return key.size || scan->delivered
                   ? scan_snapshot_cursor(scan, slice_of(key.data, key.size),
                                          false)
                   : coat_scan_cursor(scan);
    return cursor_text(CURSOR_SCAN, scan->identity,
                       slice_of(key.data, key.size));
}

size_t embedded_scan_bytes(const struct coat_scan *scan)
{
    size_t bytes = 0;

    for (unsigned i = 0; i < scan->n_sources; i++)
        bytes += scan->sources[i].pages[0].cap + scan->sources[i].pages[1].cap;
    return bytes;
}

size_t embedded_watch_bytes(const struct coat_watch *watch)
{
    return watch->queued_bytes;
}

char *embedded_watch_cursor(const struct coat_watch *watch)
{
    return watch_cursor(watch, true);
}
