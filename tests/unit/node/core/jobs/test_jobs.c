/* test_jobs.c - a leader's background jobs, in isolation.
 *
 * Linked without the shard: the test supplies its own versions of the shard
 * functions that jobs call. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/jobs/fitness/fitness.h"
#include "node/core/jobs/jobs.h"
#include "node/core/jobs/leader_transfer.h"
#include "node/core/request/propose.h"
#include "node/core/request/replies.h"
#include "node/core/request/requests.h"
#include "node/core/shard_state.h"
#include "proto/op/keyspace.h"
#include "tests/unit/proto/map_sample.h"

enum { KEYSPACE = 7 };

static struct jobs *jobs;
static struct replica r;
static struct replica *replicas[] = {&r};
static struct shard s;
static struct effects fx;

/* ---- shard stubs ---- */

static struct {
    bool full;           /* makes proposals fail */
    unsigned proposed, meta, answered;
    enum op op;          /* of the last proposed command */
    struct buf value;    /* of the last proposed command */
    enum status status;  /* of the last reply */
} asked;

static void keep(const struct operation *o)
{
    asked.op = o->op;
    buf_clear(&asked.value);
    buf_append(&asked.value, o->value.data, o->value.size);
}

bool propose_own_key(struct shard *x, struct replica *its,
                     uint32_t keyspace UNUSED, const struct operation *o,
                     enum receiver to, struct effects *out)
{
    return propose_own(x, its, o, to, out);
}

bool propose_own(struct shard *x UNUSED, struct replica *its,
                 const struct operation *o, enum receiver to UNUSED,
                 struct effects *out UNUSED)
{
    assert_ptr_equal(its, &r);
    if (asked.full)
        return false;
    keep(o);
    asked.proposed++;
    return true;
}

void requests_meta(struct shard *x UNUSED, const struct operation *o,
                   enum receiver to UNUSED, struct effects *out UNUSED)
{
    keep(o);
    asked.meta++;
}

void replies_send(struct shard *x UNUSED, struct origin to UNUSED,
                  enum op op UNUSED, const struct reply *reply,
                  struct effects *out UNUSED)
{
    asked.answered++;
    asked.status = reply->status;
}

struct fitness_state *fitness_new(void)
{
    return NULL;
}

/* These jobs do nothing here, as they need Raft and a cluster. See
 * test_members.c, test_leader_transfer.c, test_controller.c, test_mover.c and
 * test_slowdown.c. */
struct controller *controller_new(void)
{
    return NULL;
}

void controller_free(struct controller *c UNUSED)
{
}

void group_mover_release(struct group_mover *g UNUSED)
{
}

void mover_release(struct mover *m UNUSED)
{
}

void cut_driver_release(struct cut_driver *d UNUSED)
{
}

void cut_driver_wake(struct shard *x UNUSED)
{
}

void role_driver_wake(struct shard *x UNUSED)
{
}

bool role_driver_update_group(struct shard *x UNUSED, struct replica *y UNUSED,
                              struct effects *out UNUSED)
{
    return true;
}

void archive_replies_release(struct archive_replies *replies UNUSED)
{
}

void mover_map(struct shard *x UNUSED)
{
}

void mover_role(struct shard *x UNUSED, struct replica *its UNUSED)
{
}

void leader_transfer_map(struct shard *x UNUSED)
{
}

void members_map(struct shard *x UNUSED)
{
}

void members_role(struct shard *x UNUSED, struct replica *its UNUSED)
{
}

void slowdown_role(struct shard *x UNUSED)
{
}

/* The reclaimer does nothing here, as it needs a store. See
 * test_reclaimer.c. */
void reclaimer_release(struct reclaimer *j UNUSED)
{
}

void group_reclaimer_release(struct group_reclaimer *g UNUSED)
{
}

void reclaimer_applied(struct shard *x UNUSED, struct replica *its UNUSED)
{
}

void reclaimer_role(struct shard *x UNUSED, struct replica *its UNUSED)
{
}

/* The evictor does nothing here, as it needs a store. See test_evictor.c. */
void evictor_release(struct evictor *j UNUSED)
{
}

void evictor_reported(struct shard *x UNUSED, const struct quota_use *u UNUSED)
{
}

void evictor_wake(struct shard *x UNUSED)
{
}

void evictor_review(struct shard *x UNUSED, const struct replica *its UNUSED)
{
}

uint8_t evictor_refusals(const struct shard *x UNUSED, uint32_t group UNUSED,
                         uint32_t keyspace UNUSED)
{
    return 0;
}

void evictor_report(const struct shard *x UNUSED,
                    const struct replica *its UNUSED,
                    struct quota_use *u UNUSED)
{
}

/* Verification does nothing here, as it needs several replicas. See
 * test_verify.c. */
void verify_map(struct shard *x UNUSED)
{
}

void verify_role(struct shard *x UNUSED, struct replica *its UNUSED)
{
}

void group_verify_release(struct group_verify *g UNUSED)
{
}

bool timekeeper_stamp(struct shard *x, const struct replica *its,
                      uint64_t *clock_ms)
{
    *clock_ms = x->now.ms;
    return its->role == GROUP_LEADER;
}

int shard_place_of(const struct shard *x, uint32_t group)
{
    const struct map_group *g = map_group_find(x->map, group);

    return g ? (int)(g - x->map->groups) : NO_PLACE;
}

struct replica *shard_find(const struct shard *x UNUSED, uint32_t group)
{
    return group == r.group ? &r : NULL;
}

bool replica_tolerates(const struct shard *x UNUSED, struct replica *its UNUSED,
                       enum status st UNUSED)
{
    return false;
}

void replica_unreadable(struct shard *x UNUSED, struct replica *its UNUSED,
                        enum status st UNUSED, const char *reason UNUSED,
                        struct effects *out UNUSED)
{
    fail();
}

void peers_tell(struct peer *p UNUSED, enum item_type type UNUSED,
                struct slice body UNUSED)
{
    fail(); /* the shard has no peers */
}

void fanout_to_all(struct shard *x UNUSED, enum item_type type UNUSED,
                   struct slice body UNUSED)
{
}

/* ---- fixture: one group with a local leader ---- */

static int begin(void **state)
{
    static char raft; /* never dereferenced */

    (void)state;
    memset(&asked, 0, sizeof asked);
    jobs = jobs_new();
    r = (struct replica){.group = 1, .raft = (struct group *)&raft,
                         .role = GROUP_LEADER, .applied = 1,
                         .jobs = group_jobs_new()};
    machine_init(&r.machine, 1);
    r.machine.expiry.next_due = UINT64_MAX;
    s = (struct shard){.now = {1000}, .jobs = jobs, .replicas = replicas,
                       .n_replicas = 1, .map = sample_map(1, 1, 1)};
    return 0;
}

static int end(void **state)
{
    (void)state;
    group_jobs_free(r.jobs);
    machine_release(&r.machine);
    jobs_free(jobs);
    map_free(s.map);
    effects_release(&fx);
    buf_release(&asked.value);
    return 0;
}

static void turn(uint64_t ms)
{
    s.now.ms += ms;
    reaper_turn(&s, &fx);
    spread_turn(&s, &fx);
    leaving_turn(&s, &fx);
}

static instant wake_at(void)
{
    return instant_min(
        instant_min(jobs->reaper.next_look, jobs->reaper.next_purge),
        instant_min(jobs->spread.next, jobs->leaving.next));
}

static void idle(void)
{
    turn(0);
    assert_int_equal(wake_at().ms, UINT64_MAX);
}

static struct map_keyspace *add_keyspace(enum keyspace_state state)
{
    struct map_keyspace *k;

    s.map->keyspaces = xrealloc(s.map->keyspaces, (s.map->n_keyspaces + 1) *
                                                      sizeof *k);
    k = &s.map->keyspaces[s.map->n_keyspaces++];
    *k = (struct map_keyspace){.id = KEYSPACE, .state = state, .name = "new",
                               .changed = ++s.map->epoch};
    return k;
}

/* ---- tests ---- */

#define FIXTURE_TEST(f) TEST_WITH(f, begin, end)

/* Would break: the background jobs keep waking a node that has no work. */
FIXTURE_TEST(without_work_nobody_wants_a_turn)
{
    idle();
    jobs_map(&s);
    assert_int_equal(wake_at().ms, s.now.ms);
    idle();
    assert_int_equal(asked.proposed + asked.meta, 0);
}

/* Would break: keyspace settings that were lost in a leader change are never
 * proposed again. */
FIXTURE_TEST(settings_are_proposed_once_per_term)
{
    struct map_keyspace *k = add_keyspace(KEYSPACE_ACTIVE);
    struct keyspace_limits l;

    k->default_ttl_ms = 5000;
    asked.full = true;
    assert_int_equal(tenancy_admit(&s, &r, KEYSPACE, &fx), STATUS_BUSY);
    asked.full = false;
    assert_int_equal(tenancy_admit(&s, &r, KEYSPACE, &fx), STATUS_OK);
    assert_int_equal(asked.op, OP_KEYSPACE);
    assert_int_equal(keyspace_limits_decode(buf_slice(&asked.value), &l),
                     STATUS_OK);
    assert_int_equal(l.keyspace, KEYSPACE);
    assert_int_equal(l.default_ttl_ms, 5000);
    assert_int_equal(tenancy_admit(&s, &r, KEYSPACE, &fx), STATUS_OK);
    assert_int_equal(asked.proposed, 1);
    jobs_role(&s, &r);
    assert_int_equal(tenancy_admit(&s, &r, KEYSPACE, &fx), STATUS_OK);
    assert_int_equal(asked.proposed, 2);
}

/* Would break: a node with an old map lets writes into a dropped keyspace after
 * its DROP was answered. */
FIXTURE_TEST(a_change_is_answered_when_the_group_knows_it)
{
    struct map_keyspace *k = add_keyspace(KEYSPACE_ACTIVE);
    struct replica meta = {.machine.map = s.map};
    const struct waiter w = {.op = OP_KEYSPACE, .deadline = {9000}};
    struct reply ok = {.argument = KEYSPACE, .version = s.map->epoch};
    struct keyspace_limits l;

    k->default_ttl_ms = 5000;
    k->altered = k->changed;
    assert_true(spread_holds(&s, &meta, &w, &ok));
    turn(0);
    assert_int_equal(asked.proposed, 1);
    turn(3000);
    assert_int_equal(asked.answered, 0); /* not applied yet */
    assert_int_equal(keyspace_limits_decode(buf_slice(&asked.value), &l),
                     STATUS_OK);
    keyspaces_limit(&r.machine.keyspaces, &l);
    turn(100);
    assert_int_equal(asked.answered, 1);
    assert_int_equal(asked.status, STATUS_OK);
    /* All groups have the change. */
    assert_false(spread_holds(&s, &meta, &w, &ok));
}

FIXTURE_TEST(an_unconfirmed_change_ends_as_unknown)
{
    struct map_keyspace *k = add_keyspace(KEYSPACE_DROPPING);
    struct replica meta = {.machine.map = s.map};
    const struct waiter w = {.op = OP_KEYSPACE, .deadline = {9000}};
    struct reply ok = {.argument = k->id, .version = s.map->epoch};

    r.role = GROUP_FOLLOWER;
    assert_true(spread_holds(&s, &meta, &w, &ok));
    turn(7000);
    assert_int_equal(asked.answered, 0);
    turn(1000);
    assert_int_equal(asked.answered, 1);
    assert_int_equal(asked.status, STATUS_UNKNOWN);
}

/* Would break: the data of dropped keyspaces stays, or the map never forgets
 * them. */
FIXTURE_TEST(a_dropped_keyspace_is_purged_then_reported)
{
    struct keyspace_change c;

    add_keyspace(KEYSPACE_DROPPING);
    jobs_map(&s);
    turn(0);
    assert_int_equal(asked.op, OP_PURGE);
    assert_int_equal(asked.meta, 0);
    keyspaces_purged(&r.machine.keyspaces, KEYSPACE);
    turn(500);
    assert_int_equal(asked.proposed, 1);
    assert_int_equal(asked.meta, 1);
    assert_int_equal(keyspace_change_decode(buf_slice(&asked.value), false,
                                            &c), STATUS_OK);
    assert_int_equal(c.action, KEYSPACE_PURGED);
    assert_int_equal(c.group, 1);
}

FIXTURE_TEST(clients_that_end_leave_together)
{
    static const uint8_t ids[(LEAVE_IDS_MAX + 1) * LEAVE_ID_BYTES];
    struct slice one = slice_of(ids, LEAVE_ID_BYTES);

    idle();
    leaving_add(&s, &r, one); /* ignored while there are few sessions */
    idle();
    r.machine.sessions.n_clients = r.machine.sessions.clients_max / 2;
    leaving_add(&s, &r, one);
    leaving_add(&s, &r, one);
    turn(10);
    assert_int_equal(asked.proposed, 0);
    turn(1000);
    assert_int_equal(asked.op, OP_LEAVE);
    assert_int_equal(asked.value.size, 2 * LEAVE_ID_BYTES);
    /* More IDs than fit into one command. */
    leaving_add(&s, &r, slice_of(ids, sizeof ids));
    turn(0);
    assert_int_equal(asked.value.size, LEAVE_IDS_MAX * LEAVE_ID_BYTES);
    turn(0);
    assert_int_equal(asked.value.size, LEAVE_ID_BYTES);
    assert_int_equal(asked.proposed, 3);
    r.machine.sessions.n_clients = 0;
    idle();
}

/* Would break: expired keys stay until a client reads them. */
FIXTURE_TEST(the_expiry_scan_starts_on_time)
{
    idle();
    r.machine.expiry.next_due = 3000;
    jobs_applied(&s, &r);
    assert_in_range(wake_at().ms, 3000, 3050);
    turn(1000);
    assert_int_equal(fx.n, 0);
    turn(1050);
    assert_int_equal(fx.n, 1);
    assert_int_equal(fx.v[0].type, EFFECT_DUE);
    assert_in_range(fx.v[0].due.until, 3000, 3050);
}
