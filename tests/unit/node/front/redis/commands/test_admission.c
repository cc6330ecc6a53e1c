/* test_admission.c - large replies take turns when memory is short. */
#include "tests/unit/node/front/redis/answering.h"

enum { LARGE = 100000, HUGE = 16 << 20 };

static void find_large(unsigned number)
{
    static const uint8_t value[LARGE];

    reply(number, (struct operation_reply){.has_value = true, .version = 1,
                                           .value = slice_of(value, LARGE)});
}

static void leader_drops(unsigned number, size_t size)
{
    reply(number,
          (struct operation_reply){.status = STATUS_BUSY, .argument = size});
}

#define assert_admits(expected)                                                \
    do {                                                                       \
        news[0] = 0;                                                           \
        staged_turn();                                                         \
        assert_asks(expected);                                                 \
    } while (0)

/* Returns a new client that has sent the GET `line` and now waits for memory,
 * because the leader dropped its reply as too large. Only two such GETs are
 * retried at a time. */
static struct redis_client *queued_client(const char *line)
{
    struct redis_client *c = staged_client();

    assert_true(staged_says(c, line));
    leader_drops(n_asked - 1, HUGE);
    return c;
}

/* Breaks if the MGET fails with TRYAGAIN, immediately or after five seconds. */
ANSWERING_TEST(an_mget_without_room_waits_and_goes_on)
{
    keyspace.atomic = false;
    assert_begins("mget a b");
    find_large(0);
    staged.ballast = ROOM_ALL_MAX;
    find_large(1);
    assert_true(staged.door->gathered < LARGE + 100);
    staged.now.ms += 60000;
    assert_admits("");
    assert_true(redis_admission_is_starved(staged.door));
    staged.ballast = ROOM_MANY;
    assert_admits("GET:b");
    find_large(2);
    assert_true(client->conn->out.size / 2 > LARGE);
    assert_int_equal(staged.door->admission.reserved, 0);
}

ANSWERING_TEST(clients_are_admitted_in_turn)
{
    struct redis_client *first = queued_client("get a\r\n");

    queued_client("get b\r\n");
    queued_client("get c\r\n");
    queued_client("get d\r\n");
    assert_admits("GET:a GET:b");
    find_large(4);
    buf_clear(&first->conn->out);
    assert_true(staged_says(first, "get e\r\n"));
    assert_asks(""); /* the GET is queued without being sent */
    assert_admits("GET:c");
    staged.now.ms += 1000; /* slow requests do not block the queue */
    assert_admits("GET:d GET:e");
}

ANSWERING_TEST(a_small_reply_does_not_wait)
{
    staged.ballast = ROOM_ALL_MAX;
    queued_client("get a\r\n");
    assert_begins("get b");
    find(1, "1");
    staged_hears(client, "$1\r\n1\r\n");
}

ANSWERING_TEST(a_client_that_does_not_read_is_skipped)
{
    struct redis_client *slow = queued_client("get a\r\n");

    staged.ballast = ROOM_MANY;
    buf_u8(&slow->conn->out, 0);
    queued_client("get b\r\n");
    assert_admits("GET:b");
    buf_clear(&slow->conn->out);
    assert_admits("GET:a");
}

ANSWERING_TEST(a_client_that_leaves_frees_its_room)
{
    struct redis_client *admitted = queued_client("get a\r\n"), *queued;

    queued_client("get b\r\n");
    queued = queued_client("get c\r\n");
    queued_client("get d\r\n");
    assert_admits("GET:a GET:b");
    redis_cmds_drop(admitted);
    redis_cmds_drop(queued);
    assert_admits("GET:d");
}

/* When memory is short, only the oldest command may keep a reply that is larger
 * than it reserved. Would break: such replies exhaust the memory, or no command
 * can finish. */
ANSWERING_TEST(only_the_oldest_exceeds_its_estimate)
{
    struct redis_client *second = staged_client();

    staged.ballast = ROOM_MANY;
    assert_true(says("get a") && staged_says(second, "get b\r\n"));
    leader_drops(0, LARGE / 2);
    leader_drops(1, LARGE / 2);
    assert_admits("GET:a GET:b");
    find_large(3);
    staged_hears(second, "");
    find_large(2);
    assert_true(client->conn->out.size > LARGE);
    assert_admits("GET:b");
    find_large(4);
    assert_true(second->conn->out.size > LARGE);
}

/* Breaks if the retry of a refused write does not acknowledge the replies to
 * later writes, so the group keeps them cached and never has room for it. */
ANSWERING_TEST(a_refused_write_acknowledges_later_replies)
{
    assert_begins("set a 1");
    assert_true(staged_says(staged_client(), "getex a ex 9\r\n"));
    decide(0, STATUS_BUSY);
    find_large(1);
    assert_admits("SET:a");
    assert_true(asked[2].session.acknowledged > asked[1].session.sequence);
}

/* Breaks if a write whose outcome is unknown is retried under a new sequence
 * number, and so executes twice. */
ANSWERING_TEST(a_lost_write_keeps_its_sequence_number)
{
    assert_begins("set a 1");
    refuse(0, STATUS_UNKNOWN);
    assert_admits("SET:a");
    decide(1, STATUS_BUSY);
    assert_admits("SET:a");
    assert_int_equal(asked[2].session.sequence, asked[0].session.sequence);
}

/* Breaks if load fails a write whose group still answers. */
ANSWERING_TEST(a_write_waits_while_its_group_has_no_room)
{
    assert_begins("getdel a");
    for (unsigned minute = 0; minute <= 10; minute++) {
        staged.now.ms += 60000;
        decide(minute, STATUS_BUSY);
        assert_admits("DELETE:a");
    }
    assert_int_equal(client->conn->out.size, 0);
}

/* Breaks if the end of a slow pipeline times out while its start succeeds. */
ANSWERING_TEST(a_write_waits_for_earlier_writes)
{
    assert_begins("set a 1");
    assert_begins("set a 2");
    staged.now.ms += 9000;
    decide(0, STATUS_OK);
    refuse(1, STATUS_BUSY);
    assert_admits("SET:a");
}

/* Breaks if the GET is resent together with the DEL, and may see it. */
ANSWERING_TEST(a_resent_write_waits_for_an_earlier_read)
{
    client->seen = UINT32_MAX; /* all three arrive together */
    assert_begins("set a 1");
    assert_begins("get a");
    assert_begins("del a");
    refuse(0, STATUS_DISK_FULL);
    decide(1, STATUS_BUSY);
    assert_admits("GET:a");
    find(2, "0");
    assert_admits("DELETE:a");
}

/* Breaks if other clients' large commands make a small one fail. */
ANSWERING_TEST(a_small_command_passes_large_ones)
{
    staged.door->kept = SIZE_MAX / 2;
    assert_begins("set a 1");
    assert_false(says("set b 1")); /* but its pipeline waits */
    staged.door->kept = client->kept;
    staged_hears(client, "");
}

/* Breaks if a client that does not read can pile up the old values. */
ANSWERING_TEST(a_conditional_set_may_have_a_large_reply)
{
    assert_true(staged_says(client, "set a 1 ifeq 2 get\r\n"));
    assert_int_equal(client->telling, 1);
    find_large(0);
    assert_int_equal(client->telling, 0);
}
