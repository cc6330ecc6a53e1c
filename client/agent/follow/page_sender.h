/* page_sender.h - reads a run from the spool and sends its pages to the groups.
 *
 * A few pages are in flight to each group. After an error, a group's pages are
 * sent again from the first unconfirmed one. It holds one part of a file, and
 * reads the next only while few pages are waiting.
 *
 * The groups hold reads back from a run's first page until the sender shows the
 * run. So it starts only when all groups answer, and leaves readers some time
 * between two runs. Pure. */
#ifndef CLIENT_AGENT_FOLLOW_PAGE_SENDER_H
#define CLIENT_AGENT_FOLLOW_PAGE_SENDER_H

#include "client/agent/follow/log_run.h"

enum { PAGE_SENDER_TICKETS = FOLLOWER_REQUESTS_MAX - 1 };

struct page_sender;

/* Borrows `map`. With `page_bytes` 0, chooses by the number of groups. */
struct page_sender *page_sender_new(const struct cluster_map *map,
                                    size_t page_bytes);
void page_sender_free(struct page_sender *s);

enum page_sender_result {
    PAGE_SENDER_PENDING,
    PAGE_SENDER_DONE, /* all groups have the run */
    /* The spool has lost a file, or a group is not where it was. Reset the
     * sender, and fetch the run again. */
    PAGE_SENDER_FAILED,
};
/* Works on `run`, which the meta group has begun according to `status`. Pass
 * the same run until it is done or the sender is reset. */
enum page_sender_result page_sender_advance(struct page_sender *s,
                                            const struct log_run *run,
                                            const struct standby_status *status,
                                            instant now);
/* Abandons the run, unless it is done. Replies must still be delivered. */
void page_sender_reset(struct page_sender *s);
/* Returns the latest error since a run was done. */
const struct follow_trouble *page_sender_trouble(const struct page_sender *s);
/* Returns the policies (backup_file.h) of the latest catalog in a run, or 0. */
uint64_t page_sender_policies(const struct page_sender *s);

/* See follower_next_request() and follower_reply(). */
bool page_sender_next(struct page_sender *s, struct follower_request *out);
void page_sender_reply(struct page_sender *s, unsigned ticket,
                       enum status status, struct slice value);

#endif
