/* acl_rules.h - converts between Redis ACL syntax and a user's record.
 *
 * The syntax covers the user's own rules (proto/auth/access.h), which apply to
 * every database. Unsupported rules are refused with a specific error, never
 * ignored. Redis has no syntax for roles, so they are shown as "role:NAME".
 * Revoking rights is refused while a role would still grant some.
 *
 * COARSE rules, such as +@read and -@all, only set the user's rights. Once
 * there is another rule, all are also stored as a list (command_rules.h). A
 * COMPLETE list begins with +@all or -@all, and means what it does in Redis.
 * Any other list amends the user's rights. Pure. */
#ifndef NODE_FRONT_REDIS_ADMIN_ACL_RULES_H
#define NODE_FRONT_REDIS_ADMIN_ACL_RULES_H

#include "proto/auth/access.h"

/* A user that is being changed. */
struct acl_edit {
    struct access_user user; /* borrows from the original and the buffers */
    struct buf rules;
    struct buf commands; /* also has coarse rules that are not stored yet */
    bool all_channels;   /* this edit has &*, and no reset has followed */
};

/* If `before` is NULL, starts a new user: disabled and without rights, as in
 * Redis. */
void acl_edit_init(struct acl_edit *e, struct slice name,
                   const struct access_user *before);
void acl_edit_release(struct acl_edit *e);

/* Returns true for ">password" and "<password", which the caller must hash and
 * apply. */
static inline bool acl_is_password(struct slice word)
{
    return word.size && (word.data[0] == '>' || word.data[0] == '<');
}

/* Applies one ACL modifier, and returns a static error text or NULL. A password
 * is only validated. */
const char *acl_edit_word(struct acl_edit *e, struct slice word);

/* After all modifiers: returns a static text if the accepted `word` does less
 * than it says, else NULL. `all` has the user's roles. */
const char *acl_edit_warning(const struct acl_edit *e, const struct access *all,
                             struct slice word);

/* These append a user's key rules ("~a* %R~b*"), channel rules ("&a &b*") or
 * command rules ("-@all +@read"). */
void acl_keys_text(const struct access_user *u, struct buf *out);
void acl_channels_text(const struct access_user *u, struct buf *out);
void acl_commands_text(const struct access_user *u, struct buf *out);

#endif
