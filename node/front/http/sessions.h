/* sessions.h - the console's sessions, in one node's memory.
 *
 * A session is identified by the digest of its cookie. The caller supplies the
 * time, in milliseconds of a monotonic clock. */
#ifndef NODE_FRONT_HTTP_SESSIONS_H
#define NODE_FRONT_HTTP_SESSIONS_H

#include "proto/auth/access.h"

enum {
    CONSOLE_SESSIONS_MAX = 1024,
    CONSOLE_SESSIONS_PER_USER = 64,
    CONSOLE_SESSION_IDLE_MS = 3600 * 1000,
    CONSOLE_SESSION_LIFE_MS = 12 * 3600 * 1000,
};

struct console_session {
    char user[ACCESS_NAME_MAX + 1]; /* "": the entry is free */
    uint8_t id[ACCESS_DIGEST_BYTES];
    uint8_t user_digest[ACCESS_DIGEST_BYTES];
    bool by_token; /* then it ends with that token */
    uint8_t token[ACCESS_DIGEST_BYTES];
    uint64_t began, used;
};

/* Zero is empty. */
struct console_sessions {
    unsigned n; /* entries that have ever been used */
    struct console_session all[CONSOLE_SESSIONS_MAX];
};

/* At a limit, it replaces the least recently used session: the user's own, or
 * else anyone's. */
struct console_session *console_session_add(struct console_sessions *t,
                                            const uint8_t *id,
                                            const struct access_user *u,
                                            uint64_t now);
/* Counts as a use. NULL: it is unknown or has ended. */
struct console_session *console_session_find(struct console_sessions *t,
                                             const uint8_t *id, uint64_t now);
/* Does the entry still hold this session? */
bool console_session_is(const struct console_session *s, const uint8_t *id,
                        uint64_t now);
void console_session_end(struct console_session *s);
/* End the sessions of users that were changed or removed. */
void console_sessions_check(struct console_sessions *t, const struct access *a);

#endif
