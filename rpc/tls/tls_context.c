/* tls_context.c - see tls_context.h. */
#include "rpc/tls/tls_context.h"

#include <openssl/err.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "proto/base/crc.h"
#include "rpc/tls/tls_flaws.h"
#include "rpc/tls/tls_pem.h"
#include "rpc/tls/tls_private.h"

enum { STRENGTH_LEVEL = 2, STRENGTH_BITS = 112 };

enum party { AS_CLIENT, AS_NODE, AS_SERVER };

static bool fail_openssl(char *error)
{
    const char *why = ERR_reason_error_string(ERR_peek_last_error());

    snprintf(error, TLS_ERROR_SIZE, "OpenSSL cannot be set up: %s",
             why ? why : "no memory");
    ERR_clear_error();
    return false;
}

/* ---- settings ---- */

static bool set_up(struct tls_context *c)
{
    SSL_CTX *ssl = c->ssl = SSL_CTX_new(TLS_method());

    c->trust.all = X509_STORE_new();
    if (!ssl || !c->trust.all)
        return false;
    /* Keep the system's settings if they are stricter than ours. */
    if (SSL_CTX_get_security_level(ssl) < STRENGTH_LEVEL)
        SSL_CTX_set_security_level(ssl, STRENGTH_LEVEL);
    if (SSL_CTX_get_min_proto_version(ssl) < TLS1_2_VERSION &&
        !SSL_CTX_set_min_proto_version(ssl, TLS1_2_VERSION))
        return false;
    SSL_CTX_set_options(ssl, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
                                 SSL_OP_NO_TICKET);
    SSL_CTX_set_mode(ssl, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_session_cache_mode(ssl, SSL_SESS_CACHE_OFF);
    tls_handshake_prepare(ssl);
    return SSL_CTX_set_num_tickets(ssl, 0) &&
           SSL_CTX_set_cipher_list(ssl, "ECDHE+AESGCM:ECDHE+CHACHA20");
}

static struct tls_context *context_new(char *error)
{
    struct tls_context *c = xcalloc(1, sizeof *c);

    atomic_init(&c->users, 1);
    if (set_up(c))
        return c;
    fail_openssl(error);
    tls_context_unref(c);
    return NULL;
}

/* ---- authorities ---- */

static bool store_all(X509_STORE *store, const struct tls_pem *pem)
{
    for (int i = 0; i < sk_X509_num(pem->certs); i++)
        if (!X509_STORE_add_cert(store, sk_X509_value(pem->certs, i)))
            return false;
    for (int i = 0; i < sk_X509_CRL_num(pem->crls); i++)
        if (!X509_STORE_add_crl(store, sk_X509_CRL_value(pem->crls, i)))
            return false;
    return true;
}

static bool has_authority(const struct tls_pem *pem)
{
    for (int i = 0; i < sk_X509_num(pem->certs); i++) {
        X509 *cert = sk_X509_value(pem->certs, i);
        if (X509_check_ca(cert) || X509_self_signed(cert, 0) == 1)
            return true;
    }
    return false;
}

/* An ignored CRL would let the certificates that it revokes in. `used` is the
 * number of the file's CRLs that are in effect. */
static bool ignores_no_crl(const char *path, int used, bool of_authorities,
                           char *error)
{
    struct tls_blocks has;

    if (!tls_pem_count(path, &has, error))
        return false;
    if (has.crls > used)
        return tls_pem_fail(error, path, "a CRL in it would be ignored: CRLs "
                            "belong in the file of authorities (tls-ca), and "
                            "must begin on a new line");
    return !of_authorities || !has.others ||
           tls_pem_fail(error, path, "part of it is not a certificate or CRL "
                        "in PEM format: remove it, or convert a binary CRL "
                        "with `openssl crl -inform DER -in FILE`");
}

static bool trust(struct tls_context *c, const char *path, bool of_nodes,
                  char *error)
{
    struct tls_pem pem;
    bool good;

    if (!tls_pem_read(path, &pem, error))
        return false;
    if (of_nodes)
        c->trust.nodes = X509_STORE_new();
    if (!has_authority(&pem))
        good = tls_pem_fail(error, path, "it holds no authority's certificate: "
                                         "are the files swapped?");
    else
        good = (store_all(c->trust.all, &pem) &&
                (!of_nodes ||
                 (c->trust.nodes && store_all(c->trust.nodes, &pem)))) ||
               fail_openssl(error);
    good = good && ignores_no_crl(path, sk_X509_CRL_num(pem.crls), true, error);
    tls_pem_release(&pem);
    return good;
}

/* ---- our own certificate ---- */

/* Verifies our certificate as other nodes will, as a server and as a client. */
static bool check_node(struct tls_context *c, const struct tls_pem *pem,
                       const char *path, char *error)
{
    X509 *cert = sk_X509_value(pem->certs, 0);
    struct tls_verdict v;

    for (int server = 1; server >= 0; server--) {
        struct tls_demand d = {.node = true, .server = server};
        if (tls_verify(&c->trust, cert, pem->certs, &d, &v))
            continue;
        /* Older releases checked only up to the first trusted CA. If that check
         * passes, record a flaw but still start. */
        tls_pem_fail(c->flaw, path, "the certificate %s", v.why);
        d.first_trusted = true;
        if (!tls_verify(&c->trust, cert, pem->certs, &d, &v))
            return tls_pem_fail(error, path, "the certificate %s", v.why);
    }
    c->expiry.own = tls_verify_seconds(X509_get0_notAfter(cert));
    c->expiry.authority = v.authority_ends;
    return true;
}

/* Checks that a client's own certificate has not expired, for a clearer error
 * than a node would give. Only the nodes can decide whether the issuer is
 * trusted. */
static bool check_client(const X509 *cert, const char *path, char *error)
{
    char date[TLS_DATE_SIZE];

    if (X509_cmp_current_time(X509_get0_notAfter(cert)) >= 0)
        return true;
    tls_verify_date(tls_verify_seconds(X509_get0_notAfter(cert)), date);
    return tls_pem_fail(error, path, "the certificate expired on %s", date);
}

static bool check_server(struct tls_context *c, X509 *cert, const char *path,
                         char *error)
{
    char date[TLS_DATE_SIZE];

    c->expiry.own = tls_verify_seconds(X509_get0_notAfter(cert));
    tls_verify_date(tls_verify_seconds(X509_get0_notBefore(cert)), date);
    if (X509_cmp_current_time(X509_get0_notBefore(cert)) > 0)
        return tls_pem_fail(error, path, "the certificate is not valid before "
                                         "%s: check the clocks", date);
    if (X509_check_purpose(cert, X509_PURPOSE_SSL_SERVER, 0) != 1)
        return tls_pem_fail(error, path, "the certificate is not for this use: "
                                         "a server needs serverAuth");
    return check_client(cert, path, error);
}

static bool install_certificate(struct tls_context *c,
                                const struct tls_pem *pem, EVP_PKEY *key)
{
    if (!SSL_CTX_use_certificate(c->ssl, sk_X509_value(pem->certs, 0)) ||
        !SSL_CTX_use_PrivateKey(c->ssl, key))
        return false;
    for (int i = 1; i < sk_X509_num(pem->certs); i++)
        if (!SSL_CTX_add1_chain_cert(c->ssl, sk_X509_value(pem->certs, i)))
            return false;
    return true;
}

static bool own(struct tls_context *c, const struct tls_files *f,
                enum party as, char *error)
{
    struct tls_pem pem;
    EVP_PKEY *key;
    X509 *cert;
    bool good = false;

    if (!tls_pem_read(f->cert, &pem, error))
        return false;
    cert = sk_X509_value(pem.certs, 0);
    key = tls_pem_key(f->key, as != AS_CLIENT, error);
    if (!key)
        goto out;
    if (X509_check_private_key(cert, key) != 1)
        tls_pem_fail(error, f->key, "the key does not match the certificate");
    else if (EVP_PKEY_get_security_bits(key) < STRENGTH_BITS)
        tls_pem_fail(error, f->key, "a key of %d bits is too weak: RSA needs "
                                    "2048", EVP_PKEY_get_bits(key));
    else if (as == AS_NODE     ? check_node(c, &pem, f->cert, error)
             : as == AS_SERVER ? check_server(c, cert, f->cert, error)
                               : check_client(cert, f->cert, error))
        good = install_certificate(c, &pem, key) || fail_openssl(error);
    if (good && as != AS_CLIENT)
        good = ignores_no_crl(f->cert, 0, false, error) &&
               ignores_no_crl(f->key, 0, false, error);
    if (good && as != AS_CLIENT && !c->flaw[0]) {
        const struct tls_files own_files = {.cert = f->cert, .key = f->key};
        (void)tls_flaws_none(as == AS_NODE ? f : &own_files, c->ssl, c->flaw);
    }
out:
    EVP_PKEY_free(key);
    tls_pem_release(&pem);
    return good;
}

/* ---- contexts ---- */

uint32_t tls_files_stamp(const struct tls_files *files, uint32_t so_far)
{
    const char *const paths[] = {files->cert, files->key, files->ca,
                                 files->peer_ca};

    for (unsigned i = 0; i < ARRAY_LEN(paths); i++) {
        struct stat st = {0};
        bool there = paths[i] && !stat(paths[i], &st);
        const int64_t marks[] = {there, (int64_t)st.st_ino, st.st_size,
                                 st.st_mtim.tv_sec, st.st_mtim.tv_nsec,
                                 st.st_ctim.tv_sec, st.st_ctim.tv_nsec};
        so_far = crc32c(so_far, marks, sizeof marks);
    }
    return so_far;
}

struct tls_context *tls_context_client(const struct tls_files *files,
                                       char *error)
{
    struct tls_context *c;

    if (!files->cert != !files->key) {
        snprintf(error, TLS_ERROR_SIZE, "%s",
                 files->cert ? "a certificate is given, but not its key"
                             : "a key is given, but not its certificate");
        return NULL;
    }
    c = context_new(error);
    if (!c)
        return NULL;
    if ((files->ca ? trust(c, files->ca, false, error)
                   : X509_STORE_set_default_paths(c->trust.all) ||
                         fail_openssl(error)) &&
        (!files->cert || own(c, files, AS_CLIENT, error)))
        return c;
    tls_context_unref(c);
    return NULL;
}

struct tls_context *tls_context_node(const struct tls_files *files, char *error)
{
    struct tls_context *c;

    if (!files->cert || !files->key || !files->ca) {
        snprintf(error, TLS_ERROR_SIZE,
                 "a node needs a certificate, its key, and an authority");
        return NULL;
    }
    c = context_new(error);
    if (!c)
        return NULL;
    if (trust(c, files->ca, false, error) &&
        (!files->peer_ca || trust(c, files->peer_ca, true, error)) &&
        own(c, files, AS_NODE, error))
        return c;
    tls_context_unref(c);
    return NULL;
}

struct tls_context *tls_context_server(const struct tls_files *files,
                                       char *error)
{
    struct tls_context *c;

    if (!files->cert || !files->key) {
        snprintf(error, TLS_ERROR_SIZE,
                 "a server needs a certificate and its key");
        return NULL;
    }
    c = context_new(error);
    if (!c || own(c, files, AS_SERVER, error))
        return c;
    tls_context_unref(c);
    return NULL;
}

struct tls_context *tls_context_ref(struct tls_context *c)
{
    atomic_fetch_add(&c->users, 1);
    return c;
}

void tls_context_unref(struct tls_context *c)
{
    if (!c || atomic_fetch_sub(&c->users, 1) != 1)
        return;
    SSL_CTX_free(c->ssl);
    X509_STORE_free(c->trust.all);
    X509_STORE_free(c->trust.nodes);
    free(c);
}

bool tls_context_is_for(const struct tls_context *c, const char *name)
{
    X509 *cert = SSL_CTX_get0_certificate(c->ssl);

    return cert && tls_verify_is_for(cert, name);
}

struct tls_expiry tls_context_expiry(const struct tls_context *c)
{
    return c->expiry;
}

const char *tls_context_flaw(const struct tls_context *c)
{
    return c->flaw;
}
