/* test_cmd_restore.c - the command restore, against real daemons. */
#include "tests/unit/client/cli/backup_rig.h"
#include "tests/unit/client/cli/run_cli.h"

#include "client/cli/backup/backup_dir.h"
#include "proto/op/keyspace.h"
#include "proto/slot.h"

/* Retries a read until the error says that the cluster awaits a restore. The
 * reason is missing if the timeout expires with a request in flight. */
static void wait_for_reason(struct daemon *d)
{
    static char said[RIG_TEXT];

    do
        assert_int_equal(daemon_cli(d, said, sizeof said, "--timeout", "1000",
                                    "get", "k1", NULL), 3);
    while (!strstr(said, "is waiting for `coatcheck restore`"));
}

#define FIXTURE_TEST(f) TEST_WITH(f, scratch_setup, scratch_teardown)

/* Breaks if a backup cannot be restored, or the cluster serves clients before
 * it has its keys, so that an application recreates them. */
FIXTURE_TEST(a_new_cluster_gets_all)
{
    const char *path = path_of(*state, "b");
    struct daemon *d;

    SAYS(shared, 0, NULL, "keyspace", "create", "limited",
         "--keys-max", "10", "--multi-key", "per-key");
    SAYS(shared, 0, NULL, "-k", "limited", "set", "a", "1");
    SAYS(shared, 0, NULL, "backup", path);
    d = rig_waiting("5");
    wait_for_reason(d);
    SAYS(d, 4, "is waiting for `coatcheck restore`", "group", "remove", "5");
    SAYS(d, 0, "301 keys restored into 5 groups", "restore", path);
    rig_has_all(d);
    SAYS(d, 0, "1", "-k", "limited", "get", "a");
    SAYS(d, 0, "limited", "keyspace", "list");
    SAYS(d, 0, "per-key", "keyspace", "list");
    SAYS(d, 0, "atomic", "keyspace", "list"); /* the keyspace "default" */
    SAYS(d, 0, NULL, "set", "k1", "another");
    SAYS(d, 0, "nothing was changed", "restore", path);
    SAYS(d, 0, "another", "get", "k1");
    path = path_of(*state, "other");
    SAYS(shared, 0, NULL, "backup", path);
    SAYS(d, 4, "this cluster is in use", "restore", path);
    rig_end(d);
}

/* Breaks if a partial backup is served as if it were complete. */
FIXTURE_TEST(a_damaged_one_changes_nothing)
{
    const char *path = path_of(*state, "b"), *file = path_of(path, "group-1");
    struct daemon *d;

    SAYS(shared, 0, NULL, "backup", path);
    file_flip(file, (size_t)file_size(file) / 2);
    d = rig_waiting("1");
    SAYS(d, 4, "group 1, chunk 1 of 1 is damaged", "restore", path);
    SAYS(d, 4, "nothing was restored", "restore", path);
    file_flip(file, (size_t)file_size(file) / 2);
    SAYS(d, 0, "keys restored", "restore", path);
    rig_has_all(d);
    rig_end(d);
    SAYS(shared, 4, "this cluster is in use", "restore", path);
}

/* Returns fake nodes that await a restore. They stand in for nodes of an
 * earlier release. */
static struct nodes *waiting_nodes(void)
{
    struct nodes *t = nodes_prepare(1);

    t->f.map->restoring = true;
    t->f.nodes[0].mode = FAKE_FORWARD;
    return t;
}

/* Asserts that the restore fails with the message `words` and leaves the map
 * unchanged. Stops the nodes. */
static void must_refuse(struct nodes *t, const char *path, const char *words)
{
    uint64_t epoch = t->f.map->epoch;
    struct run *r;

    fake_thread_start(&t->f);
    r = RUN("-e", t->f.endpoints, "restore", path);
    fake_thread_pause(&t->f);
    assert_has(r->err, words);
    assert_has(r->err, "create a new cluster");
    assert_int_equal(r->code, 4);
    assert_int_equal(t->f.map->epoch, epoch);
    free(r);
    nodes_stop(t);
}

/* Breaks if the operator drops a conflicting keyspace, and the backup's
 * keyspace with the same ID is then restored empty. */
FIXTURE_TEST(a_cluster_that_has_given_an_id_is_refused)
{
    const struct keyspace_change create = {.action = KEYSPACE_CREATE};
    const char *path = path_of(*state, "b");
    struct nodes *t;
    uint32_t id;

    SAYS(shared, 0, NULL, "keyspace", "create", "bar");
    SAYS(shared, 0, NULL, "backup", path);
    t = waiting_nodes();
    assert_int_equal(keyspace_apply(t->f.map, slice_str("foo"), &create, &id),
                     STATUS_OK);
    must_refuse(t, path, "a keyspace that conflicts");
    t = waiting_nodes();
    /* Simulate a keyspace that used up an ID and was then dropped. */
    t->f.map->next_keyspace = 2;
    must_refuse(t, path, "a keyspace that conflicts");
}

/* Breaks if a restore continues after `coatcheck recover`: partly restored
 * groups could report completion, and the cluster would start serving. */
FIXTURE_TEST(a_cluster_that_was_recovered_is_refused)
{
    const char *path = path_of(*state, "b");
    struct nodes *t;

    SAYS(shared, 0, NULL, "backup", path);
    t = waiting_nodes();
    t->f.map->recovered = t->f.map->epoch;
    must_refuse(t, path, "was recovered");
}

/* Rewrites the manifest as if its map predated the keyspace `name`, which must
 * be the newest keyspace of its kind. */
static void unlist(const char *path, const char *name, uint64_t recovered)
{
    struct backup_dir d;
    struct map_keyspace *k;

    assert_true(backup_dir_open(&d, path));
    for (k = d.m.keyspaces; strcmp(k->name, name) != 0; k++)
        ;
    --*(keyspace_is_together(k->id) ? &d.m.next_together : &d.m.next_keyspace);
    d.m.n_keyspaces--;
    memmove(k, k + 1,
            (size_t)(d.m.keyspaces + d.m.n_keyspaces - k) * sizeof *k);
    d.m.recovered = recovered;
    assert_true(backup_dir_finish(&d));
    backup_dir_close(&d);
}

/* Breaks if a keyspace's keys are silently discarded. */
FIXTURE_TEST(keys_of_an_unlisted_keyspace_are_not_passed_over)
{
    char path[PATH_MAX];
    struct daemon *d = rig_waiting("1");

    snprintf(path, sizeof path, "%s/b", (const char *)*state);
    SAYS(shared, 0, NULL, "keyspace", "create", "young");
    SAYS(shared, 0, NULL, "keyspace", "create", "one", "--together");
    SAYS(shared, 0, NULL, "-k", "young", "mset", "a", "1", "b", "2");
    SAYS(shared, 0, NULL, "-k", "one", "set", "a", "1");
    SAYS(shared, 0, NULL, "backup", path);
    SAYS(shared, 0, "is intact", "backup", "verify", path);
    unlist(path, "young", 0);
    SAYS(shared, 4, "2 keys in keyspaces that", "backup", "verify", path);
    unlist(path, "one", 0);
    SAYS(d, 4, "3 keys in keyspaces that", "restore", path);
    SAYS(d, 0, "3 keys in keyspaces that", "restore", path, "--skip-unlisted");
    rig_has_all(d);
    rig_end(d);
    /* After a recovery, keys of unlisted keyspaces are legitimate, so verify
     * reports them but succeeds. */
    snprintf(path, sizeof path, "%s/recovered", (const char *)*state);
    SAYS(shared, 0, NULL, "backup", path);
    unlist(path, "one", 7);
    SAYS(shared, 0, "1 key in keyspaces that", "backup", "verify", path);
}

TEST_GROUP(rig_start, stop_shared)
