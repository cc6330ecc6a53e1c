/* test_cmd_node.c - the `node` command: its listing and its client-side checks.
 * For joining, see tests/unit/node/shell/peer/test_join.c. */
#include "tests/unit/test.h"

#include "tests/unit/client/cli/run_cli.h"

TEST(each_node_is_listed_with_what_it_does)
{
    struct nodes *t = nodes_prepare(3);
    struct run *r;

    t->f.map->nodes[1].state = NODE_DRAINING;
    t->f.map->nodes[1].weight = 250;
    memcpy(t->f.map->nodes[1].zone, "attic", 6);
    t->f.map->nodes[2].silent_since = FAKE_CLOCK - 720000;
    fake_thread_start(&t->f);
    r = RUN("-e", t->f.endpoints, "node", "list");
    assert_int_equal(r->code, 0);
    assert_has(r->out, "attic");
    assert_has(r->out, "250 draining");
    assert_has(r->out, "a moment"); /* the nodes did not report their clock */
    free(r);
    r = RUN("-e", t->f.endpoints, "-o", "json", "node", "list");
    assert_int_equal(r->code, 0);
    assert_has(r->out, "\"zone\": \"attic\"");
    assert_has(r->out, "\"silent_since\": \"280000\"");
    assert_has(r->out, "\"reachable\": true");
    free(r);
    nodes_stop(t);
}

TEST(what_makes_no_sense_is_refused_by_name)
{
    static const struct {
        const char *args[5], *says;
    } bad[] = {
        {{"node"}, "list, add, drain"},
        {{"node", "kill", "3"}, "not 'kill'"},
        {{"node", "drain"}, "missing node number"},
        {{"node", "drain", "db4:7410"}, "not 'db4:7410'"},
        {{"node", "drain", "0"}, "not '0'"},
        {{"node", "drain", "3", "--cancel"}, "applies only to remove"},
        {{"node", "list", "3"}, "takes no node"},
        {{"node", "add"}, "HOST:PORT"},
        {{"node", "add", "a:1", "--zone=rack 7"}, "a zone name must be"},
        {{"node", "add", "a:1", "--weight=0"}, "1 to 1000"},
        {{"node", "add", "a:1", "--with=3"}, "applies only to replace"},
        {{"node", "undrain", "3", "--force"}, "applies only to drain"},
        {{"node", "undrain", "3", "--wait"}, "--wait does not apply"},
        {{"node", "replace", "3", "--with=3"}, "replace itself"},
        {{"node", "drain", "3", "--wait=soon"}, "90s"},
    };

    for (unsigned i = 0; i < ARRAY_LEN(bad); i++) {
        struct run *r = run_cli_input(NULL, 0, false, bad[i].args);
        if (r->code != 2)
            fail_msg("%u: exit %d: %s", i, r->code, r->err);
        assert_has(r->err, bad[i].says);
        free(r);
    }
}

/* Breaks if a command fails when it is repeated after an interruption, or after
 * another operator has already run it. */
TEST(removing_a_node_is_idempotent)
{
    struct nodes *t = nodes_prepare(3);
    const char *e = t->f.endpoints;

    t->f.map->next_node = 9;
    t->f.map->nodes[2].state = NODE_LEAVING;
    t->f.map->nodes[2].heir = 7;
    fake_thread_start(&t->f);
    EXPECT(0, "node 7 is no longer part of the cluster\n", "node", "remove",
           "7", "--wait");
    EXPECT(0, "node 7 is no longer part of the cluster\n", "node", "replace",
           "7", "--with", "2");
    /* Node 3 can be removed although its replacement, node 7, has left. */
    RUN_CODE(0, "-e", e, "node", "remove", "3");
    RUN_CODE(0, "-e", e, "node", "replace", "3", "--with", "7");
    EXPECT(4, "", "node", "replace", "2", "--with", "7");
    EXPECT(1, "", "node", "drain", "7");
    EXPECT(1, "", "node", "remove", "9");
    nodes_stop(t);
}

/* Breaks if draining a mistyped node number appears to succeed, or the last
 * node that can lead is drained. */
TEST(what_could_not_end_well_is_refused)
{
    struct nodes *t = nodes_prepare(3);
    struct run *r;

    t->f.map->nodes[0].state = NODE_DRAINING;
    t->f.map->nodes[2].silent_since = 1;
    fake_thread_start(&t->f);
    RUN_CODE(1, "-e", t->f.endpoints, "node", "drain", "9");
    r = RUN("-e", t->f.endpoints, "node", "drain", "2");
    assert_int_equal(r->code, 4);
    assert_has(r->err, "no other node could lead group 0");
    assert_one_line(r->err);
    free(r);
    r = RUN("-e", t->f.endpoints, "-o", "json", "node", "drain", "2");
    assert_int_equal(r->code, 4);
    assert_has(r->err, "{\"error\":\"node drain "
                       "2\",\"status\":\"DENIED\",\"text\":\"refused: no other "
                       "node could lead");
    assert_one_line(r->err);
    free(r);
    r = RUN("-e", t->f.endpoints, "node", "drain", "3");
    assert_int_equal(r->code, 4);
    assert_has(r->err, "does not answer");
    free(r);
    nodes_stop(t);
}

/* Breaks if a map from before the node joined is taken as proof of its removal,
 * so that it is shut down while it still holds replicas. */
TEST(a_map_from_before_a_node_came_ends_no_waiting)
{
    const struct map_change add = {
        .kind = MAP_NODE_ADD,
        .row = {.directory = {9}, .client_address = "gone/4",
                .peer_address = "gone/4"}};
    struct nodes *t = nodes_prepare(3);
    const char *e = t->f.endpoints;

    t->f.stale = map_copy(t->f.map);
    assert_int_equal(map_change_apply(t->f.map, &add, NULL, NULL), STATUS_OK);
    t->f.changed = nodes_lag;
    fake_thread_start(&t->f);
    EXPECT(3, "", "--timeout=30000", "node", "remove", "4", "--wait=1ms");
    nodes_stop(t);
}

/* Breaks if a new node that is in the map but was never invited stays
 * uninitialized when the command is repeated. */
TEST(a_replacement_that_was_interrupted_is_finished)
{
    struct nodes *t = nodes_prepare(4);
    struct map_node *old = &t->f.map->nodes[2];
    const char *e = t->f.endpoints;
    struct run *r;

    old->state = NODE_LEAVING;
    old->heir = 4;
    strcpy(old->client_address, "gone/3");
    t->f.nodes[3].not_initialised = true;
    fake_lead(&t->f, "-", 1); /* the fake routes map requests by this key */
    fake_thread_start(&t->f);
    RUN_CODE(0, "-e", e, "node", "replace", "3", "--dry-run");
    r = RUN("-e", e, "node", "replace", "3");
    assert_int_equal(r->code, 0);
    assert_has(r->out, "replaces node 3");
    free(r);
    RUN_CODE(0, "-e", e, "node", "replace", "3");
    fake_thread_pause(&t->f);
    assert_int_equal(t->f.nodes[3].invitations, 1);
    nodes_stop(t);
}

/* Breaks if `node replace` invites the uninitialized node before asking the
 * cluster for approval. Only that request checks that the groups have a
 * majority. */
TEST(a_refused_replacement_sends_no_invitation)
{
    struct nodes *t = nodes_prepare(3);
    const char *e = t->f.endpoints;

    t->f.nodes[2].not_initialised = true;
    for (unsigned i = 0; i < 3; i++) {
        t->f.nodes[i].mode = FAKE_REFUSE;
        t->f.nodes[i].refusal = STATUS_DENIED;
        t->f.nodes[i].refusals = 1;
    }
    fake_thread_start(&t->f);
    EXPECT(4, "", "node", "replace", "3");
    fake_thread_pause(&t->f);
    assert_int_equal(t->f.nodes[2].invitations, 0);
    nodes_stop(t);
}

/* Breaks if a drain succeeds just after another node has failed, so that
 * stopping the drained node loses the majority. */
TEST(a_drain_waits_for_a_majority_of_the_others)
{
    static const char *const why[] = {
        "because node 3 does not answer",
        "because node 3 has a replica without a leader",
        "because node 3 has a replica that cannot vote",
        "because node 3 is stopping"};

    for (unsigned i = 0; i <= ARRAY_LEN(why); i++) {
        struct nodes *t = nodes_prepare(3);
        const char *e = t->f.endpoints;
        struct run *r;
        for (unsigned k = 0; k < t->f.map->n_groups; k++)
            t->f.leaders[k] = 1;
        if (i == 0)
            fake_stop(&t->f.nodes[2]);
        t->f.nodes[2].follows_nobody = i == 1;
        t->f.nodes[2].install_of = i == 2;
        t->f.nodes[2].stopping = i == 3;
        fake_thread_start(&t->f);
        if (i < ARRAY_LEN(why)) {
            r = RUN("-e", e, "node", "drain", "2", "--wait=1s");
            assert_int_equal(r->code, 3);
            assert_has(r->err, "no majority while node 2 is stopped");
            assert_has(r->err, why[i]);
            free(r);
            RUN_CODE(0, "-e", e, "node", "drain", "2", "--wait=1m", "--force");
        } else {
            RUN_CODE(0, "-e", e, "node", "drain", "2", "--wait=1m");
        }
        nodes_stop(t);
    }
}

/* Would break: a command would act on another node than the one meant. */
TEST(nodes_are_found_by_name_and_as_self)
{
    struct nodes *t = nodes_prepare(3);
    const char *e = t->f.endpoints;
    char third[ADDRESS_MAX + 1];

    for (unsigned i = 0; i < 3; i++)
        memcpy(t->f.map->nodes[i].name, i == 1 ? "db2" : "db1", 4);
    memcpy(third, t->f.map->nodes[2].client_address, sizeof third);
    fake_thread_start(&t->f);
    EXPECT(0, "node 2 can lead groups again\n", "node", "undrain", "db2");
    EXPECT(4, "", "node", "remove", "db1");
    EXPECT(1, "", "node", "remove", "db");
    EXPECT(2, "", "node", "replace", "2", "--with", "db2");
    EXPECT(2, "", "node", "drain", "self");
    e = third;
    EXPECT(0, "node 3 can lead groups again\n", "node", "undrain", "self");
    nodes_stop(t);
}

/* Would break: a cancellation that came too late would look successful. */
TEST(cancel_says_what_became_of_the_node)
{
    struct nodes *t = nodes_prepare(3);
    const char *e = t->f.endpoints;

    t->f.map->next_node = 9;
    t->f.map->nodes[2].state = NODE_LEAVING;
    fake_thread_start(&t->f);
    EXPECT(0, "node 3 stays in the cluster: its removal is cancelled\n", "node",
           "remove", "3", "--cancel");
    EXPECT(0, "node 3 is not being removed; nothing was changed\n", "node",
           "remove", "3", "--cancel");
    EXPECT(4, "", "node", "remove", "7", "--cancel");
    EXPECT(1, "", "node", "remove", "9", "--cancel");
    nodes_stop(t);
}
