/* test_recover_read.c - what `recover` reports about the surviving stores. */
#include "tests/unit/client/cli/run_cli.h"

/* Starts three nodes, of which only node 1 survives. Its store inspection
 * returns `found` after a delay. */
static struct nodes *begin(enum inspection found)
{
    struct nodes *t = nodes_prepare(3);

    t->f.nodes[0].inspection = found;
    t->f.nodes[0].inspecting = 3;
    fake_stop(&t->f.nodes[1]);
    fake_stop(&t->f.nodes[2]);
    fake_thread_start(&t->f);
    return t;
}

/* Breaks if `recover` does not wait for the inspection, waits forever for an
 * earlier release, or reports an unread store as sound. */
TEST(what_was_found_is_said)
{
    static const struct {
        enum inspection found;
        const char *text, *json;
    } rows[] = {
        {INSPECTION_SOUND, "acknowledged\n  it has", "\"store\": \"sound\""},
        {INSPECTION_DAMAGED, "node 1 is damaged: records of any age",
         "\"store\": \"damaged\""},
        {INSPECTION_FAILED, "node 1 could not be verified",
         "\"store\": \"unreadable\""},
        {INSPECTION_NONE, "node 1 was not verified",
         "\"store\": \"unread\""},
    };

    for (unsigned i = 0; i < ARRAY_LEN(rows); i++) {
        struct nodes *t = begin(rows[i].found);
        struct run *r = RUN("-e", t->f.endpoints, "recover", "--lost=2,3");
        assert_int_equal(r->code, 0);
        assert_has(r->out, rows[i].text);
        free(r);
        r = RUN("-e", t->f.endpoints, "-o", "json", "recover", "--lost=2,3");
        assert_has(r->out, rows[i].json);
        free(r);
        nodes_stop(t);
    }
}

/* Breaks if a hung disk prevents recovery. */
TEST(inspection_can_be_skipped)
{
    struct nodes *t = begin(INSPECTION_PENDING);
    const char *e = t->f.endpoints;
    struct run *r = RUN("-e", e, "recover", "--lost=2,3", "--no-read");

    assert_int_equal(r->code, 0);
    assert_has(r->out, "node 1 was not verified");
    free(r);
    /* A refused recovery must not wait for the hung disk either. */
    RUN_CODE(4, "-e", e, "recover", "--lost=3");
    RUN_CODE(2, "-e", e, "recover", "--lost=2,3", "--prefer=both");
    nodes_stop(t);
}
