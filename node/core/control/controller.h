/* controller.h - drives the cluster toward the state that its map describes.
 *
 * The meta group's leader collects reports on nodes and groups (reports.h),
 * calls planner_next() twice a second, and proposes the resulting map change.
 * Each change names the epoch that it was planned for, so the next leader can
 * simply continue and a stale leader does no harm. Each group's own leader then
 * adjusts the Raft membership to match the map. */
#ifndef NODE_CORE_CONTROL_CONTROLLER_H
#define NODE_CORE_CONTROL_CONTROLLER_H

#include "node/core/control/plan/planner.h"
#include "node/core/event.h"

struct controller;
struct peer;
struct replica;
struct routed;
struct shard;

struct controller *controller_new(void);
void controller_free(struct controller *c);

/* Sends this shard's report and, on the meta group's leader, plans the next
 * change. Called whenever the shard gossips. */
void controller_turn(struct shard *s, struct effects *fx);
/* If `r` leads the meta group, proposes this node's `initial-value-mib`, unless
 * a limit was ever set. Called after each apply, so that a new cluster has the
 * limit before its first client. */
void controller_set_value_limit(struct shard *s, struct replica *r,
                                struct effects *fx);
/* Handles a report from a peer's shard. Returns false if it is malformed. */
bool controller_on_facts(struct shard *s, const struct peer *p,
                         struct slice body);
/* Discards the stored report on `group`, regardless of its term. */
void controller_forget_group(struct shard *s, uint32_t group);
/* Handles the result of the proposed map change. */
void controller_decided(struct shard *s, const struct reply *r);

/* Called for each requested change that names an epoch. If it `may_lose` to
 * another change, the cluster makes none of its own until the retry arrives, or
 * for CONTROLLER_YIELD_MS at most. */
enum { CONTROLLER_YIELD_MS = 3000 };
void controller_on_request(struct shard *s, bool may_lose);
bool controller_yields(const struct shard *s);
/* Called for a requested leader transfer. Balancing leaves that group alone for
 * CONTROLLER_YIELD_MS, or it could revert the request before it is executed. */
void controller_on_transfer(struct shard *s, uint32_t group);

/* Calls stalls_describe() if this shard leads the meta group. */
void controller_describe_stall(const struct shard *s, char *text, size_t size);

/* Answers OP_PLAN with the running, waiting and planned changes
 * (proto/codec/plan_reply.h). If the request holds a map change, the reply
 * lists that change's consequences instead. `r` is the meta group's leader. */
void controller_answer(struct shard *s, struct replica *r,
                       const struct routed *q, struct effects *fx);

/* Returns true if the replica was recently reported as damaged or lost. Such
 * reports go to the leaders of its group and of the meta group. */
bool controller_is_broken(const struct shard *s, uint64_t replica);

/* Returns the collected reports as planner input, with times on a clock that
 * now reads `clock_ms`. Only the meta group's leader has any. Free the result
 * with controller_facts_free(). */
struct facts controller_facts(const struct shard *s, uint64_t clock_ms);
/* Like controller_facts(), but refreshes this shard's own report first and sets
 * `*clock_ms` to the meta group's clock. If that clock is not known yet,
 * `*clock_ms` is 0 and the facts are empty. */
struct facts controller_facts_now(struct shard *s, uint64_t *clock_ms);
void controller_facts_free(struct facts *f);

/* Clears and returns the buffer for a reply's text. The reply borrows it until
 * it is sent. One buffer suffices, as an event has at most one such request. */
struct buf *controller_text(struct shard *s);
struct slice controller_text_slice(const struct shard *s);

#endif
