/* test_outage.c - which client gets which error during an outage. */
#include "node/front/redis/blocking/state.h"
#include "node/front/redis/reply/outage.h"
#include "proto/call/takes.h"
#include "tests/unit/node/front/redis/answering.h"

static void assert_code(enum status why, const char *code)
{
    struct buf out = {0};

    redis_outage_error(client, redis_command_find(slice_str("set")), &out, why);
    assert_memory_equal(out.data, code, strlen(code));
    buf_release(&out);
}

/* Breaks if a client repeats a write that may have been executed. */
ANSWERING_TEST(only_unexecuted_commands_get_loading)
{
    staged.node.o.redis_loading = true;
    assert_begins("set b 1");
    staged.now.ms += REDIS_GIVE_UP_MS;
    refuse(0, STATUS_UNAVAILABLE);
    staged_hears(client, "-LOADING not executed: no leader can be reached\r\n");
    assert_code(STATUS_TIMEOUT, "-LOADING ");
    assert_code(STATUS_CANCELLED, "-LOADING ");
    assert_code(STATUS_UNKNOWN, "-UNKNOWN ");
    assert_code(STATUS_READONLY, "-READONLY ");
    assert_code(STATUS_DISK_FULL, "-OOM ");
}

/* Breaks if the default changes, or a cluster client stops retrying. */
ANSWERING_TEST(other_clients_keep_their_errors)
{
    assert_code(STATUS_UNAVAILABLE, "-CLUSTERDOWN ");
    staged.node.o.redis_loading = client->over_http = true;
    assert_code(STATUS_UNAVAILABLE, "-CLUSTERDOWN ");
    client->over_http = false;
    client->port = REDIS_PORT_CLUSTER;
    assert_code(STATUS_TIMEOUT, "-TRYAGAIN ");
}

/* Breaks if a stall loses a job, or the group forgets the reply too early. */
ANSWERING_TEST(a_pop_in_doubt_is_awaited)
{
    assert_begins("lpop b");
    assert_asks("CALL:b");
    assert_true(asked[0].session.not_after >= CLOCK + TAKE_WAIT_MS);
    for (unsigned i = 0; i < 2; i++) {
        staged.now.ms += TAKE_WAIT_MS / 3;
        refuse(i, i ? STATUS_UNAVAILABLE : STATUS_UNKNOWN);
        assert_asks("CALL:b");
        assert_int_equal(asked[i + 1].session.sequence,
                         asked[0].session.sequence);
        assert_true(asked[i + 1].deadline.ms > staged.now.ms);
    }
    answer(2, false, 7);
    staged_hears(client, ":7\r\n");
}

ANSWERING_TEST(a_pop_that_was_refused_fails_in_time)
{
    assert_begins("lpop b");
    staged.now.ms += REDIS_GIVE_UP_MS;
    refuse(0, STATUS_UNAVAILABLE);
    assert_memory_equal(client->conn->out.data, "-CLUSTERDOWN ", 13);
}

bool has_ended(const void *conn) IN_PLACE_OF(conn_peer_has_ended);

bool has_ended(const void *conn UNUSED)
{
    return false;
}

/* Breaks if the last retry sends the probes of a command that has just blocked,
 * so that their refusal reaches the client. */
ANSWERING_TEST(a_pop_on_several_groups_stays_blocked)
{
    refusal = STATUS_UNAVAILABLE;
    client->polls = true; /* so that it probes each group */
    assert_begins("blpop a b c 0");
    TAILQ_FIRST(&client->cmds)->retry.hurried = true; /* no further retries */
    redis_on_retry(&staged.door->retry);
    staged_hears(client, "");
    assert_int_equal(TAILQ_FIRST(&client->cmds)->state, CMD_BLOCKED);
}

/* Lets `ms` pass, and runs the blocked command as its timer would. */
static void wait_for(unsigned ms)
{
    staged.now.ms += ms;
    block_schedule(client->block);
    redis_block_turn(staged.door);
}

/* Breaks if a silent leader makes a queue look empty, or if a worker that polls
 * each second pays for a second read. */
ANSWERING_TEST(null_needs_a_recent_read)
{
    client->polls = true;
    assert_begins("blpop b 1");
    assert_asks("LOOK:b");
    answer(0, false, 0);
    wait_for(1000);
    staged_hears(client, "*-1\r\n");
    assert_begins("blpop b 2");
    assert_asks("LOOK:b");
    answer(1, false, 0);
    wait_for(2000);
    staged_hears(client, "");
    assert_asks("LOOK:b");
    answer(2, false, 0);
    wait_for(0);
    staged_hears(client, "*-1\r\n");
}

/* Breaks if a worker gets null, or the CLUSTERDOWN on which Celery exits. */
ANSWERING_TEST(unread_keys_outlast_the_timeout_unless_loading_can_be_said)
{
    client->polls = true;
    assert_begins("blpop b 1");
    for (unsigned i = 0; i < 3; i++) {
        assert_asks("LOOK:b");
        staged.node.o.redis_loading = i == 2;
        staged.now.ms += REDIS_GIVE_UP_MS;
        staged_hears(client, "");
        refuse(i, STATUS_UNAVAILABLE);
        redis_block_turn(staged.door);
    }
    staged_hears(client, "-LOADING not executed: no leader can be reached\r\n");
}
