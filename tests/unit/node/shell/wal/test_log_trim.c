/* test_log_trim.c - the log kept short, and its finished segments checked. */
#include "tests/unit/node/shell/bare.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/shell/resources/vitals.h"
#include "node/shell/store/stores.h"
#include "node/shell/wal/log_trim.h"
#include "node/store/store_env.h"

enum { BIG = 60000 };

static int setup(void **state)
{
    struct map_node node = {.id = 1, .client_address = "127.0.0.1:1",
                            .peer_address = "127.0.0.1:2", .directory = {1}};
    struct map_plan plan = {.nodes = &node, .n_nodes = 1, .data_groups = 1,
                            .cluster = {1}};
    struct store_env_options env = {.cache_bytes = 1 << 20};
    struct cluster_map *map;
    struct bare *b = bare_setup(state);

    assert_int_equal(map_initial(&plan, &map, NULL), STATUS_OK);
    assert_int_equal(datadir_save_map(&b->n.dir, map), STATUS_OK);
    map_free(map);
    b->n.env = store_env_new(&env);
    b->n.loops[0].stores = stores_new(&b->n.loops[0]);
    bare_must_open_log(b);
    return 0;
}

static void wait_workers(struct bare *b)
{
    while (b->n.loops[0].uv->active_reqs.count)
        uv_run(b->n.loops[0].uv, UV_RUN_ONCE);
}

static int teardown(void **state)
{
    struct bare *b = *state;

    wait_workers(b); /* the last tick may have started a scrub */
    relief_stop(&b->n);
    stores_close(&b->n.loops[0]);
    store_env_free(b->n.env);
    return bare_teardown(state);
}

/* Fill several segments with one group's entries. */
static void fill(struct bare *b, uint32_t group, unsigned count)
{
    char *text = xcalloc(1, BIG + 1);

    memset(text, 'x', BIG);
    for (unsigned i = 0; i < count; i++) {
        bare_append(b, group, text);
        bare_settle(b);
    }
    free(text);
}

/* Where `text` stands in a file. */
static size_t find_text(const char *path, const char *text)
{
    size_t size = 1 << 20, n;
    char *bytes = xcalloc(1, size), *at;
    FILE *f = fopen(path, "re");

    assert_non_null(f);
    n = fread(bytes, 1, size, f);
    fclose(f);
    at = memmem(bytes, n, text, strlen(text));
    assert_non_null(at);
    n = (size_t)(at - bytes);
    free(bytes);
    return n;
}

/* One round of scrubbing over all that is complete. */
static void scrub_all(struct bare *b)
{
    struct wal_segment_info s;
    uint64_t after = 0;

    b->n.loops[0].ticks = 0; /* a tick on which it is time */
    while (wal_segment_next(b->n.journal.wal, after, &s)) {
        after = s.segment;
        relief_tick(&b->n);
        wait_workers(b);
    }
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Would break: every node would complain about its disk. */
FIXTURE_TEST(whole_segments_are_found_whole)
{
    struct bare *b = *state;

    bare_reset(b, 1, 1);
    fill(b, 1, 12);
    assert_null(relief_damage(&b->n));
    scrub_all(b);
    assert_null(relief_damage(&b->n));
}

/* Would break: damage that nobody reads would be found when a follower, or the
 * next start, needs what was there: too late to write it again. */
FIXTURE_TEST(damage_in_a_finished_segment_is_told)
{
    struct bare *b = *state;
    struct wal_segment_info s;
    char name[32];

    bare_reset(b, 1, 1);
    fill(b, 1, 12);
    assert_true(wal_segment_next(b->n.journal.wal, 0, &s));
    assert_true(wal_segment_next(b->n.journal.wal, s.segment, &s));
    file_flip(bare_segment(b, s.segment), 20000);
    scrub_all(b);
    assert_non_null(relief_damage(&b->n));
    snprintf(name, sizeof name, "%016lx", (unsigned long)s.segment);
    must_say(relief_damage(&b->n), name);
    must_say(relief_damage(&b->n), "check the disk");
}

/* Would break: one entry of a group that is seldom written would keep all the
 * younger segments of all the others. Written again, it frees the oldest, and
 * is the same entry. */
FIXTURE_TEST(rewritten_entries_free_the_oldest_segment)
{
    struct bare *b = *state;
    struct wal *w = b->n.journal.wal;
    const struct bare_group *g;
    uint64_t before;

    bare_reset(b, 1, 1);
    bare_reset(b, 2, 1);
    bare_append(b, 1, "seldom");
    fill(b, 2, 60);
    wal_release(w, 2, wal_last(w, 2));
    bare_settle(b);
    before = wal_bytes(w);
    relief_rewrite(&b->n, 1);
    relief_rewrite(&b->n, 1); /* once is enough */
    wait_workers(b);
    assert_true(wal_pending_bytes(w) > 0);
    bare_settle(b);
    fill(b, 2, 1); /* the effects that remove files come with the next write */
    assert_int_equal(disk_settle(&b->n, true), STATUS_OK);
    assert_true(wal_bytes(w) < before / 2);
    bare_close_log(b);
    bare_must_open_log(b);
    g = bare_group(b, 1);
    assert_non_null(g);
    assert_false(g->g.quarantined);
    assert_int_equal(g->g.first, 2);
    assert_int_equal(g->g.last, 2);
    assert_true(slice_equal(buf_slice(&g->text), slice_str("seldom")));
}

/* Would break: a finished segment that is gone would be missed only when a
 * start needs it. */
FIXTURE_TEST(a_missing_segment_is_told)
{
    struct bare *b = *state;
    struct wal_segment_info s;

    bare_reset(b, 1, 1);
    fill(b, 1, 12);
    assert_true(wal_segment_next(b->n.journal.wal, 0, &s));
    assert_int_equal(unlink(bare_segment(b, s.segment)), 0);
    scrub_all(b);
    assert_non_null(relief_damage(&b->n));
    must_say(relief_damage(&b->n), "is missing");
}

/* Would break: a process that has all its files open complains about its disk,
 * and flushes all its stores for that. */
FIXTURE_TEST(a_segment_that_is_not_opened_is_not_missing)
{
    struct bare *b = *state;

    bare_reset(b, 1, 1);
    fill(b, 1, 12);
    no_files(true);
    scrub_all(b);
    no_files(false);
    assert_null(relief_damage(&b->n));
}

/* What the alarm log_damaged is made of. */
static bool vitals_tell_damage(struct bare *b)
{
    struct vitals v = {.depth = VITALS_HEALTH};

    vitals_of_node(&b->n.loops[0], &v);
    return v.log_damage[0] != 0;
}

/* Would break: one flipped bit in an idle group's old entry would keep the
 * whole node's log, and nobody would know. Here nobody lets it go; it is told,
 * and the log is not read again all the time. */
FIXTURE_TEST(entries_that_cannot_be_written_again_are_told)
{
    struct bare *b = *state;
    struct wal *w = b->n.journal.wal;

    bare_reset(b, 1, 1);
    bare_reset(b, 2, 1);
    bare_append(b, 1, "seldom");
    fill(b, 2, 12);
    wal_release(w, 2, wal_last(w, 2));
    bare_settle(b);
    file_flip(bare_segment(b, 1), find_text(bare_segment(b, 1), "seldom"));
    relief_rewrite(&b->n, 1);
    wait_workers(b);
    assert_int_equal(wal_pending_bytes(w), 0);
    assert_non_null(relief_damage(&b->n));
    must_say(relief_damage(&b->n), "cannot be read at entry 2 of group 1");
    relief_rewrite(&b->n, 1);
    assert_true(vitals_tell_damage(b));
    assert_int_equal(b->n.loops[0].uv->active_reqs.count, 0);
    wal_release(w, 1, 2); /* what the group does when it is told */
    fill(b, 2, 1);
    assert_int_equal(disk_settle(&b->n, true), STATUS_OK);
    relief_tick(&b->n);
    assert_null(relief_damage(&b->n));
    assert_false(vitals_tell_damage(b));
}

/* Leaves one entry of a stopped replica in the oldest segment, whose path it
 * returns. */
static const char *pin_by_stopped_replica(struct bare *b)
{
    struct wal *w = b->n.journal.wal;
    struct loop *l = &b->n.loops[0];
    struct shard_options o = {.node = 1, .seed = 1};
    struct replica_restore out = {.group = 1, .replica = 1, .refused = true,
                                  .flushed = 1};

    l->shard = shard_new(&o, b->n.dir.map);
    shard_replica_add(l->shard, node_now(), &out, &l->fx);
    bare_reset(b, 1, 1);
    bare_reset(b, 2, 1);
    bare_append(b, 1, "seldom");
    fill(b, 2, 12);
    wal_release(w, 2, wal_last(w, 2));
    bare_settle(b);
    return bare_segment(b, 1);
}

static void try_to_rewrite(struct bare *b, unsigned times)
{
    while (times--) {
        relief_rewrite(&b->n, 1);
        wait_workers(b);
        b->n.loops[0].ticks += 100;
    }
}

static void must_give_up_next(struct bare *b)
{
    struct loop *l = &b->n.loops[0];

    assert_int_equal(wal_first(b->n.journal.wal, 1), 2);
    try_to_rewrite(b, 1);
    assert_int_equal(wal_first(b->n.journal.wal, 1), 3);
    shard_free(l->shard);
    l->shard = NULL;
    effects_release(&l->fx);
}

/* Would break: the same with a replica that is out of service: nobody will ever
 * flush what cannot be read, and the log grows until the disk is full. An error
 * that passes costs nothing. */
FIXTURE_TEST(who_is_out_of_service_lets_go_of_what_cannot_be_read)
{
    const char *oldest = pin_by_stopped_replica(*state);

    file_flip(oldest, find_text(oldest, "seldom"));
    try_to_rewrite(*state, 7);
    must_give_up_next(*state);
}

/* Breaks if a disk error costs entries, or if the operator cannot end it. */
FIXTURE_TEST(entries_behind_a_disk_error_are_given_up_only_on_request)
{
    struct bare *b = *state;
    const char *oldest = pin_by_stopped_replica(b);

    assert_false(unlink(oldest) || mkdir(oldest, 0700)); /* reads now fail */
    try_to_rewrite(b, 20);
    assert_false(file_replace(b->n.dir.path, "wal/SKIP_UNREADABLE",
                              slice_str("")));
    must_give_up_next(b);
}

/* Would break: idle groups keep a damaged segment in a short log, and the node
 * must not be restarted for as long. */
FIXTURE_TEST(a_damaged_segment_is_freed_without_another_scrub)
{
    struct bare *b = *state;
    struct loop *l = &b->n.loops[0];

    for (uint32_t group = 2; group <= 4; group++) {
        bare_reset(b, group, 1);
        bare_append(b, group, "seldom");
    }
    fill(b, 2, 12);
    wal_release(b->n.journal.wal, 2, wal_last(b->n.journal.wal, 2));
    bare_settle(b);
    file_flip(bare_segment(b, 2), 20000);
    scrub_all(b);
    assert_non_null(relief_damage(&b->n));
    l->shard = shard_new(&(struct shard_options){.node = 1}, b->n.dir.map);
    for (l->ticks = 1; l->ticks < 10; l->ticks++) {
        relief_tick(&b->n);
        wait_workers(b);
        bare_settle(b);
        assert_int_equal(disk_settle(&b->n, true), STATUS_OK);
    }
    assert_null(relief_damage(&b->n));
    shard_free(l->shard);
    l->shard = NULL;
    effects_release(&l->fx);
}

/* Would break: nothing to write again, or a group that is not there. */
FIXTURE_TEST(rewriting_nothing_is_harmless)
{
    struct bare *b = *state;

    bare_reset(b, 1, 1);
    bare_settle(b);
    relief_rewrite(&b->n, 1);
    relief_rewrite(&b->n, 77);
    wait_workers(b);
    assert_int_equal(wal_pending_bytes(b->n.journal.wal), 0);
    assert_null(relief_damage(&b->n));
    relief_stop(&b->n);
    relief_stop(&b->n);
}

/* Would break: batches that share a piece, or lie across two, are taken for
 * damaged, or are passed over. */
FIXTURE_TEST(many_small_batches_are_all_checked)
{
    static char text[3 * WAL_BLOCK];
    struct bare *b = *state;
    struct wal_segment_info s;
    const char *path;

    bare_reset(b, 1, 1);
    for (unsigned i = 0; i < 60; i++) {
        size_t size = 20 + (size_t)(i % 3) * WAL_BLOCK;
        memset(text, 'x', size);
        memcpy(text, i == 25 ? "marked" : "simple", 6);
        text[size] = 0;
        bare_append(b, 1, text);
        bare_settle(b);
    }
    scrub_all(b);
    assert_null(relief_damage(&b->n));
    assert_true(wal_segment_next(b->n.journal.wal, 0, &s));
    path = bare_segment(b, s.segment);
    file_flip(path, find_text(path, "marked") + WAL_BLOCK);
    scrub_all(b);
    scrub_all(b);
    assert_non_null(relief_damage(&b->n));
}

/* Would break: a read that ends in the middle of a block is tried for ever, or
 * what is missing is not missed. */
FIXTURE_TEST(a_segment_that_is_cut_short_is_told)
{
    struct bare *b = *state;
    struct wal_segment_info s;

    bare_reset(b, 1, 1);
    fill(b, 1, 12);
    assert_true(wal_segment_next(b->n.journal.wal, 0, &s));
    assert_int_equal(truncate(bare_segment(b, s.segment), 100001), 0);
    scrub_all(b);
    assert_non_null(relief_damage(&b->n));
}
