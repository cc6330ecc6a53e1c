/* test_recipients.c - the part of a batch that each node gets. */
#include "tests/unit/test.h"

#include "node/front/redis/pubsub/recipients.h"
#include "proto/map/map.h"

/* Breaks if a node gets others' messages, or a count goes to the wrong row. */
TEST(a_node_gets_and_counts_its_own_rows)
{
    static struct map_node nodes[] = {{.id = 2}, {.id = 5}, {.id = 7}};
    static struct cluster_map map = {.nodes = nodes, .n_nodes = 3};
    struct subscribers *table = subscribers_new(1 << 20, 1);
    struct buf whole = {0}, room = {0}, reply = {0}, sum = {0};
    struct broadcast_message batch, part;
    struct recipients *x;
    struct slice query;

    subscribers_report_begin(&room, 0, SUBSCRIBERS_SNAPSHOT, 1);
    subscribers_report_add(&room, 0, false, true, slice_str("[bd]"), 1);
    assert_true(subscribers_apply(table, 5, buf_slice(&room)));
    broadcast_message_begin(&whole, BROADCAST_MESSAGE_PUBLISH);
    for (const char *name = "abcd"; *name; name++)
        broadcast_message_add(
            &whole, &(struct broadcast_message_row){.name = slice_of(name, 1)});
    batch = tally_of(&whole);
    x = recipients_new(&batch, &map, table, (bool[]){false, false, true});
    assert_int_equal(recipients_query(x, 0, buf_slice(&whole), &room).size, 0);
    assert_ptr_equal(recipients_query(x, 2, buf_slice(&whole), &room).data,
                     whole.data);
    query = recipients_query(x, 1, buf_slice(&whole), &room);
    assert_int_equal(broadcast_message_decode(query, &part), STATUS_OK);
    assert_int_equal(part.n, 2);

    tally_begin(&sum, &batch);
    tally_begin(&reply, &part);
    tally_count(&reply, 0, 1);
    tally_count(&reply, 1, 3);
    part = tally_of(&reply);
    assert_true(recipients_merge(x, 5, &part, &sum));
    assert_false(recipients_merge(x, 7, &part, &sum));
    assert_false(recipients_merge(x, 9, &part, &sum));
    part = tally_of(&sum);
    for (uint32_t i = 0; i < 4; i++)
        assert_int_equal(broadcast_message_count(&part, i), i % 2 ? i : 0);
    recipients_free(x);
    subscribers_free(table);
    buf_release(&whole);
    buf_release(&room);
    buf_release(&reply);
    buf_release(&sum);
}
