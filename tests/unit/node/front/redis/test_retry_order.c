/* test_retry_order.c - a pipeline whose replies are lost keeps its order across
 * repeated retries. The linker replaces redis_submit() with a mock group.
 * test_retry.c tests individual retry decisions. */
#include <stdlib.h>

#include "tests/unit/test.h"

#include "node/front/redis/across.h"
#include "node/front/redis/backpressure.h"
#include "node/front/redis/commands/script.h"
#include "node/front/redis/retry_private.h"
#include "proto/call/eval.h"

enum { CMDS = 3, KEYS = 2, ASKED_MAX = 64, CLOCK = 900, ROUNDS_MAX = 3 };

struct asked {
    struct redis_cmd *cmd;
    uint32_t part;
    uint64_t sequence;
    bool is_void;
};

static struct world {
    uv_loop_t uv;
    struct node node;
    struct loop loop;
    struct redis door;
    struct redis_client client;
    /* An unfinished first command, which keeps the replies in `cmds` from being
     * sent. */
    struct redis_cmd head;
    struct redis_cmd cmds[CMDS];
    struct asked asked[ASKED_MAX];
    unsigned n_asked, n_answered;
    struct operation_reply results[ASKED_MAX]; /* by sequence */
    char written[KEYS][CMDS + 1];    /* each key's writers, in order: a, b, c */
    /* Output bytes that the client has not read. */
    size_t pending;
} w;

void submit(struct redis_cmd *cmd, uint32_t part, const struct operation *o)
    __asm__("__wrap_redis_submit");
bool closing(const struct conn *c) __asm__("__wrap_conn_closing");
size_t pending(const void *of) __asm__("__wrap_conn_pending");
size_t all_pending(const void *of) __asm__("__wrap_conn_set_pending");

void submit(struct redis_cmd *cmd, uint32_t part, const struct operation *o)
{
    struct session s;

    redis_write_session(&w.door.senders, redis_write_place(cmd, part), 1,
                        node_now(), CLOCK, &s);
    assert_true(w.n_asked < ASKED_MAX && s.sequence < ASKED_MAX);
    w.asked[w.n_asked++] =
        (struct asked){cmd, part, s.sequence, o->op != OP_SET};
}

bool closing(const struct conn *c)
{
    (void)c;
    return false;
}

size_t pending(const void *of)
{
    (void)of;
    return w.pending;
}

size_t all_pending(const void *of)
{
    return pending(of);
}

/* Executes a request at most once per sequence number, and returns its
 * result. */
static const struct operation_reply *execute(const struct asked *a)
{
    struct operation_reply *r = &w.results[a->sequence];
    char *written = w.written[a->part];

    if (r->clock)
        return r;
    r->clock = CLOCK;
    r->status = a->is_void ? STATUS_NOT_MET : STATUS_OK;
    if (!a->is_void) {
        assert_true(strlen(written) < CMDS);
        written[strlen(written)] = (char)('a' + (a->cmd - w.cmds));
    }
    return r;
}

static void set_of(struct redis_cmd *cmd, uint32_t part, struct operation *o)
{
    (void)cmd;
    *o = (struct operation){.op = OP_SET, .key = slice_str(part ? "y" : "x")};
}

static bool gather(struct redis_cmd *cmd, uint32_t part,
                   const struct operation_reply *r)
{
    (void)cmd;
    (void)part;
    return r->status == STATUS_OK;
}

static void joined(struct redis_cmd *cmd, struct buf *out)
{
    (void)cmd;
    resp_simple(out, "OK");
}

static bool answer(struct redis_cmd *cmd, const struct operation_reply *r,
                   struct buf *out)
{
    if (r->status == STATUS_OK)
        joined(cmd, out);
    return r->status == STATUS_OK;
}

/* Starts three commands: SET x if `keys` is 1, otherwise MSET x y. */
static void begin(uint32_t keys)
{
    static const struct redis_command what = {.name = "set"};

    memset(&w, 0, sizeof w);
    assert_int_equal(uv_loop_init(&w.uv), 0);
    assert_int_equal(uv_timer_init(&w.uv, &w.door.retry), 0);
    assert_int_equal(uv_timer_init(&w.uv, &w.loop.turns.timer), 0);
    w.door.retry.data = w.client.door = &w.door;
    w.door.l = &w.loop;
    w.loop.node = &w.node;
    w.door.round = 1;
    w.client.told = 4096;
    TAILQ_INIT(&w.door.retrying);
    TAILQ_INIT(&w.client.cmds);
    w.head = (struct redis_cmd){.client = &w.client, .what = &what,
                                .op = {OP_GET, .key = slice_str("head")}};
    TAILQ_INSERT_TAIL(&w.client.cmds, &w.head, next);
    for (struct redis_cmd *cmd = w.cmds; cmd < w.cmds + CMDS; cmd++) {
        *cmd = (struct redis_cmd){.client = &w.client, .what = &what,
                                  .buckets = 1, .retry.begun = node_now(),
                                  .answer = answer, .gather = gather,
                                  .joined = joined};
        cmd->retry.begun.ms += 1000000; /* never times out */
        cmd->part_of = keys > 1 ? set_of : NULL;
        cmd->n_parts = cmd->issued = keys;
        TAILQ_INSERT_TAIL(&w.client.cmds, cmd, next);
        for (uint32_t part = keys; part-- > 0;)
            set_of(cmd, part, &cmd->op);
        for (uint32_t part = 0; part < keys; part++)
            submit(cmd, part, &cmd->op);
    }
}

static void end(void)
{
    for (unsigned i = 0; i < CMDS; i++) {
        redis_writes_forget(&w.cmds[i]);
        buf_release(&w.cmds[i].reply);
        free(w.cmds[i].retry.parts);
    }
    redis_senders_release(&w.door.senders);
    uv_close((uv_handle_t *)&w.door.retry, NULL);
    uv_close((uv_handle_t *)&w.loop.turns.timer, NULL);
    uv_run(&w.uv, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&w.uv), 0);
}

/* Executes the requests in `mask` and refuses the others. All replies are lost,
 * except refusals among the first `heard` requests. */
static void lose(unsigned mask, unsigned heard)
{
    for (; w.n_answered < w.n_asked; w.n_answered++) {
        const struct asked *a = &w.asked[w.n_answered];
        struct operation_reply r = {.status = STATUS_UNKNOWN};
        if (mask >> w.n_answered & 1)
            (void)execute(a);
        else if (w.n_answered < heard)
            r.status = STATUS_BUSY;
        redis_result(a->cmd, a->part, &r);
    }
}

static void ask_again(void)
{
    for (unsigned round = 0; round < ROUNDS_MAX; round++) {
        redis_on_retry(&w.door.retry);
        while (w.n_answered < w.n_asked) {
            const struct asked *a = &w.asked[w.n_answered++];
            redis_result(a->cmd, a->part, execute(a));
        }
    }
}

/* Returns true if a part of command `i` was refused while a later write to the
 * same key was executed. */
static bool is_overtaken(unsigned mask, uint32_t keys, unsigned i)
{
    for (unsigned at = i * keys; at < (i + 1) * keys; at++)
        for (unsigned later = at + keys; later < CMDS * keys; later += keys)
            if (!(mask >> at & 1) && mask >> later & 1)
                return true;
    return false;
}

static void check(unsigned mask, uint32_t keys)
{
    for (uint32_t key = 0; key < keys; key++)
        for (const char *by = w.written[key]; by[0] && by[1]; by++)
            if (by[0] >= by[1])
                fail_msg("executed in the order %s", w.written[key]);
    for (unsigned i = 0; i < CMDS; i++) {
        bool overtaken = is_overtaken(mask, keys, i);
        assert_true(w.cmds[i].state == CMD_DONE);
        assert_int_equal(w.cmds[i].reply.data[0], overtaken ? '-' : '+');
        for (uint32_t key = 0; key < keys && !overtaken; key++)
            assert_non_null(strchr(w.written[key], (int)('a' + i)));
        if (overtaken && keys == 1) {
            assert_memory_equal(w.cmds[i].reply.data, "-ERR not executed", 17);
            assert_null(strchr(w.written[0], (int)('a' + i)));
        }
    }
}

/* Asserts that, while the client does not read, no write executes, the group
 * need not cache any reply, and no timeout runs. */
static void stand_still(void)
{
    char before[sizeof w.written];
    instant now = node_now();

    memcpy(before, w.written, sizeof before);
    w.pending = REDIS_HOLD_BYTES;
    ask_again();
    ask_again();
    for (unsigned i = 0; i < CMDS; i++)
        w.cmds[i].retry.begun = (instant){1};
    ask_again();
    assert_memory_equal(before, w.written, sizeof before);
    assert_null(w.door.senders.v[1]->oldest);
    for (unsigned i = 0; i < CMDS; i++)
        assert_true(w.cmds[i].state == CMD_DONE ||
                    instant_reached(w.cmds[i].retry.begun, now));
    w.pending = 0;
}

enum hindrance { NO_HINDRANCE, SLOW_CLIENT, BUSY_GROUP };

static void try_all(uint32_t keys, enum hindrance hindrance)
{
    for (unsigned mask = 0; mask < 1u << CMDS * keys; mask++)
        for (unsigned heard = 0; heard <= CMDS * keys; heard++) {
            begin(keys);
            lose(mask, heard);
            w.cmds[0].retry.delayed = hindrance == BUSY_GROUP;
            if (hindrance == SLOW_CLIENT)
                stand_still();
            ask_again();
            check(mask, keys);
            end();
        }
}

/* Breaks if a refused SET is retried after a later SET that executed but lost
 * its reply, or a SET fails although nothing overtook it. */
TEST(lost_writes_keep_their_order_whichever_were_executed)
{
    try_all(1, NO_HINDRANCE);
}

/* Breaks if retries reorder the parts of MSETs, or an executed write to one key
 * fails the retry for another key. */
TEST(lost_parts_keep_their_order)
{
    try_all(KEYS, NO_HINDRANCE);
}

TEST(lost_writes_keep_their_order_in_a_busy_group)
{
    try_all(1, BUSY_GROUP);
    try_all(KEYS, BUSY_GROUP);
}

/* Breaks if a void can wait for admission behind a write that is resent. */
TEST(a_delayed_connection_resends_nothing_before_its_voids_are_answered)
{
    begin(1);
    for (unsigned i = 0; i < CMDS; i++)
        w.cmds[i].buckets = 1u << i; /* as if they shared no key */
    lose(0, 1);
    w.cmds[0].retry.delayed = true;
    for (unsigned round = 0; round < 2; round++)
        redis_on_retry(&w.door.retry);
    assert_int_equal(w.n_asked, CMDS + 2);
    assert_true(w.asked[CMDS].is_void && w.asked[CMDS + 1].is_void);
    ask_again();
    assert_string_equal(w.written[0], "abc");
    end();
}

/* Breaks if a client that does not read accumulates replies or gets errors, or
 * keeps the group from discarding other clients' cached replies until it
 * refuses their writes. */
TEST(writes_wait_for_a_client_that_does_not_read)
{
    try_all(1, SLOW_CLIENT);
    try_all(KEYS, SLOW_CLIENT);
}

/* Breaks if pops continue for a client that does not read, or the result of an
 * executed pop is not fetched. */
TEST(no_pop_leaves_while_its_client_is_full)
{
    begin(1);
    redis_write_end(&w.cmds[0].write);
    w.pending = REDIS_HOLD_BYTES - 1;
    assert_true(redis_write_reply_fits(&w.cmds[0]));
    w.pending++;
    assert_false(redis_write_reply_fits(&w.cmds[0]));
    assert_true(redis_write_reply_fits(&w.cmds[1]));
    w.client.told = 40; /* a client whose replies are small is not held back */
    assert_true(redis_write_reply_fits(&w.cmds[0]));
    end();
}

/* Breaks on this deadlock: a write waits for a later read, the read waits for
 * buffer space, and the replies that fill the buffer wait for the write. */
TEST(a_read_that_a_write_waits_for_is_not_held)
{
    struct redis_cmd *read = &w.cmds[1], *pool[] = {read};
    const struct operation_reply busy = {.status = STATUS_BUSY};
    struct effect e = {.type = EFFECT_READ};

    begin(1);
    w.loop.frontends[FRONTEND_REDIS] = &w.door;
    w.door.cmds = pool;
    w.door.n_cmds = 1;
    TAILQ_INIT(&w.door.holding);
    redis_room_init(&w.client);
    w.client.early = REDIS_HOLD_BYTES;
    read->is_read = true;
    e.read.from.id = redis_cmd_id(read);
    assert_true(redis_hold_read(&w.loop, &e));
    redis_result(&w.cmds[0], 0, &busy);
    redis_result(&w.cmds[2], 0, &busy);
    assert_false(redis_wants_turn(&w.loop));
    redis_on_retry(&w.door.retry);
    assert_int_equal(w.n_asked, CMDS);
    assert_true(redis_wants_turn(&w.loop));
    free(STAILQ_FIRST(&w.client.held));
    redis_keys_release(&w.client.again);
    end();
}

/* Treats the last write as a blocking pop, fails it with `why`, and disconnects
 * its client. Returns the first byte of the reply. */
static char pop_is_left(enum status why, bool executed)
{
    struct redis_cmd *pop = &w.cmds[CMDS - 1];

    for (; w.n_answered < CMDS - 1; w.n_answered++)
        redis_result(&w.cmds[w.n_answered], 0, execute(&w.asked[w.n_answered]));
    if (executed)
        (void)execute(&w.asked[w.n_answered]);
    w.n_answered++;
    w.client.count = CMDS + 1;
    w.client.block = (struct redis_block *)pop; /* any non-NULL value */
    redis_result(pop, 0, &(struct operation_reply){.status = why});
    assert_true(pop->state == CMD_RETRYING);
    w.client.ending = true;
    ask_again();
    assert_true(pop->state == CMD_DONE);
    return (char)pop->reply.data[0];
}

/* Breaks if a new leader pops for a client that left during the election, or a
 * half-closed client does not get its popped element. */
TEST(no_pop_is_resent_after_a_disconnect)
{
    static const enum status ends[] = {STATUS_NOT_LEADER, STATUS_TIMEOUT,
                                       STATUS_UNKNOWN};

    for (unsigned i = 0; i < ARRAY_LEN(ends); i++) {
        begin(1);
        assert_int_equal(pop_is_left(ends[i], false), '-');
        assert_string_equal(w.written[0], "ab");
        /* The lost request was cancelled, so a delayed copy cannot execute. */
        assert_int_equal(w.results[CMDS].clock != 0, ends[i] == STATUS_UNKNOWN);
        end();
    }
    begin(1);
    assert_int_equal(pop_is_left(STATUS_UNKNOWN, true), '+');
    assert_string_equal(w.written[0], "abc");
    end();
}

static bool bear(struct redis_cmd *cmd UNUSED, uint32_t part UNUSED,
                 const struct operation_reply *r UNUSED)
{
    return true;
}

static void wait_on(struct redis_cmd *cmd UNUSED, enum redis_more *more)
{
    *more = REDIS_HELD;
}

/* Breaks if a blocking command that returns to waiting during a retry is sent
 * again. That would pop for a disconnected client, or give a connected one an
 * error. */
TEST(who_goes_back_to_waiting_is_not_sent_again)
{
    struct redis_cmd *pop = &w.cmds[CMDS - 1];

    begin(1);
    for (; w.n_answered < CMDS - 1; w.n_answered++)
        redis_result(&w.cmds[w.n_answered], 0, execute(&w.asked[w.n_answered]));
    w.n_answered++;
    w.client.count = CMDS + 1;
    w.client.block = (struct redis_block *)pop; /* any non-NULL value */
    pop->part_of = set_of;
    pop->gather = bear;
    pop->whole = wait_on;
    redis_result(pop, 0, &(struct operation_reply){.status = STATUS_TIMEOUT});
    w.client.ending = true;
    ask_again();
    assert_false(pop->state == CMD_RETRYING);
    assert_int_equal(w.n_asked, CMDS);
    end();
}

/* Calls begin(), turns the first command into a script with these flags, and
 * returns it. */
static struct redis_cmd *begin_script(uint64_t flags)
{
    begin(1);
    w.cmds[0].op = (struct operation){.op = OP_EVAL, .argument = flags,
                                      .key = slice_str("eval")};
    return &w.cmds[0];
}

/* Breaks if a script without declared keys is not sent to the key it uses. */
TEST(a_script_follows_its_first_key)
{
    const struct operation_reply elsewhere = {
        .status = STATUS_CROSS_GROUP, .has_value = true,
        .value = slice_str("x")};
    struct redis_cmd *cmd = begin_script(EVAL_ANYWHERE);

    redis_result(cmd, 0, &elsewhere);
    assert_int_equal(w.n_asked, CMDS + 1);
    assert_int_equal(w.asked[CMDS].sequence, CMDS + 1); /* a new sequence */
    assert_true(slice_equal(cmd->op.key, elsewhere.value));
    redis_result(cmd, 0, execute(&(struct asked){cmd, 0, CMDS + 1, false}));
    assert_memory_equal(cmd->reply.data, "+OK", 3);
    buf_release(&cmd->gathered);
    end();
}

/* Breaks if a command fails with CLUSTERDOWN because the one before it ran for
 * five seconds in its group, and then went to the coordinator. */
TEST(the_wait_behind_a_rerouted_command_does_not_count)
{
    const struct operation_reply behind = {.status = STATUS_NOT_LEADER};

    begin(1);
    w.cmds[1].retry.begun.ms = node_now().ms - 6000;
    redis_escalate(&w.cmds[0], 0);
    redis_result(&w.cmds[1], 0, &behind);
    assert_int_equal(w.cmds[1].state, CMD_RETRYING);
    redis_keys_release(&w.client.again);
    end();
}

/* Breaks if a script with keys in several groups is retried forever, or a
 * script gets a new sequence number while its earlier attempt may still
 * execute. */
TEST(a_script_follows_a_key_only_once_and_if_it_was_not_lost)
{
    const struct operation_reply elsewhere = {
        .status = STATUS_CROSS_GROUP, .has_value = true,
        .value = slice_str("x")};

    for (unsigned lost = 0; lost < 2; lost++) {
        struct redis_cmd *cmd = begin_script(EVAL_ANYWHERE);
        cmd->write.lost = lost;
        assert_int_equal(redis_eval_continues(cmd, &elsewhere), !lost);
        assert_false(redis_eval_continues(cmd, &elsewhere));
        assert_int_equal(w.n_asked, CMDS + !lost);
        buf_release(&cmd->gathered);
        end();
    }
}

/* Breaks if a command reaches its group before the coordinator has run the
 * previous command, or two commands deadlock. */
TEST(commands_leave_up_to_another_route)
{
    struct retry_entry v[] = {{.retrying = true, .crosses = true},
                              {.executed = true},
                              {.retrying = true, .crosses = true},
                              {.retrying = true},
                              {.retrying = true, .crosses = true}};
    unsigned order[ARRAY_LEN(v)];

    assert_int_equal(retry_order_schedule(v, 5, order), 2);
    assert_true(order[0] == 0 && order[1] == 2);
    v[0] = (struct retry_entry){.in_flight = true};
    assert_int_equal(retry_order_schedule(v, 5, order), 0);
    v[4].verdict = REDIS_RETRY_VOID;
    assert_int_equal(retry_order_schedule(v, 5, order), 1);
    assert_int_equal(order[0], 4);
}
