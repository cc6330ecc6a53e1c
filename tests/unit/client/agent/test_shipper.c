/* test_shipper.c - a shipper against a scripted cluster of two groups.
 *
 * Cut N has the number 10 N and the ID 100 N. In each interval, a slot has a
 * row in group 2, and then a later one in group 1. */
#include "tests/unit/test.h"

#include "client/agent/base_plan.h"
#include "client/agent/shipper.h"
#include "proto/archive/images.h"

enum { START = 5, FILES_MAX = 64, VALUE_MAX = 1 << 20 };

static struct world {
    struct shipper *shipper;
    instant now;
    uint64_t last;
    unsigned slots, page_rows, value_size;
    unsigned requests, fail_every;
    /* Faults of group 2. */
    enum status images_status;
    uint64_t wrong_seal;
    bool removed;
    bool first_has_all; /* group 1 owns all slots */
    uint64_t restart_at;
    struct shipper_file files[FILES_MAX];
    unsigned count;
} w;

static int setup(void **state UNUSED)
{
    w = (struct world){.last = START + 1, .slots = 5, .page_rows = 2,
                       .value_size = 24};
    w.shipper = shipper_new(
        "t", (struct archive_point){START, UINT64_C(100) * START, 0}, MS(10));
    return 0;
}

static int teardown(void **state UNUSED)
{
    shipper_free(w.shipper);
    while (w.count)
        buf_release(&w.files[--w.count].bytes);
    return 0;
}

static void list_cuts(uint64_t after, struct buf *out)
{
    static const uint32_t groups[] = {1, 2};

    for (uint64_t n = after + 1; n <= w.last; n++) {
        struct archive_cut cut = {
            .sequence = n, .number = 10 * n, .id = 100 * n,
            .previous_number = 10 * (n - 1),
            .previous_id = n == w.restart_at ? 0 : 100 * (n - 1),
            .catalog_sequence = 1, .groups = slice_of(groups, sizeof groups)};
        archive_cut_encode(&cut, out);
    }
}

static void seal(const struct archive_request *r, struct buf *out)
{
    struct archive_seal s = {.id = 10 * r->to, .version = r->to + r->group};

    s.id += r->group == 2 && r->to == 10 * w.wrong_seal;
    memset(&s.slots, w.first_has_all ? 0xff : 0x55 * (int)r->group,
           sizeof s.slots);
    archive_seal_encode(&s, out);
}

static void page(const struct archive_request *r, struct buf *out)
{
    static const uint8_t value[VALUE_MAX];
    uint32_t slot = r->at.size ? get_u32(r->at.data) : 0;

    archive_page_begin(10 * r->to, out);
    for (unsigned i = 0; i < w.page_rows && slot < w.slots; i++, slot++) {
        struct archive_image row = {
            .slot = (uint16_t)slot, .cut = r->from, .since = 3 - r->group,
            .item = {.kind = r->group == 2 ? COPY_RECORD : COPY_GONE,
                     .key = slice_str("d1234key"),
                     .value = {value, r->group == 2 ? w.value_size : 0}}};
        archive_image_append(&row, out);
    }
    archive_page_end(slice_of(&slot, slot < w.slots ? sizeof slot : 0), out);
}

static void answer(const struct archive_request *r, unsigned ticket)
{
    enum status status = STATUS_OK;
    struct buf out = {0};

    if (r->group == 2 && w.removed) {
        shipper_group_removed(w.shipper, ticket);
        return;
    }
    if (w.fail_every && ++w.requests % w.fail_every == 0)
        status = w.requests % 2 ? STATUS_TIMEOUT : STATUS_NOT_MET;
    else if (r->kind == ARCHIVE_CUTS)
        list_cuts(r->sequence, &out);
    else if (r->kind == ARCHIVE_SEAL)
        seal(r, &out);
    else if (r->group == 2 && w.images_status)
        status = w.images_status;
    else
        page(r, &out);
    shipper_reply(w.shipper, w.now, ticket, status, buf_slice(&out));
    buf_release(&out);
}

/* Collects all files that the shipper produces while none is stored. */
static void run(void)
{
    struct archive_request request;
    unsigned ticket;

    for (unsigned turn = 0; turn < 300; turn++, w.now.ms += 100) {
        while (shipper_next_file(w.shipper, &w.files[w.count]))
            assert_true(++w.count < FILES_MAX);
        while (shipper_next_request(w.shipper, w.now, &request, &ticket))
            answer(&request, ticket);
    }
}

static uint64_t store(unsigned file)
{
    shipper_stored(w.shipper, w.files[file].ticket);
    return shipper_durable(w.shipper).sequence;
}

static void must_break(const char *why)
{
    run();
    assert_int_equal(w.count, 0);
    assert_non_null(shipper_broken(w.shipper));
    assert_non_null(strstr(shipper_broken(w.shipper), why));
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Otherwise, a restore revives a key that was deleted after its slot moved. */
FIXTURE_TEST(owners_of_a_slot_are_merged_in_order)
{
    struct archive_log log;
    struct buf items = {0};
    struct copy_item item;
    struct reader in;

    w.fail_every = 3;
    run();
    assert_int_equal(w.count, 1);
    assert_false(
        archive_log_decode(buf_slice(&w.files[0].bytes), &log, NULL, &items));
    assert_true(log.puts == 5 && log.deletes == 5 && log.version == 62);
    assert_int_equal(log.bytes, items.size);
    in = reader_of(buf_slice(&items));
    for (unsigned i = 0; i < 10; i++) {
        assert_false(copy_item_read(&in, &item));
        assert_int_equal(item.mark, i / 2);
        assert_int_equal(item.kind, i % 2 ? COPY_GONE : COPY_RECORD);
    }
    buf_release(&items);
}

/* The cluster deletes what is reported. */
FIXTURE_TEST(progress_stops_at_the_first_unstored_file)
{
    w.last = START + 50;
    run();
    assert_int_equal(w.count, ARCHIVE_UPLOADS_MAX);
    assert_int_equal(store(1), START);
    assert_int_equal(store(3), START);
    run();
    assert_int_equal(w.count, ARCHIVE_UPLOADS_MAX);
    assert_int_equal(store(0), START + 2);
    run();
    assert_int_equal(w.count, ARCHIVE_UPLOADS_MAX + 2);
}

/* Two agents may overwrite each other's parts. */
FIXTURE_TEST(parts_come_first_and_do_not_depend_on_pages)
{
    struct buf items = {0};
    struct archive_log log;
    size_t size = 0;

    for (unsigned rows = 1; rows <= 3; rows += 2) {
        teardown(state);
        setup(state);
        w.slots = 10;
        w.value_size = VALUE_MAX;
        w.page_rows = rows;
        run();
        assert_int_equal(store(1), START);
        run();
        assert_int_equal(w.count, 2);
        assert_int_equal(store(0), START);
        run();
        assert_int_equal(store(2), START + 1);
        assert_false(
            archive_log_decode_header(buf_slice(&w.files[2].bytes), &log));
        assert_true(log.parts == 2 && log.items == 20);
        assert_false(
            archive_part_decode(buf_slice(&w.files[0].bytes), &log, 0, &items));
        assert_true(!size || size == items.size);
        size = items.size;
    }
    buf_release(&items);
}

FIXTURE_TEST(a_group_from_another_history_breaks_it)
{
    w.wrong_seal = START;
    must_break("group 2 was rolled back");
}

FIXTURE_TEST(trimmed_images_break_it)
{
    w.images_status = STATUS_COMPACTED;
    must_break("group 2 has discarded");
}

FIXTURE_TEST(a_restart_of_archiving_breaks_it)
{
    w.restart_at = START + 1;
    must_break("archiving was restarted");
}

FIXTURE_TEST(a_removed_group_with_slots_breaks_it)
{
    w.removed = true;
    must_break("some slots");
}

FIXTURE_TEST(a_removed_group_without_slots_is_skipped)
{
    w.removed = w.first_has_all = true;
    run();
    assert_int_equal(w.count, 1);
}

/* A view may lack any change after the last shipped cut. */
FIXTURE_TEST(a_base_replays_the_first_unshipped_file)
{
    struct archive_base base = base_plan_begin(shipper_durable(w.shipper));
    struct archive_log log;

    run();
    assert_false(archive_log_decode_header(buf_slice(&w.files[0].bytes), &log));
    assert_int_equal(base.first, log.sequence);
    assert_int_equal(base.previous_id, log.previous_id);
}

FIXTURE_TEST(a_long_log_needs_a_base_at_most_hourly)
{
    const uint64_t hour = 3600000, day = 24 * hour;
    const struct archive_base base = {.exact_ms = day, .bytes = 1 << 20};

    assert_false(base_plan_is_due(&base, 0, day, 1, 1));
    assert_false(base_plan_is_due(&base, day + hour - 1, day, 1, 2 << 20));
    assert_true(base_plan_is_due(&base, day + hour, day, 1, 2 << 20));
    assert_true(base_plan_is_due(&base, day + hour, day, 3600, 1));
    assert_false(base_plan_is_due(&base, 2 * day - 1, day, 1, 1));
    assert_true(base_plan_is_due(&base, 2 * day, day, 1, 1));
}
