/* activity.h - what a node reports about its load and its slow requests: the
 * messages ActivityRequest, ActivityReply and SlowRequest of client.proto.
 *
 * Pure. Decoded slices borrow from the input; decoders check bounds. */
#ifndef PROTO_CODEC_ACTIVITY_H
#define PROTO_CODEC_ACTIVITY_H

#include "proto/base/bytes.h"
#include "proto/base/latency_buckets.h"
#include "proto/base/status.h"

enum {
    SLOW_ARGUMENTS_MAX = 32,
    SLOW_ARGUMENT_BYTES = 128, /* longer arguments are truncated */
};

/* client.proto describes the fields. An empty text and 0 mean "not known". */
struct slow_request {
    uint64_t id, ended_ms, duration_us;
    struct slice protocol, command, keyspace, user, address, client_name;
    struct slice error, retried;
    bool has_slot;
    uint64_t slot, request_bytes, reply_bytes, sync_us;
    struct slice arguments[SLOW_ARGUMENTS_MAX];
    unsigned n_arguments;
};

struct keyspace_requests {
    struct slice name;
    uint64_t requests;
};

/* Counters run from the start of the process. Zeroed is empty. */
struct activity {
    uint64_t node, map_epoch, uptime_us;
    uint64_t cpu_us, resident_bytes;
    uint64_t leaders, connections;
    uint64_t requests, errors, slow_requests;
    uint64_t disk_free_bytes, certificate_expires_ms; /* 0: not known */
    uint64_t wall_ms; /* 0: an earlier release, which lacks the next two */
    uint64_t transactions, accepts_plain;
    struct slice waivers, unsafe_filesystem;
    struct activity_queue {
        uint64_t waiting, longest_ms; /* now */
    } read_queue, write_queue, script_queue; /* likewise */
    struct latency_buckets durations, syncs, reads, writes;
    struct keyspace_requests *keyspaces;
    struct slice *slow; /* encoded SlowRequests, newest first */
    unsigned n_keyspaces, n_slow;
    bool has_top;
    struct slice top; /* an encoded TopReport (top.h) */
};

struct activity_request {
    uint32_t slow_max;
    bool top;
};

void slow_request_encode(const struct slow_request *m, struct buf *out);
/* Fails with BAD_MESSAGE. */
enum status slow_request_decode(struct slice bytes, struct slow_request *m);

void activity_request_encode(struct activity_request m, struct buf *out);
/* Fails with BAD_MESSAGE. */
enum status activity_request_decode(struct slice bytes,
                                    struct activity_request *m);

/* Append to the lists of `m`. The bytes are borrowed. */
void activity_add_keyspace(struct activity *m, struct keyspace_requests k);
void activity_add_slow(struct activity *m, struct slice encoded);
void activity_release(struct activity *m);

void activity_encode(const struct activity *m, struct buf *out);
/* Fails with BAD_MESSAGE. The caller releases `m` even on failure. */
enum status activity_decode(struct slice bytes, struct activity *m);

#endif
