/* test_logread.c - entries read back: wherever they lie, only as they were
 * written, and not when they are somewhere else by now. */
#include "tests/unit/node/shell/bare.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "node/shell/wal/logread.h"

#define FIXTURE_TEST(f) TEST_WITH(f, bare_log_setup, bare_teardown)

/* Would break: entries that lie in several segments. */
FIXTURE_TEST(records_over_many_segments_are_read_back)
{
    enum { BIG = 60000, COUNT = 30 };
    struct bare *b = *state;
    char *text = xcalloc(1, BIG + 1);

    bare_reset(b, 1, 1);
    for (unsigned i = 0; i < COUNT; i++) {
        memset(text, 'a' + (int)i % 26, BIG);
        bare_append(b, 1, text);
        bare_settle(b);
    }
    assert_true(dir_count(b->wal, ".seg") >
                COUNT * BIG / BARE_SEGMENT_BYTES);
    for (unsigned i = 0; i < COUNT; i++) {
        memset(text, 'a' + (int)i % 26, BIG);
        bare_must_read(b, 1, 2 + i, text);
    }
    free(text);
}

/* Would break: a lagging follower asks for what is in a segment that was freed
 * meanwhile: no bytes of another must be taken for it. */
FIXTURE_TEST(span_of_a_missing_or_short_file_is_refused)
{
    struct bare *b = *state;
    struct wal_span span;
    uint8_t *bytes;

    bare_reset(b, 1, 1);
    bare_append(b, 1, "text");
    bare_settle(b);
    assert_int_equal(wal_find(b->n.journal.wal, 1, 2, 1 << 20, &span),
                     STATUS_OK);
    bytes = xmalloc(span.bytes);
    assert_int_equal(logread_bytes(b->wal, &span, bytes), STATUS_OK);
    assert_int_equal(truncate(bare_segment(b, span.range[0].segment),
                              span.range[0].offset + 3), 0);
    assert_int_equal(logread_bytes(b->wal, &span, bytes), STATUS_CORRUPT);
    assert_int_equal(unlink(bare_segment(b, span.range[0].segment)), 0);
    assert_int_equal(logread_bytes(b->wal, &span, bytes), STATUS_CORRUPT);
    free(bytes);
}

struct answer {
    unsigned count;
    bool found;
    char first;
    uint64_t index;
};

static void note(struct node *n, void *arg, const struct wal_span *span,
                 const struct wal_entry *entries, enum status st)
{
    struct answer *a = arg;

    (void)n;
    assert_int_equal(st, entries ? STATUS_OK : STATUS_CORRUPT);
    a->count++;
    a->found = entries != NULL;
    a->index = span->first;
    if (entries)
        a->first = (char)entries[0].data.data[0];
}

static void wait_workers(struct bare *b)
{
    while (b->n.loops[0].uv->active_reqs.count)
        uv_run(b->n.loops[0].uv, UV_RUN_ONCE);
}

/* Would break: the loop would wait for the disk; who asked would get no answer,
 * or another entry's bytes. */
FIXTURE_TEST(spans_are_read_on_a_worker)
{
    struct bare *b = *state;
    struct wal_span span;
    struct answer a = {0};

    bare_reset(b, 1, 1);
    bare_append(b, 1, "text");
    bare_settle(b);
    assert_int_equal(wal_find(b->n.journal.wal, 1, 2, 1 << 20, &span),
                     STATUS_OK);
    logread_start(&b->n, &span, note, &a);
    assert_int_equal(a.count, 0);
    wait_workers(b);
    assert_int_equal(a.count, 1);
    assert_true(a.found);
    assert_int_equal(a.first, 't');
    assert_int_equal(a.index, 2);
    assert_true(logread_still(&b->n, &span));
    file_flip(bare_segment(b, span.range[0].segment),
              span.range[0].offset + span.range[0].size / 2);
    logread_start(&b->n, &span, note, &a);
    wait_workers(b);
    assert_int_equal(a.count, 2);
    assert_false(a.found);
    assert_true(logread_still(&b->n, &span)); /* it is damage, then */
}

/* Would break: what was cut off or released while a worker read it would come
 * back, written again behind what replaced it. */
FIXTURE_TEST(what_moved_meanwhile_is_told)
{
    struct bare *b = *state;
    struct wal *w = b->n.journal.wal;
    struct wal_entry entry = {.term = 1, .type = 1,
                              .data = slice_str("second")};
    struct wal_span span;

    bare_reset(b, 1, 1);
    bare_append(b, 1, "first");
    bare_append(b, 1, "second");
    bare_settle(b);
    assert_int_equal(wal_find(w, 1, 3, 1 << 20, &span), STATUS_OK);
    assert_true(logread_still(&b->n, &span));
    bare_append(b, 1, "third"); /* more behind it is no change */
    bare_settle(b);
    assert_true(logread_still(&b->n, &span));
    wal_append(w, 1, 3, &entry, 1, true, node_now_us());
    bare_settle(b);
    assert_false(logread_still(&b->n, &span)); /* written elsewhere */
    assert_int_equal(wal_find(w, 1, 3, 1 << 20, &span), STATUS_OK);
    wal_truncate(w, 1, 3, node_now_us());
    assert_false(logread_still(&b->n, &span));
    bare_append(b, 1, "other");
    bare_settle(b);
    assert_false(logread_still(&b->n, &span));
    assert_int_equal(wal_find(w, 1, 3, 1 << 20, &span), STATUS_OK);
    wal_release(w, 1, 3);
    assert_false(logread_still(&b->n, &span));
}

static struct {
    unsigned count;
    bool broken, later;
    size_t entries;
    uint64_t terms; /* all of them, added up */
    struct buf text;
} copied;

static void note_copy(struct loop *l, const struct log_copy *log)
{
    (void)l;
    buf_clear(&copied.text);
    copied.count++;
    copied.broken = log->broken != NULL;
    copied.later = log->later;
    copied.entries = log->n;
    copied.terms = 0;
    for (size_t i = 0; i < log->n; i++) {
        const struct blob *payload = log->entries[i].payload;
        copied.terms += log->entries[i].term;
        if (payload)
            buf_append(&copied.text, payload->data, payload->size);
    }
}

static void copy_log(struct bare *b, uint64_t applied)
{
    unsigned before = copied.count;

    logread_copy(&b->n.loops[0], 1, applied, 0, note_copy);
    wait_workers(b);
    assert_int_equal(copied.count, before + 1);
    assert_false(copied.later);
}

/* Would break: one bad block in what was applied long ago, and a replica that
 * begins again in a running node never comes back. */
FIXTURE_TEST(only_what_is_not_applied_has_to_be_readable)
{
    struct bare *b = *state;
    struct wal_entry change = {.term = 1, .type = ENTRY_CHANGE,
                               .data = slice_str("change ")};
    struct wal_span span;

    bare_reset(b, 1, 1);
    bare_append(b, 1, "damaged ");
    wal_append(b->n.journal.wal, 1, 3, &change, 1, false, node_now_us());
    bare_append(b, 1, "damaged, too ");
    bare_append(b, 1, "new ");
    bare_append(b, 1, "newer");
    bare_settle(b);
    copy_log(b, 4);
    assert_false(copied.broken);
    assert_true(slice_equal(buf_slice(&copied.text),
                            slice_str("change new newer")));
    for (uint64_t index = 2; index <= 4; index += 2) {
        assert_int_equal(wal_find(b->n.journal.wal, 1, index, 1, &span),
                         STATUS_OK);
        file_flip(bare_segment(b, span.range[0].segment),
                  span.range[0].offset + 42);
    }
    copy_log(b, 4);
    assert_false(copied.broken);
    assert_int_equal(copied.entries, 5);
    assert_int_equal(copied.terms, 5);
    assert_true(slice_equal(buf_slice(&copied.text),
                            slice_str("change new newer")));
    copy_log(b, 3); /* now it is needed */
    assert_true(copied.broken);
    buf_release(&copied.text);
}

/* Broken: the replica was quarantined. */
FIXTURE_TEST(a_log_that_cannot_be_opened_now_is_copied_later)
{
    struct bare *b = *state;

    bare_reset(b, 1, 1);
    bare_append(b, 1, "new");
    bare_settle(b);
    copy_log(b, 1);
    no_files(true);
    logread_copy(&b->n.loops[0], 1, 1, 0, note_copy);
    wait_workers(b);
    no_files(false);
    assert_true(copied.later);
    assert_false(copied.broken);
    copy_log(b, 1);
    assert_true(slice_equal(buf_slice(&copied.text), slice_str("new")));
    buf_release(&copied.text);
}
