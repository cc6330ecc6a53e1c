/* test_cut_log.c - the meta group lists cuts until they are archived. */
#include "tests/unit/node/core/machine_rig.h"

#include "proto/archive/archive.h"
#include "tests/unit/proto/map_sample.h"

static struct rig r;
static struct buf value, page;
static uint64_t now;

static enum status run(enum cut_log_command command)
{
    const struct operation o = {.op = OP_CUT_LOG, .argument = command,
                                .value = buf_slice(&value)};

    buf_clear(&value);
    return rig_do(&r, ++now, o)->status;
}

static enum status request(struct archive_request a)
{
    archive_request_encode(&a, &value);
    return run(CUT_LOG_REQUEST);
}

static enum status report(uint64_t agent, uint64_t sequence, uint64_t id)
{
    return request((struct archive_request){
        .kind = ARCHIVE_REPORT, .agent = agent, .sequence = sequence,
        .id = id});
}

/* Runs `command` for the next cut, in which groups 1 to `n` took part. */
static enum status step(enum cut_log_command command, uint64_t id, size_t n)
{
    static const uint32_t groups[] = {1, 2};
    const struct archive_cut cut = {
        .sequence = r.m.cuts.state.last + 1, .number = now, .id = id,
        .groups = slice_of(groups, 4 * n)};

    archive_cut_encode(&cut, &value);
    return run(command);
}

/* Lists `count` cuts, whose IDs are their sequence numbers. */
static void take(unsigned count)
{
    while (count--) {
        uint64_t id = r.m.cuts.state.last + 1;
        assert_int_equal(step(CUT_LOG_BEGIN, id, 2), STATUS_OK);
        assert_int_equal(step(CUT_LOG_COMMIT, id, 0), STATUS_OK);
    }
}

static enum status list(uint64_t after)
{
    buf_clear(&page);
    return cut_log_page(&r.m, &(struct archive_request){.sequence = after},
                        &page);
}

/* Returns the cut `sequence` from the page that starts with `first`. */
static struct archive_cut listed(uint64_t first, uint64_t sequence)
{
    struct archive_cut cut = {0};
    struct reader in;

    assert_int_equal(list(first - 1), STATUS_OK);
    in = reader_of(buf_slice(&page));
    while (first++ <= sequence)
        assert_int_equal(archive_cut_decode(&in, &cut), STATUS_OK);
    assert_int_equal(cut.sequence, sequence);
    return cut;
}

static uint32_t notify_of(struct archive_cut cut)
{
    struct backup_manifest catalog;
    uint32_t notify;

    assert_int_equal(archive_catalog_decode(cut.catalog, &catalog), STATUS_OK);
    assert_string_equal(catalog.keyspaces[0].name, "default");
    notify = catalog.notify;
    backup_manifest_release(&catalog);
    return notify;
}

/* Loads the log from the store, which must agree with the one in memory. */
static void reload(void)
{
    struct cut_log before = r.m.cuts;

    cut_log_release(&r.m.cuts);
    for (unsigned i = 0; i < r.store.n; i++)
        if (mem_row_key(&r.store.v[i]).data[0] == LAYOUT_HISTORY)
            assert_int_equal(cut_log_load(&r.m.cuts, mem_row_key(&r.store.v[i]),
                                          mem_row_value(&r.store.v[i])),
                             STATUS_OK);
    assert_int_equal(r.m.cuts.bytes, before.bytes);
    assert_memory_equal(&r.m.cuts.state, &before.state, sizeof before.state);
}

static int setup(void **state UNUSED)
{
    rig_init(&r, 1);
    r.m.group = 0;
    r.m.map = sample_map(3, 2, 3);
    now = 1000;
    return (int)request((struct archive_request){.kind = ARCHIVE_START});
}

static int teardown(void **state UNUSED)
{
    reload();
    rig_release(&r);
    buf_release(&value);
    buf_release(&page);
    return 0;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Would break: a restore has keyspaces or users from after its moment. */
FIXTURE_TEST(begin_fixes_the_time_and_the_catalog)
{
    uint64_t began;

    assert_int_equal(step(CUT_LOG_BEGIN, 7, 2), STATUS_OK);
    began = now;
    assert_int_equal(list(0), STATUS_OK);
    assert_int_equal(page.size, 0);
    r.m.map->notify = 5;
    reload();
    assert_int_equal(step(CUT_LOG_COMMIT, 7, 0), STATUS_OK);
    take(2);
    assert_int_equal(listed(1, 1).time_ms, began);
    assert_int_equal(notify_of(listed(1, 1)), 0);
    assert_int_equal(notify_of(listed(1, 2)), 5);
    assert_int_equal(listed(1, 2).previous_id, 7);
    assert_int_equal(listed(1, 3).catalog.size, 0);
    assert_int_equal(listed(1, 3).groups.size, 8);
    assert_int_equal(notify_of(listed(3, 3)), 5);
}

/* Would break: a former driver's COMMIT validates its rival's void cut. */
FIXTURE_TEST(only_the_cut_begun_last_commits)
{
    assert_int_equal(step(CUT_LOG_COMMIT, 7, 0), STATUS_NOT_MET);
    assert_int_equal(step(CUT_LOG_BEGIN, 7, 2), STATUS_OK);
    assert_int_equal(step(CUT_LOG_BEGIN, 8, 2), STATUS_OK);
    assert_int_equal(step(CUT_LOG_COMMIT, 7, 0), STATUS_NOT_MET);
    assert_int_equal(step(CUT_LOG_COMMIT, 8, 0), STATUS_OK);
    assert_int_equal(step(CUT_LOG_COMMIT, 8, 0), STATUS_NOT_MET);
}

/* Would break: the archive lacks the first writes of a new group. */
FIXTURE_TEST(a_cut_needs_every_serving_group)
{
    assert_int_equal(step(CUT_LOG_BEGIN, 7, 1), STATUS_NOT_MET);
    r.m.map->groups[2].state = GROUP_BORN;
    assert_int_equal(step(CUT_LOG_BEGIN, 7, 1), STATUS_OK);
}

/* Would break: the meta group grows forever while the agent is dead, or loses
 * the catalog together with the archived cut that stored it. */
FIXTURE_TEST(the_log_is_bounded_without_an_agent)
{
    enum { LAST = CUT_LOG_COUNT_MAX, FIRST = LAST - ARCHIVE_CUTS_KEPT + 1 };

    r.m.map->notify = 5;
    take(LAST);
    assert_int_equal(step(CUT_LOG_BEGIN, 7, 2), STATUS_NOT_MET);
    assert_int_equal(listed(1, 1).id, 1);
    assert_int_equal(report(1, LAST, LAST), STATUS_OK);
    reload();
    assert_int_equal(r.m.cuts.n, ARCHIVE_CUTS_KEPT + 1);
    assert_int_equal(list(FIRST - 2), STATUS_COMPACTED);
    assert_int_equal(notify_of(listed(FIRST, FIRST)), 5);
    take(1);
}

/* Would break: a large catalog that keeps changing exhausts the memory. */
FIXTURE_TEST(large_catalogs_fill_the_log_sooner)
{
    memset(buf_grow(&r.m.access, 1 << 20), 0, 1 << 20);
    while (cut_log_fullness(&r.m.cuts) < CUT_LOG_FULL) {
        r.m.map->notify++;
        take(1);
        assert_in_range(r.m.cuts.n, 1, CUT_LOG_BYTES_MAX >> 20);
    }
    assert_int_equal(step(CUT_LOG_BEGIN, 7, 2), STATUS_NOT_MET);
    assert_int_equal(report(1, r.m.cuts.n, r.m.cuts.n), STATUS_OK);
    assert_int_equal(r.m.cuts.n, 1);
}

/* Would break: two agents ship at once, or a spare never takes over. */
FIXTURE_TEST(one_agent_has_the_lease)
{
    const struct archive_request resign = {.kind = ARCHIVE_RESIGN, .agent = 2};

    assert_int_equal(report(1, 0, 0), STATUS_OK);
    assert_int_equal(request(resign), STATUS_OK);
    assert_int_equal(report(2, 0, 0), STATUS_NOT_MET);
    now += ARCHIVE_LEASE_MS;
    assert_int_equal(report(2, 0, 0), STATUS_OK);
    assert_int_equal(report(1, 0, 0), STATUS_NOT_MET);
    assert_int_equal(request(resign), STATUS_OK);
    assert_int_equal(report(1, 0, 0), STATUS_OK);
}

/* Would break: after a rollback, changes are trimmed that no archive has. */
FIXTURE_TEST(progress_needs_the_id_of_the_cut)
{
    take(3);
    assert_int_equal(report(1, 2, 2), STATUS_OK);
    assert_int_equal(report(1, 3, 99), STATUS_OK);
    assert_int_equal(report(1, 4, 4), STATUS_OK);
    assert_int_equal(report(1, 1, 1), STATUS_OK);
    assert_int_equal(r.m.cuts.state.archived, 2);
}

/* Would break: an archive continues across a time without recording. */
FIXTURE_TEST(a_stop_breaks_the_chain)
{
    const struct archive_request start = {.kind = ARCHIVE_START};

    take(1);
    assert_int_equal(request(start), STATUS_OK);
    take(1);
    assert_int_equal(listed(2, 2).previous_id, 1);
    assert_int_equal(step(CUT_LOG_BEGIN, 7, 2), STATUS_OK);
    assert_int_equal(request((struct archive_request){.kind = ARCHIVE_STOP}),
                     STATUS_OK);
    assert_int_equal(list(0), STATUS_NOT_FOUND);
    assert_int_equal(report(1, 0, 0), STATUS_NOT_FOUND);
    assert_int_equal(request(start), STATUS_OK);
    assert_int_equal(step(CUT_LOG_COMMIT, 7, 0), STATUS_NOT_MET);
    take(1);
    assert_int_equal(listed(3, 3).previous_id, 0);
}
