/* staged.c - see staged.h. */
#include "tests/unit/node/front/redis/staged.h"

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "node/front/redis/backpressure.h"
#include "node/front/redis/coat/guards.h"
#include "node/front/redis/pubsub/pubsub_private.h"
#include "node/shell/scripts/scripts.h"
#include "tests/unit/node/front/redis/client_check.h"

struct staged staged;

/* ---- mocks installed with --wrap ---- */

#define IN_PLACE_OF(name) __asm__("__wrap_" #name)

struct buf *begin_bytes(struct conn *c) IN_PLACE_OF(conn_begin_bytes);
void end_bytes(struct conn *c) IN_PLACE_OF(conn_end_bytes);
size_t pending(const struct conn *c) IN_PLACE_OF(conn_pending);
size_t all_pending(const void *set) IN_PLACE_OF(conn_set_pending);
bool closing(const struct conn *c) IN_PLACE_OF(conn_closing);
void close_conn(struct conn *c, enum status why, const char *detail)
    IN_PLACE_OF(conn_close);
void peer_of(const struct conn *c, char *text) IN_PLACE_OF(conn_peer);
void pause_conn(struct conn *c) IN_PLACE_OF(conn_pause);
unsigned batch_max(const struct conn *c) IN_PLACE_OF(conn_batch_max);
unsigned quantum_of(const struct conn *c) IN_PLACE_OF(conn_quantum);
void gather_conn(struct conn *c) IN_PLACE_OF(conn_gather);
void hold_conn(struct conn *c, conn_hold_check *check) IN_PLACE_OF(conn_hold);
void resume_conn(struct conn *c) IN_PLACE_OF(conn_resume);
instant progress_staged(const void *shard, struct slice keyspace)
    IN_PLACE_OF(progress_reported);
instant progress_of_slot(const void *shard, struct slice keyspace,
                         uint16_t slot) IN_PLACE_OF(progress_reported_for);
instant progress_of_group(const void *shard, uint16_t slot)
    IN_PLACE_OF(progress_of_owner);
instant now_staged(void) IN_PLACE_OF(node_now);
const struct cluster_map *map_staged(const void *shard) IN_PLACE_OF(shard_map);
void ask_shard(struct loop *l, const struct request *q, instant now)
    IN_PLACE_OF(authorize_internal);
bool mail(struct node *n, uint32_t node, unsigned door, struct slice bytes,
          size_t pending_max) IN_PLACE_OF(links_send_message);
bool reach_all(const struct node *n, const struct cluster_map *map)
    IN_PLACE_OF(links_reach_all);

struct buf *begin_bytes(struct conn *c)
{
    return c->closed ? NULL : &c->out;
}

unsigned batch_max(const struct conn *c UNUSED)
{
    return UINT_MAX;
}

unsigned quantum_of(const struct conn *c UNUSED)
{
    return UINT_MAX;
}

void hold_conn(struct conn *c, conn_hold_check *check)
{
    c->hold = check;
    c->hold_bytes = c->out.size;
}

void end_bytes(struct conn *c UNUSED)
{
}

size_t pending(const struct conn *c)
{
    return c->out.size;
}

size_t all_pending(const void *set UNUSED)
{
    size_t sum = staged.ballast;

    for (uint32_t i = 0; i < staged.door->n_clients; i++)
        sum += staged.conns[i].out.size;
    return sum;
}

bool closing(const struct conn *c)
{
    return c->closed;
}

void close_conn(struct conn *c, enum status why UNUSED,
                const char *detail UNUSED)
{
    c->closed = true;
}

void peer_of(const struct conn *c UNUSED, char *text)
{
    text[0] = 0;
}

void gather_conn(struct conn *c UNUSED)
{
}

void pause_conn(struct conn *c)
{
    c->paused = true;
}

void resume_conn(struct conn *c)
{
    c->paused = false;
}

instant now_staged(void)
{
    return staged.now;
}

instant progress_staged(const void *shard UNUSED, struct slice keyspace UNUSED)
{
    return staged.progress;
}

instant progress_of_slot(const void *shard UNUSED, struct slice keyspace UNUSED,
                         uint16_t slot UNUSED)
{
    return staged.progress;
}

instant progress_of_group(const void *shard UNUSED, uint16_t slot UNUSED)
{
    return (instant){0};
}

const struct cluster_map *map_staged(const void *shard UNUSED)
{
    return &staged.map;
}

void ask_shard(struct loop *l UNUSED, const struct request *q,
               instant now UNUSED)
{
    staged.asked++;
    staged.asker = q->from;
}

bool mail(struct node *n UNUSED, uint32_t node UNUSED, unsigned door UNUSED,
          struct slice bytes UNUSED, size_t pending_max UNUSED)
{
    staged.mailed++;
    return true;
}

bool reach_all(const struct node *n UNUSED,
               const struct cluster_map *map UNUSED)
{
    return !staged.lacks_links;
}

/* ---- test helpers ---- */

int staged_begin(void **state UNUSED)
{
    struct staged *s = &staged;

    memset(s, 0, sizeof *s);
    assert_int_equal(uv_loop_init(&s->uv), 0);
    s->now.ms = 1000000;
    s->groups[1].id = 1;
    s->map = (struct cluster_map){.epoch = 1, .level = SERVING_LEVEL_MIN,
                                  .n_groups = 2, .groups = s->groups,
                                  .next_keyspace = 1};
    s->node.loops = &s->loop;
    s->node.n_loops = 1;
    s->node.scripts = scripts_new();
    s->node.slow_log.threshold_us = -1;
    s->loop.node = &s->node;
    s->loop.uv = &s->uv;
    s->loop.shard = (struct shard *)&s->map; /* only the map is used */
    s->door = s->loop.frontends[FRONTEND_REDIS] = redis_frontend.make(&s->loop);
    s->door->clients = s->places;
    s->door->has_served = true;
    return 0;
}

/* Keeps `p` reachable for the leak checker, because a frontend is never
 * freed. */
static void keep(void *p)
{
    static void *volatile kept[200];
    static unsigned n;

    assert_true(n < ARRAY_LEN(kept));
    kept[n++] = p;
}

int staged_end(void **state UNUSED)
{
    struct redis *d = staged.door;

    for (uint32_t i = 0; i < d->n_clients; i++) {
        assert_null(redis_client_check(&staged.clients[i]));
        redis_cmds_drop(&staged.clients[i]);
        redis_pubsub_forget(&staged.clients[i]);
        buf_release(&staged.conns[i].out);
    }
    staged.map.notify = 0;
    do
        staged_turn();
    while (redis_frontend.wants_turn(&staged.loop));
    uv_close((uv_handle_t *)&d->retry, NULL);
    uv_run(&staged.uv, UV_RUN_NOWAIT);
    assert_int_equal(uv_loop_close(&staged.uv), 0);
    redis_frontend.release(&staged.loop);
    keep(d);
    keep(staged.node.scripts);
    keep(staged.node.redis_cursors);
    return 0;
}

struct redis_client *staged_client(void)
{
    uint32_t place = staged.door->n_clients++;
    struct redis_client *c = &staged.clients[place];

    assert_true(place < STAGED_CLIENTS);
    *c = (struct redis_client){.door = staged.door, .place = place,
                               .conn = &staged.conns[place], .protocol = 2,
                               .pass.who = &rights_unrestricted};
    TAILQ_INIT(&c->cmds);
    redis_room_init(c);
    return staged.places[place] = c;
}

bool staged_sends(struct redis_client *c, struct slice bytes)
{
    struct resp_parser parser = {0};
    struct redis_args a = {&parser};
    struct redis_unwrapped unwrapped;
    size_t size;
    bool ran;

    assert_int_equal(resp_parse(&parser, bytes, &size), RESP_COMMAND);
    a.n = parser.n_args;
    (void)redis_unwrap(c, &a, &unwrapped);
    ran = redis_run(c, &a);
    resp_parser_release(&parser);
    return ran;
}

bool staged_says(struct redis_client *c, const char *line)
{
    return staged_sends(c, slice_str(line));
}

void staged_hears(struct redis_client *c, const char *text)
{
    struct buf *out = &c->conn->out;

    buf_u8(out, 0);
    assert_string_equal((const char *)out->data, text);
    buf_clear(out);
}

void staged_turn(void)
{
    redis_frontend.turn(&staged.loop);
}
