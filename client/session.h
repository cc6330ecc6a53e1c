/* session.h - what the command line needs of a session beyond coatcheck.h. */
#ifndef CLIENT_SESSION_H
#define CLIENT_SESSION_H

#include "client/coatcheck.h"
#include "proto/base/macros.h"

/* A session that does not connect before its first request. NULL: the options
 * are wrong; `error` as for coat_connect. It is pinned to the cluster that it
 * finds first, whatever its role (engine/primary/primary.h). */
MUST_CHECK struct coat_session *session_new(const struct coat_options *options,
                                            char *error, size_t error_size);
/* Unpins a new session. */
void session_follow_primary(struct coat_session *session);
/* As coat_connect(), whose sessions are not pinned. */
MUST_CHECK struct coat_session *
session_connect(const struct coat_options *options, bool pinned, char *error,
                size_t error_size);

/* Was this process forked from the one that made it? Then the loop is the
 * parent's: it must not run here, and every call ends COAT_CLOSED. */
bool session_is_parents(const struct coat_session *session);

/* For what waits in its own way: the session's client; before each call of the
 * caller (clears the detail); one turn of the loop, which waits for 10 ms at
 * most; what went wrong. */
struct coat_client *session_client(struct coat_session *session);
void session_begin(struct coat_session *session);
void session_turn(struct coat_session *session);
void session_say(struct coat_session *session, const char *detail);
/* The same; gives `status`, whose usual detail stands in for an empty one. */
enum coat_status session_end(struct coat_session *session,
                             enum coat_status status, const char *detail);
/* As session_turn(), but a cancellation ends no request. */
void session_run(struct coat_session *session);
/* As session_turn(), but waits up to `ms` if the client is idle. */
void session_sleep(struct coat_session *session, uint64_t ms);
/* Why no call may wait: COAT_CLOSED, COAT_CANCELLED, with its detail said. Else
 * COAT_OK. */
enum coat_status session_stopped(struct coat_session *session);

#endif
