/* host.h - runs the real Redis or native frontend on a simulated node.
 *
 * host*.c define what the frontend needs from the shell, the listener and
 * libuv, so the linker leaves out the real ones. The shell's headers and the
 * simulator's use the same names, so no file includes both: this header is the
 * interface between host*.c and nodes.c.
 *
 * A host is never freed. Like a process that crashes, it just stops running. */
#ifndef TESTS_SIM_REDIS_HOST_H
#define TESTS_SIM_REDIS_HOST_H

#include "node/core/shard.h"
#include "node/machine/calls/script/script_run.h"

struct host; /* one event loop */
struct sim_loop;
struct uv_loop_s;

enum host_port {
    PORT_NATIVE = 7410,
    PORT_ORDINARY = 7412,
    PORT_CLUSTER,
    PORT_SENTINEL,
    PORT_REPLICA,
    PORT_CLUSTER_REPLICA,
};

struct host_options {
    uint32_t id;
    unsigned boot, loops;
    bool ordered, sentinel;
    bool native; /* that frontend replaces the Redis one */
};

/* The client's end of a connection. */
struct host_socket {
    struct stream *stream;
    struct buf input; /* the client consumes it */
    bool ended;
    /* Called when either has changed. Must not call the host. */
    void (*on_input)(struct host_socket *s);
};

/* ---- implemented by the host ---- */

/* Starts a node's frontends, and stores one host for each of `loops`. */
void host_start(const struct host_options *o, struct sim_loop *const *loops,
                struct host **out);
/* Runs timers and reads sockets. */
void host_before_turn(struct host *h);
void host_after_turn(struct host *h);
instant host_wake_at(const struct host *h);
/* Takes EFFECT_REPLY, EFFECT_WATCH and EFFECT_PUBLISH. */
void host_deliver(struct host *h, const struct effect *e);
/* Returns true if the frontend defers this EFFECT_READ. */
bool host_hold_read(struct host *h, const struct effect *e);
void host_reading(struct host *h, struct origin from, bool begins);
/* Runs scripts with `tools`, which it copies, then calls sim_evaluated(). */
void host_evaluate(struct host *h, struct script_run *run,
                   const struct script_context_tools *tools);
/* Returns false if the message is malformed. */
bool host_message(struct host *h, uint32_t from, struct slice bytes);
void host_run_post(struct host *h, void *post);
/* An orderly stop: refuse new work, answer the clients, and disconnect them. */
void host_stop(struct host *h);
bool host_has_answered(const struct host *h);
void host_finish(struct host *h);

/* Returns the time of the node that ran last, or 0 if none has. */
uint64_t host_clock_ms(bool wall);

/* Returns false if nothing listens at the port. */
bool host_connect(struct host *h, enum host_port port, struct host_socket *s);
/* Returns how many bytes the socket has taken. */
size_t host_write(struct host_socket *s, struct slice bytes);
void host_set_reading(struct host_socket *s, bool reading);
void host_close(struct host_socket *s);

/* Makes `loop` the event loop of a program that is no node. */
struct host *host_program_new(struct uv_loop_s *loop);
/* Call before any of the program's code. Its loop's cached time stays. */
void host_program_enter(struct host *h);
/* One iteration of its loop, in libuv's order. `poll` does the I/O. */
void host_program_turn(struct host *h, void (*poll)(void *arg), void *arg);
bool host_has_handles(const struct host *h);

/* ---- implemented by the simulator ---- */

struct shard *sim_shard(struct sim_loop *l);
/* Here and in sim_random(), `l` is NULL for a program. */
instant sim_now(struct sim_loop *l);
uint64_t sim_wall_ms(struct sim_loop *l);
bool sim_is_stopping(struct sim_loop *l);
bool sim_is_overloaded(struct sim_loop *l);
uint64_t sim_random(struct sim_loop *l);
void sim_step(struct sim_loop *l, struct event *e);
void sim_read(struct sim_loop *l, const struct effect *e);
/* `view` is the `arg` of the tools. */
void sim_evaluated(struct sim_loop *l, struct script_run *run, void *view,
                   uint64_t spent_ms);
unsigned sim_step_ns(const struct sim_loop *l);
void sim_post(struct sim_loop *from, struct sim_loop *to, void *post);
bool sim_is_linked(struct sim_loop *l, uint32_t node, enum channel channel);
/* Returns the epoch of the map of a linked node. */
uint64_t sim_peer_epoch(struct sim_loop *l, uint32_t node);
void sim_send(struct sim_loop *l, uint32_t node, enum channel channel,
              struct slice bytes);

#endif
