/* test_once.c - the route of a write with its caller's ID. */
#include "tests/unit/client/driven.h"

#include "client/embedded.h"
#include "proto/slot.h"

static struct once id;
static struct answer a;
static struct buf last; /* the payload of the last request */

static struct fake_node *holder(void)
{
    for (unsigned i = 0; i < t->f.n_nodes; i++)
        if (t->f.nodes[i].n_held)
            return &t->f.nodes[i];
    return NULL;
}

/* Answers the next request, and returns it. */
static struct operate_request answer(enum status status, bool repeated)
{
    const struct operation_reply reply = {
        .status = status, .repeated = repeated, .version = repeated,
        .clock = FAKE_CLOCK};
    struct operate_request m;
    struct buf bytes = {0};
    struct fake_held *h;

    UNTIL(holder());
    assert_int_equal(holder()->n_held, 1);
    h = holder()->held;
    holder()->n_held = 0;
    buf_release(&last);
    last = h->payload;
    h->payload = (struct buf){0};
    assert_int_equal(operate_request_parse(buf_slice(&last), &m), STATUS_OK);
    operation_reply_encode(&reply, &bytes);
    fake_operate_answer(h->conn, &h->header, buf_slice(&bytes), STATUS_OK,
                        (struct hint){0});
    buf_release(&bytes);
    pass(2);
    return m;
}

/* Writes "k" with an ID in its slot, or else in another group. */
static void start_write(bool beside)
{
    const struct coat_call how = {.timeout = 60000};
    uint16_t slot = slot_of(slice_str("k"));
    const uint32_t group = t->f.map->owner[slot];

    while (!beside && t->f.map->owner[slot] == group)
        slot = (slot + 1) % SLOT_COUNT;
    for (unsigned i = 0; i < t->f.n_nodes; i++)
        t->f.nodes[i].mode = FAKE_HOLD;
    id = (struct once){0};
    a = (struct answer){0};
    once_place(&id, slot);
    embedded_client_once(t->c, &id);
    assert_int_equal(
        coat_set(t->c, COAT_STR("k"), COAT_STR("v"), &how, answer_take, &a),
        COAT_OK);
}

static void must_be_claim(struct operate_request m)
{
    assert_int_equal(once_of(&m.operation)->flags, ONCE_CLAIM);
    assert_true(slice_equal(m.operation.key, once_name(&id)));
    assert_true(slice_equal(once_name(once_of(&m.operation)), once_name(&id)));
    memcpy(id.fingerprint, once_of(&m.operation)->fingerprint,
           ONCE_DIGEST_BYTES);
}

static void must_be_beside(struct operate_request m)
{
    const struct once *once = once_of(&m.operation);

    assert_int_equal(m.operation.op, OP_SET);
    assert_int_equal(slot_of(once_name(once)), slot_of(slice_str("k")));
    assert_false(slice_equal(once_name(once), once_name(&id)));
    assert_memory_equal(once->fingerprint, id.fingerprint, ONCE_DIGEST_BYTES);
}

DRIVEN_TEST(an_id_in_the_group_of_its_key_takes_one_write)
{
    struct operate_request m;

    start_write(true);
    m = answer(STATUS_OK, true);
    assert_int_equal(m.operation.op, OP_SET);
    assert_true(slice_equal(once_name(once_of(&m.operation)), once_name(&id)));
    assert_true(a.done && !a.status && embedded_reply_is_repeated(t->c));
    set_start(t, "k", "w", &a);
    assert_int_equal(answer(STATUS_OK, false).operation.flags, 0);
}

DRIVEN_TEST(an_id_of_another_group_is_claimed_first)
{
    start_write(false);
    must_be_claim(answer(STATUS_CROSS_GROUP, false));
    must_be_beside(answer(STATUS_OK, false));
    assert_true(a.done && !a.status);
}

/* Breaks if the write finds the claim's record again, and never runs. */
DRIVEN_TEST(the_second_record_differs_from_the_first_in_one_slot)
{
    start_write(true);
    (void)answer(STATUS_CROSS_GROUP, true);
    must_be_claim(answer(STATUS_CROSS_GROUP, true));
    must_be_beside(answer(STATUS_OK, false));
    assert_true(a.done && !a.status);
}

DRIVEN_TEST(a_claim_that_finds_a_result_ends_the_write)
{
    start_write(false);
    must_be_claim(answer(STATUS_NOT_MET, true));
    assert_int_equal(a.status, COAT_NOT_MET);
}

static void on_count(enum coat_status status, uint64_t count,
                     const char *detail UNUSED, void *user UNUSED)
{
    a = (struct answer){.done = true, .status = status, .size = count};
}

/* Breaks if a slow copy deletes keys that were written after another ended. */
DRIVEN_TEST(a_range_delete_stops_once_another_copy_has_finished)
{
    struct deleting *d;

    id = (struct once){0};
    a = (struct answer){0};
    once_place(&id, 0);
    fake_put(&t->f, "k", "new");
    assert_int_equal(
        embedded_delete_range(t->c, NULL, false, 0, &id, on_count, NULL, &d),
        COAT_OK);
    while (!t->c->order.count) { /* until the scan has ended */
        uv_run(&t->loop, UV_RUN_NOWAIT);
        assert_int_equal(coat_loop_process(loop), COAT_OK);
        clock_ms++;
    }
    for (unsigned i = 0; i < t->f.n_nodes; i++)
        t->f.nodes[i].mode = FAKE_HOLD;
    assert_true(slice_equal(answer(STATUS_CROSS_GROUP, true).operation.key,
                            once_name(&id)));
    assert_true(a.done && !a.status && !a.size && !holder());
}
