/* survey.h - the whole cluster's state, asked of each of its nodes.
 *
 * First the map, of any endpoint; then every node of it for its own status
 * (without a map: every endpoint). Blocking. */
#ifndef CLIENT_CLI_ADMIN_SURVEY_H
#define CLIENT_CLI_ADMIN_SURVEY_H

#include "client/cli/admin/ask.h"
#include "client/cli/cli.h"
#include "client/view/survey.h"
#include "proto/alarm.h"

/* 0, or the exit code when no endpoint answered; the error has been printed.
 * Endpoints of different clusters are an error, too.
 * survey_release() in either case. Once an endpoint has given a map the others
 * have a tenth of the timeout for a newer one.
 *
 * Unless cli->any_level is set, a map below SERVING_LEVEL_MIN is an error too,
 * after waiting for a node that raises the level.
 *
 * If `cli` is a copy whose endpoints were replaced by advertised addresses,
 * only nodes of the same cluster count, and the user's endpoints are asked as
 * well. */
MUST_CHECK int survey_map(struct cli *cli, struct survey *s);
/* After it has found a map: go by this later one, and by its nodes. Takes it.
 * Pointers into the former map and nodes end. */
void survey_adopt(struct survey *s, struct cluster_map *map);
/* In place of survey_map(): the nodes are the endpoints, and nobody is asked
 * for a map. 0, or EXIT_USAGE. */
MUST_CHECK int survey_endpoints(struct cli *cli, struct survey *s);
/* After one of them: ask every node. If that is denied it is said, once, and
 * cli->denied is set. */
void survey_nodes(struct cli *cli, struct survey *s);
/* The same, for display only: once a node reports that another is down, the
 * rest have a tenth of the timeout, but at least a second. */
void survey_nodes_promptly(struct cli *cli, struct survey *s);
bool survey_has_alarm(const struct survey_node *n, enum alarm alarm);
/* Append the addresses of up to `max` nodes, separated by commas. */
void survey_addresses(const struct survey *s, unsigned max, struct buf *out);
/* A question to this node, with an endpoint to fall back to. Borrows `s`. */
struct ask survey_ask(const struct survey *s, const struct survey_node *n,
                      uint16_t type);
/* Wait until a cluster that expects a blank node, which has been up for so
 * long, would have called it. False: there was no need. */
bool survey_await_callers(uint64_t uptime_ms);

#endif
