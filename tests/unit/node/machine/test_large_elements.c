/* test_large_elements.c - applying a command on a large element copies little
 * between two pauses, and leaves nothing large for the store to copy. */
#include "tests/unit/node/machine/calling.h"

enum {
    ELEMENT_BYTES = 12 << 20,
    TURN_BYTES = PAUSE_INTERVAL * PAUSE_STEP_BYTES + (1 << 20),
};

static size_t copied; /* in this turn */

/* NOLINTBEGIN: the linker chooses the names. */
void *__real_memmove(void *to, const void *from, size_t size);
void *__wrap_memmove(void *to, const void *from, size_t size);
void *__wrap_memcpy(void *to, const void *from, size_t size);

void *__wrap_memmove(void *to, const void *from, size_t size)
{
    copied += size;
    return __real_memmove(to, from, size);
}

void *__wrap_memcpy(void *to, const void *from, size_t size)
{
    return __wrap_memmove(to, from, size);
}
/* NOLINTEND */

static void end_turn(void)
{
    assert_in_range(copied, 0, TURN_BYTES);
    copied = 0;
}

/* Answers like a worker, whose copies do not count. */
static void fetch(struct rig *r)
{
    const struct slice *keys;
    const uint32_t *wants;
    const unsigned n = machine_missing(&r->step, &keys, &wants);
    struct fetched *got = rig_answers(r, keys, wants, n, SIZE_MAX);

    for (unsigned i = 0; i < n; i++)
        if (got[i].size > FETCH_COPY_BYTES)
            got[i].shared = blob_copy(got[i].record);
    copied = 0;
    assert_int_equal(machine_found(&r->step, got), STATUS_OK);
    for (unsigned i = 0; i < n; i++)
        blob_unref(got[i].shared);
    free(got);
}

/* Applies `o` with a session, so that its reply is cached. */
static void apply(struct rig *r, const struct operation *o, uint64_t sequence)
{
    const struct command c = {
        .slot = slot_of(o->key), .operation = *o,
        .session = {.client = {1}, .sequence = sequence,
                    .acknowledged = sequence, .not_after = 9000}};
    struct slice entry;

    assert_true(entry_writer_add(&r->entry, &c));
    rig_close(r, 1000);
    entry = buf_slice(&r->entries[r->n = 0]);
    machine_step_begin(&r->step, &r->m, r->clock);
    assert_int_equal(machine_needs(&r->m, &r->step, ++r->index, entry),
                     STATUS_OK);
    rig_fetch(r, VIEW_BYTES_MAX);
    copied = r->step.pause.used = 0;
    while (machine_apply(&r->m, &r->step, r->index, entry, r->results,
                         RIG_RESULTS, &r->clock) == STATUS_INCOMPLETE) {
        end_turn();
        if (!machine_is_paused(&r->step))
            fetch(r);
    }
    while (!machine_step_end(&r->step))
        end_turn();
    end_turn();
    assert_int_equal(r->results[0].status, STATUS_OK);
    assert_in_range(r->step.set.records.size, 0, PAUSE_COPY_BYTES);
    mem_table_apply(&r->store, &r->step.set);
}

static bool has_element(const struct rig *r, struct slice element)
{
    const struct slice reply = rig_value(r, 0);

    return memmem(reply.data, reply.size, element.data, element.size);
}

/* In `lines`, '@' stands for the element. A line that begins with '<' must
 * return it, also when it is retried, and one with ';' is a MULTI. */
static void run(struct rig *r, const char *const *lines)
{
    struct buf element = {0}, line = {0}, room = {0};

    r->level = FEATURE_LEVEL;
    r->step.peek = (struct peek){peek_all, r};
    for (unsigned i = 0; i < ELEMENT_BYTES; i++)
        buf_u8(&element, (uint8_t)('a' + i % 23));
    for (uint64_t sequence = 1; *lines; lines++, sequence++) {
        const bool returns = **lines == '<';
        struct operation o;

        buf_clear(&line);
        for (const char *c = *lines + returns; *c; c++)
            if (*c == '@')
                buf_append(&line, element.data, element.size);
            else
                buf_u8(&line, (uint8_t)*c);
        buf_u8(&line, 0);
        o = strchr(*lines, ';')
                ? typed_exec((struct exec){0}, (char *)line.data, &room)
                : typed_call((char *)line.data, &room);
        for (unsigned attempt = 0; attempt <= returns; attempt++) {
            apply(r, &o, sequence);
            assert_int_equal(has_element(r, buf_slice(&element)), returns);
        }
    }
    buf_release(&element);
    buf_release(&line);
    buf_release(&room);
}

#define RUN(...) run(*state, (const char *const[]){__VA_ARGS__, NULL})

RIG_TEST(a_list_element_is_copied_in_slices)
{
    RUN("RPUSH {k}a @", "<LMOVE {k}a {k}b LEFT LEFT", "<LPOP {k}b");
}

RIG_TEST(a_hash_value_is_copied_in_slices)
{
    RUN("HSET k f @", "<HGET k f;HDEL k f");
}

RIG_TEST(a_set_member_is_copied_in_slices)
{
    RUN("SADD k @", "<SPOP k");
}

RIG_TEST(a_sorted_set_member_is_copied_in_slices)
{
    RUN("ZADD k 1 @", "<ZPOPMIN k");
}

RIG_TEST(a_stream_entry_is_copied_in_slices)
{
    RUN("XGROUP CREATE k g 0 MKSTREAM;XADD k 1-1 f @",
        "<XREADGROUP GROUP g c STREAMS k >");
}
