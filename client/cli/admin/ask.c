/* ask.c - see ask.h. */
#include "client/cli/admin/ask.h"

#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

#include "client/engine/login/login.h"
#include "proto/codec/codec.h"
#include "proto/codec/relay.h"
#include "rpc/dialer.h"

struct asking {
    uv_loop_t loop;
    uv_timer_t timer, head_start;
    bool head_start_over;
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
enum { HEAD_START_MS = 100 };
enum { SOCKET_LEGS_MAX = 8 }; /* the admin socket takes few connections */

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

static void close_leg(struct ask_leg *leg)
{
    leg->over = true;
    if (leg->dialer)
        dialer_stop(leg->dialer);
}

static void set_status(struct ask *a, enum status status, struct slice detail)
{
    a->status = status;
    snprintf(a->detail, sizeof a->detail, "%.*s",
             (int)MIN_OF(detail.size, (size_t)255),
             detail.size ? (const char *)detail.data : "");
}

static void done(struct ask *a)
{
    a->asking->left -= !a->done;
    a->done = true;
    close_leg(&a->direct);
    close_leg(&a->fallback);
}

static void log_in(struct ask_leg *leg);

/* It should have named the cluster, but has not: it is blank, or has lost its
 * map. */
static bool is_unknown(const struct ask_leg *leg)
{
    return leg->ask->cluster && leg->identified && !leg->node;
}

static const char unknown_node[] =
    "a node without this cluster's map answers at its address";

/* If both legs fail, report the direct one, unless rights are lacking. */
static void fail(struct ask_leg *leg, enum status status, struct slice detail)
{
    struct ask *a = leg->ask;
    bool denied = status == STATUS_DENIED || status == STATUS_UNAUTHENTICATED;

    if (leg->over)
        return;
    close_leg(leg);
    if (denied && is_unknown(leg)) { /* it does not speak for the cluster */
        denied = false;
        status = STATUS_CONNECTION;
        detail = slice_str(unknown_node);
    }
    if (leg == &a->direct || !a->status || denied || (a->sent && !a->node))
        set_status(a, status, detail);
    if (denied || (a->direct.over && a->fallback.over))
        done(a);
    else if (a->direct.held && !a->direct.over)
        log_in(&a->direct);
}

/* A question without a payload gets that of one for the map: it makes servers
 * of other protocols answer, and nodes do not look at it. */
static void put_question(struct ask_leg *leg, bool first)
{
    struct ask *a = leg->ask;
    struct conn *c = dialer_conn(leg->dialer);
    struct frame_header header = {
        .id = first ? FIRST_ID : QUESTION_ID,
        .remaining = a->asking->timeout,
        .type = first ? MESSAGE_OPERATE : a->type,
        .kind = FRAME_REQUEST,
    };
    struct slice parts[2], payload = first ? a->first : a->payload;
    uint8_t relay[RELAY_HEADER_BYTES];
    struct buf line = {0};
    unsigned n = 0;

    if (!c)
        return;
    if (leg == &a->fallback && a->node && a->node != leg->node) {
        parts[n++] = relay_header(relay, a->node, header.type);
        header.type = MESSAGE_RELAY;
    }
    map_request_encode(&(struct map_request){0}, &line);
    parts[n++] = payload.size ? payload : buf_slice(&line);
    if (conn_send(c, &header, parts, n, CONN_NORMAL))
        fail(leg, STATUS_INVALID, slice_str("the request is too large"));
    else
        a->sent = true;
    buf_release(&line);
}

static void log_in(struct ask_leg *leg)
{
    bool trusted = leg->ask->tls || !is_unknown(leg);

    if (!login.user[0] || leg->ask->anonymous || !trusted)
        put_question(leg, leg->ask->goes_on);
    else if (dialer_conn(leg->dialer))
        login_send(&login, dialer_conn(leg->dialer));
}

static void on_up(struct dialer *d, struct conn *c)
{
    struct ask_leg *leg = dialer_user(d);

    if (leg->ask->cluster || leg->ask->type == MESSAGE_MAP)
        login_identify(c);
    if (!leg->ask->cluster)
        log_in(leg);
}

static void on_identity(struct ask_leg *leg, const struct frame_header *header,
                        struct slice payload)
{
    struct ask *a = leg->ask;
    uint8_t cluster[ID_BYTES];
    bool direct = leg == &a->direct, other;
    char why[64];

    leg->identified = true;
    leg->node = login_identity(header, payload, cluster);
    if (!a->cluster)
        return;
    other = a->node && a->node != leg->node;
    if (leg->node && memcmp(cluster, a->cluster, ID_BYTES) != 0) {
        fail(leg, STATUS_CONNECTION,
             slice_str("a node of another cluster answers at its address"));
    } else if (is_unknown(leg) && (!direct || a->type != MESSAGE_STATUS)) {
        fail(leg, STATUS_NOT_INITIALISED,
             slice_str(a->node ? unknown_node : ""));
    } else if (other && direct && leg->node) {
        snprintf(why, sizeof why, "node %u answers at its address", leg->node);
        fail(leg, STATUS_CONNECTION, slice_str(why));
    } else if (is_unknown(leg) && !a->fallback.over) {
        leg->held = true;
    } else {
        /* A request to any node may be a write: it takes only one way. */
        if (direct || !a->node)
            close_leg(direct ? &a->fallback : &a->direct);
        log_in(leg);
    }
}

static void on_login(struct ask_leg *leg, const struct frame_header *header,
                     struct slice payload)
{
    struct slice detail;
    enum status st = login_answer(header, payload, &detail);

    if (st != STATUS_OK)
        fail(leg, st, detail);
    else
        put_question(leg, leg->ask->goes_on);
}

static void on_error(struct ask_leg *leg, const struct frame_header *header,
                     struct slice payload)
{
    struct error_reply error;

    if (error_reply_decode(payload, &error))
        fail(leg, STATUS_BAD_MESSAGE, slice_str("unreadable reply"));
    else if (!header->id && error.status == STATUS_DENIED && !leg->ask->tls)
        fail(leg, STATUS_CONNECTION, error.detail); /* it requires TLS */
    else
        fail(leg, error.status, error.detail);
}

static struct slice detail_of(struct slice operate_reply)
{
    struct operate_reply m;

    return operate_reply_decode(operate_reply, &m) ? slice_str("") : m.detail;
}

static void on_frame(struct dialer *d, const struct frame_header *header,
                     struct slice payload)
{
    struct ask_leg *leg = dialer_user(d);
    struct ask *a = leg->ask;

    if (leg->over)
        return;
    if (header->id == IDENTIFY_ID && !leg->identified &&
        header->type != MESSAGE_HELLO_REPLY) {
        on_identity(leg, header, payload);
    } else if (header->id == LOGIN_ID) {
        on_login(leg, header, payload);
    } else if (header->type == MESSAGE_ERROR) {
        on_error(leg, header, payload);
    } else if (header->id == FIRST_ID && a->goes_on) {
        if (header->type == MESSAGE_OPERATE_REPLY && a->goes_on(payload))
            put_question(leg, false);
        else
            fail(leg, STATUS_UNAVAILABLE, detail_of(payload));
    } else if (header->id != QUESTION_ID || header->type != a->type + 1) {
        fail(leg, STATUS_BAD_MESSAGE, slice_str("unexpected reply"));
    } else {
        buf_append(&a->reply, payload.data, payload.size);
        a->answered_by = leg->node;
        set_status(a, STATUS_OK, slice_str(""));
        done(a);
        if (a->asking->suffices && a->asking->suffices(a))
            end_soon(a->asking);
    }
}

static void on_down(struct dialer *d, enum status why, const char *detail)
{
    bool no_node = why == STATUS_CLOSED || why == STATUS_BAD_FRAME ||
                   why == STATUS_DENIED; /* by TLS */

    fail(dialer_user(d), no_node ? STATUS_CONNECTION : why,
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

/* It repeats: a turn of the loop runs timers before it polls. */
static void on_head_start(uv_timer_t *timer)
{
    struct asking *s = timer->data;

    s->head_start_over = true;
}

static void dial(struct ask_leg *leg, const struct address *address)
{
    struct asking *s = leg->ask->asking;
    struct dialer_options o = dialer_options_default(address, 1);

    o.connect_timeout = s->timeout;
    o.tls.hub = s->tls;
    leg->dialer = dialer_new(s->set, &o, &events, leg);
    dialer_start(leg->dialer);
}

static void dial_fallbacks(struct asking *s, struct ask *asks)
{
    unsigned open = 0;

    for (struct ask *a = asks; a < asks + s->n; a++) {
        if (a->fallback.over)
            continue;
        if (address_is_path(&a->via) && ++open > SOCKET_LEGS_MAX)
            return;
        if (!a->fallback.dialer &&
            (a->direct.over || a->direct.held || s->head_start_over))
            dial(&a->fallback, &a->via);
    }
}

static void begin(struct asking *s, struct ask *a)
{
    /* The admin socket's user has no rights at other addresses. */
    bool local = address_is_path(&a->via);

    a->asking = s;
    a->done = a->sent = false;
    a->status = STATUS_OK;
    a->reply = (struct buf){0};
    a->direct = (struct ask_leg){.ask = a, .over = local};
    a->fallback = (struct ask_leg){.ask = a, .over = !a->via.host[0]};
    if (!a->address.host[0])
        fail(&a->direct, STATUS_CONNECTION,
             slice_str("another node has taken its address"));
    else if (!local)
        dial(&a->direct, &a->address);
}

static void run(struct asking *s, struct ask *asks, unsigned n,
                duration timeout)
{
    enum { TELL_EVERY_MS = 100 };
    uint64_t first = s->tell ? MIN_OF(timeout.ms, (uint64_t)TELL_EVERY_MS)
                             : timeout.ms;

    s->timeout = timeout;
    s->n = s->left = n;
    if (uv_loop_init(&s->loop) || uv_timer_init(&s->loop, &s->timer) ||
        uv_timer_init(&s->loop, &s->head_start))
        abort();
    s->timer.data = s->head_start.data = s;
    uv_timer_start(&s->head_start, on_head_start,
                   MIN_OF(timeout.ms / 4, HEAD_START_MS), HEAD_START_MS);
    s->end = uv_now(&s->loop) + timeout.ms;
    uv_timer_start(&s->timer, on_timer, first, TELL_EVERY_MS);
    s->set = conn_set_new(&s->loop, conn_options_default());
    conn_set_drive(s->set);
    s->tls = n && asks->tls ? tls_hub_new(&s->loop, asks->tls) : NULL;
    for (unsigned i = 0; i < n; i++)
        begin(s, &asks[i]);
    while (s->left && !s->late) {
        dial_fallbacks(s, asks);
        uv_run(&s->loop, UV_RUN_ONCE);
    }
    for (struct ask *a = asks; a < asks + n; a++) {
        if (!a->done)
            set_status(a, STATUS_TIMEOUT,
                       slice_str("no reply within the timeout"));
        done(a);
        dialer_free(a->direct.dialer);
        dialer_free(a->fallback.dialer);
    }
    conn_set_free(s->set);
    tls_hub_free(s->tls);
    uv_close((uv_handle_t *)&s->timer, NULL);
    uv_close((uv_handle_t *)&s->head_start, NULL);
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
