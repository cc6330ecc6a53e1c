/* session.c - the blocking functions of coatcheck.h: a client on a loop of its
 * own, which runs only while a call waits. */
#include "client/session.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/engine/detail.h"
#include "client/engine/engine.h"
#include "proto/base/headroom.h"
#include "rpc/net/descriptors.h"

enum { PULSE_MS = 10 }; /* as exact as coatcheck.h says that times are */

struct coat_session {
    uv_loop_t loop;
    uv_timer_t pulse;
    uv_async_t interrupt; /* ends the poll */
    atomic_uint cancelling; /* threads inside coat_session_cancel() */
    struct coat_client *client;
    bool waiting;
    enum coat_status status;
    struct coat_value *value; /* where a get puts it */
    uint64_t version;
    char detail[COAT_ERROR_MAX];
    struct coat_reply reply; /* of coat_session_reply; value in `kept` */
    struct buf kept;
};

/* A turn of the loop runs callbacks before it polls, too: those of timers in
 * libuv before 1.45. If one ends what is waited for, and the client's tick with
 * it, only this timer ends the poll. It also has those look again who wait
 * until some time. */
static void on_pulse(uv_timer_t *timer UNUSED)
{
}

struct coat_session *session_new(const struct coat_options *options,
                                 char *error, size_t error_size)
{
    struct coat_session *s = xcalloc(1, sizeof *s);
    int rv = descriptors_loop_init(&s->loop);

    if (rv) {
        snprintf(error, error_size, "cannot create an event loop: %s",
                 uv_strerror(rv));
        free(s);
        return NULL;
    }
    s->client = coat_client_new(&s->loop, options, error, error_size);
    if (!s->client) {
        uv_loop_close(&s->loop);
        free(s);
        return NULL;
    }
    s->client->primary.pinned = true;
    if (uv_timer_init(&s->loop, &s->pulse) ||
        uv_async_init(&s->loop, &s->interrupt, NULL))
        abort(); /* libuv knows no failure here */
    uv_timer_start(&s->pulse, on_pulse, PULSE_MS, PULSE_MS);
    return s;
}

void coat_disconnect(struct coat_session *s)
{
    if (!s || session_is_parents(s))
        return;
    /* A call can end as cancelled before the other thread has returned. */
    while (s->cancelling)
        uv_sleep(1);
    coat_client_close(s->client, NULL, NULL);
    uv_close((uv_handle_t *)&s->pulse, NULL);
    uv_close((uv_handle_t *)&s->interrupt, NULL);
    while (uv_run(&s->loop, UV_RUN_DEFAULT))
        ;
    if (uv_loop_close(&s->loop))
        abort(); /* a handle of ours was left open */
    buf_release(&s->kept);
    free(s);
}

void session_follow_primary(struct coat_session *s)
{
    s->client->primary.pinned = false;
}

struct coat_session *coat_connect(const struct coat_options *options,
                                  char *error, size_t error_size)
{
    return session_connect(options, false, error, error_size);
}

struct coat_session *session_connect(const struct coat_options *options,
                                     bool pinned, char *error,
                                     size_t error_size)
{
    struct coat_session *s = session_new(options, error, error_size);
    struct coat_client *c;
    uint64_t end;

    if (!s)
        return NULL;
    c = s->client;
    c->primary.pinned = pinned;
    end = uv_now(&s->loop) + c->settings.timeout.ms;
    while (!c->routes.map && !map_fetch_is_denied(c, 0) &&
           !reach_is_hopeless(c, 0) && uv_now(&s->loop) < end)
        session_turn(s);
    if (c->routes.map)
        return s;
    snprintf(error, error_size, "%s",
             map_fetch_is_denied(c, 0) ? c->denial.text
             : c->trouble[0]           ? c->trouble
                                       : "no endpoint answered in time");
    coat_disconnect(s);
    return NULL;
}

/* Copies what a get found, and returns the get's status. */
static enum coat_status value_keep(struct coat_value *v,
                                   const struct coat_reply *reply)
{
    if (reply->status != COAT_OK)
        return reply->status;
    if (reply->value.size >= v->capacity) {
        if (!headroom_for(reply->value.size + 1))
            return COAT_NO_MEMORY;
        v->capacity = reply->value.size + 1;
        v->data = xrealloc(v->data, v->capacity);
    }
    ((char *)v->data)[reply->value.size] = 0;
    if (reply->value.size)
        memcpy(v->data, reply->value.data, reply->value.size);
    v->size = reply->value.size;
    v->version = reply->version;
    return COAT_OK;
}

/* `status` is the reply's, or that of value_keep(). */
static void keep_detail(struct coat_session *s, enum coat_status status,
                        const struct coat_reply *reply)
{
    session_say(s,
                status == reply->status ? reply->detail : DETAIL_REPLY_DROPPED);
}

static void on_reply(const struct coat_reply *reply, void *user)
{
    struct coat_session *s = user;
    struct coat_value *v = s->value;

    s->waiting = false;
    s->status = v ? value_keep(v, reply) : reply->status;
    s->version = reply->version;
    keep_detail(s, s->status, reply);
}

bool session_is_parents(const struct coat_session *s)
{
    return s->client->forks != client_forks();
}

/* Time that the caller has spent since the last turn counts against no request:
 * a scan's next pages, say, are asked for ahead. */
static void update_time(struct coat_session *s)
{
    uint64_t before = uv_now(&s->loop);

    uv_update_time(&s->loop);
    if (uv_now(&s->loop) - before >= PULSE_MS)
        client_was_away(s->client, MS(uv_now(&s->loop) - before));
}

/* The loop has slept since the last call: let it see the time, and what has
 * become of its connections, before something is sent on them. */
static void catch_up(struct coat_session *s)
{
    s->detail[0] = 0;
    s->version = 0;
    if (session_is_parents(s))
        return;
    update_time(s);
    uv_run(&s->loop, UV_RUN_NOWAIT);
}

struct coat_client *session_client(struct coat_session *s)
{
    return s->client;
}

void session_begin(struct coat_session *s)
{
    catch_up(s);
}

void session_run(struct coat_session *s)
{
    update_time(s);
    uv_run(&s->loop, UV_RUN_ONCE);
}

void session_turn(struct coat_session *s)
{
    session_run(s);
    if (s->client->cancelled)
        client_cancel(s->client);
}

void session_sleep(struct coat_session *s, uint64_t ms)
{
    uv_timer_start(&s->pulse, on_pulse, ms, PULSE_MS);
    session_turn(s);
    uv_timer_again(&s->pulse);
}

void coat_session_cancel(struct coat_session *s)
{
    int saved = errno; /* this may be a signal handler */

    s->cancelling++;
    s->client->cancelled = true;
    if (!session_is_parents(s))
        uv_async_send(&s->interrupt);
    s->cancelling--;
    errno = saved;
}

void coat_session_resume(struct coat_session *s)
{
    s->client->cancelled = false;
}

void session_say(struct coat_session *s, const char *detail)
{
    size_t size = strnlen(detail, sizeof s->detail - 1);

    memmove(s->detail, detail, size);
    s->detail[size] = 0;
}

enum coat_status session_end(struct coat_session *s, enum coat_status status,
                             const char *detail)
{
    session_say(s, detail_or_usual((enum status)status, detail));
    return status;
}

enum coat_status session_stopped(struct coat_session *s)
{
    if (session_is_parents(s))
        return session_end(s, COAT_CLOSED, "");
    return s->client->cancelled ? session_end(s, COAT_CANCELLED, "") : COAT_OK;
}

static enum coat_status wait_for(struct coat_session *s,
                                 enum coat_status submitted)
{
    if (submitted)
        return session_end(s, submitted, coat_client_refusal(s->client));
    s->waiting = true;
    while (s->waiting)
        session_turn(s);
    return s->status;
}

void coat_value_release(struct coat_value *value)
{
    free(value->data);
    *value = (struct coat_value){0};
}

enum coat_status coat_get_wait(struct coat_session *s, struct coat_bytes key,
                               const struct coat_call *how,
                               struct coat_value *value)
{
    catch_up(s);
    s->value = value;
    return wait_for(s, coat_get(s->client, key, how, on_reply, s));
}

enum coat_status coat_set_wait(struct coat_session *s, struct coat_bytes key,
                               struct coat_bytes value,
                               const struct coat_call *how, uint64_t *version)
{
    enum coat_status rv;

    catch_up(s);
    s->value = NULL;
    rv = wait_for(s, coat_set(s->client, key, value, how, on_reply, s));
    if (version)
        *version = s->version;
    return rv;
}

enum coat_status coat_delete_wait(struct coat_session *s,
                                  struct coat_bytes key,
                                  const struct coat_call *how,
                                  uint64_t *version)
{
    enum coat_status rv;

    catch_up(s);
    s->value = NULL;
    rv = wait_for(s, coat_delete(s->client, key, how, on_reply, s));
    if (version)
        *version = s->version;
    return rv;
}

/* ---- any request ---- */

struct coat_client *coat_session_client(struct coat_session *s)
{
    catch_up(s);
    s->value = NULL;
    return s->client;
}

void coat_session_reply(const struct coat_reply *reply, void *session)
{
    struct coat_session *s = session;
    struct coat_reply lost;

    buf_clear(&s->kept);
    if (!headroom_for_append(&s->kept, reply->value.size)) {
        lost = (struct coat_reply){
            .status = reply->status ? COAT_NO_MEMORY : COAT_UNKNOWN,
            .detail = DETAIL_REPLY_DROPPED};
        reply = &lost;
    }
    on_reply(reply, s);
    if (reply->value.size)
        buf_append(&s->kept, reply->value.data, reply->value.size);
    s->reply = *reply;
    s->reply.value = (struct coat_bytes){s->kept.data, s->kept.size};
    s->reply.detail = s->detail;
}

enum coat_status coat_session_wait(struct coat_session *s,
                                   enum coat_status submitted,
                                   const struct coat_reply **reply)
{
    if (submitted)
        s->reply = (struct coat_reply){.status = submitted,
                                       .detail = s->detail};
    if (reply)
        *reply = &s->reply;
    return wait_for(s, submitted);
}

/* ---- many keys ---- */

struct many {
    struct coat_session *session;
    enum coat_status *statuses;
    struct coat_value *values; /* NULL: nobody wants them */
    enum coat_status worst;
};

static void on_each(size_t place, const struct coat_reply *reply, void *user)
{
    struct many *m = user;
    struct coat_session *s = m->session;
    enum coat_status status =
        m->values ? value_keep(&m->values[place], reply) : reply->status;

    m->statuses[place] = status;
    if (status > COAT_NOT_FOUND && !m->worst) {
        m->worst = status;
        keep_detail(s, status, reply);
    }
}

static void on_many_done(void *user)
{
    struct many *m = user;

    m->session->waiting = false;
}

/* Those that were not submitted have the status of that. */
static enum coat_status many_wait(struct many *m, enum coat_status submitted,
                                  size_t from, size_t n)
{
    struct coat_session *s = m->session;

    for (size_t i = from; i < n; i++)
        m->statuses[i] = submitted;
    if (session_is_parents(s)) /* nothing was submitted, and no loop is ours */
        return session_end(s, submitted, "");
    s->waiting = true;
    while (s->waiting)
        session_turn(s);
    return submitted ? session_end(s, submitted, coat_client_refusal(s->client))
                     : m->worst;
}

enum coat_status coat_mget_wait(struct coat_session *s,
                                const struct coat_bytes *keys, size_t n,
                                const struct coat_call *how,
                                struct coat_value *values,
                                enum coat_status *statuses)
{
    struct many m = {s, statuses, values, COAT_OK};
    size_t submitted;
    enum coat_status rv =
        coat_mget(coat_session_client(s), keys, n, how, on_each, on_many_done,
                  &m, &submitted);

    return many_wait(&m, rv, submitted, n);
}

enum coat_status coat_mset_wait(struct coat_session *s,
                                const struct coat_bytes *keys,
                                const struct coat_bytes *values, size_t n,
                                const struct coat_write *with,
                                const struct coat_call *how,
                                enum coat_status *statuses)
{
    struct many m = {s, statuses, NULL, COAT_OK};
    size_t submitted;
    enum coat_status rv =
        coat_mset(coat_session_client(s), keys, values, n, with, how, on_each,
                  on_many_done, &m, &submitted);

    return many_wait(&m, rv, submitted, n);
}

enum coat_status coat_mdelete_wait(struct coat_session *s,
                                   const struct coat_bytes *keys, size_t n,
                                   const struct coat_call *how,
                                   enum coat_status *statuses)
{
    struct many m = {s, statuses, NULL, COAT_OK};
    size_t submitted;
    enum coat_status rv = coat_mdelete(coat_session_client(s), keys, n, how,
                                       on_each, on_many_done, &m, &submitted);

    return many_wait(&m, rv, submitted, n);
}

const char *coat_session_detail(const struct coat_session *session)
{
    return session->detail;
}
