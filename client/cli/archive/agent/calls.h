/* calls.h - sends the agent's requests through a session. */
#ifndef CLIENT_CLI_ARCHIVE_AGENT_CALLS_H
#define CLIENT_CLI_ARCHIVE_AGENT_CALLS_H

#include "client/cli/cli.h"
#include "proto/standby/standby.h"

struct agent_calls {
    struct coat_session *session;
    unsigned timeout_ms; /* of blocking calls */
    /* The latest reply to a blocking call. */
    struct slice value;
    uint64_t argument;
    char why[512];
};

/* Connects at the first request. Returns an exit code. */
MUST_CHECK int agent_calls_open(struct agent_calls *c, struct cli *cli,
                                unsigned timeout_ms);
void agent_calls_close(struct agent_calls *c);
/* Not NULL once a request has succeeded. Valid until the next request. */
const struct cluster_map *agent_calls_map(const struct agent_calls *c);

/* Like flow_submit(). */
enum status agent_submit(struct agent_calls *c,
                         const struct archive_request *request,
                         unsigned timeout_ms, coat_on_reply *on_reply,
                         void *user, uint64_t *id);
/* Describes a failed request. */
void agent_describe(const struct coat_reply *reply, char *text, size_t size);

/* These block, and set `why` on failure. */

enum status agent_call(struct agent_calls *c,
                       const struct archive_request *request);
enum status agent_call_status(struct agent_calls *c,
                              struct archive_status *out);
enum status agent_call_standby(struct agent_calls *c,
                               const struct standby_request *request);
enum status agent_call_role(struct agent_calls *c, struct standby_status *out);
/* Does a user have the mark of proto/auth/old_rules.h? */
enum status agent_call_rights_kept(struct agent_calls *c, bool *out);
/* Fetches a cut with its catalog, which is valid until the next call. Fails
 * with COMPACTED if the cluster does not list the cut. */
enum status agent_call_cut(struct agent_calls *c, uint64_t sequence,
                           struct archive_cut *out);

#endif
