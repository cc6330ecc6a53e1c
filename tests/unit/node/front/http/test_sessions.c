/* test_sessions.c - when the console's sessions end. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "node/front/http/sessions.h"

static struct console_sessions table;

static void add(uint32_t number, const char *name, uint64_t now)
{
    const struct access_user u = {.name = slice_str(name)};
    uint8_t id[ACCESS_DIGEST_BYTES] = {0};

    put_u32(id, number);
    console_session_add(&table, id, &u, now);
}

static bool has(uint32_t number, uint64_t now)
{
    uint8_t id[ACCESS_DIGEST_BYTES] = {0};

    put_u32(id, number);
    return console_session_find(&table, id, now);
}

/* Would break: a forgotten browser would stay logged in. */
TEST(sessions_end_when_idle_or_old)
{
    table.n = 0;
    add(1, "anna", 0);
    add(2, "anna", 0);
    assert_false(has(2, CONSOLE_SESSION_IDLE_MS));
    for (uint64_t now = 0; now < CONSOLE_SESSION_LIFE_MS;
         now += CONSOLE_SESSION_IDLE_MS - 1)
        assert_true(has(1, now));
    assert_false(has(1, CONSOLE_SESSION_LIFE_MS));
}

/* Would break: one user could log out all others, or fill the table. */
TEST(the_least_recently_used_session_is_replaced)
{
    char name[16];

    table.n = 0;
    for (unsigned i = 0; i < 2000; i++)
        add(i, i ? "ben" : "anna", i);
    assert_true(has(0, 2000));
    assert_true(has(2000 - CONSOLE_SESSIONS_PER_USER, 2000));
    assert_false(has(1999 - CONSOLE_SESSIONS_PER_USER, 2000));
    for (unsigned i = 3000; i < 5000; i++) {
        snprintf(name, sizeof name, "u%u", i);
        add(i, name, i);
    }
    assert_true(has(5000 - CONSOLE_SESSIONS_MAX, 5000));
    assert_false(has(4999 - CONSOLE_SESSIONS_MAX, 5000));
}

/* Would break: a session would pass to a new user with the same name. */
TEST(sessions_end_when_their_user_changes)
{
    struct access_user users[] = {{.name = slice_str("anna")},
                                  {.name = slice_str("ben"), .created = 9}};

    table.n = 0;
    add(1, "anna", 0);
    add(2, "ben", 0);
    add(3, "removed", 0);
    console_sessions_check(&table,
                           &(struct access){.users = users, .n_users = 2});
    for (unsigned i = 0; i <= 3; i++)
        assert_int_equal(has(i, 0), i == 1);
}
