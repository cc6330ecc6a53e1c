/* initial_admin.c - see initial_admin.h. */
#include "node/shell/security/initial_admin.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "proto/auth/password_mark.h"
#include "proto/base/log.h"
#include "proto/map/founding.h"
#include "rpc/tls/secret.h"

const char *initial_admin_password(const char *path,
                                   char password[INITIAL_PASSWORD_SIZE])
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    ssize_t n = fd < 0 ? -1 : pread(fd, password, INITIAL_PASSWORD_SIZE - 1, 0);
    int cause = errno;

    if (fd >= 0)
        close(fd);
    password[n < 0 ? 0 : n] = 0;
    if (n < 0)
        return cause == ESPIPE ? "it must be a regular file"
                               : strerrordesc_np(cause);
    n -= n && password[n - 1] == '\n';
    n -= n && password[n - 1] == '\r';
    password[n] = 0;
    if (password_is_placeholder(password))
        return PASSWORD_PLACEHOLDER_FAULT;
    return strchr(password, '\n')
               ? "the file must have only one line"
               : access_password_fault(slice_of(password, (size_t)n));
}

const char *initial_admin_document(const char *path, struct buf *out)
{
    char password[INITIAL_PASSWORD_SIZE], hash[ACCESS_HASH_MAX + 1];
    struct access_user admin = {
        .name = slice_str(INITIAL_ADMIN), .created = INITIAL_ACCESS_EPOCH,
        .n_roles = 1, .roles = {slice_str("admin")},
        .n_secrets = 1, .secrets = {{.kind = SECRET_PASSWORD}}};
    const struct access users = {.epoch = INITIAL_ACCESS_EPOCH, .guarded = true,
                                 .n_users = 1, .users = &admin};
    const char *fault = initial_admin_password(path, password);

    if (!fault && password_has_mark(password))
        log_warn("admin_password_has_mark", "path=%s why=\"%s\"", path,
                 PASSWORD_MARK_WARNING);
    if (!fault && secret_hash(slice_str(password), hash) != STATUS_OK)
        fault = "there is not enough memory to hash the password";
    explicit_bzero(password, sizeof password);
    if (fault)
        return fault;
    admin.secrets[0].hash = slice_str(hash);
    access_encode(&users, out);
    return NULL;
}
