/* flow.h - what scans and watches share: long work made of many requests.
 *
 * A flow is known to its client while it lives: the client's tick drives it
 * and closing the client ends it. Its requests go to one group each, by the
 * engine's way: routed to the leader, repeated while that is safe. */
#ifndef CLIENT_STREAM_FLOW_H
#define CLIENT_STREAM_FLOW_H

#include "client/engine/engine.h"

struct await;

struct flow {
    struct flow *next, *prev;
    struct coat_client *client;
    uint64_t born; /* behind this failure of the client's: fail_fast.c */
    bool resumed;  /* see flow_resume() */
    /* Every 10 ms unless the client sleeps; may end the flow, and others. */
    void (*on_tick)(struct flow *s);
    /* The first tick that it needs unless something happens (engine/sleep.c).
     * 0 or NULL: every tick; UINT64_MAX: none. */
    uint64_t (*next_tick)(struct flow *s);
    /* The client goes over to another cluster. Calls nobody and closes no flow;
     * may be NULL. */
    void (*on_other_cluster)(struct flow *s);
    /* The client is being closed and has ended all requests: end now. */
    void (*on_close)(struct flow *s);
};

/* OK, or CLOSED. */
enum status flow_open(struct flow *s, struct coat_client *c);
void flow_close(struct flow *s);
/* The same when its owner lives on: `client` is NULL then. */
void flow_detach(struct flow *s);
/* A pause has ended: call on_tick in the next iteration of the loop. */
void flow_resume(struct flow *s);

/* Asks for the map if there is none. Returns an error, and sets `*detail`, if
 * none can come before `deadline`, which is by engine_active_now(). */
enum status flow_want_map(struct flow *s, instant deadline,
                          const char **detail);

/* For the engine: drive all; are there any; the end. */
void flows_tick(struct coat_client *c);
bool flows_alive(const struct coat_client *c);
void flows_end(struct coat_client *c);
/* The earliest next_tick() of all. */
uint64_t flows_next_tick(const struct coat_client *c);

/* One request to `group`, or with 0 to the one that has `slot`, which may be
 * repeated. `payload` is copied; the reply comes as from operate_submit().
 * `timeout` in ms; 0: the client's (a watch has none). `turn`: whom to try
 * first when the leader is not known. OK; BUSY; CLOSED. `*id` names it for
 * flow_forget(). */
enum status flow_submit(struct coat_client *c, enum request_op op,
                        uint32_t group, uint16_t slot,
                        enum consistency consistency, struct slice payload,
                        unsigned timeout, unsigned turn,
                        coat_on_reply *on_reply, void *user, uint64_t *id);
/* The same for a long poll on one key. */
enum status flow_await(struct coat_client *c, const struct await *a,
                       coat_on_reply *on_reply, void *user, uint64_t *id);
/* Returns true if a request was not executed, and may succeed soon. */
bool flow_may_retry(const struct coat_client *c, enum coat_status status);
/* Its reply is not wanted any more; 0 and ended ones are legal. */
void flow_forget(struct coat_client *c, uint64_t id);

/* Nothing has come for it for `patience`, and `late` more. Have bytes moved
 * within `patience` behind which that may stand? */
bool flow_is_held_up(struct coat_client *c, uint64_t id, duration patience,
                     duration late);

/* The node that has it does not answer, though its connection stands: others
 * come first from now on, and who leads is asked anew. */
void flow_silent(struct coat_client *c, uint64_t id);

/* End it now, without a reply; a watch's node is told. */
void flow_end(struct coat_client *c, uint64_t id);

/* A slot of this group by the client's map, by which requests are routed there;
 * -1: the group has none. */
int flow_slot_of(const struct coat_client *c, uint32_t group);

#endif
