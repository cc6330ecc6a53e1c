/* faults.h - everything that goes wrong in a simulated cluster, as a schedule.
 *
 * The schedule is made before anything runs, and each fault draws from a
 * generator of its own: leaving one out changes no other. So a failing run can
 * be made smaller fault by fault. A fault that lasts ends by itself; several
 * overlap. Half of the seeds have all kinds, the others a mix of their own:
 * some kinds not at all, some much more often, as a bug may need one kind often
 * and be hidden by another. What only a broken peer or door does comes in some
 * seeds only, by a schedule of its own; so does what takes a replica away for
 * good. */
#ifndef TESTS_SIM_FAULTS_FAULTS_H
#define TESTS_SIM_FAULTS_FAULTS_H

#include "tests/sim/cluster/cluster.h"

/* One row per kind: name, weight, function in faults.c. */
#define FAULT_LIST(X)                                                          \
    X(crash, 10)       /* a machine loses power, and comes back */             \
    X(between, 10)     /* the same between two effects */                      \
    X(everybody, 2)    /* all machines at once */                              \
    X(stop, 5)         /* a daemon is asked to end, and started again */       \
    X(pause, 6)        /* a process stands still for up to 10 s */             \
    X(clock, 4)        /* wall clocks +-5 s off, one a year; clocks drift */   \
    X(partition, 8)    /* two sides, both ways or one way */                   \
    X(ring, 2)         /* each node reaches only its two neighbours */         \
    X(alone, 4)        /* a group's leader is cut off */                       \
    X(deaf, 4)         /* a leader hears ever later, then nobody hears it */   \
    X(behind, 4)       /* a node is cut off until the others' logs are cut */  \
    X(broken, 6)       /* one connection breaks */                             \
    X(lossy, 5)        /* up to 30 percent lost, some connections break */     \
    X(late, 5)         /* everything takes longer, up to 5 s */                \
    X(again, 5)        /* messages of Raft arrive again, up to 2 s later */    \
    X(slow_link, 4)    /* from one node to another only */                     \
    X(slow_disk, 4)    /* writes take up to a second */                        \
    X(hung_disk, 4)    /* one node's writes end only later */                  \
    X(bad_sync, 4)     /* a sync fails: the process must end */                \
    X(full_disk, 4)    /* no new files, stores refuse; freed again */          \
    X(nearly_full, 2)  /* what adds data is refused */                         \
    X(bad_reads, 2)    /* old entries cannot be read for a while */            \
    X(slow_store, 4)   /* stores answer late, refuse, cannot checkpoint */     \
    X(slow_mail, 3)    /* letters between a node's shards take long */         \
    X(transfer, 6)     /* leadership is handed over */                         \
    X(change, 4)       /* a voter becomes a standby, or back */                \
    X(flush, 4)        /* a node's stores are flushed */                       \
    X(flip, 3)         /* a bit of the log flips (victims only) */             \
    X(misdirect, 2)    /* a write went elsewhere (victims only) */             \
    X(bad_store, 2)    /* a store's file is damaged (victims only) */          \
    X(wipe, 1)         /* a data directory is emptied (victims only) */

/* The same: what others do wrong. */
#define FAULT_STRANGE_LIST(X)                                                  \
    X(forge, 2)        /* a message that no Raft would send */                 \
    X(misroute, 1)     /* a node's doors have a wrong map for a while */

/* What is gone for good (victims only). */
#define FAULT_LOSS_LIST(X)                                                     \
    X(shorten, 3)      /* a file of the log has lost its end */                \
    X(unread, 3)       /* parts of the log cannot be read, or for a while */   \
    X(unlisted, 2)     /* the log cannot be listed: the node stays down */     \
    X(restore, 3)      /* an older copy of a directory is put back, again and  \
                          again started */                                     \
    X(forget, 3)       /* the same, while all others have what it forgets */   \
    X(beside, 3)       /* a copy of a directory runs beside its original */

/* The same: nodes and replicas come and go (cluster_options.moves). */
#define FAULT_MOVE_LIST(X)                                                     \
    X(rows, 4)         /* a replica is to go, and another to come */           \
    X(join, 4)         /* a machine becomes a node */                          \
    X(leave, 3)        /* a node is to be removed */                           \
    X(replace, 2)      /* a node's disk is gone: the machine joins for it */   \
    X(in_place, 2)     /* a replica is damaged, and made anew */               \
    X(old_release, 1)  /* an earlier program runs on a node for a while */     \
    X(return, 2)       /* a removed node is there again */

/* The same: slots go from group to group (cluster_options.slots). */
#define FAULT_SLOT_LIST(X)                                                     \
    X(move, 5)         /* some go to another group */                          \
    X(cancel, 1)       /* ... or, after all, do not */

/* The same: groups come and go (cluster_options.regroups). */
#define FAULT_GROUP_LIST(X)                                                    \
    X(group, 3)        /* one is to come, go, stay, or weigh something else */ \
    X(stale_map, 1)    /* a node takes no newer map for a while */

/* The same: addresses change (cluster_options.addresses). */
#define FAULT_ADDRESS_LIST(X)                                                  \
    X(readdress, 3)    /* one node, or all, restart at new addresses */        \
    X(rotate, 3)       /* some restart at each other's addresses */            \
    X(mistype, 2)      /* one advertises an address where it is not */

/* The same: one node or link is half alive for up to 20 s (outage.h). */
#define FAULT_GRAY_LIST(X)                                                     \
    X(one_link, 3)     /* it is closed, silent, or works one way */            \
    X(one_disk, 2)     /* it is slow, or hangs */                              \
    X(one_network, 1)  /* all links of a node are slow */                      \
    X(pauses, 1)       /* a process stops again and again */

enum fault_kind {
#define X(name, weight) FAULT_##name,
    FAULT_LIST(X)
    FAULT_USUAL,
    FAULT_LAST_USUAL = FAULT_USUAL - 1,
    FAULT_STRANGE_LIST(X)
    FAULT_LOSS,
    FAULT_LAST_STRANGE = FAULT_LOSS - 1,
    FAULT_LOSS_LIST(X)
    FAULT_MOVE,
    FAULT_LAST_LOSS = FAULT_MOVE - 1,
    FAULT_MOVE_LIST(X)
    FAULT_SLOTS,
    FAULT_LAST_MOVE = FAULT_SLOTS - 1,
    FAULT_SLOT_LIST(X)
    FAULT_GROUPS,
    FAULT_LAST_SLOTS = FAULT_GROUPS - 1,
    FAULT_GROUP_LIST(X)
    FAULT_ADDRESSES,
    FAULT_LAST_GROUPS = FAULT_ADDRESSES - 1,
    FAULT_ADDRESS_LIST(X)
    FAULT_GRAY,
    FAULT_LAST_ADDRESSES = FAULT_GRAY - 1,
    FAULT_GRAY_LIST(X)
#undef X
    FAULT_KINDS,
};
extern const char *const fault_names[FAULT_KINDS];

struct faults;
struct fault {
    struct faults *of;
    unsigned number;
    enum fault_kind kind;
    uint64_t at, seed;
};

enum { FAULTS_MAX = 4096 };

struct faults {
    struct cluster *c;
    struct rng rng; /* of the schedule */
    struct rng strange; /* of the one of strange kinds */
    struct rng loss;    /* of the one of losses */
    struct rng last;    /* of finales */
    struct rng move;    /* of the one of nodes and replicas */
    struct rng slots;   /* of the one of slots */
    struct rng groups;  /* of the one of groups */
    struct rng addresses, gray;
    bool with_strange, with_loss, with_gray;
    unsigned weights[FAULT_KINDS]; /* of this seed */
    struct fault *v[FAULTS_MAX];
    unsigned n;
    const uint8_t *skip; /* borrowed: by number, not 0: left out; or NULL */
    unsigned n_skip;
    uint64_t only; /* of losses, a bit each, in any seed; 0: as the seed says */
    unsigned count[FAULT_KINDS]; /* that happened */
    unsigned at_old_level[FAULT_KINDS]; /* ... below FEATURE_LEVEL */
    unsigned healed_by; /* the cluster's `heals` once the last one is over */
};

void faults_init(struct faults *f, struct cluster *c);
void faults_release(struct faults *f);
/* Some faults between now and `ms` later, one in about `every` ms. */
void faults_plan(struct faults *f, uint64_t ms, uint64_t every);
/* In the next `ms` one kind of those that take several steps and a while to do
 * harm, and seldom another: in a storm most are undone half-way by the next
 * fault. */
void faults_finale(struct faults *f, uint64_t ms);

#endif
