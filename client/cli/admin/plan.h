/* plan.h - what changes in the cluster by itself: asked, shown, waited for. */
#ifndef CLIENT_CLI_ADMIN_PLAN_H
#define CLIENT_CLI_ADMIN_PLAN_H

#include <jansson.h>

#include "client/cli/admin/survey.h"
#include "client/view/plan.h"
#include "proto/codec/plan_reply.h"

/* Ask the cluster for its plan; 0, or the exit code after saying what is wrong.
 * The caller releases `out`. */
MUST_CHECK int plan_ask(struct cli *cli, const char *what,
                        struct plan_reply *out);

/* The same once, of a cluster that was looked at: within `ms`, of the node that
 * leads (`turn` 0) or of others in turn. Says nothing. */
MUST_CHECK enum status plan_of(const struct survey *s, unsigned turn,
                               uint64_t ms, struct plan_reply *out);

/* Ask the nodes how much has come of the replicas that are being made, and how
 * much there is of those that will be. */
void plan_measure(struct cli *cli, struct plan_reply *m);

/* ", pass 2, 1.5 MiB copied", of a move of slots that copies; else empty. */
enum { PLAN_PROGRESS_SIZE = 64 };
void plan_progress(const struct plan_line *l, char text[PLAN_PROGRESS_SIZE]);

/* As lines or JSON. `dry_run`: as steps that something would lead to. */
void plan_print(struct cli *cli, const struct plan_reply *m, bool dry_run);

/* Print the answer to a dry run, an encoded PlanReply; the exit code. */
MUST_CHECK int plan_show(struct cli *cli, const char *what,
                         struct slice reply);

#endif
