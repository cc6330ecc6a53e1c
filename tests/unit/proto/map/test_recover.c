/* test_recover.c - assessing groups that have lost their majority. */
#include <stdlib.h>

#include "tests/unit/test.h"

#include "proto/base/rng.h"
#include "proto/map/recover.h"
#include "tests/unit/proto/map_sample.h"

enum { NODES_MAX = 5 };

/* The status reports of a cluster's nodes, which each test modifies. */
struct cluster {
    struct cluster_map *map;
    struct replica_status replicas[NODES_MAX][8];
    struct recover_status told[NODES_MAX];
    uint32_t lost[NODES_MAX];
    struct recover_input q;
    struct buf why;
};

static struct cluster c;

/* Sets up `nodes` nodes with equal logs, of which `lost` do not answer. */
static void begin(unsigned nodes, unsigned lost)
{
    c = (struct cluster){.map = sample_map(nodes, 2, nodes)};
    assert_non_null(c.map);
    for (unsigned i = 0; i < nodes; i++) {
        const struct map_node *n = map_node_find(c.map, i + 1);
        struct node_status *s = &c.told[i].status;
        c.told[i].node = i + 1;
        c.told[i].answered = i < nodes - lost;
        *s = (struct node_status){
            .node = i + 1, .level = 10, .state = slice_str("serving"),
            .directory = slice_of(n->directory, ID_BYTES), .map_epoch = 1,
            .replicas = c.replicas[i]};
        for (unsigned g = 0; g < c.map->n_groups; g++) {
            const struct map_group *m = &c.map->groups[g];
            const struct map_replica *row = map_replica_on(m, i + 1);
            struct replica_status *r = &c.replicas[i][s->n_replicas];
            if (!row)
                continue;
            s->n_replicas++;
            *r = (struct replica_status){
                .group = m->id, .replica = row->id,
                .role = slice_str("follower"), .last_term = 4,
                .last_index = 100, .applied_index = 100, .clock_ms = 5000,
                .n_voters = m->n_replicas};
            for (unsigned k = 0; k < m->n_replicas; k++)
                r->voters[k] = m->replicas[k].id;
        }
    }
    for (unsigned i = 0; i < lost; i++)
        c.lost[i] = nodes - i;
    c.q = (struct recover_input){.map = c.map, .told = c.told, .n_told = nodes,
                                 .lost = c.lost, .n_lost = lost};
}

static void end(void)
{
    map_free(c.map);
    buf_release(&c.why);
}

static struct replica_status *replica(uint32_t node, uint32_t group)
{
    for (unsigned i = 0; i < 8; i++)
        if (c.replicas[node - 1][i].group == group &&
            c.replicas[node - 1][i].replica)
            return &c.replicas[node - 1][i];
    return NULL;
}

static struct recover_group look(uint32_t group)
{
    return recover_group(&c.q, map_group_find(c.map, group));
}

static void assert_refused(const char *part)
{
    buf_clear(&c.why);
    assert_false(recover_possible(&c.q, &c.why));
    buf_append(&c.why, "", 1);
    if (!strstr((char *)c.why.data, part))
        fail_msg("'%s' is not in '%s'", part, (char *)c.why.data);
}

/* Breaks if a group with a majority is recovered, or a group without one is
 * not. */
TEST(a_majority_is_left_or_not)
{
    begin(3, 1);
    assert_true(recover_possible(&c.q, &c.why));
    assert_int_equal(look(1).state, RECOVER_FINE);
    assert_int_equal(look(1).left, 2);
    replica(2, 1)->role = slice_str("quarantined");
    assert_int_equal(look(1).state, RECOVER_LOST);
    assert_int_equal(look(1).node, 1);
    replica(1, 1)->last_term = replica(2, 1)->last_term = 0;
    replica(1, 1)->role = slice_str("lost");
    assert_int_equal(look(1).state, RECOVER_GONE);
    assert_int_equal(look(2).state, RECOVER_FINE);
    end();
    begin(3, 2);
    assert_true(recover_possible(&c.q, &c.why));
    assert_int_equal(look(0).state, RECOVER_LOST);
    assert_int_equal(look(0).left, 1);
    assert_int_equal(look(0).voters, 3);
    /* The survivor's own configuration lists it as the only voter. */
    replica(1, 0)->n_voters = 1;
    replica(1, 0)->voters[0] = replica(1, 0)->replica;
    assert_int_equal(look(0).state, RECOVER_FINE);
    end();
}

static void salvaged(uint32_t node, uint64_t last)
{
    struct replica_status *r = replica(node, 1);

    *r = (struct replica_status){
        .group = 1, .replica = r->replica, .role = slice_str("quarantined"),
        .last_term = 4, .last_index = last, .entries_lost = 100 - last,
        .applied_index = 10, .clock_ms = 10, .last_clock_ms = last};
}

/* Breaks if a quarantined replica's data is ignored, or its loss is
 * understated. */
TEST(the_best_damaged_replica_continues)
{
    begin(3, 0);
    map_activate(c.map);
    salvaged(1, 100);
    assert_int_equal(look(1).state, RECOVER_FINE);
    salvaged(2, 90);
    assert_int_equal(look(1).node, 3);
    assert_int_equal(look(1).entries_lost, 0);
    salvaged(1, 70);
    salvaged(3, 80);
    assert_null(look(1).not_yet);
    assert_int_equal(look(1).node, 2);
    assert_int_equal(look(1).entries_lost, 10);
    assert_int_equal(look(1).since_ms, 80); /* the last entry on a majority */
    replica(2, 1)->inspection = INSPECTION_DAMAGED;
    assert_int_equal(look(1).node, 3);
    assert_int_equal(look(1).ahead.node, 2);
    replica(1, 1)->last_term = 0; /* as an earlier release reports it */
    assert_int_equal(look(1).awaited, 1);
    replica(1, 1)->inspection = INSPECTION_DAMAGED;
    assert_null(look(1).not_yet);
    end();
}

/* Breaks if a second run recovers an already recovered group, or considers it
 * gone. */
TEST(a_recovered_replica_is_a_majority)
{
    begin(3, 2);
    replica(1, 1)->role = slice_str("sealed");
    assert_int_equal(look(1).state, RECOVER_LOST);
    replica(1, 1)->role = slice_str("recovering");
    replica(1, 1)->n_voters = 1;
    replica(1, 1)->voters[0] = replica(1, 1)->replica;
    assert_int_equal(look(1).state, RECOVER_FINE);
    end();
}

/* Breaks if writes are thrown away that a survivor has. */
TEST(the_latest_log_is_chosen)
{
    struct recover_group g;

    begin(5, 3);
    replica(1, 0)->last_index = 900; /* a longer log, but an earlier term */
    replica(1, 0)->last_term = 3;
    g = look(0);
    assert_int_equal(g.state, RECOVER_LOST);
    assert_int_equal(g.node, 2);
    assert_int_equal(g.replica, replica(2, 0)->replica);
    assert_int_equal(g.last_term, 4);
    replica(1, 0)->last_term = 4;
    assert_int_equal(look(0).node, 1);
    assert_int_equal(look(0).last_index, 900);
    end();
}

/* Breaks if the report guarantees writes that may be missing. */
TEST(only_known_commits_are_guaranteed)
{
    struct recover_group g;

    begin(5, 3);
    replica(1, 0)->last_index = 120;
    replica(1, 0)->applied_index = 90;
    replica(1, 0)->clock_ms = 4000;
    g = look(0); /* node 2 has a shorter log, but has applied more */
    assert_int_equal(g.node, 1);
    assert_int_equal(g.certain, 100);
    assert_int_equal(g.since_ms, 5000);
    /* With another last term, node 2's log may have diverged, so only what node
     * 1 has applied is guaranteed. */
    replica(2, 0)->last_term = 3;
    g = look(0);
    assert_int_equal(g.certain, 90);
    assert_int_equal(g.since_ms, 4000);
    end();
}

/* Breaks if both halves of a partitioned cluster can continue. */
TEST(a_reachable_node_is_not_lost)
{
    static const uint32_t peers[] = {2, 3};

    begin(3, 2);
    c.told[1].answered = true;
    assert_refused("node 2 (host2:7410) is not lost: it answers\n");
    /* An uninitialized node may have taken over the lost node's address. */
    c.told[1].status.directory = slice_str("0123456789abcdef");
    c.told[1].status.node = 0;
    assert_true(recover_possible(&c.q, &c.why));
    c.told[0].status.peers_up = peers;
    c.told[0].status.n_peers_up = 2;
    assert_refused("node 3 is not lost: node 1 is connected to it");
    end();
}

/* Breaks if a node with newer data is ignored because it is temporarily
 * down. */
TEST(all_others_have_to_answer)
{
    begin(3, 2);
    c.q.n_lost = 1; /* declare only node 3 lost */
    assert_refused("node 2 (host2:7410) does not answer");
    c.q.n_lost = 2;
    c.told[0].status.state = slice_str("stopping");
    assert_refused("is not serving, but stopping");
    c.told[0].status.state = slice_str("serving");
    c.told[0].status.level = SERVING_LEVEL_MIN - 1;
    assert_refused("runs a release before 0.5.0");
    c.told[0].status.level = SERVING_LEVEL_MIN;
    c.told[0].status.map_epoch = 7;
    assert_refused("has a newer cluster map");
    c.told[0].status.map_epoch = 1;
    c.lost[0] = 9;
    assert_refused("there is no node 9");
    end();
    begin(1, 1);
    assert_refused("no node would be left");
    end();
}

/* Random status reports must give a consistent result. */
TEST(random_reports_are_tolerated)
{
    static const char *const roles[] = {"leader", "follower", "lost", "", "x",
                                        "learner", "installing", "rebuilding"};
    struct rng rng;

    rng_init(&rng, 7);
    for (unsigned n = 0; n < 200; n++) {
        begin(1 + (unsigned)rng_below(&rng, NODES_MAX), 0);
        c.q.n_lost = (unsigned)rng_below(&rng, c.q.n_told + 1);
        for (unsigned i = 0; i < c.q.n_told; i++) {
            c.lost[i] = (uint32_t)rng_below(&rng, 7);
            c.told[i].answered = rng_below(&rng, 4) != 0;
            for (unsigned k = 0; k < c.told[i].status.n_replicas; k++) {
                struct replica_status *r = &c.replicas[i][k];
                r->role = slice_str(roles[rng_below(&rng, 8)]);
                r->last_term = rng_below(&rng, 4);
                r->last_index = rng_below(&rng, 9);
                r->applied_index = rng_below(&rng, 9);
                r->n_voters = (unsigned)rng_below(&rng, REPLICA_ROWS_MAX + 1);
            }
        }
        if (!recover_possible(&c.q, &c.why))
            assert_true(c.why.size > 0);
        for (unsigned g = 0; g < c.map->n_groups; g++) {
            struct recover_group x = look(g);
            assert_true(x.left <= x.voters);
            assert_int_equal(x.state == RECOVER_LOST, x.node != 0);
            assert_int_equal(x.state == RECOVER_LOST, x.replica != 0);
        }
        end();
    }
}

/* Breaks if a store is given up that a disk error has stopped. */
TEST(a_store_that_may_be_sound_is_reopened_or_awaited)
{
    unsigned n;

    begin(3, 1);
    replica(2, 1)->last_term = 0;
    replica(2, 1)->role = slice_str("failed");
    assert_int_equal(look(1).awaited, 2);
    replica(2, 1)->role = slice_str("quarantined");
    replica(2, 1)->inspection = INSPECTION_DAMAGED;
    assert_int_equal(look(1).awaited, 0);
    free(recover_closed(&c.q, &n));
    assert_int_equal(n, 1);
    end();
}

/* Breaks if a group is dropped although a surviving node has its data, such as
 * a replica whose recovery has just begun. */
TEST(a_replica_that_may_have_data_is_awaited)
{
    struct map_group *g;

    begin(3, 2);
    g = &c.map->groups[1];
    replica(1, 1)->role = slice_str("failed");
    assert_int_equal(look(1).state, RECOVER_GONE);
    assert_non_null(look(1).not_yet);
    assert_int_equal(look(1).awaited, 1);
    replica(1, 1)->role = slice_str("lost");
    assert_null(look(1).not_yet);
    g->n_replicas = 1;
    g->replicas[0] = (struct map_replica){.id = 999, .node = 1, .was = 5,
                                          .state = REPLICA_ACTIVE};
    /* Recovery must wait until node 1 reports the replica under its new id. */
    assert_non_null(look(1).not_yet);
    g->replicas[0].node = 2;
    assert_null(look(1).not_yet);
    end();
}

static struct claims_summary foresee(const struct claim v[2])
{
    struct buf b[2] = {{0}};
    struct claims_summary said;

    for (unsigned i = 0; i < 2; i++) {
        claim_encode(&v[i], &b[i]);
        replica(1, i + 1)->claim = buf_slice(&b[i]);
    }
    assert_true(recover_predict(&c.q, &said));
    buf_release(&b[0]);
    buf_release(&b[1]);
    return said;
}

/* Breaks if the report warns only of recent writes although old keys will be
 * lost. */
TEST(loss_from_a_move_is_predicted)
{
    static struct claim v[2] = {{.group = 1, .version = 9},
                                {.group = 2, .version = 9}};
    struct claims_summary said;
    unsigned slot = 0;

    begin(3, 2);
    assert_false(recover_predict(&c.q, &said));
    while (c.map->owner[slot] != 2)
        slot++;
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        /* Leave one slot unowned: group 1 discarded it, group 2 never got
         * it. */
        if (s != slot)
            slot_set_add(&v[c.map->owner[s] - 1].owned, s);
    assert_int_equal(foresee(v).empty, 1);
    v[1].sent = true;
    slot_set_add(&v[1].moving, slot);
    said = foresee(v);
    assert_true(said.partly == 1 && !said.sent && !said.empty);
    v[1].sent_all = true;
    said = foresee(v);
    assert_true(said.sent == 1 && !said.partly && !said.unsure);
    slot_set_add(&v[0].owned, slot);
    v[0].open = true; /* unapplied entries may give the slot away */
    said = foresee(v);
    assert_true(said.unsure == 1 && !said.sent);
    replica(1, 1)->role = slice_str("lost");
    replica(1, 1)->last_term = 0;
    assert_int_equal(foresee(v).empty, map_slots_of(c.map, 1));
    end();
}

/* Breaks if the last intact store is discarded, or the report guarantees writes
 * that only the damaged store has. */
TEST(a_damaged_store_is_passed_over)
{
    struct recover_store stores[2];

    begin(5, 3);
    c.q.stores = stores;
    c.q.n_stores = 2;
    for (uint32_t bad = 1, good = 2; good; bad++, good--) {
        stores[0] = (struct recover_store){bad, 1, replica(bad, 1)->replica,
                                           INSPECTION_DAMAGED};
        stores[1] = (struct recover_store){good, 1, replica(good, 1)->replica,
                                           INSPECTION_SOUND};
        for (unsigned latest = 0; latest < 2; latest++) {
            c.q.prefer_latest = latest; /* no effect with equal logs */
            assert_int_equal(look(1).node, good);
            assert_int_equal(look(1).ahead.node, 0);
        }
    }
    replica(2, 1)->last_index = replica(2, 1)->applied_index = 120;
    replica(2, 1)->clock_ms = 6000;
    assert_true(look(1).node == 2 && look(1).store == INSPECTION_DAMAGED);
    assert_true(look(1).since_ms == 6000 && !look(1).ahead.node);
    c.q.prefer_latest = false;
    assert_true(look(1).node == 1 && look(1).store == INSPECTION_SOUND);
    assert_true(look(1).ahead.node == 2 && look(1).ahead.last_index == 120);
    assert_true(look(1).certain == 100 && look(1).since_ms == 5000);
    stores[1].found = INSPECTION_DAMAGED;
    assert_true(look(1).node == 2 && !look(1).ahead.node);
    assert_int_equal(look(2).store, INSPECTION_NONE);
    end();
}

/* Breaks if recovery spends hours inspecting irrelevant stores. */
TEST(only_candidate_stores_are_inspected)
{
    struct recover_store *v;
    unsigned n;

    begin(3, 1);
    replica(1, 2)->role = slice_str("quarantined");
    replica(1, 2)->last_term = 0; /* it has no usable store */
    v = recover_stores(&c.q, &n);
    assert_int_equal(n, 1);
    assert_true(v->node == 2 && v->group == 2);
    assert_int_equal(v->replica, replica(2, 2)->replica);
    c.q.stores = v;
    c.q.n_stores = 1;
    for (unsigned ran = 0; ran < 2; ran++) {
        struct recover_store *again;
        v->found = ran ? INSPECTION_FAILED : INSPECTION_NONE;
        again = recover_stores(&c.q, &n);
        assert_int_equal(again->found, ran ? v->found : INSPECTION_PENDING);
        free(again);
    }
    free(v);
    end();
}

/* Breaks if an unreadable store counts as intact, or a node of an older
 * release, which cannot inspect, loses its last writes. */
TEST(stores_have_an_order)
{
    static const enum inspection order[] = {
        INSPECTION_SOUND, INSPECTION_NONE, INSPECTION_FAILED,
        INSPECTION_DAMAGED};

    for (unsigned i = 0; i < 2 * (ARRAY_LEN(order) - 1); i++) {
        uint32_t good = 1 + i % 2, bad = 3 - good;
        struct recover_store stores[2] = {{.found = order[i / 2]},
                                          {.found = order[i / 2 + 1]}};
        begin(5, 3);
        stores[0].replica = replica(good, 1)->replica;
        stores[1].replica = replica(bad, 1)->replica;
        c.q.stores = stores;
        c.q.n_stores = 2;
        replica(good, 1)->applied_index--;
        assert_int_equal(look(1).node, good);
        replica(bad, 1)->last_index++;
        assert_int_equal(look(1).node,
                         stores[1].found == INSPECTION_NONE ? bad : good);
        end();
    }
}

static bool is_worse_than(struct recover_group before)
{
    const struct recover_group now = look(1);

    return recover_is_worse(&now, &before);
}

/* Breaks if recovery loses more than it reported, because a replica changed
 * after the report. Here the nodes report damage without an inspection. */
TEST(a_worse_outcome_is_detected)
{
    struct recover_group told;

    begin(5, 3);
    replica(1, 1)->inspection = INSPECTION_DAMAGED;
    told = look(1);
    assert_int_equal(told.node, 2);
    assert_false(is_worse_than(told));
    replica(1, 1)->last_index++;
    assert_true(is_worse_than(told));
    replica(2, 1)->last_index++;
    assert_false(is_worse_than(told));
    replica(2, 1)->inspection = INSPECTION_DAMAGED;
    assert_true(is_worse_than(told));
    told = look(1);
    replica(1, 1)->last_index = replica(2, 1)->last_index = 100;
    assert_true(is_worse_than(told));
    end();
}
