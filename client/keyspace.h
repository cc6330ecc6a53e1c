/* keyspace.h - submits a keyspace change with settings that the public struct
 * coat_keyspace, whose size is fixed, cannot hold. */
#ifndef CLIENT_KEYSPACE_H
#define CLIENT_KEYSPACE_H

#include "client/coatcheck.h"
#include "proto/op/keyspace.h"

/* `settings` may be NULL. */
struct keyspace_change keyspace_change_of(enum keyspace_action action,
                                          const struct coat_keyspace *settings);

/* Like coat_keyspace_alter(), for any action. */
enum coat_status keyspace_submit(struct coat_client *c, const char *name,
                                 struct keyspace_change change,
                                 const struct coat_call *how,
                                 coat_on_reply *on_reply, void *user);

#endif
