/* upkeep.h - applies the retention in the agent's child process: updates the
 * label, and decides how far to prune. Blocking. */
#ifndef CLIENT_CLI_ARCHIVE_AGENT_UPKEEP_H
#define CLIENT_CLI_ARCHIVE_AGENT_UPKEEP_H

#include "client/cli/archive/agent/agent.h"
#include "client/cli/archive/agent/prune.h"

struct upkeep {
    /* As it should be. It applies even if a full storage cannot save it. */
    struct archive_label label;
    struct prune prune;
    bool unsettled;        /* the last run should be repeated soon */
    bool base_lacked_room; /* set by the owner */

    /* Private. */
    struct agent *agent;
    struct trouble prune_trouble, keep_trouble, label_trouble, rival_trouble;
    enum rivalry rivalry;
    bool surveyed; /* the ends of all timelines are known */
    bool is_full, is_blocked; /* in this run */
    instant room_at; /* uploads that fail before this prove nothing */
    /* The latest verification of an anchor. */
    struct archive_name anchor;
    instant verify_at;
    bool anchor_is_intact;
};

void upkeep_init(struct upkeep *u, struct agent *a);
/* The agent's status and its location's label must be fresh. */
void upkeep_run(struct upkeep *u);
/* Returns true if the log has found the storage full since the last run. */
bool upkeep_log_lacks_room(const struct upkeep *u);

#endif
