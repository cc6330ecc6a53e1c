/* rclone_http.c - see rclone_http.h. */
#include "client/cli/storage/rclone_http.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "client/cli/storage/backend.h"
#include "rpc/text/http.h"

enum { READ_BYTES = 64 << 10 };

static void append(struct buf *out, const char *text)
{
    buf_append(out, text, strlen(text));
}

static void format_request(const struct rclone_server *server,
                           const struct rclone_request *r, struct buf *out)
{
    char text[128];

    append(out, r->json ? "POST /" : "GET /");
    for (const uint8_t *c = (const uint8_t *)r->path; *c; c++) {
        snprintf(text, sizeof text, isalnum(*c) || *c == '/' ? "%c" : "%%%02X",
                 *c);
        append(out, text);
    }
    append(out, " HTTP/1.0\r\nAuthorization: Basic ");
    append(out, server->credentials);
    if (r->json)
        snprintf(text, sizeof text, "\r\nContent-Type: application/json\r\n"
                 "Content-Length: %zu", strlen(r->json));
    else
        snprintf(text, sizeof text, "\r\nRange: bytes=%" PRIu64 "-%" PRIu64,
                 r->offset, r->offset + r->size - 1);
    append(out, text);
    append(out, "\r\n\r\n");
    append(out, r->json ? r->json : "");
}

/* These functions set errno on failure. */

/* If rclone still runs after the connection is made, the port was its own. */
static bool connect_to(int fd, const struct rclone_server *server)
{
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(server->port),
        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    bool good = !connect(fd, (const struct sockaddr *)&address, sizeof address);

    if (rclone_is_running(server))
        return good;
    rclone_kill(server);
    errno = ECONNREFUSED;
    return false;
}

static bool send_request(int fd, const struct rclone_server *server,
                         const struct rclone_request *r)
{
    const struct timeval idle = {r->idle_ms / 1000, r->idle_ms % 1000 * 1000L};
    struct buf text = {0};
    bool good;

    format_request(server, r, &text);
    good = !setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &idle, sizeof idle) &&
           !setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &idle, sizeof idle) &&
           connect_to(fd, server) &&
           send(fd, text.data, text.size, MSG_NOSIGNAL) == (ssize_t)text.size;
    buf_release(&text);
    return good;
}

static bool receive_all(int fd, size_t size_max, struct buf *out)
{
    while (out->size <= size_max) {
        ssize_t n = recv(fd, buf_reserve(out, READ_BYTES), READ_BYTES, 0);
        if (n > 0)
            out->size += (size_t)n;
        else if (!n || errno != EINTR)
            return !n;
    }
    errno = EMSGSIZE;
    return false;
}

static bool answers_ping(const struct rclone_server *server, unsigned idle_ms)
{
    const struct rclone_request ping = {
        .path = "rc/noop", .json = RCLONE_NO_INPUT, .idle_ms = idle_ms};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct buf reply = {0};
    bool good = fd >= 0 && send_request(fd, server, &ping) &&
                receive_all(fd, READ_BYTES, &reply);

    if (fd >= 0)
        close(fd);
    buf_release(&reply);
    return good;
}

static bool receive_reply(int fd, const struct rclone_server *server,
                          const struct rclone_request *r, struct buf *out)
{
    for (size_t extra_ms = 0;; extra_ms += r->idle_ms) {
        if (receive_all(fd, r->size + READ_BYTES, out))
            return true;
        if (errno != EAGAIN)
            return false;
        if (extra_ms >= r->extra_ms || !answers_ping(server, r->idle_ms / 2)) {
            errno = EAGAIN;
            return false;
        }
    }
}

static uint64_t number_in(struct slice text)
{
    char copy[24];

    snprintf(copy, sizeof copy, "%.*s", (int)text.size,
             text.size ? (const char *)text.data : "");
    return strtoull(copy, NULL, 10);
}

/* Returns false if the reply is cut off. */
static bool parse_reply(struct rclone_reply *reply)
{
    struct slice rest = buf_slice(&reply->bytes), line;
    uint64_t length = UINT64_MAX;

    if (!rest.size || !memmem(rest.data, rest.size, "\r\n\r\n", 4))
        return false;
    line = http_cut(&rest, '\n');
    http_cut(&line, ' ');
    reply->code = (unsigned)number_in(line);
    while ((line = http_cut(&rest, '\n')).size > 1) {
        struct slice name = http_cut(&line, ':');
        if (http_is(name, "content-length"))
            length = number_in(line);
        if (http_is(name, "content-range") && http_cut(&line, '/').size)
            reply->file_size = number_in(line);
    }
    reply->body = rest;
    return length == UINT64_MAX || length == rest.size;
}

bool rclone_exchange(const struct rclone_server *server,
                     const struct rclone_request *request,
                     struct rclone_reply *reply, struct storage_error *error)
{
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), cause;
    bool received;

    buf_clear(&reply->bytes);
    *reply = (struct rclone_reply){.bytes = reply->bytes,
                                   .file_size = UINT64_MAX};
    received = fd >= 0 && send_request(fd, server, request) &&
               receive_reply(fd, server, request, &reply->bytes);
    cause = errno;
    if (fd >= 0)
        close(fd);
    if (received && parse_reply(reply))
        return true;
    if (received) {
        storage_fail(error, "rclone's reply was cut off");
    } else if (cause == EAGAIN || cause == EINPROGRESS) {
        /* This also keeps the abandoned request from taking effect later. */
        rclone_kill(server);
        storage_fail(error, "rclone did not reply in time");
    } else {
        storage_fail(error, "rclone: %s", strerror(cause));
    }
    if (!reply->bytes.size)
        rclone_exit_error(server, error);
    return false;
}
