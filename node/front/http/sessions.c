/* sessions.c - see sessions.h. */
#include "node/front/http/sessions.h"

#include "rpc/tls/secret.h"

static bool is_live(const struct console_session *s, uint64_t now)
{
    return s->user[0] && now < s->used + CONSOLE_SESSION_IDLE_MS &&
           now < s->began + CONSOLE_SESSION_LIFE_MS;
}

static void digest_user(const struct access_user *u, uint8_t *digest)
{
    struct buf bytes = {0};

    access_user_encode(u, &bytes);
    secret_digest(buf_slice(&bytes), digest);
    buf_release(&bytes);
}

static struct console_session *entry_for(struct console_sessions *t,
                                         struct slice user, uint64_t now)
{
    struct console_session *unused = NULL, *oldest = t->all, *own = NULL;
    unsigned n_own = 0;

    for (struct console_session *s = t->all; s < t->all + t->n; s++) {
        if (s->used < oldest->used)
            oldest = s;
        if (!is_live(s, now)) {
            unused = s;
        } else if (slice_equal(slice_str(s->user), user)) {
            n_own++;
            own = own && own->used <= s->used ? own : s;
        }
    }
    if (n_own >= CONSOLE_SESSIONS_PER_USER)
        return own;
    if (unused)
        return unused;
    return t->n < CONSOLE_SESSIONS_MAX ? &t->all[t->n++] : oldest;
}

struct console_session *console_session_add(struct console_sessions *t,
                                            const uint8_t *id,
                                            const struct access_user *u,
                                            uint64_t now)
{
    struct console_session *s = entry_for(t, u->name, now);

    *s = (struct console_session){.began = now, .used = now};
    memcpy(s->user, u->name.data, u->name.size);
    memcpy(s->id, id, sizeof s->id);
    digest_user(u, s->user_digest);
    return s;
}

bool console_session_is(const struct console_session *s, const uint8_t *id,
                        uint64_t now)
{
    return is_live(s, now) && secret_same(s->id, id);
}

struct console_session *console_session_find(struct console_sessions *t,
                                             const uint8_t *id, uint64_t now)
{
    for (struct console_session *s = t->all; s < t->all + t->n; s++)
        if (console_session_is(s, id, now)) {
            s->used = now;
            return s;
        }
    return NULL;
}

void console_session_end(struct console_session *s)
{
    *s = (struct console_session){0};
}

void console_sessions_check(struct console_sessions *t, const struct access *a)
{
    uint8_t digest[ACCESS_DIGEST_BYTES];

    for (struct console_session *s = t->all; s < t->all + t->n; s++) {
        const struct access_user *u = access_user_find(a, slice_str(s->user));
        if (u)
            digest_user(u, digest);
        if (!u || !secret_same(digest, s->user_digest))
            console_session_end(s);
    }
}
