/* trouble.c - see trouble.h. */
#include "client/cli/archive/agent/trouble.h"

#include <inttypes.h>
#include <string.h>
#include <time.h>

#include "proto/base/log.h"

enum { REPEAT_MS = 60000 };

instant agent_now(void)
{
    struct timespec t;

    clock_gettime(CLOCK_BOOTTIME, &t);
    return (instant){(uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000};
}

void trouble_report(struct trouble *t, const char *event, const char *why)
{
    instant now = agent_now();

    if (!t->event || strcmp(t->event, event) != 0)
        *t = (struct trouble){.event = event, .since = now};
    else if (instant_since(now, t->logged).ms < REPEAT_MS)
        return;
    t->logged = now;
    log_warn(event, "why=\"%s\" retrying_s=%" PRIu64, why,
             instant_since(now, t->since).ms / 1000);
}

void trouble_clear(struct trouble *t)
{
    if (t->event)
        log_info("resolved", "event=%s after_s=%" PRIu64, t->event,
                 instant_since(agent_now(), t->since).ms / 1000);
    t->event = NULL;
}
