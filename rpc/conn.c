/* conn.c - one connection; see conn.h. */
#include "rpc/conn.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/headroom.h"
#include "rpc/conn_private.h"

size_t conn_pending(const struct conn *c)
{
    return c->out.size + (c->flying ? c->flight.size - c->flight_at : 0);
}

/* Only a set that accepts large frames sends them. */
static size_t send_max(const struct conn *c)
{
    return MAX_OF(c->set->options.payload_max, (uint32_t)FRAME_PAYLOAD_MAX);
}

static uint64_t exempt_bytes(const struct conn *c)
{
    return c->exempt && conn_sent(c) < c->exempt_until ? c->exempt : 0;
}

void conn_limit(struct conn *c, uint32_t payload_max)
{
    c->payload_max = MIN_OF(payload_max, c->set->options.payload_max);
}

bool conn_closing(const struct conn *c)
{
    return c->closing || c->finishing;
}

void *conn_user(const struct conn *c)
{
    return c->user;
}

void conn_set_user(struct conn *c, void *user)
{
    c->user = user;
}

/* ---- when to read ---- */

static bool may_deliver(const struct conn *c)
{
    return !c->paused && !c->gated && !c->deaf && !conn_closing(c);
}

/* The peer has ended, and all that it said is delivered. */
static bool owes_end(const struct conn *c)
{
    return c->ended && !c->end_told && !c->stashed && c->events->on_end;
}

/* Ask for bytes when frames may be delivered and none are left over; or to drop
 * them; or ahead. */
void conn_update_reading(struct conn *c)
{
    bool now = may_deliver(c), read = c->deaf || (now && !c->stashed);

    if (c->closing || (now && c->delivering))
        return;
    if (now && (c->stashed || owes_end(c)))
        conn_set_mark_ready(c);
    if (!c->ended && !conn_awaits_memory(c) && (read || conn_reads_ahead(c))) {
        if (c->in_line_as == LINE_PARKED)
            c->stream->ops->read_stop(c->stream);
        else if (c->stream->ops->read_start(c->stream) != STATUS_OK)
            conn_close(c, STATUS_CONNECTION, "reading cannot start");
        return;
    }
    c->stream->ops->read_stop(c->stream);
    conn_line_leave(c);
}

void conn_pause(struct conn *c)
{
    c->paused = true;
    conn_update_reading(c);
}

void conn_resume(struct conn *c)
{
    c->paused = c->gathers = c->seeks_end = false;
    conn_update_reading(c);
}

/* Output was added or has left: adapt everything that depends on how much
 * waits. Runs no callback. */
static void output_changed(struct conn *c)
{
    const struct conn_options *o = &c->set->options;
    size_t pending = conn_pending(c);

    c->set->pending += pending - c->counted;
    c->set->produced += pending - MIN_OF(pending, c->counted);
    c->counted = pending;
    if (c->closing)
        return;
    if (o->gate_reads && !c->gated && pending >= o->pending_max / 2) {
        c->gated = true;
        conn_update_reading(c);
    } else if (c->gated && pending <= o->pending_max / 4) {
        c->gated = false;
        conn_update_reading(c);
    }
    if (c->want_drain && pending <= o->pending_max / 2)
        conn_set_mark_ready(c);
    if (c->finishing && !pending && !c->shut) {
        c->shut = true;
        if (c->stream->ops->shutdown(c->stream) != STATUS_OK)
            conn_close(c, c->why, c->detail);
    }
}

/* ---- sending ---- */

static enum status admit(struct conn *c, enum conn_priority priority)
{
    const struct conn_options *o = &c->set->options;
    size_t max = o->pending_max;

    assert(c->begun == NO_FRAME);
    if (conn_closing(c))
        return STATUS_CLOSED;
    if (priority == CONN_CONTROL)
        max += o->reserve;
    if (conn_pending(c) >= max + exempt_bytes(c)) {
        c->want_drain = true;
        c->set->stats.refused++;
        return STATUS_BUSY;
    }
    if (!c->out.data)
        conn_set_borrow(c->set, &c->out);
    return STATUS_OK;
}

static void appended(struct conn *c)
{
    c->set->stats.frames_out++;
    conn_set_mark_dirty(c);
    output_changed(c);
}

enum status conn_send(struct conn *c, const struct frame_header *header,
                      const struct slice *parts, unsigned n,
                      enum conn_priority priority)
{
    size_t size = 0;
    enum status s;
    uint8_t *at;

    for (unsigned i = 0; i < n; i++) {
        if (parts[i].size > send_max(c) - size)
            return STATUS_INVALID;
        size += parts[i].size;
    }
    s = admit(c, priority);
    if (s != STATUS_OK)
        return s;
    if (!headroom_for_append(&c->out, FRAME_HEADER_SIZE + size)) {
        c->want_drain |= conn_pending(c) > 0;
        return STATUS_NO_MEMORY;
    }
    at = buf_grow(&c->out, FRAME_HEADER_SIZE + size);
    frame_open(at, header);
    size = 0;
    for (unsigned i = 0; i < n; i++) {
        if (parts[i].size)
            memcpy(at + FRAME_HEADER_SIZE + size, parts[i].data, parts[i].size);
        size += parts[i].size;
    }
    frame_seal(at, size);
    if (size > FRAME_PAYLOAD_MAX && header->kind == FRAME_ONEWAY) {
        c->exempt = exempt_bytes(c) + size;
        c->exempt_until = conn_accepted(c);
    }
    appended(c);
    return STATUS_OK;
}

struct buf *conn_begin(struct conn *c, const struct frame_header *header,
                       enum conn_priority priority)
{
    if (admit(c, priority) != STATUS_OK)
        return NULL;
    c->begun = c->out.size;
    frame_open(buf_grow(&c->out, FRAME_HEADER_SIZE), header);
    return &c->out;
}

void conn_undo(struct conn *c)
{
    assert(c->begun != NO_FRAME);
    assert(c->out.size >= c->begun);
    c->out.size = c->begun;
    c->begun = NO_FRAME;
}

enum status conn_end(struct conn *c)
{
    size_t at = c->begun + FRAME_HEADER_SIZE;

    assert(c->begun != NO_FRAME);
    assert(c->out.size >= at);
    if (c->out.size - at > send_max(c)) {
        conn_undo(c);
        return STATUS_INVALID;
    }
    frame_seal(c->out.data + c->begun, c->out.size - at);
    c->begun = NO_FRAME;
    appended(c);
    return STATUS_OK;
}

struct buf *conn_begin_bytes(struct conn *c)
{
    assert(c->begun == NO_FRAME);
    if (conn_closing(c))
        return NULL;
    if (!c->out.data)
        conn_set_borrow(c->set, &c->out);
    c->begun = c->out.size;
    return &c->out;
}

void conn_end_bytes(struct conn *c)
{
    assert(c->begun != NO_FRAME);
    assert(c->out.size >= c->begun);
    c->begun = NO_FRAME;
    appended(c);
}

void conn_write_out(struct conn *c)
{
    size_t taken = 0;

    assert(c->begun == NO_FRAME);
    if (c->closing || c->flying)
        return;
    if (c->out.size) {
        c->set->stats.writes++;
        if (c->stream->ops->try_write(c->stream, buf_slice(&c->out), &taken) !=
            STATUS_OK) {
            conn_close(c, STATUS_CONNECTION, "the peer is gone");
            return;
        }
        c->set->stats.bytes_out += taken;
        c->sent += taken;
        if (c->traffic)
            c->traffic->sent += taken;
    }
    if (taken < c->out.size) {
        c->flight = c->out;
        c->flight_at = taken;
        c->out = (struct buf){0};
        c->flying = true;
        if (c->stream->ops->write(
                c->stream, slice_of(c->flight.data + taken,
                                    c->flight.size - taken)) != STATUS_OK) {
            c->flying = false;
            conn_close(c, STATUS_CONNECTION, "the peer is gone");
            return;
        }
        conn_slow_begin(c);
    } else {
        conn_set_return(c->set, &c->out);
    }
    output_changed(c);
    conn_update_reading(c);
}

static void on_wrote(struct stream *s, enum status result)
{
    struct conn *c = s->user;

    assert(c->flying);
    c->flying = false;
    if (c->closing)
        return;
    if (result != STATUS_OK) {
        conn_close(c, STATUS_CONNECTION, "the peer is gone");
        return;
    }
    c->set->stats.writes++;
    c->set->stats.bytes_out += c->flight.size - c->flight_at;
    c->sent += c->flight.size - c->flight_at;
    if (c->traffic)
        c->traffic->sent += c->flight.size - c->flight_at;
    conn_set_return(c->set, &c->flight);
    if (c->out.size)
        conn_set_mark_dirty(c);
    output_changed(c);
    conn_update_reading(c);
}

/* ---- receiving ---- */

/* A last word to the peer, then the end. When much output waits already he
 * does not read, and goes without. */
static void finish_with(struct conn *c, struct slice word, enum status why,
                        const char *detail)
{
    if (conn_closing(c))
        return;
    if (conn_pending(c) >= c->set->options.pending_max) {
        conn_close(c, why, detail);
        return;
    }
    if (!c->out.data)
        conn_set_borrow(c->set, &c->out);
    buf_append(&c->out, word.data, word.size);
    conn_set_mark_dirty(c);
    conn_finish(c, why, detail);
}

/* The bytes that stand next are no frame of ours. */
static void refuse(struct conn *c, enum frame_result r, struct slice bytes)
{
    uint8_t error[FRAME_ERROR_SIZE];
    char detail[DETAIL_SIZE];
    struct slice word;

    if (r == FRAME_STRANGER && c->events->dialled) {
        snprintf(detail, sizeof detail, "%s answers there",
                 stranger_server(bytes));
        conn_close(c, frame_status(r), detail);
        return;
    }
    /* A peer of another version cannot read the error, but sees our version in
     * its header. */
    frame_error(error, frame_status(r));
    word = slice_of(error, sizeof error);
    switch (r) {
    case FRAME_STRANGER:
        word = stranger_answer(frame_stranger(bytes));
        snprintf(detail, sizeof detail, "%s connected to the native port",
                 stranger_name(frame_stranger(bytes)));
        break;
    case FRAME_OTHER_VERSION:
        snprintf(detail, sizeof detail, "protocol version %u, expected %u",
                 bytes.data[8], (unsigned)PROTOCOL_VERSION);
        break;
    case FRAME_TOO_LARGE:
        snprintf(detail, sizeof detail,
                 "a payload of %u bytes exceeds the limit of %u",
                 get_u32(bytes.data), c->payload_max);
        break;
    default:
        snprintf(detail, sizeof detail, "a frame's checksum or kind is wrong");
        break;
    }
    finish_with(c, word, frame_status(r), detail);
}

/* Returns true if `left` begins with a frame that on_large decides about. */
static bool is_large(const struct conn *c, struct slice left)
{
    struct frame_header header;
    struct slice payload;
    size_t size;

    return left.size >= 4 && get_u32(left.data) > c->payload_max &&
           c->events->on_large && c->payload_max >= FRAME_PAYLOAD_MAX &&
           frame_parse(slice_of(left.data,
                                MIN_OF(left.size, (size_t)FRAME_HEADER_SIZE)),
                       LARGE_FRAME_PAYLOAD_MAX, &header, &payload,
                       &size) == FRAME_INCOMPLETE;
}

/* The next frame in `left`. Gives what it took, 0 when it is incomplete (then
 * `c->wanted` is set) or refused. */
static size_t take_frame(struct conn *c, struct slice left)
{
    struct frame_header header;
    struct slice payload;
    size_t size = 0;
    enum frame_result r;

    if (!c->dropping && is_large(c, left)) {
        if (left.size < FRAME_HEADER_SIZE) {
            c->wanted = FRAME_HEADER_SIZE;
            return 0;
        }
        header = frame_peek(left.data);
        c->events->on_large(c, &header);
        if (header.payload_size > c->payload_max)
            c->dropping = FRAME_HEADER_SIZE + (size_t)header.payload_size;
    }
    if (c->dropping) {
        size = MIN_OF(c->dropping, left.size);
        c->dropping -= size;
        return size;
    }
    r = frame_parse(left, c->payload_max, &header, &payload, &size);
    if (r == FRAME_INCOMPLETE) {
        c->wanted = size;
        return 0;
    }
    if (r != FRAME_OK) {
        refuse(c, r, left);
        return 0;
    }
    c->events->on_frame(c, &header, payload);
    return c->stashed ? 0 : size; /* see conn_postpone() */
}

/* The next message of another protocol; gives the same. */
static size_t take_bytes(struct conn *c, struct slice left)
{
    size_t wanted = 0;
    size_t size = c->events->on_bytes(c, left, &wanted);

    assert(size <= left.size);
    if (size || conn_closing(c) || c->deaf)
        return size;
    if (c->paused)
        c->stashed = true;
    else
        assert(wanted > left.size);
    c->wanted = wanted;
    return 0;
}

/* Hand out the frames in `bytes` while that is allowed. Gives how much they
 * took, everything once the connection is closing. Behind whole frames
 * `c->wanted` is how many bytes the next one needs, `c->stashed` whether
 * delivering had to stop. */
static size_t deliver(struct conn *c, struct slice bytes)
{
    enum { AT_ONCE = 256 * 1024 }; /* of what was read ahead; then others */
    struct slice left = bytes;
    const unsigned quantum = conn_quantum(c);
    const uint64_t first = c->burst, began_ns = c->set->clock_ns;

    assert(!c->delivering);
    c->delivering = true;
    c->stashed = c->gave_way = false;
    while (left.size) {
        size_t size;

        if (!may_deliver(c) || bytes.size - left.size >= AT_ONCE ||
            c->burst == first + quantum ||
            (c->burst > first && conn_slice_is_over(c, began_ns, quantum))) {
            c->stashed = true;
            break;
        }
        size = c->events->on_bytes ? take_bytes(c, left) : take_frame(c, left);
        if (!size)
            break;
        left = slice_of(left.data + size, left.size - size);
        c->set->stats.frames_in++;
        c->burst++;
        assert(c->begun == NO_FRAME);
    }
    c->delivering = false;
    conn_backlog_update(c);
    if (c->claim && (left.size < bytes.size || c->deaf))
        conn_reserve_end(c);
    if (conn_closing(c) || c->deaf) {
        c->stashed = false;
        return bytes.size;
    }
    return bytes.size - left.size;
}

/* Did on_space have it read right behind what `in` holds? Behind a full `in`
 * another buffer may begin. */
static bool is_in_place(const struct conn *c, const uint8_t *at)
{
    return c->in.size < c->in.cap && at == c->in.data + c->in.size;
}

/* Drops the frame that begins in `in`, and returns true, unless there is memory
 * for it and for the recipient's copies. */
static bool drop_without_memory(struct conn *c)
{
    struct frame_header header;

    if (!c->events->on_no_memory || c->wanted <= READ_SIZE ||
        c->in.size < FRAME_HEADER_SIZE || headroom_for(3 * c->wanted))
        return false;
    header = frame_peek(c->in.data);
    c->dropping = c->wanted - c->in.size;
    conn_input_consume(c, c->in.size);
    c->events->on_no_memory(c, &header);
    return true;
}

/* Complete the frame in `in` from `bytes` and deliver it. Gives how much of
 * `bytes` it took: never anything of the frame behind. */
static size_t complete(struct conn *c, struct slice bytes)
{
    size_t used = 0;

    while (c->in.size && !c->stashed && used < bytes.size) {
        size_t n = MIN_OF(c->wanted - c->in.size, bytes.size - used);

        assert(c->wanted > c->in.size);
        if (c->in.size + n > c->in.cap && drop_without_memory(c))
            break;
        if (is_in_place(c, bytes.data + used))
            c->in.size += n;
        else
            conn_input_append(c, bytes.data + used, n);
        used += n;
        if (c->in.size == c->wanted && deliver(c, buf_slice(&c->in)))
            conn_input_consume(c, c->in.size);
    }
    return used;
}

/* The same for a protocol that may know only the least that is wanted, and
 * whose messages may be tiny: completes at least the first one. */
static size_t complete_bytes(struct conn *c, struct slice bytes)
{
    enum { STEP = 512 };
    size_t used = 0;

    while (c->in.size && !c->stashed && used < bytes.size) {
        size_t before = c->in.size, took;
        size_t missing = c->wanted > before ? c->wanted - before : 0;
        size_t n = MIN_OF(MAX_OF(missing, (size_t)STEP), bytes.size - used);
        bool in_place = is_in_place(c, bytes.data + used);

        if (in_place)
            c->in.size += n; /* on_space asked for no more than is missing */
        else
            conn_input_append(c, bytes.data + used, n);
        used += n;
        if (n < missing)
            continue;
        took = deliver(c, buf_slice(&c->in));
        if (!in_place && took >= before) {
            used -= c->in.size - took; /* is delivered from where it is */
            conn_input_consume(c, c->in.size);
        } else {
            conn_input_consume(c, took);
        }
    }
    return used;
}

static uint8_t *on_space(struct stream *s, size_t *size)
{
    struct conn *c = s->user;
    size_t missing =
        c->in.size && c->wanted > c->in.size ? c->wanted - c->in.size : 0;
    size_t room = c->in.cap - c->in.size, allowed = conn_reserve(c);

    *size = 0;
    if (!allowed) {
        c->stream->ops->read_stop(c->stream);
        conn_line_leave(c);
        return NULL;
    }
    if (!conn_line_may_read(c))
        return NULL;
    if (c->stashed && room >= READ_SIZE) { /* ahead, behind what waits */
        *size = READ_SIZE;
        return c->in.data + c->in.size;
    }
    /* The rest of a large frame goes where it belongs, if there is room. Room
     * is made only for what has arrived: this may be the read that tells the
     * end, and that of thousands. */
    if (missing >= READ_SIZE && room >= READ_SIZE) {
        *size = MIN_OF(missing, room);
        if (c->set->options.reading_ms)
            *size = MIN_OF(*size, (size_t)TURN_SIZE);
        return c->in.data + c->in.size;
    }
    *size = allowed;
    return c->set->space;
}

void conn_evict(struct conn *c)
{
    uint8_t error[FRAME_ERROR_SIZE];

    conn_drop_input(c);
    if (c->events->on_overfull) {
        c->events->on_overfull(c, false);
        return;
    }
    frame_error(error, STATUS_BUSY);
    finish_with(c, slice_of(error, sizeof error), STATUS_BUSY,
                "incomplete frames use too much memory");
}

/* A side that asks must always read, so it cannot wait for memory. */
static void bound_partial(struct conn_set *set)
{
    const struct conn_options *o = &set->options;

    if (!o->gate_reads && o->partial_max && set->partial > o->partial_max &&
        conn_set_greediest(set))
        conn_evict(conn_set_greediest(set));
}

/* Frees the part of `in` that delivering has left unused. */
static void trim_input(struct conn *c)
{
    if (!c->in.size)
        conn_input_return(c);
    else if (c->in.cap > (size_t)4 * READ_SIZE)
        conn_input_shrink(c);
    conn_set_note_held(c);
}

/* Keep what cannot be delivered, or is not whole. */
static void keep(struct conn *c, struct slice left)
{
    if (!c->in.data)
        conn_set_borrow(c->set, &c->in);
    if (is_in_place(c, left.data))
        c->in.size += left.size;
    else
        conn_input_append(c, left.data, left.size);
}

static void on_bytes(struct stream *s, uint8_t *data, size_t size)
{
    struct conn *c = s->user;
    struct slice left = slice_of(data, size);
    size_t n;

    c->set->stats.bytes_in += size;
    c->received += size;
    if (c->traffic)
        c->traffic->received += size;
    c->read_now += size;
    if (c->deaf) {
        c->dropped = true;
        return;
    }
    n = c->events->on_bytes ? complete_bytes(c, left) : complete(c, left);
    left = slice_of(left.data + n, left.size - n);
    if (left.size && !c->stashed && !conn_closing(c)) {
        n = deliver(c, left);
        left = slice_of(left.data + n, left.size - n);
    }
    if (c->closing)
        return;
    if (left.size && !c->deaf)
        keep(c, left);
    trim_input(c);
    conn_update_reading(c);
    bound_partial(c->set);
}

void conn_run_ready(struct conn *c)
{
    if (c->want_drain && conn_pending(c) <= c->set->options.pending_max / 2) {
        c->want_drain = false;
        if (c->events->on_drain && !conn_closing(c))
            c->events->on_drain(c);
    }
    if (c->stashed && may_deliver(c)) {
        c->in_at += deliver(c, slice_of(c->in.data + c->in_at,
                                        c->in.size - c->in_at));
        /* Moving down what is left costs no more than it was to read. */
        if (!c->stashed || c->in_at > c->in.size / 2) {
            conn_input_consume(c, c->in_at);
            c->in_at = 0;
        }
        trim_input(c);
    }
    if (owes_end(c) && may_deliver(c)) {
        c->end_told = true;
        c->events->on_end(c);
    }
    conn_update_reading(c);
}

/* ---- beginning and end ---- */

void conn_end_input(struct conn *c, enum status why, const char *detail)
{
    /* Without conn_gather(), a reset would be seen only after this input. */
    bool early = c->gathers && c->stashed && !c->flying;

    c->ended = true;
    if (c->claim && !c->stashed)
        conn_drop_input(c);
    if ((why != STATUS_CLOSED && !early) || c->was_shut ||
        !(c->events->on_end || c->finishing))
        conn_close(c, why, detail);
    else
        conn_update_reading(c);
}

static void on_end(struct stream *s, enum status why, const char *detail)
{
    conn_end_input(s->user, why, detail);
}

static void on_shut(struct stream *s)
{
    struct conn *c = s->user;

    c->was_shut = true;
    if (c->ended || !(c->dropped || conn_look(c).unread))
        conn_close(c, c->why, c->detail);
}

static void on_closed(struct stream *s)
{
    struct conn *c = s->user;

    c->closing = true;
    conn_count_end(c);
    c->events->on_close(c, c->why, c->detail);
    buf_release(&c->out);
    buf_release(&c->flight);
    conn_input_drop(c);
    conn_set_remove(c->set, c);
    free(c);
}

static const struct stream_events conn_stream_events = {
    .on_space = on_space,
    .on_bytes = on_bytes,
    .on_end = on_end,
    .on_wrote = on_wrote,
    .on_shut = on_shut,
    .on_closed = on_closed,
};

struct conn *conn_new(struct conn_set *set, struct stream *stream,
                      const struct conn_events *events, void *user)
{
    struct conn *c = xcalloc(1, sizeof *c);

    assert(!events->on_frame != !events->on_bytes);
    assert(events->on_close);
    c->stream = stream;
    c->events = events;
    c->user = user;
    c->begun = NO_FRAME;
    c->payload_max = set->options.payload_max;
    stream->events = &conn_stream_events;
    stream->user = c;
    conn_set_add(set, c);
    set->stats.opened++;
    conn_update_reading(c);
    return c;
}

static void keep_reason(struct conn *c, enum status why, const char *detail)
{
    if (conn_closing(c))
        return;
    c->why = why;
    snprintf(c->detail, sizeof c->detail, "%s",
             detail ? detail : status_text(why));
}

void conn_close(struct conn *c, enum status why, const char *detail)
{
    if (c->closing)
        return;
    keep_reason(c, why, detail);
    c->closing = true;
    conn_set_forget(c);
    c->stream->ops->close(c->stream);
}

void conn_finish(struct conn *c, enum status why, const char *detail)
{
    if (conn_closing(c))
        return;
    keep_reason(c, why, detail);
    conn_ignore(c);
    c->finishing = true;
    if (c->out.size)
        conn_set_mark_dirty(c);
    output_changed(c);
}

struct stream *conn_stream(const struct conn *c)
{
    return c->stream;
}

void conn_peer(const struct conn *c, char *text)
{
    c->stream->ops->peer(c->stream, text, ADDRESS_MAX + 1);
}
