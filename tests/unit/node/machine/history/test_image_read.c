/* test_image_read.c - seals and pages of images, read from a prepared store. */
#include "tests/unit/node/machine/two_groups.h"

#include "node/machine/history/image_read.h"
#include "node/machine/history/image_row.h"
#include "proto/archive/archive.h"
#include "proto/archive/images.h"

static struct mem_table store;
static struct buf reply;

/* Takes `value`. */
static void store_row(struct slice key, struct buf *value)
{
    struct write_set set = {0};

    write_set_put(&set, key, buf_slice(value));
    mem_table_apply(&store, &set);
    write_set_release(&set);
    buf_release(value);
}

static void set_state(uint64_t trimmed, uint64_t sealed)
{
    struct buf value = {0};

    image_state_encode(&(struct images){.on = true, .cut = 50, .sealed = sealed,
                                        .trimmed = trimmed}, &value);
    store_row(image_state_key(), &value);
}

/* The images' values are letters, in the order in which they must be sent. */
static int setup(void **state UNUSED)
{
    static const struct image_key images[] = {
        {20, 0}, {40, 0}, {10, 1}, {10, 1, 0, true}, {10, 1, 7}, {20, 1},
        {21, 1}, {40, 2}, {10, 900}, {10, 901}, {21, 901}, {10, IMAGE_SLOT_ALL},
        {40, IMAGE_SLOT_ALL}, {50, 0}};
    uint8_t key[IMAGE_PREFIX_BYTES + 1] = {[IMAGE_PREFIX_BYTES] = 'd'};
    struct buf value = {0};

    for (unsigned i = 0; i < ARRAY_LEN(images); i++) {
        image_prefix(key, &images[i]);
        buf_u8(&value, (uint8_t)('a' + i));
        store_row(slice_of(key, sizeof key), &value);
    }
    for (uint64_t cut = 10; cut <= 50; cut += 10) {
        archive_seal_encode(&(struct archive_seal){cut + 1, 2, 3, {{4}}},
                            &value);
        store_row(image_cut_key(key, HISTORY_SEAL, cut), &value);
    }
    set_state(10, 50);
    return 0;
}

static int teardown(void **state UNUSED)
{
    mem_table_release(&store);
    store = (struct mem_table){0};
    buf_release(&reply);
    return 0;
}

static enum status request(struct archive_request a)
{
    struct table_walk w = {.t = &store};
    const struct copy_source view = table_source(&w);

    buf_clear(&reply);
    return image_read(&view, &a, &reply);
}

static enum status seal_of(uint64_t cut)
{
    return request((struct archive_request){ARCHIVE_SEAL, .to = cut});
}

static enum status page_at(uint64_t from, uint64_t to, uint32_t bytes,
                           struct slice at)
{
    return request((struct archive_request){ARCHIVE_IMAGES, .from = from,
                                            .to = to, .bytes = bytes,
                                            .sequence = FEATURE_LEVEL,
                                            .at = at});
}

/* Returns the number of pages. */
static unsigned expect_rows(uint64_t from, uint64_t to, uint32_t bytes,
                            const char *letters)
{
    struct buf at = {0};
    unsigned pages = 0;

    do {
        struct archive_image image;
        struct archive_page page;

        assert_int_equal(page_at(from, to, bytes, buf_slice(&at)), STATUS_OK);
        assert_int_equal(archive_page_decode(buf_slice(&reply), &page), 0);
        assert_in_range(reply.size, 0, FRAME_PAYLOAD_MAX);
        assert_int_equal(page.id, to + 1);
        for (struct reader in = reader_of(page.rows); reader_left(&in);) {
            assert_int_equal(archive_image_read(&in, &image), STATUS_OK);
            assert_int_equal(image.item.value.data[0], *letters++);
        }
        buf_clear(&at);
        buf_append(&at, page.next.data, page.next.size);
        pages++;
    } while (at.size);
    assert_string_equal(letters, "");
    buf_release(&at);
    return pages;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Would break: after void cuts, a page boundary skips or repeats a row. */
FIXTURE_TEST(pages_of_any_size_merge_the_cuts_by_slot)
{
    for (uint32_t bytes = 0; bytes < 600; bytes++) {
        expect_rows(10, 50, bytes, "abcdefghijklm");
        expect_rows(20, 40, bytes, "afgk");
        expect_rows(10, 20, bytes, "cdeijl");
        expect_rows(30, 40, bytes, "");
    }
    assert_int_equal(expect_rows(10, 20, 1, "cdeijl"), 6);
}

/* Each flush has the run of slots that starts at its letter. */
FIXTURE_TEST(flushes_precede_the_rows_of_all_cuts)
{
    static const struct image_key flushes[] = {{10, IMAGE_SLOT_FLUSH, 8},
                                               {21, IMAGE_SLOT_FLUSH, 9},
                                               {21, IMAGE_SLOT_FLUSH, 10},
                                               {35, IMAGE_SLOT_FLUSH, 11}};
    uint8_t key[IMAGE_PREFIX_BYTES + COPY_FLUSH_KEY_BYTES] = {
        [IMAGE_PREFIX_BYTES] = LAYOUT_FLUSH};
    struct buf value = {0};

    for (unsigned i = 0; i < ARRAY_LEN(flushes); i++) {
        image_prefix(key, &flushes[i]);
        buf_u16(&value, (uint16_t)('A' + i));
        buf_u16(&value, 999);
        store_row(slice_of(key, sizeof key), &value);
    }
    for (uint32_t bytes = 0; bytes < 800; bytes += 7) {
        expect_rows(10, 50, bytes, "ABCDabcdefghijklm");
        expect_rows(30, 40, bytes, "D");
        expect_rows(40, 50, bytes, "bhm");
    }
}

/* Stores a session record under cut 30. Its client's item is 'C', and its
 * replies are '0', '1' and '2'. */
static void store_replies(uint8_t client, const uint32_t sizes[3])
{
    uint8_t key[IMAGE_PREFIX_BYTES + SESSION_KEY_BYTES] = {
        [IMAGE_PREFIX_BYTES] = LAYOUT_SESSION, client};
    struct buf value = {0};

    image_prefix(key, &(struct image_key){30, IMAGE_SLOT_ALL});
    memset(buf_grow(&value, 24), 'C', 24);
    for (int i = 0; i < 3; i++) {
        memset(buf_grow(&value, 16), '0' + i, 16);
        buf_u32(&value, sizes[i]);
        memset(buf_grow(&value, sizes[i]), 0, sizes[i]);
    }
    store_row(slice_of(key, sizeof key), &value);
}

/* Would break: one entry's replies exceed a frame, so the archive is stuck. */
FIXTURE_TEST(cached_replies_span_pages)
{
    store_replies(1, (const uint32_t[]){10, 100, 10});
    store_replies(2, (const uint32_t[]){100, 10, 10});
    for (uint32_t bytes = 0; bytes < 1200; bytes++)
        expect_rows(10, 50, bytes, "abcdefghijklC012C012m");
    store_replies(1, (const uint32_t[]){10, 900000, VALUE_BYTES_MAX});
    expect_rows(30, 40, 0, "C012C012");
}

/* Would break: an archive silently lacks rows that are gone or yet to come. */
FIXTURE_TEST(trimmed_and_unsealed_cuts_are_refused)
{
    struct archive_seal seal;

    set_state(20, 40);
    assert_int_equal(page_at(10, 30, 0, slice_str("")), STATUS_COMPACTED);
    assert_int_equal(page_at(20, 50, 0, slice_str("")), STATUS_NOT_MET);
    assert_int_equal(seal_of(10), STATUS_COMPACTED);
    assert_int_equal(seal_of(50), STATUS_NOT_MET);
    assert_int_equal(seal_of(21), STATUS_NOT_FOUND);
    assert_int_equal(seal_of(20), STATUS_OK);
    assert_int_equal(archive_seal_decode(buf_slice(&reply), &seal), STATUS_OK);
    assert_memory_equal(&seal, (&(struct archive_seal){21, 2, 3, {{4}}}),
                        sizeof seal);
}

/* Would break: a client's mistake counts as damage, and stops the replica. */
FIXTURE_TEST(bad_positions_are_invalid)
{
    uint8_t key[IMAGE_PREFIX_BYTES + 1] = {0};
    const struct slice at = slice_of(key, sizeof key);

    assert_int_equal(page_at(10, 20, 0, at), STATUS_INVALID);
    image_prefix(key, &(struct image_key){.cut = 20});
    assert_int_equal(page_at(10, 20, 0, at), STATUS_INVALID);
    assert_int_equal(page_at(30, 40, 0, at), STATUS_INVALID);
    assert_int_equal(page_at(40, 30, 0, slice_str("")), STATUS_INVALID);
}
