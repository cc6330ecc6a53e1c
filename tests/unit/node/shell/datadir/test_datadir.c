/* test_datadir.c - a data directory knows who it is, and says what is wrong. */
#include "tests/unit/node/shell/scratch.h"

#include <fcntl.h>
#include <grp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/shell/datadir/datadir.h"
#include "proto/base/crc.h"

/* In the files: u16 level at 6, u32 crc of all else at 8, the rest from 12. */
enum { AT_LEVEL = 6, AT_CRC = 8, AT_REST = 12, AT_INIT = AT_REST + 24 };

static enum status open_dir(struct datadir *d, const char *path, char *error)
{
    error[0] = 0;
    return datadir_open_at(d, path, true, NULL, error);
}

static void must_open(struct datadir *d, const char *path)
{
    char error[DATADIR_ERROR_SIZE];
    enum status st = open_dir(d, path, error);

    if (st != STATUS_OK)
        fail_msg("%s: %s", status_name(st), error);
}

/* It must be refused with this status and a line that names both. */
static void must_refuse(const char *path, enum status want, const char *what)
{
    char error[DATADIR_ERROR_SIZE];
    struct datadir d;

    assert_int_equal(open_dir(&d, path, error), want);
    must_say(error, path);
    must_say(error, what);
    assert_null(strchr(error, '\n'));
}

/* From which a damaged file would heal. */
static void drop_copy(const char *dir, const char *name)
{
    assert_int_equal(unlink(path_of(path_of(dir, "copies"), name)), 0);
}

/* The file's checksum after it was changed on purpose. */
static void reseal(const char *path)
{
    struct buf b;

    file_get(path, &b);
    put_u32(b.data + AT_CRC, crc32c(crc32c(0, b.data, AT_CRC), b.data + AT_REST,
                                   b.size - AT_REST));
    file_put(path, buf_slice(&b));
    buf_release(&b);
}

static void set_level(const char *path, uint16_t level)
{
    struct buf b;

    file_get(path, &b);
    put_u16(b.data + AT_LEVEL, level);
    file_put(path, buf_slice(&b));
    buf_release(&b);
    reseal(path);
}

static struct cluster_map *map_for(const struct datadir *d, uint8_t cluster)
{
    struct map_node node = {.id = 1, .client_address = "127.0.0.1:1",
                            .peer_address = "127.0.0.1:2"};
    struct map_plan plan = {.nodes = &node, .n_nodes = 1, .data_groups = 2};
    struct cluster_map *map;
    const char *why;

    memset(plan.cluster, cluster, ID_BYTES);
    memcpy(node.directory, d->directory, ID_BYTES);
    assert_int_equal(map_initial(&plan, &map, &why), STATUS_OK);
    return map;
}

/* As cluster init's first step does it. */
static void accept_cluster(struct datadir *d, uint8_t cluster)
{
    struct cluster_map *map = map_for(d, cluster);

    memcpy(d->cluster, map->cluster, ID_BYTES);
    assert_int_equal(datadir_save_map(d, map), STATUS_OK);
    assert_int_equal(datadir_save_init(d, INIT_STATE_ACCEPTED), STATUS_OK);
    map_free(map);
}

/* A closed directory that belongs to a cluster. */
static void make_accepted(const char *path)
{
    struct datadir d;

    must_open(&d, path);
    accept_cluster(&d, 7);
    datadir_close(&d);
}

#define FIXTURE_TEST(f) TEST_WITH(f, scratch_setup, scratch_teardown)

/* Would break: the first start of a node; two nodes with one identity. */
FIXTURE_TEST(fresh_directories_are_blank_and_differ)
{
    struct datadir a, b;

    must_open(&a, path_of(*state, "a"));
    must_open(&b, path_of(*state, "b"));
    assert_int_equal(a.init, INIT_STATE_BLANK);
    assert_int_equal(a.lineage.count, 1);
    assert_null(a.map);
    assert_true(a.fsync_us > 0);
    assert_memory_not_equal(a.directory, b.directory, ID_BYTES);
    assert_false(file_exists(path_of(*state, "a/fsync.probe")));
    datadir_close(&a);
    datadir_close(&b);
}

/* Would break: peers refuse a boot counter that does not grow, or take an old
 * process of this node for the new one. */
FIXTURE_TEST(every_open_counts_a_boot_of_the_same_directory)
{
    uint8_t id[ID_BYTES];
    struct datadir d;

    must_open(&d, *state);
    memcpy(id, d.directory, ID_BYTES);
    datadir_close(&d);
    for (unsigned boot = 2; boot < 5; boot++) {
        must_open(&d, *state);
        assert_int_equal(d.lineage.count, boot);
        assert_memory_equal(d.directory, id, ID_BYTES);
        datadir_close(&d);
    }
}

/* Would break: after a restart the node would not know its cluster, and a
 * second cluster init could take it. */
FIXTURE_TEST(accepted_cluster_and_map_come_back)
{
    struct cluster_map *map;
    struct datadir d;

    make_accepted(*state);
    must_open(&d, *state);
    assert_int_equal(d.init, INIT_STATE_ACCEPTED);
    assert_int_equal(d.cluster[0], 7);
    assert_non_null(d.map);
    assert_int_equal(d.map->n_groups, 3);
    assert_non_null(map_node_of_directory(d.map, d.directory));

    map = map_copy(d.map);
    map_activate(map);
    assert_int_equal(datadir_save_map(&d, map), STATUS_OK);
    assert_int_equal(datadir_save_init(&d, INIT_STATE_ACTIVE), STATUS_OK);
    map_free(map);
    datadir_close(&d);
    must_open(&d, *state);
    assert_int_equal(d.init, INIT_STATE_ACTIVE);
    assert_int_equal(d.map->epoch, 2);
    assert_int_equal(d.lineage.count, 3);
    datadir_close(&d);
}

/* Would break: saving the map that is in use would free it. */
FIXTURE_TEST(saving_the_own_map_again_keeps_it)
{
    struct datadir d;

    must_open(&d, *state);
    accept_cluster(&d, 7);
    assert_int_equal(datadir_save_map(&d, d.map), STATUS_OK);
    assert_int_equal(d.map->n_nodes, 1);
    datadir_close(&d);
}

/* Would break: two daemons writing one log. The lock is between processes, so
 * a child has to try. */
FIXTURE_TEST(second_process_is_refused_and_told_the_first)
{
    char pid_text[32], error[DATADIR_ERROR_SIZE];
    struct datadir d, second;
    pid_t pid;
    int how;

    must_open(&d, *state);
    snprintf(pid_text, sizeof pid_text, "(pid %d)", (int)getpid());
    pid = fork();
    assert_true(pid >= 0);
    if (!pid)
        _exit(open_dir(&second, *state, error) == STATUS_BUSY &&
                      strstr(error, pid_text) && strstr(error, *state)
                  ? 0
                  : 1);
    assert_int_equal(waitpid(pid, &how, 0), pid);
    assert_int_equal(how, 0);
    datadir_close(&d);
    must_open(&d, *state); /* the refused one left it usable, and uncounted */
    assert_int_equal(d.lineage.count, 2);
    datadir_close(&d);
}

/* Would break: a flipped bit anywhere in the identity would be believed: a
 * wrong boot counter, another directory's id. */
FIXTURE_TEST(damaged_identity_is_refused_at_every_byte)
{
    const char *file = path_of(*state, "identity");
    struct datadir d;
    size_t size;

    must_open(&d, *state);
    datadir_close(&d);
    drop_copy(*state, "identity");
    size = (size_t)file_size(file);
    for (size_t at = 0; at < size; at++) {
        char error[DATADIR_ERROR_SIZE];
        enum status st;
        file_flip(file, at);
        st = open_dir(&d, *state, error);
        if (st != STATUS_CORRUPT)
            fail_msg("byte %zu: %s", at, status_name(st));
        must_say(error, "identity is damaged or missing");
        file_flip(file, at);
    }
    must_open(&d, *state);
    assert_int_equal(d.lineage.count, 2); /* no failed open was counted */
    datadir_close(&d);
}

/* Would break: a file cut by a crash of the file system would be read beyond
 * its end, or believed in part. */
FIXTURE_TEST(cut_or_longer_identity_is_refused)
{
    const char *file = path_of(*state, "identity");
    struct datadir d;
    struct buf b;

    must_open(&d, *state);
    datadir_close(&d);
    drop_copy(*state, "identity");
    file_get(file, &b);
    for (size_t size = 0; size < b.size; size += 5) {
        file_put(file, slice_of(b.data, size));
        if (size > AT_REST)
            reseal(file);
        must_refuse(*state, STATUS_CORRUPT, "identity");
    }
    buf_u8(&b, 0);
    file_put(file, buf_slice(&b));
    reseal(file);
    must_refuse(*state, STATUS_CORRUPT, "identity");
    buf_release(&b);
}

/* Would break: an older program would guess at what a newer one wrote. */
FIXTURE_TEST(files_of_a_newer_version_are_named)
{
    make_accepted(*state);
    set_level(path_of(*state, "map"), FEATURE_LEVEL + 1);
    must_refuse(*state, STATUS_WRONG_VERSION, "newer version (map)");
    set_level(path_of(*state, "map"), 1);
    set_level(path_of(*state, "identity"), FEATURE_LEVEL + 1);
    must_refuse(*state, STATUS_WRONG_VERSION, "newer version (identity)");
}

/* Checks the level in the headers of a file and of its copy. */
static void must_have_level(const char *dir, const char *name, unsigned level)
{
    for (unsigned copy = 0; copy < 2; copy++) {
        struct buf b;
        file_get(path_of(copy ? path_of(dir, "copies") : dir, name), &b);
        assert_int_equal(get_u16(b.data + AT_LEVEL), level);
        buf_release(&b);
    }
}

static void save_map_at(struct datadir *d, unsigned level)
{
    struct cluster_map *map = map_for(d, 7);

    map->level = level;
    memcpy(d->cluster, map->cluster, ID_BYTES);
    assert_int_equal(datadir_save_map(d, map), STATUS_OK);
    map_free(map);
}

/* Breaks if a release can open a directory above its level, or cannot open one
 * at its level. */
FIXTURE_TEST(a_directory_is_sealed_at_its_maps_level)
{
    struct datadir d;

    must_open(&d, *state);
    save_map_at(&d, 10);
    assert_int_equal(datadir_save_init(&d, INIT_STATE_ACTIVE), STATUS_OK);
    for (unsigned level = 10; level <= FEATURE_LEVEL; level++) {
        save_map_at(&d, level);
        must_have_level(*state, "identity", level == 10 ? 1 : level);
        must_have_level(*state, "map", level == 10 ? 1 : level);
    }
    assert_int_equal(datadir_save_init(&d, INIT_STATE_REMOVED), STATUS_OK);
    must_have_level(*state, "identity", FEATURE_LEVEL);
    assert_int_equal(datadir_seal(&d, FEATURE_LEVEL + 1), STATUS_WRONG_VERSION);
    datadir_close(&d);
}

/* Breaks if a restart or an older map removes a seal that came from a peer, or
 * if an identity from an old backup does. */
FIXTURE_TEST(a_seal_lasts)
{
    struct datadir d;
    struct buf unsealed;

    must_open(&d, *state);
    save_map_at(&d, 10);
    assert_int_equal(datadir_save_init(&d, INIT_STATE_ACTIVE), STATUS_OK);
    file_get(path_of(*state, "identity"), &unsealed);
    assert_int_equal(datadir_seal(&d, FEATURE_LEVEL), STATUS_OK);
    save_map_at(&d, 10);
    datadir_close(&d);
    must_open(&d, *state);
    must_have_level(*state, "identity", FEATURE_LEVEL);
    save_map_at(&d, FEATURE_LEVEL);
    datadir_close(&d);

    file_put(path_of(*state, "identity"), buf_slice(&unsealed));
    must_open(&d, *state);
    must_have_level(*state, "identity", FEATURE_LEVEL);
    datadir_close(&d);
    buf_release(&unsealed);
}

/* Breaks if a node that left an unfinished cluster seals its next one. */
FIXTURE_TEST(a_blank_directory_has_no_seal)
{
    struct datadir d;

    must_open(&d, *state);
    accept_cluster(&d, 1);
    must_have_level(*state, "identity", FEATURE_LEVEL);
    assert_int_equal(datadir_save_init(&d, INIT_STATE_BLANK), STATUS_OK);
    must_have_level(*state, "identity", 1);
    save_map_at(&d, 10);
    assert_int_equal(datadir_save_init(&d, INIT_STATE_ACTIVE), STATUS_OK);
    must_have_level(*state, "identity", 1);
    datadir_close(&d);
}

/* Would break: a state that no program of ours writes would index beyond the
 * list of their names. */
FIXTURE_TEST(unknown_init_state_is_damage)
{
    const char *file = path_of(*state, "identity");
    struct datadir d;
    struct buf b;

    must_open(&d, *state);
    datadir_close(&d);
    drop_copy(*state, "identity");
    for (unsigned i = 0; i < 3; i++) {
        static const uint64_t states[] = {INIT_STATE_REMOVED + 1, 1u << 31,
                                          (uint64_t)1 << 32};
        file_get(file, &b);
        put_u64(b.data + AT_INIT, states[i]);
        file_put(file, buf_slice(&b));
        buf_release(&b);
        reseal(file);
        must_refuse(*state, STATUS_CORRUPT, "identity");
    }
}

/* Would break: without its identity a directory would come up as a new node,
 * and forget what its replicas have voted and acknowledged. */
FIXTURE_TEST(missing_identity_beside_data_is_refused)
{
    static const char *const left[] = {"wal", "groups", "map"};
    struct datadir d;

    for (unsigned i = 0; i < ARRAY_LEN(left); i++) {
        const char *dir = path_of(*state, left[i]);
        const char *kept = path_of(dir, left[i]);
        must_open(&d, dir);
        datadir_close(&d);
        assert_int_equal(mkdir(kept, 0700), 0);
        must_open(&d, dir); /* with its identity all is well */
        datadir_close(&d);
        assert_int_equal(unlink(path_of(dir, "identity")), 0);
        drop_copy(dir, "identity");
        must_refuse(dir, STATUS_CORRUPT, "identity");
        assert_false(file_exists(path_of(dir, "identity")));
    }
}

/* Would break: the cold start would follow a damaged map. */
FIXTURE_TEST(damaged_or_missing_map_is_refused)
{
    const char *file = path_of(*state, "map");
    struct datadir d;
    struct buf b;

    make_accepted(*state);
    drop_copy(*state, "map");
    file_get(file, &b);
    for (size_t at = AT_REST; at < b.size; at += 211) {
        file_flip(file, at);
        must_refuse(*state, STATUS_CORRUPT, "map is damaged or missing");
        file_flip(file, at);
    }
    file_put(file, slice_of(b.data, b.size / 2));
    reseal(file); /* whole by its checksum, and still not a map */
    must_refuse(*state, STATUS_CORRUPT, "map");
    file_put(file, slice_of(b.data, 3));
    must_refuse(*state, STATUS_CORRUPT, "map");
    assert_int_equal(unlink(file), 0);
    must_refuse(*state, STATUS_CORRUPT, "map");
    file_put(file, buf_slice(&b));
    must_open(&d, *state);
    datadir_close(&d);
    buf_release(&b);
}

/* Would break: one bad block would take a node out whose log and replicas are
 * whole. */
FIXTURE_TEST(a_damaged_or_missing_file_heals_from_its_copy)
{
    static const char *const names[] = {"identity", "map", "lineage"};
    struct datadir d;
    uint8_t id[ID_BYTES];
    uint64_t boots = 1;

    make_accepted(*state);
    must_open(&d, *state);
    memcpy(id, d.directory, ID_BYTES);
    datadir_close(&d);
    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        const char *file = path_of(*state, names[i]);
        const char *copy = path_of(path_of(*state, "copies"), names[i]);
        for (unsigned how = 0; how < 4; how++) {
            const char *which = how < 2 ? file : copy;
            if (how % 2)
                file_flip(which, AT_REST + 1);
            else
                assert_int_equal(unlink(which), 0);
            must_open(&d, *state);
            assert_memory_equal(d.directory, id, ID_BYTES);
            assert_int_equal(d.lineage.count, 2 + boots++);
            assert_int_equal(d.lineage.n, d.lineage.count);
            assert_non_null(d.map);
            datadir_close(&d);
            assert_true(file_exists(file));
            assert_true(file_exists(copy));
        }
    }
}

/* Would break: a node would be out although all but its name is there, and the
 * map has that. */
FIXTURE_TEST(a_lost_identity_is_taken_from_the_map)
{
    char error[DATADIR_ERROR_SIZE];
    struct cluster_map *map;
    struct datadir d;
    uint8_t id[ID_BYTES];

    must_open(&d, *state);
    memcpy(id, d.directory, ID_BYTES);
    accept_cluster(&d, 7);
    map = map_copy(d.map);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(unlink(path_of(*state, "identity")), 0);
        drop_copy(*state, "identity");
        datadir_close(&d);
        assert_int_equal(datadir_open_at(&d, *state, true, "127.0.0.1:3",
                                         error), STATUS_CORRUPT);
        assert_int_equal(datadir_open_at(&d, *state, true, "127.0.0.1:2",
                                         error),
                         i ? STATUS_OK : STATUS_CORRUPT);
        if (i)
            break;
        /* Its replicas may not be there yet: only ACTIVE ones count. */
        must_say(error, "identity is damaged or missing");
        map_activate(map);
        d = (struct datadir){.lock_fd = -1};
        snprintf(d.path, sizeof d.path, "%s", (char *)*state);
        assert_int_equal(datadir_save_map(&d, map), STATUS_OK);
        file_put(path_of(*state, "identity"), slice_str(""));
        file_put(path_of(*state, "copies/identity"), slice_str(""));
    }
    assert_memory_equal(d.directory, id, ID_BYTES);
    assert_int_equal(d.cluster[0], 7);
    assert_int_equal(d.init, INIT_STATE_ACTIVE);
    assert_int_equal(d.lineage.count, 2);
    assert_int_equal(d.lineage.n, 2); /* by which the others know it */
    datadir_close(&d);
    map_free(map);
}

/* Would break: the message tells to put back the identity from any backup; an
 * old count in it must not make the node an older copy of itself. */
FIXTURE_TEST(an_identity_from_a_backup_goes_on_counting)
{
    const char *file = path_of(*state, "identity");
    struct datadir d;
    struct buf b;

    must_open(&d, *state);
    datadir_close(&d);
    file_get(file, &b);
    for (unsigned i = 0; i < 3; i++) {
        must_open(&d, *state);
        datadir_close(&d);
    }
    file_put(file, buf_slice(&b));
    must_open(&d, *state);
    assert_int_equal(d.lineage.count, 5);
    assert_int_equal(d.lineage.n, 5);
    datadir_close(&d);
    buf_release(&b);
}

/* Would break: who was refused would come back by a restart; and nobody could
 * ever end it. */
FIXTURE_TEST(a_refusal_lasts_until_somebody_decides)
{
    char error[DATADIR_ERROR_SIZE];
    struct datadir d;

    must_open(&d, *state);
    d.lineage.refused = true;
    d.lineage.met = (struct boot){.count = 20, .number = 1};
    assert_int_equal(datadir_save_lineage(&d), STATUS_OK);
    datadir_close(&d);
    must_open(&d, *state);
    assert_true(d.lineage.refused);
    assert_int_equal(d.lineage.count, 2);
    assert_int_equal(datadir_decide(&d, error), STATUS_OK);
    datadir_close(&d);
    must_open(&d, *state);
    assert_false(d.lineage.refused);
    assert_int_equal(d.lineage.decisions, 1);
    assert_int_equal(d.lineage.count, 22);
    datadir_close(&d);
}

/* Would break: status would count each hour as a start; or the others would be
 * told of a boot that a restart does not know. */
FIXTURE_TEST(a_mark_is_a_boot_but_no_start)
{
    struct datadir d;
    uint64_t number;

    must_open(&d, *state);
    assert_int_equal(datadir_mark(&d), STATUS_OK);
    assert_int_equal(d.lineage.count, 2);
    assert_int_equal(d.lineage.starts, 1);
    number = d.lineage.numbers[0];
    datadir_close(&d);
    must_open(&d, *state);
    assert_int_equal(d.lineage.count, 3);
    assert_int_equal(d.lineage.starts, 2);
    assert_int_equal(d.lineage.numbers[1], number);
    number = d.lineage.numbers[0];
    scratch_remove(*state);
    assert_int_not_equal(datadir_mark(&d), STATUS_OK);
    assert_int_equal(d.lineage.count, 3);
    assert_int_equal(d.lineage.numbers[0], number);
    datadir_close(&d);
}

/* As another user, who is in no group. Gives what `run` does. */
static int as_nobody(int (*run)(const char *), const char *path)
{
    pid_t pid = fork();
    int how;

    assert_true(pid >= 0);
    if (!pid) {
        if (setgroups(0, NULL) || setgid(65534) || setuid(65534))
            _exit(99);
        _exit(run(path));
    }
    assert_int_equal(waitpid(pid, &how, 0), pid);
    return how;
}

static int told_the_owner(const char *path)
{
    char error[DATADIR_ERROR_SIZE];
    struct datadir d;

    return open_dir(&d, path, error) != STATUS_DENIED ||
           !strstr(error, "identity belongs to root") ||
           strstr(error, "remove");
}

/* Would break: after one start as root the node's own user would be told that
 * its data is damaged. */
FIXTURE_TEST(files_of_another_user_are_named_as_such)
{
    static const char *const own[] = {"", "lock", "wal"};
    const char *dir = path_of(*state, "data");
    struct datadir d;

    if (geteuid())
        skip();
    assert_int_equal(chmod(*state, 0755), 0);
    must_open(&d, dir);
    datadir_close(&d);
    assert_int_equal(mkdir(path_of(dir, "wal"), 0700), 0);
    for (unsigned i = 0; i < ARRAY_LEN(own); i++)
        assert_int_equal(chown(path_of(dir, own[i]), 65534, 65534), 0);
    assert_int_equal(as_nobody(told_the_owner, dir), 0);
}

/* Would break: a map copied from another cluster's node would lead this one's
 * replicas to strangers. */
FIXTURE_TEST(map_of_another_cluster_is_refused)
{
    const char *one = path_of(*state, "one"), *two = path_of(*state, "two");
    struct datadir d;

    make_accepted(one);
    must_open(&d, two);
    accept_cluster(&d, 8);
    datadir_close(&d);
    file_copy(path_of(two, "map"), path_of(one, "map"));
    drop_copy(one, "map");
    must_refuse(one, STATUS_CORRUPT, "map");
}

/* Would break: a stop between map and identity in the first step of init: the
 * node is still blank, and takes another cluster's map. */
FIXTURE_TEST(map_without_accepted_identity_counts_for_nothing)
{
    struct cluster_map *map;
    struct datadir d;

    must_open(&d, *state);
    map = map_for(&d, 9);
    assert_int_equal(datadir_save_map(&d, map), STATUS_OK);
    map_free(map);
    datadir_close(&d);
    must_open(&d, *state);
    assert_int_equal(d.init, INIT_STATE_BLANK);
    assert_null(d.map);
    accept_cluster(&d, 10);
    datadir_close(&d);
    must_open(&d, *state);
    assert_int_equal(d.map->cluster[0], 10);
    datadir_close(&d);
}

/* Would break: acknowledged writes on a disk that forgets them. */
FIXTURE_TEST(memory_file_systems_are_refused_unless_wanted)
{
    char dir[] = "/dev/shm/coat-shell.XXXXXX", error[DATADIR_ERROR_SIZE];
    struct datadir d;

    if (!dir_in_memory("/dev/shm"))
        skip();
    assert_non_null(mkdtemp(dir));
    assert_int_equal(datadir_open_at(&d, dir, false, NULL, error),
                     STATUS_DENIED);
    must_say(error, "tmpfs");
    must_say(error, dir);
    must_say(error, "--unsafe-disk");
    assert_false(file_exists(path_of(dir, "identity")));
    must_open(&d, dir);
    datadir_close(&d);
    scratch_remove(dir);
}

/* Would break: errors that do not say which directory, or a buffer overrun. */
FIXTURE_TEST(impossible_places_are_named)
{
    char error[DATADIR_ERROR_SIZE], name[4200];
    struct datadir d;

    must_refuse(path_of(*state, "no/such"), STATUS_NOT_FOUND, "no/such");
    file_put(path_of(*state, "file"), slice_str(""));
    must_refuse(path_of(*state, "file"), STATUS_IO_ERROR, "file");
    memset(name, 'x', sizeof name - 1);
    name[sizeof name - 1] = 0;
    assert_int_equal(open_dir(&d, name, error), STATUS_INVALID);
    must_say(error, "too long");
}

/* Would break: closing what could not be opened. */
FIXTURE_TEST(closing_twice_is_harmless)
{
    struct datadir d;

    must_open(&d, *state);
    datadir_close(&d);
    datadir_close(&d);
    assert_string_equal(init_state_name(INIT_STATE_BLANK), "blank");
    assert_string_equal(init_state_name(INIT_STATE_ACTIVE), "serving");
}
