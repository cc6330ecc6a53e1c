/* secret.c - see secret.h. */
#include "rpc/tls/secret.h"

#include <assert.h>
#include <crypt.h>
#include <errno.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/stat.h>

enum { MAC_PART_MAX = 512, SALT_BYTES = 16, COST = 5 /* yescrypt "j9T" */ };

void secret_random(uint8_t *out, size_t size)
{
    while (size) {
        ssize_t n = getrandom(out, size, 0);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            abort();
        out += n;
        size -= (size_t)n;
    }
}

void secret_hex(const uint8_t *bytes, size_t size, char *text)
{
    static const char digits[] = "0123456789abcdef";

    for (size_t i = 0; i < size; i++) {
        *text++ = digits[bytes[i] >> 4];
        *text++ = digits[bytes[i] & 15];
    }
    *text = 0;
}

void secret_token(char text[SECRET_TOKEN_SIZE])
{
    uint8_t bytes[32];
    int n = snprintf(text, SECRET_TOKEN_SIZE, "cct_");

    secret_random(bytes, sizeof bytes);
    secret_hex(bytes, sizeof bytes, text + n);
}

void secret_digest(struct slice token, uint8_t out[ACCESS_DIGEST_BYTES])
{
    if (!EVP_Digest(token.data, token.size, out, NULL, EVP_sha256(), NULL))
        out_of_memory(ACCESS_DIGEST_BYTES);
}

void secret_mac(const uint8_t key[ACCESS_DIGEST_BYTES], struct slice first,
                struct slice second, uint8_t out[ACCESS_DIGEST_BYTES])
{
    uint8_t all[2 + 2 * MAC_PART_MAX];
    size_t size = 2 + first.size + second.size;

    assert(first.size <= MAC_PART_MAX && second.size <= MAC_PART_MAX);
    put_u16(all, (uint16_t)first.size);
    if (first.size)
        memcpy(all + 2, first.data, first.size);
    if (second.size)
        memcpy(all + 2 + first.size, second.data, second.size);
    if (!HMAC(EVP_sha256(), key, ACCESS_DIGEST_BYTES, all, size, out, NULL))
        out_of_memory(size);
    explicit_bzero(all, size);
}

bool secret_same(const uint8_t *a, const uint8_t *b)
{
    return !CRYPTO_memcmp(a, b, ACCESS_DIGEST_BYTES);
}

/* Calls crypt_rn(). Fails with INVALID if `setting` is malformed. */
static enum status run(struct slice password, const char *setting,
                       char hash[ACCESS_HASH_MAX + 1])
{
    struct crypt_data *data = xcalloc(1, sizeof *data);
    char text[ACCESS_PASSWORD_MAX + 1] = "";
    enum status st = STATUS_OK;
    const char *made;

    assert(!access_password_fault(password));
    memcpy(text, password.data, password.size);
    memset(hash, 0, ACCESS_HASH_MAX + 1);
    made = crypt_rn(text, setting, data, (int)sizeof *data);
    if (made)
        snprintf(hash, ACCESS_HASH_MAX + 1, "%s", made);
    else
        st = errno == ENOMEM ? STATUS_NO_MEMORY : STATUS_INVALID;
    explicit_bzero(text, sizeof text);
    explicit_bzero(data, sizeof *data);
    free(data);
    return st;
}

enum status secret_hash(struct slice password, char hash[ACCESS_HASH_MAX + 1])
{
    char setting[CRYPT_GENSALT_OUTPUT_SIZE];
    uint8_t salt[SALT_BYTES];

    secret_random(salt, sizeof salt);
    return crypt_gensalt_rn("$y$", COST, (const char *)salt, sizeof salt,
                            setting, sizeof setting) &&
                   run(password, setting, hash) == STATUS_OK
               ? STATUS_OK
               : STATUS_NO_MEMORY;
}

enum status secret_check(struct slice password, const char *hash)
{
    char made[ACCESS_HASH_MAX + 1], kept[ACCESS_HASH_MAX + 1] = "";
    enum status st =
        run(password, *hash ? hash : ACCESS_HASH_PREFIX "nobodyhasthissalt...",
            made);

    snprintf(kept, sizeof kept, "%s", hash);
    if (st == STATUS_NO_MEMORY)
        return st;
    return st == STATUS_OK && !CRYPTO_memcmp(made, kept, sizeof made)
               ? STATUS_OK
               : STATUS_NOT_MET;
}

bool secret_file_is_public(const char *path)
{
    char *real = path ? realpath(path, NULL) : NULL, *slash;
    struct stat st;
    bool public =
        real && !stat(real, &st) && S_ISREG(st.st_mode) && st.st_mode & S_IROTH;

    while (public && (slash = strrchr(real, '/')) != real) {
        *slash = 0;
        public = !stat(real, &st) && st.st_mode & S_IXOTH;
    }
    free(real);
    return public;
}
