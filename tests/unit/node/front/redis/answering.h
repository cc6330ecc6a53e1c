/* answering.h - a Redis frontend without sockets (staged.h) and one client. The
 * test answers the frontend's requests in place of the shard.
 *
 * The keys b, c and a are in the groups 1, 2 and 3. */
#ifndef TESTS_UNIT_NODE_FRONT_REDIS_ANSWERING_H
#define TESTS_UNIT_NODE_FRONT_REDIS_ANSWERING_H

#include "tests/unit/node/core/core_test.h"

#include <stdio.h>

#include "node/front/redis/commands/multi.h"
#include "proto/call/answer.h"
#include "tests/unit/node/front/redis/staged.h"

#define OK "+OK\r\n"
#define Q "+QUEUED\r\n"

enum { CLOCK = 900, ASKED_MAX = 64 };

static struct redis_client *client;
static struct map_keyspace keyspace;
/* Requests sent so far; their slices dangle. */
static struct request asked[ASKED_MAX];
static unsigned n_asked;
static uint32_t leader_shift; /* node g + leader_shift leads group g */
static enum status refusal;   /* if not OK, each request gets it at once */
static char news[512];

/* ---- mocks installed with --wrap ---- */

#define IN_PLACE_OF(name) __asm__("__wrap_" #name)

enum status request(struct login_context *p, const struct request *q,
                    instant now, const char **why)
    IN_PLACE_OF(authorize_request);
uint32_t leader_of(const void *shard, uint32_t group)
    IN_PLACE_OF(shard_leader_node);
uint64_t clock_of(const void *shard) IN_PLACE_OF(shard_clock);
struct blob *memory_of(const void *conn, struct slice bytes)
    IN_PLACE_OF(conn_memory);
void turn_soon(void *turns, uint64_t ms) IN_PLACE_OF(turns_within);

enum status request(struct login_context *p UNUSED, const struct request *q,
                    instant now UNUSED, const char **why UNUSED)
{
    static const char *const names[OP_LAST + 1] = {
#define X(name, ...) [OP_##name] = #name,
        OPERATION_TABLE(X)
#undef X
    };
    const struct operation *o = &q->operation;
    size_t at = strlen(news);

    assert_true(n_asked < ASKED_MAX);
    asked[n_asked++] = *q;
    snprintf(news + at, sizeof news - at, "%s%s%s:%.*s", at ? " " : "",
             names[o->op], o->flags & OPERATION_ANY_GROUP ? "*" : "",
             (int)o->key.size, (const char *)o->key.data);
    return refusal;
}

uint32_t leader_of(const void *shard UNUSED, uint32_t group)
{
    return group + leader_shift;
}

uint64_t clock_of(const void *shard UNUSED)
{
    return CLOCK;
}

struct blob *memory_of(const void *conn UNUSED, struct slice bytes UNUSED)
{
    return NULL;
}

void turn_soon(void *turns UNUSED, uint64_t ms UNUSED)
{
}

/* ---- test helpers ---- */

static inline int answering_begin(void **state)
{
    staged_begin(state);
    keyspace = (struct map_keyspace){.state = KEYSPACE_ACTIVE, .atomic = true};
    staged.map.level = FEATURE_LEVEL;
    staged.map.keyspaces = &keyspace;
    staged.map.n_keyspaces = 1;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        staged.map.owner[slot] = 1 + slot * 3 / SLOT_COUNT;
    staged.node.transaction_bytes_max = 1 << 20;
    client = staged_client();
    n_asked = leader_shift = 0;
    refusal = STATUS_OK;
    news[0] = 0;
    return 0;
}

static inline int answering_end(void **state)
{
    redis_cmds_drop(client);
    redis_multi_free(client);
    return staged_end(state);
}

#define ANSWERING_TEST(f) TEST_WITH(f, answering_begin, answering_end)

/* Sends an inline command from the client. Returns false if the command has to
 * wait. */
static inline bool says(const char *command)
{
    char line[200];

    snprintf(line, sizeof line, "%s\r\n", command);
    return staged_says(client, line);
}

#define assert_begins(command) assert_true(says(command))

/* Runs pending retries, then checks the requests sent since the last check. The
 * format is "GET:a CALL*:b", where * stands for OPERATION_ANY_GROUP. */
#define assert_asks(expected)                                                  \
    do {                                                                       \
        redis_on_retry(&staged.door->retry);                                   \
        assert_string_equal(news, expected);                                   \
        news[0] = 0;                                                           \
    } while (0)

/* Delivers `r` as the reply to the frontend's request `number`, counted from
 * 0. */
static inline void reply(unsigned number, struct operation_reply r)
{
    struct effect e = {.type = EFFECT_REPLY};

    assert_true(number < n_asked);
    e.reply.to = asked[number].from;
    e.reply.op = asked[number].operation.op;
    e.reply.reply.operation = r;
    redis_reply(&staged.loop, &e);
}

/* refuse() fails a request before it reaches its group. decide() replies with a
 * status from the group's log. */
static inline void refuse(unsigned number, enum status why)
{
    reply(number, (struct operation_reply){.status = why});
}

static inline void decide(unsigned number, enum status st)
{
    reply(number, (struct operation_reply){.status = st, .clock = CLOCK});
}

/* Replies to a GET. The version is the value's first byte. */
static inline void find(unsigned number, const char *value)
{
    reply(number, (struct operation_reply){.has_value = true,
                                           .value = slice_str(value),
                                           .version = (uint8_t)value[0],
                                           .clock = CLOCK});
}

/* Answers Redis command request `number` with the integer `n`, wrapped in an
 * array if `listed` is set. */
static inline void answer(unsigned number, bool listed, int64_t n)
{
    struct buf value = {0};

    if (listed)
        answer_begin(&value, ANSWER_ARRAY, 1);
    answer_integer(&value, n);
    reply(number, (struct operation_reply){.has_value = true, .clock = CLOCK,
                                           .value = buf_slice(&value)});
    buf_release(&value);
}

#endif
