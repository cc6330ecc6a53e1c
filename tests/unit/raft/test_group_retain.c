/* test_group_retain.c - log retention for lagging members. */
#include "tests/unit/test.h"

#include "one.h"

static const struct group_retention usual = {.time = {60000},
                                             .bytes_max = 100000};

/* Advances the clock by `ms`, applies log retention, and returns the index of
 * the first entry left. */
static uint64_t first_after(struct one *x, uint64_t ms)
{
    x->now.ms += ms;
    group_retain(x->g, x->now, &x->options.retention, &x->fx);
    assert_null(group_contradiction(x->g));
    return group_first(x->g);
}

static void flush(struct one *x)
{
    group_applied(x->g, group_last(x->g));
    group_flushed(x->g, x->now, group_last(x->g), &x->fx);
    one_clear(x);
}

/* Commits `n` entries that member 3 does not acknowledge. */
static void write_more(struct one *x, unsigned n, size_t size)
{
    for (unsigned i = 0; i < n; i++)
        assert_int_equal(one_submit(x, size), STATUS_OK);
    one_persist(x);
    one_accept(x, 2, group_last(x->g));
    flush(x);
}

/* Sets up a leader with 30 entries, of which member 3 has 20. */
static void lead(struct one *x)
{
    x->options.retention = usual;
    one_start(x, 3, 1, 19, 1);
    one_elect(x);
    one_accept(x, 3, 20);
    write_more(x, 10, 5);
    assert_int_equal(group_first(x->g), 20);
}

static void receive_retain(struct one *x, uint64_t retain)
{
    struct message *m = one_append(2, 1, 19, 1, 19, 0);

    m->append.retain = retain;
    assert_int_equal(one_receive(x, m), STATUS_OK);
}

TEST(the_log_is_released_as_a_member_catches_up)
{
    struct one x = {.options.trailing = 2};

    lead(&x);
    assert_true(group_retained_bytes(x.g) >= 50);
    one_reject(&x, 3, 30, 20);
    assert_int_equal(one_count(&x, GROUP_SNAPSHOT_WANTED), 0);
    one_accept(&x, 3, 25);
    assert_int_equal(first_after(&x, 1), 25);
    one_accept(&x, 3, 30);
    assert_int_equal(first_after(&x, 1), 29);
    assert_int_equal(group_retained_bytes(x.g), 0);
    one_release(&x);
}

TEST(time_runs_from_the_last_progress)
{
    struct one x = {0};

    lead(&x);
    assert_int_equal(first_after(&x, 59999), 20);
    one_accept(&x, 3, 21);
    assert_int_equal(first_after(&x, 0), 21);
    assert_int_equal(first_after(&x, 59999), 21);
    assert_int_equal(first_after(&x, 1), 30);
    one_release(&x);
}

TEST(idle_time_does_not_count)
{
    struct one x = {0};

    lead(&x);
    one_accept(&x, 3, 30);
    first_after(&x, 1);
    first_after(&x, 600000);
    write_more(&x, 5, 5);
    assert_int_equal(first_after(&x, 1), 30);
    one_release(&x);
}

TEST(bytes_memory_and_the_disk_each_end_retention)
{
    struct tail_budget b = {.bytes_max = 1 << 20, .held_max = 15};
    struct one large = {0}, many = {.options.budget = &b}, full = {0};

    lead(&large);
    write_more(&large, 1, usual.bytes_max);
    assert_int_equal(group_first(large.g), 32);
    lead(&many);
    assert_int_equal(b.held, 11);
    write_more(&many, 5, 5);
    assert_int_equal(group_first(many.g), 35);
    lead(&full);
    group_abandon(full.g, 22);
    assert_int_equal(first_after(&full, 1), 30);
    one_release(&large);
    one_release(&many);
    one_release(&full);
    assert_int_equal(b.held, 0);
}

TEST(followers_are_told_what_to_retain)
{
    struct one x = {0};
    struct message *decoded;
    struct buf wire = {0};

    lead(&x);
    assert_int_equal(first_after(&x, 1), 20);
    assert_int_equal(one_submit(&x, 5), STATUS_OK);
    message_encode(one_sent(&x, MESSAGE_APPEND, 0), &wire);
    assert_int_equal(wire.data[6], 2);
    assert_int_equal(message_decode(buf_slice(&wire), &decoded), STATUS_OK);
    assert_int_equal(decoded->append.retain, 20);
    decoded->append.urgency = MESSAGE_URGENCY_MAX + 1;
    assert_int_equal(message_check(decoded), STATUS_BAD_MESSAGE);
    message_free(decoded);
    buf_release(&wire);
    one_release(&x);
}

/* Checks that a follower retains its log only for a limited time: a leader that
 * has gone idle may never cancel its request. */
TEST(a_follower_keeps_what_it_is_told_for_a_time)
{
    struct one x = {.options.retention = usual};

    one_start(&x, 3, 1, 19, 1);
    receive_retain(&x, 7);
    flush(&x);
    assert_int_equal(first_after(&x, 59999), 7);
    assert_int_equal(first_after(&x, 1), 20);
    one_release(&x);
}

/* Checks that a follower keeps what it has when told to retain entries that it
 * has already released, as a restarted leader may do. */
TEST(a_follower_keeps_its_log_if_asked_for_more)
{
    struct one x = {.options.retention = usual};

    one_start(&x, 3, 1, 19, 1);
    receive_retain(&x, 7);
    flush(&x);
    receive_retain(&x, 2);
    assert_int_equal(first_after(&x, 1), 7);
    one_release(&x);
}

TEST(a_new_leader_keeps_what_fits_for_a_silent_member)
{
    struct one x = {.options.retention = usual};

    one_start(&x, 3, 1, 19, 1);
    one_elect(&x);
    flush(&x);
    assert_int_equal(group_first(x.g), 1);
    write_more(&x, 20, usual.bytes_max / 10);
    assert_in_range(group_first(x.g), 32, 34);
    assert_int_equal(first_after(&x, 60000), 40);
    one_release(&x);
}

TEST(a_snapshot_speeds_up_long_before_it_is_outrun)
{
    struct members three = one_members(3, 0);
    struct one x = {.options.hold_bytes_max = 600,
                    .options.retention.snapshot_bytes_max = 40000};

    one_start(&x, 3, 1, 19, 1);
    one_elect(&x);
    flush(&x);
    one_reject(&x, 3, 19, 3);
    assert_int_equal(
        group_snapshot_ready(x.g, x.now, 3, 20, 2, &three, 1, &x.fx),
        STATUS_OK);
    first_after(&x, 1);
    /* A snapshot for a voter starts with an urgency of 25, not 0. */
    assert_int_equal(group_snapshot_urgency(x.g), 25);
    write_more(&x, 5, 1000 - 256);
    assert_int_equal(group_snapshot_urgency(x.g), 50);
    write_more(&x, 35, 1000 - 256);
    assert_int_equal(group_snapshot_urgency(x.g), 100);
    assert_true(group_snapshot_sending(x.g));
    write_more(&x, 1, 5);
    assert_int_equal(group_first(x.g), group_last(x.g) + 1);
    one_release(&x);
}

/* Would break: under load, the snapshot that replaces a lost node is sent at
 * the lowest rate. */
TEST(a_snapshot_is_urgent_while_a_voter_is_silent)
{
    struct members four = one_members(3, 1);
    struct one x = {.standbys = 1};

    one_start(&x, 3, 1, 19, 1);
    one_elect(&x);
    one_accept(&x, 3, 20);
    flush(&x);
    one_reject(&x, 4, 19, 3);
    assert_int_equal(
        group_snapshot_ready(x.g, x.now, 4, 20, 2, &four, 1, &x.fx), STATUS_OK);
    for (unsigned ms = 100; ms <= 5000; ms += 100) {
        one_accept(&x, 2, 20);
        first_after(&x, 100);
        assert_int_equal(group_snapshot_urgency(x.g), ms < 5000 ? 0 : 25);
    }
    one_accept(&x, 3, 20);
    first_after(&x, 1);
    assert_int_equal(group_snapshot_urgency(x.g), 0);
    one_release(&x);
}

TEST(the_receiver_learns_the_urgency)
{
    struct message *m = one_message(MESSAGE_INSTALL, 2, 1, 0);
    struct one x = {0};

    one_start(&x, 3, 1, 19, 1);
    m->install.index = 50;
    m->install.index_term = m->install.members_index = 1;
    m->install.members = one_members(3, 0);
    assert_int_equal(one_receive(&x, m), STATUS_OK);
    m = one_append(2, 1, 50, 1, 60, 0);
    m->append.retain = 50;
    m->append.urgency = 70;
    assert_int_equal(one_receive(&x, m), STATUS_OK);
    assert_int_equal(group_snapshot_urgency(x.g), 70);
    group_installed(x.g, x.now, true, &x.fx);
    assert_int_equal(group_snapshot_urgency(x.g), 0);
    one_release(&x);
}

/* Answer the pending read; returns the last entry that was sent. */
static uint64_t answer_read(struct one *x, struct blob *payload)
{
    struct group_effect e = *one_find(x, GROUP_LOG_READ, 0);
    struct group_entry entries[64];
    uint64_t last = e.log_read.index - 1;

    for (unsigned i = 0; i < e.log_read.n; i++)
        entries[i] = (struct group_entry){2, ENTRY_COMMAND, payload};
    one_clear(x);
    group_log_read_done(x->g, x->now, e.log_read.token, entries, e.log_read.n,
                        &x->fx);
    for (unsigned i = 0; one_sent(x, MESSAGE_APPEND, i); i++) {
        const struct message *m = one_sent(x, MESSAGE_APPEND, i);
        assert_int_equal(m->append.prev_index, last);
        assert_true(m->n_entries * payload->size <= MESSAGE_BYTES_SPLIT);
        last += m->n_entries;
    }
    return last;
}

/* Sets up a leader with 70 entries. Member 3 has 31, and those up to 39 are in
 * flight and fill its window. Returns the payload that all entries share. */
static struct blob *fill_window(struct one *x)
{
    static const uint8_t bytes[256 << 10];
    static struct tail_budget no_cache;
    struct blob *payload = blob_copy(slice_of(bytes, sizeof bytes));

    *x = (struct one){.options.budget = &no_cache, .options.trailing = 31,
                      .options.inflight_bytes_max = 8 * sizeof bytes};
    no_cache.trailing_bytes_max = 1;
    lead(x);
    x->options.retention.bytes_max = UINT64_MAX;
    first_after(x, 0);
    for (unsigned i = 0; i < 40; i++)
        write_more(x, 1, sizeof bytes);
    one_accept(x, 3, 30);
    one_reject(x, 3, 70, 30);
    /* After a rejection, the leader probes with a single entry. */
    assert_int_equal(answer_read(x, payload), 31);
    one_accept(x, 3, 31);
    assert_int_equal(answer_read(x, payload), 39);
    return payload;
}

/* Breaks if the leader reads the log faster than a follower acknowledges it.
 * The full connection would drop most entries, to be read again. */
TEST(the_log_is_read_no_faster_than_it_is_acknowledged)
{
    struct one x;
    struct blob *payload = fill_window(&x);

    assert_int_equal(one_count(&x, GROUP_LOG_READ), 0);
    one_accept(&x, 3, 34);
    assert_int_equal(answer_read(&x, payload), 42);
    one_release(&x);
    blob_unref(payload);
}

/* Returns the prev_index of the next heartbeat to member 3. */
static uint64_t heartbeat(struct one *x)
{
    const struct message *m;

    one_clear(x);
    x->now = group_deadline(x->g);
    group_timeout(x->g, x->now, &x->fx);
    for (unsigned i = 0; (m = one_sent(x, MESSAGE_APPEND, i)); i++)
        if (m->to == 3)
            return m->append.prev_index;
    return 0;
}

TEST(catching_up_resumes_after_a_loss)
{
    struct one x;
    struct blob *payload = fill_window(&x);

    one_accept(&x, 3, heartbeat(&x)); /* the acknowledgements were lost */
    assert_int_equal(answer_read(&x, payload), 47);
    one_reject(&x, 3, heartbeat(&x), 39); /* the entries were lost */
    assert_int_equal(answer_read(&x, payload), 40);
    one_release(&x);
    blob_unref(payload);
}

TEST(heartbeats_go_on_if_the_log_is_cut_meanwhile)
{
    struct one x;

    blob_unref(fill_window(&x));
    x.options.budget->trailing_bytes_max = 0;
    group_abandon(x.g, 39);
    assert_int_equal(first_after(&x, 0), 40);
    assert_int_not_equal(heartbeat(&x), 0);
    one_release(&x);
}
