/* password_mark.h - detects the byte-order mark that some editors write.
 *
 * It is not removed, because existing passwords were set from such files. */
#ifndef PROTO_AUTH_PASSWORD_MARK_H
#define PROTO_AUTH_PASSWORD_MARK_H

#include <stdbool.h>
#include <string.h>

#define PASSWORD_MARK_WARNING                                                  \
    "the file begins with a byte-order mark, which counts as part of the "     \
    "password"

static inline bool password_has_mark(const char *password)
{
    return !strncmp(password, "\xef\xbb\xbf", 3);
}

#endif
