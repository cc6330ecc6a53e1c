/* test_move_pages.c - pipelining the pages (batches of records) that a slot
 * move copies. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/move/move_pages.h"
#include "node/store/layout.h"

static struct buf page;

/* Encodes in `page` a batch of a slot move that covers the keys after `at`, up
 * to `key`. Returns its header. */
static struct copy_head make(const struct move *own, struct slice at,
                             const char *key, unsigned flags)
{
    const struct copy_head head = {.flags = flags,
                                   .pass = own->pass,
                                   .move = own->id,
                                   .after = copy_cursor_hash(at)};
    const struct copy_item item = {.kind = COPY_HERE, .key = slice_str(key)};

    buf_clear(&page);
    copy_head_write(&head, buf_grow(&page, COPY_HEAD_BYTES));
    copy_item_append(&item, &page);
    return head;
}

/* Would break: a slot move keeps its long retry timeout after one slow reply or
 * a closed connection, so each lost request stalls it for seconds. */
TEST(backoff_resets_when_its_cause_ends)
{
    struct move_leader_id leader_id = {.node = 2, .term = 1};
    uint64_t *changes[] = {&leader_id.term, &leader_id.connections[0],
                           &leader_id.connections[1]};
    struct copy_request a = {.pass = 1, .at = slice_str("a")};
    struct move_request q = {0};
    instant now = {5000};

    for (unsigned i = 0; i < ARRAY_LEN(changes); i++) {
        ++*changes[i];
        assert_true(move_request_try(&q, &leader_id, &a, MS(100), now));
        now.ms += 100;
        assert_true(move_request_try(&q, &leader_id, &a, MS(100), now));
        now.ms += 100;
        assert_false(move_request_try(&q, &leader_id, &a, MS(100), now));
    }
    move_request_answered(&q, now);
    a.pass++;
    assert_true(move_request_try(&q, &leader_id, &a, MS(100), now));
    now.ms += 399;
    assert_false(move_request_try(&q, &leader_id, &a, MS(100), now));
    a.at = slice_str("b");
    assert_true(move_request_try(&q, &leader_id, &a, MS(100), now));
    move_request_answered(&q, now); /* a fast reply */
    a.at = slice_str("c");
    assert_true(move_request_try(&q, &leader_id, &a, MS(100), now));
    now.ms += 100;
    assert_true(move_request_try(&q, &leader_id, &a, MS(100), now));
}

/* Would break: a slot move rejects the next page of records while the previous
 * one is uncommitted, or accepts pages out of order. */
TEST(the_next_page_begins_behind_those_under_way)
{
    struct move own = {.phase = MOVE_IN, .id = 7, .pass = 1};
    struct move_pages p = {0};
    struct copy_head first, second;

    first = make(&own, slice_of(NULL, 0), "a", 0);
    assert_true(move_pages_fits(&p, &own, &first));
    move_pages_proposed(&p, &own, buf_slice(&page));
    assert_false(move_pages_fits(&p, &own, &first));
    assert_false(move_pages_wait(&p));
    second = make(&own, move_pages_at(&p, &own), "b", COPY_END);
    assert_true(move_pages_fits(&p, &own, &second));
    move_pages_proposed(&p, &own, buf_slice(&page));
    assert_true(move_pages_wait(&p)); /* the final page is uncommitted */
    assert_false(move_pages_fits(&p, &own, &second));
    move_pages_decided(&p, true);
    assert_true(move_pages_wait(&p));
    move_pages_decided(&p, true);
    assert_false(move_pages_wait(&p));
    /* With no page in flight, the position is the applied one in `own`, which
     * this test never advances. */
    assert_int_equal(move_pages_at(&p, &own).size, 0);
    move_pages_release(&p);
    buf_release(&page);
}

/* Would break: after a slot move's page of records is refused, the following
 * pages are requested although they will be refused too. */
TEST(a_refused_page_resets_the_pipeline)
{
    struct move own = {.phase = MOVE_IN, .id = 7, .pass = 1};
    struct move_pages p = {0};
    struct copy_head head;

    for (unsigned i = 0; i < MOVE_PAGES_AHEAD; i++) {
        make(&own, move_pages_at(&p, &own), i ? "b" : "a", 0);
        move_pages_proposed(&p, &own, buf_slice(&page));
    }
    assert_true(move_pages_wait(&p)); /* the window is full */
    move_pages_decided(&p, false);
    assert_true(move_pages_wait(&p));
    move_pages_decided(&p, false);
    assert_false(move_pages_wait(&p));
    head = make(&own, slice_of(NULL, 0), "a", 0);
    assert_true(move_pages_fits(&p, &own, &head));
    own.whole = true;
    assert_false(move_pages_fits(&p, &own, &head));
    move_pages_decided(&p, true); /* a page from an earlier term */
    assert_false(move_pages_wait(&p));
    move_pages_release(&p);
    buf_release(&page);
}
