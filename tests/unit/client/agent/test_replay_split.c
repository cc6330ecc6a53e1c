/* test_replay_split.c - pages for two groups, which own the even and the odd
 * slots. */
#include "tests/unit/test.h"

#include "client/agent/replay_split.h"
#include "proto/backup/copy_item.h"
#include "proto/backup/restore.h"

enum { KEY_BYTES = 6, ITEM_BYTES = COPY_ITEM_BYTES + KEY_BYTES };

static struct replay_position positions[2];
static unsigned pages_left;
static char trace[256];

/* Adds the page's slots to `trace`, followed by + if the last one is open. */
static void on_page(void *user UNUSED, unsigned target, struct buf value)
{
    char *at = trace + strlen(trace);
    struct restore_request request;
    struct replay_span span;
    struct copy_item i;
    struct reader in;

    assert_int_equal(restore_request_decode(buf_slice(&value), &request), 0);
    assert_int_equal(request.group, 1 + target);
    in = reader_of(request.items);
    assert_int_equal(copy_item_read(&in, &i), STATUS_OK);
    assert_int_equal(replay_span_decode(i.key, &span), STATUS_OK);
    if (pages_left) {
        pages_left--;
        assert_false(replay_position_compare(span.from, positions[target]));
        positions[target] = span.to;
        *at++ = '[';
        while (reader_left(&in) && copy_item_read(&in, &i) == STATUS_OK)
            *at++ = (char)i.key.data[KEY_BYTES - 1];
        if (span.open_slot != REPLAY_NO_SLOT)
            *at++ = '+';
        *at = ']';
    }
    buf_release(&value);
}

/* In `files`, a digit is an item of that slot, * one for all groups, x one of a
 * dropped keyspace, and ! a malformed one. A comma ends a part, and a semicolon
 * a file. A page holds three items. The agent crashes after `pages`. */
static const char *split(const char *files, unsigned pages)
{
    static struct cluster_map map = {.n_groups = 2};
    static struct map_keyspace keyspace;
    const struct backup_manifest catalog = {.keyspaces = &keyspace,
                                            .n_keyspaces = 1};
    struct replay_split s = {.catalog = &catalog, .on_page = on_page,
                             .page_bytes = (size_t)3 * ITEM_BYTES};
    struct archive_log log = {.sequence = 7};
    enum status st = STATUS_OK;
    struct buf items = {0};

    for (unsigned i = 0; i < SLOT_COUNT; i++)
        map.owner[i] = 1 + i % 2;
    memset(trace, 0, sizeof trace);
    pages_left = pages;
    replay_split_init(&s, &map);
    for (unsigned i = 0; i < 2; i++)
        replay_split_resume(&s, i, positions[i]);
    replay_split_file(&s, 1, &log);
    for (const char *c = files; *c && st == STATUS_OK; c++) {
        const uint8_t key[KEY_BYTES] = {'d', 0, 0, 0, *c == 'x', (uint8_t)*c};
        const uint32_t slot = *c == '*' ? SLOT_COUNT : (uint32_t)*c - '0';
        if (*c != ',' && *c != ';') {
            copy_item_append(&(struct copy_item){COPY_GONE, slot,
                                                 slice_of(key, sizeof key),
                                                 slice_str("")}, &items);
            continue;
        }
        st = replay_split_part(&s, buf_slice(&items));
        buf_clear(&items);
        log.sequence += *c == ';';
        if (*c == ';' && c[1])
            replay_split_file(&s, 1, &log);
    }
    replay_split_flush(&s);
    replay_split_release(&s);
    buf_release(&items);
    return st == STATUS_OK ? trace : status_name(st);
}

static const char *split_anew(const char *files, unsigned pages)
{
    memset(positions, 0, sizeof positions);
    return split(files, pages);
}

TEST(pages_end_between_slots)
{
    assert_string_equal(split_anew("00122,4;", 9), "[00][224][1]");
    assert_string_equal(split_anew("0;0;00;", 9), "[00][00][]");
    assert_string_equal(split_anew("000x*;", 9), "[000][*][*]");
    assert_string_equal(split_anew("0!;", 9), "CORRUPT");
}

/* The rest of slot 2 must not wait for a page to fill. */
TEST(a_large_slot_is_closed_as_soon_as_possible)
{
    assert_string_equal(split_anew("0222,234;", 9), "[0][222+][2][4][3]");
    assert_string_equal(split_anew("2222;2;", 9), "[222+][2][2][]");
}

TEST(another_agent_continues_after_any_page)
{
    const char *files = "01222,22223*;11112;";
    const char *all = "[0][222+][222+][2][13*][111+][1][*2][]";

    for (unsigned pages = 0; pages < 10; pages++) {
        const size_t sent = strlen(split_anew(files, pages));
        assert_memory_equal(trace, all, sent);
        assert_string_equal(split(files, 9), all + sent);
    }
}
