/* snapshots.h - moving a whole store to a replica that is behind the log.
 *
 * The receiver pulls. Leader: WANTED -> CHECKPOINT effect -> the group
 * announces the checkpoint's index -> pieces are served as they are asked for
 * -> END -> the checkpoint is dropped. Receiver: INSTALL -> asks for the
 * manifest -> a new directory -> file after file, in pieces -> commit: synced,
 * opened, compared with the manifest, CURRENT switched, log RESET -> the group
 * goes on behind it. SAFETY, Snapshots, has the rules; the shell's install code
 * carries them out in their order.
 *
 * Each piece is verified as it is sent. A leader that finds damage hands over,
 * so that a sound replica sends its store, and from then on reads a checkpoint
 * through before it announces it. Only when the other voters have had their
 * turns, and leadership came back each time, the files go as they are:
 * docs/decisions/0071.
 *
 * Several pieces are asked for at once, and written as they come, in any order.
 * What a node has asked for and not written yet is all that a snapshot takes of
 * its memory: SNAPSHOT_NODE_BYTES, and a little of each group if many get one
 * at the same time.
 *
 * A receiver whose sender falls silent asks again; after a while it gives up
 * and the group starts anew from disk. Nothing is switched before everything
 * is there, so that costs only time. And little of that: files that had come
 * as a whole stay, over a restart too, and are not asked for again if the next
 * checkpoint has them as well. */
#ifndef NODE_CORE_REPLICA_SNAPSHOTS_H
#define NODE_CORE_REPLICA_SNAPSHOTS_H

#include <string.h>

#include "node/core/event.h"
#include "proto/base/planted.h"
#include "raft/group.h"

struct peer;
struct replica;
struct shard;

enum {
    SNAPSHOT_FILES_MAX = 1 << 17,     /* the manifest must fit in a frame */
    SNAPSHOT_PIECE = 256 * 1024,      /* at most ... */
    SNAPSHOT_PIECE_MIN = 64 * 1024,   /* ... and so small with many groups */
    SNAPSHOT_WINDOW = 16,             /* pieces of one group under way */
    SNAPSHOT_NODE_BYTES = 8 << 20,    /* of all groups, divided among them */
};

enum snapshot_send_state { SEND_NONE, SEND_CHECKPOINTING, SEND_SERVING };

/* On the leader: at most one checkpoint per group at a time. */
struct snapshot_send {
    enum snapshot_send_state state;
    uint64_t to;             /* replica */
    uint64_t token;          /* of the CHECKPOINT effect; names its directory */
    uint64_t wanted;         /* at least this index */
    uint64_t index;
    struct buf manifest;
    unsigned n_files;
    uint32_t pieces;         /* number of those served */
    bool unread;             /* it was not to be read through */
    bool verify;             /* false: known damage is sent */
    bool scrub_next;         /* it has a table that only RocksDB can verify */
    bool listed;             /* its receiver has asked for this manifest */
    instant asked_at;        /* its receiver was heard of last */
};

/* What a leader does about damage that a checkpoint has shown. */
struct snapshot_damage {
    uint64_t to, wanted;     /* as that checkpoint's; `to` 0: none is known */
    unsigned turns;          /* so often it has tried to hand over */
    instant next;            /* nothing more is done before */
};

enum snapshot_receive_state {
    RECEIVE_NONE,
    RECEIVE_MANIFEST,        /* asked for the list of files */
    RECEIVE_BEGINNING,       /* INSTALL_BEGIN is under way */
    RECEIVE_FILES,           /* pieces are asked for, or being written */
    RECEIVE_WHOLE,           /* an APPLY of before is still under way */
    RECEIVE_COMMITTING,
};

/* One that is under way: asked for, or being written. */
struct snapshot_piece {
    enum { PIECE_FREE, PIECE_ASKED, PIECE_WRITING } state;
    uint32_t file, size;
    uint64_t offset;
    uint64_t connection;     /* by which it was asked for; 0: by none */
    instant asked_at;
};

/* On the receiver. */
struct snapshot_receive {
    enum snapshot_receive_state state;
    uint64_t from;           /* replica */
    uint64_t index, term, members_index;
    struct buf members;      /* encoded, from the manifest */
    struct snapshot_file *files;
    unsigned n_files;
    unsigned file;           /* what is asked for next */
    uint64_t offset;
    struct snapshot_piece pieces[SNAPSHOT_WINDOW];
    uint64_t ask, asked_before; /* number of the last question; of the last one
                                   for an earlier snapshot */
    uint64_t token;          /* of INSTALL_* */
    instant asked_at;        /* for the manifest */
    instant heard_at;        /* of the sender, or of our own disk */
};

/* Is a store being made or switched to, so that nothing may begin before the
 * answer? Pieces that are being written harm nobody: an install that begins
 * anew has a directory of its own. */
static inline bool snapshot_install_is_out(const struct snapshot_receive *r)
{
    return r->state == RECEIVE_BEGINNING || r->state == RECEIVE_COMMITTING;
}

/* Is what the one has in a file of this name what the other has? */
static inline bool snapshot_file_same(const struct snapshot_file *a,
                                      const struct snapshot_file *b)
{
    static const uint8_t none[SNAPSHOT_IDENTITY_BYTES];

    if (a->size != b->size || strcmp(a->name, b->name) != 0)
        return false;
    if (PLANTED(FILE_BY_NAME))
        return true;
    return memcmp(a->identity, none, sizeof none) != 0 &&
           memcmp(a->identity, b->identity, sizeof none) == 0;
}

/* ---- sending (snapshots_send.c) ---- */

/* The group's effects SNAPSHOT_WANTED and SNAPSHOT_END: replica `to` needs one
 * that reaches `index`, or no more. */
void snapshots_wanted(struct shard *s, struct replica *r, uint64_t to,
                      uint64_t index, struct effects *fx);
void snapshots_end(struct shard *s, struct replica *r, uint64_t to,
                   struct effects *fx);
void snapshots_on_checkpoint(struct shard *s, const struct event *e,
                             struct effects *fx);
/* Is one being made, or fetched by a receiver that is heard of? Another leader
 * would have to begin anew. */
bool snapshots_under_way(const struct shard *s, const struct replica *r);
/* A shard asks for a piece; false: malformed. */
bool snapshots_on_ask(struct shard *s, struct peer *p, struct slice body,
                      struct effects *fx);
/* Every now and then: a receiver that is silent is given up. */
void snapshots_send_tick(struct shard *s, struct replica *r,
                         struct effects *fx);
void snapshots_send_release(struct replica *r);

/* ---- receiving (snapshots_receive.c) ---- */

/* The group's effect INSTALL. */
void snapshots_install(struct shard *s, struct replica *r,
                       const struct group_effect *e, struct effects *fx);
/* A piece came; false: malformed. */
bool snapshots_on_chunk(struct shard *s, const struct peer *p,
                        struct slice body, struct effects *fx);
void snapshots_on_install(struct shard *s, const struct event *e,
                          struct effects *fx);
/* The event of an APPLY that was under way when the install began. */
void snapshots_apply_over(struct replica *r, struct effects *fx);
/* Every now and then: a sender that is silent is asked again, or given up. */
void snapshots_receive_tick(struct shard *s, struct replica *r,
                            struct effects *fx);
void snapshots_receive_release(struct replica *r);

/* For whoever has asked for a checkpoint: the one that this event brings, if
 * any, is not needed; one has shown that the store is damaged. */
void snapshots_drop_checkpoint(const struct event *e, struct effects *fx);
void snapshots_found_damage(const struct shard *s, struct replica *r);

#endif
