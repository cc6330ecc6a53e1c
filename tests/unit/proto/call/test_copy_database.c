/* test_copy_database.c - which DB options of COPY are dropped. */
#include "tests/unit/test.h"

#include "proto/call/copy_database.h"
#include "tests/unit/proto/typed_call.h"

TEST(only_the_keyspaces_of_databases_have_numbers)
{
    static const char *const others[] = {"db", "db0", "db01", "db16", "db-1",
                                         "db1x", "d", "carts"};

    assert_int_equal(copy_database_of(""), 0);
    assert_int_equal(copy_database_of("default"), 0);
    assert_int_equal(copy_database_of("db1"), 1);
    assert_int_equal(copy_database_of("db15"), 15);
    for (size_t i = 0; i < ARRAY_LEN(others); i++)
        assert_int_equal(copy_database_of(others[i]), COPY_DATABASES);
}

/* Returns the number of arguments that remain. */
static uint32_t left_of(const char *line, unsigned database)
{
    struct slice plain[COPY_PLAIN_WORDS];
    struct buf value = {0}, room = {0};
    const struct operation o = typed_call(line, &value);
    struct call_words w;

    assert_int_equal(call_decode(&o, &room, &w), STATUS_OK);
    copy_database_drop(&w, database, plain);
    assert_true(call_word_is(w.words[2], "b"));
    assert_true(w.n != 4 || w.words != plain ||
                call_word_is(w.words[3], "replace"));
    buf_release(&value);
    buf_release(&room);
    return w.n;
}

/* Would break: a key is copied within its database although the command names
 * another one, or an error is lost. */
TEST(only_the_own_database_is_dropped)
{
    assert_int_equal(left_of("copy a b db 3", 3), 3);
    assert_int_equal(left_of("copy a b replace DB 3 replace", 3), 4);
    assert_int_equal(left_of("copy a b db 1 db 3", 3), 3);
    assert_int_equal(left_of("copy a b db 3 db 1", 3), 7);
    assert_int_equal(left_of("copy a b db 0", 3), 5);
    assert_int_equal(left_of("copy a b db 16", COPY_DATABASES), 5);
    assert_int_equal(left_of("copy a b db x db 3", 3), 7);
    assert_int_equal(left_of("copy a b db 3 db", 3), 6);
    assert_int_equal(left_of("copy a b db 3 what", 3), 6);
    assert_int_equal(left_of("rpush a b db 3", 3), 5);
}
