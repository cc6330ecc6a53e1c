/* environment.c - reads client options from environment variables.
 *
 * Only fields within options->size are written, because the caller may have
 * been compiled with an older header. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/options.h"
#include "proto/base/bytes.h"

#define REACHES(options, field)                                                \
    ((options)->size >= offsetof(struct coat_options, field) +                 \
                            sizeof(options)->field)

/* Treats an empty variable as unset. secure_getenv() keeps the user of a setuid
 * program from redirecting it to another server. */
static const char *variable(const char *name)
{
    const char *value = secure_getenv(name);

    return value && *value ? value : NULL;
}

static enum coat_status take_endpoints(struct coat_options *options,
                                       char *error, size_t error_size)
{
    static const char name[] = "COATCHECK_ENDPOINTS";
    const char *value = variable(name);
    struct address *parsed;
    char why[ADDRESS_ERROR_SIZE];
    enum status st;
    unsigned n;

    if (!value || options->endpoints)
        return COAT_OK;
    parsed = xcalloc(ENDPOINTS_MAX, sizeof *parsed);
    st = address_parse_endpoints(slice_str(value), parsed, ENDPOINTS_MAX, &n,
                                 why);
    free(parsed);
    if (st != STATUS_OK) {
        snprintf(error, error_size, "%s: %s", name, why);
        return COAT_INVALID;
    }
    options->endpoints = value;
    return COAT_OK;
}

static enum coat_status take_tls(struct coat_options *options, char *error,
                                 size_t error_size)
{
    const char *tls = variable("COATCHECK_TLS"), *ca = variable("COATCHECK_CA");
    const char *cert = variable("COATCHECK_CERT");
    const char *key = variable("COATCHECK_KEY");
    bool on = tls && !strcmp(tls, "1");
    const char *why = NULL;

    if (tls && !on && strcmp(tls, "0") != 0)
        why = "COATCHECK_TLS must be 0 or 1";
    else if (!on && !ca && !cert && !key)
        return COAT_OK;
    else if (!REACHES(options, tls)) /* never fall back to plaintext silently */
        why = "the environment requests TLS: rebuild this program with a "
              "coatcheck.h that supports it";
    else if (!cert != !key && !options->tls_cert && !options->tls_key)
        why = "COATCHECK_CERT and COATCHECK_KEY must be set together";
    if (why) {
        snprintf(error, error_size, "%s", why);
        return COAT_INVALID;
    }
    if (on)
        options->tls = 1;
    if (!options->tls_ca)
        options->tls_ca = ca;
    if (!options->tls_cert && !options->tls_key) {
        options->tls_cert = cert;
        options->tls_key = key;
    }
    return COAT_OK;
}

static void take_login(struct coat_options *options)
{
    const char *user = variable("COATCHECK_USER");

    if (!options->user)
        options->user = user;
    if (!options->user || options->password || options->password_file ||
        (user && strcmp(user, options->user) != 0))
        return;
    options->password = variable("COATCHECK_PASSWORD");
    if (!options->password)
        options->password_file = variable("COATCHECK_PASSWORD_FILE");
}

enum coat_status coat_options_from_env(struct coat_options *options,
                                       char *error, size_t error_size)
{
    if (!REACHES(options, endpoints)) {
        snprintf(error, error_size, "initialise the options with COAT_OPTIONS");
        return COAT_INVALID;
    }
    if (take_tls(options, error, error_size))
        return COAT_INVALID;
    if (REACHES(options, password_file))
        take_login(options);
    return take_endpoints(options, error, error_size);
}
