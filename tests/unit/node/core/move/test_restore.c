/* test_restore.c - restoring a backup into empty groups. */
#include "tests/unit/node/core/asking.h"

#include <stdio.h>

#include "proto/backup/copy_item.h"
#include "proto/backup/restore.h"
#include "proto/map/map_change.h"
#include "proto/op/keyspace.h"
#include "proto/rdb/bloom.h"
#include "proto/slot.h"

#define ABOVE (UINT64_C(1) << 57)

static struct trial t;

static void start(bool restoring)
{
    struct cluster_options o = trial_three();

    o.restoring = restoring;
    trial_start(&t, &o);
    asking_begin(&t);
}

static void end(void)
{
    trial_judge(&t);
    trial_release(&t);
    asking_end();
}

static const struct reply *ask(const struct restore_request *a)
{
    struct operation o = {.op = OP_RESTORE, .key = slice_str("-")};
    struct buf value = {0};

    restore_request_encode(a, &value);
    o.value = buf_slice(&value);
    ask_op(trial_elect(&t, 1), "", o, NULL);
    buf_release(&value);
    return &asking.reply;
}

static enum status step(enum restore_what what)
{
    return ask(&(struct restore_request){.what = what, .group = 1})->status;
}

static struct restore_state stands(void)
{
    const struct restore_request a = {.what = RESTORE_STATE, .group = 1};
    struct restore_state s;

    assert_int_equal(restore_state_decode(ask(&a)->value, &s), STATUS_OK);
    return s;
}

/* Restores one batch of a backup, holding only `key`. The batch advances the
 * restore's cursor from `before` to `n`. */
static enum status page(const char *key, uint8_t before, uint8_t n, bool last)
{
    uint8_t store_key[64] = {'d'}, record[24] = {1};
    uint8_t at[5] = {0, 0, 0, 0, before};
    const struct copy_item i = {COPY_RECORD, 0,
                                slice_of(store_key, 5 + strlen(key)),
                                slice_of(record, sizeof record)};
    const struct copy_item here = {.kind = COPY_HERE, .key = slice_of(&n, 1)};
    struct restore_request a = {.what = RESTORE_PAGE, .group = 1,
                                .version = ABOVE + 1023,
                                .clock = 1, .flags = last ? RESTORE_LAST : 0};
    struct buf items = {0};
    enum status st;

    for (size_t k = 0; key[k]; k++)
        store_key[5 + k] = (uint8_t)key[k];
    put_u64(record + COPY_VALUE_VERSION_AT, 77);
    put_u32(record + COPY_VALUE_HEADER_BYTES, 0x6b636162); /* "back" */
    copy_item_append(&i, &items);
    copy_item_append(&here, &items);
    a.items = buf_slice(&items);
    a.at = slice_of(at, before ? sizeof at : 0);
    st = ask(&a)->status;
    buf_release(&items);
    return st;
}

static enum status change(struct map_change c)
{
    struct operation o = {.op = OP_MAP, .key = slice_str("-")};
    struct buf value = {0};
    enum status st;

    map_change_encode(&c, &value);
    o.value = buf_slice(&value);
    st = ask_op(trial_elect(&t, 0), "", o, NULL)->status;
    buf_release(&value);
    return st;
}

static const struct reply *get(const char *key)
{
    return ask_op(trial_elect(&t, 1), "",
                  (struct operation){.op = OP_GET, .key = slice_str(key)},
                  NULL);
}

static bool serves(struct trial *x, void *arg)
{
    (void)arg;
    for (unsigned i = 0; i < x->c.o.nodes; i++)
        if (x->c.nodes[i].map->restoring)
            return false;
    return true;
}

static bool last_group_serves(struct trial *x, void *groups)
{
    for (unsigned i = 0; i < x->c.o.nodes; i++) {
        const struct cluster_map *map = x->c.nodes[i].map;

        if (map->n_groups != *(unsigned *)groups || map->n_moves ||
            map->groups[map->n_groups - 1].state != GROUP_SERVING)
            return false;
    }
    return true;
}

/* Would break: a group that is added for a restore gets no replicas, or the
 * first group takes slots that belong to it. */
TEST(a_group_can_be_added_before_the_restore_begins)
{
    struct restore_request begin = {.what = RESTORE_BEGIN, .group = 1};
    unsigned groups;

    start(true);
    groups = t.c.nodes[0].map->n_groups + 1;
    assert_int_equal(change((struct map_change){.kind = MAP_GROUP_ADD}),
                     STATUS_OK);
    trial_wait(&t, 60000, last_group_serves, &groups, "the new group");
    begin.version = t.c.nodes[0].map->epoch + 1000;
    assert_int_equal(ask(&begin)->status, STATUS_UNAVAILABLE);
    assert_int_equal(
        change((struct map_change){.kind = MAP_RESTORE_BEGIN, .value = 7}),
        STATUS_OK);
    cluster_run(&t.c, t.c.now + 1000);
    assert_true(map_slots_of(t.c.nodes[0].map, groups - 1) > 0);
    begin.version = t.c.nodes[0].map->epoch;
    assert_int_equal(ask(&begin)->status, STATUS_OK);
    trial_release(&t);
    asking_end();
}

/* Would break: a batch of backup records that just fits its request aborts the
 * leader, because its header is longer in the log. */
TEST(a_page_that_fills_its_request_is_refused)
{
    struct restore_request a = {.what = RESTORE_PAGE, .group = 1};
    struct buf head = {0}, items = {0};
    uint8_t *key = xcalloc(1, OPERATION_PAGE_BYTES_MAX);
    struct copy_item here = {.kind = COPY_HERE};

    restore_request_encode(&a, &head);
    here.key =
        slice_of(key, OPERATION_PAGE_BYTES_MAX - head.size - COPY_ITEM_BYTES);
    copy_item_append(&here, &items);
    a.items = buf_slice(&items);
    start(true);
    assert_int_equal(step(RESTORE_BEGIN), STATUS_OK);
    assert_int_equal(ask(&a)->status, STATUS_TOO_LARGE);
    assert_int_equal(page("a", 0, 1, false), STATUS_OK);
    end();
    buf_release(&head);
    buf_release(&items);
    free(key);
}

/* Would break: a record is skipped or duplicated; or versions go backward, so a
 * new lock holder looks like an older one. */
TEST(a_group_gets_each_page_once)
{
    const struct operation set = {.op = OP_SET, .key = slice_str("a"),
                                  .value = slice_str("new")};

    start(true);
    assert_int_equal(get("a")->status, STATUS_UNAVAILABLE);
    assert_non_null(asking.reply.detail);
    assert_int_equal(stands().phase, RESTORE_NOTHING);
    assert_int_equal(page("a", 0, 1, false), STATUS_NOT_MET);
    assert_int_equal(step(RESTORE_BEGIN), STATUS_OK);
    assert_int_equal(step(RESTORE_BEGIN), STATUS_OK);
    assert_int_equal(page("a", 0, 1, false), STATUS_OK);
    assert_int_equal(page("a", 0, 1, false), STATUS_NOT_MET);
    assert_int_equal(step(RESTORE_TAKE), STATUS_NOT_MET);
    assert_int_equal(stands().phase, RESTORE_COPYING);
    assert_int_equal(stands().at.data[4], 1);
    assert_int_equal(page("b", 1, 2, true), STATUS_OK);
    assert_int_equal(stands().phase, RESTORE_WHOLE);
    assert_int_equal(step(RESTORE_TAKE), STATUS_OK);
    /* The restore is done only after a second RESTORE_TAKE. */
    assert_int_equal(stands().phase, RESTORE_WHOLE);
    assert_int_equal(step(RESTORE_TAKE), STATUS_OK);
    assert_int_equal(stands().phase, RESTORE_DONE);
    assert_int_equal(get("a")->status, STATUS_UNAVAILABLE);
    assert_int_equal(change((struct map_change){.kind = MAP_RESTORED,
                                                .value = 9}), STATUS_OK);
    trial_wait(&t, 5000, serves, NULL, "all nodes to know");
    assert_int_equal(get("b")->status, STATUS_OK);
    assert_int_equal(asking.reply.version, 77);
    assert_slice(asking.reply.value, "back");
    assert_int_equal(ask_op(trial_elect(&t, 1), "", set, NULL)->status,
                     STATUS_OK);
    assert_true(asking.reply.version > ABOVE);
    assert_int_equal(step(RESTORE_BEGIN), STATUS_DENIED);
    end();
}

/* Would break: a cluster in use could be overwritten. */
TEST(a_cluster_in_use_takes_nothing)
{
    start(false);
    assert_int_equal(step(RESTORE_BEGIN), STATUS_DENIED);
    assert_int_equal(page("a", 0, 1, true), STATUS_DENIED);
    assert_int_equal(change((struct map_change){.kind = MAP_RESTORED}),
                     STATUS_INVALID);
    end();
}

/* Would break: the leader logs useless sweeps of overdue keys after each page,
 * or forgets these keys when the restore ends. */
TEST(sweeps_wait_for_the_end_of_a_restore)
{
    const uint8_t overdue[24] = {LAYOUT_VALUE_FORMAT, [4] = 1, [12] = 2};
    struct restore_request a = {.what = RESTORE_PAGE, .group = 1,
                                .flags = RESTORE_LAST};
    struct buf items = {0};
    const struct expiry *expiry;
    uint64_t applied;

    start(true);
    trial_run(&t, 5000); /* lets leadership settle */
    copy_item_append(&(struct copy_item){COPY_RECORD, 0,
                                         slice_of("d\0\0\0\0k", 6),
                                         slice_of(overdue, sizeof overdue)},
                     &items);
    a.items = buf_slice(&items);
    assert_int_equal(step(RESTORE_BEGIN), STATUS_OK);
    applied = trial_replica(trial_elect(&t, 1), 1)->applied;
    assert_int_equal(ask(&a)->status, STATUS_OK);
    trial_run(&t, 500);
    assert_int_equal(trial_replica(trial_elect(&t, 1), 1)->applied,
                     applied + 1);
    assert_int_equal(step(RESTORE_TAKE), STATUS_OK);
    trial_run(&t, 500);
    expiry = &trial_replica(trial_elect(&t, 1), 1)->machine.expiry;
    assert_int_equal(expiry->next_due, UINT64_MAX);
    buf_release(&items);
    trial_release(&t);
    asking_end();
}

static enum status keyspace(struct sim_node *n, enum keyspace_action action)
{
    struct operation o = {.op = OP_KEYSPACE, .key = slice_str("foo")};
    struct buf value = {0};
    enum status st;

    keyspace_change_encode(&(struct keyspace_change){.action = action}, &value);
    o.value = buf_slice(&value);
    st = ask_op(n, "", o, NULL)->status;
    buf_release(&value);
    return st;
}

/* Would break: a keyspace ID from the backup is reassigned or purged before its
 * keys are restored. */
TEST(keyspaces_wait_for_the_backup)
{
    const struct map_change foo = {.kind = MAP_RESTORE_KEYSPACE,
                                   .keyspace = {.id = 1, .name = "foo"}};
    struct sim_node *door;

    start(true);
    trial_run(&t, 5000); /* lets leadership settle */
    door = trial_other(&t, trial_elect(&t, 0));
    assert_int_equal(keyspace(door, KEYSPACE_CREATE), STATUS_UNAVAILABLE);
    assert_non_null(asking.reply.detail);
    assert_int_equal(change(foo), STATUS_OK);
    trial_run(&t, 1000);
    assert_int_equal(keyspace(door, KEYSPACE_DROP), STATUS_UNAVAILABLE);
    assert_int_equal(change((struct map_change){.kind = MAP_RESTORED}),
                     STATUS_OK);
    assert_int_equal(keyspace(door, KEYSPACE_DROP), STATUS_OK);
    end();
}

/* Would break: the restore silently skips a keyspace's records, because an
 * earlier release let a keyspace with the same ID be dropped. */
TEST(a_purged_keyspace_id_blocks_a_restore)
{
    const struct map_change bar = {.kind = MAP_RESTORE_KEYSPACE,
                                   .keyspace = {.id = 1, .name = "bar"}};

    start(true);
    keyspaces_purged(&trial_replica(trial_elect(&t, 1), 1)->machine.keyspaces,
                     1);
    assert_int_equal(step(RESTORE_STATE), STATUS_OK);
    assert_int_equal(change(bar), STATUS_OK);
    trial_run(&t, 1000);
    assert_int_equal(step(RESTORE_STATE), STATUS_DENIED);
    assert_int_equal(step(RESTORE_TAKE), STATUS_DENIED);
    trial_release(&t);
    asking_end();
}

/* Would break: a partial restore is served as if it were complete. */
TEST(no_recovery_ends_a_restore)
{
    start(true);
    assert_int_equal(change((struct map_change){
                         .kind = (enum map_change_kind)MAP_GROUP_SEAL,
                         .group = 1}), STATUS_DENIED);
    end();
}

static bool has_settled(struct trial *x, void *arg UNUSED)
{
    return trial_replica(trial_elect(x, 1), 1)->machine.move.last >
           RESTORE_MOVE;
}

/* Would break: a partial restore counts as complete, because an earlier release
 * let the group be recovered from a lost majority during the restore. */
TEST(a_recovered_group_is_not_restored)
{
    start(true);
    assert_int_equal(step(RESTORE_BEGIN), STATUS_OK);
    assert_int_equal(page("a", 0, 1, false), STATUS_OK);
    trial_replica(trial_elect(&t, 1), 1)->settle = RESTORE_MOVE + 1;
    trial_wait(&t, 5000, has_settled, NULL, "an OP_RECOVER");
    assert_int_equal(step(RESTORE_STATE), STATUS_DENIED);
    trial_release(&t);
    asking_end();
}
