/* tls_flaws.c - see tls_flaws.h. */
#include "rpc/tls/tls_flaws.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "rpc/tls/tls_pem.h"

enum { NAME_SIZE = 65, STRENGTH_BITS = 112 };

struct files {
    const char *cert_path;
    struct tls_pem cert, authorities[2];
};

static const char *name_of(const X509_NAME *name, char *to)
{
    return X509_NAME_oneline(name, to, NAME_SIZE) ? to : "?";
}

/* ---- file contents ---- */

/* Returns true if the PEM file has no more certificates and keys than the
 * given counts, which are those in use. Otherwise explains in `flaw`. */
static bool uses_all(const char *path, int certs, int keys, char *flaw)
{
    struct tls_blocks has;

    if (!tls_pem_count(path, &has, flaw))
        return false;
    if (has.certs > certs)
        return tls_pem_fail(flaw, path,
                            "a certificate in it is ignored: it belongs in "
                            "another file, or does not begin on a new line");
    if (has.keys > keys)
        return tls_pem_fail(flaw, path, "a private key in it is ignored: "
                                        "remove it");
    return !has.others ||
           tls_pem_fail(flaw, path, "part of it is ignored: it is not a "
                                    "certificate, CRL or key in PEM format");
}

static bool has_signer(X509_CRL *crl, const struct tls_pem *pem)
{
    for (int i = 0; i < sk_X509_num(pem->certs); i++) {
        X509 *cert = sk_X509_value(pem->certs, i);
        if (!X509_NAME_cmp(X509_get_subject_name(cert),
                           X509_CRL_get_issuer(crl)) &&
            X509_CRL_verify(crl, X509_get0_pubkey(cert)) == 1)
            return true;
    }
    return false;
}

static bool check_authorities(const struct files *f, const char *path,
                              const struct tls_pem *pem, char *flaw)
{
    char name[NAME_SIZE];

    for (int i = 0; i < sk_X509_num(pem->certs); i++) {
        X509 *cert = sk_X509_value(pem->certs, i);
        EVP_PKEY *key = X509_get0_pubkey(cert);
        name_of(X509_get_subject_name(cert), name);
        if (X509_cmp_current_time(X509_get0_notAfter(cert)) < 0)
            return tls_pem_fail(flaw, path, "the authority %s has expired: "
                                            "remove it", name);
        if (!key || EVP_PKEY_get_security_bits(key) < STRENGTH_BITS)
            return tls_pem_fail(flaw, path, "the authority %s has too weak a "
                                            "key: RSA needs 2048 bits", name);
    }
    for (int i = 0; i < sk_X509_CRL_num(pem->crls); i++) {
        X509_CRL *crl = sk_X509_CRL_value(pem->crls, i);
        if (!has_signer(crl, &f->authorities[0]) &&
            !has_signer(crl, &f->authorities[1]) && !has_signer(crl, &f->cert))
            return tls_pem_fail(flaw, path, "the CRL of %s is not signed by an "
                                "authority in the file: add its certificate",
                                name_of(X509_CRL_get_issuer(crl), name));
    }
    return uses_all(path, sk_X509_num(pem->certs), 0, flaw);
}

/* ---- our own certificate ---- */

static bool is_one_chain(const struct files *f, char *flaw)
{
    STACK_OF(X509) *certs = f->cert.certs;
    char name[NAME_SIZE];

    for (int i = 1; i < sk_X509_num(certs); i++) {
        X509 *cert = sk_X509_value(certs, i);
        bool issues = false;
        for (int k = 0; k < sk_X509_num(certs); k++)
            issues |= k != i && X509_check_issued(cert, sk_X509_value(
                                                  certs, k)) == X509_V_OK;
        if (!issues)
            return tls_pem_fail(flaw, f->cert_path, "%s is ignored: it is not "
                                "in the chain of the first certificate",
                                name_of(X509_get_subject_name(cert), name));
    }
    return true;
}

/* Returns true if `ours` completes an in-memory handshake with a client that
 * accepts any certificate. */
static bool handshake_succeeds(SSL_CTX *ours)
{
    SSL_CTX *theirs = SSL_CTX_new(TLS_client_method());
    SSL *client = theirs ? SSL_new(theirs) : NULL, *server = SSL_new(ours);
    BIO *a, *b;
    bool done = false;

    if (client && server && BIO_new_bio_pair(&a, 0, &b, 0)) {
        SSL_set_bio(client, a, a);
        SSL_set_bio(server, b, b);
        SSL_set_verify(server, SSL_VERIFY_NONE, NULL);
        for (unsigned flight = 0; flight < 32 && !done; flight++) {
            done = SSL_connect(client) == 1;
            done &= SSL_accept(server) == 1;
        }
    }
    SSL_free(client);
    SSL_free(server);
    SSL_CTX_free(theirs);
    return done;
}

static bool check_own(const struct files *f, const char *key_path,
                      SSL_CTX *ours, char *flaw)
{
    X509 *cert = sk_X509_value(f->cert.certs, 0);
    bool together = !strcmp(f->cert_path, key_path);

    if (!(X509_get_key_usage(cert) & KU_DIGITAL_SIGNATURE))
        return tls_pem_fail(flaw, f->cert_path, "no handshake can succeed: its "
                            "key usage lacks digitalSignature");
    if (!handshake_succeeds(ours))
        return tls_pem_fail(flaw, f->cert_path, "no handshake can succeed with "
                            "it: use RSA, P-256, P-384, P-521 or Ed25519, and "
                            "a chain of less than 100 KiB");
    return is_one_chain(f, flaw) &&
           uses_all(f->cert_path, sk_X509_num(f->cert.certs), together, flaw) &&
           (together || uses_all(key_path, 0, 1, flaw));
}

bool tls_flaws_none(const struct tls_files *files, SSL_CTX *ours, char *flaw)
{
    const char *const paths[] = {files->ca, files->peer_ca};
    struct files f = {.cert_path = files->cert};
    bool good = tls_pem_read(files->cert, &f.cert, flaw);

    for (unsigned i = 0; i < 2; i++)
        good = good &&
               (!paths[i] || tls_pem_read(paths[i], &f.authorities[i], flaw));
    good = good && check_own(&f, files->key, ours, flaw);
    for (unsigned i = 0; i < 2; i++)
        good = good && (!paths[i] || check_authorities(&f, paths[i],
                                                       &f.authorities[i],
                                                       flaw));
    tls_pem_release(&f.cert);
    tls_pem_release(&f.authorities[0]);
    tls_pem_release(&f.authorities[1]);
    ERR_clear_error();
    return good;
}
