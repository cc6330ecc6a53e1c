/* meta_request.h - blocking requests to the meta group, which stores the
 * cluster map. They can be sent through any node. */
#ifndef CLIENT_CLI_ADMIN_META_REQUEST_H
#define CLIENT_CLI_ADMIN_META_REQUEST_H

#include "client/cli/admin/survey.h"
#include "proto/op/operation.h"

struct meta_request_answer {
    enum status status;
    bool in_doubt;      /* the request failed, but may have been executed */
    uint32_t node;      /* the node that received the request */
    uint64_t argument, version;
    struct buf value;
    char why[1024];     /* reason for a refusal; may be empty */
};

/* Sends the request once and waits at most `ms`. `turn` numbers the attempts: 0
 * asks the meta group's last known leader, and later ones ask the other nodes
 * in order, skipping those that did not reply to survey_map(). `s` must have a
 * map. Reuses the memory of `out->value`, which belongs to the caller. */
void meta_request_ask(const struct survey *s, unsigned turn, enum op op,
                      struct slice value, uint64_t ms,
                      struct meta_request_answer *out);

/* Returns true if the request was not executed or its outcome is unknown, so
 * that an idempotent request should be retried in this cluster. */
static inline bool meta_request_may_retry(const struct meta_request_answer *a)
{
    return status_retry(a->status) != RETRY_NO && a->status != STATUS_READONLY;
}

/* Prints why `what` failed, and returns the exit code. */
int meta_request_fail(struct cli *cli, const char *what,
                      const struct meta_request_answer *a);

/* Returns monotonic time in ms. */
uint64_t meta_request_now(void);
/* Sleeps between two attempts. */
void meta_request_pause(unsigned ms);
/* Sleeps and returns true if a bulk command was refused for its user's rate,
 * according to the detail `why`. The caller then restarts its timeout. */
bool meta_request_await_rate(const struct cli *cli, const char *why);

#endif
