/* acl_rules.h - the words of ACL SETUSER and ACL LIST, and a user's row.
 *
 * They are about the user's own rules (proto/auth/access.h), which hold in
 * every database. What is finer than those is refused by name, never left out.
 * Roles have no words in Redis: they are shown as "role:NAME", and a word that
 * takes rights away is refused while a role would still give some. Pure. */
#ifndef NODE_FRONT_REDIS_ADMIN_ACL_RULES_H
#define NODE_FRONT_REDIS_ADMIN_ACL_RULES_H

#include "proto/auth/access.h"

/* A user that is being changed. */
struct acl_edit {
    struct access_user user; /* borrows what it began with, and from here */
    struct buf rules;
};

/* `before` NULL: a new one, as Redis makes them: off, and without rights. */
void acl_edit_init(struct acl_edit *e, struct slice name,
                   const struct access_user *before);
void acl_edit_release(struct acl_edit *e);

/* ">password" or "<password": these are the caller's, who can hash. */
static inline bool acl_is_password(struct slice word)
{
    return word.size && (word.data[0] == '>' || word.data[0] == '<');
}

/* NULL, or why not: static text. Of a password only the form is looked at. */
const char *acl_edit_word(struct acl_edit *e, struct slice word);

/* Append "~a* %R~b*"; "+@all", "-@all +@read". */
void acl_keys_text(const struct access_user *u, struct buf *out);
void acl_commands_text(const struct access_user *u, struct buf *out);

#endif
