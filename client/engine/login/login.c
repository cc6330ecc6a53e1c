/* login.c - see login.h. */
#include "client/engine/login/login.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/auth/login.h"
#include "proto/codec/codec.h"
#include "rpc/types.h"

static enum status refuse(char *error, const char *path, const char *why)
{
    snprintf(error, COAT_ERROR_MAX, "%.120s%s%s", path, *path ? ": " : "", why);
    return STATUS_INVALID;
}

/* Reads one byte at a time, so that the rest of a pipe stays unread. Returns
 * the line's length, or -1. */
static ssize_t read_line(int fd, char *line, size_t most)
{
    size_t size = 0;

    while (size < most) {
        ssize_t n = read(fd, line + size, 1);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return -1;
        if (!n || line[size] == '\n')
            break;
        size++;
    }
    return (ssize_t)size - (size && line[size - 1] == '\r');
}

static enum status take_secret(struct slice text, const char *path,
                               char *secret, char *error)
{
    const char *fault = access_password_fault(text);

    if (fault)
        return refuse(error, path, fault);
    memcpy(secret, text.data, text.size);
    secret[text.size] = 0;
    return STATUS_OK;
}

enum status login_read_file(const char *path,
                            char secret[ACCESS_PASSWORD_MAX + 1], char *error)
{
    char line[ACCESS_PASSWORD_MAX + 2], text[100];
    int fd = strcmp(path, "-") != 0 ? open(path, O_RDONLY | O_CLOEXEC)
                                    : fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0);
    ssize_t n = fd < 0 ? -1 : read_line(fd, line, sizeof line);
    enum status st =
        n < 0 ? refuse(error, path, strerror_r(errno, text, sizeof text))
              : take_secret(slice_of(line, (size_t)n), path, secret, error);

    if (fd >= 0)
        close(fd);
    explicit_bzero(line, sizeof line);
    return st;
}

static bool is_regular(const char *path)
{
    struct stat st;

    return !stat(path, &st) && S_ISREG(st.st_mode);
}

/* A descriptor may later belong to another file, which must not be sent. */
static bool names_descriptor(const char *path)
{
    return !strcmp(path, "-") || !strcmp(path, "/dev/stdin") ||
           !strncmp(path, "/dev/fd/", 8) || !strncmp(path, "/proc/", 6);
}

enum status login_use_file(struct login *l, const char *path, char *error)
{
    char folder[PATH_MAX] = "";

    /* Links stay unresolved, because Kubernetes updates a secret by link. */
    if (names_descriptor(path) || !is_regular(path) ||
        (*path != '/' && !getcwd(folder, sizeof folder)) ||
        snprintf(l->file, sizeof l->file, "%s%s%s", folder, *folder ? "/" : "",
                 path) >= (int)sizeof l->file)
        l->file[0] = 0;
    return login_read_file(path, l->secret, error);
}

static bool read_again(const struct login *l, char *secret)
{
    char ignored[COAT_ERROR_MAX];

    return l->file[0] && is_regular(l->file) &&
           login_read_file(l->file, secret, ignored) == STATUS_OK;
}

bool login_has_file(const struct login *l)
{
    char secret[sizeof l->secret];
    bool valid = read_again(l, secret);

    explicit_bzero(secret, sizeof secret);
    return valid;
}

enum status login_from(const struct coat_options *options, struct login *out,
                       char *error)
{
    struct coat_options o = {0};

    *out = (struct login){0};
    if (options)
        memcpy(&o, options, MIN_OF(options->size, sizeof o));
    if (!o.user && !o.password && !o.password_file)
        return STATUS_OK;
    if (!o.user)
        return refuse(error, "", "a password was given without a user");
    if (!access_name_fits(slice_str(o.user)))
        return refuse(error, "user", access_name_rule);
    if (!o.password == !o.password_file)
        return refuse(error, "", "a user needs either a password or a password "
                                 "file");
    snprintf(out->user, sizeof out->user, "%s", o.user);
    return o.password
               ? take_secret(slice_str(o.password), "", out->secret, error)
               : login_use_file(out, o.password_file, error);
}

static void send_secret(const char *user, const char *secret, struct conn *c)
{
    const struct auth_request m = {slice_str(user), slice_str(secret)};
    const struct frame_header h = {.id = LOGIN_ID, .type = MESSAGE_AUTH,
                                   .kind = FRAME_REQUEST};
    struct buf payload = {0};
    struct slice part;

    auth_request_encode(&m, &payload);
    part = buf_slice(&payload);
    if (conn_send(c, &h, &part, 1, CONN_CONTROL) != STATUS_OK)
        conn_close(c, STATUS_BUSY, "no buffer space for the login request");
    explicit_bzero(payload.data, payload.size);
    buf_release(&payload);
}

void login_send(struct login *l, struct conn *c)
{
    char secret[sizeof l->secret] = "";

    if (read_again(l, secret) && strcmp(secret, l->secret) != 0) {
        if (!l->previous[0])
            memcpy(l->previous, l->secret, sizeof secret);
        memcpy(l->secret, secret, sizeof secret);
    }
    explicit_bzero(secret, sizeof secret);
    send_secret(l->user, l->secret, c);
}

void login_send_previous(const struct login *l, struct conn *c)
{
    send_secret(l->user, l->previous, c);
}

enum status login_answer(const struct frame_header *h, struct slice payload,
                         struct slice *detail)
{
    struct error_reply error;
    struct auth_reply m;

    *detail = slice_str("unreadable reply");
    if (h->type == MESSAGE_AUTH_REPLY &&
        auth_reply_decode(payload, &m) == STATUS_OK) {
        *detail = m.detail;
        return m.status;
    }
    if (h->type != MESSAGE_ERROR ||
        error_reply_decode(payload, &error) != STATUS_OK)
        return STATUS_BAD_MESSAGE;
    *detail = error.detail;
    /* BAD_MESSAGE comes from a release without logins. Go on to its map, so
     * that the user learns how to upgrade it. */
    return error.status == STATUS_BAD_MESSAGE ? STATUS_OK : error.status;
}

bool login_met_no_users(const struct frame_header *h, struct slice payload)
{
    struct auth_reply m;

    return h->type == MESSAGE_AUTH_REPLY &&
           auth_reply_decode(payload, &m) == STATUS_OK && !m.epoch;
}

/* Asks the node for its identity. The payload is an encoded map request,
 * because those bytes make servers of other protocols reply too. Our own nodes
 * decode them as an empty AuthRequest. */
void login_identify(struct conn *c)
{
    const struct frame_header h = {.id = IDENTIFY_ID, .type = MESSAGE_AUTH,
                                   .kind = FRAME_REQUEST};
    struct buf payload = {0};
    struct slice part;

    map_request_encode(&(struct map_request){0}, &payload);
    part = buf_slice(&payload);
    if (conn_send(c, &h, &part, 1, CONN_CONTROL) != STATUS_OK)
        conn_close(c, STATUS_BUSY, "no buffer space for the first request");
    buf_release(&payload);
}

uint32_t login_identity(const struct frame_header *h, struct slice payload,
                        uint8_t *cluster)
{
    struct auth_reply m;

    if (h->type != MESSAGE_AUTH_REPLY ||
        auth_reply_decode(payload, &m) != STATUS_OK ||
        m.cluster.size != ID_BYTES)
        return 0;
    memcpy(cluster, m.cluster.data, ID_BYTES);
    return m.node;
}
