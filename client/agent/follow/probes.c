/* probes.c - see probes.h. */
#include "client/agent/follow/probes.h"

enum {
    WRITE_MS = 600000,
    RETRY_MS = 10000,
    URGENT_MS = 1000,
    FRESH_MS = 3000,
};

static bool is_done(struct archive_probe *p, struct transfers *t,
                    enum follower_transfer_kind kind, const char *name)
{
    return instant_reached(t->now, p->due) &&
           transfers_poll(t, &p->transfer, kind, name);
}

static void repeat(struct archive_probe *p, instant now, uint64_t after_ms)
{
    transfer_drop(&p->transfer);
    p->due = instant_add(now, MS(after_ms));
}

static void test_write(struct probes *p, struct transfers *t,
                       const struct standby_status *s)
{
    if (standby_is_prepared(s) &&
        p->prepared_until_ms != s->state.prepared_until_ms) {
        p->prepared_until_ms = s->state.prepared_until_ms;
        p->written_at.ms = 0;
        repeat(&p->write, t->now, 0);
    }
    if (!is_done(&p->write, t, FOLLOWER_PROBE, ARCHIVE_PROBE_NAME))
        return;
    p->can_write = p->write.transfer->status == STATUS_OK;
    p->written_at.ms = p->can_write ? t->now.ms : 0;
    if (standby_is_prepared(s))
        repeat(&p->write, t->now, URGENT_MS);
    else
        repeat(&p->write, t->now, p->can_write ? WRITE_MS : RETRY_MS);
}

static void announce(struct probes *p, struct transfers *t,
                     const struct standby_status *s)
{
    /* The primary compares the date with its own clock. */
    const uint64_t now_ms =
        MAX_OF(s->archive.now_ms, s->state.position.cut.time_ms);
    struct archive_probe *a = &p->announcement;

    if (p->can_write && instant_reached(t->now, a->due) &&
        is_done(a, t, FOLLOWER_PROBE,
                archive_announcement_name(s->cluster, now_ms).text))
        repeat(a, t->now, a->transfer->status ? RETRY_MS : WRITE_MS);
}

static void read_heartbeat(struct probes *p, struct transfers *t,
                           const struct standby_status *s, uint64_t generation)
{
    const uint64_t overdue_ms = s->state.advanced_ms + URGENT_MS +
                                archive_idle_interval(s->state.interval_ms);
    struct archive_probe *h = &p->heartbeat;
    struct archive_point beat;

    if ((s->archive.now_ms < overdue_ms && !h->transfer) ||
        !is_done(h, t, FOLLOWER_GET, archive_heartbeat_name(generation).text))
        return;
    if (!archive_point_decode(buf_slice(&h->transfer->bytes), &beat))
        p->alive_ms = beat.time_ms;
    repeat(h, t->now, URGENT_MS);
}

void probes_advance(struct probes *p, struct transfers *t,
                    const struct standby_status *s, uint64_t generation)
{
    test_write(p, t, s);
    announce(p, t, s);
    read_heartbeat(p, t, s, generation);
}

bool probes_confirm(const struct probes *p, const struct standby_status *s,
                    instant now)
{
    return standby_is_prepared(s) && p->written_at.ms &&
           p->prepared_until_ms == s->state.prepared_until_ms &&
           instant_since(now, p->written_at).ms < FRESH_MS;
}
