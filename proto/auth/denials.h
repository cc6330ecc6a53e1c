/* denials.h - applies a user's command rules to native operations and scripts.
 *
 * A command is denied if the user's own rules or those of any role deny it. A
 * native operation counts as the Redis command that does the same. Operations
 * on the cluster have none, and depend on rights alone, so no rule can lock the
 * admins out. Pure. */
#ifndef PROTO_AUTH_DENIALS_H
#define PROTO_AUTH_DENIALS_H

#include "proto/auth/command_rules.h"
#include "proto/auth/rights.h"

struct eval;

/* These return the static name of the denied command, or NULL. `h->denied` must
 * be set. `sub` is the command's first argument, or empty. */
const char *denials_command(const struct holder *h, struct slice name,
                            struct slice sub);
const char *denials_operation(const struct holder *h,
                              const struct operation *o);

/* Appends the rules of `h`, a user in `a`, to a script's grants (eval.h). */
void denials_encode(const struct access *a, const struct holder *h,
                    struct buf *grants);
/* Like denials_command(), for a command of the script `e`. On denial, sets
 * `*user` to the sender's name. */
const char *denials_in_script(const struct eval *e, const struct slice *words,
                              uint32_t n, struct slice *user);

/* Writes Valkey's message for a denied command, and returns `text`. */
const char *denials_text(const char *prefix, struct slice user,
                         const char *command, char *text, size_t size);

#endif
