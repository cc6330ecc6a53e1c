/* controller.h - the cluster becomes as its map says that it should be.
 *
 * The leader of the meta group hears how nodes and groups are (reports.h), asks
 * planner_next() twice a second, and has the meta group change the map. Each
 * change says for which map it was planned; so whoever leads next goes on, and
 * two who believe to lead do no harm. The members of a group follow the map by
 * themselves: each group's leader sees to that.
 *
 * Does nothing while the cluster's feature level is 1. */
#ifndef NODE_CORE_CONTROL_CONTROLLER_H
#define NODE_CORE_CONTROL_CONTROLLER_H

#include "node/core/control/planner.h"
#include "node/core/event.h"

struct controller;
struct peer;
struct replica;
struct routed;
struct shard;

struct controller *controller_new(void);
void controller_free(struct controller *c);

/* The gossip leaves: tell what is to be told, plan. */
void controller_turn(struct shard *s, struct effects *fx);
/* A shard has told its facts; false: malformed. */
bool controller_on_facts(struct shard *s, const struct peer *p,
                         struct slice body);
/* What was told of this group holds no more, whatever its term was. */
void controller_forget_group(struct shard *s, uint32_t group);
/* The change that was proposed is decided. */
void controller_decided(struct shard *s, const struct reply *r);

/* PLAN: what changes, what waits, what comes next (proto/codec/plan_reply.h);
 * or with a change of the map as the value, what that would lead to. `r`: the
 * meta group's replica, which leads. */
void controller_answer(struct shard *s, struct replica *r,
                       const struct routed *q, struct effects *fx);

/* Has its node said lately that the data of this replica is damaged or lost?
 * Known to the leaders of its group and of the meta group. */
bool controller_is_broken(const struct shard *s, uint64_t replica);

/* What was heard, as the planner wants it, by a clock that shows `clock_ms`.
 * For the leader of the meta group; others know nothing. Given back by
 * controller_facts_free(). */
struct facts controller_facts(const struct shard *s, uint64_t clock_ms);
/* The same with whom this node hears at this very moment, by the meta group's
 * clock. While that is not known `*clock_ms` is 0, and there are no facts. */
struct facts controller_facts_now(struct shard *s, uint64_t *clock_ms);
void controller_facts_free(struct facts *f);

/* For the text of an answer, which borrows it until it has been carried out.
 * Emptied: an event brings one such question at most. */
struct buf *controller_text(struct shard *s);
struct slice controller_said(const struct shard *s);

#endif
