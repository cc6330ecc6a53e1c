/* test_role_log.c - role changes and a standby's position in the meta group. */
#include "tests/unit/node/machine/standby/meta_rig.h"

#include "proto/base/rng.h"
#include "proto/map/map_change.h"
#include "proto/standby/role_table.h"

static enum status cut_step(struct rig *r, enum cut_log_command command,
                            uint64_t epoch)
{
    static const uint32_t groups[] = {1, 2};
    const uint64_t next = r->m.cuts.state.last + 1;
    const struct archive_cut cut = {.sequence = next, .number = now,
                                    .id = r == &east ? next : next + 1000,
                                    .groups = slice_of(groups, sizeof groups)};

    archive_cut_encode(&cut, &value);
    return meta_run(r, OP_CUT_LOG, "", cut_log_argument(command, epoch));
}

static enum status take_cut(struct rig *r)
{
    enum status st = cut_step(r, CUT_LOG_BEGIN, r->m.map->role.epoch);

    return st ? st : cut_step(r, CUT_LOG_COMMIT, r->m.map->role.epoch);
}

static enum status begin(uint64_t from, uint64_t to)
{
    return ASK(&west, BEGIN, .previous = at(from).cut, .position = at(to));
}

static enum status change_map(struct rig *r, enum map_change_kind kind)
{
    map_change_encode(&(struct map_change){.kind = kind, .value = 1}, &value);
    return meta_run(r, OP_MAP, "-", 0);
}

/* Would break: the successor misses the last writes, or its timeline does not
 * continue the old one. */
META_TEST(a_switch_hands_over_at_the_final_cut)
{
    OK(take_cut(&east));
    open_west();
    OK(ASK(&east, DEMOTE));
    REFUSED(ASK(&east, YIELD, .position = at(1), .generation = 1));
    OK(take_cut(&east));
    REFUSED(take_cut(&east));
    REFUSED(ASK(&west, PROMOTE, .position = at(2), .generation = 1));
    OK(begin(1, 2));
    OK(ASK(&west, END, .position = at(2)));
    REFUSED(ASK(&east, YIELD, .position = at(2), .generation = 0));
    OK(ASK(&east, YIELD, .position = at(2), .generation = 1));
    REFUSED(ASK(&east, RESUME));
    assert_int_equal(east.m.map->archive_interval_ms, 0);

    OK(ASK(&west, PROMOTE, .position = at(2), .generation = 1));
    assert_int_equal(west.m.map->role.kind, CLUSTER_PROMOTING);
    REFUSED(begin(2, 3));
    OK(take_cut(&west));
    assert_int_equal(west.m.map->role.kind, CLUSTER_PRIMARY);
    assert_int_equal(west.m.map->role.version, at(2).version);
    assert_int_equal(west.m.map->archive_interval_ms, INTERVAL_MS);
    assert_int_equal(west.m.cuts.state.agent, AGENT);
    assert_int_equal(state_of(&west)->first_cut.sequence, 2);
    assert_memory_equal(map_lineage(west.m.map), map_lineage(east.m.map),
                        ID_BYTES);
    OK(take_cut(&west));
    assert_int_equal(cut_log_find(&west.m.cuts, 3)->catalog_sequence, 3);
}

/* Would break: a cut that preceded some writes passes for the final one. */
META_TEST(a_cut_from_before_the_demotion_is_void)
{
    OK(cut_step(&east, CUT_LOG_BEGIN, 0));
    OK(ASK(&east, DEMOTE));
    REFUSED(cut_step(&east, CUT_LOG_COMMIT, 0));
    REFUSED(cut_step(&east, CUT_LOG_BEGIN, 0));
    OK(take_cut(&east));
    OK(ASK(&east, RESUME));
    OK(ASK(&east, DEMOTE));
    REFUSED(ASK(&east, YIELD, .position = at(1), .generation = 1));
}

/* Would break: a command from an earlier switch, or a rival one, interferes. */
META_TEST(delayed_and_rival_requests_fail)
{
    uint64_t epoch, deadline_ms;

    OK(ASK(&east, DEMOTE));
    epoch = east.m.map->role.epoch;
    deadline_ms = state_of(&east)->deadline_ms;
    OK(take_cut(&east));
    REFUSED(ASK(&east, DEMOTE, .cluster = {'x'}));
    REFUSED(ASK(&east, YIELD, .cluster = {'x'}, .position = at(1),
                .generation = 1));
    OK(ASK(&east, DEMOTE));
    assert_true(state_of(&east)->deadline_ms > deadline_ms);
    OK(ASK(&east, RESUME, .epoch = epoch));
    REFUSED(ASK(&east, DEMOTE, .epoch = epoch));
}

META_TEST(a_switch_needs_an_archive_and_settled_slots)
{
    east.m.map->groups[1].placing = true;
    REFUSED(ASK(&east, DEMOTE));
    east.m.map->groups[1].placing = false;
    OK(meta_archive(&east, ARCHIVE_STOP));
    REFUSED(ASK(&east, DEMOTE));
}

/* Would break: a standby skips a file, or mixes two archives. */
META_TEST(files_follow_each_other)
{
    const struct standby_position child = {.timeline = "000002-00000000",
                                           .cut = {9, 99, 9}};

    REFUSED(begin(0, 1));
    open_west();
    REFUSED(begin(2, 3));
    OK(begin(1, 5));
    OK(begin(1, 5));
    REFUSED(begin(1, 4));
    assert_int_equal(state_of(&west)->position.cut.sequence, 1);
    OK(begin(5, 9));
    assert_int_equal(state_of(&west)->position.cut.sequence, 5);
    REFUSED(ASK(&west, END, .position = at(5)));
    REFUSED(ASK(&west, JUMP, .previous = at(9).cut, .position = child));
    OK(ASK(&west, END, .position = at(9)));
    OK(ASK(&west, JUMP, .previous = at(9).cut, .position = child));
    assert_int_equal(state_of(&west)->position.version, at(9).version);
    REFUSED(begin(9, 10));
    REFUSED(ASK(&west, REPORT, .cluster = {'x'}));
    REFUSED(ASK(&west, REPORT, .agent = AGENT + 1));
    now += ARCHIVE_LEASE_MS;
    OK(ASK(&west, REPORT, .agent = AGENT + 1));
}

/* Would break: the new primary has half a transaction. */
META_TEST(no_promotion_within_a_file)
{
    REFUSED(ASK(&west, FORCE_NOW));
    open_west();
    OK(begin(1, 2));
    REFUSED(ASK(&west, FORCE_NOW));
    REFUSED(ASK(&west, PROMOTE, .position = at(1), .generation = 1));
    OK(ASK(&west, FORCE));
    REFUSED(ASK(&west, DRAINED, .position = at(1), .generation = 4));
    OK(ASK(&west, END, .position = at(2)));
    OK(ASK(&west, RESUME));
    REFUSED(ASK(&west, DRAINED, .position = at(2), .generation = 4));
    OK(ASK(&west, FORCE));
    OK(ASK(&west, DRAINED, .position = at(2), .generation = 4));
    assert_int_equal(west.m.map->role.forced, 4);
    assert_true(west.m.map->role.version > UINT64_C(1) << 53);
}

/* Would break: the lost successor returns, and neither cluster gives way. */
META_TEST(an_old_primary_outranks_its_lost_successor)
{
    OK(ASK(&east, DEMOTE));
    OK(take_cut(&east));
    OK(ASK(&east, YIELD, .position = at(1), .generation = 3));
    OK(ASK(&east, FORCE_NOW));
    assert_int_equal(east.m.map->role.generation, 4);
    REFUSED(ASK(&east, DEPOSE, .generation = 3));
}

META_TEST(a_deposed_cluster_takes_one_last_cut)
{
    OK(ASK(&east, DEPOSE, .generation = 1));
    OK(take_cut(&east));
    REFUSED(take_cut(&east));
    REFUSED(ASK(&east, RESUME));
    REFUSED(ASK(&east, DEMOTE));
    REFUSED(ASK(&east, FORCE_NOW));
}

/* Would break: a cluster that lost data claims to equal a cut. */
META_TEST(a_recovery_voids_the_handover)
{
    open_west();
    OK(ASK(&east, DEMOTE));
    OK(take_cut(&east));
    east.m.map->recovered = ++east.m.map->epoch;
    REFUSED(ASK(&east, YIELD, .position = at(1), .generation = 1));
    OK(ASK(&west, FORCE_NOW));
    west.m.map->recovered = ++west.m.map->epoch;
    OK(take_cut(&west));
    assert_int_equal(state_of(&west)->parent.cut.id, 0);
}

/* Would break: an acknowledged change is lost in the switch. */
META_TEST(only_a_primary_changes_the_catalog)
{
    const struct keyspace_change create = {.action = KEYSPACE_CREATE};
    struct rig *both[] = {&east, &west};

    assert_int_equal(change_map(&west, MAP_RESTORED), STATUS_READONLY);
    open_west();
    OK(ASK(&east, DEMOTE));
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(meta_keyspace(both[i], "a", create), STATUS_READONLY);
        assert_int_equal(meta_add_admin(both[i], "ann"), STATUS_READONLY);
        assert_int_equal(meta_archive(both[i], ARCHIVE_STOP), STATUS_READONLY);
        assert_int_equal(change_map(both[i], MAP_NOTIFY), STATUS_READONLY);
        assert_int_equal(change_map(both[i], MAP_GROUP_ADD), STATUS_READONLY);
        OK(change_map(both[i], MAP_PAUSE));
    }
}

/* Would break: a time names two cuts if the standby's clock is behind. */
META_TEST(the_first_cut_is_not_older_than_its_parent)
{
    struct standby_position p = at(1);

    p.cut.time_ms = now + 60000;
    OK(ASK(&west, OPEN, .position = p, .catalog = catalog_of(&east)));
    OK(ASK(&west, FORCE_NOW));
    OK(take_cut(&west));
    assert_true(state_of(&west)->first_cut.time_ms >= p.cut.time_ms);
}

static void set_level(uint32_t level)
{
    east.m.map->level = west.m.map->level = level;
}

/* Would break: a promotion that was given up deposes the primary later. */
META_TEST(a_prepared_promotion_lapses_or_is_cancelled)
{
    set_level(8);
    open_west();
    OK(ASK(&west, PREPARE));
    now += 1000;
    REFUSED(ASK(&west, CONFIRM));
    OK(ASK(&west, PREPARE));
    OK(ASK(&west, REPORT, .can_write = false));
    REFUSED(ASK(&west, CONFIRM));
    OK(ASK(&west, PREPARE));
    OK(ASK(&west, CANCEL));
    REFUSED(ASK(&west, PREPARE)); /* a delayed copy */
    REFUSED(ASK(&west, CONFIRM, .cancels = 1));
    OK(ASK(&west, PREPARE, .cancels = 1));
    OK(ASK(&west, CONFIRM, .cancels = 1));
    REFUSED(ASK(&west, CANCEL, .cancels = 1));
}

META_TEST(a_returning_cluster_outranks_its_rival)
{
    const uint64_t version = UINT64_C(1) << 61;

    set_level(8);
    OK(ASK(&east, DEPOSE, .generation = 2));
    OK(take_cut(&east));
    OK(ASK(&east, OBSERVE, .generation = 3, .position.version = version,
           .interval_ms = 1000, .fence_ms = 7000));
    REFUSED(ASK(&east, RETURN, .generation = 5));
    OK(ASK(&east, PREPARE));
    OK(ASK(&east, CONFIRM));
    REFUSED(ASK(&east, RETURN, .generation = 3));
    OK(ASK(&east, RETURN, .generation = 5, .position = at(1)));
    assert_int_equal(east.m.map->role.forced, 5);
    assert_true(east.m.map->role.version > version);
    assert_int_equal(state_of(&east)->deadline_ms, now + 14000);
    assert_int_equal(state_of(&east)->parent.cut.id, 1);
    assert_int_equal(east.m.map->archive_interval_ms, INTERVAL_MS);
}

/* Would break: replicas of 0.2.0 diverge, or cannot open their store. */
META_TEST(level_7_has_no_new_states)
{
    set_level(7);
    open_west();
    REFUSED(ASK(&west, PREPARE));
    OK(ASK(&west, FORCE_NOW));
    assert_false(state_of(&west)->unmarked);
    REFUSED(ASK(&east, SET_PRESENCE, .has_standby = true));
    OK(ASK(&east, DEPOSE, .generation = 1, .position = at(1)));
    assert_int_equal(state_of(&east)->fork.cut.id, 0);
    REFUSED(ASK(&east, RETURN));
}

static enum role_state west_state(void)
{
    struct standby_status s;

    role_log_status(&west.m, now, &s);
    return role_state_of(&s);
}

static void any_request(struct rng *rng)
{
    const struct standby_state *s = state_of(&west);
    struct standby_request q = {
        .kind = STANDBY_REPORT + rng_below(rng, STANDBY_KIND_LAST - 1),
        .generation = s->known_generation + 1, .cancels = s->cancels,
        .previous = s->position.cut, .position = at(1)};

    if (q.kind == STANDBY_BEGIN || q.kind == STANDBY_END)
        q.position = at(s->position.cut.sequence + 1);
    else if (s->position.cut.id || s->final_cut.id)
        q.position.cut = s->position.cut.id ? s->position.cut : s->final_cut;
    if (q.kind == STANDBY_OPEN || q.kind == STANDBY_JUMP)
        (void)take_cut(&west);
    else
        (void)meta_ask(&west, q);
}

/* After random requests, the table's ways out must lead to a primary. */
META_TEST(every_state_has_a_way_out)
{
    unsigned reached = 1U << ROLE_STATE_LOADING;
    struct rng rng;

    rng_init(&rng, 1);
    for (unsigned trial = 0; trial < 300; trial++) {
        meta_teardown(NULL);
        meta_setup(NULL);
        set_level(8);
        open_west();
        for (unsigned i = 0; i < trial % 100; i++)
            any_request(&rng);
        for (unsigned steps = 0; west_state() != ROLE_STATE_PRIMARY; steps++) {
            const struct standby_request q = {role_table[west_state()].way_out};

            reached |= 1U << west_state();
            assert_true(steps < 3);
            OK(q.kind ? meta_ask(&west, q) : take_cut(&west));
        }
    }
    assert_int_equal(reached | 1U << ROLE_STATE_PRIMARY,
                     (1U << ROLE_STATES) - 1);
}
