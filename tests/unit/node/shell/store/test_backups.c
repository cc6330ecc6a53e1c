/* test_backups.c - a real daemon pins and releases store views for backups. */
#include "tests/unit/node/shell/ask.h"
#include "tests/unit/node/shell/one_daemon.h"

#include <stdio.h>

#include "node/core/backup_pace.h"
#include "node/core/pinned_views.h"
#include "proto/backup/backup.h"
#include "proto/backup/copy_item.h"
#include "rpc/types.h"

enum { KEYS = 500, LARGE = 300000 };

static int start_filled(void **state)
{
    struct buf large = {0};
    struct ask a;

    (void)state;
    shared = daemon_new();
    daemon_start(shared);
    daemon_init(shared, "1");
    ask_open(&a, shared->port);
    for (unsigned i = 0; i < KEYS; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%03u", i);
        ask_must_set(&a, key, key);
    }
    memset(buf_grow(&large, LARGE), 'x', LARGE);
    assert_int_equal(ask_set_bytes(&a, slice_str("large"), buf_slice(&large)),
                     STATUS_OK);
    buf_release(&large);
    ask_close(&a);
    return 0;
}

static int teardown(void **state)
{
    ask_close(*state);
    free(*state);
    return 0;
}

static void encode(const struct backup_request *b, struct buf *payload)
{
    struct buf bytes = {0};
    struct operate_request q = {
        .operation = {.op = OP_BACKUP, .key = slice_str("-")}};

    backup_request_encode(b, &bytes);
    q.operation.value = buf_slice(&bytes);
    operate_request_encode(&q, payload);
    buf_release(&bytes);
}

static enum status ask(struct ask *a, const struct backup_request *b,
                       struct slice *value)
{
    struct buf payload = {0};
    struct operate_reply m;

    encode(b, &payload);
    ask_one(a, MESSAGE_OPERATE, &payload, MESSAGE_OPERATE_REPLY);
    assert_int_equal(operate_reply_decode(a->payload, &m), STATUS_OK);
    *value = m.reply.value;
    return m.reply.status;
}

static struct backup_view pin(struct ask *a)
{
    const struct backup_request b = {.what = BACKUP_PIN, .group = 1};
    struct backup_view v;
    struct slice value;

    assert_int_equal(ask(a, &b, &value), STATUS_OK);
    assert_int_equal(backup_view_decode(value, &v), STATUS_OK);
    return v;
}

static enum status about(struct ask *a, enum backup_what what, uint64_t view)
{
    const struct backup_request b = {.what = what, .group = 1, .view = view};
    struct slice value;

    return ask(a, &b, &value);
}

/* Reads the whole view and returns the number of user keys. `same` counts the
 * keys unchanged since version `known`, whose values are omitted. */
static unsigned read_all(struct ask *a, uint64_t view, uint64_t known,
                         unsigned *same, size_t *bytes)
{
    struct backup_request b = {.what = BACKUP_PAGE, .group = 1, .view = view,
                               .known = known, .bytes = 5000};
    struct buf at = {0};
    unsigned flags, keys = 0;

    *same = 0;
    *bytes = 0;
    do {
        struct copy_item i;
        struct slice value, items;
        struct reader r;
        b.at = buf_slice(&at);
        assert_int_equal(ask(a, &b, &value), STATUS_OK);
        assert_int_equal(backup_page_decode(value, &flags, &items), STATUS_OK);
        for (r = reader_of(items); reader_left(&r);) {
            assert_int_equal(copy_item_read(&r, &i), STATUS_OK);
            keys += copy_item_is_data(&i);
            *same += i.kind == COPY_SAME;
            *bytes += i.value.size;
            copy_position_after(&i, &at);
        }
    } while (!(flags & BACKUP_PAGE_END));
    buf_release(&at);
    return keys;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Breaks if a backup includes writes made after its store view was pinned. */
FIXTURE_TEST(a_view_stays_as_it_was)
{
    struct backup_view v = pin(*state), later;
    unsigned same;
    size_t bytes;

    assert_int_equal(slot_set_count(&v.slots), SLOT_COUNT);
    assert_int_equal(v.keys, KEYS + 1);
    assert_true(v.clock > 0);
    ask_must_set(*state, "another", "1");
    assert_int_equal(ask_delete(*state, "k007"), STATUS_OK);
    assert_int_equal(read_all(*state, v.id, 0, &same, &bytes), KEYS + 1);
    assert_int_equal(same, 0);
    assert_true(bytes > LARGE);
    later = pin(*state);
    assert_true(later.version > v.version);
    assert_int_equal(read_all(*state, later.id, v.version, &same, &bytes),
                     KEYS + 1);
    assert_int_equal(same, KEYS); /* all but "another" */
    assert_true(bytes < LARGE);
    ask_must_set(*state, "k007", "k007");
    assert_int_equal(ask_delete(*state, "another"), STATUS_OK);
    assert_int_equal(about(*state, BACKUP_DROP, v.id), STATUS_OK);
    assert_int_equal(about(*state, BACKUP_DROP, later.id), STATUS_OK);
}

/* Breaks if a backup keeps a core busy for many milliseconds at a time, beside
 * clients. A whole page would hold all of this store. */
FIXTURE_TEST(pages_are_small_while_clients_are_active)
{
    const struct backup_request b = {.what = BACKUP_PAGE, .group = 1,
                                     .view = pin(*state).id};
    struct slice page;

    ask_must_set(*state, "k000", "k000");
    assert_int_equal(ask(*state, &b, &page), STATUS_OK);
    assert_in_range(page.size, 1, BACKUP_PACE_PAGE_BYTES);
    assert_int_equal(about(*state, BACKUP_DROP, b.view), STATUS_OK);
}

/* Breaks if the views of crashed backups fill the disk. */
FIXTURE_TEST(views_are_few_and_end)
{
    struct backup_view v[PINNED_BACKUPS_MAX];

    for (unsigned i = 0; i < PINNED_BACKUPS_MAX; i++) {
        v[i] = pin(*state);
        assert_true(!i || v[i].id > v[i - 1].id);
    }
    assert_int_equal(about(*state, BACKUP_PIN, 0), STATUS_BUSY);
    assert_int_equal(about(*state, BACKUP_KEEP, v[0].id), STATUS_OK);
    assert_int_equal(about(*state, BACKUP_KEEP, v[0].id + 1000),
                     STATUS_NOT_FOUND);
    for (unsigned i = 0; i < PINNED_BACKUPS_MAX; i++)
        assert_int_equal(about(*state, BACKUP_DROP, v[i].id), STATUS_OK);
    assert_int_equal(about(*state, BACKUP_KEEP, v[0].id), STATUS_NOT_FOUND);
    v[0] = pin(*state);
    assert_int_equal(about(*state, BACKUP_DROP, v[0].id), STATUS_OK);
    assert_int_equal(about(*state, BACKUP_DROP, v[0].id), STATUS_OK);
}

/* Breaks if a restarted backup leaks its views for a minute, and soon reaches
 * the limit. */
FIXTURE_TEST(a_view_that_is_dropped_while_it_is_read_ends)
{
    static const enum backup_what both[] = {BACKUP_PAGE, BACKUP_DROP};
    struct ask *a = *state;

    for (unsigned i = 0; i <= PINNED_BACKUPS_MAX; i++) {
        struct backup_request b = {.group = 1, .view = pin(a).id};
        struct buf frames = {0};
        /* Send both requests in one write, so that the drop arrives during the
         * read. */
        for (unsigned k = 0; k < ARRAY_LEN(both); k++) {
            struct frame_header h = {.id = ++a->id, .type = MESSAGE_OPERATE,
                                     .kind = FRAME_REQUEST,
                                     .remaining = MS(30000)};
            struct buf payload = {0};
            struct slice bytes;
            b.what = both[k];
            encode(&b, &payload);
            bytes = buf_slice(&payload);
            frame_encode(buf_grow(&frames, FRAME_HEADER_SIZE), &h, &bytes, 1);
            buf_append(&frames, bytes.data, bytes.size);
            buf_release(&payload);
        }
        ask_send_bytes(a, buf_slice(&frames));
        buf_release(&frames);
        for (unsigned k = 0; k < ARRAY_LEN(both); k++)
            assert_true(ask_receive(a));
        assert_int_equal(about(a, BACKUP_KEEP, b.view), STATUS_NOT_FOUND);
    }
}

TEST_GROUP(start_filled, stop_shared)
