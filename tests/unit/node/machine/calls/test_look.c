/* test_look.c - looks at a machine's store: where they run, whose keys. */
#include "tests/unit/node/machine/calling.h"

#include "node/machine/calls/look.h"

static enum status read_row(void *arg, struct slice key, uint32_t want UNUSED,
                            struct slice *record, size_t *size)
{
    return mem_table_value(arg, key, record, size) ? STATUS_OK
                                                   : STATUS_NOT_FOUND;
}

static const char *sees(struct rig *r, struct look l, enum look_where where,
                        const char *line)
{
    static char text[64];
    struct looker k = {0};
    struct buf room = {0};
    enum status st;

    l.operation = typed_call(line, &room);
    l.slots = r->m.slots;
    l.clock_ms = r->clock;
    st = look_run(&k, &l, where, read_row, &r->store);
    buf_clear(&room);
    if (st == STATUS_OK)
        caller_text(buf_slice(&k.answer), &room);
    else
        buf_append(&room, status_name(st), strlen(status_name(st)));
    snprintf(text, sizeof text, "%.*s", (int)room.size, (char *)room.data);
    buf_release(&room);
    looker_release(&k);
    return text;
}

static void many_pages_are_a_workers(void **state)
{
    struct rig *r = *state;
    const struct look l = {0};

    rig_many(r, "RPUSH k", 2000, 900);
    assert_string_equal(sees(r, l, LOOK_ON_LOOP, "LLEN k"), "2000");
    assert_string_equal(sees(r, l, LOOK_ON_LOOP, "LPOS k x"), "INCOMPLETE");
    assert_string_equal(sees(r, l, LOOK_ON_WORKER, "LPOS k x"), "null");
}

static void every_key_is_the_groups(void **state)
{
    struct rig *r = *state;
    uint16_t slot = slot_of(slice_str("far"));
    uint8_t frozen[SLOT_TABLE_BYTES] = {0};
    struct look l = {0};

    frozen[slot / 8] = (uint8_t)(1u << slot % 8);
    r->m.slots[slot / 8] &= (uint8_t)~frozen[slot / 8];
    assert_string_equal(sees(r, l, LOOK_ON_LOOP, "MGET far k"), "MOVED");
    assert_string_equal(sees(r, l, LOOK_ON_LOOP, "MGET k far"), "CROSS_GROUP");
    l.frozen = frozen;
    assert_string_equal(sees(r, l, LOOK_ON_LOOP, "MGET k far"), "BUSY");
}

/* But only the group's clock lets a key expire. */
static void time_left_is_told_as_of_now(void **state)
{
    struct rig *r = *state;
    struct look l = {.now_ms = 1400};

    rig_says(r, "SET k v PX 500");
    assert_string_equal(sees(r, l, LOOK_ON_LOOP, "PTTL k"), "100");
    l.now_ms = 9000;
    assert_string_equal(sees(r, l, LOOK_ON_LOOP, "PTTL k"), "1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        RIG_TEST(many_pages_are_a_workers),
        RIG_TEST(every_key_is_the_groups),
        RIG_TEST(time_left_is_told_as_of_now),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
