/* embedded.c - see embedded.h. */
#include "client/embedded.h"

#include <assert.h>
#include <stdio.h>

#include "client/stream/cursor.h"
#include "client/stream/scan.h"
#include "client/stream/scan_snapshot.h"
#include "client/stream/watch.h"

struct coat_client *embedded_client_new(struct uv_loop_s *loop,
                                        struct coat_options options,
                                        struct stream *(*open)(void *user),
                                        void *user)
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
    c->open_user = user;
    snprintf(c->peers->text, sizeof c->peers->text, "the cluster");
    return c;
}

static void postpone(void *time, uint64_t id UNUSED, void *request)
{
    struct request *r = request;

    r->deadline = instant_add(r->deadline, *(const duration *)time);
}

void embedded_client_postpone(struct coat_client *c, duration time)
{
    calls_postpone(&c->calls, time, postpone, &time);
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
