/* plan.h - fetches and prints the plan: the changes that the cluster is making
 * or will make automatically. */
#ifndef CLIENT_CLI_ADMIN_PLAN_H
#define CLIENT_CLI_ADMIN_PLAN_H

#include <jansson.h>

#include "client/cli/admin/survey.h"
#include "client/view/plan.h"
#include "proto/codec/plan_reply.h"

/* Fetches the plan. Returns 0, or prints the error and returns the exit code.
 * The caller releases `out`. */
MUST_CHECK int plan_ask(struct cli *cli, const char *what,
                        struct plan_reply *out);

/* Makes one attempt of at most `ms` to fetch the plan, from the leader if
 * `turn` is 0 and otherwise from the nodes in rotation. Prints nothing. */
enum status plan_of(const struct survey *s, unsigned turn, uint64_t ms,
                    struct plan_reply *out);

/* Queries the nodes for the progress of running replica copies and the size of
 * planned ones, and stores both in `m`. */
void plan_measure(struct cli *cli, struct plan_reply *m);

/* Formats ", pass 2, 1.5 MiB copied" for a slot move that is copying, and ""
 * for any other line. */
enum { PLAN_PROGRESS_SIZE = 64 };
void plan_progress(const struct plan_line *l, char text[PLAN_PROGRESS_SIZE]);

/* Prints the plan's advice, if any, to standard error. */
void plan_print_advice(struct cli *cli, const struct plan_reply *m);

/* Prints the plan as text or JSON; with `dry_run`, as numbered steps. */
void plan_print(struct cli *cli, const struct plan_reply *m, bool dry_run);

/* Prints the reply to a dry run, an encoded PlanReply. Returns the exit
 * code. */
MUST_CHECK int plan_show(struct cli *cli, const char *what,
                         struct slice reply);

#endif
