/* test_sessions.c - when the console's sessions end. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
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
static void sessions_end_when_idle_or_old(void **state)
{
    (void)state;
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
static void the_least_recently_used_session_is_replaced(void **state)
{
    char name[16];

    (void)state;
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
static void sessions_end_when_their_user_changes(void **state)
{
    struct access_user users[] = {{.name = slice_str("anna")},
                                  {.name = slice_str("ben"), .created = 9}};

    (void)state;
    table.n = 0;
    add(1, "anna", 0);
    add(2, "ben", 0);
    add(3, "removed", 0);
    console_sessions_check(&table,
                           &(struct access){.users = users, .n_users = 2});
    for (unsigned i = 0; i <= 3; i++)
        assert_int_equal(has(i, 0), i == 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sessions_end_when_idle_or_old),
        cmocka_unit_test(the_least_recently_used_session_is_replaced),
        cmocka_unit_test(sessions_end_when_their_user_changes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
