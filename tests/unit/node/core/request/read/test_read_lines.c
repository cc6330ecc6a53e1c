/* test_read_lines.c - reads that wait behind one without a view. */
#include "tests/unit/test.h"

#include "node/core/peer/peers.h"
#include "node/core/replica/reads.h"
#include "node/core/request/read/read_lines.h"

static struct read_lines lines;
static struct read get = {.op = OP_GET};
static const struct origin client = {.conn = 7};
static char order[16];

static bool hold(struct origin from, struct read *x, char name)
{
    struct effect e = {.type = EFFECT_READ};

    e.read.from = from;
    e.read.from.id = (uint64_t)name;
    e.read.token = (uint64_t)(uintptr_t)x;
    return read_lines_hold(&lines, &e);
}

/* The reply to "a" starts the read "z", and "L" has to wait for a worker. */
static void run(void *arg UNUSED, const struct effect *e)
{
    order[strlen(order)] = (char)e->read.from.id;
    if (e->read.from.id == 'a')
        assert_true(hold(client, &get, 'z'));
    if (e->read.from.id == 'L')
        read_lines_stop(&lines, client);
}

/* Would break: a pipeline's later read sees an earlier state. */
TEST(reads_leave_their_line_in_order)
{
    read_lines_stop(&lines, client);
    for (const char *name = "abLc"; *name; name++)
        assert_true(hold(client, &get, *name));
    read_lines_resume(&lines, client, run, NULL);
    assert_string_equal(order, "abL");
    read_lines_resume(&lines, client, run, NULL);
    assert_string_equal(order, "abLcz");
    assert_false(hold(client, &get, 'd'));
    assert_int_equal(lines.n, 0);
}

/* Would break: one client's long read delays another's, or a transaction. */
TEST(a_line_holds_only_what_could_see_an_earlier_state)
{
    const struct origin sender = {ORIGIN_PEER | 1, .tag = 1};
    const struct origin other = {sender.conn,
                                 .tag = 1 + ARRAY_LEN(lines.buckets)};

    read_lines_stop(&lines, sender);
    assert_false(hold(other, &get, 'x'));
    assert_false(hold(client, &get, 'x'));
    assert_false(hold(sender, &(struct read){.op = OP_LOCK}, 'x'));
    assert_false(hold(sender, &(struct read){.op = OP_GET, .view = 1}, 'x'));
    read_lines_resume(&lines, sender, run, NULL);
    assert_int_equal(lines.n, 0);
}
