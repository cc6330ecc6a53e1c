/* login.h - as whom a client logs in. The library does so on each connection,
 * before anything else is sent (link.c). */
#ifndef CLIENT_ENGINE_LOGIN_H
#define CLIENT_ENGINE_LOGIN_H

#include "client/coatcheck.h"
#include "proto/auth/access.h"
#include "rpc/conn.h"

/* Of its AUTH: no other request has it. */
#define LOGIN_ID UINT64_MAX
#define IDENTIFY_ID (UINT64_MAX - 1)

struct login {
    char user[ACCESS_NAME_MAX + 1]; /* "": it does not log in */
    char secret[ACCESS_PASSWORD_MAX + 1];
};

/* Of these options, which may be NULL or of an older header; reads their
 * password_file. INVALID: error[COAT_ERROR_MAX] says why. */
MUST_CHECK enum status login_from(const struct coat_options *options,
                                  struct login *out, char *error);
/* The first line of a file, without its end. Fails as above. */
MUST_CHECK enum status login_read_file(const char *path,
                                       char secret[ACCESS_PASSWORD_MAX + 1],
                                       char *error);

/* The first frame of `c`. */
void login_send(const struct login *l, struct conn *c);
/* What the frame that answers it says: OK, also of a node that knows of no
 * logins; UNAUTHENTICATED; anything else may be better next time. `*detail`
 * borrows. */
MUST_CHECK enum status login_answer(const struct frame_header *h,
                                    struct slice payload, struct slice *detail);
/* Is that frame of a node without users, as a blank one is? It has not looked
 * at the password, and does not speak for other nodes. */
bool login_met_no_users(const struct frame_header *h, struct slice payload);

/* Ask which node of which cluster is at the other end. Needs no login. */
void login_identify(struct conn *c);
/* Reads the reply, whose id is IDENTIFY_ID, into cluster[ID_BYTES]. Returns the
 * node's id, or 0 for a blank node or an earlier release. */
uint32_t login_identity(const struct frame_header *h, struct slice payload,
                        uint8_t *cluster);

#endif
