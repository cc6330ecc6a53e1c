/* password.c - see password.h. */
#include "client/cli/password.h"

#include <stdlib.h>
#include <unistd.h>

#include "client/cli/admin/ask.h"
#include "client/cli/words.h"
#include "proto/auth/password_mark.h"

static bool refuse(char *error, const char *text)
{
    snprintf(error, COAT_ERROR_MAX, "%s", text);
    return false;
}

static bool take(const char *text, char *out, char *error)
{
    const char *fault = access_password_fault(slice_str(text ? text : ""));

    if (fault)
        return refuse(error, fault);
    snprintf(out, ACCESS_PASSWORD_MAX + 1, "%s", text);
    return true;
}

static bool type_in(const char *what, const char *user, char *out, char *error)
{
    char prompt[ACCESS_NAME_MAX + 40], *typed;
    bool ok;

    snprintf(prompt, sizeof prompt, "%s of %.64s: ", what, user);
    typed = getpass(prompt);
    ok = take(typed, out, error);
    if (typed)
        explicit_bzero(typed, strlen(typed));
    return ok;
}

static void warn_of_mark(const struct cli *cli, const char *path,
                         const char *password)
{
    if (!password_has_mark(password))
        return;
    fputs("coatcheck: warning: ", cli->err);
    text_escape_controls(slice_str(path), cli->err);
    fputs(": " PASSWORD_MARK_WARNING "\n", cli->err);
}

static const char *variable(const char *name)
{
    const char *value = getenv(name);

    return value && *value ? value : NULL;
}

/* Gets the login's password from a file, the environment or a prompt. If
 * COATCHECK_USER is set, the environment's password applies only to that
 * user. */
static bool find_secret(struct cli *cli, char *error)
{
    const char *its = variable("COATCHECK_USER");
    bool fits = !its || !strcmp(its, cli->login.user);
    const char *text = fits ? variable("COATCHECK_PASSWORD") : NULL;
    const char *path = cli->password_file;

    if (!path && text)
        return take(text, cli->login.secret, error);
    if (!path && fits)
        path = variable("COATCHECK_PASSWORD_FILE");
    if (path) {
        if (login_use_file(&cli->login, path, error) != STATUS_OK)
            return false;
        warn_of_mark(cli, path, cli->login.secret);
        return true;
    }
    if (cli->in_is_terminal || cli->err_is_terminal)
        return type_in("Password", cli->login.user, cli->login.secret, error);
    if (!fits)
        return refuse(error, "the user needs a password: use --password-file; "
                             "COATCHECK_PASSWORD and COATCHECK_PASSWORD_FILE "
                             "apply only to COATCHECK_USER, which names "
                             "another user");
    return refuse(error, "the user needs a password: use --password-file or "
                         "COATCHECK_PASSWORD");
}

bool password_settle(struct cli *cli, char *error)
{
    const char *user = cli->user            ? cli->user
                       : cli->login.user[0] ? NULL /* keep the shell's login */
                                            : variable("COATCHECK_USER");
    bool ok = true;

    if (user && !access_name_fits(slice_str(user))) {
        snprintf(error, COAT_ERROR_MAX, "--user: %s", access_name_rule);
        return false;
    }
    if (user && strcmp(user, cli->login.user) != 0) {
        cli->login = (struct login){0};
        snprintf(cli->login.user, sizeof cli->login.user, "%s", user);
    }
    if (!cli->login.user[0] && cli->password_file)
        return refuse(error, "--password-file requires --user");
    if (cli->login.user[0] && (!cli->login.secret[0] || cli->password_file))
        ok = find_secret(cli, error);
    cli->password_file = NULL; /* do not read it again: it may be a pipe */
    ask_login(&cli->login);
    return ok;
}

bool password_new(const struct cli *cli, const char *user, const char *path,
                  char out[ACCESS_PASSWORD_MAX + 1], char *error)
{
    char again[ACCESS_PASSWORD_MAX + 1] = "";
    bool ok;

    if (path) {
        if (login_read_file(path, out, error) != STATUS_OK)
            return false;
        warn_of_mark(cli, path, out);
        return !password_is_placeholder(out) ||
               refuse(error, PASSWORD_PLACEHOLDER_FAULT);
    }
    if (!cli->in_is_terminal && !cli->err_is_terminal)
        return refuse(error, "cannot prompt for the new password without a "
                             "terminal: use --new-password-file (- is standard "
                             "input)");
    ok = type_in("New password", user, out, error) &&
         type_in("Repeat the new password", user, again, error) &&
         (!strcmp(out, again) || refuse(error, "the two passwords differ"));
    explicit_bzero(again, sizeof again);
    return ok;
}
