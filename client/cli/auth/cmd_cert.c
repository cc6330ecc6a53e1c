/* cmd_cert.c - the `cert` command: manages a private CA and its
 * certificates. */
#include "client/cli/auth/cmd_cert.h"

#include <errno.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/auth/cert.h"
#include "client/cli/options.h"
#include "rpc/tls/tls_pem.h"

enum { KEY_DIR = 300, DIR_SIZE_MAX = 3000 };

struct verb;

struct job {
    struct cli *cli;
    const struct verb *verb;
    const char *operands[CERT_HOSTS_MAX];
    unsigned n;
    const char *dir;
    unsigned days; /* 0: the default */
    bool force;
    struct cert_pair authority;
    char error[TLS_ERROR_SIZE];
};

struct verb {
    const char *name, *operands;
    unsigned least, most;
    int (*run)(struct job *j);
};

/* The two files of a certificate, such as DIR/node-NAME.crt and .key. */
struct paths {
    char cert[PATH_MAX], key[PATH_MAX];
};

static void paths_of(const struct job *j, const char *kind, const char *name,
                     struct paths *p)
{
    snprintf(p->cert, sizeof p->cert, "%s/%s%s.crt", j->dir, kind, name);
    snprintf(p->key, sizeof p->key, "%s/%s%s.key", j->dir, kind, name);
}

static int fail(struct job *j, enum exit_code code)
{
    return cli_error(j->cli, code, "cert %s: %s", j->verb->name, j->error);
}

/* ---- files ---- */

static bool is_free(struct job *j, const char *kind, const char *name)
{
    struct paths p;
    const char *there;

    paths_of(j, kind, name, &p);
    there = access(p.key, F_OK) ? p.cert : p.key;
    return j->force || access(there, F_OK) ||
           tls_pem_fail(j->error, there, "the file already exists: use `cert "
                                         "renew` to extend the certificate, or "
                                         "--force to replace it and its key");
}

static bool keep(struct job *j, const struct paths *p,
                 const struct cert_pair *made)
{
    return cert_write_key(p->key, made->key, j->force, j->error) &&
           cert_write(p->cert, made->cert, j->force, j->error);
}

static bool read_authority(struct job *j, bool may_have_ended)
{
    char date[TLS_DATE_SIZE];
    const ASN1_TIME *ends;
    struct paths p;

    paths_of(j, "", "ca", &p);
    if (access(p.cert, F_OK) && errno == ENOENT)
        return tls_pem_fail(j->error, p.cert, "no certificate authority found: "
                            "create one with `cert ca`, or give its directory "
                            "with --dir");
    if (!cert_read_authority(p.cert, p.key, &j->authority, j->error))
        return false;
    ends = X509_get0_notAfter(j->authority.cert);
    if (may_have_ended || X509_cmp_current_time(ends) > 0)
        return true;
    tls_verify_date(tls_verify_seconds(ends), date);
    return tls_pem_fail(j->error, p.cert, "the authority expired on %s: renew "
                                          "it first with `cert renew`", date);
}

/* ---- verbs ---- */

/* Issues and saves a node or user certificate. Stores the file names in `p`. */
static bool issue(struct job *j, bool node, const char *const *names,
                  unsigned n, struct paths *p)
{
    unsigned days = j->days ? j->days : CERT_DAYS_DEFAULT;
    struct cert_pair made = {0};
    bool good;

    paths_of(j, node ? "node-" : "user-", names[0], p);
    good = (node ? cert_node(&j->authority, names, n, days, &made, j->error)
                 : cert_user(&j->authority, names[0], days, &made, j->error)) &&
           keep(j, p, &made);
    cert_pair_release(&made);
    return good;
}

static int run_ca(struct job *j)
{
    struct paths *made;
    const char *shown[CERT_HOSTS_MAX + 1];
    char why[100];
    bool good = is_free(j, "", "ca");
    int code;

    for (unsigned i = 0; good && i < j->n; i++)
        good = is_free(j, "node-", j->operands[i]);
    if (good && mkdir(j->dir, 0700) && errno != EEXIST)
        good = tls_pem_fail(j->error, j->dir, "cannot create the directory: %s",
                            strerror_r(errno, why, sizeof why));
    if (!good)
        return fail(j, EXIT_REFUSED);
    made = xcalloc(j->n + 1, sizeof *made);
    paths_of(j, "", "ca", made);
    good = cert_authority(j->days ? j->days : CERT_DAYS_OF_AUTHORITY,
                          &j->authority, j->error) &&
           keep(j, made, &j->authority);
    for (unsigned i = 0; good && i < j->n; i++)
        good = issue(j, true, &j->operands[i], 1, &made[i + 1]);
    for (unsigned i = 0; i <= j->n; i++)
        shown[i] = made[i].cert;
    code = good ? cert_show(j->cli, shown, j->n + 1) : fail(j, EXIT_REFUSED);
    free(made);
    return code;
}

static int run_issue(struct job *j)
{
    bool node = !strcmp(j->verb->name, "node");
    struct paths p;
    const char *shown = p.cert;

    if (!read_authority(j, false))
        return fail(j, EXIT_USAGE);
    if (!is_free(j, node ? "node-" : "user-", j->operands[0]) ||
        !issue(j, node, j->operands, j->n, &p))
        return fail(j, EXIT_REFUSED);
    return cert_show(j->cli, &shown, 1);
}

static int run_show(struct job *j)
{
    return cert_show(j->cli, j->operands, j->n);
}

static bool holds_key(const char *path)
{
    char error[TLS_ERROR_SIZE];
    EVP_PKEY *key = tls_pem_key(path, false, error);
    bool found = key != NULL;

    EVP_PKEY_free(key);
    return found;
}

/* Returns a renewed copy of the certificate in `path`, or NULL. */
static X509 *renewed(struct job *j, const char *path)
{
    char why[TLS_ERROR_SIZE] = "the file contains more than one certificate or "
                               "key, and renewing would discard the rest: put "
                               "the certificate in a file of its own";
    struct tls_pem pem;
    X509 *cert = NULL;

    if (!tls_pem_read(path, &pem, j->error))
        return NULL;
    if (sk_X509_num(pem.certs) == 1 && sk_X509_CRL_num(pem.crls) == 0 &&
        !holds_key(path))
        cert = cert_renew(&j->authority, sk_X509_value(pem.certs, 0), j->days,
                          why);
    tls_pem_release(&pem);
    if (!cert)
        tls_pem_fail(j->error, path, "%s", why);
    return cert;
}

/* Runs `cert renew`. Writes no file unless all certificates can be renewed. */
static int run_renew(struct job *j)
{
    X509 *certs[CERT_HOSTS_MAX] = {0};
    int code = read_authority(j, true) ? EXIT_DONE : fail(j, EXIT_USAGE);
    const X509 *authority = j->authority.cert;

    for (unsigned i = 0; !code && i < j->n; i++) {
        certs[i] = renewed(j, j->operands[i]);
        code = certs[i] ? EXIT_DONE : fail(j, EXIT_USAGE);
        if (certs[i] && X509_check_ca(certs[i]))
            authority = certs[i];
    }
    if (!code && X509_cmp_current_time(X509_get0_notAfter(authority)) < 0) {
        tls_pem_fail(j->error, j->operands[0], "the authority has expired: "
                     "renew it first, or add its ca.crt to this command");
        code = fail(j, EXIT_USAGE);
    }
    for (unsigned i = 0; i < j->n; i++) {
        if (!code && !cert_write(j->operands[i], certs[i], true, j->error))
            code = fail(j, EXIT_REFUSED);
        X509_free(certs[i]);
    }
    return code ? code : run_show(j);
}

static const struct verb verbs[] = {
    {"ca", "[NODE...]", 0, CERT_HOSTS_MAX, run_ca},
    {"node", "NAME [HOST...]", 1, CERT_HOSTS_MAX, run_issue},
    {"user", "NAME", 1, 1, run_issue},
    {"show", "FILE...", 1, CERT_HOSTS_MAX, run_show},
    {"renew", "FILE...", 1, CERT_HOSTS_MAX, run_renew},
};

/* ---- arguments ---- */

static const struct option_row rows[] = {
    {"dir", "DIR", OPTION_CASE(KEY_DIR),
     "Directory that holds the authority and receives new files (default: "
     "certs)"},
    {"days", "N", OPTION_NUMBER(job, days, parse_u64, 1, CERT_DAYS_MAX),
     "Validity in days (default: 365; 3650 for an authority)",
     .error = "--days must be 1 to 36500, not '%.50s'"},
    {"force", NULL, OPTION_FLAG(job, force), "Overwrite existing files"},
    {0},
};
OPTIONS_FOR_ARGP(options, rows)

static void check_host(const struct job *j, unsigned i,
                       struct argp_state *state)
{
    const char *host = j->operands[i];
    bool wild = i && j->verb->run == run_issue && !strncmp(host, "*.", 2);

    if (!address_is_host(wild ? host + 2 : host) ||
        (strchr(host, ':') && !tls_verify_is_address(host)))
        argp_error(state, "'%.100s' is not a host name or IP address (omit the "
                          "port)", host);
    for (unsigned k = 0; k < i; k++)
        if (!strcmp(host, j->operands[k]))
            argp_error(state, "'%.100s' is listed twice", host);
}

static void check(const struct job *j, struct argp_state *state)
{
    const struct verb *v = j->verb;

    if (!v) {
        argp_error(state, "expected ca, node, user, show or renew");
        return;
    }
    if (j->n < v->least)
        argp_error(state, "cert %s %s", v->name, v->operands);
    if (v->run == run_show && j->days)
        argp_error(state, "--days does not apply to show");
    if (v->run == run_show || v->run == run_renew)
        return;
    if (v->most > 1)
        for (unsigned i = 0; i < j->n; i++)
            check_host(j, i, state);
    else if (!tls_verify_user_fits(slice_str(j->operands[0])))
        argp_error(state, "a user name must be 1 to 64 characters from A-Z a-z "
                   "0-9 . _ - @");
}

static void take_word(struct job *j, const char *arg, struct argp_state *state)
{
    if (j->verb && j->n < j->verb->most) {
        j->operands[j->n++] = arg;
        return;
    }
    if (j->verb)
        argp_error(state, "too many arguments: expected cert %s %s",
                   j->verb->name,
                   j->verb->operands);
    for (unsigned i = 0; i < ARRAY_LEN(verbs); i++)
        if (!strcmp(verbs[i].name, arg))
            j->verb = &verbs[i];
    if (!j->verb)
        argp_error(state, "expected ca, node, user, show or renew, not '%.50s'",
                   arg);
}

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct job *j = state->input;

    switch (key) {
    case KEY_DIR:
        if (!*arg || strlen(arg) > DIR_SIZE_MAX)
            argp_error(state, "--dir must not be empty");
        j->dir = arg;
        return 0;
    case ARGP_KEY_ARG:
        take_word(j, arg, state);
        return 0;
    case ARGP_KEY_END:
        check(j, state);
        return 0;
    default:
        return options_take(rows, j, key, arg, state);
    }
}

static const struct argp argp = {
    options, take,
    "ca [NODE...]\nnode NAME [HOST...]\nuser NAME\nshow FILE...\nrenew FILE...",
    "Create a private certificate authority and TLS certificates. This command "
    "contacts no node.\v"
    "ca creates DIR/ca.crt and ca.key, and a certificate for each NODE (a host "
    "name or an IP address). node creates DIR/node-NAME.crt and .key for the "
    "node NAME; each HOST is another name by which clients may reach it. user "
    "creates DIR/user-NAME.crt and .key. renew reissues a certificate in "
    "place, keeping its key and names. The authority in DIR signs it, even if "
    "another authority signed it before.\n\n"
    "Anyone who has ca.key can issue node certificates, so do not keep it on "
    "the nodes. See docs/how-to/tls.md.",
    cli_common, NULL, NULL};

int cmd_cert(struct cli *cli, int argc, char **argv)
{
    struct job j = {.cli = cli, .dir = "certs"};
    int code;

    /* Do not load the TLS files named in the environment: this command may be
     * about to create them. */
    cli->offline = true;
    if (cli_parse(cli, &argp, argc, argv, &j) || !j.verb)
        return EXIT_USAGE;
    code = j.verb->run(&j);
    cert_pair_release(&j.authority);
    return code;
}
