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
    /* The compiler vectorizes only a multiple of 16, and not tolower(). */
    uint8_t text[(EVAL_SHA_BYTES + 15) / 16 * 16] = {0};

    if (word.size != EVAL_SHA_BYTES)
        return false;
    memcpy(text, word.data, EVAL_SHA_BYTES);
    for (size_t i = 0; i < sizeof text; i++)
        text[i] |= text[i] >= 'A' && text[i] <= 'Z' ? 0x20 : 0;
    memcpy(out, text, EVAL_SHA_BYTES);
    return true;
}
