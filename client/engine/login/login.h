/* login.h - a client's credentials and login messages. The library logs in on
 * each connection before it sends any request (handshake.c). */
#ifndef CLIENT_ENGINE_LOGIN_LOGIN_H
#define CLIENT_ENGINE_LOGIN_LOGIN_H

#include <limits.h>

#include "client/coatcheck.h"
#include "proto/auth/access.h"
#include "rpc/conn.h"

/* Request IDs reserved for the two AUTH messages of the handshake. */
#define LOGIN_ID UINT64_MAX
#define IDENTIFY_ID (UINT64_MAX - 1)

struct login {
    char user[ACCESS_NAME_MAX + 1]; /* "": no login */
    char secret[ACCESS_PASSWORD_MAX + 1];
    char file[PATH_MAX]; /* read again for each login; "": none */
    /* The secret before the file changed, until the new one is accepted. */
    char previous[ACCESS_PASSWORD_MAX + 1];
};

/* Reads the credentials from `options` and their password_file. `options` may
 * be NULL or come from an older header. On STATUS_INVALID, sets
 * error[COAT_ERROR_MAX]. */
enum status login_from(const struct coat_options *options, struct login *out,
                       char *error);
/* Reads a password from the first line of a file, without the line ending.
 * Fails like login_from(). */
enum status login_read_file(const char *path,
                            char secret[ACCESS_PASSWORD_MAX + 1], char *error);
/* Reads l->secret likewise, and sets l->file unless `path` is a pipe or a file
 * descriptor. */
enum status login_use_file(struct login *l, const char *path, char *error);
/* Returns true if l->file holds a valid secret at present. */
bool login_has_file(const struct login *l);

/* Sends the login request on `c`, with the file's current secret. Keeps the
 * last one while the file is missing or invalid. */
void login_send(struct login *l, struct conn *c);
void login_send_previous(const struct login *l, struct conn *c);
/* Decodes the reply to a login. Returns OK (also from a release without
 * logins), UNAUTHENTICATED, or another status that is worth a retry. `*detail`
 * borrows from `payload`. */
enum status login_answer(const struct frame_header *h, struct slice payload,
                         struct slice *detail);
/* Returns true if the reply is from a node without users, such as an
 * uninitialized one. That node has not checked the password, so others may
 * accept it. */
bool login_met_no_users(const struct frame_header *h, struct slice payload);

/* Ask which node of which cluster is at the other end. Needs no login. */
void login_identify(struct conn *c);
/* Decodes the reply to login_identify(), and fills cluster[ID_BYTES]. Returns
 * the node's ID, or 0 for an uninitialized node. */
uint32_t login_identity(const struct frame_header *h, struct slice payload,
                        uint8_t *cluster);

#endif
