/* wait.c - the blocking form of each asynchronous call: submitted on the
 * session's client, then waited for. */
#include <errno.h>

#include "client/engine/detail.h"
#include "client/session.h"

/* Calls the asynchronous function `submit` on the session's client, and waits
 * for the reply. */
#define WAIT(session, reply, submit, ...)                                      \
    coat_session_wait((session),                                               \
                      submit(coat_session_client(session), __VA_ARGS__,        \
                             coat_session_reply, (session)),                   \
                      (reply))

enum coat_status coat_set_with_wait(struct coat_session *s,
                                    struct coat_bytes key,
                                    struct coat_bytes value,
                                    const struct coat_write *with,
                                    const struct coat_call *how,
                                    const struct coat_reply **reply)
{
    return WAIT(s, reply, coat_set_with, key, value, with, how);
}

enum coat_status coat_delete_with_wait(struct coat_session *s,
                                       struct coat_bytes key,
                                       const struct coat_write *with,
                                       const struct coat_call *how,
                                       const struct coat_reply **reply)
{
    return WAIT(s, reply, coat_delete_with, key, with, how);
}

enum coat_status coat_incr_with_wait(struct coat_session *s,
                                     struct coat_bytes key, int64_t delta,
                                     const struct coat_write *with,
                                     const struct coat_call *how,
                                     const struct coat_reply **reply)
{
    return WAIT(s, reply, coat_incr, key, delta, with, how);
}

enum coat_status coat_incr_wait(struct coat_session *s, struct coat_bytes key,
                                int64_t delta, const struct coat_call *how,
                                int64_t *number)
{
    const struct coat_reply *reply;
    enum coat_status rv = coat_incr_with_wait(s, key, delta, NULL, how, &reply);

    if (number)
        *number = reply->number;
    return rv;
}

enum coat_status coat_incr_float_wait(struct coat_session *s,
                                      struct coat_bytes key, double delta,
                                      const struct coat_write *with,
                                      const struct coat_call *how,
                                      const struct coat_reply **reply)
{
    return WAIT(s, reply, coat_incr_float, key, delta, with, how);
}

enum coat_status coat_append_wait(struct coat_session *s,
                                  struct coat_bytes key,
                                  struct coat_bytes value,
                                  const struct coat_write *with,
                                  const struct coat_call *how,
                                  const struct coat_reply **reply)
{
    return WAIT(s, reply, coat_append, key, value, with, how);
}

enum coat_status coat_set_range_wait(struct coat_session *s,
                                     struct coat_bytes key, uint64_t offset,
                                     struct coat_bytes value,
                                     const struct coat_write *with,
                                     const struct coat_call *how,
                                     const struct coat_reply **reply)
{
    return WAIT(s, reply, coat_set_range, key, offset, value, with, how);
}

enum coat_status coat_expire_wait(struct coat_session *s,
                                  struct coat_bytes key,
                                  const struct coat_write *with,
                                  const struct coat_call *how,
                                  const struct coat_reply **reply)
{
    return WAIT(s, reply, coat_expire, key, with, how);
}

enum coat_status coat_look_wait(struct coat_session *s, struct coat_bytes key,
                                const struct coat_call *how,
                                const struct coat_reply **reply)
{
    return WAIT(s, reply, coat_look, key, how);
}

enum coat_status coat_transact_wait(struct coat_session *s,
                                    const struct coat_transaction *t,
                                    const struct coat_call *how,
                                    const struct coat_reply **reply)
{
    return WAIT(s, reply, coat_transact, t, how);
}

/* Waits for a command whose submission has returned `rv`. */
static enum coat_status wait_for_answer(struct coat_session *s,
                                        enum coat_status rv,
                                        struct coat_answer **answer)
{
    const struct coat_reply *reply;

    rv = coat_session_wait(s, rv, &reply);
    if (!answer)
        return rv;
    errno = 0;
    *answer = rv ? NULL : coat_answer_of(reply->value);
    if (rv || *answer)
        return rv;
    return errno == ENOMEM ? session_end(s, COAT_UNKNOWN, DETAIL_REPLY_DROPPED)
                           : COAT_BAD_MESSAGE;
}

enum coat_status coat_run_wait(struct coat_session *s,
                               const struct coat_bytes *words, size_t n,
                               const struct coat_call *how,
                               struct coat_answer **answer)
{
    return wait_for_answer(
        s,
        coat_run(coat_session_client(s), words, n, how, coat_session_reply, s),
        answer);
}

enum coat_status coat_run_fenced_wait(struct coat_session *s,
                                      const struct coat_bytes *words, size_t n,
                                      uint64_t fence,
                                      const struct coat_call *how,
                                      struct coat_answer **answer)
{
    return wait_for_answer(s,
                           coat_run_fenced(coat_session_client(s), words, n,
                                           fence, how, coat_session_reply, s),
                           answer);
}

enum coat_status coat_keyspace_create_wait(
    struct coat_session *s, const char *name,
    const struct coat_keyspace *settings, const struct coat_call *how,
    const struct coat_reply **reply)
{
    return WAIT(s, reply, coat_keyspace_create, name, settings, how);
}

enum coat_status coat_keyspace_alter_wait(
    struct coat_session *s, const char *name,
    const struct coat_keyspace *settings, const struct coat_call *how,
    const struct coat_reply **reply)
{
    return WAIT(s, reply, coat_keyspace_alter, name, settings, how);
}

enum coat_status coat_keyspace_set_stream_wait(struct coat_session *s,
                                               const char *name,
                                               uint64_t retention,
                                               const struct coat_call *how,
                                               const struct coat_reply **reply)
{
    return WAIT(s, reply, coat_keyspace_set_stream, name, retention, how);
}

enum coat_status coat_keyspace_drop_wait(struct coat_session *s,
                                         const char *name,
                                         const struct coat_call *how,
                                         const struct coat_reply **reply)
{
    return WAIT(s, reply, coat_keyspace_drop, name, how);
}
