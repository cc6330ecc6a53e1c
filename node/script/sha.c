/* sha.c - see sha.h. */
#include "node/script/sha.h"

#include <openssl/sha.h>
#include <stdlib.h>

#include "proto/base/log.h"

void sha_of(struct slice text, char out[EVAL_SHA_BYTES])
{
    uint8_t digest[SHA_DIGEST_LENGTH];

    if (!SHA1(text.data, text.size, digest)) {
        log_error("no_sha1", "for=\"the names of scripts\"");
        abort();
    }
    for (size_t i = 0; i < EVAL_SHA_BYTES; i++)
        out[i] = "0123456789abcdef"[digest[i / 2] >> (i % 2 ? 0 : 4) & 15];
}

bool sha_normalize(struct slice word, char out[EVAL_SHA_BYTES])
{
    if (word.size != EVAL_SHA_BYTES)
        return false;
    /* In place and without tolower(), so that the compiler vectorizes it. */
    memmove(out, word.data, EVAL_SHA_BYTES);
    for (size_t i = 0; i < EVAL_SHA_BYTES; i++)
        out[i] = (char)(out[i] | (out[i] >= 'A' && out[i] <= 'Z' ? 0x20 : 0));
    return true;
}
