/* meta_request.h - questions to the group that keeps the cluster map, through
 * any node. Blocking. */
#ifndef CLIENT_CLI_ADMIN_META_REQUEST_H
#define CLIENT_CLI_ADMIN_META_REQUEST_H

#include "client/cli/admin/survey.h"
#include "proto/op/operation.h"

struct meta_request_answer {
    enum status status;
    bool in_doubt;      /* not OK, and yet it may have been carried out */
    uint32_t node;      /* that was asked */
    uint64_t argument, version;
    struct buf value;
    char why[1024];     /* of a refusal: the reason, may be empty */
};

/* Ask once, for at most `ms`. First (`turn` 0) the node that leads the group,
 * as far as is known, then the others in turn; none that is `mute`. `s` has a
 * map. Keeps the memory of `out->value`, which is the caller's. */
void meta_request_ask(const struct survey *s, unsigned turn, enum op op,
              struct slice value, uint64_t ms, struct meta_request_answer *out);

/* Was nothing done, as far as is known, or does nobody know? Then a question
 * that may be repeated is. */
static inline bool meta_request_is_open(const struct meta_request_answer *a)
{
    return status_retry(a->status) != RETRY_NO;
}

/* Say why `what` was refused; gives the exit code. */
int meta_request_fail(struct cli *cli, const char *what,
                      const struct meta_request_answer *a);

/* ms of a clock that only grows. */
uint64_t meta_request_now(void);
/* Between two questions. */
void meta_request_pause(unsigned ms);

#endif
