/* ask.c - see ask.h. */
#include "client/cli/admin/ask.h"

#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

#include "client/engine/login.h"
#include "proto/codec/codec.h"
#include "rpc/dialer.h"

struct asking {
    uv_loop_t loop;
    uv_timer_t timer;
    struct conn_set *set;
    struct tls_hub *tls;
    duration timeout;
    unsigned n, left; /* not done yet */
    uint64_t end;
    bool late;
    ask_tell *tell;
    void *user;
    ask_suffices *suffices;
    duration grace;
};

enum { QUESTION_ID = 1, FIRST_ID = 2 };

static struct login login;

void ask_login(const struct login *l)
{
    login = *l;
}

static void on_timer(uv_timer_t *timer);

static void end_soon(struct asking *s)
{
    if (uv_now(&s->loop) + s->grace.ms >= s->end)
        return;
    s->end = uv_now(&s->loop) + s->grace.ms;
    uv_timer_start(&s->timer, on_timer, s->grace.ms, s->grace.ms + 1);
}

static void done(struct ask *a, enum status status, struct slice detail)
{
    if (a->done)
        return;
    a->done = true;
    a->status = status;
    snprintf(a->detail, sizeof a->detail, "%.*s",
             (int)MIN_OF(detail.size, (size_t)255),
             detail.size ? (const char *)detail.data : "");
    a->asking->left--;
    dialer_stop(a->dialer);
}

/* A question without a payload gets that of one for the map: it makes servers
 * of other protocols answer, and nodes do not look at it. */
static enum status send_to(struct conn *c, struct slice part,
                           const struct frame_header *header)
{
    const struct map_request line = {0};
    struct buf payload = {0};
    enum status rv;

    map_request_encode(&line, &payload);
    if (!part.size)
        part = buf_slice(&payload);
    rv = conn_send(c, header, &part, 1, CONN_NORMAL);
    buf_release(&payload);
    return rv;
}

static void put_question(struct ask *a, struct conn *c, bool first)
{
    struct frame_header header = {
        .id = first ? FIRST_ID : QUESTION_ID,
        .remaining = a->asking->timeout,
        .type = first ? MESSAGE_OPERATE : a->type,
        .kind = FRAME_REQUEST,
    };

    if (send_to(c, first ? a->first : a->payload, &header))
        done(a, STATUS_INVALID, slice_str("the request is too large"));
    else
        a->sent = true;
}

static void on_up(struct dialer *d, struct conn *c)
{
    struct ask *a = dialer_user(d);

    if (login.user[0] && !a->anonymous)
        login_send(&login, c);
    else
        put_question(a, c, a->goes_on);
}

static void on_login(struct ask *a, const struct frame_header *header,
                     struct slice payload)
{
    struct slice detail;
    enum status st = login_answer(header, payload, &detail);

    if (st != STATUS_OK)
        done(a, st, detail);
    else if (dialer_conn(a->dialer))
        put_question(a, dialer_conn(a->dialer), a->goes_on);
}

static void on_first(struct ask *a, const struct frame_header *header,
                     struct slice payload)
{
    if (header->type != MESSAGE_OPERATE_REPLY || !a->goes_on(payload))
        done(a, STATUS_UNAVAILABLE, slice_str(""));
    else if (dialer_conn(a->dialer))
        put_question(a, dialer_conn(a->dialer), false);
}

static void on_frame(struct dialer *d, const struct frame_header *header,
                     struct slice payload)
{
    struct ask *a = dialer_user(d);
    struct error_reply error;

    if (a->done)
        return;
    if (header->id == LOGIN_ID) {
        on_login(a, header, payload);
        return;
    }
    if (header->type == MESSAGE_ERROR) {
        if (error_reply_decode(payload, &error))
            done(a, STATUS_BAD_MESSAGE, slice_str("unreadable reply"));
        else if (!header->id && error.status == STATUS_DENIED && !a->tls)
            done(a, STATUS_CONNECTION, error.detail); /* it requires TLS */
        else
            done(a, error.status, error.detail);
        return;
    }
    if (header->id == FIRST_ID && a->goes_on) {
        on_first(a, header, payload);
        return;
    }
    if (header->id != QUESTION_ID || header->type != a->type + 1) {
        done(a, STATUS_BAD_MESSAGE, slice_str("unexpected reply"));
        return;
    }
    buf_append(&a->reply, payload.data, payload.size);
    done(a, STATUS_OK, slice_str(""));
    if (a->asking->suffices && a->asking->suffices(a))
        end_soon(a->asking);
}

static void on_down(struct dialer *d, enum status why, const char *detail)
{
    bool no_node = why == STATUS_CLOSED || why == STATUS_BAD_FRAME ||
                   why == STATUS_DENIED; /* by TLS */

    done(dialer_user(d), no_node ? STATUS_CONNECTION : why,
         slice_str(detail ? detail : ""));
}

static const struct dialer_events events = {
    .on_up = on_up,
    .on_frame = on_frame,
    .on_down = on_down,
    .on_failed = on_down,
};

static void on_timer(uv_timer_t *timer)
{
    struct asking *s = timer->data;

    s->late = uv_now(&s->loop) >= s->end;
    if (s->tell)
        s->tell(s->n - s->left, s->user);
}

static void run(struct asking *s, struct ask *asks, unsigned n,
                duration timeout)
{
    enum { TELL_EVERY_MS = 100 };
    uint64_t first = s->tell ? MIN_OF(timeout.ms, (uint64_t)TELL_EVERY_MS)
                             : timeout.ms;

    s->timeout = timeout;
    s->n = s->left = n;
    if (uv_loop_init(&s->loop) || uv_timer_init(&s->loop, &s->timer))
        abort();
    s->timer.data = s;
    s->end = uv_now(&s->loop) + timeout.ms;
    uv_timer_start(&s->timer, on_timer, first, TELL_EVERY_MS);
    s->set = conn_set_new(&s->loop, conn_options_default());
    conn_set_drive(s->set);
    s->tls = n && asks->tls ? tls_hub_new(&s->loop, asks->tls) : NULL;
    for (unsigned i = 0; i < n; i++) {
        struct ask *a = &asks[i];
        struct dialer_options o = dialer_options_default(&a->address, i + 1);
        o.connect_timeout = timeout;
        o.tls.hub = s->tls;
        a->asking = s;
        a->done = a->sent = false;
        a->reply = (struct buf){0};
        a->dialer = dialer_new(s->set, &o, &events, a);
        dialer_start(a->dialer);
    }
    while (s->left && !s->late)
        uv_run(&s->loop, UV_RUN_ONCE);
    for (unsigned i = 0; i < n; i++) {
        done(&asks[i], STATUS_TIMEOUT, slice_str("no reply within the "
                                                 "timeout"));
        dialer_free(asks[i].dialer);
    }
    conn_set_free(s->set);
    tls_hub_free(s->tls);
    uv_close((uv_handle_t *)&s->timer, NULL);
    while (uv_run(&s->loop, UV_RUN_DEFAULT))
        ;
    if (uv_loop_close(&s->loop))
        abort();
}

void ask_all(struct ask *asks, unsigned n, duration timeout)
{
    ask_all_telling(asks, n, timeout, NULL, NULL);
}

void ask_all_telling(struct ask *asks, unsigned n, duration timeout,
                     ask_tell *tell, void *user)
{
    struct asking s = {.tell = tell, .user = user};

    run(&s, asks, n, timeout);
}

void ask_any(struct ask *asks, unsigned n, duration timeout,
             ask_suffices *suffices, duration grace)
{
    struct asking s = {.suffices = suffices, .grace = grace};

    run(&s, asks, n, timeout);
}

void ask_release(struct ask *asks, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        buf_release(&asks[i].reply);
}
