/* password_worker.h - hashes passwords on a dedicated thread.
 *
 * A node has one such thread, started on first use. However many clients log
 * in, hashing uses at most one core and 16 MiB. It uses none of libuv's
 * workers, which read values. */
#ifndef NODE_SHELL_SECURITY_PASSWORD_WORKER_H
#define NODE_SHELL_SECURITY_PASSWORD_WORKER_H

#include "node/shell/post.h"
#include "proto/auth/access.h"

struct password_worker;

enum { PASSWORD_WORKER_WAITING_MAX = 128, HASHING_NO_MATCH = -1 };

/* Which of these hashes is this password's? */
struct hashing {
    struct post post; /* `run` gets the answer, on the loop that has asked */
    char password[ACCESS_PASSWORD_MAX + 1]; /* wiped by then */
    char hashes[ACCESS_SECRETS_MAX][ACCESS_HASH_MAX + 1];
    unsigned n_hashes; /* 0 takes as long as 1 */
    bool make;         /* if none is, make one */

    enum status status; /* OK, NO_MEMORY */
    int match;
    char made[ACCESS_HASH_MAX + 1];

    struct loop *from; /* private, as is this: */
    struct hashing *next;
};

struct password_worker *password_worker_new(void);
/* Fill in the question: `u` (may be NULL) has the hashes. `password` is one
 * that access_password_fault() likes. Copies. */
void hashing_init(struct hashing *h, struct slice password,
                  const struct access_user *u);
/* From any loop; borrows `h` until it is answered.
 * BUSY  PASSWORD_WORKER_WAITING_MAX wait; there will be no answer */
MUST_CHECK enum status password_worker_ask(struct loop *l, struct hashing *h);
/* The loops have stopped: answer nothing more. Waits for one hash at most. */
void password_worker_stop(struct password_worker *s);

#endif
