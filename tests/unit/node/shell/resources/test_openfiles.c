/* test_openfiles.c - the limit of open files, divided. */
#include "tests/unit/test.h"

#include <limits.h>
#include <string.h>
#include <sys/resource.h>

#include "node/shell/resources/openfiles.h"
#include "node/store/store_env.h"

/* Would break: a daemon that accepts a client or opens a table too many, and
 * then fails to make the log's next segment. */
TEST(the_parts_together_keep_to_the_limit)
{
    static const uint64_t limits[] = {1024, 4096, 20000, 65536, 524288};
    static const unsigned stores[] = {1, 4, 40, 300, 1025};

    for (unsigned i = 0; i < 5; i++)
        for (unsigned k = 0; k < 5; k++) {
            struct openfiles f =
                openfiles_divide(limits[i], 2, stores[k], 10000);
            if (limits[i] < openfiles_need(2, stores[k]))
                continue;
            assert_true(f.native >= 32);
            assert_true(f.redis >= 32);
            assert_true(!f.store || f.store >= STORE_FILES_MIN);
            assert_true(f.peers >= 64);
            assert_true(f.native + f.redis + f.peers +
                            (uint64_t)f.store * stores[k] + 100 < limits[i]);
        }
}

/* Would break: scrapers would take the files that the log needs. */
TEST(the_http_door_has_a_part_of_its_own)
{
    struct openfiles with = openfiles_divide_http(4096, 1, 7, 10000, false);

    assert_in_range(with.http, 9, 255);
    assert_true(with.native < openfiles_divide(4096, 1, 7, 10000).native);
    assert_true(with.native + with.redis + with.peers + with.http +
                    with.store * 7 + 100 < 4096);
    assert_int_equal(openfiles_divide_http(524288, 1, 7, 999, false).http, 256);
    assert_int_equal(openfiles_divide_http(524288, 1, 7, 999, true).http, 999);
    assert_int_equal(openfiles_divide_http(524288, 1, 7, 1, true).http, 256);
    assert_int_equal(openfiles_divide_http(100, 1, 7, 10000, true).http, 8);
}

/* Would break: reads of few groups, which would open files again and again,
 * and the number of clients that the manual promises. */
TEST(a_usual_limit_leaves_everybody_what_he_likes)
{
    struct openfiles f = openfiles_divide(1048576, 1, 13, 10000);

    assert_int_equal(f.native, 10000);
    assert_int_equal(f.redis, 10000);
    assert_int_equal(f.peers, 1024);
    assert_int_equal(f.store, 0);
}

/* Would break: the promise of 1,024 groups, where 65,536 is a usual limit. */
TEST(a_thousand_groups_need_less_than_twenty_thousand)
{
    assert_true(openfiles_need(1, 1025) < 17000);
    assert_true(openfiles_need(4, 1025) < 17000);
}

/* Would break: connections-max is halved without a word. */
TEST(fewer_clients_than_asked_for_are_told)
{
    struct openfiles f = openfiles_divide(4096, 1, 7, 3000);
    char text[200] = "";

    assert_true(openfiles_cut(&f, 4096, 3000, text, sizeof text));
    assert_non_null(strstr(text, "not 3000 each"));
    assert_non_null(strstr(text, "the limit of open files is 4096"));
    f = openfiles_divide(4096, 1, 7, 500);
    assert_false(openfiles_cut(&f, 4096, 500, text, sizeof text));
    f.redis = UINT_MAX; /* there is no Redis door */
    assert_false(openfiles_cut(&f, 4096, 500, text, sizeof text));
    assert_true(openfiles_cut(&f, 4096, 501, text, sizeof text));
    assert_null(strstr(text, "Redis"));
}

/* Would break: an operator would not learn which number does. */
TEST(a_refusal_says_what_would_do)
{
    char text[512];

    openfiles_explain(1024, 1, 101, text, sizeof text);
    assert_non_null(strstr(text, "open files is 1024"));
    assert_non_null(strstr(text, "enough for 47 replicas"));
    assert_non_null(strstr(text, "101 need 1880"));
    assert_non_null(strstr(text, "ulimit -n"));
    assert_true(openfiles_need(1, 47) <= 1024);
    assert_true(openfiles_need(1, 48) > 1024);
    openfiles_explain(100, 1, 1, text, sizeof text);
    assert_non_null(strstr(text, "enough for 0 replicas"));
}

/* Would break: the soft limit of a login, 1,024, would be all there is. */
TEST(the_soft_limit_is_raised)
{
    struct rlimit l;

    assert_int_equal(getrlimit(RLIMIT_NOFILE, &l), 0);
    l.rlim_cur = l.rlim_max / 2;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &l), 0);
    assert_true(openfiles_raise() > l.rlim_cur ||
                l.rlim_max == RLIM_INFINITY);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &l), 0);
    assert_true(l.rlim_cur == l.rlim_max);
}
