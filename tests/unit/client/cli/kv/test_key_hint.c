/* test_key_hint.c - hints for names that look like more than one key. */
#include "tests/unit/test.h"

#include "tests/unit/client/cli/run_cli.h"

static const char *e; /* the endpoints */

/* Breaks if a pattern given as a key gets a bare "not found", which suggests
 * that nothing matches. */
TEST(a_pattern_that_is_no_key_is_told_what_matches)
{
    struct nodes *t = nodes_start(3);
    struct run *r;

    e = t->f.endpoints;
    EXPECT(0, "2 written\n", "mset", "s:1", "a", "s:2", "b");
    r = RUN("-e", e, "del", "s:*", "s:?");
    assert_int_equal(r->code, 1);
    assert_string_equal(r->out, "0 deleted\n");
    assert_has(r->err, "as a pattern it matches 2 keys: use del --match");
    assert_has(r->err, "del s:?: not found\n"); /* one hint is enough */
    free(r);
    r = RUN("-e", e, "get", "s:[1]");
    assert_has(r->err, "as a pattern it matches 1 key: use coatcheck scan");
    free(r);
    r = RUN("-e", e, "get", "x*");
    assert_has(r->err, "get x*: not found\n");
    free(r);
    r = RUN("-e", e, "get", "s:");
    assert_has(r->err, "get s:: not found\n");
    free(r);
    EXPECT(0, "ok\n", "set", "s:*", "a star");
    EXPECT(0, "1 deleted\n", "del", "s:*"); /* only the literal key */
    EXPECT(0, "a", "get", "s:1");
    nodes_stop(t);
}
