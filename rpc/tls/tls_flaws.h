/* tls_flaws.h - parts of a node's TLS files that are ignored, or with which no
 * handshake can succeed. The files can be used all the same, as by earlier
 * releases; `--check-config` refuses them. */
#ifndef RPC_TLS_TLS_FLAWS_H
#define RPC_TLS_TLS_FLAWS_H

#include <openssl/ssl.h>

#include "rpc/tls/tls_context.h"

/* `ours` was made of `files`, and has its certificate. False: the first flaw is
 * in flaw[TLS_ERROR_SIZE], with its file. */
bool tls_flaws_none(const struct tls_files *files, SSL_CTX *ours, char *flaw);

#endif
