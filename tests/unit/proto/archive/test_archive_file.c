/* test_archive_file.c - the names and formats of an archive's files. */
#include "tests/unit/test.h"

#include "proto/archive/archive_file.h"
#include "proto/backup/copy_item.h"
#include "proto/base/crc.h"
#include "proto/base/rng.h"
#include "proto/old_levels.h"

static const struct archive_log header = {1, 2, 3,  4,  5,  6, 7,
                                          8, 9, 10, 11, 12, 13};

static struct buf random_item(size_t size)
{
    struct buf value = {0}, out = {0};
    struct rng rng;

    rng_init(&rng, 1);
    while (value.size < size)
        buf_u64(&value, rng_next(&rng));
    copy_item_append(&(struct copy_item){COPY_RECORD, 7, slice_str("d1234key"),
                                         buf_slice(&value)},
                     &out);
    buf_release(&value);
    return out;
}

/* Random bytes grow when they are deflated. */
TEST(a_log_file_round_trips_at_any_size)
{
    for (size_t size = 0; size < 8 << 20; size = size * 7 + 24) {
        struct buf in = size ? random_item(size) : (struct buf){0};
        struct buf file = {0}, catalog = {0}, items = {0};
        struct slice users = slice_str(size % 16 ? "catalog" : "");
        struct archive_log log;

        archive_log_encode(&header, users, buf_slice(&in), &file);
        assert_false(
            archive_log_decode(buf_slice(&file), &log, &catalog, &items));
        log.catalog_size -= users.size;
        assert_memory_equal(&log, &header, sizeof log);
        assert_true(slice_equal(buf_slice(&items), buf_slice(&in)));
        assert_true(slice_equal(buf_slice(&catalog), users));
        buf_release(&in);
        buf_release(&file);
        buf_release(&catalog);
        buf_release(&items);
    }
}

TEST(damage_and_misplaced_parts_are_detected)
{
    struct buf items = random_item(40), file = {0};
    struct archive_log other = header;
    struct slice all;

    archive_part_encode(&header, 3, buf_slice(&items), &file);
    all = buf_slice(&file);
    for (size_t i = 0; i < file.size; i++) {
        assert_int_equal(
            archive_part_decode(slice_of(file.data, i), &header, 3, &items),
            STATUS_CORRUPT);
        file.data[i] ^= 0x80;
        assert_int_equal(archive_part_decode(all, &header, 3, &items),
                         STATUS_CORRUPT);
        file.data[i] ^= 0x80;
    }
    other.id++;
    assert_false(archive_part_decode(all, &header, 3, &items));
    assert_true(archive_part_decode(all, &header, 2, &items));
    assert_true(archive_part_decode(all, &other, 3, &items));
    assert_true(archive_log_decode_header(all, &other));
    put_u32(file.data + 12, FEATURE_LEVEL + 1);
    put_u32(file.data + 8,
            crc32c(0, file.data + 12, ARCHIVE_HEADER_BYTES - 12));
    assert_int_equal(archive_part_decode(all, &header, 3, &items),
                     STATUS_WRONG_VERSION);
    buf_release(&items);
    buf_release(&file);
}

static unsigned take_level(struct buf *file)
{
    const unsigned level = get_u32(file->data + 12);

    buf_release(file);
    return level;
}

/* Breaks if an older reader gets what it cannot read, or is refused the
 * rest. */
TEST(a_file_has_the_level_of_its_content)
{
    /* A string, a document, a sparse string, and one with an unknown flag. */
    static const struct {
        uint8_t record[COPY_VALUE_HEADER_BYTES];
        unsigned level;
    } cases[] = {{{1}, SERVING_LEVEL_MIN}, {{3, 6}, SERVING_LEVEL_MIN},
                 {{3, 128, 1, 1}, SERVING_LEVEL_MIN},
                 {{1, 0, 8}, FEATURE_LEVEL}};
    const struct archive_log log = {0};
    const struct slice none = slice_str("");
    struct buf items = {0}, file = {0}, catalog = {0};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct archive_base base = {.level = i ? cases[i].level : 0};
        copy_item_append(
            &(struct copy_item){COPY_RECORD, 7, slice_str("d1234key"),
                                slice_of(cases[i].record,
                                         sizeof cases[i].record)},
            &items);
        archive_log_encode(&log, none, buf_slice(&items), &file);
        assert_int_equal(take_level(&file), cases[i].level);
        archive_part_encode(&log, 0, buf_slice(&items), &file);
        assert_int_equal(take_level(&file), cases[i].level);
        archive_base_encode(&base, none, &file);
        assert_int_equal(take_level(&file), cases[i].level);
    }
    backup_manifest_encode(&(struct backup_manifest){.level = FEATURE_LEVEL},
                           &catalog);
    archive_log_encode(&log, buf_slice(&catalog), none, &file);
    assert_int_equal(take_level(&file), FEATURE_LEVEL);
    archive_base_encode(&(struct archive_base){0}, buf_slice(&catalog), &file);
    assert_int_equal(take_level(&file), FEATURE_LEVEL);
    /* An older primary must read what its upgraded standby writes. */
    archive_point_encode(&(struct archive_point){0}, &file);
    assert_int_equal(take_level(&file), LEVEL_OF_ARCHIVE);
    buf_release(&catalog);
    buf_release(&items);
}

/* Pruning deletes what these functions accept. */
TEST(only_our_own_names_parse)
{
    uint64_t number, part;
    uint32_t tag;

    assert_string_equal(archive_part_name("t", 4711, 12).text,
                        "t/log/000000004/000000004711.12");
    assert_true(archive_parse_part("000000004711.12", &number, &part));
    assert_true(number == 4711 && part == 12);
    assert_false(archive_parse_part("000000004711.", &number, &part));
    assert_false(archive_parse_log("000000004711.12", &number));
    assert_false(archive_parse_log("4711", &number));
    assert_true(archive_parse_timeline(archive_timeline_name(9, 1).text, &tag));
    assert_int_equal(tag, 9);
    assert_false(archive_parse_timeline("000009-00000001.bak", &tag));
    assert_true(archive_parse_base_record("base-000000000005-000000ff.ok",
                                          &number, &tag));
    assert_true(number == 5 && tag == 255);
    assert_false(
        archive_parse_base("base-000000000005-000000ff.ok", &number, &tag));
}
