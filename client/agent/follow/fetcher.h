/* fetcher.h - finds a standby's next step in the archive.
 *
 *   OVERVIEW <--> CHOOSE --> GATHER --> CONFIRM --> READY
 *                  |  |        |
 *               JUMP  MARK     DRAINED
 *
 * While files keep arriving, it only polls the next one, and lists the markers
 * once per run. It reads the overview when a file is overdue. After any trouble
 * it starts again from there, at growing intervals. Pure. */
#ifndef CLIENT_AGENT_FOLLOW_FETCHER_H
#define CLIENT_AGENT_FOLLOW_FETCHER_H

#include "client/agent/follow/log_run.h"
#include "client/agent/follow/overview.h"

enum fetcher_state {
    FETCHER_OVERVIEW,
    FETCHER_CHOOSE,
    FETCHER_MARK,    /* writes `marker` */
    FETCHER_GATHER,
    FETCHER_CONFIRM, /* checks that no promotion has abandoned the run */
    /* These last until the next start. */
    FETCHER_READY,   /* apply `run` */
    FETCHER_JUMP,    /* move to `target` */
    FETCHER_DRAINED, /* promote with `marker` */
    FETCHER_OUTBID,  /* a rival's marker is later: cancel the promotion */
};

struct fetcher {
    /* Set by the owner, as is the head of `run`. The rest starts zeroed. */
    const struct standby_status *status;
    duration poll;

    enum fetcher_state state;
    struct log_run run;
    bool exhausted;                 /* the archive had nothing after `run` */
    struct standby_position target; /* of a jump, or of a resumed run */
    struct archive_marker marker;
    uint64_t generation; /* the highest seen of another cluster */
    struct follow_trouble trouble;

    /* Private. */
    struct overview overview;
    struct transfer *marker_file;
    bool marked, draining;
    bool idle;       /* the last run was empty, and spanned several intervals */
    uint64_t last;   /* the run must not pass this cut */
    unsigned misses; /* in a row, of a file that must exist */
    instant wake_at, overview_at, progress_at, close_at;
};
void fetcher_release(struct fetcher *f);

/* Starts at the status's position. If a run is in progress there, fetches
 * exactly that run, whatever else has happened in the archive. */
void fetcher_start(struct fetcher *f, instant now);
/* Returns false if the status has changed so that it must start again. */
bool fetcher_is_current(const struct fetcher *f);
void fetcher_advance(struct fetcher *f, instant now);

#endif
