/* test_write_guard.c - fingerprints, and the two forms of a guarded write. */
#include "tests/unit/test.h"

#include "node/front/redis/coat/guards.h"
#include "proto/call/answer.h"
#include "proto/call/eval.h"

static struct operation incr(const char *key, uint32_t seed, struct buf *value)
{
    const struct slice words[] = {slice_str("incr"), slice_str(key)};
    struct operation o;

    buf_clear(value);
    call_encode(&(struct call_words){call_kind(CALL_INCR), words, 2}, seed,
                value, &o);
    return o;
}

static uint64_t fingerprint(const char *key, uint32_t seed, uint64_t token)
{
    struct write_guard w = {.token = token}, of_steps = w;
    struct buf value = {0}, steps = {0};
    const struct operation o = incr(key, seed, &value);

    write_guard_sign(&w, &o);
    operation_encode(&o, &steps);
    write_guard_sign_steps(&of_steps, buf_slice(&steps));
    assert_memory_equal(&w.once, &of_steps.once, sizeof w.once);
    buf_release(&value);
    buf_release(&steps);
    return get_u64(w.once.fingerprint);
}

TEST(a_fingerprint_has_the_arguments_and_the_token_but_no_seed)
{
    assert_int_equal(fingerprint("a", 1, 0), fingerprint("a", 2, 0));
    assert_int_not_equal(fingerprint("a", 1, 0), fingerprint("b", 1, 0));
    assert_int_not_equal(fingerprint("a", 1, 7), fingerprint("a", 1, 8));
}

TEST(only_a_call_in_one_group_carries_its_guard)
{
    const struct write_guard w = {.has_id = true, .token = 7};
    struct buf value = {0}, room = {0};
    struct operation o = incr("a", 0, &value);
    struct eval e;

    assert_false(write_guard_apply(&w, false, &o, &room));
    assert_int_equal(o.flags, OPERATION_ONCE | OPERATION_IF_FENCE);
    o = incr("a", 0, &value);
    assert_true(write_guard_apply(&w, true, &o, &room));
    assert_int_equal(eval_decode(&o, &e), STATUS_OK);
    assert_int_equal(e.n_steps, 2);
    assert_int_equal(operation_guards(&o), OPERATION_ONCE | OPERATION_IF_FENCE);
    assert_true(slice_equal(o.key, slice_str("a")));
    buf_release(&value);
    buf_release(&room);
}

TEST(a_verdict_becomes_the_status)
{
    static const enum status expected[] = {[GUARD_REUSED] = STATUS_REUSED,
                                           [GUARD_FENCED] = STATUS_FENCED};

    for (unsigned verdict = 0; verdict < ARRAY_LEN(expected); verdict++) {
        struct operation_reply r = {0};
        struct buf value = {0};
        size_t at;
        answer_begin(&value, ANSWER_ARRAY, 2);
        answer_integer(&value, verdict);
        at = value.size;
        answer_null(&value);
        r.value = buf_slice(&value);
        write_guard_result(&r);
        assert_int_equal(r.status, expected[verdict]);
        assert_int_equal(r.repeated, verdict == GUARD_REPEATED);
        assert_ptr_equal(r.value.data, value.data + at);
        buf_release(&value);
    }
}
