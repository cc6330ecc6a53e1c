/* test_snapshots.c - whole stores for replicas that are behind the log. */
#include "tests/unit/node/core/asking.h"
#include "tests/unit/node/core/replica/left_behind.h"

/* Several files, one empty, one of several pieces. */
TEST(a_replica_behind_the_log_gets_the_store)
{
    struct cluster_options o = flushing(600000);
    struct sim_node *lost;

    lost = left_behind(&o);
    start_node(&t.c, lost);
    trial_run(&t, 5000);
    assert_int_equal(t.c.count.installs, 1);
    assert_int_equal(trial_replica(lost, 1)->mode, REPLICA_SERVING);
    assert_int_equal(trial_replica(lost, 1)->applied,
                     trial_replica(trial_leader(&t, 1), 1)->applied);
    trial_judge(&t);
    trial_release(&t);
}

static const struct snapshot_piece *piece_asked(const struct replica *r)
{
    for (unsigned i = 0; i < SNAPSHOT_WINDOW; i++)
        if (r->receive.pieces[i].state == PIECE_ASKED)
            return &r->receive.pieces[i];
    return NULL;
}

/* `lost` waits for pieces of files. */
static bool waits_for_pieces(struct trial *x UNUSED, void *arg)
{
    const struct replica *r = trial_replica(arg, 1);

    return r && r->receive.state == RECEIVE_FILES && piece_asked(r);
}

static struct peer *peer_of(struct sim_node *n, const struct sim_node *other)
{
    struct peer *p = peers_with(loop_of(n, 1)->shard, other->id, 1);

    assert_non_null(p);
    return p;
}

/* Broken: files of two checkpoints would be put together to one store. */
TEST(a_piece_is_given_of_the_snapshot_that_is_asked_for_only)
{
    struct cluster_options o = flushing(2000000);
    struct snapshot_ask ask = {.group = 1, .size_max = 100};
    struct sim_node *lost, *sender;
    struct replica *r;

    lost = left_behind(&o);
    start_node(&t.c, lost);
    trial_wait(&t, 5000, waits_for_pieces, lost, "a part of a file");
    sender = trial_leader(&t, 1);
    r = trial_replica(sender, 1);
    ask.replica = r->send.to;
    for (uint64_t i = 0; i < 4; i++) {
        struct effects fx = {0};
        struct buf b = {0};
        struct reader in;
        enum item_type type;
        struct slice body;
        ask.index = r->send.index + 1 - (i < 3 ? i : 1);
        r->send.listed = i < 3; /* else it has an earlier one's list */
        snapshot_ask_encode(&b, &ask);
        in = reader_of(buf_slice(&b));
        assert_true(item_next(&in, &type, &body));
        assert_true(snapshots_on_ask(loop_of(sender, 1)->shard,
                                     peer_of(sender, lost), body, &fx));
        assert_int_equal(fx.n, i == 1);
        effects_release(&fx);
        buf_release(&b);
    }
    r->send.listed = true;
    trial_run(&t, 20000);
    trial_judge(&t);
    trial_release(&t);
}

static bool sends(struct trial *x, void *arg)
{
    const struct replica *r = trial_replica(trial_leader(x, 1), 1);

    return (int)r->send.state == *(int *)arg;
}

/* Broken: it tried for ever, and its group lacked that replica. */
TEST(a_leader_whose_store_has_halted_opens_it_anew)
{
    struct cluster_options o = flushing(0);
    struct event e = {.type = EVENT_CHECKPOINT};
    struct sim_node *lost = left_behind(&o), *leader;

    start_node(&t.c, lost);
    trial_wait(&t, 5000, sends, &(int){SEND_CHECKPOINTING}, "a checkpoint");
    leader = trial_leader(&t, 1);
    cluster_replica(leader, 1)->failures = 1;
    e.checkpoint.group = 1;
    e.checkpoint.token = trial_replica(leader, 1)->send.token;
    e.checkpoint.status = STATUS_IO_ERROR;
    e.checkpoint.halted = true;
    loop_step(&t.c, loop_of(leader, 1), &e);
    assert_int_equal(trial_replica(leader, 1)->mode, REPLICA_FAILED);
    trial_run(&t, 15000);
    assert_int_equal(t.c.count.restarts, 1);
    assert_int_equal(trial_replica(leader, 1)->mode, REPLICA_SERVING);
    assert_int_equal(trial_replica(lost, 1)->applied,
                     trial_replica(leader, 1)->applied);
    trial_release(&t);
}

/* Broken: where a store takes longer to read than its log is kept, each attempt
 * begins to read anew, and nothing is ever sent. */
TEST(a_reading_outlasts_its_attempt_and_serves_the_next)
{
    struct cluster_options o = flushing(0);
    struct sim_node *lost = left_behind(&o), *leader;
    struct effects fx = {0};
    struct replica *r;
    struct shard *s;
    uint64_t token;

    /* Only a store with earlier damage is read first. */
    trial_replica(trial_leader(&t, 1), 1)->bad_block.in_checkpoint.ms = 1;
    start_node(&t.c, lost);
    trial_wait(&t, 5000, sends, &(int){SEND_CHECKPOINTING}, "a checkpoint");
    leader = trial_leader(&t, 1);
    s = loop_of(leader, 1)->shard;
    r = trial_replica(leader, 1);
    token = r->send.token;
    assert_false(r->send.unread);
    snapshots_end(s, r, r->send.to, &fx);
    group_snapshot_failed(r->raft, s->now, r->send.to, &s->raft_fx);
    replica_carry(s, r, &fx);
    assert_true(shard_wants_checkpoint(s, 1, token));
    assert_false(shard_wants_checkpoint(s, 99, token));
    trial_wait(&t, 5000, sends, &(int){SEND_SERVING}, "the next attempt");
    assert_true(r->send.unread && r->send.verify);
    assert_false(shard_wants_checkpoint(s, 1, token));
    effects_release(&fx);
    trial_release(&t);
}

static bool installing(struct trial *x UNUSED, void *arg)
{
    struct replica *r = trial_replica(arg, 1);

    return r && r->mode == REPLICA_INSTALLING &&
           r->receive.state >= RECEIVE_FILES;
}

/* Broken: a checkpoint that took seconds would be dropped for the next replica
 * that waits, before the first one could ask for it. */
TEST(a_receiver_is_quiet_only_since_its_checkpoint)
{
    struct cluster_options o = flushing(600000);
    struct snapshot_send *send;

    start_node(&t.c, left_behind(&o));
    trial_wait(&t, 5000, sends, &(int){SEND_CHECKPOINTING}, "a checkpoint");
    send = &trial_replica(trial_leader(&t, 1), 1)->send;
    send->asked_at = (instant){0};
    trial_wait(&t, 5000, sends, &(int){SEND_SERVING}, "its end");
    assert_false(send->listed);
    assert_true(send->asked_at.ms > 0);
    trial_release(&t);
}

/* What `lost` wants done with a piece that its leader seems to send. */
static unsigned effects_of_piece(struct sim_node *lost,
                                 const struct snapshot_chunk *c)
{
    struct effects fx = {0};
    struct buf b = {0};
    struct reader in;
    enum item_type type;
    struct slice body;
    unsigned n;

    snapshot_chunk_encode(&b, c);
    in = reader_of(buf_slice(&b));
    assert_true(item_next(&in, &type, &body));
    assert_true(snapshots_on_chunk(loop_of(lost, 1)->shard,
                                   peer_of(lost, trial_leader(&t, 1)), body,
                                   &fx));
    n = fx.n;
    effects_release(&fx);
    buf_release(&b);
    return n;
}

/* Broken: the slower pieces come, as many groups share a line, the more often
 * each is sent: in the end the line has nothing else. */
TEST(a_slow_sender_is_not_asked_for_the_same_again)
{
    struct cluster_options o = flushing(6000000);
    struct effects fx = {0};
    struct sim_node *lost;
    struct replica *r;
    struct shard *s;
    uint64_t asked;
    instant now;

    lost = left_behind(&o);
    start_node(&t.c, lost);
    trial_wait(&t, 5000, waits_for_pieces, lost, "a part of a file");
    r = trial_replica(lost, 1);
    s = loop_of(lost, 1)->shard;
    asked = r->receive.ask;
    now = s->now;
    s->now = instant_add(now, MS(5000));
    snapshots_receive_tick(s, r, &fx);
    assert_int_equal(r->receive.ask, asked);
    s->now = now;
    effects_release(&fx);
    trial_run(&t, 20000);
    assert_int_equal(t.c.count.installs, 1);
    trial_judge(&t);
    trial_release(&t);
}

enum { LARGEST = 3 }; /* the file of padding */

/* The first pieces of its largest file are written, others are not here. */
static bool half_written(struct trial *x UNUSED, void *arg)
{
    const struct replica *r = trial_replica(arg, 1);

    if (!waits_for_pieces(x, arg) || r->receive.file < LARGEST)
        return false;
    for (unsigned i = 0; i < SNAPSHOT_WINDOW; i++)
        if (r->receive.pieces[i].state != PIECE_FREE &&
            !r->receive.pieces[i].offset)
            return false;
    return true;
}

/* Broken: a piece that was asked for twice would be written twice; or one of an
 * earlier checkpoint, whose files are others, into this one. */
TEST(a_piece_that_comes_again_is_passed_over)
{
    struct cluster_options o = flushing(6000000);
    struct snapshot_chunk c = {.group = 1, .bytes = slice_str("again")};
    struct sim_node *lost;
    const struct replica *r;

    lost = left_behind(&o);
    start_node(&t.c, lost);
    trial_wait(&t, 5000, half_written, lost, "a part of a file");
    r = trial_replica(lost, 1);
    c.replica = r->id;
    c.index = r->receive.index;
    c.file = LARGEST;
    c.ask = r->receive.ask;
    assert_int_equal(effects_of_piece(lost, &c), 0);
    c.file = piece_asked(r)->file;
    c.offset = piece_asked(r)->offset;
    c.ask = r->receive.asked_before;
    assert_int_equal(effects_of_piece(lost, &c), 0);
    assert_int_equal(r->receive.state, RECEIVE_FILES);
    trial_run(&t, 20000);
    assert_int_equal(t.c.count.installs, 1);
    trial_judge(&t);
    trial_release(&t);
}

/* Broken: a store that is large would be asked for, and held, as a whole; or
 * piece by piece, so that it takes as long as so many round trips. */
TEST(what_is_under_way_fills_a_window)
{
    struct cluster_options o = flushing(9000000);
    struct sim_node *lost;
    unsigned most = 0;

    lost = left_behind(&o);
    start_node(&t.c, lost);
    trial_wait(&t, 5000, installing, lost, "an install");
    while (installing(&t, lost)) {
        const struct replica *r = trial_replica(lost, 1);
        size_t bytes = 0;
        unsigned n = 0;
        for (unsigned i = 0; i < SNAPSHOT_WINDOW; i++)
            if (r->receive.pieces[i].state != PIECE_FREE) {
                bytes += r->receive.pieces[i].size;
                n++;
            }
        assert_true(bytes <= SNAPSHOT_NODE_BYTES);
        most = MAX_OF(most, n);
        trial_run(&t, 1);
    }
    assert_int_equal(most, SNAPSHOT_WINDOW);
    assert_int_equal(t.c.count.installs, 1);
    trial_judge(&t);
    trial_release(&t);
}

/* Broken: an operator who waits for an hour sees nothing move, or it ends at
 * less than all. */
TEST(how_much_has_come_is_told)
{
    struct cluster_options o = flushing(9000000);
    struct replica_status s[4];
    uint64_t come = 0, of = 0;
    struct sim_node *lost;
    unsigned steps = 0;

    lost = left_behind(&o);
    start_node(&t.c, lost);
    trial_wait(&t, 5000, installing, lost, "an install");
    lost->disk.lag_ms = 5; /* the install must outlast its last piece */
    while (installing(&t, lost)) {
        shard_replicas(loop_of(lost, 1)->shard, s, 4);
        assert_true(s[1].install_bytes >= come);
        assert_true(!of || s[1].install_of == of);
        steps += s[1].install_bytes > come;
        come = s[1].install_bytes;
        of = s[1].install_of;
        trial_run(&t, 1);
    }
    assert_true(of > 9000000);
    assert_int_equal(come, of);
    assert_true(steps > 5);
    trial_run(&t, 5000);
    shard_replicas(loop_of(lost, 1)->shard, s, 4);
    assert_int_equal(s[1].install_of, 0);
    /* Else the planner takes a group that was moved for an empty one. */
    assert_int_equal(trial_replica(lost, 1)->store_bytes, of);
    trial_release(&t);
}

static bool serving(struct trial *x UNUSED, void *arg)
{
    return trial_replica(arg, 1)->mode == REPLICA_SERVING;
}

/* Broken: stamps of who got the store and leads could be from before those in
 * it; and nobody would flush it, as the old one's flush is never answered. */
TEST(clock_and_flushes_are_those_of_the_new_store)
{
    struct cluster_options o = flushing(600000);
    struct sim_node *lost;
    struct replica *r;

    lost = left_behind(&o);
    start_node(&t.c, lost);
    trial_wait(&t, 5000, installing, lost, "an install");
    r = trial_replica(lost, 1);
    r->flushing = true; /* under way in the old one */
    trial_wait(&t, 20000, serving, lost, "the new store");
    assert_int_equal(t.c.count.installs, 1);
    assert_true(r->applied_clock_ms > 0);
    assert_true(r->clock.last_ms >= r->applied_clock_ms);
    assert_false(r->flushing);
    trial_judge(&t);
    trial_release(&t);
}

/* Broken: who was stopped while its store was switched and the old one flushed
 * would wait for that flush for ever: it could neither leave nor let its log
 * go. */
TEST(a_flush_ends_with_its_store_also_for_who_has_stopped)
{
    struct cluster_options o = flushing(0);
    const struct write_set kept = {0};
    struct event e = {.type = EVENT_INSTALL};
    struct effects fx = {0};
    struct sim_node *n;
    struct replica *r;

    trial_start(&t, &o);
    trial_run(&t, 3000);
    n = trial_other(&t, trial_elect(&t, 1));
    r = trial_replica(n, 1);
    e.install.group = 1;
    for (unsigned switched = 0; switched < 2; switched++) {
        r->switching = e.install.token = 77;
        r->flushing = true;
        e.install.kept = switched ? &kept : NULL;
        snapshots_on_install(loop_of(n, 1)->shard, &e, &fx);
        assert_int_equal(r->switching, 0);
        assert_int_equal(r->flushing, !switched);
    }
    assert_int_equal(fx.n, 0);
    effects_release(&fx);
    trial_judge(&t);
    trial_release(&t);
}

static bool writing(struct sim_node *n)
{
    return trial_replica(n, 1)->apply.state == APPLY_WRITING;
}

/* A slow store may still be writing an entry of before when the new store is
 * there: it would have got that entry, on top of all that it has already. */
TEST(a_write_of_before_does_not_land_in_the_new_store)
{
    struct cluster_options o = flushing(600000);
    struct sim_node *leader, *slow;

    trial_start(&t, &o);
    trial_run(&t, 5000);
    leader = trial_elect(&t, 1);
    slow = trial_other(&t, leader);
    for (unsigned i = 0; !writing(slow); i++) {
        assert_true(i < 100);
        trial_answer(&t, leader, OP_SET, 0);
        t.c.store_max = 100000; /* ms, for what begins now */
        trial_run(&t, 200);
        t.c.store_max = 1;
    }
    trial_isolate(&t, slow, true);
    leader = trial_elect(&t, 1);
    for (unsigned i = 0; i < 100; i++)
        assert_int_equal(trial_answer(&t, leader, OP_SET, i % 3)->status,
                         STATUS_OK);
    trial_run(&t, 500);
    trial_isolate(&t, slow, false);
    trial_wait(&t, 20000, installing, slow, "an install");
    trial_run(&t, 100000);
    assert_true(t.c.count.installs >= 1);
    assert_int_equal(trial_replica(slow, 1)->mode, REPLICA_SERVING);
    trial_judge(&t);
    trial_release(&t);
}

/* The sender dies in the middle: somebody else's store does as well. */
TEST(another_sender_takes_over)
{
    struct cluster_options o = flushing(2000000);
    struct sim_node *lost, *sender;

    lost = left_behind(&o);
    start_node(&t.c, lost);
    trial_wait(&t, 5000, installing, lost, "an install");
    sender = trial_leader(&t, 1);
    start_crash(&t.c, sender);
    trial_run(&t, 100);
    start_node(&t.c, sender);
    trial_run(&t, 60000); /* it gives up on the silent one after 30 s */
    assert_true(t.c.count.installs >= 1);
    assert_int_equal(trial_replica(lost, 1)->mode, REPLICA_SERVING);
    assert_int_equal(trial_answer(&t, lost, OP_SET, 0)->status, STATUS_OK);
    trial_judge(&t);
    trial_release(&t);
}

/* The sender is gone for good, and the receiver's vote is needed, which it
 * cannot give while it installs: found by the simulator (a wiped node). */
TEST(who_installs_from_the_dead_votes_again)
{
    struct cluster_options o = flushing(2000000);
    struct sim_node *lost, *sender;

    lost = left_behind(&o);
    start_node(&t.c, lost);
    trial_wait(&t, 5000, installing, lost, "an install");
    sender = trial_leader(&t, 1);
    start_crash(&t.c, sender);
    trial_run(&t, 600);
    trial_elect(&t, 1); /* within ten election timeouts */
    assert_int_equal(trial_answer(&t, lost, OP_SET, 0)->status, STATUS_OK);
    start_node(&t.c, sender);
    trial_judge(&t);
    trial_release(&t);
}

/* The receiver dies in the middle: nothing was switched, it begins again. */
TEST(an_interrupted_install_begins_again)
{
    struct cluster_options o = flushing(2000000);
    struct sim_node *lost;

    lost = left_behind(&o);
    lost->disk.lag_ms = 2; /* the switch takes more than one step below */
    for (unsigned i = 0; i < 3; i++) {
        start_node(&t.c, lost);
        trial_wait(&t, 20000, installing, lost, "an install");
        for (unsigned ms = 0; ms < 3 * i; ms++)
            if (trial_replica(lost, 1)->receive.state == RECEIVE_FILES)
                trial_run(&t, 1);
        start_crash(&t.c, lost);
        assert_int_equal(t.c.count.installs, 0);
        trial_run(&t, 200);
    }
    start_node(&t.c, lost);
    trial_run(&t, 20000);
    assert_int_equal(t.c.count.installs, 1);
    trial_judge(&t);
    trial_release(&t);
}

/* Broken: a file of another checkpoint, or one that may have changed, stands in
 * the new store because it is called the same and is as long. */
TEST(equal_names_and_sizes_are_not_equal_files)
{
    struct snapshot_file a = {.name = "000012.sst", .size = 100}, b = a;

    assert_false(snapshot_file_same(&a, &b)); /* nobody knows */
    a.identity[5] = 1;
    assert_false(snapshot_file_same(&a, &b));
    b.identity[5] = 2;
    assert_false(snapshot_file_same(&a, &b));
    b.identity[5] = 1;
    assert_true(snapshot_file_same(&a, &b));
    b.size = 101;
    assert_false(snapshot_file_same(&a, &b));
    b.size = 100;
    b.name[0] = '1';
    assert_false(snapshot_file_same(&a, &b));
}

/* Its last file is under way: the others have come. */
static bool near_the_end(struct trial *x, void *arg)
{
    const struct replica *r = trial_replica(arg, 1);

    return half_written(x, arg) && r->receive.files[LARGEST].size == 9000000;
}

/* Files that had come as a whole are not sent again: neither after the receiver
 * was started again, nor when the sender was, which makes a new checkpoint. */
TEST(whole_files_outlive_both_sides)
{
    for (unsigned sender = 0; sender < 2; sender++) {
        struct cluster_options o = flushing(9000000);
        struct sim_node *lost, *dies;

        (void)state;
        lost = left_behind(&o);
        /* The first file has half of the rows. With a third key, it stays the
         * same if the next leader adds a row before its checkpoint. */
        trial_answer(&t, trial_leader(&t, 1), OP_SET, 0);
        start_node(&t.c, lost);
        trial_wait(&t, 20000, near_the_end, lost, "half a store");
        assert_int_equal(t.c.count.kept_files, 0);
        dies = sender ? trial_leader(&t, 1) : lost;
        start_crash(&t.c, dies);
        trial_run(&t, 100);
        start_node(&t.c, dies);
        trial_run(&t, 60000);
        assert_int_equal(t.c.count.installs, 1);
        assert_true(t.c.count.kept_files > 0);
        trial_judge(&t);
        trial_release(&t);
    }
}

/* While it is sent the log behind the snapshot stays, however much is written
 * and flushed meanwhile: else the receiver is never done. */
TEST(writing_goes_on_while_a_store_is_sent)
{
    struct cluster_options o = flushing(3000000);
    struct sim_node *lost;

    lost = left_behind(&o);
    t.clients.pause_max = 3;
    clients_run(&t.clients);
    start_node(&t.c, lost);
    trial_run(&t, 10000);
    clients_stop(&t.clients);
    trial_run(&t, 4000);
    assert_true(t.c.count.installs >= 1);
    assert_true(t.c.count.installs <= 3);
    trial_judge(&t);
    trial_release(&t);
}

static struct operation increment(const char *key)
{
    return (struct operation){.op = OP_INCR, .key = slice_str(key),
                              .argument = 5};
}

static void lead_with(struct sim_node *n)
{
    for (unsigned i = 0; trial_elect(&t, 1) != n; i++) {
        struct sim_node *other = trial_elect(&t, 1);
        struct shard *s = loop_of(other, 1)->shard;
        struct replica *r = trial_replica(other, 1);
        assert_true(i < 20);
        if (!group_transfer(r->raft, s->now, trial_replica(n, 1)->id,
                            &s->raft_fx))
            cluster_carry(&t.c, other, r);
        trial_run(&t, 300);
    }
}

/* What was executed before the snapshot is not executed by whoever got it. */
TEST(first_results_move_with_the_store)
{
    struct cluster_options o = flushing(100);
    struct session q = {.client = "sixteen bytes.", .sequence = 1,
                        .acknowledged = 1};
    struct sim_node *lost;
    uint64_t version;

    lost = left_behind(&o);
    asking_begin(&t);
    q.not_after =
        trial_replica(trial_leader(&t, 1), 1)->applied_clock_ms + 200000;
    assert_int_equal(
        ask_op(trial_leader(&t, 1), "", increment("n"), &q)->status,
        STATUS_OK);
    version = asking.reply.version;
    for (unsigned i = 0; i < 100; i++)
        ask_op(trial_leader(&t, 1), "", increment("other"), NULL);
    start_node(&t.c, lost);
    trial_run(&t, 5000);
    assert_int_equal(t.c.count.installs, 1);
    lead_with(lost);
    assert_int_equal(ask_op(lost, "", increment("n"), &q)->status, STATUS_OK);
    assert_slice(asking.reply.value, "5");
    assert_true(asking.reply.version == version);
    q.sequence = 2;
    assert_int_equal(ask_op(lost, "", increment("n"), &q)->status, STATUS_OK);
    assert_slice(asking.reply.value, "10");
    trial_judge(&t);
    trial_release(&t);
    asking_end();
}
