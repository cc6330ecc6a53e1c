/* test_deferred.c - a deferred request outlives its caller's buffers. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/order/deferred.h"

/* Would break: a request is executed with a buffer that was reused for another
 * request. */
TEST(a_held_request_is_a_copy)
{
    char key[] = "key", value[] = "value";
    struct operation o = {.op = OP_SET, .key = slice_str(key),
                          .value = slice_str(value)};
    struct session session = {.sequence = 7};
    const struct routed q = {.operation = &o, .session = &session, .slot = 5,
                             .group = 2, .from = {.conn = 3, .id = 4}};
    struct deferred_request *x = deferred_new(&q);

    memset(key, 'x', 3);
    memset(value, 'x', 5);
    o.op = OP_DELETE;
    session.sequence = 8;
    assert_int_equal(x->q.operation->op, OP_SET);
    assert_slice(x->q.operation->key, "key");
    assert_slice(x->q.operation->value, "value");
    assert_int_equal(x->q.session->sequence, 7);
    assert_int_equal(x->q.slot, 5);
    assert_int_equal(x->q.from.id, 4);
    deferred_free(x);
}

/* Would break: each large deferred value is copied needlessly. */
TEST(memory_that_can_be_shared_is)
{
    struct blob *memory = blob_new(8);
    struct operation o = {.op = OP_SET,
                          .key = slice_of(memory->data, 3),
                          .value = slice_of(memory->data + 3, 5)};
    const struct session none = {0};
    const struct routed q = {.operation = &o, .session = &none,
                             .memory = memory};
    struct deferred_request *x;

    memcpy(memory->data, "keyvalue", 8);
    x = deferred_new(&q);
    assert_ptr_equal(x->operation.value.data, memory->data + 3);
    blob_unref(memory);
    assert_slice(x->operation.value, "value");
    deferred_free(x);
}

/* Would break: a connection's requests are reordered, or the queue's counters
 * drift. */
TEST(a_queue_keeps_order_and_counts)
{
    const struct operation o = {.op = OP_GET, .key = slice_str("key")};
    const struct session none = {0};
    struct routed q = {.operation = &o, .session = &none};
    struct deferred_queue queue = {0};

    for (q.from.id = 1; q.from.id <= 3; q.from.id++)
        deferred_push(&queue, deferred_new(&q));
    deferred_push(&queue, deferred_pop(&queue));
    assert_int_equal(queue.head->q.from.id, 2);
    assert_int_equal(queue.last->q.from.id, 1);
    assert_int_equal(queue.n, 3);
    assert_int_equal(queue.bytes, 3 * operation_bytes(&o));
    deferred_clear(&queue);
    assert_null(deferred_pop(&queue));
    assert_int_equal(queue.n + queue.bytes, 0);
}
