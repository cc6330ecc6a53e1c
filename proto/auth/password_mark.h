/* password_mark.h - detects what editors and templates leave in a password.
 *
 * A byte-order mark is not removed, because existing passwords were set from
 * such files. */
#ifndef PROTO_AUTH_PASSWORD_MARK_H
#define PROTO_AUTH_PASSWORD_MARK_H

#include <string.h>
#include <strings.h>

#define PASSWORD_MARK_WARNING                                                  \
    "the file begins with a byte-order mark, which counts as part of the "     \
    "password"

static inline bool password_has_mark(const char *password)
{
    return !strncmp(password, "\xef\xbb\xbf", 3);
}

#define PASSWORD_PLACEHOLDER_FAULT                                             \
    "a word such as null, off or true is not accepted as a password: choose "  \
    "a real one"

/* Returns true for the value of a switch, or what a template writes for a
 * missing value. */
static inline bool password_is_placeholder(const char *text)
{
    static const char *const words[] = {
        "~",   "null", "none", "nil", "<nil>", "<no value>", "undefined",
        "off", "on",   "no",   "yes", "false", "true"};

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (!strcasecmp(text, words[i]))
            return true;
    return false;
}

#endif
