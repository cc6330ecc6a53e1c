/* pieces.c - see pieces.h. */
#include "client/engine/pieces.h"

#include <stdio.h>
#include <stdlib.h>

#include "client/engine/detail.h"
#include "client/stream/snapshot.h"
#include "proto/base/headroom.h"
#include "proto/call/pieces.h"

enum { ATTEMPTS_MAX = 3 };

struct pieces {
    struct coat_client *client;
    struct snapshot_part *part; /* NULL: it reads the present */
    char keyspace[KEYSPACE_NAME_MAX + 1]; /* with `part` */
    struct coat_call how;
    coat_on_reply *on_reply;
    void *user;
    struct buf answer;
    size_t bytes_max;
    unsigned restarts;
    struct operation o;
    uint8_t bytes[]; /* storage for the key and value of `o` */
};

static coat_on_reply on_piece;

static void finish(struct pieces *p, const struct coat_reply *reply)
{
    if (p->on_reply)
        p->on_reply(reply, p->user);
    buf_release(&p->answer);
    free(p);
}

static void fail(struct pieces *p, const struct coat_reply *last,
                 enum coat_status why, const char *detail)
{
    finish(p, &(struct coat_reply){.status = why, .detail = detail,
                                   .attempts = last->attempts});
}

static enum coat_status submit(struct pieces *p, coat_on_reply *on_reply)
{
    uint64_t id;

    if (!p->part)
        return operate_submit(p->client, &p->o, &p->how, on_reply, p);
    return (enum coat_status)snapshot_submit(p->part, p->keyspace, &p->o,
                                             on_reply, p, &id);
}

static void ask(struct pieces *p, const struct coat_reply *last)
{
    enum coat_status rv = submit(p, on_piece);

    if (rv)
        fail(p, last, rv == COAT_CLOSED ? COAT_CANCELLED : rv, "");
}

static void restart(struct pieces *p, const struct coat_reply *last)
{
    if (++p->restarts == ATTEMPTS_MAX) {
        fail(p, last, COAT_UNAVAILABLE,
             "a long reply was interrupted three times: the leader changed, or "
             "the reply was read too slowly");
        return;
    }
    buf_clear(&p->answer);
    pieces_restart(&p->o, (uint32_t)rng_next(&p->client->rng));
    ask(p, last);
}

/* Releases the read view that the server keeps for this read, without waiting.
 * If this fails, the read view expires. */
static void release_view(struct pieces *p)
{
    pieces_set_cursor(&p->o, 0);
    (void)submit(p, NULL);
}

static void on_piece(const struct coat_reply *reply, void *user)
{
    struct pieces *p = user;
    struct coat_reply whole = *reply;
    bool later = pieces_is_continuation(&p->o);

    if (later && reply->status == COAT_NOT_FOUND) {
        restart(p, reply);
        return;
    }
    if (reply->status || (!later && !reply->version)) {
        finish(p, reply);
        return;
    }
    if (reply->value.size > p->bytes_max - p->answer.size) {
        release_view(p);
        fail(p, reply, COAT_TOO_LARGE,
             "a reply can have at most 1 GiB: request ranges, or use a scan");
        return;
    }
    if (!headroom_for_append(&p->answer, reply->value.size)) {
        release_view(p);
        fail(p, reply, COAT_NO_MEMORY, DETAIL_REPLY_DROPPED);
        return;
    }
    buf_append(&p->answer, reply->value.data, reply->value.size);
    if (reply->version) {
        pieces_set_cursor(&p->o, reply->version);
        ask(p, reply);
        return;
    }
    whole.value = COAT_BYTES(p->answer.data, p->answer.size);
    whole.number = 0;
    finish(p, &whole);
}

static enum coat_status start(const struct pieces *first)
{
    const struct operation *o = &first->o;
    struct pieces *p = xmalloc(sizeof *p + o->key.size + o->value.size);
    enum coat_status rv;

    *p = *first;
    p->o.flags |= OPERATION_PIECES;
    if (o->key.size)
        p->o.key.data = memcpy(p->bytes, o->key.data, o->key.size);
    if (o->value.size)
        p->o.value.data =
            memcpy(p->bytes + o->key.size, o->value.data, o->value.size);
    rv = submit(p, on_piece);
    if (rv)
        free(p);
    return rv;
}

enum coat_status pieces_submit(struct coat_client *c, const struct operation *o,
                               const struct coat_call *how, size_t bytes_max,
                               coat_on_reply *on_reply, void *user)
{
    struct pieces p = {.client = c, .on_reply = on_reply, .user = user,
                       .bytes_max = bytes_max, .o = *o};

    if (how)
        p.how = *how;
    return start(&p);
}

enum coat_status pieces_submit_in(struct snapshot_part *part,
                                  const char *keyspace,
                                  const struct operation *o, size_t bytes_max,
                                  coat_on_reply *on_reply, void *user)
{
    struct pieces p = {.client = part->snapshot->flow.client, .part = part,
                       .on_reply = on_reply, .user = user,
                       .bytes_max = bytes_max, .o = *o};

    snprintf(p.keyspace, sizeof p.keyspace, "%s", keyspace);
    return start(&p);
}
