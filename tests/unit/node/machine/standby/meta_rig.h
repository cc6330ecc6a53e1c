/* meta_rig.h - the meta machines of a primary, east, and its standby, west. */
#ifndef TESTS_UNIT_NODE_MACHINE_STANDBY_META_RIG_H
#define TESTS_UNIT_NODE_MACHINE_STANDBY_META_RIG_H

#include "tests/unit/node/core/machine_rig.h"

#include "node/machine/standby/role_log.h"
#include "proto/auth/access_change.h"
#include "proto/base/invariant.h"
#include "proto/op/keyspace.h"
#include "tests/unit/proto/map_sample.h"

#define META_TEST(f) TEST_WITH(f, meta_setup, meta_teardown)
#define ASK(rig, what, ...)                                                    \
    meta_ask(rig, (struct standby_request){.kind = STANDBY_##what, __VA_ARGS__})
#define OK(x) assert_int_equal(x, STATUS_OK)
#define REFUSED(x) assert_int_equal(x, STATUS_NOT_MET)

enum { AGENT = 7, INTERVAL_MS = 250 };

static struct rig east, west;
static struct buf value, catalog;
static uint64_t now;

/* Applies an operation with `value`, and clears that. */
static inline enum status meta_run(struct rig *r, enum op op, const char *key,
                                   uint64_t argument)
{
    const struct operation o = {.op = op, .key = slice_str(key),
                                .argument = argument,
                                .value = buf_slice(&value)};

    buf_clear(&value);
    return rig_do(r, ++now, o)->status;
}

/* Defaults to the current epoch, the usual agent and the right cluster ID. */
static inline enum status meta_ask(struct rig *r, struct standby_request q)
{
    const struct rig *named =
        r == &west || standby_kind_takes_lease(q.kind) ? &east : &west;

    q.epoch = q.epoch ? q.epoch : r->m.map->role.epoch;
    q.agent = q.agent ? q.agent : AGENT;
    q.timeout_ms = 1000;
    if (!q.cluster[0])
        memcpy(q.cluster, named->m.map->cluster, ID_BYTES);
    standby_request_encode(&q, &value);
    return meta_run(r, OP_CUT_LOG, "", CUT_LOG_REQUEST);
}

static inline enum status meta_archive(struct rig *r, enum archive_kind kind)
{
    const struct archive_request q = {.kind = kind, .interval_ms = INTERVAL_MS};

    archive_request_encode(&q, &value);
    return meta_run(r, OP_CUT_LOG, "", CUT_LOG_REQUEST);
}

static inline enum status meta_keyspace(struct rig *r, const char *name,
                                        struct keyspace_change c)
{
    keyspace_change_encode(&c, &value);
    return meta_run(r, OP_KEYSPACE, name, 0);
}

/* Releases `body`. */
static inline enum status meta_access(struct rig *r,
                                      enum access_change_kind kind,
                                      struct buf *body)
{
    const struct access_change c = {.kind = kind, .body = buf_slice(body),
                                    .epoch = r->m.map->access_epoch};

    access_change_encode(&c, &value);
    buf_release(body);
    return meta_run(r, OP_ACCESS, "-", 0);
}

static inline enum status meta_add_admin(struct rig *r, const char *name)
{
    const struct access_user user = {.name = slice_str(name), .n_roles = 1,
                                     .roles = {slice_str("admin")}};
    struct buf body = {0};

    access_user_encode(&user, &body);
    return meta_access(r, ACCESS_USER_PUT, &body);
}

static inline struct slice catalog_of(const struct rig *r)
{
    buf_clear(&catalog);
    archive_catalog_encode(r->m.map, buf_slice(&r->m.access), &catalog);
    return buf_slice(&catalog);
}

static inline const struct standby_state *state_of(const struct rig *r)
{
    return role_log_state(&r->m);
}

/* The cut `n` of east, whose ID is also `n`. */
static inline struct standby_position at(uint64_t n)
{
    return (struct standby_position){"000001-00000000", {n, n, n}, n << 20, n};
}

static inline void open_west(void)
{
    OK(ASK(&west, OPEN, .position = at(1), .catalog = catalog_of(&east)));
}

static inline void meta_init(struct rig *r, uint8_t id)
{
    rig_init(r, 1);
    r->m.group = 0;
    r->m.map = sample_map(3, 2, 3);
    r->m.map->cluster[0] = id;
}

static inline int meta_setup(void **state UNUSED)
{
    invariants_enabled = true;
    meta_init(&east, 'e');
    meta_init(&west, 'w');
    west.m.map->restoring = true;
    west.m.map->role = (struct map_role){.kind = CLUSTER_STANDBY, .epoch = 1};
    now = UINT64_C(1800000000000);
    return (int)meta_archive(&east, ARCHIVE_START);
}

static inline int meta_teardown(void **state UNUSED)
{
    rig_release(&east);
    rig_release(&west);
    buf_release(&value);
    buf_release(&catalog);
    return 0;
}

#endif
