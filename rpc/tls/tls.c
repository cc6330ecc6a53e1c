/* tls.c - passes data through OpenSSL; see tls.h and stream.h.
 *
 * OpenSSL never sees a socket: a custom BIO feeds it the bytes that were read,
 * and appends its output to a buffer. After every event, settle() derives from
 * the state whether to read from the underlying stream and whether a callback
 * is due, so no stale flag can keep the loop spinning. */
#include "rpc/tls/tls.h"

#include <assert.h>
#include <openssl/err.h>
#include <stdio.h>
#include <stdlib.h>

#include "rpc/tls/tls_private.h"

enum {
    BATCH_SIZE = 4 * TLS_RECORD_SIZE, /* bytes encrypted at a time */
    TURN_SIZE = 256 * 1024,           /* bytes encrypted per loop iteration */
    SPARE_SIZE_MAX = 2 * BATCH_SIZE,
    /* Limit on buffered ciphertext. Only OpenSSL's own replies to a peer that
     * does not read can exceed it. */
    OUT_SIZE_MAX = 4 * BATCH_SIZE,
};

static struct tls *tls_of(struct stream *s)
{
    return CONTAINER_OF(s, struct tls, stream);
}

/* ---- the custom BIO ---- */

static int bio_read(BIO *bio, char *to, size_t size, size_t *got)
{
    struct tls *t = BIO_get_data(bio);

    BIO_clear_retry_flags(bio);
    *got = MIN_OF(size, t->in.size);
    if (!*got) {
        t->starved = true;
        BIO_set_retry_read(bio);
        return 0;
    }
    memcpy(to, t->in.data, *got);
    t->in = slice_of(t->in.data + *got, t->in.size - *got);
    return 1;
}

static int bio_write(BIO *bio, const char *from, size_t size, size_t *put)
{
    struct tls *t = BIO_get_data(bio);

    BIO_clear_retry_flags(bio);
    *put = 0;
    if (t->out.size > OUT_SIZE_MAX)
        return 0;
    if (!t->out.data) {
        t->out = t->hub->spare;
        t->hub->spare = (struct buf){0};
    }
    buf_append(&t->out, from, size);
    *put = size;
    return 1;
}

static long bio_control(BIO *bio UNUSED, int what, long number UNUSED,
                        void *pointer UNUSED)
{
    return what == BIO_CTRL_FLUSH;
}

BIO_METHOD *tls_method_new(void)
{
    /* Do not allocate a BIO type index, because those are process-wide. */
    BIO_METHOD *m = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "coatcheck stream");

    if (m) {
        BIO_meth_set_read_ex(m, bio_read);
        BIO_meth_set_write_ex(m, bio_write);
        BIO_meth_set_ctrl(m, bio_control);
    }
    return m;
}

/* ---- output ---- */

void tls_fail(struct tls *t, enum status why)
{
    t->end = why;
    t->failed = true;
}

static void recycle_buffer(struct tls *t, struct buf *b)
{
    if (t->hub->spare.data || b->cap > SPARE_SIZE_MAX) {
        buf_release(b);
        return;
    }
    buf_clear(b);
    t->hub->spare = *b;
    *b = (struct buf){0};
}

/* Encrypts up to `max` bytes and advances `*bytes` past them. Returns their
 * number. */
static size_t encipher(struct tls *t, struct slice *bytes, size_t max)
{
    size_t size = MIN_OF(bytes->size, max), written;

    if (t->failed || !SSL_write_ex(t->ssl, bytes->data, size, &written)) {
        ERR_clear_error();
        t->broken = true;
        return 0;
    }
    *bytes = slice_of(bytes->data + size, bytes->size - size);
    return size;
}

static void write_below(struct tls *t)
{
    struct stream *below = t->below;
    size_t taken = 0;

    if (below->ops->try_write(below, buf_slice(&t->out), &taken) != STATUS_OK)
        t->broken = true;
    if (t->broken || taken == t->out.size) {
        recycle_buffer(t, &t->out);
        return;
    }
    /* Copy the unsent rest to a right-sized buffer and reuse the large one,
     * because thousands of streams may be blocked for a long time. */
    buf_append(&t->flight, t->out.data + taken, t->out.size - taken);
    recycle_buffer(t, &t->out);
    t->flying = below->ops->write(below, buf_slice(&t->flight)) == STATUS_OK;
    t->broken = !t->flying;
}

static void notify(struct tls *t)
{
    t->notified = true;
    if (!t->failed && SSL_shutdown(t->ssl) < 0)
        ERR_clear_error();
}

void tls_push(struct tls *t)
{
    size_t done = 0;

    while (!t->flying && !t->broken) {
        if (t->out.size)
            write_below(t);
        else if (t->left.size && done < TURN_SIZE)
            done += encipher(t, &t->left, BATCH_SIZE);
        else if (!t->left.size && t->shutting && !t->notified)
            notify(t);
        else
            break;
    }
    if (t->shutting && !t->shut && !t->flying && (t->notified || t->broken)) {
        t->shut = true;
        t->shut_due =
            t->broken || t->below->ops->shutdown(t->below) != STATUS_OK;
    }
}

/* ---- deriving work from the state ---- */

static bool has_input(const struct tls *t)
{
    return t->end == STATUS_OK && !t->failed &&
           (t->in.size || (t->ssl && SSL_pending(t->ssl)));
}

/* Returns true if on_end is due. Errors are reported even if reading is
 * paused. */
static bool end_is_due(const struct tls *t)
{
    return t->end != STATUS_OK && !t->end_reported && !t->on_handshake &&
           t->stream.events && (t->reading || t->end != STATUS_CLOSED);
}

/* Copies input that OpenSSL has not consumed out of the hub's shared buffer. */
static void keep_input(struct tls *t)
{
    if (!t->in.size || t->failed || t->end != STATUS_OK) {
        t->in = (struct slice){0};
        if (t->kept.data)
            buf_release(&t->kept);
    } else if (!t->kept.data) {
        buf_append(&t->kept, t->in.data, t->in.size);
        t->in = buf_slice(&t->kept);
    }
}

/* Starts or stops reading, and schedules due callbacks without running them. */
static void settle(struct tls *t)
{
    bool input, listen;

    if (t->closing || t->busy)
        return;
    keep_input(t);
    input = has_input(t);
    listen = t->end == STATUS_OK && !input && (t->reading || t->on_handshake);
    if (listen && !t->listening &&
        t->below->ops->read_start(t->below) != STATUS_OK) {
        snprintf(t->why, sizeof t->why, "reading cannot start");
        tls_fail(t, STATUS_CONNECTION);
        tls_hub_mark_ready(t);
        listen = false;
    }
    if (!listen && t->listening)
        t->below->ops->read_stop(t->below);
    t->listening = listen;
    if ((input && t->reading) || end_is_due(t) || t->shut_due ||
        (t->writing && !t->flying))
        tls_hub_mark_ready(t);
}

/* ---- input ---- */

static void read_failed(struct tls *t)
{
    if (SSL_get_error(t->ssl, 0) == SSL_ERROR_ZERO_RETURN) {
        snprintf(t->why, sizeof t->why, "the peer closed the connection");
        t->end = STATUS_CLOSED;
        return;
    }
    /* Report a rejected certificate as DENIED. In TLS 1.3, a client learns of
     * the rejection only when it reads after the handshake. */
    tls_fail(t, tls_explain_error(t) == TLS_REFUSED ? STATUS_DENIED
                                                    : STATUS_CONNECTION);
}

/* Decrypts into `to`, and returns the number of bytes. */
static size_t decipher(struct tls *t, uint8_t *to, size_t size)
{
    size_t done = 0, n;

    while (done < size && has_input(t)) {
        t->starved = false;
        if (SSL_read_ex(t->ssl, to + done, size - done, &n))
            done += n;
        else if (!t->starved || !SSL_want_read(t->ssl))
            read_failed(t);
    }
    return done;
}

/* Decrypts input and passes it to the reader. If the reader offers no buffer,
 * the input waits for the next loop iteration. */
static void deliver(struct tls *t, uint8_t *space, size_t size)
{
    while (t->reading && !t->closing && has_input(t)) {
        size_t n;

        if (!space)
            space = t->stream.events->on_space(&t->stream, &size);
        if (!space)
            return;
        n = decipher(t, space, size);
        if (n)
            t->stream.events->on_bytes(&t->stream, space, n);
        space = NULL;
    }
}

/* Flushes output and runs due callbacks; the last step of every event. */
static void finish(struct tls *t)
{
    if (!t->closing && (t->out.size || t->writing || t->shutting))
        tls_push(t);
    if (!t->closing && t->writing && !t->flying &&
        (t->broken || !t->left.size)) {
        t->writing = false;
        t->left = (struct slice){0};
        t->stream.events->on_wrote(&t->stream,
                                   t->broken ? STATUS_CONNECTION : STATUS_OK);
    }
    if (!t->closing && t->shut_due) {
        t->shut_due = false;
        t->stream.events->on_shut(&t->stream);
    }
    if (!t->closing && end_is_due(t)) {
        t->end_reported = true;
        t->stream.events->on_end(&t->stream, t->end, t->why);
    }
    t->busy = false;
    settle(t);
}

static void run(struct tls *t, uint8_t *space, size_t size)
{
    t->busy = true;
    if (t->on_handshake)
        tls_handshake_step(t);
    deliver(t, space, size);
    finish(t);
}

void tls_run_ready(struct tls *t)
{
    run(t, NULL, 0);
}

/* ---- events from the underlying stream ---- */

/* Returns the buffer for ciphertext from the socket. Asks our own reader for
 * space first, so that data stays in the socket while it is busy, and reads
 * only what fits there along with a partial record. */
static uint8_t *on_space(struct stream *below, size_t *size)
{
    struct tls *t = below->user;

    t->space = NULL;
    *size = TLS_RECORD_SIZE;
    if (t->on_handshake || t->failed)
        return t->hub->space;
    t->space = t->stream.events->on_space(&t->stream, &t->space_size);
    if (!t->space) {
        *size = 0;
        return NULL;
    }
    if (t->space_size > (size_t)2 * TLS_RECORD_SIZE)
        *size = MIN_OF(t->space_size - TLS_RECORD_SIZE, sizeof t->hub->space);
    return t->hub->space;
}

static void on_bytes(struct stream *below, uint8_t *data, size_t size)
{
    struct tls *t = below->user;

    assert(!t->in.size);
    t->in = slice_of(data, size);
    run(t, t->space, t->space_size);
}

static void on_end(struct stream *below, enum status why, const char *detail)
{
    struct tls *t = below->user;

    t->listening = false;
    t->end = why;
    snprintf(t->why, sizeof t->why, "%s", detail);
    run(t, NULL, 0);
}

static void on_wrote(struct stream *below, enum status result)
{
    struct tls *t = below->user;

    assert(t->flying);
    t->flying = false;
    t->broken = t->broken || result != STATUS_OK;
    buf_release(&t->flight);
    t->busy = true;
    finish(t);
}

static void on_shut(struct stream *below)
{
    struct tls *t = below->user;

    t->shut_due = t->busy = true;
    finish(t);
}

static void on_closed(struct stream *below)
{
    struct tls *t = below->user;
    struct tls_hub *hub = t->hub;

    if (t->writing)
        t->stream.events->on_wrote(&t->stream, STATUS_CONNECTION);
    if (t->stream.events)
        t->stream.events->on_closed(&t->stream);
    SSL_free(t->ssl);
    tls_context_unref(t->context);
    buf_release(&t->kept);
    buf_release(&t->out);
    buf_release(&t->flight);
    free(t);
    tls_hub_remove(hub);
}

static const struct stream_events below_events = {
    .on_space = on_space,
    .on_bytes = on_bytes,
    .on_end = on_end,
    .on_wrote = on_wrote,
    .on_shut = on_shut,
    .on_closed = on_closed,
};

/* ---- stream operations ---- */

static enum status tls_read_start(struct stream *s)
{
    struct tls *t = tls_of(s);

    assert(!t->closing && !t->on_handshake);
    if (!t->reading) {
        t->reading = true;
        settle(t);
    }
    return STATUS_OK;
}

static void tls_read_stop(struct stream *s)
{
    struct tls *t = tls_of(s);

    if (t->reading) {
        t->reading = false;
        settle(t);
    }
}

/* Encrypts and writes until the socket is full. The caller's memory limits
 * cannot count unsent ciphertext, so the many client streams encrypt one record
 * at a time. Node streams use larger batches, because each write costs a system
 * call and wakes the peer. */
static enum status tls_try_write(struct stream *s, struct slice bytes,
                                 size_t *taken)
{
    struct tls *t = tls_of(s);
    size_t piece = t->demand.node ? BATCH_SIZE : TLS_RECORD_SIZE;

    assert(!t->closing && !t->on_handshake && !t->writing);
    *taken = 0;
    while (bytes.size && *taken < TURN_SIZE && !t->flying && !t->broken) {
        *taken += encipher(t, &bytes, piece);
        tls_push(t);
    }
    return t->broken ? STATUS_CONNECTION : STATUS_OK;
}

static enum status tls_write(struct stream *s, struct slice bytes)
{
    struct tls *t = tls_of(s);

    assert(!t->closing && !t->on_handshake && !t->writing);
    if (t->broken)
        return STATUS_CONNECTION;
    t->left = bytes;
    t->writing = true;
    settle(t);
    return STATUS_OK;
}

static enum status tls_shutdown(struct stream *s)
{
    struct tls *t = tls_of(s);

    assert(!t->closing && !t->shutting);
    if (t->broken)
        return STATUS_CONNECTION;
    t->shutting = true;
    tls_push(t);
    settle(t);
    return STATUS_OK;
}

static void tls_close(struct stream *s)
{
    struct tls *t = tls_of(s);

    assert(!t->closing);
    t->closing = true;
    tls_hub_forget(t);
    t->below->ops->close(t->below);
}

static void tls_peer(struct stream *s, char *text, size_t size)
{
    struct stream *below = tls_of(s)->below;

    below->ops->peer(below, text, size);
}

static void tls_local(struct stream *s, char *text, size_t size)
{
    struct stream *below = tls_of(s)->below;

    below->ops->local(below, text, size);
}

static struct stream_look tls_look(struct stream *s)
{
    struct tls *t = tls_of(s);
    struct stream_look look = {0};

    if (t->below->ops->look)
        look = t->below->ops->look(t->below);
    look.unsent += t->left.size;
    look.under_way += t->left.size + t->out.size;
    if (has_input(t))
        look.unread += t->in.size + (size_t)(t->ssl ? SSL_pending(t->ssl) : 0);
    return look;
}

static const struct stream_identity *tls_identity(struct stream *s)
{
    return &tls_of(s)->verdict.who;
}

static const struct stream_ops tls_ops = {
    .read_start = tls_read_start,
    .read_stop = tls_read_stop,
    .try_write = tls_try_write,
    .write = tls_write,
    .shutdown = tls_shutdown,
    .close = tls_close,
    .peer = tls_peer,
    .local = tls_local,
    .look = tls_look,
    .identity = tls_identity,
};

struct tls *tls_new(struct tls_hub *hub, struct stream *below,
                    tls_on_handshake *on_handshake)
{
    struct tls *t = xcalloc(1, sizeof *t);
    BIO *bio = hub->method ? BIO_new(hub->method) : NULL;

    tls_hub_add(hub);
    t->stream.ops = &tls_ops;
    t->hub = hub;
    t->below = below;
    t->on_handshake = on_handshake;
    t->context = tls_context_ref(hub->context);
    t->first = -1;
    below->ops->read_stop(below);
    below->events = &below_events;
    below->user = t;
    t->ssl = bio ? SSL_new(hub->context->ssl) : NULL;
    if (t->ssl && SSL_set_app_data(t->ssl, t)) {
        BIO_set_data(bio, t);
        BIO_set_init(bio, 1);
        SSL_set_bio(t->ssl, bio, bio);
    } else {
        SSL_free(t->ssl);
        t->ssl = NULL;
        BIO_free(bio);
    }
    tls_hub_mark_ready(t);
    return t;
}
