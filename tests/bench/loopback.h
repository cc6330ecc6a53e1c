/* loopback.h - a load generator's connection to 127.0.0.1, with or without TLS.
 *
 * The generators take it as "PORT", or as "PORT:CA_FILE" for TLS. */
#ifndef TESTS_BENCH_LOOPBACK_H
#define TESTS_BENCH_LOOPBACK_H

#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

struct loopback {
    int fd;
    SSL *tls; /* NULL: plain */
};

static inline SSL *loopback_handshake(int fd, const char *ca_file)
{
    static SSL_CTX *context;
    SSL *tls;

    if (!context) {
        context = SSL_CTX_new(TLS_client_method());
        if (!context || !SSL_CTX_load_verify_locations(context, ca_file, NULL))
            errx(1, "cannot use %s", ca_file);
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
        /* A read must not block after a record without data. */
        SSL_CTX_clear_mode(context, SSL_MODE_AUTO_RETRY);
    }
    tls = SSL_new(context);
    if (!tls || !SSL_set_fd(tls, fd) || SSL_connect(tls) != 1)
        errx(1, "the TLS handshake failed");
    return tls;
}

/* Returns a blocking connection, or exits. */
static inline struct loopback loopback_connect(const char *target)
{
    char *rest;
    const uint16_t port = (uint16_t)strtol(target, &rest, 10);
    const struct sockaddr_in to = {.sin_family = AF_INET,
                                   .sin_port = htons(port),
                                   .sin_addr = {htonl(INADDR_LOOPBACK)}};
    const int fd = socket(AF_INET, SOCK_STREAM, 0);

    signal(SIGPIPE, SIG_IGN);
    if (connect(fd, (const struct sockaddr *)&to, sizeof to))
        err(1, "cannot connect to 127.0.0.1:%d", port);
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    return (struct loopback){fd,
                             *rest ? loopback_handshake(fd, rest + 1) : NULL};
}

static inline ssize_t loopback_result(const SSL *tls, int result)
{
    int error;

    if (result > 0)
        return result;
    error = SSL_get_error(tls, result);
    errno = error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE
                ? EAGAIN
                : EIO;
    return -1;
}

/* As read(2), but EAGAIN can also occur on a blocking connection. With TLS,
 * `size` must hold a record of 16 KiB: epoll would not report its remainder. */
static inline ssize_t loopback_read(struct loopback l, void *to, size_t size)
{
    return l.tls ? loopback_result(l.tls, SSL_read(l.tls, to, (int)size))
                 : read(l.fd, to, size);
}

/* As write(2). After EAGAIN, the next call must start with the same bytes. */
static inline ssize_t loopback_write(struct loopback l, const void *from,
                                     size_t size)
{
    return l.tls ? loopback_result(l.tls, SSL_write(l.tls, from, (int)size))
                 : write(l.fd, from, size);
}

static inline void loopback_close(struct loopback *l)
{
    SSL_free(l->tls);
    close(l->fd);
    *l = (struct loopback){-1, NULL};
}

#endif
