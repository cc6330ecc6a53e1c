/* tls_verify.c - see tls_verify.h. */
#include "rpc/tls/tls_verify.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <stdarg.h>
#include <stdio.h>
#include <time.h>

/* 112-bit security: RSA of 2048 bits, curves of 224 bits, no SHA-1. */
enum { STRENGTH_LEVEL = 2 };

/* ---- reading certificate fields ---- */

int64_t tls_verify_seconds(const ASN1_TIME *time)
{
    struct tm tm = {0};

    return ASN1_TIME_to_tm(time, &tm) ? (int64_t)timegm(&tm) : 0;
}

void tls_verify_date(int64_t seconds, char *text)
{
    time_t t = (time_t)seconds;
    struct tm tm;

    if (!gmtime_r(&t, &tm) ||
        !strftime(text, TLS_DATE_SIZE, "%Y-%m-%d %H:%M UTC", &tm))
        snprintf(text, TLS_DATE_SIZE, "an unreadable date");
}

static struct slice slice_of_text(const ASN1_STRING *text)
{
    return slice_of(ASN1_STRING_get0_data(text),
                    (size_t)ASN1_STRING_length(text));
}

bool tls_verify_user_fits(struct slice name)
{
    for (size_t i = 0; i < name.size; i++) {
        uint8_t c = name.data[i];
        if ((c < '0' || c > '9') && ((c | 0x20) < 'a' || (c | 0x20) > 'z') &&
            c != '.' && c != '_' && c != '-' && c != '@')
            return false;
    }
    return name.size && name.size <= TLS_USER_NAME_MAX;
}

bool tls_verify_host(const GENERAL_NAME *name, char *text)
{
    struct slice s;

    if (name->type == GEN_IPADD) {
        s = slice_of_text(name->d.iPAddress);
        return (s.size == 4 || s.size == 16) &&
               inet_ntop(s.size == 4 ? AF_INET : AF_INET6, s.data, text,
                         STREAM_NAME_MAX + 1);
    }
    if (name->type != GEN_DNS)
        return false;
    s = slice_of_text(name->d.dNSName);
    if (!s.size || s.size > STREAM_NAME_MAX)
        return false;
    for (size_t i = 0; i < s.size; i++)
        if (s.data[i] <= ' ' || s.data[i] >= 0x7f || s.data[i] == '"')
            return false;
    memcpy(text, s.data, s.size);
    text[s.size] = 0;
    return true;
}

static const char *take_uri(struct slice uri, struct stream_identity *who)
{
    size_t n = strlen(TLS_URI_USER);
    bool user = uri.size >= n && !memcmp(uri.data, TLS_URI_USER, n);

    if (!user && !slice_equal(uri, slice_str(TLS_URI_NODE)))
        return NULL;
    if (who->party != STREAM_NOBODY)
        return "has more than one URI that identifies its owner";
    who->party = user ? STREAM_USER : STREAM_NODE;
    if (!user)
        return NULL;
    uri = slice_of(uri.data + n, uri.size - n);
    if (!tls_verify_user_fits(uri))
        return "has a user name that is not 1 to 64 of A-Z a-z 0-9 . _ - @";
    memcpy(who->name, uri.data, uri.size);
    who->name[uri.size] = 0;
    return NULL;
}

const char *tls_verify_claim(const X509 *cert, struct stream_identity *who)
{
    GENERAL_NAMES *names =
        X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
    int n = sk_GENERAL_NAME_num(names);
    const char *why =
        n > TLS_NAMES_MAX ? "has more than 256 alternative names" : NULL;

    *who = (struct stream_identity){
        .not_before = tls_verify_seconds(X509_get0_notBefore(cert)),
        .not_after = tls_verify_seconds(X509_get0_notAfter(cert))};
    for (int i = 0; i < n && !why; i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        if (name->type == GEN_URI)
            why = take_uri(slice_of_text(name->d.uniformResourceIdentifier),
                           who);
        else if (!who->name[0] && !tls_verify_host(name, who->name))
            who->name[0] = 0;
    }
    GENERAL_NAMES_free(names);
    return why;
}

bool tls_verify_is_address(const char *host)
{
    uint8_t ip[16];

    return inet_pton(AF_INET, host, ip) == 1 ||
           inet_pton(AF_INET6, host, ip) == 1;
}

bool tls_verify_is_for(X509 *cert, const char *name)
{
    uint8_t ip[16];

    if (inet_pton(AF_INET, name, ip) == 1)
        return X509_check_ip(cert, ip, 4, 0) == 1;
    if (inet_pton(AF_INET6, name, ip) == 1)
        return X509_check_ip(cert, ip, 16, 0) == 1;
    /* Reject a leading dot, which OpenSSL would match with any subdomain. */
    return *name && *name != '.' &&
           X509_check_host(cert, name, 0,
                           X509_CHECK_FLAG_NEVER_CHECK_SUBJECT |
                               X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS,
                           NULL) == 1;
}

/* ---- verification ---- */

static PRINTF(3, 4) bool refuse(struct tls_verdict *v, int code,
                                const char *format, ...)
{
    va_list ap;

    v->code = code;
    v->who = (struct stream_identity){0};
    va_start(ap, format);
    vsnprintf(v->why, sizeof v->why, format, ap);
    va_end(ap);
    return false;
}

static bool explain(X509_STORE_CTX *check, struct tls_verdict *v)
{
    int code = X509_STORE_CTX_get_error(check);
    const X509 *at = X509_STORE_CTX_get_current_cert(check);
    const char *whose = X509_STORE_CTX_get_error_depth(check)
                            ? "is signed by an authority that "
                            : "";
    char date[TLS_DATE_SIZE];

    switch (code) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
        tls_verify_date(tls_verify_seconds(X509_get0_notAfter(at)), date);
        return refuse(v, code, "%sexpired on %s", whose, date);
    case X509_V_ERR_CERT_NOT_YET_VALID:
        tls_verify_date(tls_verify_seconds(X509_get0_notBefore(at)), date);
        return refuse(v, code, "%sis not valid before %s: check the clocks",
                      whose, date);
    case X509_V_ERR_CERT_REVOKED:
        return refuse(v, code, "%sis revoked", whose);
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
        return refuse(v, code, "is not signed by a trusted authority");
    case X509_V_ERR_EE_KEY_TOO_SMALL:
    case X509_V_ERR_CA_KEY_TOO_SMALL:
        return refuse(v, code, "%shas a weak key: RSA needs 2048 bits", whose);
    case X509_V_ERR_INVALID_PURPOSE:
        return refuse(v, code, "%sis not for this use: a node needs serverAuth "
                               "and clientAuth, a user clientAuth", whose);
    default:
        return refuse(v, code ? code : X509_V_ERR_UNSPECIFIED,
                      "is refused: %s", X509_verify_cert_error_string(code));
    }
}

static int64_t authority_ends(const X509_STORE_CTX *check)
{
    STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(check);
    int n = sk_X509_num(chain);
    int64_t first = INT64_MAX;

    for (int i = n > 1; i < n; i++) {
        int64_t ends =
            tls_verify_seconds(X509_get0_notAfter(sk_X509_value(chain, i)));
        first = MIN_OF(first, ends);
    }
    return first;
}

/* Returns true if any CRL signed by `authority` revokes `cert`. OpenSSL's own
 * check uses one CRL per CA, requires it to be current and to cover the
 * certificate, and stops at the first trusted CA. Here CRLs are optional,
 * because an expired CRL must not take a cluster down. If `authority` is NULL,
 * its name suffices: all CRLs come from our own files. */
static bool any_crl_names(X509_STORE_CTX *check, X509 *cert, X509 *authority)
{
    STACK_OF(X509_CRL) *crls =
        X509_STORE_CTX_get1_crls(check, X509_get_issuer_name(cert));
    bool named = false;

    for (int i = 0; i < sk_X509_CRL_num(crls) && !named; i++) {
        X509_CRL *crl = sk_X509_CRL_value(crls, i);
        X509_REVOKED *row;
        named = X509_CRL_get0_by_cert(crl, &row, cert) == 1 &&
                (!authority ||
                 X509_CRL_verify(crl, X509_get0_pubkey(authority)) == 1);
    }
    sk_X509_CRL_pop_free(crls, X509_CRL_free);
    return named;
}

/* Returns a trusted CA that signed `cert`, or NULL. The caller frees it. */
static X509 *issuer_of(X509_STORE_CTX *check, X509 *cert)
{
    STACK_OF(X509) *named =
        X509_STORE_CTX_get1_certs(check, X509_get_issuer_name(cert));
    X509 *found = NULL;

    for (int i = 0; i < sk_X509_num(named) && !found; i++)
        if (X509_verify(cert, X509_get0_pubkey(sk_X509_value(named, i))) == 1)
            found = sk_X509_delete(named, i);
    sk_X509_pop_free(named, X509_free);
    return found;
}

/* Returns true if the top of a partial chain, or a trusted CA above it, is
 * revoked. */
static bool is_revoked_above(X509_STORE_CTX *check, X509 *top)
{
    enum { LEVELS_MAX = 8 }; /* ends a cycle of cross-signed CAs */
    X509 *cert = X509_up_ref(top) ? top : NULL;
    bool revoked = false;

    for (unsigned i = 0; cert && !revoked && i < LEVELS_MAX; i++) {
        const bool root = X509_self_signed(cert, 0) == 1;
        X509 *issuer = root ? NULL : issuer_of(check, cert);
        revoked = !root && any_crl_names(check, cert, issuer);
        X509_free(cert);
        cert = issuer;
    }
    X509_free(cert);
    return revoked;
}

/* Checks a verified chain for revocation, and sets the error as OpenSSL
 * would. */
static bool none_is_revoked(X509_STORE_CTX *check, const struct tls_demand *d)
{
    STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(check);
    int n = sk_X509_num(chain);

    for (int i = 0; i < n; i++) {
        X509 *cert = sk_X509_value(chain, i);
        if (i + 1 < n ? any_crl_names(check, cert, sk_X509_value(chain, i + 1))
                      : !d->first_trusted && is_revoked_above(check, cert)) {
            X509_STORE_CTX_set_error(check, X509_V_ERR_CERT_REVOKED);
            X509_STORE_CTX_set_error_depth(check, i);
            return false;
        }
    }
    return true;
}

static bool verify(X509_STORE *store, X509 *cert, STACK_OF(X509) *chain,
                   const struct tls_demand *d, unsigned long flags,
                   struct tls_verdict *v)
{
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    bool good = false;

    if (!check || !X509_STORE_CTX_init(check, store, cert, chain) ||
        !X509_STORE_CTX_set_default(check,
                                    d->server ? "ssl_server" : "ssl_client")) {
        refuse(v, X509_V_ERR_OUT_OF_MEM, "cannot be checked: no memory");
        goto out;
    }
    X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(check),
                                     STRENGTH_LEVEL);
    X509_STORE_CTX_set_flags(
        check, flags | (d->anytime ? X509_V_FLAG_NO_CHECK_TIME : 0));
    good = (X509_verify_cert(check) == 1 && none_is_revoked(check, d)) ||
           explain(check, v);
    if (good)
        v->authority_ends = authority_ends(check);
out:
    X509_STORE_CTX_free(check);
    return good;
}

/* Returns true if `code` means that the chain lacks a trusted, strong root. */
static bool lacks_root(int code)
{
    return code == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT ||
           code == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY ||
           code == X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE ||
           code == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN ||
           code == X509_V_ERR_CA_MD_TOO_WEAK ||
           code == X509_V_ERR_CA_KEY_TOO_SMALL;
}

/* Verifies the chain up to a root, including its dates and constraints. If
 * there is no usable root, any trusted CA suffices. */
static bool verify_chain(X509_STORE *store, X509 *cert, STACK_OF(X509) *chain,
                         const struct tls_demand *d, struct tls_verdict *v)
{
    if (!d->first_trusted && verify(store, cert, chain, d, 0, v))
        return true;
    return (d->first_trusted || lacks_root(v->code)) &&
           verify(store, cert, chain, d, X509_V_FLAG_PARTIAL_CHAIN, v);
}

static bool verify_identity(const struct tls_trust *trust, X509 *cert,
                            STACK_OF(X509) *chain, const struct tls_demand *d,
                            struct tls_verdict *v)
{
    enum { REJECTED = X509_V_ERR_CERT_REJECTED };
    struct stream_identity who;
    const char *unclear = tls_verify_claim(cert, &who);

    if (unclear)
        return refuse(v, REJECTED, "%s", unclear);
    if (who.party == STREAM_USER && (d->node || d->server))
        return refuse(v, REJECTED, "is user %s's, not a node's", who.name);
    if (!verify_chain(trust->all, cert, chain, d, v))
        return false;
    if (trust->nodes) {
        bool theirs = verify_chain(trust->nodes, cert, chain, d, v);
        if (theirs && who.party == STREAM_USER)
            return refuse(v, REJECTED, "is a user's, but signed by the "
                                       "authority of nodes");
        if (!theirs && d->node)
            return refuse(v, v->code, "is not signed by the authority of nodes "
                                      "(tls-peer-ca)");
        if (who.party != STREAM_USER)
            who.party = theirs ? STREAM_NODE : STREAM_NOBODY;
    }
    if ((d->node || d->name[0]) && !who.name[0])
        return refuse(v, REJECTED, "has no DNS name or IP address among its "
                                   "alternative names");
    if (d->node && who.party != STREAM_NODE)
        return refuse(v, REJECTED, "is not a node's: it lacks the URI "
                                   TLS_URI_NODE);
    if (d->name[0] && !tls_verify_is_for(cert, d->name))
        return refuse(v, X509_V_ERR_HOSTNAME_MISMATCH,
                      "is for %.64s, not for %.64s", who.name, d->name);
    if (who.party == STREAM_NOBODY)
        who.name[0] = 0;
    v->who = who;
    v->code = X509_V_OK;
    return true;
}

bool tls_verify(const struct tls_trust *trust, X509 *cert,
                STACK_OF(X509) * chain, const struct tls_demand *demand,
                struct tls_verdict *out)
{
    bool good;

    ERR_set_mark();
    good = verify_identity(trust, cert, chain, demand, out);
    ERR_pop_to_mark();
    return good;
}
