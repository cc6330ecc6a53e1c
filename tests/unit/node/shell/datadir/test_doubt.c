/* test_doubt.c - a data directory that the others have refused stays out until
 * somebody decides, and then comes back. */
#include "tests/unit/node/shell/ask.h"
#include "tests/unit/node/shell/daemon.h"

#include <stdlib.h>

#include "node/shell/datadir/datadir.h"

static int setup(void **state)
{
    struct daemon *d = daemon_new();
    struct datadir dir;
    char error[DATADIR_ERROR_SIZE];
    struct ask a;

    daemon_start(d);
    daemon_init(d, "1");
    ask_open(&a, d->port);
    ask_must_set(&a, "a", "1");
    ask_close(&a);
    daemon_stop(d);
    assert_int_equal(datadir_open_at(&dir, d->data, true, NULL, error),
                     STATUS_OK);
    dir.lineage.suspended = true; /* a restart turns that into a refusal */
    dir.lineage.met = (struct boot){.count = 40, .number = 4};
    assert_int_equal(datadir_save_lineage(&dir), STATUS_OK);
    datadir_close(&dir);
    *state = d;
    return 0;
}

static int teardown(void **state)
{
    daemon_free(*state);
    return 0;
}

static bool is_role(struct daemon *d, const char *role)
{
    struct node_status s;
    struct ask a;
    bool all = true;

    ask_open(&a, d->port);
    s = ask_status(&a);
    assert_int_equal(s.n_replicas, 2);
    for (unsigned i = 0; i < s.n_replicas; i++)
        all &= slice_equal(s.replicas[i].role, slice_str(role));
    ask_close(&a);
    return all;
}

/* Would break: a restart would bring an older copy back in. */
TEST_WITH(refused_data_neither_leads_nor_answers, setup, teardown)
{
    struct daemon *d = *state;
    struct ask a;

    for (unsigned i = 0; i < 2; i++) {
        daemon_start(d);
        assert_true(is_role(d, "refused"));
        ask_open(&a, d->port);
        assert_int_not_equal(ask_set(&a, "b", "1"), STATUS_OK);
        ask_close(&a);
        daemon_stop(d);
    }
}

/* Would break: who has decided would have to do so at each start; or the node
 * would keep out of elections for ever. */
TEST_WITH(a_decision_brings_it_back_for_good, setup, teardown)
{
    static const char *const how[] = {"--refused-data=catch-up",
                                      "--refused-data=lose-writes"};
    struct daemon *d = *state;
    struct ask a;

    for (unsigned i = 0; i < ARRAY_LEN(how); i++) {
        d->args[0] = how[i];
        daemon_start(d);
        if (!i)
            daemon_wait_said(d, "data_whole");
        ask_open(&a, d->port);
        ask_get(&a, "a", "1");
        ask_close(&a);
        daemon_stop(d);
        d->args[0] = NULL;
        daemon_start(d);
        ask_open(&a, d->port);
        ask_must_set(&a, "a", "1");
        ask_close(&a);
        daemon_stop(d);
        teardown(state);
        setup(state);
        d = *state;
    }
}
