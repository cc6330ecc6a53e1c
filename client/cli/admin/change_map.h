/* change_map.h - a command asks for one change of the cluster map.
 *
 * It is planned for the newest map that can be found, and carried out only if
 * that is still the newest: else all begins anew. So of two operators each acts
 * on what the other has done. After an answer that was lost it is asked for
 * again: most changes that are there already change nothing, the others need a
 * plan that sees it. A plan that refuses is asked again if a later map can be
 * had quickly.
 *
 *     static int plan(const struct cluster_map *map, struct map_change *c,
 *                     void *user) ...
 *     struct change_map m = {.what = "node drain 3", .plan = plan,
 *                            .change = {.kind = MAP_NODE_STATE}};
 *     int code = change_map(cli, &m);
 *
 * Blocking; no try begins after --timeout. */
#ifndef CLIENT_CLI_ADMIN_CHANGE_MAP_H
#define CLIENT_CLI_ADMIN_CHANGE_MAP_H

#include "client/cli/cli.h"
#include "proto/map/map_change.h"

/* What a plan gives when nothing is left to be asked for: change_map() gives it
 * back, and the command says that it is so. */
enum { CHANGED_ALREADY = -1 };

struct change_map {
    const char *what;         /* begins what is said of an error */
    /* Fill in what depends on the map; again for each newer one. 0, or an exit
     * code after saying what is wrong, or CHANGED_ALREADY. NULL: nothing
     * depends on it. */
    int (*plan)(const struct cluster_map *map, struct map_change *c,
                void *user);
    void *user;
    struct map_change change; /* without its epoch */
    bool undoable;            /* what the plan finds so already may have been
                                 undone since: only a current map is believed
                                 (current_map.h) */
    bool dry_run;             /* change nothing: print the steps that it would
                                 lead to, ... */
    bool untold;              /* ... or not: only whether it is refused */

    /* A try for the map of this epoch, the newest such, may have been carried
     * out; 0: none. A plan that sees that it was not may clear it. */
    uint64_t doubted;

    /* what came of it */
    uint64_t id;              /* of the node, or of the new replica */
    uint64_t epoch;           /* of a map that has it, also with
                                 CHANGED_ALREADY */
    bool same;                /* it was so already */
};

/* The exit code: 0 done, 1 no such node, group or replica, 3 unavailable, 4
 * refused, 5 it may have been done. What is not 0 was said. */
MUST_CHECK int change_map(struct cli *cli, struct change_map *m);

#endif
