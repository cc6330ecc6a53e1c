/* secret.h - generates, hashes and compares passwords and tokens, using
 * libcrypt and OpenSSL. For the daemon and the command line, not the library.
 *
 * Any thread. */
#ifndef RPC_TLS_SECRET_H
#define RPC_TLS_SECRET_H

#include "proto/auth/access.h"

/* "cct_", 64 hexadecimal digits, a NUL. */
enum { SECRET_TOKEN_SIZE = 69 };

/* Fills `out` with secure random bytes. Aborts on failure. */
void secret_random(uint8_t *out, size_t size);
/* Writes `bytes` in hexadecimal to text[2 * size + 1]. */
void secret_hex(const uint8_t *bytes, size_t size, char *text);
void secret_token(char text[SECRET_TOKEN_SIZE]);

/* Computes the SHA-256 that is stored in place of a token. */
void secret_digest(struct slice token, uint8_t out[ACCESS_DIGEST_BYTES]);
/* HMAC-SHA-256 of an unambiguous encoding of two inputs of up to 512 bytes
 * each. */
void secret_mac(const uint8_t key[ACCESS_DIGEST_BYTES], struct slice first,
                struct slice second, uint8_t out[ACCESS_DIGEST_BYTES]);
/* Compares two digests of ACCESS_DIGEST_BYTES in constant time. */
bool secret_same(const uint8_t *a, const uint8_t *b);

/* Returns true if the modes of a regular file and of its directories let every
 * user read it. `path` may be NULL. */
bool secret_file_is_public(const char *path);

/* The next two functions take about 25 ms and 16 MiB, so do not call them on an
 * event loop. `password` must pass access_password_fault(). */

/* Hashes a password with a new salt. Fails with NO_MEMORY. */
enum status secret_hash(struct slice password, char hash[ACCESS_HASH_MAX + 1]);
/* Returns OK if the password matches, else NOT_MET or NO_MEMORY. An empty
 * `hash` never matches, but takes the same time. */
enum status secret_check(struct slice password, const char *hash);

#endif
