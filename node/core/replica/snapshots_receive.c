/* snapshots_receive.c - see snapshots.h: the side of who is behind. */
#include "node/core/shard_state.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/log.h"

enum {
    ASK_AGAIN_MS = 1000,   /* without an answer */
    PIECE_AGAIN_MS = 10000, /* ... for a piece, which takes its time where many
                               share a line; asked for twice it comes twice */
    GIVE_UP_MS = 30000,    /* the sender has been silent */
    GIVE_UP_DOWN_MS = 1000, /* ... and is not connected: it may be gone for
                              good, and who installs cannot vote */
};

static struct peer *sender_of(struct shard *s, const struct replica *r)
{
    return peers_with(s, shard_node_of(s, r->group, r->receive.from),
                      r->group);
}

/* Gives the connection by which it went; 0: there is none. */
static uint64_t ask(struct shard *s, struct replica *r, uint32_t file,
                    uint64_t offset, uint32_t size)
{
    struct snapshot_receive *in = &r->receive;
    struct peer *p = sender_of(s, r);
    struct snapshot_ask ask = {
        .group = r->group,
        .replica = r->id,
        .index = in->index,
        .ask = ++in->ask,
        .file = file,
        .offset = offset,
        .size_max = size,
    };

    if (!p || !p->up[CHANNEL_BULK])
        return 0;
    snapshot_ask_encode(peers_out(p, CHANNEL_BULK), &ask);
    return p->number[CHANNEL_BULK];
}

static void ask_manifest(struct shard *s, struct replica *r)
{
    r->receive.asked_at = s->now;
    ask(s, r, SNAPSHOT_MANIFEST, SNAPSHOT_WITH_IDENTITIES, SNAPSHOT_PIECE);
}

static void ask_piece(struct shard *s, struct replica *r,
                      struct snapshot_piece *piece)
{
    piece->state = PIECE_ASKED;
    piece->asked_at = s->now;
    piece->connection =
        ask(s, r, piece->file, piece->offset, piece->size);
}

void snapshots_install(struct shard *s, struct replica *r,
                       const struct group_effect *e, struct effects *fx)
{
    struct snapshot_receive *in = &r->receive;
    struct answering a = {s, r, fx};

    log_info("snapshot_install", "group=%u from_node=%u index=%lu", r->group,
             shard_node_of(s, r->group, e->install.from),
             (unsigned long)e->install.index);
    assert(in->state == RECEIVE_NONE);
    apply_cancel(s, r, fx);
    proposals_jumped(&r->proposals, e->install.index, s->events->decided,
                     &a);
    r->done_seq = r->proposals.done;
    *in = (struct snapshot_receive){
        .state = RECEIVE_MANIFEST,
        .from = e->install.from,
        .index = e->install.index,
        .term = e->install.term,
        .members_index = e->install.members_index,
        .ask = in->ask,
        .asked_before = in->ask,
        .token = ++s->next_token,
        .heard_at = s->now,
    };
    r->mode = REPLICA_INSTALLING;
    ask_manifest(s, r);
}

/* It did not work: the group starts again from what is on disk. */
static void give_up(struct shard *s, struct replica *r, const char *why,
                    struct effects *fx)
{
    log_warn("snapshot_given_up", "group=%u why=\"%s\"", r->group, why);
    group_installed(r->raft, s->now, false, &s->raft_fx);
    replica_carry(s, r, fx);
}

static struct effect *install_effect(struct replica *r, enum effect_type type,
                                     struct effects *fx)
{
    struct snapshot_receive *in = &r->receive;
    struct effect *e = effects_add(fx, type, r->group);

    e->install.token = in->token;
    e->install.index = in->index;
    e->install.term = in->term;
    return e;
}

/* The new store takes the place of the one that an APPLY may still be writing
 * to: that one has to be over, or it would land in the new store. */
static void switch_over(struct replica *r, struct effects *fx)
{
    if (r->apply.state == APPLY_WRITING) {
        r->receive.state = RECEIVE_WHOLE;
        return;
    }
    r->receive.state = RECEIVE_COMMITTING;
    install_effect(r, EFFECT_INSTALL_COMMIT, fx);
}

void snapshots_apply_over(struct replica *r, struct effects *fx)
{
    if (r->receive.state == RECEIVE_WHOLE)
        switch_over(r, fx);
}

/* What one of the groups that get a snapshot may have under way. */
static size_t share(const struct shard *s)
{
    size_t receiving = 0;

    for (unsigned i = 0; i < s->n_replicas; i++)
        receiving += s->replicas[i]->receive.state != RECEIVE_NONE;
    return SNAPSHOT_NODE_BYTES / MAX_OF(s->o.shards, 1) / MAX_OF(receiving, 1);
}

/* Is there another piece to ask for? Then it is `out`. */
static bool next_piece(struct snapshot_receive *in, size_t size_max,
                       struct snapshot_piece *out)
{
    while (in->file < in->n_files &&
           (in->files[in->file].here ||
            in->offset == in->files[in->file].size)) {
        in->file++;
        in->offset = 0;
    }
    if (in->file == in->n_files)
        return false;
    out->file = in->file;
    out->offset = in->offset;
    out->size = (uint32_t)MIN_OF((uint64_t)size_max,
                                 in->files[in->file].size - in->offset);
    in->offset += out->size;
    return true;
}

/* Ask for as much as may be under way; when all is written, switch over. */
static void ask_more(struct shard *s, struct replica *r, struct effects *fx)
{
    struct snapshot_receive *in = &r->receive;
    size_t mine = share(s);
    size_t size = MIN_OF(MAX_OF(mine, (size_t)SNAPSHOT_PIECE_MIN),
                         (size_t)SNAPSHOT_PIECE);
    unsigned window = (unsigned)MIN_OF(MAX_OF(mine / size, 1),
                                       (size_t)SNAPSHOT_WINDOW);
    unsigned busy = 0;

    for (unsigned i = 0; i < SNAPSHOT_WINDOW; i++)
        busy += in->pieces[i].state != PIECE_FREE;
    for (unsigned i = 0; i < SNAPSHOT_WINDOW && busy < window; i++) {
        struct snapshot_piece *piece = &in->pieces[i];
        if (piece->state != PIECE_FREE)
            continue;
        if (!next_piece(in, size, piece))
            break;
        ask_piece(s, r, piece);
        busy++;
    }
    if (!busy)
        switch_over(r, fx);
}

/* A new replica must not take the space that the node's clients need. One that
 * has data and lags behind may: its group counts on it. */
static bool lacks_space(const struct shard *s, const struct replica *r)
{
    return s->short_of_space && !r->applied;
}

static const char no_space[] = "the disk is short of space";

static bool on_manifest(struct shard *s, struct replica *r,
                        struct slice bytes, struct effects *fx)
{
    enum { ENTRY_BYTES_MIN = 10 }; /* name length, name, file size */
    const unsigned most = (unsigned)MIN_OF(bytes.size / ENTRY_BYTES_MIN + 1,
                                           (size_t)SNAPSHOT_FILES_MAX);
    struct snapshot_receive *in = &r->receive;
    struct slice members;
    uint64_t index, term, members_index;
    struct effect *e;

    if (lacks_space(s, r)) {
        give_up(s, r, no_space, fx);
        return false;
    }
    in->files = xcalloc(most, sizeof *in->files);
    if (!manifest_decode(bytes, &index, &term, &members_index, &members,
                         in->files, most, &in->n_files) ||
        index != in->index || term != in->term) {
        give_up(s, r, "the manifest is invalid", fx);
        return false;
    }
    buf_clear(&in->members);
    buf_append(&in->members, members.data, members.size);
    in->state = RECEIVE_BEGINNING;
    e = install_effect(r, EFFECT_INSTALL_BEGIN, fx);
    e->install.files = in->files;
    e->install.n_files = in->n_files;
    return true;
}

static struct snapshot_piece *piece_of(struct snapshot_receive *in,
                                       uint32_t file, uint64_t offset)
{
    for (unsigned i = 0; i < SNAPSHOT_WINDOW; i++) {
        struct snapshot_piece *piece = &in->pieces[i];
        if (piece->state != PIECE_FREE && piece->file == file &&
            piece->offset == offset)
            return piece;
    }
    return NULL;
}

static bool on_piece(struct shard *s, struct replica *r,
                     const struct snapshot_chunk *c, struct effects *fx)
{
    struct snapshot_piece *piece = piece_of(&r->receive, c->file, c->offset);
    struct effect *e;

    /* Asked for twice: whichever answer comes first is taken. */
    if (!piece || piece->state != PIECE_ASKED)
        return true;
    if (c->bytes.size != piece->size) {
        give_up(s, r, "a piece does not match the manifest", fx);
        return false;
    }
    piece->state = PIECE_WRITING;
    e = install_effect(r, EFFECT_INSTALL_CHUNK, fx);
    e->install.file = c->file;
    e->install.offset = c->offset;
    e->install.bytes = c->bytes;
    return true;
}

bool snapshots_on_chunk(struct shard *s, const struct peer *p,
                        struct slice body, struct effects *fx)
{
    struct snapshot_chunk c;
    struct replica *r;
    struct snapshot_receive *in;
    bool manifest;

    if (!snapshot_chunk_decode(body, &c))
        return false;
    r = shard_find(s, c.group);
    in = r ? &r->receive : NULL;
    manifest = c.file == SNAPSHOT_MANIFEST;
    if (!r || !r->raft || c.replica != r->id || c.index != in->index ||
        shard_node_of(s, r->group, in->from) != p->node)
        return true; /* late */
    /* Of an earlier checkpoint at the same index: its files are others. */
    if (c.ask <= in->asked_before || c.ask > in->ask)
        return true;
    if (in->state != (manifest ? RECEIVE_MANIFEST : RECEIVE_FILES))
        return true;
    in->heard_at = s->now;
    if (c.status != STATUS_OK) {
        give_up(s, r, "the sender could not continue", fx);
        return true;
    }
    return manifest ? on_manifest(s, r, c.bytes, fx)
                    : on_piece(s, r, &c, fx);
}

/* The store has been switched: go on behind it. */
static void installed(struct shard *s, struct replica *r, struct effects *fx)
{
    struct snapshot_receive *in = &r->receive;

    r->applied = r->committed = r->flushed = in->index;
    r->applied_term = in->term;
    r->change_index = in->members_index;
    buf_clear(&r->members);
    buf_append(&r->members, in->members.data, in->members.size);
    r->unflushed_bytes = 0;
    r->unflushed_work = MS(0);
    r->store_bytes = 0; /* until it is flushed, which an idle one is not */
    for (unsigned i = 0; i < in->n_files; i++)
        r->store_bytes += in->files[i].size;
    r->restarts = 0;
    r->flushing = false; /* of the old store: nobody may answer it any more */
    replica_forget_failures(r);
    r->damage = (struct snapshot_damage){0};
    memset(&r->bad_block, 0, sizeof r->bad_block);
    r->mode = REPLICA_SERVING;
    s->events->reset(r);
    log_info("snapshot_installed", "group=%u index=%lu", r->group,
             (unsigned long)in->index);
    buf_release(&in->members);
    free(in->files);
    *in = (struct snapshot_receive){.ask = in->ask};
    group_installed(r->raft, s->now, true, &s->raft_fx);
    replica_carry(s, r, fx);
}

/* The new store is there, and the log begins behind it. */
static void committed(struct shard *s, struct replica *r,
                      const struct event *e, struct effects *fx)
{
    enum status st = machine_load(&r->machine, e->install.slots,
                                  e->install.map);

    if (st == STATUS_OK)
        st = machine_load_kept(&r->machine, e->install.kept);
    if (st != STATUS_OK) {
        give_up(s, r, status_text(st), fx);
        return;
    }
    replica_reown(r);
    r->applied_clock_ms = e->install.clock_ms;
    r->applied_clock_at = s->now;
    clock_saw(&r->clock, s->now, e->install.clock_ms);
    s->events->role(s, r);
    installed(s, r, fx);
}

void snapshots_on_install(struct shard *s, const struct event *e,
                          struct effects *fx)
{
    struct replica *r = shard_find(s, e->install.group);
    struct snapshot_receive *in = r ? &r->receive : NULL;
    struct snapshot_piece *piece;

    if (r && e->install.kept) /* the store is another one */
        r->era++;
    /* Store and log are one again, the old or the new: it may begin. */
    if (r && r->switching && r->switching == e->install.token) {
        r->switching = 0;
        free(r->switching_files);
        r->switching_files = NULL;
        if (e->install.kept) /* another store by now: see installed() */
            r->flushing = false;
    }
    if (!r || !r->raft || in->state == RECEIVE_NONE ||
        in->token != e->install.token)
        return;
    in->heard_at = s->now;
    if (e->install.status != STATUS_OK) {
        in->state = RECEIVE_FILES; /* nothing is being switched to */
        give_up(s, r, status_text(e->install.status), fx);
        return;
    }
    if (in->state == RECEIVE_COMMITTING) {
        in->state = RECEIVE_FILES;
        committed(s, r, e, fx);
        return;
    }
    if (in->state == RECEIVE_BEGINNING) {
        in->state = RECEIVE_FILES;
        for (unsigned i = 0; e->install.here && i < in->n_files; i++)
            in->files[i].here = e->install.here[i];
    } else {
        piece = piece_of(in, e->install.file, e->install.offset);
        assert(piece && piece->state == PIECE_WRITING);
        piece->state = PIECE_FREE;
    }
    ask_more(s, r, fx);
}

/* How long the sender of what `r` receives may be silent. */
static uint64_t patience(struct shard *s, const struct replica *r)
{
    const struct peer *p = sender_of(s, r);

    return p && p->up[CHANNEL_BULK] ? GIVE_UP_MS : GIVE_UP_DOWN_MS;
}

/* What was asked for by a connection that is gone will not come; else only a
 * sender that says nothing at all may have passed it over. */
static void ask_again(struct shard *s, struct replica *r)
{
    struct snapshot_receive *in = &r->receive;
    const struct peer *p = sender_of(s, r);
    bool up = p && p->up[CHANNEL_BULK];
    bool silent = instant_since(s->now, in->heard_at).ms > PIECE_AGAIN_MS;

    if (in->state == RECEIVE_MANIFEST &&
        instant_since(s->now, in->asked_at).ms > ASK_AGAIN_MS)
        ask_manifest(s, r);
    for (unsigned i = 0; up && i < SNAPSHOT_WINDOW; i++) {
        struct snapshot_piece *piece = &in->pieces[i];
        if (piece->state == PIECE_ASKED &&
            (piece->connection != p->number[CHANNEL_BULK] ||
             (silent &&
              instant_since(s->now, piece->asked_at).ms > PIECE_AGAIN_MS)))
            ask_piece(s, r, piece);
    }
}

static bool waits_for_sender(const struct snapshot_receive *in)
{
    bool waits = in->state == RECEIVE_MANIFEST;

    for (unsigned i = 0; i < SNAPSHOT_WINDOW; i++)
        waits |= in->pieces[i].state == PIECE_ASKED;
    return waits;
}

void snapshots_receive_tick(struct shard *s, struct replica *r,
                            struct effects *fx)
{
    if (!r->raft || !waits_for_sender(&r->receive))
        return;
    if (instant_since(s->now, r->receive.heard_at).ms > patience(s, r))
        give_up(s, r, "the sender is silent", fx);
    else if (lacks_space(s, r))
        give_up(s, r, no_space, fx);
    else
        ask_again(s, r);
}

void snapshots_receive_release(struct replica *r)
{
    buf_release(&r->receive.members);
    free(r->receive.files);
    r->receive = (struct snapshot_receive){.ask = r->receive.ask};
}
