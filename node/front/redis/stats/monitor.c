/* monitor.c - MONITOR.
 *
 * A loop with a monitor broadcasts MONITOR_WANTED once a second. Each loop that
 * receives it reports its commands for the next few seconds, as one
 * MONITOR_LINES broadcast per turn. So nobody keeps a list of other loops'
 * monitors, and reporting stops by itself if their node fails. */
#include "node/front/redis/redis.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "node/core/budget.h"
#include "node/front/redis/admin/cluster.h"
#include "node/front/redis/admin/rights.h"
#include "node/front/redis/pubsub/pubsub_private.h"
#include "proto/auth/denials.h"
#include "proto/base/log.h"

enum {
    WANTED_TICKS = 5 * REDIS_TICKS,
    LINE_BYTES = 1 << 20,     /* limit on a line's arguments, before escaping */
};

/* ---- reporting commands ---- */

/* Returns true for commands that administer the server. As in Redis, MONITOR
 * does not show them. */
static bool is_administrative(const struct redis_command *what)
{
    return what->flags & (REDIS_ADMIN | REDIS_UNMONITORED);
}

static void append_quoted(struct buf *out, struct slice text)
{
    static const char special[] = "\\\"\n\r\t\a\b", letters[] = "\\\"nrtab";
    static const char digits[] = "0123456789abcdef";

    buf_append(out, " \"", 2);
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i];
        const char *at = memchr(special, c, sizeof special - 1);
        if (at)
            buf_append(out, (char[]){'\\', letters[at - special]}, 2);
        else if (c < ' ' || c > '~')
            buf_append(out, (char[]){'\\', 'x', digits[c >> 4], digits[c & 15]},
                       4);
        else
            buf_u8(out, c);
    }
    buf_u8(out, '"');
}

void redis_monitor_feed(struct redis_client *c,
                        const struct redis_command *what,
                        const struct redis_args *a)
{
    static const struct redis_argument_limits limits = {UINT32_MAX, SIZE_MAX,
                                                        LINE_BYTES};
    struct redis_monitors *m = &c->door->stats.monitors;
    char head[LOGIN_FROM_SIZE + 64];
    struct buf arguments = {0};
    struct timespec now;

    if (is_administrative(what))
        return;
    if (m->lines.size + m->unanswered_bytes > budget(BUDGET_REDIS_MONITOR)) {
        log_warn("monitor_lines_lost", "why=\"too many are waiting\"");
        return;
    }
    clock_gettime(CLOCK_REALTIME, &now);
    snprintf(head, sizeof head, "+%" PRId64 ".%06ld [%u %s]",
             (int64_t)now.tv_sec, now.tv_nsec / 1000, c->database,
             c->pass.from);
    buf_append(&m->lines, head, strlen(head));
    redis_arguments_show(what, a, limits, &arguments);
    for (struct reader r = reader_of(buf_slice(&arguments)); reader_left(&r);)
        append_quoted(&m->lines, reader_bytes(&r, reader_u32(&r)));
    buf_append(&m->lines, "\r\n", 2);
    buf_release(&arguments);
    redis_hurry(c->door);
}

static void on_answered(struct redis *d, const struct broadcast_message *asked,
                        const struct broadcast_message *answer UNUSED,
                        struct slice ids UNUSED)
{
    d->stats.monitors.unanswered_bytes -= asked->body.size;
}

static void broadcast(struct redis *d, enum broadcast_message_kind kind,
                      struct slice text, bool near)
{
    struct buf question = {0}, ids = {0};

    broadcast_message_begin(&question, kind);
    broadcast_message_add(&question,
                          &(struct broadcast_message_row){.text = text});
    d->stats.monitors.unanswered_bytes +=
        question.size - BROADCAST_MESSAGE_HEADER_BYTES;
    redis_broadcast_ask(d, &question, &ids, near, on_answered);
}

void redis_monitor_turn(struct redis *d)
{
    struct redis_monitors *m = &d->stats.monitors;
    struct buf lines = m->lines;

    if (!lines.size)
        return;
    m->lines = (struct buf){0};
    broadcast(d, BROADCAST_MESSAGE_MONITOR_LINES, buf_slice(&lines),
              !m->far_ticks);
    buf_release(&lines);
}

/* Makes this loop report its commands for the next few seconds. If the request
 * is from another node (`remote`), the reports go to all nodes: such a request
 * proves that they all support MONITOR broadcasts. */
void redis_monitor_wanted(struct redis *d, bool remote)
{
    d->stats.monitors.near_ticks = WANTED_TICKS;
    if (remote)
        d->stats.monitors.far_ticks = WANTED_TICKS;
}

/* ---- this loop's monitors ---- */

static unsigned place_of(const struct redis_client *c)
{
    const struct redis_monitors *m = &c->door->stats.monitors;
    unsigned i = 0;

    while (i < m->n && m->v[i] != c)
        i++;
    return i;
}

bool redis_is_monitor(const struct redis_client *c)
{
    return place_of(c) < c->door->stats.monitors.n;
}

void redis_monitor_end(struct redis_client *c)
{
    struct redis_monitors *m = &c->door->stats.monitors;
    unsigned i = place_of(c);

    if (i < m->n)
        m->v[i] = m->v[--m->n];
}

/* Returns false if the monitor is closing. It may have changed its user with
 * AUTH, or lost a right while it was being registered. */
static bool check_monitor(struct redis_client *c)
{
    if (!c->pass.who || !(c->pass.who->rights & RIGHT_ADMIN) ||
        (c->pass.who->denied &&
         denials_command(c->pass.who, slice_str("monitor"), slice_str(""))))
        redis_recheck_client(c);
    return !c->ending && !conn_closing(c->conn);
}

void redis_monitor_deliver(struct redis *d, struct slice lines, bool remote)
{
    const struct redis_monitors *m = &d->stats.monitors;

    for (unsigned i = 0; i < m->n; i++)
        if (check_monitor(m->v[i]) &&
            (!remote || redis_sees_all_nodes(m->v[i])))
            redis_push_bytes(m->v[i], lines);
}

void redis_monitor_tick(struct redis *d)
{
    struct redis_monitors *m = &d->stats.monitors;
    bool any = false, far = false;

    m->near_ticks -= m->near_ticks != 0;
    m->far_ticks -= m->far_ticks != 0;
    for (unsigned i = 0; i < m->n; i++)
        if (check_monitor(m->v[i])) {
            any = true;
            far |= redis_sees_all_nodes(m->v[i]);
        }
    if (any && d->l->ticks % REDIS_TICKS == 0)
        broadcast(d, BROADCAST_MESSAGE_MONITOR_WANTED, slice_of("", 0), !far);
}

/* ---- the command ---- */

/* Registers the monitor and replies OK. All event loops are reporting their
 * commands by now, so the client misses none that follows. */
static void on_wanted(struct redis *d,
                      const struct broadcast_message *asked UNUSED,
                      const struct broadcast_message *answer UNUSED,
                      struct slice ids)
{
    struct redis_cmd *cmd = redis_cmd_of(d, get_u64(ids.data));
    struct redis_monitors *m = &d->stats.monitors;

    if (!cmd)
        return;
    if (!redis_is_monitor(cmd->client)) {
        m->v = xrealloc(m->v, (m->n + 1) * sizeof(struct redis_client *));
        m->v[m->n++] = cmd->client;
    }
    resp_simple(redis_begin(cmd), "OK");
    redis_end(cmd);
}

void redis_monitor(struct redis_cmd *cmd, const struct redis_args *a UNUSED)
{
    /* Send the buffered lines now, so the new monitor does not see them. */
    redis_monitor_turn(cmd->client->door);
    redis_broadcast_text(cmd, BROADCAST_MESSAGE_MONITOR_WANTED, slice_of("", 0),
                         !redis_sees_all_nodes(cmd->client), on_wanted);
}
