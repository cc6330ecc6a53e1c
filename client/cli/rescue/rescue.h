/* rescue.h - `restore --only`: restores one keyspace into a running cluster.
 *
 * A temporary node restores the keyspace, and its keys are dumped to a file.
 * That file is then loaded with ordinary writes, so rights, quotas and watches
 * apply as usual. See decision 0154. Blocking. */
#ifndef CLIENT_CLI_RESCUE_RESCUE_H
#define CLIENT_CLI_RESCUE_RESCUE_H

#include <jansson.h>

#include "client/cli/backup/restore_run.h"
#include "client/cli/rescue/write_back.h"

struct rescue_options {
    struct restore_options source; /* `only` is set */
    const char *into;
    bool overwrite; /* accept a target that has keys */
    bool remaining_ttl; /* keys get the time that they had left */
};

struct rescue_result {
    struct restore_result source;
    bool created, resumed;
    /* Every key was tried, and the rest is valid, even if some have failed. */
    bool complete;
    struct write_back_counts counts;
    json_t *grants; /* see grants.h; may be NULL. The caller frees it */
};

/* Prints progress and errors, and returns an exit code. A call with the same
 * options resumes. SIGINT and SIGTERM may end the process. */
MUST_CHECK int rescue_run(struct cli *cli, const struct rescue_options *o,
                          struct rescue_result *out);

/* `node` has the caller's keyspace. Its clock is far behind, so it has keys
 * that have expired by `now_ms`. Returns an exit code. */
typedef int rescue_reader(struct cli *node, uint64_t now_ms, void *user);
/* For `dump --backup`: restores all of `source` into a temporary node, calls
 * `read`, and deletes the node. Needs no cluster, and does not resume. */
MUST_CHECK int rescue_read(struct cli *cli,
                           const struct restore_options *source,
                           rescue_reader *read, void *user);

#endif
