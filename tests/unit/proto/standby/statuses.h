/* statuses.h - a healthy primary and its standby, for tests to change. */
#ifndef TESTS_UNIT_PROTO_STANDBY_STATUSES_H
#define TESTS_UNIT_PROTO_STANDBY_STATUSES_H

#include "tests/unit/test.h"

#include "proto/standby/standby.h"

enum { EAST = 1, WEST, NORTH };

/* There is one cut per second, and cut 100 was just taken. */
static inline struct archive_point cut(uint64_t sequence)
{
    return (struct archive_point){sequence, sequence + 7, sequence * 1000};
}

static inline struct standby_status primary_status(void)
{
    return (struct standby_status){
        .cluster = {EAST}, .role = {.lineage = {EAST}},
        .level = FEATURE_LEVEL, .settled = true,
        .archive = {.interval_ms = 1000, .now_ms = 100000, .last = 100,
                    .last_ms = 100000, .agent = 1}};
}

static inline struct standby_status following_status(void)
{
    return (struct standby_status){
        .cluster = {WEST},
        .role = {.kind = CLUSTER_STANDBY, .epoch = 1, .lineage = {EAST}},
        .level = FEATURE_LEVEL, .settled = true,
        .state = {.interval_ms = 1000, .position = {"t", cut(100)},
                  .advanced_ms = 100000, .can_write = true},
        .archive = {.now_ms = 100000, .agent = 2}};
}

static inline void set_role(struct standby_status *s, enum cluster_role role)
{
    s->role.kind = role;
    s->role.epoch++;
    s->state.changed_ms = s->archive.now_ms;
}

static inline void must_contain(const char *text, const char *part)
{
    if (!text || !strstr(text, part))
        fail_msg("'%s' lacks '%s'", text ? text : "", part);
}

#endif
