/* test_activity.c - the activity messages, against the generated code. */
#include "tests/unit/test.h"

#include "proto/client.pb-c.h"
#include "proto/codec/activity.h"

static void encode_example(struct buf *out)
{
    const struct slow_request r = {
        .id = 1, .ended_ms = 2, .duration_us = 3, .request_bytes = 4,
        .reply_bytes = 5, .sync_us = 6, .has_slot = true,
        .protocol = slice_str("redis"), .command = slice_str("get"),
        .keyspace = slice_str("db1"), .user = slice_str("anna"),
        .address = slice_str("a:1"), .client_name = slice_str("web"),
        .error = slice_str("ERR"), .retried = slice_str("MOVED"),
        .arguments = {slice_str("GET"), slice_str("")}, .n_arguments = 2};
    struct activity a = {
        .node = 1, .map_epoch = 2, .uptime_us = 3, .cpu_us = 4,
        .resident_bytes = 5, .leaders = 6, .connections = 7, .requests = 8,
        .errors = 9, .slow_requests = 10, .waivers = slice_str("a,b"),
        .unsafe_filesystem = slice_str("nfs"), .read_queue = {21, 22},
        .write_queue = {23, 24}, .script_queue = {25, 26},
        .durations.buckets[LATENCY_BUCKETS_ENDS] = 11, .syncs.buckets[1] = 12};
    struct buf entry = {0};

    slow_request_encode(&r, &entry);
    for (unsigned i = 0; i < 3; i++) {
        activity_add_slow(&a, buf_slice(&entry));
        activity_add_keyspace(&a, (struct keyspace_requests){r.keyspace, 13});
    }
    activity_encode(&a, out);
    activity_release(&a);
    buf_release(&entry);
}

/* Breaks if clients generated from client.proto cannot decode the reply. */
TEST(the_bytes_are_those_of_client_proto)
{
    struct buf b = {0};
    Coat__Wire__ActivityReply *m;
    const Coat__Wire__SlowRequest *r;

    encode_example(&b);
    m = coat__wire__activity_reply__unpack(NULL, b.size, b.data);
    assert_non_null(m);
    assert_true(m->reads_waiting == 21 && m->read_wait_ms == 22 &&
                m->writes_waiting == 23 && m->write_wait_ms == 24 &&
                m->scripts_waiting == 25 && m->script_wait_ms == 26);
    assert_true(m->node == 1 && m->map_epoch == 2 && m->uptime_us == 3 &&
                m->cpu_us == 4 && m->resident_bytes == 5 && m->leaders == 6 &&
                m->connections == 7 && m->requests == 8 && m->errors == 9 &&
                m->slow_requests == 10 && m->n_durations == 20 &&
                m->durations[19] == 11 && m->syncs[1] == 12 &&
                m->keyspaces[2]->requests == 13 && m->n_slow == 3);
    assert_string_equal(m->waivers, "a,b");
    assert_string_equal(m->unsafe_filesystem, "nfs");
    r = m->slow[2];
    assert_true(r->id == 1 && r->ended_ms == 2 && r->duration_us == 3 &&
                r->request_bytes == 4 && r->reply_bytes == 5 &&
                r->sync_us == 6 && r->has_slot && r->n_arguments == 2);
    assert_string_equal(r->protocol, "redis");
    assert_string_equal(r->command, "get");
    assert_string_equal(r->keyspace, "db1");
    assert_string_equal(r->user, "anna");
    assert_string_equal(r->address, "a:1");
    assert_string_equal(r->client_name, "web");
    assert_string_equal(r->error, "ERR");
    assert_string_equal(r->retried, "MOVED");
    coat__wire__activity_reply__free_unpacked(m, NULL);
    buf_release(&b);
}

/* Breaks if a truncated reply is accepted as complete. */
TEST(a_reply_reads_back_unless_it_is_cut)
{
    struct buf b = {0}, again = {0};
    struct slow_request r;
    struct activity a;

    encode_example(&b);
    assert_int_equal(activity_decode(buf_slice(&b), &a), STATUS_OK);
    activity_encode(&a, &again);
    assert_true(slice_equal(buf_slice(&again), buf_slice(&b)));
    assert_int_equal(slow_request_decode(a.slow[0], &r), STATUS_OK);
    buf_clear(&again);
    slow_request_encode(&r, &again);
    assert_true(slice_equal(buf_slice(&again), a.slow[0]));
    activity_release(&a);
    assert_int_equal(activity_decode(slice_of(b.data, b.size - 1), &a),
                     STATUS_BAD_MESSAGE);
    activity_release(&a);
    assert_int_equal(activity_decode(slice_of("", 0), &a), STATUS_BAD_MESSAGE);
    buf_release(&b);
    buf_release(&again);
}
