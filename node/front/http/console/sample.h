/* sample.h - what all nodes have reported at about one time. */
#ifndef NODE_FRONT_HTTP_CONSOLE_SAMPLE_H
#define NODE_FRONT_HTTP_CONSOLE_SAMPLE_H

#include "client/view/activity.h"
#include "client/view/survey.h"
#include "proto/codec/plan_reply.h"

struct sample_node {
    uint32_t id;
    unsigned pending;  /* requests without a reply, as bits */
    bool was_silent;   /* in the previous sample */
    bool heard;        /* it has replied, though maybe too late */
    uint64_t heard_ms; /* when it last did; 0: never */
};

/* Zeroed is empty. The three lists of nodes are in the same order. Without a
 * map, they have only this node, and that of `activity` is empty. */
struct sample {
    bool full; /* false: no statuses, slow requests or plan */
    uint32_t self;
    uint64_t began_ms, wall_ms;
    struct sample_node *nodes;
    struct survey survey;
    struct cluster_activity activity;
    bool has_plan;
    struct plan_reply plan;
};

#endif
