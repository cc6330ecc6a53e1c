/* test_memory_wait.c - clients wait in order for the memory that they share. */
#include "tests/unit/node/front/redis/answering.h"

enum { LARGE = 1 << 20 };

static const struct conn *preferred;
static bool stalls;

void prefer(struct conn *c, bool on) IN_PLACE_OF(conn_prefer);
bool has_stalled(const struct conn *c) IN_PLACE_OF(conn_has_stalled);

void prefer(struct conn *c, bool on)
{
    preferred = on ? c : NULL;
}

bool has_stalled(const struct conn *c UNUSED)
{
    return stalls;
}

/* Sends a command that counts as LARGE bytes of input. */
static bool says_large(struct redis_client *c, const char *line)
{
    bool ran;

    c->ends = c->taken + LARGE;
    ran = staged_says(c, line);
    c->ends = c->taken;
    return ran;
}

/* Breaks if a large command fails, or is overtaken by a later one. */
ANSWERING_TEST(large_commands_wait_in_order)
{
    struct redis_client *second = staged_client();

    staged.door->kept = SIZE_MAX / 2;
    assert_false(says_large(client, "set a 1\r\n"));
    redis_memory_tick(staged.door);
    staged.now.ms += (uint64_t)10 * REDIS_GIVE_UP_MS;
    staged_turn();
    assert_true(client->conn->paused);
    staged.door->kept = 0;
    assert_false(says_large(second, "set b 1\r\n"));
    staged_turn();
    assert_true(!client->conn->paused && second->conn->paused);
    assert_true(says_large(client, "set a 1\r\n"));
    staged_turn();
    assert_true(says_large(second, "set b 1\r\n"));
    assert_asks("SET:a SET:b");
}

/* Breaks if two pipelines keep a queue alive, at one command per turn. */
ANSWERING_TEST(a_called_pipeline_continues_while_there_is_room)
{
    struct redis_client *second = staged_client();

    staged.door->kept = SIZE_MAX / 2;
    assert_false(says_large(client, "set a 1\r\n"));
    assert_false(says_large(second, "set b 1\r\n"));
    staged.door->kept = 0;
    staged_turn();
    assert_true(says_large(client, "set a 1\r\n"));
    assert_true(says_large(client, "set c 1\r\n"));
    assert_asks("SET:a SET:c");
}

/* Breaks if a client that does not read makes others wait forever. */
ANSWERING_TEST(a_wait_for_pinned_memory_ends)
{
    struct redis_client *holder = staged_client();

    buf_u8(&holder->conn->out, 'x');
    staged.door->kept = holder->kept = SIZE_MAX / 2;
    assert_false(says_large(client, "set a 1\r\n"));
    redis_memory_tick(staged.door);
    staged.now.ms += REDIS_GIVE_UP_MS;
    staged_turn();
    assert_false(client->conn->paused);
    assert_true(says_large(client, "set a 1\r\n"));
    assert_memory_equal(client->conn->out.data, "-TRYAGAIN", 9);
    staged.door->kept = holder->kept = 0;
}

/* Breaks if others wait for memory for as long as a client is blocked. */
ANSWERING_TEST(a_blocked_client_pins_its_memory)
{
    struct redis_client *writer = staged_client();

    assert_begins("blpop b 0");
    assert_asks("CALL:b");
    staged_hears(client, "");
    staged.door->kept += SIZE_MAX / 2;
    client->kept += SIZE_MAX / 2;
    assert_false(says_large(writer, "set a 1\r\n"));
    redis_memory_tick(staged.door);
    staged.now.ms += REDIS_GIVE_UP_MS;
    staged_turn();
    assert_false(writer->conn->paused);
    assert_true(says_large(writer, "set a 1\r\n"));
    assert_memory_equal(writer->conn->out.data, "-TRYAGAIN", 9);
    staged.door->kept -= SIZE_MAX / 2;
    client->kept -= SIZE_MAX / 2;
}

/* Breaks if transactions fail or deadlock, or if a small one waits. */
ANSWERING_TEST(one_transaction_at_a_time_exceeds_the_budget)
{
    struct redis_client *second = staged_client(), *small = staged_client();

    staged.door->queued = SIZE_MAX / 2;
    assert_begins("multi");
    assert_true(staged_says(second, "multi\r\n"));
    assert_true(staged_says(small, "multi\r\n"));
    assert_true(says_large(client, "set a 1\r\n"));
    assert_ptr_equal(preferred, client->conn);
    assert_false(says_large(second, "set a 2\r\n"));
    assert_true(says_large(client, "set a 3\r\n"));
    assert_true(staged_says(small, "set a 4\r\n"));
    staged_hears(client, OK Q Q);
    staged_hears(small, OK Q);
    assert_begins("discard");
    staged_turn();
    assert_false(second->conn->paused);
    assert_true(says_large(second, "set a 2\r\n"));
    staged_hears(second, OK Q);
    redis_multi_free(second);
    redis_multi_free(small);
    assert_null(preferred);
}

ANSWERING_TEST(a_stalled_transaction_is_closed_only_if_others_wait)
{
    struct redis_client *second = staged_client();

    staged.door->queued = SIZE_MAX / 2;
    assert_begins("multi");
    assert_true(says_large(client, "set a 1\r\n"));
    stalls = true;
    redis_memory_tick(staged.door);
    assert_false(client->conn->closed);
    assert_true(staged_says(second, "multi\r\n"));
    assert_false(says_large(second, "set a 2\r\n"));
    redis_memory_tick(staged.door);
    assert_true(client->conn->closed);
    redis_memory_forget(second);
    redis_multi_free(second);
}
