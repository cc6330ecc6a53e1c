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

/* A request to check a password against a user's hashes. */
struct hashing {
    struct post post; /* `run` is called on the requesting loop when done */
    char password[ACCESS_PASSWORD_MAX + 1]; /* wiped after hashing */
    char hashes[ACCESS_SECRETS_MAX][ACCESS_HASH_MAX + 1];
    unsigned n_hashes; /* checking 0 hashes takes as long as checking 1 */
    bool make;         /* if no hash matches, compute one into `made` */

    enum status status; /* OK or NO_MEMORY */
    int match;
    char made[ACCESS_HASH_MAX + 1];

    struct loop *from; /* private, as is `next` */
    struct hashing *next;
};

struct password_worker *password_worker_new(void);
/* Prepares a request with copies of `password` and of the hashes of `u`, which
 * may be NULL. The password must pass access_password_fault(). */
void hashing_init(struct hashing *h, struct slice password,
                  const struct access_user *u);
/* Queues `h` and borrows it until its callback runs. Any loop. Returns BUSY,
 * without a callback, if the queue is full. */
enum status password_worker_submit(struct loop *l, struct hashing *h);
/* Stops the thread, waiting only for the current request. Queued requests get
 * no callback. Call after the loops have stopped. */
void password_worker_stop(struct password_worker *s);

#endif
