/* test_slot_locks.c - locked slots in the commands status and recover. */
#include "proto/op/round.h"
#include "tests/unit/client/cli/run_cli.h"

#include <jansson.h>

/* An old lock on 17 slots in group 2, and a recent lock in group 3. */
static struct lock_status locks[] = {{2, 0, 4711, 45000}, {3, 0, 4712, 3}};

/* Three nodes, of which only node 1 reports locks. */
static struct nodes *begin(uint32_t leader)
{
    struct nodes *t = nodes_prepare(3);

    for (unsigned slot = 0; slot < 10; slot++)
        slot_set_add(&locks[0].slots, slot);
    for (unsigned slot = 100; slot <= 700; slot += 100)
        slot_set_add(&locks[0].slots, slot);
    slot_set_add(&locks[1].slots, SLOT_COUNT - 1);
    t->f.nodes[0].locks = locks;
    t->f.nodes[0].n_locks = ARRAY_LEN(locks);
    t->f.leaders[2] = t->f.leaders[3] = leader;
    t->f.map->owner[round_slot(0)] = 4;
    return t;
}

/* Breaks if `status` does not show which slots are blocked and by which group,
 * or shows the brief locks of ordinary transactions. */
TEST(status_shows_old_locks_and_their_coordinator)
{
    struct nodes *t = begin(1);
    json_t *j, *expected;
    struct run *r;

    fake_thread_start(&t->f);
    r = RUN("-e", t->f.endpoints, "status");
    assert_has(r->out, "\nslots that transactions have locked:\nGROUP");
    assert_has(r->out, " default ");
    assert_has(r->out, " 45 s ");
    assert_has(r->out, " 4711 ");
    assert_has(r->out, " group 4 ");
    assert_has(r->out, " 0-9,100,200,300,400,500,...");
    assert_null(strstr(r->out, " 4712 "));
    free(r);
    r = RUN("-e", t->f.endpoints, "-o", "json", "status");
    j = json_loads(r->out, 0, NULL);
    expected = json_loads(
        "[{\"group\":2,\"keyspace\":\"default\",\"age_ms\":\"45000\","
        "\"round\":\"4711\",\"coordinator\":4,\"locked\":17,\"slots\":["
        "{\"first\":0,\"last\":9},{\"first\":100,\"last\":100},"
        "{\"first\":200,\"last\":200},{\"first\":300,\"last\":300},"
        "{\"first\":400,\"last\":400},{\"first\":500,\"last\":500},"
        "{\"first\":600,\"last\":600},{\"first\":700,\"last\":700}]}]",
        0, NULL);
    assert_true(json_equal(json_object_get(j, "locks"), expected));
    json_decref(expected);
    json_decref(j);
    free(r);
    nodes_stop(t);
}

/* Breaks if released locks are shown because a partitioned follower reports
 * them. */
TEST(only_the_leaders_locks_count)
{
    struct nodes *t = begin(2);
    struct run *r;

    fake_thread_start(&t->f);
    r = RUN("-e", t->f.endpoints, "status");
    assert_null(strstr(r->out, "locked"));
    free(r);
    r = RUN("-e", t->f.endpoints, "-o", "json", "status");
    assert_has(r->out, "\"locks\": []");
    free(r);
    nodes_stop(t);
}

/* Breaks if a recovery leaves a transaction half applied without a warning. */
TEST(recover_lists_the_survivors_locks_and_warns)
{
    struct nodes *t = begin(2);
    struct run *r;

    fake_stop(&t->f.nodes[1]);
    fake_stop(&t->f.nodes[2]);
    fake_thread_start(&t->f);
    r = RUN("-e", t->f.endpoints, "recover", "--lost", "2,3");
    assert_int_equal(r->code, 0);
    assert_has(r->out, "may be half applied");
    assert_has(r->out, " 4711 ");
    assert_has(r->out, " 16383");
    free(r);
    r = RUN("-e", t->f.endpoints, "-o", "json", "recover", "--lost", "2,3");
    assert_has(r->out, "\"round\": \"4712\"");
    free(r);
    nodes_stop(t);
}
