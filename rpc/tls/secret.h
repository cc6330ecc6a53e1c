/* secret.h - passwords and tokens: made, hashed, compared. Over libcrypt and
 * OpenSSL's digests; for the daemon and the command line, not the library.
 *
 * Any thread. */
#ifndef RPC_TLS_SECRET_H
#define RPC_TLS_SECRET_H

#include "proto/auth/access.h"

/* "cct_", 64 hexadecimal digits, a NUL. */
enum { SECRET_TOKEN_SIZE = 69 };

/* Aborts if the system has none to give. */
void secret_random(uint8_t *out, size_t size);
/* Into text[2 * size + 1]. */
void secret_hex(const uint8_t *bytes, size_t size, char *text);
void secret_token(char text[SECRET_TOKEN_SIZE]);

/* What is kept of a token. */
void secret_digest(struct slice token, uint8_t out[ACCESS_DIGEST_BYTES]);
/* HMAC-SHA-256 of both, which are told apart; 512 bytes each at most. */
void secret_mac(const uint8_t key[ACCESS_DIGEST_BYTES], struct slice first,
                struct slice second, uint8_t out[ACCESS_DIGEST_BYTES]);
/* Of ACCESS_DIGEST_BYTES; takes as long wherever they differ. */
bool secret_same(const uint8_t *a, const uint8_t *b);

/* The next two take about 25 ms and 16 MiB: not on a loop. `password` is one
 * that access_password_fault() likes. */

/* With a new salt. NO_MEMORY */
MUST_CHECK enum status secret_hash(struct slice password,
                                   char hash[ACCESS_HASH_MAX + 1]);
/* An empty `hash` is nobody's, and takes as long.
 * OK, NOT_MET, NO_MEMORY */
MUST_CHECK enum status secret_check(struct slice password, const char *hash);

#endif
