/* coatcheck_wait.h - the blocking API, locks and elections. Included by
 * coatcheck.h.
 *
 * A SESSION is a connection to the cluster for blocking calls. Use it on one
 * thread at a time, and never from a callback of one of its own calls. A
 * session sends and receives only during a call.
 *
 * Every function that takes a session and returns a status blocks until the
 * request has ended. It returns the request's status, or the reason why the
 * request was not sent: see REQUESTS in coatcheck.h. coat_session_detail()
 * gives details. */
#ifndef CLIENT_COATCHECK_WAIT_H
#define CLIENT_COATCHECK_WAIT_H

#include "coatcheck.h"

#ifdef __cplusplus
extern "C" {
#endif

/* ---- sessions ---- */

/* Connect to a cluster. `options` may be NULL.
 *
 * Returns NULL and fills `error` if no node has replied within the options'
 * `timeout`. Fails immediately if waiting cannot help: an option is invalid,
 * the cluster has not been initialized, or no endpoint is a Coatcheck node (see
 * also fail_fast). */
struct coat_session *coat_connect(const struct coat_options *options,
                                  char *error, size_t error_size);

/* Close a session (may be NULL). Close its scans and watches first. */
void coat_disconnect(struct coat_session *session);

/* Details of the last call's status, as one human-readable line. Never empty
 * after a failure; "" may follow COAT_OK and COAT_NOT_FOUND. Valid until the
 * next call on the session. */
const char *coat_session_detail(const struct coat_session *session);

/* Cancel the session's current call within about 10 ms. Later calls fail
 * immediately until coat_session_resume(). Safe on any thread and in a signal
 * handler, as long as the session is not being disconnected.
 *
 * A canceled call returns COAT_CANCELLED and was not executed, except that a
 * write that was already sent returns COAT_UNKNOWN. Open watches lose no event.
 * An open scan may have ended; continue from its cursor. To release a lock,
 * resume first. coat_lock_wait() may take up to the timeout to undo its
 * work. */
void coat_session_cancel(struct coat_session *session);
/* Undo coat_session_cancel(). Call it on the thread that uses the session. */
void coat_session_resume(struct coat_session *session);

/* ---- get, set, delete ---- */

/* A value that was read. Initialise it to zero. Each get into it reuses its
 * memory; free that with coat_value_release(). A NUL follows the `size` bytes,
 * so text can be used as a C string. */
struct coat_value {
    void *data;
    size_t size;
    uint64_t version;
    size_t capacity; /* private */
};
void coat_value_release(struct coat_value *value);

/* Read, store and delete a key, as coat_get(), coat_set() and coat_delete().
 * `value` changes only with COAT_OK. *version becomes the version of the write,
 * or 0 if there was none. Both may be NULL.
 *
 *     struct coat_value coat = {0};
 *     rv = coat_get_wait(s, COAT_STR("ticket 7"), NULL, &coat);
 *     if (rv == COAT_OK)
 *         printf("%.*s\n", (int)coat.size, (const char *)coat.data);
 *     else if (rv == COAT_NOT_FOUND)
 *         printf("there is no such ticket\n");
 *     coat_value_release(&coat);
 */
enum coat_status coat_get_wait(struct coat_session *session,
                               struct coat_bytes key,
                               const struct coat_call *how,
                               struct coat_value *value);
enum coat_status coat_set_wait(struct coat_session *session,
                               struct coat_bytes key, struct coat_bytes value,
                               const struct coat_call *how, uint64_t *version);
enum coat_status coat_delete_wait(struct coat_session *session,
                                  struct coat_bytes key,
                                  const struct coat_call *how,
                                  uint64_t *version);

/* ---- all other requests ---- */

/* coat_NAME_wait() does what coat_NAME() does: see there, also for its errors.
 * *reply is the complete reply, whatever the status is. It is valid until the
 * next call on the session; `reply` may be NULL.
 *
 *     struct coat_write once = {.flags = COAT_IF_ABSENT, .ttl = 60000};
 *     const struct coat_reply *reply;
 *     rv = coat_set_with_wait(s, key, value, &once, NULL, &reply);
 *     if (rv == COAT_NOT_MET)
 *         printf("it exists with version %" PRIu64 "\n", reply->version);
 */
enum coat_status coat_set_with_wait(struct coat_session *session,
                                    struct coat_bytes key,
                                    struct coat_bytes value,
                                    const struct coat_write *with,
                                    const struct coat_call *how,
                                    const struct coat_reply **reply);
enum coat_status coat_delete_with_wait(struct coat_session *session,
                                       struct coat_bytes key,
                                       const struct coat_write *with,
                                       const struct coat_call *how,
                                       const struct coat_reply **reply);
enum coat_status coat_incr_with_wait(struct coat_session *session,
                                     struct coat_bytes key, int64_t delta,
                                     const struct coat_write *with,
                                     const struct coat_call *how,
                                     const struct coat_reply **reply);
enum coat_status coat_incr_float_wait(struct coat_session *session,
                                      struct coat_bytes key, double delta,
                                      const struct coat_write *with,
                                      const struct coat_call *how,
                                      const struct coat_reply **reply);
enum coat_status coat_append_wait(struct coat_session *session,
                                  struct coat_bytes key,
                                  struct coat_bytes value,
                                  const struct coat_write *with,
                                  const struct coat_call *how,
                                  const struct coat_reply **reply);
enum coat_status coat_set_range_wait(struct coat_session *session,
                                     struct coat_bytes key, uint64_t offset,
                                     struct coat_bytes value,
                                     const struct coat_write *with,
                                     const struct coat_call *how,
                                     const struct coat_reply **reply);
enum coat_status coat_expire_wait(struct coat_session *session,
                                  struct coat_bytes key,
                                  const struct coat_write *with,
                                  const struct coat_call *how,
                                  const struct coat_reply **reply);
enum coat_status coat_look_wait(struct coat_session *session,
                                struct coat_bytes key,
                                const struct coat_call *how,
                                const struct coat_reply **reply);
/* Read the results with coat_transaction_results(reply->value, ...). */
enum coat_status coat_transact_wait(struct coat_session *session,
                                    const struct coat_transaction *t,
                                    const struct coat_call *how,
                                    const struct coat_reply **reply);
enum coat_status coat_keyspace_create_wait(
    struct coat_session *session, const char *name,
    const struct coat_keyspace *settings, const struct coat_call *how,
    const struct coat_reply **reply);
enum coat_status coat_keyspace_alter_wait(
    struct coat_session *session, const char *name,
    const struct coat_keyspace *settings, const struct coat_call *how,
    const struct coat_reply **reply);
enum coat_status coat_keyspace_drop_wait(struct coat_session *session,
                                         const char *name,
                                         const struct coat_call *how,
                                         const struct coat_reply **reply);

/* Add to a counter without conditions. *number becomes the new value, or 0; it
 * may be NULL. */
enum coat_status coat_incr_wait(struct coat_session *session,
                                struct coat_bytes key, int64_t delta,
                                const struct coat_call *how, int64_t *number);

/* Get, set or delete `n` keys like coat_mget(): atomically, unless the call is
 * split. statuses[i] receives the status of keys[i], and values[i] (`values`
 * may be NULL) its value, as in coat_get_wait(). Returns the first status other
 * than COAT_OK and COAT_NOT_FOUND, or COAT_OK if there is none. */
enum coat_status coat_mget_wait(struct coat_session *session,
                                const struct coat_bytes *keys, size_t n,
                                const struct coat_call *how,
                                struct coat_value *values,
                                enum coat_status *statuses);
enum coat_status coat_mset_wait(struct coat_session *session,
                                const struct coat_bytes *keys,
                                const struct coat_bytes *values, size_t n,
                                const struct coat_write *with,
                                const struct coat_call *how,
                                enum coat_status *statuses);
enum coat_status coat_mdelete_wait(struct coat_session *session,
                                   const struct coat_bytes *keys, size_t n,
                                   const struct coat_call *how,
                                   enum coat_status *statuses);

/* List all keyspaces, as a node knows them now: on_keyspace is called for each,
 * before the function returns.
 *
 *   COAT_TIMEOUT          no node has answered
 *   COAT_UNAUTHENTICATED  the login is missing or wrong
 *   COAT_NOT_INITIALISED  the cluster has not been initialised */
typedef void coat_on_keyspace(const char *name,
                              const struct coat_keyspace *keyspace,
                              void *user);
enum coat_status coat_keyspaces_wait(struct coat_session *session,
                                     coat_on_keyspace *on_keyspace,
                                     void *user);

/* To wait for an asynchronous function yourself: call it with the client that
 * coat_session_client() returns, coat_session_reply as `on_reply` and the
 * session as `user`. Pass its result on to coat_session_wait(), which waits for
 * the reply, if there will be one. One request at a time.
 *
 *     const struct coat_reply *reply;
 *     rv = coat_incr(coat_session_client(s), key, 1, NULL, NULL,
 *                    coat_session_reply, s);
 *     rv = coat_session_wait(s, rv, &reply);
 *
 * Do not close that client; coat_disconnect() does. */
struct coat_client *coat_session_client(struct coat_session *session);
void coat_session_reply(const struct coat_reply *reply, void *session);
enum coat_status coat_session_wait(struct coat_session *session,
                                   enum coat_status submitted,
                                   const struct coat_reply **reply);

/* ---- locks ---- */

/* A lock is a key that expires: whoever creates it holds the lock until it is
 * released or its `ttl` expires. Renew it before that.
 *
 *     uint64_t token;
 *     rv = coat_lock_wait(s, COAT_STR("lock:7"), COAT_STR("me"), 10000, 5000,
 *                         &token);
 *     if (rv == COAT_OK) {
 *         struct coat_write mine = {.flags = COAT_IF_FENCE, .fence = token};
 *         rv = coat_set_with_wait(s, key, value, &mine, NULL, NULL);
 *         coat_unlock(s, COAT_STR("lock:7"), token);
 *     }
 *
 * A process can be stopped for longer than the ttl, and go on without knowing
 * that it has lost the lock. Therefore each holder gets a fencing TOKEN, which
 * is higher than all earlier ones: present it with every write that the lock
 * protects (COAT_IF_FENCE, or coat_transaction_if_fence() in a transaction).
 * Once the next holder has written a key, writes to it with an old token end
 * COAT_FENCED. If the lock and the data share a hash tag you can be safe even
 * before that: in a transaction with the condition that the lock's version is
 * the token.
 *
 * A key remembers its highest token for one day after that was last presented.
 * A holder that is paused for longer is not fenced. */

/* Acquire the lock stored in the key `name`. If it is held, wait for at most
 * `patience` ms (0: do not wait). `owner` is stored as the key's value, to
 * identify the holder. `ttl` is at least 10 ms. *token receives the fencing
 * token.
 *
 * Waiters get the lock in their order of arrival, and a call without patience
 * does not pass them.
 *
 * The wait continues through outages. An attempt that may have taken the lock
 * is awaited for up to 4 minutes, even beyond `patience`. A call that fails or
 * is canceled leaves no lock behind, unless it returns COAT_UNKNOWN.
 *
 * COAT_OK means that the caller holds the lock when the call returns, and for
 * 90% of `ttl`, counted from when the request was sent. The other 10% must
 * cover changes in the nodes' clocks.
 *
 *   COAT_NOT_MET  another client holds the lock; *token is its token, or 0 if
 *                 the lock is being passed to a waiter
 *   COAT_TIMEOUT  no reply within the timeout or `ttl`; use a longer one
 *   COAT_UNKNOWN  the outage outlasted those 4 minutes or a cancellation, or
 *                 `at_most_once` is set; if the lock was taken, it will expire
 *   COAT_INVALID  `ttl` is too short */
enum coat_status coat_lock_wait(struct coat_session *session,
                                struct coat_bytes name,
                                struct coat_bytes owner, uint64_t ttl,
                                uint64_t patience, uint64_t *token);

/* Renew a lock for `ttl` from now, with the guarantee of coat_lock_wait().
 *
 *   COAT_NOT_MET  the caller no longer holds the lock
 *   COAT_TIMEOUT, COAT_INVALID  as for coat_lock_wait() */
enum coat_status coat_lock_keep(struct coat_session *session,
                                struct coat_bytes name, uint64_t token,
                                uint64_t ttl);

/* Release a lock.
 *
 *   COAT_NOT_MET  the caller no longer held the lock */
enum coat_status coat_unlock(struct coat_session *session,
                             struct coat_bytes name, uint64_t token);

/* ---- locks that renew themselves ---- */

/* The same lock for the asynchronous API. It runs on the client's loop, and is
 * renewed after each third of its ttl. */
struct coat_lock;

/* Acquire the lock `name`. The arguments are as for coat_lock_wait(), but `ttl`
 * is at least 100 ms. With COAT_OK, *lock is valid until coat_lock_release(),
 * which you must call however the lock ends. Any other status means what it
 * does for a request: *lock is NULL, and nothing is called.
 *
 * `on_acquired` is called once, with a status of coat_lock_wait(). With COAT_OK
 * the caller holds the lock, and the reply's `version` is the fencing token.
 *
 * `on_lost` (may be NULL) is then called at most once: before the cluster can
 * let the lock expire, or as soon as a loop that was held up runs again. The
 * lock is not taken anew.
 *
 *   COAT_TIMEOUT  no renewal has succeeded in time
 *   COAT_NOT_MET  a renewal has found the key deleted or replaced */
enum coat_status coat_lock_acquire(struct coat_client *client,
                                   struct coat_bytes name,
                                   struct coat_bytes owner, uint64_t ttl,
                                   uint64_t patience,
                                   coat_on_reply *on_acquired,
                                   coat_on_reply *on_lost, void *user,
                                   struct coat_lock **lock);

/* Returns the fencing token if the caller holds the lock now, otherwise 0. */
uint64_t coat_lock_token(const struct coat_lock *lock);

/* Release the lock, or stop waiting for it; also from its callbacks. These are
 * not called any more. `on_released` (may be NULL) is called when the lock is
 * freed. Wait for that before you close the client. */
void coat_lock_release(struct coat_lock *lock, coat_on_close *on_released,
                       void *user);

/* ---- elections ---- */

/* Choose one leader among several programs: a lock that the library takes when
 * it is free, renews, and gives up when it cannot renew it in time. This is for
 * the asynchronous API, and runs on the client's loop. Candidates queue with
 * the callers of coat_lock_wait(). */
struct coat_election;

/* Called with a fencing token when we become the leader, and with 0 when we
 * lose leadership: at the latest when our lease expires by this machine's
 * clock, or as soon as a process that was stopped runs again. */
typedef void coat_on_election(uint64_t token, void *user);

/* Take part in the election `name`, a key, until coat_election_end(). `owner`
 * and `ttl` are as for coat_lock_wait(), but `ttl` is at least 100 ms.
 * `on_change` may be NULL. Returns NULL if an argument is out of range, or does
 * not fit in memory. */
struct coat_election *coat_election_new(struct coat_client *client,
                                        struct coat_bytes name,
                                        struct coat_bytes owner, uint64_t ttl,
                                        coat_on_election *on_change,
                                        void *user);

/* Leave the election; if we are the leader, another can take over at once.
 * `on_end` (may be NULL) is called when the election is freed. Wait for that
 * before you close the client. */
void coat_election_end(struct coat_election *election, coat_on_close *on_end,
                       void *user);

/* Returns the fencing token if the caller is the leader now, otherwise 0. Check
 * it before each action that only the leader may take, and present the token
 * with each write. */
uint64_t coat_election_token(const struct coat_election *election);

/* Returns the status of the last attempt to acquire or renew the lock. An
 * election keeps retrying after any error, so check this periodically while you
 * are not the leader.
 *
 *   COAT_OK       the attempt succeeded, or none has ended yet
 *   COAT_NOT_MET  another client holds the lock, or the lock was lost
 *   COAT_DENIED, COAT_UNAUTHENTICATED, COAT_NO_KEYSPACE
 *                 the caller cannot lead until the cause is fixed
 *
 * Any other status of a write is possible too. */
enum coat_status coat_election_status(const struct coat_election *election);

/* Returns details of coat_election_status(), or "". Valid until the loop runs
 * again. */
const char *coat_election_detail(const struct coat_election *election);

#ifdef __cplusplus
}
#endif

#endif
