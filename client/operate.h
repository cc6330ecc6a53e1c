/* operate.h - one operation of the library: submitted by public functions and
 * by what is built of them. */
#ifndef CLIENT_OPERATE_H
#define CLIENT_OPERATE_H

#include "client/engine/engine.h"
#include "proto/op/keyspace.h"
#include "proto/op/operation.h"

/* The conditions and times of `with` (NULL: none) into `o`. INVALID: flags that
 * do not belong to that operation, or both a ttl and a deadline; `*why` becomes
 * a static text. */
enum status operation_with(struct operation *o, const struct coat_write *with,
                           const char **why);

/* Returns OK if the client can take another request of this size. Otherwise it
 * may set the client's `why`. */
enum status operate_admit(struct coat_client *c, size_t bytes,
                          const struct coat_call *how);

/* Submit it, as coat_set() does. GET counts as a read, all else as a write. */
enum coat_status operate_submit(struct coat_client *c,
                                const struct operation *o,
                                const struct coat_call *how,
                                coat_on_reply *on_reply, void *user);
/* The same, but `firm` says whether the timeout is the caller's own, which also
 * ends a write that may have taken something. */
enum coat_status operate_submit_with(struct coat_client *c,
                                     const struct operation *op,
                                     const struct coat_call *how, bool firm,
                                     coat_on_reply *on_reply, void *user);
/* The same, but `takes` says whether it is awaited beyond its timeout once it
 * may have been executed. On success, `*out` is valid until the reply. */
enum coat_status operate_start(struct coat_client *c,
                               const struct operation *op,
                               const struct coat_call *how, bool takes,
                               coat_on_reply *on_reply, void *user,
                               struct request **out);

/* The arguments of coat_mget(), coat_mset() or coat_mdelete(). */
struct batch_call {
    enum op op;
    const struct coat_bytes *keys, *values;
    size_t n;
    const struct coat_write *with;
    const struct coat_call *how;
    coat_on_each *on_each;
    coat_on_close *on_done;
    void *user;
};

/* What those three do. Deletes may have conditions, too. */
enum coat_status batch_submit(struct coat_client *c,
                              const struct batch_call *call, size_t *submitted);

/* Converts `settings`, which may be NULL. The caller can add what the public
 * struct, whose size is fixed, cannot hold. */
struct keyspace_change keyspace_change_of(enum keyspace_action action,
                                          const struct coat_keyspace *settings);

/* Like coat_keyspace_alter(), for any action. */
enum coat_status keyspace_submit(struct coat_client *c, const char *name,
                                 struct keyspace_change change,
                                 const struct coat_call *how,
                                 coat_on_reply *on_reply, void *user);

#endif
