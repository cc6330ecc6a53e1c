/* test_retry.c - what may be asked again, with what stands behind it in
 * its client's queue. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "node/front/redis/commands/multi.h"
#include "node/front/redis/retry_private.h"
#include "tests/unit/proto/call_sample.h"

static const enum status REFUSED = STATUS_NOT_LEADER, LOST = STATUS_UNKNOWN;

static const struct redis_command one_key = {.name = "one"};
static const struct redis_command everything = {.name = "all",
                                                .flags = REDIS_ALONE};

/* Commands of one client; `a` is the one to be asked again. */
struct queue {
    struct redis_client client;
    struct redis_cmd a, b;
};

static void begin(struct queue *q, struct redis_cmd *cmd, const char *key)
{
    cmd->what = &one_key;
    cmd->client = &q->client;
    cmd->buckets = 1; /* all of them share it */
    cmd->op = (struct operation){.op = OP_SET, .key = slice_str(key)};
    TAILQ_INSERT_TAIL(&q->client.cmds, cmd, next);
}

static struct queue *queue_of(const char *a, const char *b)
{
    static struct node node;
    static struct loop loop = {.node = &node};
    static struct redis door = {.l = &loop, .seed = 5};
    static struct queue q;

    q = (struct queue){.client.door = &door};
    TAILQ_INIT(&q.client.cmds);
    begin(&q, &q.a, a);
    begin(&q, &q.b, b);
    q.a.state = CMD_RETRYING;
    return &q;
}

/* May `a` be asked again, which ended so? */
static enum redis_verdict look(struct queue *q, enum status why)
{
    q->a.retry.refused = why;
    redis_retry_judge(&q->client);
    return (enum redis_verdict)q->a.retry.verdict;
}

static void two_keys(struct redis_cmd *cmd, uint32_t part,
                     struct operation *o)
{
    (void)cmd;
    *o = (struct operation){.op = OP_DELETE,
                            .key = slice_str(part ? "k2" : "k1")};
}

/* Broken: one of 64 buckets would make an error of a command whose neighbour
 * is of another key. */
static void other_keys_do_not_matter(void **state)
{
    struct queue *q = queue_of("k", "other");

    (void)state;
    q->b.state = CMD_DONE;
    q->b.effect = CMD_EXECUTED;
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_NOW);
    q->b.buckets = 2;
    q->b.op.key = q->a.op.key; /* not looked at: buckets tell */
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_NOW);
    q->b.buckets = 1;
    q->b.database = 1; /* SELECT stands between */
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_NOW);
    q->b.database = 0;
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_NEVER);
}

/* Broken: the older of two values would win. */
static void what_was_refused_does_not_follow_what_was_executed(void **state)
{
    struct queue *q = queue_of("k", "k");

    (void)state;
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_WAIT);
    q->b.state = CMD_RETRYING;
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_NOW);
    q->b.state = CMD_DONE;
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_NOW);
    q->b.effect = CMD_EXECUTED;
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_NEVER);
}

/* Broken: the write waits for the read, and that for its turn: for ever. */
static void a_long_read_that_waits_for_its_turn_is_not_out(void **state)
{
    struct queue *q = queue_of("k", "k");

    (void)state;
    q->b.is_read = true;
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_WAIT);
    q->b.state = CMD_STREAMING;
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_NOW);
}

/* Broken: a reply that was lost would never be fetched. What is behind it in
 * the log was executed after it. */
static void what_was_lost_is_before_what_was_executed(void **state)
{
    struct queue *q = queue_of("k", "k");

    (void)state;
    assert_int_equal(look(q, LOST), REDIS_RETRY_WAIT);
    q->b.state = CMD_DONE;
    q->b.effect = CMD_EXECUTED;
    assert_int_equal(look(q, LOST), REDIS_RETRY_VOID);
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_NEVER);
    q->a.write.lost = true; /* before it was refused */
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_VOID);
}

/* Broken: a write would be executed behind a call that should have read it. */
static void keys_that_calls_read_count_too(void **state)
{
    struct queue *q = queue_of("k", "k");
    struct buf room = {0};

    (void)state;
    q->b.state = CMD_DONE;
    q->b.effect = CMD_EXECUTED;
    q->b.op = sample_call("sunionstore d a b", &room);
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_NOW);
    q->b.op = sample_exec("w", "set d 1", "sunion a k", &room);
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_NEVER);
    q->b.op = sample_call("sunion a k", &room);
    q->b.is_read = true;
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_NEVER);
    q->client.retrying = 1;
    assert_false(redis_is_early(&q->b, 0));
    redis_mark_keys(&q->a);
    assert_true(redis_is_early(&q->b, 0));
    redis_keys_release(&q->client.again);
    buf_release(&room);
}

static void reads_pass_each_other(void **state)
{
    struct queue *q = queue_of("k", "k");

    (void)state;
    q->a.is_read = q->b.is_read = true;
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_NOW);
    q->a.is_read = false;
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_WAIT);
}

static void every_key_of_a_command_counts(void **state)
{
    struct queue *q = queue_of("k2", "");

    (void)state;
    q->b.part_of = two_keys;
    q->b.n_parts = q->b.issued = 2;
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_WAIT);
    q->b.retry.n = 1;
    q->b.answered = 1; /* the rest is to be asked again */
    q->b.over[0] = 2;
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_NOW);
    q->b.effect = CMD_EXECUTED;
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_NEVER);
    q->a.op.key = slice_str("k1"); /* that part was not executed */
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_NOW);
    q->a.op.key = slice_str("k3");
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_NOW);
    q->b.what = &everything;
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_NEVER);
}

static void many_keys(struct redis_cmd *cmd, uint32_t part,
                      struct operation *o)
{
    const uint32_t *place = &((const uint32_t *)cmd->data)[part];

    cmd->sum++; /* keys looked at */
    *o = (struct operation){.op = OP_SET,
                            .key = slice_of(place, sizeof *place)};
}

/* Broken: a pipeline of MSETs whose group lost its leader would keep its loop
 * from everything else for seconds, each key being compared with all others. */
static void a_look_behind_costs_as_much_as_there_are_keys(void **state)
{
    enum { CMDS = 100, KEYS = 100 };
    struct queue *q = queue_of("", "");
    struct redis_cmd *cmds = xcalloc(CMDS, sizeof *cmds);
    uint32_t *keys = xcalloc(CMDS * KEYS, sizeof *keys);
    int64_t looked = 0;

    (void)state;
    for (uint32_t i = 0; i < CMDS * KEYS; i++)
        keys[i] = i;
    for (unsigned i = 0; i < CMDS; i++) {
        begin(q, &cmds[i], "");
        cmds[i].part_of = many_keys;
        cmds[i].n_parts = cmds[i].issued = KEYS;
        cmds[i].data = &keys[i * KEYS];
        cmds[i].state = i % 2 ? CMD_RUNNING : CMD_RETRYING;
        cmds[i].retry.n = i % 2 ? 0 : KEYS;
        cmds[i].retry.refused = REFUSED;
    }
    cmds[0].data = &keys[99 * KEYS]; /* the only two that share keys */
    cmds[99].effect = CMD_EXECUTED;
    cmds[99].first = cmds[99].answered = KEYS;
    redis_retry_judge(&q->client);
    for (unsigned i = 0; i < CMDS; i++) {
        looked += cmds[i].sum;
        if (cmds[i].state == CMD_RETRYING)
            assert_int_equal(cmds[i].retry.verdict,
                             i ? REDIS_RETRY_NOW : REDIS_RETRY_NEVER);
    }
    assert_true(looked >= CMDS / 2 * KEYS);
    assert_true(looked <= CMDS * KEYS);
    assert_true(q->client.door->looked >= CMDS / 2 * KEYS);
    free(keys);
    free(cmds);
}

static enum status told(bool lost, enum status st, uint64_t clock)
{
    struct redis_write w = {.lost = lost};

    return redis_outcome(&w,
                         &(struct operation_reply){.status = st,
                                                   .clock = clock});
}

/* Broken: a write that was executed, and whose reply was lost, would be told as
 * not executed, and the client would send it again. */
static void no_refusal_is_the_answer_to_what_was_lost(void **state)
{
    static const enum status refusals[] = {
        STATUS_DISK_FULL, STATUS_NO_KEYSPACE,    STATUS_CANCELLED,
        STATUS_CLOSED,    STATUS_NO_MEMORY,      STATUS_NOT_INITIALISED,
        STATUS_QUOTA,     STATUS_DENIED,         STATUS_INVALID,
        STATUS_EXPIRED,   STATUS_STALE_REQUEST,  STATUS_BUSY,
        STATUS_MOVED,     STATUS_NOT_LEADER,     STATUS_TIMEOUT,
        STATUS_STALLED,   STATUS_UNAVAILABLE,    STATUS_IO_ERROR,
    };

    (void)state;
    for (unsigned i = 0; i < ARRAY_LEN(refusals); i++) {
        assert_int_equal(told(true, refusals[i], 0), STATUS_UNKNOWN);
        assert_int_equal(told(false, refusals[i], 0), refusals[i]);
    }
    /* By the group, which looked for a first result: */
    assert_int_equal(told(true, STATUS_EXPIRED, 900), STATUS_UNKNOWN);
    assert_int_equal(told(true, STATUS_STALE_REQUEST, 900), STATUS_UNKNOWN);
    assert_int_equal(told(true, STATUS_INVALID, 900), STATUS_UNKNOWN);
    assert_int_equal(told(true, STATUS_BUSY, 900), STATUS_UNKNOWN);
    assert_int_equal(told(true, STATUS_OK, 900), STATUS_OK);
    assert_int_equal(told(true, STATUS_NOT_MET, 900), STATUS_NOT_MET);
    assert_int_equal(told(true, STATUS_NOT_A_NUMBER, 900),
                     STATUS_NOT_A_NUMBER);
    assert_int_equal(redis_outcome(NULL, &(struct operation_reply){
                                             .status = STATUS_DISK_FULL}),
                     STATUS_DISK_FULL);
}

/* Broken: a disk that is full for a moment would make an unknown outcome of
 * what has a first result. */
static void what_was_lost_waits_for_room(void **state)
{
    struct redis_write lost = {.lost = true}, sent = {.lost = false};
    struct operation_reply full = {.status = STATUS_DISK_FULL};
    struct operation_reply over = {.status = STATUS_QUOTA};
    struct operation_reply fine = {.status = STATUS_OK, .clock = 900};
    struct operation_reply unknown = {.status = STATUS_UNKNOWN};

    (void)state;
    assert_true(redis_is_worth_it(&lost, &full));
    assert_true(redis_is_worth_it(&lost, &over));
    assert_false(redis_is_worth_it(&lost, &fine));
    assert_false(redis_is_worth_it(&sent, &full));
    assert_false(redis_is_worth_it(&sent, &over));
    assert_true(redis_is_worth_it(&sent, &unknown));
    assert_false(redis_is_worth_it(NULL, &full));
}

/* One command in the middle of a queue, whose time is over, has this answer. */
static void answered(struct queue *q, bool lost, enum status st)
{
    static struct identity by;

    q->b.reply.size = 0;
    q->b.state = CMD_RUNNING;
    q->b.effect = CMD_NO_EFFECT;
    identity_init(&by, (const uint8_t *)"sixteen bytes id");
    identity_add(&by, &q->b.write.id);
    q->b.write.by = &by;
    q->b.write.lost = lost;
    redis_result(&q->b, 0, &(struct operation_reply){.status = st});
    assert_true(q->b.state == CMD_DONE);
    assert_null(by.oldest);
}

static bool no_answer(struct redis_cmd *cmd, const struct operation_reply *r,
                      struct buf *out);
static bool is_repeated(const struct buf *error);

/* Broken: a client would not learn that its write, whose time is over, is
 * certainly void; or get the void's result for its own. */
static void what_was_made_void_was_not_executed(void **state)
{
    static struct identity by;
    struct queue *q = queue_of("k", "k");
    const struct operation_reply not_met = {.status = STATUS_NOT_MET,
                                            .clock = 900};

    (void)state;
    identity_init(&by, (const uint8_t *)"sixteen bytes id");
    identity_add(&by, &q->b.write.id);
    q->b.answer = no_answer;
    q->b.write.by = &by;
    q->b.write.lost = q->b.write.voided = true;
    redis_result(&q->b, 0, &not_met);
    assert_true(q->b.state == CMD_DONE);
    assert_false(q->b.effect != CMD_NO_EFFECT);
    assert_true(is_repeated(&q->b.reply));
    assert_int_equal(q->client.door->given_ups[0].count, 0);
    buf_release(&q->b.reply);
}

static bool no_answer(struct redis_cmd *cmd, const struct operation_reply *r,
                      struct buf *out)
{
    (void)cmd;
    (void)r;
    (void)out;
    return false;
}

/* Broken: as above, on the wire; or what was refused would keep those before it
 * from being asked again. */
static void a_refusal_is_told_and_touches_nothing(void **state)
{
    struct queue *q = queue_of("k", "k");

    (void)state;
    q->b.answer = no_answer;
    answered(q, false, STATUS_DISK_FULL);
    assert_memory_equal(q->b.reply.data, "-OOM ", 5);
    assert_false(q->b.effect != CMD_NO_EFFECT);
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_NOW);
    answered(q, true, STATUS_DISK_FULL);
    assert_memory_equal(q->b.reply.data, "-UNKNOWN ", 9);
    assert_true(q->b.effect != CMD_NO_EFFECT);
    assert_int_equal(look(q, REFUSED), REDIS_RETRY_NEVER);
    buf_release(&q->b.reply);
}

/* Broken: a pop that found no leader is asked for again when its client has
 * gone, and takes an element for nobody. */
static void no_pop_is_asked_again_for_who_has_gone(void **state)
{
    struct queue *q = queue_of("other", "k");

    (void)state;
    q->client.block = (struct redis_block *)&q->b; /* only that it has one */
    q->client.ending = true;
    q->client.count = 2;
    q->b.retry.begun = INSTANT_NEVER; /* its time is not over */
    q->b.answer = no_answer;
    answered(q, false, REFUSED);
    assert_false(q->b.state == CMD_RETRYING || q->b.effect != CMD_NO_EFFECT);
    assert_memory_equal(q->b.reply.data, "-CLUSTERDOWN ", 13);
    buf_release(&q->b.reply);
}

/* On these a client sends a command again by itself. */
static bool is_repeated(const struct buf *error)
{
    static const char *const words[] = {
        "-CLUSTERDOWN", "-TRYAGAIN", "-LOADING", "-READONLY", "-MASTERDOWN",
        "-NOREPLICAS", "-ASK", "-MOVED", "-ERR max number of clients"};

    for (unsigned i = 0; i < ARRAY_LEN(words); i++)
        if (error->size >= strlen(words[i]) &&
            !memcmp(error->data, words[i], strlen(words[i])))
            return true;
    return false;
}

/* Broken: a client would do once more what has been done, and undo what was
 * written since. */
static void only_what_was_not_executed_is_repeated(void **state)
{
    static const struct redis_command write = {.flags = REDIS_WRITE};
    struct redis_cmd nothing = {.client = &queue_of("a", "b")->client,
                                .what = &write, .part_of = two_keys};
    struct redis_cmd half = nothing;
    struct buf b = {0};

    (void)state;
    half.effect = CMD_CHANGED_DATA;
    for (unsigned wire = 1; status_known(wire); wire++) {
        enum status st = (enum status)wire;
        enum retry retry = status_retry(st);
        redis_status_error(&b, st);
        assert_true(retry == RETRY_SAFE || !is_repeated(&b));
        assert_int_equal(retry == RETRY_UNSAFE,
                         !memcmp(b.data, "-UNKNOWN ", 9));
        buf_clear(&b);
        redis_command_error(&nothing, &b, st);
        assert_true(retry == RETRY_SAFE || !is_repeated(&b));
        buf_clear(&b);
        redis_command_error(&half, &b, st);
        assert_memory_equal(b.data, "-UNKNOWN ", 9);
        buf_clear(&b);
    }
    buf_release(&b);
}

/* Broken: who is cut off while his EXEC replies is told that it was not
 * executed, and sends it again. */
static void behind_a_commit_too_much_input_is_no_refusal(void **state UNUSED)
{
    struct redis_multi m = {0};
    const struct redis_client c = {.multi = &m};

    for (m.phase = REDIS_CLOSED; m.phase <= REDIS_REPLYING; m.phase++) {
        bool sent = m.phase == REDIS_DECIDING || m.phase == REDIS_REPLYING;
        for (unsigned one = 0; one < 2; one++) {
            const char *text = redis_overfull_error(&c, one);
            assert_int_equal(!strncmp(text, "UNKNOWN ", 8), sent);
            assert_int_equal(!strstr(text, "not executed"), sent);
        }
    }
}

static bool any_answer(struct redis_cmd *cmd, const struct operation_reply *r,
                       struct buf *out)
{
    (void)cmd;
    if (r->status == STATUS_OK)
        resp_simple(out, "fine");
    return r->status == STATUS_OK;
}

/* Broken: a read would not see the write before it on its connection, or would
 * be kept waiting by writes of other keys. */
static void a_read_is_early_while_a_write_of_its_key_is_out(void **state)
{
    struct queue *q = queue_of("k", "k");
    struct redis *d = q->client.door;

    (void)state;
    TAILQ_INIT(&d->retrying);
    TAILQ_INSERT_TAIL(&d->retrying, &q->a, retry.link);
    q->client.retrying = 2; /* one more, of another key */
    *redis_keys_at(&q->client.again,
                   redis_key_hash(d->seed, slice_str("k"))) = 1;
    q->a.retry.marked = 1;
    q->b.answer = any_answer;
    for (unsigned turn = 0; turn < 3; turn++) {
        const char *expected = turn ? "+fine" : "-CLUSTERDOWN ";
        if (turn == 1)
            q->b.op.key = slice_str("other");
        if (turn == 2) {
            redis_retry_ends(&q->a);
            q->b.op.key = slice_str("k");
        }
        q->b.state = CMD_RUNNING;
        q->b.reply.size = 0;
        q->b.is_read = true;
        q->client.reads = q->client.reading[0] = 1;
        redis_result(&q->b, 0, &(struct operation_reply){0});
        assert_true(q->b.state == CMD_DONE);
        assert_memory_equal(q->b.reply.data, expected, strlen(expected));
    }
    assert_int_equal(q->client.retrying, 1);
    redis_keys_release(&q->client.again);
    buf_release(&q->b.reply);
}

/* Broken: a GET that waits for the SET before it would wait for ever, or keep
 * that from being asked again; or be told a value that was refused. */
static void a_get_behind_a_set_ends_with_it(void **state)
{
    static const enum status ends[] = {STATUS_OK, STATUS_DISK_FULL};
    static const char *const replies[] = {"+fine", "-CLUSTERDOWN "};

    (void)state;
    for (unsigned i = 0; i < ARRAY_LEN(ends); i++) {
        struct queue *q = queue_of("k", "k");
        struct redis_cmd get = {0};
        begin(q, &get, "k");
        get.op.op = OP_GET;
        get.state = CMD_FOLLOWING;
        get.answer = q->b.answer = any_answer;
        q->b.state = CMD_RETRYING;
        assert_int_equal(look(q, REFUSED), REDIS_RETRY_NOW);
        q->b.state = q->a.state = CMD_RUNNING;
        redis_result(&q->b, 0, &(struct operation_reply){.status = ends[i]});
        assert_true(q->b.state == CMD_DONE && get.state == CMD_DONE);
        assert_memory_equal(get.reply.data, replies[i], strlen(replies[i]));
        assert_int_equal(q->client.reads, 0);
        buf_release(&get.reply);
        buf_release(&q->b.reply);
    }
}

/* Broken: under overload a write would be in its group's log several times, or
 * a silent leader would be waited for until there is no time to ask another. */
static void a_silent_leader_is_left_unless_it_is_here(void **state)
{
    const struct operation incr = {.op = OP_INCR}, scan = {.op = OP_SCAN};
    const struct operation large = {.op = OP_SET, .value.size = 1 << 20};
    struct redis_cmd cmd = {.retry.begun = {1000}};
    instant now = {3000}, late = {9000};

    (void)state;
    assert_int_equal(redis_attempt_ends(&cmd, &incr, false, now).ms, 8000);
    assert_int_equal(redis_attempt_ends(&cmd, &incr, false, late).ms, 11000);
    assert_int_equal(redis_attempt_ends(&cmd, &incr, true, now).ms, 11000);
    assert_int_equal(redis_attempt_ends(&cmd, &scan, false, late).ms, 19000);
    assert_int_equal(redis_attempt_ends(&cmd, &large, false, now).ms, 11000);
}

/* Would break: a command that needs an upgrade is refused with a prefix on
 * which clients send it again. */
static void what_an_older_node_cannot_do_is_refused_for_good(void **state)
{
    struct buf out = {0};

    (void)state;
    redis_status_error(&out, STATUS_WRONG_VERSION);
    buf_u8(&out, 0);
    assert_string_equal((const char *)out.data,
                        "-ERR not executed: this command is available only "
                        "after all nodes of the cluster have been upgraded: "
                        "run `coatcheck upgrade`\r\n");
    buf_release(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(other_keys_do_not_matter),
        cmocka_unit_test(what_was_refused_does_not_follow_what_was_executed),
        cmocka_unit_test(what_was_lost_is_before_what_was_executed),
        cmocka_unit_test(keys_that_calls_read_count_too),
        cmocka_unit_test(a_long_read_that_waits_for_its_turn_is_not_out),
        cmocka_unit_test(reads_pass_each_other),
        cmocka_unit_test(every_key_of_a_command_counts),
        cmocka_unit_test(a_look_behind_costs_as_much_as_there_are_keys),
        cmocka_unit_test(no_refusal_is_the_answer_to_what_was_lost),
        cmocka_unit_test(what_was_lost_waits_for_room),
        cmocka_unit_test(what_was_made_void_was_not_executed),
        cmocka_unit_test(a_refusal_is_told_and_touches_nothing),
        cmocka_unit_test(no_pop_is_asked_again_for_who_has_gone),
        cmocka_unit_test(only_what_was_not_executed_is_repeated),
        cmocka_unit_test(behind_a_commit_too_much_input_is_no_refusal),
        cmocka_unit_test(a_read_is_early_while_a_write_of_its_key_is_out),
        cmocka_unit_test(a_get_behind_a_set_ends_with_it),
        cmocka_unit_test(a_silent_leader_is_left_unless_it_is_here),
        cmocka_unit_test(what_an_older_node_cannot_do_is_refused_for_good),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
