/* test_request.c - requests, their lists and their pool. */
#include <stdlib.h>

#include "tests/unit/test.h"

#include "client/engine/request.h"

/* Broken: a request would be in two lists, or in none. */
TEST(a_request_is_in_one_list_at_a_time)
{
    struct request_pool pool = {0};
    struct request_list ready = {0}, parked = {0};
    struct request *a = request_take(&pool), *b = request_take(&pool),
                   *c = request_take(&pool);

    request_move(a, REQUEST_READY, &ready);
    request_move(b, REQUEST_READY, &ready);
    request_move(c, REQUEST_READY, &ready);
    assert_int_equal(ready.count, 3);
    request_move(b, REQUEST_PARKED, &parked);
    assert_ptr_equal(ready.first, a);
    assert_ptr_equal(ready.first->next, c);
    assert_ptr_equal(ready.last, c);
    assert_ptr_equal(parked.first, b);
    request_move(b, REQUEST_READY, &ready);
    assert_ptr_equal(ready.last, b);
    assert_null(parked.first);
    request_give(&pool, a);
    request_give(&pool, b);
    request_give(&pool, c);
    assert_int_equal(ready.count, 0);
    request_pool_release(&pool);
}

/* Broken: each request would allocate; or keep the memory of a large one. */
TEST(the_pool_gives_small_buffers_again)
{
    struct request_pool pool = {0};
    struct request *r = request_take(&pool);
    uint8_t *data;

    buf_append(&r->payload, "abc", 3);
    data = r->payload.data;
    r->attempts = 7;
    request_give(&pool, r);
    assert_ptr_equal(request_take(&pool), r);
    assert_ptr_equal(r->payload.data, data);
    assert_int_equal(r->payload.size, 0);
    assert_int_equal(r->attempts, 0);
    (void)buf_grow(&r->payload, 100000);
    request_give(&pool, r);
    assert_int_equal(request_take(&pool)->payload.cap, 0);
    request_give(&pool, r);
    request_pool_release(&pool);
    assert_null(pool.free.first);
}

/* Broken: one that was parked kept its link, which was freed when that node
 * left; a refused login then wrote there. */
TEST(only_what_a_link_has_points_to_it)
{
    struct request_pool pool = {0};
    struct request_list list = {0};
    struct request *r = request_take(&pool);

    request_move(r, REQUEST_READY, &list);
    r->link = (struct link *)&list;
    request_move(r, REQUEST_QUEUED, &list);
    assert_non_null(r->link);
    request_move(r, REQUEST_PARKED, &list);
    assert_null(r->link);
    request_give(&pool, r);
    request_pool_release(&pool);
}
