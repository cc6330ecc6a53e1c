/* conn.h - messages over one stream, on one uv loop: frames, or another
 * protocol's (on_bytes).
 *
 * A connection reads frames and hands each to on_frame; what is sent is
 * gathered and leaves in ONE write per loop turn: sending marks the connection
 * dirty in its conn_set, conn_set_flush writes out the dirty ones. The owner
 * of the loop calls it at the end of each turn, or has it called
 * (conn_set_drive).
 *
 * Everything is called on the loop's thread. Callbacks come only from the
 * loop, never from inside a call of this file, so every call is legal in every
 * callback. Nothing is allocated per frame, and a connection with nothing
 * under way holds no buffers: they come from the set's pool.
 *
 * Bounds: at most pending_max + reserve + one frame wait for sending, at most
 * one frame for its missing rest (it grows only with what has arrived), and
 * one read (64 KiB) of whole frames while paused, or `ahead_max`. The large
 * frames of a set share partial_max: see conn_reserve.h.
 *
 * Who does not take what it is sent is left alone; the owner may mind. Only a
 * peer whose machine does not answer any more for 20 s is given up. */
#ifndef RPC_CONN_H
#define RPC_CONN_H

#include <uv.h>

#include "proto/base/blob.h"
#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "rpc/frame.h"
#include "rpc/net/stream.h"

struct conn;
struct conn_set;

struct conn_events {
    /* A frame. `header` and `payload` are borrowed until return. */
    void (*on_frame)(struct conn *c, const struct frame_header *header,
                     struct slice payload);
    /* Sending was refused with BUSY, and now half of pending_max is free
     * again. May be NULL. */
    void (*on_drain)(struct conn *c);
    /* The end, exactly once and last, whoever closed it; the connection is
     * gone on return. `why` is STATUS_CLOSED when the peer ended it, BAD_FRAME,
     * WRONG_VERSION, CONNECTION, or what conn_close was given; `detail` a
     * phrase for a person, borrowed. */
    void (*on_close)(struct conn *c, enum status why, const char *detail);
    /* In place of on_frame (which is NULL then), for a protocol of other
     * messages: look at what was read so far and take one message from its
     * front. Gives what that took, above 0; or 0 when it is not whole, with
     * `*wanted`, above bytes.size, being how many bytes there have to be
     * before asking again makes sense; or 0 and has the connection paused, to
     * be given the same bytes again later. `bytes` is borrowed until return. */
    size_t (*on_bytes)(struct conn *c, struct slice bytes, size_t *wanted);
    /* The header of a frame above the connection's limit, but within
     * LARGE_FRAME_PAYLOAD_MAX. Either raises the limit, or refuses the request,
     * whose payload is then dropped as it arrives. NULL: such a frame ends the
     * connection. */
    void (*on_large)(struct conn *c, const struct frame_header *header);
    /* In the client library (headroom.h): the header of a frame that does not
     * fit in memory. Its payload is dropped as it arrives. May be NULL. */
    void (*on_no_memory)(struct conn *c, const struct frame_header *header);
    /* This side has dialled: who speaks another protocol is a server, is named
     * as that and told nothing. */
    bool dialled;
    /* The peer sends nothing more, and all that it did send was delivered; it
     * may still read. Answer it, then conn_finish(). NULL: it is closed at
     * once, as if it had gone. */
    void (*on_end)(struct conn *c);
    /* For peers that say all they have to say before they read the first
     * answer: while one does not take what it is sent, so many bytes are read
     * all the same, and kept until they can be delivered. With on_bytes only;
     * 0: none, such a peer waits for ever. */
    size_t ahead_max;
    /* With on_bytes: what was read of it and cannot be delivered takes too much
     * memory; it is dropped. `one`: more than ahead_max, and the peer has taken
     * nothing for 10 s; else others wait for it. Tell the peer, in the order of
     * its protocol, and conn_finish(). NULL: the owner bounds its input. */
    void (*on_overfull)(struct conn *c, bool one);
};

struct conn_options {
    /* Frames are refused while this much, in bytes, waits to be sent. */
    size_t pending_max;
    /* ... but those of CONN_CONTROL only while this much more waits. */
    size_t reserve;
    /* Largest payload accepted; at most LARGE_FRAME_PAYLOAD_MAX. */
    uint32_t payload_max;
    /* Memory for beginnings of frames, and what is read ahead, of all
     * connections together. With gate_reads they wait for it; without, the
     * largest is closed. Reading ahead stops at three quarters. 0: no bound. */
    size_t partial_max;
    /* For the side that answers: stop reading while half of pending_max waits
     * to be sent, go on at a quarter, so that a peer that does not take its
     * replies cannot ask for more. The side that asks must leave it off: two
     * ends that both stop would wait for each other for ever. */
    bool gate_reads;
    /* For a loop with other work than these connections: how long, in ms, what
     * arrives may be read and handed out before conn_set_flush is called. What
     * is left then waits in line, and goes before what comes later. It ends
     * between two reads, so one read's frames may come on top. A message of
     * more than 256 KiB comes in such pieces, one in each turn. 0: no bound. */
    unsigned reading_ms;
};

/* 4 MiB pending, 1 MiB reserve, largest payload, 256 MiB partial, gate_reads
 * on, no bound for reading. */
struct conn_options conn_options_default(void);

enum conn_priority { CONN_NORMAL, CONN_CONTROL };

/* The connections of one loop. They share one read buffer, a pool of spare
 * buffers and the list of dirty ones. `loop` is borrowed until the set is
 * gone. Gives the set; aborts only without memory. */
struct conn_set *conn_set_new(uv_loop_t *loop, struct conn_options options);

/* Close every connection (on_close with STATUS_CANCELLED comes from the loop)
 * and, when the last is gone, free the set. The loop has to run on for that.
 * No conn_new on it any more. NULL is legal. */
void conn_set_free(struct conn_set *set);

/* conn_finish() each connection, with STATUS_CLOSED: what waits to be sent
 * still leaves, nothing that comes in is delivered any more. */
void conn_set_finish(struct conn_set *set);

/* Write out what was sent since the last call: one write per connection. To
 * be called at the end of every loop turn, before the loop waits. */
void conn_set_flush(struct conn_set *set);

/* From now on flush by itself: after the poll phase and before waiting. For
 * whoever does not own the loop. */
void conn_set_drive(struct conn_set *set);

uv_loop_t *conn_set_loop(const struct conn_set *set);

/* Open connections, those being closed included. */
unsigned conn_set_count(const struct conn_set *set);

/* Counters since the set was made. */
struct conn_stats {
    uint64_t frames_in;
    uint64_t frames_out;
    uint64_t bytes_in;
    uint64_t bytes_out;
    uint64_t writes;  /* system calls that wrote or tried to */
    uint64_t refused; /* sends that got BUSY */
    uint64_t opened;
    uint64_t malformed; /* have ended with BAD_FRAME or WRONG_VERSION */
};
struct conn_stats conn_set_stats(const struct conn_set *set);

/* A connection over `stream`, which is connected; takes it. Reading begins at
 * once. `events` is borrowed until on_close, `user` is the owner's own. */
struct conn *conn_new(struct conn_set *set, struct stream *stream,
                      const struct conn_events *events, void *user);

/* The same for some connections of a set, those of one protocol, say. */
struct conn_traffic {
    uint64_t opened, closed, malformed;
    uint64_t received, sent; /* bytes */
};
/* Count `c`, which is new, in `t` too. Borrows `t` until on_close. */
void conn_count_in(struct conn *c, struct conn_traffic *t);

void *conn_user(const struct conn *c);
void conn_set_user(struct conn *c, void *user);

/* Append a frame with the `n` parts as its payload; copies them. It leaves
 * with the next flush.
 *
 * STATUS_BUSY     too much waits already; nothing was kept. on_drain will say.
 * STATUS_CLOSED   it is being closed; nothing was kept.
 * STATUS_INVALID  the payload is too large for a frame; nothing was kept.
 * STATUS_NO_MEMORY  in the client library: as BUSY, if anything waits. */
enum status conn_send(struct conn *c, const struct frame_header *header,
                      const struct slice *parts, unsigned n,
                      enum conn_priority priority);

/* The same without a copy: encode the payload straight behind the header.
 * Append to the buffer that comes back, only append, then call conn_end or
 * conn_undo; no other call on this connection between. The buffer holds
 * earlier frames too: its size is not zero.
 *
 * Gives NULL where conn_send returns BUSY or CLOSED (conn_closing tells). */
MUST_CHECK struct buf *conn_begin(struct conn *c,
                                  const struct frame_header *header,
                                  enum conn_priority priority);
/* Fill in length and checksum.
 * STATUS_INVALID  the payload is too large for a frame; nothing was kept. */
enum status conn_end(struct conn *c);
/* Forget the frame that was begun. */
void conn_undo(struct conn *c);

/* The same for the owner of an on_bytes: whatever is appended between the two
 * calls leaves as it is. The owner bounds what it answers: NULL only when it is
 * being closed. */
MUST_CHECK struct buf *conn_begin_bytes(struct conn *c);
void conn_end_bytes(struct conn *c);

/* Bytes that wait to be sent, and bytes that have been. */
size_t conn_pending(const struct conn *c);
uint64_t conn_sent(const struct conn *c);
/* What waits to be sent by all connections of the set; costs nothing. */
size_t conn_set_pending(const struct conn_set *set);

/* Bytes that it has accepted for sending since it began; costs nothing. */
uint64_t conn_accepted(const struct conn *c);
/* So many of them the peer's machine has acknowledged, or a few more. Of a
 * dialled connection; asks the kernel. */
uint64_t conn_delivered(const struct conn *c);
/* Bytes that were read since it began. */
uint64_t conn_received(const struct conn *c);
/* Has a frame's header come, and not all of its payload? Its checksum is not
 * checked yet. Not from inside on_frame. */
bool conn_arriving(const struct conn *c, struct frame_header *header);

/* Accept only payloads of this size from now on, at most the set's. */
void conn_limit(struct conn *c, uint32_t payload_max);

/* Inside on_frame or on_bytes: the memory that `bytes`, a piece of what is
 * delivered, lie in, if it is a large message's own. Whoever takes a reference
 * may keep it: the bytes do not change any more. NULL: they have to be copied.
 * Borrowed. */
struct blob *conn_memory(const struct conn *c, struct slice bytes);

/* Deliver no further frame until conn_resume, and read no more. For an owner
 * that has enough requests of this peer under way. Both may be repeated; a
 * resumed connection delivers from the loop, not from inside the call. */
void conn_pause(struct conn *c);
void conn_resume(struct conn *c);
/* Inside on_frame, or an on_bytes that returns 0: pause, and deliver the same
 * message again after conn_resume. */
void conn_postpone(struct conn *c);
/* Bytes that have arrived and are not delivered; an estimate with TLS. Asks the
 * kernel. Not from inside on_frame or on_bytes. */
size_t conn_backlog(const struct conn *c);
/* Call before conn_pause: until conn_resume, read on up to 512 KiB, if memory
 * allows. For an owner that handles many messages at once. */
void conn_gather(struct conn *c);

/* Close, dropping what waits to be sent. No further callback but on_close,
 * which comes from the loop, with the first `why`. `detail` is copied (at most
 * 119 bytes), NULL is status_text. Repeating is harmless. */
void conn_close(struct conn *c, enum status why, const char *detail);

/* From now on read and drop what the peer says: it can go on to read what it
 * was sent. For good. */
void conn_ignore(struct conn *c);

/* Close when everything sent has left, and the peer has ended or fallen silent:
 * to close while it sends would reset the connection, and what it was told last
 * would be lost. Until then what comes in is dropped. A peer that does not take
 * its part is waited for two minutes; 20 s if it has got all, or when more than
 * pending_max waits for all of the set. conn_close may still cut it short. */
void conn_finish(struct conn *c, enum status why, const char *detail);

/* Whether conn_close or conn_finish has been called or the peer is gone. */
bool conn_closing(const struct conn *c);

/* What carries its bytes, to ask who the peer is. Borrowed. */
struct stream *conn_stream(const struct conn *c);

/* Has the peer ended or gone, even if that is not read yet? Asks the kernel. */
bool conn_peer_has_ended(const struct conn *c);

/* How long its peer takes to acknowledge, smoothed; 0: not known. */
uint32_t conn_round_trip_us(const struct conn *c);

/* The peer's "host:port" into text[ADDRESS_MAX + 1]; "" when it is gone. */
void conn_peer(const struct conn *c, char *text);

#endif
