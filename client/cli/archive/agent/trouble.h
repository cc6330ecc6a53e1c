/* trouble.h - logs a lasting problem when it begins, every minute, and when it
 * ends. Also has the agent's clock. */
#ifndef CLIENT_CLI_ARCHIVE_AGENT_TROUBLE_H
#define CLIENT_CLI_ARCHIVE_AGENT_TROUBLE_H

#include "proto/base/time.h"

/* Zeroed if there is no problem. */
struct trouble {
    const char *event; /* static */
    instant since, logged;
};

/* Another `event` than before is a new problem. */
void trouble_report(struct trouble *t, const char *event, const char *why);
void trouble_clear(struct trouble *t);

/* Monotonic, the same in all processes, and running during a suspend. */
instant agent_now(void);

#endif
