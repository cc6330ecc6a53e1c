/* verify.h - compares the data of a group's replicas, one key range at a time.
 *
 * Replicas that apply the same entries should have the same records, but bugs
 * and faulty memory or disks can break that. The leader logs a VERIFY for a key
 * range (a "piece"). Each replica digests the range as of that entry (digest.h)
 * and sends the result to the leader, which compares them.
 *
 *   IDLE --VERIFY proposed--> ASKED --applied here--> COMPARING --> IDLE
 *
 * A replica that differs from a majority of the voters, or cannot read what
 * they can, quarantines itself durably and must be rebuilt. A leader first
 * transfers leadership. If no majority agrees, no replica stops, and the
 * leader's status reports the dispute.
 *
 * A PASS covers all of a group's records. One starts a day after the last. One
 * also starts soon after a node connects, as its disk may have changed, and on
 * a new leader that has seen a damaged checkpoint or a recent dispute. Every
 * replica follows the pass in the log, so the next leader can continue it. */
#ifndef NODE_CORE_JOBS_VERIFY_H
#define NODE_CORE_JOBS_VERIFY_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/time.h"
#include "proto/limits.h"

struct effects;
struct event;
struct peer;
struct replica;
struct shard;

struct verify_jobs {
    instant next; /* when verify_turn() runs next */
    instant rest; /* earliest time to compare the next key range */
};

/* A replica's digest of one key range, as of log entry `index`. */
struct verify_answer {
    uint64_t replica, index, records, sum;
};

enum verify_state { VERIFY_IDLE, VERIFY_ASKED, VERIFY_COMPARING };

/* Per-replica state. */
struct group_verify {
    /* The progress of the current pass over all records, as seen in the log. */
    bool knows;            /* `next` is valid */
    struct buf next;       /* start of the next range; empty after a pass */
    instant began;         /* local start time of the latest pass */
    instant began_before;  /* start time of the pass before that */
    instant heard_of_dispute; /* last report of a dispute; 0 if none */
    /* The local digest. */
    bool looking;          /* an EVENT_DIGEST is pending */
    struct buf from;
    bool gapless;          /* all earlier ranges of this pass were read */
    instant unread_in;     /* `began` of the first pass with a disk error; 0
                              once a pass has read everything */
    bool unread;           /* `own` stands for such an error */
    struct verify_answer own; /* this replica's latest digest */
    /* Used only by the leader. */
    enum verify_state state;
    instant until;         /* when VERIFY_ASKED or VERIFY_COMPARING times out */
    instant due;           /* earliest time to compare the next key range */
    bool again;            /* start another pass soon after this one */
    bool differed;         /* digests have differed in this pass */
    bool undecided;        /* a range had no majority in this pass */
    /* Digests differed without a majority, and no pass since has had a majority
     * for every range. */
    bool disputed;
    uint64_t index;        /* log index at which the digests are taken */
    struct verify_answer answers[REPLICA_ROWS_MAX];
    unsigned n_answers;
    char trouble[96];      /* message for the operator; may be empty */
    /* If this leader's own data differs, the time by which it stops; else 0. */
    instant leaves;
    bool setting_aside;    /* an EVENT_SET_ASIDE is pending */
};

void group_verify_release(struct group_verify *g);

/* Requests digests of key ranges, compares them and quarantines replicas that
 * differ, when due. */
void verify_turn(struct shard *s, struct effects *fx);
/* Starts computing the digest of a key range, if the last applied entry
 * requests one. Call when the store holds exactly the entries up to
 * r->applied. */
void verify_applied(struct shard *s, struct replica *r, struct effects *fx);
/* Handles EVENT_DIGEST and EVENT_SET_ASIDE. */
void verify_on_event(struct shard *s, const struct event *e);
/* These handle ITEM_DIGEST, a replica's digest, and ITEM_DIFFERS, the leader's
 * verdict that a replica differs or (for replica 0) that no majority agrees.
 * They return false if the message is malformed. */
bool verify_on_digest(struct shard *s, struct peer *p, struct slice body);
bool verify_on_differs(struct shard *s, struct peer *p, struct slice body,
                       struct effects *fx);

/* Called when a role or store changes, the map changes, or a node connects. */
void verify_role(struct shard *s, struct replica *r);
void verify_map(struct shard *s);
void verify_node_up(struct shard *s, uint32_t node);

/* Returns true while an effect of this job is using the replica's store. */
bool verify_uses_store(const struct replica *r);
/* Returns a message for the operator about a serving replica's group, or
 * NULL. */
const char *verify_trouble(const struct replica *r);
/* Returns true if the replicas differ and no majority agrees. */
bool verify_is_disputed(const struct replica *r);
/* Returns true if its last verification or a recent read met a disk error. */
bool verify_has_read_errors(const struct shard *s, const struct replica *r);

#endif
