/* test_backup_file.c - manifests and chunks of backups. */
#include "tests/unit/test.h"

#include "proto/backup/backup_file.h"
#include "proto/backup/copy_item.h"

/* Encodes the key "k" with a record of `value` bytes, including the header. */
static struct slice items_of(struct buf *b, size_t value)
{
    static const uint8_t key[] = {'d', 0, 0, 0, 0, 'k'}, zero[100];
    const struct copy_item i = {COPY_RECORD, 0, slice_of(key, sizeof key),
                                slice_of(zero, value)};

    buf_clear(b);
    copy_item_append(&i, b);
    return buf_slice(b);
}

/* Breaks if corruption in any byte of a chunk goes undetected. */
TEST(any_flipped_bit_of_a_chunk_is_found)
{
    struct backup_chunk c = {.group = 4, .number = 2,
                             .flags = BACKUP_CHUNK_LAST}, out;
    uint8_t head[BACKUP_CHUNK_HEAD_BYTES] = {0};
    struct slice whole = slice_of(head, sizeof head);
    struct buf b = {0};
    struct slice items = items_of(&b, 30);

    memset(c.id, 7, sizeof c.id);
    backup_chunk_head(&c, items, head);
    assert_int_equal(backup_chunk_decode(whole, &out), STATUS_OK);
    assert_memory_equal(&c, &out, sizeof c);
    assert_int_equal(backup_chunk_check(whole, items), STATUS_OK);
    for (size_t i = 0; i < (sizeof head + b.size) * 8; i++) {
        uint8_t *at = i / 8 < sizeof head ? &head[i / 8]
                                          : &b.data[i / 8 - sizeof head];
        *at ^= (uint8_t)(1 << i % 8);
        assert_int_not_equal(backup_chunk_check(whole, items), STATUS_OK);
        *at ^= (uint8_t)(1 << i % 8);
    }
    assert_int_equal(backup_chunk_check(whole, items), STATUS_OK);
    /* The checksum is correct, but the record is too short. */
    items = items_of(&b, COPY_VALUE_HEADER_BYTES - 1);
    backup_chunk_head(&c, items, head);
    assert_int_equal(backup_chunk_check(whole, items), STATUS_CORRUPT);
    buf_release(&b);
}

/* Breaks if a policy is lost, or makes a backup of level 9 unreadable for the
 * release of that level. */
TEST(policies_are_recorded_from_level_10)
{
    static struct cluster_map map = {.level = 9, .value_limit = {2, 7},
                                     .ignores_clients = true,
                                     .group_bytes = UINT64_C(3) << 40};
    struct backup_policies got;

    assert_int_equal(backup_policies_encode(&map), 0);
    map.level = 10;
    got = backup_policies_decode(backup_policies_encode(&map));
    assert_int_equal(got.value_limit.steps, 2);
    assert_int_equal(got.value_limit.peak_steps, 7);
    assert_true(got.ignores_clients);
    assert_int_equal(got.group_bytes, map.group_bytes);
}

static struct backup_manifest sample(void)
{
    struct backup_manifest m = {.created_ms = 1, .version = 2, .clock = 3,
                                .flags = BACKUP_CONSISTENT, .next_keyspace = 9,
                                .next_together = 5, .n_keyspaces = 2,
                                .n_groups = 2};

    memset(m.id, 1, ID_BYTES);
    memset(m.cluster, 2, ID_BYTES);
    memset(m.base_id, 3, ID_BYTES);
    m.base = xstrdup("/backups/monday");
    m.keyspaces = xcalloc(2, sizeof *m.keyspaces);
    memcpy(m.keyspaces[0].name, "default", 8);
    m.keyspaces[0].atomic = true;
    m.keyspaces[1] = (struct map_keyspace){.id = 4, .name = "carts",
                                           .counted = true, .keys_max = 6,
                                           .bytes_max = 7,
                                           .default_ttl_ms = 8};
    m.groups = xcalloc(2, sizeof *m.groups);
    for (unsigned i = 0; i < 2; i++)
        m.groups[i] = (struct backup_group){.group = i + 1, .chunks = 1,
                                            .keys = i, .bytes = 100,
                                            .version = 50 + i, .clock = 60};
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        slot_set_add(&m.groups[s % 3 != 0].slots, s);
    return m;
}

static enum status read(const struct buf *b, struct backup_manifest *m,
                        uint32_t *format)
{
    return backup_manifest_decode(buf_slice(b), m, format);
}

TEST(a_manifest_keeps_its_policies)
{
    struct backup_manifest in = sample(), out;
    struct buf b = {0};
    uint32_t format;

    in.policies = 1;
    backup_manifest_encode(&in, &b);
    assert_int_equal(read(&b, &out, &format), STATUS_OK);
    assert_int_equal(out.policies, in.policies);
    backup_manifest_release(&in);
    backup_manifest_release(&out);
    buf_release(&b);
}

/* Breaks if a restored cluster lacks a keyspace or its limits. */
TEST(manifests_round_trip)
{
    struct backup_manifest in = sample(), out;
    struct buf b = {0};
    uint32_t format;

    backup_manifest_encode(&in, &b);
    assert_int_equal(read(&b, &out, &format), STATUS_OK);
    assert_int_equal(format, BACKUP_FORMAT);
    assert_string_equal(out.base, in.base);
    assert_true(backup_has_base(&out));
    assert_int_equal(out.n_keyspaces, 2);
    assert_int_equal(out.n_groups, 2);
    assert_memory_equal(out.keyspaces, in.keyspaces,
                        2 * sizeof *in.keyspaces);
    assert_memory_equal(out.groups, in.groups, 2 * sizeof *in.groups);
    assert_int_equal(out.next_keyspace, 9);
    assert_int_equal(out.next_together, 5);
    assert_int_equal(out.flags, BACKUP_CONSISTENT);
    backup_manifest_release(&out);
    for (size_t i = 0; i < b.size; i++) {
        b.data[i] ^= 0x10;
        assert_int_not_equal(read(&b, &out, &format), STATUS_OK);
        b.data[i] ^= 0x10;
    }
    for (size_t n = b.size; n--;) {
        b.size = n;
        assert_int_equal(read(&b, &out, &format), STATUS_CORRUPT);
    }
    backup_manifest_release(&in);
    buf_release(&b);
}

/* Breaks if a backup with missing slots is accepted as complete. */
TEST(every_slot_is_there_once)
{
    struct backup_manifest in = sample(), out;
    struct buf b = {0};
    uint32_t format;

    slot_set_add(&in.groups[0].slots, 1); /* the other group owns it too */
    backup_manifest_encode(&in, &b);
    assert_int_equal(read(&b, &out, &format), STATUS_CORRUPT);
    in.groups[0].slots.bits[0] = 0;
    in.groups[1].slots.bits[0] = 0;
    buf_clear(&b);
    backup_manifest_encode(&in, &b);
    assert_int_equal(read(&b, &out, &format), STATUS_CORRUPT);
    backup_manifest_release(&in);
    buf_release(&b);
}

/* Breaks if a newer format is reported as corruption instead of by its
 * version. */
TEST(a_newer_format_is_named)
{
    struct backup_manifest in = sample(), out;
    struct buf b = {0};
    uint32_t format;

    backup_manifest_encode(&in, &b);
    put_u32(b.data + 16, FEATURE_LEVEL + 1);
    assert_int_equal(read(&b, &out, &format), STATUS_WRONG_VERSION);
    assert_int_equal(format, FEATURE_LEVEL + 1);
    backup_manifest_release(&in);
    buf_release(&b);
}

/* Breaks if 0.4.0, which reads only format 1, is refused a backup of its own
 * level, or gets one of a higher level. */
TEST(the_format_is_the_level_from_10_on)
{
    struct backup_manifest in = sample(), out;
    struct buf b = {0};
    uint32_t format;

    for (in.level = 0; in.level <= FEATURE_LEVEL; in.level++) {
        buf_clear(&b);
        backup_manifest_encode(&in, &b);
        assert_int_equal(read(&b, &out, &format), STATUS_OK);
        assert_int_equal(format, in.level < 10 ? 1 : in.level);
        assert_int_equal(out.level, in.level < 10 ? 0 : in.level);
        backup_manifest_release(&out);
    }
    in.level = 0;
    in.flags |= 8; /* as a new section would */
    buf_clear(&b);
    backup_manifest_encode(&in, &b);
    assert_int_equal(backup_manifest_level(buf_slice(&b)), 10);
    backup_manifest_release(&in);
    buf_release(&b);
}
