/* rclone_http.h - one HTTP exchange with the rclone child.
 *
 * HTTP/1.0 keeps this small: a reply is never chunked, and ends with its
 * connection. Blocking and thread-safe. */
#ifndef CLIENT_CLI_STORAGE_RCLONE_HTTP_H
#define CLIENT_CLI_STORAGE_RCLONE_HTTP_H

#include "client/cli/storage/rclone.h"

/* Every call names this `_group`. Otherwise rclone creates statistics for each
 * call, and version 1.73 never frees them. */
#define RCLONE_GROUP "coatcheck"
#define RCLONE_NO_INPUT "{\"_group\":\"" RCLONE_GROUP "\"}"

struct rclone_request {
    const char *path; /* not encoded, without the leading slash */
    const char *json; /* the body of a POST; NULL for a GET */
    uint64_t offset;  /* GET only */
    size_t size;      /* the most that the body may have; above 0 */
    unsigned idle_ms; /* rclone is killed if it is silent for longer */
    size_t extra_ms;  /* added to idle_ms while rclone answers pings */
};

struct rclone_reply {
    unsigned code;      /* 0 without a valid head */
    uint64_t file_size; /* from Content-Range, or UINT64_MAX */
    struct slice body;  /* borrows `bytes` */
    struct buf bytes;   /* the caller releases it, also after a failure */
};

/* Returns true if a whole reply arrived, with any code. `reply` must be zeroed,
 * or be the result of an earlier exchange. */
MUST_CHECK bool rclone_exchange(const struct rclone_server *server,
                                const struct rclone_request *request,
                                struct rclone_reply *reply,
                                struct storage_error *error);

#endif
