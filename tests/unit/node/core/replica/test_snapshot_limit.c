/* test_snapshot_limit.c - snapshots of stores with very many files. */
#include "tests/unit/node/core/replica/left_behind.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/core/peer/peer_item.h"

static struct snapshot_file *tables(unsigned n)
{
    struct snapshot_file *files = xcalloc(n, sizeof *files);

    for (unsigned i = 0; i < n; i++)
        snprintf(files[i].name, sizeof files[i].name, "%06u.sst", i);
    return files;
}

static bool awaits_manifest(struct trial *x UNUSED, void *arg)
{
    const struct replica *r = trial_replica(arg, 1);

    return r && r->receive.state == RECEIVE_MANIFEST;
}

/* Would break: a group of a few hundred GiB can never get a new replica. */
TEST(the_largest_manifest_is_accepted)
{
    enum { FILES = 131072 };
    struct cluster_options o = flushing(0);
    struct sim_node *lost = left_behind(&o);
    struct snapshot_file *files = tables(FILES);
    struct snapshot_chunk c = {.group = 1, .file = SNAPSHOT_MANIFEST};
    struct buf manifest = {0}, item = {0};
    struct event e = {.type = EVENT_PEER_FRAME};
    struct effects fx = {0};
    const struct replica *r;

    start_node(&t.c, lost);
    trial_wait(&t, 5000, awaits_manifest, lost, "a snapshot");
    r = trial_replica(lost, 1);
    manifest_encode(&manifest, r->receive.index, r->receive.term, 0,
                    buf_slice(&r->members), files, FILES);
    c.replica = r->id;
    c.index = r->receive.index;
    c.ask = r->receive.ask;
    c.bytes = buf_slice(&manifest);
    snapshot_chunk_encode(&item, &c);
    e.now = loop_of(lost, 1)->shard->now;
    e.frame.node = trial_leader(&t, 1)->id;
    e.frame.items = buf_slice(&item);
    shard_step(loop_of(lost, 1)->shard, &e, &fx);
    assert_int_equal(r->receive.state, RECEIVE_BEGINNING);
    assert_int_equal(r->receive.n_files, FILES);
    effects_release(&fx);
    buf_release(&item);
    buf_release(&manifest);
    free(files);
    trial_release(&t);
}

static bool makes_checkpoint(struct trial *x UNUSED, void *arg)
{
    return trial_replica(arg, 1)->send.state == SEND_CHECKPOINTING;
}

TEST(the_sender_refuses_a_larger_one)
{
    struct snapshot_file *files = tables(SNAPSHOT_FILES_MAX + 1);

    for (unsigned excess = 0; excess < 2; excess++) {
        struct cluster_options o = flushing(0);
        struct sim_node *lost = left_behind(&o), *leader = trial_leader(&t, 1);
        const struct replica *r = trial_replica(leader, 1);
        struct event e = {.type = EVENT_CHECKPOINT};
        struct effects fx = {0};
        start_node(&t.c, lost);
        trial_wait(&t, 5000, makes_checkpoint, leader, "a checkpoint");
        e.checkpoint.group = 1;
        e.checkpoint.token = r->send.token;
        e.checkpoint.index = r->applied;
        e.checkpoint.term = r->applied_term;
        e.checkpoint.members_index = r->change_index;
        e.checkpoint.members = buf_slice(&r->members);
        e.checkpoint.files = files;
        e.checkpoint.n_files = SNAPSHOT_FILES_MAX + excess;
        snapshots_on_checkpoint(loop_of(leader, 1)->shard, &e, &fx);
        assert_int_equal(r->send.state, excess ? SEND_NONE : SEND_SERVING);
        effects_release(&fx);
        trial_release(&t);
    }
    free(files);
}
