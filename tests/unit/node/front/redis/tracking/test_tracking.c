/* test_tracking.c - races between replies and changes, in a fixed order. */
#include "tests/unit/node/front/redis/answering.h"

#include "node/front/redis/call.h"
#include "node/front/redis/tracking/tracking_private.h"
#include "proto/call/eval.h"

#define VALUE(v) "$1\r\n" v "\r\n"
#define STALE(key) ">2\r\n$10\r\ninvalidate\r\n*1\r\n" VALUE(key)
#define FLUSH ">2\r\n$10\r\ninvalidate\r\n_\r\n"

static uint64_t run; /* the feed's run that the replies belong to */

static void feed_reply(enum feed_request kind, uint64_t version,
                       struct slice value)
{
    struct effect e = {.type = EFFECT_REPLY};

    e.reply.to = (struct origin){0, run << 33 | (uint64_t)kind << 32 | 1,
                                 REDIS_TAG_TRACKING};
    e.reply.reply = (struct reply){.version = version, .value = value};
    redis_reply(&staged.loop, &e);
    staged_turn();
}

static void happens(enum key_event event, const char *key, uint64_t version)
{
    struct buf value = {0};

    key_events_header(buf_grow(&value, KEY_EVENTS_HEADER_BYTES),
                      &(struct key_events){0});
    key_events_append(&value, &(struct key_event_row){0, event, slice_str(key),
                                                      version});
    feed_reply(FEED_CHANGES, version, buf_slice(&value));
    buf_release(&value);
}

static void changes(const char *key, uint64_t version)
{
    happens(KEY_EVENT_NONE, key, version);
}

/* Enables tracking, and asserts that the command waits until the change feed
 * has its start positions. */
static void track(const char *command)
{
    client->protocol = 3;
    assert_false(says(command));
    staged_turn();
    assert_true(client->conn->paused);
    feed_reply(FEED_PROBE, 1, slice_str(""));
    assert_false(client->conn->paused);
    assert_begins(command);
    staged_hears(client, OK);
}

static void written(unsigned number, uint64_t version)
{
    reply(number, (struct operation_reply){.version = version, .clock = CLOCK});
    staged_turn();
}

static int end(void **state)
{
    run = 0;
    redis_tracking_off(client);
    assert_int_equal(staged.door->tracking->table.bytes, 0);
    staged.now.ms += 60000;
    staged_turn();
    assert_null(staged.door->tracking->shared.feed.groups);
    return answering_end(state);
}

#define FIXTURE_TEST(f) TEST_WITH(f, answering_begin, end)

FIXTURE_TEST(a_change_waits_for_the_value_it_outdates)
{
    track("client tracking on");
    assert_true(says("get b") && says("get a"));
    changes("a", 2);
    find(1, "1");
    staged_hears(client, "");
    find(0, "b");
    staged_hears(client, VALUE("b") VALUE("1") STALE("a"));
    changes("a", 3);
    staged_hears(client, "");
}

/* Breaks if an invalidation is discarded with the first reply of a repeated
 * read. */
FIXTURE_TEST(an_invalidation_survives_a_repeated_read)
{
    track("client tracking on");
    assert_true(says("get a") && says("get a"));
    find(1, "1");
    changes("a", 2);
    refuse(0, STATUS_NOT_LEADER);
    assert_asks("GET:a GET:a GET:a");
    find(2, "2");
    assert_asks("GET:a");
    find(3, "2");
    staged_hears(client, VALUE("2") VALUE("2") STALE("a"));
}

/* Breaks if a change before EXEC ends the tracking of a queued read. */
FIXTURE_TEST(a_transaction_is_tracked_from_its_exec)
{
    track("client tracking on");
    assert_true(says("multi") && says("strlen a"));
    changes("a", 2);
    assert_begins("exec");
    changes("a", 3);
    answer(0, true, 1);
    staged_hears(client, OK Q "*1\r\n:1\r\n" STALE("a"));
}

FIXTURE_TEST(a_blocked_read_gets_it_after_its_reply_too)
{
    track("client tracking on");
    assert_begins("xread block 0 streams a 0");
    changes("a", 2);
    staged_hears(client, STALE("a"));
    answer(0, true, 1);
    staged_turn();
    staged_hears(client, "*1\r\n:1\r\n" STALE("a"));
}

/* Replies to a script request, reporting that the script read the keys a and
 * b. */
static void script_answers(unsigned number)
{
    static const char keys[] = "\1\0\0\0a\1\0\0\0b";
    struct buf value = {0};

    assert_true(asked[number].operation.argument & EVAL_TRACKED);
    answer_begin(&value, ANSWER_ARRAY, 2);
    answer_integer(&value, 7);
    answer_bytes(&value, slice_of(keys, sizeof keys - 1));
    reply(number, (struct operation_reply){.has_value = true,
                                           .value = buf_slice(&value)});
    buf_release(&value);
}

static void start_script(struct redis_cmd *cmd,
                         const struct redis_args *a UNUSED)
{
    const struct slice words[] = {slice_str("script"), slice_str("0")};

    buf_clear(&staged.door->value);
    assert_null(eval_encode(words, 2, true, &staged.door->value, &cmd->op));
    redis_go(cmd, redis_answer_call);
}

static void run_script(void)
{
    static const struct redis_command script = {
        .name = "eval_ro", .start = start_script,
        .flags = REDIS_SCRIPT | REDIS_SCRIPT_RO | REDIS_WRITE};

    assert_true(redis_launch(client, &script, &(struct redis_args){0},
                             (struct redis_plan){0}));
}

/* Breaks if a change is missed because it precedes the reply that lists the
 * script's keys. */
FIXTURE_TEST(a_script_is_checked_for_changes_while_it_ran)
{
    track("client tracking on");
    changes("b", 2);
    run_script();
    changes("a", 3);
    script_answers(0);
    staged_hears(client, ":7\r\n" STALE("a"));
    changes("b", 4);
    staged_hears(client, STALE("b"));
}

FIXTURE_TEST(an_own_write_invalidates_with_its_reply)
{
    track("client tracking on");
    assert_begins("get a");
    find(0, "1");
    assert_true(says("set a 2") && says("ping"));
    written(1, 2);
    staged_hears(client, VALUE("1") OK STALE("a") "+PONG\r\n");
}

FIXTURE_TEST(bcast_reports_an_own_write_once)
{
    track("client tracking on bcast prefix a");
    assert_begins("set a 1");
    changes("a", 2);
    written(0, 2);
    changes("b", 3);
    staged_hears(client, OK STALE("a"));
}

/* Breaks if NOLOOP suppresses another client's change, or the client's own
 * change ends the tracking of the key. Covers both orders of reply and
 * change. */
FIXTURE_TEST(noloop_leaves_out_exactly_its_own_changes)
{
    track("client tracking on noloop");
    assert_begins("get a");
    find(0, "1");
    assert_begins("set a 2");
    changes("a", 2);
    written(1, 2);
    assert_begins("set a 3");
    written(2, 3);
    changes("a", 3);
    staged_hears(client, VALUE("1") OK OK);
    assert_begins("set a 4 nx");
    changes("a", 4);
    reply(3, (struct operation_reply){.status = STATUS_NOT_MET, .version = 4,
                                      .clock = CLOCK});
    staged_turn();
    staged_hears(client, "_\r\n" STALE("a"));
}

/* Breaks if NOLOOP suppresses a field expiry that the client's write triggered.
 * The expiry sweep would not report it later. */
FIXTURE_TEST(noloop_reports_fields_that_its_write_expires)
{
    track("client tracking on noloop");
    assert_begins("get a");
    find(0, "1");
    assert_begins("set a 2");
    written(1, 2);
    happens(KEY_EVENT_HEXPIRED, "a", 2);
    staged_hears(client, VALUE("1") OK STALE("a"));
}

FIXTURE_TEST(noloop_remembers_many_writes_of_one_key)
{
    struct invalidation own = {.key = slice_str("a")};

    track("client tracking on bcast noloop");
    for (uint64_t i = 1; i <= REDIS_CMDS_MAX; i++) {
        own.version = i << 10;
        tracker_note_own(client->tracker, &own);
    }
    for (uint64_t i = 1; i <= REDIS_CMDS_MAX; i++)
        changes("a", i << 10);
    staged_hears(client, "");
}

/* Breaks if a pipelined GET is answered with the value of the SET before it,
 * although the node saw a later change to the key before the GET began. */
FIXTURE_TEST(a_get_behind_a_set_reads)
{
    track("client tracking on");
    client->seen = UINT64_MAX; /* both commands have already arrived */
    assert_begins("set a 1");
    changes("a", 2);
    changes("a", 3);
    assert_begins("get a");
    assert_asks("SET:a GET:a");
    written(0, 2);
    find(1, "3");
    staged_hears(client, OK VALUE("3"));
}

static struct redis_client *redirect(void)
{
    struct redis_client *target = staged_client();

    target->id = 9;
    target->protocol = 3;
    track("client tracking on redirect 9");
    return target;
}

/* Breaks if a redirected invalidation overtakes the reply that it invalidates,
 * or the second GET's value is never invalidated. */
FIXTURE_TEST(a_redirected_one_waits_for_the_value)
{
    struct redis_client *target = redirect();

    assert_begins("get a");
    changes("a", 2);
    assert_begins("get a");
    staged_hears(target, "");
    find(0, "1");
    staged_turn();
    staged_hears(target, STALE("a"));
    find(1, "2");
    changes("a", 3);
    staged_hears(target, STALE("a"));
}

FIXTURE_TEST(too_many_deferred_ones_become_a_flush)
{
    struct redis_client *target = redirect();

    assert_begins("get a");
    for (uint64_t version = 2; !target->conn->out.size; version++) {
        assert_true(version < TRACKER_DEFERRED_MAX / 32);
        changes("a", version);
    }
    find(0, "1");
    staged_turn();
    staged_hears(target, FLUSH FLUSH);
}

FIXTURE_TEST(a_flush_follows_the_values_under_way)
{
    track("client tracking on");
    assert_begins("get a");
    staged.now.ms += FEED_STALE_MS;
    staged_turn();
    find(0, "1");
    staged_hears(client, VALUE("1") FLUSH);
    assert_int_equal(staged.door->tracking->table.bytes, 0);
}

/* Breaks if a flush frees a large table in one turn, or if keys that wait to be
 * freed are invalidated again, or take those along that were read since. */
FIXTURE_TEST(a_flush_frees_many_keys_in_several_turns)
{
    enum { KEYS = 100000 };
    struct key_table *table;

    track("client tracking on");
    table = &staged.door->tracking->table;
    key_table_add(table, &client->tracker->reader, 0, slice_str("a"));
    key_table_add(table, &client->tracker->reader, 0, slice_str("b"));
    for (unsigned i = 0; i < KEYS; i++)
        key_table_add(table, &client->tracker->reader, 0,
                      slice_of(&i, sizeof i));
    staged.now.ms += FEED_STALE_MS;
    redis_tracking_turn(staged.door);
    assert_in_range(table->keys.count, KEYS / 2, KEYS);
    key_table_add(table, &client->tracker->reader, 0, slice_str("a"));
    changes("b", 2);
    for (unsigned i = 0; i < 10; i++)
        staged_turn();
    staged_hears(client, FLUSH);
    assert_int_equal(table->keys.count, 1);
    changes("a", 3);
    staged_hears(client, STALE("a"));
}

/* Teardown. Asserts that the node stops following key changes within a minute
 * after the last client turns tracking off. */
static void apply_filter(void)
{
    for (unsigned i = 0; i <= TRACKING_UNMATCHED_MAX; i++)
        changes("z", 2);
    assert_true(staged.door->tracking->shared.feed.filtered);
}

/* Breaks if a key is tracked while its changes may be filtered out, or if a
 * reply to a narrower filter advances the feed. */
FIXTURE_TEST(a_key_outside_the_filter_is_invalidated)
{
    track("client tracking on");
    assert_begins("get a");
    find(0, "1");
    apply_filter();
    assert_true(says("get a2") && says("get b"));
    find(1, "2");
    find(2, "3");
    staged_hears(client, VALUE("1") VALUE("2") VALUE("3") STALE("b"));
    staged_turn();
    changes("z", 9);
    assert_int_equal(staged.door->tracking->shared.feed.groups->position, 2);
    run++;
    assert_begins("get b");
    find(3, "4");
    staged_hears(client, VALUE("4"));
    changes("b", 3);
    staged_hears(client, STALE("b"));
}

/* Breaks if BCAST is confirmed before the feed has its prefix. */
FIXTURE_TEST(bcast_waits_for_a_wider_filter)
{
    track("client tracking on bcast prefix a");
    apply_filter();
    assert_false(says("client tracking on bcast prefix b"));
    staged_turn();
    assert_false(client->conn->paused);
    assert_begins("client tracking on bcast prefix b");
    assert_true(key_filter_matches(
        buf_slice(&staged.door->tracking->shared.feed.filter), 0,
        slice_str("b")));
}

/* Breaks if a script's key counts as unchanged although its changes were
 * filtered out while the script ran. */
FIXTURE_TEST(a_script_is_checked_for_a_wider_filter)
{
    track("client tracking on");
    apply_filter();
    run_script();
    assert_false(tracking_cover(staged.door, 0, slice_str("")));
    staged_turn();
    script_answers(0);
    staged_hears(client, ":7\r\n" STALE("a") STALE("b"));
}

FIXTURE_TEST(the_oldest_key_is_evicted)
{
    uint64_t before = redis_tracking_keys_max();

    track("client tracking on");
    redis_tracking_set_keys_max(1);
    assert_true(says("get a") && says("get b"));
    staged_turn();
    redis_tracking_set_keys_max(before);
    find(0, "1");
    find(1, "2");
    staged_hears(client, VALUE("1") VALUE("2") STALE("a"));
}

FIXTURE_TEST(a_client_that_does_not_read_is_disconnected)
{
    track("client tracking on bcast");
    buf_grow(&client->conn->out, 32 << 20);
    changes("a", 2);
    assert_false(client->conn->closed); /* it may still be reading */
    staged.loop.ticks += 10;
    changes("a", 3);
    assert_true(client->conn->closed);
}
