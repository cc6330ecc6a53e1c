/* cell.c - offers one burst beside four bystanders, and measures it.
 *
 * Work is 500 times slower than in a real node, so a small burst outlasts its
 * timeouts. A write or a script costs the steps that it counts. Reads count
 * none, so each costs READ_MS, except for a plain GET. */
#include <malloc.h>
#include <stdio.h>

#include "node/core/request/read/read_queue.h"
#include "proto/op/round.h"
#include "proto/slot.h"
#include "tests/sim/matrix/matrix.h"
#include "tests/sim/redis/apps/generated.h"
#include "tests/sim/redis/scenario.h"

enum {
    NODES = 3,
    REQUESTS = 2 * HERD,
    MEMBERS = 100,
    DRAWS = 60,
    STEP_NS = 15000,
    READ_MS = 24,
    BYSTANDER_PAUSE_MS = 250,
    STUCK_MS = 600000,
    /* The bounds. */
    TURN_MS = 100,
    WAIT_MS = 4000,    /* plus the time of WAIT_REQUESTS lone requests */
    WAIT_REQUESTS = 4,
    WORK_FACTOR = 2,   /* of the same requests, one at a time */
    SLACK_MS = 4,      /* a cheap write counts more steps in a batch */
    MEMORY_KIB = 64 * REQUESTS, /* for all nodes, their disks and the clients */
};

/* The commands that give a key its data. `item` follows MEMBERS times. */
static const struct {
    const char *groups, *command, *arguments, *item;
} fillers[] = {
    {"string bitmap", "SET", "10"},
    {"generic list", "RPUSH", "1", " #"},
    {"hash", "HSET", "a 1 b 2", " m# #"},
    {"set", "SADD", "a b", " m#"},
    {"sorted-set", "ZADD", "1 a 2 b", " # m#"},
    {"geo", "GEOADD", "1 1 a 2 2 b", " 1.# 1 m#"},
    {"hyperloglog", "PFADD", "a", " m#"},
    {"bf", "BF.MADD", "a", " m#"},
    {"stream", "XADD", "1-1 a 1", " m# #"},
    {"stream", "XGROUP CREATE", "g 0"},
    {"json", "JSON.SET", "$ {\"a\":[1,2],\"n\":1,\"s\":\"x\",\"b\":true}"},
    {"json", "JSON.ARRAPPEND", "$.a 3", " #"},
};

static const char *const bystanders[BYSTANDERS] = {
    "GET", "INCR", "EVAL return(redis.call('incr',KEYS[1])) 1", "MSET"};

static struct trial sim;
static const struct cell *cell;
/* Hash tags in the flooded group, and in the coordinator's group. The burst has
 * the first, and each bystander its own. */
static char busy[1 + BYSTANDERS][2], home[1 + BYSTANDERS][2];
static char keys[GENERATED_KEYS][8];
static struct buf command;
static unsigned keys_used;
static uint64_t worked_ms, busy_ms, turn_ms, bystanders_ms[BYSTANDERS];

/* ---- measuring ---- */

__typeof__(sim_evaluated) report_script __asm__("__real_sim_evaluated");
__typeof__(sim_evaluated) count_script __asm__("__wrap_sim_evaluated");
void count_script(struct sim_loop *l, struct script_run *run, void *view,
                  uint64_t spent_ms)
{
    worked_ms += spent_ms;
    report_script(l, run, view, spent_ms);
}

static uint32_t group_of(const char *tag)
{
    return sim.c.initial->owner[slot_of(slice_str(tag))];
}

/* Runs for a millisecond. A node that works is paused. Followers' work does not
 * count, because a lone write that changes nothing is not logged. */
static void tick(void)
{
    trial_run(&sim, 1);
    for (struct sim_node *n = sim.c.nodes; n < sim.c.nodes + NODES; n++)
        if (n->paused_until > sim.c.now) {
            worked_ms += n == trial_leader(&sim, group_of(*busy));
            busy_ms++;
            turn_ms = MAX_OF(turn_ms, n->paused_until - sim.c.now);
        }
}

static int64_t heap_kib(void)
{
    const struct mallinfo2 m = mallinfo2();

    return (int64_t)(m.uordblks + m.hblkhd) >> 10;
}

static bool is_pending(unsigned n_clients)
{
    for (unsigned i = 0; i < n_clients; i++)
        if (clients[i].pending)
            return true;
    return false;
}

/* Waits for all replies, and for the followers. Returns the time of the
 * replies. */
static uint64_t settle(void)
{
    const uint64_t began = sim.c.now;
    uint64_t ms;

    for (; is_pending(CLIENTS); tick())
        if (sim.c.now > began + STUCK_MS)
            app_fail("a request gets no reply");
    ms = sim.c.now - began;
    for (uint64_t before = UINT64_MAX; before != busy_ms;) {
        before = busy_ms;
        for (unsigned i = 0; i < 120; i++)
            tick();
    }
    return ms;
}

/* ---- requests ---- */

static void fill(bool empty)
{
    const char *group = cell->doc ? cell->group : "string";

    for (unsigned k = 0; k < GENERATED_KEYS; k++) {
        clients_send(HERD, "DEL %s", keys[k]);
        for (size_t f = 0; f < ARRAY_LEN(fillers) && !empty; f++) {
            const char *at = strstr(fillers[f].groups, group);
            char items[2048] = "", *end = items;
            if (!at || (at > fillers[f].groups && at[-1] != ' '))
                continue;
            for (unsigned m = 0; m < MEMBERS; m++)
                for (at = fillers[f].item; at && *at; at++)
                    end += *at == '#' ? sprintf(end, "%u", m)
                                      : sprintf(end, "%c", *at);
            clients_send(HERD, "%s %s %s%s", fillers[f].command, keys[k],
                         fillers[f].arguments, items);
        }
    }
    settle();
}

static const char *command_text(void)
{
    return cell->doc ? (const char *)command.data : "";
}

/* To cross groups, a command with one key gets a second command. */
static void send_request(unsigned i)
{
    const char *text = command_text();
    const bool widen = cell->form == ACROSS && keys_used < 2;

    if (!cell->doc) {
        clients_operate(i, cell->op, keys[0], keys[1]);
    } else if (cell->form == IN_SCRIPT || (widen && clients[i].program)) {
        clients_send(i, "EVAL redis.call('exists',KEYS[2])"
                        "return(redis.call(unpack(ARGV))) 2 %s %s %s",
                     keys[0], keys[1], text);
    } else if (cell->form == IN_MULTI || widen) {
        clients_send(i, "MULTI");
        clients_send(i, "%s", text);
        clients_send(i, "EXISTS %s", keys[1]);
        clients_send(i, "EXEC");
    } else {
        clients_send(i, "%s", text);
    }
}

static void send_bystander(unsigned b)
{
    if (b + 1 < BYSTANDERS)
        clients_send(HERD + b, "%s %s", bystanders[b], busy[1 + b]);
    else
        clients_send(HERD + b, "MSET %s 1 %s 1", busy[1 + b], home[1 + b]);
}

struct cost {
    uint64_t ms, work_ms;
};

/* Sends one request to the idle cluster, and raises `most` to its cost. Returns
 * true if it gets no error. */
static bool send_alone(struct cost *most)
{
    const uint64_t before = worked_ms;
    uint64_t ms;

    memset(clients_errors, 0, sizeof clients_errors);
    send_request(0);
    ms = settle();
    most->ms = MAX_OF(most->ms, ms);
    most->work_ms = MAX_OF(most->work_ms, worked_ms - before);
    return !*clients_errors[0];
}

/* Draws arguments until the request succeeds, at last on missing keys. */
static bool find_request(struct cost *alone)
{
    const char *const names[] = {keys[0], keys[1], keys[2]};

    for (unsigned i = 0; i < DRAWS; i++) {
        if (i % (DRAWS / 2) == 0)
            fill(i);
        buf_clear(&command);
        if (cell->doc)
            keys_used = generated_command(cell->doc, names, &command);
        if (strstr(command_text(), "$..")) /* each could double a document */
            continue;
        *alone = (struct cost){0};
        if (send_alone(alone)) {
            fill(i >= DRAWS / 2);
            return true;
        }
    }
    return false;
}

/* ---- the burst ---- */

struct burst {
    uint64_t ms, work_ms, wait_ms, bystanders_ms;
    unsigned slowest; /* bystander */
    int64_t kib;
};

static struct burst run_burst(void)
{
    const uint64_t began = sim.c.now, work_before = worked_ms;
    const int64_t heap_before = heap_kib();
    uint64_t sent_at[BYSTANDERS] = {0}, due[BYSTANDERS] = {0};
    struct burst x = {0};

    turn_ms = 0;
    memset(clients_errors, 0, sizeof clients_errors);
    for (unsigned i = 0; i < REQUESTS; i++)
        send_request(cell->herd ? i % HERD : 0);
    do {
        tick();
        if (++x.ms > STUCK_MS)
            app_fail("the burst never ends: %s", command_text());
        if (!(x.ms & (x.ms - 1)))
            x.kib = MAX_OF(x.kib, heap_kib() - heap_before);
        for (unsigned b = 0; b < BYSTANDERS && x.ms > 2; b++)
            if (clients[HERD + b].pending) {
                due[b] = sim.c.now + BYSTANDER_PAUSE_MS;
                x.slowest = sim.c.now - sent_at[b] > x.wait_ms ? b : x.slowest;
                x.wait_ms = MAX_OF(x.wait_ms, sim.c.now - sent_at[b]);
            } else if (sim.c.now >= due[b] && is_pending(HERD)) {
                sent_at[b] = sim.c.now;
                x.bystanders_ms += bystanders_ms[b];
                send_bystander(b);
            }
    } while (is_pending(CLIENTS));
    x.ms = sim.c.now - began;
    x.kib = MAX_OF(x.kib, heap_kib() - heap_before);
    settle();
    x.work_ms = worked_ms - work_before;
    return x;
}

static void find_tags(char (*tags)[2], uint32_t group)
{
    for (char tag[2] = "A", (*end)[2] = tags + 1 + BYSTANDERS; tags < end;
         tag[0]++)
        if (group_of(tag) == group)
            (*tags++)[0] = tag[0];
}

/* A herd uses all nodes, and a pipeline a follower, unless the port would
 * redirect them. */
static void connect_all(void)
{
    struct sim_node *leader = trial_elect(&sim, group_of(*busy));

    for (unsigned i = 0; i < (cell->herd ? HERD : 1); i++) {
        struct sim_node *n = &sim.c.nodes[(leader->place + 1 + i) % NODES];
        clients_connect(i, cell->port == PORT_CLUSTER ? leader : n, cell->port);
        if (cell->port == PORT_NATIVE) /* it connects on first use */
            clients_operate(i, OP_GET, *busy, NULL);
    }
    settle();
    for (unsigned b = 0; b < BYSTANDERS; b++) {
        const uint64_t before = worked_ms;
        clients_connect(HERD + b, &sim.c.nodes[b % NODES],
                        apps.nodes.native ? PORT_NATIVE : PORT_ORDINARY);
        send_bystander(b);
        settle();
        bystanders_ms[b] = worked_ms - before;
    }
}

unsigned cell_run(const struct cell *c, char *figures, size_t size)
{
    char errors[2][sizeof *clients_errors];
    const char *error;
    struct cost alone;
    struct burst x;
    double work;

    cell = c;
    for (unsigned k = 0; k < GENERATED_KEYS; k++)
        snprintf(keys[k], sizeof *keys, "{%s}%u",
                 c->form == ACROSS && k == 1 ? *home : *busy, k);
    if (c->scans) /* workers read that many pages at once */
        sim.c.o.look_steps /= READ_QUEUE_PAGES_MAX;
    connect_all();
    if (!find_request(&alone)) {
        snprintf(figures, size, "%s", clients_errors[0]);
        return UNDRIVEN;
    }
    x = run_burst();
    /* The burst has changed the data, and with it the request's cost. It may
     * have had only the error that it now has alone, such as a missing key. */
    memcpy(errors, clients_errors, sizeof errors);
    send_alone(&alone);
    error = errors[!strcmp(errors[0], clients_errors[0])];
    work = (double)x.work_ms /
           (double)(REQUESTS * (alone.work_ms + SLACK_MS) + x.bystanders_ms);
    snprintf(figures, size,
             "alone %u ms, all %u ms, turn %u ms, %.4s waits %u ms, work %.1f, "
             "%d KiB: %.60s%s%s",
             (unsigned)alone.ms, (unsigned)x.ms, (unsigned)turn_ms,
             bystanders[x.slowest], (unsigned)x.wait_ms, work, (int)x.kib,
             command_text(), *error ? ": " : "",
             error);
    return (turn_ms > TURN_MS ? TURN : 0) |
           (x.wait_ms > WAIT_MS + WAIT_REQUESTS * alone.ms ? WAIT : 0) |
           (*error ? ERRORS : 0) | (work > (double)WORK_FACTOR ? WORK : 0) |
           (x.kib > MEMORY_KIB ? MEMORY : 0);
}

void cell_prepare(bool native)
{
    struct course x = {.o = trial_three()};

    x.o.front = &nodes_front;
    x.o.level = FEATURE_LEVEL;
    x.o.wall_offset_ms = INT64_C(1800000000000);
    x.o.across = x.o.contiguous = true;
    x.o.groups = NODES;
    x.o.segment_bytes = 512 << 10;
    x.o.step_ns = STEP_NS;
    x.o.pause_interval = 400;
    x.o.get_steps = 10;
    x.o.look_steps = READ_MS * 1000000 / STEP_NS;
    /* With `faults`, errors reach the clients instead of ending the trial. */
    apps = (struct apps){.trial = &sim, .faults = true, .nodes.native = native};
    front_trial_start(&sim, &x);
    find_tags(home, sim.c.initial->owner[round_slot(0)]);
    find_tags(busy, 1 + group_of(*home) % NODES);
}
