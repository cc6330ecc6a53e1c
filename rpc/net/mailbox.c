/* mailbox.c - see mailbox.h.
 *
 * Who is woken often takes the processor from the sender, in the middle of the
 * call that wakes him. So the sender holds no lock by then, and a loop is woken
 * by an eventfd: at a uv_async_t of libuv before 1.45 it would spin until the
 * sender has run again. */
#include "rpc/net/mailbox.h"

#include <assert.h>
#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "proto/base/bytes.h"

struct mailbox {
    uv_mutex_t lock; /* guards the next three */
    struct letters letters;
    bool closed;
    uv_cond_t came; /* when waiting */

    /* The receiver, and senders on their way to wake him: he may be done with
     * the mailbox once he has seen the last letter. */
    atomic_uint holders;
    unsigned count_max;
    int bell; /* an eventfd; -1 when waiting */
    uv_poll_t poll;
    mailbox_on_letters *on_letters;
    void *user;
};

void letters_push(struct letters *l, struct letter *letter)
{
    letter->next = NULL;
    if (l->last)
        l->last->next = letter;
    else
        l->first = letter;
    l->last = letter;
    l->count++;
}

struct letter *letters_pop(struct letters *l)
{
    struct letter *letter = l->first;

    if (!letter)
        return NULL;
    l->first = letter->next;
    if (!l->first)
        l->last = NULL;
    l->count--;
    letter->next = NULL;
    return letter;
}

/* Append all of `more`, which is empty afterwards. */
static void letters_join(struct letters *l, struct letters *more)
{
    if (!more->first)
        return;
    if (l->last)
        l->last->next = more->first;
    else
        l->first = more->first;
    l->last = more->last;
    l->count += more->count;
    *more = (struct letters){0};
}

void mailbox_take(struct mailbox *m, struct letters *l)
{
    uv_mutex_lock(&m->lock);
    *l = m->letters;
    m->letters = (struct letters){0};
    uv_mutex_unlock(&m->lock);
}

static void on_bell(uv_poll_t *poll, int status, int events)
{
    struct mailbox *m = poll->data;
    struct letters l;
    eventfd_t times;

    (void)status;
    (void)events;
    /* Before the letters: one that comes behind them rings anew. */
    eventfd_read(m->bell, &times);
    mailbox_take(m, &l);
    if (l.count)
        m->on_letters(m, &l, m->user);
}

static void let_go(struct mailbox *m)
{
    if (atomic_fetch_sub(&m->holders, 1) > 1)
        return;
    if (m->bell >= 0)
        close(m->bell);
    uv_cond_destroy(&m->came);
    uv_mutex_destroy(&m->lock);
    free(m);
}

struct mailbox *mailbox_new_waiting(unsigned count_max)
{
    struct mailbox *m = xcalloc(1, sizeof *m);

    assert(count_max > 0);
    atomic_init(&m->holders, 1);
    m->count_max = count_max;
    m->bell = -1;
    if (uv_mutex_init(&m->lock) || uv_cond_init(&m->came))
        abort(); /* without memory only */
    return m;
}

struct mailbox *mailbox_new(uv_loop_t *loop, unsigned count_max,
                            mailbox_on_letters *on_letters, void *user)
{
    struct mailbox *m = mailbox_new_waiting(count_max);
    int error;

    m->on_letters = on_letters;
    m->user = user;
    m->bell = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    error = m->bell < 0 ? errno : -uv_poll_init(loop, &m->poll, m->bell);
    if (error) {
        let_go(m);
        errno = error;
        return NULL;
    }
    m->poll.data = m;
    uv_poll_start(&m->poll, UV_READABLE, on_bell);
    return m;
}

enum status mailbox_post_all(struct mailbox *m, struct letters *l)
{
    enum status s = STATUS_OK;
    bool wakes;

    if (!l->count)
        return STATUS_OK;
    uv_mutex_lock(&m->lock);
    if (m->closed)
        s = STATUS_CLOSED;
    else if (l->count > m->count_max - m->letters.count)
        s = STATUS_BUSY;
    /* Whoever finds it empty wakes the receiver; the others know that a
     * wake-up is on its way. */
    wakes = s == STATUS_OK && !m->letters.count;
    if (s == STATUS_OK)
        letters_join(&m->letters, l);
    if (wakes)
        atomic_fetch_add(&m->holders, 1);
    uv_mutex_unlock(&m->lock);
    if (!wakes)
        return s;
    if (m->bell < 0)
        uv_cond_signal(&m->came);
    else
        eventfd_write(m->bell, 1); /* fails only if it rings already */
    let_go(m);
    return s;
}

enum status mailbox_post(struct mailbox *m, struct letter *letter)
{
    struct letters one = {0};

    letters_push(&one, letter);
    return mailbox_post_all(m, &one);
}

enum status mailbox_wait(struct mailbox *m, struct letters *l)
{
    assert(m->bell < 0);
    uv_mutex_lock(&m->lock);
    while (!m->letters.count && !m->closed)
        uv_cond_wait(&m->came, &m->lock);
    *l = m->letters;
    m->letters = (struct letters){0};
    uv_mutex_unlock(&m->lock);
    return l->count ? STATUS_OK : STATUS_CLOSED;
}

void mailbox_close(struct mailbox *m)
{
    uv_mutex_lock(&m->lock);
    m->closed = true;
    if (m->bell < 0)
        uv_cond_signal(&m->came);
    uv_mutex_unlock(&m->lock);
}

static void on_closed(uv_handle_t *handle)
{
    let_go(handle->data);
}

void mailbox_free(struct mailbox *m)
{
    if (!m)
        return;
    assert(!m->letters.count);
    if (m->bell < 0)
        let_go(m);
    else
        uv_close((uv_handle_t *)&m->poll, on_closed);
}
