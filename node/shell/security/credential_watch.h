/* credential_watch.h - finds the users' tokens and certificates that need a
 * replacement soon.
 *
 * A credential is EXPIRING in the last quarter of its lifetime, for at most 21
 * days, and never if that lifetime is a day or less. The users' document has no
 * creation times, so a token's lifetime starts when this node first sees it.
 * The tokens that it has at startup count as long-lived.
 *
 * A credential is REPLACED if its user has one of the same kind that expires
 * later. It then counts only for two hours after each further use. A node
 * learns of certificates only from connections, and forgets them a day after
 * the last. Nothing counts after its expiry.
 *
 * Any thread may call these functions. Times are Unix milliseconds. */
#ifndef NODE_SHELL_SECURITY_CREDENTIAL_WATCH_H
#define NODE_SHELL_SECURITY_CREDENTIAL_WATCH_H

#include "proto/auth/access.h"

enum { CREDENTIAL_CERTIFICATES_MAX = 64 }; /* the most urgent ones are kept */

enum credential_kind {
    CREDENTIAL_TOKEN,
    CREDENTIAL_CERTIFICATE,
    CREDENTIAL_KINDS
};

struct credential_report {
    /* The earliest expiry among those that count, expiring or not; 0: none. */
    uint64_t next_ms[CREDENTIAL_KINDS];
    unsigned n_expiring;
    struct expiring_credential {
        char user[ACCESS_NAME_MAX + 1];
        char token[ACCESS_NAME_MAX + 1]; /* its label; "" for a certificate */
        uint64_t expires_ms;
        bool replaced;
    } first;
};

struct credential_watch;

struct credential_watch *credential_watch_new(void);
void credential_watch_free(struct credential_watch *w);

/* Notes the tokens of `a`. Cheap unless its epoch has changed. */
void credential_watch_set_users(struct credential_watch *w,
                                const struct access *a, uint64_t now);
/* Note a login, or a connection that is still open. */
void credential_watch_use_token(struct credential_watch *w,
                                const uint8_t *digest, uint64_t now);
void credential_watch_use_certificate(struct credential_watch *w,
                                      const char *user, uint64_t begins,
                                      uint64_t expires, uint64_t now);

void credential_watch_report(struct credential_watch *w, const struct access *a,
                             uint64_t now, struct credential_report *out);

#endif
