/* test_replay_page.c - one group follows another through its images. */
#include "tests/unit/node/machine/history/archiving.h"

#include "client/agent/replay_split.h"
#include "node/machine/history/image_read.h"
#include "node/machine/standby/replay_page.h"
#include "node/machine/state/reclaim.h"
#include "proto/archive/images.h"
#include "proto/backup/restore.h"
#include "proto/base/crc.h"
#include "proto/base/rng.h"
#include "proto/op/flushdb.h"
#include "proto/op/keyed_session.h"
#include "proto/op/keyspace.h"
#include "proto/standby/replay_torn.h"

enum { WHOLE = 1 << 22, PAGES_MAX = 1024 };

static struct side sides[2], *primary, *standby;
static uint64_t now, epoch, cut, shipped;
static struct buf pages[PAGES_MAX];
static unsigned page_count;

static void run(struct side *g)
{
    rig_close(&g->r, ++now);
    side_run(g);
}

static const char *says(struct side *g, const char *line)
{
    rig_call(&g->r, line);
    run(g);
    return rig_said(&g->r, 0);
}

static void set_mode(struct side *g, enum gate_mode mode)
{
    uint8_t value[GATE_COMMAND_BYTES];
    const struct operation o =
        gate_operation(value, (struct gate_command){mode, epoch});

    assert_int_equal(side_do(g, now, &o)->status, STATUS_OK);
}

static void switch_roles(void)
{
    epoch++;
    primary = &sides[epoch % 2];
    standby = &sides[1 - epoch % 2];
    set_mode(standby, GATE_STANDBY);
    set_mode(primary, GATE_OPEN);
    add_cut(primary, shipped = ++cut);
    run(primary);
}

/* Both groups have the same ID, so their tree IDs could collide. */
static int setup(void **state UNUSED)
{
    now = 1000;
    epoch = cut = 0;
    for (unsigned i = 0; i < 2; i++) {
        side_init(&sides[i], 1, 1 + 5000 * i);
        sides[i].r.level = FEATURE_LEVEL;
        keyspaces_limit(&sides[i].r.m.keyspaces,
                        &(struct keyspace_limits){.evict = EVICT_TTL});
    }
    switch_roles();
    return 0;
}

static void free_pages(void)
{
    while (page_count)
        buf_release(&pages[--page_count]);
}

static int teardown(void **state UNUSED)
{
    free_pages();
    side_release(&sides[0]);
    side_release(&sides[1]);
    return 0;
}

static void on_page(void *user UNUSED, unsigned target UNUSED, struct buf value)
{
    struct restore_request request;
    struct copy_head head;

    assert_true(page_count < PAGES_MAX);
    assert_int_equal(restore_request_decode(buf_slice(&value), &request), 0);
    assert_true(value.size <= OPERATION_PAGE_BYTES_MAX);
    head = replay_page_head(request.version);
    copy_head_write(&head, buf_grow(&pages[page_count], COPY_HEAD_BYTES));
    buf_append(&pages[page_count++], request.items.data, request.items.size);
    buf_release(&value);
}

/* Takes a cut, and splits its changes into `pages`. */
static void archive(size_t page_bytes)
{
    static struct cluster_map map = {.n_groups = 1};
    const struct archive_request request = {
        .kind = ARCHIVE_IMAGES, .sequence = FEATURE_LEVEL, .from = shipped,
        .to = cut + 1, .bytes = WHOLE};
    struct table_walk walk = {.t = &primary->r.store};
    const struct copy_source store = table_source(&walk);
    struct replay_split split = {.epoch = epoch, .page_bytes = page_bytes,
                                 .on_page = on_page};
    struct buf reply = {0}, items = {0}, flushes = {0};
    struct archive_image image;
    struct archive_page page;

    free_pages();
    add_cut(primary, shipped = ++cut);
    run(primary);
    assert_int_equal(image_read(&store, &request, &reply), STATUS_OK);
    assert_int_equal(archive_page_decode(buf_slice(&reply), &page), STATUS_OK);
    assert_int_equal(page.next.size, 0);
    for (struct reader in = reader_of(page.rows); reader_left(&in);) {
        assert_int_equal(archive_image_read(&in, &image), STATUS_OK);
        image.item.mark = image.slot;
        if (!archive_image_admit(&flushes, &image))
            continue;
        if (image.item.kind == COPY_FLUSH)
            image.item.value = slice_str("");
        copy_item_append(&image.item, &items);
    }
    replay_split_init(&split, &map);
    split.targets[0].group = 1;
    replay_split_resume(&split, 0, standby->r.m.replay.position);
    replay_split_file(&split, 1, &(struct archive_log){.sequence = cut});
    assert_int_equal(replay_split_part(&split, buf_slice(&items)), STATUS_OK);
    replay_split_flush(&split);
    replay_split_release(&split);
    buf_release(&reply);
    buf_release(&items);
    buf_release(&flushes);
}

static enum status send_page(struct side *g, unsigned i)
{
    return side_import(g, now, buf_slice(&pages[i]));
}

static void follow(size_t page_bytes)
{
    archive(page_bytes);
    for (unsigned i = 0; i < page_count; i++)
        assert_int_equal(send_page(standby, i), STATUS_OK);
}

/* Runs one batch of the scan "z" (dead trees) or "w" (the audit). Returns true
 * if the scan has finished. */
static bool reclaim(struct side *g, const char *scan)
{
    struct table_walk walk = {.t = &g->r.store};
    const struct copy_source store = table_source(&walk);
    struct buf lines = {0}, next = {0};
    bool finished;

    assert_int_equal(reclaim_run(&store, slice_str(scan), &lines, &next), 0);
    add_encoded(g, OP_RECLAIM, 0, &lines);
    run(g);
    finished = !next.size;
    buf_release(&next);
    return finished;
}

static void list_data(const struct side *g, struct buf *out)
{
    const struct group_keyspace *usage = keyspaces_find(&g->r.m.keyspaces, 0);

    buf_u64(out, usage->keys);
    buf_u64(out, usage->bytes);
    for (unsigned i = 0; i < g->r.store.n; i++) {
        const struct copy_item row = {COPY_RECORD, 0,
                                      mem_row_key(&g->r.store.v[i]),
                                      mem_row_value(&g->r.store.v[i])};
        if (strchr("dfnotwxz", row.key.data[0]))
            copy_item_append(&row, out);
    }
}

/* Compares records, trees, indexes and usage. */
static void must_be_equal(void)
{
    struct buf expected = {0}, got = {0};

    while (!reclaim(primary, "z") || !reclaim(standby, "z"))
        continue;
    while (standby->r.m.blind && !reclaim(standby, "w"))
        continue;
    standby->r.m.blind = 0;
    list_data(primary, &expected);
    list_data(standby, &got);
    assert_true(slice_equal(buf_slice(&got), buf_slice(&expected)));
    buf_release(&expected);
    buf_release(&got);
}

/* @ is one of four keys in a slot, # a digit, and ~ 3,000 bytes. */
static void write_randomly(struct rng *rng)
{
    static const char *const commands[] = {
        "set @ #", "set @ ~~~", "hset @ # ~ # ~", "rpush @ ~ ~ ~", "lpop @",
        "xadd @ * f ~", "hpexpire @ 1## fields 1 #", "pexpire @ 1##", "del @",
        "persist @", "rename @ @", "rename @ @", "copy @ @ replace"};
    const char *p = commands[rng_next(rng) % ARRAY_LEN(commands)];
    const char tag = "ab"[rng_next(rng) % 2];
    struct buf line = {0};

    for (; *p; p++) {
        const char digit = "0123"[rng_next(rng) % 4];
        if (*p == '@')
            buf_append(&line, (char[]){'{', tag, '}', digit}, 4);
        else if (*p == '~')
            memset(buf_grow(&line, 3000), digit, 3000);
        else
            buf_u8(&line, (uint8_t)(*p == '#' ? digit : *p));
    }
    buf_u8(&line, 0);
    says(primary, (const char *)line.data);
    buf_release(&line);
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

FIXTURE_TEST(both_groups_stay_equal_over_many_switches)
{
    struct rng rng;

    rng_init(&rng, 1);
    for (unsigned round = 1; round <= 90; round++) {
        for (unsigned i = 0; i < 12; i++)
            write_randomly(&rng);
        archive(round % 2 ? WHOLE : rng_next(&rng) % 9000);
        for (unsigned i = 0; i < page_count; i++) {
            assert_int_equal(send_page(standby, i), STATUS_OK);
            assert_int_equal(send_page(standby, i / 2), STATUS_OK);
            side_restart(standby);
            reclaim(standby, "z");
        }
        assert_false(round % 2 && standby->r.m.blind);
        must_be_equal();
        if (round % 3 == 0)
            switch_roles();
    }
    assert_true(primary->r.m.trees > 50);
}

static void flush(void)
{
    const struct operation o = flushdb_operation(FLUSHDB_RANGE);
    const struct commit c = {.round = {now, 1}, .chunks = 1, .cut = cut};
    struct slot_set slots;
    struct buf value = {0};

    memset(&slots, 0xff, sizeof slots);
    prepare_encode(c.round, &slots, &value);
    add_encoded(primary, OP_PREPARE, 0, &value);
    run(primary);
    commit_encode(&c, &value);
    operation_encode(&o, &value);
    add_encoded(primary, OP_COMMIT, 0, &value);
    run(primary);
    assert_int_equal(rig_rows(&primary->r, LAYOUT_DATA), 0);
}

/* Sweeps every line of the deadline index. */
static void sweep(struct side *g)
{
    struct sweep_line line = {.held = SWEEP_UNKNOWN};
    struct buf value = {0};

    sweep_begin(&value);
    for (unsigned i = 0; i < g->r.store.n; i++)
        if (!layout_deadline_key_parse(mem_row_key(&g->r.store.v[i]), &line.of))
            sweep_add(&value, &line);
    add_encoded(g, OP_SWEEP, 0, &value);
    run(g);
}

/* Files have writes before and after their flushes, and void cuts. */
FIXTURE_TEST(a_standby_follows_flushes)
{
    struct rng rng;

    rng_init(&rng, 2);
    for (unsigned round = 1; round <= 60; round++) {
        for (unsigned i = 0; i < 20; i++) {
            write_randomly(&rng);
            if (rng_below(&rng, 20) == 0)
                flush();
            if (rng_below(&rng, 20) == 0) {
                add_cut(primary, ++cut);
                run(primary);
            }
        }
        sweep(primary);
        follow(round % 2 ? WHOLE : rng_next(&rng) % 9000);
        sweep(standby);
        side_restart(standby);
        must_be_equal();
    }
}

/* The keys exist at both cuts, so no read may miss them. */
FIXTURE_TEST(reads_wait_for_the_end_of_a_file_with_a_flush)
{
    says(primary, "mset {a}1 old {a}2 old {a}3 old");
    follow(WHOLE);
    add_prepare(standby, 1, "other");
    run(standby);
    says(primary, "set {a}4 old");
    flush();
    says(primary, "set a new");
    says(primary, "set b new");
    archive(1);
    assert_int_equal(page_count, 3); /* the flush, and two keys */
    for (unsigned i = 0; i < page_count; i++) {
        assert_int_equal(send_page(standby, i), STATUS_OK);
        assert_null(locks_held(&standby->r.m.locks, 0, TXN_LANE_QUICK));
        side_restart(standby);
        assert_string_equal(says(standby, "exists a"),
                            i + 1 < page_count ? "!BUSY" : "1");
    }
    must_be_equal();
}

/* Records can have higher versions than their cut, which here has none. */
FIXTURE_TEST(versions_rise_slowly_over_many_switches)
{
    struct layout_value v = {0};

    for (uint64_t last = 0; epoch < 50; last = v.version) {
        says(primary, "incr k");
        assert_true(rig_record(&primary->r, "k", &v));
        assert_in_range(v.version, last + 1, 6000 << 10);
        follow(WHOLE);
        side_restart(standby);
        switch_roles();
    }
}

/* Between two pages, a renamed tree belongs to no key. */
FIXTURE_TEST(the_audit_waits_for_an_open_slot)
{
    rig_many(&primary->r, "rpush {a}1", 50, 200);
    follow(WHOLE);
    says(primary, "rename {a}1 {a}2");
    archive(1);
    for (unsigned i = 0; i < page_count; i++) {
        assert_int_equal(send_page(standby, i), STATUS_OK);
        assert_int_equal(reclaim(standby, "w"), i + 1 == page_count);
    }
    must_be_equal();
}

FIXTURE_TEST(logged_reads_see_no_torn_tree)
{
    rig_many(&primary->r, "rpush k", 50, 200);
    archive(4000);
    assert_int_equal(send_page(standby, 0), STATUS_OK);
    side_restart(standby);
    assert_string_equal(says(standby, "llen k"), "!BUSY");
    assert_string_equal(says(standby, "llen other"), "0");
    for (unsigned i = 1; i < page_count; i++)
        rig_add(&standby->r, &(struct operation){
                                 .op = OP_IMPORT, .key = slice_str(""),
                                 .value = buf_slice(&pages[i])});
    says(standby, "llen k");
    assert_string_equal(rig_said(&standby->r, page_count - 1), "!BUSY");
    assert_string_equal(says(standby, "llen k"), "50");
}

FIXTURE_TEST(a_page_ends_the_locks_on_its_slots)
{
    add_prepare(standby, 1, "k");
    run(standby);
    says(primary, "set other 1");
    follow(WHOLE);
    assert_non_null(locks_held(&standby->r.m.locks, 0, TXN_LANE_QUICK));
    says(primary, "set k 1");
    follow(WHOLE);
    assert_null(locks_held(&standby->r.m.locks, 0, TXN_LANE_QUICK));
}

FIXTURE_TEST(late_and_early_pages_change_nothing)
{
    struct side *g = standby;

    says(primary, "mset a 1 b 1");
    archive(1);
    assert_int_equal(send_page(g, 1), STATUS_NOT_MET);
    for (unsigned i = 0; i < 2; i++) {
        switch_roles();
        side_restart(g);
        assert_int_equal(send_page(g, 0), STATUS_NOT_MET);
    }
    assert_int_equal(rig_rows(&g->r, LAYOUT_DATA), 0);
}

static enum status increment(uint32_t client, uint64_t sequence)
{
    struct session q = {.sequence = sequence, .acknowledged = sequence,
                        .not_after = now + 10000};
    struct operation o = rig_op(OP_INCR, "n", "", 0);

    put_u32(q.client, client);
    o.argument = 1;
    side_add(primary, 0, &o, &q);
    run(primary);
    return primary->r.results[0].status;
}

/* Each first write of a pair is acknowledged before its reply is archived. */
FIXTURE_TEST(a_retry_is_not_applied_again_after_a_switch)
{
    for (uint64_t sequence = 1; sequence < 8; sequence += 2) {
        assert_int_equal(increment(1, sequence), STATUS_OK);
        assert_int_equal(increment(1, sequence + 1), STATUS_OK);
        follow(1);
        side_restart(standby);
        switch_roles();
        assert_int_equal(increment(1, sequence), STATUS_STALE_REQUEST);
        assert_int_equal(increment(1, sequence + 1), STATUS_OK);
    }
    assert_true(rig_holds(&primary->r, "n", "8"));
}

FIXTURE_TEST(replies_expire_as_fast_as_they_arrive)
{
    for (uint32_t client = 1; client <= 600; client++) {
        (void)increment(client, 1);
        if (client % 200)
            continue;
        follow(WHOLE);
        assert_int_equal(standby->r.m.sessions.n_clients, 200);
        now += 20000;
    }
}

/* Adds an INCR on the primary, and on the standby a no-op that is cached. */
static void add_attempt(struct side *g, const char *client, uint64_t sequence)
{
    struct session q = {.sequence = sequence, .not_after = now + 10000};
    struct operation o = {.op = OP_INCR, .key = slice_str("n"), .argument = 1};

    if (g == standby)
        o = (struct operation){.op = OP_DELETE, .key = o.key,
                               .flags = OPERATION_IF_VERSION,
                               .if_version = UINT64_MAX};
    snprintf((char *)q.client, sizeof q.client, "%s", client);
    side_add(g, 0, &o, &q);
}

static enum status attempt(const char *client, uint64_t sequence)
{
    add_attempt(primary, client, sequence);
    run(primary);
    return primary->r.results[0].status;
}

static void restart_with_same_usage(struct side *g)
{
    const struct sessions before = g->r.m.sessions, *after = &g->r.m.sessions;

    side_restart(g);
    assert_int_equal(after->bytes, before.bytes);
    assert_int_equal(after->keyed_bytes, before.keyed_bytes);
    assert_int_equal(after->inherited_bytes, before.inherited_bytes);
}

FIXTURE_TEST(inherited_replies_leave_room_for_writes)
{
    static const char *const clients[] = {"c", KEYED_PREFIX "c"};
    struct sessions *table = &standby->r.m.sessions;

    table->bytes_max = table->client_bytes_max = 4000;
    for (unsigned i = 1; i <= 200; i++)
        assert_int_equal(attempt(clients[i % 2], i), STATUS_OK);
    follow(1000);
    restart_with_same_usage(standby);
    assert_int_equal(table->bytes, 0);
    switch_roles();
    for (unsigned i = 1; i <= 202; i++)
        assert_int_equal(attempt(clients[i % 2], i), STATUS_OK);
    assert_true(rig_holds(&primary->r, "n", "202"));
    for (unsigned i = 203; attempt("c", i) != STATUS_BUSY; i++)
        assert_true(i < 250);
    restart_with_same_usage(primary);
    now += 20000;
    while (table->n_clients)
        says(primary, "del n");
    assert_int_equal(table->bytes | table->inherited_bytes, 0);
}

/* The standby's replies are in three stored records and in the page's entry. */
FIXTURE_TEST(the_primarys_reply_replaces_a_standbys)
{
    enum { REQUESTS = 15 };

    for (unsigned i = 1; i <= REQUESTS; i++) {
        add_attempt(standby, "c", i);
        if (i % 4 == 0)
            run(standby);
        if (i % 2)
            (void)attempt("c", i);
    }
    archive(WHOLE);
    add_encoded(standby, OP_IMPORT, 0, &pages[0]);
    run(standby);
    restart_with_same_usage(standby);
    switch_roles();
    for (unsigned i = 1; i <= REQUESTS; i++)
        assert_int_equal(attempt("c", i) == STATUS_OK, i % 2);
    assert_true(rig_holds(&primary->r, "n", "8"));
}

FIXTURE_TEST(a_keyspace_may_be_dropped_within_a_slot)
{
    struct buf value = {0};
    struct operation push;
    char line[2048];

    snprintf(line, sizeof line, "rpush k %0*d", 2000, 0);
    push = typed_call(line, &value);
    for (unsigned i = 0; i < 10; i++)
        side_add(primary, 1, &push, NULL);
    run(primary);
    buf_clear(&value);
    archive(4000);
    assert_int_equal(send_page(standby, 0), STATUS_OK);
    assert_true(standby->r.m.open_slot.now);
    keyspace_purge_encode(1, &value);
    add_encoded(standby, OP_PURGE, 0, &value);
    run(standby);
    for (unsigned i = 1; i < page_count; i++)
        assert_int_equal(send_page(standby, i), STATUS_OK);
    assert_false(standby->r.m.open_slot.now);
    assert_int_equal(rig_rows(&standby->r, LAYOUT_DATA), 0);
    assert_int_equal(rig_rows(&standby->r, LAYOUT_PAGE), 0);
    assert_int_equal(rig_rows(&standby->r, LAYOUT_OWNER), 0);
}

/* The standby derives usage, indexes and dead trees by itself. */
FIXTURE_TEST(a_closed_group_commits_over_expired_keys)
{
    static const char *const lines[] = {"set {k}1 v", "rpush {k}2 v",
                                        "hset {k}3 f w"};

    rig_many(&primary->r, "rpush {k}1", 50, 200);
    says(primary, "pexpire {k}1 100");
    says(primary, "set {k}2 old px 100");
    says(primary, "hsetex {k}3 px 100 fields 2 f v g v");
    follow(WHOLE);
    now += 1000;
    epoch++;
    set_mode(primary, GATE_CLOSED);
    for (unsigned i = 0; i < ARRAY_LEN(lines); i++) {
        add_prepare(primary, i + 1, "k");
        run(primary);
        add_commit(primary, &(struct commit){{i + 1, 1}, now, 0, 1}, lines[i]);
        run(primary);
    }
    follow(WHOLE);
    must_be_equal();
    assert_string_equal(says(standby, "exists {k}1 {k}2 {k}3"), "3");
    assert_int_equal(rig_rows(&primary->r, LAYOUT_PAGE), 0);
}

FIXTURE_TEST(a_fence_keeps_one_row_in_the_index)
{
    struct operation o = rig_op(OP_SET, "k", "v", OPERATION_IF_FENCE);

    for (o.fence = 1; o.fence < 4; o.fence++) {
        assert_int_equal(side_do(primary, ++now, &o)->status, STATUS_OK);
        follow(WHOLE);
        assert_int_equal(rig_lines(&standby->r), 1);
    }
    must_be_equal();
}

FIXTURE_TEST(a_page_lists_the_keys_that_it_changes)
{
    says(primary, "set {a}1 v");
    follow(WHOLE);
    says(primary, "mset {a}2 v {a}3 v");
    says(primary, "del {a}1 {a}3");
    follow(WHOLE);
    assert_string_equal(rig_key_events(&standby->r), "D:{a}1::0 P:{a}2::0 ");
}

/* A span begins with its epoch, whose first byte can be that of any record. */
FIXTURE_TEST(a_span_is_not_read_as_a_key)
{
    struct machine_step step = {0};
    struct buf span = {0};

    view_init(&step.view, 1);
    for (unsigned i = 0; i <= UINT8_MAX; i++) {
        buf_clear(&span);
        replay_span_encode(&(struct replay_span){.epoch = i}, &span);
        replay_page_need(&step, &(struct copy_item){.kind = COPY_HERE,
                                                    .key = buf_slice(&span)});
        assert_int_equal(step.view.n, 0);
    }
    view_release(&step.view);
    buf_release(&span);
}

/* ---- abandoning a file ---- */

/* Seals, deletes and closes, with restarts. Returns the keys' last letters. */
static const char *abandon(void)
{
    static char letters[16];
    const struct archive_request request = {.kind = ARCHIVE_TORN};
    unsigned n = 0;

    for (unsigned step = 0; step < 3; step++) {
        struct table_walk walk = {.t = &standby->r.store};
        const struct copy_source store = table_source(&walk);
        struct buf reply = {0}, page = {0};
        struct replay_span span;
        struct replay_torn t;
        struct copy_item i;

        side_restart(standby);
        assert_int_equal(image_read(&store, &request, &reply), STATUS_OK);
        assert_int_equal(replay_torn_decode(buf_slice(&reply), &t), STATUS_OK);
        span = replay_torn_span(&t, epoch);
        if (step == 0)
            t.deletions.size = 0;
        if (step == 2)
            span.open_slot = REPLAY_NO_SLOT;
        for (struct reader in = reader_of(t.deletions); reader_left(&in);) {
            assert_int_equal(copy_item_read(&in, &i), STATUS_OK);
            letters[n++] = (char)i.key.data[i.key.size - 1];
        }
        replay_request_encode(1, 0, &span, t.deletions, &page);
        on_page(NULL, 0, page);
        assert_int_equal(send_page(standby, page_count - 1), STATUS_OK);
        for (unsigned late = 0; late < page_count; late++)
            assert_int_equal(send_page(standby, late), STATUS_NOT_MET);
        buf_release(&reply);
    }
    letters[n] = 0;
    return letters;
}

/* Returns a checksum of the DUMP of one of write_randomly()'s keys. */
static uint32_t dump_of(struct side *g, unsigned key)
{
    char line[32];
    struct slice dump;

    snprintf(line, sizeof line, "dump {%c}%u", "ab"[key / 4], key % 4);
    says(g, line);
    assert_int_equal(g->r.results[0].status, STATUS_OK);
    dump = rig_value(&g->r, 0);
    return crc32c(0, dump.data, dump.size);
}

/* The clock stands still, so that nothing expires. */
static void write_and_dump(struct rng *rng, unsigned writes, uint32_t dumps[8])
{
    for (; writes--; now--)
        write_randomly(rng);
    for (unsigned key = 0; key < 8; key++, now--)
        dumps[key] = dump_of(primary, key);
}

FIXTURE_TEST(an_abandoned_file_leaves_whole_values)
{
    for (unsigned seed = 0; seed < 150; seed++) {
        uint32_t absent[8], old[8], new[8];
        const char *deleted;
        struct rng rng;

        rng_init(&rng, seed);
        write_and_dump(&rng, 0, absent);
        write_and_dump(&rng, 25, old);
        follow(WHOLE);
        write_and_dump(&rng, 15, new);
        archive(1);
        for (uint64_t i = 0, n = rng_next(&rng) % page_count; i < n; i++)
            assert_int_equal(send_page(standby, (unsigned)i), STATUS_OK);
        deleted = abandon();
        switch_roles();
        while (!reclaim(primary, "z") || !reclaim(primary, "w"))
            continue;
        for (unsigned key = 0; key < 8; key++) {
            const uint32_t got = dump_of(primary, key);

            assert_true(got == old[key] || got == new[key] ||
                        (got == *absent && strchr(deleted, "0123"[key % 4])));
        }
        says(primary, "del {a}0 {a}1 {a}2 {a}3");
        says(primary, "del {b}0 {b}1 {b}2 {b}3");
        while (!reclaim(primary, "z"))
            continue;
        assert_int_equal(rig_rows(&primary->r, LAYOUT_PAGE), 0);
        assert_int_equal(keyspaces_find(&primary->r.m.keyspaces, 0)->bytes, 0);
        teardown(state);
        setup(state);
    }
}

/* 1 is complete, 2 is torn, 3 has only a new deadline, and 4 is unchanged. */
static void tear_the_second_list(void)
{
    rig_many(&primary->r, "rpush {a}1", 50, 200);
    rig_many(&primary->r, "rpush {a}2", 50, 200);
    rig_many(&primary->r, "rpush {a}3", 50, 200);
    rig_many(&primary->r, "rpush {a}4", 50, 200);
    follow(WHOLE);
    says(primary, "rpush {a}1 x");
    says(primary, "expire {a}3 1000");
    rig_many(&primary->r, "rpush {a}2", 500, 200);
    archive(1);
    for (unsigned i = 0; i < page_count / 2; i++)
        assert_int_equal(send_page(standby, i), STATUS_OK);
}

FIXTURE_TEST(only_incomplete_trees_are_deleted)
{
    tear_the_second_list();
    assert_string_equal(abandon(), "2");
    assert_true(standby->r.m.blind); /* the audit frees its pages */
    assert_string_equal(abandon(), "");
}

FIXTURE_TEST(a_slot_opened_at_level_7_loses_all_trees)
{
    standby->r.level = 7;
    tear_the_second_list();
    standby->r.level = FEATURE_LEVEL;
    assert_int_equal(send_page(standby, page_count / 2), STATUS_OK);
    assert_string_equal(abandon(), "1234");
}
